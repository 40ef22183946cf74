/* transport/http/client/uv_http_state.h - the parts of the HTTP client; for the files of this folder only.
 *
 * Life: as transport/http/client/uv_http_client.h. Threads: the loop's thread. Purity: none.
 *
 *   uv_http_client.c    the object
 *   uv_http_turns.c     its timers and its turns
 *   uv_http_request.c   what a request consists of
 *   uv_http_transfer.c  how it goes: tries, its body, what comes back, the end
 *   uv_http_origin.c    a server: waiting transfers, and which connection carries each
 *   uv_http_link.c      a connection: bytes between the socket, TLS and the session
 *   uv_http_dial.c      how it comes to be: name, addresses, sockets
 *   uv_http_proxy.c     through a proxy: which, and the tunnel that it opens
 *   uv_http_quic.c      the same and more for HTTP/3
 *
 * A turn is work that must not happen inside a call of the application: it is done when the loop is back.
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
#include "transport/http/client/uv_http_client.h"
#include "transport/http/client/uv_http_turns.h"
#include "transport/http/decode.h"
#include "transport/http/fields.h"
#include "transport/http/h1/h1.h"
#include "transport/http/h3/h3_quic.h"
#include "transport/http/url.h"
#include "transport/tls/tls.h"

#define GN_HTTP_READ_MAX 65536U
#define GN_HTTP_LINKS_PER_ORIGIN_MAX 64U
#define GN_HTTP_WHY_MAX 256U
#define GN_HTTP_VERSIONS 4U

struct gn_http_client {
    struct gn_http_client_config config;
    char user_agent[128];
    uint8_t *trust;
    struct gn_proxy_rule proxies[2]; /* of http:, of https: */
    char no_proxy[1024];
    struct gn_tls_cred *creds[GN_HTTP_VERSIONS]; /* made when needed */
    struct gn_rng rng;
    struct gn_http_turns turns;
    struct gn_list transfers;
    size_t transfers_len;
    struct gn_list origins; /* the one used last is last */
    size_t origins_len;
    struct gn_list names; /* set by hand */
    size_t names_len;
    size_t links_len; /* until libuv has closed them */
    struct gn_http_client_counters counters;
    struct gn_http_quic *quic;                     /* NULL: not needed yet */
    void (*part_closed)(struct gn_http_client *c); /* upwards: a connection, or the port of QUIC, is gone */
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

/* A server, by one way to speak to it. */
struct gn_http_origin {
    struct gn_list_node node;
    struct gn_http_client *client;
    struct gn_http_turn turn; /* a place for a connection may be free */
    char name[GN_URL_ORIGIN_MAX];
    enum gn_http_version version;
    bool secure;
    bool is_unix;
    char host[GN_URL_HOST_MAX + 1]; /* without brackets; of a Unix socket its path */
    uint16_t port;
    const struct gn_proxy_rule *proxy; /* NULL: it is asked itself */
    bool tunnels;                      /* the proxy opens a tunnel, by CONNECT */
    struct gn_list links;
    size_t links_len;
    struct gn_list waiting; /* requests without a connection */
    size_t waiting_len;
    size_t transfers; /* those that name it */
    struct gn_breaker breaker;
    char last[160];                  /* why the last request failed */
    gn_time_us no_dial_until;        /* a further connection has failed: the others do until then */
    struct gn_http_timer again;      /* then the next one is tried, whatever the others do */
    enum gn_http_version negotiated; /* what the last connection agreed on; ANY: none yet */
    struct gn_addr good;             /* the address that worked the last time */
    /* HTTP/3 */
    uint16_t quic_port;    /* that Alt-Svc has named; 0: none */
    gn_time_us quic_until; /* that was true for so long */
    gn_time_us quic_retry_at;
    uint32_t quic_failures; /* in a row */
    bool quic_raced;        /* its head start is over: TCP, too */
    uint8_t *ticket;        /* of TLS */
    size_t ticket_len;
};

