/* base/utf8.c - validates UTF-8 with the rules for well-formed sequences in RFC 3629, section 4. */
#include "base/utf8.h"

#include <string.h>

static bool is_tail(uint8_t b)
{
    return (b & 0xc0) == 0x80;
}

/* Returns the length of a character that starts with the byte `first`, or 0 if no character does. For a multi-byte
 * character, sets `*s` to the allowed range of the second byte. */
static size_t begin_char(struct gn_utf8_state *s, uint8_t first)
{
    size_t n;

    if (first < 0x80) {
        return 1;
    }
    if (first < 0xc2 || first > 0xf4) {
        return 0;
    }
    n = first < 0xe0 ? 2U : first < 0xf0 ? 3U : 4U;
    *s = (struct gn_utf8_state){.left = (uint8_t)(n - 1), .low = 0x80, .high = 0xbf};
    if (first == 0xe0) {
        s->low = 0xa0; /* A lower second byte would be an overlong encoding. */
    } else if (first == 0xed) {
        s->high = 0x9f; /* A higher second byte would encode a surrogate. */
    } else if (first == 0xf0) {
        s->low = 0x90; /* A lower second byte would be an overlong encoding. */
    } else if (first == 0xf4) {
        s->high = 0x8f; /* A higher second byte would exceed U+10FFFF. */
    }
    return n;
}

size_t gn_utf8_char_len(const uint8_t *data, size_t len)
{
    struct gn_utf8_state s;
    size_t n = len > 0 ? begin_char(&s, data[0]) : 0;

    if (n < 2) {
        return n;
    }
    if (len < n || data[1] < s.low || data[1] > s.high) {
        return 0;
    }
    for (size_t i = 2; i < n; i++) {
        if (!is_tail(data[i])) {
            return 0;
        }
    }
    return n;
}

bool gn_utf8_is_valid(const uint8_t *data, size_t len)
{
    struct gn_utf8_state s = {0};
    return gn_utf8_feed(&s, data, len) && gn_utf8_is_whole(&s);
}

bool gn_utf8_is_text(const uint8_t *data, size_t len)
{
    return gn_utf8_is_valid(data, len) && (len == 0 || !memchr(data, 0, len));
}

bool gn_utf8_is_printable(const char *text)
{
    size_t len = 0;
    for (; text[len]; len++) {
        if ((unsigned char)text[len] < 0x20U || text[len] == 0x7f)
            return false;
    }
    return gn_utf8_is_valid((const uint8_t *)text, len);
}

size_t gn_utf8_cut(const uint8_t *data, size_t len, size_t max)
{
    if (len <= max) {
        return len;
    }
    while (max > 0 && is_tail(data[max])) {
        max--;
    }
    return max;
}

/* Skips ASCII text eight bytes at a time, and returns the number of bytes skipped. */
static size_t skip_ascii(const uint8_t *data, size_t len)
{
    size_t at = 0;
    uint64_t word;

    while (len - at >= sizeof word) {
        memcpy(&word, data + at, sizeof word);
        if (word & UINT64_C(0x8080808080808080)) {
            break;
        }
        at += sizeof word;
    }
    return at;
}

bool gn_utf8_feed(struct gn_utf8_state *s, const uint8_t *data, size_t len)
{
    size_t at = 0;

    while (at < len) {
        if (s->left == 0) {
            at += skip_ascii(data + at, len - at);
            if (at < len && begin_char(s, data[at++]) == 0) {
                return false;
            }
            continue;
        }
        if (data[at] < s->low || data[at] > s->high) {
            return false;
        }
        *s = (struct gn_utf8_state){.left = (uint8_t)(s->left - 1), .low = 0x80, .high = 0xbf};
        at++;
    }
    return true;
}

bool gn_utf8_is_whole(const struct gn_utf8_state *s)
{
    return s->left == 0;
}
