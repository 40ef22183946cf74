/* tests/unit/transport/test_quic_foreign.c - endpoints for the world: certificates, one-way streams, a shared port. */
#include <dlfcn.h>
#include <string.h>
#include <time.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_pair.h"
#include "transport/quic/state.h"
#include "transport/tls/tls_cred.h"

static struct quic_pair pair; /* too large for some stacks under sanitizers */
static struct gn_tls_cert cert;
static struct gn_tls_cert stranger; /* not the system's authorities: a bare machine has none */

static int make_cert(void **state)
{
    static const char *const names[] = {"localhost", "10.0.0.2"};
    const gn_wall_s now = (gn_wall_s)time(NULL);

    (void)state;
    if (gn_tls_cert_make(&stranger, gn_alloc_default(), names, 2, now, 30) != GN_OK)
        return -1;
    return gn_tls_cert_make(&cert, gn_alloc_default(), names, 2, now, 30) == GN_OK ? 0 : -1;
}

static int free_cert(void **state)
{
    (void)state;
    gn_tls_cert_fini(&cert);
    gn_tls_cert_fini(&stranger);
    return 0;
}

static struct gn_tls_cred *cred_of(bool server, bool trusting)
{
    struct gn_tls_cred *cred = NULL;
    const struct gn_tls_cred_config config = {.alloc = gn_alloc_default(),
                                              .server = server,
                                              .certs = server ? &cert : NULL,
                                              .certs_len = server ? 1 : 0,
                                              .trust = trusting ? cert.chain : stranger.chain};

    assert_int_equal(gn_tls_cred_new(&cred, &config), GN_OK);
    return cred;
}

/* Side 0 is the client, side 1 the server. */
static struct quic_pair *begin(uint64_t seed, bool trusting)
{
    quic_pair_init(&pair, seed);
    for (unsigned i = 0; i < 2; i++) {
        pair.side[i].config.foreign = cred_of(i == 1, trusting);
        pair.side[i].config.alpn = "h3";
    }
    quic_pair_start(&pair);
    for (unsigned i = 0; i < 2; i++) {
        gn_tls_cred_free(pair.side[i].config.foreign); /* the endpoint has a share */
    }
    return &pair;
}

static bool closed0(struct quic_pair *p)
{
    return p->side[0].events[GN_QENGINE_CLOSED] > 0;
}

static bool both_connected(struct quic_pair *p)
{
    return p->side[0].events[GN_QENGINE_CONNECTED] > 0 && p->side[1].events[GN_QENGINE_CONNECTED] > 0;
}

static void dial(struct quic_pair *p, const char *host)
{
    gn_qengine_conn conn;

    assert_int_equal(gn_qengine_dial_host(p->side[0].q, &conn, host, &p->side[1].addr, &p->side[0].addr, p->now),
                     GN_OK);
}

static void a_client_reaches_the_host_of_the_certificate(void **state)
{
    static const char *const hosts[] = {"localhost", "10.0.0.2"};

    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct quic_pair *p = begin(1, true);

        dial(p, hosts[i]);
        assert_true(quic_pair_run(p, GN_SECONDS(5), both_connected));
        assert_true(gn_id_is_zero(&p->side[1].last[GN_QENGINE_CONNECTED].peer));
        (void)quic_pair_send(p, 0, 100000);
        (void)quic_pair_run(p, GN_SECONDS(5), NULL);
        assert_true(quic_pair_got(p, 1, 100000));
        assert_int_equal(p->without_fixed_bit, 0);
        quic_pair_fini(p);
    }
}

static void a_certificate_for_another_name_or_without_an_issuer_is_refused(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct quic_pair *p = begin(2, i == 0);

        dial(p, i == 0 ? "example.org" : "localhost");
        assert_true(quic_pair_run(p, GN_SECONDS(5), closed0));
        (void)quic_pair_run(p, GN_SECONDS(5), NULL);
        assert_int_equal(p->side[0].last[GN_QENGINE_CLOSED].err, GN_E_AUTH);
        assert_int_equal(p->side[0].events[GN_QENGINE_CONNECTED], 0);
        assert_int_equal(p->side[1].events[GN_QENGINE_CONNECTED], 0);
        quic_pair_fini(p);
    }
}

