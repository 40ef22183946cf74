/* transport/tls/tls.h - one TLS session without I/O, which converts between ciphertext and plaintext.
 *
 * The driver passes received bytes to gn_tls_read until it reports GN_TLS_MORE, GN_TLS_CLOSED or GN_TLS_FAILED.
 * After every call, the driver sends the bytes that gn_tls_out returns. A client starts the handshake by calling
 * gn_tls_read with empty input.
 *
 * If the connection ends without GN_TLS_CLOSED, an attacker may have truncated it. A message that is delimited by
 * the connection's close must then be treated as incomplete (RFC 9112 section 9.8).
 */
#ifndef GN_TRANSPORT_TLS_TLS_H
#define GN_TRANSPORT_TLS_TLS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

struct gn_tls;
struct gn_tls_cred;

/* A handshake fails if the peer sends more than this many bytes. */
#define GN_TLS_HANDSHAKE_MAX ((size_t)256 * 1024)

enum gn_tls_event_type {
    GN_TLS_MORE, /* All input was consumed. Call again when more input arrives. */
    /* The handshake is complete, and gn_tls_write can be used. This event occurs once, before any data. */
    GN_TLS_OPENED,
    GN_TLS_DATA,   /* ev->data holds decrypted bytes. */
    GN_TLS_CLOSED, /* The peer sent close_notify. This event repeats on every later call. */
    /* The session failed for ev->reason, and an alert is in gn_tls_out. This event repeats on every later call. */
    GN_TLS_FAILED,
};

struct gn_tls_event {
    enum gn_tls_event_type type;
    struct gn_slice data; /* Non-empty plaintext, valid until the next gn_tls_read. */
    const char *reason;   /* Human-readable message, owned by the session. */
    /* The peer rejected the handshake. A TLS 1.3 client learns this only after GN_TLS_OPENED. */
    bool is_rejected;
};

struct gn_tls_info {
    struct gn_slice alpn; /* The negotiated ALPN protocol, or empty. */
    const char *version;  /* The protocol version, such as "TLS1.3". */
    const char *cipher;
    bool resumed;
    bool stapled;   /* Client only: the server stapled a valid OCSP response. */
    char host[254]; /* Server only: the host name from the client's SNI, or empty. */
};

/* Creates a session, which takes its own reference to `cred`. A client passes the DNS name or IP address to verify
 * as `host`, and a server passes NULL. `ticket` is empty, or comes from gn_tls_ticket of a session with the same
 * host and verification settings. An unusable ticket is ignored. Returns GN_E_INVALID if `host` is invalid. Returns
 * GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_tls_new(struct gn_tls **out, struct gn_tls_cred *cred, const char *host,
                                     struct gn_slice ticket);
void gn_tls_free(struct gn_tls *t); /* Does nothing if the argument is NULL. */

/* Consumes bytes from *in and stores the next event in *ev. */
void gn_tls_read(struct gn_tls *t, struct gn_tls_event *ev, struct gn_slice *in);
/* Encrypts all of `data` into gn_tls_out. The caller must limit the amount. Returns GN_E_AGAIN before GN_TLS_OPENED,
 * and GN_E_CLOSED after gn_tls_close or a failure. After GN_E_NO_MEMORY or GN_E_CRYPTO, the session can only be
 * freed. */
GN_MUST_CHECK enum gn_err gn_tls_write(struct gn_tls *t, struct gn_slice data);
/* Queues close_notify in gn_tls_out, once. The peer's data can still be read. */
void gn_tls_close(struct gn_tls *t);

/* Returns the ciphertext that is waiting to be sent. It is valid until the next call on the session. */
struct gn_slice gn_tls_out(const struct gn_tls *t);
void gn_tls_sent(struct gn_tls *t, size_t len);

/* Fills *out with the negotiated parameters, which point into the session. Call it after GN_TLS_OPENED. */
void gn_tls_info(const struct gn_tls *t, struct gn_tls_info *out);
/* Returns the peer's leaf certificate in DER, or an empty slice if it presented none. The session owns the bytes.
 * Call it after GN_TLS_OPENED. */
struct gn_slice gn_tls_peer(const struct gn_tls *t);
/* Copies a client's secret resumption ticket to `buf` and returns its length. Returns 0 if there is no ticket or it
 * does not fit. Servers send tickets after the handshake, so call this after the connection has been used. */
size_t gn_tls_ticket(const struct gn_tls *t, uint8_t *buf, size_t cap);
#define GN_TLS_TICKET_MAX 8192U

#endif
