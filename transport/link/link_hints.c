/* transport/link/link_hints.c - a cache of peer addresses, stored as an array in the order of their last use. */
#include "transport/link/link_hints.h"

#include <string.h>

struct gn_link_hint {
    struct gn_id peer;
    struct gn_addr addr;
};

static void remove_hint(struct gn_link_hints *hints, size_t index)
{
    hints->len--;
    memmove(&hints->items[index], &hints->items[index + 1], (hints->len - index) * sizeof *hints->items);
}

bool gn_link_hints_add(struct gn_link_hints *hints, const struct gn_alloc *alloc, const struct gn_id *peer,
                       const struct gn_addr *addr)
{
    size_t count = 0, oldest = 0, same = GN_LINK_HINTS_MAX;

    if (!gn_addr_is_usable(addr))
        return false;
    if (!hints->items)
        hints->items = gn_alloc_zeroed(alloc, GN_LINK_HINTS_MAX, sizeof *hints->items);
    if (!hints->items)
        return false;
    for (size_t i = hints->len; i-- > 0;) {
        if (!gn_id_eq(&hints->items[i].peer, peer))
            continue;
        count++;
        oldest = i;
        if (gn_addr_eq(&hints->items[i].addr, addr))
            same = i;
    }
    if (same < GN_LINK_HINTS_MAX)
        remove_hint(hints, same);
    else if (count == GN_LINK_HINTS_PER_PEER)
        remove_hint(hints, oldest);
    else if (hints->len == GN_LINK_HINTS_MAX)
        remove_hint(hints, 0);
    hints->items[hints->len++] = (struct gn_link_hint){.peer = *peer, .addr = *addr};
    return same == GN_LINK_HINTS_MAX;
}

size_t gn_link_hints_get(const struct gn_link_hints *hints, struct gn_addr out[GN_LINK_HINTS_PER_PEER],
                         const struct gn_id *peer)
{
    size_t len = 0;

    for (size_t i = hints->len; i-- > 0 && len < GN_LINK_HINTS_PER_PEER;)
        if (gn_id_eq(&hints->items[i].peer, peer))
            out[len++] = hints->items[i].addr;
    return len;
}

void gn_link_hints_fini(struct gn_link_hints *hints, const struct gn_alloc *alloc)
{
    gn_alloc_free(alloc, hints->items);
    *hints = (struct gn_link_hints){.len = 0};
}
