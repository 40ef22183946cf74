/* node/files/catalog/catalog.c - the index of files in memory and in the store. */
#include "node/files/catalog/catalog.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/path.h"
#include "node/files/catalog/announce.h"
#include "node/names/names.h"
#include "overlay/files/discovery.h"
#include "overlay/files/manifest_path.h"

#define ACCESS_FLAGS ((uint32_t)(GN_BLOB_RESTRICTED | GN_BLOB_UNANNOUNCED))
#define PAGE 256U /* Number of entries that are read from the store in one call. */
#define FLUSH_MAX \
    (GN_STORE_BATCH_OPS / 2U) /* Maximum number of entries in one transaction. Each entry needs two writes. */
#define PENDING_MAX 1024U
#define USED_EVERY 3600U /* An item's time of last use is written at most once in this many seconds. */

struct gn_files_catalog {
    const struct gn_files_env *env;
    bool closing;
    struct gn_files_announcer *announcer;
    struct gn_map items; /* Maps a content's discovery key (a hash of its id) to a struct gn_files_item pointer. */
    size_t listed;
    struct gn_list roots;
    size_t roots_len;
    uint64_t manifests; /* Number of times that a manifest was put into the index since the node started. */
    uint64_t damages;
    struct gn_list pending; /* Entries that wait to be written to the store. */
    size_t pending_len;
    struct gn_files_discards *discards;
    struct gn_list audiences; /* The audiences of all restricted shares. */
    bool has_restricted;      /* An item is or was restricted. */
    bool index_broken;        /* The stored index has entries that cannot be decoded. */
    size_t lost;              /* Number of items that have `lost` set. */
    gn_files_suspect_fn suspect;
    void *suspect_data;
};

static void erase_item(struct gn_files_catalog *c, struct gn_files_item *item);

/* ---- items in memory ---- */

struct gn_files_item *gn_files_item_edit(struct gn_files_catalog *c, const struct gn_id *id)
{
    struct gn_id key;
    gn_discovery_key(&key, id);
    struct gn_files_item **item = gn_map_get(&c->items, &key);
    return item ? *item : NULL;
}

const struct gn_files_item *gn_files_item_by_key(const struct gn_files_catalog *c, const struct gn_id *key)
{
    struct gn_files_item **item = gn_map_get(&c->items, key);
    return item ? *item : NULL;
}

const struct gn_files_item *gn_files_item_get(struct gn_files_catalog *c, const struct gn_id *id)
{
    return gn_files_item_edit(c, id);
}

bool gn_files_item_is_cached(const struct gn_files_item *item)
{
    return item->name && !item->path && (item->flags & GN_BLOB_FETCHED);
}

bool gn_files_item_is_listed(const struct gn_files_item *item)
{
    return item->name || item->partial;
}

bool gn_files_item_is_whole(const struct gn_files_item *item)
{
    return !(item->flags & GN_BLOB_MANIFEST) || (item->name && item->changed == 0);
}

size_t gn_files_catalog_roots(const struct gn_files_catalog *c)
{
    return c->roots_len;
}

const struct gn_files_item *gn_files_root_next(const struct gn_files_catalog *c, const struct gn_files_item *item)
{
    struct gn_list_node *n = item ? gn_list_next(&c->roots, &item->root_node) : gn_list_first(&c->roots);
    return n ? GN_CONTAINER_OF(n, struct gn_files_item, root_node) : NULL;
}

/* Call this function after each change of the item's name or flags. */
static void update_roots(struct gn_files_catalog *c, struct gn_files_item *item)
{
    const bool is_root = item->name || (item->flags & GN_BLOB_MANIFEST);
    if (is_root == gn_list_is_linked(&item->root_node))
        return;
    if (is_root)
        gn_list_push_back(&c->roots, &item->root_node);
    else
        gn_list_remove(&item->root_node);
    c->roots_len = is_root ? c->roots_len + 1U : c->roots_len - 1U;
}

size_t gn_files_catalog_len(const struct gn_files_catalog *c)
{
    return gn_map_len(&c->items);
}

size_t gn_files_catalog_listed(const struct gn_files_catalog *c)
{
    return c->listed;
}

size_t gn_files_catalog_lost(const struct gn_files_catalog *c)
{
    return c->lost;
}

uint64_t gn_files_catalog_manifests(const struct gn_files_catalog *c)
{
    return c->manifests;
}

bool gn_files_catalog_is_closing(const struct gn_files_catalog *c)
{
    return c->closing;
}

const struct gn_files_item *gn_files_item_next(struct gn_files_catalog *c, uint32_t *cursor)
{
    void *value = NULL;
    return gn_map_next(&c->items, cursor, NULL, &value) ? *(struct gn_files_item **)value : NULL;
}

static void item_free(struct gn_files_catalog *c, struct gn_files_item *item)
{
    c->roots_len -= gn_list_is_linked(&item->root_node);
    gn_list_remove(&item->root_node);
    gn_alloc_free(c->env->alloc, item->name);
    gn_alloc_free(c->env->alloc, item->partial);
    gn_alloc_free(c->env->alloc, item->path);
    gn_alloc_free(c->env->alloc, item->copy);
    gn_alloc_free(c->env->alloc, item->private_files);
    gn_alloc_free(c->env->alloc, item->protected_files);
    gn_alloc_free(c->env->alloc, item->bitmap);
    gn_alloc_free(c->env->alloc, item->patch);
    gn_files_audience_free(item->audience, c->env->alloc);
    gn_alloc_free(c->env->alloc, item);
}

static void free_items(struct gn_files_catalog *c)
{
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&c->items, &cursor, NULL, &value);)
        item_free(c, *(struct gn_files_item **)value);
    gn_map_fini(&c->items);
}

static enum gn_err item_new(struct gn_files_catalog *c, struct gn_files_item **out, const struct gn_id *id)
{
    struct gn_files_item *item = gn_alloc_zeroed(c->env->alloc, 1, sizeof *item);
    *out = NULL;
    if (!item)
        return GN_E_NO_MEMORY;
    item->id = *id;
    struct gn_id key;
    gn_discovery_key(&key, id);
    enum gn_err err = gn_map_set(&c->items, &key, &item);
    if (err)
        gn_alloc_free(c->env->alloc, item);
    else
        *out = item;
    return err;
}

size_t gn_files_paths_len(const char *paths)
{
    const char *end = paths;
    while (end && *end)
        end += strlen(end) + 1U;
    return (size_t)(end - paths);
}

char *gn_files_paths_copy(const struct gn_files_env *env, const char *paths)
{
    const size_t len = gn_files_paths_len(paths);
    char *copy = gn_alloc_zeroed(env->alloc, 1, len + 1U);
    return copy && paths ? memcpy(copy, paths, len) : copy;
}

