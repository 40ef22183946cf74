/* node/access/invitations.h - the invitations that a node has issued, as a list in the node's store.
 *
 * docs/design/access.md describes invitations.
 */
#ifndef GN_NODE_ACCESS_INVITATIONS_H
#define GN_NODE_ACCESS_INVITATIONS_H

#include "node/streams/tickets.h"
#include "overlay/spaces/writers.h"
#include "rpc/api/spaces.h"

#define GN_INVITATIONS_MAX 128U
#define GN_INVITATIONS_VALUE "invitations" /* The name of the value in the store. */

struct gn_invitation {
    /* `service` is the id of the space as text, and `name` is the id of the invitation. */
    struct gn_service_ticket ticket;
    struct gn_id space;
    uint8_t key_hash[32]; /* The hash of the key that the space had when the invitation was issued. */
    enum gn_api_space_right right;
    char writer_name[GN_KV_GRANT_NAME_MAX + 1U];
    uint8_t writer_seeds[GN_SERVICE_TICKET_DEVICES_MAX][32]; /* One for each device, and zero without write access. */
};

/* Records `device` in advance, so that no other device can use the invitation. The invitation then waits. */
void gn_invitation_reserve(struct gn_invitation *invitation, const struct gn_id *device);
/* Returns true until that device, which is ticket.devices[0], has been admitted. */
bool gn_invitation_is_reserved(const struct gn_invitation *invitation);
/* Returns true for an offer that its device has not received yet. Neither time nor a rekey ends such an invitation. */
bool gn_invitation_is_waiting(const struct gn_invitation *invitation);

/* Loads the list of invitations, as gn_stored_list_load does. */
GN_MUST_CHECK enum gn_err gn_invitations_load(struct gn_stored_list *out, const struct gn_alloc *alloc,
                                              struct gn_store *store);

#endif
