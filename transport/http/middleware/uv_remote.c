/* transport/http/middleware/uv_remote.c - queues the output of other threads for an exchange or a WebSocket.
 *
 * The program and each of the two libuv handles hold one reference. The handles close when the exchange ends, or when
 * the program has freed the remote and the queue is empty.
 */
#include <ghostnet/http_server.h>

#include <string.h>
#include <uv.h>

#include "base/utf8.h"
#include "transport/http/middleware/middleware.h"
#include <ghostnet/websocket.h>

/* The interval between attempts to write to a full send queue. The on_room callback belongs to the handler. */
#define RETRY_MS 10U
#define BATCH_MAX 256U /* Maximum commands per loop iteration, so that a fast thread cannot starve the loop. */

enum action { RESPOND, WRITE, END, CONTINUE, SEND_TEXT, SEND_BINARY };

struct command {
    struct gn_list_node node;
    enum action action;
    size_t size; /* The size of this allocation. */
    unsigned status;
    struct gn_slice data;
    size_t fields_len;
    struct gn_http_header fields[]; /* The bytes of the fields and of `data` follow this array. */
};

struct gn_uv_remote {
    const struct gn_alloc *alloc;
    struct gn_exchange *x;
    struct gn_uv_ws *ws; /* NULL for an HTTP response. */
    struct gn_middle_watch watch;
    uv_async_t wake;
    uv_timer_t retry;
    uv_mutex_t mutex; /* Protects the remaining fields. */
    struct gn_list queue;
    size_t queued; /* The total size of the commands. */
    unsigned references;
    bool is_ended; /* The last command has been queued. */
    bool is_aborted;
    bool is_freed;
    bool is_detached; /* Only the loop's thread writes this field. */
};

static void release_remote(struct gn_uv_remote *r)
{
    uv_mutex_lock(&r->mutex);
    const bool is_last = --r->references == 0;
    uv_mutex_unlock(&r->mutex);
    if (!is_last)
        return;
    for (struct gn_list_node *node; (node = gn_list_pop_front(&r->queue)) != NULL;)
        gn_alloc_free(r->alloc, GN_CONTAINER_OF(node, struct command, node));
    uv_mutex_destroy(&r->mutex);
    gn_alloc_free(r->alloc, r);
}

/* ---- The loop's thread ---- */

static void on_handle_closed(uv_handle_t *handle)
{
    release_remote(handle->data);
}

static void detach_remote(struct gn_middle_watch *watch)
{
    struct gn_uv_remote *r = GN_CONTAINER_OF(watch, struct gn_uv_remote, watch);
    gn_list_remove(&watch->node);
    uv_mutex_lock(&r->mutex);
    r->is_detached = true;
    uv_mutex_unlock(&r->mutex);
    uv_close((uv_handle_t *)&r->wake, on_handle_closed);
    uv_close((uv_handle_t *)&r->retry, on_handle_closed);
}

/* These two functions return false if the send queue is full. */

static bool run_ws_command(struct gn_uv_ws *ws, const struct command *c)
{
    if (c->action == END) {
        gn_uv_ws_close(ws, GN_WS_CODE_NORMAL, "");
        return true;
    }
    const enum gn_err err = gn_uv_ws_send(ws, c->action == SEND_TEXT, c->data, true, true);
    if (err && err != GN_E_FULL)
        gn_uv_ws_close(ws, GN_WS_CODE_INTERNAL, "a message could not be sent");
    return err != GN_E_FULL;
}

static bool run_http_command(struct gn_exchange *x, const struct command *c)
{
    enum gn_err err = GN_OK;
    if (x->ended)
        return true;
    if (c->action == CONTINUE)
        gn_middle_continue(x);
    else if (c->action == RESPOND)
        gn_exchange_respond(x, c->status, (struct gn_http_headers){c->fields, c->fields_len}, c->data);
    else if (!x->started)
        gn_exchange_refuse(x, 500, "the application did not start its response");
    else if (c->action == END)
        gn_exchange_end(x);
    else
        err = gn_exchange_write(x, c->data);
    if (err && err != GN_E_FULL && !x->ended)
        gn_exchange_abort(x);
    return err != GN_E_FULL;
}

