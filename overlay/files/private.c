/* overlay/files/private.c - encodes the private files of a folder as number ranges, and as a bitmap. */
#include "overlay/files/private.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ITEM_MAX 22U /* Maximum number of characters that one separator and one number take up in the list. */

/* Parses a decimal number, and advances *at. Returns false if there is no digit or the number is too large. */
static bool read_number(uint64_t *out, const char **at)
{
    const char *begin = *at;
    for (*out = 0; **at >= '0' && **at <= '9'; ++*at) {
        if (*out > UINT64_MAX / 10U - 1U)
            return false;
        *out = *out * 10U + (uint64_t)(**at - '0');
    }
    return *at > begin;
}

/* Parses one range and the dot that follows it, and advances *at. Returns false on a syntax error. */
static bool read_range(uint64_t *first, uint64_t *last, const char **at)
{
    if (!read_number(first, at))
        return false;
    *last = *first;
    if (**at == '-') {
        ++*at;
        if (**at == '\0')
            *last = UINT64_MAX;
        else if (!read_number(last, at))
            return false;
    }
    if (**at == '.' && (*at)[1] != '\0')
        ++*at;
    else if (**at != '\0')
        return false;
    return true;
}

void gn_private_add(char text[GN_PRIVATE_MAX + 1U], uint64_t end, bool follows)
{
    size_t len = strlen(text);
    if (gn_private_is_full(text))
        return; /* The last range is open-ended, so it already includes this entry. */
    const char *dot = strrchr(text, '.'), *dash = strchr(dot ? dot : text, '-');
    const bool full = GN_PRIVATE_MAX - len < ITEM_MAX;
    if (len > 0 && (follows || full)) { /* The last range is extended instead of starting a new range. */
        len = dash ? (size_t)(dash - text) : len;
        text[len++] = '-';
    } else if (len > 0) {
        text[len++] = '.';
    }
    text[len] = '\0';
    if (!full)
        (void)snprintf(text + len, GN_PRIVATE_MAX + 1U - len, "%" PRIu64, end);
}

bool gn_private_has(const char *text, uint64_t end)
{
    uint64_t first, last;
    while (*text && read_range(&first, &last, &text)) {
        if (end >= first && end <= last)
            return true;
    }
    return false;
}

void gn_private_read(char out[GN_PRIVATE_MAX + 1U], struct gn_slice word)
{
    uint64_t first, last;
    const char *at = out;
    const size_t len = word.len <= GN_PRIVATE_MAX ? word.len : 0;
    if (len > 0)
        memcpy(out, word.data, len);
    out[len] = '\0';
    while (*at && read_range(&first, &last, &at))
        continue;
    if (*at || strlen(out) != word.len)
        (void)snprintf(out, GN_PRIVATE_MAX + 1U, "0-");
}

bool gn_private_is_full(const char *text)
{
    return text[0] && text[strlen(text) - 1U] == '-';
}

bool gn_private_is_in_open_range(const char *text, uint64_t end)
{
    const char *dot = strrchr(text, '.');
    return gn_private_is_full(text) && gn_private_has(dot ? dot + 1 : text, end);
}

/* ---- the bitmap ---- */

static const uint8_t bitmap_magic[] = {'G', 'N', 'P', 'B', 1}; /* The last byte is the format number. */
#define BITMAP_HEADER (sizeof bitmap_magic + GN_ID_BYTES)

size_t gn_private_bitmap_size(size_t entries)
{
    return BITMAP_HEADER + (entries + 7U) / 8U;
}

void gn_private_bitmap_set(uint8_t *bitmap, uint32_t index)
{
    bitmap[BITMAP_HEADER + index / 8U] |= (uint8_t)(0x80U >> (index % 8U));
}

void gn_private_bitmap_bind(uint8_t *bitmap, const struct gn_id *folder)
{
    memcpy(bitmap, bitmap_magic, sizeof bitmap_magic);
    memcpy(bitmap + sizeof bitmap_magic, folder->b, GN_ID_BYTES);
}

bool gn_private_bitmap_is_claimed(struct gn_slice start)
{
    return start.len >= sizeof bitmap_magic && memcmp(start.data, bitmap_magic, sizeof bitmap_magic) == 0;
}

bool gn_private_bitmap_is_valid(struct gn_slice bitmap, const struct gn_id *folder, uint32_t entries)
{
    uint8_t header[BITMAP_HEADER];
    gn_private_bitmap_bind(header, folder);
    return bitmap.len == gn_private_bitmap_size(entries) && memcmp(bitmap.data, header, sizeof header) == 0;
}

bool gn_private_bitmap_has(struct gn_slice bitmap, uint32_t index)
{
    const size_t at = BITMAP_HEADER + index / 8U;
    return at >= bitmap.len || (bitmap.data[at] & (0x80U >> (index % 8U)));
}
