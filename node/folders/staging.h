/* node/folders/staging.h - builds one staging file, and decides which of its parts must be requested.
 *
 * The owner makes attempts, each with one member. An attempt keeps the verified work of
 * earlier attempts. All functions must be called on the event loop's thread, and none of them blocks.
 */
#ifndef GN_NODE_FOLDERS_STAGING_H
#define GN_NODE_FOLDERS_STAGING_H

#include "node/folders/content.h"
#include "node/transfer/buffers.h"
#include "overlay/folder/wire.h"
#include "storage/blob/os_delta.h"

/* The resources that all staging files and channels of a node share. */
struct gn_folder_shared {
    struct gn_folder_transfer_env env;
    struct gn_group group;
    struct gn_transfer_buffers buffers;
    enum gn_sha256_variant sha256;
    size_t backlog;           /* Received bytes that wait for worker threads. */
    struct gn_list unflushed; /* The received data that has no job yet. */
    size_t unflushed_leaves;
    struct gn_delta_backoff backoff;
};

struct gn_folder_staging;

/* The body of a successful reply. */
struct gn_folder_reply {
    struct gn_folder_wire_request request;
    uint8_t *body;
    size_t len;
};

/* Allocates a reply to `r` with an uninitialized body. Returns NULL if memory has run out. */
struct gn_folder_reply *gn_folder_reply_new(struct gn_folder_shared *shared, const struct gn_folder_wire_request *r);
void gn_folder_reply_free(struct gn_folder_shared *shared, struct gn_folder_reply *reply); /* `reply` may be NULL. */

/* If `path` is "", no file is built, and the attempt is DONE when the member has sent the hash of the first leaf. */
struct gn_folder_staging_config {
    struct gn_merkle_hash root;
    uint64_t length;
    const char *folder;     /* Absolute path of the folder's root. All three paths are copied. */
    const char *path, *old; /* Relative paths of the staging file and of the old version, which may be NULL. */
    void *data;
    void (*changed)(void *data); /* Called from the event loop after a job. It must not call into this module. */
};

enum gn_folder_staging_state {
    GN_FOLDER_STAGING_STOPPED, /* No attempt is running. */
    GN_FOLDER_STAGING_RUNNING,
    GN_FOLDER_STAGING_DONE,     /* The file is complete and verified. */
    GN_FOLDER_STAGING_MISMATCH, /* The member has sent other content. */
    GN_FOLDER_STAGING_FAILED,   /* The file could not be written. */
};

/* Returns NULL if memory has run out. Borrows `shared`. */
struct gn_folder_staging *gn_folder_staging_new(struct gn_folder_shared *shared,
                                                const struct gn_folder_staging_config *config);
/* Frees `s`, which must not be busy, and leaves the file on disk. */
void gn_folder_staging_free(struct gn_folder_staging *s);

/* Returns the state. `*err` is set to the cause of FAILED. */
enum gn_folder_staging_state gn_folder_staging_state(const struct gn_folder_staging *s, enum gn_err *err);
bool gn_folder_staging_is_busy(const struct gn_folder_staging *s); /* Returns true while any job is unfinished. */

/* Starts an attempt to fetch from a member. `s` must not be busy, and no reply may be outstanding. */
void gn_folder_staging_start(struct gn_folder_staging *s);
/* Ends a running attempt. Jobs that have not started yet do nothing, and later replies are discarded. */
void gn_folder_staging_stop(struct gn_folder_staging *s);

/* The properties of the attempt's member that decide whether the old version is searched for moved data. */
struct gn_folder_staging_source {
    bool has_sums; /* The member understands SUMS requests. */
    bool is_fast;
    gn_time_us rtt;
};

/* Returns true and fills `out` if there is a request to send. Otherwise the owner calls again after the next reply or
 * `changed`. May start jobs. */
bool gn_folder_staging_next(struct gn_folder_staging *s, struct gn_folder_wire_request *out,
                            struct gn_folder_staging_source source);
/* Processes the reply to a request of gn_folder_staging_next. Takes `reply`. */
void gn_folder_staging_receive(struct gn_folder_staging *s, struct gn_folder_reply *reply);
/* Starts the job for the data that all staging files have received. The owner must call this function soon after
 * gn_folder_staging_receive, and before it closes the group. */
void gn_folder_staging_flush(struct gn_folder_shared *shared);

#endif
