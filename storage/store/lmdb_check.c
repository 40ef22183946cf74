/* storage/store/lmdb_check.c - walks the B-trees of an LMDB file and validates every page. */
#include "storage/store/lmdb_check.h"

#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_io.h"

#define META_MAGIC 0xBEEFC0DEU
#define META_VERSION 1U
#define META_PAGE_LEN 152U /* Size of the page header and the meta data with 8-byte words. */
#define DEPTH_MAX 32U
#define PAGE_MAX 65536U
#define NEW_PAGE_MAX 32768 /* LMDB creates a file with the system's page size, up to this limit. */
#define KEY_MAX 511U
/* The file may be this many pages shorter than its header says, because LMDB does not write pages that a transaction
 * allocated and freed again. */
#define TAIL_SLACK 65536U

enum { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_OVERFLOW = 4, PAGE_META = 8 };
enum { NODE_BIG = 1, NODE_SUBTREE = 2, NODE_DUP = 4 };
enum { TREE_INTEGER_KEYS = 8 };

/* In the file, page numbers and counters are words of 4 or 8 bytes. The structs below hold them after decoding. */
struct page_head {
    uint64_t number;
    uint16_t flags;
    uint16_t lower;
    uint16_t upper;
    uint32_t overflow_count; /* Number of pages of an overflow run, which is stored in place of the two bounds. */
};

struct node_head {
    uint16_t low;
    uint16_t high;
    uint16_t flags;
    uint16_t key_len;
};

static_assert(sizeof(struct node_head) == 8, "the struct layout must match LMDB's page layout");

struct tree_head {
    uint32_t pad;
    uint16_t flags;
    uint16_t depth;
    uint64_t entries;
    uint64_t root;
};

struct meta_head {
    uint32_t magic;
    uint32_t version;
    /* The roots of LMDB's two built-in B-trees: the tree of free pages, followed by the main tree. */
    struct tree_head trees[2];
    uint64_t last_page;
    uint64_t txn;
};

struct check {
    const struct gn_alloc *alloc;
    int fd;
    const struct gn_lmdb_visitor *visitor;           /* NULL if the file is only checked. */
    void (*on_free_page)(void *data, uint64_t page); /* If this is set, the walk skips the tables. */
    void *data;
    const char *why;
    size_t word; /* Word size of the program that wrote the file: 4 or 8 bytes. */
    uint64_t page_size;
    uint64_t file_pages;
    uint64_t last_page;
    uint8_t *seen; /* Bitmap of the pages that have been referenced so far. */
    uint8_t *pages[DEPTH_MAX];
    /* Bitmap of the bytes in the current page that B-tree entries occupy. Each bit stands for two bytes. */
    uint8_t taken[PAGE_MAX / 16U];
    bool in_free; /* True while the tree of free pages is being checked. */
    /* The remaining fields describe the table that is being salvaged. */
    uint64_t rows;
    uint8_t last_key[KEY_MAX];
    size_t last_key_len;
    bool is_after_separator; /* True if `last_key` is from a branch page, so that the next key may equal it. */
};

static enum gn_err report_corrupt(struct check *c, const char *why)
{
    c->why = why;
    return GN_E_CORRUPT;
}

static enum gn_err read_at(struct check *c, void *buf, size_t len, uint64_t offset)
{
    size_t got;
    const enum gn_err err = gn_os_io_read_at(c->fd, buf, len, &got, offset);
    if (err)
        c->why = "the file cannot be read";
    return err == GN_OK && got < len ? report_corrupt(c, "the file is truncated") : err;
}

static uint64_t load_word(const struct check *c, const uint8_t *at)
{
    uint32_t narrow = 0;
    uint64_t wide = 0;
    memcpy(c->word == sizeof narrow ? (void *)&narrow : (void *)&wide, at, c->word);
    return wide | narrow;
}

static size_t page_head_len(const struct check *c)
{
    return c->word + 8U;
}

