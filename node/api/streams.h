/* node/api/streams.h - the steps of opening and accepting a stream that the control API and the C library share.
 *
 * Both functions fail `call` and return NULL on error. Otherwise, cancelling `call` aborts the returned bridge. The
 * caller must attach an endpoint, and finish `call` when the bridge closes.
 */
#ifndef GN_NODE_API_STREAMS_H
#define GN_NODE_API_STREAMS_H

#include "node/state.h"
#include "node/streams/bridge.h"
#include "rpc/api/call.h"
#include "rpc/api/streams.h"

extern const struct gn_api_ops gn_api_streams_ops;

/* Opens a stream to the service req->service of req->peer. If too many streams are open, the dial waits if `waits`
 * is true, and otherwise fails. */
struct gn_bridge *gn_api_stream_dial(struct gn_node *n, struct gn_api_call *call, const struct gn_api_stream_open *req,
                                     bool waits);
/* Returns the waiting stream req->number of the service req->service. Call gn_bridge_respond after attaching. */
struct gn_bridge *gn_api_stream_claim(struct gn_node *n, struct gn_api_call *call,
                                      const struct gn_api_stream_open *req);

struct gn_service_ticket;
/* Fills `out` with the secret of `ticket`, and with this node's id and addresses. */
void gn_api_ticket_remote(const struct gn_node *n, struct gn_service_remote *out,
                          const struct gn_service_ticket *ticket);

#endif
