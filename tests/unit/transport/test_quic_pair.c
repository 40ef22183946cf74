/* tests/unit/transport/test_quic_pair.c - two endpoints: handshakes and streams on a good path. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_pair.h"

static void both_sides_learn_the_id_that_the_other_proved(void **state)
{
    struct quic_pair p;

    (void)state;
    quic_pair_init(&p, 1);
    quic_pair_start(&p);
    assert_true(quic_pair_connect(&p));
    assert_memory_equal(p.side[0].last[GN_QENGINE_CONNECTED].peer.b, gn_qengine_id(p.side[1].q)->b, 32);
    assert_memory_equal(p.side[1].last[GN_QENGINE_CONNECTED].peer.b, gn_qengine_id(p.side[0].q)->b, 32);
    assert_false(p.side[0].last[GN_QENGINE_CONNECTED].inbound);
    assert_true(p.side[1].last[GN_QENGINE_CONNECTED].inbound);
    quic_pair_fini(&p);
}

static bool echoed(struct quic_pair *p)
{
    return p->side[0].fin;
}

static void a_first_answer_takes_round_trips_and_no_pause(void **state)
{
    static const enum gn_qengine_cc kinds[] = {GN_QENGINE_CC_CUBIC, GN_QENGINE_CC_BBR};
    struct quic_pair p;

    (void)state;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        quic_pair_init(&p, 2);
        p.delay = GN_MS(1);
        p.side[0].config.cc = p.side[1].config.cc = kinds[i];
        quic_pair_start(&p);
        p.side[1].echo = true;
        const gn_time_us began = p.now;
        assert_true(quic_pair_connect(&p));
        (void)quic_pair_send(&p, 0, 100);
        assert_true(quic_pair_run(&p, GN_SECONDS(1), echoed));
        assert_in_range(p.now - began, 4 * p.delay, 8 * p.delay);
        quic_pair_fini(&p);
    }
}

static void a_stream_is_echoed_with_its_end(void **state)
{
    struct quic_pair p;

    (void)state;
    quic_pair_init(&p, 2);
    quic_pair_start(&p);
    p.side[1].echo = true;
    assert_true(quic_pair_connect(&p));
    (void)quic_pair_send(&p, 0, 300000);
    assert_true(quic_pair_run(&p, GN_SECONDS(10), echoed));
    assert_true(quic_pair_got(&p, 0, 300000));
    (void)quic_pair_run(&p, GN_SECONDS(1), NULL);
    assert_int_equal(p.side[0].events[GN_QENGINE_STREAM_CLOSED], 1);
    assert_int_equal(p.side[1].events[GN_QENGINE_STREAM_CLOSED], 1);
    quic_pair_fini(&p);
}

/* A callback takes a later time while the driver still goes on with the one it began with. */
static bool look_ahead(struct quic_pair *p, unsigned from, uint8_t *data, size_t len)
{
    (void)data;
    (void)len;
    gn_qengine_expire(p->side[from].q, p->now + GN_MS(3));
    return true;
}

static void a_clock_that_steps_back_harms_no_transfer(void **state)
{
    struct quic_pair p;

    (void)state;
    quic_pair_init(&p, 3);
    quic_pair_start(&p);
    p.tap = look_ahead;
    p.side[1].echo = true;
    assert_true(quic_pair_connect(&p));
    (void)quic_pair_send(&p, 0, 300000);
    assert_true(quic_pair_run(&p, GN_SECONDS(10), echoed));
    assert_true(quic_pair_got(&p, 0, 300000));
    quic_pair_fini(&p);
}

static void a_close_is_sent_after_a_stall_that_outlasts_the_closing_period(void **state)
{
    struct quic_pair p;

    (void)state;
    quic_pair_init(&p, 2);
    quic_pair_start(&p);
    assert_true(quic_pair_connect(&p));
    (void)quic_pair_run(&p, GN_SECONDS(1), NULL);
    assert_int_equal(gn_qengine_close(p.side[1].q, p.side[1].conn, 7, p.now), GN_OK);
    p.now += GN_SECONDS(2);
    gn_qengine_expire(p.side[1].q, p.now);
    quic_pair_pump(&p);
    const gn_time_us expiry = gn_qengine_deadline(p.side[1].q);
    (void)quic_pair_run(&p, GN_SECONDS(1), NULL);
    assert_int_equal(p.side[0].events[GN_QENGINE_CLOSED], 1);
    assert_int_equal(p.side[0].last[GN_QENGINE_CLOSED].app_error, 7);
    assert_true(expiry < p.now); /* The closed connection still expires. */
    assert_int_equal(gn_qengine_deadline(p.side[1].q), GN_TIME_NEVER);
    quic_pair_fini(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_sides_learn_the_id_that_the_other_proved),
        cmocka_unit_test(a_first_answer_takes_round_trips_and_no_pause),
        cmocka_unit_test(a_stream_is_echoed_with_its_end),
        cmocka_unit_test(a_clock_that_steps_back_harms_no_transfer),
        cmocka_unit_test(a_close_is_sent_after_a_stall_that_outlasts_the_closing_period),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
