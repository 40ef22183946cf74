#include "transport/tls/tls.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <stdio.h>
#include <string.h>

#include "transport/tls/tls_state.h"

/* A record without application data counts as this many bytes more, which allows about 32 such records in a row. That
 * limits the number of fragments that GnuTLS buffers for an unfinished message. */
#define RECORD_COST (GN_TLS_HANDSHAKE_MAX / 33U)

/* Maximum size of one handshake message. A client's certificate chain must fit. */
#define MESSAGE_MAX ((size_t)64 * 1024)
#define RECORD_MAX 16384U
#define RECORD_OVERHEAD 32U
#define RECORD_HEADER 5U
#define NONCE_BYTES 12U
#define CONTENT_HANDSHAKE 22U
#define CONTENT_DATA 23U

/* ---- Empty handshake records ---- */

static uint64_t read_number(const struct gn_tls *t)
{
    uint8_t number[8];
    return gnutls_record_get_state(t->session, 1, NULL, NULL, NULL, number) == 0 ? gn_load_u64(number) : 0;
}

/* Decrypts the next record into `plain`, which must have the record's size (RFC 8446 sections 5.2 and 5.3). Returns an
 * error of GnuTLS if the record is invalid, or is an empty handshake record. */
static int check_record(struct gn_tls *t, struct gn_slice record, uint8_t *plain)
{
    const gnutls_cipher_algorithm_t algorithm = gnutls_cipher_get(t->session);
    /* GnuTLS authenticates this header, whatever type and version the record states. */
    const uint8_t header[RECORD_HEADER] = {CONTENT_DATA, 3, 3, record.data[3], record.data[4]};
    uint8_t nonce[NONCE_BYTES] = {0};
    gnutls_aead_cipher_hd_t cipher;
    gnutls_datum_t iv, key;
    size_t len = record.len;
    if (gnutls_record_get_state(t->session, 1, NULL, &iv, &key, nonce + NONCE_BYTES - sizeof(uint64_t)) < 0 ||
        iv.size != NONCE_BYTES || gnutls_aead_cipher_init(&cipher, algorithm, &key) < 0)
        return GNUTLS_E_INTERNAL_ERROR;
    for (size_t i = 0; i < NONCE_BYTES; i++)
        nonce[i] ^= iv.data[i];
    const int rc = gnutls_aead_cipher_decrypt(cipher, nonce, NONCE_BYTES, header, RECORD_HEADER,
                                              gnutls_cipher_get_tag_size(algorithm), record.data + RECORD_HEADER,
                                              record.len - RECORD_HEADER, plain, &len);
    gnutls_aead_cipher_deinit(cipher);
    if (rc < 0)
        return GNUTLS_E_DECRYPTION_FAILED;
    while (len > 0 && plain[len - 1] == 0)
        len--;
    if (len != 1 || plain[0] != CONTENT_HANDSHAKE)
        return 0;
    (void)snprintf(t->reason, sizeof t->reason, "the %s sent an empty TLS handshake record",
                   t->cred->server ? "client" : "server");
    return GNUTLS_E_UNEXPECTED_PACKET;
}

/* After the handshake of TLS 1.3, GnuTLS 3.7 and 3.8 loop forever if an empty handshake record follows an unfinished
 * message. RFC 8446 section 5.1 forbids such a record, but padding hides its length, so this function decrypts a copy.
 * GnuTLS refuses application data within a message, so a record that follows application data needs no check.
 *
 * Returns an error if GnuTLS must not receive `bytes`. GnuTLS never reads beyond the end of a record. */
static int check_input(struct gn_tls *t, struct gn_slice bytes)
{
    const struct gn_alloc *alloc = t->cred->alloc;
    if (t->phase != GN_TLS_ESTABLISHED || gnutls_protocol_get_version(t->session) != GNUTLS_TLS1_3)
        return 0;
    t->checks_records |= read_number(t) != t->data_number;
    if (!t->checks_records)
        return 0;
    uint8_t *plain = gn_buffer_append(&t->record, alloc, bytes.data, bytes.len)
                         ? gn_buffer_room(&t->record, alloc, t->record.len)
                         : NULL;
    if (!plain) {
        t->no_memory = true;
        return GNUTLS_E_MEMORY_ERROR;
    }
    const struct gn_slice record = gn_buffer_slice(&t->record);
    if (record.len < RECORD_HEADER || record.len < RECORD_HEADER + gn_load_u16(record.data + 3))
        return 0;
    const int rc = check_record(t, record, plain);
    gn_buffer_fini(&t->record, alloc);
    return rc;
}

