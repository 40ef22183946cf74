/* transport/ws/ws_frame.h - WebSocket frame headers and masking (RFC 6455 section 5.2).
 *
 * The functions keep no state and may be called from any thread.
 */
#ifndef GN_TRANSPORT_WS_WS_FRAME_H
#define GN_TRANSPORT_WS_WS_FRAME_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

enum gn_ws_opcode {
    GN_WS_CONTINUATION = 0,
    GN_WS_TEXT = 1,
    GN_WS_BINARY = 2,
    GN_WS_CLOSE = 8,
    GN_WS_PING = 9,
    GN_WS_PONG = 10,
};

#define GN_WS_HEAD_MAX 14U
#define GN_WS_CONTROL_MAX 125U /* Maximum payload size of a control frame in bytes. */

struct gn_ws_frame {
    enum gn_ws_opcode opcode;
    bool fin;
    bool rsv1; /* The message is compressed (RFC 7692). Only its first frame has this bit set. */
    bool masked;
    uint8_t key[4];
    uint64_t len; /* Payload length in bytes. */
};

/* Returns true for Close, Ping and Pong. */
static inline bool gn_ws_is_control(enum gn_ws_opcode opcode)
{
    return opcode >= GN_WS_CLOSE;
}

/* Returns the length of the frame header that starts with the two bytes `first`. The result is 2 to GN_WS_HEAD_MAX. */
size_t gn_ws_frame_head_len(const uint8_t first[2]);
/* Parses a frame header of gn_ws_frame_head_len bytes. Returns GN_E_MALFORMED if RSV2 or RSV3 is set, the opcode is
 * unknown, or the length is not minimally encoded or has its top bit set. Also returns GN_E_MALFORMED for a control
 * frame that is fragmented, compressed or longer than 125 bytes. */
GN_MUST_CHECK enum gn_err gn_ws_frame_read(struct gn_ws_frame *out, const uint8_t *head);
/* Writes the header of `frame` to `out` and returns its length. */
size_t gn_ws_frame_write(uint8_t out[GN_WS_HEAD_MAX], const struct gn_ws_frame *frame);
/* Masks or unmasks `len` bytes from `in` into `out`, which may be the same buffer. `at` is the offset of `in` within
 * the payload. */
void gn_ws_frame_mask(uint8_t *out, const uint8_t *in, size_t len, const uint8_t key[4], uint64_t at);

#endif
