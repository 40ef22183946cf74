/* transport/http/client/uv_http_blocking.c - a client that owns its event loop, and the calls that run that loop. */
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "transport/http/client/uv_http_state.h"

/* The memory behind the slices of a struct gn_http_response. */
struct gn_http_response_memory {
    const struct gn_alloc *alloc;
    struct gn_buffer url, body;
    struct gn_http_fields fields;
};

struct gn_http_fetch {
    struct gn_http_response *response;
    void (*on_done)(struct gn_http_transfer *a, enum gn_err err); /* The application's callback, or NULL. */
    enum gn_err err;
    bool is_done;
};

enum gn_err gn_http_blocking_new(struct gn_http_client **out, const struct gn_http_client_config *config)
{
    struct gn_http_client_config own = config ? *config : (struct gn_http_client_config){.loop = NULL};
    *out = NULL;
    if (own.loop)
        return GN_E_INVALID;
    enum gn_err err = gn_http_process_new_loop(&own.loop, own.alloc);
    if (err)
        return err;
    err = gn_http_client_new(out, &own);
    if (!err) {
        (*out)->owns_loop = true;
        (*out)->process = getpid();
        return GN_OK;
    }
    (void)uv_loop_close(own.loop);
    gn_alloc_free(own.alloc, own.loop);
    return err;
}

void gn_http_blocking_free(struct gn_http_client *c)
{
    if (!c || gn_http_process_adopt(c))
        return;
    const struct gn_http_client_config config = c->config;
    GN_CHECK(c->owns_loop && !c->is_waiting);
    c->owns_loop = false; /* The callbacks of cancelled requests must not run the loop. */
    gn_http_client_close(c, NULL, NULL);
    (void)uv_run(config.loop, UV_RUN_DEFAULT);
    gn_http_client_free(c);
    const int busy = uv_loop_close(config.loop);
    GN_CHECK(busy == 0);
    gn_alloc_free(config.alloc, config.loop);
}

/* Runs the loop until a request ends. If the loop has nothing to wait for, then all requests are paused without a time
 * limit, and nothing could resume them. */
static void run_own_loop(struct gn_http_client *c)
{
    c->is_waiting = true;
    if (uv_loop_alive(c->config.loop))
        (void)uv_run(c->config.loop, UV_RUN_DEFAULT);
    else
        gn_http_transfer_cancel(
            &GN_CONTAINER_OF(gn_list_first(&c->transfers), struct gn_http_transfer_state, node)->pub, GN_E_CANCELLED);
    c->is_waiting = false;
}

enum gn_err gn_http_blocking_wait(struct gn_http_client *c)
{
    if (!c->owns_loop || c->is_waiting)
        return GN_E_INVALID;
    const enum gn_err err = gn_http_process_adopt(c);
    while (!err && c->transfers_len > 0)
        run_own_loop(c);
    return err;
}

static enum gn_err fail_fetch(struct gn_http_response *out, enum gn_err err, const char *why)
{
    (void)snprintf(out->why, sizeof out->why, "%s", why ? why : gn_err_text(err));
    return err;
}

/* Moves the transfer's buffers to the response. */
static void on_fetch_done(struct gn_http_transfer *transfer, enum gn_err err)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(transfer, struct gn_http_transfer_state, pub);
    struct gn_http_response *out = a->fetch->response;
    struct gn_http_response_memory *m = out->memory;
    if (a->fetch->on_done)
        a->fetch->on_done(transfer, err);
    *m =
        (struct gn_http_response_memory){.alloc = m->alloc, .url = a->url, .body = a->collected, .fields = a->response};
    a->url = a->collected = (struct gn_buffer){0};
    a->response = (struct gn_http_fields){0};
    out->status = transfer->status;
    out->version = transfer->version;
    out->unseen = transfer->unseen;
    out->headers = gn_http_fields_all(&m->fields);
    a->fetch->is_done = true;
    if (!gn_buffer_append(&m->url, m->alloc, "", 1) || !gn_buffer_append(&m->body, m->alloc, "", 1)) {
        a->fetch->err = fail_fetch(out, GN_E_NO_MEMORY, NULL);
        return;
    }
    out->url = (const char *)m->url.data;
    out->body = (const char *)m->body.data;
    out->body_len = m->body.len - 1;
    a->fetch->err = err ? fail_fetch(out, err, transfer->why) : GN_OK;
}

static enum gn_err fetch_with_client(struct gn_http_response *out, struct gn_http_client *c,
                                     const struct gn_http_request *request)
{
    struct gn_http_fetch fetch = {.response = out, .on_done = request->on_done};
    struct gn_http_request own = *request;
    struct gn_http_transfer *transfer;
    if (!c->owns_loop || c->is_waiting)
        return fail_fetch(
            out, GN_E_INVALID,
            "gn_http_fetch requires a client from gn_http_blocking_new, and cannot run in that client's callbacks");
    out->memory = gn_alloc_zeroed(c->config.alloc, 1, sizeof *out->memory);
    if (!out->memory)
        return fail_fetch(out, GN_E_NO_MEMORY, NULL);
    out->memory->alloc = c->config.alloc;
    own.on_done = on_fetch_done;
    const enum gn_err err = gn_http_client_request(&transfer, c, &own);
    if (err)
        return fail_fetch(out, err, gn_http_request_check(request));
    GN_CONTAINER_OF(transfer, struct gn_http_transfer_state, pub)->fetch = &fetch;
    while (!fetch.is_done)
        run_own_loop(c);
    return fetch.err;
}

enum gn_err gn_http_fetch(struct gn_http_response *out, struct gn_http_client *c, const struct gn_http_request *request)
{
    *out = (struct gn_http_response){.body = "", .url = "", .unseen = true};
    if (c)
        return fetch_with_client(out, c, request);
    enum gn_err err = gn_http_blocking_new(&c, NULL);
    err = err ? fail_fetch(out, err, NULL) : fetch_with_client(out, c, request);
    gn_http_blocking_free(c);
    return err;
}

void gn_http_response_fini(struct gn_http_response *response)
{
    struct gn_http_response_memory *m = response->memory;
    *response = (struct gn_http_response){.body = "", .url = ""};
    if (!m)
        return;
    gn_buffer_fini(&m->url, m->alloc);
    gn_buffer_fini(&m->body, m->alloc);
    gn_http_fields_fini(&m->fields, m->alloc);
    gn_alloc_free(m->alloc, m);
}
