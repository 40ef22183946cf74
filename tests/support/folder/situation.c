/* tests/support/folder/situation.c - changes and describes the trees of three members. */
#include "tests/support/folder/situation.h"

struct gn_fswarm swarm;
struct trap trap;

struct gn_folder_disk ops(struct gn_fmember *m)
{
    return gn_fdisk_interface(&m->disk);
}

struct gn_fdisk_inode inode_at(const struct gn_fmember *m, const char *path)
{
    struct gn_fdisk_inode inode;
    assert_true(gn_fdisk_find(&m->disk, path, &inode));
    return inode;
}

void put(struct gn_fmember *m, const char *path, const char *text)
{
    char dir[GN_FOLDER_PATH_MAX];
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        (void)snprintf(dir, sizeof dir, "%.*s", (int)(slash - path), path);
        (void)ops(m).make_dir(&m->disk, dir, 0);
    }
    assert_int_equal(ops(m).write(&m->disk, path, gn_slice_str(text)), GN_OK);
}

void put_many(struct gn_fmember *m, const char *dir, unsigned count)
{
    char path[64];
    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(path, sizeof path, "%s/%u/%u", dir, i % 7U, i);
        put(m, path, path);
    }
}

void rm(struct gn_fmember *m, const char *path)
{
    gn_fdisk_remove_tree(&m->disk, path);
}

void mv(struct gn_fmember *m, const char *from, const char *to)
{
    assert_int_equal(ops(m).rename(&m->disk, from, to), GN_OK);
}

void set_attributes(struct gn_fmember *m, const char *path, uint8_t mode, int64_t mtime_ns)
{
    assert_int_equal(ops(m).set_attributes(&m->disk, path, mode | GN_FOLDER_MODE_UNPROTECT, mtime_ns), GN_OK);
}

void run(gn_time_us duration)
{
    gn_fswarm_run(&swarm, duration, 100);
    assert_false(swarm.spinning);
}

void settle(void)
{
    run(GN_SECONDS(5));
    run(GN_SECONDS(5));
}

void restart(struct gn_fmember *m)
{
    gn_fmember_stop(m);
    gn_fmember_start(m);
}

void settle_concurrently(void)
{
    b->partition = 1;
    c->partition = 2;
    settle();
    b->partition = c->partition = 0;
    settle();
}

static enum gn_err spring_trap(void *data, const char *operation, const char *path)
{
    void (*const once)(struct gn_fmember *) = trap.once;
    (void)data;
    if (strcmp(operation, trap.operation) != 0 || (trap.path && !gn_folder_path_within(path, trap.path)))
        return GN_OK;
    trap.once = NULL;
    if (once)
        once(trap.member);
    return trap.error;
}

void set_trap(struct trap t)
{
    trap = t;
    t.member->hook.fn = spring_trap;
}

static void list_entry(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    char *out = data;
    const size_t len = strlen(out);
    const char *tag = strstr(path, strstr(path, ".restored-") ? ".restored-" : ".conflict-");
    const char *separator = inode->stat.kind == GN_FOLDER_DIR ? "/" : inode->stat.kind == GN_FOLDER_SYMLINK ? ">" : "=";
    (void)snprintf(out + len, LISTING_SIZE - len, "%s%.*s%s%s%s", len ? " " : "",
                   (int)(tag ? (size_t)(tag - path) : strlen(path)), path, tag ? "~" : "", separator, inode->data);
}

const char *listing(const struct gn_fmember *m)
{
    static char text[LISTING_SIZE];
    text[0] = '\0';
    gn_fdisk_walk(&m->disk, "", false, list_entry, text);
    return text;
}

struct gn_folder_status status(const struct gn_fmember *m)
{
    struct gn_folder_status st;
    gn_folder_engine_status(m->engine, &st);
    return st;
}

static void list_problem(void *data, const struct gn_folder_problem *problem)
{
    char *out = data;
    const size_t len = strlen(out);
    (void)snprintf(out + len, LISTING_SIZE - len, "%s%s:%s", len ? " " : "", problem->path,
                   gn_folder_reason_name(problem->reason));
    for (unsigned i = 0; problem->reason == GN_FOLDER_UNAVAILABLE && i < swarm.len; i++) {
        const struct gn_id id = gn_fmember_id(&swarm.members[i]);
        if (gn_id_eq(&id, &problem->author))
            (void)snprintf(out + strlen(out), LISTING_SIZE - strlen(out), "@%c", 'a' + i);
    }
}

