/* cli/web/receive.c - the command `receive --web`: the upload page, the question, and the messages on the terminal. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/units.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/prompt.h"
#include "cli/web/options.h"
#include "cli/web/site.h"
#include "node/web/inbox.h"
#include "node/web/page.h"
#include "rpc/json/json.h"
#include "storage/blob/os_place.h"

#define STALL_TIMEOUT GN_SECONDS(10) /* An upload without data for this long no longer delays the timeout. */
#define SHOWN_MAX 512U
#define MISSING_SHOWN_MAX 10U
#define FAILURES_SHOWN_MAX 100U

struct web_receiving {
    struct gn_web_site site;
    struct gn_web_inbox inbox;
    unsigned failures_shown;
    bool is_declined; /* The user has declined, and no other upload or visitor keeps the link open. */
    bool was_complete;
};

static void show_upload_page(const struct gn_web_request *r)
{
    struct gn_web_page page;
    gn_web_page_init(&page, "Send files");
    gn_web_page_markup(&page, "%s\n", r->notice);
    gn_web_page_markup(
        &page,
        "<noscript><p class=\"notice\">Uploading requires JavaScript.</p></noscript>\n"
        "<div id=\"drop\" class=\"drop\">\n<p>Drop files or a folder here, or choose them.</p>\n"
        "<label class=\"button\">Choose files<input id=\"files\" type=\"file\" multiple></label>\n"
        "<label class=\"button second\">Choose a folder<input id=\"folder\" type=\"file\" webkitdirectory></label>\n"
        "<p class=\"size\">After an upload, the link may close if you choose nothing for ten minutes.</p>\n"
        "</div>\n");
    /* The button precedes the texts that change during an upload, so that it does not move. */
    gn_web_page_markup(
        &page,
        "<progress id=\"progress\" aria-label=\"Upload\" hidden></progress>\n"
        "<button id=\"cancel\" class=\"second\" hidden>Cancel</button>\n"
        "<p id=\"status\" role=\"status\"></p>\n"
        "<p id=\"retrying\" hidden>This page keeps trying.</p>\n"
        "<p id=\"detail\" class=\"size\"></p>\n"
        "<button id=\"retry\" hidden>Try again</button>\n"
        "<h2 id=\"arrived\" hidden>Stored on the other computer as</h2>\n<ul id=\"sent\" class=\"files\"></ul>\n");
    gn_web_page_respond(&page, r->x, 200, GN_WEB_LINK_WATCHER "<script src=\"upload.js\"></script>");
}

static void on_receive_request(void *data, const struct gn_web_request *r)
{
    struct web_receiving *s = data;
    if (r->path.len == 1)
        show_upload_page(r);
    else
        gn_web_inbox_respond(&s->inbox, r, !s->site.has_expired && !s->is_declined);
}

/* ---- The terminal ---- */

static void ask_user(struct web_receiving *s, const struct gn_web_batch *b)
{
    char size[GN_UNITS_TEXT_MAX], folder[SHOWN_MAX], address[GN_ADDR_TEXT_MAX];
    (void)tcflush(STDIN_FILENO, TCIFLUSH); /* Input from before the question is not an answer. */
    gn_units_show_size(size, b->selection.total);
    gn_cli_sanitize(address, sizeof address, b->address);
    gn_cli_sanitize(folder, sizeof folder, s->inbox.destination.path);
    gn_prompt_print("Receive %zu file%s (%s) from %s into %s/?", b->selection.len,
                    gn_cli_plural((double)b->selection.len), size, address, folder);
    s->site.is_question_hidden = false;
    s->site.status.is_asking = true;
}

static void on_batch_announced(void *data, struct gn_web_batch *b)
{
    char size[GN_UNITS_TEXT_MAX], name[GN_WEB_NAME_MAX], shown[SHOWN_MAX];
    struct web_receiving *s = data;
    const struct gn_web_selection *list = &b->selection;
    const bool asks = !gn_cli_value(s->site.cli, "yes");
    gn_progress_end(&s->site.bar);
    for (size_t i = 0; i < list->roots_len && (asks || !s->site.cli->quiet); i++) {
        const char *path = list->files[list->roots[i].first].path;
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(path, "/"), path);
        gn_cli_sanitize(shown, sizeof shown, name);
        gn_units_show_size(size, list->roots[i].size);
        (void)fprintf(stderr, "%10s  %s%s\n", size, shown, list->roots[i].is_folder ? "/" : "");
    }
    if (!asks) {
        gn_web_inbox_decide(&s->inbox, true);
        return;
    }
    ask_user(s, b);
}

static void read_answer(struct web_receiving *s)
{
    if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) <= 0)
        return;
    const bool is_accepted = gn_prompt_read(STDIN_FILENO);
    gn_web_inbox_decide(&s->inbox, is_accepted);
    s->is_declined = !is_accepted && s->inbox.len == 1 && !gn_cli_value(s->site.cli, "many");
}

