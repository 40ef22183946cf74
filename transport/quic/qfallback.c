/* transport/quic/qfallback.c - tracks which earlier network paths ngtcp2 may fall back to while it validates a
 * client's new path. */
#include "transport/quic/qfallback.h"

#include "transport/quic/qaddr.h"

/* QUIC path validation takes at most three probe timeouts (PTO). One more PTO and one second are added as a safety
 * margin. */
#define VALIDATION_PTOS 4U
#define VALIDATION_MARGIN GN_SECONDS(1)
/* The timeout of a validation starts only when its first challenge can be sent, which an outage can delay. The recorded
 * fallback path is therefore avoided for this much longer, unless ngtcp2 is seen to drop it. */
#define LATE_VALIDATION GN_SECONDS(15)

static gn_time_us current_pto(const struct gn_quic_link *link)
{
    return ngtcp2_conn_get_pto(link->conn) / NGTCP2_MICROSECONDS;
}

static bool arrived_on(const struct gn_udp_packet *packet, const struct gn_addr *local, const struct gn_addr *remote)
{
    return gn_addr_eq(&packet->remote, remote) && gn_addr_eq(&packet->local, local);
}

static bool may_still_validate(const struct gn_quic_link *link)
{
    return link->fallback.until != 0 && link->q->now < gn_time_add(link->fallback.until, LATE_VALIDATION);
}

void gn_qfallback_choose(struct gn_quic_link *link, struct gn_addr *local, struct gn_addr *remote,
                         const struct gn_udp_packet *packet)
{
    struct gn_quic_fallback *f = &link->fallback;
    const ngtcp2_path *current = ngtcp2_conn_get_path(link->conn);

    gn_qaddr_get(local, &current->local);
    gn_qaddr_get(remote, &current->remote);
    if (arrived_on(packet, local, remote) || (may_still_validate(link) && arrived_on(packet, &f->local, &f->remote))) {
        return;
    }
    const bool is_validated = gn_addr_eq(remote, &link->remote) && gn_addr_eq(local, &link->local);

    if (is_validated && link->q->now >= f->until) {
        /* No path validation is running, but this packet may start one. Record the current path, because ngtcp2
         * would keep it as its fallback. */
        *f = (struct gn_quic_fallback){.local = *local, .remote = *remote, .pto = current_pto(link)};
    } else if (f->paths > 1 || arrived_on(packet, &f->local, &f->remote) ||
               arrived_on(packet, &link->local, &link->remote)) {
        return;
    }
    *local = packet->local;
    *remote = packet->remote;
}

/* Extends the period in which ngtcp2 may still have a fallback path. If the first PATH_CHALLENGE was sent in a small
 * packet, ngtcp2 reports success, but then validates the path a second time and keeps the fallback path until that
 * finishes. If the client migrates again during that time, the same fallback path is kept. */
void gn_qfallback_validated(struct gn_quic_link *link)
{
    struct gn_quic_fallback *f = &link->fallback;
    const ngtcp2_path *current = ngtcp2_conn_get_path(link->conn);
    struct gn_addr local, remote;

    gn_qaddr_get(&local, &current->local);
    gn_qaddr_get(&remote, &current->remote);
    f->paths += !gn_addr_eq(&remote, &link->remote) || !gn_addr_eq(&local, &link->local);
    f->pto = gn_time_max(f->pto, current_pto(link));
    f->until = gn_time_add(link->q->now, VALIDATION_PTOS * f->pto + VALIDATION_MARGIN);
}

/* Detects that ngtcp2 has dropped its fallback path. ngtcp2 sends a PATH_CHALLENGE on that old path when validation
 * of the new path is completely finished. */
void gn_qfallback_sent(struct gn_quic_link *link, const ngtcp2_path *path)
{
    struct gn_quic_fallback *f = &link->fallback;
    struct gn_qaddr_path earlier;

    if (!may_still_validate(link) || f->paths != 1) {
        return;
    }
    gn_qaddr_path_set(&earlier, &f->local, &f->remote);
    if (ngtcp2_path_eq(path, &earlier.path) && !ngtcp2_path_eq(path, ngtcp2_conn_get_path(link->conn))) {
        f->until = 0;
    }
}
