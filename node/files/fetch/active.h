/* node/files/fetch/active.h - the unfinished files of one transfer, and the limits on their number. */
#ifndef GN_NODE_FILES_FETCH_ACTIVE_H
#define GN_NODE_FILES_FETCH_ACTIVE_H

#include "node/files/fetch/part.h"
#include "overlay/files/fetch.h"

struct gn_files_active_file {
    struct gn_files_part *part;
    uint32_t number;      /* The scheduler's number for the file, or UINT32_MAX if the file is not scheduled. */
    struct gn_slice path; /* The file's path in the folder's manifest, or an empty slice. */
};

struct gn_files_active {
    struct gn_files_active_file *files; /* The owner allocates GN_FETCH_FILES_MAX entries. */
    size_t len, shorts_len;
    uint64_t short_bytes;
};

/* Creates a part, and adds it to the table, which must not be full. Returns the errors of gn_files_part_new. */
GN_MUST_CHECK enum gn_err gn_files_active_add(struct gn_files_active *a, struct gn_files_parts *parts,
                                              const struct gn_files_part_config *config, struct gn_slice path);
/* Returns the entry of `g`, which must be in the table. */
struct gn_files_active_file *gn_files_active_entry(struct gn_files_active *a, const struct gn_files_part *g);
/* Removes `g` from the table, without ending the part. */
void gn_files_active_remove(struct gn_files_active *a, const struct gn_files_part *g);
/* Ends all parts with gn_files_part_end. */
void gn_files_active_end(struct gn_files_active *a, bool discard);
/* Returns the file with this number of the scheduler, or NULL. */
struct gn_files_part *gn_files_active_find(const struct gn_files_active *a, uint32_t number);
/* Returns false if every file is being opened or finished. Opening a resumed file takes as long as hashing it. */
bool gn_files_active_expects_data(const struct gn_files_active *a);
/* Returns a file that waits for data from providers, or NULL. */
const struct gn_files_part *gn_files_active_waiting(const struct gn_files_active *a);
/* Returns the number of bytes that the files have on disk. */
uint64_t gn_files_active_bytes(const struct gn_files_active *a);
/* Returns true if the table has files, and all of them are being patched or finished. */
bool gn_files_active_are_finishing(const struct gn_files_active *a);
/* Returns true if another file of the folder may be opened. */
bool gn_files_active_may_open(const struct gn_files_active *a, const struct gn_files_parts *parts, gn_time_us rtt);
/* Returns true if enough files may be opened to start a batch. Small files cost both peers less when they are
 * requested in batches. */
bool gn_files_active_may_start_batch(const struct gn_files_active *a, gn_time_us rtt);

#endif
