/* tests/unit/node/test_api_deprecated.c - released functions of the control API keep the layout of their results. */
#include "node/api/api.h"
#include "node/api/deprecated.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"

/* This struct repeats struct gn_api_transfer of cmake/frozen. */
struct released_transfer {
    uint64_t id;
    struct gn_id root;
    const char *name, *path, *state;
    uint64_t size, have, rate;
    uint32_t providers, dropped;
    enum gn_err err;
    const char *detail;
};

static void check_list(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct gn_api_transfers *all = result;
    (void)detail;
    assert_int_equal(err, GN_OK);
    const struct released_transfer *items = (const void *)all->items;
    for (size_t i = 0; i < all->len; i++) {
        assert_int_equal(items[i].size, 1000);
        assert_string_equal(items[i].state, "done");
    }
    *(size_t *)call->asker = all->len;
}

static void a_released_program_can_index_the_list_of_transfers(void **state)
{
    static struct world w;
    static struct world_answer shared, fetched;
    static struct gn_node node;
    char src[1024], dst[1024];
    size_t listed = 0;
    (void)state;
    world_start_with_file(&w, 2, 1000, src, dst);
    assert_int_equal(world_share(&w, 0, &shared, src), GN_OK);
    assert_int_equal(world_fetch_all(&w, 1, &fetched, shared.link, dst), GN_OK);
    assert_int_equal(world_fetch_all(&w, 1, &fetched, shared.link, world_path(&w, "second")), GN_OK);
    node.alloc = gn_alloc_default();
    node.files = w.nodes[1].files;
    gn_api_transfers(&node, &(struct gn_api_call){.finish = check_list, .asker = &listed});
    assert_int_equal(listed, 2);
    world_end(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_released_program_can_index_the_list_of_transfers)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
