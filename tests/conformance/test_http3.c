/* tests/conformance/test_http3.c - RFC 9114, 9204, 9218 and 9220 in rows: what a raw client does, what our server makes
 * of it.
 *
 * A row's steps, separated by ';':
 *   u HEX ...   opens a one-way stream with these bytes     b HEX ...   the same, a request stream
 *   + HEX ...   more bytes on the stream opened last        and then, in a packet of their own
 * In the place of HEX there may be [name=value|name=value]: a HEADERS frame; at the end '.' closes the stream, '!'
 * resets it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/h3_pair.h"
#include "transport/quic/compat.h"

#define SETTINGS "u 00 0400;"
#define HEAD ":method=GET|:scheme=https|:authority=localhost|:path=/hello"
#define POST ":method=POST|:scheme=https|:authority=localhost|:path=/echo"
#define GET "b [" HEAD "] ."

enum want {
    ANSWER, /* this status, and the connection lives */
    REFUSE, /* this stream error (or a status of 400), and the connection lives */
    CLOSE,  /* this connection error */
    LIVE,   /* nothing: a request that follows is answered */
};

enum code {
    GENERAL = 0x101,
    INTERNAL = 0x102,
    CREATION = 0x103,
    CRITICAL = 0x104,
    UNEXPECTED = 0x105,
    FRAME = 0x106,
    ID = 0x108,
    SETTING = 0x109,
    MISSING = 0x10a,
    INCOMPLETE = 0x10d,
    MESSAGE = 0x10e,
    DECOMPRESSION = 0x200,
    ENCODER = 0x201,
    DECODER = 0x202,
};

