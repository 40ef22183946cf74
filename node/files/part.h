/* node/files/part.h - files that are being fetched: the part of each on disk, and the work on it.
 *
 * Life: gn_files_part_new .. freed by itself after gn_files_part_end, when no work is left. Threads: the loop's; works
 * run on the pool. Purity: none.
 *
 * Two do not write the same content at once, and only so many are open as there are descriptors for: the others wait.
 */
#ifndef GN_NODE_FILES_PART_H
#define GN_NODE_FILES_PART_H

#include "node/files/catalog.h"
#include "storage/blob/os_blob_part.h"

struct gn_files_parts; /* all of them */
struct gn_files_part;

GN_MUST_CHECK enum gn_err gn_files_parts_new(struct gn_files_parts **out, const struct gn_files_env *env,
                                             struct gn_files_pool *pool, struct gn_files_catalog *catalog, size_t max);
void gn_files_parts_free(struct gn_files_parts *all);        /* when it is quiet */
void gn_files_parts_close(struct gn_files_parts *all);       /* starts no more */
size_t gn_files_parts_max(const struct gn_files_parts *all); /* at work at once */
/* Starts the waiting ones that may. */
void gn_files_parts_start(struct gn_files_parts *all, gn_time_us now);
/* The same, and saves the state of others now and then. True: there are some. */
bool gn_files_parts_tick(struct gn_files_parts *all, gn_time_us now);

struct gn_files_part_config {
    struct gn_blob_state what; /* id, root, length, flags, target */
    bool folder;               /* only a folder is to be made at the target */
    bool overwrite;
    bool repair;     /* with overwrite: only what a disk has damaged (os_get.h) */
    bool single;     /* see os_get.h */
    bool maybe_file; /* see os_get.h */
    bool quick;      /* a small file of a folder: the owner syncs them all at once, at the end */
    bool resumed;    /* the transfer was cut off: an empty file at the target is what a power cut left */
    void *owner;
    /* Told on the loop. opened: the part stands, or an error. finished: the file is at its target, or an error;
     * CORRUPT: some of it is missing again. After an error the owner calls gn_files_part_end, after AGAIN from `opened`
     * (its disk is not mounted) it may call gn_files_part_retry. */
    void (*opened)(void *owner, struct gn_files_part *g, enum gn_err err);
    void (*finished)(void *owner, struct gn_files_part *g, enum gn_err err);
};

enum gn_files_part_state {
    GN_FILES_PART_WAITING, /* another transfer fetches the same content, or no descriptors are free */
    GN_FILES_PART_OPENING,
    GN_FILES_PART_RUNNING,
    GN_FILES_PART_FINISHING,
    GN_FILES_PART_ENDED,
};

/* Gives out. Copies config. Starts with the next gn_files_parts_start that finds room. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_files_part_new(struct gn_files_part **out, struct gn_files_parts *all,
                                            const struct gn_files_part_config *config);
/* All ranges are there: finishes it when the last work is done. */
void gn_files_part_finish(struct gn_files_part *g);
/* It waits, and is opened anew after that time. */
void gn_files_part_retry(struct gn_files_part *g, gn_time_us at);
/* Takes g: gives it up, or it is finished. What is on disk stays, or goes with `discard`. No callback comes any more.
 */
void gn_files_part_end(struct gn_files_part *g, bool discard);

enum gn_files_part_state gn_files_part_state(const struct gn_files_part *g);
bool gn_files_part_is_finishing(const struct gn_files_part *g); /* or will, when its last work is done */
/* After `finished` with UNSUPPORTED: a supposed file is a manifest, or a supposed manifest is a file. */
bool gn_files_part_is_other_kind(const struct gn_files_part *g);
const struct gn_blob_state *gn_files_part_target(const struct gn_files_part *g);
struct gn_blob_part *gn_files_part_blob(const struct gn_files_part *g); /* NULL: it is not open */
/* Of a finished file, for the index; NULL: the index knows it. */
const struct gn_blob_entry *gn_files_part_entry(const struct gn_files_part *g);
/* The owner of the fetch of the same content that g waits for; NULL: there is none, or it is ending. */
void *gn_files_part_blocker(const struct gn_files_part *g);

/* ---- for channels, which bring bytes: the file may be gone when they come ---- */

uint64_t gn_files_part_serial(const struct gn_files_part *g); /* never used again */
/* NULL: its leaves are not wanted any more. */
struct gn_files_part *gn_files_part_find(struct gn_files_parts *all, uint64_t serial);

/* A proof, to be verified by a thread. `get` is set by gn_files_part_accept, `err` afterwards. */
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
/* Content of so few bytes is verified with its proof, and written, in one go. */
bool gn_files_part_is_short(const struct gn_files_part *g);

#define GN_FILES_WRITE_BUFS \
    4U /* 1 MiB: waking a thread, and the loop again, costs as much as hashing half a buffer \
        */
/* Leaves in a row, to be verified and written by a thread; their proof was accepted, or comes with them. */
struct gn_files_write {
    struct gn_files_work work;
    struct gn_list_node node;
    struct gn_files_part *part;
    struct gn_files_accept *proof;       /* to be accepted first, `done` is not called; NULL: it was */
    uint64_t first;                      /* leaf */
    const struct gn_merkle_hash *leaves; /* from that one on */
    struct gn_files_buf *bufs[GN_FILES_WRITE_BUFS];
    unsigned bufs_len;
    size_t written; /* bytes */
    enum gn_err err;
    void (*done)(struct gn_files_write *w); /* may free what w is in */
};
void gn_files_part_write(struct gn_files_part *g, struct gn_files_write *w);

/* ---- for the server ---- */

/* Returns the id of the content with this discovery key if it is being fetched, or NULL. */
const struct gn_id *gn_files_parts_id_by_key(const struct gn_files_parts *all, const struct gn_id *key);
/* The file of this id that is being fetched and is open; NULL: none. To be given back: until then its part
 * can be read, also when the get has ended. */
struct gn_files_part *gn_files_part_pin(struct gn_files_parts *all, const struct gn_id *id);
void gn_files_part_unpin(struct gn_files_part *g);

#endif
