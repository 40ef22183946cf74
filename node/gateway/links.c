/* node/gateway/links.c - checks registrations, and passes each browser request to the sender of its link. */
#include "node/gateway/links.h"

#include <stdio.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "node/names/names.h"
#include "transport/http/exchange.h"
#include "transport/http/receipt.h"
#include "transport/proxy/uv_proxy.h"

#define REGISTRATION_TIMEOUT GN_SECONDS(10)
#define STREAMS_PER_LINK 40U
#define REQUESTS_PER_LINK 256U
#define ACTIVE_PER_LINK 8192U          /* This limit includes the responses that have not been confirmed. */
#define RESPONSE_TIMEOUT GN_SECONDS(6) /* A sender responds immediately to a request without a body. */
/* Maximum time without progress. It includes the wait for a stream, which long downloads can occupy. */
#define PROGRESS_TIMEOUT GN_MINUTES(10)

/* A browser's request. It outlives its exchange until the arrival of the response is known. */
struct visit {
    struct gn_list_node node;
    struct gn_gateway_link *link;
    struct gn_exchange *x;
    gn_time_us since;
    uint64_t number;
    char number_text[24];
    bool has_failed; /* The response is the gateway's, not the sender's. */
    bool has_waited; /* Running downloads have occupied all streams, so a delay does not show a dead sender. */
    struct gn_http_receipt receipt;
    struct gn_http_header fields[]; /* The request's fields, with the gateway's GN_GATEWAY_RECEIPT_FIELD. */
};

static void respond_as(struct gn_exchange *x, unsigned status, const char *type, const char *text)
{
    static const struct gn_exchange_handler no_handler = {.on_close = NULL};
    const struct gn_http_header fields[] = {gn_http_header_of("Content-Type", type),
                                            gn_http_header_of("Cache-Control", "no-store")};
    x->handler = x->handler ? x->handler : &no_handler;
    gn_exchange_respond(x, status, (struct gn_http_headers){fields, GN_ARRAY_LEN(fields)}, gn_slice_str(text));
}

/* `text` must be a short sentence without markup. */
static void respond_error(struct gn_exchange *x, unsigned status, const char *text)
{
    char page[sizeof GN_GATEWAY_PAGE_START + 256U];
    (void)snprintf(page, sizeof page, GN_GATEWAY_PAGE_START "<h1>This page is not available</h1>\n<p>%s</p>\n</main>\n",
                   text);
    if (gn_gateway_wants_page(x->request.headers))
        respond_as(x, status, "text/html; charset=utf-8", page);
    else
        respond_as(x, status, "text/plain; charset=utf-8", text);
}

static void respond_without_sender(struct gn_exchange *x, unsigned status)
{
    ((struct visit *)x->server_app)->has_failed = true;
    respond_error(x, status, "The other computer is busy or is not responding. Try again, or ask for a new link.\n");
}

static void send_message(const struct gn_gateway_link *l, const struct gn_gateway_reply *reply)
{
    uint8_t bytes[GN_GATEWAY_REPLY_MAX];
    if (gn_bridge_room(l->stream) > 0)
        gn_bridge_send(l->stream, gn_slice_of(bytes, gn_gateway_reply_encode(bytes, reply)), false);
}

static void send_reply(const struct gn_gateway_link *l, enum gn_gateway_reply_type type)
{
    struct gn_gateway_reply reply = {.type = type};
    if (type == GN_GATEWAY_REGISTERED)
        (void)snprintf(reply.origin, sizeof reply.origin, "%s", l->all->origin);
    send_message(l, &reply);
}

/* ---- The end of a link ---- */

static void free_link_if_unused(struct gn_gateway_link *l)
{
    struct gn_gateway_links *all = l->all;
    if (l->stream || l->active > 0 || (l->proxy && !l->is_proxy_closed))
        return;
    gn_uv_proxy_free(l->proxy);
    gn_alloc_free(gn_alloc_default(), l);
    gn_group_release(all->group);
}

static void on_proxy_closed(void *data)
{
    struct gn_gateway_link *l = data;
    l->is_proxy_closed = true;
    free_link_if_unused(l);
}

