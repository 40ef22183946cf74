/* node/files/upkeep/damage.h - the stored list of files that a check found damaged.
 *
 * The catalog stops pointing at a damaged file, because it serves the content from another copy or not at all. This
 * list keeps the file's index entry, so that the next check reads the file again and a later repair finds it. All
 * functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_UPKEEP_DAMAGE_H
#define GN_NODE_FILES_UPKEEP_DAMAGE_H

#include "node/files/env.h"

/* A list of the index entries of damaged files. A zeroed struct is an empty list. */
struct gn_files_damage {
    uint8_t *bytes;
    size_t len;
    size_t at; /* Offset of the entry that gn_files_damage_next returns next. */
};

/* Fills `out` with the stored list. A missing or unreadable list is treated as empty. */
void gn_files_damage_load(struct gn_files_damage *out, const struct gn_files_env *env);
/* Fills `out` with the next entry. Returns false at the end of the list. */
bool gn_files_damage_next(struct gn_files_damage *list, struct gn_blob_entry *out);
/* Appends a copy of `entry`. Returns GN_E_FULL if the list would exceed GN_STORE_META_MAX bytes. Returns
 * GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_files_damage_add(struct gn_files_damage *list, const struct gn_files_env *env,
                                              const struct gn_blob_entry *entry);
/* Replaces the stored list. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_damage_save(const struct gn_files_damage *list, const struct gn_files_env *env);
/* Frees the entries. The list is empty afterwards. */
void gn_files_damage_fini(struct gn_files_damage *list, const struct gn_files_env *env);

#endif
