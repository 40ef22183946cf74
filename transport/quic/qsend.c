#include "transport/quic/qsend.h"

#include <string.h>

#include "base/check.h"
#include "transport/budget/budget.h"
#include "transport/quic/qconn.h"
#include "transport/quic/qdatagram.h"
#include "transport/quic/qfinish.h"
#include "transport/quic/qpath.h"
#include "transport/quic/qreceive.h"
#include "transport/quic/qstream.h"
#include "transport/quic/qtimer.h"

/* This is less than GN_BUDGET_ASK_AGAIN, so that nothing is sent once the total allowance is used up. */
#define OVERDRAFT_MAX (GN_BUDGET_ASK_AGAIN / 2U)
#define VECTORS 8U
#define SEGMENTS_MAX 64U /* Maximum packets per batch, which is the limit of UDP_SEGMENT. */

/* One packet that ngtcp2 writes, with its path and ECN mark. */
struct packet {
    ngtcp2_path_storage ps;
    ngtcp2_pkt_info pi;
    uint8_t *data;
    size_t cap;
    struct gn_qpath_packet content;
};

static struct gn_qstream *next_stream(struct gn_qengine_link *link)
{
    struct gn_list_node *n = gn_list_first(&link->sendable);

    /* No stream can send while the connection's flow control window is exhausted. ngtcp2 has no callback for
     * MAX_DATA, but sending is tried again after every received packet. */
    if (!n || ngtcp2_conn_get_max_data_left(link->conn) == 0) {
        return NULL;
    }
    return GN_CONTAINER_OF(n, struct gn_qstream, send_node);
}

/* Returns true if the bandwidth budget allows new stream data. Retransmissions and control frames are always
 * allowed.
 *
 * A connection may overdraw the budget by the time that it has already waited. The connection that has waited longest
 * therefore sends first, and a bulk transfer cannot starve the others. The debt delays later data, so the average rate
 * holds. */
static bool may_send_streams(struct gn_qengine_link *link, gn_time_us now)
{
    struct gn_budget *budget = link->q->config.budget;

    if (!budget || gn_list_is_empty(&link->sendable)) {
        link->held_since = 0;
        return true;
    }
    const gn_time_us at = gn_budget_ready(budget, GN_BUDGET_UP, &link->peer, now);
    const gn_time_us since = link->held_since > 0 ? link->held_since : now;
    const gn_time_us turn = at - gn_time_min(gn_time_sub(at, since) / 2U, OVERDRAFT_MAX);

    link->held_since = turn > now ? since : 0;
    if (turn > now) {
        gn_qtimer_hold(link, turn);
    }
    return turn <= now;
}

/* Writes one packet with stream data. Returns its length, 0 if there is nothing to write, or a negative ngtcp2
 * error. */
static ngtcp2_ssize write_streams(struct gn_qengine_link *link, struct packet *p, bool allowed, ngtcp2_tstamp ts)
{
    const bool may = allowed && may_send_streams(link, link->q->now);

    p->cap = gn_qpath_packet_max(link, may ? next_stream(link) : NULL);
    for (;;) {
        struct gn_qstream *s = may ? next_stream(link) : NULL;
        ngtcp2_vec vectors[VECTORS];
        ngtcp2_ssize taken = -1;
        bool fin = false;
        size_t count = 0;
        uint32_t flags = NGTCP2_WRITE_STREAM_FLAG_NONE;

        if (s) {
            count = gn_qstream_gather(s, vectors, VECTORS, p->cap, &fin);
            flags = NGTCP2_WRITE_STREAM_FLAG_MORE | (fin ? NGTCP2_WRITE_STREAM_FLAG_FIN : 0);
        }
        const ngtcp2_ssize n = ngtcp2_conn_writev_stream(link->conn, &p->ps.path, &p->pi, p->data, p->cap, &taken,
                                                         flags, s ? s->id : -1, vectors, count, ts);

        if (s && taken >= 0) {
            size_t offered = 0;

            for (size_t i = 0; i < count; i++) {
                offered += vectors[i].len;
            }
            gn_qstream_sent(s, (size_t)taken, fin && (size_t)taken == offered);
            p->content.fresh += (size_t)taken;
            p->content.stream = taken > 0 ? s : p->content.stream;
        }
        switch (n) {
        case NGTCP2_ERR_WRITE_MORE:
            break;
        /* Block the stream until the peer's next packet, which may raise the flow control limit or carry
         * STOP_SENDING. */
        case NGTCP2_ERR_STREAM_DATA_BLOCKED:
            GN_CHECK(s != NULL);
            gn_list_remove(&s->send_node);
            gn_list_push_back(&link->blocked, &s->send_node);
            break;
        case NGTCP2_ERR_STREAM_SHUT_WR:
        case NGTCP2_ERR_STREAM_NOT_FOUND:
            GN_CHECK(s != NULL);
            gn_qstream_stopped(s, 0);
            break;
        default:
            return n;
        }
    }
}

