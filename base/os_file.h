/* base/os_file.h - reads and atomically replaces small files, and creates folders.
 *
 * All functions block and are thread-safe. System errors are converted with gn_err_from_errno, for example to
 * GN_E_NOT_FOUND, GN_E_PERMISSION, GN_E_NO_SPACE, GN_E_DESCRIPTORS or GN_E_IO.
 */
#ifndef GN_BASE_OS_FILE_H
#define GN_BASE_OS_FILE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/alloc.h"
#include "base/err.h"

#define GN_OS_FILE_WHY_MAX 160U

/* Reads the entire file at `path` into a new buffer `*data`, which the caller frees with gn_alloc_free. The contents
 * are followed by a NUL that `*len` does not count. Returns GN_E_LIMIT if the file is longer than `max_len`, and
 * GN_E_INVALID if it is not a regular file. It can also return GN_E_NO_MEMORY. After an error, `*data` is NULL and
 * `*len` is 0. */
GN_MUST_CHECK enum gn_err gn_os_file_read(const struct gn_alloc *alloc, uint8_t **data, size_t *len, const char *path,
                                          size_t max_len);
/* Works like gn_os_file_read, and decodes the file with gn_plain_lines. `max_len` applies to the decoded text. Returns
 * GN_E_MALFORMED if the file is not text. After any error, `why` has a message without the path. */
GN_MUST_CHECK enum gn_err gn_os_file_read_text(const struct gn_alloc *alloc, uint8_t **data, size_t *len,
                                               char why[GN_OS_FILE_WHY_MAX], const char *path, size_t max_len);
/* Works like gn_os_file_read_text, for PEM and for tickets, which people paste from pages and mails. Also applies
 * gn_plain_simplify. */
GN_MUST_CHECK enum gn_err gn_os_file_read_pasted(const struct gn_alloc *alloc, uint8_t **data, size_t *len,
                                                 char why[GN_OS_FILE_WHY_MAX], const char *path, size_t max_len);
/* Replaces the file at `path` atomically and durably, so that a crash leaves either the complete old file or the
 * complete new file. The file gets exactly `mode`, regardless of the umask. Returns GN_E_LIMIT if the path is too
 * long. After an error, the old file is unchanged, unless only the final sync of the folder has failed. */
GN_MUST_CHECK enum gn_err gn_os_file_write(const char *path, const void *data, size_t len, mode_t mode);
/* Creates the folder `path` and any missing parent folders with `mode`, as modified by the umask. Existing folders
 * are not changed. Returns GN_E_EXISTS if a component exists but is not a folder, GN_E_INVALID if the path is empty,
 * or GN_E_LIMIT if it is too long. */
GN_MUST_CHECK enum gn_err gn_os_file_mkdirs(const char *path, mode_t mode);
/* Syncs the folder `path`, which makes earlier renames and deletions in that folder durable. */
GN_MUST_CHECK enum gn_err gn_os_file_sync_dir(const char *path);

#endif
