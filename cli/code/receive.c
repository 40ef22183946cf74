/* cli/code/receive.c - the command `receive`, which downloads the files that `send` offers under a code. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/units.h"
#include "cli/code/spool.h"
#include "cli/code/target.h"
#include "cli/code/times.h"
#include "cli/web/web.h"
#include "node/codes/offer.h"
#include "node/files/fetch/target.h"
#include "rpc/json/json.h"

#define RUNNING_MAX 32U /* Maximum number of items that are downloaded concurrently. */
#define REPORT_EVERY GN_MS(500)
#define STALL_TIMEOUT GN_SECONDS(60)
#define TARGET_MAX GN_TARGET_PATH_MAX
#define SHOWN_MAX 512U

struct receiving;

/* The download of one item of the offer. */
struct slot {
    struct receiving *receiving;
    const struct gn_file_link *link; /* NULL if the slot is free. */
    struct gn_target *target;
    struct gn_api_call call;
    uint64_t transfer, have;
    bool is_lie; /* The content is not the one that the offer describes. */
};

struct receiving {
    struct gn_temp_node temp;
    struct gn_offer offer;
    struct gn_resume resume;
    json_t *message;           /* The message that carried the offer. */
    struct gn_target *targets; /* One element for each item of the offer. */
    bool to_stdout;
    char folder[PATH_MAX + 1]; /* The canonical destination, with a final slash. */
    struct slot slots[RUNNING_MAX];
    size_t started, finished; /* Numbers of items. */
    uint64_t finished_bytes;
    char stall[SHOWN_MAX]; /* The reason why a download is waiting, or an empty string. */
    bool has_ended;        /* The command is ending, so the results of downloads are ignored. */
    bool lacks_links;      /* The destination's file system cannot store the symbolic links of an item. */
    int code;              /* The exit code of the first download that failed. */
};

static void target_of(char out[TARGET_MAX], const struct receiving *r, const struct gn_file_link *link)
{
    (void)snprintf(out, TARGET_MAX, "%s%s", r->folder, link->file_name);
}

static int open_destination(struct receiving *r, const struct gn_cli *cli)
{
    const char *given = gn_cli_value(cli, "output") ? gn_cli_value(cli, "output") : ".";
    r->to_stdout = strcmp(given, "-") == 0;
    if (r->to_stdout && cli->json)
        return gn_cli_fail(GN_EXIT_USAGE, "--json cannot be combined with '-o -'");
    if (r->to_stdout)
        return GN_EXIT_DONE;
    const enum gn_err err = gn_os_file_mkdirs(given, 0777);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot receive into %s: %s", given,
                           err == GN_E_EXISTS ? "expected a folder" : gn_err_text(err));
    if (!realpath(given, r->folder) || access(r->folder, W_OK | X_OK) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot receive into %s: %s", given, strerror(errno));
    if (strcmp(r->folder, "/") != 0)
        memcpy(r->folder + strlen(r->folder), "/", 2);
    gn_resume_open(&r->resume, r->folder);
    return GN_EXIT_DONE;
}

/* ---- the offer ---- */

/* Asks the sender to keep the code valid. Returns a sentence for the user that states whether the sender can. */
static const char *request_retry(struct receiving *r)
{
    r->temp.is_retry = true;
    return json_is_true(json_object_get(r->message, "retry")) ? "The code stays valid" : "You need a new code";
}

static int refuse_conflict(struct receiving *r, const char *path)
{
    char shown[SHOWN_MAX];
    gn_cli_sanitize(shown, sizeof shown, path + strlen(r->folder));
    gn_progress_end(&r->temp.bar);
    return gn_cli_fail(GN_EXIT_FAILED,
                       "refusing to overwrite '%s' in %s. Move it away, or choose another folder with -o. %s", shown,
                       r->folder, request_retry(r));
}

static int check_targets(struct receiving *r, bool is_related)
{
    char conflict[GN_CONTENTS_PATH_MAX];
    for (size_t i = 0; i < r->offer.len; i++) {
        const int code = gn_target_check(&r->targets[i], conflict, is_related);
        if (code || conflict[0])
            return code ? code : refuse_conflict(r, conflict);
    }
    return GN_EXIT_DONE;
}

