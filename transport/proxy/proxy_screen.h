/* transport/proxy/proxy_screen.h - detects requests to which the proxy responds itself. */
#ifndef GN_TRANSPORT_PROXY_PROXY_SCREEN_H
#define GN_TRANSPORT_PROXY_PROXY_SCREEN_H

#include "transport/http/exchange.h"

/* Returns 0 if the request should be forwarded. Otherwise returns the status of the proxy's own response and sets
 * *why. `name` is the proxy's name in Via. */
GN_MUST_CHECK unsigned gn_proxy_screen(const char **why, const struct gn_exchange_request *request, const char *name);

#endif
