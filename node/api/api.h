/* node/api/api.h - the node's implementation of the operations in rpc/api/ops.h.
 *
 * Each source file in this folder implements one subject and defines a struct gn_api_ops for it. An operation needs a
 * declaration here only if other code calls it directly. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_API_API_H
#define GN_NODE_API_API_H

#include "node/limits/limits.h"
#include "node/state.h"
#include "node/system/checks.h"
#include "node/traversal/nat.h"
#include "node/traversal/traversal.h"

struct gn_link_info;
struct gn_record;
struct gn_space_reader;

extern const struct gn_api_service gn_api_services[];

/* Creates n->events, which the node closes. Returns GN_E_NO_MEMORY or GN_E_SYSTEM on failure. */
GN_MUST_CHECK enum gn_err gn_api_open_events(struct gn_node *n);

/* Returns the node's file service, or NULL after that service has closed. */
void *gn_api_files_of(void *node);

/* Looks up the mutable record with the owner and salt of `r` in the DHT, and finishes `call` with a struct
 * gn_api_kv_value. `reader` decrypts the value and may be NULL. This function takes ownership of `reader`. */
void gn_api_record_get_value(struct gn_node *n, struct gn_api_call *call, struct gn_record *r,
                             struct gn_space_reader *reader);

/* ---- Peers ---- */

/* Returns the peers in the routing table as an array that the caller frees. If the result is NULL and `*len` is not 0,
 * memory has run out. */
struct gn_peer_info *gn_api_table_peers(struct gn_node *n, size_t *len);
/* Works like gn_api_table_peers, but also lists connected peers that are not in the routing table. */
struct gn_api_peer *gn_api_list_peers(struct gn_node *n, size_t *len);
/* Describes a peer using only the information from its connection. This is needed for DHT clients and unreachable
 * nodes, which are never in the routing table. */
struct gn_api_peer gn_api_linked_peer(struct gn_node *n, const struct gn_link_info *link, gn_time_us now);
/* Copies the routing table's contact for `id` to `out`. Returns false if the table has no such contact. */
bool gn_api_find_peer(struct gn_node *n, struct gn_contact *out, const struct gn_id *id);

/* ---- Operations that are also called directly ---- */

void gn_api_node_info(void *node, struct gn_api_call *call);
void gn_api_peer_connect(void *node, struct gn_api_call *call, const struct gn_api_connect *req);
void gn_api_put_record(void *node, struct gn_api_call *call, const struct gn_api_record_put_request *req);
void gn_api_record_get(void *node, struct gn_api_call *call, const struct gn_id *key);
/* Stores a key or, if `tombstone` is true, deletes the key. */
void gn_api_kv_write(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                     bool tombstone);
/* Works like gn_api_kv_write, for a held key. The condition is checked only on this node, because a
 * compare-and-set in the DHT fails when the nodes that are responsible for the key have changed. */
void gn_api_kv_write_held(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                          bool tombstone);
void gn_api_kv_list_keys(void *node, struct gn_api_call *call, const struct gn_api_kv_list_request *req);
/* Returns true if node/spaces serves the keys of `space`. The keys of any other id are records in the DHT. */
bool gn_api_is_replicated(const struct gn_node *n, const struct gn_id *space);
void gn_api_export_ticket(void *node, struct gn_api_call *call, const struct gn_api_space_export_request *req);
/* Works like gn_api_kv_list_keys, but fails if the replica has never synced and is not used offline. */
void gn_api_kv_list_complete(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_list_request *req);
/* Joins the space of a ticket or invitation, and adopts the ticket's name for the space if that name is free. */
void gn_api_join_unnamed(struct gn_node *n, struct gn_api_call *call, const char *ticket);
void gn_api_list_transfers(void *node, struct gn_api_call *call);
void gn_api_topic_publish(void *node, struct gn_api_call *call, const struct gn_api_publish *req);
void gn_api_topic_subscribe(void *node, struct gn_api_call *call, const struct gn_slice *topic);

/* ---- Operations that libghostnet.so.1 exports, and that therefore cannot be static ---- */

void gn_api_limits(void *node, struct gn_api_call *call);
void gn_api_history(void *node, struct gn_api_call *call);
void gn_api_peers(void *node, struct gn_api_call *call);
void gn_api_spaces(void *node, struct gn_api_call *call);
void gn_api_topics(void *node, struct gn_api_call *call);

#endif
