/* node/files/fetch/target.c - chooses the name and the path of a download. */
#include "node/files/fetch/target.h"

#include <stdio.h>
#include <string.h>

#include "base/path.h"
#include "node/files/fetch/os_part.h"

/* Returns true for "DIR/" and "DIR/.", which mean that the content is placed inside DIR under its own name. */
static bool is_for_inside(const char *path)
{
    size_t len = strlen(path);
    return len == 0 || path[len - 1U] == '/' || (len >= 2U && strcmp(path + len - 2U, "/.") == 0);
}

void gn_files_target_name(struct gn_file_link *link, const char *path)
{
    const char *slash = path ? strrchr(path, '/') : NULL;
    char id[GN_ID_TEXT_LEN + 1U];
    if (link->name[0])
        return;
    if (slash && !is_for_inside(path)) {
        gn_name_sanitize(link->name, gn_slice_str(slash + 1));
        return;
    }
    gn_id_print(id, &link->root);
    (void)snprintf(link->name, sizeof link->name, "ghost-%.16s", id);
}

void gn_files_target_unhide(struct gn_file_link *link, const char *folder)
{
    const bool is_hidden = link->file_name[0] == '.' || link->name[0] == '.';
    const bool is_reserved = gn_path_is_part(link->file_name) || gn_path_is_part(link->name);
    if (is_hidden && (link->folder || is_reserved || gn_os_part_is_home(folder))) {
        gn_path_unhide(link->file_name);
        gn_path_unhide(link->name);
    }
}

enum gn_err gn_files_target_choose(char out[GN_BLOB_PATH_MAX + 1U], struct gn_file_link *link, const char *path)
{
    size_t len = strlen(path);
    bool inside = is_for_inside(path) || (!link->folder && gn_os_part_is_folder(path));
    if (len >= 2U && strcmp(path + len - 2U, "/.") == 0)
        len--;
    while (len > 0 && path[len - 1U] == '/')
        len--;
    const char *name = link->file_name[0] ? link->file_name : link->name;
    if (inside)
        gn_files_target_unhide(link, path);
    const int n =
        snprintf(out, GN_BLOB_PATH_MAX + 1U, "%.*s%s%s", (int)len, path, inside ? "/" : "", inside ? name : "");
    return n < 0 || (size_t)n > GN_BLOB_PATH_MAX || out[0] != '/' ? GN_E_INVALID : GN_OK;
}

bool gn_files_target_shows_file(const struct gn_file_link *link)
{
    return link->name[0] && !link->folder;
}

bool gn_files_target_has_name(const struct gn_file_link *link, const char *target)
{
    return strcmp(strrchr(target, '/') + 1, link->file_name[0] ? link->file_name : link->name) == 0;
}
