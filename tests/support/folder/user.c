/* tests/support/folder/user.c - makes random changes to a member's tree, and reports them to the oracle. */
#include "tests/support/folder/user.h"

#include <stdio.h>
#include <string.h>

#include "overlay/folder/mode.h"

#include "base/check.h"
#include "overlay/folder/path.h"

#define PATH_SIZE 320U
#define DEPTH_MAX 3U
#define DAY_NS (INT64_C(86400) * 1000000000)

struct action {
    struct gn_fuser *user;
    struct gn_fdisk *disk;
    struct gn_folder_disk ops;
    struct gn_rng *rng;
    bool during_step;
    char path[PATH_SIZE];  /* An existing entry, or "" if the tree is empty. */
    char fresh[PATH_SIZE]; /* A path in an existing directory, which may or may not exist. */
    struct gn_fdisk_inode inode;
    uint64_t entries, dirs;
};

static void sample_entry(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    struct action *a = data;
    unsigned depth = 1;
    for (const char *p = path; *p; p++)
        depth += *p == '/';
    if (strlen(path) + 8U >= PATH_SIZE)
        return;
    if (gn_rng_below(a->rng, ++a->entries) == 0) {
        (void)snprintf(a->path, sizeof a->path, "%s", path);
        a->inode = *inode;
    }
    if (inode->stat.kind == GN_FOLDER_DIR && depth < DEPTH_MAX && gn_rng_below(a->rng, ++a->dirs) == 0)
        (void)snprintf(a->fresh, sizeof a->fresh, "%s/", path);
}

static void note(struct action *a, const char *verb, const char *first, const char *second)
{
    (void)snprintf(a->user->note, sizeof a->user->note, "%s %s %s", verb, first, second);
}

static void clear_path(struct gn_fuser *u, const char *path)
{
    struct gn_fdisk_inode inode;
    gn_foracle_release(u->oracle, u->member, path);
    gn_fdisk_remove_tree(&u->member->disk, path);
    if (!gn_fdisk_inode(&u->member->disk, u->member->disk.open_inode, &inode))
        u->member->disk.open_inode = 0;
}

static void write_new(struct gn_fuser *u, const char *path, enum gn_folder_kind kind)
{
    struct gn_fdisk *d = &u->member->disk;
    char text[GN_FORACLE_TEXT_SIZE];
    clear_path(u, path);
    gn_foracle_write(u->oracle, u->member, text);
    const enum gn_err err = kind == GN_FOLDER_FILE ? gn_fdisk_interface(d).write(d, path, gn_slice_str(text))
                                                   : gn_fdisk_interface(d).make_link(d, path, text);
    if (err != GN_OK)
        gn_foracle_release_text(u->oracle, u->member, text);
    (void)snprintf(u->note, sizeof u->note, "%s %.300s %s", kind == GN_FOLDER_FILE ? "save" : "link", path, text);
}

void gn_fuser_save(struct gn_fuser *u, const char *path)
{
    write_new(u, path, GN_FOLDER_FILE);
}

void gn_fuser_append(struct gn_fuser *u, const char *path)
{
    struct gn_fdisk_inode inode;
    if (!gn_fdisk_find(&u->member->disk, path, &inode) || inode.stat.kind != GN_FOLDER_FILE ||
        strlen(inode.data) + GN_FORACLE_TEXT_SIZE > sizeof inode.data) {
        gn_fuser_save(u, path);
        return;
    }
    gn_foracle_release_text(u->oracle, u->member, inode.data);
    gn_foracle_write(u->oracle, u->member, inode.data + strlen(inode.data));
    gn_fdisk_write_inode(&u->member->disk, inode.stat.inode, inode.data, 0);
    (void)snprintf(u->note, sizeof u->note, "append %.100s %s", path, inode.data);
}

static void overwrite(struct action *a, const struct gn_fdisk_inode *inode, unsigned flags)
{
    char text[GN_FORACLE_TEXT_SIZE];
    gn_foracle_release_text(a->user->oracle, a->user->member, inode->data);
    gn_foracle_write(a->user->oracle, a->user->member, text);
    gn_fdisk_write_inode(a->disk, inode->stat.inode, text, flags);
    note(a, flags ? "edit, keeping the mtime," : "edit", inode == &a->inode ? a->path : "the open file", text);
}

/* ---- The actions ---- */

static void save_fresh(struct action *a)
{
    write_new(a->user, a->fresh, GN_FOLDER_FILE);
}

