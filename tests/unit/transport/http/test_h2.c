/* tests/unit/transport/http/test_h2.c - the HTTP/2 engine against nghttp2's client. */
#include <string.h>

#include "base/check.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/h2_peer.h"

static struct gn_h2_peer p;

static void start(void)
{
    gn_h2_peer_begin(&p);
    gn_h2_peer_start(&p);
}

static void requests_are_answered_side_by_side(void **state)
{
    (void)state;
    start();
    size_t hello = gn_h2_peer_ask(&p, "GET", "/hello", 0, NULL);
    size_t echo = gn_h2_peer_ask(&p, "POST", "/echo?a=b", 700, NULL);
    size_t head = gn_h2_peer_ask(&p, "HEAD", "/hello", 0, NULL);
    size_t none = gn_h2_peer_ask(&p, "GET", "/nothing", 0, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[hello].status, 200);
    assert_string_equal(p.streams[hello].body, "Hello, world!");
    assert_non_null(strstr(p.streams[hello].fields, "content-length: 13\n"));
    assert_true(p.streams[hello].closed && p.streams[hello].code == 0);
    assert_int_equal(p.streams[echo].got, 700);
    assert_int_equal(p.streams[head].got, 0);
    assert_non_null(strstr(p.streams[head].fields, "content-length: 13\n"));
    assert_true(p.streams[head].closed);
    assert_int_equal(p.streams[none].status, 404);
    assert_int_equal(p.closed, 4);
    assert_int_equal(p.incomplete, 0);
    assert_int_equal(gn_h2_streams(p.server), 0);
    gn_h2_peer_finish(&p);
}

static void a_late_answer_does_not_hold_up_the_others(void **state)
{
    (void)state;
    start();
    size_t late = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    size_t hello = gn_h2_peer_ask(&p, "GET", "/hello", 0, NULL);
    gn_h2_peer_run(&p);
    assert_true(p.streams[hello].closed && !p.streams[late].closed);
    gn_exchange_respond(p.late, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("at last"));
    gn_h2_peer_run(&p);
    assert_string_equal(p.streams[late].body, "at last");
    gn_h2_peer_finish(&p);
}

static void an_answer_304_has_no_body(void **state)
{
    (void)state;
    start();
    size_t i = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    gn_h2_peer_run(&p);
    gn_exchange_respond(p.late, 304, (struct gn_http_headers){NULL, 0}, gn_slice_str("text"));
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].status, 304);
    assert_int_equal(p.streams[i].got, 0);
    assert_true(p.streams[i].closed && p.streams[i].code == 0);
    gn_h2_peer_finish(&p);
}

static void a_client_that_does_not_read_is_waited_for(void **state)
{
    (void)state;
    start();
    p.wanted = 1000000;
    p.hold_windows = true;
    size_t i = gn_h2_peer_ask(&p, "GET", "/stream", 0, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].got, 65535); /* its window */
    assert_true(p.produced <= 65535 + 65536);  /* and our queue: no more is held for it */
    assert_false(p.streams[i].closed);
    p.hold_windows = false;
    assert_int_equal(nghttp2_session_consume(p.client, 1, 65535), 0);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].got, 1000000);
    assert_true(p.streams[i].closed && p.rooms > 5);
    assert_int_equal(p.incomplete, 0);
    gn_h2_peer_finish(&p);
}

static void a_client_that_reads_none_of_many_answers_fills_no_memory(void **state)
{
    (void)state;
    start();
    p.wanted = 6000000;
    p.hold_windows = true;
    for (int i = 0; i < 60; i++)
        (void)gn_h2_peer_ask(&p, "GET", "/stream", 0, NULL);
    gn_h2_peer_run(&p);
    assert_in_range(p.produced, 500000, 65535 + 4 * 65536 + 60 * 10000); /* in pieces of 10,000 */
    p.hold_windows = false;
    for (int32_t i = 0; i < 60; i++)
        assert_int_equal(nghttp2_session_consume(p.client, 2 * i + 1, p.streams[i].got), 0);
    gn_h2_peer_run(&p);
    assert_int_equal(p.produced, 6000000);
    assert_int_equal(p.closed, 60);
    assert_int_equal(p.incomplete, 0);
    gn_h2_peer_finish(&p);
}

static void a_paused_upload_waits_in_the_client(void **state)
{
    (void)state;
    start();
    p.pause_uploads = true;
    size_t i = gn_h2_peer_ask(&p, "PUT", "/upload", 500000, NULL);
    gn_h2_peer_run(&p);
    assert_true(p.received > 0 && p.received < 65536);
    size_t before = p.received;
    gn_exchange_pause(p.upload, false);   /* and it pauses again with the next bytes */
    assert_int_equal(p.received, before); /* nothing comes inside the call */
    gn_h2_peer_run(&p);
    assert_true(p.received > before && p.received < before + 70000);
    p.pause_uploads = false;
    gn_exchange_pause(p.upload, false);
    gn_h2_peer_run(&p);
    assert_int_equal(p.received, 500000);
    assert_true(p.upload_ended);
    assert_int_equal(p.streams[i].status, 204);
    gn_h2_peer_finish(&p);
}

