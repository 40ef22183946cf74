/* node/files/catalog/catalog.h - the index of shared and fetched content, with the location of each file.
 *
 * The catalog is the only module that writes the index. All functions must be called on the event loop's thread,
 * unless their comment allows other threads.
 */
#ifndef GN_NODE_FILES_CATALOG_CATALOG_H
#define GN_NODE_FILES_CATALOG_CATALOG_H

#include "node/files/catalog/audience.h"
#include "node/files/catalog/discards.h"
#include "node/files/catalog/listing.h"
#include "node/files/catalog/opens.h"
#include "overlay/files/link.h"
#include "overlay/files/manifest.h"
#include "rpc/api/api.h"

#define GN_FILES_ITEMS_MAX (1U << 20U) /* Maximum number of items, including the files inside shared folders. */
/* The modification time that marks the entry of a damaged file. No real file has this time. */
#define GN_FILES_DAMAGED_MTIME INT64_MIN

enum gn_files_state {
    GN_FILES_SHARED,
    GN_FILES_SUSPECT, /* The file was modified or deleted, and candidate paths are being hashed. */
    GN_FILES_MISSED,  /* The content is not at its known paths, and the shared folders are being searched. */
    GN_FILES_CHANGED, /* No copy of the content was found. */
};

/* The latest download of selected entries of a folder, which users know as a part. */
struct gn_files_partial {
    uint64_t size; /* Total size of the selected files. */
    char name[];
};

struct gn_files_item {
    struct gn_list_node root_node; /* Links the item into the catalog's roots, if it is one. */
    struct gn_id id;
    struct gn_merkle_hash root;
    uint64_t length; /* Length of the content. The content of a folder is its manifest. */
    uint64_t total;  /* Size of the file, or the total size of a folder's files. */
    uint64_t served;
    uint64_t sent_members; /* Bytes of a folder's files that were sent to peers. */
    gn_wall_s used_at;     /* When the item was last shared, fetched, read or served, accurate to an hour. */
    bool pinned;           /* The item is never evicted. */
    /* Time (gn_os_clock_boot) until which this node has promised a peer to keep the item, so that the peer could
     * delete its own copy. */
    gn_time_us promised;
    gn_time_us withheld; /* Before this time, the node does not promise any peer to keep this item. */
    uint64_t stored;     /* A digest of the entry that is stored or pending, or 0 if the next put must write it. */
    uint32_t flags;      /* A combination of enum gn_blob_flag values. */
    enum gn_files_state state;
    uint32_t changed; /* Number of a folder's files that have changed since the folder was shared. */
    /* The item's name. It is NULL for a file that is only part of a shared folder and is not listed by itself. */
    char *name;
    /* Set if the node serves a part of this folder from `path`. A named item counts as whole, so `name` is NULL. */
    struct gn_files_partial *partial;
    /* The path that the user shared or fetched to, or NULL if the content is in the data folder. The string is
     * followed by up to GN_FILES_OTHER_PATHS other NUL-terminated paths with the same content, and then by an empty
     * string. */
    char *path;
    char *copy; /* A path to which the user has also fetched this cached item, or NULL. */
    /* The list of a folder's files that only their owner may read, in the format of overlay/files/private.h. May be
     * NULL. */
    char *private_files;
    char *protected_files; /* The list of the files that their group may read too, in the same format. May be NULL. */
    struct gn_private_ref *bitmap;      /* The unlisted item that makes those lists exact, or NULL. */
    struct gn_patch_ref *patch;         /* The unlisted item that updates an older version to this content, or NULL. */
    struct gn_files_audience *audience; /* The peers of a restricted share, or NULL for any other item. */
    bool spare; /* True if the copy in the data folder should be deleted as soon as a different copy is found. */
    /* Used together with `spare`. True if a folder contains this file, so the copy in the data folder must stay if
     * no other copy is found. */
    bool needed;
    bool lost; /* True if the last search found no copy of the content. The item is then not announced in the DHT. */
    /* Time at which the item's file was found to have changed, and the earliest time to search for the content again
     * if it is lost. */
    gn_time_us suspected_at, look_after;
};

struct gn_files_catalog;

/* Called when an item's file no longer matches its index entry. Returns the error to report to the requests that
 * need the file. */
typedef enum gn_err (*gn_files_suspect_fn)(void *data, struct gn_files_item *item);

