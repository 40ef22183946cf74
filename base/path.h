/* base/path.h - compares paths as text, and holds the naming rules for received files. */
#ifndef GN_BASE_PATH_H
#define GN_BASE_PATH_H

#include "base/name.h"

/* A file that is still being received is called a part file. Its name starts with a dot and ends with this suffix. */
#define GN_PATH_PART_SUFFIX ".ghostnet-part"

/* Returns the rest of `path` after `folder` and a slash, an empty string if both are equal, or NULL if `path` is
 * outside `folder`. `folder` has no final slash. */
const char *gn_path_below(const char *folder, const char *path);
/* Returns true if `path` names a part file. Such a file is never shared or synced. */
bool gn_path_is_part(const char *path);
/* Replaces the leading dot in a name that a sender has chosen, because programs obey ~/.ssh and ~/.bash_profile. */
void gn_path_unhide(char *name);
/* Returns the end of `name` that gives the file's type, such as ".txt" or ".tar.gz", or an empty string. */
const char *gn_path_extension(const char *name);
/* Copies the valid UTF-8 `name`, and inserts " (NUMBER)" before its extension if `number` is above 1. A name that would
 * become too long is shortened before the extension. */
void gn_path_number(char out[GN_NAME_COMPONENT_MAX + 1U], const char *name, uint32_t number, bool is_folder);

#endif