enum gn_http_link_state {
    GN_HTTP_LINK_DIALING,
    GN_HTTP_LINK_TUNNELING,   /* waits for what the proxy says to CONNECT */
    GN_HTTP_LINK_HANDSHAKING, /* TLS */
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
    struct gn_list_node node; /* of the link's tries */
    struct gn_http_link *link;
    struct gn_addr addr;
};

struct gn_http_link;

enum gn_http_dial_event {
    GN_HTTP_DIAL_FOUND,     /* of QUIC only: addresses are in l->eyes */
    GN_HTTP_DIAL_CONNECTED, /* l->socket */
    GN_HTTP_DIAL_FAILED,    /* l->last_err */
    GN_HTTP_DIAL_RELEASED,  /* one of its handles is closed */
};

enum gn_http_link_event {
    GN_HTTP_LINK_ROOM,   /* it may take requests */
    GN_HTTP_LINK_LOST,   /* it was ready, and has ended */
    GN_HTTP_LINK_FAILED, /* it could not be made */
};

typedef void gn_http_link_event_fn(struct gn_http_link *l, enum gn_http_link_event event, enum gn_err err,
                                   const char *why);

/* What QUIC does in another way than sockets. */
struct gn_http_link_ops {
    void (*dial)(struct gn_http_link *l); /* its addresses are in l->eyes */
    void (*take_turn)(struct gn_http_link *l);
    void (*on_timer)(struct gn_http_link *l);
    void (*hang_up)(struct gn_http_link *l);
};

struct gn_http_link {
    struct gn_list_node node;
    struct gn_http_client *client;
    struct gn_http_origin *origin;      /* NULL when closed */
    const struct gn_http_link_ops *ops; /* NULL: a socket */
    gn_http_link_event_fn *on_link;     /* upwards */
    void (*on_dial)(struct gn_http_link *l, enum gn_http_dial_event event, const char *why);
    struct gn_http_turn turn;
    struct gn_http_timer timer;
    enum gn_http_link_state state;
    unsigned handles; /* of libuv, not closed yet */
    /* dialling */
    uv_getaddrinfo_t lookup;
    bool resolving;
    struct gn_eyeballs eyeballs;
    struct gn_list tries;
    gn_time_us give_up_at;
    enum gn_err last_err;
    int last_rc; /* of libuv, the same; 0: none */
    /* open */
    struct gn_http_socket *socket;
    struct gn_h1 tunnel; /* the proxy's answer */
    struct gn_tls *tls;  /* NULL: none */
    struct gn_session *session;
    enum gn_http_version version;
    uv_write_t write;
    struct gn_buffer out;    /* from the session, not yet encrypted */
    struct gn_buffer flight; /* with libuv */
    size_t busy;             /* requests on it */
    gn_time_us heard_at;
    gn_time_us moved_at; /* a byte, either way */
    bool reading;
    bool used; /* has carried a request to its end */
    bool probed;
    bool send_broken; /* the server takes no more; its answer may still be there to read */
    bool clean;       /* TLS has said that this is the end */
    /* over QUIC: no socket, no TLS */
    bool is_quic;
    bool quic_busy;
    bool dropped;                       /* the server does not want to be asked there any more */
    gn_quic_conn quic[GN_EYEBALLS_MAX]; /* one when ready */
    size_t quic_len;
    gn_time_us quic_race_at;
    struct gn_h3_quic_conn at;
};

enum gn_http_transfer_plan {
    GN_HTTP_PLAN_DELIVER,  /* the answer goes to the application */
    GN_HTTP_PLAN_REDIRECT, /* it was a redirect: its body is dropped, then the next request begins */
    GN_HTTP_PLAN_RETRY,
    GN_HTTP_PLAN_RETRY_OVER_TCP, /* the same at once, over another connection */
};

