/* tests/unit/transport/tls/test_tls.c - sessions in memory: what is agreed, what is refused, and no byte lost. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/rng.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/tls_pair.h"
#include "transport/tls/tls_state.h"

static struct gn_tls_cert local;   /* localhost, ::1 */
static struct gn_tls_cert other;   /* other.test */
static struct gn_tls_cert stapled; /* stapled.test, of an authority */
static uint8_t authority[4096];
static size_t authority_len;

static struct gn_slice file(uint8_t *buf, size_t cap, const char *name)
{
    char path[500];
    (void)snprintf(path, sizeof path, "%s/tests/vectors/tls/%s", GN_SOURCE_DIR, name);
    FILE *f = fopen(path, "rb");
    assert_non_null(f);
    size_t n = fread(buf, 1, cap, f);
    assert_int_equal(fclose(f), 0);
    assert_true(n > 0 && n < cap);
    return gn_slice_of(buf, n);
}

static int set_up(void **state)
{
    static const char *const names[] = {"localhost", "::1"};
    static const char *const others[] = {"other.test"};
    const struct gn_alloc *alloc = gn_alloc_default();
    uint8_t chain[4096];
    uint8_t key[4096];
    (void)state;
    authority_len = file(authority, sizeof authority, "ca.pem").len;
    return gn_tls_cert_make(&local, alloc, names, 2, (gn_wall_s)time(NULL), 30) != GN_OK ||
           gn_tls_cert_make(&other, alloc, others, 1, (gn_wall_s)time(NULL), 30) != GN_OK ||
           gn_tls_cert_read(&stapled, alloc, file(chain, sizeof chain, "stapled.pem"),
                            file(key, sizeof key, "stapled.key.pem")) != GN_OK;
}

static int tear_down(void **state)
{
    (void)state;
    gn_tls_cert_fini(&local);
    gn_tls_cert_fini(&other);
    gn_tls_cert_fini(&stapled);
    return 0;
}

static struct gn_tls_cred *cred(struct gn_tls_cred_config config)
{
    struct gn_tls_cred *c = NULL;
    config.alloc = config.alloc ? config.alloc : gn_alloc_default();
    assert_int_equal(gn_tls_cred_new(&c, &config), GN_OK);
    return c;
}

static struct gn_tls_cred *plain_server(void)
{
    return cred((struct gn_tls_cred_config){.server = true, .certs = &local, .certs_len = 1});
}

static struct gn_tls_cred *plain_client(void)
{
    return cred((struct gn_tls_cred_config){.trust = local.chain});
}

/* Begins, runs and forgets the credentials, which the sessions keep alive. */
static void connect_pair(struct gn_tls_pair *p, struct gn_tls_cred *server, struct gn_tls_cred *client,
                         const char *host)
{
    gn_tls_pair_begin(p, server, client, host, gn_slice_of(NULL, 0));
    gn_tls_cred_free(server);
    gn_tls_cred_free(client);
    gn_tls_pair_run(p);
}

static void assert_refused(struct gn_tls_pair *p, const char *reason)
{
    assert_int_equal(p->client.end, GN_TLS_FAILED);
    assert_false(p->client.opened);
    assert_non_null(strstr(p->client.reason, reason));
    assert_int_equal(p->server.end, GN_TLS_FAILED); /* an alert told it */
    gn_tls_pair_end(p);
}

static void bytes_go_both_ways_however_they_are_cut(void **state)
{
    static const size_t pieces[] = {0, 1, 7, 1000};
    uint8_t big[100000];
    (void)state;
    for (size_t i = 0; i < sizeof big; i++)
        big[i] = (uint8_t)(i * 7);
    for (size_t i = 0; i < GN_ARRAY_LEN(pieces); i++) {
        struct gn_tls_pair p;
        struct gn_tls_info info;
        connect_pair(&p, plain_server(), plain_client(), "localhost");
        p.piece = pieces[i];
        assert_true(p.client.opened && p.server.opened);
        gn_tls_info(p.client.tls, &info);
        assert_string_equal(info.version, "TLS1.3");
        assert_int_equal(gn_tls_write(p.client.tls, gn_slice_of(big, sizeof big)), GN_OK);
        assert_int_equal(gn_tls_write(p.server.tls, gn_slice_str("hello")), GN_OK);
        gn_tls_pair_run(&p);
        assert_int_equal(p.server.got_len, sizeof big);
        assert_memory_equal(p.server.got, big, sizeof p.server.got);
        assert_int_equal(p.client.got_len, 5);
        gn_tls_pair_end(&p);
    }
}

