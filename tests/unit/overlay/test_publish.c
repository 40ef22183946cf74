/* tests/unit/overlay/test_publish.c - owned records: kept, published again in time, ended, dropped. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>

#include "tests/unit/overlay/publish_world.h"

#define HOUR_S 3600U

static struct world world; /* begun and ended around each test */

static int setup(void **state)
{
    (void)state;
    begin(&world);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    end(&world);
    return 0;
}

static void an_owned_record_is_published_at_45_percent_of_its_life_until_it_ends(void **state)
{
    struct test_record t;

    (void)state;
    test_mutable(&t, &world.peer, "", 1, "v", TEST_WALL + 2 * HOUR_S);
    assert_int_equal(keep(&world, &t, 0), GN_OK);
    assert_true(gn_publish_owns(world.p, GN_RECORD_MUTABLE, &t.r.target));
    assert_true(world.store.len == 1 && world.store.entries[0].owned);
    assert_int_equal(world.puts_len, 0); /* the first publication is the caller's */
    pass(&world, GN_HOURS(2) + GN_SECONDS(1));
    assert_int_equal(stats_of(&world).owned, 0); /* at its end, not when it would have been due again */
    pass(&world, GN_HOURS(1));
    /* at about 54 and 108 minutes */
    assert_int_equal(world.puts_len, 2);
    assert_true(world.puts[0].at - T0 >= GN_MINUTES(54) * 9 / 10 && world.puts[0].at - T0 <= GN_MINUTES(54) * 11 / 10);
    assert_true(world.puts[1].at - world.puts[0].at <= GN_MINUTES(54) * 11 / 10);
    assert_true(world.puts[0].valid && world.puts[1].valid && !world.puts[0].handoff);
    assert_int_equal(world.counters.republished, 2);
    assert_false(gn_publish_owns(world.p, GN_RECORD_MUTABLE, &t.r.target));
    assert_int_equal(world.store.len, 0); /* expired, and swept */
    assert_int_equal(world.counters.expired, 1);
    assert_int_equal(stats_of(&world).owned, 0);
}

static void an_immutable_record_is_renewed_until_its_end_with_lawful_expiries(void **state)
{
    struct test_record t;

    (void)state;
    test_immutable(&t, &world.peer, "a week", TEST_WALL + 2 * HOUR_S);
    assert_int_equal(keep(&world, &t, TEST_WALL + 7 * 24 * HOUR_S), GN_OK);
    assert_int_equal(world.store.entries[0].expires_at, TEST_WALL + 7 * 24 * HOUR_S);
    pass(&world, GN_HOURS(8 * 24));
    /* 45 % of 48 h are 21.6 h: 7 times in a week */
    assert_true(world.puts_len >= 7 && world.puts_len <= 8);
    for (size_t i = 0; i < world.puts_len; i++) {
        gn_wall_s at = TEST_WALL + (world.puts[i].at - T0) / GN_SECONDS(1);

        assert_true(world.puts[i].valid);
        assert_true(world.puts[i].expiry <= TEST_WALL + 7 * 24 * HOUR_S);
        assert_true(world.puts[i].expiry <= at + 48 * HOUR_S + 1);
        assert_true(world.puts[i].expiry >= at + 47 * HOUR_S || world.puts[i].expiry == TEST_WALL + 7 * 24 * HOUR_S);
    }
    assert_int_equal(stats_of(&world).owned, 0);
}

static void kept_again_for_less_time_an_immutable_record_keeps_its_end(void **state)
{
    struct test_record t;

    (void)state;
    test_immutable(&t, &world.peer, "two hours", TEST_WALL + 2 * HOUR_S);
    assert_int_equal(keep(&world, &t, TEST_WALL + 2 * HOUR_S), GN_OK);
    assert_int_equal(keep(&world, &t, TEST_WALL + 3), GN_OK);
    assert_int_equal(world.store.entries[0].expires_at, TEST_WALL + 2 * HOUR_S);
    pass(&world, GN_HOURS(1));
    assert_true(gn_publish_owns(world.p, GN_RECORD_IMMUTABLE, &t.r.target));
    assert_int_equal(keep(&world, &t, TEST_WALL + 4 * HOUR_S), GN_OK);
    assert_int_equal(world.store.entries[0].expires_at, TEST_WALL + 4 * HOUR_S);
}

