/* tests/unit/transport/ws/test_ws.c - the engine: frames by hand against it, and two of them against each other. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/rng.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "transport/ws/ws.h"

#define KEY "\x01\x02\x03\x04"

static struct gn_ws *server_with(size_t message_max, bool pieces, bool deflate)
{
    struct gn_ws *w = NULL;
    const struct gn_ws_config config = {.alloc = gn_alloc_default(),
                                        .server = true,
                                        .message_max = message_max,
                                        .pieces = pieces,
                                        .deflate = {.on = deflate, .server_bits = 15, .client_bits = 15}};
    assert_int_equal(gn_ws_new(&w, &config), GN_OK);
    return w;
}

/* Puts a client's frame at the end of out; first is the first byte of the head. */
static size_t put(uint8_t *out, uint8_t first, const void *payload, size_t len)
{
    struct gn_ws_frame f = {.masked = true, .len = len};
    memcpy(f.key, KEY, 4);
    size_t n = gn_ws_frame_write(out, &f);
    out[0] = first;
    gn_ws_frame_mask(out + n, payload, len, f.key, 0);
    return n + len;
}

static struct gn_ws_event next(struct gn_ws *w, struct gn_slice *in)
{
    struct gn_ws_event ev;
    gn_ws_read(w, &ev, in);
    return ev;
}

/* One frame, and the event it makes. */
static struct gn_ws_event give(struct gn_ws *w, uint8_t first, const char *text)
{
    static uint8_t bytes[70000];
    struct gn_slice in = gn_slice_of(bytes, put(bytes, first, text, strlen(text)));
    return next(w, &in);
}

static void assert_failed(struct gn_ws *w, struct gn_ws_event ev, unsigned code)
{
    assert_int_equal(ev.type, GN_WS_FAILED);
    assert_int_equal(ev.code, code);
    struct gn_slice out = gn_ws_out(w);
    assert_true(out.len >= 4 && out.data[out.len - ev.data.len - 4] == 0x88);
    assert_int_equal(gn_load_u16(out.data + out.len - ev.data.len - 2), code);
    struct gn_slice none = gn_slice_of(NULL, 0);
    assert_int_equal(next(w, &none).type, GN_WS_FAILED); /* for ever */
    gn_ws_free(w);
}

static void messages_come_whole_from_any_fragments(void **state)
{
    struct gn_ws *w = server_with(0, false, false);
    (void)state;
    struct gn_ws_event ev = give(w, 0x81, "Hello");
    assert_true(ev.type == GN_WS_MESSAGE && ev.text && ev.first && ev.last);
    assert_true(gn_slice_eq(ev.data, gn_slice_str("Hello")));
    assert_int_equal(give(w, 0x02, "one ").type, GN_WS_MORE);
    ev = give(w, 0x89, "!"); /* a ping between fragments */
    assert_true(ev.type == GN_WS_PINGED && gn_slice_eq(ev.data, gn_slice_str("!")));
    assert_memory_equal(gn_ws_out(w).data, "\x8a\x01!", 3);
    assert_int_equal(give(w, 0x00, "").type, GN_WS_MORE);
    ev = give(w, 0x80, "two");
    assert_true(ev.type == GN_WS_MESSAGE && !ev.text && gn_slice_eq(ev.data, gn_slice_str("one two")));
    ev = give(w, 0x82, "");
    assert_true(ev.type == GN_WS_MESSAGE && ev.data.len == 0);
    gn_ws_sent(w, 3);
    assert_int_equal(gn_ws_out(w).len, 0);
    gn_ws_free(w);
}

static void bytes_may_come_one_by_one(void **state)
{
    struct gn_ws *w = server_with(0, false, false);
    uint8_t bytes[600];
    char text[301] = {0};
    (void)state;
    memset(text, 'x', sizeof text - 1);
    size_t len = put(bytes, 0x81, text, strlen(text));
    for (size_t i = 0; i < len; i++) {
        struct gn_slice in = gn_slice_of(bytes + i, 1);
        struct gn_ws_event ev = next(w, &in);
        assert_int_equal(in.len, 0);
        assert_int_equal(ev.type, i + 1 < len ? GN_WS_MORE : GN_WS_MESSAGE);
        if (i + 1 == len)
            assert_true(gn_slice_eq(ev.data, gn_slice_str(text)));
    }
    gn_ws_free(w);
}

