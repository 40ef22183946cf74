/* node/api/streams.c - API operations that expose services, forward ports, manage access tickets and open streams. */
#include "node/api/streams.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/api/hosts.h"
#include "node/api/unknown_peer.h"
#include "node/streams/service_state.h"
#include "node/streams/streams.h"
#include "rpc/api/access.h"

/* Returns the node's stream module. Fails the call and returns NULL if the module has closed. */
static struct gn_node_streams *require_streams(struct gn_node *n, struct gn_api_call *call)
{
    if (!n->streams)
        gn_api_fail(call, GN_E_CLOSED, "the node is stopping");
    return n->streams;
}

/* If `*text` starts with the local name of a peer, replaces that name with the peer's id. Abbreviated ids are not
 * accepted, because anyone can generate a key whose id has a given short prefix. */
static enum gn_err expand_name(const struct gn_node *n, struct gn_slice *text, char buffer[GN_NAMES_ADDRESS_MAX],
                               char why[GN_SPEC_WHY_MAX])
{
    const uint8_t *at = text->len > 0 ? memchr(text->data, '@', text->len) : NULL;
    const struct gn_slice name = gn_slice_of(text->data, at ? (size_t)(at - text->data) : text->len);
    struct gn_id id;
    const bool is_name = gn_names_is_valid(name) || gn_api_find_host(n, name).matches == 1;
    if (!is_name || text->len - name.len >= GN_NAMES_ADDRESS_MAX - GN_ID_TEXT_LEN)
        return GN_OK;
    if (!gn_names_find_peer(n->names, &id, name)) {
        gn_api_explain_unknown_peer(why, GN_SPEC_WHY_MAX, n, name);
        return GN_E_INVALID;
    }
    gn_id_print(buffer, &id);
    memcpy(buffer + GN_ID_TEXT_LEN, text->data + name.len, text->len - name.len);
    *text = gn_slice_of(buffer, GN_ID_TEXT_LEN + text->len - name.len);
    return GN_OK;
}

static enum gn_err parse_remote(const struct gn_node *n, struct gn_service_remote *out, char why[GN_SPEC_WHY_MAX],
                                struct gn_slice peer, struct gn_slice service)
{
    char buffer[GN_NAMES_ADDRESS_MAX];
    const enum gn_err err = expand_name(n, &peer, buffer, why);
    return err ? err : gn_spec_remote(out, why, peer, service);
}

static enum gn_err parse_allowed(const struct gn_node *n, struct gn_service_spec *spec, char why[GN_SPEC_WHY_MAX],
                                 struct gn_slice peer)
{
    char buffer[GN_NAMES_ADDRESS_MAX];
    const enum gn_err err = expand_name(n, &peer, buffer, why);
    return err ? err : gn_spec_allow(spec, why, peer);
}

/* ---- Services and port forwards that exist until the API call that created them ends ---- */

struct session {
    struct gn_node *node;
    struct gn_api_call *call;
    struct gn_service *service; /* Exactly one of `service` and `forward` is set. */
    struct gn_forward *forward;
};

static void report(const struct session *s, const char *type, const struct gn_id *peer, const char *detail,
                   uint64_t stream)
{
    char listen[GN_ADDR_TEXT_MAX] = "";
    struct timespec now = {0};
    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (!s->service)
        gn_addr_print(listen, &s->forward->bound);
    const struct gn_api_stream_event event = {.type = type,
                                              .at_ms = (uint64_t)now.tv_sec * 1000U + (uint64_t)now.tv_nsec / 1000000U,
                                              .peer = *peer,
                                              .peer_name = gn_names_of(s->node->names, peer),
                                              .service =
                                                  s->service ? s->service->spec.name : s->forward->spec.remote.name,
                                              .local = s->service ? s->service->spec.target.text : listen,
                                              .detail = detail,
                                              .stream = stream};
    gn_api_part(s->call, &event);
}

static void on_bridge_event(void *data, enum gn_bridge_event_type type, const struct gn_id *peer, const char *why)
{
    static const char *const types[] = {[GN_BRIDGE_OPENED] = "opened",
                                        [GN_BRIDGE_CLOSED] = "closed",
                                        [GN_BRIDGE_FAILED] = "failed",
                                        [GN_BRIDGE_DENIED] = "denied",
                                        [GN_BRIDGE_DELAYED] = "delayed"};
    report(data, types[type], peer, type == GN_BRIDGE_OPENED || type == GN_BRIDGE_CLOSED ? NULL : why, 0);
}

