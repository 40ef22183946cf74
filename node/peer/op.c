/* node/peer/op.c - passes operations from application threads to the event loop, and their results back. */
#include "node/peer/op.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"

/* Maximum total size of the arguments that are copied for one operation. The node later applies lower limits to keys
 * and values. */
#define ARGS_MAX ((size_t)64 << 20U)
/* Maximum number of unread changes that are queued for one watch. Each change can hold a 1 MiB value. */
#define CHANGES_MAX 256U
#define INHERITED "the embedded node belongs to the parent process, and cannot be used after fork"

struct change {
    struct gn_list_node node;
    struct gn_peer_entry *entry;
};

enum gn_err gn_peer_explain(char why[GN_PEER_WHY_MAX], enum gn_err err, const char *what, const char *subject,
                            const char *detail)
{
    /* Remove advice to run a `ghostnet` command, because the user of the application may not have that program. */
    static const char *const advice[] = {": see 'ghostnet ", ". See 'ghostnet ", ". Run 'ghostnet "};
    const char *command = NULL;
    for (size_t i = 0; !command && i < GN_ARRAY_LEN(advice); i++)
        command = strstr(detail, advice[i]);
    const int shown = (int)(command ? (size_t)(command - detail) : strlen(detail));
    const size_t len = subject ? strlen(subject) : 0;
    const bool named = len == 0 || (strncmp(detail, subject, len) == 0 && detail[len] == ':');
    if (why && !err)
        why[0] = '\0';
    else if (why)
        (void)snprintf(why, GN_PEER_WHY_MAX, "%s%s%.160s: %.*s", what, named ? "" : " ", named ? "" : subject, shown,
                       detail);
    return err;
}

static enum gn_err explain_op(const struct gn_peer_op *op, char why[GN_PEER_WHY_MAX], enum gn_err err,
                              const char *detail)
{
    return gn_peer_explain(why, err, op->type->failure, op->args.subject, detail);
}

/* ---- Lifetimes ---- */

bool gn_peer_is_inherited(const struct gn_peer *p)
{
    return p->pid != getpid();
}

void gn_peer_release(struct gn_peer *p)
{
    gn_peer_lock(p);
    const bool last = --p->refs == 0;
    gn_peer_unlock(p);
    if (!last)
        return;
    if (p->ready_fd >= 0)
        (void)close(p->ready_fd);
    gn_config_fini(&p->config);
    (void)pthread_cond_destroy(&p->changed);
    (void)pthread_mutex_destroy(&p->mutex);
    free(p);
}

static struct gn_peer_entry *pop_change(struct gn_peer_op *op)
{
    struct gn_list_node *n = gn_list_first(&op->changes);
    if (!n)
        return NULL;
    struct change *c = GN_CONTAINER_OF(n, struct change, node);
    struct gn_peer_entry *entry = c->entry;
    gn_list_remove(n);
    op->changes_len--;
    free(c);
    return entry;
}

static void release_op(struct gn_peer_op *op)
{
    struct gn_peer *p = op->peer;
    gn_peer_lock(p);
    const bool last = --op->refs == 0;
    gn_peer_unlock(p);
    if (!last)
        return;
    while (op->changes_len > 0)
        free(pop_change(op));
    free(op->result);
    free(op);
    gn_peer_release(p);
}

/* ---- Copying the arguments ---- */

/* A bump allocator over one block of memory. If `base` is NULL, it only computes the total size that is needed. */
struct arena {
    char *base;
    size_t used;
    bool has_null_data; /* True if a value has a length, but its pointer is NULL. */
};

static void *reserve(struct arena *a, size_t size)
{
    const size_t align = alignof(max_align_t);
    void *part = a->base ? a->base + a->used : NULL;
    a->used = size > ARGS_MAX || a->used > ARGS_MAX ? ARGS_MAX + 1U : a->used + (size + align - 1U) / align * align;
    return part;
}

static void *copy_bytes(struct arena *a, const void *bytes, size_t len)
{
    void *copy = reserve(a, len);
    if (!bytes && len > 0)
        a->has_null_data = true;
    else if (copy && len > 0)
        memcpy(copy, bytes, len);
    return copy;
}

