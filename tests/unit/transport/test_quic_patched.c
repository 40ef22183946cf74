/* tests/unit/transport/test_quic_patched.c - the known faults of ngtcp2 and nghttp3 cost at most the connection.
 *
 * With ngtcp2 1.11 and nghttp3 1.8, most cases need transport/quic/patches. */
#include <nghttp3/nghttp3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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
    assert_int_equal(w->victim->events[GN_QENGINE_CLOSED], closed);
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
    gn_store_u32(packet + HEADER_BYTES - 4, sizeof packet - HEADER_BYTES);
    assert_int_equal(ngtcp2_pkt_decode_hd_long(&hd, packet, sizeof packet), HEADER_BYTES);
    assert_int_equal(hd.len, sizeof packet - HEADER_BYTES);
    gn_store_u32(packet + HEADER_BYTES - 4, UINT32_MAX - HEADER_BYTES + 1U);
    /* A later version refuses the length here only if the sum would wrap. */
    const bool is_refused = GN_COMPAT_BUILT_IN || sizeof(size_t) < sizeof(uint64_t);

    assert_int_equal(ngtcp2_pkt_decode_hd_long(&hd, packet, sizeof packet),
                     is_refused ? NGTCP2_ERR_INVALID_ARGUMENT : HEADER_BYTES);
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

    assert_int_equal(is_request ? gn_qengine_stream_open(side->q, &stream, side->conn)
                                : gn_qengine_stream_open_oneway(side->q, &stream, side->conn),
                     GN_OK);
    assert_int_equal(gn_qengine_stream_write(side->q, side->conn, stream, bytes, is_request), GN_OK);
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
    for (unsigned is_stopped = 0; is_stopped < 2; is_stopped++) {
        h3_pair_begin(&p, 1);
        p.raw = true;
        assert_true(h3_pair_start(&p));
        const int64_t stream = send_on_new_stream(client, request, true);

        h3_pair_run(&p, GN_SECONDS(1));
        if (is_stopped)
            assert_int_equal(gn_qengine_stream_stop(client->q, client->conn, stream, 0), GN_OK);
        h3_pair_run(&p, GN_SECONDS(1));
        assert_int_equal(server->events[GN_QENGINE_STREAM_CLOSED], is_stopped);
        assert_int_equal(p.requests, 0);
        (void)send_on_new_stream(client, encoder_stream, false);
        h3_pair_run(&p, GN_SECONDS(1));
        /* A later version frees the closed stream without calling the handler. */
        const bool is_handled = GN_COMPAT_BUILT_IN || !is_stopped;

        assert_int_equal(p.closed, is_handled);
        assert_int_equal(p.raw_len == 0, is_stopped);

        p.raw_len = 0;
        (void)send_on_new_stream(client, request, true);
        h3_pair_run(&p, GN_SECONDS(1));
        assert_int_not_equal(p.raw_len, 0);
        assert_int_equal(p.incomplete, is_stopped && is_handled);
        h3_pair_finish(&p);
    }
}

static void start_raw_client(struct h3_pair *p, const struct gn_alloc *server_alloc)
{
    h3_pair_begin(p, 1);
    p->raw = true;
    p->config.http.alloc = server_alloc;
    assert_true(h3_pair_start(p));
}

/* Requests /late, and responds with one header field. Afterwards, the client's `got` holds only the bytes of that
 * exchange. */
static int64_t exchange_field(struct h3_pair *p, const char *name, const char *value)
{
    const struct gn_http_header field = gn_http_header_of(name, value);
    const int64_t stream =
        send_on_new_stream(&p->quic.side[0], BYTES("\x01\x0e\0\0\xd1\xd7\x51\x05/late\x50\x01h"), true);

    h3_pair_run(p, GN_MS(25));
    assert_non_null(p->late);
    p->quic.side[0].got_len = 0;
    gn_exchange_respond(p->late, 204, (struct gn_http_headers){&field, 1}, gn_slice_of(NULL, 0));
    h3_pair_run(p, GN_MS(25));
    return stream;
}