static void a_provider_is_signed_anew_with_todays_addresses(void **state)
{
    struct gn_addr addrs[2] = {test_addr("192.0.2.1:1"), test_addr("192.0.2.2:2")};
    struct gn_id content = test_id(9);
    struct gn_record r;

    (void)state;
    gn_publish_set_addrs(world.p, addrs, 1, world.now);
    assert_int_equal(announce(&world, &content, UINT64_MAX, true), GN_OK);
    run_store(&world);
    assert_int_equal(gn_record_open(&r, gn_slice_of(world.announced.record, world.announced.record_len),
                                    GN_RECORD_PROVIDER, &content, &world.peer.crypto, world.wall),
                     GN_OK);
    assert_true(gn_id_eq(&r.owner, &world.peer.identity.id) && r.expiry == TEST_WALL + 24 * HOUR_S);
    assert_int_equal(world.store.entries[0].expires_at, UINT64_MAX);
    pass(&world, GN_HOURS(12));
    assert_int_equal(world.puts_len, 1);
    assert_true(world.puts[0].at - T0 > GN_HOURS(9) && world.puts[0].addrs_len == 1 && world.puts[0].valid);
    /* the record in our own store was renewed too */
    assert_int_equal(gn_record_decode(&r, world.store.entries[0].record, &world.peer.crypto), GN_OK);
    assert_true(r.expiry > TEST_WALL + 30 * HOUR_S);
    assert_true(world.store.entries[0].owned && world.store.entries[0].expires_at == UINT64_MAX);
    /* new addresses: announced within a minute */
    gn_publish_set_addrs(world.p, addrs, 2, world.now);
    pass(&world, GN_MINUTES(1));
    assert_int_equal(world.puts_len, 2);
    assert_int_equal(world.puts[1].addrs_len, 2);
    gn_publish_set_addrs(world.p, addrs, 2, world.now); /* the same again: nothing */
    pass(&world, GN_MINUTES(2));
    assert_int_equal(world.puts_len, 2);
    addrs[0] = test_addr("0.0.0.0:0"); /* unusable ones are left out; none at all leaves the old ones */
    gn_publish_set_addrs(world.p, addrs, 1, world.now);
    pass(&world, GN_MINUTES(2));
    assert_int_equal(world.puts_len, 2);
    addrs[0] = test_addr("203.0.113.1:1");
    gn_publish_set_addrs(world.p, addrs, 1, world.now);
    pass(&world, GN_MINUTES(2));
    assert_int_equal(world.puts_len, 3);
    assert_true(gn_addr_eq(&world.puts[2].addr, &addrs[0]));
}

static void without_addresses_an_announcement_waits_for_them(void **state)
{
    struct gn_addr addr = test_addr("192.0.2.1:1");
    struct gn_id content = test_id(9);

    (void)state;
    assert_int_equal(announce(&world, &content, UINT64_MAX, true), GN_E_AGAIN);
    run_store(&world);
    assert_true(gn_publish_owns(world.p, GN_RECORD_PROVIDER, &content));
    pass(&world, GN_HOURS(2));
    assert_int_equal(world.puts_len, 0);
    gn_publish_set_addrs(world.p, &addr, 1, world.now);
    pass(&world, GN_MINUTES(1));
    assert_int_equal(world.puts_len, 1);
    assert_true(world.puts[0].valid && world.puts[0].addrs_len == 1);
}

static void an_announcement_that_is_not_kept_leaves_no_trace(void **state)
{
    struct gn_addr addr = test_addr("192.0.2.1:1");
    struct gn_id content = test_id(9);

    (void)state;
    gn_publish_set_addrs(world.p, &addr, 1, world.now);
    assert_int_equal(announce(&world, &content, TEST_WALL + 60, false), GN_OK);
    assert_int_equal(gn_outbox_len(world.box), 0);
    assert_false(gn_publish_owns(world.p, GN_RECORD_PROVIDER, &content));
    assert_int_equal(announce(&world, &content, TEST_WALL, false), GN_E_EXPIRED);
}