static const char *copy_text(struct arena *a, const char *text)
{
    return text ? copy_bytes(a, text, strlen(text) + 1U) : NULL;
}

/* Places an operation, its state and a copy of its arguments in the arena. */
static struct gn_peer_op *lay_out_op(struct arena *a, const struct gn_peer_op_type *type,
                                     const struct gn_peer_args *from)
{
    struct gn_peer_op *op = reserve(a, sizeof *op);
    void *state = reserve(a, type->state_size);
    struct gn_peer_args args = *from;
    args.subject = copy_text(a, from->subject ? from->subject : "");
    args.space = copy_text(a, from->space);
    args.text = copy_text(a, from->text);
    args.data.data = copy_bytes(a, from->data.data, from->data.len);
    struct gn_peer_write *writes =
        reserve(a, from->writes_len > ARGS_MAX ? SIZE_MAX : from->writes_len * sizeof *writes);
    for (size_t i = 0; i < from->writes_len && a->used <= ARGS_MAX; i++) {
        struct gn_peer_write w = from->writes[i];
        w.len = w.deleted ? 0 : w.len;
        w.key = copy_text(a, w.key);
        w.value = copy_bytes(a, w.value, w.len);
        if (writes)
            writes[i] = w;
    }
    args.writes = writes;
    if (op)
        *op = (struct gn_peer_op){.type = type, .args = args, .state = state};
    return op;
}

/* ---- The queues of pending and of ready operations. The caller must hold the mutex. ---- */

static void queue_for_loop(struct gn_peer_op *op)
{
    struct gn_peer *p = op->peer;
    if (op->finished || p->closing || gn_list_is_linked(&op->queued_node))
        return;
    gn_list_push_back(&p->queued, &op->queued_node);
    (void)uv_async_send(&p->wake);
}

static void mark_ready(struct gn_peer_op *op)
{
    struct gn_peer *p = op->peer;
    GN_CHECK(pthread_cond_broadcast(&p->changed) == 0);
    if (!op->pollable || gn_list_is_linked(&op->ready_node))
        return;
    if (gn_list_is_empty(&p->ready))
        (void)eventfd_write(p->ready_fd, 1);
    gn_list_push_back(&p->ready, &op->ready_node);
}

static void unmark_ready(struct gn_peer_op *op)
{
    eventfd_t count = 0;
    if (!gn_list_is_linked(&op->ready_node))
        return;
    gn_list_remove(&op->ready_node);
    if (gn_list_is_empty(&op->peer->ready))
        (void)eventfd_read(op->peer->ready_fd, &count);
}

/* ---- Functions that run on the event loop's thread ---- */

void gn_peer_op_set_error(struct gn_peer_op *op, enum gn_err err, const char *detail)
{
    /* Replace GN_E_AGAIN, because gn_peer_op_wait returns that code only for an operation that is still running. */
    op->err = err == GN_E_AGAIN ? GN_E_FULL : err;
    (void)snprintf(op->detail, sizeof op->detail, "%s", detail ? detail : gn_err_text(err));
}

static void cancel_survivor(struct gn_api_call *call)
{
    gn_api_fail(call, GN_E_CANCELLED, NULL);
}

static void on_finish(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_peer_op *op = call->asker;
    struct gn_peer *p = op->peer;
    if (!call->gone && op->type->survives && op->type->survives(op, err)) {
        call->cancel = cancel_survivor;
        return;
    }
    if (!op->err && !err && op->type->copy_result) {
        op->result = op->type->copy_result(op, result);
        err = op->result ? GN_OK : GN_E_NO_MEMORY;
    }
    if (!op->err && err)
        gn_peer_op_set_error(op, err, detail);
    gn_list_remove(&op->running_node);
    gn_peer_lock(p);
    op->finished = true;
    p->unfinished_ops--;
    if (gn_list_is_linked(&op->queued_node))
        gn_list_remove(&op->queued_node);
    mark_ready(op);
    gn_peer_unlock(p);
    release_op(op);
}

