/* sim/testbed/oracle.h - the ground truth for lookups: a sorted list of the ids of all nodes that have joined. */
#ifndef GN_SIM_TESTBED_ORACLE_H
#define GN_SIM_TESTBED_ORACLE_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"

struct gn_oracle_entry {
    uint64_t head; /* First 8 bytes of the node's id, which are unique enough because ids are random. */
    uint32_t place;
};

struct gn_oracle {
    const struct gn_alloc *alloc;
    struct gn_oracle_entry *entries;
    size_t len;
    size_t cap;
    bool cluster; /* True during a bulk insertion, while the entries are unsorted. */
};

void gn_oracle_init(struct gn_oracle *o, const struct gn_alloc *alloc);
void gn_oracle_fini(struct gn_oracle *o);
GN_MUST_CHECK enum gn_err gn_oracle_add(struct gn_oracle *o, const struct gn_id *id, uint32_t place);
/* These functions enclose a bulk insertion. Only gn_oracle_add may be called in between, and the entries are sorted
 * once at the end. */
void gn_oracle_cluster_begins(struct gn_oracle *o);
void gn_oracle_cluster_ends(struct gn_oracle *o);
/* Removes a node. Does nothing if the id is not listed. */
void gn_oracle_remove(struct gn_oracle *o, const struct gn_id *id);
/* gn_oracle_find returns the index of the node with the given id, or this value if the id is not listed. */
#define GN_ORACLE_NONE UINT32_MAX
uint32_t gn_oracle_find(const struct gn_oracle *o, const struct gn_id *id);
/* Stores the index range [*first, *end) of the entries that share at least `bits` leading bits with `head`. */
void gn_oracle_range(const struct gn_oracle *o, size_t *first, size_t *end, uint64_t head, unsigned bits);
/* The largest `cap` that gn_oracle_nearest accepts. That function writes the indexes of up to `cap` nodes closest to
 * `target` to `out`, closest first, and returns their number. */
#define GN_ORACLE_MOST 64U
size_t gn_oracle_nearest(const struct gn_oracle *o, uint32_t *out, size_t cap, const struct gn_id *target);

#endif
