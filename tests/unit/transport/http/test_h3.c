/* tests/unit/transport/http/test_h3.c - HTTP/3, client and server of ours on QUIC under virtual time. */
#include <nghttp3/nghttp3.h>
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/h3_pair.h"
#include "transport/quic/qconn.h"

static struct h3_pair pair; /* too large for some stacks under sanitizers */

static struct h3_pair *start(uint64_t seed)
{
    h3_pair_begin(&pair, seed);
    pair.config.http.server = "test";
    assert_true(h3_pair_start(&pair));
    return &pair;
}

static void a_request_gets_its_answer(void **state)
{
    struct h3_pair *p = start(1);
    (void)state;
    struct h3_pair_ask *a = h3_pair_ask(p, "GET", "/hello", 0, NULL);
    h3_pair_run(p, GN_SECONDS(1));
    assert_int_equal(a->status, 200);
    assert_string_equal(a->body, "Hello, world!");
    assert_string_equal(a->fields, "server: test\ncontent-length: 13\n");
    assert_true(a->ended);
    assert_int_equal(a->err, GN_OK);
    assert_int_equal(p->closed, 1);
    assert_int_equal(p->incomplete, 0);
    assert_int_equal(gn_h3_streams(p->server), 0);
    h3_pair_finish(p);
}

static void bodies_come_back_and_too_long_ones_are_refused(void **state)
{
    struct h3_pair *p = start(2);
    (void)state;
    struct h3_pair_ask *fits = h3_pair_ask(p, "POST", "/echo", 1000, NULL);
    struct h3_pair_ask *long_one = h3_pair_ask(p, "POST", "/echo", 200000, NULL);
    struct h3_pair_ask *ignored = h3_pair_ask(p, "POST", "/ignore", 5000000, NULL);
    h3_pair_run(p, GN_SECONDS(5));
    assert_int_equal(fits->status, 200);
    assert_int_equal(fits->got, 1000);
    assert_int_equal(long_one->status, 413);
    assert_int_equal(ignored->status, 200);
    assert_true(fits->ended && long_one->ended && ignored->ended);
    assert_true(ignored->to_send > 0); /* the client was told to stop */
    assert_int_equal(gn_h3_streams(p->server), 0);
    h3_pair_finish(p);
}

static void long_answers_wait_for_the_client_in_bounded_memory(void **state)
{
    struct h3_pair *p = start(3);
    (void)state;
    p->wanted = 8U << 20;
    struct h3_pair_ask *a = h3_pair_ask(p, "GET", "/stream", 0, NULL);
    h3_pair_run(p, GN_MS(30));
    a->stream.session->type->pause(&a->stream, true);
    h3_pair_run(p, GN_SECONDS(5));
    assert_true(p->produced < 2U << 20); /* the client's window, our send buffer and our queue */
    assert_false(a->ended);
    a->stream.session->type->pause(&a->stream, false);
    h3_pair_run(p, GN_SECONDS(20));
    assert_true(a->ended);
    assert_int_equal(a->err, GN_OK);
    assert_int_equal(a->got, p->wanted);
    assert_true(p->rooms > 10);
    h3_pair_finish(p);
}

static void a_client_that_reads_none_of_many_answers_fills_no_memory(void **state)
{
    struct h3_pair *p = start(14);
    (void)state;
    p->wanted = 32U << 20; /* of all: more than the client has windows for */
    for (unsigned i = 0; i < 50; i++) {
        struct h3_pair_ask *a = h3_pair_ask(p, "GET", "/stream", 0, NULL);
        a->stream.session->type->pause(&a->stream, true);
    }
    h3_pair_run(p, GN_SECONDS(5));
    /* the connection's, and a sixteenth of a buffer and a piece for each */
    assert_in_range(gn_qconn_find(p->quic.side[1].q, p->at[1].id)->unacked, 1U << 20,
                    (1U << 20) + 50 * (16384 + 65536));
    for (unsigned i = 0; i < 50; i++)
        p->asks[i].stream.session->type->pause(&p->asks[i].stream, false);
    h3_pair_run(p, GN_SECONDS(20));
    for (unsigned i = 0; i < 50; i++)
        assert_true(p->asks[i].ended && p->asks[i].err == GN_OK);
    assert_int_equal(gn_qconn_find(p->quic.side[1].q, p->at[1].id)->unacked, 0);
    h3_pair_finish(p);
}

