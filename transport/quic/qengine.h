/* transport/quic/qengine.h - a QUIC version 1 endpoint, which does no I/O of its own.
 *
 * Only one thread may use an endpoint at a time. The caller supplies the time and the random seed, although GnuTLS
 * also reads its own clock and entropy. A `now` argument that is earlier than a previous one is treated as the
 * previous one.
 *
 * An endpoint both dials and accepts connections. Whenever something has happened, the driver takes these steps.
 * transport/quic/uv_quic.h is such a driver for libuv.
 *   1. Call gn_qengine_receive for each datagram, and gn_qengine_expire if gn_qengine_deadline has passed.
 *   2. Call gn_qengine_next_event until it returns false, and handle each event.
 *   3. Call gn_qengine_send until it returns false, and send each batch of packets.
 *   4. Set a timer for gn_qengine_deadline.
 *
 * Identity: both sides use their Ed25519 key as a TLS raw public key (RFC 7250), and that key is the node id. A dial
 * names the expected id and fails if the peer has another key. The id is also checked on session resumption. 0-RTT
 * is disabled. The ALPN protocol is "ghostnet/1" and is mandatory.
 *
 * Private networks: net_id protects the handshake in two ways, so that the port does not respond to outsiders.
 * - The first destination connection id contains an 8-byte BLAKE2b MAC under a key that is derived from net_id. A
 *   long-header packet with an unknown id and an invalid MAC is dropped without any state or response.
 * - The Initial keys (RFC 9001 section 5.2) are derived from both net_id and the connection id, so a node without
 *   net_id can neither read nor write handshake packets.
 *
 * The connection ids that this endpoint issues contain a 3-byte MAC. Only packets with such an id get a stateless
 * reset.
 *
 * Foreign endpoints (config.foreign) speak standard QUIC to any program, as HTTP/3 requires. They use X.509
 * certificates and the connection ids and Initial keys of RFC 9001, and they respond to any client. An endpoint is
 * either a node endpoint or a foreign endpoint.
 */
#ifndef GN_QUIC_QENGINE_H
#define GN_QUIC_QENGINE_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/udp/packet.h"

struct gn_qengine;
struct gn_budget;
struct gn_tls_cred;

/* A connection handle. Handles are never reused, so a call with a stale handle returns GN_E_CLOSED. 0 means no
 * connection. */
typedef uint64_t gn_qengine_conn;

/* CUBIC is ngtcp2's. BBR is this library's own variant, which behaves alike with every version of ngtcp2. AUTO uses
 * CUBIC when the peer is on loopback, where pacing costs CPU time and gains nothing, and BBR otherwise. */
enum gn_qengine_cc { GN_QENGINE_CC_AUTO, GN_QENGINE_CC_CUBIC, GN_QENGINE_CC_BBR };

#define GN_QENGINE_CONNS_DEFAULT 1024U
#define GN_QENGINE_ALPN_MAX 32U
#define GN_QENGINE_REASON_MAX 255U /* Longer reasons for a close are truncated. */

