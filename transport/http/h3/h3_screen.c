#include "transport/http/h3/h3_screen.h"

#include <nghttp3/nghttp3.h>

#define FRAME_SETTINGS 4U
#define FRAME_GOAWAY 7U
#define FRAME_MAX_PUSH_ID 13U
#define FRAME_PRIORITY_UPDATE 0xf0700U
#define UNKNOWN_TYPE_END 0x7fU /* This last byte turns that type into 0xf077f, which nghttp3 skips. */

enum step { TYPE, LENGTH, NUMBER, SETTING, VALUE, ELEMENT, SKIP };

/* Adds one byte to a variable-length integer (RFC 9000 section 16). Returns true and sets *out when the integer is
 * complete. */
static bool parse_varint(struct gn_h3_screen *s, uint64_t *out, uint8_t byte)
{
    s->number[s->number_len++] = byte;
    if (s->number_len < (size_t)1 << (s->number[0] >> 6U))
        return false;
    *out = s->number[0] & 0x3fU;
    for (size_t i = 1; i < s->number_len; i++)
        *out = *out << 8U | s->number[i];
    s->number_len = 0;
    return true;
}

static uint64_t check_setting(struct gn_h3_screen *s, uint64_t id)
{
    for (size_t i = 0; i < s->settings_len; i++)
        if (s->settings[i] == id)
            return NGHTTP3_H3_SETTINGS_ERROR;
    if (s->settings_len < GN_H3_SCREEN_SETTINGS_MAX)
        s->settings[s->settings_len++] = id;
    return 0;
}

static enum step first_step(const struct gn_h3_screen *s)
{
    if (s->left == 0)
        return TYPE;
    if (s->type == FRAME_SETTINGS)
        return SETTING;
    if (s->type == FRAME_PRIORITY_UPDATE)
        return ELEMENT;
    return s->type == FRAME_GOAWAY || s->type == FRAME_MAX_PUSH_ID ? NUMBER : SKIP;
}

/* Checks a GOAWAY or MAX_PUSH_ID frame, whose payload must be exactly one integer (RFC 9114 section 7.1). */
static uint64_t check_frame_number(struct gn_h3_screen *s, uint64_t n)
{
    bool shrinks = s->type == FRAME_MAX_PUSH_ID && s->push_seen && n < s->push_max;
    if (s->left > 0)
        return NGHTTP3_H3_FRAME_ERROR;
    if (s->type == FRAME_MAX_PUSH_ID) {
        s->push_seen = true;
        s->push_max = n;
    }
    return shrinks ? NGHTTP3_H3_ID_ERROR : 0;
}

static uint64_t parse_frame_byte(struct gn_h3_screen *s, uint8_t byte)
{
    const enum step step = s->step;
    uint64_t error = 0;
    uint64_t n = 0;
    if (step >= NUMBER)
        s->left--;
    if (step != SKIP && !parse_varint(s, &n, byte))
        return step >= NUMBER && s->left == 0 ? NGHTTP3_H3_FRAME_ERROR : 0;
    switch (step) {
    case TYPE:
        s->type = n;
        s->step = LENGTH;
        return 0;
    case LENGTH:
        s->left = n;
        s->step = first_step(s);
        return 0;
    case NUMBER:
        error = check_frame_number(s, n);
        break;
    case SETTING:
        s->step = VALUE;
        return s->left == 0 ? NGHTTP3_H3_FRAME_ERROR : check_setting(s, n);
    case VALUE:
        s->step = SETTING;
        break;
    case ELEMENT:
        error = n % 4 == 0 ? 0 : NGHTTP3_H3_ID_ERROR;
        s->step = SKIP;
        break;
    case SKIP:
        break;
    }
    if (s->left == 0)
        s->step = TYPE;
    return error;
}

/* Sets s->stream if `data` completes the type of the control stream, and sets *at to the position after that type. The
 * type is 0, but may be encoded in up to eight bytes, which may arrive separately. */
static uint64_t find_control_stream(struct gn_h3_screen *s, size_t *at, int64_t stream, uint64_t offset,
                                    struct gn_slice data)
{
    if (data.len == 0 || (offset > 0 && stream != s->candidate))
        return 0;
    const size_t type_len = offset == 0 ? (size_t)1 << (data.data[0] >> 6U) : s->candidate_type_len;
    if (stream == s->candidate)
        s->candidate = 0;
    for (; *at < data.len && offset + *at < type_len; (*at)++)
        if ((data.data[*at] & (offset + *at == 0 ? 0x3fU : 0xffU)) != 0)
            return 0;
    if (offset + *at == type_len) {
        s->stream = stream;
        return 0;
    }
    if (s->candidate != 0)
        return NGHTTP3_H3_EXCESSIVE_LOAD;
    s->candidate = stream;
    s->candidate_type_len = type_len;
    return 0;
}

uint64_t gn_h3_screen_read(struct gn_h3_screen *s, int64_t stream, uint64_t offset, uint8_t *bytes, size_t len)
{
    size_t at = 0;
    uint64_t error = s->stream == 0 ? find_control_stream(s, &at, stream, offset, gn_slice_of(bytes, len)) : 0;
    for (; stream == s->stream && at < len && error == 0; at++) {
        const bool is_in_type = s->step == TYPE;
        error = parse_frame_byte(s, bytes[at]);
        /* A client's control stream has an even id. A client must reject the frame, which nghttp3 does. */
        if (is_in_type && s->step == LENGTH && s->type == FRAME_PRIORITY_UPDATE && stream % 2 == 0)
            bytes[at] = UNKNOWN_TYPE_END;
    }
    return error;
}
