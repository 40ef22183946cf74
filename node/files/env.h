/* node/files/env.h - the resources that all modules of the file service borrow.
 *
 * gn_files_new fills the struct before it creates any module. The struct never changes, so any thread may read it.
 */
#ifndef GN_NODE_FILES_ENV_H
#define GN_NODE_FILES_ENV_H

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"
#include "node/transfer/buffers.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob.h"
#include "storage/store/store.h"

struct gn_blob_guard;
struct gn_budget;
struct gn_files_opens;
struct gn_limits;

struct gn_names;
struct gn_traversal_trace;

#define GN_FILES_TICK_MS 100U

struct gn_files_env {
    /* The objects from `group` to `ops` belong to the service, and may be used only on the event loop's thread. */
    struct gn_group *group;
    struct gn_alarm *tick, *settle;
    struct gn_transfer_buffers *buffers;
    struct gn_files_opens *opens;
    struct gn_list *ops; /* The running overlay operations (ops.h). */
    struct gn_host *host;
    struct gn_links *links; /* The QUIC connection manager, or NULL if QUIC is disabled on the host. */
    struct gn_store *store; /* The store may be used only on the event loop's thread. */
    struct gn_blob_dir *dir;
    const char *path;                       /* Absolute path of `dir`, without symbolic links. */
    struct gn_limits *limits;               /* The node's resource limits, or NULL if it has none. */
    struct gn_budget *budget;               /* The bandwidth budget of the connections, or NULL. */
    const struct gn_traversal_trace *trace; /* Explains failed connections. May be NULL. */
    const struct gn_names *names;           /* Lists the removed devices. May be NULL. */
    const char *never;                      /* A folder that must never be shared, or NULL. */
    struct gn_blob_guard *guard;            /* The node's own files, or NULL. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    bool no_compression; /* File contents are neither sent nor requested in compressed form. */
    bool is_temporary;   /* The node ends with its command. */
};

/* Starts the periodic work of the modules, which continues while any module asks for another tick. */
static inline void gn_files_tick_start(const struct gn_files_env *env)
{
    gn_alarm_within(env->tick, GN_MS(GN_FILES_TICK_MS));
}

/* Releases a hold on the group, and soon continues the requests that may have waited for the activity. */
static inline void gn_files_ended(const struct gn_files_env *env)
{
    gn_alarm_soon(env->settle);
    gn_group_release(env->group);
}

/* Returns a copy of `text` that the caller must free, or NULL if memory has run out. */
static inline char *gn_files_text(const struct gn_files_env *env, const char *text)
{
    const size_t len = strlen(text) + 1U;
    char *copy = gn_alloc_zeroed(env->alloc, 1, len);
    if (copy)
        memcpy(copy, text, len);
    return copy;
}

/* Writes the path of the content's copy in the data folder. Returns GN_E_LIMIT if the path is too long. */
static inline enum gn_err gn_files_own_path(const struct gn_files_env *env, char out[GN_BLOB_PATH_MAX + 1U],
                                            const struct gn_id *id)
{
    char text[GN_ID_TEXT_LEN + 1U];
    gn_id_print(text, id);
    const int n = snprintf(out, GN_BLOB_PATH_MAX + 1U, "%s/%s.data", env->path, text);
    return n < 0 || (size_t)n > GN_BLOB_PATH_MAX ? GN_E_LIMIT : GN_OK;
}

#endif
