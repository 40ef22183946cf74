/* cli/commands/files/fetch_stdout.c - reads a file from the node while the node downloads it.
 *
 * If the node neither has the file nor is fetching it, the command starts a transfer into the data folder, and removes
 * that copy at the end. Whenever a response ends early, the command examines the transfer and continues with a Range
 * request. It therefore survives a provider that is away for a while, and a consumer that pauses. If the command is
 * killed, for example because its terminal was closed, a child process removes the copy.
 */
#include "cli/commands/files/fetch_stdout.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_child.h"
#include "base/os_clock.h"
#include "cli/commands/files/transfer.h"
#include "cli/term/progress.h"
#include "overlay/files/manifest.h"

/* Maximum number of consecutive attempts that deliver nothing while no transfer is running. A retry is needed if a
 * concurrent command deletes the node's copy. */
#define IDLE_ATTEMPTS_MAX 5U
#define READ_TIMEOUT_S "3" /* After this many seconds without data, the command explains why the transfer waits. */
#define CALL_TIMEOUT GN_SECONDS(10)
#define FINISH_TIMEOUT GN_SECONDS(120)
#define WHY_SHOWN 320U

static const char is_folder[] =
    "cannot write a folder to stdout. Use -o PATH to download it, or --only to select one file";

/* A message to the cleaning process that identifies the current copy. */
struct copy_note {
    uint64_t transfer; /* 0 if nothing has to be removed. */
    char content[GN_ID_TEXT_LEN + 1];
};

struct piped {
    struct gn_cli *cli;
    const struct gn_file_link *link;
    const char *link_text;
    char root[GN_ID_TEXT_LEN + 1], content[GN_ID_TEXT_LEN + 1];
    struct gn_rpc_target target;
    uint64_t size; /* The expected size for the progress bar, or 0. */
    uint64_t written;
    uint64_t transfer;           /* The id of the transfer that this command has started, or 0. */
    struct gn_os_child *cleaner; /* The cleaning process, or NULL if there is none. */
    gn_time_us deadline;
    /* A truncated link may name a folder, so the first bytes are held back until they show that the content is not a
     * manifest. */
    bool is_file;
    uint8_t begin[GN_MANIFEST_BEGIN];
    size_t begin_len;
    struct gn_progress bar;
    char why[WHY_SHOWN]; /* The most recently printed reason why the transfer waits. */
};

static enum gn_err write_out(struct piped *p, struct gn_slice bytes)
{
    if (fwrite(bytes.data, 1, bytes.len, stdout) != bytes.len || fflush(stdout) != 0) {
        p->cli->write_error = errno;
        return GN_E_CANCELLED;
    }
    p->written += bytes.len;
    gn_progress_update(&p->bar, p->link->name, p->written, p->size, 0);
    return GN_OK;
}

static enum gn_err on_bytes(void *data, struct gn_slice bytes)
{
    struct piped *p = data;
    if (p->is_file)
        return write_out(p, bytes);
    const size_t n = bytes.len < sizeof p->begin - p->begin_len ? bytes.len : sizeof p->begin - p->begin_len;
    memcpy(p->begin + p->begin_len, bytes.data, n);
    p->begin_len += n;
    if (p->begin_len < sizeof p->begin)
        return GN_OK;
    if (gn_manifest_is_claimed(gn_slice_of(p->begin, p->begin_len)))
        return GN_E_AGAIN; /* The request is repeated if require_file finds that the content is a file. */
    p->is_file = true;
    const enum gn_err err = write_out(p, gn_slice_of(p->begin, p->begin_len));
    return err ? err : write_out(p, gn_slice_of(bytes.data + n, bytes.len - n));
}

static enum gn_err skip_line(void *data, struct gn_slice line)
{
    (void)data;
    (void)line;
    return GN_OK;
}

/* Returns the time until --timeout expires, or 0 without that option. */
static gn_time_us time_left(const struct piped *p)
{
    return p->deadline ? gn_time_max(gn_time_sub(p->deadline, gn_os_clock_now()), 1) : 0;
}