static void a_paused_upload_holds_the_client_back(void **state)
{
    struct h3_pair *p = start(4);
    (void)state;
    p->pause_uploads = true;
    struct h3_pair_ask *a = h3_pair_ask(p, "PUT", "/upload", 4U << 20, NULL);
    h3_pair_run(p, GN_SECONDS(5));
    assert_true(p->received < 100000);
    assert_true(a->to_send > 2U << 20);
    p->pause_uploads = false;
    gn_exchange_pause(p->upload, false);
    h3_pair_run(p, GN_SECONDS(20));
    assert_int_equal(p->received, 4U << 20);
    assert_int_equal(a->status, 201);
    assert_true(a->ended);
    h3_pair_finish(p);
}

static void many_requests_share_a_connection_that_loses_packets(void **state)
{
    struct h3_pair *p = start(5);
    (void)state;
    p->quic.loss = 30;
    for (unsigned round = 0; round < 3; round++) {
        struct h3_pair_ask *asks[50];
        for (size_t i = 0; i < 50; i++)
            asks[i] = h3_pair_ask(p, "POST", "/echo", 1 + i * 20, NULL);
        h3_pair_run(p, GN_SECONDS(10));
        for (size_t i = 0; i < 50; i++) {
            assert_int_equal(asks[i]->status, 200);
            assert_int_equal(asks[i]->got, 1 + i * 20);
        }
    }
    assert_int_equal(p->requests, 150);
    assert_int_equal(p->incomplete, 0);
    h3_pair_finish(p);
}

static void a_request_that_is_taken_back_ends_its_exchange(void **state)
{
    struct h3_pair *p = start(6);
    (void)state;
    struct h3_pair_ask *upload = h3_pair_ask(p, "PUT", "/upload", 50U << 20, NULL);
    struct h3_pair_ask *late = h3_pair_ask(p, "GET", "/late", 0, NULL);
    h3_pair_run(p, GN_MS(50));
    assert_int_equal(p->requests, 2);
    p->client->type->cancel(&upload->stream);
    p->client->type->cancel(&late->stream);
    h3_pair_run(p, GN_SECONDS(2));
    assert_int_equal(p->closed, 2);
    assert_int_equal(p->incomplete, 2);
    assert_false(upload->ended); /* no callback comes any more */
    struct h3_pair_ask *next = h3_pair_ask(p, "GET", "/hello", 0, NULL);
    h3_pair_run(p, GN_SECONDS(1));
    assert_int_equal(next->status, 200);
    h3_pair_finish(p);
}

static void an_answer_that_is_given_up_is_no_answer(void **state)
{
    struct h3_pair *p = start(7);
    (void)state;
    struct h3_pair_ask *a = h3_pair_ask(p, "GET", "/abort", 0, NULL);
    h3_pair_run(p, GN_SECONDS(1));
    assert_true(a->ended);
    assert_int_equal(a->err, GN_E_CLOSED);
    assert_false(a->untouched);
    assert_int_equal(p->incomplete, 1);
    h3_pair_finish(p);
}

