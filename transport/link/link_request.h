/* transport/link/link_request.h - sends one short request to a peer, and collects the reply.
 *
 * This is the client side of link_admission.h. A connection or a path search that is older than the request can fail
 * although the peer has restarted and is running. The request is then sent once more, so it must be idempotent.
 */
#ifndef GN_LINK_LINK_REQUEST_H
#define GN_LINK_LINK_REQUEST_H

#include "transport/link/links.h"

/* The next gn_links_sweep after this time ends a request. The search for a path can take 40 seconds. */
#define GN_LINK_REQUEST_TIMEOUT GN_SECONDS(45)

struct gn_link_request;

struct gn_link_request_config {
    enum gn_link_kind kind;
    struct gn_contact peer;
    struct gn_slice message;
    bool has_more;    /* True if the caller will write to the stream after the reply. */
    size_t reply_max; /* The reply is complete at this size, or when the peer ends the stream. */
    /* Receives the result from the event loop. `err` is GN_E_UNSUPPORTED if the peer has reset the stream with
     * GN_LINK_BAD_REQUEST, GN_E_TIMEOUT after the deadline, or an error of gn_link_stream_ops.closed.
     *
     * With GN_OK, `reply` and `stream` are valid during the call. The stream is then closed, unless the function calls
     * gn_link_hand_over. The new `data` callback receives the bytes after the reply, even if there are none. */
    void (*done)(void *user, enum gn_err err, struct gn_slice reply, struct gn_link_stream *stream);
    void *user;
};

/* Starts a request, and copies `config` and its message. `*slot` must be NULL. It refers to the request until `done` is
 * called. Returns GN_E_NO_MEMORY or an error of gn_links_open, and does not call `done` in that case. */
GN_MUST_CHECK enum gn_err gn_link_request_start(struct gn_link_request **slot, struct gn_links *links,
                                                const struct gn_link_request_config *config);
/* Ends the request without calling `done`, and clears its slot. `r` may be NULL. */
void gn_link_request_cancel(struct gn_link_request *r);

#endif