/* Writes one packet with datagrams, and returns the same as write_streams. A datagram's id is its length, which the
 * congestion controller needs when the datagram is acknowledged or lost. */
static ngtcp2_ssize write_datagrams(struct gn_qengine_link *link, struct packet *p, ngtcp2_tstamp ts)
{
    ngtcp2_ssize n = NGTCP2_ERR_WRITE_MORE;

    p->cap = GN_QMTU_MIN;
    while (n == NGTCP2_ERR_WRITE_MORE) {
        struct gn_qengine_datagram *d = gn_qdatagram_peek(&link->datagrams_out);

        GN_CHECK(d != NULL);
        const uint32_t flags = link->datagrams_out.len > 1 ? NGTCP2_WRITE_DATAGRAM_FLAG_MORE : 0;
        const ngtcp2_vec vector = {.base = d->bytes, .len = d->len};
        int accepted = 0;

        n = ngtcp2_conn_writev_datagram(link->conn, &p->ps.path, &p->pi, p->data, p->cap, &accepted, flags, d->len,
                                        &vector, d->len > 0 ? 1 : 0, ts);
        if (accepted) {
            p->content.fresh += d->len + GN_QDATAGRAM_FRAME_OVERHEAD;
            link->is_datagrams_turn = false;
            gn_alloc_free(link->q->alloc, gn_qdatagram_take(&link->datagrams_out));
        }
    }
    return n;
}

/* Lets datagrams and streams take turns. Each uses the other's turn if that one has nothing to send. */
static ngtcp2_ssize write_datagrams_or_streams(struct gn_qengine_link *link, struct packet *p, ngtcp2_tstamp ts)
{
    if (!link->is_datagrams_turn && next_stream(link)) {
        const ngtcp2_ssize n = write_streams(link, p, true, ts);

        link->is_datagrams_turn = n > 0;
        if (n != 0) {
            return n;
        }
    }
    return write_datagrams(link, p, ts);
}

/* If a client offers data for the datagram that ends its handshake, conn_retry_early_payloadlen in ngtcp2 dequeues the
 * streams that have only MAX_STREAM_DATA, RESET_STREAM or STOP_SENDING to send. A widened stream would then stall
 * forever. The data follows in the next datagram, without waiting for the peer. */
static bool must_end_handshake_first(const struct gn_qengine_link *link)
{
    return link->has_stream_control && !link->inbound && !link->path.has_sent_connected;
}

/* Writes one packet. The packet carries new application data only if `allowed` is true. */
static ngtcp2_ssize write_packet(struct gn_qengine_link *link, struct packet *p, bool allowed, ngtcp2_tstamp ts)
{
    allowed = allowed && !must_end_handshake_first(link);
    ngtcp2_path_storage_zero(&p->ps);
    const bool has_datagrams = allowed && link->datagrams_out.len > 0;
    const ngtcp2_ssize n =
        has_datagrams ? write_datagrams_or_streams(link, p, ts) : write_streams(link, p, allowed, ts);

    if (link->path.uses_bbr) {
        p->pi.ecn = 0; /* The BBR controller cannot see ECN marks, so packets must not be ECN-capable (RFC 8311). */
    }
    return n;
}

