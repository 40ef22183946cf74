/* tests/unit/transport/test_link_ways.c - a peer is wanted, and another module finds out which addresses lead to it. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "tests/support/quic_pair.h"
#include "transport/link/link_paths.h"

static struct {
    struct quic_pair pair;
    struct gn_links *links[2];
    unsigned wanted, better; /* times that the finder was asked: for a peer, for a direct path */
    struct gn_addr last_hint;
    struct gn_link_stream *stream;
    size_t got;
    unsigned closed;
    enum gn_err err;
} rig;

static gn_time_us now_of(void *ctx)
{
    (void)ctx;
    return rig.pair.now;
}

static void nothing(void *ctx) /* quic_pair_run sends what there is */
{
    (void)ctx;
}

static const struct gn_links_driver driver = {.now = now_of, .wake = nothing, .pump = nothing};

static void on_wanted(void *owner, const struct gn_contact *peer, enum gn_link_kind kind)
{
    (void)owner;
    assert_true(gn_id_eq(&peer->id, gn_qengine_id(rig.pair.side[1].q)));
    if (kind == GN_LINK_PUNCH)
        rig.better++;
    else
        rig.wanted++;
    rig.last_hint = peer->addr;
}

static void on_event(struct quic_pair *p, unsigned side, const struct gn_qengine_event *ev)
{
    (void)p;
    gn_links_event(rig.links[side], ev);
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    (void)fin;
    rig.got += data.len;
    gn_link_consume(*(struct gn_link_stream **)user, data.len);
}

static void on_closed(void *user, enum gn_err err)
{
    if (user == &rig.stream) {
        rig.closed++;
        rig.err = err;
    }
}

static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};

static struct gn_link_stream *inbound;

static void *accept_stream(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                           const struct gn_link_stream_ops **out)
{
    (void)owner;
    (void)peer;
    inbound = stream;
    *out = &ops;
    return &inbound;
}

static void create_links(void)
{
    memset(&rig, 0, sizeof rig);
    quic_pair_init(&rig.pair, 9);
    rig.pair.on_event = on_event;
    rig.pair.delay = GN_MS(10);
    for (unsigned i = 0; i < 2; i++) {
        const struct gn_links_config config = {.quic = rig.pair.side[i].config, .driver = &driver};
        assert_int_equal(gn_links_new(&rig.links[i], &config), GN_OK);
        rig.pair.side[i].q = gn_links_quic(rig.links[i]);
        rig.pair.side[i].hold = true;
    }
    gn_links_serve(rig.links[1], GN_LINK_FILE, accept_stream, NULL);
}

static void begin(void)
{
    create_links();
    gn_links_set_finder(rig.links[0], on_wanted, NULL);
    const struct gn_contact peer = {.id = *gn_qengine_id(rig.pair.side[1].q)};

    assert_int_equal(gn_links_open(rig.links[0], &rig.stream, &peer, GN_LINK_FILE, &ops, &rig.stream), GN_OK);
    assert_int_equal(gn_link_write(rig.stream, gn_slice_str("hello"), false), GN_OK);
    assert_int_equal(rig.wanted, 1);
}

static void end(void)
{
    for (unsigned i = 0; i < 2; i++) {
        gn_links_stop(rig.links[i]);
        gn_links_free(rig.links[i]);
        rig.pair.side[i].q = NULL;
    }
    quic_pair_fini(&rig.pair);
}

static void run(gn_time_us span)
{
    (void)quic_pair_run(&rig.pair, span, NULL);
    gn_links_rest(rig.links[0]);
    gn_links_rest(rig.links[1]);
}

static void way(const struct gn_addr *addr)
{
    gn_links_way(rig.links[0], gn_qengine_id(rig.pair.side[1].q), addr);
}

static struct gn_addr nowhere(unsigned last)
{
    return (struct gn_addr){.family = GN_ADDR_V4, .ip = {9, 9, 9, (uint8_t)last}, .port = 9};
}

