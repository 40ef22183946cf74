/* node/files/share/os_diff.c - compresses each group of a changed file against a window of the file's base. */
#include "node/files/share/os_diff.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>
#include <zstd.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_file.h"
#include "base/os_io.h"
#include "node/files/catalog/catalog.h"
#include "node/files/patch_cipher.h"
#include "overlay/files/discovery.h"
#include "overlay/files/samples.h"

#define LEVEL_FAST 3
#define LEVEL_SMALL 9 /* The level for a base that fits into one window. */
#define WINDOW_LOG 24
#define LONG_WINDOW (GN_PATCH_GROUP / 16U) /* A longer window needs the search for distant matches. */
#define TINY_FRAME_DIVISOR 256U /* A frame below this fraction of its group gains almost nothing from LEVEL_SMALL. */
/* Long matches compress slightly better. At LEVEL_SMALL, zstd searches for at most 6 bytes, and a higher value makes it
 * miss the whole base of a file below 8 KiB. */
#define MATCH_MIN_FAST 7
#define MATCH_MIN_SMALL 6
#define MATCHES_MAX 2048U                /* A group has about 1,024 samples. */
#define SEARCH_COST ((size_t)32 * 1024U) /* The bytes with which an ordinary download finds a group's old leaves. */
#define TEMPORARY "/patch-XXXXXX.tmp"
#define PIECE_CAP (2U * GN_PATCH_GROUP) /* This size exceeds the head and the longest frame of a group. */

static_assert(GN_PATCH_GROUP == (size_t)GN_MERKLE_GROUP_LEAVES * GN_MERKLE_LEAF, "a piece covers one group");
static_assert(GN_PATCH_WINDOW + GN_PATCH_GROUP <= (size_t)1 << WINDOW_LOG, "zstd must reach the whole window");

struct gn_diff {
    const struct gn_files_env *env;
    struct gn_id version;
    struct gn_diff_pair *pairs;
    size_t pairs_len, position, missing;
    uint32_t group;
    struct gn_samples *samples; /* The samples of the current base, or NULL while no group has needed them. */
    struct gn_sample_match matches[MATCHES_MAX];
    int64_t shift; /* The offset in the base less the offset in the new file, at the last group with a match. */
    uint64_t bytes;
    uint8_t *index;
    size_t index_len, record_at;
    uint8_t *content, *window, *piece;
    ZSTD_CCtx *zstd;
    int fd;
    uint64_t length;                  /* The length of the patch so far. */
    char path[GN_BLOB_PATH_MAX + 1U]; /* The path of the temporary file, or an empty string. */
};

/* ---- pieces ---- */

/* One group of a new file, whose bytes are in d->content. */
struct source_group {
    struct gn_blob *base;
    uint64_t base_length, offset;
    size_t len;
    uint8_t *frame; /* The position of the frame in d->piece. */
    size_t frame_len;
    uint64_t base_offset;
};

static enum gn_err compress_at(struct gn_diff *d, struct source_group *g, size_t window_len, int level)
{
    (void)ZSTD_CCtx_reset(d->zstd, ZSTD_reset_session_and_parameters);
    (void)ZSTD_CCtx_setParameter(d->zstd, ZSTD_c_compressionLevel, level);
    (void)ZSTD_CCtx_setParameter(d->zstd, ZSTD_c_windowLog, WINDOW_LOG);
    (void)ZSTD_CCtx_setParameter(d->zstd, ZSTD_c_minMatch, level == LEVEL_SMALL ? MATCH_MIN_SMALL : MATCH_MIN_FAST);
    (void)ZSTD_CCtx_setParameter(d->zstd, ZSTD_c_enableLongDistanceMatching, window_len > LONG_WINDOW);
    (void)ZSTD_CCtx_refPrefix(d->zstd, d->window, window_len);
    g->frame_len = ZSTD_compress2(d->zstd, g->frame, PIECE_CAP - (size_t)(g->frame - d->piece), d->content, g->len);
    return ZSTD_isError(g->frame_len) ? GN_E_NO_MEMORY : GN_OK;
}

static bool has_shrunk(const struct source_group *g)
{
    return g->frame_len < g->len - g->len / 16U;
}

static enum gn_err compress_group(struct gn_diff *d, struct source_group *g, size_t window_len)
{
    const bool has_whole_base = window_len == g->base_length, is_guess = d->pairs[d->position].is_guess;
    /* LEVEL_SMALL spends most of its time on indexing a long window, and most changed files are almost unchanged. */
    if (!has_whole_base || window_len > LONG_WINDOW || is_guess) {
        const enum gn_err err = compress_at(d, g, window_len, LEVEL_FAST);
        /* Numbered photos have similar names, but no level can compress one against another. */
        const bool is_unrelated = is_guess && !has_shrunk(g);
        if (err || !has_whole_base || is_unrelated || g->frame_len < g->len / TINY_FRAME_DIVISOR)
            return err;
    }
    return compress_at(d, g, window_len, LEVEL_SMALL);
}

