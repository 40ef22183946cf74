/* node/files/share/import.c - walks a shared path, hashes its files on two threads, builds the manifest, and indexes
 * and announces the result. Uploads are stored in the data folder. An uploaded bundle is unpacked, and then continues
 * as a share. */
#include "node/files/share/import.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_file.h"
#include "base/os_io.h"
#include "node/files/share/hashes.h"
#include "node/files/share/os_unpack.h"
#include "node/files/share/os_walk.h"
#include "node/files/share/since.h"
#include "node/limits/limits.h"
#include "overlay/files/manifest.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/blob/os_place.h"

struct gn_files_import {
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    const struct gn_files_unsharer *unsharer;
    struct gn_list shares; /* The shares that are in progress. */
    struct gn_list uploads;
    struct gn_files_hashes hashes;
    uint64_t next_handle;
    bool closing;
};

/* The peers for which a share or an upload is meant. */
struct access {
    bool restricted, limited;
    bool exposes; /* The share is unrestricted, and has a file of a restricted share. */
    size_t to_len;
    struct gn_id to[GN_API_SHARE_PEERS_MAX];
};

struct share;
static bool is_share_idle(const struct share *s);
static void index_some_files(struct share *s);
static void feed_hashers(struct share *s);

#define HASHERS 2U
/* Bytes that one job hashes, which takes a few hundredths of a second. */
#define HASH_STEP (UINT64_C(64) * 1024U * 1024U)
#define INDEX_AT_ONCE (GN_STORE_BATCH_OPS / 2U) /* The catalog writes this many entries in one transaction. */
#define TRIES_MAX 3U /* Maximum number of attempts to hash a file that is modified during hashing. */
/* Maximum number of small files in one job. Waking a thread takes longer than hashing one small file. */
#define RUN_MAX 32U

struct share;

/* A worker that hashes a file, or helps the other hasher with a large file. */
struct hasher {
    struct gn_job work;
    struct share *share;
    size_t index; /* Index of the current file in the list of files to share. */
    /* Index, in the list of files to share, at which the sequence of small files that this worker handles ends. */
    size_t end;
    size_t run_files; /* Number of small files that the last job completed before the current file. */
    uint64_t run_bytes;
    /* The state of hashing the current file. While `busy` is set, only the worker thread may use this pointer. */
    struct gn_blob_hash *hash;
    /* A copy of the pointer `hash`, which the event loop and a second worker that helps with the file may read. */
    struct gn_blob_hash *open;
    struct hasher *helps; /* The hasher whose file this hasher is helping with, or NULL. */
    unsigned helpers;     /* Number of other hashers that are working on this hasher's file. */
    bool busy, finished;
    /* The reason why the current file cannot be shared. The folder is then shared without the file. */
    enum gn_err unreadable;
    unsigned tries;
    bool repeat; /* The current file must be hashed again. */
    enum gn_err err;
};

struct share {
    struct gn_list_node node;
    struct gn_files_claim claim;
    struct gn_files_import *import;
    struct gn_api_call *call; /* The API call that waits for the result, or NULL if there is none. */
    char *path;
    struct access access;
    struct gn_id since;     /* The version from which a patch is shared, or zeros. */
    bool is_since_folder;   /* The catalog has that version, and it is a folder. */
    bool dry_run;           /* The share ends after the walk. */
    bool has_silent_caller; /* This field and the next one are described in struct gn_files_share. */
    uint32_t umask;
    struct gn_files_exclude *exclude;
    struct gn_walk walk;
    struct gn_unpack *unpack; /* The temporary files of an uploaded bundle, or NULL if a path is shared in place. */
    atomic_bool stop;
    bool busy; /* A job is walking the folder, building the manifest, or pausing between batches of index writes. */
    struct gn_job work;
    struct hasher hashers[HASHERS];
    size_t next;
    size_t left;                         /* Number of files that are not hashed yet. */
    struct gn_files_hashes_table *known; /* The hashes from earlier shares of `path`, or NULL for an upload. */
    struct gn_files_hashed *found;       /* The hash of each entry of the walk. Folders and skipped files have none. */
    uint64_t hashed;                     /* Total size of the files that are completely hashed. */
    const struct gn_files_hashed **members; /* One file for each content of a folder, sorted by id. */
    size_t members_len, indexed;
    bool indexing; /* Indexing has started, so a folder's manifest is already in the index. */
    bool was_listed;
    struct gn_blob_entry manifest;
    /* The list of the folder's files that only their owner may read, in the format of overlay/files/private.h. */
    char private_files[GN_PRIVATE_MAX + 1U];
    char protected_files[GN_PRIVATE_MAX + 1U];
    struct gn_blob_entry bitmap; /* Its length is 0 unless one of those lists is full. */
    enum gn_err err;
    char detail[256];
};

/* ---- the files of a share ---- */

static bool is_regular(const struct share *s, size_t i)
{
    return !s->walk.files[i].folder && !s->walk.files[i].target;
}

static bool is_hashed(const struct share *s, size_t i)
{
    return s->found[i].source != GN_FILES_UNHASHED;
}

/* Returns the flags of the index entry of the hashed file `i`. */
static uint32_t entry_flags(const struct share *s, size_t i)
{
    /* The index describes content, and protection belongs to one path in one folder. */
    const uint32_t flags = s->walk.files[i].flags & ~(uint32_t)GN_BLOB_PROTECTED;
    return s->unpack ? flags | GN_BLOB_OWN_FILE : s->found[i].flags | (flags & GN_BLOB_PRIVATE);
}

static bool is_protected(const struct share *s, size_t i)
{
    return is_hashed(s, i) && gn_os_walk_access(&s->walk.files[i], s->umask) == GN_BLOB_PROTECTED;
}

static enum gn_err describe_file(const struct share *s, struct gn_blob_entry *e, size_t i)
{
    const struct gn_files_hashed *file = &s->found[i];
    e->id = file->id;
    e->root = file->root;
    e->length = file->length;
    e->mtime_ns = file->mtime_ns;
    e->inode = file->inode;
    e->dev = file->dev;
    e->added_at = 0;
    e->flags = entry_flags(s, i);
    return s->unpack ? gn_files_own_path(s->import->env, e->path, &e->id) : gn_os_walk_path(&s->walk, e->path, i);
}

/* ---- restricted shares ---- */

static void copy_access(struct access *out, const struct gn_files_share *req)
{
    GN_CHECK(req->to_len <= GN_API_SHARE_PEERS_MAX);
    *out = (struct access){.restricted = req->restricted, .limited = req->limited, .to_len = req->to_len};
    for (size_t i = 0; i < req->to_len; i++)
        out->to[i] = req->to[i];
}

/* Returns an error message if the content is already listed with the other kind of access, and NULL otherwise.
 * Switching would either break the links that were handed out, or give restricted content to every holder of a link. */
static const char *find_conflict(const struct gn_files_import *import, const struct access *a, const struct gn_id *id)
{
    const struct gn_files_item *item = gn_files_item_get(import->catalog, id);
    if (!item || !item->name || a->restricted == ((item->flags & GN_BLOB_UNANNOUNCED) != 0))
        return NULL;
    return a->restricted ? "this content is already shared with everyone who has its link. To restrict it, first "
                           "remove it with 'ghostnet files --unshare ID'"
                         : "this content is restricted to named peers. To share it with everyone who has its link, "
                           "first remove it with 'ghostnet files --unshare ID'";
}

