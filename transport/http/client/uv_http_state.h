/* transport/http/client/uv_http_state.h - the HTTP client's internal state, shared only by the files in this folder.
 *
 *   uv_http_blocking.c  blocking calls on a private event loop
 *   uv_http_client.c    creation and shutdown
 *   uv_http_process.c   a blocking client's loop and connections after a fork
 *   uv_http_turns.c     timers and deferred work
 *   uv_http_request.c   the contents of a request
 *   uv_http_transfer.c  a request's attempts, body, response and completion
 *   uv_http_origin.c    an origin's connection pool and waiting requests
 *   uv_http_link.c      one connection: socket, TLS and session
 *   uv_http_dial.c      name resolution and connecting
 *   uv_http_proxy.c     proxy selection and CONNECT tunnels
 *   uv_http_quic.c      HTTP/3 connections
 *   uv_http_trace.c     the lines for the trace callback
 *
 * A link is a connection. A turn is work that is deferred to the event loop because it must not run inside a call
 * from the application.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_STATE_H
#define GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_STATE_H

#include <uv.h>

#include "base/buffer.h"
#include "base/list.h"
#include "base/rng.h"
#include "transport/http/client/rules/breaker.h"
#include "transport/http/client/rules/eyeballs.h"
#include "transport/http/client/rules/pool.h"
#include "transport/http/client/rules/proxy_rule.h"
#include "transport/http/client/session/session.h"
#include "transport/http/client/uv_http_lookup.h"
#include "transport/http/client/uv_http_turns.h"
#include "transport/http/decode.h"
#include "transport/http/fields.h"
#include "transport/http/h1/h1.h"
#include "transport/http/h3/h3_quic.h"
#include "transport/http/url.h"
#include "transport/tls/tls.h"
#include <ghostnet/http_client.h>

#define GN_HTTP_READ_MAX 65536U
#define GN_HTTP_METHOD_MAX 32U
#define GN_HTTP_WHY_MAX 256U
#define GN_HTTP_VERSIONS 4U

struct gn_http_client {
    struct gn_http_client_config config;
    char user_agent[128];
    uint8_t *trust;
    struct gn_tls_cert cert;         /* The client certificate. Its chain is empty if there is none. */
    struct gn_proxy_rule proxies[2]; /* The proxies for http ([0]) and https ([1]). */
    char no_proxy[1024];
    struct gn_tls_cred *creds[GN_HTTP_VERSIONS]; /* TLS credentials for each HTTP version, created on first use. */
    struct gn_rng rng;
    struct gn_http_turns turns;
    struct gn_list transfers;
    size_t transfers_len;
    struct gn_list origins; /* The list is ordered from least to most recently used. */
    size_t origins_len;
    struct gn_list names; /* Host names whose addresses were set with gn_http_client_resolve. */
    size_t names_len;
    size_t links_len;     /* Number of connections, including those that libuv is still closing. */
    size_t detached_len;  /* The number of those connections that are detached, which links_max does not limit. */
    size_t window_growth; /* The bytes by which the HTTP/2 windows of all connections have grown. */
    void (*trace)(void *data, const char *line);
    void *trace_data;
    bool owns_loop;   /* gn_http_blocking_new has created the client. */
    uv_pid_t process; /* The process to which the loop and the connections of such a client belong. */
    bool is_waiting;  /* A blocking call is running the loop, which must stop whenever a request ends. */
    struct gn_http_resolver *resolver; /* NULL before the first name lookup. */
    struct gn_http_client_counters counters;
    struct gn_http_quic *quic;                     /* The QUIC endpoint, or NULL until it is needed. */
    void (*part_closed)(struct gn_http_client *c); /* Called when a connection or the QUIC endpoint has been freed. */
    bool closing;
    bool turns_closed;
    void (*closed)(void *data);
    void *closed_data;
    uint8_t read_buffer[GN_HTTP_READ_MAX];
};

struct gn_http_name {
    struct gn_list_node node;
    char host[GN_URL_HOST_MAX + 1];
    struct gn_addr addrs[GN_EYEBALLS_MAX];
    size_t len;
};