static void the_first_address_that_answers_takes_the_stream(void **state)
{
    const struct gn_addr wrong = nowhere(1), other = nowhere(2);

    (void)state;
    begin();
    run(GN_SECONDS(1));
    assert_int_equal(rig.closed, 0);
    way(&wrong);
    way(&rig.pair.side[1].addr);
    way(&other);
    run(GN_SECONDS(1));
    assert_int_equal(rig.got, 5);
    assert_true(gn_links_connected(rig.links[0], gn_qengine_id(rig.pair.side[1].q)));
    assert_int_equal(gn_links_len(rig.links[0]), 1); /* the other dials were given up */
    gn_links_ways_over(rig.links[0], gn_qengine_id(rig.pair.side[1].q));
    assert_int_equal(rig.closed, 0);
    end();
}

static void an_address_that_is_found_later_still_does(void **state)
{
    const struct gn_addr wrong = nowhere(1);

    (void)state;
    begin();
    way(&wrong);
    run(GN_SECONDS(12)); /* that dial has failed */
    assert_int_equal(rig.closed, 0);
    way(&rig.pair.side[1].addr);
    run(GN_SECONDS(1));
    assert_int_equal(rig.got, 5);
    end();
}

static void without_any_way_the_stream_ends_as_unreachable(void **state)
{
    const struct gn_addr wrong = nowhere(1);

    (void)state;
    begin();
    way(&wrong);
    gn_links_ways_over(rig.links[0], gn_qengine_id(rig.pair.side[1].q));
    run(GN_SECONDS(1));
    assert_int_equal(rig.closed, 0); /* the dial goes on */
    run(GN_SECONDS(12));
    assert_int_equal(rig.closed, 1);
    assert_int_equal(rig.err, GN_E_UNREACHABLE);
    assert_int_equal(gn_links_len(rig.links[0]), 0);
    end();
}

static void a_finder_that_never_ends_does_not_hold_streams_for_ever(void **state)
{
    (void)state;
    begin();
    for (unsigned i = 0; i < 10; i++) {
        run(GN_LINKS_SWEEP);
        gn_links_sweep(rig.links[0]);
    }
    assert_int_equal(rig.closed, 1);
    end();
}

/* The stream begins through a relay, moves to the direct path, and back when that has died. */
static void a_connection_through_a_relay_moves_when_a_direct_path_is_found(void **state)
{
    (void)state;
    begin();
    rig.pair.relay = gn_addr_relayed(1, 1);
    way(&rig.pair.relay);
    run(GN_SECONDS(1));
    assert_int_equal(rig.got, 5);
    assert_int_equal(rig.better, 1);
    assert_true(gn_links_uses(rig.links[0], &rig.pair.relay));
    way(&rig.pair.side[1].addr);
    run(GN_SECONDS(1));
    assert_false(gn_links_uses(rig.links[0], &rig.pair.relay));
    rig.pair.cut[1] = true;
    assert_int_equal(gn_link_write(rig.stream, gn_slice_str("direct"), false), GN_OK);
    run(GN_SECONDS(1));
    assert_int_equal(rig.got, 11);
    gn_links_retry(rig.links[0]);
    assert_int_equal(rig.wanted, 1); /* nothing waits */
    rig.pair.cut[1] = false;
    rig.pair.cut[0] = true;
    assert_int_equal(gn_link_write(rig.stream, gn_slice_str("lost"), false), GN_OK);
    run(GN_SECONDS(5));
    gn_links_retry(rig.links[0]);
    assert_int_equal(rig.wanted, 2);
    way(&rig.pair.relay);
    run(GN_SECONDS(5));
    assert_int_equal(rig.got, 15);
    assert_int_equal(rig.closed, 0);
    end();
}

