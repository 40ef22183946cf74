/* rpc/json/load.h - parses a JSON document faster than jansson does by itself. */
#ifndef GN_RPC_JSON_LOAD_H
#define GN_RPC_JSON_LOAD_H

#include <jansson.h>

#include "base/slice.h"

/* Returns the same result as json_loadb with JSON_REJECT_DUPLICATES. Fills `*error` if the result is NULL. */
json_t *gn_json_load(json_error_t *error, struct gn_slice text);
/* Works like gn_json_load, but may omit all items except the last one from the arrays that are fields of the root. The
 * omitted items are not validated. */
json_t *gn_json_load_last_items(struct gn_slice text);

#endif
