/* include/ghostnet/ghostnet.h - includes the whole library: the embedded peer, HTTP, WebSocket and QUIC. */
#ifndef GN_GHOSTNET_GHOSTNET_H
#define GN_GHOSTNET_GHOSTNET_H

#include <ghostnet/errors.h>
#include <ghostnet/peer.h>
#include <ghostnet/quic.h>
#include <ghostnet/web.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GN_VERSION "0.9.0" /* The version of these headers. */

/* Returns the version of the library that the program is running with, as a static string. */
GN_EXPORT const char *gn_version(void);

#ifdef __cplusplus
}
#endif

#endif
