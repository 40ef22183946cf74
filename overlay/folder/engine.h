/* overlay/folder/engine.h - keeps one directory tree equal to the trees of a synced folder's other members.
 *
 * The engine scans the disk, publishes changes as batches of records, merges the batches of other members, and changes
 * the disk to match. Its owner carries batches through a space, and transfers file contents. docs/design/folders.md
 * explains the rules.
 *
 * The engine is synchronous and not thread-safe. The owner runs it on a worker thread, in this loop:
 *
 *   pass all queued inputs to the engine, in the order in which they happened
 *   if gn_folder_engine_deadline(e) <= now: gn_folder_engine_step(e, now)
 *   else: sleep until the deadline or the next input
 *
 * After each start, the owner passes every batch of the space to gn_folder_engine_add_batch, and then calls
 * gn_folder_engine_retain, before the first step. Inputs therefore need not be durable. All paths are relative to the
 * root and consist of raw bytes, so they must be escaped for display.
 */
#ifndef GN_OVERLAY_FOLDER_ENGINE_H
#define GN_OVERLAY_FOLDER_ENGINE_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"
#include "base/time.h"
#include "overlay/folder/db.h"
#include "overlay/folder/disk.h"

#define GN_FOLDER_BATCH_MAX 15360U     /* Maximum size of a batch. Its key is gn_hash_256 of its bytes. */
#define GN_FOLDER_ENTRIES_MAX 1000000U /* Further paths are reported as problems, and are not synced. */
#define GN_FOLDER_FETCHES_MAX 4096U    /* Maximum number of unanswered fetch requests. */
#define GN_FOLDER_UNACKED_MAX 256U     /* Maximum number of batches that were output but not acknowledged. */

#define GN_FOLDER_TRASH_BYTES_DEFAULT (UINT64_C(10) << 30U)
#define GN_FOLDER_TRASH_AGE_DEFAULT_S (UINT64_C(30) * 86400U)

#define GN_FOLDER_ONLY_MAX 64U /* Maximum number of selected paths. */

/* A request for a file's content. The strings are valid only during the callback. */
struct gn_folder_fetch {
    struct gn_folder_root root; /* Identifies the request. Only one request per root is open at a time. */
    uint64_t length;            /* Never 0. */
    struct gn_id author;        /* The member that published the version. */
    const char *path;           /* A path that needs the content, for display. */
    /* The file to write, in GN_FOLDER_TMP_DIR. No other open request uses that file. The file may exist already, with
     * arbitrary bytes from an interrupted transfer or an earlier version. */
    const char *staging;
    const char *old_path; /* A file that probably shares blocks with the content, or NULL. It can change any time. */
};

/* The engine calls these functions from gn_folder_engine_step. They must not call the engine. */
struct gn_folder_output {
    void *ctx;
    /* Asks the owner to store a batch in the space, and to call gn_folder_engine_published once the batch is durable
     * there. The owner retries after a failure. After a restart, the engine outputs unacknowledged batches again. */
    void (*publish)(void *ctx, const struct gn_id *key, struct gn_slice batch);
    /* Asks the owner to delete a batch from the space, and then to call gn_folder_engine_remove_batch. The engine
     * repeats the request after a later sync if that call is missing. */
    void (*retract)(void *ctx, const struct gn_id *key);
    /* Asks the owner to fetch content. Each request must be answered by exactly one gn_folder_engine_fetched. */
    void (*fetch)(void *ctx, const struct gn_folder_fetch *fetch);
    /* Reports that an open request is no longer needed. The owner still answers it, usually with GN_E_CANCELLED. */
    void (*cancel)(void *ctx, const struct gn_folder_root *root);
    /* Asks the owner to add `path` to the selection, because another member has moved a selected path there. */
    void (*select)(void *ctx, const char *path);
    /* Reports that a file has become longer, so that its start may still have the content `earlier`. See growth.h. */
    void (*grow)(void *ctx, const struct gn_folder_root *earlier, const struct gn_folder_root *current);
};

