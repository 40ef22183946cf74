/* cli/code/send.c - the command `send`, which offers files to the one receiver that knows a code. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_umask.h"
#include "base/units.h"
#include "base/utf8.h"
#include "cli/code/spool.h"
#include "cli/code/times.h"
#include "cli/commands/files/exclude.h"
#include "cli/web/web.h"
#include "node/codes/offer.h"
#include "node/system/own_files.h"

/* An item to send. */
struct source {
    char *path; /* The canonical path, or NULL for stdin and text until they have been stored in a file. */
    char name[GN_NAME_COMPONENT_MAX + 1U];
};

struct sending {
    struct gn_temp_node temp;
    struct gn_offer offer;
    struct source *sources;
    struct gn_contents *listings; /* The entries and modification times of each source. */
    size_t len;
    struct gn_cli_exclude *exclude;
    const char *text;        /* The value of --text, or NULL. */
    char data_dir[PATH_MAX]; /* The canonical path of the user's data folder, or an empty string. */
    struct gn_api_call call; /* The share of one path. */
    bool is_sharing;
    int share_code;      /* The exit code of the last share. */
    uint64_t unreadable; /* Number of entries that the offer lacks. */
};

/* Sets the name under which a path arrives. A symbolic link keeps its own name. */
static void name_source(struct source *source, const char *given)
{
    char path[PATH_MAX];
    struct stat st;
    (void)snprintf(path, sizeof path, "%s", given);
    for (size_t len = strlen(path); len > 1U && path[len - 1U] == '/'; len--)
        path[len - 1U] = '\0';
    const char *named = lstat(path, &st) == 0 && S_ISLNK(st.st_mode) ? path : source->path;
    const char *name = strrchr(named, '/') ? strrchr(named, '/') + 1 : named;
    (void)snprintf(source->name, sizeof source->name, "%.255s", *name ? name : "root");
}

/* Checks that a path can be read, and fills `source`. */
static int check_source(struct source *source, const char *path)
{
    char shown[GN_NAME_COMPONENT_MAX + 1U];
    struct stat st;
    gn_cli_sanitize(shown, sizeof shown, path);
    source->path = realpath(path, NULL);
    if (!source->path || stat(source->path, &st) != 0 || access(source->path, R_OK) != 0)
        return gn_cli_fail(errno == ENOENT ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED, "cannot send %s: %s", shown,
                           strerror(errno));
    if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
        return gn_cli_fail(GN_EXIT_USAGE, "cannot send %s: expected a regular file or a folder", shown);
    name_source(source, path);
    return GN_EXIT_DONE;
}

static int check_sources(struct sending *s, const struct gn_cli *cli)
{
    char shown[GN_NAME_COMPONENT_MAX + 1U];
    for (size_t i = 0; i < s->len; i++) {
        struct source *source = &s->sources[i];
        (void)snprintf(source->name, sizeof source->name, "%s", s->text ? "text.txt" : "stdin");
        const int code = s->text || strcmp(cli->args[i], "-") == 0 ? GN_EXIT_DONE : check_source(source, cli->args[i]);
        if (code)
            return code;
        for (size_t k = 0; k < i; k++) {
            if (strcmp(source->name, s->sources[k].name) != 0)
                continue;
            gn_cli_sanitize(shown, sizeof shown, source->name);
            return gn_cli_fail(GN_EXIT_USAGE,
                               "cannot send two items called '%s'. Rename one, or send their parent folder", shown);
        }
    }
    return GN_EXIT_DONE;
}

static void on_share_progress(struct gn_api_call *call, const void *part)
{
    char text[2U * GN_NAME_COMPONENT_MAX];
    struct sending *s = call->asker;
    const struct gn_api_progress *p = part;
    if (strcmp(p->stage, "skip") != 0) {
        gn_progress_update(&s->temp.bar, "reading", p->done, p->total, 0);
        return;
    }
    gn_cli_sanitize(text, sizeof text, p->name);
    gn_progress_end(&s->temp.bar);
    gn_cli_say(s->temp.cli, "skipped: %s", text);
}

