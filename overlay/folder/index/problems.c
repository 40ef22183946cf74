/* overlay/folder/index/problems.c - stores the problems of paths, and names the states and reasons. */
#include "overlay/folder/index/problems.h"

#include <string.h>

#include "base/check.h"

void gn_folder_problems_set(struct gn_folder_store *s, enum gn_folder_table table, struct gn_folder_problem problem)
{
    const struct gn_folder_key key = gn_folder_key_entry(table, problem.path);
    struct gn_writer w = gn_folder_store_writer(s, sizeof problem.author + strlen(problem.path) + 3U);
    gn_writer_u8(&w, (uint8_t)problem.reason);
    gn_writer_u8(&w, (uint8_t)problem.error);
    gn_writer_bytes(&w, &problem.author, sizeof problem.author);
    gn_folder_string_write(&w, problem.path);
    gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
}

struct gn_folder_problem gn_folder_problems_decode(struct gn_folder_store *s, struct gn_slice value)
{
    struct gn_folder_problem problem = {.line = 0};
    struct gn_reader r;
    gn_reader_init(&r, value);
    problem.reason = (enum gn_folder_reason)gn_reader_u8(&r);
    problem.error = (enum gn_err)gn_reader_u8(&r);
    gn_reader_copy(&r, &problem.author, sizeof problem.author);
    problem.path = gn_folder_string_read(&r);
    (void)gn_folder_store_decoded(s, &r);
    return problem;
}

struct gn_folder_problem gn_folder_problems_failure(struct gn_folder_store *s, const char *path)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_FAILED, path);
    struct gn_slice value;
    return gn_folder_store_get(s, &key, &value) ? gn_folder_problems_decode(s, value) : (struct gn_folder_problem){0};
}

bool gn_folder_problems_has(struct gn_folder_store *s, enum gn_folder_table table, const char *path)
{
    if (gn_folder_store_count(s, table) == 0)
        return false;
    const struct gn_folder_key key = gn_folder_key_entry(table, path);
    return gn_folder_store_get(s, &key, NULL);
}

void gn_folder_problems_clear(struct gn_folder_store *s, enum gn_folder_table table, const char *path)
{
    if (gn_folder_store_count(s, table) == 0)
        return;
    const struct gn_folder_key key = gn_folder_key_entry(table, path);
    (void)gn_folder_store_del(s, &key);
}

void gn_folder_problems_clear_children(struct gn_folder_store *s, const char *dir)
{
    gn_folder_store_del_prefix(s, gn_folder_key_children(GN_FOLDER_T_UNREADABLE, dir));
    gn_folder_store_del_prefix(s, gn_folder_key_children(GN_FOLDER_T_SKIPPED, dir));
}

const char *gn_folder_state_name(enum gn_folder_state state)
{
    static const char *const names[] = {"synced", "scanning", "syncing", "held", "blocked", "paused", "missing"};
    return (size_t)state < GN_ARRAY_LEN(names) ? names[state] : "unknown";
}

static const struct {
    const char *name, *text;
} reasons[] = {
    {"unknown", "the reason is unknown"},
    [GN_FOLDER_UNREADABLE] = {"unreadable", "cannot be read"},
    [GN_FOLDER_BUSY] = {"busy", "is still being written"},
    [GN_FOLDER_UNAVAILABLE] = {"unavailable", "no reachable member has the content"},
    [GN_FOLDER_UNWRITABLE] = {"unwritable", "cannot be created, replaced or removed on this disk"},
    [GN_FOLDER_COLLISION] = {"collision", "this disk treats the name as equal to the name of another entry"},
    [GN_FOLDER_OVER_LIMIT] =
        {"over_limit", "the path is reserved or longer than 4000 bytes, or the folder has more than a million entries"},
    [GN_FOLDER_DELETION_HELD] = {"held", "was deleted here, and the deletion awaits confirmation"},
    [GN_FOLDER_SKIPPED] = {"skipped",
                           "is a special file, a secret file of the node or another mount, and is not synced"},
    [GN_FOLDER_LOCAL_CHANGE] = {"local_change", "was changed here, but this member is read-only"},
    [GN_FOLDER_DAMAGED] = {"damaged", "is damaged on this disk, and waits for a good copy from another member"},
    [GN_FOLDER_REPAIRED] = {"repaired",
                            "was damaged on this disk and has been replaced. The damaged bytes are in the trash"},
    [GN_FOLDER_NESTED_RULES] = {"nested_rules",
                                "has no effect, because ignore rules are read only from the folder's root"},
    [GN_FOLDER_BAD_PATTERN] = {"bad_pattern", "has a pattern without effect"},
    [GN_FOLDER_RULES_CONFLICT] = {"rules_conflict", "is another version of the ignore rules, and applies until it is "
                                                    "deleted. Merge it into " GN_FOLDER_SHARED_IGNORE " first"},
    [GN_FOLDER_NO_SUCH_PATH] = {"no_such_path", "is selected for this machine, but the folder has no such path"},
    [GN_FOLDER_UNSELECTED] = {"unselected", "is outside the selection of this machine, and is not synced"},
    [GN_FOLDER_DOUBTFUL] = {"doubtful",
                            "has new bytes with the old size and mtime, so it may be damaged. Both versions are kept "
                            "when another member sends its copy. To accept the bytes as an edit, touch the file"},
    [GN_FOLDER_KEPT_BOTH] = {"kept_both", "has bytes that may be damage or an edit. The earlier version has the "
                                          "original name. Compare both files, and keep one"},
    [GN_FOLDER_OVERFULL] = {"overfull",
                            "has exceeded the limit of 400 concurrent versions. The further versions are only in the "
                            "folder or trash of their authors. Save the file again to clear this notice"},
    [GN_FOLDER_MAYBE_DELETED] = {"maybe_deleted",
                                 "was kept, but the rebuilt database may have lost its deletion. Delete the file, or "
                                 "run 'ghostnet folder confirm' to keep all such files"},
    [GN_FOLDER_NO_VERSION] = {"no_version", "has changed, and this machine lacks its earlier content"},
    [GN_FOLDER_MAYBE_RENAMED] = {"maybe_renamed", "was left in place, because it may be an older file with a new name"},
    [GN_FOLDER_WAS_BEHIND] = {"was_behind", "was not in sync on this machine at that time, or a clock was wrong. To "
                                            "use the older state of this machine, force the restore"},
    [GN_FOLDER_INCOMING] =
        {"incoming", "has a later change that has not arrived yet. Repeat the restore when the folder is synced"},
    [GN_FOLDER_OPEN] =
        {"open", "is open for writing in a program. The change of another member waits until the file is closed"},
    [GN_FOLDER_FOREIGN_LOG] =
        {"foreign_log", "belongs to another version of its SQLite database. Close the database on the other members"},
    [GN_FOLDER_LEAVING] = {"leaving",
                           "was deleted by another member, and stays until that member's related changes have arrived"},
};

const char *gn_folder_reason_name(enum gn_folder_reason reason)
{
    return reasons[(size_t)reason < GN_ARRAY_LEN(reasons) ? reason : 0].name;
}

const char *gn_folder_reason_text(enum gn_folder_reason reason)
{
    return reasons[(size_t)reason < GN_ARRAY_LEN(reasons) ? reason : 0].text;
}
