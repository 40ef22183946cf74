/* sim/models/gossip/publishers.h - nodes that publish to a topic without subscribing, as a fleet reports to a
 * collector.
 *
 * This is the stand-in for the posts of node/topics. A publisher joins the topic, publishes when it has a neighbour or
 * has waited in vain for one, and leaves the topic later.
 */
#ifndef GN_SIM_MODELS_GOSSIP_PUBLISHERS_H
#define GN_SIM_MODELS_GOSSIP_PUBLISHERS_H

#include "sim/models/gossip/net.h"

#define GN_GPUBLISHERS_WAIT GN_SECONDS(4) /* The longest wait for a first neighbour, as in node/topics. */

struct gn_gpublishers_config {
    uint64_t seed;
    uint32_t first, count; /* The range of the publishers' indexes. They must be running from the first round on. */
    uint32_t bytes;        /* Size of a message. */
    gn_time_us from, until, every; /* The times of the rounds. Each publisher has one message per round. */
    gn_time_us spread;             /* A publisher starts its round after a random delay of up to this time. */
    gn_time_us stay;               /* How long a publisher remains in the topic after its message. */
};

struct gn_gpublishers;

/* Borrows `net` until gn_gpublishers_free. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gpublishers_new(struct gn_gpublishers **out, struct gn_gnet *net,
                                             const struct gn_gpublishers_config *config);
void gn_gpublishers_free(struct gn_gpublishers *p);
/* Works like gn_gnet_run, and lets the publishers act in the meantime. */
GN_MUST_CHECK enum gn_err gn_gpublishers_run(struct gn_gpublishers *p, gn_time_us until);

#endif
