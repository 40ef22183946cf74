/* transport/link/links.h - authenticated streams to peers over shared QUIC connections.
 *
 * Create the links with gn_links_new. To shut down, call gn_links_drain, gn_links_stop and gn_links_free in that
 * order. All functions must be called from one thread. The module does no I/O: a driver supplies the time and sends
 * the packets. link/uv_links.h is the driver for libuv, and sim/testbed/streams.h is the driver for the simulator.
 *
 * The first byte of a stream is its kind (enum gn_link_kind). The client opens a stream and writes a request, and
 * the peer passes the stream to the service that is registered for that kind.
 *
 * A connection is dialled when the first stream needs it, and closed after GN_LINKS_IDLE without a stream. Inbound
 * connections may use three quarters of the connection limit. Beyond that, the address group (gn_addr_group) with
 * the most inbound connections loses one. If both sides dial at the same time, both connections are served, and new
 * streams use the connection that received a packet most recently.
 *
 * When a peer connects again, for example after a crash, waiting streams move to the new connection. An older
 * connection that no longer responds ends with GN_E_TIMEOUT.
 *
 * A connection that was dialled for a query carries only queries. It uses small packets, which avoids the cost of
 * path MTU discovery.
 */
#ifndef GN_LINK_LINKS_H
#define GN_LINK_LINKS_H

#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/quic/qengine.h"

#define GN_LINK_CONTROL_MAX ((size_t)64 << 10)
#define GN_LINKS_IDLE GN_SECONDS(20)
#define GN_LINK_URGE_INTERVAL GN_MS(200)
#define GN_LINK_SHORT_OUTAGE GN_SECONDS(4) /* The longest outage for which gn_link_urge helps. */
#define GN_LINKS_SWEEP GN_SECONDS(5)       /* Interval at which the driver calls gn_links_sweep. */
/* Maximum number of streams per connection that wait for the handshake, or for the peer to allow more streams. */
#define GN_LINKS_WAITING_MAX 64U

/* The values are sent on the wire. Each comment names a heading in docs/protocol. */
enum gn_link_kind {
    /* The stream carries one DHT query and its response. See docs/protocol/connections.md, "Streams". */
    GN_LINK_QUERY = 1,
    GN_LINK_FILE = 2,   /* Requests for ranges of a file. See docs/protocol/files.md, "File requests". */
    GN_LINK_GOSSIP = 3, /* The stream carries publish/subscribe messages. See docs/protocol/topics.md, "Topics". */
    /* The stream syncs two replicas of a key-value space. See docs/protocol/spaces.md, "Spaces". */
    GN_LINK_SPACE = 4,
    GN_LINK_RELAY = 5,   /* Relay reservations and circuits. See docs/protocol/connections.md, "Relays". */
    GN_LINK_PUNCH = 6,   /* Coordination of hole punching. See docs/protocol/connections.md, "Opening a direct path". */
    GN_LINK_SERVICE = 7, /* Bytes to and from a named service. See "Services". */
    GN_LINK_FOLDER = 8,  /* The files of a synced folder. See "Folder contents". */
    GN_LINK_CODE = 9,    /* The messages of `send` and `pair`. See "Codes". */
    GN_LINK_FOLDER_STATE = 10, /* A member's report on a synced folder. See "Folder states". */
    GN_LINK_PRESENCE = 11,     /* Keeps two members connected. See "Meeting through Mainline". */
    GN_LINK_ROTATION = 12,     /* Passes on a new network key. See "Key rotation". */
    GN_LINK_INVITATION = 13,   /* Exchanges an invitation for a ticket. See "Invitations". */
    GN_LINK_EPOCH = 14,        /* Passes on the rekeys of a space. See "Rekeying". */
    GN_LINK_OFFER = 15,        /* Offers a synced folder. See "Folder offers". */
    GN_LINK_MEMBER = 16,       /* Turns and locks of a space. See "Member channels". */
    GN_LINK_KINDS              /* One more than the highest kind. */
};