/* Requests the bytes that have not been written yet. Prints no error. */
static enum gn_err read_rest(struct piped *p, struct gn_rpc_response *response)
{
    char text[48];
    (void)snprintf(text, sizeof text, "bytes=%llu-", (unsigned long long)p->written);
    const struct gn_http_header range = gn_http_header_of("Range", text);
    const struct gn_rpc_request get = {.method = "GET",
                                       .target = p->target.text,
                                       .headers = &range,
                                       .headers_len = p->written > 0,
                                       .timeout_us = time_left(p),
                                       .interruptible = true,
                                       .on_bytes = on_bytes,
                                       .data = p};
    p->begin_len = 0;
    const enum gn_err err = gn_rpc_call(p->cli->client, response, &get);
    return err || p->is_file ? err : write_out(p, gn_slice_of(p->begin, p->begin_len));
}

/* Decides whether content that starts like a manifest is a folder, by trying to list it. */
static int require_file(struct piped *p)
{
    struct gn_rpc_response response;
    json_t *body = json_pack("{s:s,s:b}", "link", p->link_text, "list", 1);
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    json_decref(body);
    if (!text)
        return gn_cli_fail(GN_EXIT_FAILED, "fetch: out of memory");
    const struct gn_rpc_request list = {.method = "POST",
                                        .target = "/v1/transfers",
                                        .body = gn_slice_str(text),
                                        .timeout_us = time_left(p),
                                        .interruptible = true,
                                        .on_line = skip_line};
    const enum gn_err err = gn_rpc_call(p->cli->client, &response, &list);
    free(text);
    p->is_file = err == GN_E_UNSUPPORTED;
    if (!err)
        return gn_cli_fail(GN_EXIT_USAGE, is_folder);
    return p->is_file ? GN_EXIT_DONE : gn_cli_fail(gn_cli_exit_of(err), "fetch: %s", response.detail);
}

/* ---- the transfer ---- */

static void notify_cleaner(const struct piped *p, uint64_t transfer)
{
    struct copy_note note;
    memset(&note, 0, sizeof note);
    note.transfer = transfer;
    memcpy(note.content, p->content, sizeof note.content);
    if (p->cleaner)
        (void)!gn_os_child_write(p->cleaner, &note, sizeof note);
}

static int start_transfer(struct piped *p)
{
    json_t *started = NULL;
    json_t *body = gn_cli_transfer_with_only(p->cli, json_pack("{s:s,s:b}", "link", p->link_text, "separate", 1));
    if (!body)
        return gn_cli_fail(GN_EXIT_FAILED, "invalid link or pattern: expected UTF-8 text");
    const int code =
        gn_cli_post(p->cli, &(struct gn_rpc_request){.target = "/v1/transfers"}, CALL_TIMEOUT, body, &started);
    p->transfer = (uint64_t)gn_cli_number(started, "id");
    notify_cleaner(p, p->transfer);
    json_decref(started);
    return code;
}

static void explain_wait(struct piped *p, const json_t *transfer)
{
    char why[WHY_SHOWN];
    gn_cli_sanitize(why, sizeof why, gn_cli_text(transfer, "detail"));
    if (!*why || strcmp(why, p->why) == 0)
        return;
    gn_progress_end(&p->bar);
    gn_cli_say(p->cli, "%s", why);
    memcpy(p->why, why, sizeof why);
}

/* Fails if this command's transfer has failed or was cancelled. Sets *running if any transfer of the link is running.
 */
static int check_transfers(struct piped *p, bool *running)
{
    char target[48];
    json_t *list = NULL, *transfer = NULL;
    size_t i = 0;
    bool failed = false;
    const int code = gn_cli_request(p->cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/transfers"},
                                    CALL_TIMEOUT, NULL, &list);
    json_array_foreach(json_object_get(list, "transfers"), i, transfer)
    {
        const bool ended_badly = json_is_object(json_object_get(transfer, "error"));
        if (strcmp(gn_cli_text(transfer, "root"), p->root) != 0)
            continue;
        failed |= ended_badly && (uint64_t)gn_cli_number(transfer, "id") == p->transfer;
        if (ended_badly || strcmp(gn_cli_text(transfer, "state"), "done") == 0)
            continue;
        *running = true;
        explain_wait(p, transfer);
    }
    json_decref(list);
    if (!failed)
        return code;
    /* Watching a failed transfer reports its error in the same way as an ordinary fetch. */
    (void)snprintf(target, sizeof target, "/v1/transfers/%llu", (unsigned long long)p->transfer);
    struct gn_rpc_request watch = {.method = "GET", .target = target, .on_line = skip_line};
    const int reported = gn_cli_request(p->cli, &watch, CALL_TIMEOUT, NULL, NULL);
    return reported ? reported : GN_EXIT_FAILED;
}

