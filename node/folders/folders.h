/* node/folders/folders.h - the synced folders of a node, and the API operations on them.
 *
 * A node without folders has no thread, timer or buffer for them. All functions must be called on the event loop's
 * thread. A function with a `call` parameter finishes that call with the result that rpc/api/ops.h names, and fails it
 * with GN_E_NOT_FOUND if the node has no such folder.
 */
#ifndef GN_NODE_FOLDERS_FOLDERS_H
#define GN_NODE_FOLDERS_FOLDERS_H

#include "node/folders/state.h"
#include "node/spaces/spaces.h"
#include "rpc/api/folders.h"

#define GN_FOLDERS_NOT_OWNER \
    "only the folder's owner can invite writers. Run the command there, or give read-only access. If the owner is " \
    "lost, run 'ghostnet folder takeover FOLDER'"

struct gn_budget;
struct gn_folders;
struct gn_names;
struct gn_workers;

/* All pointers are borrowed until the service has closed. */
struct gn_folders_config {
    uv_loop_t *loop;
    struct gn_workers *workers;
    const struct gn_alloc *alloc; /* The allocator, which must be thread-safe. */
    const struct gn_log *log;
    struct gn_host *host;
    struct gn_spaces *spaces;
    const struct gn_names *names;
    struct gn_budget *budget;
    bool no_compression; /* File contents are neither sent nor requested in compressed form. */
    const char *data_dir;
    struct gn_blob_guard *guard; /* The node's secret files, or NULL. */
    /* Writes a warning about private files under `root`, or leaves `out` empty. May be NULL. */
    void (*warn)(void *owner, char *out, size_t cap, const char *root);
    void *owner;
};

/* Creates the service, and starts the folders that the node had when it stopped. Returns GN_E_NO_MEMORY, or
 * GN_E_VERSION if a folder's settings cannot be read. If `*out` is not NULL, the caller must pass it to
 * gn_folders_close even after an error. */
GN_MUST_CHECK enum gn_err gn_folders_new(struct gn_folders **out, const struct gn_folders_config *config);
/* Waits until other members have this node's files, or until shortly after `until`, and logs the unsent files. Then
 * calls `done` from the event loop. `done` must call gn_folders_close. */
void gn_folders_deliver(struct gn_folders *all, gn_time_us until, void (*done)(void *data), void *data);
/* Stops all folders, frees `all`, and calls `closed`, which may happen before this function returns. `all` may be
 * NULL. The spaces must stay open until then. */
void gn_folders_close(struct gn_folders *all, void (*closed)(void *data), void *data);

/* Calls `visit` for each folder, without contacting the members. `all` may be NULL. */
void gn_folders_visit(struct gn_folders *all,
                      void (*visit)(void *data, const struct gn_api_folder *folder, enum gn_folders_state state),
                      void *data);

bool gn_folders_has(const struct gn_folders *all, const struct gn_id *id);
/* Returns true if `id` is a folder that may lack files which a reachable member has. `all` may be NULL. */
bool gn_folders_is_behind(struct gn_folders *all, const struct gn_id *id);

/* Checks the path and the selection of `req` for a join of the folder `id`, and changes nothing. Returns the error with
 * which gn_folders_add would fail, with details in `why`. */
GN_MUST_CHECK enum gn_err gn_folders_check_join(struct gn_folders *all, char why[GN_API_DETAIL_MAX],
                                                const struct gn_id *id, const struct gn_api_folder_add *req);

/* Returns true if the owner of the folder `id` has given `member` a permission to write, and has not revoked it. */
bool gn_folders_is_writer(const struct gn_folders *all, const struct gn_id *id, const struct gn_id *member);
/* Returns true if `member` uses the writer's key that the revocation names. NULL matches any member. */
bool gn_folders_revokes(const struct gn_folders *all, const struct gn_api_folder_revoke *req,
                        const struct gn_id *member);
/* Returns the folder of this node that the offered folder replaces, if `sender` is its member, and otherwise zero. */
struct gn_id gn_folders_find_replaced(const struct gn_folders *all, const struct gn_id *offered,
                                      const struct gn_api_folder_lineage *lineage, const struct gn_id *sender);
/* Replaces a folder with a new folder that this node owns, and finishes `call` as gn_folders_add does. */
void gn_folders_take_over(struct gn_folders *all, struct gn_api_call *call, const struct gn_api_folder_takeover *req);

/* The operations of rpc/api/ops.h, which node/api registers directly. `service` is the struct gn_folders. */
void gn_folders_list(void *service, struct gn_api_call *call);
void gn_folders_add(void *service, struct gn_api_call *call, const struct gn_api_folder_add *req);
void gn_folders_status(void *service, struct gn_api_call *call, const struct gn_id *id);
void gn_folders_control(void *service, struct gn_api_call *call, const struct gn_api_folder_control *req);
void gn_folders_restore(void *service, struct gn_api_call *call, const struct gn_api_folder_restore *req);
void gn_folders_revert(void *service, struct gn_api_call *call, const struct gn_api_folder_restore *req);
void gn_folders_set(void *service, struct gn_api_call *call, const struct gn_api_folder_set *req);
void gn_folders_trash(void *service, struct gn_api_call *call, const struct gn_api_folder_filter *req);
void gn_folders_empty_trash(void *service, struct gn_api_call *call, const struct gn_api_folder_filter *req);
void gn_folders_conflicts(void *service, struct gn_api_call *call, const struct gn_id *id);
void gn_folders_compare(void *service, struct gn_api_call *call, const struct gn_api_folder_filter *req);
void gn_folders_resolve(void *service, struct gn_api_call *call, const struct gn_api_folder_resolve *req);
void gn_folders_invite(void *service, struct gn_api_call *call, const struct gn_api_folder_invite *req);
void gn_folders_writers(void *service, struct gn_api_call *call, const struct gn_id *id);
void gn_folders_revoke(void *service, struct gn_api_call *call, const struct gn_api_folder_revoke *req);
void gn_folders_leave(void *service, struct gn_api_call *call, const struct gn_id *id);

#endif
