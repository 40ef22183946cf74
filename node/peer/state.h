/* node/peer/state.h - the internal state of an embedded peer (include/ghostnet/peer.h). Only node/peer includes this
 * header.
 *
 *   peer.c    parses options, and starts and stops the node and the threads
 *   query.c   passes requests from application threads to the event loop
 *   calls.c   implements join, put, get, share, fetch and publish
 *   listen.c  implements subscriptions and the callback thread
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

    /* Only the event loop's thread uses the next three fields. */
    struct gn_node *node;
    struct gn_list running; /* The requests (struct gn_peer_request) that have started but not finished. */
    struct gn_list subscriptions;

    pthread_mutex_t mutex; /* Protects all fields below. */
    pthread_cond_t changed;
    uv_async_t wake; /* Wakes the event loop. Application threads must not use it once `closing` is set. */
    bool closing;
    size_t waiting_threads; /* The number of threads that are blocked in gn_peer_query. */
    struct gn_list queued;
    struct gn_list messages;
    size_t messages_len;
    const struct gn_peer_subscription *delivering; /* The subscription whose callback is running, or NULL. */
};

/* ---- query.c ---- */

/* One API operation on behalf of an application thread. The struct is on the stack of that thread, which waits for
 * the result. */
struct gn_peer_request {
    /* Starts the operation with `q->call`. Runs on the event loop's thread. */
    void (*begin)(struct gn_peer_request *q);
    /* Copies the result to `output`, and returns the error code of the request. NULL if there is no result to copy. */
    enum gn_err (*on_result)(struct gn_peer_request *q, const void *result);
    void (*part)(struct gn_peer_request *q, const void *part); /* Receives progress reports. May be NULL. */
    void (*stop)(struct gn_peer_request *q);                   /* Stops the operation after gn_peer_stop_soon. */
    const void *request;
    void *output;
    /* The outcome of the request: an error code and its explanation. */
    enum gn_err err;
    char detail[GN_API_DETAIL_MAX];
    struct gn_peer_subscription
        /* If `begin` sets this field, the request also waits until the subscription's running callback has returned. */
        *ended_subscription;

    /* query.c manages the remaining fields. */
    struct gn_peer *peer;
    struct gn_api_call call;
    struct gn_list_node node;
    bool done, to_stop;
};

/* Runs `q` on the event loop, waits for the result and returns `q->err`. Returns GN_E_CLOSED if the peer is closing,
 * and GN_E_REFUSED if it is called on the event loop's thread. Another thread may have freed the peer when the
 * function returns. */
GN_MUST_CHECK enum gn_err gn_peer_query(struct gn_peer *p, struct gn_peer_request *q);
/* Schedules a call of `q->stop`. The `part` callback uses this function because it must not call the node directly. */
void gn_peer_stop_soon(struct gn_peer_request *q);
/* Returns GN_E_INVALID and fills `q->detail` if the topic name is empty, too long or not valid UTF-8. */
GN_MUST_CHECK enum gn_err gn_peer_check_topic(struct gn_peer_request *q, const char *topic);
/* These functions run on the event loop's thread. The first starts queued requests and stops those that are marked
 * `to_stop`. The second cancels all running requests. */
void gn_peer_begin_queries(struct gn_peer *p);
void gn_peer_cancel_running(struct gn_peer *p);
/* Fails all remaining requests, so that no thread stays blocked. Call this after the event loop has ended. */
void gn_peer_fail_running(struct gn_peer *p);
/* Writes "WHAT SUBJECT: DETAIL" to `why`, or an empty string if `err` is GN_OK. `why` may be NULL. Returns `err`. */
enum gn_err gn_peer_explain(char why[GN_PEER_WHY_MAX], enum gn_err err, const char *what, const char *subject,
                            const char *detail);

/* ---- listen.c ---- */

/* The main function of the callback thread. Delivers queued messages until `closing` is set. */
void *gn_peer_deliver_messages(void *peer);
/* Ends and frees all subscriptions. Must be called on the event loop's thread. */
void gn_peer_end_subscriptions(struct gn_peer *p);
/* Frees the undelivered messages. Call this after both threads have ended. */
void gn_peer_free_messages(struct gn_peer *p);

#endif
