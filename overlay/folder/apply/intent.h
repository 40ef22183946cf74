/* overlay/folder/apply/intent.h - changes the disk in a way that survives a crash at any moment.
 *
 * An intent describes one change, and is committed before the change starts. Afterwards, the positions of the files
 * show how far the change got, and the base is updated to match. The same code settles the intents after a crash, so
 * the scanner never mistakes the engine's own change for a user's edit.
 */
#ifndef GN_OVERLAY_FOLDER_APPLY_INTENT_H
#define GN_OVERLAY_FOLDER_APPLY_INTENT_H

#include "overlay/folder/apply/trash.h"
#include "overlay/folder/apply/wants.h"
#include "overlay/folder/index/plan.h"

struct gn_folder_intent {
    enum gn_folder_action action; /* GN_FOLDER_DO_INSTALL, GN_FOLDER_DO_REMOVE or GN_FOLDER_DO_SET_ATTRIBUTES. */
    const char *path;
    struct gn_folder_content goal;
    struct gn_folder_vector vector; /* The base's vector after the change. */
    const char *source; /* The finished file or link, or the moved directory, that will be renamed to `path`, or "". */
    struct gn_folder_stat source_stat;
    bool source_is_staged;  /* The source is a staging file, which stays useful if the change fails. */
    uint64_t source_serial; /* The serial number of a source in the trash, or 0. */
    uint64_t trash_serial;  /* The serial number for the displaced file. */
};

struct gn_folder_intents {
    struct gn_folder_local local;
    struct gn_folder_trash *trash;
    struct gn_folder_wants *wants;
    unsigned failed_recoveries;
    struct gn_buffer order; /* The paths of the stored intents, as consecutive strings. */
};

/* Returns true if the disk matches the row's base. Otherwise the path waits for a scan, or is reported as failed. */
bool gn_folder_intents_check_disk(struct gn_folder_intents *in, const struct gn_folder_row *row);
/* Returns true if the row's file may lose its name. A file that a program has open for writing may not, because the
 * program would continue to write to the displaced file. That path is reported as failed. A log also waits while its
 * database is open or unscanned. */
bool gn_folder_intents_check_closed(struct gn_folder_intents *in, const struct gn_folder_row *row);
/* Returns the facts for the conflict name of the row's file, which depend only on its version. */
struct gn_folder_conflict gn_folder_intents_conflict(const struct gn_folder_intents *in,
                                                     const struct gn_folder_row *row);
/* Reports that `path` could not be changed. The engine tries again later. */
void gn_folder_intents_fail(struct gn_folder_intents *in, const char *path, enum gn_err err);

/* Stores an intent. A path has at most one. */
void gn_folder_intents_add(struct gn_folder_intents *in, const struct gn_folder_intent *intent);
/* Carries out the stored intents, which the caller must have committed. */
void gn_folder_intents_run(struct gn_folder_intents *in);
/* Settles the intents that an interrupted step has left behind. */
void gn_folder_intents_recover(struct gn_folder_intents *in);

#endif
