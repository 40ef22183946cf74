/* node/backup/os_saved.c - lists a data folder, and compares its names with the layout. */
#include "node/backup/os_saved.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>

#include "node/system/os_datadir.h"

struct saved_listing {
    const char *folder;
    gn_saved_fn fn;
    void *data;
};

/* Calls `visit` with the relative path of each entry of the subfolder `parent`, which is empty for the top. */
static enum gn_err list_subfolder(const struct saved_listing *l, const char *parent,
                                  enum gn_err (*visit)(const struct saved_listing *l, const char *path))
{
    char path[PATH_MAX];
    enum gn_err err = gn_datadir_join(path, l->folder, parent);
    DIR *dir = err ? NULL : opendir(path);
    if (!dir)
        return err || errno == ENOENT || errno == ENOTDIR ? err : gn_err_from_errno(errno);
    while (!err) {
        errno = 0;
        const struct dirent *e = readdir(dir);
        if (!e) {
            err = errno ? gn_err_from_errno(errno) : GN_OK;
            break;
        }
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
            continue;
        err = gn_datadir_join(path, parent, e->d_name);
        if (!err)
            err = visit(l, *parent ? path : e->d_name);
    }
    (void)closedir(dir);
    return err;
}

static enum gn_err visit_saved_file(const struct saved_listing *l, const char *path)
{
    const struct gn_layout_entry *entry = gn_layout_saved(path);
    return entry ? l->fn(l->data, path, entry) : GN_OK;
}

static enum gn_err visit_saved_folder(const struct saved_listing *l, const char *path)
{
    return list_subfolder(l, path, visit_saved_file);
}

static enum gn_err visit_top_name(const struct saved_listing *l, const char *name)
{
    const struct gn_layout_entry *entry = gn_layout_find(name);
    if (entry && entry->is_disposable)
        return GN_OK;
    if (!entry || entry->kind == GN_LAYOUT_FILE)
        return l->fn(l->data, name, entry);
    return list_subfolder(l, name, entry->kind == GN_LAYOUT_DATABASES ? visit_saved_folder : visit_saved_file);
}

enum gn_err gn_saved_each(const char *folder, gn_saved_fn fn, void *data)
{
    return list_subfolder(&(struct saved_listing){.folder = folder, .fn = fn, .data = data}, "", visit_top_name);
}

bool gn_saved_is_database(const struct gn_layout_entry *entry)
{
    return entry && (entry->kind == GN_LAYOUT_DATABASE || entry->kind == GN_LAYOUT_DATABASES);
}
