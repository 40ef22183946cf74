/* overlay/files/features.c - keeps the features of all old files in one sorted array, and counts votes for a base. */
#include "overlay/files/features.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "overlay/files/gear.h"

#define SPACING_MIN 128U /* The average number of bytes for each feature, unless the index would become too large. */
#define KEYS_EXPECTED (UINT64_C(1) << 20U)
#define KEYS_MAX (2U * KEYS_EXPECTED)
#define FILE_FEATURES_MAX ((size_t)1 << 18U) /* In periodic data, every offset can be a feature. */
#define OWNERS_MAX 16U                       /* A feature of more files, such as a licence, identifies none of them. */
/* A compression reads both files, so their estimated common bytes must be at least this fraction of both lengths. */
#define BYTES_PER_COMMON_BYTE 256U
#define FILE_MASK ((uint64_t)GN_FEATURES_FILES_MAX - 1U) /* A key has a feature above the number of its file. */

struct old_file {
    uint64_t length;
    uint32_t votes; /* The features that the file shares with the current new file. */
};

struct gn_features {
    const struct gn_alloc *alloc;
    uint64_t gear[GN_GEAR_ENTRIES];
    uint64_t spacing;
    uint64_t *keys;
    size_t keys_len, keys_cap;
    bool is_sorted;
    struct old_file *files;
    uint32_t files_len;
    uint32_t *candidates; /* The files that have votes. */
    uint64_t *found;      /* The features of the file that was scanned last. */
};

struct gn_features *gn_features_new(const struct gn_alloc *alloc, uint32_t files, uint64_t bytes)
{
    GN_CHECK(files > 0 && files <= GN_FEATURES_FILES_MAX);
    struct gn_features *f = gn_alloc_zeroed(alloc, 1, sizeof *f);
    if (!f)
        return NULL;
    f->alloc = alloc;
    gn_gear_init(f->gear);
    f->spacing = SPACING_MIN;
    while (bytes / f->spacing > KEYS_EXPECTED)
        f->spacing *= 2U;
    f->keys_cap = (size_t)gn_min(bytes + 1U, KEYS_MAX);
    f->keys = gn_alloc_resize(alloc, NULL, f->keys_cap * sizeof *f->keys);
    f->found = gn_alloc_resize(alloc, NULL, FILE_FEATURES_MAX * sizeof *f->found);
    f->files_len = files;
    f->files = gn_alloc_zeroed(alloc, files, sizeof *f->files);
    f->candidates = gn_alloc_zeroed(alloc, files, sizeof *f->candidates);
    if (f->keys && f->found && f->files && f->candidates)
        return f;
    gn_features_free(f);
    return NULL;
}

void gn_features_free(struct gn_features *f)
{
    if (!f)
        return;
    gn_alloc_free(f->alloc, f->candidates);
    gn_alloc_free(f->alloc, f->files);
    gn_alloc_free(f->alloc, f->found);
    gn_alloc_free(f->alloc, f->keys);
    gn_alloc_free(f->alloc, f);
}

static int compare_keys(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

/* Fills f->found with the distinct features of `content` in ascending order, and returns their number. */
static size_t scan_features(struct gn_features *f, struct gn_slice content)
{
    const uint64_t threshold = UINT64_MAX / f->spacing;
    uint64_t hash = 0, last = 0;
    size_t len = 0, distinct = 0;
    for (size_t i = 0; i < content.len; i++) {
        hash = (hash << 2U) + f->gear[content.data[i]];
        if (hash >= threshold || hash == last) /* A run of one byte repeats its hash. */
            continue;
        last = hash;
        f->found[len++] = gn_gear_scramble(hash) & ~FILE_MASK;
        if (len == FILE_FEATURES_MAX)
            break;
    }
    qsort(f->found, len, sizeof *f->found, compare_keys);
    for (size_t i = 0; i < len; i++)
        if (distinct == 0 || f->found[i] != f->found[distinct - 1U])
            f->found[distinct++] = f->found[i];
    return distinct;
}

void gn_features_add(struct gn_features *f, uint32_t file, struct gn_slice content)
{
    GN_CHECK(!f->is_sorted && file < f->files_len && f->files[file].length == 0);
    const size_t len = scan_features(f, content);
    f->files[file].length = content.len;
    /* Every owner of a feature is kept, because the chunks of a web build often repeat the same modules. */
    for (size_t i = 0; i < len && f->keys_len < f->keys_cap; i++)
        f->keys[f->keys_len++] = f->found[i] | file;
}

/* Returns the index of the first key of `feature`, or of the next higher key. No earlier key than `low` matches. */
static size_t find_first_key(const struct gn_features *f, uint64_t feature, size_t low)
{
    for (size_t high = f->keys_len; low < high;) {
        const size_t middle = low + (high - low) / 2U;
        if (f->keys[middle] < feature)
            low = middle + 1U;
        else
            high = middle;
    }
    return low;
}

/* Gives a vote to each owner of each scanned feature. A feature with too many owners counts only if `counts_common` is
 * true, and then for its first owners. Returns the number of candidates. */
static size_t collect_votes(struct gn_features *f, size_t features, bool counts_common)
{
    size_t candidates = 0, first = 0;
    for (size_t i = 0; i < features; i++) {
        size_t owners = 0;
        first = find_first_key(f, f->found[i], first);
        while (owners <= OWNERS_MAX && first + owners < f->keys_len &&
               (f->keys[first + owners] & ~FILE_MASK) == f->found[i])
            owners++;
        if (owners > OWNERS_MAX && !counts_common)
            continue;
        for (size_t at = first; at < first + gn_min(owners, OWNERS_MAX); at++) {
            const uint32_t file = (uint32_t)(f->keys[at] & FILE_MASK);
            if (f->files[file].votes++ == 0)
                f->candidates[candidates++] = file;
        }
    }
    GN_CHECK(candidates <= f->files_len);
    return candidates;
}

/* Also clears the votes. */
static bool elect_base(struct gn_features *f, uint32_t *file, size_t candidates, size_t length)
{
    struct old_file best = {0};
    for (size_t i = 0; i < candidates; i++) {
        struct old_file *old = &f->files[f->candidates[i]];
        const bool repays = old->votes * f->spacing * BYTES_PER_COMMON_BYTE >= old->length + length;
        const bool is_better = old->votes > best.votes || (old->votes == best.votes && old->length < best.length);
        if (repays && is_better) {
            best = *old;
            *file = f->candidates[i];
        }
        old->votes = 0;
    }
    return best.votes > 0;
}

bool gn_features_find(struct gn_features *f, uint32_t *file, struct gn_slice content)
{
    if (!f->is_sorted)
        qsort(f->keys, f->keys_len, sizeof *f->keys, compare_keys);
    f->is_sorted = true;
    const size_t features = scan_features(f, content);
    if (elect_base(f, file, collect_votes(f, features, false), content.len))
        return true;
    /* Among many nearly equal variants, all features are common, and any variant is a good base. */
    return elect_base(f, file, collect_votes(f, features, true), content.len);
}
