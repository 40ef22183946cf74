/* rpc/server/task.h - one request at the API: its exchange, its question to the node, its answer.
 *
 * Life: from the request's head until the exchange is closed and the node has finished its call, whichever is last; it
 * frees itself. Threads: the loop's thread. Purity: pure.
 */
#ifndef GN_RPC_SERVER_TASK_H
#define GN_RPC_SERVER_TASK_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "rpc/api/api.h"
#include "rpc/server/feed.h"
#include "transport/http/exchange.h"
#include "transport/http/router.h"

struct gn_rpc_server;
struct gn_rpc_task;
struct gn_rpc_route;

/* What the answer to an API call is made of; a route sets it before it asks. */
typedef void (*gn_rpc_result_fn)(struct gn_rpc_task *t, const void *result);
typedef void (*gn_rpc_part_fn)(struct gn_rpc_task *t, const void *part);

/* Only for GET /v1/files/{root} and POST /v1/files with a body. */
struct gn_rpc_stream {
    bool open;    /* handle is to be given back */
    bool failed;  /* upload: the answer was an error; drop the rest */
    bool working; /* a loop is on the stack: results that come at once continue it */
    uint64_t handle;
    uint64_t at;
    uint64_t left;
    uint8_t *piece; /* upload: what is being written */
};

struct gn_rpc_task {
    struct gn_exchange *x; /* NULL: closed, no client listens */
    struct gn_rpc_server *server;
    const struct gn_rpc_route *route;
    struct gn_list_node node; /* of the server's tasks */
    struct gn_api_call call;
    bool pending; /* the node has the call */
    bool lines;   /* answers as application/x-ndjson */
    bool started; /* the answer is */
    bool answered;
    bool login_only; /* a login link's pass was shown, not the token */
    gn_rpc_result_fn on_result;
    gn_rpc_part_fn on_part;
    void (*on_fail)(struct gn_rpc_task *t, enum gn_err err, const char *detail); /* NULL: gn_rpc_task_fail */
    void (*on_free)(struct gn_rpc_task *t); /* before the task is freed; no call is pending then */
    json_t *parts;                          /* collected for an answer that is not streamed */
    struct gn_rpc_stream stream;
    struct gn_rpc_feed feed;
    struct gn_router_match match;
};

/* Frees the task if nothing holds it any more. Called by task.c after each call, by server.c after setting up. */
void gn_rpc_task_release(struct gn_rpc_task *t);
/* The exchange is over: cancels what is pending. */
void gn_rpc_task_closed(struct gn_rpc_task *t);

/* ---- asking the node: `gn_rpc_task_call(t, on_result); ops->x(node, &t->call, ...)` ---- */

/* Identifies an operation of rpc/api/ops.h by a number that is never 0. */
#define GN_RPC_OP(name) (offsetof(struct gn_api_ops, name) + 1U)

/* Calls the operation `name`, and checks the type of `request` at compile time. `on_part` may be NULL. If the operation
 * fails, the task's `on_fail` is called instead of `on_result`. A task can have only one pending call. */
#define GN_RPC_CALL(t, name, request, on_result, on_part) \
    gn_rpc_task_call(t, GN_RPC_OP(name), (const gn_api_##name##_request *){request}, on_result, on_part)
void gn_rpc_task_call(struct gn_rpc_task *t, size_t op, const void *request, gn_rpc_result_fn on_result,
                      gn_rpc_part_fn on_part);

/* Returns true if a service implements `op`. Otherwise responds with 501 and returns false. */
bool gn_rpc_task_require(struct gn_rpc_task *t, size_t op);

/* Returns the operations of the service that implements `op`, and sets `self` to their first argument. Returns NULL if
 * no service implements `op` or the service has closed. Routes use this function for synchronous operations. */
const struct gn_api_ops *gn_rpc_task_service(const struct gn_rpc_task *t, void **self, size_t op);

/* ---- answering; all do nothing when the client is gone ---- */

/* Takes doc; NULL: out of memory, 500. headers: more than Content-Type, at most 4. */
void gn_rpc_task_json(struct gn_rpc_task *t, unsigned status, json_t *doc, const struct gn_http_header *headers,
                      size_t headers_len);
void gn_rpc_task_bytes(struct gn_rpc_task *t, unsigned status, struct gn_slice body,
                       const struct gn_http_header *headers, size_t headers_len);
void gn_rpc_task_empty(struct gn_rpc_task *t, unsigned status);
/* A problem document; as the last line of a stream when that has begun. detail NULL: err's own text. */
void gn_rpc_task_fail(struct gn_rpc_task *t, enum gn_err err, const char *detail);
void gn_rpc_task_fail_as(struct gn_rpc_task *t, unsigned status, enum gn_err err, const char *detail);
/* One line {"name": value} of a stream; takes value. droppable: left out when the client reads too slowly. */
void gn_rpc_task_line(struct gn_rpc_task *t, const char *name, json_t *value, bool droppable);
/* Sends the head of an answer in lines, unless that was done. */
GN_MUST_CHECK enum gn_err gn_rpc_task_start_lines(struct gn_rpc_task *t);
/* The end: {"result": doc} as last line of a stream, else the document with `status`. Takes doc. */
void gn_rpc_task_result(struct gn_rpc_task *t, unsigned status, json_t *doc);

/* ---- what the request says ---- */

/* Content-Type without its parameters. */
bool gn_rpc_task_type_is(const struct gn_rpc_task *t, const char *want);
#define GN_RPC_JSON_MAX UINT64_C(65536)
/* The route's begin function gets the body, once it is there. */
void gn_rpc_task_collect(struct gn_rpc_task *t, uint64_t max);
const struct gn_http_header *gn_rpc_task_header(const struct gn_rpc_task *t, const char *name);

#endif
