/* cli/code/contents.h - the entries of one item of an offer, which are read from the temporary node. */
#ifndef GN_CLI_CODE_CONTENTS_H
#define GN_CLI_CODE_CONTENTS_H

#include "cli/code/temp_node.h"
#include "overlay/files/link.h"

#define GN_CONTENTS_PATH_MAX (PATH_MAX + GN_NAME_COMPONENT_MAX + GN_NAME_PATH_MAX + 3U)
#define GN_CONTENTS_NO_TIME INT64_MIN

/* A file, an empty folder or a symbolic link. */
struct gn_contents_entry {
    char *path;      /* The path in the manifest's encoding, or an empty string if the item is a single file. */
    struct gn_id id; /* All zeros for a folder. See gn_contents_link_id for a link. */
    uint64_t size;
    int64_t time_ns; /* The modification time since 1970, or GN_CONTENTS_NO_TIME. */
    bool is_folder, is_executable, is_link;
};

/* A zeroed struct has not been loaded. The struct must stay in place until the node has been closed. */
struct gn_contents {
    struct gn_contents_entry *entries;
    size_t len;
    bool is_loaded;
    /* The state of the running call. */
    struct gn_api_call call;
    bool is_waiting;
    enum gn_err err;
    uint64_t transfer, next;
};

/* Loads the entries of `item` in manifest order, unless they are loaded. If the link names a peer, a folder's manifest
 * is first fetched from that peer. Returns an exit code. */
int gn_contents_load(struct gn_contents *l, struct gn_temp_node *t, const struct gn_file_link *item);
/* Returns an id for a symbolic link with this target. No file has the same id. */
struct gn_id gn_contents_link_id(struct gn_slice target);
/* Writes the path of the entry `coded` of an item that is stored at `root`. */
void gn_contents_path(char out[GN_CONTENTS_PATH_MAX], const char *root, const char *coded);
void gn_contents_fini(struct gn_contents *l);

#endif
