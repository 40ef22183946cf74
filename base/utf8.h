/* base/utf8.h - validates UTF-8 (RFC 3629). Surrogates, overlong forms and code points above U+10FFFF are invalid. */
#ifndef GN_BASE_UTF8_H
#define GN_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>

/* Returns the length in bytes of the first character of `data`. Returns 0 if the character is invalid or incomplete,
 * or if `len` is 0. */
size_t gn_utf8_char_len(const uint8_t *data, size_t len);
/* Returns true if `data` is valid UTF-8. Empty input and NUL bytes are valid. */
bool gn_utf8_is_valid(const uint8_t *data, size_t len);
/* Returns true if `data` is valid UTF-8 without NUL bytes, which C strings, shells and many JSON parsers cannot
 * handle. */
bool gn_utf8_is_text(const uint8_t *data, size_t len);
/* Returns true if `text` is UTF-8 without ASCII control characters, which a terminal would interpret. */
bool gn_utf8_is_printable(const char *text);
/* Returns the length of the longest prefix of `data` that has at most `max` bytes and does not split a character.
 * `data` must be valid UTF-8. */
size_t gn_utf8_cut(const uint8_t *data, size_t len, size_t max);

/* State for validating text that arrives in chunks. Start with a zeroed struct. */
struct gn_utf8_state {
    uint8_t left;      /* Number of continuation bytes that the current character still needs. */
    uint8_t low, high; /* Allowed range of the next continuation byte. */
};

/* Validates the next chunk. Returns false as soon as the text is invalid, after which `s` must not be used. */
bool gn_utf8_feed(struct gn_utf8_state *s, const uint8_t *data, size_t len);
/* Returns true if the text so far ends at a character boundary. */
bool gn_utf8_is_whole(const struct gn_utf8_state *s);

#endif
