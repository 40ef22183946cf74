/* cli/commands/files/files.c - the commands `share`, `fetch` and `files`. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/id.h"
#include "base/units.h"
#include "cli/args/service.h"
#include "cli/code/settings.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/same_path.h"
#include "cli/commands/files/exclude.h"
#include "cli/commands/files/fetch_copy.h"
#include "cli/commands/files/fetch_stdout.h"
#include "cli/commands/files/share_copy.h"
#include "cli/commands/files/share_walk.h"
#include "cli/commands/files/standalone.h"
#include "cli/commands/files/transfer.h"
#include "cli/commands/network/reach.h"
#include "cli/term/table.h"
#include "node/files/fetch/os_update.h"
#include "node/files/fetch/target.h"
#include "overlay/files/link.h"
#include "rpc/api/files.h"
#include "rpc/json/json.h"

#define NAME_SHOWN 256U   /* The most bytes of a file name that are printed. */
#define LABEL_SHOWN 2560U /* The size of a file name together with the names of 64 peers. */

/* Makes a shared file public, and updates its description. Only the response to the share itself reports skipped
 * entries, renamed files and an overlap with a restricted share, so those fields are kept. */
static int make_public(struct gn_cli *cli, json_t *file)
{
    char target[GN_ID_TEXT_LEN + 32];
    json_t *updated = NULL;
    (void)snprintf(target, sizeof target, "/v1/files/%.52s/public", gn_cli_text(file, "root"));
    struct gn_rpc_request request = {.method = "POST", .target = target, .body = gn_slice_str("{}")};
    const int code = gn_cli_request(cli, &request, GN_SECONDS(10), NULL, &updated);
    if (json_is_true(json_object_get(file, "exposed")))
        (void)json_object_del(updated, "exposed");
    (void)json_object_update(file, updated);
    json_decref(updated);
    return code;
}

/* Adds the values of all --to options to the request `body`, and returns `body`. */
static json_t *with_peers(const struct gn_cli *cli, json_t *body)
{
    json_t *to = body && gn_cli_value(cli, "to") ? json_array() : NULL;
    if (!to && gn_cli_value(cli, "to")) {
        json_decref(body);
        return NULL;
    }
    for (size_t i = 0; to && i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "to") == 0)
            (void)json_array_append_new(to, gn_json_text(cli->given[i].value));
    }
    if (to && json_object_set_new(body, "to", to) != 0) {
        json_decref(body);
        return NULL;
    }
    return body;
}

/* Adds the field "to" to the description of a restricted file. A file that was just unshared is left unchanged. */
static void load_peers(struct gn_cli *cli, json_t *file)
{
    char target[GN_ID_TEXT_LEN + 32];
    json_t *response = NULL;
    if (!json_is_true(json_object_get(file, "restricted")))
        return;
    (void)snprintf(target, sizeof target, "/v1/files/%.52s/peers", gn_cli_text(file, "root"));
    cli->allow_not_found = true;
    if (!gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target}, GN_SECONDS(10), NULL,
                        &response))
        (void)json_object_update(file, response);
    cli->allow_not_found = false;
    json_decref(response);
}

/* Formats the file's name, followed by its peers if the file is restricted. */
static void show_name(char out[LABEL_SHOWN], const json_t *file)
{
    const json_t *to = json_object_get(file, "to");
    gn_cli_sanitize(out, NAME_SHOWN, gn_cli_text(file, "name"));
    if (!json_is_true(json_object_get(file, "restricted")))
        return;
    size_t len = strlen(out);
    for (size_t i = 0; i < json_array_size(to) && i < GN_API_SHARE_PEERS_MAX; i++) {
        const char *name = gn_cli_text(json_array_get(to, i), "name");
        len += (size_t)snprintf(out + len, LABEL_SHOWN - len, "%s%.*s", i ? ", " : " (only for ", *name ? 32 : 8,
                                *name ? name : gn_cli_text(json_array_get(to, i), "id"));
    }
    (void)snprintf(out + len, LABEL_SHOWN - len, "%s%s)", json_array_size(to) ? "" : " (restricted, not served",
                   json_is_true(json_object_get(file, "exposed")) ? "; also in an unrestricted share" : "");
}

