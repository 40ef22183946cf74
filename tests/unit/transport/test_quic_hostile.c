/* tests/unit/transport/test_quic_hostile.c - a peer that breaks the rules of QUIC or TLS loses only its connection.
 *
 * Each case runs in four arrangements: the victim is a server or a client, of a node or of HTTP/3. */
#include <string.h>
#include <time.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_forge.h"
#include "tests/support/quic_pair.h"
#include "transport/quic/state.h"
#include "transport/tls/tls_cred.h"

#define ARRANGEMENTS 4U

static struct quic_pair pair;
static struct gn_tls_cert cert;
static struct quic_side *victim, *attacker;

static int make_cert(void **state)
{
    static const char *const names[] = {"localhost"};

    (void)state;
    return gn_tls_cert_make(&cert, gn_alloc_default(), names, 1, (gn_wall_s)time(NULL), 30) == GN_OK ? 0 : -1;
}

static int free_cert(void **state)
{
    (void)state;
    gn_tls_cert_fini(&cert);
    return 0;
}

static void start_pair(unsigned arrangement)
{
    quic_pair_init(&pair, 1);
    victim = &pair.side[arrangement % 2U];
    attacker = &pair.side[1U - arrangement % 2U];
    for (unsigned i = 0; i < 2 && arrangement >= 2; i++) {
        const struct gn_tls_cred_config config = {
            .alloc = gn_alloc_default(), .server = i == 1, .certs = &cert, .certs_len = i, .trust = cert.chain};

        assert_int_equal(gn_tls_cred_new(&pair.side[i].config.foreign, &config), GN_OK);
        pair.side[i].config.alpn = "h3";
    }
    quic_pair_start(&pair);
    for (unsigned i = 0; i < 2; i++)
        gn_tls_cred_free(pair.side[i].config.foreign);
}

static void run_for(gn_time_us span)
{
    (void)quic_pair_run(&pair, span, NULL);
}

static void dial(void)
{
    struct quic_side *client = &pair.side[0], *server = &pair.side[1];

    memset(client->events, 0, sizeof client->events);
    memset(server->events, 0, sizeof server->events);
    assert_int_equal(client->config.foreign ? gn_qengine_dial_host(client->q, &client->conn, "localhost", &server->addr,
                                                                   &client->addr, pair.now)
                                            : gn_qengine_dial(client->q, &client->conn, gn_qengine_id(server->q),
                                                              &server->addr, &client->addr, pair.now),
                     GN_OK);
    run_for(GN_SECONDS(1));
}

static void expect_working_connection(void)
{
    victim->got_len = 0;
    (void)quic_pair_send(&pair, attacker == &pair.side[1], 5000);
    run_for(GN_SECONDS(1));
    assert_true(quic_pair_got(&pair, victim == &pair.side[1], 5000));
}

/* Checks that the victim has closed its connection, and that the next connection works. */
static void expect_only_the_connection_closed(void)
{
    run_for(GN_SECONDS(1));
    assert_int_equal(gn_qengine_conns(victim->q), 0);
    dial();
    expect_working_connection();
    quic_pair_fini(&pair);
}

static size_t omit_parameters(void *user, bool is_server, uint8_t *bytes, size_t len, size_t cap)
{
    (void)user;
    (void)bytes;
    (void)cap;
    return attacker == &pair.side[is_server] ? 0 : len;
}

static void a_handshake_without_transport_parameters_fails(void **state)
{
    static const struct quic_forge_editor editor = {.parameters = omit_parameters};

    (void)state;
    for (unsigned i = 0; i < ARRANGEMENTS; i++) {
        start_pair(i);
        quic_forge_set_editor(&editor);
        dial();
        quic_forge_set_editor(NULL);
        assert_int_equal(victim->events[GN_QENGINE_CONNECTED], 0);
        expect_only_the_connection_closed();
    }
}

static void a_tls_key_update_closes_the_connection(void **state)
{
    static const uint8_t key_update[] = {24, 0, 0, 1, 0};

    (void)state;
    for (unsigned i = 0; i < ARRANGEMENTS; i++) {
        start_pair(i);
        dial();
        assert_true(quic_forge_tls(attacker->q, attacker->conn, QUIC_FORGE_APPLICATION,
                                   gn_slice_of(key_update, sizeof key_update)));
        expect_only_the_connection_closed();
    }
}

