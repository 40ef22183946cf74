/* overlay/folder/publish/author.h - turns changes on this disk into bases and records.
 *
 * A read-only member changes only its bases. Each function saves the row that it is given.
 */
#ifndef GN_OVERLAY_FOLDER_PUBLISH_AUTHOR_H
#define GN_OVERLAY_FOLDER_PUBLISH_AUTHOR_H

#include "overlay/folder/publish/groups.h"

struct gn_folder_author {
    struct gn_folder_groups *groups;
    struct gn_id member;
    bool writable;
    bool inherits_files;  /* A join is scanning the files of another folder, which rank by their dates. */
    uint64_t actor;       /* This run's actor, or 0 until the run needs a stamp. */
    struct gn_map dirs;   /* Ids of the directories that the unsent records already account for. */
    uint64_t dirs_serial; /* `dirs` is valid while the unsent record with this serial number exists. */
};

void gn_folder_author_init(struct gn_folder_author *a, struct gn_folder_groups *groups, const struct gn_id *member,
                           bool writable);
/* Frees the memory. The object can be used again, and then starts a new actor. */
void gn_folder_author_reset(struct gn_folder_author *a);
/* Records that the path now has `content`. The caller has set the base's fingerprint. */
void gn_folder_author_change(struct gn_folder_author *a, struct gn_folder_row *row,
                             const struct gn_folder_content *content, struct gn_slice target);
/* Records that the path's base has left the disk. */
void gn_folder_author_remove(struct gn_folder_author *a, struct gn_folder_row *row);
/* Publishes a removed directory again if this member is the author of one of its live children. */
void gn_folder_author_keep_dir(struct gn_folder_author *a, struct gn_folder_row *row);
/* Records that a file on this disk counts as an existing version. This disk may have the only copy of that file. */
void gn_folder_author_adopt(struct gn_folder_author *a);
/* Sends the versions of the undelivered files again, so that the removals of this step wait for those files. */
void gn_folder_author_repeat_undelivered(struct gn_folder_author *a);
/* Returns true if this database has published the row's file after meta.delivered. */
bool gn_folder_author_is_undelivered(const struct gn_folder_author *a, const struct gn_folder_row *row);

#endif