/* Prepares `entry` and the catalog for the gn_files_item_put that adds a file of the share. */
static void apply_access(struct gn_files_import *import, struct access *a, struct gn_blob_entry *entry, bool is_root)
{
    a->exposes = a->exposes || (!a->restricted && gn_files_item_is_private(import->catalog, &entry->id));
    if (a->restricted)
        entry->flags |= GN_BLOB_RESTRICTED;
    else
        gn_files_item_unrestrict(import->catalog, &entry->id, is_root);
}

/* Adds the shared file or folder to the list of files. `is_protected` applies to a single file. After an error,
 * `*detail` is a message or NULL. */
static enum gn_err list_root(struct gn_files_import *import, const char **detail, struct access *a,
                             const struct gn_blob_entry *root, const struct gn_api_file *file, bool is_protected)
{
    struct gn_blob_entry entry = *root;
    *detail = find_conflict(import, a, &entry.id);
    if (*detail)
        return GN_E_EXISTS;
    apply_access(import, a, &entry, true);
    const struct gn_files_item *item = gn_files_item_get(import->catalog, &entry.id);
    const bool keeps_listing = a->limited && item && item->name;
    if (keeps_listing)
        entry.flags |= item->flags & (GN_BLOB_EXECUTABLE | GN_BLOB_PRIVATE | GN_BLOB_MANIFEST);
    enum gn_err err =
        gn_files_item_put(import->catalog, &entry, keeps_listing ? NULL : file->name, file->path, file->size);
    if (!err && !keeps_listing && !(entry.flags & GN_BLOB_MANIFEST))
        err = gn_files_item_protect(import->catalog, &entry.id, is_protected);
    if (!err && a->restricted) {
        err = gn_files_item_admit(import->catalog, &entry.id, a->to, a->to_len);
        *detail = err == GN_E_LIMIT ? "too many peers: a file or folder can be shared with at most 64" : NULL;
        if (!err)
            err = gn_files_item_rewrite(import->catalog, gn_files_item_get(import->catalog, &entry.id));
    }
    return err ? err : gn_files_items_flush(import->catalog);
}

/* ---- ending a share ---- */

struct cleanup {
    struct gn_job work;
    const struct gn_alloc *alloc;
    struct gn_unpack *unpack;
};

static void run_cleanup(struct gn_job *w)
{
    gn_os_unpack_discard(GN_CONTAINER_OF(w, struct cleanup, work)->unpack);
}

static void on_cleaned_up(struct gn_job *w)
{
    struct cleanup *c = GN_CONTAINER_OF(w, struct cleanup, work);
    gn_os_unpack_free(c->unpack);
    gn_alloc_free(c->alloc, c);
}

/* Frees `unpack`, which may be NULL. A worker thread deletes its temporary files, because there can be a million. */
static void release_unpack(struct gn_files_import *import, struct gn_unpack *unpack)
{
    struct cleanup *c = unpack && !import->closing ? gn_alloc_zeroed(import->env->alloc, 1, sizeof *c) : NULL;
    if (c) {
        c->alloc = import->env->alloc;
        c->unpack = unpack;
        gn_job_start(&c->work, import->env->group, GN_JOB_HEAVY, run_cleanup, on_cleaned_up);
    } else if (unpack) {
        gn_os_unpack_free(unpack);
    }
}

static void forget_tree(struct share *s, size_t i)
{
    if (is_hashed(s, i) && (s->unpack || !gn_files_item_get(s->import->catalog, &s->found[i].id)))
        gn_files_discard(s->import->catalog, &s->found[i].id, entry_flags(s, i) & GN_BLOB_OWN_FILE);
}

static void free_share(struct share *s)
{
    struct gn_files_import *import = s->import;
    GN_CHECK(is_share_idle(s));
    gn_list_remove(&s->node);
    /* Releasing this claim allows unused Merkle trees to be deleted again, unless another share is running. */
    gn_files_claim_drop(&s->claim);
    if (s->err && s->indexing && !s->was_listed)
        gn_files_unshare(import->unsharer, NULL, &s->manifest.id);
    else if (s->err && (s->manifest.flags & GN_BLOB_OWN_FILE) && !gn_files_item_get(import->catalog, &s->manifest.id))
        gn_files_discard(import->catalog, &s->manifest.id, s->manifest.flags);
    if (s->err && s->bitmap.length > 0)
        gn_files_discard(import->catalog, &s->bitmap.id, s->bitmap.flags);
    for (size_t i = 0; s->err && s->found && i < s->walk.len; i++)
        forget_tree(s, i);
    if (s->known)
        gn_files_hashes_return(&import->hashes, s->known, s->indexing && !s->err ? &s->manifest.id : NULL);
    gn_alloc_free(import->env->alloc, s->found);
    gn_alloc_free(import->env->alloc, s->members);
    gn_os_walk_free(&s->walk);
    gn_files_exclude_release(s->exclude);
    release_unpack(import, s->unpack);
    gn_alloc_free(import->env->alloc, s->path);
    gn_alloc_free(import->env->alloc, s);
    gn_files_ended(import->env);
}

static void end_share(struct share *s)
{
    char link[GN_FILE_LINK_MAX + 1U];
    struct gn_api_file out;
    struct gn_api_call *call = s->call;
    const struct gn_files_item *item = gn_files_item_get(s->import->catalog, &s->manifest.id);
    if (!s->err && !item)
        s->err = GN_E_NO_MEMORY;
    if (call) {
        call->work = NULL;
        call->cancel = NULL;
        if (s->err) {
            gn_api_fail(call, s->err, s->detail[0] ? s->detail : NULL);
        } else {
            gn_files_item_describe(s->import->catalog, &out, link, item);
            out.exposed |= s->access.exposes || (s->access.restricted && s->walk.is_synced);
            /* The paths are compared too, because a file that was edited since `--to` has another content id. */
            out.exposed |= !s->access.restricted && gn_files_catalog_find_restricted(s->import->catalog, s->path);
            struct gn_slice unmatched[GN_FILES_EXCLUDE_PATTERNS];
            const struct gn_api_shared result = {.file = out,
                                                 .skipped = s->walk.skipped + s->walk.omitted,
                                                 .omitted = s->walk.omitted,
                                                 .unreadable = s->walk.unreadable,
                                                 .warning = s->walk.warning,
                                                 .unmatched = unmatched,
                                                 .unmatched_len = gn_files_exclude_unmatched(s->exclude, unmatched)};
            gn_files_since_respond(s->import->env, s->import->catalog, call, &result, &s->since, s->exclude);
        }
    }
    free_share(s);
}

static bool is_share_idle(const struct share *s)
{
    for (size_t i = 0; i < HASHERS; i++) {
        if (s->hashers[i].busy)
            return false;
    }
    return !s->busy;
}

