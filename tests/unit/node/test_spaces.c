/* tests/unit/node/test_spaces.c - two members of a space in one process: one conversation at a time makes them equal,
 * forged entries stay where they are and take little memory.
 */
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "overlay/sodium_crypto.h"
#include "overlay/spaces/entry.h"
#include "overlay/spaces/ticket.h"
#include "storage/spaces/lmdb_space.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/spaces_world.h"

#define KEYS 500U
#define FORGED_EVERY 10U
#define SOON_MS 25U /* more than a member waits before it begins */

static struct spaces_world sw;
static struct gn_id space;
static unsigned written;

static int start(void **state)
{
    (void)state;
    spaces_world_start(&sw, NULL);
    return 0;
}

/* ---- a store with forged entries ---- */

static void put_entry(struct gn_space_store *store, const struct gn_crypto *owner, unsigned i)
{
    uint8_t bytes[256];
    char key[16];
    (void)snprintf(key, sizeof key, "key-%u", i);
    struct gn_kv_entry e = {.writer = space,
                            .version = gn_kv_version_at(gn_os_clock_wall_ms()),
                            .key = gn_slice_str(key),
                            .value = gn_slice_str("x")};
    assert_int_equal(gn_kv_entry_sign(&e, bytes, sizeof bytes, &space, owner), GN_OK);
    if (i % FORGED_EVERY == 0)
        bytes[e.bytes.len - 1U] ^= 1U;
    struct gn_space_entry row = {.key = e.key, .version = e.version, .ends = UINT64_MAX, .bytes = e.bytes};
    gn_kv_entry_hash(&row.hash, &e, owner);
    gn_kv_entry_place(row.place, &space, e.key, owner);
    assert_int_equal(gn_lmdb_space_put(store, 1, &row), GN_OK);
}

/* What a member could hold whose program was changed. */
static void forge(const char *folder)
{
    const struct gn_lmdb_store_options options = {.path = folder, .limit_bytes = 1U << 26U};
    struct gn_kv_ticket ticket = {.is_owner = true, .owner_seed = {7}, .read_key = {1}};
    char why[GN_LMDB_STORE_WHY_MAX], text[GN_KV_TICKET_MAX + 1U];
    struct gn_space_store *store = NULL;
    struct gn_sodium_identity owner;
    struct gn_crypto crypto;
    gn_sodium_crypto_identity(&owner, ticket.owner_seed);
    gn_sodium_crypto_init(&crypto, &owner);
    ticket.space = space = owner.id;
    gn_kv_ticket_print(text, &ticket);
    assert_int_equal(gn_lmdb_space_open(&store, why, gn_alloc_default(), &options), GN_OK);
    assert_int_equal(gn_lmdb_space_begin(store, false), GN_OK);
    assert_int_equal(gn_lmdb_space_set_info(store, 1, "ticket", gn_slice_str(text)), GN_OK);
    assert_int_equal(gn_lmdb_space_set_info(store, 1, "writers", gn_slice_str("")), GN_OK);
    for (unsigned i = 0; i < KEYS; i++)
        put_entry(store, &crypto, i);
    assert_int_equal(gn_lmdb_space_commit(store), GN_OK);
    gn_lmdb_space_close(store);
}

static int start_forged(void **state)
{
    (void)state;
    spaces_world_start(&sw, forge);
    return 0;
}

static int end(void **state)
{
    (void)state;
    spaces_world_end(&sw);
    return 0;
}

/* ---- asking ---- */

static void on_written(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)call;
    (void)detail;
    (void)result;
    assert_int_equal(err, GN_OK);
    written++;
}

static bool all_written(void *data)
{
    (void)data;
    return written == KEYS;
}

/* Member 0 has a new space with KEYS entries. */
static void fill(void)
{
    static struct gn_api_call calls[KEYS];
    struct spaces_answer a;
    assert_int_equal(spaces_make(&sw, 0, &a, false), GN_OK);
    space = a.space.id;
    written = 0;
    for (unsigned i = 0; i < KEYS; i++) {
        char key[16];
        (void)snprintf(key, sizeof key, "key-%u", i);
        calls[i] = (struct gn_api_call){.finish = on_written};
        gn_spaces_write_key(
            sw.members[0].spaces, &calls[i],
            &(struct gn_api_kv_write_request){.space = space, .key = gn_slice_str(key), .value = gn_slice_str("x")},
            false);
    }
    assert_true(world_run_until(&sw.w, all_written, NULL));
}

/* ---- the claims ---- */

static bool one_was_ended_and_one_went_on(void *data)
{
    (void)data;
    return sw.members[0].equal > 0 && sw.members[1].equal > 0 && sw.members[0].ended + sw.members[1].ended > 0;
}

