/* storage/blob/os_blob_part.c - creates, writes, resumes and finishes the files of a download. */
#include "storage/blob/os_blob_part.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/name.h"
#include "base/os_io.h"
#include "base/utf8.h"
#include "storage/blob/blob_state.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_blob_tree.h"
#include "storage/blob/os_blob_watch.h"
#include "storage/blob/os_sparse.h"

#define GN_BLOB_PART_PAGE_WORDS (GN_BLOB_STATE_PAGE_BITS / 8U) /* Number of 64-bit bitmap words in a page (511). */

struct gn_blob_part {
    struct gn_blob_dir *dir;
    struct gn_blob_state what;
    /* Path of the temporary file that holds the incomplete download (the part file). */
    char path[GN_BLOB_PATH_MAX + 1U];
    /* Descriptor of the folder that holds the temporary download file, while an operation has it open. Otherwise -1. */
    int folder;
    int lent_folder; /* A descriptor of the download's folder that is borrowed from the caller, or -1. */
    int fd;
    uint8_t *small;                 /* Contents of a small file that is kept in memory until it is complete, or NULL. */
    _Atomic uint32_t small_claimed; /* Bitmap of the leaves of `small` that a thread has copied or is copying. */
    int state_fd;
    struct gn_blob_tree tree;
    uint64_t leaves;
    uint64_t pages;
    _Atomic uint64_t *bits; /* Bitmap of the verified and written leaves. Leaf 0 is the lowest bit of the first word. */
    _Atomic uint64_t *synced; /* Bitmap of the leaves whose data and hashes have been synced to disk. */
    _Atomic uint8_t *dirty;   /* One flag for each bitmap page, set if the page has unsaved changes. */
    /* Number of times that written data was lost, through a failed sync or a truncation of the file. */
    _Atomic uint32_t losses;
    _Atomic uint32_t lost_in_a_row;
    _Atomic int lost_err;    /* The error of the last failed sync. */
    atomic_bool was_damaged; /* True if stored leaves or hashes have turned out to be wrong. */
    atomic_bool is_cancelled;
    int watch; /* Detects that another program opens the part file, or is -1. */
    _Atomic uint64_t done;
    _Atomic uint64_t done_bytes;
    uint64_t recheck_at; /* The next leaf that gn_blob_part_recheck examines. */
    bool placed;         /* True if the temporary download file has already been renamed to the target path. */
    bool quick;          /* True if the download has no state file and is never synced. */
    /* True if the file is on tmpfs and is not preallocated. The bytes that it still needs are counted in
     * dir->tmpfs_pending. */
    bool unreserved;
    bool tree_placed; /* True if the tree file has been renamed to its final name. */
};

/* Suffixes of a download's state file and partial tree file in the blob folder. */
#define GN_BLOB_PART_STATE ".state"
#define GN_BLOB_PART_TREE ".ptree"

static enum gn_err open_part_folder(struct gn_blob_part *p);
static void close_part_folder(struct gn_blob_part *p);
static bool blob_part_mark(struct gn_blob_part *p, uint64_t leaf);
static void blob_part_unmark(struct gn_blob_part *p, uint64_t leaf);
static void discard_unsynced(struct gn_blob_part *p, enum gn_err err);
static bool is_disk_unmounted(const struct gn_blob_part *p);
static void blob_part_unlink(struct gn_blob_part *p);

/* ---- Receiving a download ---- */

/* Number of bitmap pages that are saved together. They use 64 KiB of memory and cover 8 GiB of the file. */
#define SNAPSHOT_PAGES 16U
#define RECHECK_HASHES 256U
#define VERIFY_LEAVES 64U
#define WATCHED_LEAVES_MIN 16U /* A smaller file is cheap to verify, and does not justify an inotify instance. */
#define LOSSES_MAX 3U          /* After this many consecutive failed syncs, the disk is considered broken. */

/* ---- Accepting hashes ---- */

/* Computes and stores the inner Merkle tree nodes, from level 8 upwards, whose leaves all lie in a range that was
 * just verified. */
static enum gn_err store_inner_nodes(struct gn_blob_part *p, uint64_t first, uint64_t count,
                                     const struct gn_merkle_hash *leaves)
{
    struct gn_merkle_hash row[GN_MERKLE_RANGE_MAX / GN_MERKLE_GROUP_LEAVES];
    const unsigned height = gn_merkle_height(p->what.length);
    uint64_t pos = 0;
    size_t n = 0;
    enum gn_err e = GN_OK;
    if (height < GN_MERKLE_GROUP_LEVEL || first % GN_MERKLE_GROUP_LEAVES != 0 ||
        (count < GN_MERKLE_GROUP_LEAVES && first + count < p->leaves))
        return GN_OK;
    for (uint64_t i = 0; i < count; i += GN_MERKLE_GROUP_LEAVES) {
        const size_t len = (size_t)(count - i < GN_MERKLE_GROUP_LEAVES ? count - i : GN_MERKLE_GROUP_LEAVES);
        gn_merkle_subtree(&row[n++], GN_MERKLE_GROUP_LEVEL, &leaves[i], len, p->dir->sha256);
    }
    for (unsigned level = GN_MERKLE_GROUP_LEVEL; e == GN_OK && n > 0; level++) {
        if (gn_merkle_stored_at(&pos, p->what.length, level, first >> level))
            e = gn_blob_tree_write(&p->tree, pos, row, n);
        if (n == 1U || level == height)
            break;
        struct gn_merkle_hash pad;
        gn_merkle_pad_hash(&pad, level);
        for (size_t i = 0; i < n; i += 2U)
            gn_merkle_node_hash(&row[i / 2U], &row[i], i + 1U < n ? &row[i + 1U] : &pad);
        n = (n + 1U) / 2U;
    }
    return e;
}

/* Stores the sibling hashes of a range's Merkle proof, from level 8 upwards, so that this node can prove the range
 * to other peers. */
static enum gn_err store_uncles(struct gn_blob_part *p, uint64_t first, uint64_t count,
                                const struct gn_merkle_hash *uncles)
{
    const unsigned height = gn_merkle_height(p->what.length);
    unsigned level = 0;
    while ((UINT64_C(1) << level) < count)
        level++;
    for (; level < height; level++) {
        uint64_t pos = 0;
        uint64_t sibling = (first >> level) ^ 1U;
        if (sibling > (p->leaves - 1U) >> level)
            continue; /* A sibling that covers only padding is not part of the proof. */
        if (level >= GN_MERKLE_GROUP_LEVEL && gn_merkle_stored_at(&pos, p->what.length, level, sibling)) {
            enum gn_err e = gn_blob_tree_write(&p->tree, pos, uncles, 1);
            if (e != GN_OK)
                return e;
        }
        uncles++;
    }
    return GN_OK;
}

enum gn_err gn_blob_part_accept(struct gn_blob_part *p, uint64_t first, uint64_t count,
                                const struct gn_merkle_hash *leaves, const struct gn_merkle_hash *uncles,
                                size_t uncles_len)
{
    enum gn_err e = gn_merkle_verify(&p->what.root, gn_merkle_range_of(p->what.length, first, count), leaves, uncles,
                                     uncles_len, p->dir->sha256);
    if (p->small)
        return e;
    if (e == GN_OK)
        e = gn_blob_tree_write(&p->tree, first, leaves, (size_t)count);
    if (e == GN_OK)
        e = store_inner_nodes(p, first, count, leaves);
    if (e == GN_OK)
        e = store_uncles(p, first, count, uncles);
    return e;
}