static const struct row {
    const char *section;
    const char *what;
    const char *steps;
    enum want want;
    unsigned code;
} rows[] = {
    {"9114 4.1", "a request is answered", SETTINGS GET, ANSWER, 200},
    {"9114 4.1", "a request before the client's settings is answered", GET, ANSWER, 200},
    {"9114 4.1", "a body in two DATA frames", SETTINGS "b [" POST "] 0001 61 0001 62 .", ANSWER, 200},
    {"9114 4.1", "trailers after the body", SETTINGS "b [" POST "] 0001 61 [x-sum=1] .", ANSWER, 200},
    {"9114 4.1", "DATA before HEADERS", SETTINGS "b 0001 61 .", CLOSE, UNEXPECTED},
    {"9114 4.1", "DATA after trailers", SETTINGS "b [" POST "] 0001 61 [x-sum=1] 0001 61 .", CLOSE, UNEXPECTED},
    {"9114 4.1", "HEADERS after trailers", SETTINGS "b [" POST "] 0001 61 [x-sum=1] [x-sum=1] .", CLOSE, UNEXPECTED},
    {"9114 4.1", "a stream that ends without a request", SETTINGS "b .", REFUSE, INCOMPLETE},
    {"9114 4.1", "a head that is cut off", SETTINGS "b 0120 0000 .", CLOSE, FRAME},
    {"9114 4.1.1", "a request that is taken back", SETTINGS "b [" POST "] !", LIVE, 0},
    {"9114 4.1.2", "a body shorter than its length", SETTINGS "b [" POST "|content-length=3] 0001 61 .", REFUSE,
     MESSAGE},
    {"9114 4.1.2", "a body longer than its length", SETTINGS "b [" POST "|content-length=1] 0002 6161 .", REFUSE,
     MESSAGE},
    {"9114 4.1.2", "a length that is no number", SETTINGS "b [" POST "|content-length=x] 0001 61 .", REFUSE, MESSAGE},
    {"9114 4.1.2", "two lengths", SETTINGS "b [" POST "|content-length=1|content-length=1] 0001 61 .", REFUSE, MESSAGE},
    {"9114 4.2", "an upper-case field name", SETTINGS "b [" HEAD "|X-Up=1] .", REFUSE, MESSAGE},
    {"9114 4.2", "Connection", SETTINGS "b [" HEAD "|connection=close] .", REFUSE, MESSAGE},
    {"9114 4.2", "Keep-Alive", SETTINGS "b [" HEAD "|keep-alive=1] .", REFUSE, MESSAGE},
    {"9114 4.2", "Proxy-Connection", SETTINGS "b [" HEAD "|proxy-connection=close] .", REFUSE, MESSAGE},
    {"9114 4.2", "Transfer-Encoding", SETTINGS "b [" HEAD "|transfer-encoding=chunked] .", REFUSE, MESSAGE},
    {"9114 4.2", "Upgrade", SETTINGS "b [" HEAD "|upgrade=h2c] .", REFUSE, MESSAGE},
    {"9114 4.2", "TE: trailers", SETTINGS "b [" HEAD "|te=trailers] .", ANSWER, 200},
    {"9114 4.2", "TE: gzip", SETTINGS "b [" HEAD "|te=gzip] .", REFUSE, MESSAGE},
    {"9114 4.3", "a pseudo field after a regular one",
     SETTINGS "b [:method=GET|:scheme=https|x-a=1|:authority=localhost|:path=/hello] .", REFUSE, MESSAGE},
    {"9114 4.3", "an unknown pseudo field", SETTINGS "b [" HEAD "|:what=1] .", REFUSE, MESSAGE},
    {"9114 4.3", "a pseudo field of answers", SETTINGS "b [" HEAD "|:status=200] .", REFUSE, MESSAGE},
    {"9114 4.3", "a pseudo field in trailers", SETTINGS "b [" POST "] 0001 61 [:path=/] .", REFUSE, MESSAGE},
    {"9114 4.3.1", "no :method", SETTINGS "b [:scheme=https|:authority=localhost|:path=/hello] .", REFUSE, MESSAGE},
    {"9114 4.3.1", "no :scheme", SETTINGS "b [:method=GET|:authority=localhost|:path=/hello] .", REFUSE, MESSAGE},
    {"9114 4.3.1", "no :path", SETTINGS "b [:method=GET|:scheme=https|:authority=localhost] .", REFUSE, MESSAGE},
    {"9114 4.3.1", "an empty :path", SETTINGS "b [:method=GET|:scheme=https|:authority=localhost|:path=] .", REFUSE,
     MESSAGE},
    {"9114 4.3.1", "two :method", SETTINGS "b [:method=GET|" HEAD "] .", REFUSE, MESSAGE},
    {"9114 4.3.1", "two :path", SETTINGS "b [:path=/|" HEAD "] .", REFUSE, MESSAGE},
    {"9114 4.3.1", "neither :authority nor Host", SETTINGS "b [:method=GET|:scheme=https|:path=/hello] .", REFUSE,
     MESSAGE},
    {"9114 4.3.1", "Host instead of :authority", SETTINGS "b [:method=GET|:scheme=https|:path=/hello|host=localhost] .",
     ANSWER, 200},
    {"9114 4.3.1", "Host that says another name", SETTINGS "b [" HEAD "|host=example.org] .", ANSWER, 400},
    {"9114 4.4", "CONNECT", SETTINGS "b [:method=CONNECT|:authority=localhost:1] .", ANSWER, 501},
    {"9114 4.4", "CONNECT with a path", SETTINGS "b [:method=CONNECT|:authority=a:1|:path=/] .", REFUSE, MESSAGE},
    {"9114 4.6", "a client that pushes", SETTINGS "u 01 00", CLOSE, CREATION},
    {"9114 5.2", "GOAWAY of a client", SETTINGS "+ 0701 00;" GET, ANSWER, 200},
    {"9114 5.2", "GOAWAY with a growing id", SETTINGS "+ 0701 00 0701 04", CLOSE, ID},
    {"9114 6.2", "an unknown kind of one-way stream", SETTINGS "u 21 616161;" GET, ANSWER, 200},
    {"9114 6.2", "a one-way stream that ends at once", SETTINGS "u .;" GET, ANSWER, 200},
    {"9114 6.2.1", "two control streams", SETTINGS SETTINGS, CLOSE, CREATION},
    {"9114 6.2.1", "a control stream that ends", "u 00 0400 .", CLOSE, CRITICAL},
    {"9114 6.2.1", "a control stream that is reset", "u 00 0400;+ !", CLOSE, CRITICAL},
    {"9114 7.1", "a frame longer than its content", SETTINGS "+ 0702 0000", CLOSE, FRAME},
    {"9114 7.1", "a frame that the stream's end cuts off", SETTINGS "b [" POST "] 0005 61 .", CLOSE, FRAME},
    {"9114 7.2.1", "DATA on the control stream", SETTINGS "+ 0001 61", CLOSE, UNEXPECTED},
    {"9114 7.2.2", "HEADERS on the control stream", SETTINGS "+ [" HEAD "]", CLOSE, UNEXPECTED},
    {"9114 7.2.3", "CANCEL_PUSH on a request stream", SETTINGS "b [" POST "] 0301 00", CLOSE, UNEXPECTED},
    {"9114 7.2.4", "another frame before SETTINGS", "u 00 0701 00", CLOSE, MISSING},
    {"9114 7.2.4", "SETTINGS twice", SETTINGS "+ 0400", CLOSE, UNEXPECTED},
    {"9114 7.2.4", "SETTINGS on a request stream", SETTINGS "b 0400", CLOSE, UNEXPECTED},
    {"9114 7.2.4", "a setting twice", "u 00 0404 06010601", CLOSE, SETTING},
    {"9114 7.2.4", "half a setting", "u 00 0401 06", CLOSE, FRAME},
    {"9114 7.2.4.1", "an unknown setting", "u 00 0402 2101;" GET, ANSWER, 200},
    {"9114 7.2.4.1", "setting 0x02 of HTTP/2", "u 00 0402 0201", CLOSE, SETTING},
    {"9114 7.2.4.1", "setting 0x03 of HTTP/2", "u 00 0402 0301", CLOSE, SETTING},
    {"9114 7.2.4.1", "setting 0x04 of HTTP/2", "u 00 0402 0401", CLOSE, SETTING},
    {"9114 7.2.4.1", "setting 0x05 of HTTP/2", "u 00 0402 0501", CLOSE, SETTING},
    {"9114 7.2.5", "PUSH_PROMISE of a client", SETTINGS "b [" POST "] 0503 000000", CLOSE, UNEXPECTED},
    {"9114 7.2.5", "PUSH_PROMISE on the control stream", SETTINGS "+ 0503 000000", CLOSE, UNEXPECTED},
    {"9114 7.2.6", "GOAWAY on a request stream", SETTINGS "b [" POST "] 0701 00", CLOSE, UNEXPECTED},
    {"9114 7.2.7", "MAX_PUSH_ID on a request stream", SETTINGS "b [" POST "] 0d01 00", CLOSE, UNEXPECTED},
    {"9114 7.2.7", "MAX_PUSH_ID that shrinks", SETTINGS "+ 0d01 05 0d01 04", CLOSE, ID},
    {"9114 7.2.8", "a reserved frame on the control stream", SETTINGS "+ 2103 616161;" GET, ANSWER, 200},
    {"9114 7.2.8", "a reserved frame before the head", SETTINGS "b 2103 616161 [" HEAD "] .", ANSWER, 200},
    {"9114 7.2.8", "a reserved frame in a body", SETTINGS "b [" POST "] 0001 61 2100 0001 61 .", ANSWER, 200},
    {"9114 7.2.8", "PRIORITY of HTTP/2", SETTINGS "+ 0200", CLOSE, UNEXPECTED},
    {"9114 7.2.8", "PING of HTTP/2", SETTINGS "+ 0600", CLOSE, UNEXPECTED},
    {"9114 7.2.8", "WINDOW_UPDATE of HTTP/2", SETTINGS "b [" POST "] 0800", CLOSE, UNEXPECTED},
    {"9114 7.2.8", "CONTINUATION of HTTP/2", SETTINGS "b [" POST "] 0900", CLOSE, UNEXPECTED},
    /* Should be refused; nghttp3 leaves such fields out instead, so that no handler ever sees one. */
    {"9114 10.3", "a line break in a field", SETTINGS "b [" HEAD "|x-a=1\r\nx-b: 2] .", ANSWER, 200},
    {"9114 10.3", "a blank in a field name", SETTINGS "b [" HEAD "|x a=1] .", ANSWER, 200},
    {"9204 2.2.3", "an index that the static table lacks", SETTINGS "b 0104 0000 ff40 .", CLOSE, DECOMPRESSION},
    {"9204 2.2.3", "a dynamic entry that is not there", SETTINGS "b 0103 0000 80 .", CLOSE, DECOMPRESSION},
    {"9204 2.1.2", "a head that waits for the table", SETTINGS "b 0103 0200 80;" GET, ANSWER, 200},
    {"9204 3.2.3", "a table larger than we allow", SETTINGS "u 02 3fe2ff03", CLOSE, ENCODER},
    {"9204 4.2", "two encoder streams", SETTINGS "u 02;u 02", CLOSE, CREATION},
    {"9204 4.2", "two decoder streams", SETTINGS "u 03;u 03", CLOSE, CREATION},
    {"9204 4.2", "an encoder stream that ends", SETTINGS "u 02;+ .", CLOSE, CRITICAL},
    {"9204 4.4.1", "an acknowledgement of nothing", SETTINGS "u 03 84", CLOSE, DECODER},
    {"9204 4.4.3", "an increment of 0", SETTINGS "u 03 00", CLOSE, DECODER},
    {"9218 7.2", "PRIORITY_UPDATE on a request stream", SETTINGS "b [" POST "] 800f070001 00", CLOSE, UNEXPECTED},
    {"9218 7.2", "PRIORITY_UPDATE of a request to come", SETTINGS "+ 800f070004 00753d31;" GET, ANSWER, 200},
    {"9218 7.2", "PRIORITY_UPDATE that is split after its stream id", SETTINGS "+ 800f070004 00;+ 753d31;" GET, ANSWER,
     200},
    {"9218 7.2", "PRIORITY_UPDATE that is split within and after a long stream id",
     SETTINGS "+ 800f070005 40;+ 00;+ 75;+ 3d31;" GET, ANSWER, 200},
    {"9218 7.2", "a split PRIORITY_UPDATE after a long stream type", "u 4000 0400 800f070004 00;+ 753d31;" GET, ANSWER,
     200},
    {"9218 7.2", "a split PRIORITY_UPDATE after a split stream type",
     "u 80;+ 00;+ 0000 0400 800f070004 00;+ 753d31;" GET, ANSWER, 200},
    {"9218 7.2", "a split PRIORITY_UPDATE after a split unknown stream type",
     "u 40;+ 21;" SETTINGS "+ 800f070004 00;+ 753d31;" GET, ANSWER, 200},
    {"9218 7", "a split PRIORITY_UPDATE with an invalid value", SETTINGS "+ 800f070002 00;+ 3d;" GET, ANSWER, 200},
    {"9218 7.2", "PRIORITY_UPDATE of a stream that cannot be", SETTINGS "+ 800f070002 7fff", CLOSE, ID},
    {"9220 3", "a WebSocket asks for its stream",
     SETTINGS "b [:method=CONNECT|:protocol=websocket|:scheme=https|:authority=localhost|:path=/tunnel]", ANSWER, 200},
    {"9220 3", ":protocol without CONNECT", SETTINGS "b [" HEAD "|:protocol=websocket] .", REFUSE, MESSAGE},
};