static void warn_about_exposure(const json_t *file)
{
    if (json_is_true(json_object_get(file, "restricted")))
        gn_cli_warn("an unrestricted share or a synced folder has some of the same files, so peers that "
                    "--to does not name can also read them");
    else
        gn_cli_warn("this share has files that are restricted with --to, and everyone who has this link can "
                    "now fetch them. To undo that, run 'ghostnet files --unshare %.8s'",
                    gn_cli_text(file, "root"));
}

/* Returns the link of --since, or NULL if the option is missing or empty. */
static const char *since_of(const struct gn_cli *cli)
{
    const char *since = gn_cli_value(cli, "since");
    return since && *since ? since : NULL;
}

static int check_since(const struct gn_cli *cli)
{
    struct gn_file_link link;
    char shown[NAME_SHOWN];
    const char *since = since_of(cli);
    if (!since)
        return GN_EXIT_DONE;
    if (cli->args_len > 1)
        return gn_cli_fail(GN_EXIT_USAGE, "--since requires exactly one PATH, got %d", cli->args_len);
    if (gn_file_link_parse(&link, since, strlen(since)) == GN_OK)
        return GN_EXIT_DONE;
    gn_cli_sanitize(shown, sizeof shown, since);
    return gn_cli_fail(GN_EXIT_USAGE, "invalid --since '%.80s': expected 'ghost:' followed by a 52-character id",
                       shown);
}

static int share_in_place(struct gn_cli *cli, json_t **file, const char *path, enum gn_api_symlinks symlinks,
                          struct gn_cli_exclude *exclude)
{
    /* "all" is sent even if it is false, so that a node that would share the sensitive entries rejects the request. */
    json_t *body =
        json_pack("{s:b,s:s*,s:s*}", "all", gn_cli_value(cli, "all") != NULL, "symlinks",
                  symlinks == GN_API_SYMLINKS_SAFE ? NULL : gn_cli_value(cli, "symlinks"), "since", since_of(cli));
    body = gn_cli_exclude_request(exclude, with_peers(cli, gn_cli_with_path(body, path)));
    struct gn_rpc_target target;
    gn_rpc_target_init(&target, "/v1/files");
    gn_cli_share_query(&target, exclude);
    const int code = gn_cli_transfer_post(cli, target.text, body, file);
    gn_cli_exclude_response(exclude, *file);
    return code;
}

static void explain_empty_share(const json_t *file, enum gn_api_symlinks symlinks, const struct gn_cli_exclude *exclude)
{
    const bool is_folder = strcmp(gn_cli_text(file, "kind"), "folder") == 0;
    const double skipped = gn_cli_number(file, "skipped") - gn_cli_number(file, "omitted");
    const bool may_follow = symlinks != GN_API_SYMLINKS_FOLLOW && skipped > gn_cli_number(file, "unreadable");
    if (skipped > 0)
        gn_cli_warn("the share contains no data, because its entries were skipped%s",
                    may_follow ? ". To share the destinations of symbolic links, pass --symlinks follow" : "");
    else if (exclude->set && is_folder) /* An ignore file can have a line for all files of the build's directory. */
        gn_cli_warn("the share contains no data. Patterns also match the path as you have typed it. To match only the "
                    "entries inside a folder, write 'PATH/.'");
}

