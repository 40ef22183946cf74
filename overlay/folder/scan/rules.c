/* overlay/folder/scan/rules.c - keeps the ignore rules of a folder up to date with the files that contain them. */
#include "overlay/folder/scan/rules.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/path.h"
#include "overlay/folder/index/plan.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/path.h"
#include "overlay/folder/scan/dirty.h"

#define NOTICES_MAX 20U

enum { SHARED, LOCAL, FIRST_COPY };

/* The files as they are on the disk now, in scratch memory. */
struct reading {
    const char *paths[GN_FOLDER_RULE_FILES_MAX];
    struct gn_slice texts[GN_FOLDER_RULE_FILES_MAX];
    size_t len;
};

static void drop_files(struct gn_folder_rules *r)
{
    GN_CHECK(r->files_len <= GN_FOLDER_RULE_FILES_MAX);
    while (r->files_len > 0)
        gn_folder_ignore_fini(&r->files[--r->files_len].rules, r->tree->store->alloc);
    r->kept_dir[0] = '\0';
    r->notices = 0;
}

void gn_folder_rules_fini(struct gn_folder_rules *r)
{
    drop_files(r);
    gn_buffer_fini(&r->listed, r->tree->store->alloc);
}

/* ---- The selection ---- */

/* Returns the selected path after `previous`, which is NULL at the start. Returns NULL at the end. */
static const char *next_selected(const struct gn_folder_rules *r, const char *previous)
{
    const char *first = (const char *)r->only.data;
    const size_t at = previous ? (size_t)(previous - first) + strlen(previous) + 1U : 0;
    return at < r->only.len ? first + at : NULL;
}

/* With `or_parent`, the directories above a selected path count too. */
static bool is_selected(const struct gn_folder_rules *r, const char *path, bool or_parent)
{
    for (const char *only = NULL; (only = next_selected(r, only));) {
        if (gn_folder_path_within(path, only) || (or_parent && gn_folder_path_within(only, path)))
            return true;
    }
    return r->only.len == 0;
}

static void find_unknown_selections(struct gn_folder_rules *r)
{
    unsigned i = 0;
    r->only_unknown = 0;
    for (const char *only = NULL; i < GN_FOLDER_ONLY_MAX && (only = next_selected(r, only)); i++) {
        struct gn_folder_row row;
        gn_folder_index_load(r->index, &row, only);
        if (!row.stored_live && row.base.content.kind == GN_FOLDER_ABSENT)
            r->only_unknown |= UINT64_C(1) << i;
    }
}

/* ---- Reading ---- */

#define REFUSALS(file) \
    { \
        file " cannot be read", file " is larger than the limit of 64 KiB", file " is not a regular file", \
            file " has a NUL byte or invalid UTF-16, or lacks the byte order mark of UTF-16" \
    }

static void refuse(struct gn_folder_rules *r, size_t file, enum gn_err err)
{
    static const char *const refusals[][4] = {REFUSALS(GN_FOLDER_SHARED_IGNORE), REFUSALS(GN_FOLDER_LOCAL_IGNORE),
                                              REFUSALS("a conflict copy of " GN_FOLDER_SHARED_IGNORE)};
    const size_t cause = err == GN_E_LIMIT ? 1U : err == GN_E_INVALID ? 2U : err == GN_E_MALFORMED ? 3U : 0U;
    GN_CHECK(err != GN_OK);
    r->refusal = refusals[file < FIRST_COPY ? file : FIRST_COPY][cause];
    r->error = cause == 0 ? err : GN_OK;
}

