/* transport/http/receipt.h - reports whether a response has reached the client's TCP stack.
 *
 * A complete exchange has only been passed to the operating system, whose buffers hold megabytes. A receipt waits until
 * the client has acknowledged the last byte. A client that quits with unread data resets the connection, so the receipt
 * then waits until the client closes the connection normally, or for GN_HTTP_RECEIPT_GRACE_MS without a reset.
 */
#ifndef GN_TRANSPORT_HTTP_RECEIPT_H
#define GN_TRANSPORT_HTTP_RECEIPT_H

#include <ghostnet/http_server.h>

#include "base/list.h"

#define GN_HTTP_RECEIPT_GRACE_MS 3000U

/* The caller zeroes the struct, sets `on_done`, and keeps the struct until that call. The other fields are private. */
struct gn_http_receipt {
    /* Is called once, from the event loop, and at the latest when the connection closes. */
    void (*on_done)(struct gn_http_receipt *r, bool is_delivered);
    struct gn_list_node node;
    uint64_t end;             /* The connection's byte count after the response, or 0 until the socket has them all. */
    uint64_t acknowledged_ms; /* The time at which the acknowledgement was noticed, or 0. */
    bool is_delivered;
};

/* Requests a receipt for the complete response of `x`. Call this function inside on_close. Returns false, and never
 * calls `on_done`, if the connection does not use TCP. */
bool gn_http_stream_request_receipt(struct gn_exchange *x, struct gn_http_receipt *r);

#endif
