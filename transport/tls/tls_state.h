/* transport/tls/tls_state.h - the internal state of TLS credentials and sessions, shared only by the files in this
 * folder. */
#ifndef GN_TRANSPORT_TLS_TLS_STATE_H
#define GN_TRANSPORT_TLS_TLS_STATE_H

#include <gnutls/gnutls.h>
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
    gnutls_datum_t ticket_key; /* Server only: the key that encrypts session tickets. */
    char alpn[GN_TLS_CRED_ALPN_MAX][GN_TLS_CRED_ALPN_LEN_MAX + 1];
    size_t alpn_len;
};

enum gn_tls_phase { GN_TLS_HANDSHAKING, GN_TLS_ESTABLISHED, GN_TLS_OVER, GN_TLS_BROKEN };

struct gn_tls {
    struct gn_tls_cred *cred;
    gnutls_session_t session;
    enum gn_tls_phase phase;
    struct gn_slice *in;     /* The peer's ciphertext, set only during gn_tls_read. */
    gnutls_packet_t packet;  /* Owns the plaintext of the last event. */
    struct gn_buffer out;    /* Ciphertext that is waiting to be sent. */
    size_t handshake_bytes;  /* Bytes consumed by the handshake, or since the latest application data. */
    uint64_t record_number;  /* The sequence number for reading, when a read last returned no application data. */
    uint64_t data_number;    /* The sequence number for reading, after the latest application data. */
    struct gn_buffer record; /* A copy of the incomplete record, while `checks_records` is true. */
    int input_error;         /* The reason why GnuTLS has not received the latest input, or 0. */
    bool checks_records;     /* True if a handshake message may be unfinished (see check_input in tls.c). */
    bool close_sent;
    bool no_memory;
    bool is_rejected;           /* See struct gn_tls_event. */
    char host[GN_TLS_HOST_MAX]; /* Client only: the name that the server's certificate must match. */
    char reason[GN_TLS_REASON_MAX];
};

struct gn_tls_cert_template {
    const char *const *names;
    size_t names_len;
    gn_wall_s now;
    unsigned days;
    struct gn_slice key; /* The private key as PEM. If key.data is NULL, a key is generated. */
};

/* Works like gn_tls_cert_make, but can use an existing key. Returns GN_E_MALFORMED if that key is invalid. */
GN_MUST_CHECK enum gn_err gn_tls_cert_sign(struct gn_tls_cert *out, const struct gn_alloc *alloc,
                                           const struct gn_tls_cert_template *t);
/* Returns true if `pem` contains a certificate from gn_tls_cert_sign, and no other certificate or key. */
bool gn_tls_cert_is_generated(const char *pem);

/* Wraps `s` as a datum without copying. The cast drops const, but GnuTLS does not modify the data. */
static inline gnutls_datum_t gn_tls_datum(struct gn_slice s)
{
    union {
        const uint8_t *in;
        uint8_t *out;
    } bytes = {.in = s.data};
    return (gnutls_datum_t){.data = bytes.out, .size = (unsigned)s.len};
}

#endif