static void uploads_that_wait_do_not_stop_the_others(void **state)
{
    (void)state;
    start();
    p.pause_uploads = true;
    for (int i = 0; i < 60; i++)
        (void)gn_h2_peer_ask(&p, "PUT", "/upload", 100000, NULL);
    gn_h2_peer_run(&p);
    size_t i = gn_h2_peer_ask(&p, "POST", "/echo", 700, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].got, 700);
    gn_h2_peer_finish(&p);
}

/* The last bytes made the handler pause: it does not hear of the end either. */
static void a_paused_upload_does_not_end(void **state)
{
    (void)state;
    start();
    p.pause_uploads = true;
    (void)gn_h2_peer_ask(&p, "PUT", "/upload", 100, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(p.received, 100);
    assert_false(p.upload_ended);
    gn_exchange_pause(p.upload, false);
    assert_false(p.upload_ended); /* nothing comes inside the call */
    gn_h2_peer_run(&p);
    assert_true(p.upload_ended);
    gn_h2_peer_finish(&p);
}

static void bodies_too_long_are_refused(void **state)
{
    static const char *const says[] = {"content-length", "5000", NULL};
    (void)state;
    start();
    size_t known = gn_h2_peer_ask(&p, "POST", "/echo", 5000, says);
    size_t unknown = gn_h2_peer_ask(&p, "POST", "/echo", 5000, NULL);
    size_t huge = gn_h2_peer_ask(&p, "PUT", "/upload", 3000000, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[known].status, 413);
    assert_int_equal(p.streams[unknown].status, 413);
    assert_int_equal(p.streams[huge].status, 413);
    assert_non_null(strstr(p.streams[known].body, "too long"));
    assert_int_equal(p.incomplete, 3);
    assert_false(p.dead);
    gn_h2_peer_finish(&p);
}

/* Section 8.1: an answer before the end of the request; the rest is not wanted, and its window is given back. */
static void an_upload_that_is_not_wanted_is_cut_short_without_harm(void **state)
{
    (void)state;
    start();
    for (int round = 0; round < 30; round++) { /* more than the connection's window in all */
        size_t i = gn_h2_peer_ask(&p, "POST", "/ignore", 10000000, NULL);
        gn_h2_peer_run(&p);
        assert_int_equal(p.streams[i].status, 200);
        assert_true(p.streams[i].closed && p.streams[i].code == NGHTTP2_NO_ERROR);
    }
    size_t i = gn_h2_peer_ask(&p, "PUT", "/upload", 900000, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].status, 204);
    assert_int_equal(p.incomplete, 0);
    gn_h2_peer_finish(&p);
}

/* curl up to 8 reports an error instead of an answer that a reset follows at once. */
static void an_early_answer_is_not_followed_by_a_reset(void **state)
{
    (void)state;
    start();
    p.no_end = true;
    size_t i = gn_h2_peer_ask(&p, "POST", "/ignore", 10, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].status, 200);
    assert_false(p.streams[i].closed);
    assert_int_equal(p.closed, 1); /* its handler need not wait */
    assert_int_equal(p.incomplete, 0);
    p.now_ms = 999;
    gn_h2_sweep(p.server, p.now_ms, 30000, 60000);
    gn_h2_peer_run(&p);
    assert_false(p.streams[i].closed);
    p.now_ms = 1000;
    gn_h2_sweep(p.server, p.now_ms, 30000, 60000);
    gn_h2_peer_run(&p);
    assert_true(p.streams[i].closed && p.streams[i].code == NGHTTP2_NO_ERROR);
    gn_h2_peer_finish(&p);
}

static void a_body_after_the_answer_is_dropped_up_to_a_limit(void **state)
{
    (void)state;
    gn_h2_peer_begin(&p);
    p.config.http.drop_max = 300000;
    gn_h2_peer_start(&p);
    size_t all = gn_h2_peer_ask(&p, "POST", "/ignore", 300000, NULL); /* several windows */
    size_t more = gn_h2_peer_ask(&p, "POST", "/ignore", 900000, NULL);
    gn_h2_peer_run(&p);
    assert_true(p.streams[all].closed && p.streams[all].to_send == 0);
    assert_true(p.streams[more].closed && p.streams[more].to_send > 400000);
    gn_h2_peer_finish(&p);
}

static void malformed_requests_are_refused(void **state)
{
    static char long_path[9000], long_value[20000];
    memset(long_path, '/', sizeof long_path - 1);
    memset(long_value, 'v', sizeof long_value - 1);
    const char *const fat[] = {"x", long_value, NULL};
    static const char *const two_hosts[] = {":authority", "a", "host", "b", NULL};
    static const char *const bad_host[] = {":authority", "a b", NULL};
    static const char *const no_host[] = {":authority", "", NULL};
    static const char *const only_host[] = {"host", "b:81", NULL};
    const struct {
        const char *method, *path;
        const char *const *extra;
        unsigned status; /* 0: the stream is reset */
    } cases[] = {
        {"GET", "/hello", fat, 431},       {"GET", long_path, NULL, 414},
        {"GET", "/a b", NULL, 0}, /* nghttp2 refuses it */
        {"GET", "/%zz", NULL, 400},        {"GET", "http://a/", NULL, 0},
        {"GET", "/hello", two_hosts, 400}, {"GET", "/hello", bad_host, 0},
        {"GET", "/hello", no_host, 0},     {"GET", "/hello", only_host, 200},
    };
    (void)state;
    for (size_t c = 0; c < GN_ARRAY_LEN(cases); c++) {
        start();
        size_t i = gn_h2_peer_ask(&p, cases[c].method, cases[c].path, 0, cases[c].extra);
        gn_h2_peer_run(&p);
        assert_int_equal(p.streams[i].status, cases[c].status);
        assert_true(p.streams[i].closed);
        assert_int_equal(p.requests, cases[c].status == 200);
        gn_h2_peer_finish(&p);
    }
    assert_string_equal(p.host, "b:81");
}