/* ---- GnuTLS transport callbacks, which use memory buffers ---- */

static ssize_t pull_tls_input(gnutls_transport_ptr_t ptr, void *data, size_t cap)
{
    struct gn_tls *t = ptr;
    if (!t->in || t->in->len == 0) {
        gnutls_transport_set_errno(t->session, EAGAIN);
        return -1;
    }
    size_t n = t->in->len < cap ? t->in->len : cap;
    t->input_error = check_input(t, gn_slice_of(t->in->data, n));
    if (t->input_error) {
        gnutls_transport_set_errno(t->session, EPROTO);
        return -1;
    }
    memcpy(data, t->in->data, n);
    *t->in = gn_slice_of(t->in->data + n, t->in->len - n);
    return (ssize_t)n;
}

static int can_pull(gnutls_transport_ptr_t ptr, unsigned ms)
{
    const struct gn_tls *t = ptr;
    (void)ms;
    return t->in && t->in->len > 0;
}

static ssize_t push_tls_output(gnutls_transport_ptr_t ptr, const giovec_t *iov, int count)
{
    struct gn_tls *t = ptr;
    size_t sum = 0;
    for (int i = 0; i < count; i++) {
        if (!gn_buffer_append(&t->out, t->cred->alloc, iov[i].iov_base, iov[i].iov_len)) {
            t->no_memory = true;
            gnutls_transport_set_errno(t->session, ENOMEM);
            return -1;
        }
        sum += iov[i].iov_len;
    }
    return (ssize_t)sum;
}

/* ---- Creation and destruction ---- */

static bool configure_server(struct gn_tls *t)
{
    (void)gn_tls_cred_ask_client(t->cred, t->session);
    return gnutls_session_ticket_enable_server(t->session, &t->cred->ticket_key) >= 0;
}

static enum gn_err configure_client(struct gn_tls *t, const char *host, struct gn_slice ticket)
{
    struct gn_addr addr;
    size_t len = host ? strlen(host) : 0;
    if (len == 0 || len >= sizeof t->host)
        return GN_E_INVALID;
    memcpy(t->host, host, len + 1);
    /* SNI must not contain an IP address (RFC 6066 section 3). */
    if (!gn_tls_cert_address(&addr, host) && gnutls_server_name_set(t->session, GNUTLS_NAME_DNS, host, len) < 0)
        return GN_E_INVALID;
    if (ticket.len > 0) /* An unusable ticket only causes a full handshake. */
        (void)gnutls_session_set_data(t->session, ticket.data, ticket.len);
    return GN_OK;
}

static enum gn_err configure_tls(struct gn_tls *t, const char *host, struct gn_slice ticket)
{
    if (gnutls_init(&t->session, (t->cred->server ? GNUTLS_SERVER : GNUTLS_CLIENT) | GNUTLS_NONBLOCK) < 0) {
        t->session = NULL;
        return GN_E_NO_MEMORY;
    }
    gnutls_session_set_ptr(t->session, t);
    gnutls_transport_set_ptr(t->session, t);
    gnutls_transport_set_pull_function(t->session, pull_tls_input);
    gnutls_transport_set_pull_timeout_function(t->session, can_pull);
    gnutls_transport_set_vec_push_function(t->session, push_tls_output);
    gnutls_handshake_set_max_packet_length(t->session, MESSAGE_MAX);
    if (gnutls_priority_set(t->session, t->cred->priority) < 0 ||
        gnutls_credentials_set(t->session, GNUTLS_CRD_CERTIFICATE, t->cred->x509) < 0 ||
        !gn_tls_cred_apply_alpn(t->cred, t->session))
        return GN_E_NO_MEMORY;
    if (!t->cred->server)
        return configure_client(t, host, ticket);
    return configure_server(t) ? GN_OK : GN_E_NO_MEMORY;
}

enum gn_err gn_tls_new(struct gn_tls **out, struct gn_tls_cred *cred, const char *host, struct gn_slice ticket)
{
    *out = NULL;
    struct gn_tls *t = gn_alloc_zeroed(cred->alloc, 1, sizeof *t);
    if (!t)
        return GN_E_NO_MEMORY;
    t->cred = gn_tls_cred_share(cred);
    enum gn_err err = configure_tls(t, host, ticket);
    if (err) {
        gn_tls_free(t);
        return err;
    }
    *out = t;
    return GN_OK;
}