static void on_incoming(void *data, struct gn_bridge *b)
{
    report(data, "incoming", &b->peer, NULL, b->number);
}

static void on_access_changed(void *data)
{
    const struct session *s = data;
    char state[GN_SERVICE_STATE_TEXT_MAX];
    gn_service_state_print(state, &s->node->identity.id, &s->service->spec, &s->service->single_use);
    report(s, "state", &(struct gn_id){{0}}, state, 0);
    sodium_memzero(state, sizeof state);
}

static void end_session(struct gn_api_call *call)
{
    struct session *s = call->work;
    struct gn_node_streams *streams = s->node->streams;
    if (streams && s->service)
        gn_services_remove(&streams->services, s->service);
    else if (streams)
        gn_forwards_remove(&streams->forwards, s->forward);
    free(s);
    gn_api_fail(call, GN_E_CANCELLED, NULL);
}

static struct session *new_session(struct gn_node *n, struct gn_api_call *call)
{
    if (!require_streams(n, call))
        return NULL;
    struct session *s = calloc(1, sizeof *s);
    if (s)
        *s = (struct session){.node = n, .call = call};
    else
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
    return s;
}

static void start_session(struct session *s, struct gn_bridge_observer *observer, const struct gn_id *peer)
{
    *observer = (struct gn_bridge_observer){.notify = on_bridge_event, .data = s};
    s->call->work = s;
    s->call->cancel = end_session;
    report(s, "ready", peer, NULL, 0);
}

/* Fills the allowed peers of `spec`, and the ticket of a resumed service. */
static enum gn_err parse_access(const struct gn_node *n, struct gn_service_spec *spec, struct gn_service_ticket *ticket,
                                char why[GN_SPEC_WHY_MAX], const struct gn_api_expose *req)
{
    enum gn_err err = GN_OK;
    if (req->state.len == 0) {
        for (size_t i = 0; !err && i < req->allow_len; i++)
            err = parse_allowed(n, spec, why, req->allow[i]);
        return err;
    }
    err = req->resumable ? gn_service_state_parse(ticket, spec, &n->identity.id, req->state) : GN_E_MALFORMED;
    if (!err)
        return GN_OK;
    (void)snprintf(why, GN_SPEC_WHY_MAX, "cannot resume the service '%s': %s", spec->name,
                   err == GN_E_CHANGED ? "the node now has another id, so the ticket no longer works. Expose the "
                                         "service again, and pass on its new ticket"
                                       : "expected its last state, and resumable=1");
    return err == GN_E_CHANGED ? err : GN_E_INVALID;
}

static void expose(void *node, struct gn_api_call *call, const struct gn_api_expose *req)
{
    struct gn_node *n = node;
    struct gn_service_spec spec = {.tickets = req->tickets, .anyone = req->anyone};
    struct gn_service_ticket ticket = {.expires = 0};
    const struct gn_id nobody = {{0}};
    char why[GN_SPEC_WHY_MAX];
    struct session *s = new_session(n, call);
    if (!s)
        return;
    enum gn_err err = gn_spec_name(spec.name, why, "service name", req->name);
    if (!err && !req->accept)
        err = gn_spec_target(&spec.target, why, req->target);
    if (!err && req->accept && req->target.len > 0) {
        (void)snprintf(why, sizeof why, "expected either 'target' or 'accept', but not both");
        err = GN_E_INVALID;
    }
    if (!err)
        err = parse_access(n, &spec, &ticket, why, req);
    if (!err)
        err = gn_spec_check_admits(why, &spec);
    if (!err)
        err = gn_services_add(&n->streams->services, &s->service, why, &spec);
    if (!err)
        s->service->single_use = ticket;
    sodium_memzero(&ticket, sizeof ticket);
    if (err) {
        free(s);
        gn_api_fail(call, err, why);
        return;
    }
    s->service->on_incoming = req->accept ? on_incoming : NULL;
    s->service->on_access_changed = req->resumable ? on_access_changed : NULL;
    s->service->once = req->once;
    start_session(s, &s->service->observer, &nobody);
}