/* A server together with the HTTP version and proxy mode that are used to reach it. Each origin has its own
 * connection pool. */
struct gn_http_origin {
    struct gn_list_node node;
    struct gn_http_client *client;
    struct gn_http_turn turn; /* Deferred task that runs when the connection limit may allow a new connection again. */
    char name[GN_URL_ORIGIN_MAX];
    enum gn_http_version version;
    bool secure;
    bool is_unix;
    char host[GN_URL_HOST_MAX + 1];     /* The host without IPv6 brackets, or the path of a Unix socket. */
    char tls_name[GN_URL_HOST_MAX + 1]; /* The host without a final dot, as certificates and SNI name it. */
    uint16_t port;
    const struct gn_proxy_rule *proxy; /* The proxy to use, or NULL for direct connections. */
    bool tunnels;                      /* Connections use a CONNECT tunnel through the proxy. */
    struct gn_list links;
    size_t links_len;
    struct gn_list detached; /* The connections that gn_http_link_detach has removed from `links`. */
    struct gn_list waiting;  /* Requests that are waiting for a connection. */
    size_t waiting_len;
    size_t transfers; /* Number of transfers that refer to this origin. */
    struct gn_breaker breaker;
    char last[160]; /* Error message of the most recent failure. */
    /* After a failed connection attempt, only existing connections are used until this time. */
    gn_time_us no_dial_until;
    bool may_be_paused;              /* A PING was overdue, and no connection has been established since then. */
    struct gn_http_timer again;      /* Fires at no_dial_until to allow dialing again. */
    enum gn_http_version negotiated; /* HTTP version of the last connection, or GN_HTTP_ANY before the first. */
    struct gn_addr good;             /* The address of the last successful connection. */
    /* HTTP/3 state. */
    uint16_t quic_port;    /* UDP port advertised in Alt-Svc, or 0. */
    gn_time_us quic_until; /* Time at which the Alt-Svc advertisement expires. */
    gn_time_us quic_retry_at;
    uint32_t quic_failures; /* Number of consecutive QUIC failures. */
    bool quic_raced;        /* True if QUIC did not connect within its head start, so that TCP is tried in parallel. */
    uint8_t *ticket;        /* TLS session ticket for resumption, or NULL. */
    size_t ticket_len;
};

enum gn_http_link_state {
    GN_HTTP_LINK_DIALING,
    GN_HTTP_LINK_TUNNELING,   /* Waiting for the proxy's response to CONNECT. */
    GN_HTTP_LINK_HANDSHAKING, /* The TLS handshake is running. */
    GN_HTTP_LINK_READY,
    GN_HTTP_LINK_CLOSED,
};

struct gn_http_socket {
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_pipe_t pipe;
        uv_tcp_t tcp;
    } u;
    uv_connect_t connect;
    struct gn_list_node node; /* Entry in the connection's list of connection attempts. */
    struct gn_http_link *link;
    struct gn_addr addr;
};

struct gn_http_link;

enum gn_http_dial_event {
    GN_HTTP_DIAL_FOUND,     /* QUIC only: the resolved addresses are in l->eyeballs. */
    GN_HTTP_DIAL_CONNECTED, /* l->socket is connected. */
    GN_HTTP_DIAL_FAILED,    /* Dialing failed with l->last_err. */
    GN_HTTP_DIAL_RELEASED,  /* One of the connection's libuv handles has closed. */
};

enum gn_http_link_event {
    GN_HTTP_LINK_ROOM,     /* The connection may be able to accept requests now. */
    GN_HTTP_LINK_DETACHED, /* The connection no longer counts towards the limits. */
    GN_HTTP_LINK_LOST,     /* An established connection has closed. */
    GN_HTTP_LINK_FAILED,   /* The connection could not be established. */
};

typedef void gn_http_link_event_fn(struct gn_http_link *l, enum gn_http_link_event event, enum gn_err err,
                                   const char *why);

