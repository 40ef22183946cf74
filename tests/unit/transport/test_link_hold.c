/* tests/unit/transport/test_link_hold.c - held streams outlast outages, and a failure never looks complete. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_pair.h"
#include "transport/link/link_paths.h"

#define BULK_BYTES ((size_t)512 * 1024)

struct end {
    struct gn_link_stream *stream;
    size_t received;
    bool closed;
    enum gn_err err;
};

static struct {
    struct quic_pair pair;
    struct gn_links *links[2];
    struct gn_contact server;
    struct end ends[2];
    bool searching;
    bool blind; /* The finder offers two dead relays in turn, and never the direct path. */
    uint32_t offers;
} rig;

static gn_time_us now_of(void *ctx)
{
    (void)ctx;
    return rig.pair.now;
}

static void ignore(void *ctx)
{
    (void)ctx;
}

static void on_event(struct quic_pair *p, unsigned side, const struct gn_qengine_event *ev)
{
    (void)p;
    gn_links_event(rig.links[side], ev);
}

static void on_search(void *owner, const struct gn_contact *peer, enum gn_link_kind kind)
{
    (void)owner;
    (void)peer;
    assert_true(kind < GN_LINK_KINDS);
    rig.searching = true;
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct end *e = user;
    (void)fin;
    e->received += data.len;
    gn_link_consume(e->stream, data.len);
}

static void on_closed(void *user, enum gn_err err)
{
    struct end *e = user;
    e->closed = true;
    e->err = err;
}

static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};

static void *accept_stream(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                           const struct gn_link_stream_ops **out)
{
    (void)owner;
    (void)peer;
    rig.ends[1].stream = stream;
    *out = &ops;
    return &rig.ends[1];
}

/* Runs the timers of a node, with a finder that reports the server whenever packets can reach it. */
static void run_seconds(unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        (void)gn_links_retry(rig.links[0]);
        const struct gn_addr spare = gn_addr_relayed(1, 1 + rig.offers++ / 3 % 2);
        if (rig.searching && rig.blind)
            gn_links_way(rig.links[0], &rig.server.id, &spare);
        else if (rig.searching && !rig.pair.cut[0])
            gn_links_way(rig.links[0], &rig.server.id, &rig.pair.side[1].addr);
        rig.searching = false;
        (void)quic_pair_run(&rig.pair, GN_SECONDS(1), NULL);
        for (unsigned side = 0; side < 2; side++) {
            gn_links_sweep(rig.links[side]);
            gn_links_rest(rig.links[side]);
        }
    }
}

static void open_stream(gn_time_us one_way, enum gn_link_kind kind)
{
    static const struct gn_links_driver driver = {.now = now_of, .wake = ignore, .pump = ignore};
    memset(&rig, 0, sizeof rig);
    quic_pair_init(&rig.pair, 9);
    rig.pair.on_event = on_event;
    rig.pair.delay = one_way;
    for (unsigned i = 0; i < 2; i++) {
        const struct gn_links_config config = {.quic = rig.pair.side[i].config, .driver = &driver};
        assert_int_equal(gn_links_new(&rig.links[i], &config), GN_OK);
        rig.pair.side[i].q = gn_links_quic(rig.links[i]);
        rig.pair.side[i].hold = true;
    }
    rig.server = (struct gn_contact){.id = *gn_qengine_id(rig.pair.side[1].q), .addr = rig.pair.side[1].addr};
    gn_links_serve(rig.links[1], kind, accept_stream, NULL);
    gn_links_set_finder(rig.links[0], on_search, NULL);
    assert_int_equal(gn_links_open(rig.links[0], &rig.ends[0].stream, &rig.server, kind, &ops, rig.ends), GN_OK);
    run_seconds(4);
}