/* Returns a new path list with `path` first, followed by up to GN_FILES_OTHER_PATHS different paths from `old`. */
static char *join_paths(const struct gn_files_catalog *c, const char *path, const char *old)
{
    const size_t len = strlen(path) + 1U;
    char *out = gn_alloc_zeroed(c->env->alloc, 1, len + gn_files_paths_len(old) + 1U);
    unsigned n = 0;
    if (!out)
        return NULL;
    memcpy(out, path, len);
    char *end = out + len;
    for (; old && *old && n < GN_FILES_OTHER_PATHS; old += strlen(old) + 1U) {
        if (strcmp(old, path) == 0)
            continue;
        memcpy(end, old, strlen(old) + 1U);
        end += strlen(old) + 1U;
        n++;
    }
    return out;
}

/* Announces the item's part, or withdraws a part that this node cannot or must not serve. */
static void announce_partial(struct gn_files_catalog *c, const struct gn_files_item *item)
{
    gn_files_announce_part(c->announcer, &item->id, item->partial && !item->lost && !(item->flags & ACCESS_FLAGS));
}

static enum gn_err set_partial(struct gn_files_catalog *c, struct gn_files_item *item, const struct gn_api_file *part)
{
    const size_t name_size = strlen(part->name) + 1U;
    struct gn_files_partial *partial = gn_alloc_zeroed(c->env->alloc, 1, sizeof *partial + name_size);
    char *paths = partial ? join_paths(c, part->path, item->path) : NULL;
    if (!paths) {
        gn_alloc_free(c->env->alloc, partial);
        return GN_E_NO_MEMORY;
    }
    partial->size = part->have;
    memcpy(partial->name, part->name, name_size);
    gn_alloc_free(c->env->alloc, item->partial);
    gn_alloc_free(c->env->alloc, item->path);
    item->partial = partial;
    item->path = paths;
    item->total = part->size;
    return GN_OK;
}

static void forget_partial(struct gn_files_catalog *c, struct gn_files_item *item)
{
    if (!item->partial)
        return;
    gn_alloc_free(c->env->alloc, item->partial);
    gn_alloc_free(c->env->alloc, item->path);
    item->partial = NULL;
    item->path = NULL;
    announce_partial(c, item);
}

/* Gives the item a name and a path, so that it appears in the list of files. */
static enum gn_err item_list(struct gn_files_catalog *c, struct gn_files_item *item, const char *name, const char *path,
                             uint64_t total)
{
    forget_partial(c, item); /* The paths of a part must not count as whole copies. */
    char *new_name = gn_files_text(c->env, name);
    char *new_path = path ? join_paths(c, path, item->path) : NULL;
    if (!new_name || (path && !new_path)) {
        gn_alloc_free(c->env->alloc, new_name);
        gn_alloc_free(c->env->alloc, new_path);
        return GN_E_NO_MEMORY;
    }
    if (!item->name)
        c->listed++;
    gn_alloc_free(c->env->alloc, item->name);
    gn_alloc_free(c->env->alloc, item->path);
    item->name = new_name;
    item->path = new_path;
    item->total = total;
    update_roots(c, item);
    return GN_OK;
}

/* Replaces *list with a copy of `text`, or with NULL if `text` is NULL or empty. */
static enum gn_err set_list(struct gn_files_catalog *c, char **list, const char *text)
{
    const bool is_empty = !text || !text[0];
    char *copy = is_empty ? NULL : gn_files_text(c->env, text);
    if (!is_empty && !copy)
        return GN_E_NO_MEMORY;
    gn_alloc_free(c->env->alloc, *list);
    *list = copy;
    return GN_OK;
}

struct gn_id gn_files_bitmap_id(const struct gn_private_ref *bitmap)
{
    struct gn_merkle_hash root;
    struct gn_id id;
    memcpy(root.b, bitmap->root.b, sizeof root.b);
    gn_merkle_content_id(&id, bitmap->length, &root);
    return id;
}

static struct gn_files_item *find_bitmap(struct gn_files_catalog *c, const struct gn_files_item *folder)
{
    if (!folder->bitmap)
        return NULL;
    const struct gn_id id = gn_files_bitmap_id(folder->bitmap);
    return gn_files_item_edit(c, &id);
}

static enum gn_err set_bitmap(struct gn_files_catalog *c, struct gn_files_item *folder,
                              const struct gn_private_ref *ref)
{
    gn_alloc_free(c->env->alloc, folder->bitmap);
    folder->bitmap = ref->length > 0 ? gn_alloc_zeroed(c->env->alloc, 1, sizeof *ref) : NULL;
    if (folder->bitmap)
        *folder->bitmap = *ref;
    return folder->bitmap || ref->length == 0 ? GN_OK : GN_E_NO_MEMORY;
}

struct gn_id gn_files_patch_id(const struct gn_patch_ref *patch)
{
    struct gn_merkle_hash root;
    struct gn_id id;
    memcpy(root.b, patch->root.b, sizeof root.b);
    gn_merkle_content_id(&id, patch->length, &root);
    return id;
}

static struct gn_files_item *find_patch(struct gn_files_catalog *c, const struct gn_files_item *version)
{
    if (!version->patch)
        return NULL;
    const struct gn_id id = gn_files_patch_id(version->patch);
    return gn_files_item_edit(c, &id);
}

static enum gn_err set_patch(struct gn_files_catalog *c, struct gn_files_item *version, const struct gn_patch_ref *ref)
{
    if (!version->patch && !(version->patch = gn_alloc_zeroed(c->env->alloc, 1, sizeof *ref)))
        return GN_E_NO_MEMORY;
    *version->patch = *ref;
    return GN_OK;
}

/* ---- items in the store ---- */

struct pending_write {
    struct gn_list_node node;
    struct gn_id id;
    bool remove;
    size_t entry_len, meta_len;
    uint8_t bytes[]; /* The encoded entry, followed by the encoded metadata. */
};

static size_t meta_encode(uint8_t out[GN_FILES_LISTING_MAX], const struct gn_files_item *item)
{
    const char *others = item->path ? item->path + strlen(item->path) + 1U : item->copy;
    struct gn_files_listing listing = {.name = item->name,
                                       .path = item->path,
                                       .private_files = item->private_files,
                                       .protected_files = item->protected_files,
                                       .total = item->total,
                                       .pinned = item->pinned,
                                       .used_at = item->used_at};
    if (others)
        listing.other_paths = gn_slice_of(others, gn_files_paths_len(others));
    if (item->audience) {
        listing.peers = item->audience->peers;
        listing.peers_len = item->audience->peers_len;
    }
    if (item->bitmap)
        listing.bitmap = *item->bitmap;
    if (item->patch)
        listing.patch = *item->patch;
    if (item->partial) {
        listing.part_name = item->partial->name;
        listing.part_size = item->partial->size;
    }
    return gn_files_listing_encode(out, &listing);
}

