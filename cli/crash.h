/* cli/crash.h - restarts a node that a damaged database has crashed.
 *
 * LMDB trusts the pages of an open database, so damage can overwrite memory before it causes a signal. The signal
 * handler therefore only runs the program again. That program checks the files. If a start can repair the damage, it
 * runs the original command line in the same process. Otherwise it ends with the same signal.
 */
#ifndef GN_CLI_CRASH_H
#define GN_CLI_CRASH_H

/* Installs the signal handler for the node on `data_dir`, which was started with the command line `argv`. */
void gn_cli_crash_watch(const char *data_dir, char *const *argv);
/* Removes the signal handler, because a node that was asked to stop must not restart. */
void gn_cli_crash_unwatch(void);
/* If the signal handler has started this program, prints the report and never returns. Otherwise does nothing. */
void gn_cli_crash_report(int argc, char **argv);

#endif
