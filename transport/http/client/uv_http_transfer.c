/* transport/http/client/uv_http_transfer.c - drives a request through its attempts and redirects until on_done. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "transport/http/backlog.h"
#include "transport/http/client/rules/redirect.h"
#include "transport/http/client/rules/retry.h"
#include "transport/http/client/uv_http_state.h"

#define BACKOFF_FIRST GN_MS(200)
#define BACKOFF_MAX GN_SECONDS(10)
#define UNCOUNTED_TRIES_MAX 8U
#define KEPT_MAX 65536U  /* Maximum bytes of a streamed body that are kept for a retry. */
#define PIECE_MAX 16384U /* Maximum decompressed bytes per on_data call. */
/* Maximum number of unwanted response body bytes that are read and discarded so that the connection can be reused. */
#define DROP_MAX 65536U
#define RETRY_WAIT_MAX GN_SECONDS(60) /* The longest Retry-After of a request that has only an idle timeout. */
#define IDLE_SAMPLE GN_SECONDS(10)    /* The idle timer records the connection's progress before a PING can hide it. */
#define IDLE_CHECKS 4U /* A stall of the program uses up at most one of this many parts of the idle timeout. */
#define QUIC_CHECK_EVERY GN_SECONDS(2)
#define QUIC_SILENT_CHECKS 3U

static struct gn_http_transfer_state *state_of(const struct gn_http_transfer *a)
{
    /* The cast drops const, which is safe because the enclosing state is never const. */
    uintptr_t at = (uintptr_t)a - offsetof(struct gn_http_transfer_state, pub);
    return (struct gn_http_transfer_state *)at;
}

static void run_transfer_turn(struct gn_http_turn *turn);
static void on_deadline(struct gn_http_timer *timer);
static void on_idle(struct gn_http_timer *timer);
static void on_retry_timer(struct gn_http_timer *timer);
static void on_quic_check(struct gn_http_timer *timer);
static bool on_turn(struct gn_http_waiter *w, struct gn_http_link *l, enum gn_err err, const char *why);

static const struct gn_alloc *alloc_of(const struct gn_http_transfer_state *a)
{
    return a->client->config.alloc;
}

static void set_failure_reason(struct gn_http_transfer_state *a, const char *why)
{
    (void)snprintf(a->why, sizeof a->why, "%s", why);
}

/* ---- Closing ---- */

static void leave_link(struct gn_http_transfer_state *a)
{
    struct gn_http_link *l = a->link;
    if (!l)
        return;
    if (a->stream.session)
        a->stream.session->type->cancel(&a->stream);
    a->link = NULL;
    l->busy--;
    l->used = true;
    l->dropped = l->dropped || l->probed_at > l->heard_at; /* The server may hang, because a PING is unanswered. */
    gn_http_turns_cancel(&a->client->turns, &a->quic_check);
    gn_http_turns_later(&a->client->turns, &l->turn);
    if (l->busy == 0)
        /* This is queued after the connection's own deferred work, so requests to the same origin get the first
         * chance to reuse the connection. */
        gn_http_origin_wake(a->client);
}

static void leave_origin(struct gn_http_transfer_state *a)
{
    struct gn_http_origin *o = a->origin;
    if (!o)
        return;
    a->breaker_pending = false;
    gn_http_origin_unwait(o, &a->wait);
    o->transfers--;
    a->origin = NULL;
}

static void free_transfer(struct gn_http_transfer_state *a)
{
    struct gn_http_client *c = a->client;
    leave_link(a);
    leave_origin(a);
    gn_http_turns_cancel(&c->turns, &a->deadline);
    gn_http_turns_cancel(&c->turns, &a->idle);
    gn_http_turns_cancel(&c->turns, &a->rest);
    gn_list_remove(&a->turn.node);
    gn_list_remove(&a->node);
    c->transfers_len--;
    if (c->transfers_len == 0)
        gn_http_turns_ref(&c->turns, false);
    gn_buffer_fini(&a->url, c->config.alloc);
    gn_http_fields_fini(&a->fields, c->config.alloc);
    gn_buffer_fini(&a->body, c->config.alloc);
    gn_http_fields_fini(&a->response, c->config.alloc);
    gn_decode_free(a->decode);
    gn_buffer_fini(&a->held, c->config.alloc);
    gn_buffer_fini(&a->collected, c->config.alloc);
    gn_alloc_free(c->config.alloc, a);
}