/* Application error codes for the QUIC frames RESET_STREAM, STOP_SENDING and CONNECTION_CLOSE. */
enum gn_link_code {
    GN_LINK_DONE = 0,
    GN_LINK_BAD_REQUEST = 1,
    GN_LINK_BUSY = 2,
    GN_LINK_INTERNAL = 3,
    GN_LINK_SHUTDOWN = 4
};

struct gn_links;
struct gn_link_stream;

/* Callbacks to the owner of a stream. They run from the event loop, never from inside a call that the owner makes.
 * Only `closed` is required. A callback may write to the stream, consume data or abort the stream. */
struct gn_link_stream_ops {
    /* Delivers received bytes in order. `data` is valid only during the call, and `fin` marks the end of the peer's
     * data. The peer gets more flow control credit only when the owner calls gn_link_consume. */
    void (*data)(void *user, struct gn_slice data, bool fin);
    /* Reports that the stream accepts data again after a write returned GN_E_FULL. It is also called once when a
     * waiting stream opens. */
    void (*writable)(void *user);
    /* Reports the end of the stream, which is freed when the callback returns. `err` is GN_OK if both directions
     * finished, GN_E_CANCELLED if this node aborted the stream, and GN_E_REFUSED if the peer reset or stopped it.
     * GN_E_TIMEOUT, GN_E_UNREACHABLE, GN_E_AUTH and GN_E_CLOSED mean that the connection failed or ended. */
    void (*closed)(void *user, enum gn_err err);
};

/* Tracks a buffer that is passed to gn_link_lend. Embed this struct at the start of the object that holds the
 * buffer. `released` is called exactly once for each gn_link_lend that returned GN_OK. */
struct gn_link_lend {
    void (*released)(struct gn_link_lend *lend);
};

/* Accepts a stream that a peer has opened. The function sets `*ops` and returns the `user` pointer for those
 * callbacks, or returns NULL to reject the stream. */
typedef void *(*gn_link_accept_fn)(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                                   const struct gn_link_stream_ops **ops);

/* Callbacks to the I/O driver, which supplies the time and sends the packets of the QUIC endpoint. */
struct gn_links_driver {
    gn_time_us (*now)(void *ctx);
    /* Asks the driver to call gn_links_rest and send pending packets later. The driver must not send from inside
     * this callback. */
    void (*wake)(void *ctx);
    void (*pump)(void *ctx); /* Sends pending packets immediately. It does nothing if it is called recursively. */
};

struct gn_links_config {
    struct gn_qengine_config quic; /* Configuration of the QUIC endpoint. It is copied. */
    /* The I/O driver. The driver and its `ctx` must outlive the struct gn_links. */
    const struct gn_links_driver *driver;
    void *ctx;
};

/* Creates a connection manager and its QUIC endpoint. The caller frees `*out` with gn_links_free. On failure,
 * returns GN_E_NO_MEMORY or GN_E_CRYPTO and sets `*out` to NULL. */
GN_MUST_CHECK enum gn_err gn_links_new(struct gn_links **out, const struct gn_links_config *config);
/* Registers `accept` for inbound streams of type `kind`, and passes `owner` to it. A kind can have only one service.
 * If `accept` is NULL, such streams are rejected from now on. */
void gn_links_serve(struct gn_links *l, enum gn_link_kind kind, gn_link_accept_fn accept, void *owner);

/* Returns the QUIC endpoint, which `l` owns. The I/O driver passes packets and the time to the endpoint and sends
 * its output. */
struct gn_qengine *gn_links_quic(const struct gn_links *l);
/* Handles one event of the QUIC endpoint. The driver calls this function for every event. */
void gn_links_event(struct gn_links *l, const struct gn_qengine_event *ev);
/* Calls `closed` for the streams that have ended. The driver calls this function soon after each `wake`, when no
 * callback is running. */
void gn_links_rest(struct gn_links *l);
/* Closes idle, dead and stuck connections, and expired streams. The driver calls this function every GN_LINKS_SWEEP
 * while connections exist. */
void gn_links_sweep(struct gn_links *l);