static size_t tree_head_len(const struct check *c)
{
    return 8U + 5U * c->word;
}

static struct page_head load_page_head(const struct check *c, const uint8_t *at)
{
    struct page_head head = {.number = load_word(c, at)};
    at += c->word;
    memcpy(&head.flags, at + 2, sizeof head.flags);
    memcpy(&head.lower, at + 4, sizeof head.lower);
    memcpy(&head.upper, at + 6, sizeof head.upper);
    memcpy(&head.overflow_count, at + 4, sizeof head.overflow_count);
    return head;
}

static struct tree_head load_tree_head(const struct check *c, const uint8_t *at)
{
    /* The first three words count the tree's pages, and are not needed. */
    struct tree_head t = {.entries = load_word(c, at + 8U + 3U * c->word),
                          .root = load_word(c, at + 8U + 4U * c->word)};
    memcpy(&t.pad, at, sizeof t.pad);
    memcpy(&t.flags, at + 4, sizeof t.flags);
    memcpy(&t.depth, at + 6, sizeof t.depth);
    return t;
}

static struct meta_head load_meta_head(const struct check *c, const uint8_t *at)
{
    struct meta_head meta;
    memcpy(&meta.magic, at, sizeof meta.magic);
    memcpy(&meta.version, at + 4, sizeof meta.version);
    at += 8U + 2U * c->word; /* The map's address and size are not needed. */
    for (size_t i = 0; i < 2; i++, at += tree_head_len(c))
        meta.trees[i] = load_tree_head(c, at);
    meta.last_page = load_word(c, at);
    meta.txn = load_word(c, at + c->word);
    return meta;
}

static bool is_seen(const struct check *c, uint64_t page)
{
    return page < c->file_pages && (c->seen[page / 8U] >> (page % 8U)) & 1U;
}

static void mark_seen(struct check *c, uint64_t page)
{
    if (page < c->file_pages)
        c->seen[page / 8U] |= (uint8_t)(1U << (page % 8U));
}

/* Marks `count` pages starting at `page` as used. Fails if a page is outside the file or is already used. */
static enum gn_err claim_pages(struct check *c, uint64_t page, uint64_t count)
{
    if (page < 2 || page > c->last_page || count > c->last_page - page + 1U)
        return report_corrupt(c, "a page number is out of range");
    if (page + count > c->file_pages)
        return report_corrupt(c, "the file is truncated");
    for (uint64_t i = page; i < page + count; i++) {
        if (is_seen(c, i))
            return report_corrupt(c, "a page is used twice");
        mark_seen(c, i);
    }
    return GN_OK;
}

/* Checks the overflow pages of a value that is too large for its leaf page. */
static enum gn_err check_overflow(struct check *c, uint64_t page, uint64_t len)
{
    uint8_t bytes[16];
    const uint64_t needed = (page_head_len(c) - 1U + len) / c->page_size + 1U;
    enum gn_err e = page < c->file_pages ? read_at(c, bytes, sizeof bytes, page * c->page_size)
                                         : report_corrupt(c, "a page number is out of range");
    if (e != GN_OK)
        return e;
    const struct page_head head = load_page_head(c, bytes);
    /* The value may have more overflow pages than it needs, because it can shrink within one transaction. */
    if (head.number != page || head.flags != PAGE_OVERFLOW || head.overflow_count < needed)
        return report_corrupt(c, "an overflow page is damaged");
    return claim_pages(c, page, head.overflow_count);
}