/* Encodes the group against the window around `expected`, which is the group's presumed offset in the base. */
static enum gn_err encode_near(struct gn_diff *d, struct source_group *g, uint64_t expected)
{
    const size_t window_len = (size_t)gn_min(g->base_length, GN_PATCH_WINDOW);
    enum gn_err err = GN_OK;
    g->frame_len = 0;
    g->base_offset = expected;
    if (expected + g->len <= g->base_length) {
        err = gn_blob_read(g->base, d->window, expected, g->len);
        if (err || memcmp(d->window, d->content, g->len) == 0)
            return err;
    }
    g->base_offset = gn_min(expected - gn_min(expected, GN_PATCH_GROUP), g->base_length - window_len);
    err = gn_blob_read(g->base, d->window, g->base_offset, window_len);
    return err ? err : compress_group(d, g, window_len);
}

/* Returns the size of `len` bytes without a base. The bytes must not be in the last two thirds of d->window. */
static size_t plain_size(struct gn_diff *d, const uint8_t *bytes, size_t len)
{
    const size_t size = ZSTD_compressCCtx(d->zstd, d->window + GN_PATCH_GROUP, GN_PATCH_WINDOW - GN_PATCH_GROUP, bytes,
                                          len, LEVEL_FAST);
    return ZSTD_isError(size) ? len : size;
}

/* Copies the leaves that the base has nowhere to d->window, and returns their size. An ordinary download fetches only
 * those leaves, even if the other leaves are too far apart for one window. */
static size_t collect_new_leaves(struct gn_diff *d, const struct source_group *g, size_t matches)
{
    size_t len = 0, next = 0;
    for (size_t at = 0; at < g->len; at += GN_MERKLE_LEAF) {
        const size_t size = (size_t)gn_min(g->len - at, GN_MERKLE_LEAF);
        while (next + 1U < matches && d->matches[next].at < at)
            next++;
        const int64_t offset = d->matches[next].start + (int64_t)at;
        if (offset >= 0 && (uint64_t)offset + size <= g->base_length &&
            gn_blob_read(g->base, d->window + len, (uint64_t)offset, size) == GN_OK &&
            memcmp(d->window + len, d->content + at, size) == 0)
            continue;
        memcpy(d->window + len, d->content + at, size);
        len += size;
    }
    return len;
}

static int compare_starts(const void *left, const void *right)
{
    const int64_t a = *(const int64_t *)left, b = *(const int64_t *)right;
    return (a > b) - (a < b);
}

/* Returns the group's presumed offset in the base, which is the median of its matches. */
static uint64_t locate_group(struct gn_diff *d, const struct source_group *g, size_t matches)
{
    int64_t starts[MATCHES_MAX];
    for (size_t i = 0; i < matches; i++)
        starts[i] = d->matches[i].start;
    qsort(starts, matches, sizeof *starts, compare_starts);
    if (matches > 0)
        d->shift = starts[matches / 2U] - (int64_t)g->offset;
    const int64_t offset = (int64_t)g->offset + d->shift;
    return offset > 0 ? (uint64_t)offset : 0;
}

/* Encodes the group at `located`, or at its own offset if that gives a smaller frame. Repetitive data can mislead the
 * samples. */
static enum gn_err encode_best(struct gn_diff *d, struct source_group *g, uint64_t located)
{
    enum gn_err err = encode_near(d, g, located);
    const size_t located_len = g->frame_len;
    if (err || located_len < g->len / 64U || gn_max(located, g->offset) - gn_min(located, g->offset) <= GN_PATCH_GROUP)
        return err;
    err = encode_near(d, g, g->offset);
    return err || g->frame_len <= located_len ? err : encode_near(d, g, located);
}

/* Encodes the group, and sets *is_useful to false if an ordinary download would not be larger. If the
 * group needs the samples of the base, only begins the sampling. */