/* ---- Writing and reading data ---- */

/* Copies verified leaves into p->small. Each leaf is copied only once, even with concurrent writers. */
static void keep_small_leaves(struct gn_blob_part *p, uint64_t first, uint64_t count, const uint8_t *data)
{
    for (uint64_t i = first; i < first + count; i++) {
        const uint32_t bit = UINT32_C(1) << i;
        if (atomic_fetch_or(&p->small_claimed, bit) & bit)
            continue;
        memcpy(p->small + i * GN_MERKLE_LEAF, data + (i - first) * GN_MERKLE_LEAF,
               gn_merkle_leaf_len(p->what.length, i));
        (void)blob_part_mark(p, i);
    }
}

/* Verifies up to VERIFY_LEAVES leaves against `leaves`, or against the tree file if `leaves` is NULL. */
static enum gn_err verify_some(const struct gn_blob_part *p, uint64_t *bad, uint64_t first, size_t count,
                               const struct gn_merkle_hash *leaves, struct gn_slice data)
{
    struct gn_merkle_hash stored[VERIFY_LEAVES];
    struct gn_merkle_hash got[VERIFY_LEAVES];
    enum gn_err e = leaves ? GN_OK : gn_blob_tree_read(&p->tree, first, stored, count);
    const struct gn_merkle_hash *want = leaves ? leaves : stored;
    if (e != GN_OK)
        return e;
    gn_merkle_leaf_hashes(got, data, p->dir->sha256);
    for (size_t i = 0; i < count; i++) {
        if (!leaves && gn_merkle_hash_is_zero(&want[i]))
            return GN_E_AGAIN;
        if (!gn_merkle_hash_eq(&got[i], &want[i])) {
            *bad = first + i;
            return GN_E_AUTH;
        }
    }
    return GN_OK;
}

/* Verifies `count` leaves. `data` must have exactly the size of those leaves. */
static enum gn_err verify_leaves(const struct gn_blob_part *p, uint64_t *bad, uint64_t first, uint64_t count,
                                 const struct gn_merkle_hash *leaves, struct gn_slice data)
{
    enum gn_err e = GN_OK;
    for (uint64_t i = 0; e == GN_OK && i < count; i += VERIFY_LEAVES) {
        const size_t n = (size_t)(count - i < VERIFY_LEAVES ? count - i : VERIFY_LEAVES);
        const size_t len = (size_t)gn_merkle_range_len(p->what.length, first + i, n);
        e = verify_some(p, bad, first + i, n, leaves ? leaves + i : NULL,
                        gn_slice_of(data.data + i * GN_MERKLE_LEAF, len));
    }
    return e;
}

/* Restores the length of the temporary download file if another program has changed it, and marks the truncated
 * leaves as missing. This cannot be left to the later search for holes, because some file systems do not report
 * holes. */
static enum gn_err repair_truncation(struct gn_blob_part *p)
{
    struct stat st;
    if (fstat(p->fd, &st) != 0)
        return gn_err_from_errno(errno);
    if ((uint64_t)st.st_size == p->what.length)
        return GN_OK;
    if ((uint64_t)st.st_size < p->what.length)
        atomic_fetch_add(&p->losses, 1); /* Increment before unmarking, so that a concurrent writer notices the loss. */
    for (uint64_t leaf = (uint64_t)st.st_size / GN_MERKLE_LEAF; leaf < p->leaves; leaf++)
        blob_part_unmark(p, leaf);
    return ftruncate(p->fd, (off_t)p->what.length) == 0 ? GN_OK : gn_err_from_errno(errno);
}

enum gn_err gn_blob_part_store(struct gn_blob_part *p, uint64_t first, uint64_t count,
                               const struct gn_merkle_hash *leaves, const uint8_t *data)
{
    GN_CHECK((data || !p->small) && first + count <= p->leaves);
    if (p->small) {
        keep_small_leaves(p, first, count, data);
        return GN_OK;
    }
    const size_t len = (size_t)gn_merkle_range_len(p->what.length, first, count);
    enum gn_err e = gn_blob_part_is_broken(p) ? (enum gn_err)atomic_load(&p->lost_err) : repair_truncation(p);
    const uint32_t losses = atomic_load(&p->losses);
    /* A proof is accepted only once, but the event that made leaves missing again may have destroyed their hashes.
     * The hashes of zeros may be derived from an uncle, and are then not stored yet. */
    if (e == GN_OK && leaves && (!data || losses > 0 || atomic_load(&p->was_damaged)))
        e = gn_blob_tree_write(&p->tree, first, leaves, (size_t)count);
    if (e == GN_OK)
        e = data ? gn_os_sparse_write(p->fd, first, gn_slice_of(data, len)) : gn_os_sparse_clear(p->fd, first, count);
    for (uint64_t i = 0; e == GN_OK && i < count; i++)
        (void)blob_part_mark(p, first + i);
    /* A concurrent sync failure or truncation may have affected these leaves, so mark them as missing again. */
    for (uint64_t i = 0; e == GN_OK && atomic_load(&p->losses) != losses && i < count; i++)
        blob_part_unmark(p, first + i);
    return e;
}

enum gn_err gn_blob_part_write(struct gn_blob_part *p, uint64_t *bad, uint64_t first, uint64_t count,
                               const struct gn_merkle_hash *leaves, struct gn_slice data)
{
    uint64_t unused = 0;
    if (first >= p->leaves || count == 0 || count > p->leaves - first)
        return GN_E_INVALID;
    if (data.len != gn_merkle_range_len(p->what.length, first, count))
        return GN_E_MALFORMED;
    if (gn_blob_part_is_broken(p))
        return (enum gn_err)atomic_load(&p->lost_err);
    if (p->small && !leaves)
        return GN_E_AGAIN;
    const enum gn_err e = verify_leaves(p, bad ? bad : &unused, first, count, leaves, data);
    return e == GN_OK ? gn_blob_part_store(p, first, count, leaves, data.data) : e;
}

enum gn_err gn_blob_part_read(struct gn_blob_part *p, uint8_t *buf, uint64_t offset, size_t len)
{
    if (offset > p->what.length || len > p->what.length - offset)
        return GN_E_INVALID;
    if (len == 0)
        return GN_OK;
    for (uint64_t i = offset / GN_MERKLE_LEAF; i <= (offset + len - 1U) / GN_MERKLE_LEAF; i++) {
        if (!gn_blob_part_have(p, i))
            return GN_E_AGAIN;
    }
    if (!p->small)
        return gn_blob_tree_pread(p->fd, buf, len, offset);
    memcpy(buf, p->small + offset, len);
    return GN_OK;
}

static enum gn_err read_part_tree(void *data, uint64_t pos, struct gn_merkle_hash *out, size_t count)
{
    const struct gn_blob_part *p = data;
    struct gn_merkle_hash small[GN_BLOB_TREELESS];
    if (!p->small)
        return gn_blob_tree_read(&p->tree, pos, out, count);
    if (!gn_blob_part_complete(p))
        return GN_E_AGAIN;
    gn_merkle_leaf_hashes(small, gn_slice_of(p->small, (size_t)p->what.length), p->dir->sha256);
    memcpy(out, small + pos, count * sizeof *out);
    return GN_OK;
}

