#include "transport/quic/qpath.h"

/* Upper bound on the bytes in a packet that headers, an acknowledgement and control frames use. Any further bytes
 * are either new data or a retransmission. */
#define PACKET_OVERHEAD_MAX 200U
/* Number of packets' worth of data that must be queued before an MTU probe is sent. The packets after the probe then
 * reveal its loss without a timeout. */
#define PROBE_BACKLOG 4U
/* On loopback, one acknowledgement is sent for this many packets, because with 16 KiB packets each acknowledgement
 * wakes the sender. ngtcp2 still acknowledges a smaller number after an eighth of a round trip, so small exchanges
 * are not delayed. */
#define LOOPBACK_ACK_EVERY 8U
/* ngtcp2's smallest congestion window holds two packets of the declared size. Declaring a multiple of the real size
 * lets that window hold enough packets for an acknowledgement, which would otherwise wait for its timer. */
#define LOOPBACK_SIZE_FACTOR (LOOPBACK_ACK_EVERY / 2U)
/* ngtcp2 does not repeat a lost PING, so further PINGs must distinguish that loss from a path that works one way. */
#define ONE_WAY_KEEP_ALIVE GN_MS(500)

static bool has_large_loopback_packets(const struct gn_qengine_link *link)
{
    const struct gn_qengine_config *c = &link->q->config;

    return c->loopback_payload > GN_QENGINE_PAYLOAD && gn_addr_is_loopback(&link->remote) && !c->foreign;
}

static gn_time_us probe_timeout(const struct gn_qengine_link *link)
{
    return ngtcp2_conn_get_pto(link->conn) / NGTCP2_MICROSECONDS;
}

void gn_qpath_init(struct gn_qengine_link *link, ngtcp2_settings *settings)
{
    const struct gn_qengine_config *c = &link->q->config;
    struct gn_qengine_path *p = &link->path;

    if (has_large_loopback_packets(link)) {
        /* Loopback needs no MTU discovery, and large packets take a third of the CPU time per byte. */
        gn_qmtu_init(&p->mtu, c->loopback_payload, c->loopback_payload);
        settings->ack_thresh = LOOPBACK_ACK_EVERY;
    } else {
        gn_qmtu_init(&p->mtu, GN_QMTU_MIN, GN_QENGINE_PAYLOAD);
    }
    settings->no_pmtud = !(GN_COMPAT_SERVER_NEEDS_PMTUD && link->inbound);
    settings->no_tx_udp_payload_size_shaping = 1;
    settings->max_tx_udp_payload_size = p->mtu.max * (has_large_loopback_packets(link) ? LOOPBACK_SIZE_FACTOR : 1U);
    settings->cc_algo = NGTCP2_CC_ALGO_CUBIC;
    p->local = link->local;
    p->remote = link->remote;
    p->uses_bbr = c->cc == GN_QENGINE_CC_BBR || (c->cc == GN_QENGINE_CC_AUTO && !gn_addr_is_loopback(&link->remote));
    if (p->uses_bbr) {
        gn_qbbr_init(&p->bbr);
        gn_compat_lift_window(settings);
    }
}

void gn_qpath_connected(struct gn_qengine_link *link)
{
    if (GN_COMPAT_SERVER_NEEDS_PMTUD && link->inbound) {
        link->path.peer_payload_max = ngtcp2_conn_get_remote_transport_params(link->conn)->max_udp_payload_size;
        gn_qpath_begin_read(link);
    }
}

/* Before version 1.12, a server must not set no_pmtud. If a client returns to its earlier path during a path
 * validation, ngtcp2 starts its MTU discovery regardless, and aborts the process if that setting is on. The discovery
 * must not run either, because qmtu.c chooses the size of the packets.
 *
 * A server's discovery starts only while a packet is read, and it ends immediately if the peer accepts no more than
 * 1,200 bytes. The peer's limit is therefore lowered during each read. ngtcp2's only other use of the limit is to size
 * the packets that it writes. */
void gn_qpath_begin_read(struct gn_qengine_link *link)
{
    if (link->path.peer_payload_max > 0) {
        gn_compat_set_peer_payload_max(link->conn, GN_QMTU_MIN);
    }
}

void gn_qpath_end_read(struct gn_qengine_link *link)
{
    if (link->path.peer_payload_max > 0) {
        gn_compat_set_peer_payload_max(link->conn, link->path.peer_payload_max);
    }
}

