#include "transport/quic/qdatagram.h"

#include <string.h>

#include "base/minmax.h"

/* The longest short header and the authentication tag. */
#define PACKET_OVERHEAD (1U + NGTCP2_MAX_CIDLEN + 4U + 16U)

/* Only stream data probes the MTU. The limit therefore follows from the smallest MTU, and never shrinks. */
size_t gn_qdatagram_max(const struct gn_qengine_link *link)
{
    const uint64_t peer_max =
        link->connected ? ngtcp2_conn_get_remote_transport_params(link->conn)->max_datagram_frame_size : 0;
    const size_t frame_max = (size_t)gn_min(peer_max, GN_QMTU_MIN - PACKET_OVERHEAD);

    return frame_max > GN_QDATAGRAM_FRAME_OVERHEAD ? frame_max - GN_QDATAGRAM_FRAME_OVERHEAD : 0;
}

bool gn_qdatagram_push(struct gn_qengine_datagrams *queue, const struct gn_alloc *alloc, struct gn_slice data,
                       uint32_t len_max)
{
    struct gn_qengine_datagram *d = gn_alloc_resize(alloc, NULL, sizeof *d + data.len);

    if (!d) {
        return false;
    }
    *d = (struct gn_qengine_datagram){.len = data.len};
    if (data.len > 0) {
        memcpy(d->bytes, data.data, data.len);
    }
    if (queue->len == len_max) {
        gn_alloc_free(alloc, gn_qdatagram_take(queue));
    }
    gn_list_push_back(&queue->list, &d->node);
    queue->len++;
    return true;
}

struct gn_qengine_datagram *gn_qdatagram_peek(const struct gn_qengine_datagrams *queue)
{
    struct gn_list_node *n = gn_list_first(&queue->list);

    return n ? GN_CONTAINER_OF(n, struct gn_qengine_datagram, node) : NULL;
}

struct gn_qengine_datagram *gn_qdatagram_take(struct gn_qengine_datagrams *queue)
{
    struct gn_qengine_datagram *d = gn_qdatagram_peek(queue);

    if (d) {
        gn_list_remove(&d->node);
        queue->len--;
    }
    return d;
}

void gn_qdatagram_clear(struct gn_qengine_datagrams *queue, const struct gn_alloc *alloc)
{
    while (queue->len > 0) {
        gn_alloc_free(alloc, gn_qdatagram_take(queue));
    }
}