static void init_transfer(struct gn_http_transfer_state *a)
{
    struct gn_http_client *c = a->client;
    a->turn.run = run_transfer_turn;
    a->moved_at = gn_http_turns_now(&c->turns);
    a->deadline.fire = on_deadline;
    a->idle.fire = on_idle;
    a->rest.fire = on_retry_timer;
    a->quic_check.fire = on_quic_check;
    a->wait.on_turn = on_turn;
    gn_list_push_back(&c->transfers, &a->node);
    if (c->transfers_len++ == 0)
        gn_http_turns_ref(&c->turns, true); /* Only active requests keep the event loop running. */
}

/* Calls on_done and frees the transfer. Must be called from the event loop, not from inside an application call. */
static void finish_transfer(struct gn_http_transfer_state *a, enum gn_err err)
{
    leave_link(a);
    leave_origin(a);
    a->ended = true;
    a->pub.body = gn_buffer_slice(&a->collected);
    a->pub.why = err && !a->why[0] ? gn_err_text(err) : a->why;
    a->pub.url = gn_buffer_slice(&a->url);
    a->pub.unseen = a->pub.unseen && !a->seen;
    if (err)
        gn_http_trace(a, '*', "failed:", gn_slice_str(a->pub.why));
    if (a->client->is_waiting)
        uv_stop(a->client->config.loop);
    a->request.on_done(&a->pub, err);
    free_transfer(a);
}

/* Stops the current attempt and cancels any wait for a connection or a retry. */
static void stop_transfer(struct gn_http_transfer_state *a)
{
    leave_link(a);
    if (a->origin)
        gn_http_origin_unwait(a->origin, &a->wait);
    gn_http_turns_cancel(&a->client->turns, &a->rest);
}

/* Records the result of the transfer. on_done is called from the event loop, after any buffered body bytes are
 * delivered. */
static void end_soon(struct gn_http_transfer_state *a, enum gn_err err, const char *why)
{
    if (a->ended)
        return;
    a->ended = true;
    a->err = err;
    if (err) {
        set_failure_reason(a, why);
        gn_buffer_clear(&a->held, alloc_of(a));
        stop_transfer(a);
    }
    gn_http_turns_later(&a->client->turns, &a->turn);
}

/* Resumes the transfer. If it ended while it was paused, schedules on_done. */
static void unpause_transfer(struct gn_http_transfer_state *a)
{
    a->paused = false;
    if (a->ended)
        gn_http_turns_later(&a->client->turns, &a->turn);
}

void gn_http_transfer_cancel(struct gn_http_transfer *transfer, enum gn_err err)
{
    struct gn_http_transfer_state *a = state_of(transfer);
    err = err ? err : GN_E_CANCELLED;
    if (a->ended && !a->err) { /* The response is complete but not delivered, so it can still be cancelled. */
        a->ended = false;
    }
    unpause_transfer(a);
    end_soon(a, err, gn_err_text(err));
}

void gn_http_transfer_drop_all(struct gn_http_client *c)
{
    struct gn_list_node *node;
    while ((node = gn_list_first(&c->transfers)) != NULL)
        finish_transfer(GN_CONTAINER_OF(node, struct gn_http_transfer_state, node), GN_E_CANCELLED);
}

/* ---- Attempts ---- */

static void start_transfer(struct gn_http_transfer_state *a);

static void schedule_retry(struct gn_http_transfer_state *a, gn_time_us least)
{
    struct gn_backoff b;
    gn_backoff_init(&b, BACKOFF_FIRST, BACKOFF_MAX);
    b.tries = a->tries - 1;
    gn_time_us wait = gn_time_max(least, gn_backoff_next(&b, &a->client->rng));
    gn_http_turns_set(&a->client->turns, &a->rest, gn_time_add(gn_http_turns_now(&a->client->turns), wait));
}

/* Returns true if the request's time limits allow a retry after `wait`. */
static bool has_time(const struct gn_http_transfer_state *a, gn_time_us wait)
{
    if (!gn_timer_is_set(&a->deadline.timer))
        return a->request.idle_timeout_us == 0 || wait <= gn_time_max(RETRY_WAIT_MAX, a->request.idle_timeout_us);
    return gn_time_add(gn_http_turns_now(&a->client->turns), wait) < a->deadline.timer.due_us;
}

/* Reports a request whose last attempt has failed to the circuit breaker. */
static void count_failed_request(struct gn_http_transfer_state *a, const char *why)
{
    if (a->breaker_pending)
        gn_http_origin_bad(a->origin, a->tried_at, why);
    a->breaker_pending = false;
}

static void reset_transfer(struct gn_http_transfer_state *a)
{
    leave_link(a);
    leave_origin(a);
    gn_http_fields_clear(&a->response);
    a->plan = GN_HTTP_PLAN_DELIVER;
    a->pub.status = 0;
    a->pub.headers.len = 0;
    a->body_at = 0;
    a->dropped = 0;
}

