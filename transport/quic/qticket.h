/* transport/quic/qticket.h - an in-memory cache of TLS session tickets, indexed by node id.
 *
 * The oldest ticket is evicted first. Each ticket is used only once, because reuse lets an observer link connections
 * (RFC 8446 appendix C.4). Tickets are wiped when they are freed.
 */
#ifndef GN_QUIC_QTICKET_H
#define GN_QUIC_QTICKET_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/list.h"
#include "base/map.h"
#include "base/slice.h"

#define GN_QTICKET_BYTES_MAX 4096U

struct gn_qticket {
    struct gn_list_node age;
    struct gn_id id;
    size_t len;
    uint8_t bytes[];
};

struct gn_qticket_store {
    const struct gn_alloc *alloc;
    struct gn_map by_id;
    struct gn_list ages; /* All tickets, ordered from oldest to newest. */
    uint32_t max;
};

/* Initializes a store for `max` tickets, where `max` is at least 1. The store must not move afterwards. */
void gn_qticket_init(struct gn_qticket_store *s, const struct gn_alloc *alloc, uint32_t max);
void gn_qticket_fini(struct gn_qticket_store *s);
/* Stores a copy of the ticket, replacing any earlier ticket for `id`. Returns GN_E_LIMIT if the ticket is empty or
 * too long. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_qticket_put(struct gn_qticket_store *s, const struct gn_id *id, struct gn_slice bytes);
/* Removes and returns the ticket for `id`, or returns NULL. The caller frees the ticket with gn_qticket_free. */
struct gn_qticket *gn_qticket_take(struct gn_qticket_store *s, const struct gn_id *id);
/* Wipes and frees the ticket. `t` may be NULL. */
void gn_qticket_free(struct gn_qticket_store *s, struct gn_qticket *t);
uint32_t gn_qticket_len(const struct gn_qticket_store *s);

#endif