struct gn_folder_config {
    const struct gn_alloc *alloc; /* Borrowed. May be NULL. */
    struct gn_folder_disk disk;
    struct gn_folder_db db;
    struct gn_folder_output output;
    struct gn_id folder; /* The id of the folder's space. */
    struct gn_id member; /* This node's id. */
    uint8_t seed[32];    /* Random bytes, which must differ in every run. */
    bool writable;       /* False for a read-only member, which publishes nothing. */
    /* True if the folder was joined with a ticket. If the database is new, the engine then leaves the tree alone until
     * the first gn_folder_engine_synced. */
    bool joined;
    /* True if the database may still have batches of the folder that a takeover has replaced. The versions on this
     * disk then keep their ranks when the first repair publishes them again. */
    bool is_successor;
    /* The wall-clock time of the removal after which this member was last readmitted, or 0. After a new readmission,
     * the engine publishes nothing until it has synced, scanned the tree, and reviewed its unsent changes. */
    uint64_t removed_ms;
    /* The paths that this member keeps, as consecutive strings, or nothing for all paths. The bytes are borrowed. Other
     * paths are treated as if they were ignored. */
    struct gn_slice only;
    uint64_t trash_bytes_max; /* Size above which files older than a day leave the trash, or 0 for the default. */
    uint64_t trash_age_s;     /* Time after which a file leaves the trash, or 0 for the default. */
    uint32_t compact_after;   /* Obsolete records that trigger a compaction. 0 selects a default that suits nodes. */
};

struct gn_folder_engine;

/* Creates an engine from a copy of `config`, without using the disk or the database. With an empty database, the first
 * step creates GN_FOLDER_OWN_DIR and merges the existing files with the folder. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_folder_engine_new(struct gn_folder_engine **out, const struct gn_folder_config *config);
/* Frees the engine, without using the disk, the database or the outputs. `e` may be NULL. */
void gn_folder_engine_free(struct gn_folder_engine *e);

/* Does a bounded amount of work: a few thousand paths, or about 256 MiB of hashing plus one file. `now` is a monotonic
 * time. Failures appear in the status, and the engine retries by itself. */
void gn_folder_engine_step(struct gn_folder_engine *e, gn_time_us now);
/* Returns the time of the next step. The result is 0 if work is waiting. Any input can change the deadline. */
gn_time_us gn_folder_engine_deadline(const struct gn_folder_engine *e);

/* ---- Inputs from the file system ---- */

/* Reports an event for `path`, which the engine examines after 300 ms without further events. Report the entry that
 * changed and not its parent, because a directory is scanned with everything below it. Report both paths of a rename.
 * `written` forces hashing. Set it for IN_MODIFY and IN_CLOSE_WRITE, because it marks new bytes as an edit. Paths in
 * GN_FOLDER_OWN_DIR may be reported too. If too many paths are waiting, the engine scans the whole folder. */
void gn_folder_engine_dirty(struct gn_folder_engine *e, gn_time_us now, const char *path, bool written);
/* Requests a scan of the whole folder, for example after lost events. The engine also scans at start and hourly. */
void gn_folder_engine_rescan(struct gn_folder_engine *e);
/* Reports that the bytes of a file could not be read or did not match their root. The engine hashes the file, and
 * publishes an edit or repairs the damage. */
void gn_folder_engine_suspect(struct gn_folder_engine *e, gn_time_us now, const char *path);
/* Starts to read all files and to repair the damaged ones, unless a check is running. The status shows the progress. */
void gn_folder_engine_check(struct gn_folder_engine *e);

/* ---- Inputs from the space ---- */

/* Copies a batch that the space holds. Known batches, including the engine's own, are ignored. Returns GN_E_MALFORMED
 * if the batch is invalid or `key` is not its hash, and GN_E_VERSION if it has a newer format. The owner skips such a
 * batch. Any other error means that the database or the memory failed, and the owner must offer the batch again.
 * `published_at` dates the batch for the history and for waiting removals. `writer` is the start of the key that has
 * signed the batch. */
GN_MUST_CHECK enum gn_err gn_folder_engine_add_batch(struct gn_folder_engine *e, const struct gn_id *key,
                                                     struct gn_slice batch, gn_wall_s published_at, uint64_t writer);
/* Reports that a batch has left the space. Records that are still needed are published again. If the batch's writer
 * `is_revoked`, their changes are undone instead, and their files become conflict copies. */
