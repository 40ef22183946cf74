/* node/web/receipts.h - the responses that have left this process, and whose arrival has not been confirmed yet.
 *
 * In a LAN, the visitor's TCP connection confirms a response (transport/http/receipt.h). A gateway numbers its
 * requests, watches its own connection to the visitor, and reports the numbers of the responses that have arrived.
 */
#ifndef GN_NODE_WEB_RECEIPTS_H
#define GN_NODE_WEB_RECEIPTS_H

#include <ghostnet/http_server.h>

#include "base/list.h"
#include "node/web/outbox.h"

#define GN_WEB_RECEIPTS_MAX 16384U /* At this number, the owner must not start another download. */

/* The caller zeroes the struct, sets the fields from `on_delivered` to `is_behind_gateway`, and initializes
 * `at_gateway`. */
struct gn_web_receipts {
    void (*on_delivered)(void *data, struct gn_web_resource r, struct gn_range range);
    void *data;
    bool is_behind_gateway;
    struct gn_list at_gateway;
    size_t len;
};

/* Waits for the arrival of the complete response `x`, which holds `range` of `r`. Call this function inside on_close.
 */
void gn_web_receipts_add(struct gn_web_receipts *all, struct gn_exchange *x, struct gn_web_resource r,
                         struct gn_range range);
/* Handles the gateway's report that the response to its request `number` has arrived. */
void gn_web_receipts_confirm(struct gn_web_receipts *all, uint64_t number);
/* Stops waiting for the gateway's reports about the responses that are at least `age` old. */
void gn_web_receipts_expire(struct gn_web_receipts *all, gn_time_us age);

#endif
