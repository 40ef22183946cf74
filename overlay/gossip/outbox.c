/* overlay/gossip/outbox.c - an ordered list of effects, with one buffer for the bytes that they point to. */
#include "overlay/gossip/outbox.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "overlay/gossip/frame.h"

#define LENGTH_BYTES 2U
#define EFFECTS_MAX 16384U
#define BYTES_MAX ((size_t)16 << 20)
#define EFFECTS_BUSY 1024U
#define BYTES_BUSY ((size_t)256 << 10)
/* gn_gossip_outbox_clear retains buffers up to these sizes, so that a typical step allocates nothing. */
#define EFFECTS_KEPT 256U
#define BYTES_KEPT ((size_t)64 << 10)
/* A long batch needs larger buffers. Buffers of up to BURST_FACTOR times those sizes are retained until BURST_CLEARS
 * steps in a row have not needed them. */
#define BURST_FACTOR 4U
#define BURST_CLEARS 16U

struct entry {
    struct gn_gossip_effect fx;
    size_t at; /* Offset of the effect's data in the outbox's byte buffer. */
};

struct gn_gossip_outbox {
    const struct gn_alloc *alloc;
    struct entry *entries;
    size_t len, cap;
    uint8_t *bytes;
    size_t bytes_len, bytes_cap;
    unsigned burst_clears; /* The remaining clears that retain the larger buffers. */
    uint8_t scratch[GN_GOSSIP_LONG_FRAME_MAX];
    uint8_t notes[GN_GOSSIP_NOTES_MAX];
};

enum gn_err gn_gossip_outbox_new(struct gn_gossip_outbox **out, const struct gn_alloc *alloc)
{
    struct gn_gossip_outbox *box = gn_alloc_zeroed(alloc, 1, sizeof *box);
    *out = box;
    if (!box)
        return GN_E_NO_MEMORY;
    box->alloc = alloc;
    return GN_OK;
}

void gn_gossip_outbox_free(struct gn_gossip_outbox *box)
{
    if (!box)
        return;
    gn_alloc_free(box->alloc, box->entries);
    gn_alloc_free(box->alloc, box->bytes);
    gn_alloc_free(box->alloc, box);
}

size_t gn_gossip_outbox_len(const struct gn_gossip_outbox *box)
{
    return box->len;
}

/* Moves the first payload of `rest` into `data`. The decoder has checked the lengths. */
static void take_payload(struct gn_gossip_message *m)
{
    GN_CHECK(m->rest.len >= LENGTH_BYTES);
    const size_t len = gn_load_u16(m->rest.data);
    GN_CHECK(LENGTH_BYTES + len <= m->rest.len);
    m->data = gn_slice_of(m->rest.data + LENGTH_BYTES, len);
    m->rest = gn_slice_of(m->data.data + len, m->rest.len - LENGTH_BYTES - len);
}

struct gn_gossip_effect gn_gossip_outbox_at(const struct gn_gossip_outbox *box, size_t index)
{
    GN_CHECK(index < box->len);
    const struct entry *e = &box->entries[index];
    struct gn_gossip_effect fx = e->fx;
    struct gn_slice *data = fx.type == GN_GOSSIP_FX_DELIVER ? &fx.message.data : &fx.data;
    data->data = data->len ? box->bytes + e->at : NULL;
    if (fx.message.is_batched) {
        fx.message.rest = fx.message.data;
        take_payload(&fx.message);
    }
    return fx;
}

/* The id of a batch's message has the message's index XORed into its first byte. */
bool gn_gossip_message_next(struct gn_gossip_message *m)
{
    if (m->following == 0)
        return false;
    m->id.b[0] ^= (uint8_t)(m->index ^ (m->index + 1U));
    m->index++;
    m->following--;
    m->number++;
    m->missed = 0;
    take_payload(m);
    return true;
}

size_t gn_gossip_message_empty_after(const struct gn_gossip_message *m)
{
    size_t empty = 0;
    while (empty < m->following && gn_load_u16(m->rest.data + LENGTH_BYTES * empty) == 0)
        empty++;
    return empty;
}

void gn_gossip_outbox_clear(struct gn_gossip_outbox *box)
{
    if (box->len > EFFECTS_KEPT || box->bytes_len > BYTES_KEPT)
        box->burst_clears = BURST_CLEARS;
    else if (box->burst_clears > 0)
        box->burst_clears--;
    const size_t factor = box->burst_clears > 0 ? BURST_FACTOR : 1U;
    box->len = 0;
    box->bytes_len = 0;
    if (box->cap > factor * EFFECTS_KEPT) {
        gn_alloc_free(box->alloc, box->entries);
        box->entries = NULL;
        box->cap = 0;
    }
    if (box->bytes_cap > factor * BYTES_KEPT) {
        gn_alloc_free(box->alloc, box->bytes);
        box->bytes = NULL;
        box->bytes_cap = 0;
    }
}

uint8_t *gn_gossip_outbox_scratch(struct gn_gossip_outbox *box)
{
    return box->scratch;
}

uint8_t *gn_gossip_outbox_notes(struct gn_gossip_outbox *box)
{
    return box->notes;
}

bool gn_gossip_outbox_bytes(struct gn_gossip_outbox *box, size_t *at, struct gn_slice bytes)
{
    *at = box->bytes_len;
    bool ok = !GN_ARRAY_RESERVE(box->alloc, &box->bytes, &box->bytes_cap, box->bytes_len + bytes.len, 16U, BYTES_MAX);
    if (ok && bytes.len > 0) {
        memcpy(box->bytes + box->bytes_len, bytes.data, bytes.len);
        box->bytes_len += bytes.len;
    }
    return ok;
}

bool gn_gossip_outbox_push(struct gn_gossip_outbox *box, const struct gn_gossip_effect *fx, size_t at)
{
    bool ok = !GN_ARRAY_RESERVE(box->alloc, &box->entries, &box->cap, box->len + 1U, 16U, EFFECTS_MAX);
    if (ok)
        box->entries[box->len++] = (struct entry){.fx = *fx, .at = at};
    return ok;
}

bool gn_gossip_outbox_is_busy(const struct gn_gossip_outbox *box)
{
    return box->len >= EFFECTS_BUSY || box->bytes_len >= BYTES_BUSY;
}
