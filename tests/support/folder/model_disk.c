/* tests/support/folder/model_disk.c - a file system in memory, with the faults and quirks that a synced folder must
 * survive.
 *
 * The state has three kinds of keys. 'i' and a number give an inode. 'e', a directory's number and a name give an
 * entry's number. 'u' and a number give the durable inode of a file that has unsynced bytes.
 */
#include "tests/support/folder/model_disk.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "overlay/folder/mode.h"

#define ROOT 1U
#define PATH_SIZE 4608U
#define START_NS (INT64_C(1800000000) * 1000000000)

struct key {
    uint8_t b[9U + GN_FOLDER_NAME_MAX + 1U];
    size_t len;
};

/* A resolved path. */
struct place {
    uint64_t parent;
    const char *name;
    bool exists;
    struct gn_fdisk_inode inode;
};

/* ---- State ---- */

static struct key key_for(const struct gn_fdisk *d, char type, uint64_t number, struct gn_slice name)
{
    struct key key = {.b = {(uint8_t)type}, .len = 9U + name.len};
    gn_store_u64(key.b + 1, number);
    for (size_t i = 0; i < name.len; i++) {
        const uint8_t c = name.data[i];
        key.b[9U + i] = d->quirks.folds_case && c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
    }
    return key;
}

static bool get(const struct gn_fdisk *d, struct key key, void *out)
{
    struct gn_slice value;
    if (!gn_fdb_get(&d->state, gn_slice_of(key.b, key.len), &value))
        return false;
    memcpy(out, value.data, value.len);
    return true;
}

static void put(struct gn_fdisk *d, struct key key, const void *value, size_t len)
{
    if (value)
        gn_fdb_put(&d->state, gn_slice_of(key.b, key.len), gn_slice_of(value, len));
    else
        gn_fdb_del(&d->state, gn_slice_of(key.b, key.len));
}

/* Advances `key` to the next key with the same first `prefix_len` bytes, and copies the value to `out`. */
static bool next(const struct gn_fdisk *d, struct key *key, size_t prefix_len, void *out)
{
    struct gn_slice found, value;
    key->b[key->len] = 0;
    if (!gn_fdb_seek(&d->state, gn_slice_of(key->b, key->len + 1U), &found, &value) ||
        memcmp(found.data, key->b, prefix_len) != 0)
        return false;
    memcpy(key->b, found.data, found.len);
    key->len = found.len;
    memcpy(out, value.data, value.len);
    return true;
}

static struct key inode_key(const struct gn_fdisk *d, char type, uint64_t number)
{
    return key_for(d, type, number, gn_slice_of("", 0));
}

bool gn_fdisk_inode(const struct gn_fdisk *d, uint64_t number, struct gn_fdisk_inode *out)
{
    return get(d, inode_key(d, 'i', number), out);
}

static int64_t disk_clock(void *ctx)
{
    const struct gn_fdisk *d = ctx;
    return START_NS + d->clock_offset_ns + (int64_t)*d->now * 1000;
}

static int64_t coarse(const struct gn_fdisk *d, int64_t time_ns)
{
    return time_ns - time_ns % d->quirks.granularity_ns;
}

static void save(struct gn_fdisk *d, const struct gn_fdisk_inode *inode)
{
    put(d, inode_key(d, 'i', inode->stat.inode), inode, sizeof *inode);
}

static void notify(struct gn_fdisk *d, const struct gn_fdisk_inode *inode, char type)
{
    char path[PATH_SIZE];
    size_t at = sizeof path;
    if (!gn_map_get(&d->watched, &inode->parent))
        return;
    for (struct gn_fdisk_inode i = *inode; i.stat.inode != ROOT; GN_CHECK(gn_fdisk_inode(d, i.parent, &i))) {
        const size_t len = strlen(i.name);
        GN_CHECK(len + 2U < at);
        path[at - 1U] = at == sizeof path ? '\0' : '/';
        at -= len + 1U;
        memcpy(path + at, i.name, len);
    }
    path[--at] = type;
    GN_CHECK(gn_buffer_append(&d->events, NULL, path + at, sizeof path - at));
}

