/* transport/quic/qconn.c - the life cycle of a QUIC connection, its lookup tables and its ngtcp2 callbacks. */
#include "transport/quic/qconn.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "transport/quic/qdatagram.h"
#include "transport/quic/qfinish.h"
#include "transport/quic/qpath.h"
#include "transport/quic/qscreen.h"
#include "transport/quic/qstream.h"
#include "transport/quic/qtimer.h"
#include "transport/quic/qtls.h"
#include "transport/quic/qwhy.h"
#include "transport/quic/qwindow.h"
#include "transport/quic/state.h"
#include "transport/tls/tls_cred.h"

#define UNANSWERED_AFTER GN_SECONDS(1)
#define GRANTED_EARLY_MAX 64U               /* A peer must not gain any number of streams by staying silent. */
#define TLS_BYTES_MAX (UINT64_C(128) << 10) /* The most bytes of TLS messages at one encryption level. */
/* The most received datagrams that wait for their events. Drivers deliver events after at most 15 kB of packets. */
#define DATAGRAMS_IN_MAX 8192U
#define DATAGRAM_FRAME_MAX 65535U /* This limit allows any frame that fits into a packet (RFC 9221 section 3). */

/* ---- Closing a connection ---- */

#define CLOSING_PTOS 3U /* The closing or draining period lasts three probe timeouts (RFC 9000 section 10.2). */

/* Frees the connection's streams. If `keep` is true, streams with pending events remain until those are delivered. */
static void end_streams(struct gn_qengine_link *link, bool keep)
{
    uint32_t cursor = 0;
    void *value = NULL;

    while (gn_map_next(&link->streams, &cursor, NULL, &value)) {
        struct gn_qstream *s = *(struct gn_qstream **)value;

        s->forgotten = true;
        if (keep && s->paused) {
            s->paused = false;
            gn_qstream_notify(s, 0);
        }
        if (!keep || !gn_list_is_linked(&s->event_node)) {
            gn_qstream_free(s);
        } else {
            gn_qstream_drop_output(s);
        }
    }
}

static void free_quic_and_tls(struct gn_qengine_link *link)
{
    if (link->conn) {
        ngtcp2_conn_del(link->conn);
        link->conn = NULL;
    }
    gn_qheap_fini(&link->heap);
    if (link->session) {
        gnutls_deinit(link->session);
        link->session = NULL;
    }
    gn_tls_cred_free(link->cred);
    link->cred = NULL;
}

static void end_live_state(struct gn_qengine_link *link)
{
    struct gn_qengine *q = link->q;

    if (link->half_open) {
        link->half_open = false;
        q->half_open--;
    }
    q->live--;
    gn_list_remove(&link->ready_node);
    gn_qtimer_stop(link);
    gn_qdatagram_clear(&link->datagrams_out, q->alloc);
    gn_alloc_free(q->alloc, link->finish);
    link->finish = NULL;
}

void gn_qend_forget(struct gn_qengine_link *link)
{
    struct gn_qengine *q = link->q;

    if (link->state == GN_QENGINE_LIVE) {
        end_live_state(link);
    }
    end_streams(link, false);
    gn_map_fini(&link->streams);
    free_quic_and_tls(link);
    gn_qconn_remove_cids(link);
    gn_qtimer_stop(link);
    if (gn_list_is_linked(&link->closed_node)) {
        gn_list_remove(&link->closed_node);
        q->closed_len--;
    }
    gn_list_remove(&link->ready_node);
    gn_list_remove(&link->event_node);
    gn_alloc_free(q->alloc, link->close_packet);
    gn_alloc_free(q->alloc, link->host);
    gn_alloc_free(q->alloc, link->why);
    gn_qdatagram_clear(&link->datagrams_in, q->alloc);
    (void)gn_map_remove(&q->links, &link->id);
    q->recent_link = NULL;
    gn_alloc_free(q->alloc, link);
    if (gn_map_len(&q->links) == 0) {
        gn_qstream_trim(q);
    }
}

/* Builds the CONNECTION_CLOSE packet. If that fails, the peer notices the close through its idle timeout. */
static void write_close(struct gn_qengine_link *link, const ngtcp2_ccerr *reason, gn_time_us now)
{
    ngtcp2_path_storage ps;
    ngtcp2_pkt_info pi = {0};
    uint8_t packet[GN_QMTU_MIN];

    ngtcp2_path_storage_zero(&ps);
    const ngtcp2_ssize n = ngtcp2_conn_write_connection_close(link->conn, &ps.path, &pi, packet, sizeof packet, reason,
                                                              gn_qengine_ts(now));
    if (n <= 0) {
        return;
    }
    link->close_packet = gn_alloc_zeroed(link->q->alloc, 1, (size_t)n);
    if (!link->close_packet) {
        return;
    }
    memcpy(link->close_packet, packet, (size_t)n);
    link->close_len = (size_t)n;
    link->close_due = true;
    gn_qaddr_get(&link->remote, &ps.path.remote);
    gn_qaddr_get(&link->local, &ps.path.local);
}

static void count_conn_end(struct gn_qengine_link *link, const struct gn_qend *end)
{
    struct gn_qengine_counters *c = &link->q->counters;

    if (!link->connected) {
        c->handshakes_failed++;
        c->handshakes_timed_out += end->err == GN_E_TIMEOUT;
        c->wrong_id += link->fail == GN_E_AUTH;
    }
    c->broken += link->connected && end->err != GN_OK && end->err != GN_E_CANCELLED;
    switch ((int)end->err) {
    case GN_OK:
        c->closed_by_peer++;
        break;
    case GN_E_CANCELLED:
        c->closed_by_us++;
        break;
    case GN_E_TIMEOUT:
        c->closed_idle += link->connected;
        break;
    default:
        c->closed_error++;
        break;
    }
}

