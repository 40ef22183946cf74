/* base/heap.c - a min-heap stored as a complete binary tree of linked nodes.
 *
 * Nodes are numbered from 1 in level order. The bits of a node's number below its highest set bit give the path from
 * the root, with 0 for left and 1 for right. The last node can therefore be found without an array.
 */
#include "base/heap.h"

#include "base/check.h"

void gn_heap_init(struct gn_heap *h, gn_heap_before_fn before)
{
    *h = (struct gn_heap){.before = before};
}

static unsigned depth_of(size_t number)
{
    unsigned depth = 0;

    for (; number > 1; number >>= 1) {
        depth++;
    }
    return depth;
}

/* Returns the address of the pointer that holds, or will hold, node `number`. Sets `*parent` to the node that
 * contains the pointer, or to NULL for the root. */
static struct gn_heap_node **link_of(struct gn_heap *h, size_t number, struct gn_heap_node **parent)
{
    struct gn_heap_node **link = &h->root;

    *parent = NULL;
    for (unsigned bit = depth_of(number); bit > 0; bit--) {
        *parent = *link;
        link = number >> (bit - 1U) & 1U ? &(*link)->right : &(*link)->left;
    }
    return link;
}

/* Makes the parent of `old`, or the heap's root pointer, point to `n`. */
static void relink_parent(struct gn_heap *h, const struct gn_heap_node *old, struct gn_heap_node *n)
{
    if (!old->parent) {
        h->root = n;
    } else if (old->parent->left == old) {
        old->parent->left = n;
    } else {
        old->parent->right = n;
    }
}

static void relink_children(struct gn_heap_node *parent)
{
    if (parent->left) {
        parent->left->parent = parent;
    }
    if (parent->right) {
        parent->right->parent = parent;
    }
}

/* Swaps the positions of `n` and its parent in the tree. */
static void swap_with_parent(struct gn_heap *h, struct gn_heap_node *n)
{
    struct gn_heap_node *p = n->parent;
    struct gn_heap_node old = *n;

    relink_parent(h, p, n);
    n->parent = p->parent;
    n->left = p->left == n ? p : p->left;
    n->right = p->right == n ? p : p->right;
    p->left = old.left;
    p->right = old.right;
    relink_children(n);
    relink_children(p);
}

void gn_heap_insert(struct gn_heap *h, struct gn_heap_node *n)
{
    struct gn_heap_node *parent;

    h->len++;
    *link_of(h, h->len, &parent) = n;
    *n = (struct gn_heap_node){.parent = parent};
    gn_heap_rekey(h, n);
}

void gn_heap_rekey(struct gn_heap *h, struct gn_heap_node *n)
{
    while (n->parent && h->before(n, n->parent)) {
        swap_with_parent(h, n);
    }
    for (;;) {
        struct gn_heap_node *least = n->left;

        if (n->right && h->before(n->right, n->left)) {
            least = n->right;
        }
        if (!least || !h->before(least, n)) {
            return;
        }
        swap_with_parent(h, least);
    }
}

void gn_heap_remove(struct gn_heap *h, struct gn_heap_node *n)
{
    struct gn_heap_node *parent;
    struct gn_heap_node **link;
    struct gn_heap_node *last;

    GN_CHECK(h->len > 0 && (n->parent != NULL) != (h->root == n));
    link = link_of(h, h->len, &parent);
    last = *link;
    *link = NULL;
    h->len--;
    if (last != n) {
        relink_parent(h, n, last);
        *last = *n;
        relink_children(last);
        gn_heap_rekey(h, last);
    }
    *n = (struct gn_heap_node){.parent = NULL};
}

struct gn_heap_node *gn_heap_peek(const struct gn_heap *h)
{
    return h->root;
}

struct gn_heap_node *gn_heap_pop(struct gn_heap *h)
{
    struct gn_heap_node *n = h->root;

    if (n) {
        gn_heap_remove(h, n);
    }
    return n;
}

/* Returns node `number`, or NULL if the path to it is incomplete. */
static const struct gn_heap_node *node_at(const struct gn_heap *h, size_t number)
{
    const struct gn_heap_node *n = h->root;

    for (unsigned bit = depth_of(number); bit > 0 && n; bit--) {
        n = number >> (bit - 1U) & 1U ? n->right : n->left;
    }
    return n;
}

bool gn_heap_is_sound(const struct gn_heap *h)
{
    if ((h->len == 0) != (h->root == NULL)) {
        return false;
    }
    for (size_t i = 1; i <= h->len; i++) {
        const struct gn_heap_node *n = node_at(h, i);

        if (!n || n->parent != (i == 1 ? NULL : node_at(h, i / 2U)) || (n->parent && h->before(n, n->parent))) {
            return false;
        }
        if ((n->left != NULL) != (2U * i <= h->len) || (n->right != NULL) != (2U * i + 1U <= h->len)) {
            return false;
        }
    }
    return true;
}