/* Adds the entries that the share lacks to *unreadable. */
static int share_one(struct gn_cli *cli, uint64_t *unreadable, const char *argument, enum gn_api_symlinks symlinks,
                     struct gn_cli_exclude *exclude)
{
    char path[PATH_MAX], name[LABEL_SHOWN], size[GN_UNITS_TEXT_MAX];
    json_t *file = NULL;
    int code = gn_cli_absolute(path, argument);
    if (!code)
        code = gn_cli_exclude_enter(exclude, argument);
    if (!code)
        code = strcmp(argument, "-") == 0 && access(path, F_OK) != 0
                   ? gn_cli_share_stdin(cli, &file)
                   : gn_cli_share_copy(cli, &file, path, symlinks, exclude);
    const bool copied = file != NULL;
    if (!code && !copied)
        code = gn_cli_same_path_source(cli, path);
    if (!code && !copied)
        code = share_in_place(cli, &file, path, symlinks, exclude);
    if (!code)
        load_peers(cli, file);
    const bool is_exposed = json_is_true(json_object_get(file, "exposed"));
    const json_int_t skipped = json_integer_value(json_object_get(file, "skipped"));
    if (*gn_cli_text(file, "warning"))
        gn_cli_warn("%s", gn_cli_text(file, "warning"));
    if (gn_cli_number(file, "omitted") > 0)
        gn_cli_say(cli,
                   "to share the omitted paths too, pass --all. To confirm their omission, name them with --exclude");
    if (!code && gn_cli_value(cli, "public"))
        code = make_public(cli, file);
    if (!code)
        (void)json_object_set_new(file, "skipped", json_integer(skipped));
    if (!code && cli->json)
        gn_cli_print_json(file);
    else if (!code) {
        show_name(name, file);
        gn_units_show_size(size, (uint64_t)gn_cli_number(file, "size"));
        (void)printf("%s\n", gn_cli_text(file, "link"));
        gn_cli_say(cli, "sharing %s (%s, %s) while the node is running", name, gn_cli_text(file, "kind"), size);
        if (copied)
            gn_cli_say(cli,
                       "the node shares a copy in its data folder%s. Later changes are not shared. To delete the copy, "
                       "run 'ghostnet files --unshare %.8s'",
                       gn_cli_value(cli, "copy") ? "" : ", because it cannot read the original",
                       gn_cli_text(file, "root"));
        if (json_is_true(json_object_get(file, "public")))
            gn_cli_say(cli, "%s is public: any node of the network can fetch it without the link", name);
    }
    if (!code && is_exposed)
        warn_about_exposure(file);
    if (!code && gn_cli_number(file, "size") == 0)
        explain_empty_share(file, symlinks, exclude);
    *unreadable += (uint64_t)gn_cli_number(file, "unreadable");
    json_decref(file);
    return code;
}

static int share_all(struct gn_cli *cli, enum gn_api_symlinks symlinks, struct gn_cli_exclude *exclude)
{
    int code = GN_EXIT_DONE;
    uint64_t unreadable = 0;
    bool has_shared = false;
    for (int i = 0; code != GN_EXIT_NO_NODE && i < cli->args_len; i++) {
        const int one = share_one(cli, &unreadable, cli->args[i], symlinks, exclude);
        code = one ? one : code;
        has_shared |= !one;
        (void)fflush(stdout);
    }
    if (has_shared)
        gn_cli_exclude_warn(exclude);
    return code ? code : gn_cli_fail_if_unreadable(unreadable);
}

static int parse_symlinks(enum gn_api_symlinks *out, const char *mode)
{
    static const char *const names[] = {[GN_API_SYMLINKS_SAFE] = "safe",
                                        [GN_API_SYMLINKS_SKIP] = "skip",
                                        [GN_API_SYMLINKS_KEEP] = "keep",
                                        [GN_API_SYMLINKS_FOLLOW] = "follow"};
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        *out = (enum gn_api_symlinks)i;
        if (strcmp(mode ? mode : "safe", names[i]) == 0)
            return GN_EXIT_DONE;
    }
    return gn_cli_fail(GN_EXIT_USAGE, "invalid --symlinks '%.40s': expected safe, keep, follow or skip", mode);
}