/* The caller must have ended the stream, or must have detached the link from it. */
static void remove_link(struct gn_gateway_link *l)
{
    struct gn_gateway_links *all = l->all;
    gn_list_remove(&l->node);
    if (l->forward) {
        GN_LOG(all->bridges->log, GN_LOG_INFO, "gateway.link.closed", GN_F_ID("sender", &l->stream->peer),
               GN_F_U64("requests", l->requests));
        gn_forwards_remove(&all->forwards, l->forward);
        all->len--;
    } else {
        all->strangers_len--;
    }
    l->forward = NULL;
    l->stream = NULL;
    if (l->proxy)
        gn_uv_proxy_close(l->proxy, on_proxy_closed, l);
    else
        free_link_if_unused(l);
}

static void abort_link(struct gn_gateway_link *l, enum gn_err err, const char *why)
{
    gn_bridge_abort(l->stream, err, why);
    gn_bridge_attach(l->stream, NULL, NULL);
    remove_link(l);
}

/* ---- Registration ---- */

static struct gn_gateway_link *find_link(const struct gn_gateway_links *all, const void *secret)
{
    GN_LIST_FOR (n, &all->registered) {
        struct gn_gateway_link *l = GN_CONTAINER_OF(n, struct gn_gateway_link, node);
        if (gn_hash_equal(l->registration.secret, secret, GN_GATEWAY_SECRET_LEN))
            return l;
    }
    return NULL;
}

/* The service has checked a ticket, and ends the stream when the ticket is revoked or expires. */
static bool is_allowed(const struct gn_gateway_link *l)
{
    const struct gn_service_spec *access = l->all->access;
    if (!l->has_ticket && gn_names_is_removed(l->all->names, &l->registration.owner))
        return false;
    for (size_t i = 0; !l->has_ticket && i < access->allow_len; i++)
        if (gn_id_eq(&access->allow[i], &l->registration.owner))
            return gn_gateway_registration_verify(&l->registration, &l->stream->peer, &l->all->bridges->self);
    return l->has_ticket;
}

static enum gn_err open_upstream(struct gn_gateway_link *l)
{
    char why[GN_SPEC_WHY_MAX], origin[32];
    struct gn_gateway_links *all = l->all;
    const struct gn_forward_spec spec = {.listen = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}},
                                         .remote = {.peer = l->stream->peer, .name = GN_GATEWAY_SITE_SERVICE}};
    struct gn_forward *forward = NULL;
    enum gn_err err = gn_forwards_add(&all->forwards, &forward, why, &spec);
    if (err)
        return err;
    (void)snprintf(origin, sizeof origin, "http://127.0.0.1:%u", forward->bound.port);
    const struct gn_uv_proxy_config config = {.alloc = all->bridges->alloc,
                                              .loop = all->bridges->loop,
                                              .servers = &(struct gn_uv_proxy_server){origin, GN_HTTP_1},
                                              .servers_len = 1,
                                              .requests_max = REQUESTS_PER_LINK,
                                              .links_per_server = STREAMS_PER_LINK,
                                              .timeout_us = PROGRESS_TIMEOUT};
    err = gn_uv_proxy_new(&l->proxy, &config);
    if (err) {
        gn_forwards_remove(&all->forwards, forward);
        return err;
    }
    gn_uv_proxy_set_failure_handler(l->proxy, respond_without_sender);
    l->forward = forward;
    return GN_OK;
}

static enum gn_gateway_reply_type register_link(struct gn_gateway_link *l)
{
    struct gn_gateway_links *all = l->all;
    struct gn_gateway_link *earlier = find_link(all, l->registration.secret);
    if (!is_allowed(l) || (earlier && !gn_id_eq(&earlier->stream->peer, &l->stream->peer))) {
        all->denied++;
        return GN_GATEWAY_DENIED;
    }
    if (earlier)
        abort_link(earlier, GN_E_CANCELLED, "the sender has registered the link again");
    if (all->len == GN_GATEWAY_LINKS_MAX || open_upstream(l))
        return GN_GATEWAY_FULL;
    gn_list_remove(&l->node);
    gn_list_push_back(&all->registered, &l->node);
    all->strangers_len--;
    all->len++;
    GN_LOG(all->bridges->log, GN_LOG_INFO, "gateway.link.opened", GN_F_ID("sender", &l->stream->peer),
           GN_F_ID("owner", &l->registration.owner), GN_F_BOOL("ticket", l->has_ticket));
    return GN_GATEWAY_REGISTERED;
}

