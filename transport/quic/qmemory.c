#include "transport/quic/qmemory.h"

#include "base/fair_pool.h"
#include "transport/quic/qconn.h"

void gn_qmemory_enforce(struct gn_qengine *q)
{
    if (q->held <= q->held_max + GN_QMEMORY_ALLOWANCE * q->live) {
        return;
    }
    struct gn_fair_place *places = gn_alloc_zeroed(q->alloc, q->live, sizeof *places);
    uint32_t cursor = 0;
    void *value = NULL;
    size_t len = 0;

    if (!places) {
        return; /* The next packet causes another attempt. */
    }
    while (gn_map_next(&q->links, &cursor, NULL, &value)) {
        struct gn_qengine_link *link = *(struct gn_qengine_link **)value;

        if (link->state == GN_QENGINE_LIVE) {
            places[len] = (struct gn_fair_place){.holder = gn_addr_group(&link->remote),
                                                 .size = link->heap.bytes,
                                                 .rank = link->heap.bytes * q->live + len,
                                                 .item = link};
            len++;
        }
    }
    gn_qend_by(gn_fair_pool_choose(places, len), NGTCP2_ERR_NOMEM, q->now);
    gn_alloc_free(q->alloc, places);
}