static void messages_in_pieces_come_as_their_bytes_do(void **state)
{
    struct gn_ws *w = server_with(10, true, false);
    uint8_t bytes[64];
    (void)state;
    size_t len = put(bytes, 0x82, "abcdefgh", 8);
    struct gn_slice in = gn_slice_of(bytes, 9); /* the head and "abc" */
    struct gn_ws_event ev = next(w, &in);
    assert_true(ev.type == GN_WS_MESSAGE && ev.first && !ev.last && gn_slice_eq(ev.data, gn_slice_str("abc")));
    assert_int_equal(next(w, &in).type, GN_WS_MORE);
    in = gn_slice_of(bytes + 9, len - 9);
    ev = next(w, &in);
    assert_true(ev.type == GN_WS_MESSAGE && !ev.first && ev.last && gn_slice_eq(ev.data, gn_slice_str("defgh")));
    ev = give(w, 0x02, "12345");
    assert_true(ev.first && !ev.last);
    assert_failed(w, give(w, 0x00, "678901"), GN_WS_CODE_TOO_BIG); /* of the message, not of the piece */
}

static void what_breaks_the_rules_is_refused_with_1002(void **state)
{
    static const struct {
        uint8_t first[2];
        const char *text;
    } cases[] = {
        {{0x80, 0}, "continuation of nothing"},
        {{0x01, 0x81}, "new message in a message"},
        {{0xc1, 0}, "RSV1 without the extension"},
        {{0xa1, 0}, "RSV2"},
        {{0x83, 0}, "unknown opcode"},
        {{0x09, 0}, "ping in pieces"},
        {{0x88, 0}, "x"},        /* half a status code */
        {{0x88, 0}, "\x03\xed"}, /* 1005 */
        {{0x88, 0}, "\x03\xee"}, /* 1006 */
        {{0x88, 0}, "\x03\xf7"}, /* 1015 */
        {{0x88, 0}, "\x03\xe7"}, /* 999 */
        {{0x88, 0}, "\x07\xd0"}, /* 2000 */
        {{0x88, 0}, "\x13\x88"}, /* 5000 */
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        struct gn_ws *w = server_with(0, false, false);
        struct gn_ws_event ev = give(w, cases[i].first[0], cases[i].text);
        if (cases[i].first[1]) {
            assert_int_equal(ev.type, GN_WS_MORE);
            ev = give(w, cases[i].first[1], cases[i].text);
        }
        assert_failed(w, ev, GN_WS_CODE_PROTOCOL);
    }
    struct gn_ws *w = server_with(0, false, false);
    struct gn_slice in = gn_slice_of("\x81\x01x", 3);
    assert_failed(w, next(w, &in), GN_WS_CODE_PROTOCOL); /* not masked */
}

static void text_that_is_no_utf8_fails_at_the_first_wrong_byte(void **state)
{
    static const char *const bad[] = {"\xc0", "\xed\xa0", "\xf4\x90", "a\xff", "\xe2\x82(", "abcdefgh\x80"};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(bad); i++) {
        struct gn_ws *w = server_with(0, false, false);
        assert_failed(w, give(w, 0x01, bad[i]), GN_WS_CODE_DATA); /* the message goes on, but not with us */
    }
    struct gn_ws *w = server_with(0, false, false);
    assert_int_equal(give(w, 0x01, "\xe2\x82").type, GN_WS_MORE); /* cut between fragments: fine */
    assert_int_equal(give(w, 0x80, "\xac").type, GN_WS_MESSAGE);
    assert_failed(w, give(w, 0x81, "\xe2\x82"), GN_WS_CODE_DATA);
    w = server_with(0, false, false);
    assert_int_equal(give(w, 0x82, "\xff\xfe").type, GN_WS_MESSAGE); /* binary may be anything */
    assert_failed(w, give(w, 0x88, "\x03\xe8\xff"), GN_WS_CODE_DATA);
}