static void an_end_is_told_and_the_other_side_may_go_on(void **state)
{
    struct gn_tls_pair p;
    (void)state;
    connect_pair(&p, plain_server(), plain_client(), "::1");
    gn_tls_close(p.client.tls);
    assert_int_equal(gn_tls_write(p.client.tls, gn_slice_str("late")), GN_E_CLOSED);
    gn_tls_pair_run(&p);
    assert_int_equal(p.server.end, GN_TLS_CLOSED);
    assert_int_equal(gn_tls_write(p.server.tls, gn_slice_str("answer")), GN_OK);
    gn_tls_close(p.server.tls);
    gn_tls_pair_run(&p);
    assert_int_equal(p.client.got_len, 6);
    assert_int_equal(p.client.end, GN_TLS_CLOSED);
    gn_tls_pair_end(&p);
}

static void a_certificate_for_another_name_is_refused(void **state)
{
    struct gn_tls_pair p;
    (void)state;
    connect_pair(&p, plain_server(), plain_client(), "example.org");
    assert_refused(&p, "name");
    connect_pair(&p, plain_server(), plain_client(), "127.0.0.1");
    assert_refused(&p, "name");
}

static void a_certificate_without_a_trusted_issuer_is_refused_unless_told(void **state)
{
    struct gn_tls_pair p;
    (void)state;
    connect_pair(&p, plain_server(), cred((struct gn_tls_cred_config){.trust = other.chain}), "localhost");
    assert_refused(&p, "NOT trusted");
    connect_pair(&p, plain_server(), cred((struct gn_tls_cred_config){.insecure = true}), "example.org");
    assert_true(p.client.opened && p.server.opened);
    gn_tls_pair_end(&p);
}

static void the_server_chooses_the_protocol(void **state)
{
    static const char *const both[] = {"h2", "http/1.1"};
    static const char *const swapped[] = {"http/1.1", "h2"};
    static const char *const strange[] = {"imap"};
    static const struct {
        const char *const *names;
        size_t len;
        const char *agreed; /* NULL: refused */
    } rows[] = {{both, 2, "h2"}, {swapped, 2, "h2"}, {swapped, 1, "http/1.1"}, {NULL, 0, ""}, {strange, 1, NULL}};
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_tls_pair p;
        struct gn_tls_info info;
        struct gn_tls_cred_config server = {
            .server = true, .certs = &local, .certs_len = 1, .alpn = both, .alpn_len = 2};
        connect_pair(
            &p, cred(server),
            cred((struct gn_tls_cred_config){.trust = local.chain, .alpn = rows[i].names, .alpn_len = rows[i].len}),
            "localhost");
        assert_int_equal(p.server.opened, rows[i].agreed != NULL);
        if (rows[i].agreed) {
            gn_tls_info(p.server.tls, &info);
            assert_true(gn_slice_eq(info.alpn, gn_slice_str(rows[i].agreed)));
            gn_tls_info(p.client.tls, &info);
            assert_true(gn_slice_eq(info.alpn, gn_slice_str(rows[i].agreed)));
        }
        gn_tls_pair_end(&p);
    }
}

static void the_name_that_is_asked_for_chooses_the_certificate(void **state)
{
    const struct gn_tls_cert certs[] = {local, other};
    const struct gn_tls_cred_config server = {.server = true, .certs = certs, .certs_len = 2};
    struct gn_tls_pair p;
    struct gn_tls_info info;
    (void)state;
    connect_pair(&p, cred(server), cred((struct gn_tls_cred_config){.trust = other.chain}), "other.test");
    assert_true(p.client.opened && p.server.opened);
    gn_tls_info(p.server.tls, &info);
    assert_string_equal(info.host, "other.test");
    gn_tls_pair_end(&p);
    connect_pair(&p, cred(server), plain_client(), "localhost");
    assert_true(p.client.opened);
    gn_tls_pair_end(&p);
}