static void on_part(struct gn_api_call *call, const void *part)
{
    struct gn_peer_op *op = call->asker;
    if (op->type->part)
        op->type->part(op, part);
}

void gn_peer_op_stop_soon(struct gn_peer_op *op)
{
    gn_peer_lock(op->peer);
    op->stop_requested = true;
    queue_for_loop(op);
    gn_peer_unlock(op->peer);
}

void gn_peer_op_set_progress(struct gn_peer_op *op, uint64_t done, uint64_t total)
{
    gn_peer_lock(op->peer);
    op->done = done;
    op->total = total;
    gn_peer_unlock(op->peer);
}

void gn_peer_op_establish(struct gn_peer_op *op)
{
    gn_peer_lock(op->peer);
    op->established = !op->finished;
    GN_CHECK(pthread_cond_broadcast(&op->peer->changed) == 0);
    gn_peer_unlock(op->peer);
}

void gn_peer_op_complete_input(struct gn_peer_op *op)
{
    gn_peer_lock(op->peer);
    op->input_complete = true;
    GN_CHECK(pthread_cond_broadcast(&op->peer->changed) == 0);
    gn_peer_unlock(op->peer);
}

enum gn_err gn_peer_op_push_change(struct gn_peer_op *op, struct gn_peer_entry *change)
{
    const size_t max = op->type->changes_max ? op->type->changes_max : CHANGES_MAX;
    struct change *c = change ? calloc(1, sizeof *c) : NULL;
    gn_peer_lock(op->peer);
    const enum gn_err err = !c ? GN_E_NO_MEMORY : op->changes_len == max ? GN_E_FULL : GN_OK;
    if (!err) {
        c->entry = change;
        gn_list_push_back(&op->changes, &c->node);
        op->changes_len++;
        mark_ready(op);
    }
    op->resume_requested = op->resume_requested || err == GN_E_FULL;
    gn_peer_unlock(op->peer);
    if (err) {
        op->call.full = err == GN_E_FULL;
        free(change);
        free(c);
    }
    return err;
}

static void cancel_call(struct gn_peer_op *op)
{
    op->call.gone = true;
    if (op->call.cancel)
        op->call.cancel(&op->call);
}

static bool is_running(const struct gn_peer_op *op)
{
    return gn_list_is_linked(&op->running_node) && !op->call.gone;
}

/* Handles the first queued operation. Returns false if the queue is empty. */
static bool run_first_queued(struct gn_peer *p)
{
    gn_peer_lock(p);
    struct gn_list_node *n = gn_list_first(&p->queued);
    if (!n) {
        gn_peer_unlock(p);
        return false;
    }
    struct gn_peer_op *op = GN_CONTAINER_OF(n, struct gn_peer_op, queued_node);
    gn_list_remove(n);
    op->refs++; /* Keeps the operation valid even if one of the steps below finishes it. */
    const bool stop = op->stop_requested, cancelled = op->cancelled;
    op->resume_requested = false;
    gn_peer_unlock(p);

    if (!op->begun) {
        op->begun = true;
        gn_list_push_back(&p->running, &op->running_node);
        op->type->begin(op);
    }
    if (stop && is_running(op) && op->type->stop)
        op->type->stop(op, cancelled);
    if (stop && is_running(op))
        cancel_call(op);
    if (is_running(op) && op->call.full) {
        op->call.full = false;
        if (op->call.on_room)
            op->call.on_room(&op->call);
    }
    release_op(op);
    return true;
}

void gn_peer_run_queued(struct gn_peer *p)
{
    /* Limit the operations per call, so that the event loop still handles network I/O while other threads keep
     * adding operations. No operation is forgotten, because queueing one wakes the loop again. */
    for (size_t i = 0; i < GN_PEER_OPS_MAX && run_first_queued(p); i++)
        continue;
}

