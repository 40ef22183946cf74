/* tests/unit/transport/ws/test_ws_handshake.c - both ends of the handshake, and the agreement on compression. */
#include <string.h>

#include "base/check.h"
#include "base/rng.h"
#include "tests/support/gn_cmocka.h"
#include "transport/ws/ws_extension.h"
#include "transport/ws/ws_handshake.h"

#define KEY "dGhlIHNhbXBsZSBub25jZQ=="

static const struct gn_ws_terms plain = {0};
static const struct gn_ws_terms shrinking = {.deflate = {.on = true}};

struct ask {
    struct gn_http_header fields[8];
    struct gn_exchange_request request;
};

/* A correct request, with one more field, or with one of its fields changed. */
static void ask(struct ask *a, const char *name, const char *value)
{
    size_t n = 3;
    memset(a, 0, sizeof *a);
    a->fields[0] = gn_http_header_of("Sec-WebSocket-Version", "13");
    a->fields[1] = gn_http_header_of("Sec-WebSocket-Key", KEY);
    a->fields[2] = gn_http_header_of("Host", "a");
    for (size_t i = 0; name && i < 3; i++)
        if (gn_http_slice_is(a->fields[i].name, name)) {
            a->fields[i].value = gn_slice_str(value);
            name = NULL;
        }
    if (name)
        a->fields[n++] = gn_http_header_of(name, value);
    a->request = (struct gn_exchange_request){
        .method = GN_HTTP_GET, .tunnel = gn_slice_str("websocket"), .headers = {.items = a->fields, .len = n}};
}

static void the_example_of_the_rfc_is_accepted(void **state)
{
    struct ask a;
    struct gn_ws_agreement g;
    struct gn_http_header fields[GN_WS_HANDSHAKE_FIELDS];
    (void)state;
    ask(&a, NULL, NULL);
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &shrinking), GN_OK);
    assert_string_equal(g.accept, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="); /* section 1.3 */
    assert_false(g.deflate.on);
    assert_int_equal(gn_ws_handshake_fields(fields, &g), 1);
}

static void any_configured_window_size_gives_a_usable_agreement(void **state)
{
    (void)state;
    for (uint8_t bits = 0; bits <= 17; bits++) {
        const struct gn_ws_terms terms = {.deflate = {.on = true, .server_bits = bits, .client_bits = bits}};
        char offer[GN_WS_EXTENSIONS_MAX];
        struct ask a;
        struct gn_ws_agreement g;
        struct gn_ws_deflate_params client;
        gn_ws_extension_offer(offer, &terms.deflate);
        ask(&a, "Sec-WebSocket-Extensions", offer);
        assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &terms), GN_OK);
        assert_int_equal(g.deflate.on, bits == 0 || bits >= 9);
        assert_true(g.deflate.server_bits <= 15 && g.deflate.client_bits <= 15);
        ask(&a, "Sec-WebSocket-Extensions", "permessage-deflate; server_max_window_bits=8");
        assert_int_equal(gn_ws_extension_check(&client, a.request.headers, &terms.deflate), GN_OK);
        assert_in_range(client.client_bits, 9, 15);
    }
}

static void requests_that_are_no_websocket_handshake_are_told_apart(void **state)
{
    static const struct {
        const char *name, *value;
        enum gn_err err;
    } cases[] = {
        {"Sec-WebSocket-Version", "12", GN_E_VERSION},
        {"Sec-WebSocket-Version", "", GN_E_VERSION},
        {"Sec-WebSocket-Key", "", GN_E_MALFORMED},
        {"Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=", GN_E_MALFORMED},
        {"Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZR==", GN_E_MALFORMED}, /* bits after the end */
        {"Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZSE=", GN_E_MALFORMED}, /* 17 bytes */
        {"Sec-WebSocket-Key", "dGhl!HNhbXBsZSBub25jZQ==", GN_E_MALFORMED},
        {"sec-websocket-key", KEY, GN_E_MALFORMED},      /* twice */
        {"sec-websocket-version", "13", GN_E_MALFORMED}, /* twice */
    };
    struct ask a;
    struct gn_ws_agreement g;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        ask(&a, cases[i].name, cases[i].value);
        assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &plain), cases[i].err);
    }
    ask(&a, NULL, NULL);
    a.request.method = GN_HTTP_POST;
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &plain), GN_E_MALFORMED);
    ask(&a, NULL, NULL);
    a.request.has_body = true;
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &plain), GN_E_MALFORMED);
    ask(&a, NULL, NULL);
    a.request.tunnel = gn_slice_str("h2c");
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &plain), GN_E_UNSUPPORTED);
    a.request.tunnel = gn_slice_of(NULL, 0);
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &plain), GN_E_UNSUPPORTED);
}