static void fields_that_http2_forbids_reset_the_stream(void **state)
{
    static const char *const cases[][3] = {{"connection", "close", NULL}, {"transfer-encoding", "chunked", NULL},
                                           {"te", "gzip", NULL},          {"bad name", "x", NULL},
                                           {"x", "a\nb", NULL},           {"content-length", "12x", NULL}};
    (void)state;
    for (size_t c = 0; c < GN_ARRAY_LEN(cases); c++) {
        start();
        size_t i = gn_h2_peer_ask(&p, "GET", "/hello", 0, cases[c]);
        gn_h2_peer_run(&p);
        assert_true(p.streams[i].closed && p.streams[i].code == NGHTTP2_PROTOCOL_ERROR);
        assert_int_equal(p.requests, 0);
        gn_h2_peer_finish(&p);
    }
}

static void a_reset_by_the_client_ends_the_exchange(void **state)
{
    (void)state;
    start();
    (void)gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(nghttp2_submit_rst_stream(p.client, NGHTTP2_FLAG_NONE, 1, NGHTTP2_CANCEL), 0);
    gn_h2_peer_run(&p);
    assert_int_equal(p.incomplete, 1);
    assert_null(p.late);
    gn_h2_peer_finish(&p);
}

static void a_request_that_is_reset_in_the_same_breath_reaches_no_handler(void **state)
{
    /* GET / on stream 1 and its RST_STREAM, GET / on stream 3 */
    static const uint8_t frames[] = "\0\0\x06\x01\x05\0\0\0\x01\x82\x86\x84\x01\x01"
                                    "a\0\0\x04\x03\0\0\0\0\x01\0\0\0\x08"
                                    "\0\0\x06\x01\x05\0\0\0\x03\x82\x86\x84\x01\x01"
                                    "a";
    (void)state;
    start();
    assert_int_equal(gn_h2_read(p.server, gn_slice_of(frames, sizeof frames - 1), 0), GN_OK);
    assert_int_equal(p.requests, 1);
    assert_int_equal(gn_h2_streams(p.server), 1);
    assert_int_equal(p.incomplete, 0);
    gn_h2_peer_finish(&p);
}

/* CVE-2023-44487: requests that the client resets at once, for ever. CVE-2025-8671: that it makes us reset. */
static void rapid_resets_end_the_connection(void **state)
{
    /* POST /late of one byte, and four bytes more: of RST_STREAM, or DATA */
    static const uint8_t frames[] = "\0\0\x10\x01\x04\0\0\0\0\x83\x86\x04\x05/late\x01\x01"
                                    "a\x0f\x0d\x01"
                                    "1\0\0\x04\0\0\0\0\0\0\0\0\0\x08";
    static const uint8_t types[] = {NGHTTP2_RST_STREAM, NGHTTP2_DATA};
    uint8_t bytes[sizeof frames - 1];
    (void)state;
    for (size_t t = 0; t < GN_ARRAY_LEN(types); t++) {
        start();
        memcpy(bytes, frames, sizeof bytes);
        bytes[28] = types[t];
        for (uint32_t i = 0; i < 3000 && !p.dead; i++) {
            struct gn_buffer out = {0};
            gn_store_u32(bytes + 5, 2 * i + 1);
            gn_store_u32(bytes + 30, 2 * i + 1);
            p.err = gn_h2_read(p.server, gn_slice_of(bytes, sizeof bytes), 0);
            if (!p.err)
                p.err = gn_h2_write(p.server, &out, 1 << 20, 0);
            gn_buffer_fini(&out, p.config.http.alloc);
            p.dead = p.err || gn_h2_is_over(p.server);
        }
        assert_true(p.dead);
        assert_in_range(p.requests, 1000, 1999);
        gn_h2_peer_finish(&p);
    }
}

static void a_client_that_waits_for_100_hears_it(void **state)
{
    static const char *const polite[] = {"expect", "100-continue", "content-length", "5", NULL};
    static const char *const odd[] = {"expect", "a wonder", "content-length", "5", NULL};
    (void)state;
    start();
    p.no_end = true;
    size_t echo = gn_h2_peer_ask(&p, "POST", "/echo", 0, polite);
    size_t ignore = gn_h2_peer_ask(&p, "POST", "/ignore", 0, polite);
    size_t wonder = gn_h2_peer_ask(&p, "POST", "/echo", 0, odd);
    gn_h2_peer_run(&p);
    assert_string_equal(p.streams[echo].fields, ":status: 100\n");
    assert_int_equal(p.streams[ignore].status, 200);
    assert_null(strstr(p.streams[ignore].fields, ":status: 100"));
    assert_int_equal(p.streams[wonder].status, 417);
    p.no_end = false;
    p.streams[echo].to_send = 5;
    assert_int_equal(nghttp2_session_resume_data(p.client, 1), 0);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[echo].status, 200);
    assert_string_equal(p.streams[echo].body, "xxxxx");
    gn_h2_peer_finish(&p);
}