static bool discount_try(struct gn_http_transfer_state *a)
{
    if (a->uncounted_tries == UNCOUNTED_TRIES_MAX)
        return false;
    a->uncounted_tries++;
    return true;
}

static void try_again(struct gn_http_transfer_state *a, bool at_once, const char *why)
{
    gn_http_trace(a, '*', "retrying:", gn_slice_str(why));
    reset_transfer(a);
    a->client->counters.repeated++;
    if (at_once)
        start_transfer(a);
    else
        schedule_retry(a, a->retry_after_us);
}

static bool may_try(const struct gn_http_transfer_state *a, enum gn_err err, bool untouched)
{
    return !a->head_delivered && !a->ended && gn_http_request_is_replayable(a) &&
           a->tries - a->uncounted_tries < a->request.tries_max && gn_retry_is_transient(err) &&
           (untouched || gn_http_request_is_repeatable(a));
}

static void fail_try(struct gn_http_transfer_state *a, enum gn_err err, const char *why)
{
    a->retry_after_us = 0;
    if (may_try(a, err, true) && has_time(a, BACKOFF_FIRST)) {
        try_again(a, false, why);
        return;
    }
    if (err != GN_E_NO_MEMORY && err != GN_E_DESCRIPTORS)
        count_failed_request(a, why);
    a->pub.unseen = true;
    end_soon(a, err, why);
}

static enum gn_pool_risk risk_of(const struct gn_http_transfer_state *a)
{
    bool is_short = !gn_http_request_streams(a) || (a->request.length > 0 && a->request.length <= KEPT_MAX);
    if (a->lost)
        return GN_POOL_RISK_NONE;
    return is_short && gn_http_request_is_repeatable(a) ? GN_POOL_RISK_ANY : GN_POOL_RISK_LITTLE;
}

static void start_transfer(struct gn_http_transfer_state *a)
{
    struct gn_http_client *c = a->client;
    a->tries++;
    enum gn_err err = gn_http_origin_get(&a->origin, c, &a->at, a->version, a->request.upgrade);
    if (err) {
        end_soon(a, err, err == GN_E_FULL ? "too many servers are in use at the same time" : gn_err_text(err));
        return;
    }
    a->origin->transfers++;
    a->tried_at = gn_http_turns_now(&c->turns);
    if (!gn_breaker_allows(&a->origin->breaker, a->tried_at)) {
        char why[GN_HTTP_WHY_MAX];
        (void)snprintf(why, sizeof why, "requests to this server are suspended after %u failures; last error: %s",
                       (unsigned)a->origin->breaker.failures, a->origin->last);
        a->pub.unseen = true;
        end_soon(a, GN_E_UNREACHABLE, why);
        return;
    }
    a->breaker_pending = true;
    a->wait.single_try = a->request.tries_max == 1;
    a->wait.risk = risk_of(a);
    gn_http_origin_wait(a->origin, &a->wait);
    gn_http_origin_pump(a->origin);
}

void gn_http_transfer_abandon_links(struct gn_http_client *c)
{
    static const char why[] = "the request's connection belongs to the parent process";
    GN_LIST_FOR (node, &c->transfers) {
        struct gn_http_transfer_state *a = GN_CONTAINER_OF(node, struct gn_http_transfer_state, node);
        if (!a->link)
            continue;
        a->link = NULL;
        a->stream.session = NULL;
        gn_http_turns_cancel(&c->turns, &a->quic_check);
        a->seen = true;
        /* A child may run much later, so even a repeated PUT could undo a newer write of the parent. */
        const bool is_read = strcmp(a->method, "GET") == 0 || strcmp(a->method, "HEAD") == 0;
        if (is_read && a->plan == GN_HTTP_PLAN_DELIVER && may_try(a, GN_E_CLOSED, false)) {
            try_again(a, true, why);
            continue;
        }
        unpause_transfer(a);
        end_soon(a, GN_E_CLOSED, why);
    }
}

/* ---- Request body ---- */

static void feed_body(struct gn_http_transfer_state *a)
{
    const struct gn_session_type *type = a->stream.session->type;
    while (a->body_at < a->body.len) {
        size_t room = type->room_of(&a->stream), left = a->body.len - a->body_at;
        size_t len = left < room ? left : room;
        /* If the send queue is full, still try to write one byte, because only a rejected write causes on_room to be
         * called later. */
        enum gn_err err =
            type->write(&a->stream, gn_slice_of(gn_buffer_slice(&a->body).data + a->body_at, len ? len : 1));
        if (err == GN_E_NO_MEMORY)
            end_soon(a, err, gn_err_text(err));
        if (err)
            return;
        a->body_at += len ? len : 1;
    }
    if (a->body.len > 0 && !gn_http_request_streams(a))
        type->end(&a->stream);
}

