/* overlay/folder/index/history.h - records the earlier contents of each path, so that an earlier state can be restored.
 *
 * The history names contents, but does not keep their bytes. All times are seconds since 1970.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_HISTORY_H
#define GN_OVERLAY_FOLDER_INDEX_HISTORY_H

#include "overlay/folder/index/row.h"
#include "overlay/folder/index/store.h"

#define GN_FOLDER_HISTORY_MIN 100000U /* The history keeps this many periods, and one more for each path. */
#define GN_FOLDER_LONG_AGO 1U         /* The time of a change that may have been made at any earlier time. */
#define GN_FOLDER_ANY_PATH "."        /* The path of a period in which the state of the whole folder is unknown. */
#define GN_FOLDER_REPEATED ".."       /* The path of a period whose times the clock has shown twice. */

/* A period in which a path had one content on this disk. */
struct gn_folder_period {
    const char *path;
    struct gn_folder_content content;
    /* From this time until `since`, the state is unknown, because this disk lacked a change or the clocks disagreed.
     * For a directory, that interval ends at `until` instead. */
    uint64_t made_at;
    uint64_t since, until;
};

/* Returns true if an arriving change is dated over a day ahead, and the local clock is not known to be slow. */
bool gn_folder_history_is_misdated(const struct gn_folder_store *s, uint64_t made_at);
/* Starts the history of a new, repaired or upgraded database. Does nothing if the history has started. */
void gn_folder_history_begin(struct gn_folder_store *s);
/* Notes that a change of the row was made at `made_at`. The caller then saves the row. */
void gn_folder_history_expect(struct gn_folder_row *row, uint64_t made_at);
/* Works like gn_folder_history_expect for a change that a scan has just found on this disk. */
void gn_folder_history_expect_own(const struct gn_folder_store *s, struct gn_folder_row *row);
/* Notes a removal of a path that this disk has never had. The path's state is unknown from its first record until then.
 */
void gn_folder_history_miss(struct gn_folder_row *row, uint64_t removed_at);
/* Updates the times of a row that is about to be stored, and records the period that has ended. `goal` is the content
 * that the path should have. */
void gn_folder_history_update(struct gn_folder_store *s, struct gn_folder_row *row,
                              const struct gn_folder_content *goal);
/* Records that the clock was set back from `from` to `to`. */
void gn_folder_history_start_setback(struct gn_folder_store *s, uint64_t from, uint64_t to);
/* Ends a setback of the clock, during which this disk's changes were dated `error_s` too early. */
void gn_folder_history_end_setback(struct gn_folder_store *s, uint64_t error_s);
/* These two functions iterate over the periods that ended after `time`, in the order of their ends. */
struct gn_folder_cursor gn_folder_history_after(const struct gn_folder_store *s, uint64_t time);
bool gn_folder_history_next(struct gn_folder_store *s, struct gn_folder_cursor *c, struct gn_folder_period *out);
/* Deletes the oldest periods until `max` remain, and advances meta.periods_from. */
void gn_folder_history_trim(struct gn_folder_store *s, uint64_t max);

#endif
