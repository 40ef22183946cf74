/* tests/e2e/test_peer_arguments.c - calls an embedded peer and the supported helpers with missing and extreme values.
 */
#include <ftw.h>
#include <ghostnet/peer.h>
#include <ghostnet/util.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"

#define ASSERT_OK(call) assert_int_equal((call), GN_OK)
#define FAILS(function, ...) assert_true(function(peer, why, __VA_ARGS__) != GN_OK && why[0] != '\0')
/* The call may succeed. It must have a message exactly if it fails. */
#define RETURNS(function, ...) check_message(function(peer, why, __VA_ARGS__))

static char folder[] = "/tmp/gn-arguments-XXXXXX", why[GN_PEER_WHY_MAX], team[GN_PEER_KEY_MAX], long_text[70000];
static const char *const bad_texts[] = {NULL, "", "\xff\n%n", long_text, long_text + sizeof long_text - 300};
static struct gn_peer *peer;

static void check_message(enum gn_err err)
{
    assert_int_equal(err == GN_OK, why[0] == '\0');
}

static int set_up(void **state)
{
    struct gn_peer_config config;
    (void)state;
    memset(long_text, 'a', sizeof long_text - 1);
    gn_peer_config_init(&config);
    config.data_dir = "peer";
    config.listen = "127.0.0.1:0";
    config.join_timeout_s = config.fetch_timeout_s = UINT_MAX;
    return !mkdtemp(folder) || chdir(folder) != 0 || gn_peer_new(&peer, why, &config) ||
           gn_peer_space_create(peer, why, team, 0);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)type;
    (void)position;
    return remove(path);
}

static int tear_down(void **state)
{
    (void)state;
    return gn_peer_close(peer) || chdir("/") != 0 || nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS) != 0;
}

static void invalid_strings_are_errors(void **state)
{
    struct gn_peer_op *listener, *op;
    char id[GN_PEER_KEY_MAX], *text;
    size_t len;
    int fd;
    (void)state;
    FAILS(gn_peer_join, NULL);
    FAILS(gn_peer_subscribe, "topic", NULL, NULL);
    ASSERT_OK(gn_peer_listen(peer, why, &listener, "app", NULL, GN_PEER_LISTEN_TICKETS));
    for (size_t i = 0; i < GN_ARRAY_LEN(bad_texts); i++) {
        const char *bad = bad_texts[i];
        FAILS(gn_peer_get, &text, &len, bad);
        FAILS(gn_peer_space_join, id, bad);
        FAILS(gn_peer_space_leave, bad);
        FAILS(gn_peer_set_name, bad, team);
        FAILS(gn_peer_set_name, bad, NULL);
        FAILS(gn_peer_set_name, "name", bad);
        FAILS(gn_peer_share, &text, bad);
        FAILS(gn_peer_unshare, bad);
        FAILS(gn_peer_fetch, bad, "file");
        FAILS(gn_peer_fetch, "ghost:", bad);
        FAILS(gn_peer_publish, bad, "x", 1);
        FAILS(gn_peer_unsubscribe, bad);
        FAILS(gn_peer_topic_neighbours, &len, bad);
        FAILS(gn_peer_dial, &op, &fd, bad, "app");
        FAILS(gn_peer_dial, &op, &fd, team, bad);
        FAILS(gn_peer_listen, &op, bad, NULL, GN_PEER_LISTEN_ANYONE);
        FAILS(gn_peer_listen, &op, "other", (const char *[]){bad, NULL}, 0);
        FAILS(gn_peer_service_ticket, &text, bad, "name", 0);
        FAILS(gn_peer_service_ticket, &text, "app", bad, UINT32_MAX);
        FAILS(gn_peer_service_revoke_ticket, "app", bad);
        FAILS(gn_peer_service_revoke_ticket, bad, "name");
        FAILS(gn_peer_service_revoke_peer, "app", bad);
        FAILS(gn_peer_service_revoke_peer, bad, team);
    }
    gn_peer_op_free(listener);
}