/* Sets the item's other paths, or item->copy if the item has no path. Errors are ignored because these paths are
 * only hints. */
static void restore_other_paths(struct gn_files_catalog *c, struct gn_files_item *item, struct gn_slice s)
{
    const size_t len = item->path ? strlen(item->path) + 1U : 0;
    if (len == 0) {
        item->copy = join_paths(c, (const char *)s.data, NULL);
        return;
    }
    char *all = gn_alloc_zeroed(c->env->alloc, 1, len + s.len + 1U);
    if (!all)
        return;
    memcpy(all, item->path, len);
    memcpy(all + len, s.data, s.len);
    gn_alloc_free(c->env->alloc, item->path);
    item->path = all;
}

static enum gn_err meta_decode(struct gn_files_catalog *c, struct gn_files_item *item, struct gn_slice bytes)
{
    struct gn_files_listing listing;
    struct gn_files_listing_buffer buffer;
    enum gn_err err = gn_files_listing_decode(&listing, &buffer, bytes, !(item->flags & GN_BLOB_MEMBER));
    if (!err && listing.name)
        err = item_list(c, item, listing.name, listing.path, listing.total);
    if (!err && listing.part_name)
        err = set_partial(
            c, item,
            &(struct gn_api_file){
                .name = listing.part_name, .path = listing.path, .size = listing.total, .have = listing.part_size});
    if (err)
        return err;
    if (listing.other_paths.len > 0)
        restore_other_paths(c, item, listing.other_paths);
    if (set_list(c, &item->private_files, listing.private_files) ||
        set_list(c, &item->protected_files, listing.protected_files))
        return GN_E_NO_MEMORY;
    item->pinned = listing.pinned;
    item->used_at = listing.used_at;
    /* If the list of peers is damaged, a restricted share is not served. */
    if (listing.peers && (item->flags & GN_BLOB_UNANNOUNCED))
        err = gn_files_item_admit(c, &item->id, listing.peers, listing.peers_len);
    if (!err && listing.patch.length > 0)
        err = set_patch(c, item, &listing.patch);
    return err ? err : set_bitmap(c, item, &listing.bitmap);
}

static enum gn_err queue_bytes(struct gn_files_catalog *c, const struct gn_blob_entry *entry,
                               const struct gn_files_item *item, struct gn_slice meta)
{
    uint8_t bytes[GN_BLOB_ENTRY_MAX];
    const size_t entry_len = entry ? gn_blob_entry_encode(bytes, entry) : 0;
    if (entry && entry_len == 0)
        return GN_E_INVALID;
    struct pending_write *p = gn_alloc_zeroed(c->env->alloc, 1, sizeof *p + entry_len + meta.len);
    if (!p)
        return GN_E_NO_MEMORY;
    p->id = item->id;
    p->remove = !entry;
    p->entry_len = entry_len;
    p->meta_len = meta.len;
    if (entry)
        memcpy(p->bytes, bytes, entry_len);
    if (meta.len > 0)
        memcpy(p->bytes + entry_len, meta.data, meta.len);
    gn_list_push_back(&c->pending, &p->node);
    c->pending_len++;
    gn_files_tick_start(c->env);
    return GN_OK;
}

static enum gn_err queue_with_meta(struct gn_files_catalog *c, const struct gn_blob_entry *entry,
                                   const struct gn_files_item *item)
{
    uint8_t meta[GN_FILES_LISTING_MAX];
    return queue_bytes(c, entry, item, gn_slice_of(meta, meta_encode(meta, item)));
}

/* The digest omits `added_at`, so the entry of an unchanged file keeps the time at which it was first written. */
static uint64_t digest_entry(const struct gn_blob_entry *e)
{
    const uint64_t fields[] = {gn_hash_table(e->path, strlen(e->path)), (uint64_t)e->mtime_ns, e->inode, e->flags};
    return gn_hash_table(fields, sizeof fields) | 1U;
}

/* Queues a write to the store, unless it would change nothing. If `entry` is NULL, the item is deleted there. */
static enum gn_err queue_write(struct gn_files_catalog *c, const struct gn_blob_entry *entry,
                               struct gn_files_item *item)
{
    const bool has_meta = entry && (gn_files_item_is_listed(item) || item->bitmap || item->patch);
    const uint64_t digest = entry && !has_meta ? digest_entry(entry) : 0;
    if (digest != 0 && digest == item->stored)
        return GN_OK;
    const enum gn_err err =
        has_meta ? queue_with_meta(c, entry, item) : queue_bytes(c, entry, item, (struct gn_slice){});
    item->stored = err ? 0 : digest;
    return err;
}

