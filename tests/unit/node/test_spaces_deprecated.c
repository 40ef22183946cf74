/* tests/unit/node/test_spaces_deprecated.c - the released functions of spaces pass on the fields of their requests. */
#include "tests/support/gn_cmocka.h"

#include "node/spaces/deprecated.h"
#include "tests/support/spaces_world.h"

static struct spaces_world sw;
static struct spaces_answer a;
static struct gn_spaces *spaces;
static struct gn_id space;

static void on_finished(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)detail;
    a.over = true;
    a.err = err;
    if (!err && call->asker)
        a.space = *(const struct gn_api_space *)result;
}

static struct gn_api_call *new_call(void)
{
    a = (struct spaces_answer){.call.finish = on_finished};
    return &a.call;
}

static bool is_finished(void *data)
{
    (void)data;
    return a.over;
}

static void expect(enum gn_err err)
{
    assert_true(world_run_until(&sw.w, is_finished, NULL));
    assert_int_equal(a.err, err);
}

static int set_up(void **state)
{
    (void)state;
    spaces_world_start(&sw, NULL);
    spaces = sw.members[0].spaces;
    new_call()->asker = &a;
    gn_spaces_make(spaces, &a.call, &(struct gn_api_space_new){.is_sealed = true});
    expect(GN_OK);
    assert_true(a.space.is_sealed && !a.space.is_public);
    space = a.space.id;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

static void released_requests_write_and_delete_a_key(void **state)
{
    const struct gn_slice key = gn_slice_str("key");
    const struct gn_api_kv_write put = {
        .space = space, .key = key, .value = gn_slice_str("value"), .cond = GN_API_KV_IF_ABSENT};
    const struct gn_api_kv_operation deletion = {.key = key, .del = true};
    (void)state;
    gn_spaces_write(spaces, new_call(), &put, false);
    expect(GN_OK);
    gn_spaces_write(spaces, new_call(), &put, false);
    expect(GN_E_CONFLICT);
    assert_int_equal(spaces_get(&sw, 0, &a, &space, "key"), GN_OK);
    assert_string_equal(a.value, "value");
    gn_spaces_get(spaces, new_call(), &(struct gn_api_kv_key){.space = space, .key = key});
    expect(GN_OK);
    gn_spaces_write_batch(spaces, new_call(), &(struct gn_api_kv_batch){.space = space, .items = &deletion, .len = 1});
    expect(GN_OK);
    assert_int_equal(spaces_get(&sw, 0, &a, &space, "key"), GN_E_NOT_FOUND);
}

static void a_released_request_revokes_a_writer(void **state)
{
    (void)state;
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_WRITE), GN_OK);
    const struct gn_api_space_revoke revoke = {.space = space, .writer = a.writer, .erase = true};
    gn_spaces_revoke(spaces, new_call(), &revoke);
    expect(GN_OK);
    gn_spaces_revoke(spaces, new_call(), &(struct gn_api_space_revoke){.space = space});
    expect(GN_E_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(released_requests_write_and_delete_a_key),
        cmocka_unit_test(a_released_request_revokes_a_writer),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
