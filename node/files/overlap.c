/* node/files/overlap.c - compares a directory with the node's secret files and restricted shares. */
#include "node/files/overlap.h"

#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "node/files/files.h"
#include "node/system/own_files.h"

static void append_warning(char *out, size_t cap, const char *subject, const char *path, const char *predicate)
{
    char shown[160];
    const size_t len = strlen(out);
    if (gn_name_escape(shown, sizeof shown, gn_slice_str(path), true))
        (void)snprintf(shown, sizeof shown, "in this directory");
    (void)snprintf(out + len, cap - len, "%s%s %s %s", len > 0 ? ", and " : "", subject, shown, predicate);
}

void gn_files_overlap_warn(struct gn_files *f, char *out, size_t cap, const char *data_folder, const char *root)
{
    char secret[PATH_MAX];
    const char *restricted = gn_files_find_restricted(f, root);
    out[0] = '\0';
    if (gn_own_files_find_secret(secret, data_folder, root))
        append_warning(out, cap, "the node's secret file", secret, "is not synced");
    if (restricted)
        append_warning(out, cap, "the share", restricted,
                       "is restricted to named peers, but all members of the folder can read its synced files");
}
