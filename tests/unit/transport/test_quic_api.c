/* tests/unit/transport/test_quic_api.c - a client and a server of <ghostnet/quic.h> on one event loop. */
#include <stdlib.h>
#include <time.h>
#include <uv.h>

#include <ghostnet/quic.h>

#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"

#define MB ((size_t)1000000)
#define STREAMS_MAX 64U

/* The record of one stream. Streams beyond STREAMS_MAX share the last record. */
struct record {
    struct gn_quic_stream *stream; /* NULL after on_stream_close. */
    size_t received;
    bool has_last;
    unsigned rooms, closes;
    struct gn_quic_end end;
};

struct side {
    struct gn_quic_endpoint_config config;
    struct gn_quic_endpoint *endpoint;
    struct gn_failing_alloc memory;
    struct gn_addr addr;
    struct gn_quic_connection *connection; /* NULL after on_close. */
    struct record records[STREAMS_MAX];
    unsigned streams, streams_closed, opens, closes, more_streams, datagrams;
    uint8_t first_datagram, last_datagram;
    size_t first_request_len; /* If this is not 0, on_open sends a stream of this size. */
    bool echoes, pauses_first_stream, is_random, is_done;
    struct gn_quic_end end;
    char why[GN_QUIC_REASON_MAX + 1];
};

static uv_loop_t loop;
static struct side client, server;
static struct gn_tls_cert cert, stranger;
static uint8_t pattern[10 * MB];
static uint64_t random_state;
static bool is_inside_call; /* True while a random call runs, during which no callback may be called. */

static unsigned random_below(unsigned limit)
{
    random_state = random_state * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(random_state >> 33) % limit;
}

/* ---- The handler ---- */

static void act_randomly(struct side *side, struct gn_quic_connection *c, struct gn_quic_stream *s);
static struct record *send_stream(struct side *side, size_t len, bool last, bool oneway);

static struct side *enter_callback(struct gn_quic_connection *c)
{
    assert_false(is_inside_call);
    return gn_quic_connection_app(c);
}

static struct record *add_record(struct side *side, struct gn_quic_stream *s)
{
    struct record *r = &side->records[side->streams < STREAMS_MAX ? side->streams : STREAMS_MAX - 1];
    side->streams++;
    *r = (struct record){.stream = s};
    gn_quic_stream_set_app(s, r);
    return r;
}

static void on_open(struct gn_quic_connection *c)
{
    struct side *side = enter_callback(c);
    side->connection = c;
    side->opens++;
    if (side->first_request_len > 0)
        (void)send_stream(side, side->first_request_len, true, false);
    act_randomly(side, c, NULL);
}

static void on_stream(struct gn_quic_stream *s)
{
    struct side *side = enter_callback(gn_quic_stream_connection(s));
    gn_quic_stream_pause(s, side->pauses_first_stream && side->streams == 0);
    (void)add_record(side, s);
    act_randomly(side, gn_quic_stream_connection(s), s);
}

static void on_data(struct gn_quic_stream *s, struct gn_slice data, bool last)
{
    struct side *side = enter_callback(gn_quic_stream_connection(s));
    struct record *r = gn_quic_stream_app(s);
    if (!side->is_random && side->streams < STREAMS_MAX) {
        assert_false(r->has_last);
        assert_true(memcmp(data.data, pattern + r->received, data.len) == 0);
    }
    r->received += data.len;
    r->has_last = last;
    if (side->echoes) {
        assert_int_not_equal(gn_quic_stream_write(s, data, last), GN_E_FULL);
        gn_quic_stream_pause(s, gn_quic_stream_room(s) == 0);
    }
    act_randomly(side, gn_quic_stream_connection(s), s);
}

static void on_room(struct gn_quic_stream *s)
{
    struct side *side = enter_callback(gn_quic_stream_connection(s));
    struct record *r = gn_quic_stream_app(s);
    r->rooms++;
    if (side->echoes)
        gn_quic_stream_pause(s, false);
    act_randomly(side, gn_quic_stream_connection(s), s);
}

static void on_stream_close(struct gn_quic_stream *s, const struct gn_quic_end *end)
{
    struct side *side = enter_callback(gn_quic_stream_connection(s));
    struct record *r = gn_quic_stream_app(s);
    r->stream = NULL;
    r->end = *end;
    r->closes++;
    side->streams_closed++;
    act_randomly(side, gn_quic_stream_connection(s), s);
}

