/* tests/unit/node/test_mutable.c - signed writes of the node's user: versions, conditions, limits, lost folders. */
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/api/signed_write.h"
#include "tests/support/files_world.h"
#include "tests/support/gn_cmocka.h"

static struct world w;
static struct gn_config config;
static struct gn_node node; /* of node 0: what a write needs of it */

struct asked {
    struct gn_api_call call;
    bool over;
    unsigned finishes;
    enum gn_err err;
    char detail[GN_API_DETAIL_MAX];
    struct gn_signed_write_result result;
};

static void on_finish(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct asked *a = call->asker;
    a->over = true;
    a->finishes++;
    a->err = err;
    if (detail)
        (void)snprintf(a->detail, sizeof a->detail, "%s", detail);
    if (result)
        memcpy(&a->result, result, sizeof a->result);
}

static void on_done(struct gn_api_op *op, const struct gn_signed_write_result *result)
{
    struct gn_signed_write_result copy = *result;
    gn_api_op_done(op, &copy);
}

static void start_node(void)
{
    uint8_t seed[32] = {1};
    assert_int_equal(world_node_start(&w, 0, false), GN_OK);
    node.host = w.nodes[0].host;
    node.store = w.nodes[0].store;
    node.config = &config;
    gn_sodium_crypto_identity(&node.identity, seed);
    gn_sodium_crypto_init(&node.crypto, &node.identity);
}

static int start(void **state)
{
    (void)state;
    world_start(&w);
    memset(&node, 0, sizeof node);
    assert_int_equal(gn_config_init(&config), GN_OK);
    start_node();
    return 0;
}

static int finish(void **state)
{
    (void)state;
    world_end(&w);
    gn_config_fini(&config);
    gn_sodium_crypto_wipe(&node.identity);
    return 0;
}

static struct gn_signed_write_write write_of(const char *value)
{
    struct gn_signed_write_write m = {.salt = "k1", .salt_len = 2, .value = gn_slice_str(value)};
    return m;
}

static void begin_call(struct asked *a)
{
    *a = (struct asked){.call = {.finish = on_finish}};
    a->call.asker = a;
}

static void begin(struct asked *a, const struct gn_signed_write_write *m)
{
    begin_call(a);
    gn_signed_write_write(&node, &a->call, m, on_done);
}

static enum gn_err do_write(struct asked *a, const struct gn_signed_write_write *m)
{
    begin(a, m);
    assert_true(world_run(&w, &a->over));
    assert_int_equal(a->finishes, 1);
    return a->err;
}

static enum gn_err write_if(struct asked *a, const char *value, enum gn_api_kv_if cond, uint64_t version)
{
    struct gn_signed_write_write m = write_of(value);
    m.cond = cond;
    m.version = version;
    return do_write(a, &m);
}

static enum gn_err erase(struct asked *a)
{
    struct gn_signed_write_write m = write_of("");
    m.tombstone = true;
    return do_write(a, &m);
}

static void assert_stored(const char *value, uint64_t seq)
{
    struct gn_record r;
    assert_int_equal(gn_signed_write_own(&node, &r, gn_slice_str("k1")), GN_OK);
    assert_int_equal(r.seq, seq);
    assert_int_equal(r.value.len, strlen(value));
    assert_memory_equal(r.value.data, value, r.value.len);
    assert_int_equal(gn_record_verify(&r, &node.crypto, gn_os_clock_wall()), GN_OK);
}

/* ---- versions and conditions ---- */