static void a_drain_answers_what_is_under_way_and_hands_back_the_rest(void **state)
{
    struct h3_pair *p = start(8);
    (void)state;
    struct h3_pair_ask *late = h3_pair_ask(p, "GET", "/late", 0, NULL);
    h3_pair_run(p, GN_MS(100));
    gn_h3_drain(p->server, p->quic.now / 1000);
    struct h3_pair_ask *crossing = h3_pair_ask(p, "GET", "/hello", 0, NULL); /* the client has not heard of it */
    h3_pair_run(p, GN_MS(200));
    assert_true(crossing->ended);
    assert_true(crossing->untouched);
    assert_int_equal(p->client->type->capacity(p->client), 0);
    gn_exchange_respond(p->late, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("at last"));
    h3_pair_run(p, GN_MS(200));
    assert_string_equal(late->body, "at last");
    assert_int_equal(late->err, GN_OK);
    gn_h3_sweep(p->server, p->quic.now / 1000, 10000, 10000);
    h3_pair_run(p, GN_SECONDS(1));
    assert_null(p->server); /* closed, with H3_NO_ERROR */
    assert_int_equal(p->quic.side[0].last[GN_QENGINE_CLOSED].app_error, 0x100);
    assert_true(p->client->type->is_over(p->client));
    h3_pair_finish(p);
}

/* It resets them, stops their answers, or makes us reset them. */
static void a_client_that_takes_back_a_thousand_requests_is_sent_away(void **state)
{
    static const struct {
        const char *path;
        size_t body;
    } cases[] = {{"/late", 10}, {"/late", 0}, {"malformed", 10}};
    (void)state;
    for (size_t c = 0; c < GN_ARRAY_LEN(cases); c++) {
        struct h3_pair *p = start(9);
        for (unsigned i = 0; i < 60 && p->server; i++) {
            p->asks_len = 0;
            for (unsigned j = 0; j < 50; j++)
                (void)h3_pair_ask(p, "PUT", cases[c].path, cases[c].body, NULL);
            h3_pair_run(p, GN_MS(15));
            for (unsigned j = 0; j < 50; j++)
                if (!p->asks[j].ended)
                    p->client->type->cancel(&p->asks[j].stream);
            h3_pair_run(p, GN_MS(45));
        }
        assert_null(p->server);
        /* A later version of nghttp3 closes the connection after the first malformed request. */
        const bool ends_early = !GN_COMPAT_BUILT_IN && strcmp(cases[c].path, "malformed") == 0;

        assert_int_equal(p->quic.side[0].last[GN_QENGINE_CLOSED].app_error,
                         ends_early ? NGHTTP3_H3_MESSAGE_ERROR : NGHTTP3_H3_EXCESSIVE_LOAD);
        h3_pair_finish(p);
    }
}

static void silence_ends_requests_and_answers(void **state)
{
    struct h3_pair *p = start(10);
    (void)state;
    p->wanted = 8U << 20;
    struct h3_pair_ask *upload = h3_pair_ask(p, "PUT", "/upload", 10, NULL);
    upload->streamed = false; /* its body never comes */
    struct h3_pair_ask *download = h3_pair_ask(p, "GET", "/stream", 0, NULL);
    h3_pair_run(p, GN_MS(30));
    download->stream.session->type->pause(&download->stream, true);
    for (unsigned i = 0; i < 2; i++) { /* The first sweep finds the last acknowledgements. */
        h3_pair_run(p, GN_SECONDS(1));
        gn_h3_sweep(p->server, p->quic.now / 1000, 1000, 1000);
    }
    h3_pair_run(p, GN_SECONDS(1));
    assert_int_equal(upload->status, 408);
    assert_true(download->ended);
    assert_int_equal(download->err, GN_E_CLOSED);
    assert_int_equal(p->closed, 2);
    h3_pair_finish(p);
}

static void run_with_sweeps(struct h3_pair *p, unsigned seconds)
{
    for (unsigned i = 0; i < 4 * seconds; i++) {
        h3_pair_run(p, GN_MS(250));
        gn_h3_sweep(p->server, p->quic.now / 1000, 2000, 2000);
    }
}

