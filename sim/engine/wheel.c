/* sim/engine/wheel.c - a timing wheel. Each slot is a list of five-event chunks, and a bitmap marks the occupied
 * slots. */
#include "sim/engine/wheel.h"

#include <string.h>

#include "base/check.h"
#include "base/prefetch.h"

#define NEAR_SHIFT 8U /* Each slot of the fine-grained (near) timing wheel covers 2^8 = 256 microseconds. */
#define WIDE_SHIFT (NEAR_SHIFT + 12U) /* Each slot of the coarse (wide) timing wheel covers 2^20 microseconds. */
#define SLOT_MASK (GN_WHEEL_SLOTS - 1U)
#define CHUNK_EVENTS 5U
#define BLOCK_CHUNKS 32U /* Number of event chunks per memory block. 32 chunks fill 4 KiB. */
#define NO_SLOT GN_WHEEL_SLOTS

struct gn_wheel_chunk {
    uint32_t next; /* Number of the next chunk plus 1, or 0 at the end of the list. */
    struct gn_event events[CHUNK_EVENTS];
};

/* ---- Chunks ---- */

static struct gn_wheel_chunk *chunk_at(const struct gn_wheel *w, uint32_t number)
{
    return gn_blocks_at(&w->chunks, number - 1U);
}

static enum gn_err slot_push(struct gn_wheel *w, struct gn_wheel_level *level, uint32_t slot, const struct gn_event *e)
{
    uint32_t first = level->slots[slot];
    struct gn_wheel_chunk *c = first != 0 ? chunk_at(w, first) : NULL;

    if (!c || level->lens[slot] == CHUNK_EVENTS) {
        uint32_t number;
        void *chunk;
        enum gn_err err = gn_blocks_take(&w->chunks, &number, &chunk);
        if (err != GN_OK) {
            return err;
        }
        level->slots[slot] = number + 1U;
        level->used[slot / 64U] |= UINT64_C(1) << (slot % 64U);
        c = chunk;
        c->next = first;
        level->lens[slot] = 0;
    }
    c->events[level->lens[slot]++] = *e;
    return GN_OK;
}

/* ---- The queue ---- */

void gn_wheel_init(struct gn_wheel *w, const struct gn_alloc *alloc)
{
    memset(w, 0, sizeof *w);
    gn_event_heap_init(&w->now, alloc);
    gn_event_heap_init(&w->far, alloc);
    gn_blocks_init(&w->chunks, alloc, sizeof(struct gn_wheel_chunk), BLOCK_CHUNKS);
}

void gn_wheel_fini(struct gn_wheel *w)
{
    gn_blocks_fini(&w->chunks);
    gn_event_heap_fini(&w->now);
    gn_event_heap_fini(&w->far);
    gn_wheel_init(w, w->chunks.alloc);
}

static enum gn_err place_event(struct gn_wheel *w, const struct gn_event *e)
{
    uint64_t near = e->at >> NEAR_SHIFT, wide = e->at >> WIDE_SHIFT;
    uint64_t wide_now = w->tick / GN_WHEEL_SLOTS;

    if (near <= w->tick) {
        return gn_event_heap_push(&w->now, e);
    }
    if (wide == wide_now) {
        return slot_push(w, &w->near, (uint32_t)(near & SLOT_MASK), e);
    }
    if (wide - wide_now < GN_WHEEL_SLOTS) {
        return slot_push(w, &w->wide, (uint32_t)(wide & SLOT_MASK), e);
    }
    return gn_event_heap_push(&w->far, e);
}

/* Inserts an event into the sorted lookahead buffer. If the buffer is full, its last event moves to the heap. */
static enum gn_err insert_into_lookahead(struct gn_wheel *w, const struct gn_event *e)
{
    uint32_t at;

    if (w->next_len == GN_WHEEL_AHEAD) {
        enum gn_err err = gn_event_heap_push(&w->now, &w->next[w->next_len - 1U]);
        if (err != GN_OK) {
            return err;
        }
        w->next_len--;
    }
    for (at = w->next_len; at > 0 && gn_event_before(e, &w->next[at - 1U]); at--) {
        w->next[at] = w->next[at - 1U];
    }
    w->next[at] = *e;
    w->next_len++;
    return GN_OK;
}

enum gn_err gn_wheel_push(struct gn_wheel *w, const struct gn_event *event)
{
    bool early = w->next_len > 0 && gn_event_before(event, &w->next[w->next_len - 1U]);
    enum gn_err err = early ? insert_into_lookahead(w, event) : place_event(w, event);

    w->len += err == GN_OK;
    return err;
}

/* Returns the first occupied slot at or after `from`, without wrapping around, or NO_SLOT. */
static uint32_t next_slot(const struct gn_wheel_level *level, uint32_t from)
{
    for (uint32_t word = from / 64U; word < GN_WHEEL_SLOTS / 64U; word++) {
        uint64_t bits = level->used[word];
        if (word == from / 64U) {
            bits &= UINT64_MAX << (from % 64U);
        }
        if (bits != 0) {
            return word * 64U + (uint32_t)__builtin_ctzll(bits);
        }
    }
    return NO_SLOT;
}

