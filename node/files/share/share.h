/* node/files/share/share.h - a request to the file service to share a path or an upload. */
#ifndef GN_NODE_FILES_SHARE_SHARE_H
#define GN_NODE_FILES_SHARE_SHARE_H

#include <stddef.h>

#include "base/id.h"
#include "node/files/share/exclude.h"
#include "rpc/api/files.h"

struct gn_files_share {
    const char *path;     /* The absolute path to share, or the display name of an upload. */
    bool bundle;          /* The upload is a bundle (overlay/files/bundle.h), and not the content of one file. */
    bool restricted;      /* The content is not announced, and is served only to the peers in `to`. */
    bool limited;         /* The client has a limited token, which may neither see nor rename other shares. */
    bool omits_sensitive; /* A folder's sensitive entries (node/files/sensitive.h) are omitted, unless `since` has them.
                           */
    bool dry_run;         /* See struct gn_api_share_request. */
    /* The caller cannot report omissions, so the node warns of them, and a link to an omitted entry is an error. */
    bool has_silent_caller;
    uint32_t umask; /* The sharer's umask, which gn_os_walk_access applies. */
    enum gn_api_symlinks symlinks;
    const struct gn_id *to;
    size_t to_len; /* At most GN_API_SHARE_PEERS_MAX. */
    /* The canonical path of a folder to leave out in place of the node's data folder, or NULL. The string must stay
     * valid until the call has finished. */
    const char *never;
    struct gn_slice since; /* The unvalidated link of an older version to share a patch from, or an empty slice. */
    struct gn_files_exclude *exclude; /* The entries to omit, or NULL. The share holds its own reference. */
    struct gn_slice exclude_base;     /* The typed path of a bundle's folder, under which its patterns also match. */
    struct gn_slice exclude_own;      /* The unvalidated lines of a bundle's patterns for gn_files_exclude_set_own. */
};

#endif
