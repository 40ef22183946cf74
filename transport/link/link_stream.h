/* transport/link/link_stream.h - the internal state of connections and streams, shared by the files of this folder. */
#ifndef GN_LINK_LINK_STREAM_H
#define GN_LINK_LINK_STREAM_H

#include "base/alloc.h"
#include "base/list.h"
#include "base/time.h"
#include "transport/link/link_hints.h"
#include "transport/link/link_paths.h"

/* Maximum number of bytes that a stream buffers before it opens. This is enough for one DHT query that carries a
 * value. */
#define GN_LINK_EARLY_MAX (80U * 1024U)

struct gn_links {
    const struct gn_alloc *alloc;
    struct gn_qengine *quic;
    const struct gn_links_driver *driver;
    void *ctx;
    struct gn_list conns;
    struct gn_list ended; /* Streams that have ended and whose `closed` callback is pending. */
    size_t len;
    uint32_t inbound_max; /* Maximum number of inbound connections. */
    bool draining, stopped;
    bool has_many_members;     /* See gn_links_set_many_members. */
    gn_links_finder_fn finder; /* Callback that searches for paths to a peer, or NULL if none is set. */
    void *finder_owner;
    gn_links_directory_fn directory; /* Callback that supplies a peer's verified addresses, or NULL if none is set. */
    void *directory_owner;
    void (*on_connected)(void *owner, const struct gn_id *peer); /* See gn_link_info_watch. It may be NULL. */
    void *on_connected_owner;
    struct gn_link_hints hints;
    struct {
        gn_link_accept_fn accept;
        void *owner;
    } served[GN_LINK_KINDS];
};

/* The attempts to revive a connection with held streams since its last packet arrived. */
struct gn_link_outage {
    gn_time_us heard_at;     /* Time of that packet. */
    struct gn_addr tried[4]; /* The addresses that the connection has migrated to. */
    size_t tried_len;
    unsigned returns;       /* Number of times that the connection has returned to its last working path. */
    struct gn_addr waiting; /* An address that was found during another attempt, and is tried next. */
};

struct gn_link_conn {
    struct gn_list_node node;
    struct gn_links *links;
    /* The QUIC connection's handle. It is 0 while this object is only a placeholder that waits for the peer's
     * address. */
    gn_qengine_conn conn;
    struct gn_contact peer;
    uint64_t group; /* The peer's subnet (/24 or /48, see gn_addr_group) at the time of the handshake. */
    bool connected, inbound, closing;
    bool searching; /* True while the search for the peer's addresses is still running and may call gn_links_way. */
    bool small;     /* True if the connection carries only DHT queries, in packets of at most 1,200 bytes. */
    gn_time_us keep_alive;        /* Keep-alive interval, or 0 if keep-alives are off. */
    gn_time_us idle_since;        /* Time at which the connection's last stream ended. */
    gn_time_us dialled_at;        /* Time at which this node dialled the connection. */
    gn_time_us since;             /* Time at which the connection was established. */
    gn_time_us path_since;        /* Time at which the path last changed between direct and relayed. */
    gn_time_us next_migration_at; /* No further migration is attempted before this time. */
    /* Time at which this node started to check whether the peer is still alive, or 0 if no check is running. */
    gn_time_us suspected_at;
    gn_time_us received_at[GN_LINK_KINDS]; /* Time at which an outbound stream of each kind last received data. */
    struct gn_link_outage outage;
    bool away;        /* True if a connection with held streams has migrated to a path that is not validated yet. */
    bool relays_held; /* True if the connection leads to a relay that held streams may depend on. */
    bool is_urged;    /* True while gn_link_urge keeps the keep-alives frequent. */
    bool is_repeated; /* True if gn_link_urge has dialled this address a second time. */
    struct gn_list streams;
    size_t streams_len;
    size_t uncounted_control; /* The bytes that gn_link_write_control has written since its last count. */
    size_t held_len;          /* Number of streams that were passed to gn_link_hold. */
};

