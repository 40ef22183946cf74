/* rpc/client.h - a blocking client for the control API on a node's Unix socket. The command line uses this client.
 *
 * A client runs a private event loop and keeps one connection open between calls. Only one thread may use a client.
 *
 *   struct gn_rpc_client *c;
 *   err = gn_rpc_client_new(&c, gn_alloc_default(), "/home/me/.local/share/ghostnet/api.sock");
 *   struct gn_rpc_request req = {.method = "GET", .target = "/v1/node", .timeout_us = GN_SECONDS(5)};
 *   struct gn_rpc_response resp;
 *   err = gn_rpc_call(c, &resp, &req);          // Returns GN_E_UNREACHABLE if no node is running.
 *   if (!err) fwrite(resp.body.data, 1, resp.body.len, stdout); else fputs(resp.detail, stderr);
 */
#ifndef GN_RPC_CLIENT_H
#define GN_RPC_CLIENT_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/http.h"

struct gn_rpc_client;

#define GN_RPC_OLDEST_NODE "0.9.0" /* The oldest release whose API the commands support. */
#define GN_RPC_TARGET_MAX 8192U
#define GN_RPC_DETAIL_MAX 512U
#define GN_RPC_BODY_MAX 16777216U

struct gn_rpc_request {
    const char *method; /* The HTTP method, such as "GET". */
    const char *target; /* Percent-encoded path and query (see struct gn_rpc_target). */
    /* The Content-Type of the request. If NULL, `body` is sent as JSON and `source` as raw bytes. */
    const char *content_type;
    struct gn_slice body;                 /* The request body. It is ignored if `source` is set. */
    const struct gn_http_header *headers; /* Additional request headers. Borrowed. */
    size_t headers_len;
    gn_time_us timeout_us;      /* Timeout for the entire call, or 0 for none. */
    gn_time_us idle_timeout_us; /* Timeout for a period without any data, or 0 for none. */
    bool interruptible;         /* SIGINT and SIGTERM end the call with GN_E_CANCELLED. */
    /* Ends the call with GN_E_VERSION if the node is outdated (gn_rpc_client_outdated), before any callback runs. Only
     * a response reveals that. If an earlier response has done so, a request other than GET is not sent. */
    bool refuses_outdated;
    bool is_query; /* The request changes nothing, although its method is not GET. */
    /* Optional callbacks that stream a 2xx response. `on_line` receives each line of an application/x-ndjson
     * response, without its line feed. `on_bytes` receives any other body as it arrives. A result other than GN_OK
     * ends the call with that error. Without a callback, the response collects up to GN_RPC_BODY_MAX bytes. */
    enum gn_err (*on_line)(void *data, struct gn_slice line);
    enum gn_err (*on_bytes)(void *data, struct gn_slice bytes);
    void *data;
    /* Optional callback that streams the request body. Writes at most `cap` bytes, and sets `*len` to 0 at the end.
     * The callback may block. */
    enum gn_err (*source)(void *data, uint8_t *out, size_t *len, size_t cap);
};

/* A response is valid until the next call on the same client, or until the client is freed. */
struct gn_rpc_response {
    unsigned status; /* The HTTP status, or 0 if no response arrived. */
    struct gn_http_headers headers;
    struct gn_slice body; /* The collected body or problem document, followed by a NUL. */
    const char *detail;   /* Human-readable error message. Empty on success, and never NULL. */
};

/* Creates a client, which connects on its first call. Returns GN_E_INVALID if the path is empty or too long for a
 * socket address. Other errors are GN_E_NO_MEMORY, GN_E_DESCRIPTORS and GN_E_SYSTEM. */
GN_MUST_CHECK enum gn_err gn_rpc_client_new(struct gn_rpc_client **out, const struct gn_alloc *alloc,
                                            const char *socket_path);
void gn_rpc_client_free(struct gn_rpc_client *c);

/* Sends a request, waits for the complete response and always fills `out`. Returns GN_OK for a 2xx status.
 *
 * For any other status, returns the error in the problem document (see rpc/json/problem.h). A stream that ends with
 * the line {"error": problem} also returns that error, and `on_line` does not receive that line.
 *
 * Returns GN_E_UNREACHABLE with status 0 if no node is listening, GN_E_CLOSED if the node disconnects early,
 * GN_E_LIMIT if the request or response is too large, and GN_E_MALFORMED if the response is not HTTP. Can also
 * return GN_E_TIMEOUT or GN_E_CANCELLED.
 */
GN_MUST_CHECK enum gn_err gn_rpc_call(struct gn_rpc_client *c, struct gn_rpc_response *out,
                                      const struct gn_rpc_request *req);

/* Returns true if the last call failed because no node is running, as opposed to an unreachable peer. */
bool gn_rpc_client_no_node(const struct gn_rpc_client *c);
/* Returns true if SIGINT or SIGTERM cancelled the last call, as opposed to the node. */
bool gn_rpc_client_interrupted(const struct gn_rpc_client *c);
/* Returns the version that the node's latest response has named, such as "0.7.0", if that version is older than
 * GN_RPC_OLDEST_NODE. Returns NULL otherwise. */
const char *gn_rpc_client_outdated(const struct gn_rpc_client *c);

/* Builds a percent-encoded request target from a path, further segments and query parameters. */
struct gn_rpc_target {
    char text[GN_RPC_TARGET_MAX]; /* The request target so far. It is always NUL-terminated. */
    size_t len;
    bool overflow; /* The target is too long, so gn_rpc_call returns GN_E_LIMIT. */
};
void gn_rpc_target_init(struct gn_rpc_target *t, const char *path);
void gn_rpc_target_raw(struct gn_rpc_target *t, const char *text);
/* Appends `bytes` and percent-encodes all but the unreserved characters. */
void gn_rpc_target_segment(struct gn_rpc_target *t, struct gn_slice bytes);
/* Appends a query parameter, including the leading '?' or '&'. */
void gn_rpc_target_query(struct gn_rpc_target *t, const char *name, struct gn_slice value);

#endif
