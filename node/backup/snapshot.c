/* node/backup/snapshot.c - tracks the unread pages of each database, and rescues the pages that the node frees. */
#include "node/backup/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/list.h"
#include "base/os_io.h"
#include "node/backup/os_saved.h"
#include "node/backup/spill.h"
#include "node/system/os_datadir.h"
#include "storage/spaces/os_live_log.h"
#include "storage/store/lmdb_check.h"
#include "storage/store/os_commit_gate.h"

#define PIECE_MAX ((size_t)256 << 10U)
#define POLL_US 1000U
#define ATTEMPTS_MAX 20U /* A start is repeated if a commit that had already passed the gate completes meanwhile. */
#define PLAIN_PAGE 4096U /* The unit for a file that is not an intact database. */

enum page_state { PAGE_DONE, PAGE_UNREAD, PAGE_FREED };

struct source {
    struct gn_list_node node;
    char path[128];
    int fd; /* -1 after all pages have been read. */
    uint64_t size;
    uint64_t commit; /* The last commit whose freed pages are safe, or 0 if the file has no intact header. */
    uint8_t *pages;  /* An enum page_state for each page. */
    size_t pages_len, page_bytes;
    size_t next; /* No earlier page is unread. */
};

/* In the spill, this struct follows the piece's bytes. */
struct piece {
    const struct source *source;
    uint64_t offset;
    size_t len;
};

struct snapshot {
    const char *folder;
    bool is_running;
    struct source *spaces, *log;
    uint8_t outgoing[PIECE_MAX];
    pthread_mutex_t lock; /* Guards the sources' descriptors and pages, and the following fields. */
    struct gn_list sources;
    struct gn_spill spill;
    enum gn_err err;
    bool has_ended;
    uint8_t rescued[PIECE_MAX];
};

/* ---- Pages ---- */

static uint64_t last_commit(const struct source *f)
{
    struct gn_lmdb_commit commit;
    return gn_lmdb_check_commit(&commit, f->fd) ? 0 : commit.number;
}

static void close_source(struct source *f)
{
    if (f->fd >= 0)
        (void)close(f->fd);
    f->fd = -1;
}

/* Reads the next consecutive pages that have `state`, and advances `*from`. Returns GN_E_NOT_FOUND at the end. */
static enum gn_err read_pages(struct source *f, struct piece *out, uint8_t *bytes, size_t *from, enum page_state state)
{
    const uint8_t *first = memchr(f->pages + *from, (int)state, f->pages_len - *from);
    size_t len = 0;
    if (!first)
        return GN_E_NOT_FOUND;
    *from = (size_t)(first - f->pages);
    *out = (struct piece){.source = f, .offset = (uint64_t)*from * f->page_bytes};
    for (; *from < f->pages_len && f->pages[*from] == state && len < PIECE_MAX; len += f->page_bytes)
        f->pages[(*from)++] = PAGE_DONE;
    len = len < f->size - out->offset ? len : (size_t)(f->size - out->offset);
    const enum gn_err err = gn_os_io_read_at(f->fd, bytes, len, &out->len, out->offset);
    return !err && out->len < len ? GN_E_CHANGED : err;
}

static enum gn_err spill_piece(struct snapshot *s, const struct piece *piece, const uint8_t *bytes)
{
    const enum gn_err err = gn_spill_push(&s->spill, bytes, piece->len);
    return err ? err : gn_spill_push(&s->spill, piece, sizeof *piece);
}

