/* tests/world/users/trees.c - users who edit the files of the synced folder, and the faults of its disks. */
#include "tests/world/users/trees.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/hash.h"
#include "overlay/folder/path.h"
#include "sim/world/system/volume.h"
#include "tests/world/users/contents.h"

#define CONTENT_MAX 200000U
#define SHIFT_MAX 20000U
#define HEADER_MAX 16U
#define ENTRIES_MAX 256U
#define ENTRY_NAME_MAX 160U
#define READABLE (S_IRGRP | S_IROTH)
#define SHARED_RULES ".ghostnetignore"
#define SECRET_PREFIX "secret-"

static const char *const names[TREE_FILES] = {"a.txt", "b.txt", "c", "dir/d.txt", "dir/e.txt", "dir/sub/f.txt"};

struct audience {
    uint64_t hidden_from, refused_by;
};

struct version {
    unsigned author, size;
    bool is_shifted; /* The version is an excerpt of the same mixed data as other versions, from a different offset. */
    unsigned overwritten; /* The version that a power cut can bring back in the same inode, or 0. */
    bool is_retired;      /* A user has replaced or removed a copy, or a power cut has destroyed the only copy. */
    bool is_private;      /* The author's user had made the file private, and no user has made a copy readable. */
    uint64_t private_on;  /* A bit for each node whose user has made its copy private. */
    bool is_discarded;    /* A user has removed this draft. */
    bool was_damaged, may_spread;
    unsigned damaged_on;
    struct audience audience;
    bool is_retired_in_vain; /* Only a device whose edits are refused has replaced or removed a copy. */
};

struct entry {
    char name[ENTRY_NAME_MAX];
    unsigned version; /* 0 for a directory or a file with ignore rules. */
    uint64_t digest;
    mode_t mode;
    bool is_damaged;
};

struct tree {
    struct entry entries[ENTRIES_MAX];
    size_t len;
    uint64_t digest, changes;
    gn_time_us synced_at, edited_at;
    bool was_edited, has_secret;
};

static struct tree *trees[MACHINES_MAX];
static struct version versions[PLAN_ACTIONS_MAX + 1];
static unsigned latest_version;
static bool lacked_watches[MACHINES_MAX];
static struct audience audiences[MACHINES_MAX];
/* A user has asked for wider permissions at this name, or has put an unrelated file there. */
static bool may_widen[TREE_FILES], was_created[TREE_FILES];

static void path_of(char out[DISK_PATH_MAX], unsigned node, const char *name)
{
    char root[DISK_PATH_MAX];
    nodes_path(root, node, "volume/synced");
    disk_join(out, root, name);
}

/* The result is valid until the next call. Versions share most of their blocks, so that transfers reuse blocks. */
static struct gn_slice content_of(unsigned version)
{
    static char content[CONTENT_MAX + HEADER_MAX];
    static struct gn_slice mixed;
    const size_t header = (size_t)snprintf(content, HEADER_MAX, "%08u\n", version);
    memset(content + header, 'x', versions[version].size + 1);
    if (versions[version].is_shifted) {
        if (!mixed.data)
            mixed = contents_generate(FILES_MAX, CONTENT_MAX + SHIFT_MAX, CONTENTS_MIXED);
        memcpy(content + header + 1, mixed.data + version * 7919U % SHIFT_MAX, versions[version].size);
    }
    return gn_slice_of(content, header + versions[version].size + 1);
}

static const struct entry *find_entry(const struct tree *t, const char *name)
{
    for (size_t i = 0; t && i < t->len; i++)
        if (strcmp(t->entries[i].name, name) == 0)
            return &t->entries[i];
    return NULL;
}

static bool is_rules(const char *name)
{
    return strncmp(name, SHARED_RULES, strlen(SHARED_RULES)) == 0;
}

static bool has_intact(const struct tree *t, unsigned version)
{
    for (size_t i = 0; t && i < t->len; i++)
        if (t->entries[i].version == version && !t->entries[i].is_damaged)
            return true;
    return false;
}

static bool is_intact_elsewhere(unsigned node, unsigned version)
{
    for (unsigned other = 0; other < MACHINES_MAX; other++)
        if (other != node && has_intact(trees[other], version))
            return true;
    return false;
}

