/* node/observe/health.h - detects isolation, a shrinking network, too few peers or copies, and lost messages. */
#ifndef GN_NODE_OBSERVE_HEALTH_H
#define GN_NODE_OBSERVE_HEALTH_H

#include "node/host/bootstrap.h"
#include "node/host/host.h"
#include "rpc/api/node.h"

struct gn_topics;

/* The largest values of a half hour. */
struct gn_health_peak {
    uint64_t responding, size;
};

/* The history against which the present is compared. It must be zeroed before the first use. */
struct gn_health {
    struct gn_health_peak peaks[2]; /* The current and the previous half hour. */
    gn_time_us peak_began;          /* Start of the current half hour, or 0 before the first sample. */
    bool was_wide;                  /* The routing table was not narrow at the latest sample. */
    uint32_t declined;              /* The overlay's counter at the latest sample. */
    uint64_t lost;                  /* Number of lost topic messages at the latest sample. */
    gn_time_us lost_at;             /* Time at which that number last grew, or 0. */
    gn_time_us verified_at;         /* Time at which gn_health_verify last sent a ping. */
    gn_time_us scaled_down_at;      /* The node sets this field. See gn_spaces_scaled_down_at. */
};

/* Adds the present state to the history, and fills `out`. Call it at least once a minute. `bootstrap` and `topics` may
 * be NULL. */
void gn_health_sample(struct gn_health *h, struct gn_api_health *out, struct gn_host *host,
                      const struct gn_bootstrap *bootstrap, const struct gn_topics *topics);
/* A node should know as many peers as a value has copies, or all `others` in a smaller network. Returns the shortfall
 * if fewer than half of those peers respond. Returns 0 otherwise, and for an isolated node or a very small network. */
uint64_t gn_health_missing_peers(uint64_t responding, uint64_t others);
/* Returns the shortfall of servers if at least 8 peers are connected, but most of them store no values. */
uint64_t gn_health_missing_servers(struct gn_host *host);
/* Returns true if this node cannot reach a third of the servers that it knows of, and at least six. */
bool gn_health_is_cut_off(const struct gn_overlay *overlay);
/* Pings a peer if none has replied for 30 s, and looks up this node's id if the ping fails. An idle node would
 * otherwise notice its isolation only with its next periodic lookup. The result appears in later samples. */
void gn_health_verify(struct gn_health *h, struct gn_host *host);

#endif
