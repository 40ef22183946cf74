/* rpc/json/problem.h - writes and reads errors as problem documents (RFC 9457).
 *
 *   {"type":"about:blank","title":"Not Found","status":404,"detail":"...","code":"NOT_FOUND"}
 *
 * `code` is the result of gn_err_name, so the client recovers the node's exact error. `detail` is human-readable.
 */
#ifndef GN_RPC_JSON_PROBLEM_H
#define GN_RPC_JSON_PROBLEM_H

#include <stddef.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_PROBLEM_MAX 4096U
#define GN_PROBLEM_TYPE "application/problem+json"

/* Returns the HTTP status for `err`. docs/reference/api.md lists the mapping. */
unsigned gn_problem_status(enum gn_err err);
/* Returns the error for a response that has no problem document. Returns GN_OK for a status below 400. */
enum gn_err gn_problem_err(unsigned status);
/* Writes a NUL-terminated problem document without a line feed, and returns its length. If `status` is 0, the status
 * is derived from `err`. If `detail` is NULL, the standard text of `err` is used. The document is always valid JSON,
 * because `detail` is truncated and escaped as needed. */
size_t gn_problem_write(char out[GN_PROBLEM_MAX], enum gn_err err, unsigned status, const char *detail);
/* Parses a problem document. Sets `*err` from its code, or from `status` if the code is unknown. Fills `detail` with
 * a NUL-terminated, possibly empty message. Returns GN_E_MALFORMED if `document` is not a JSON object, but still
 * sets `*err` from `status`. */
GN_MUST_CHECK enum gn_err gn_problem_read(enum gn_err *err, char *detail, size_t detail_cap, unsigned status,
                                          struct gn_slice document);

#endif
