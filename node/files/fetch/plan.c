/* node/files/fetch/plan.c - resolves targets, and compares two sorted lists of entries. */
#include "node/files/fetch/plan.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/path.h"
#include "node/files/catalog/catalog.h"
#include "overlay/files/manifest_path.h"
#include "storage/blob/os_blob_folder.h"

static void copy_prefix(char out[GN_BLOB_PATH_MAX + 1U], const char *path, size_t len)
{
    (void)snprintf(out, GN_BLOB_PATH_MAX + 1U, "%.*s", len > 0 ? (int)len : 1, path);
}

struct gn_files_anchor gn_files_plan_anchor(const char *target)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    struct stat st;
    for (size_t len = strlen(target) + 1U; len-- > 0;) {
        if (target[len] != '/' && target[len] != '\0')
            continue;
        copy_prefix(path, target, len);
        if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
            return (struct gn_files_anchor){.ino = (uint64_t)st.st_ino, .len = (uint16_t)len};
    }
    return (struct gn_files_anchor){0};
}

bool gn_files_plan_is_away(const char *target, struct gn_files_anchor anchor)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    copy_prefix(path, target, anchor.len);
    return anchor.ino != 0 && gn_blob_folder_is_away(path, anchor.ino);
}

void gn_files_plan_resolve(char out[GN_BLOB_PATH_MAX + 1U], const char *path)
{
    char real[PATH_MAX];
    const size_t len = gn_files_plan_anchor(path).len;
    copy_prefix(out, path, len);
    if (!realpath(out, real) ||
        snprintf(out, GN_BLOB_PATH_MAX + 1U, "%s%s", real[1] ? real : "", path + len) > (int)GN_BLOB_PATH_MAX)
        copy_prefix(out, path, strlen(path));
}

bool gn_files_plan_overlaps(const char *a, const char *b)
{
    return gn_path_below(a, b) || gn_path_below(b, a);
}

struct cursor {
    const struct gn_files_plan *plan;
    struct gn_files_position next;
    struct gn_manifest_entry entry;
    char path[GN_BLOB_PATH_MAX + GN_NAME_PATH_MAX + 2U];
};

/* Advances to the plan's next path. Returns false at the end. */
static bool advance_cursor(struct cursor *c)
{
    const struct gn_files_selection *s = c->plan->selection;
    if (!s) {
        c->entry.type = GN_MANIFEST_FILE;
        (void)snprintf(c->path, sizeof c->path, "%s", c->plan->path);
        return c->next.index++ == 0;
    }
    for (bool selected = false; !selected; c->next.index++) {
        if (!gn_manifest_next(s->manifest, &c->entry, &c->next.at))
            return false;
        selected = gn_files_selection_has(s, &c->next);
    }
    (void)snprintf(c->path, sizeof c->path, "%s/%.*s", c->plan->path, (int)c->entry.path.len,
                   (const char *)c->entry.path.data);
    return true;
}

static bool has_same_content(const struct cursor *a, const struct cursor *b)
{
    struct gn_id ids[] = {*a->plan->id, *b->plan->id};
    if (!gn_manifest_is_file(&a->entry) || !gn_manifest_is_file(&b->entry))
        return a->entry.type == b->entry.type && gn_slice_eq(a->entry.target, b->entry.target);
    if (a->plan->selection)
        gn_files_member_id(&ids[0], &a->entry);
    if (b->plan->selection)
        gn_files_member_id(&ids[1], &b->entry);
    return gn_id_eq(&ids[0], &ids[1]);
}

/* Returns true if the plans put different content at one path, or if a file of one is a folder of the other. */
static bool have_conflicting_entries(const struct gn_files_plan *a, const struct gn_files_plan *b)
{
    struct cursor x = {.plan = a}, y = {.plan = b};
    for (bool more = advance_cursor(&x) && advance_cursor(&y); more;) {
        const int order = gn_manifest_compare(gn_slice_str(x.path), gn_slice_str(y.path));
        struct cursor *first = order < 0 ? &x : &y, *second = order < 0 ? &y : &x;
        if (order == 0 ? !has_same_content(&x, &y)
                       : first->entry.type != GN_MANIFEST_FOLDER && gn_path_below(first->path, second->path))
            return true;
        more = advance_cursor(first);
    }
    return false;
}

enum gn_files_plan_outcome gn_files_plan_compete(const struct gn_files_plan *older, const struct gn_files_plan *newer)
{
    /* Transfers cannot disturb each other in the data folder, where a file is named after its content. */
    const bool share_paths = older->path && newer->path && gn_files_plan_overlaps(older->path, newer->path);
    if (!share_paths)
        return GN_FILES_PLAN_CONTINUES;
    const bool are_equal = gn_id_eq(older->id, newer->id) && strcmp(older->path, newer->path) == 0;
    if (are_equal)
        return GN_FILES_PLAN_CONTINUES;

    /* Only a user's request replaces a download, and only once that request is certain to start. Otherwise its
     * refusal would leave the user with neither download. */
    if (newer->is_repair || newer->lacks_entries || newer->may_be_refused)
        return GN_FILES_PLAN_CONTINUES;
    /* A transfer that prunes would delete the files of the other transfer, whichever entries the two have. */
    if (older->prunes || newer->prunes)
        return GN_FILES_PLAN_IS_REPLACED;
    /* The plans are compared again when the older transfer knows its entries, unless the newer one has ended by then.
     * The files of a complete transfer therefore need another protection. */
    if (older->lacks_entries)
        return newer->is_complete ? GN_FILES_PLAN_STOPS_OVERWRITING : GN_FILES_PLAN_CONTINUES;
    return have_conflicting_entries(older, newer) ? GN_FILES_PLAN_IS_REPLACED : GN_FILES_PLAN_CONTINUES;
}
