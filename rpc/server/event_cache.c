/* rpc/server/event_cache.c - compares and stores the key of the latest event. */
#include "rpc/server/event_cache.h"

bool gn_rpc_event_cache_select(struct gn_rpc_event_cache *c, const struct gn_slice *key, size_t key_len)
{
    struct gn_reader stored;
    bool is_same = !c->data.has_failed;
    gn_reader_init(&stored, gn_buffer_slice(&c->key));
    for (size_t i = 0; i < key_len && is_same; i++)
        is_same = gn_slice_eq(gn_reader_take(&stored, key[i].len), key[i]);
    if (is_same && gn_reader_left(&stored) == 0)
        return true;
    gn_buffer_clear(&c->key, NULL);
    gn_json_printer_clear(&c->data);
    for (size_t i = 0; i < key_len; i++)
        c->data.has_failed |= !gn_buffer_append(&c->key, NULL, key[i].data, key[i].len);
    return false;
}

void gn_rpc_event_cache_fini(struct gn_rpc_event_cache *c)
{
    gn_buffer_fini(&c->key, NULL);
    gn_buffer_fini(&c->data.text, NULL);
}