struct gn_qengine_config {
    uint8_t seed[32];   /* The node's Ed25519 seed. The endpoint's copy is wiped by gn_qengine_free. */
    uint8_t net_id[16]; /* Identifies the private network. */
    /* In a network that uses hidden mode, points to the number of hours since 1970, which the caller keeps up to
     * date. Otherwise NULL. */
    const uint64_t *hour;
    uint8_t rng_seed[32]; /* Secret seed for the endpoint's random number generator. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    /* In the following fields, 0 selects the default. */
    /* Maximum number of connections (default 1,024). One eighth is reserved for outbound connections. */
    uint32_t conns_max;
    /* Maximum number of concurrent inbound handshakes (default 256). Further Initial packets are dropped. */
    uint32_t half_open_max;
    /* With this many concurrent inbound handshakes (default 64), clients must validate their address with a Retry. */
    uint32_t retry_above;
    /* Maximum number of new inbound connections per second from one /24 or /48 network (default 50). A burst may be
     * twice as large. */
    uint32_t initials_per_second;
    uint32_t streams_max; /* Maximum number of streams that the peer may have open per connection (default 256). */
    uint32_t tickets_max; /* Maximum number of cached session tickets (default 256). The oldest is evicted first. */
    /* Maximum number of received but unconsumed bytes per connection (default 16 MiB). Each stream is guaranteed an
     * equal share, however much the other streams hold. */
    uint64_t conn_window;
    /* Maximum number of received but unconsumed bytes per stream (default 6 MiB). If this field and conn_window are
     * both 0, a stream on a path with a large bandwidth-delay product gets up to 26 MiB more. */
    uint64_t stream_window;
    /* Initial flow control window of a connection (default 1.5 MiB). The window doubles when the peer uses it up
     * within two round trips. */
    uint64_t conn_window_first;
    /* Number of bytes that a stream may receive before the application consumes any (default 1 MiB). The stream gets
     * less if the connection's flow control window is nearly used up. */
    uint64_t stream_window_first;
    /* Maximum number of written but unacknowledged bytes per stream (see gn_qengine_stream_write). The default is 4
     * MiB, and grows with the bandwidth-delay product up to 32 MiB. */
    uint64_t send_buffer;
    /* Limit on the written but unacknowledged bytes per connection (default: no limit). Above this limit,
     * gn_qengine_stream_room allows each stream only a sixteenth of send_buffer. The bytes of less urgent streams do
     * not count against a stream. */
    uint64_t conn_send_buffer;
    gn_time_us idle_timeout;      /* A connection closes after this much silence (default 30 s). */
    gn_time_us keep_alive;        /* A PING is sent after this much silence (default: never). */
    gn_time_us handshake_timeout; /* Time limit for a handshake (default 10 s). */
    enum gn_qengine_cc cc;
    /* Largest UDP payload for loopback addresses (default 1,444, at most 16,250). gn_os_udp_loopback_payload returns
     * a suitable value. */
    size_t loopback_payload;
    bool no_inbound;          /* If true, inbound connections are ignored. */
    struct gn_budget *budget; /* Borrowed limits on bandwidth and connections, or NULL for no limits. */
    bool count_lost;          /* If true, counters.packets_lost is maintained, which costs CPU time for every packet. */
    /* Borrowed ALPN protocol name, which both sides must use. The default is "ghostnet/1", or the list in `foreign`. */
    const char *alpn;
    /* If not NULL, the endpoint uses standard QUIC with X.509 certificates instead of ghostnet's node
     * authentication, and is called "foreign". It takes a reference to these credentials, which hold a server's
     * certificates or the certificates that a client trusts. Their ticket key is ignored. `seed` may then be any
     * secret, net_id is ignored, and gn_qengine_id is zero. */
    struct gn_tls_cred *foreign;
    /* Number of unidirectional streams that the peer may open. The default is 0, or 16 if `foreign` is set. */
    uint32_t oneway_max;
    bool accepts_datagrams; /* If true, the peer may send DATAGRAM frames (RFC 9221). */
};

struct gn_qengine_counters {
    uint64_t packets_in, bytes_in, packets_out, bytes_out;
    uint64_t dials, accepted; /* Outbound and inbound handshakes that were started. */
    uint64_t handshakes_done, handshakes_failed, handshakes_timed_out, wrong_id, resumed;
    uint64_t dropped_stranger; /* Packets whose connection id had an invalid MAC. */
    /* Packets that were not valid QUIC, and packets with an unknown connection id. */
    uint64_t dropped_malformed, dropped_unknown;
    uint64_t dropped_initial_rate, dropped_initial_full, dropped_no_memory;
    uint64_t retries_sent, retries_bad, resets_sent, resets_received, versions_negotiated;
    uint64_t closed_idle, closed_by_peer, closed_by_us, closed_error;
    uint64_t broken; /* Established connections that ended through a timeout, a stateless reset or a protocol error. */
    uint64_t path_changes;
    /* Sent packets that were declared lost. They are counted only if config.count_lost is set. */
    uint64_t packets_lost;
};

