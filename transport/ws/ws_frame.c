/* transport/ws/ws_frame.c - parses and writes frame headers, and masks payloads. */
#include "transport/ws/ws_frame.h"

#include <string.h>

#include "base/slice.h"

#define FIN 0x80U
#define RSV1 0x40U
#define RSV23 0x30U
#define MASKED 0x80U
#define LEN_16 126U
#define LEN_64 127U

size_t gn_ws_frame_head_len(const uint8_t first[2])
{
    unsigned len = first[1] & 0x7fU;
    return 2U + (len == LEN_16 ? 2U : len == LEN_64 ? 8U : 0U) + (first[1] & MASKED ? 4U : 0U);
}

static bool is_opcode(unsigned x)
{
    return x <= GN_WS_BINARY || (x >= GN_WS_CLOSE && x <= GN_WS_PONG);
}

enum gn_err gn_ws_frame_read(struct gn_ws_frame *out, const uint8_t *head)
{
    unsigned opcode = head[0] & 0x0fU, len = head[1] & 0x7fU;
    size_t at = 2;
    if (head[0] & RSV23 || !is_opcode(opcode))
        return GN_E_MALFORMED;
    *out = (struct gn_ws_frame){.opcode = (enum gn_ws_opcode)opcode,
                                .fin = (head[0] & FIN) != 0,
                                .rsv1 = (head[0] & RSV1) != 0,
                                .masked = (head[1] & MASKED) != 0,
                                .len = len};
    if (gn_ws_is_control(out->opcode) && (len > GN_WS_CONTROL_MAX || !out->fin || out->rsv1))
        return GN_E_MALFORMED;
    if (len == LEN_16) {
        out->len = gn_load_u16(head + at);
        at += 2;
        if (out->len < LEN_16)
            return GN_E_MALFORMED;
    } else if (len == LEN_64) {
        out->len = gn_load_u64(head + at);
        at += 8;
        if (out->len <= UINT16_MAX || out->len > INT64_MAX)
            return GN_E_MALFORMED;
    }
    if (out->masked)
        memcpy(out->key, head + at, sizeof out->key);
    return GN_OK;
}

size_t gn_ws_frame_write(uint8_t out[GN_WS_HEAD_MAX], const struct gn_ws_frame *frame)
{
    size_t at = 2;
    unsigned masked = frame->masked ? MASKED : 0;
    out[0] = (uint8_t)((frame->fin ? FIN : 0) | (frame->rsv1 ? RSV1 : 0) | (unsigned)frame->opcode);
    if (frame->len < LEN_16) {
        out[1] = (uint8_t)(masked | (unsigned)frame->len);
    } else if (frame->len <= UINT16_MAX) {
        out[1] = (uint8_t)(masked | LEN_16);
        gn_store_u16(out + at, (uint16_t)frame->len);
        at += 2;
    } else {
        out[1] = (uint8_t)(masked | LEN_64);
        gn_store_u64(out + at, frame->len);
        at += 8;
    }
    if (frame->masked) {
        memcpy(out + at, frame->key, sizeof frame->key);
        at += sizeof frame->key;
    }
    return at;
}

void gn_ws_frame_mask(uint8_t *out, const uint8_t *in, size_t len, const uint8_t key[4], uint64_t at)
{
    uint8_t keys[12];
    size_t i = 0;
    for (size_t k = 0; k < sizeof keys; k += 4)
        memcpy(keys + k, key, 4);
    const uint8_t *turned = keys + at % 4;
    uint64_t mask, word;
    memcpy(&mask, turned, sizeof mask);
    for (; len - i >= sizeof word; i += sizeof word) {
        memcpy(&word, in + i, sizeof word);
        word ^= mask;
        memcpy(out + i, &word, sizeof word);
    }
    for (; i < len; i++)
        out[i] = in[i] ^ turned[i % 8];
}