static void on_shared(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    char text[GN_API_DETAIL_MAX];
    struct sending *s = call->asker;
    const struct gn_api_shared *shared = result;
    s->is_sharing = false;
    if (!err) {
        const char *link = shared->file.link;
        s->unreadable += shared->unreadable;
        err = link ? gn_offer_add(&s->offer, link, s->sources[s->offer.len].name) : GN_E_CHANGED;
    }
    if (!err || call->gone)
        return;
    gn_cli_sanitize(text, sizeof text, detail ? detail : gn_err_text(err));
    gn_progress_end(&s->temp.bar);
    s->share_code = gn_cli_fail(GN_EXIT_FAILED, "cannot send: %s", text);
}

/* Hashes a path, and adds it to the offer. The content is served to nobody until a peer has proved the code. */
static int share_path(struct sending *s, const char *path, struct gn_files_exclude *exclude)
{
    const struct gn_files_share share = {.path = path,
                                         .restricted = true,
                                         .umask = gn_os_umask_read(),
                                         .never = s->data_dir[0] ? s->data_dir : NULL,
                                         .exclude = exclude};
    int code = GN_EXIT_DONE;
    s->call = (struct gn_api_call){.finish = on_shared, .part = on_share_progress, .asker = s};
    s->is_sharing = true;
    gn_files_share(s->temp.node->files, &s->call, &share);
    while (!code && s->is_sharing)
        code = gn_temp_node_step(&s->temp);
    s->call.gone = true; /* Closing the node cancels a share that was interrupted. */
    return code ? code : s->share_code;
}

/* Stores stdin or the text in a temporary file, because content can be offered only after it has been hashed. */
static int spool_source(struct sending *s, struct source *source)
{
    char path[PATH_MAX];
    int code = gn_temp_node_create_scratch(&s->temp);
    if (!code && gn_datadir_join(path, s->temp.scratch, source->name))
        code = gn_cli_fail(GN_EXIT_FAILED, "cannot create a temporary file: TMPDIR is too long");
    if (!code)
        code = gn_spool_fill(&s->temp, path, s->text);
    if (!code && !(source->path = strdup(path)))
        code = gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    return code;
}

static int offer_source(struct sending *s, size_t i)
{
    struct source *source = &s->sources[i];
    char path[PATH_MAX + sizeof "/."];
    struct stat st;
    struct gn_files_exclude *exclude = source->path ? s->exclude->set : NULL;
    int code = source->path ? GN_EXIT_DONE : spool_source(s, source);
    if (!code && exclude)
        code = gn_cli_exclude_enter(s->exclude, s->temp.cli->args[i]);
    if (code)
        return code;
    /* The argument was matched as the user wrote it. The canonical path of "." has a name that must not be matched. */
    const bool is_dir = exclude && stat(source->path, &st) == 0 && S_ISDIR(st.st_mode);
    (void)snprintf(path, sizeof path, "%s%s", source->path, is_dir ? "/." : "");
    code = share_path(s, path, exclude);
    if (!code)
        code = gn_contents_load(&s->listings[i], &s->temp, &s->offer.links[i]);
    if (!code)
        gn_times_read(&s->listings[i], source->path);
    return code;
}

static int admit_receiver(struct sending *s)
{
    const struct gn_id *peer = &gn_rendezvous_status(s->temp.rendezvous)->peer.id;
    for (size_t i = 0; i < s->offer.len; i++) {
        const enum gn_err err = gn_files_admit_peer(s->temp.node->files, &s->offer.links[i].root, peer);
        if (err)
            return gn_cli_fail(GN_EXIT_FAILED, "cannot send %s: %s", s->offer.links[i].name, gn_err_text(err));
    }
    return GN_EXIT_DONE;
}

static int send_offer(struct sending *s)
{
    char address[GN_ADDR_TEXT_MAX] = "";
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    if (gn_host_addrs(s->temp.node->host, addrs) > 0)
        gn_addr_print(address, &addrs[0]);
    json_t *offer = gn_offer_encode(&s->offer, address), *times = json_array();
    for (size_t i = 0; i < s->len; i++)
        (void)json_array_append_new(times, gn_times_encode(s->offer.links[i].folder ? NULL : s->listings[i].entries));
    /* Each of these fields is optional, so the transfer works without one that could not be allocated. */
    (void)json_object_set_new(offer, "times", times);
    (void)json_object_set_new(offer, "retry", json_boolean(gn_rendezvous_can_restart(s->temp.rendezvous)));
    if (s->text)
        (void)json_object_set_new(offer, "text", json_string(s->text));
    return gn_temp_node_send(&s->temp, offer);
}

