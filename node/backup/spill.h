/* node/backup/spill.h - a stack of bytes that never takes the disk space that the node needs.
 *
 * The stack is an unnamed file in the data folder or in $TMPDIR, if one of those disks has 1 GiB free. Otherwise the
 * stack uses up to 256 MiB of memory, or a quarter of a container's limit.
 */
#ifndef GN_NODE_BACKUP_SPILL_H
#define GN_NODE_BACKUP_SPILL_H

#include "base/err.h"
#include "base/slice.h"

struct gn_spill {
    int fd; /* The file, or -1 if the stack is in memory. */
    uint8_t *memory;
    uint64_t len, memory_cap;
};

/* Creates an empty file without a name on the disk of `folder`. Returns -1 and sets errno on failure. */
int gn_spill_open_unnamed(const char *folder);

void gn_spill_init(struct gn_spill *s, const char *data_folder);
void gn_spill_fini(struct gn_spill *s); /* Frees the storage. This call may be repeated. */
/* Moves the stack to memory if its disk has less than 512 MiB free. Returns GN_E_FULL if the stack does not fit, and
 * the caller must then free the stack. */
GN_MUST_CHECK enum gn_err gn_spill_yield_disk(struct gn_spill *s);
/* Returns GN_E_FULL if there is no room, or an error of the file. */
GN_MUST_CHECK enum gn_err gn_spill_push(struct gn_spill *s, const void *bytes, size_t len);
GN_MUST_CHECK enum gn_err gn_spill_pop(struct gn_spill *s, void *out, size_t len);

#endif
