/* node/files/fetch/os_patch.c - reads a piece and its window, decodes the group, and verifies and stores the group. */
#include "node/files/fetch/os_patch.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <zstd.h>

#include "base/minmax.h"
#include "node/files/patch_cipher.h"
#include "storage/blob/os_blob_tree.h"

struct patching {
    const struct gn_os_patch *patch;
    struct gn_blob_part *part;
    const struct gn_blob_dir *dir;
    int base_fd;
    uint8_t *window, *content, *piece;
};

/* A single call needs no window of its own, so the frame cannot make zstd allocate memory. */
enum gn_err gn_os_patch_decode(uint8_t *out, size_t len, struct gn_slice frame, struct gn_slice window)
{
    /* These checks keep the frame away from zstd's decoders for obsolete formats. */
    static const uint8_t magic[] = {0x28, 0xb5, 0x2f, 0xfd};
    if (frame.len < sizeof magic || memcmp(frame.data, magic, sizeof magic) != 0 ||
        ZSTD_findFrameCompressedSize(frame.data, frame.len) != frame.len)
        return GN_E_MALFORMED;
    ZSTD_DCtx *zstd = ZSTD_createDCtx();
    enum gn_err err =
        zstd && !ZSTD_isError(ZSTD_DCtx_refPrefix(zstd, window.data, window.len)) ? GN_OK : GN_E_NO_MEMORY;
    if (!err && ZSTD_decompressDCtx(zstd, out, len, frame.data, frame.len) != len)
        err = GN_E_MALFORMED;
    (void)ZSTD_freeDCtx(zstd);
    return err;
}

static enum gn_err store_group(const struct patching *p, struct gn_merkle_range group, struct gn_slice content,
                               struct gn_slice proof)
{
    struct gn_merkle_hash leaves[GN_MERKLE_GROUP_LEAVES], uncles[GN_MERKLE_UNCLES_MAX];
    if (proof.len > 0)
        memcpy(uncles, proof.data, proof.len);
    gn_merkle_leaf_hashes(leaves, content, p->dir->sha256);
    const enum gn_err err =
        gn_blob_part_accept(p->part, group.first, group.count, leaves, uncles, proof.len / sizeof *uncles);
    return err ? err : gn_blob_part_store(p->part, group.first, group.count, leaves, content.data);
}

static enum gn_err apply_piece(const struct patching *p, struct gn_merkle_range group, uint64_t offset, size_t size)
{
    const size_t len = (size_t)gn_merkle_range_len(group.length, group.first, group.count);
    const size_t uncles = gn_merkle_uncles(group.length, group.first, group.count);
    struct gn_patch_piece piece;
    enum gn_err err = gn_blob_tree_pread(p->patch->fd, p->piece, size, offset);
    if (!err)
        err = gn_files_patch_cipher_decrypt(p->piece, size, uncles, &p->patch->base.id);
    if (!err)
        err = gn_patch_piece_read(&piece, gn_slice_of(p->piece, size), p->patch->record.base_length, len, uncles);
    if (err)
        return err;
    err =
        gn_blob_tree_pread(p->base_fd, piece.frame.len > 0 ? p->window : p->content, piece.base_len, piece.base_offset);
    if (!err && piece.frame.len > 0)
        err = gn_os_patch_decode(p->content, len, piece.frame, gn_slice_of(p->window, piece.base_len));
    return err ? err : store_group(p, group, gn_slice_of(p->content, len), piece.uncles);
}

static enum gn_err apply_pieces(const struct patching *p, const atomic_bool *stop)
{
    const struct gn_patch_record *record = &p->patch->record;
    const uint64_t length = gn_blob_part_what(p->part)->length;
    uint64_t offset = record->start, missing = 0, run = 0;
    enum gn_err err = GN_OK;
    for (uint32_t i = 0; !err && i < record->groups && !atomic_load(stop); i++) {
        const uint64_t first = (uint64_t)i * GN_MERKLE_GROUP_LEAVES;
        const uint64_t count = gn_min(gn_merkle_leaves(length) - first, GN_MERKLE_GROUP_LEAVES);
        const size_t size = gn_patch_piece_length(record, i);
        if (missing <= first)
            (void)gn_blob_part_missing(p->part, &missing, &run, first, 1);
        if (size > 0 && missing < first + count)
            err = apply_piece(p, gn_merkle_range_of(length, first, count), offset, size);
        offset += size;
    }
    return err;
}

/* Returns a descriptor of the base, or -1 if the base has changed since it was identified. */
static int open_base(const struct gn_os_patch *patch, const struct gn_blob_dir *dir, const struct gn_blob_state *what)
{
    struct stat st;
    uint64_t length = 0;
    /* A manifest is in the data folder, where no other program changes it, and which reuse never reads. */
    if (patch->record.entry == GN_PATCH_MANIFEST)
        return open(patch->base.path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    const int fd = gn_files_reuse_open(&length, dir, &patch->base, what);
    if (fd < 0 ||
        (length == patch->record.base_length && fstat(fd, &st) == 0 && gn_files_reuse_is_unchanged(&patch->base, &st)))
        return fd;
    (void)close(fd);
    return -1;
}

enum gn_err gn_os_patch_apply(const struct gn_os_patch *patch, struct gn_blob_part *part, const struct gn_blob_dir *dir,
                              const atomic_bool *stop)
{
    const struct gn_blob_state *what = gn_blob_part_what(part);
    struct patching p = {.patch = patch, .part = part, .dir = dir, .base_fd = open_base(patch, dir, what)};
    if (p.base_fd < 0)
        return GN_E_CHANGED;
    const size_t window_cap = (size_t)gn_min(patch->record.base_length, GN_PATCH_WINDOW);
    const size_t content_cap = (size_t)gn_min(what->length, GN_PATCH_GROUP);
    const size_t piece_cap = (size_t)gn_min(patch->record.end - patch->record.start, GN_PATCH_GROUP);
    enum gn_err err = GN_E_CHANGED;
    if (gn_patch_groups(what->length) == patch->record.groups) {
        p.window = gn_alloc_resize(dir->alloc, NULL, window_cap + content_cap + piece_cap);
        err = p.window ? GN_OK : GN_E_NO_MEMORY;
    }
    if (!err) {
        p.content = p.window + window_cap;
        p.piece = p.content + content_cap;
        err = apply_pieces(&p, stop);
    }
    gn_alloc_free(dir->alloc, p.window);
    (void)close(p.base_fd);
    return err;
}