static void what_cannot_be_kept_says_why(void **state)
{
    struct test_record t;
    struct gn_id content = test_id(9);

    (void)state;
    test_mutable(&t, &world.peer, "", 1, "v", TEST_WALL);
    assert_int_equal(keep(&world, &t, 0), GN_E_EXPIRED);
    test_mutable(&t, &world.peer, "", 1, "v", TEST_WALL + 60 * HOUR_S);
    assert_int_equal(keep(&world, &t, 0), GN_E_LIMIT); /* no node would take it */
    test_mutable(&t, &world.peer, "", 1, "v", TEST_WALL + HOUR_S);
    t.bytes[t.len - 1] ^= 1U;
    assert_int_equal(keep(&world, &t, 0), GN_E_AUTH);
    t.len--;
    assert_int_equal(keep(&world, &t, 0), GN_E_MALFORMED);
    test_provider(&t, &world.peer, &content, TEST_WALL + HOUR_S);
    assert_int_equal(keep(&world, &t, 0), GN_E_INVALID);
    test_immutable(&t, &world.peer, "v", TEST_WALL + HOUR_S);
    assert_int_equal(keep(&world, &t, TEST_WALL - 1), GN_E_EXPIRED);
    assert_true(stats_of(&world).owned == 0 && world.store.len == 0);
    assert_int_equal(keep(&world, &t, 0), GN_OK); /* end 0: its own expiry */
    assert_int_equal(world.store.entries[0].expires_at, TEST_WALL + HOUR_S);
}

static void a_full_disk_is_reported_and_nothing_is_owned(void **state)
{
    struct test_record t;

    (void)state;
    test_immutable(&t, &world.peer, "v", TEST_WALL + HOUR_S);
    world.store.fail_op[GN_STORE_PUT] = GN_E_NO_SPACE;
    assert_int_equal(keep(&world, &t, 0), GN_OK);
    assert_true(world.kept == 1 && world.kept_err == GN_E_NO_SPACE);
    assert_false(gn_publish_owns(world.p, GN_RECORD_IMMUTABLE, &t.r.target));
    world.store.fail_op[GN_STORE_PUT] = GN_OK;
    assert_int_equal(keep(&world, &t, 0), GN_OK);
    assert_true(world.kept == 2 && world.kept_err == GN_OK);
    assert_true(gn_publish_owns(world.p, GN_RECORD_IMMUTABLE, &t.r.target));
}

static void the_number_of_owned_keys_is_bounded(void **state)
{
    struct test_record t;
    char text[16];

    (void)state;
    gn_publish_free(world.p);
    world.config.owned_max = 3;
    world.config.inflight_max = 1000; /* counts as 64 */
    assert_int_equal(gn_publish_new(&world.p, &world.config, &world.env, &world.counters, world.now), GN_OK);
    for (unsigned i = 0; i < 5; i++) {
        (void)snprintf(text, sizeof(text), "%u", i);
        test_immutable(&t, &world.peer, text, TEST_WALL + HOUR_S);
        assert_int_equal(keep(&world, &t, 0), i < 3 ? GN_OK : GN_E_LIMIT);
    }
    test_immutable(&t, &world.peer, "0", TEST_WALL + HOUR_S);
    assert_int_equal(keep(&world, &t, TEST_WALL + 2 * HOUR_S), GN_OK); /* a known key is no new one */
    assert_int_equal(stats_of(&world).owned, 3);
}

static void records_on_their_way_to_the_store_are_bounded(void **state)
{
    struct test_record t;
    char text[16];
    unsigned full = 0;

    (void)state;
    world.mute = true;
    for (unsigned i = 0; i < 1030; i++) {
        (void)snprintf(text, sizeof(text), "%u", i);
        test_immutable(&t, &world.peer, text, TEST_WALL + HOUR_S);
        full += keep(&world, &t, 0) == GN_E_FULL ? 1U : 0U;
    }
    assert_int_equal(full, 6);
    assert_int_equal(stats_of(&world).owned, 1024);
}

