/* transport/quic/state.h - the internal state of endpoints, connections and streams, private to this folder. */
#ifndef GN_QUIC_STATE_H
#define GN_QUIC_STATE_H

#include <gnutls/gnutls.h>
#include <netinet/in.h>

#include "base/heap.h"
#include "base/list.h"
#include "base/map.h"
#include "base/ratelimit.h"
#include "base/rng.h"
#include "transport/quic/compat.h"
#include "transport/quic/qack.h"
#include "transport/quic/qbbr.h"
#include "transport/quic/qcid.h"
#include "transport/quic/qengine.h"
#include "transport/quic/qgaps.h"
#include "transport/quic/qheap.h"
#include "transport/quic/qlimit.h"
#include "transport/quic/qmtu.h"
#include "transport/quic/qticket.h"

#define GN_QENGINE_CHUNK 16384U /* Size of a receive chunk, and maximum size of a copied send segment. */
/* Number of free receive chunks that are cached, which is enough for one full read of the socket. */
#define GN_QENGINE_CHUNKS_KEPT 40U
#define GN_QENGINE_CIDS_MAX 16U  /* Maximum number of connection ids per connection. ngtcp2 uses at most 9. */
#define GN_QENGINE_TOKENS_MAX 8U /* Maximum stateless reset tokens stored per connection. */
/* Largest UDP payload that is probed: the PPPoE MTU minus the IPv6 and UDP headers. */
#define GN_QENGINE_PAYLOAD 1444U
#define GN_QENGINE_PAYLOAD_MAX 16250U /* Largest UDP payload on loopback. Four such packets fill one batch. */

/* Key of the table of connection ids. */
struct gn_qengine_cid_key {
    uint8_t len;
    uint8_t data[NGTCP2_MAX_CIDLEN];
};

/* A piece of a stream's send buffer. `data` points to `bytes` if the data was copied, or to the application's buffer
 * if it was lent. */
struct gn_qengine_segment {
    struct gn_list_node node;
    const uint8_t *data;
    size_t len;
    size_t cap; /* Capacity of `bytes`, or 0 if the data is lent. */
    void *token;
    uint8_t bytes[];
};

/* A piece of a stream's receive buffer. */
struct gn_qengine_chunk {
    struct gn_list_node node;
    size_t len;
    uint8_t bytes[GN_QENGINE_CHUNK];
};

/* The payload of a DATAGRAM frame (RFC 9221). */
struct gn_qengine_datagram {
    struct gn_list_node node;
    size_t len;
    uint8_t bytes[];
};

struct gn_qengine_datagrams {
    struct gn_list list; /* A list of struct gn_qengine_datagram, oldest first. */
    uint32_t len;
};

/* A close that waits for acknowledgements; see qfinish.h. */
struct gn_qengine_finish {
    uint64_t app_error;
    gn_time_us not_before;  /* Until then, acknowledgements of the peer's packets may be unsent. */
    gn_time_us advanced_at; /* Time at which `unacked` last fell. */
    gn_time_us deadline;
    uint64_t unacked;
    char reason[GN_QENGINE_REASON_MAX + 1];
};

enum {
    GN_QENGINE_WANT_OPENED = 1U << 0,
    GN_QENGINE_WANT_WRITABLE = 1U << 1,
    GN_QENGINE_WANT_RESET = 1U << 2,
    GN_QENGINE_WANT_STOPPED = 1U << 3,
    GN_QENGINE_WANT_STREAM_CLOSED = 1U << 4,
    GN_QENGINE_WANT_CONNECTED = 1U << 5,
    GN_QENGINE_WANT_CLOSED = 1U << 6,
    GN_QENGINE_WANT_PATH = 1U << 7,
    GN_QENGINE_WANT_STREAMS = 1U << 8,
};