void gn_qpath_follow(struct gn_qengine_link *link, const struct gn_addr *local, const struct gn_addr *remote)
{
    struct gn_qengine_path *p = &link->path;

    /* If only the peer's port has changed, this is a NAT rebinding and the path's state is kept (RFC 9000 section
     * 9.4). */
    if (gn_addr_same_ip(remote, &p->remote) &&
        (link->inbound ? gn_addr_same_ip(local, &p->local) : gn_addr_eq(local, &p->local))) {
        return;
    }
    p->local = *local;
    p->remote = *remote;
    gn_qmtu_init(&p->mtu, GN_QMTU_MIN, gn_addr_is_loopback(remote) ? p->mtu.max : GN_QENGINE_PAYLOAD);
    gn_qbbr_init(&p->bbr);
    p->limit = (struct gn_qlimit){0};
    p->ack = (struct gn_qack){0};
    p->in_flight = 0;
}

void gn_qpath_update(struct gn_qengine_link *link, bool received)
{
    struct gn_qengine_path *p = &link->path;
    ngtcp2_conn_info info;

    if (!p->uses_bbr) {
        return;
    }
    ngtcp2_conn_get_conn_info(link->conn, &info);
    if (info.bytes_in_flight < p->in_flight) {
        const bool measured = received && info.min_rtt != UINT64_MAX;

        p->in_flight = info.bytes_in_flight;
        gn_qbbr_settled(&p->bbr, p->in_flight, measured ? gn_time_max(info.latest_rtt / NGTCP2_MICROSECONDS, 1) : 0,
                        link->q->now);
    }
}

uint64_t gn_qpath_in_flight(const struct gn_qengine_link *link)
{
    ngtcp2_conn_info info;

    ngtcp2_conn_get_conn_info(link->conn, &info);
    return info.bytes_in_flight;
}

void gn_qpath_apply_keep_alive(struct gn_qengine_link *link)
{
    ngtcp2_conn_set_keep_alive_timeout(link->conn, (link->is_one_way ? ONE_WAY_KEEP_ALIVE : link->keep_alive) *
                                                       NGTCP2_MICROSECONDS);
}

/* After a VPN or a second interface has taken over the default route, the peer's packets still arrive on the old path,
 * although the peer's router drops this node's packets. */
void gn_qpath_heard(struct gn_qengine_link *link, uint64_t in_flight, gn_time_us now)
{
    if (in_flight == 0 || link->q->config.foreign || !link->connected || gn_qpath_in_flight(link) < in_flight) {
        link->awaited_at = 0;
    }
    const bool is_one_way = link->awaited_at > 0 && gn_time_sub(now, link->awaited_at) > probe_timeout(link);

    if (!is_one_way) {
        link->heard_at = now;
    }
    if (is_one_way != link->is_one_way) {
        link->is_one_way = is_one_way;
        gn_qpath_apply_keep_alive(link);
    }
}

gn_time_us gn_qpath_send_at(const struct gn_qengine_link *link)
{
    const struct gn_qengine_path *p = &link->path;

    if (!p->uses_bbr || !link->connected) {
        return 0;
    }
    if (p->in_flight >= gn_compat_packets_in_flight_max() * p->mtu.size) {
        return GN_TIME_NEVER;
    }
    return gn_time_max(gn_qbbr_send_at(&p->bbr), gn_qlimit_send_at(&p->limit));
}

size_t gn_qpath_begin_train(struct gn_qengine_link *link)
{
    struct gn_qengine_path *p = &link->path;
    const size_t size = p->mtu.size;

    if (gn_qmtu_check(&p->mtu, probe_timeout(link), link->q->now)) {
        GN_LOG(link->q->config.log, GN_LOG_DEBUG, "quic.mtu.lowered", GN_F_ADDR("addr", &p->remote),
               GN_F_U64("from", size));
    }
    gn_qpath_update(link, false);
    p->retransmitted = 0;
    if (!p->uses_bbr) {
        return ngtcp2_conn_get_send_quantum(link->conn);
    }
    if (!link->connected) {
        return SIZE_MAX; /* A handshake has only a few packets, so they are sent without congestion control. */
    }
    if (p->limit.rate == 0 && link->q->lookup_limit && gn_addr_is_relayed(&p->remote)) {
        link->q->lookup_limit(link->q->lookup_limit_owner, &p->limit, &p->remote, link->q->now);
    }
    return gn_qpath_send_at(link) <= link->q->now ? (size_t)gn_qbbr_burst(&p->bbr) : 0;
}

