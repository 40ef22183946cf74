/* storage/blob/os_blob_tree.c - reads, writes and builds the files that store Merkle trees. */
#include "storage/blob/os_blob_tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/os_io.h"
#include "base/slice.h"

/* Format of the header: "GNTREE" | version u8 | complete u8 | length u64 | id 32 | root 32 | checksum u64 | zeros. */
#define HEADER_BYTES 128U
#define SUM_AT 80U
#define VERSION 1U
#define CHUNK 256U /* Number of hashes that build_level reads at a time. */

void gn_blob_tree_name(char out[GN_BLOB_NAME_MAX], const struct gn_id *id, const char *suffix)
{
    char text[GN_ID_TEXT_LEN + 1U];
    gn_id_print(text, id);
    (void)snprintf(out, GN_BLOB_NAME_MAX, "%s%s", text, suffix);
}

enum gn_err gn_blob_tree_pread(int fd, void *buf, size_t len, uint64_t offset)
{
    size_t got;
    const enum gn_err err = gn_os_io_read_at(fd, buf, len, &got, offset);
    return err == GN_OK && got < len ? GN_E_CHANGED : err;
}

/* ---- Opening and closing ---- */

enum gn_err gn_blob_tree_create(struct gn_blob_tree *t, const struct gn_blob_dir *d, const char *name, uint64_t length)
{
    t->length = length;
    t->sha256 = d->sha256;
    t->fd = openat(d->fd, name, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    return t->fd < 0 ? gn_err_from_errno(errno) : GN_OK;
}

static void header_of(uint8_t out[HEADER_BYTES], uint64_t length, const struct gn_id *id,
                      const struct gn_merkle_hash *root, bool complete)
{
    struct gn_writer w;
    memset(out, 0, HEADER_BYTES);
    gn_writer_init(&w, out, HEADER_BYTES);
    gn_writer_bytes(&w, "GNTREE", 6);
    gn_writer_u8(&w, VERSION);
    gn_writer_u8(&w, complete ? 1U : 0U);
    gn_writer_u64(&w, length);
    gn_writer_bytes(&w, id->b, sizeof id->b);
    gn_writer_bytes(&w, root->b, sizeof root->b);
    gn_store_u64(out + SUM_AT, gn_hash_table(out, SUM_AT));
}

static enum gn_err check_header(const struct gn_blob_tree *t, const struct gn_id *id, const struct gn_merkle_hash *root,
                                bool complete)
{
    uint8_t want[HEADER_BYTES];
    uint8_t have[HEADER_BYTES];
    struct stat st;
    enum gn_err e = gn_blob_tree_pread(t->fd, have, sizeof have, 0);
    if (e != GN_OK)
        return e == GN_E_CHANGED ? GN_E_CORRUPT : e;
    header_of(want, t->length, id, root, true);
    bool fits = memcmp(want, have, sizeof want) == 0;
    if (!fits && !complete) {
        header_of(want, t->length, id, root, false);
        fits = memcmp(want, have, sizeof want) == 0;
    }
    if (!fits)
        return GN_E_CORRUPT;
    if (fstat(t->fd, &st) != 0)
        return gn_err_from_errno(errno);
    uint64_t size = HEADER_BYTES + gn_merkle_stored_len(t->length) * sizeof(struct gn_merkle_hash);
    return complete && (uint64_t)st.st_size != size ? GN_E_CORRUPT : GN_OK;
}

enum gn_err gn_blob_tree_open(struct gn_blob_tree *t, const struct gn_blob_dir *d, const char *name,
                              const struct gn_blob_tree_of *of, bool complete)
{
    t->length = of->length;
    t->sha256 = d->sha256;
    t->fd = openat(d->fd, name, (complete ? O_RDONLY : O_RDWR) | O_CLOEXEC | O_NOFOLLOW);
    if (t->fd < 0)
        return gn_err_from_errno(errno);
    enum gn_err e = check_header(t, of->id, of->root, complete);
    if (e != GN_OK)
        gn_blob_tree_close(t);
    return e;
}

void gn_blob_tree_close(struct gn_blob_tree *t)
{
    if (t->fd >= 0)
        (void)close(t->fd);
    t->fd = -1;
}

/* ---- Reading, writing and computing hashes ---- */

enum gn_err gn_blob_tree_read(const struct gn_blob_tree *t, uint64_t pos, struct gn_merkle_hash *out, size_t count)
{
    const size_t len = count * sizeof *out;
    size_t got;
    const enum gn_err err = gn_os_io_read_at(t->fd, out, len, &got, HEADER_BYTES + pos * sizeof *out);
    if (err == GN_OK && got < len)
        memset((uint8_t *)out + got, 0, len - got);
    return err;
}

enum gn_err gn_blob_tree_write(const struct gn_blob_tree *t, uint64_t pos, const struct gn_merkle_hash *in,
                               size_t count)
{
    return gn_os_io_write_at(t->fd, in->b, count * sizeof *in, HEADER_BYTES + pos * sizeof *in);
}

enum gn_err gn_blob_tree_group(const struct gn_blob_tree *t, struct gn_merkle_hash *out, uint64_t index)
{
    struct gn_merkle_hash leaves[GN_MERKLE_GROUP_LEAVES];
    uint64_t first = index * GN_MERKLE_GROUP_LEAVES;
    uint64_t left = gn_merkle_leaves(t->length) - first;
    size_t n = (size_t)(left < GN_MERKLE_GROUP_LEAVES ? left : GN_MERKLE_GROUP_LEAVES);
    enum gn_err e = gn_blob_tree_read(t, first, leaves, n);
    if (e != GN_OK)
        return e;
    unsigned height = gn_merkle_height(t->length);
    gn_merkle_subtree(out, height < GN_MERKLE_GROUP_LEVEL ? height : GN_MERKLE_GROUP_LEVEL, leaves, n, t->sha256);
    return GN_OK;
}

static enum gn_err build_groups(const struct gn_blob_tree *t)
{
    uint64_t pos = 0;
    for (uint64_t i = 0; gn_merkle_stored_at(&pos, t->length, GN_MERKLE_GROUP_LEVEL, i); i++) {
        struct gn_merkle_hash h;
        enum gn_err e = gn_blob_tree_group(t, &h, i);
        if (e == GN_OK)
            e = gn_blob_tree_write(t, pos, &h, 1);
        if (e != GN_OK)
            return e;
    }
    return GN_OK;
}

/* Computes and stores `level` from the stored level below it. */
static enum gn_err build_level(const struct gn_blob_tree *t, unsigned level)
{
    struct gn_merkle_hash in[CHUNK];
    struct gn_merkle_hash pad;
    uint64_t from = 0;
    uint64_t to = 0;
    const uint64_t below = ((gn_merkle_leaves(t->length) - 1U) >> (level - 1U)) + 1U;
    gn_merkle_pad_hash(&pad, level - 1U);
    if (!gn_merkle_stored_at(&from, t->length, level - 1U, 0) || !gn_merkle_stored_at(&to, t->length, level, 0))
        return GN_E_INVALID;
    for (uint64_t done = 0; done < below; done += CHUNK) {
        size_t n = (size_t)(below - done < CHUNK ? below - done : CHUNK);
        enum gn_err e = gn_blob_tree_read(t, from + done, in, n);
        if (e != GN_OK)
            return e;
        for (size_t i = 0; i < n; i += 2U)
            gn_merkle_node_hash(&in[i / 2U], &in[i], i + 1U < n ? &in[i + 1U] : &pad);
        e = gn_blob_tree_write(t, to + done / 2U, in, (n + 1U) / 2U);
        if (e != GN_OK)
            return e;
    }
    return GN_OK;
}

enum gn_err gn_blob_tree_build(const struct gn_blob_tree *t, struct gn_merkle_hash *root, bool groups_ready)
{
    const unsigned height = gn_merkle_height(t->length);
    memset(root, 0, sizeof *root);
    if (t->length == 0)
        return GN_OK;
    if (height < GN_MERKLE_GROUP_LEVEL)
        return gn_blob_tree_group(t, root, 0);
    enum gn_err e = groups_ready ? GN_OK : build_groups(t);
    for (unsigned level = GN_MERKLE_GROUP_LEVEL + 1U; e == GN_OK && level <= height; level++)
        e = build_level(t, level);
    if (e != GN_OK)
        return e;
    return gn_blob_tree_read(t, gn_merkle_stored_len(t->length) - 1U, root, 1);
}

enum gn_err gn_blob_tree_seal(const struct gn_blob_tree *t, const struct gn_id *id, const struct gn_merkle_hash *root,
                              bool complete)
{
    uint8_t header[HEADER_BYTES];
    header_of(header, t->length, id, root, complete);
    return gn_os_io_write_at(t->fd, header, sizeof header, 0);
}

enum gn_err gn_blob_tree_sync(const struct gn_blob_tree *t)
{
    return fdatasync(t->fd) == 0 ? GN_OK : gn_err_from_errno(errno);
}
