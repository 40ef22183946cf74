/* rpc/api/files.h - requests and results for sharing, downloading and storing files. */
#ifndef GN_RPC_API_FILES_H
#define GN_RPC_API_FILES_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

#define GN_API_SHARE_PEERS_MAX 64U
#define GN_API_EXCLUDE_MAX 256U
#define GN_API_EXCLUDE_OWN_MAX 512U
#define GN_API_RENAMED_MAX 1000U

/* The treatment of the symbolic links inside a shared folder. */
enum gn_api_symlinks {
    GN_API_SYMLINKS_SAFE, /* Only the links that stay inside the folder are listed. */
    GN_API_SYMLINKS_SKIP,
    GN_API_SYMLINKS_KEEP,
    GN_API_SYMLINKS_FOLLOW,
};

struct gn_api_share_request {
    const char *path; /* An absolute path. */
    /* The names or complete ids of the peers that may fetch the content, as unvalidated text. NULL admits any peer. */
    const struct gn_slice *to;
    size_t to_len;
    enum gn_api_symlinks symlinks;
    bool all;              /* The entries that usually hold credentials are shared too. `to` has the same effect. */
    struct gn_slice since; /* The unvalidated link of an older version to share a patch from, or an empty slice. */
    const struct gn_slice *exclude; /* Unvalidated gitignore-style patterns of the entries to omit. */
    size_t exclude_len;
    struct gn_slice exclude_text; /* The unvalidated lines of an ignore file, which precede `exclude`. */
    struct gn_slice exclude_base; /* The path as the user has typed it, under which the patterns also match. */
    struct gn_slice exclude_own;  /* The unvalidated ranges of lines that are from files directly in `path`. */
    struct gn_slice umask; /* The sharer's umask as unvalidated octal text, or an empty slice if it is unknown. */
    bool dry_run;          /* Nothing is shared, and the result has only the patterns that match nothing. */
};
struct gn_api_upload {
    const char *name;          /* The display name. */
    const struct gn_slice *to; /* See struct gn_api_share_request. */
    size_t to_len;
    struct gn_slice since, exclude_base, exclude_own, umask; /* See struct gn_api_share_request. */
    bool is_bundle;                                          /* The uploaded bytes are a bundle. */
    bool is_limited; /* The upload neither renames nor describes another share of the same content. */
};
struct gn_api_file_peer {
    struct gn_id id;
    struct gn_slice name; /* The peer's local name, or an empty slice. */
};
struct gn_api_file_peers {
    const struct gn_api_file_peer *items;
    size_t len;
};
struct gn_api_progress {
    const char *stage; /* One of "scan", "hash", "skip", "announce" or "patch". */
    /* The file that is being processed. In the stage "skip", this text names the skipped file and the reason. */
    const char *name;
    uint64_t done;  /* Bytes processed so far. */
    uint64_t total; /* Total bytes, or 0 if not known yet. */
    uint64_t files;
};
struct gn_api_file {
    struct gn_id root;
    const char *name;
    const char *path;  /* The local path, or NULL if there is none. */
    const char *kind;  /* Either "file" or "folder". */
    const char *state; /* One of "shared", "complete" (downloaded), "fetching" or "changed". */
    const char *link;  /* The ghost: link, or NULL if the file is not being served. */
    uint64_t size;
    uint64_t have;   /* Bytes that are present and verified. */
    uint64_t served; /* Bytes sent to peers. For a folder, this includes its files. */
    bool kept;       /* The content is stored in the data folder. */
    bool pinned;     /* The file is exempt from eviction. */
    bool is_public;  /* The content id is announced in the DHT, so any node can fetch the file. */
    bool restricted; /* The file was shared with named peers only, by this node or by the node that sent it. */
    bool exposed;    /* Restricted content is also part of an unrestricted share. */
};
/* A patch rebuilds the added file `to` from the old file `from`. The paths are as in a manifest. */
struct gn_api_renamed {
    struct gn_slice from, to;
};
struct gn_api_shared {
    struct gn_api_file file; /* This field is first, because some callers read the result as a struct gn_api_file. */
    uint64_t skipped;        /* Number of entries that the share leaves out. */
    uint64_t unreadable;     /* The part of `skipped` that could not be read, so that the share is incomplete. */
    uint64_t omitted;        /* The part of `skipped` that may hold credentials. `warning` names those entries. */
    const char *warning;     /* A message for the user, which may be NULL or empty. */
    const struct gn_api_renamed *renamed; /* The first of the `renamed_total` pairs. */
    size_t renamed_len, renamed_total;
    const struct gn_slice *unmatched; /* The patterns in the request's `exclude` that have matched nothing. */
    size_t unmatched_len;
};
struct gn_api_set_public {
    struct gn_id root;
    bool is_public;
};
struct gn_api_files {
    const struct gn_api_file *items;
    size_t len;
};
struct gn_api_pin {
    struct gn_id root;
    bool pinned;
};
/* A request to evict downloads from the data folder, least recently used first. */
struct gn_api_clean {
    /* How much downloaded data to keep, as unvalidated text such as "5GB". NULL selects the configured limit
     * `fetched`. */
    const char *keep;
    bool dry_run; /* Report the files that would be deleted, but delete nothing. */
    bool force;   /* Also delete files that no other node provides. */
};
struct gn_api_cleaned {
    /* The deleted files, and the files that were kept because no other node provides them. Only `root`, `name` and
     * `size` are set. */
    struct gn_api_files removed, only_here;
    bool enough; /* The remaining files fit within the requested size. */
};
struct gn_api_check_files {
    bool repair; /* Download damaged files again. */
};
struct gn_api_damaged {
    struct gn_id root;
    const char *path;
};
struct gn_api_checked {
    uint64_t files, bytes; /* Files and bytes that were verified. */
    uint64_t damaged_files;
    uint64_t repairing; /* Number of repair transfers that were started. */
    const struct gn_api_damaged *damaged;
    size_t damaged_len;        /* Number of damaged files that are listed, at most 1,000. */
    const uint64_t *transfers; /* Ids of the repair transfers. The array has `repairing` elements. */
    uint64_t unrepaired;       /* Number of damaged copies whose repair was requested, but was not started. */
};
/* The identity of the file or folder that the node finds at a path. */
struct gn_api_path_stat {
    enum gn_err err; /* The result of stat(2). */
    uint64_t device, inode;
    bool readable, writable; /* The results of access(2). A folder must also be searchable. */
};
struct gn_api_handle {
    uint64_t handle;
};
struct gn_api_chunk {
    uint64_t handle;
    /* The data to write. Unlike other request data, these bytes stay valid until the call finishes. */
    struct gn_slice data;
};
struct gn_api_open_file {
    uint64_t handle; /* Identifies the open file. The caller must release it with the operation `file_close`. */
    uint64_t size;
    const char *name;
    const char *kind; /* "file" or "folder". The content of a folder is its manifest. */
};
struct gn_api_read {
    uint64_t handle;
    uint64_t offset; /* `offset + len` must not exceed the file size. */
    size_t len;      /* Number of bytes to read, from 1 to GN_API_READ_MAX. */
};
#define GN_API_READ_MAX 262144U