/* ---- Observing ---- */

static struct {
    unsigned node;
    size_t root_len;
    struct tree tree;
} walk;

static struct gn_slice read_file(const char *path)
{
    static uint8_t bytes[CONTENT_MAX + HEADER_MAX + 1];
    const int fd = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
    const ssize_t len = fd < 0 ? 0 : read(fd, bytes, sizeof bytes - 1);
    GN_CHECK(len >= 0 && (fd < 0 || close(fd) == 0));
    bytes[len] = '\0';
    return gn_slice_of(bytes, (size_t)len);
}

/* Damaged bytes may stay on their disk, or be kept as a conflict copy. */
static void identify(struct entry *e, struct gn_slice bytes)
{
    const unsigned long number = strtoul((const char *)bytes.data, NULL, 10);
    e->digest = e->version = number <= latest_version ? (unsigned)number : 0;
    const struct version *v = &versions[e->version];
    const struct gn_slice written = content_of(e->version);
    if (e->version == 0 || bytes.len != written.len || memcmp(bytes.data, written.data, bytes.len - 1) != 0)
        world_fail("unwritten-version", "%s on node %u has %zu bytes that no user wrote", e->name, walk.node,
                   bytes.len);
    if (v->audience.hidden_from >> walk.node & 1U)
        world_fail("rekey-secret", "node %u has version %u, which node %u wrote after it had learned of the removal",
                   walk.node, e->version, v->author);
    if (v->audience.refused_by >> walk.node & 1U)
        world_fail("rekey-write", "node %u has version %u, which node %u wrote after all members had removed it",
                   walk.node, e->version, v->author);
    e->is_damaged = !gn_slice_eq(bytes, written);
    if (e->is_damaged && !(v->was_damaged && (v->damaged_on == walk.node || v->may_spread)) &&
        !strstr(e->name, ".conflict-"))
        world_fail("unwritten-version", "%s on node %u has the bytes that were damaged on node %u", e->name, walk.node,
                   v->damaged_on);
}

static int add_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    const char *name = path + walk.root_len;
    if (position->level == 0 || strcmp(name, ".ghostnet") == 0 || strncmp(name, ".ghostnet/", 10) == 0)
        return 0;
    if (strncmp(name, SECRET_PREFIX, strlen(SECRET_PREFIX)) == 0) {
        if (strtoul(name + strlen(SECRET_PREFIX), NULL, 10) != walk.node)
            world_fail("ignored", "the ignored file %s has reached node %u", name, walk.node);
        return 0;
    }
    GN_CHECK(walk.tree.len < ENTRIES_MAX);
    struct entry *e = &walk.tree.entries[walk.tree.len++];
    *e = (struct entry){.mode = st->st_mode};
    snprintf(e->name, sizeof e->name, "%s", name);
    const struct gn_slice bytes = type == FTW_F ? read_file(path) : gn_slice_str("");
    if (is_rules(name))
        e->digest = gn_hash_table(bytes.data, bytes.len);
    else if (type == FTW_F)
        identify(e, bytes);
    walk.tree.digest += gn_hash_table(name, strlen(name)) * (2 * e->digest + 1);
    return 0;
}

/* A new conflict copy must not be readable by more users than its original, unless that file is private. */
static void check_copy(unsigned node, const struct tree *before, const struct tree *after, const struct entry *copy)
{
    char name[GN_FOLDER_PATH_MAX + 1U];
    if (find_entry(before, copy->name) || !gn_folder_path_original(name, copy->name))
        return;
    const struct entry *old = find_entry(before, name), *new = find_entry(after, name);
    if (old && new && (old->mode & READABLE) && (new->mode &READABLE) &&
        (copy->mode & ~old->mode & ~new->mode &READABLE))
        world_fail("permissions", "%s on node %u has the mode %o, but its original has %o", copy->name, node,
                   copy->mode & 0777U, new->mode & 0777U);
}