static void on_more_streams(struct gn_quic_connection *c)
{
    enter_callback(c)->more_streams++;
}

static void on_datagram(struct gn_quic_connection *c, struct gn_slice data)
{
    struct side *side = enter_callback(c);
    side->last_datagram = data.len > 0 ? data.data[0] : 0;
    if (side->datagrams++ == 0)
        side->first_datagram = side->last_datagram;
    act_randomly(side, c, NULL);
}

static void on_close(struct gn_quic_connection *c, const struct gn_quic_end *end)
{
    struct side *side = enter_callback(c);
    assert_int_equal(side->streams_closed, side->streams);
    side->connection = NULL;
    side->end = *end;
    side->closes++;
    assert_in_range(strlen(end->why), 1, GN_QUIC_REASON_MAX);
    memcpy(side->why, end->why, strlen(end->why) + 1);
    act_randomly(side, c, NULL);
}

static const struct gn_quic_handler handler = {on_open,         on_stream,   on_data,  on_room, on_stream_close,
                                               on_more_streams, on_datagram, on_close, {}};

/* ---- Setup ---- */

static void on_tick(uv_timer_t *)
{
}

static uv_timer_t tick;

#define RUN_UNTIL(condition) \
    for (const uint64_t limit = uv_hrtime() + UINT64_C(60000000000); !(condition); (void)uv_run(&loop, UV_RUN_ONCE)) \
    assert_true(uv_hrtime() < limit)

static void run_for(uint64_t ms)
{
    const uint64_t until = uv_hrtime() + ms * 1000000U;
    RUN_UNTIL(uv_hrtime() >= until);
}

static void set_tls(struct side *side, struct gn_tls_cred_config config)
{
    static const char *const names[] = {"a-rather-long-protocol/2", "test"};
    config.alloc = gn_alloc_default();
    config.server = side == &server;
    if (!config.alpn) {
        config.alpn = config.server ? names : names + 1;
        config.alpn_len = config.server ? 2 : 1;
    }
    gn_tls_cred_free(side->config.tls);
    assert_int_equal(gn_tls_cred_new(&side->config.tls, &config), GN_OK);
}

