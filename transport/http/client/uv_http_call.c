/* transport/http/client/uv_http_call.c - a blocking HTTP client that runs its own event loop. */
#include "transport/http/client/uv_http_call.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_io.h"
#include "transport/http/uri.h"
#include "transport/http/url.h"
#include "transport/http/uv_http_socket.h"
#include <ghostnet/http_client.h>

#define SOURCE_MAX 32768U
#define URL_ROOM 512U /* Size of the buffer for the part of the URL that names the Unix socket. */

struct gn_uv_http_call {
    const struct gn_alloc *alloc;
    uv_loop_t loop;
    uv_signal_t signals[2];
    sigset_t held; /* The caller's signal mask, saved during an interruptible request. */
    struct gn_http_client *client;
    const struct gn_uv_http_call_request *req; /* The current request, valid during gn_uv_http_call_run. */
    struct gn_http_transfer *transfer;         /* The active transfer, or NULL once it has finished. */
    bool closed;
    enum gn_err result;
    char url[URL_ROOM]; /* "unix:" followed by the percent-encoded socket path. */
    uint8_t piece[SOURCE_MAX];
};

static void on_head(struct gn_http_transfer *a)
{
    struct gn_uv_http_call *c = a->app;
    enum gn_err err = c->req->on_head ? c->req->on_head(c->req->data, a->status, a->headers) : GN_OK;
    if (err)
        gn_http_transfer_cancel(a, err);
}

static void on_data(struct gn_http_transfer *a, struct gn_slice bytes)
{
    struct gn_uv_http_call *c = a->app;
    enum gn_err err = c->req->on_bytes ? c->req->on_bytes(c->req->data, bytes) : GN_OK;
    if (err)
        gn_http_transfer_cancel(a, err);
}

static void on_room(struct gn_http_transfer *a)
{
    struct gn_uv_http_call *c = a->app;
    while (gn_http_transfer_room(a) >= sizeof c->piece) {
        size_t len = 0;
        enum gn_err err = c->req->source(c->req->data, c->piece, &len, sizeof c->piece);
        if (err) {
            gn_http_transfer_cancel(a, err);
            return;
        }
        if (len == 0) {
            gn_http_transfer_end(a);
            return;
        }
        err = gn_http_transfer_write(a, gn_slice_of(c->piece, len));
        if (err) /* on_done reports why the write failed. */
            return;
    }
}

static void on_done(struct gn_http_transfer *a, enum gn_err err)
{
    struct gn_uv_http_call *c = a->app;
    c->transfer = NULL;
    c->result = err;
    /* This code runs from a timer callback, so stop the event loop before it blocks waiting for I/O. */
    uv_stop(&c->loop);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct gn_uv_http_call *c = handle->data;
    (void)number;
    if (c->transfer)
        gn_http_transfer_cancel(c->transfer, GN_E_CANCELLED);
}

/* Installs handlers for SIGINT and SIGTERM and then unblocks both. The caller may keep these signals blocked, and
 * they must never be delivered without a handler because that would kill the process. */
static void catch_signals(struct gn_uv_http_call *c)
{
    sigset_t ours;
    (void)uv_signal_start(&c->signals[0], on_signal, SIGINT);
    (void)uv_signal_start(&c->signals[1], on_signal, SIGTERM);
    (void)sigemptyset(&ours);
    (void)sigaddset(&ours, SIGINT);
    (void)sigaddset(&ours, SIGTERM);
    (void)pthread_sigmask(SIG_UNBLOCK, &ours, &c->held);
}

static void release_signals(struct gn_uv_http_call *c)
{
    (void)pthread_sigmask(SIG_SETMASK, &c->held, NULL);
    (void)uv_signal_stop(&c->signals[0]);
    (void)uv_signal_stop(&c->signals[1]);
}

