/* sim/world/system/power.h - the states in which a power cut could leave the store of a node's spaces.
 *
 * This module follows the writes and syncs of one folder, including LMDB's. After a power cut, each 512-byte sector
 * that was written since the file's last sync has its old or its new content, independently of all others. That covers
 * lost, torn and reordered writes. The file has its old or its new length, and its name exists only if the folder was
 * synced after its creation.
 */
#ifndef GN_SIM_WORLD_SYSTEM_POWER_H
#define GN_SIM_WORLD_SYSTEM_POWER_H

#include <stdint.h>

/* The unsynced changes that reach the disk. */
enum power_survivors { POWER_NONE, POWER_ALL, POWER_HALF, POWER_ALL_BUT_ONE, POWER_VARIANTS };

/* Starts to follow `folder`, whose files count as synced. `on_write` is called after each write and before each sync.
 */
void power_follow(const char *folder, uint64_t seed, void (*on_write)(void));
void power_unfollow(void);
/* Writes the files that a power cut would leave now to the folder `to`. If that is the followed folder, which must have
 * no open file, the power cut becomes real. */
void power_write_image(const char *to, enum power_survivors survivors);
/* Implements fsync for the followed folder. */
void power_note_sync(int fd);

#endif
