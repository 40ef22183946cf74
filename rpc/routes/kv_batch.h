/* rpc/routes/kv_batch.h - writes the values of keys in listings, and connects the parser of import files. */
#ifndef GN_RPC_ROUTES_KV_BATCH_H
#define GN_RPC_ROUTES_KV_BATCH_H

#include <jansson.h>

#include "base/slice.h"
#include "base/time.h"

struct gn_rpc_server;

/* The parser is gn_kv_file_batch, which belongs to the command line. A server without a parser responds with 501. */
typedef json_t *(*gn_rpc_import_parser_fn)(char *why, struct gn_slice text, gn_wall_s now);
void gn_rpc_set_import_parser(struct gn_rpc_server *s, gn_rpc_import_parser_fn parser);

/* Returns the struct gn_slice at `member` as a base64 string, or NULL if there is no memory. */
json_t *gn_rpc_write_base64(const void *member);

#endif