static void begin(void)
{
    assert_int_equal(uv_loop_init(&loop), 0);
    (void)uv_timer_init(&loop, &tick);
    (void)uv_timer_start(&tick, on_tick, 5, 5);
    for (struct side *side = &client; side; side = side == &client ? &server : NULL) {
        *side =
            (struct side){.config = {.alloc = &side->memory.alloc, .loop = &loop, .handler = &handler, .app = side}};
        gn_failing_alloc_init(&side->memory, 0);
    }
    server.config.addr = (struct gn_addr){.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    client.config.addr = server.config.addr;
    set_tls(&server, (struct gn_tls_cred_config){.certs = &cert, .certs_len = 1});
    set_tls(&client, (struct gn_tls_cred_config){.trust = cert.chain});
}

static enum gn_err open_endpoint(struct side *side)
{
    return gn_quic_endpoint_new(&side->endpoint, &side->addr, &side->config);
}

static void dial(const char *host, uint16_t port)
{
    assert_int_equal(gn_quic_connect(&client.connection, client.endpoint, host, port, &server.addr, &client), GN_OK);
}

static void open_endpoints(void)
{
    assert_int_equal(open_endpoint(&server), GN_OK);
    assert_int_equal(open_endpoint(&client), GN_OK);
}

static void connect_both(void)
{
    open_endpoints();
    dial("localhost", server.addr.port);
    RUN_UNTIL(client.opens == 1 && server.opens == 1);
}

static void on_done(void *data)
{
    struct side *side = data;
    assert_null(side->connection);
    side->endpoint = NULL;
    side->is_done = true;
}

static void finish(void)
{
    gn_quic_endpoint_close(client.endpoint, 20000, on_done, &client);
    gn_quic_endpoint_close(server.endpoint, 20000, on_done, &server);
    uv_close((uv_handle_t *)&tick, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_true(!client.endpoint && !server.endpoint);
    assert_int_equal(server.opens, server.closes);
    gn_tls_cred_free(client.config.tls);
    gn_tls_cred_free(server.config.tls);
    assert_int_equal(client.memory.live + server.memory.live, 0);
}

static struct record *send_stream(struct side *side, size_t len, bool last, bool oneway)
{
    struct gn_quic_stream *s;
    assert_int_equal(gn_quic_stream_open(&s, side->connection, oneway, NULL), GN_OK);
    assert_int_equal(gn_quic_stream_write(s, gn_slice_of(pattern, len), last), GN_OK);
    return add_record(side, s);
}

/* ---- A relay that loses packets ---- */

static struct {
    uv_udp_t udp;
    struct sockaddr_in client, server;
    unsigned loss_percent;
} relay;

static void on_relay_alloc(uv_handle_t *, size_t, uv_buf_t *buf)
{
    static char bytes[2048];
    *buf = uv_buf_init(bytes, sizeof bytes);
}

static void on_relay_packet(uv_udp_t *udp, ssize_t len, const uv_buf_t *buf, const struct sockaddr *from, unsigned)
{
    struct sockaddr_in source;
    if (len <= 0 || random_below(100) < relay.loss_percent)
        return;
    memcpy(&source, from, sizeof source);
    const uv_buf_t packet = uv_buf_init(buf->base, (unsigned)len);
    (void)uv_udp_try_send(
        udp, &packet, 1, (struct sockaddr *)(source.sin_port == relay.server.sin_port ? &relay.client : &relay.server));
}

static void connect_through_relay(void)
{
    struct sockaddr_in at;
    int len = sizeof at;
    open_endpoints();
    relay.loss_percent = 0;
    assert_int_equal(uv_ip4_addr("127.0.0.1", client.addr.port, &relay.client), 0);
    assert_int_equal(uv_ip4_addr("127.0.0.1", server.addr.port, &relay.server), 0);
    assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &at), 0);
    assert_int_equal(uv_udp_init(&loop, &relay.udp), 0);
    assert_int_equal(uv_udp_bind(&relay.udp, (struct sockaddr *)&at, 0), 0);
    assert_int_equal(uv_udp_getsockname(&relay.udp, (struct sockaddr *)&at, &len), 0);
    assert_int_equal(uv_udp_recv_start(&relay.udp, on_relay_alloc, on_relay_packet), 0);
    dial("localhost", ntohs(at.sin_port));
    RUN_UNTIL(client.opens == 1 && server.opens == 1);
}

static void finish_with_relay(void)
{
    uv_close((uv_handle_t *)&relay.udp, NULL);
    finish();
}

/* ---- Tests ---- */

static void an_echo_returns_every_byte_and_both_sides_close_in_order(void **)
{
    struct gn_quic_connection_info info;
    begin();
    server.echoes = true;
    connect_both();
    struct record *r = send_stream(&client, 10 * MB, false, false);
    assert_int_equal(gn_quic_stream_room(r->stream), 0);
    assert_int_equal(gn_quic_stream_write(r->stream, gn_slice_of(pattern, 1), false), GN_E_FULL);
    gn_quic_stream_pause(r->stream, true);
    RUN_UNTIL(server.streams == 1 && gn_quic_stream_room(server.records[0].stream) == 0);
    gn_quic_stream_pause(r->stream, false);
    RUN_UNTIL(r->rooms == 1);
    assert_int_equal(gn_quic_stream_write(r->stream, gn_slice_of(NULL, 0), true), GN_OK);
    assert_int_equal(gn_quic_stream_write(r->stream, gn_slice_of(pattern, 1), false), GN_E_INVALID);
    RUN_UNTIL(r->closes == 1);
    assert_true(r->received == 10 * MB && r->has_last && r->end.err == GN_OK);
    gn_quic_connection_info(client.connection, &info);
    assert_string_equal(info.alpn, "test");
    assert_true(gn_addr_eq(&info.peer, &server.addr) && info.rtt_us > 0);
    assert_true(info.bytes_written == 10 * MB && info.bytes_received == 10 * MB);
    gn_quic_connection_close(client.connection, 7, "good\033bye \xff é");
    RUN_UNTIL(client.closes == 1 && server.closes == 1);
    assert_int_equal(server.records[0].end.err, GN_OK);
    assert_true(client.end.err == GN_OK && server.end.err == GN_OK && server.end.code == 7);
    assert_string_equal(server.why, "good?bye ? é");
    finish();
}

