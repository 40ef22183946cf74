/* overlay/folder/rules.c - keeps the ignore rules of a folder up to date with the two files that contain them. */
#include "overlay/folder/rules.h"

#include <string.h>

#include "base/hash.h"
#include "overlay/folder/dirty.h"
#include "overlay/folder/ignore.h"
#include "overlay/folder/plan.h"
#include "overlay/folder/problems.h"

void gn_folder_rules_fini(struct gn_folder_rules *r)
{
    gn_buffer_fini(&r->text, r->tree->store->alloc);
}

/* Appends a file and a newline to `w`. Returns false if the file does not exist or cannot be read. */
static bool read_file(struct gn_folder_rules *r, struct gn_writer *w, const char *path)
{
    size_t len = 0;
    const enum gn_err err = r->tree->disk.read(r->tree->disk.ctx, path, w->data + w->len, GN_FOLDER_IGNORE_MAX, &len);
    if (err != GN_OK && err != GN_E_NOT_FOUND)
        r->error = err;
    if (err == GN_OK && len > 0) {
        w->len += len;
        gn_writer_u8(w, '\n');
    }
    return err == GN_OK;
}

/* Returns true if the planner is about to create the shared rules. */
static bool is_expected(struct gn_folder_rules *r)
{
    struct gn_folder_row row;
    gn_folder_index_load(r->index, &row, GN_FOLDER_SHARED_IGNORE);
    return row.base.content.kind == GN_FOLDER_ABSENT && gn_folder_plan_find(&row, NULL) &&
           !gn_folder_problems_has(r->index->store, GN_FOLDER_T_FAILED, GN_FOLDER_SHARED_IGNORE);
}

void gn_folder_rules_update(struct gn_folder_rules *r)
{
    struct gn_folder_store *s = r->index->store;
    struct gn_writer w = gn_folder_store_writer(s, (size_t)2 * (GN_FOLDER_IGNORE_MAX + 1U));
    r->error = s->error;
    r->state = GN_FOLDER_RULES_UNREADABLE;
    if (r->error != GN_OK)
        return;
    const bool has_shared = read_file(r, &w, GN_FOLDER_SHARED_IGNORE);
    (void)read_file(r, &w, GN_FOLDER_LOCAL_IGNORE);
    if (r->error != GN_OK)
        return;
    if (!has_shared && is_expected(r)) {
        r->state = GN_FOLDER_RULES_EXPECTED;
        return;
    }
    const uint64_t hash = w.len > 0 ? gn_hash_table(w.data, w.len) : 0;
    r->state = hash == s->meta.rules_hash ? GN_FOLDER_RULES_READY : GN_FOLDER_RULES_CHANGED;
    if (hash != r->candidate_hash || r->settled_at == 0) {
        r->candidate_hash = hash;
        r->settled_at = r->tree->now + GN_FOLDER_QUIET;
    }
    if (r->state == GN_FOLDER_RULES_CHANGED && r->tree->now < r->settled_at) {
        r->state = GN_FOLDER_RULES_SETTLING;
        return;
    }
    s->meta.rules_hash = hash;
    gn_buffer_clear(&r->text, s->alloc);
    gn_folder_store_append(s, &r->text, w.data, w.len);
}

bool gn_folder_rules_ignore(const struct gn_folder_rules *r, const char *path, enum gn_folder_kind kind)
{
    return r->text.len > 0 && strcmp(path, GN_FOLDER_SHARED_IGNORE) != 0 &&
           gn_folder_ignore_match(gn_buffer_slice(&r->text), gn_slice_str(path), kind == GN_FOLDER_DIR);
}

bool gn_folder_rules_depend_on_parents(const struct gn_folder_rules *r)
{
    const struct gn_slice text = gn_buffer_slice(&r->text);
    for (size_t i = 0; i + 1U < text.len; i++) {
        if (text.data[i] == '/' && text.data[i + 1U] != '\n')
            return true;
    }
    return false;
}