/* Who waits for a connection to a server. */
struct gn_http_waiter {
    struct gn_list_node node;
    enum gn_pool_risk risk;
    bool single_try; /* it would rather fail than wait for a connection in use */
    /* Upwards: it goes over this connection. NULL: there will be none, for that reason. Returns whether it uses it. */
    bool (*on_turn)(struct gn_http_waiter *w, struct gn_http_link *l, enum gn_err err, const char *why);
};

struct gn_http_transfer_state {
    struct gn_http_transfer pub;
    struct gn_http_client *client;
    struct gn_http_request request; /* callbacks and options; its slices are not used */
    struct gn_list_node node;
    struct gn_http_waiter wait;
    struct gn_http_turn turn;
    struct gn_http_timer deadline, idle, rest;
    struct gn_http_origin *origin;
    struct gn_http_link *link; /* NULL: none carries it */
    struct gn_session_stream stream;
    /* the request */
    char method[32];
    struct gn_buffer url;
    struct gn_url at;
    char host[GN_URL_ORIGIN_MAX]; /* given by hand; empty: of the URL */
    struct gn_http_fields fields;
    struct gn_buffer body; /* of a streamed one its beginning, to be sent again, while it is short */
    size_t body_at;        /* sent on this connection */
    uint64_t written;      /* streamed */
    bool refused;          /* the application was told to send no more of it */
    bool body_ended;
    bool bodyless; /* a redirect has made it a GET */
    /* the answer */
    enum gn_http_transfer_plan plan;
    struct gn_http_fields response;
    struct gn_decode *decode; /* NULL: it is taken as it comes */
    struct gn_buffer held;    /* what came while it was paused */
    struct gn_buffer collected;
    uint64_t dropped;
    uint32_t redirects;
    uint32_t tries;
    uint32_t uncounted_tries;     /* of them: the server has not looked at it */
    bool lost;                    /* a kept connection was closed under it */
    enum gn_http_version version; /* that the next try goes by */
    gn_time_us retry_after_us;    /* what the server asks for */
    gn_time_us moved_at;
    bool cross_site;     /* a redirect led from another site */
    bool tunnel;         /* 101 has come: bytes go both ways */
    bool head_delivered; /* the application has seen the head */
    bool paused;
    bool breaker_pending; /* the breaker waits for a result */
    bool ended;           /* on_done is due, as soon as what is held was taken */
    enum gn_err err;
    char why[GN_HTTP_WHY_MAX];
};

/* In the order of calls: a file calls only what stands above its own part here. What it has to tell the others goes
 * through the function pointers in the structures. */

/* uv_http_dial.c: from a name to an open socket */

GN_MUST_CHECK enum gn_err gn_http_dial(struct gn_http_link *l); /* begins to connect: on_dial follows, maybe inside */
void gn_http_dial_on_timer(struct gn_http_link *l);             /* the next address, or the end */
void gn_http_dial_close_tries(struct gn_http_link *l);
void gn_http_dial_close_socket(struct gn_http_socket *s);
struct gn_http_name *gn_http_dial_name(const struct gn_http_client *c, const char *host); /* set by hand, or NULL */

/* uv_http_proxy.c: which one, and the tunnel that it opens */

/* INVALID: a proxy is none, no_proxy is too long. */
GN_MUST_CHECK enum gn_err gn_http_proxy_init(struct gn_http_client *c, const struct gn_http_client_config *config);
/* Fills o->proxy and o->tunnels. */
void gn_http_proxy_choose(struct gn_http_origin *o, const struct gn_url *url, bool upgrade);
/* Queues CONNECT in l->out. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_http_proxy_request(struct gn_http_link *l);
/* Reads the proxy's answer. OK: the tunnel is open. AGAIN: the answer is not complete. Others: there is none, and
 * why is filled. */
GN_MUST_CHECK enum gn_err gn_http_proxy_read(struct gn_http_link *l, char why[GN_HTTP_WHY_MAX], struct gn_slice in);

/* uv_http_link.c: one connection */

/* Borrows; made at the first call. As gn_tls_cred_new. */
GN_MUST_CHECK enum gn_err gn_http_link_cred(struct gn_tls_cred **out, struct gn_http_client *c,
                                            enum gn_http_version version);
