/* rpc/routes/records.c - routes that store, read and republish DHT records. */
#include <inttypes.h>
#include <stdio.h>

#include "base/hex.h"
#include "rpc/routes/common.h"
#include "rpc/server/precondition.h"

#define SALT_MAX 64U

static GN_JSON_TABLE(put_json, struct gn_api_record_put_request, NULL, GN_FIELD_AS("ttl", ttl_s, GN_AS_QUERY),
                     GN_FIELD(salt, GN_AS_QUERY, .max = SALT_MAX), GN_FIELD(wait, GN_AS_QUERY),
                     GN_RPC_HEADER("If-Match"), GN_RPC_HEADER("If-None-Match"), GN_FIELD(value, GN_AS_BYTES));

static json_t *write_readers(const void *object)
{
    (void)object;
    return json_string("network");
}

static GN_JSON_TABLE(stored_json, struct gn_api_stored, NULL, GN_FIELD(key), GN_FIELD(seq), GN_FIELD(expires),
                     GN_FIELD(replicas), GN_FIELD_COMPUTED("readable_by", GN_TYPE_STRING, .write = write_readers));

static GN_JSON_TABLE(key_json, struct gn_id, NULL, GN_FIELD_SELF("key", GN_AS_PATH));

static GN_JSON_TABLE(republish_json, struct gn_api_republish, NULL, GN_FIELD_AS("timeout", timeout_s, GN_AS_QUERY));

static GN_JSON_TABLE(republished_json, struct gn_api_republished, NULL, GN_FIELD(published), GN_FIELD(failed),
                     GN_FIELD(copies), GN_FIELD(copies_min), GN_FIELD_AS("took_ms", took_us, GN_AS_MS));

static void on_stored(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_stored *s = result;
    char location[80];
    char key[GN_ID_TEXT_LEN + 1];
    gn_id_print(key, &s->key);
    (void)snprintf(location, sizeof location, "/v1/records/%s", key);
    const struct gn_http_header header = gn_http_header_of("Location", location);
    gn_rpc_task_json(t, 201, gn_json_write(stored_json, s), &header, 1);
}

static void begin_put(struct gn_rpc_task *t, void *request)
{
    struct gn_api_record_put_request *req = request;
    enum gn_api_kv_if cond;
    const enum gn_err err = gn_precondition_read(&cond, &req->seq, t->x->request.headers);
    req->is_mutable = req->salt.len > 0;
    req->has_seq = cond != GN_API_KV_ALWAYS; /* If-None-Match: * expects the sequence number 0. */
    if (err || cond == GN_API_KV_IF_EXISTS)
        gn_rpc_task_fail(t, GN_E_INVALID,
                         "invalid precondition: expected either If-Match: \"SEQ\" or If-None-Match: *");
    else if (req->has_seq && !req->is_mutable)
        gn_rpc_task_fail(
            t, GN_E_INVALID,
            "a precondition applies only to a mutable record, which requires the query parameter \"salt\"");
    else
        gn_rpc_request_run(t, req, false);
}

static void on_record(struct gn_rpc_task *t, const void *result)
{
    const struct gn_api_record *r = result;
    struct gn_http_header headers[6];
    char expires[24];
    char seq[24];
    char etag[GN_ID_TEXT_LEN + 3];
    char owner[GN_ID_TEXT_LEN + 1];
    char salt[2 * SALT_MAX + 1] = "";
    size_t n = 0;
    (void)snprintf(expires, sizeof expires, "%" PRIu64, r->expires);
    (void)snprintf(seq, sizeof seq, "%" PRIu64, r->seq);
    headers[n++] = gn_http_header_of("X-Ghost-Kind", r->is_mutable ? "mutable" : "immutable");
    headers[n++] = gn_http_header_of("X-Ghost-Expires", expires);
    if (r->is_mutable) {
        gn_id_print(owner, &r->owner);
        if (r->salt.len <= SALT_MAX)
            gn_hex_encode(salt, sizeof salt, r->salt.data, r->salt.len);
        (void)snprintf(etag, sizeof etag, "\"%s\"", seq);
        headers[n++] = gn_http_header_of("X-Ghost-Owner", owner);
        headers[n++] = gn_http_header_of("X-Ghost-Seq", seq);
        headers[n++] = gn_http_header_of("X-Ghost-Salt", salt);
    } else {
        struct gn_id key;
        if (!t->x || gn_id_parse(&key, (const char *)t->match.params[0].data, t->match.params[0].len))
            return;
        gn_id_print(owner, &key);
        (void)snprintf(etag, sizeof etag, "\"%s\"", owner);
    }
    headers[n++] = gn_http_header_of("ETag", etag);
    gn_rpc_task_bytes(t, 200, r->value, headers, n);
}

const struct gn_rpc_route gn_rpc_records_routes[] = {
    {GN_HTTP_POST, "/v1/dht/republish", "republishRecords", "Republish all records of this node now",
     GN_RPC_PLAIN(dht_republish, republish_json, republished_json)},
    {GN_HTTP_POST, "/v1/records", "putRecord",
     "Store a value under its hash or, with a salt, as a mutable record that this node signs. Any node of the "
     "network can read the value",
     GN_RPC_PLAIN(record_put, put_json, stored_json), .status = 201, .begin = begin_put, .on_result = on_stored},
    {GN_HTTP_GET, "/v1/records/{key}", "getRecord", "Get the value of a record", .right = GN_RPC_RIGHT_READ,
     .op = GN_RPC_OP(record_get), .request = key_json, .media = GN_RPC_BYTES, .on_result = on_record},
    {.pattern = NULL},
};
