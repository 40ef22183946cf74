/* cli/commands/common/cmd.h - helpers that the commands share: requests to the node, reading input, and parsing ids.
 *
 * All functions must be called on the main thread. A function that returns an exit code has already printed the
 * error if the code is not GN_EXIT_DONE.
 */
#ifndef GN_CLI_COMMANDS_COMMON_CMD_H
#define GN_CLI_COMMANDS_COMMON_CMD_H

#include <jansson.h>

#include "base/id.h"
#include "base/slice.h"
#include "cli/args/cli.h"
#include "cli/commands/table.h"
#include "node/config/config.h"
#include "rpc/client.h"

/* gn_cli_is_storage returns true if `files` was given --pin, --unpin, --gc or --check. gn_cli_storage carries out
 * that option and returns an exit code. */
bool gn_cli_is_storage(const struct gn_cli *cli);
int gn_cli_storage(struct gn_cli *cli);

/* ---- request.c ---- */

/* Returns GN_EXIT_USAGE and prints an error if neither --data-dir nor the environment names a data folder. */
int gn_cli_require_data_dir(const struct gn_cli *cli);
/* Returns true if a node is running on the data folder. A missing node is not reported as an error. */
bool gn_cli_has_node(struct gn_cli *cli);
/* Prints a warning if the latest response has come from a node that most commands refuse as outdated. */
void gn_cli_warn_of_outdated_node(const struct gn_cli *cli);
/* Sends a request to the node that is running on the data folder, and returns an exit code. Waits for a node that is
 * still starting. Fails for an outdated node, except in `stop`, `status` and `doctor`. If request->timeout_us is 0, the
 * call uses --timeout, or `default_timeout` if that option is missing. For a streamed response (on_line or on_bytes),
 * `default_timeout` limits the time without any data. If `body` is not NULL, *body receives the parsed JSON response,
 * which the caller releases with json_decref. */
int gn_cli_request(struct gn_cli *cli, struct gn_rpc_request *request, gn_time_us default_timeout,
                   struct gn_rpc_response *response, json_t **body);
/* Prints the error of a gn_rpc_call on cli->client as gn_cli_request does, and returns the exit code. */
int gn_cli_report_request_error(struct gn_cli *cli, enum gn_err err, const struct gn_rpc_response *response);
/* Works like gn_cli_request, and posts `body` as JSON. Takes `body`. A NULL body is reported as a usage error, because
 * json_pack returns NULL for an argument that is not UTF-8. */
int gn_cli_post(struct gn_cli *cli, const struct gn_rpc_request *request, gn_time_us default_timeout, json_t *body,
                json_t **response);
/* Works like gn_cli_request for a request without a body. The formatted target must need no percent-encoding. If the
 * response to a DELETE has no JSON body, *response is NULL. */
__attribute__((format(printf, 5, 6))) int gn_cli_requestf(struct gn_cli *cli, json_t **response,
                                                          gn_time_us default_timeout, const char *method,
                                                          const char *format, ...);
/* Deletes the item `name` under the API path `collection`, which ends with a slash. Returns an exit code. */
int gn_cli_delete(struct gn_cli *cli, const char *collection, const char *name);
/* Prints each item of the list at /v1/NAME with `print`, or as JSON. Then prints the message `if_empty` or `advice`,
 * unless that message is NULL. Returns an exit code. */
int gn_cli_list(struct gn_cli *cli, const char *name, void (*print)(const json_t *item), const char *if_empty,
                const char *advice);
/* Implements --if-missing. Returns true if the command must end with the exit code *code, because the list `array` at
 * the API path `target` has a valid entry called `name`, or after an error. Prints the id of an existing space. */
bool gn_cli_skips_existing(struct gn_cli *cli, int *code, const char *target, const char *array, const char *name);
#define GN_CLI_TIME_PASSED "stopped, because the time set with --timeout has passed"
#define GN_CLI_NODE_HAS_STOPPED "the node has stopped. Start the node, then run this command again"
/* Starts a thread that sends SIGTERM to this process when the reader of stdout closes the pipe. Without it,
 * `subscribe T | head -n 1` would not exit until the next message. The signal stays blocked until a request is
 * running, and then ends the request as Ctrl-C does. */
void gn_cli_stop_with_reader(void);
/* Sends a request with an endless response, and passes each line to request->on_line. Ctrl-C ends it successfully. */
int gn_cli_listen(struct gn_cli *cli, struct gn_rpc_request *request);
/* Prints `value` to stdout as one line of JSON. */
void gn_cli_print_json(const json_t *value);
/* Prints `result` to stdout if --json was given, and otherwise prints the formatted message as gn_cli_say does. */
__attribute__((format(printf, 3, 4))) void gn_cli_print_result(const struct gn_cli *cli, const json_t *result,
                                                               const char *format, ...);
/* Flushes stdout at the end of an on_line callback. Returns GN_E_CANCELLED, which ends the request, if the write
 * fails. */
GN_MUST_CHECK enum gn_err gn_cli_end_line(struct gn_cli *cli);
/* Prints the error in cli->write_error and returns the exit code. EPIPE counts as success and prints nothing. */
int gn_cli_report_write_error(const struct gn_cli *cli);

/* Checks that a node is running before the command reads stdin, and returns an exit code. If stdin is a terminal and
 * `what` is not NULL, prompts the user to type `what`. */
int gn_cli_expect_stdin(struct gn_cli *cli, const char *what);
/* Prints a note if `value` is the name of an existing file, because the user probably meant the file's contents.
 * `command` is the command to suggest for storing the contents. */
