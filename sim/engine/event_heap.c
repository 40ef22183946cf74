/* sim/engine/event_heap.c - a binary min-heap in an array. The children of index i are at 2i + 1 and 2i + 2. */
#include "sim/engine/event_heap.h"

#include "base/array.h"
#include "base/check.h"

void gn_event_heap_init(struct gn_event_heap *h, const struct gn_alloc *alloc)
{
    *h = (struct gn_event_heap){.alloc = alloc};
}

void gn_event_heap_fini(struct gn_event_heap *h)
{
    gn_alloc_free(h->alloc, h->events);
    gn_event_heap_init(h, h->alloc);
}

enum gn_err gn_event_heap_push(struct gn_event_heap *h, const struct gn_event *e)
{
    if (GN_ARRAY_RESERVE(h->alloc, &h->events, &h->cap, h->len + 1U, 64U, SIZE_MAX)) {
        return GN_E_NO_MEMORY;
    }
    size_t i = h->len++;
    while (i > 0 && gn_event_before(e, &h->events[(i - 1U) / 2U])) {
        h->events[i] = h->events[(i - 1U) / 2U];
        i = (i - 1U) / 2U;
    }
    h->events[i] = *e;
    return GN_OK;
}

struct gn_event gn_event_heap_pop(struct gn_event_heap *h)
{
    GN_CHECK(h->len > 0);
    struct gn_event top = h->events[0];
    const struct gn_event last = h->events[--h->len];
    size_t i = 0;

    for (;;) {
        size_t child = 2U * i + 1U;
        if (child >= h->len) {
            break;
        }
        if (child + 1U < h->len && gn_event_before(&h->events[child + 1U], &h->events[child])) {
            child++;
        }
        if (!gn_event_before(&h->events[child], &last)) {
            break;
        }
        h->events[i] = h->events[child];
        i = child;
    }
    h->events[i] = last;
    return top;
}

gn_time_us gn_event_heap_first(const struct gn_event_heap *h)
{
    return h->len > 0 ? h->events[0].at : GN_TIME_NEVER;
}
