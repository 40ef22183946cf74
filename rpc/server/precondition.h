/* rpc/server/precondition.h - converts the If-Match and If-None-Match headers of a write to a version condition. */
#ifndef GN_RPC_SERVER_PRECONDITION_H
#define GN_RPC_SERVER_PRECONDITION_H

#include <stdint.h>

#include "base/err.h"
#include "rpc/api/api.h"
#include "transport/http/http.h"

/* Sets `cond` and `version` from the request headers:
 *
 *   neither header      GN_API_KV_ALWAYS
 *   If-Match: "N"       GN_API_KV_IF_VERSION, with the version N
 *   If-Match: *         GN_API_KV_IF_EXISTS
 *   If-None-Match: *    GN_API_KV_IF_ABSENT
 *
 * Returns GN_E_INVALID for any other form, such as both headers, a list or a weak tag.
 */
GN_MUST_CHECK enum gn_err gn_precondition_read(enum gn_api_kv_if *cond, uint64_t *version,
                                               struct gn_http_headers headers);

#endif
