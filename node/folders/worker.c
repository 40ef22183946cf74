/* node/folders/worker.c - the thread that runs the driver of one folder. */
#include "node/folders/worker.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "node/folders/db.h"
#include "overlay/folder/path.h"

#define BATCHES_MAX 128U /* Maximum number of batches that wait for the engine. The space holds the other batches. */
#define PROBLEMS_INTERVAL GN_SECONDS(1) /* While the engine is busy, its problems are listed this often. */
#define SLEEP_MAX_MS 60000U

struct gn_folders_worker {
    struct gn_folders_driver_config config;
    struct gn_folders_worker_owner owner;
    struct gn_folders_watch *watch;
    pthread_t thread;
    int wake_fd;
    uv_async_t async;
    atomic_bool stopping;
    struct gn_folders_problem_list *shown; /* The list of the last view. Only the event loop uses it. */
    enum gn_err err;                       /* Why the thread has ended. The event loop reads this after the join. */
    char why[GN_LMDB_STORE_WHY_MAX];

    pthread_mutex_t mutex; /* Guards the remaining fields. */
    struct gn_list inbox, outbox;
    size_t inbox_batches, backlog;
    bool has_input; /* True while the thread handles messages or events that it has taken. */
    bool has_started;
    struct gn_folder_status status;
    struct gn_folders_problem_list *problems; /* A list that is newer than `shown`, or NULL. */
    struct gn_lmdb_folder *db;                /* The open database, or NULL. */
    bool ended;
};

static void lock_worker(struct gn_folders_worker *w)
{
    GN_CHECK(pthread_mutex_lock(&w->mutex) == 0);
}

static void unlock_worker(struct gn_folders_worker *w)
{
    GN_CHECK(pthread_mutex_unlock(&w->mutex) == 0);
}

static void move_messages(struct gn_list *to, struct gn_list *from)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(from));)
        gn_list_push_back(to, n);
}

/* ---- The thread ---- */

static void sleep_until(struct gn_folders_worker *w, gn_time_us deadline)
{
    struct pollfd fds[] = {{.fd = w->wake_fd, .events = POLLIN},
                           {.fd = gn_folders_watch_fd(w->watch), .events = POLLIN}};
    const gn_time_us left = gn_time_min(gn_time_sub(deadline, gn_os_clock_now()), GN_MS(SLEEP_MAX_MS));
    eventfd_t count = 0;
    (void)poll(fds, GN_ARRAY_LEN(fds), (int)((left + GN_MS(1) - 1U) / GN_MS(1)));
    (void)eventfd_read(w->wake_fd, &count);
}

static void take_input(struct gn_folders_worker *w, struct gn_list *in)
{
    lock_worker(w);
    /* The flag is set before the events are read, so the event loop always sees either the events or the flag. */
    w->has_input = true;
    move_messages(in, &w->inbox);
    w->backlog += w->inbox_batches;
    w->inbox_batches = 0;
    unlock_worker(w);
}

static void report_progress(struct gn_folders_worker *w, struct gn_folders_driver *d, struct gn_list *out,
                            gn_time_us *listed_at)
{
    struct gn_folder_status status;
    struct gn_folders_problem_list *problems = NULL;
    const gn_time_us now = gn_os_clock_now();
    gn_folders_driver_status(d, &status);
    const bool is_busy = status.state == GN_FOLDER_SCANNING || status.state == GN_FOLDER_SYNCING;
    if (status.problems > 0 && (!is_busy || now - *listed_at >= PROBLEMS_INTERVAL)) {
        problems = gn_folders_driver_problems(d);
        *listed_at = now;
    }
    lock_worker(w);
    move_messages(&w->outbox, out);
    w->backlog = gn_folders_driver_backlog(d);
    w->status = status;
    w->has_input = false;
    /* The thread can run before the event loop has sent GN_FOLDERS_LOADED. Only a folder that this node has just
     * created waits for that message, because the index of any other folder can take long to load. */
    w->has_started = gn_folders_driver_is_loaded(d) || !w->config.is_new || w->config.joined;
    if (problems) {
        gn_alloc_free(w->config.alloc, w->problems);
        w->problems = problems;
    }
    unlock_worker(w);
    (void)uv_async_send(&w->async);
}

