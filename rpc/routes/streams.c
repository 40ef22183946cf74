/* rpc/routes/streams.c - routes that expose services, forward ports, manage access and list streams. */
#include "rpc/api/access.h"
#include "rpc/routes/common.h"

static GN_JSON_TABLE(exposed_json, struct gn_api_exposed, "Service", GN_FIELD(name), GN_FIELD(target, GN_NULL_IF_ZERO),
                     GN_FIELD_VALUES("allow", allow, allow_len), GN_FIELD(tickets), GN_FIELD(anyone),
                     GN_FIELD(permanent));

static GN_JSON_TABLE(ticket_json, struct gn_api_service_ticket, NULL, GN_FIELD(service), GN_FIELD(name),
                     GN_FIELD(expires, GN_NULL_IF_MAX), GN_FIELD(single_use));

static GN_JSON_TABLE(issued_json, struct gn_api_service_ticket, NULL, GN_FIELD(service), GN_FIELD(name),
                     GN_FIELD(expires, GN_NULL_IF_MAX), GN_FIELD_AS("ticket", text));

static GN_JSON_TABLE(forward_json, struct gn_api_forward, "Forward", GN_FIELD(listen), GN_FIELD(peer),
                     GN_FIELD(peer_name, GN_NULL_IF_ZERO), GN_FIELD(service), GN_FIELD(permanent));

static GN_JSON_TABLE(stream_json, struct gn_api_stream, "Stream", GN_FIELD(number), GN_FIELD(peer),
                     GN_FIELD(peer_name, GN_NULL_IF_ZERO), GN_FIELD(service), GN_FIELD(inbound),
                     GN_FIELD(path, .choices = "connecting|direct|relayed|closing"),
                     GN_FIELD_AS("rtt_ms", rtt_us, GN_AS_MS, GN_NULL_IF_ZERO), GN_FIELD_AS("age_ms", age_us, GN_AS_MS),
                     GN_FIELD(sent), GN_FIELD(received));

static GN_JSON_TABLE(streams_json, struct gn_api_streams, NULL,
                     GN_FIELD_LIST("services", services, services_len, exposed_json),
                     GN_FIELD_LIST("tickets", tickets, tickets_len, ticket_json),
                     GN_FIELD_LIST("forwards", forwards, forwards_len, forward_json),
                     GN_FIELD_LIST("streams", streams, streams_len, stream_json));

static GN_JSON_TABLE(expose_json, struct gn_api_expose, NULL, GN_FIELD(name), GN_FIELD(target, GN_OPTIONAL),
                     GN_FIELD_VALUES("allow", allow, allow_len, GN_OPTIONAL, .max = 64), GN_FIELD(tickets, GN_OPTIONAL),
                     GN_FIELD(anyone, GN_OPTIONAL), GN_FIELD(accept, GN_OPTIONAL), GN_FIELD(once, GN_OPTIONAL),
                     GN_FIELD(state, GN_OPTIONAL), GN_FIELD(resumable, GN_AS_QUERY));

static GN_JSON_TABLE(forward_request_json, struct gn_api_forward_request, NULL, GN_FIELD(listen), GN_FIELD(peer),
                     GN_FIELD(service, GN_OPTIONAL));

static GN_JSON_TABLE(event_json, struct gn_api_stream_event, NULL, GN_FIELD(service), GN_FIELD(local),
                     GN_FIELD(peer, GN_NULL_IF_ZERO), GN_FIELD(peer_name, GN_NULL_IF_ZERO),
                     GN_FIELD(detail, GN_NULL_IF_ZERO), GN_FIELD(stream, GN_NULL_IF_ZERO));

static GN_JSON_TABLE(issue_json, struct gn_api_service_issue, NULL, GN_FIELD(service, GN_AS_PATH), GN_FIELD(name),
                     GN_FIELD(ttl_s, GN_OPTIONAL), GN_FIELD(once, GN_OPTIONAL));

static GN_JSON_TABLE(revoke_json, struct gn_api_service_access, NULL, GN_FIELD(service, GN_AS_PATH),
                     GN_FIELD(name, GN_AS_PATH));

static GN_JSON_TABLE(open_json, struct gn_api_stream_open, NULL, GN_FIELD(peer, GN_AS_PATH),
                     GN_FIELD(service, GN_AS_PATH), GN_FIELD_AS("ghostnet-ticket", ticket, GN_AS_HEADER),
                     GN_FIELD(credit, GN_AS_QUERY), GN_FIELD(confirm, GN_AS_QUERY));