/* Checks that no page in a free list is in use, because LMDB will overwrite those pages. */
static enum gn_err check_free_list(struct check *c, uint64_t offset, uint64_t len)
{
    uint8_t part[64U * sizeof(uint64_t)];
    if (len < c->word || len % c->word != 0)
        return report_corrupt(c, "the list of free pages is damaged");
    enum gn_err e = read_at(c, part, c->word, offset);
    if (e != GN_OK)
        return e;
    uint64_t left = load_word(c, part);
    if (left > len / c->word - 1U)
        return report_corrupt(c, "the list of free pages is damaged");
    for (offset += c->word; left > 0; offset += 64U * c->word) {
        size_t n = left < 64U ? (size_t)left : 64U;
        e = read_at(c, part, n * c->word, offset);
        for (size_t i = 0; e == GN_OK && i < n; i++) {
            const uint64_t page = load_word(c, part + i * c->word);
            if (page < 2 || page > c->last_page || is_seen(c, page))
                return report_corrupt(c, "a page is both free and in use");
            mark_seen(c, page); /* Marking the page also detects a duplicate in the free lists. */
            if (c->on_free_page)
                c->on_free_page(c->data, page);
        }
        if (e != GN_OK)
            return e;
        left -= n;
    }
    return GN_OK;
}

static size_t node_at(const struct check *c, const uint8_t *page, size_t index)
{
    uint16_t at = 0;
    memcpy(&at, page + page_head_len(c) + index * 2U, sizeof at);
    return at;
}

static enum gn_err walk_tree(struct check *c, const struct tree_head *t, bool main_tree);
static enum gn_err salvage_table(struct check *c, const struct tree_head *t);

static bool is_salvaging(const struct check *c)
{
    return c->visitor && c->visitor->on_damage;
}

/* Returns the size of the node at offset `at`, including padding, or 0 if it extends past the end of the page. */
static size_t node_len(const struct check *c, const uint8_t *page, size_t at, bool leaf)
{
    struct node_head node;
    memcpy(&node, page + at, sizeof node);
    uint64_t len = sizeof node + node.key_len;
    if (leaf)
        len += node.flags & NODE_BIG ? c->word : (uint64_t)node.low | (uint64_t)node.high << 16;
    len += len % 2U;
    return len <= c->page_size - at ? (size_t)len : 0;
}

/* Checks that the nodes fill the page from `upper` to its end without gaps or overlaps, because LMDB moves them as
 * one block. */
static enum gn_err check_packing(struct check *c, const uint8_t *page, size_t keys, size_t upper, bool leaf)
{
    size_t sum = 0;
    memset(c->taken, 0, (size_t)c->page_size / 16U);
    for (size_t i = 0; i < keys; i++) {
        size_t at = node_at(c, page, i);
        size_t len = node_len(c, page, at, leaf);
        if (len == 0)
            return report_corrupt(c, "an entry is damaged");
        for (size_t j = at / 2U; j < (at + len) / 2U; j++) {
            if ((c->taken[j / 8U] >> (j % 8U)) & 1U)
                return report_corrupt(c, "entries overlap");
            c->taken[j / 8U] |= (uint8_t)(1U << (j % 8U));
        }
        sum += len;
    }
    return sum == c->page_size - upper ? GN_OK : report_corrupt(c, "a page has gaps");
}

/* Reads the value of `len` bytes at `offset` from its overflow pages, and passes the row to the visitor. */
static enum gn_err visit_large_row(struct check *c, struct gn_slice key, uint64_t offset, size_t len)
{
    uint8_t *value = gn_alloc_zeroed(c->alloc, 1, len ? len : 1U);
    enum gn_err e = value ? read_at(c, value, len, offset) : GN_E_NO_MEMORY;
    if (e == GN_OK && !c->visitor->on_row(c->visitor->data, key, gn_slice_of(value, len)))
        e = GN_E_CANCELLED;
    gn_alloc_free(c->alloc, value);
    return e;
}