static void each_write_is_one_version_more(void **state)
{
    struct asked a;
    struct gn_record none;
    (void)state;
    assert_int_equal(gn_signed_write_own(&node, &none, gn_slice_str("k1")), GN_E_NOT_FOUND);
    for (uint64_t seq = 1; seq <= 3; seq++) {
        assert_int_equal(write_if(&a, seq == 2 ? "" : "value", GN_API_KV_ALWAYS, 0), GN_OK);
        assert_true(a.result.seq == seq && a.result.replicas == 1);
        assert_in_range(a.result.expires, gn_os_clock_wall() + 7000, gn_os_clock_wall() + 7200); /* 2 h by default */
        assert_stored(seq == 2 ? "" : "value", seq);
    }
    struct gn_signed_write_write other = write_of("elsewhere");
    other.salt[1] = '2';
    assert_int_equal(do_write(&a, &other), GN_OK);
    assert_int_equal(a.result.seq, 1); /* versions are the key's own */
}

static void conditions_hold_or_nothing_is_written(void **state)
{
    struct asked a;
    (void)state;
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_EXISTS, 0), GN_E_CONFLICT);
    assert_non_null(strstr(a.detail, "no such key"));
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_VERSION, 1), GN_E_CONFLICT);
    assert_int_equal(write_if(&a, "one", GN_API_KV_IF_ABSENT, 0), GN_OK);
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_ABSENT, 0), GN_E_CONFLICT);
    assert_non_null(strstr(a.detail, "already exists"));
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_VERSION, 0), GN_E_CONFLICT);
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_VERSION, 2), GN_E_CONFLICT);
    assert_non_null(strstr(a.detail, "version"));
    assert_stored("one", 1);
    assert_int_equal(write_if(&a, "two", GN_API_KV_IF_VERSION, 1), GN_OK);
    assert_int_equal(write_if(&a, "three", GN_API_KV_IF_EXISTS, 0), GN_OK);
    assert_stored("three", 3);
}

static void what_is_deleted_is_absent_and_keeps_its_version(void **state)
{
    struct asked a;
    struct gn_record r;
    (void)state;
    assert_int_equal(erase(&a), GN_E_NOT_FOUND);
    assert_int_equal(write_if(&a, "one", GN_API_KV_ALWAYS, 0), GN_OK);
    assert_int_equal(erase(&a), GN_OK);
    assert_int_equal(a.result.seq, 2);
    assert_int_equal(gn_signed_write_own(&node, &r, gn_slice_str("k1")), GN_OK);
    assert_true((r.flags & GN_RECORD_TOMBSTONE) && r.value.len == 0);
    assert_int_equal(erase(&a), GN_E_NOT_FOUND);
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_EXISTS, 0), GN_E_CONFLICT);
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_VERSION, 2), GN_E_CONFLICT); /* that version is a deletion */
    assert_int_equal(write_if(&a, "again", GN_API_KV_IF_VERSION, 0), GN_OK);     /* 0: must not exist */
    assert_stored("again", 3);
}

static void two_writers_with_one_condition_one_wins(void **state)
{
    struct asked a, first, second;
    struct gn_signed_write_write m = write_of("first"), n = write_of("second");
    (void)state;
    assert_int_equal(write_if(&a, "one", GN_API_KV_ALWAYS, 0), GN_OK);
    m.cond = n.cond = GN_API_KV_IF_VERSION;
    m.version = n.version = 1;
    begin(&first, &m);
    begin(&second, &n);
    assert_true(world_run(&w, &first.over) && world_run(&w, &second.over));
    assert_int_equal((first.err == GN_OK) + (second.err == GN_OK), 1);
    assert_int_equal(first.err == GN_OK ? second.err : first.err, GN_E_CONFLICT);
    assert_stored(first.err == GN_OK ? "first" : "second", 2);
}

static void writes_of_one_key_wait_for_each_other_and_those_of_others_do_not(void **state)
{
    static struct asked a[8], left, other;
    struct gn_signed_write_write m = write_of("v"), elsewhere = write_of("e");
    (void)state;
    elsewhere.salt[1] = '2';
    for (size_t i = 0; i < 8; i++)
        begin(&a[i], &m);
    begin(&left, &m);
    left.call.gone = true;
    left.call.cancel(&left.call); /* it has not begun: it ends when it would be its turn */
    assert_false(left.over);
    begin(&other, &elsewhere);
    assert_true(world_run(&w, &left.over) && world_run(&w, &other.over));
    assert_true(left.err == GN_E_CANCELLED && left.finishes == 1);
    for (size_t i = 0; i < 8; i++) {
        assert_true(a[i].finishes == 1 && a[i].err == GN_OK);
        assert_int_equal(a[i].result.seq, i + 1);
    }
    assert_true(other.err == GN_OK && other.result.seq == 1);
    assert_stored("v", 8);
    assert_null(node.writes);
}

