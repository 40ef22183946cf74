/* node/files/part.h - a part is one file that is being fetched, together with its jobs on worker threads.
 *
 * Only one part at a time writes a given content, and the number of open parts is limited by the available
 * descriptors. Other parts wait. After gn_files_part_end, a part frees itself when its last job has finished. All
 * functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_PART_H
#define GN_NODE_FILES_PART_H

#include "node/files/catalog.h"
#include "storage/blob/os_blob_part.h"

struct gn_files_parts; /* The set of all parts. */
struct gn_files_part;

GN_MUST_CHECK enum gn_err gn_files_parts_new(struct gn_files_parts **out, const struct gn_files_env *env,
                                             struct gn_files_pool *pool, struct gn_files_catalog *catalog, size_t max);
void gn_files_parts_free(struct gn_files_parts *all);  /* Frees the set, which must be empty. */
void gn_files_parts_close(struct gn_files_parts *all); /* Prevents waiting parts from being started. */
/* Returns the maximum number of active parts that are not short. */
size_t gn_files_parts_max(const struct gn_files_parts *all);
/* Starts the waiting parts for which a slot is free. */
void gn_files_parts_start(struct gn_files_parts *all, gn_time_us now);
/* Starts waiting parts and due checkpoints. Returns true while any part exists. */
bool gn_files_parts_tick(struct gn_files_parts *all, gn_time_us now);

struct gn_files_part_config {
    struct gn_blob_state what; /* The content's id, root, length, flags and target path. */
    bool folder;               /* The part only creates an empty folder at the target. */
    bool overwrite;
    bool repair;     /* Together with `overwrite`, replaces only a damaged file. See os_part.h. */
    bool single;     /* The content is fetched as a single file, but may turn out to be a manifest. */
    bool maybe_file; /* The content is fetched as a manifest, but may turn out to be a single file. */
    bool quick;      /* The file is a small member of a folder. The owner syncs all such files together at the end. */
    bool resumed; /* The transfer was interrupted, so an empty file at the target may be the result of a power cut. */
    void *owner;
    /* Both callbacks run on the event loop. `opened` reports that the part is ready for data; after GN_E_AGAIN (the
     * disk is not mounted) the owner may call gn_files_part_retry. `finished` reports that the file is at its
     * target; after GN_E_CORRUPT some leaves must be fetched again. After any other error the owner must call
     * gn_files_part_end. */
    void (*opened)(void *owner, struct gn_files_part *g, enum gn_err err);
    void (*finished)(void *owner, struct gn_files_part *g, enum gn_err err);
};

enum gn_files_part_state {
    GN_FILES_PART_WAITING, /* Another transfer is fetching the same content, or no descriptor is free. */
    GN_FILES_PART_OPENING,
    GN_FILES_PART_RUNNING,
    GN_FILES_PART_FINISHING,
    GN_FILES_PART_ENDED,
};

/* Creates a waiting part, which gn_files_parts_start opens. Copies `config`. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_files_part_new(struct gn_files_part **out, struct gn_files_parts *all,
                                            const struct gn_files_part_config *config);
/* Moves the complete file to its target as soon as its last job has finished. */
void gn_files_part_finish(struct gn_files_part *g);
/* Puts a part that could not be opened back into the waiting state until the time `at`. */
void gn_files_part_retry(struct gn_files_part *g, gn_time_us at);
/* Releases the part, after which no callback is called. With `discard`, the unfinished data is deleted from the
 * disk. */
void gn_files_part_end(struct gn_files_part *g, bool discard);

enum gn_files_part_state gn_files_part_state(const struct gn_files_part *g);
/* Returns true if the part is being finished, or will be after its last job. */
bool gn_files_part_is_finishing(const struct gn_files_part *g);
/* Returns true if `finished` reported GN_E_UNSUPPORTED because a supposed file is a manifest, or the reverse. */
bool gn_files_part_is_other_kind(const struct gn_files_part *g);
const struct gn_blob_state *gn_files_part_target(const struct gn_files_part *g);
/* Returns the part's data on disk, or NULL if the part is not open. */
struct gn_blob_part *gn_files_part_blob(const struct gn_files_part *g);
/* Returns the index entry of a finished file, or NULL if the index already has the content. */
const struct gn_blob_entry *gn_files_part_entry(const struct gn_files_part *g);
/* Returns the owner of the part that `g` waits for because it has the same content, or NULL if there is none. */
void *gn_files_part_blocker(const struct gn_files_part *g);

/* ---- for channels, whose data may arrive after the part has ended ---- */

/* Returns a number that identifies the part and is never reused. */
uint64_t gn_files_part_serial(const struct gn_files_part *g);
/* Returns the part with this serial, or NULL if the part no longer accepts data. */
struct gn_files_part *gn_files_part_find(struct gn_files_parts *all, uint64_t serial);

/* A job that verifies a proof. gn_files_part_accept sets `part`, and `err` is set before `done` is called. */
struct gn_files_accept {
    struct gn_files_work work;
    struct gn_files_part *part;
    uint64_t first, count;
    const struct gn_merkle_hash *leaves, *uncles;
    size_t uncles_len;
    enum gn_err err;
    void (*done)(struct gn_files_accept *a);
};
void gn_files_part_accept(struct gn_files_part *g, struct gn_files_accept *a);
/* Returns true if the file is requested in blocks (overlay/files/wire.h). The files of a folder are requested in
 * groups. */
bool gn_files_part_is_in_blocks(const struct gn_files_part *g);
uint32_t gn_files_part_range_leaves(const struct gn_files_part *g);
/* Returns true if the part is so small that one job verifies its proof and writes its data. */
bool gn_files_part_is_short(const struct gn_files_part *g);

#define GN_FILES_WRITE_BUFS \
    4U /* A job writes up to 1 MiB, because waking a thread costs as much as hashing half a buffer. */
/* A job that verifies and writes consecutive leaves. */
struct gn_files_write {
    struct gn_files_work work;
    struct gn_list_node node;
    struct gn_files_part *part;
    /* A proof to verify first, without calling its `done`, or NULL if the proof is verified already. */
    struct gn_files_accept *proof;
    uint64_t first;                      /* Index of the first leaf. */
    const struct gn_merkle_hash *leaves; /* The hashes of the leaves, starting with leaf `first`. */
    struct gn_files_buf *bufs[GN_FILES_WRITE_BUFS];
    unsigned bufs_len;
    size_t written; /* Bytes that the job has written. */
    enum gn_err err;
    void (*done)(struct gn_files_write *w); /* Called on the event loop. It may free the memory that contains `w`. */
};
void gn_files_part_write(struct gn_files_part *g, struct gn_files_write *w);

/* ---- for the server ---- */

/* Returns the id of the content with this discovery key if it is being fetched, or NULL. */
const struct gn_id *gn_files_parts_id_by_key(const struct gn_files_parts *all, const struct gn_id *key);
/* Returns the open part with this content, or NULL. The part stays readable until gn_files_part_unpin, even if its
 * download ends. */
struct gn_files_part *gn_files_part_pin(struct gn_files_parts *all, const struct gn_id *id);
void gn_files_part_unpin(struct gn_files_part *g);

#endif
