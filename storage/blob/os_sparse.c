/* storage/blob/os_sparse.c - recognizes leaves of zeros by their bytes or their hashes, and punches holes. */
#include "storage/blob/os_sparse.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/minmax.h"
#include "base/os_io.h"

#define CLEAR_LEAVES 8U /* Number of leaves in one write of zeros, whose buffer is on the stack. */

static bool punch_leaves(int fd, uint64_t first, uint64_t count)
{
    const uint64_t offset = first * GN_MERKLE_LEAF, len = count * GN_MERKLE_LEAF;
    const uint8_t zero = 0;
    struct stat st;
    /* The file is extended first, because ext4 punches no hole beyond the end. ftruncate could cut off the bytes of a
     * concurrent writer. */
    if (fstat(fd, &st) != 0 ||
        ((uint64_t)st.st_size < offset + len && gn_os_io_write_at(fd, &zero, 1, offset + len - 1U)))
        return false;
    return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)len) == 0;
}

enum gn_err gn_os_sparse_clear(int fd, uint64_t first, uint64_t count)
{
    if (punch_leaves(fd, first, count))
        return GN_OK;
    uint8_t zeros[CLEAR_LEAVES * GN_MERKLE_LEAF] = {0};
    enum gn_err err = GN_OK;
    for (uint64_t i = 0; !err && i < count; i += CLEAR_LEAVES)
        err = gn_os_io_write_at(fd, zeros, (size_t)gn_min(count - i, CLEAR_LEAVES) * GN_MERKLE_LEAF,
                                (first + i) * GN_MERKLE_LEAF);
    return err;
}

bool gn_os_sparse_is_hole(int fd, uint64_t offset, uint64_t len)
{
    const off_t data = lseek(fd, (off_t)offset, SEEK_DATA);
    if (data < 0)
        return errno == ENXIO; /* ENXIO means that the rest of the file is a hole. */
    return (uint64_t)data >= offset + len;
}

bool gn_os_sparse_is_zero(struct gn_slice bytes)
{
    return bytes.len > 0 && bytes.data[0] == 0 && memcmp(bytes.data, bytes.data + 1, bytes.len - 1U) == 0;
}

static bool is_zero_leaf(struct gn_slice data, size_t leaf)
{
    return leaf < data.len / GN_MERKLE_LEAF &&
           gn_os_sparse_is_zero(gn_slice_of(data.data + leaf * GN_MERKLE_LEAF, GN_MERKLE_LEAF));
}

enum gn_err gn_os_sparse_write(int fd, uint64_t first, struct gn_slice data)
{
    const uint64_t count = gn_merkle_leaves(data.len);
    enum gn_err err = GN_OK;
    for (size_t i = 0, end = 1; !err && i < count; i = end++) {
        const bool is_zero = is_zero_leaf(data, i);
        while (end < count && is_zero_leaf(data, end) == is_zero)
            end++;
        if (!is_zero || !punch_leaves(fd, first + i, end - i))
            err = gn_os_io_write_at(fd, data.data + i * GN_MERKLE_LEAF,
                                    (size_t)gn_merkle_range_len(data.len, i, end - i), (first + i) * GN_MERKLE_LEAF);
    }
    return err;
}

void gn_os_sparse_hash(struct gn_merkle_hash *out, unsigned level)
{
    gn_merkle_zero_leaf_hash(out);
    while (level-- > 0)
        gn_merkle_node_hash(out, out, out);
}

size_t gn_os_sparse_run(struct gn_merkle_range range, const struct gn_merkle_hash *hashes, size_t index)
{
    struct gn_merkle_hash zero;
    size_t end = index;
    gn_merkle_zero_leaf_hash(&zero);
    while (end < range.count && range.first + end < range.length / GN_MERKLE_LEAF &&
           gn_merkle_hash_eq(&hashes[end], &zero))
        end++;
    return end - index;
}