static void start_closing_period(struct gn_qengine_link *link, gn_time_us until)
{
    struct gn_qengine *q = link->q;

    if (q->closed_len >= q->config.conns_max) {
        struct gn_list_node *oldest = gn_list_first(&q->closed);

        gn_qend_expire(GN_CONTAINER_OF(oldest, struct gn_qengine_link, closed_node));
    }
    gn_list_push_back(&q->closed, &link->closed_node);
    q->closed_len++;
    gn_qtimer_set(link, until);
    if (link->close_due) {
        gn_qconn_wake(link);
    }
}

void gn_qend_link(struct gn_qengine_link *link, const struct gn_qend *end, gn_time_us now)
{
    struct gn_qengine *q = link->q;
    const bool owed = !link->inbound || link->connected; /* True if the application expects a CLOSED event. */
    gn_time_us probe;

    if (link->state != GN_QENGINE_LIVE) {
        return;
    }
    count_conn_end(link, end);
    GN_LOG(q->config.log, GN_LOG_DEBUG, "quic.closed", GN_F_ID("peer", &link->peer), GN_F_ADDR("addr", &link->remote),
           GN_F_ERR("err", end->err), GN_F_BOOL("inbound", link->inbound));
    probe = ngtcp2_conn_get_pto(link->conn) / NGTCP2_MICROSECONDS;
    if (!end->quiet) {
        write_close(link, &end->reason, now);
    }
    end_live_state(link);
    end_streams(link, owed && !end->drop_streams);
    free_quic_and_tls(link);
    link->err = end->err;
    link->app_error = end->app_error;
    link->state = end->forget ? GN_QENGINE_DEAD : link->close_due ? GN_QENGINE_CLOSING : GN_QENGINE_DRAINING;
    if (owed) {
        gn_qconn_notify(link, GN_QENGINE_WANT_CLOSED);
    } else {
        link->events = 0;
        gn_list_remove(&link->event_node);
    }
    if (!end->forget) {
        start_closing_period(link, gn_time_add(now, CLOSING_PTOS * probe));
        return;
    }
    gn_qconn_remove_cids(link);
    if (!owed) {
        gn_qend_forget(link);
    }
}

void gn_qend_finished(struct gn_qengine_link *link, enum gn_err err, gn_time_us now)
{
    const struct gn_qengine_finish *f = link->finish;
    struct gn_qend end = {.err = err};

    ngtcp2_ccerr_default(&end.reason);
    ngtcp2_ccerr_set_application_error(&end.reason, f->app_error, (const uint8_t *)f->reason, strlen(f->reason));
    gn_qend_link(link, &end, now);
}

void gn_qend_expire(struct gn_qengine_link *link)
{
    GN_CHECK(link->state != GN_QENGINE_LIVE);
    gn_qconn_remove_cids(link);
    gn_qtimer_stop(link);
    gn_list_remove(&link->ready_node);
    if (gn_list_is_linked(&link->closed_node)) {
        gn_list_remove(&link->closed_node);
        link->q->closed_len--;
    }
    link->state = GN_QENGINE_DEAD;
    if (!(link->events & GN_QENGINE_WANT_CLOSED)) {
        gn_qend_forget(link);
    }
}

void gn_qend_reported(struct gn_qengine_link *link)
{
    link->events = 0;
    gn_list_remove(&link->event_node);
    end_streams(link, false);
    if (link->state == GN_QENGINE_DEAD) {
        gn_qend_forget(link);
    }
}

/* Converts the peer's CONNECTION_CLOSE or stateless reset into the error fields of `end`. */
static void read_peer_error(struct gn_qengine_link *link, struct gn_qend *end)
{
    const ngtcp2_ccerr cc = *ngtcp2_conn_get_ccerr(link->conn);
    const bool tls = cc.error_code >= NGTCP2_CRYPTO_ERROR && cc.error_code <= (NGTCP2_CRYPTO_ERROR | 0xffU);

    if (link->reset_received) {
        link->q->counters.resets_received++;
        end->err = GN_E_CLOSED;
    } else if (cc.type == NGTCP2_CCERR_TYPE_APPLICATION) {
        end->err = GN_OK;
        end->app_error = cc.error_code;
    } else if (cc.error_code == NGTCP2_NO_ERROR) {
        end->err = GN_OK;
    } else if (tls || cc.error_code == NGTCP2_CONNECTION_REFUSED || !link->connected) {
        end->err = GN_E_REFUSED;
    } else {
        end->err = GN_E_CLOSED;
    }
    if (end->err == GN_OK && link->finish && gn_qfinish_owes_data(link)) {
        end->err = GN_E_CLOSED;
    }
    if (link->reset_received) {
        gn_qwhy_set(link, gn_slice_str("the peer no longer knows the connection, and may have restarted"));
    } else if (tls && cc.type != NGTCP2_CCERR_TYPE_APPLICATION) {
        gn_qwhy_alert(link, (uint8_t)(cc.error_code & 0xffU), true, gn_slice_of(cc.reason, cc.reasonlen));
    } else {
        gn_qwhy_set(link, gn_slice_of(cc.reason, cc.reasonlen));
    }
}

