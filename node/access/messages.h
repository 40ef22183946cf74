/* node/access/messages.h - the text of an invitation, and the issuer's response to a node that redeems it.
 *
 * docs/protocol/access.md, "Invitations", specifies both formats. The functions do no I/O and are thread-safe.
 */
#ifndef GN_NODE_ACCESS_MESSAGES_H
#define GN_NODE_ACCESS_MESSAGES_H

#include "node/config/service_spec.h"
#include "overlay/spaces/ticket.h"

#define GN_INVITATION_SPACE_SCHEME "ghostspace:"
#define GN_INVITATION_TEXT_MAX (GN_SPEC_TICKET_MAX + 16U) /* Buffer size for an invitation. */
#define GN_INVITATION_RESPONSE_MAX (1U + GN_KV_TICKET_MAX)

/* The first byte of a response. */
enum gn_invitation_status {
    GN_INVITATION_ACCEPTED = 0, /* A ticket follows. */
    GN_INVITATION_UNKNOWN = 1,  /* The invitation has ended, or the caller has not proved its secret. */
    GN_INVITATION_USED = 2,     /* Other devices have used up the invitation. */
    GN_INVITATION_FAILED = 3,   /* The issuer cannot create or store the ticket. */
    GN_INVITATION_REMOVED = 4,  /* The caller has been removed. */
};

/* Prints an invitation that starts with `scheme`. issuer->name is the id of the space. */
void gn_invitation_print(char out[GN_INVITATION_TEXT_MAX], const char *scheme, const struct gn_service_remote *issuer);
/* Returns GN_E_NOT_FOUND if `text` is not meant as an invitation with this scheme, or GN_E_INVALID if the invitation is
 * damaged. */
GN_MUST_CHECK enum gn_err gn_invitation_parse(struct gn_service_remote *issuer, struct gn_id *space, const char *scheme,
                                              const char *text);
/* Decodes a response to an invitation to `space`. Fills `ticket` if the status is GN_INVITATION_ACCEPTED. Returns
 * GN_E_MALFORMED for an unknown status, an invalid ticket, or the ticket of another space. */
GN_MUST_CHECK enum gn_err gn_invitation_read_response(enum gn_invitation_status *status, struct gn_kv_ticket *ticket,
                                                      const struct gn_id *space, struct gn_slice response);

#endif
