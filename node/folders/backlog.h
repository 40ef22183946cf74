/* node/folders/backlog.h - decides when the downloads of one author's files start.
 *
 * Only as many downloads start as the sources deliver promptly. The source of each file is therefore chosen as late as
 * possible, when other members may already have the file. The owner limits the number of entries.
 */
#ifndef GN_NODE_FOLDERS_BACKLOG_H
#define GN_NODE_FOLDERS_BACKLOG_H

#include <stdint.h>

#include "base/heap.h"
#include "base/time.h"

struct gn_folder_backlog {
    struct gn_heap waiting;
    uint64_t seed;
    uint64_t added, added_bytes;
    uint64_t started, started_bytes;
    uint64_t author_window, peer_window; /* The bytes that prompt deliveries have added to the window. */
};

struct gn_folder_backlog_entry {
    struct gn_heap_node node;
    struct gn_folder_backlog *backlog; /* NULL if the entry is not in a backlog. */
    uint64_t order, bytes;
    bool is_started;
    gn_time_us started_at;
};

/* `seed` determines the order of the downloads, and must differ between the members. */
void gn_folder_backlog_init(struct gn_folder_backlog *b, uint64_t seed);
/* Adds a download. An edit of an existing file starts before all new files. */
void gn_folder_backlog_add(struct gn_folder_backlog *b, struct gn_folder_backlog_entry *e, uint64_t bytes,
                           bool is_edit);
/* Returns the next download that may start, or NULL. The entry occupies the window until it is removed. */
struct gn_folder_backlog_entry *gn_folder_backlog_start(struct gn_folder_backlog *b, gn_time_us now);

/* The remaining functions do nothing if the entry is not in a backlog. */

void gn_folder_backlog_remove(struct gn_folder_backlog_entry *e);
/* Reports that the download needs the author, so that the window must fit the author's speed. */
void gn_folder_backlog_use_author(struct gn_folder_backlog_entry *e);
/* Removes a download that a member with the round-trip time `rtt` has delivered or refused, and adapts the window. */
void gn_folder_backlog_finish(struct gn_folder_backlog_entry *e, bool by_author, gn_time_us rtt, gn_time_us now);

#endif
