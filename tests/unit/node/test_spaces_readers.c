/* tests/unit/node/test_spaces_readers.c - a member that only knows the read key costs bounded memory and time, and
 * does not stop other spaces. The test plays that member.
 */
#include <malloc.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/minmax.h"
#include "base/os_clock.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

#define READER 3U
#define SLOTS 16U
#define MIB (UINT64_C(1) << 20U)

enum frame { RANGES = 3, ENTRIES = 5, ASKED = 6, GIVEN = 7, RESULT = 8, PUSH = 11 };

static struct spaces_world sw;
static struct gn_id space; /* The space of member 0 whose read key the reader knows. */
static uint8_t body[GN_KV_FRAME - 4U];

/* ---- The heap of the members' hosts and spaces ---- */

static _Atomic uint64_t heap;

static void *count_calloc(void *ctx, size_t n, size_t size)
{
    (void)ctx;
    void *p = calloc(n, size);
    heap += malloc_usable_size(p);
    return p;
}

static void *count_realloc(void *ctx, void *p, size_t size)
{
    (void)ctx;
    heap -= malloc_usable_size(p);
    void *resized = realloc(p, size);
    heap += malloc_usable_size(resized);
    return resized;
}

static void count_free(void *ctx, void *p)
{
    (void)ctx;
    heap -= malloc_usable_size(p);
    free(p);
}

/* ---- The reader's streams ---- */

static struct reader {
    struct gn_link_stream *stream; /* NULL after the stream has closed. */
    bool reads;
    enum gn_err err;
} readers[SLOTS];

static void on_data(void *user, struct gn_slice data, bool fin)
{
    const struct reader *r = user;
    (void)fin;
    if (r->reads)
        gn_link_consume(r->stream, data.len);
}

static void on_closed(void *user, enum gn_err err)
{
    *(struct reader *)user = (struct reader){.err = err};
}

static bool is_open(void *data)
{
    return gn_link_stands(((const struct reader *)data)->stream);
}

static bool is_closed(void *data)
{
    return !((const struct reader *)data)->stream;
}

static struct gn_contact contact(unsigned node)
{
    struct gn_addr listen[2];
    (void)gn_host_listen(sw.w.nodes[node].host, listen);
    return (struct gn_contact){.id = *gn_host_id(sw.w.nodes[node].host), .addr = listen[0]};
}

static void open_stream(struct reader *r, bool is_push)
{
    static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};
    static uint8_t hello[GN_KV_FRAME_MAX];
    const struct gn_contact to = contact(0);
    struct gn_kv_session *session = spaces_session(&sw, 0, &space, READER, true);
    size_t len = 0;
    assert_int_equal(gn_kv_session_write(session, hello, &len, sizeof hello), GN_OK);
    gn_kv_session_free(session);
    if (is_push)
        hello[0] = PUSH;
    *r = (struct reader){.reads = true};
    assert_int_equal(gn_links_open(gn_host_links(sw.w.nodes[READER].host), &r->stream, &to, GN_LINK_SPACE, &ops, r),
                     GN_OK);
    assert_int_equal(gn_link_write(r->stream, gn_slice_of(hello, len), false), GN_OK);
    assert_true(world_run_until(&sw.w, is_open, r));
}

static void send_bytes(const struct reader *r, const uint8_t *data, size_t len)
{
    assert_non_null(r->stream);
    assert_int_equal(gn_link_write(r->stream, gn_slice_of(data, len), false), GN_OK);
}

static void send_header(const struct reader *r, enum frame type, size_t len)
{
    const uint8_t header[] = {(uint8_t)type, (uint8_t)(len >> 16U), (uint8_t)(len >> 8U), (uint8_t)len};
    send_bytes(r, header, sizeof header);
}

/* Fills `body` with up to `count` copies of `record`, and returns their total length. */
static size_t repeat(const uint8_t *record, size_t len, size_t count)
{
    count = (size_t)gn_min(count, sizeof body / len);
    for (size_t i = 0; i < count; i++)
        memcpy(body + i * len, record, len);
    return count * len;
}

static void send_frame(const struct reader *r, enum frame type, size_t len)
{
    send_header(r, type, len);
    send_bytes(r, body, len);
}