enum gn_qengine_event_type {
    GN_QENGINE_CONNECTED, /* The handshake has completed. The event sets conn, peer, addr, inbound, resumed and small.
                           */
    /* The connection has ended, and err and app_error give the reason. This is the last event of every dial and of
     * every connection that reported CONNECTED. */
    GN_QENGINE_CLOSED,
    GN_QENGINE_STREAM_OPENED, /* The peer has opened `stream`. */
    /* `data` has arrived at `offset` of `stream`, in order and without gaps. `data` may be empty if `fin` is set. */
    GN_QENGINE_STREAM_DATA,
    GN_QENGINE_WRITABLE, /* `stream` accepts data again after a write returned GN_E_FULL. */
    /* The buffer that was passed to gn_qengine_stream_lend with `token` is no longer needed. Its connection may already
     * be closed. */
    GN_QENGINE_RELEASED,
    GN_QENGINE_STREAM_RESET, /* The peer has reset `stream` with app_error, so no more data will arrive. */
    /* The peer has sent STOP_SENDING for `stream`, so further writes fail. A node detects this only when data is about
       to be sent. app_error is then 0, and STREAM_CLOSED has the code. */
    GN_QENGINE_STREAM_STOPPED,
    /* Both directions of `stream` have ended, and app_error is the error code or 0. This is the stream's last event. */
    GN_QENGINE_STREAM_CLOSED,
    GN_QENGINE_STREAMS_MORE, /* The peer allows more streams after gn_qengine_stream_open returned GN_E_FULL. */
    GN_QENGINE_PATH_CHANGED, /* A new path to `addr` was validated, after a NAT rebinding or gn_qengine_migrate. */
    GN_QENGINE_DATAGRAM,     /* A DATAGRAM frame with `data` has arrived. */
};

struct gn_qengine_event {
    enum gn_qengine_event_type type;
    gn_qengine_conn conn;
    void *conn_user;
    int64_t stream; /* The stream id, or -1 if the event does not concern a stream. */
    void *stream_user;
    struct gn_id peer;
    struct gn_addr addr;
    bool inbound, resumed, fin;
    bool small; /* True if either side dialled the connection with gn_qengine_dial_small. */
    uint64_t offset;
    /* The received bytes. They are valid until the next call of gn_qengine_next_event, gn_qengine_receive or
     * gn_qengine_free. */
    struct gn_slice data;
    uint64_t app_error; /* The error code that the peer's application sent. */
    /* For a CLOSED event of a foreign endpoint, the peer's reason or the cause of a failed handshake. Otherwise NULL.
     * It is valid for as long as `data`. */
    const char *why;
    void *token;
    /* The reason for a CLOSED event:
     * - GN_OK: the peer closed the connection.
     * - GN_E_CANCELLED: this endpoint closed the connection.
     * - GN_E_TIMEOUT: the handshake or the idle timer expired, or gn_qengine_finish gave up.
     * - GN_E_AUTH: the peer has the wrong id or certificate.
     * - GN_E_REFUSED: the peer rejected the handshake.
     * - GN_E_MALFORMED: the peer violated the protocol.
     * - GN_E_CLOSED: the peer sent a stateless reset or a transport error. */
    enum gn_err err;
};

struct gn_qengine_info {
    struct gn_id peer; /* The peer's id. For an inbound connection it is zero until the handshake completes. */
    struct gn_addr local, remote;
    bool inbound, connected, resumed, closing;
    char alpn[GN_QENGINE_ALPN_MAX + 1];
    gn_time_us rtt, min_rtt;
    /* Time at which the last packet arrived from the peer, or 0 if none has. Between ghostnet nodes, a packet does not
     * count while the peer's acknowledgement is overdue. */
    gn_time_us heard_at;
    uint64_t cwnd, in_flight;
    size_t mtu;                          /* Largest UDP payload on the current path. */
    uint32_t streams;                    /* Number of open streams. */
    uint64_t bytes_sent, bytes_received; /* Stream bytes that were sent and received, without retransmissions. */
};

/* Creates an endpoint from a copy of `config`. The allocator and the log must outlive the endpoint. The caller frees
 * `*out` with gn_qengine_free. Returns GN_E_NO_MEMORY or GN_E_CRYPTO on failure. */
GN_MUST_CHECK enum gn_err gn_qengine_new(struct gn_qengine **out, const struct gn_qengine_config *config,
                                         gn_time_us now);
/* Frees the endpoint and wipes its keys. Nothing is sent, so call gn_qengine_drain first to notify the peers. Lent
 * buffers are released without an event. `q` may be NULL. */
void gn_qengine_free(struct gn_qengine *q);
/* Returns the endpoint's node id, which is valid until gn_qengine_free. */
const struct gn_id *gn_qengine_id(const struct gn_qengine *q);

/* Processes one datagram, which may contain untrusted data. `packet` is borrowed for the duration of the call. */
void gn_qengine_receive(struct gn_qengine *q, const struct gn_udp_packet *packet, gn_time_us now);
/* Writes one batch of packets of one connection to `buf`, and describes the batch in `out`. `cap` must be at least
 * GN_QENGINE_TRAIN_MIN. Returns false if there is nothing to send. */