/* Records the share's first error, and tells all hashers to stop. */
static void fail_share(struct share *s, enum gn_err err, const char *name)
{
    if (s->err)
        return;
    s->err = err;
    atomic_store(&s->stop, true);
    if (name && err != GN_E_CANCELLED)
        (void)snprintf(s->detail, sizeof s->detail, "%.160s: %s", name[0] ? name : s->path, gn_err_text(err));
    for (size_t i = 0; i < HASHERS; i++) {
        if (s->hashers[i].open)
            gn_blob_hash_cancel(s->hashers[i].open);
    }
}

static void end_share_if_idle(struct share *s)
{
    if (!is_share_idle(s))
        return;
    for (size_t i = 0; i < HASHERS; i++) {
        gn_blob_hash_close(s->hashers[i].hash);
        s->hashers[i].hash = NULL;
        s->hashers[i].open = NULL;
    }
    end_share(s);
}

static void report_progress(struct share *s, const char *stage, const char *name)
{
    struct gn_api_progress p = {.stage = stage,
                                .name = name && name[0] ? name : s->path,
                                .done = s->hashed,
                                .total = s->walk.total,
                                .files = s->walk.len};
    for (size_t i = 0; i < HASHERS; i++) {
        if (s->hashers[i].open)
            p.done += gn_blob_hash_bytes(s->hashers[i].open);
    }
    if (s->call)
        gn_api_part(s->call, &p);
}

/* ---- indexing ---- */

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash && slash[1] ? slash + 1 : "root";
}

static void run_nothing(struct gn_job *w)
{
    (void)w;
}

static void on_pause_over(struct gn_job *w)
{
    struct share *s = GN_CONTAINER_OF(w, struct share, work);
    s->busy = false;
    if (s->err)
        end_share_if_idle(s);
    else
        index_some_files(s);
}

/* Adds the folder's manifest to the index before its files. A concurrent unshare then sees that the files are
 * needed, and the next start can clean up after an interrupted share. */
static enum gn_err begin_indexing(struct share *s)
{
    const struct gn_files_item *item = gn_files_item_get(s->import->catalog, &s->manifest.id);
    const char *conflict = find_conflict(s->import, &s->access, &s->manifest.id);
    if (conflict) {
        (void)snprintf(s->detail, sizeof s->detail, "%s", conflict);
        return GN_E_EXISTS;
    }
    apply_access(s->import, &s->access, &s->manifest, true);
    s->was_listed = item && item->name;
    s->indexing = true;
    gn_files_claim(s->import->catalog, &s->claim, GN_FILES_CLAIM_INDEX, &s->manifest.id);
    return s->walk.folder ? gn_files_item_put(s->import->catalog, &s->manifest, NULL, NULL, s->walk.total) : GN_OK;
}

static enum gn_err index_private_files(struct share *s)
{
    struct gn_private_ref ref = {.length = (uint32_t)s->bitmap.length};
    memcpy(ref.root.b, s->bitmap.root.b, sizeof ref.root.b);
    const enum gn_err err =
        gn_files_item_private(s->import->catalog, &s->manifest.id, s->private_files, s->protected_files, &ref);
    if (err || ref.length == 0)
        return err;
    apply_access(s->import, &s->access, &s->bitmap, false);
    return gn_files_item_put(s->import->catalog, &s->bitmap, NULL, NULL, ref.length);
}

static void list_share(struct share *s)
{
    struct gn_files_import *import = s->import;
    char name[GN_NAME_COMPONENT_MAX + 1U];
    gn_name_sanitize(name, gn_slice_str(s->unpack ? s->path : base_name(s->walk.root)));
    enum gn_err err = s->walk.folder ? index_private_files(s) : GN_OK;
    const struct gn_api_file file = {.name = name, .path = s->unpack ? NULL : s->walk.root, .size = s->walk.total};
    const char *detail = NULL;
    if (!err)
        err = list_root(import, &detail, &s->access, &s->manifest, &file, !s->walk.folder && is_protected(s, 0));
    if (detail)
        (void)snprintf(s->detail, sizeof s->detail, "%s", detail);
    if (err)
        fail_share(s, err, NULL);
    else
        gn_files_provide(import->catalog, &s->manifest.id, true);
    end_share_if_idle(s);
}

/* Indexes the next batch of files. A large folder is indexed in batches, so that it does not block the event loop. */
static void index_some_files(struct share *s)
{
    struct gn_blob_entry e;
    enum gn_err err = s->indexing ? GN_OK : begin_indexing(s);
    size_t end = s->indexed + INDEX_AT_ONCE < s->members_len ? s->indexed + INDEX_AT_ONCE : s->members_len;
    for (; !err && s->indexed < end; s->indexed++) {
        err = describe_file(s, &e, (size_t)(s->members[s->indexed] - s->found));
        if (err)
            break;
        apply_access(s->import, &s->access, &e, false);
        err = gn_files_item_put(s->import->catalog, &e, NULL, NULL, e.length);
    }
    if (!err)
        err = gn_files_items_flush(s->import->catalog);
    if (err) {
        fail_share(s, err, NULL);
        end_share_if_idle(s);
    } else if (s->indexed < s->members_len) {
        s->busy = true;
        gn_job_start(&s->work, s->import->env->group, GN_JOB_NORMAL, run_nothing, on_pause_over);
    } else {
        list_share(s);
    }
}

/* ---- building the manifest ---- */

static struct gn_slice listed_path(const struct share *s, size_t i)
{
    const struct gn_walk_file *file = &s->walk.files[i];
    return gn_slice_str(file->coded ? file->coded : file->path);
}

/* Returns the manifest's entry `i`, without the content of a regular file. */
static struct gn_manifest_entry listed_entry(const struct share *s, size_t i)
{
    const struct gn_walk_file *file = &s->walk.files[i];
    if (file->target)
        return (struct gn_manifest_entry){
            .type = GN_MANIFEST_SYMLINK, .path = listed_path(s, i), .target = gn_slice_str(file->target)};
    return (struct gn_manifest_entry){.type = file->folder ? GN_MANIFEST_FOLDER : GN_MANIFEST_FILE,
                                      .path = listed_path(s, i)};
}

static bool is_path_inside(struct gn_slice path, struct gn_slice folder)
{
    return path.len > folder.len && path.data[folder.len] == '/' && memcmp(path.data, folder.data, folder.len) == 0;
}

/* Returns true if skipping entry `i` leaves its parent folder empty, and sets `folder` to that parent. `last` is the
 * previous path in the manifest. */
static bool leaves_empty(const struct share *s, struct gn_slice *folder, struct gn_slice last, size_t i)
{
    const struct gn_slice path = listed_path(s, i);
    const uint8_t *slash = memrchr(path.data, '/', path.len);
    if (!slash)
        return false;
    *folder = gn_slice_of(path.data, (size_t)(slash - path.data));
    return !is_path_inside(last, *folder) &&
           (i + 1U == s->walk.len || !is_path_inside(listed_path(s, i + 1U), *folder));
}

/* Sets the bits of the protected entries that the list's open range covers. `marks` is a bitmap of all of them. */
static void mark_open_range(const struct share *s, uint8_t *bitmap, struct gn_slice marks, struct gn_slice bytes)
{
    const struct gn_manifest manifest = {.bytes = bytes};
    struct gn_manifest_entry e;
    size_t end = 0;
    for (uint32_t i = 0; gn_manifest_next(&manifest, &e, &end); i++) {
        if (gn_private_bitmap_has(marks, i) && gn_private_is_in_open_range(s->protected_files, end))
            gn_private_bitmap_set(bitmap, i);
    }
}

