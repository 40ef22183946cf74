/* rpc/redis/watched.c - compares the revisions of keys, so that writes need not know which keys are watched. */
#include "rpc/redis/watched.h"

#define RECORD_FIXED 10U

void gn_redis_watched_add(struct gn_redis_watched *w, struct gn_redis_batch *batch, struct gn_slice key)
{
    struct gn_writer out;
    if (key.len > GN_API_KV_KEY_MAX) /* Such a key can never be written. */
        return;
    if (w->len == GN_API_KV_DIRECT_BATCH_MAX) {
        gn_redis_batch_fail(batch, GN_E_LIMIT, "a connection can watch at most 10000 keys");
        return;
    }
    uint8_t *record = gn_buffer_room(&w->records, NULL, RECORD_FIXED + key.len);
    if (!record) {
        gn_redis_batch_fail(batch, GN_E_NO_MEMORY, NULL);
        return;
    }
    gn_writer_init(&out, record, RECORD_FIXED + key.len);
    gn_writer_u64(&out, gn_redis_batch_revision(batch, key));
    gn_writer_u16(&out, (uint16_t)key.len);
    gn_writer_bytes(&out, key.data, key.len);
    gn_buffer_grow(&w->records, out.len);
    w->len++;
}

bool gn_redis_watched_has_changed(const struct gn_redis_watched *w, struct gn_redis_batch *batch)
{
    struct gn_reader in;
    gn_reader_init(&in, gn_buffer_slice(&w->records));
    for (size_t i = 0; i < w->len; i++) {
        const uint64_t revision = gn_reader_u64(&in);
        if (gn_redis_batch_revision(batch, gn_reader_take(&in, gn_reader_u16(&in))) != revision) {
            batch->awaits_disk = true; /* The change may not be on disk yet. */
            return true;
        }
    }
    return false;
}

void gn_redis_watched_list(const struct gn_redis_watched *w, struct gn_redis_turn *turn)
{
    struct gn_reader in;
    gn_reader_init(&in, gn_buffer_slice(&w->records));
    for (size_t i = 0; i < w->len; i++) {
        (void)gn_reader_u64(&in);
        gn_redis_turn_add_key(turn, gn_reader_take(&in, gn_reader_u16(&in)));
    }
}

void gn_redis_watched_clear(struct gn_redis_watched *w)
{
    gn_buffer_fini(&w->records, NULL);
    w->len = 0;
}
