/* storage/blob/os_delta.h - copies the missing leaves of one group out of an older version of their file.
 *
 * Every copied leaf has its verified hash. A false checksum or an I/O error therefore only leaves more to download.
 */
#ifndef GN_STORAGE_BLOB_OS_DELTA_H
#define GN_STORAGE_BLOB_OS_DELTA_H

#include "storage/blob/rolling.h"

#define GN_DELTA_SUMS_MAX (GN_MERKLE_GROUP_LEAVES * GN_ROLLING_SUM)

struct gn_delta {
    struct gn_merkle_range group;
    const struct gn_merkle_hash *hashes; /* The verified hashes of the group's leaves. */
    bool *missing;                       /* A flag for each leaf of the group, which is cleared by its copy. */
    int old_fd;
    uint64_t old_length;
    enum gn_sha256_variant sha256;
    /* Stores verified leaves. `index` is the position of the first leaf in the group. */
    enum gn_err (*write)(const struct gn_delta *d, size_t index, struct gn_slice bytes);
    void *data;
};

/* Copies the missing leaves that the old file has, and returns their number. `sums` has the untrusted checksum of each
 * leaf of the group. If `sums` is NULL, only full leaves at equal offsets are compared. This function blocks. */
size_t gn_os_delta_copy(const struct gn_delta *d, const uint8_t *sums);
/* Returns the offset in the new file from which on no data of the old file is expected. */
uint64_t gn_os_delta_extent(uint64_t old_length);
/* Returns false if the missing leaves look like small edits in place or like appended data. */
bool gn_os_delta_may_have_moved(struct gn_merkle_range group, const bool *missing, uint64_t old_length);

/* Searching unrelated data would delay the download. A zeroed struct allows every search. */
struct gn_delta_backoff {
    uint64_t fruitless; /* Number of leaves in the groups that were searched since the last success. */
    unsigned skipped;
};

/* Returns true if the next group should be searched. */
bool gn_os_delta_backoff_allows(struct gn_delta_backoff *b);
void gn_os_delta_backoff_record(struct gn_delta_backoff *b, uint64_t searched, size_t found);

#endif
