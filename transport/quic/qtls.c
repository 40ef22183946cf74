#include "transport/quic/qtls.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "transport/quic/qforeign.h"
#include "transport/tls/os_cpu.h"
#include "transport/tls/tls_cred.h"

#define ALPN "ghostnet/1"
#define SPKI_PREFIX_LEN 12U
#define SPKI_LEN (SPKI_PREFIX_LEN + GN_ID_BYTES)
#define PKCS8_PREFIX_LEN 16U
#define PKCS8_LEN (PKCS8_PREFIX_LEN + 32U)

#define PRIORITY(ciphers) \
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:" ciphers ":-GROUP-ALL:+GROUP-X25519:" \
    "-SIGN-ALL:+SIGN-EDDSA-ED25519:%DISABLE_TLS13_COMPAT_MODE:-CTYPE-ALL:+CTYPE-CLI-RAWPK:+CTYPE-SRV-RAWPK"

/* The fixed DER prefixes of an Ed25519 public key and private key (RFC 8410 sections 4 and 7). */
static const uint8_t spki_prefix[SPKI_PREFIX_LEN] = {0x30, 0x2a, 0x30, 0x05, 0x06, 0x03,
                                                     0x2b, 0x65, 0x70, 0x03, 0x21, 0x00};
static const uint8_t pkcs8_prefix[PKCS8_PREFIX_LEN] = {0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06,
                                                       0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20};

static struct gn_qengine_link *link_of(gnutls_session_t session)
{
    const ngtcp2_crypto_conn_ref *ref = gnutls_session_get_ptr(session);

    return ref->user_data;
}

static enum gn_err read_peer(gnutls_session_t session, struct gn_id *out)
{
    unsigned count = 0;

    if (gnutls_certificate_type_get2(session, GNUTLS_CTYPE_PEERS) != GNUTLS_CRT_RAWPK) {
        return GN_E_AUTH;
    }
    const gnutls_datum_t *key = gnutls_certificate_get_peers(session, &count);

    if (!key || count != 1 || key->size != SPKI_LEN || memcmp(key->data, spki_prefix, SPKI_PREFIX_LEN) != 0) {
        return GN_E_AUTH;
    }
    memcpy(out->b, key->data + SPKI_PREFIX_LEN, GN_ID_BYTES);
    return GN_OK;
}

enum gn_err gn_qtls_peer(const struct gn_qengine_link *link, struct gn_id *out)
{
    if (link->q->config.foreign) {
        /* Standard QUIC peers have no node id. A server's certificate was already verified when it arrived, because
         * this endpoint never resumes a session as a standard QUIC client. */
        memset(out, 0, sizeof *out);
        return GN_OK;
    }
    const enum gn_err err = read_peer(link->session, out);

    if (err != GN_OK) {
        return err;
    }
    if (gn_id_eq(out, &link->q->id)) {
        return GN_E_AUTH;
    }
    if (!link->inbound && sodium_memcmp(out->b, link->peer.b, GN_ID_BYTES) != 0) {
        return GN_E_AUTH;
    }
    return GN_OK;
}

/* Checks the peer's key during a full handshake, before the peer has proved that it holds the private key. GnuTLS
 * accepts keys of small order, for which anybody can make a signature. */
static int verify_node_peer(gnutls_session_t session)
{
    struct gn_qengine_link *link = link_of(session);
    struct gn_id peer;

    if (gn_qtls_peer(link, &peer) != GN_OK || !crypto_core_ed25519_is_valid_point(peer.b)) {
        link->fail = GN_E_AUTH;
        return GNUTLS_E_CERTIFICATE_ERROR;
    }
    return 0;
}

static enum gn_err load_key(struct gn_qengine *q)
{
    uint8_t public_key[crypto_sign_PUBLICKEYBYTES];
    uint8_t secret_key[crypto_sign_SECRETKEYBYTES];
    uint8_t spki[SPKI_LEN];
    uint8_t pkcs8[PKCS8_LEN];
    const gnutls_datum_t spki_datum = {.data = spki, .size = sizeof spki};
    const gnutls_datum_t pkcs8_datum = {.data = pkcs8, .size = sizeof pkcs8};

