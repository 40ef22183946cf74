/* tests/unit/overlay/test_server_records.c - RECORDS: which peer is told of which records, in what portions. */
#include "tests/unit/overlay/server_world.h"

#include "overlay/kad/server/range.h"

static struct gn_contact neighbour;
static uint32_t reach;

static bool is_live(void *ctx, const struct gn_id *id, const struct gn_addr *addr)
{
    (void)ctx;
    return gn_id_eq(id, &neighbour.id) && gn_addr_eq(addr, &neighbour.addr);
}

static uint32_t reach_of(void *ctx)
{
    (void)ctx;
    return reach;
}

/* The asker is known, and has introduced itself. */
static void begin_known(struct world *w)
{
    begin(w);
    gn_server_free(w->server);
    w->calls.is_live = is_live;
    w->calls.reach = reach_of;
    assert_int_equal(gn_server_new(&w->server, &w->config, &w->env, &w->view, &w->counters, w->now), GN_OK);
    neighbour = test_contact(0x40, "198.51.100.1:1000");
    reach = 0;
    w->in.has_self = true;
    w->in.self = neighbour;
}

/* `n` records of `len` bytes; their targets begin with kind, then 0x40, then their number. */
static void fill(struct world *w, unsigned n, size_t len, uint8_t head)
{
    static const uint8_t bytes[GN_MSG_RECORD_MAX] = {7};

    for (unsigned i = 0; i < n; i++) {
        struct gn_store_entry e = {.kind = GN_RECORD_IMMUTABLE + i % 2U, .target = test_id(head)};

        e.target.b[31] = (uint8_t)i;
        e.expires_at = TEST_WALL + 1000;
        e.record = gn_slice_of(bytes, len);
        fake_store_put(&w->store, &e);
    }
}

/* Asks until nothing follows; returns how many records came. */
static unsigned ask_all(struct world *w, struct gn_msg_query *q, unsigned *queries)
{
    unsigned n = 0;

    for (*queries = 1;; ++*queries) {
        assert_int_equal(ask(w, q), GN_MSG_OK);
        assert_int_equal(w->reply.contacts_len, 0);
        n += (unsigned)w->reply.values_len;
        if (!w->reply.has_next) {
            return n;
        }
        assert_true(gn_msg_place_compare(&w->reply.next, &q->from) > 0);
        q->from = w->reply.next;
    }
}

static void only_a_neighbour_that_lives_there_is_told(void **state)
{
    struct gn_msg_query q = {.method = GN_MSG_RECORDS};
    struct world w;

    (void)state;
    begin_known(&w);
    fill(&w, 3, 100, 0x40);
    w.in.has_self = false;
    assert_int_equal(ask(&w, &q), GN_MSG_REFUSED);
    w.in.has_self = true;
    w.in.addr = test_addr("198.51.100.1:1001");
    assert_int_equal(ask(&w, &q), GN_MSG_REFUSED);
    q.reached = neighbour.addr;
    assert_int_equal(ask(&w, &q), GN_MSG_OK);
    w.in.addr = test_addr("198.51.100.2:1000");
    assert_int_equal(ask(&w, &q), GN_MSG_REFUSED);
    w.in.addr = neighbour.addr;
    w.in.self.id = test_id(0x41);
    assert_int_equal(ask(&w, &q), GN_MSG_REFUSED);
    w.in.self.id = neighbour.id;
    assert_int_equal(ask(&w, &q), GN_MSG_OK);
    assert_int_equal(w.reply.values_len, 3);
    end(&w);
}

static void all_of_both_kinds_come_in_portions_that_fit(void **state)
{
    struct gn_msg_query q = {.method = GN_MSG_RECORDS};
    struct world w;
    unsigned queries;

    (void)state;
    begin_known(&w);
    fill(&w, 50, 300, 0x40);
    assert_int_equal(ask_all(&w, &q, &queries), 50);
    assert_in_range(queries, 50 / 3, 50 / 3 + 10); /* three fit a datagram */
    end(&w);
}

static void what_is_marked_far_away_unreadable_or_over_is_left_out(void **state)
{
    struct gn_msg_query q = {.method = GN_MSG_RECORDS, .txid = UINT64_C(77) << 32U};
    struct world w;
    unsigned queries;

    (void)state;
    begin_known(&w);
    reach = 0x01000000U;
    fill(&w, 10, 20, 0x40);
    fill(&w, 40, 20, 0x20); /* before the asker's part of the key space */
    fill(&w, 40, 20, 0x60); /* after it */
    w.store.entries[20].owned = true;
    w.store.entries[21].expires_at = TEST_WALL + 59;
    for (unsigned i = 22; i < 24; i++) {
        struct gn_msg_place place = gn_range_place(&w.store.entries[i]);

        assert_true(gn_id_common_bits(&place.target, &neighbour.id) >= 8);
        q.marks[q.marks_len++] = gn_msg_mark_record(q.txid, &place, 0);
    }
    assert_int_equal(ask_all(&w, &q, &queries), 6);
    assert_in_range(queries, 1, 3);
    end(&w);
}

