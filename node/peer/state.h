/* node/peer/state.h - the parts of a peer inside of another program (include/ghostnet/peer.h); for node/peer alone.
 *
 * Life, Purity: as include/ghostnet/peer.h. Threads: said at each field.
 *
 *   peer.c    options, the node, its thread, the end
 *   query.c   questions of other threads to the node
 *   calls.c   join, put, get, share, fetch, publish
 *   listen.c  subscriptions, and the thread on which messages are told
 */
#ifndef GN_NODE_PEER_STATE_H
#define GN_NODE_PEER_STATE_H

#include <pthread.h>
#include <uv.h>

#include <ghostnet/peer.h>

#include "base/list.h"
#include "node/config/config.h"
#include "node/state.h"
#include "rpc/api/api.h"

struct gn_peer_subscription;

struct gn_peer {
    struct gn_config config;
    gn_time_us fetch_timeout;
    uint64_t join_timeout_s;
    void (*log)(void *data, const char *line);
    void *log_data;
    pthread_t loop_thread, callback_thread;

    /* the loop's thread */
    struct gn_node *node;
    struct gn_list running; /* struct gn_peer_question */
    struct gn_list subscriptions;

    pthread_mutex_t mutex; /* over all that follows */
    pthread_cond_t changed;
    uv_async_t wake; /* sent to until `closing` */
    bool closing;
    size_t waiting_threads; /* threads in gn_peer_query */
    struct gn_list queued;
    struct gn_list messages;
    size_t messages_len;
    const struct gn_peer_subscription *delivering; /* whose callback runs; NULL: none */
};

/* ---- query.c ---- */

/* One question of rpc/api/api.h, on the stack of the thread that waits for its answer. */
struct gn_peer_request {
    /* Set by the asker. On the loop: calls the op with q->call. */
    void (*begin)(struct gn_peer_request *q);
    /* Copies the result; its error is that of the question. NULL: there is nothing to copy. */
    enum gn_err (*on_result)(struct gn_peer_request *q, const void *result);
    void (*part)(struct gn_peer_request *q, const void *part); /* may be NULL */
    void (*stop)(struct gn_peer_request *q);                   /* see gn_peer_stop_soon */
    const void *request;
    void *output;
    /* The answer. */
    enum gn_err err;
    char detail[GN_API_DETAIL_MAX];
    struct gn_peer_subscription
        *ended_subscription; /* set by `begin`: the asker waits for the callback of this one, too */

    /* query.c alone */
    struct gn_peer *peer;
    struct gn_api_call call;
    struct gn_list_node node;
    bool done, to_stop;
};

/* Waits until the node has answered. Returns q->err. CLOSED: the peer is being closed. REFUSED: this is the loop's own
 * thread. The peer may be gone when it returns. */
GN_MUST_CHECK enum gn_err gn_peer_query(struct gn_peer *p, struct gn_peer_request *q);
/* In `part`, where the node must not be asked: q->stop is called soon. */
void gn_peer_stop_soon(struct gn_peer_request *q);
/* INVALID: a topic has another length, or is no UTF-8. */
GN_MUST_CHECK enum gn_err gn_peer_check_topic(struct gn_peer_request *q, const char *topic);
/* On the loop: begins and stops what is to be; ends all that runs. */
void gn_peer_begin_queries(struct gn_peer *p);
void gn_peer_cancel_running(struct gn_peer *p);
/* When the loop has ended: no thread waits any more after it. */
void gn_peer_fail_running(struct gn_peer *p);
/* Fills why (may be NULL) with "WHAT SUBJECT: DETAIL", "" without an error. Returns err. */
enum gn_err gn_peer_explain(char why[GN_PEER_WHY_MAX], enum gn_err err, const char *what, const char *subject,
                            const char *detail);

/* ---- listen.c ---- */

/* The thread of callbacks; ends with `closing`. */
void *gn_peer_deliver_messages(void *peer);
/* On the loop: no message comes any more. */
void gn_peer_end_subscriptions(struct gn_peer *p);
/* When no thread runs any more. */
void gn_peer_free_messages(struct gn_peer *p);

#endif
