/* cli/commands/cmd.h - the commands' functions, and what they share: asking the node, reading values, tables.
 *
 * Life: plain calls. Threads: the main one. Purity: none.
 */
#ifndef GN_CLI_COMMANDS_CMD_H
#define GN_CLI_COMMANDS_CMD_H

#include <jansson.h>

#include "base/id.h"
#include "base/slice.h"
#include "cli/args/cli.h"
#include "cli/commands/table.h"
#include "node/config/config.h"
#include "rpc/client.h"

/* cmd_storage.c: the options of `files` that do something about the disk. */
bool gn_cli_is_storage(const struct gn_cli *cli);
int gn_cli_storage(struct gn_cli *cli);

/* ---- request.c ---- */

/* Returns GN_EXIT_USAGE and prints an error if neither --data-dir nor the environment names a data folder. */
int gn_cli_require_data_dir(const struct gn_cli *cli);
/* Is a node running on --data-dir? Tells nothing. */
bool gn_cli_has_node(struct gn_cli *cli);
/* Sends a request to the node of --data-dir, and waits for one that is just starting. Returns GN_EXIT_DONE, or the exit
 * code after telling the error. request->timeout_us 0: --timeout for the whole call, else `standard`, which for an
 * answer in pieces (on_line, on_bytes) counts since the last one. *body (may be NULL) is the parsed answer: json_decref
 * it. */
int gn_cli_request(struct gn_cli *cli, struct gn_rpc_request *request, gn_time_us default_timeout,
                   struct gn_rpc_response *response, json_t **body);
/* A request whose answer is lines without end (request->on_line): Ctrl-C ends it, and that is no error. */
int gn_cli_listen(struct gn_cli *cli, struct gn_rpc_request *request);
/* Prints a JSON document on one line. */
void gn_cli_print_json(const json_t *value);
/* For on_line: what was printed of this line goes out now. An error ends the request; a reader that has seen enough is
 * none for the command. */
GN_MUST_CHECK enum gn_err gn_cli_end_line(struct gn_cli *cli);
/* Stdout took no more, cli->write_error says why. Returns the exit code; of EPIPE that of success. */
int gn_cli_report_write_error(const struct gn_cli *cli);

/* Before stdin is read: no node, and the exit code after telling it; a terminal is told what is wanted and how to end
 * it. */
int gn_cli_expect_stdin(struct gn_cli *cli, const char *what);
/* A value that is the name of a file here was maybe meant to be what is in it: that is told. `command` reads it. */
void gn_cli_warn_if_file_name(const struct gn_cli *cli, const char *value, const char *command);
/* A value from an argument, or stdin for "-" or NULL. data is freed by the caller. At most `max` bytes, else told as an
 * error. Returns GN_EXIT_DONE or the exit code. */
int gn_cli_read_value(uint8_t **data, size_t *len, const char *argument, size_t max);
/* Converts a duration to seconds, rounded up, for a `timeout` query parameter. */
unsigned long long gn_cli_whole_seconds(gn_time_us us);
#define GN_CLI_EXPIRY_MAX 40U
/* "3h 12m left" until `expires` (unix seconds); 0: "no end". */
void gn_cli_format_expiry(char out[GN_CLI_EXPIRY_MAX], json_int_t expires);
/* Text of many lines from a file, or stdin for "-", saved by any program (base/plain.h); the caller frees it. */
int gn_cli_read_text(uint8_t **text, size_t *len, const char *path);
const char *gn_cli_text(const json_t *object, const char *name);
double gn_cli_number(const json_t *object, const char *name);
/* ", "-joined addresses of a JSON array, "none" when it is empty. */
void gn_cli_print_addresses(const json_t *addresses);
/* cmd_limits.c: for `status`, which ones bind, and what idling costs. */
void gn_cli_print_limits(const json_t *answer);
/* "s" unless n is one. */
const char *gn_cli_plural(double n);
/* Copies a name that may come from elsewhere, with control characters as '?': it must not drive the terminal. */
void gn_cli_sanitize(char *out, size_t cap, const char *text);

/* ---- short_id.c ---- */

/* Where ids are listed that the node knows: an array of objects with the id as a member. */
struct gn_cli_ids {
    const char *target, *array, *member;
    const char *what, *command; /* for people: "peer", "peers" */
    const char *forms;          /* The accepted forms of the argument, for error messages. */
};
extern const struct gn_cli_ids gn_cli_peer_ids, gn_cli_file_ids;
/* Fills id from one with what a mail, a file or a shell leaves around it: white space, line ends, quotes, a dot. */
GN_MUST_CHECK enum gn_err gn_cli_read_id(char id[GN_ID_TEXT_LEN + 1], const char *text);
/* Prints why the first `len` bytes of `text` are not an id, and returns GN_EXIT_USAGE. `what` names the argument, such
 * as "space id". `advice` is a sentence to append, or "". */
int gn_cli_reject_id(const char *what, const char *text, size_t len, const char *advice);
/* Calls gn_cli_read_id, and then gn_cli_reject_id if `text` is not an id. Returns an exit code. */
int gn_cli_require_id(char id[GN_ID_TEXT_LEN + 1], const char *text, const char *what);
/* What is left of `text` without white space, quotes and the like around it. */
char *gn_cli_trim(char *text);
/* Fills id from a whole one, or from the first characters of one that is listed. Returns GN_EXIT_DONE, or the exit code
 * after telling the error. */
int gn_cli_resolve_id(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text,
                      const struct gn_cli_ids *among);

/* Defaults, then --config or config.ini of the data folder, then flags. Returns GN_EXIT_DONE, or the exit code after
 * telling the error; `config` must be finished in both cases. */
int gn_cli_load_config(struct gn_cli *cli, struct gn_config *config);
/* An absolute path from one that may be relative. */
int gn_cli_absolute(char out[PATH_MAX], const char *path);

#endif
