/* rpc/json/json.h - builds answers and reads requests, strictly, on top of jansson.
 *
 * Life: json_t is counted by jansson; functions that return one give it. Threads: one owner. Purity: pure (jansson).
 */
#ifndef GN_RPC_JSON_JSON_H
#define GN_RPC_JSON_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

/* ---- building: values are NULL when memory is out, and that is noticed once, in gn_json_end ---- */

struct gn_json {
    json_t *object;
    bool bad;
};
void gn_json_begin(struct gn_json *j);
void gn_json_set(struct gn_json *j, const char *name, json_t *value); /* takes value */
json_t *gn_json_end(struct gn_json *j);                               /* gives; NULL: out of memory */

/* NULL becomes null; bytes that are not UTF-8, and NUL, become U+FFFD. */
json_t *gn_json_text(const char *text);
json_t *gn_json_bytes(struct gn_slice text);
json_t *gn_json_u64(uint64_t n); /* above INT64_MAX: INT64_MAX */
json_t *gn_json_id(const struct gn_id *id);
json_t *gn_json_addr(const struct gn_addr *addr);

/* Appends to an array, taking value; false when either is NULL. */
bool gn_json_append(json_t *array, json_t *value);

/* How JSON is written everywhere: on one line, and 3.84 as 3.84, not as the 3.8399999999999999 that it nearly is. */
#define GN_JSON_PRINTED (JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(15))

/* Writes the document and a line feed into memory of *out (free with gn_json_free_text), NUL behind. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_json_print(char **out, size_t *len, const json_t *value);
void gn_json_free_text(char *text);

#endif