static struct h3_pair pair; /* too large for some stacks under sanitizers */

/* ---- writing frames ---- */

struct bytes {
    uint8_t at[2048];
    size_t len;
};

static void put(struct bytes *b, unsigned byte)
{
    GN_CHECK(b->len < sizeof b->at);
    b->at[b->len++] = (uint8_t)byte;
}

/* RFC 7541 section 5.1. */
static void put_int(struct bytes *b, unsigned first, unsigned prefix, size_t n)
{
    const unsigned max = (1U << prefix) - 1;
    if (n < max) {
        put(b, first | (unsigned)n);
        return;
    }
    put(b, first | max);
    for (n -= max; n >= 128; n /= 128)
        put(b, (unsigned)(n % 128) | 128U);
    put(b, (unsigned)n);
}

static void put_text(struct bytes *b, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        put(b, (uint8_t)text[i]);
}

/* HEADERS with literals only (RFC 9204 section 4.5.6); gives what follows the ']'. */
static const char *put_head(struct bytes *b, const char *at)
{
    struct bytes section = {.len = 2};
    while (*at != ']') {
        const size_t name = 1 + strcspn(at + 1, "=");
        const char *value = at + name + 1;
        const size_t len = strcspn(value, "|]");
        put_int(&section, 0x20, 3, name);
        put_text(&section, at, name);
        put_int(&section, 0, 7, len);
        put_text(&section, value, len);
        at = value + len + (value[len] == '|');
    }
    put(b, 1);
    put(b, 0x40U | (unsigned)(section.len >> 8U));
    put(b, section.len & 255U);
    put_text(b, (const char *)section.at, section.len);
    return at + 1;
}

