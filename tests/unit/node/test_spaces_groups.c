/* tests/unit/node/test_spaces_groups.c - replicas keep, narrow and pass on the proofs of grouped entries. */
#include <stdio.h>
#include <string.h>

#include "base/os_clock.h"
#include "overlay/spaces/hidden.h"
#include "storage/spaces/lmdb_aux.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

#define KEYS 200U

static struct spaces_world sw;
static struct spaces_answer a;
static struct gn_id space;
static unsigned finished;
static gn_wall_s first_expires; /* The expiry time that part_of_group gives to the first entry. */

static struct gn_replica *replica(unsigned i)
{
    return spaces_parts(&sw, i, &space).replica;
}

static int start(void **state)
{
    (void)state;
    spaces_world_start(&sw, NULL);
    assert_int_equal(spaces_make(&sw, 0, &a, true), GN_OK);
    space = a.space.id;
    first_expires = 0;
    return 0;
}

static int end(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

static void on_written(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)call;
    (void)detail;
    (void)result;
    assert_int_equal(err, GN_OK);
    finished++;
}

static bool have_finished(void *data)
{
    return finished == *(const unsigned *)data;
}

/* Starts `len` single writes in one iteration of the event loop. The keys are consecutive unless `rng` chooses them. */
static void write_concurrently(unsigned len, struct gn_rng *rng)
{
    static struct gn_api_call calls[KEYS];
    char key[16];
    finished = 0;
    for (unsigned i = 0; i < len; i++) {
        (void)snprintf(key, sizeof key, "k%u", rng ? (unsigned)gn_rng_below(rng, KEYS) : i);
        calls[i] = (struct gn_api_call){.finish = on_written};
        gn_spaces_write_key(sw.members[0].spaces, &calls[i],
                            &(struct gn_api_kv_write_request){.space = space, .key = gn_slice_str(key)}, false);
    }
    assert_true(world_run_until(&sw.w, have_finished, &len));
}

struct numbers {
    uint64_t items[KEYS];
    size_t len;
};

static bool collect_number(void *data, const struct gn_space_aux *record)
{
    struct numbers *n = data;
    assert_true(n->len < KEYS);
    n->items[n->len++] = gn_load_u64(record->id.key.data);
    return true;
}

static bool has_visible_entry(const struct gn_kv_item *item)
{
    struct gn_kv_entry e;
    for (size_t i = 0; i < item->proof.size; i++)
        if (gn_kv_entry_decode(&e, item->entries[i]) == GN_OK && !gn_kv_is_hidden(e.key))
            return true;
    return false;
}

/* Checks that the member's records prove each of its entries exactly once. Returns the number of records, without those
 * that have only hidden entries. */
static size_t check_groups(unsigned member)
{
    struct gn_replica *r = replica(member);
    const struct gn_space_groups *groups = gn_replica_groups(r);
    const struct gn_space_aux_id all = {.space = groups->number, .kind = GN_SPACE_AUX_GROUP};
    struct numbers n = {0};
    uint64_t entries = 0, mark = 0;
    size_t visible = 0;
    assert_int_equal(gn_spaces_store_commit(gn_replica_store(r)), GN_OK);
    assert_int_equal(gn_lmdb_aux_list(gn_lmdb_space_tables(groups->db), &all, all.key, collect_number, &n), GN_OK);
    for (size_t i = 0; i < n.len; i++) {
        struct gn_space_groups_packed packed;
        struct gn_id leaves[GN_KV_GROUP_MAX];
        struct gn_kv_item item;
        struct gn_slice bytes;
        assert_int_equal(gn_replica_pack(r, &bytes, &packed, n.items[i]), GN_OK);
        assert_int_equal(gn_kv_item_decode(&item, bytes), GN_OK);
        gn_kv_item_hash(&item, leaves, gn_replica_crypto(r));
        assert_true(gn_kv_item_verify(&item, leaves, &space, gn_replica_crypto(r)));
        entries += item.len;
        visible += has_visible_entry(&item);
    }
    assert_int_equal(entries, gn_replica_count(r, &mark));
    return visible;
}