static enum gn_err check_leaf_node(struct check *c, const uint8_t *page, size_t at, uint64_t number, bool main_tree)
{
    struct node_head node;
    memcpy(&node, page + at, sizeof node);
    const uint64_t len = (uint64_t)node.low | (uint64_t)node.high << 16;
    const size_t data = at + sizeof node + node.key_len;
    if (node.key_len == 0 || node.key_len > KEY_MAX || (c->in_free && node.key_len != c->word))
        return report_corrupt(c, "an entry is damaged");
    if ((node.flags & NODE_DUP) || (node.flags & NODE_SUBTREE && !main_tree))
        return report_corrupt(c, "the file belongs to another program");
    enum gn_err e = GN_OK;
    const struct gn_slice key = gn_slice_of(page + at + sizeof node, node.key_len);
    uint64_t offset = number * c->page_size + data;
    if (node.flags & NODE_BIG) {
        const uint64_t first = load_word(c, page + data);
        e = check_overflow(c, first, len);
        offset = first * c->page_size + page_head_len(c);
    } else if (node.flags & NODE_SUBTREE) {
        if (len != tree_head_len(c))
            return report_corrupt(c, "a table is damaged");
        const char *only = c->visitor ? c->visitor->only_table : NULL;
        if (only && !gn_slice_eq(key, gn_slice_str(only)))
            return GN_OK;
        if (c->visitor && !only && !c->visitor->on_table(c->visitor->data, key))
            return GN_E_CANCELLED;
        const struct tree_head sub = load_tree_head(c, page + data);
        return is_salvaging(c) ? salvage_table(c, &sub) : walk_tree(c, &sub, false);
    }
    if (e == GN_OK && c->in_free)
        return check_free_list(c, offset, len);
    if (e != GN_OK || !c->visitor)
        return e;
    if (main_tree)
        return report_corrupt(c, "the file belongs to another program");
    if (node.flags & NODE_BIG)
        return visit_large_row(c, key, offset, (size_t)len);
    return c->visitor->on_row(c->visitor->data, key, gn_slice_of(page + data, (size_t)len)) ? GN_OK : GN_E_CANCELLED;
}

/* Reads and validates the tree page `number`, and sets `*keys` to its number of entries. */
static enum gn_err read_page(struct check *c, uint8_t *page, size_t *keys, uint64_t number, bool leaf)
{
    enum gn_err e = claim_pages(c, number, 1);
    if (e == GN_OK)
        e = read_at(c, page, (size_t)c->page_size, number * c->page_size);
    if (e != GN_OK)
        return e;
    const struct page_head head = load_page_head(c, page);
    if (head.number != number || head.flags != (leaf ? PAGE_LEAF : PAGE_BRANCH))
        return report_corrupt(c, "a page has the wrong number or type");
    if (head.lower < page_head_len(c) || head.lower > head.upper || head.upper > c->page_size || head.lower % 2U != 0)
        return report_corrupt(c, "the bounds of a page are damaged");
    *keys = (head.lower - page_head_len(c)) / 2U;
    if (*keys < (leaf ? 1U : 2U))
        return report_corrupt(c, "a page is empty");
    for (size_t i = 0; i < *keys; i++) {
        const size_t at = node_at(c, page, i);
        if (at < head.upper || at + sizeof(struct node_head) > c->page_size || at % 2U != 0)
            return report_corrupt(c, "an entry extends outside its page");
    }
    return check_packing(c, page, *keys, head.upper, leaf);
}

/* Reads the child page number from entry `index` of a branch page. */
static enum gn_err branch_child(struct check *c, uint64_t *child, const uint8_t *page, size_t index)
{
    struct node_head node;
    const size_t at = node_at(c, page, index);
    memcpy(&node, page + at, sizeof node);
    if (node.key_len > KEY_MAX)
        return report_corrupt(c, "an entry is damaged");
    *child = (uint64_t)node.low | (uint64_t)node.high << 16 | (c->word == 8U ? (uint64_t)node.flags << 32 : 0);
    return GN_OK;
}

static enum gn_err check_leaf(struct check *c, const uint8_t *page, size_t keys, uint64_t number, bool main_tree)
{
    enum gn_err e = GN_OK;
    for (size_t i = 0; e == GN_OK && i < keys; i++)
        e = check_leaf_node(c, page, node_at(c, page, i), number, main_tree);
    return e;
}