static enum gn_err encode_group(struct gn_diff *d, struct source_group *g, bool *is_useful)
{
    const bool is_large = g->base_length > GN_PATCH_WINDOW;
    const size_t matches =
        d->samples ? gn_samples_match(d->samples, d->matches, MATCHES_MAX, gn_slice_of(d->content, g->len)) : 0;
    const enum gn_err err = encode_best(d, g, locate_group(d, g, matches));
    *is_useful = has_shrunk(g);
    /* A record names its base, so a guessed base must prove to be useful. */
    const bool needs_comparison = d->pairs[d->position].is_guess || (is_large && g->frame_len >= g->len / 64U);
    if (err || !needs_comparison)
        return err;
    if (is_large && !d->samples && g->frame_len >= g->len / 64U)
        return (d->samples = gn_samples_new(d->env->alloc, g->base_length)) ? GN_OK : GN_E_NO_MEMORY;
    const size_t plain = plain_size(d, d->content, g->len);
    *is_useful = g->frame_len < plain - plain / 8U;
    /* An ordinary download reuses leaves only from the old file at the same path. */
    if (*is_useful && matches > 0 && d->pairs[d->position].path.len == 0) {
        const size_t new_len = collect_new_leaves(d, g, matches);
        const size_t ordinary = new_len < g->len ? plain_size(d, d->window, new_len) : plain;
        *is_useful = g->frame_len < ordinary + ordinary / 8U + SEARCH_COST;
    }
    return GN_OK;
}

/* Indexes the next window of the base. */
static enum gn_err sample_base(struct gn_diff *d, struct gn_blob *base)
{
    const uint64_t offset = gn_samples_position(d->samples);
    const size_t len = (size_t)gn_min(gn_blob_length(base) - offset, GN_PATCH_WINDOW);
    const enum gn_err err = gn_blob_read(base, d->window, offset, len);
    if (!err)
        gn_samples_add(d->samples, gn_slice_of(d->window, len));
    return err;
}

bool gn_os_diff_is_sampling(const struct gn_diff *d)
{
    return d->samples && gn_samples_position(d->samples) < d->pairs[d->position].base_length;
}

/* Builds the piece of the current group in d->piece. Sets *len to 0 if the patch omits the group. */
static enum gn_err build_piece(struct gn_diff *d, size_t *len, struct gn_blob *file, struct gn_blob *base)
{
    struct gn_merkle_hash leaves[GN_MERKLE_GROUP_LEAVES], uncles[GN_MERKLE_UNCLES_MAX];
    struct source_group g = {
        .base = base, .base_length = gn_blob_length(base), .offset = (uint64_t)d->group * GN_PATCH_GROUP};
    size_t uncles_len = 0;
    bool is_useful = false;
    g.len = (size_t)gn_min(gn_blob_length(file) - g.offset, GN_PATCH_GROUP);
    enum gn_err err = gn_blob_read(file, d->content, g.offset, g.len);
    if (!err)
        err = gn_blob_prove(file, leaves, uncles, &uncles_len, g.offset / GN_MERKLE_LEAF, gn_merkle_leaves(g.len));
    const size_t head = gn_patch_piece_head_size(uncles_len);
    g.frame = d->piece + head;
    if (!err)
        err = encode_group(d, &g, &is_useful);
    gn_patch_piece_head_write(d->piece, g.base_offset, gn_slice_of(uncles, uncles_len * sizeof *uncles));
    *len = !err && is_useful ? head + g.frame_len : 0;
    if (*len > 0)
        gn_files_patch_cipher_encrypt(d->piece, *len, uncles_len, &d->pairs[d->position].base);
    return err;
}

static enum gn_err append_piece(struct gn_diff *d, size_t len)
{
    if (d->fd < 0) {
        const bool fits = (size_t)snprintf(d->path, sizeof d->path, "%s" TEMPORARY, d->env->path) < sizeof d->path;
        d->fd = fits ? mkostemps(d->path, (int)strlen(".tmp"), O_CLOEXEC) : -1;
        if (d->fd < 0) {
            d->path[0] = '\0';
            return fits ? gn_err_from_errno(errno) : GN_E_LIMIT;
        }
    }
    gn_patch_record_set_piece(d->index + d->record_at, d->group, len);
    d->length += len;
    return gn_os_io_write_at(d->fd, d->piece, len, d->length - len);
}

/* Writes the current pair's record, and advances to the next pair. A record without a piece does not name its base. */
static void end_pair(struct gn_diff *d)
{
    const struct gn_diff_pair *pair = &d->pairs[d->position++];
    struct gn_patch_record record = {.entry = pair->entry, .groups = gn_patch_groups(pair->length)};
    if (pair->has_piece) {
        record.base_length = pair->base_length;
        gn_discovery_key(&record.base_key, &pair->base);
    }
    gn_patch_record_write(d->index + d->record_at, &record);
    d->record_at += gn_patch_record_size(record.groups);
    d->group = 0;
    d->shift = 0;
    gn_samples_free(d->samples);
    d->samples = NULL;
}