/* Returns the stream with the most unacknowledged bytes, or NULL. Retransmissions are attributed to that stream,
 * because ngtcp2 does not report which stream they belong to. */
static const struct gn_qstream *stream_with_most_unacked(const struct gn_qengine_link *link)
{
    const struct gn_qstream *best = NULL;
    uint32_t cursor = 0;
    void *value = NULL;

    while (gn_map_next(&link->streams, &cursor, NULL, &value)) {
        const struct gn_qstream *s = *(struct gn_qstream **)value;

        if (!s->out_over && s->sent > s->acked && (!best || s->sent - s->acked > best->sent - best->acked)) {
            best = s;
        }
    }
    return best;
}

size_t gn_qpath_packet_max(const struct gn_qengine_link *link, const struct gn_qstream *stream)
{
    const struct gn_qmtu *m = &link->path.mtu;
    const size_t probe = stream && link->connected && !link->small ? gn_qmtu_probe_due(m, link->q->now) : 0;

    /* ngtcp2 pads a datagram with an Initial packet to the full size, which is 16 KiB on loopback. */
    if (!link->path.has_sent_connected && m->size > GN_QMTU_MIN) {
        return GN_QMTU_MIN;
    }
    /* ngtcp2 pads PATH_CHALLENGE and PATH_RESPONSE to the full packet size. Only stream data reveals that the MTU has
     * dropped, so a connection without any uses the minimum size. Otherwise path validation could fail forever. */
    if (!stream && link->connected && m->size > GN_QMTU_MIN && m->watched.len == 0 && !stream_with_most_unacked(link)) {
        return GN_QMTU_MIN;
    }
    return probe > 0 && stream->queued - stream->sent >= PROBE_BACKLOG * probe ? probe : m->size;
}

bool gn_qpath_packet_sent(struct gn_qengine_link *link, const struct gn_qpath_packet *packet)
{
    struct gn_qengine_path *p = &link->path;
    const bool retransmits = link->connected && packet->len > packet->fresh + PACKET_OVERHEAD_MAX;

    p->has_sent_connected = link->connected;
    gn_qack_sent(&p->ack, link->q->now);
    if (link->connected && gn_qmtu_wants(&p->mtu, packet->len)) {
        const struct gn_qstream *s = packet->stream ? packet->stream : stream_with_most_unacked(link);

        if (s) {
            gn_qmtu_sent(&p->mtu, &(struct gn_qmtu_packet){
                                      .len = packet->len, .stream = s->id, .end = s->sent, .since = link->q->now});
        }
    }
    if (retransmits) {
        p->retransmitted += packet->len - packet->fresh;
        gn_qmtu_retransmitted(&p->mtu, probe_timeout(link), link->q->now);
    }
    return retransmits;
}

void gn_qpath_end_train(struct gn_qengine_link *link, size_t len, bool exhausted)
{
    struct gn_qengine_path *p = &link->path;
    ngtcp2_conn_info info;

    if (len > 0 && link->awaited_at == 0 && gn_qpath_in_flight(link) > 0) {
        link->awaited_at = link->q->now;
    }
    if (!p->uses_bbr) {
        /* On loopback, the round trip measures only how long both event loops were busy. Pacing by it would keep the
         * sender idle after each long callback. */
        if (len > 0 && link->q->config.cc != GN_QENGINE_CC_AUTO) {
            ngtcp2_conn_update_pkt_tx_time(link->conn, gn_qengine_ts(link->q->now));
        }
        return;
    }
    gn_qlimit_sent(&p->limit, len, link->q->now);
    ngtcp2_conn_get_conn_info(link->conn, &info);
    if (info.bytes_in_flight > p->in_flight) {
        const uint64_t added = info.bytes_in_flight - p->in_flight;

        gn_qbbr_sent(&p->bbr, added, p->retransmitted < added ? p->retransmitted : added, link->q->now);
        p->in_flight = info.bytes_in_flight;
    }
    if (exhausted) {
        gn_qbbr_app_limited(&p->bbr);
    }
}