static void a_stream_that_is_opened_with_the_handshake_receives_more_than_its_first_window(void **)
{
    begin();
    server.echoes = true;
    client.first_request_len = 400000;
    connect_both();
    RUN_UNTIL(client.streams_closed == 1);
    assert_true(client.records[0].received == 400000 && client.records[0].end.err == GN_OK);
    finish();
}

static void expect_failed_handshake(const char *host, enum gn_err err, const char *why)
{
    open_endpoints();
    dial(host, server.addr.port);
    RUN_UNTIL(client.closes == 1);
    assert_int_equal(client.end.err, err);
    if (!strstr(client.why, why))
        fail_msg("expected '%s' in '%s'", why, client.why);
    assert_int_equal(server.opens, 0);
    finish();
}

static void each_failed_handshake_names_its_cause(void **)
{
    begin();
    expect_failed_handshake("other.test", GN_E_AUTH, "name in the certificate does not match");
    begin();
    set_tls(&client, (struct gn_tls_cred_config){.trust = stranger.chain});
    expect_failed_handshake("localhost", GN_E_AUTH, "certificate issuer");
    begin();
    set_tls(&client, (struct gn_tls_cred_config){.trust = cert.chain, .alpn = (const char *[]){"x"}, .alpn_len = 1});
    expect_failed_handshake("localhost", GN_E_REFUSED, "no ALPN name in common");
    begin();
    set_tls(&server,
            (struct gn_tls_cred_config){
                .certs = &cert, .certs_len = 1, .trust = stranger.chain, .clients = GN_TLS_CRED_CLIENTS_PROVEN});
    expect_failed_handshake("localhost", GN_E_REFUSED, "the peer rejected the TLS handshake");
}

static void a_resolved_name_connects_and_both_sides_see_the_certificates(void **)
{
    static const char *const names[] = {"test", "a-rather-long-protocol/2"};
    struct gn_quic_connection_info info;
    struct gn_tls_identity identity;
    struct gn_quic_stream *s;
    begin();
    set_tls(&server,
            (struct gn_tls_cred_config){
                .certs = &cert, .certs_len = 1, .trust = stranger.chain, .clients = GN_TLS_CRED_CLIENTS_PROVEN});
    open_endpoints();
    assert_int_equal(gn_quic_endpoint_set_tls(client.endpoint, server.config.tls), GN_E_INVALID);
    set_tls(&client, (struct gn_tls_cred_config){
                         .certs = &stranger, .certs_len = 1, .trust = cert.chain, .alpn = names, .alpn_len = 2});
    assert_int_equal(gn_quic_endpoint_set_tls(client.endpoint, client.config.tls), GN_OK);
    assert_int_equal(gn_quic_connect(NULL, server.endpoint, "localhost", 1, NULL, NULL), GN_E_INVALID);
    assert_int_equal(gn_quic_connect(&client.connection, client.endpoint, "localhost", server.addr.port, NULL, &client),
                     GN_OK);
    assert_int_equal(gn_quic_stream_open(&s, client.connection, false, NULL), GN_E_AGAIN);
    RUN_UNTIL(client.opens == 1 && server.opens == 1);
    gn_quic_connection_info(server.connection, &info);
    assert_string_equal(info.alpn, names[1]);
    assert_int_equal(gn_quic_connection_peer_cert(server.connection, &identity), GN_OK);
    assert_string_equal(identity.alt_name, "alice.test");
    assert_int_equal(gn_quic_connection_peer_cert(client.connection, &identity), GN_OK);
    assert_string_equal(identity.alt_name, "localhost");
    finish();
}

static void closing_delivers_an_ended_stream_despite_loss_and_resets_the_others(void **)
{
    begin();
    connect_through_relay();
    const struct record *unfinished = send_stream(&client, 1000, false, false);
    RUN_UNTIL(server.records[0].received == 1000);
    relay.loss_percent = 2;
    (void)send_stream(&client, 10 * MB, true, false);
    gn_quic_endpoint_close(client.endpoint, 0, on_done, &client);
    RUN_UNTIL(client.is_done);
    assert_int_equal(client.end.err, GN_OK);
    assert_true(server.records[1].received == 10 * MB && server.records[1].has_last);
    assert_int_equal(unfinished->end.err, GN_E_CANCELLED);
    assert_true(server.records[0].end.err == GN_E_REFUSED && !server.records[0].has_last);
    finish_with_relay();
}