static bool are_equal(void *data)
{
    uint64_t marks[2] = {0};
    (void)data;
    for (unsigned i = 0; i < 2; i++)
        (void)gn_replica_count(replica(i), &marks[i]);
    return marks[0] == marks[1] && !gn_replica_is_checking(replica(0)) && !gn_replica_is_checking(replica(1));
}

static void join(enum gn_api_space_right right)
{
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, right), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, a.ticket), GN_OK);
    assert_true(world_run_until(&sw.w, are_equal, NULL));
}

static void groups_that_are_overwritten_at_random_stay_provable(void **state)
{
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    write_concurrently(KEYS, NULL);
    assert_int_equal(check_groups(0), 4); /* The single writes of one commit share groups. */
    write_concurrently(60, &rng);
    join(GN_API_SPACE_KEEP);
    assert_int_equal(check_groups(1), check_groups(0));
    for (unsigned round = 0; round < 8; round++) {
        if (round == 4) /* The member can now decrypt the names, and stores every entry again in another order. */
            join(GN_API_SPACE_READ);
        write_concurrently(1U + (unsigned)gn_rng_below(&rng, 100), &rng);
        assert_true(world_run_until(&sw.w, are_equal, NULL));
        assert_int_equal(check_groups(1), check_groups(0));
    }
    write_concurrently(KEYS, NULL);
    assert_true(world_run_until(&sw.w, are_equal, NULL));
    assert_int_equal(check_groups(1), 4);
}

/* Signs a group of four entries with the member's key, and encodes the entries in `present`. */
static struct gn_slice part_of_group(unsigned member, uint64_t version, uint64_t present)
{
    static uint8_t bytes[4][256], out[2048];
    struct gn_kv_entry e[4];
    struct gn_id leaves[4];
    struct gn_kv_proof proof;
    struct gn_writer w;
    struct gn_replica *r = replica(member);
    for (unsigned i = 0; i < 4; i++) {
        e[i] = (struct gn_kv_entry){
            .writer = *gn_replica_writer(r), .version = version, .key = gn_slice_of(&"abcd"[i], 1), .author = 7};
        e[i].expires = i == 0 ? first_expires : 0;
        e[i].seen[e[i].seen_len++] = (struct gn_kv_seen){.author = 9, .version = 5};
        assert_int_equal(gn_kv_entry_encode_grouped(&e[i], bytes[i], sizeof bytes[i]), GN_OK);
        gn_kv_entry_hash(&leaves[i], &e[i], gn_replica_crypto(r));
    }
    gn_kv_proof_sign(&proof, leaves, 4, &space, gn_replica_crypto(r));
    gn_kv_proof_narrow(&proof, present, leaves, gn_replica_crypto(r));
    gn_writer_init(&w, out, sizeof out);
    gn_kv_group_begin(&w, &proof);
    for (unsigned i = 0; i < 4; i++)
        if (present & gn_kv_group_bit(i))
            gn_kv_group_add(&w, e[i].bytes);
    return gn_slice_of(out, w.len);
}

static bool has_grant_ended(void *data)
{
    return gn_kv_writers_find(gn_replica_writers(replica(1)), data)->until == 0 && are_equal(NULL);
}

static void a_revoked_writer_cannot_reveal_the_rest_of_a_group(void **state)
{
    const uint64_t version = gn_kv_version_at(gn_os_clock_wall_ms());
    struct gn_kv_entry e;
    (void)state;
    write_concurrently(1, NULL);
    join(GN_API_SPACE_WRITE);
    struct gn_id writer = *gn_replica_writer(replica(1));
    assert_int_equal(spaces_take(replica(0), part_of_group(1, version, 1)), GN_OK);
    assert_int_equal(spaces_take(replica(1), part_of_group(1, version, 3)), GN_OK);
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, false), GN_OK);
    assert_int_equal(spaces_take(replica(0), part_of_group(1, version, 15)), GN_E_PERMISSION);
    assert_true(world_run_until(&sw.w, has_grant_ended, &writer));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(spaces_take(replica(i), part_of_group(1, version, 15)), GN_E_PERMISSION);
        assert_int_equal(gn_replica_find(replica(i), &e, gn_slice_str("c")), GN_E_NOT_FOUND);
        assert_int_equal(gn_replica_find(replica(i), &e, gn_slice_str("b")), GN_OK);
        assert_false(gn_id_eq(&e.writer, &writer));
        assert_true(e.version == version && e.author == 7 && e.seen_len == 1 && e.seen[0].author == 9);
        (void)check_groups(i);
    }
    assert_int_equal(spaces_revoke(&sw, 0, &a, &space, &writer, true), GN_OK);
    assert_true(world_run_until(&sw.w, are_equal, NULL));
    assert_int_equal(check_groups(0), 1);
    assert_int_equal(check_groups(1), 1);
}

