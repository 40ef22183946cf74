/* rpc/api/folders.h - requests and results for synced folders.
 *
 * rpc/api/call.h states the ownership and threading rules.
 */
#ifndef GN_RPC_API_FOLDERS_H
#define GN_RPC_API_FOLDERS_H

#include "rpc/api/spaces.h"

#define GN_API_FOLDER_TICKET_PREFIX "ghostfolder:"
#define GN_API_FOLDER_PROBLEMS_MAX 100U /* Maximum number of paths in the list of a folder's problems. */
#define GN_API_FOLDER_TRASH_MAX 1000U   /* Maximum number of files in a listing of the trash. */

#define GN_API_FOLDER_CONFLICTS_MAX 1000U /* Maximum number of conflict copies in a listing. */
#define GN_API_FOLDER_ONLY_MAX 64U        /* Maximum number of selected paths. */
#define GN_API_FOLDER_STATES "synced|scanning|syncing|alone|held|blocked|paused|missing"

/* A path that is not in sync and needs the user's attention. */
struct gn_api_folder_problem {
    const char *path; /* Relative to the folder's root. */
    const char *reason;
};

struct gn_api_folder_member {
    struct gn_id id;
    const char *name;     /* The name in the member's ticket, "owner", or "". */
    gn_time_us silent_us; /* Time since the last contact, or GN_TIME_NEVER if there was none since the node started. */
    bool reached;
    const char *state;  /* The state that the member last reported, or NULL if the member is not reached. */
    const char *reason; /* Why the member cannot sync or lacks files, or NULL. */
};

/* The progress or result of the latest check since the folder started. */
struct gn_api_folder_check {
    const char *state; /* "none", "running" or "done". */
    uint64_t files, bytes, damaged, unreadable;
};

struct gn_api_folder_settings {
    uint64_t trash_age_s, trash_size;
    const char *const *only; /* The paths that this node keeps. An empty list selects all paths. */
    size_t only_len;
};

struct gn_api_folder {
    struct gn_id id;
    const char *path;
    const char *role;    /* "owner", "writer" or "reader". A writer whose permission was revoked is a reader. */
    const char *state;   /* One of GN_API_FOLDER_STATES. */
    const char *detail;  /* A sentence that explains the state, or "". */
    const char *warning; /* Names private files in the directory of a folder that was just added or resumed, or NULL. */
    uint64_t cancelled_removals; /* As in struct gn_api_takeover, for a folder that a takeover has just created. */
    struct gn_id blocked_by;     /* The member that causes the state "blocked", or zero if this node causes it. */
    uint64_t files;              /* Files and symbolic links that are in sync. */
    uint64_t bytes;
    uint64_t pending;       /* Paths that wait to be scanned or changed. */
    uint64_t pending_bytes; /* Content that must still be downloaded. */
    uint64_t held;          /* Deletions that wait for the user's confirmation. */
    uint64_t conflicts;     /* Conflict copies in the folder. */
    uint64_t damaged;       /* Files that are damaged and not repaired yet. */
    struct gn_api_folder_check check;
    uint64_t trash_files, trash_bytes;
    struct gn_api_folder_settings settings;
    uint64_t received_bytes, sent_bytes; /* Content transferred since the node started. */
    uint64_t problems_total;
    const struct gn_api_folder_problem *problems;
    size_t problems_len;
    const struct gn_api_folder_member *members; /* The known members other than this node. */
    size_t members_len;
};
struct gn_api_folders {
    const struct gn_api_folder *items;
    size_t len;
};

/* The origin of a folder that a takeover has created. Both ids are zero for any other folder. */
struct gn_api_folder_lineage {
    struct gn_id previous; /* The folder that was taken over. */
    struct gn_id first;    /* The folder in which the history started, or zero if the takeover has restarted it. */
};

struct gn_api_folder_add {
    const char *path;        /* An absolute path. */
    const char *ticket;      /* An unvalidated ticket of the folder to join, or NULL to create a new synced folder. */
    const char *const *only; /* As in struct gn_api_folder_set. */
    size_t only_len;
    bool is_on_tcp; /* The request did not arrive on the Unix socket, so the path must stay under an allowed root. */
    bool must_be_reader; /* An invitation fails if its ticket can write. */
    bool is_offer;       /* The ticket is the invitation in an offer. */
    bool replace; /* If `path` is the root of another folder, the node leaves that folder and keeps its settings. */
    struct gn_api_folder_lineage lineage;
};

