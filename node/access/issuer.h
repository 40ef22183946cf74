/* node/access/issuer.h - issues invitations to spaces and synced folders, and exchanges them for tickets.
 *
 * All functions must be called on the event loop's thread. After an error, `why` holds a message for the user.
 */
#ifndef GN_NODE_ACCESS_ISSUER_H
#define GN_NODE_ACCESS_ISSUER_H

#include "node/access/invitations.h"
#include "node/names/names.h"
#include "node/spaces/spaces.h"
#include "rpc/api/access.h"

struct gn_issuer;

/* All pointers are borrowed until gn_issuer_free. */
struct gn_issuer_config {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host;
    struct gn_store *store;
    struct gn_spaces *spaces;
    const struct gn_names *names;
};

/* Loads the invitations, and starts to accept streams. Returns GN_E_NO_MEMORY or an error of gn_invitations_load. */
GN_MUST_CHECK enum gn_err gn_issuer_new(struct gn_issuer **out, const struct gn_issuer_config *config);
void gn_issuer_free(struct gn_issuer *issuer); /* `issuer` may be NULL. */

/* Creates and stores an invitation, and copies it to `out`. Returns the errors of gn_spaces_export_ticket and
 * gn_stored_list_replace. */
GN_MUST_CHECK enum gn_err gn_issuer_invite(struct gn_issuer *issuer, struct gn_invitation *out,
                                           char why[GN_API_DETAIL_MAX], const struct gn_api_invitation_new *req);
/* Deletes an invitation. Returns GN_E_NOT_FOUND if no open invitation has this id, or a database error. */
GN_MUST_CHECK enum gn_err gn_issuer_revoke(struct gn_issuer *issuer, char why[GN_API_DETAIL_MAX], struct gn_slice id);
/* Returns the next open invitation, or NULL at the end. `*cursor` starts at 0. The result is valid until the
 * invitations change. */
const struct gn_invitation *gn_issuer_next(const struct gn_issuer *issuer, size_t *cursor);
/* Returns the open invitation with this id, or NULL. The result is valid until the invitations change. */
const struct gn_invitation *gn_issuer_find(const struct gn_issuer *issuer, struct gn_slice id);
/* Starts the lifetime of a waiting invitation, which its device has received. Can return a database error. */
GN_MUST_CHECK enum gn_err gn_issuer_mark_delivered(struct gn_issuer *issuer, char why[GN_API_DETAIL_MAX],
                                                   const struct gn_invitation *invitation, uint32_t ttl_s);
/* Deletes the offers that `device` has not accepted. Can return a database error. */
GN_MUST_CHECK enum gn_err gn_issuer_cancel_offers(struct gn_issuer *issuer, const struct gn_id *device);

#endif
