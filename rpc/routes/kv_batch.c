/* rpc/routes/kv_batch.c - the routes that write and read many keys of a replicated space in one request. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/os_clock.h"
#include "rpc/api/kv_batch.h"
#include "rpc/api/kv_prefix.h"
#include "rpc/json/kv_file.h"
#include "rpc/routes/common.h"
#include "rpc/routes/kv_batch.h"
#include "rpc/routes/kv_entries.h"

#define ABSENT UINT64_MAX /* Marks an absent number. No JSON integer can have this value. */

/* An operation as the client sends it. The slice of an absent field has a NULL pointer. */
struct operation {
    struct gn_slice key, value, value_base64;
    bool del;
    uint64_t if_version, ttl_s;
    uint64_t size; /* The value is the next `size` of the request's raw bytes. */
};

struct batch {
    struct gn_api_kv_batch_request base;
    const struct operation *operations;
    struct gn_slice raw;
    bool is_independent;
};

static GN_JSON_TABLE(operation_json, struct operation, NULL, GN_FIELD(key), GN_FIELD(value, GN_OPTIONAL),
                     GN_FIELD(value_base64, GN_OPTIONAL), GN_FIELD_AS("delete", del, GN_OPTIONAL),
                     GN_FIELD(if_version, GN_OPTIONAL, .default_number = ABSENT),
                     GN_FIELD(size, GN_OPTIONAL, .default_number = ABSENT), GN_FIELD_AS("ttl", ttl_s, GN_OPTIONAL));

static GN_JSON_TABLE(batch_json, struct batch, NULL, GN_FIELD_AS("space", base.space, GN_AS_PATH, .zero_word = "own"),
                     GN_FIELD_AS("wait", base.wait, GN_AS_QUERY), GN_FIELD_AS("timeout", base.timeout_s, GN_AS_QUERY),
                     GN_FIELD_AS("delete_missing", base.deletes_absent_keys, GN_AS_QUERY),
                     GN_FIELD_AS("independent", is_independent, GN_AS_QUERY), GN_FIELD(raw, GN_AS_BYTES),
                     GN_FIELD_LIST("operations", operations, base.len, operation_json, .max = GN_API_KV_BATCH_MAX));

static GN_JSON_TABLE(batch_result_json, struct gn_api_kv_batch_result, NULL, GN_FIELD_VALUES("versions", versions, len),
                     GN_FIELD(replicas));

/* Fills `out` from `in`. A base64 value is decoded to `*buffer`, which is then advanced. Returns an error message, or
 * NULL if the operation is valid. */
static const char *convert_operation(struct gn_api_kv_operation *out, uint8_t **buffer, struct gn_reader *raw,
                                     const struct operation *in)
{
    *out = (struct gn_api_kv_operation){.key = in->key,
                                        .value = in->value,
                                        .del = in->del,
                                        .cond = in->if_version == ABSENT ? GN_API_KV_ALWAYS : GN_API_KV_IF_VERSION,
                                        .version = in->if_version,
                                        .ttl_s = in->ttl_s};
    if ((in->value.data != NULL) + (in->value_base64.data != NULL) + (in->size != ABSENT) + in->del != 1)
        return "expected exactly one of \"value\", \"value_base64\", \"size\" and \"delete\": true";
    if (in->del && in->ttl_s)
        return "a deletion cannot have a \"ttl\"";
    if (in->size != ABSENT && in->size > gn_reader_left(raw))
        return "\"size\" exceeds the bytes that follow the line of JSON in a body of type " GN_RPC_BYTES;
    if (in->size != ABSENT)
        out->value = gn_reader_take(raw, (size_t)in->size);
    if (!in->value_base64.data)
        return NULL;
    out->value.data = *buffer;
    if (gn_base64_decode(*buffer, &out->value.len, in->value_base64))
        return "invalid \"value_base64\": expected standard base64 with padding";
    *buffer += out->value.len;
    return NULL;
}