static void a_dropped_record_is_gone_at_once_even_while_it_is_published(void **state)
{
    struct test_record t;
    struct gn_addr addr = test_addr("192.0.2.1:1");
    struct gn_id content = test_id(9);

    (void)state;
    test_immutable(&t, &world.peer, "v", TEST_WALL + HOUR_S);
    assert_int_equal(gn_publish_drop(world.p, world.box, GN_RECORD_IMMUTABLE, &t.r.target), GN_E_NOT_FOUND);
    assert_int_equal(keep(&world, &t, 0), GN_OK);
    gn_publish_all(world.p, world.now);
    world.hold = true;
    pass(&world, 0);
    assert_int_equal(world.puts_len, 1);
    assert_int_equal(stats_of(&world).inflight, 1);
    gn_publish_all(world.p, world.now); /* it is running: not twice */
    assert_int_equal(gn_publish_drop(world.p, world.box, GN_RECORD_IMMUTABLE, &t.r.target), GN_OK);
    run_store(&world);
    assert_int_equal(world.store.len, 0);
    world.hold = false;
    finish_puts(&world);
    pass(&world, GN_HOURS(2));
    assert_int_equal(world.puts_len, 1);
    assert_true(stats_of(&world).owned == 0 && stats_of(&world).inflight == 0);
    /* a provider's record has our id in its key */
    gn_publish_set_addrs(world.p, &addr, 1, world.now);
    assert_int_equal(announce(&world, &content, UINT64_MAX, true), GN_OK);
    run_store(&world);
    assert_int_equal(world.store.len, 1);
    assert_int_equal(gn_publish_drop(world.p, world.box, GN_RECORD_PROVIDER, &content), GN_OK);
    run_store(&world);
    assert_int_equal(world.store.len, 0);
}

static void a_record_dropped_while_it_is_read_is_not_sent(void **state)
{
    struct test_record t;

    (void)state;
    keep_text(&world, &t, "v", HOUR_S);
    gn_publish_all(world.p, world.now);
    assert_int_equal(gn_publish_timer(world.p, world.box, world.now, world.wall), GN_OK); /* asks the store */
    assert_int_equal(gn_publish_drop(world.p, world.box, GN_RECORD_IMMUTABLE, &t.r.target), GN_OK);
    run_store(&world);
    assert_int_equal(world.puts_len, 0);
    assert_int_equal(stats_of(&world).inflight, 0);
}

static void a_put_that_no_node_took_is_tried_again_ever_later(void **state)
{
    struct test_record t;

    (void)state;
    keep_text(&world, &t, "v", 30 * HOUR_S);
    world.stored = 0;
    gn_publish_all(world.p, world.now);
    pass(&world, GN_HOURS(3));
    /* after 2, 8 and 32 seconds, after 1, 2, 4, 8, 16 and then every 30 minutes */
    assert_true(world.puts_len >= 12 && world.puts_len <= 15);
    for (size_t i = 1; i < world.puts_len; i++) {
        gn_time_us gap = world.puts[i].at - world.puts[i - 1].at;

        assert_true(gap >= (i > 3 ? GN_SECONDS(54) : GN_MS(1800)) && gap <= (i > 3 ? GN_MINUTES(33) : GN_SECONDS(36)));
        assert_true(i < 2 || gap > (world.puts[i - 1].at - world.puts[i - 2].at) * 3 / 4);
    }
    assert_int_equal(stats_of(&world).failed, world.puts_len);
    world.stored = 1;
    pass(&world, GN_HOURS(1));
    assert_int_equal(world.counters.republished, 1);
    world.stored = 0; /* after a success it begins with two seconds again */
    gn_publish_all(world.p, world.now);
    pass(&world, GN_SECONDS(4));
    assert_true(world.puts[world.puts_len - 1].at - world.puts[world.puts_len - 2].at <= GN_SECONDS(3));
}

