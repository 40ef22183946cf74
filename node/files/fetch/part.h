/* node/files/fetch/part.h - a part is one file that is being fetched, together with its jobs on worker threads.
 *
 * Only one part at a time writes a given content, and the number of open parts is limited by the available
 * descriptors. Other parts wait. After gn_files_part_end, a part frees itself when its last job has finished. All
 * functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_FETCH_PART_H
#define GN_NODE_FILES_FETCH_PART_H

#include "node/files/catalog/relocate.h"
#include "node/files/fetch/bases.h"
#include "node/files/fetch/leftovers.h"
#include "node/files/fetch/os_part.h"

#define GN_FILES_PARTS_AWAITED \
    8U /* Number of files that may be opened beyond the limits, because readers await them. */

#define GN_FILES_PATCH_INDEX_LEAVES 4U /* The size of the ranges in which the index of a patch is requested. */

struct gn_files_parts; /* The set of all files that are being downloaded. */
struct gn_files_part;

GN_MUST_CHECK enum gn_err gn_files_parts_new(struct gn_files_parts **out, const struct gn_files_env *env,
                                             struct gn_files_catalog *catalog, struct gn_files_relocator *relocator,
                                             size_t max);
void gn_files_parts_free(struct gn_files_parts *all); /* Frees the set, which must be empty. */
/* Prevents the downloads that are still waiting from being started, and stops the hashing of older versions. */
void gn_files_parts_close(struct gn_files_parts *all);
/* Returns the maximum number of concurrent file downloads, not counting small files that are held in memory. */
size_t gn_files_parts_max(const struct gn_files_parts *all);
struct gn_files_leftovers *gn_files_parts_leftovers(struct gn_files_parts *all);
struct gn_verified *gn_files_parts_verified(struct gn_files_parts *all);
/* Starts as many waiting file downloads as the limits allow. */
void gn_files_parts_start(struct gn_files_parts *all, gn_time_us now);
/* Starts waiting file downloads, and saves the checkpoints that are due. Returns true while any download exists. */
bool gn_files_parts_tick(struct gn_files_parts *all, gn_time_us now);

struct gn_files_part_config {
    struct gn_blob_state what; /* The content's id, Merkle root, length, flags and target path. */
    enum gn_os_part_kind kind;
    enum gn_place_policy policy; /* The treatment of an existing file. See os_part.h. */
    bool is_pinned;              /* A repair also replaces a truncated file. */
    bool resumed;   /* The transfer was interrupted, so an empty file at the target may be the result of a power cut. */
    bool spreads;   /* This node passes the file's blocks on, so providers may name it to other downloaders. */
    bool is_member; /* The file belongs to a folder. */
    uint32_t entry; /* The file's index in the folder's manifest. */
    struct gn_files_anchor anchor;
    uint64_t verified_target; /* See struct gn_os_part. */
    bool reuses_target;       /* Blocks may be taken from the file that is being replaced. */
    const char *reuse;        /* See gn_files_reuse_locate. May be NULL. Only gn_files_part_new reads the string. */
    bool may_unrestrict;      /* A file that was received from a restricted share is downloaded again, to be served. */
    struct gn_files_base *base; /* The file's part of a patch, or NULL. The part holds a reference to its set. */
    /* The content is a patch, whose owner is not a transfer. It is not served before gn_files_part_publish, and needs
     * no slot, because it stays open while the files that it rebuilds are written. */
    bool is_patch;
    void *owner;
    /* Both callbacks run on the event loop. `opened` reports that the file is ready for data. If it reports
     * GN_E_AGAIN, the disk is not mounted and the owner may call gn_files_part_retry. `finished` reports that the
     * file is at its target. If it reports GN_E_CORRUPT, some data must be fetched again. After any other error, the
     * owner must call gn_files_part_end. */
    void (*opened)(void *owner, struct gn_files_part *g, enum gn_err err);
    void (*finished)(void *owner, struct gn_files_part *g, enum gn_err err);
};

enum gn_files_part_state {
    GN_FILES_PART_WAITING, /* Another transfer is fetching the same content, a local copy is being searched for, the
                              file's pieces have not arrived, or no descriptor is free. */
    GN_FILES_PART_OPENING,
    GN_FILES_PART_RUNNING,
    GN_FILES_PART_FINISHING,
    GN_FILES_PART_ENDED,
};

