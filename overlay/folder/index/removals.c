/* overlay/folder/index/removals.c - makes each removal wait for the related downloads from the same writer. */
#include "overlay/folder/index/removals.h"

#include <string.h>

#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"

/* A download is related to a removal that was published within this many seconds. The rule for directories alone would
 * delete a project before its archive arrives. */
#define CLOSE_S 12U
/* A complete pass reads every entry, and a check reads every download for which a removal waits. A pause in proportion
 * to the number of those entries limits their share of the CPU time. */
#define REST_PER_ENTRY GN_MS(1)

/* A key has the table, the writer, the time of arrival, a byte that is 1 for a removal, and a serial number. The value
 * has the path, the time of publication and a tag. The tag is the start of a download's root, or a removal's time of
 * arrival. Version 0.6.0 neither writes nor reads the time of publication, and waits for all earlier downloads. */
enum { WRITER_AT = 1, ARRIVAL_AT = 9, KIND_AT = 17, KEY_LEN = 26, TIME_LEN = 8, TAG_LEN = 8 };

/* A second or a directory. Two changes of one writer are related if they have a common scope. */
struct scope {
    uint64_t writer;
    gn_wall_s second; /* UINT64_MAX for a directory. The second 0 is unknown, and is close to every other second. */
    struct gn_folder_path_id dir;
};

void gn_folder_removals_init(struct gn_folder_removals *r, struct gn_folder_index *x, const uint8_t hash_key[16],
                             bool (*expects)(void *data, const char *path), void *data)
{
    *r = (struct gn_folder_removals){.index = x, .expects = expects, .data = data};
    gn_map_init(&r->latest, x->store->alloc, sizeof(struct scope), KEY_LEN, 0);
    gn_map_init(&r->blockers, x->store->alloc, KEY_LEN, 0, 0);
    gn_map_set_hash_key(&r->latest, hash_key);
}

void gn_folder_removals_reset(struct gn_folder_removals *r)
{
    gn_map_fini(&r->latest);
    gn_map_fini(&r->blockers);
    r->examined = r->kept = 0;
    r->needs_pass = r->needs_check = false;
}

/* A lock file that outlived its owner would block programs such as git. Other empty files belong to their project. */
static bool is_lock_file(const struct gn_folder_row *row)
{
    const char *extension = strrchr(row->path, '.');
    return row->base.content.kind == GN_FOLDER_FILE && row->base.content.length == 0 && extension &&
           strcmp(extension, ".lock") == 0;
}

void gn_folder_removals_track(struct gn_folder_index *x, const struct gn_folder_row *row,
                              const struct gn_folder_record *record, uint64_t writer, gn_wall_s published_at)
{
    struct gn_folder_store *s = x->store;
    const struct gn_folder_plan plan = gn_folder_plan_path(&x->actors, row);
    const bool removes = record->content.kind == GN_FOLDER_ABSENT && gn_folder_plan_is_removed(&plan, row) &&
                         !is_lock_file(row) && !gn_folder_path_is_rules(row->path) &&
                         !gn_folder_problems_has(s, GN_FOLDER_T_LEAVING, row->path);
    /* A writer gives rank 0 to the versions that it rescues for other authors, and may never have their content. */
    if (!removes && !(record->rank > 0 && gn_folder_plan_needs_content(&plan) &&
                      gn_folder_content_eq(&plan.goal, &record->content)))
        return;
    struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_ARRIVALS, writer);
    struct gn_writer w = gn_folder_store_writer(s, strlen(row->path) + 1U + TIME_LEN + TAG_LEN);
    s->meta.serial++;
    x->arrival = x->arrival ? x->arrival : s->meta.serial;
    gn_folder_key_add_number(&key, x->arrival);
    gn_folder_key_add(&key, &(uint8_t){removes}, 1);
    gn_folder_key_add_number(&key, s->meta.serial);
    gn_folder_string_write(&w, row->path);
    gn_writer_u64(&w, published_at);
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

