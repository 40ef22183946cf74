/* node/files/catalog.h - what is known: content that was shared or fetched, where its bytes are, and whether they still
 * are what they were. The only writer of the index.
 *
 * Life: gn_files_catalog_new .. gn_files_catalog_free. Threads: the loop's; disks are looked at on threads of the pool.
 * Purity: none.
 *
 * A file that was touched, replaced, or is gone is suspect. Its bytes are looked for where they were, where else the
 * user has shared the same, and in every folder that has such a file. Only what is nowhere is not announced any more.
 */
#ifndef GN_NODE_FILES_CATALOG_H
#define GN_NODE_FILES_CATALOG_H

#include "node/files/pool.h"
#include "overlay/files/link.h"
#include "overlay/files/manifest.h"
#include "rpc/api/api.h"

#define GN_FILES_ITEMS_MAX (1U << 20U) /* files known, members of folders included */
#define GN_FILES_OTHER_PATHS 4U
#define GN_FILES_DAMAGED_MTIME INT64_MIN /* marks the entry of a damaged file: no file has this time */

enum gn_files_state {
    GN_FILES_SHARED,
    GN_FILES_SUSPECT, /* its file was touched or is gone: we look whether the bytes are there still, or elsewhere */
    GN_FILES_MISSED,  /* not there: folders with the same file are looked for */
    GN_FILES_CHANGED, /* nowhere */
};

struct gn_files_item {
    struct gn_id id;
    struct gn_merkle_hash root;
    uint64_t length; /* of the content: of a folder, its manifest */
    uint64_t total;  /* bytes of the file or of all files in the folder */
    uint64_t served;
    uint64_t sent_members; /* of a folder: what was served of the files in it */
    gn_wall_s used_at;     /* it was shared, fetched, read or served last; within the hour */
    bool pinned;           /* never removed to make room */
    gn_time_us promised;   /* another node counts on it until then (gn_os_clock_boot), and has none itself */
    gn_time_us withheld;   /* nobody is promised anything before that time */
    uint32_t flags;        /* enum gn_blob_flag */
    enum gn_files_state state;
    uint32_t changed; /* of a folder: files in it that are no longer what was shared */
    char *name;       /* NULL: a member of a folder, not listed */
    /* What the user shared or fetched; NULL: kept in the data folder. Behind it stand up to GN_FILES_OTHERS other paths
     * with the same content, one after the other; "" ends them. */
    char *path;
    char *copy;          /* of one that is kept there: where the user has fetched it, too; NULL: nowhere */
    char *private_files; /* of a folder, as in its link; NULL: none */
    bool spare;          /* our own copy goes when another is found; if there is none, */
    bool needed;         /* it stays: a folder has it */
    bool lost;           /* it was CHANGED when we looked last: not announced */
    gn_time_us suspected_at, look_after; /* since it was touched; a lost one, when it is asked for */
};

struct gn_files_catalog;

/* Called when an item's file no longer matches its index entry. Returns the error for the requests that need it. */
typedef enum gn_err (*gn_files_suspect_fn)(void *data, struct gn_files_item *item);

/* ---- life ---- */

/* Reads the index. Errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_catalog_new(struct gn_files_catalog **out, const struct gn_files_env *env,
                                               struct gn_files_pool *pool, gn_files_suspect_fn suspect, void *data);
/* Looks at all files, and removes what an earlier life has left. */
void gn_files_catalog_start(struct gn_files_catalog *c);
/* Writes what is pending. From now on nothing is looked for or announced. */
void gn_files_catalog_close(struct gn_files_catalog *c);
/* The last words of a quiet one to disk and store. */
void gn_files_catalog_finish(struct gn_files_catalog *c);
void gn_files_catalog_free(struct gn_files_catalog *c); /* no thread is at work */
/* Writes and removes some of what is due. True: there is more. */
bool gn_files_catalog_tick(struct gn_files_catalog *c);

/* ---- reading ---- */