static void forward(void *node, struct gn_api_call *call, const struct gn_api_forward_request *req)
{
    struct gn_node *n = node;
    struct gn_forward_spec spec;
    char why[GN_SPEC_WHY_MAX];
    struct session *s = new_session(n, call);
    if (!s)
        return;
    enum gn_err err = gn_spec_listen(&spec.listen, why, req->listen);
    if (!err)
        err = parse_remote(n, &spec.remote, why, req->peer, req->service);
    if (!err)
        err = gn_forwards_add(&n->streams->forwards, &s->forward, why, &spec);
    if (err) {
        free(s);
        gn_api_fail(call, err, why);
        return;
    }
    start_session(s, &s->forward->observer, &spec.remote.peer);
}

/* ---- Tickets and revocation ---- */

/* Copies the names of the service and the ticket. Fails the call and returns false if the request is invalid. */
static bool parse_ticket_names(struct gn_node *n, struct gn_api_call *call, struct gn_service_ticket *out,
                               const struct gn_api_service_access *req)
{
    char why[GN_SPEC_WHY_MAX];
    if (!require_streams(n, call))
        return false;
    if (gn_spec_name(out->service, why, "service name", req->service) ||
        gn_spec_name(out->name, why, "ticket name", req->name)) {
        gn_api_fail(call, GN_E_INVALID, why);
        return false;
    }
    return true;
}

void gn_api_ticket_remote(const struct gn_node *n, struct gn_service_remote *out,
                          const struct gn_service_ticket *ticket)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    *out = (struct gn_service_remote){.peer = *gn_host_id(n->host), .has_key = true};
    const size_t addrs_len = gn_host_addrs(n->host, addrs);
    for (; out->hints_len < addrs_len && out->hints_len < GN_SPEC_HINTS_MAX; out->hints_len++)
        out->hints[out->hints_len] = addrs[out->hints_len];
    memcpy(out->name, ticket->service, sizeof out->name);
    memcpy(out->key, ticket->key, sizeof out->key);
}

static void service_issue(void *node, struct gn_api_call *call, const struct gn_api_service_issue *req)
{
    struct gn_node *n = node;
    struct gn_service_ticket wanted = {.once = req->once}, ticket;
    struct gn_service_remote remote;
    char why[GN_SPEC_WHY_MAX], text[GN_SPEC_TICKET_MAX];
    if (!parse_ticket_names(n, call, &wanted,
                            &(struct gn_api_service_access){.service = req->service, .name = req->name}))
        return;
    const enum gn_err err = gn_services_issue(&n->streams->services, &ticket, why, &wanted, GN_SECONDS(req->ttl_s));
    if (err) {
        gn_api_fail(call, err, why);
        return;
    }
    gn_api_ticket_remote(n, &remote, &ticket);
    gn_spec_print_ticket(text, &remote);
    gn_api_done(call, &(struct gn_api_service_ticket){
                          .service = ticket.service, .name = ticket.name, .expires = ticket.expires, .text = text});
    sodium_memzero(&ticket, sizeof ticket);
    sodium_memzero(&remote, sizeof remote);
    sodium_memzero(text, sizeof text);
}

static void finish_call(struct gn_api_call *call, enum gn_err err, const char *why)
{
    if (err)
        gn_api_fail(call, err, why);
    else
        gn_api_done(call, NULL);
}

static void service_revoke_ticket(void *node, struct gn_api_call *call, const struct gn_api_service_access *req)
{
    struct gn_node *n = node;
    struct gn_service_ticket names;
    char why[GN_SPEC_WHY_MAX];
    if (parse_ticket_names(n, call, &names, req))
        finish_call(call, gn_services_revoke_ticket(&n->streams->services, why, names.service, names.name), why);
}

static void service_revoke_peer(void *node, struct gn_api_call *call, const struct gn_api_service_access *req)
{
    struct gn_node *n = node;
    struct gn_service_spec spec = {.allow_len = 0};
    char why[GN_SPEC_WHY_MAX];
    if (!require_streams(n, call))
        return;
    enum gn_err err = gn_spec_name(spec.name, why, "service name", req->service);
    if (!err)
        err = parse_allowed(n, &spec, why, req->name);
    finish_call(call, err ? err : gn_services_revoke_peer(&n->streams->services, why, spec.name, &spec.allow[0]), why);
}

/* ---- Streams whose local endpoint is an API client instead of a socket ---- */

static size_t offer(struct gn_api_call *call, enum gn_api_stream_step step, struct gn_slice data)
{
    size_t accepted = 0;
    gn_api_part(call, &(struct gn_api_stream_part){.step = step, .data = data, .accepted = &accepted});
    return accepted;
}

