/* tests/unit/transport/test_quic_patched.c - the known ways to crash ngtcp2 and nghttp3 cost at most the connection.
 *
 * The first seven cases need transport/quic/patches, and the
 * others crash ngtcp2 0.12. A system's library therefore skips all cases. */
#include "tests/support/gn_cmocka.h"
#include "tests/support/h3_pair.h"
#include "tests/support/quic_walk.h"
#include "transport/quic/compat.h"

#define BYTES(text) gn_slice_of(text, sizeof(text) - 1U)
#define CLIENT_DATAGRAMS 1U
#define SERVER_DATAGRAMS 2U

static void step(enum quic_walk_verb verb, unsigned b)
{
    quic_walk_step(verb, (uint8_t)b, gn_slice_of(NULL, 0));
    quic_walk_wait(GN_MS(25));
}

static void issue_ids(unsigned count, bool retires_earlier_ids)
{
    for (unsigned i = 0; i < count; i++)
        quic_walk_step(QUIC_WALK_NEW_IDS, retires_earlier_ids ? 0 : 4U * 63U, gn_slice_of(NULL, 0));
    quic_walk_wait(GN_MS(25));
}

static struct quic_walk begin(unsigned role, bool is_h3)
{
    if (!GN_COMPAT_BUILT_IN)
        skip();
    return quic_walk_begin(role | (is_h3 ? QUIC_WALK_HTTP3 : 0U), 1);
}

/* Returns a server that gets no acknowledgements, because its datagrams are lost. */
static struct quic_walk begin_with_unheard_server(bool is_h3)
{
    const struct quic_walk w = begin(QUIC_WALK_SERVER, is_h3);

    step(QUIC_WALK_CONNECT, 0);
    quic_walk_wait(GN_SECONDS(1));
    step(QUIC_WALK_OUTAGE, SERVER_DATAGRAMS);
    return w;
}

static void expect_closed(const struct quic_walk *w, unsigned closed)
{
    quic_walk_wait(GN_SECONDS(1));
    assert_int_equal(w->victim->events[GN_QUIC_CLOSED], closed);
    quic_walk_end();
}

/* With a 32-bit size_t, the header's size plus such a length wraps, so that ngtcp2 consumes no byte of the datagram. */
static void a_long_header_with_a_length_near_4_gib_is_malformed(void **state)
{
    /* The 0-RTT packet has two empty connection ids, and a length field of 8 bytes. */
    enum { HEADER_BYTES = 15 };
    uint8_t packet[NGTCP2_MAX_UDP_PAYLOAD_SIZE] = {0xd0, 0, 0, 0, 1, 0, 0, 0xc0};
    ngtcp2_pkt_hd hd;

    (void)state;
    if (!GN_COMPAT_BUILT_IN)
        skip();
    gn_store_u32(packet + HEADER_BYTES - 4, sizeof packet - HEADER_BYTES);
    assert_int_equal(ngtcp2_pkt_decode_hd_long(&hd, packet, sizeof packet), HEADER_BYTES);
    assert_int_equal(hd.len, sizeof packet - HEADER_BYTES);
    gn_store_u32(packet + HEADER_BYTES - 4, UINT32_MAX - HEADER_BYTES + 1U);
    assert_int_equal(ngtcp2_pkt_decode_hd_long(&hd, packet, sizeof packet), NGTCP2_ERR_INVALID_ARGUMENT);
}

/* A peer needs 2^31 packets to reach the last packet number, so the test calls this internal function of ngtcp2. */
#if GN_COMPAT_BUILT_IN
int64_t ngtcp2_pkt_adjust_pkt_num(int64_t largest, int64_t truncated, size_t truncated_len);
#endif

static void a_packet_number_cannot_pass_the_end_of_its_range(void **state)
{
    (void)state;
#if GN_COMPAT_BUILT_IN
    const int64_t last = (INT64_C(1) << 62U) - 1;

    assert_int_equal(ngtcp2_pkt_adjust_pkt_num(last - 257, 0, 1), last - 255);
    assert_int_equal(ngtcp2_pkt_adjust_pkt_num(last - 1, 0xff, 1), last);
    assert_int_equal(ngtcp2_pkt_adjust_pkt_num(last - 1, 0, 1), last - 255);
#else
    skip();
#endif
}