static void *run_worker(void *data)
{
    struct gn_folders_worker *w = data;
    struct gn_folders_driver *d = NULL;
    struct gn_list in, out;
    gn_time_us listed_at = 0;
    gn_list_init(&in);
    gn_list_init(&out);
    w->err = gn_folders_driver_new(&d, w->why, &w->config, w->watch, &w->stopping);
    lock_worker(w);
    w->db = d ? gn_folders_driver_db(d) : NULL;
    unlock_worker(w);
    while (!w->err && !atomic_load(&w->stopping)) {
        take_input(w, &in);
        w->err = gn_folders_driver_run(d, &in, &out);
        if (w->err == GN_E_CORRUPT) /* A report would read the damaged database. */
            break;
        report_progress(w, d, &out, &listed_at);
        if (!w->err)
            sleep_until(w, gn_folders_driver_deadline(d));
    }
    lock_worker(w);
    w->db = NULL;
    move_messages(&w->inbox, &in);  /* The event loop fails the commands that were still waiting. */
    move_messages(&w->inbox, &out); /* These results may stem from a damaged database. */
    unlock_worker(w);
    gn_folders_driver_free(d);
    lock_worker(w);
    w->ended = true;
    unlock_worker(w);
    (void)uv_async_send(&w->async);
    return NULL;
}

/* ---- The event loop ---- */

static void free_worker(struct gn_folders_worker *w)
{
    gn_folders_watch_free(w->watch);
    if (w->wake_fd >= 0)
        (void)close(w->wake_fd);
    (void)pthread_mutex_destroy(&w->mutex);
    gn_alloc_free(w->config.alloc, w->problems);
    gn_alloc_free(w->config.alloc, w->shown);
    gn_alloc_free(w->config.alloc, w);
}

static void on_worker_closed(uv_handle_t *handle)
{
    struct gn_folders_worker *w = handle->data;
    move_messages(&w->outbox, &w->inbox);
    for (struct gn_folders_message *m; (m = gn_folders_message_pop(&w->outbox));) {
        if (m->call && w->err == GN_E_CORRUPT)
            gn_api_fail(m->call, GN_E_CORRUPT,
                        "the folder's database is damaged, and the node is repairing it. Run the command again");
        else if (m->call)
            gn_api_fail(m->call, GN_E_CLOSED, "the folder has stopped. See 'ghostnet folder status'");
        gn_alloc_free(w->config.alloc, m);
    }
    w->owner.ended(w->owner.data, w->err, *w->why ? w->why : gn_err_text(w->err));
    free_worker(w);
}

static void on_worker_async(uv_async_t *async)
{
    struct gn_folders_worker *w = async->data;
    lock_worker(w);
    const bool ended = w->ended;
    unlock_worker(w);
    w->owner.wake(w->owner.data);
    if (!ended)
        return;
    GN_CHECK(pthread_join(w->thread, NULL) == 0);
    uv_close((uv_handle_t *)async, on_worker_closed);
}

/* Starts the thread with signals blocked, so that they reach the threads that handle them. A blocked memory fault would
 * bypass the handler for crashes. */
static int create_thread(struct gn_folders_worker *w)
{
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)sigdelset(&all, SIGSEGV);
    (void)sigdelset(&all, SIGBUS);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int rc = pthread_create(&w->thread, NULL, run_worker, w);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc == 0)
        (void)pthread_setname_np(w->thread, "folder");
    return rc;
}

enum gn_err gn_folders_worker_start(struct gn_folders_worker **out, uv_loop_t *loop,
                                    const struct gn_folders_driver_config *config,
                                    const struct gn_folders_worker_owner *owner)
{
    struct gn_folders_worker *w = gn_alloc_zeroed(config->alloc, 1, sizeof *w);
    *out = NULL;
    if (!w)
        return GN_E_NO_MEMORY;
    w->config = *config;
    w->owner = *owner;
    w->status.state = GN_FOLDER_SCANNING;
    atomic_init(&w->stopping, false);
    gn_list_init(&w->inbox);
    gn_list_init(&w->outbox);
    GN_CHECK(pthread_mutex_init(&w->mutex, NULL) == 0);
    w->watch = gn_folders_watch_new(config->alloc);
    w->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    const int rc = w->wake_fd < 0 ? errno : !w->watch ? ENOMEM : -uv_async_init(loop, &w->async, on_worker_async);
    if (rc != 0) {
        free_worker(w);
        return gn_err_from_errno(rc);
    }
    w->async.data = w;
    *out = w;
    if (create_thread(w) != 0) {
        w->err = GN_E_SYSTEM;
        (void)snprintf(w->why, sizeof w->why, "cannot create a thread");
        uv_close((uv_handle_t *)&w->async, on_worker_closed);
    }
    return GN_OK;
}

