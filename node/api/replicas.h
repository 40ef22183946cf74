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
/* Finds this node or a member of `list`. `text` is an id, a name, the start of an id, a host name, or "self". A
 * complete id need not be in the list. Returns GN_E_NOT_FOUND, or GN_E_INVALID if several members match. */
GN_MUST_CHECK enum gn_err gn_api_resolve_member(const struct gn_node *n, struct gn_id *id, char why[GN_API_DETAIL_MAX],
                                                const struct gn_api_members *list, const char *text);
/* Returns true if `text` names a valid write ticket of the space, but no member that this node knows. */
bool gn_api_is_unmet_member(const struct gn_node *n, const struct gn_id *space, const char *text);
/* Finds a space of this node by its id, its local name or GN_API_DEFAULT_SPACE. A synced folder is not found. */
bool gn_api_find_space(const struct gn_node *n, struct gn_id *out, const char *text);
bool gn_api_member_is_down(const struct gn_api_member *m);
void gn_api_replicas_emit(struct gn_node *n, gn_api_metric_fn emit, void *data);

#endif
