/* overlay/spaces/purge_dates.c - encodes and signs the dates and the scope of a purge. */
#include "overlay/spaces/purge_dates.h"

#include "base/time.h"
#include "overlay/spaces/conflict.h"

#define PURGE_MESSAGE (12U + GN_ID_BYTES + GN_KV_PURGE_MAX)

static void extend_scope(struct gn_kv_purge_scope *scope, struct gn_kv_seen write)
{
    struct gn_kv_seen *oldest = &write;
    if (write.author == GN_KV_ANY_AUTHOR) {
        scope->floor = gn_time_max(scope->floor, write.version);
        return;
    }
    for (size_t i = 0; i < scope->len; i++) {
        struct gn_kv_seen *known = &scope->authors[i];
        if (gn_kv_conflict_is_same_node(known->author, write.author)) {
            known->version = gn_time_max(known->version, write.version);
            return;
        }
        oldest = known->version < oldest->version ? known : oldest;
    }
    if (scope->len < GN_KV_PURGE_AUTHORS) {
        scope->authors[scope->len++] = write;
        return;
    }
    scope->floor = gn_time_max(scope->floor, oldest->version);
    *oldest = write;
}

void gn_kv_purge_scope_add(struct gn_kv_purge_scope *scope, const struct gn_kv_entry *e)
{
    if (gn_kv_entry_ends(e) == UINT64_MAX)
        return;
    extend_scope(scope, (struct gn_kv_seen){e->is_grouped ? e->author : GN_KV_ANY_AUTHOR, e->version});
    for (size_t i = 0; i < e->seen_len; i++)
        extend_scope(scope, e->seen[i]);
}

void gn_kv_purge_scope_merge(struct gn_kv_purge_scope *scope, const struct gn_kv_purge_scope *other)
{
    scope->floor = gn_time_max(scope->floor, other->floor);
    for (size_t i = 0; i < other->len; i++)
        extend_scope(scope, other->authors[i]);
}

bool gn_kv_purge_doubts(const struct gn_kv_purge *dates, const struct gn_kv_entry *e)
{
    uint64_t latest = dates->scope.floor;
    for (size_t i = 0; i < dates->scope.len; i++)
        if (!e->is_grouped || gn_kv_conflict_is_same_node(dates->scope.authors[i].author, e->author))
            latest = gn_time_max(latest, dates->scope.authors[i].version);
    return dates->purged > 0 && e->version <= gn_time_min(latest, dates->purged);
}

static void write_purge_scope(struct gn_writer *out, const struct gn_kv_purge_scope *scope)
{
    gn_writer_u64(out, scope->floor);
    gn_writer_u8(out, scope->len);
    for (size_t i = 0; i < scope->len; i++) {
        gn_writer_u64(out, scope->authors[i].author);
        gn_writer_u64(out, scope->authors[i].version);
    }
}

static void read_purge_scope(struct gn_kv_purge_scope *out, struct gn_reader *in)
{
    out->floor = gn_reader_u64(in);
    const uint8_t len = gn_reader_u8(in);
    in->failed |= len > GN_KV_PURGE_AUTHORS;
    for (out->len = 0; out->len < len && !in->failed; out->len++) {
        out->authors[out->len].author = gn_reader_u64(in);
        out->authors[out->len].version = gn_reader_u64(in);
    }
}

void gn_kv_purge_write(struct gn_writer *out, const struct gn_kv_purge *dates)
{
    gn_writer_u64(out, dates->proposed);
    gn_writer_u64(out, dates->confirmed);
    gn_writer_u64(out, dates->purged);
    gn_writer_bytes(out, dates->signer.b, GN_ID_BYTES);
    gn_writer_bytes(out, dates->sig, sizeof dates->sig);
    gn_writer_u64(out, dates->complete);
    write_purge_scope(out, &dates->scope);
}

void gn_kv_purge_read(struct gn_kv_purge *out, struct gn_reader *in)
{
    out->proposed = gn_reader_u64(in);
    out->confirmed = gn_reader_u64(in);
    out->purged = gn_reader_u64(in);
    gn_reader_copy(in, out->signer.b, GN_ID_BYTES);
    gn_reader_copy(in, out->sig, sizeof out->sig);
    out->complete = gn_reader_u64(in);
    read_purge_scope(&out->scope, in);
}

static struct gn_slice encode_purge_message(uint8_t out[PURGE_MESSAGE], const struct gn_id *space,
                                            const struct gn_kv_purge *dates)
{
    struct gn_writer w;
    gn_writer_init(&w, out, PURGE_MESSAGE);
    gn_writer_bytes(&w, "ghostnet/1 D", 12);
    gn_writer_bytes(&w, space->b, GN_ID_BYTES);
    gn_writer_u64(&w, dates->purged);
    write_purge_scope(&w, &dates->scope);
    return gn_slice_of(out, w.len);
}

void gn_kv_purge_sign(struct gn_kv_purge *dates, const struct gn_id *space, const struct gn_crypto *crypto)
{
    uint8_t message[PURGE_MESSAGE];
    crypto->sign(crypto->ctx, dates->sig, encode_purge_message(message, space, dates));
}

bool gn_kv_purge_verify(const struct gn_kv_purge *dates, const struct gn_id *space, const struct gn_crypto *crypto)
{
    uint8_t message[PURGE_MESSAGE];
    return crypto->verify(crypto->ctx, dates->sig, encode_purge_message(message, space, dates), &dates->signer);
}
