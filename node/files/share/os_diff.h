/* node/files/share/os_diff.h - compares two versions, and writes their patch (overlay/files/patch.h).
 *
 * All functions except gn_os_diff_new block. Any thread may call them, but only one thread at a time. The memory is
 * limited to the index, the samples of one base, and the buffers for one piece.
 */
#ifndef GN_NODE_FILES_SHARE_OS_DIFF_H
#define GN_NODE_FILES_SHARE_OS_DIFF_H

#include "node/files/env.h"
#include "node/files/share/pairs.h"

struct gn_diff;

/* Creates a writer for the patch that leads to `version`. Borrows `pairs`. Returns NULL if memory has run out. */
struct gn_diff *gn_os_diff_new(const struct gn_files_env *env, const struct gn_id *version, struct gn_diff_pair *pairs,
                               size_t len);
/* Returns the index of the pair that the next step works on, or the number of pairs at the end. */
size_t gn_os_diff_position(const struct gn_diff *d);
/* Returns the number of bytes of the new files that have been compared. */
uint64_t gn_os_diff_bytes(const struct gn_diff *d);
/* Returns the number of pairs that were skipped because their base has changed or cannot be read. */
size_t gn_os_diff_missing(const struct gn_diff *d);
/* Returns true if the next step only reads more of a large base, and writes no piece. */
bool gn_os_diff_is_sampling(const struct gn_diff *d);
/* Writes the piece for the next group of the current pair, whose index entries are `file` and `base`. Skips the pair if
 * one of its files cannot be read. Returns GN_E_NO_MEMORY, or an error of writing to the data folder. */
GN_MUST_CHECK enum gn_err gn_os_diff_step(struct gn_diff *d, const struct gn_blob_entry *file,
                                          const struct gn_blob_entry *base);
/* Stores the patch durably in the data folder, and fills `out`. Sets out->length to 0 instead if the patch has no
 * piece, or is longer than `length_max`. */
GN_MUST_CHECK enum gn_err gn_os_diff_finish(struct gn_diff *d, struct gn_blob_entry *out, uint64_t length_max);
/* Frees the writer, and deletes an unfinished patch. NULL is ignored. */
void gn_os_diff_free(struct gn_diff *d);

#endif
