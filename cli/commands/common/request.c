/* cli/commands/common/request.c - sends requests to the running node, reads input, and prints results. */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/name.h"
#include "base/os_clock.h"
#include "base/os_io.h"
#include "base/plain.h"
#include "base/units.h"
#include "base/utf8.h"
#include "cli/args/service.h"
#include "cli/commands/common/cmd.h"
#include "cli/term/progress.h"
#include "node/loop/loop.h"
#include "node/system/os_datadir.h"
#include "rpc/json/json.h"
#include "rpc/json/load.h"

#define COLLECTION_TIMEOUT GN_SECONDS(15)
#define START_GRACE GN_MS(300) /* How long to wait for a new node to lock its data folder. */
#define ID_START_GRACE \
    GN_SECONDS(2) /* How long the `id` command waits for a new node to lock its data folder. It is longer than \
                     START_GRACE, because scripts often call `id` right after starting a node. */
#define READY_TIMEOUT GN_SECONDS(10) /* How long to wait for a starting node to open its socket. */
#define JOIN_TIMEOUT GN_SECONDS(5)   /* How long after its start a node may still be looking for its first peers. */
#define TEXT_STEP ((size_t)64 << 20)
#define TEXT_PIECE ((size_t)64 << 10) /* Each piece of a text is examined before the next one is read. */
#define START_POLL_US 20000U          /* The interval between attempts to reach a starting node. */

static enum gn_err new_client(struct gn_rpc_client **out, const struct gn_cli *cli)
{
    char path[PATH_MAX];
    *out = NULL;
    enum gn_err err = gn_datadir_join(path, cli->data_dir, "api.sock");
    return err ? err : gn_rpc_client_new(out, gn_alloc_default(), path);
}

int gn_cli_require_data_dir(const struct gn_cli *cli)
{
    return cli->data_dir[0]
               ? GN_EXIT_DONE
               : gn_cli_fail(GN_EXIT_USAGE, "cannot find the data folder because HOME is not set. Use --data-dir DIR");
}

static int open_client(struct gn_cli *cli)
{
    if (cli->client)
        return GN_EXIT_DONE;
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    enum gn_err err = new_client(&cli->client, cli);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot use the socket %s/api.sock: %s. Use a shorter --data-dir",
                           cli->data_dir, gn_err_text(err));
    return GN_EXIT_DONE;
}

bool gn_cli_has_node(struct gn_cli *cli)
{
    struct gn_rpc_response response;
    struct gn_rpc_request alive = {.method = "GET", .target = "/healthz", .timeout_us = GN_SECONDS(2)};
    return open_client(cli) == GN_EXIT_DONE && gn_rpc_call(cli->client, &response, &alive) == GN_OK;
}

static bool is_command(const struct gn_cli *cli, const char *name)
{
    return strcmp(cli->command->name, name) == 0;
}

/* These commands are needed to examine and to replace an outdated node. */
static bool accepts_outdated_node(const struct gn_cli *cli)
{
    return is_command(cli, "stop") || is_command(cli, "status") || is_command(cli, "doctor");
}

/* The version arrives with the first response, so that the check costs no request. An outdated node can therefore
 * carry out a command's first request. It rejects unknown fields of a body, but ignores unknown query parameters, so a
 * command that sends a parameter which some release lacks must begin with a harmless request. */
static int report_outdated_node(struct gn_cli *cli, const struct gn_rpc_request *request, unsigned status)
{
    const bool is_change = strcmp(request->method, "GET") != 0 && !request->is_query;
    const bool was_sent = status != 0, was_rejected = status >= 400 && status < 500;
    if (cli->bar)
        gn_progress_end(cli->bar);
    return gn_cli_fail(GN_EXIT_FAILED,
                       "%s: the running node is %s, but this command needs " GN_RPC_OLDEST_NODE
                       " or later.%s Restart the node",
                       cli->command->name, gn_rpc_client_outdated(cli->client),
                       is_change && was_sent && !was_rejected ? " The node may have carried out the request." : "");
}

void gn_cli_warn_of_outdated_node(const struct gn_cli *cli)
{
    const char *version = gn_rpc_client_outdated(cli->client);
    if (version)
        gn_cli_warn("the running node is %s, but most commands need " GN_RPC_OLDEST_NODE " or later. Restart the node",
                    version);
}