/* Opens a stream to the peer with the id peer->id and sends the kind byte. Borrows `ops`, and calls no callback
 * before it returns. `closed` reports every later failure.
 *
 * The peer is dialled by its id. peer->addr is only a hint: it may be stale, or have the family GN_ADDR_NONE.
 * Callers need not look up addresses or try them in turn. If there is no connection yet, these sources are tried
 * concurrently, and the first path that works carries the stream:
 * - peer->addr, and the addresses given to earlier calls and to gn_links_hint;
 * - the routing table, if the links belong to a host (node/host/host.h);
 * - in a full node also LAN neighbours, a DHT lookup of the id, and the addresses and relays in the peer's signed
 *   record.
 *
 * If no path works, `closed` reports GN_E_UNREACHABLE, usually after 6 to 10 s and on slow networks after up to 40
 * s. The caller decides when to try again. The same sources are used when an established connection stops
 * responding. GN_LINK_QUERY is the exception: it dials only peer->addr.
 *
 * Returns GN_E_UNREACHABLE if no address is known and none can be looked up, which in a full node happens only for
 * queries. Returns GN_E_FULL if there are too many connections or waiting streams, and GN_E_CLOSED if the links are
 * shutting down.
 */
GN_MUST_CHECK enum gn_err gn_links_open(struct gn_links *l, struct gn_link_stream **out, const struct gn_contact *peer,
                                        enum gn_link_kind kind, const struct gn_link_stream_ops *ops, void *user);
/* Adds an address at which the peer may be reachable, for example from a ghost: URL, a space ticket or a DHT
 * provider record. Call it for every address, before or after gn_links_open. A connection attempt in progress tries
 * the address immediately, but otherwise no packet is sent. The 12 newest addresses of a peer are cached, and 256 in
 * total. Unusable addresses are ignored. */
void gn_links_hint(struct gn_links *l, const struct gn_contact *peer);

/* Returns true if the stream is open on an established connection and has not ended. */
bool gn_link_stands(const struct gn_link_stream *s);
/* Returns the free space in the stream's send buffer, in bytes. The space grows as the peer acknowledges data. */
uint64_t gn_link_room(const struct gn_link_stream *s);
/* Returns the number of bytes of an open stream that the peer has not acknowledged, and sets `*in_flight` to the
 * number of those that have been sent. */
uint64_t gn_link_unacked(const struct gn_link_stream *s, uint64_t *in_flight);
/* Queues a copy of `data`. `fin` ends this side of the stream. Up to 80 KiB are buffered before the stream opens.
 * Returns GN_E_FULL if the buffer is full, in which case the caller waits for `writable`. Returns GN_E_CLOSED if the
 * stream has ended, or another error of gn_qengine_stream_write. */
GN_MUST_CHECK enum gn_err gn_link_write(struct gn_link_stream *s, struct gn_slice data, bool fin);
/* Works like gn_link_write, for a protocol of short messages that a peer has no reason to leave unread. Fails with
 * GN_E_FULL before the connection's streams of this kind have twice GN_LINK_CONTROL_MAX unacknowledged bytes, but never
 * below that limit. No `writable` follows, so the caller aborts the stream. */
GN_MUST_CHECK enum gn_err gn_link_write_control(struct gn_link_stream *s, struct gn_slice data, bool fin);
/* Queues `data` without copying it. The bytes must stay valid until lend->released is called. The stream must be
 * open (see gn_link_stands). Returns the same errors as gn_link_write. */
GN_MUST_CHECK enum gn_err gn_link_lend(struct gn_link_stream *s, struct gn_slice data, struct gn_link_lend *lend);
/* Reports that the owner has processed `bytes` of the received data, which allows the peer to send that many more. */
void gn_link_consume(struct gn_link_stream *s, uint64_t bytes);
/* Returns when an outbound stream of the same kind last received data on this stream's connection, or 0 if none has.
 * A busy peer may delay one stream while it serves others, and this time shows that the peer is making progress. */
gn_time_us gn_link_brought_at(const struct gn_link_stream *s);
/* Aborts the stream in both directions and sends `code` to the peer. The only remaining callback is `closed` with
 * GN_E_CANCELLED, which runs later. */