static enum gn_err build_manifest(struct share *s, struct gn_manifest_builder *b, uint8_t *bitmap, uint8_t *marks)
{
    struct gn_slice last = {0};
    enum gn_err err = GN_OK;
    bool was_private = false, was_protected = false; /* These flags describe the previous entry. */
    for (size_t i = 0; !err && i < s->walk.len; i++) {
        struct gn_manifest_entry m = listed_entry(s, i);
        const uint32_t flags = is_hashed(s, i) ? entry_flags(s, i) : 0U;
        if (is_hashed(s, i)) {
            m.type = flags & GN_BLOB_EXECUTABLE ? GN_MANIFEST_PROGRAM : GN_MANIFEST_FILE;
            m.length = s->found[i].length;
            memcpy(m.root, s->found[i].root.b, sizeof m.root);
        } else if (is_regular(s, i)) {
            m.type = GN_MANIFEST_FOLDER;
            if (!leaves_empty(s, &m.path, last, i))
                continue;
        }
        err = gn_manifest_builder_add(b, &m);
        const bool is_private = (flags & GN_BLOB_PRIVATE) != 0;
        if (!err && is_private) {
            gn_private_add(s->private_files, b->len, was_private);
            gn_private_bitmap_set(bitmap, b->entries - 1U);
        }
        const bool is_marked = !is_private && is_protected(s, i);
        if (!err && is_marked) {
            gn_private_add(s->protected_files, b->len, was_protected);
            gn_private_bitmap_set(marks, b->entries - 1U);
        }
        was_private = is_private;
        was_protected = is_marked;
        last = m.path;
    }
    return err;
}

static int compare_members(const void *a, const void *b)
{
    const struct gn_files_hashed *first = *(const void *const *)a, *second = *(const void *const *)b;
    const int order = gn_id_cmp(&first->id, &second->id);
    return order != 0 ? order : (first > second) - (first < second);
}

/* The index is sorted by id, so in any other order each transaction would rewrite one page for each file. Of several
 * files with the same content, the index gets the last one. */
static enum gn_err sort_members(struct share *s)
{
    size_t len = 0;
    s->members = gn_alloc_zeroed(s->import->env->alloc, s->walk.len + 1U, sizeof *s->members);
    if (!s->members)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < s->walk.len; i++)
        if (is_hashed(s, i))
            s->members[len++] = &s->found[i];
    qsort(s->members, len, sizeof *s->members, compare_members);
    for (size_t i = 0; i < len; i++)
        if (i + 1U == len || !gn_id_eq(&s->members[i]->id, &s->members[i + 1U]->id))
            s->members[s->members_len++] = s->members[i];
    return GN_OK;
}

static void remember_hashes(struct share *s)
{
    gn_files_hashes_prune(s->known);
    for (size_t i = 0; i < s->walk.len; i++)
        if (s->found[i].source == GN_FILES_HASH_READ)
            gn_files_hashes_put(s->known, &s->walk.files[i].status, &s->found[i]);
}

static void run_keep_manifest(struct gn_job *w)
{
    struct share *s = GN_CONTAINER_OF(w, struct share, work);
    struct gn_manifest_builder b;
    gn_manifest_builder_init(&b, s->import->env->alloc);
    const size_t size = gn_private_bitmap_size(s->walk.len);
    uint8_t *bitmap = gn_alloc_zeroed(b.alloc, 2, size); /* The second half marks the protected entries. */
    enum gn_err err = bitmap ? build_manifest(s, &b, bitmap, bitmap + size) : GN_E_NO_MEMORY;
    struct gn_slice bytes = gn_manifest_builder_bytes(&b);
    if (!err && bytes.len == 0)
        err = GN_E_NO_MEMORY;
    if (!err)
        err = gn_blob_keep(s->import->env->dir, &s->manifest, bytes);
    s->manifest.flags |= GN_BLOB_MANIFEST | (b.symlinks > 0 ? GN_BLOB_SYMLINKS : 0U);
    if (!err && (gn_private_is_full(s->private_files) || gn_private_is_full(s->protected_files))) {
        mark_open_range(s, bitmap, gn_slice_of(bitmap + size, size), bytes);
        gn_private_bitmap_bind(bitmap, &s->manifest.id);
        err = gn_blob_keep(s->import->env->dir, &s->bitmap, gn_slice_of(bitmap, gn_private_bitmap_size(b.entries)));
    }
    gn_alloc_free(b.alloc, bitmap);
    gn_manifest_builder_fini(&b);
    if (s->known)
        remember_hashes(s);
    s->hashers[0].err = err ? err : sort_members(s);
}

static void on_manifest_kept(struct gn_job *w)
{
    struct share *s = GN_CONTAINER_OF(w, struct share, work);
    s->busy = false;
    if (s->hashers[0].err)
        fail_share(s, s->hashers[0].err, NULL);
    if (s->err)
        end_share_if_idle(s);
    else
        index_some_files(s);
}

/* Reports the skipped entries to the caller and to the log. */
static void report_left_out(struct share *s)
{
    char more[48];
    const struct gn_walk *w = &s->walk;
    for (size_t i = 0; i < w->skipped && i < GN_WALK_SKIPS_LISTED; i++)
        report_progress(s, "skip", w->left_out[i]);
    (void)snprintf(more, sizeof more, "%zu more",
                   w->skipped > GN_WALK_SKIPS_LISTED ? w->skipped - GN_WALK_SKIPS_LISTED : 0);
    if (w->skipped > GN_WALK_SKIPS_LISTED)
        report_progress(s, "skip", more);
    if (w->skipped > 0)
        GN_LOG(s->import->env->log, GN_LOG_INFO, "files.share.skipped", GN_F_U64("entries", w->skipped),
               GN_F_STR("first", w->left_out[0]));
    /* `doctor` repeats each warning, so an omission is a warning only if the caller cannot report it. */
    if (w->omitted > 0)
        GN_LOG(s->import->env->log, s->has_silent_caller ? GN_LOG_WARN : GN_LOG_INFO, "files.share.omitted",
               GN_F_STR("path", w->root), GN_F_STR("detail", w->warning));
}

static void make_root(struct share *s)
{
    if (!s->walk.folder) {
        const enum gn_err err = describe_file(s, &s->manifest, 0);
        GN_CHECK(is_hashed(s, 0) && !err); /* The file was opened at that path. */
        index_some_files(s);
        return;
    }
    s->busy = true;
    gn_job_start(&s->work, s->import->env->group, GN_JOB_HEAVY, run_keep_manifest, on_manifest_kept);
}

/* Gives the uploaded files their final names. Of two files with the same content, the later file replaces the earlier
 * one, as its entry does in the index. */
