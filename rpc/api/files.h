/* rpc/api/files.h - requests and results for sharing, downloading and storing files. */
#ifndef GN_RPC_API_FILES_H
#define GN_RPC_API_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"

struct gn_api_share {
    const char *path; /* share: absolute path; upload_open: the name to show, never a path */
};
struct gn_api_progress {
    const char *stage; /* "scan", "hash", "skip", "announce" */
    const char *name;  /* of the file at work; "skip": what is left out, and why */
    uint64_t done;     /* bytes */
    uint64_t total;    /* 0 = not known yet */
    uint64_t files;
};
struct gn_api_file {
    struct gn_id root;
    const char *name;
    const char *path;  /* NULL when unknown */
    const char *kind;  /* "file", "folder" */
    const char *state; /* "shared", "complete" (fetched), "fetching", "changed" */
    const char *link;  /* ghost:<root>?... ; NULL when it is not served */
    uint64_t size;
    uint64_t have;   /* verified bytes */
    uint64_t served; /* bytes sent to others; of a folder, also of the files in it */
    bool kept;       /* in the data folder */
    bool pinned;     /* stays when room is made there */
    bool is_public;  /* the DHT knows the content id, so any node can fetch the content */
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
/* Fetched files that are kept in the data folder: those that were not used for the longest time go. */
struct gn_api_clean {
    const char *keep; /* how much may stay: "5GB", not checked yet; NULL: as the limit `fetched` says */
    bool dry_run;     /* only say what would go */
    bool force;       /* also what nobody else has */
};
struct gn_api_cleaned {
    struct gn_api_files removed, only_here; /* root, name and size; only_here: they stay, since nobody else has them */
    bool enough;                            /* what is left has room */
};
struct gn_api_check_files {
    bool repair; /* fetch anew what is damaged */
};
struct gn_api_damaged {
    struct gn_id root;
    const char *path;
};
struct gn_api_checked {
    uint64_t files, bytes; /* that were read */
    uint64_t damaged_files;
    uint64_t repairing; /* transfers that were begun */
    const struct gn_api_damaged *damaged;
    size_t damaged_len;        /* at most 1,000 */
    const uint64_t *transfers; /* the ids of the `repairing` transfers */
};
/* The file or folder that the node finds at a path. */
struct gn_api_path_stat {
    enum gn_err err; /* of stat(2) */
    uint64_t device, inode;
};
struct gn_api_handle {
    uint64_t handle;
};
struct gn_api_chunk {
    uint64_t handle;
    struct gn_slice data; /* unlike other requests: stays valid until the call is finished */
};
struct gn_api_open_file {
    uint64_t handle; /* given back by file_close, always */
    uint64_t size;
    const char *name;
    const char *kind; /* "folder": the bytes are the manifest */
};
struct gn_api_read {
    uint64_t handle;
    uint64_t offset; /* offset + len <= size */
    size_t len;      /* 1..GN_API_READ_MAX */
};
#define GN_API_READ_MAX 262144U

struct gn_api_fetch {
    const char *link; /* ghost:<root>?..., not checked yet */
    const char *path; /* absolute file or folder to write; NULL: keep it in the data folder only */
    bool overwrite;   /* a file that is there already may be replaced */
};
struct gn_api_transfer {
    uint64_t id;
    struct gn_id root;
    const char *name;
    const char *path;  /* where it goes; NULL: data folder */
    const char *state; /* "searching", "fetching", "verifying", "done", "failed", "cancelled" */
    uint64_t size;     /* 0 = not known yet */
    uint64_t have;     /* verified bytes */
    uint64_t rate;     /* bytes per second, lately */
    uint32_t providers;
    uint32_t dropped;   /* providers that lied or stalled */
    enum gn_err err;    /* of a failed one */
    const char *detail; /* why it failed, or what it waits for; NULL: nothing to say */
};
struct gn_api_transfers {
    const struct gn_api_transfer *items;
    size_t len;
};

#endif