/* With a dynamic table, each response would displace the entry of the previous one, and add to the encoder stream. */
static void a_client_that_never_reads_the_encoder_stream_occupies_no_further_memory(void **state)
{
    static struct h3_pair p;
    struct gn_failing_alloc memory;
    char policy[1000] = {0};
    uint64_t blocks = 0;

    (void)state;
    gn_failing_alloc_init(&memory, 0);
    start_raw_client(&p, &memory.alloc);
    (void)send_on_new_stream(&p.quic.side[0], BYTES("\0\x04\x03\x01\x45\xdc"), false); /* The table has 1,500 bytes. */
    for (unsigned i = 0; i < 600; i++) {
        memset(policy, i % 2 ? '<' : '>', sizeof policy - 1);
        (void)exchange_field(&p, "content-security-policy", policy);
        blocks = i == 400 ? memory.live : blocks;
    }
    assert_in_range(memory.live, 1, blocks);
    h3_pair_finish(&p);
}

/* Decodes the latest response's HEADERS frame. Returns the number of fields whose value is `stream` + 1. */
static unsigned decode_response(nghttp3_qpack_decoder *decoder, const struct h3_pair *p, int64_t stream)
{
    nghttp3_qpack_stream_context *context = NULL;
    const uint8_t *at = p->raw_answer + 2, *end = at + p->raw_answer[1];
    unsigned fields = 0;

    assert_in_range(p->raw_answer[1], 2, p->raw_len - 2);
    assert_int_equal(nghttp3_qpack_stream_context_new(&context, stream, nghttp3_mem_default()), 0);
    for (uint8_t flags = 0; !(flags & NGHTTP3_QPACK_DECODE_FLAG_FINAL);) {
        nghttp3_qpack_nv field;
        const nghttp3_ssize len =
            nghttp3_qpack_decoder_read_request(decoder, context, &field, &flags, at, (size_t)(end - at), 1);

        assert_true(len >= 0 && !(flags & NGHTTP3_QPACK_DECODE_FLAG_BLOCKED));
        at += len;
        if (flags & NGHTTP3_QPACK_DECODE_FLAG_EMIT) {
            const nghttp3_vec value = nghttp3_rcbuf_get_buf(field.value);

            fields += strtoll((const char *)value.base, NULL, 10) == stream + 1;
            nghttp3_rcbuf_decref(field.name);
            nghttp3_rcbuf_decref(field.value);
        }
    }
    nghttp3_qpack_stream_context_del(context);
    return fields;
}

/* nghttp3 encodes the Required Insert Count modulo its own table's size, instead of the peer's (RFC 9204 section
 * 4.5.1.1). With a dynamic table of 4 KiB, the two would differ from the 256th entry. */
static void a_client_with_a_table_of_64_kib_can_decode_every_response(void **state)
{
    static struct h3_pair p;
    const struct quic_side *client = &p.quic.side[0];
    nghttp3_qpack_decoder *decoder = NULL;

    (void)state;
    start_raw_client(&p, gn_alloc_default());
    assert_int_equal(nghttp3_qpack_decoder_new(&decoder, 65536, 16, nghttp3_mem_default()), 0);
    (void)send_on_new_stream(client, BYTES("\0\x04\x07\x01\x80\x01\0\0\x07\x10"), false);
    const int64_t decoder_stream = send_on_new_stream(client, BYTES("\x03"), false);

    for (unsigned i = 0; i < 300; i++) {
        uint8_t bytes[32];
        nghttp3_buf reply = {.begin = bytes, .end = bytes + sizeof bytes, .pos = bytes, .last = bytes};
        char number[16];

        (void)snprintf(number, sizeof number, "%u", 4 * i + 1);
        const int64_t stream = exchange_field(&p, "last-modified", number);

        /* The bytes of the encoder stream precede the response. */
        assert_true(nghttp3_qpack_decoder_read_encoder(decoder, client->got, client->got_len - p.raw_len) >= 0);
        assert_int_equal(decode_response(decoder, &p, stream), 1);
        nghttp3_qpack_decoder_write_decoder(decoder, &reply);
        assert_int_equal(gn_qengine_stream_write(client->q, client->conn, decoder_stream,
                                                 gn_slice_of(bytes, nghttp3_buf_len(&reply)), false),
                         GN_OK);
    }
    nghttp3_qpack_decoder_del(decoder);
    h3_pair_finish(&p);
}

