/* storage/store/avl.c - an intrusive AVL tree. */
#include "storage/store/avl.h"

#include "base/check.h"

static int height_of(const struct gn_avl_node *n)
{
    return n ? n->height : 0;
}

static void update_height(struct gn_avl_node *n)
{
    int l = height_of(n->left);
    int r = height_of(n->right);
    n->height = 1 + (l > r ? l : r);
}

/* Makes the parent of `from`, or the tree's root pointer, point to `to`, which may be NULL. */
static void replace_child(struct gn_avl *t, const struct gn_avl_node *from, struct gn_avl_node *to)
{
    struct gn_avl_node *parent = from->parent;
    if (!parent)
        t->root = to;
    else if (parent->left == from)
        parent->left = to;
    else
        parent->right = to;
    if (to)
        to->parent = parent;
}

/* Rotates the subtree at `n` to the left, and returns the subtree's new root. */
static struct gn_avl_node *rotate_left(struct gn_avl *t, struct gn_avl_node *n)
{
    struct gn_avl_node *up = n->right;
    GN_CHECK(up);
    replace_child(t, n, up);
    n->right = up->left;
    if (n->right)
        n->right->parent = n;
    up->left = n;
    n->parent = up;
    update_height(n);
    update_height(up);
    return up;
}

static struct gn_avl_node *rotate_right(struct gn_avl *t, struct gn_avl_node *n)
{
    struct gn_avl_node *up = n->left;
    GN_CHECK(up);
    replace_child(t, n, up);
    n->left = up->right;
    if (n->left)
        n->left->parent = n;
    up->right = n;
    n->parent = up;
    update_height(n);
    update_height(up);
    return up;
}

/* Updates heights and restores the balance on the path from `n` to the root. */
static void rebalance_up(struct gn_avl *t, struct gn_avl_node *n)
{
    for (; n; n = n->parent) {
        update_height(n);
        int balance = height_of(n->left) - height_of(n->right);
        if (balance > 1) {
            if (height_of(n->left->left) < height_of(n->left->right))
                (void)rotate_left(t, n->left);
            n = rotate_right(t, n);
        } else if (balance < -1) {
            if (height_of(n->right->right) < height_of(n->right->left))
                (void)rotate_right(t, n->right);
            n = rotate_left(t, n);
        }
    }
}

void gn_avl_init(struct gn_avl *t, gn_avl_cmp_fn cmp)
{
    t->root = NULL;
    t->cmp = cmp;
    t->len = 0;
}

struct gn_avl_node *gn_avl_find(const struct gn_avl *t, const void *key)
{
    struct gn_avl_node *n = t->root;
    while (n) {
        int c = t->cmp(key, n);
        if (c == 0)
            return n;
        n = c < 0 ? n->left : n->right;
    }
    return NULL;
}

struct gn_avl_node *gn_avl_at_least(const struct gn_avl *t, const void *key)
{
    struct gn_avl_node *best = NULL;
    for (struct gn_avl_node *n = t->root; n;) {
        if (t->cmp(key, n) <= 0) {
            best = n;
            n = n->left;
        } else {
            n = n->right;
        }
    }
    return best;
}

static struct gn_avl_node *leftmost_below(struct gn_avl_node *n)
{
    while (n && n->left)
        n = n->left;
    return n;
}

struct gn_avl_node *gn_avl_first(const struct gn_avl *t)
{
    return leftmost_below(t->root);
}

struct gn_avl_node *gn_avl_next(const struct gn_avl_node *n)
{
    if (n->right)
        return leftmost_below(n->right);
    struct gn_avl_node *up = n->parent;
    while (up && up->right == n) {
        n = up;
        up = up->parent;
    }
    return up;
}

void gn_avl_insert(struct gn_avl *t, struct gn_avl_node *n, const void *key)
{
    struct gn_avl_node *parent = NULL;
    struct gn_avl_node **at = &t->root;
    while (*at) {
        parent = *at;
        int c = t->cmp(key, parent);
        GN_CHECK(c != 0);
        at = c < 0 ? &parent->left : &parent->right;
    }
    *n = (struct gn_avl_node){.parent = parent, .height = 1};
    *at = n;
    t->len++;
    rebalance_up(t, parent);
}

void gn_avl_remove(struct gn_avl *t, struct gn_avl_node *n)
{
    GN_CHECK(t->len > 0);
    struct gn_avl_node *from; /* The lowest node whose subtree has changed, where rebalancing starts. */
    if (n->left && n->right) {
        struct gn_avl_node *successor = leftmost_below(n->right);
        from = successor->parent == n ? successor : successor->parent;
        replace_child(t, successor, successor->right);
        successor->left = n->left;
        successor->right = n->right;
        replace_child(t, n, successor);
        successor->left->parent = successor;
        if (successor->right)
            successor->right->parent = successor;
    } else {
        from = n->parent;
        replace_child(t, n, n->left ? n->left : n->right);
    }
    t->len--;
    *n = (struct gn_avl_node){0};
    rebalance_up(t, from);
}

bool gn_avl_is_sound(const struct gn_avl *t)
{
    size_t seen = 0;
    if (t->root && t->root->parent)
        return false;
    for (const struct gn_avl_node *n = gn_avl_first(t); n; n = gn_avl_next(n)) {
        int l = height_of(n->left);
        int r = height_of(n->right);
        if (++seen > t->len || l - r > 1 || r - l > 1 || n->height != 1 + (l > r ? l : r))
            return false;
        if ((n->left && n->left->parent != n) || (n->right && n->right->parent != n))
            return false;
    }
    return seen == t->len;
}
