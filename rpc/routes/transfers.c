/* rpc/routes/transfers.c - routes that start, watch, list and cancel downloads. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "rpc/api/files.h"
#include "rpc/json/problem.h"
#include "rpc/routes/common.h"

static json_t *write_detail(const void *object)
{
    const struct gn_api_transfer *transfer = object;
    return gn_json_text(transfer->err ? NULL : transfer->detail);
}

static json_t *write_error(const void *object)
{
    const struct gn_api_transfer *transfer = object;
    char text[GN_PROBLEM_MAX];
    if (transfer->err == GN_OK)
        return json_null();
    (void)gn_problem_write(text, transfer->err, 0, transfer->detail);
    return json_loads(text, 0, NULL);
}

GN_JSON_TABLE(gn_rpc_transfer_json, struct gn_api_transfer, "Transfer", GN_FIELD(id), GN_FIELD(root),
              GN_FIELD(name, GN_NULLABLE), GN_FIELD(path, GN_NULLABLE, .write = gn_rpc_path_write),
              GN_FIELD(state, .choices = "searching|fetching|verifying|done|failed|cancelled"),
              GN_FIELD_COMPUTED("detail", GN_TYPE_STRING, GN_NULLABLE, .write = write_detail), GN_FIELD(size),
              GN_FIELD(have), GN_FIELD(rate), GN_FIELD(providers), GN_FIELD(dropped),
              GN_FIELD_COMPUTED("error", GN_TYPE_OBJECT, GN_NULLABLE, .table = gn_rpc_problem_json,
                                .write = write_error),
              GN_FIELD(reused), GN_FIELD(transferred));

static GN_JSON_TABLE(outgoing_json, struct gn_api_outgoing, NULL, GN_FIELD(peer), GN_FIELD(root),
                     GN_FIELD(name, GN_NULLABLE), GN_FIELD(sent));

static GN_JSON_TABLE(transfers_json, struct gn_api_transfers, NULL,
                     GN_FIELD_LIST("transfers", items, len, gn_rpc_transfer_json),
                     GN_FIELD_LIST("uploads", uploads, uploads_len, outgoing_json));

static GN_JSON_TABLE(transfer_id_json, uint64_t, NULL, GN_FIELD_SELF("id", GN_AS_PATH));

static void on_ended(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_transfer *transfer = result;
    if (transfer->err)
        gn_rpc_task_fail(t, transfer->err, transfer->detail);
    else
        gn_rpc_respond(t, transfer);
}

static void on_started(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_transfer *transfer = result;
    char location[48];
    if (t->lines) {
        gn_rpc_task_line(t, "progress", gn_json_write(gn_rpc_transfer_json, transfer), false);
        if (t->x && !t->answered) /* The transfer continues if the client disconnects. */
            GN_RPC_CALL(t, transfer_watch, &transfer->id, on_ended, gn_rpc_respond_part);
        return;
    }
    (void)snprintf(location, sizeof location, "/v1/transfers/%" PRIu64, transfer->id);
    const struct gn_http_header header = gn_http_header_of("Location", location);
    gn_rpc_task_json(t, 202, gn_json_write(gn_rpc_transfer_json, transfer), &header, 1);
}

#define PATTERNS_MAX 256U

struct fetch_request {
    struct gn_api_fetch_request fetch;
    struct gn_rpc_path target;
};

/* `attached` is in the query, because earlier releases reject an unknown field in the body. */
static GN_JSON_TABLE(fetch_json, struct fetch_request, NULL, GN_FIELD_AS("link", fetch.link),
                     GN_FIELD_AS("path", target.path, GN_OPTIONAL), GN_FIELD_AS("escaped", target.escaped, GN_OPTIONAL),
                     GN_FIELD_AS("overwrite", fetch.overwrite, GN_OPTIONAL),
                     GN_FIELD_VALUES("only", fetch.only, fetch.only_len, GN_OPTIONAL, .max = PATTERNS_MAX),
                     GN_FIELD_AS("list", fetch.list, GN_OPTIONAL), GN_FIELD_AS("separate", fetch.separate, GN_OPTIONAL),
                     GN_FIELD_AS("delete", fetch.prunes, GN_OPTIONAL), GN_FIELD_AS("reuse", fetch.reuse, GN_OPTIONAL),
                     GN_FIELD_AS("attached", fetch.is_attached, GN_AS_QUERY));