static struct gn_peer_op *first_uncancelled(const struct gn_peer *p)
{
    GN_LIST_FOR (n, &p->running) {
        struct gn_peer_op *op = GN_CONTAINER_OF(n, struct gn_peer_op, running_node);
        if (!op->call.gone)
            return op;
    }
    return NULL;
}

void gn_peer_cancel_running(struct gn_peer *p)
{
    /* The search starts again each time, because cancelling one operation can finish others. */
    for (struct gn_peer_op *op; (op = first_uncancelled(p));)
        cancel_call(op);
}

void gn_peer_fail_running(struct gn_peer *p)
{
    for (struct gn_list_node *n; (n = gn_list_first(&p->running));)
        gn_api_fail(&GN_CONTAINER_OF(n, struct gn_peer_op, running_node)->call, GN_E_CANCELLED, NULL);
}

/* ---- Starting operations ---- */

/* Queues `op` for the event loop. If the operation cannot be accepted, returns an error and sets `*detail` to a
 * message. */
static enum gn_err admit_op(struct gn_peer *p, const char **detail, struct gn_peer_op *op)
{
    enum gn_err err = GN_OK;
    gn_peer_lock(p);
    if (pthread_equal(pthread_self(), p->loop_thread)) {
        err = GN_E_REFUSED;
        *detail = "the log callback must not call gn_peer functions";
    } else if (p->closing) {
        err = GN_E_CLOSED;
        *detail = "the embedded node is shutting down";
    } else if (p->unfinished_ops == GN_PEER_OPS_MAX) {
        err = GN_E_FULL;
        *detail = "too many operations are running: the limit is 4096";
    } else {
        p->refs++;
        p->unfinished_ops++;
        queue_for_loop(op);
    }
    gn_peer_unlock(p);
    return err;
}

enum gn_err gn_peer_op_start_private(struct gn_peer *p, char why[GN_PEER_WHY_MAX], struct gn_peer_op **out,
                                     const struct gn_peer_op_type *type, const struct gn_peer_args *args)
{
    struct arena size = {0};
    const char *detail = "";
    *out = NULL;
    if (gn_peer_is_inherited(p))
        return gn_peer_explain(why, GN_E_CLOSED, type->failure, args->subject, INHERITED);
    (void)lay_out_op(&size, type, args);
    if (size.used > ARGS_MAX)
        return gn_peer_explain(why, GN_E_LIMIT, type->failure, args->subject, "the data is too large");
    if (size.has_null_data)
        return gn_peer_explain(why, GN_E_INVALID, type->failure, args->subject,
                               "the data is NULL, but its length is not 0");
    struct arena memory = {.base = calloc(1, size.used)};
    if (!memory.base)
        return gn_peer_explain(why, GN_E_NO_MEMORY, type->failure, args->subject, gn_err_text(GN_E_NO_MEMORY));
    struct gn_peer_op *op = lay_out_op(&memory, type, args);
    op->peer = p;
    op->refs = 2; /* One reference belongs to the caller, and on_finish drops the other. */
    op->call = (struct gn_api_call){.finish = on_finish, .part = on_part, .asker = op};
    gn_list_init(&op->changes);
    const enum gn_err err = admit_op(p, &detail, op);
    if (err)
        free(memory.base);
    else
        *out = op;
    return gn_peer_explain(why, err, type->failure, args->subject, detail);
}

void gn_peer_op_hand_over(struct gn_peer_op *op)
{
    gn_peer_lock(op->peer);
    op->pollable = true;
    if (op->finished || op->changes_len > 0)
        mark_ready(op);
    gn_peer_unlock(op->peer);
}

enum gn_err gn_peer_op_start(struct gn_peer *p, char why[GN_PEER_WHY_MAX], struct gn_peer_op **out,
                             const struct gn_peer_op_type *type, const struct gn_peer_args *args)
{
    const enum gn_err err = gn_peer_op_start_private(p, why, out, type, args);
    if (*out)
        gn_peer_op_hand_over(*out);
    return err;
}