/* A power cut can separate operations, but cannot split one. */
static enum gn_err end_operation(struct gn_fdisk *d)
{
    const size_t changes = gn_fdb_changes(&d->state);
    GN_CHECK(gn_buffer_append(&d->boundaries, NULL, &changes, sizeof changes));
    return GN_OK;
}

static void settle(struct gn_fdisk *d, size_t keep)
{
    gn_fdb_settle(&d->state, keep);
    gn_buffer_clear(&d->boundaries, NULL);
}

static void link_inode(struct gn_fdisk *d, struct gn_fdisk_inode *inode, uint64_t parent, const char *name)
{
    inode->parent = parent;
    (void)snprintf(inode->name, sizeof inode->name, "%s", name);
    inode->stat.ctime_ns = coarse(d, disk_clock(d));
    put(d, key_for(d, 'e', parent, gn_slice_str(name)), &inode->stat.inode, sizeof inode->stat.inode);
    save(d, inode);
    notify(d, inode, 'c');
}

static void unlink_inode(struct gn_fdisk *d, const struct gn_fdisk_inode *inode)
{
    notify(d, inode, 'c');
    put(d, key_for(d, 'e', inode->parent, gn_slice_str(inode->name)), NULL, 0);
}

static void forget_inode(struct gn_fdisk *d, const struct gn_fdisk_inode *inode)
{
    unlink_inode(d, inode);
    put(d, inode_key(d, 'i', inode->stat.inode), NULL, 0);
    put(d, inode_key(d, 'u', inode->stat.inode), NULL, 0);
    (void)gn_map_remove(&d->watched, &inode->stat.inode);
}

static enum gn_err delete_inode(struct gn_fdisk *d, const struct gn_fdisk_inode *inode)
{
    forget_inode(d, inode);
    return end_operation(d);
}

static enum gn_err resolve(const struct gn_fdisk *d, const char *path, struct place *out)
{
    *out = (struct place){.name = path, .exists = true};
    if (d->unmounted || !gn_fdisk_inode(d, ROOT, &out->inode))
        return GN_E_NOT_FOUND;
    while (*path) {
        const struct gn_slice name = gn_slice_of(path, strcspn(path, "/"));
        uint64_t number = 0;
        if (!out->exists || out->inode.stat.kind != GN_FOLDER_DIR)
            return out->exists && out->inode.stat.kind == GN_FOLDER_MOUNT ? GN_E_REFUSED : GN_E_NOT_FOUND;
        if (name.len > GN_FOLDER_NAME_MAX)
            return GN_E_LIMIT;
        out->parent = out->inode.stat.inode;
        out->name = path;
        out->exists = get(d, key_for(d, 'e', out->parent, name), &number) && gn_fdisk_inode(d, number, &out->inode);
        path += name.len + (path[name.len] ? 1U : 0U);
    }
    return GN_OK;
}

bool gn_fdisk_find(const struct gn_fdisk *d, const char *path, struct gn_fdisk_inode *out)
{
    struct place p;
    const bool found = resolve(d, path, &p) == GN_OK && p.exists;
    *out = p.inode;
    return found;
}

static enum gn_err start(struct gn_fdisk *d, const char *operation, const char *path, struct place *out)
{
    const enum gn_err err = d->hook.fn ? d->hook.fn(d->hook.data, operation, path) : GN_OK;
    return err != GN_OK ? err : resolve(d, path, out);
}

/* Starts an operation on an existing path. GN_FOLDER_ABSENT accepts every kind. */
static enum gn_err start_on(struct gn_fdisk *d, const char *operation, const char *path, enum gn_folder_kind kind,
                            struct place *out)
{
    const enum gn_err err = start(d, operation, path, out);
    if (err != GN_OK || !out->exists)
        return err != GN_OK ? err : GN_E_NOT_FOUND;
    if (kind == GN_FOLDER_ABSENT || out->inode.stat.kind == kind)
        return GN_OK;
    return kind == GN_FOLDER_DIR ? GN_E_NOT_FOUND : GN_E_INVALID;
}

