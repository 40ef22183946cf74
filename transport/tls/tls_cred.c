#include "transport/tls/tls_cred.h"

#include <gnutls/x509.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "transport/tls/os_cpu.h"
#include "transport/tls/tls_state.h"

#define PRIORITY(ciphers) \
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-KX-ALL:+ECDHE-ECDSA:+ECDHE-RSA:" \
    "-CIPHER-ALL:" ciphers ":%SERVER_PRECEDENCE"

int gn_tls_cred_verify(const struct gn_tls_cred *c, gnutls_session_t session, const char *host, char *why, size_t cap)
{
    gnutls_typed_vdata_st data[2];
    unsigned shown = 0;
    unsigned status = 0;
    gnutls_datum_t text = {.data = NULL};
    char server[] = GNUTLS_KP_TLS_WWW_SERVER;
    char client[] = GNUTLS_KP_TLS_WWW_CLIENT;
    uintptr_t name = (uintptr_t)host; /* The cast drops const. GnuTLS does not modify the name. */
    unsigned n = 0;
    (void)gnutls_certificate_get_peers(session, &shown);
    if (c->insecure || (shown == 0 && c->clients == GN_TLS_CRED_CLIENTS_ASKED))
        return 0;
    data[n++] = (gnutls_typed_vdata_st){.type = GNUTLS_DT_KEY_PURPOSE_OID,
                                        .data = (unsigned char *)(c->server ? client : server)};
    if (!c->server)
        data[n++] = (gnutls_typed_vdata_st){.type = GNUTLS_DT_DNS_HOSTNAME, .data = (unsigned char *)name};
    if (gnutls_certificate_verify_peers(session, data, n, &status) < 0) {
        (void)snprintf(why, cap, "the peer did not present a verifiable certificate");
        return GNUTLS_E_CERTIFICATE_ERROR;
    }
    if (status == 0)
        return 0;
    if (gnutls_certificate_verification_status_print(status, GNUTLS_CRT_X509, &text, 0) >= 0)
        (void)snprintf(why, cap, "%s", (const char *)text.data);
    gnutls_free(text.data);
    return GNUTLS_E_CERTIFICATE_VERIFICATION_ERROR;
}

enum gn_err gn_tls_cred_secret(const struct gn_tls_cred *c, uint8_t out[32], const char *purpose)
{
    gnutls_x509_privkey_t key = NULL;
    gnutls_datum_t der = {.data = NULL};
    if (gnutls_certificate_get_x509_key(c->x509, 0, &key) < 0)
        return GN_E_CRYPTO;
    int rv = gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_DER, &der);
    gnutls_x509_privkey_deinit(key);
    if (rv < 0)
        return GN_E_CRYPTO;
    const struct gn_slice piece = gn_slice_of(der.data, der.size);
    gn_hash_pieces(out, 32, (const uint8_t *)purpose, strlen(purpose), &piece, 1);
    gnutls_memset(der.data, 0, der.size);
    gnutls_free(der.data);
    return GN_OK;
}

/* Verifies the peer during a full handshake. A resumed session was verified when its ticket was issued. */
static int verify_tls_peer(gnutls_session_t session)
{
    struct gn_tls *t = gnutls_session_get_ptr(session);
    return gn_tls_cred_verify(t->cred, session, t->host, t->reason, sizeof t->reason);
}

static enum gn_err add_cert(struct gn_tls_cred *c, const struct gn_tls_cert *cert)
{
    const gnutls_datum_t chain = gn_tls_datum(cert->chain);
    const gnutls_datum_t key = gn_tls_datum(cert->key);
    const gnutls_datum_t staple = gn_tls_datum(cert->staple);
    int index = gnutls_certificate_set_x509_key_mem2(c->x509, &chain, &key, GNUTLS_X509_FMT_PEM, NULL, 0);
    if (index < 0)
        return index == GNUTLS_E_MEMORY_ERROR ? GN_E_NO_MEMORY : GN_E_MALFORMED;
    if (cert->staple.len > 0 &&
        gnutls_certificate_set_ocsp_status_request_mem(c->x509, &staple, (unsigned)index, GNUTLS_X509_FMT_DER) < 0)
        return GN_E_MALFORMED;
    return GN_OK;
}

