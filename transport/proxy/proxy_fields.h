/* transport/proxy/proxy_fields.h - rewrites the header fields of a message that passes through a proxy (RFC 9110
 * section 7.6).
 *
 * The caller must release `out` with gn_http_fields_fini, even after an error.
 */
#ifndef GN_TRANSPORT_PROXY_PROXY_FIELDS_H
#define GN_TRANSPORT_PROXY_PROXY_FIELDS_H

#include "base/alloc.h"
#include "base/err.h"
#include "transport/http/exchange.h"
#include "transport/http/fields.h"

/* Builds the fields of a forwarded request. Removes hop-by-hop fields such as Connection, Upgrade, TE, Expect and
 * Proxy-Authorization. Adds Via with `name`, Forwarded (RFC 7239), and X-Forwarded-For, -Host and -Proto.
 *
 * Incoming forwarding fields are removed because a client could forge them, unless `behind` says that a trusted
 * proxy is in front. Returns GN_E_NO_MEMORY if allocation fails.
 */
GN_MUST_CHECK enum gn_err gn_proxy_fields_request(struct gn_http_fields *out, const struct gn_alloc *alloc,
                                                  const struct gn_exchange_request *request, const char *name,
                                                  bool behind);
/* Builds the fields of a forwarded response that arrived with HTTP `version`, such as "1.1". Removes hop-by-hop
 * fields and the upstream server's Alt-Svc, and adds Via. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_proxy_fields_response(struct gn_http_fields *out, const struct gn_alloc *alloc,
                                                   struct gn_http_headers headers, const char *version,
                                                   const char *name);
/* Returns true if Via already contains `name`, which indicates a forwarding loop. */
bool gn_proxy_fields_loops(struct gn_http_headers headers, const char *name);

#endif