static void closing_waits_for_a_lost_end_of_a_stream(void **)
{
    begin();
    connect_through_relay();
    const struct record *r = send_stream(&client, 1000, false, false);
    RUN_UNTIL(server.records[0].received == 1000);
    run_for(50);
    relay.loss_percent = 100;
    assert_int_equal(gn_quic_stream_write(r->stream, gn_slice_of(NULL, 0), true), GN_OK);
    gn_quic_connection_close(client.connection, 0, NULL);
    run_for(100);
    assert_int_equal(client.closes, 0);
    relay.loss_percent = 0;
    RUN_UNTIL(client.closes == 1);
    assert_true(client.end.err == GN_OK && server.records[0].has_last);
    finish_with_relay();
}

static void a_close_with_undelivered_data_reports_an_error(void **)
{
    for (unsigned cause = 0; cause < 3; cause++) {
        begin();
        server.pauses_first_stream = true;
        client.config.idle_timeout_us = cause == 0 ? 1000000 : 0;
        connect_both();
        const struct record *r = send_stream(&client, 10 * MB, true, true);
        RUN_UNTIL(server.streams == 1);
        gn_quic_connection_close(client.connection, 0, NULL);
        if (cause == 1)
            gn_quic_endpoint_close(client.endpoint, 50000, on_done, &client);
        if (cause == 2)
            gn_quic_connection_close(server.connection, 0, NULL);
        RUN_UNTIL(client.closes == 1 && server.closes == 1);
        assert_int_equal(client.end.err, cause == 2 ? GN_E_CLOSED : GN_E_TIMEOUT);
        assert_true(r->end.err == GN_E_CLOSED && server.records[0].end.err == GN_E_CLOSED);
        assert_true(server.records[0].received > 0 && !server.records[0].has_last);
        finish();
    }
}

static void a_close_succeeds_only_if_an_ended_stream_survives_the_peers_reset(void **)
{
    enum { PEER_CLOSES, PEER_ABORTS, PEER_ONLY_RESETS, REACTIONS };
    for (unsigned reaction = 0; reaction < REACTIONS; reaction++) {
        begin();
        server.pauses_first_stream = true;
        connect_both();
        (void)send_stream(&client, 2 * MB, true, false);
        gn_quic_connection_close(client.connection, 0, NULL);
        RUN_UNTIL(server.streams == 1);
        if (reaction == PEER_CLOSES) {
            gn_quic_connection_close(server.connection, 0, NULL);
        } else if (reaction == PEER_ABORTS) {
            gn_quic_stream_abort(server.records[0].stream, 5);
        } else {
            gn_quic_stream_reset(server.records[0].stream, 5);
            gn_quic_stream_pause(server.records[0].stream, false);
        }
        RUN_UNTIL(client.closes == 1 && server.closes == 1);
        assert_int_equal(client.end.err, reaction == PEER_ONLY_RESETS ? GN_OK : GN_E_CLOSED);
        assert_int_equal(server.records[0].has_last, reaction == PEER_ONLY_RESETS);
        finish();
    }
}

static void a_paused_stream_holds_back_only_its_own_sender(void **)
{
    begin();
    server.pauses_first_stream = true;
    connect_both();
    const struct record *r = send_stream(&client, 1, false, false);
    RUN_UNTIL(server.streams == 1);
    size_t written = 1;
    (void)send_stream(&client, 3 * MB, true, true);
    for (; server.streams_closed == 0 || gn_quic_stream_room(r->stream) > 0; (void)uv_run(&loop, UV_RUN_ONCE))
        while (gn_quic_stream_write(r->stream, gn_slice_of(pattern + written, 10000), false) == GN_OK)
            assert_in_range(written += 10000, 0, 6 * MB);
    assert_true(server.records[0].received == 0 && server.records[1].received == 3 * MB);
    assert_in_range(server.memory.bytes_peak, 0, 4 * MB);
    gn_quic_stream_pause(server.records[0].stream, false);
    RUN_UNTIL(server.records[0].received == written);
    finish();
}