static enum gn_err add_trust(struct gn_tls_cred *c, struct gn_slice pem)
{
    const gnutls_datum_t datum = gn_tls_datum(pem);
    if (pem.len > 0)
        return gnutls_certificate_set_x509_trust_mem(c->x509, &datum, GNUTLS_X509_FMT_PEM) > 0 ? GN_OK : GN_E_MALFORMED;
    if (c->server || c->insecure)
        return GN_OK;
    return gnutls_certificate_set_x509_system_trust(c->x509) > 0 ? GN_OK : GN_E_NOT_FOUND;
}

static enum gn_err add_ticket_key(struct gn_tls_cred *c, struct gn_slice key, struct gn_slice trust)
{
    if (!c->server)
        return GN_OK;
    if (gnutls_session_ticket_key_generate(&c->ticket_key) < 0)
        return GN_E_CRYPTO;
    if (key.len == 0)
        return GN_OK;
    if (key.len != GN_TLS_CRED_TICKET_KEY || c->ticket_key.size != GN_TLS_CRED_TICKET_KEY)
        return GN_E_INVALID;
    memcpy(c->ticket_key.data, key.data, key.len);
    if (c->clients == GN_TLS_CRED_CLIENTS_ANY)
        return GN_OK;
    /* Bind the ticket key to the client certificate policy, so that a ticket from a server with another policy
     * cannot bypass verification. */
    const uint8_t clients = (uint8_t)c->clients;
    const struct gn_slice pieces[] = {gn_slice_of(&clients, 1), trust};
    gn_hash_pieces(c->ticket_key.data, key.len, key.data, key.len, pieces, GN_ARRAY_LEN(pieces));
    return GN_OK;
}

static enum gn_err add_alpn(struct gn_tls_cred *c, const char *const *names, size_t len)
{
    if (len > GN_TLS_CRED_ALPN_MAX)
        return GN_E_INVALID;
    for (size_t i = 0; i < len; i++) {
        size_t n = strlen(names[i]);
        if (n == 0 || n >= sizeof c->alpn[i])
            return GN_E_INVALID;
        memcpy(c->alpn[i], names[i], n + 1);
    }
    c->alpn_len = len;
    return GN_OK;
}

static enum gn_err fill_tls_cred(struct gn_tls_cred *c, const struct gn_tls_cred_config *config)
{
    const bool admits_nobody = config->clients == GN_TLS_CRED_CLIENTS_PROVEN && config->trust.len == 0;
    if (config->server &&
        (config->certs_len == 0 || admits_nobody || (unsigned)config->clients > GN_TLS_CRED_CLIENTS_PROVEN))
        return GN_E_INVALID;
    if (gnutls_certificate_allocate_credentials(&c->x509) < 0)
        return GN_E_NO_MEMORY;
    /* Makes set_x509_key return the certificate's index, which stapling needs. */
    gnutls_certificate_set_flags(c->x509, GNUTLS_CERTIFICATE_API_V2);
    gnutls_certificate_set_verify_function(c->x509, verify_tls_peer);
    const char *priority = gn_os_cpu_has_aes() ? PRIORITY("+AES-128-GCM:+AES-256-GCM:+CHACHA20-POLY1305")
                                               : PRIORITY("+CHACHA20-POLY1305:+AES-128-GCM:+AES-256-GCM");
    if (gnutls_priority_init(&c->priority, priority, NULL) < 0)
        return GN_E_CRYPTO;
    for (size_t i = 0; i < config->certs_len; i++) {
        enum gn_err err = add_cert(c, &config->certs[i]);
        if (err)
            return err;
    }
    enum gn_err err = add_trust(c, config->trust);
    if (!err)
        err = add_alpn(c, config->alpn, config->alpn_len);
    return err ? err : add_ticket_key(c, config->ticket_key, config->trust);
}

