/* node/files/fetch/bases.h - finds the local files to which the records of a patch apply.
 *
 * A record names no path. Its base is an older version of its entry (reuse.h), or a renamed file that the catalog knows
 * and that is inside the target or the folder to reuse.
 * The base of a folder's manifest is the manifest of a listed folder.
 * A patch can test any byte of its base. It is therefore applied only to files that may be searched.
 *
 * The set is reference-counted, because the jobs of a file may outlive their transfer. Unless a comment allows worker
 * threads, a function must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_FETCH_BASES_H
#define GN_NODE_FILES_FETCH_BASES_H

#include "node/files/catalog/catalog.h"
#include "node/files/fetch/os_patch.h"
#include "node/files/fetch/os_verified.h"
#include "node/files/selection.h"

/* The download that a patch may shorten. All pointers are borrowed. */
struct gn_files_update {
    const struct gn_file_link *link;
    const struct gn_files_selection *selection; /* The entries of a folder, or NULL for a single file or a manifest. */
    uint64_t length;                            /* The length of a single file or of a manifest. */
    bool is_manifest; /* The download still lacks its folder's manifest, so only that record counts. */
    const char *target;
    bool reuses_target; /* The files at the target will be replaced, and may be read. */
    const char *reuse;  /* The path that the user has named for reuse, or NULL. */
    struct gn_verified *verified;
    uint64_t verified_target; /* See struct gn_os_part. */
};

struct gn_files_bases;

/* A file that the patch rebuilds. The struct is valid while its set has a reference. */
struct gn_files_base {
    struct gn_files_bases *all;
    struct gn_os_patch patch;
    bool is_ready; /* No more of the file's pieces will arrive. The owner of the set changes this field. */
};

/* Returns true if the download has any older file that a patch could use. */
bool gn_files_bases_may_exist(const struct gn_files_update *update);

/* Creates an empty set with one reference. Takes `patch_fd`, also on failure. Returns NULL if memory has run out. */
struct gn_files_bases *gn_files_bases_new(const struct gn_files_env *env, int patch_fd);
void gn_files_bases_hold(struct gn_files_bases *all);
/* Frees the set with its last reference. NULL is ignored. */
void gn_files_bases_release(struct gn_files_bases *all);

/* Reads and validates the index on a worker thread. `arrived` is the number of leading bytes of the patch that may be
 * read. Returns GN_E_AGAIN and sets *needed if the index is longer. Other errors are those of gn_patch_index_open. */
GN_MUST_CHECK enum gn_err gn_files_bases_read(struct gn_files_bases *all, size_t *needed, const struct gn_id *version,
                                              uint64_t patch_length, uint64_t arrived);
/* Selects the records that concern the download and obey the privacy rules. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_files_bases_select(struct gn_files_bases *all, struct gn_files_catalog *catalog,
                                                const struct gn_files_update *update);
/* Keeps only the selected records whose base exists and whose result does not. Call this function on a worker thread.
 */
void gn_files_bases_locate(struct gn_files_bases *all);
/* Makes gn_files_bases_locate return soon. */
void gn_files_bases_cancel(struct gn_files_bases *all);

/* The remaining functions may be called after gn_files_bases_locate. The files are sorted by their entries. */
size_t gn_files_bases_len(const struct gn_files_bases *all);
/* Returns the end of the manifest's pieces if the files need all other pieces, and otherwise 0. The node can pass only
 * a complete patch on, so those pieces are then worth their bytes. */
uint64_t gn_files_bases_spare_end(const struct gn_files_bases *all);
struct gn_files_base *gn_files_bases_at(struct gn_files_bases *all, size_t index);
/* Returns the file with this new content, or NULL. */
struct gn_files_base *gn_files_bases_find(struct gn_files_bases *all, const struct gn_id *id);

#endif