enum gn_err gn_blob_part_prove(struct gn_blob_part *p, struct gn_merkle_hash *leaves,
                               struct gn_merkle_hash uncles[GN_MERKLE_UNCLES_MAX], size_t *uncles_len, uint64_t first,
                               uint64_t count)
{
    *uncles_len = 0;
    if (!gn_merkle_range_ok(p->what.length, first, count))
        return GN_E_INVALID;
    enum gn_err e = read_part_tree(p, first, leaves, (size_t)count);
    if (e == GN_OK)
        e = gn_merkle_prove(uncles, uncles_len, gn_merkle_range_of(p->what.length, first, count), read_part_tree, p);
    if (e != GN_OK)
        return e;
    e = gn_merkle_verify(&p->what.root, gn_merkle_range_of(p->what.length, first, count), leaves, uncles, *uncles_len,
                         p->dir->sha256);
    return e == GN_OK ? GN_OK : GN_E_AGAIN;
}

bool gn_blob_part_is_broken(const struct gn_blob_part *p)
{
    return atomic_load(&p->lost_in_a_row) >= LOSSES_MAX;
}

/* ---- Checkpoints ---- */

struct snapshot {
    size_t len;
    uint64_t index[SNAPSHOT_PAGES];
    uint8_t page[SNAPSHOT_PAGES][GN_BLOB_STATE_PAGE];
};

/* Copies up to SNAPSHOT_PAGES dirty bitmap pages, starting at page `from`. Returns the page at which to continue. */
static uint64_t take_snapshot(struct gn_blob_part *p, struct snapshot *s, uint64_t from)
{
    for (s->len = 0; from < p->pages && s->len < SNAPSHOT_PAGES; from++) {
        if (!atomic_exchange(&p->dirty[from], 0))
            continue;
        uint8_t *page = s->page[s->len];
        memset(page, 0, GN_BLOB_STATE_PAGE);
        for (size_t i = 0; i < GN_BLOB_PART_PAGE_WORDS; i++) {
            uint64_t word = atomic_load(&p->bits[from * GN_BLOB_PART_PAGE_WORDS + i]);
            for (unsigned b = 0; b < 8; b++)
                page[i * 8U + b] = (uint8_t)(word >> (8U * b));
        }
        gn_blob_state_seal(page, &p->what.id, from);
        s->index[s->len++] = from;
    }
    return from;
}

static void mark_synced(struct gn_blob_part *p, const struct snapshot *s)
{
    for (size_t i = 0; i < s->len; i++) {
        for (size_t word = 0; word < GN_BLOB_PART_PAGE_WORDS; word++) {
            uint64_t bits = 0;
            for (unsigned b = 0; b < 8; b++)
                bits |= (uint64_t)s->page[i][word * 8U + b] << (8U * b);
            atomic_fetch_or(&p->synced[s->index[i] * GN_BLOB_PART_PAGE_WORDS + word], bits);
        }
    }
    atomic_store(&p->lost_in_a_row, 0);
}

/* Syncs the data and the hashes before it writes the bitmap pages that mark them as present. */
static enum gn_err save_snapshot(struct gn_blob_part *p, const struct snapshot *s)
{
    enum gn_err e = fdatasync(p->fd) == 0 ? GN_OK : gn_err_from_errno(errno);
    if (e == GN_OK)
        e = gn_blob_tree_sync(&p->tree);
    if (e != GN_OK) {
        discard_unsynced(p, e);
        return e;
    }
    mark_synced(p, s);
    for (size_t i = 0; e == GN_OK && i < s->len; i++)
        e = gn_os_io_write_at(p->state_fd, s->page[i], GN_BLOB_STATE_PAGE,
                              GN_BLOB_STATE_HEADER + s->index[i] * GN_BLOB_STATE_PAGE);
    if (e == GN_OK && fdatasync(p->state_fd) != 0)
        e = gn_err_from_errno(errno);
    return e;
}

enum gn_err gn_blob_part_checkpoint(struct gn_blob_part *p)
{
    enum gn_err e = GN_OK;
    if (p->quick)
        return GN_OK;
    struct snapshot *s = gn_alloc_zeroed(p->dir->alloc, 1, sizeof *s);
    if (!s)
        return GN_E_NO_MEMORY;
    for (uint64_t at = 0; e == GN_OK && at < p->pages;) {
        at = take_snapshot(p, s, at);
        if (s->len > 0)
            e = save_snapshot(p, s);
    }
    for (size_t i = 0; e != GN_OK && i < s->len; i++)
        atomic_store(&p->dirty[s->index[i]], 1);
    gn_alloc_free(p->dir->alloc, s);
    return e;
}

/* ---- Verifying the leaves of a resumed download ---- */

/* Verifies up to GN_SHA256_LANES_MAX stored leaves against `hashes`. */
static enum gn_err recheck_leaves(struct gn_blob_part *p, uint8_t *buf, const struct gn_merkle_hash *hashes,
                                  uint64_t first, size_t count)
{
    struct gn_merkle_hash found[GN_SHA256_LANES_MAX];
    bool is_readable[GN_SHA256_LANES_MAX];
    for (size_t i = 0; i < count; i++) { /* Each leaf is read alone, so that a bad sector costs only one leaf. */
        const size_t len = gn_merkle_leaf_len(p->what.length, first + i);
        const enum gn_err e = gn_blob_tree_pread(p->fd, buf + i * GN_MERKLE_LEAF, len, (first + i) * GN_MERKLE_LEAF);
        is_readable[i] = e == GN_OK;
        if (e != GN_OK && e != GN_E_IO) {
            blob_part_unmark(p, first + i);
            return e;
        }
    }
    gn_merkle_leaf_hashes(found, gn_slice_of(buf, (size_t)gn_merkle_range_len(p->what.length, first, count)),
                          p->dir->sha256);
    for (size_t i = 0; i < count; i++) {
        if (is_readable[i] && gn_merkle_hash_eq(&found[i], &hashes[i]))
            (void)blob_part_mark(p, first + i);
        else
            blob_part_unmark(p, first + i);
    }
    return GN_OK;
}

/* Verifies up to RECHECK_HASHES leaves that may have been written, and adds the number of
 * bytes read to `*bytes`. */
static enum gn_err recheck_some(struct gn_blob_part *p, uint8_t *buf, uint64_t *bytes)
{
    struct gn_merkle_hash hashes[RECHECK_HASHES];
    const uint64_t first = p->recheck_at;
    size_t n = (size_t)(p->leaves - first < RECHECK_HASHES ? p->leaves - first : RECHECK_HASHES);
    enum gn_err e = gn_blob_tree_read(&p->tree, first, hashes, n);
    *bytes += n * sizeof hashes[0];
    for (size_t i = 0; e == GN_OK && i < n; i += GN_SHA256_LANES_MAX) {
        const size_t count = n - i < GN_SHA256_LANES_MAX ? n - i : GN_SHA256_LANES_MAX;
        bool may_be_written = false;
        for (size_t j = i; j < i + count; j++)
            may_be_written = may_be_written || gn_blob_part_have(p, first + j) || !gn_merkle_hash_is_zero(&hashes[j]);
        if (!may_be_written)
            continue;
        e = recheck_leaves(p, buf, &hashes[i], first + i, count);
        *bytes += count * GN_MERKLE_LEAF;
    }
    if (e == GN_OK)
        p->recheck_at += n;
    return e;
}

