/* include/ghostnet/quic.h - QUIC servers and clients for your own protocols (RFC 9000). */
#ifndef GN_GHOSTNET_QUIC_H
#define GN_GHOSTNET_QUIC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>
#include <ghostnet/tls.h>
#include <ghostnet/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct gn_quic_connection;
struct gn_quic_endpoint;
struct gn_quic_stream;
struct uv_loop_s;

/* ---- Callbacks ---- */

/* An endpoint is a UDP port on a libuv event loop. It has connections, and each connection has streams.
 *
 * All functions must be called on the event loop's thread. Only the event loop calls callbacks, and every callback may
 * call every function. A connection exists until its on_close returns, and a stream until its on_stream_close returns.
 * Writes are copied, and small writes of one loop iteration share packets.
 */

#define GN_QUIC_CODE_MAX ((UINT64_C(1) << 62) - 1) /* Larger error codes are reduced to this value. */
#define GN_QUIC_REASON_MAX 255U                    /* Longer reasons are truncated. */

/* Describes how a connection or a stream has ended. It is valid during the callback. */
struct gn_quic_end {
    enum gn_err err;
    uint64_t code;   /* The application's error code from the side that caused the end, or 0. */
    const char *why; /* The peer's reason, or a description of the cause. It is printable UTF-8, and never NULL. */
};

/* The callbacks of an endpoint's connections and streams. Only on_close is required. */
struct gn_quic_handler {
    /* The handshake has completed. A server first learns of a connection here. */
    void (*on_open)(struct gn_quic_connection *c);
    /* The peer has opened a stream. */
    void (*on_stream)(struct gn_quic_stream *s);
    /* Delivers the next bytes of a stream, which are valid during the call. `last` is true only if the peer has ended
     * the stream and no byte is missing. `data` may then be empty. */
    void (*on_data)(struct gn_quic_stream *s, struct gn_slice data, bool last);
    /* A full stream has room again, or the peer has stopped reading the stream, so that writes fail. */
    void (*on_room)(struct gn_quic_stream *s);
    /* Called exactly once for each stream, before the on_close of its connection. `end->err` is one of these:
     * - GN_OK: all data has arrived in both directions.
     * - GN_E_CANCELLED: this side has reset or stopped the stream.
     * - GN_E_REFUSED: the peer has reset or stopped the stream. A reset by the peer ends both directions, but a
     * closing connection still delivers the stream.
     * - GN_E_CLOSED: the connection has ended first. */
    void (*on_stream_close)(struct gn_quic_stream *s, const struct gn_quic_end *end);
    /* The peer allows more streams after gn_quic_stream_open has returned GN_E_FULL. */
    void (*on_more_streams)(struct gn_quic_connection *c);
    /* Delivers a datagram, which is valid during the call. If this is NULL, the peer cannot send datagrams. */
    void (*on_datagram)(struct gn_quic_connection *c, struct gn_slice data);
    /* Called exactly once, as the connection's last callback. Even paused streams deliver their received data first.
     * `end->err` is one of these:
     * - GN_OK: either application has closed the connection with `end->code`.
     * - GN_E_CANCELLED: this side has closed the connection before on_open.
     * - GN_E_UNREACHABLE: the host name has no usable address.
     * - GN_E_AUTH: the peer's certificate is invalid.
     * - GN_E_REFUSED: the handshake failed for another reason. If a server rejects a client's certificate, the client
     * gets this error after on_open.
     * - GN_E_TIMEOUT: the peer did not respond, or did not acknowledge the data of a closing connection.
     * - GN_E_CLOSED: the peer has restarted or failed, or has closed or stopped reading before it acknowledged that
     * data.
     * - GN_E_MALFORMED: the peer has violated the protocol.
     * - GN_E_NO_MEMORY, or another failure of this side. */
    void (*on_close)(struct gn_quic_connection *c, const struct gn_quic_end *end);
    void *reserved[4]; /* Must be NULL. */
};

/* ---- Endpoints ---- */

