/* node/folders/hasher.c - hashes a file in spans, whose chunks the caller and a temporary thread claim in turn.
 *
 * The chunks are small and are claimed in ascending order, so the disk sees one sequential reader.
 */
#include "node/folders/hasher.h"

#include <pthread.h>

#include "base/check.h"
#include "node/folders/os_content.h"
#include "storage/blob/os_blob_tree.h"

#define CHUNK_LEAVES GN_SHA256_LANES_MAX
#define SPAN_LEAVES ((size_t)4 * GN_MERKLE_GROUP_LEAVES) /* A span of 16 MiB has 32 KiB of leaf hashes. */
#define SHARED_LEAVES_MIN 64U                            /* Less than 1 MiB does not justify the start of a thread. */

/* Consecutive groups of a file. */
struct span {
    const struct gn_folders_hasher *hasher;
    int fd;
    struct gn_merkle_range range;
    struct gn_merkle_hash *leaves;
    atomic_size_t claimed; /* Number of leaves that the threads have claimed. */
    atomic_int err;
};

static enum gn_err hash_chunk(struct span *s, uint8_t *buf, size_t index)
{
    const uint64_t first = s->range.first + index;
    const size_t len = (size_t)gn_merkle_range_len(s->range.length, first, CHUNK_LEAVES);
    if (atomic_load(s->hasher->cancel))
        return GN_E_CANCELLED;
    const enum gn_err err = gn_blob_tree_pread(s->fd, buf, len, first * GN_MERKLE_LEAF);
    if (!err)
        gn_merkle_leaf_hashes(&s->leaves[index], gn_slice_of(buf, len), s->hasher->sha256);
    return err == GN_E_NOT_FOUND ? GN_E_IO : err;
}

static void *hash_chunks(void *span)
{
    struct span *s = span;
    const size_t size = (size_t)gn_merkle_range_len(s->range.length, s->range.first, CHUNK_LEAVES);
    uint8_t *buf = gn_alloc_resize(s->hasher->alloc, NULL, size);
    enum gn_err err = buf ? GN_OK : GN_E_NO_MEMORY;
    while (!err && !atomic_load(&s->err)) {
        const size_t index = atomic_fetch_add(&s->claimed, CHUNK_LEAVES);
        if (index >= s->range.count)
            break;
        err = hash_chunk(s, buf, index);
    }
    if (err)
        atomic_store(&s->err, (int)err);
    gn_alloc_free(s->hasher->alloc, buf);
    return NULL;
}

/* Fills the span's elements of `groups`. If no thread can be started, the caller hashes all chunks. */
static enum gn_err hash_span(struct span *s, struct gn_merkle_hash *groups)
{
    pthread_t thread;
    const bool is_shared = s->hasher->has_second_core && s->range.count >= SHARED_LEAVES_MIN &&
                           pthread_create(&thread, NULL, hash_chunks, s) == 0;
    (void)hash_chunks(s);
    if (is_shared)
        GN_CHECK(pthread_join(thread, NULL) == 0);
    const enum gn_err err = (enum gn_err)atomic_load(&s->err);
    for (size_t i = 0; !err && i < s->range.count; i += GN_MERKLE_GROUP_LEAVES) {
        const uint64_t group = (s->range.first + i) / GN_MERKLE_GROUP_LEAVES;
        gn_folder_content_group_hash(&groups[group], s->range.length, &s->leaves[i],
                                     gn_folder_content_group_leaves(s->range.length, group), s->hasher->sha256);
    }
    return err;
}

static size_t span_leaves(uint64_t length, uint64_t first)
{
    const uint64_t left = gn_merkle_leaves(length) - first;
    return left < SPAN_LEAVES ? (size_t)left : SPAN_LEAVES;
}

enum gn_err gn_folders_hasher_run(const struct gn_folders_hasher *h, struct gn_merkle_hash *root, int fd,
                                  uint64_t length)
{
    *root = (struct gn_merkle_hash){0};
    if (length == 0 || length > GN_MERKLE_LENGTH_MAX)
        return length == 0 ? GN_OK : GN_E_LIMIT;
    const size_t groups_len = (size_t)gn_folder_content_groups(length);
    struct gn_merkle_hash *groups = gn_alloc_zeroed(h->alloc, groups_len, sizeof *groups);
    struct gn_merkle_hash *leaves = gn_alloc_zeroed(h->alloc, span_leaves(length, 0), sizeof *leaves);
    enum gn_err err = groups && leaves ? GN_OK : GN_E_NO_MEMORY;
    for (uint64_t first = 0; !err && first < gn_merkle_leaves(length); first += SPAN_LEAVES) {
        const struct gn_merkle_range range = gn_merkle_range_of(length, first, span_leaves(length, first));
        err = hash_span(&(struct span){.hasher = h, .fd = fd, .range = range, .leaves = leaves}, groups);
    }
    if (!err)
        gn_folder_content_root(root, length, groups);
    if (!err && groups_len > 1)
        gn_group_cache_put(h->group_cache, root, length, groups);
    gn_alloc_free(h->alloc, leaves);
    gn_alloc_free(h->alloc, groups);
    return err;
}
