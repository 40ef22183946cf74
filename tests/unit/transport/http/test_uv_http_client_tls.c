/* tests/unit/transport/http/test_uv_http_client_tls.c - https: which servers the client believes, and what it makes of
 * ends. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "tests/support/client_rig.h"
#include "tests/support/gn_cmocka.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_cred.h"

/* A server's side of one connection, by hand. */
struct server {
    struct gn_http_peer *peer;
    struct gn_tls *tls;
    bool opened, failed;
    char got[4096];
    size_t len;
};

static struct gn_client_rig rig;
static struct gn_tls_cert cert;

static void flush(struct server *s)
{
    struct gn_slice out = gn_tls_out(s->tls);
    (void)send(s->peer->fd, out.data, out.len, MSG_NOSIGNAL);
    gn_tls_sent(s->tls, out.len);
}

static void take(struct server *s, struct gn_slice in)
{
    struct gn_tls_event ev;
    do {
        gn_tls_read(s->tls, &ev, &in);
        s->opened = s->opened || ev.type == GN_TLS_OPENED;
        s->failed = s->failed || ev.type == GN_TLS_FAILED;
        if (ev.type == GN_TLS_DATA && s->len + ev.data.len < sizeof s->got) {
            memcpy(s->got + s->len, ev.data.data, ev.data.len);
            s->len += ev.data.len;
        }
    } while (ev.type == GN_TLS_OPENED || ev.type == GN_TLS_DATA);
    flush(s);
}