/* Creates a file download in the waiting state, which gn_files_parts_start later opens. Copies `config`. Returns
 * GN_E_NO_MEMORY on failure.
 * `path` is the file's path in its manifest, or is empty. */
GN_MUST_CHECK enum gn_err gn_files_part_new(struct gn_files_part **out, struct gn_files_parts *all,
                                            const struct gn_files_part_config *config, struct gn_slice path);
/* Starts to serve a patch, and to exchange its blocks with other downloaders. */
void gn_files_part_publish(struct gn_files_part *g);
/* Moves the complete file to its target as soon as its last job has finished. */
void gn_files_part_finish(struct gn_files_part *g);
/* Puts a file download that could not be opened back into the waiting state until the time `at`. */
void gn_files_part_retry(struct gn_files_part *g, gn_time_us at);
/* Releases the file download, after which no callback is called. With `discard`, the unfinished data is deleted from
 * the disk. */
void gn_files_part_end(struct gn_files_part *g, bool discard);

enum gn_files_part_state gn_files_part_state(const struct gn_files_part *g);
/* Returns true if the file is being moved to its target, or will be moved after its last worker job. */
bool gn_files_part_is_finishing(const struct gn_files_part *g);
/* Returns true while a worker job for the file is queued or running. */
bool gn_files_part_is_working(const struct gn_files_part *g);
/* Returns true if `finished` reported GN_E_UNSUPPORTED because a supposed file is a manifest, or the reverse. */
bool gn_files_part_is_other_kind(const struct gn_files_part *g);
/* Returns true if GN_E_REFUSED was reported to protect the files in the data folder. */
bool gn_files_part_is_guarded(const struct gn_files_part *g);
const struct gn_files_part_config *gn_files_part_config(const struct gn_files_part *g);
const struct gn_blob_state *gn_files_part_target(const struct gn_files_part *g);
/* Returns the incomplete file on disk, or NULL if it is not open. */
struct gn_blob_part *gn_files_part_blob(const struct gn_files_part *g);
/* Returns the index entry of a finished file, or NULL if the index already has the content. */
const struct gn_blob_entry *gn_files_part_entry(const struct gn_files_part *g);
/* If `g` is waiting for another download of the same content, returns the owner of that download. Otherwise returns
 * NULL. */
void *gn_files_part_blocker(const struct gn_files_part *g);

/* A file with an older version is fetched in up to three passes. Any other file has only the last pass. */
enum gn_files_part_pass {
    /* Requests one leaf of each group with the hashes of all leaves, and copies the leaves at equal offsets. */
    GN_FILES_PASS_PROBE,
    GN_FILES_PASS_IDENTIFY, /* Between two passes, a job hashes the replaced file to decide if it may be searched. */
    GN_FILES_PASS_SEARCH,   /* Requests the rolling checksums of groups, and copies the leaves that have moved. */
    GN_FILES_PASS_DATA,
};
enum gn_files_part_pass gn_files_part_pass(const struct gn_files_part *g);
/* Returns true if the current pass concerns the range that starts at leaf `first`. */
bool gn_files_part_pass_covers(const struct gn_files_part *g, uint64_t first);
/* Ends a pass before the last pass. Calls `opened` again, now or after a job. */
void gn_files_part_next_pass(struct gn_files_part *g);
/* Returns true if the file appears to be sparse, and the hashes of the group of `leaf` are still unknown. */
bool gn_files_part_expects_zeros(const struct gn_files_part *g, uint64_t leaf);
/* Returns true if a restricted file may now be served, because providers of the folder have sent all of its bytes. */
bool gn_files_part_unrestricts(const struct gn_files_part *g);

/* Records that a reader is waiting for the file. For the next second, arriving data is written without batching, and
 * the file may be opened although the limit on open files is reached. */
void gn_files_part_await(struct gn_files_part *g);
bool gn_files_part_is_awaited(const struct gn_files_part *g);

/* ---- for channels, whose data may arrive after the part has ended ---- */

/* Returns a serial number that identifies this file download and is never reused. */
uint64_t gn_files_part_serial(const struct gn_files_part *g);
/* Returns the file download with this serial number, or NULL if it no longer accepts data. */
struct gn_files_part *gn_files_part_find(struct gn_files_parts *all, uint64_t serial);

