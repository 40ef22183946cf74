/* transport/traversal/io.h - what the engine hears of the links and of the node around it, and what it asks of them.
 * All of it passes here, so that it can be written down, and repeated without either.
 *
 * Life: gn_traversal_net_new .. gn_traversal_net_free, after the links have stopped. Threads: one owner. Purity: pure.
 *
 * A record is a row of entries. One that was heard (enum gn_traversal_input, and what the links tell) has the time and
 * all that came with it. One of a question has the answer, and a hash of what was asked. A net that repeats has no
 * links and makes no calls: it gives the same answers, and tells when the engine asks something else than it did then.
 */
#ifndef GN_TRANSPORT_TRAVERSAL_IO_H
#define GN_TRANSPORT_TRAVERSAL_IO_H

#include "base/codec.h"
#include "transport/link/links.h"
#include "transport/quic/qlimit.h"
#include "transport/traversal/env.h"

struct gn_traversal_net;
struct gn_traversal_stream;

/* What the engine itself is told. */
enum gn_traversal_input {
    GN_TRAVERSAL_IN_TICK = 1,
    GN_TRAVERSAL_IN_PACKET,   /* number: enum gn_demux_kind */
    GN_TRAVERSAL_IN_ANSWERED, /* number: the cookie */
    GN_TRAVERSAL_IN_RECORD,
    GN_TRAVERSAL_IN_RECORD_OVER,
    GN_TRAVERSAL_IN_PUBLISHED, /* number: enum gn_err */
    GN_TRAVERSAL_IN_HINT,
    GN_TRAVERSAL_INPUTS
};

struct gn_traversal_heard {
    enum gn_traversal_input what;
    uint64_t number;
    struct gn_contact peer;
    struct gn_slice bytes;
};

struct gn_traversal_net_config {
    const struct gn_alloc *alloc;
    struct gn_links *links; /* borrowed; NULL: repeats */
    const struct gn_traversal_calls *calls;
    void *ctx;
    gn_time_us now;
    struct gn_traversal_sink sink; /* put NULL: nothing is written down */
    struct gn_slice record;        /* what is repeated; not looked at any more after the first error */
    bool searches;                 /* repeats: calls->hold was there */
    /* The links want a way to a peer; while it repeats, the next input is to be taken. */
    void (*wanted)(void *owner, const struct gn_contact *peer, enum gn_link_kind kind);
    void (*take)(void *owner, const struct gn_traversal_heard *in);
    gn_qlimit_lookup_fn lookup_limit; /* Only reads the state of the engine, so its calls are not recorded. */
    void *owner;
};

typedef void *(*gn_traversal_accept_fn)(void *owner, struct gn_traversal_stream *stream, const struct gn_contact *peer,
                                        const struct gn_link_stream_ops **ops);

#define GN_TRAVERSAL_CANDIDATES 64U /* public nodes that one relay is chosen from */

struct gn_traversal_link {
    struct gn_addr addr; /* where it leads now */
    gn_time_us since;    /* it stands */
    gn_time_us path_since;
};

GN_MUST_CHECK enum gn_err gn_traversal_net_new(struct gn_traversal_net **out,
                                               const struct gn_traversal_net_config *config);
/* Streams that a repeated record has left open end, as the links end those of a live one before this. */
void gn_traversal_net_close(struct gn_traversal_net *n);
void gn_traversal_net_free(struct gn_traversal_net *n); /* NULL is fine */
/* The links find no more ways here. */
void gn_traversal_net_stop(struct gn_traversal_net *n);

/* First of all with each input: from here on it is that time. Writes it down. */
void gn_traversal_net_hear(struct gn_traversal_net *n, const struct gn_traversal_heard *in);
/* Repeats the next input, of whatever kind. NOT_FOUND: that was all. MALFORMED: it is no record. CHANGED: the engine
 * does something else than it did. */
GN_MUST_CHECK enum gn_err gn_traversal_net_repeat(struct gn_traversal_net *n);

