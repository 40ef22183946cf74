/* transport/proxy/uv_proxy.h - options of the reverse proxy that are not part of the public interface. */
#ifndef GN_TRANSPORT_PROXY_UV_PROXY_H
#define GN_TRANSPORT_PROXY_UV_PROXY_H

#include <ghostnet/http_proxy.h>

/* Makes `respond` send the response if a request cannot be forwarded. The default is a problem document. */
void gn_uv_proxy_set_failure_handler(struct gn_uv_proxy *p, void (*respond)(struct gn_exchange *x, unsigned status));

#endif