enum gn_err gn_os_diff_step(struct gn_diff *d, const struct gn_blob_entry *file, const struct gn_blob_entry *base)
{
    struct gn_diff_pair *pair = &d->pairs[d->position];
    struct gn_blob *new_blob = NULL, *base_blob = NULL;
    size_t len = 0;
    enum gn_err err = gn_blob_open(&base_blob, d->env->dir, base);
    d->missing += err != GN_OK;
    if (!err)
        err = gn_blob_open(&new_blob, d->env->dir, file);
    const bool samples = gn_os_diff_is_sampling(d);
    if (!err)
        err = samples ? sample_base(d, base_blob) : build_piece(d, &len, new_blob, base_blob);
    gn_blob_close(new_blob);
    gn_blob_close(base_blob);
    if (err == GN_E_NO_MEMORY || err == GN_E_DESCRIPTORS || (!err && (samples || gn_os_diff_is_sampling(d))))
        return err;
    const enum gn_err write_err = len > 0 ? append_piece(d, len) : GN_OK;
    const uint64_t left = pair->length - (uint64_t)d->group * GN_PATCH_GROUP;
    d->bytes += err ? left : gn_min(left, GN_PATCH_GROUP);
    pair->has_piece |= len > 0;
    if (err || ++d->group == gn_patch_groups(pair->length))
        end_pair(d);
    return write_err;
}

/* ---- life cycle ---- */

struct gn_diff *gn_os_diff_new(const struct gn_files_env *env, const struct gn_id *version, struct gn_diff_pair *pairs,
                               size_t len)
{
    struct gn_diff *d = gn_alloc_zeroed(env->alloc, 1, sizeof *d);
    if (!d)
        return NULL;
    *d = (struct gn_diff){.env = env, .version = *version, .pairs = pairs, .pairs_len = len, .fd = -1};
    d->index_len = d->record_at = GN_PATCH_HEADER;
    for (size_t i = 0; i < len; i++)
        d->index_len += gn_patch_record_size(gn_patch_groups(pairs[i].length));
    d->length = d->index_len;
    d->index = gn_alloc_zeroed(env->alloc, 1, d->index_len);
    d->content = gn_alloc_resize(env->alloc, NULL, GN_PATCH_GROUP);
    d->window = gn_alloc_resize(env->alloc, NULL, GN_PATCH_WINDOW);
    d->piece = gn_alloc_resize(env->alloc, NULL, PIECE_CAP);
    d->zstd = ZSTD_createCCtx();
    if (d->index && d->content && d->window && d->piece && d->zstd)
        return d;
    gn_os_diff_free(d);
    return NULL;
}

size_t gn_os_diff_position(const struct gn_diff *d)
{
    return d->position;
}

uint64_t gn_os_diff_bytes(const struct gn_diff *d)
{
    return d->bytes;
}

size_t gn_os_diff_missing(const struct gn_diff *d)
{
    return d->missing;
}

static enum gn_err hash_patch(const struct gn_diff *d, struct gn_blob_entry *out)
{
    struct gn_blob_hash *h = NULL;
    enum gn_err err = gn_blob_hash_open(&h, d->env->dir, d->path);
    while (!err && !gn_blob_hash_done(h))
        err = gn_blob_hash_step(h, d->length);
    if (!err)
        err = gn_blob_hash_finish(h, out);
    gn_blob_hash_close(h);
    return err;
}

enum gn_err gn_os_diff_finish(struct gn_diff *d, struct gn_blob_entry *out, uint64_t length_max)
{
    GN_CHECK(d->position == d->pairs_len);
    out->length = 0;
    if (d->fd < 0 || d->length > length_max || d->index_len > GN_PATCH_INDEX_MAX)
        return GN_OK;
    gn_patch_header_write(d->index, &d->version, d->index_len);
    enum gn_err err = gn_os_io_write_at(d->fd, d->index, d->index_len, 0);
    if (!err && fsync(d->fd) != 0)
        err = gn_err_from_errno(errno);
    if (!err)
        err = hash_patch(d, out);
    if (!err)
        err = gn_files_own_path(d->env, out->path, &out->id);
    if (!err && rename(d->path, out->path) != 0)
        err = gn_err_from_errno(errno);
    if (err)
        return err;
    d->path[0] = '\0';
    out->flags = GN_BLOB_OWN_FILE;
    return gn_os_file_sync_dir(d->env->path);
}

void gn_os_diff_free(struct gn_diff *d)
{
    if (!d)
        return;
    if (d->fd >= 0)
        (void)close(d->fd);
    if (d->path[0])
        (void)unlink(d->path);
    gn_samples_free(d->samples);
    (void)ZSTD_freeCCtx(d->zstd);
    gn_alloc_free(d->env->alloc, d->piece);
    gn_alloc_free(d->env->alloc, d->window);
    gn_alloc_free(d->env->alloc, d->content);
    gn_alloc_free(d->env->alloc, d->index);
    gn_alloc_free(d->env->alloc, d);
}