static void use_text_in_space(const char *space, const char *bad)
{
    struct gn_peer_entry *entry, **entries;
    struct gn_peer_conflict **conflicts;
    struct gn_peer_member **members;
    struct gn_peer_op *op;
    char *ticket;
    FAILS(gn_peer_kv_get, &entry, space, bad);
    FAILS(gn_peer_kv_put, space, bad, "x", 1);
    FAILS(gn_peer_kv_batch, space, &(struct gn_peer_write){.key = bad}, 1, 0);
    FAILS(gn_peer_kv_hold, &op, space, &(struct gn_peer_write){.key = bad});
    FAILS(gn_peer_kv_lock, &op, space, &(struct gn_peer_lock_request){.name = bad});
    FAILS(gn_peer_space_set_voters, space, (const char *[]){bad, NULL}, 0);
    FAILS(gn_peer_kv_dismiss, space, bad, UINT64_MAX);
    RETURNS(gn_peer_kv_delete_prefix, NULL, space, bad, 0);
    RETURNS(gn_peer_kv_list, &entries, space, bad, bad);
    free(entries);
    RETURNS(gn_peer_kv_conflicts, &conflicts, space, bad, bad);
    free(conflicts);
    RETURNS(gn_peer_kv_watch, &op, space, bad, GN_PEER_WATCH_NEW);
    gn_peer_op_free(op);
    RETURNS(gn_peer_kv_follow, &op, space, bad, GN_PEER_WATCH_ALL);
    gn_peer_op_free(op);
    RETURNS(gn_peer_space_ticket, &ticket, space, GN_PEER_WRITE, bad);
    free(ticket);
    FAILS(gn_peer_space_revoke, space, NULL, 0);
    RETURNS(gn_peer_space_revoke, space, bad, 0);
    RETURNS(gn_peer_space_rekey, &members, space,
            &(struct gn_peer_rekey){.without = (const char *[]){bad, NULL}, .flags = GN_PEER_REKEY_DRY_RUN});
    free(members);
}

static void use_numbers_in_space(const char *space)
{
    const struct gn_peer_write lasting = {.key = "key", .ttl_s = UINT_MAX};
    struct gn_peer_member **members;
    struct gn_peer_op *op;
    FAILS(gn_peer_kv_put, space, "key", NULL, 1);
    FAILS(gn_peer_kv_put, space, "key", long_text, sizeof long_text);
    FAILS(gn_peer_kv_put, space, "key", "x", SIZE_MAX);
    FAILS(gn_peer_kv_batch, space, &lasting, SIZE_MAX, 0);
    FAILS(gn_peer_kv_batch, space, &(struct gn_peer_write){.key = "key", .value = long_text, .len = sizeof long_text},
          1, 0);
    FAILS(gn_peer_kv_hold, &op, space,
          &(struct gn_peer_write){.key = "key", .value = long_text, .len = sizeof long_text});
    RETURNS(gn_peer_kv_batch, space, NULL, 0, 0);
    RETURNS(gn_peer_kv_batch, space, &lasting, 1, 0);
    RETURNS(gn_peer_kv_write, NULL, space, &lasting, 0);
    RETURNS(gn_peer_kv_hold, &op, space, &lasting);
    gn_peer_op_free(op);
    RETURNS(gn_peer_start_kv_write, &op, space, &(struct gn_peer_write){.key = "key"}, UINT_MAX);
    gn_peer_op_free(op);
    RETURNS(gn_peer_kv_watch, &op, space, NULL, UINT64_MAX - 1);
    gn_peer_op_free(op);
    RETURNS(gn_peer_space_wait, space, UINT_MAX);
    RETURNS(gn_peer_space_work_offline, space);
    RETURNS(gn_peer_space_members, &members, space);
    free(members);
}