/* Returns the page buffer for the tree depth `level`, and allocates it on first use. The trees of named tables use
 * the upper half of the buffers, so that they do not overwrite the main tree's pages. */
static uint8_t *page_buffer(struct check *c, size_t level)
{
    if (level >= DEPTH_MAX)
        return NULL;
    if (!c->pages[level])
        c->pages[level] = gn_alloc_zeroed(c->alloc, 1, (size_t)c->page_size);
    return c->pages[level];
}

static enum gn_err walk_tree(struct check *c, const struct tree_head *t, bool main_tree)
{
    struct {
        uint64_t number;
        size_t keys;
        size_t next;
    } path[DEPTH_MAX / 2U];
    const size_t base = main_tree ? 0 : DEPTH_MAX / 2U;
    if (t->flags != (c->in_free ? TREE_INTEGER_KEYS : 0))
        return report_corrupt(c, "the file belongs to another program");
    if (t->root == (c->word == 8U ? UINT64_MAX : UINT32_MAX)) /* LMDB marks an empty tree with the highest word. */
        return t->entries == 0 ? GN_OK : report_corrupt(c, "a table has entries but no root page");
    if (t->depth == 0 || t->depth > DEPTH_MAX / 2U)
        return report_corrupt(c, "a table has an invalid depth");
    size_t level = 0;
    uint64_t number = t->root;
    for (;;) {
        uint8_t *page = page_buffer(c, base + level);
        if (!page)
            return GN_E_NO_MEMORY;
        const bool leaf = level + 1U == t->depth;
        enum gn_err e = read_page(c, page, &path[level].keys, number, leaf);
        if (e == GN_OK && leaf)
            e = check_leaf(c, page, path[level].keys, number, main_tree);
        if (e != GN_OK)
            return e;
        path[level].next = leaf ? path[level].keys : 0;
        while (path[level].next == path[level].keys) {
            if (level == 0)
                return GN_OK;
            level--;
        }
        e = branch_child(c, &number, page_buffer(c, base + level), path[level].next++);
        if (e != GN_OK)
            return e;
        level++;
    }
}

/* ---- Salvaging ---- */

/* Reports damage to the visitor, and returns only other errors. */
static enum gn_err tolerate(struct check *c, enum gn_err e)
{
    if (e == GN_E_CORRUPT)
        c->visitor->on_damage(c->visitor->data, true);
    return e == GN_E_CORRUPT ? GN_OK : e;
}

/* A key that is out of order hides other rows from LMDB's search. */
static void check_order(struct check *c, const uint8_t *key, size_t len, bool is_separator)
{
    const int order = memcmp(key, c->last_key, len < c->last_key_len ? len : c->last_key_len);
    if (order < 0 || (order == 0 && len + c->is_after_separator <= c->last_key_len))
        c->visitor->on_damage(c->visitor->data, false);
    memcpy(c->last_key, key, len);
    c->last_key_len = len;
    c->is_after_separator = is_separator;
}

/* Returns false unless node `index` is completely inside the used part of its page. */
static bool load_node(const struct check *c, struct node_head *out, const uint8_t *page, size_t index, bool leaf)
{
    const size_t at = node_at(c, page, index);
    if (at < load_page_head(c, page).upper || at + sizeof *out > c->page_size || node_len(c, page, at, leaf) == 0)
        return false;
    memcpy(out, page + at, sizeof *out);
    return out->key_len <= KEY_MAX;
}

