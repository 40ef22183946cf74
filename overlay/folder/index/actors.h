/* overlay/folder/index/actors.h - the known actors of a folder, and the order that they define on stamps.
 *
 * A stamp covers itself, the earlier stamps of its actor, and everything that the actor's `previous` stamp covers. An
 * actor is accepted only after its predecessor, so the order has no cycles, and never changes for known actors.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_ACTORS_H
#define GN_OVERLAY_FOLDER_INDEX_ACTORS_H

#include "base/map.h"
#include "overlay/folder/index/store.h"

#define GN_FOLDER_ACTORS_MAX 262144U /* Further actors stay unknown, so their records are not merged. */

struct gn_folder_actors {
    struct gn_folder_store *store;
    struct gn_map known; /* A copy of GN_FOLDER_T_ACTORS. */
};

void gn_folder_actors_init(struct gn_folder_actors *a, struct gn_folder_store *store, const uint8_t hash_key[16]);
void gn_folder_actors_fini(struct gn_folder_actors *a);
/* Replaces the copy in memory with the database's table. */
void gn_folder_actors_load(struct gn_folder_actors *a);
/* Returns NULL for an unknown actor. The result is valid until an actor is added. */
const struct gn_folder_actor *gn_folder_actors_find(const struct gn_folder_actors *a, uint64_t id);
/* Counts one more batch that introduces `actor`. The actor's predecessor must be known. */
void gn_folder_actors_add(struct gn_folder_actors *a, const struct gn_folder_actor *actor);
/* Counts one batch less, and returns true if no batch introduces the actor now. The actor stays known. */
bool gn_folder_actors_release(struct gn_folder_actors *a, uint64_t id);
/* Returns a known actor that no batch introduces, and otherwise NULL. */
const struct gn_folder_actor *gn_folder_actors_find_orphan(const struct gn_folder_actors *a, uint64_t id);

bool gn_folder_stamp_covers(const struct gn_folder_actors *a, struct gn_folder_stamp later,
                            struct gn_folder_stamp earlier);
bool gn_folder_vector_covers(const struct gn_folder_actors *a, struct gn_folder_vector v, struct gn_folder_stamp stamp);
bool gn_folder_vector_covers_all(const struct gn_folder_actors *a, struct gn_folder_vector v,
                                 struct gn_folder_vector other);
/* These two functions return a vector in scratch memory that covers both arguments. A full vector drops its oldest
 * stamp, which can cause a needless conflict copy but no loss. */
struct gn_folder_vector gn_folder_vector_add(const struct gn_folder_actors *a, struct gn_folder_vector v,
                                             struct gn_folder_stamp stamp);
struct gn_folder_vector gn_folder_vector_add_version(const struct gn_folder_actors *a, struct gn_folder_vector v,
                                                     const struct gn_folder_record *version);

#endif