/* QUIC's buffer holds the whole urgent response, which then needs eight seconds on the line. */
static void a_response_that_waits_for_its_turn_does_not_time_out(void **)
{
    static const uint8_t body[400000];
    struct h3_pair *p = &pair;
    h3_pair_begin(p, 22);
    p->quic.rate = 50;
    assert_true(h3_pair_start(p));
    p->wanted = 32U << 20;
    struct h3_pair_ask *urgent = h3_pair_ask(p, "GET", "/late", 0, (const char *const[]){"priority", "u=0", NULL});
    h3_pair_run(p, GN_MS(200));
    gn_exchange_respond(p->late, 200, (struct gn_http_headers){}, gn_slice_of(body, sizeof body));
    struct h3_pair_ask *waiting = h3_pair_ask(p, "GET", "/stream", 0, NULL);
    run_with_sweeps(p, 3);
    const size_t got = waiting->got;
    run_with_sweeps(p, 3);
    assert_false(urgent->ended || waiting->ended);
    assert_int_equal(waiting->got, got);
    run_with_sweeps(p, 8);
    assert_int_equal(urgent->got, sizeof body);
    assert_true(waiting->got > got && !waiting->ended);
    assert_int_equal(p->incomplete, 0);
    h3_pair_finish(p);
}

/* Starts an event stream on a line of 10 Mbit/s. The test then writes to p->late. */
static struct h3_pair_ask *start_event_stream(struct h3_pair *p, uint64_t seed)
{
    const struct gn_http_header type = gn_http_header_of("Content-Type", "text/event-stream; charset=utf-8");
    h3_pair_begin(p, seed);
    p->quic.rate = 1250;
    assert_true(h3_pair_start(p));
    p->wanted = 32U << 20;
    struct h3_pair_ask *events = h3_pair_ask(p, "GET", "/late", 0, NULL);
    h3_pair_run(p, GN_MS(200));
    assert_int_equal(gn_exchange_start(p->late, 200, (struct gn_http_headers){&type, 1}, GN_EXCHANGE_UNKNOWN), GN_OK);
    return events;
}

static void an_event_stream_advances_during_an_urgent_download(void **)
{
    static const uint8_t event[20000];
    struct h3_pair *p = &pair;
    const struct h3_pair_ask *events = start_event_stream(p, 25);
    const struct h3_pair_ask *urgent =
        h3_pair_ask(p, "GET", "/stream", 0, (const char *const[]){"priority", "u=0", NULL});
    h3_pair_run(p, GN_SECONDS(1));
    for (size_t i = 1; i <= 3; i++) {
        assert_int_equal(gn_exchange_write(p->late, gn_slice_of(event, sizeof event)), GN_OK);
        h3_pair_run(p, GN_MS(500));
        assert_int_equal(events->got, i * sizeof event);
    }
    assert_true(urgent->got > 2000000 && !urgent->ended);
    h3_pair_finish(p);
}

static void a_busy_event_stream_takes_turns_beside_a_paused_urgent_download(void **)
{
    static uint8_t backlog[8U << 20];
    struct h3_pair *p = &pair;
    const struct h3_pair_ask *events = start_event_stream(p, 26);
    struct h3_pair_ask *urgent = h3_pair_ask(p, "GET", "/stream", 0, (const char *const[]){"priority", "u=0", NULL});
    assert_int_equal(gn_exchange_write(p->late, gn_slice_of(backlog, sizeof backlog)), GN_OK);
    run_with_sweeps(p, 1);
    p->client->type->pause(&urgent->stream, true);
    h3_pair_run(p, GN_SECONDS(1));
    const struct h3_pair_ask *small = h3_pair_ask(p, "GET", "/hello", 0, NULL);
    h3_pair_run(p, GN_MS(500));
    assert_string_equal(small->body, "Hello, world!");
    assert_in_range(events->got, 1000000, sizeof backlog - 1);
    assert_false(urgent->ended);
    h3_pair_finish(p);
}

static void an_unread_response_times_out_beside_others(void **)
{
    struct h3_pair *p = start(23);
    p->wanted = 32U << 20;
    struct h3_pair_ask *unread = h3_pair_ask(p, "GET", "/stream", 0, NULL);
    h3_pair_run(p, GN_MS(30));
    p->client->type->pause(&unread->stream, true);
    for (unsigned i = 0; i < 5; i++) {
        (void)h3_pair_ask(p, "GET", "/hello", 0, NULL);
        run_with_sweeps(p, 1);
    }
    assert_int_equal(p->incomplete, 1);
    h3_pair_finish(p);
}