static void a_connection_goes_on_through_another_relay_when_the_first_dies(void **state)
{
    (void)state;
    begin();
    rig.pair.relay = gn_addr_relayed(1, 1);
    way(&rig.pair.relay);
    run(GN_SECONDS(1));
    assert_int_equal(rig.got, 5);
    rig.pair.relay = gn_addr_relayed(1, 2);
    assert_int_equal(gn_link_write(rig.stream, gn_slice_str("more"), false), GN_OK);
    run(GN_SECONDS(5));
    gn_links_retry(rig.links[0]);
    assert_int_equal(rig.wanted, 2);
    way(&rig.pair.relay);
    run(GN_SECONDS(5));
    assert_int_equal(rig.got, 9);
    assert_int_equal(rig.closed, 0);
    end();
}

/* Queries have a connection of their own, whose packets are small: it is no way for files. */
static void a_connection_for_queries_is_no_way_for_files(void **state)
{
    const struct gn_id *peer = NULL;
    struct gn_link_stream *query = NULL;

    (void)state;
    begin();
    peer = gn_qengine_id(rig.pair.side[1].q);
    const struct gn_contact contact = {.id = *peer, .addr = rig.pair.side[1].addr};
    gn_links_serve(rig.links[1], GN_LINK_QUERY, accept_stream, NULL);
    assert_int_equal(gn_links_open(rig.links[0], &query, &contact, GN_LINK_QUERY, &ops, &query), GN_OK);
    run(GN_SECONDS(1));
    assert_true(gn_links_connected(rig.links[0], peer));
    assert_false(gn_links_hears(rig.links[0], peer));
    assert_int_equal(rig.got, 0);
    way(&rig.pair.side[1].addr);
    run(GN_SECONDS(1));
    assert_true(gn_links_hears(rig.links[0], peer));
    assert_int_equal(rig.got, 5);
    end();
}

static struct gn_contact peer_at(struct gn_addr addr)
{
    return (struct gn_contact){.id = *gn_qengine_id(rig.pair.side[1].q), .addr = addr};
}

static void open_and_write(const struct gn_contact *peer)
{
    assert_int_equal(gn_links_open(rig.links[0], &rig.stream, peer, GN_LINK_FILE, &ops, &rig.stream), GN_OK);
    assert_int_equal(gn_link_write(rig.stream, gn_slice_str("hello"), false), GN_OK);
}

static void the_finder_receives_hints_given_before_and_during_a_dial(void **state)
{
    (void)state;
    create_links();
    gn_links_set_finder(rig.links[0], on_wanted, NULL);
    const struct gn_contact early = peer_at(nowhere(1)), stale = peer_at(nowhere(2)), late = peer_at(nowhere(3));

    gn_links_hint(rig.links[0], &early);
    assert_int_equal(rig.wanted, 0);
    open_and_write(&stale);
    assert_int_equal(rig.wanted, 2);
    assert_true(gn_addr_eq(&rig.last_hint, &early.addr));
    gn_links_hint(rig.links[0], &late);
    gn_links_hint(rig.links[0], &late);
    assert_int_equal(rig.wanted, 3);
    assert_true(gn_addr_eq(&rig.last_hint, &late.addr));
    end();
}

static void only_the_newest_hints_of_a_peer_are_cached(void **state)
{
    (void)state;
    create_links();
    gn_links_set_finder(rig.links[0], on_wanted, NULL);
    for (unsigned i = 0; i < 1000; i++)
        gn_links_hint(rig.links[0], &(struct gn_contact){.id.b = {(uint8_t)i, (uint8_t)(i >> 8)}, .addr = nowhere(1)});
    for (unsigned i = 1; i <= 100; i++) {
        const struct gn_contact hint = peer_at(nowhere(i));
        gn_links_hint(rig.links[0], &hint);
    }
    const struct gn_contact no_addr = peer_at((struct gn_addr){.family = GN_ADDR_NONE});

    open_and_write(&no_addr);
    assert_int_equal(rig.wanted, 1 + 12);
    assert_int_equal(rig.last_hint.ip[3], 100 - 11);
    end();
}

static size_t list_real_addr(void *owner, struct gn_addr out[GN_LINKS_VERIFIED_MAX], const struct gn_id *peer)
{
    (void)owner;
    (void)peer;
    out[0] = rig.pair.side[1].addr;
    return 1;
}

