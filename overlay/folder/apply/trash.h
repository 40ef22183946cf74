/* overlay/folder/apply/trash.h - keeps the files that the engine replaced or removed.
 *
 * A program can keep writing to a displaced file, so the trash is checked periodically. A file that has changed returns
 * to the tree. retention.h decides when files are deleted.
 *
 * Ages are measured by a clock of the trash. It follows the wall clock, but a jump or a restart advances it by at most
 * 12 hours, so a wrong date cannot empty the trash.
 */
#ifndef GN_OVERLAY_FOLDER_APPLY_TRASH_H
#define GN_OVERLAY_FOLDER_APPLY_TRASH_H

#include "overlay/folder/index/trashed.h"
#include "overlay/folder/local.h"

struct gn_folder_trash {
    struct gn_folder_local local;
    gn_time_us ticked_at;    /* When the clock last advanced in this run, or 0. */
    gn_time_us recent_due;   /* The time at which the newest files are checked. */
    gn_time_us recent_until; /* The time after which only the hourly sweep checks them. */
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
/* Moves one of the engine's own files to `path`, after creating the missing parents, and requests a scan. */
enum gn_err gn_folder_trash_put_back(struct gn_folder_trash *t, const char *from, const char *path);
/* Creates the missing parents of `path` with their last modes. */
void gn_folder_trash_make_parents(struct gn_folder_trash *t, const char *path);
/* Stores the present time of the trash's clock. */
void gn_folder_trash_tick(struct gn_folder_trash *t);
/* Returns the seconds that a file has spent in the trash. */
uint64_t gn_folder_trash_age(const struct gn_folder_trash *t, const struct gn_folder_trash_entry *e);
/* Returns true if the file is still in the trash with its known content. The file is hashed if its fingerprint has
 * changed, or if `thorough` is true. */
bool gn_folder_trash_verify(struct gn_folder_trash *t, struct gn_folder_trash_entry *e, bool thorough);
/* Deletes a file, unless gn_folder_trash_verify fails. Returns GN_E_CHANGED in that case, or an error of the disk. */
enum gn_err gn_folder_trash_delete(struct gn_folder_trash *t, struct gn_folder_trash_entry *e, bool thorough);
/* Checks the newest files if that is due. */
void gn_folder_trash_step(struct gn_folder_trash *t);
gn_time_us gn_folder_trash_deadline(const struct gn_folder_trash *t);
/* These functions implement gn_folder_engine_restore, gn_folder_engine_trash and gn_folder_engine_empty_trash. */
enum gn_err gn_folder_trash_restore(struct gn_folder_trash *t, const char *path, uint64_t version, uint64_t *count);
uint64_t gn_folder_trash_list(struct gn_folder_trash *t, struct gn_folder_trash_filter filter, size_t max,
                              gn_folder_trashed_fn fn, void *data);
enum gn_err gn_folder_trash_empty(struct gn_folder_trash *t, struct gn_folder_trash_filter filter, uint64_t *count);

#endif
