/* node/peer/state.h - the internal state of an embedded peer (include/ghostnet/peer.h). Only node/peer includes this
 * header.
 *
 *   peer.c    parses options, and starts and stops the node and the threads
 *   op.c      passes operations from application threads to the event loop, and their results back
 *   calls.c   implements joining, the status and DHT values
 *   kv.c      implements keys and watches
 *   locks.c   implements locks and their voters
 *   spaces.c  implements the membership in spaces
 *   files.c   implements sharing and downloading
 *   listen.c  implements topics and the callback thread
 *   streams.c implements dialling, listening and accepting
 *   fork.c    closes a peer's descriptors in a forked child
 */
#ifndef GN_NODE_PEER_STATE_H
#define GN_NODE_PEER_STATE_H

#include <pthread.h>
#include <uv.h>

#include <ghostnet/peer.h>

#include "base/list.h"
#include "node/config/config.h"
#include "node/state.h"
#include "rpc/server/unread.h"

struct gn_peer_subscription;

struct gn_peer {
    struct gn_config config;
    gn_time_us fetch_timeout;
    uint64_t join_timeout_s;
    void (*log)(void *data, const char *line);
    void *log_data;
    pthread_t loop_thread, callback_thread;
    pid_t pid;      /* The process that called gn_peer_new. */
    int ready_fd;   /* An eventfd that is readable while `ready` is not empty. */
    int fork_guard; /* The descriptor from gn_peer_fork_guard_open, or -1. */

    /* Only the event loop's thread uses the next four fields. */
    struct gn_node *node;
    /* The control API server on the socket api.sock, or NULL if the application did not set serve_api. */
    struct gn_rpc_server *api;
    struct gn_list running; /* The operations that have begun but not finished. */
    struct gn_list subscriptions;

    pthread_mutex_t mutex; /* Protects all fields below. */
    pthread_cond_t changed;
    uv_async_t wake; /* Wakes the event loop. Application threads must not use it once `closing` is set. */
    bool closing;
    /* Reference count. The application holds one reference until gn_peer_close, and each operation holds another. */
    size_t refs;
    size_t unfinished_ops; /* The number of operations that were started and have not finished. */
    struct gn_list queued; /* The operations that the event loop has to begin, stop or resume. */
    /* Operations that have a result or an unread change, and are waiting to be returned by gn_peer_next_ready. */
    struct gn_list ready;
    struct gn_unread_pool unread;
    struct gn_unread messages; /* The messages of all subscriptions, in the order of their arrival. */
    const struct gn_peer_subscription *delivering; /* The subscription whose callback is running, or NULL. */
};

static inline void gn_peer_lock(struct gn_peer *p)
{
    GN_CHECK(pthread_mutex_lock(&p->mutex) == 0);
}

static inline void gn_peer_unlock(struct gn_peer *p)
{
    GN_CHECK(pthread_mutex_unlock(&p->mutex) == 0);
}

/* ---- listen.c ---- */

/* The main function of the callback thread. Delivers queued messages until `closing` is set. */
void *gn_peer_deliver_messages(void *peer);
/* Ends and frees all subscriptions. Must be called on the event loop's thread. */
void gn_peer_end_subscriptions(struct gn_peer *p);
/* Frees the undelivered messages. Call this after both threads have ended. */
void gn_peer_free_messages(struct gn_peer *p);

#endif