static void begin_fetch(struct gn_rpc_task *t, void *request)
{
    const struct fetch_request *req = request;
    struct gn_api_fetch_request fetch = req->fetch;
    char buffer[GN_RPC_PATH_MAX];
    if (req->target.path && !gn_rpc_path_decode(t, &fetch.path, buffer, &req->target, GN_RPC_PATH_CONTENT))
        return;
    /* After a final slash, the link would choose the last name, which was not checked and may be a symbolic link. */
    if (fetch.path && !t->x->request.from_unix && (fetch.overwrite || !strrchr(fetch.path, '/')[1]))
        gn_rpc_task_fail(t, GN_E_PERMISSION,
                         "\"overwrite\" and a \"path\" that ends in a slash are accepted only on the Unix socket");
    else if ((fetch.prunes || fetch.reuse) && !t->x->request.from_unix)
        gn_rpc_task_fail(t, GN_E_PERMISSION, "\"delete\" and \"reuse\" are accepted only on the Unix socket");
    else if (fetch.only && fetch.only_len == 0)
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid field \"only\": expected at least one pattern");
    else if (fetch.is_attached && !(fetch.prunes && t->lines))
        gn_rpc_task_fail(t, GN_E_INVALID,
                         "\"attached\" requires \"delete\" and the header Accept: application/x-ndjson");
    else if (fetch.is_attached)
        GN_RPC_CALL(t, fetch, &fetch, on_ended, gn_rpc_respond_part);
    else
        GN_RPC_CALL(t, fetch, &fetch, on_started, NULL);
}

/* Responds with the listed transfer whose id is in the request path. */
static void on_listed(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_transfers *transfers = result;
    uint64_t id = 0;
    if (gn_http_number(&id, t->match.params[0]) == GN_OK) {
        for (size_t i = 0; i < transfers->len; i++) {
            if (transfers->items[i].id == id) {
                gn_rpc_respond(t, &transfers->items[i]);
                return;
            }
        }
    }
    gn_rpc_task_fail(t, GN_E_NOT_FOUND, "no such transfer");
}

static void begin_get(struct gn_rpc_task *t, void *request)
{
    if (t->lines)
        GN_RPC_CALL(t, transfer_watch, request, on_ended, gn_rpc_respond_part);
    else
        GN_RPC_CALL(t, transfers, NULL, on_listed, NULL);
}

const struct gn_rpc_route gn_rpc_transfers_routes[] = {
    {GN_HTTP_POST, "/v1/transfers", "startTransfer",
     "Start to download a file, a folder or a part of a folder by its link. Anyone who has the link can then fetch the "
     "content from this node too, unless the link is restricted",
     .op = GN_RPC_OP(fetch), .request = fetch_json, .response = gn_rpc_transfer_json, .status = 202,
     .part_name = "progress", .part = gn_rpc_transfer_json, .begin = begin_fetch},
    {GN_HTTP_GET, "/v1/transfers", "listTransfers",
     "List the running and recently finished downloads, and the running uploads", .right = GN_RPC_RIGHT_READ,
     GN_RPC_PLAIN(transfers, gn_json_none, transfers_json)},
    {GN_HTTP_GET, "/v1/transfers/{id}", "getTransfer", "Get or watch a download", .right = GN_RPC_RIGHT_READ,
     GN_RPC_PLAIN(transfer_watch, transfer_id_json, gn_rpc_transfer_json), .part_name = "progress",
     .part = gn_rpc_transfer_json, .begin = begin_get},
    {GN_HTTP_DELETE, "/v1/transfers/{id}", "cancelTransfer", "Cancel a download",
     GN_RPC_PLAIN(transfer_cancel, transfer_id_json, gn_rpc_transfer_json)},
    {.pattern = NULL},
};