static void on_root_stored(void *data, const char *path, const struct gn_web_root *root)
{
    char shown[GN_WEB_TARGET_MAX];
    struct web_receiving *s = data;
    gn_progress_end(&s->site.bar);
    gn_cli_sanitize(shown, sizeof shown, path);
    if (s->site.cli->json) {
        json_t *item = json_pack("{s:o,s:s,s:I}", "path", gn_json_text(path), "kind",
                                 root->is_folder ? "folder" : "file", "size", (json_int_t)root->size);
        gn_cli_print_json(item);
        json_decref(item);
    } else {
        (void)printf("%s\n", shown);
    }
    (void)fflush(stdout);
}

static void on_batch_cancelled(void *data, bool was_waiting)
{
    struct web_receiving *s = data;
    gn_progress_end(&s->site.bar);
    if (s->site.status.is_asking && !s->site.is_question_hidden)
        (void)fputc('\n', stderr);
    s->site.is_question_hidden = true;
    gn_cli_warn("the visitor has cancelled %s",
                was_waiting ? "the upload, so the question needs no answer" : "an upload");
}

static void on_upload_failed(void *data, const char *name, const char *reason)
{
    char shown[SHOWN_MAX];
    struct web_receiving *s = data;
    if (s->failures_shown == FAILURES_SHOWN_MAX)
        return;
    s->failures_shown++;
    gn_progress_end(&s->site.bar);
    gn_cli_sanitize(shown, sizeof shown, name ? name : "");
    if (name)
        gn_cli_warn("cannot store '%s': %s. The visitor can try again", shown, reason);
    else
        gn_cli_warn("refused an upload. %s", reason);
}

static void poll_receiving(void *data, struct gn_web_status *out)
{
    struct web_receiving *s = data;
    const struct gn_web_inbox *in = &s->inbox;
    if (in->waiting)
        read_answer(s);
    if (in->waiting && s->site.is_question_hidden)
        ask_user(s, in->waiting);
    const struct gn_web_inbox_pending pending = gn_web_inbox_pending(in);
    const bool is_recent = in->written_at && gn_os_clock_now() - in->written_at < STALL_TIMEOUT;
    *out = (struct gn_web_status){.done = pending.stored,
                                  .total = pending.total,
                                  .is_busy = pending.files_left > 0 && is_recent,
                                  .is_complete = in->files_done > 0 && pending.files_left == 0 && !in->waiting,
                                  .is_asking = in->waiting != NULL,
                                  .code = s->is_declined ? GN_EXIT_REFUSED : GN_EXIT_DONE};
    if (out->is_complete && !s->was_complete) {
        gn_progress_end(&s->site.bar);
        gn_cli_say(s->site.cli, "no upload is running. The link stays open %s, or until you press Ctrl-C",
                   gn_cli_value(s->site.cli, "many") ? "until the timeout"
                   : s->site.is_page_open            ? "for up to ten minutes while the page is open"
                                                     : "for one more minute");
    }
    s->was_complete = out->is_complete;
}

static void print_shortfall(const struct gn_web_inbox *in)
{
    char shown[SHOWN_MAX], folder[SHOWN_MAX];
    const void *key = NULL;
    void *value = NULL;
    uint32_t cursor = 0;
    for (size_t i = 0; i < MISSING_SHOWN_MAX && gn_map_next(&in->shortfall.files, &cursor, &key, &value); i++) {
        gn_cli_sanitize(shown, sizeof shown, ((const struct gn_web_missing_file *)value)->path);
        gn_cli_warn("'%s' did not arrive", shown);
    }
    gn_cli_sanitize(folder, sizeof folder, in->destination.path);
    GN_LIST_FOR (n, &in->shortfall.folders) {
        gn_cli_sanitize(shown, sizeof shown, GN_CONTAINER_OF(n, struct gn_web_incomplete_folder, node)->name);
        gn_cli_warn("the files of an unfinished folder remain in %s/%s", folder, shown);
    }
}

static int print_receiving_result(struct web_receiving *s, int code)
{
    char size[GN_UNITS_TEXT_MAX];
    const struct gn_web_inbox *in = &s->inbox;
    const size_t missing = gn_web_inbox_close(&s->inbox);
    gn_units_show_size(size, in->bytes_done);
    if (in->waiting)
        (void)fputc('\n', stderr);
    if (in->files_done > 0)
        gn_cli_say(s->site.cli, "%s received in %zu file%s", size, in->files_done,
                   gn_cli_plural((double)in->files_done));
    print_shortfall(in);
    if (missing > 0)
        return gn_cli_fail(code ? code : GN_EXIT_FAILED, "%zu accepted file%s did not arrive before the link %s",
                           missing, gn_cli_plural((double)missing), code == GN_EXIT_TIMEOUT ? "expired" : "was closed");
    if (in->has_unnamed_folder)
        return gn_cli_fail(GN_EXIT_FAILED, "a received folder could not be given its final name");
    if (code == GN_EXIT_TIMEOUT)
        return gn_cli_fail(code, "the link has expired before %s",
                           in->waiting ? "the question was answered" : "any file was received");
    return s->is_declined ? gn_cli_fail(code, "the files were declined, so nothing was stored") : code;
}

