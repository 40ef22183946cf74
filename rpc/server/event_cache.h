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

/* The JSON that the messages of one frame share. Only the start of their ids differs. */
struct gn_rpc_frame_fields {
    struct gn_id id, publisher;
    uint64_t session, at;
    struct gn_json_printer text; /* The text before the number, followed by the text after it. */
    size_t number_at;
};

/* The JSON between the number of an event and its data, which the events of one millisecond share. */
struct gn_rpc_event_fields {
    const char *type;
    uint64_t at_ms;
    struct gn_json_printer text;
};

/* Returns true if `data` holds the event that the pieces of `key` identify. Otherwise empties `data`, and the caller
 * must print the event. The key must determine every field of the event. */
bool gn_rpc_event_cache_select(struct gn_rpc_event_cache *c, const struct gn_slice *key, size_t key_len);
/* Frees the memory, and leaves an empty cache. */
void gn_rpc_event_cache_fini(struct gn_rpc_event_cache *c);

#endif