bool gn_qengine_send(struct gn_qengine *q, struct gn_udp_train *out, uint8_t *buf, size_t cap, gn_time_us now);
#define GN_QENGINE_TRAIN_MIN 16384U
/* Returns when gn_qengine_expire must be called next, possibly in the past, or GN_TIME_NEVER if no timer is running. */
gn_time_us gn_qengine_deadline(const struct gn_qengine *q);
/* Handles all timers that are due at `now`. */
void gn_qengine_expire(struct gn_qengine *q, gn_time_us now);
/* Writes the next event to `out`. Returns false if no event is pending. */
bool gn_qengine_next_event(struct gn_qengine *q, struct gn_qengine_event *out);

/* Starts a new connection to the node `id` at `remote`. `local` is the source address, or NULL to let the kernel
 * choose. Existing connections are not reused. Returns GN_E_FULL at the connection limit, and GN_E_INVALID for an
 * unusable address or id. Returns GN_E_CLOSED after gn_qengine_drain, and GN_E_UNSUPPORTED if config.foreign is set. */
GN_MUST_CHECK enum gn_err gn_qengine_dial(struct gn_qengine *q, gn_qengine_conn *out, const struct gn_id *id,
                                          const struct gn_addr *remote, const struct gn_addr *local, gn_time_us now);
/* Works like gn_qengine_dial, for a connection that carries only a few small messages. Both sides limit packets to
 * 1,200 bytes and skip path MTU discovery, which would cost more than the messages. */
GN_MUST_CHECK enum gn_err gn_qengine_dial_small(struct gn_qengine *q, gn_qengine_conn *out, const struct gn_id *id,
                                                const struct gn_addr *remote, gn_time_us now);
/* Works like gn_qengine_dial, but connects to a standard QUIC server. `host` is a name or an IP address in text form,
 * and is copied. If the server's certificate is not valid for `host`, the connection closes with GN_E_AUTH. Returns
 * GN_E_UNSUPPORTED unless config.foreign is set. */
GN_MUST_CHECK enum gn_err gn_qengine_dial_host(struct gn_qengine *q, gn_qengine_conn *out, const char *host,
                                               const struct gn_addr *remote, const struct gn_addr *local,
                                               gn_time_us now);
/* Migrates an outbound connection and its streams to another path (RFC 9000 section 9). The old path stays in use
 * until the new path is validated and PATH_CHANGED is reported. If validation fails, the connection stays on the old
 * path.
 *
 * Set `dead` if the old path no longer responds. The connection then switches immediately, so that the peer resets
 * its congestion state. The caller may migrate again if the new path does not respond either.
 *
 * `local` is the new source address, or NULL to let the kernel choose. Returns GN_E_INVALID if `local` equals the
 * current source address or the connection is inbound. Returns GN_E_AGAIN if the handshake is not confirmed, if the
 * peer has supplied no spare connection id, or if `dead` is not set and the same path is still being validated. In
 * that case, try again after a round trip.
 */
GN_MUST_CHECK enum gn_err gn_qengine_migrate(struct gn_qengine *q, gn_qengine_conn conn, const struct gn_addr *remote,
                                             const struct gn_addr *local, bool dead, gn_time_us now);
/* Works like gn_qengine_migrate with `dead` set, but also accepts the current source address. The connection can
 * therefore follow a peer that has moved, or restart its current path without waiting for the retransmission back-off.
 *
 * After any migration, the port of the connection's local address is only a number that identifies the path. */
GN_MUST_CHECK enum gn_err gn_qengine_restart_path(struct gn_qengine *q, gn_qengine_conn conn,
                                                  const struct gn_addr *remote, const struct gn_addr *local,
                                                  gn_time_us now);
/* Closes the connection by sending CONNECTION_CLOSE with `app_error`. A CLOSED event with GN_E_CANCELLED follows.
 * The streams get no more events, but their lent buffers are released. Returns GN_E_CLOSED if the connection is
 * already closed. */
enum gn_err gn_qengine_close(struct gn_qengine *q, gn_qengine_conn conn, uint64_t app_error, gn_time_us now);
/* Works like gn_qengine_close, but first waits until the peer has acknowledged all finished streams, and keeps the
 * pending events. The caller resets the other streams. `reason` is copied.
 *
 * The CLOSED event reports GN_E_TIMEOUT if nothing is acknowledged for the idle timeout, or at `deadline`. It reports
 * GN_E_CLOSED if the peer closes before it has acknowledged the data. A further call can only shorten the deadline. */