static void a_cancellation_takes_effect_during_a_download(void **)
{
    struct h3_pair *p = &pair;
    h3_pair_begin(p, 24);
    p->quic.rate = 1250;
    assert_true(h3_pair_start(p));
    p->wanted = 32U << 20;
    struct h3_pair_ask *download = h3_pair_ask(p, "GET", "/stream", 0, (const char *const[]){"priority", "u=0", NULL});
    h3_pair_run(p, GN_SECONDS(1));
    const uint64_t before = p->quic.bytes[0] + p->quic.bytes[1];
    p->client->type->cancel(&download->stream);
    struct h3_pair_ask *next = h3_pair_ask(p, "GET", "/hello", 0, NULL);
    h3_pair_run(p, GN_SECONDS(2));
    assert_string_equal(next->body, "Hello, world!");
    assert_in_range(p->quic.bytes[0] + p->quic.bytes[1] - before, 1, 100000);
    h3_pair_finish(p);
}

static void a_client_that_ignores_a_reset_does_not_keep_the_handler(void **state)
{
    struct h3_pair *p = start(10);
    (void)state;
    p->wanted = 8U << 20;
    (void)h3_pair_ask(p, "GET", "/stream", 0, NULL);
    h3_pair_run(p, GN_MS(30));
    p->quic.cut[0] = true;
    for (unsigned i = 0; i < 3; i++) {
        h3_pair_run(p, GN_SECONDS(2));
        gn_h3_sweep(p->server, p->quic.now / 1000, 1000, 1000);
    }
    assert_int_equal(p->closed, 1);
    h3_pair_finish(p);
}

static void priorities_of_closed_streams_occupy_no_memory(void **state)
{
    struct h3_pair *p = &pair;
    struct gn_failing_alloc memory;
    int64_t control = 0, stream = 0;
    (void)state;
    gn_failing_alloc_init(&memory, 0);
    h3_pair_begin(p, 12);
    p->raw = true;
    p->config.http.alloc = &memory.alloc;
    assert_true(h3_pair_start(p));
    struct quic_side *client = &p->quic.side[0];
    assert_int_equal(gn_qengine_stream_open_oneway(client->q, &control, client->conn), GN_OK);
    assert_int_equal(gn_qengine_stream_write(client->q, client->conn, control, gn_slice_of("\0\4\0", 3), false), GN_OK);
    for (unsigned i = 0; i < 1000; i++) {
        assert_int_equal(gn_qengine_stream_open(client->q, &stream, client->conn), GN_OK);
        assert_int_equal(gn_qengine_stream_finish(client->q, client->conn, stream), GN_OK);
        h3_pair_run(p, GN_MS(100));
        const uint8_t update[] = {0x80, 0x0f, 0x07, 0, 5, (uint8_t)(0x40 | stream >> 8), (uint8_t)stream,
                                  'u',  '=',  '1'};
        assert_int_equal(
            gn_qengine_stream_write(client->q, client->conn, control, gn_slice_of(update, sizeof update), false),
            GN_OK);
    }
    assert_in_range(memory.bytes, 0, 100000);
    h3_pair_finish(p);
}

static void heads_of_http3_have_limits(void **state)
{
    static char value[20000];
    const char *const extra[] = {"x-long", value, NULL, NULL};
    struct h3_pair *p = start(11);
    (void)state;
    memset(value, 'a', sizeof value - 1);
    struct h3_pair_ask *a = h3_pair_ask(p, "GET", "/hello", 0, extra);
    memset(value + 1, 0, 1);
    value[0] = '/';
    memset(value, 'b', 9000);
    value[0] = '/';
    value[9000] = 0;
    struct h3_pair_ask *b = h3_pair_ask(p, "GET", value, 0, NULL);
    h3_pair_run(p, GN_SECONDS(2));
    if (GN_COMPAT_BUILT_IN)
        assert_int_equal(a->status, 431);
    else /* A later version of nghttp3 resets the stream itself. */
        assert_true(a->ended && a->err != GN_OK);
    assert_int_equal(b->status, 414);
    h3_pair_finish(p);
}

