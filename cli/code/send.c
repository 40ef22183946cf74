/* cli/code/send.c - the command `send`, which offers files to the one receiver that knows a code. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/units.h"
#include "cli/code/offer.h"
#include "cli/code/temp_node.h"
#include "node/system/own_files.h"

struct sending {
    struct gn_temp_node temp;
    struct gn_offer offer;
    char data_dir[PATH_MAX]; /* The canonical path of the user's data folder, or an empty string. */
    struct gn_api_call call; /* The share of one path. */
    bool is_sharing;
    int share_code; /* The exit code of the last share. */
};

/* Checks that a path can be read, and stores its canonical form in `real`, which the caller frees. */
static int check_source(char **real, const char *path)
{
    char shown[GN_NAME_COMPONENT_MAX + 1U];
    struct stat st;
    gn_cli_sanitize(shown, sizeof shown, path);
    *real = realpath(path, NULL);
    if (!*real || stat(*real, &st) != 0 || access(*real, R_OK) != 0)
        return gn_cli_fail(errno == ENOENT ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED, "cannot send %s: %s", shown,
                           strerror(errno));
    if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
        return gn_cli_fail(GN_EXIT_USAGE, "cannot send %s: expected a regular file or a folder", shown);
    return GN_EXIT_DONE;
}

static int check_sources(char **paths, const struct gn_cli *cli)
{
    char shown[GN_NAME_COMPONENT_MAX + 1U];
    for (int i = 0; i < cli->args_len; i++) {
        const int code = check_source(&paths[i], cli->args[i]);
        if (code)
            return code;
        for (int k = 0; k < i; k++) {
            if (strcmp(strrchr(paths[i], '/'), strrchr(paths[k], '/')) != 0)
                continue;
            gn_cli_sanitize(shown, sizeof shown, strrchr(paths[i], '/') + 1);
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
    const struct gn_api_file *file = result;
    s->is_sharing = false;
    if (!err)
        err = file->link ? gn_offer_add(&s->offer, file->link) : GN_E_CHANGED;
    if (!err || call->gone)
        return;
    gn_cli_sanitize(text, sizeof text, detail ? detail : gn_err_text(err));
    gn_progress_end(&s->temp.bar);
    s->share_code = gn_cli_fail(GN_EXIT_FAILED, "cannot send: %s", text);
}

/* Hashes a path, and adds it to the offer. The content is served to nobody until a peer has proved the code. */
static int share_path(struct sending *s, const char *path)
{
    const struct gn_files_share share = {
        .path = path, .restricted = true, .never = s->data_dir[0] ? s->data_dir : NULL};
    int code = GN_EXIT_DONE;
    s->call = (struct gn_api_call){.finish = on_shared, .part = on_share_progress, .asker = s};
    s->is_sharing = true;
    gn_files_share(s->temp.node->files, &s->call, &share);
    while (!code && s->is_sharing)
        code = gn_temp_node_step(&s->temp);
    s->call.gone = true; /* Closing the node cancels a share that was interrupted. */
    return code ? code : s->share_code;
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
    return gn_temp_node_send(&s->temp, gn_offer_encode(&s->offer, address));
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
        if (!started && !code)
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

static int run_sending(struct sending *s, char **paths)
{
    char size[GN_UNITS_TEXT_MAX];
    struct gn_cli *cli = s->temp.cli;
    int code = gn_temp_node_open(&s->temp, NULL, NULL);
    if (!code)
        code = guard_user_files(s);
    for (int i = 0; !code && i < cli->args_len; i++)
        code = share_path(s, paths[i]);
    if (!code)
        code = gn_temp_node_connect(&s->temp);
    if (!code)
        code = admit_receiver(s);
    if (!code)
        code = send_offer(s);
    if (!code)
        code = await_completion(s);
    if (code) {
        gn_temp_node_report(&s->temp, code);
        return code;
    }
    gn_units_show_size(size, s->offer.total);
    gn_cli_say(cli, "%s sent, and verified by the receiver", size);
    return GN_EXIT_DONE;
}

static int cmd_send(struct gn_cli *cli)
{
    char *paths[GN_OFFER_ITEMS_MAX] = {0};
    struct sending s = {.temp = {.cli = cli, .purpose = GN_CODE_SEND, .peer_role = "the receiver"}};
    if ((size_t)cli->args_len > GN_OFFER_ITEMS_MAX)
        return gn_cli_fail(GN_EXIT_USAGE, "too many paths: expected at most %u. Send their folder instead",
                           GN_OFFER_ITEMS_MAX);
    if (!cli->data_dir[0] || !realpath(cli->data_dir, s.data_dir))
        s.data_dir[0] = '\0';
    int code = check_sources(paths, cli);
    if (!code)
        code = run_sending(&s, paths);
    gn_temp_node_close(&s.temp);
    gn_offer_fini(&s.offer);
    for (int i = 0; i < cli->args_len; i++)
        free(paths[i]);
    return code;
}

static const struct gn_cli_option send_options[] = {GN_TEMP_NODE_OPTIONS, {0}};

const struct gn_cli_command gn_cli_cmd_send = {
    .name = "send",
    .args = "PATH...",
    .summary = "send files or folders with a short code",
    .help = "Prints a code such as 4821-maple-otter-violin, and waits until someone enters it in 'ghostnet receive'.\n"
            "No node has to be running. In one LAN, nothing needs to be set up. Across networks, both sides need\n"
            "the same bootstrap node in their settings, or --via.\n"
            "The code works once, for an hour or until --timeout. The command exits with 0 only after the\n"
            "receiver has verified all files.\n"
            "Anyone who has the code can fetch the files, so pass it on privately.",
    .options = send_options,
    .args_min = 1,
    .args_max = -1,
    .run = cmd_send,
};
