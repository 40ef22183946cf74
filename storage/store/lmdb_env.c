/* storage/store/lmdb_env.c - opens, grows and recovers an LMDB environment. */
#include "storage/store/lmdb_env.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_file.h"
#include "base/slice.h"
#include "storage/store/lmdb_check.h"
#include "storage/store/lmdb_convert.h"
#include "storage/store/os_commit_gate.h"

/* Address space that is mapped beyond the used part of the file. It covers the largest possible batch, in which each
 * of GN_STORE_BATCH_OPS writes copies about 20 pages in addition to its payload. */
#define HEADROOM (UINT64_C(128) * 1024U * 1024U)
#define RESERVE_MIN (UINT64_C(1024) * 1024U)
#define FULL_BELOW UINT64_C(262144) /* A disk with fewer free bytes than this counts as full. */
/* LMDB reports a short write as EIO. A file system can cut a write short while it still reports this many free bytes.
 */
#define SHORT_WRITE_BELOW (UINT64_C(8) << 20)
/* Pages that are preallocated past the end of the file, because a removal writes new pages before it frees old ones. */
#define DISK_RESERVE_PAGES UINT64_C(128)
#define PATH_LEN_MAX 4000U
/* The whole file is mapped, so a 32-bit program can use no more than this part of its address space for one store. */
#define LIMIT_MAX (sizeof(size_t) < 8U ? UINT64_C(1) << 30 : UINT64_MAX)

#define FORMAT_MAX 32U
#define FILE_LEN_MAX (PATH_LEN_MAX + 20U)
#define DATA_FILE "data.mdb"
#define NEW_FOLDER "new"

MDB_val gn_lmdb_env_val(const void *data, size_t len)
{
    MDB_val v = {.mv_size = len};
    memcpy(&v.mv_data, &data, sizeof data); /* memcpy drops the const without a cast. LMDB does not modify the data. */
    return v;
}

/* ---- Errors ---- */

static enum gn_err code_of(int rc)
{
    switch (rc) {
    case MDB_SUCCESS:
        return GN_OK;
    case MDB_NOTFOUND:
        return GN_E_NOT_FOUND;
    case MDB_MAP_FULL:
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return GN_E_NO_SPACE;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_INCOMPATIBLE:
    case MDB_VERSION_MISMATCH:
    case MDB_BAD_VALSIZE:
    case MDB_BAD_DBI:
    case MDB_CURSOR_FULL:
    case MDB_PAGE_FULL:
        return GN_E_CORRUPT;
    case MDB_PANIC:
    case EIO:
    case EROFS: /* The kernel makes a file system read-only after disk errors. */
        return GN_E_IO;
    case ENOMEM:
        return GN_E_NO_MEMORY;
    default:
        return rc > 0 ? gn_err_from_errno(rc) : GN_E_SYSTEM;
    }
}

enum gn_err gn_lmdb_env_error(struct gn_lmdb_env *env, int rc, const char *what)
{
    /* Only damage makes a read transaction fail. */
    enum gn_err e = rc == MDB_BAD_TXN && env->read_live && !env->write ? GN_E_CORRUPT : code_of(rc);
    env->is_damaged |= e == GN_E_CORRUPT;
    if (rc == MDB_MAP_FULL && !env->disk_full && env->map_bytes < env->limit)
        (void)snprintf(env->why, sizeof env->why,
                       "%s: cannot map more than %llu bytes. Raise the address space limit (ulimit -v or LimitAS)",
                       what, (unsigned long long)env->map_bytes);
    else if (rc == MDB_MAP_FULL && env->disk_full)
        (void)snprintf(env->why, sizeof env->why, "%s: no space left on the disk", what);
    else if (rc == MDB_MAP_FULL)
        (void)snprintf(env->why, sizeof env->why, "%s: the store's limit of %llu bytes is reached", what,
                       (unsigned long long)env->limit);
    else if (rc == ENODEV)
        (void)snprintf(
            env->why, sizeof env->why,
            "The file system of %.120s does not support mmap. Choose a folder on another file system with --data-dir.",
            env->path);
    else if (rc != MDB_SUCCESS && rc != MDB_NOTFOUND)
        (void)snprintf(env->why, sizeof env->why, "%s: %s", what, mdb_strerror(rc));
    return e;
}

