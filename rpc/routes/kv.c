/* rpc/routes/kv.c - routes that read, write, delete and list the keys of a key-value space. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "rpc/routes/kv_entries.h"
#include "rpc/server/lasting.h"
#include "rpc/server/precondition.h"
#include <ghostnet/http_server.h>

static const char *check_key(const void *member)
{
    const struct gn_slice *key = member;
    const bool valid = key->len <= GN_API_KV_KEY_MAX && gn_utf8_is_text(key->data, key->len);
    return valid ? NULL : "invalid key: expected UTF-8 text of at most 255 bytes (223 in a sealed space), without NUL";
}

#define WRITE_FIELDS \
    GN_FIELD_AS("space", write.space, GN_AS_PATH, .zero_word = "own"), \
        GN_FIELD_AS("key", write.key, GN_AS_PATH, .check = check_key), GN_FIELD_AS("ttl", write.ttl_s, GN_AS_QUERY), \
        GN_FIELD_AS("wait", write.wait, GN_AS_QUERY), GN_FIELD_AS("timeout", write.timeout_s, GN_AS_QUERY), \
        GN_RPC_HEADER("If-Match")

struct get_request {
    struct gn_api_kv_get_request get;
    bool writers, hosts;
};

struct write_request {
    struct gn_api_kv_write_request write;
    bool hold;
    uint64_t holder;
};

/* The computed query parameters apply only when this route watches a space for changes. rpc/routes/watch.c
 * reads them. */