    (void)crypto_sign_seed_keypair(public_key, secret_key, q->config.seed);
    memcpy(q->id.b, public_key, GN_ID_BYTES);
    memcpy(spki, spki_prefix, SPKI_PREFIX_LEN);
    memcpy(spki + SPKI_PREFIX_LEN, public_key, GN_ID_BYTES);
    memcpy(pkcs8, pkcs8_prefix, PKCS8_PREFIX_LEN);
    memcpy(pkcs8 + PKCS8_PREFIX_LEN, q->config.seed, 32);
    const int rv = gnutls_certificate_set_rawpk_key_mem(q->credentials, &spki_datum, &pkcs8_datum, GNUTLS_X509_FMT_DER,
                                                        NULL, 0, NULL, 0, 0);

    sodium_memzero(secret_key, sizeof secret_key);
    sodium_memzero(pkcs8, sizeof pkcs8);
    return rv < 0 ? GN_E_CRYPTO : GN_OK;
}

enum gn_err gn_qtls_init(struct gn_qengine *q)
{
    if (q->config.foreign) {
        return gn_qforeign_init(q);
    }
    if (gnutls_certificate_allocate_credentials(&q->credentials) < 0) {
        return GN_E_NO_MEMORY;
    }
    if (load_key(q) != GN_OK) {
        goto free_credentials;
    }
    /* A node with AES instructions follows the client's order, and a node without them insists on its own. ChaCha20 is
     * therefore used if either side lacks the instructions. */
    const char *priority = gn_os_cpu_has_aes() ? PRIORITY("+AES-128-GCM:+CHACHA20-POLY1305")
                                               : PRIORITY("+CHACHA20-POLY1305:+AES-128-GCM:%SERVER_PRECEDENCE");
    if (gnutls_priority_init(&q->priority, priority, NULL) < 0) {
        goto free_credentials;
    }
    if (gnutls_session_ticket_key_generate(&q->ticket_key) < 0) {
        goto free_priority;
    }
    gnutls_certificate_set_verify_function(q->credentials, verify_node_peer);
    return GN_OK;
free_priority:
    gnutls_priority_deinit(q->priority);
free_credentials:
    gnutls_certificate_free_credentials(q->credentials);
    q->credentials = NULL;
    return GN_E_CRYPTO;
}

void gn_qtls_fini(struct gn_qengine *q)
{
    if (q->config.foreign) {
        gn_tls_cred_free(q->config.foreign);
    } else {
        gnutls_certificate_free_credentials(q->credentials);
    }
    gnutls_priority_deinit(q->priority);
    gnutls_memset(q->ticket_key.data, 0, q->ticket_key.size);
    gnutls_free(q->ticket_key.data);
    q->ticket_key.data = NULL;
}

/* Stores a received session ticket under the id of the authenticated peer. */
static void keep_ticket(gnutls_session_t session)
{
    const struct gn_qengine_link *link = link_of(session);
    gnutls_datum_t data = {.data = NULL};

    if (link->q->config.foreign || !link->connected || gnutls_session_get_data2(session, &data) < 0) {
        return;
    }
    const enum gn_err err = gn_qticket_put(&link->q->tickets, &link->peer, gn_slice_of(data.data, data.size));

    if (err != GN_OK) { /* Without a ticket, the next connection performs a full handshake. */
        GN_LOG(link->q->config.log, GN_LOG_DEBUG, "quic.ticket.lost", GN_F_ERR("err", err));
    }
    gnutls_memset(data.data, 0, data.size);
    gnutls_free(data.data);
}

/* Rejects a handshake without an ALPN protocol or without transport parameters (RFC 9001 sections 8.1 and 8.2). GnuTLS
 * rejects only a wrong protocol, and ngtcp2 aborts the process if the parameters are missing. */
static int check_extensions(gnutls_session_t session)
{
    gnutls_datum_t alpn;

    if (gnutls_alpn_get_selected_protocol(session, &alpn) < 0) {
        return GNUTLS_E_NO_APPLICATION_PROTOCOL;
    }
    return ngtcp2_conn_get_remote_transport_params(link_of(session)->conn) ? 0 : GNUTLS_E_MISSING_EXTENSION;
}

