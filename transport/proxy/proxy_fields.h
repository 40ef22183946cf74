/* transport/proxy/proxy_fields.h - the header fields of a message that passes through a proxy (RFC 9110 section 7.6).
 *
 * Life: plain calls; `out` is the caller's and ends with gn_http_fields_fini, also after an error. Threads: any.
 * Purity: pure.
 */
#ifndef GN_TRANSPORT_PROXY_PROXY_FIELDS_H
#define GN_TRANSPORT_PROXY_PROXY_FIELDS_H

#include <stdbool.h>

#include "base/alloc.h"
#include "base/err.h"
#include "transport/http/exchange.h"
#include "transport/http/fields.h"

/* What a request says on its way on: all but what was for this hop (Connection and what it names, Upgrade, TE, Expect,
 * Proxy-Authorization ...), then Via with our name, Forwarded (RFC 7239) and the older X-Forwarded-For, -Host, -Proto.
 * behind: another proxy of ours is in front, what it says about the client is kept; else any client could have made it
 * up, and it is taken out. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_proxy_fields_request(struct gn_http_fields *out, const struct gn_alloc *alloc,
                                                  const struct gn_exchange_request *request, const char *name,
                                                  bool behind);
/* The same for an answer that came by `version` ("1.1"). Alt-Svc is about the server behind: it goes, too. */
GN_MUST_CHECK enum gn_err gn_proxy_fields_response(struct gn_http_fields *out, const struct gn_alloc *alloc,
                                                   struct gn_http_headers headers, const char *version,
                                                   const char *name);
/* This request has been here before: Via has our name. */
bool gn_proxy_fields_loops(struct gn_http_headers headers, const char *name);

#endif