struct gn_qstream {
    int64_t id;
    struct gn_qengine_link *link;
    void *user;
    struct gn_list_node send_node;  /* Entry in link->sendable or link->blocked while data or a FIN is unsent. */
    struct gn_list_node event_node; /* Entry in link->event_streams while events are pending. */
    uint32_t events;                /* Pending events, as GN_QENGINE_WANT_ bits. */
    /* State of the sending direction. */
    struct gn_list segments;     /* Unacknowledged data, as a list of struct gn_qengine_segment. */
    struct gn_list_node *cursor; /* The first segment with unsent bytes, or NULL if everything was sent. */
    size_t cursor_at;            /* Bytes of the `cursor` segment that were already sent. */
    uint64_t queued, sent, acked;
    uint64_t first; /* Stream offset of the first segment. */
    uint64_t close_error;
    gn_time_us stuck_since; /* See gn_qengine_has_stuck_stream. It is 0 until that function has found the stream. */
    uint32_t urgency;
    bool fin_wanted, fin_sent;
    bool fin_has_data; /* The FIN was sent with the last bytes, so one acknowledgement covers both. */
    bool fin_acked;    /* A FIN that was sent without data has been acknowledged. */
    bool out_over;     /* True if this side reset the stream or the peer stopped it. */
    bool want_room;
    bool stopped;
    uint64_t stop_error;
    /* State of the receiving direction. */
    struct gn_list chunks; /* Undelivered data, as a list of struct gn_qengine_chunk. */
    uint64_t received, given, consumed;
    struct gn_qgaps gaps;   /* The data that ngtcp2 holds back because earlier bytes are missing (see qscreen.h). */
    uint64_t window, share; /* The current and the initial receive window in bytes (see qwindow.h). */
    uint64_t extra;         /* Additional window on a path with a large bandwidth-delay product. */
    /* The value that `consumed` had at the time metered_at, for measuring how fast the application reads. */
    uint64_t metered;
    gn_time_us metered_at;
    uint64_t due; /* Number of consumed bytes that have not been added back to the peer's flow control window yet. */
    gn_time_us granted_at; /* Time at which the peer's flow control window was last extended. */
    uint64_t reset_error;
    bool fin_received, fin_given;
    bool paused;
    bool in_over;   /* True if this side stopped the stream or the peer reset it. Further data is discarded. */
    bool forgotten; /* True if ngtcp2 has closed the stream. */
};

enum gn_qengine_link_state {
    GN_QENGINE_LIVE,
    GN_QENGINE_CLOSING,  /* This side has sent CONNECTION_CLOSE, and repeats it if more packets arrive. */
    GN_QENGINE_DRAINING, /* The peer has closed the connection, and late packets are ignored. */
    GN_QENGINE_DEAD,     /* The connection exists only to deliver its CLOSED event. */
};

/* The sending state of the path in use; see qpath.h. */
struct gn_qengine_path {
    struct gn_addr local, remote;
    struct gn_qmtu mtu;
    uint64_t peer_payload_max; /* The client's max_udp_payload_size, once an inbound connection is established. */
    bool has_sent_connected;   /* True if a packet has been sent since the handshake completed. */
    bool uses_bbr;             /* If false, ngtcp2's CUBIC controls congestion, and the fields below are unused. */
    struct gn_qbbr bbr;
    struct gn_qlimit limit;
    struct gn_qack ack;
    uint64_t in_flight;     /* Bytes in flight, as last reported by ngtcp2. */
    uint64_t retransmitted; /* Retransmitted bytes in the current batch. */
};

/* The state of the inspection of received packets; see qscreen.h. */
struct gn_qengine_screen {
    uint64_t largest_number; /* The largest packet number that was admitted. */
};