static void paused_streams_count_against_the_limit_and_deliver_before_the_close(void **)
{
    struct gn_quic_stream *s;
    begin();
    server.pauses_first_stream = true;
    server.config.streams_max = 1;
    connect_both();
    const struct record *r = send_stream(&client, 50000, true, true);
    RUN_UNTIL(r->closes == 1);
    run_for(30);
    assert_int_equal(gn_quic_stream_open(&s, client.connection, true, NULL), GN_E_FULL);
    assert_true(server.records[0].received == 0 && server.streams_closed == 0);
    gn_quic_connection_close(client.connection, 0, NULL);
    RUN_UNTIL(server.closes == 1);
    assert_true(server.records[0].received == 50000 && server.records[0].has_last);
    assert_int_equal(server.records[0].end.err, GN_OK);
    finish();
}

static void ten_thousand_oneway_streams_pass_through_the_limit(void **)
{
    struct gn_quic_stream *s;
    begin();
    connect_both();
    while (client.streams < 10000) {
        const unsigned before = client.more_streams;
        if (gn_quic_stream_open(&s, client.connection, true, NULL) == GN_E_FULL) {
            RUN_UNTIL(client.more_streams > before);
            continue;
        }
        (void)add_record(&client, s);
        assert_int_equal(gn_quic_stream_write(s, gn_slice_of(pattern, 10), true), GN_OK);
    }
    RUN_UNTIL(server.streams_closed == 10000 && client.streams_closed == 10000);
    finish();
}

static void a_reset_ends_both_directions_and_a_stop_only_the_writes(void **)
{
    begin();
    server.pauses_first_stream = true;
    connect_both();
    const struct record *stopped = send_stream(&client, 1000, false, false);
    RUN_UNTIL(server.streams == 1);
    const struct record *reset = send_stream(&client, 1000, false, false);
    RUN_UNTIL(server.records[1].received == 1000);
    gn_quic_stream_reset(reset->stream, UINT64_MAX);
    gn_quic_stream_stop(server.records[0].stream, 9);
    RUN_UNTIL(reset->closes == 1 && server.records[1].closes == 1 && stopped->rooms == 1);
    assert_true(reset->end.err == GN_E_CANCELLED && !reset->has_last && !server.records[1].has_last);
    assert_true(server.records[1].end.err == GN_E_REFUSED && server.records[1].end.code == GN_QUIC_CODE_MAX);
    assert_int_equal(gn_quic_stream_write(stopped->stream, gn_slice_of(pattern, 1), false), GN_E_REFUSED);
    assert_int_equal(gn_quic_stream_write(server.records[0].stream, gn_slice_of(pattern, 5000), true), GN_OK);
    RUN_UNTIL(stopped->closes == 1);
    assert_true(stopped->received == 5000 && stopped->has_last);
    assert_true(stopped->end.err == GN_E_REFUSED && stopped->end.code == 9);
    char reason[2000] = "";
    gn_quic_connection_close(server.connection, UINT64_MAX, memset(reason, 'x', sizeof reason - 1));
    RUN_UNTIL(client.closes == 1);
    assert_true(client.end.code == GN_QUIC_CODE_MAX && strlen(client.why) == GN_QUIC_REASON_MAX);
    finish();
}

static void an_urgent_stream_overtakes_an_earlier_one(void **)
{
    begin();
    connect_both();
    const struct record *bulk = send_stream(&client, 60000, true, true);
    const struct record *urgent = send_stream(&client, 60000, true, true);
    gn_quic_stream_set_urgency(bulk->stream, 100);
    gn_quic_stream_set_urgency(urgent->stream, 6);
    const uint64_t id = gn_quic_stream_id(urgent->stream);
    server.pauses_first_stream = true;
    RUN_UNTIL(server.streams == 2);
    assert_int_equal(gn_quic_stream_id(server.records[0].stream), id);
    finish();
}

