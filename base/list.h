/* base/list.h - an intrusive doubly linked list whose nodes are embedded in the caller's objects.
 *
 * The list allocates nothing and is not thread-safe. A zeroed node is not in any list. A node must be removed before
 * its memory is freed. To get from a node to its object, use GN_CONTAINER_OF(node, struct thing, member) from
 * base/check.h.
 */
#ifndef GN_BASE_LIST_H
#define GN_BASE_LIST_H

#include <stddef.h>

#include "base/check.h"

struct gn_list_node {
    struct gn_list_node *prev; /* The previous node, or NULL if this node is not in a list. */
    struct gn_list_node *next;
};

/* A circular list with the sentinel node `ends`. An initialized list points to itself, so it must not be copied. */
struct gn_list {
    struct gn_list_node ends;
};

/* Initializes an empty list. A zeroed struct gn_list is not valid. */
static inline void gn_list_init(struct gn_list *l)
{
    l->ends.prev = &l->ends;
    l->ends.next = &l->ends;
}

/* Returns true if the list has no nodes. */
static inline bool gn_list_is_empty(const struct gn_list *l)
{
    return l->ends.next == &l->ends;
}

/* Returns true if `n` is in a list. */
static inline bool gn_list_is_linked(const struct gn_list_node *n)
{
    return n->prev != NULL;
}

/* Inserts `n`, which must not be in a list, before `at`. `at` is a node in a list or the list's sentinel. */
static inline void gn_list_insert_before(struct gn_list_node *at, struct gn_list_node *n)
{
    GN_CHECK(n->prev == NULL && at->prev != NULL);
    n->prev = at->prev;
    n->next = at;
    at->prev->next = n;
    at->prev = n;
}

/* Appends `n`, which must not be in a list. */
static inline void gn_list_push_back(struct gn_list *l, struct gn_list_node *n)
{
    gn_list_insert_before(&l->ends, n);
}

/* Prepends `n`, which must not be in a list. */
static inline void gn_list_push_front(struct gn_list *l, struct gn_list_node *n)
{
    gn_list_insert_before(l->ends.next, n);
}

/* Removes `n` from its list. Does nothing if `n` is not in a list. */
static inline void gn_list_remove(struct gn_list_node *n)
{
    if (!n->prev) {
        return;
    }
    n->prev->next = n->next;
    n->next->prev = n->prev;
    n->prev = NULL;
    n->next = NULL;
}

/* Returns the node after `n`, or NULL if `n` is the last node of `l`. */
static inline struct gn_list_node *gn_list_next(const struct gn_list *l, const struct gn_list_node *n)
{
    /* The analyzer does not follow that a freed owner was unlinked first. NOLINTNEXTLINE(clang-analyzer-unix.Malloc) */
    return n->next == &l->ends ? NULL : n->next;
}

/* Returns the node before `n`, or NULL if `n` is the first node of `l`. */
static inline struct gn_list_node *gn_list_prev(const struct gn_list *l, const struct gn_list_node *n)
{
    return n->prev == &l->ends ? NULL : n->prev;
}

/* Returns the first node, or NULL if the list is empty. */
static inline struct gn_list_node *gn_list_first(const struct gn_list *l)
{
    return gn_list_next(l, &l->ends);
}

/* Returns the last node, or NULL if the list is empty. */
static inline struct gn_list_node *gn_list_last(const struct gn_list *l)
{
    return gn_list_prev(l, &l->ends);
}

/* Removes and returns the first node. Returns NULL if the list is empty. */
static inline struct gn_list_node *gn_list_pop_front(struct gn_list *l)
{
    struct gn_list_node *n = gn_list_first(l);

    if (n) {
        gn_list_remove(n);
    }
    return n;
}

/* Moves `n` to the back of `l`, which marks it as most recently used in an LRU list. */
static inline void gn_list_move_back(struct gn_list *l, struct gn_list_node *n)
{
    gn_list_remove(n);
    gn_list_push_back(l, n);
}

/* Iterates over the list `l` from first to last, and declares the loop variable `n`. The body must not remove `n`. */
#define GN_LIST_FOR(n, l) for (struct gn_list_node *n = gn_list_first(l); n; n = gn_list_next((l), n))
/* Works like GN_LIST_FOR, but the body may remove `n`. It must not remove the next node, which is held in `after`. */
#define GN_LIST_FOR_SAFE(n, after, l) \
    for (struct gn_list_node *n = gn_list_first(l), *after = n ? gn_list_next((l), n) : NULL; n; \
         n = after, after = n ? gn_list_next((l), n) : NULL)

/* Returns the object that embeds `n` at `offset`, or NULL if `n` is NULL. */
static inline void *gn_list_object(struct gn_list_node *n, size_t offset)
{
    return n ? (char *)n - offset : NULL;
}

/* Iterates over the objects of the list `l` from first to last, and declares the loop variable `type *object`. The
 * objects are linked through their field `member`. The body must not remove `object`. */
#define GN_LIST_EACH(type, object, member, l) \
    for (typeof(type) *object = gn_list_object(gn_list_first(l), offsetof(type, member)); object; \
         object = gn_list_object(gn_list_next((l), &object->member), offsetof(type, member)))

#endif
