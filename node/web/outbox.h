/* node/web/outbox.h - the files that `send --web` offers, and the record of which ones have been sent.
 *
 * The list is fixed when the command starts. A file that changes afterwards is never sent.
 */
#ifndef GN_NODE_WEB_OUTBOX_H
#define GN_NODE_WEB_OUTBOX_H

#include <limits.h>
#include <sys/stat.h>

#include "node/web/names.h"
#include "node/web/zip.h"

#define GN_WEB_ITEMS_MAX 1000U
#define GN_WEB_ENTRIES_MAX 1000000U
#define GN_WEB_RANGES_MAX 32U
#define GN_WEB_FULL_PATH_MAX (2U * PATH_MAX)

/* The ranges of a download that have been sent. A further range is forgotten if it touches none of a full list. */
struct gn_web_ranges {
    struct {
        uint64_t first, end;
    } items[GN_WEB_RANGES_MAX];
    size_t len;
};

/* A file or an empty folder. */
struct gn_web_entry {
    struct gn_zip_member member; /* The name starts with the item's name. `crc` covers the first `crc_len` bytes. */
    uint64_t crc_len;
    uint64_t version;           /* A hash of the file's inode, size and times. */
    struct gn_web_ranges *sent; /* NULL unless a download of this file alone is incomplete. */
    char *path;                 /* The path below the item's root. The allocation also holds member.name. */
    uint32_t item;
    bool is_sent;
    bool has_failed; /* The file has changed or cannot be read. */
};

/* A path from the command line, or all of them together. Its entries are consecutive. */
struct gn_web_item {
    char *root;                       /* The canonical path. NULL for the item that represents all paths. */
    char *name;                       /* The name that the visitor sees. */
    char given_name[GN_WEB_NAME_MAX]; /* The name before its conversion. */
    size_t first, len;
    size_t files;
    bool has_failed; /* One of the entries has failed, so the archive cannot be sent. */
    uint64_t size;   /* The total size of the files. */
    bool is_folder;
    /* The positions in the archive of each entry's header, of each directory entry, of the end record and of the end.
     * NULL if the item is a single file. */
    uint64_t *offsets;
    struct gn_web_ranges sent;
};

/* A zeroed struct is empty. */
struct gn_web_outbox {
    struct gn_web_entry *entries;
    size_t len, sent_len, failed_len;
    size_t files_sent;         /* The part of `sent_len` that is not folders. */
    struct gn_web_item *items; /* items[0] represents all paths, and the paths follow. */
    size_t items_len;
};

/* A download, which is either one file or the archive of an item. The other pointer is NULL. */
struct gn_web_resource {
    struct gn_web_entry *file;
    struct gn_web_item *archive;
};

uint64_t gn_web_outbox_version(const struct stat *st);
/* Writes the path of an entry below `root`. */
void gn_web_outbox_join(char out[GN_WEB_FULL_PATH_MAX], const char *root, const char *path);
/* Computes item->offsets, after all entries have been added. The only error is GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_web_outbox_lay_out(const struct gn_web_outbox *o, struct gn_web_item *item);
void gn_web_outbox_fini(struct gn_web_outbox *o);

uint64_t gn_web_outbox_length(struct gn_web_resource r);
/* Opens the file of `e`. Returns GN_E_CHANGED if the file was changed, replaced or deleted, or a system error. */
GN_MUST_CHECK enum gn_err gn_web_outbox_open(const struct gn_web_outbox *o, int *fd, const struct gn_web_entry *e);
/* Returns GN_E_CHANGED if the open file of `e` has changed. */
GN_MUST_CHECK enum gn_err gn_web_outbox_check(const struct gn_web_entry *e, int fd);
/* Marks `e`, and the archives that contain it, as failed. Returns false if `e` had failed before. */
bool gn_web_outbox_fail(struct gn_web_outbox *o, struct gn_web_entry *e);
/* Returns true if every file has been sent. Only an archive can carry an empty folder, so such folders are awaited only
 * if there is nothing else to send. */
bool gn_web_outbox_is_sent(const struct gn_web_outbox *o);
/* Forgets the recorded ranges between `first` and `end`, because the visitor is requesting them again. */
void gn_web_outbox_forget(struct gn_web_resource r, uint64_t first, uint64_t end);
/* Records that the bytes from `first` to `end` have been sent. Returns true if the download is now complete. */
bool gn_web_outbox_record(struct gn_web_outbox *o, struct gn_web_resource r, uint64_t first, uint64_t end);

#endif
