/* tests/unit/transport/test_quic_lines.c - path MTU changes and congestion control, under virtual time. */
#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_pair.h"
#include "transport/quic/compat.h"

static struct quic_pair pair;

/* The path from side 0 to side 1. */
static struct {
    size_t mtu;       /* larger UDP payloads are dropped; 0: no limit */
    gn_time_us queue; /* packets that would wait for longer are dropped; 0: no limit */
    uint64_t waited, packets;
    uint64_t replies; /* packets in the other direction */
    size_t largest;   /* of the packets that passed */
} line;

static bool pass_line(struct quic_pair *p, unsigned from, uint8_t *data, size_t len)
{
    const gn_time_us wait = gn_time_sub(p->busy_until[0], p->now);

    (void)data;
    if (from == 1) {
        line.replies++;
        return true;
    }
    if ((line.mtu > 0 && len > line.mtu) || (line.queue > 0 && wait > line.queue)) {
        return false;
    }
    line.waited += wait;
    line.packets++;
    line.largest = len > line.largest ? len : line.largest;
    return true;
}

static bool has_fin(struct quic_pair *p)
{
    return p->side[1].fin;
}

static bool is_connected(struct quic_pair *p)
{
    return p->side[0].conn != 0;
}

/* `rate` is in bytes per millisecond. */
static struct quic_pair *connect_over(enum gn_qengine_cc cc, unsigned rate, gn_time_us rtt)
{
    struct quic_pair *p = &pair;
    gn_qengine_conn conn;

    quic_pair_init(p, 7);
    line.mtu = line.largest = 0;
    line.queue = line.waited = line.packets = line.replies = 0;
    p->tap = pass_line;
    p->rate = rate;
    p->delay = rtt / 2;
    p->side[0].config.cc = cc;
    p->side[0].config.send_buffer = UINT64_C(64) << 20U;
    quic_pair_start(p);
    assert_int_equal(gn_qengine_dial(p->side[0].q, &conn, gn_qengine_id(p->side[1].q), &p->side[1].addr, NULL, p->now),
                     GN_OK);
    assert_true(quic_pair_run(p, GN_SECONDS(30), is_connected));
    return p;
}

/* Returns the share of the link's rate, in percent, that a transfer of `len` bytes reached. */
static uint64_t transfer(struct quic_pair *p, size_t len)
{
    const gn_time_us start = p->now;

    (void)quic_pair_send(p, 0, len);
    assert_true(quic_pair_run(p, GN_SECONDS(300), has_fin));
    assert_true(quic_pair_got(p, 1, len));
    return len * GN_MS(100) / p->rate / (p->now - start);
}

static void a_transfer_continues_when_the_mtu_shrinks_and_uses_it_when_it_grows(void **state)
{
    static const size_t mtus[] = {1372, 1252, 1200};

    (void)state;
    for (unsigned i = 0; i < 6; i++) {
        const gn_time_us rtt = i < 3 ? GN_MS(20) : GN_MS(600);
        struct quic_pair *p = connect_over(i % 2 ? GN_QENGINE_CC_CUBIC : GN_QENGINE_CC_BBR, 50, rtt);

        (void)quic_pair_send(p, 0, 3000000);
        assert_false(quic_pair_run(p, GN_SECONDS(5), has_fin));
        assert_true(line.largest > 1400);
        line.mtu = mtus[i % 3];
        assert_false(quic_pair_run(p, GN_SECONDS(2), has_fin));
        const size_t before = p->side[1].got_len;

        assert_false(quic_pair_run(p, GN_SECONDS(12), has_fin));
        assert_true(p->side[1].got_len > before + 50000);
        line.mtu = 0;
        line.largest = 0;
        assert_true(quic_pair_run(p, GN_SECONDS(300), has_fin));
        assert_true(quic_pair_got(p, 1, 3000000));
        assert_true(line.largest > 1400);
        quic_pair_fini(p);
    }
}

static void a_black_hole_is_detected_while_small_messages_still_arrive(void **state)
{
    struct quic_pair *p = connect_over(GN_QENGINE_CC_BBR, 1000, GN_MS(20));
    int64_t chat;

    (void)state;
    (void)transfer(p, 100000);
    p->side[1].fin = false;
    line.mtu = 1300;
    assert_int_equal(gn_qengine_stream_open(p->side[0].q, &chat, p->side[0].conn), GN_OK);
    (void)quic_pair_send(p, 0, 3000);
    for (unsigned i = 0; i < 100 && !quic_pair_run(p, GN_MS(10), has_fin); i++) {
        assert_int_equal(gn_qengine_stream_write(p->side[0].q, p->side[0].conn, chat, gn_slice_of("x", 1), false),
                         GN_OK);
    }
    assert_true(has_fin(p));
    quic_pair_fini(p);
}

