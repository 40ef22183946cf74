/* overlay/folder/index/plan.h - decides how one path on the disk must change. The decision depends only on the path's
 * row.
 *
 * The planner assumes that the disk matches the base. The applier verifies that, and requests a scan otherwise.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_PLAN_H
#define GN_OVERLAY_FOLDER_INDEX_PLAN_H

#include "overlay/folder/index/actors.h"
#include "overlay/folder/index/row.h"

/* The values are stored in intents. */
enum gn_folder_action {
    GN_FOLDER_DO_NOTHING,
    GN_FOLDER_DO_INSTALL,        /* Create the goal, or replace the file or link that is on the disk. */
    GN_FOLDER_DO_REMOVE,         /* Move the file or link to the trash, or remove the empty directory. */
    GN_FOLDER_DO_SET_ATTRIBUTES, /* Change the mode or the mtime. */
    GN_FOLDER_DO_ADOPT,          /* Record in the base that the disk already holds some versions. */
    GN_FOLDER_DO_MOVE_ASIDE,     /* Give the conflict name to the file or link that is on the disk. */
    GN_FOLDER_DO_KEEP_DIR,       /* The directory has live children but no live version. It may need a new version. */
    GN_FOLDER_DO_REVIVE,         /* The path is missing, but another member has changed it. */
};

struct gn_folder_plan {
    enum gn_folder_action action;
    struct gn_folder_content goal;         /* The content that the path should have. */
    const struct gn_folder_record *winner; /* The live version that provides `goal`, or NULL. */
    const struct gn_folder_record *held;   /* The best live version with the base's content, or NULL. */
};

struct gn_folder_plan gn_folder_plan_path(const struct gn_folder_actors *actors, const struct gn_folder_row *row);
/* Returns true if the plan installs a file that is not empty. */
bool gn_folder_plan_needs_content(const struct gn_folder_plan *plan);
/* Returns true if the path is still on this disk, although all of its versions were removed. */
bool gn_folder_plan_is_removed(const struct gn_folder_plan *plan, const struct gn_folder_row *row);
/* Returns the live version with the highest rank and stamp among those that have `content`, or NULL. */
const struct gn_folder_record *gn_folder_plan_find(const struct gn_folder_row *row,
                                                   const struct gn_folder_content *content);
/* Returns the base's vector, extended by all live versions that have `content`. */
struct gn_folder_vector gn_folder_plan_vector(const struct gn_folder_actors *actors, const struct gn_folder_row *row,
                                              const struct gn_folder_content *content);
/* Returns true if `v` covers a live version of the row. */
bool gn_folder_plan_covers_live(const struct gn_folder_actors *actors, const struct gn_folder_row *row,
                                struct gn_folder_vector v);
/* Returns true if the row's records contain or replace every version in `v`. */
bool gn_folder_plan_knows(const struct gn_folder_actors *actors, const struct gn_folder_row *row,
                          struct gn_folder_vector v);

/* Returns the mode that a path with the synced `mode` gets on this disk. A path that is private or protected only on
 * this machine stays so. */
uint8_t gn_folder_plan_local_mode(const struct gn_folder_base *base, uint8_t mode);

#endif