enum gn_err gn_blob_part_recheck(struct gn_blob_part *p, bool *done, uint64_t bytes_max)
{
    enum gn_err e = GN_OK;
    uint8_t *buf = gn_alloc_resize(p->dir->alloc, NULL, (size_t)GN_SHA256_LANES_MAX * GN_MERKLE_LEAF);
    *done = false;
    if (!buf)
        return GN_E_NO_MEMORY;
    for (uint64_t bytes = 0; e == GN_OK && bytes < bytes_max && p->recheck_at < p->leaves;)
        e = atomic_load(&p->is_cancelled) ? GN_E_CANCELLED : recheck_some(p, buf, &bytes);
    gn_alloc_free(p->dir->alloc, buf);
    if (e != GN_OK || p->recheck_at < p->leaves)
        return e;
    *done = true;
    if (!p->placed || gn_blob_part_complete(p))
        return GN_OK;
    gn_blob_part_discard(p); /* The file at the target has different content, and is left untouched. */
    return GN_E_NOT_FOUND;
}

/* ---- Finishing a download ---- */

void gn_blob_part_cancel(struct gn_blob_part *p)
{
    atomic_store(&p->is_cancelled, true);
}

/* Reads the file again, and marks the leaves that do not match their stored hashes as missing. */
static enum gn_err recheck_all(struct gn_blob_part *p)
{
    bool done = false;
    p->recheck_at = 0;
    return gn_blob_part_recheck(p, &done, UINT64_MAX);
}

/* Saves the bitmap after leaves have been marked as missing. Returns GN_E_CORRUPT, or the checkpoint's error. */
static enum gn_err save_damage(struct gn_blob_part *p)
{
    atomic_store(&p->was_damaged, true);
    enum gn_err e = gn_blob_part_checkpoint(p);
    return e == GN_OK ? GN_E_CORRUPT : e;
}

/* Marks corrupt leaves as missing. This is called if the root is wrong although every leaf was verified, which means
 * that hashes or data have changed on disk. */
static enum gn_err find_damage(struct gn_blob_part *p)
{
    const enum gn_err e = recheck_all(p);
    if (e != GN_OK)
        return e;
    const bool matches_hashes = gn_blob_part_complete(p);
    for (uint64_t i = 0; matches_hashes && i < p->leaves; i++)
        blob_part_unmark(p, i); /* The data matches the stored hashes but not the root, so no leaf can be trusted. */
    return save_damage(p);
}

static enum gn_err complete_tree(struct gn_blob_part *p)
{
    struct gn_merkle_hash root;
    enum gn_err e = gn_blob_tree_build(&p->tree, &root, false);
    if (e != GN_OK)
        return e;
    return gn_merkle_hash_eq(&root, &p->what.root) ? GN_OK : find_damage(p);
}

/* ---- Detecting changes that other programs made to the part file ---- */

static void watch_part(struct gn_blob_part *p)
{
    if (p->leaves >= WATCHED_LEAVES_MIN)
        p->watch = gn_blob_watch_start(p->dir, p->fd);
}

bool gn_blob_part_stat(const struct gn_blob_part *p, struct stat *st)
{
    return !p->placed && p->fd >= 0 && fstat(p->fd, st) == 0;
}

int gn_blob_part_dup(const struct gn_blob_part *p)
{
    return fcntl(p->fd, F_DUPFD_CLOEXEC, 0);
}

uint64_t gn_blob_part_end_watch(struct gn_blob_part *p)
{
    return gn_blob_watch_end(p->dir, &p->watch) ? p->recheck_at : 0;
}

void gn_blob_part_skip_recheck(struct gn_blob_part *p, uint64_t leaves)
{
    GN_CHECK(leaves <= p->leaves);
    p->recheck_at = leaves;
}

/* Returns true if the file has a hole where its content is not zero. truncate(2) does not open the file, but it leaves
 * such a hole even if the file has grown again. */
static bool has_unexpected_hole(const struct gn_blob_part *p)
{
    struct gn_merkle_hash zero, h;
    gn_merkle_zero_leaf_hash(&zero);
    for (uint64_t leaf = 0; leaf < p->leaves;) {
        const off_t hole = lseek(p->fd, (off_t)(leaf * GN_MERKLE_LEAF), SEEK_HOLE);
        if (hole < 0 || (uint64_t)hole >= p->what.length)
            return false;
        const off_t data = lseek(p->fd, hole, SEEK_DATA);
        const uint64_t end = data < 0 ? p->leaves : gn_merkle_leaves((uint64_t)data);
        for (leaf = (uint64_t)hole / GN_MERKLE_LEAF; leaf < end; leaf++)
            if (gn_blob_tree_read(&p->tree, leaf, &h, 1) != GN_OK || !gn_merkle_hash_eq(&h, &zero))
                return true;
    }
    return false;
}

/* Verifies the stored bytes, unless the kernel confirms that no other program has touched them. */
static enum gn_err check_for_changes(struct gn_blob_part *p)
{
    const bool is_unopened = gn_blob_watch_end(p->dir, &p->watch);
    enum gn_err e = repair_truncation(p);
    if (e == GN_OK && gn_blob_part_complete(p) && (!is_unopened || has_unexpected_hole(p)))
        e = recheck_all(p);
    return e != GN_OK || gn_blob_part_complete(p) ? e : save_damage(p);
}

/* Copies the open download file to a new file at p->path, and switches p->fd to the copy. */
static enum gn_err replace_with_copy(struct gn_blob_part *p)
{
    const char *name = gn_blob_folder_name(p->path);
    int fd = -1;
    enum gn_err e = gn_place_recreate(&fd, p->folder, name, p->what.flags);
    if (e != GN_OK)
        return e;
    e = gn_blob_folder_copy(fd, p->fd, p->what.length);
    /* dup3 swaps the descriptor atomically, because other threads may be reading from it. */
    if (e == GN_OK && dup3(fd, p->fd, O_CLOEXEC) < 0)
        e = gn_err_from_errno(errno);
    if (e != GN_OK)
        (void)unlinkat(p->folder, name, 0);
    (void)close(fd);
    return e;
}

/* Recreates the temporary download file from its open descriptor if another program has deleted or replaced it. */
static enum gn_err check_name(struct gn_blob_part *p)
{
    struct stat ours, there;
    if (p->placed)
        return GN_OK;
    if (fstat(p->fd, &ours) != 0)
        return gn_err_from_errno(errno);
    const bool same = fstatat(p->folder, gn_blob_folder_name(p->path), &there, AT_SYMLINK_NOFOLLOW) == 0 &&
                      there.st_dev == ours.st_dev && there.st_ino == ours.st_ino;
    if (same)
        return GN_OK;
    return is_disk_unmounted(p) ? GN_E_NOT_FOUND : replace_with_copy(p);
}

/* ---- Moving the file to its target ---- */

static enum gn_err place_part(struct gn_blob_part *p, enum gn_place_policy policy)
{
    struct gn_place place = {.fd = p->fd,
                             .part_folder = p->folder,
                             .folder = p->folder,
                             .part = gn_blob_folder_name(p->path),
                             .name = gn_blob_folder_name(p->what.target),
                             .policy = policy,
                             .flags = p->what.flags,
                             .id = &p->what.id,
                             .defers_sync = p->quick};
    if (p->placed) /* An earlier attempt renamed the file, but the sync of the folder may have failed. */
        return p->quick ? GN_OK : gn_blob_folder_sync(p->folder);
    if (p->quick)
        gn_blob_sync_written(p->dir, p->fd);
    enum gn_err e = p->quick ? GN_OK : gn_blob_tree_sync(&p->tree);
    if (e == GN_OK)
        e = gn_place_commit(&place);
    if (place.stage == GN_PLACE_WRITTEN)
        discard_unsynced(p, e);
    p->placed = place.stage == GN_PLACE_RENAMED;
    if (p->placed && p->quick)
        gn_blob_sync_written(p->dir, p->folder);
    return e;
}