static void check_permissions(unsigned node, const struct tree *before, const struct tree *after)
{
    for (const struct entry *e = after->entries; e < after->entries + after->len; e++)
        if (versions[e->version].is_private && (e->mode & READABLE))
            world_fail("permissions", "%s was written as a private file, but has the mode %o on node %u", e->name,
                       e->mode & 0777U, node);
    for (const struct entry *e = after->entries; e < after->entries + after->len; e++)
        check_copy(node, before, after, e);
    for (unsigned i = 0; i < TREE_FILES; i++) {
        const struct entry *old = find_entry(before, names[i]), *new = find_entry(after, names[i]);
        if (old && new && (new->mode & ~old->mode &READABLE) && !may_widen[i])
            world_fail("permissions", "the mode of %s on node %u has changed from %o to %o", names[i], node,
                       old->mode & 0777U, new->mode & 0777U);
    }
}

static void trace_changes(unsigned node, const struct tree *before, const struct tree *after)
{
    for (const struct entry *e = before->entries; e < before->entries + before->len; e++)
        if (!find_entry(after, e->name))
            world_trace("tree %u: %s is removed", node, e->name);
    for (const struct entry *e = after->entries; e < after->entries + after->len; e++) {
        const struct entry *old = find_entry(before, e->name);
        if (!old || old->digest != e->digest || old->mode != e->mode || old->is_damaged != e->is_damaged)
            world_trace("tree %u: %s has version %u%s, mode %o", node, e->name, e->version,
                        e->is_damaged ? " (damaged)" : "", e->mode & 0777U);
    }
}

static void observe(unsigned node)
{
    struct tree *t = trees[node];
    char root[DISK_PATH_MAX];
    if (!t || t->changes == volume_changes(machine_at(node)))
        return;
    path_of(root, node, "");
    walk.node = node;
    walk.root_len = strlen(root);
    walk.tree.len = walk.tree.digest = 0;
    nftw(root, add_entry, 16, FTW_PHYS);
    if (world_is_verbose())
        trace_changes(node, t, &walk.tree);
    if (volume_stores_modes(machine_at(node)))
        check_permissions(node, t, &walk.tree);
    memcpy(t->entries, walk.tree.entries, walk.tree.len * sizeof *t->entries);
    t->len = walk.tree.len;
    t->digest = walk.tree.digest;
    t->changes = volume_changes(machine_at(node));
}

static void observe_all(void)
{
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        observe(node);
}

static void on_tick(struct event *e)
{
    observe_all();
    scheduler_add(e, scheduler_now() + GN_SECONDS(1));
}

bool trees_root(char out[DISK_PATH_MAX], unsigned node)
{
    static struct event tick = {.run = on_tick};
    if (!trees[node]) {
        nodes_path(out, node, "");
        mkdir(out, 0700);
        nodes_path(out, node, "volume");
        if (!volume_create(machine_at(node), out))
            return false;
        trees[node] = world_alloc(sizeof *trees[node]);
        scheduler_add(&tick, scheduler_now() + GN_SECONDS(1));
    }
    nodes_path(out, node, "volume/synced");
    return true;
}

uint64_t trees_digest(unsigned node)
{
    observe(node);
    return trees[node] ? trees[node]->digest : 0;
}

const char *trees_difference(unsigned a, unsigned b)
{
    static char text[ENTRY_NAME_MAX + 64];
    for (unsigned i = 0; i < 2; i++) {
        const unsigned has = i == 0 ? a : b, lacks = i == 0 ? b : a;
        for (size_t k = 0; trees[has] && k < trees[has]->len; k++) {
            const struct entry *e = &trees[has]->entries[k], *other = find_entry(trees[lacks], e->name);
            if (other && other->digest == e->digest)
                continue;
            snprintf(text, sizeof text, "node %u %s %s", lacks, other ? "has another version of" : "lacks", e->name);
            return text;
        }
    }
    return "the trees are equal";
}

bool trees_was_edited(unsigned node)
{
    return trees[node] && trees[node]->was_edited;
}

bool trees_may_hide_edit(unsigned node, gn_time_us since)
{
    return lacked_watches[node] && trees_was_edited(node) && trees[node]->edited_at >= since;
}

bool trees_has_damage(unsigned node)
{
    observe(node);
    for (size_t i = 0; trees[node] && i < trees[node]->len; i++)
        if (trees[node]->entries[i].is_damaged)
            return true;
    return false;
}

bool trees_has_lost_version(void)
{
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        for (size_t i = 0; trees[node] && i < trees[node]->len; i++)
            if (trees[node]->entries[i].is_damaged && !is_intact_elsewhere(node, trees[node]->entries[i].version))
                return true;
    return false;
}