void gn_qengine_finish(struct gn_qengine *q, gn_qengine_conn conn, uint64_t app_error, const char *reason,
                       gn_time_us deadline, gn_time_us now);
/* Works like gn_qengine_close, but sends the transport error INTERNAL_ERROR, which the peer cannot mistake for an
 * orderly close. */
void gn_qengine_abort(struct gn_qengine *q, gn_qengine_conn conn, gn_time_us now);
/* Closes all connections with `app_error` and rejects new connections in both directions. The final packets are
 * available from gn_qengine_send immediately. */
void gn_qengine_drain(struct gn_qengine *q, uint64_t app_error, gn_time_us now);
/* Returns the number of open connections, including those whose handshake is in progress. */
uint32_t gn_qengine_conns(const struct gn_qengine *q);
/* Writes the connection's current state to `out`. Returns GN_E_CLOSED if the connection no longer exists. */
GN_MUST_CHECK enum gn_err gn_qengine_conn_info(const struct gn_qengine *q, struct gn_qengine_info *out,
                                               gn_qengine_conn conn);
/* Returns the time of the first send that has needed an acknowledgement since the peer's last one, or 0. */
gn_time_us gn_qengine_awaited_at(const struct gn_qengine *q, gn_qengine_conn conn);
/* Returns true if the handshake is confirmed (RFC 9001 section 4.1.2). */
bool gn_qengine_is_confirmed(const struct gn_qengine *q, gn_qengine_conn conn);
/* Returns the probe timeout (RFC 9002 section 6.2) without back-off. The result is about 1 s until a round trip has
 * been measured, and 0 if the connection is closed. */
gn_time_us gn_qengine_pto(const struct gn_qengine *q, gn_qengine_conn conn);
/* Sets the pointer that the connection's events carry in conn_user. Returns GN_E_CLOSED if the connection no longer
 * exists. */
enum gn_err gn_qengine_set_user(struct gn_qengine *q, gn_qengine_conn conn, void *user);
/* Sets the connection's keep-alive interval, which is capped at 45% of the idle timeout. 0 disables keep-alives.
 * Returns GN_E_CLOSED if the connection is closed. */
enum gn_err gn_qengine_set_keep_alive(struct gn_qengine *q, gn_qengine_conn conn, gn_time_us interval);
/* Replaces the X.509 credentials (config.foreign) that the endpoint uses for new connections. The endpoint takes a
 * reference to `cred`. */
void gn_qengine_set_foreign(struct gn_qengine *q, struct gn_tls_cred *cred);
/* Declares whether the network has a key. With a key, the limits per subnet apply to each IP address instead. */
void gn_qengine_set_keyed(struct gn_qengine *q, bool has_network_key);
/* Copies the endpoint's counters to `out`. */
void gn_qengine_counters(const struct gn_qengine *q, struct gn_qengine_counters *out);

/* ---- Datagrams (RFC 9221) ---- */

/* Returns the size of the largest datagram, or 0 if the peer accepts none or the connection is not established. */
size_t gn_qengine_datagram_max(const struct gn_qengine *q, gn_qengine_conn conn);
/* Queues a copy of `data`. If GN_QENGINE_DATAGRAMS_MAX datagrams are waiting, the oldest is dropped. Returns
 * GN_E_CLOSED, GN_E_UNSUPPORTED if the peer accepts no datagrams, GN_E_LIMIT or GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_qengine_send_datagram(struct gn_qengine *q, gn_qengine_conn conn, struct gn_slice data);
#define GN_QENGINE_DATAGRAMS_MAX 64U

/* ---- Streams (RFC 9000 section 2) ----
 *
 * Nodes use only bidirectional streams. The following functions return GN_E_CLOSED if the connection is closed, and
 * GN_E_NOT_FOUND if the stream does not exist.
 */

/* Opens a bidirectional stream and stores its id in `out`. Nothing is sent before the first write. Returns GN_E_FULL
 * if the peer allows no more streams at present. */
