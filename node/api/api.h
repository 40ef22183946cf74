/* node/api/api.h - what the control API asks of this node: the answers behind rpc/api/api.h, a file for each subject.
 *
 * Life: plain calls; those with a call finish it as rpc/api/api.h says. Threads: the loop's. Purity: none.
 */
#ifndef GN_NODE_API_API_H
#define GN_NODE_API_API_H

#include "node/limits/limits.h"
#include "node/state.h"
#include "node/system/checks.h"
#include "node/traversal/nat.h"
#include "node/traversal/traversal.h"

extern const struct gn_api_ops gn_node_api_ops; /* table.c */

/* ---- events.c ---- */

/* Creates n->events, which the node closes. Returns GN_E_NO_MEMORY or GN_E_SYSTEM on failure. */
GN_MUST_CHECK enum gn_err gn_api_open_events(struct gn_node *n);
void gn_api_events(void *node, struct gn_api_call *call);
void gn_api_history(void *node, struct gn_api_call *call);

/* ---- self.c ---- */

void gn_api_node_info(void *node, struct gn_api_call *call);
void gn_api_reload(void *node, struct gn_api_call *call);
void gn_api_backup(void *node, struct gn_api_call *call);
void gn_api_config(void *node, struct gn_api_call *call);
void gn_api_nat(void *node, struct gn_api_call *call);
void gn_api_stop(void *node, struct gn_api_call *call);

/* ---- limits.c ---- */

void gn_api_limits(void *node, struct gn_api_call *call);
void gn_api_limit_set(void *node, struct gn_api_call *call, const struct gn_api_limit_set *req);
bool gn_api_ready(void *node);
void gn_api_metrics(void *node, gn_api_metric_fn emit, void *data);

/* ---- nat.c ---- */

struct gn_api_ways {
    struct gn_traversal_status reach;
    struct gn_traversal_nat_report nat;
    struct gn_addr observed;
};
/* "public", "relayed", "private", "unproved", "behind-nat", "unknown" */
const char *gn_api_reachability(struct gn_node *n);
/* The same, with its reasons. */
const char *gn_api_judge_reachability(struct gn_node *n, struct gn_machine_report *r);
/* What would let others reach this node directly. A literal. */
const char *gn_api_reach_advice(const struct gn_node *n);
/* Fills all of `out` but its checks, which go into r. It borrows from w. */
void gn_api_describe_ways(struct gn_node *n, struct gn_api_nat *out, struct gn_api_ways *w,
                          struct gn_machine_report *r);

/* ---- peers.c ---- */

/* All peers of the table; free it. NULL: none, or no memory (*len tells how many there are). */
struct gn_peer_info *gn_api_table_peers(struct gn_node *n, size_t *len);
/* Those of the table and those that are connected; free it. NULL: none, or no memory (*len tells). */
struct gn_api_peer *gn_api_list_peers(struct gn_node *n, size_t *len);
struct gn_link_info;
struct gn_api_peer gn_api_linked_peer(struct gn_node *n, const struct gn_link_info *link, gn_time_us now);
/* Where the routing table has it. False: it has not. */
bool gn_api_find_peer(struct gn_node *n, struct gn_contact *out, const struct gn_id *id);
void gn_api_peers(void *node, struct gn_api_call *call);
void gn_api_peer_connect(void *node, struct gn_api_call *call, const struct gn_api_connect *req);
void gn_api_peer_forget(void *node, struct gn_api_call *call, const struct gn_id *id);
void gn_api_peer_ping(void *node, struct gn_api_call *call, const struct gn_id *id);

/* ---- connect.c ---- */

void gn_api_reach(void *node, struct gn_api_call *call, const struct gn_api_reach *req);

/* ---- dht.c ---- */

void gn_api_dht_find(void *node, struct gn_api_call *call, const struct gn_api_find *req);
void gn_api_dht_republish(void *node, struct gn_api_call *call, const struct gn_api_republish *req);

/* ---- record.c ---- */

void gn_api_record_put(void *node, struct gn_api_call *call, const struct gn_api_record_put *req);
void gn_api_record_get(void *node, struct gn_api_call *call, const struct gn_id *key);
void gn_api_kv_get(void *node, struct gn_api_call *call, const struct gn_api_kv_key *req);
void gn_api_kv_put(void *node, struct gn_api_call *call, const struct gn_api_kv_write *req);
void gn_api_kv_del(void *node, struct gn_api_call *call, const struct gn_api_kv_write *req);
void gn_api_kv_list(void *node, struct gn_api_call *call, const struct gn_api_kv_list *req);

/* ---- space.c ---- */

void gn_api_spaces(void *node, struct gn_api_call *call);
void gn_api_space_new(void *node, struct gn_api_call *call, const struct gn_api_space_new *req);
void gn_api_space_join(void *node, struct gn_api_call *call, const struct gn_api_space_join *req);
void gn_api_space_export(void *node, struct gn_api_call *call, const struct gn_api_space_export *req);
void gn_api_space_writers(void *node, struct gn_api_call *call, const struct gn_id *space);
void gn_api_space_revoke(void *node, struct gn_api_call *call, const struct gn_api_space_revoke *req);
void gn_api_space_leave(void *node, struct gn_api_call *call, const struct gn_id *space);
void gn_api_kv_watch(void *node, struct gn_api_call *call, const struct gn_api_kv_watch *req);

/* ---- files.c ---- */

void gn_api_share(void *node, struct gn_api_call *call, const struct gn_api_share *req);
void gn_api_upload_open(void *node, struct gn_api_call *call, const struct gn_api_share *req);
void gn_api_upload_write(void *node, struct gn_api_call *call, const struct gn_api_chunk *req);
void gn_api_upload_commit(void *node, struct gn_api_call *call, const struct gn_api_handle *req);
void gn_api_upload_abort(void *node, uint64_t handle);
void gn_api_files(void *node, struct gn_api_call *call);
void gn_api_file_pin(void *node, struct gn_api_call *call, const struct gn_api_pin *req);
void gn_api_files_clean(void *node, struct gn_api_call *call, const struct gn_api_clean *req);
void gn_api_file_set_public(void *node, struct gn_api_call *call, const struct gn_api_set_public *req);
void gn_api_path_stat(void *node, struct gn_api_call *call, const char *path);
void gn_api_files_check(void *node, struct gn_api_call *call, const struct gn_api_check_files *req);
void gn_api_unshare(void *node, struct gn_api_call *call, const struct gn_id *root);
void gn_api_file_open(void *node, struct gn_api_call *call, const struct gn_id *root);
void gn_api_file_read(void *node, struct gn_api_call *call, const struct gn_api_read *req);
void gn_api_file_close(void *node, uint64_t handle);
void gn_api_fetch(void *node, struct gn_api_call *call, const struct gn_api_fetch *req);
void gn_api_transfers(void *node, struct gn_api_call *call);
void gn_api_transfer_watch(void *node, struct gn_api_call *call, uint64_t id);
void gn_api_transfer_cancel(void *node, struct gn_api_call *call, uint64_t id);

/* ---- topics.c ---- */

void gn_api_topics(void *node, struct gn_api_call *call);
void gn_api_topic_publish(void *node, struct gn_api_call *call, const struct gn_api_publish *req);
void gn_api_topic_subscribe(void *node, struct gn_api_call *call, const struct gn_slice *topic);
enum gn_err gn_api_topic_say(void *node, struct gn_api_call *subscription, struct gn_slice data);

#endif
