/* node/files/fetch/os_verified.h - remembers the files that the attempts of an update have verified.
 *
 * An exact copy stops with its command. Without this table, each new attempt would read all files again, and might
 * never finish on a slow disk. A record applies only to one target, and only while the file's inode, size and times are
 * unchanged. The table is in memory, and a full table accepts no new records. All functions are thread-safe.
 */
#ifndef GN_NODE_FILES_FETCH_OS_VERIFIED_H
#define GN_NODE_FILES_FETCH_OS_VERIFIED_H

#include <pthread.h>
#include <sys/stat.h>

#include "base/id.h"
#include "base/map.h"
#include "base/time.h"

#define GN_VERIFIED_MAX 131072U /* A full table occupies about 15 MB. */
#define GN_VERIFIED_LIFE GN_MINUTES(24 * 60)

struct gn_verified {
    pthread_mutex_t lock;
    struct gn_map records;
};

/* A key whose `target` is 0 is never stored or found. */
struct gn_verified_key {
    uint64_t target, is_part, dev, ino, size, mtime_ns, ctime_ns;
};

/* The work that earlier attempts have done on a part file. */
struct gn_verified_part {
    uint64_t leaves;                  /* The leaves before this index need no recheck. */
    uint64_t replaced_ino, named_ino; /* The older versions to which the next fields refer. */
    bool was_probed;                  /* Each group that has a leaf was compared with the older versions. */
    uint64_t searched;                /* No group before this leaf is searched again. UINT64_MAX ends all reuse. */
};

union gn_verified_value {
    struct gn_id id; /* The content of a complete file. */
    struct gn_verified_part part;
};

void gn_os_verified_init(struct gn_verified *v, const struct gn_alloc *alloc);
void gn_os_verified_fini(struct gn_verified *v);
/* Returns the nonzero number that identifies the target `path` of an update. */
uint64_t gn_os_verified_target(const char *path);
/* Returns the key of a file. Call this function before the file is read. The key's target is 0 if the file could be
 * modified now without a change of its times. */
struct gn_verified_key gn_os_verified_key(uint64_t target, const struct stat *st, bool is_part);
/* Returns false and leaves `out` unchanged if the table has no record. */
bool gn_os_verified_get(struct gn_verified *v, union gn_verified_value *out, const struct gn_verified_key *key);
void gn_os_verified_put(struct gn_verified *v, const struct gn_verified_key *key, const union gn_verified_value *value);
/* Deletes the records of `target`, which may be 0, and all records that were not used for GN_VERIFIED_LIFE. */
void gn_os_verified_forget(struct gn_verified *v, uint64_t target);

#endif