static void begin_batch(struct gn_rpc_task *t, void *request)
{
    struct batch *req = request;
    char detail[GN_API_DETAIL_MAX];
    const char *problem = NULL;
    struct gn_reader raw;
    gn_reader_init(&raw, req->raw);
    size_t size = req->base.len * sizeof(struct gn_api_kv_operation) + 1U, i = 0;
    for (size_t k = 0; k < req->base.len; k++)
        size += req->operations[k].value_base64.len;
    struct gn_api_kv_operation *items = malloc(size);
    if (!items) {
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    for (uint8_t *buffer = (uint8_t *)(items + req->base.len); i < req->base.len && !problem; i++)
        problem = convert_operation(&items[i], &buffer, &raw, &req->operations[i]);
    req->base.items = items;
    req->base.is_whole = !req->is_independent;
    if (problem) {
        (void)snprintf(detail, sizeof detail, "operations[%zu]: %s", i - 1U, problem);
        gn_rpc_task_fail(t, GN_E_INVALID, detail);
    } else if (gn_reader_left(&raw) > 0) {
        gn_rpc_task_fail(t, GN_E_INVALID, "more bytes follow the line of JSON than the fields \"size\" describe");
    } else {
        GN_RPC_CALL(t, kv_batch, &req->base, gn_rpc_respond, NULL);
    }
    free(items);
}

static GN_JSON_TABLE(import_json, struct gn_slice, NULL, GN_FIELD_SELF("text"));
static GN_JSON_TABLE(parsed_json, struct batch, NULL, GN_FIELD_LIST("operations", operations, base.len, operation_json),
                     GN_FIELD_COMPUTED("warnings", GN_TYPE_STRING, .list = true));

static void begin_parsing(struct gn_rpc_task *t, void *request)
{
    char why[GN_API_DETAIL_MAX] = "";
    const struct gn_slice *text = request;
    if (memchr(text->data, '\r', text->len)) {
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid field \"text\": expected LF line endings, got a CR");
        return;
    }
    json_t *batch = gn_kv_file_batch(why, *text, gn_os_clock_wall());
    if (batch)
        gn_rpc_task_json(t, 200, batch, NULL, 0);
    else
        gn_rpc_task_fail(t, GN_E_INVALID, why);
}

json_t *gn_rpc_write_base64(const void *member)
{
    const struct gn_slice *value = member;
    char *text = malloc(GN_BASE64_SIZE(value->len));
    if (!text)
        return NULL;
    gn_base64_encode(text, *value);
    json_t *string = json_string_nocheck(text);
    free(text);
    return string;
}

static GN_JSON_TABLE(page_request_json, struct gn_rpc_kv_list_request, NULL,
                     GN_FIELD_AS("space", base.space, GN_AS_PATH), GN_RPC_KV_LIST_FIELDS);

static GN_JSON_TABLE(pair_json, struct gn_api_kv_pair, NULL, GN_FIELD(key),
                     GN_FIELD_AS("value_base64", value, .write = gn_rpc_write_base64), GN_FIELD(version),
                     GN_FIELD(expires), GN_RPC_DELETED_FIELD, GN_RPC_WRITER_FIELDS);

struct listing {
    struct gn_api_kv_page page;
    struct gn_api_replica_state state;
};

static GN_JSON_TABLE(listing_json, struct listing, NULL, GN_FIELD_LIST("entries", page.items, page.len, pair_json),
                     GN_FIELD_AS("more", page.more), GN_RPC_SNAPSHOT_FIELD, GN_RPC_REPLICA_FIELDS(state));

static GN_JSON_TABLE(prefix_json, struct gn_api_kv_prefix, NULL, GN_FIELD(space, GN_AS_PATH, .zero_word = "own"),
                     GN_FIELD(prefix, GN_AS_QUERY, .max = GN_API_KV_KEY_MAX), GN_FIELD(wait, GN_AS_QUERY),
                     GN_FIELD_AS("timeout", timeout_s, GN_AS_QUERY));

static GN_JSON_TABLE(deleted_json, struct gn_api_kv_deleted, NULL, GN_FIELD(deleted));

const struct gn_rpc_route gn_rpc_kv_batch_routes[] = {
    {GN_HTTP_POST, "/v1/kv/{space}", "writeBatch",
     "Write and delete several keys in one commit, all or nothing. Only members can read the keys, unless the space is "
     "public",
     .right = GN_RPC_RIGHT_SPACE_WRITE, .op = GN_RPC_OP(kv_batch), .request = batch_json,
     .json_max = GN_API_KV_BATCH_BYTES, .accepts_raw_values = true, .response = batch_result_json,
     .begin = begin_batch},
    {GN_HTTP_POST, "/v1/import/parse", "parseImport",
     "Convert an import file to the operations of a batch, and write nothing", .request = import_json,
     .json_max = GN_API_KV_BATCH_BYTES, .response = parsed_json, .begin = begin_parsing},
    {GN_HTTP_GET, "/v1/spaces/{space}/entries", "listEntries", "List the keys of a replicated space with their values",
     .right = GN_RPC_RIGHT_SPACE_READ, .op = GN_RPC_OP(kv_page), .request = page_request_json, .response = listing_json,
     .begin = gn_rpc_kv_entries_list_values},
    {GN_HTTP_DELETE, "/v1/kv/{space}", "deletePrefix", "Delete all keys that start with a prefix",
     .right = GN_RPC_RIGHT_SPACE_WRITE, GN_RPC_PLAIN(kv_del_prefix, prefix_json, deleted_json)},
    {.pattern = NULL},
};