/* An upload of the peer fills a queue, in which the acknowledgements of the replies wait. */
static void send_delayed_replies(struct quic_pair *p)
{
    const gn_time_us delay = p->delay;

    for (unsigned i = 0; i < 30; i++) {
        p->delay = i > 0 && i < 29 ? delay + GN_MS(40) : delay;
        (void)quic_pair_send(p, 0, 30);
        assert_false(quic_pair_run(p, 2U * delay + GN_MS(160), NULL));
    }
    p->side[1].got_len = 0;
    p->side[1].fin = false;
}

static void fill_links(bool follows_replies)
{
    static const struct {
        unsigned rate, rtt_ms, queue_ms, seconds, wait_max_ms;
    } links[] = {{1250, 30, 500, 6, 20},   {1250, 30, 10, 6, 10},    {62, 100, 3000, 30, 200},
                 {250, 600, 300, 40, 100}, {16, 100, 3000, 60, 700}, {60, 2500, 1000, 120, 500}};

    for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
        struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, links[i].rate, GN_MS(links[i].rtt_ms));
        const size_t len = (size_t)links[i].rate * links[i].seconds * 1000U;

        line.queue = GN_MS(links[i].queue_ms);
        if (follows_replies) {
            send_delayed_replies(p);
            line.waited = line.packets = p->bytes[0] = 0;
        }
        assert_in_range(transfer(p, len), 85, 100);
        assert_in_range(p->bytes[0], len, len * 108 / 100);
        assert_in_range(line.waited / line.packets, 0, GN_MS(links[i].wait_max_ms));
        assert_true(line.largest > 1400);
        quic_pair_fini(p);
    }
}

static void links_are_filled_with_few_retransmissions_and_a_short_queue(void **state)
{
    (void)state;
    fill_links(false);
}

/* The connection is still in the startup phase after the replies, and the transfer must end that phase. */
static void a_transfer_after_delayed_short_replies_does_not_overfill_the_queue(void **state)
{
    (void)state;
    fill_links(true);
}

static void only_a_fast_and_long_path_without_loss_gets_fewer_acknowledgements(void **state)
{
    static const struct {
        unsigned rate, rtt_ms, loss, percent_min, percent_max;
    } links[] = {{12500, 20, 0, 10, 33}, {12500, 10, 0, 40, 55}, {1250, 20, 0, 40, 55}, {12500, 20, 10, 40, 100}};

    (void)state;
    for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
        struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, links[i].rate, GN_MS(links[i].rtt_ms));

        p->loss = links[i].loss;
        /* A later version of ngtcp2 skips packet numbers, often at first, and the receiver takes each gap for a loss.
         */
        assert_in_range(transfer(p, GN_COMPAT_BUILT_IN ? 8000000 : 30000000), 75, 100);
        assert_in_range(100U * line.replies / line.packets, links[i].percent_min, links[i].percent_max);
        quic_pair_fini(p);
    }
}

static void an_idle_connection_adapts_to_a_much_longer_round_trip(void **state)
{
    struct quic_pair *p = connect_over(GN_QENGINE_CC_BBR, 2000, GN_MS(30));

    (void)state;
    (void)transfer(p, 100000);
    p->side[1].fin = false;
    p->side[1].got_len = 0;
    assert_false(quic_pair_run(p, GN_SECONDS(1), has_fin));
    p->delay = GN_MS(1000);
    (void)quic_pair_send(p, 0, 256000);
    assert_true(quic_pair_run(p, GN_SECONDS(8), has_fin)); /* four round trips */
    quic_pair_fini(p);
}

/* This also fails if a version of ngtcp2 applies its own congestion window again. */
static void random_loss_does_not_slow_a_transfer(void **state)
{
    struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, 1250, GN_MS(150));

    (void)state;
    p->loss = 20;
    line.queue = GN_MS(75);
    assert_in_range(transfer(p, 16000000), 80, 100);
    quic_pair_fini(p);
}

static void heavy_random_loss_does_not_slow_a_fast_transfer(void **state)
{
    (void)state;
    if (!GN_COMPAT_BUILT_IN) {
        skip(); /* See gn_compat_lift_window. */
    }
    struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, 12500, GN_MS(150));

    p->loss = 50;
    line.queue = GN_MS(75);
    assert_in_range(transfer(p, 30000000), 40, 100);
    quic_pair_fini(p);
}

static void slow_start_does_not_overflow_the_queue_of_a_long_and_fast_line(void **state)
{
    struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, 25000, GN_MS(600));

    (void)state;
    line.queue = GN_MS(100);
    assert_in_range(transfer(p, 60000000), 30, 100);
    assert_in_range(p->bytes[0], 60000000, 75000000);
    quic_pair_fini(p);
}

static void delayed_short_replies_do_not_slow_the_next_transfer(void **state)
{
    struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, 2500, GN_MS(40));

    (void)state;
    line.queue = GN_MS(50);
    send_delayed_replies(p);
    assert_in_range(transfer(p, 2000000), 60, 100);
    quic_pair_fini(p);
}

