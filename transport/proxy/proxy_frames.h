/* transport/proxy/proxy_frames.h - tracks the frame boundaries in one direction of a forwarded WebSocket.
 *
 * This lets the proxy insert its own Close frame between two frames (RFC 6455 section 5.4). A zeroed struct is ready
 * to use.
 */
#ifndef GN_TRANSPORT_PROXY_PROXY_FRAMES_H
#define GN_TRANSPORT_PROXY_PROXY_FRAMES_H

#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"
#include "transport/ws/ws_frame.h"

struct gn_proxy_frames {
    uint8_t head[GN_WS_HEAD_MAX];
    size_t have;   /* Bytes of the current frame header received so far. */
    uint64_t left; /* Remaining payload bytes of the current frame. */
    bool closed;   /* True if a Close frame has been forwarded, so the proxy must not insert another frame. */
    bool lost;     /* A frame header was invalid, so the boundaries are unknown. */
};

/* Returns how many bytes of `data` to forward. If `stops` is set, forwarding stops at the end of the current frame. */
size_t gn_proxy_frames_pass(struct gn_proxy_frames *f, struct gn_slice data, bool stops);
#define GN_PROXY_FRAMES_GOODBYE_LEN 4U
/* Writes a server Close frame with code 1001 (going away) to `out`. Returns false if the stream is inside a frame,
 * has already had a Close frame or is invalid. */
bool gn_proxy_frames_goodbye(struct gn_proxy_frames *f, uint8_t out[GN_PROXY_FRAMES_GOODBYE_LEN]);

#endif
