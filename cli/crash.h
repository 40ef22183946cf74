/* cli/crash.h - names the damaged databases after a crash of the node.
 *
 * LMDB trusts the pages of an open database, so damage can overwrite memory before it causes a signal. The signal
 * handler therefore only runs the program again. That program checks the files, and ends with the same signal.
 */
#ifndef GN_CLI_CRASH_H
#define GN_CLI_CRASH_H

/* Installs the signal handler for the node on `data_dir`. */
void gn_cli_crash_watch(const char *data_dir);
/* If the signal handler has started this program, prints the report and ends the process. Otherwise does nothing. */
void gn_cli_crash_report(int argc, char **argv);

#endif