static void run_keep_unpacked(struct gn_job *w)
{
    struct share *s = GN_CONTAINER_OF(w, struct share, work);
    struct gn_blob_entry e;
    enum gn_err err = gn_os_unpack_sync(s->unpack);
    for (size_t i = 0; !err && i < s->walk.len; i++) {
        if (!is_hashed(s, i))
            continue;
        err = describe_file(s, &e, i);
        if (!err)
            err = gn_os_unpack_keep(s->unpack, i, e.path);
    }
    s->hashers[0].err = err ? err : gn_os_file_sync_dir(s->import->env->path);
}

static void on_unpacked_kept(struct gn_job *w)
{
    struct share *s = GN_CONTAINER_OF(w, struct share, work);
    s->busy = false;
    if (s->hashers[0].err)
        fail_share(s, s->hashers[0].err, NULL);
    if (s->err)
        end_share_if_idle(s);
    else
        make_root(s);
}

static void finish_hashing(struct share *s)
{
    GN_CHECK(s->left == 0 && !s->indexing);
    s->walk.total = s->hashed; /* Files may have been skipped, or have changed their size, since the walk. */
    report_left_out(s);
    report_progress(s, "announce", NULL);
    if (!s->unpack) {
        make_root(s);
        return;
    }
    s->busy = true;
    gn_job_start(&s->work, s->import->env->group, GN_JOB_HEAVY, run_keep_unpacked, on_unpacked_kept);
}

/* ---- hashing ---- */

static enum gn_err open_next_hash(struct hasher *h)
{
    struct share *s = h->share;
    char path[GN_BLOB_PATH_MAX + 1U];
    if (s->unpack) {
        gn_os_unpack_path(s->unpack, path, h->index);
        return gn_blob_hash_open(&h->hash, s->import->env->dir, path);
    }
    enum gn_err err = gn_os_walk_path(&s->walk, path, h->index);
    if (!err)
        err = gn_blob_hash_open(&h->hash, s->import->env->dir, path);
    /* An existing mapping, or a write that is in progress, can change the file without changing its status. */
    struct gn_verified_key *status = &s->walk.files[h->index].status;
    if (!err && status->target != 0 && gn_blob_hash_may_have_writer(h->hash))
        status->target = 0;
    return err;
}

static void finish_hash(struct hasher *h)
{
    struct gn_blob_entry e;
    h->err = gn_blob_hash_finish(h->hash, &e);
    h->finished = !h->err;
    if (h->finished)
        h->share->found[h->index] = (struct gn_files_hashed){.source = GN_FILES_HASH_READ,
                                                             .flags = e.flags,
                                                             .id = e.id,
                                                             .root = e.root,
                                                             .length = e.length,
                                                             .inode = e.inode,
                                                             .dev = e.dev,
                                                             .mtime_ns = e.mtime_ns};
}

static void hash_some(struct hasher *h)
{
    bool first = !h->hash;
    if (first)
        h->err = open_next_hash(h);
    if (!h->err && !gn_blob_hash_done(h->hash))
        h->err = gn_blob_hash_step(h->hash, HASH_STEP);
    if (!h->err && first && gn_blob_hash_done(h->hash))
        finish_hash(h);
}

/* Hashes a run of small files, or the next HASH_STEP bytes of a large file so that the other hasher can help. */
static void run_hash_some(struct gn_job *w)
{
    struct hasher *h = GN_CONTAINER_OF(w, struct hasher, work);
    h->err = GN_OK;
    if (h->helps) {
        h->err = gn_blob_hash_step(h->helps->open, HASH_STEP);
        return;
    }
    hash_some(h);
    while (h->finished && h->index + 1U < h->end && !atomic_load(&h->share->stop)) {
        h->run_files++;
        h->run_bytes += h->share->found[h->index].length;
        gn_blob_hash_close(h->hash);
        h->hash = NULL;
        h->finished = false;
        h->tries = 0;
        h->index++;
        hash_some(h);
    }
}

static void run_finish_hash(struct gn_job *w)
{
    finish_hash(GN_CONTAINER_OF(w, struct hasher, work));
}

/* Returns true if the folder can be shared without this file, because the file was deleted, modified or unreadable. */
static bool may_be_left_out(const struct share *s, enum gn_err err)
{
    return s->walk.folder && !s->unpack && !s->err &&
           (err == GN_E_NOT_FOUND || err == GN_E_CHANGED || err == GN_E_PERMISSION);
}

static void skip_file(struct gn_walk *w, const char *path, enum gn_err err)
{
    if (err == GN_E_NOT_FOUND)
        gn_os_walk_skip(w, path, "deleted while the folder was being read");
    else
        gn_os_walk_skip_unreadable(
            w, path, err == GN_E_CHANGED ? "the file kept changing while it was read" : "permission denied");
}

/* Retries or skips the file that could not be hashed. No hasher may be working on the file. */
static void set_file_aside(struct hasher *h)
{
    struct share *s = h->share;
    gn_blob_hash_close(h->hash);
    h->hash = NULL;
    h->open = NULL;
    h->repeat = h->unreadable == GN_E_CHANGED && ++h->tries < TRIES_MAX;
    if (!h->repeat) {
        skip_file(&s->walk, s->walk.files[h->index].path, h->unreadable);
        s->left--;
    }
    h->unreadable = GN_OK;
}

static void on_hashed(struct gn_job *w)
{
    struct hasher *h = GN_CONTAINER_OF(w, struct hasher, work);
    struct share *s = h->share;
    struct hasher *owner = h->helps ? h->helps : h;
    const char *name = s->walk.files[owner->index].path;
    h->busy = false;
    s->left -= h->run_files;
    s->hashed += h->run_bytes;
    h->run_files = 0;
    h->run_bytes = 0;
    if (h->helps) {
        h->helps->helpers--;
        h->helps = NULL;
    }
    if (h->err && may_be_left_out(s, h->err)) {
        owner->unreadable = h->err;
        h->err = GN_OK;
    }
    if (owner->unreadable && !owner->busy && owner->helpers == 0)
        set_file_aside(owner);
    if (h->err)
        fail_share(s, h->err, name);
    if (h->finished) {
        h->finished = false;
        s->hashed += s->found[h->index].length;
        s->left--;
        gn_blob_hash_close(h->hash);
        h->hash = NULL;
    }
    if (h->open != h->hash) /* The pointer is written only if it has changed, because a helper may be reading it. */
        h->open = h->hash;
    report_progress(s, "hash", name);
    if (s->err)
        end_share_if_idle(s);
    else
        feed_hashers(s);
}

static bool needs_hash(const struct share *s, size_t i)
{
    return is_regular(s, i) && !is_hashed(s, i);
}

static bool is_small(const struct share *s, size_t i)
{
    return is_regular(s, i) && s->walk.files[i].size <= GN_TRANSFER_SHORT;
}

static bool choose_next_file(struct hasher *h)
{
    struct share *s = h->share;
    h->tries = 0;
    if (h->index + 1U < h->end) {
        /* An error interrupted this worker's sequence of small files, so continue with the next file in that
         * sequence. */
        h->index++;
        return true;
    }
    while (s->next < s->walk.len && !needs_hash(s, s->next))
        s->next++;
    if (s->next == s->walk.len)
        return false;
    h->index = s->next++;
    while (s->next - h->index < RUN_MAX && s->next < s->walk.len && needs_hash(s, s->next) &&
           is_small(s, s->next - 1U) && is_small(s, s->next))
        s->next++;
    h->end = s->next;
    return true;
}

