/* base/plain.h - normalizes text saved by editors, spreadsheets and browsers to UTF-8 with LF line endings and ASCII
 * spaces. */
#ifndef GN_BASE_PLAIN_H
#define GN_BASE_PLAIN_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

/* Normalizes the text in `*data` and terminates it with a NUL. The buffer must come from `alloc` and have space for
 * a NUL after `*len` bytes. It may be replaced with a new buffer.
 *
 * - UTF-16 is converted to UTF-8. It is recognized by a byte order mark or by leading ASCII characters.
 * - CR LF, CR, U+2028 and U+2029 become LF.
 * - No-break spaces and other Unicode spaces become ASCII spaces.
 * - Byte order marks, zero-width spaces, soft hyphens, direction marks and a final Ctrl-Z are removed.
 * - Invalid UTF-8 and NUL bytes are left unchanged.
 *
 * Returns GN_E_INVALID for truncated UTF-16 or an unpaired surrogate, or GN_E_NO_MEMORY. After an error, the text is
 * unchanged.
 */
GN_MUST_CHECK enum gn_err gn_plain_text(const struct gn_alloc *alloc, uint8_t **data, size_t *len);
/* Works like gn_plain_text, for lines whose contents must be preserved. Only converts UTF-16 and CR line endings,
 * and removes a leading byte order mark and a final Ctrl-Z. */
GN_MUST_CHECK enum gn_err gn_plain_lines(const struct gn_alloc *alloc, uint8_t **data, size_t *len);
/* Normalizes UTF-8 text in place, as gn_plain_text does. Returns the new length, which never exceeds `len`. */
size_t gn_plain_bytes(uint8_t *text, size_t len);

#endif