static void without_a_finder_the_directory_replaces_a_stale_address(void **state)
{
    (void)state;
    create_links();
    const struct gn_contact stale = peer_at(nowhere(1));

    gn_links_set_directory(rig.links[0], list_real_addr, NULL);
    open_and_write(&stale);
    run(GN_SECONDS(1));
    assert_int_equal(rig.got, 5);
    assert_int_equal(gn_links_len(rig.links[0]), 1);
    end();
}

static void without_a_finder_a_hint_races_the_dial_in_progress(void **state)
{
    (void)state;
    create_links();
    const struct gn_contact stale = peer_at(nowhere(1)), current = peer_at(rig.pair.side[1].addr);

    open_and_write(&stale);
    gn_links_hint(rig.links[0], &current);
    run(GN_SECONDS(1));
    assert_int_equal(rig.got, 5);
    end();
}

static void a_silent_inbound_connection_is_replaced_by_a_new_dial(void **state)
{
    struct gn_link_stream *theirs = NULL;

    (void)state;
    create_links();
    const struct gn_contact self = {.id = *gn_qengine_id(rig.pair.side[0].q), .addr = rig.pair.side[0].addr};
    const struct gn_contact peer = peer_at(rig.pair.side[1].addr);

    gn_links_set_finder(rig.links[0], on_wanted, NULL);
    gn_links_serve(rig.links[0], GN_LINK_FILE, accept_stream, NULL);
    assert_int_equal(gn_links_open(rig.links[1], &theirs, &self, GN_LINK_FILE, &ops, &theirs), GN_OK);
    run(GN_SECONDS(1));
    rig.pair.cut[0] = true;
    open_and_write(&peer);
    run(GN_SECONDS(4));
    assert_true(gn_links_retry(rig.links[0]));
    assert_int_equal(rig.wanted, 0); /* the peer may still move its connection */
    run(GN_SECONDS(5));
    assert_true(gn_links_retry(rig.links[0]));
    assert_int_equal(rig.wanted, 1);
    way(&peer.addr);
    assert_int_equal(gn_links_len(rig.links[0]), 2);
    end();
}

static void a_round_trip_of_four_seconds_is_not_mistaken_for_silence(void **state)
{
    (void)state;
    begin();
    rig.pair.delay = GN_SECONDS(2);
    way(&rig.pair.side[1].addr);
    run(GN_SECONDS(12));
    assert_int_equal(rig.got, 5);
    assert_int_equal(gn_link_write(rig.stream, gn_slice_str("more"), false), GN_OK);
    for (unsigned i = 0; i < 12; i++) {
        run(GN_MS(500));
        gn_links_retry(rig.links[0]);
    }
    assert_int_equal(rig.got, 9);
    assert_int_equal(rig.wanted, 1);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_address_that_answers_takes_the_stream),
        cmocka_unit_test(an_address_that_is_found_later_still_does),
        cmocka_unit_test(without_any_way_the_stream_ends_as_unreachable),
        cmocka_unit_test(a_finder_that_never_ends_does_not_hold_streams_for_ever),
        cmocka_unit_test(a_connection_through_a_relay_moves_when_a_direct_path_is_found),
        cmocka_unit_test(a_connection_goes_on_through_another_relay_when_the_first_dies),
        cmocka_unit_test(a_connection_for_queries_is_no_way_for_files),
        cmocka_unit_test(the_finder_receives_hints_given_before_and_during_a_dial),
        cmocka_unit_test(only_the_newest_hints_of_a_peer_are_cached),
        cmocka_unit_test(without_a_finder_the_directory_replaces_a_stale_address),
        cmocka_unit_test(without_a_finder_a_hint_races_the_dial_in_progress),
        cmocka_unit_test(a_silent_inbound_connection_is_replaced_by_a_new_dial),
        cmocka_unit_test(a_round_trip_of_four_seconds_is_not_mistaken_for_silence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
