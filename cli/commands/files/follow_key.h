/* cli/commands/files/follow_key.h - reports each new value of the key that `follow` is given. */
#ifndef GN_CLI_COMMANDS_FILES_FOLLOW_KEY_H
#define GN_CLI_COMMANDS_FILES_FOLLOW_KEY_H

#include "cli/args/cli.h"

/* The first character of each line that gn_follow_key_watch prints. */
enum gn_follow_key_line {
    GN_FOLLOW_KEY_LINK = '=',    /* The canonical link of a folder follows. */
    GN_FOLLOW_KEY_MISSING = '-', /* The key does not exist. A message follows. */
    GN_FOLLOW_KEY_INVALID = '!', /* The value is not the link of a folder. A message follows. */
};

/* Prints a line to stdout for the key in cli->args[0], and another line whenever its value changes. Returns only after
 * a failure, with an exit code, and has then printed the error. */
int gn_follow_key_watch(struct gn_cli *cli);

#endif