/* Adds a file to `reading`, and returns true if it exists. A conflict copy that does not exist takes no slot. */
static bool read_file(struct gn_folder_rules *r, struct reading *reading, uint8_t *buffer, const char *path)
{
    struct gn_folder_store *s = r->tree->store;
    const bool is_copy = reading->len >= FIRST_COPY;
    size_t len = 0;
    for (size_t i = FIRST_COPY; i < reading->len; i++) {
        if (strcmp(reading->paths[i], path) == 0)
            return true;
    }
    const enum gn_err err = r->tree->disk.read(r->tree->disk.ctx, path, buffer, GN_FOLDER_IGNORE_MAX, &len);
    if (is_copy && (err == GN_E_NOT_FOUND || err == GN_E_INVALID))
        return false;
    if (reading->len == GN_FOLDER_RULE_FILES_MAX) {
        r->refusal = GN_FOLDER_SHARED_IGNORE " has more than 16 conflict copies. Merge and delete them";
        return true;
    }
    if (err != GN_OK && err != GN_E_NOT_FOUND)
        refuse(r, reading->len, err);
    len = err == GN_OK ? len : 0;
    reading->paths[reading->len] = gn_folder_store_string(s, gn_slice_str(path));
    const char *text = gn_folder_store_string(s, gn_slice_of(buffer, len));
    reading->texts[reading->len++] = gn_slice_of(text, s->error == GN_OK ? len : 0);
    return err == GN_OK;
}

static void keep_copy_name(void *data, const char *name)
{
    struct gn_folder_rules *r = data;
    if (gn_folder_path_is_rules(name) && gn_folder_path_is_conflict(name) && strlen(name) <= GN_FOLDER_NAME_MAX)
        gn_folder_store_append(r->tree->store, &r->listed, name, strlen(name) + 1U);
}

static void list_copies(struct gn_folder_rules *r)
{
    gn_buffer_clear(&r->listed, r->tree->store->alloc);
    const enum gn_err err = r->tree->disk.list(r->tree->disk.ctx, "", keep_copy_name, r);
    r->has_listed = err == GN_OK;
    if (err != GN_OK) {
        r->refusal = "the folder's root cannot be listed";
        r->error = err;
    }
}

/* Sets `expected` if the planner is about to bring a new version of this file. */
static void check_expected(struct gn_folder_rules *r, const char *path, bool exists)
{
    struct gn_folder_store *s = r->index->store;
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_FAILED, path);
    struct gn_folder_row row;
    struct gn_slice value;
    gn_folder_index_load(r->index, &row, path);
    const struct gn_folder_plan plan = gn_folder_plan_path(&r->index->actors, &row);
    if (r->expected[0] != '\0' || plan.goal.kind != GN_FOLDER_FILE ||
        (plan.action != GN_FOLDER_DO_INSTALL && plan.action != GN_FOLDER_DO_MOVE_ASIDE) ||
        (!exists && row.base.content.kind != GN_FOLDER_ABSENT))
        return;
    r->expected_failed = gn_folder_store_get(s, &key, &value);
    /* A file that cannot be fetched must not stop a running folder. A join has no rules to fall back on, and a conflict
     * copy that cannot be written may hold the rules that were in force here. */
    if (r->expected_failed &&
        !(gn_folder_path_is_conflict(path) ? gn_folder_problems_decode(s, value).error == GN_E_NO_SPACE
                                           : s->meta.joining != 0))
        return;
    if (!r->expected_failed && !gn_folder_problems_has(s, GN_FOLDER_T_WAITING, path))
        gn_folder_index_review(r->index, &row);
    r->expected_exists = exists;
    (void)snprintf(r->expected, sizeof r->expected, "%s", path);
}

static void read_files(struct gn_folder_rules *r, struct reading *reading)
{
    struct gn_folder_store *s = r->index->store;
    uint8_t *buffer = gn_folder_store_scratch(s, GN_FOLDER_IGNORE_MAX);
    if (!buffer)
        return;
    check_expected(r, GN_FOLDER_SHARED_IGNORE, read_file(r, reading, buffer, GN_FOLDER_SHARED_IGNORE));
    (void)read_file(r, reading, buffer, GN_FOLDER_LOCAL_IGNORE);
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_entry(GN_FOLDER_T_ROWS, GN_FOLDER_RULES_COPY));
    const size_t name_at = c.prefix_len - strlen(GN_FOLDER_RULES_COPY);
    while (gn_folder_store_next(s, &c)) {
        const char *path = gn_folder_store_string(s, gn_slice_of(c.key.b + name_at, c.key.len - name_at));
        check_expected(r, path, read_file(r, reading, buffer, path));
        c.mark = s->scratch_used; /* This keeps the text in scratch memory. */
    }
    if (!r->has_listed)
        list_copies(r);
    const char *names = (const char *)gn_buffer_slice(&r->listed).data;
    for (size_t at = 0; s->error == GN_OK && at < r->listed.len; at += strlen(names + at) + 1U)
        (void)read_file(r, reading, buffer, names + at);
}