static void an_extended_connect_needs_no_key(void **state)
{
    struct ask a;
    struct gn_ws_agreement g;
    (void)state;
    ask(&a, NULL, NULL);
    a.request.method = GN_HTTP_OTHER;
    a.request.tunnel_is_connect = true;
    a.request.headers.len = 1;
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &plain), GN_OK);
    assert_string_equal(g.accept, "");
}

static void our_best_subprotocol_is_chosen(void **state)
{
    static const char *const names[] = {"chat.v2", "chat.v1", NULL};
    const struct gn_ws_terms terms = {.protocols = names};
    struct ask a;
    struct gn_ws_agreement g;
    (void)state;
    ask(&a, "Sec-WebSocket-Protocol", "soap, chat.v1 ,chat.v2");
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &terms), GN_OK);
    assert_true(gn_http_slice_is(g.protocol, "chat.v2"));
    ask(&a, "Sec-WebSocket-Protocol", "soap, CHAT.V1");
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &terms), GN_OK);
    assert_int_equal(g.protocol.len, 0);
}

static void offers_of_compression_are_answered_by_the_first_that_fits(void **state)
{
    static const struct {
        const char *offer, *answer;
    } cases[] = {
        {"permessage-deflate", "permessage-deflate"},
        {"permessage-deflate; client_max_window_bits", "permessage-deflate"},
        {"permessage-deflate; server_max_window_bits=10; client_max_window_bits=\"11\"",
         "permessage-deflate; server_max_window_bits=10; client_max_window_bits=11"},
        {"permessage-deflate; server_no_context_takeover ;client_no_context_takeover",
         "permessage-deflate; server_no_context_takeover; client_no_context_takeover"},
        {"x-webkit-deflate-frame, permessage-deflate; future, permessage-deflate", "permessage-deflate"},
        {"permessage-deflate; server_max_window_bits=8, permessage-deflate", "permessage-deflate"}, /* zlib cannot */
        {"permessage-deflate; server_max_window_bits=09", ""},
        {"permessage-deflate; server_max_window_bits=16", ""},
        {"permessage-deflate; server_max_window_bits=7", ""},
        {"permessage-deflate; server_max_window_bits", ""},
        {"permessage-deflate; server_max_window_bits=10; server_max_window_bits=10", ""},
        {"permessage-deflate; client_max_window_bits; client_max_window_bits=10", ""},
        {"permessage-deflate; server_no_context_takeover=1", ""},
        {"permessage-deflate; server_no_context_takeover; server_no_context_takeover", ""},
        {"permessage-deflate; =10", ""},
        {"permessage-bzip2", ""},
    };
    struct ask a;
    struct gn_ws_agreement g;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        ask(&a, "Sec-WebSocket-Extensions", cases[i].offer);
        assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &shrinking), GN_OK);
        assert_string_equal(g.extensions, cases[i].answer);
        assert_int_equal(g.deflate.on, cases[i].answer[0] != '\0');
        assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &plain), GN_OK);
        assert_string_equal(g.extensions, "");
    }
    const struct gn_ws_terms small = {.deflate = {.on = true, .server_bits = 10, .client_bits = 9}};
    ask(&a, "Sec-WebSocket-Extensions", "permessage-deflate; client_max_window_bits");
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &small), GN_OK);
    assert_string_equal(g.extensions, "permessage-deflate; server_max_window_bits=10; client_max_window_bits=9");
    ask(&a, "Sec-WebSocket-Extensions", "permessage-deflate"); /* this client cannot be limited */
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &small), GN_OK);
    assert_string_equal(g.extensions, "permessage-deflate; server_max_window_bits=10");
    assert_int_equal(g.deflate.client_bits, 15);
}

/* A server of ours answers a client of ours. */
static void both_ends_agree_on_the_handshake(void **state)
{
    static const char *const names[] = {"one", "two", NULL};
    const struct gn_ws_terms terms[] = {
        {.protocols = names},
        {.deflate = {.on = true}},
        {.deflate = {.on = true, .server_bits = 9, .client_bits = 12, .server_no_takeover = true}},
        {.deflate = {.on = true, .client_no_takeover = true}},
    };
    struct gn_rng rng;
    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    for (size_t c = 0; c < GN_ARRAY_LEN(terms); c++)
        for (size_t s = 0; s < GN_ARRAY_LEN(terms); s++) {
            struct gn_ws_question q;
            struct gn_ws_agreement at_server, at_client;
            struct gn_http_header asked[GN_WS_HANDSHAKE_FIELDS], answered[GN_WS_HANDSHAKE_FIELDS + 2];
            assert_int_equal(gn_ws_handshake_ask(&q, &rng, &terms[c]), GN_OK);
            size_t n = gn_ws_handshake_question_fields(asked, &q);
            const struct gn_exchange_request request = {
                .method = GN_HTTP_GET, .tunnel = gn_slice_str("websocket"), .headers = {.items = asked, .len = n}};
            assert_int_equal(gn_ws_handshake_accept(&at_server, &request, &terms[s]), GN_OK);
            n = gn_ws_handshake_fields(answered, &at_server);
            answered[n++] = gn_http_header_of("Upgrade", "WebSocket");
            answered[n++] = gn_http_header_of("Connection", "keep-alive, Upgrade");
            const struct gn_http_headers fields = {.items = answered, .len = n};
            assert_int_equal(gn_ws_handshake_check(&at_client, fields, &q, &terms[c]), GN_OK);
            assert_true(gn_slice_eq(at_client.protocol, at_server.protocol));
            assert_int_equal(at_client.deflate.on, c > 0 && s > 0);
            assert_int_equal(at_client.deflate.on, at_server.deflate.on);
            if (!at_client.deflate.on)
                continue;
            assert_int_equal(at_client.deflate.server_bits, at_server.deflate.server_bits);
            assert_true(at_client.deflate.client_bits <= at_server.deflate.client_bits);
            assert_int_equal(at_client.deflate.server_no_takeover, at_server.deflate.server_no_takeover);
            assert_true(at_client.deflate.client_no_takeover || !at_server.deflate.client_no_takeover);
        }
}