/* Chooses a temporary folder as the destination of the one file that will be written to stdout. */
static int prepare_stdout(struct receiving *r)
{
    if (r->offer.len > 1 || r->offer.links[0].folder)
        return gn_cli_fail(GN_EXIT_USAGE, "cannot write %s to stdout. Choose a folder with -o. %s",
                           r->offer.len > 1 ? "several items" : "a folder", request_retry(r));
    const int code = gn_temp_node_create_scratch(&r->temp);
    if (code)
        return code;
    if (!realpath(r->temp.scratch, r->folder))
        return gn_cli_fail(GN_EXIT_FAILED, "cannot receive into %s: %s", r->temp.scratch, strerror(errno));
    memcpy(r->folder + strlen(r->folder), "/", 2);
    return GN_EXIT_DONE;
}

static int confirm_offer(struct receiving *r)
{
    char size[GN_UNITS_TEXT_MAX], question[PATH_MAX + 64];
    const struct gn_cli *cli = r->temp.cli;
    const bool asks = !gn_cli_value(cli, "yes");
    for (size_t i = 0; i < r->offer.len && (asks || !cli->quiet); i++) {
        const struct gn_file_link *link = &r->offer.links[i];
        gn_units_show_size(size, link->size);
        (void)fprintf(stderr, "%10s  %s%s%s\n", size, link->name, link->folder ? "/" : "",
                      r->targets[i].is_resumed    ? "  (resuming)"
                      : r->targets[i].is_complete ? "  (already here)"
                      : r->targets[i].is_checked  ? "  (adding the missing files)"
                                                  : "");
    }
    gn_units_show_size(size, r->offer.total);
    (void)snprintf(question, sizeof question, "Receive %s into %s?", size, r->to_stdout ? "stdout" : r->folder);
    return asks ? gn_temp_node_ask(&r->temp, question) : GN_EXIT_DONE;
}

static int receive_offer(struct receiving *r)
{
    gn_progress_wait(&r->temp.bar, "waiting for the sender to read its files");
    const int code = gn_temp_node_expect(&r->temp, &r->message, "offer");
    gn_progress_end(&r->temp.bar);
    if (code)
        return code;
    /* A link needs a direct address. If the connection is relayed, the link names the address in the offer. */
    const char *address = gn_cli_text(r->message, "address");
    struct gn_contact sender = gn_rendezvous_status(r->temp.rendezvous)->peer;
    if (gn_offer_decode(&r->offer, r->message) || strlen(gn_cli_text(r->message, "text")) > GN_OFFER_TEXT_MAX ||
        (!gn_addr_is_usable(&sender.addr) && gn_addr_parse(&sender.addr, address, strlen(address))))
        return gn_cli_fail(GN_EXIT_FAILED, "the sender's list of files is invalid");
    for (size_t i = 0; i < r->offer.len; i++) {
        gn_files_target_unhide(&r->offer.links[i], r->folder);
        r->offer.links[i].peers[0] = sender;
        r->offer.links[i].peers_len = 1;
    }
    return GN_EXIT_DONE;
}

static int accept_offer(struct receiving *r)
{
    bool is_related = false;
    int code = r->to_stdout ? prepare_stdout(r) : GN_EXIT_DONE;
    r->targets = calloc(r->offer.len, sizeof *r->targets);
    if (!r->targets)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    for (size_t i = 0; !code && i < r->offer.len; i++) {
        r->targets[i] = (struct gn_target){.temp = &r->temp, .resume = &r->resume, .link = &r->offer.links[i]};
        target_of(r->targets[i].path, r, &r->offer.links[i]);
        code = gn_target_open(&r->targets[i], &is_related);
    }
    if (!code)
        code = check_targets(r, is_related);
    if (!code)
        code = confirm_offer(r);
    if (!code) /* A name may have been taken while the user was reading the question. */
        code = check_targets(r, is_related);
    for (size_t i = 0; !code && i < r->offer.len; i++)
        code = gn_target_remove_outdated(&r->targets[i]);
    return code;
}

/* ---- downloading ---- */

/* Returns true if the download has a size or a place other than the ones that the user has confirmed. */
static bool contradicts_offer(const struct slot *s, const struct gn_api_transfer *t)
{
    char target[TARGET_MAX];
    target_of(target, s->receiving, s->link);
    const bool is_size_known = t->size > 0 || strcmp(t->state, "done") == 0;
    return (is_size_known && t->size != s->link->size) || !t->path || strcmp(t->path, target) != 0;
}

static void on_transfer_progress(struct gn_api_call *call, const void *part)
{
    struct slot *s = call->asker;
    const struct gn_api_transfer *t = part;
    s->have = t->have;
    s->is_lie = s->is_lie || contradicts_offer(s, t);
    if (t->detail)
        gn_cli_sanitize(s->receiving->stall, sizeof s->receiving->stall, t->detail);
}

