/* transport/link/link_stream.h - the inside of links: what links.c and link_stream.c share.
 *
 * Life, Threads, Purity: see transport/link/links.h.
 */
#ifndef GN_LINK_LINK_STREAM_H
#define GN_LINK_LINK_STREAM_H

#include "base/alloc.h"
#include "base/list.h"
#include "base/time.h"
#include "transport/link/link_hints.h"
#include "transport/link/link_paths.h"

#define GN_LINK_EARLY_MAX (80U * 1024U) /* bytes written before the handshake is done: one query with a value */

struct gn_links {
    const struct gn_alloc *alloc;
    struct gn_quic *quic;
    const struct gn_links_driver *driver;
    void *ctx;
    struct gn_list conns;
    struct gn_list ended; /* streams whose owners are to hear it */
    size_t len;
    uint32_t inbound_max; /* connections that others have made to us */
    bool draining, stopped;
    gn_links_finder_fn finder; /* NULL: none */
    void *finder_owner;
    gn_links_directory_fn directory; /* may be NULL */
    void *directory_owner;
    struct gn_link_hints hints;
    struct {
        gn_link_accept_fn accept;
        void *owner;
    } served[GN_LINK_KINDS];
};

struct gn_link_conn {
    struct gn_list_node node;
    struct gn_links *links;
    gn_quic_conn conn; /* 0: none yet, `looking` */
    struct gn_contact peer;
    uint64_t group; /* of addresses, when it connected */
    bool connected, inbound, closing;
    bool looking;            /* more addresses may come: gn_links_way */
    bool small;              /* packets stay at 1,200 bytes: queries alone travel here */
    gn_time_us keep_alive;   /* 0: none */
    gn_time_us idle_since;   /* when its last stream ended */
    gn_time_us dialled_at;   /* by us */
    gn_time_us since;        /* it stands */
    gn_time_us path_since;   /* it is relayed, or direct */
    gn_time_us moved_at;     /* until then no other path is tried */
    gn_time_us suspected_at; /* the peer has made another one since: does this one live? 0: not suspected */
    gn_time_us brought_at[GN_LINK_KINDS]; /* data of a stream of ours, by kind */
    struct gn_list streams;
    size_t streams_len;
};

struct gn_link_stream {
    struct gn_list_node node;
    struct gn_link_conn *conn;
    int64_t id; /* -1: not opened yet */
    const struct gn_link_stream_ops *ops;
    void *user;
    bool ended;       /* in links->ended: `closed` is still to be called */
    enum gn_err why;  /* it ended */
    bool bad_request; /* the peer reset or stopped the stream with GN_LINK_BAD_REQUEST */
    bool inbound;
    bool kind_known; /* inbound: the first byte came */
    uint8_t kind;    /* enum gn_link_kind, once it is known */
    bool early_fin;
    uint8_t *early; /* written before it could be opened */
    size_t early_len;
    struct gn_contact peer; /* a copy: outlives the connection */
};

/* Packets must leave soon. */
void gn_links_touch(struct gn_links *l);

/* Dials; *out takes streams from now on. */
GN_MUST_CHECK enum gn_err gn_link_conn_dial(struct gn_links *l, struct gn_link_conn **out,
                                            const struct gn_contact *peer, bool small);
/* Passes the contact and all hints for the same peer to the finder, which must be set. */
void gn_links_search(struct gn_links *l, const struct gn_contact *peer, enum gn_link_kind kind);
/* Returns `least`, or three round trips of the connection if that is longer. */
gn_time_us gn_link_conn_timeout(const struct gn_link_conn *c, gn_time_us least);
/* Is the connection established, and has it waited for an acknowledgement for much longer than a round trip? */
bool gn_link_conn_is_silent(const struct gn_link_conn *c);
/* Dials for a placeholder connection that was waiting for an address. */
GN_MUST_CHECK enum gn_err gn_link_conn_dial_place(struct gn_link_conn *c, const struct gn_addr *addr);
/* It could not be made, or has ended: its streams go to another dial to the same peer, or end. */
void gn_link_conn_lost(struct gn_link_conn *c, enum gn_err err);
/* Does it wait for an answer, and has nothing come since then? */
bool gn_link_conn_waits(const struct gn_link_conn *c, gn_time_us since);

GN_MUST_CHECK enum gn_err gn_link_stream_new(struct gn_link_stream **out, struct gn_link_conn *conn);
/* Opens it on a connection that stands and sends what was written early. FULL: the peer allows no more streams now.
 * Others: it cannot be opened; end or drop it. */
GN_MUST_CHECK enum gn_err gn_link_stream_start(struct gn_link_stream *s);
void gn_link_stream_data(struct gn_link_stream *s, struct gn_slice data, bool fin);
void gn_link_stream_writable(struct gn_link_stream *s);
/* Gives up what is left of the QUIC stream; `closed(err)` comes with gn_link_streams_finish. */
void gn_link_stream_end(struct gn_link_stream *s, enum gn_err err);
/* Calls `closed` of those that have ended, and frees them. From the loop. */
void gn_link_streams_finish(struct gn_links *l);

#endif
