/* node/system/os_datadir.h - opens and locks a node's data folder. node/system/layout.c lists its contents. */
#ifndef GN_NODE_SYSTEM_OS_DATADIR_H
#define GN_NODE_SYSTEM_OS_DATADIR_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "base/err.h"
#include "base/time.h"

#define GN_DATADIR_WHY_MAX 512U
#define GN_DATADIR_TOKEN_MAX 65U

struct gn_datadir {
    char path[PATH_MAX]; /* The absolute path of the data folder. */
    int lock_fd;
    bool has_lock;
    time_t locked_at;    /* gn_datadir_close gives root's files from this time on to the folder's owner (os_owner.h). */
    bool open_to_others; /* True if other users can write to the folder and its permissions could not be changed. */
    /* The start time of this run. Every run has a different value, because peers use it to detect a restart. */
    gn_wall_s epoch;
    uint8_t seed[32];
    char token[GN_DATADIR_TOKEN_MAX];
};

/* Stores the default data folder in `path`: $XDG_DATA_HOME/ghostnet, or else $HOME/.local/share/ghostnet. Returns
 * GN_E_INVALID if neither variable holds an absolute path, and GN_E_LIMIT if the result is too long. */
GN_MUST_CHECK enum gn_err gn_datadir_default(char path[PATH_MAX]);
/* Writes the path of ghostnet's cache folder, which may not exist. Fails if the environment names no home. */
GN_MUST_CHECK enum gn_err gn_datadir_cache(char out[PATH_MAX]);
/* Writes "DIR/NAME" to `out`. Returns GN_E_LIMIT if the path is too long. */
GN_MUST_CHECK enum gn_err gn_datadir_join(char out[PATH_MAX], const char *dir, const char *name);

/* Reads the identity of the data folder at `path`, whose node may be running. Returns GN_E_NOT_FOUND if there is none.
 * After any other error, `why` holds a message for the user. */
GN_MUST_CHECK enum gn_err gn_datadir_read_identity(uint8_t seed[32], char why[GN_DATADIR_WHY_MAX], const char *path);
/* Replaces the identity in the folder at `path`, which no node may be using, with a random one. Returns a file error.
 */
GN_MUST_CHECK enum gn_err gn_datadir_replace_identity(const char *path);

/* Creates the folder with mode 0700 if it is missing, removes group and world write permission, and locks the
 * folder. Then reads or creates the identity and the API token. On failure, `why` receives a message for the user.
 *
 *   GN_E_LOCKED       Another node is using the folder. The message includes its pid.
 *   GN_E_UNSUPPORTED  The file system does not support locks.
 *   GN_E_CORRUPT      A secret is malformed, or the folder belongs to another program. No file is overwritten.
 *   GN_E_REFUSED      The node has moved to another machine.
 *   GN_E_PERMISSION   The folder is inaccessible, or other users can read a secret.
 */
GN_MUST_CHECK enum gn_err gn_datadir_open(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path);
/* Works like gn_datadir_open, but copies the identity and reads the API token from the files that are not "".
 * `is_embedded` is true for a node that refuses `ghostnet stop`. Returns GN_E_REFUSED if the folder already has a
 * different identity. */
GN_MUST_CHECK enum gn_err gn_datadir_open_with(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path,
                                               const char *identity_file, const char *token_file, bool is_embedded);
/* Creates the folder if it is missing and locks it until gn_datadir_close, so that no node can start there. Does not
 * read the secrets. Errors are reported as by gn_datadir_open. */
GN_MUST_CHECK enum gn_err gn_datadir_lock(struct gn_datadir *d, char why[GN_DATADIR_WHY_MAX], const char *path);
/* Records the path of the configuration file for gn_datadir_settings. `file` is NULL if the node has no such file. */
GN_MUST_CHECK enum gn_err gn_datadir_note_settings(const struct gn_datadir *d, const char *file);
/* Stores in `out` the path of the configuration file for the data folder `path`. The file may not exist. Returns
 * GN_E_LIMIT if the path is too long. */
GN_MUST_CHECK enum gn_err gn_datadir_settings(char out[PATH_MAX], const char *path);
/* Marks the node as moved to another machine, so that no node starts from this folder again. */
GN_MUST_CHECK enum gn_err gn_datadir_mark_moved(const struct gn_datadir *d);
/* Returns the data folder of the system service, or NULL if that folder does not exist. $GHOSTNET_SYSTEM_DIR replaces
 * the usual /var/lib/ghostnet. */
const char *gn_datadir_system(void);
/* Returns true if a process holds the lock of the data folder `path`. */
bool gn_datadir_is_locked(const char *path);
/* Returns true if the lock of the data folder `path` was last acquired by an embedded node. */
bool gn_datadir_is_embedded(const char *path);
/* The numbers of topic messages that a shutdown has not sent, because neighbours were slow or unreachable. */
struct gn_datadir_unsent {
    uint64_t slow, unreachable;
};
/* Records those numbers until the next start. */
void gn_datadir_note_unsent(const struct gn_datadir *d, struct gn_datadir_unsent unsent);
/* Returns the numbers for the last run in the data folder `path`. They are 0 if the run has noted none. */
struct gn_datadir_unsent gn_datadir_unsent(const char *path);
/* Returns the name of the file system, such as "NFS", if `path` is on a known network file system. Otherwise returns
 * NULL. */
const char *gn_datadir_remote(const char *path);
/* Allows the members of the system group `name` to enter the folder and connect to `socket`. All other files stay
 * private. Returns GN_E_NOT_FOUND if the group does not exist, and GN_E_PERMISSION if the current user is not a
 * member. */
GN_MUST_CHECK enum gn_err gn_datadir_admit_group(const struct gn_datadir *d, const char *socket, const char *name);
/* Releases the lock and wipes the secrets from memory. */
void gn_datadir_close(struct gn_datadir *d);

#endif
