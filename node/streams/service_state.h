/* node/streams/service_state.h - the access state that a command keeps for its service while the node restarts.
 *
 * The node stores nothing about such a service, so its ticket cannot outlive the command. The state is base64 of
 *
 *     format u8 = 1 | node id | count u8 | allowed ids | the ticket with its devices, unless it does not exist
 */
#ifndef GN_NODE_STREAMS_SERVICE_STATE_H
#define GN_NODE_STREAMS_SERVICE_STATE_H

#include "base/base64.h"
#include "node/config/service_spec.h"
#include "node/streams/tickets.h"

#define GN_SERVICE_STATE_BYTES_MAX (2U + (1U + GN_SPEC_ALLOW_MAX) * GN_ID_BYTES + GN_SERVICE_TICKET_BYTES_MAX)
#define GN_SERVICE_STATE_TEXT_MAX GN_BASE64_SIZE(GN_SERVICE_STATE_BYTES_MAX)

/* Prints the id `node`, the allowed peers of `spec`, and `ticket` unless its `expires` is 0. The text is secret. */
void gn_service_state_print(char out[GN_SERVICE_STATE_TEXT_MAX], const struct gn_id *node,
                            const struct gn_service_spec *spec, const struct gn_service_ticket *ticket);
/* Fills `ticket`, and replaces the allowed peers of `spec`. Returns GN_E_MALFORMED for an unknown format, for damaged
 * text, and for the ticket of a service with another name. Returns GN_E_CHANGED for the state of another node
 * than `node`, because a ticket leads its holder only to the node that has issued it. */
GN_MUST_CHECK enum gn_err gn_service_state_parse(struct gn_service_ticket *ticket, struct gn_service_spec *spec,
                                                 const struct gn_id *node, struct gn_slice text);

#endif
