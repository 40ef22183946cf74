/* overlay/folder/publish/groups.h - keeps the batches of a folder, merges complete groups, and sends own records.
 *
 * A group is merged into the index when all of its batches are present and all of its actors are known. If the batches
 * of a record leave the space while the record is still needed, a writer publishes it again, and a reader drops it.
 */
#ifndef GN_OVERLAY_FOLDER_PUBLISH_GROUPS_H
#define GN_OVERLAY_FOLDER_PUBLISH_GROUPS_H

#include "base/rng.h"
#include "overlay/folder/engine.h"
#include "overlay/folder/index/index.h"

struct gn_folder_groups {
    struct gn_folder_index *index;
    struct gn_rng *rng;
    struct gn_map incomplete; /* Ids of up to 1024 recent groups that cannot be merged yet. */
    uint64_t output_serial;   /* The last entry of the outbox that was output in this run. */
    uint32_t unacked;
    uint64_t compact_next;       /* The group at which a compaction continues. */
    uint64_t cancelled_removals; /* See struct gn_folder_status. */
    bool needs_scan;       /* A takeover has left bases that the scanner must publish. The engine clears this flag. */
    bool follows_takeover; /* True from a takeover until the groups that the new space lacks are repaired. */
};

void gn_folder_groups_init(struct gn_folder_groups *g, struct gn_folder_index *index, struct gn_rng *rng);
/* Frees the memory, and forgets which batches were output. The object can be used again. */
void gn_folder_groups_reset(struct gn_folder_groups *g);

/* ---- Batches in the space ---- */

/* See gn_folder_engine_add_batch. */
struct gn_folder_origin {
    gn_wall_s published_at;
    uint64_t writer;
};

/* Stores a batch that gn_folder_batch_check has accepted. */
void gn_folder_groups_add(struct gn_folder_groups *g, const struct gn_id *key, struct gn_slice bytes,
                          struct gn_folder_origin origin);
void gn_folder_groups_remove(struct gn_folder_groups *g, const struct gn_id *key, bool is_revoked);
/* Removes every acknowledged batch whose key is not in `sorted_keys`, which is an array of struct gn_id. */
void gn_folder_groups_retain(struct gn_folder_groups *g, struct gn_slice sorted_keys);
/* Merges some of the complete groups. The work is done when GN_FOLDER_T_READY is empty. */
void gn_folder_groups_merge(struct gn_folder_groups *g);

/* ---- Own records ---- */

/* Adds `record` to the row in memory, and to the unsent records. The caller saves the row. */
void gn_folder_groups_send(struct gn_folder_groups *g, struct gn_folder_row *row,
                           const struct gn_folder_record *record);
/* Makes the actor known, and puts its introduction into the outbox. */
void gn_folder_groups_introduce(struct gn_folder_groups *g, const struct gn_folder_actor *actor);
/* Introduces the actors whose batches this member has dropped while it was read-only. Its next records may mention
 * those actors, and no other member could merge such a record. */
void gn_folder_groups_introduce_orphans(struct gn_folder_groups *g);
/* Puts the batches of all complete groups into the outbox, whoever has written them. A takeover omits the groups with
 * unfinished downloads, and the next repair sends their other records. A takeover also cancels the waiting removals. */
void gn_folder_groups_republish(struct gn_folder_groups *g);
/* Turns the unsent records into one group in the outbox. */
void gn_folder_groups_seal(struct gn_folder_groups *g);
/* Outputs committed batches of the outbox, up to GN_FOLDER_UNACKED_MAX. */
void gn_folder_groups_output(struct gn_folder_groups *g, const struct gn_folder_output *output);
bool gn_folder_groups_has_output(const struct gn_folder_groups *g);
void gn_folder_groups_acknowledge(struct gn_folder_groups *g, const struct gn_id *key);
/* Calls `fn` for each path that this database has removed after meta.delivered, and that is still removed. */
void gn_folder_groups_list_removals(struct gn_folder_groups *g, gn_folder_deletion_fn fn, void *data);

/* ---- Maintenance. The first two functions do a bounded amount of work, and return true when they are done. ---- */

/* Drops the broken groups. Records that no other batch contains are sent again if `writable` is true. Otherwise, and
 * after a revocation, they are dropped, which reads all batches in one step. */
bool gn_folder_groups_repair(struct gn_folder_groups *g, bool writable);
/* Retires this node's groups of which at least half is obsolete, and sends their other records again. */
bool gn_folder_groups_compact(struct gn_folder_groups *g);
/* Reviews a readmitted member's records that the space lacks. They are undone if another member has changed their path
 * since `removed_at`, and are otherwise sent again with rank 0. Call gn_folder_groups_repair next. */
void gn_folder_groups_readmit(struct gn_folder_groups *g, gn_wall_s removed_at);
/* Asks the owner to delete the batches of retired groups, unless their replacements are unacknowledged. */
void gn_folder_groups_retract(struct gn_folder_groups *g, const struct gn_folder_output *output);

#endif