void gn_qend_by(struct gn_qengine_link *link, int rv, gn_time_us now)
{
    struct gn_qend end = {.err = GN_E_MALFORMED};

    ngtcp2_ccerr_default(&end.reason);
    switch (rv) {
    case NGTCP2_ERR_DRAINING:
        end.quiet = true;
        read_peer_error(link, &end);
        break;
    /* ngtcp2 asks for a Retry only at the very start of a connection, so the connection can be dropped. The client
     * will try again. */
    case NGTCP2_ERR_RETRY:
    case NGTCP2_ERR_DROP_CONN:
        end.quiet = true;
        end.forget = true;
        end.err = GN_E_REFUSED;
        break;
    case NGTCP2_ERR_IDLE_CLOSE:
    case NGTCP2_ERR_HANDSHAKE_TIMEOUT:
        end.quiet = true;
        end.forget = true;
        end.err = GN_E_TIMEOUT;
        break;
    case NGTCP2_ERR_CRYPTO:
        end.err = GN_E_REFUSED;
        gn_qwhy_alert(link, ngtcp2_conn_get_tls_alert(link->conn), false, gn_slice_of(NULL, 0));
        ngtcp2_ccerr_set_tls_alert(&end.reason, ngtcp2_conn_get_tls_alert(link->conn), NULL, 0);
        break;
    case NGTCP2_ERR_NOMEM:
        end.err = GN_E_NO_MEMORY;
        ngtcp2_ccerr_set_liberr(&end.reason, rv, NULL, 0);
        break;
    default:
        ngtcp2_ccerr_set_liberr(&end.reason, rv, NULL, 0);
        break;
    }
    if (link->fail != GN_OK) {
        end.err = link->fail;
    }
    gn_qend_link(link, &end, now);
}

/* ---- ngtcp2 callbacks ---- */

/* ---- Handshake ---- */

/* Installs the keys for Initial packets. Between ghostnet nodes, the keys are derived from the network id as well as
 * the connection id, so that outsiders cannot compute them. */
static int install_initial_keys(ngtcp2_conn *conn, const struct gn_qengine_link *link, const ngtcp2_cid *cid)
{
    ngtcp2_cid mixed;

    if (link->q->config.foreign) {
        return ngtcp2_crypto_recv_client_initial_cb(conn, cid, NULL);
    }
    gn_qcid_mix(&link->q->cid_keys, &mixed, cid);
    return ngtcp2_crypto_recv_client_initial_cb(conn, &mixed, NULL);
}

/* Replaces ngtcp2_crypto_client_initial_cb in order to install the network's Initial keys. The transport parameters
 * are encoded by the TLS extension hook that ngtcp2_crypto_gnutls_configure_client_session sets. */
static int on_client_initial(ngtcp2_conn *conn, void *user)
{
    const int rv = install_initial_keys(conn, user, ngtcp2_conn_get_dcid(conn));

    if (rv != 0) {
        return rv;
    }
    return ngtcp2_crypto_read_write_crypto_data(conn, NGTCP2_ENCRYPTION_LEVEL_INITIAL, NULL, 0) == 0
               ? 0
               : NGTCP2_ERR_CALLBACK_FAILURE;
}

static int on_recv_client_initial(ngtcp2_conn *conn, const ngtcp2_cid *dcid, void *user)
{
    return install_initial_keys(conn, user, dcid);
}

static int on_recv_retry(ngtcp2_conn *conn, const ngtcp2_pkt_hd *hd, void *user)
{
    return install_initial_keys(conn, user, &hd->scid);
}

/* CRYPTO frames have no flow control, and GnuTLS buffers an unfinished message of any length. */
static int on_crypto_data(ngtcp2_conn *conn, ngtcp2_encryption_level level, uint64_t offset, const uint8_t *data,
                          size_t len, void *user)
{
    if (offset + len > TLS_BYTES_MAX) {
        return NGTCP2_ERR_CRYPTO_BUFFER_EXCEEDED;
    }
    return ngtcp2_crypto_recv_crypto_data_cb(conn, level, offset, data, len, user);
}

static int on_handshake_completed(ngtcp2_conn *conn, void *user)
{
    struct gn_qengine_link *link = user;
    struct gn_qengine *q = link->q;
    struct gn_id peer;

    /* Check the peer's id here, because GnuTLS does not call the verify callback on resumption. */
    if (gn_qtls_peer(link, &peer) != GN_OK) {
        link->fail = GN_E_AUTH;
        return NGTCP2_ERR_CALLBACK_FAILURE;
    }
    link->peer = peer;
    link->connected = true;
    link->small = ngtcp2_conn_get_remote_transport_params(conn)->max_udp_payload_size <= GN_QMTU_MIN || link->small;
    gn_qpath_connected(link);
    gn_qtls_keep_alpn(link);
    link->resumed = gnutls_session_is_resumed(link->session) != 0;
    q->counters.handshakes_done++;
    q->counters.resumed += link->resumed;
    if (link->half_open) {
        link->half_open = false;
        q->half_open--;
    }
    if (link->inbound) {
        gn_qtls_send_ticket(link);
    }
    gn_qconn_notify(link, GN_QENGINE_WANT_CONNECTED);
    return 0;
}

static int on_handshake_confirmed(ngtcp2_conn *conn, void *user)
{
    struct gn_qengine_link *link = user;

    (void)conn;
    link->confirmed = true;
    return 0;
}

/* ---- Connection ids, random numbers and paths ---- */