static enum gn_err spill_pages(struct snapshot *s, struct source *f, enum page_state state)
{
    struct piece piece;
    enum gn_err err = GN_OK;
    for (size_t from = 0; !err;) {
        err = read_pages(f, &piece, s->rescued, &from, state);
        err = err ? err : spill_piece(s, &piece, s->rescued);
    }
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

static void mark_freed(void *data, uint64_t page)
{
    struct source *f = data;
    if (page < f->pages_len && f->pages[page] == PAGE_UNREAD)
        f->pages[page] = PAGE_FREED;
}

/* ---- The start ---- */

/* Sets `*out` to NULL if the file does not exist. */
static enum gn_err open_source(struct snapshot *s, struct source **out, const char *path)
{
    char full[PATH_MAX];
    *out = NULL;
    if (gn_datadir_join(full, s->folder, path))
        return GN_E_LIMIT;
    const int fd = open(full, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return errno == ENOENT ? GN_OK : gn_err_from_errno(errno);
    struct source *f = *out = malloc(sizeof *f);
    if (!f) {
        (void)close(fd);
        return GN_E_NO_MEMORY;
    }
    *f = (struct source){.fd = fd, .page_bytes = PLAIN_PAGE};
    (void)snprintf(f->path, sizeof f->path, "%s", path);
    gn_list_push_back(&s->sources, &f->node);
    return GN_OK;
}

static void free_source(struct source *f)
{
    gn_list_remove(&f->node);
    close_source(f);
    free(f->pages);
    free(f);
}

/* A checkpoint can replace the log and the receipt, so spill_log opens them while the commits are held. */
static enum gn_err add_database(void *data, const char *path, const struct gn_layout_entry *entry)
{
    struct snapshot *s = data;
    struct source *other = NULL;
    if (!gn_saved_is_database(entry) || (s->is_running && !strstr(path, "/data.mdb")))
        return GN_OK;
    return open_source(s, strcmp(path, "spaces/data.mdb") == 0 ? &s->spaces : &other, path);
}

static enum gn_err mark_all_unread(struct source *f)
{
    struct stat st;
    if (fstat(f->fd, &st) != 0)
        return gn_err_from_errno(errno);
    f->size = (uint64_t)st.st_size;
    f->pages_len = (size_t)((f->size + f->page_bytes - 1U) / f->page_bytes);
    free(f->pages);
    f->pages = malloc(f->pages_len + 1U);
    if (f->pages)
        memset(f->pages, PAGE_UNREAD, f->pages_len);
    return f->pages ? GN_OK : GN_E_NO_MEMORY;
}

/* Holds the next commits, and selects the pages of the last commit. A damaged file keeps all of its pages, because a
 * repair may need them. A running node has checked its files already. */
static enum gn_err select_pages(struct snapshot *s, struct source *f)
{
    struct gn_lmdb_commit commit;
    const char *why = NULL;
    bool is_foreign = false;
    if (gn_lmdb_check_commit(&commit, f->fd))
        commit = (struct gn_lmdb_commit){.page_bytes = PLAIN_PAGE};
    f->commit = commit.number;
    f->page_bytes = commit.page_bytes;
    gn_commit_gate_hold(f->fd, f->commit + 1U, f->commit + 2U);
    const enum gn_err err = mark_all_unread(f);
    if (err)
        return err;
    const bool is_intact = (s->is_running || !gn_lmdb_check_file(&why, &is_foreign, gn_alloc_default(), f->fd)) &&
                           !gn_lmdb_check_free_pages(gn_alloc_default(), f->fd, mark_freed, f);
    for (size_t i = 0; i < f->pages_len; i++) {
        const bool is_free = is_intact && (f->pages[i] == PAGE_FREED || i > commit.last_page);
        f->pages[i] = i < 2U ? PAGE_FREED : is_free ? PAGE_DONE : PAGE_UNREAD;
    }
    return spill_pages(s, f, PAGE_FREED); /* The next commits overwrite the two headers. */
}

static enum gn_err spill_record(void *data, uint64_t offset, struct gn_slice bytes)
{
    struct snapshot *s = data;
    enum gn_err err = GN_OK;
    for (size_t at = 0; !err && at < bytes.len; at += PIECE_MAX) {
        const size_t len = bytes.len - at < PIECE_MAX ? bytes.len - at : PIECE_MAX;
        err = spill_piece(s, &(struct piece){s->log, offset + at, len}, bytes.data + at);
    }
    return err;
}

static enum gn_err spill_file(struct snapshot *s, struct source *f)
{
    const enum gn_err err = mark_all_unread(f);
    return err ? err : spill_pages(s, f, PAGE_UNREAD);
}

/* The receipt is read first, so that it names no record that the copy of the log lacks. */
static enum gn_err spill_log(struct snapshot *s)
{
    struct source *receipt = NULL;
    struct gn_wal_position first;
    enum gn_err err = open_source(s, &receipt, "spaces/receipt");
    if (receipt) {
        err = spill_file(s, receipt);
        close_source(receipt);
    }
    err = err ? err : open_source(s, &s->log, "spaces/log");
    if (err || !s->log)
        return err;
    err = gn_live_log_position(gn_alloc_default(), &first, s->spaces->fd);
    if (!err)
        err = gn_live_log_read(gn_alloc_default(), &s->log->size, s->log->fd, first, spill_record, s);
    if (err == GN_E_CORRUPT) /* The repair after the restore gets the entire log. */
        err = spill_file(s, s->log);
    close_source(s->log);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

/* Returns GN_E_CHANGED if the attempt must be repeated. The commits then stay held. */
static enum gn_err try_start(struct snapshot *s)
{
    enum gn_err err = GN_OK;
    s->spill.len = 0;
    GN_LIST_FOR_SAFE (n, after, &s->sources) {
        struct source *f = GN_CONTAINER_OF(n, struct source, node);
        if (f->fd < 0)
            free_source(f); /* This is the log or the receipt of the previous attempt. */
        else if (!err)
            err = select_pages(s, f);
    }
    if (!err && s->is_running && s->spaces)
        err = spill_log(s);
    GN_LIST_FOR (n, &s->sources) {
        const struct source *f = GN_CONTAINER_OF(n, struct source, node);
        if (!err && f->fd >= 0 && last_commit(f) != f->commit)
            err = GN_E_CHANGED;
    }
    GN_LIST_FOR (n, &s->sources) {
        const struct source *f = GN_CONTAINER_OF(n, struct source, node);
        if (!err && f->fd >= 0)
            gn_commit_gate_hold(f->fd, f->commit + 2U, f->commit + 2U);
    }
    return err;
}

/* ---- Following the commits ---- */

/* A success also proves that all pages that have been read so far were unchanged. */
static enum gn_err follow_source(struct snapshot *s, struct source *f)
{
    if (f->fd < 0 || last_commit(f) == f->commit)
        return GN_OK;
    enum gn_err err = gn_lmdb_check_free_pages(gn_alloc_default(), f->fd, mark_freed, f);
    err = err ? err : spill_pages(s, f, PAGE_FREED);
    if (last_commit(f) != ++f->commit)
        return GN_E_CHANGED;
    gn_commit_gate_hold(f->fd, f->commit + 2U, f->commit + 2U);
    return err;
}

/* Returns false at the end. A failure releases the node and the disk immediately, because the output may be blocked. */
static bool follow_sources(struct snapshot *s)
{
    GN_CHECK(pthread_mutex_lock(&s->lock) == 0);
    GN_LIST_FOR (n, &s->sources)
        s->err = s->err ? s->err : follow_source(s, GN_CONTAINER_OF(n, struct source, node));
    s->err = s->err ? s->err : gn_spill_yield_disk(&s->spill);
    const bool continues = !s->err && !s->has_ended;
    if (!continues) {
        gn_spill_fini(&s->spill);
        GN_LIST_FOR (n, &s->sources)
            close_source(GN_CONTAINER_OF(n, struct source, node));
    }
    GN_CHECK(pthread_mutex_unlock(&s->lock) == 0);
    return continues;
}

static void *run_follower(void *snapshot)
{
    while (follow_sources(snapshot))
        (void)usleep(POLL_US);
    return NULL;
}

/* ---- Reading ---- */

/* Fills s->outgoing, and empties the spill first. Sets out->source to NULL after the last piece. */
static enum gn_err next_piece(struct snapshot *s, struct piece *out)
{
    enum gn_err err = s->err;
    out->source = NULL;
    if (!err && s->spill.len > 0) {
        err = gn_spill_pop(&s->spill, out, sizeof *out);
        return err ? err : gn_spill_pop(&s->spill, s->outgoing, out->len);
    }
    GN_LIST_FOR (n, &s->sources) {
        struct source *f = GN_CONTAINER_OF(n, struct source, node);
        if (err || f->fd < 0)
            continue;
        err = read_pages(f, out, s->outgoing, &f->next, PAGE_UNREAD);
        if (err != GN_E_NOT_FOUND)
            return err;
        err = follow_source(s, f);
        close_source(f);
    }
    return err;
}

static enum gn_err pass_pieces(struct snapshot *s, gn_snapshot_fn fn, void *data)
{
    struct piece piece;
    pthread_t follower;
    enum gn_err err = GN_OK;
    if (pthread_create(&follower, NULL, run_follower, s) != 0)
        return GN_E_SYSTEM;
    GN_CHECK(pthread_mutex_lock(&s->lock) == 0);
    while (!err && (err = next_piece(s, &piece)) == GN_OK && piece.source) {
        GN_CHECK(pthread_mutex_unlock(&s->lock) == 0);
        err = fn(data, piece.source->path, piece.offset, gn_slice_of(s->outgoing, piece.len));
        GN_CHECK(pthread_mutex_lock(&s->lock) == 0);
    }
    s->has_ended = true;
    GN_CHECK(pthread_mutex_unlock(&s->lock) == 0 && pthread_join(follower, NULL) == 0);
    return err;
}

enum gn_err gn_snapshot_read(const char *folder, bool is_running, gn_snapshot_fn fn, void *data)
{
    struct snapshot *s = calloc(1, sizeof *s);
    if (!s)
        return GN_E_NO_MEMORY;
    s->folder = folder;
    s->is_running = is_running;
    gn_list_init(&s->sources);
    gn_spill_init(&s->spill, folder);
    GN_CHECK(pthread_mutex_init(&s->lock, NULL) == 0);
    enum gn_err err = gn_saved_each(folder, add_database, s);
    err = err ? err : try_start(s);
    for (unsigned i = 1; err == GN_E_CHANGED && i < ATTEMPTS_MAX; i++)
        err = try_start(s);
    err = err ? err : pass_pieces(s, fn, data);
    GN_LIST_FOR_SAFE (n, after, &s->sources) {
        struct source *f = GN_CONTAINER_OF(n, struct source, node);
        err = err ? err : fn(data, f->path, f->size, gn_slice_str(""));
        free_source(f);
    }
    gn_spill_fini(&s->spill);
    (void)pthread_mutex_destroy(&s->lock);
    free(s);
    return err;
}
