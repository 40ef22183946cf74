/* transport/mainline/bencode.h - reads and writes bencoding (BEP 3) without allocating memory.
 *
 * A value is a slice that holds its complete encoding. An empty slice represents a missing value, and every function
 * accepts it, so calls can be nested. The keys of a dictionary may be in any order.
 */
#ifndef GN_TRANSPORT_MAINLINE_BENCODE_H
#define GN_TRANSPORT_MAINLINE_BENCODE_H

#include "base/slice.h"

/* Returns the value at the start of `data`, or an empty slice if it is malformed or truncated. */
struct gn_slice gn_bencode_first(struct gn_slice data);
/* Returns the first value of `key`, or an empty slice if it is absent or if `dict` is not a dictionary. */
struct gn_slice gn_bencode_find(struct gn_slice dict, const char *key);
/* Returns the encoded elements of `list` for gn_bencode_next, or an empty slice if `list` is not a list. */
struct gn_slice gn_bencode_elements(struct gn_slice list);
/* Removes the first value from `elements` and returns it. Returns an empty slice at the end. */
struct gn_slice gn_bencode_next(struct gn_slice *elements);
/* Returns the bytes of a string, or an empty slice if `value` is not a string. */
struct gn_slice gn_bencode_string(struct gn_slice value);
/* Returns an integer from 0 to INT64_MAX, or -1 if `value` is anything else. */
int64_t gn_bencode_natural(struct gn_slice value);

/* Appends text that is already encoded, such as "d1:a". */
void gn_bencode_put_raw(struct gn_writer *w, const char *encoded);
void gn_bencode_put_string(struct gn_writer *w, const void *data, size_t len);
/* Appends an integer, which must not be negative. */
void gn_bencode_put_natural(struct gn_writer *w, int64_t value);

#endif
