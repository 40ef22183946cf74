/* sim/models/gossip/access.c - computes the delays that bandwidth and packet loss add to a frame. */
#include "sim/models/gossip/access.h"

#include "sim/engine/draw.h"
#include "sim/testbed/path.h"

#define PACKET_PAYLOAD 1200U
#define PACKET_OVERHEAD 64U /* The headers of IPv4, UDP and QUIC, and the authentication tag. */
#define ACK_DELAY GN_MS(25) /* QUIC's default max_ack_delay, which is part of the probe timeout (RFC 9002, 6.2.1). */
#define RETRANSMISSIONS_MAX 10U /* A packet gets through after this many losses. */

static uint32_t count_packets(uint32_t bytes)
{
    return (bytes + PACKET_PAYLOAD - 1U) / PACKET_PAYLOAD;
}

static gn_time_us pass_queue(gn_time_us *free_at, uint32_t kbit, uint32_t bytes, gn_time_us now)
{
    return kbit > 0 ? gn_path_queue(free_at, kbit, 0, bytes + count_packets(bytes) * PACKET_OVERHEAD, true, now)
                    : gn_time_max(*free_at, now);
}

/* Returns the delay that retransmissions add to a frame. The timeout doubles after each loss of the same packet. */
static gn_time_us draw_loss_delay(uint64_t *lost, uint32_t loss_ppm, const struct gn_gaccess_frame *frame)
{
    uint64_t draw = frame->draw;
    unsigned most = 0;

    for (uint32_t i = 0; loss_ppm > 0 && i < count_packets(frame->bytes); i++) {
        unsigned losses = 0;
        while (losses < RETRANSMISSIONS_MAX && gn_draw_hit(gn_draw_mix(++draw), loss_ppm))
            losses++;
        *lost += losses;
        most = losses > most ? losses : most;
    }
    return (frame->rtt + ACK_DELAY) * ((UINT64_C(1) << most) - 1U);
}

gn_time_us gn_gaccess_send(struct gn_gaccess *a, uint64_t *lost, const struct gn_gnet_link *link,
                           const struct gn_gaccess_frame *frame)
{
    const gn_time_us first = pass_queue(&a->up_free, link->up_kbit, frame->bytes, frame->now);
    const gn_time_us last = first + draw_loss_delay(lost, link->loss_ppm, frame);
    unsigned unused = GN_GACCESS_STALLS;

    for (unsigned i = 0; i < GN_GACCESS_STALLS; i++) {
        if (a->stalls[i].until <= first) {
            unused = i;
        } else if (a->stalls[i].to == frame->to) {
            a->stalls[i].until = gn_time_max(a->stalls[i].until, last);
            return a->stalls[i].until;
        }
    }
    if (last > first && unused < GN_GACCESS_STALLS) {
        a->stalls[unused].to = frame->to;
        a->stalls[unused].until = last;
    } else if (last > first) {
        a->up_free = last;
    }
    return last;
}

gn_time_us gn_gaccess_receive(struct gn_gaccess *a, const struct gn_gnet_link *link, uint32_t bytes, gn_time_us now)
{
    return pass_queue(&a->down_free, link->down_kbit, bytes, now);
}