static int cmd_share(struct gn_cli *cli)
{
    enum gn_api_symlinks symlinks = GN_API_SYMLINKS_SAFE;
    int code = check_since(cli);
    if (!code)
        code = parse_symlinks(&symlinks, gn_cli_value(cli, "symlinks"));
    if (code)
        return code;
    if (gn_cli_value(cli, "to") && gn_cli_value(cli, "public"))
        return gn_cli_fail(GN_EXIT_USAGE, "--to and --public cannot be combined");
    struct gn_cli_exclude exclude = {.set = NULL};
    code = gn_cli_exclude_load(&exclude, cli);
    if (!code && exclude.set && since_of(cli) && strcmp(cli->args[0], "-") == 0)
        code = gn_cli_fail(GN_EXIT_USAGE, "a patch for stdin cannot be combined with patterns to exclude");
    if (!code)
        code = share_all(cli, symlinks, &exclude);
    gn_cli_exclude_fini(&exclude);
    if (!code && !cli->json && !cli->quiet)
        gn_cli_warn_if_only_lan_reaches(cli);
    return code;
}

static const struct gn_cli_option share_options[] = {
    {"public", 0, NULL, "announce the content id openly, so that any node of the network can fetch the content"},
    {"copy", 0, NULL, "share a copy in the node's data folder, so that the original may be changed or deleted"},
    {"to", 0, "PEER", "serve the content only to the peer with this name or complete id; can be repeated"},
    {"all", 0, NULL, "also share a folder's .env, .git, private ssh keys and other usual credentials"},
    {"symlinks", 0, "MODE",
     "for a folder's symbolic links: safe (default: keep those that stay inside), keep, follow or skip"},
    {"since", 0, "LINK", "also share a patch from this older version"},
    GN_CLI_EXCLUDE_OPTIONS,
    {0},
};

const struct gn_cli_command gn_cli_cmd_share = {
    .name = "share",
    .args = "PATH...",
    .summary = "share files or folders and print their links",
    .help = "Shares each PATH for as long as the node runs, without copying it. Prints one link per PATH:\n"
            "  ghost:<id>?name=...&size=...&peer=...\n"
            "Only holders of the link can fetch the content, unless you pass --public.\n"
            "Inside a folder, the usual credentials are omitted and named, unless you pass --all or --to, or the\n"
            "version of --since has them.\n"
            "With --to, only the named peers can fetch the content, and they do not serve it to other peers.\n"
            "With --since, downloaders that have the older version fetch only a small patch.\n"
            "A node that runs as another user and cannot read PATH, such as the system service, gets a copy.\n"
            "If an entry cannot be read, or a symbolic link leads to an omitted credential, the command shares the\n"
            "rest, prints the link, and exits with 1.\n"
            "The PATH '-' shares a copy of stdin.",
    .options = share_options,
    .args_min = 1,
    .args_max = -1,
    .run = cmd_share,
};

/* Computes the absolute destination of a download from -o, the second argument or the current folder. If the second
 * argument is an existing folder, a '/' is appended, so that the download is placed inside it, as with cp. */
static int target_path(struct gn_cli *cli, char out[PATH_MAX])
{
    struct stat st;
    const char *output = gn_cli_value(cli, "output");
    const char *positional = !output && cli->args_len > 1 ? cli->args[1] : NULL;
    int code = gn_cli_absolute(out, output ? output : positional ? positional : ".");
    const size_t len = code ? 0 : strlen(out);
    if (positional && len > 0 && len < PATH_MAX - 1U && out[len - 1] != '/' && stat(out, &st) == 0 &&
        S_ISDIR(st.st_mode))
        memcpy(out + len, "/", 2);
    return code;
}

/* Checks that the downloaded path is visible to this command, because the node may have written it under a private
 * mount point. A path that contains '%' may be escaped, and is not checked. */
static int check_visible(const char *path)
{
    char shown[NAME_SHOWN];
    struct stat st;
    if (strchr(path, '%') || lstat(path, &st) == 0 || errno != ENOENT)
        return GN_EXIT_DONE;
    gn_cli_sanitize(shown, sizeof shown, path);
    return gn_cli_fail(GN_EXIT_FAILED, "fetch: the node wrote %s, but this command finds nothing at that path", shown);
}