/* Fails if the receiver has requested a file whose offered content no longer exists. */
static int check_unchanged(struct sending *s)
{
    char path[PATH_MAX], shown[PATH_MAX];
    if (!gn_files_find_changed(s->temp.node->files, path, sizeof path))
        return GN_EXIT_DONE;
    gn_cli_sanitize(shown, sizeof shown, path);
    gn_progress_end(&s->temp.bar);
    return gn_cli_fail(GN_EXIT_FAILED, "cannot send %s: the file was changed or deleted after this command had read it",
                       shown);
}

/* Shows the receiver's progress until the receiver reports that it has verified everything. */
static int await_completion(struct sending *s)
{
    int code = GN_EXIT_DONE;
    for (bool done = false, started = false; !code && !done;) {
        json_t *message = NULL;
        code = gn_temp_node_poll(&s->temp, &message);
        const json_int_t have = json_integer_value(json_object_get(message, "have"));
        done = strcmp(gn_cli_text(message, "type"), "done") == 0;
        started = started || message;
        if (strcmp(gn_cli_text(message, "type"), "get_times") == 0)
            code = gn_times_respond(&s->temp, message, s->listings, s->len);
        else if (!started && !code)
            gn_progress_wait(&s->temp.bar, "waiting for the receiver to accept");
        else if (message && have >= 0 && (uint64_t)have <= s->offer.total)
            gn_progress_update(&s->temp.bar, "sending", (uint64_t)have, s->offer.total, 0);
        if (!code && !message)
            code = check_unchanged(s);
        if (!code && !message)
            code = gn_temp_node_step(&s->temp);
        json_decref(message);
    }
    gn_progress_end(&s->temp.bar);
    return code;
}

/* The temporary node also guards the secret files of the user's own node, whether or not that node is running. */
static int guard_user_files(const struct sending *s)
{
    struct gn_blob_guard *guard = s->temp.node->guard;
    enum gn_err err = gn_own_files_add_settings(guard, &s->temp.user.config);
    if (!err && s->data_dir[0])
        err = gn_own_files_add_node(guard, s->data_dir);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot list the node's secret files: %s", gn_err_text(err))
               : GN_EXIT_DONE;
}

static int serve_receiver(struct sending *s)
{
    int code = gn_temp_node_connect(&s->temp);
    if (!code)
        code = admit_receiver(s);
    if (!code)
        code = send_offer(s);
    return code ? code : await_completion(s);
}

static int run_sending(struct sending *s)
{
    char size[GN_UNITS_TEXT_MAX];
    struct gn_cli *cli = s->temp.cli;
    int code = gn_temp_node_open(&s->temp, NULL, NULL);
    if (!code)
        code = guard_user_files(s);
    for (size_t i = 0; !code && i < s->len; i++)
        code = offer_source(s, i);
    if (!code) {
        gn_progress_end(&s->temp.bar);
        gn_cli_exclude_warn(s->exclude);
        code = serve_receiver(s);
    }
    while (s->temp.is_retry) {
        gn_cli_say(cli, "the receiver has to choose another destination, so the code stays valid");
        s->temp.is_retry = s->temp.peer_has_ended = false;
        gn_rendezvous_restart(s->temp.rendezvous);
        code = serve_receiver(s);
    }
    if (code) {
        gn_temp_node_report(&s->temp, code);
        return code;
    }
    gn_units_show_size(size, s->offer.total);
    gn_cli_say(cli, "%s sent, and verified by the receiver", size);
    return gn_cli_fail_if_unreadable(s->unreadable);
}