enum gn_err gn_peer_op_open(struct gn_peer *p, char why[GN_PEER_WHY_MAX], struct gn_peer_op **out,
                            const struct gn_peer_op_type *type, const struct gn_peer_args *args)
{
    const enum gn_err err = gn_peer_op_start_private(p, why, out, type, args);
    return *out ? gn_peer_op_await_established(why, out) : err;
}

enum gn_err gn_peer_op_await_established(char why[GN_PEER_WHY_MAX], struct gn_peer_op **out)
{
    struct gn_peer_op *op = *out;
    struct gn_peer *p = op->peer;
    gn_peer_lock(p);
    while (!op->established && !op->finished)
        GN_CHECK(pthread_cond_wait(&p->changed, &p->mutex) == 0);
    const bool established = op->established;
    gn_peer_unlock(p);
    if (established) {
        gn_peer_op_hand_over(op);
        return GN_OK;
    }
    const enum gn_err err =
        explain_op(op, why, op->err ? op->err : GN_E_CLOSED, op->err ? op->detail : gn_err_text(GN_E_CLOSED));
    gn_peer_op_free(op);
    *out = NULL;
    return err;
}

enum gn_err gn_peer_op_run(struct gn_peer *p, char why[GN_PEER_WHY_MAX], void **result,
                           const struct gn_peer_op_type *type, const struct gn_peer_args *args)
{
    struct gn_peer_op *op = NULL;
    enum gn_err err = gn_peer_op_start_private(p, why, &op, type, args);
    if (result)
        *result = NULL;
    if (!op)
        return err;
    err = gn_peer_op_wait(op, why, -1);
    if (result) {
        *result = op->result;
        op->result = NULL;
    }
    gn_peer_op_free(op);
    return err;
}

enum gn_err gn_peer_op_run_text(struct gn_peer *p, char why[GN_PEER_WHY_MAX], char *out, size_t size,
                                const struct gn_peer_op_type *type, const struct gn_peer_args *args)
{
    void *text = NULL;
    const enum gn_err err = gn_peer_op_run(p, why, &text, type, args);
    if (text)
        (void)snprintf(out, size, "%s", (const char *)text);
    free(text);
    return err;
}

/* ---- Public functions. In a forked child they must not lock the mutex, because another thread may have held it at
 * the time of the fork. ---- */

/* Waits until `op` has finished or, if `for_input` is true, has an unread change or complete input. The caller
 * holds the mutex. */
static void await_op(struct gn_peer_op *op, bool for_input, int timeout_ms)
{
    struct gn_peer *p = op->peer;
    struct timespec end;
    (void)clock_gettime(CLOCK_MONOTONIC, &end);
    const long nanoseconds = end.tv_nsec + (timeout_ms > 0 ? timeout_ms % 1000 * 1000000L : 0);
    end.tv_sec += timeout_ms / 1000 + nanoseconds / 1000000000L;
    end.tv_nsec = nanoseconds % 1000000000L;
    int rc = timeout_ms == 0 ? ETIMEDOUT : 0;
    while (rc == 0 && !op->finished && !(for_input && (op->changes_len > 0 || op->input_complete)))
        rc = timeout_ms < 0 ? pthread_cond_wait(&p->changed, &p->mutex)
                            : pthread_cond_timedwait(&p->changed, &p->mutex, &end);
    GN_CHECK(rc == 0 || rc == ETIMEDOUT);
}

enum gn_err gn_peer_op_wait(struct gn_peer_op *op, char why[GN_PEER_WHY_MAX], int timeout_ms)
{
    if (gn_peer_is_inherited(op->peer))
        return explain_op(op, why, GN_E_CLOSED, INHERITED);
    gn_peer_lock(op->peer);
    await_op(op, false, timeout_ms);
    const bool finished = op->finished;
    gn_peer_unlock(op->peer);
    if (!finished)
        return gn_peer_explain(why, GN_E_AGAIN, "no result yet", NULL, "the operation is still running");
    return explain_op(op, why, op->err, op->detail);
}