/* Makes the node write the download to `path` itself. */
static int fetch_in_place(struct gn_cli *cli, json_t **done, const char *link, const char *path)
{
    char reuse[PATH_MAX] = "";
    int code = gn_cli_same_path_target(cli, path);
    if (!code && gn_cli_value(cli, "reuse"))
        code = gn_cli_absolute(reuse, gn_cli_value(cli, "reuse"));
    if (code)
        return code;
    json_t *body = gn_cli_with_path(json_pack("{s:s,s:s*,s:b}", "link", link, "reuse", reuse[0] ? reuse : NULL,
                                              "overwrite", gn_cli_value(cli, "force") != NULL),
                                    path);
    if (gn_cli_value(cli, "delete"))
        (void)json_object_set_new(body, "delete", json_true());
    code = gn_cli_transfer_post(cli, gn_cli_value(cli, "delete") ? "/v1/transfers?attached=1" : "/v1/transfers",
                                gn_cli_transfer_with_only(cli, body), done);
    return code ? code : check_visible(gn_cli_text(*done, "path"));
}

/* A user who passes --force expects a hidden file to be updated, so saving it under another name is not a success. */
static int check_hidden_target(struct gn_file_link link, const char *path)
{
    char target[GN_BLOB_PATH_MAX + 1U], shown[NAME_SHOWN];
    struct stat st;
    const char *name = link.file_name[0] ? link.file_name : link.name;
    if (link.folder || name[0] != '.' || gn_files_target_choose(target, &link, path) || name[0] == '.')
        return GN_EXIT_DONE;
    target[strlen(target) - strlen(name)] = '.';
    if (lstat(target, &st) != 0)
        return GN_EXIT_DONE;
    gn_cli_sanitize(shown, sizeof shown, target);
    return gn_cli_fail(GN_EXIT_REFUSED,
                       "fetch: refusing to replace %s, because the sender has chosen this hidden name. To replace the "
                       "file, pass its path with -o",
                       shown);
}

/* The node repeats this check, but may have a different $HOME. */
static int check_pruned_target(struct gn_file_link link, const char *path)
{
    char target[GN_BLOB_PATH_MAX + 1U];
    struct gn_update update = {.root = target};
    gn_files_target_name(&link, path);
    const enum gn_err err = gn_files_target_choose(target, &link, path) ? GN_OK : gn_os_update_check_root(&update);
    return err ? gn_cli_fail(gn_cli_exit_of(err), "fetch: %s", update.message) : GN_EXIT_DONE;
}

static int check_fetch_options(const struct gn_cli *cli, const struct gn_file_link *link)
{
    static const struct gn_cli_option network[] = {GN_TEMP_NODE_OPTIONS};
    const char *output = gn_cli_value(cli, "output"), *reuse = gn_cli_value(cli, "reuse");
    struct stat st;
    for (size_t i = 0; i < GN_ARRAY_LEN(network); i++) {
        if (gn_cli_value(cli, network[i].name) && !gn_cli_value(cli, "standalone"))
            return gn_cli_fail(GN_EXIT_USAGE, "--%s requires --standalone", network[i].name);
    }
    if (reuse && output && strcmp(output, "-") == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "--reuse and '-o -' cannot be combined");
    if (reuse && stat(reuse, &st) == 0 && !S_ISDIR(st.st_mode) && (link->folder || !S_ISREG(st.st_mode)))
        gn_cli_warn("--reuse '%.200s' has no effect: expected a directory, got a file", reuse);
    if (!gn_cli_value(cli, "delete"))
        return gn_cli_value(cli, "dry-run") ? gn_cli_fail(GN_EXIT_USAGE, "--dry-run requires --delete") : GN_EXIT_DONE;
    if (!output || strcmp(output, "-") == 0 || !gn_cli_value(cli, "force"))
        return gn_cli_fail(GN_EXIT_USAGE, "--delete requires -o DIR and --force");
    if (gn_cli_value(cli, "only"))
        return gn_cli_fail(GN_EXIT_USAGE, "--delete and --only cannot be combined");
    return link->folder ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_USAGE, "--delete requires the complete link of a folder");
}