static enum gn_err place_tree(struct gn_blob_part *p)
{
    char from[GN_BLOB_NAME_MAX];
    char to[GN_BLOB_NAME_MAX];
    if (p->tree_placed || gn_blob_is_treeless(p->what.length))
        return GN_OK; /* A small file keeps no tree, so its partial tree is deleted with the state file. */
    gn_blob_tree_name(from, &p->what.id, GN_BLOB_PART_TREE);
    gn_blob_tree_name(to, &p->what.id, ".tree");
    enum gn_err e = gn_blob_tree_seal(&p->tree, &p->what.id, &p->what.root, true);
    if (e == GN_OK && !p->quick)
        e = gn_blob_tree_sync(&p->tree);
    if (e != GN_OK)
        return e;
    if (renameat(p->dir->fd, from, p->dir->fd, to) != 0)
        return gn_err_from_errno(errno);
    p->tree_placed = true;
    if (p->quick)
        gn_blob_sync_written(p->dir, p->tree.fd);
    return GN_OK;
}

static enum gn_err fill_entry(struct gn_blob_part *p, struct gn_blob_entry *entry)
{
    struct stat st;
    if (fstatat(p->folder, gn_blob_folder_name(p->what.target), &st, AT_SYMLINK_NOFOLLOW) != 0)
        return gn_err_from_errno(errno);
    if (!S_ISREG(st.st_mode) || (uint64_t)st.st_size != p->what.length)
        return GN_E_CHANGED;
    entry->id = p->what.id;
    entry->root = p->what.root;
    entry->length = p->what.length;
    entry->mtime_ns = (int64_t)st.st_mtim.tv_sec * 1000000000 + st.st_mtim.tv_nsec;
    entry->inode = (uint64_t)st.st_ino;
    entry->dev = (uint64_t)st.st_dev;
    entry->flags = p->what.flags | GN_BLOB_FETCHED;
    memcpy(entry->path, p->what.target, sizeof entry->path);
    return GN_OK;
}

/* Creates the temporary file of a small download from the buffer p->small, with a single write. */
static enum gn_err write_small_file(struct gn_blob_part *p)
{
    if (p->fd >= 0)
        return GN_OK; /* An earlier attempt has already written the file. */
    enum gn_err e = gn_blob_sync_note(p->dir, p->folder);
    if (e == GN_OK)
        e = gn_place_recreate(&p->fd, p->folder, gn_blob_folder_name(p->path), p->what.flags);
    if (e == GN_OK && p->what.length > 0)
        e = gn_os_io_write_at(p->fd, p->small, (size_t)p->what.length, 0);
    if (e == GN_OK || p->fd < 0)
        return e;
    (void)unlinkat(p->folder, gn_blob_folder_name(p->path), 0);
    (void)close(p->fd);
    p->fd = -1;
    return e;
}

static enum gn_err finish_small_file(struct gn_blob_part *p, struct gn_blob_entry *entry, enum gn_place_policy policy)
{
    enum gn_err e = write_small_file(p);
    if (e == GN_OK)
        e = place_part(p, policy);
    if (e == GN_OK)
        e = fill_entry(p, entry);
    if (e != GN_OK)
        return e;
    (void)close(p->fd); /* Close on this worker thread, so that a slow close does not block the event loop. */
    p->fd = -1;
    return GN_OK;
}

static enum gn_err finish_in_folder(struct gn_blob_part *p, struct gn_blob_entry *entry, enum gn_place_policy policy)
{
    enum gn_err e = complete_tree(p);
    if (e == GN_OK && !p->placed)
        e = check_for_changes(p);
    if (e == GN_OK)
        e = check_name(p);
    if (e == GN_OK)
        e = place_part(p, policy);
    if (e == GN_OK)
        e = fill_entry(p, entry);
    if (e == GN_OK)
        e = place_tree(p);
    if (e != GN_OK)
        return e;
    blob_part_unlink(p); /* Delete the state file last, so that the download can be resumed after a crash. */
    return p->quick || fsync(p->dir->fd) == 0 ? GN_OK : gn_err_from_errno(errno);
}

enum gn_err gn_blob_part_finish(struct gn_blob_part *p, struct gn_blob_entry *entry, enum gn_place_policy policy)
{
    memset(entry, 0, sizeof *entry);
    GN_CHECK(policy != GN_PLACE_NUMBER);
    if (!gn_blob_part_complete(p))
        return GN_E_AGAIN;
    enum gn_err e = open_part_folder(p);
    if (e == GN_OK)
        e = p->small ? finish_small_file(p, entry, policy) : finish_in_folder(p, entry, policy);
    close_part_folder(p);
    return e;
}

/* Maximum number of bytes of the target's name that are used in the name of the temporary download file. */
#define NAME_KEPT 180U
#define ID_KEPT 8 /* Number of characters of the content id in the name of the temporary download file. */

/* ---- The part file's path and folder ---- */

/* Builds the path of the temporary download file. Returns GN_E_LIMIT if the target's name or path is too long. */
static enum gn_err blob_part_path(char out[GN_BLOB_PATH_MAX + 1U], const struct gn_blob_state *what)
{
    char id[GN_ID_TEXT_LEN + 1U];
    const char *slash = strrchr(what->target, '/');
    if (!slash || slash[1] == '\0')
        return GN_E_INVALID;
    if (strlen(slash + 1) > GN_NAME_COMPONENT_MAX)
        return GN_E_LIMIT; /* The target's name is too long. Fail now, because the final rename would fail. */
    gn_id_print(id, &what->id);
    size_t name_len = gn_utf8_cut((const uint8_t *)slash + 1, strlen(slash + 1), NAME_KEPT);
    int n = snprintf(out, GN_BLOB_PATH_MAX + 1U, "%.*s/.%.*s.%.*s" GN_PATH_PART_SUFFIX, (int)(slash - what->target),
                     what->target, (int)name_len, slash + 1, ID_KEPT, id);
    return n < 0 || (size_t)n > GN_BLOB_PATH_MAX ? GN_E_LIMIT : GN_OK;
}

/* Opens the folder of the temporary download file as p->folder. The caller must call close_part_folder afterwards. */
static enum gn_err open_part_folder(struct gn_blob_part *p)
{
    p->folder = p->lent_folder;
    if (p->lent_folder >= 0)
        return GN_OK;
    return gn_blob_folder_open(&p->folder, p->path, p->what.root_len, false);
}

static void close_part_folder(struct gn_blob_part *p)
{
    if (p->folder >= 0 && p->folder != p->lent_folder)
        (void)close(p->folder);
    p->folder = -1;
}

/* ---- The bitmap of received leaves ---- */

/* Marks a leaf as verified and written. Returns false if it was already marked. */
static bool blob_part_mark(struct gn_blob_part *p, uint64_t leaf)
{
    const uint64_t bit = UINT64_C(1) << (leaf % 64U);
    GN_CHECK(leaf < p->leaves); /* Bits beyond the last leaf must stay 0. */
    if (atomic_fetch_or(&p->bits[leaf / 64U], bit) & bit)
        return false;
    /* Set the page's dirty flag after the leaf's bit, because a checkpoint clears the flag before it copies the
     * bits. */
    atomic_store(&p->dirty[leaf / GN_BLOB_STATE_PAGE_LEAVES], 1);
    atomic_fetch_add(&p->done_bytes, gn_merkle_leaf_len(p->what.length, leaf));
    atomic_fetch_add(&p->done, 1);
    if (p->unreserved)
        atomic_fetch_sub(&p->dir->tmpfs_pending, gn_merkle_leaf_len(p->what.length, leaf));
    return true;
}

