/* transport/link/links.h - QUIC connections to peers, one per peer, shared by everything that talks to them in streams.
 *
 * Life: gn_links_new .. gn_links_drain .. gn_links_stop .. gn_links_free. Threads: one owner. Purity: pure, but for
 * what GnuTLS does inside of the endpoint; time and the sending of packets are the driver's: link/uv_links.h on a loop,
 * a simulated world in sim/world/streams.h.
 *
 * A stream begins with one byte that says what it is for (enum gn_link_kind). The asking side opens the stream and
 * writes its request; a service registers for its kind. A connection is dialled when the first stream wants it, kept
 * while streams run, and closed after GN_LINKS_IDLE without any. Three quarters of all may be made by others; beyond
 * that the group of addresses (gn_addr_group) that has most of them loses one. Two connections to one peer (both sides
 * dialled at once) are both served; new streams take the one that was heard last. When a peer connects anew, as it does
 * after a crash, streams that still wait to reach it elsewhere go there, and an older connection that does not answer
 * is given up (TIMEOUT). One that was dialled for a query carries queries alone: its packets stay small, which spares
 * the search for larger ones (docs/design/simulator.md).
 */
#ifndef GN_LINK_LINKS_H
#define GN_LINK_LINKS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/slice.h"
#include "transport/quic/quic.h"

#define GN_LINKS_IDLE GN_SECONDS(20)
#define GN_LINKS_SWEEP GN_SECONDS(5) /* so often connections that idle are looked for */
#define GN_LINKS_WAITING_MAX 64U     /* streams of one peer that wait for its handshake, or until it allows more */

enum gn_link_kind {
    GN_LINK_QUERY = 1,  /* one overlay query and its reply: docs/reference/protocol.md, "Streams" */
    GN_LINK_FILE = 2,   /* file ranges: docs/reference/protocol.md, "Files" */
    GN_LINK_GOSSIP = 3, /* topics: docs/reference/protocol.md, "Topics" */
    GN_LINK_SPACE = 4,  /* replicas of a key-value space made equal: docs/reference/protocol.md, "Spaces" */
    GN_LINK_RELAY = 5,  /* reservations and circuits: docs/reference/protocol.md, "Relays" */
    GN_LINK_PUNCH = 6,  /* a direct path is agreed upon: docs/reference/protocol.md, "Opening a direct path" */
    GN_LINK_KINDS = 7
};

/* Codes of RESET_STREAM, STOP_SENDING and CONNECTION_CLOSE. */
enum gn_link_code {
    GN_LINK_DONE = 0,
    GN_LINK_BAD_REQUEST = 1,
    GN_LINK_BUSY = 2,
    GN_LINK_INTERNAL = 3,
    GN_LINK_SHUTDOWN = 4
};

struct gn_links;
struct gn_link_stream;

/* What the owner of a stream hears, always from the loop, never from inside of a call of its own. All may be NULL but
 * closed. Inside any of them the owner may write, consume, abort. */
struct gn_link_stream_ops {
    /* In order; borrowed. The peer may send more only as the owner consumes (gn_link_consume). */
    void (*data)(void *user, struct gn_slice data, bool fin);
    /* Room again after GN_E_FULL from a write; and once for a stream that waited, when it stands. */
    void (*writable)(void *user);
    /* Last call, the stream is freed after it: OK both directions ended; CANCELLED by us (abort); REFUSED reset or
     * stopped by the peer; TIMEOUT, UNREACHABLE, AUTH, CLOSED: the connection failed or ended. */
    void (*closed)(void *user, enum gn_err err);
};

/* Lent bytes: embed it at the front of what holds the bytes; `released` comes exactly once for a lend that gave OK. */
struct gn_link_lend {
    void (*released)(struct gn_link_lend *lend);
};

/* A peer opened a stream of a kind that we serve: return what it belongs to, fill ops; or NULL to refuse it. */
typedef void *(*gn_link_accept_fn)(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                                   const struct gn_link_stream_ops **ops);

/* Gives the endpoint its time and sends its packets. */
struct gn_links_driver {
    gn_time_us (*now)(void *ctx);
    void (*wake)(void *ctx); /* there is something to send: pump soon, not from inside of this call */
    void (*pump)(void *ctx); /* at once; nothing happens when it is pumping already */
};

struct gn_links_config {
    struct gn_quic_config quic;           /* copied */
    const struct gn_links_driver *driver; /* borrowed, and ctx */
    void *ctx;
};

GN_MUST_CHECK enum gn_err gn_links_new(struct gn_links **out, const struct gn_links_config *config);
/* Streams of this kind go to `accept`; NULL: they are refused from now on. */
void gn_links_serve(struct gn_links *l, enum gn_link_kind kind, gn_link_accept_fn accept, void *owner);

/* For the driver. The endpoint, which gets packets, time and is asked for packets; then each of its events; soon after
 * each `wake`, with no call of an owner under way, owners hear what has ended; every GN_LINKS_SWEEP, while there are
 * connections, those that idle are closed. */
struct gn_quic *gn_links_quic(const struct gn_links *l);
void gn_links_event(struct gn_links *l, const struct gn_quic_event *ev);
void gn_links_rest(struct gn_links *l);
void gn_links_sweep(struct gn_links *l);