/* Both join with a ticket of the other, in one turn of the loop: both begin before either hears anything. */
static void meet_at_once(const char *first, const char *second)
{
    for (unsigned i = 0; i < SPACES_MEMBERS; i++) {
        sw.members[i].equal = sw.members[i].ended = sw.members[i].gave_up = 0, sw.members[i].given = 0;
        sw.members[i].counted = &space; /* The space of an earlier round can sync again at any time. */
    }
    struct spaces_answer a;
    assert_int_equal(spaces_join(&sw, 1, &a, first), GN_OK);
    assert_int_equal(spaces_join(&sw, 0, &a, second), GN_OK);
    uv_sleep(SOON_MS); /* the timers of both are due now, and run before the next packet is read */
    assert_true(world_run_until(&sw.w, one_was_ended_and_one_went_on, NULL));
    for (unsigned i = 0; i < SPACES_MEMBERS; i++) {
        spaces_look(&sw, i, &a, &space);
        assert_int_equal(a.space.entries, KEYS);
        assert_int_equal(a.space.reached, 1); /* what was ended is no failure */
        assert_int_equal(sw.members[i].gave_up, 0);
    }
    uint64_t mark = 0;
    const uint64_t with_hidden = gn_replica_count(spaces_parts(&sw, 1, &space).replica, &mark);
    assert_in_range(with_hidden, KEYS, KEYS + 1U); /* The owner lists itself as a decider at about this time. */
    assert_in_range(sw.members[0].given + sw.members[1].given, KEYS, with_hidden);
}

/* The ticket of a member that is not in the space yet: the one of member 0, with another contact. */
static void rename_peer(char ticket[GN_KV_TICKET_MAX + 1U], const char *from, unsigned i, const struct gn_addr *addr)
{
    struct gn_kv_ticket t;
    struct gn_addr listen[2];
    assert_int_equal(gn_kv_ticket_parse(&t, from, strlen(from)), GN_OK);
    (void)gn_host_listen(sw.w.nodes[i].host, listen);
    t.peers_len = 1;
    t.peers[0] = (struct gn_contact){.id = *gn_host_id(sw.w.nodes[i].host), .addr = addr ? *addr : listen[0]};
    gn_kv_ticket_print(ticket, &t);
}

static void two_that_begin_at_once_send_each_entry_once(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 4; round++) { /* the first makes the connections, the others find them */
        char first[GN_KV_TICKET_MAX + 1U], second[GN_KV_TICKET_MAX + 1U];
        struct spaces_answer a;
        fill();
        assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
        rename_peer(first, a.ticket, 0, NULL);
        rename_peer(second, a.ticket, 1, NULL);
        meet_at_once(first, second);
    }
}

static void a_member_that_dials_a_silent_address_is_met_by_the_other(void **state)
{
    struct gn_addr nobody;
    const int port = spaces_silent_port(&nobody);
    (void)state;
    for (unsigned silent = 0; silent < SPACES_MEMBERS; silent++) { /* one of them has the smaller id */
        char tickets[SPACES_MEMBERS][GN_KV_TICKET_MAX + 1U];
        struct spaces_answer a;
        fill();
        assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
        for (unsigned i = 0; i < SPACES_MEMBERS; i++)
            rename_peer(tickets[i], a.ticket, i, i == silent ? &nobody : NULL);
        meet_at_once(tickets[0], tickets[1]);
    }
    (void)close(port);
}

static bool both_have_met(void *data)
{
    (void)data;
    return sw.members[0].equal > 0 && sw.members[1].equal > 0;
}

static void forged_entries_among_good_ones_are_refused(void **state)
{
    struct spaces_answer a;
    (void)state;
    assert_int_equal(spaces_invite(&sw, 0, &a, &space, GN_API_SPACE_READ), GN_OK);
    assert_int_equal(spaces_join(&sw, 1, &a, a.ticket), GN_OK);
    assert_true(world_run_until(&sw.w, both_have_met, NULL));
    for (unsigned i = 0; i < SPACES_MEMBERS; i++) {
        spaces_look(&sw, i, &a, &space);
        assert_int_equal(a.space.entries, i == 0 ? KEYS : KEYS - KEYS / FORGED_EVERY);
        if (i == 0)
            assert_non_null(strstr(a.space.trouble, "signatures are invalid"));
    }
}

/* ---- memory ---- */

#define WORKERS 4U
#define BATCHES 12U /* four are with the workers, and one waits */
#define BATCH_BYTES (GN_KV_ENTRY_MAX + 7000U)
#define FRAMES 100U
#define FRAME_ENTRIES 6U
#define STRANGER 2U

static size_t used, used_max;

static void *counted_calloc(void *ctx, size_t n, size_t size)
{
    void *p = calloc(n, size);
    (void)ctx;
    used += malloc_usable_size(p);
    used_max = used > used_max ? used : used_max;
    return p;
}

static void *counted_realloc(void *ctx, void *p, size_t size)
{
    (void)ctx;
    used -= malloc_usable_size(p);
    p = realloc(p, size);
    used += malloc_usable_size(p);
    return p;
}

static void counted_free(void *ctx, void *p)
{
    (void)ctx;
    used -= malloc_usable_size(p);
    free(p);
}