static void a_group_with_a_wrong_signature_stores_nothing(void **state)
{
    uint8_t forged[2048];
    const struct gn_slice group = part_of_group(0, gn_kv_version_at(gn_os_clock_wall_ms()), 15);
    (void)state;
    memcpy(forged, group.data, group.len);
    forged[group.len - 1U] ^= 1U;
    assert_int_equal(spaces_take(replica(0), gn_slice_of(forged, group.len)), GN_E_AUTH);
    assert_int_equal(check_groups(0), 0);
}

static void ignore_event(void *data, const struct gn_op_event *event)
{
    (void)data;
    (void)event;
}

/* A node that has just started discards nothing until a peer has confirmed its clock. */
static void ping_peer(void)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    gn_op_id op = 0;
    assert_true(gn_host_addrs(sw.w.nodes[1].host, addrs) > 0);
    const struct gn_command ping = {.type = GN_CMD_PING,
                                    .contact = {.id = *gn_host_id(sw.w.nodes[1].host), .addr = addrs[0]}};
    assert_int_equal(gn_host_command(sw.w.nodes[0].host, &op, &ping, ignore_event, NULL), GN_OK);
}

static bool has_three_entries(void *data)
{
    return gn_replica_count(replica(0), data) == 3;
}

static void a_group_stays_provable_when_an_expired_entry_is_discarded(void **state)
{
    uint64_t mark = 0;
    (void)state;
    first_expires = gn_os_clock_wall() - GN_KV_MARK_S + 2U;
    assert_int_equal(spaces_take(replica(0), part_of_group(0, 1, 15)), GN_OK);
    spaces_member_stop(&sw, 0);
    ping_peer();
    world_run_for(&sw.w, 2100);
    spaces_member_start(&sw, 0); /* Expired entries are discarded at the start, and then once a minute. */
    assert_true(world_run_until(&sw.w, has_three_entries, &mark));
    assert_int_equal(check_groups(0), 1);
}

static void a_read_closes_the_open_group_only_if_its_key_is_in_the_batch(void **state)
{
    static struct gn_api_call write = {.finish = spaces_ignore}, read = {.finish = spaces_ignore};
    struct gn_spaces *spaces = sw.members[0].spaces;
    (void)state;
    assert_int_equal(spaces_put(&sw, 0, &a, &space, "old", "1"), GN_OK);
    gn_spaces_write_key(spaces, &write, &(struct gn_api_kv_write_request){.space = space, .key = gn_slice_str("new")},
                        false);
    gn_spaces_get_key(spaces, &read, &(struct gn_api_kv_get_request){.space = space, .key = gn_slice_str("old")});
    assert_true(gn_spaces_store_is_pending(gn_replica_store(replica(0))));
    gn_spaces_get_key(spaces, &read, &(struct gn_api_kv_get_request){.space = space, .key = gn_slice_str("new")});
    assert_false(gn_spaces_store_is_pending(gn_replica_store(replica(0))));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(groups_that_are_overwritten_at_random_stay_provable, start, end),
        cmocka_unit_test_setup_teardown(a_revoked_writer_cannot_reveal_the_rest_of_a_group, start, end),
        cmocka_unit_test_setup_teardown(a_group_with_a_wrong_signature_stores_nothing, start, end),
        cmocka_unit_test_setup_teardown(a_group_stays_provable_when_an_expired_entry_is_discarded, start, end),
        cmocka_unit_test_setup_teardown(a_read_closes_the_open_group_only_if_its_key_is_in_the_batch, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
