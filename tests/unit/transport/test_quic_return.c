/* tests/unit/transport/test_quic_return.c - a client returns to an earlier address while the server validates a later
 * one. Side 0 is the client, and side 1 is the server. */
#include <stdlib.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_pair.h"
#include "transport/quic/state.h"

#define ADDRESSES 4U
#define ROUND_TRIP_MS 20U
#define DOWNLOAD_BYTES 200000U

static struct quic_pair pair;
static size_t largest_from_server;
static int64_t chat_stream;

static bool measure_packet(struct quic_pair *p, unsigned from, uint8_t *data, size_t len)
{
    (void)p;
    (void)data;
    if (from == 1 && len > largest_from_server) {
        largest_from_server = len;
    }
    return true;
}

static struct quic_pair *connect_pair(uint64_t seed)
{
    struct quic_pair *p = &pair;

    quic_pair_init(p, seed);
    p->delay = GN_MS(ROUND_TRIP_MS / 2U);
    p->tap = measure_packet;
    largest_from_server = 0;
    for (unsigned i = 0; i < 2; i++) {
        p->side[i].config.idle_timeout = GN_MINUTES(60);
    }
    quic_pair_start(p);
    assert_true(quic_pair_connect(p));
    (void)quic_pair_run(p, GN_SECONDS(1), NULL);
    assert_int_equal(gn_qengine_stream_open(p->side[0].q, &chat_stream, p->side[0].conn), GN_OK);
    return p;
}

static void send_byte(struct quic_pair *p)
{
    assert_int_equal(gn_qengine_stream_write(p->side[0].q, p->side[0].conn, chat_stream, gn_slice_str("x"), false),
                     GN_OK);
}

/* Makes the client's NAT use address number `n`. Number 0 is the original address, and number 1 differs from it only
 * in the port. The client then sends one byte. The server may send only three times as much to an address that is
 * not validated, so its first challenge is a small packet, and ngtcp2 validates the path a second time. */
static void move_client(struct quic_pair *p, unsigned n)
{
    p->mapped = p->side[0].addr;
    p->mapped.port = (uint16_t)(p->mapped.port + 1000U * n);
    p->mapped.ip[2] = (uint8_t)(n / 2U);
    send_byte(p);
}

static bool download_finished(struct quic_pair *p)
{
    return p->side[0].fin;
}

/* Checks that the server discovers the MTU of the path to the client's current address, and reports that address. */
static void assert_server_follows(struct quic_pair *p, gn_time_us within)
{
    const struct quic_side *server = &p->side[1];

    largest_from_server = 0;
    (void)quic_pair_send(p, 1, DOWNLOAD_BYTES);
    assert_true(quic_pair_run(p, within, download_finished));
    assert_true(quic_pair_got(p, 0, DOWNLOAD_BYTES));
    assert_in_range(largest_from_server, GN_QMTU_MIN + 1U, GN_QENGINE_PAYLOAD);
    assert_true(gn_addr_eq(server->events[GN_QENGINE_PATH_CHANGED] > 0 ? &server->last[GN_QENGINE_PATH_CHANGED].addr
                                                                       : &p->side[0].addr,
                           &p->mapped));
}

/* The client visits one to three other addresses. The length of each visit selects the stage of the validation that
 * the next move interrupts. */
static void the_server_follows_a_return_at_every_stage_of_a_validation(void **state)
{
    (void)state;
    for (unsigned visits = 1; visits < ADDRESSES; visits++) {
        for (unsigned ms = 5; ms < 4U * ROUND_TRIP_MS; ms += ROUND_TRIP_MS / 2U) {
            struct quic_pair *p = connect_pair(1);

            for (unsigned n = 1; n <= visits; n++) {
                move_client(p, n);
                (void)quic_pair_run(p, GN_MS(ms), NULL);
            }
            move_client(p, 0);
            /* After two round trips, the validation is complete and ngtcp2 challenges the old path. It ignores a
             * return until that challenge has been answered or has timed out. */
            assert_server_follows(p, ms < 2U * ROUND_TRIP_MS ? GN_SECONDS(1) : GN_SECONDS(10));
            quic_pair_fini(p);
        }
    }
}

/* The client's packets from the last address are the only ones that arrive, so that validation fails. */
static void the_server_reports_the_path_that_it_uses_after_a_failed_validation(void **state)
{
    (void)state;
    for (unsigned ms = 5; ms < 2U * ROUND_TRIP_MS; ms += ROUND_TRIP_MS / 2U) {
        struct quic_pair *p = connect_pair(2);

        move_client(p, 1);
        (void)quic_pair_run(p, GN_MS(ms), NULL);
        move_client(p, 2);
        (void)quic_pair_run(p, p->delay, NULL);
        p->cut[0] = true;
        (void)quic_pair_run(p, GN_SECONDS(10), NULL);
        p->cut[0] = false;
        move_client(p, 0);
        assert_server_follows(p, GN_SECONDS(60));
        quic_pair_fini(p);
    }
}

/* The client's NAT changes its address, or the client migrates with a new connection id, or both happen. */
static void move_at_random(struct quic_pair *p, bool migrates)
{
    const struct quic_side *client = &p->side[0];

    if (migrates && gn_rng_below(&p->rng, 2) == 0) {
        const enum gn_err err =
            gn_qengine_restart_path(client->q, client->conn, &p->side[1].addr, &client->addr, p->now);

        assert_true(err == GN_OK || err == GN_E_AGAIN);
    }
    move_client(p, (unsigned)gn_rng_below(&p->rng, ADDRESSES));
}

static void no_order_of_moves_and_outages_closes_the_connection(void **state)
{
    static const unsigned pauses_ms[] = {1, 5, 15, 25, 35, 45, 100, 1000, 5000, 30000};
    const char *runs = getenv("GN_SEEDS");

    (void)state;
    for (unsigned seed = 0; seed < (runs ? strtoul(runs, NULL, 10) : 120U); seed++) {
        struct quic_pair *p = connect_pair(seed);

        for (unsigned step = 0; step <= 12; step++) {
            const unsigned ms = step < 12 ? pauses_ms[gn_rng_below(&p->rng, GN_ARRAY_LEN(pauses_ms))] : 120000;

            p->cut[0] = step < 12 && gn_rng_below(&p->rng, 4) == 0;
            p->loss = step < 12 && seed % 3U == 2U ? 200 : 0;
            move_at_random(p, seed % 2U == 1U);
            (void)quic_pair_run(p, GN_MS(ms), NULL);
            assert_int_equal(p->side[0].events[GN_QENGINE_CLOSED] + p->side[1].events[GN_QENGINE_CLOSED], 0);
        }
        /* A late failure can have sent the server back to an old address, which only a new packet corrects. */
        send_byte(p);
        assert_server_follows(p, GN_SECONDS(60));
        quic_pair_fini(p);
    }
}

static void ngtcp2_sends_no_mtu_probes_of_its_own(void **state)
{
    struct quic_pair *p = connect_pair(3);

    (void)state;
    for (unsigned n = 0; n < ADDRESSES; n++) {
        move_client(p, n % 2U);
        (void)quic_pair_run(p, n == 1 ? GN_MS(5) : GN_SECONDS(10), NULL);
    }
    assert_int_equal(largest_from_server, GN_QMTU_MIN);
    quic_pair_fini(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_server_follows_a_return_at_every_stage_of_a_validation),
        cmocka_unit_test(the_server_reports_the_path_that_it_uses_after_a_failed_validation),
        cmocka_unit_test(ngtcp2_sends_no_mtu_probes_of_its_own),
        cmocka_unit_test(no_order_of_moves_and_outages_closes_the_connection),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
