/* sim/report/trail.c - a ring buffer of recent events, sorted by time. */
#include "sim/report/trail.h"

enum gn_err gn_trail_init(struct gn_trail *t, const struct gn_alloc *alloc)
{
    *t = (struct gn_trail){.alloc = alloc};
    t->entries = gn_alloc_zeroed(alloc, GN_TRAIL_MAX, sizeof *t->entries);
    return t->entries ? GN_OK : GN_E_NO_MEMORY;
}

void gn_trail_fini(struct gn_trail *t)
{
    gn_alloc_free(t->alloc, t->entries);
    t->entries = NULL;
}

void gn_trail_add(struct gn_trail *t, const struct gn_trail_entry *entry)
{
    uint64_t at = t->next++;

    for (; at > 0 && t->next - at < GN_TRAIL_MAX && t->entries[(at - 1U) % GN_TRAIL_MAX].at > entry->at; at--) {
        t->entries[at % GN_TRAIL_MAX] = t->entries[(at - 1U) % GN_TRAIL_MAX];
    }
    t->entries[at % GN_TRAIL_MAX] = *entry;
}

size_t gn_trail_last(const struct gn_trail *t, struct gn_trail_entry *out, size_t cap, uint32_t place)
{
    uint64_t oldest = t->next > GN_TRAIL_MAX ? t->next - GN_TRAIL_MAX : 0;
    size_t len = 0;

    for (uint64_t i = t->next; i > oldest && len < cap; i--) {
        const struct gn_trail_entry *e = &t->entries[(i - 1U) % GN_TRAIL_MAX];
        if (place == GN_TRAIL_NOBODY || e->from == place || e->to == place) {
            out[len++] = *e;
        }
    }
    for (size_t i = 0; i < len / 2U; i++) {
        struct gn_trail_entry e = out[i];
        out[i] = out[len - 1U - i];
        out[len - 1U - i] = e;
    }
    return len;
}
