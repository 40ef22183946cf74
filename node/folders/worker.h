/* node/folders/worker.h - the thread that runs the driver of one folder, and the queues between it and the event loop.
 *
 * Each folder has its own thread, so a slow or hanging disk delays no other folder. All functions must be called on the
 * event loop's thread, and none of them waits for the disk.
 */
#ifndef GN_NODE_FOLDERS_WORKER_H
#define GN_NODE_FOLDERS_WORKER_H

#include <uv.h>

#include "node/folders/content.h"
#include "node/folders/driver.h"

struct gn_folders_worker;

/* The callbacks run from the event loop. */
struct gn_folders_worker_owner {
    /* Reports that there may be messages, room for batches, or a new status. */
    void (*wake)(void *data);
    /* Reports that the thread has ended, after gn_folders_worker_stop or because of `err`. The worker has failed the
     * calls of all unanswered messages, and must not be used any more. */
    void (*ended)(void *data, enum gn_err err, const char *why);
    void *data;
};

/* Starts the thread. Borrows the pointers in `config` until `ended` is called. */
GN_MUST_CHECK enum gn_err gn_folders_worker_start(struct gn_folders_worker **out, uv_loop_t *loop,
                                                  const struct gn_folders_driver_config *config,
                                                  const struct gn_folders_worker_owner *owner);
/* Asks the thread to end as soon as possible. */
void gn_folders_worker_stop(struct gn_folders_worker *w);

/* Takes `m` and queues it for the thread. */
void gn_folders_worker_send(struct gn_folders_worker *w, struct gn_folders_message *m);
/* Queues a message that has no data. Returns false if there is no memory. */
bool gn_folders_worker_notify(struct gn_folders_worker *w, enum gn_folders_message_type type, uint64_t number);
/* Returns false if so many batches are queued that the caller must wait for `wake` before it sends another. */
bool gn_folders_worker_has_room(struct gn_folders_worker *w);
/* Returns the thread's next message, which the caller owns, or NULL. */
struct gn_folders_message *gn_folders_worker_receive(struct gn_folders_worker *w);

struct gn_folders_worker_view {
    struct gn_folder_status status;
    /* True if `status` does not reflect all messages and file system events yet. */
    bool is_stale;
    /* True until the thread's first report. For a folder that this node has just created, the flag stays true until the
     * engine's first step, which writes the marker and queues the history of a takeover, has ended. */
    bool is_starting;
    /* The paths that have problems, or NULL. The list is valid until the next call of gn_folders_worker_view. */
    const struct gn_folders_problem_list *problems;
};
void gn_folders_worker_view(struct gn_folders_worker *w, struct gn_folders_worker_view *out);

/* Implements the `locate` callback of struct gn_folder_copies. */
bool gn_folders_worker_locate(struct gn_folders_worker *w, char path[GN_FOLDER_COPY_PATH_MAX + 1U],
                              const struct gn_merkle_hash *root, bool skips_trash, unsigned nth);
/* Returns true while the database that gn_folders_worker_locate reads is open. */
bool gn_folders_worker_can_locate(struct gn_folders_worker *w);

#endif
