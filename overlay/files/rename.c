/* overlay/files/rename.c - sorts paths by the text around each of their numbers and hashes. */
#include "overlay/files/rename.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/minmax.h"

#define HEX_MIN 6U
#define HASH_MIN 8U /* Rollup's hashes have this length, and are the only ones that may contain '-' and '_'. */

enum letter_class { CLASS_OTHER, CLASS_DIGIT, CLASS_LOWER, CLASS_UPPER, CLASS_DASH };

/* A path without the run from `start` to `end`. */
struct gn_rename_key {
    const uint8_t *path;
    uint64_t length;
    size_t handle;
    uint16_t path_len, start, end;
    uint16_t hash_len; /* The length of the run if it is a hash, or 0 if it is a version number. */
};

static enum letter_class class_at(struct gn_slice path, size_t at)
{
    const uint8_t c = at < path.len ? path.data[at] : 0;
    if (c >= '0' && c <= '9')
        return CLASS_DIGIT;
    if (c >= 'a' && c <= 'z')
        return CLASS_LOWER;
    if (c >= 'A' && c <= 'Z')
        return CLASS_UPPER;
    return c == '-' || c == '_' ? CLASS_DASH : CLASS_OTHER;
}

static bool is_alphanumeric(struct gn_slice path, size_t at)
{
    return class_at(path, at) != CLASS_OTHER && class_at(path, at) != CLASS_DASH;
}

/* Unlike a hash, words such as "server01" and "ProdKeys" have few capitals, or rarely change their class of letters. */
static bool is_hash(struct gn_slice path, size_t start, size_t end)
{
    size_t counts[CLASS_DASH + 1] = {0}, hex = 0, changes = 0;
    enum letter_class last = CLASS_OTHER;
    for (size_t at = start; at < end; at++) {
        const enum letter_class now = class_at(path, at);
        counts[now]++;
        hex += now == CLASS_DIGIT || (now == CLASS_LOWER && path.data[at] <= 'f');
        changes += now != CLASS_DASH && last != CLASS_OTHER && now != last;
        last = now == CLASS_DASH ? last : now;
    }
    if (hex == end - start)
        return hex >= (counts[CLASS_DIGIT] > 0 ? HEX_MIN : HASH_MIN);
    return end - start >= HASH_MIN && counts[CLASS_OTHER] == 0 &&
           ((counts[CLASS_UPPER] >= 3U && changes >= 2U) || (counts[CLASS_DIGIT] > 0 && changes >= 3U));
}

/* Returns the end of the hash that starts at `start`, or `start` if there is none. */
static size_t hash_end(struct gn_slice path, size_t start)
{
    size_t end = start + HASH_MIN;
    if (start > 0 && is_alphanumeric(path, start - 1U))
        return start;
    if (end < path.len && path.data[end] == '.' && is_hash(path, start, end))
        return end;
    for (end = start; is_alphanumeric(path, end);)
        end++;
    return is_hash(path, start, end) ? end : start;
}

/* Returns the end of the digits, with single dots between them, that start at `start`. */
static size_t number_end(struct gn_slice path, size_t start)
{
    size_t end = start;
    while (class_at(path, end) == CLASS_DIGIT ||
           (end > start && class_at(path, end + 1U) == CLASS_DIGIT && path.data[end] == '.'))
        end++;
    return end;
}

/* Returns the number of keys. A number inside a hash has no key, unless the hash consists of digits. */
static size_t list_keys(struct gn_rename_key out[GN_RENAME_RUNS_MAX], const struct gn_manifest_entry *e, size_t handle)
{
    size_t len = 0, numbers_from = 0;
    for (size_t at = 0; at < e->path.len && len < GN_RENAME_RUNS_MAX; at++) {
        struct gn_rename_key key = {.path = e->path.data,
                                    .length = e->length,
                                    .handle = handle,
                                    .path_len = (uint16_t)e->path.len,
                                    .start = (uint16_t)at};
        const size_t hash = hash_end(e->path, at), number = at >= numbers_from ? number_end(e->path, at) : at;
        key.end = (uint16_t)number;
        if (number > at && number >= hash)
            out[len++] = key;
        key.end = (uint16_t)hash;
        key.hash_len = (uint16_t)(hash - at);
        if (hash > at && len < GN_RENAME_RUNS_MAX)
            out[len++] = key;
        numbers_from = (size_t)gn_max(numbers_from, gn_max(hash, number));
    }
    return len;
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_shapes(const struct gn_rename_key *a, const struct gn_rename_key *b)
{
    const size_t rest = (size_t)a->path_len - a->end;
    int order = compare_numbers(a->hash_len, b->hash_len);
    order = order ? order : compare_numbers(a->start, b->start);
    order = order ? order : compare_numbers(rest, (size_t)b->path_len - b->end);
    order = order ? order : memcmp(a->path, b->path, a->start);
    return order ? order : memcmp(a->path + a->end, b->path + b->end, rest);
}

static int compare_rename_keys(const void *left, const void *right)
{
    const struct gn_rename_key *a = left, *b = right;
    int order = compare_shapes(a, b);
    order = order ? order : compare_numbers(a->length, b->length);
    return order ? order : compare_numbers(a->handle, b->handle);
}

enum gn_err gn_renames_add(struct gn_renames *r, const struct gn_manifest_entry *e, size_t handle)
{
    if (r->len + GN_RENAME_RUNS_MAX > GN_RENAME_KEYS_MAX)
        return GN_OK;
    if (GN_ARRAY_RESERVE(r->alloc, &r->keys, &r->cap, r->len + GN_RENAME_RUNS_MAX, 64U, GN_RENAME_KEYS_MAX))
        return GN_E_NO_MEMORY;
    r->len += list_keys(r->keys + r->len, e, handle);
    return GN_OK;
}

void gn_renames_sort(struct gn_renames *r)
{
    if (r->len > 1U)
        qsort(r->keys, r->len, sizeof *r->keys, compare_rename_keys);
}

static size_t find_first_not_before(const struct gn_renames *r, const struct gn_rename_key *key)
{
    size_t low = 0;
    for (size_t high = r->len; low < high;) {
        const size_t middle = low + (high - low) / 2U;
        if (compare_rename_keys(&r->keys[middle], key) < 0)
            low = middle + 1U;
        else
            high = middle;
    }
    return low;
}

bool gn_renames_find(const struct gn_renames *r, size_t *handle, const struct gn_manifest_entry *e)
{
    struct gn_rename_key keys[GN_RENAME_RUNS_MAX];
    uint64_t nearest = UINT64_MAX;
    for (size_t k = 0, len = list_keys(keys, e, 0); k < len; k++) {
        const size_t next = find_first_not_before(r, &keys[k]);
        for (size_t i = next - (next > 0); i <= next && i < r->len; i++) {
            const uint64_t distance = gn_max(r->keys[i].length, e->length) - gn_min(r->keys[i].length, e->length);
            if (distance < nearest && compare_shapes(&r->keys[i], &keys[k]) == 0) {
                nearest = distance;
                *handle = r->keys[i].handle;
            }
        }
    }
    return nearest != UINT64_MAX;
}

void gn_renames_fini(struct gn_renames *r)
{
    gn_alloc_free(r->alloc, r->keys);
    *r = (struct gn_renames){.alloc = r->alloc};
}
