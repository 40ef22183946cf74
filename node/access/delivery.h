/* node/access/delivery.h - sends each waiting offer to its device, until the device has responded.
 *
 * A waiting offer is an invitation for which gn_invitation_is_waiting is true. Its delivery ends with the invitation.
 */
#ifndef GN_NODE_ACCESS_DELIVERY_H
#define GN_NODE_ACCESS_DELIVERY_H

#include "node/access/invitations.h"
#include "node/state.h"

/* Starts a delivery, and finishes `call`, which may be NULL, after the first attempt. The result is a struct
 * gn_api_invitation. After GN_E_UNREACHABLE or GN_E_CLOSED, the offer still waits. */
void gn_delivery_start(struct gn_node *n, struct gn_api_call *call, const struct gn_invitation *invitation);
/* Starts the deliveries that were unfinished when the node stopped. */
void gn_delivery_resume(struct gn_node *n);
/* Ends all deliveries. Their offers wait for the next start. */
void gn_delivery_stop(struct gn_node *n);

#endif