/* nghttp3 scans an invalid field and drops it without a callback. Each byte of the request refers to 4,000 bytes. */
static void dropped_fields_count_towards_the_size_of_a_header_section(void **state)
{
    static const uint8_t insertion[] = {0x02, 0x3f, 0xe1, 0x1f, 0x41, 'a', 0x7f, 0xa1, 0x1e};
    static const uint8_t head[] = "\x01\x80\0\0\0\x02\0\xd1\xd7\x51\x06/hello\x50\x01h";
    static uint8_t bytes[200000];
    static struct h3_pair p;

    (void)state;
    for (unsigned is_hostile = 0; is_hostile < 2; is_hostile++) {
        const size_t len = is_hostile ? sizeof bytes : sizeof head + 1;

        start_raw_client(&p, gn_alloc_default());
        memset(bytes, 'x', sizeof bytes);
        memcpy(bytes, insertion, sizeof insertion);
        bytes[sizeof insertion + 3998] = '\n';
        (void)send_on_new_stream(&p.quic.side[0], gn_slice_of(bytes, sizeof insertion + 4000), false);
        h3_pair_run(&p, GN_SECONDS(1));
        memset(bytes, 0x80, sizeof bytes);
        memcpy(bytes, head, sizeof head - 1);
        gn_store_u32(bytes + 1, 0x80000000U | (uint32_t)(len - 5));
        (void)send_on_new_stream(&p.quic.side[0], gn_slice_of(bytes, len), true);
        h3_pair_run(&p, GN_SECONDS(2));
        assert_int_equal(p.requests, !is_hostile);
        assert_int_equal(p.quic.side[0].events[GN_QENGINE_STREAM_RESET], is_hostile);
        assert_int_equal(p.quic.side[0].events[GN_QENGINE_CLOSED], 0);
        h3_pair_finish(&p);
    }
}

/* The server keeps a 1-RTT packet until the client's Finished message arrives. Meanwhile, it repeats its first flight,
 * and that datagram also has the 1-RTT packet number 1. A negative round trip would disable the idle timeout. */
static void an_acknowledgement_that_arrives_before_its_packet_is_sent_does_not_change_the_timers(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        const struct quic_walk w = begin(QUIC_WALK_SERVER, i & 1U);
        const bool is_hostile = i & 2U;

        quic_walk_step(QUIC_WALK_CONNECT, 1, gn_slice_of(NULL, 0));
        quic_walk_wait(GN_MS(5));
        step(QUIC_WALK_OUTAGE, CLIENT_DATAGRAMS);
        quic_walk_step(QUIC_WALK_FRAMES, 0, is_hostile ? BYTES("\x02\x01\0\0\x01") : BYTES("\x02\0\0\0\0"));
        step(QUIC_WALK_KEEP, 0);
        step(QUIC_WALK_REPLAY, 0);
        quic_walk_wait(GN_MS(1200));
        step(QUIC_WALK_OUTAGE, 0);
        quic_walk_wait(GN_SECONDS(3));
        assert_int_equal(w.victim->events[GN_QENGINE_CONNECTED], 1);
        /* A later version closes the connection immediately. */
        assert_int_equal(w.victim->events[GN_QENGINE_CLOSED], is_hostile && !GN_COMPAT_BUILT_IN);
        step(QUIC_WALK_OUTAGE, CLIENT_DATAGRAMS | SERVER_DATAGRAMS);
        quic_walk_wait(GN_SECONDS(3600));
        expect_closed(&w, 1);
    }
}

static void write_byte(const struct quic_side *side, int64_t stream)
{
    assert_int_equal(gn_qengine_stream_write(side->q, side->conn, stream, BYTES("x"), false), GN_OK);
}

/* The packet with only a FIN is overtaken. One acknowledgement declares it lost, and the next one covers it before the
 * server can send again. No packet is then in flight, so no timer would wake a sender that has stopped. */
