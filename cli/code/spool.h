/* cli/code/spool.h - copies stdin into a temporary file for `send`, and a received file to stdout.
 *
 * The temporary node keeps running meanwhile. The functions return an exit code.
 */
#ifndef GN_CLI_CODE_SPOOL_H
#define GN_CLI_CODE_SPOOL_H

#include "cli/code/temp_node.h"

/* Creates the file `path`, and fills it with `text`, or with stdin if `text` is NULL. */
int gn_spool_fill(struct gn_temp_node *t, const char *path, const char *text);
int gn_spool_print(struct gn_temp_node *t, const char *path);

#endif
