/* rpc/server/route.h - the routes of the API: a table with what each takes and answers, and one begin function each.
 *
 * Life: constants. Threads: the loop's thread. Purity: pure.
 *
 * The server dispatches by this table, and /openapi.json is made from it: a new route is one row in routes/table.c.
 */
#ifndef GN_RPC_SERVER_ROUTE_H
#define GN_RPC_SERVER_ROUTE_H

#include "rpc/server/task.h"

enum gn_rpc_body {
    GN_RPC_BODY_NONE,  /* `begin` is called with the head; a body is ignored */
    GN_RPC_BODY_JSON,  /* `begin` gets the body: application/json, at most 64 KiB */
    GN_RPC_BODY_BYTES, /* `begin` gets the body: application/octet-stream, at most body_max */
    GN_RPC_BODY_OWN,   /* `begin` is called with the head and takes the body itself */
};

enum gn_rpc_right {
    GN_RPC_RIGHT_TOKEN, /* on TCP: the token, or a pass that a browser got for it (rpc/server/session.h) */
    GN_RPC_RIGHT_LOGIN, /* or the pass of a login link */
    GN_RPC_RIGHT_NONE,
};

struct gn_rpc_route {
    enum gn_http_method method;
    const char *pattern;
    enum gn_rpc_body body;
    enum gn_rpc_right right;
    void (*begin)(struct gn_rpc_task *t, struct gn_slice body);
    /* For the description; the notation of types is that of rpc/json/schema.h. */
    const char *summary;
    const char *query;   /* members of the query, those that begin with @ are request fields; NULL: none */
    const char *request; /* type of the body; "bytes"; "bytes or TYPE"; NULL: none */
    unsigned status;     /* when all is well */
    const char *answer;  /* type of the answer; "bytes", "text", "html", "file"; NULL: none */
    const char *line;    /* type of a line of the answer as application/x-ndjson; NULL: there is no such answer */
};

extern const struct gn_rpc_route gn_rpc_routes[];
extern const size_t gn_rpc_routes_len;
#define GN_RPC_ROUTES_MAX 64U

/* routes/node.c */
void gn_rpc_route_node(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_stop(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_reload(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_backup(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_config(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_nat(struct gn_rpc_task *t, struct gn_slice body);
/* routes/limits.c */
void gn_rpc_route_limits(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_limit_set(struct gn_rpc_task *t, struct gn_slice body);
/* routes/metrics.c */
void gn_rpc_route_metrics(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_healthz(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_readyz(struct gn_rpc_task *t, struct gn_slice body);
/* routes/events.c */
void gn_rpc_route_events(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_history(struct gn_rpc_task *t, struct gn_slice body);
/* routes/peers.c */
void gn_rpc_route_peers(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_peer_connect(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_peer_forget(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_peer_ping(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_reach(struct gn_rpc_task *t, struct gn_slice body);
/* routes/find.c, routes/records.c */
void gn_rpc_route_find(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_republish(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_record_put(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_record_get(struct gn_rpc_task *t, struct gn_slice body);
/* routes/kv.c */
void gn_rpc_route_kv_list(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_kv_get(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_kv_put(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_kv_del(struct gn_rpc_task *t, struct gn_slice body);
/* routes/watch.c; called by kv_get */
void gn_rpc_route_kv_watch(struct gn_rpc_task *t);
/* routes/spaces.c */
void gn_rpc_route_spaces(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_space_add(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_space_leave(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_space_export(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_space_writers(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_space_revoke(struct gn_rpc_task *t, struct gn_slice body);
/* routes/files.c */
void gn_rpc_route_files_post(struct gn_rpc_task *t, struct gn_slice body); /* a path to share, or the bytes */
void gn_rpc_route_files(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_unshare(struct gn_rpc_task *t, struct gn_slice body);
/* routes/storage.c */
void gn_rpc_route_pin(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_set_public(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_clean(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_check_files(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_path_stat(struct gn_rpc_task *t, struct gn_slice body);
/* routes/topics.c */
void gn_rpc_route_topics(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_topic_publish(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_topic_subscribe(struct gn_rpc_task *t, struct gn_slice body);
/* routes/upload.c, routes/download.c */
void gn_rpc_route_upload(struct gn_rpc_task *t);
void gn_rpc_route_download(struct gn_rpc_task *t, struct gn_slice body);
/* routes/transfers.c */
void gn_rpc_route_fetch(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_transfers(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_transfer(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_transfer_cancel(struct gn_rpc_task *t, struct gn_slice body);
/* routes/passes.c */
void gn_rpc_route_passes(struct gn_rpc_task *t, struct gn_slice body);
/* routes/dashboard.c */
void gn_rpc_route_dashboard(struct gn_rpc_task *t, struct gn_slice body);
void gn_rpc_route_dashboard_file(struct gn_rpc_task *t, struct gn_slice body);
/* openapi.c */
void gn_rpc_route_openapi(struct gn_rpc_task *t, struct gn_slice body);

/* Parts of answers that several routes share. They give; NULL: out of memory. */
json_t *gn_rpc_route_file_json(const struct gn_api_file *f);
json_t *gn_rpc_route_peer_json(const struct gn_api_peer *p);
json_t *gn_rpc_route_hop_json(const struct gn_api_hop *h);
json_t *gn_rpc_route_transfer_json(const struct gn_api_transfer *t);
/* A path of this machine, NULL: null. One that is no UTF-8, or has control characters, is shown with them (and '%') as
 * %XX. */
json_t *gn_rpc_route_path_json(const char *path);
#define GN_RPC_PATH_MAX 4097U
/* A path from a request, which may be NULL. `escaped`: its %XX are bytes; then *path is `out` afterwards. INVALID,
 * LIMIT. */
GN_MUST_CHECK enum gn_err gn_rpc_route_path_read(char out[GN_RPC_PATH_MAX], const char **path, bool escaped);
json_t *gn_rpc_route_contact_json(const struct gn_contact *c); /* {id, address} */
json_t *gn_rpc_route_contacts_json(const struct gn_contact *contacts, size_t len);

#endif