static void send_last_frames(const struct reader *r)
{
    memset(body, 0, GN_KV_PUSH_REPLY);
    send_frame(r, ASKED, 0);
    send_frame(r, GIVEN, 0);
    send_frame(r, RESULT, GN_KV_PUSH_REPLY - 4U);
    assert_int_equal(gn_link_write(r->stream, gn_slice_of(NULL, 0), true), GN_OK);
}

static bool is_delivered(void *data)
{
    uint64_t in_flight = 0;
    return is_closed(data) || gn_link_unacked(((const struct reader *)data)->stream, &in_flight) == 0;
}

static int start(void **state)
{
    static const struct gn_alloc counting = {.calloc = count_calloc, .realloc = count_realloc, .free = count_free};
    struct spaces_answer a;
    (void)state;
    world_start(&sw.w);
    assert_int_equal(world_node_start(&sw.w, READER, false), GN_OK);
    sw.alloc = sw.w.host_alloc = &counting;
    for (unsigned i = 0; i < SPACES_MEMBERS; i++) {
        assert_int_equal(world_node_start(&sw.w, i, false), GN_OK);
        spaces_member_start(&sw, i);
    }
    assert_int_equal(spaces_make(&sw, 0, &a, false), GN_OK);
    space = a.space.id;
    return 0;
}

static int end(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

static void put_large_values(unsigned count)
{
    static char value[60000];
    struct spaces_answer a;
    memset(value, 'v', sizeof value - 1U);
    for (unsigned i = 0; i < count; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(spaces_put(&sw, 0, &a, &space, key, value), GN_OK);
    }
}

/* ---- Slots ---- */

static unsigned count_open_streams(void)
{
    unsigned open = 0;
    for (unsigned i = 0; i < SLOTS; i++)
        open += readers[i].stream != NULL;
    return open;
}

/* Keeps the reader's pushes alive until member 1 has completed a sync. */
static bool has_synced_beside_pushes(void *data)
{
    gn_time_us *sent_at = data;
    if (gn_os_clock_now() - *sent_at > GN_SECONDS(1)) {
        *sent_at = gn_os_clock_now();
        for (unsigned i = 0; i < SLOTS; i++)
            if (readers[i].stream && !gn_link_is_over(readers[i].stream))
                send_frame(&readers[i], ENTRIES, 0);
    }
    return sw.members[1].equal > 0;
}

/* The member `starter` starts the first sync of a second space, which the other member owns. */
static void sync_beside_pushes(unsigned starter)
{
    struct spaces_answer a;
    gn_time_us sent_at = 0;
    for (unsigned i = 0; i < SLOTS; i++)
        open_stream(&readers[i], true);
    assert_true(world_run_until(&sw.w, is_delivered, &readers[SLOTS - 1U]));
    assert_int_equal(spaces_make(&sw, 1U - starter, &a, false), GN_OK);
    const struct gn_id other = a.space.id;
    assert_int_equal(spaces_invite(&sw, 1U - starter, &a, &other, GN_API_SPACE_READ), GN_OK);
    assert_int_equal(spaces_join(&sw, starter, &a, a.ticket), GN_OK);
    assert_true(world_run_until(&sw.w, has_synced_beside_pushes, &sent_at));
    assert_in_range(count_open_streams(), SLOTS - 2U, SLOTS - 1U); /* Both members may have started a sync. */
}

static void unfinished_pushes_do_not_block_an_incoming_sync_of_another_space(void **state)
{
    (void)state;
    sync_beside_pushes(1);
}

static void unfinished_pushes_do_not_block_an_outgoing_sync_of_another_space(void **state)
{
    (void)state;
    sync_beside_pushes(0);
}

static void a_space_does_not_take_a_slot_from_itself(void **state)
{
    static struct reader late;
    (void)state;
    for (unsigned i = 0; i < SLOTS; i++)
        open_stream(&readers[i], true);
    assert_true(world_run_until(&sw.w, is_delivered, &readers[SLOTS - 1U]));
    open_stream(&late, true);
    assert_true(world_run_until(&sw.w, is_closed, &late));
    assert_int_equal(count_open_streams(), SLOTS);
}

/* ---- Time ---- */

struct iterations {
    uint64_t last_ns, longest_ns, total_ns;
};

static uint64_t thread_cpu_ns(void)
{
    struct timespec t;
    assert_int_equal(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t), 0);
    return (uint64_t)t.tv_sec * 1000000000U + (uint64_t)t.tv_nsec;
}

