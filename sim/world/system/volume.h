/* sim/world/system/volume.h - the disk of a machine's synced folder, and its faults.
 *
 * A volume is a real directory with real inotify events. The replaced file calls give its files virtual timestamps and
 * inode numbers, remember the contents that have not been synced, and fail on request. The users must change a volume
 * only with openat, mkdirat, write, fchmod, renameat and unlinkat. Their calls never fail.
 */
#ifndef GN_SIM_WORLD_SYSTEM_VOLUME_H
#define GN_SIM_WORLD_SYSTEM_VOLUME_H

#include <sys/types.h>

#include "sim/world/system/machine.h"

enum file_call { CALL_READ, CALL_WRITE, CALL_CREATE, CALL_CHMOD, CALL_RENAME, CALL_REMOVE, CALL_SYNC };

/* The plan sets these fields directly. */
struct volume_faults {
    bool is_full;      /* No file can grow. */
    bool is_unwatched; /* No inotify watch can be added. */
    bool overflows;    /* The next events are replaced by IN_Q_OVERFLOW. */
    enum file_call failing_call;
    unsigned failing_percent;
    int error;
};

/* Creates the empty directory `path`, and makes it the machine's volume. Returns false on a 32-bit system, whose file
 * calls have other names. */
bool volume_create(struct machine *m, const char *path);
bool volume_exists(const struct machine *m);
struct volume_faults *volume_faults(const struct machine *m) __attribute__((returns_nonnull));
/* Makes the volume behave like exFAT, which reports the permissions `mode` for every file and ignores chmod. */
void volume_fix_mode(const struct machine *m, mode_t mode);
bool volume_stores_modes(const struct machine *m);
/* Returns a number that grows with every change of the volume. */
uint64_t volume_changes(const struct machine *m);
/* Returns the time of the last change of a file's content or attributes. */
gn_time_us volume_changed_at(const char *path);
/* Inverts the last byte of a file that is not empty, without an event or a change of its timestamps. */
void volume_damage(const struct machine *m, const char *path);
/* Returns each file with unsynced writes to its earlier content. Renames and removals are kept. */
void volume_cut_power(const struct machine *m);

/* Lets other processes change the volumes, which must not exist yet. Power cuts then undo no writes. */
void volume_share_all(void);
/* Must be called before and after another process runs. The second call dates that process's changes. */
void volume_catch_up(bool has_process_run);
/* Closes the inotify descriptors that a stopped node has left open. */
void volume_close_watches(const struct machine *m);

/* Implement read and close for real descriptors. */
ssize_t volume_read(int fd, void *out, size_t cap);
void volume_note_close(int fd);

#endif