/* Supplies ngtcp2 with random bytes from the endpoint's generator. */
static void qcallback_rand(uint8_t *out, size_t len, const ngtcp2_rand_ctx *ctx)
{
    struct gn_qengine *q = ctx->native_handle;

    if (q->creating && len == 1) {
        /* While it creates a connection, ngtcp2 requests one random byte to decide whether to randomize QUIC's fixed
         * bit. An even value keeps the bit set, which is required on a port that other protocols share (RFC 9443
         * section 3). */
        out[0] = 0;
        return;
    }
    gn_rng_bytes(&q->rng, out, len);
}

static int on_new_id(ngtcp2_conn *conn, ngtcp2_cid *cid, uint8_t *token, size_t len, void *user)
{
    struct gn_qengine_link *link = user;
    struct gn_qengine *q = link->q;

    (void)conn;
    if (len != GN_QCID_OWN_LEN) {
        return NGTCP2_ERR_CALLBACK_FAILURE;
    }
    do { /* A connection id has only 40 random bits and may collide, so repeat until the id is unused. */
        gn_qcid_make_own(&q->cid_keys, cid, &q->rng);
    } while (gn_qconn_by_cid(q, cid->data, cid->datalen));
    if (!gn_qconn_add_cid(link, cid) ||
        ngtcp2_crypto_generate_stateless_reset_token(token, q->cid_keys.reset, sizeof q->cid_keys.reset, cid) != 0) {
        return NGTCP2_ERR_CALLBACK_FAILURE;
    }
    link->has_issued_id = true;
    return 0;
}

static int on_remove_id(ngtcp2_conn *conn, const ngtcp2_cid *cid, void *user)
{
    (void)conn;
    gn_qconn_remove_cid(user, cid);
    return 0;
}

static int on_peer_id(ngtcp2_conn *conn, ngtcp2_connection_id_status_type type, uint64_t number, const ngtcp2_cid *cid,
                      const uint8_t *token, void *user)
{
    (void)conn;
    (void)number;
    (void)cid;
    if (!token) {
        return 0;
    }
    if (type == NGTCP2_CONNECTION_ID_STATUS_TYPE_ACTIVATE) {
        gn_qconn_add_token(user, token);
    } else {
        gn_qconn_remove_token(user, token);
    }
    return 0;
}

static int on_path_challenge(ngtcp2_conn *conn, uint8_t *data, void *user)
{
    struct gn_qengine_link *link = user;

    (void)conn;
    gn_rng_bytes(&link->q->rng, data, NGTCP2_PATH_CHALLENGE_DATALEN);
    return 0;
}

static void adopt_path(struct gn_qengine_link *link, const ngtcp2_path *path)
{
    struct gn_addr remote;

    link->path_unvalidated = false;
    gn_qaddr_get(&remote, &path->remote);
    if (!gn_addr_eq(&remote, &link->remote)) {
        link->other_remote = link->remote;
        link->other_local = link->local;
        link->remote = remote;
        gn_qaddr_get(&link->local, &path->local);
        link->q->counters.path_changes++;
        gn_qconn_notify(link, GN_QENGINE_WANT_PATH);
    } else {
        gn_qaddr_get(&link->local, &path->local);
    }
    if (link->local.port == link->last_port) {
        link->given = link->last_given;
    }
}

void gn_qconn_received_on(struct gn_qengine_link *link, const ngtcp2_path *path)
{
    if (link->path_unvalidated && ngtcp2_path_eq(path, ngtcp2_conn_get_path(link->conn))) {
        adopt_path(link, path);
    }
}

/* ngtcp2 has no function that sends a reliable PING. Instead, the peer is allowed one more stream, which causes a
 * MAX_STREAMS frame. */
static void send_reliable_frame(struct gn_qengine_link *link)
{
    ngtcp2_conn_extend_max_streams_bidi(link->conn, 1);
    link->streams_granted_early++;
}

void gn_qconn_timer_expired(struct gn_qengine_link *link, gn_time_us now)
{
    if (link->inbound || !link->connected || !link->has_issued_id || link->awaited_at == 0 ||
        gn_time_sub(now, link->awaited_at) < UNANSWERED_AFTER || link->streams_granted_early >= GRANTED_EARLY_MAX) {
        return;
    }
    link->has_issued_id = false;
    send_reliable_frame(link);
}

static int on_path_validation(ngtcp2_conn *, uint32_t, const ngtcp2_path *path, const ngtcp2_path *,
                              ngtcp2_path_validation_result result, void *user)
{
    struct gn_qengine_link *link = user;

    link->is_validating = false;
    if (result != NGTCP2_PATH_VALIDATION_RESULT_SUCCESS) {
        /* After an immediate migration, ngtcp2 stays on the new path even if the validation times out. */
        link->path_unvalidated = !link->inbound;
        return 0;
    }
    if (!link->inbound) {
        /* ngtcp2 stops its loss timer after a migration, so data that was lost on the old path would not be resent
         * until the next write. A reliable frame restarts the timer. */
        send_reliable_frame(link);
    }
    adopt_path(link, path);
    return 0;
}

static int on_stateless_reset(ngtcp2_conn *conn, const ngtcp2_pkt_stateless_reset *sr, void *user)
{
    struct gn_qengine_link *link = user;

    (void)conn;
    (void)sr;
    link->reset_received = true;
    return 0;
}

/* ---- Streams ---- */

/* Lets the peer replace its closed streams. While the peer is far below its limit, one MAX_STREAMS frame covers many
 * streams, because each frame can cost a packet and an acknowledgement. */
static void grant_streams(struct gn_qengine_link *link)
{
    if (link->streams_due + gn_map_len(&link->streams) >= link->q->config.streams_max / 8U) {
        ngtcp2_conn_extend_max_streams_bidi(link->conn, link->streams_due);
        link->streams_due = 0;
    }
}