/* The nodes fill a page from its upper bound to its end, so either bound can be derived from the other bound. */
static void correct_bounds(const struct check *c, uint8_t *page, bool leaf)
{
    const struct page_head head = load_page_head(c, page);
    size_t start = (size_t)c->page_size, sum = 0;
    for (size_t i = 0, end = page_head_len(c) + 2U; end <= start; i++, end += 2U) {
        const size_t at = node_at(c, page, i);
        if (at < end || at + sizeof(struct node_head) > c->page_size)
            return;
        start = at < start ? at : start;
        sum += node_len(c, page, at, leaf);
        if (start + sum == c->page_size && (start == head.upper || end == head.lower))
            memcpy(page + c->word + 4U, (uint16_t[]){(uint16_t)end, (uint16_t)start}, 2U * sizeof(uint16_t));
    }
}

/* Visits the readable rows under the page `number`, which is at `level` in a tree of `depth` levels. */
static enum gn_err salvage_page(struct check *c, uint64_t number, size_t level, size_t depth)
{
    size_t keys = 0;
    if (level == DEPTH_MAX / 2U)
        return tolerate(c, GN_E_CORRUPT);
    uint8_t *page = page_buffer(c, DEPTH_MAX / 2U + level);
    if (!page)
        return GN_E_NO_MEMORY;
    memset(page, 0, page_head_len(c)); /* A page that cannot be claimed then has no nodes. */
    enum gn_err e = read_page(c, page, &keys, number, level + 1U == depth);
    if (e == GN_E_CORRUPT && load_page_head(c, page).number == number)
        correct_bounds(c, page, level + 1U == depth);
    e = tolerate(c, e);
    const struct page_head head = load_page_head(c, page);
    const bool leaf = head.flags == PAGE_LEAF || (head.flags != PAGE_BRANCH && level + 1U == depth);
    const size_t end = head.lower < c->page_size ? head.lower : (size_t)c->page_size;
    for (size_t i = 0; e == GN_OK && page_head_len(c) + 2U * i + 2U <= end; i++) {
        struct node_head node;
        uint64_t child = 0;
        if (!load_node(c, &node, page, i, leaf)) {
            e = tolerate(c, GN_E_CORRUPT);
            continue;
        }
        if (leaf || i > 0) /* LMDB ignores the first key of a branch page. */
            check_order(c, page + node_at(c, page, i) + sizeof node, node.key_len, !leaf);
        c->rows += leaf;
        if (leaf)
            e = tolerate(c, check_leaf_node(c, page, node_at(c, page, i), number, false));
        else if (branch_child(c, &child, page, i) == GN_OK)
            e = salvage_page(c, child, level + 1U, depth);
    }
    return e;
}

static enum gn_err salvage_table(struct check *c, const struct tree_head *t)
{
    const bool is_empty = t->root == (c->word == 8U ? UINT64_MAX : UINT32_MAX);
    c->rows = c->last_key_len = 0;
    const enum gn_err e = is_empty ? GN_OK : salvage_page(c, t->root, 0, t->depth);
    const bool is_head_intact = t->flags == 0 && t->entries == c->rows && is_empty == (t->depth == 0);
    return e != GN_OK || is_head_intact ? e : tolerate(c, GN_E_CORRUPT);
}

static enum gn_err salvage_orphans(struct check *c)
{
    enum gn_err e = GN_OK;
    for (uint64_t number = 2; e == GN_OK && number <= c->last_page && number < c->file_pages; number++) {
        uint8_t bytes[16] = {0};
        if (!is_seen(c, number))
            e = read_at(c, bytes, sizeof bytes, number * c->page_size);
        const struct page_head head = load_page_head(c, bytes);
        if (e == GN_OK && head.number == number && head.flags == PAGE_LEAF)
            e = salvage_page(c, number, 0, 1);
    }
    return e;
}

/* ---- The whole file ---- */

static enum gn_err walk_free_pages(struct check *c, const struct meta_head *meta)
{
    c->in_free = true;
    const enum gn_err e = walk_tree(c, &meta->trees[0], false);
    c->in_free = false;
    return e;
}