static enum gn_err send_request(struct gn_uv_http_call *c, const struct gn_uv_http_call_request *req)
{
    char method[32], url[GN_URL_MAX];
    int method_len = snprintf(method, sizeof method, "%.*s", (int)req->method.len, (const char *)req->method.data);
    int url_len = snprintf(url, sizeof url, "%s:%.*s", c->url, (int)req->target.len, (const char *)req->target.data);
    if ((size_t)method_len >= sizeof method || (size_t)url_len >= sizeof url)
        return GN_E_INVALID;
    const struct gn_http_request request = {
        .method = method,
        .url = url,
        .headers = req->headers,
        .body = req->body,
        .streams = req->source != NULL,
        .timeout_us = req->timeout_us > 0 ? req->timeout_us : GN_HTTP_NEVER,
        .idle_timeout_us = req->idle_timeout_us,
        .tries_max = 1,
        .no_redirects = true,
        .on_head = on_head,
        .on_data = on_data,
        .on_room = on_room,
        .on_done = on_done,
        .app = c,
    };
    return gn_http_client_request(&c->transfer, c->client, &request);
}

enum gn_err gn_uv_http_call_run(struct gn_uv_http_call *c, const struct gn_uv_http_call_request *req)
{
    c->req = req;
    enum gn_err err = send_request(c, req);
    if (err)
        return err;
    if (req->interruptible)
        catch_signals(c);
    while (c->transfer)
        (void)uv_run(&c->loop, UV_RUN_ONCE);
    if (req->interruptible)
        release_signals(c);
    return c->result;
}

static void on_closed(void *data)
{
    struct gn_uv_http_call *c = data;
    c->closed = true;
}

static enum gn_err init_loop(struct gn_uv_http_call *c)
{
    gn_os_io_reserve_standard_streams();
    int rc = uv_loop_init(&c->loop);
    if (rc != 0)
        return gn_uv_http_socket_err(rc);
    for (size_t i = 0; i < 2 && rc == 0; i++) {
        rc = uv_signal_init(&c->loop, &c->signals[i]);
        c->signals[i].data = c;
    }
    if (rc != 0)
        (void)uv_loop_close(&c->loop);
    return gn_uv_http_socket_err(rc);
}

/* Builds the "unix:" URL prefix. The path is percent-encoded because a colon would end the socket part. */
static enum gn_err name_socket(struct gn_uv_http_call *c, const char *path)
{
    struct gn_writer w;
    if (path[0] == '\0' || strlen(path) >= sizeof((struct sockaddr_un *)NULL)->sun_path)
        return GN_E_INVALID;
    gn_writer_init(&w, (uint8_t *)c->url, sizeof c->url - 1);
    gn_writer_bytes(&w, "unix:", 5);
    for (; *path; path++) {
        if (*path == '/')
            gn_writer_u8(&w, '/');
        else
            gn_uri_encode(&w, gn_slice_of(path, 1));
    }
    return w.overflow ? GN_E_INVALID : GN_OK;
}

enum gn_err gn_uv_http_call_new(struct gn_uv_http_call **out, const struct gn_alloc *alloc, const char *unix_path)
{
    *out = NULL;
    struct gn_uv_http_call *c = gn_alloc_zeroed(alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->alloc = alloc;
    enum gn_err err = name_socket(c, unix_path);
    if (!err)
        err = init_loop(c);
    if (err) {
        gn_alloc_free(alloc, c);
        return err;
    }
    const struct gn_http_client_config config = {
        /* Disable the circuit breaker, because the caller decides when to retry. */
        .alloc = alloc,
        .loop = &c->loop,
        .failures_max = UINT32_MAX};
    err = gn_http_client_new(&c->client, &config);
    if (err) {
        gn_uv_http_call_free(c);
        return err;
    }
    *out = c;
    return GN_OK;
}

void gn_uv_http_call_free(struct gn_uv_http_call *c)
{
    if (!c)
        return;
    for (size_t i = 0; i < 2; i++)
        uv_close((uv_handle_t *)&c->signals[i], NULL);
    if (c->client)
        gn_http_client_close(c->client, on_closed, c);
    (void)uv_run(&c->loop, UV_RUN_DEFAULT); /* uv_run returns when every handle is closed. */
    GN_CHECK(c->closed || !c->client);
    gn_http_client_free(c->client);
    int rc = uv_loop_close(&c->loop);
    GN_CHECK(rc == 0);
    gn_alloc_free(c->alloc, c);
}