static void blob_part_unmark(struct gn_blob_part *p, uint64_t leaf)
{
    const uint64_t bit = UINT64_C(1) << (leaf % 64U);
    atomic_fetch_and(&p->synced[leaf / 64U], ~bit);
    if (!(atomic_fetch_and(&p->bits[leaf / 64U], ~bit) & bit))
        return;
    atomic_store(&p->dirty[leaf / GN_BLOB_STATE_PAGE_LEAVES], 1);
    atomic_fetch_sub(&p->done_bytes, gn_merkle_leaf_len(p->what.length, leaf));
    atomic_fetch_sub(&p->done, 1);
    if (p->unreserved)
        atomic_fetch_add(&p->dir->tmpfs_pending, gn_merkle_leaf_len(p->what.length, leaf));
}

/* Marks all leaves written since the last successful sync as missing, after a sync has failed. The kernel reports
 * the failure only once. Later syncs succeed, and reads can return data that never reached the disk. */
static void discard_unsynced(struct gn_blob_part *p, enum gn_err err)
{
    static const struct gn_merkle_hash none;
    /* Drop the lost pages from the page cache. Otherwise ext4 would treat them as allocated on disk, and data
     * written to them later would read as zeros after a remount. */
    (void)posix_fadvise(p->fd, 0, 0, POSIX_FADV_DONTNEED);
    (void)posix_fadvise(p->tree.fd, 0, 0, POSIX_FADV_DONTNEED);
    atomic_store(&p->lost_err, (int)err);
    atomic_fetch_add(&p->lost_in_a_row, 1);
    atomic_fetch_add(&p->losses, 1); /* Increment before unmarking, so that a concurrent writer notices the loss. */
    for (uint64_t leaf = 0; leaf < p->leaves; leaf++) {
        const uint64_t lost = atomic_load(&p->bits[leaf / 64U]) & ~atomic_load(&p->synced[leaf / 64U]);
        if (leaf % 64U == 0 && lost == 0) {
            leaf += 63U;
            continue;
        }
        if (!((lost >> (leaf % 64U)) & 1U))
            continue;
        blob_part_unmark(p, leaf);
        /* Clear the leaf's hash, so that a recheck after a crash does not accept data that exists only in the page
         * cache. */
        (void)!gn_blob_tree_write(&p->tree, leaf, &none, 1);
    }
}

bool gn_blob_part_have(const struct gn_blob_part *p, uint64_t leaf)
{
    return leaf < p->leaves && (atomic_load(&p->bits[leaf / 64U]) >> (leaf % 64U)) & 1U;
}

bool gn_blob_part_missing(const struct gn_blob_part *p, uint64_t *first, uint64_t *run, uint64_t from, uint64_t run_max)
{
    *run = 0;
    while (from < p->leaves && gn_blob_part_have(p, from)) {
        /* Skip a word of 64 leaves if all of them are present. */
        if (from % 64U == 0 && atomic_load(&p->bits[from / 64U]) == UINT64_MAX)
            from += 64U;
        else
            from++;
    }
    *first = from;
    while (*run < run_max && from + *run < p->leaves && !gn_blob_part_have(p, from + *run))
        ++*run;
    return *run > 0;
}

uint64_t gn_blob_part_leaves(const struct gn_blob_part *p)
{
    return p->leaves;
}

uint64_t gn_blob_part_leaves_done(const struct gn_blob_part *p)
{
    return atomic_load(&p->done);
}

uint64_t gn_blob_part_bytes(const struct gn_blob_part *p)
{
    return atomic_load(&p->done_bytes);
}

bool gn_blob_part_complete(const struct gn_blob_part *p)
{
    return atomic_load(&p->done) == p->leaves;
}

const struct gn_blob_state *gn_blob_part_what(const struct gn_blob_part *p)
{
    return &p->what;
}

/* ---- Creating a download ---- */

static enum gn_err part_alloc(struct gn_blob_part **out, struct gn_blob_dir *d, const struct gn_blob_state *what,
                              bool quick)
{
    struct gn_blob_part *p = gn_alloc_zeroed(d->alloc, 1, sizeof *p);
    *out = NULL;
    if (!p)
        return GN_E_NO_MEMORY;
    p->dir = d;
    p->what = *what;
    p->folder = -1;
    p->lent_folder = -1;
    p->fd = -1;
    p->state_fd = -1;
    p->watch = -1;
    p->tree.fd = -1;
    p->leaves = gn_merkle_leaves(what->length);
    p->pages = gn_blob_state_pages(what->length);
    p->quick = quick;
    const bool is_small = quick && gn_blob_is_treeless(what->length);
    const size_t words = (is_small ? 0 : (size_t)p->pages * GN_BLOB_PART_PAGE_WORDS) + 1U;
    if (is_small)
        p->small = gn_alloc_resize(d->alloc, NULL, (size_t)what->length + 1U);
    p->bits = gn_alloc_zeroed(d->alloc, words, sizeof *p->bits);
    p->synced = gn_alloc_zeroed(d->alloc, words, sizeof *p->synced);
    p->dirty = gn_alloc_zeroed(d->alloc, (size_t)p->pages + 1U, sizeof *p->dirty);
    const bool allocated = (p->small || !is_small) && p->bits && p->synced && p->dirty;
    enum gn_err e = allocated ? blob_part_path(p->path, what) : GN_E_NO_MEMORY;
    if (e == GN_OK)
        *out = p;
    else
        gn_blob_part_close(p);
    return e;
}

/* Checks that a tmpfs has space for this download and for all others in progress, without preallocating.
 * Preallocation on tmpfs would take 10% of the transfer time. Returns GN_E_UNSUPPORTED if the caller must
 * preallocate instead. */
static enum gn_err account_tmpfs_space(struct gn_blob_part *p)
{
    struct gn_blob_dir *d = p->dir;
    struct statfs fs;
    struct stat st;
    if (fstatfs(p->fd, &fs) != 0 || (unsigned long)fs.f_type != TMPFS_MAGIC || fs.f_blocks == 0 ||
        fstat(p->fd, &st) != 0)
        return GN_E_UNSUPPORTED;
    enum gn_err e = GN_E_UNSUPPORTED;
    (void)pthread_mutex_lock(&d->disks_lock);
    const uint64_t others = atomic_load(&d->tmpfs_pending);
    if (others == 0 || d->tmpfs_dev == (uint64_t)st.st_dev)
        e = others + p->what.length <= (uint64_t)fs.f_bavail * (uint64_t)fs.f_bsize ? GN_OK : GN_E_NO_SPACE;
    p->unreserved = e == GN_OK;
    if (p->unreserved) {
        d->tmpfs_dev = (uint64_t)st.st_dev;
        atomic_fetch_add(&d->tmpfs_pending, p->what.length);
    }
    (void)pthread_mutex_unlock(&d->disks_lock);
    return e == GN_OK && ftruncate(p->fd, (off_t)p->what.length) != 0 ? gn_err_from_errno(errno) : e;
}

/* Preallocates `length` bytes. If the file system cannot preallocate, only checks the free space. A reported free
 * space of 0 is ignored, because many FUSE file systems always report 0. */
