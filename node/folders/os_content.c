/* node/folders/os_content.c - the blocking file operations of serve.c and staging.c. */
#include "node/folders/os_content.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_blob_tree.h"
#include "storage/blob/os_sparse.h"

#define READ_LEAVES 8U  /* Number of leaves in one read, whose buffer is on the stack. */
#define STEP_GROUPS 16U /* Number of groups that one call hashes, so that other jobs can run in between. */

uint64_t gn_folder_content_groups(uint64_t length)
{
    return (length + GN_FOLDER_CONTENT_GROUP - 1U) / GN_FOLDER_CONTENT_GROUP;
}

size_t gn_folder_content_group_leaves(uint64_t length, uint64_t group)
{
    const uint64_t left = gn_merkle_leaves(length) - group * GN_MERKLE_GROUP_LEAVES;
    return left < GN_MERKLE_GROUP_LEAVES ? (size_t)left : GN_MERKLE_GROUP_LEAVES;
}

static unsigned group_level(uint64_t length)
{
    return length > GN_FOLDER_CONTENT_GROUP ? GN_MERKLE_GROUP_LEVEL : gn_merkle_height(length);
}

void gn_folder_content_group_hash(struct gn_merkle_hash *out, uint64_t length, const struct gn_merkle_hash *leaves,
                                  size_t count, enum gn_sha256_variant variant)
{
    gn_merkle_subtree(out, group_level(length), leaves, count, variant);
}

void gn_folder_content_root(struct gn_merkle_hash *out, uint64_t length, const struct gn_merkle_hash *groups)
{
    struct gn_merkle_fold fold;
    gn_merkle_fold_init(&fold);
    for (uint64_t i = 0; i < gn_folder_content_groups(length); i++)
        gn_merkle_fold_add(&fold, &groups[i], group_level(length));
    gn_merkle_fold_root(&fold, out, gn_merkle_height(length));
}

bool gn_folder_content_has_root(const struct gn_merkle_hash *root, uint64_t length, const struct gn_merkle_hash *groups)
{
    struct gn_merkle_hash found;
    gn_folder_content_root(&found, length, groups);
    return gn_merkle_hash_eq(root, &found);
}

enum gn_err gn_folder_content_close(int fd, enum gn_err err)
{
    const bool failed = fd >= 0 && close(fd) != 0 && errno != EINTR;
    return !err && failed ? gn_err_from_errno(errno) : err;
}

enum gn_err gn_folder_content_open(int *fd, uint64_t *size, const char *root, const char *path)
{
    struct stat st;
    enum gn_err err = gn_blob_folder_open_file(fd, root, path, O_RDONLY);
    if (err)
        return err == GN_E_NOT_FOUND || err == GN_E_EXISTS || err == GN_E_REFUSED ? GN_E_CHANGED : err;
    if (fstat(*fd, &st) == 0 && S_ISREG(st.st_mode)) {
        *size = (uint64_t)st.st_size;
        return GN_OK;
    }
    (void)close(*fd);
    *fd = -1;
    return GN_E_CHANGED;
}

enum gn_err gn_folder_content_open_prefix(int *fd, uint64_t length, const char *root, const char *path)
{
    uint64_t size = 0;
    const enum gn_err err = gn_folder_content_open(fd, &size, root, path);
    if (err || size >= length)
        return err;
    (void)close(*fd);
    *fd = -1;
    return GN_E_CHANGED;
}

enum gn_err gn_folder_content_reserve(int fd, uint64_t *size, uint64_t length)
{
    struct stat st;
    if (fstat(fd, &st) != 0)
        return gn_err_from_errno(errno);
    *size = (uint64_t)st.st_size < length ? (uint64_t)st.st_size : length;
    if ((uint64_t)st.st_size > length && ftruncate(fd, (off_t)length) != 0)
        return gn_err_from_errno(errno);
    /* The size stays unchanged, because it shows the progress of an interrupted transfer. The holes that
     * such a transfer has made stay unallocated. */
    if (*size == length || fallocate(fd, FALLOC_FL_KEEP_SIZE, (off_t)*size, (off_t)(length - *size)) == 0)
        return GN_OK;
    if (errno != ENOSPC && errno != EDQUOT && errno != EFBIG)
        return GN_OK; /* The file system cannot reserve space, so the writes will report a full disk. */
    const enum gn_err err = gn_err_from_errno(errno);
    /* Truncating frees the part that was reserved, which would otherwise leave the disk completely full. */
    return ftruncate(fd, (off_t)*size) == 0 ? err : gn_err_from_errno(errno);
}

void gn_folder_content_start_writeback(int fd, uint64_t group)
{
    /* This call does not wait for the result, so the later sync still reports a failed write. */
    (void)sync_file_range(fd, (off_t)(group * GN_FOLDER_CONTENT_GROUP), GN_FOLDER_CONTENT_GROUP, SYNC_FILE_RANGE_WRITE);
}

enum gn_err gn_folder_content_hash_leaves(struct gn_folder_content_source *source, struct gn_merkle_hash *out,
                                          uint64_t first, size_t count)
{
    uint8_t buf[READ_LEAVES * GN_MERKLE_LEAF];
    for (size_t done = 0; done < count; done += READ_LEAVES) {
        const size_t leaves = count - done < READ_LEAVES ? count - done : READ_LEAVES;
        const size_t len = (size_t)gn_merkle_range_len(source->length, first + done, leaves);
        const uint64_t offset = (first + done) * GN_MERKLE_LEAF;
        const enum gn_err err = gn_blob_tree_pread(source->fd, buf, len, offset);
        if (err)
            return err;
        gn_merkle_leaf_hashes(out + done, gn_slice_of(buf, len), source->sha256);
        if (source->copy_fd >= 0)
            source->copy_err = gn_os_sparse_write(source->copy_fd, first + done, gn_slice_of(buf, len));
        if (source->copy_err)
            return source->copy_err;
    }
    return GN_OK;
}

enum gn_err gn_folder_content_hash_groups(struct gn_folder_content_source *source, struct gn_merkle_hash *groups,
                                          uint64_t *next)
{
    struct gn_merkle_hash leaves[GN_MERKLE_GROUP_LEAVES];
    for (unsigned i = 0; i < STEP_GROUPS && *next < gn_folder_content_groups(source->length); i++, ++*next) {
        const size_t count = gn_folder_content_group_leaves(source->length, *next);
        const enum gn_err err = gn_folder_content_hash_leaves(source, leaves, *next * GN_MERKLE_GROUP_LEAVES, count);
        if (err)
            return err;
        gn_folder_content_group_hash(&groups[*next], source->length, leaves, count, source->sha256);
    }
    return GN_OK;
}