static void the_newest_datagrams_wait_and_their_size_is_limited(void **)
{
    static const struct gn_quic_handler without_datagrams = {.on_open = on_open, .on_close = on_close};
    struct gn_quic_connection_info info;
    begin();
    client.config.handler = &without_datagrams;
    connect_both();
    assert_int_equal(gn_quic_send_datagram(server.connection, gn_slice_of(pattern, 1)), GN_E_UNSUPPORTED);
    gn_quic_connection_info(client.connection, &info);
    assert_int_equal(info.datagram_max, 1156);
    assert_int_equal(gn_quic_send_datagram(client.connection, gn_slice_of(pattern, 1157)), GN_E_LIMIT);
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(gn_quic_send_datagram(client.connection, gn_slice_of(pattern + i, i % 2 ? 1156 : 1)), GN_OK);
    RUN_UNTIL(server.datagrams == 64);
    assert_true(server.first_datagram == 36 && server.last_datagram == 99);
    assert_int_equal(gn_quic_send_datagram(client.connection, gn_slice_of(NULL, 0)), GN_OK);
    gn_quic_connection_close(client.connection, 0, NULL);
    RUN_UNTIL(server.closes == 1);
    assert_int_equal(server.datagrams, 65);
    finish();
}

static void an_idle_client_stays_connected_until_its_peer_is_silent(void **)
{
    begin();
    server.config.idle_timeout_us = 1500000;
    connect_through_relay();
    run_for(2000);
    assert_int_equal(client.closes + server.closes, 0);
    relay.loss_percent = 100;
    RUN_UNTIL(client.closes == 1 && server.closes == 1);
    assert_true(client.end.err == GN_E_TIMEOUT && server.end.err == GN_E_TIMEOUT);
    finish_with_relay();
}

static void a_client_notices_a_restarted_server_with_its_next_packet(void **)
{
    begin();
    connect_through_relay();
    run_for(50);
    relay.loss_percent = 100;
    gn_quic_endpoint_close(server.endpoint, 1, on_done, &server);
    RUN_UNTIL(server.is_done);
    run_for(50);
    server.config.addr = server.addr;
    assert_int_equal(open_endpoint(&server), GN_OK);
    relay.loss_percent = 0;
    (void)send_stream(&client, 500, true, false);
    RUN_UNTIL(client.closes == 1);
    assert_int_equal(client.end.err, GN_E_CLOSED);
    assert_non_null(strstr(client.why, "restarted"));
    finish_with_relay();
}

static void a_dial_ends_at_its_timeout_or_when_it_is_closed(void **)
{
    begin();
    client.config.connections_max = 1;
    client.config.handshake_timeout_us = 50000;
    open_endpoints();
    assert_int_equal(gn_quic_connect(&client.connection, client.endpoint, "localhost", server.addr.port, NULL, &client),
                     GN_OK);
    assert_int_equal(gn_quic_connect(NULL, client.endpoint, "localhost", server.addr.port, NULL, NULL), GN_E_FULL);
    gn_quic_connection_close(client.connection, 0, NULL);
    RUN_UNTIL(client.closes == 1);
    assert_int_equal(client.end.err, GN_E_CANCELLED);
    dial("localhost", client.addr.port); /* A client's port does not respond. */
    RUN_UNTIL(client.closes == 2);
    assert_int_equal(client.end.err, GN_E_TIMEOUT);
    server.addr = (struct gn_addr){.family = GN_ADDR_V6, .ip = {[15] = 1}}; /* The client has no IPv6 socket. */
    dial("localhost", 1);
    RUN_UNTIL(client.closes == 3);
    assert_int_equal(client.end.err, GN_E_UNREACHABLE);
    finish();
}

/* ---- Random calls ---- */

static void act_on_stream(struct gn_quic_stream *s)
{
    const unsigned choice = random_below(20);
    const struct gn_slice data = gn_slice_of(pattern, random_below(4) ? random_below(3000) : 0);
    if (choice < 12) {
        const bool has_room = gn_quic_stream_room(s) > 0;
        assert_true(gn_quic_stream_write(s, data, choice < 4) != GN_E_FULL || !has_room);
    } else if (choice < 16) {
        gn_quic_stream_pause(s, choice == 12);
    } else if (choice == 16) {
        gn_quic_stream_set_urgency(s, random_below(10));
    } else if (choice == 17) {
        gn_quic_stream_reset(s, random_state);
    } else if (choice == 18) {
        gn_quic_stream_stop(s, random_state);
    }
}