static enum gn_err check_new_name(const struct gn_fdisk *d, const struct place *p)
{
    return p->exists ? GN_E_EXISTS : d->quirks.forbidden && strchr(p->name, d->quirks.forbidden) ? GN_E_INVALID : GN_OK;
}

static enum gn_err create(struct gn_fdisk *d, struct place *p, enum gn_folder_kind kind, uint8_t mode, const char *data)
{
    const enum gn_err err = check_new_name(d, p);
    if (err != GN_OK)
        return err;
    uint64_t number = d->quirks.reuses_inodes ? ROOT : d->last_inode + 1U;
    while (gn_fdisk_inode(d, number, &p->inode))
        number++;
    d->last_inode = number > d->last_inode ? number : d->last_inode;
    p->inode = (struct gn_fdisk_inode){.stat = {.kind = kind,
                                                .mode = d->quirks.lacks_attributes ? 0 : mode,
                                                .size = strlen(data),
                                                .inode = number,
                                                .mtime_ns = coarse(d, disk_clock(d))},
                                       .birth_ns = coarse(d, disk_clock(d))};
    (void)snprintf(p->inode.data, sizeof p->inode.data, "%s", data);
    link_inode(d, &p->inode, p->parent, p->name);
    return end_operation(d);
}

void gn_fdisk_write_inode(struct gn_fdisk *d, uint64_t number, const char *text, unsigned flags)
{
    struct gn_fdisk_inode inode, durable;
    GN_CHECK(gn_fdisk_inode(d, number, &inode) && strlen(text) <= GN_FDISK_DATA_MAX);
    if (!get(d, inode_key(d, 'u', number), &durable))
        put(d, inode_key(d, 'u', number), &inode, sizeof inode);
    inode.stat.size = (uint64_t)snprintf(inode.data, sizeof inode.data, "%s", text);
    if (!(flags & GN_FDISK_KEEP_MTIME))
        inode.stat.mtime_ns = coarse(d, disk_clock(d));
    if (!(flags & GN_FDISK_KEEP_CTIME))
        inode.stat.ctime_ns = coarse(d, disk_clock(d));
    save(d, &inode);
    notify(d, &inode, 'w');
    (void)end_operation(d);
}

void gn_fdisk_damage(struct gn_fdisk *d, const char *path)
{
    struct gn_fdisk_inode inode;
    GN_CHECK(gn_fdisk_find(d, path, &inode) && inode.stat.size > 0);
    inode.data[0] = '#';
    save(d, &inode);
    (void)end_operation(d);
}

void gn_fdisk_show_mode(struct gn_fdisk *d, const char *path, uint8_t mode)
{
    struct gn_fdisk_inode inode;
    GN_CHECK(gn_fdisk_find(d, path, &inode));
    inode.stat.mode = mode;
    save(d, &inode);
    (void)end_operation(d);
}

/* ---- Operations ---- */

struct gn_folder_root gn_fdisk_root(const char *text)
{
    const struct gn_slice bytes = gn_slice_str(text);
    struct gn_folder_root root = {{0}};
    if (bytes.len > 0)
        gn_hash_pieces(root.b, sizeof root.b, NULL, 0, &bytes, 1);
    return root;
}

static enum gn_err disk_attach(void *ctx, int64_t *granularity_ns)
{
    struct place p;
    *granularity_ns = ((struct gn_fdisk *)ctx)->quirks.granularity_ns;
    return start(ctx, "attach", "", &p);
}

static void add_size(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    *(uint64_t *)data += strcmp(path, GN_FOLDER_MARKER) == 0 ? 0 : inode->stat.size;
}

static enum gn_err disk_space(void *ctx, uint64_t *free_bytes, uint64_t *total_bytes)
{
    const struct gn_fdisk *d = ctx;
    uint64_t used = 0;
    if (d->quirks.capacity == 0)
        return GN_E_UNSUPPORTED;
    gn_fdisk_walk(d, "", true, add_size, &used);
    *total_bytes = d->quirks.capacity;
    *free_bytes = used < *total_bytes ? *total_bytes - used : 0;
    return GN_OK;
}