/* Returns true while buffered body bytes are being resent after a retry. They must precede new writes. */
static bool is_replaying(const struct gn_http_transfer_state *a)
{
    return gn_http_request_streams(a) && a->body_at < a->body.len;
}

static void forget_body(struct gn_http_transfer_state *a)
{
    gn_buffer_fini(&a->body, alloc_of(a));
    a->body_at = 0;
}

/* Keeps a copy of the streamed body for a retry, until the body exceeds KEPT_MAX. */
static void keep_for_replay(struct gn_http_transfer_state *a, struct gn_slice data)
{
    bool intact = !a->head_delivered && !a->tunnel && gn_http_request_is_replayable(a);
    a->written += data.len;
    if (!intact)
        return;
    if (a->written <= KEPT_MAX && gn_buffer_append(&a->body, alloc_of(a), data.data, data.len))
        a->body_at = a->body.len;
    else
        forget_body(a);
}

static bool is_writable(const struct gn_http_transfer_state *a)
{
    return (gn_http_request_streams(a) || a->tunnel) && a->stream.session && !is_replaying(a);
}

size_t gn_http_transfer_room(const struct gn_http_transfer *transfer)
{
    const struct gn_http_transfer_state *a = state_of(transfer);
    return is_writable(a) && !a->ended && !a->body_ended ? a->stream.session->type->room_of(&a->stream) : 0;
}

uint64_t gn_http_transfer_backlog(const struct gn_http_transfer *transfer)
{
    const struct gn_http_transfer_state *a = state_of(transfer);
    if (!a->stream.session)
        return 0;
    return a->client->config.write_queue_max - a->stream.session->type->room_of(&a->stream) +
           gn_http_link_backlog(a->link);
}

enum gn_err gn_http_transfer_write(struct gn_http_transfer *transfer, struct gn_slice data)
{
    struct gn_http_transfer_state *a = state_of(transfer);
    if (!a->request.streams && !a->request.upgrade)
        return GN_E_INVALID;
    if (a->body_ended)
        return GN_E_CLOSED;
    if (data.len == 0)
        return GN_OK;
    if (a->ended || a->bodyless || (a->link && (a->link->send_broken || !a->stream.session))) {
        a->refused = true;
        return GN_E_CLOSED;
    }
    if (!is_writable(a))
        return GN_E_FULL; /* The request cannot accept body data yet. on_room is called when it can. */
    if (a->request.length > 0 && data.len > a->request.length - a->written)
        return GN_E_LIMIT;
    enum gn_err err = a->stream.session->type->write(&a->stream, data);
    if (!err)
        keep_for_replay(a, data);
    a->refused = a->refused || err == GN_E_CLOSED;
    return err;
}

void gn_http_transfer_end(struct gn_http_transfer *transfer)
{
    struct gn_http_transfer_state *a = state_of(transfer);
    if (a->body_ended || (!a->request.streams && !a->request.upgrade))
        return;
    a->body_ended = true;
    if (a->ended || a->bodyless)
        return;
    /* Fail now, because the server would wait for the missing bytes. */
    if (!a->tunnel && a->written < a->request.length)
        end_soon(a, GN_E_INVALID, "the request body is shorter than its declared length");
    else if (a->stream.session && !is_replaying(a))
        a->stream.session->type->end(&a->stream);
}

static void on_room(struct gn_session_stream *s)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(s, struct gn_http_transfer_state, stream);
    a->moved_at = gn_http_turns_now(&a->client->turns);
    if (is_replaying(a))
        feed_body(a);
    if (is_replaying(a) || a->ended)
        return;
    if (!gn_http_request_streams(a) && !a->tunnel)
        feed_body(a);
    else if (a->body_ended)
        s->session->type->end(s);
    else if (a->request.on_room)
        a->request.on_room(&a->pub);
}

void gn_http_transfer_pause(struct gn_http_transfer *transfer, bool paused)
{
    struct gn_http_transfer_state *a = state_of(transfer);
    if (paused && a->err)
        return; /* A pause after a cancellation or timeout would delay on_done indefinitely. */
    a->paused = paused;
    a->moved_at = gn_http_turns_now(&a->client->turns);
    if (!paused) /* Deliver buffered data later, because this call must not invoke callbacks. */
        gn_http_turns_later(&a->client->turns, &a->turn);
    else if (a->stream.session)
        a->stream.session->type->pause(&a->stream, true);
}

/* ---- Response: retry, redirect or deliver ---- */

