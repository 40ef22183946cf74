/* node/access/invitations.h - the invitations that a node has issued, which persist in the node's store.
 *
 * docs/design/access.md describes invitations. A change is written to the store before it takes effect, and the list is
 * unchanged after an error. No batch may be open in the store during a change.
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

/* Records `device` in advance, so that no other device can use the invitation. */
void gn_invitation_reserve(struct gn_invitation *invitation, const struct gn_id *device);
/* Returns true until that device, which is ticket.devices[0], has been admitted. */
bool gn_invitation_is_reserved(const struct gn_invitation *invitation);

/* Set the fields up to `owner` before use. The other fields are read-only for other modules. */
struct gn_invitations {
    const struct gn_alloc *alloc;
    struct gn_store *store;
    /* Returns false for an invitation that has ended. Each change of the list deletes such invitations. */
    bool (*is_open)(const void *owner, const struct gn_invitation *invitation);
    const void *owner;
    struct gn_invitation *items;
    size_t len;
};

/* Returns GN_E_VERSION if the saved format is too new, GN_E_CORRUPT if the data is damaged, or a database error. */
GN_MUST_CHECK enum gn_err gn_invitations_load(struct gn_invitations *list);
void gn_invitations_fini(struct gn_invitations *list);
/* Removes the element `removed` and appends a copy of `added`. Each may be NULL. Pointers into the list become invalid.
 * Returns GN_E_FULL if there would be more than GN_INVITATIONS_MAX invitations, or a database error. */
GN_MUST_CHECK enum gn_err gn_invitations_replace(struct gn_invitations *list, const struct gn_invitation *removed,
                                                 const struct gn_invitation *added);

#endif
