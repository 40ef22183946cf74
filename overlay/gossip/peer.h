/* overlay/gossip/peer.h - keep-alives, round-trip times and rate limits for the peers that topics share.
 *
 * A peer exists for as long as a link of some topic refers to it. This header is internal to overlay/gossip.
 */
#ifndef GN_OVERLAY_GOSSIP_PEER_H
#define GN_OVERLAY_GOSSIP_PEER_H

#include "overlay/gossip/core.h"

struct gn_gossip_peer;
struct gn_gossip_peers;

enum gn_gossip_peer_event {
    GN_GOSSIP_PEER_LOST, /* The peer has stopped replying. */
    /* The peer and this node disagree about the topics in which they are neighbours, which means that frames were
     * lost. */
    GN_GOSSIP_PEER_DIFFERS,
};

/* Receives events from gn_gossip_peers_timer and gn_gossip_peer_on_keepalive. The callback may release the peer. */
typedef void (*gn_gossip_peer_fn)(void *ctx, const struct gn_id *peer, enum gn_gossip_peer_event event);

GN_MUST_CHECK enum gn_err gn_gossip_peers_new(struct gn_gossip_peers **out, struct gn_gossip_core *core,
                                              gn_gossip_peer_fn fn, void *ctx);
void gn_gossip_peers_free(struct gn_gossip_peers *ps);

/* Returns the peer with this id, or NULL if no link refers to it. */
struct gn_gossip_peer *gn_gossip_peer_find(const struct gn_gossip_peers *ps, const struct gn_id *id);
/* Adds a reference to a peer, and creates the peer if necessary. Returns NULL if memory runs out. */
struct gn_gossip_peer *gn_gossip_peer_use(struct gn_gossip_peers *ps, const struct gn_contact *contact);
/* Drops a reference. Dropping the last reference closes the stream and frees the peer. */
void gn_gossip_peer_release(struct gn_gossip_peers *ps, struct gn_gossip_peer *p);
/* Records that the peer has entered or left the active view of a topic. */
void gn_gossip_peer_toggle_topic(struct gn_gossip_peer *p, uint64_t topic);

const struct gn_contact *gn_gossip_peer_contact(const struct gn_gossip_peer *p);
/* Returns the smoothed round-trip time, or 0 if it is unknown. */
gn_time_us gn_gossip_peer_srtt(const struct gn_gossip_peer *p);
void gn_gossip_peer_set_full(struct gn_gossip_peer *p, bool full);
/* Counts a MESSAGE or BATCH frame of `len` bytes and returns the current time, if the frame may be sent to the peer.
 * Otherwise returns the time of the next attempt, which is GN_TIME_NEVER while the stream is full. */
gn_time_us gn_gossip_peer_admit(const struct gn_gossip_peers *ps, struct gn_gossip_peer *p, size_t len);
/* Counts a new frame of `len` bytes against the rate limits of the peer and the publisher. Returns false if either
 * limit is exceeded. `p` is NULL if the publisher itself sent the message without being a neighbour. */
GN_MUST_CHECK bool gn_gossip_peer_take_message(struct gn_gossip_peers *ps, struct gn_gossip_peer *p,
                                               const struct gn_id *publisher, size_t len);

/* Records that a frame of `len` bytes has arrived from a peer. */
void gn_gossip_peer_on_frame(struct gn_gossip_peers *ps, const struct gn_contact *from, size_t len);
/* Records that an incomplete frame is still arriving from a peer. */
void gn_gossip_peer_on_partial(struct gn_gossip_peers *ps, const struct gn_contact *from);
/* Handles a PING or PONG frame. */
void gn_gossip_peer_on_keepalive(struct gn_gossip_peers *ps, const struct gn_contact *from,
                                 const struct gn_gossip_frame *f);
/* Sends a PING to measure the round-trip time, unless the time is known or a PING is pending. */
void gn_gossip_peer_measure(struct gn_gossip_peers *ps, struct gn_gossip_peer *p);
/* Pings all peers immediately to find out which of them are still reachable. */
void gn_gossip_peers_suspect(struct gn_gossip_peers *ps);
/* Sends the keep-alives that are due. `is_relaxed` lengthens their interval and their timeouts. */
void gn_gossip_peers_timer(struct gn_gossip_peers *ps, bool is_relaxed);
/* Sends a REJECT or DISCONNECT frame. If no topic uses the peer, the stream is closed afterwards. */
void gn_gossip_peers_refuse(struct gn_gossip_peers *ps, const struct gn_contact *to, enum gn_gossip_frame_type type,
                            uint64_t topic, uint8_t flags);

/* Returns the sum of the reference counts of all peers. */
size_t gn_gossip_peers_uses(const struct gn_gossip_peers *ps);

#endif