static enum gn_err walk_trees(struct check *c, const struct meta_head *meta)
{
    const bool finds_orphans = is_salvaging(c) && c->visitor->finds_orphans;
    const enum gn_err free_err = finds_orphans ? walk_free_pages(c, meta) : GN_OK;
    const enum gn_err e = walk_tree(c, &meta->trees[1], true);
    if (e != GN_OK)
        return e;
    if (!is_salvaging(c))
        return walk_free_pages(c, meta);
    if (!c->visitor->on_table(c->visitor->data, gn_slice_of(NULL, 0)))
        return GN_E_CANCELLED;
    return tolerate(c, !finds_orphans ? walk_free_pages(c, meta) : free_err ? free_err : salvage_orphans(c));
}

/* Returns the word size of a file that begins with `bytes`. The magic number follows the page header, whose length
 * depends on the word size. */
static size_t word_size(const uint8_t bytes[META_PAGE_LEN])
{
    uint32_t magic = 0;
    memcpy(&magic, bytes + 12, sizeof magic);
    return magic == META_MAGIC ? 4U : 8U;
}

/* Validates both meta pages, and copies the newer one to `out`. */
static enum gn_err read_meta(struct check *c, struct meta_head *out, uint64_t file_len)
{
    struct meta_head metas[2];
    c->page_size = 0;
    for (unsigned i = 0; i < 2; i++) {
        uint8_t bytes[META_PAGE_LEN];
        enum gn_err e = read_at(c, bytes, sizeof bytes, i * c->page_size);
        if (e != GN_OK)
            return e;
        if (i == 0)
            c->word = word_size(bytes);
        metas[i] = load_meta_head(c, bytes + page_head_len(c));
        if (!(load_page_head(c, bytes).flags & PAGE_META) || metas[i].magic != META_MAGIC)
            return report_corrupt(c, "the file is not in LMDB format");
        if (metas[i].version != META_VERSION)
            return report_corrupt(c, "the file was written by an incompatible version of LMDB");
        uint64_t size = metas[i].trees[0].pad;
        if (size < 512U || size > PAGE_MAX || (size & (size - 1U)) != 0 || (i == 1 && size != c->page_size))
            return report_corrupt(c, "the header has an invalid page size");
        c->page_size = size;
    }
    /* LMDB alternates between the two pages. A wrong number could select the older one, and undo a commit. */
    if (metas[0].txn + 1U - metas[1].txn > 2U || (metas[0].txn == metas[1].txn && metas[0].txn > 0))
        return report_corrupt(c, "the header has an invalid transaction number");
    *out = metas[metas[1].txn > metas[0].txn ? 1 : 0];
    c->file_pages = file_len / c->page_size;
    c->last_page = out->last_page;
    if (c->last_page < 1 || c->last_page >= c->file_pages + TAIL_SLACK)
        return report_corrupt(c, "the file is truncated");
    return GN_OK;
}

static enum gn_err read_selected_meta(struct check *c, struct meta_head *out, uint64_t file_len)
{
    uint8_t bytes[META_PAGE_LEN] = {0};
    const long system_page = sysconf(_SC_PAGESIZE);
    c->word = sizeof(size_t);
    c->page_size = system_page > 0 && system_page < NEW_PAGE_MAX ? (uint64_t)system_page : NEW_PAGE_MAX;
    c->file_pages = file_len / c->page_size;
    c->last_page = c->file_pages + TAIL_SLACK;
    const enum gn_err e =
        read_at(c, bytes, sizeof bytes, c->visitor->header == GN_LMDB_HEADER_FIRST ? 0 : c->page_size);
    *out = load_meta_head(c, bytes + page_head_len(c));
    return e;
}