void gn_folder_engine_remove_batch(struct gn_folder_engine *e, const struct gn_id *key, bool is_revoked);
/* Reports the keys of all batches in the space, in any order. Other acknowledged batches count as removed. Call this
 * at start, and whenever entries may have vanished without notice, as after a revocation. If the space is empty
 * and was not joined, as after a takeover, the engine publishes all of its batches instead. */
void gn_folder_engine_retain(struct gn_folder_engine *e, const struct gn_id *keys, size_t keys_len);
/* Acknowledges a `publish` output. */
void gn_folder_engine_published(struct gn_folder_engine *e, const struct gn_id *key);
/* Reports that a sync with a member has finished, and that all of its batches were passed to the engine. The engine
 * also retries unavailable content then. */
void gn_folder_engine_synced(struct gn_folder_engine *e);

/* ---- Input from the transfer ---- */

/* Answers a `fetch` output. The owner must have closed the staging file. GN_OK means that the file is complete and that
 * every byte was verified against the root. The engine sets its attributes and syncs it. GN_E_UNREACHABLE or
 * GN_E_NOT_FOUND means that no reachable member has the content, and the latter means that its author has abandoned it.
 * Report both promptly, because open requests hold up other paths. Other errors, such as GN_E_NO_SPACE, appear in the
 * status. The engine repeats failed requests, and deletes staging files that it no longer needs. */
void gn_folder_engine_fetched(struct gn_folder_engine *e, const struct gn_folder_root *root, enum gn_err result);

/* Records that the disk was watched until now. Call this after the last event, before the engine is freed. */
void gn_folder_engine_stop(struct gn_folder_engine *e);

/* Reports that other members have all contents that were published up to the status's `undelivered`.
 * The value 0 withdraws all earlier reports. */
void gn_folder_engine_delivered(struct gn_folder_engine *e, uint64_t undelivered);

typedef void (*gn_folder_file_fn)(void *data, const char *path, const struct gn_folder_root *root, uint64_t length);
/* Calls `fn` for each non-empty file that was published here since the last gn_folder_engine_delivered, or with
 * `all` for each one that is synced here. A merge of existing files implies `all` until the next delivery. Returns the
 * database's error, or GN_E_AGAIN during a rebuild. `fn` must not call the engine. */
GN_MUST_CHECK enum gn_err gn_folder_engine_undelivered(struct gn_folder_engine *e, bool all, gn_folder_file_fn fn,
                                                       void *data);

typedef void (*gn_folder_deletion_fn)(void *data, const char *path, bool is_published);
/* Works like gn_folder_engine_undelivered for the paths that were deleted here, including the held deletions. */
GN_MUST_CHECK enum gn_err gn_folder_engine_deletions(struct gn_folder_engine *e, gn_folder_deletion_fn fn, void *data);

/* ---- Commands of the user. These functions use the disk and the database before they return. ---- */

/* Publishes the held deletions, and sets `*count` to their number. In the state GN_FOLDER_MISSING, accepts the
 * directory that is now at the folder's path, and merges it as in a join. Returns GN_E_NOT_FOUND if nothing awaits
 * confirmation, and GN_E_UNREACHABLE if the root does not exist. Without held deletions, clears the notices
 * GN_FOLDER_MAYBE_DELETED. */
GN_MUST_CHECK enum gn_err gn_folder_engine_confirm(struct gn_folder_engine *e, gn_time_us now, uint64_t *count);
/* If `path` is NULL, cancels the held deletions, so that the files are fetched again. Otherwise restores the newest
 * trashed version of every deleted file at or below `path`, which may be "". If `path` names a file that exists, its
 * newest trashed version is restored beside it as a copy. A `version` other than 0 selects that version of the file.
 * Sets `*count` to the number of files. Returns GN_E_NOT_FOUND if there is nothing to restore, and GN_E_UNREACHABLE if
 * the folder is missing. */
GN_MUST_CHECK enum gn_err gn_folder_engine_restore(struct gn_folder_engine *e, gn_time_us now, const char *path,
                                                   uint64_t version, uint64_t *count);