static void a_head_request_gets_a_length_and_no_body(void **state)
{
    struct h3_pair *p = start(12);
    (void)state;
    struct h3_pair_ask *a = h3_pair_ask(p, "HEAD", "/hello", 0, NULL);
    h3_pair_run(p, GN_SECONDS(1));
    assert_int_equal(a->status, 200);
    assert_non_null(strstr(a->fields, "content-length: 13\n"));
    assert_int_equal(a->got, 0);
    assert_int_equal(a->err, GN_OK);
    h3_pair_finish(p);
}

static void interim_answers_come_first(void **state)
{
    static const char *const polite[] = {"expect", "100-continue", NULL};
    const struct gn_http_header link = gn_http_header_of("link", "</a.css>; rel=preload");
    struct h3_pair *p = start(21);
    (void)state;
    struct h3_pair_ask *echo = h3_pair_ask(p, "POST", "/echo", 5, polite);
    struct h3_pair_ask *ignore = h3_pair_ask(p, "POST", "/ignore", 5, polite);
    struct h3_pair_ask *late = h3_pair_ask(p, "GET", "/late", 0, NULL);
    h3_pair_run(p, GN_MS(200));
    assert_int_equal(echo->interim, 100);
    assert_int_equal(echo->got, 5);
    assert_int_equal(ignore->interim, 0);
    assert_int_equal(ignore->status, 200);
    assert_int_equal(gn_exchange_inform(p->late, 103, (struct gn_http_headers){&link, 1}), GN_OK);
    h3_pair_run(p, GN_MS(200));
    assert_int_equal(late->interim, 103);
    assert_int_equal(late->status, 0);
    gn_exchange_respond(p->late, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("at last"));
    h3_pair_run(p, GN_MS(200));
    assert_string_equal(late->body, "at last");
    h3_pair_finish(p);
}

/* 40 kilobytes of references to the longest fields of QPACK's static table. */
static void cheap_heads_that_mean_megabytes_end_the_connection(void **state)
{
    static uint8_t bytes[40005] = {1, 0x80, 0, 0x9c, 0x40}; /* HEADERS, 40,000 bytes */
    const struct quic_side *me = &pair.quic.side[0];
    int64_t id;
    (void)state;
    h3_pair_begin(&pair, 22);
    pair.raw = true;
    assert_true(h3_pair_start(&pair));
    assert_int_equal(gn_qengine_stream_open(me->q, &id, me->conn), GN_OK);
    memset(bytes + 7, 0xfe, sizeof bytes - 7); /* x-xss-protection: 1; mode=block */
    assert_int_equal(gn_qengine_stream_write(me->q, me->conn, id, gn_slice_of(bytes, sizeof bytes), true), GN_OK);
    h3_pair_run(&pair, GN_SECONDS(1));
    /* A later version of nghttp3 stops decoding at the limit, so it only resets the stream. */
    const enum gn_qengine_event_type refusal = GN_COMPAT_BUILT_IN ? GN_QENGINE_CLOSED : GN_QENGINE_STREAM_RESET;

    assert_int_equal(me->events[refusal], 1);
    assert_int_equal(me->last[refusal].app_error, NGHTTP3_H3_EXCESSIVE_LOAD);
    assert_int_equal(pair.requests, 0);
    h3_pair_finish(&pair);
}

static void an_answer_304_has_no_body(void **state)
{
    struct h3_pair *p = start(13);
    (void)state;
    struct h3_pair_ask *a = h3_pair_ask(p, "GET", "/late", 0, NULL);
    h3_pair_run(p, GN_SECONDS(1));
    gn_exchange_respond(p->late, 304, (struct gn_http_headers){NULL, 0}, gn_slice_str("text"));
    h3_pair_run(p, GN_SECONDS(1));
    assert_int_equal(a->status, 304);
    assert_int_equal(a->got, 0);
    assert_true(a->ended);
    assert_int_equal(a->err, GN_OK);
    h3_pair_finish(p);
}

