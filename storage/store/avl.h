/* storage/store/avl.h - an intrusive AVL tree whose nodes are embedded in the caller's objects.
 *
 * The tree allocates nothing, so an insertion cannot fail. Its height stays below 1.45 log2(n), even if an attacker
 * chooses the keys. A node must be removed before its memory is freed.
 */
#ifndef GN_STORAGE_STORE_AVL_H
#define GN_STORAGE_STORE_AVL_H

#include <stddef.h>

struct gn_avl_node {
    struct gn_avl_node *left;
    struct gn_avl_node *right;
    struct gn_avl_node *parent;
    int height; /* Height of the subtree rooted at this node. A leaf has height 1. */
};

/* Returns a negative, zero or positive number if `key` is less than, equal to or greater than the key of `n`. */
typedef int (*gn_avl_cmp_fn)(const void *key, const struct gn_avl_node *n);

struct gn_avl {
    struct gn_avl_node *root;
    gn_avl_cmp_fn cmp;
    size_t len;
};

void gn_avl_init(struct gn_avl *t, gn_avl_cmp_fn cmp);
/* Returns the node with this key, or NULL if there is none. */
struct gn_avl_node *gn_avl_find(const struct gn_avl *t, const void *key);
/* Returns the first node whose key is greater than or equal to `key`, or NULL if there is none. */
struct gn_avl_node *gn_avl_at_least(const struct gn_avl *t, const void *key);
/* Returns the node with the smallest key, or NULL if the tree is empty. */
struct gn_avl_node *gn_avl_first(const struct gn_avl *t);
/* Returns the node that follows `n` in key order, or NULL if `n` is the last node. */
struct gn_avl_node *gn_avl_next(const struct gn_avl_node *n);
/* Inserts `n`, whose key is `key`. The tree must not already contain that key. */
void gn_avl_insert(struct gn_avl *t, struct gn_avl_node *n, const void *key);
/* Removes `n`, which must be in the tree. */
void gn_avl_remove(struct gn_avl *t, struct gn_avl_node *n);
/* Returns true if the pointers, heights, balance and node count of the entire tree are valid. Intended for tests. */
bool gn_avl_is_sound(const struct gn_avl *t);

#endif
