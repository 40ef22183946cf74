/* overlay/gossip/peer.h - the peers that topics share: is each still there, how far away is it, what may it send?
 *
 * Life: gn_gossip_peers_new .. gn_gossip_peers_free; borrows core. A peer lives as long as a link of some topic uses
 * it. Threads, Purity: as overlay/gossip/gossip.h. For overlay/gossip alone.
 */
#ifndef GN_OVERLAY_GOSSIP_PEER_H
#define GN_OVERLAY_GOSSIP_PEER_H

#include "overlay/gossip/core.h"

struct gn_gossip_peer;
struct gn_gossip_peers;

enum gn_gossip_peer_event {
    GN_GOSSIP_PEER_LOST,    /* it does not answer */
    GN_GOSSIP_PEER_DIFFERS, /* it takes us for a neighbour in other topics than we do: a connection lost something */
};

/* Called from gn_gossip_peers_timer and gn_gossip_peer_answer; may release the peer. */
typedef void (*gn_gossip_peer_fn)(void *ctx, const struct gn_id *peer, enum gn_gossip_peer_event event);

GN_MUST_CHECK enum gn_err gn_gossip_peers_new(struct gn_gossip_peers **out, struct gn_gossip_core *core,
                                              gn_gossip_peer_fn fn, void *ctx);
void gn_gossip_peers_free(struct gn_gossip_peers *ps);

/* NULL: no link uses it. */
struct gn_gossip_peer *gn_gossip_peer_find(const struct gn_gossip_peers *ps, const struct gn_id *id);
/* One more link uses the peer. NULL: no memory. */
struct gn_gossip_peer *gn_gossip_peer_use(struct gn_gossip_peers *ps, const struct gn_contact *contact);
/* And one less. The last one closes the streams. */
void gn_gossip_peer_release(struct gn_gossip_peers *ps, struct gn_gossip_peer *p);
/* It has become a neighbour in the topic, or is not any more. */
void gn_gossip_peer_toggle_topic(struct gn_gossip_peer *p, uint64_t topic);

const struct gn_contact *gn_gossip_peer_contact(const struct gn_gossip_peer *p);
gn_time_us gn_gossip_peer_srtt(const struct gn_gossip_peer *p); /* 0 = unknown */
/* Its stream takes no more for now. */
bool gn_gossip_peer_is_full(const struct gn_gossip_peer *p);
void gn_gossip_peer_set_full(const struct gn_gossip_peers *ps, struct gn_gossip_peer *p, bool full);
/* Returns true if the peer's stream is full, but not for so long that publishers should stop waiting for it. */
bool gn_gossip_peer_holds_back(const struct gn_gossip_peers *ps, const struct gn_gossip_peer *p);
/* One more new message came from it. False: too many of its own, or of this publisher by whatever peers. */
GN_MUST_CHECK bool gn_gossip_peer_take_message(struct gn_gossip_peers *ps, struct gn_gossip_peer *p,
                                               const struct gn_id *publisher);

/* A frame of `len` bytes has arrived. */
void gn_gossip_peer_on_frame(struct gn_gossip_peers *ps, const struct gn_contact *from, size_t len);
/* A PING or PONG has come. */
void gn_gossip_peer_on_keepalive(struct gn_gossip_peers *ps, const struct gn_contact *from,
                                 const struct gn_gossip_frame *f);
/* Asks how far away it is, unless that is known or asked already. */
void gn_gossip_peer_measure(struct gn_gossip_peers *ps, struct gn_gossip_peer *p);
/* Asks all peers at once: is each still there? */
void gn_gossip_peers_suspect(struct gn_gossip_peers *ps);
void gn_gossip_peers_timer(struct gn_gossip_peers *ps);
/* A last frame for a node that is perhaps no peer: then the stream is closed behind it. */
void gn_gossip_peers_refuse(struct gn_gossip_peers *ps, const struct gn_contact *to, enum gn_gossip_frame_type type,
                            uint64_t topic, uint8_t flags);

/* Links that use peers, all together. */
size_t gn_gossip_peers_uses(const struct gn_gossip_peers *ps);

#endif