enum gn_err gn_lmdb_env_damaged(struct gn_lmdb_env *env, const char *part)
{
    (void)snprintf(env->why, sizeof env->why, "%.160s: %s is damaged", env->path, part);
    env->is_damaged = true;
    return GN_E_CORRUPT;
}

static enum gn_err fail_env(struct gn_lmdb_env *env, enum gn_err e, const char *text)
{
    (void)snprintf(env->why, sizeof env->why, "%s: %s", env->path ? env->path : "store", text);
    return e;
}

static bool has_less_free_than(const struct gn_lmdb_env *env, uint64_t bytes)
{
    struct statvfs fs;
    return statvfs(env->path, &fs) == 0 && (uint64_t)fs.f_bavail * fs.f_frsize < bytes;
}

static bool disk_is_full(const struct gn_lmdb_env *env)
{
    return has_less_free_than(env, FULL_BELOW);
}

/* ---- Opening ---- */

static void name_file(const struct gn_lmdb_env *env, char out[FILE_LEN_MAX], const char *name)
{
    (void)snprintf(out, FILE_LEN_MAX, "%s/%s", env->path, name);
}

/* Creates the folder if necessary, and checks the data file before LMDB opens it. Sets `*missing` if there is no
 * data file, and `*foreign` if the file has another word size. */
static enum gn_err inspect_data_file(struct gn_lmdb_env *env, bool *missing, bool *foreign)
{
    char file[FILE_LEN_MAX];
    if (mkdir(env->path, 0700) != 0 && errno != EEXIST)
        return gn_lmdb_env_error(env, errno, "creating the store's folder");
    name_file(env, file, DATA_FILE);
    int fd = open(file, O_RDONLY | O_CLOEXEC);
    *missing = fd < 0 && errno == ENOENT;
    if (*missing)
        return GN_OK;
    if (fd < 0)
        return gn_lmdb_env_error(env, errno, "opening the store");
    const char *why = "";
    enum gn_err e = gn_lmdb_check_file(&why, foreign, env->alloc, fd);
    (void)close(fd);
    if (e == GN_E_CORRUPT) {
        (void)snprintf(env->why, sizeof env->why, "%.136s/" DATA_FILE " is damaged or is not a ghostnet store: %s",
                       env->path, why);
        return e;
    }
    return e == GN_OK ? GN_OK : fail_env(env, e, gn_err_text(e));
}

static uint64_t reserve_of(const struct gn_lmdb_env *env)
{
    return env->limit / 16U > RESERVE_MIN ? env->limit / 16U : RESERVE_MIN;
}

static uint64_t whole_pages(uint64_t bytes)
{
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    return (bytes + page - 1U) / page * page;
}

/* Returns the map size that fits `used` bytes, copies of half of them, and one more batch. The size grows by doubling,
 * up to the store's limit. */
static uint64_t map_for(const struct gn_lmdb_env *env, uint64_t used)
{
    uint64_t size = HEADROOM;
    while (size < used + used / 2U + HEADROOM && size < env->limit)
        size *= 2U;
    return whole_pages(size < env->limit ? size : env->limit);
}

static int check_format(struct gn_lmdb_env *env, MDB_txn *txn, enum gn_err *e)
{
    MDB_val key = gn_lmdb_env_val("format", 6);
    MDB_val value;
    int rc = mdb_get(txn, env->tables[0], &key, &value);
    const size_t len = strlen(env->schema->format);
    if (rc == MDB_NOTFOUND ||
        (rc == 0 && (value.mv_size != len + 4U || memcmp(value.mv_data, env->schema->format, len) != 0))) {
        *e = fail_env(env, GN_E_CORRUPT, "this LMDB folder belongs to another program");
        return 0;
    }
    if (rc != 0)
        return rc;
    const uint32_t found = gn_load_u32((const uint8_t *)value.mv_data + len);
    const uint32_t newest = env->schema->newest ? env->schema->newest : env->schema->version;
    char text[128];
    env->opened_version = found;
    (void)snprintf(text, sizeof text, "the store was written by a newer version of ghostnet (format %u, expected %u)",
                   found, newest);
    if (found > newest)
        *e = fail_env(env, GN_E_VERSION, text);
    else if (found < (env->schema->oldest ? env->schema->oldest : env->schema->version))
        *e = fail_env(env, GN_E_VERSION, "the store has an older format that this version of ghostnet cannot read");
    return 0;
}

