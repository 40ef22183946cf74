/* node/system/os_datadir.h - the data folder: the identity, the lock, the token, and where the rest lies.
 *
 * Life: gn_datadir_open .. gn_datadir_close. Threads: one owner. Purity: touches files.
 *
 *   identity.key  0600  the 32-byte Ed25519 seed, in hex, one line
 *   api.token     0600  the bearer token of the control API, one line
 *   api.sock      0600  the control API's Unix socket
 *   config.ini          settings (optional, the user's)
 *   config.path         where they are instead, when the node was started with --config
 *   moved               the node has moved to another machine: none starts here
 *   lock                held with fcntl while a node runs; holds its pid, and is as old as `epoch`
 *   store/  blobs/      LMDB; trees and downloads of files
 */
#ifndef GN_NODE_SYSTEM_OS_DATADIR_H
#define GN_NODE_SYSTEM_OS_DATADIR_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/time.h"

#define GN_DATADIR_WHY_MAX 512U
#define GN_DATADIR_TOKEN_MAX 65U

struct gn_datadir {
    char path[PATH_MAX]; /* absolute */
    int lock_fd;
    bool open_to_others; /* they may write to the folder, and it is not ours to change that */
    gn_wall_s epoch;     /* when this run began; no earlier run has the same second, as peers tell them apart by it */
    uint8_t seed[32];
    char token[GN_DATADIR_TOKEN_MAX];
};

/* The default folder: $XDG_DATA_HOME/ghostnet, else ~/.local/share/ghostnet. INVALID: neither is set. LIMIT: too long.
 */
GN_MUST_CHECK enum gn_err gn_datadir_default(char path[PATH_MAX]);
/* `name` inside `dir`. LIMIT: too long. */
GN_MUST_CHECK enum gn_err gn_datadir_join(char out[PATH_MAX], const char *dir, const char *name);

/* Makes the folder if it is missing (0700), takes from others the right to write to it, takes the lock, reads or makes
 * identity and token. On every error `why` says what is wrong and what to do. LOCKED: another node runs on it (its pid
 * is in `why`). UNSUPPORTED: its file system has no locks. CORRUPT: identity.key or api.token is not what it should be,
 * or the folder holds something else's files; nothing is overwritten. REFUSED: the node has moved. PERMISSION: also an
 * identity that others may read. */
GN_MUST_CHECK enum gn_err gn_datadir_open(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path);
/* Makes the folder if it is missing, and takes the lock alone, until gn_datadir_close: no node runs there meanwhile.
 * Errors as above. */
GN_MUST_CHECK enum gn_err gn_datadir_lock(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path);
/* Remembers which file the settings came from, for gn_datadir_settings; NULL: config.ini, or none. */
GN_MUST_CHECK enum gn_err gn_datadir_note_settings(const struct gn_datadir *d, const char *file);
/* The file that has the settings of this folder's node; there may be none. LIMIT: the path is too long. */
GN_MUST_CHECK enum gn_err gn_datadir_settings(char out[PATH_MAX], const char *path);
/* From now on no node starts on this folder, whose own has moved to another machine. */
GN_MUST_CHECK enum gn_err gn_datadir_mark_moved(const struct gn_datadir *d);
/* Does a process hold the lock of this folder? */
bool gn_datadir_is_locked(const char *path);
/* Does it lie on another machine? "NFS" and the like; NULL: it does not, as far as one can see. */
const char *gn_datadir_remote(const char *path);
/* Members of the system's group `name` may enter the folder and use `socket` in it; all else there stays closed.
 * NOT_FOUND: no such group. PERMISSION: this user is not in it. */
GN_MUST_CHECK enum gn_err gn_datadir_admit_group(const struct gn_datadir *d, const char *socket, const char *name);
/* Gives the lock back, wipes the secrets. */
void gn_datadir_close(struct gn_datadir *d);

#endif