static void fail_slot(struct slot *s, const char *reason, bool is_taken)
{
    char shown[SHOWN_MAX];
    struct receiving *r = s->receiving;
    if (r->code || r->has_ended)
        return;
    gn_cli_sanitize(shown, sizeof shown, s->is_lie ? "the content is not what the sender has offered" : reason);
    gn_progress_end(&r->temp.bar);
    r->code = gn_cli_fail(GN_EXIT_FAILED, "cannot receive '%s': %s%s%s", s->link->name, shown, is_taken ? ". " : "",
                          is_taken ? request_retry(r) : "");
}

/* Prints the differences between a finished item and the sender's copy. `detail` may be NULL. */
static void report_item(struct slot *s, const char *detail, bool lacks_links)
{
    struct receiving *r = s->receiving;
    if (!detail || r->has_ended)
        return;
    gn_progress_end(&r->temp.bar);
    r->lacks_links |= lacks_links;
    if (lacks_links)
        (void)gn_cli_fail(GN_EXIT_FAILED, "'%s' is incomplete: %s", s->link->name, detail);
    else
        gn_cli_say(r->temp.cli, "warning: '%s': %s", s->link->name, detail);
}

static void on_transfer_ended(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct slot *s = call->asker;
    const struct gn_api_transfer *t = result;
    /* Such an item has all of its files, so the other items must not be cancelled. */
    const bool lacks_links = !err && t->err == GN_E_UNSUPPORTED && s->link->has_symlinks && t->have == t->size;
    if (err || (t->err && !lacks_links)) {
        const char *reason = err ? detail : t->detail;
        fail_slot(s, reason ? reason : gn_err_text(err ? err : t->err), (err ? err : t->err) == GN_E_EXISTS);
    } else if (contradicts_offer(s, t)) {
        s->is_lie = true;
        fail_slot(s, "", false);
    } else {
        report_item(s, t->detail, lacks_links);
        s->target->reused = t->reused;
        s->target->transferred = t->transferred;
        s->receiving->finished++;
        s->receiving->finished_bytes += s->link->size;
    }
    s->link = NULL;
}

static void on_transfer_started(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct slot *s = call->asker;
    if (err)
        on_transfer_ended(call, err, detail, NULL);
    else
        s->transfer = ((const struct gn_api_transfer *)result)->id;
}

/* Saves the journal of the item number `i`, and gets its modification times. An earlier release sends no times. */
static int prepare_item(struct receiving *r, size_t i)
{
    struct gn_target *target = &r->targets[i];
    const json_t *times = json_object_get(r->message, "times");
    const int code = gn_target_begin(target);
    if (code || !times)
        return code;
    if (target->link->folder)
        return gn_times_request(&target->listing, &r->temp, i);
    target->listing.entries[0].time_ns = gn_times_decode(json_array_get(times, i));
    return GN_EXIT_DONE;
}

static void start_item(struct receiving *r, struct slot *s)
{
    char text[GN_FILE_LINK_MAX + 1U];
    struct gn_files *files = r->temp.node->files;
    const size_t i = r->started++;
    if (r->targets[i].is_complete) {
        r->targets[i].reused = r->offer.links[i].size;
        r->finished++;
        r->finished_bytes += r->offer.links[i].size;
        return;
    }
    const int code = prepare_item(r, i);
    r->code = r->code ? r->code : code;
    if (r->code)
        return;
    *s = (struct slot){.receiving = r, .link = &r->offer.links[i], .target = &r->targets[i]};
    gn_file_link_print(text, s->link);
    /* The operation finishes its call before it returns. */
    s->call = (struct gn_api_call){.finish = on_transfer_started, .asker = s};
    gn_files_api_fetch(files, &s->call, &(struct gn_api_fetch_request){.link = text, .path = r->folder});
    s->call = (struct gn_api_call){.finish = on_transfer_ended, .part = on_transfer_progress, .asker = s};
    if (s->link)
        gn_files_api_transfer_watch(files, &s->call, s->transfer);
}

/* Starts items in the free slots, cancels downloads that contradict the offer, and returns the verified bytes. */
static uint64_t update_slots(struct receiving *r)
{
    uint64_t have = 0;
    for (struct slot *s = r->slots; s < r->slots + RUNNING_MAX; s++) {
        if (s->link && s->is_lie)
            gn_files_stop_transfer(r->temp.node->files, s->transfer, true);
        if (!s->link && !r->code && r->started < r->offer.len)
            start_item(r, s);
        have += s->link ? s->have : 0;
    }
    return have + r->finished_bytes;
}