static void a_server_that_wants_certificates_of_clients_lets_no_others_in(void **state)
{
    const struct gn_tls_cert *const shown[] = {NULL, &stranger, &cert};

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(shown); i++) {
        const bool good = shown[i] == &cert;
        struct gn_tls_cred_config config = {.alloc = gn_alloc_default(),
                                            .certs = shown[i],
                                            .certs_len = shown[i] != NULL,
                                            .trust = cert.chain,
                                            .clients = GN_TLS_CRED_CLIENTS_PROVEN};

        quic_pair_init(&pair, 30 + i);
        for (unsigned side = 0; side < 2; side++) {
            pair.side[side].config.alpn = "h3";
            assert_int_equal(gn_tls_cred_new(&pair.side[side].config.foreign, &config), GN_OK);
            config.server = true;
            config.certs = &cert;
            config.certs_len = 1;
        }
        quic_pair_start(&pair);
        for (unsigned side = 0; side < 2; side++) {
            gn_tls_cred_free(pair.side[side].config.foreign);
        }
        dial(&pair, "localhost");
        assert_int_equal(quic_pair_run(&pair, GN_SECONDS(5), both_connected), good);
        assert_int_equal(pair.side[1].events[GN_QENGINE_CONNECTED], good);
        assert_int_equal(pair.side[0].events[GN_QENGINE_CLOSED], !good);
        quic_pair_fini(&pair);
    }
}

/* GnuTLS cannot be told to forget a protocol, so its functions are shadowed here: the n-th session from now on names
 * none, and does not look whether there is one. */
static unsigned sessions_until_lax;
static gnutls_session_t lax;

static void (*gnutls_own(const char *name))(void)
{
    union {
        void *found;
        void (*call)(void);
    } function = {.found = dlsym(RTLD_NEXT, name)};

    return function.call;
}

int gnutls_alpn_set_protocols(gnutls_session_t session, const gnutls_datum_t *names, unsigned len, unsigned flags)
{
    typedef int set_fn(gnutls_session_t, const gnutls_datum_t *, unsigned, unsigned);

    if (sessions_until_lax > 0 && --sessions_until_lax == 0) {
        lax = session;
        return 0;
    }
    return ((set_fn *)gnutls_own("gnutls_alpn_set_protocols"))(session, names, len, flags);
}

void gnutls_handshake_set_hook_function(gnutls_session_t session, unsigned type, int when, gnutls_handshake_hook_func f)
{
    typedef void hook_fn(gnutls_session_t, unsigned, int, gnutls_handshake_hook_func);

    if (session != lax) {
        ((hook_fn *)gnutls_own("gnutls_handshake_set_hook_function"))(session, type, when, f);
    }
}

/* RFC 9001 section 8.1. */
static void a_peer_that_names_no_protocol_is_refused(void **state)
{
    (void)state;
    for (unsigned side = 0; side < 2; side++) {
        struct quic_pair *p = begin(20 + side, true);

        sessions_until_lax = side + 1;
        dial(p, "localhost");
        assert_true(quic_pair_run(p, GN_SECONDS(5), closed0));
        (void)quic_pair_run(p, GN_SECONDS(5), NULL);
        assert_non_null(lax);
        assert_int_equal(p->side[1 - side].events[GN_QENGINE_CONNECTED], 0);
        assert_int_equal(p->side[0].last[GN_QENGINE_CLOSED].err, GN_E_REFUSED);
        lax = NULL;
        quic_pair_fini(p);
    }
}

