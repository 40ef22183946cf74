/* tests/unit/node/test_spaces_parts.c - a reader that repeats a part of a batch cannot keep a replica behind, or use up
 * the memory of other deliveries. The test plays that reader, member 0 receives, and member 1 writes.
 */
#include <stdio.h>
#include <string.h>

#include "node/spaces/sync/delivery.h"
#include "node/spaces/write/batch.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

#define READER 3U
#define ENTRIES_FRAME 5U
#define KEYS (GN_KV_GROUP_MAX + 1U)

static struct spaces_world sw;
static struct gn_id space;
static struct gn_link_stream *stream; /* The reader's stream, or NULL after it has closed. */
static uint8_t part[GN_KV_FRAME];     /* The first group of a batch that member 0 lacks. */
static size_t part_len;

static struct gn_spaces_parts parts(unsigned member)
{
    return spaces_parts(&sw, member, &space);
}

static bool is_behind(void *)
{
    return gn_spaces_state(sw.members[0].spaces, &space).behind != NULL;
}

/* ---- The writer ---- */

static bool is_calm(unsigned member)
{
    const struct gn_member *m = gn_members_find(parts(member).members, gn_host_id(sw.w.nodes[1U - member].host));
    return m && m->schedule.synced_at && !m->schedule.behind && !m->schedule.meeting;
}

static bool have_settled(void *)
{
    return is_calm(0) && is_calm(1) && !gn_spaces_state(sw.members[1].spaces, &space).incomplete;
}

/* The batch is neither gossiped nor pushed. */
static void write_batch(struct gn_replica *r)
{
    char names[KEYS][8], why[GN_API_DETAIL_MAX];
    struct gn_api_kv_operation items[KEYS];
    uint64_t versions[KEYS];
    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(names[i], sizeof names[i], "k%u", i);
        items[i] = (struct gn_api_kv_operation){.key = gn_slice_str(names[i]), .value = gn_slice_str("v")};
    }
    const struct gn_api_kv_batch_request req = {.space = space, .items = items, .len = KEYS, .is_whole = true};
    struct gn_batch *batch = NULL;
    size_t written = 0;
    assert_int_equal(gn_batch_new(&batch, why, gn_replica_env(r), r, &req), GN_OK);
    gn_batch_forgo_turn(batch);
    assert_int_equal(gn_batch_store(batch, versions, &written, why, r), GN_OK);
    gn_batch_free(batch);
    assert_int_equal(gn_spaces_store_commit(gn_replica_store(r)), GN_OK);
}

static void copy_part(struct gn_replica *r)
{
    struct gn_replica_slot slot;
    struct gn_space_groups_packed packed;
    struct gn_slice item;
    assert_int_equal(gn_replica_lookup(r, &slot, gn_slice_str("k0")), GN_OK);
    assert_int_equal(gn_replica_pack(r, &item, &packed, gn_space_groups_number_of(slot.group)), GN_OK);
    assert_true(packed.entries == GN_KV_GROUP_MAX && item.len <= sizeof part);
    part_len = item.len;
    memcpy(part, item.data, item.len);
}

static int start(void **)
{
    struct spaces_answer a;
    spaces_world_start(&sw, NULL);
    assert_int_equal(world_node_start(&sw.w, READER, false), GN_OK);
    assert_int_equal(spaces_make(&sw, 0, &a, false), GN_OK);
    space = a.space.id;
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_WRITE), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, a.ticket), GN_OK);
    assert_true(world_run_until(&sw.w, have_settled, NULL));
    write_batch(parts(1).replica);
    copy_part(parts(1).replica);
    return 0;
}

static int end(void **)
{
    spaces_world_end(&sw);
    return 0;
}

/* ---- The reader ---- */

static void on_data(void *, struct gn_slice data, bool)
{
    gn_link_consume(stream, data.len);
}

static void on_closed(void *, enum gn_err)
{
    stream = NULL;
}

static void send_bytes(const uint8_t *data, size_t len)
{
    assert_non_null(stream);
    assert_int_equal(gn_link_write(stream, gn_slice_of(data, len), false), GN_OK);
}

static void open_stream(void)
{
    static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};
    static uint8_t hello[GN_KV_FRAME_MAX];
    struct gn_addr listen[2];
    size_t len = 0;
    (void)gn_host_listen(sw.w.nodes[0].host, listen);
    const struct gn_contact to = {.id = *gn_host_id(sw.w.nodes[0].host), .addr = listen[0]};
    struct gn_kv_session *session = spaces_session(&sw, 0, &space, READER, true);
    assert_int_equal(gn_kv_session_write(session, hello, &len, sizeof hello), GN_OK);
    gn_kv_session_free(session);
    assert_int_equal(gn_links_open(gn_host_links(sw.w.nodes[READER].host), &stream, &to, GN_LINK_SPACE, &ops, NULL),
                     GN_OK);
    send_bytes(hello, len);
}

static bool is_delivered(void *)
{
    uint64_t in_flight = 0;
    return !stream || gn_link_unacked(stream, &in_flight) == 0;
}

static void send_part(void)
{
    uint8_t header[7];
    gn_store_u32(header + 3, (uint32_t)part_len); /* The item's length has three bytes. */
    gn_store_u32(header, ENTRIES_FRAME << 24U | (uint32_t)(3U + part_len));
    send_bytes(header, sizeof header);
    send_bytes(part, part_len);
    assert_true(world_run_until(&sw.w, is_delivered, NULL));
}

/* ---- The tests ---- */

static void a_stalled_sync_does_not_keep_a_replica_behind(void **)
{
    static const uint8_t no_entries[] = GN_KV_SIGN_OF_LIFE;
    open_stream();
    for (size_t entries = 0; entries <= GN_DELIVERY_ENTRIES_MAX; entries += GN_KV_GROUP_MAX)
        send_part();
    assert_true(world_run_until(&sw.w, is_behind, NULL));

    const unsigned syncs_before = sw.members[1].equal;
    for (unsigned seconds = 0; seconds < 50 && is_behind(NULL); seconds++) {
        send_bytes(no_entries, sizeof no_entries);
        gn_members_want(parts(1).members, gn_host_id(sw.w.nodes[0].host), true);
        world_run_for(&sw.w, 1000);
    }
    assert_false(is_behind(NULL));
    assert_true(sw.members[1].equal > syncs_before + 2U); /* The first syncs must wait for the rest of the parts. */
}

static void a_small_delivery_is_held_while_others_use_all_shared_memory(void **)
{
    size_t shared_bytes = GN_DELIVERY_SHARED_MAX;
    struct gn_delivery d = {.replica = parts(0).replica, .members = parts(0).members, .shared_bytes = &shared_bytes};
    const struct gn_slice item = gn_slice_of(part, part_len);
    struct gn_intake in = {.is_verified = true};
    assert_int_equal(gn_kv_item_decode(&in.item, item), GN_OK);
    while (gn_delivery_decide(&d, &in, item) == GN_KV_HOLD)
        assert_int_equal(gn_delivery_hold(&d, &in, item), GN_OK);
    assert_in_range(d.records.len, GN_DELIVERY_BYTES_MIN / 2U, GN_DELIVERY_BYTES_MIN);
    gn_delivery_fini(&d);
    assert_int_equal(shared_bytes, GN_DELIVERY_SHARED_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_stalled_sync_does_not_keep_a_replica_behind, start, end),
        cmocka_unit_test_setup_teardown(a_small_delivery_is_held_while_others_use_all_shared_memory, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