static void begin(gn_time_us one_way)
{
    open_stream(one_way, GN_LINK_SERVICE);
    gn_link_hold(rig.ends[0].stream);
    gn_link_hold(rig.ends[1].stream);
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

/* Bit N of `senders` makes side N fill its congestion window during the outage. */
static void check_outage(gn_time_us one_way, unsigned senders, bool server_moves)
{
    static const uint8_t bulk[BULK_BYTES];
    begin(one_way);
    run_seconds(41); /* Keep-alives must carry the stream beyond the idle timeout. */
    rig.pair.cut[0] = true;
    rig.blind = !server_moves;
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(
            gn_link_write(rig.ends[i].stream, gn_slice_of(bulk, senders >> i & 1U ? BULK_BYTES : 0), false), GN_OK);
    run_seconds(20);
    (void)gn_links_hurry(rig.links[0], &rig.server, rig.pair.now);
    rig.pair.side[1].addr.ip[3] += server_moves;
    rig.pair.cut[0] = false;
    run_seconds(30);
    for (unsigned i = 0; i < 2; i++) {
        assert_false(rig.ends[i].closed);
        assert_int_equal(rig.ends[1 - i].received, senders >> i & 1U ? BULK_BYTES : 0);
    }
    end();
}

static void a_held_stream_survives_an_outage_of_20_seconds(void **state)
{
    static const gn_time_us delays[] = {GN_MS(1), GN_MS(10), GN_MS(17), GN_MS(50), GN_MS(300)};
    (void)state;
    for (size_t i = 0; i < sizeof delays / sizeof *delays; i++)
        for (unsigned senders = 0; senders < 4; senders++)
            check_outage(delays[i], senders, false);
}

static void a_held_stream_follows_a_server_to_its_new_address(void **state)
{
    (void)state;
    check_outage(GN_MS(10), 0, true);
    check_outage(GN_MS(300), 3, true);
}

static void a_longer_outage_ends_both_sides_with_an_error(void **state)
{
    (void)state;
    begin(GN_MS(10));
    rig.pair.cut[0] = true;
    run_seconds(40);
    assert_int_equal(rig.ends[0].err, GN_E_TIMEOUT);
    assert_int_equal(rig.ends[1].err, GN_E_TIMEOUT);
    end();
}

static void an_abort_after_fin_is_not_reported_as_complete(void **state)
{
    (void)state;
    begin(GN_MS(10));
    assert_int_equal(gn_link_write(rig.ends[1].stream, gn_slice_str("done"), true), GN_OK);
    run_seconds(1);
    gn_link_abort(rig.ends[1].stream, GN_LINK_INTERNAL);
    run_seconds(1);
    assert_int_equal(rig.ends[0].err, GN_E_REFUSED);
    end();
}

static bool is_from_server(struct quic_pair *p, unsigned from, uint8_t *data, size_t len)
{
    (void)p;
    (void)data;
    (void)len;
    return from == 1;
}

static void a_path_that_works_only_towards_the_client_is_silent(void **state)
{
    (void)state;
    begin(GN_MS(10));
    rig.pair.tap = is_from_server;
    for (unsigned i = 0; i < 10; i++) {
        assert_int_equal(gn_link_write(rig.ends[1].stream, gn_slice_str("x"), false), GN_OK);
        (void)quic_pair_run(&rig.pair, GN_SECONDS(1), NULL);
    }
    assert_int_equal(rig.ends[0].received, 10);
    assert_false(gn_links_hears(rig.links[0], &rig.server.id));
    rig.pair.tap = NULL;
    (void)quic_pair_run(&rig.pair, GN_SECONDS(2), NULL);
    assert_true(gn_links_hears(rig.links[0], &rig.server.id));
    end();
}

static void a_waiting_download_starts_a_search_within_four_seconds_of_an_outage(void **state)
{
    (void)state;
    open_stream(GN_MS(10), GN_LINK_FILE);
    for (unsigned i = 0; i < 10; i++) {
        run_seconds(1);
        assert_true(gn_links_hears(rig.links[0], &rig.server.id));
    }
    rig.pair.cut[0] = true;
    (void)quic_pair_run(&rig.pair, GN_SECONDS(4), NULL);
    (void)gn_links_retry(rig.links[0]);
    assert_true(rig.searching);
    end();
}

static void check_quiet(void)
{
    run_seconds(4);
    const uint64_t sent = rig.pair.sent;
    run_seconds(10);
    assert_int_equal(rig.pair.sent, sent);
    assert_true(gn_links_connected(rig.links[0], &rig.server.id));
    end();
}

static void a_finished_download_and_other_streams_send_no_keep_alives(void **state)
{
    (void)state;
    open_stream(GN_MS(10), GN_LINK_FILE);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(gn_link_write(rig.ends[i].stream, gn_slice_str("x"), true), GN_OK);
    check_quiet();
    open_stream(GN_MS(10), GN_LINK_GOSSIP);
    check_quiet();
}

/* Writes a byte at the start of the longest short outage, and returns its delay after the end of that outage. */
static gn_time_us time_recovery(bool urges)
{
    const gn_time_us end_at = rig.pair.now + GN_LINK_SHORT_OUTAGE;
    rig.pair.cut[0] = true;
    assert_int_equal(gn_link_write(rig.ends[0].stream, gn_slice_str("x"), false), GN_OK);
    while (rig.ends[1].received == 0) {
        assert_true(rig.pair.now < end_at + GN_SECONDS(10));
        (void)quic_pair_run(&rig.pair, GN_LINK_URGE_INTERVAL, NULL);
        rig.pair.cut[0] = rig.pair.now < end_at;
        urges = urges && gn_link_urge(rig.ends[0].stream);
        gn_links_rest(rig.links[0]);
    }
    return rig.pair.now - end_at;
}

static void an_urged_stream_resumes_directly_after_a_short_outage(void **state)
{
    gn_time_us longest[2] = {0};
    (void)state;
    for (unsigned urges = 0; urges < 2; urges++) {
        for (gn_time_us one_way = GN_MS(1); one_way < GN_MS(70); one_way *= 2U) {
            open_stream(one_way, GN_LINK_MEMBER);
            longest[urges] = gn_time_max(longest[urges], time_recovery(urges));
            run_seconds(1);
            assert_false(gn_link_urge(rig.ends[0].stream));
            end();
        }
    }
    assert_true(longest[false] > GN_SECONDS(1));
    assert_in_range(longest[true], 0, GN_MS(600));
}

static void an_urged_dial_succeeds_directly_after_a_short_outage(void **state)
{
    (void)state;
    open_stream(GN_MS(10), GN_LINK_MEMBER);
    gn_link_abort(rig.ends[0].stream, GN_LINK_DONE);
    run_seconds(25);
    assert_false(gn_links_connected(rig.links[0], &rig.server.id));
    memset(rig.ends, 0, sizeof rig.ends);
    rig.pair.cut[0] = true;
    assert_int_equal(gn_links_open(rig.links[0], &rig.ends[0].stream, &rig.server, GN_LINK_MEMBER, &ops, rig.ends),
                     GN_OK);
    gn_links_way(rig.links[0], &rig.server.id, &rig.server.addr);
    assert_in_range(time_recovery(true), 0, GN_MS(600));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_held_stream_survives_an_outage_of_20_seconds),
        cmocka_unit_test(a_held_stream_follows_a_server_to_its_new_address),
        cmocka_unit_test(a_waiting_download_starts_a_search_within_four_seconds_of_an_outage),
        cmocka_unit_test(a_finished_download_and_other_streams_send_no_keep_alives),
        cmocka_unit_test(a_longer_outage_ends_both_sides_with_an_error),
        cmocka_unit_test(an_abort_after_fin_is_not_reported_as_complete),
        cmocka_unit_test(a_path_that_works_only_towards_the_client_is_silent),
        cmocka_unit_test(an_urged_stream_resumes_directly_after_a_short_outage),
        cmocka_unit_test(an_urged_dial_succeeds_directly_after_a_short_outage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