/* The operations that a QUIC connection implements differently from a TCP or Unix socket connection. */
struct gn_http_link_ops {
    void (*dial)(struct gn_http_link *l); /* Connects to the addresses in l->eyeballs. */
    void (*take_turn)(struct gn_http_link *l);
    void (*on_timer)(struct gn_http_link *l);
    void (*hang_up)(struct gn_http_link *l);
    /* Returns the time since the server's last packet, or 0 if the server has acknowledged all packets. */
    gn_time_us (*unanswered_for)(const struct gn_http_link *l);
};

struct gn_http_link {
    struct gn_list_node node;
    struct gn_http_client *client;
    /* The origin to which the connection belongs, or NULL once the connection is closed. */
    struct gn_http_origin *origin;
    const struct gn_http_link_ops *ops; /* The QUIC operations, or NULL for a TCP or Unix socket connection. */
    gn_http_link_event_fn *on_link;     /* Reports the connection's events to the origin that owns it. */
    void (*on_dial)(struct gn_http_link *l, enum gn_http_dial_event event, const char *why);
    struct gn_http_turn turn;
    struct gn_http_timer timer;
    enum gn_http_link_state state;
    /* Reference count, which includes open libuv handles. A closed connection is freed when the count reaches 0. */
    unsigned handles;
    /* The following fields are used while connecting. */
    struct gn_http_lookup *lookup; /* The pending name lookup, or NULL. */
    struct gn_eyeballs eyeballs;
    struct gn_list tries;
    gn_time_us give_up_at;
    enum gn_err last_err;
    int last_rc; /* The libuv error code that caused last_err, or 0. */
    /* The following fields are used once the connection is established. */
    struct gn_http_socket *socket;
    struct gn_h1 tunnel; /* Parses the proxy's response to CONNECT. */
    struct gn_tls *tls;  /* The TLS session, or NULL for a plaintext connection. */
    struct gn_session *session;
    enum gn_http_version version;
    uv_write_t write;
    struct gn_buffer out;    /* Session output that has not been encrypted yet. */
    struct gn_buffer flight; /* Bytes that libuv is currently writing. */
    size_t busy;             /* Number of active requests on this connection. */
    gn_time_us heard_at;
    gn_time_us moved_at; /* Time at which a byte was last sent or received. */
    bool reading;
    bool used;              /* True if at least one request has ended on this connection. */
    gn_time_us checked_at;  /* The time of the latest check of an HTTP/2 connection. */
    gn_time_us probed_at;   /* The time of the latest PING that such a check has sent. */
    gn_time_us ping_due_at; /* The time at which the oldest unanswered PING is overdue, or GN_TIME_NEVER. */
    bool has_vanished;      /* The server has stopped acknowledging data, without closing the connection. */
    bool detached;
    bool dropped;             /* The connection gets no new requests, and closes after the last one. */
    bool send_broken;         /* Writing failed, but a response may still be readable. */
    bool clean;               /* The server closed cleanly, with close_notify or a plaintext EOF. */
    const char *close_reason; /* The message of gn_http_link_close while it ends the requests, or NULL. */
    /* The following fields are for a QUIC connection, which has no socket or TLS session of its own. */
    bool is_quic;
    bool quic_busy;
    /* The parallel QUIC connection attempts. Once one of them succeeds, only that one remains. */
    gn_qengine_conn quic[GN_EYEBALLS_MAX];
    size_t quic_len;
    gn_time_us quic_race_at;
    struct gn_h3_quic_conn at;
};

enum gn_http_transfer_plan {
    GN_HTTP_PLAN_DELIVER,  /* Deliver the response to the application. */
    GN_HTTP_PLAN_REDIRECT, /* Discard the response body and then follow the redirect. */
    GN_HTTP_PLAN_RETRY,
    GN_HTTP_PLAN_RETRY_OVER_TCP, /* Retry immediately, because the HTTP/3 server responded with 421. */
};

enum gn_http_wait_stage {
    GN_HTTP_WAIT_QUEUE,   /* Other requests occupy the connections. */
    GN_HTTP_WAIT_LOOKUP,  /* The host name is being resolved. */
    GN_HTTP_WAIT_CONNECT, /* The server has not accepted any connection yet. */
};