static void a_ticket_shortens_the_next_handshake(void **state)
{
    uint8_t ticket[GN_TLS_TICKET_MAX];
    uint8_t key[GN_TLS_CRED_TICKET_KEY];
    struct gn_tls_cred *client = plain_client();
    const struct gn_tls_cred_config config = {
        .server = true, .certs = &local, .certs_len = 1, .ticket_key = gn_slice_of(key, sizeof key)};
    size_t len = 0;
    (void)state;
    memset(key, 7, sizeof key);
    for (int round = 0; round < 3; round++) {
        struct gn_tls_pair p;
        struct gn_tls_info info;
        struct gn_tls_cred *server = cred(config); /* new ones with the same key, as after a restart */
        gn_tls_pair_begin(&p, server, client, "localhost", gn_slice_of(ticket, len));
        gn_tls_cred_free(server);
        gn_tls_pair_run(&p);
        gn_tls_info(p.server.tls, &info);
        assert_int_equal(info.resumed, round > 0);
        gn_tls_info(p.client.tls, &info);
        assert_int_equal(info.resumed, round > 0);
        len = gn_tls_ticket(p.client.tls, ticket, sizeof ticket);
        assert_true(len > 0);
        assert_int_equal(gn_tls_ticket(p.client.tls, ticket, len - 1), 0);
        gn_tls_pair_end(&p);
    }
    gn_tls_cred_free(client);
}

static void clients_show_certificates_when_asked(void **state)
{
    static const struct {
        enum gn_tls_cred_clients clients;
        const struct gn_tls_cert *shown;
        bool opened;
    } rows[] = {
        {GN_TLS_CRED_CLIENTS_ANY, NULL, true},       {GN_TLS_CRED_CLIENTS_ASKED, NULL, true},
        {GN_TLS_CRED_CLIENTS_ASKED, &other, true},   {GN_TLS_CRED_CLIENTS_ASKED, &local, false},
        {GN_TLS_CRED_CLIENTS_PROVEN, NULL, false},   {GN_TLS_CRED_CLIENTS_PROVEN, &other, true},
        {GN_TLS_CRED_CLIENTS_PROVEN, &local, false},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        struct gn_tls_pair p;
        connect_pair(
            &p,
            cred((struct gn_tls_cred_config){
                .server = true, .certs = &local, .certs_len = 1, .trust = other.chain, .clients = rows[i].clients}),
            cred((struct gn_tls_cred_config){
                .trust = local.chain, .certs = rows[i].shown, .certs_len = rows[i].shown ? 1 : 0}),
            "localhost");
        assert_int_equal(p.server.opened, rows[i].opened);
        if (p.server.opened)
            assert_int_equal(gn_tls_peer(p.server.tls).len > 0, rows[i].shown != NULL);
        else
            assert_int_equal(p.client.end, GN_TLS_FAILED);
        gn_tls_pair_end(&p);
    }
}

static void a_ticket_is_no_certificate(void **state)
{
    static const enum gn_tls_cred_clients rounds[] = {GN_TLS_CRED_CLIENTS_ANY, GN_TLS_CRED_CLIENTS_ASKED,
                                                      GN_TLS_CRED_CLIENTS_PROVEN};
    uint8_t ticket[GN_TLS_TICKET_MAX];
    const uint8_t key[GN_TLS_CRED_TICKET_KEY] = {7};
    struct gn_tls_cred *client = plain_client();
    size_t len = 0;
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rounds); i++) {
        struct gn_tls_pair p;
        struct gn_tls_info info;
        struct gn_tls_cred *server = cred((struct gn_tls_cred_config){.server = true,
                                                                      .certs = &local,
                                                                      .certs_len = 1,
                                                                      .trust = other.chain,
                                                                      .clients = rounds[i],
                                                                      .ticket_key = gn_slice_of(key, sizeof key)});
        gn_tls_pair_begin(&p, server, client, "localhost", gn_slice_of(ticket, len));
        gn_tls_cred_free(server);
        gn_tls_pair_run(&p);
        gn_tls_info(p.server.tls, &info);
        assert_false(info.resumed);
        assert_int_equal(p.server.opened, rounds[i] != GN_TLS_CRED_CLIENTS_PROVEN);
        len = p.server.opened ? gn_tls_ticket(p.client.tls, ticket, sizeof ticket) : 0;
        gn_tls_pair_end(&p);
    }
    gn_tls_cred_free(client);
}