static void early_hints_come_before_the_answer(void **state)
{
    const struct gn_http_header link = gn_http_header_of("link", "</a.css>; rel=preload");
    (void)state;
    start();
    size_t i = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    gn_h2_peer_run(&p);
    for (int n = 0; n < 100; n++) /* a few of them: nobody fills our memory with the rest */
        assert_int_equal(gn_exchange_inform(p.late, 103, (struct gn_http_headers){&link, 1}), GN_OK);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].status, 103);
    assert_non_null(strstr(p.streams[i].fields, "link: </a.css>; rel=preload\n"));
    gn_exchange_respond(p.late, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("at last"));
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].status, 200);
    assert_string_equal(p.streams[i].body, "at last");
    gn_h2_peer_finish(&p);
}

static void oversized_response_fields_reset_only_their_stream(void **state)
{
    static char text[70000];
    memset(text, 'v', sizeof text - 1);
    const struct gn_http_header field = gn_http_header_of("x-large", text);
    const struct gn_http_headers large = {&field, 1};
    (void)state;
    start();
    const size_t failed = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    gn_h2_peer_run(&p);
    gn_exchange_respond(p.late, 200, large, gn_slice_str("body"));
    gn_h2_peer_run(&p);
    assert_true(p.streams[failed].closed);
    assert_int_equal(p.streams[failed].code, NGHTTP2_INTERNAL_ERROR);
    assert_int_equal(p.incomplete, 1);
    const size_t hinted = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(gn_exchange_inform(p.late, 103, large), GN_OK); /* The final response does not need it. */
    gn_exchange_respond(p.late, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("body"));
    gn_h2_peer_run(&p);
    assert_string_equal(p.streams[hinted].body, "body");
    gn_h2_peer_finish(&p);
}

/* Reads HEADERS of these bytes and `more` times one that stands in the table of HPACK. */
static void read_head(uint32_t id, uint8_t flags, const void *bytes, size_t len, size_t more)
{
    static uint8_t frame[9 + 8000];
    gn_store_u32(frame, (uint32_t)(len + more) << 8 | NGHTTP2_HEADERS);
    frame[4] = flags | NGHTTP2_FLAG_END_HEADERS;
    gn_store_u32(frame + 5, id);
    memcpy(frame + 9, bytes, len);
    memset(frame + 9 + len, 0xbe, more);
    assert_int_equal(gn_h2_read(p.server, gn_slice_of(frame, 9 + len + more), 0), GN_OK);
}

/* A field of 3,900 bytes, and thousands of references to it, a byte each: in heads, or behind bodies. */
static void cheap_heads_that_mean_megabytes_end_the_connection(void **state)
{
    static const uint8_t get[] = {0x82, 0x86, 0x84, 0x01, 0x01, 'a'};
    static uint8_t first[sizeof get + 6 + 3900];
    memcpy(first, get, sizeof get);
    memcpy(first + sizeof get, "\x40\x01\x61\x7f\xbd\x1d", 6); /* "a" and its 3,900 bytes */
    memset(first + sizeof get + 6, 'z', 3900);
    (void)state;
    for (unsigned trailers = 0; trailers < 2; trailers++) {
        start();
        read_head(1, NGHTTP2_FLAG_END_STREAM, first, sizeof first, 0);
        for (uint32_t id = 3; id < 9; id += 2) {
            read_head(id, trailers ? 0 : NGHTTP2_FLAG_END_STREAM, get, sizeof get, trailers ? 0 : 4000);
            if (trailers)
                read_head(id, NGHTTP2_FLAG_END_STREAM, "", 0, 4000);
        }
        gn_h2_peer_run(&p);
        assert_true(p.dead && p.goaway);
        assert_int_equal(p.goaway_code, NGHTTP2_ENHANCE_YOUR_CALM);
        assert_int_equal(p.requests, trailers ? 2 : 1);
        gn_h2_peer_finish(&p);
    }
}

/* An allocator for nghttp2, which the sanitizers do not instrument. It never reuses a block, and overwrites freed ones.
 * The size of each block is stored in the unit before it. */
static union {
    size_t size;
    max_align_t alignment;
} heap[32768];
static size_t heap_used;

static size_t block_size(const void *block)
{
    return block ? heap[(size_t)((const uint8_t *)block - (const uint8_t *)heap) / sizeof *heap - 1].size : 0;
}

static void *calloc_fresh(void *ctx, size_t n, size_t size)
{
    const size_t at = heap_used;
    (void)ctx;
    heap_used += 2 + n * size / sizeof *heap;
    GN_CHECK(heap_used <= GN_ARRAY_LEN(heap));
    heap[at].size = n * size;
    return &heap[at + 1];
}

static void free_by_overwriting(void *ctx, void *block)
{
    (void)ctx;
    if (block)
        memset(block, 0xdd, block_size(block));
}

static void *realloc_fresh(void *ctx, void *block, size_t size)
{
    void *moved = calloc_fresh(ctx, 1, size);
    if (block)
        memcpy(moved, block, size < block_size(block) ? size : block_size(block));
    free_by_overwriting(ctx, block);
    return moved;
}