static int64_t send_on_new_stream(const struct quic_side *side, struct gn_slice bytes, bool is_request)
{
    int64_t stream = 0;

    assert_int_equal(is_request ? gn_quic_stream_open(side->q, &stream, side->conn)
                                : gn_quic_stream_open_oneway(side->q, &stream, side->conn),
                     GN_OK);
    assert_int_equal(gn_quic_stream_write(side->q, side->conn, stream, bytes, is_request), GN_OK);
    return stream;
}

/* nghttp3 keeps a closed stream until it can decode the request. It then calls the handler, and frees the stream. */
static void a_response_on_a_stream_that_closed_while_it_waited_for_qpack_is_dropped(void **state)
{
    /* The request is GET /hello, and its authority is the first entry of the dynamic table. */
    const struct gn_slice request = BYTES("\x01\x0d\x02\x00\xd1\xd7\x51\x06/hello\x80");
    const struct gn_slice encoder_stream = BYTES("\x02\x3f\xe1\x1f\xc0\x09localhost");
    static struct h3_pair p;
    const struct quic_side *client = &p.quic.side[0], *server = &p.quic.side[1];

    (void)state;
    if (!GN_COMPAT_BUILT_IN)
        skip();
    for (unsigned is_stopped = 0; is_stopped < 2; is_stopped++) {
        h3_pair_begin(&p, 1);
        p.raw = true;
        assert_true(h3_pair_start(&p));
        const int64_t stream = send_on_new_stream(client, request, true);

        h3_pair_run(&p, GN_SECONDS(1));
        if (is_stopped)
            assert_int_equal(gn_quic_stream_stop(client->q, client->conn, stream, 0), GN_OK);
        h3_pair_run(&p, GN_SECONDS(1));
        assert_int_equal(server->events[GN_QUIC_STREAM_CLOSED], is_stopped);
        assert_int_equal(p.requests, 0);
        (void)send_on_new_stream(client, encoder_stream, false);
        h3_pair_run(&p, GN_SECONDS(1));
        assert_int_equal(p.closed, 1);
        assert_int_equal(p.raw_len == 0, is_stopped);

        p.raw_len = 0;
        (void)send_on_new_stream(client, request, true);
        h3_pair_run(&p, GN_SECONDS(1));
        assert_int_not_equal(p.raw_len, 0);
        assert_int_equal(p.incomplete, is_stopped);
        h3_pair_finish(&p);
    }
}

static void handshake_done_before_the_clients_finished_message_closes_the_connection(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        const struct quic_walk w = begin(0, i & 1U);
        const bool is_hostile = i & 2U; /* An early PING is legal. */

        quic_walk_step(QUIC_WALK_EARLY, 0, is_hostile ? BYTES("\x1e") : BYTES("\x01"));
        quic_walk_step(QUIC_WALK_CONNECT, 1, gn_slice_of(NULL, 0));
        expect_closed(&w, is_hostile);
    }
}

/* Makes the server retire 16 ids, which fills its table. The client then issues ids that stay valid. */
static void fill_table_of_retirements(const struct quic_walk *w, bool is_h3)
{
    issue_ids(is_h3 ? 15 : 9, true);
    issue_ids(is_h3 ? 1 : 6, false);
    assert_int_equal(w->victim->events[GN_QUIC_CLOSED], 0);
}

static void a_move_with_too_many_unacknowledged_retirements_closes_the_connection(void **state)
{
    (void)state;
    for (unsigned is_h3 = 0; is_h3 < 2; is_h3++) {
        const struct quic_walk w = begin_with_unheard_server(is_h3);

        fill_table_of_retirements(&w, is_h3);
        step(QUIC_WALK_MOVE, 1);
        step(is_h3 ? QUIC_WALK_MIGRATE : QUIC_WALK_MOVE, 2);
        quic_walk_wait(GN_SECONDS(5));
        expect_closed(&w, 1);
    }
}

/* Each probed path takes an id, and the fifth path displaces the first. An HTTP/3 server holds too few ids for that. */
static void a_probe_with_too_many_unacknowledged_retirements_closes_the_connection(void **state)
{
    (void)state;
    const struct quic_walk w = begin_with_unheard_server(false);

    fill_table_of_retirements(&w, false);
    for (uint8_t path = 1; path <= 5; path++)
        quic_walk_step(QUIC_WALK_PROBE, path, gn_slice_of(NULL, 0));
    expect_closed(&w, 1);
}

