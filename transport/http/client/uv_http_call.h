/* transport/http/client/uv_http_call.h - a blocking HTTP client for a Unix socket, which sends one request at a
 * time.
 *
 * The client runs its own event loop. It must be used by one thread at a time.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_CALL_H
#define GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_CALL_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/http.h"

struct gn_uv_http_call;

struct gn_uv_http_call_request {
    struct gn_slice method;
    struct gn_slice target;
    struct gn_http_headers headers;
    struct gn_slice body;
    gn_time_us timeout_us;      /* Time limit for the entire request. 0 means no limit. */
    gn_time_us idle_timeout_us; /* Maximum time without sending or receiving a byte. 0 means no limit. */
    /* SIGINT and SIGTERM cancel the request with GN_E_CANCELLED. They are caught and unblocked only during the
     * request. */
    bool interruptible;
    /* If a callback returns an error, the request ends with that error. */
    enum gn_err (*on_head)(void *data, unsigned status, struct gn_http_headers headers);
    enum gn_err (*on_bytes)(void *data, struct gn_slice bytes);
    /* Optional callback that supplies a streamed request body. It writes up to `cap` bytes to `out` and stores their
     * number in *len, which is 0 at the end of the body. It may block. */
    enum gn_err (*source)(void *data, uint8_t *out, size_t *len, size_t cap);
    void *data;
};

/* Creates a client for the socket at `unix_path`. Returns GN_E_INVALID if the path is empty or too long. Other
 * errors are GN_E_NO_MEMORY, GN_E_DESCRIPTORS and GN_E_SYSTEM. */
GN_MUST_CHECK enum gn_err gn_uv_http_call_new(struct gn_uv_http_call **out, const struct gn_alloc *alloc,
                                              const char *unix_path);
void gn_uv_http_call_free(struct gn_uv_http_call *c); /* Does nothing if the argument is NULL. */
/* Sends a request and blocks until the response is complete. Returns the errors of gn_http_request.on_done. An
 * unreachable server is not retried. */
GN_MUST_CHECK enum gn_err gn_uv_http_call_run(struct gn_uv_http_call *c, const struct gn_uv_http_call_request *req);

#endif