/* Returns a sentence for the error message if the node continues the operation after the command exits. */
static const char *continuation_hint(const struct gn_cli *cli)
{
    if (!is_command(cli, "fetch"))
        return "";
    if (gn_cli_value(cli, "standalone") || gn_cli_value(cli, "delete"))
        return ". To resume the download, run the same command again";
    return gn_cli_service_is_other_user(cli)
               ? ". The node continues the download into its data folder. To get the files, run the same command again"
               : ". The node continues the download in the background; see 'ghostnet files'";
}

int gn_cli_report_write_error(const struct gn_cli *cli)
{
    __fpurge(stdout); /* Discard the buffered output, so that the final flush does not fail again. */
    clearerr(stdout);
    if (cli->write_error == EPIPE)
        return GN_EXIT_DONE;
    return gn_cli_fail(GN_EXIT_FAILED, "cannot write to stdout: %s", strerror(cli->write_error));
}

int gn_cli_report_request_error(struct gn_cli *cli, enum gn_err err, const struct gn_rpc_response *response)
{
    const char *detail = *response->detail ? response->detail : gn_err_text(err);
    if (cli->bar)
        gn_progress_end(cli->bar);
    if (cli->write_error)
        return gn_cli_report_write_error(cli);
    if (gn_rpc_client_interrupted(cli->client) && cli->listening)
        return GN_EXIT_INTERRUPTED;
    if (gn_rpc_client_interrupted(cli->client))
        return gn_cli_fail(GN_EXIT_INTERRUPTED, "%s: interrupted%s", cli->command->name, continuation_hint(cli));
    if (err == GN_E_UNREACHABLE && gn_rpc_client_no_node(cli->client))
        return gn_cli_fail(GN_EXIT_NO_NODE,
                           "no node is running on the data folder %s. Start one with 'ghostnet run'%s%s", cli->data_dir,
                           is_command(cli, "fetch") ? ", or pass --standalone" : "", gn_cli_service_hint(cli));
    if (err == GN_E_TIMEOUT && response->status != 0 && *continuation_hint(cli))
        return gn_cli_fail(GN_EXIT_TIMEOUT, "%s: timed out%s", cli->command->name, continuation_hint(cli));
    if (err == GN_E_TIMEOUT && response->status == 200 && cli->listening && cli->timeout_us)
        return gn_cli_fail(GN_EXIT_TIMEOUT, "%s: " GN_CLI_TIME_PASSED, cli->command->name);
    /* A timeout that the node itself reports has its own explanation, and waiting longer often cannot help. */
    if (err == GN_E_TIMEOUT && response->status < 400)
        return gn_cli_fail(GN_EXIT_TIMEOUT, "%s: %s. Use --timeout to wait longer", cli->command->name, detail);
    if (err == GN_E_CLOSED)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "%s: %s. The node may be stopping; run the command again after it has restarted",
                           cli->command->name, detail);
    if ((err == GN_E_NOT_FOUND && strcmp(detail, "no such resource") == 0) || response->status == 405)
        return gn_cli_fail(
            GN_EXIT_FAILED, /* GN_EXIT_NOT_FOUND would be a statement about the key or the link. */
            "%s: the running node does not know this request. If ghostnet was upgraded, restart the node",
            cli->command->name);
    /* The commands send only ids, "own" and the word for the default space. */
    if (err == GN_E_INVALID && strstr(detail, "invalid path parameter \"space\""))
        return gn_cli_fail(GN_EXIT_FAILED,
                           "%s: the running node has no default space. If ghostnet was upgraded, restart the node",
                           cli->command->name);
    if (err == GN_E_FULL && is_command(cli, "subscribe"))
        return gn_cli_fail(GN_EXIT_REFUSED, "%s: %s", cli->command->name, detail);
    if (err == GN_E_EXISTS && is_command(cli, "fetch") && !gn_cli_value(cli, "force"))
        return gn_cli_fail(gn_cli_exit_of(err), "%s: %s. Use --force to overwrite it", cli->command->name, detail);
    return gn_cli_fail(gn_cli_exit_of(err), "%s: %s", cli->command->name, detail);
}

/* Returns true if a node may be about to open its socket. Scripts run `ghostnet run & ghostnet put x`, so the node
 * may not even have created its data folder yet. */
static bool may_node_be_starting(const struct gn_cli *cli, gn_time_us waited)
{
    const gn_time_us grace = is_command(cli, "id") ? ID_START_GRACE : START_GRACE;
    return waited < READY_TIMEOUT && (waited < grace || gn_datadir_is_locked(cli->data_dir));
}