/* A worker job that verifies a Merkle proof. gn_files_part_accept sets `part`, and `err` is set before `done` is
 * called. */
struct gn_files_accept {
    struct gn_job work;
    struct gn_files_part *part;
    uint64_t first, count;
    const struct gn_merkle_hash *leaves, *uncles;
    size_t uncles_len;
    enum gn_err err;
    bool is_probe;
    uint64_t claimed_zeros; /* Number of leaves in long runs of zeros, according to the unverified hashes. */
    uint64_t zeros;         /* Number of leaves that the job has stored because the proof shows that they are zero. */
    void (*done)(struct gn_files_accept *a);
};
void gn_files_part_accept(struct gn_files_part *g, struct gn_files_accept *a);
/* Returns the verified uncle hashes and leaf hashes of the group that contains `leaf`, or NULL. The other blocks of
 * that group then need no proof from any provider. */
const struct gn_merkle_hash *gn_files_part_proof(const struct gn_files_part *g, uint64_t leaf);
/* Returns the number of leaves in each of the ranges that the scheduler requests. */
uint32_t gn_files_part_range_leaves(const struct gn_files_part *g);
/* Returns true if the file is so small that one worker job verifies its Merkle proof and writes its data. */
bool gn_files_part_is_short(const struct gn_files_part *g);

/* A worker job that searches the older versions for the missing leaves of the group at leaf `first`. */
struct gn_files_search {
    struct gn_job work;
    struct gn_files_part *part;
    uint64_t first;
    size_t found; /* Number of leaves that the job has copied. */
    void (*done)(struct gn_files_search *s);
    uint8_t sums[GN_DELTA_SUMS_MAX];
};
void gn_files_part_search(struct gn_files_part *g, struct gn_files_search *s);

#define GN_FILES_WRITE_BUFS \
    4U /* Maximum number of buffers that one job writes, 1 MiB in total. They are batched because waking a thread \
          costs as much as hashing half a buffer. */
/* A worker job that verifies and writes consecutive leaves (16 KiB pieces of a file). */
struct gn_files_write {
    struct gn_job work;
    struct gn_list_node node;
    struct gn_files_part *part;
    /* The Merkle proof for the leaf hashes, which this job verifies before it writes any data. The proof's own
     * `done` callback is not called. NULL if the proof has already been verified. */
    struct gn_files_accept *proof;
    uint64_t first;                      /* Index of the first leaf. */
    const struct gn_merkle_hash *leaves; /* The hashes of the leaves, starting with leaf `first`. */
    struct gn_transfer_buf *bufs[GN_FILES_WRITE_BUFS];
    unsigned bufs_len;
    bool is_from_folder; /* The sender is a provider of the folder that is being fetched. */
    size_t written;      /* Bytes that the job has written. */
    enum gn_err err;
    void (*done)(struct gn_files_write *w); /* Called on the event loop. It may free the memory that contains `w`. */
};
void gn_files_part_write(struct gn_files_part *g, struct gn_files_write *w);

/* ---- for the server and the readers ---- */

/* The progress map of a folder that is being fetched (overlay/files/wire.h). Its transfer owns the struct. */
struct gn_files_progress {
    struct gn_list_node node;
    struct gn_id root;
    uint8_t *map; /* NULL until the manifest has been read. */
    size_t len;
};
/* Offers the map to peers until its node is removed from the list. */
void gn_files_parts_add_progress(struct gn_files_parts *all, struct gn_files_progress *progress);
/* Returns the map of the folder `root`, or NULL. */
const struct gn_files_progress *gn_files_parts_progress(const struct gn_files_parts *all, const struct gn_id *root);
/* Returns the id of the content that is being fetched and has this discovery key (a hash of the id), or NULL. */
const struct gn_id *gn_files_parts_id_by_key(const struct gn_files_parts *all, const struct gn_id *key);
/* Returns the open download of this content, or NULL. Its data stays readable until gn_files_part_unpin, even if the
 * download ends. */
struct gn_files_part *gn_files_part_pin(struct gn_files_parts *all, const struct gn_id *id);
void gn_files_part_unpin(struct gn_files_part *g);

#endif