static void act_randomly(struct side *side, struct gn_quic_connection *c, struct gn_quic_stream *s)
{
    struct gn_quic_connection_info info;
    if (!side->is_random)
        return;
    const unsigned choice = random_below(150);
    is_inside_call = true;
    gn_quic_connection_info(c, &info);
    if (s)
        act_on_stream(s);
    if (choice == 0) {
        gn_quic_endpoint_close(side->endpoint, 20000, on_done, side);
    } else if (choice == 1) {
        gn_quic_connection_close(c, random_state, "random");
    } else if (choice < 30) {
        assert_int_not_equal(gn_quic_send_datagram(c, gn_slice_of(pattern, random_below(1157))), GN_E_LIMIT);
    } else if (choice < 70 && side->streams < STREAMS_MAX / 2 && !gn_quic_stream_open(&s, c, choice % 2, NULL)) {
        (void)add_record(side, s);
        act_on_stream(s);
    }
    is_inside_call = false;
}

static void walk_randomly(void)
{
    client.is_random = server.is_random = true;
    if (open_endpoint(&server) || open_endpoint(&client) ||
        gn_quic_connect(&client.connection, client.endpoint, "localhost", server.addr.port, &server.addr, &client))
        return;
    for (unsigned step = 0; step < 40; step++) {
        struct side *side = random_below(2) ? &client : &server;
        if (side->connection)
            act_randomly(side, side->connection, side->records[random_below(side->streams + 1) % STREAMS_MAX].stream);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
}

static void any_callback_may_make_any_call(void **)
{
    for (unsigned seed = 1; seed <= 100; seed++) {
        random_state = seed;
        begin();
        walk_randomly();
        finish();
        assert_int_equal(client.closes, 1);
    }
}

static void each_allocation_may_fail(void **)
{
    for (struct side *side = &client; side; side = side == &client ? &server : NULL) {
        bool has_failed = true;
        for (uint64_t n = 1; has_failed; n++) {
            random_state = 3;
            begin();
            side->memory.fail_at = n;
            side->memory.forever = n % 2;
            walk_randomly();
            finish();
            has_failed = side->memory.failed > 0;
        }
    }
}

static int make_certs(void **)
{
    const gn_wall_s now = (gn_wall_s)time(NULL);
    for (size_t i = 0; i < sizeof pattern; i++)
        pattern[i] = (uint8_t)(i % 251);
    return gn_tls_cert_make(&cert, gn_alloc_default(), (const char *[]){"localhost"}, 1, now, 30) ||
           gn_tls_cert_make(&stranger, gn_alloc_default(), (const char *[]){"alice.test"}, 1, now, 30);
}

static int free_certs(void **)
{
    gn_tls_cert_fini(&cert);
    gn_tls_cert_fini(&stranger);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_echo_returns_every_byte_and_both_sides_close_in_order),
        cmocka_unit_test(a_stream_that_is_opened_with_the_handshake_receives_more_than_its_first_window),
        cmocka_unit_test(each_failed_handshake_names_its_cause),
        cmocka_unit_test(a_resolved_name_connects_and_both_sides_see_the_certificates),
        cmocka_unit_test(closing_delivers_an_ended_stream_despite_loss_and_resets_the_others),
        cmocka_unit_test(closing_waits_for_a_lost_end_of_a_stream),
        cmocka_unit_test(a_close_with_undelivered_data_reports_an_error),
        cmocka_unit_test(a_close_succeeds_only_if_an_ended_stream_survives_the_peers_reset),
        cmocka_unit_test(a_paused_stream_holds_back_only_its_own_sender),
        cmocka_unit_test(paused_streams_count_against_the_limit_and_deliver_before_the_close),
        cmocka_unit_test(ten_thousand_oneway_streams_pass_through_the_limit),
        cmocka_unit_test(a_reset_ends_both_directions_and_a_stop_only_the_writes),
        cmocka_unit_test(an_urgent_stream_overtakes_an_earlier_one),
        cmocka_unit_test(the_newest_datagrams_wait_and_their_size_is_limited),
        cmocka_unit_test(an_idle_client_stays_connected_until_its_peer_is_silent),
        cmocka_unit_test(a_client_notices_a_restarted_server_with_its_next_packet),
        cmocka_unit_test(a_dial_ends_at_its_timeout_or_when_it_is_closed),
        cmocka_unit_test(any_callback_may_make_any_call),
        cmocka_unit_test(each_allocation_may_fail),
    };
    return cmocka_run_group_tests(tests, make_certs, free_certs);
}
