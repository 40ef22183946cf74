/* transport/reach/net.h - what the engine hears of the links and of the node around it, and what it asks of them. All
 * of it passes here, so that it can be written down, and repeated without either.
 *
 * Life: gn_reach_net_new .. gn_reach_net_free, after the links have stopped. Threads: one owner. Purity: pure.
 *
 * A record is a row of entries. One that was heard (enum gn_reach_input, and what the links tell) has the time and all
 * that came with it. One of a question has the answer, and a hash of what was asked. A net that repeats has no links
 * and makes no calls: it gives the same answers, and tells when the engine asks something else than it did then.
 */
#ifndef GN_TRANSPORT_REACH_NET_H
#define GN_TRANSPORT_REACH_NET_H

#include "base/codec.h"
#include "transport/link/links.h"
#include "transport/reach/env.h"

struct gn_reach_net;
struct gn_reach_stream;

/* What the engine itself is told. */
enum gn_reach_input {
    GN_REACH_IN_TICK = 1,
    GN_REACH_IN_PACKET,   /* number: enum gn_demux_kind */
    GN_REACH_IN_ANSWERED, /* number: the cookie */
    GN_REACH_IN_RECORD,
    GN_REACH_IN_RECORD_OVER,
    GN_REACH_IN_PUBLISHED, /* number: enum gn_err */
    GN_REACH_IN_HINT,
    GN_REACH_INPUTS
};

struct gn_reach_heard {
    enum gn_reach_input what;
    uint64_t number;
    struct gn_contact peer;
    struct gn_slice bytes;
};

struct gn_reach_net_config {
    const struct gn_alloc *alloc;
    struct gn_links *links; /* borrowed; NULL: repeats */
    const struct gn_reach_calls *calls;
    void *ctx;
    gn_time_us now;
    struct gn_reach_sink sink; /* put NULL: nothing is written down */
    struct gn_slice record;    /* what is repeated; not looked at any more after the first error */
    bool searches;             /* repeats: calls->hold was there */
    /* The links want a way to a peer; while it repeats, the next input is to be taken. */
    void (*wanted)(void *owner, const struct gn_contact *peer, enum gn_link_kind kind);
    void (*take)(void *owner, const struct gn_reach_heard *in);
    void *owner;
};

typedef void *(*gn_reach_accept_fn)(void *owner, struct gn_reach_stream *stream, const struct gn_contact *peer,
                                    const struct gn_link_stream_ops **ops);

#define GN_REACH_CANDIDATES 64U /* public nodes that one relay is chosen from */

struct gn_reach_link {
    struct gn_addr addr; /* where it leads now */
    gn_time_us since;    /* it stands */
    gn_time_us path_since;
};

GN_MUST_CHECK enum gn_err gn_reach_net_new(struct gn_reach_net **out, const struct gn_reach_net_config *config);
/* Streams that a repeated record has left open end, as the links end those of a live one before this. */
void gn_reach_net_close(struct gn_reach_net *n);
void gn_reach_net_free(struct gn_reach_net *n); /* NULL is fine */
/* The links find no more ways here. */
void gn_reach_net_stop(struct gn_reach_net *n);

/* First of all with each input: from here on it is that time. Writes it down. */
void gn_reach_net_hear(struct gn_reach_net *n, const struct gn_reach_heard *in);
/* Repeats the next input, of whatever kind. NOT_FOUND: that was all. MALFORMED: it is no record. CHANGED: the engine
 * does something else than it did. */
GN_MUST_CHECK enum gn_err gn_reach_net_repeat(struct gn_reach_net *n);

/* When the input came that is being taken. */
gn_time_us gn_reach_net_now(const struct gn_reach_net *n);

/* The links: as in link/links.h, link/link_ways.h, link/link_info.h. */
bool gn_reach_net_uses(struct gn_reach_net *n, const struct gn_addr *addr);
bool gn_reach_net_hears(struct gn_reach_net *n, const struct gn_id *peer);
bool gn_reach_net_connected(struct gn_reach_net *n, const struct gn_id *peer);
bool gn_reach_net_retry(struct gn_reach_net *n);
bool gn_reach_net_link(struct gn_reach_net *n, struct gn_reach_link *out, const struct gn_id *peer);
size_t gn_reach_net_verified(struct gn_reach_net *n, struct gn_addr out[GN_LINKS_VERIFIED_MAX],
                             const struct gn_id *peer);
void gn_reach_net_way(struct gn_reach_net *n, const struct gn_id *peer, const struct gn_addr *addr);
void gn_reach_net_ways_over(struct gn_reach_net *n, const struct gn_id *peer);

/* Streams. What comes counts as consumed. */
void gn_reach_net_serve(struct gn_reach_net *n, enum gn_link_kind kind, gn_reach_accept_fn accept, void *owner);
GN_MUST_CHECK enum gn_err gn_reach_net_open(struct gn_reach_net *n, struct gn_reach_stream **out,
                                            const struct gn_contact *peer, enum gn_link_kind kind,
                                            const struct gn_link_stream_ops *ops, void *user);
GN_MUST_CHECK enum gn_err gn_reach_stream_write(struct gn_reach_stream *s, struct gn_slice data, bool fin);
void gn_reach_stream_abort(struct gn_reach_stream *s, enum gn_link_code code);
void gn_reach_stream_keep_alive(struct gn_reach_stream *s, gn_time_us interval);
const struct gn_id *gn_reach_stream_peer(const struct gn_reach_stream *s);
struct gn_addr gn_reach_stream_addr(const struct gn_reach_stream *s);

/* The node: as in transport/reach/env.h. */
void gn_reach_net_probe(struct gn_reach_net *n, uint64_t cookie, const struct gn_contact *to, bool aside);
void gn_reach_net_send(struct gn_reach_net *n, const struct gn_punch_packet *packet);
void gn_reach_net_forward(struct gn_reach_net *n, const struct gn_addr *to, uint64_t token,
                          const struct gn_udp_packet *packet);
/* Last of all with an input: what the packet brings may come at once. */
void gn_reach_net_deliver(struct gn_reach_net *n, const struct gn_udp_packet *packet);
size_t gn_reach_net_relays(struct gn_reach_net *n, struct gn_contact out[GN_REACH_CANDIDATES]);
size_t gn_reach_net_addrs(struct gn_reach_net *n, struct gn_addr out[GN_WAYS_ADDRS_MAX]);
struct gn_addr gn_reach_net_observed(struct gn_reach_net *n);
bool gn_reach_net_is_dialled(struct gn_reach_net *n);
bool gn_reach_net_peek_dialled(const struct gn_reach_net *n); /* for statistics: not recorded, as no input led to it */
bool gn_reach_net_needs_relay(struct gn_reach_net *n);
bool gn_reach_net_lookup(struct gn_reach_net *n, const struct gn_id *peer);
void gn_reach_net_find_node(struct gn_reach_net *n, const struct gn_id *peer);
bool gn_reach_net_publish(struct gn_reach_net *n, struct gn_slice ways);
bool gn_reach_net_searches(const struct gn_reach_net *n); /* hold and release are there */
void gn_reach_net_hold(struct gn_reach_net *n, const struct gn_punch_packet *packet);
void gn_reach_net_release(struct gn_reach_net *n);
void gn_reach_net_wake(struct gn_reach_net *n);

#endif
