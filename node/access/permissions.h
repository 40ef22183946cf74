/* node/access/permissions.h - collects all permissions of a node from the modules that enforce them. */
#ifndef GN_NODE_ACCESS_PERMISSIONS_H
#define GN_NODE_ACCESS_PERMISSIONS_H

#include "base/buffer.h"
#include "node/state.h"
#include "rpc/api/access.h"

/* A snapshot that does not point into the node. The arrays may be modified. The other fields are private. */
struct gn_permissions {
    struct gn_api_permission *granted; /* The permissions of single devices. */
    struct gn_api_permission *open;    /* The permissions that are not tied to a device. */
    struct gn_api_open_ticket *tickets;
    size_t granted_len, open_len, tickets_len;
    struct gn_buffer granted_bytes, open_bytes, tickets_bytes, copies;
    bool has_failed;
};

/* Returns GN_E_NO_MEMORY, or GN_E_CLOSED if the node is closing. Call gn_permissions_fini even after an error. */
GN_MUST_CHECK enum gn_err gn_permissions_collect(struct gn_permissions *out, struct gn_node *n);
void gn_permissions_fini(struct gn_permissions *p);
/* Returns a copy of `data`, followed by a NUL, that lives as long as `p`. If memory runs out, returns NULL and sets
 * p->has_failed. */
const void *gn_permissions_copy(struct gn_permissions *p, const void *data, size_t len);

/* Returns true if the node's settings allow `peer` to use the permanent service or the gateway called `service`. */
bool gn_permissions_is_configured(const struct gn_node *n, const char *service, const struct gn_id *peer);

/* Returns the first label among the admissions of `peer`, or else the label that it had at its removal. Returns NULL if
 * there is none. The result belongs to `p`. */
const char *gn_permissions_label(struct gn_permissions *p, const struct gn_node *n, const struct gn_id *peer);

#endif
