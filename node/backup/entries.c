/* node/backup/entries.c - encodes and decodes the headers of the files in a backup. */
#include "node/backup/entries.h"

#include <string.h>

#include "base/minmax.h"
#include "node/system/layout.h"

#define OFFSET_MAX (UINT64_C(1) << 48U)

static const char *const fixed_paths[GN_ENTRY_FILE] = {
    [GN_ENTRY_END] = "",
    [GN_ENTRY_IDENTITY] = "identity.key",
    [GN_ENTRY_CONFIG] = "config.ini",
    [GN_ENTRY_STORE] = "store/data.mdb",
    [GN_ENTRY_SPACES] = "spaces/data.mdb",
    [GN_ENTRY_LIMITS] = "limits.ini",
};

void gn_entry_write_head(uint8_t out[GN_ENTRY_HEAD], enum gn_entry entry, uint64_t size)
{
    out[0] = (uint8_t)entry;
    gn_store_u64(out + 1, size);
}

size_t gn_entry_write_named(uint8_t out[GN_ENTRY_HEAD_MAX], enum gn_entry entry, uint64_t size, int64_t mtime_ns,
                            const char *path)
{
    const size_t len = strnlen(path, GN_ENTRY_PATH_MAX);
    gn_entry_write_head(out, entry, size);
    gn_store_u64(out + GN_ENTRY_HEAD, (uint64_t)mtime_ns);
    out[GN_ENTRY_NAMED_HEAD - 1U] = (uint8_t)len;
    memcpy(out + GN_ENTRY_NAMED_HEAD, path, len);
    return GN_ENTRY_NAMED_HEAD + len;
}

static void skip(struct gn_slice *in, size_t len)
{
    *in = gn_slice_of(in->data + len, in->len - len);
}

/* Returns the length of the current header, as far as the bytes in `r->head` reveal it. */
static size_t expected_head_len(const struct gn_entries_reader *r)
{
    if (r->head_len == 0 || r->head[0] < GN_ENTRY_FILE || r->head[0] >= GN_ENTRY_COUNT)
        return GN_ENTRY_HEAD;
    return GN_ENTRY_NAMED_HEAD + (r->head_len < GN_ENTRY_NAMED_HEAD ? 0U : r->head[GN_ENTRY_NAMED_HEAD - 1U]);
}

static bool read_entry_path(struct gn_entries_reader *r, uint8_t number)
{
    const bool is_named = number >= GN_ENTRY_FILE;
    const size_t len = is_named ? r->head[GN_ENTRY_NAMED_HEAD - 1U] : strlen(fixed_paths[number]);
    memcpy(r->path, is_named ? (const char *)r->head + GN_ENTRY_NAMED_HEAD : fixed_paths[number], len);
    r->path[len] = '\0';
    r->offset = number == GN_ENTRY_PIECE ? gn_load_u64(r->head + GN_ENTRY_HEAD) : 0;
    r->mtime_ns = number == GN_ENTRY_FILE ? (int64_t)gn_load_u64(r->head + GN_ENTRY_HEAD) : 0;
    if (!is_named)
        return !(r->seen & 1U << number);
    return strlen(r->path) == len && r->offset <= OFFSET_MAX &&
           (number == GN_ENTRY_OMITTED ? r->left == 0 : gn_layout_saved(r->path) != NULL);
}

/* Parses and validates the complete entry header in `r->head`. */
static enum gn_err begin_entry(struct gn_entries_reader *r)
{
    const uint8_t number = r->head[0];
    r->head_len = 0;
    r->left = gn_load_u64(r->head + 1);
    if (number >= GN_ENTRY_COUNT || !read_entry_path(r, number) || (number == GN_ENTRY_END && r->left > 0))
        return GN_E_MALFORMED;
    r->seen |= 1U << number;
    r->entry = (enum gn_entry)number;
    r->ended = number == GN_ENTRY_END;
    return GN_OK;
}

enum gn_err gn_entries_next(struct gn_entries_reader *r, struct gn_entries_part *part, struct gn_slice *in)
{
    bool begins = false;
    *part = (struct gn_entries_part){.entry = GN_ENTRY_END};
    if (r->ended)
        return in->len > 0 ? GN_E_MALFORMED : GN_OK;
    if (r->entry == GN_ENTRY_END) {
        while (in->len > 0 && r->head_len < expected_head_len(r)) {
            r->head[r->head_len++] = in->data[0];
            skip(in, 1);
        }
        if (r->head_len < expected_head_len(r))
            return GN_OK;
        const enum gn_err err = begin_entry(r);
        if (err || r->ended)
            return err ? err : in->len > 0 ? GN_E_MALFORMED : GN_OK;
        begins = true;
    }
    const size_t len = (size_t)gn_min(in->len, r->left);
    *part = (struct gn_entries_part){
        .entry = r->entry, .begins = begins, .ends = len == r->left, .bytes = gn_slice_of(in->data, len)};
    part->completes = r->entry == GN_ENTRY_PIECE ? r->left == 0 : part->ends;
    part->offset = r->offset;
    r->offset += len;
    r->left -= len;
    skip(in, len);
    if (part->ends)
        r->entry = GN_ENTRY_END;
    return GN_OK;
}