enum gn_err gn_tls_cred_new(struct gn_tls_cred **out, const struct gn_tls_cred_config *config)
{
    *out = NULL;
    struct gn_tls_cred *c = gn_alloc_zeroed(config->alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->alloc = config->alloc;
    c->owners = 1;
    c->server = config->server;
    c->insecure = config->insecure && !config->server;
    c->clients = config->clients;
    enum gn_err err = fill_tls_cred(c, config);
    if (err) {
        gn_tls_cred_free(c);
        return err;
    }
    *out = c;
    return GN_OK;
}

struct gn_tls_cred *gn_tls_cred_share(struct gn_tls_cred *c)
{
    c->owners++;
    return c;
}

void gn_tls_cred_default_alpn(struct gn_tls_cred *c, const char *const *names, size_t len)
{
    enum gn_err err = c->alpn_len > 0 ? GN_OK : add_alpn(c, names, len);
    GN_CHECK(!err);
}

bool gn_tls_cred_apply_alpn(const struct gn_tls_cred *c, gnutls_session_t session)
{
    gnutls_datum_t names[GN_TLS_CRED_ALPN_MAX];
    for (size_t i = 0; i < c->alpn_len; i++)
        names[i] = gn_tls_datum(gn_slice_str(c->alpn[i]));
    /* A server rejects a client that offers only unsupported protocols (RFC 7301 section 3.2). */
    const unsigned flags = c->server ? GNUTLS_ALPN_MANDATORY | GNUTLS_ALPN_SERVER_PRECEDENCE : 0;
    return c->alpn_len == 0 || gnutls_alpn_set_protocols(session, names, (unsigned)c->alpn_len, flags) >= 0;
}

bool gn_tls_cred_has_alpn(const struct gn_tls_cred *c)
{
    return c->alpn_len > 0;
}

bool gn_tls_cred_is_server(const struct gn_tls_cred *c)
{
    return c->server;
}

bool gn_tls_cred_is_for(const struct gn_tls_cred *c, struct gn_slice host)
{
    char name[GN_TLS_HOST_MAX];
    bool found = false;
    if (host.len == 0 || host.len >= sizeof name || memchr(host.data, '\0', host.len))
        return false;
    memcpy(name, host.data, host.len);
    name[host.len] = '\0';
    for (unsigned i = 0; !found; i++) {
        gnutls_x509_crt_t *chain = NULL;
        unsigned len = 0;
        if (gnutls_certificate_get_x509_crt(c->x509, i, &chain, &len) < 0)
            break;
        found = len > 0 && gnutls_x509_crt_check_hostname(chain[0], name) != 0;
        for (unsigned k = 0; k < len; k++)
            gnutls_x509_crt_deinit(chain[k]);
        gnutls_free(chain);
    }
    return found;
}

bool gn_tls_cred_ask_client(const struct gn_tls_cred *c, gnutls_session_t session)
{
    static const gnutls_certificate_request_t requests[] = {
        [GN_TLS_CRED_CLIENTS_ANY] = GNUTLS_CERT_IGNORE,
        [GN_TLS_CRED_CLIENTS_ASKED] = GNUTLS_CERT_REQUEST,
        [GN_TLS_CRED_CLIENTS_PROVEN] = GNUTLS_CERT_REQUIRE,
    };
    gnutls_certificate_server_set_request(session, requests[c->clients]);
    return c->clients != GN_TLS_CRED_CLIENTS_ANY;
}

gnutls_certificate_credentials_t gn_tls_cred_x509(const struct gn_tls_cred *c)
{
    return c->x509;
}

void gn_tls_cred_free(struct gn_tls_cred *c)
{
    if (!c)
        return;
    GN_CHECK(c->owners > 0);
    if (--c->owners > 0)
        return;
    if (c->x509)
        gnutls_certificate_free_credentials(c->x509);
    if (c->priority)
        gnutls_priority_deinit(c->priority);
    if (c->ticket_key.data)
        gnutls_memset(c->ticket_key.data, 0, c->ticket_key.size);
    gnutls_free(c->ticket_key.data);
    gn_alloc_free(c->alloc, c);
}
