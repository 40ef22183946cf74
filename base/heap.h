/* base/heap.h - an intrusive binary min-heap whose nodes are embedded in the caller's objects.
 *
 * The heap allocates nothing, so an insertion cannot fail. A node must be removed before its memory is freed. The
 * order of equal nodes is undefined. For a stable order, break ties with a sequence number, as base/timer.h does.
 */
#ifndef GN_BASE_HEAP_H
#define GN_BASE_HEAP_H

#include <stddef.h>

struct gn_heap_node {
    struct gn_heap_node *parent;
    struct gn_heap_node *left;
    struct gn_heap_node *right;
};

/* Returns true if `a` must be ordered strictly before `b`. */
typedef bool (*gn_heap_before_fn)(const struct gn_heap_node *a, const struct gn_heap_node *b);

struct gn_heap {
    struct gn_heap_node *root;
    size_t len;
    gn_heap_before_fn before;
};

void gn_heap_init(struct gn_heap *h, gn_heap_before_fn before);
/* Inserts `n`, which must not be in any heap. Takes O(log n) time. */
void gn_heap_insert(struct gn_heap *h, struct gn_heap_node *n);
/* Removes `n`, which must be in this heap. Takes O(log n) time. */
void gn_heap_remove(struct gn_heap *h, struct gn_heap_node *n);
/* Restores the heap order after the key of `n` has increased or decreased. Takes O(log n) time. */
void gn_heap_rekey(struct gn_heap *h, struct gn_heap_node *n);
/* Returns the smallest node without removing it, or NULL if the heap is empty. */
struct gn_heap_node *gn_heap_peek(const struct gn_heap *h);
/* Removes and returns the smallest node. Returns NULL if the heap is empty. */
struct gn_heap_node *gn_heap_pop(struct gn_heap *h);
/* Returns true if the pointers, shape and order of the entire heap are valid. Intended for GN_CHECK_SLOW and tests. */
bool gn_heap_is_sound(const struct gn_heap *h);

#endif
