/* overlay/folder/index/removals.c - makes each removal wait for the earlier downloads from the same writer. */
#include "overlay/folder/index/removals.h"

#include <string.h>

#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"

/* A key has the table, the writer, the time of arrival, a byte that is 1 for a removal, and a serial number. The value
 * has the path and a tag. The tag is the start of a download's root, or a removal's time of arrival. */
enum { WRITER_AT = 1, ARRIVAL_AT = 9, KIND_AT = 17, TAG_LEN = 8 };

void gn_folder_removals_track(struct gn_folder_index *x, const struct gn_folder_row *row,
                              const struct gn_folder_record *record, uint64_t writer)
{
    struct gn_folder_store *s = x->store;
    const struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, row);
    const bool removes = record->content.kind == GN_FOLDER_ABSENT && gn_folder_plan_is_removed(&plan, row) &&
                         !gn_folder_path_is_rules(row->path) &&
                         !gn_folder_problems_has(s, GN_FOLDER_T_LEAVING, row->path);
    /* A writer gives rank 0 to the versions that it rescues for other authors, and may never have their content. */
    if (!removes && !(record->rank > 0 && gn_folder_plan_needs_content(&plan) &&
                      gn_folder_content_eq(&plan.goal, &record->content)))
        return;
    struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_ARRIVALS, writer);
    struct gn_writer w = gn_folder_store_writer(s, strlen(row->path) + 1U + TAG_LEN);
    s->meta.serial++;
    x->arrival = x->arrival ? x->arrival : s->meta.serial;
    gn_folder_key_add_number(&key, x->arrival);
    gn_folder_key_add(&key, &(uint8_t){removes}, 1);
    gn_folder_key_add_number(&key, s->meta.serial);
    gn_folder_string_write(&w, row->path);
    gn_writer_u64(&w, removes ? x->arrival : gn_load_u64(plan.goal.root.b));
    gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
    if (removes) {
        key = gn_folder_key_entry(GN_FOLDER_T_LEAVING, row->path);
        gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
    }
}

uint64_t gn_folder_removals_arrival(struct gn_folder_index *x, const char *path)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_LEAVING, path);
    struct gn_slice value;
    if (!gn_folder_store_get(x->store, &key, &value) || value.len < TAG_LEN)
        return 0;
    return gn_load_u64(value.data + value.len - TAG_LEN);
}

/* Returns false if the entry's change was applied or superseded. */
static bool is_unfinished(struct gn_folder_index *x, const struct gn_folder_cursor *c)
{
    const char *path = (const char *)c->value.data;
    struct gn_folder_row row;
    struct gn_slice leaving;
    if (c->key.b[KIND_AT]) {
        const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_LEAVING, path);
        return gn_folder_store_get(x->store, &key, &leaving) && gn_slice_eq(leaving, c->value);
    }
    gn_folder_index_load(x, &row, path);
    const struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, &row);
    return gn_folder_plan_needs_content(&plan) && c->value.len > TAG_LEN &&
           memcmp(c->value.data + c->value.len - TAG_LEN, plan.goal.root.b, TAG_LEN) == 0;
}

static void end_wait(struct gn_folder_index *x, const char *path)
{
    gn_folder_problems_clear(x->store, GN_FOLDER_T_LEAVING, path);
    gn_folder_index_enqueue(x, path, GN_FOLDER_PRIORITY_REMOVAL);
}

bool gn_folder_removals_advance(struct gn_folder_index *x, bool (*expects)(void *data, const char *path), void *data)
{
    struct gn_folder_store *s = x->store;
    const uint64_t leaving = gn_folder_store_count(s, GN_FOLDER_T_LEAVING);
    const bool prunes = gn_folder_store_count(s, GN_FOLDER_T_ARRIVALS) > 2U * x->arrivals_kept;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_ARRIVALS));
    bool waits = false;
    x->arrival = 0;
    for (uint64_t writer = 0; gn_folder_store_next(s, &c); writer = gn_load_u64(c.key.b + WRITER_AT)) {
        const char *path = (const char *)c.value.data;
        const bool removes = c.key.b[KIND_AT] != 0, is_open = is_unfinished(x, &c) && (removes || expects(data, path));
        waits = (waits && writer == gn_load_u64(c.key.b + WRITER_AT)) || (is_open && !removes);
        if (is_open && !waits)
            end_wait(x, path);
        if (!is_open || !waits)
            (void)gn_folder_store_del(s, &c.key);
        else if (!prunes) /* The cursor continues with the next writer. */
            gn_store_u64(c.key.b + ARRIVAL_AT, UINT64_MAX);
    }
    if (prunes)
        x->arrivals_kept = gn_folder_store_count(s, GN_FOLDER_T_ARRIVALS);
    return gn_folder_store_count(s, GN_FOLDER_T_LEAVING) < leaving;
}

void gn_folder_removals_make_room(struct gn_folder_index *x, uint64_t bytes)
{
    const struct gn_folder_cursor all = gn_folder_store_cursor(x->store, gn_folder_key_table(GN_FOLDER_T_LEAVING));
    struct gn_folder_row row;
    uint64_t sum = 0;
    for (struct gn_folder_cursor c = all; sum < bytes && gn_folder_store_next(x->store, &c);) {
        gn_folder_index_load(x, &row, (const char *)c.value.data);
        sum += row.base.content.length;
    }
    for (struct gn_folder_cursor c = all; sum >= bytes && gn_folder_store_next(x->store, &c);)
        end_wait(x, (const char *)c.value.data);
}

void gn_folder_removals_cancel(struct gn_folder_index *x)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(x->store, gn_folder_key_table(GN_FOLDER_T_LEAVING));
    while (gn_folder_store_next(x->store, &c)) {
        struct gn_folder_row row;
        gn_folder_index_load(x, &row, (const char *)c.value.data);
        if (row.base.content.kind != GN_FOLDER_FILE && row.base.content.kind != GN_FOLDER_SYMLINK)
            continue;
        row.base.unpublished = true;
        gn_folder_index_save(x, &row);
    }
}
