/* transport/http/conditional.h - chooses the status and the Content-Range of a response to a range request. */
#ifndef GN_TRANSPORT_HTTP_CONDITIONAL_H
#define GN_TRANSPORT_HTTP_CONDITIONAL_H

#include <ghostnet/http_server.h>

#define GN_CONTENT_RANGE_MAX 80U

/* Returns the status 200, 206 or 416, and sets `*part` to the bytes to be sent. Unless the status is 200, `field`
 * receives the value of Content-Range. */
unsigned gn_conditional_select(struct gn_range *part, char field[GN_CONTENT_RANGE_MAX],
                               const struct gn_exchange_request *request, uint64_t size, const struct gn_validators *v);

#endif