static enum gn_err call_quietly(struct piped *p, struct gn_rpc_response *response, const char *method,
                                const char *target)
{
    const struct gn_rpc_request request = {.method = method, .target = target, .timeout_us = CALL_TIMEOUT};
    return gn_rpc_call(p->cli->client, response, &request);
}

/* Returns true if the node lists the file as an unpinned download in its data folder. */
static bool is_temporary_copy(struct piped *p)
{
    struct gn_rpc_response response;
    json_t *file = NULL;
    size_t i = 0;
    bool temporary = false;
    if (call_quietly(p, &response, "GET", "/v1/files"))
        return false;
    json_t *list = json_loadb((const char *)response.body.data, response.body.len, 0, NULL);
    json_array_foreach(json_object_get(list, "files"), i, file)
    {
        temporary |= strcmp(gn_cli_text(file, "root"), p->content) == 0 &&
                     strcmp(gn_cli_text(file, "state"), "complete") == 0 &&
                     json_is_true(json_object_get(file, "kept")) && !json_is_true(json_object_get(file, "pinned"));
    }
    json_decref(list);
    return temporary;
}

/* Ends this command's transfer and deletes its copy. Errors are ignored, because they do not affect the output. */
static void remove_copy(struct piped *p, bool complete)
{
    char target[GN_ID_TEXT_LEN + 32];
    struct gn_rpc_response response;
    (void)snprintf(target, sizeof target, "/v1/transfers/%llu", (unsigned long long)p->transfer);
    const struct gn_rpc_request watch = {
        .method = "GET", .target = target, .timeout_us = FINISH_TIMEOUT, .interruptible = true, .on_line = skip_line};
    /* A complete transfer may finish, because another command may be reading the same copy. */
    if (!complete || gn_rpc_call(p->cli->client, &response, &watch))
        (void)call_quietly(p, &response, "DELETE", target);
    (void)snprintf(target, sizeof target, "/v1/files/%s", p->content);
    if (is_temporary_copy(p))
        (void)call_quietly(p, &response, "DELETE", target);
}

/* Waits until the command has ended, and removes the copy that it has left. */
static int run_cleaner(void *data)
{
    struct piped *p = data;
    struct copy_note note, last = {0};
    (void)setsid();
    (void)signal(SIGTERM, SIG_IGN);
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++)
        (void)dup2(STDIN_FILENO, fd); /* The consumer must see end of file when the command ends. */
    while (read(STDIN_FILENO, &note, sizeof note) == (ssize_t)sizeof note)
        last = note;
    p->transfer = last.transfer;
    memcpy(p->content, last.content, sizeof p->content);
    p->cli->client = NULL;
    if (p->transfer && gn_cli_request(p->cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"},
                                      CALL_TIMEOUT, NULL, NULL) == GN_EXIT_DONE)
        remove_copy(p, false);
    return GN_EXIT_DONE;
}

/* A signal handler could not do this work, because the command is often blocked in a write. If the process cannot be
 * started, the command works without it. A temporary node needs no such process. */
static void start_cleaner(struct piped *p)
{
    const struct gn_os_child_config config = {
        .run = run_cleaner, .data = p, .pipes_stdin = true, .outlives_parent = true};
    if (!gn_cli_value(p->cli, "standalone"))
        (void)!gn_os_child_start(&p->cleaner, &config);
}

static void stop_cleaner(const struct piped *p)
{
    struct gn_os_child_exit exit;
    if (!p->cleaner)
        return;
    notify_cleaner(p, 0);
    (void)!gn_os_child_finish(p->cleaner, &exit, GN_TIME_NEVER);
    gn_os_child_free(p->cleaner);
}

/* ---- the command ---- */

/* Reports a failed request that must not be repeated. Returns GN_EXIT_DONE if the command may try again. */
static int report_final_error(struct piped *p, enum gn_err err, const struct gn_rpc_response *response)
{
    const bool may_repeat =
        response->status < 400 || err == GN_E_NOT_FOUND || err == GN_E_CHANGED || err == GN_E_TIMEOUT;
    gn_progress_end(&p->bar);
    if (p->cli->write_error)
        return gn_cli_report_write_error(p->cli);
    if (gn_rpc_client_interrupted(p->cli->client))
        return gn_cli_fail(GN_EXIT_INTERRUPTED, "fetch: interrupted after %llu bytes", (unsigned long long)p->written);
    if (p->deadline && gn_os_clock_now() >= p->deadline)
        return gn_cli_fail(GN_EXIT_TIMEOUT, "fetch: timed out after %llu bytes. Use --timeout to wait longer",
                           (unsigned long long)p->written);
    return may_repeat ? GN_EXIT_DONE : gn_cli_fail(gn_cli_exit_of(err), "fetch: %s", response->detail);
}