size_t gn_files_catalog_len(const struct gn_files_catalog *c);
size_t gn_files_catalog_listed(const struct gn_files_catalog *c); /* of these, those with a name */
/* NULL: not known. It stays valid until the next change. */
const struct gn_files_item *gn_files_item_get(struct gn_files_catalog *c, const struct gn_id *id);
/* Returns the item whose id has this discovery key, or NULL. */
const struct gn_files_item *gn_files_item_by_key(const struct gn_files_catalog *c, const struct gn_id *key);
/* Is it a copy in our own folder that was fetched, and can come again? */
bool gn_files_item_is_cached(const struct gn_files_item *item);
/* All of them: start with *cursor 0; NULL at the end. Changes end it. */
const struct gn_files_item *gn_files_item_next(struct gn_files_catalog *c, uint32_t *cursor);
/* The folder's own id, and those of the files in it: gives *out. Any thread. Errors of reading its list. */
GN_MUST_CHECK enum gn_err gn_files_folder_contents(const struct gn_files_catalog *c, struct gn_id **out, size_t *len,
                                                   const struct gn_id *id);
/* As it is in the store, after what is pending. Errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_entry(struct gn_files_catalog *c, struct gn_blob_entry *out,
                                              const struct gn_id *id);
/* Opens its file: *out, to be given back with gn_files_open_put; or NULL, and w hears of it later. FULL: its bytes are
 * looked for, CHANGED: they are nowhere. NOT_FOUND, CLOSED, DESCRIPTORS, NO_MEMORY, errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_open(struct gn_files_catalog *c, struct gn_files_open **out,
                                             struct gn_files_waiter *w, const struct gn_id *id);
/* A link to it that has our addresses, whether or not it is served now. */
void gn_files_item_link(struct gn_files_catalog *c, char out[GN_FILE_LINK_MAX + 1U], const struct gn_files_item *item);
/* For the control API, with a link to it that has our addresses. */
void gn_files_item_describe(struct gn_files_catalog *c, struct gn_api_file *out, char link[GN_FILE_LINK_MAX + 1U],
                            const struct gn_files_item *item);
/* All with a name: fills `out` and `links`, each with room for gn_files_catalog_listed of them. */
void gn_files_catalog_describe(struct gn_files_catalog *c, struct gn_api_file *out,
                               char (*links)[GN_FILE_LINK_MAX + 1U]);

/* ---- changes ---- */

/* Takes a file into the index, or changes what is known of it. name NULL: a member of a folder. It is written to the
 * store with the next flush. FULL, NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_files_item_put(struct gn_files_catalog *c, const struct gn_blob_entry *entry,
                                            const char *name, const char *path, uint64_t total);
/* Which files of a folder that is known only their owner may read (overlay/files/private.h); copied. Written with the
 * next put. */
GN_MUST_CHECK enum gn_err gn_files_item_private(struct gn_files_catalog *c, const struct gn_id *id,
                                                const char *private_files);
/* The same content is at `path` now, where the user wants it. When one that is kept in the data folder goes, that copy
 * is shared. Errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_copied(struct gn_files_catalog *c, const struct gn_id *id, const char *path);
/* NOT_FOUND: it is not listed. Errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_pin(struct gn_files_catalog *c, const struct gn_id *id, bool pinned);
void gn_files_item_promise(struct gn_files_catalog *c, const struct gn_id *id, gn_time_us until);  /* `promised` */
void gn_files_item_withhold(struct gn_files_catalog *c, const struct gn_id *id, gn_time_us until); /* `withheld` */
void gn_files_item_sent(struct gn_files_catalog *c, const struct gn_id *id, uint64_t members);     /* sent_members */
void gn_files_item_served(struct gn_files_catalog *c, const struct gn_id *id, uint64_t bytes);
/* Writes what is pending, durably. Errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_items_flush(struct gn_files_catalog *c);
/* Removes it from the index at once, and its tree from the disk when that cannot be in use. */
void gn_files_item_remove(struct gn_files_catalog *c, const struct gn_id *id);
/* Announces the content in the DHT, or withdraws it (node/files/announce.h). */
void gn_files_provide(struct gn_files_catalog *c, const struct gn_id *id, bool provide);
/* After a start: brings the stored announcements of the content up to date. */
void gn_files_provide_restore(struct gn_files_catalog *c, const struct gn_id *id);
/* Sets whether the content id itself is announced. NOT_FOUND: the content is not listed. Errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_set_public(struct gn_files_catalog *c, const struct gn_id *id, bool is_public);

/* ---- is it still there? ---- */