static bool measure_until_closed(void *data)
{
    struct iterations *it = data;
    const uint64_t spent = thread_cpu_ns() - it->last_ns;
    it->last_ns += spent;
    it->total_ns += spent;
    it->longest_ns = gn_max(it->longest_ns, spent);
    return is_closed(&readers[0]);
}

static struct iterations measure_session(const uint8_t *record, size_t len, size_t count)
{
    open_stream(&readers[0], false);
    while (count > 0) {
        const size_t bytes = repeat(record, len, count);
        send_frame(&readers[0], RANGES, bytes);
        count -= bytes / len;
    }
    send_last_frames(&readers[0]);
    struct iterations it = {.last_ns = thread_cpu_ns()};
    assert_true(world_run_until(&sw.w, measure_until_closed, &it));
    assert_int_equal(readers[0].err, GN_OK);
    return it;
}

/* Checks that the session completes, and that no iteration of the event loop does a large part of its work. A turn
 * lasts 10 ms on any processor, and one iteration can have several turns, so a fast processor gets more records. */
static void expect_many_iterations(const uint8_t *record, size_t len, size_t count)
{
    const uint64_t work_ns = 400000000U;
    struct iterations it = measure_session(record, len, count);
    if (it.total_ns < work_ns)
        it = measure_session(record, len, (size_t)(count * work_ns / it.total_ns));
    assert_in_range(it.longest_ns, 0, it.total_ns / 3U);
}

static void costly_ranges_are_spread_over_many_iterations_of_the_loop(void **state)
{
    static const uint8_t list[16] = {2, 0, 1};        /* Each record makes the node read 257 rows. */
    static const uint8_t want[] = {3, 8, 0, 0, 0, 0}; /* The range is empty, but the search reads the next row. */
    uint8_t split[2U + 16U * 8U] = {1, 0};            /* The reply to each record lists all rows. */
    (void)state;
    memset(split + 2, 1, sizeof split - 2U);
    put_large_values(300);
    /* The first reading of the new rows costs as much as 15 later readings, which would distort the shares. */
    (void)measure_session(list, sizeof list, 10);
    expect_many_iterations(list, sizeof list, 30);
    expect_many_iterations(split, sizeof split, 20);
    expect_many_iterations(want, sizeof want, 5000);
}

/* ---- Memory ---- */

#define WORKERS 4U /* The default size of libuv's thread pool. */

static uv_sem_t workers_may_continue;

static void block_worker(uv_work_t *work)
{
    (void)work;
    uv_sem_wait(&workers_may_continue);
}

static bool is_delivered_or_late(void *data)
{
    return is_delivered(&readers[0]) || gn_os_clock_now() > *(const gn_time_us *)data;
}

/* Returns false if flow control holds some of the bytes back. */
static bool send_and_deliver(const uint8_t *data, size_t len)
{
    gn_time_us deadline = gn_os_clock_now() + GN_MS(500);
    send_bytes(&readers[0], data, len);
    assert_true(world_run_until(&sw.w, is_delivered_or_late, &deadline));
    return is_delivered(&readers[0]);
}

/* Fills `body` with entries whose signatures are wrong, and returns their total length. */
static size_t forge_entries(void)
{
    static uint8_t value[10000], item[3U + GN_KV_ENTRY_FIXED + 1U + sizeof value];
    const struct gn_replica *replica = spaces_parts(&sw, 0, &space).replica;
    struct gn_kv_entry e = {.writer = *gn_replica_writer(replica),
                            .version = gn_kv_version_at(gn_os_clock_wall_ms()),
                            .key = gn_slice_str("k"),
                            .value = gn_slice_of(value, sizeof value)};
    gn_store_u16(item + 1, sizeof item - 3U);
    assert_int_equal(gn_kv_entry_sign(&e, item + 3, sizeof item - 3U, &space, gn_replica_crypto(replica)), GN_OK);
    item[sizeof item - 20U] ^= 1U;
    return repeat(item, sizeof item, SIZE_MAX);
}

