/* overlay/folder/index/removals.h - makes each removal wait for the earlier downloads from the same writer.
 *
 * A removal has no stamp, so GN_FOLDER_T_ARRIVALS lists each writer's downloads and removals in the order of their
 * arrival. Groups that are merged together count as simultaneous, and their downloads sort first. Finished entries are
 * dropped whenever the list has doubled, so its length is proportional to the number of unfinished paths.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_REMOVALS_H
#define GN_OVERLAY_FOLDER_INDEX_REMOVALS_H

#include "overlay/folder/index/index.h"

/* Lists a record that was just merged into the row, if that record causes a download or a removal. */
void gn_folder_removals_track(struct gn_folder_index *x, const struct gn_folder_row *row,
                              const struct gn_folder_record *record, uint64_t writer);
/* Returns the serial number that dates the arrival of the path's waiting removal, or 0 if no removal waits. */
uint64_t gn_folder_removals_arrival(struct gn_folder_index *x, const char *path);
/* Queues the removals that no download precedes any longer, and returns true if there were any. The caller's function
 * reports whether a path that lacks its content can still expect a download. */
bool gn_folder_removals_advance(struct gn_folder_index *x, bool (*expects)(void *data, const char *path), void *data);
/* Ends all waits if the waiting files have at least this many bytes. */
void gn_folder_removals_make_room(struct gn_folder_index *x, uint64_t bytes);
/* Keeps the waiting files, which the next full scan publishes again. A directory stays only if it has such a file. */
void gn_folder_removals_cancel(struct gn_folder_index *x);

#endif
