/* node/backup/os_sealed.h - a file that is encrypted with a passphrase, using Argon2id and libsodium's secretstream.
 *
 * Deriving the key takes about one second and 64 MiB, or 256 MiB for a file of an earlier release. The caller owns the
 * file descriptor. The file has this layout, with big-endian integers:
 *
 *   "ghostnet backup\n"
 *   format number (4 bytes), Argon2id passes (4), Argon2id memory (8), salt (16), secretstream header (24)
 *   chunks of GN_SEALED_PIECE bytes plus 17 bytes of overhead; the last chunk is tagged and may be shorter
 */
#ifndef GN_NODE_BACKUP_OS_SEALED_H
#define GN_NODE_BACKUP_OS_SEALED_H

#include "base/err.h"
#include "base/slice.h"

/* Format 2 adds limits.ini, and format 3 all other files of the node. New backups have format 4, which stores
 * the databases in pieces. */
enum gn_sealed_format {
    GN_SEALED_FORMAT_1 = 1,
    GN_SEALED_FORMAT_2 = 2,
    GN_SEALED_FORMAT_3 = 3,
    GN_SEALED_FORMAT_4 = 4
};

#define GN_SEALED_PIECE 65536U

struct gn_sealed;

/* Derives a key and writes the file header to `fd`. Returns GN_E_NO_MEMORY if 64 MiB are not available, or the
 * error of the write. */
GN_MUST_CHECK enum gn_err gn_sealed_create(struct gn_sealed **out, int fd, enum gn_sealed_format format,
                                           struct gn_slice passphrase);
GN_MUST_CHECK enum gn_err gn_sealed_write(struct gn_sealed *s, struct gn_slice bytes);
/* Writes the final chunk. Without this call, a reader reports the file as truncated. */
GN_MUST_CHECK enum gn_err gn_sealed_finish(struct gn_sealed *s);

/* Reads the file header and derives the key. Returns GN_E_MALFORMED if the header is invalid, and GN_E_VERSION if
 * the format number is unknown. */
GN_MUST_CHECK enum gn_err gn_sealed_open(struct gn_sealed **out, int fd, struct gn_slice passphrase);
/* Decrypts the next chunk, which is valid until the next call. Sets *last for the final chunk. Returns GN_E_AUTH if
 * the passphrase is wrong or the file was modified, and GN_E_CLOSED if the file is truncated. */
GN_MUST_CHECK enum gn_err gn_sealed_read(struct gn_sealed *s, struct gn_slice *piece, bool *last);

void gn_sealed_close(struct gn_sealed *s); /* Wipes the key and frees `s`, which may be NULL. */

#endif