/* Opens the tables of an existing store. If the environment is empty, only sets `*fresh`. */
static int open_tables(struct gn_lmdb_env *env, bool *fresh, enum gn_err *e)
{
    MDB_txn *txn = NULL;
    MDB_dbi main_table = 0;
    MDB_stat st;
    int rc = mdb_txn_begin(env->env, NULL, MDB_RDONLY, &txn);
    if (rc != 0)
        return rc;
    rc = mdb_dbi_open(txn, NULL, 0, &main_table);
    if (rc == 0)
        rc = mdb_stat(txn, main_table, &st);
    *fresh = rc == 0 && st.ms_entries == 0;
    for (unsigned i = 0; rc == 0 && !*fresh && i < env->schema->tables_len; i++)
        rc = mdb_dbi_open(txn, env->schema->tables[i], 0, &env->tables[i]);
    if (rc == MDB_NOTFOUND || rc == MDB_INCOMPATIBLE) {
        *e = fail_env(env, GN_E_CORRUPT, "this LMDB folder belongs to another program");
        rc = 0;
    } else if (rc == 0 && !*fresh) {
        rc = check_format(env, txn, e);
    }
    if (rc != 0 || *e != GN_OK || *fresh)
        mdb_txn_abort(txn);
    else
        rc = mdb_txn_commit(txn); /* Commit instead of aborting, so that the table handles stay valid. */
    return rc;
}

/* Writes the "format" row, unless it is already up to date. */
static int write_format(struct gn_lmdb_env *env, MDB_txn *txn, uint32_t version)
{
    uint8_t format[FORMAT_MAX + 4U];
    const size_t len = strlen(env->schema->format);
    GN_CHECK(len <= FORMAT_MAX);
    memcpy(format, env->schema->format, len);
    gn_store_u32(format + len, version);
    MDB_val key = gn_lmdb_env_val("format", 6), value = gn_lmdb_env_val(format, len + 4U), old;
    if (mdb_get(txn, env->tables[0], &key, &old) == 0 && old.mv_size == value.mv_size &&
        memcmp(old.mv_data, format, old.mv_size) == 0)
        return 0;
    return mdb_put(txn, env->tables[0], &key, &value, 0);
}

int gn_lmdb_env_set_version(struct gn_lmdb_env *env, uint32_t version)
{
    return write_format(env, env->write, version);
}

static int make_tables(struct gn_lmdb_env *env)
{
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(env->env, NULL, 0, &txn);
    if (rc != 0)
        return rc;
    for (unsigned i = 0; rc == 0 && i < env->schema->tables_len; i++)
        rc = mdb_dbi_open(txn, env->schema->tables[i], MDB_CREATE, &env->tables[i]);
    env->opened_version = env->schema->version;
    if (rc == 0)
        rc = write_format(env, txn, env->schema->version);
    if (rc == 0)
        return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return rc;
}

static void close_env(struct gn_lmdb_env *env)
{
    gn_lmdb_env_abort(env);
    if (env->read)
        mdb_txn_abort(env->read);
    env->read = NULL;
    env->read_live = false;
    if (env->env)
        mdb_env_close(env->env);
    env->env = NULL;
    if (env->error_fd >= 0)
        (void)close(env->error_fd);
    env->error_fd = -1;
}