static int on_stream_open(ngtcp2_conn *conn, int64_t id, void *user)
{
    struct gn_qstream *s;

    if (gn_qstream_new(user, &s, id) != GN_OK) {
        return NGTCP2_ERR_CALLBACK_FAILURE;
    }
    (void)ngtcp2_conn_set_stream_user_data(conn, id, s);
    s->out_over = ngtcp2_is_bidi_stream(id) == 0;
    gn_qstream_notify(s, GN_QENGINE_WANT_OPENED);
    grant_streams(s->link);
    return 0;
}

/* ngtcp2 dictates the parameter list. NOLINTNEXTLINE(readability-function-size) */
static int on_stream_data(ngtcp2_conn *conn, uint32_t flags, int64_t id, uint64_t offset, const uint8_t *data,
                          size_t len, void *user, void *stream_user)
{
    const bool fin = (flags & NGTCP2_STREAM_DATA_FLAG_FIN) != 0;

    (void)id;
    (void)offset;
    (void)user;
    if (!stream_user) { /* Defensive check: a stream is not expected to be freed before ngtcp2 closes it. */
        ngtcp2_conn_extend_max_offset(conn, len);
        return 0;
    }
    return gn_qstream_received(stream_user, data, len, fin) == GN_OK ? 0 : NGTCP2_ERR_CALLBACK_FAILURE;
}

static int on_acked(ngtcp2_conn *conn, int64_t id, uint64_t offset, uint64_t len, void *user, void *stream_user)
{
    (void)conn;
    (void)id;
    (void)offset;
    (void)user;
    if (stream_user) {
        gn_qstream_acked(stream_user, len);
    }
    return 0;
}

void gn_qconn_replace_stream(struct gn_qengine_link *link, int64_t id)
{
    if (ngtcp2_conn_is_local_stream(link->conn, id)) {
        /* Nothing to do, because the peer sets the limit for the streams that this endpoint opens. */
    } else if (ngtcp2_is_bidi_stream(id) && link->streams_granted_early > 0) {
        link->streams_granted_early--;
    } else if (ngtcp2_is_bidi_stream(id)) {
        link->streams_due++;
        grant_streams(link);
    } else {
        ngtcp2_conn_extend_max_streams_uni(link->conn, 1);
    }
}

static int on_stream_close(ngtcp2_conn *, uint32_t flags, int64_t id, uint64_t app_error, void *user, void *stream_user)
{
    struct gn_qstream *s = stream_user;
    struct gn_qengine_link *link = user;

    /* A foreign endpoint waits for STREAM_CLOSED. Otherwise a peer could fill any number of paused streams. */
    if (!s || !link->q->config.foreign) {
        gn_qconn_replace_stream(link, id);
    }
    if (s) {
        gn_qmtu_forget(&s->link->path.mtu, id);
        s->forgotten = true;
        s->close_error = flags & NGTCP2_STREAM_CLOSE_FLAG_APP_ERROR_CODE_SET ? app_error : 0;
        gn_list_remove(&s->send_node);
        gn_qstream_notify(s, GN_QENGINE_WANT_STREAM_CLOSED);
    }
    return 0;
}

static int on_stream_reset(ngtcp2_conn *conn, int64_t id, uint64_t final_size, uint64_t app_error, void *user,
                           void *stream_user)
{
    struct gn_qstream *s = stream_user;

    (void)conn;
    (void)id;
    (void)final_size;
    (void)user;
    if (s) {
        s->reset_error = app_error;
        if (!s->in_over) {
            gn_qstream_notify(s, GN_QENGINE_WANT_RESET);
        }
        gn_qstream_drop_input(s);
    }
    return 0;
}

static int on_more_stream_data(ngtcp2_conn *conn, int64_t id, uint64_t max, void *user, void *stream_user)
{
    (void)conn;
    (void)id;
    (void)max;
    (void)user;
    if (stream_user) {
        gn_qstream_wake(stream_user);
    }
    return 0;
}

static int on_more_streams(ngtcp2_conn *conn, uint64_t max, void *user)
{
    struct gn_qengine_link *link = user;

    (void)conn;
    (void)max;
    if (link->streams_wanted) {
        link->streams_wanted = false;
        gn_qconn_notify(link, GN_QENGINE_WANT_STREAMS);
    }
    return 0;
}

/* ---- Datagrams ---- */

static int on_datagram(ngtcp2_conn *, uint32_t, const uint8_t *data, size_t len, void *user)
{
    struct gn_qengine_link *link = user;

    /* Datagrams are unreliable, so one is dropped if memory is exhausted. */
    if (gn_qdatagram_push(&link->datagrams_in, link->q->alloc, gn_slice_of(data, len), DATAGRAMS_IN_MAX)) {
        gn_qconn_notify(link, 0);
    }
    return 0;
}

static int on_datagram_acked(ngtcp2_conn *, uint64_t len, void *user)
{
    struct gn_qengine_link *link = user;

    gn_qbbr_confirmed(&link->path.bbr, len + GN_QDATAGRAM_FRAME_OVERHEAD);
    return 0;
}

/* The congestion controller otherwise learns of loss only through retransmissions. */
static int on_datagram_lost(ngtcp2_conn *, uint64_t len, void *user)
{
    struct gn_qengine_link *link = user;

    gn_qbbr_lost(&link->path.bbr, len + GN_QDATAGRAM_FRAME_OVERHEAD);
    return 0;
}

/* Counts lost packets, which ngtcp2 reports only in its qlog output. Each call carries one event, named as in
 * draft-ietf-quic-qlog-quic-events. The category before that name differs between ngtcp2's versions. */
