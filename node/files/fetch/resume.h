/* node/files/fetch/resume.h - stores the list of running transfers, so that they continue after a restart or a crash.
 */
#ifndef GN_NODE_FILES_FETCH_RESUME_H
#define GN_NODE_FILES_FETCH_RESUME_H

#include "node/files/env.h"
#include "node/files/fetch/plan.h"

#define GN_FILES_TRANSFERS_MAX 100U /* Maximum number of transfers that run concurrently. */
#define GN_FILES_REUSE_MAX 1024U    /* Maximum length of the path of a folder to reuse. */
#define GN_FILES_SELECTIONS_MAX 32U /* Maximum number of running transfers that fetch only a part of a folder. */

/* The parameters from which a transfer can be started. The strings are borrowed. */
struct gn_files_saved {
    uint64_t id;
    const char *link;
    const char *path; /* The target path, or NULL for the data folder. */
    bool is_chosen;   /* An earlier transfer has chosen `path`, so the link's name must not be appended. */
    bool keeps_name;  /* The file name in the chosen `path` comes from the user, so it may be hidden. */
    bool overwrite;
    bool prunes;         /* Entries that the folder does not list are deleted. This requires `overwrite`. */
    bool is_attached;    /* The transfer ends with its caller, and is not stored. This requires `prunes`. */
    uint64_t folder_ino; /* Inode of the target folder, or 0 if it is not known yet. */
    struct gn_files_anchor anchor;
    const char *reuse; /* A folder that may have older versions of the files, or NULL. */
    const char *only;  /* The patterns that select a part of a folder (node/files/selection.h), or NULL. */
    bool list;         /* Only the folder's manifest is fetched. Such a transfer is not stored. */
};

typedef enum gn_err (*gn_files_resume_fn)(void *data, const struct gn_files_saved *saved);

/* Replaces the stored list with at most GN_FILES_TRANSFERS_MAX transfers. Returns the errors of the store. */
GN_MUST_CHECK enum gn_err gn_files_resume_save(const struct gn_files_env *env, const struct gn_files_saved *saved,
                                               size_t len);
/* Calls `fn` for each stored transfer. A transfer that is corrupt, or for which `fn` fails, is logged and skipped. */
void gn_files_resume_load(const struct gn_files_env *env, gn_files_resume_fn fn, void *data);

#endif
