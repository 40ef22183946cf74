/* storage/store/os_commit_gate.h - lets another process delay one commit of an LMDB file.
 *
 * A backup locks the byte of the data file whose offset is the number of a commit, and the node waits for that lock
 * before the commit. The lock ends with the backup's process, and the node waits for at most about 5 seconds. The
 * backup must therefore check afterwards that the commit has not happened.
 */
#ifndef GN_STORAGE_STORE_OS_COMMIT_GATE_H
#define GN_STORAGE_STORE_OS_COMMIT_GATE_H

#include <stdint.h>

#define GN_COMMIT_GATE_WAIT_US 5000000U

/* Delays the commits with the numbers `first` to `last`, and releases all earlier commits. */
void gn_commit_gate_hold(int fd, uint64_t first, uint64_t last);
/* Blocks while the commit `number` is held. */
void gn_commit_gate_pass(int fd, uint64_t number);

#endif