static void a_forged_frame_of_a_known_type_is_accepted(void **state)
{
    static const uint8_t ping_and_max_data[] = {0x01, 0x10, 0x3f};

    (void)state;
    for (unsigned i = 0; i < ARRANGEMENTS; i++) {
        start_pair(i);
        dial();
        assert_true(
            quic_forge_frames(attacker->q, attacker->conn, gn_slice_of(ping_and_max_data, sizeof ping_and_max_data)));
        expect_working_connection();
        quic_pair_fini(&pair);
    }
}

/* The unknown type 0x2a resembles a STREAM frame. The frames behind it repeat a retired id. */
static void an_unknown_frame_hides_no_frames_from_the_screen(void **state)
{
    (void)state;
    for (unsigned i = 0; i < ARRANGEMENTS; i++) {
        uint8_t frames[3U + 3U * 28U] = {0x2a, i % 2U == 0, 0};

        for (uint8_t n = 0; n < 3; n++) {
            const uint8_t new_id[] = {0x18, n == 0 ? 40 : 30, n == 0 ? 40 : 0, 8, n == 0 ? 1 : 2};

            memcpy(frames + 3U + (size_t)n * 28U, new_id, sizeof new_id);
        }
        start_pair(i);
        dial();
        assert_true(quic_forge_frames(attacker->q, attacker->conn, gn_slice_of(frames, sizeof frames)));
        expect_only_the_connection_closed();
    }
}

static void a_datagram_frame_closes_the_connection(void **state)
{
    static const uint8_t datagram[] = {0x31, 1, 'x'};

    (void)state;
    for (unsigned i = 0; i < ARRANGEMENTS; i++) {
        start_pair(i);
        dial();
        assert_true(quic_forge_frames(attacker->q, attacker->conn, gn_slice_of(datagram, sizeof datagram)));
        expect_only_the_connection_closed();
    }
}

static void an_unfinished_tls_message_is_limited(void **state)
{
    static const uint8_t first[100000] = {4, 0xff, 0xff, 0xff}, more[40000];

    (void)state;
    for (unsigned i = 0; i < ARRANGEMENTS; i++) {
        start_pair(i);
        dial();
        assert_true(
            quic_forge_tls(attacker->q, attacker->conn, QUIC_FORGE_APPLICATION, gn_slice_of(first, sizeof first)));
        expect_working_connection();
        assert_true(
            quic_forge_tls(attacker->q, attacker->conn, QUIC_FORGE_APPLICATION, gn_slice_of(more, sizeof more)));
        expect_only_the_connection_closed();
    }
}

/* ngtcp2 allocates 8 KiB for a single byte that follows a large gap. */
static void send_bytes_behind_gaps(uint8_t streams)
{
    for (uint8_t stream = 0; stream < streams; stream++) {
        for (uint8_t offset = 0x10; offset < 0xf0; offset += 0x20) {
            const uint8_t frame[] = {0x0e, 0x40, (uint8_t)(4U * stream), 0x80, 0, offset, 0, 1, 'x'};

            (void)quic_forge_frames(attacker->q, attacker->conn, gn_slice_of(frame, sizeof frame));
        }
        run_for(GN_MS(50));
    }
}

static void the_largest_holder_loses_its_connection_when_memory_runs_short(void **state)
{
    (void)state;
    for (unsigned i = 1; i < ARRANGEMENTS; i += 2) {
        start_pair(i);
        victim->q->held_max = 0; /* Only the allowance of each connection remains. */
        dial();
        const gn_qengine_conn honest = attacker->conn;

        dial();
        send_bytes_behind_gaps(2);
        assert_int_equal(gn_qengine_conns(victim->q), 2);
        send_bytes_behind_gaps(20);
        assert_int_equal(gn_qengine_conns(victim->q), 1);
        attacker->conn = honest;
        expect_working_connection();
        quic_pair_fini(&pair);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_handshake_without_transport_parameters_fails),
        cmocka_unit_test(a_tls_key_update_closes_the_connection),
        cmocka_unit_test(a_forged_frame_of_a_known_type_is_accepted),
        cmocka_unit_test(an_unknown_frame_hides_no_frames_from_the_screen),
        cmocka_unit_test(a_datagram_frame_closes_the_connection),
        cmocka_unit_test(an_unfinished_tls_message_is_limited),
        cmocka_unit_test(the_largest_holder_loses_its_connection_when_memory_runs_short),
    };

    return cmocka_run_group_tests(tests, make_cert, free_cert);
}