/* Zero selects the default of each field. Only `loop`, `tls` and `handler` are required. */
struct gn_quic_endpoint_config {
    const struct gn_alloc *alloc; /* Borrowed. It must outlive the endpoint. */
    const struct gn_log *log;     /* Borrowed. It must outlive the endpoint. */
    struct uv_loop_s *loop;
    /* Credentials with at least one ALPN name, to which the endpoint takes a reference. Server credentials make an
     * endpoint that accepts connections, and client credentials make one that connects. */
    struct gn_tls_cred *tls;
    struct gn_addr addr;                   /* The local address, which a client may omit. Port 0 selects a free port. */
    const struct gn_quic_handler *handler; /* Borrowed. It must outlive the endpoint. */
    void *app;                             /* The first application pointer of each accepted connection. */
    uint32_t connections_max;              /* The default is 1,024. */
    /* How many bidirectional streams the peer may have open in a connection, and how many unidirectional ones. The
     * default is 128. */
    uint32_t streams_max;
    /* A connection ends if the peer is silent for this long. A client keeps its connections alive, so this timeout
     * detects only dead peers. The default is 30 s, and the maximum is 24 hours. */
    gn_time_us idle_timeout_us;
    gn_time_us handshake_timeout_us; /* It includes the lookup of the host name. The default is 10 s. */
    void *reserved[8];               /* Must be NULL. */
};

/* Opens a UDP port, and fills `bound` with its address unless that is NULL. A server keeps the event loop running until
 * it is closed, and a client only while it has connections.
 *
 * Returns GN_E_INVALID if a required field, the ALPN name or a server's address is missing. Returns GN_E_UNSUPPORTED if
 * the library was built without QUIC. Other errors include GN_E_IN_USE, GN_E_PERMISSION and GN_E_NO_MEMORY. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_quic_endpoint_new(struct gn_quic_endpoint **out, struct gn_addr *bound,
                                                         const struct gn_quic_endpoint_config *config);
/* Takes a reference to the credentials for new connections, for example after a certificate was renewed. Returns
 * GN_E_INVALID if they have no ALPN name or are for the other role. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_quic_endpoint_set_tls(struct gn_quic_endpoint *e, struct gn_tls_cred *tls);
/* Closes all connections as gn_quic_connection_close does, with the code 0. Unless `timeout_us` is 0, they get at most
 * that long. After the last on_close, the endpoint is freed, and `done` is called unless it is NULL. `e` may be NULL,
 * and further calls before `done` do nothing. */
GN_EXPORT void gn_quic_endpoint_close(struct gn_quic_endpoint *e, gn_time_us timeout_us, void (*done)(void *data),
                                      void *data);

/* ---- Connections ---- */

struct gn_quic_connection_info {
    char alpn[GN_TLS_CRED_ALPN_LEN_MAX + 1]; /* The negotiated protocol. It is empty before on_open. */
    struct gn_addr peer;
    gn_time_us rtt_us;       /* The smoothed round-trip time, or 0 unless the connection is open. */
    uint64_t bytes_written;  /* Stream bytes that gn_quic_stream_write has accepted. */
    uint64_t bytes_received; /* Stream bytes that were delivered. */
    size_t datagram_max;     /* The size of the largest datagram, or 0 if none can be sent. */
    uint64_t reserved[8];
};

/* Starts a connection, and stores it in `out` unless that is NULL. After success, on_open or on_close follows.
 *
 * `host` is a name or an IP address, for which the server's certificate must be valid. It is copied. If `addr` is NULL,
 * the host is resolved and its addresses are tried as in RFC 8305. Otherwise only the IP address of `addr` is tried.
 * `port` applies in both cases.
 *
 * Returns GN_E_INVALID if the endpoint is a server, `port` is 0, or `host` is empty or longer than 255 bytes. Returns
 * GN_E_FULL at connections_max, and GN_E_CLOSED if the endpoint is closing. Other errors are GN_E_NO_MEMORY and
 * GN_E_SYSTEM. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_quic_connect(struct gn_quic_connection **out, struct gn_quic_endpoint *e,
                                                    const char *host, uint16_t port, const struct gn_addr *addr,
                                                    void *app);
/* Closes the connection once the peer has acknowledged all streams that this side has ended. The other streams are
 * reset with `code`. Data is still delivered meanwhile. If the peer acknowledges nothing for the idle timeout, on_close
 * reports GN_E_TIMEOUT.
 *
 * The peer receives `code` and `reason`, which is UTF-8 or NULL and is copied. Further calls do nothing. */