static int download_offer(struct receiving *r)
{
    gn_time_us progress_at = gn_os_clock_now(), report_at = 0;
    uint64_t before = 0;
    int code = GN_EXIT_DONE;
    while (!code && !r->code && r->finished < r->offer.len) {
        json_t *message = NULL;
        const uint64_t have = update_slots(r);
        const gn_time_us now = gn_os_clock_now();
        if (have != before || !r->stall[0]) {
            progress_at = now;
            r->stall[0] = '\0';
        }
        before = have;
        if (!r->code)
            gn_progress_update(&r->temp.bar, r->offer.len == 1 ? r->offer.links[0].name : "receiving", have,
                               r->offer.total, 0);
        if (now - progress_at >= STALL_TIMEOUT) {
            gn_progress_end(&r->temp.bar);
            return gn_cli_fail(GN_EXIT_TIMEOUT, "no data has arrived for a minute: %s", r->stall);
        }
        if (now >= report_at) {
            report_at = now + REPORT_EVERY;
            code = gn_temp_node_send(&r->temp, json_pack("{s:s,s:I}", "type", "progress", "have", (json_int_t)have));
        }
        code = code ? code : gn_temp_node_poll(&r->temp, &message);
        code = code ? code : gn_temp_node_step(&r->temp);
        json_decref(message);
    }
    return code ? code : r->code;
}

static void finish_targets(struct receiving *r)
{
    bool has_times = true;
    for (size_t i = 0; i < r->offer.len; i++) {
        has_times = gn_times_apply(&r->targets[i].listing, &r->temp, r->targets[i].path) && has_times;
        if (!gn_target_make_executable(&r->targets[i]))
            gn_cli_say(r->temp.cli, "warning: cannot make some files in %s executable", r->folder);
        gn_target_finish(&r->targets[i]);
    }
    if (!has_times)
        gn_cli_say(r->temp.cli, "warning: cannot set the modification time of some files in %s", r->folder);
}

/* Prints the sender's text. A terminal gets no control characters except line feeds and tabs. */
static int print_text(const struct gn_cli *cli, json_t *text)
{
    char shown[GN_OFFER_TEXT_MAX + 1U];
    const char *rest = json_string_value(text);
    if (cli->json) {
        json_t *item = json_pack("{s:s,s:O}", "kind", "text", "text", text);
        gn_cli_print_json(item);
        json_decref(item);
    } else if (!isatty(STDOUT_FILENO)) {
        (void)fputs(rest, stdout);
    } else {
        for (char separator = '\n'; separator;) {
            char piece[GN_OFFER_TEXT_MAX + 1U];
            const size_t len = strcspn(rest, "\n\t");
            (void)snprintf(piece, sizeof piece, "%.*s", (int)len, rest);
            gn_cli_sanitize(shown, sizeof shown, piece);
            separator = rest[len];
            (void)printf("%s%c", shown, separator ? separator : '\n');
            rest += len + 1U;
        }
    }
    return fflush(stdout) == 0 && !ferror(stdout)
               ? GN_EXIT_DONE
               : gn_cli_fail(GN_EXIT_FAILED, "cannot write to stdout: %s", strerror(errno));
}

static void print_totals(const struct receiving *r)
{
    char size[GN_UNITS_TEXT_MAX], reused[GN_UNITS_TEXT_MAX], transferred[GN_UNITS_TEXT_MAX];
    uint64_t reused_bytes = 0, transferred_bytes = 0;
    for (size_t i = 0; i < r->offer.len; i++) {
        reused_bytes += r->targets[i].reused;
        transferred_bytes += r->targets[i].transferred;
    }
    gn_units_show_size(size, r->offer.total);
    gn_units_show_size(reused, reused_bytes);
    gn_units_show_size(transferred, transferred_bytes);
    if (reused_bytes > 0 && transferred_bytes < r->offer.total)
        gn_cli_say(r->temp.cli, "%s received and verified, of which only %s had to be transferred (%s reused)", size,
                   transferred, reused);
    else
        gn_cli_say(r->temp.cli, "%s received and verified: %s reused, %s transferred", size, reused, transferred);
}