/* Its file is not as it was when it was hashed: `err`. Returns the answer for those that want it now: FULL while we
 * look for its bytes, CHANGED when they are nowhere, err when it is not known. */
enum gn_err gn_files_item_changed(struct gn_files_catalog *c, const struct gn_id *id, enum gn_err err);
/* Its bytes were read and are others, though the file looks untouched. They are looked for elsewhere; where they are
 * nowhere it is as if the file had been changed, and a fetch brings it again. */
void gn_files_item_damaged(struct gn_files_catalog *c, const struct gn_id *id);
/* Records that no copy of the item's content was found, and withdraws its announcement. */
void gn_files_item_lose(struct gn_files_catalog *c, struct gn_files_item *item);
/* Returns the number of items for which no copy was found. */
size_t gn_files_catalog_lost(const struct gn_files_catalog *c);

/* ---- for relocate.c and unshare.c ---- */

/* Like gn_files_item_get, but the caller may change the item's state and paths. */
struct gn_files_item *gn_files_item_edit(struct gn_files_catalog *c, const struct gn_id *id);
/* Queues the item's name, paths, pin and time of last use for the next flush. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_rewrite(struct gn_files_catalog *c, const struct gn_files_item *item);
/* Removes the item's name and announcement. The item stays in the index as a member of a folder. */
void gn_files_item_unlist(struct gn_files_catalog *c, struct gn_files_item *item);
/* Returns a counter that grows whenever a manifest is put into the index. */
uint64_t gn_files_catalog_manifests(const struct gn_files_catalog *c);
bool gn_files_catalog_is_closing(const struct gn_files_catalog *c);
/* Reads a folder's manifest on any thread. The caller must free *bytes, even after an error. */
GN_MUST_CHECK enum gn_err gn_files_manifest_read(const struct gn_files_catalog *c, uint8_t **bytes,
                                                 struct gn_manifest *m, const struct gn_id *id);
/* Computes the content id of a file in a manifest. */
void gn_files_member_id(struct gn_id *out, const struct gn_manifest_entry *e);
/* Returns the length of a path list (see gn_files_item.path) without its final empty string, or 0 for NULL. */
size_t gn_files_paths_len(const char *paths);

/* ---- what leaves the disk ---- */

enum gn_files_claim_type {
    GN_FILES_CLAIM_FETCH, /* of `id` */
    GN_FILES_CLAIM_HASH,  /* what comes of it is not known yet: nothing is removed meanwhile */
    GN_FILES_CLAIM_INDEX, /* the same; the files of manifest `id` are being put into the index */
};
/* Content is being put on the disk, of which the index hears later. */
struct gn_files_claim {
    struct gn_list_node node;
    enum gn_files_claim_type type;
    struct gn_id id;
};
void gn_files_claim(struct gn_files_catalog *c, struct gn_files_claim *claim, enum gn_files_claim_type type,
                    const struct gn_id *id);
bool gn_files_is_claimed(const struct gn_files_catalog *c, enum gn_files_claim_type type, const struct gn_id *id);
void gn_files_claim_drop(struct gn_files_claim *claim); /* also one that was never made */
/* Content without an entry leaves the disk, as soon as it cannot be on its way there again. */
void gn_files_discard(struct gn_files_catalog *c, const struct gn_id *id, uint32_t flags);

#endif
