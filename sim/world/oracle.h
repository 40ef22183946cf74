/* sim/world/oracle.h - which nodes are really nearest: the ids of all nodes that have joined, sorted.
 *
 * Life: gn_oracle_init .. gn_oracle_fini. Threads: one owner. Purity: pure.
 */
#ifndef GN_SIM_WORLD_ORACLE_H
#define GN_SIM_WORLD_ORACLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"

struct gn_oracle_entry {
    uint64_t head; /* first 8 bytes of the id: enough, the ids are random */
    uint32_t place;
};

struct gn_oracle {
    const struct gn_alloc *alloc;
    struct gn_oracle_entry *entries;
    size_t len;
    size_t cap;
    bool cluster; /* the entries are in no order yet */
};

void gn_oracle_init(struct gn_oracle *o, const struct gn_alloc *alloc);
void gn_oracle_fini(struct gn_oracle *o);
GN_MUST_CHECK enum gn_err gn_oracle_add(struct gn_oracle *o, const struct gn_id *id, uint32_t place);
/* Many are added between these two, in no order and without a question; the end sorts them once. */
void gn_oracle_cluster_begins(struct gn_oracle *o);
void gn_oracle_cluster_ends(struct gn_oracle *o);
/* Nothing happens when it is not there. */
void gn_oracle_remove(struct gn_oracle *o, const struct gn_id *id);
/* The place of the node with exactly this id; GN_ORACLE_NOBODY: it is not there. */
#define GN_ORACLE_NONE UINT32_MAX
uint32_t gn_oracle_find(const struct gn_oracle *o, const struct gn_id *id);
/* The entries that share at least `bits` leading bits with `head`: from *first to before *end. */
void gn_oracle_range(const struct gn_oracle *o, size_t *first, size_t *end, uint64_t head, unsigned bits);
/* Fills out with the places of the nodes nearest to target, nearest first, at most cap <= GN_ORACLE_MOST. Returns how
 * many. */
#define GN_ORACLE_MOST 64U
size_t gn_oracle_nearest(const struct gn_oracle *o, uint32_t *out, size_t cap, const struct gn_id *target);

#endif