/* A request's entry in an origin's queue for a connection. */
struct gn_http_waiter {
    struct gn_list_node node;
    enum gn_pool_risk risk;
    /* If true, the request fails when a new connection cannot be opened, instead of waiting for a busy connection. */
    bool single_try;
    /* Offers the connection `l` to the request, and returns true if the request uses it. If `l` is NULL, no
     * connection could be opened, and `err` and `why` give the reason. */
    bool (*on_turn)(struct gn_http_waiter *w, struct gn_http_link *l, enum gn_err err, const char *why);
};

struct gn_http_transfer_state {
    struct gn_http_transfer pub;
    struct gn_http_client *client;
    /* Copy of the request, kept for its callbacks and options. Its strings and slices may be dangling and must not
     * be used. */
    struct gn_http_request request;
    struct gn_list_node node;
    struct gn_http_waiter wait;
    struct gn_http_turn turn;
    struct gn_http_timer deadline, idle, rest, quic_check;
    uint64_t number;             /* Identifies the request in the trace. */
    struct gn_http_fetch *fetch; /* The blocking call that waits for this request, or NULL. */
    struct gn_http_origin *origin;
    struct gn_http_link *link; /* The connection that carries the request, or NULL. */
    struct gn_session_stream stream;
    /* Request state. */
    char method[GN_HTTP_METHOD_MAX];
    struct gn_buffer url;
    struct gn_url at;
    char host[GN_URL_ORIGIN_MAX]; /* The caller's Host field, or empty to use the URL's host. */
    struct gn_http_fields fields;
    struct gn_buffer body; /* The request body. A streamed body is kept here for retries only while it is short. */
    size_t body_at;        /* Number of bytes of `body` that were sent on the current connection. */
    uint64_t written;      /* Bytes of a streamed body that the application has written. */
    bool refused;          /* A write returned GN_E_CLOSED, so the application has stopped sending the body. */
    bool body_ended;
    bool bodyless; /* A redirect changed the method to GET and dropped the body. */
    /* Response state. */
    enum gn_http_transfer_plan plan;
    struct gn_http_fields response;
    struct gn_decode *decode; /* The decompressor, or NULL if the body is delivered unchanged. */
    struct gn_buffer held;    /* Body bytes that arrived while the transfer was paused. */
    struct gn_buffer collected;
    uint64_t dropped;
    uint32_t redirects;
    uint32_t tries;
    /* Number of attempts that do not count towards tries_max, for example because the server did not process the
     * request. */
    uint32_t uncounted_tries;
    unsigned silent_checks;       /* Consecutive checks in which QUIC packets were unanswered. */
    bool seen;                    /* A server may have processed an attempt that has ended, or that has a response. */
    bool lost;                    /* The last attempt failed because a reused connection closed. */
    enum gn_http_version version; /* HTTP version for the next attempt. */
    gn_time_us retry_after_us;    /* Minimum delay before the next attempt, from Retry-After. */
    gn_time_us tried_at;          /* The start of the current attempt. */
    gn_time_us moved_at;
    bool cross_site;     /* A redirect crossed sites, which restricts SameSite cookies. */
    bool tunnel;         /* A 101 response has turned the transfer into a tunnel. */
    bool head_delivered; /* The application has received the response head. */
    bool paused;
    bool breaker_pending; /* True if the result of this attempt must still be reported to the circuit breaker. */
    /* True if the request has finished. on_done is called once the buffered body bytes have been delivered. */
    bool ended;
    enum gn_err err;
    char why[GN_HTTP_WHY_MAX];
};

/* The declarations are in dependency order. A file calls only the functions that are declared above its own section,
 * and reaches later files through callbacks. */

/* ---- uv_http_trace.c. These functions do nothing unless the client has a trace callback. ---- */

/* Emits one line. `text` may be untrusted, and may contain URLs with credentials. */
void gn_http_trace(const struct gn_http_transfer_state *a, char mark, const char *label, struct gn_slice text);
void gn_http_trace_request(const struct gn_http_transfer_state *a, const struct gn_http_link *l,
                           const struct gn_session_request *head);