struct gn_api_fetch_request {
    const char *link;        /* An unvalidated ghost: link. */
    const char *path;        /* Absolute destination path, or NULL to store the content in the data folder. */
    bool overwrite;          /* Allow the download to replace an existing file. */
    const char *const *only; /* Patterns in gitignore's syntax that select a part of a folder. */
    size_t only_len;
    bool list;         /* Fetch only the folder's manifest. */
    bool separate;     /* Start a new transfer even if an equal one is running, so that the caller may cancel it. */
    const char *reuse; /* The absolute path of a folder or file that may be an older version, or NULL. */
    bool prunes;       /* After the download, delete the entries of the target that the folder does not list. */
    /* The call continues as a call of `transfer_watch`. Cancelling it stops the transfer, and so does a restart. */
    bool is_attached;
};
#define GN_API_ENTRIES_MAX 10000U
/* A request for one page of a folder's entries. */
struct gn_api_entries_request {
    struct gn_id root;
    struct gn_slice only;   /* Patterns that select entries, one on each line. Empty for all entries. */
    uint64_t offset;        /* Number of selected entries to skip. */
    uint64_t limit;         /* Maximum number of entries, from 1 to GN_API_ENTRIES_MAX. */
    bool unrestricted_only; /* Find only complete content that any peer may download. */
};
struct gn_api_entry {
    struct gn_slice path;
    const char *kind; /* "file", "executable", "symlink" or "folder". Only empty folders are entries. */
    uint64_t size;
    struct gn_id id;        /* The content id of a file, or zero for a folder. */
    bool local;             /* This node has the complete file. */
    struct gn_slice target; /* The unchecked target of a symbolic link. */
};
struct gn_api_entries {
    const struct gn_api_entry *items;
    size_t len;
    uint64_t count, size; /* The number and the total size of the selected entries on all pages. */
    uint64_t next;        /* The offset of the next page, or 0 if this page is the last. */
};
#define GN_API_READ_TIMEOUT_S 30U
#define GN_API_READ_TIMEOUT_MAX_S 600U
/* A request to open a file, which may be inside a folder and may still be downloading. */
struct gn_api_file_open {
    struct gn_id root;
    struct gn_slice path;   /* The path of an entry in the folder `root`, or empty for `root` itself. */
    uint64_t timeout_s;     /* How long the open call and each read may wait for data. 0 means GN_API_READ_TIMEOUT_S. */
    bool unrestricted_only; /* Find only complete content that any peer may download. */
};
struct gn_api_transfer {
    uint64_t id;
    struct gn_id root;
    const char *name;
    const char *path;  /* The destination path, or NULL if the content is stored in the data folder. */
    const char *state; /* One of "searching", "fetching", "verifying", "done", "failed" or "cancelled". */
    uint64_t size;     /* Total bytes, or 0 if not known yet. */
    uint64_t have;     /* Bytes that are downloaded and verified. */
    uint64_t rate;     /* Recent download rate in bytes per second. */
    uint32_t providers;
    uint32_t dropped;   /* Providers that were dropped because they stalled or sent invalid data. */
    enum gn_err err;    /* The error of a failed transfer. */
    const char *detail; /* Why the transfer failed, is waiting or is only partial, a report of its changes, or NULL. */
    uint64_t reused;    /* The part of `have` that no provider had to send. */
    uint64_t transferred; /* Bytes that the providers have sent, after compression and including hashes. */
};
/* A stream on which a peer is fetching a file or a folder from this node. */
struct gn_api_outgoing {
    struct gn_id peer, root;
    const char *name; /* NULL if the content is not listed by itself. */
    uint64_t sent;    /* Bytes of content that have reached the peer. */
};
struct gn_api_transfers {
    const struct gn_api_transfer *items;
    size_t len;
    const struct gn_api_outgoing *uploads;
    size_t uploads_len;
};

#endif
