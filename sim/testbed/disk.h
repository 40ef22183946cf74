/* sim/testbed/disk.h - the in-memory disk of one simulated node.
 *
 * A zeroed struct gn_disk is an empty disk, and gn_disk_fini empties it again. A disk survives the crash of its
 * node. It allocates no memory before the first write.
 */
#ifndef GN_SIM_TESTBED_DISK_H
#define GN_SIM_TESTBED_DISK_H

#include "base/alloc.h"
#include "overlay/io.h"

struct gn_store;

struct gn_disk {
    struct gn_store *store;
    uint8_t *table; /* The routing table that the node saved last. */
    uint32_t table_len;
};

/* Buffers for the results of reads, shared by the disks of all nodes that run on one thread. */
struct gn_disk_scratch {
    const struct gn_alloc *alloc;
    struct gn_store_entry *entries;
    size_t entries_len;
    size_t entries_cap;
    uint8_t *bytes;
    size_t bytes_len;
    size_t bytes_cap;
    bool no_memory;
};

void gn_disk_fini(struct gn_disk *d, const struct gn_alloc *alloc);
void gn_disk_scratch_fini(struct gn_disk_scratch *s);
bool gn_disk_is_read(enum gn_store_op op);
/* Executes a GET, LIST, SCAN or USAGE request. `answer` points into `scratch` and is valid until `scratch` is used
 * again. */
void gn_disk_read(struct gn_disk *d, struct gn_store_answer *answer, struct gn_disk_scratch *scratch,
                  const struct gn_store_request *request);
/* Executes a PUT, DELETE, EXPIRE or SAVE_TABLE request immediately. The caller decides when the node is notified.
 * For EXPIRE, *dropped is the number of records removed. */
GN_MUST_CHECK enum gn_err gn_disk_write(struct gn_disk *d, uint32_t *dropped, const struct gn_alloc *alloc,
                                        const struct gn_store_request *request);
/* Loads the record whose key (kind, target and sub) is in `e`. e->record is valid until the next call. Returns false
 * if there is no such record. */
bool gn_disk_fetch(struct gn_disk *d, struct gn_store_entry *e);
/* Loads a random record, selected by `draw`, into `e`. Returns false if the disk is empty. */
bool gn_disk_pick(struct gn_disk *d, struct gn_store_entry *e, uint64_t draw);
/* Returns true if the disk has a record of this kind for `target`. */
bool gn_disk_has(struct gn_disk *d, uint8_t kind, const struct gn_id *target);
/* Receives the key of one record. `provider` is zero except for a provider record. */
typedef void (*gn_disk_visit_fn)(void *ctx, const struct gn_id *target, const struct gn_id *provider);
/* Calls `visit` for each record that expires after `wall`. */
void gn_disk_each(struct gn_disk *d, gn_wall_s wall, gn_disk_visit_fn visit, void *ctx);

#endif