static enum gn_err allow_missing(enum gn_err err)
{
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

static enum gn_err write_pending(struct gn_files_catalog *c, const struct pending_write *p)
{
    char name[GN_FILES_LISTING_KEY_MAX];
    struct gn_store *s = c->env->store;
    gn_files_listing_key(name, &p->id);
    if (p->remove) {
        enum gn_err err = allow_missing(gn_store_file_del(s, &p->id));
        return err ? err : allow_missing(gn_store_meta_del(s, name));
    }
    enum gn_err err = gn_store_file_put(s, &p->id, gn_slice_of(p->bytes, p->entry_len));
    if (err)
        return err;
    return p->meta_len > 0 ? gn_store_meta_put(s, name, gn_slice_of(p->bytes + p->entry_len, p->meta_len))
                           : allow_missing(gn_store_meta_del(s, name));
}

static enum gn_err write_batch(struct gn_files_catalog *c)
{
    size_t n = 0;
    enum gn_err err = gn_store_begin(c->env->store);
    if (err)
        return err;
    GN_LIST_FOR (at, &c->pending) {
        err = write_pending(c, GN_CONTAINER_OF(at, struct pending_write, node));
        if (err || ++n == FLUSH_MAX)
            break;
    }
    enum gn_err done = gn_store_commit(c->env->store);
    if (err || done)
        return err ? err : done;
    while (n-- > 0) {
        gn_alloc_free(c->env->alloc, GN_CONTAINER_OF(gn_list_pop_front(&c->pending), struct pending_write, node));
        c->pending_len--;
    }
    return GN_OK;
}

enum gn_err gn_files_items_flush(struct gn_files_catalog *c)
{
    enum gn_err err = GN_OK;
    if (gn_list_is_empty(&c->pending))
        return GN_OK;
    gn_host_flush(c->env->host);
    while (!err && !gn_list_is_empty(&c->pending))
        err = write_batch(c);
    if (err)
        GN_LOG(c->env->log, GN_LOG_ERROR, "files.index.failed", GN_F_ERR("err", err),
               GN_F_STR("detail", gn_store_error_text(c->env->store)));
    /* Drop pending index writes, so that a full store cannot exhaust memory. The affected files are hashed again
     * when they are next shared. */
    while (c->pending_len > PENDING_MAX || (c->closing && c->pending_len > 0)) {
        struct pending_write *dropped = GN_CONTAINER_OF(gn_list_pop_front(&c->pending), struct pending_write, node);
        struct gn_files_item *item = gn_files_item_edit(c, &dropped->id);
        if (item)
            item->stored = 0;
        gn_alloc_free(c->env->alloc, dropped);
        c->pending_len--;
    }
    return err;
}

enum gn_err gn_files_item_entry(struct gn_files_catalog *c, struct gn_blob_entry *out, const struct gn_id *id)
{
    for (struct gn_list_node *n = gn_list_last(&c->pending); n; n = gn_list_prev(&c->pending, n)) {
        const struct pending_write *p = GN_CONTAINER_OF(n, struct pending_write, node);
        if (gn_id_eq(&p->id, id))
            return p->remove ? GN_E_NOT_FOUND : gn_blob_entry_decode(out, gn_slice_of(p->bytes, p->entry_len));
    }
    return gn_blob_entry_get(c->env->store, out, id);
}

/* ---- folders ---- */

enum gn_err gn_files_manifest_read(const struct gn_files_catalog *c, uint8_t **bytes, struct gn_manifest *m,
                                   const struct gn_id *id)
{
    char path[GN_BLOB_PATH_MAX + 1U];
    size_t len = 0;
    *bytes = NULL;
    enum gn_err err = gn_files_own_path(c->env, path, id);
    if (!err)
        err = gn_os_file_read(c->env->alloc, bytes, &len, path, GN_MANIFEST_BYTES_MAX);
    return err ? err : gn_manifest_open(m, gn_slice_of(*bytes, len));
}

void gn_files_member_id(struct gn_id *out, const struct gn_manifest_entry *e)
{
    struct gn_merkle_hash root;
    memcpy(root.b, e->root, sizeof root.b);
    gn_merkle_content_id(out, e->length, &root);
}

bool gn_files_member_may_be_below(char out[GN_BLOB_PATH_MAX + 1U], const char *root, const struct gn_manifest_entry *e)
{
    char name[GN_NAME_PATH_MAX + 1U];
    gn_manifest_path_decode(name, e->path);
    const int len = snprintf(out, GN_BLOB_PATH_MAX + 1U, "%s/%s", root, name);
    return len > 0 && (size_t)len <= GN_BLOB_PATH_MAX && gn_blob_may_be_at(out, e->length);
}

enum gn_err gn_files_folder_contents(const struct gn_files_catalog *c, struct gn_id **out, size_t *len,
                                     const struct gn_id *id)
{
    struct gn_manifest m;
    struct gn_manifest_entry e;
    uint8_t *bytes = NULL;
    enum gn_err err = gn_files_manifest_read(c, &bytes, &m, id);
    *out = err ? NULL : gn_alloc_zeroed(c->env->alloc, m.files + 1U, sizeof **out);
    if (!err && !*out)
        err = GN_E_NO_MEMORY;
    if (!err) {
        (*out)[0] = *id;
        *len = 1;
    }
    for (size_t at = 0; !err && gn_manifest_next(&m, &e, &at);)
        if (gn_manifest_is_file(&e) && *len <= m.files)
            gn_files_member_id(&(*out)[(*len)++], &e);
    gn_alloc_free(c->env->alloc, bytes);
    return err;
}

/* ---- restricted shares ---- */

enum gn_err gn_files_item_admit(struct gn_files_catalog *c, const struct gn_id *id, const struct gn_id *peers,
                                size_t len)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (!item || !item->name)
        return GN_E_NOT_FOUND;
    if (!item->audience) {
        item->audience = gn_alloc_zeroed(c->env->alloc, 1, sizeof *item->audience);
        if (!item->audience)
            return GN_E_NO_MEMORY;
        item->audience->share = *id;
        gn_list_push_back(&c->audiences, &item->audience->node);
    }
    return gn_files_audience_add(item->audience, peers, len);
}

/* Returns true if the share is a folder that contains the file `id`. The manifest is read at the first call. */
static bool is_in_share(struct gn_files_catalog *c, struct gn_files_audience *a, const struct gn_id *id)
{
    struct gn_id *contents = NULL;
    size_t len = 0;
    if (!a->contents && (gn_files_item_edit(c, &a->share)->flags & GN_BLOB_MANIFEST) &&
        gn_files_folder_contents(c, &contents, &len, &a->share) == GN_OK)
        gn_files_audience_set_contents(a, contents, len);
    return gn_files_audience_has_content(a, id);
}

bool gn_files_item_allows(struct gn_files_catalog *c, const struct gn_files_item *item, const struct gn_id *peer)
{
    if (!(item->flags & GN_BLOB_RESTRICTED))
        return true;
    if (c->env->names && gn_names_is_removed(c->env->names, peer))
        return false;
    if (item->audience && gn_files_audience_has_peer(item->audience, peer))
        return true;
    GN_LIST_FOR (n, &c->audiences) {
        struct gn_files_audience *a = GN_CONTAINER_OF(n, struct gn_files_audience, node);
        if (gn_files_audience_has_peer(a, peer) &&
            (is_in_share(c, a, &item->id) || item == find_bitmap(c, gn_files_item_get(c, &a->share))))
            return true;
    }
    return false;
}

bool gn_files_item_is_private(struct gn_files_catalog *c, const struct gn_id *id)
{
    const struct gn_files_item *item = gn_list_is_empty(&c->audiences) ? NULL : gn_files_item_get(c, id);
    if (!item || item->length == 0)
        return false;
    GN_LIST_FOR (n, &c->audiences) {
        if (item->audience || is_in_share(c, GN_CONTAINER_OF(n, struct gn_files_audience, node), id))
            return true;
    }
    return false;
}

bool gn_files_catalog_has_restricted(const struct gn_files_catalog *c)
{
    return c->has_restricted;
}

const char *gn_files_catalog_find_restricted(struct gn_files_catalog *c, const char *path)
{
    GN_LIST_FOR (n, &c->audiences) {
        const char *shared = gn_files_item_get(c, &GN_CONTAINER_OF(n, struct gn_files_audience, node)->share)->path;
        if (shared && (gn_path_below(shared, path) || gn_path_below(path, shared)))
            return shared;
    }
    return NULL;
}

/* Returns true if the item is a restricted share, and an unrestricted share contains it or one of its files. */
static bool is_exposed(struct gn_files_catalog *c, const struct gn_files_item *item)
{
    struct gn_files_audience *a = item->audience;
    if ((item->flags & ACCESS_FLAGS) != ACCESS_FLAGS || !a)
        return (item->flags & ACCESS_FLAGS) == GN_BLOB_UNANNOUNCED;
    if (!a->is_exposure_known) {
        (void)is_in_share(c, a, &item->id); /* This call loads a->contents. */
        a->is_exposure_known = true;
        a->is_exposed = false;
        for (size_t i = 0; !a->is_exposed && i < a->contents_len; i++) {
            const struct gn_files_item *file = gn_files_item_get(c, &a->contents[i]);
            a->is_exposed = file && file->length > 0 && !(file->flags & GN_BLOB_RESTRICTED);
        }
    }
    return a->is_exposed;
}