static void train_of(struct gn_udp_train *out, const struct packet *p, size_t len)
{
    gn_qaddr_get(&out->local, &p->ps.path.local);
    gn_qaddr_get(&out->remote, &p->ps.path.remote);
    out->ecn = (uint8_t)(p->pi.ecn & 3U);
    out->segment = len;
    out->len = len;
}

/* Saves a packet for the next batch. If memory is exhausted, the packet is dropped and QUIC treats it as lost. */
static void stash_packet(struct gn_qengine *q, const struct packet *p, size_t len)
{
    if (!q->stash) {
        q->stash = gn_alloc_zeroed(q->alloc, 1, GN_QENGINE_PAYLOAD_MAX);
    }
    if (!q->stash) {
        return;
    }
    memcpy(q->stash, p->data, len);
    train_of(&q->stash_train, p, len);
}

/* Lets streams of equal urgency take turns, so that a long transfer does not delay a short response. */
static void rotate_streams(struct gn_qengine_link *link)
{
    struct gn_list_node *n = gn_list_pop_front(&link->sendable);

    if (n) {
        gn_qstream_enqueue(GN_CONTAINER_OF(n, struct gn_qstream, send_node));
    }
}

static size_t begin_train(struct gn_qengine_link *link)
{
    const ngtcp2_path *current = ngtcp2_conn_get_path(link->conn);
    struct gn_addr local, remote;

    gn_qaddr_get(&local, &current->local);
    gn_qaddr_get(&remote, &current->remote);
    gn_qpath_follow(link, &local, &remote);
    link->paced_until = 0;
    return gn_qpath_begin_train(link);
}

static bool has_data_to_send(const struct gn_qengine_link *link)
{
    return !gn_list_is_empty(&link->sendable) || link->datagrams_out.len > 0;
}

/* Suspends sending until an acknowledgement arrives or the pacer allows more. After a retransmission, ngtcp2 may
 * have further retransmissions, which wait only for the pacer and for a relay's limit. */
static void wait_for_controller(struct gn_qengine_link *link, bool retransmitted)
{
    const gn_time_us at = retransmitted
                              ? gn_time_max(gn_qbbr_resend_at(&link->path.bbr), gn_qlimit_send_at(&link->path.limit))
                          : has_data_to_send(link) ? gn_qpath_send_at(link)
                                                   : GN_TIME_NEVER;

    gn_list_remove(&link->ready_node);
    link->paced_until = at == GN_TIME_NEVER ? 0 : gn_time_max(at, link->q->now + 1);
}

/* Fills `buf` with a batch of packets from one connection. Returns the length, or 0 if there is nothing to send.
 * Stores ngtcp2's error, or 0, in `*rv`. */
static size_t fill_train(struct gn_qengine_link *link, struct gn_udp_train *out, uint8_t *buf, size_t cap, int *rv,
                         gn_time_us now)
{
    struct gn_qengine *q = link->q;
    const ngtcp2_tstamp ts = gn_qengine_ts(now);
    const size_t quantum = begin_train(link);
    ngtcp2_path_storage first;
    size_t len = 0;
    bool exhausted = false, retransmitted = false;

    *rv = 0;
    for (unsigned i = 0; i < SEGMENTS_MAX && cap - len >= link->path.mtu.max && (len == 0 || len < quantum); i++) {
        struct packet p = {.data = buf + len};
        const ngtcp2_ssize n = write_packet(link, &p, quantum > 0, ts);

        if (n <= 0) {
            *rv = (int)n;
            exhausted = true;
            gn_list_remove(&link->ready_node);
            break;
        }
        p.content.len = (size_t)n;
        retransmitted = gn_qpath_packet_sent(link, &p.content);
        q->counters.packets_out++;
        q->counters.bytes_out += (uint64_t)n;
        if (q->config.budget) {
            gn_budget_spend(q->config.budget, GN_BUDGET_UP, &link->peer, (uint64_t)n, now);
        }
        if (len == 0) {
            ngtcp2_path_storage_zero(&first);
            ngtcp2_path_copy(&first.path, &p.ps.path);
            train_of(out, &p, (size_t)n);
        } else if ((size_t)n > out->segment || p.pi.ecn != out->ecn || !ngtcp2_path_eq(&first.path, &p.ps.path)) {
            stash_packet(q, &p, (size_t)n);
            break;
        }
        len += (size_t)n;
        if ((size_t)n < out->segment || (size_t)n > link->path.mtu.size) {
            /* A short packet or an MTU probe must be the last packet of its batch. */
            break;
        }
    }
    gn_qpath_end_train(link, len, exhausted && quantum > 0);
    if (quantum == 0 && (exhausted || retransmitted)) {
        wait_for_controller(link, retransmitted);
    }
    if (len > 0 && quantum > 0) {
        rotate_streams(link);
    }
    return len;
}