/* The hash is stored, so it is 0 without rules, and stays the same as in format 1 if there are no conflict copies. */
static uint64_t hash_reading(struct gn_folder_store *s, const struct reading *reading, struct gn_slice only)
{
    size_t size = only.len;
    for (size_t i = 0; i < reading->len; i++)
        size += reading->texts[i].len + 1U;
    struct gn_writer w = gn_folder_store_writer(s, size);
    for (size_t i = 0; i < reading->len; i++) {
        gn_writer_bytes(&w, reading->texts[i].data, reading->texts[i].len);
        if (reading->texts[i].len > 0 || i >= FIRST_COPY)
            gn_writer_u8(&w, i < FIRST_COPY ? '\n' : '\0');
    }
    if (only.len > 0)
        gn_writer_bytes(&w, only.data, only.len);
    return w.len > 0 ? gn_hash_table(w.data, w.len) : 0;
}

/* Puts the rules in force. Returns false if a file is not text. */
static bool parse_files(struct gn_folder_rules *r, const struct reading *reading)
{
    GN_CHECK(reading->len >= FIRST_COPY);
    drop_files(r);
    for (size_t i = 0; i < reading->len; i++) {
        struct gn_folder_rule_file *file = &r->files[r->files_len++];
        (void)snprintf(file->path, sizeof file->path, "%s", reading->paths[i]);
        struct gn_plain_error fault = {0};
        const enum gn_err err = gn_folder_ignore_parse(&file->rules, &fault, r->tree->store->alloc, reading->texts[i]);
        if (err != GN_OK) {
            refuse(r, i, err);
            r->undecodable = (struct gn_folder_undecodable){.file = i, .line = fault.line};
            drop_files(r);
            r->notices = fault.line > 0 ? 1U : 0U;
            return false;
        }
    }
    return true;
}

void gn_folder_rules_update(struct gn_folder_rules *r)
{
    struct gn_folder_store *s = r->index->store;
    struct reading reading = {.len = 0};
    r->state = GN_FOLDER_RULES_UNREADABLE;
    r->refusal = NULL;
    if (r->undecodable.line > 0) /* The rules have been dropped, so this was the only notice. */
        r->notices = 0;
    r->undecodable.line = 0;
    r->error = GN_OK;
    r->expected[0] = '\0';
    read_files(r, &reading);
    const uint64_t hash = hash_reading(s, &reading, r->only);
    if (s->error != GN_OK)
        refuse(r, SHARED, s->error);
    if (r->refusal)
        return;
    if (r->expected[0] != '\0') {
        r->state = GN_FOLDER_RULES_EXPECTED;
        return;
    }
    if (hash != r->candidate_hash || r->settled_at == 0) {
        r->candidate_hash = hash;
        r->settled_at = r->tree->now + GN_FOLDER_QUIET;
    }
    if (hash != s->meta.rules_hash && r->tree->now < r->settled_at) {
        r->state = GN_FOLDER_RULES_SETTLING;
        return;
    }
    /* The length distinguishes shared rules from equal local rules. */
    const uint64_t parsed_hash = hash + reading.texts[SHARED].len;
    const bool is_new = r->files_len == 0 || parsed_hash != r->parsed_hash;
    if (is_new && !parse_files(r, &reading))
        return;
    find_unknown_selections(r);
    if (is_new || r->only.len > 0)
        r->notices = gn_folder_rules_list_notices(r, NOTICES_MAX, NULL, NULL);
    r->state = hash == s->meta.rules_hash ? GN_FOLDER_RULES_READY : GN_FOLDER_RULES_CHANGED;
    r->parsed_hash = parsed_hash;
    s->meta.rules_hash = hash;
}

/* ---- Queries ---- */

