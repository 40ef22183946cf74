/* rpc/routes/kv_entries.h - describes the writers of keys, and prints listings of keys. */
#ifndef GN_RPC_ROUTES_KV_ENTRIES_H
#define GN_RPC_ROUTES_KV_ENTRIES_H

#include "rpc/api/kv_batch.h"
#include "rpc/routes/common.h"
#include "transport/http/http.h"

struct gn_rpc_kv_list_request {
    struct gn_api_kv_list_request base;
    bool writers; /* The writers double the size of a listing, so a client must request them. */
    bool hosts;   /* Requests the writers together with their machines, which are as large again. */
};

/* The query parameters of a listing. */
#define GN_RPC_KV_LIST_FIELDS \
    GN_FIELD_AS("prefix", base.prefix, GN_AS_QUERY, .max = GN_API_KV_KEY_MAX), \
        GN_FIELD_AS("after", base.after, GN_AS_QUERY, .max = GN_API_KV_KEY_MAX), \
        GN_FIELD_AS("limit", base.limit, GN_AS_QUERY, .default_number = GN_RPC_KV_LIST_MAX, \
                    .check = gn_rpc_kv_entries_check_limit), \
        GN_FIELD_AS("changed_after", base.changed_after, GN_AS_QUERY), GN_FIELD(writers, GN_AS_QUERY), \
        GN_FIELD(hosts, GN_AS_QUERY)
#define GN_RPC_KV_LIST_MAX 1000U
const char *gn_rpc_kv_entries_check_limit(const void *member);

/* These two macros document the field that an entry has in a page of changes, and the field that a replica's page has.
 */
#define GN_RPC_DELETED_FIELD GN_FIELD_COMPUTED("deleted", GN_TYPE_BOOL, GN_OPTIONAL)
#define GN_RPC_SNAPSHOT_FIELD GN_FIELD_COMPUTED("snapshot_at", GN_TYPE_UINT, GN_NULLABLE, GN_OPTIONAL)

/* Documents the fields that name the machine of a write. */
#define GN_RPC_MACHINE_FIELDS \
    GN_FIELD_COMPUTED("node", GN_TYPE_ID, GN_NULLABLE, GN_OPTIONAL), \
        GN_FIELD_COMPUTED("host", GN_TYPE_STRING, GN_NULLABLE, GN_OPTIONAL)
/* Adds those fields to `object`, which may be NULL, for an author of the space in the request's path. */
void gn_rpc_kv_entries_add_machine(const struct gn_rpc_task *t, json_t *object, uint64_t author);

/* The facts about a write that a client has requested. Each level includes the previous one. */
enum gn_rpc_origin { GN_RPC_ORIGIN_NONE, GN_RPC_ORIGIN_WRITER, GN_RPC_ORIGIN_MACHINE };

/* Documents the fields that each entry of a listing has for its writer. */
#define GN_RPC_WRITER_FIELDS \
    GN_FIELD_COMPUTED("writer", GN_TYPE_ID, GN_NULLABLE, GN_OPTIONAL), \
        GN_FIELD_COMPUTED("writer_name", GN_TYPE_STRING, GN_NULLABLE, GN_OPTIONAL), \
        GN_FIELD_COMPUTED("written_ms", GN_TYPE_UINT, GN_NULLABLE, GN_OPTIONAL), GN_RPC_MACHINE_FIELDS

#define GN_RPC_WRITER_HEADERS_MAX 5U

/* The text of the headers that describe a value's writer. */
struct gn_rpc_writer_text {
    char id[GN_ID_TEXT_LEN + 1U], name[3U * GN_API_NAME_MAX + 1U], written_ms[GN_HTTP_DIGITS];
    char node[GN_ID_TEXT_LEN + 1U];
    struct gn_api_machine machine;
};

/* Fills `out` with the headers for the known facts about the writer of `value`, and returns their number. The headers
 * point into `text`. */
size_t gn_rpc_kv_entries_writer_headers(const struct gn_rpc_task *t,
                                        struct gn_http_header out[GN_RPC_WRITER_HEADERS_MAX],
                                        struct gn_rpc_writer_text *text, const struct gn_api_kv_value *value,
                                        enum gn_rpc_origin origin);

/* These two functions serve a struct gn_rpc_kv_list_request, without values and with values. */
void gn_rpc_kv_entries_list_keys(struct gn_rpc_task *t, void *request);
void gn_rpc_kv_entries_list_values(struct gn_rpc_task *t, void *request);

#endif