static void a_put_that_few_took_is_repeated_ever_later(void **state)
{
    gn_time_us before = 0;
    struct test_record t;

    (void)state;
    keep_text(&world, &t, "v", 30 * HOUR_S);
    gn_publish_all(world.p, world.now);
    for (unsigned i = 0; i < 4; i++) {
        world.hold = true;
        pass(&world, i == 0 ? 0 : GN_MINUTES(10));
        assert_int_equal(world.puts_len, i + 1U);
        gn_publish_note_under_replicated(world.p, t.r.kind, &t.r.target, world.now);
        world.hold = false;
        finish_puts(&world);
        assert_true(stats_of(&world).next_due - world.now > before);
        before = stats_of(&world).next_due - world.now;
        assert_true(before < GN_MINUTES(9));
    }
    pass(&world, GN_MINUTES(10)); /* this one many took */
    assert_int_equal(world.puts_len, 5);
    assert_true(stats_of(&world).next_due - world.now > GN_HOURS(10));
    gn_publish_note_under_replicated(world.p, t.r.kind, &t.r.target, world.now); /* a put of the user's */
    assert_true(stats_of(&world).next_due - world.now < GN_MINUTES(2));
    gn_publish_note_under_replicated(world.p, t.r.kind, &world.peer.identity.id, world.now); /* not ours */
}

static void a_record_that_only_the_lan_stored_is_republished_when_a_distant_server_replies(void **state)
{
    const struct gn_addr own = test_addr("[2a00:1:2::1]:1"), distant = test_addr("98.7.6.5:1");
    const struct gn_addr neighbours[] = {test_addr("192.168.1.6:1"), test_addr("[2a00:1:2::6]:1")};
    const struct gn_id on_lan = test_id(8), spread = test_id(9);

    (void)state;
    gn_publish_set_addrs(world.p, &own, 1, world.now);
    assert_int_equal(announce(&world, &on_lan, UINT64_MAX, true), GN_OK);
    assert_int_equal(announce(&world, &spread, UINT64_MAX, true), GN_OK);
    run_store(&world);
    gn_publish_note_spread(world.p, GN_RECORD_PROVIDER, &on_lan, false);
    gn_publish_note_spread(world.p, GN_RECORD_PROVIDER, &spread, true);
    gn_publish_server_replied(world.p, &neighbours[0], world.now);
    gn_publish_server_replied(world.p, &neighbours[1], world.now);
    pass(&world, GN_MINUTES(10));
    assert_int_equal(world.puts_len, 0);
    /* On a large LAN, all of the closest nodes can be neighbours, so the repeats must become rare. */
    for (unsigned i = 0; i < 8; i++) {
        gn_publish_server_replied(world.p, &distant, world.now);
        assert_int_equal(stats_of(&world).next_due - world.now, GN_SECONDS(2) << i);
        pass(&world, GN_SECONDS(2) << i);
        assert_int_equal(world.puts_len, i + 1U);
        gn_publish_note_spread(world.p, GN_RECORD_PROVIDER, &on_lan, i == 7);
    }
    gn_publish_server_replied(world.p, &distant, world.now);
    assert_true(stats_of(&world).next_due - world.now > GN_HOURS(9));
}

static void a_record_that_is_owned_stays_so_when_it_cannot_be_written_again(void **state)
{
    struct test_record t, newer;

    (void)state;
    test_mutable(&t, &world.peer, "", 1, "v", TEST_WALL + 20 * HOUR_S);
    test_mutable(&newer, &world.peer, "", 2, "w", TEST_WALL + 20 * HOUR_S);
    assert_int_equal(keep(&world, &t, 0), GN_OK);
    run_store(&world);
    world.store.fail_op[GN_STORE_PUT] = GN_E_IO;
    assert_int_equal(keep(&world, &newer, 0), GN_OK);
    run_store(&world);
    assert_int_equal(world.kept_err, GN_E_IO);
    pass(&world, GN_HOURS(10));
    assert_int_equal(world.puts_len, 1);
    assert_true(world.puts[0].valid);
}

static void a_record_waits_when_no_operation_is_free(void **state)
{
    struct test_record t;

    (void)state;
    keep_text(&world, &t, "v", 30 * HOUR_S);
    world.put_err = GN_E_FULL;
    gn_publish_all(world.p, world.now);
    pass(&world, GN_SECONDS(10));
    assert_true(stats_of(&world).failed == 0 && world.puts_len == 0);
    world.put_err = GN_OK;
    pass(&world, GN_SECONDS(2));
    assert_int_equal(world.puts_len, 1);
    world.put_err = GN_E_NO_MEMORY; /* any other refusal is a failure, with a backoff */
    gn_publish_all(world.p, world.now);
    pass(&world, GN_SECONDS(30));
    assert_int_equal(stats_of(&world).failed, 1);
}

