/* include/ghostnet/ghostnet.h - all of the library: a peer inside of a program, HTTP and WebSocket, and the version.
 *
 * Life: constants. Threads: any. Purity: pure.
 */
#ifndef GN_GHOSTNET_GHOSTNET_H
#define GN_GHOSTNET_GHOSTNET_H

#include <ghostnet/errors.h>
#include <ghostnet/peer.h>
#include <ghostnet/web.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GN_VERSION "0.1.0" /* of these headers */

/* Of the library that the program runs with. */
GN_EXPORT const char *gn_version(void);

#ifdef __cplusplus
}
#endif

#endif