void gn_cli_warn_if_file_name(const struct gn_cli *cli, const char *value, const char *command);
/* Copies `argument` into *data, or reads stdin if `argument` is NULL or "-". More than `max` bytes are an error.
 * Returns an exit code. The caller frees *data. */
int gn_cli_read_value(uint8_t **data, size_t *len, const char *argument, size_t max);
/* Works like gn_cli_read_value, but prints the message `too_long` if there are more than `max` bytes. */
int gn_cli_read_limited(uint8_t **data, size_t *len, const char *argument, size_t max, const char *too_long);
/* Converts a duration to seconds, rounded up, for a `timeout` query parameter. */
unsigned long long gn_cli_whole_seconds(gn_time_us us);
#define GN_CLI_EXPIRY_MAX 40U
/* Formats the time until `expires` (Unix seconds), such as "3h 12m left". A value of 0 gives "no end". */
void gn_cli_format_expiry(char out[GN_CLI_EXPIRY_MAX], json_int_t expires);
/* Reads a text file, or stdin for "-", and normalises its encoding and line endings (see base/plain.h). Returns an
 * exit code. The caller frees *text. */
int gn_cli_read_text(uint8_t **text, size_t *len, const char *path);
/* These functions return the field `name` of a JSON object, or "" or 0 if the field is missing or has another type. */
const char *gn_cli_text(const json_t *object, const char *name);
double gn_cli_number(const json_t *object, const char *name);
/* Prints a JSON array of addresses as a comma-separated line, or "none" if the array is empty. */
void gn_cli_print_addresses(const json_t *addresses);
/* Prints one check of `doctor`, with its advice. */
void gn_cli_print_check(const json_t *check);
/* Prints the lines of `status` about recently reached limits and idle traffic. */
void gn_cli_print_limits(const struct gn_cli *cli, const json_t *answer);
/* Returns "" if `n` is 1, and the plural suffix "s" otherwise. */
const char *gn_cli_plural(double n);
/* Copies untrusted text and replaces control characters, bidirectional controls and invalid bytes with '?'. */
void gn_cli_sanitize(char *out, size_t cap, const char *text);

/* ---- short_id.c ---- */

/* Describes where to get a list of ids. A GET of the API path `target` returns objects in the field `array`, and
 * each object has its id in the field `member`. */
struct gn_cli_ids {
    const char *target, *array, *member;
    const char *what, *command; /* For error messages: the kind of id, and the command that lists such ids. */
    const char *name_kind;      /* The kind of local name that is accepted in place of an id, or NULL. */
    bool accepts_link;          /* A ghost: link stands for its content id. */
    /* Whether the host name of a space's member stands for its id. Any member can claim such a name. */
    enum { GN_CLI_HOSTS_IGNORED, GN_CLI_HOSTS_ACCEPTED, GN_CLI_HOSTS_REFUSED } hosts;
    const char *forms; /* The accepted forms of the argument, for error messages. */
};
extern const struct gn_cli_ids gn_cli_peer_ids, gn_cli_file_ids;
/* Returns the Unix time for a date and time (local, or with "Z" or an offset), "@" and seconds, or an age. */
bool gn_cli_parse_time(json_int_t *out, const char *text);
/* Parses the id in `text` into `id`, ignoring whitespace, quotes and punctuation around it. */
GN_MUST_CHECK enum gn_err gn_cli_read_id(char id[GN_ID_TEXT_LEN + 1], const char *text);
/* Prints why the first `len` bytes of `text` are not an id, and returns GN_EXIT_USAGE. `what` names the argument, such
 * as "space id". `advice` is a sentence to append, or "". */
int gn_cli_reject_id(const char *what, const char *text, size_t len, const char *advice);
/* Fills `id` from `text`, which is an id, a name or GN_API_DEFAULT_SPACE. `what` describes the argument in errors, such
 * as "peer id". */
int gn_cli_require_id_or_name(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text, const char *what);
/* Works like gn_cli_require_id_or_name, and also accepts the start of the id of one of this node's spaces. */
int gn_cli_require_space(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text);
/* Works like gn_cli_require_space, but leaves GN_API_DEFAULT_SPACE to the node, which may create that space. */
int gn_cli_select_space(struct gn_cli *cli, char out[GN_ID_TEXT_LEN + 1], const char *text);
#define GN_CLI_SPACE_HELP \
    "SPACE is a space's local name, its id or the start of that id, or _default for the default space."
/* Removes surrounding whitespace, quotes and punctuation from `text` in place, and returns the start of the result. */
char *gn_cli_trim(char *text);
/* Fills `id` from a complete id, or from a prefix that matches exactly one id in `among`. Returns an exit code. */
int gn_cli_resolve_id(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text,
                      const struct gn_cli_ids *among);

/* Loads the defaults, the configuration file, the environment and the options, and returns an exit code. The
 * caller must call gn_config_fini on `config` even after an error. */
int gn_cli_load_config(struct gn_cli *cli, struct gn_config *config);
/* Applies the variables GHOSTNET_SET_KEY to `config`, and returns an exit code. */
int gn_cli_load_environment(struct gn_config *config);
/* Converts `path` to an absolute path without resolving symbolic links. Returns an exit code. */
int gn_cli_absolute(char out[PATH_MAX], const char *path);
/* Removes the variables that this program has set for itself. A child calls this before it runs a user's command. */
void gn_cli_restore_environment(void);

#endif