/* ---- limits ---- */

static void a_value_and_its_life_have_limits(void **state)
{
    static uint8_t big[GN_RECORD_VALUE_MAX + 1U];
    struct asked a;
    struct gn_signed_write_write m = write_of("");
    uint64_t ttl_s = 0;
    (void)state;
    m.value = gn_slice_of(big, sizeof big);
    assert_int_equal(do_write(&a, &m), GN_E_LIMIT);
    assert_non_null(strstr(a.detail, "65536"));
    m.value.len--;
    assert_int_equal(do_write(&a, &m), GN_OK);
    m = write_of("short");
    m.ttl_s = GN_RECORD_TTL_MAX + 1U;
    assert_int_equal(do_write(&a, &m), GN_E_LIMIT);
    assert_non_null(strstr(a.detail, "48 hours"));
    m.ttl_s = UINT64_MAX;
    assert_int_equal(do_write(&a, &m), GN_E_LIMIT);
    m.ttl_s = GN_RECORD_TTL_MAX;
    assert_int_equal(do_write(&a, &m), GN_OK);
    assert_stored("short", 2);
    m.salt_len = GN_RECORD_SALT_MAX; /* the longest there is */
    assert_int_equal(do_write(&a, &m), GN_OK);
    assert_int_equal(gn_signed_write_ttl(&node, &ttl_s), GN_OK);
    assert_int_equal(ttl_s, 7200);
    ttl_s = 1;
    assert_true(gn_signed_write_ttl(&node, &ttl_s) == GN_OK && ttl_s == 1);
}

/* ---- the network ---- */

static bool knows_both(void *data)
{
    (void)data;
    return gn_overlay_peers_len(gn_host_overlay(node.host)) == 2;
}

/* Three nodes know each other; node 0 writes until all hold it and its version is 3 or more. Returns the version. */
static uint64_t write_to_three(struct gn_command *join)
{
    struct asked a;
    gn_op_id op = 0;
    struct gn_addr listen[2];
    assert_int_equal(world_node_start(&w, 1, false), GN_OK);
    assert_int_equal(world_node_start(&w, 2, false), GN_OK);
    assert_int_equal(gn_host_listen(w.nodes[1].host, listen), 1);
    *join = (struct gn_command){.type = GN_CMD_BOOTSTRAP,
                                .contact = {.id = *gn_host_id(w.nodes[1].host), .addr = listen[0]}};
    assert_int_equal(gn_host_command(w.nodes[2].host, &op, join, NULL, NULL), GN_OK);
    assert_int_equal(gn_host_command(node.host, &op, join, NULL, NULL), GN_OK);
    do
        assert_int_equal(write_if(&a, "known elsewhere", GN_API_KV_ALWAYS, 0), GN_OK);
    while (a.result.replicas < 3 || a.result.seq < 3);
    return a.result.seq;
}

/* The same identity, an empty store. */
static void lose_folder(void)
{
    world_node_stop(&w, 0);
    world_node_wipe(&w, 0);
    start_node();
}

static void join_again(const struct gn_command *join)
{
    gn_op_id op = 0;
    assert_int_equal(gn_host_command(node.host, &op, join, NULL, NULL), GN_OK);
    assert_true(world_run_until(&w, knows_both, NULL));
}