static void abort_remote(struct gn_uv_remote *r)
{
    detach_remote(&r->watch);
    if (r->ws)
        gn_uv_ws_close(r->ws, GN_WS_CODE_INTERNAL, "");
    else if (!r->x->ended)
        gn_exchange_abort(r->x);
}

static void on_retry(uv_timer_t *timer)
{
    struct gn_uv_remote *r = timer->data;
    (void)uv_async_send(&r->wake);
}

/* Runs the oldest command. Returns false if no further command can run now. */
static bool run_next_command(struct gn_uv_remote *r)
{
    uv_mutex_lock(&r->mutex);
    struct gn_list_node *node = gn_list_first(&r->queue);
    const bool is_freed = r->is_freed, is_aborted = r->is_aborted;
    uv_mutex_unlock(&r->mutex);
    if (is_aborted) {
        abort_remote(r);
        return false;
    }
    if (!node) {
        if (is_freed)
            detach_remote(&r->watch);
        return false;
    }
    struct command *c = GN_CONTAINER_OF(node, struct command, node);
    if (!(r->ws ? run_ws_command(r->ws, c) : run_http_command(r->x, c))) {
        (void)uv_timer_start(&r->retry, on_retry, RETRY_MS, 0);
        return false;
    }
    uv_mutex_lock(&r->mutex);
    gn_list_remove(node);
    r->queued -= c->size;
    uv_mutex_unlock(&r->mutex);
    gn_alloc_free(r->alloc, c);
    return !r->is_detached;
}

static void on_wake(uv_async_t *wake)
{
    for (unsigned i = 0; i < BATCH_MAX; i++)
        if (!run_next_command(wake->data))
            return;
    (void)uv_async_send(wake);
}

enum gn_err gn_uv_remote_new(struct gn_uv_remote **out, struct gn_exchange *x)
{
    uv_loop_t *loop = gn_uv_app_loop(x);
    *out = NULL;
    if (!loop)
        return GN_E_INVALID;
    struct gn_middle_exchange *request = gn_middle_of(x);
    const struct gn_alloc *alloc = request->host->alloc;
    struct gn_uv_remote *r = gn_alloc_zeroed(alloc, 1, sizeof *r);
    if (!r)
        return GN_E_NO_MEMORY;
    *r = (struct gn_uv_remote){.alloc = alloc, .x = x, .watch.on_closed = detach_remote, .references = 3};
    if (uv_mutex_init(&r->mutex) != 0) {
        gn_alloc_free(alloc, r);
        return GN_E_NO_MEMORY;
    }
    /* These calls cannot fail, because a loop opens its wake-up descriptor when it is created. */
    (void)uv_async_init(loop, &r->wake, on_wake);
    (void)uv_timer_init(loop, &r->retry);
    r->wake.data = r;
    r->retry.data = r;
    gn_list_init(&r->queue);
    gn_list_push_back(&request->watches, &r->watch.node);
    *out = r;
    return GN_OK;
}

enum gn_err gn_uv_remote_new_ws(struct gn_uv_remote **out, struct gn_uv_ws *ws)
{
    /* The cast drops const, which is safe because the enclosing exchange is never const. */
    const uintptr_t x = (uintptr_t)gn_uv_ws_request(ws) - offsetof(struct gn_exchange, request);
    const enum gn_err err = gn_uv_remote_new(out, (struct gn_exchange *)x);
    if (!err)
        (*out)->ws = ws;
    return err;
}

/* ---- Any thread ---- */

static struct gn_slice copy_slice(uint8_t **to, struct gn_slice from)
{
    const struct gn_slice copy = gn_slice_of(*to, from.len);
    if (from.len > 0)
        memcpy(*to, from.data, from.len);
    *to += from.len;
    return copy;
}