static void a_message_too_long_is_refused_before_its_bytes_come(void **state)
{
    struct gn_ws *w = server_with(100, false, false);
    (void)state;
    struct gn_slice in = gn_slice_of("\x82\xe5\1\2\3\4", 6); /* 101 bytes follow */
    assert_failed(w, next(w, &in), GN_WS_CODE_TOO_BIG);
    w = server_with(100, false, false);
    in = gn_slice_of("\x82\xff\x7f\xff\xff\xff\xff\xff\xff\xff\1\2\3\4", 14);
    assert_failed(w, next(w, &in), GN_WS_CODE_TOO_BIG);
}

static void closes_are_answered_once(void **state)
{
    struct gn_ws *w = server_with(0, false, false);
    (void)state;
    struct gn_ws_event ev = give(w, 0x88, "\x03\xe9gone");
    assert_true(ev.type == GN_WS_CLOSED && ev.code == GN_WS_CODE_GOING_AWAY);
    assert_true(gn_slice_eq(ev.data, gn_slice_str("gone")));
    assert_int_equal(gn_ws_out(w).len, 4);
    assert_memory_equal(gn_ws_out(w).data, "\x88\x02\x03\xe9", 4);
    assert_int_equal(give(w, 0x81, "late").type, GN_WS_CLOSED);
    assert_int_equal(gn_ws_send(w, true, gn_slice_str("x"), true, true), GN_E_CLOSED);
    assert_int_equal(gn_ws_ping(w, gn_slice_of(NULL, 0)), GN_E_CLOSED);
    gn_ws_free(w);

    w = server_with(0, false, false);
    ev = give(w, 0x88, ""); /* without a code: the answer has none either */
    assert_true(ev.type == GN_WS_CLOSED && ev.code == GN_WS_CODE_NONE);
    assert_memory_equal(gn_ws_out(w).data, "\x88\x00", 2);
    gn_ws_free(w);

    w = server_with(0, false, false);
    assert_int_equal(gn_ws_close(w, 1005 + 1, gn_slice_of(NULL, 0)), GN_E_INVALID);
    assert_int_equal(gn_ws_close(w, 1000, gn_slice_str("\xff")), GN_E_INVALID);
    assert_int_equal(gn_ws_close(w, 1000, gn_slice_str("bye")), GN_OK);
    assert_int_equal(gn_ws_close(w, 1000, gn_slice_str("bye")), GN_E_CLOSED);
    assert_int_equal(give(w, 0x81, "still on its way").type, GN_WS_MESSAGE);
    gn_ws_sent(w, 7);
    assert_int_equal(give(w, 0x88, "\x03\xe8").type, GN_WS_CLOSED);
    assert_int_equal(gn_ws_out(w).len, 0); /* ours was the first */
    gn_ws_free(w);
}

/* A flood of pings to a client that does not read: the queue stays bounded, the last ping is answered. */
static void websocket_pings_are_bounded(void **state)
{
    struct gn_ws *w = NULL;
    const struct gn_ws_config config = {.alloc = gn_alloc_default(), .server = true, .out_max = 1000};
    (void)state;
    assert_int_equal(gn_ws_new(&w, &config), GN_OK);
    char text[121] = {0};
    for (int i = 0; i < 1000; i++) {
        memset(text, 'a' + i % 26, sizeof text - 1);
        assert_int_equal(give(w, 0x89, text).type, GN_WS_PINGED);
    }
    assert_true(gn_ws_out(w).len < 1200);
    assert_int_equal(gn_ws_send(w, true, gn_slice_str("x"), true, true), GN_E_FULL);
    gn_ws_sent(w, gn_ws_out(w).len);
    assert_int_equal(gn_ws_out(w).len, 122);
    assert_memory_equal(gn_ws_out(w).data + 2, text, 120);
    gn_ws_free(w);
}