void gn_http_trace_response(const struct gn_http_transfer_state *a, unsigned status, struct gn_http_headers fields);

/* ---- uv_http_dial.c ---- */

/* Starts to connect. l->on_dial reports the result, possibly before this function returns. */
GN_MUST_CHECK enum gn_err gn_http_dial(struct gn_http_link *l);
/* Tries the next address, or fails if the connect timeout has expired. */
void gn_http_dial_on_timer(struct gn_http_link *l);
void gn_http_dial_close_tries(struct gn_http_link *l);
void gn_http_dial_close_socket(struct gn_http_socket *s);
/* Returns the addresses that gn_http_client_resolve has set for `host`, or NULL. */
struct gn_http_name *gn_http_dial_name(const struct gn_http_client *c, const char *host);

/* ---- uv_http_proxy.c ---- */

/* Parses the proxy settings. Returns GN_E_INVALID if a proxy is invalid or no_proxy is too long. */
GN_MUST_CHECK enum gn_err gn_http_proxy_init(struct gn_http_client *c, const struct gn_http_client_config *config);
/* Sets o->proxy and o->tunnels for a request to `url`. */
void gn_http_proxy_choose(struct gn_http_origin *o, const struct gn_url *url, bool upgrade);
/* Queues the CONNECT request in l->out. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_http_proxy_request(struct gn_http_link *l);
/* Parses the proxy's response to CONNECT. Returns GN_OK if the tunnel is open, or GN_E_AGAIN if the response is
 * incomplete. For any other error, writes a message to `why`. */
GN_MUST_CHECK enum gn_err gn_http_proxy_read(struct gn_http_link *l, char why[GN_HTTP_WHY_MAX], struct gn_slice in);

/* ---- uv_http_link.c ---- */

/* Stores the client's TLS credentials for `version` in *out, creating them on first use. The client keeps ownership.
 * Returns the errors of gn_tls_cred_new. */
GN_MUST_CHECK enum gn_err gn_http_link_cred(struct gn_tls_cred **out, struct gn_http_client *c,
                                            enum gn_http_version version);
/* Returns the message for an error of gn_http_link_cred. */
const char *gn_http_link_cred_why(enum gn_err err);
/* Creates a connection object, which starts to connect later, from the event loop. `ops` is NULL for TCP and Unix
 * sockets. */
GN_MUST_CHECK enum gn_err gn_http_link_new(struct gn_http_origin *o, const struct gn_http_link_ops *ops,
                                           gn_http_link_event_fn *on_link);
/* Marks the connection as ready for requests after its HTTP session has been created. */
void gn_http_link_ready(struct gn_http_link *l, enum gn_http_version version);
/* Closes the connection and fails its requests with `err`. If the server closed cleanly, a response whose body ends
 * with the connection succeeds. */
void gn_http_link_close(struct gn_http_link *l, enum gn_err err, const char *why);
/* Returns true if an idle TCP or Unix connection is still open. It checks the socket directly, because the event
 * loop may not have reported a close yet. */
bool gn_http_link_is_alive(const struct gn_http_link *l);
/* Returns the time at which the server last sent or acknowledged data. */
gn_time_us gn_http_link_moved_at(const struct gn_http_link *l);
/* Returns the bytes that have left the session, and that the server has not acknowledged. */
uint64_t gn_http_link_backlog(const struct gn_http_link *l);
/* Counts a new request on the connection. If an HTTP/2 server has been silent, a PING accompanies the request. */
void gn_http_link_add_request(struct gn_http_link *l);
/* Removes a tunnel or a silent connection from the pool and its limits. The running requests continue. */
void gn_http_link_detach(struct gn_http_link *l);
/* Schedules the connection to be processed from the event loop. */
void gn_http_link_kick(void *link);
/* Decrements l->handles, and frees a closed connection when the count reaches 0. */
void gn_http_link_unref(struct gn_http_link *l);
void gn_http_link_free_all(struct gn_http_client *c);

/* ---- uv_http_quic.c ---- */