static size_t write_call(void *end, struct gn_slice data)
{
    return offer(end, GN_API_STREAM_DATA, data);
}

static bool finish_call_input(void *end)
{
    return offer(end, GN_API_STREAM_FIN, gn_slice_str("")) > 0;
}

static void open_call(void *end)
{
    (void)offer(end, GN_API_STREAM_OPENED, gn_slice_str(""));
}

static void resume_call(void *end)
{
    (void)offer(end, GN_API_STREAM_WRITABLE, gn_slice_str(""));
}

static void close_call(void *end, const struct gn_bridge *b)
{
    finish_call(end, b->err, b->why);
}

static void on_call_room(struct gn_api_call *call)
{
    gn_bridge_flush(call->work);
}

static void on_call_cancel(struct gn_api_call *call)
{
    gn_bridge_abort(call->work, GN_E_CANCELLED, "the local program aborted the stream");
}

static enum gn_err parse_open(const struct gn_node *n, struct gn_service_remote *out, char why[GN_SPEC_WHY_MAX],
                              const struct gn_api_stream_open *req)
{
    enum gn_err err = parse_remote(n, out, why, req->peer, req->service);
    const struct gn_id peer = err ? *gn_host_id(n->host) : out->peer;
    if (!err && req->ticket.len > 0)
        err = gn_spec_remote(out, why, req->ticket, req->service);
    if (err)
        return err;
    const bool other = !gn_id_eq(&peer, &out->peer);
    (void)snprintf(why, GN_SPEC_WHY_MAX, "%s",
                   other ? "the ticket is for another peer"
                         : "cannot open a stream to this node itself: expected another peer");
    return other || gn_id_eq(&peer, gn_host_id(n->host)) ? GN_E_INVALID : GN_OK;
}

struct gn_bridge *gn_api_stream_dial(struct gn_node *n, struct gn_api_call *call, const struct gn_api_stream_open *req,
                                     bool waits)
{
    struct gn_service_remote remote;
    struct gn_bridge *b = NULL;
    char why[GN_SPEC_WHY_MAX];
    if (!require_streams(n, call))
        return NULL;
    enum gn_err err = parse_open(n, &remote, why, req);
    if (err) {
        gn_api_fail(call, err, why);
        return NULL;
    }
    err = waits ? gn_bridge_dial_or_wait(&n->streams->bridges, &b, &remote)
                : gn_bridge_dial(&n->streams->bridges, &b, &remote, NULL);
    if (err) {
        gn_api_fail(call, err, err == GN_E_FULL ? "this node has too many open streams" : NULL);
        return NULL;
    }
    call->work = b;
    call->cancel = on_call_cancel;
    return b;
}

struct gn_bridge *gn_api_stream_claim(struct gn_node *n, struct gn_api_call *call, const struct gn_api_stream_open *req)
{
    char name[GN_SERVICE_NAME_MAX + 1], why[GN_SPEC_WHY_MAX];
    if (!require_streams(n, call))
        return NULL;
    if (gn_spec_name(name, why, "service name", req->service)) {
        gn_api_fail(call, GN_E_INVALID, why);
        return NULL;
    }
    struct gn_bridge *b = gn_services_find_waiting(&n->streams->services, name, req->number);
    if (!b) {
        gn_api_fail(call, GN_E_NOT_FOUND, "the stream is not waiting: it was already accepted, or has ended");
        return NULL;
    }
    call->work = b;
    call->cancel = on_call_cancel;
    return b;
}

static void attach_call(struct gn_bridge *b, struct gn_api_call *call)
{
    static const struct gn_bridge_end end = {.write = write_call,
                                             .finish = finish_call_input,
                                             .opened = open_call,
                                             .resume = resume_call,
                                             .closed = close_call};
    gn_bridge_attach(b, &end, call);
    call->on_room = on_call_room;
}

static void stream_open(void *node, struct gn_api_call *call, const struct gn_api_stream_open *req)
{
    struct gn_bridge *b = gn_api_stream_dial(node, call, req, false);
    if (b)
        attach_call(b, call);
}

static void stream_accept(void *node, struct gn_api_call *call, const struct gn_api_stream_open *req)
{
    struct gn_bridge *b = gn_api_stream_claim(node, call, req);
    if (!b)
        return;
    attach_call(b, call);
    gn_bridge_respond(b, NULL);
}