/* ---- two engines ---- */

struct both {
    struct gn_rng rng;
    struct gn_ws *client;
    struct gn_ws *server;
};

static void meet(struct both *b, const struct gn_ws_deflate_params *params, size_t message_max)
{
    const struct gn_ws_config client = {
        .alloc = gn_alloc_default(), .rng = &b->rng, .deflate = *params, .out_max = 1U << 24U};
    const struct gn_ws_config server = {
        .alloc = gn_alloc_default(), .server = true, .deflate = *params, .message_max = message_max};
    gn_rng_init_test(&b->rng, 7, 1);
    assert_int_equal(gn_ws_new(&b->client, &client), GN_OK);
    assert_int_equal(gn_ws_new(&b->server, &server), GN_OK);
}

static void part(struct both *b)
{
    gn_ws_free(b->client);
    gn_ws_free(b->server);
}

/* Everything that waits at `from` goes to `to`; the event it makes must be the message. */
static void assert_arrives(struct gn_ws *from, struct gn_ws *to, struct gn_slice message)
{
    struct gn_slice in = gn_ws_out(from);
    size_t len = in.len;
    struct gn_ws_event ev = next(to, &in);
    assert_int_equal(ev.type, GN_WS_MESSAGE);
    assert_int_equal(in.len, 0);
    assert_true(gn_slice_eq(ev.data, message));
    gn_ws_sent(from, len);
}

static void compressed_messages_arrive_with_every_agreement(void **state)
{
    static uint8_t text[200000];
    size_t wire_first = 0, wire_second = 0;
    (void)state;
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = (uint8_t)((size_t) "ghostnet "[i % 9] + (i / 4096) % 3);
    for (unsigned bits = 9; bits <= 15; bits += 3)
        for (unsigned keep = 0; keep < 2; keep++) {
            const struct gn_ws_deflate_params p = {.on = true,
                                                   .server_bits = (uint8_t)bits,
                                                   .client_bits = (uint8_t)bits,
                                                   .server_no_takeover = !keep,
                                                   .client_no_takeover = !keep};
            static const size_t lens[] = {0, 1, 127, 128, 129, 5000, 5000, 65536, 200000, 0};
            struct both b;
            meet(&b, &p, 0);
            for (size_t i = 0; i < GN_ARRAY_LEN(lens); i++) {
                struct gn_slice m = gn_slice_of(text, lens[i]);
                assert_int_equal(gn_ws_send(b.client, false, m, true, true), GN_OK);
                wire_first = i == 5 ? gn_ws_out(b.client).len : wire_first;
                wire_second = i == 6 ? gn_ws_out(b.client).len : wire_second;
                if (lens[i] >= 5000)
                    assert_true(gn_ws_out(b.client).len < lens[i] / 4);
                assert_arrives(b.client, b.server, m);
                assert_int_equal(gn_ws_send(b.server, true, m, true, true), GN_OK);
                assert_arrives(b.server, b.client, m);
            }
            if (bits == 15) /* the second time the window knows it all */
                assert_true(keep ? wire_second < wire_first : wire_second == wire_first);
            part(&b);
        }
}

static void compressed_messages_may_be_sent_in_pieces(void **state)
{
    const struct gn_ws_deflate_params p = {.on = true, .server_bits = 15, .client_bits = 15};
    struct both b;
    (void)state;
    meet(&b, &p, 0);
    for (int round = 0; round < 3; round++) {
        assert_int_equal(gn_ws_send(b.client, true, gn_slice_str("some "), true, false), GN_OK);
        assert_int_equal(gn_ws_send(b.client, true, gn_slice_str(""), false, false), GN_OK);
        assert_int_equal(gn_ws_send(b.client, true, gn_slice_str("text"), false, false), GN_OK);
        assert_int_equal(gn_ws_send(b.client, true, gn_slice_str(""), false, true), GN_OK);
        assert_arrives(b.client, b.server, gn_slice_str("some text"));
    }
    part(&b);
}

