/* transport/mainline/bencode.c - reads and writes bencoding. */
#include "transport/mainline/bencode.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const struct gn_slice missing = {0};

static struct gn_slice after(struct gn_slice s, size_t count)
{
    return gn_slice_of(s.data + count, s.len - count);
}

/* Reads decimal digits at `*at`, and the character `end` after them. Returns -1 if they are missing or overflow. */
static int64_t read_digits(struct gn_slice s, size_t *at, uint8_t end)
{
    const size_t start = *at;
    int64_t value = 0;
    for (; *at < s.len && s.data[*at] >= '0' && s.data[*at] <= '9'; ++*at) {
        const int digit = s.data[*at] - '0';
        if (value > (INT64_MAX - digit) / 10)
            return -1;
        value = value * 10 + digit;
    }
    if (*at == start || *at == s.len || s.data[*at] != end)
        return -1;
    ++*at;
    return value;
}

/* Advances `*at` past an integer or a string. Returns false if there is neither. */
static bool skip_scalar(struct gn_slice s, size_t *at)
{
    if (s.data[*at] == 'i') {
        *at += *at + 1 < s.len && s.data[*at + 1] == '-' ? 2 : 1;
        return read_digits(s, at, 'e') >= 0;
    }
    const int64_t len = read_digits(s, at, ':');
    if (len < 0 || (uint64_t)len > s.len - *at)
        return false;
    *at += (size_t)len;
    return true;
}

struct gn_slice gn_bencode_first(struct gn_slice data)
{
    size_t at = 0, depth = 0;
    while (at < data.len) {
        if (data.data[at] == 'd' || data.data[at] == 'l') {
            depth++;
            at++;
        } else if (data.data[at] == 'e' && depth > 0) {
            depth--;
            at++;
        } else if (!skip_scalar(data, &at)) {
            break;
        }
        if (depth == 0)
            return gn_slice_of(data.data, at);
    }
    return missing;
}

struct gn_slice gn_bencode_next(struct gn_slice *elements)
{
    const struct gn_slice value = gn_bencode_first(*elements);
    *elements = value.len ? after(*elements, value.len) : missing;
    return value;
}

struct gn_slice gn_bencode_elements(struct gn_slice list)
{
    return list.len && list.data[0] == 'l' ? after(list, 1) : missing;
}

struct gn_slice gn_bencode_find(struct gn_slice dict, const char *key)
{
    struct gn_slice rest = dict.len && dict.data[0] == 'd' ? after(dict, 1) : missing;
    while (rest.len) {
        const struct gn_slice name = gn_bencode_string(gn_bencode_next(&rest));
        const struct gn_slice value = gn_bencode_next(&rest);
        if (gn_slice_eq(name, gn_slice_str(key)))
            return value;
    }
    return missing;
}

struct gn_slice gn_bencode_string(struct gn_slice value)
{
    size_t at = 0;
    const int64_t len = read_digits(value, &at, ':');
    return len >= 0 && (uint64_t)len == value.len - at ? after(value, at) : missing;
}

int64_t gn_bencode_natural(struct gn_slice value)
{
    size_t at = 1;
    return value.len && value.data[0] == 'i' ? read_digits(value, &at, 'e') : -1;
}

void gn_bencode_put_raw(struct gn_writer *w, const char *encoded)
{
    gn_writer_bytes(w, encoded, strlen(encoded));
}

void gn_bencode_put_string(struct gn_writer *w, const void *data, size_t len)
{
    char prefix[24];
    (void)snprintf(prefix, sizeof prefix, "%zu:", len);
    gn_bencode_put_raw(w, prefix);
    gn_writer_bytes(w, data, len);
}

void gn_bencode_put_natural(struct gn_writer *w, int64_t value)
{
    char text[24];
    (void)snprintf(text, sizeof text, "i%" PRId64 "e", value);
    gn_bencode_put_raw(w, text);
}