static void a_client_refuses_what_it_did_not_offer(void **state)
{
    static const struct {
        const char *name, *value;
    } cases[] = {
        {"Sec-WebSocket-Accept", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="}, /* of another key; and twice */
        {"Sec-WebSocket-Protocol", "chat"},
        {"Sec-WebSocket-Extensions", "permessage-deflate"}, /* without no_context_takeover, which was demanded */
        {"Sec-WebSocket-Extensions", "permessage-deflate; server_no_context_takeover; server_max_window_bits=14"},
        {"Sec-WebSocket-Extensions", "permessage-deflate; server_no_context_takeover; client_max_window_bits=8"},
        {"Sec-WebSocket-Extensions", "permessage-bzip2"},
        {"Upgrade", "h2c"},
    };
    const struct gn_ws_terms terms = {.deflate = {.on = true, .server_bits = 10, .server_no_takeover = true}};
    struct gn_rng rng;
    struct gn_ws_question q;
    struct gn_ws_agreement g;
    struct gn_http_header fields[6];
    (void)state;
    gn_rng_init_test(&rng, 1, 2);
    assert_int_equal(gn_ws_handshake_ask(&q, &rng, &terms), GN_OK);
    struct ask a;
    ask(&a, "Sec-WebSocket-Key", q.key);
    assert_int_equal(gn_ws_handshake_accept(&g, &a.request, &plain), GN_OK);
    size_t n = gn_ws_handshake_fields(fields, &g);
    fields[n++] = gn_http_header_of("Connection", "Upgrade");
    struct gn_ws_agreement out;
    struct gn_http_headers headers = {.items = fields, .len = n};
    assert_int_equal(gn_ws_handshake_check(&out, headers, &q, &terms), GN_E_MALFORMED); /* no Upgrade */
    fields[n++] = gn_http_header_of("Upgrade", "websocket");
    headers.len = n;
    assert_int_equal(gn_ws_handshake_check(&out, headers, &q, &terms), GN_OK);
    headers.len = n + 1;
    for (size_t i = 0; i < GN_ARRAY_LEN(cases); i++) {
        fields[n] = gn_http_header_of(cases[i].name, cases[i].value);
        assert_int_equal(gn_ws_handshake_check(&out, headers, &q, &terms), GN_E_MALFORMED);
    }
    fields[1] = gn_http_header_of("Connection", "close");
    headers.len = n;
    assert_int_equal(gn_ws_handshake_check(&out, headers, &q, &terms), GN_E_MALFORMED);
}

static void too_many_subprotocols_are_refused(void **state)
{
    static const char *names[64];
    struct gn_rng rng;
    struct gn_ws_question q;
    (void)state;
    gn_rng_init_test(&rng, 1, 3);
    for (size_t i = 0; i + 1 < GN_ARRAY_LEN(names); i++)
        names[i] = "subprotocol";
    const struct gn_ws_terms terms = {.protocols = names};
    assert_int_equal(gn_ws_handshake_ask(&q, &rng, &terms), GN_E_LIMIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_example_of_the_rfc_is_accepted),
        cmocka_unit_test(any_configured_window_size_gives_a_usable_agreement),
        cmocka_unit_test(requests_that_are_no_websocket_handshake_are_told_apart),
        cmocka_unit_test(an_extended_connect_needs_no_key),
        cmocka_unit_test(our_best_subprotocol_is_chosen),
        cmocka_unit_test(offers_of_compression_are_answered_by_the_first_that_fits),
        cmocka_unit_test(both_ends_agree_on_the_handshake),
        cmocka_unit_test(a_client_refuses_what_it_did_not_offer),
        cmocka_unit_test(too_many_subprotocols_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
