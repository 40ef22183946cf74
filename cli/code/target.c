/* cli/code/target.c - compares the files at a destination with an offer, and with the journal of an earlier attempt. */
#include "cli/code/target.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_place.h"

static bool find_in_journal(struct gn_id *out, const struct gn_target *t, const char *path)
{
    const char *text = json_string_value(json_object_get(t->journal, path));
    return text && gn_id_parse(out, text, strlen(text)) == GN_OK;
}

static bool is_in_journal(const struct gn_target *t, const struct gn_contents_entry *e)
{
    struct gn_id id;
    return find_in_journal(&id, t, e->path) && gn_id_eq(&id, &e->id);
}

/* Opens the parent folder of an entry, or returns -1. A symbolic link cannot lead out of the item's folder. */
static int open_parent(const struct gn_target *t, const char *path)
{
    int folder = -1;
    const size_t root_len = strlen(t->path);
    return gn_blob_folder_open(&folder, path, path[root_len] ? root_len : 0, false) ? -1 : folder;
}

static bool is_interrupted(void *temp)
{
    return gn_temp_node_yield(temp) != GN_EXIT_DONE;
}

/* Returns true if `path` is a readable regular file or a symbolic link, and sets `*out` to its id. */
static bool identify(struct gn_id *out, const struct gn_target *t, const char *path)
{
    char target[PATH_MAX];
    const ssize_t len = readlink(path, target, sizeof target);
    if (len > 0)
        *out = gn_contents_link_id(gn_slice_of(target, (size_t)len));
    return len > 0 || gn_place_identify(out, AT_FDCWD, path, is_interrupted, t->temp) == GN_OK;
}

int gn_target_open(struct gn_target *t, bool *is_related)
{
    t->journal = gn_resume_load_journal(t->resume, t->link);
    const int code = t->journal ? gn_contents_load(&t->listing, t->temp, t->link) : GN_EXIT_DONE;
    for (size_t i = 0; !code && i < t->listing.len; i++)
        *is_related = *is_related || (t->listing.entries[i].size > 0 && is_in_journal(t, &t->listing.entries[i]));
    return code;
}

/* ---- checking ---- */

/* Links are counted separately, because a link to a directory can stand for any number of the offer's files. */
struct entry_counts {
    size_t files, links;
};

/* Subtracts the finished files and symbolic links under the folder `name` from `*allowed`. Returns false if there are
 * more of them, or if the folder has an unreadable entry or a special file. */
static bool has_at_most(struct entry_counts *allowed, int parent, const char *name)
{
    struct stat st;
    if (fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) != 0)
        return false;
    if (S_ISREG(st.st_mode))
        return gn_path_is_part(name) || allowed->files-- > 0;
    if (S_ISLNK(st.st_mode))
        return allowed->links-- > 0;
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    bool fits = dir != NULL;
    for (const struct dirent *e; fits && (e = readdir(dir));)
        fits = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 || has_at_most(allowed, fd, e->d_name);
    if (dir)
        (void)closedir(dir);
    else if (fd >= 0)
        (void)close(fd);
    return fits;
}

/* Returns true if the entry is at `path`. In a resumed transfer, it may also be outdated. */
static bool is_acceptable(const struct gn_target *t, const struct gn_contents_entry *e, const char *path)
{
    struct gn_id earlier, found;
    struct stat st;
    if (t->is_resumed && is_in_journal(t, e))
        return true; /* The download verifies the file. */
    if (lstat(path, &st) != 0)
        return t->is_resumed && errno == ENOTDIR;
    if (S_ISDIR(st.st_mode))
        return e->is_folder || (t->is_resumed && t->link->folder);
    const bool was_received = t->is_resumed && find_in_journal(&earlier, t, e->path);
    const bool may_be_equal = e->is_link ? S_ISLNK(st.st_mode) : (uint64_t)st.st_size == e->size;
    if ((!was_received && !may_be_equal) || !identify(&found, t, path))
        return false;
    return gn_id_eq(&found, &e->id) || (was_received && gn_id_eq(&found, &earlier));
}

int gn_target_check(struct gn_target *t, char conflict[GN_CONTENTS_PATH_MAX], bool is_related)
{
    struct stat st;
    conflict[0] = '\0';
    if (t->is_checked || lstat(t->path, &st) != 0)
        return GN_EXIT_DONE;
    t->is_checked = true;
    t->is_resumed = gn_resume_has(t->resume, t->link); /* An earlier release leaves a marker instead of a journal. */
    if (t->is_resumed)
        return GN_EXIT_DONE;
    gn_contents_path(conflict, t->path, "");
    if (t->link->folder ? !S_ISDIR(st.st_mode) : !S_ISREG(st.st_mode))
        return GN_EXIT_DONE;
    t->is_resumed = t->journal && (is_related || has_at_most(&(struct entry_counts){0}, AT_FDCWD, t->path));
    size_t missing = 0;
    struct entry_counts present = {0};
    int code = gn_contents_load(&t->listing, t->temp, t->link);
    for (size_t i = 0; !code && i < t->listing.len; i++) {
        const struct gn_contents_entry *e = &t->listing.entries[i];
        gn_contents_path(conflict, t->path, e->path);
        const bool is_missing = lstat(conflict, &st) != 0 && errno == ENOENT;
        const bool accepted = is_missing || is_acceptable(t, e, conflict);
        missing += is_missing;
        present.files += !is_missing && !e->is_folder && !e->is_link;
        present.links += !is_missing && e->is_link;
        code = gn_temp_node_yield(t->temp);
        if (!accepted && !t->is_resumed)
            gn_contents_path(conflict, t->path, "");
        if (!accepted)
            return code;
    }
    conflict[0] = '\0';
    t->is_complete = !t->is_resumed && missing == 0;
    if (!t->is_resumed && missing > 0 && !has_at_most(&present, AT_FDCWD, t->path))
        gn_contents_path(conflict, t->path, "");
    return code;
}