static const struct gn_alloc counted = {.calloc = counted_calloc, .realloc = counted_realloc, .free = counted_free};

static void wait_for_it(uv_work_t *work)
{
    uv_sem_wait(work->data);
}

static void on_waited(uv_work_t *work, int status)
{
    (void)status;
    work->data = NULL;
}

static bool have_waited(void *data)
{
    const uv_work_t *work = data;
    for (unsigned i = 0; i < WORKERS; i++) {
        if (work[i].data)
            return false;
    }
    return true;
}

static void on_stream_closed(void *user, enum gn_err err)
{
    (void)user;
    (void)err;
}

static bool is_greeted(void *data)
{
    struct spaces_answer a;
    (void)data;
    spaces_look(&sw, 0, &a, &space);
    return a.space.members == 1;
}

static void greet(struct gn_link_stream *stream)
{
    static uint8_t out[GN_KV_FRAME_MAX];
    struct gn_kv_session *session = spaces_session(&sw, 0, &space, STRANGER, true);
    size_t len = 0;
    assert_int_equal(gn_kv_session_write(session, out, &len, sizeof out), GN_OK);
    assert_int_equal(gn_link_write(stream, gn_slice_of(out, GN_KV_HELLO), false), GN_OK);
    gn_kv_session_free(session);
}

/* A frame of a few entries that the owner has not signed. */
static void send_forged(struct gn_link_stream *stream, unsigned frame, const struct gn_crypto *forger)
{
    uint8_t bytes[2048] = {5};
    size_t len = 4;
    for (unsigned i = 0; i < FRAME_ENTRIES; i++) {
        char key[32];
        (void)snprintf(key, sizeof key, "%u-%u", frame, i);
        struct gn_kv_entry e = {
            .writer = space, .version = gn_kv_version_at(gn_os_clock_wall_ms()), .key = gn_slice_str(key)};
        assert_int_equal(gn_kv_entry_sign(&e, bytes + len + 3, sizeof bytes - len - 3, &space, forger), GN_OK);
        bytes[len + 2] = (uint8_t)e.bytes.len;
        len += 3 + e.bytes.len;
    }
    bytes[2] = (uint8_t)((len - 4) >> 8U);
    bytes[3] = (uint8_t)(len - 4);
    assert_int_equal(gn_link_write(stream, gn_slice_of(bytes, len), false), GN_OK);
    world_run_for(&sw.w, 1); /* a packet of its own */
}

static void small_frames_that_wait_for_a_worker_take_little_memory(void **state)
{
    static const struct gn_link_stream_ops ops = {.closed = on_stream_closed};
    struct gn_sodium_identity nobody = {0};
    struct gn_crypto forger;
    struct gn_link_stream *stream = NULL;
    struct gn_addr listen[2];
    struct spaces_answer a;
    uv_work_t work[WORKERS];
    uv_sem_t sem;
    (void)state;
    spaces_member_stop(&sw, 0);
    sw.alloc = &counted;
    spaces_member_start(&sw, 0);
    assert_int_equal(spaces_make(&sw, 0, &a, false), GN_OK);
    space = a.space.id;
    gn_sodium_crypto_init(&forger, &nobody);
    assert_int_equal(uv_sem_init(&sem, 0), 0);
    for (unsigned i = 0; i < WORKERS; i++) {
        work[i].data = &sem;
        assert_int_equal(uv_queue_work(&sw.w.loop, &work[i], wait_for_it, on_waited), 0);
    }
    assert_int_equal(world_node_start(&sw.w, STRANGER, false), GN_OK);
    (void)gn_host_listen(sw.w.nodes[0].host, listen);
    const struct gn_contact victim = {.id = *gn_host_id(sw.w.nodes[0].host), .addr = listen[0]};
    assert_int_equal(
        gn_links_open(gn_host_links(sw.w.nodes[STRANGER].host), &stream, &victim, GN_LINK_SPACE, &ops, NULL), GN_OK);
    greet(stream);
    assert_true(world_run_until(&sw.w, is_greeted, NULL));
    const size_t before = used;
    for (unsigned i = 0; i < FRAMES; i++)
        send_forged(stream, i, &forger);
    const size_t took = used_max - before;
    for (unsigned i = 0; i < WORKERS; i++)
        uv_sem_post(&sem);
    assert_true(world_run_until(&sw.w, have_waited, work)); /* before they go out of scope */
    assert_true(took < BATCHES * BATCH_BYTES);
    spaces_member_stop(&sw, 0);
    assert_int_equal(used, 0);
    sw.alloc = NULL;
    spaces_member_start(&sw, 0);
    uv_sem_destroy(&sem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(two_that_begin_at_once_send_each_entry_once, start, end),
        cmocka_unit_test_setup_teardown(a_member_that_dials_a_silent_address_is_met_by_the_other, start, end),
        cmocka_unit_test_setup_teardown(forged_entries_among_good_ones_are_refused, start_forged, end),
        cmocka_unit_test_setup_teardown(small_frames_that_wait_for_a_worker_take_little_memory, start, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