/* The state of one QUIC connection. */
struct gn_qengine_link {
    gn_qengine_conn id;
    struct gn_qengine *q;
    ngtcp2_conn *conn;        /* NULL unless the state is GN_QENGINE_LIVE. */
    struct gn_qheap heap;     /* Tracks the memory that ngtcp2 allocates for `conn`. */
    gnutls_session_t session; /* NULL unless the state is GN_QENGINE_LIVE. */
    /* For standard QUIC (config.foreign), a reference to the X.509 credentials that the TLS session uses. */
    struct gn_tls_cred *cred;
    ngtcp2_crypto_conn_ref ref;
    enum gn_qengine_link_state state;
    void *user;
    struct gn_id peer; /* The id that was dialled, or that the handshake authenticated. */
    /* For standard QUIC (config.foreign), a copy of the dialled host name. The connection owns the string. */
    char *host;
    struct gn_addr local, remote;
    /* The previous path, or the path that is being validated. The family is GN_ADDR_NONE if there is none. */
    struct gn_addr other_local, other_remote;
    /* For an outbound connection, the source addresses that the caller gave for `local` and for the newest path. A
     * migration replaces the port with the next value of `last_port`. */
    struct gn_addr given, last_given;
    uint16_t last_port;
    bool is_validating; /* True while an outbound connection validates its migration to `other_remote`. */
    /* True if validation of a new path failed after a migration, so `remote` may differ from the address that ngtcp2
     * is using. */
    bool path_unvalidated;
    struct gn_qengine_path path;
    struct gn_qengine_screen screen;
    bool inbound, connected, resumed, half_open;
    bool confirmed; /* True if the server has confirmed the handshake of an outbound connection. */
    bool small;     /* True if the connection was dialled with gn_qengine_dial_small. */
    bool reset_received;
    bool has_stream_control; /* True once a stream has been widened, reset or stopped. */
    bool streams_wanted;     /* True if opening a stream failed, so that STREAMS_MORE must be reported later. */
    enum gn_err fail;        /* The error that made one of the ngtcp2 callbacks fail, or GN_OK. */
    enum gn_err err;         /* The error that the CLOSED event reports. */
    uint64_t app_error;
    char *why; /* The text of the CLOSED event, or NULL. The connection owns the string. */
    char alpn[GN_QENGINE_ALPN_MAX + 1];
    struct gn_qengine_finish *finish; /* NULL until gn_qengine_finish is called. */
    struct gn_qengine_datagrams datagrams_out, datagrams_in;
    bool is_datagrams_turn; /* True if stream data was sent more recently than a datagram. */
    struct gn_map streams;  /* Maps a stream id to its struct gn_qstream pointer. */
    /* The stream that was last created or had an event, or NULL. Most lookups are for that stream. */
    struct gn_qstream *recent_stream;
    struct gn_list sendable; /* Sorted by urgency. */
    struct gn_list blocked, event_streams;
    uint64_t bytes_sent, bytes_received;
    uint64_t unacked; /* Unacknowledged bytes in the send buffers of all streams. */
    uint64_t unacked_by_urgency[GN_QENGINE_URGENCY_MAX + 1];
    uint64_t windows; /* Sum of the receive windows of all streams. */
    /* The sum of the streams' `extra` windows, and the highest value that this sum has had. */
    uint64_t extra_windows, extra_credit;
    /* Number of additional streams that send_reliable_frame has allowed the peer ahead of time. */
    uint32_t streams_granted_early;
    uint32_t streams_due; /* Number of the peer's closed bidirectional streams that it may not replace yet. */
    bool has_issued_id;   /* A NEW_CONNECTION_ID frame may be unacknowledged. See gn_qconn_timer_expired. */
    uint32_t events;
    struct gn_list_node ready_node;  /* Entry in q->ready while the connection may have packets to send. */
    struct gn_list_node event_node;  /* Entry in q->event_links while events are pending. */
    struct gn_list_node closed_node; /* Entry in q->closed during the closing or draining period. */
    struct gn_heap_node timer;
    bool timed;
    gn_time_us deadline;
    gn_time_us heard_at;    /* Arrival time of the last packet that counted as a sign of a working path. */
    gn_time_us awaited_at;  /* Time of the first send since the last acknowledgement that left bytes in flight, or 0. */
    gn_time_us keep_alive;  /* The keep-alive interval that the owner has set, or 0. */
    bool is_one_way;        /* The peer's packets arrive, but an acknowledgement is overdue. */
    gn_time_us paced_until; /* Time until which the pacer delays the next batch, or 0. */
    gn_time_us held_since;  /* Time since which stream data has been waiting for the bandwidth budget, or 0. */
    gn_time_us held_until;  /* Time until which the bandwidth budget blocks the streams, or 0. */
    struct gn_qengine_cid_key cids[GN_QENGINE_CIDS_MAX];
    uint32_t cids_len;
    uint8_t tokens[GN_QENGINE_TOKENS_MAX][NGTCP2_STATELESS_RESET_TOKENLEN]; /* The peer's stateless reset tokens. */
    uint32_t tokens_len;
    uint8_t *close_packet; /* The CONNECTION_CLOSE packet, which is kept for repetition. */
    size_t close_len;
    uint32_t close_hits; /* Number of packets received during the closing period. */
    bool close_due;
};