/* When the input came that is being taken. */
gn_time_us gn_traversal_net_now(const struct gn_traversal_net *n);

/* The links: as in link/links.h, link/link_ways.h, link/link_info.h. */
bool gn_traversal_net_uses(struct gn_traversal_net *n, const struct gn_addr *addr);
bool gn_traversal_net_hears(struct gn_traversal_net *n, const struct gn_id *peer);
bool gn_traversal_net_connected(struct gn_traversal_net *n, const struct gn_id *peer);
bool gn_traversal_net_retry(struct gn_traversal_net *n);
bool gn_traversal_net_link(struct gn_traversal_net *n, struct gn_traversal_link *out, const struct gn_id *peer);
size_t gn_traversal_net_verified(struct gn_traversal_net *n, struct gn_addr out[GN_LINKS_VERIFIED_MAX],
                                 const struct gn_id *peer);
void gn_traversal_net_way(struct gn_traversal_net *n, const struct gn_id *peer, const struct gn_addr *addr);
void gn_traversal_net_ways_over(struct gn_traversal_net *n, const struct gn_id *peer);

/* Streams. What comes counts as consumed. */
void gn_traversal_net_serve(struct gn_traversal_net *n, enum gn_link_kind kind, gn_traversal_accept_fn accept,
                            void *owner);
GN_MUST_CHECK enum gn_err gn_traversal_net_open(struct gn_traversal_net *n, struct gn_traversal_stream **out,
                                                const struct gn_contact *peer, enum gn_link_kind kind,
                                                const struct gn_link_stream_ops *ops, void *user);
GN_MUST_CHECK enum gn_err gn_traversal_stream_write(struct gn_traversal_stream *s, struct gn_slice data, bool fin);
void gn_traversal_stream_abort(struct gn_traversal_stream *s, enum gn_link_code code);
void gn_traversal_stream_keep_alive(struct gn_traversal_stream *s, gn_time_us interval);
const struct gn_id *gn_traversal_stream_peer(const struct gn_traversal_stream *s);
struct gn_addr gn_traversal_stream_addr(const struct gn_traversal_stream *s);

/* The node: as in transport/traversal/env.h. */
void gn_traversal_net_probe(struct gn_traversal_net *n, uint64_t cookie, const struct gn_contact *to, bool aside);
void gn_traversal_net_send(struct gn_traversal_net *n, const struct gn_punch_packet *packet);
void gn_traversal_net_forward(struct gn_traversal_net *n, const struct gn_addr *to, uint64_t token,
                              const struct gn_udp_packet *packet);
/* Last of all with an input: what the packet brings may come at once. */
void gn_traversal_net_deliver(struct gn_traversal_net *n, const struct gn_udp_packet *packet);
size_t gn_traversal_net_relays(struct gn_traversal_net *n, struct gn_contact out[GN_TRAVERSAL_CANDIDATES]);
size_t gn_traversal_net_addrs(struct gn_traversal_net *n, struct gn_addr out[GN_NAT_CANDIDATES_ADDRS_MAX]);
struct gn_addr gn_traversal_net_observed(struct gn_traversal_net *n);
bool gn_traversal_net_is_dialled(struct gn_traversal_net *n);
bool gn_traversal_net_peek_dialled(
    const struct gn_traversal_net *n); /* for statistics: not recorded, as no input led to it */
bool gn_traversal_net_needs_relay(struct gn_traversal_net *n);
bool gn_traversal_net_lookup(struct gn_traversal_net *n, const struct gn_id *peer);
void gn_traversal_net_find_node(struct gn_traversal_net *n, const struct gn_id *peer);
bool gn_traversal_net_publish(struct gn_traversal_net *n, struct gn_slice ways);
bool gn_traversal_net_searches(const struct gn_traversal_net *n); /* hold and release are there */
void gn_traversal_net_hold(struct gn_traversal_net *n, const struct gn_punch_packet *packet);
void gn_traversal_net_release(struct gn_traversal_net *n);
void gn_traversal_net_wake(struct gn_traversal_net *n);

#endif
