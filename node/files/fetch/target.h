/* node/files/fetch/target.h - the name and the path of a download. */
#ifndef GN_NODE_FILES_FETCH_TARGET_H
#define GN_NODE_FILES_FETCH_TARGET_H

#include "overlay/files/link.h"
#include "storage/blob/blob_entry.h"

/* Gives a link without a name the last component of `path`, which may be NULL, or else a name from its id. */
void gn_files_target_name(struct gn_file_link *link, const char *path);
/* Applies gn_path_unhide to the name under which `link` arrives in `folder`. A hidden file such as .env keeps its name
 * unless `folder` is a home folder, or the name could be mistaken for a part file or a download's marker. */
void gn_files_target_unhide(struct gn_file_link *link, const char *folder);
/* Writes the path of the result. A file that is fetched into an existing folder is named by the link and
 * gn_files_target_unhide. A folder becomes the path itself, unless the path ends in a slash. Returns GN_E_INVALID if
 * the result is relative or too long. */
GN_MUST_CHECK enum gn_err gn_files_target_choose(char out[GN_BLOB_PATH_MAX + 1U], struct gn_file_link *link,
                                                 const char *path);
/* Returns true if the link has a name, but does not say that it names a folder. The labels may be false or cut off. */
bool gn_files_target_shows_file(const struct gn_file_link *link);
/* Returns true if the last component of the absolute path `target` is the link's name. */
bool gn_files_target_has_name(const struct gn_file_link *link, const char *target);

#endif