static void deliver_body_piece(struct gn_http_transfer_state *a, struct gn_slice data)
{
    if (data.len == 0) {
        return;
    } else if (a->request.on_data) {
        a->request.on_data(&a->pub, data);
    } else if (data.len > a->request.body_max - a->collected.len) {
        end_soon(a, GN_E_LIMIT, "the response body is larger than the limit (body_max)");
    } else if (!gn_buffer_append(&a->collected, alloc_of(a), data.data, data.len)) {
        end_soon(a, GN_E_NO_MEMORY, gn_err_text(GN_E_NO_MEMORY));
    }
}

static bool is_response_held(const struct gn_http_transfer_state *a)
{
    return a->held.len > 0 || (a->decode && gn_decode_has_more(a->decode));
}

/* Decompresses and delivers *data until the application pauses. The unconsumed rest stays in *data. */
static void deliver_decoded_body(struct gn_http_transfer_state *a, struct gn_slice *data)
{
    uint8_t piece[PIECE_MAX];
    size_t len;
    while (!a->decode && data->len > 0 && !a->paused && !a->ended) {
        len = data->len < GN_HTTP_READ_MAX ? data->len : GN_HTTP_READ_MAX;
        deliver_body_piece(a, gn_slice_of(data->data, len));
        *data = gn_slice_of(data->data + len, data->len - len);
    }
    while (a->decode && (data->len > 0 || gn_decode_has_more(a->decode)) && !a->paused && !a->ended) {
        enum gn_err err = gn_decode_read(a->decode, piece, &len, sizeof piece, data);
        if (err)
            end_soon(a, err, "cannot decompress the response body");
        else
            deliver_body_piece(a, gn_slice_of(piece, len));
    }
}

static void on_data(struct gn_session_stream *s, struct gn_slice data)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(s, struct gn_http_transfer_state, stream);
    a->moved_at = gn_http_turns_now(&a->client->turns);
    if (a->plan != GN_HTTP_PLAN_DELIVER) {
        a->dropped += data.len;
        if (a->dropped > DROP_MAX) {
            leave_link(a);
            gn_http_turns_later(&a->client->turns, &a->turn);
        }
        return;
    }
    if (a->paused) /* The pause may have started before the request had this connection. */
        s->session->type->pause(s, true);
    else if (!is_response_held(a))
        deliver_decoded_body(a, &data);
    if (data.len > 0 && !a->ended && !gn_buffer_append(&a->held, alloc_of(a), data.data, data.len))
        end_soon(a, GN_E_NO_MEMORY, gn_err_text(GN_E_NO_MEMORY));
}

/* Delivers the bytes that were held during a pause. a->ended may already be set if the complete response has
 * arrived. */
static void resume_response(struct gn_http_transfer_state *a)
{
    struct gn_buffer held = a->held;
    struct gn_slice rest = gn_buffer_slice(&held);
    bool ended = a->ended;
    memset(&a->held, 0, sizeof a->held);
    a->ended = false;
    deliver_decoded_body(a, &rest);
    a->ended = a->ended || ended;
    if (a->err || rest.len == 0) {
        gn_buffer_fini(&held, alloc_of(a));
        return;
    }
    gn_buffer_consume(&held, held.len - rest.len);
    a->held = held;
}

/* Returns true for a 421 response over HTTP/3. The request was not processed and can be retried over TCP (RFC 9110
 * section 15.5.20). */
static bool is_misdirected(const struct gn_http_transfer_state *a)
{
    return a->pub.status == 421 && a->link->is_quic && a->version == GN_HTTP_ANY;
}

/* Decides whether to deliver the response, retry the request or follow a redirect. */
static void choose_response_plan(struct gn_http_transfer_state *a)
{
    struct gn_slice location;
    bool replay = !gn_http_request_streams(a);
    a->plan = GN_HTTP_PLAN_DELIVER;
    if (is_misdirected(a) && replay) {
        a->plan = GN_HTTP_PLAN_RETRY_OVER_TCP;
    } else if (gn_retry_is_retryable_status(a->pub.status)) {
        a->retry_after_us = gn_retry_after(a->pub.headers, gn_os_clock_wall());
        if (replay && a->tries - a->uncounted_tries < a->request.tries_max && gn_http_request_is_repeatable(a) &&
            has_time(a, a->retry_after_us))
            a->plan = GN_HTTP_PLAN_RETRY;
    } else if (!a->request.no_redirects && gn_redirect_is(&location, a->pub.status, a->pub.headers) &&
               (replay || a->pub.status == 303)) {
        a->plan = GN_HTTP_PLAN_REDIRECT;
        enum gn_err err =
            a->redirects++ == a->request.redirects_max ? GN_E_LIMIT : gn_http_request_redirect(a, location);
        if (err)
            end_soon(a, err,
                     err == GN_E_REFUSED   ? "refused an unsafe redirect to another scheme or Unix socket"
                     : err == GN_E_LIMIT   ? "too many redirects"
                     : err == GN_E_INVALID ? "the redirect's Location field is not a valid URL"
                                           : gn_err_text(err));
    }
}