static void print_fetched(struct gn_cli *cli, const json_t *done)
{
    char size[GN_UNITS_TEXT_MAX], reused[GN_UNITS_TEXT_MAX], transferred[GN_UNITS_TEXT_MAX];
    const char *part = gn_cli_value(cli, "only") ? " (only the selected entries)" : "";
    gn_units_show_size(size, (uint64_t)gn_cli_number(done, "size"));
    gn_units_show_size(reused, (uint64_t)gn_cli_number(done, "reused"));
    gn_units_show_size(transferred, (uint64_t)gn_cli_number(done, "transferred"));
    (void)printf("%s\n", gn_cli_text(done, "path"));
    gn_cli_say(cli, "%s fetched and verified%s: %s reused, %s transferred", size, part, reused, transferred);
    if (*gn_cli_text(done, "detail"))
        gn_cli_say(cli, "%s", gn_cli_text(done, "detail"));
}

static int run_fetch(struct gn_cli *cli, const struct gn_cli_fetch *f)
{
    json_t *done = NULL;
    if (!f->path[0])
        return gn_cli_fetch_stdout(cli, &f->link, f->text);
    if (gn_cli_value(cli, "dry-run"))
        return gn_cli_fetch_preview(cli, &f->link, f->text, f->path);
    const int code = gn_cli_service_is_other_user(cli) ? gn_cli_fetch_copy(cli, &done, &f->link, f->text, f->path)
                                                       : fetch_in_place(cli, &done, f->text, f->path);
    if (!code && cli->json)
        gn_cli_print_json(done);
    else if (!code)
        print_fetched(cli, done);
    json_decref(done);
    return code;
}

static int cmd_fetch(struct gn_cli *cli)
{
    struct gn_cli_fetch f = {.path = ""};
    const char *output = gn_cli_value(cli, "output") ? gn_cli_value(cli, "output")
                         : cli->args_len > 1         ? cli->args[1]
                                                     : "";
    int code = gn_cli_transfer_link(cli, &f.link, f.text);
    if (!code)
        code = check_fetch_options(cli, &f.link);
    if (!code && strcmp(output, "-") != 0)
        code = target_path(cli, f.path);
    if (!code && f.path[0] && gn_cli_value(cli, "force"))
        code = check_hidden_target(f.link, f.path);
    if (!code && gn_cli_value(cli, "delete"))
        code = check_pruned_target(f.link, f.path);
    if (code)
        return code;
    return gn_cli_value(cli, "standalone") ? gn_cli_standalone(cli, &f, run_fetch) : run_fetch(cli, &f);
}

static const struct gn_cli_option fetch_options[] = {
    {"output", 'o', "PATH",
     "file or folder to write, or '-' for stdout (default: the shared name, in the current folder)"},
    {"only", 0, "PATTERN", "fetch only the entries of a folder that match this gitignore-style pattern (repeatable)"},
    {"force", 'f', NULL, "overwrite existing files, and allow hidden files in a home folder"},
    {"reuse", 0, "PATH", "take unchanged data from this folder or single file, such as the previous version"},
    {"delete", 0, NULL,
     "with -o and --force: finally delete the entries that the folder lacks, except .env, .git and other credentials"},
    {"dry-run", 'n', NULL, "with --delete: only list the paths that would be deleted"},
    {"public", 0, NULL, "also look up the content id itself in the DHT; this reveals the link to the network"},
    {"standalone", 0, NULL,
     "use a temporary node instead of a running node; the following options configure that node"},
    GN_TEMP_NODE_OPTIONS,
    {0},
};