/* Returns false if the entry's change was applied or superseded, or if its download cannot be expected. */
static bool is_open(const struct gn_folder_removals *r, const struct gn_folder_cursor *c)
{
    struct gn_folder_index *x = r->index;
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
           memcmp(c->value.data + c->value.len - TAG_LEN, plan.goal.root.b, TAG_LEN) == 0 && r->expects(r->data, path);
}

static void end_wait(struct gn_folder_index *x, const char *path)
{
    gn_folder_problems_clear(x->store, GN_FOLDER_T_LEAVING, path);
    gn_folder_index_enqueue(x, path, GN_FOLDER_PRIORITY_REMOVAL);
}

static struct scope second_of(const struct gn_folder_cursor *c)
{
    const bool has_time = c->value.len == strlen((const char *)c->value.data) + 1U + TIME_LEN + TAG_LEN;
    return (struct scope){.writer = gn_load_u64(c->key.b + WRITER_AT),
                          .second = has_time ? gn_load_u64(c->value.data + c->value.len - TAG_LEN - TIME_LEN) : 0};
}

static struct scope directory_of(struct gn_folder_store *s, const struct gn_folder_cursor *c)
{
    const struct gn_slice parent = gn_folder_path_parent((const char *)c->value.data);
    const struct gn_slice grandparent = gn_folder_path_parent(gn_folder_store_string(s, parent));
    return (struct scope){.writer = gn_load_u64(c->key.b + WRITER_AT),
                          .second = UINT64_MAX,
                          .dir = gn_folder_path_id(grandparent.len > 0 ? grandparent : parent)};
}

static void summarize_download(struct gn_folder_removals *r, const struct gn_folder_cursor *c)
{
    struct gn_folder_store *s = r->index->store;
    const struct scope second = second_of(c), directory = directory_of(s, c);
    gn_folder_store_fail(s, gn_map_set(&r->latest, &second, c->key.b));
    gn_folder_store_fail(s, gn_map_set(&r->latest, &directory, c->key.b));
}

/* Returns the key of a preceding download that is related to the removal, or NULL. */
static const uint8_t *find_blocker(const struct gn_folder_removals *r, const struct gn_folder_cursor *c)
{
    struct scope scope = second_of(c);
    const uint8_t *key = gn_map_get(&r->latest, &(struct scope){.writer = scope.writer});
    scope.second += CLOSE_S;
    for (unsigned i = 0; !key && i <= 2U * CLOSE_S; i++, scope.second--)
        key = gn_map_get(&r->latest, &scope);
    if (key)
        return key;
    scope = directory_of(r->index->store, c);
    return gn_map_get(&r->latest, &scope);
}

/* Decides about a removal that follows an open download of its writer. A directory also waits for its entries, because
 * the planner finds those entries through the directory when it needs the directory's name. */
static bool must_wait(struct gn_folder_removals *r, const struct gn_folder_cursor *c, bool *has_waiting_entries)
{
    struct gn_folder_store *s = r->index->store;
    if (second_of(c).second == 0)
        return true;
    const uint8_t *blocker = find_blocker(r, c);
    void *unused;
    if (blocker && gn_map_add(&r->blockers, &unused, blocker) == GN_E_NO_MEMORY)
        gn_folder_store_fail(s, GN_E_NO_MEMORY);
    if (blocker)
        return true;
    struct gn_folder_cursor entries =
        gn_folder_store_cursor(s, gn_folder_key_children(GN_FOLDER_T_LEAVING, (const char *)c->value.data));
    const bool found = gn_folder_store_next(s, &entries);
    *has_waiting_entries |= found;
    return found;
}