static void a_staple_must_be_good_and_belong_to_its_certificate(void **state)
{
    uint8_t response[4096];
    struct gn_tls_cert cert = stapled;
    struct gn_tls_pair p;
    struct gn_tls_info info;
    struct gn_tls_cred *c = NULL;
    const struct gn_tls_cred_config client = {.trust = gn_slice_of(authority, authority_len)};
    const struct gn_tls_cred_config server = {
        .alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1};
    (void)state;
    cert.staple = file(response, sizeof response, "good.ocsp");
    connect_pair(&p, cred(server), cred(client), "stapled.test");
    assert_true(p.client.opened && p.server.opened);
    gn_tls_info(p.client.tls, &info);
    assert_true(info.stapled);
    gn_tls_pair_end(&p);
    cert = local;
    cert.staple = file(response, sizeof response, "good.ocsp");
    assert_int_equal(gn_tls_cred_new(&c, &server), GN_E_MALFORMED);
    cert = stapled;
    cert.staple = file(response, sizeof response, "revoked.ocsp");
    assert_int_equal(gn_tls_cred_new(&c, &server), GN_E_MALFORMED);
    cert.staple = gn_slice_of(response, 10);
    assert_int_equal(gn_tls_cred_new(&c, &server), GN_E_MALFORMED);
}

static void a_changed_byte_ends_the_session(void **state)
{
    (void)state;
    for (size_t at = 3; at < 40; at++) { /* before: a version that means nothing any more */
        struct gn_tls_pair p;
        uint8_t bytes[100];
        struct gn_tls_event ev;
        connect_pair(&p, plain_server(), plain_client(), "localhost");
        assert_int_equal(gn_tls_write(p.client.tls, gn_slice_str("a message of some length")), GN_OK);
        struct gn_slice out = gn_tls_out(p.client.tls);
        assert_true(out.len > 40 && out.len < sizeof bytes);
        memcpy(bytes, out.data, out.len);
        bytes[at] ^= 1;
        struct gn_slice in = gn_slice_of(bytes, out.len);
        gn_tls_read(p.server.tls, &ev, &in);
        assert_true(ev.type == GN_TLS_FAILED || ev.type == GN_TLS_MORE); /* MORE: the length has grown */
        assert_true(ev.type == GN_TLS_FAILED || at == 3 || at == 4);
        if (ev.type == GN_TLS_FAILED)
            assert_int_equal(gn_tls_write(p.server.tls, gn_slice_str("x")), GN_E_CLOSED);
        gn_tls_pair_end(&p);
    }
}

static void an_unfinished_message_after_the_handshake_ends_the_session(void **state)
{
    static const uint8_t first[16384] = {4, 0xff, 0xff, 0xff}, more[16384];
    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        struct gn_tls_pair p;
        struct gn_tls_side *attacker = i % 2U ? &p.client : &p.server, *victim = i % 2U ? &p.server : &p.client;
        size_t sent = 0;
        connect_pair(&p, plain_server(), plain_client(), "localhost");
        for (; victim->end == GN_TLS_MORE && sent <= 2U * GN_TLS_HANDSHAKE_MAX; sent += sizeof more) {
            gn_tls_pair_forge(attacker, 22, gn_slice_of(sent == 0 ? first : more, sizeof more));
            if (i >= 2) /* Application data between the pieces must not hide the message. */
                gn_tls_pair_forge(attacker, 23, gn_slice_str("x"));
            gn_tls_pair_run(&p);
        }
        assert_int_equal(victim->end, GN_TLS_FAILED);
        gn_tls_pair_end(&p);
    }
}

static void many_tiny_handshake_records_end_the_session(void **state)
{
    static const uint8_t start[] = {4, 0, 1, 0};
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct gn_tls_pair p;
        struct gn_tls_side *attacker = i ? &p.client : &p.server, *victim = i ? &p.server : &p.client;
        connect_pair(&p, plain_server(), plain_client(), "localhost");
        for (unsigned sent = 0; victim->end == GN_TLS_MORE && sent < 40; sent++) {
            gn_tls_pair_forge(attacker, 22, gn_slice_of(start, sent == 0 ? sizeof start : 1U));
            gn_tls_pair_run(&p);
            assert_true(sent >= 30 || victim->end == GN_TLS_MORE);
        }
        assert_int_equal(victim->end, GN_TLS_FAILED);
        gn_tls_pair_end(&p);
    }
}

