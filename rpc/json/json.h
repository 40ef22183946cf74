/* rpc/json/json.h - builds and prints JSON values with jansson.
 *
 * Every function that returns a json_t returns a new reference, or NULL if memory runs out.
 */
#ifndef GN_RPC_JSON_JSON_H
#define GN_RPC_JSON_JSON_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

/* Builds a JSON object. A failed allocation sets `bad`, so the caller checks only the result of gn_json_end. */

struct gn_json {
    json_t *object;
    bool bad;
};
void gn_json_begin(struct gn_json *j);
/* Sets the field `name` of the object, and takes ownership of `value`. */
void gn_json_set(struct gn_json *j, const char *name, json_t *value);
json_t *gn_json_end(struct gn_json *j); /* Returns the object, or NULL if any allocation failed. */

/* Converts text to a JSON string. A NULL pointer becomes null. NUL bytes and invalid UTF-8 become U+FFFD. */
json_t *gn_json_text(const char *text);
json_t *gn_json_bytes(struct gn_slice text);
json_t *gn_json_u64(uint64_t n); /* Converts `n` to a JSON integer. Values above INT64_MAX are clamped. */
json_t *gn_json_id(const struct gn_id *id);
json_t *gn_json_addr(const struct gn_addr *addr);

/* Appends `value` to `array` and takes ownership of `value`. Returns false if either argument is NULL. */
bool gn_json_append(json_t *array, json_t *value);

/* Returns the length of the JSON value at the start of `text`, without validating the value or allocating memory. Sets
 * `*values` to an upper bound of the number of values that a parser would create. Parsed JSON needs up to 200 bytes
 * for each value, so check that number before you parse a large input. */
size_t gn_json_measure(struct gn_slice text, size_t *values);

/* The jansson flags for all JSON output. They print one line, and print 3.84 instead of 3.8399999999999999. */
#define GN_JSON_PRINTED (JSON_COMPACT | JSON_ENCODE_ANY | JSON_REAL_PRECISION(15))

/* Prints `value` and a line feed into a new NUL-terminated string, which the caller frees with gn_json_free_text.
 * Returns GN_E_NO_MEMORY if `value` is NULL or an allocation fails. */
GN_MUST_CHECK enum gn_err gn_json_print(char **out, size_t *len, const json_t *value);
void gn_json_free_text(char *text);

#endif
