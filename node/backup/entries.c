/* node/backup/entries.c - encodes and decodes the headers of the files in a backup. */
#include "node/backup/entries.h"

#include <string.h>

#include "base/check.h"

const char *gn_entry_path(enum gn_entry entry)
{
    static const char *const paths[GN_ENTRY_COUNT] = {
        [GN_ENTRY_IDENTITY] = "identity.key",  [GN_ENTRY_CONFIG] = "config.ini", [GN_ENTRY_STORE] = "store/data.mdb",
        [GN_ENTRY_SPACES] = "spaces/data.mdb", [GN_ENTRY_LIMITS] = "limits.ini",
    };
    GN_CHECK(entry > GN_ENTRY_END && entry < GN_ENTRY_COUNT);
    return paths[entry];
}

void gn_entry_write_head(uint8_t out[GN_ENTRY_HEAD], enum gn_entry entry, uint64_t size)
{
    out[0] = (uint8_t)entry;
    gn_store_u64(out + 1, size);
}

static size_t min_size(size_t a, uint64_t b)
{
    return a < b ? a : (size_t)b;
}

static void skip(struct gn_slice *in, size_t len)
{
    *in = gn_slice_of(in->data + len, in->len - len);
}

/* Parses and validates the complete entry header in `r->head`. */
static enum gn_err begin_entry(struct gn_entries_reader *r)
{
    const uint8_t number = r->head[0];
    r->head_len = 0;
    r->left = gn_load_u64(r->head + 1);
    if (number >= GN_ENTRY_COUNT || (r->seen & 1U << number) || (number == GN_ENTRY_END && r->left > 0))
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
        const size_t taken = min_size(in->len, GN_ENTRY_HEAD - r->head_len);
        if (taken > 0)
            memcpy(r->head + r->head_len, in->data, taken);
        r->head_len += taken;
        skip(in, taken);
        if (r->head_len < GN_ENTRY_HEAD)
            return GN_OK;
        const enum gn_err err = begin_entry(r);
        if (err || r->ended)
            return err ? err : in->len > 0 ? GN_E_MALFORMED : GN_OK;
        begins = true;
    }
    const size_t len = min_size(in->len, r->left);
    *part = (struct gn_entries_part){
        .entry = r->entry, .begins = begins, .ends = len == r->left, .bytes = gn_slice_of(in->data, len)};
    r->left -= len;
    skip(in, len);
    if (part->ends)
        r->entry = GN_ENTRY_END;
    return GN_OK;
}
