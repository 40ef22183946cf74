/* node/observe/history.h - the sessions, round-trip times and reachability of the peers that this node has seen.
 *
 * The history is built from periodic samples. It has a fixed size of about 75 KiB, is not saved, and performs no I/O.
 */
#ifndef GN_NODE_OBSERVE_HISTORY_H
#define GN_NODE_OBSERVE_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/id.h"
#include "base/time.h"

#define GN_PEER_HISTORY_PEERS 1024U    /* When the table is full, the peer that has been absent longest is dropped. */
#define GN_PEER_HISTORY_SESSIONS 2048U /* Only the latest finished sessions are kept. The totals include all. */

/* The ways in which a peer was seen, from the least to the most reachable. */
enum gn_peer_reach {
    GN_PEER_RELAYED, /* The peer was connected through a relay. */
    GN_PEER_CLIENT,  /* The peer was connected directly, but was not in the routing table. */
    GN_PEER_SERVER,  /* The peer was in the routing table. */
};

struct gn_peer_sighting {
    struct gn_id id;
    struct gn_addr addr;
    gn_time_us rtt_us; /* 0 if not measured. */
    enum gn_peer_reach reach;
};

/* The times in the following structures are seconds since the first sample. */
struct gn_observed_peer {
    uint64_t key;    /* A 64-bit digest of the peer's id. */
    uint32_t number; /* The peer's name in an export, which does not reveal its id. */
    uint32_t rtt_us; /* The lowest round-trip time, or 0 if none was measured. */
    uint32_t seen_s;
    uint32_t changed_s;  /* The start of the current session or absence. */
    struct gn_addr addr; /* The latest direct address. The family is GN_ADDR_NONE if there was none. */
    uint8_t reach;       /* The highest enum gn_peer_reach so far. */
    /* Only servers have sessions, because the end of a connection does not show that a client has stopped. */
    bool is_online;
    bool is_sighted; /* True if the current sample lists the peer as a server. */
};

struct gn_observed_session {
    uint32_t number, start_s, end_s;
};

struct gn_peer_history {
    struct gn_observed_peer peers[GN_PEER_HISTORY_PEERS];
    size_t peers_len;
    struct gn_observed_session sessions[GN_PEER_HISTORY_SESSIONS]; /* A ring, indexed by `departures`. */
    gn_time_us first_at;
    uint32_t now_s;
    uint32_t numbers; /* The number of peers that were ever added. */
    uint64_t samples;
    uint64_t departures, returns;
    uint64_t online_s; /* The total length of the finished sessions. */
    uint64_t absent_s; /* The total length of the absences that ended with a return. */
};

/* Records the peers that are present at the monotonic time `now`. A peer may be listed more than once. A zeroed struct
 * is an empty history. */
void gn_peer_history_sample(struct gn_peer_history *h, const struct gn_peer_sighting *peers, size_t len,
                            gn_time_us now);

#endif
