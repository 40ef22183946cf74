/* cli/commands/files/follow_key.h - reports each new value of the key that `follow` is given. */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_KEY_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_KEY_H

#include <jansson.h>

#include "cli/args/cli.h"
#include "cli/commands/files/follow_state.h"

/* The meaning of one line that gn_follow_key_watch has printed. */
struct gn_follow_key_report {
    struct gn_follow_release release; /* Empty if the key's value cannot be used. */
    const char *problem;              /* The reason for an empty release. The text is borrowed from the line. */
    int code;                         /* The exit code for that problem. */
    struct gn_follow_mark mark;       /* Empty unless the link comes from a replica. */
};

/* Prints a line of JSON for the key in cli->args[0], and another line whenever that key changes. `seen` is the mark of
 * an earlier report. Returns only after a failure, with an exit code, and has then printed the error. */
int gn_follow_key_watch(struct gn_cli *cli, const struct gn_follow_mark *seen);
void gn_follow_key_read_report(struct gn_follow_key_report *out, const json_t *line);

#endif