static struct command *new_command(const struct gn_alloc *alloc, struct gn_http_headers headers, struct gn_slice data)
{
    size_t size = sizeof(struct command);
    for (size_t i = 0; i < headers.len; i++)
        size += sizeof headers.items[i] + headers.items[i].name.len + headers.items[i].value.len;
    struct command *c = data.len < SIZE_MAX / 2 ? gn_alloc_zeroed(alloc, 1, size + data.len) : NULL;
    if (!c)
        return NULL;
    uint8_t *bytes = (uint8_t *)(c->fields + headers.len);
    for (size_t i = 0; i < headers.len; i++) {
        c->fields[i].name = copy_slice(&bytes, headers.items[i].name);
        c->fields[i].value = copy_slice(&bytes, headers.items[i].value);
    }
    c->fields_len = headers.len;
    c->data = copy_slice(&bytes, data);
    c->size = size + data.len;
    return c;
}

static enum gn_err queue_command(struct gn_uv_remote *r, enum action action, unsigned status,
                                 struct gn_http_headers headers, struct gn_slice data)
{
    const bool is_last = action == RESPOND || action == END;
    if (action != END && (action == SEND_TEXT || action == SEND_BINARY) != (r->ws != NULL))
        return GN_E_INVALID;
    struct command *c = new_command(r->alloc, headers, data);
    if (!c)
        return GN_E_NO_MEMORY;
    c->action = action;
    c->status = status;
    enum gn_err err = GN_OK;
    uv_mutex_lock(&r->mutex);
    if (r->is_detached || r->is_ended) {
        err = GN_E_CLOSED;
    } else if (!is_last && r->queued > 0 && r->queued + c->size > GN_UV_REMOTE_QUEUE_MAX) {
        err = GN_E_FULL;
    } else {
        gn_list_push_back(&r->queue, &c->node);
        r->queued += c->size;
        r->is_ended = is_last;
        (void)uv_async_send(&r->wake); /* The mutex keeps the handle open during this call. */
    }
    uv_mutex_unlock(&r->mutex);
    if (err)
        gn_alloc_free(r->alloc, c);
    return err;
}

static const struct gn_http_headers no_fields = {NULL, 0};

enum gn_err gn_uv_remote_respond(struct gn_uv_remote *r, unsigned status, struct gn_http_headers headers,
                                 struct gn_slice body)
{
    return queue_command(r, RESPOND, status, headers, body);
}

enum gn_err gn_uv_remote_write(struct gn_uv_remote *r, struct gn_slice data)
{
    return queue_command(r, WRITE, 0, no_fields, data);
}

enum gn_err gn_uv_remote_send(struct gn_uv_remote *r, bool text, struct gn_slice data)
{
    if (text && !gn_utf8_is_valid(data.data, data.len))
        return GN_E_INVALID;
    return queue_command(r, text ? SEND_TEXT : SEND_BINARY, 0, no_fields, data);
}

enum gn_err gn_uv_remote_end(struct gn_uv_remote *r)
{
    return queue_command(r, END, 0, no_fields, gn_slice_of(NULL, 0));
}

enum gn_err gn_uv_remote_abort(struct gn_uv_remote *r)
{
    uv_mutex_lock(&r->mutex);
    const bool is_open = !r->is_detached && !r->is_ended;
    if (is_open) {
        r->is_ended = true;
        r->is_aborted = true;
        (void)uv_async_send(&r->wake);
    }
    uv_mutex_unlock(&r->mutex);
    return is_open ? GN_OK : GN_E_CLOSED;
}

enum gn_err gn_uv_remote_continue(struct gn_uv_remote *r)
{
    return queue_command(r, CONTINUE, 0, no_fields, gn_slice_of(NULL, 0));
}

void gn_uv_remote_free(struct gn_uv_remote *r)
{
    if (!r)
        return;
    uv_mutex_lock(&r->mutex);
    r->is_freed = true;
    if (!r->is_detached)
        (void)uv_async_send(&r->wake);
    uv_mutex_unlock(&r->mutex);
    release_remote(r);
}