/* Ends a conflict. Moves the conflict copy to the trash, or, with `keep_copy`, moves the original there and gives its
 * name to the copy. Returns GN_E_NOT_FOUND if `copy` is not a conflict copy, GN_E_CHANGED if a file has changed since
 * its scan, GN_E_EXISTS if the original is a directory, GN_E_LIMIT if its name was shortened, and GN_E_CORRUPT for a
 * damaged copy. */
GN_MUST_CHECK enum gn_err gn_folder_engine_resolve(struct gn_folder_engine *e, gn_time_us now, const char *copy,
                                                   bool keep_copy);

struct gn_folder_problem;
typedef void (*gn_folder_problem_fn)(void *data, const struct gn_folder_problem *problem);

struct gn_folder_rewound {
    /* The caller sets the fields up to `data`. The functions may be NULL. */
    bool dry_run; /* Report the changes without making them. The stored versions are not verified. */
    bool force;   /* Use this disk's state of that time, even for paths in which it lacked a change. */
    gn_folder_problem_fn on_skipped;
    void (*on_changed)(void *data, const char *path, bool removed);
    void *data;
    uint64_t restored, removed;
    uint64_t skipped; /* Paths that have changed since, and that were left as they are. */
};

/* Returns everything at or below `path` to its state at the end of the second `at`, as far as the tree and the trash
 * have the contents. The ignore rules stay as they are. Returns GN_E_EXPIRED if the time is in the future or before the
 * database's history, GN_E_NOT_FOUND for an unknown path, and GN_E_CHANGED if changes await their scan. */
GN_MUST_CHECK enum gn_err gn_folder_engine_rewind(struct gn_folder_engine *e, gn_time_us now, const char *path,
                                                  gn_wall_s at, struct gn_folder_rewound *out);
/* Moves a read-only member's changes at or below `path` to the trash, so that the members' versions return. Returns
 * GN_E_REFUSED on a writer, and GN_E_CHANGED if changes await their scan. A changed file stays until its replacement
 * has been fetched, and a directory stays for as long as it has ignored files. */
GN_MUST_CHECK enum gn_err gn_folder_engine_revert(struct gn_folder_engine *e, gn_time_us now, const char *path,
                                                  uint64_t *count);

/* ---- Status ---- */

/* The engine knows nothing about connections. The owner reports GN_FOLDER_SYNCED only if no input is queued and the
 * space equals that of every reachable member, and reports "alone" if no member is reachable. */
enum gn_folder_state {
    GN_FOLDER_SYNCED,
    GN_FOLDER_SCANNING,
    GN_FOLDER_SYNCING,
    GN_FOLDER_HELD,    /* Deletions await gn_folder_engine_confirm or gn_folder_engine_restore. */
    GN_FOLDER_BLOCKED, /* All possible work is done, but some paths have problems, or the database fails. */
    GN_FOLDER_PAUSED,  /* The ignore rules cannot be read. To pause a folder for the user, free its engine. */
    GN_FOLDER_MISSING, /* The root or its marker is missing, or the marker is older than the database. */
};

enum gn_folder_check_state { GN_FOLDER_CHECK_NONE, GN_FOLDER_CHECK_RUNNING, GN_FOLDER_CHECK_DONE };

/* The progress or result of the latest gn_folder_engine_check. */
struct gn_folder_check {
    enum gn_folder_check_state state;
    uint64_t files, bytes, damaged, unreadable;
};