static void start_hasher(struct hasher *h, void (*run)(struct gn_job *))
{
    h->busy = true;
    gn_job_start(&h->work, h->share->import->env->group, GN_JOB_HEAVY, run, on_hashed);
}

static void feed_hasher(struct hasher *h)
{
    struct share *s = h->share;
    if (h->busy || h->unreadable)
        return;
    if (h->hash && gn_blob_hash_done(h->hash)) {
        if (h->helpers == 0)
            start_hasher(h, run_finish_hash);
        return;
    }
    if (h->hash || h->repeat || choose_next_file(h)) {
        h->repeat = false;
        start_hasher(h, run_hash_some);
        return;
    }
    for (size_t i = 0; i < HASHERS; i++) {
        struct hasher *other = &s->hashers[i];
        if (other != h && other->open && !other->unreadable && !gn_blob_hash_done(other->open)) {
            h->helps = other;
            other->helpers++;
            start_hasher(h, run_hash_some);
            return;
        }
    }
}

static void feed_hashers(struct share *s)
{
    for (size_t i = 0; i < HASHERS; i++)
        feed_hasher(&s->hashers[i]);
    if (s->left == 0 && is_share_idle(s))
        finish_hashing(s);
}

/* ---- walking the folder ---- */

static enum gn_err walk_path(struct share *s)
{
    struct gn_manifest older;
    uint8_t *bytes = NULL;
    if (s->walk.omits_sensitive && s->is_since_folder) {
        s->walk.is_older_unknown = gn_files_manifest_read(s->import->catalog, &bytes, &older, &s->since) != GN_OK;
        s->walk.older = s->walk.is_older_unknown ? NULL : &older;
    }
    const enum gn_err err = gn_os_walk(&s->walk, s->path, &s->stop);
    s->walk.older = NULL;
    gn_alloc_free(s->import->env->alloc, bytes);
    if (err || !s->has_silent_caller || s->walk.dangling == 0)
        return err;
    (void)snprintf(s->walk.detail, sizeof s->walk.detail,
                   "the folder's symbolic links need paths that a share omits by default (%.170s)", s->walk.warning);
    return GN_E_REFUSED;
}

/* Refuses a folder with too long a list before any of its files is read. */
static enum gn_err check_list_size(struct share *s)
{
    size_t size = GN_MANIFEST_HEADER;
    for (size_t i = 0; i < s->walk.len && size <= GN_MANIFEST_BYTES_MAX; i++) {
        const struct gn_manifest_entry e = listed_entry(s, i);
        size += gn_manifest_entry_size(&e);
    }
    if (size <= GN_MANIFEST_BYTES_MAX)
        return GN_OK;
    (void)snprintf(
        s->walk.detail, sizeof s->walk.detail,
        "the list of the folder's %zu entries exceeds the limit of 64 MiB. Share its directories separately, "
        "or exclude some of them",
        s->walk.len);
    return GN_E_LIMIT;
}

/* Takes the hashes of the unchanged files from the folder's last share, and counts the other files. */
static enum gn_err reuse_hashes(struct share *s)
{
    s->found = gn_alloc_zeroed(s->import->env->alloc, s->walk.len + 1U, sizeof *s->found);
    if (!s->found)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < s->walk.len; i++) {
        if (s->known)
            gn_files_hashes_get(s->known, &s->found[i], &s->walk.files[i].status);
        s->hashed += s->found[i].length;
        s->left += needs_hash(s, i);
    }
    return GN_OK;
}

static void run_walk(struct gn_job *w)
{
    struct share *s = GN_CONTAINER_OF(w, struct share, work);
    enum gn_err err = s->unpack ? gn_os_unpack_end(s->unpack, &s->walk) : walk_path(s);
    if (err && s->unpack)
        (void)snprintf(s->walk.detail, sizeof s->walk.detail, "invalid bundle: it ends inside a record");
    if (!err && !s->dry_run)
        err = check_list_size(s);
    if (!err && !s->dry_run)
        err = reuse_hashes(s);
    s->hashers[0].err = err;
}

static void end_dry_run(struct share *s)
{
    struct gn_slice unmatched[GN_FILES_EXCLUDE_PATTERNS];
    const size_t len = gn_files_exclude_unmatched(s->exclude, unmatched);
    s->call->work = NULL;
    s->call->cancel = NULL;
    gn_api_done(s->call, &(struct gn_api_shared){.unmatched = unmatched, .unmatched_len = len});
    free_share(s);
}

static void on_walked(struct gn_job *w)
{
    struct share *s = GN_CONTAINER_OF(w, struct share, work);
    enum gn_err err = s->hashers[0].err;
    s->busy = false;
    if (err) {
        fail_share(s, err, NULL);
        (void)snprintf(s->detail, sizeof s->detail, "%s", s->walk.detail);
    }
    if (s->err) {
        end_share_if_idle(s);
        return;
    }
    if (s->dry_run) {
        end_dry_run(s);
        return;
    }
    report_progress(s, "scan", NULL);
    feed_hashers(s);
}

static void on_share_cancel(struct gn_api_call *call)
{
    struct share *s = call->work;
    fail_share(s, GN_E_CANCELLED, NULL);
    /* The call is finished when the worker threads have stopped. */
}

/* Shares req->path in place, or shares the files of `unpack` under that name. Takes `unpack` if it returns true.
 * Otherwise the call has failed. */
static bool start_share(struct gn_files_import *import, struct gn_api_call *call, const struct gn_files_share *req,
                        const struct access *access, struct gn_unpack *unpack, const struct gn_id *since)
{
    struct share *s = import->closing ? NULL : gn_alloc_zeroed(import->env->alloc, 1, sizeof *s);
    if (!s || !(s->path = gn_files_text(import->env, req->path))) {
        gn_alloc_free(import->env->alloc, s);
        gn_api_fail(call, import->closing ? GN_E_CLOSED : GN_E_NO_MEMORY, NULL);
        return false;
    }
    s->import = import;
    s->call = call;
    s->walk.alloc = import->env->alloc;
    s->walk.never = req->never ? req->never : import->env->never;
    s->walk.symlinks = req->symlinks;
    s->walk.guard = import->env->guard;
    s->walk.exclude = s->exclude = gn_files_exclude_hold(req->exclude);
    s->unpack = unpack;
    s->known = unpack ? NULL : gn_files_hashes_take(&import->hashes, s->path);
    s->access = *access;
    s->since = *since;
    s->dry_run = req->dry_run;
    s->has_silent_caller = req->has_silent_caller;
    s->umask = req->umask;
    const struct gn_files_item *older = gn_files_item_get(import->catalog, since);
    s->is_since_folder = older && (older->flags & GN_BLOB_MANIFEST);
    s->walk.is_older_unknown = !older && !gn_id_is_zero(since);
    s->walk.omits_sensitive = req->omits_sensitive;
    atomic_init(&s->stop, false);
    for (size_t i = 0; i < HASHERS; i++)
        s->hashers[i].share = s;
    call->work = s;
    call->cancel = on_share_cancel;
    gn_list_push_back(&import->shares, &s->node);
    gn_group_hold(import->env->group);
    gn_files_claim(import->catalog, &s->claim, GN_FILES_CLAIM_HASH, NULL);
    s->busy = true;
    gn_job_start(&s->work, import->env->group, GN_JOB_HEAVY, run_walk, on_walked);
    return true;
}