static enum gn_err reserve_disk_space(int fd, uint64_t length)
{
    struct statvfs fs;
    if (length == 0)
        return GN_OK;
    int rc = 0;
    do {
        rc = fallocate(fd, 0, 0, (off_t)length);
    } while (rc != 0 && errno == EINTR);
    if (rc == 0)
        return GN_OK;
    if (errno == EFBIG || errno == ENOSPC || errno == EDQUOT || errno == EIO)
        return errno == EFBIG ? GN_E_NO_SPACE : gn_err_from_errno(errno);
    if (fstatvfs(fd, &fs) == 0 && fs.f_bavail > 0 && (uint64_t)fs.f_bavail * fs.f_frsize < length)
        return GN_E_NO_SPACE;
    return ftruncate(fd, (off_t)length) == 0 ? GN_OK : gn_err_from_errno(errno);
}

static enum gn_err make_data(struct gn_blob_part *p)
{
    struct stat st;
    enum gn_err e = open_part_folder(p);
    if (e != GN_OK)
        return e;
    if (p->what.folder_ino == 0 && fstat(p->folder, &st) == 0)
        p->what.folder_ino = (uint64_t)st.st_ino;
    if (p->quick)
        e = gn_blob_sync_note(p->dir, p->folder);
    if (e != GN_OK)
        return e;
    e = gn_place_recreate(&p->fd, p->folder, gn_blob_folder_name(p->path), p->what.flags);
    if (e != GN_OK)
        return e;
    watch_part(p);
    e = account_tmpfs_space(p);
    return e == GN_E_UNSUPPORTED ? reserve_disk_space(p->fd, p->what.length) : e;
}

static enum gn_err make_tree(struct gn_blob_part *p)
{
    char name[GN_BLOB_NAME_MAX];
    gn_blob_tree_name(name, &p->what.id, GN_BLOB_PART_TREE);
    enum gn_err e = gn_blob_tree_create(&p->tree, p->dir, name, p->what.length);
    if (e == GN_OK)
        e = gn_blob_tree_seal(&p->tree, &p->what.id, &p->what.root, false);
    return e == GN_OK && !p->quick ? gn_blob_tree_sync(&p->tree) : e;
}

/* Creates the download's state file atomically. It is created last, so its presence implies that the temporary data
 * file and the tree file exist. */
