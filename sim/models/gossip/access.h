/* sim/models/gossip/access.h - the access link of a topic's member, which delays the frames of its streams.
 *
 * Streams are reliable and ordered, so no frame is dropped. A lost packet stalls its stream until the retransmission.
 * Congestion control is not modelled, and the queues have no limit.
 */
#ifndef GN_SIM_MODELS_GOSSIP_ACCESS_H
#define GN_SIM_MODELS_GOSSIP_ACCESS_H

#include "sim/models/gossip/net.h"

#define GN_GACCESS_STALLS 8U /* Streams that can be stalled separately. A further loss stalls the whole uplink. */

/* A zeroed struct is an idle link. */
struct gn_gaccess {
    gn_time_us up_free, down_free; /* When the queues will be empty. */
    struct {
        gn_time_us until;
        uint32_t to;
    } stalls[GN_GACCESS_STALLS];
};

struct gn_gaccess_frame {
    uint32_t to, bytes;
    gn_time_us now, rtt;
    uint64_t draw; /* The random number that decides the losses. */
};

/* Returns the time at which a frame has left the sender for the last time, and adds its lost packets to *lost. */
gn_time_us gn_gaccess_send(struct gn_gaccess *a, uint64_t *lost, const struct gn_gnet_link *link,
                           const struct gn_gaccess_frame *frame);
/* Returns the time at which a frame that arrives at `now` has passed the downlink, whose rate must be positive. */
gn_time_us gn_gaccess_receive(struct gn_gaccess *a, const struct gn_gnet_link *link, uint32_t bytes, gn_time_us now);

#endif
