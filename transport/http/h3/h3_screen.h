/* transport/http/h3/h3_screen.h - checks the peer's control stream before nghttp3 reads that stream.
 *
 * The screen detects violations of RFC 9114 that nghttp3 accepts: frames with trailing bytes, duplicate settings and a
 * decreasing MAX_PUSH_ID. A zeroed struct is ready to use.
 *
 * The screen also hides a client's PRIORITY_UPDATE frames, which a server may ignore (RFC 9218 section 10). nghttp3
 * keeps memory for every closed stream that such a frame names, and aborts on a split frame before version 1.10.
 */
#ifndef GN_TRANSPORT_HTTP_H3_H3_SCREEN_H
#define GN_TRANSPORT_HTTP_H3_H3_SCREEN_H

#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"

#define GN_H3_SCREEN_SETTINGS_MAX 32U /* Only this many settings are remembered for the duplicate check. */

struct gn_h3_screen {
    int64_t stream;    /* The control stream's id, or 0 until it is known. A unidirectional stream never has id 0. */
    int64_t candidate; /* A stream whose incomplete type may still be that of the control stream, or 0. */
    size_t candidate_type_len; /* The size of that type in bytes. */
    uint8_t number[8];
    size_t number_len; /* Number of bytes collected in `number`. */
    unsigned step;
    uint64_t type, left; /* Type and remaining payload length of the current frame. */
    uint64_t push_max;
    bool push_seen;
    uint64_t settings[GN_H3_SCREEN_SETTINGS_MAX];
    size_t settings_len;
};

/* Checks and edits the next bytes of a unidirectional stream. Returns 0, or the error code with which to close the
 * connection. */
uint64_t gn_h3_screen_read(struct gn_h3_screen *s, int64_t stream, uint64_t offset, uint8_t *bytes, size_t len);

#endif