/* The request has come, or the connection has ended. */
static bool is_asked(void *data)
{
    struct server *s = data;
    uint8_t bytes[8192];
    ssize_t n = recv(s->peer->fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (n > 0)
        take(s, gn_slice_of(bytes, (size_t)n));
    return n == 0 || strstr(s->got, "\r\n\r\n") != NULL;
}

static void begin(const struct gn_http_client_config *config)
{
    static const char *const names[] = {"good.test", "127.0.0.1"};
    assert_int_equal(gn_tls_cert_make(&cert, gn_alloc_default(), names, 2, gn_os_clock_wall(), 30), GN_OK);
    struct gn_http_client_config full = config ? *config : (struct gn_http_client_config){.trust = cert.chain};
    gn_client_rig_begin(&rig, &full);
    assert_int_equal(gn_http_client_resolve(rig.client, "good.test", &rig.addr, 1), GN_OK);
    assert_int_equal(gn_http_client_resolve(rig.client, "other.test", &rig.addr, 1), GN_OK);
}

static void finish(void)
{
    gn_client_rig_finish(&rig);
    gn_tls_cert_fini(&cert);
}

/* A request has come in HTTP/2: a HEADERS frame, behind the preface of 24 bytes. */
static bool is_asked_in_http2(void *data)
{
    struct server *s = data;
    uint8_t bytes[8192];
    ssize_t n = recv(s->peer->fd, bytes, sizeof bytes, MSG_DONTWAIT);
    if (n > 0)
        take(s, gn_slice_of(bytes, (size_t)n));
    for (size_t at = 24; at + 9 <= s->len; at += 9 + (size_t)(uint8_t)s->got[at + 1] * 256 + (uint8_t)s->got[at + 2])
        if (s->got[at + 3] == 1)
            return true;
    return false;
}

/* Asks https://host/, answers (NULL: only the handshake), says goodbye if `clean`, closes. */
static enum gn_err transfer(struct gn_client_got *got, const char *host, const char *answer, bool clean)
{
    static const char *const one[] = {"http/1.1"};
    const struct gn_tls_cred_config config = {
        .alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1, .alpn = one, .alpn_len = 1};
    struct gn_tls_cred *cred;
    struct server s = {0};
    char url[128];
    (void)snprintf(url, sizeof url, "https://%s:%u/", host, rig.addr.port);
    gn_client_rig_get(&rig, got, url);
    s.peer = gn_client_rig_accept(&rig);
    assert_int_equal(gn_tls_cred_new(&cred, &config), GN_OK);
    assert_int_equal(gn_tls_new(&s.tls, cred, NULL, gn_slice_of(NULL, 0)), GN_OK);
    assert_true(gn_http_peer_run(&rig.loop, is_asked, &s));
    if (answer && s.len > 0) {
        assert_int_equal(gn_tls_write(s.tls, gn_slice_str(answer)), GN_OK);
        if (clean)
            gn_tls_close(s.tls);
        flush(&s);
    }
    gn_http_peer_close(s.peer);
    gn_tls_free(s.tls);
    gn_tls_cred_free(cred);
    return gn_client_rig_wait(&rig, got);
}

static void a_trusted_certificate_for_that_name_is_good(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(NULL);
    assert_int_equal(transfer(&got, "good.test", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", true), GN_OK);
    assert_string_equal(got.body, "ok");
    assert_int_equal(transfer(&got, "127.0.0.1", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", true), GN_OK);
    finish();
}

static void another_name_is_refused(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(NULL);
    assert_int_equal(transfer(&got, "other.test", "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", true), GN_E_AUTH);
    assert_true(strlen(got.why) > strlen("https://other.test"));
    finish();
}

static void a_stranger_is_refused_unless_asked_not_to_look(void **state)
{
    struct gn_client_got got = {0};
    const struct gn_http_client_config system = {0}, blind = {.insecure = true};
    (void)state;
    begin(&system); /* whose authorities did not sign it; a bare machine has none (NOT_FOUND) */
    enum gn_err err = transfer(&got, "good.test", "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", true);
    assert_true(err == GN_E_AUTH || err == GN_E_NOT_FOUND);
    finish();
    begin(&blind);
    assert_int_equal(transfer(&got, "other.test", "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", true), GN_OK);
    finish();
}

/* RFC 9112 section 9.8: without close_notify an attacker may have cut it. */
static void an_answer_that_ends_with_the_connection_needs_a_goodbye(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(NULL);
    assert_int_equal(transfer(&got, "good.test", "HTTP/1.1 200 OK\r\n\r\nall of it", true), GN_OK);
    assert_string_equal(got.body, "all of it");
    assert_int_equal(transfer(&got, "good.test", "HTTP/1.1 200 OK\r\n\r\na part", false), GN_E_CLOSED);
    finish();
}

static void end_server(struct server *s)
{
    gn_http_peer_close(s->peer);
    gn_tls_free(s->tls);
}

/* RFC 9113 section 7. Servers that know a client by its connection want it, as with Windows logins. What GOAWAY names
 * may have been done (section 6.8), so a POST is not sent twice. */
static void a_request_that_needs_http1_is_sent_by_it(void **state)
{
    static const char *const both[] = {"h2", "http/1.1"};
    static const uint8_t rows[][26] = {
        {[3] = 4, [9 + 2] = 4, [9 + 3] = 3, [9 + 8] = 1, [9 + 12] = 13},  /* SETTINGS, RST_STREAM */
        {[3] = 4, [9 + 2] = 8, [9 + 3] = 7, [9 + 12] = 0, [9 + 16] = 13}, /* SETTINGS, GOAWAY: nothing was done */
        {[3] = 4, [9 + 2] = 8, [9 + 3] = 7, [9 + 12] = 1, [9 + 16] = 13}  /* perhaps the first request */
    };
    (void)state;
    for (size_t i = 0; i < 2 * GN_ARRAY_LEN(rows); i++) {
        const bool post = i >= GN_ARRAY_LEN(rows);
        const uint8_t *row = rows[i % GN_ARRAY_LEN(rows)];
        struct gn_client_got got = {0};
        struct gn_tls_cred *cred;
        struct server first = {0}, second = {0};
        char url[128];
        begin(NULL);
        const struct gn_tls_cred_config config = {
            .alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1, .alpn = both, .alpn_len = 2};
        (void)snprintf(url, sizeof url, "https://good.test:%u/", rig.addr.port);
        const struct gn_http_request q = {.url = url, .method = post ? "POST" : "GET", .tries_max = 1};
        assert_int_equal(gn_client_rig_ask(&rig, &got, &q), GN_OK);
        first.peer = gn_client_rig_accept(&rig);
        assert_int_equal(gn_tls_cred_new(&cred, &config), GN_OK);
        assert_int_equal(gn_tls_new(&first.tls, cred, NULL, gn_slice_of(NULL, 0)), GN_OK);
        assert_true(gn_http_peer_run(&rig.loop, is_asked_in_http2, &first));
        assert_int_equal(gn_tls_write(first.tls, gn_slice_of(row, 9 + 9 + row[9 + 2])), GN_OK);
        flush(&first);
        if (post && row[9 + 12] == 1) {
            assert_int_equal(gn_client_rig_wait(&rig, &got), GN_E_UNSUPPORTED);
            assert_false(got.unseen);
            assert_true(gn_client_rig_nobody(&rig));
            end_server(&first);
            gn_tls_cred_free(cred);
            finish();
            continue;
        }
        second.peer = gn_client_rig_accept(&rig);
        assert_int_equal(gn_tls_new(&second.tls, cred, NULL, gn_slice_of(NULL, 0)), GN_OK);
        assert_true(gn_http_peer_run(&rig.loop, is_asked, &second));
        assert_non_null(strstr(second.got, post ? "POST / HTTP/1.1\r\n" : "GET / HTTP/1.1\r\n"));
        assert_int_equal(gn_tls_write(second.tls, gn_slice_str("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")),
                         GN_OK);
        flush(&second);
        assert_int_equal(gn_client_rig_wait(&rig, &got), GN_OK);
        assert_string_equal(got.body, "ok");
        assert_int_equal(got.version, GN_HTTP_1);
        end_server(&first);
        end_server(&second);
        gn_tls_cred_free(cred);
        finish();
    }
}

static void a_final_dot_is_not_part_of_the_certified_name(void **state)
{
    struct gn_client_got got = {0};
    (void)state;
    begin(NULL);
    assert_int_equal(gn_http_client_resolve(rig.client, "good.test.", &rig.addr, 1), GN_OK);
    assert_int_equal(transfer(&got, "good.test.", "HTTP/1.1 204 No Content\r\n\r\n", true), GN_OK);
    finish();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_trusted_certificate_for_that_name_is_good),
        cmocka_unit_test(another_name_is_refused),
        cmocka_unit_test(a_stranger_is_refused_unless_asked_not_to_look),
        cmocka_unit_test(a_request_that_needs_http1_is_sent_by_it),
        cmocka_unit_test(an_answer_that_ends_with_the_connection_needs_a_goodbye),
        cmocka_unit_test(a_final_dot_is_not_part_of_the_certified_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
