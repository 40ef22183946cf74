/* tests/unit/transport/http/test_client_certs.c - client certificates reach the handler in every HTTP version. */
#include <stdio.h>
#include <string.h>

#include <ghostnet/http_server.h>

#include "base/os_clock.h"
#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"

static struct gn_tls_cert server_cert, alice, stranger;
static struct gn_client_rig rig;
static struct gn_uv_http_server *server;
static struct gn_addr bound;

static void on_close(struct gn_exchange *x, bool complete)
{
    struct gn_tls_identity client;
    (void)complete;
    if (gn_exchange_client_cert(x, &client) == GN_E_NOT_FOUND)
        return;
    assert_string_equal(client.subject, "CN=ghostnet");
    assert_string_equal(client.common_name, "ghostnet");
    assert_int_equal(strspn(client.fingerprint, "0123456789abcdef"), 64);
}

static void on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_close = on_close};
    struct gn_tls_identity client;
    const enum gn_err err = gn_exchange_client_cert(x, &client);
    x->handler = &handler;
    gn_exchange_respond(x, 200, (struct gn_http_headers){NULL, 0},
                        gn_slice_str(err ? gn_err_name(err) : client.alt_name));
}

static void start(enum gn_tls_cred_clients clients, enum gn_http_version version)
{
    const struct gn_addr loopback = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    const struct gn_uv_http_server_config config = {
        .alloc = gn_alloc_default(), .loop = &rig.loop, .on_request = on_request};
    const struct gn_tls_cred_config tls = {
        .server = true, .certs = &server_cert, .certs_len = 1, .trust = alice.chain, .clients = clients};
    struct gn_tls_cred *cred;
    gn_client_rig_begin(&rig, &(struct gn_http_client_config){.trust = server_cert.chain});
    assert_int_equal(gn_tls_cred_new(&cred, &tls), GN_OK);
    assert_int_equal(gn_uv_http_server_new(&server, &config), GN_OK);
    gn_uv_http_server_set_tls(server, cred);
    gn_tls_cred_free(cred);
    if (version == GN_HTTP_3)
        assert_int_equal(gn_uv_http_server_listen_quic(server, &bound, &loopback), GN_OK);
    else
        assert_int_equal(gn_uv_http_server_listen_tls(server, &bound, &loopback), GN_OK);
}

static void on_drained(void *data)
{
    gn_uv_http_server_free(data);
}

static void stop(void)
{
    gn_uv_http_server_drain(server, 0, on_drained, server);
    gn_client_rig_finish(&rig);
}

/* Sends a request, and expects `text` in the body or in the error message. */
static void expect(enum gn_http_version version, enum gn_err err, const char *text)
{
    struct gn_client_got got = {0};
    char url[64];
    (void)snprintf(url, sizeof url, "https://127.0.0.1:%u/", bound.port);
    assert_int_equal(gn_client_rig_ask(&rig, &got, &(struct gn_http_request){.url = url, .version = version}), GN_OK);
    if (gn_client_rig_wait(&rig, &got) != err || !strstr(err ? got.why : got.body, text))
        fail_msg("HTTP/%d: expected '%s', got %s: %s%s", version, text, gn_err_name(got.err), got.why, got.body);
}

static void only_a_trusted_certificate_is_admitted(void **state)
{
    (void)state;
    for (enum gn_http_version v = GN_HTTP_1; v <= GN_HTTP_3 && gn_http_speaks(v); v++) {
        start(GN_TLS_CRED_CLIENTS_PROVEN, v);
        expect(v, GN_E_AUTH, "ertificate");
        assert_int_equal(gn_http_client_set_cert(rig.client, &stranger), GN_OK);
        expect(v, GN_E_AUTH, "ertificate");
        assert_int_equal(gn_http_client_set_cert(rig.client, &alice), GN_OK);
        const struct gn_tls_cert mismatched = {.chain = alice.chain, .key = stranger.key};
        assert_int_equal(gn_http_client_set_cert(rig.client, &mismatched), GN_E_CONFLICT);
        expect(v, GN_OK, "alice.test");
        stop();
    }
}

static void an_optional_certificate_may_be_absent_but_not_untrusted(void **state)
{
    (void)state;
    for (enum gn_http_version v = GN_HTTP_1; v <= GN_HTTP_3 && gn_http_speaks(v); v++) {
        start(GN_TLS_CRED_CLIENTS_ASKED, v);
        expect(v, GN_OK, "NOT_FOUND");
        stop();
        start(GN_TLS_CRED_CLIENTS_ASKED, v);
        assert_int_equal(gn_http_client_set_cert(rig.client, &stranger), GN_OK);
        expect(v, GN_E_AUTH, "ertificate");
        stop();
    }
}

static enum gn_err make(struct gn_tls_cert *out, const char *name)
{
    return gn_tls_cert_make(out, gn_alloc_default(), &name, 1, gn_os_clock_wall(), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_trusted_certificate_is_admitted),
        cmocka_unit_test(an_optional_certificate_may_be_absent_but_not_untrusted),
    };
    if (make(&server_cert, "127.0.0.1") || make(&alice, "alice.test") || make(&stranger, "alice.test"))
        return 1;
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    gn_tls_cert_fini(&server_cert);
    gn_tls_cert_fini(&alice);
    gn_tls_cert_fini(&stranger);
    return failed;
}