/* A refused sender closes the stream. If it does not, the stream times out. */
static size_t on_link_input(void *end, struct gn_slice data)
{
    struct gn_gateway_link *l = end;
    enum gn_err err = GN_E_MALFORMED;
    if (data.len <= sizeof l->input - l->input_len) {
        memcpy(l->input + l->input_len, data.data, data.len);
        l->input_len += data.len;
        err = gn_gateway_registration_decode(&l->registration, gn_slice_of(l->input, l->input_len));
    }
    if (l->has_ticket)
        memset(&l->registration.owner, 0, sizeof l->registration.owner); /* This field is unverified. */
    if (!err)
        send_reply(l, register_link(l));
    else if (err != GN_E_AGAIN)
        gn_bridge_abort(l->stream, err, "the sender's registration is invalid");
    return data.len;
}

static bool on_link_finished(void *end)
{
    gn_bridge_send(((struct gn_gateway_link *)end)->stream, gn_slice_str(""), true);
    return true;
}

static void on_link_resumed(void *end)
{
    (void)end; /* A heartbeat that did not fit is replaced by the next one. */
}

static void on_link_stream_closed(void *end, const struct gn_bridge *b)
{
    (void)b;
    remove_link(end);
}

void gn_gateway_links_accept(void *links, struct gn_bridge *b)
{
    static const struct gn_bridge_end ops = {
        .write = on_link_input, .finish = on_link_finished, .resume = on_link_resumed, .closed = on_link_stream_closed};
    struct gn_gateway_links *all = links;
    struct gn_gateway_link *l = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *l);
    if (!l) {
        gn_bridge_respond(b, "out of memory");
        return;
    }
    if (all->strangers_len == GN_GATEWAY_STRANGERS_MAX) {
        struct gn_list_node *oldest = gn_list_first(&all->strangers);
        GN_CHECK(oldest != NULL);
        abort_link(GN_CONTAINER_OF(oldest, struct gn_gateway_link, node), GN_E_FULL,
                   "too many streams have not registered a link");
    }
    *l = (struct gn_gateway_link){
        .all = all, .stream = b, .has_ticket = b->request.has_proof, .since = gn_os_clock_now()};
    gn_list_init(&l->exchanges);
    gn_group_hold(all->group);
    gn_list_push_back(&all->strangers, &l->node);
    all->strangers_len++;
    gn_alarm_within(&all->heartbeat, GN_GATEWAY_HEARTBEAT);
    gn_bridge_attach(b, &ops, l);
    gn_bridge_respond(b, NULL);
}

/* The connection to a dead sender takes half a minute to time out, which is too long for a visitor. */
static void time_out_visits(const struct gn_gateway_link *l)
{
    size_t position = 0;
    bool is_sending = false;
    GN_LIST_FOR_SAFE (n, after, &l->exchanges) {
        struct visit *v = GN_CONTAINER_OF(n, struct visit, node);
        struct gn_exchange *x = v->x;
        is_sending = is_sending || (x->started && !v->has_failed);
        if (++position > STREAMS_PER_LINK && is_sending)
            v->has_waited = true;
        const bool has_content = x->request.has_body && x->request.body_len > 0;
        if (x->started || x->ended || has_content || v->has_waited || gn_os_clock_now() - v->since < RESPONSE_TIMEOUT)
            continue;
        gn_exchange_take(x);
        respond_without_sender(x, 504);
    }
}

static void on_heartbeat(void *data)
{
    struct gn_gateway_links *all = data;
    GN_LIST_FOR_SAFE (n, after, &all->strangers) {
        struct gn_gateway_link *l = GN_CONTAINER_OF(n, struct gn_gateway_link, node);
        if (gn_os_clock_now() - l->since > REGISTRATION_TIMEOUT)
            abort_link(l, GN_E_TIMEOUT, "the peer has not registered a link");
    }
    GN_LIST_FOR (n, &all->registered) {
        const struct gn_gateway_link *l = GN_CONTAINER_OF(n, struct gn_gateway_link, node);
        time_out_visits(l);
        send_reply(l, l->active > 0 ? GN_GATEWAY_BUSY : GN_GATEWAY_IDLE);
    }
    gn_forwards_resume(&all->forwards);
    if (all->len + all->strangers_len > 0)
        gn_alarm_after(&all->heartbeat, GN_GATEWAY_HEARTBEAT);
}