/* ---- life cycle ---- */

/* Loads the index. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_catalog_new(struct gn_files_catalog **out, const struct gn_files_env *env,
                                               gn_files_suspect_fn suspect, void *data);
/* Restores the DHT announcements of all items, and deletes the Merkle trees that belong to no item. */
void gn_files_catalog_start(struct gn_files_catalog *c);
/* Writes the pending entries. No search or announcement starts afterwards. */
void gn_files_catalog_close(struct gn_files_catalog *c);
/* Writes the remaining index entries and deletes the remaining unused files at shutdown. No worker job may be
 * running. */
void gn_files_catalog_finish(struct gn_files_catalog *c);
void gn_files_catalog_free(struct gn_files_catalog *c);
/* Writes pending entries, deletes some unused files and starts announcements. Returns true if work remains. */
bool gn_files_catalog_tick(struct gn_files_catalog *c);

/* ---- reading items ---- */

size_t gn_files_catalog_len(const struct gn_files_catalog *c);
size_t gn_files_catalog_listed(const struct gn_files_catalog *c); /* Returns the number of items that have a name. */
/* The roots are the items that have a name or are manifests, and are usually few. gn_files_root_next returns the root
 * after `item`, the first root for NULL, and NULL at the end. */
size_t gn_files_catalog_roots(const struct gn_files_catalog *c);
const struct gn_files_item *gn_files_root_next(const struct gn_files_catalog *c, const struct gn_files_item *item);
/* Returns the item, or NULL if it is unknown. The pointer is valid until the catalog changes. */
const struct gn_files_item *gn_files_item_get(struct gn_files_catalog *c, const struct gn_id *id);
/* Returns the item with this discovery key (the hash of its content id), or NULL. */
const struct gn_files_item *gn_files_item_by_key(const struct gn_files_catalog *c, const struct gn_id *key);
/* Returns true if the item was fetched into the data folder, and can therefore be evicted. */
bool gn_files_item_is_cached(const struct gn_files_item *item);
/* Returns true if the item appears in the list of files, either with its name or as a part. */
bool gn_files_item_is_listed(const struct gn_files_item *item);
/* Returns false for a folder of which this node is known to lack a file. */
bool gn_files_item_is_whole(const struct gn_files_item *item);
/* Returns the next item, or NULL at the end. *cursor must start at 0. Adding or removing an item invalidates the
 * cursor. */
const struct gn_files_item *gn_files_item_next(struct gn_files_catalog *c, uint32_t *cursor);
/* Returns the folder's id, followed by the ids of its files, in an array that the caller must free. It may be called
 * on any thread. Fails if the manifest cannot be read. */
GN_MUST_CHECK enum gn_err gn_files_folder_contents(const struct gn_files_catalog *c, struct gn_id **out, size_t *len,
                                                   const struct gn_id *id);
/* Reads the item's entry from the pending writes or from the store. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_entry(struct gn_files_catalog *c, struct gn_blob_entry *out,
                                              const struct gn_id *id);
/* Opens the item's file. If the file is already open, sets *out, which must be released with gn_files_open_put.
 * Otherwise sets *out to NULL and notifies `w` later. Returns GN_E_FULL while the content is being searched for, and
 * GN_E_CHANGED if no copy was found. Can also return GN_E_NOT_FOUND, GN_E_CLOSED, GN_E_DESCRIPTORS, GN_E_NO_MEMORY
 * or an error of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_open(struct gn_files_catalog *c, struct gn_files_open **out,
                                             struct gn_files_waiter *w, const struct gn_id *id);
/* Writes a link to the item that contains this node's addresses, even if the item cannot be served now. */
void gn_files_item_link(struct gn_files_catalog *c, char out[GN_FILE_LINK_MAX + 1U], const struct gn_files_item *item);
/* Describes the item for the control API. out->link points into `link`. */
void gn_files_item_describe(struct gn_files_catalog *c, struct gn_api_file *out, char link[GN_FILE_LINK_MAX + 1U],
                            const struct gn_files_item *item);

/* ---- changing items ---- */