/* RFC 9218 section 7.1 allows PRIORITY_UPDATE before its request. nghttp2 1.52 then keeps the freed stream in its list
 * of idle streams, and frees it again once that list has more than 100 entries. */
static void priorities_announced_before_cancelled_requests_do_no_harm(void **state)
{
    uint8_t update[] = {0, 0, 7, NGHTTP2_PRIORITY_UPDATE, 0, 0, 0, 0, 0, 0, 0, 0, 0, 'u', '=', '1'};
    uint8_t reset[] = {0, 0, 4, NGHTTP2_RST_STREAM, 0, 0, 0, 0, 0, 0, 0, 0, NGHTTP2_CANCEL};
    static const uint8_t get[] = {0x82, 0x86, 0x84, 0x01, 0x01, 'a'};
    static const struct gn_alloc library = {calloc_fresh, realloc_fresh, free_by_overwriting, NULL};
    (void)state;
    gn_h2_peer_begin(&p);
    p.config.library = &library;
    gn_h2_peer_start(&p);
    for (uint32_t i = 0; i < 300; i++) {
        gn_store_u32(update + 9, 2 * i + 1);
        gn_store_u32(reset + 5, 2 * i + 1);
        assert_int_equal(gn_h2_read(p.server, gn_slice_of(update, sizeof update), 0), GN_OK);
        read_head(2 * i + 1, NGHTTP2_FLAG_END_STREAM, get, sizeof get, 0);
        assert_int_equal(gn_h2_read(p.server, gn_slice_of(reset, sizeof reset), 0), GN_OK);
        assert_int_equal(p.requests, i + 1);
    }
    gn_h2_peer_run(&p);
    assert_false(p.dead || p.goaway);
    gn_h2_peer_finish(&p);
}

/* RFC 9218 section 5. */
static void the_priority_field_orders_the_responses(void **state)
{
    static const char *const urgent[] = {"priority", "u=0", NULL};
    const uint8_t *data;
    ssize_t n;
    (void)state;
    start();
    (void)gn_h2_peer_ask(&p, "GET", "/hello", 0, NULL);
    (void)gn_h2_peer_ask(&p, "GET", "/hello", 0, urgent);
    while ((n = nghttp2_session_mem_send(p.client, &data)) > 0)
        assert_int_equal(gn_h2_read(p.server, gn_slice_of(data, (size_t)n), 0), GN_OK);
    struct gn_buffer out = {0};
    do {
        gn_buffer_clear(&out, p.config.http.alloc);
        assert_int_equal(gn_h2_write(p.server, &out, 1, 0), GN_OK);
        assert_true(out.len > 9);
    } while (gn_buffer_slice(&out).data[3] != NGHTTP2_DATA);
    assert_int_equal(gn_load_u32(gn_buffer_slice(&out).data + 5), 3);
    gn_buffer_fini(&out, p.config.http.alloc);
    gn_h2_peer_finish(&p);
}

/* Passes on all frames of the client, but only about one DATA frame of the server. */
static void carry_one_frame(void)
{
    struct gn_buffer out = {0};
    const uint8_t *data;
    ssize_t n;
    while ((n = nghttp2_session_mem_send(p.client, &data)) > 0)
        assert_int_equal(gn_h2_read(p.server, gn_slice_of(data, (size_t)n), p.now_ms), GN_OK);
    assert_int_equal(gn_h2_write(p.server, &out, 16384, p.now_ms), GN_OK);
    assert_int_equal(nghttp2_session_mem_recv(p.client, gn_buffer_slice(&out).data, out.len), out.len);
    gn_buffer_fini(&out, p.config.http.alloc);
}

/* Starts a download that never waits for the client's windows. */
static size_t start_endless_download(const char *priority)
{
    p.wanted = 1U << 30;
    const size_t i = gn_h2_peer_ask(&p, "GET", "/stream", 0, (const char *const[]){"priority", priority, NULL});
    carry_one_frame();
    assert_int_equal(nghttp2_session_set_local_window_size(p.client, 0, 0, 1 << 30), 0);
    assert_int_equal(nghttp2_session_set_local_window_size(p.client, 0, (int32_t)(2 * i + 1), 1 << 30), 0);
    return i;
}

static void a_response_that_waits_for_its_turn_does_not_time_out(void **)
{
    static const uint8_t body[100000];
    start();
    p.hold_windows = true;
    const size_t unread = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    gn_h2_peer_run(&p);
    gn_exchange_respond(p.late, 200, (struct gn_http_headers){}, gn_slice_of(body, sizeof body));
    gn_h2_peer_run(&p);
    const size_t urgent = start_endless_download("u=0");
    const size_t waiting = gn_h2_peer_ask(&p, "GET", "/hello", 0, NULL);
    for (; p.now_ms < 300; p.now_ms += 10) {
        carry_one_frame();
        gn_h2_sweep(p.server, p.now_ms, 30, 60);
    }
    assert_true(p.streams[unread].closed && p.streams[unread].code == NGHTTP2_CANCEL);
    assert_false(p.streams[urgent].closed || p.streams[waiting].closed);
    assert_int_equal(p.streams[waiting].got, 0);

    p.now_ms += 60; /* Now the client reads nothing at all. */
    gn_h2_sweep(p.server, p.now_ms, 30, 60);
    gn_h2_peer_run(&p);
    assert_true(p.streams[waiting].closed && p.streams[waiting].code == NGHTTP2_CANCEL);
    gn_h2_peer_finish(&p);
}