static GN_JSON_TABLE(accept_json, struct gn_api_stream_open, NULL, GN_FIELD(service, GN_AS_PATH),
                     GN_FIELD(number, GN_AS_PATH), GN_FIELD(credit, GN_AS_QUERY), GN_FIELD(confirm, GN_AS_QUERY));

/* Responds with an error and returns false unless the request arrived on the Unix socket. Without this check, anyone
 * with an API token could reach every local service of the machine. */
static bool require_unix_socket(struct gn_rpc_task *t)
{
    if (t->x->request.from_unix)
        return true;
    gn_rpc_task_fail(t, GN_E_PERMISSION, "services, forwards and tickets can be created only on the Unix socket");
    return false;
}

/* Sends an event to the client. The streaming response starts only with the first event, so that an error before
 * then can still be sent as a normal HTTP error. */
static void on_event(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_stream_event *event = part;
    if (t->feed.open || gn_rpc_feed_open(t, NULL))
        gn_rpc_feed_send(t, event->type, event->at_ms, gn_json_write(event_json, event));
}

static void begin_feed(struct gn_rpc_task *t, void *request)
{
    t->lines = true;
    if (require_unix_socket(t))
        gn_rpc_task_call(t, t->route->op, request, gn_rpc_feed_on_result, on_event);
}

static void begin_issue(struct gn_rpc_task *t, void *request)
{
    if (require_unix_socket(t))
        gn_rpc_request_run(t, request, false);
}

static void begin_accept(struct gn_rpc_task *t, void *request)
{
    if (t->x->request.from_unix)
        gn_rpc_stream_socket_begin(t, request);
    else
        gn_rpc_task_fail(t, GN_E_PERMISSION, "streams can be accepted only on the Unix socket");
}

const struct gn_rpc_route gn_rpc_streams_routes[] = {
    {GN_HTTP_GET, "/v1/streams", "listStreams", "List the services, tickets, forwards and open streams",
     GN_RPC_PLAIN(streams, gn_json_none, streams_json), .right = GN_RPC_RIGHT_READ},
    {GN_HTTP_GET, "/v1/streams/{peer}/{service}", "openStream", "Open a stream to a peer's service over a WebSocket",
     GN_RPC_PLAIN(stream_open, open_json, gn_json_none), .status = 101, .begin = gn_rpc_stream_socket_begin},
    {GN_HTTP_POST, "/v1/services", "exposeService",
     "Offer a service to peers until the client disconnects (Unix socket only)",
     GN_RPC_PLAIN(expose, expose_json, gn_json_none), .feed = gn_rpc_event_json, .begin = begin_feed},
    {GN_HTTP_GET, "/v1/services/{service}/streams/{number}", "acceptStream",
     "Accept an incoming stream over a WebSocket (Unix socket only)",
     GN_RPC_PLAIN(stream_accept, accept_json, gn_json_none), .status = 101, .begin = begin_accept},
    {GN_HTTP_POST, "/v1/services/{service}/tickets", "createServiceTicket",
     "Create or show a ticket for a service (Unix socket only). Anyone who has the ticket can connect. It also opens "
     "later services of that name until it expires or is revoked, except the ticket default of a service with once or "
     "resumable",
     GN_RPC_PLAIN(service_issue, issue_json, issued_json), .begin = begin_issue},
    {GN_HTTP_DELETE, "/v1/services/{service}/tickets/{name}", "revokeServiceTicket",
     "Revoke a ticket and end its streams", GN_RPC_PLAIN(service_revoke_ticket, revoke_json, gn_json_none),
     .status = 204},
    {GN_HTTP_DELETE, "/v1/services/{service}/peers/{name}", "revokeServicePeer",
     "Stop allowing a peer and end its streams", GN_RPC_PLAIN(service_revoke_peer, revoke_json, gn_json_none),
     .status = 204},
    {GN_HTTP_POST, "/v1/forwards", "forwardPort",
     "Forward a local port to a peer's service until the client disconnects (Unix socket only)",
     GN_RPC_PLAIN(forward, forward_request_json, gn_json_none), .feed = gn_rpc_event_json, .begin = begin_feed},
    {.pattern = NULL},
};