/* way: of QUIC; NULL: TCP, or a Unix socket. It dials with the next turn. */
GN_MUST_CHECK enum gn_err gn_http_link_new(struct gn_http_origin *o, const struct gn_http_link_ops *ops,
                                           gn_http_link_event_fn *on_link);
void gn_http_link_ready(struct gn_http_link *l, enum gn_http_version version); /* its session is there */
/* Ends its requests with err, or well where that was the end of an answer. */
void gn_http_link_close(struct gn_http_link *l, enum gn_err err, const char *why);
/* Asks the system about an idle connection: its end may be there, while the loop has not seen it yet. */
bool gn_http_link_is_alive(const struct gn_http_link *l);
void gn_http_link_kick(void *link);              /* a turn of it is due */
void gn_http_link_unref(struct gn_http_link *l); /* one of its handles is closed */
void gn_http_link_free_all(struct gn_http_client *c);

/* uv_http_quic.c: connections over QUIC, and what is known of servers that offer it */

GN_MUST_CHECK enum gn_err gn_http_quic_link(struct gn_http_origin *o, gn_http_link_event_fn *on_link);
void gn_http_quic_close(struct gn_http_client *c); /* part_closed follows */
/* Remembers that QUIC does not get through to this server. */
void gn_http_quic_failed(struct gn_http_origin *o);
/* The server does not answer there (421): it is asked over TCP. */
void gn_http_quic_drop(struct gn_http_origin *o);
void gn_http_quic_learn(struct gn_http_origin *o, struct gn_http_headers headers); /* of an answer */
bool gn_http_quic_is_wanted(const struct gn_http_origin *o);

/* uv_http_origin.c: a server, its connections, and who waits for them */

/* FULL: too many servers at once. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_http_origin_get(struct gn_http_origin **out, struct gn_http_client *c,
                                             const struct gn_url *url, enum gn_http_version version, bool upgrade);
void gn_http_origin_wait(struct gn_http_origin *o, struct gn_http_waiter *w);
void gn_http_origin_unwait(struct gn_http_origin *o, struct gn_http_waiter *w);
/* Gives waiting requests to connections, opens more. */
void gn_http_origin_pump(struct gn_http_origin *o);
/* A connection is gone, or idle. If there were as many as there may be, a transfer that waits for one gets a turn. */
void gn_http_origin_wake(struct gn_http_client *c);
void gn_http_origin_bad(struct gn_http_origin *o, const char *why); /* for the breaker */
void gn_http_origin_free_all(struct gn_http_client *c);

/* uv_http_request.c: what a request consists of */

GN_MUST_CHECK enum gn_err gn_http_request_copy(struct gn_http_transfer_state *a, const struct gn_http_request *r);
bool gn_http_request_streams(const struct gn_http_transfer_state *a); /* its body comes from the application */
/* All of its body that was sent so far is still there. */
bool gn_http_request_is_replayable(const struct gn_http_transfer_state *a);
bool gn_http_request_is_repeatable(const struct gn_http_transfer_state *a);
void gn_http_request_store_cookies(struct gn_http_transfer_state *a); /* of its answer */
GN_MUST_CHECK enum gn_err gn_http_request_send(struct gn_http_transfer_state *a, struct gn_session *session);
/* Makes it the one that a redirect asks for. As gn_redirect_follow; the request is unchanged after an error. */
GN_MUST_CHECK enum gn_err gn_http_request_redirect(struct gn_http_transfer_state *a, struct gn_slice location);

/* uv_http_transfer.c: a request on its way, and its answer */

/* As gn_http_client_request, which has looked at the limits. */
GN_MUST_CHECK enum gn_err gn_http_transfer_new(struct gn_http_transfer **out, struct gn_http_client *c,
                                               const struct gn_http_request *request);
void gn_http_transfer_drop_all(struct gn_http_client *c); /* cancels */

#endif