static enum gn_err walk_file(struct check *c)
{
    struct stat st;
    if (fstat(c->fd, &st) != 0) {
        c->why = "the file cannot be read";
        return gn_err_from_errno(errno);
    }
    if (st.st_size == 0)
        return report_corrupt(c, "the file is empty, possibly after a power cut or a failed copy");
    struct meta_head meta;
    const bool is_selected = c->visitor && c->visitor->header != GN_LMDB_HEADER_NEWER;
    enum gn_err e = (is_selected ? read_selected_meta : read_meta)(c, &meta, (uint64_t)st.st_size);
    if (e == GN_OK) {
        c->seen = gn_alloc_zeroed(c->alloc, 1, (size_t)(c->file_pages / 8U + 1U));
        e = c->seen ? GN_OK : GN_E_NO_MEMORY;
    }
    if (e == GN_OK)
        e = c->on_free_page ? walk_free_pages(c, &meta) : walk_trees(c, &meta);
    for (size_t i = 0; i < DEPTH_MAX; i++)
        gn_alloc_free(c->alloc, c->pages[i]);
    gn_alloc_free(c->alloc, c->seen);
    return e;
}

enum gn_err gn_lmdb_check_file(const char **why, bool *foreign, const struct gn_alloc *alloc, int fd)
{
    struct check c = {.alloc = alloc, .fd = fd, .why = ""};
    const enum gn_err e = walk_file(&c);
    *why = c.why;
    *foreign = e == GN_OK && c.word != sizeof(size_t);
    return e;
}

enum gn_err gn_lmdb_check_visit(const struct gn_alloc *alloc, int fd, const struct gn_lmdb_visitor *visitor)
{
    struct check c = {.alloc = alloc, .fd = fd, .why = "", .visitor = visitor};
    return walk_file(&c);
}

enum gn_err gn_lmdb_check_commit(struct gn_lmdb_commit *out, int fd)
{
    struct check c = {.fd = fd};
    struct meta_head meta = {0};
    const enum gn_err e = read_meta(&c, &meta, UINT64_MAX);
    *out = (struct gn_lmdb_commit){.number = meta.txn, .last_page = meta.last_page, .page_bytes = (size_t)c.page_size};
    return e;
}

enum gn_err gn_lmdb_check_free_pages(const struct gn_alloc *alloc, int fd, void (*fn)(void *data, uint64_t page),
                                     void *data)
{
    struct check c = {.alloc = alloc, .fd = fd, .on_free_page = fn, .data = data};
    return walk_file(&c);
}

/* ---- Recognizing a file ---- */

static bool lists_table(const struct check *c, const uint8_t *page, size_t keys, const char *name)
{
    struct node_head node;
    for (size_t i = 0; i < keys; i++)
        if (load_node(c, &node, page, i, true) && (node.flags & NODE_SUBTREE) &&
            gn_slice_eq(gn_slice_of(page + node_at(c, page, i) + sizeof node, node.key_len), gn_slice_str(name)))
            return true;
    return false;
}

bool gn_lmdb_check_may_have_tables(const struct gn_alloc *alloc, int fd, const char *const *names, size_t len)
{
    struct check c = {.alloc = alloc, .fd = fd};
    struct meta_head meta = {0};
    struct stat st;
    size_t keys = 0, found = 0;
    enum gn_err e = fstat(fd, &st) == 0 ? read_meta(&c, &meta, (uint64_t)st.st_size) : GN_E_IO;
    if (e != GN_OK)
        return e != GN_E_CORRUPT || c.page_size > 0; /* A valid first header sets the page size. */
    if (meta.trees[1].depth != 1 || meta.trees[1].entries < len)
        return false;
    uint8_t *page = page_buffer(&c, 0);
    c.seen = gn_alloc_zeroed(alloc, 1, (size_t)(c.file_pages / 8U + 1U));
    e = page && c.seen ? read_page(&c, page, &keys, meta.trees[1].root, true) : GN_E_NO_MEMORY;
    for (size_t i = 0; e == GN_OK && i < len; i++)
        found += lists_table(&c, page, keys, names[i]);
    gn_alloc_free(alloc, page);
    gn_alloc_free(alloc, c.seen);
    return e != GN_OK || keys != meta.trees[1].entries || found == len;
}
