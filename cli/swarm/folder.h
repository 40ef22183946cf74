/* cli/swarm/folder.h - the folder that records a running swarm. It contains these files:
 *
 *   swarm       One line with the number of nodes and the network name (record.h). A command that changes the swarm
 *               locks this file.
 *   nodeN/      The data folder of node N, counted from 0. The ids of all nodes (rpc/server/os_swarm_ids.h) and their
 *               sides (sides.h) are stored in node0/, so that `swarm down` of older versions deletes them too.
 *   nodeN.log   The node's log.
 *   nodeN.lock  An empty file on which the node's process holds a POSIX write lock.
 *
 * No file stores a process id. The kernel reports the holder of a lock, and releases the lock when the process ends,
 * so a reused process id is never mistaken for a node.
 *
 * A function that returns an exit code has already printed the error if the code is not GN_EXIT_DONE.
 */
#ifndef GN_CLI_SWARM_FOLDER_H
#define GN_CLI_SWARM_FOLDER_H

#include <sys/types.h>

#include "cli/args/cli.h"
#include "cli/swarm/record.h"

/* Buffer size for the folder's path. It is small because the path of a Unix socket is limited to 103 bytes on some
 * systems. */
#define GN_SWARM_FOLDER_MAX 85U
#define GN_SWARM_FOLDER_PATH_MAX 128U

struct gn_swarm_folder {
    char path[GN_SWARM_FOLDER_MAX];
    /* The option that selects this swarm in a suggested command, with a leading space. It is empty for the default. */
    char option[2 * GN_SWARM_FOLDER_MAX + 16];
    struct gn_swarm_record record;
    int fd; /* The open file `swarm`, or -1. */
};

/* Sets the folder's path from --dir, or else from the data folder. Returns an exit code. */
int gn_swarm_folder_locate(struct gn_swarm_folder *f, const struct gn_cli *cli);
/* Creates and locks the folder for a new swarm. An existing folder must be empty. Returns an exit code. */
int gn_swarm_folder_create(struct gn_swarm_folder *f, unsigned nodes);
/* Returns true if the folder contains a swarm. */
bool gn_swarm_folder_exists(const struct gn_swarm_folder *f);
/* Reads an existing swarm. With `lock`, fails if another command is changing the swarm. Returns an exit code. */
int gn_swarm_folder_open(struct gn_swarm_folder *f, bool lock);
/* Adds `count` nodes to the record of a locked swarm. Returns an exit code. */
int gn_swarm_folder_grow(struct gn_swarm_folder *f, unsigned count);
void gn_swarm_folder_close(struct gn_swarm_folder *f);
/* Deletes the swarm's files, and the folder unless it contains other files. No node may be running. Returns an exit
 * code. */
int gn_swarm_folder_remove(const struct gn_swarm_folder *f);

/* Writes the path of a node's data folder, followed by `suffix`, to `out`. */
void gn_swarm_folder_path(char out[GN_SWARM_FOLDER_PATH_MAX], const struct gn_swarm_folder *f, unsigned node,
                          const char *suffix);
/* Writes the path of the file with the nodes' ids to `out`. */
void gn_swarm_folder_ids_path(char out[GN_SWARM_FOLDER_PATH_MAX], const struct gn_swarm_folder *f);
/* Marks the calling process as the given node until the process ends. Returns false and sets errno on failure. */
bool gn_swarm_folder_claim(const struct gn_swarm_folder *f, unsigned node);
/* Returns the node's process id, or 0 if the node is not running. Returns -1 if the process cannot be identified, for
 * example because it runs in another container. */
pid_t gn_swarm_folder_pid(const struct gn_swarm_folder *f, unsigned node);
/* Deletes the files of a node that is not running, but keeps the files with the ids and the sides. Returns an exit
 * code. */
int gn_swarm_folder_remove_node(const struct gn_swarm_folder *f, unsigned node);

#endif