static void forget_exposures(struct gn_files_catalog *c)
{
    GN_LIST_FOR (n, &c->audiences)
        GN_CONTAINER_OF(n, struct gn_files_audience, node)->is_exposure_known = false;
}

void gn_files_item_unrestrict(struct gn_files_catalog *c, const struct gn_id *id, bool is_root)
{
    struct gn_files_item *item = c->has_restricted ? gn_files_item_edit(c, id) : NULL;
    if (!item)
        return;
    if (item->flags & GN_BLOB_RESTRICTED)
        forget_exposures(c);
    item->flags &= ~(is_root ? ACCESS_FLAGS : (uint32_t)GN_BLOB_RESTRICTED);
}

enum gn_err gn_files_item_restrict(struct gn_files_catalog *c, struct gn_files_item *item)
{
    struct gn_blob_entry entry;
    forget_exposures(c);
    item->flags |= GN_BLOB_RESTRICTED;
    c->has_restricted = true;
    const enum gn_err err = gn_blob_entry_get(c->env->store, &entry, &item->id);
    if (err)
        return err;
    entry.flags |= GN_BLOB_RESTRICTED;
    return queue_write(c, &entry, item);
}

/* Returns the access flags that `item` has after `entry` was put into the index. `item` is NULL for new content. */
static uint32_t access_after_put(const struct gn_files_item *item, const struct gn_blob_entry *entry, bool is_named)
{
    const uint32_t flags = item ? item->flags & ACCESS_FLAGS : entry->flags & GN_BLOB_RESTRICTED;
    const bool becomes_root = !(item && item->name) && (is_named || (entry->flags & GN_BLOB_MANIFEST));
    return becomes_root && ((flags | entry->flags) & GN_BLOB_RESTRICTED) ? flags | GN_BLOB_UNANNOUNCED : flags;
}

/* ---- announcements and links ---- */

static bool is_unannounced(struct gn_files_catalog *c, const struct gn_id *id)
{
    const struct gn_files_item *item = gn_files_item_edit(c, id);
    return item && (item->flags & ACCESS_FLAGS);
}

static bool is_public_item(struct gn_files_catalog *c, const struct gn_id *id)
{
    const struct gn_files_item *item = gn_files_item_edit(c, id);
    return item && (item->flags & GN_BLOB_PUBLIC);
}

void gn_files_provide(struct gn_files_catalog *c, const struct gn_id *id, bool provide)
{
    if (provide && !is_unannounced(c, id))
        gn_files_announce(c->announcer, id, is_public_item(c, id));
    else
        gn_files_announce_withdraw(c->announcer, id);
}

void gn_files_provide_restore(struct gn_files_catalog *c, const struct gn_id *id)
{
    if (!is_unannounced(c, id))
        gn_files_announce_restore(c->announcer, id, is_public_item(c, id));
}

/* Puts the file's raw name into the link, because the catalog stores only the sanitized name. A file that was
 * fetched under a different name keeps the catalog's name. */
static void keep_raw_name(struct gn_file_link *link, const struct gn_files_item *item)
{
    char shown[GN_NAME_COMPONENT_MAX + 1U];
    const char *slash = item->path ? strrchr(item->path, '/') : NULL;
    if (!slash || slash[1] == '\0' || strlen(slash + 1) > GN_NAME_COMPONENT_MAX)
        return;
    gn_name_sanitize(shown, gn_slice_str(slash + 1));
    if (strcmp(shown, link->name) == 0)
        (void)snprintf(link->file_name, sizeof link->file_name, "%s", slash + 1);
}

void gn_files_item_link(struct gn_files_catalog *c, char out[GN_FILE_LINK_MAX + 1U], const struct gn_files_item *item)
{
    struct gn_file_link link = {.root = item->id, .has_size = true, .size = item->total};
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    link.folder = (item->flags & GN_BLOB_MANIFEST) != 0;
    link.executable = !link.folder && (item->flags & GN_BLOB_EXECUTABLE);
    link.has_symlinks = (item->flags & GN_BLOB_SYMLINKS) != 0;
    link.is_public = (item->flags & GN_BLOB_PUBLIC) != 0;
    link.restricted = (item->flags & GN_BLOB_UNANNOUNCED) != 0;
    if (link.folder)
        (void)snprintf(link.private_files, sizeof link.private_files, "%s",
                       item->private_files ? item->private_files : "");
    else if (item->flags & GN_BLOB_PRIVATE)
        link.private_files[0] = '1';
    if (item->protected_files)
        (void)snprintf(link.protected_files, sizeof link.protected_files, "%s", item->protected_files);
    if (item->bitmap)
        link.bitmap = *item->bitmap;
    const struct gn_files_item *patch = find_patch(c, item);
    if (patch && !patch->lost)
        link.patch = *item->patch;
    if (item->name)
        gn_name_sanitize(link.name, gn_slice_str(item->name));
    keep_raw_name(&link, item);
    link.peers_len = gn_host_addrs(c->env->host, addrs);
    for (size_t i = 0; i < link.peers_len; i++)
        link.peers[i] = (struct gn_contact){.id = *gn_host_id(c->env->host), .addr = addrs[i]};
    gn_file_link_print(out, &link);
}

void gn_files_item_describe(struct gn_files_catalog *c, struct gn_api_file *out, char link[GN_FILE_LINK_MAX + 1U],
                            const struct gn_files_item *item)
{
    bool shared = !item->lost; /* A file that has changed and is still being checked is reported as shared. */
    const struct gn_files_item *patch = find_patch(c, item);
    if (shared)
        gn_files_item_link(c, link, item);
    *out = (struct gn_api_file){
        .root = item->id,
        .name = item->name ? item->name : "",
        .path = item->path,
        .kind = item->flags & GN_BLOB_MANIFEST ? "folder" : "file",
        .state = !shared || item->changed > 0 ? "changed" : (item->flags & GN_BLOB_FETCHED ? "complete" : "shared"),
        .link = shared ? link : NULL,
        .size = item->total,
        .have = shared ? item->total : 0,
        .served = item->served + item->sent_members + (patch ? patch->served : 0),
        .kept = !item->path,
        .pinned = item->pinned,
        .is_public = (item->flags & GN_BLOB_PUBLIC) != 0,
        .restricted = (item->flags & GN_BLOB_UNANNOUNCED) != 0,
        .exposed = is_exposed(c, item)};
    if (!item->partial)
        return;
    out->name = item->partial->name;
    out->state = shared && item->changed == 0 ? "part" : "changed";
    out->link = NULL; /* The link would lack the folder's private files, which only a whole copy records. */
    out->have = shared ? item->partial->size : 0;
}