/* Creates the decompressor. A body with an unknown coding is delivered unchanged. Returns false if memory runs out. */
static bool choose_decoder(struct gn_http_transfer_state *a)
{
    struct gn_slice coding;
    enum gn_err err = gn_http_headers_one(&coding, a->pub.headers, "content-encoding");
    if (!err)
        err = gn_decode_new(&a->decode, alloc_of(a), coding);
    if (err == GN_E_NO_MEMORY)
        end_soon(a, err, gn_err_text(err));
    return err != GN_E_NO_MEMORY;
}

static void on_head(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(s, struct gn_http_transfer_state, stream);
    struct gn_http_client *c = a->client;
    a->moved_at = gn_http_turns_now(&c->turns);
    gn_http_trace_response(a, status, headers);
    gn_http_fields_clear(&a->response);
    if (!gn_http_fields_copy(&a->response, c->config.alloc, headers)) {
        end_soon(a, GN_E_NO_MEMORY, gn_err_text(GN_E_NO_MEMORY));
        return;
    }
    a->lost = false;
    a->pub.status = status;
    a->pub.headers = gn_http_fields_all(&a->response);
    a->pub.version = a->link->version;
    gn_http_request_store_cookies(a);
    if (is_misdirected(a))
        gn_http_quic_drop(a->origin);
    else
        gn_http_quic_learn(a->origin, headers);
    a->seen = a->seen || !is_misdirected(a);
    choose_response_plan(a);
    if (status != 502 && status != 503 && status != 504)
        gn_breaker_good(&a->origin->breaker);
    else if (a->plan == GN_HTTP_PLAN_DELIVER)
        count_failed_request(a, gn_http_reason(status));
    a->breaker_pending = false;
    if (a->plan != GN_HTTP_PLAN_DELIVER || a->ended)
        return;
    if (a->request.decompress && !choose_decoder(a))
        return;
    a->head_delivered = true;
    if (gn_http_request_streams(a) && !is_replaying(a))
        forget_body(a);
    a->tunnel = status == 101;
    if (a->tunnel) {
        gn_http_link_detach(a->link);
        gn_http_turns_cancel(&c->turns, &a->deadline);
        gn_http_turns_cancel(&c->turns, &a->idle);
    }
    a->pub.url = gn_buffer_slice(&a->url);
    if (a->request.on_head)
        a->request.on_head(&a->pub);
}

static void on_interim(struct gn_session_stream *s, unsigned status, struct gn_http_headers headers)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(s, struct gn_http_transfer_state, stream);
    a->moved_at = gn_http_turns_now(&a->client->turns);
    gn_http_trace_response(a, status, headers);
    if (a->request.on_interim && !a->ended)
        a->request.on_interim(&a->pub, status, headers);
}

static void on_sent(struct gn_session_stream *s)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(s, struct gn_http_transfer_state, stream);
    a->moved_at = gn_http_turns_now(&a->client->turns);
}

/* Returns true if a reused connection closed during an idempotent request (RFC 9112 section 9.3.1). The retry uses a
 * new connection, because other pooled connections may be closed too. */
static bool was_lost_on_kept_link(const struct gn_http_transfer_state *a, enum gn_err err)
{
    return a->link->used && err == GN_E_CLOSED && !a->lost && !a->head_delivered && gn_http_request_is_repeatable(a);
}

/* Returns true if the server requires HTTP/1.1 and the request can be resent with that version. */
static bool may_fall_back(const struct gn_http_transfer_state *a, enum gn_err err, bool untouched)
{
    return err == GN_E_UNSUPPORTED && a->version == GN_HTTP_ANY && !a->head_delivered &&
           gn_http_request_is_replayable(a) && (untouched || gn_http_request_is_repeatable(a));
}

static const char *describe_stream_error(const struct gn_http_link *l, enum gn_err err)
{
    if (l->close_reason && (err != GN_E_CLOSED || l->has_vanished))
        return l->close_reason;
    return err == GN_E_CLOSED        ? "the server closed the connection before the response was complete"
           : err == GN_E_MALFORMED   ? "the server's response is not valid HTTP"
           : err == GN_E_UNSUPPORTED ? "the server requires HTTP/1.1 for this request"
           : err == GN_E_LIMIT       ? "the response's header section is too large"
                                     : gn_err_text(err);
}