static int open_folder(struct gn_lmdb_env *env, const char *folder, unsigned more)
{
    /* MDB_NOLOCK is safe, because the node's own lock excludes other writers, and LMDB keeps the pages of the previous
     * commit, which the event loop reads while a twin commits. A backup protects its snapshot through os_commit_gate.h.
     * LMDB's lock file would be mapped for writing, which causes SIGBUS on a full disk. */
    const unsigned flags = MDB_NORDAHEAD | MDB_NOTLS | MDB_NOLOCK | more;
    int rc = mdb_env_create(&env->env);
    if (rc == 0)
        rc = mdb_env_set_maxdbs(env->env, GN_LMDB_TABLES_MAX);
    env->map_bytes = map_for(env, 0);
    if (rc == 0)
        rc = mdb_env_set_mapsize(env->env, (size_t)env->map_bytes);
    if (rc == 0)
        rc = mdb_env_open(env->env, folder, flags, 0600);
    /* LMDB opens the data file without O_CLOEXEC, so programs that this process starts would inherit it. */
    mdb_filehandle_t fd = -1;
    if (rc == 0 && mdb_env_get_fd(env->env, &fd) == 0)
        (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
    return rc;
}

/* Copies the rows of `file`, which has another word size, into the open environment. */
static int convert_file(struct gn_lmdb_env *env, const char *file)
{
    struct stat st;
    const int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    int rc = fstat(fd, &st) == 0 ? 0 : errno;
    if (rc == 0) {
        /* Wider words make the headers larger, and a value that just fitted into a page may then need two pages. */
        const uint64_t needed = (uint64_t)st.st_size * 2U + RESERVE_MIN;
        env->map_bytes = whole_pages(needed < LIMIT_MAX ? needed : LIMIT_MAX);
        rc = mdb_env_set_mapsize(env->env, (size_t)env->map_bytes);
    }
    if (rc == 0)
        rc = gn_lmdb_convert(env->env, env->alloc, fd);
    (void)close(fd);
    return rc;
}

/* Creates the data file in a temporary folder, and renames it into place after its tables are on disk. A crash
 * therefore never leaves an empty or partial data file, so such a file always indicates data loss. With `convert`, the
 * new file gets the rows of the existing file, and replaces it. */
static enum gn_err make_file(struct gn_lmdb_env *env, const char *file, bool convert)
{
    char folder[FILE_LEN_MAX], fresh[FILE_LEN_MAX];
    name_file(env, folder, NEW_FOLDER);
    name_file(env, fresh, NEW_FOLDER "/" DATA_FILE);
    int rc = mkdir(folder, 0700) == 0 || errno == EEXIST ? 0 : errno;
    if (rc == 0 && unlink(fresh) != 0 && errno != ENOENT)
        rc = errno;
    if (rc == 0)
        rc = open_folder(env, folder, 0);
    if (rc == 0)
        rc = convert ? convert_file(env, file) : make_tables(env);
    close_env(env);
    if (rc == 0 && rename(fresh, file) != 0)
        rc = errno;
    if (rc == EIO && has_less_free_than(env, SHORT_WRITE_BELOW))
        rc = ENOSPC;
    if (rc != 0)
        (void)unlink(fresh);
    (void)rmdir(folder);
    enum gn_err e =
        gn_lmdb_env_error(env, rc, convert ? "converting the store to this machine's word size" : "creating the store");
    if (e == GN_OK)
        e = gn_os_file_sync_dir(env->path);
    name_file(env, folder, ".."); /* The store's own folder may be new, too. */
    if (e == GN_OK && !env->no_sync && access(folder, R_OK) == 0)
        e = gn_os_file_sync_dir(folder);
    return e == GN_OK || rc != 0 ? e : fail_env(env, e, gn_err_text(e));
}

/* Preallocates disk space, so that records can still be deleted when the disk is full. There is no reserve on a file
 * system without fallocate. */
static void keep_reserve(struct gn_lmdb_env *env)
{
    const uint64_t used = gn_lmdb_env_used(env);
    const uint64_t reserve = DISK_RESERVE_PAGES * env->page_bytes;
    mdb_filehandle_t fd = -1;
    if (used + reserve / 2U <= env->reserved || mdb_env_get_fd(env->env, &fd) != 0 || disk_is_full(env))
        return;
    if (fallocate(fd, FALLOC_FL_KEEP_SIZE, (off_t)used, (off_t)reserve) == 0)
        env->reserved = used + reserve;
}

/* Opens the data file, which has been checked. Leaves the environment closed after an error. */
static enum gn_err open_checked_file(struct gn_lmdb_env *env, const char *file)
{
    bool fresh = false;
    enum gn_err e = GN_OK;
    int rc = open_folder(env, env->path, env->no_sync ? MDB_NOSYNC : 0U);
    if (rc == 0)
        rc = open_tables(env, &fresh, &e);
    if (rc == 0 && fresh) /* An earlier release may have been killed before it created the tables. */
        rc = make_tables(env);
    if (rc == 0 && (env->error_fd = open(file, O_RDONLY | O_CLOEXEC)) < 0)
        rc = errno;
    MDB_stat st;
    if (rc == 0 && (rc = mdb_env_stat(env->env, &st)) == 0)
        env->page_bytes = st.ms_psize;
    if (rc != 0)
        e = gn_lmdb_env_error(env, rc, "opening the store");
    if (e != GN_OK)
        close_env(env);
    return e;
}

/* lmdb_check.c parses the file format of LMDB 0.9 itself, and would report any other format as damage. */
static enum gn_err check_library(struct gn_lmdb_env *env)
{
    int major = 0, minor = 0, patch = 0;
    (void)mdb_version(&major, &minor, &patch);
    if (major == 0 && minor == 9 && patch < 90)
        return GN_OK;
    (void)snprintf(env->why, sizeof env->why,
                   "LMDB %d.%d.%d has an unsupported file format. The data is unchanged. Install a version of LMDB 0.9 "
                   "before 0.9.90, or use the static ghostnet program.",
                   major, minor, patch);
    return GN_E_VERSION;
}

/* Opens the environment at env->path, and leaves it closed after an error. */
static enum gn_err open_env(struct gn_lmdb_env *env)
{
    char file[FILE_LEN_MAX];
    bool missing = false, foreign = false;
    name_file(env, file, DATA_FILE);
    enum gn_err e = check_library(env);
    if (e == GN_OK)
        e = inspect_data_file(env, &missing, &foreign);
    if (e == GN_OK && (missing || foreign))
        e = make_file(env, file, foreign);
    if (e == GN_OK)
        e = open_checked_file(env, file);
    env->reserved = 0;
    if (e == GN_OK)
        keep_reserve(env);
    return e;
}

enum gn_err gn_lmdb_env_open_twin(struct gn_lmdb_env *twin, const struct gn_lmdb_env *env)
{
    char file[FILE_LEN_MAX];
    struct stat named, opened;
    *twin = (struct gn_lmdb_env){.alloc = env->alloc,
                                 .schema = env->schema,
                                 .path = env->path,
                                 .limit = env->limit,
                                 .no_sync = env->no_sync,
                                 .reserved = env->reserved,
                                 .error_fd = -1};
    name_file(env, file, DATA_FILE);
    if (stat(file, &named) != 0 || fstat(env->error_fd, &opened) != 0 || named.st_ino != opened.st_ino ||
        named.st_dev != opened.st_dev)
        return fail_env(twin, GN_E_IO, DATA_FILE " was moved or replaced");
    return open_checked_file(twin, file);
}

void gn_lmdb_env_close_twin(struct gn_lmdb_env *twin)
{
    close_env(twin);
}

enum gn_err gn_lmdb_env_open(struct gn_lmdb_env *env, const struct gn_alloc *alloc,
                             const struct gn_lmdb_store_options *options, const struct gn_lmdb_schema *schema)
{
    GN_CHECK(schema->tables_len <= GN_LMDB_TABLES_MAX);
    memset(env, 0, sizeof *env);
    env->error_fd = -1;
    env->alloc = alloc;
    env->schema = schema;
    env->limit = options->limit_bytes ? options->limit_bytes : GN_LMDB_STORE_LIMIT;
    if (env->limit > LIMIT_MAX)
        env->limit = LIMIT_MAX;
    env->no_sync = options->no_sync;
    size_t len = options->path ? strlen(options->path) : 0;
    if (len == 0 || len > PATH_LEN_MAX)
        return fail_env(env, GN_E_INVALID, "the path is empty or too long");
    if (env->limit < GN_LMDB_STORE_LIMIT_MIN)
        return fail_env(env, GN_E_INVALID, "the size limit is too small: expected at least 1 MiB");
    env->path = gn_alloc_zeroed(alloc, 1, len + 1U);
    if (!env->path)
        return fail_env(env, GN_E_NO_MEMORY, gn_err_text(GN_E_NO_MEMORY));
    memcpy(env->path, options->path, len);
    enum gn_err e = open_env(env);
    if (e != GN_OK)
        gn_lmdb_env_close(env);
    return e;
}

void gn_lmdb_env_close(struct gn_lmdb_env *env)
{
    close_env(env);
    gn_alloc_free(env->alloc, env->path);
    env->path = NULL;
}

/* ---- Transactions ---- */

/* Closes and reopens the environment. This is the only way to continue after LMDB has failed to write a meta page. */
static enum gn_err reopen_env(struct gn_lmdb_env *env)
{
    close_env(env);
    return open_env(env);
}

/* Rewrites the two meta pages with their current contents and syncs the file. Returns 0 or an errno value. */
static int rewrite_meta_pages(struct gn_lmdb_env *env, int fd)
{
    const size_t len = (size_t)2U * env->page_bytes;
    uint8_t *meta_pages = gn_alloc_zeroed(env->alloc, 1, len);
    int rc = meta_pages ? 0 : ENOMEM;
    errno = EIO; /* A short read or write does not set errno, so report it as EIO. */
    if (rc == 0 && (pread(fd, meta_pages, len, 0) != (ssize_t)len || pwrite(fd, meta_pages, len, 0) != (ssize_t)len ||
                    fsync(fd) != 0))
        rc = errno;
    gn_alloc_free(env->alloc, meta_pages);
    return rc;
}

/* Recovers the data file after a failed write-back.
 *
 * Linux reports a write-back error once and then marks the pages as clean, so the next sync succeeds although they
 * are not on disk. No committed tree contains such a page, because LMDB syncs new pages before it points to them.
 * However, it is unknown which tree the meta pages on disk point to, and the next batch could overwrite that tree.
 * The meta pages are therefore rewritten first.
 *
 * The file is then dropped from the page cache, because on ext4 another write to a lost page can end up as zeros on
 * disk. Finally, the file is checked and reopened from the disk.
 */
enum gn_err gn_lmdb_env_recover(struct gn_lmdb_env *env)
{
    char file[FILE_LEN_MAX];
    name_file(env, file, DATA_FILE);
    int fd = open(file, O_RDWR | O_CLOEXEC);
    int rc = fd < 0 ? errno : rewrite_meta_pages(env, fd);
    enum gn_err e = gn_lmdb_env_error(env, rc, "recovering from a failed disk write");
    if (e == GN_OK) {
        close_env(env);
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        e = open_env(env);
    }
    if (fd >= 0)
        (void)close(fd);
    env->needs_recovery = e != GN_OK;
    return e;
}

void gn_lmdb_env_release(struct gn_lmdb_env *env)
{
    if (env->read_live)
        mdb_txn_reset(env->read);
    env->read_live = false;
}

/* Resizes the map. LMDB unmaps the file first, so after a failure the environment is closed and the next call
 * reopens it. */
static int set_map(struct gn_lmdb_env *env, uint64_t bytes)
{
    int rc = mdb_env_set_mapsize(env->env, (size_t)bytes);
    if (rc != 0)
        close_env(env);
    return rc;
}

/* Begins a transaction, or renews `*txn` if it exists. Remaps the file if it has outgrown the map. */
static int begin_txn(struct gn_lmdb_env *env, MDB_txn **txn, unsigned flags)
{
    int rc = *txn ? mdb_txn_renew(*txn) : mdb_txn_begin(env->env, NULL, flags, txn);
    if (rc != MDB_MAP_RESIZED)
        return rc;
    rc = set_map(env, 0);
    if (rc != 0)
        return rc;
    return *txn ? mdb_txn_renew(*txn) : mdb_txn_begin(env->env, NULL, flags, txn);
}

static int begin_write_txn(struct gn_lmdb_env *env)
{
    env->used_before_write = gn_lmdb_env_used(env);
    return begin_txn(env, &env->write, 0);
}

static int open_snapshot(struct gn_lmdb_env *env)
{
    int rc = begin_txn(env, &env->read, MDB_RDONLY);
    env->read_live = rc == 0;
    return rc;
}

enum gn_err gn_lmdb_env_read(struct gn_lmdb_env *env, MDB_txn **out)
{
    *out = env->write;
    if (env->write)
        return GN_OK;
    if (!env->env) {
        enum gn_err e = reopen_env(env);
        if (e != GN_OK)
            return e;
    }
    if (!env->read_live) {
        int rc = open_snapshot(env);
        if (rc == MDB_PANIC) {
            enum gn_err e = reopen_env(env);
            if (e != GN_OK)
                return e;
            rc = open_snapshot(env);
        }
        if (rc != 0)
            return gn_lmdb_env_error(env, rc, "reading");
    }
    *out = env->read;
    return GN_OK;
}

uint64_t gn_lmdb_env_used(const struct gn_lmdb_env *env)
{
    MDB_envinfo info;
    MDB_stat st;
    if (env->write) /* A twin may be changing the file's headers. */
        return env->used_before_write;
    if (!env->env || mdb_env_info(env->env, &info) != 0 || mdb_env_stat(env->env, &st) != 0)
        return 0;
    return ((uint64_t)info.me_last_pgno + 1U) * st.ms_psize;
}

bool gn_lmdb_env_is_tight(const struct gn_lmdb_env *env)
{
    return disk_is_full(env) || gn_lmdb_env_used(env) + reserve_of(env) > env->limit;
}

uint64_t gn_lmdb_env_occupied(const struct gn_lmdb_env *env, MDB_txn *txn)
{
    uint64_t pages = 0;
    MDB_stat st;
    for (unsigned i = 0; i < env->schema->tables_len; i++)
        if (mdb_stat(txn, env->tables[i], &st) == 0)
            pages += st.ms_branch_pages + st.ms_leaf_pages + st.ms_overflow_pages;
    return pages * env->page_bytes;
}

uint64_t gn_lmdb_env_room(const struct gn_lmdb_env *env)
{
    struct statvfs fs;
    struct rlimit file_size;
    if (fstatvfs(env->error_fd, &fs) != 0 || getrlimit(RLIMIT_FSIZE, &file_size) != 0)
        return 0;
    const uint64_t used = gn_lmdb_env_used(env);
    const uint64_t end = gn_min(gn_min(env->map_bytes, env->limit - reserve_of(env)), file_size.rlim_cur);
    return end > used ? gn_min(end - used, (uint64_t)fs.f_bavail * fs.f_frsize) : 0;
}

/* Returns true if the process can map `bytes` more bytes of address space. */
static bool can_map(uint64_t bytes)
{
    void *at = mmap(NULL, (size_t)bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return at != MAP_FAILED && munmap(at, (size_t)bytes) == 0;
}

static int fit_map(struct gn_lmdb_env *env, bool shrinking)
{
    uint64_t used = gn_lmdb_env_used(env);
    uint64_t want = map_for(env, used);
    env->disk_full = disk_is_full(env);
    if (shrinking)
        want = whole_pages((used > env->limit ? used : env->limit) + reserve_of(env));
    else if (env->disk_full)
        /* Limit the map to the pages that LMDB has already allocated. The batch can then reuse free pages, but
         * cannot use the disk space that is reserved for deletions. */
        want = whole_pages(used);
    const bool fits = want <= env->map_bytes && env->map_bytes <= whole_pages(env->limit);
    if (want == env->map_bytes || (fits && !env->disk_full))
        /* Keep the current map if it has exactly the wanted size. Also keep a larger map, unless the disk is full or
         * the map extends into the space that is reserved for deletions. */
        return 0;
    if (want > env->map_bytes && !can_map(want - env->map_bytes))
        return 0;                /* Address space is exhausted, so continue with the current map. */
    int rc = set_map(env, want); /* LMDB never shrinks the map below the used size. */
    if (rc == 0)
        env->map_bytes = want;
    return rc;
}

/* Returns the address at which LMDB has mapped the file, or NULL if it cannot be determined. LMDB does not expose
 * the address, so it is computed from the page number in a mapped page. */
static void *map_address(struct gn_lmdb_env *env)
{
    MDB_txn *txn = NULL;
    MDB_stat st;
    MDB_val key = gn_lmdb_env_val("format", 6);
    MDB_val value;
    size_t number = 0;
    if (gn_lmdb_env_read(env, &txn) != GN_OK || mdb_env_stat(env->env, &st) != 0 ||
        mdb_get(txn, env->tables[0], &key, &value) != 0)
        return NULL;
    const uintptr_t page = (uintptr_t)value.mv_data / st.ms_psize * st.ms_psize;
    uint8_t *at = (uint8_t *)value.mv_data - ((uintptr_t)value.mv_data - page);
    memcpy(&number, at, sizeof number);
    return number <= page / st.ms_psize ? at - number * st.ms_psize : NULL;
}

void gn_lmdb_env_free_pages(struct gn_lmdb_env *env)
{
    struct gn_lmdb_env twin;
    if (env->write || !env->env || env->needs_recovery || env->is_damaged || gn_lmdb_env_open_twin(&twin, env))
        return;
    close_env(env);
    *env = twin;
}

void gn_lmdb_env_trim(struct gn_lmdb_env *env)
{
    if (env->write)
        return;
    void *map = map_address(env);
    gn_lmdb_env_release(env);
    if (map) /* The mapping is read-only and file-backed, so dropped pages are read again on demand. */
        (void)madvise(map, (size_t)gn_lmdb_env_used(env), MADV_DONTNEED);
}

enum gn_err gn_lmdb_env_begin(struct gn_lmdb_env *env, bool shrinking)
{
    MDB_txn *snapshot = NULL;
    GN_CHECK(!env->write);
    enum gn_err e = env->needs_recovery ? gn_lmdb_env_recover(env) : GN_OK;
    if (e == GN_OK)
        e = gn_lmdb_env_read(env, &snapshot); /* This reopens the environment if a failure has closed it. */
    if (e != GN_OK)
        return e;
    gn_lmdb_env_release(env); /* No snapshot may be open while the map is resized. */
    int rc = fit_map(env, shrinking);
    if (rc == 0)
        rc = begin_write_txn(env);
    return gn_lmdb_env_error(env, rc, "starting a write");
}

enum gn_err gn_lmdb_env_begin_replay(struct gn_lmdb_env *env)
{
    MDB_txn *snapshot = NULL;
    GN_CHECK(!env->write);
    const enum gn_err e = gn_lmdb_env_read(env, &snapshot);
    if (e != GN_OK)
        return e;
    gn_lmdb_env_release(env);
    uint64_t want = whole_pages(gn_lmdb_env_used(env) + 2U * HEADROOM);
    while (want > env->map_bytes && !can_map(want - env->map_bytes))
        want = want - env->map_bytes > RESERVE_MIN ? whole_pages(want - (want - env->map_bytes) / 2U) : 0;
    int rc = want > env->map_bytes ? set_map(env, want) : 0;
    if (rc == 0 && want > env->map_bytes)
        env->map_bytes = want;
    if (rc == 0)
        rc = begin_write_txn(env);
    return gn_lmdb_env_error(env, rc, "replaying the log");
}

enum gn_err gn_lmdb_env_check_tables(struct gn_lmdb_env *env, MDB_txn *txn)
{
    MDB_dbi list = 0;
    int rc = mdb_dbi_open(txn, NULL, 0, &list);
    for (unsigned i = 0; rc == 0 && i < env->schema->tables_len; i++) {
        MDB_val name = gn_lmdb_env_val(env->schema->tables[i], strlen(env->schema->tables[i])), table;
        rc = mdb_get(txn, list, &name, &table);
    }
    return rc == MDB_NOTFOUND ? gn_lmdb_env_damaged(env, "the list of tables") : gn_lmdb_env_error(env, rc, "reading");
}

enum gn_err gn_lmdb_env_commit(struct gn_lmdb_env *env)
{
    /* A commit would replace the older header, which may have the last intact list. */
    if (env->write && gn_lmdb_env_check_tables(env, env->write) == GN_E_CORRUPT) {
        gn_lmdb_env_abort(env);
        return GN_E_CORRUPT;
    }
    MDB_txn *txn = env->write;
    env->write = NULL;
    if (!txn)
        return GN_E_IO;
    gn_commit_gate_pass(env->error_fd, mdb_txn_id(txn));
    int rc = mdb_txn_commit(txn);
    /* Sync through error_fd to detect a lost write. This is needed even if LMDB returned a different error. */
    const bool has_lost_write = rc != 0 && !env->no_sync && fdatasync(env->error_fd) != 0;
    env->needs_recovery |= has_lost_write || (rc == EIO && !env->no_sync);
    if (rc == EIO && has_less_free_than(env, has_lost_write ? FULL_BELOW : SHORT_WRITE_BELOW))
        rc = ENOSPC;
    if (rc == 0)
        keep_reserve(env);
    return gn_lmdb_env_error(env, rc, "writing to the disk");
}

void gn_lmdb_env_abort(struct gn_lmdb_env *env)
{
    if (env->write)
        mdb_txn_abort(env->write);
    env->write = NULL;
}