/* ---- changing items ---- */

enum gn_err gn_files_item_put(struct gn_files_catalog *c, const struct gn_blob_entry *entry, const char *name,
                              const char *path, uint64_t total)
{
    struct gn_blob_entry e = *entry, old;
    struct gn_files_item *item = gn_files_item_edit(c, &entry->id);
    enum gn_err err = GN_OK;
    bool known = item != NULL;
    const uint32_t access = access_after_put(item, entry, name != NULL);
    const bool shared_by_user =
        (name && !(entry->flags & GN_BLOB_FETCHED)) || (known && item->name && !(item->flags & GN_BLOB_FETCHED));
    if (!item)
        err = item_new(c, &item, &entry->id);
    if (!err && name)
        err = item_list(c, item, name, path, total);
    if (err) {
        if (!known && item)
            erase_item(c, item);
        return err;
    }
    if (known && item->state == GN_FILES_SHARED && (item->flags & GN_BLOB_OWN_FILE) && !(e.flags & GN_BLOB_OWN_FILE) &&
        gn_files_item_entry(c, &old, &e.id) == GN_OK)
        /* The copy in the data folder is preferred to the user's file, because no other program modifies it. */
        e = old;
    if (name && !(entry->flags & GN_BLOB_FETCHED)) /* The link follows the mode of the file that was shared last. */
        e.flags = (e.flags & ~(uint32_t)GN_BLOB_PRIVATE) | (entry->flags & GN_BLOB_PRIVATE);
    e.flags =
        (e.flags & ~(uint32_t)(GN_BLOB_MEMBER | GN_BLOB_PUBLIC)) | (item->flags & (GN_BLOB_PUBLIC | GN_BLOB_SYMLINKS));
    e.flags = (e.flags & ~ACCESS_FLAGS) | access;
    if (!item->name)
        e.flags |= GN_BLOB_MEMBER;
    /* Content that the user has shared is never evicted, even if it was also fetched or repaired. */
    if (shared_by_user)
        e.flags &= ~(uint32_t)GN_BLOB_FETCHED;
    if (e.added_at == 0)
        e.added_at = gn_os_clock_wall();
    item->used_at = gn_os_clock_wall();
    item->root = e.root;
    item->length = e.length;
    item->flags = e.flags;
    update_roots(c, item);
    c->has_restricted |= (e.flags & GN_BLOB_RESTRICTED) != 0;
    item->state = GN_FILES_SHARED;
    c->lost -= item->lost;
    item->lost = false;
    item->changed = 0;
    if (item->spare && !(e.flags & GN_BLOB_OWN_FILE))
        gn_files_discard(c, &item->id, GN_BLOB_OWN_FILE);
    item->spare = false;
    c->manifests += (e.flags & GN_BLOB_MANIFEST) != 0;
    gn_files_open_forget(c->env->opens, &item->id);
    if (item->partial)
        announce_partial(c, item);
    return queue_write(c, &e, item);
}

enum gn_err gn_files_item_put_partial(struct gn_files_catalog *c, const struct gn_api_file *part)
{
    struct gn_blob_entry entry;
    struct gn_files_item *item = gn_files_item_edit(c, &part->root);
    GN_CHECK(item && !item->name && part->path);
    enum gn_err err = gn_files_item_entry(c, &entry, &item->id);
    if (!err)
        err = set_partial(c, item, part);
    if (!err && part->restricted)
        entry.flags |= GN_BLOB_RESTRICTED;
    return err ? err : gn_files_item_put(c, &entry, NULL, NULL, part->size);
}

enum gn_err gn_files_item_private(struct gn_files_catalog *c, const struct gn_id *id, const char *private_files,
                                  const char *protected_files, const struct gn_private_ref *bitmap)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (!item)
        return GN_E_NOT_FOUND;
    if (set_list(c, &item->private_files, private_files) || set_list(c, &item->protected_files, protected_files))
        return GN_E_NO_MEMORY;
    struct gn_files_item *old = find_bitmap(c, item);
    const enum gn_err err = set_bitmap(c, item, bitmap);
    if (old && !old->name && old != find_bitmap(c, item))
        erase_item(c, old);
    return err;
}

enum gn_err gn_files_item_protect(struct gn_files_catalog *c, const struct gn_id *id, bool is_protected)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (!item)
        return GN_E_NOT_FOUND;
    if (is_protected == (item->protected_files != NULL))
        return GN_OK;
    return set_list(c, &item->protected_files, is_protected ? "1" : NULL) ? GN_E_NO_MEMORY
                                                                          : gn_files_item_rewrite(c, item);
}

static void remove_patch(struct gn_files_catalog *c, struct gn_files_item *version)
{
    struct gn_files_item *patch = find_patch(c, version);
    if (patch && !patch->name)
        erase_item(c, patch);
    gn_alloc_free(c->env->alloc, version->patch);
    version->patch = NULL;
}

enum gn_err gn_files_item_remove_patch(struct gn_files_catalog *c, const struct gn_id *id)
{
    struct gn_files_item *version = gn_files_item_edit(c, id);
    if (!version || !version->patch)
        return GN_OK;
    remove_patch(c, version);
    return gn_files_item_rewrite(c, version);
}

/* A replaced download stays listed, so regular updates would otherwise fill the data folder with patches. */
#define FETCHED_PATCHES_MAX 8U

/* Removes the patch of the least recently used download other than `newest`, if too many downloads have a patch. */
static enum gn_err limit_fetched_patches(struct gn_files_catalog *c, const struct gn_files_item *newest)
{
    const struct gn_files_item *oldest = NULL;
    size_t others = 0;
    for (const struct gn_files_item *item = NULL; (item = gn_files_root_next(c, item));) {
        if (item == newest || !item->patch || !(item->flags & GN_BLOB_FETCHED))
            continue;
        others++;
        if (!oldest || item->used_at < oldest->used_at)
            oldest = item;
    }
    if (others < FETCHED_PATCHES_MAX)
        return GN_OK;
    return gn_files_item_remove_patch(c, &oldest->id);
}

enum gn_err gn_files_item_set_patch(struct gn_files_catalog *c, const struct gn_id *id,
                                    const struct gn_blob_entry *patch)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    struct gn_patch_ref ref = {.length = patch->length};
    if (!item)
        return GN_E_NOT_FOUND;
    memcpy(ref.root.b, patch->root.b, sizeof ref.root.b);
    struct gn_files_item *old = find_patch(c, item);
    enum gn_err err = set_patch(c, item, &ref);
    if (!err) /* The reference is stored first, so that a crash cannot leave an item that is never removed. */
        err = gn_files_item_rewrite(c, item);
    if (!err)
        err = gn_files_item_put(c, patch, NULL, NULL, patch->length);
    if (old && !old->name && old != find_patch(c, item))
        erase_item(c, old);
    return !err && (item->flags & GN_BLOB_FETCHED) ? limit_fetched_patches(c, item) : err;
}