static void everything_now_goes_in_key_order_and_few_at_a_time(void **state)
{
    struct test_record t;
    char text[16];
    size_t open = 0;

    (void)state;
    for (unsigned i = 0; i < 40; i++) {
        (void)snprintf(text, sizeof(text), "%u", i);
        test_immutable(&t, &world.peer, text, TEST_WALL + 30 * HOUR_S);
        assert_int_equal(keep(&world, &t, 0), GN_OK);
    }
    gn_publish_all(world.p, world.now);
    assert_int_equal(stats_of(&world).due, 40);
    world.hold = true;
    pass(&world, GN_SECONDS(5));
    assert_int_equal(world.puts_len, 3); /* of four, one is left for what we hold */
    assert_int_equal(stats_of(&world).due, 37);
    assert_int_equal(stats_of(&world).late_us, GN_SECONDS(5));
    world.hold = false;
    finish_puts(&world);
    pass(&world, GN_SECONDS(5));
    assert_int_equal(world.puts_len, 40);
    for (size_t i = 1; i < world.puts_len; i++) {
        assert_true(gn_id_cmp(&world.puts[i - 1].target, &world.puts[i].target) < 0);
        open += world.puts[i].open ? 1U : 0U;
    }
    assert_int_equal(open, 0);
    assert_int_equal(stats_of(&world).due, 0);
}

/* pass() fails when a deadline stays in the past. */
static void publishing_without_memory_waits_and_then_goes_on(void **state)
{
    struct gn_addr addrs[2] = {test_addr("192.0.2.1:1"), test_addr("192.0.2.2:2")};
    struct gn_id content = test_id(9);

    (void)state;
    gn_publish_set_addrs(world.p, addrs, 1, world.now);
    assert_int_equal(announce(&world, &content, UINT64_MAX, true), GN_OK);
    run_store(&world);
    world.alloc.fail_at = world.alloc.calls + 1U;
    world.alloc.forever = true;
    gn_publish_set_addrs(world.p, addrs, 2, world.now); /* the old ones are better than none */
    pass(&world, GN_HOURS(12));
    assert_int_equal(world.puts_len, 0);
    assert_true(world.alloc.failed > 1);
    world.alloc.forever = false;
    pass(&world, GN_MINUTES(1));
    assert_int_equal(world.puts_len, 1);
    assert_int_equal(world.puts[0].addrs_len, 1);
}

static void a_record_that_vanished_from_the_store_is_forgotten(void **state)
{
    struct test_record t;

    (void)state;
    keep_text(&world, &t, "v", 30 * HOUR_S);
    fake_store_remove(&world.store, 0);
    gn_publish_all(world.p, world.now);
    pass(&world, GN_SECONDS(1));
    assert_true(world.puts_len == 0 && stats_of(&world).owned == 0);
    assert_int_equal(keep(&world, &t, 0), GN_OK);
    world.store.entries[0].owned = false; /* it was over, and another node brought it back */
    gn_publish_all(world.p, world.now);
    pass(&world, GN_SECONDS(1));
    assert_true(world.puts_len == 0 && stats_of(&world).owned == 0);
}

static void a_store_that_fails_or_is_silent_is_asked_again(void **state)
{
    struct test_record t;

    (void)state;
    keep_text(&world, &t, "v", 30 * HOUR_S);
    gn_publish_all(world.p, world.now);
    world.store.fail_op[GN_STORE_GET] = GN_E_IO;
    pass(&world, GN_SECONDS(30));
    assert_int_equal(world.store.asked[GN_STORE_GET], 1);
    world.store.fail_op[GN_STORE_GET] = GN_OK;
    world.mute = true;
    pass(&world, GN_MINUTES(1));
    assert_int_equal(stats_of(&world).inflight, 1);
    pass(&world, GN_SECONDS(40)); /* thirty seconds of silence */
    assert_int_equal(stats_of(&world).inflight, 0);
    world.mute = false;
    pass(&world, GN_MINUTES(5));
    assert_int_equal(world.puts_len, 1);
    /* a stored record that cannot be read is not sent, and tried again later */
    world.store.entries[0].record.len = 3;
    gn_publish_all(world.p, world.now);
    pass(&world, GN_SECONDS(1));
    assert_int_equal(world.puts_len, 1);
    assert_true(gn_publish_owns(world.p, GN_RECORD_IMMUTABLE, &t.r.target));
}

