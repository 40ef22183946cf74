/* overlay/folder/index/trashed.h - stores the entries that describe the files in the trash. */
#ifndef GN_OVERLAY_FOLDER_INDEX_TRASHED_H
#define GN_OVERLAY_FOLDER_INDEX_TRASHED_H

#include "base/time.h"
#include "overlay/folder/index/store.h"

/* The strings of a loaded entry are in scratch memory. */
struct gn_folder_trash_entry {
    uint64_t serial;
    gn_wall_s trashed_at;
    uint64_t aged_from; /* The time of the trash's own clock at `trashed_at`. */
    gn_wall_s since;    /* When the content had arrived at the path, or 0 if that is unknown. */
    bool removed;       /* The file was removed, and not replaced. */
    bool damaged;       /* The file was damaged in the tree. Its content is unknown. */
    bool doubtful;      /* The damage may be an edit, so the file becomes a conflict copy. This is not stored. */
    bool linked;        /* The file has other hard links, so a change of its bytes is not an edit of this path. */
    bool is_inherited;  /* The entry was written in format 1, which promised to keep every version. */
    bool is_own;        /* This member has written the version. */
    struct gn_folder_content content; /* The kind is GN_FOLDER_ABSENT if the content is unknown. */
    struct gn_folder_stat stat;       /* The fingerprint in the trash at which the content is known to be right. */
    const char *path;
    const char *slot;
};

bool gn_folder_trashed_load(struct gn_folder_store *s, struct gn_folder_trash_entry *e, uint64_t serial);
/* These two functions iterate over the entries, oldest first, starting at `serial`. */
struct gn_folder_cursor gn_folder_trashed_from(const struct gn_folder_store *s, uint64_t serial);
bool gn_folder_trashed_next(struct gn_folder_store *s, struct gn_folder_cursor *c, struct gn_folder_trash_entry *e);
/* These two functions return the prefix of keys that end with UINT64_MAX minus a serial number, so that the newest
 * entry is first. The keys name the entries with this content, or the replaced versions of this path. */
struct gn_folder_key gn_folder_trashed_roots(const struct gn_folder_content *content);
struct gn_folder_key gn_folder_trashed_versions(const char *path);
/* Loads the next entry of a cursor over one of those prefixes. */
bool gn_folder_trashed_next_older(struct gn_folder_store *s, struct gn_folder_cursor *c,
                                  struct gn_folder_trash_entry *e);
/* Adds a replaced file to the versions of its path, unless it is among them. */
void gn_folder_trashed_add_version(struct gn_folder_store *s, const struct gn_folder_trash_entry *e);
/* These two functions record and load the file that was last removed from a path. */
void gn_folder_trashed_set_last_removed(struct gn_folder_store *s, const struct gn_folder_trash_entry *e);
bool gn_folder_trashed_load_last_removed(struct gn_folder_store *s, struct gn_folder_trash_entry *e, const char *path);
/* Decides whether the file is a source of its content. */
void gn_folder_trashed_set_findable(struct gn_folder_store *s, const struct gn_folder_trash_entry *e, bool findable);
void gn_folder_trashed_save(struct gn_folder_store *s, const struct gn_folder_trash_entry *e);
void gn_folder_trashed_drop(struct gn_folder_store *s, const struct gn_folder_trash_entry *e);

#endif