static void on_end(struct gn_session_stream *s, enum gn_err err, bool untouched)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(s, struct gn_http_transfer_state, stream);
    const bool is_server_fault = !a->link->used && !untouched && gn_retry_is_transient(err);
    const char *why = describe_stream_error(a->link, err);
    a->seen = a->seen || !untouched;
    if (a->ended) {
        leave_link(a);
    } else if (a->plan != GN_HTTP_PLAN_DELIVER) {
        leave_link(a);
        gn_http_turns_later(&a->client->turns, &a->turn);
    } else if (!err) {
        leave_link(a);
        end_soon(a, GN_OK, "");
    } else if (may_fall_back(a, err, untouched) && discount_try(a)) {
        a->version = GN_HTTP_1;
        try_again(a, true, why);
    } else if (untouched && err != GN_E_UNSUPPORTED && !a->head_delivered && gn_http_request_is_replayable(a) &&
               discount_try(a)) {
        /* The server did not process the request, so another connection or stream may accept it. */
        a->retry_after_us = 0;
        try_again(a, a->uncounted_tries == 1, why);
    } else if (was_lost_on_kept_link(a, err) && discount_try(a)) {
        a->lost = true;
        try_again(a, true, why);
    } else if (may_try(a, err, untouched)) {
        a->retry_after_us = 0;
        try_again(a, false, why);
    } else {
        if (is_server_fault)
            count_failed_request(a, why);
        a->pub.unseen = untouched;
        end_soon(a, err, why);
    }
}

/* ---- Getting a connection ---- */

static enum gn_err begin_on_link(struct gn_http_transfer_state *a, struct gn_http_link *l)
{
    static const struct gn_session_handler handler = {.on_head = on_head,
                                                      .on_interim = on_interim,
                                                      .on_data = on_data,
                                                      .on_room = on_room,
                                                      .on_sent = on_sent,
                                                      .on_end = on_end};
    a->stream.handler = &handler;
    enum gn_err err = gn_http_request_send(a, l);
    if (err)
        return err;
    a->link = l;
    gn_http_link_add_request(l);
    a->moved_at = gn_http_turns_now(&a->client->turns);
    a->silent_checks = 0;
    if (l->is_quic && a->version == GN_HTTP_ANY)
        gn_http_turns_set(&a->client->turns, &a->quic_check, gn_time_add(a->moved_at, QUIC_CHECK_EVERY));
    feed_body(a);
    return GN_OK;
}

/* Sends the request on the connection `l`, or fails the attempt if `l` is NULL. Returns true if the request uses the
 * connection. */
static bool on_turn(struct gn_http_waiter *w, struct gn_http_link *l, enum gn_err err, const char *why)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(w, struct gn_http_transfer_state, wait);
    if (l) {
        err = begin_on_link(a, l);
        why = gn_err_text(err);
    }
    if (err)
        fail_try(a, err, why);
    return err == GN_OK;
}

/* ---- Deferred work and timers ---- */

static void follow_response_plan(struct gn_http_transfer_state *a)
{
    if (a->plan != GN_HTTP_PLAN_REDIRECT) {
        bool at_once = a->plan == GN_HTTP_PLAN_RETRY_OVER_TCP && discount_try(a);
        try_again(a, at_once, gn_http_reason(a->pub.status));
        return;
    }
    reset_transfer(a);
    a->tries = 0;
    a->uncounted_tries = 0;
    a->lost = false;
    a->version = a->request.version;
    a->client->counters.redirects++;
    start_transfer(a);
}

static void run_transfer_turn(struct gn_http_turn *turn)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(turn, struct gn_http_transfer_state, turn);
    if (a->tries == 0 && !a->ended) {
        start_transfer(a);
        return;
    }
    if (!a->ended && a->plan != GN_HTTP_PLAN_DELIVER) {
        follow_response_plan(a);
        return;
    }
    if (!a->paused && is_response_held(a) && !a->err)
        resume_response(a);
    if (a->ended && !a->err && !is_response_held(a) && a->decode && !gn_decode_is_complete(a->decode)) {
        a->err = GN_E_MALFORMED;
        set_failure_reason(a, "the compressed response body is truncated");
    }
    if (a->ended && !a->paused && (a->err || !is_response_held(a)))
        finish_transfer(a, a->err);
    else if (!a->paused && a->stream.session)
        a->stream.session->type->pause(&a->stream, false);
}

static void set_idle_timer(struct gn_http_transfer_state *a, gn_time_us now)
{
    const gn_time_us due = gn_time_add(a->moved_at, a->request.idle_timeout_us);
    const gn_time_us interval = gn_time_min(IDLE_SAMPLE, a->request.idle_timeout_us / IDLE_CHECKS + 1);
    gn_http_turns_set(&a->client->turns, &a->idle, gn_time_min(due, gn_time_add(now, interval)));
}