bool trees_has_damaged_copy(unsigned node)
{
    observe(node);
    for (size_t i = 0; trees[node] && i < trees[node]->len; i++)
        if (trees[node]->entries[i].is_damaged && strstr(trees[node]->entries[i].name, ".conflict-"))
            return true;
    return false;
}

void trees_note_synced(unsigned node)
{
    trees[node]->synced_at = scheduler_now();
}

bool trees_check_versions(struct problem *out, unsigned author, unsigned holder)
{
    observe(holder);
    for (unsigned i = 1; i <= latest_version; i++)
        if (versions[i].author == author && !versions[i].is_retired && !has_intact(trees[holder], i))
            return unfulfilled(out, "lost-edit", "node %u has no intact copy of version %u, which node %u wrote",
                               holder, i, author);
    return true;
}

bool trees_check_deletions(struct problem *out, unsigned node)
{
    observe(node);
    for (unsigned i = 1; i <= latest_version; i++)
        if (versions[i].is_discarded && has_intact(trees[node], i))
            return unfulfilled(out, "lost-deletion", "node %u has version %u, which a user has deleted", node, i);
    return true;
}

void trees_set_audience(unsigned node, uint64_t hidden_from, uint64_t refused_by)
{
    audiences[node] = (struct audience){.hidden_from = hidden_from & ~(UINT64_C(1) << node), .refused_by = refused_by};
}

/* The hash keeps the partly overwritten names in a database's free space from spelling another draft's name. */
static void name_draft(char out[ENTRY_NAME_MAX], unsigned version)
{
    snprintf(out, ENTRY_NAME_MAX, "draft-%u-%08x", version, (unsigned)gn_hash_table(&version, sizeof version));
}

void trees_excuse_draft(const char *name)
{
    char draft[ENTRY_NAME_MAX];
    for (unsigned i = 1; i <= latest_version; i++) {
        name_draft(draft, i);
        versions[i].is_discarded = versions[i].is_discarded && strcmp(draft, name) != 0;
    }
}

void trees_check_secrecy(unsigned node)
{
    char machine[DISK_PATH_MAX], name[ENTRY_NAME_MAX], header[HEADER_MAX];
    nodes_path(machine, node, "");
    for (unsigned i = 1; i <= latest_version; i++) {
        if (!(versions[i].audience.hidden_from >> node & 1U))
            continue;
        name_draft(name, i);
        snprintf(header, sizeof header, "%08u\nx", i);
        const char *path = disk_find_text(machine, name);
        if (path || (path = disk_find_text(machine, header)))
            world_fail("rekey-secret", "%s on node %u reveals version %u, which node %u wrote after the removal",
                       path + strlen(machine), node, i, versions[i].author);
    }
}

/* ---- Editing ---- */

/* Returns false if the node's machine is suspended. Otherwise fills `out`, and creates the parents of that path. */
static bool begin_edit(char out[DISK_PATH_MAX], unsigned node, const char *name)
{
    if (machine_at(node)->suspended || !trees_root(out, node))
        return false;
    const size_t root_len = strlen(out);
    path_of(out, node, name);
    for (char *slash = out + root_len; slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        mkdir(out, 0755);
        *slash = '/';
    }
    observe_all();
    trees[node]->was_edited = true;
    trees[node]->edited_at = scheduler_now();
    return true;
}

/* Returns the file if it exists and the node's machine can be used. */
static const struct entry *find_file(unsigned node, unsigned file)
{
    observe_all();
    return machine_at(node)->suspended ? NULL : find_entry(trees[node], names[file]);
}

static void retire(unsigned node, const struct entry *e)
{
    if (e && audiences[node].refused_by)
        versions[e->version].is_retired_in_vain = true;
    else if (e)
        versions[e->version].is_retired = true;
}

/* Saves a file as a careful editor does, which syncs a temporary file and renames it. */
static void save(unsigned node, const char *path, struct gn_slice content, mode_t mode)
{
    char temporary[DISK_PATH_MAX];
    nodes_path(temporary, node, "volume/temporary");
    const int fd = openat(AT_FDCWD, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode & 0777U);
    GN_CHECK(fd >= 0 && write(fd, content.data, content.len) == (ssize_t)content.len && fsync(fd) == 0);
    GN_CHECK(close(fd) == 0 && renameat(AT_FDCWD, temporary, AT_FDCWD, path) == 0);
}