static void qcallback_qlog(void *user, uint32_t flags, const void *data, size_t len)
{
    static const char name[] = "packet_lost";
    const struct gn_qengine_link *link = user;
    const char *at = data, *end = at + len;

    (void)flags;
    while (len > 0 && (at = memchr(at, name[0], (size_t)(end - at))) != NULL && (size_t)(end - at) >= sizeof name - 1) {
        if (memcmp(at, name, sizeof name - 1) == 0) {
            link->q->counters.packets_lost++;
            return;
        }
        at++;
    }
}

static void qcallback_fill(ngtcp2_callbacks *out, bool inbound)
{
    memset(out, 0, sizeof *out);
    if (inbound) {
        out->recv_client_initial = on_recv_client_initial;
    } else {
        out->client_initial = on_client_initial;
        out->recv_retry = on_recv_retry;
    }
    out->recv_crypto_data = on_crypto_data;
    out->encrypt = ngtcp2_crypto_encrypt_cb;
    out->decrypt = gn_qscreen_callback();
    out->hp_mask = ngtcp2_crypto_hp_mask_cb;
    out->update_key = ngtcp2_crypto_update_key_cb;
    out->delete_crypto_aead_ctx = ngtcp2_crypto_delete_crypto_aead_ctx_cb;
    out->delete_crypto_cipher_ctx = ngtcp2_crypto_delete_crypto_cipher_ctx_cb;
    out->version_negotiation = ngtcp2_crypto_version_negotiation_cb;
    out->handshake_completed = on_handshake_completed;
    out->handshake_confirmed = on_handshake_confirmed;
    out->rand = qcallback_rand;
    out->get_new_connection_id = on_new_id;
    out->remove_connection_id = on_remove_id;
    out->dcid_status = on_peer_id;
    out->get_path_challenge_data = on_path_challenge;
    out->path_validation = on_path_validation;
    out->recv_stateless_reset = on_stateless_reset;
    out->stream_open = on_stream_open;
    out->recv_stream_data = on_stream_data;
    out->acked_stream_data_offset = on_acked;
    out->stream_close = on_stream_close;
    out->stream_reset = on_stream_reset;
    out->extend_max_stream_data = on_more_stream_data;
    out->extend_max_local_streams_bidi = on_more_streams;
    out->extend_max_local_streams_uni = on_more_streams;
    out->recv_datagram = on_datagram;
    out->ack_datagram = on_datagram_acked;
    out->lost_datagram = on_datagram_lost;
}

#define PATHS 8U /* Maximum number of the peer's connection ids that ngtcp2 can store. */

/* ---- Address conversion ---- */

/* ---- Lookup tables ---- */

static struct gn_qengine_cid_key cid_key_of(const uint8_t *cid, size_t len)
{
    struct gn_qengine_cid_key key = {.len = (uint8_t)len};

    memcpy(key.data, cid, len);
    return key;
}

struct gn_qengine_link *gn_qconn_find(const struct gn_qengine *q, gn_qengine_conn id)
{
    if (q->recent_link && q->recent_link->id == id) {
        return q->recent_link;
    }
    struct gn_qengine_link **found = gn_map_get(&q->links, &id);

    return found ? *found : NULL;
}

struct gn_qengine_link *gn_qconn_by_cid(const struct gn_qengine *q, const uint8_t *cid, size_t len)
{
    if (len > NGTCP2_MAX_CIDLEN) {
        return NULL;
    }
    const struct gn_qengine_cid_key key = cid_key_of(cid, len);
    struct gn_qengine_link **found = gn_map_get(&q->cids, &key);

    return found ? *found : NULL;
}

bool gn_qconn_add_cid(struct gn_qengine_link *link, const ngtcp2_cid *cid)
{
    const struct gn_qengine_cid_key key = cid_key_of(cid->data, cid->datalen);
    void *value = NULL;

    if (link->cids_len == GN_QENGINE_CIDS_MAX || gn_map_add(&link->q->cids, &value, &key) != GN_OK) {
        return false;
    }
    *(struct gn_qengine_link **)value = link;
    link->cids[link->cids_len++] = key;
    return true;
}

void gn_qconn_remove_cid(struct gn_qengine_link *link, const ngtcp2_cid *cid)
{
    const struct gn_qengine_cid_key key = cid_key_of(cid->data, cid->datalen);

    for (uint32_t i = 0; i < link->cids_len; i++) {
        if (memcmp(&link->cids[i], &key, sizeof key) == 0) {
            (void)gn_map_remove(&link->q->cids, &key);
            link->cids[i] = link->cids[--link->cids_len];
            return;
        }
    }
}

void gn_qconn_remove_cids(struct gn_qengine_link *link)
{
    while (link->cids_len > 0) {
        (void)gn_map_remove(&link->q->cids, &link->cids[--link->cids_len]);
    }
    while (link->tokens_len > 0) {
        (void)gn_map_remove(&link->q->tokens, link->tokens[--link->tokens_len]);
    }
}

void gn_qconn_add_token(struct gn_qengine_link *link, const uint8_t token[NGTCP2_STATELESS_RESET_TOKENLEN])
{
    void *value = NULL;

    if (link->tokens_len == GN_QENGINE_TOKENS_MAX || gn_map_add(&link->q->tokens, &value, token) != GN_OK) {
        return;
    }
    *(struct gn_qengine_link **)value = link;
    memcpy(link->tokens[link->tokens_len++], token, NGTCP2_STATELESS_RESET_TOKENLEN);
}