/* Adds a file to the index, or updates its item. `name` is NULL for a file that is only part of a folder. The next
 * flush writes the entry to the store. Returns GN_E_FULL if the catalog has GN_FILES_ITEMS_MAX items. Returns
 * GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_files_item_put(struct gn_files_catalog *c, const struct gn_blob_entry *entry,
                                            const char *name, const char *path, uint64_t total);
/* Lists and announces the part of a downloaded folder that `root`, `name`, `path`, `size`, `have` and `restricted` of
 * `part` describe. The folder must have no name. Returns the errors of gn_files_item_entry and gn_files_item_put. */
GN_MUST_CHECK enum gn_err gn_files_item_put_partial(struct gn_files_catalog *c, const struct gn_api_file *part);
/* Copies the lists of a folder's private and protected files (overlay/files/private.h). The next gn_files_item_put or
 * gn_files_item_rewrite stores them. A valid `bitmap` is served and removed together with the folder. */
GN_MUST_CHECK enum gn_err gn_files_item_private(struct gn_files_catalog *c, const struct gn_id *id,
                                                const char *private_files, const char *protected_files,
                                                const struct gn_private_ref *bitmap);
/* Sets and stores whether the link of a listed single file marks that file as protected. Returns GN_E_NOT_FOUND for an
 * unknown id, or the errors of gn_files_item_rewrite. */
GN_MUST_CHECK enum gn_err gn_files_item_protect(struct gn_files_catalog *c, const struct gn_id *id, bool is_protected);
/* Returns the content id of a bitmap. It may be called on any thread. */
struct gn_id gn_files_bitmap_id(const struct gn_private_ref *bitmap);
/* Adds `patch` to the index as an unlisted item, which is served and removed together with the item `id`. An earlier
 * patch of that item is removed. Returns GN_E_NOT_FOUND for an unknown id, or the errors of gn_files_item_put. */
GN_MUST_CHECK enum gn_err gn_files_item_set_patch(struct gn_files_catalog *c, const struct gn_id *id,
                                                  const struct gn_blob_entry *patch);
/* Removes the patch of the item `id`, if it has one. Returns the errors of gn_files_item_rewrite. */
GN_MUST_CHECK enum gn_err gn_files_item_remove_patch(struct gn_files_catalog *c, const struct gn_id *id);
/* Returns the content id of a patch. It may be called on any thread. */
struct gn_id gn_files_patch_id(const struct gn_patch_ref *patch);
/* Records that the user has a copy of a cached item at `path`. That copy is shared when the item is evicted. Returns
 * the errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_copied(struct gn_files_catalog *c, const struct gn_id *id, const char *path);
/* Protects the item from eviction, or ends that protection. Returns GN_E_NOT_FOUND if the item is not listed. */
GN_MUST_CHECK enum gn_err gn_files_item_pin(struct gn_files_catalog *c, const struct gn_id *id, bool pinned);
/* Sets the time until which this node has promised a peer to keep the item. */
void gn_files_item_promise(struct gn_files_catalog *c, const struct gn_id *id, gn_time_us until);
/* Sets the time before which this node makes no new promise to keep the item. */
void gn_files_item_withhold(struct gn_files_catalog *c, const struct gn_id *id, gn_time_us until);
/* Sets the number of bytes of a folder's files that were sent to peers. */
void gn_files_item_sent(struct gn_files_catalog *c, const struct gn_id *id, uint64_t members);
void gn_files_item_served(struct gn_files_catalog *c, const struct gn_id *id, uint64_t bytes);
/* Writes all pending entries durably. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_items_flush(struct gn_files_catalog *c);
/* Removes the item from the index immediately. Its Merkle tree is deleted once no running download or share can need
 * it. */
void gn_files_item_remove(struct gn_files_catalog *c, const struct gn_id *id);
/* Announces the content in the DHT, or withdraws it (node/files/catalog/announce.h). */
void gn_files_provide(struct gn_files_catalog *c, const struct gn_id *id, bool provide);
/* Brings the stored announcements of the content up to date after the node has started. */
void gn_files_provide_restore(struct gn_files_catalog *c, const struct gn_id *id);
/* Sets whether the content id itself is announced. Returns GN_E_NOT_FOUND if the content is not listed, and
 * GN_E_REFUSED for an attempt to announce restricted content. */
GN_MUST_CHECK enum gn_err gn_files_item_set_public(struct gn_files_catalog *c, const struct gn_id *id, bool is_public);

