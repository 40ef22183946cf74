/* sim/text/text.c - splits text into lines and words, and parses decimal numbers. */
#include "sim/text/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/plain.h"

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

struct gn_slice gn_text_unquote(struct gn_slice s)
{
    const bool quoted = s.len >= 2 && (s.data[0] == '"' || s.data[0] == '\'') && s.data[s.len - 1U] == s.data[0];

    return quoted ? gn_plain_trim(gn_slice_of(s.data + 1, s.len - 2U)) : s;
}

static struct gn_slice without_comment(struct gn_slice s)
{
    for (size_t i = 0; i < s.len; i++) {
        if ((s.data[i] == '#' || s.data[i] == ';') && (i == 0 || is_space(s.data[i - 1U]))) {
            s.len = i;
        }
    }
    return s;
}

/* Returns the text before the next separator, and advances *rest past the separator. */
static struct gn_slice next_piece(struct gn_slice *rest, char separator)
{
    struct gn_slice piece = *rest;
    const uint8_t *end = memchr(rest->data, separator, rest->len);

    if (end) {
        piece.len = (size_t)(end - rest->data);
        *rest = gn_slice_of(end + 1, rest->len - piece.len - 1U);
    } else {
        *rest = gn_slice_of(NULL, 0);
    }
    return piece;
}

bool gn_text_line(struct gn_slice *line, struct gn_slice *rest)
{
    if (rest->len == 0) {
        return false;
    }
    *line = gn_plain_trim(without_comment(next_piece(rest, '\n')));
    return true;
}

bool gn_text_piece(struct gn_slice *piece, struct gn_slice *rest, char separator)
{
    if (!rest->data) {
        return false;
    }
    if (rest->len > 0) {
        *piece = gn_plain_trim(next_piece(rest, separator));
    } else { /* The text is used up, so the last piece is empty. */
        *piece = *rest;
        rest->data = NULL;
    }
    return true;
}

bool gn_text_word(struct gn_slice *word, struct gn_slice *rest)
{
    *word = gn_plain_word(rest);
    return word->len > 0;
}

bool gn_text_is(struct gn_slice text, const char *word)
{
    return text.len == strlen(word) && memcmp(text.data, word, text.len) == 0;
}

static uint8_t small_letter(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

bool gn_text_same(struct gn_slice a, struct gn_slice b)
{
    size_t same = 0;

    while (same < a.len && same < b.len && small_letter(a.data[same]) == small_letter(b.data[same])) {
        same++;
    }
    return same == a.len && same == b.len;
}

static enum gn_err add_digit(uint64_t *number, uint8_t digit)
{
    if (*number > (UINT64_MAX - digit) / 10U) {
        return GN_E_LIMIT;
    }
    *number = *number * 10U + digit;
    return GN_OK;
}

enum gn_err gn_text_decimal(uint64_t *out, struct gn_slice text, unsigned places)
{
    unsigned after = 0, digits = 0;
    bool point = false;
    enum gn_err err = GN_OK;

    *out = 0;
    for (size_t i = 0; err == GN_OK && i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '.' && !point && digits > 0) {
            point = true;
        } else if (c >= '0' && c <= '9' && after < places + (point ? 0U : 1U)) {
            err = add_digit(out, (uint8_t)(c - '0'));
            digits++;
            after += point;
        } else {
            err = GN_E_INVALID;
        }
    }
    if (digits == 0 || (point && after == 0)) {
        err = err == GN_OK ? GN_E_INVALID : err;
    }
    for (; err == GN_OK && after < places; after++) {
        err = add_digit(out, 0);
    }
    return err;
}

enum gn_err gn_text_fail(struct gn_text_error *e, enum gn_err err, unsigned line, const char *format, ...)
{
    va_list args;

    e->line = line;
    va_start(args, format);
    (void)vsnprintf(e->why, sizeof e->why, format, args);
    va_end(args);
    return err;
}