static enum gn_err disk_stat(void *ctx, const char *path, struct gn_folder_stat *out)
{
    struct place p;
    const enum gn_err err = start_on(ctx, "stat", path, GN_FOLDER_ABSENT, &p);
    if (err == GN_OK)
        *out = p.inode.stat;
    return err;
}

static enum gn_err disk_list(void *ctx, const char *path, gn_folder_name_fn fn, void *data)
{
    struct place p;
    uint64_t number = 0;
    const enum gn_err err = start_on(ctx, "list", path, GN_FOLDER_DIR, &p);
    if (err != GN_OK)
        return err;
    for (struct key key = inode_key(ctx, 'e', p.inode.stat.inode); next(ctx, &key, 9, &number);) {
        GN_CHECK(gn_fdisk_inode(ctx, number, &p.inode));
        fn(data, p.inode.name);
    }
    return GN_OK;
}

static enum gn_err disk_watch(void *ctx, const char *path)
{
    struct gn_fdisk *d = ctx;
    struct place p;
    const enum gn_err err = start_on(d, "watch", path, GN_FOLDER_DIR, &p);
    return err != GN_OK ? err : gn_map_set(&d->watched, &p.inode.stat.inode, &(bool){true});
}

static enum gn_err disk_hash(void *ctx, const char *path, struct gn_folder_root *root, struct gn_folder_stat *st)
{
    struct gn_fdisk *d = ctx;
    struct place p;
    const enum gn_err err = start_on(d, "hash", path, GN_FOLDER_FILE, &p);
    if (err != GN_OK)
        return err == GN_E_INVALID ? GN_E_CHANGED : err;
    *root = gn_fdisk_root(p.inode.data);
    *st = p.inode.stat;
    d->hashes++;
    return GN_OK;
}

static void disk_uncache(void *ctx, const char *path)
{
    (void)ctx; /* The model has no cache. */
    (void)path;
}

static int64_t disk_birth(void *ctx, const char *path)
{
    struct gn_fdisk_inode inode;
    return gn_fdisk_find(ctx, path, &inode) ? inode.birth_ns : 0;
}

static bool disk_has_writer(void *ctx, const char *path)
{
    const struct gn_fdisk *d = ctx;
    struct gn_fdisk_inode inode;
    return d->open_inode != 0 && !d->quirks.lacks_exchange && gn_fdisk_find(d, path, &inode) &&
           inode.stat.inode == d->open_inode;
}

static enum gn_err disk_read(void *ctx, const char *path, uint8_t *out, size_t cap, size_t *len)
{
    struct place p;
    const enum gn_err err = start_on(ctx, "read", path, GN_FOLDER_FILE, &p);
    if (err != GN_OK)
        return err;
    *len = p.inode.stat.size < cap ? (size_t)p.inode.stat.size : cap;
    memcpy(out, p.inode.data, *len);
    return p.inode.stat.size > cap ? GN_E_LIMIT : GN_OK;
}

static enum gn_err disk_read_at(void *ctx, const char *path, uint64_t offset, uint8_t *out, size_t cap, size_t *len)
{
    struct place p;
    const enum gn_err err = start_on(ctx, "read", path, GN_FOLDER_FILE, &p);
    for (*len = 0; err == GN_OK && *len < cap && offset + *len < p.inode.stat.size; (*len)++)
        out[*len] = (uint8_t)p.inode.data[offset + *len];
    return err;
}

static enum gn_err disk_read_link(void *ctx, const char *path, char out[GN_FOLDER_TARGET_MAX + 1U])
{
    struct place p;
    const enum gn_err err = start_on(ctx, "read_link", path, GN_FOLDER_SYMLINK, &p);
    if (err == GN_OK)
        memcpy(out, p.inode.data, sizeof p.inode.data);
    return err;
}

