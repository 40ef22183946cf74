/* tests/support/folder/swarm.h - several members of a synced folder, each with a real engine on a model disk and
 * database.
 *
 * The space is modelled as one set of batches per member, and a transfer as a copy between two disks.
 */
#ifndef GN_TESTS_SUPPORT_FOLDER_SWARM_H
#define GN_TESTS_SUPPORT_FOLDER_SWARM_H

#include "overlay/folder/engine.h"
#include "overlay/folder/growth.h"
#include "tests/support/folder/model_disk.h"

#define GN_FSWARM_MEMBERS_MAX 5U

struct gn_fswarm;

struct gn_fmember {
    struct gn_fswarm *swarm;
    struct gn_folder_engine *engine; /* NULL while the member is stopped. */
    struct gn_fdisk disk;
    struct gn_fdb db;
    struct gn_buffer space;     /* One byte for each batch of the swarm: not received, present or deleted. */
    struct gn_buffer fetches;   /* The open requests. */
    struct gn_buffer outputs;   /* Batches that the engine has published or retracted in the current step. */
    struct gn_fmodel_hook hook; /* Sees the engine's operations and the writing of staging files. */
    unsigned partition;         /* Members reach each other if this number is equal. */
    unsigned lost_events;       /* Percentage of file system events that are lost. */
    struct gn_slice only;       /* The selection for the next start. */
    char moved_to[64];          /* The last path that the engine has asked to select. */
    bool writable;
    uint8_t takeovers;   /* The number of takeovers before this member's folder. Only members of one folder connect. */
    bool is_successor;   /* See struct gn_folder_config. */
    uint64_t removed_ms; /* See struct gn_folder_config. */
    bool killed; /* The hook sets this to end the member in the middle of a step. All operations fail from then on. */
    bool holds_fetches; /* The open requests are not answered. */
    struct gn_folder_growth growth;
    struct gn_map requested; /* The ids of all paths for which the member has requested content. */
    uint64_t steps, fetched;
};

struct gn_fswarm {
    struct gn_fmember members[GN_FSWARM_MEMBERS_MAX];
    unsigned len;
    gn_time_us now;
    struct gn_rng rng;
    const struct gn_alloc *alloc; /* The engines' allocator. */
    struct gn_buffer batches;     /* Every batch that was ever published. */
    uint64_t published, published_bytes, retracted;
    uint64_t trash_bytes_max;
    uint32_t compact_after;
    bool overstaged; /* A member had more staging files than paths, or two requests shared a staging file. */
    bool spinning;   /* An engine kept working although no time passed. */
};

/* Creates `len` stopped, writable members. Member 0 is the folder's creator. */
void gn_fswarm_init(struct gn_fswarm *s, unsigned len, uint64_t seed);
void gn_fswarm_fini(struct gn_fswarm *s);
/* Returns the node id of a member. */
struct gn_id gn_fmember_id(const struct gn_fmember *m);
/* These two functions do nothing if the member is already running or stopped. A stop is always abrupt. */
void gn_fmember_start(struct gn_fmember *m);
void gn_fmember_stop(struct gn_fmember *m);
/* Restarts a member with its database in the empty space of the folder that follows this many takeovers. */
void gn_fmember_replace_folder(struct gn_fmember *m, uint8_t takeovers);
/* Returns the number of the member's staging files. */
size_t gn_fmember_staged(const struct gn_fmember *m);
/* These functions run the engine's commands. */
enum gn_err gn_fmember_confirm(struct gn_fmember *m, uint64_t *count);
enum gn_err gn_fmember_restore(struct gn_fmember *m, const char *path, uint64_t *count);

/* Advances the time. Each batch and each request is handled with a probability of `percent` whenever something
 * happens, so a low value delays and reorders them. With 100, connected members also finish syncs. */
void gn_fswarm_run(struct gn_fswarm *s, gn_time_us duration, unsigned percent);
/* Makes the spaces of two connected members equal, and reports the sync to both. */
void gn_fswarm_sync(struct gn_fmember *a, struct gn_fmember *b);
/* Makes a member read-only, and drops its batches that member 0 has not received from every space. */
void gn_fswarm_revoke(struct gn_fmember *m);

#endif
