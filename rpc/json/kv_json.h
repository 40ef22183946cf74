/* rpc/json/kv_json.h - reads the JSON forms of a key file: JSON Lines, arrays, and the exports of etcd and Consul.
 *
 * Only one entry is parsed at a time, and its size is checked first, so the memory does not depend on the input.
 */
#ifndef GN_RPC_JSON_KV_JSON_H
#define GN_RPC_JSON_KV_JSON_H

#include "rpc/json/kv_file.h"

/* Maximum size of one entry. The largest value fits even if each of its bytes is written as \u00XX. */
#define GN_KV_JSON_ENTRY_MAX 8388608U

#define GN_KV_FILE_CHOOSE "Use 'kv import --values base64' to decode the values, or '--values plain' to keep them"

/* Returns true if a JSON array of objects, or a response of etcd, starts at f->at. */
bool gn_kv_json_is_document(const struct gn_kv_file *f);
/* Parses the next entry of the document that starts at f->at, or that f->document says is open. Returns GN_E_NOT_FOUND
 * after the end of the document, and GN_E_MALFORMED as gn_kv_file_next does. */
GN_MUST_CHECK enum gn_err gn_kv_json_next(struct gn_kv_file *f, struct gn_kv_file_item *out);
/* Parses the `len` bytes at f->at as one entry, and moves past them. The key and the value replace that text. */
GN_MUST_CHECK enum gn_err gn_kv_json_entry(struct gn_kv_file *f, struct gn_kv_file_item *out, size_t len);

#endif
