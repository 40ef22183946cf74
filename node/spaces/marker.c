/* node/spaces/marker.c - writes and checks the marker of a used store. */
#include "node/spaces/marker.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_owned.h"
#include "storage/spaces/os_space_log.h"

#define SUFFIX ".used"

static bool may_have_file(const char *folder, const char *name)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    return access(path, F_OK) == 0 || errno != ENOENT;
}

bool gn_spaces_marker_has_store(const char *folder)
{
    return may_have_file(folder, "data.mdb") || may_have_file(folder, GN_SPACE_LOG_FILE);
}

enum gn_err gn_spaces_marker_check(char why[GN_WHY_MAX], const char *folder)
{
    char marker[PATH_MAX];
    struct stat st;
    (void)snprintf(marker, sizeof marker, "%s" SUFFIX, folder);
    if (access(marker, F_OK) != 0 || lstat(folder, &st) != 0 || may_have_file(folder, "data.mdb"))
        return GN_OK;
    (void)snprintf(why, GN_WHY_MAX,
                   "the database %.150s/data.mdb is missing, although this node has used it. Mount its disk, or "
                   "restore a backup into an empty folder. To continue without this node's spaces and synced folders, "
                   "delete %.155s",
                   folder, marker);
    return GN_E_IO;
}

void gn_spaces_marker_warn(const struct gn_log *log, const char *folder)
{
    char file[PATH_MAX];
    struct stat st;
    (void)snprintf(file, sizeof file, "%s/data.mdb", folder);
    if (lstat(folder, &st) == 0 && !may_have_file(folder, "data.mdb"))
        GN_LOG(log, GN_LOG_WARN, "spaces.store.missing", GN_F_STR("path", file));
}

void gn_spaces_marker_set(const char *folder, bool is_used)
{
    static const char text[] = "The node refuses to start if its database of spaces is missing and this file exists.\n";
    char marker[PATH_MAX];
    (void)snprintf(marker, sizeof marker, "%s" SUFFIX, folder);
    if (!is_used)
        (void)unlink(marker);
    else if (access(marker, F_OK) != 0)
        (void)!gn_os_owned_write(marker, text, sizeof text - 1U, GN_OWNED_SECRET);
}
