/* overlay/gossip/batch.c - appends messages and records to the open batch. */
#include "overlay/gossip/batch.h"

#include <string.h>

#include "base/check.h"
#include "base/wipe.h"
#include "overlay/gossip/outbox.h"

#define LENGTH_BYTES 2U

static bool continues_pack(const struct gn_gossip_batch *b, size_t len, const struct gn_gossip_packer *packer)
{
    return packer && b->records > 0 && b->section_len + LENGTH_BYTES + len <= GN_GOSSIP_MESSAGE_MAX &&
           packer->number == b->packer.number + b->records &&
           memcmp(packer->secret, b->packer.secret, sizeof packer->secret) == 0;
}

/* Returns an upper bound on the bytes by which a message lengthens the batch. */
static size_t growth_of(const struct gn_gossip_batch *b, size_t len, const struct gn_gossip_packer *packer)
{
    return LENGTH_BYTES + len + (packer && !continues_pack(b, len, packer) ? packer->overhead : 0);
}

bool gn_gossip_batch_fits(const struct gn_gossip_batch *b, size_t len, const struct gn_gossip_packer *packer,
                          bool is_long)
{
    const size_t len_max = is_long ? GN_GOSSIP_LONG_DATA_MAX : GN_GOSSIP_MESSAGE_MAX;
    return b->count < GN_GOSSIP_BATCH_MAX && b->len + growth_of(b, len, packer) <= len_max;
}

/* gn_gossip_batch_add has reserved the space. */
static void append_bytes(struct gn_gossip_batch *b, struct gn_slice bytes)
{
    gn_buffer_grow(&b->data, bytes.len);
    if (bytes.len > 0)
        memcpy(b->data.data + b->data.len - bytes.len, bytes.data, bytes.len);
}

static void append_payload(struct gn_gossip_batch *b, struct gn_slice payload)
{
    gn_buffer_grow(&b->data, LENGTH_BYTES);
    gn_store_u16(b->data.data + b->data.len - LENGTH_BYTES, (uint16_t)payload.len);
    append_bytes(b, payload);
}

/* Each further record leaves an empty payload, so that every message has a number of its own. */
static void seal_pack(struct gn_gossip_batch *b, struct gn_gossip_core *core)
{
    if (b->records == 0)
        return;
    const struct gn_slice records = gn_slice_of(b->data.data + b->records_at, b->data.len - b->records_at);
    const struct gn_slice pack =
        b->packer.seal(gn_gossip_outbox_scratch(core->out), &b->packer, records, b->records, core->env->rng);
    GN_CHECK(pack.len <= records.len + b->packer.overhead);
    gn_wipe(&b->packer, sizeof b->packer);
    b->data.len = b->records_at;
    append_payload(b, pack);
    while (--b->records > 0)
        append_payload(b, gn_slice_of(NULL, 0));
}

bool gn_gossip_batch_add(struct gn_gossip_batch *b, struct gn_gossip_core *core, struct gn_slice data,
                         const struct gn_gossip_packer *packer)
{
    const size_t growth = growth_of(b, data.len, packer);
    if (!gn_buffer_room(&b->data, core->env->alloc, b->len + growth - b->data.len))
        return false;
    if (!continues_pack(b, data.len, packer))
        seal_pack(b, core);
    if (b->count == 0 || b->section_len + growth > GN_GOSSIP_MESSAGE_MAX) {
        b->section_len = 0;
        core->own_frames++;
    }
    b->count++;
    b->len += growth;
    b->section_len += growth;
    if (packer && b->records++ == 0) {
        b->packer = *packer;
        b->records_at = b->data.len;
    }
    if (packer)
        append_bytes(b, data);
    else
        append_payload(b, data);
    return true;
}

struct gn_slice gn_gossip_batch_finish(struct gn_gossip_batch *b, struct gn_gossip_core *core)
{
    const size_t skipped = b->count == 1U ? LENGTH_BYTES : 0;
    GN_CHECK(b->count > 0);
    seal_pack(b, core);
    return gn_slice_of(b->data.data + skipped, b->data.len - skipped);
}

void gn_gossip_batch_clear(struct gn_gossip_batch *b, const struct gn_gossip_core *core)
{
    gn_buffer_fini(&b->data, core->env->alloc);
    gn_wipe(b, sizeof *b);
}