static int on_handshake_message(gnutls_session_t session, unsigned type, unsigned when, unsigned incoming,
                                const gnutls_datum_t *message)
{
    (void)message;
    if (type == GNUTLS_HANDSHAKE_NEW_SESSION_TICKET) {
        if (incoming && when == GNUTLS_HOOK_POST) {
            keep_ticket(session);
        }
        return 0;
    }
    /* Only tickets may follow the handshake (RFC 9001 sections 4.4 and 6). A KeyUpdate would abort ngtcp2. */
    if (ngtcp2_conn_get_handshake_completed(link_of(session)->conn)) {
        return GNUTLS_E_UNEXPECTED_PACKET;
    }
    return type == GNUTLS_HANDSHAKE_FINISHED && when == GNUTLS_HOOK_PRE ? check_extensions(session) : 0;
}

static bool set_alpn(const struct gn_qengine_link *link)
{
    const struct gn_qengine_config *config = &link->q->config;

    if (config->foreign && !config->alpn) {
        return gn_tls_cred_apply_alpn(config->foreign, link->session);
    }
    const char *name = config->alpn ? config->alpn : ALPN;
    uint8_t bytes[GN_QENGINE_ALPN_MAX];
    const size_t len = strlen(name);

    if (len == 0 || len > sizeof bytes) {
        return false;
    }
    memcpy(bytes, name, len);
    const gnutls_datum_t alpn = {.data = bytes, .size = (unsigned)len};

    return gnutls_alpn_set_protocols(link->session, &alpn, 1, GNUTLS_ALPN_MANDATORY) >= 0;
}

static bool configure_server(struct gn_qengine_link *link)
{
    gnutls_certificate_server_set_request(link->session, GNUTLS_CERT_REQUIRE);
    return gnutls_session_ticket_enable_server(link->session, &link->q->ticket_key) >= 0 &&
           ngtcp2_crypto_gnutls_configure_server_session(link->session) == 0;
}

static bool configure_client(struct gn_qengine_link *link)
{
    struct gn_qticket *ticket = gn_qticket_take(&link->q->tickets, &link->peer);

    if (ticket) { /* If GnuTLS rejects the ticket, it performs a full handshake. */
        (void)gnutls_session_set_data(link->session, ticket->bytes, ticket->len);
        gn_qticket_free(&link->q->tickets, ticket);
    }
    return ngtcp2_crypto_gnutls_configure_client_session(link->session) == 0;
}

static bool configure_session(struct gn_qengine_link *link)
{
    if (link->q->config.foreign) {
        return gn_qforeign_configure(link);
    }
    return link->inbound ? configure_server(link) : configure_client(link);
}

static gnutls_certificate_credentials_t credentials_of(struct gn_qengine_link *link)
{
    return link->q->config.foreign ? gn_qforeign_credentials(link) : link->q->credentials;
}

enum gn_err gn_qtls_open(struct gn_qengine_link *link)
{
    const struct gn_qengine_config *config = &link->q->config;
    unsigned flags = GNUTLS_NO_END_OF_EARLY_DATA | (config->foreign ? 0 : GNUTLS_ENABLE_RAWPK);

    flags |= link->inbound ? GNUTLS_SERVER | GNUTLS_NO_AUTO_SEND_TICKET : GNUTLS_CLIENT;
    if (gnutls_init(&link->session, flags) < 0) {
        link->session = NULL;
        return GN_E_CRYPTO;
    }
    gnutls_session_set_ptr(link->session, &link->ref);
    if (gnutls_priority_set(link->session, link->q->priority) < 0 ||
        gnutls_credentials_set(link->session, GNUTLS_CRD_CERTIFICATE, credentials_of(link)) < 0 || !set_alpn(link) ||
        !configure_session(link)) {
        gnutls_deinit(link->session);
        link->session = NULL;
        return GN_E_CRYPTO;
    }
    gnutls_handshake_set_hook_function(link->session, GNUTLS_HANDSHAKE_ANY, GNUTLS_HOOK_BOTH, on_handshake_message);
    return GN_OK;
}

void gn_qtls_keep_alpn(struct gn_qengine_link *link)
{
    gnutls_datum_t alpn;

    if (gnutls_alpn_get_selected_protocol(link->session, &alpn) >= 0 && alpn.size < sizeof link->alpn) {
        memcpy(link->alpn, alpn.data, alpn.size);
    }
}

void gn_qtls_send_ticket(struct gn_qengine_link *link)
{
    (void)gnutls_session_ticket_send(link->session, 1, 0);
}
