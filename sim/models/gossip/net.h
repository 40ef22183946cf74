/* sim/models/gossip/net.h - simulates one topic, with the real gossip engine on every member and measured latencies.
 *
 * This model is separate from the DHT simulation in sim/testbed, so that 10,000 members can run on one core. A simple
 * directory stands in for the DHT's provider records. It keeps the newest GN_GNET_RECORDS records, and lists crashed
 * members until their records expire.
 */
#ifndef GN_SIM_MODELS_GOSSIP_NET_H
#define GN_SIM_MODELS_GOSSIP_NET_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"
#include "overlay/gossip/gossip.h"

#define GN_GNET_PLACES_MAX 200000U
#define GN_GNET_RECORDS 500U /* Maximum number of provider records for the topic. */
#define GN_GNET_RECORD_TTL GN_HOURS(1)

enum gn_gnet_kind {
    GN_GNET_HONEST,
    GN_GNET_SILENCER,  /* Follows the protocol, but never forwards or announces a message. */
    GN_GNET_MALICIOUS, /* Announces messages that do not exist, and alters the messages that it forwards. */
    GN_GNET_PUBLISHER, /* Is honest, but does not subscribe. It is a member only between gn_gnet_set_joined calls. */
};

/* The access link of every member. Zero disables a fault. */
struct gn_gnet_link {
    uint32_t loss_ppm; /* Probability that a packet is lost. The stream then stalls until it is retransmitted. */
    uint32_t up_kbit, down_kbit;
};

struct gn_gnet_config {
    struct gn_gnet_link link;
    uint64_t seed;
    uint32_t places;
    uint64_t memory_max; /* Memory limit in bytes, or 0 for no limit. */
};

/* A published message and its delivery status. */
struct gn_gnet_message {
    uint64_t id;
    gn_time_us at;
    uint32_t from;
    uint32_t hops;
    gn_time_us last;    /* Time at which the message was most recently delivered to a member. */
    uint8_t *receivers; /* Bitmap of the members that have received the message, by member index. */
};

struct gn_gnet_totals {
    uint64_t events, bytes, frames;
    /* `forged` counts delivered messages that no member published, and must be 0. */
    uint64_t received, duplicates, delivered, forged;
    uint64_t twice; /* Repeated deliveries of a message to the same member. Must be 0. */
    uint64_t searches, banned;
    uint64_t retransmitted; /* Packets that were lost and sent again. */
};

struct gn_gnet;

GN_MUST_CHECK enum gn_err gn_gnet_new(struct gn_gnet **out, const struct gn_gnet_config *config);
void gn_gnet_free(struct gn_gnet *n);
/* Starts a new member at the index `place`, which must be unoccupied. */
GN_MUST_CHECK enum gn_err gn_gnet_start(struct gn_gnet *n, uint32_t place, enum gn_gnet_kind kind);
/* Crashes a member without notifying its neighbours. */
void gn_gnet_stop(struct gn_gnet *n, uint32_t place);
/* Makes a running GN_GNET_PUBLISHER join or leave the topic. */
GN_MUST_CHECK enum gn_err gn_gnet_set_joined(struct gn_gnet *n, uint32_t place, bool joined);
/* Lists a member in the directory for the time `ttl`. Subscribers are listed without this call. */
void gn_gnet_announce(struct gn_gnet *n, uint32_t place, gn_time_us ttl);
bool gn_gnet_has_neighbour(const struct gn_gnet *n, uint32_t place);
/* Starts or ends a partition between the members with odd indexes and those with even indexes. */
void gn_gnet_cut(struct gn_gnet *n, bool cut);
/* Makes the member with index `place` publish a message of `len` bytes. */
GN_MUST_CHECK enum gn_err gn_gnet_publish(struct gn_gnet *n, uint32_t place, size_t len);
/* Processes all events up to `until`. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gnet_run(struct gn_gnet *n, gn_time_us until);

gn_time_us gn_gnet_now(const struct gn_gnet *n);
/* Returns the start time of the member with index `place`, or GN_TIME_NEVER unless it is a running, honest subscriber.
 */
gn_time_us gn_gnet_since(const struct gn_gnet *n, uint32_t place);
const struct gn_gossip *gn_gnet_engine(const struct gn_gnet *n, uint32_t place);
/* Returns all published messages. The array is valid until the next message is published. */
const struct gn_gnet_message *gn_gnet_messages(const struct gn_gnet *n, size_t *len);
bool gn_gnet_has(const struct gn_gnet_message *m, uint32_t place);
/* Checks whether the topic is connected. Stores the number of honest members in *up. Stores in *reached how many of
 * them can be reached from the first member over two-way neighbour links. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gnet_connected(const struct gn_gnet *n, uint32_t *reached, uint32_t *up);
/* Returns the number of one-sided links, where a member lists a neighbour that does not list it in return. Stores
 * the total number of neighbour entries in *links. */
uint32_t gn_gnet_asymmetric(const struct gn_gnet *n, uint32_t *links);
void gn_gnet_totals(const struct gn_gnet *n, struct gn_gnet_totals *out);
uint64_t gn_gnet_hash(const struct gn_gnet *n);
uint64_t gn_gnet_bytes_most(const struct gn_gnet *n);

#endif