struct gn_folder_status {
    enum gn_folder_state state;
    const char *reason;          /* A static sentence about a problem of the whole folder, or NULL. */
    enum gn_err error;           /* The error behind `reason`, or GN_OK. */
    uint64_t files, dirs, bytes; /* The synced entries on this disk. Symbolic links count as files. */
    uint64_t pending;            /* Paths that are waiting to be scanned, fetched or changed. */
    uint64_t fetch_bytes;        /* Total length of the open fetch requests. */
    uint64_t held;               /* Files whose deletion is held. */
    uint64_t conflicts;          /* Files on this disk that have a conflict name. */
    uint64_t problems;           /* Number of entries that gn_folder_engine_problems can list. */
    uint64_t trash_files, trash_bytes;
    uint64_t damaged;            /* Files that are damaged and not repaired yet. */
    uint64_t damage_found;       /* Files that were found to be damaged since the engine started. */
    uint64_t undelivered;        /* Counts own changes and merged files. It is 0 if other members have them all. */
    uint64_t cancelled_removals; /* Files whose waiting removal a takeover has cancelled since the engine started. */
    struct gn_folder_check check;
    bool was_repaired;    /* The owner sets this if it has repaired the database for this run. */
    bool lacks_batches;   /* The space has lost batches, which the first sync of this run will repair. */
    bool has_applied_all; /* The disk has every received change. Local changes may be pending or held. */
    bool is_publishing;   /* The space has not acknowledged all batches yet. */
    bool needs_restart;   /* The database has a bad value, and only a new engine can rebuild the index. */
    bool has_local_rules; /* True if GN_FOLDER_LOCAL_IGNORE has a pattern. */
    bool is_scanning_all; /* A scan of the whole folder is due or running. */
    bool polling;         /* True if some directories cannot be watched, so that the folder is scanned every minute. */
};

/* The numbers are part of the stored format. */
enum gn_folder_reason {
    GN_FOLDER_UNREADABLE = 1, /* The path cannot be read or listed. */
    GN_FOLDER_BUSY,           /* The file is still being written. */
    GN_FOLDER_UNAVAILABLE,    /* No reachable member has the content. */
    GN_FOLDER_UNWRITABLE,     /* The path cannot be created, replaced or removed on this disk. */
    GN_FOLDER_COLLISION,      /* This disk does not distinguish the name from that of another entry. */
    GN_FOLDER_OVER_LIMIT,     /* The path is too long or reserved, or the folder has too many entries. */
    GN_FOLDER_DELETION_HELD,
    GN_FOLDER_SKIPPED,      /* The path is a special file or another mount. This does not prevent GN_FOLDER_SYNCED. */
    GN_FOLDER_LOCAL_CHANGE, /* A read-only member changed the path, and cannot publish the change. */
    GN_FOLDER_DAMAGED,      /* The bytes have changed without a write, and no good copy has arrived yet. */
    GN_FOLDER_REPAIRED,     /* The damaged bytes are in the trash. This does not prevent GN_FOLDER_SYNCED. */
    /* These reasons concern ignore rules, and do not prevent GN_FOLDER_SYNCED either. */
    GN_FOLDER_NESTED_RULES,
    GN_FOLDER_BAD_PATTERN,
    GN_FOLDER_RULES_CONFLICT,
    GN_FOLDER_NO_SUCH_PATH,  /* A selected path exists on no member. */
    GN_FOLDER_UNSELECTED,    /* The path is on the disk, but outside the selection. This blocks nothing. */
    GN_FOLDER_DOUBTFUL,      /* Like GN_FOLDER_DAMAGED, but the bytes may also be an edit. */
    GN_FOLDER_KEPT_BOTH,     /* The path is a conflict copy with doubtful bytes. This blocks nothing. */
    GN_FOLDER_OVERFULL,      /* The path has had too many concurrent records. This blocks nothing. */
    GN_FOLDER_MAYBE_DELETED, /* A rebuild may have undone a deletion of the path. This blocks nothing. */
    /* These four reasons occur only in the result of gn_folder_engine_rewind. */
    GN_FOLDER_NO_VERSION,
    GN_FOLDER_MAYBE_RENAMED,
    GN_FOLDER_WAS_BEHIND,
    GN_FOLDER_INCOMING,

    GN_FOLDER_OPEN,        /* A local program has the file open for writing, so another member's change waits. */
    GN_FOLDER_FOREIGN_LOG, /* The log belongs to another content of its database, so it is not installed. */
    GN_FOLDER_LEAVING,     /* The removal of the path waits for downloads. */
};

struct gn_folder_problem {
    const char *path; /* Valid only during the callback. */
    enum gn_folder_reason reason;
    enum gn_err error;   /* The error of the failed operation, or GN_OK. */
    struct gn_id author; /* For GN_FOLDER_UNAVAILABLE, the member that published the version. */
    unsigned line;       /* For GN_FOLDER_BAD_PATTERN, the number of the line. */
    const char *fault;   /* For GN_FOLDER_BAD_PATTERN, a static clause about that line. */
};

