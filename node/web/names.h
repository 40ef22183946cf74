/* node/web/names.h - file names that Windows accepts, and numbers that distinguish equal names. */
#ifndef GN_NODE_WEB_NAMES_H
#define GN_NODE_WEB_NAMES_H

#include <locale.h>

#include "base/map.h"
#include "base/path.h"

#define GN_WEB_NAME_MAX (GN_NAME_COMPONENT_MAX + 1U)
/* Buffer size for a converted path. Each of its 129 components may grow by a number. */
#define GN_WEB_PATH_MAX 8192U

/* Converts the paths of an archive, so that every file can be unpacked on Windows and none replaces another. */
struct gn_web_names {
    struct gn_map taken; /* Maps the hash of each converted path in upper case to the last number that was tried. */
    locale_t unicode;    /* (locale_t)0 if the C library knows the case of ASCII letters only. */
    char given[GN_WEB_PATH_MAX];
    char converted[GN_WEB_PATH_MAX]; /* The result of the last conversion. */
    /* The last conversion has replaced characters, or has added a number. The folders that it shares with the previous
     * path do not count. */
    bool is_altered, is_numbered;
};

void gn_web_names_init(struct gn_web_names *n);
void gn_web_names_fini(struct gn_web_names *n);
/* Converts the relative `path` into n->converted. The paths inside each folder must be passed consecutively. If
 * `is_new_root` is true, the first component is a different folder than the previous path's, even if its name is equal.
 * Returns GN_E_LIMIT if the result is too long, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_web_names_convert(struct gn_web_names *n, const char *path, bool is_folder,
                                               bool is_new_root);

#endif
