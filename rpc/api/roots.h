/* rpc/api/roots.h - results for the directories that clients on TCP, such as the dashboard, may use. */
#ifndef GN_RPC_API_ROOTS_H
#define GN_RPC_API_ROOTS_H

#include <stddef.h>
#include <stdint.h>

#define GN_API_ROOTS_MAX 64U       /* Maximum number of roots that are allowed on the Unix socket. */
#define GN_API_DIRECTORY_MAX 2000U /* Maximum number of entries in the listing of a directory. */

struct gn_api_root {
    const char *path;
    const char *source;  /* Either "settings" or "socket". */
    const char *problem; /* Why the root cannot be used, or NULL. */
};
struct gn_api_roots {
    const struct gn_api_root *items;
    size_t len;
    const char *new_folders; /* The directory in which a new synced folder needs no root, or NULL. */
};

struct gn_api_directory_entry {
    const char *name;
    const char *kind; /* Either "file" or "directory". */
    uint64_t size;    /* 0 for a directory. */
};
struct gn_api_directory {
    const struct gn_api_directory_entry *items;
    size_t len;
    bool more; /* The directory has more entries than the listing. */
};

#endif