static void a_tunnel_advances_during_an_urgent_download(void **)
{
    static const char *const ws[] = {":protocol", "websocket", NULL};
    start();
    const size_t download = start_endless_download("u=0, i");
    p.no_end = true;
    const size_t tunnel = gn_h2_peer_ask(&p, "CONNECT", "/tunnel", 3000, ws);
    for (unsigned i = 0; i < 10; i++)
        carry_one_frame();
    assert_int_equal(p.streams[tunnel].got, 3000);
    assert_true(p.streams[download].got > 100000);
    gn_h2_peer_finish(&p);
}

static void busy_event_streams_and_an_urgent_download_all_advance(void **)
{
    static const uint8_t backlog[1000000];
    const struct gn_http_header type = gn_http_header_of("Content-Type", "text/event-stream");
    size_t events[3];
    start();
    for (size_t i = 0; i < GN_ARRAY_LEN(events); i++) {
        events[i] = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
        carry_one_frame();
        assert_int_equal(nghttp2_session_set_local_window_size(p.client, 0, (int32_t)(2 * events[i] + 1), 1 << 30), 0);
        assert_int_equal(gn_exchange_start(p.late, 200, (struct gn_http_headers){&type, 1}, GN_EXCHANGE_UNKNOWN),
                         GN_OK);
        assert_int_equal(gn_exchange_write(p.late, gn_slice_of(backlog, sizeof backlog)), GN_OK);
    }
    const size_t download = start_endless_download("u=0, i");
    for (unsigned i = 0; i < 40; i++)
        carry_one_frame();
    for (size_t i = 0; i < GN_ARRAY_LEN(events); i++)
        assert_true(p.streams[events[i]].got > 80000);
    assert_true(p.streams[download].got > 80000);
    gn_h2_peer_finish(&p);
}

static void responses_without_a_priority_take_equal_turns_of_several_frames(void **)
{
    static const uint8_t body[2000000];
    size_t switches = 0, last = 0;
    start();
    assert_int_equal(nghttp2_session_set_local_window_size(p.client, 0, 0, 1 << 30), 0);
    struct gn_exchange *exchanges[3];
    for (size_t i = 0; i < GN_ARRAY_LEN(exchanges); i++) {
        assert_int_equal(gn_h2_peer_ask(&p, "GET", "/late", 0, NULL), i);
        carry_one_frame();
        assert_int_equal(nghttp2_session_set_local_window_size(p.client, 0, (int32_t)(2 * i + 1), 1 << 30), 0);
        exchanges[i] = p.late;
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(exchanges); i++)
        gn_exchange_respond(exchanges[i], 200, (struct gn_http_headers){}, gn_slice_of(body, sizeof body));
    for (; p.now_ms < 200; p.now_ms++) {
        const size_t before = p.streams[last].got;
        carry_one_frame();
        if (p.streams[last].got == before) {
            last = (last + 1) % GN_ARRAY_LEN(exchanges);
            switches++;
        }
    }
    assert_in_range(switches, 15, 60);
    for (size_t i = 0; i < GN_ARRAY_LEN(exchanges); i++)
        assert_in_range(p.streams[i].got, 850000, 1300000);
    gn_h2_peer_finish(&p);
}

static void tunnels_carry_bytes_both_ways(void **state)
{
    static const char *const connect[] = {":authority", "a", ":protocol", "websocket", NULL};
    (void)state;
    start();
    p.no_end = true;
    size_t i = gn_h2_peer_ask(&p, "CONNECT", "/tunnel", 3000, connect);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[i].status, 200);
    assert_int_equal(p.streams[i].got, 3000);
    assert_false(p.streams[i].closed);
    assert_null(strstr(p.streams[i].fields, "content-length"));
    p.no_end = false;
    p.streams[i].to_send = 10;
    assert_int_equal(nghttp2_session_resume_data(p.client, 1), 0);
    gn_h2_peer_run(&p);
    assert_true(p.streams[i].closed); /* a client that ends its side is gone */
    assert_int_equal(p.incomplete, 1);
    gn_h2_peer_finish(&p);
}

static void a_drain_lets_answers_finish(void **state)
{
    (void)state;
    start();
    size_t i = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    gn_h2_peer_run(&p);
    gn_h2_drain(p.server);
    gn_h2_peer_run(&p);
    assert_true(p.goaway && p.goaway_code == NGHTTP2_NO_ERROR && !p.dead);
    gn_exchange_respond(p.late, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("bye"));
    gn_h2_peer_run(&p);
    assert_string_equal(p.streams[i].body, "bye");
    assert_true(p.dead && !p.err);
    gn_h2_peer_finish(&p);
}

static void a_drain_asks_tunnels_to_end(void **state)
{
    static const char *const connect[] = {":authority", "a", ":protocol", "websocket", NULL};
    (void)state;
    start();
    p.no_end = true;
    size_t i = gn_h2_peer_ask(&p, "CONNECT", "/tunnel", 10, connect);
    gn_h2_peer_run(&p);
    assert_false(p.streams[i].closed);
    gn_h2_drain(p.server);
    gn_h2_peer_run(&p);
    assert_true(p.streams[i].closed);
    assert_true(p.dead && !p.err);
    gn_h2_peer_finish(&p);
}

