/* node/api/replicas.h - describes the node's replicas and their members. */
#ifndef GN_NODE_API_REPLICAS_H
#define GN_NODE_API_REPLICAS_H

#include "node/api/api.h"
#include "rpc/api/replicas.h"

/* Works like gn_spaces_replicas, and adds the local names. */
struct gn_api_replica *gn_api_list_replicas(const struct gn_node *n, size_t *len);
/* Fills `out` with the members of a space of this node, and their names. The caller frees out->items. Returns false if
 * there is no memory. */
bool gn_api_list_members(const struct gn_node *n, struct gn_api_members *out, const struct gn_id *space);
bool gn_api_member_is_down(const struct gn_api_member *m);
void gn_api_replicas_emit(struct gn_node *n, gn_api_metric_fn emit, void *data);

#endif