void gn_tls_free(struct gn_tls *t)
{
    if (!t)
        return;
    struct gn_tls_cred *cred = t->cred;
    const struct gn_alloc *alloc = cred->alloc;
    gnutls_packet_deinit(t->packet);
    if (t->session)
        gnutls_deinit(t->session);
    gn_buffer_fini(&t->out, alloc);
    gn_buffer_fini(&t->record, alloc);
    gn_alloc_free(alloc, t);
    gn_tls_cred_free(cred);
}

/* ---- Reading ---- */

/* Records the peer's fatal alert (RFC 8446 section 6.2). */
static void record_alert(struct gn_tls *t)
{
    const gnutls_alert_description_t alert = gnutls_alert_get(t->session);
    const char *name = gnutls_alert_get_name(alert);
    t->is_rejected = (alert >= GNUTLS_A_HANDSHAKE_FAILURE && alert <= GNUTLS_A_DECRYPT_ERROR) ||
                     alert == GNUTLS_A_CERTIFICATE_REQUIRED;
    (void)snprintf(t->reason, sizeof t->reason, "the %s sent the TLS alert '%s'", t->cred->server ? "client" : "server",
                   name ? name : "unknown");
}

static void fail_tls(struct gn_tls *t, int rc)
{
    t->phase = GN_TLS_BROKEN;
    if (rc == GNUTLS_E_FATAL_ALERT_RECEIVED)
        record_alert(t);
    if (t->reason[0] == '\0')
        (void)snprintf(t->reason, sizeof t->reason, "%s", t->no_memory ? "out of memory" : gnutls_strerror(rc));
    if (!t->no_memory)
        /* The alert is best effort and is only queued in t->out. */
        (void)gnutls_alert_send_appropriate(t->session, rc);
}

/* Advances the handshake. Returns false if more input is needed. */
static bool step_handshake(struct gn_tls *t)
{
    size_t before = t->in->len;
    int rc = gnutls_handshake(t->session);
    t->handshake_bytes += before - t->in->len;
    if (rc == 0) {
        t->phase = GN_TLS_ESTABLISHED;
        t->checks_records = true;
        t->handshake_bytes = 0;
        return true;
    }
    if (gnutls_error_is_fatal(rc) || t->handshake_bytes > GN_TLS_HANDSHAKE_MAX) {
        fail_tls(t, gnutls_error_is_fatal(rc) ? rc : GNUTLS_E_HANDSHAKE_TOO_LARGE);
        return true;
    }
    return rc != GNUTLS_E_AGAIN || t->in->len < before;
}

/* Returns true if a record has been completed since the previous call. */
static bool has_read_record(struct gn_tls *t)
{
    const uint64_t before = t->record_number;
    t->record_number = read_number(t);
    return t->record_number != before;
}

/* Decrypts one record into *data. Returns false if more input is needed. */
static bool step_record(struct gn_tls *t, struct gn_slice *data)
{
    gnutls_datum_t plain;
    size_t before = t->in->len;
    ssize_t rc = gnutls_record_recv_packet(t->session, &t->packet);
    if (rc > 0) {
        gnutls_packet_get(t->packet, &plain, NULL);
        *data = gn_slice_of(plain.data, plain.size);
        t->handshake_bytes = 0;
        t->data_number = read_number(t);
        t->checks_records = false;
        return true;
    }
    if (rc == 0) {
        t->phase = GN_TLS_OVER;
        return true;
    }
    /* TLS 1.2 renegotiation is refused because it is expensive and not needed. */
    if (gnutls_error_is_fatal((int)rc) || rc == GNUTLS_E_REHANDSHAKE) {
        fail_tls(t, t->input_error ? t->input_error : (int)rc);
        return true;
    }
    /* GnuTLS buffers an unfinished handshake message of up to 16 MiB, whatever MESSAGE_MAX says. */
    t->handshake_bytes += before - t->in->len + (has_read_record(t) ? RECORD_COST : 0);
    if (t->handshake_bytes > GN_TLS_HANDSHAKE_MAX) {
        fail_tls(t, GNUTLS_E_HANDSHAKE_TOO_LARGE);
        return true;
    }
    /* GnuTLS also returns AGAIN after it has processed a session ticket. */
    return rc != GNUTLS_E_AGAIN || t->in->len < before;
}

static void emit_tls_end(const struct gn_tls *t, struct gn_tls_event *ev)
{
    if (t->phase == GN_TLS_OVER) {
        ev->type = GN_TLS_CLOSED;
    } else if (t->phase == GN_TLS_BROKEN) {
        ev->type = GN_TLS_FAILED;
        ev->reason = t->reason;
        ev->is_rejected = t->is_rejected;
    }
}

