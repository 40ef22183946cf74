/* rpc/server/event_cache.h - keeps the JSON of the latest event, so that the event is encoded once for all feeds.
 *
 * A zeroed struct is an empty cache.
 */
#ifndef GN_RPC_SERVER_EVENT_CACHE_H
#define GN_RPC_SERVER_EVENT_CACHE_H

#include "rpc/json/printer.h"

struct gn_rpc_event_cache {
    struct gn_buffer key;
    struct gn_json_printer data;
};

/* Returns true if `data` holds the event that the pieces of `key` identify. Otherwise empties `data`, and the caller
 * must print the event. The key must determine every field of the event. */
bool gn_rpc_event_cache_select(struct gn_rpc_event_cache *c, const struct gn_slice *key, size_t key_len);
/* Frees the memory, and leaves an empty cache. */
void gn_rpc_event_cache_fini(struct gn_rpc_event_cache *c);

#endif