static int check_receive_arguments(uint64_t *size_max, const struct gn_cli *cli)
{
    char shown[64];
    const char *limit = gn_cli_value(cli, "max-size");
    *size_max = UINT64_MAX;
    gn_cli_sanitize(shown, sizeof shown, limit ? limit : "");
    if (cli->args_len > 0)
        return gn_cli_fail(GN_EXIT_USAGE, "receive --web takes no code or path. Choose the folder with -o");
    if (limit && gn_units_parse_size(size_max, limit, strlen(limit)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --max-size: expected a size such as 2GiB, got '%s'", shown);
    if (!gn_cli_value(cli, "yes") && !isatty(STDIN_FILENO))
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "cannot ask for confirmation, because stdin is not a terminal. Pass --yes to accept the files");
    return GN_EXIT_DONE;
}

static bool is_in_data_folder(const char *path, const struct gn_cli *cli)
{
    char folder[PATH_MAX];
    return cli->data_dir[0] && realpath(cli->data_dir, folder) && gn_path_below(folder, path);
}

/* The files are not deleted, because another command may still be writing them. */
static void report_other_parts(const struct gn_web_destination *d)
{
    char size[GN_UNITS_TEXT_MAX], shown[PATH_MAX];
    uint64_t bytes = 0;
    size_t count = 0;
    DIR *dir = opendir(d->path);
    if (!dir)
        return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        struct stat st;
        if (e->d_name[0] == '.' && gn_path_is_part(e->d_name) &&
            fstatat(dirfd(dir), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode)) {
            count++;
            bytes += (uint64_t)st.st_size;
        }
    }
    (void)closedir(dir);
    gn_units_show_size(size, bytes);
    gn_cli_sanitize(shown, sizeof shown, d->path);
    if (count > 0)
        gn_cli_warn("%s has %zu incomplete file%s (%s) from another transfer. Unless that transfer is still running, "
                    "you can delete .*" GN_PATH_PART_SUFFIX " there",
                    shown, count, gn_cli_plural((double)count), size);
}

/* Creates and opens the folder of the option --output. `d->fd` is -1 after an error. */
static int open_destination(struct gn_web_destination *d, const struct gn_cli *cli)
{
    const char *given = gn_cli_value(cli, "output") ? gn_cli_value(cli, "output") : ".";
    d->fd = -1;
    if (strcmp(given, "-") == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "--web cannot write to stdout. Choose a folder with -o");
    enum gn_err err = gn_web_gate_token(d->token);
    err = err ? err : gn_os_file_mkdirs(given, 0777);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot receive into %s: %s", given,
                           err == GN_E_EXISTS ? "expected a folder" : gn_err_text(err));
    if (!realpath(given, d->path) || access(d->path, W_OK | X_OK) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot receive into %s: %s", given, strerror(errno));
    if (is_in_data_folder(d->path, cli))
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "cannot receive into %s, because the node reads its settings and keys from its data folder",
                           given);
    report_other_parts(d);
    d->fd = open(d->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (strcmp(d->path, "/") == 0)
        d->path[0] = '\0';
    return d->fd >= 0 ? GN_EXIT_DONE
                      : gn_cli_fail(GN_EXIT_FAILED, "cannot receive into %s: %s", given, strerror(errno));
}

int gn_web_receive(struct gn_cli *cli)
{
    static const struct gn_web_app app = {.title = "Send files",
                                          .invitation = "Someone asks you to send files.",
                                          .activity = "receiving",
                                          .has_chooser = true,
                                          .on_request = on_receive_request,
                                          .poll = poll_receiving};
    static const struct gn_web_inbox_events events = {.announced = on_batch_announced,
                                                      .root_stored = on_root_stored,
                                                      .cancelled = on_batch_cancelled,
                                                      .failed = on_upload_failed};
    struct web_receiving s = {.site = {.cli = cli, .app = &app, .data = &s},
                              .inbox = {.group = &s.site.group, .events = &events, .data = &s}};
    int code = gn_web_options_check(cli);
    code = code ? code : check_receive_arguments(&s.inbox.size_max, cli);
    code = code ? code : open_destination(&s.inbox.destination, cli);
    if (code)
        return code;
    gn_web_inbox_init(&s.inbox);
    code = gn_web_site_run(&s.site);
    if (s.site.has_ended)
        code = print_receiving_result(&s, code);
    gn_web_inbox_fini(&s.inbox);
    (void)close(s.inbox.destination.fd);
    return code;
}