static void print_received(const struct receiving *r)
{
    char target[TARGET_MAX], shown[TARGET_MAX];
    for (size_t i = 0; i < r->offer.len && !r->to_stdout; i++) {
        const struct gn_file_link *link = &r->offer.links[i];
        target_of(target, r, link);
        if (!r->temp.cli->json) {
            gn_cli_sanitize(shown, sizeof shown, target);
            (void)printf("%s\n", shown);
            continue;
        }
        json_t *item =
            json_pack("{s:o,s:s,s:I,s:I,s:I}", "path", gn_json_text(target), "kind", link->folder ? "folder" : "file",
                      "size", (json_int_t)link->size, "reused", (json_int_t)r->targets[i].reused, "transferred",
                      (json_int_t)r->targets[i].transferred);
        gn_cli_print_json(item);
        json_decref(item);
    }
    (void)fflush(stdout);
    print_totals(r);
}

static int receive_files(struct receiving *r)
{
    int code = accept_offer(r);
    if (!code)
        code = download_offer(r);
    r->has_ended = true;
    gn_progress_end(&r->temp.bar);
    if (!code && r->to_stdout)
        code = gn_spool_print(&r->temp, r->targets[0].path);
    else if (!code)
        finish_targets(r);
    if (!code)
        print_received(r);
    else if (r->started > 0 && r->resume.fd >= 0 && !r->temp.is_retry)
        gn_cli_say(r->temp.cli, "to resume, send the files again and receive the new code into the same folder");
    /* The sender must not report a success either, because its user may then delete the originals. */
    return !code && r->lacks_links ? GN_EXIT_FAILED : code;
}

static int run_receiving(struct receiving *r, const struct gn_code *entered)
{
    int code = gn_temp_node_open(&r->temp, entered, r->resume.fd >= 0 ? r->resume.path : NULL);
    if (!code)
        code = gn_temp_node_connect(&r->temp);
    if (!code)
        code = receive_offer(r);
    json_t *text = json_object_get(r->message, "text");
    const bool prints_text = json_is_string(text) && (r->to_stdout || !gn_cli_value(r->temp.cli, "output"));
    if (!code)
        code = prints_text ? print_text(r->temp.cli, text) : receive_files(r);
    gn_temp_node_report(&r->temp, code);
    return code;
}

static int cmd_receive(struct gn_cli *cli)
{
    if (gn_web_is_requested(cli))
        return gn_web_receive(cli);
    struct gn_code entered;
    struct receiving r = {.temp = {.cli = cli, .purpose = GN_CODE_SEND, .peer_role = "the sender"}, .resume.fd = -1};
    int code = gn_temp_node_read_code(&entered, cli);
    if (!code && !gn_cli_value(cli, "yes") && !gn_supervisor_can_ask(cli))
        code =
            gn_cli_fail(GN_EXIT_USAGE,
                        "cannot ask for confirmation, because stdin is not a terminal. Pass --yes to accept the files");
    if (!code)
        code = open_destination(&r, cli);
    if (!code)
        code = run_receiving(&r, &entered);
    gn_temp_node_close(&r.temp);
    gn_resume_close(&r.resume);
    for (size_t i = 0; r.targets && i < r.offer.len; i++)
        gn_target_fini(&r.targets[i]);
    free(r.targets);
    json_decref(r.message);
    gn_offer_fini(&r.offer);
    return code;
}

static const struct gn_cli_option receive_options[] = {
    {"output", 'o', "FOLDER",
     "folder to put the files into (default: the current folder), or - to write one file to stdout"},
    {"yes", 'y', NULL, "accept the files without asking; required if stdin is not a terminal"},
    GN_TEMP_NODE_OPTIONS,
    GN_SUPERVISOR_OPTION,
    GN_WEB_OPTIONS,
    {"max-size", 0, "SIZE", "with --web: refuse uploads beyond this total size (4 KiB a folder)"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_receive = {
    .name = "receive",
    .args = "[CODE]",
    .summary = "receive the files of 'ghostnet send'",
    .help = "Finds the sender of CODE, shows the names and sizes of its files, and asks before it downloads them.\n"
            "Prints the path of each item, or the sender's text. Your own files are never overwritten. To resume an\n"
            "interrupted transfer, receive a new code for the files into the same folder.\n"
            "A code with five words makes the command use the BitTorrent Mainline DHT.\n"
            "Without CODE, the code is read from stdin.\n"
            "With a ghost: link in place of CODE, the command is the same as 'ghostnet fetch'.\n\n"
            "With --web, takes no code and prints a secret link to an upload page, as 'ghostnet send --web' does\n"
            "for downloads. A name that is taken gets a number. The command exits one minute after the last upload.",
    .options = receive_options,
    .args_max = 6,
    .run = cmd_receive,
};
