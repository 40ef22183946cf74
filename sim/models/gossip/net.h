/* sim/models/gossip/net.h - a topic under virtual time: the production engine at every place, streams with measured
 * latencies.
 *
 * Life: gn_gnet_new .. gn_gnet_free. Threads: one owner. Purity: pure; everything follows from the configuration.
 *
 * Apart from the world of the DHT (sim/world), so that 10,000 members of one topic run on one core: their searches are
 * answered by a directory that behaves as provider records do. It names members that have crashed until their record
 * expires, and knows the newest GN_GNET_RECORDS only.
 */
#ifndef GN_SIM_MODELS_GOSSIP_NET_H
#define GN_SIM_MODELS_GOSSIP_NET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"
#include "overlay/gossip/gossip.h"

#define GN_GNET_PLACES_MAX 200000U
#define GN_GNET_RECORDS 500U /* provider records that a key may have */
#define GN_GNET_RECORD_TTL GN_HOURS(1)

enum gn_gnet_kind {
    GN_GNET_HONEST,
    GN_GNET_SILENCER,  /* takes part in everything, but passes no message on and announces none */
    GN_GNET_MALICIOUS, /* announces messages that do not exist, and changes those that it passes on */
};

struct gn_gnet_config {
    uint64_t seed;
    uint32_t places;
    uint64_t memory_max; /* bytes; 0 = no limit */
};

/* One message that was published. */
struct gn_gnet_message {
    uint64_t id;
    gn_time_us at;
    uint32_t from;
    uint32_t hops;
    gn_time_us last;    /* when the last one got it */
    uint8_t *receivers; /* a bit for each place that got it */
};

struct gn_gnet_totals {
    uint64_t events, bytes, frames;
    uint64_t received, duplicates, delivered, forged; /* forged: delivered though no member published it: must be 0 */
    uint64_t twice;                                   /* delivered more than once at one place: must be 0 */
    uint64_t searches, banned;
};

struct gn_gnet;

GN_MUST_CHECK enum gn_err gn_gnet_new(struct gn_gnet **out, const struct gn_gnet_config *config);
void gn_gnet_free(struct gn_gnet *n);
/* A new member at an empty place. */
GN_MUST_CHECK enum gn_err gn_gnet_start(struct gn_gnet *n, uint32_t place, enum gn_gnet_kind kind);
/* It crashes: no other member is told. */
void gn_gnet_stop(struct gn_gnet *n, uint32_t place);
/* From now on nothing passes between odd and even places, or again everything. */
void gn_gnet_cut(struct gn_gnet *n, bool cut);
/* The member at this place publishes `len` bytes. */
GN_MUST_CHECK enum gn_err gn_gnet_publish(struct gn_gnet *n, uint32_t place, size_t len);
/* Runs all events up to `until`. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gnet_run(struct gn_gnet *n, gn_time_us until);

gn_time_us gn_gnet_now(const struct gn_gnet *n);
/* When the member there began; GN_TIME_NEVER: no member is there, or it is hostile. */
gn_time_us gn_gnet_since(const struct gn_gnet *n, uint32_t place);
const struct gn_gossip *gn_gnet_engine(const struct gn_gnet *n, uint32_t place);
/* Borrowed until the next one is published. */
const struct gn_gnet_message *gn_gnet_messages(const struct gn_gnet *n, size_t *len);
bool gn_gnet_has(const struct gn_gnet_message *m, uint32_t place);
/* *up: honest members; *reached: those that the first of them reaches over links that both sides know. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_gnet_connected(const struct gn_gnet *n, uint32_t *reached, uint32_t *up);
/* Links that only one side knows; *links: all. */
uint32_t gn_gnet_asymmetric(const struct gn_gnet *n, uint32_t *links);
void gn_gnet_totals(const struct gn_gnet *n, struct gn_gnet_totals *out);
uint64_t gn_gnet_hash(const struct gn_gnet *n);
uint64_t gn_gnet_bytes_most(const struct gn_gnet *n);

#endif
