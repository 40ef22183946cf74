/* transport/quic/qframe.h - finds the STREAM, NEW_CONNECTION_ID and STOP_SENDING frames in a decrypted packet (RFC 9000
 * section 19). */
#ifndef GN_QUIC_QFRAME_H
#define GN_QUIC_QFRAME_H

#include <stddef.h>
#include <stdint.h>

#include "base/slice.h"

enum gn_qframe_type { GN_QFRAME_STREAM, GN_QFRAME_NEW_ID, GN_QFRAME_STOP, GN_QFRAME_INVALID };

struct gn_qframe {
    enum gn_qframe_type type;
    size_t at;                   /* The position of the frame's first byte in the payload. */
    uint64_t stream, begin, end; /* For GN_QFRAME_STREAM, the stream's id and the offsets of the data. */
    uint64_t retire_prior_to;    /* For GN_QFRAME_NEW_ID, the lowest sequence number that stays valid. */
    uint64_t app_error;          /* For GN_QFRAME_STOP, which also sets `stream`. */
};

/* Advances `r` past the next frame of these types. Returns false at the end of the payload. A malformed or unknown
 * frame is GN_QFRAME_INVALID, and ends the payload. */
bool gn_qframe_next(struct gn_reader *r, struct gn_qframe *out);

#endif