static void time_ends_what_does_not_move(void **state)
{
    (void)state;
    start();
    p.no_end = true;
    size_t slow = gn_h2_peer_ask(&p, "POST", "/echo", 10, NULL);
    p.wanted = 200000;
    p.hold_windows = true;
    p.no_end = false;
    size_t stuck = gn_h2_peer_ask(&p, "GET", "/stream", 0, NULL);
    p.no_end = true;
    gn_h2_peer_run(&p);
    p.now_ms = 29;
    gn_h2_sweep(p.server, p.now_ms, 30, 60);
    gn_h2_peer_run(&p);
    assert_false(p.streams[slow].closed || p.streams[stuck].closed);
    p.now_ms = 30;
    gn_h2_sweep(p.server, p.now_ms, 30, 60);
    gn_h2_peer_run(&p);
    assert_int_equal(p.streams[slow].status, 408);
    assert_false(p.streams[stuck].closed);
    p.now_ms = 100;
    gn_h2_sweep(p.server, p.now_ms, 30, 60);
    gn_h2_peer_run(&p);
    assert_true(p.streams[stuck].closed && p.streams[stuck].code == NGHTTP2_CANCEL);
    gn_h2_peer_finish(&p);
}

static void a_response_without_a_body_times_out_behind_a_closed_window(void **state)
{
    const nghttp2_settings_entry no_window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0};
    (void)state;
    start();
    assert_int_equal(nghttp2_submit_settings(p.client, 0, &no_window, 1), 0);
    gn_h2_peer_run(&p);
    size_t i = gn_h2_peer_ask(&p, "HEAD", "/hello", 0, NULL);
    for (p.now_ms = 0; p.now_ms <= 100; p.now_ms += 50) {
        gn_h2_peer_run(&p);
        assert_false(p.streams[i].closed);
        gn_h2_sweep(p.server, p.now_ms, 30, 60);
    }
    gn_h2_peer_run(&p);
    assert_true(p.streams[i].closed && p.streams[i].code == NGHTTP2_CANCEL);
    gn_h2_peer_finish(&p);
}

/* An event stream, or a long poll: the clock of what waits starts when there is something to send. */
static void a_handler_may_be_silent_for_long(void **state)
{
    (void)state;
    start();
    size_t i = gn_h2_peer_ask(&p, "GET", "/late", 0, NULL);
    gn_h2_peer_run(&p);
    assert_int_equal(gn_exchange_start(p.late, 200, (struct gn_http_headers){NULL, 0}, GN_EXCHANGE_UNKNOWN), GN_OK);
    gn_h2_peer_run(&p);
    assert_int_equal(gn_exchange_write(p.late, gn_slice_str("event")), GN_OK);
    p.now_ms = 1000;
    gn_h2_sweep(p.server, p.now_ms, 30, 60); /* before it could be sent */
    gn_h2_peer_run(&p);
    assert_string_equal(p.streams[i].body, "event");
    assert_false(p.streams[i].closed);
    gn_exchange_end(p.late);
    gn_h2_peer_run(&p);
    gn_h2_peer_finish(&p);
}

static void half_a_head_is_given_up(void **state)
{
    static const uint8_t half[] = {0, 0, 1, NGHTTP2_HEADERS, 0, 0, 0, 0, 1, 0x82}; /* :method GET, no END_HEADERS */
    static const uint8_t rest[] = {0, 0, 1, NGHTTP2_CONTINUATION, NGHTTP2_FLAG_END_HEADERS, 0, 0, 0, 1, 0x84};
    (void)state;
    start();
    assert_int_equal(gn_h2_read(p.server, gn_slice_of(half, sizeof half), 0), GN_OK);
    gn_h2_sweep(p.server, 29, 30, 60);
    gn_h2_peer_run(&p);
    assert_int_equal(gn_h2_streams(p.server), 1);
    gn_h2_sweep(p.server, 30, 30, 60);
    gn_h2_peer_run(&p);
    assert_int_equal(gn_h2_streams(p.server), 0);
    assert_int_equal(gn_h2_read(p.server, gn_slice_of(rest, sizeof rest), 31), GN_OK); /* was on its way */
    assert_int_equal(p.requests, 0);
    gn_h2_peer_finish(&p);
}

/* Bytes that leave when a frame may begin while fewer than `max` wait. */
static size_t answer_bytes(size_t max)
{
    struct gn_buffer out = {0};
    assert_int_equal(gn_h2_write(p.server, &out, max, 0), GN_OK);
    size_t len = out.len;
    gn_buffer_fini(&out, p.config.http.alloc);
    return len;
}