static int copy_to_stdout(struct piped *p)
{
    for (unsigned idle = 0; idle < IDLE_ATTEMPTS_MAX;) {
        struct gn_rpc_response response;
        const uint64_t before = p->written;
        bool running = false;
        const enum gn_err err = read_rest(p, &response);
        if (!err)
            return GN_EXIT_DONE;
        const bool missing = response.status >= 400 && err != GN_E_TIMEOUT;
        int code = report_final_error(p, err, &response);
        if (code || p->cli->write_error)
            return code;
        code = !p->is_file && p->begin_len == sizeof p->begin ? require_file(p) : check_transfers(p, &running);
        if (!code && missing)
            code = start_transfer(p);
        if (code)
            return code;
        idle = p->written > before || (running && !missing) ? 0 : idle + 1U;
    }
    return gn_cli_fail(GN_EXIT_FAILED, "fetch: the node cannot read the file beyond byte %llu. See 'ghostnet logs'",
                       (unsigned long long)p->written);
}

static bool lists_link(const json_t *entries)
{
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (strcmp(gn_cli_text(json_array_get(entries, i), "kind"), "symlink") == 0)
            return true;
    return false;
}

/* Finds the one file that --only selects. */
static int choose_entry(struct piped *p)
{
    json_t *page = NULL;
    int code = gn_cli_transfer_list(p->cli, p->link_text);
    if (!code)
        code = gn_cli_transfer_entries(p->cli, &page, &p->link->root, 0);
    if (code)
        return code;
    const json_t *entries = json_object_get(page, "entries"), *entry = json_array_get(entries, 0);
    if (lists_link(entries)) /* The count includes the link's file, although the patterns may match only the link. */
        code = gn_cli_fail(GN_EXIT_USAGE, "cannot write a symbolic link to stdout. Select only the file that it leads "
                                          "to, which 'ghostnet ls --only' lists");
    else if (gn_cli_number(page, "count") > 1)
        code = gn_cli_fail(GN_EXIT_USAGE, "cannot write several files to stdout: --only matches %.0f entries",
                           gn_cli_number(page, "count"));
    else if (strcmp(gn_cli_text(entry, "kind"), "folder") == 0)
        code = gn_cli_fail(GN_EXIT_USAGE, is_folder);
    gn_rpc_target_query(&p->target, "path", gn_slice_str(gn_cli_text(entry, "path")));
    if (!code && p->target.overflow)
        code = gn_cli_fail(GN_EXIT_FAILED, "the file's path is too long for '-o -'. Use -o PATH to download the file");
    (void)snprintf(p->content, sizeof p->content, "%s", gn_cli_text(entry, "id"));
    p->size = (uint64_t)gn_cli_number(entry, "size");
    p->is_file = true;
    json_decref(page);
    return code;
}

int gn_cli_fetch_stdout(struct gn_cli *cli, const struct gn_file_link *link, const char *text)
{
    struct piped p = {.cli = cli, .link = link, .link_text = text, .size = link->has_size ? link->size : 0};
    const bool only = gn_cli_value(cli, "only") != NULL;
    if (link->folder && !only)
        return gn_cli_fail(GN_EXIT_USAGE, is_folder);
    p.deadline = cli->timeout_us ? gn_time_add(gn_os_clock_now(), cli->timeout_us) : 0;
    gn_id_print(p.root, &link->root);
    memcpy(p.content, p.root, sizeof p.content);
    gn_rpc_target_init(&p.target, "/v1/files/");
    gn_rpc_target_raw(&p.target, p.root);
    gn_rpc_target_query(&p.target, "timeout", gn_slice_str(READ_TIMEOUT_S));
    start_cleaner(&p);
    /* Both calls connect to the node, and report a missing node. */
    int code = only ? choose_entry(&p)
                    : gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, CALL_TIMEOUT,
                                     NULL, NULL);
    gn_progress_init(&p.bar, cli);
    p.bar.on &= !isatty(STDOUT_FILENO);
    if (!code)
        code = copy_to_stdout(&p);
    gn_progress_end(&p.bar);
    if (p.transfer)
        remove_copy(&p, !code && !cli->write_error);
    stop_cleaner(&p);
    return code;
}