/* Returns true if a connection that only receives waits for more packets before it acknowledges them. A peer that is
 * not a ghostnet node has an unknown congestion controller, and keeps the standard rate. */
static bool delay_acknowledgement(struct gn_qengine_link *link, gn_time_us now)
{
    const gn_time_us due = gn_qack_due(&link->path.ack, link->path.bbr.min_rtt);

    if (due <= now || has_data_to_send(link) || link->q->config.foreign) {
        return false;
    }
    gn_list_remove(&link->ready_node);
    gn_qtimer_set(link, due); /* The other timers wait too, because ngtcp2 clears some only when it writes. */
    return true;
}

/* Builds the connection's next batch of packets. Returns true if `*out` describes a batch. */
static bool send_link(struct gn_qengine_link *link, struct gn_udp_train *out, uint8_t *buf, size_t cap, gn_time_us now)
{
    enum gn_err err = GN_OK;
    int rv = 0;

    if (link->state == GN_QENGINE_CLOSING) {
        gn_list_remove(&link->ready_node);
        gn_qtimer_set(link, link->deadline);
        if (!link->close_due || link->close_len > cap) {
            return false;
        }
        link->close_due = false;
        memcpy(buf, link->close_packet, link->close_len);
        *out = (struct gn_udp_train){
            .local = link->local, .remote = link->remote, .len = link->close_len, .segment = link->close_len};
        link->q->counters.packets_out++;
        link->q->counters.bytes_out += link->close_len;
        return true;
    }
    GN_CHECK(link->state == GN_QENGINE_LIVE);
    if (delay_acknowledgement(link, now)) {
        return false;
    }
    const size_t len = fill_train(link, out, buf, cap, &rv, now);

    out->len = len;
    if (rv < 0) {
        gn_qend_by(link, rv, now);
    } else if (link->finish && gn_qfinish_is_due(link, &err)) {
        gn_qend_finished(link, err, now);
    } else {
        gn_qtimer_rearm(link);
        if (gn_list_is_linked(&link->ready_node)) { /* The connection has more to send, so queue it after the others. */
            gn_list_move_back(&link->q->ready, &link->ready_node);
        }
    }
    return len > 0;
}

static bool send_reply(struct gn_qengine *q, struct gn_udp_train *out, uint8_t *buf)
{
    struct gn_list_node *n = gn_list_pop_front(&q->replies);

    if (!n) {
        return false;
    }
    struct gn_qreceive_reply *r = GN_CONTAINER_OF(n, struct gn_qreceive_reply, node);

    q->replies_len--;
    *out = r->train;
    memcpy(buf, r->bytes, r->train.len);
    q->counters.packets_out++;
    q->counters.bytes_out += r->train.len;
    gn_alloc_free(q->alloc, r);
    return true;
}

bool gn_qsend_train(struct gn_qengine *q, struct gn_udp_train *out, uint8_t *buf, size_t cap, gn_time_us now)
{
    struct gn_list_node *n;

    GN_CHECK(cap >= GN_QENGINE_TRAIN_MIN);
    *out = (struct gn_udp_train){0};
    if (q->stash_train.len > 0) {
        *out = q->stash_train;
        memcpy(buf, q->stash, q->stash_train.len);
        q->stash_train.len = 0;
        return true;
    }
    if (send_reply(q, out, buf)) {
        return true;
    }
    while ((n = gn_list_first(&q->ready)) != NULL) {
        if (send_link(GN_CONTAINER_OF(n, struct gn_qengine_link, ready_node), out, buf, cap, now)) {
            return true;
        }
    }
    return false;
}