void gn_files_import_share(struct gn_files_import *import, struct gn_api_call *call, const struct gn_files_share *req)
{
    struct access access;
    struct gn_id since;
    if (!req->path || req->path[0] != '/') {
        gn_api_fail(call, GN_E_INVALID, "the path to share must be absolute");
        return;
    }
    copy_access(&access, req);
    if (gn_files_since_parse(import->catalog, &since, call, req))
        (void)start_share(import, call, req, &access, NULL, &since);
}

static void close_shares(struct gn_files_import *import)
{
    GN_LIST_FOR (n, &import->shares)
        fail_share(GN_CONTAINER_OF(n, struct share, node), GN_E_CANCELLED, NULL);
}

/* ---- uploads, which are written to a temporary file, hashed and renamed ---- */

#define UPLOADS_MAX 16U

struct upload {
    struct gn_list_node node;
    struct gn_files_claim claim; /* Protects the uploaded content from deletion while it is being hashed and renamed. */
    struct gn_files_import *import;
    uint64_t handle;
    struct access access;
    struct gn_id since; /* See struct share. */
    char name[GN_NAME_COMPONENT_MAX + 1U];
    char exclude_base[GN_BLOB_PATH_MAX + 1U], exclude_own[GN_API_EXCLUDE_OWN_MAX + 1U];
    uint32_t umask;
    char path[GN_BLOB_PATH_MAX + 1U]; /* Path of the temporary file, or an empty string after the commit. */
    int fd;
    struct gn_unpack *unpack; /* Receives the bytes of a bundle, in place of `path` and `fd`. */
    const char *problem;      /* Explains why the bundle is invalid, or NULL. */
    uint64_t at;
    struct gn_slice data;
    struct gn_api_call *call; /* The write or commit that is in progress, or NULL. */
    struct gn_job work;
    enum gn_err err;
    struct gn_blob_entry entry;
};

static struct upload *find_upload(struct gn_files_import *import, uint64_t handle)
{
    GN_LIST_FOR (n, &import->uploads) {
        struct upload *u = GN_CONTAINER_OF(n, struct upload, node);
        if (u->handle == handle)
            return u;
    }
    return NULL;
}

static void free_upload(struct upload *u)
{
    struct gn_files_import *import = u->import;
    if (u->fd >= 0)
        (void)close(u->fd);
    if (u->path[0])
        (void)unlink(u->path);
    release_unpack(import, u->unpack);
    gn_list_remove(&u->node);
    gn_alloc_free(import->env->alloc, u);
    gn_files_ended(import->env);
}