static int check_arguments(const struct gn_cli *cli, const char *text)
{
    if (text && cli->args_len > 0)
        return gn_cli_fail(GN_EXIT_USAGE, "--text cannot be combined with paths");
    if (!text && cli->args_len == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "missing argument: expected PATH, '-' for stdin, or --text TEXT");
    if (text && (strlen(text) > GN_OFFER_TEXT_MAX || !gn_utf8_is_valid((const uint8_t *)text, strlen(text))))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid --text: expected at most %u bytes of UTF-8. Send other data with '-'",
                           GN_OFFER_TEXT_MAX);
    if ((size_t)cli->args_len > GN_OFFER_ITEMS_MAX)
        return gn_cli_fail(GN_EXIT_USAGE, "too many paths: expected at most %u. Send their folder instead",
                           GN_OFFER_ITEMS_MAX);
    return GN_EXIT_DONE;
}

static int send_with_code(struct gn_cli *cli, struct gn_cli_exclude *exclude)
{
    struct sending s = {.temp = {.cli = cli, .purpose = GN_CODE_SEND, .peer_role = "the receiver"},
                        .exclude = exclude,
                        .text = gn_cli_value(cli, "text")};
    int code = check_arguments(cli, s.text);
    if (code)
        return code;
    if (!cli->data_dir[0] || !realpath(cli->data_dir, s.data_dir))
        s.data_dir[0] = '\0';
    const size_t len = cli->args_len > 0 ? (size_t)cli->args_len : 1U;
    s.sources = calloc(len, sizeof *s.sources);
    s.listings = calloc(len, sizeof *s.listings);
    s.len = s.sources && s.listings ? len : 0;
    code = s.len > 0 ? check_sources(&s, cli) : gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    if (!code)
        code = run_sending(&s);
    gn_temp_node_close(&s.temp);
    gn_offer_fini(&s.offer);
    for (size_t i = 0; i < s.len; i++) {
        free(s.sources[i].path);
        gn_contents_fini(&s.listings[i]);
    }
    free(s.sources);
    free(s.listings);
    return code;
}

static int cmd_send(struct gn_cli *cli)
{
    struct gn_cli_exclude exclude = {.set = NULL};
    if (gn_web_is_requested(cli) && gn_cli_value(cli, "internet"))
        return gn_cli_fail(GN_EXIT_USAGE, "--internet cannot be combined with --web. Use --via with a web gateway");
    int code = gn_cli_exclude_load(&exclude, cli);
    if (!code)
        code = gn_web_is_requested(cli) ? gn_web_send(cli, &exclude) : send_with_code(cli, &exclude);
    gn_cli_exclude_fini(&exclude);
    return code;
}

static const struct gn_cli_option send_options[] = {
    {"text", 0, "TEXT", "send this short text, which 'ghostnet receive' prints"},
    {"internet", 0, NULL, "print a longer code that works across the Internet, through the BitTorrent Mainline DHT"},
    GN_CLI_EXCLUDE_OPTIONS,
    GN_TEMP_NODE_OPTIONS,
    GN_SUPERVISOR_OPTION,
    GN_WEB_OPTIONS,
    {0},
};

const struct gn_cli_command gn_cli_cmd_send = {
    .name = "send",
    .args = "[PATH...]",
    .summary = "send files or folders with a short code",
    .help = "Prints a code such as 4821-maple-otter-violin, and waits until someone enters it in 'ghostnet receive'.\n"
            "No node has to be running. In one LAN, nothing needs to be set up. Across networks, pass --internet,\n"
            "or give both sides the same bootstrap node in their settings or with --via.\n"
            "The code works once, for an hour or until --timeout. The command exits with 0 only if it could\n"
            "read all files, and the receiver has verified them. The path '-' sends stdin, through a file in TMPDIR.\n"
            "Anyone who has the code can fetch the files, so pass it on privately.\n\n"
            "With --web, prints a secret link and a QR code instead, and the other side needs only a browser.\n"
            "The link works in the first browser that opens it. It is encrypted with a self-signed certificate, so\n"
            "the visitor must pass a warning. With --via GATEWAY, the link works across the Internet, and the\n"
            "gateway sees the files. The command exits with 0 one minute after every file has been sent.",
    .options = send_options,
    .args_max = -1,
    .run = cmd_send,
};