static void a_frame_that_waits_for_room_goes_with_its_stream(void **state)
{
    static const uint8_t reset[] = {0, 0, 4, NGHTTP2_RST_STREAM, 0, 0, 0, 0, 1, 0, 0, 0, NGHTTP2_CANCEL};
    const uint8_t *asked;
    (void)state;
    start();
    p.wanted = 60000;
    (void)gn_h2_peer_ask(&p, "GET", "/stream", 0, NULL);
    ssize_t len = nghttp2_session_mem_send(p.client, &asked);
    assert_true(len > 0);
    assert_int_equal(gn_h2_read(p.server, gn_slice_of(asked, (size_t)len), 0), GN_OK);
    assert_in_range(answer_bytes(1), 9, 1000);    /* the head */
    assert_int_equal(answer_bytes(1), 9 + 16384); /* one frame of the body; the next one is begun */
    assert_int_equal(gn_h2_read(p.server, gn_slice_of(reset, sizeof reset), 0), GN_OK);
    assert_int_equal(gn_h2_streams(p.server), 0);
    assert_int_equal(answer_bytes(65536), 0);
    gn_h2_peer_finish(&p);
}

static void what_is_no_http2_is_told(void **state)
{
    (void)state;
    gn_h2_peer_begin(&p);
    assert_int_equal(gn_h2_new(&p.server, &p.config), GN_OK);
    assert_int_equal(gn_h2_read(p.server, gn_slice_str("GET / HTTP/1.1\r\nHost: a\r\n\r\n"), 0), GN_E_MALFORMED);
    gn_h2_peer_finish(&p);
    start(); /* a frame that is too long: GOAWAY */
    assert_int_equal(gn_h2_read(p.server, gn_slice_of("\xff\xff\xff\x00\x00\x00\x00\x00\x01", 9), 0), GN_OK);
    gn_h2_peer_run(&p);
    assert_true(p.goaway && p.goaway_code == NGHTTP2_FRAME_SIZE_ERROR && p.dead);
    gn_h2_peer_finish(&p);
}

static void every_failing_allocation_ends_cleanly(void **state)
{
    (void)state;
    for (uint64_t n = 1;; n++) {
        struct gn_failing_alloc fa;
        gn_failing_alloc_init(&fa, n);
        gn_h2_peer_begin(&p);
        p.config.http.alloc = &fa.alloc;
        p.wanted = 100000;
        if (gn_h2_peer_try_start(&p)) {
            (void)gn_h2_peer_ask(&p, "GET", "/hello", 0, NULL);
            (void)gn_h2_peer_ask(&p, "POST", "/echo", 900, NULL);
            (void)gn_h2_peer_ask(&p, "GET", "/stream", 0, NULL);
            (void)gn_h2_peer_ask(&p, "POST", "/echo", 2000, NULL);
            gn_h2_peer_run(&p);
        }
        gn_h2_peer_finish(&p);
        assert_int_equal(fa.live, 0);
        if (!fa.failed)
            break;
    }
    assert_int_equal(p.closed, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_are_answered_side_by_side),
        cmocka_unit_test(a_late_answer_does_not_hold_up_the_others),
        cmocka_unit_test(an_answer_304_has_no_body),
        cmocka_unit_test(a_client_that_does_not_read_is_waited_for),
        cmocka_unit_test(a_client_that_reads_none_of_many_answers_fills_no_memory),
        cmocka_unit_test(a_frame_that_waits_for_room_goes_with_its_stream),
        cmocka_unit_test(a_paused_upload_waits_in_the_client),
        cmocka_unit_test(a_paused_upload_does_not_end),
        cmocka_unit_test(uploads_that_wait_do_not_stop_the_others),
        cmocka_unit_test(bodies_too_long_are_refused),
        cmocka_unit_test(an_upload_that_is_not_wanted_is_cut_short_without_harm),
        cmocka_unit_test(malformed_requests_are_refused),
        cmocka_unit_test(an_early_answer_is_not_followed_by_a_reset),
        cmocka_unit_test(a_body_after_the_answer_is_dropped_up_to_a_limit),
        cmocka_unit_test(fields_that_http2_forbids_reset_the_stream),
        cmocka_unit_test(a_reset_by_the_client_ends_the_exchange),
        cmocka_unit_test(a_request_that_is_reset_in_the_same_breath_reaches_no_handler),
        cmocka_unit_test(rapid_resets_end_the_connection),
        cmocka_unit_test(a_client_that_waits_for_100_hears_it),
        cmocka_unit_test(early_hints_come_before_the_answer),
        cmocka_unit_test(oversized_response_fields_reset_only_their_stream),
        cmocka_unit_test(cheap_heads_that_mean_megabytes_end_the_connection),
        cmocka_unit_test(priorities_announced_before_cancelled_requests_do_no_harm),
        cmocka_unit_test(the_priority_field_orders_the_responses),
        cmocka_unit_test(a_response_that_waits_for_its_turn_does_not_time_out),
        cmocka_unit_test(a_tunnel_advances_during_an_urgent_download),
        cmocka_unit_test(busy_event_streams_and_an_urgent_download_all_advance),
        cmocka_unit_test(responses_without_a_priority_take_equal_turns_of_several_frames),
        cmocka_unit_test(tunnels_carry_bytes_both_ways),
        cmocka_unit_test(a_drain_lets_answers_finish),
        cmocka_unit_test(a_drain_asks_tunnels_to_end),
        cmocka_unit_test(time_ends_what_does_not_move),
        cmocka_unit_test(a_handler_may_be_silent_for_long),
        cmocka_unit_test(half_a_head_is_given_up),
        cmocka_unit_test(what_is_no_http2_is_told),
        cmocka_unit_test(every_failing_allocation_ends_cleanly),
        cmocka_unit_test(a_response_without_a_body_times_out_behind_a_closed_window),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
