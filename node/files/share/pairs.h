/* node/files/share/pairs.h - chooses the base of each changed file in a folder. Any thread may call this module. */
#ifndef GN_NODE_FILES_SHARE_PAIRS_H
#define GN_NODE_FILES_SHARE_PAIRS_H

#include "base/id.h"
#include "node/files/share/exclude.h"
#include "overlay/files/manifest.h"

/* A changed file and its base. */
struct gn_diff_pair {
    uint32_t entry; /* The file's index in the new manifest. */
    struct gn_id id, base;
    uint64_t length, base_length;
    struct gn_slice path, base_path; /* These slices point into the manifests, and are empty unless the paths differ. */
    bool has_piece;                  /* The writer of the patch sets this field when it uses the base. */
};

/* One version of a folder. All pointers are borrowed. */
struct gn_diff_version {
    struct gn_manifest manifest;
    const char *private_files;        /* See overlay/files/private.h. */
    struct gn_files_exclude *exclude; /* The files of the older version that must not become bases, or NULL. */
};

/* Pairs the non-empty files that have equal paths and different contents. An added file with new content is paired with
 * a removed file of a similar path (overlay/files/rename.h), unless either file is private. A content is paired only
 * once, a removed file is paired only a few times, and pairs that do not fit into an index are omitted. The pairs are
 * sorted by their entries. The caller must free *out, even after GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_files_pairs_find(const struct gn_alloc *alloc, struct gn_diff_pair **out, size_t *len,
                                              const struct gn_diff_version *version,
                                              const struct gn_diff_version *older);

#endif