static void erase_item(struct gn_files_catalog *c, struct gn_files_item *item)
{
    struct gn_id id = item->id;
    uint32_t flags = item->flags;
    GN_CHECK((!item->name || c->listed > 0) && (!item->lost || c->lost > 0));
    c->lost -= item->lost;
    gn_files_open_forget(c->env->opens, &item->id);
    forget_partial(c, item);
    if (item->name) {
        c->listed--;
        gn_files_provide(c, &item->id, false);
    }
    if (queue_write(c, NULL, item))
        GN_LOG(c->env->log, GN_LOG_WARN, "files.remove.failed", GN_F_ID("content", &item->id));
    struct gn_id key;
    gn_discovery_key(&key, &id);
    (void)gn_map_remove(&c->items, &key);
    item_free(c, item);
    gn_files_discard(c, &id, flags);
}

void gn_files_item_remove(struct gn_files_catalog *c, const struct gn_id *id)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    struct gn_files_item *bitmap = item ? find_bitmap(c, item) : NULL;
    if (bitmap && !bitmap->name)
        erase_item(c, bitmap);
    if (!item)
        return;
    remove_patch(c, item);
    erase_item(c, item);
}

enum gn_err gn_files_item_rewrite(struct gn_files_catalog *c, const struct gn_files_item *item)
{
    struct gn_blob_entry entry;
    enum gn_err err = gn_files_item_entry(c, &entry, &item->id);
    return err ? err : queue_write(c, &entry, gn_files_item_edit(c, &item->id));
}

void gn_files_item_served(struct gn_files_catalog *c, const struct gn_id *id, uint64_t bytes)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (!item)
        return;
    item->served += bytes;
    const gn_wall_s now = gn_os_clock_wall();
    if (!item->name || now < item->used_at + USED_EVERY)
        return;
    item->used_at = now;
    /* An error is ignored. The only effect is that the item has an older time of last use after a restart. */
    (void)!gn_files_item_rewrite(c, item);
}

void gn_files_item_sent(struct gn_files_catalog *c, const struct gn_id *id, uint64_t members)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (item)
        item->sent_members = members;
}

void gn_files_item_promise(struct gn_files_catalog *c, const struct gn_id *id, gn_time_us until)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (item)
        item->promised = until;
}

void gn_files_item_withhold(struct gn_files_catalog *c, const struct gn_id *id, gn_time_us until)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (item)
        item->withheld = until;
}

enum gn_err gn_files_item_copied(struct gn_files_catalog *c, const struct gn_id *id, const char *path)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (!item || !gn_files_item_is_cached(item))
        return GN_OK;
    char *copy = join_paths(c, path, NULL);
    if (!copy)
        return GN_E_NO_MEMORY;
    gn_alloc_free(c->env->alloc, item->copy);
    item->copy = copy;
    return gn_files_item_rewrite(c, item);
}

enum gn_err gn_files_item_pin(struct gn_files_catalog *c, const struct gn_id *id, bool pinned)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (!item || !item->name)
        return GN_E_NOT_FOUND;
    item->pinned = pinned;
    enum gn_err err = gn_files_item_rewrite(c, item);
    return err ? err : gn_files_items_flush(c);
}

enum gn_err gn_files_item_set_public(struct gn_files_catalog *c, const struct gn_id *id, bool is_public)
{
    struct gn_blob_entry entry;
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (!item || !item->name)
        return GN_E_NOT_FOUND;
    if (is_public && (item->flags & ACCESS_FLAGS))
        return GN_E_REFUSED;
    enum gn_err err = gn_files_item_entry(c, &entry, id);
    if (err)
        return err;
    entry.flags = is_public ? entry.flags | GN_BLOB_PUBLIC : entry.flags & ~(uint32_t)GN_BLOB_PUBLIC;
    err = queue_write(c, &entry, item);
    if (err)
        return err;
    item->flags = entry.flags;
    gn_files_provide(c, id, !item->lost);
    return gn_files_items_flush(c);
}

void gn_files_item_unlist(struct gn_files_catalog *c, struct gn_files_item *item)
{
    struct gn_blob_entry entry;
    if (!gn_files_item_is_listed(item))
        return;
    remove_patch(c, item);
    forget_partial(c, item);
    c->listed -= item->name != NULL;
    gn_alloc_free(c->env->alloc, item->name);
    gn_alloc_free(c->env->alloc, item->path);
    item->name = NULL;
    item->path = NULL;
    gn_files_audience_free(item->audience, c->env->alloc);
    item->audience = NULL;
    item->flags = (item->flags | GN_BLOB_MEMBER) & ~(uint32_t)(GN_BLOB_PUBLIC | GN_BLOB_UNANNOUNCED);
    update_roots(c, item);
    gn_files_provide(c, &item->id, false);
    if (gn_files_item_entry(c, &entry, &item->id))
        return;
    entry.flags = (entry.flags | GN_BLOB_MEMBER) & ~(uint32_t)(GN_BLOB_PUBLIC | GN_BLOB_UNANNOUNCED);
    if (queue_write(c, &entry, item))
        GN_LOG(c->env->log, GN_LOG_WARN, "files.unlist.failed", GN_F_ID("content", &item->id));
}

/* ---- deleting files from the disk ---- */

static enum gn_files_need find_need(void *data, const struct gn_id *id)
{
    const struct gn_files_item *item = gn_files_item_get(data, id);
    if (!item)
        return GN_FILES_NEED_NOTHING;
    return item->flags & GN_BLOB_OWN_FILE ? GN_FILES_NEED_TREE_AND_COPY : GN_FILES_NEED_TREE;
}

void gn_files_claim(struct gn_files_catalog *c, struct gn_files_claim *claim, enum gn_files_claim_type type,
                    const struct gn_id *id)
{
    gn_files_discards_claim(c->discards, claim, type, id);
}

bool gn_files_is_claimed(const struct gn_files_catalog *c, enum gn_files_claim_type type, const struct gn_id *id)
{
    return gn_files_discards_is_claimed(c->discards, type, id);
}

void gn_files_discard(struct gn_files_catalog *c, const struct gn_id *id, uint32_t flags)
{
    gn_files_discards_add(c->discards, id, flags);
}

/* ---- opening files, and reporting changed files ---- */

enum gn_err gn_files_item_changed(struct gn_files_catalog *c, const struct gn_id *id, enum gn_err err)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    return item ? c->suspect(c->suspect_data, item) : err;
}