static enum gn_err make_state(struct gn_blob_part *p)
{
    char name[GN_BLOB_NAME_MAX];
    char tmp[GN_BLOB_NAME_MAX];
    uint8_t block[GN_BLOB_STATE_HEADER];
    uint8_t page[GN_BLOB_STATE_PAGE] = {0};
    gn_blob_tree_name(name, &p->what.id, GN_BLOB_PART_STATE);
    gn_blob_tree_name(tmp, &p->what.id, ".tmp");
    enum gn_err e = gn_blob_state_encode(block, &p->what);
    if (e != GN_OK)
        return e;
    p->state_fd = openat(p->dir->fd, tmp, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (p->state_fd < 0)
        return gn_err_from_errno(errno);
    e = gn_os_io_write_at(p->state_fd, block, sizeof block, 0);
    for (uint64_t i = 0; e == GN_OK && i < p->pages; i++) {
        gn_blob_state_seal(page, &p->what.id, i);
        e = gn_os_io_write_at(p->state_fd, page, sizeof page, sizeof block + i * sizeof page);
    }
    if (e == GN_OK && fsync(p->state_fd) != 0)
        e = gn_err_from_errno(errno);
    if (e == GN_OK)
        e = gn_blob_folder_sync(p->folder);
    if (e == GN_OK && renameat(p->dir->fd, tmp, p->dir->fd, name) != 0)
        e = gn_err_from_errno(errno);
    if (e != GN_OK)
        (void)unlinkat(p->dir->fd, tmp, 0);
    else if (fsync(p->dir->fd) != 0)
        e = gn_err_from_errno(errno);
    return e;
}

static enum gn_err part_make(struct gn_blob_part **out, struct gn_blob_dir *d, const struct gn_blob_state *what,
                             bool quick)
{
    *out = NULL;
    struct gn_blob_part *p = NULL;
    struct stat st;
    char name[GN_BLOB_NAME_MAX];
    if (!memchr(what->target, '\0', sizeof what->target) || what->target[0] != '/')
        return GN_E_INVALID;
    enum gn_err e = gn_merkle_verify_id(&what->id, what->length, &what->root);
    if (e != GN_OK)
        return e;
    gn_blob_tree_name(name, &what->id, GN_BLOB_PART_STATE);
    if (!(quick && gn_blob_is_treeless(what->length)) && fstatat(d->fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0)
        return GN_E_EXISTS;
    e = part_alloc(&p, d, what, quick);
    if (e != GN_OK)
        return e;
    if (p->small) {
        *out = p;
        return GN_OK;
    }
    e = make_data(p);
    if (e == GN_OK)
        e = make_tree(p);
    if (e == GN_OK && !quick)
        e = make_state(p);
    if (e == GN_OK) {
        close_part_folder(p);
        p->recheck_at = p->leaves; /* A new download has no earlier data that needs to be verified again. */
        *out = p;
        return GN_OK;
    }
    if (p->fd >= 0)
        (void)unlinkat(p->folder, gn_blob_folder_name(p->path), 0);
    blob_part_unlink(p);
    gn_blob_part_close(p);
    return e;
}

enum gn_err gn_blob_part_new(struct gn_blob_part **out, struct gn_blob_dir *d, const struct gn_blob_state *what)
{
    return part_make(out, d, what, false);
}

enum gn_err gn_blob_part_new_quick(struct gn_blob_part **out, struct gn_blob_dir *d, const struct gn_blob_state *what)
{
    return part_make(out, d, what, true);
}

/* ---- Resuming a download ---- */

static enum gn_err load_page(struct gn_blob_part *p, uint64_t index)
{
    uint8_t page[GN_BLOB_STATE_PAGE];
    enum gn_err e =
        gn_blob_tree_pread(p->state_fd, page, sizeof page, GN_BLOB_STATE_HEADER + index * GN_BLOB_STATE_PAGE);
    if (e != GN_OK && e != GN_E_CHANGED)
        return e;
    if (e == GN_E_CHANGED || !gn_blob_state_page_ok(page, &p->what, index)) {
        /* The bitmap page was only partly written before a crash, so its leaves are verified again and the page is
         * rewritten. */
        atomic_store(&p->dirty[index], 1);
        return GN_OK;
    }
    for (uint64_t i = 0; i < GN_BLOB_STATE_PAGE_LEAVES; i++) {
        const uint64_t leaf = index * GN_BLOB_STATE_PAGE_LEAVES + i;
        if (!((page[i / 8U] >> (i % 8U)) & 1U))
            continue;
        (void)blob_part_mark(p, leaf);
        atomic_fetch_or(&p->synced[leaf / 64U], UINT64_C(1) << (leaf % 64U));
    }
    atomic_store(&p->dirty[index], 0);
    return GN_OK;
}

/* Returns true if the download's folder is missing or has been replaced by an empty folder, which suggests that its
 * disk is not mounted. */
static bool is_disk_unmounted(const struct gn_blob_part *p)
{
    char folder[GN_BLOB_PATH_MAX + 1U] = "/";
    const size_t parent = (size_t)(strrchr(p->path, '/') - p->path);
    const size_t len = p->what.root_len > 0 ? p->what.root_len : parent;
    memcpy(folder, p->path, len > 0 ? len : 1U);
    return gn_blob_folder_is_away(folder, p->what.folder_ino);
}

static enum gn_err explain_missing(const struct gn_blob_part *p)
{
    return is_disk_unmounted(p) ? GN_E_AGAIN : GN_E_NOT_FOUND;
}

/* Opens the temporary download file. If the node crashed just after the final rename, opens the target file instead. */
static enum gn_err open_data(struct gn_blob_part *p)
{
    struct stat st;
    enum gn_err e = open_part_folder(p);
    if (e != GN_OK)
        return e == GN_E_NOT_FOUND ? explain_missing(p) : e;
    p->fd = openat(p->folder, gn_blob_folder_name(p->path), O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NOCTTY);
    if (p->fd < 0 && errno == ENOENT) {
        p->placed = true;
        p->fd = openat(p->folder, gn_blob_folder_name(p->what.target),
                       O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW);
    }
    if (p->fd < 0 && errno == ENOENT)
        return explain_missing(p);
    if (p->fd < 0)
        return errno == ELOOP ? GN_E_NOT_FOUND : gn_err_from_errno(errno);
    if (fstat(p->fd, &st) != 0)
        return gn_err_from_errno(errno);
    watch_part(p);
    /* Drop the cached pages, because they may hold data from the previous process that never reached the disk. */
    (void)posix_fadvise(p->fd, 0, 0, POSIX_FADV_DONTNEED);
    return S_ISREG(st.st_mode) && (uint64_t)st.st_size == p->what.length ? GN_OK : GN_E_NOT_FOUND;
}

/* Opens the download's tree file. If the data file has been renamed, the tree file may already have its final name,
 * too. */
static enum gn_err open_hashes(struct gn_blob_part *p)
{
    char name[GN_BLOB_NAME_MAX];
    char final[GN_BLOB_NAME_MAX];
    const struct gn_blob_tree_of of = {.id = &p->what.id, .root = &p->what.root, .length = p->what.length};
    gn_blob_tree_name(name, of.id, GN_BLOB_PART_TREE);
    gn_blob_tree_name(final, of.id, ".tree");
    enum gn_err e = gn_blob_tree_open(&p->tree, p->dir, name, &of, false);
    if (e == GN_E_NOT_FOUND && p->placed && renameat(p->dir->fd, final, p->dir->fd, name) == 0)
        e = gn_blob_tree_open(&p->tree, p->dir, name, &of, false);
    return e;
}

static enum gn_err read_state(struct gn_blob_state *out, int *fd, const struct gn_blob_dir *d, const struct gn_id *id)
{
    char name[GN_BLOB_NAME_MAX];
    uint8_t block[GN_BLOB_STATE_HEADER];
    memset(out, 0, sizeof *out);
    gn_blob_tree_name(name, id, GN_BLOB_PART_STATE);
    *fd = openat(d->fd, name, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    if (*fd < 0)
        return gn_err_from_errno(errno);
    enum gn_err e = gn_blob_tree_pread(*fd, block, sizeof block, 0);
    if (e == GN_OK)
        e = gn_blob_state_decode(out, gn_slice_of(block, sizeof block));
    if (e == GN_E_CHANGED || (e == GN_OK && !gn_id_eq(&out->id, id)))
        e = GN_E_CORRUPT;
    if (e != GN_OK) {
        (void)close(*fd);
        *fd = -1;
    }
    return e;
}

enum gn_err gn_blob_part_find(struct gn_blob_state *out, struct gn_blob_dir *d, const struct gn_id *id)
{
    int fd = -1;
    enum gn_err e = read_state(out, &fd, d, id);
    if (e == GN_OK)
        (void)close(fd);
    return e;
}

enum gn_err gn_blob_part_resume(struct gn_blob_part **out, struct gn_blob_dir *d, const struct gn_id *id)
{
    *out = NULL;
    struct gn_blob_state what;
    struct gn_blob_part *p = NULL;
    int fd = -1;
    enum gn_err e = read_state(&what, &fd, d, id);
    if (e != GN_OK)
        return e;
    e = part_alloc(&p, d, &what, false);
    if (e != GN_OK) {
        (void)close(fd);
        return e;
    }
    p->state_fd = fd;
    e = open_data(p);
    close_part_folder(p);
    if (e == GN_OK)
        e = open_hashes(p);
    if (e == GN_E_NOT_FOUND)
        gn_blob_part_discard(p);
    for (uint64_t i = 0; e == GN_OK && !p->placed && i < p->pages; i++)
        e = load_page(p, i);
    if (e == GN_OK)
        *out = p;
    else
        gn_blob_part_close(p);
    return e;
}

/* ---- Discarding and closing ---- */

/* Deletes the download's partial tree file and its state file from the blob folder. */
static void blob_part_unlink(struct gn_blob_part *p)
{
    char name[GN_BLOB_NAME_MAX];
    gn_blob_tree_name(name, &p->what.id, GN_BLOB_PART_TREE);
    (void)unlinkat(p->dir->fd, name, 0);
    gn_blob_tree_name(name, &p->what.id, GN_BLOB_PART_STATE);
    (void)unlinkat(p->dir->fd, name, 0);
}

void gn_blob_part_discard(struct gn_blob_part *p)
{
    if (p->small && p->fd < 0)
        return; /* No file has been created yet. */
    /* Delete the state file last, so that gn_blob_part_resume can finish the cleanup after a crash. */
    if (open_part_folder(p) == GN_OK)
        (void)unlinkat(p->folder, gn_blob_folder_name(p->path), 0);
    close_part_folder(p);
    if (!p->small)
        blob_part_unlink(p);
}

void gn_blob_part_forget(struct gn_blob_dir *d, const struct gn_id *id)
{
    struct gn_blob_state what;
    char path[GN_BLOB_PATH_MAX + 1U];
    char name[GN_BLOB_NAME_MAX];
    int fd = -1, folder = -1;
    if (read_state(&what, &fd, d, id) == GN_OK) {
        (void)close(fd);
        if (blob_part_path(path, &what) == GN_OK && gn_blob_folder_open(&folder, path, what.root_len, false) == GN_OK) {
            (void)unlinkat(folder, gn_blob_folder_name(path), 0);
            (void)close(folder);
        }
    }
    gn_blob_tree_name(name, id, GN_BLOB_PART_TREE);
    (void)unlinkat(d->fd, name, 0);
    gn_blob_tree_name(name, id, GN_BLOB_PART_STATE);
    (void)unlinkat(d->fd, name, 0);
}

void gn_blob_part_lend_folder(struct gn_blob_part *p, int folder)
{
    p->lent_folder = folder;
}

void gn_blob_part_close(struct gn_blob_part *p)
{
    if (!p)
        return;
    (void)gn_blob_watch_end(p->dir, &p->watch);
    if (p->fd >= 0)
        (void)close(p->fd);
    if (p->state_fd >= 0)
        (void)close(p->state_fd);
    close_part_folder(p);
    gn_blob_tree_close(&p->tree);
    if (p->unreserved)
        atomic_fetch_sub(&p->dir->tmpfs_pending, p->what.length - gn_blob_part_bytes(p));
    gn_alloc_free(p->dir->alloc, p->small);
    gn_alloc_free(p->dir->alloc, p->bits);
    gn_alloc_free(p->dir->alloc, p->synced);
    gn_alloc_free(p->dir->alloc, p->dirty);
    gn_alloc_free(p->dir->alloc, p);
}
