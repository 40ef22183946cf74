#include "transport/quic/qforeign.h"

#include <string.h>

#include "transport/quic/qwhy.h"
#include "transport/tls/os_cpu.h"
#include "transport/tls/tls_cred.h"

#define PRIORITY(ciphers) \
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:-CIPHER-ALL:" ciphers ":" \
    "-GROUP-ALL:+GROUP-X25519:+GROUP-SECP256R1:+GROUP-SECP384R1:%DISABLE_TLS13_COMPAT_MODE"

enum gn_err gn_qforeign_init(struct gn_qengine *q)
{
    const char *priority = gn_os_cpu_has_aes()
                               ? PRIORITY("+AES-128-GCM:+AES-256-GCM:+CHACHA20-POLY1305")
                               : PRIORITY("+CHACHA20-POLY1305:+AES-128-GCM:+AES-256-GCM:%SERVER_PRECEDENCE");
    if (gnutls_priority_init(&q->priority, priority, NULL) < 0) {
        return GN_E_CRYPTO;
    }
    if (gnutls_session_ticket_key_generate(&q->ticket_key) < 0) {
        gnutls_priority_deinit(q->priority);
        return GN_E_CRYPTO;
    }
    q->config.foreign = gn_tls_cred_share(q->config.foreign);
    return GN_OK;
}

gnutls_certificate_credentials_t gn_qforeign_credentials(struct gn_qengine_link *link)
{
    link->cred = gn_tls_cred_share(link->q->config.foreign);
    return gn_tls_cred_x509(link->cred);
}

static int verify_foreign_peer(gnutls_session_t session)
{
    const ngtcp2_crypto_conn_ref *ref = gnutls_session_get_ptr(session);
    struct gn_qengine_link *link = ref->user_data;
    char why[GN_QENGINE_REASON_MAX + 1] = "";
    const int rv = gn_tls_cred_verify(link->cred, session, link->host, why, sizeof why);

    if (rv != 0) {
        link->fail = GN_E_AUTH;
        gn_qwhy_set(link, gn_slice_str(why));
        GN_LOG(link->q->config.log, GN_LOG_DEBUG, "quic.certificate.refused", GN_F_STR("reason", why));
    }
    return rv;
}

/* Returns true if `host` is an IP address, which must not be sent as a server name (RFC 6066 section 3). */
static bool is_address(const char *host)
{
    const size_t len = strlen(host);

    return strchr(host, ':') != NULL || (len > 0 && strspn(host, "0123456789.") == len);
}

bool gn_qforeign_configure(struct gn_qengine_link *link)
{
    gnutls_session_set_verify_function(link->session, verify_foreign_peer);
    if (link->inbound && gn_tls_cred_ask_client(link->cred, link->session)) {
        /* Session tickets are disabled in this case. A ticket that was issued before client certificates were
         * required would otherwise let a client skip the certificate check. */
        return ngtcp2_crypto_gnutls_configure_server_session(link->session) == 0;
    }
    if (link->inbound) {
        return gnutls_session_ticket_enable_server(link->session, &link->q->ticket_key) >= 0 &&
               ngtcp2_crypto_gnutls_configure_server_session(link->session) == 0;
    }
    return (is_address(link->host) ||
            gnutls_server_name_set(link->session, GNUTLS_NAME_DNS, link->host, strlen(link->host)) >= 0) &&
           ngtcp2_crypto_gnutls_configure_client_session(link->session) == 0;
}