static enum gn_err disk_write(void *ctx, const char *path, struct gn_slice bytes)
{
    char text[GN_FDISK_DATA_MAX + 1U];
    struct place p;
    enum gn_err err = start(ctx, "write", path, &p);
    if (err == GN_OK && !p.exists)
        err = create(ctx, &p, GN_FOLDER_FILE, 0, "");
    if (err != GN_OK || p.inode.stat.kind != GN_FOLDER_FILE)
        return err != GN_OK ? err : GN_E_INVALID;
    GN_CHECK(bytes.len < sizeof text);
    (void)snprintf(text, sizeof text, "%.*s", (int)bytes.len, (const char *)bytes.data);
    gn_fdisk_write_inode(ctx, p.inode.stat.inode, text, 0);
    return GN_OK;
}

static enum gn_err disk_copy(void *ctx, const char *from, const char *to)
{
    struct gn_fdisk *d = ctx;
    struct place p;
    const enum gn_err err = start_on(d, "copy", from, GN_FOLDER_FILE, &p);
    d->copies++;
    return err != GN_OK ? err : disk_write(d, to, gn_slice_str(p.inode.data));
}

static enum gn_err disk_make_link(void *ctx, const char *path, const char *target)
{
    struct place p;
    const enum gn_err err = start(ctx, "make_link", path, &p);
    return err != GN_OK ? err : create(ctx, &p, GN_FOLDER_SYMLINK, 0, target);
}

static enum gn_err disk_make_dir(void *ctx, const char *path, uint8_t mode)
{
    struct place p;
    const enum gn_err err = start(ctx, "make_dir", path, &p);
    return err != GN_OK ? err : create(ctx, &p, GN_FOLDER_DIR, mode, "");
}

static enum gn_err disk_set_attributes(void *ctx, const char *path, uint8_t mode, int64_t mtime_ns)
{
    struct gn_fdisk *d = ctx;
    struct place p;
    const enum gn_err err = start_on(d, "set_attributes", path, GN_FOLDER_ABSENT, &p);
    if (err != GN_OK || d->quirks.lacks_attributes || p.inode.stat.kind == GN_FOLDER_SYMLINK)
        return err;
    if (gn_folder_mode_is_protected(p.inode.stat.mode) && !(mode & GN_FOLDER_MODE_UNPROTECT))
        mode |= GN_FOLDER_MODE_PROTECTED;
    p.inode.stat.mode =
        mode & (GN_FOLDER_MODE_PRIVATE | (p.inode.stat.kind == GN_FOLDER_FILE ? GN_FOLDER_MODE_EXEC : 0U));
    p.inode.stat.mtime_ns = coarse(d, mtime_ns);
    p.inode.stat.ctime_ns = coarse(d, disk_clock(d));
    save(d, &p.inode);
    notify(d, &p.inode, 'c');
    return end_operation(d);
}

static enum gn_err disk_inherit_attributes(void *ctx, const char *path, const char *like, uint8_t mode,
                                           int64_t mtime_ns)
{
    struct gn_fdisk_inode old;
    if (gn_fdisk_find(ctx, like, &old) && old.stat.kind == GN_FOLDER_FILE) /* The model has no other permissions. */
        mode |= old.stat.mode & GN_FOLDER_MODE_PRIVATE;
    return disk_set_attributes(ctx, path, mode | GN_FOLDER_MODE_UNPROTECT, mtime_ns);
}

static bool is_inside(const struct gn_fdisk *d, uint64_t number, uint64_t dir)
{
    struct gn_fdisk_inode inode;
    while (number != dir && gn_fdisk_inode(d, number, &inode))
        number = inode.parent;
    return number == dir;
}