static enum gn_err create_temporary(struct upload *u, bool bundle)
{
    u->fd = -1;
    if (bundle) {
        u->unpack = gn_os_unpack_new(u->import->env, u->handle);
        return u->unpack ? GN_OK : GN_E_NO_MEMORY;
    }
    const int len = snprintf(u->path, sizeof u->path, "%s/upload-%" PRIu64 ".tmp", u->import->env->path, u->handle);
    if (len < 0 || (size_t)len >= sizeof u->path) {
        u->path[0] = '\0';
        return GN_E_LIMIT;
    }
    u->fd = open(u->path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    return u->fd >= 0 ? GN_OK : gn_err_from_errno(errno);
}

void gn_files_import_open(struct gn_files_import *import, struct gn_api_call *call, const struct gn_files_share *req)
{
    struct gn_id since;
    size_t n = 0;
    if (!gn_files_since_parse(import->catalog, &since, call, req))
        return;
    GN_LIST_FOR (at, &import->uploads)
        n++;
    struct upload *u = n < UPLOADS_MAX && !import->closing ? gn_alloc_zeroed(import->env->alloc, 1, sizeof *u) : NULL;
    if (!u) {
        gn_api_fail(call, import->closing ? GN_E_CLOSED : GN_E_FULL,
                    import->closing ? NULL : "too many uploads: at most 16 can run at the same time");
        return;
    }
    u->import = import;
    u->since = since;
    if (req->exclude_base.len > 0 && req->exclude_base.len < sizeof u->exclude_base)
        memcpy(u->exclude_base, req->exclude_base.data, req->exclude_base.len);
    if (req->exclude_own.len > 0 && req->exclude_own.len < sizeof u->exclude_own)
        memcpy(u->exclude_own, req->exclude_own.data, req->exclude_own.len);
    u->umask = req->umask;
    copy_access(&u->access, req);
    u->handle = import->next_handle++;
    gn_name_sanitize(u->name, gn_slice_str(req->path ? req->path : ""));
    gn_list_push_back(&import->uploads, &u->node);
    gn_group_hold(import->env->group);
    const enum gn_err err = create_temporary(u, req->bundle);
    if (err) {
        free_upload(u);
        gn_api_fail(call, err, NULL);
        return;
    }
    struct gn_api_handle out = {.handle = u->handle};
    gn_api_done(call, &out);
}

static void run_write_upload(struct gn_job *w)
{
    struct upload *u = GN_CONTAINER_OF(w, struct upload, work);
    u->err = u->unpack ? gn_os_unpack_write(u->unpack, &u->problem, u->data)
                       : gn_os_io_write_at(u->fd, u->data.data, u->data.len, u->at);
}

static void on_upload_written(struct gn_job *w)
{
    struct upload *u = GN_CONTAINER_OF(w, struct upload, work);
    struct gn_api_call *call = u->call;
    u->call = NULL;
    if (u->err) {
        char detail[GN_API_DETAIL_MAX];
        (void)snprintf(detail, sizeof detail, "%s: %s",
                       u->problem ? "invalid bundle" : "the node cannot store the upload in its data folder",
                       u->problem ? u->problem : gn_err_text(u->err));
        gn_api_fail(call, u->err, detail);
        return;
    }
    u->at += u->data.len;
    gn_api_done(call, NULL);
}

uint64_t gn_files_import_uploaded(const struct gn_files_import *import)
{
    uint64_t bytes = 0;
    for (const struct gn_files_item *item = NULL; (item = gn_files_root_next(import->catalog, item));)
        bytes += item->name && !item->path && !(item->flags & GN_BLOB_FETCHED) ? item->total : 0;
    GN_LIST_FOR (n, &import->uploads)
        bytes += GN_CONTAINER_OF(n, struct upload, node)->at;
    return bytes;
}

static bool has_space_for(const struct gn_files_import *import, uint64_t more)
{
    const uint64_t limit = import->env->limits ? gn_limits_value(import->env->limits, GN_LIMIT_UPLOADED) : 0;
    return limit == 0 || gn_files_import_uploaded(import) + more <= limit;
}

void gn_files_import_write(struct gn_files_import *import, struct gn_api_call *call, const struct gn_api_chunk *req)
{
    struct upload *u = find_upload(import, req->handle);
    if (!u || u->call) {
        gn_api_fail(call, GN_E_NOT_FOUND, "the upload does not exist, or is still handling another request");
        return;
    }
    if (req->data.len > GN_MERKLE_LENGTH_MAX - u->at) {
        gn_api_fail(call, GN_E_LIMIT, "the upload exceeds the maximum file size of 16 TiB");
        return;
    }
    if (!has_space_for(import, req->data.len)) {
        gn_limits_bind(import->env->limits, GN_LIMIT_UPLOADED);
        gn_api_fail(call, GN_E_QUOTA,
                    "the upload exceeds the 'uploaded' limit. Delete uploaded files, or raise the limit");
        return;
    }
    u->call = call;
    u->data = req->data;
    gn_job_start(&u->work, u->import->env->group, GN_JOB_NORMAL, run_write_upload, on_upload_written);
}

/* ---- committing and aborting an upload ---- */

static enum gn_err hash_upload(struct upload *u)
{
    struct gn_blob_hash *h = NULL;
    enum gn_err err = gn_blob_hash_open(&h, u->import->env->dir, u->path);
    while (!err && !gn_blob_hash_done(h))
        err = gn_blob_hash_step(h, HASH_STEP);
    if (!err)
        err = gn_blob_hash_finish(h, &u->entry);
    gn_blob_hash_close(h);
    return err;
}

static enum gn_err place_upload(const struct upload *u, const char *path)
{
    struct gn_place place = {.fd = u->fd,
                             .part_folder = AT_FDCWD,
                             .part = u->path,
                             .name = gn_blob_folder_name(path),
                             .policy = GN_PLACE_REPLACE,
                             .flags = GN_BLOB_PRIVATE};
    enum gn_err err = gn_blob_folder_open(&place.folder, path, 0, false);
    if (err)
        return err;
    err = gn_place_commit(&place);
    (void)close(place.folder);
    return err;
}

static void run_commit_upload(struct gn_job *w)
{
    struct upload *u = GN_CONTAINER_OF(w, struct upload, work);
    char path[GN_BLOB_PATH_MAX + 1U];
    u->err = hash_upload(u);
    if (!u->err)
        u->err = gn_files_own_path(u->import->env, path, &u->entry.id);
    if (!u->err)
        u->err = place_upload(u, path);
    if (u->err)
        return;
    u->path[0] = '\0';
    memcpy(u->entry.path, path, sizeof path);
    u->entry.flags = GN_BLOB_OWN_FILE;
}

/* Describes the upload as if no other share had its content. */
static void describe_alone(struct upload *u, struct gn_api_file *out, char link[GN_FILE_LINK_MAX + 1U])
{
    const struct gn_files_item alone = {.id = u->entry.id, .name = u->name, .total = u->entry.length};
    gn_files_item_describe(u->import->catalog, out, link, &alone);
    out->exposed = false;
}

static void on_upload_committed(struct gn_job *w)
{
    struct upload *u = GN_CONTAINER_OF(w, struct upload, work);
    struct gn_files_import *import = u->import;
    struct gn_api_call *call = u->call;
    char link[GN_FILE_LINK_MAX + 1U];
    struct gn_api_file out;
    enum gn_err err = u->err;
    gn_files_claim_drop(&u->claim);
    const char *detail = NULL;
    if (!err)
        err = list_root(import, &detail, &u->access, &u->entry,
                        &(struct gn_api_file){.name = u->name, .size = u->entry.length}, false);
    if (detail && err == GN_E_EXISTS)
        gn_files_discard(import->catalog, &u->entry.id, GN_BLOB_OWN_FILE);
    const struct gn_files_item *item = gn_files_item_get(import->catalog, &u->entry.id);
    if (err || !item) {
        gn_api_fail(call, err ? err : GN_E_NO_MEMORY, detail);
    } else {
        gn_files_provide(import->catalog, &item->id, true);
        gn_files_item_describe(import->catalog, &out, link, item);
        out.exposed |= u->access.exposes;
        if (u->access.limited)
            describe_alone(u, &out, link);
        gn_files_since_respond(import->env, import->catalog, call, &(struct gn_api_shared){.file = out}, &u->since,
                               NULL);
    }
    free_upload(u);
}

static void commit_bundle(struct upload *u, struct gn_api_call *call)
{
    char problem[GN_FILES_EXCLUDE_PROBLEM];
    struct gn_files_share share = {.path = u->name, .umask = u->umask};
    enum gn_err err =
        gn_files_exclude_new(&share.exclude, problem, u->import->env->alloc, gn_os_unpack_patterns(u->unpack), NULL, 0);
    if (!err)
        err = gn_files_exclude_set_own(share.exclude, problem, gn_slice_str(u->exclude_own));
    gn_files_exclude_set_base(share.exclude, gn_slice_str(u->exclude_base), "");
    if (err)
        gn_api_fail(call, err, problem);
    else if (start_share(u->import, call, &share, &u->access, u->unpack, &u->since))
        u->unpack = NULL;
    gn_files_exclude_release(share.exclude);
}

void gn_files_import_commit(struct gn_files_import *import, struct gn_api_call *call, const struct gn_api_handle *req)
{
    struct upload *u = find_upload(import, req->handle);
    if (!u || u->call) {
        gn_api_fail(call, GN_E_NOT_FOUND, "the upload does not exist, or is still handling another request");
        return;
    }
    if (u->unpack) {
        commit_bundle(u, call);
        free_upload(u);
        return;
    }
    u->call = call;
    gn_files_claim(import->catalog, &u->claim, GN_FILES_CLAIM_HASH, NULL);
    gn_job_start(&u->work, u->import->env->group, GN_JOB_HEAVY, run_commit_upload, on_upload_committed);
}

void gn_files_import_abort(struct gn_files_import *import, uint64_t handle)
{
    struct upload *u = find_upload(import, handle);
    if (u && !u->call)
        free_upload(u);
}

static void close_uploads(struct gn_files_import *import)
{
    GN_LIST_FOR_SAFE (n, after, &import->uploads) {
        struct upload *u = GN_CONTAINER_OF(n, struct upload, node);
        if (!u->call)
            /* Free only idle uploads. An upload with a call in progress is ended later, when it is committed or
             * aborted. */
            free_upload(u);
    }
}

/* ---- life cycle ---- */

enum gn_err gn_files_import_new(struct gn_files_import **out, const struct gn_files_env *env,
                                struct gn_files_catalog *catalog, const struct gn_files_unsharer *unsharer)
{
    struct gn_files_import *import = gn_alloc_zeroed(env->alloc, 1, sizeof *import);
    *out = import;
    if (!import)
        return GN_E_NO_MEMORY;
    *import = (struct gn_files_import){.env = env, .catalog = catalog, .unsharer = unsharer, .next_handle = 1};
    gn_list_init(&import->shares);
    gn_list_init(&import->uploads);
    gn_files_hashes_init(&import->hashes, env, catalog);
    return GN_OK;
}

void gn_files_import_close(struct gn_files_import *import)
{
    import->closing = true;
    close_shares(import);
    close_uploads(import);
}

void gn_files_import_free(struct gn_files_import *import)
{
    if (!import)
        return;
    GN_CHECK(gn_list_is_empty(&import->shares) && gn_list_is_empty(&import->uploads));
    gn_files_hashes_fini(&import->hashes);
    gn_alloc_free(import->env->alloc, import);
}