enum before_message { NOTHING, DATA, KEY_UPDATE, DATA_AND_KEY_UPDATE, BEFORE_MESSAGE_COUNT };

static void send_before_message(struct gn_tls_pair *p, struct gn_tls_side *sender, enum before_message before)
{
    if (before == DATA || before == DATA_AND_KEY_UPDATE)
        assert_int_equal(gn_tls_write(sender->tls, gn_slice_str("x")), GN_OK);
    if (before == KEY_UPDATE || before == DATA_AND_KEY_UPDATE)
        assert_int_equal(gnutls_session_key_update(sender->tls->session, 0), 0);
    gn_tls_pair_run(p);
}

static void an_empty_record_within_a_message_ends_the_session(void **state)
{
    static const uint8_t start[] = {4, 0, 1, 0, 1}, padded[100] = {22};
    (void)state;
    for (unsigned i = 0; i < 32U * BEFORE_MESSAGE_COUNT; i++) {
        const bool is_client = i & 1U, is_padded = i & 2U, has_data = i & 4U, is_in_bytes = i & 8U;
        struct gn_tls_pair p;
        struct gn_tls_side *attacker = is_client ? &p.client : &p.server, *victim = is_client ? &p.server : &p.client;
        connect_pair(&p, plain_server(), plain_client(), "localhost");
        p.piece = is_in_bytes ? 1U : 0U;
        send_before_message(&p, attacker, (enum before_message)(i / 32U));
        gn_tls_pair_forge(attacker, 22, gn_slice_of(start, sizeof start));
        gn_tls_pair_run(&p);
        assert_int_equal(victim->end, GN_TLS_MORE);
        if (has_data) {
            gn_tls_pair_forge(attacker, 23, gn_slice_str("x"));
            gn_tls_pair_run(&p);
        }
        /* With the type 0, the first byte of the content becomes the type, and the other bytes become padding. */
        gn_tls_pair_forge(attacker, is_padded ? 0 : 22, gn_slice_of(padded, is_padded ? sizeof padded : 0));
        if (i & 16U) /* GnuTLS does not authenticate the outer type. */
            gn_tls_datum(gn_tls_out(attacker->tls)).data[0] = 22;
        gn_tls_pair_run(&p);
        assert_int_equal(victim->end, GN_TLS_FAILED);
        assert_true(has_data || strstr(victim->reason, "empty TLS handshake record"));
        gn_tls_pair_end(&p);
    }
}

static void a_ticket_in_several_records_keeps_the_session(void **state)
{
    static const uint8_t ticket[4U + 13U + 200U] = {4, 0, 0, 213, [7] = 60, [14] = 200, [100] = 22};
    static const size_t cuts[] = {0, 10, 100, 101, sizeof ticket};
    (void)state;
    for (unsigned before = 0; before < BEFORE_MESSAGE_COUNT; before++) {
        struct gn_tls_pair p;
        connect_pair(&p, plain_server(), plain_client(), "localhost");
        send_before_message(&p, &p.server, (enum before_message)before);
        const size_t got_before = p.client.got_len;
        for (size_t i = 1; i < GN_ARRAY_LEN(cuts); i++) {
            gn_tls_pair_forge(&p.server, 22, gn_slice_of(ticket + cuts[i - 1], cuts[i] - cuts[i - 1]));
            gn_tls_pair_run(&p);
        }
        assert_int_equal(gn_tls_write(p.server.tls, gn_slice_str("\26")), GN_OK);
        gn_tls_pair_run(&p);
        assert_int_equal(p.client.got_len, got_before + 1U);
        gn_tls_pair_end(&p);
    }
}

static void twenty_tickets_and_a_record_in_single_bytes_keep_the_session(void **state)
{
    static const uint8_t ticket[4U + 13U + 200U] = {4, 0, 0, 213, [7] = 60, [14] = 200}, data[1000];
    struct gn_tls_pair p;
    (void)state;
    connect_pair(&p, plain_server(), plain_client(), "localhost");
    p.piece = 1;
    for (size_t i = 0; i < 20; i++)
        gn_tls_pair_forge(&p.server, 22, gn_slice_of(ticket, sizeof ticket));
    assert_int_equal(gn_tls_write(p.server.tls, gn_slice_of(data, sizeof data)), GN_OK);
    gn_tls_pair_run(&p);
    assert_int_equal(p.client.got_len, sizeof data);
    gn_tls_pair_end(&p);
}