struct gn_api_folder_takeover {
    struct gn_id folder;
    bool force; /* Proceed even if this node may lack files. */
    bool is_on_tcp;
};
struct gn_api_takeover_offer {
    struct gn_id device;
    const char *name; /* The device's local name, or "" if the device is not paired. */
    bool write;
    const char *error; /* Why the device has not received the offer, or "". */
    bool waits;        /* The device will receive the offer at the next contact. */
};
struct gn_api_takeover {
    struct gn_id id; /* The new folder. */
    const char *path;
    bool keeps_history;
    uint64_t cancelled_removals; /* Deleted files that return, because their removal was still waiting. */
    const struct gn_api_takeover_offer *offers;
    size_t offers_len;
};

enum gn_api_folder_action {
    GN_API_FOLDER_PAUSE,
    GN_API_FOLDER_RESUME,
    GN_API_FOLDER_CONFIRM,
    GN_API_FOLDER_SCAN,
    GN_API_FOLDER_CHECK,
    GN_API_FOLDER_FIND_UNSENT
};
struct gn_api_folder_control {
    struct gn_id folder;
    enum gn_api_folder_action action;
};

#define GN_API_FOLDER_UNCHANGED UINT64_MAX

/* Each number is a new value, 0 for the default, or GN_API_FOLDER_UNCHANGED. */
struct gn_api_folder_set {
    struct gn_id folder;
    uint64_t trash_age_s, trash_size;
    const char *const *only; /* The paths to keep. An empty list changes nothing, and "" selects all paths. */
    size_t only_len;
    bool force; /* Deselect paths even if no other member has their content. */
};

struct gn_api_folder_invite {
    struct gn_id folder;
    bool write;
    bool owner;       /* Requests the owner's own ticket, with the current keys. */
    const char *name; /* Display name of the new writer, or "". */
};

struct gn_api_folder_revoke {
    struct gn_id folder;
    struct gn_slice writer; /* The id or name of a writer, or the id of the node that uses the writer's ticket. */
    bool force;             /* Revoke the writer even if its changes cannot first be fetched from the other members. */
};

#define GN_API_FOLDER_NO_TIME UINT64_MAX

struct gn_api_folder_restore {
    struct gn_id folder;
    /* A file or directory to bring back from the trash, relative to the folder's root. NULL cancels the deletions that
     * wait for confirmation, so that the files are downloaded again. */
    const char *path;
    gn_wall_s at; /* Unless this is GN_API_FOLDER_NO_TIME, returns the path or the folder to its state at that time. */
    bool dry_run; /* With `at`, only lists the changes. */
    bool force;   /* With `at`, also restores the paths in which this node was not in sync at that time. */
    uint64_t version; /* The version of the file in the trash, or 0 for the newest. */
};

#define GN_API_FOLDER_CHANGES_MAX 1000U

struct gn_api_folder_change {
    const char *path;
    const char *action; /* "restore" or "remove". */
};

struct gn_api_folder_restored {
    uint64_t files;
    uint64_t removed;                             /* Files that did not exist at the requested time. */
    uint64_t skipped;                             /* Paths that could not be returned to their state at that time. */
    const struct gn_api_folder_problem *problems; /* The first skipped paths. */
    size_t problems_len;
    const struct gn_api_folder_change *changes; /* The first changes of a request with a time. */
    size_t changes_len;
};
struct gn_api_folder_count {
    uint64_t files;
};

/* Selects files in the trash, or a conflict copy. */
struct gn_api_folder_filter {
    struct gn_id folder;
    struct gn_slice
        path; /* The former path of a file or directory, relative to the folder's root. Empty selects all. */
    uint64_t older_than_s;
};

struct gn_api_folder_trashed {
    const char *path; /* The former path of the file, relative to the folder's root. */
    uint64_t version;
    uint64_t size;
    gn_wall_s trashed_at;
    bool damaged;
};
struct gn_api_folder_trash {
    const struct gn_api_folder_trashed *items;
    size_t len;
    bool more; /* The trash has more files than the listing. */
};

struct gn_api_folder_conflict {
    const char *path, *original; /* The conflict copy, and the file that has kept the name. */
};

struct gn_api_folder_conflicts {
    const struct gn_api_folder_conflict *items;
    size_t len;
    uint64_t total;
};

struct gn_api_folder_side {
    bool exists;
    const char *device; /* The first 8 characters of the id of the member that wrote this version. */
    uint64_t size;
    int64_t modified; /* Unix seconds. */
    const char *text; /* The content, or NULL unless it is UTF-8 text of at most 256 KiB. */
};
struct gn_api_folder_comparison {
    struct gn_api_folder_side original, copy;
};

enum gn_api_folder_keep { GN_API_FOLDER_KEEP_ORIGINAL, GN_API_FOLDER_KEEP_COPY };

struct gn_api_folder_resolve {
    struct gn_id folder;
    const char *path; /* The conflict copy, relative to the folder's root. */
    enum gn_api_folder_keep keep;
};

#endif