GN_MUST_CHECK enum gn_err gn_qengine_stream_open(struct gn_qengine *q, int64_t *out, gn_qengine_conn conn);
/* Works like gn_qengine_stream_open, but opens a unidirectional stream on which only this endpoint writes. */
GN_MUST_CHECK enum gn_err gn_qengine_stream_open_oneway(struct gn_qengine *q, int64_t *out, gn_qengine_conn conn);
/* Queues a copy of `data`. `fin` ends this side of the stream. Either all bytes are queued or none, so one write may
 * exceed send_buffer. The errors are:
 * - GN_E_FULL: at least send_buffer bytes are unacknowledged. WRITABLE follows when space is free.
 * - GN_E_LIMIT: `data` is longer than GN_QENGINE_WRITE_MAX.
 * - GN_E_INVALID: the stream was finished or reset, or is the peer's unidirectional stream.
 * - GN_E_CANCELLED: the peer sent STOP_SENDING. */
GN_MUST_CHECK enum gn_err gn_qengine_stream_write(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream,
                                                  struct gn_slice data, bool fin);
#define GN_QENGINE_WRITE_MAX ((size_t)1024 * 1024)
/* Works like gn_qengine_stream_write for `len` pieces with a total of at most GN_QENGINE_WRITE_MAX bytes. If the pieces
 * fill the send buffer, WRITABLE follows. After GN_E_NO_MEMORY some pieces may be queued, so the stream is unusable. */
GN_MUST_CHECK enum gn_err gn_qengine_stream_write_pieces(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream,
                                                         const struct gn_slice *pieces, size_t len, bool fin);
/* Works like gn_qengine_stream_write, but accepts any size even if the send buffer is full. The caller limits itself
 * with gn_qengine_stream_room. */
GN_MUST_CHECK enum gn_err gn_qengine_stream_append(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream,
                                                   struct gn_slice data, bool fin);
/* Works like gn_qengine_stream_write, but does not copy `data`. Each call that returns GN_OK leads to one RELEASED
 * event with `token`, and the bytes must stay valid until that event. Returns GN_E_INVALID if `data` is empty. */
GN_MUST_CHECK enum gn_err gn_qengine_stream_lend(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream,
                                                 struct gn_slice data, void *token);
/* Ends this side of the stream after the queued data. Returns GN_E_INVALID if the stream was already finished or
 * reset, and GN_E_CANCELLED if the peer sent STOP_SENDING. */
GN_MUST_CHECK enum gn_err gn_qengine_stream_finish(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream);
/* Returns the free space in the stream's send buffer. Returns 0 if the stream cannot be written, or if the buffer is
 * full, in which case WRITABLE follows. */
uint64_t gn_qengine_stream_room(const struct gn_qengine *q, gn_qengine_conn conn, int64_t stream);
/* Returns the number of written bytes that the peer has not acknowledged, and sets `*in_flight` to the number of those
 * that have been sent. Both are 0 if the stream does not exist. */
uint64_t gn_qengine_stream_unacked(const struct gn_qengine *q, uint64_t *in_flight, gn_qengine_conn conn,
                                   int64_t stream);
/* Reports that the application has processed `bytes` of received data, which allows the peer to send that many more.
 * Returns GN_E_INVALID if `bytes` exceeds the delivered and unconsumed amount. */
enum gn_err gn_qengine_stream_consume(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, uint64_t bytes);
/* Suspends or resumes the stream's STREAM_DATA events, on a foreign endpoint. STREAM_CLOSED waits for the data. When
 * the connection ends, a paused stream delivers its data before CLOSED. */
void gn_qengine_stream_pause(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, bool paused);
/* Aborts sending with RESET_STREAM and `app_error`. Lent buffers are released when the stream closes. */
enum gn_err gn_qengine_stream_reset(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, uint64_t app_error);
/* Asks the peer to stop sending, with STOP_SENDING and `app_error`. Data that still arrives is discarded. */
enum gn_err gn_qengine_stream_stop(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, uint64_t app_error);
/* Sets the stream's urgency (RFC 9218). Streams with a lower number send first, and equal ones take turns. Numbers
 * above GN_QENGINE_URGENCY_MAX count as that value. */
void gn_qengine_stream_set_urgency(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, uint32_t urgency);
#define GN_QENGINE_URGENCY_DEFAULT 3U
#define GN_QENGINE_URGENCY_MAX 7U
/* Sets the pointer that the stream's events carry in stream_user. */
enum gn_err gn_qengine_stream_set_user(struct gn_qengine *q, gn_qengine_conn conn, int64_t stream, void *user);

#endif