static enum gn_err disk_rename(void *ctx, const char *from, const char *to)
{
    struct place a, b;
    enum gn_err err = start_on(ctx, "rename", from, GN_FOLDER_ABSENT, &a);
    if (err == GN_OK)
        err = resolve(ctx, to, &b);
    if (err == GN_OK)
        err = is_inside(ctx, b.parent, a.inode.stat.inode) ? GN_E_INVALID : check_new_name(ctx, &b);
    if (err != GN_OK)
        return err;
    unlink_inode(ctx, &a.inode);
    link_inode(ctx, &a.inode, b.parent, b.name);
    return end_operation(ctx);
}

static enum gn_err disk_exchange(void *ctx, const char *first, const char *second)
{
    struct gn_fdisk *d = ctx;
    struct place a, b;
    enum gn_err err = start_on(d, "exchange", second, GN_FOLDER_ABSENT, &b);
    if (err == GN_OK)
        err = d->quirks.lacks_exchange ? GN_E_UNSUPPORTED : resolve(d, first, &a);
    if (err != GN_OK || !a.exists)
        return err != GN_OK ? err : GN_E_NOT_FOUND;
    link_inode(d, &a.inode, b.parent, b.name);
    link_inode(d, &b.inode, a.parent, a.name);
    return end_operation(d);
}

static enum gn_err disk_replace(void *ctx, const char *from, const char *to)
{
    struct place a, b;
    enum gn_err err = start_on(ctx, "replace", to, GN_FOLDER_FILE, &b);
    if (err == GN_OK)
        err = resolve(ctx, from, &a);
    if (err != GN_OK || !a.exists)
        return err != GN_OK ? err : GN_E_NOT_FOUND;
    forget_inode(ctx, &b.inode);
    unlink_inode(ctx, &a.inode);
    link_inode(ctx, &a.inode, b.parent, b.name);
    return end_operation(ctx);
}

static enum gn_err disk_remove_dir(void *ctx, const char *path)
{
    struct place p;
    uint64_t number = 0;
    const enum gn_err err = start_on(ctx, "remove_dir", path, GN_FOLDER_DIR, &p);
    if (err != GN_OK)
        return err;
    struct key key = inode_key(ctx, 'e', p.inode.stat.inode);
    return next(ctx, &key, 9, &number) ? GN_E_EXISTS : delete_inode(ctx, &p.inode);
}

static enum gn_err disk_remove_file(void *ctx, const char *path)
{
    struct place p;
    const enum gn_err err = start_on(ctx, "remove_file", path, GN_FOLDER_ABSENT, &p);
    return err != GN_OK ? err : p.inode.stat.kind == GN_FOLDER_DIR ? GN_E_INVALID : delete_inode(ctx, &p.inode);
}

static enum gn_err disk_sync(void *ctx, const char *const *paths, size_t paths_len)
{
    struct gn_fdisk *d = ctx;
    struct place p;
    const enum gn_err err = start(d, "sync", "", &p);
    if (err != GN_OK)
        return err;
    for (size_t i = 0; i < paths_len; i++) {
        if (gn_fdisk_find(d, paths[i], &p.inode))
            put(d, inode_key(d, 'u', p.inode.stat.inode), NULL, 0);
    }
    settle(d, SIZE_MAX);
    d->syncs++;
    return GN_OK;
}

struct gn_folder_disk gn_fdisk_interface(struct gn_fdisk *d)
{
    return (struct gn_folder_disk){.ctx = d,
                                   .attach = disk_attach,
                                   .clock_ns = disk_clock,
                                   .space = disk_space,
                                   .stat = disk_stat,
                                   .list = disk_list,
                                   .watch = disk_watch,
                                   .hash = disk_hash,
                                   .uncache = disk_uncache,
                                   .birth_ns = disk_birth,
                                   .has_writer = disk_has_writer,
                                   .read = disk_read,
                                   .read_at = disk_read_at,
                                   .read_link = disk_read_link,
                                   .write = disk_write,
                                   .copy = disk_copy,
                                   .make_link = disk_make_link,
                                   .make_dir = disk_make_dir,
                                   .set_attributes = disk_set_attributes,
                                   .inherit_attributes = disk_inherit_attributes,
                                   .rename = disk_rename,
                                   .exchange = disk_exchange,
                                   .replace = disk_replace,
                                   .remove_dir = disk_remove_dir,
                                   .remove_file = disk_remove_file,
                                   .sync = disk_sync};
}