static size_t bytes_of_first_responses(const struct h3_pair *p, size_t count)
{
    size_t sum = 0;
    for (size_t i = 0; i < count; i++)
        sum += p->asks[i].got;
    return sum;
}

/* Returns how many bytes of eight downloads arrive while a response of 300 kB is awaited, at 10 Mbit/s and 40 ms. */
static size_t bytes_ahead_of_a_response(const char *priority)
{
    static const uint8_t body[300000];
    h3_pair_begin(&pair, 21);
    pair.quic.rate = 1250;
    pair.quic.delay = GN_MS(20);
    assert_true(h3_pair_start(&pair));
    struct h3_pair *p = &pair;
    p->wanted = 32U << 20;
    for (unsigned i = 0; i < 8; i++)
        (void)h3_pair_ask(p, "GET", "/stream", 0, NULL);
    struct h3_pair_ask *a = h3_pair_ask(p, "GET", "/late", 0, (const char *const[]){"priority", priority, NULL});
    h3_pair_run(p, GN_SECONDS(2));
    const size_t before = bytes_of_first_responses(p, 8);
    gn_exchange_respond(p->late, 200, (struct gn_http_headers){}, gn_slice_of(body, sizeof body));
    for (unsigned i = 0; i < 1000 && !a->ended; i++)
        h3_pair_run(p, GN_MS(10));
    assert_int_equal(a->got, sizeof body);
    const size_t ahead = bytes_of_first_responses(p, 8) - before;
    h3_pair_finish(p);
    return ahead;
}

static void an_urgent_response_overtakes_others_and_equal_ones_take_turns(void **)
{
    assert_in_range(bytes_ahead_of_a_response("u=1"), 0, 100000);
    assert_in_range(bytes_ahead_of_a_response("u=3"), 1500000, 3500000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_gets_its_answer),
        cmocka_unit_test(bodies_come_back_and_too_long_ones_are_refused),
        cmocka_unit_test(long_answers_wait_for_the_client_in_bounded_memory),
        cmocka_unit_test(a_client_that_reads_none_of_many_answers_fills_no_memory),
        cmocka_unit_test(a_paused_upload_holds_the_client_back),
        cmocka_unit_test(many_requests_share_a_connection_that_loses_packets),
        cmocka_unit_test(a_request_that_is_taken_back_ends_its_exchange),
        cmocka_unit_test(an_answer_that_is_given_up_is_no_answer),
        cmocka_unit_test(a_drain_answers_what_is_under_way_and_hands_back_the_rest),
        cmocka_unit_test(a_client_that_takes_back_a_thousand_requests_is_sent_away),
        cmocka_unit_test(silence_ends_requests_and_answers),
        cmocka_unit_test(heads_of_http3_have_limits),
        cmocka_unit_test(a_head_request_gets_a_length_and_no_body),
        cmocka_unit_test(an_answer_304_has_no_body),
        cmocka_unit_test(a_response_that_waits_for_its_turn_does_not_time_out),
        cmocka_unit_test(an_event_stream_advances_during_an_urgent_download),
        cmocka_unit_test(a_busy_event_stream_takes_turns_beside_a_paused_urgent_download),
        cmocka_unit_test(an_unread_response_times_out_beside_others),
        cmocka_unit_test(a_cancellation_takes_effect_during_a_download),
        cmocka_unit_test(interim_answers_come_first),
        cmocka_unit_test(cheap_heads_that_mean_megabytes_end_the_connection),
        cmocka_unit_test(a_client_that_ignores_a_reset_does_not_keep_the_handler),
        cmocka_unit_test(an_urgent_response_overtakes_others_and_equal_ones_take_turns),
        cmocka_unit_test(priorities_of_closed_streams_occupy_no_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