/* Waits until a node that has just started has joined the network. Returns true if the node started recently, so a
 * failed lookup is worth repeating. Uses a separate client to keep the caller's response valid. */
static bool wait_for_first_join(const struct gn_cli *cli)
{
    struct gn_rpc_client *client = NULL;
    struct gn_rpc_response response;
    const struct gn_rpc_request request = {.method = "GET", .target = "/v1/node", .timeout_us = GN_SECONDS(2)};
    bool ready = false, just_started = new_client(&client, cli) == GN_OK;
    while (just_started && !ready) {
        just_started = gn_rpc_call(client, &response, &request) == GN_OK;
        json_t *node = just_started ? json_loadb((const char *)response.body.data, response.body.len, 0, NULL) : NULL;
        ready = json_is_true(json_object_get(node, "ready"));
        just_started = json_is_object(node) && gn_cli_number(node, "uptime_ms") * 1000 < JOIN_TIMEOUT;
        json_decref(node);
        if (just_started && !ready)
            (void)usleep(START_POLL_US);
    }
    gn_rpc_client_free(client);
    return just_started;
}

static enum gn_err call_node(struct gn_cli *cli, struct gn_rpc_request *request, struct gn_rpc_response *response)
{
    const gn_time_us began = gn_os_clock_now();
    for (;;) {
        enum gn_err err = gn_rpc_call(cli->client, response, request);
        const gn_time_us waited = gn_os_clock_now() - began;
        if (err != GN_E_UNREACHABLE || !gn_rpc_client_no_node(cli->client) || !may_node_be_starting(cli, waited) ||
            (request->timeout_us && waited > request->timeout_us))
            return err;
        (void)usleep(START_POLL_US);
    }
}

int gn_cli_request(struct gn_cli *cli, struct gn_rpc_request *request, gn_time_us default_timeout,
                   struct gn_rpc_response *response, json_t **body)
{
    struct gn_rpc_response own;
    response = response ? response : &own;
    if (body)
        *body = NULL;
    int code = open_client(cli);
    if (code)
        return code;
    if (request->timeout_us == 0)
        request->timeout_us = cli->timeout_us;
    if (request->timeout_us == 0)
        *(request->on_line || request->on_bytes ? &request->idle_timeout_us : &request->timeout_us) = default_timeout;
    request->interruptible = true;
    request->refuses_outdated = !accepts_outdated_node(cli);
    enum gn_err err = call_node(cli, request, response);
    if (err == GN_E_NOT_FOUND && strcmp(request->method, "GET") == 0 && wait_for_first_join(cli))
        err = call_node(cli, request, response);
    if (err && cli->is_optional)
        return gn_cli_exit_of(err);
    const bool is_outdated = gn_rpc_client_outdated(cli->client) != NULL;
    if (err == GN_E_VERSION && is_outdated)
        return report_outdated_node(cli, request, response->status);
    /* An outdated node can lack the route of a section of `status`, which is then omitted. */
    if (err == GN_E_NOT_FOUND && (cli->allow_not_found || is_outdated))
        return GN_EXIT_NOT_FOUND;
    if (cli->outlives_node && (err == GN_E_CLOSED || gn_rpc_client_no_node(cli->client)))
        return GN_CLI_NODE_STOPPED;
    if (err && !cli->stream_complete)
        return gn_cli_report_request_error(cli, err, response);
    if (body) {
        *body = gn_json_load(NULL, response->body);
        if (!*body)
            return gn_cli_fail(
                GN_EXIT_FAILED,
                "the node's response is not valid JSON. Check that the node runs the same version as this command");
    }
    return GN_EXIT_DONE;
}

int gn_cli_requestf(struct gn_cli *cli, json_t **response, gn_time_us default_timeout, const char *method,
                    const char *format, ...)
{
    char target[GN_RPC_TARGET_MAX];
    struct gn_rpc_request request = {.method = method, .target = target};
    struct gn_rpc_response raw = {0};
    va_list args;
    va_start(args, format);
    const int len = vsnprintf(target, sizeof target, format, args);
    va_end(args);
    if (response)
        *response = NULL;
    if (len < 0 || (size_t)len >= sizeof target)
        return gn_cli_fail(GN_EXIT_REFUSED, "%s: the request is longer than %zu bytes", cli->command->name,
                           sizeof target - 1U);
    const bool may_be_empty = strcmp(method, "DELETE") == 0;
    const int code = gn_cli_request(cli, &request, default_timeout, &raw, may_be_empty ? NULL : response);
    if (!code && response && may_be_empty)
        *response = json_loadb((const char *)raw.body.data, raw.body.len, 0, NULL);
    return code;
}