static GN_JSON_TABLE(get_json, struct get_request, NULL,
                     GN_FIELD_AS("space", get.space, GN_AS_PATH, .zero_word = "own"),
                     GN_FIELD_AS("key", get.key, GN_AS_PATH, .check = check_key), GN_RPC_HEADER("If-None-Match"),
                     GN_FIELD_AS("X-Ghost-Ticket", get.ticket, GN_AS_HEADER), GN_FIELD(writers, GN_AS_QUERY),
                     GN_FIELD(hosts, GN_AS_QUERY), GN_FIELD_AS("latest", get.latest, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("prefix", GN_TYPE_STRING, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("after", GN_TYPE_UINT, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("heartbeat", GN_TYPE_UINT, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("mark", GN_TYPE_BOOL, GN_AS_QUERY),
                     GN_FIELD_COMPUTED("renewals", GN_TYPE_BOOL, GN_AS_QUERY));

static GN_JSON_TABLE(put_json, struct write_request, NULL, WRITE_FIELDS, GN_RPC_HEADER("If-None-Match"),
                     GN_FIELD(hold, GN_AS_QUERY), GN_FIELD(holder, GN_AS_QUERY),
                     GN_FIELD_AS("linger", write.lingers, GN_AS_QUERY),
                     GN_FIELD_AS("resume", write.resumes, GN_AS_QUERY), GN_FIELD_AS("value", write.value, GN_AS_BYTES));

static GN_JSON_TABLE(delete_json, struct write_request, NULL, WRITE_FIELDS);

#define WRITTEN_FIELDS GN_FIELD(version), GN_FIELD(expires), GN_FIELD(replicas), GN_FIELD(readable_by, GN_NULLABLE)

static GN_JSON_TABLE(written_json, struct gn_api_kv_value, "KvWritten", WRITTEN_FIELDS);

static GN_JSON_TABLE(held_json, struct gn_api_kv_value, "KvHeld", WRITTEN_FIELDS, GN_FIELD(lingers));

static GN_JSON_TABLE(list_json, struct gn_rpc_kv_list_request, NULL,
                     GN_FIELD_AS("space", base.space, GN_AS_PATH, .zero_word = "own"), GN_RPC_KV_LIST_FIELDS);

static GN_JSON_TABLE(entry_json, struct gn_api_kv_entry, NULL, GN_FIELD(key), GN_FIELD(version), GN_FIELD(size),
                     GN_FIELD(expires), GN_RPC_DELETED_FIELD, GN_RPC_WRITER_FIELDS);

struct listing {
    struct gn_slice space;
    struct gn_api_kv_entries entries;
    struct gn_api_replica_state state;
};

static GN_JSON_TABLE(listing_json, struct listing, NULL, GN_FIELD(space),
                     GN_FIELD_LIST("entries", entries.items, entries.len, entry_json),
                     GN_FIELD_AS("more", entries.more), GN_RPC_SNAPSHOT_FIELD, GN_RPC_REPLICA_FIELDS(state));

/* The response headers of a value, with storage for their text. */
struct value_headers {
    char etag[24];
    char expires[GN_HTTP_DIGITS];
    struct gn_http_header items[3U + GN_RPC_WRITER_HEADERS_MAX];
};
static_assert(3U + GN_RPC_WRITER_HEADERS_MAX <= GN_RPC_HEADERS_MAX, "the headers of a value must fit into a response");

static void format_headers(struct value_headers *h, const struct gn_api_kv_value *v)
{
    (void)snprintf(h->etag, sizeof h->etag, "\"%" PRIu64 "\"", v->version);
    h->items[0] = gn_http_header_of("ETag", h->etag);
    h->items[1] = (struct gn_http_header){.name = gn_slice_str("X-Ghost-Expires"),
                                          .value = gn_http_write_number(h->expires, v->expires)};
    h->items[2] = gn_http_header_of("X-Ghost-Removed", "1");
}

static void send_value(struct gn_rpc_task *t, const struct gn_api_kv_value *v, enum gn_rpc_origin origin)
{
    struct value_headers h;
    struct gn_rpc_writer_text writer;
    if (!t->x)
        return;
    format_headers(&h, v);
    size_t len = v->is_removed ? 3 : 2;
    if (origin != GN_RPC_ORIGIN_NONE)
        len += gn_rpc_kv_entries_writer_headers(t, h.items + len, &writer, v, origin);
    struct gn_slice tag = gn_slice_of(h.etag + 1, strlen(h.etag) - 2);
    bool unchanged = gn_conditional_names_tag(t->x->request.headers, "if-none-match", tag, true);
    gn_rpc_task_bytes(t, unchanged ? 304 : 200, unchanged ? gn_slice_of(NULL, 0) : v->value, h.items, len);
}

static void on_value(struct gn_rpc_task *t, const void *result)
{
    send_value(t, result, GN_RPC_ORIGIN_NONE);
}

static void on_value_with_writer(struct gn_rpc_task *t, const void *result)
{
    send_value(t, result, GN_RPC_ORIGIN_WRITER);
}

static void on_value_with_machine(struct gn_rpc_task *t, const void *result)
{
    send_value(t, result, GN_RPC_ORIGIN_MACHINE);
}

/* Users often expect an own key to be shared between nodes, so the error explains that it is not. */
static void on_own_key_failed(struct gn_rpc_task *t, enum gn_err err, const char *detail)
{
    char why[GN_API_DETAIL_MAX];
    (void)snprintf(why, sizeof why,
                   "%.90s. An own key belongs to the node that wrote it. Use --space with that node's id, "
                   "or with a space from 'kv space new'",
                   detail ? detail : gn_err_text(err));
    gn_rpc_task_fail(t, err, err == GN_E_NOT_FOUND ? why : detail);
}

static void begin_get(struct gn_rpc_task *t, void *request)
{
    const struct get_request *parsed = request;
    const struct gn_api_kv_get_request *req = &parsed->get;
    if (gn_id_is_zero(&req->space))
        t->on_fail = on_own_key_failed;
    /* "watch" is also a valid key, so the request is a watch only if the client requests a stream. */
    if (gn_http_slice_is(req->key, "watch") && (t->lines || t->x->request.tunnel.len > 0))
        gn_rpc_watch_begin(t);
    else
        GN_RPC_CALL(t, kv_get, req,
                    parsed->hosts     ? on_value_with_machine
                    : parsed->writers ? on_value_with_writer
                                      : on_value,
                    NULL);
}

static void on_written(struct gn_rpc_task *t, const void *result)
{
    struct value_headers h;
    format_headers(&h, result);
    gn_rpc_task_json(t, 200, gn_json_write(written_json, result), h.items, 2);
}

/* The terms of a held key, which apply from the moment at which the key is stored. */
struct hold_terms {
    uint64_t ttl_s, holder;
};

static void on_held(struct gn_rpc_task *t, const void *part)
{
    const struct hold_terms *terms = t->route_state;
    t->lines = true; /* Switch to a streamed response only now, so that an earlier error gets its own HTTP status. */
    gn_rpc_task_line(t, t->route->part_name, gn_json_write(held_json, part), false);
    if (t->x && !t->answered)
        gn_rpc_lasting_expire_with_client(t, terms->ttl_s, terms->holder);
}

static void free_terms(struct gn_rpc_task *t)
{
    free(t->route_state);
}

static void begin_hold(struct gn_rpc_task *t, const struct write_request *req)
{
    if (!gn_rpc_lasting_begin(t))
        return;
    struct hold_terms *terms = malloc(sizeof *terms);
    if (!terms) {
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    *terms = (struct hold_terms){req->write.ttl_s ? req->write.ttl_s : GN_API_KV_HOLD_TTL_S, req->holder};
    t->route_state = terms;
    t->on_free = free_terms;
    t->endless = true;
    GN_RPC_CALL(t, kv_hold, &req->write, gn_rpc_respond, on_held);
}

static GN_JSON_TABLE(heartbeat_json, uint64_t, NULL, GN_FIELD_SELF("holder", GN_AS_PATH));

static void begin_heartbeat(struct gn_rpc_task *t, void *holder)
{
    if (gn_rpc_heartbeat_receive(t->server, *(const uint64_t *)holder))
        gn_rpc_task_empty(t, 204);
    else
        gn_rpc_task_fail(t, GN_E_NOT_FOUND, "this holder holds no key");
}

static void begin_write(struct gn_rpc_task *t, void *request)
{
    struct write_request *parsed = request;
    struct gn_api_kv_write_request *req = &parsed->write;
    if (gn_precondition_read(&req->cond, &req->version, t->x->request.headers))
        gn_rpc_task_fail(
            t, GN_E_INVALID,
            "invalid precondition: expected one of If-Match: \"VERSION\", If-Match: * or If-None-Match: *");
    else if (parsed->hold)
        begin_hold(t, parsed);
    else if (req->lingers || req->resumes)
        gn_rpc_task_fail(t, GN_E_INVALID, "the query parameters \"linger\" and \"resume\" require hold=1");
    else
        gn_rpc_request_run(t, req, false);
}

const struct gn_rpc_route gn_rpc_kv_routes[] = {
    {GN_HTTP_GET, "/v1/kv/{space}", "listKeys", "List the keys of a space in sorted order",
     .right = GN_RPC_RIGHT_SPACE_READ, .op = GN_RPC_OP(kv_list), .request = list_json, .response = listing_json,
     .begin = gn_rpc_kv_entries_list_keys},
    {GN_HTTP_GET, "/v1/kv/{space}/{key}", "getKey",
     "Get the value of a key. The key name \"watch\" is reserved: that path streams the space's changes over a "
     "WebSocket or as JSON lines",
     .right = GN_RPC_RIGHT_SPACE_READ, .op = GN_RPC_OP(kv_get), .request = get_json, .media = GN_RPC_BYTES,
     .feed = gn_rpc_kv_event_json, .begin = begin_get},
    {GN_HTTP_PUT, "/v1/kv/{space}/{key}", "putKey",
     "Set the value of a key. Any node of the network can read the keys of the space \"own\". With hold=1, keep the "
     "key "
     "alive until the client disconnects",
     .right = GN_RPC_RIGHT_SPACE_WRITE, .op = GN_RPC_OP(kv_put), .request = put_json, .response = written_json,
     .part_name = "held", .part = held_json, .begin = begin_write, .on_result = on_written},
    {GN_HTTP_DELETE, "/v1/kv/{space}/{key}", "deleteKey", "Delete a key", .right = GN_RPC_RIGHT_SPACE_WRITE,
     .op = GN_RPC_OP(kv_del), .request = delete_json, .response = written_json, .begin = begin_write,
     .on_result = on_written},
    {GN_HTTP_POST, "/v1/holders/{holder}", "sendHeartbeat",
     "Send a heartbeat for the keys that are held with this holder number", .right = GN_RPC_RIGHT_HOLD,
     .request = heartbeat_json, .status = 204, .begin = begin_heartbeat},
    {.pattern = NULL},
};
