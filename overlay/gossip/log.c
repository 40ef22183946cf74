/* overlay/gossip/log.c - a sorted array of frames, which grows at its end and shrinks at its start. */
#include "overlay/gossip/log.h"

#include <string.h>

#include "base/check.h"

#define SLOT_BYTES sizeof(struct gn_gossip_kept *)
#define SPARSE_PARTS 8U /* An array that is used to less than one of this many parts is shrunk. */

struct gn_gossip_kept *gn_gossip_log_at(const struct gn_gossip_log *log, size_t index)
{
    return index < log->len ? log->slots[log->first + index] : nullptr;
}

/* Most searches are for a recent frame, so the range is narrowed from the end. */
static size_t index_of_number(const struct gn_gossip_log *log, uint32_t number)
{
    size_t span = 1;
    while (span < log->len && log->slots[log->first + log->len - span]->number > number)
        span *= 4U;
    size_t low = span < log->len ? log->len - span : 0;
    for (size_t high = log->len; low < high;) {
        const size_t middle = (low + high) / 2U;
        if (log->slots[log->first + middle]->end <= number)
            low = middle + 1U;
        else
            high = middle;
    }
    return low;
}

struct gn_gossip_kept *gn_gossip_log_find(const struct gn_gossip_log *log, uint32_t number)
{
    const struct gn_gossip_kept *last = gn_gossip_log_last(log);
    return last && number < last->end ? gn_gossip_log_at(log, index_of_number(log, number)) : nullptr;
}

struct gn_gossip_kept *gn_gossip_log_first(const struct gn_gossip_log *log)
{
    return gn_gossip_log_at(log, 0);
}

struct gn_gossip_kept *gn_gossip_log_last(const struct gn_gossip_log *log)
{
    return log->len > 0 ? gn_gossip_log_at(log, log->len - 1U) : nullptr;
}

/* Moves the frames to the start of an array that has as many free slots as frames, and one more. */
static enum gn_err refit_log(struct gn_gossip_log *log, const struct gn_alloc *alloc)
{
    const size_t cap = 2U * log->len + 1U;
    if (log->len > 0)
        memmove(log->slots, log->slots + log->first, log->len * SLOT_BYTES);
    log->first = 0;
    struct gn_gossip_kept **slots = gn_alloc_resize(alloc, log->slots, cap * SLOT_BYTES);
    if (!slots)
        return GN_E_NO_MEMORY;
    log->slots = slots;
    log->cap = cap;
    return GN_OK;
}

enum gn_err gn_gossip_log_insert(struct gn_gossip_log *log, const struct gn_alloc *alloc, struct gn_gossip_kept *m)
{
    if (log->first + log->len == log->cap && refit_log(log, alloc))
        return GN_E_NO_MEMORY;
    const size_t index = index_of_number(log, m->number);
    struct gn_gossip_kept **slot = log->slots + log->first + index;
    GN_CHECK(index == log->len || (*slot)->number >= m->end);
    memmove(slot + 1, slot, (log->len - index) * SLOT_BYTES);
    *slot = m;
    log->len++;
    log->cost += gn_gossip_kept_cost(m);
    return GN_OK;
}

struct gn_gossip_kept *gn_gossip_log_pop(struct gn_gossip_log *log, const struct gn_alloc *alloc)
{
    GN_CHECK(log->len > 0);
    struct gn_gossip_kept *m = log->slots[log->first++];
    log->len--;
    log->cost -= gn_gossip_kept_cost(m);
    if (log->len == 0) {
        gn_alloc_free(alloc, log->slots);
        *log = (struct gn_gossip_log){};
    } else if (log->len < log->cap / SPARSE_PARTS) {
        (void)refit_log(log, alloc); /* After a failure, the larger array remains in use. */
    }
    return m;
}

bool gn_gossip_log_is_sound(const struct gn_gossip_log *log)
{
    uint64_t cost = 0;
    for (size_t i = 0; i < log->len; i++) {
        if (i > 0 && gn_gossip_log_at(log, i - 1U)->end > gn_gossip_log_at(log, i)->number)
            return false;
        cost += gn_gossip_kept_cost(gn_gossip_log_at(log, i));
    }
    return cost == log->cost;
}
