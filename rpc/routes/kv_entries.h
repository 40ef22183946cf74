/* rpc/routes/kv_entries.h - describes the writers of keys, and prints listings of keys. */
#ifndef GN_RPC_ROUTES_KV_ENTRIES_H
#define GN_RPC_ROUTES_KV_ENTRIES_H

#include "rpc/api/kv_batch.h"
#include "rpc/routes/common.h"

/* Documents the fields that each entry of a listing has for its writer. */
#define GN_RPC_WRITER_FIELDS \
    GN_FIELD_COMPUTED("writer", GN_TYPE_ID, GN_NULLABLE), \
        GN_FIELD_COMPUTED("writer_name", GN_TYPE_STRING, GN_NULLABLE), \
        GN_FIELD_COMPUTED("written_ms", GN_TYPE_UINT, GN_NULLABLE)

#define GN_RPC_WRITER_HEADERS_MAX 3U

/* The text of the headers that describe a value's writer. */
struct gn_rpc_writer_text {
    char id[GN_ID_TEXT_LEN + 1U], name[3U * GN_API_NAME_MAX + 1U], written_ms[24];
};

/* Fills `out` with the headers for the known facts about the writer of `value`, and returns their number. The headers
 * point into `text`. */
size_t gn_rpc_kv_entries_writer_headers(const struct gn_rpc_task *t,
                                        struct gn_http_header out[GN_RPC_WRITER_HEADERS_MAX],
                                        struct gn_rpc_writer_text *text, const struct gn_api_kv_value *value);

/* These two functions respond with a struct gn_api_kv_entries and with a struct gn_api_kv_page. */
void gn_rpc_kv_entries_respond_keys(struct gn_rpc_task *t, const void *result);
void gn_rpc_kv_entries_respond_values(struct gn_rpc_task *t, const void *result);

#endif
