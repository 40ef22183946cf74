/* node/files/resolve.c - replaces each symbolic link in a path with its target. */
#include "node/files/resolve.h"

#include <stdio.h>
#include <string.h>

#define STEPS_MAX 256U /* Maximum number of names that are looked up to resolve one link. */

static size_t parent_end(const char *path, size_t end)
{
    while (path[--end] != '/')
        continue;
    return end;
}

/* Replaces the link whose name ends at path[*end] with its target, and sets *end to the length of the part that is
 * resolved. A slash precedes each name in `path`. Returns false if the target is not acceptable. */
static bool substitute_link(char path[GN_FILES_RESOLVED_MAX], size_t *end, struct gn_slice target)
{
    char text[GN_FILES_RESOLVED_MAX], *rest = NULL;
    const int n = snprintf(text, sizeof text, "%.*s%s", (int)target.len, (const char *)target.data, path + *end);
    if ((size_t)n >= sizeof text || text[0] == '/')
        return false;
    size_t len = *end = parent_end(path, *end);
    for (const char *name = strtok_r(text, "/", &rest); name; name = strtok_r(NULL, "/", &rest)) {
        const bool ascends = strcmp(name, "..") == 0;
        if (ascends ? len == 0 || len > *end : len + 1U + strlen(name) >= GN_FILES_RESOLVED_MAX)
            return false;
        if (ascends)
            len = *end = parent_end(path, len);
        else if (strcmp(name, ".") != 0)
            len += (size_t)snprintf(path + len, GN_FILES_RESOLVED_MAX - len, "/%s", name);
    }
    path[len] = '\0';
    return true;
}

bool gn_files_resolve_link(char out[GN_FILES_RESOLVED_MAX], const char *path, struct gn_slice target,
                           gn_files_link_fn read_link, void *data)
{
    size_t end = (size_t)snprintf(out, GN_FILES_RESOLVED_MAX, "/%s", path);
    for (unsigned step = 0; step < STEPS_MAX; step++) {
        if (target.len > 0 && !substitute_link(out, &end, target))
            return false;
        if (out[end] == '\0') {
            memmove(out, out + 1, end); /* This call removes the first slash. */
            return true;
        }
        end += 1U + strcspn(out + end + 1U, "/");
        target = read_link(data, gn_slice_of(out + 1, end - 1U));
    }
    return false;
}