/* Opens a stream to the peer with the id peer->id and sends the kind byte. Borrows ops and calls none of them before it
 * returns. `closed` reports every later failure.
 *
 * The peer is dialled by its id. peer->addr is only a hint: it may be stale, or have the family NONE. Callers do not
 * look up addresses and do not try them one after the other. If there is no connection yet, these sources are tried
 * concurrently, and the first path that works carries the stream:
 *   - peer->addr, and the addresses given to earlier calls and to gn_links_hint;
 *   - the routing table, if the links belong to a host (node/host/host.h);
 *   - in a full node also LAN neighbours, a DHT lookup of the id, and the addresses and relays in the peer's signed
 *     record.
 * If no path works, `closed` reports UNREACHABLE, usually after 6 to 10 s and on slow networks after up to 40 s. The
 * caller decides when to try again. The same sources are used when an established connection stops responding.
 * GN_LINK_QUERY is the exception: it dials peer->addr and nothing else.
 *
 * UNREACHABLE: no address is known and none can be looked up; a full node returns this for queries only. FULL: too many
 * connections or waiting streams. CLOSED: the links are draining. */
GN_MUST_CHECK enum gn_err gn_links_open(struct gn_links *l, struct gn_link_stream **out, const struct gn_contact *peer,
                                        enum gn_link_kind kind, const struct gn_link_stream_ops *ops, void *user);
/* Adds an address at which the peer may be reachable, for example from a link, a ticket or a provider record. Call it
 * for every address, before or after gn_links_open: a dial in progress tries the address immediately. A hint alone
 * sends no packet. The 12 newest hints of a peer are cached, and 256 in total. Unusable addresses are ignored. */
void gn_links_hint(struct gn_links *l, const struct gn_contact *peer);

/* The connection stands and the stream is open: bytes leave at once. */
bool gn_link_stands(const struct gn_link_stream *s);
/* Bytes that the send buffer would take now; it grows as the peer acknowledges. */
uint64_t gn_link_room(const struct gn_link_stream *s);
/* Copies. FULL: wait for writable. Other errors: closed follows. Before the handshake is done small writes are kept. */
GN_MUST_CHECK enum gn_err gn_link_write(struct gn_link_stream *s, struct gn_slice data, bool fin);
/* Borrows until released. Only on a stream that stands (accepted, or after the first data). */
GN_MUST_CHECK enum gn_err gn_link_lend(struct gn_link_stream *s, struct gn_slice data, struct gn_link_lend *lend);
void gn_link_consume(struct gn_link_stream *s, uint64_t bytes);
/* When a stream of ours of the same kind last brought data over this connection; 0: none did. A peer that has much to
 * send lets some streams wait for others. */
gn_time_us gn_link_brought_at(const struct gn_link_stream *s);
/* Ends the stream in both directions with a code: nothing comes any more but closed(CANCELLED), and that later. */
void gn_link_abort(struct gn_link_stream *s, enum gn_link_code code);
/* The same without any closed: the owner goes away itself, and must not look at the stream again. */
void gn_link_drop(struct gn_link_stream *s, enum gn_link_code code);
/* Nothing comes any more but closed, whichever side ended it. */
bool gn_link_is_over(const struct gn_link_stream *s);
/* Inside of `closed`: returns true if the peer ended the stream with GN_LINK_BAD_REQUEST. */
bool gn_link_was_bad_request(const struct gn_link_stream *s);
/* The peer on the other end, and where it was when the stream began. */
const struct gn_contact *gn_link_peer(const struct gn_link_stream *s);
/* Where its connection leads now; family NONE: it has ended. */
struct gn_addr gn_link_addr(const struct gn_link_stream *s);
/* The smoothed round-trip time of the stream's connection; 0 until it has been measured, and after the stream ended. */
gn_time_us gn_link_rtt(const struct gn_link_stream *s);
/* QUIC's probe timeout for the stream's connection, without back-off: the round-trip time plus a margin for its
 * variation and for delayed acknowledgements. It is 1 s while the round-trip time is unknown, and never 0. */
gn_time_us gn_link_pto(const struct gn_link_stream *s);
/* Its connection says something after so much silence, for as long as it lives. */
void gn_link_keep_alive(struct gn_link_stream *s, gn_time_us interval);
/* Do both run on one connection? */
bool gn_link_is_beside(const struct gn_link_stream *s, const struct gn_link_stream *other);

/* The peer has just been heard another way, at this address. QUIC sends again ever more rarely what is lost, so after
 * an outage the peer would be met late: a connection that has been waiting for it since `since` is given up (TIMEOUT),
 * one that is still being made begins anew, with its streams. True: there was one. */
bool gn_links_hurry(struct gn_links *l, const struct gn_contact *peer, gn_time_us since);
bool gn_links_connected(const struct gn_links *l, const struct gn_id *peer);
size_t gn_links_len(const struct gn_links *l); /* connections that stand or are being made */
void gn_links_counters(const struct gn_links *l, struct gn_quic_counters *out);
/* The driver's clock. */
gn_time_us gn_links_now(const struct gn_links *l);
/* What waits to be sent leaves at once. */
void gn_links_pump(struct gn_links *l);
/* Says goodbye on every connection and refuses new ones. */
void gn_links_drain(struct gn_links *l);
/* Ends all streams at once and calls closed(CANCELLED) before it returns; from now on nothing but gn_links_free does
 * anything. */
void gn_links_stop(struct gn_links *l);
/* After gn_links_stop. NULL is fine. */
void gn_links_free(struct gn_links *l);

#endif