struct gn_qengine {
    struct gn_qengine_config config;
    const struct gn_alloc *alloc;
    struct gn_id id;
    gn_time_us now; /* The latest time that any caller has passed in. */
    struct gn_rng rng;
    struct gn_qcid_keys cid_keys;
    uint8_t retry_secret[32];
    /* The TLS credentials with the node's key, or NULL for standard QUIC (config.foreign). */
    gnutls_certificate_credentials_t credentials;
    gnutls_priority_t priority;
    gnutls_datum_t ticket_key;
    struct gn_qticket_store tickets;
    struct gn_map links; /* Maps a gn_qengine_conn handle to its connection. */
    /* The connection that last had an event, or NULL. Most lookups are for that connection. */
    struct gn_qengine_link *recent_link;
    struct gn_map cids; /* Maps a struct gn_qengine_cid_key to its connection. */
    /* Maps a stateless reset token to its connection, because a reset has no valid connection id. */
    struct gn_map tokens;
    struct gn_list ready, event_links, closed;
    /* Application buffers (struct gn_qengine_segment) that are no longer needed and whose GN_QENGINE_RELEASED event is
     * pending. */
    struct gn_list released;
    struct gn_heap timers;
    struct gn_ratelimit_table initials;
    bool has_network_key;
    struct gn_ratelimit resets;
    gn_qengine_conn last_id;
    uint32_t live, half_open, closed_len;
    bool draining;
    gn_qlimit_lookup_fn lookup_limit;
    void *lookup_limit_owner;
    /* Each flag is true if the corresponding size is not configured, and therefore grows with the bandwidth-delay
     * product. */
    bool send_buffer_grows, stream_window_grows;
    uint64_t extra_windows; /* Sum of the `extra` windows of all streams of the endpoint. */
    /* The sum of the connections' `heap.bytes`, and the limit on the part beyond their allowances; see qmemory.h. */
    uint64_t held, held_max;
    bool creating; /* True while ngtcp2 is creating a connection (see qcallback_rand). */
    struct gn_list chunks_free;
    uint32_t chunks_free_len;
    /* The receive buffer chunk that the data of the most recent event points into. */
    struct gn_qengine_chunk *lent_chunk;
    struct gn_qengine_datagram *lent_datagram; /* The same for a DATAGRAM event. */
    char *lent_why;                            /* The same for the text of a CLOSED event. */
    struct gn_list replies;                    /* Queued Retry, Version Negotiation and stateless reset packets. */
    uint32_t replies_len;
    /* Holds a packet that did not fit into the current batch and is sent with the next batch. GN_QENGINE_PAYLOAD_MAX
     * bytes are allocated on first use. */
    uint8_t *stash;
    struct gn_udp_train stash_train;
    struct gn_qengine_counters counters;
};

/* Offset that keeps timestamps away from 0, because ngtcp2 gives some small values a special meaning. */
#define GN_QENGINE_EPOCH GN_SECONDS(1)
static inline ngtcp2_tstamp gn_qengine_ts(gn_time_us now)
{
    return (now + GN_QENGINE_EPOCH) * NGTCP2_MICROSECONDS;
}

#endif