static void overwrite(const char *path, struct gn_slice content)
{
    const int fd = openat(AT_FDCWD, path, O_WRONLY | O_CLOEXEC);
    GN_CHECK(fd >= 0 && ftruncate(fd, 0) == 0 && write(fd, content.data, content.len) == (ssize_t)content.len);
    close(fd);
}

static const mode_t modes[] = {0644, 0640, 0600};

/* The mode applies only to a new file. */
static void run_edit(struct action *a)
{
    const unsigned node = a->args[0], file = a->args[1];
    char path[DISK_PATH_MAX];
    if (!begin_edit(path, node, names[file]))
        return;
    const struct entry *old = find_file(node, file);
    const mode_t mode = old ? old->mode : modes[a->args[4]];
    const struct version *base = &versions[old ? old->version : 0];
    const bool was_asked = !old || base->is_private || (base->private_on >> node & 1U);
    retire(node, old);
    versions[++latest_version] =
        (struct version){.author = node,
                         .audience = audiences[node],
                         .size = a->args[2],
                         .is_shifted = a->args[5] == 1,
                         .overwritten = old && a->args[3] == 1 ? old->version : 0,
                         .is_private = was_asked && !(mode & READABLE) && volume_stores_modes(machine_at(node))};
    may_widen[file] = may_widen[file] || (!old && was_created[file]);
    was_created[file] = true;
    if (old && a->args[3] == 1)
        overwrite(path, content_of(latest_version));
    else
        save(node, path, content_of(latest_version), mode);
    observe(node);
}

void trees_save(unsigned node, const char *name)
{
    char path[DISK_PATH_MAX];
    if (!begin_edit(path, node, name))
        return;
    const struct entry *old = find_entry(trees[node], name);
    retire(node, old);
    for (unsigned i = 0; i < TREE_FILES; i++)
        may_widen[i] = may_widen[i] || (!old && strcmp(names[i], name) == 0);
    versions[++latest_version] = (struct version){.author = node, .audience = audiences[node]};
    save(node, path, is_rules(name) ? read_file(path) : content_of(latest_version), old ? old->mode : 0644);
    versions[latest_version].is_retired = is_rules(name);
    observe(node);
}

void trees_draft(unsigned node)
{
    char name[ENTRY_NAME_MAX];
    name_draft(name, latest_version + 1);
    trees_save(node, name);
}

static void run_remove(struct action *a)
{
    const struct entry *e = find_file(a->args[0], a->args[1]);
    char path[DISK_PATH_MAX];
    if (!e || !begin_edit(path, a->args[0], names[a->args[1]]))
        return;
    retire(a->args[0], e);
    GN_CHECK(unlinkat(AT_FDCWD, path, 0) == 0);
    for (const char *name = names[a->args[1]]; (name = strchr(name + 1, '/'));) {
        *strrchr(path, '/') = '\0';
        unlinkat(AT_FDCWD, path, AT_REMOVEDIR); /* This fails unless the directory is empty. */
    }
    observe(a->args[0]);
}

/* Removes the oldest draft. No user edits or renames a draft, so no concurrent change can bring it back. */
static void run_discard(struct action *a)
{
    const unsigned node = a->args[0];
    char name[ENTRY_NAME_MAX], path[DISK_PATH_MAX];
    observe(node);
    for (unsigned i = 1; i <= latest_version; i++) {
        name_draft(name, i);
        if (!find_entry(trees[node], name) || !begin_edit(path, node, name))
            continue;
        versions[i].is_retired = versions[i].is_discarded = true;
        GN_CHECK(unlinkat(AT_FDCWD, path, 0) == 0);
        return;
    }
}