static bool stream_send(void *node, struct gn_api_call *stream, struct gn_slice data, bool fin)
{
    const bool has_room = gn_bridge_room(stream->work) > 0;
    (void)node;
    if (has_room)
        gn_bridge_send(stream->work, data, fin);
    return has_room;
}

/* ---- Listing ---- */

static struct gn_api_stream describe_stream(const struct gn_node *n, const struct gn_bridge *b)
{
    const struct gn_addr addr = b->link ? gn_link_addr(b->link) : (struct gn_addr){.family = GN_ADDR_NONE};
    const char *path = gn_addr_is_relayed(&addr) ? "relayed" : "direct";
    return (struct gn_api_stream){.number = b->number,
                                  .peer = b->peer,
                                  .peer_name = gn_names_of(n->names, &b->peer),
                                  .service = b->request.name,
                                  .inbound = b->inbound,
                                  .path = addr.family == GN_ADDR_NONE && b->open ? "closing"
                                          : b->open                              ? path
                                                                                 : "connecting",
                                  .rtt_us = b->link ? gn_link_rtt(b->link) : 0,
                                  .age_us = gn_os_clock_now() - b->started,
                                  .sent = b->sent,
                                  .received = b->received};
}

static void list_ticket(struct gn_api_streams *out, const struct gn_service_ticket *t, bool single_use)
{
    if (t->expires > gn_os_clock_wall())
        out->tickets[out->tickets_len++] = (struct gn_api_service_ticket){
            .service = t->service, .name = t->name, .expires = t->expires, .single_use = single_use};
}

static void fill_lists(const struct gn_node *n, struct gn_api_streams *out)
{
    const struct gn_node_streams *s = n->streams;
    GN_LIST_FOR (at, &s->services.list) {
        const struct gn_service *service = GN_CONTAINER_OF(at, struct gn_service, node);
        out->services[out->services_len++] = (struct gn_api_exposed){.name = service->spec.name,
                                                                     .target = service->spec.target.text,
                                                                     .allow = service->spec.allow,
                                                                     .allow_len = service->spec.allow_len,
                                                                     .tickets = service->spec.tickets,
                                                                     .anyone = service->spec.anyone,
                                                                     .permanent = service->permanent};
        list_ticket(out, &service->single_use, true);
    }
    for (size_t i = 0; i < s->services.tickets.len; i++)
        list_ticket(out, gn_service_tickets_at(&s->services.tickets, i), false);
    GN_LIST_FOR (at, &s->forwards.list) {
        const struct gn_forward *f = GN_CONTAINER_OF(at, struct gn_forward, node);
        if (f->listen_error)
            continue;
        out->forwards[out->forwards_len++] =
            (struct gn_api_forward){.listen = f->bound,
                                    .peer = f->spec.remote.peer,
                                    .peer_name = gn_names_of(n->names, &f->spec.remote.peer),
                                    .service = f->spec.remote.name,
                                    .permanent = f->permanent};
    }
    GN_LIST_FOR (at, &s->bridges.list) {
        const struct gn_bridge *b = GN_CONTAINER_OF(at, struct gn_bridge, node);
        if (!b->ended)
            out->streams[out->streams_len++] = describe_stream(n, b);
    }
}

static void list_streams(void *node, struct gn_api_call *call)
{
    const struct gn_node_streams *s = require_streams(node, call);
    if (!s)
        return;
    struct gn_api_streams out = {.services = calloc(s->services.len + 1U, sizeof *out.services),
                                 .tickets = calloc(s->services.len + s->services.tickets.len + 1U, sizeof *out.tickets),
                                 .forwards = calloc(s->forwards.len + 1U, sizeof *out.forwards),
                                 .streams = calloc(s->bridges.len + 1U, sizeof *out.streams)};
    if (out.services && out.tickets && out.forwards && out.streams) {
        fill_lists(node, &out);
        gn_api_done(call, &out);
    } else {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
    }
    free(out.services);
    free(out.tickets);
    free(out.forwards);
    free(out.streams);
}

const struct gn_api_ops gn_api_streams_ops = {
    .streams = list_streams,
    .expose = expose,
    .forward = forward,
    .service_issue = service_issue,
    .service_revoke_ticket = service_revoke_ticket,
    .service_revoke_peer = service_revoke_peer,
    .stream_open = stream_open,
    .stream_accept = stream_accept,
    .stream_send = stream_send,
};
