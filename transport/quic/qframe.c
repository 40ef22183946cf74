#include "transport/quic/qframe.h"

#include "base/check.h"

#define TYPE_ACK 0x02U
#define TYPE_ACK_ECN 0x03U
#define TYPE_STOP 0x05U
#define TYPE_STREAM 0x08U
#define TYPE_NEW_ID 0x18U
#define STREAM_FLAGS 0x07U
#define STREAM_HAS_OFFSET 0x04U
#define STREAM_HAS_LENGTH 0x02U
#define RESET_TOKEN_BYTES 16U

/* The fields of the frames that are only skipped: 'v' is a variable-length integer, 'b' is a length followed by that
 * many bytes, '8' is eight bytes, and '*' is the rest of the packet. */
static const char *const layouts[] = {
    [0x00] = "",    /* PADDING */
    [0x01] = "",    /* PING */
    [0x04] = "vvv", /* RESET_STREAM */
    [0x06] = "vb",  /* CRYPTO */
    [0x07] = "b",   /* NEW_TOKEN */
    [0x10] = "v",   /* MAX_DATA */
    [0x11] = "vv",  /* MAX_STREAM_DATA */
    [0x12] = "v",   /* MAX_STREAMS, bidirectional */
    [0x13] = "v",   /* MAX_STREAMS, unidirectional */
    [0x14] = "v",   /* DATA_BLOCKED */
    [0x15] = "vv",  /* STREAM_DATA_BLOCKED */
    [0x16] = "v",   /* STREAMS_BLOCKED, bidirectional */
    [0x17] = "v",   /* STREAMS_BLOCKED, unidirectional */
    [0x19] = "v",   /* RETIRE_CONNECTION_ID */
    [0x1a] = "8",   /* PATH_CHALLENGE */
    [0x1b] = "8",   /* PATH_RESPONSE */
    [0x1c] = "vvb", /* CONNECTION_CLOSE of the transport */
    [0x1d] = "vb",  /* CONNECTION_CLOSE of the application */
    [0x1e] = "",    /* HANDSHAKE_DONE */
    [0x30] = "*",   /* DATAGRAM (RFC 9221) */
    [0x31] = "b",   /* DATAGRAM with a length */
};

static uint64_t read_varint(struct gn_reader *r)
{
    const uint8_t first = gn_reader_u8(r);
    uint64_t value = first & 0x3fU;

    for (unsigned more = (1U << (first >> 6U)) - 1U; more > 0; more--) {
        value = value << 8U | gn_reader_u8(r);
    }
    return value;
}

static void skip_bytes(struct gn_reader *r, uint64_t len)
{
    (void)gn_reader_take(r, len <= gn_reader_left(r) ? (size_t)len : gn_reader_left(r) + 1U);
}

static void skip_fields(struct gn_reader *r, const char *layout)
{
    for (; *layout; layout++) {
        if (*layout == 'v') {
            (void)read_varint(r);
        } else {
            skip_bytes(r, *layout == 'b' ? read_varint(r) : *layout == '8' ? 8U : gn_reader_left(r));
        }
    }
}

static void skip_ack(struct gn_reader *r, bool has_ecn)
{
    skip_fields(r, "vv");
    uint64_t ranges = read_varint(r);

    skip_fields(r, "v");
    for (; ranges > 0 && !r->failed; ranges--) {
        skip_fields(r, "vv");
    }
    skip_fields(r, has_ecn ? "vvv" : "");
}

static void read_stream_frame(struct gn_reader *r, struct gn_qframe *out, uint64_t type)
{
    out->type = GN_QFRAME_STREAM;
    out->stream = read_varint(r);
    out->begin = type & STREAM_HAS_OFFSET ? read_varint(r) : 0;
    const uint64_t len = type & STREAM_HAS_LENGTH ? read_varint(r) : gn_reader_left(r);

    out->end = out->begin + len;
    skip_bytes(r, len);
}

static void read_new_id_frame(struct gn_reader *r, struct gn_qframe *out)
{
    out->type = GN_QFRAME_NEW_ID;
    (void)read_varint(r); /* Sequence Number */
    out->retire_prior_to = read_varint(r);
    skip_bytes(r, gn_reader_u8(r) + RESET_TOKEN_BYTES);
}

bool gn_qframe_next(struct gn_reader *r, struct gn_qframe *out)
{
    while (gn_reader_left(r) > 0) {
        *out = (struct gn_qframe){.at = r->at};
        const uint64_t type = read_varint(r);
        const bool is_stream = (type & ~(uint64_t)STREAM_FLAGS) == TYPE_STREAM;

        if (is_stream) {
            read_stream_frame(r, out, type);
        } else if (type == TYPE_NEW_ID) {
            read_new_id_frame(r, out);
        } else if (type == TYPE_STOP) {
            out->type = GN_QFRAME_STOP;
            out->stream = read_varint(r);
            out->app_error = read_varint(r);
        } else if (type == TYPE_ACK || type == TYPE_ACK_ECN) {
            skip_ack(r, type == TYPE_ACK_ECN);
        } else if (type < GN_ARRAY_LEN(layouts) && layouts[type]) {
            skip_fields(r, layouts[type]);
        } else {
            r->failed = true;
        }
        if (r->failed) {
            *out = (struct gn_qframe){.type = GN_QFRAME_INVALID, .at = out->at};
        }
        if (r->failed || is_stream || type == TYPE_NEW_ID || type == TYPE_STOP) {
            return true;
        }
    }
    return false;
}
