/* overlay/folder/trash.h - keeps the files that the engine replaced or removed.
 *
 * A file stays for 30 days. While the trash exceeds its size limit, a file stays for one day. A program can keep
 * writing to a displaced file, so the trash is checked periodically, and each file is hashed before it is deleted. A
 * file that has changed returns to the tree.
 */
#ifndef GN_OVERLAY_FOLDER_TRASH_H
#define GN_OVERLAY_FOLDER_TRASH_H

#include "overlay/folder/local.h"

struct gn_folder_trash {
    struct gn_folder_local local;
    uint64_t bytes_max;
    gn_time_us recent_due;   /* The time at which the newest files are checked. */
    gn_time_us recent_until; /* The time after which only the hourly sweep checks them. */
    gn_time_us sweep_due;
    uint64_t sweep_next; /* The serial number at which the sweep continues. */
};

/* Returns the path in the trash for the file `path` with a serial number. The result is in scratch memory. */
const char *gn_folder_trash_slot(struct gn_folder_store *s, uint64_t serial, const char *path);
/* Registers the file that was moved from the row's path to its slot. The file is expected to match the row's base. */
void gn_folder_trash_add(struct gn_folder_trash *t, uint64_t serial, const struct gn_folder_row *row, bool removed);

/* Reserves a recently removed file with `content`, so that it can be moved instead of copied. Sets `*serial` and
 * returns the file's slot, or returns NULL. The caller ends the reservation with gn_folder_trash_finish_take.
 * `replaces` means that the file will get the permissions of another file. */
const char *gn_folder_trash_take(struct gn_folder_trash *t, uint64_t *serial, struct gn_folder_stat *st,
                                 const struct gn_folder_content *content, bool replaces);
void gn_folder_trash_finish_take(struct gn_folder_trash *t, uint64_t serial, bool taken);

/* Registers the files in the trash that the database does not know, as after the loss of the database. */
void gn_folder_trash_recover(struct gn_folder_trash *t);
/* Runs the checks and the expiry that are due. */
void gn_folder_trash_step(struct gn_folder_trash *t);
gn_time_us gn_folder_trash_deadline(const struct gn_folder_trash *t);
/* These two functions implement gn_folder_engine_restore and gn_folder_engine_trash. */
enum gn_err gn_folder_trash_restore(struct gn_folder_trash *t, const char *path, uint64_t *count);
void gn_folder_trash_list(struct gn_folder_store *s, size_t max, gn_folder_trashed_fn fn, void *data);

#endif