const struct gn_cli_command gn_cli_cmd_fetch = {
    .name = "fetch",
    .args = "LINK [PATH]",
    .summary = "download a shared file or folder",
    .help = "Downloads from all providers in parallel, verifies every 16 KiB block, and prints the path of the\n"
            "result. To resume an interrupted download, run the same command again.\n"
            "The node continues a download after Ctrl-C, but a download with --delete stops with the command.\n"
            "With '-o -', verified bytes are written as they arrive. For a folder, --only must then match one file.\n"
            "With --only, a selected symbolic link brings the file to which it leads.\n"
            "If the node runs as another user, this command writes the files, and the node does not serve them.\n"
            "Put LINK in quotes, because the shell treats '&' specially.\n"
            "Unless the link is restricted, anyone who has it can then fetch the content from this node too.",
    .options = fetch_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_fetch,
};

/* ---- files ---- */

static void list_file(struct gn_listing *l, const json_t *file)
{
    char size[GN_UNITS_TEXT_MAX], served[GN_UNITS_TEXT_MAX], name[LABEL_SHOWN], have[16] = "all";
    const double total = gn_cli_number(file, "size"), here = gn_cli_number(file, "have");
    gn_units_show_size(size, (uint64_t)total);
    gn_units_show_size(served, (uint64_t)gn_cli_number(file, "served"));
    show_name(name, file);
    if (total > here || strcmp(gn_cli_text(file, "state"), "fetching") == 0)
        (void)snprintf(have, sizeof have, "%.0f%%", total > 0 ? here * 100 / total : 0);
    const char *const cells[] = {
        gn_cli_text(file, "root"), gn_cli_text(file, "state"), gn_cli_text(file, "kind"), size, have, served, name};
    gn_listing_add(l, cells);
}

/* Prints a file in the stable format that scripts read. */
static void print_file(const json_t *file)
{
    char size[GN_UNITS_TEXT_MAX], served[GN_UNITS_TEXT_MAX], name[LABEL_SHOWN];
    double total = gn_cli_number(file, "size"), have = gn_cli_number(file, "have");
    gn_units_show_size(size, (uint64_t)total);
    gn_units_show_size(served, (uint64_t)gn_cli_number(file, "served"));
    (void)printf("%s  %-8s %-6s %10s", gn_cli_text(file, "root"), gn_cli_text(file, "state"), gn_cli_text(file, "kind"),
                 size);
    if (total > have)
        (void)printf(" %3.0f%%", total > 0 ? have * 100 / total : 0);
    show_name(name, file);
    (void)printf("  %s served  %s\n", served, name);
}

static int delete_one(struct gn_cli *cli, const char *target)
{
    return gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target}, GN_SECONDS(10), NULL,
                          NULL);
}

static int unshare_file(struct gn_cli *cli, const char *which)
{
    char target[128], root[GN_ID_TEXT_LEN + 1] = "";
    int code = gn_cli_resolve_id(cli, root, which, &gn_cli_file_ids);
    (void)snprintf(target, sizeof target, "/v1/files/%.52s", root);
    return code ? code : delete_one(cli, target);
}

/* Deletes the part file that a failed download of `root` has kept. */
static int delete_part_file(struct gn_cli *cli, const char *root)
{
    json_t *response = NULL, *file = NULL;
    size_t i = 0;
    bool found = false;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/files"},
                                    GN_SECONDS(10), NULL, &response);
    json_array_foreach(json_object_get(response, "files"), i, file)
    {
        found |= strcmp(gn_cli_text(file, "root"), root) == 0 && strcmp(gn_cli_text(file, "state"), "failed") == 0;
    }
    json_decref(response);
    if (code || found)
        return code ? code : unshare_file(cli, root);
    return gn_cli_fail(GN_EXIT_NOT_FOUND,
                       "cannot cancel %.8s: no download of this file is in progress. See 'ghostnet files'", root);
}

