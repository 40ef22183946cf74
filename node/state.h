/* node/state.h - the inside of a node: what node.c, daemon.c, peer.c, nat_settings.c, bootstrap.c, watch.c and
 * the folders api and events share.
 *
 * Life: see node/node.h. Threads: the loop's. Purity: none.
 */
#ifndef GN_NODE_STATE_H
#define GN_NODE_STATE_H

#include <uv.h>

#include "base/backoff.h"
#include "base/os_log.h"
#include "node/config/config.h"
#include "node/config/setting_files.h"
#include "node/events/log_tail.h"
#include "node/events/recent_errors.h"
#include "node/files/files.h"
#include "node/host/host.h"
#include "node/node.h"
#include "node/spaces/spaces.h"
#include "node/system/os_datadir.h"
#include "overlay/sodium_crypto.h"
#include "rpc/api/api.h"
#include "rpc/server/server.h"
#include "storage/store/store.h"

struct gn_bootstrap;
struct gn_topics;
struct gn_events;
struct gn_traversal_nat;
struct gn_budget;
struct gn_limits;
struct gn_memory;
struct gn_network_monitor;
struct gn_mutable_writing;
struct gn_reloaded;

struct gn_node {
    uv_loop_t loop;
    void (*stop)(struct gn_node *n);  /* gn_node_stop, for what lies below node.c */
    void (*ready)(struct gn_node *n); /* the first round of joining is over, or there was none */
    bool embedded;                    /* in another program: nothing of daemon.c */
    const struct gn_config *config;
    struct gn_reloaded *reloaded;          /* older settings, whose texts may still be borrowed (reload.c) */
    struct gn_setting_files setting_files; /* the content that is in force */
    struct gn_datadir dir;
    struct gn_os_log log_sink;
    int log_file;                     /* that it writes to; 0: stderr */
    enum gn_log_level log_level;      /* of the log on stderr */
    struct gn_log_tail log_tail;      /* what the control API shows: info and above, always */
    struct gn_recent_errors troubles; /* what `doctor` shows */
    struct gn_log log;                /* into all three */
    struct gn_store *store;
    struct gn_uv_udp_pool *pool;
    struct gn_host_journal *journal; /* NULL: nothing is recorded */
    struct gn_budget *budget;        /* of the host's connections */
    struct gn_memory *memory;        /* NULL: no limit */
    const struct gn_alloc *alloc;    /* for host and services: that of `memory`, or the C library's */
    struct gn_host *host;
    struct gn_limits *limits; /* NULL while the node ends */
    struct gn_traversal *reach;
    struct gn_files *files;
    struct gn_spaces *spaces;
    struct gn_topics *topics;
    struct gn_rpc_server *rpc;
    struct gn_bootstrap *bootstrap;
    struct gn_network_monitor *watch;
    struct gn_events *events;
    struct gn_traversal_nat *nat;      /* NULL while the node ends */
    struct gn_mutable_writing *writes; /* signed writes that run, or wait for one of the same key (mutable.c) */
    uint8_t net_id[16];
    struct gn_crypto crypto; /* signs the user's records */
    struct gn_sodium_identity identity;
    uv_signal_t sigint, sigterm, sighup;
    bool hangs_up;       /* it runs in a terminal, and ends with that */
    uv_timer_t watchdog; /* the service manager hears that the loop runs */
    uv_timer_t deadline; /* of the drain */
    uv_timer_t upkeep;
    bool loop_ready, log_ready, signals_ready, deadline_ready, upkeep_ready;
    gn_time_us started;
    char api_url[GN_ADDR_TEXT_MAX + 8];
    char api_tls_url[GN_ADDR_TEXT_MAX + 8]; /* empty: only that */
    gn_wall_s cert_read_at;
    bool ready_told; /* the line on stdout */
    bool draining;
    unsigned draining_parts;
    enum gn_err err; /* first fatal one */
};

/* Begins the end: stop taking requests, finish those in flight, close. May be called again. */
void gn_node_stop(struct gn_node *n);

/* daemon.c: what only a node has that is a program of its own. Closing what is not open is fine. */
GN_MUST_CHECK enum gn_err gn_daemon_open_log(struct gn_node *n, char why[GN_WHY_MAX]);
/* The file of the log was renamed, maybe: what comes now goes into one of its old name. */
void gn_daemon_reopen_log(struct gn_node *n);
void gn_daemon_close_log(struct gn_node *n);
GN_MUST_CHECK enum gn_err gn_daemon_open_api(struct gn_node *n, char why[GN_WHY_MAX]);
/* SIGINT and SIGTERM end the node, SIGHUP reads the certificate of the API again. When the terminal that the node runs
 * in was closed, SIGHUP ends it, too, unless it was ignored from the start (nohup). */
GN_MUST_CHECK enum gn_err gn_daemon_watch_signals(struct gn_node *n);
void gn_daemon_close_signals(struct gn_node *n);
/* A line on stdout; the service manager, if one waits for it, is told, too, and from now on that the loop runs. */
void gn_daemon_tell_ready(struct gn_node *n);
/* The process ends when the drain takes longer than GN_NODE_DRAIN. */
void gn_daemon_limit_drain(struct gn_node *n);
void gn_daemon_close_deadline(struct gn_node *n);

/* nat_settings.c: opens n->reach; n->host is open. */
GN_MUST_CHECK enum gn_err gn_node_open_reach(struct gn_node *n, char why[GN_WHY_MAX]);

/* bootstrap.c: joins through the configured peers, and again whenever one of them is lost or changes its address. */
GN_MUST_CHECK enum gn_err gn_bootstrap_new(struct gn_bootstrap **out, struct gn_node *n);
bool gn_bootstrap_done(const struct gn_bootstrap *b); /* joined once, or no peer to join */
bool gn_bootstrap_is_peer(const struct gn_bootstrap *b, const struct gn_addr *addr);
/* If the last attempt failed for every configured peer, returns the first of them and fills `err`. Otherwise NULL. */
const char *gn_bootstrap_failure(const struct gn_bootstrap *b, enum gn_err *err);
void gn_bootstrap_close(struct gn_bootstrap *b);
/* Resolves "ID@HOST:PORT" or "HOST:PORT" and queries it; fn is called once, with the peer or an error. */
typedef void (*gn_bootstrap_fn)(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt_us);
GN_MUST_CHECK enum gn_err gn_bootstrap_peer(struct gn_node *n, const char *text, gn_time_us timeout_us,
                                            gn_bootstrap_fn fn, void *data);

/* watch.c: netlink, suspends and clock jumps become gn_host_network_changed. */
GN_MUST_CHECK enum gn_err gn_network_monitor_new(struct gn_network_monitor **out, struct gn_node *n);
void gn_network_monitor_close(struct gn_network_monitor *w);

#endif