static void *await_reader(void *unused)
{
    struct pollfd out = {.fd = STDOUT_FILENO}; /* poll reports POLLERR even if no events are requested. */
    (void)unused;
    while (poll(&out, 1, -1) < 0 && errno == EINTR)
        continue;
    if (out.revents & POLLERR)
        (void)kill(getpid(), SIGTERM);
    return NULL;
}

void gn_cli_stop_with_reader(void)
{
    struct stat out;
    sigset_t held, all;
    pthread_t thread;
    if (fstat(STDOUT_FILENO, &out) != 0 || !S_ISFIFO(out.st_mode))
        return;
    (void)sigfillset(&all); /* The thread must not receive a signal that the main thread blocks between two requests. */
    (void)pthread_sigmask(SIG_BLOCK, &all, &held);
    if (pthread_create(&thread, NULL, await_reader, NULL) == 0)
        (void)pthread_detach(thread);
    (void)sigaddset(&held, SIGTERM);
    (void)pthread_sigmask(SIG_SETMASK, &held, NULL);
}

int gn_cli_delete(struct gn_cli *cli, const char *collection, const char *name)
{
    struct gn_rpc_target target;
    gn_rpc_target_init(&target, collection);
    gn_rpc_target_segment(&target, gn_slice_str(name));
    return gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target.text}, COLLECTION_TIMEOUT,
                          NULL, NULL);
}

int gn_cli_list(struct gn_cli *cli, const char *name, void (*print)(const json_t *item), const char *if_empty,
                const char *advice)
{
    char target[64];
    json_t *response = NULL;
    (void)snprintf(target, sizeof target, "/v1/%s", name);
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target},
                                    COLLECTION_TIMEOUT, NULL, &response);
    const json_t *items = json_object_get(response, name);
    for (size_t i = 0; i < json_array_size(items); i++)
        (cli->json ? gn_cli_print_json : print)(json_array_get(items, i));
    const char *message = json_array_size(items) == 0 ? if_empty : advice;
    if (!code && !cli->json && message && fflush(stdout) == 0)
        gn_cli_say(cli, "%s", message);
    json_decref(response);
    return code;
}

int gn_cli_post(struct gn_cli *cli, const struct gn_rpc_request *request, gn_time_us default_timeout, json_t *body,
                json_t **response)
{
    if (response)
        *response = NULL;
    if (!body)
        return gn_cli_fail(GN_EXIT_USAGE, "%s: invalid argument: expected UTF-8 text", cli->command->name);
    char *text = json_dumps(body, JSON_COMPACT);
    json_decref(body);
    if (!text)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    struct gn_rpc_request post = *request;
    post.method = "POST";
    post.body = gn_slice_str(text);
    const int code = gn_cli_request(cli, &post, default_timeout, NULL, response);
    explicit_bzero(text, post.body.len); /* The body may contain a ticket. */
    free(text);
    return code;
}

bool gn_cli_skips_existing(struct gn_cli *cli, int *code, const char *target, const char *array, const char *name)
{
    json_t *response = NULL, *entry = NULL, *found = NULL;
    size_t i = 0;
    if (!gn_cli_value(cli, "if-missing"))
        return false;
    *code = name && *name ? gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target},
                                           GN_SECONDS(15), NULL, &response)
                          : gn_cli_fail(GN_EXIT_USAGE, "--if-missing requires a name");
    if (*code || !name)
        return true;
    json_array_foreach(json_object_get(response, array), i, entry)
    {
        const double expires = gn_cli_number(entry, "expires");
        if (strcmp(gn_cli_text(entry, "name"), name) == 0 && !json_is_true(json_object_get(entry, "revoked")) &&
            (expires == 0 || expires > (double)gn_os_clock_wall()))
            found = entry;
    }
    if (found && cli->json)
        gn_cli_print_json(found);
    else if (found && strcmp(array, "spaces") == 0)
        (void)printf("%s\n", gn_cli_text(found, "id"));
    if (found)
        gn_cli_say(cli, "'%s' already exists, so nothing was created", name);
    json_decref(response);
    return found != NULL;
}