/* Redistributes the events of a slot after the tick has advanced. If allocation fails, the remaining events stay in
 * the slot. */
static enum gn_err empty_slot(struct gn_wheel *w, struct gn_wheel_level *level, uint32_t slot)
{
    while (level->slots[slot] != 0) {
        uint32_t number = level->slots[slot];
        struct gn_wheel_chunk *c = chunk_at(w, number);
        if (c->next != 0) {
            gn_prefetch(chunk_at(w, c->next), sizeof *c);
        }
        while (level->lens[slot] > 0) {
            enum gn_err err = place_event(w, &c->events[level->lens[slot] - 1U]);
            if (err != GN_OK) {
                return err;
            }
            level->lens[slot]--;
        }
        level->slots[slot] = c->next;
        level->lens[slot] = CHUNK_EVENTS;
        gn_blocks_drop(&w->chunks, number - 1U);
    }
    level->used[slot / 64U] &= ~(UINT64_C(1) << (slot % 64U));
    return GN_OK;
}

/* Returns the next tick of the coarse (wide) timing wheel that has an event, either in one of its slots or in the
 * heap of distant events. */
static uint64_t next_wide(const struct gn_wheel *w)
{
    uint64_t wide_now = w->tick / GN_WHEEL_SLOTS, best = UINT64_MAX;
    uint32_t here = (uint32_t)(wide_now & SLOT_MASK);
    uint32_t slot = next_slot(&w->wide, here);

    if (slot == NO_SLOT) {
        slot = next_slot(&w->wide, 0);
    }
    if (slot != NO_SLOT) {
        best = wide_now + ((slot - here) & SLOT_MASK);
    }
    if (w->far.len > 0 && w->far.events[0].at >> WIDE_SHIFT < best) {
        best = w->far.events[0].at >> WIDE_SHIFT;
    }
    return best;
}

/* Advances to the next occupied slot. Called when no events up to the current tick remain. */
static enum gn_err advance_to_next_slot(struct gn_wheel *w)
{
    uint64_t wide_now = w->tick / GN_WHEEL_SLOTS;
    uint32_t slot = next_slot(&w->near, (uint32_t)(w->tick & SLOT_MASK));
    enum gn_err err;

    if (slot != NO_SLOT) {
        w->tick = wide_now * GN_WHEEL_SLOTS + slot;
        return empty_slot(w, &w->near, slot);
    }
    uint64_t wide = next_wide(w);
    GN_CHECK(wide != UINT64_MAX);
    w->tick = wide * GN_WHEEL_SLOTS;
    err = empty_slot(w, &w->wide, (uint32_t)(wide & SLOT_MASK));
    while (err == GN_OK && w->far.len > 0 && (w->far.events[0].at >> WIDE_SHIFT) - wide < GN_WHEEL_SLOTS) {
        err = place_event(w, &w->far.events[0]);
        if (err == GN_OK) {
            (void)gn_event_heap_pop(&w->far);
        }
    }
    return err;
}

/* Refills the lookahead buffer. An allocation failure is returned only if the buffer is still empty. */
static enum gn_err fill_lookahead(struct gn_wheel *w)
{
    while (w->next_len < GN_WHEEL_AHEAD && w->next_len < w->len) {
        while (w->now.len == 0) {
            enum gn_err err = advance_to_next_slot(w);
            if (err != GN_OK) {
                return w->next_len > 0 ? GN_OK : err;
            }
        }
        w->next[w->next_len++] = gn_event_heap_pop(&w->now);
    }
    return GN_OK;
}

bool gn_wheel_pop(struct gn_wheel *w, struct gn_event *out, gn_time_us until, enum gn_err *err)
{
    *err = fill_lookahead(w);
    if (w->next_len == 0 || *err != GN_OK || w->next[0].at > until) {
        return false;
    }
    GN_CHECK_SLOW(w->next_len <= w->len && (w->next_len == 1U || !gn_event_before(&w->next[1], &w->next[0])));
    *out = w->next[0];
    w->next_len--;
    memmove(&w->next[0], &w->next[1], w->next_len * sizeof w->next[0]);
    w->len--;
    return true;
}

enum gn_err gn_wheel_first(struct gn_wheel *w, gn_time_us *at)
{
    enum gn_err err = fill_lookahead(w);

    *at = w->next_len > 0 ? w->next[0].at : GN_TIME_NEVER;
    return err;
}

const struct gn_event *gn_wheel_peek(const struct gn_wheel *w, uint32_t place)
{
    return place < w->next_len ? &w->next[place] : NULL;
}

size_t gn_wheel_len(const struct gn_wheel *w)
{
    return w->len;
}

void gn_wheel_trim(struct gn_wheel *w)
{
    gn_blocks_trim(&w->chunks);
}