/* ---- restricted shares ----
 *
 * A new item is restricted if its entry has GN_BLOB_RESTRICTED. gn_files_item_put never changes whether a known item
 * is restricted, so a download or a repair cannot expose a file.
 */

/* Returns true if the item may be served to `peer`. */
bool gn_files_item_allows(struct gn_files_catalog *c, const struct gn_files_item *item, const struct gn_id *peer);
/* Returns true if the content is not empty, and is a restricted share or a file of one. */
bool gn_files_item_is_private(struct gn_files_catalog *c, const struct gn_id *id);
/* Returns true if any item has been restricted since the node started. */
bool gn_files_catalog_has_restricted(const struct gn_files_catalog *c);
/* Implements gn_files_find_restricted. */
const char *gn_files_catalog_find_restricted(struct gn_files_catalog *c, const char *path);
/* Adds peers to the restricted share `id`. gn_files_item_rewrite stores them. Returns GN_E_NOT_FOUND, GN_E_NO_MEMORY,
 * or GN_E_LIMIT if the share would have more than GN_API_SHARE_PEERS_MAX peers. */
GN_MUST_CHECK enum gn_err gn_files_item_admit(struct gn_files_catalog *c, const struct gn_id *id,
                                              const struct gn_id *peers, size_t len);
/* Lifts the restriction of an item that the user is sharing without restriction. `is_root` is false for a file inside
 * the shared folder. The next gn_files_item_put stores the change. An unknown id is ignored. */
void gn_files_item_unrestrict(struct gn_files_catalog *c, const struct gn_id *id, bool is_root);
/* Restricts an item that no unrestricted share contains any more. The item must have no pending write. Returns the
 * errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_restrict(struct gn_files_catalog *c, struct gn_files_item *item);

/* ---- changed and damaged files ---- */

/* Reports that the item's file has changed since it was hashed. Returns GN_E_FULL while the content is being
 * searched for, GN_E_CHANGED if no copy was found, or `err` if the item is unknown. */
enum gn_err gn_files_item_changed(struct gn_files_catalog *c, const struct gn_id *id, enum gn_err err);
/* Reports that the item's file has wrong bytes although its size and time are unchanged. The content is then
 * searched for like that of a modified file. */
void gn_files_item_damaged(struct gn_files_catalog *c, const struct gn_id *id);
/* Returns a counter that grows whenever gn_files_item_damaged is called. */
uint64_t gn_files_catalog_damages(const struct gn_files_catalog *c);
/* Records that no copy of the item's content was found, and withdraws its announcement. */
void gn_files_item_lose(struct gn_files_catalog *c, struct gn_files_item *item);
/* Returns the number of items for which no copy was found. */
size_t gn_files_catalog_lost(const struct gn_files_catalog *c);

/* ---- for relocate.c and unshare.c ---- */

/* Like gn_files_item_get, but the caller may change the item's state and paths. */
struct gn_files_item *gn_files_item_edit(struct gn_files_catalog *c, const struct gn_id *id);
/* Queues the item's name, paths, pin and time of last use for the next flush. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_item_rewrite(struct gn_files_catalog *c, const struct gn_files_item *item);
/* Removes the item from the list of files and from the DHT. The item stays in the index as a file of a folder. */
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
/* Returns a copy of a path list that the caller must free, or NULL if memory has run out. NULL gives an empty list. */
char *gn_files_paths_copy(const struct gn_files_env *env, const char *paths);
/* Writes the path of the file `e` in a copy of its folder at `root`. Returns true if a file of the right length is
 * there. This function blocks, and may be called on any thread. */
bool gn_files_member_may_be_below(char out[GN_BLOB_PATH_MAX + 1U], const char *root, const struct gn_manifest_entry *e);

/* ---- deleting files from the disk (discards.h) ---- */

/* Sets or replaces a claim, which gn_files_claim_drop releases. `id` is NULL for GN_FILES_CLAIM_HASH. */
void gn_files_claim(struct gn_files_catalog *c, struct gn_files_claim *claim, enum gn_files_claim_type type,
                    const struct gn_id *id);
bool gn_files_is_claimed(const struct gn_files_catalog *c, enum gn_files_claim_type type, const struct gn_id *id);
/* Deletes the files of content that has no index entry, as soon as no claim protects the content. */
void gn_files_discard(struct gn_files_catalog *c, const struct gn_id *id, uint32_t flags);

#endif