void gn_tls_read(struct gn_tls *t, struct gn_tls_event *ev, struct gn_slice *in)
{
    *ev = (struct gn_tls_event){.type = GN_TLS_MORE};
    gnutls_packet_deinit(t->packet);
    t->packet = NULL;
    t->in = in;
    while (t->phase == GN_TLS_HANDSHAKING && step_handshake(t)) {
        if (t->phase == GN_TLS_ESTABLISHED) {
            ev->type = GN_TLS_OPENED;
            t->in = NULL;
            return;
        }
    }
    while (t->phase == GN_TLS_ESTABLISHED && step_record(t, &ev->data)) {
        if (ev->data.len > 0) {
            ev->type = GN_TLS_DATA;
            break;
        }
    }
    t->in = NULL;
    emit_tls_end(t, ev);
}

/* ---- Writing ---- */

enum gn_err gn_tls_write(struct gn_tls *t, struct gn_slice data)
{
    if (t->phase == GN_TLS_HANDSHAKING)
        return GN_E_AGAIN;
    if (t->phase == GN_TLS_BROKEN || t->close_sent)
        return GN_E_CLOSED;
    if (data.len > RECORD_MAX) /* One allocation avoids copies. If it fails, push_tls_output tries again. */
        (void)gn_buffer_room(&t->out, t->cred->alloc, data.len + (data.len / RECORD_MAX + 1) * RECORD_OVERHEAD);
    while (data.len > 0) {
        ssize_t rc = gnutls_record_send(t->session, data.data, data.len);
        if (rc <= 0) {
            fail_tls(t, (int)rc);
            return t->no_memory ? GN_E_NO_MEMORY : GN_E_CRYPTO;
        }
        data = gn_slice_of(data.data + rc, data.len - (size_t)rc);
    }
    return GN_OK;
}

void gn_tls_close(struct gn_tls *t)
{
    if (t->close_sent || t->phase == GN_TLS_HANDSHAKING || t->phase == GN_TLS_BROKEN)
        return;
    t->close_sent = true;
    /* This only queues close_notify, which is skipped if memory runs out. */
    (void)gnutls_bye(t->session, GNUTLS_SHUT_WR);
}

struct gn_slice gn_tls_out(const struct gn_tls *t)
{
    return gn_buffer_slice(&t->out);
}

void gn_tls_sent(struct gn_tls *t, size_t len)
{
    gn_buffer_consume(&t->out, len);
    if (t->out.len == 0)
        gn_buffer_clear(&t->out, t->cred->alloc);
}

/* ---- Negotiated parameters ---- */

void gn_tls_info(const struct gn_tls *t, struct gn_tls_info *out)
{
    gnutls_datum_t alpn = {.data = NULL};
    size_t len = sizeof out->host;
    unsigned type = 0;
    memset(out, 0, sizeof *out);
    if (gnutls_alpn_get_selected_protocol(t->session, &alpn) >= 0)
        out->alpn = gn_slice_of(alpn.data, alpn.size);
    out->version = gnutls_protocol_get_name(gnutls_protocol_get_version(t->session));
    out->cipher = gnutls_cipher_get_name(gnutls_cipher_get(t->session));
    out->resumed = gnutls_session_is_resumed(t->session) != 0;
    out->stapled = !t->cred->server && gnutls_ocsp_status_request_is_checked(t->session, 0) != 0;
    if (!t->cred->server || gnutls_server_name_get(t->session, out->host, &len, &type, 0) < 0 ||
        type != GNUTLS_NAME_DNS)
        out->host[0] = '\0';
}

struct gn_slice gn_tls_peer(const struct gn_tls *t)
{
    unsigned count = 0;
    const gnutls_datum_t *list = gnutls_certificate_get_peers(t->session, &count);
    return list && count > 0 ? gn_slice_of(list[0].data, list[0].size) : gn_slice_of(NULL, 0);
}

size_t gn_tls_ticket(const struct gn_tls *t, uint8_t *buf, size_t cap)
{
    gnutls_datum_t data = {.data = NULL};
    size_t len = 0;
    if (t->cred->server || t->phase == GN_TLS_HANDSHAKING || t->phase == GN_TLS_BROKEN ||
        !(gnutls_session_get_flags(t->session) & GNUTLS_SFLAGS_SESSION_TICKET) ||
        gnutls_session_get_data2(t->session, &data) < 0)
        return 0;
    if (data.size <= cap) {
        len = data.size;
        memcpy(buf, data.data, len);
    }
    gnutls_memset(data.data, 0, data.size);
    gnutls_free(data.data);
    return len;
}
