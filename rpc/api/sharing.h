/* rpc/api/sharing.h - further options for sharing and fetching. This header is not installed, so its structs can
 * grow. */
#ifndef GN_RPC_API_SHARING_H
#define GN_RPC_API_SHARING_H

#include "rpc/api/files.h"

/* The treatment of the symbolic links inside a shared folder. */
enum gn_api_symlinks { GN_API_SYMLINKS_SKIP, GN_API_SYMLINKS_KEEP, GN_API_SYMLINKS_FOLLOW };

struct gn_api_share_with {
    struct gn_api_share_to share; /* The share is unrestricted if `to` is NULL. */
    enum gn_api_symlinks symlinks;
};
struct gn_api_shared {
    struct gn_api_file file; /* This field is first, so the struct is also a valid result of `share`. */
    uint64_t skipped;        /* Number of entries that the share leaves out. */
    const char *warning;     /* A message for the user, which may be NULL or empty. */
};

struct gn_api_fetch_with {
    struct gn_api_fetch_part part;
    const char *reuse; /* The absolute path of a folder that may have older versions of the files, or NULL. */
    bool prunes;       /* After the download, delete the entries of the target that the folder does not list. */
    /* The call continues as a call of `transfer_watch`. Cancelling it stops the transfer, and so does a restart. */
    bool is_attached;
};

#endif