static void tickets_between_application_data_never_end_the_session(void **state)
{
    static const uint8_t ticket[4U + 13U + 8192U] = {4, 0, 0x20, 13, [7] = 60, [13] = 0x20};
    struct gn_tls_pair p;
    (void)state;
    connect_pair(&p, plain_server(), plain_client(), "localhost");
    for (size_t i = 1; i <= 4U * GN_TLS_HANDSHAKE_MAX / sizeof ticket; i++) {
        gn_tls_pair_forge(&p.server, 22, gn_slice_of(ticket, sizeof ticket));
        assert_int_equal(gn_tls_write(p.server.tls, gn_slice_str("x")), GN_OK);
        gn_tls_pair_run(&p);
        assert_int_equal(p.client.got_len, i);
    }
    gn_tls_pair_end(&p);
}

static void what_is_no_tls_is_refused_with_an_alert(void **state)
{
    struct gn_tls_cred *server = plain_server();
    struct gn_tls *t = NULL;
    struct gn_tls_event ev;
    struct gn_slice in = gn_slice_str("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
    (void)state;
    assert_int_equal(gn_tls_new(&t, server, NULL, gn_slice_of(NULL, 0)), GN_OK);
    assert_int_equal(gn_tls_write(t, gn_slice_str("x")), GN_E_AGAIN);
    gn_tls_read(t, &ev, &in);
    assert_int_equal(ev.type, GN_TLS_FAILED);
    assert_true(gn_tls_out(t).len > 0 && gn_tls_out(t).data[0] == 21);
    gn_tls_free(t);
    gn_tls_cred_free(server);
}

static void tls_without_memory_ends_and_leaves_nothing(void **state)
{
    (void)state;
    for (uint64_t n = 1;; n++) {
        struct gn_failing_alloc fa;
        struct gn_tls_cred *server = NULL;
        struct gn_tls *t = NULL;
        gn_failing_alloc_init(&fa, n);
        const struct gn_tls_cred_config config = {.alloc = &fa.alloc, .insecure = true};
        enum gn_err err = gn_tls_cred_new(&server, &config);
        if (!err)
            err = gn_tls_new(&t, server, "localhost", gn_slice_of(NULL, 0));
        if (!err) {
            struct gn_tls_event ev;
            struct gn_slice in = gn_slice_of(NULL, 0);
            gn_tls_read(t, &ev, &in);
            assert_int_equal(ev.type, fa.failed ? GN_TLS_FAILED : GN_TLS_MORE);
            gn_tls_free(t);
        } else {
            assert_int_equal(err, GN_E_NO_MEMORY);
        }
        gn_tls_cred_free(server);
        assert_int_equal(fa.live, 0);
        if (!fa.failed)
            break;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_go_both_ways_however_they_are_cut),
        cmocka_unit_test(an_end_is_told_and_the_other_side_may_go_on),
        cmocka_unit_test(a_certificate_for_another_name_is_refused),
        cmocka_unit_test(a_certificate_without_a_trusted_issuer_is_refused_unless_told),
        cmocka_unit_test(the_server_chooses_the_protocol),
        cmocka_unit_test(the_name_that_is_asked_for_chooses_the_certificate),
        cmocka_unit_test(a_ticket_shortens_the_next_handshake),
        cmocka_unit_test(clients_show_certificates_when_asked),
        cmocka_unit_test(a_ticket_is_no_certificate),
        cmocka_unit_test(a_staple_must_be_good_and_belong_to_its_certificate),
        cmocka_unit_test(a_changed_byte_ends_the_session),
        cmocka_unit_test(an_unfinished_message_after_the_handshake_ends_the_session),
        cmocka_unit_test(many_tiny_handshake_records_end_the_session),
        cmocka_unit_test(an_empty_record_within_a_message_ends_the_session),
        cmocka_unit_test(a_ticket_in_several_records_keeps_the_session),
        cmocka_unit_test(twenty_tickets_and_a_record_in_single_bytes_keep_the_session),
        cmocka_unit_test(tickets_between_application_data_never_end_the_session),
        cmocka_unit_test(what_is_no_tls_is_refused_with_an_alert),
        cmocka_unit_test(tls_without_memory_ends_and_leaves_nothing),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