/* A server of HTTP/3 holds only two ids, so it would mistake the client's next id for one too many. */
static void a_migration_during_the_validation_of_a_new_port_keeps_the_connection(void **state)
{
    (void)state;
    const struct quic_walk w = begin(QUIC_WALK_SERVER, true);

    step(QUIC_WALK_CONNECT, 0);
    quic_walk_wait(GN_SECONDS(1));
    quic_walk_step(QUIC_WALK_MOVE, 1, gn_slice_of(NULL, 0));
    quic_walk_wait(GN_MS(5));
    step(QUIC_WALK_MIGRATE, 2);
    expect_closed(&w, 0);
}

static void the_id_of_two_earlier_paths_can_be_retired(void **state)
{
    static const uint8_t retire_first_id[28] = {0x18, 20, 1, 8, 20};

    (void)state;
    for (unsigned is_h3 = 0; is_h3 < 2; is_h3++) {
        const struct quic_walk w = begin_with_unheard_server(is_h3);

        step(QUIC_WALK_MOVE, 1);
        step(QUIC_WALK_MIGRATE, 2);
        quic_walk_step(QUIC_WALK_FRAMES, 0, gn_slice_of(retire_first_id, sizeof retire_first_id));
        quic_walk_wait(GN_SECONDS(5));
        expect_closed(&w, 0);
    }
}

static void an_id_in_both_a_frame_and_the_preferred_address_can_be_retired(void **state)
{
    static const uint8_t preferred_address[51] = {0x0d, 49, 10, 0, 0, 2, 0x0f, 0xa1, [26] = 8, 7, [35] = 9};
    static const uint8_t first_id[28] = {0x18, 1, 0, 8, 1, [12] = 1};

    (void)state;
    for (unsigned is_h3 = 0; is_h3 < 2; is_h3++) {
        const struct quic_walk w = begin(0, is_h3);

        step(QUIC_WALK_OMIT, 0x18); /* The server's ordinary ids would contradict the forged ones. */
        quic_walk_step(QUIC_WALK_PARAMETERS, 255, gn_slice_of(preferred_address, sizeof preferred_address));
        quic_walk_step(QUIC_WALK_EARLY, 0, gn_slice_of(first_id, sizeof first_id));
        quic_walk_step(QUIC_WALK_CONNECT, 1, gn_slice_of(NULL, 0));
        quic_walk_wait(GN_SECONDS(1));
        step(QUIC_WALK_OMIT, 0);
        issue_ids(1, true);
        expect_closed(&w, 0);
    }
}

/* Packet 0 arrives after its own retransmission, and acknowledges the response to that retransmission. */
static void initial_packets_in_reverse_order_are_harmless(void **state)
{
    (void)state;
    for (unsigned is_h3 = 0; is_h3 < 2; is_h3++) {
        const struct quic_walk w = begin(QUIC_WALK_SERVER, is_h3);

        quic_walk_step(QUIC_WALK_REPLACE, 0, BYTES("\x02\x00\x00\x00\x00\x01"));
        quic_walk_step(QUIC_WALK_KEEP, 2, gn_slice_of(NULL, 0));
        quic_walk_step(QUIC_WALK_OUTAGE, SERVER_DATAGRAMS, gn_slice_of(NULL, 0));
        step(QUIC_WALK_CONNECT, 0);
        while (gn_quic_conns(w.victim->q) == 0 && w.peer->events[GN_QUIC_CLOSED] == 0)
            quic_walk_wait(GN_MS(5));
        assert_int_equal(gn_quic_conns(w.victim->q), 1);
        step(QUIC_WALK_OUTAGE, CLIENT_DATAGRAMS | SERVER_DATAGRAMS);
        step(QUIC_WALK_REPLAY, 0);
        expect_closed(&w, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_header_with_a_length_near_4_gib_is_malformed),
        cmocka_unit_test(a_packet_number_cannot_pass_the_end_of_its_range),
        cmocka_unit_test(a_response_on_a_stream_that_closed_while_it_waited_for_qpack_is_dropped),
        cmocka_unit_test(handshake_done_before_the_clients_finished_message_closes_the_connection),
        cmocka_unit_test(a_move_with_too_many_unacknowledged_retirements_closes_the_connection),
        cmocka_unit_test(a_probe_with_too_many_unacknowledged_retirements_closes_the_connection),
        cmocka_unit_test(a_migration_during_the_validation_of_a_new_port_keeps_the_connection),
        cmocka_unit_test(the_id_of_two_earlier_paths_can_be_retired),
        cmocka_unit_test(an_id_in_both_a_frame_and_the_preferred_address_can_be_retired),
        cmocka_unit_test(initial_packets_in_reverse_order_are_harmless),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