static void a_lost_folder_goes_on_after_the_version_that_others_have(void **state)
{
    struct asked a;
    struct gn_command join;
    (void)state;
    const uint64_t known = write_to_three(&join);
    lose_folder();
    join_again(&join);
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_ABSENT, 0), GN_E_CONFLICT);
    assert_int_equal(write_if(&a, "mine again", GN_API_KV_IF_VERSION, known), GN_OK);
    assert_true(a.result.seq == known + 1 && a.result.replicas >= 2);
}

static void a_folder_from_a_backup_writes_above_the_version_that_others_have(void **state)
{
    struct asked a;
    struct gn_command join;
    (void)state;
    const uint64_t known = write_to_three(&join);
    lose_folder();
    assert_int_equal(write_if(&a, "as in the backup", GN_API_KV_ALWAYS, 0), GN_OK);
    assert_int_equal(a.result.seq, 1);
    join_again(&join);
    assert_int_equal(write_if(&a, "x", GN_API_KV_IF_VERSION, 1), GN_E_CONFLICT);
    assert_int_equal(write_if(&a, "after the backup", GN_API_KV_ALWAYS, 0), GN_OK);
    assert_true(a.result.seq == known + 1 && a.result.replicas == 3);
    assert_stored("after the backup", known + 1);
    lose_folder();
    assert_int_equal(write_if(&a, "as in the backup", GN_API_KV_ALWAYS, 0), GN_OK);
    join_again(&join);
    assert_int_equal(erase(&a), GN_OK);
    assert_true(a.result.seq == known + 2 && a.result.replicas == 3);
}

static void an_asker_that_left_is_told_nothing_and_nothing_leaks(void **state)
{
    struct asked gone, never;
    struct gn_signed_write_write m = write_of("x");
    (void)state;
    begin(&gone, &m);
    assert_false(gone.over);
    gone.call.gone = true;
    gone.call.cancel(&gone.call);
    assert_true(world_run(&w, &gone.over));
    assert_int_equal(gone.err, GN_E_CANCELLED);
    assert_int_equal(gone.finishes, 1);
    never = (struct asked){.call = {.finish = on_finish, .gone = true}}; /* it left before we began */
    never.call.asker = &never;
    gn_signed_write_write(&node, &never.call, &m, on_done);
    assert_true(world_run(&w, &never.over));
    assert_true(never.err == GN_E_CANCELLED && never.finishes == 1);
    begin(&gone, &m);
    world_node_stop(&w, 0); /* the node ends while it writes */
    assert_true(gone.finishes == 1);
}

/* ---- too much at once ---- */

static void what_could_not_begin_is_no_answer_of_the_network(void **state)
{
    gn_op_id ops[WORLD_OPS];
    struct asked a;
    const struct gn_id key = {{1}};
    (void)state;
    assert_int_equal(world_node_start(&w, 1, false), GN_OK);
    world_node_busy(&w, 0, 1, ops);
    begin_call(&a);
    gn_api_record_get(&node, &a.call, &key);
    world_run_for(&w, 100);
    assert_false(a.over); /* it waits for a free operation */
    gn_host_cancel(w.nodes[0].host, ops[0]);
    assert_true(world_run(&w, &a.over));
    assert_int_equal(a.err, GN_E_NOT_FOUND);
    assert_int_equal(write_if(&a, "x", GN_API_KV_ALWAYS, 0), GN_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)
        TEST(each_write_is_one_version_more),
        TEST(conditions_hold_or_nothing_is_written),
        TEST(what_is_deleted_is_absent_and_keeps_its_version),
        TEST(two_writers_with_one_condition_one_wins),
        TEST(writes_of_one_key_wait_for_each_other_and_those_of_others_do_not),
        TEST(a_value_and_its_life_have_limits),
        TEST(a_lost_folder_goes_on_after_the_version_that_others_have),
        TEST(a_folder_from_a_backup_writes_above_the_version_that_others_have),
        TEST(an_asker_that_left_is_told_nothing_and_nothing_leaks),
        TEST(what_could_not_begin_is_no_answer_of_the_network),
#undef TEST
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
