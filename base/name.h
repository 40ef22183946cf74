/* base/name.h - validates file names received from peers, and escapes unsafe names for display. */
#ifndef GN_BASE_NAME_H
#define GN_BASE_NAME_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_NAME_COMPONENT_MAX 255U
/* Maximum length of a relative path. It leaves space in PATH_MAX for the parent folder. */
#define GN_NAME_PATH_MAX 4000U

/* Returns true if `name` is a safe path component. It must be 1 to 255 bytes of valid UTF-8, must not be "." or
 * "..", and must not contain '/' or a control character (C0, DEL, C1, U+2028, U+2029). */
bool gn_name_component_ok(struct gn_slice name);
/* Returns true if `path` is a relative path of up to GN_NAME_PATH_MAX bytes that consists of safe components
 * separated by single slashes. */
bool gn_name_path_ok(struct gn_slice path);

/* Returns the length in bytes of the first character of `text`, or 1 for a byte that is not valid UTF-8. Sets *unsafe
 * to the code point if the character could control a terminal or reorder the text around it, to U+FFFD for an invalid
 * byte or NUL, and to 0 otherwise. `text` must not be empty. */
size_t gn_name_next_char(uint32_t *unsafe, struct gn_slice text);
/* Replaces each byte of the unsafe characters in the string `text` with '?'. With `keep_layout`, line feeds and tabs
 * are kept. */
void gn_name_mask(char *text, bool keep_layout);

/* Percent-encodes `name` for display or for a link, and writes it to `out` with a NUL. The encoded bytes are invalid
 * UTF-8, control characters, bidirectional controls, '%', and also '/' unless `keep_slash` is true. The result is
 * valid UTF-8, and gn_name_unescape restores the original exactly. Returns GN_E_LIMIT and sets `out` to "" if `cap`
 * is too small. A `cap` of 3 * name.len + 1 is always enough. */
GN_MUST_CHECK enum gn_err gn_name_escape(char *out, size_t cap, struct gn_slice name, bool keep_slash);
/* Decodes percent-encoded `text` into `out`, without a NUL, and sets `*out_len`. The result is never longer than
 * `text`. Returns GN_E_INVALID if a '%' is not followed by two hex digits, or GN_E_LIMIT if the result exceeds `cap`
 * bytes. */
GN_MUST_CHECK enum gn_err gn_name_unescape(uint8_t *out, size_t *out_len, size_t cap, struct gn_slice text);
/* Converts any name to a safe, NUL-terminated path component. Keeps only the part after the last '/',
 * percent-encodes unsafe bytes and the names "." and "..", and replaces an empty name with "unnamed". A long result
 * is truncated at a character boundary. */
void gn_name_sanitize(char out[GN_NAME_COMPONENT_MAX + 1U], struct gn_slice name);

#endif
