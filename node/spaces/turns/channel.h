/* node/spaces/turns/channel.h - carries short messages between two members of a space, which it names by node id.
 *
 * A member opens one stream to each member that it sends requests to, and receives the replies on that stream. Both
 * sides first prove their membership (overlay/turns/hello.h), and no message is sent before that. The messages of one
 * stream arrive in order. A stream that closes loses its undelivered messages, and the listeners are notified.
 *
 * All functions must be called on the event loop's thread. Listeners are called only from the event loop.
 */
#ifndef GN_NODE_SPACES_TURNS_CHANNEL_H
#define GN_NODE_SPACES_TURNS_CHANNEL_H

#include "node/spaces/members/members.h"
#include "node/spaces/replica/store.h"

/* The size of the largest message. GN_KV_LIMIT raises this limit in a space with large values. */
#define GN_CHANNEL_MESSAGE_MAX 655360U
/* A node buffers at most this many unsent bytes for one stream, and twice as many for all streams. Beyond that, each
 * stream can still buffer 16 KiB. */
#define GN_CHANNEL_BACKLOG_MAX ((size_t)48 << 20U)
/* A further stream of the node replaces the stream that has been idle for longest. */
#define GN_CHANNEL_STREAMS_MAX 2048U

/* These values are sent on the wire. */
enum gn_channel_protocol { GN_CHANNEL_TURNS, GN_CHANNEL_LOCKS, GN_CHANNEL_PROTOCOLS };

struct gn_channel_server; /* The streams of all spaces. */
struct gn_channel;        /* The streams of one space. */

/* The other end of a stream. */
struct gn_channel_peer {
    struct gn_id id;
    bool is_opener; /* True if the peer has opened the stream, so that its messages are requests. */
    bool is_member; /* True if the peer has proved its membership. This is always true for a message. */
    bool is_writer; /* True if the peer has proved a writer key that is still valid. */
};

/* Both callbacks may send messages. `closed` may be NULL. */
struct gn_channel_listener {
    void (*received)(void *owner, const struct gn_channel_peer *peer, struct gn_slice message);
    /* `err` is GN_OK for an idle stream, GN_E_UNSUPPORTED if the peer runs 0.8.0, and GN_E_REFUSED if it has left
     * the space or is stopping. The other errors are those of a link. */
    void (*closed)(void *owner, const struct gn_channel_peer *peer, enum gn_err err);
    void *owner;
};

/* Starts to accept streams. Borrows `env`. Returns NULL if there is no memory. */
struct gn_channel_server *gn_channel_server_new(const struct gn_spaces_env *env);
void gn_channel_server_close(struct gn_channel_server *s); /* Ends all streams, without notifying the listeners. */
void gn_channel_server_free(struct gn_channel_server *s);  /* `s` may be NULL. */

/* Adds a space, and borrows the arguments. Returns NULL if there is no memory. */
struct gn_channel *gn_channel_new(struct gn_channel_server *s, struct gn_replica *replica, struct gn_members *members);
/* Ends the streams of the space, and notifies the listeners later. Call this when the read key has changed. */
void gn_channel_interrupt(struct gn_channel *c);
/* Ends the streams of the space for good, without notifying the listeners. Sending then returns GN_E_CLOSED. */
void gn_channel_close(struct gn_channel *c);
void gn_channel_free(struct gn_channel *c); /* `c` may be NULL. */
/* Copies `listener`. Messages of a protocol without a listener are ignored. */
void gn_channel_listen(struct gn_channel *c, enum gn_channel_protocol protocol,
                       const struct gn_channel_listener *listener);

/* Copies a request for another member, and dials that member if necessary. Returns GN_E_FULL if a backlog is at its
 * limit, GN_E_REFUSED if the member was removed, GN_E_NO_MEMORY, or an error of gn_links_open. */
GN_MUST_CHECK enum gn_err gn_channel_send(struct gn_channel *c, const struct gn_id *to,
                                          enum gn_channel_protocol protocol, struct gn_slice message);
/* Works like gn_channel_send, but uses the stream that `to` has opened. Returns GN_E_CLOSED if there is none. */
GN_MUST_CHECK enum gn_err gn_channel_reply(struct gn_channel *c, const struct gn_id *to,
                                           enum gn_channel_protocol protocol, struct gn_slice message);
/* Works like gn_channel_send for a ping, to which the peer's channel responds by itself. */
GN_MUST_CHECK enum gn_err gn_channel_ping(struct gn_channel *c, const struct gn_id *to);

struct gn_channel_status {
    bool is_open;        /* True if the stream exists, and the peer has proved its membership. */
    gn_time_us heard_at; /* When the peer last sent any bytes, or 0. It also does so while it reads a long message. */
    gn_time_us rtt, pto; /* The round-trip time and the probe timeout of an open stream, and otherwise 0. */
    size_t backlog;      /* The number of unsent bytes. */
};
/* Describes the stream that the peer has opened if `is_opener` is true, and otherwise this node's stream. */
struct gn_channel_status gn_channel_status(const struct gn_channel *c, const struct gn_id *peer, bool is_opener);

#endif
