/* node/api/rekey.h - the state of the rekeys of all spaces and folders. */
#ifndef GN_NODE_API_REKEY_H
#define GN_NODE_API_REKEY_H

#include "node/api/replicas.h"
#include "rpc/api/rekey.h"

/* `kind` is "space" or "folder". */
typedef void (*gn_api_rekey_visit_fn)(void *data, const char *kind, const struct gn_api_rekey_report *report);
/* Passes the report of each space and folder to `visit`. Returns an error if a report was skipped. */
enum gn_err gn_api_rekey_visit(const struct gn_node *n, gn_api_rekey_visit_fn visit, void *data);

/* Returns true unless the member is locked out. A removed id counts if it has proved the key of a later ticket. */
bool gn_api_rekey_has_access(const struct gn_node *n, const struct gn_id *space, const struct gn_api_rekey_member *m);

#endif