static void random_messages_arrive_unchanged_through_random_cuts(void **state)
{
    const struct gn_ws_deflate_params p = {
        .on = true, .server_bits = 12, .client_bits = 10, .client_no_takeover = true};
    static uint8_t bytes[3000];
    struct gn_rng rng;
    struct both b;
    (void)state;
    gn_rng_init_test(&rng, 5, 5);
    meet(&b, &p, 0);
    for (int i = 0; i < 2000; i++) {
        size_t len = gn_rng_below(&rng, sizeof bytes), got = 0;
        unsigned letters = 1U + (unsigned)gn_rng_below(&rng, 255);
        for (size_t k = 0; k < len; k++)
            bytes[k] = (uint8_t)gn_rng_below(&rng, letters);
        assert_int_equal(gn_ws_send(b.client, false, gn_slice_of(bytes, len), true, true), GN_OK);
        struct gn_slice all = gn_ws_out(b.client);
        for (size_t at = 0; at < all.len;) {
            size_t step = 1 + gn_rng_below(&rng, 700);
            struct gn_slice in = gn_slice_of(all.data + at, step < all.len - at ? step : all.len - at);
            at += in.len;
            struct gn_ws_event ev = next(b.server, &in);
            assert_int_equal(in.len, 0);
            if (ev.type == GN_WS_MESSAGE) {
                assert_true(gn_slice_eq(ev.data, gn_slice_of(bytes, len)));
                got++;
            }
        }
        assert_int_equal(got, 1);
        gn_ws_sent(b.client, all.len);
    }
    part(&b);
}

static void a_bomb_does_not_go_off(void **state)
{
    const struct gn_ws_deflate_params p = {.on = true, .server_bits = 15, .client_bits = 15};
    static uint8_t zeros[8U << 20U];
    struct both b;
    (void)state;
    meet(&b, &p, 100000);
    assert_int_equal(gn_ws_send(b.client, false, gn_slice_of(zeros, sizeof zeros), true, true), GN_OK);
    assert_true(gn_ws_out(b.client).len < 50000);
    struct gn_slice in = gn_ws_out(b.client);
    struct gn_ws_event ev = next(b.server, &in);
    assert_int_equal(ev.type, GN_WS_FAILED);
    assert_int_equal(ev.code, GN_WS_CODE_TOO_BIG);
    assert_true(gn_ws_memory(b.server) < 10000); /* what there was is given back */
    part(&b);
}

static void what_does_not_expand_is_refused_with_1007(void **state)
{
    struct gn_ws *w = server_with(0, false, true);
    (void)state;
    assert_failed(w, give(w, 0xc2, "\xff\xff\xff\xff"), GN_WS_CODE_DATA);
    w = server_with(0, false, true);
    assert_int_equal(give(w, 0x41, "\x4a\xcb").type, GN_WS_MORE); /* "Ge": text that goes on */
    assert_failed(w, give(w, 0xc0, ""), GN_WS_CODE_PROTOCOL);     /* RSV1 on a continuation */
    w = server_with(0, false, true);
    struct gn_ws_event ev =
        give(w, 0xc1, "\xf2\x48\xcd\xc9\xc9\x07"); /* RFC 7692 section 7.2.3.1, less its last zero */
    assert_int_equal(ev.type, GN_WS_FAILED);
    gn_ws_free(w);
    w = server_with(0, false, true);
    static uint8_t bytes[64];
    struct gn_slice in = gn_slice_of(bytes, put(bytes, 0xc1, "\xf2\x48\xcd\xc9\xc9\x07\x00", 7));
    ev = next(w, &in);
    assert_true(ev.type == GN_WS_MESSAGE && gn_slice_eq(ev.data, gn_slice_str("Hello")));
    /* section 7.2.3.4: a block with BFINAL, and one more byte */
    in = gn_slice_of(bytes, put(bytes, 0xc1, "\xf3\x48\xcd\xc9\xc9\x07\x00\x00", 8));
    ev = next(w, &in);
    assert_true(ev.type == GN_WS_MESSAGE && gn_slice_eq(ev.data, gn_slice_str("Hello")));
    /* The window survives a final block, so the next message may refer to the previous one. */
    in = gn_slice_of(bytes, put(bytes, 0xc1, "\xf2\x00\x11\x00\x00", 5));
    ev = next(w, &in);
    assert_true(ev.type == GN_WS_MESSAGE && gn_slice_eq(ev.data, gn_slice_str("Hello")));
    gn_ws_free(w);
}