static void run_rename(struct action *a)
{
    const unsigned node = a->args[0], target = a->args[2];
    const struct entry *e = find_file(node, a->args[1]);
    char from[DISK_PATH_MAX], to[DISK_PATH_MAX];
    if (!e || target == a->args[1] || !begin_edit(to, node, names[target]))
        return;
    retire(node, find_file(node, target));
    may_widen[target] = may_widen[target] || was_created[target];
    may_widen[a->args[1]] = true; /* A concurrent edit returns to the old name as a new file. */
    was_created[target] = true;
    path_of(from, node, names[a->args[1]]);
    GN_CHECK(renameat(AT_FDCWD, from, AT_FDCWD, to) == 0);
    observe(node);
}

static void run_chmod(struct action *a)
{
    const unsigned node = a->args[0], file = a->args[1];
    const struct entry *e = find_file(node, file);
    const mode_t mode = modes[a->args[2]];
    char path[DISK_PATH_MAX];
    /* A stopped node does not notice other changes of the mode, and then takes the damage for an edit. */
    if (e && e->is_damaged && !(mode & READABLE) == !(e->mode & READABLE))
        return;
    if (!e || !volume_stores_modes(machine_at(node)) || !begin_edit(path, node, names[file]))
        return;
    may_widen[file] = may_widen[file] || (mode & ~e->mode & READABLE);
    for (unsigned v = e->version; v != 0 && (mode & READABLE); v = versions[v].overwritten)
        versions[v].is_private = false;
    if ((e->mode & READABLE) && !(mode & READABLE))
        versions[e->version].private_on |= UINT64_C(1) << node;
    const int fd = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
    GN_CHECK(fd >= 0 && fchmod(fd, mode) == 0 && close(fd) == 0);
    observe(node);
}

/* Adds a rule for the node's secret to the shared or the local rules, and then writes the secret. Windows editors save
 * the local rules with a byte order mark, or as UTF-16. */
static void run_ignore(struct action *a)
{
    enum { SHARED, LOCAL, LOCAL_BOM, LOCAL_UTF16 };
    const unsigned node = a->args[0], kind = a->args[1];
    char path[DISK_PATH_MAX], secret[HEADER_MAX], text[MACHINES_MAX * HEADER_MAX], wide[2 * sizeof text] = "\xff\xfe";
    if ((trees[node] && trees[node]->has_secret) ||
        !begin_edit(path, node, kind == SHARED ? SHARED_RULES : ".ghostnet/ignore"))
        return;
    trees[node]->has_secret = true;
    snprintf(secret, sizeof secret, SECRET_PREFIX "%u", node);
    const size_t len = (size_t)snprintf(text, sizeof text, "%.700s%s%s\n", (const char *)read_file(path).data,
                                        kind == LOCAL_BOM ? "\xef\xbb\xbf" : "", secret);
    for (size_t i = 0; i < len; i++)
        wide[2 + 2 * i] = text[i];
    save(node, path, kind == LOCAL_UTF16 ? gn_slice_of(wide, 2 + 2 * len) : gn_slice_of(text, len), 0644);
    path_of(path, node, secret);
    save(node, path, gn_slice_str("password"), 0644);
}

/* ---- Faults of the disks ---- */

/* A node can recognize damage only in a file that it has indexed, and repair it only from another copy. */
static void run_damage(struct action *a)
{
    const unsigned node = a->args[0];
    const struct entry *e = find_file(node, a->args[1]);
    char path[DISK_PATH_MAX];
    path_of(path, node, names[a->args[1]]);
    if (!e || versions[e->version].was_damaged || !is_intact_elsewhere(node, e->version) ||
        volume_changed_at(path) >= trees[node]->synced_at)
        return;
    versions[e->version].was_damaged = true;
    versions[e->version].damaged_on = node;
    volume_damage(machine_at(node), path);
}

static void run_disk(struct action *a)
{
    enum { HEALTHY, FULL, UNWATCHED, OVERFLOW };
    struct volume_faults *f = volume_faults(machine_at(a->args[0]));
    if (a->args[1] == HEALTHY)
        *f = (struct volume_faults){0};
    f->is_full = f->is_full || a->args[1] == FULL;
    f->is_unwatched = f->is_unwatched || a->args[1] == UNWATCHED;
    lacked_watches[a->args[0]] = lacked_watches[a->args[0]] || f->is_unwatched;
    f->overflows = f->overflows || a->args[1] == OVERFLOW;
}

