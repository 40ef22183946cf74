/* node/files/catalog/relocate.h - detects shared files that were modified, moved or deleted, and finds other copies.
 *
 * A file whose size, time or inode has changed is suspect. Its content is searched for at its old path, at the other
 * paths where the user has shared it, and in every shared folder that lists the content. The announcement is withdrawn
 * only if no copy is found. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_CATALOG_RELOCATE_H
#define GN_NODE_FILES_CATALOG_RELOCATE_H

#include "node/files/catalog/catalog.h"

struct gn_files_relocator;

GN_MUST_CHECK enum gn_err gn_files_relocator_new(struct gn_files_relocator **out, const struct gn_files_env *env,
                                                 struct gn_files_catalog *catalog);
void gn_files_relocator_free(struct gn_files_relocator *r);
/* Returns true while a worker thread is checking or searching for files. */
bool gn_files_relocator_is_busy(const struct gn_files_relocator *r);

/* Starts a search for the item's content, unless one is running. Returns GN_E_FULL during the search, and GN_E_CHANGED
 * if the last search found no copy. */
enum gn_err gn_files_relocate_suspect(struct gn_files_relocator *r, struct gn_files_item *item);
/* Marks the item's copy in the data folder for deletion. It is deleted if the next search finds the file in one of
 * the user's folders. If the search finds nothing, the item is removed, unless `needed` is set. */
void gn_files_relocate_spare(struct gn_files_relocator *r, struct gn_files_item *item, bool needed);
/* Changes the item's path to the user's own copy, item->copy. The copy in the data folder is deleted once the user's
 * file has been verified. */
void gn_files_relocate_to_copy(struct gn_files_relocator *r, struct gn_files_item *item);
/* Searches the shared folders for missing files, and counts the changed files of each folder. Does nothing if no
 * file has changed its state since the last search. */
void gn_files_relocate_search(struct gn_files_relocator *r);

/* Counts the changed files of each folder again, after a download has restored some files. */
void gn_files_relocate_recount(struct gn_files_relocator *r);

/* Starts to compare every file's size, time and inode with its index entry. */
void gn_files_recheck_start(struct gn_files_relocator *r);
/* Returns true if all files were checked for changes so recently that listing them need not start another check. */
bool gn_files_recheck_is_fresh(const struct gn_files_relocator *r);
/* Returns the delay before lost files are checked again, in case their disk has been mounted. Returns 0 if no file
 * is lost. */
gn_time_us gn_files_recheck_delay(const struct gn_files_relocator *r);

#endif