/* Examines the start of each list and the new entries. Returns true if a directory waits only for its entries. */
static bool examine_lists(struct gn_folder_removals *r)
{
    struct gn_folder_store *s = r->index->store;
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_ARRIVALS));
    bool follows_download = false, has_waiting_entries = false;
    for (uint64_t writer = 0; gn_folder_store_next(s, &c); writer = gn_load_u64(c.key.b + WRITER_AT)) {
        follows_download &= writer == gn_load_u64(c.key.b + WRITER_AT);
        if (!is_open(r, &c)) {
            (void)gn_folder_store_del(s, &c.key);
        } else if (!c.key.b[KIND_AT]) {
            follows_download = true;
            if (gn_load_u64(c.key.b + ARRIVAL_AT) > r->examined) {
                summarize_download(r, &c);
            } else { /* The cursor continues with the writer's new entries. */
                gn_store_u64(c.key.b + ARRIVAL_AT, r->examined);
                c.key.b[KIND_AT] = UINT8_MAX;
            }
        } else if (!follows_download || !must_wait(r, &c, &has_waiting_entries)) {
            end_wait(r->index, (const char *)c.value.data);
            (void)gn_folder_store_del(s, &c.key);
        }
    }
    r->examined = s->meta.serial;
    return has_waiting_entries;
}

static bool has_ended_blocker(const struct gn_folder_removals *r)
{
    struct gn_folder_store *s = r->index->store;
    const size_t mark = s->scratch_used;
    const void *key;
    bool has_ended = false;
    for (uint32_t at = 0; !has_ended && gn_map_next(&r->blockers, &at, &key, NULL); gn_folder_store_release(s, mark)) {
        struct gn_folder_cursor c = {0};
        gn_folder_key_add(&c.key, key, KEY_LEN);
        has_ended = !gn_folder_store_get(s, &c.key, &c.value) || !is_open(r, &c);
    }
    return has_ended;
}

gn_time_us gn_folder_removals_deadline(const struct gn_folder_removals *r)
{
    const bool has_work = r->needs_pass || r->needs_check;
    return has_work && gn_folder_store_count(r->index->store, GN_FOLDER_T_LEAVING) > 0 ? r->rests_until : GN_TIME_NEVER;
}

bool gn_folder_removals_advance(struct gn_folder_removals *r, gn_time_us now)
{
    struct gn_folder_store *s = r->index->store;
    const uint64_t leaving = gn_folder_store_count(s, GN_FOLDER_T_LEAVING);
    const uint64_t entries = gn_folder_store_count(s, GN_FOLDER_T_ARRIVALS);
    /* A download has two scopes, so the second condition means that half of the summary is outdated. */
    const bool is_complete = entries > 2U * r->kept || gn_map_len(&r->latest) > 4U * entries ||
                             (r->needs_pass && now >= gn_folder_removals_deadline(r));
    r->index->arrival = 0;
    if (is_complete)
        gn_folder_removals_reset(r);
    const bool has_waiting_entries = examine_lists(r);
    const bool has_released = gn_folder_store_count(s, GN_FOLDER_T_LEAVING) < leaving;
    r->needs_pass = r->needs_pass || (has_waiting_entries && has_released);
    r->needs_check = !is_complete && now < r->rests_until && gn_map_len(&r->blockers) > 0;
    if (is_complete) {
        r->kept = gn_folder_store_count(s, GN_FOLDER_T_ARRIVALS);
        r->rests_until = now + r->kept * REST_PER_ENTRY;
    } else if (!r->needs_pass && now >= r->rests_until) {
        r->needs_pass = has_ended_blocker(r);
        r->rests_until = r->needs_pass ? now : now + gn_map_len(&r->blockers) * REST_PER_ENTRY;
    }
    return has_released;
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

uint64_t gn_folder_removals_cancel(struct gn_folder_index *x)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(x->store, gn_folder_key_table(GN_FOLDER_T_LEAVING));
    uint64_t count = 0;
    while (gn_folder_store_next(x->store, &c)) {
        struct gn_folder_row row;
        gn_folder_index_load(x, &row, (const char *)c.value.data);
        if (row.base.content.kind != GN_FOLDER_FILE && row.base.content.kind != GN_FOLDER_SYMLINK)
            continue;
        row.base.unpublished = true;
        gn_folder_index_save(x, &row);
        count++;
    }
    return count;
}