void gn_gateway_links_recheck(struct gn_gateway_links *all)
{
    GN_LIST_FOR_SAFE (n, after, &all->registered) {
        struct gn_gateway_link *l = GN_CONTAINER_OF(n, struct gn_gateway_link, node);
        if (!is_allowed(l))
            abort_link(l, GN_E_PERMISSION, "the sender was removed from the allow list");
    }
}

/* ---- Requests ---- */

static void end_visit(struct gn_http_receipt *receipt, bool is_delivered)
{
    struct visit *v = GN_CONTAINER_OF(receipt, struct visit, receipt);
    struct gn_gateway_link *l = v->link;
    if (is_delivered && l->stream && !l->stream->ended)
        send_message(l, &(struct gn_gateway_reply){.type = GN_GATEWAY_DELIVERED, .request = v->number});
    gn_alloc_free(gn_alloc_default(), v);
    l->active--;
    free_link_if_unused(l);
}

static void on_request_closed(struct gn_exchange *x, bool complete)
{
    struct visit *v = x->server_app;
    x->server_app = v->link->all;
    x->on_closed = NULL;
    x->request.headers = (struct gn_http_headers){NULL, 0};
    gn_list_remove(&v->node);
    if (!complete || v->has_failed || x->request.method != GN_HTTP_GET ||
        !gn_http_stream_request_receipt(x, &v->receipt))
        end_visit(&v->receipt, false);
}

/* Numbers the request, so that the sender can match the gateway's report with its response. */
static struct visit *begin_visit(struct gn_gateway_link *l, struct gn_exchange *x)
{
    const struct gn_http_headers given = x->request.headers;
    struct visit *v = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *v + (given.len + 1U) * sizeof *v->fields);
    size_t len = 0;
    if (!v)
        return NULL;
    v->link = l;
    v->x = x;
    v->since = gn_os_clock_now();
    v->number = ++l->all->last_number;
    v->receipt.on_done = end_visit;
    (void)snprintf(v->number_text, sizeof v->number_text, "%llu", (unsigned long long)v->number);
    for (size_t i = 0; i < given.len; i++)
        if (!gn_http_slice_like(given.items[i].name, GN_GATEWAY_RECEIPT_FIELD))
            v->fields[len++] = given.items[i];
    v->fields[len++] = gn_http_header_of(GN_GATEWAY_RECEIPT_FIELD, v->number_text);
    x->request.headers = (struct gn_http_headers){v->fields, len};
    x->server_app = v; /* The proxy uses x->app. */
    x->on_closed = on_request_closed;
    gn_list_push_back(&l->exchanges, &v->node);
    l->all->requests++;
    l->requests++;
    l->active++;
    return v;
}

void gn_gateway_links_respond(struct gn_gateway_links *all, struct gn_exchange *x)
{
    const struct gn_slice path = x->request.path;
    const size_t len = 1U + GN_GATEWAY_SECRET_LEN;
    struct gn_gateway_link *l =
        path.len == len || (path.len > len && path.data[len] == '/') ? find_link(all, path.data + 1) : NULL;
    if (!l)
        respond_as(x, 404, "text/html; charset=utf-8", GN_GATEWAY_ENDED_PAGE);
    else if (gn_http_headers_find(x->request.headers, "service-worker"))
        /* All links share one origin, so one sender's service worker could intercept the links of other senders. */
        respond_error(x, 403, "A link cannot install a service worker.\n");
    else if (l->active == ACTIVE_PER_LINK || !begin_visit(l, x))
        respond_error(x, 503, "This server is busy. Try again later.\n");
    else
        gn_uv_proxy_answer(l->proxy, x);
}

void gn_gateway_links_init(struct gn_gateway_links *all)
{
    all->last_number = (uint64_t)gn_os_clock_wall() << 24U;
    gn_list_init(&all->registered);
    gn_list_init(&all->strangers);
    all->forwards = (struct gn_forwards){.bridges = all->bridges};
    gn_list_init(&all->forwards.list);
    gn_alarm_init(&all->heartbeat, all->group, on_heartbeat, all);
}

void gn_gateway_links_close(struct gn_gateway_links *all)
{
    for (struct gn_list_node *n; (n = gn_list_first(&all->registered)) || (n = gn_list_first(&all->strangers));)
        abort_link(GN_CONTAINER_OF(n, struct gn_gateway_link, node), GN_E_CLOSED, "the node is stopping");
}