int gn_cli_listen(struct gn_cli *cli, struct gn_rpc_request *request)
{
    cli->listening = true;
    gn_cli_stop_with_reader();
    int code = gn_cli_request(cli, request, 0, NULL, NULL);
    if (code == GN_EXIT_INTERRUPTED || cli->write_error == EPIPE)
        return GN_EXIT_DONE;
    code = code ? code : cli->refusal_code;
    return code ? code : gn_cli_fail(GN_EXIT_FAILED, "%s: " GN_CLI_NODE_HAS_STOPPED, cli->command->name);
}

/* Prints a piece of JSON text. Jansson escapes only the C0 controls, so the other unsafe characters are escaped here.
 * They occur only inside strings, and Jansson does not split a character between two pieces. */
static int print_json_piece(const char *text, size_t len, void *data)
{
    size_t printed = 0;
    (void)data;
    for (size_t i = 0, n; i < len; i += n) {
        uint32_t unsafe = 0;
        n = (uint8_t)text[i] < 0x7fU ? 1 : gn_name_next_char(&unsafe, gn_slice_of(text + i, len - i));
        if (!unsafe)
            continue;
        (void)fwrite(text + printed, 1, i - printed, stdout);
        (void)printf("\\u%04X", (unsigned)unsafe);
        printed = i + n;
    }
    return fwrite(text + printed, 1, len - printed, stdout) == len - printed ? 0 : -1;
}

void gn_cli_print_json(const json_t *value)
{
    (void)json_dump_callback(value, print_json_piece, NULL, GN_JSON_PRINTED);
    (void)fputc('\n', stdout);
}

void gn_cli_print_result(const struct gn_cli *cli, const json_t *result, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (cli->json)
        gn_cli_print_json(result);
    else
        gn_cli_vsay(cli, format, args);
    va_end(args);
}

enum gn_err gn_cli_end_line(struct gn_cli *cli)
{
    if (fflush(stdout) == 0)
        return GN_OK;
    cli->write_error = errno;
    return GN_E_CANCELLED;
}

int gn_cli_read_limited(uint8_t **data, size_t *len, const char *argument, size_t max, const char *too_long)
{
    bool from_stdin = !argument || strcmp(argument, "-") == 0;
    *data = NULL;
    *len = from_stdin ? 0 : strlen(argument);
    uint8_t *buf = malloc(max + 1);
    if (!buf)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    if (from_stdin && gn_os_io_read(STDIN_FILENO, buf, max + 1, len)) {
        free(buf);
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read from stdin: %s", strerror(errno));
    }
    if (*len > max) {
        free(buf);
        return gn_cli_fail(GN_EXIT_REFUSED, "%s", too_long);
    }
    if (!from_stdin && *len > 0)
        memcpy(buf, argument, *len);
    *data = buf;
    return GN_EXIT_DONE;
}

int gn_cli_read_value(uint8_t **data, size_t *len, const char *argument, size_t max)
{
    char too_long[128];
    (void)snprintf(too_long, sizeof too_long,
                   "the input is too long: expected at most %zu bytes. Use 'ghostnet share' for larger data", max);
    return gn_cli_read_limited(data, len, argument, max, too_long);
}

int gn_cli_expect_stdin(struct gn_cli *cli, const char *what)
{
    struct gn_rpc_request alive = {.method = "GET", .target = "/v1/node"};
    /* Check that the node is running now, so that the command fails before the user types any input. */
    int code = gn_cli_request(cli, &alive, GN_SECONDS(5), NULL, NULL);
    if (!code && what && isatty(STDIN_FILENO))
        gn_cli_say(cli, "Type %s, then press Ctrl-D on an empty line. Press Ctrl-C to cancel.", what);
    return code;
}

void gn_cli_warn_if_file_name(const struct gn_cli *cli, const char *value, const char *command)
{
    struct stat st;
    if (strcmp(value, "-") != 0 && stat(value, &st) == 0 && S_ISREG(st.st_mode))
        gn_cli_say(cli,
                   "note: stored the name '%.80s', not the contents of that file. Use 'ghostnet %s < %.80s' to store "
                   "the contents, or 'ghostnet share %.80s' to share the file",
                   value, command, value, value);
}

/* Reads `in` up to its end or a NUL, which no text has, and leaves room for one more byte. Returns 0 or an errno value.
 * An endless text fails when it has filled half of the machine's memory. */
