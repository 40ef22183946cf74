/* node/folders/folder.h - one synced folder of this node: starts and stops its worker, and reports its state.
 *
 * All functions must be called on the event loop's thread. A function with a `call` parameter finishes that call
 * exactly once.
 */
#ifndef GN_NODE_FOLDERS_FOLDER_H
#define GN_NODE_FOLDERS_FOLDER_H

#include "node/folders/contents.h"
#include "node/folders/probe.h"
#include "node/folders/settings.h"
#include "node/names/names.h"

/* The services that all folders of a node share. They must outlive the folders. */
struct gn_folders_env {
    uv_loop_t *loop;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    struct gn_host *host;
    struct gn_spaces *spaces;
    const struct gn_names *names;
    const char *data_dir;
    struct gn_blob_guard *guard; /* The node's secret files, or NULL. */
    /* Writes a warning about private files under `root`, or leaves `out` empty. May be NULL. */
    void (*warn)(void *owner, char *out, size_t cap, const char *root);
    void *owner;
    struct gn_group_cache *group_cache;
    struct gn_folder_server *server;
    struct gn_folder_puller *puller;
    struct gn_probe_server *probes;
};

struct gn_synced_folder;

enum gn_folders_start {
    GN_FOLDERS_START_STORED,    /* The node had the folder when it stopped. */
    GN_FOLDERS_START_NEW,       /* The folder was just added or joined, and gets an empty database. */
    GN_FOLDERS_START_SUCCESSOR, /* The folder was just added or joined, and has its predecessor's database. */
};

/* Creates a folder for the reserved space `id`, and starts it from the event loop. A stored folder that has no
 * database comes from a backup, and stays paused until the user resumes it. Returns NULL if there is no memory. */
struct gn_synced_folder *gn_synced_folder_new(const struct gn_folders_env *env, const struct gn_id *id,
                                              const struct gn_folders_settings *settings, enum gn_folders_start start);
/* Stops the folder, fails its waiting calls, and frees it. If `forget` is true, also deletes its database. The folder
 * leaves the server and the puller before this function returns. Calls `closed` from the event loop. */
void gn_synced_folder_close(struct gn_synced_folder *f, bool forget, void (*closed)(void *data), void *data);
/* Makes the following gn_synced_folder_close move the database to the folder `successor`, which is not open yet. */
void gn_synced_folder_hand_over(struct gn_synced_folder *f, const struct gn_id *successor);

const struct gn_folders_settings *gn_synced_folder_settings(const struct gn_synced_folder *f);
struct gn_attachment *gn_synced_folder_space(const struct gn_synced_folder *f);
/* Applies the stored settings of an addition or a join, and finishes `call` with a struct gn_api_folder when the old
 * worker has ended. A paused or moved folder whose directory has no marker starts again with an empty database. */
void gn_synced_folder_join(struct gn_synced_folder *f, struct gn_api_call *call,
                           const struct gn_folders_settings *settings);
/* Stores and applies new settings, and finishes `call` in the same way. A running folder first sends the changes of the
 * paths that leave the selection, and fails with GN_E_REFUSED if it cannot. With `force`, or if the folder is paused, a
 * warning names the unsent files instead. */
void gn_synced_folder_save(struct gn_synced_folder *f, struct gn_api_call *call,
                           const struct gn_folders_settings *settings, bool force);

/* Storage for the data that a struct gn_api_folder points to. */
struct gn_synced_folder_texts {
    struct gn_api_folder_member members[GN_MEMBERS_MAX];
    char detail[GN_API_DETAIL_MAX + 64U];
    const char *only[GN_API_FOLDER_ONLY_MAX];
    char names[GN_MEMBERS_MAX][GN_KV_GRANT_NAME_MAX + 1U];
};
/* Describes the folder from the members' last reports, and returns its state. `out` is valid until the next call. */
enum gn_folders_state gn_synced_folder_describe(struct gn_synced_folder *f, struct gn_api_folder *out,
                                                struct gn_synced_folder_texts *texts);
bool gn_synced_folder_is_behind(struct gn_synced_folder *f); /* See gn_folders_is_behind. */
/* Returns the reason why the directory may lack some of the folder's known files, or NULL. */
const char *gn_synced_folder_why_incomplete(struct gn_synced_folder *f);
/* Checks the root, asks the members for new reports, and finishes `call` with a struct gn_api_folder. With
 * `scan`, this node first scans all files, and the members scan their unwatched directories. */
void gn_synced_folder_status(struct gn_synced_folder *f, struct gn_api_call *call, bool scan);
/* Waits up to 20 s for running transfers, and finishes `call` with a struct gn_api_folder whose warning
 * names the unsent files. */
void gn_synced_folder_find_unsent(struct gn_synced_folder *f, struct gn_api_call *call);
/* The same for a stopping node whose files will be deleted. It waits at most until `until`, and the members no longer
 * rely on its copies. */
void gn_synced_folder_depart(struct gn_synced_folder *f, struct gn_api_call *call, gn_time_us until);

/* One of the user's requests of message.h. */
struct gn_folders_command {
    enum gn_folders_message_type type;
    uint64_t number;
    bool dry_run, force; /* These flags apply to GN_FOLDERS_REWIND. */
};
/* Runs a command, and finishes `call` with the result of the matching API operation. */
void gn_synced_folder_command(struct gn_synced_folder *f, struct gn_api_call *call, const char *path,
                              struct gn_folders_command command);

#endif