static void a_stream_pauses_alone_while_its_entries_wait_for_verification(void **state)
{
    static uv_work_t works[WORKERS];
    const size_t len = forge_entries();
    bool is_flowing = true;
    (void)state;
    open_stream(&readers[0], false);
    open_stream(&readers[1], true); /* A second sync would replace the first. */
    assert_int_equal(uv_sem_init(&workers_may_continue, 0), 0);
    for (unsigned i = 0; i < WORKERS; i++)
        assert_int_equal(uv_queue_work(&sw.w.loop, &works[i], block_worker, NULL), 0);
    const uint64_t before = heap;
    for (unsigned i = 0; i < 400 && is_flowing; i++) { /* The last byte of each frame arrives separately. */
        send_header(&readers[0], ENTRIES, len);
        is_flowing = send_and_deliver(body, len - 1U);
        is_flowing &= send_and_deliver(body + len - 1U, 1);
    }
    const uint64_t after = heap;
    send_frame(&readers[1], GIVEN, 0);
    assert_int_equal(gn_link_write(readers[1].stream, gn_slice_of(NULL, 0), true), GN_OK);
    const bool has_other_ended = world_run_until(&sw.w, is_closed, &readers[1]);
    for (unsigned i = 0; i < WORKERS; i++)
        uv_sem_post(&workers_may_continue);
    assert_in_range(after, 0, before + 12U * MIB);
    assert_true(has_other_ended && readers[1].err == GN_OK);
    send_last_frames(&readers[0]);
    assert_true(world_run_until(&sw.w, is_closed, &readers[0]));
    assert_int_equal(readers[0].err, GN_OK);
}

static void unread_replies_cost_bounded_memory(void **state)
{
    static const uint8_t want_all[] = {3, 0};
    (void)state;
    put_large_values(10);
    open_stream(&readers[0], false);
    readers[0].reads = false;
    const uint64_t before = heap;
    for (unsigned i = 0; i < 30; i++) { /* The replies would be 500 GB. */
        send_frame(&readers[0], RANGES, repeat(want_all, sizeof want_all, SIZE_MAX));
        assert_true(world_run_until(&sw.w, is_delivered, &readers[0]));
    }
    world_run_for(&sw.w, 200);
    assert_in_range(heap, 0, before + 16U * MIB);
}

/* ---- The end of a delivery ---- */

/* Returns true if the frame has prolonged the reader's delivery. */
static bool prolongs_delivery(enum frame type, size_t len)
{
    const struct gn_members *members = spaces_parts(&sw, 0, &space).members;
    const gn_time_us began = gn_os_clock_now();
    send_frame(&readers[0], type, len);
    assert_true(world_run_until(&sw.w, is_delivered, &readers[0]));
    return gn_members_record(members, gn_host_id(sw.w.nodes[READER].host))->delivering_at > began;
}

static void a_delivery_lasts_from_the_first_stored_entry_to_the_senders_last_frame(void **state)
{
    (void)state;
    (void)forge_entries();
    const size_t len = 3U + gn_load_u16(body + 1);
    body[len - 20U] ^= 1U; /* The first entry is valid again. */
    open_stream(&readers[0], false);
    assert_false(prolongs_delivery(ENTRIES, 0));
    assert_true(prolongs_delivery(ENTRIES, len));
    assert_true(prolongs_delivery(ENTRIES, 0));
    assert_false(prolongs_delivery(GIVEN, 0));
    assert_false(prolongs_delivery(ENTRIES, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(unfinished_pushes_do_not_block_an_incoming_sync_of_another_space, start, end),
        cmocka_unit_test_setup_teardown(unfinished_pushes_do_not_block_an_outgoing_sync_of_another_space, start, end),
        cmocka_unit_test_setup_teardown(a_space_does_not_take_a_slot_from_itself, start, end),
        cmocka_unit_test_setup_teardown(costly_ranges_are_spread_over_many_iterations_of_the_loop, start, end),
        cmocka_unit_test_setup_teardown(a_stream_pauses_alone_while_its_entries_wait_for_verification, start, end),
        cmocka_unit_test_setup_teardown(unread_replies_cost_bounded_memory, start, end),
        cmocka_unit_test_setup_teardown(a_delivery_lasts_from_the_first_stored_entry_to_the_senders_last_frame, start,
                                        end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