static int read_stream(uint8_t **data, size_t *len, FILE *in)
{
    const uint64_t memory = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    static_assert(TEXT_STEP % TEXT_PIECE == 0, "the pieces must fill the buffer exactly");
    size_t examined = 0;
    do {
        if (*len % TEXT_STEP == 0) {
            uint8_t *grown = *len < memory / 2U && *len < SIZE_MAX / 2U ? realloc(*data, *len + TEXT_STEP + 1U) : NULL;
            if (!grown)
                return ENOMEM;
            *data = grown;
        }
        examined = *len;
        *len += fread(*data + *len, 1, TEXT_PIECE, in);
        if (ferror(in))
            return errno;
    } while (!feof(in) && !gn_plain_has_nul(gn_slice_of(*data, *len), examined));
    return 0;
}

int gn_cli_read_text(uint8_t **text, size_t *len, const char *path)
{
    *text = NULL;
    *len = 0;
    FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    const int why = in ? read_stream(text, len, in) : errno;
    if (in && in != stdin)
        (void)fclose(in);
    struct gn_plain_error fault = {0};
    if (!why && gn_plain_lines(gn_alloc_default(), text, len, &fault) == GN_OK)
        return GN_EXIT_DONE;
    free(*text);
    *text = NULL;
    *len = 0;
    if (fault.cause)
        return gn_cli_fail(GN_EXIT_USAGE, "%s:%u: %s", strcmp(path, "-") == 0 ? "stdin" : path, fault.line,
                           fault.cause);
    if (why && why != ENOMEM)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", path, strerror(why));
    return gn_cli_fail(GN_EXIT_USAGE,
                       "cannot read %s: the file is too large for this machine's memory. Split it into smaller files",
                       path);
}

unsigned long long gn_cli_whole_seconds(gn_time_us us)
{
    return (unsigned long long)((us + GN_SECONDS(1) - 1) / GN_SECONDS(1));
}

void gn_cli_format_expiry(char out[GN_CLI_EXPIRY_MAX], json_int_t expires)
{
    char text[GN_UNITS_TEXT_MAX];
    gn_wall_s now = gn_os_clock_wall();
    if (expires <= 0 || (gn_wall_s)expires <= now) {
        (void)snprintf(out, GN_CLI_EXPIRY_MAX, "%s", expires == 0 ? "no end" : "expired");
        return;
    }
    gn_units_show_duration(text, GN_SECONDS((gn_wall_s)expires - now));
    (void)snprintf(out, GN_CLI_EXPIRY_MAX, "%.30s left", text);
}

const char *gn_cli_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

void gn_cli_print_addresses(const json_t *addresses)
{
    size_t i = 0;
    json_t *address = NULL;
    json_array_foreach(addresses, i, address)
    {
        (void)printf("%s%s", i ? ", " : "", json_string_value(address));
    }
    (void)printf("%s\n", i ? "" : "none");
}

const char *gn_cli_plural(double n)
{
    return n >= 1 && n < 2 ? "" : "s";
}

void gn_cli_sanitize(char *out, size_t cap, const char *text)
{
    const size_t len = gn_utf8_cut((const uint8_t *)text, strlen(text), cap - 1);
    memmove(out, text, len);
    out[len] = '\0';
    gn_name_mask(out, false);
}

double gn_cli_number(const json_t *object, const char *name)
{
    return json_number_value(json_object_get(object, name));
}

int gn_cli_absolute(char out[PATH_MAX], const char *path)
{
    char cwd[PATH_MAX];
    int n = 0;
    if (path[0] == '\0')
        return gn_cli_fail(GN_EXIT_USAGE, "the path is empty. Use '.' for the current folder");
    if (path[0] == '/')
        n = snprintf(out, PATH_MAX, "%s", path);
    else if (getcwd(cwd, sizeof cwd))
        n = snprintf(out, PATH_MAX, "%s/%s", cwd, path);
    if (n <= 0 || n >= PATH_MAX)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "cannot resolve the path '%.60s': it is too long, or the current folder no longer exists",
                           path);
    return GN_EXIT_DONE;
}

void gn_cli_restore_environment(void)
{
    const char *pool_size = getenv("UV_THREADPOOL_SIZE");
    if (pool_size && strcmp(pool_size, GN_JOB_POOL_SIZE) == 0) /* main sets this variable, and Node.js reads it too. */
        (void)unsetenv("UV_THREADPOOL_SIZE");
}
