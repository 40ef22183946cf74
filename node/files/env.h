/* node/files/env.h - what all modules of the file service borrow, and none changes.
 *
 * Life: filled by gn_files_new, older than every module. Threads: any may read it. Purity: none.
 */
#ifndef GN_NODE_FILES_ENV_H
#define GN_NODE_FILES_ENV_H

#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "base/alloc.h"
#include "base/log.h"
#include "node/host/host.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob.h"
#include "storage/store/store.h"

struct gn_budget;
struct gn_limits;

struct gn_files_env {
    uv_loop_t *loop;
    struct gn_host *host;
    struct gn_links *links; /* NULL: none */
    struct gn_store *store; /* the loop's */
    struct gn_blob_dir *dir;
    const char *path;         /* of dir: absolute, without links */
    struct gn_limits *limits; /* NULL: none */
    struct gn_budget *budget; /* of the links; NULL: none */
    const char *never;        /* a folder that is never shared, or NULL */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
};

/* Gives a copy; NULL without memory. */
static inline char *gn_files_text(const struct gn_files_env *env, const char *text)
{
    const size_t len = strlen(text) + 1U;
    char *copy = gn_alloc_zeroed(env->alloc, 1, len);
    if (copy)
        memcpy(copy, text, len);
    return copy;
}

/* "<data folder>/<id>.data": content that is kept here. LIMIT. */
static inline enum gn_err gn_files_own_path(const struct gn_files_env *env, char out[GN_BLOB_PATH_MAX + 1U],
                                            const struct gn_id *id)
{
    char text[GN_ID_TEXT_LEN + 1U];
    gn_id_print(text, id);
    const int n = snprintf(out, GN_BLOB_PATH_MAX + 1U, "%s/%s.data", env->path, text);
    return n < 0 || (size_t)n > GN_BLOB_PATH_MAX ? GN_E_LIMIT : GN_OK;
}

#endif