void gn_folders_worker_stop(struct gn_folders_worker *w)
{
    atomic_store(&w->stopping, true);
    (void)eventfd_write(w->wake_fd, 1);
}

void gn_folders_worker_send(struct gn_folders_worker *w, struct gn_folders_message *m)
{
    lock_worker(w);
    const bool was_empty = gn_list_is_empty(&w->inbox);
    w->inbox_batches += m->type <= GN_FOLDERS_MET;
    gn_list_push_back(&w->inbox, &m->node);
    unlock_worker(w);
    if (was_empty)
        (void)eventfd_write(w->wake_fd, 1);
}

bool gn_folders_worker_notify(struct gn_folders_worker *w, enum gn_folders_message_type type, uint64_t number)
{
    struct gn_folders_message *m = gn_folders_message_new(w->config.alloc, type, gn_slice_str(""));
    if (!m)
        return false;
    m->number = number;
    gn_folders_worker_send(w, m);
    return true;
}

bool gn_folders_worker_has_room(struct gn_folders_worker *w)
{
    lock_worker(w);
    const bool has_room = w->inbox_batches + w->backlog < BATCHES_MAX;
    unlock_worker(w);
    return has_room;
}

struct gn_folders_message *gn_folders_worker_receive(struct gn_folders_worker *w)
{
    lock_worker(w);
    struct gn_folders_message *m = gn_folders_message_pop(&w->outbox);
    unlock_worker(w);
    return m;
}

void gn_folders_worker_view(struct gn_folders_worker *w, struct gn_folders_worker_view *out)
{
    lock_worker(w);
    if (w->problems || w->status.problems == 0) {
        gn_alloc_free(w->config.alloc, w->shown);
        w->shown = w->problems;
        w->problems = NULL;
    }
    *out = (struct gn_folders_worker_view){.status = w->status,
                                           .is_stale = w->has_input || !gn_list_is_empty(&w->inbox) ||
                                                       !gn_list_is_empty(&w->outbox) ||
                                                       gn_folders_watch_has_events(w->watch),
                                           .is_starting = !w->has_started,
                                           .problems = w->status.problems > 0 ? w->shown : NULL};
    unlock_worker(w);
}

struct search {
    char *path;
    unsigned skip;
    bool skips_trash, found;
};

static bool pick_copy(void *data, const char *path)
{
    struct search *s = data;
    if ((s->skips_trash && gn_folder_path_within(path, GN_FOLDER_TRASH_DIR)) || s->skip-- > 0)
        return true;
    s->found = (size_t)snprintf(s->path, GN_FOLDER_COPY_PATH_MAX + 1U, "%s", path) <= GN_FOLDER_COPY_PATH_MAX;
    return false;
}

bool gn_folders_worker_can_locate(struct gn_folders_worker *w)
{
    lock_worker(w);
    const bool is_open = w->db != NULL;
    unlock_worker(w);
    return is_open;
}

bool gn_folders_worker_locate(struct gn_folders_worker *w, char path[GN_FOLDER_COPY_PATH_MAX + 1U],
                              const struct gn_merkle_hash *root, bool skips_trash, unsigned nth)
{
    struct search search = {.path = path, .skip = nth, .skips_trash = skips_trash};
    struct gn_folder_root wanted;
    memcpy(wanted.b, root->b, sizeof wanted.b);
    lock_worker(w);
    if (w->db) {
        const struct gn_folder_db reader = gn_folders_db_reader(w->db);
        gn_lmdb_folder_lock(w->db);
        (void)!gn_folder_locate(&reader, &wanted, pick_copy, &search);
        gn_lmdb_folder_unlock(w->db);
    }
    unlock_worker(w);
    return search.found;
}
