/* cli/commands/kv/kv_spool.h - keeps the pieces of a listing until they are printed.
 *
 * The first 32 MiB stay in memory. Further pieces go to an unnamed file in the data folder, and then to one in $TMPDIR
 * or /tmp. A user must be able to export from a full disk, so the pieces that fit into neither file stay in memory too,
 * up to half of the machine's memory.
 */
#ifndef GN_CLI_COMMANDS_KV_KV_SPOOL_H
#define GN_CLI_COMMANDS_KV_KV_SPOOL_H

#include "base/err.h"
#include "base/slice.h"

struct gn_kv_spool;

struct gn_kv_piece {
    uint64_t offset;
    uint32_t len;
    uint8_t area;
};

/* Borrows `data_dir`. Returns NULL if there is no memory. */
struct gn_kv_spool *gn_kv_spool_new(const char *data_dir);
void gn_kv_spool_free(struct gn_kv_spool *s); /* Accepts NULL. */

/* Copies `bytes`, which must be shorter than 4 GiB. Returns GN_E_NO_MEMORY if no place has room. */
enum gn_err gn_kv_spool_add(struct gn_kv_spool *s, struct gn_kv_piece *out, struct gn_slice bytes);
/* Sets `*out` to the bytes of a piece, which are valid until the next call. Returns the errors of a file. */
enum gn_err gn_kv_spool_read(struct gn_kv_spool *s, struct gn_slice *out, struct gn_kv_piece piece);

#endif