static bool ignores_entry(const struct gn_folder_rules *r, struct gn_slice path, bool is_dir)
{
    const enum gn_folder_verdict local = gn_folder_ignore_judge(&r->files[LOCAL].rules, path, is_dir);
    for (size_t i = 0; local == GN_FOLDER_UNMATCHED && i < r->files_len; i++) {
        if (i != LOCAL && gn_folder_ignore_judge(&r->files[i].rules, path, is_dir) == GN_FOLDER_IGNORED)
            return true;
    }
    return local == GN_FOLDER_IGNORED;
}

bool gn_folder_rules_ignore(struct gn_folder_rules *r, const char *path, enum gn_folder_kind kind)
{
    if (kind != GN_FOLDER_DIR && gn_path_is_part(path))
        return true;
    if (r->files_len == 0 || r->parsed_hash == 0 || gn_folder_path_is_rules(path))
        return false;
    if (!is_selected(r, path, kind == GN_FOLDER_DIR || kind == GN_FOLDER_ABSENT))
        return true;
    const struct gn_slice parent = gn_folder_path_parent(path);
    size_t same = 0;
    while (same < parent.len && path[same] == r->kept_dir[same])
        same++;
    const bool ends_kept_name = r->kept_dir[same] == '\0' || r->kept_dir[same] == '/';
    for (size_t i = same + (ends_kept_name ? 1U : 0U); i <= parent.len && parent.len > 0; i++) {
        if (path[i] == '/' && ignores_entry(r, gn_slice_of(path, i), true))
            return true;
    }
    if (parent.len < sizeof r->kept_dir) {
        memcpy(r->kept_dir, path, parent.len);
        r->kept_dir[parent.len] = '\0';
    }
    return ignores_entry(r, gn_slice_str(path), kind == GN_FOLDER_DIR);
}

bool gn_folder_rules_is_unselected(const struct gn_folder_rules *r, const char *path, enum gn_folder_kind kind)
{
    return !is_selected(r, path, kind == GN_FOLDER_DIR) && !ignores_entry(r, gn_slice_str(path), kind == GN_FOLDER_DIR);
}

bool gn_folder_rules_has_local(const struct gn_folder_rules *r)
{
    return r->files_len > LOCAL && r->files[LOCAL].rules.patterns.len > 0;
}

bool gn_folder_rules_depend_on(const struct gn_folder_rules *r, const char *dir)
{
    for (size_t i = 0; i < r->files_len; i++) {
        if (gn_folder_ignore_is_anchored_in(&r->files[i].rules, gn_slice_str(dir)))
            return true;
    }
    return !is_selected(r, dir, false);
}

struct listing {
    gn_folder_problem_fn fn;
    void *data;
    const char *path;
};

static void list_fault(void *data, unsigned line, const char *fault)
{
    const struct listing *l = data;
    l->fn(l->data,
          &(struct gn_folder_problem){.path = l->path, .reason = GN_FOLDER_BAD_PATTERN, .line = line, .fault = fault});
}

size_t gn_folder_rules_list_notices(const struct gn_folder_rules *r, size_t max, gn_folder_problem_fn fn, void *data)
{
    size_t count = 0;
    max = max < NOTICES_MAX ? max : NOTICES_MAX;
    uint64_t unknown = r->only_unknown;
    for (const char *only = NULL; count < max && (only = next_selected(r, only)); unknown >>= 1U) {
        count += unknown & 1U ? 1U : 0U;
        if ((unknown & 1U) && fn)
            fn(data, &(struct gn_folder_problem){.path = only, .reason = GN_FOLDER_NO_SUCH_PATH});
    }
    if (r->undecodable.line > 0 && count < max) {
        count++;
        if (fn)
            list_fault(&(struct listing){fn, data, r->files[r->undecodable.file].path}, r->undecodable.line,
                       "is not text. Save the file as UTF-8");
    }
    for (size_t i = 0; i < r->files_len && count < max; i++) {
        struct listing l = {fn, data, r->files[i].path};
        if (i < FIRST_COPY)
            count += gn_folder_ignore_faults(&r->files[i].rules, max - count, fn ? list_fault : NULL, &l);
        else
            count++;
        if (i >= FIRST_COPY && fn)
            fn(data, &(struct gn_folder_problem){.path = l.path, .reason = GN_FOLDER_RULES_CONFLICT});
    }
    return count;
}