static void link_fresh(struct action *a)
{
    write_new(a->user, a->fresh, GN_FOLDER_SYMLINK);
}

static void make_dir(struct action *a)
{
    clear_path(a->user, a->fresh);
    (void)a->ops.make_dir(a->disk, a->fresh, gn_rng_below(a->rng, 4) == 0 ? GN_FOLDER_MODE_PRIVATE : 0);
    note(a, "mkdir", a->fresh, "");
}

static void edit(struct action *a)
{
    const bool visible = a->ops.clock_ns(a->disk) - a->inode.stat.ctime_ns > a->disk->quirks.granularity_ns;
    if (a->inode.stat.kind != GN_FOLDER_FILE)
        save_fresh(a);
    else
        overwrite(a, &a->inode, visible && !a->during_step && gn_rng_below(a->rng, 4) == 0 ? GN_FDISK_KEEP_MTIME : 0);
}

static void remove_entry(struct action *a)
{
    clear_path(a->user, a->path);
    note(a, "remove", a->path, "");
}

static void move(struct action *a)
{
    if (gn_folder_path_within(a->fresh, a->path) || gn_folder_path_within(a->path, a->fresh))
        return;
    clear_path(a->user, a->fresh);
    gn_foracle_move(a->user->oracle, a->user->member, a->path);
    (void)a->ops.rename(a->disk, a->path, a->fresh);
    note(a, "move", a->path, a->fresh);
}

/* Moves the top directory of the chosen entry, because random entries are rarely directories with contents. */
static void move_top(struct action *a)
{
    a->path[strcspn(a->path, "/")] = '\0';
    move(a);
}

static void copy(struct action *a)
{
    struct gn_fdisk_inode existing;
    if (a->inode.stat.kind != GN_FOLDER_FILE || gn_fdisk_find(a->disk, a->fresh, &existing))
        return;
    const bool empty = gn_rng_below(a->rng, 3) == 0;
    (void)a->ops.write(a->disk, a->fresh, gn_slice_str(empty ? "" : a->inode.data));
    note(a, "copy", empty ? "an empty file" : a->path, a->fresh);
}

static void change_attributes(struct action *a)
{
    const int64_t mtime_ns =
        gn_rng_below(a->rng, 2) ? a->inode.stat.mtime_ns : (int64_t)gn_rng_below(a->rng, 60000) * DAY_NS;
    const unsigned protection = (mtime_ns / DAY_NS) % 3 == 1 ? GN_FOLDER_MODE_PROTECTED : GN_FOLDER_MODE_UNPROTECT;
    const uint8_t mode = gn_folder_mode_complete((unsigned)gn_rng_below(a->rng, 4) | protection);
    (void)a->ops.set_attributes(a->disk, a->path, mode, mtime_ns);
    note(a, "chmod and touch", a->path, "");
}

static void use_descriptor(struct action *a)
{
    struct gn_fdisk_inode inode;
    if (gn_fdisk_inode(a->disk, a->disk->open_inode, &inode) && inode.stat.kind == GN_FOLDER_FILE) {
        overwrite(a, &inode, 0);
    } else if (a->inode.stat.kind == GN_FOLDER_FILE && !a->disk->quirks.reuses_inodes) {
        a->disk->open_inode = a->inode.stat.inode;
        note(a, "open", a->path, "");
    }
}

void gn_fuser_act(struct gn_fuser *u, struct gn_rng *rng, bool during_step)
{
    static void (*const actions[])(struct action *) = {
        save_fresh,     save_fresh,     save_fresh,   make_dir,    make_dir, link_fresh, edit, edit,
        edit,           edit,           move,         move,        move_top, move_top,   copy, change_attributes,
        use_descriptor, use_descriptor, remove_entry, remove_entry};
    static const char *const names[] = {"a", "b", "c.txt", "d"};
    struct gn_fdisk *d = &u->member->disk;
    struct action a = {
        .user = u, .disk = d, .ops = gn_fdisk_interface(d), .rng = rng, .during_step = during_step, .dirs = 1};
    const uint64_t choice = gn_rng_below(rng, GN_ARRAY_LEN(actions));
    const char *name = names[gn_rng_below(rng, GN_ARRAY_LEN(names))];
    (void)snprintf(u->note, sizeof u->note, "nothing");
    if (d->unmounted)
        return;
    gn_fdisk_walk(d, "", false, sample_entry, &a);
    memcpy(a.fresh + strlen(a.fresh), name, strlen(name) + 1U);
    actions[a.entries > 0 ? choice : choice % 6U](&a);
}
