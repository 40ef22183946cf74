/* transport/tls/tls_state.h - the insides of credentials and sessions, for the files of this folder.
 *
 * Life: see tls.h and tls_cred.h. Threads: one owner. Purity: pure.
 */
#ifndef GN_TRANSPORT_TLS_TLS_STATE_H
#define GN_TRANSPORT_TLS_TLS_STATE_H

#include <gnutls/gnutls.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/buffer.h"
#include "transport/tls/tls.h"
#include "transport/tls/tls_cred.h"

#define GN_TLS_HOST_MAX 254U
#define GN_TLS_REASON_MAX 160U

struct gn_tls_cred {
    const struct gn_alloc *alloc;
    size_t owners;
    bool server;
    bool insecure;
    enum gn_tls_cred_clients clients;
    gnutls_certificate_credentials_t x509;
    gnutls_priority_t priority;
    gnutls_datum_t ticket_key; /* server */
    char alpn[GN_TLS_CRED_ALPN_MAX][16];
    size_t alpn_len;
};

enum gn_tls_phase { GN_TLS_HANDSHAKING, GN_TLS_ESTABLISHED, GN_TLS_OVER, GN_TLS_BROKEN };

struct gn_tls {
    struct gn_tls_cred *cred;
    gnutls_session_t session;
    enum gn_tls_phase phase;
    struct gn_slice *in;    /* during a call: what the peer sent */
    gnutls_packet_t packet; /* what the last event borrows from */
    struct gn_buffer out;   /* for the peer */
    size_t handshake_bytes; /* taken so far */
    bool close_sent;
    bool no_memory;
    char host[GN_TLS_HOST_MAX]; /* client: the name that the certificate must have */
    char reason[GN_TLS_REASON_MAX];
};

/* Borrows. GnuTLS has no const there, and does not write. */
static inline gnutls_datum_t gn_tls_datum(struct gn_slice s)
{
    union {
        const uint8_t *in;
        uint8_t *out;
    } bytes = {.in = s.data};
    return (gnutls_datum_t){.data = bytes.out, .size = (unsigned)s.len};
}

#endif