/* Enforces the idle timeout. If no other transfer and no PING uses the connection, its traffic counts as progress. */
static void on_idle(struct gn_http_timer *timer)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(timer, struct gn_http_transfer_state, idle);
    const gn_time_us now = gn_http_turns_now(&a->client->turns);
    /* While this timer was overdue, the program did not read its sockets, so that time does not count. */
    a->moved_at = gn_time_min(now, gn_time_add(a->moved_at, gn_time_sub(now, timer->timer.due_us)));
    if (a->paused || gn_timer_is_set(&a->rest.timer))
        a->moved_at = now;
    else if (a->link && a->link->busy == 1 && a->link->probed_at <= a->moved_at)
        a->moved_at = gn_time_max(a->moved_at, gn_http_link_moved_at(a->link));
    if (gn_time_sub(now, a->moved_at) < a->request.idle_timeout_us)
        set_idle_timer(a, now);
    else
        end_soon(a, GN_E_TIMEOUT, "timed out: no data was sent or received within the idle timeout");
}

static void on_retry_timer(struct gn_http_timer *timer)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(timer, struct gn_http_transfer_state, rest);
    a->moved_at = gn_http_turns_now(&a->client->turns);
    start_transfer(a);
}

/* Returns to TCP if the server no longer acknowledges QUIC packets. A request that cannot be repeated keeps waiting,
 * because the server may only be busy. */
static void on_quic_check(struct gn_http_timer *timer)
{
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(timer, struct gn_http_transfer_state, quic_check);
    a->silent_checks = a->link->ops->unanswered_for(a->link) >= QUIC_CHECK_EVERY / 2 ? a->silent_checks + 1 : 0;
    if (a->silent_checks < QUIC_SILENT_CHECKS) {
        gn_http_turns_set(&a->client->turns, timer,
                          gn_time_add(gn_http_turns_now(&a->client->turns), QUIC_CHECK_EVERY));
        return;
    }
    if (!a->link->dropped)
        gn_http_quic_drop(a->origin);
    a->seen = true;
    if (a->plan == GN_HTTP_PLAN_DELIVER && may_try(a, GN_E_CLOSED, false))
        try_again(a, true, "the server does not respond over QUIC");
}

static void on_deadline(struct gn_http_timer *timer)
{
    static const char *const waits[] = {[GN_HTTP_WAIT_QUEUE] = "timed out waiting for a free connection",
                                        [GN_HTTP_WAIT_LOOKUP] = "timed out resolving the host name",
                                        [GN_HTTP_WAIT_CONNECT] = "timed out connecting to the server"};
    struct gn_http_transfer_state *a = GN_CONTAINER_OF(timer, struct gn_http_transfer_state, deadline);
    const char *why =
        a->head_delivered ? "timed out before the response was complete" : "timed out waiting for a response";
    bool is_server_fault = a->link != NULL;
    unpause_transfer(a);
    if (a->ended)
        return;
    if (gn_list_is_linked(&a->wait.node)) {
        const enum gn_http_wait_stage stage = gn_http_origin_stage(a->origin);
        is_server_fault = stage == GN_HTTP_WAIT_CONNECT;
        why = waits[stage];
    }
    if (is_server_fault)
        count_failed_request(a, why);
    a->pub.unseen = !a->link;
    end_soon(a, GN_E_TIMEOUT, why);
}

/* ---- Setup ---- */

enum gn_err gn_http_transfer_new(struct gn_http_transfer **out, struct gn_http_client *c,
                                 const struct gn_http_request *request)
{
    struct gn_http_transfer_state *a = gn_alloc_zeroed(c->config.alloc, 1, sizeof *a);
    if (!a)
        return GN_E_NO_MEMORY;
    a->client = c;
    uv_update_time(c->config.loop); /* The program may have slept or computed since the loop last read the clock. */
    init_transfer(a);
    enum gn_err err = gn_http_request_copy(a, request);
    if (err) {
        free_transfer(a);
        return err;
    }
    a->pub.app = request->app;
    a->version = a->request.version;
    a->number = ++c->counters.asks;
    gn_time_us now = gn_http_turns_now(&c->turns);
    gn_http_turns_set(&c->turns, &a->deadline, gn_time_add(now, a->request.timeout_us));
    if (a->request.idle_timeout_us > 0)
        set_idle_timer(a, now);
    gn_http_turns_later(&c->turns, &a->turn);
    if (out)
        *out = &a->pub;
    return GN_OK;
}
