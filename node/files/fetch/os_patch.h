/* node/files/fetch/os_patch.h - rebuilds the groups of a download from their pieces (overlay/files/patch.h).
 *
 * A group is stored only after its proof has shown that it belongs to the file. Any thread may call the functions.
 */
#ifndef GN_NODE_FILES_FETCH_OS_PATCH_H
#define GN_NODE_FILES_FETCH_OS_PATCH_H

#include <stdatomic.h>

#include "node/files/fetch/reuse.h"
#include "overlay/files/patch.h"

/* The pieces for one file, and their base. */
struct gn_os_patch {
    int fd; /* A borrowed descriptor of the patch, which may be incomplete. */
    struct gn_patch_record record;
    struct gn_files_older base; /* Its `id` is the source of the keys. */
};

/* Decodes a frame into exactly `len` bytes. Returns GN_E_MALFORMED or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_os_patch_decode(uint8_t *out, size_t len, struct gn_slice frame, struct gn_slice window);
/* Stores the groups that `part` lacks, with at most 20 MiB of memory. Stops at the first error, or once *stop is true.
 * Returns GN_E_CHANGED if the base has changed, and GN_E_MALFORMED or GN_E_AUTH for a wrong or missing piece. An error
 * only leaves more to download. */
GN_MUST_CHECK enum gn_err gn_os_patch_apply(const struct gn_os_patch *patch, struct gn_blob_part *part,
                                            const struct gn_blob_dir *dir, const atomic_bool *stop);

#endif
