/* node/access/removal.h - the operation that ends all permissions of one device (docs/design/access.md). */
#ifndef GN_NODE_ACCESS_REMOVAL_H
#define GN_NODE_ACCESS_REMOVAL_H

#include "rpc/api/access.h"

/* Finishes `call` with a struct gn_api_removal, also if steps have failed. Cancelling the call stops no step. */
void gn_api_access_remove(void *node, struct gn_api_call *call, const struct gn_api_access_remove *req);
/* Fails with GN_E_NOT_FOUND if the device is not removed. */
void gn_api_access_readmit(void *node, struct gn_api_call *call, const struct gn_id *peer);

#endif