static void run_fail(struct action *a)
{
    static const int errors[] = {EIO, EPERM, ENOSPC};
    struct volume_faults *f = volume_faults(machine_at(a->args[0]));
    f->failing_call = (enum file_call)a->args[1];
    f->error = errors[a->args[2]];
    f->failing_percent = a->args[3];
}

/* A disk is formatted as exFAT before its first use, and can be mounted again while its node is not running. */
static void run_exfat(struct action *a)
{
    const struct machine *m = machine_at(a->args[0]);
    if (!volume_exists(m) || (!volume_stores_modes(m) && !nodes_is_running(m->index)))
        volume_fix_mode(m, a->args[1] == 0 ? 0700 : 0755);
}

static void lose_unsynced_versions(unsigned node)
{
    bool was_present[GN_ARRAY_LEN(versions)];
    observe_all();
    for (unsigned i = 1; i <= latest_version; i++)
        was_present[i] = has_intact(trees[node], i);
    volume_cut_power(machine_at(node));
    observe(node);
    for (unsigned i = 1; i <= latest_version; i++)
        if (was_present[i] && versions[i].author == node && !has_intact(trees[node], i) &&
            !is_intact_elsewhere(node, i))
            versions[i].is_retired = true;
}

/* A restored node may have forgotten a rekey. It then offers its files to the removed devices, and accepts theirs. */
static void forget_rekeys(unsigned node)
{
    observe(node);
    for (unsigned i = 1; i <= latest_version; i++) {
        struct version *v = &versions[i];
        v->audience.hidden_from = has_intact(trees[node], i) ? 0 : v->audience.hidden_from;
        v->audience.refused_by = v->audience.refused_by >> node & 1U ? 0 : v->audience.refused_by;
        v->is_retired = v->is_retired || v->is_retired_in_vain;
    }
    for (struct audience *a = audiences; a < audiences + MACHINES_MAX; a++)
        a->refused_by = a->refused_by >> node & 1U ? 0 : a->refused_by;
    audiences[node].hidden_from = 0;
}

/* A restored node has lost its index, so it cannot distinguish its damaged files from its user's files. */
static void forget_index(unsigned node, gn_time_us backup_at)
{
    (void)backup_at;
    forget_rekeys(node);
    if (trees[node])
        trees[node]->synced_at = 0;
    for (unsigned i = 1; i <= latest_version; i++)
        versions[i].may_spread = versions[i].may_spread || (versions[i].was_damaged && versions[i].damaged_on == node);
}

/* clang-format off */
#define PATH_PARAMETER {"path", TREE_FILES - 1, NULL}
#define MODE_PARAMETER {"mode", 0, "644|640|600"}
/* clang-format on */

static const struct verb verbs[] = {
    {"edit",
     run_edit,
     {NODE_PARAMETER,
      PATH_PARAMETER,
      {"bytes", CONTENT_MAX, NULL},
      {"by", 0, "rename|overwrite"},
      MODE_PARAMETER,
      {"data", 0, "uniform|shifted"}}},
    {"remove", run_remove, {NODE_PARAMETER, PATH_PARAMETER}},
    {"discard", run_discard, {NODE_PARAMETER}},
    {"rename", run_rename, {NODE_PARAMETER, PATH_PARAMETER, {"to", TREE_FILES - 1, NULL}}},
    {"chmod", run_chmod, {NODE_PARAMETER, PATH_PARAMETER, MODE_PARAMETER}},
    {"ignore", run_ignore, {NODE_PARAMETER, {"rules", 0, "shared|local|local-bom|local-utf16"}}},
    {"damage", run_damage, {NODE_PARAMETER, PATH_PARAMETER}},
    {"disk", run_disk, {NODE_PARAMETER, {"state", 0, "healthy|full|unwatched|overflow"}}},
    {"fail",
     run_fail,
     {NODE_PARAMETER,
      {"call", 0, "read|write|create|chmod|rename|remove|sync"}, /* In the order of enum file_call. */
      {"error", 0, "EIO|EPERM|ENOSPC"},
      {"percent", 100, NULL}}},
    {"exfat", run_exfat, {NODE_PARAMETER, {"umask", 0, "077|022"}}},
    {.name = NULL},
};

const struct users tree_users = {.verbs = verbs, .node_restored = forget_index, .power_lost = lose_unsynced_versions};