static void a_record_kept_again_while_it_is_published_stays_planned(void **state)
{
    struct test_record t, newer;

    (void)state;
    test_mutable(&t, &world.peer, "", 1, "v", TEST_WALL + 2 * HOUR_S);
    test_mutable(&newer, &world.peer, "", 2, "w", TEST_WALL + 20 * HOUR_S);
    assert_int_equal(keep(&world, &t, 0), GN_OK);
    gn_publish_all(world.p, world.now);
    world.hold = true;
    pass(&world, 0);
    assert_int_equal(world.puts_len, 1);
    assert_int_equal(keep(&world, &newer, 0), GN_OK);
    world.hold = false;
    finish_puts(&world);
    assert_true(stats_of(&world).next_due > world.now + GN_HOURS(7)); /* 45 % of the new one's 20 h */
    pass(&world, GN_HOURS(10));
    assert_int_equal(world.puts_len, 2);
    assert_true(world.puts[1].valid);
}

static void a_wall_clock_that_jumps_ahead_ends_what_is_over_and_nothing_else(void **state)
{
    struct test_record t, u;

    (void)state;
    test_immutable(&t, &world.peer, "short", TEST_WALL + HOUR_S);
    test_immutable(&u, &world.peer, "long", TEST_WALL + 40 * HOUR_S);
    assert_int_equal(keep(&world, &t, 0), GN_OK);
    assert_int_equal(keep(&world, &u, 0), GN_OK);
    world.wall += 20 * HOUR_S;
    gn_publish_all(world.p, world.now);
    pass(&world, GN_MINUTES(2));
    assert_int_equal(stats_of(&world).owned, 1);
    assert_int_equal(world.puts_len, 1);
    assert_true(world.puts[0].valid && gn_id_eq(&world.puts[0].target, &u.r.target));
    world.wall -= 30 * HOUR_S; /* and far back: nothing is lost, nothing turns in circles */
    gn_publish_all(world.p, world.now);
    pass(&world, GN_HOURS(1));
    assert_int_equal(stats_of(&world).owned, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(an_owned_record_is_published_at_45_percent_of_its_life_until_it_ends),
        TEST(an_immutable_record_is_renewed_until_its_end_with_lawful_expiries),
        TEST(kept_again_for_less_time_an_immutable_record_keeps_its_end),
        TEST(a_provider_is_signed_anew_with_todays_addresses),
        TEST(without_addresses_an_announcement_waits_for_them),
        TEST(an_announcement_that_is_not_kept_leaves_no_trace),
        TEST(what_cannot_be_kept_says_why),
        TEST(a_full_disk_is_reported_and_nothing_is_owned),
        TEST(the_number_of_owned_keys_is_bounded),
        TEST(records_on_their_way_to_the_store_are_bounded),
        TEST(a_dropped_record_is_gone_at_once_even_while_it_is_published),
        TEST(a_record_dropped_while_it_is_read_is_not_sent),
        TEST(a_put_that_no_node_took_is_tried_again_ever_later),
        TEST(a_put_that_few_took_is_repeated_ever_later),
        TEST(a_record_that_only_the_lan_stored_is_republished_when_a_distant_server_replies),
        TEST(a_record_that_is_owned_stays_so_when_it_cannot_be_written_again),
        TEST(a_record_waits_when_no_operation_is_free),
        TEST(everything_now_goes_in_key_order_and_few_at_a_time),
        TEST(publishing_without_memory_waits_and_then_goes_on),
        TEST(a_record_that_vanished_from_the_store_is_forgotten),
        TEST(a_store_that_fails_or_is_silent_is_asked_again),
        TEST(a_record_kept_again_while_it_is_published_stays_planned),
        TEST(a_wall_clock_that_jumps_ahead_ends_what_is_over_and_nothing_else),
#undef TEST
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
