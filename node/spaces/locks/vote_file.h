/* node/spaces/locks/vote_file.h - stores a voter's record so that no copy of the file is valid.
 *
 *   format 1 u8 | inode u64 | birth time in nanoseconds u64 | record | BLAKE2b-256 of the preceding bytes
 *
 * A voter that returned to an older record would break its promises. Backups therefore omit the file, and the file
 * names its own inode and birth time. The functions block.
 */
#ifndef GN_NODE_SPACES_LOCKS_VOTE_FILE_H
#define GN_NODE_SPACES_LOCKS_VOTE_FILE_H

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"

/* Replaces the file atomically and durably. Returns the errors of base/os_replace.h. */
GN_MUST_CHECK enum gn_err gn_vote_file_write(const char *path, struct gn_slice record);
/* Points `*record` into `*buffer`, which the caller frees with gn_alloc_free, also after an error. Returns GN_E_STALE
 * for a copy, GN_E_VERSION for an unknown format, GN_E_CORRUPT, or the errors of gn_os_file_read. */
GN_MUST_CHECK enum gn_err gn_vote_file_read(const struct gn_alloc *alloc, uint8_t **buffer, struct gn_slice *record,
                                            const char *path);

#endif