/* ---- memory ---- */

static void an_idle_connection_holds_no_buffer(void **state)
{
    static char text[60000];
    struct gn_ws *w = server_with(0, false, false);
    (void)state;
    memset(text, 'x', sizeof text - 1);
    assert_int_equal(give(w, 0x81, text).type, GN_WS_MESSAGE);
    assert_int_equal(gn_ws_send(w, true, gn_slice_str(text), true, true), GN_OK);
    gn_ws_sent(w, gn_ws_out(w).len);
    struct gn_slice none = gn_slice_of(NULL, 0);
    assert_int_equal(next(w, &none).type, GN_WS_MORE);
    assert_true(gn_ws_memory(w) < 1200);
    gn_ws_free(w);
}

static void every_failing_allocation_ends_cleanly(void **state)
{
    static char text[3000];
    (void)state;
    memset(text, 'x', sizeof text - 1);
    for (uint64_t n = 1;; n++) {
        struct gn_failing_alloc fa;
        struct gn_ws *w = NULL;
        gn_failing_alloc_init(&fa, n);
        const struct gn_ws_config config = {
            .alloc = &fa.alloc, .server = true, .deflate = {.on = true, .server_bits = 15, .client_bits = 15}};
        if (!gn_ws_new(&w, &config)) {
            struct gn_ws_event ev = give(w, 0x81, text);
            enum gn_err err = gn_ws_send(w, true, gn_slice_str(text), true, true);
            assert_true(ev.type == GN_WS_MESSAGE || (ev.type == GN_WS_FAILED && ev.code == GN_WS_CODE_INTERNAL));
            assert_true(err == GN_OK || err == GN_E_NO_MEMORY || err == GN_E_CLOSED);
            ev = give(w, 0x89, "ping");
            static uint8_t bytes[64];
            struct gn_slice in = gn_slice_of(bytes, put(bytes, 0xc1, "\xf2\x48\xcd\xc9\xc9\x07\x00", 7));
            ev = next(w, &in);
            assert_true(ev.type == GN_WS_MESSAGE || ev.type == GN_WS_FAILED);
        } else {
            assert_null(w);
        }
        gn_ws_free(w);
        assert_int_equal(fa.live, 0);
        if (!fa.failed)
            break;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_come_whole_from_any_fragments),
        cmocka_unit_test(bytes_may_come_one_by_one),
        cmocka_unit_test(messages_in_pieces_come_as_their_bytes_do),
        cmocka_unit_test(what_breaks_the_rules_is_refused_with_1002),
        cmocka_unit_test(text_that_is_no_utf8_fails_at_the_first_wrong_byte),
        cmocka_unit_test(a_message_too_long_is_refused_before_its_bytes_come),
        cmocka_unit_test(closes_are_answered_once),
        cmocka_unit_test(websocket_pings_are_bounded),
        cmocka_unit_test(compressed_messages_arrive_with_every_agreement),
        cmocka_unit_test(compressed_messages_may_be_sent_in_pieces),
        cmocka_unit_test(random_messages_arrive_unchanged_through_random_cuts),
        cmocka_unit_test(a_bomb_does_not_go_off),
        cmocka_unit_test(what_does_not_expand_is_refused_with_1007),
        cmocka_unit_test(an_idle_connection_holds_no_buffer),
        cmocka_unit_test(every_failing_allocation_ends_cleanly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