static void one_way_streams_carry_bytes_one_way(void **state)
{
    struct quic_pair *p = begin(3, true);
    int64_t up = -1;
    int64_t down = -1;

    (void)state;
    dial(p, "localhost");
    assert_true(quic_pair_run(p, GN_SECONDS(5), both_connected));
    assert_int_equal(gn_qengine_stream_open_oneway(p->side[0].q, &up, p->side[0].conn), GN_OK);
    assert_int_equal(gn_qengine_stream_open_oneway(p->side[1].q, &down, p->side[1].conn), GN_OK);
    assert_int_equal(up, 2);
    assert_int_equal(down, 3);
    assert_int_equal(gn_qengine_stream_write(p->side[0].q, p->side[0].conn, up, gn_slice_str("hello"), false), GN_OK);
    (void)quic_pair_run(p, GN_SECONDS(1), NULL);
    assert_int_equal(p->side[1].got_len, 5);
    assert_int_equal(gn_qengine_stream_write(p->side[1].q, p->side[1].conn, up, gn_slice_str("no"), false),
                     GN_E_INVALID);
    assert_int_equal(gn_qengine_stream_finish(p->side[0].q, p->side[0].conn, up), GN_OK);
    (void)quic_pair_run(p, GN_SECONDS(1), NULL);
    assert_true(p->side[1].fin);
    quic_pair_fini(p);
}

static void one_way_streams_of_the_peer_are_bounded(void **state)
{
    struct quic_pair *p = begin(4, true);
    int64_t stream;
    unsigned opened = 0;

    (void)state;
    dial(p, "localhost");
    assert_true(quic_pair_run(p, GN_SECONDS(5), both_connected));
    while (gn_qengine_stream_open_oneway(p->side[0].q, &stream, p->side[0].conn) == GN_OK) {
        opened++;
    }
    assert_int_equal(opened, 16);
    quic_pair_fini(p);
}

static void a_new_certificate_serves_new_connections_and_old_ones_go_on(void **state)
{
    struct quic_pair *p = begin(5, true);
    struct gn_tls_cred *fresh = cred_of(true, true);

    (void)state;
    dial(p, "localhost");
    assert_true(quic_pair_run(p, GN_SECONDS(5), both_connected));
    gn_qengine_set_foreign(p->side[1].q, fresh);
    gn_tls_cred_free(fresh);
    (void)quic_pair_send(p, 0, 1000);
    (void)quic_pair_run(p, GN_SECONDS(5), NULL);
    assert_true(quic_pair_got(p, 1, 1000));
    p->side[0].events[GN_QENGINE_CONNECTED] = 0;
    p->side[1].events[GN_QENGINE_CONNECTED] = 0;
    dial(p, "localhost");
    assert_true(quic_pair_run(p, GN_SECONDS(5), both_connected));
    quic_pair_fini(p);
}

static void each_kind_of_endpoint_dials_its_own_kind_only(void **state)
{
    struct quic_pair *p = begin(6, true);
    const struct gn_id id = {.b = {1}};
    gn_qengine_conn conn;

    (void)state;
    assert_int_equal(gn_qengine_dial(p->side[0].q, &conn, &id, &p->side[1].addr, NULL, p->now), GN_E_UNSUPPORTED);
    assert_int_equal(gn_qengine_dial_host(p->side[0].q, &conn, "", &p->side[1].addr, NULL, p->now), GN_E_INVALID);
    quic_pair_fini(p);
    quic_pair_init(p, 6);
    quic_pair_start(p);
    assert_int_equal(gn_qengine_dial_host(p->side[0].q, &conn, "localhost", &p->side[1].addr, NULL, p->now),
                     GN_E_UNSUPPORTED);
    quic_pair_fini(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_reaches_the_host_of_the_certificate),
        cmocka_unit_test(a_certificate_for_another_name_or_without_an_issuer_is_refused),
        cmocka_unit_test(a_server_that_wants_certificates_of_clients_lets_no_others_in),
        cmocka_unit_test(a_peer_that_names_no_protocol_is_refused),
        cmocka_unit_test(one_way_streams_carry_bytes_one_way),
        cmocka_unit_test(one_way_streams_of_the_peer_are_bounded),
        cmocka_unit_test(a_new_certificate_serves_new_connections_and_old_ones_go_on),
        cmocka_unit_test(each_kind_of_endpoint_dials_its_own_kind_only),
    };

    return cmocka_run_group_tests(tests, make_cert, free_cert);
}