void gn_qconn_remove_token(struct gn_qengine_link *link, const uint8_t token[NGTCP2_STATELESS_RESET_TOKENLEN])
{
    for (uint32_t i = 0; i < link->tokens_len; i++) {
        if (memcmp(link->tokens[i], token, NGTCP2_STATELESS_RESET_TOKENLEN) == 0) {
            (void)gn_map_remove(&link->q->tokens, token);
            memmove(link->tokens[i], link->tokens[--link->tokens_len], NGTCP2_STATELESS_RESET_TOKENLEN);
            return;
        }
    }
}

struct gn_qengine_link *gn_qconn_by_token(const struct gn_qengine *q, const uint8_t *packet, size_t len)
{
    if (len < NGTCP2_MIN_STATELESS_RESET_RANDLEN + NGTCP2_STATELESS_RESET_TOKENLEN) {
        return NULL;
    }
    struct gn_qengine_link **found = gn_map_get(&q->tokens, packet + len - NGTCP2_STATELESS_RESET_TOKENLEN);

    return found ? *found : NULL;
}

void gn_qconn_wake(struct gn_qengine_link *link)
{
    if (!gn_list_is_linked(&link->ready_node)) {
        gn_list_push_back(&link->q->ready, &link->ready_node);
    }
}

void gn_qconn_notify(struct gn_qengine_link *link, uint32_t bits)
{
    link->events |= bits;
    if (!gn_list_is_linked(&link->event_node)) {
        gn_list_push_back(&link->q->event_links, &link->event_node);
    }
}

/* ---- Creating a connection ---- */

static void fill_settings(struct gn_qengine_link *link, ngtcp2_settings *settings, ngtcp2_transport_params *params,
                          gn_time_us now)
{
    const struct gn_qengine_config *c = &link->q->config;

    ngtcp2_settings_default(settings);
    gn_qpath_init(link, settings);
    gn_compat_allow_late_frames(settings);
    settings->initial_ts = gn_qengine_ts(now);
    settings->max_window = c->conn_window;
    /* Disable ngtcp2's automatic growth of stream windows, because qwindow.c manages them. */
    settings->max_stream_window = 0;
    settings->handshake_timeout = c->handshake_timeout * NGTCP2_MICROSECONDS;
    settings->rand_ctx.native_handle = link->q;
    if (c->count_lost) {
        settings->qlog_write = qcallback_qlog;
    }
    ngtcp2_transport_params_default(params);
    params->initial_max_data = gn_min(c->conn_window_first, c->conn_window);
    params->initial_max_stream_data_bidi_local = gn_qwindow_share(c);
    params->initial_max_stream_data_bidi_remote = params->initial_max_stream_data_bidi_local;
    if (!link->small && !c->foreign) {
        /* Ask for several connection ids, because each migration attempt uses up one. */
        params->active_connection_id_limit = PATHS;
    }
    params->initial_max_streams_bidi = c->streams_max;
    params->initial_max_streams_uni = c->oneway_max;
    params->initial_max_stream_data_uni = gn_qwindow_share_oneway(c);
    params->max_datagram_frame_size = c->accepts_datagrams ? DATAGRAM_FRAME_MAX : 0;
    params->max_idle_timeout = c->idle_timeout * NGTCP2_MICROSECONDS;
    if (link->small) {
        /* Advertising this limit also stops the peer's path MTU discovery. */
        params->max_udp_payload_size = GN_QMTU_MIN;
    }
}

static ngtcp2_conn *get_conn(ngtcp2_crypto_conn_ref *ref)
{
    const struct gn_qengine_link *link = ref->user_data;

    return link->conn;
}

static enum gn_err new_link(struct gn_qengine *q, struct gn_qengine_link **out, bool inbound)
{
    struct gn_qengine_link *link = gn_alloc_zeroed(q->alloc, 1, sizeof *link);

    if (!link) {
        return GN_E_NO_MEMORY;
    }
    link->q = q;
    link->id = q->last_id + 1;
    link->inbound = inbound;
    gn_qheap_init(&link->heap, q->alloc, &q->held);
    link->ref = (ngtcp2_crypto_conn_ref){.get_conn = get_conn, .user_data = link};
    gn_map_init(&link->streams, q->alloc, sizeof(int64_t), sizeof(struct gn_qstream *), 0);
    gn_list_init(&link->sendable);
    gn_list_init(&link->blocked);
    gn_list_init(&link->event_streams);
    gn_list_init(&link->datagrams_out.list);
    gn_list_init(&link->datagrams_in.list);
    if (gn_map_set(&q->links, &link->id, &link) != GN_OK) {
        gn_alloc_free(q->alloc, link);
        return GN_E_NO_MEMORY;
    }
    q->last_id++;
    q->live++;
    *out = link;
    return GN_OK;
}

/* Completes the setup of an inbound or outbound connection after link->conn has been created. */
static enum gn_err start_conn(struct gn_qengine_link *link)
{
    const enum gn_err err = gn_qtls_open(link);

    if (err != GN_OK) {
        return err;
    }
    ngtcp2_conn_set_tls_native_handle(link->conn, link->session);
    if (link->q->config.keep_alive != 0) {
        ngtcp2_conn_set_keep_alive_timeout(link->conn, link->q->config.keep_alive * NGTCP2_MICROSECONDS);
    }
    gn_qtimer_rearm(link);
    gn_qconn_wake(link);
    return GN_OK;
}

/* Generates a connection id that this endpoint is not already using. */
static void own_id(struct gn_qengine *q, ngtcp2_cid *out)
{
    do {
        gn_qcid_make_own(&q->cid_keys, out, &q->rng);
    } while (gn_qconn_by_cid(q, out->data, out->datalen));
}