struct gn_folder_trashed {
    const char *path; /* The file's path before it was displaced. Valid only during the callback. */
    uint64_t version; /* Identifies the file in this trash. */
    uint64_t size;
    gn_wall_s trashed_at;
    bool damaged;
};

struct gn_folder_trash_filter {
    const char *path; /* Selects the files that were at or below this path, which may be "". */
    uint64_t older_than_s;
};
typedef void (*gn_folder_trashed_fn)(void *data, const struct gn_folder_trashed *file);

/* Calls `fn` for the newest `max` matching files in the trash, oldest first, and returns the number of all matching
 * files. Reads the database. `fn` must not call the engine. */
uint64_t gn_folder_engine_trash(struct gn_folder_engine *e, struct gn_folder_trash_filter filter, size_t max,
                                gn_folder_trashed_fn fn, void *data);
/* Deletes the matching files from the trash, and sets `*count` to their number. Returns GN_E_UNREACHABLE if the folder
 * is missing, or the error of a file that remains. */
GN_MUST_CHECK enum gn_err gn_folder_engine_empty_trash(struct gn_folder_engine *e, gn_time_us now,
                                                       struct gn_folder_trash_filter filter, uint64_t *count);
typedef void (*gn_folder_conflict_fn)(void *data, const char *copy, const char *original);
/* Calls `fn` for at most `max` conflict copies. Reads the database. `fn` must not call the engine. */
void gn_folder_engine_conflicts(struct gn_folder_engine *e, size_t max, gn_folder_conflict_fn fn, void *data);

#define GN_FOLDER_SIDE_BYTES_MAX 262144U

/* One side of a conflict. */
struct gn_folder_side {
    char member[9]; /* The start of the id of the member that wrote this version. */
    struct gn_folder_stat stat;
    bool has_bytes; /* False unless the path is a readable file that fits into `bytes`. */
    size_t len;
    uint8_t bytes[GN_FOLDER_SIDE_BYTES_MAX + 1U];
};

/* Fills the zeroed sides for the conflict copy `path`. Returns GN_E_NOT_FOUND if `path` is not a conflict copy. */
GN_MUST_CHECK enum gn_err gn_folder_engine_compare(struct gn_folder_engine *e, gn_time_us now, const char *path,
                                                   struct gn_folder_side *original, struct gn_folder_side *copy);

/* Fills `out` from memory. The call is cheap enough to follow every step. */
void gn_folder_engine_status(const struct gn_folder_engine *e, struct gn_folder_status *out);
/* Calls `fn` for at most `max` paths that have a problem. Reads the database. `fn` must not call the engine. */
void gn_folder_engine_problems(struct gn_folder_engine *e, size_t max, gn_folder_problem_fn fn, void *data);
/* Reports the files that have changed since the last scan, for an engine that runs no steps. Records nothing, and
 * reports nothing unless the directory and the ignore rules can be read. `fn` must not call the engine. */
void gn_folder_engine_preview(struct gn_folder_engine *e, gn_folder_problem_fn fn, void *data);
/* These functions return static strings: a name for programs, such as "synced" or "unavailable", or a sentence. */
const char *gn_folder_state_name(enum gn_folder_state state);
const char *gn_folder_reason_name(enum gn_folder_reason reason);
const char *gn_folder_reason_text(enum gn_folder_reason reason);

/* ---- Finding content, from any thread ---- */

/* Receives the path of a candidate, which is valid only during the call. Returns false to end the search. */
typedef bool (*gn_folder_locate_fn)(void *data, const char *path);

/* Calls `fn` for each file in the tree or the trash that had the content `root` when the engine last examined it. The
 * file may have changed since, so the caller must verify the bytes. Only `get` and `seek` of `reader` are used, so it
 * can wrap a read transaction of another thread. Returns GN_E_NOT_FOUND if there is no candidate. */
GN_MUST_CHECK enum gn_err gn_folder_locate(const struct gn_folder_db *reader, const struct gn_folder_root *root,
                                           gn_folder_locate_fn fn, void *data);

#endif
