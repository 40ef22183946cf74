/* node/roots/roots.h - decides which paths a client on TCP, such as the dashboard, may use.
 *
 * A root is a directory that the setting `root` names, or that was allowed on the Unix socket. The module keeps no
 * state, so a change of the roots applies to the next request. Syncing needs no root in a new or synced directory of
 * ~/Synced, or in a folder that already sends its files. A read-only copy can hold files that were never sent.
 *
 * A path is checked once, and is opened later by other modules. No client may therefore be able to put a symbolic link
 * into a checked path. Only a synced folder creates symbolic links, so a path must not overlap a synced folder, and a
 * new synced folder must not overlap a path that is in use.
 *
 * The functions block briefly. After an error, `why` describes the cause.
 */
#ifndef GN_NODE_ROOTS_ROOTS_H
#define GN_NODE_ROOTS_ROOTS_H

#include "node/config/config.h"
#include "rpc/api/call.h"

struct gn_codes;
struct gn_files;
struct gn_folders;

/* The parts of the node that a decision depends on. Each service may be NULL. */
struct gn_roots_env {
    const struct gn_config *config;
    const char *data_dir;
    struct gn_files *files;
    struct gn_folders *folders;
    const struct gn_codes *codes;
};

enum gn_roots_use {
    GN_ROOTS_BROWSE,  /* List a directory, or create an empty directory in it. */
    GN_ROOTS_CONTENT, /* Read or write the path and everything under it. */
    GN_ROOTS_SYNC,    /* Make the path a synced folder. */
};

/* Returns GN_OK if the path may be used. The path need not exist. Returns GN_E_PERMISSION if a rule forbids the path,
 * GN_E_IN_USE if a transfer prevents syncing, or the error from reading the list of roots. */
GN_MUST_CHECK enum gn_err gn_roots_check(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX], const char *path,
                                         enum gn_roots_use use);
/* Finishes `call` with a struct gn_api_roots. */
void gn_roots_list(const struct gn_roots_env *env, struct gn_api_call *call);
/* Saves the canonical path of an existing directory as a root. */
GN_MUST_CHECK enum gn_err gn_roots_add(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX], const char *path);
/* Removes a saved root. Returns GN_E_REFUSED if the settings or another root would still allow the directory. */
GN_MUST_CHECK enum gn_err gn_roots_remove(const struct gn_roots_env *env, char why[GN_API_DETAIL_MAX],
                                          const char *path);

#endif