/* ---- The simulator's own access ---- */

void gn_fdisk_restore(struct gn_fdisk *d, const struct gn_fdb *state)
{
    gn_fdb_copy(&d->state, state ? state : &(struct gn_fdb){0});
    if (!state)
        save(d, &(struct gn_fdisk_inode){.stat = {.kind = GN_FOLDER_DIR, .inode = ROOT}});
    settle(d, SIZE_MAX);
    gn_map_fini(&d->watched);
}

void gn_fdisk_init(struct gn_fdisk *d, const gn_time_us *now)
{
    *d = (struct gn_fdisk){.quirks = {.granularity_ns = 10000000}, .now = now, .last_inode = ROOT};
    gn_map_init(&d->watched, NULL, sizeof(uint64_t), sizeof(bool), 0);
    gn_fdisk_restore(d, NULL);
}

void gn_fdisk_fini(struct gn_fdisk *d)
{
    gn_fdb_fini(&d->state);
    gn_map_fini(&d->watched);
    gn_buffer_fini(&d->boundaries, NULL);
    gn_buffer_fini(&d->events, NULL);
}

void gn_fdisk_walk(const struct gn_fdisk *d, const char *dir, bool with_own, gn_fdisk_walk_fn fn, void *data)
{
    struct gn_fdisk_inode inode;
    char path[PATH_SIZE];
    uint64_t number = 0;
    if (!gn_fdisk_find(d, dir, &inode))
        return;
    for (struct key key = inode_key(d, 'e', inode.stat.inode); next(d, &key, 9, &number);) {
        GN_CHECK(gn_fdisk_inode(d, number, &inode));
        (void)snprintf(path, sizeof path, "%s%s%s", dir, dir[0] ? "/" : "", inode.name);
        if (!with_own && strcmp(path, GN_FOLDER_OWN_DIR) == 0)
            continue;
        fn(data, path, &inode);
        if (inode.stat.kind == GN_FOLDER_DIR)
            gn_fdisk_walk(d, path, with_own, fn, data);
    }
}

enum gn_err gn_fdisk_make_other(struct gn_fdisk *d, const char *path, enum gn_folder_kind kind)
{
    struct place p;
    const enum gn_err err = resolve(d, path, &p);
    return err != GN_OK ? err : create(d, &p, kind, 0, "");
}

static void remove_inode(struct gn_fdisk *d, uint64_t number)
{
    struct gn_fdisk_inode inode;
    uint64_t child = 0;
    for (struct key key = inode_key(d, 'e', number); next(d, &key, 9, &child);)
        remove_inode(d, child);
    GN_CHECK(gn_fdisk_inode(d, number, &inode));
    (void)delete_inode(d, &inode);
}

void gn_fdisk_remove_tree(struct gn_fdisk *d, const char *path)
{
    struct gn_fdisk_inode inode;
    if (gn_fdisk_find(d, path, &inode))
        remove_inode(d, inode.stat.inode);
}

void gn_fdisk_cut_power(struct gn_fdisk *d, struct gn_rng *rng)
{
    const size_t operations = (size_t)gn_rng_below(rng, d->boundaries.len / sizeof(size_t) + 1U);
    struct gn_fdisk_inode durable, inode;
    size_t keep = 0;
    if (operations > 0)
        memcpy(&keep, d->boundaries.data + (operations - 1U) * sizeof keep, sizeof keep);
    settle(d, keep);
    for (struct key key = inode_key(d, 'u', 0); next(d, &key, 1, &durable);) {
        put(d, key, NULL, 0);
        if (gn_rng_below(rng, 2) == 0 && gn_fdisk_inode(d, durable.stat.inode, &inode)) {
            memcpy(inode.data, durable.data, sizeof inode.data);
            inode.stat.size = durable.stat.size;
            save(d, &inode);
        }
    }
    settle(d, SIZE_MAX);
}