/* Cancels every unfinished download of the file `which`. */
static int cancel_transfers(struct gn_cli *cli, const char *which)
{
    char target[64], root[GN_ID_TEXT_LEN + 1] = "";
    json_t *answer = NULL, *transfer = NULL;
    size_t i = 0, found = 0;
    int code = gn_cli_resolve_id(cli, root, which, &gn_cli_file_ids);
    if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/transfers"}, GN_SECONDS(10),
                              NULL, &answer);
    json_array_foreach(json_object_get(answer, "transfers"), i, transfer)
    {
        if (code || !gn_cli_transfer_is_running(transfer) || strcmp(gn_cli_text(transfer, "root"), root) != 0)
            continue;
        (void)snprintf(target, sizeof target, "/v1/transfers/%.0f", gn_cli_number(transfer, "id"));
        code = delete_one(cli, target);
        found++;
    }
    json_decref(answer);
    return code || found > 0 ? code : delete_part_file(cli, root);
}

static int print_files(struct gn_cli *cli)
{
    static const struct gn_listing_column columns[] = {{.title = "id", .id = true, .drop = 4},
                                                       {.title = "state"},
                                                       {.title = "kind", .drop = 2},
                                                       {.title = "size", .right = true},
                                                       {.title = "have", .right = true, .drop = 1},
                                                       {.title = "uploaded", .right = true, .drop = 3},
                                                       {.title = "name"},
                                                       {0}};
    const size_t width = cli->json ? 0 : gn_listing_width();
    struct gn_listing listing;
    json_t *answer = NULL, *file = NULL;
    size_t i = 0;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/files"}, GN_SECONDS(10),
                              NULL, &answer);
    if (code)
        return code;
    gn_listing_init(&listing, columns);
    json_array_foreach(json_object_get(answer, "files"), i, file)
    {
        load_peers(cli, file);
        if (cli->json)
            gn_cli_print_json(file);
        else if (width)
            list_file(&listing, file);
        else
            print_file(file);
    }
    gn_listing_print(&listing, stdout, width);
    gn_listing_fini(&listing);
    if (i == 0)
        gn_cli_say(cli, "no files are shared or downloaded. Use 'ghostnet share PATH' to share a file");
    json_decref(answer);
    return GN_EXIT_DONE;
}

static int cmd_files(struct gn_cli *cli)
{
    if (gn_cli_value(cli, "unshare"))
        return unshare_file(cli, gn_cli_value(cli, "unshare"));
    if (gn_cli_value(cli, "cancel"))
        return cancel_transfers(cli, gn_cli_value(cli, "cancel"));
    if (gn_cli_is_storage(cli))
        return gn_cli_storage(cli);
    return print_files(cli);
}

static const struct gn_cli_option files_options[] = {
    {"unshare", 0, "ID", "stop sharing; deletes only copies inside the data folder"},
    {"cancel", 0, "ID", "cancel a download and delete its partial data"},
    {"pin", 0, "ID", "protect a downloaded file from --gc and from automatic removal"},
    {"unpin", 0, "ID", "remove the protection of --pin from a downloaded file"},
    {"gc", 0, NULL,
     "delete failed downloads, and the least recently used downloads above the 'fetched' limit. Files that no peer has "
     "are kept"},
    {"down-to", 0, "SIZE", "with --gc: remove files until SIZE is left; 0 removes every download that a peer also has"},
    {"dry-run", 'n', NULL, "with --gc: only list the files that would be removed"},
    {"force", 'f', NULL, "with --gc: also remove files that no peer has"},
    {"check", 0, NULL, "verify all files, and find the missing files of pinned and stored copies"},
    {"repair", 0, NULL, "with --check: download damaged files again"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_files = {
    .name = "files",
    .args = "",
    .summary = "list and manage shared and downloaded files",
    .help = "Prints one line per file or folder with its id, state, kind, size, uploaded bytes and name.\n"
            "A folder of which 'fetch --only' has saved some entries has the state 'part'.\n"
            "Options that take an ID also accept a link, or the first 6 or more characters of the id.",
    .options = files_options,
    .run = cmd_files,
};
