/* overlay/folder/index/removals.h - makes each removal wait for the related downloads from the same writer.
 *
 * A removal has no stamp, so GN_FOLDER_T_ARRIVALS lists each writer's downloads and removals in the order of their
 * arrival. Groups that are merged together count as simultaneous, and their downloads sort first. Finished entries are
 * dropped whenever the list has doubled, so its length is proportional to the number of unfinished paths.
 *
 * A removal waits for the preceding downloads that were published within 12 s of it, or that have the same grandparent
 * directory. A path without a grandparent uses its parent.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_REMOVALS_H
#define GN_OVERLAY_FOLDER_INDEX_REMOVALS_H

#include "overlay/folder/index/index.h"

/* A summary of the lists, with which a step reads only their first and their new entries. A complete pass rebuilds the
 * summary when the summary has outgrown the lists, or when a download has ended for which a removal waits. */
struct gn_folder_removals {
    struct gn_folder_index *index;
    /* Reports whether a path that lacks its content can still expect a download. */
    bool (*expects)(void *data, const char *path);
    void *data;
    struct gn_map latest;   /* Maps each second and directory of a writer to the key of its latest download. */
    struct gn_map blockers; /* The keys of the downloads for which removals wait. */
    uint64_t examined;      /* The summary includes the entries that have arrived up to this serial number. */
    uint64_t kept;          /* The number of entries after the last complete pass. */
    gn_time_us rests_until;
    bool needs_pass;  /* Some waits may have ended. */
    bool needs_check; /* A step during the pause has not checked the blockers. */
};

void gn_folder_removals_init(struct gn_folder_removals *r, struct gn_folder_index *x, const uint8_t hash_key[16],
                             bool (*expects)(void *data, const char *path), void *data);
/* Frees the summary, which is necessary after a failed transaction. The object can be used again. */
void gn_folder_removals_reset(struct gn_folder_removals *r);
/* Queues the removals that need not wait any longer, and returns true if there were any. */
bool gn_folder_removals_advance(struct gn_folder_removals *r, gn_time_us now);
gn_time_us gn_folder_removals_deadline(const struct gn_folder_removals *r);

/* Lists a record that was just merged into the row, if that record causes a download or a removal. The removal of an
 * empty file whose name ends in ".lock" is not listed. `published_at` is 0 if the time is unknown. */
void gn_folder_removals_track(struct gn_folder_index *x, const struct gn_folder_row *row,
                              const struct gn_folder_record *record, uint64_t writer, gn_wall_s published_at);
/* Returns the serial number that dates the arrival of the path's waiting removal, or 0 if no removal waits. */
uint64_t gn_folder_removals_arrival(struct gn_folder_index *x, const char *path);
/* Ends all waits if the waiting files have at least this many bytes. */
void gn_folder_removals_make_room(struct gn_folder_index *x, uint64_t bytes);
/* Keeps the waiting files and links, which the next full scan publishes again, and returns their number. A directory
 * stays only if it has such a file. */
uint64_t gn_folder_removals_cancel(struct gn_folder_index *x);

#endif
