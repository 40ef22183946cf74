/* base/plain.c - converts UTF-16 to UTF-8, and normalizes line endings and spaces. */
#include "base/plain.h"

#include <stdbool.h>
#include <string.h>

#include "base/utf8.h"

/* ---- Decoding UTF-16 ---- */

struct utf16 {
    const uint8_t *data;
    size_t len;  /* Length of `data` in bytes. */
    size_t at;   /* Read position, which starts after the byte order mark. */
    size_t high; /* Offset of the high byte in a code unit: 0 for big-endian, 1 for little-endian. */
};

static bool is_ascii_unit(const uint8_t *data, size_t high)
{
    return data[high] == 0 && data[1U - high] != 0 && data[1U - high] < 0x80;
}

/* Returns true if `data` is UTF-16. Without a byte order mark, UTF-16 is recognized by the zero bytes of two leading
 * ASCII characters. */
static bool find_utf16(struct utf16 *u, const uint8_t *data, size_t len)
{
    *u = (struct utf16){.data = data, .len = len};
    if (len < 2) {
        return false;
    }
    bool little = data[0] == 0xff && data[1] == 0xfe, big = data[0] == 0xfe && data[1] == 0xff;
    u->at = little || big ? 2U : 0;
    u->high = little || (!big && is_ascii_unit(data, 1)) ? 1U : 0;
    return little || big || (len >= 4 && is_ascii_unit(data, u->high) && is_ascii_unit(data + 2, u->high));
}

static uint32_t read_code_unit(struct utf16 *u)
{
    uint32_t unit = (uint32_t)u->data[u->at + u->high] << 8U | u->data[u->at + 1U - u->high];

    u->at += 2U;
    return unit;
}

static size_t put_utf8(uint8_t *out, uint32_t c)
{
    static const uint8_t marks[5] = {0, 0, 0xc0, 0xe0, 0xf0};
    size_t n = c < 0x80U ? 1U : c < 0x800U ? 2U : c < 0x10000U ? 3U : 4U;

    for (size_t i = n; i > 1; i--) {
        out[i - 1U] = (uint8_t)(0x80U | (c & 0x3fU));
        c >>= 6U;
    }
    out[0] = (uint8_t)(marks[n] | c);
    return n;
}

/* Converts the text to UTF-8 in a new buffer `*out`. Each code unit needs at most three bytes. */
static enum gn_err decode_utf16(struct utf16 *u, const struct gn_alloc *alloc, uint8_t **out, size_t *out_len)
{
    uint8_t *text = gn_alloc_zeroed(alloc, u->len / 2U * 3U + 1U, 1);
    enum gn_err err = !text ? GN_E_NO_MEMORY : u->len % 2U != 0 ? GN_E_INVALID : GN_OK;
    size_t len = 0;

    while (err == GN_OK && u->at < u->len) {
        uint32_t c = read_code_unit(u);
        if ((c & 0xfc00U) == 0xd800U) { /* A high surrogate must be followed by a low surrogate. */
            uint32_t next = u->at < u->len ? read_code_unit(u) : 0;
            err = (next & 0xfc00U) == 0xdc00U ? GN_OK : GN_E_INVALID;
            c = 0x10000U + ((c & 0x3ffU) << 10U) + (next & 0x3ffU);
        } else if ((c & 0xfc00U) == 0xdc00U) {
            err = GN_E_INVALID;
        }
        len += err == GN_OK ? put_utf8(text + len, c) : 0;
    }
    if (err != GN_OK) {
        gn_alloc_free(alloc, text);
        return err;
    }
    *out = text;
    *out_len = len;
    return GN_OK;
}

/* ---- Normalizing line endings and spaces ---- */

/* Returns the replacement for a multi-byte character: '\n', ' ', 0 to delete the character, or -1 to keep it. */
static int plain_character(const uint8_t *c, size_t len)
{
    if (len == 2 && c[0] == 0xc2U) {
        return c[1] == 0xa0U ? ' ' : c[1] == 0xadU ? 0 : -1;
    }
    if (len != 3) {
        return -1;
    }
    uint32_t code = (c[0] & 0x0fU) << 12U | (c[1] & 0x3fU) << 6U | (c[2] & 0x3fU);
    if (code == 0x2028U || code == 0x2029U) {
        return '\n';
    }
    if ((code >= 0x2000U && code <= 0x200aU) || code == 0x1680U || code == 0x202fU || code == 0x205fU ||
        code == 0x3000U) {
        return ' ';
    }
    bool direction = code == 0x200eU || code == 0x200fU || (code >= 0x202aU && code <= 0x202eU) ||
                     (code >= 0x2066U && code <= 0x2069U);
    return direction || code == 0x200bU || code == 0x2060U || code == 0xfeffU ? 0 : -1;
}

/* Normalizes `text` in place and returns its new length. If `characters` is false, multi-byte characters are kept,
 * except for a leading byte order mark or other invisible character. */
static size_t convert(uint8_t *text, size_t len, bool characters)
{
    size_t to = 0;

    for (size_t at = 0; at < len;) {
        size_t n = text[at] < 0x80U ? 1U : gn_utf8_char_len(text + at, len - at);
        int plain = n > 1 && (characters || at == 0) ? plain_character(text + at, n) : -1;
        plain = !characters && plain != 0 ? -1 : plain;
        n = n == 0 ? 1U : n;
        if (text[at] == '\r') {
            n += at + 1U < len && text[at + 1U] == '\n' ? 1U : 0;
            plain = '\n';
        }
        if (plain < 0) {
            memmove(text + to, text + at, n);
            to += n;
        } else if (plain > 0) {
            text[to++] = (uint8_t)plain;
        }
        at += n;
    }
    return to > 0 && text[to - 1U] == 0x1aU ? to - 1U : to;
}

size_t gn_plain_bytes(uint8_t *text, size_t len)
{
    return convert(text, len, true);
}

static enum gn_err make_utf8(const struct gn_alloc *alloc, uint8_t **data, size_t *len)
{
    struct utf16 u;
    uint8_t *text = NULL;
    size_t text_len = 0;

    if (!find_utf16(&u, *data, *len)) {
        return GN_OK;
    }
    enum gn_err err = decode_utf16(&u, alloc, &text, &text_len);
    if (err == GN_OK) {
        gn_alloc_free(alloc, *data);
        *data = text;
        *len = text_len;
    }
    return err;
}

enum gn_err gn_plain_text(const struct gn_alloc *alloc, uint8_t **data, size_t *len)
{
    enum gn_err err = make_utf8(alloc, data, len);

    if (err == GN_OK) {
        *len = convert(*data, *len, true);
        (*data)[*len] = '\0';
    }
    return err;
}

enum gn_err gn_plain_lines(const struct gn_alloc *alloc, uint8_t **data, size_t *len)
{
    enum gn_err err = make_utf8(alloc, data, len);

    if (err == GN_OK) {
        *len = convert(*data, *len, false);
        (*data)[*len] = '\0';
    }
    return err;
}