const char *problems(const struct gn_fmember *m)
{
    static char text[LISTING_SIZE];
    text[0] = '\0';
    gn_folder_engine_problems(m->engine, 10, list_problem, text);
    return text;
}

void expect_equal(void)
{
    static struct gn_foracle oracle;
    oracle.verdict[0] = '\0';
    for (unsigned i = 0; i < swarm.len; i++) {
        EXPECT_STATE(&swarm.members[i], "synced");
        gn_foracle_check_equal(&oracle, "unequal", &a->disk, &swarm.members[i].disk);
    }
    assert_string_equal(oracle.verdict, "");
}

void expect_texts(const char *texts, uint64_t files)
{
    char wanted[32];
    expect_equal();
    assert_int_equal(status(a).files, files);
    for (size_t len; (len = strcspn(texts, " ")) > 0; texts += len + (texts[len] ? 1U : 0U)) {
        (void)snprintf(wanted, sizeof wanted, "=%.*s", (int)len, texts);
        assert_non_null(strstr(listing(a), wanted));
    }
}

int start_members(void **state)
{
    (void)state;
    gn_fswarm_init(&swarm, 3, 1);
    for (unsigned i = 0; i < swarm.len; i++)
        gn_fmember_start(&swarm.members[i]);
    settle();
    return 0;
}

int stop_members(void **state)
{
    (void)state;
    gn_fswarm_fini(&swarm);
    return 0;
}

void wipe(struct gn_fmember *m)
{
    gn_fmember_stop(m);
    gn_fdisk_restore(&m->disk, NULL);
    gn_fdb_fini(&m->db);
    m->space.len = 0;
}

void find_conflict(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    (void)inode;
    if (gn_folder_path_is_conflict(path))
        (void)snprintf(data, GN_FOLDER_PATH_MAX, "%s", path);
}

void edit_x(struct gn_fmember *m)
{
    put(m, "x", "9");
}

bool has(const struct gn_fmember *m, const char *path)
{
    struct gn_fdisk_inode unused;
    return gn_fdisk_find(&m->disk, path, &unused);
}

static void find_text(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    const char **text = data;
    (void)path;
    *text = *text && strcmp(inode->data, *text) == 0 ? NULL : *text;
}

bool trash_has(const struct gn_fmember *m, const char *text)
{
    gn_fdisk_walk(&m->disk, GN_FOLDER_TRASH_DIR, true, find_text, (void *)&text);
    return !text;
}

void select_only(struct gn_fmember *m, const char *path)
{
    m->only = gn_slice_of(path, path[0] ? strlen(path) + 1U : 0);
    restart(m);
    settle();
}

void convert_to_format(struct gn_fmember *m, unsigned format)
{
    const size_t counters_end = (size_t)(18U + (format == 1U ? 23U : 32U)) * 8U;
    uint8_t meta[512], key[GN_FOLDER_DB_KEY_MAX];
    struct gn_slice found, value;
    gn_fmember_stop(m);
    assert_true(gn_fdb_get(&m->db, gn_slice_of("", 1), &value));
    memcpy(meta, value.data, counters_end);
    memcpy(meta + counters_end, value.data + offsetof(struct gn_folder_meta, trash_clock), 24);
    gn_store_u64(meta, format);
    gn_fdb_put(&m->db, gn_slice_of("", 1), gn_slice_of(meta, counters_end + (format == 1U ? 0U : 24U)));
    while (gn_fdb_seek(&m->db, gn_slice_of(format == 1U ? "\x17" : "\x20", 1), &found, &value)) {
        memcpy(key, found.data, found.len);
        gn_fdb_del(&m->db, gn_slice_of(key, found.len));
    }
    for (uint64_t serial = 1; format == 1U && serial < 100U; serial++) { /* An entry of the trash lacks two times. */
        const struct gn_folder_key entry = gn_folder_key_number(GN_FOLDER_T_TRASH, serial);
        if (gn_fdb_get(&m->db, gn_slice_of(entry.b, entry.len), &value))
            gn_fdb_put(&m->db, gn_slice_of(entry.b, entry.len),
                       gn_slice_of(memcpy(meta, value.data, value.len), value.len - 16U));
    }
    gn_fdb_settle(&m->db, SIZE_MAX);
    gn_fmember_start(m);
}
