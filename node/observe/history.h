/* node/observe/history.h - the sessions, round-trip times and reachability of the peers that this node has seen.
 *
 * The history is built from periodic samples. It has a fixed size of about 75 KiB, is not saved, and performs no I/O.
 */
#ifndef GN_NODE_OBSERVE_HISTORY_H
#define GN_NODE_OBSERVE_HISTORY_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/id.h"
#include "base/time.h"

/* Maximum number of peers in the history. When the table is full, the peer that has been absent longest is dropped. */
#define GN_PEER_HISTORY_PEERS 1024U
/* Number of most recent finished sessions that the history stores. Older sessions still count in the totals. */
#define GN_PEER_HISTORY_SESSIONS 2048U

/* The ways in which a peer was seen, from the least to the most reachable. */
enum gn_peer_reach {
    GN_PEER_RELAYED, /* The peer was connected through a relay. */
    GN_PEER_CLIENT,  /* The peer was connected directly, but was not in the routing table. */
    GN_PEER_SERVER,  /* The peer was in the routing table. */
};

struct gn_peer_sighting {
    struct gn_id id;
    struct gn_addr addr;
    gn_time_us rtt_us; /* Round-trip time to the peer, or 0 if it has not been measured. */
    enum gn_peer_reach reach;
};

/* The times in the following structures are seconds since the first sample. */
struct gn_observed_peer {
    uint64_t key;    /* A 64-bit digest of the peer's id. */
    uint32_t number; /* A sequence number that identifies the peer in exported files without revealing its id. */
    uint32_t rtt_us; /* The lowest measured round-trip time to the peer, or 0 if none was measured. */
    uint32_t seen_s;
    uint32_t changed_s; /* The time at which the peer last came online or went offline. */
    /* The peer's most recent address that was not a relay address. The family is GN_ADDR_NONE if the peer was seen
     * only through relays. */
    struct gn_addr addr;
    uint8_t reach; /* The best reachability (enum gn_peer_reach) that has been observed for the peer. */
    /* True while the peer is in the routing table. Other peers never count as online, because a closed connection
     * does not show whether such a peer has stopped. */
    bool is_online;
    bool is_sighted; /* True if the sample that is being processed lists the peer as an entry of the routing table. */
};

struct gn_observed_session {
    uint32_t number, start_s, end_s;
};

struct gn_peer_history {
    struct gn_observed_peer peers[GN_PEER_HISTORY_PEERS];
    size_t peers_len;
    /* Ring buffer of finished sessions. The next index to write is `departures` modulo the buffer's size. */
    struct gn_observed_session sessions[GN_PEER_HISTORY_SESSIONS];
    gn_time_us first_at;
    uint32_t now_s;
    uint32_t numbers; /* Total number of peers that have been added to the history, including evicted ones. */
    uint64_t samples;
    uint64_t departures, returns;
    uint64_t online_s; /* Total duration in seconds of all peer sessions that have ended. */
    uint64_t absent_s; /* Total number of seconds that peers were offline before they came back online. */
};

/* Records the peers that are present at the monotonic time `now`. A peer may be listed more than once. A zeroed struct
 * is an empty history. */
void gn_peer_history_sample(struct gn_peer_history *h, const struct gn_peer_sighting *peers, size_t len,
                            gn_time_us now);

#endif