GN_MUST_CHECK enum gn_err gn_http_quic_link(struct gn_http_origin *o, gn_http_link_event_fn *on_link);
/* Closes the QUIC endpoint and then calls c->part_closed. */
void gn_http_quic_close(struct gn_http_client *c);
/* Records that QUIC failed for this origin, which suspends QUIC for a while. */
void gn_http_quic_failed(struct gn_http_origin *o);
/* Stops using HTTP/3 for this origin after a 421 response. */
void gn_http_quic_drop(struct gn_http_origin *o);
/* Updates the origin's HTTP/3 port from the Alt-Svc field of a response. */
void gn_http_quic_learn(struct gn_http_origin *o, struct gn_http_headers headers);
bool gn_http_quic_is_wanted(const struct gn_http_origin *o);

/* ---- uv_http_origin.c ---- */

/* Finds or creates the origin for `url`. Returns GN_E_FULL if too many origins are in use, or GN_E_UNSUPPORTED for
 * HTTP/3 without TLS or through a proxy. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_http_origin_get(struct gn_http_origin **out, struct gn_http_client *c,
                                             const struct gn_url *url, enum gn_http_version version, bool upgrade);
void gn_http_origin_wait(struct gn_http_origin *o, struct gn_http_waiter *w);
void gn_http_origin_unwait(struct gn_http_origin *o, struct gn_http_waiter *w);
/* Returns the reason for which the origin's requests are waiting. */
enum gn_http_wait_stage gn_http_origin_stage(const struct gn_http_origin *o);
/* Assigns waiting requests to connections, and opens more connections if needed. */
void gn_http_origin_pump(struct gn_http_origin *o);
/* Lets the origins that may be blocked by the connection limit links_max try again. Call it when a connection closes
 * or becomes idle. */
void gn_http_origin_wake(struct gn_http_client *c);
/* Reports a failed request to the origin's circuit breaker. Its last attempt began at `started`. */
void gn_http_origin_bad(struct gn_http_origin *o, gn_time_us started, const char *why);
void gn_http_origin_free_all(struct gn_http_client *c);

/* ---- uv_http_request.c ---- */

GN_MUST_CHECK enum gn_err gn_http_request_copy(struct gn_http_transfer_state *a, const struct gn_http_request *r);
/* Returns true if the application streams the request body. */
bool gn_http_request_streams(const struct gn_http_transfer_state *a);
/* Returns true if every body byte that was sent so far is still available for a retry. */
bool gn_http_request_is_replayable(const struct gn_http_transfer_state *a);
bool gn_http_request_is_repeatable(const struct gn_http_transfer_state *a);
/* Stores the response's cookies in the client's cookie jar. */
void gn_http_request_store_cookies(struct gn_http_transfer_state *a);
GN_MUST_CHECK enum gn_err gn_http_request_send(struct gn_http_transfer_state *a, const struct gn_http_link *l);
/* Rewrites the request to follow a redirect to `location`. Returns the errors of gn_redirect_follow. After an error,
 * the request is unchanged. */
GN_MUST_CHECK enum gn_err gn_http_request_redirect(struct gn_http_transfer_state *a, struct gn_slice location);

/* ---- uv_http_transfer.c ---- */

/* Implements gn_http_client_request after that function has checked the client's limits. */
GN_MUST_CHECK enum gn_err gn_http_transfer_new(struct gn_http_transfer **out, struct gn_http_client *c,
                                               const struct gn_http_request *request);
/* Ends all transfers with GN_E_CANCELLED. */
void gn_http_transfer_drop_all(struct gn_http_client *c);
/* Retries or fails the transfers that have a connection, and leaves those connections untouched. */
void gn_http_transfer_abandon_links(struct gn_http_client *c);

/* ---- uv_http_process.c ---- */

/* Allocates and initializes a private event loop. *out is unchanged after an error. */
GN_MUST_CHECK enum gn_err gn_http_process_new_loop(uv_loop_t **out, const struct gn_alloc *alloc);
/* Replaces the loop and the connections of a blocking client if they belong to another process. */
GN_MUST_CHECK enum gn_err gn_http_process_adopt(struct gn_http_client *c);

#endif
