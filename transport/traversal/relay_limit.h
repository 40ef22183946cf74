/* transport/traversal/relay_limit.h - remembers the limits that relays have reported, so that a failed or slow
 * connection can be explained. The reports are steps of the trace. */
#ifndef GN_TRANSPORT_TRAVERSAL_RELAY_LIMIT_H
#define GN_TRANSPORT_TRAVERSAL_RELAY_LIMIT_H

#include "transport/traversal/env.h"
#include "transport/traversal/trace.h"

/* Records that `relay` refuses or slows the traffic with `peer`, and logs a warning unless that is already known.
 * `reason` is a value of enum gn_relay_reason. A reason that is not a limit is ignored. */
void gn_traversal_relay_limit_note(const struct gn_traversal_env *env, const struct gn_id *peer,
                                   const struct gn_contact *relay, unsigned reason);
/* Returns a string literal that names the limit which a relay has reported in the last 90 s for `peer`, or for any peer
 * if that is NULL. Returns NULL if there is no such report, or if `trace` is NULL. */
const char *gn_traversal_relay_limit(const struct gn_traversal_trace *trace, const struct gn_id *peer, gn_time_us now);

#endif
