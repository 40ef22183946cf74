/* node/spaces/locks/lock_driver.h - connects the state machines of locks to the channel, the replica and the disk.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_LOCKS_LOCK_DRIVER_H
#define GN_NODE_SPACES_LOCKS_LOCK_DRIVER_H

#include "node/spaces/replica/repair.h"
#include "node/spaces/turns/channel.h"
#include "node/spaces/write/writes.h"
#include "overlay/locks/machine.h"

#define GN_LOCK_MARK "started by ghostnet kv lock --once" /* The value of a job's key. */

struct gn_lock_driver;

/* The modules of the space, which are all borrowed. */
struct gn_lock_parts {
    const struct gn_spaces_env *env;
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_channel *channel;
    struct gn_writes_space *writes;
    const struct gn_repair *repair;
    const char *folder; /* The folder of the store. */
};

/* Loads the voter's file. `report` must take the holder's events and the end of a change, and return true if there
 * were any. Returns NULL if there is no memory. */
struct gn_lock_driver *gn_lock_driver_new(const struct gn_lock_parts *parts, bool (*report)(void *owner), void *owner);
/* Sends the last messages, and stops. A node that leaves the space deletes its file, and any other saves its grants. */
void gn_lock_driver_close(struct gn_lock_driver *d, bool is_leaving);
void gn_lock_driver_free(struct gn_lock_driver *d); /* `d` may be NULL. */

/* Returns the machine, which then knows the voters that the replica names. */
struct gn_lock_machine *gn_lock_driver_machine(struct gn_lock_driver *d);
const struct gn_lock_env *gn_lock_driver_env(const struct gn_lock_driver *d);
struct gn_lock_time gn_lock_driver_time(void);
/* Does all work that is due. Call this after each call of the machine, and in each tick. `report` may call it too. */
void gn_lock_driver_run(struct gn_lock_driver *d);

#endif
