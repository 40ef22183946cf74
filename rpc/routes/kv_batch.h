/* rpc/routes/kv_batch.h - writes the values of keys in listings. */
#ifndef GN_RPC_ROUTES_KV_BATCH_H
#define GN_RPC_ROUTES_KV_BATCH_H

#include <jansson.h>

/* Returns the struct gn_slice at `member` as a base64 string, or NULL if there is no memory. */
json_t *gn_rpc_write_base64(const void *member);

#endif