static void every_kind_of_space_survives_extreme_values(void **state)
{
    char sealed[GN_PEER_KEY_MAX], public[GN_PEER_KEY_MAX], left[GN_PEER_KEY_MAX];
    const char *const spaces[] = {team, sealed, public, left, NULL, "", long_text};
    (void)state;
    ASSERT_OK(gn_peer_space_create(peer, why, sealed, GN_PEER_SPACE_SEALED));
    ASSERT_OK(gn_peer_space_create(peer, why, public, GN_PEER_SPACE_PUBLIC));
    ASSERT_OK(gn_peer_space_create(peer, why, left, 0));
    ASSERT_OK(gn_peer_space_leave(peer, why, left));
    for (size_t i = 0; i < GN_ARRAY_LEN(spaces); i++) {
        use_numbers_in_space(spaces[i]);
        for (size_t j = 0; j < GN_ARRAY_LEN(bad_texts); j++)
            use_text_in_space(spaces[i], bad_texts[j]);
    }
}

static void oversized_and_missing_data_is_an_error(void **state)
{
    char key[GN_PEER_KEY_MAX];
    (void)state;
    assert_int_equal(gn_peer_put(peer, why, key, NULL, 1), GN_E_INVALID);
    assert_int_equal(gn_peer_put(peer, why, key, long_text, sizeof long_text), GN_E_LIMIT);
    assert_int_equal(gn_peer_publish(peer, why, "topic", long_text, sizeof long_text), GN_E_LIMIT);
    RETURNS(gn_peer_put, key, NULL, 0);
}

static void a_flag_allows_large_values(void **state)
{
    char id[GN_PEER_KEY_MAX];
    struct gn_peer_entry *entry = NULL;
    struct gn_peer_space **spaces = NULL;
    (void)state;
    ASSERT_OK(gn_peer_space_create(peer, why, id, GN_PEER_SPACE_LARGE_VALUES));
    ASSERT_OK(gn_peer_kv_put(peer, why, id, "page", long_text, sizeof long_text));
    ASSERT_OK(gn_peer_kv_get(peer, why, &entry, id, "page"));
    assert_int_equal(entry->len, sizeof long_text);
    ASSERT_OK(gn_peer_space_list(peer, why, &spaces));
    for (size_t i = 0; spaces[i]; i++)
        assert_int_equal(spaces[i]->flags == GN_PEER_SPACE_LARGE_VALUES, strcmp(spaces[i]->id, id) == 0);
    free(entry);
    free(spaces);
}

static void helpers_clamp_or_refuse_extreme_values(void **state)
{
    struct gn_buffer buffer = {0};
    struct gn_ratelimit_table table;
    struct gn_backoff backoff;
    struct gn_rng rng;
    enum gn_log_level level;
    (void)state;
    assert_true(gn_buffer_append(&buffer, NULL, "x", 1));
    assert_false(gn_buffer_append(&buffer, NULL, "x", SIZE_MAX));
    gn_buffer_consume(&buffer, SIZE_MAX);
    assert_true(gn_slice_eq(gn_buffer_slice(&buffer), gn_slice_str(NULL)));
    gn_buffer_fini(&buffer, NULL);
    ASSERT_OK(gn_os_random_seed(&rng));
    gn_backoff_init(&backoff, 0, 0);
    assert_int_equal(gn_backoff_next(&backoff, &rng), 1);
    gn_ratelimit_table_init(&table, NULL, 0, 0, 0);
    assert_int_equal(table.limit, 1);
    gn_ratelimit_table_init(&table, NULL, UINT64_MAX, UINT64_MAX, UINT32_MAX);
    assert_int_equal(table.limit, 1U << 30U);
    assert_int_equal(gn_log_level_parse(&level, NULL), GN_E_INVALID);
    assert_non_null(gn_log_level_name((enum gn_log_level)99));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(invalid_strings_are_errors),
        cmocka_unit_test(every_kind_of_space_survives_extreme_values),
        cmocka_unit_test(oversized_and_missing_data_is_an_error),
        cmocka_unit_test(a_flag_allows_large_values),
        cmocka_unit_test(helpers_clamp_or_refuse_extreme_values),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
