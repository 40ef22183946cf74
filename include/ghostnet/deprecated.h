/* include/ghostnet/deprecated.h - internal declarations that <ghostnet/web.h> exposed in an earlier release.
 *
 * These declarations remain visible so that existing programs compile. They are not part of the supported API. Define
 * GN_NO_DEPRECATED before including any ghostnet header to check that a program does not use them.
 */
#ifndef GN_GHOSTNET_DEPRECATED_H
#define GN_GHOSTNET_DEPRECATED_H

#ifdef __cplusplus
extern "C" {
#endif

#include "base/addr.h"
#include "base/alloc.h"
#include "base/err.h"
#include "base/log.h"
#include "base/ratelimit.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/http/cookie/cookie_jar.h"
#include "transport/http/exchange.h"
#include "transport/http/h1/h1.h"
#include "transport/http/http.h"
#include "transport/http/middleware/middleware.h"
#include "transport/tls/tls_cert.h"
#include "transport/tls/tls_cred.h"
#include "transport/ws/uv_ws.h"

#ifdef __cplusplus
}
#endif

#endif