struct gn_link_stream {
    struct gn_list_node node;
    struct gn_link_conn *conn;
    int64_t id; /* The QUIC stream id, or -1 if the stream is not open yet. */
    const struct gn_link_stream_ops *ops;
    void *user;
    bool ended;            /* True if the stream is in links->ended and waits for its `closed` callback. */
    enum gn_err why;       /* The reason that the `closed` callback will report. */
    bool bad_request;      /* True if the peer reset or stopped the stream with GN_LINK_BAD_REQUEST. */
    uint64_t peer_code;    /* The code with which the peer aborted the stream, or 0. */
    gn_time_us expires_at; /* Time after which gn_links_sweep resets the stream, or 0. */
    bool held;
    bool inbound;
    bool kind_known; /* True if the first byte of an inbound stream has arrived. */
    uint8_t kind;    /* The stream's enum gn_link_kind, once it is known. */
    bool early_fin;
    uint8_t *early; /* Bytes that were written before the stream could be opened. */
    size_t early_len;
    struct gn_contact peer; /* A copy of the peer's contact, because the stream may outlive its connection. */
};

/* Asks the I/O driver to send the pending packets soon. */
void gn_links_touch(struct gn_links *l);

/* Dials `peer` at its address. The new connection `*out` can queue streams immediately. */
GN_MUST_CHECK enum gn_err gn_link_conn_dial(struct gn_links *l, struct gn_link_conn **out,
                                            const struct gn_contact *peer, bool small);
/* Starts a search for paths to the peer, by passing the contact and all cached addresses of that peer to l->finder.
 * l->finder must be set. */
void gn_links_search(struct gn_links *l, const struct gn_contact *peer, enum gn_link_kind kind);
/* Returns the kind of search that the streams of an unresponsive connection need. */
enum gn_link_kind gn_link_conn_choose_search(const struct gn_link_conn *c);
/* Returns `least`, or three round trips of the connection if that is longer. */
gn_time_us gn_link_conn_timeout(const struct gn_link_conn *c, gn_time_us least);
/* Returns true if the connection is established and an acknowledgement is overdue by several round trips. */
bool gn_link_conn_is_silent(const struct gn_link_conn *c);
/* Sends keep-alives on the connection. gn_links_sweep closes it unless the peer acknowledges one. */
void gn_link_conn_suspect(struct gn_link_conn *c);
/* Connects to `addr` on behalf of the placeholder connection `c`, which was waiting for the peer's address. */
GN_MUST_CHECK enum gn_err gn_link_conn_dial_placeholder(struct gn_link_conn *c, const struct gn_addr *addr);
/* Handles a connection that failed or ended. The streams of a failed dial move to another connection to the same
 * peer if there is one. Otherwise the streams end. */
void gn_link_conn_lost(struct gn_link_conn *c, enum gn_err err);
/* Returns true if the connection is waiting for a response and has received nothing after the time `since`. */
bool gn_link_conn_waits(const struct gn_link_conn *c, gn_time_us since);

GN_MUST_CHECK enum gn_err gn_link_stream_new(struct gn_link_stream **out, struct gn_link_conn *conn);
/* Opens the stream on its established connection and sends the buffered bytes. Returns GN_E_FULL if the peer allows
 * no more streams at present. After any other error, the caller must end or drop the stream. */
GN_MUST_CHECK enum gn_err gn_link_stream_start(struct gn_link_stream *s);
void gn_link_stream_data(struct gn_link_stream *s, struct gn_slice data, bool fin);
void gn_link_stream_writable(struct gn_link_stream *s);
/* Aborts the QUIC stream. gn_link_streams_finish later calls `closed` with `err`. */
void gn_link_stream_end(struct gn_link_stream *s, enum gn_err err);
/* Calls `closed` for each stream that has ended, and frees the stream. Call this function from the event loop. */
void gn_link_streams_finish(struct gn_links *l);

#endif