static void a_late_acknowledgement_of_a_fin_does_not_stop_other_streams(void **state)
{
    (void)state;
    const struct quic_walk w = begin(QUIC_WALK_SERVER, false);
    const struct gn_slice none = gn_slice_of(NULL, 0);
    int64_t streams[2];

    step(QUIC_WALK_CONNECT, 0);
    quic_walk_wait(GN_SECONDS(1));
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(gn_qengine_stream_open(w.victim->q, &streams[i], w.victim->conn), GN_OK);
        write_byte(w.victim, streams[i]);
    }
    quic_walk_wait(GN_SECONDS(1));
    quic_walk_step(QUIC_WALK_KEEP, 3, none);
    assert_int_equal(gn_qengine_stream_write(w.victim->q, w.victim->conn, streams[0], none, true), GN_OK);
    quic_walk_wait(GN_MS(5));
    write_byte(w.victim, streams[1]);
    quic_walk_step(QUIC_WALK_KEEP, 2, none);
    quic_walk_wait(GN_MS(15));
    quic_walk_step(QUIC_WALK_REPLAY, 1, none);
    quic_walk_step(QUIC_WALK_KEEP, 2, none);
    quic_walk_wait(GN_MS(10));
    quic_walk_step(QUIC_WALK_REPLAY, 1, none);
    quic_walk_step(QUIC_WALK_REPLAY, 0, none);
    const unsigned deliveries = w.peer->events[GN_QENGINE_STREAM_DATA];

    write_byte(w.victim, streams[1]);
    quic_walk_wait(GN_SECONDS(1));
    assert_int_equal(w.peer->events[GN_QENGINE_STREAM_DATA], deliveries + 1);
    expect_closed(&w, 0);
}

/* The server may send nothing to the client's new address, but its application keeps writing. If each write began a
 * round of the validation and doubled its timeout, two lost challenges would leave the path unvalidated forever. */
static void writes_at_the_amplification_limit_do_not_delay_the_validation_of_a_path(void **state)
{
    (void)state;
    const struct quic_walk w = begin(QUIC_WALK_SERVER, false);
    int64_t stream = 0;

    step(QUIC_WALK_CONNECT, 0);
    quic_walk_wait(GN_SECONDS(1));
    assert_int_equal(gn_qengine_stream_open(w.victim->q, &stream, w.victim->conn), GN_OK);
    step(QUIC_WALK_OUTAGE, SERVER_DATAGRAMS);
    quic_walk_step(QUIC_WALK_MOVE, 1, gn_slice_of(NULL, 0));
    quic_walk_wait(GN_MS(1));
    quic_walk_step(QUIC_WALK_OUTAGE, CLIENT_DATAGRAMS | SERVER_DATAGRAMS, gn_slice_of(NULL, 0));
    quic_walk_wait(GN_MS(15));
    (void)quic_pair_send(w.pair, 1, 1000);
    for (unsigned i = 0; i < 30; i++) {
        quic_walk_wait(GN_MS(50));
        write_byte(w.victim, stream);
    }
    step(QUIC_WALK_OUTAGE, SERVER_DATAGRAMS);
    step(QUIC_WALK_MOVE, 1);
    step(QUIC_WALK_OUTAGE, 0);
    for (unsigned i = 0; i < 20; i++) {
        step(QUIC_WALK_MOVE, 1);
        quic_walk_wait(GN_MS(500));
    }
    assert_int_equal(w.victim->events[GN_QENGINE_PATH_CHANGED], 1);
    expect_closed(&w, 0);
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
    assert_int_equal(w->victim->events[GN_QENGINE_CLOSED], 0);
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
        expect_closed(&w, GN_COMPAT_BUILT_IN || !is_h3); /* A later version keeps the HTTP/3 connection. */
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
        while (gn_qengine_conns(w.victim->q) == 0 && w.peer->events[GN_QENGINE_CLOSED] == 0)
            quic_walk_wait(GN_MS(5));
        assert_int_equal(gn_qengine_conns(w.victim->q), 1);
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
        cmocka_unit_test(a_client_that_never_reads_the_encoder_stream_occupies_no_further_memory),
        cmocka_unit_test(a_client_with_a_table_of_64_kib_can_decode_every_response),
        cmocka_unit_test(dropped_fields_count_towards_the_size_of_a_header_section),
        cmocka_unit_test(an_acknowledgement_that_arrives_before_its_packet_is_sent_does_not_change_the_timers),
        cmocka_unit_test(a_late_acknowledgement_of_a_fin_does_not_stop_other_streams),
        cmocka_unit_test(writes_at_the_amplification_limit_do_not_delay_the_validation_of_a_path),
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
