/* node/files/share/pairs.h - chooses the base of each changed file in a folder.
 *
 * An old file at the same path is the base. An added file gets the most similar of the old contents that the new
 * version lacks, so those files must be read. If none is similar, a path that differs only in its digits is tried.
 * Any thread may call this module, but only one thread at a time.
 */
#ifndef GN_NODE_FILES_SHARE_PAIRS_H
#define GN_NODE_FILES_SHARE_PAIRS_H

#include "base/id.h"
#include "node/files/env.h"
#include "node/files/share/exclude.h"
#include "overlay/files/manifest.h"

/* A changed file and its base. */
struct gn_diff_pair {
    uint32_t entry; /* The file's index in the new manifest, or GN_PATCH_MANIFEST. */
    struct gn_id id, base;
    uint64_t length, base_length;
    struct gn_slice path, base_path; /* These slices point into the manifests, and are empty unless the paths differ. */
    bool is_guess;                   /* Only the paths resemble each other. */
    bool has_piece;                  /* The writer of the patch sets this field when it uses the base. */
};

/* One version of a folder. All pointers are borrowed. */
struct gn_diff_version {
    struct gn_id id;
    struct gn_manifest manifest;
    const char *private_files;        /* The older version's private files (overlay/files/private.h). */
    struct gn_files_exclude *exclude; /* The files of the older version that must not become bases, or NULL. */
};

/* A file that the search for bases reads. */
struct gn_pairs_file {
    struct gn_id id;
    uint64_t length;
    struct gn_slice path;
    uint32_t entry;
    bool is_old;
};

struct gn_files_pairs;

/* Pairs the equal paths, and lists the files to read. Borrows the manifests' bytes. Returns GN_E_NO_MEMORY on failure.
 * The caller frees *out even then. */
GN_MUST_CHECK enum gn_err gn_files_pairs_new(struct gn_files_pairs **out, const struct gn_files_env *env,
                                             const struct gn_diff_version *version,
                                             const struct gn_diff_version *older);
void gn_files_pairs_free(struct gn_files_pairs *p);
/* Returns the file that is read after `ahead` further reads, or NULL if there are fewer files. */
const struct gn_pairs_file *gn_files_pairs_peek(const struct gn_files_pairs *p, size_t ahead);
/* Reads the next file through its index entry, and blocks. Skips the file if `entry` is NULL or cannot be read. Returns
 * GN_E_NO_MEMORY or GN_E_DESCRIPTORS on failure. */
GN_MUST_CHECK enum gn_err gn_files_pairs_read(struct gn_files_pairs *p, const struct gn_blob_entry *entry);
/* Gives the pairs after the last read, in the order of an index. A content is paired only once, and pairs that do not
 * fit into an index are omitted. */
struct gn_diff_pair *gn_files_pairs_take(struct gn_files_pairs *p, size_t *len);

#endif
