/* overlay/folder/scan/shelf.c - remembers the bases of the paths that have become ignored or have left the selection.
 */
#include "overlay/folder/scan/shelf.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/plan.h"

static bool shelve_base(struct gn_folder_index *x, struct gn_folder_row *row, void *data)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_SHELVED, row->path);
    (void)data;
    if (row->base.missing || row->base.unpublished)
        return true;
    struct gn_writer w = gn_folder_store_writer(x->store, strlen(row->path) + GN_FOLDER_BODY_MAX);
    gn_folder_string_write(&w, row->path);
    gn_folder_content_write(&w, &row->base.content);
    gn_folder_stat_write(&w, &row->base.stat);
    gn_folder_vector_write(&w, row->base.vector);
    GN_CHECK(!w.overflow || x->store->error != GN_OK);
    gn_folder_store_put(x->store, &key, gn_slice_of(w.data, w.len));
    return true;
}

void gn_folder_shelf_put(const struct gn_folder_local *local, const char *path)
{
    gn_folder_index_walk(local->index, path, shelve_base, NULL);
    gn_folder_index_forget(local->index, path);
}

/* Returns the path, or NULL if the value cannot be decoded. */
static const char *decode_base(struct gn_folder_store *s, struct gn_folder_base *out, struct gn_slice value)
{
    struct gn_reader r;
    gn_reader_init(&r, value);
    const char *path = gn_folder_string_read(&r);
    *out = (struct gn_folder_base){0};
    gn_folder_content_read(&r, &out->content);
    gn_folder_stat_read(&r, &out->stat);
    out->vector = gn_folder_vector_read(&r);
    return gn_folder_store_decoded(s, &r) ? path : NULL;
}

bool gn_folder_shelf_take(const struct gn_folder_local *local, struct gn_folder_row *row,
                          const struct gn_folder_content *content, const struct gn_folder_stat *st)
{
    GN_CHECK(row->base.content.kind == GN_FOLDER_ABSENT);
    struct gn_folder_base shelved;
    struct gn_slice value;
    if (gn_folder_store_count(local->store, GN_FOLDER_T_SHELVED) == 0)
        return false;
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_SHELVED, row->path);
    if (!gn_folder_store_get(local->store, &key, &value) || !decode_base(local->store, &shelved, value))
        return false;
    (void)gn_folder_store_del(local->store, &key);
    if (!gn_folder_content_eq(&shelved.content, content) || !gn_folder_stat_eq_moved(&shelved.stat, st) ||
        !gn_folder_plan_knows(&local->index->actors, row, shelved.vector))
        return false;
    row->base.content = shelved.content;
    row->base.vector = shelved.vector;
    gn_folder_author_adopt(local->author);
    return true;
}

void gn_folder_shelf_tidy(const struct gn_folder_local *local)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(local->store, gn_folder_key_table(GN_FOLDER_T_SHELVED));
    while (gn_folder_store_next(local->store, &c)) {
        struct gn_folder_base shelved;
        const char *path = decode_base(local->store, &shelved, c.value);
        if (path && !gn_folder_rules_ignore(local->rules, path, shelved.content.kind))
            (void)gn_folder_store_del(local->store, &c.key);
    }
}