/* ---- starting a download ---- */

/* Deletes the empty folder `path` and its empty parents, but not the item's own folder. Truncates `path`. */
static void remove_empty_folders(const struct gn_target *t, char *path)
{
    for (bool removed = true; removed && strlen(path) > strlen(t->path); *strrchr(path, '/') = '\0') {
        const int folder = open_parent(t, path);
        removed = folder >= 0 && (unlinkat(folder, gn_blob_folder_name(path), AT_REMOVEDIR) == 0 || errno == ENOENT);
        if (folder >= 0)
            (void)close(folder);
    }
}

static void remove_entry(const struct gn_target *t, const char *coded, const struct gn_id *id)
{
    char path[GN_CONTENTS_PATH_MAX];
    struct gn_id found;
    gn_files_forget_part(t->temp->node->files, id);
    gn_contents_path(path, t->path, coded);
    const int folder = t->is_resumed ? open_parent(t, path) : -1;
    if (folder < 0)
        return;
    if (identify(&found, t, path) && gn_id_eq(&found, id))
        (void)unlinkat(folder, gn_blob_folder_name(path), 0);
    (void)close(folder);
    remove_empty_folders(t, path);
}

int gn_target_remove_outdated(struct gn_target *t)
{
    json_t *outdated = t->journal ? json_copy(t->journal) : NULL;
    int code = GN_EXIT_DONE;
    for (size_t i = 0; outdated && i < t->listing.len; i++)
        if (is_in_journal(t, &t->listing.entries[i]))
            (void)json_object_del(outdated, t->listing.entries[i].path);
    for (void *at = json_object_iter(outdated); !code && at; at = json_object_iter_next(outdated, at)) {
        const char *coded = json_object_iter_key(at);
        struct gn_id id;
        if ((!*coded || gn_name_path_ok(gn_slice_str(coded))) && find_in_journal(&id, t, coded))
            remove_entry(t, coded, &id);
        code = gn_temp_node_yield(t->temp);
    }
    json_decref(outdated);
    return code;
}

int gn_target_begin(struct gn_target *t)
{
    char path[GN_CONTENTS_PATH_MAX], id[GN_ID_TEXT_LEN + 1U];
    struct stat st;
    int code = gn_contents_load(&t->listing, t->temp, t->link);
    json_t *journal = code ? NULL : json_object();
    for (size_t i = 0; journal && !code && i < t->listing.len; i++) {
        const struct gn_contents_entry *e = &t->listing.entries[i];
        gn_contents_path(path, t->path, e->path);
        gn_id_print(id, &e->id);
        /* A file that the user has put there is left out, so that no later attempt deletes it. */
        if (!t->is_checked || is_in_journal(t, e) || lstat(path, &st) != 0)
            (void)json_object_set_new(journal, e->path, json_string(id));
        code = gn_temp_node_yield(t->temp);
    }
    if (!code)
        gn_resume_save_journal(t->resume, t->link, journal);
    json_decref(journal);
    return code;
}

static bool make_executable(const struct gn_target *t, const char *path)
{
    const int folder = open_parent(t, path);
    if (folder < 0)
        return false;
    const int fd = openat(folder, gn_blob_folder_name(path), O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW);
    (void)close(folder);
    if (fd < 0)
        return false;
    const bool done = gn_place_make_executable(fd);
    (void)close(fd);
    return done;
}

bool gn_target_make_executable(const struct gn_target *t)
{
    char path[GN_CONTENTS_PATH_MAX];
    bool all = true;
    for (size_t i = 0; t->is_checked && i < t->listing.len; i++) {
        gn_contents_path(path, t->path, t->listing.entries[i].path);
        all = (!t->listing.entries[i].is_executable || make_executable(t, path)) && all;
    }
    return all;
}

void gn_target_finish(const struct gn_target *t)
{
    gn_resume_mark(t->resume, t->link, false);
    gn_resume_save_journal(t->resume, t->link, NULL);
}

void gn_target_fini(struct gn_target *t)
{
    gn_contents_fini(&t->listing);
    json_decref(t->journal);
}
