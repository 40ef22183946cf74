/* cli/code/os_abandoned.h - finds the temporary folders that a killed command has left behind.
 *
 * A command holds a lock on a marker file in each of its folders. A folder without a marker is never reported.
 */
#ifndef GN_CLI_CODE_OS_ABANDONED_H
#define GN_CLI_CODE_OS_ABANDONED_H

#define GN_ABANDONED_PREFIX "ghostnet-" /* The start of the name of a temporary folder. */

/* Marks the folder as being in use until this process exits. After a failure, the folder has no marker. */
void gn_os_abandoned_mark(const char *path);
/* Calls `found` with each marked folder in `base` that belongs to this user and whose process has exited. */
void gn_os_abandoned_find(const char *base, void (*found)(const char *path));

#endif