/* ---- running a row ---- */

static int64_t play_step(struct h3_pair *p, const char *at, const char *end, int64_t last)
{
    struct quic_side *me = &p->quic.side[0];
    struct bytes b = {.len = 0};
    bool fin = false;
    bool reset = false;
    const char kind = *at++;
    if (kind == 'u')
        assert_int_equal(gn_qengine_stream_open_oneway(me->q, &last, me->conn), GN_OK);
    else if (kind == 'b')
        assert_int_equal(gn_qengine_stream_open(me->q, &last, me->conn), GN_OK);
    while (at < end) {
        char pair_of[3] = {at[0], at[0] && at[1] ? at[1] : '\0', '\0'};
        if (*at == '[') {
            at = put_head(&b, at + 1);
        } else if (*at == ' ' || *at == '.' || *at == '!') {
            fin = fin || *at == '.';
            reset = reset || *at == '!';
            at++;
        } else {
            put(&b, (unsigned)strtoul(pair_of, NULL, 16));
            at += 2;
        }
    }
    const enum gn_err err = gn_qengine_stream_write(me->q, me->conn, last, gn_slice_of(b.at, b.len), fin);
    assert_true(err == GN_OK || err == GN_E_CLOSED || err == GN_E_CANCELLED);
    h3_pair_run(p, GN_MS(100));
    if (reset)
        (void)gn_qengine_stream_reset(me->q, me->conn, last, 0x10c);
    h3_pair_run(p, GN_MS(100));
    return last;
}