static void an_own_record_is_transferred_with_a_limited_expiry(void **state)
{
    struct gn_msg_query q = {.method = GN_MSG_RECORDS};
    struct test_record own;
    struct gn_record r;
    struct world w;

    (void)state;
    begin_known(&w);
    test_immutable(&own, &w.peer, "kept for a year", TEST_WALL + 365U * 86400U);
    fake_store_put(&w.store, &(struct gn_store_entry){.kind = GN_RECORD_IMMUTABLE,
                                                      .owned = true,
                                                      .target = own.r.target,
                                                      .expires_at = own.r.expiry,
                                                      .record = test_record_slice(&own)});
    assert_int_equal(ask(&w, &q), GN_MSG_OK);
    assert_int_equal(w.reply.values_len, 1);
    assert_int_equal(gn_record_decode(&r, w.reply.values[0], &w.peer.crypto), GN_OK);
    assert_int_equal(r.expiry, TEST_WALL + GN_RECORD_TTL_MAX);
    end(&w);
}

static void no_records_come_after_the_end_that_was_asked_for(void **state)
{
    struct gn_msg_query q = {.method = GN_MSG_RECORDS, .has_until = true};
    struct world w;
    unsigned queries;

    (void)state;
    begin_known(&w);
    fill(&w, 20, 20, 0x40);
    q.until = gn_range_place(&w.store.entries[4]);
    assert_int_equal(ask_all(&w, &q, &queries), 5);
    assert_int_equal(queries, 1);
    end(&w);
}

static void a_long_record_is_fetched_on_a_stream(void **state)
{
    struct gn_msg_query q = {.method = GN_MSG_RECORDS};
    struct world w;
    unsigned queries;

    (void)state;
    begin_known(&w);
    fill(&w, 2, 60000, 0x40);
    assert_int_equal(ask(&w, &q), GN_MSG_TOO_BIG);
    assert_int_equal(w.reply.values_len, 0);
    w.in.reply_max = GN_MSG_REPLY_MAX;
    w.in.via = GN_VIA_STREAM; /* there the connection tells which peer asks */
    w.in.has_self = false;
    memcpy(w.in.client_key, neighbour.id.b, sizeof w.in.client_key);
    assert_int_equal(ask_all(&w, &q, &queries), 2);
    assert_int_equal(queries, 2);
    end(&w);
}

static void a_store_that_fails_or_is_silent_is_busy(void **state)
{
    struct gn_msg_query q = {.method = GN_MSG_RECORDS};
    struct world w;

    (void)state;
    begin_known(&w);
    w.store.fail_op[GN_STORE_SCAN] = GN_E_IO;
    assert_int_equal(ask(&w, &q), GN_MSG_BUSY);
    assert_int_equal(send(&w, &q), GN_OK);
    gn_outbox_clear(w.box);
    w.now += GN_SERVER_WAIT_US;
    assert_int_equal(gn_server_timer(w.server, w.box, w.now), GN_OK);
    run_store(&w);
    assert_int_equal(w.reply.status, GN_MSG_BUSY);
    end(&w);
}

static void what_a_neighbour_gives_is_held_as_if_it_had_been_put(void **state)
{
    struct test_record t;
    struct world w;

    (void)state;
    begin(&w);
    test_mutable(&t, &w.peer, "salt", 3, "value", TEST_WALL + 500);
    assert_int_equal(gn_server_take(w.server, w.box, test_record_slice(&t), &w.in.addr, w.now, w.wall), GN_OK);
    run_store(&w);
    assert_int_equal(w.replies, 0);
    assert_int_equal(get(&w, GN_RECORD_MUTABLE, &t.r.target), GN_MSG_OK);
    assert_value(&w, &t);
    t.bytes[t.len - 1U] ^= 1U;
    assert_int_not_equal(gn_server_take(w.server, w.box, test_record_slice(&t), &w.in.addr, w.now, w.wall), GN_OK);
    assert_int_equal(gn_server_waiting(w.server), 0);
    end(&w);
}

static void a_range_is_entered_once_for_each_kind(void **state)
{
    struct gn_id center = test_id(0x40);
    struct gn_range r = gn_range_around(&center, 0x00a00000U), all = gn_range_around(&center, 0);
    struct gn_msg_place p = {0};

    (void)state;
    assert_true(r.first == 0x40000000U && r.last == 0x40ffffffU);
    assert_true(all.first == 0 && all.last == UINT32_MAX);
    for (unsigned kind = GN_RECORD_IMMUTABLE; kind <= GN_RECORD_PROVIDER; kind++) {
        assert_true(gn_range_enter(&r, &p));
        assert_int_equal(p.kind, kind);
        assert_int_equal(gn_load_u32(p.target.b), 0x40000000U);
        p.target = test_id(0x41);
        assert_false(gn_range_has(&r, &p.target));
    }
    assert_false(gn_range_enter(&r, &p));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_neighbour_that_lives_there_is_told),
        cmocka_unit_test(all_of_both_kinds_come_in_portions_that_fit),
        cmocka_unit_test(what_is_marked_far_away_unreadable_or_over_is_left_out),
        cmocka_unit_test(an_own_record_is_transferred_with_a_limited_expiry),
        cmocka_unit_test(no_records_come_after_the_end_that_was_asked_for),
        cmocka_unit_test(a_long_record_is_fetched_on_a_stream),
        cmocka_unit_test(a_store_that_fails_or_is_silent_is_busy),
        cmocka_unit_test(what_a_neighbour_gives_is_held_as_if_it_had_been_put),
        cmocka_unit_test(a_range_is_entered_once_for_each_kind),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