enum gn_err gn_peer_stream_result(struct gn_peer_op *stream, char why[GN_PEER_WHY_MAX], enum gn_peer_stream_part part,
                                  int timeout_ms)
{
    if (part != GN_PEER_STREAM_INPUT || gn_peer_is_inherited(stream->peer))
        return gn_peer_op_wait(stream, why, timeout_ms);
    gn_peer_lock(stream->peer);
    await_op(stream, true, timeout_ms);
    const bool complete = stream->input_complete;
    gn_peer_unlock(stream->peer);
    return complete ? explain_op(stream, why, GN_OK, "") : gn_peer_op_wait(stream, why, 0);
}

enum gn_err gn_peer_watch_next(struct gn_peer_op *watch, char why[GN_PEER_WHY_MAX], struct gn_peer_entry **change,
                               int timeout_ms)
{
    *change = NULL;
    if (gn_peer_is_inherited(watch->peer))
        return explain_op(watch, why, GN_E_CLOSED, INHERITED);
    gn_peer_lock(watch->peer);
    await_op(watch, true, timeout_ms);
    *change = pop_change(watch);
    const bool finished = watch->finished;
    if (watch->resume_requested && watch->changes_len <= CHANGES_MAX / 2U)
        queue_for_loop(watch);
    if (watch->changes_len == 0 && !finished)
        unmark_ready(watch);
    gn_peer_unlock(watch->peer);
    if (*change)
        return explain_op(watch, why, GN_OK, "");
    if (!finished)
        return gn_peer_explain(why, GN_E_AGAIN, "no change yet", NULL, "the watch is still running");
    const char *ended = watch->type->ended ? watch->type->ended : "this node has left the space";
    return watch->err ? explain_op(watch, why, watch->err, watch->detail) : explain_op(watch, why, GN_E_CLOSED, ended);
}

int gn_peer_fd(struct gn_peer *peer)
{
    return gn_peer_is_inherited(peer) ? -1 : peer->ready_fd;
}

struct gn_peer_op *gn_peer_next_ready(struct gn_peer *peer)
{
    if (gn_peer_is_inherited(peer))
        return NULL;
    gn_peer_lock(peer);
    struct gn_list_node *n = gn_list_first(&peer->ready);
    struct gn_peer_op *op = n ? GN_CONTAINER_OF(n, struct gn_peer_op, ready_node) : NULL;
    if (op)
        unmark_ready(op);
    gn_peer_unlock(peer);
    return op;
}

void gn_peer_op_progress(struct gn_peer_op *op, uint64_t *done, uint64_t *total)
{
    *done = *total = 0;
    if (gn_peer_is_inherited(op->peer))
        return;
    gn_peer_lock(op->peer);
    *done = op->done;
    *total = op->total;
    gn_peer_unlock(op->peer);
}

static const void *result_of(struct gn_peer_op *op, enum gn_peer_result_kind kind)
{
    return op->type->result_kind == kind && gn_peer_op_wait(op, NULL, 0) == GN_OK ? op->result : NULL;
}

const char *gn_peer_op_text(struct gn_peer_op *op)
{
    return result_of(op, GN_PEER_RESULT_TEXT);
}

const struct gn_peer_entry *gn_peer_op_entry(struct gn_peer_op *op)
{
    return result_of(op, GN_PEER_RESULT_ENTRY);
}

void gn_peer_op_set_data(struct gn_peer_op *op, void *data)
{
    op->data = data;
}

void *gn_peer_op_data(struct gn_peer_op *op)
{
    return op->data;
}

void gn_peer_op_cancel(struct gn_peer_op *op)
{
    if (gn_peer_is_inherited(op->peer))
        return;
    gn_peer_lock(op->peer);
    op->stop_requested = op->cancelled = true;
    queue_for_loop(op);
    gn_peer_unlock(op->peer);
}

void gn_peer_op_free(struct gn_peer_op *op)
{
    if (!op || gn_peer_is_inherited(op->peer))
        return;
    gn_peer_lock(op->peer);
    op->pollable = false;
    unmark_ready(op);
    op->stop_requested = true;
    queue_for_loop(op);
    gn_peer_unlock(op->peer);
    release_op(op);
}
