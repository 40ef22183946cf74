/* overlay/folder/index/audit.c - recounts the stored counters of a folder, for builds with slow checks. */
#include "overlay/folder/index/audit.h"

#include "overlay/folder/index/trashed.h"

#define ENTRIES_MAX 1000U

struct totals {
    uint64_t files, dirs, bytes, missing, damaged;
};

/* The walk reaches a base only through the bases of its parents. */
static bool count_base(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    struct totals *t = data;
    const struct gn_folder_content *content = &row->base.content;
    (void)x;
    t->dirs += content->kind == GN_FOLDER_DIR ? 1U : 0U;
    t->files += content->kind != GN_FOLDER_DIR ? 1U : 0U;
    t->bytes += content->kind == GN_FOLDER_FILE ? content->length : 0U;
    t->missing += row->base.missing ? 1U : 0U;
    t->damaged += row->base.damaged ? 1U : 0U;
    return true;
}

bool gn_folder_audit(struct gn_folder_index *x)
{
    struct gn_folder_store *s = x->store;
    const struct gn_folder_meta *meta = &s->meta;
    struct gn_folder_trash_entry e;
    struct totals t = {0};
    uint64_t trash_bytes = 0;
    bool agrees = true;
    if (meta->entries[GN_FOLDER_T_ROWS] + meta->entries[GN_FOLDER_T_REMOVED] > ENTRIES_MAX ||
        meta->entries[GN_FOLDER_T_TRASH] > ENTRIES_MAX)
        return true;
    for (unsigned table = GN_FOLDER_T_ROWS; table < GN_FOLDER_TABLES; table++)
        agrees = agrees && gn_folder_store_recount(s, (enum gn_folder_table)table) == meta->entries[table];
    for (struct gn_folder_cursor c = gn_folder_trashed_from(s, 0); gn_folder_trashed_next(s, &c, &e);)
        trash_bytes += e.content.length;
    gn_folder_index_walk(x, "", count_base, &t);
    /* The removal of a directory can be published before those of its entries, whose bases the walk then misses. */
    const bool is_complete = meta->entries[GN_FOLDER_T_MISSING] == 0;
    agrees = agrees && trash_bytes == meta->trash_bytes && t.missing <= meta->entries[GN_FOLDER_T_MISSING] &&
             (!is_complete || (t.files == meta->files && t.dirs == meta->dirs && t.bytes == meta->bytes &&
                               t.damaged == meta->entries[GN_FOLDER_T_DAMAGED]));
    return agrees || s->error != GN_OK;
}