void gn_link_abort(struct gn_link_stream *s, enum gn_link_code code);
/* Aborts the stream like gn_link_abort, but without calling `closed`. The owner must not use the stream afterwards. */
void gn_link_drop(struct gn_link_stream *s, enum gn_link_code code);
/* Returns true if the stream has ended, so that `closed` is its only remaining callback. */
bool gn_link_is_over(const struct gn_link_stream *s);
/* Returns true if the peer ended the stream with GN_LINK_BAD_REQUEST. Call this function from the `closed` callback. */
bool gn_link_was_bad_request(const struct gn_link_stream *s);
/* Returns the peer's id and its address at the start of the stream. The result is valid as long as the stream is. */
const struct gn_contact *gn_link_peer(const struct gn_link_stream *s);
/* Returns the current remote address of the stream's connection. The family is GN_ADDR_NONE if the stream has ended. */
struct gn_addr gn_link_addr(const struct gn_link_stream *s);
/* Returns the smoothed round-trip time of the stream's connection, or 0 if it is unknown or the stream has ended. */
gn_time_us gn_link_rtt(const struct gn_link_stream *s);
/* Returns QUIC's probe timeout for the stream's connection, without back-off: the round-trip time plus a margin for
 * its variation and for delayed acknowledgements. The result is 1 s while the round-trip time is unknown, and never
 * 0. */
gn_time_us gn_link_pto(const struct gn_link_stream *s);
/* Makes the stream's connection send a keep-alive after `interval` of silence. The setting stays in effect after the
 * stream has closed. */
void gn_link_keep_alive(struct gn_link_stream *s, gn_time_us interval);
/* Makes the stream's connection notice the end of a short outage immediately, whereas QUIC's back-off can double the
 * length of that outage. Call this GN_LINK_URGE_INTERVAL after a write, and again after that time while it returns
 * true. */
bool gn_link_urge(struct gn_link_stream *s);
/* Marks an open stream that cannot be restarted, such as a login session. Until the stream ends, its connection sends
 * keep-alives and is not replaced when it falls silent, so only QUIC's idle timeout ends the stream in an outage. */
void gn_link_hold(struct gn_link_stream *s);
/* Passes the stream to another owner, which receives all further callbacks. Borrows `ops`. */
void gn_link_hand_over(struct gn_link_stream *s, const struct gn_link_stream_ops *ops, void *user);
/* Returns the code with which the peer aborted the stream, or 0 if no code is known. Call this function from the
 * `closed` callback. */
uint64_t gn_link_peer_code(const struct gn_link_stream *s);
/* Returns true if both streams use the same connection. */
bool gn_link_is_beside(const struct gn_link_stream *s, const struct gn_link_stream *other);

/* Reports that the peer has just been seen at peer->addr outside QUIC, so that QUIC's back-off does not delay
 * recovery from an outage. This affects connections that have been waiting for the peer since before the time
 * `since`. If such a connection is established, it ends with GN_E_TIMEOUT. If it is still connecting, the attempt
 * restarts and keeps its streams. Returns true if any connection was affected. */
bool gn_links_hurry(struct gn_links *l, const struct gn_contact *peer, gn_time_us since);
/* Returns true if a connection to `peer` is established. */
bool gn_links_connected(const struct gn_links *l, const struct gn_id *peer);
/* Returns the number of connections, including those that are still being established. */
size_t gn_links_len(const struct gn_links *l);
/* Copies the counters of the QUIC endpoint to `out`. */
void gn_links_counters(const struct gn_links *l, struct gn_qengine_counters *out);
/* Returns the current time of the I/O driver's clock. */
gn_time_us gn_links_now(const struct gn_links *l);
/* Sends all pending packets immediately. */
void gn_links_pump(struct gn_links *l);
/* Closes every connection with GN_LINK_SHUTDOWN and rejects new connections. */
void gn_links_drain(struct gn_links *l);
/* Ends all streams, and calls their `closed` callbacks with GN_E_CANCELLED before it returns. Afterwards only
 * gn_links_free has any effect. */
void gn_links_stop(struct gn_links *l);
/* Frees `l`, which must have been stopped with gn_links_stop. `l` may be NULL. */
void gn_links_free(struct gn_links *l);

#endif
