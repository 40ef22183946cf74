/* base/pasted.h - recovers a link that was altered by a chat program, a mail client, a web page or a shell. */
#ifndef GN_BASE_PASTED_H
#define GN_BASE_PASTED_H

#include <stddef.h>

#include "base/err.h"
#include "base/slice.h"

/* Extracts the part of a link that follows `scheme`, such as "ghost:", and writes it to `out` with a NUL. Sets
 * `*len` to its length.
 *
 * Removes line breaks and backslashes, converts "&amp;" to '&', and decodes a link that was percent-encoded as a
 * whole. The link ends at the first text that cannot belong to it, such as a following word, a bracket, a quote or a
 * full stop. The scheme may be in upper case and may be followed by slashes. Parameters have the form key=value and
 * follow '?', '&' or ','. The value of the `name` parameter may contain spaces.
 *
 * Returns GN_E_NOT_FOUND if the text lacks the scheme, but still fills `out`. Returns GN_E_LIMIT and sets `out` to
 * "" if `cap` is less than text.len + 1.
 */
GN_MUST_CHECK enum gn_err gn_pasted_link(char *out, size_t *len, size_t cap, const char *scheme, struct gn_slice text);

#endif