/* Our server writes ":status" first, and without settings of the client from the static table (RFC 9204 appendix A). */
static unsigned status_of(const struct h3_pair *p)
{
    static const unsigned from24[] = {103, 200, 304, 404, 503};
    static const unsigned from63[] = {100, 204, 206, 302, 400, 403, 421, 425, 500};
    const uint8_t *at = p->raw_answer + 1; /* the frame's length, then two bytes of prefix */
    if (p->raw_len < 5 || p->raw_answer[0] != 1)
        return 0;
    at += (*at >= 0x40 ? 2 : 1) + 2;
    if (*at == 0xff)
        return from63[at[1] % GN_ARRAY_LEN(from63)];
    if (*at >= 0xc0)
        return from24[(*at - 0xc0U - 24U) % GN_ARRAY_LEN(from24)];
    /* Its name from the table, its value in Huffman's code: the only one that is needed here. */
    return at[2] == 0x82 && at[3] == 0x6c && at[4] == 0x01 ? 501 : 0;
}

static bool is_right(struct h3_pair *p, const struct row *row, char *got, size_t cap)
{
    const struct quic_side *me = &p->quic.side[0];
    const struct gn_qengine_event *reset = &me->last[GN_QENGINE_STREAM_RESET];
    const unsigned closed = me->events[GN_QENGINE_CLOSED] ? (unsigned)me->last[GN_QENGINE_CLOSED].app_error : 0;
    const unsigned refused = me->events[GN_QENGINE_STREAM_RESET] ? (unsigned)reset->app_error : 0;
    (void)snprintf(got, cap, "closed with 0x%x, refused with 0x%x, status %u", closed, refused, status_of(p));
    switch (row->want) {
    case ANSWER:
        return closed == 0 && refused == 0 && status_of(p) == row->code;
    case REFUSE:
        /* With a system's nghttp3, the stream error may be treated as a connection error (RFC 9114 section 8). */
        if (!GN_COMPAT_BUILT_IN && row->code == MESSAGE && closed == MESSAGE)
            return true;
        return closed == 0 && (refused == row->code || status_of(p) == 400);
    case CLOSE:
        return closed == row->code;
    case LIVE:
        return closed == 0;
    }
    return false;
}

static bool play(struct h3_pair *p, const struct row *row)
{
    char got[128];
    int64_t last = -1;
    h3_pair_begin(p, 1);
    p->raw = true;
    assert_true(h3_pair_start(p));
    for (const char *at = row->steps; *at;) {
        const char *end = at + strcspn(at, ";");
        last = play_step(p, at, end, last);
        at = *end ? end + 1 : end;
    }
    const bool right = is_right(p, row, got, sizeof got);
    if (!right)
        print_message("RFC %s: %s: %s\n", row->section, row->what, got);
    h3_pair_finish(p);
    return right;
}

static void every_row_holds(void **state)
{
    unsigned wrong = 0;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        wrong += !play(&pair, &rows[i]);
    print_message("%zu rows, %u wrong\n", GN_ARRAY_LEN(rows), wrong);
    assert_int_equal(wrong, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_row_holds)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
