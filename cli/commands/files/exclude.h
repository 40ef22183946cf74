/* cli/commands/files/exclude.h - the options --exclude and --exclude-from of `share` and `send`. */
#ifndef GN_CLI_COMMANDS_FILES_EXCLUDE_H
#define GN_CLI_COMMANDS_FILES_EXCLUDE_H

#include "base/buffer.h"
#include "cli/commands/common/cmd.h"
#include "node/files/share/exclude.h"
#include "rpc/api/files.h"

#define GN_CLI_EXCLUDE_OPTIONS \
    {"exclude", 0, "PATTERN", "omit the entries that match this gitignore-style pattern; can be repeated"}, \
    { \
        "exclude-from", 0, "FILE", "omit the entries that match the patterns in this file; can be repeated" \
    }

/* A file of --exclude-from that is not empty. */
struct gn_cli_pattern_file {
    const char *path;
    unsigned last_line; /* The number of its last line among the lines of all files. */
};

struct gn_cli_exclude {
    struct gn_files_exclude *set;          /* NULL if neither option was given. */
    struct gn_buffer text;                 /* The lines of all files, followed by one line for each --exclude. */
    size_t files_len;                      /* The size of the files' lines. */
    const char *argument;                  /* The path that is being shared, as the user has typed it. */
    char own[GN_API_EXCLUDE_OWN_MAX + 1U]; /* The lines of the files that are directly in `argument`, as ranges. */
    struct gn_cli_pattern_file files[GN_CLI_GIVEN_MAX];
    size_t files_count;
    json_t *patterns; /* The values of --exclude. */
    json_t *matched;  /* An object whose keys are the patterns that have matched in the node. */
};

/* Reads the options into the zeroed `x`, and removes the excluded paths from the command's arguments. Returns an exit
 * code, which is an error if no argument remains, or if one is inside another. Call gn_cli_exclude_fini after any
 * result. */
int gn_cli_exclude_load(struct gn_cli_exclude *x, struct gn_cli *cli);
void gn_cli_exclude_fini(struct gn_cli_exclude *x);
/* Makes the patterns match under `argument`, which is shared next. Borrows `argument`. Returns an exit code. */
int gn_cli_exclude_enter(struct gn_cli_exclude *x, const char *argument);
/* Adds the given options to a request's `body`, and returns `body`. Releases `body` and returns NULL on failure. */
json_t *gn_cli_exclude_request(const struct gn_cli_exclude *x, json_t *body);
/* Records the patterns that have matched, according to the node's response to such a request. */
void gn_cli_exclude_response(struct gn_cli_exclude *x, const json_t *file);
/* Warns about each --exclude that has matched nothing in any path. */
void gn_cli_exclude_warn(const struct gn_cli_exclude *x);
/* Returns an exit code, which is an error if the command has skipped `count` unreadable entries that are not excluded.
 */
int gn_cli_fail_if_unreadable(uint64_t count);

#endif
