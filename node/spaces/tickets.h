/* node/spaces/tickets.h - validates the tickets that a user supplies, and exports tickets for a replica. */
#ifndef GN_NODE_SPACES_TICKETS_H
#define GN_NODE_SPACES_TICKETS_H

#include "node/spaces/replica/store.h"
#include "rpc/api/call.h"
#include "rpc/api/spaces.h"

struct gn_members;
struct gn_rekeying;

/* Returns true if the secret keys and the grant in the ticket belong to the ticket's space. */
bool gn_tickets_is_valid(const struct gn_kv_ticket *t);
/* Finishes `call` as gn_spaces_export_ticket does, and returns GN_OK. If the store or the random source fails, returns
 * that error and leaves `call` pending. */
GN_MUST_CHECK enum gn_err gn_tickets_export(struct gn_api_call *call, const struct gn_host *host,
                                            struct gn_replica *replica, const struct gn_api_space_export_request *req);
/* Lets the read ticket `ticket` write, with a key that is derived from the owner's secret and `device`. A device
 * therefore gets the same key each time, until a revocation or a rekey. Returns GN_E_REFUSED unless this node is the
 * owner, GN_E_FULL at the limit of writers, or an error of the store. */
GN_MUST_CHECK enum gn_err gn_tickets_add_device(struct gn_replica *replica, struct gn_kv_ticket *ticket,
                                                const char *name, const struct gn_id *device);
/* Finishes `call` with a struct gn_api_writers, which lists the writers that tickets have added. */
void gn_tickets_list_writers(struct gn_api_call *call, const struct gn_replica *replica,
                             const struct gn_rekeying *rekeying);
/* Finds a writer by the name of its ticket or the local name of its node. Returns GN_E_NOT_FOUND, or GN_E_INVALID if
 * several writers match. */
GN_MUST_CHECK enum gn_err gn_tickets_find_writer(struct gn_id *out, struct gn_replica *replica,
                                                 const struct gn_rekeying *rekeying, struct gn_slice name);
/* Returns the name of the writer's ticket, or else the local name of the only active member that has the writer's key.
 * An owner without such a name is called "owner". The result is empty or valid until the event loop continues. */
struct gn_slice gn_tickets_writer_name(struct gn_replica *replica, const struct gn_members *members,
                                       const struct gn_id *writer);

#endif