void gn_files_item_damaged(struct gn_files_catalog *c, const struct gn_id *id)
{
    struct gn_files_item *item = gn_files_item_edit(c, id);
    struct gn_blob_entry entry;
    c->damages++;
    if (!item || item->state != GN_FILES_SHARED || gn_files_item_entry(c, &entry, id))
        return;
    entry.mtime_ns = GN_FILES_DAMAGED_MTIME;
    if (queue_write(c, &entry, item) == GN_OK && gn_files_items_flush(c) == GN_OK)
        (void)c->suspect(c->suspect_data, item);
}

uint64_t gn_files_catalog_damages(const struct gn_files_catalog *c)
{
    return c->damages;
}

enum gn_err gn_files_item_open(struct gn_files_catalog *c, struct gn_files_open **out, struct gn_files_waiter *w,
                               const struct gn_id *id)
{
    struct gn_blob_entry entry;
    if (gn_files_open_find(c->env->opens, out, w, id))
        return GN_OK;
    if (c->closing)
        return GN_E_CLOSED;
    struct gn_files_item *item = gn_files_item_edit(c, id);
    if (!item)
        return GN_E_NOT_FOUND;
    if (item->state != GN_FILES_SHARED)
        return c->suspect(c->suspect_data, item);
    enum gn_err err = gn_files_item_entry(c, &entry, id);
    return err ? err : gn_files_open_new(c->env->opens, w, &entry);
}

void gn_files_item_lose(struct gn_files_catalog *c, struct gn_files_item *item)
{
    GN_CHECK(!item->lost);
    item->lost = true;
    c->lost++;
    if (item->name)
        gn_files_provide(c, &item->id, false);
    else if (item->partial)
        announce_partial(c, item);
}

/* ---- life cycle ---- */

struct page {
    struct gn_blob_entry *entries;
    size_t len;
};

static bool collect_entry(void *data, const struct gn_blob_entry *e)
{
    struct page *p = data;
    p->entries[p->len++] = *e;
    return true;
}

static enum gn_err load_item(struct gn_files_catalog *c, const struct gn_blob_entry *e)
{
    char name[GN_FILES_LISTING_KEY_MAX];
    struct gn_files_item *item = NULL;
    struct gn_slice meta;
    enum gn_err err = item_new(c, &item, &e->id);
    if (err)
        return err;
    item->root = e->root;
    item->length = e->length;
    item->total = e->length;
    item->flags = e->flags;
    update_roots(c, item);
    c->has_restricted |= (e->flags & GN_BLOB_RESTRICTED) != 0;
    if ((e->flags & GN_BLOB_MEMBER) && !(e->flags & GN_BLOB_MANIFEST)) {
        item->stored = digest_entry(e);
        return GN_OK;
    }
    gn_files_listing_key(name, &e->id);
    err = gn_store_meta_get(c->env->store, &meta, name);
    if (!err)
        err = meta_decode(c, item, meta);
    /* A file whose metadata is lost is still listed, under a placeholder name. */
    if (err == GN_E_NOT_FOUND || err == GN_E_CORRUPT)
        err = e->flags & GN_BLOB_MEMBER ? GN_OK : item_list(c, item, "unnamed", e->path, e->length);
    return err;
}

static enum gn_err load_index(struct gn_files_catalog *c)
{
    struct page p = {.entries = gn_alloc_zeroed(c->env->alloc, PAGE, sizeof *p.entries)};
    struct gn_id after;
    size_t broken = 0;
    bool first = true;
    enum gn_err err = p.entries ? GN_OK : GN_E_NO_MEMORY;
    do {
        size_t bad = 0;
        p.len = 0;
        if (!err)
            err = gn_blob_entry_list(c->env->store, &bad, first ? NULL : &after, PAGE, collect_entry, &p);
        broken += bad;
        for (size_t i = 0; !err && i < p.len; i++)
            err = load_item(c, &p.entries[i]);
        if (p.len > 0)
            after = p.entries[p.len - 1U].id;
        first = false;
    } while (!err && p.len > 0);
    c->index_broken = broken > 0;
    if (broken > 0)
        GN_LOG(c->env->log, GN_LOG_WARN, "files.index.broken", GN_F_U64("entries", broken));
    gn_alloc_free(c->env->alloc, p.entries);
    return err;
}

enum gn_err gn_files_catalog_new(struct gn_files_catalog **out, const struct gn_files_env *env,
                                 gn_files_suspect_fn suspect, void *data)
{
    struct gn_files_catalog *c = gn_alloc_zeroed(env->alloc, 1, sizeof *c);
    *out = NULL;
    if (!c)
        return GN_E_NO_MEMORY;
    c->env = env;
    c->suspect = suspect;
    c->suspect_data = data;
    gn_map_init(&c->items, env->alloc, GN_ID_BYTES, sizeof(struct gn_files_item *), GN_FILES_ITEMS_MAX);
    gn_list_init(&c->roots);
    gn_list_init(&c->pending);
    gn_list_init(&c->audiences);
    enum gn_err err = gn_files_announcer_new(&c->announcer, env);
    if (!err)
        err = gn_files_discards_new(&c->discards, env, find_need, c);
    if (!err)
        err = load_index(c);
    if (err)
        gn_files_catalog_free(c);
    else
        *out = c;
    return err;
}

void gn_files_catalog_start(struct gn_files_catalog *c)
{
    for (const struct gn_files_item *item = NULL; (item = gn_files_root_next(c, item));) {
        if (item->name)
            gn_files_provide_restore(c, &item->id);
        else if (item->partial)
            announce_partial(c, item);
    }
    /* Do not delete any Merkle trees if the index is empty or damaged, because the index may be restored from a
     * backup and would then need them. */
    if (!c->index_broken && gn_map_len(&c->items) > 0)
        gn_files_discards_find_orphans(c->discards);
}

void gn_files_catalog_close(struct gn_files_catalog *c)
{
    (void)!gn_files_items_flush(c);
    c->closing = true;
    gn_files_discards_close(c->discards);
}

void gn_files_catalog_finish(struct gn_files_catalog *c)
{
    GN_CHECK(c->closing);
    (void)!gn_files_items_flush(c);
    gn_files_discards_finish(c->discards);
}

void gn_files_catalog_free(struct gn_files_catalog *c)
{
    if (!c)
        return;
    gn_files_announcer_free(c->announcer);
    free_items(c);
    gn_files_discards_free(c->discards);
    gn_alloc_free(c->env->alloc, c);
}

bool gn_files_catalog_tick(struct gn_files_catalog *c)
{
    (void)!gn_files_items_flush(c); /* An error is logged, and the next tick tries again. */
    gn_files_discards_tick(c->discards);
    const bool announcing = !c->closing && gn_files_announcer_tick(c->announcer);
    return announcing || !gn_list_is_empty(&c->pending) || !gn_files_discards_is_empty(c->discards);
}