GN_EXPORT void gn_quic_connection_close(struct gn_quic_connection *c, uint64_t code, const char *reason);
/* Fills `out` with the connection's current state. */
GN_EXPORT void gn_quic_connection_info(const struct gn_quic_connection *c, struct gn_quic_connection_info *out);
/* Fills `out` from the peer's certificate. Returns GN_E_NOT_FOUND before on_open or if the peer presented no
 * certificate, or GN_E_NO_MEMORY. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_quic_connection_peer_cert(const struct gn_quic_connection *c,
                                                                 struct gn_tls_identity *out);
/* Returns the application pointer of the connection. */
GN_EXPORT void *gn_quic_connection_app(const struct gn_quic_connection *c);
/* Replaces the application pointer of the connection. */
GN_EXPORT void gn_quic_connection_set_app(struct gn_quic_connection *c, void *app);
/* Queues a copy of a datagram, which may be lost or reordered (RFC 9221). At most 64 datagrams wait for the network,
 * and a further one replaces the oldest. Datagrams and stream data take turns.
 *
 * Returns GN_E_UNSUPPORTED if the peer accepts no datagrams, and GN_E_LIMIT if `data` exceeds datagram_max, which is
 * 1,156 bytes unless the peer allows less. Returns GN_E_AGAIN before on_open, GN_E_CLOSED if the connection is closing,
 * or GN_E_NO_MEMORY. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_quic_send_datagram(struct gn_quic_connection *c, struct gn_slice data);

/* ---- Streams ---- */

/* Opens a stream, of which the peer learns no later than with the first write. Only this side writes to a `oneway`
 * stream. Returns GN_E_FULL if the peer allows no more streams, in which case on_more_streams follows when it does.
 * Returns GN_E_AGAIN before on_open, GN_E_CLOSED if the connection is closing, or GN_E_NO_MEMORY. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_quic_stream_open(struct gn_quic_stream **out, struct gn_quic_connection *c,
                                                        bool oneway, void *app);
/* Queues a copy of `data`, and ends this side of the stream if `last` is true. If the stream has any room, it accepts a
 * write of any size. An empty write needs no room. After an error, nothing is queued:
 * - GN_E_FULL: the stream has no room. on_room follows.
 * - GN_E_REFUSED: the peer has reset or stopped the stream.
 * - GN_E_INVALID: this side has ended or reset the stream, or it is the peer's unidirectional stream.
 * - GN_E_CLOSED: the connection is closing.
 * - GN_E_NO_MEMORY. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_quic_stream_write(struct gn_quic_stream *s, struct gn_slice data, bool last);
/* Returns about how many bytes fill the stream's send buffer. Returns 0 if the stream is full or cannot be written.
 * Only a write can make a stream full. */
GN_EXPORT size_t gn_quic_stream_room(const struct gn_quic_stream *s);
/* Suspends or resumes on_data. Flow control then holds back the sender of this stream, while other streams continue. */
GN_EXPORT void gn_quic_stream_pause(struct gn_quic_stream *s, bool paused);
/* Sets the urgency from 0 to 7, which is 3 by default. Streams with a lower number send first, and equal ones take
 * turns. Larger numbers count as 7. */
GN_EXPORT void gn_quic_stream_set_urgency(struct gn_quic_stream *s, uint32_t urgency);
/* Aborts sending with RESET_STREAM, and discards the queued data. */
GN_EXPORT void gn_quic_stream_reset(struct gn_quic_stream *s, uint64_t code);
/* Aborts receiving with STOP_SENDING. on_data is no longer called. */
GN_EXPORT void gn_quic_stream_stop(struct gn_quic_stream *s, uint64_t code);
/* Aborts both sending and receiving. */
GN_EXPORT void gn_quic_stream_abort(struct gn_quic_stream *s, uint64_t code);
/* Returns the stream's id (RFC 9000 section 2.1), which is the same on both sides. */
GN_EXPORT uint64_t gn_quic_stream_id(const struct gn_quic_stream *s);
/* Returns true if the stream is unidirectional. */
GN_EXPORT bool gn_quic_stream_is_oneway(const struct gn_quic_stream *s);
/* Returns the connection to which the stream belongs. */
GN_EXPORT struct gn_quic_connection *gn_quic_stream_connection(const struct gn_quic_stream *s);
/* Returns the application pointer of the stream. It is NULL at first if the peer has opened the stream. */
GN_EXPORT void *gn_quic_stream_app(const struct gn_quic_stream *s);
/* Replaces the application pointer of the stream. */
GN_EXPORT void gn_quic_stream_set_app(struct gn_quic_stream *s, void *app);

#ifdef __cplusplus
}
#endif

#endif