/* Generates the destination connection id for a client's first packet. Between ghostnet nodes, the id contains a
 * MAC. For standard QUIC (config.foreign), it is entirely random (RFC 9000 section 7.2). */
static void first_id(struct gn_qengine *q, ngtcp2_cid *out, const struct gn_id *peer)
{
    if (!q->config.foreign && q->config.hour) {
        gn_qcid_make_hidden(&q->cid_keys, out, &q->rng, peer->b, *q->config.hour);
        return;
    }
    if (!q->config.foreign) {
        gn_qcid_make_initial(&q->cid_keys, out, &q->rng);
        return;
    }
    memset(out, 0, sizeof *out);
    out->datalen = GN_QCID_INITIAL_LEN;
    gn_rng_bytes(&q->rng, out->data, out->datalen);
}

static enum gn_err set_target(struct gn_qengine_link *link, const struct gn_qconn_target *target)
{
    if (target->id) {
        link->peer = *target->id;
        return GN_OK;
    }
    const size_t len = strlen(target->host);

    link->host = gn_alloc_zeroed(link->q->alloc, 1, len + 1);
    if (!link->host) {
        return GN_E_NO_MEMORY;
    }
    memcpy(link->host, target->host, len);
    return GN_OK;
}

enum gn_err gn_qconn_dial(struct gn_qengine *q, struct gn_qengine_link **out, const struct gn_qconn_target *target,
                          const struct gn_addr *remote, const struct gn_addr *local, gn_time_us now)
{
    struct gn_qengine_link *link;
    struct gn_qaddr_path path;
    ngtcp2_callbacks callbacks;
    ngtcp2_settings settings;
    ngtcp2_transport_params params;
    ngtcp2_cid dcid;
    ngtcp2_cid scid;
    enum gn_err err = new_link(q, &link, false);

    if (err != GN_OK) {
        return err;
    }
    link->remote = *remote;
    link->local = link->given = link->last_given = *local;
    link->last_port = local->port;
    link->small = target->small;
    err = set_target(link, target);
    if (err != GN_OK) {
        goto fail;
    }
    gn_qaddr_path_set(&path, local, remote);
    first_id(q, &dcid, &link->peer);
    own_id(q, &scid);
    qcallback_fill(&callbacks, false);
    fill_settings(link, &settings, &params, now);
    q->creating = true;
    const int rv = ngtcp2_conn_client_new(&link->conn, &dcid, &scid, &path.path, NGTCP2_PROTO_VER_V1, &callbacks,
                                          &settings, &params, &link->heap.mem, link);
    q->creating = false;
    if (rv != 0) {
        link->conn = NULL;
        err = rv == NGTCP2_ERR_NOMEM ? GN_E_NO_MEMORY : GN_E_CRYPTO;
        goto fail;
    }
    if (!gn_qconn_add_cid(link, &scid)) {
        err = GN_E_NO_MEMORY;
        goto fail;
    }
    err = start_conn(link);
    if (err != GN_OK) {
        goto fail;
    }
    q->counters.dials++;
    *out = link;
    return GN_OK;
fail:
    gn_qend_forget(link);
    return err;
}

enum gn_err gn_qconn_accept(struct gn_qengine *q, struct gn_qengine_link **out, const struct gn_qconn_first *first,
                            const struct gn_udp_packet *packet, gn_time_us now)
{
    const ngtcp2_pkt_hd *hd = first->hd;
    struct gn_qengine_link *link;
    struct gn_qaddr_path path;
    ngtcp2_callbacks callbacks;
    ngtcp2_settings settings;
    ngtcp2_transport_params params;
    ngtcp2_cid scid;
    enum gn_err err = new_link(q, &link, true);

    if (err != GN_OK) {
        return err;
    }
    link->remote = packet->remote;
    link->local = packet->local;
    link->half_open = true;
    q->half_open++;
    gn_qaddr_path_set(&path, &link->local, &link->remote);
    own_id(q, &scid);
    qcallback_fill(&callbacks, true);
    fill_settings(link, &settings, &params, now);
    params.original_dcid = *first->original;
    params.original_dcid_present = 1;
    if (first->retried) {
        params.retry_scid = hd->dcid;
        params.retry_scid_present = 1;
        settings.token = hd->token;
        settings.tokenlen = hd->tokenlen;
        settings.token_type = NGTCP2_TOKEN_TYPE_RETRY;
    }
    params.stateless_reset_token_present = 1;
    (void)ngtcp2_crypto_generate_stateless_reset_token(params.stateless_reset_token, q->cid_keys.reset,
                                                       sizeof q->cid_keys.reset, &scid);
    q->creating = true;
    const int rv = ngtcp2_conn_server_new(&link->conn, &hd->scid, &scid, &path.path, hd->version, &callbacks, &settings,
                                          &params, &link->heap.mem, link);
    q->creating = false;
    if (rv != 0) {
        link->conn = NULL;
        err = rv == NGTCP2_ERR_NOMEM ? GN_E_NO_MEMORY : GN_E_CRYPTO;
        goto fail;
    }
    if (!gn_qconn_add_cid(link, &scid) || !gn_qconn_add_cid(link, &hd->dcid)) {
        err = GN_E_NO_MEMORY;
        goto fail;
    }
    err = start_conn(link);
    if (err != GN_OK) {
        goto fail;
    }
    q->counters.accepted++;
    *out = link;
    return GN_OK;
fail:
    gn_qend_forget(link);
    return err;
}