static void the_sender_follows_a_rate_that_falls_and_rises(void **state)
{
    struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, 1250, GN_MS(40));

    (void)state;
    line.queue = GN_MS(50);
    (void)quic_pair_send(p, 0, 16000000);
    for (unsigned i = 0; i < 3; i++) {
        p->rate = i == 1 ? 125 : 1250;
        assert_false(quic_pair_run(p, GN_SECONDS(4), has_fin));
        const uint64_t got = p->side[1].got_len, sent = p->bytes[0];

        assert_false(quic_pair_run(p, GN_SECONDS(1), has_fin));
        assert_true(p->side[1].got_len - got >= p->rate * UINT64_C(850)); /* a filled gap can release more */
        assert_in_range(p->bytes[0] - sent, 0, p->rate * 1100U);
    }
    quic_pair_fini(p);
}

/* Everything in flight is lost at once, so the sender retransmits for many round trips at a reduced rate. */
static void a_backlog_of_retransmissions_is_not_mistaken_for_new_loss(void **state)
{
    struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, 5000, GN_MS(200));

    (void)state;
    line.queue = GN_MS(50);
    (void)quic_pair_send(p, 0, 8000000);
    assert_false(quic_pair_run(p, GN_MS(1800), has_fin));
    p->rate = 250;
    const size_t left = 8000000 - p->side[1].got_len;

    assert_true(quic_pair_run(p, GN_MS(left / p->rate * 5 / 4), has_fin));
    quic_pair_fini(p);
}

static struct {
    bool reorders; /* If false, the packets are lost. */
    unsigned packets;
} burst;

/* Once the long path is full, every second packet of a whole window is lost, or is overtaken by the others. */
static bool disturb_every_second_packet(struct quic_pair *p, unsigned from, uint8_t *data, size_t len)
{
    const bool is_due = from == 0 && burst.packets < 3000 && (burst.packets > 0 || p->flying_len > 3000);
    const bool is_hit = is_due && burst.packets++ % 2U == 0;

    p->delay = is_hit ? GN_MS(800) : GN_MS(300);
    return (!is_hit || burst.reorders) && pass_line(p, from, data, len);
}

static void a_stream_survives_more_gaps_than_ngtcp2_allows(void **state)
{
    (void)state;
    for (unsigned reorders = 0; reorders < 2; reorders++) {
        struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, 12500, GN_MS(600));

        burst.reorders = reorders;
        burst.packets = 0;
        p->tap = disturb_every_second_packet;
        (void)quic_pair_send(p, 0, 16000000);
        assert_true(quic_pair_run(p, GN_SECONDS(12), has_fin));
        assert_true(quic_pair_got(p, 1, 16000000));
        assert_int_equal(burst.packets, 3000);
        quic_pair_fini(p);
    }
}

static bool has_large_window(struct quic_pair *p)
{
    return p->flying_len > 10000 || p->side[1].got_len > 30000000;
}

/* Newer versions of ngtcp2 also limit the frames that wait for retransmission. */
static void a_stream_survives_the_loss_of_a_large_window(void **state)
{
    struct quic_pair *p = connect_over(GN_QENGINE_CC_AUTO, 100000, GN_MS(300));

    (void)state;
    (void)quic_pair_send(p, 0, 50000000);
    assert_true(quic_pair_run(p, GN_SECONDS(30), has_large_window));
    p->cut[0] = true;
    assert_false(quic_pair_run(p, GN_MS(500), has_fin));
    p->cut[0] = false;
    assert_true(quic_pair_run(p, GN_SECONDS(30), has_fin));
    assert_true(quic_pair_got(p, 1, 50000000));
    quic_pair_fini(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transfer_continues_when_the_mtu_shrinks_and_uses_it_when_it_grows),
        cmocka_unit_test(a_black_hole_is_detected_while_small_messages_still_arrive),
        cmocka_unit_test(links_are_filled_with_few_retransmissions_and_a_short_queue),
        cmocka_unit_test(only_a_fast_and_long_path_without_loss_gets_fewer_acknowledgements),
        cmocka_unit_test(an_idle_connection_adapts_to_a_much_longer_round_trip),
        cmocka_unit_test(random_loss_does_not_slow_a_transfer),
        cmocka_unit_test(heavy_random_loss_does_not_slow_a_fast_transfer),
        cmocka_unit_test(slow_start_does_not_overflow_the_queue_of_a_long_and_fast_line),
        cmocka_unit_test(delayed_short_replies_do_not_slow_the_next_transfer),
        cmocka_unit_test(a_transfer_after_delayed_short_replies_does_not_overfill_the_queue),
        cmocka_unit_test(the_sender_follows_a_rate_that_falls_and_rises),
        cmocka_unit_test(a_stream_survives_more_gaps_than_ngtcp2_allows),
        cmocka_unit_test(a_stream_survives_the_loss_of_a_large_window),
        cmocka_unit_test(a_backlog_of_retransmissions_is_not_mistaken_for_new_loss),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
