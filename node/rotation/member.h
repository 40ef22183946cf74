/* node/rotation/member.h - this node's part in a key rotation: it accepts a key, saves it, and restarts.
 *
 * The node takes part in one rotation at a time, which is either a peer's or its own (node/rotation/sender.h). All
 * functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_ROTATION_MEMBER_H
#define GN_NODE_ROTATION_MEMBER_H

#include "base/log.h"
#include "node/loop/loop.h"
#include "node/rotation/key_history.h"

#define GN_ROTATION_SAVE_TIMEOUT GN_SECONDS(15) /* How long a sender waits for the confirmations. */

struct gn_links;
struct gn_names;
struct gn_rotation_member;
struct gn_spaces;

struct gn_rotation_member_config {
    uv_loop_t *loop;
    struct gn_links *links;
    const struct gn_names *names;
    const struct gn_spaces *spaces; /* May be NULL. */
    const struct gn_log *log;
    struct gn_id self;
    struct gn_key_home home; /* The strings are copied. */
    /* Restarts the node, and is called every 30 s until the member is closed. NULL if the node cannot restart. */
    void (*restart)(void *owner);
    /* Returns true if `peer` owns the space that the setting `rotation-space` names. Such a peer needs no name. */
    bool (*is_fleet_owner)(void *owner, const struct gn_id *peer);
    void *owner;
};

/* Starts to accept rotations. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_rotation_member_new(struct gn_rotation_member **out,
                                                 const struct gn_rotation_member_config *config);
/* Ends a peer's rotation. The event loop frees `m` later. `m` may be NULL. */
void gn_rotation_member_close(struct gn_rotation_member *m);
/* Returns true if a new key is saved, but the node still uses the old key. */
bool gn_rotation_member_awaits_restart(const struct gn_rotation_member *m);

/* Checks that this node can start a rotation that removes `removed`. With `reserves`, refuses the rotations of peers
 * until gn_rotation_member_release. Returns GN_E_IN_USE if another rotation is running, or a file error. */
GN_MUST_CHECK enum gn_err gn_rotation_member_begin(struct gn_rotation_member *m, char why[GN_WHY_MAX],
                                                   const struct gn_key_set *removed, bool reserves);
/* Records durably that the devices `removed` may no longer rotate or receive the key. Fails like
 * gn_rotation_member_begin. */
GN_MUST_CHECK enum gn_err gn_rotation_member_distrust(struct gn_rotation_member *m, char why[GN_WHY_MAX],
                                                      const struct gn_key_set *removed);
/* Saves the key of the reserved rotation, as gn_key_history_commit does. */
GN_MUST_CHECK enum gn_err gn_rotation_member_commit(struct gn_rotation_member *m, char path[PATH_MAX],
                                                    char why[GN_WHY_MAX], const struct gn_id *key);
/* Ends the reserved rotation. Returns true if the node is going to restart with a new key. */
bool gn_rotation_member_release(struct gn_rotation_member *m);

#endif
