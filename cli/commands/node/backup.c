/* cli/commands/node/backup.c - the commands `backup` and `restore`. */
#include "cli/commands/node/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/access/rekey.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/names.h"
#include "cli/commands/kv/replicas.h"
#include "node/rotation/key_history.h"
#include "node/system/os_datadir.h"
#include "rpc/json/json.h"

#define LOCK_WAIT GN_MINUTES(2)
#define LOCK_POLL_US 100000U
#define PASSPHRASE_MAX 1024U
#define PASSPHRASE_MIN 8U

/* ---- The passphrase ---------------------------------------------------------------------------------------------- */

/* Reads one line and removes its line ending. Returns false if there is no line or the line is too long. */
static bool read_line(char out[PASSPHRASE_MAX], FILE *in)
{
    if (!fgets(out, PASSPHRASE_MAX, in))
        return false;
    const size_t len = strcspn(out, "\r\n");
    const bool whole = out[len] != '\0' || feof(in);
    out[len] = '\0';
    return whole;
}

static int read_from_file(char out[PASSPHRASE_MAX], const char *path)
{
    FILE *in = fopen(path, "re");
    if (!in && strcmp(path, "/dev/stdin") == 0) /* A socket, or the pipe of another user, cannot be opened by name. */
        in = fdopen(dup(STDIN_FILENO), "r");
    if (!in)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", path, strerror(errno));
    (void)setvbuf(in, NULL, _IONBF, 0); /* Disable buffering, so that no copy of the passphrase stays in memory. */
    const bool good = read_line(out, in);
    (void)fclose(in);
    return good ? GN_EXIT_DONE
                : gn_cli_fail(GN_EXIT_USAGE,
                              "cannot read a passphrase from %s: expected a first line of at most 1022 bytes", path);
}

/* Reads a passphrase from the controlling terminal without echo, even if stdin is redirected. */
static int prompt_passphrase(char out[PASSPHRASE_MAX], const char *prompt)
{
    struct termios before;
    FILE *terminal = fopen("/dev/tty", "r+e");
    if (!terminal || tcgetattr(fileno(terminal), &before) != 0) {
        if (terminal)
            (void)fclose(terminal);
        return gn_cli_fail(GN_EXIT_USAGE,
                           "cannot prompt for the passphrase without a terminal. Use --passphrase-file FILE");
    }
    struct termios quiet = before;
    quiet.c_lflag &= ~(tcflag_t)ECHO;
    (void)setvbuf(terminal, NULL, _IONBF, 0);
    (void)tcsetattr(fileno(terminal), TCSAFLUSH, &quiet);
    (void)fputs(prompt, terminal);
    const bool good = read_line(out, terminal);
    (void)tcsetattr(fileno(terminal), TCSAFLUSH, &before);
    (void)fputc('\n', terminal);
    (void)fclose(terminal);
    return good ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_USAGE, "no passphrase was entered");
}

static int prompt_new_passphrase(char out[PASSPHRASE_MAX])
{
    char again[PASSPHRASE_MAX] = "";
    int code = prompt_passphrase(out, "Backup passphrase: ");
    if (!code)
        code = prompt_passphrase(again, "Repeat the passphrase: ");
    if (!code && strcmp(out, again) != 0)
        code = gn_cli_fail(GN_EXIT_USAGE, "the passphrases do not match");
    sodium_memzero(again, sizeof again);
    return code;
}

static int read_passphrase(const struct gn_cli *cli, char out[PASSPHRASE_MAX], bool is_new)
{
    const char *file = gn_cli_value(cli, "passphrase-file");
    int code = file     ? read_from_file(out, file)
               : is_new ? prompt_new_passphrase(out)
                        : prompt_passphrase(out, "Backup passphrase: ");
    if (!code && is_new && strlen(out) < PASSPHRASE_MIN)
        code = gn_cli_fail(GN_EXIT_USAGE, "the passphrase is too short: expected at least 8 bytes");
    return code;
}

/* ---- The report, which is a JSON object ---- */

#define LACKS_KEYS "the backup lacks keys, because a replica is incomplete. Keep your earlier backups"

static json_t *new_report(const char *file)
{
    return json_pack("{s:o,s:b,s:[]}", "file", gn_json_text(file), "complete", true, "spaces");
}

static void report_gap(json_t *report, const char *text)
{
    gn_cli_warn("the backup is incomplete: %s", text);
    (void)json_object_set_new(report, "complete", json_false());
}

/* Returns the space's object in the report. `why` is NULL if the replica is complete. */
static json_t *report_space(json_t *report, const char *id, const char *name, const char *why)
{
    char text[256];
    json_t *space =
        json_pack("{s:s,s:s?,s:b,s:s?}", "id", id, "name", *name ? name : NULL, "complete", !why, "reason", why);
    if (why) {
        (void)snprintf(text, sizeof text, "the replica of the space %s may lack keys, because %s", *name ? name : id,
                       why);
        report_gap(report, text);
    }
    return json_array_append_new(json_object_get(report, "spaces"), space) == 0 ? space : NULL;
}

/* Returns true if a space has refused entries, or awaits its first sync or a repair. */
static bool has_incomplete_space(const struct gn_contents *c)
{
    for (const struct gn_contents_space *s = c->spaces; s < c->spaces + c->spaces_len; s++)
        if (s->why_incomplete && !s->is_folder)
            return true;
    return false;
}

static bool count_key(void *count, struct gn_slice key, const struct gn_kv_entry *entry)
{
    (void)key, (void)entry;
    ++*(json_int_t *)count;
    return true;
}

/* Returns true if a space or a folder has lost entries through damage. */
static bool report_contents(json_t *report, const struct gn_contents *c, bool counts_keys)
{
    char id[GN_ID_TEXT_LEN + 1U];
    /* The record of a lost space stays after the user has dealt with the loss, so only new damage counts. */
    bool has_damage = c->has_lost_space && c->was_repaired;
    for (const struct gn_contents_space *s = c->spaces; s < c->spaces + c->spaces_len; s++) {
        json_int_t keys = 0;
        const bool is_marked = s->why_incomplete && strcmp(s->why_incomplete, GN_CONTENTS_DAMAGED) == 0;
        has_damage |= is_marked;
        if (s->is_folder && is_marked)
            report_gap(report, "damage may have removed entries of a synced folder");
        if (s->is_folder)
            continue;
        const bool is_counted = counts_keys && !s->is_storage_only;
        const bool is_damaged = is_counted && gn_contents_each_key(c, s, gn_slice_str(""), count_key, &keys);
        has_damage |= is_damaged;
        gn_id_print(id, &s->id);
        json_t *space = report_space(report, id, s->name, is_damaged ? GN_CONTENTS_DAMAGED : s->why_incomplete);
        if (s->is_default)
            (void)json_object_set_new(space, "default", json_true());
        if (is_counted)
            (void)json_object_set_new(space, "keys", json_integer(keys));
    }
    if (c->has_lost_space)
        report_gap(report, "damage has destroyed the ticket of a space");
    return has_damage;
}

/* ---- backup ------------------------------------------------------------------------------------------------------ */

static void print_notice(void *cli, const char *text)
{
    char shown[1024];
    gn_cli_sanitize(shown, sizeof shown, text);
    gn_cli_say(cli, "%s", shown);
}

static int exit_code_of(enum gn_err err, const char *why)
{
    return err ? gn_cli_fail(gn_cli_exit_of(err), "%s", why) : GN_EXIT_DONE;
}

/* A member that refuses to sync has left the space, and does not count. */
static bool is_out_of_sync(const json_t *members)
{
    bool has_member = false;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const char *state = gn_cli_text(json_array_get(members, i), "state");
        if (strcmp(state, "reached") == 0)
            return false;
        has_member |= strcmp(state, "refusing") != 0;
    }
    return has_member;
}

static const char *why_replica_is_incomplete(struct gn_cli *cli, const json_t *replica)
{
    if (json_is_true(json_object_get(replica, "damaged")))
        return GN_CONTENTS_DAMAGED;
    if (*gn_cli_why_behind(replica))
        return gn_cli_why_behind(replica);
    json_auto_t *rekey = gn_cli_rekey_state(cli, "spaces", gn_cli_text(replica, "id"));
    if (json_is_true(json_object_get(rekey, "removed")))
        return "the space was rekeyed without this node";
    if (json_is_true(json_object_get(replica, "incomplete")))
        return json_is_true(json_object_get(replica, "offline")) ? NULL : GN_CONTENTS_UNSYNCED;
    return is_out_of_sync(json_object_get(replica, "members")) ? "it is not in sync with any other member" : NULL;
}

/* The states are requested first, so that a first sync that ends after the snapshot does not count. */
static int save_running(struct gn_cli *cli, json_t *report, bool *lacks_keys, const struct gn_backup_job *job)
{
    char why[GN_BACKUP_WHY_MAX];
    json_auto_t *response = NULL;
    const int code = gn_cli_requestf(cli, &response, GN_SECONDS(120), "GET", "/v1/replicas");
    if (code)
        return code;
    const json_t *replicas = json_object_get(response, "replicas");
    for (size_t i = 0; i < json_array_size(replicas); i++) {
        const json_t *r = json_array_get(replicas, i);
        json_t *space =
            report_space(report, gn_cli_text(r, "id"), gn_cli_text(r, "name"), why_replica_is_incomplete(cli, r));
        *lacks_keys |= gn_cli_lacks_keys(r) || json_is_true(json_object_get(r, "damaged"));
        if (json_is_true(json_object_get(r, "default")))
            (void)json_object_set_new(space, "default", json_true());
    }
    return exit_code_of(gn_backup_save(why, job), why);
}

static int check_identity(const struct gn_cli *cli)
{
    char path[PATH_MAX];
    if (gn_datadir_join(path, cli->data_dir, "identity.key") == GN_OK && access(path, R_OK) == 0)
        return GN_EXIT_DONE;
    return errno == EACCES
               ? gn_cli_fail(GN_EXIT_REFUSED,
                             "cannot back up %s: the folder belongs to another user. Run the command as that user",
                             cli->data_dir)
               : gn_cli_fail(
                     GN_EXIT_NOT_FOUND,
                     "cannot back up %s: the folder contains no node. Use --data-dir to select the node's folder",
                     cli->data_dir);
}

/* Checks that `file` can be created. This runs before the passphrase prompt and before the node is stopped. */
static int check_destination(const char *file)
{
    char folder[PATH_MAX];
    const char *slash = strrchr(file, '/');
    if (access(file, F_OK) == 0)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "%s already exists, and a backup never overwrites a file. Choose another name", file);
    (void)snprintf(folder, sizeof folder, "%.*s", slash ? (int)(slash - file) + 1 : 1, slash ? file : ".");
    return access(folder, W_OK | X_OK) == 0
               ? GN_EXIT_DONE
               : gn_cli_fail(gn_cli_exit_of(gn_err_from_errno(errno)), "cannot create %s: %s", file, strerror(errno));
}

static int check_stdout(bool move)
{
    if (move)
        return gn_cli_fail(GN_EXIT_USAGE,
                           "--move needs a file, because a pipe cannot confirm that the backup is stored");
    return isatty(STDOUT_FILENO)
               ? gn_cli_fail(GN_EXIT_USAGE,
                             "refusing to write a backup to a terminal. Redirect the output, or name a file")
               : GN_EXIT_DONE;
}

/* Returns true if the backup lacks keys. */
static bool report_stopped(json_t *report, const char *folder)
{
    char why[GN_BACKUP_WHY_MAX];
    struct gn_contents contents;
    const enum gn_err err = gn_contents_open_folder(&contents, why, folder);
    if (err)
        report_gap(report, why);
    const bool has_damage = report_contents(report, &contents, false) || err == GN_E_CORRUPT;
    const bool lacks_keys = has_damage || has_incomplete_space(&contents);
    gn_contents_close(&contents);
    return lacks_keys;
}

/* Backs up a stopped node. Holding the lock of the data folder prevents a node from starting during the backup. */
static int save_stopped(const struct gn_cli *cli, json_t *report, bool *lacks_keys, struct gn_backup_job job, bool move)
{
    char why[GN_BACKUP_WHY_MAX];
    struct gn_datadir dir;
    enum gn_err err = gn_datadir_open(&dir, why, cli->data_dir);
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err), "%s", why);
    job.folder = dir.path;
    err = gn_backup_save(why, &job);
    if (!err)
        *lacks_keys = report_stopped(report, dir.path);
    if (!err && move) {
        err = gn_datadir_mark_moved(&dir);
        if (err)
            (void)snprintf(why, sizeof why,
                           "created %s, but could not mark the node as moved: %s. Do not start the node here again",
                           job.file, gn_err_text(err));
    }
    gn_datadir_close(&dir);
    return exit_code_of(err, why);
}

/* Sets `*is_running` if a node responds. A lock without a response belongs to a node that is starting or stopping, or
 * to another backup. */
static int find_node(struct gn_cli *cli, bool *is_running)
{
    const gn_time_us until = gn_time_add(gn_os_clock_now(), cli->timeout_us ? cli->timeout_us : LOCK_WAIT);
    while (!(*is_running = gn_cli_has_node(cli)) && gn_datadir_is_locked(cli->data_dir)) {
        if (!cli->client)
            return GN_EXIT_FAILED; /* gn_cli_has_node has reported why the socket is unusable. */
        if (gn_os_clock_now() > until)
            return gn_cli_fail(GN_EXIT_TIMEOUT,
                               "cannot back up %s: another backup, or a node that does not respond, has kept the "
                               "folder locked %s",
                               cli->data_dir, cli->timeout_us ? "until the timeout" : "for two minutes");
        (void)usleep(LOCK_POLL_US);
    }
    return GN_EXIT_DONE;
}

static int cmd_backup(struct gn_cli *cli)
{
    char passphrase[PASSPHRASE_MAX] = "";
    const bool is_piped = strcmp(cli->args[0], "-") == 0;
    const char *file = is_piped ? "standard output" : cli->args[0];
    const bool move = gn_cli_value(cli, "move") != NULL;
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    json_auto_t *report = new_report(cli->args[0]);
    int code = is_piped ? check_stdout(move) : check_destination(file);
    if (!code)
        code = check_identity(cli);
    if (!code)
        code = read_passphrase(cli, passphrase, true);
    bool running = false, lacks_keys = false;
    if (!code)
        code = find_node(cli, &running);
    const struct gn_backup_job job = {.folder = cli->data_dir,
                                      .file = file,
                                      .has_fd = is_piped,
                                      .fd = STDOUT_FILENO,
                                      .passphrase = gn_slice_str(passphrase),
                                      .notices = &(struct gn_backup_notices){.say = print_notice, .data = cli},
                                      .is_running = running && !move,
                                      .no_content = gn_cli_value(cli, "no-content") != NULL};
    const bool json = cli->json;
    cli->json = false; /* The report is the only JSON of this command. */
    if (!code && running && move)
        code = gn_cli_cmd_stop.run(cli);
    const bool stopped = !code && running && move;
    if (!code)
        code = job.is_running ? save_running(cli, report, &lacks_keys, &job)
                              : save_stopped(cli, report, &lacks_keys, job, move);
    sodium_memzero(passphrase, sizeof passphrase);
    if (code && stopped && access(file, F_OK) != 0)
        gn_cli_say(cli, "the node was stopped, but the backup failed. Start the node again with 'ghostnet run'");
    if (!code && move)
        gn_cli_say(cli, "moved the node into %s. The node will not start in this data folder again", file);
    else if (!code)
        gn_cli_say(cli, "wrote the backup to %s", file);
    if (!code && json && !is_piped)
        gn_cli_print_json(report);
    else if (!code && json && json_dumpf(report, stderr, JSON_COMPACT) == 0)
        (void)fputc('\n', stderr);
    if (!code && lacks_keys)
        return gn_cli_fail(GN_EXIT_FAILED, LACKS_KEYS);
    if (!code && gn_cli_value(cli, "require-complete") && !json_is_true(json_object_get(report, "complete")))
        return gn_cli_fail(GN_EXIT_FAILED, "the backup is incomplete, and --require-complete was given");
    return code;
}

static const struct gn_cli_option backup_options[] = {
    {"passphrase-file", 0, "FILE", "read the passphrase from the first line of FILE instead of prompting"},
    {"move", 0, NULL, "stop the node and prevent it from starting in this data folder again"},
    {"no-content", 0, NULL, "leave out the uploads and downloads that are stored in the data folder"},
    {"require-complete", 0, NULL, "also exit with 1 if a replica is out of sync with the other members"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_backup = {
    .name = "backup",
    .args = "FILE|-",
    .summary = "write an encrypted backup of the node",
    .help = "Writes the node's data folder to FILE, encrypted with a passphrase. The node can keep running.\n"
            "The backup includes the settings and the network key. Other files outside the data folder are not\n"
            "included, such as shared files and the files of synced folders.\n\n"
            "FILE appears only when it has been written completely. '-' writes the backup to stdout, and --json\n"
            "then prints to stderr. If a replica has never synced, is damaged or has refused entries, the\n"
            "command writes the backup, names the space, and exits with 1.\n\n"
            "Never run two nodes with the same identity. To move a node, run 'ghostnet backup FILE --move' on\n"
            "the old machine and 'ghostnet restore FILE' on the new machine.",
    .options = backup_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_backup,
};

/* ---- restore ----------------------------------------------------------------------------------------------------- */

/* Names the removed devices that the data folder records, because a restore in its place loses that record. */
static void warn_about_recorded_removals(const char *data_dir)
{
    char why[GN_WHY_MAX], id[GN_ID_TEXT_LEN + 1];
    struct gn_key_history history;
    if (gn_key_history_load(&history, why, data_dir))
        return;
    for (size_t i = 0; i < history.removed.len; i++) {
        gn_id_print(id, &history.removed.items[i]);
        gn_cli_warn("the present data folder records the removal of the device %s. A backup from before that removal "
                    "admits the device again",
                    id);
    }
}

/* No other node can connect to a node whose network name is random. The other options override the settings that would
 * ignore or refuse that name, and the listeners that accept revoked tokens from other machines. */
static void explain_revoking_again(const struct gn_cli *cli)
{
    uint8_t random[16];
    char name[2U * sizeof random + 1U];
    randombytes_buf(random, sizeof random);
    (void)sodium_bin2hex(name, sizeof name, random, sizeof random);
    gn_cli_say(
        cli,
        "any access that you revoked after making the backup must be revoked again. To do that before the node "
        "serves data, start it in a network of its own by appending these options to 'ghostnet run':\n"
        "  --network %s --network-generation 0 --no-mdns --api 127.0.0.1:0 --api-tls 127.0.0.1:0 --redis 127.0.0.1:0\n"
        "Then repeat 'ghostnet access remove PEER' and the other revocations, and run 'ghostnet stop'",
        name);
}

/* Opens the backup, and reads its passphrase. The caller must call end_reading, also after an error. */
static int start_reading(const struct gn_cli *cli, struct gn_backup_job *job, char passphrase[PASSPHRASE_MAX],
                         const char *file)
{
    const bool is_piped = strcmp(file, "-") == 0;
    if (is_piped && isatty(STDIN_FILENO))
        return gn_cli_fail(GN_EXIT_USAGE, "cannot read a backup from a terminal. Redirect the input, or name a file");
    const int code = read_passphrase(cli, passphrase, false);
    if (code)
        return code;
    job->passphrase = gn_slice_str(passphrase);
    job->file = is_piped ? "standard input" : file;
    job->fd = is_piped ? dup(STDIN_FILENO) : open(file, O_RDONLY | O_CLOEXEC);
    job->has_fd = job->fd >= 0;
    return job->has_fd ? GN_EXIT_DONE
                       : gn_cli_fail(gn_cli_exit_of(gn_err_from_errno(errno)), "cannot read %s: %s", job->file,
                                     strerror(errno));
}

static void end_reading(const struct gn_backup_job *job, char passphrase[PASSPHRASE_MAX])
{
    sodium_memzero(passphrase, PASSPHRASE_MAX);
    if (job->has_fd)
        (void)close(job->fd);
}

int gn_cli_backup_open(struct gn_cli *cli, struct gn_contents *out, const char *file)
{
    char passphrase[PASSPHRASE_MAX] = "", why[GN_BACKUP_WHY_MAX];
    struct gn_backup_job job = {.notices = &(struct gn_backup_notices){.say = print_notice, .data = cli}};
    *out = (struct gn_contents){.db = NULL};
    int code = start_reading(cli, &job, passphrase, file);
    if (!code)
        code = exit_code_of(gn_contents_open_backup(out, why, &job), why);
    if (code)
        gn_contents_close(out);
    end_reading(&job, passphrase);
    return code;
}

static void print_contents(const json_t *report)
{
    char size[GN_UNITS_TEXT_MAX];
    const json_t *spaces = json_object_get(report, "spaces"), *folders = json_object_get(report, "folders");
    gn_units_show_size(size, (uint64_t)gn_cli_number(report, "bytes"));
    (void)printf("node    %s\nfiles   %.0f, which need %s\n", gn_cli_text(report, "node"),
                 gn_cli_number(report, "files"), size);
    for (size_t i = 0; i < json_array_size(spaces); i++) {
        const json_t *space = json_array_get(spaces, i);
        const double keys = gn_cli_number(space, "keys");
        (void)printf("space   %s  %-12s  ", gn_cli_text(space, "id"), gn_cli_space_name(space));
        if (json_object_get(space, "keys"))
            (void)printf("%.0f key%s", keys, gn_cli_plural(keys));
        else
            (void)printf("storage-only");
        (void)puts(*gn_cli_text(space, "reason") ? ", incomplete" : "");
    }
    for (size_t i = 0; i < json_array_size(folders); i++)
        (void)printf("folder  %s\n", json_string_value(json_array_get(folders, i)));
}

static int check_backup(struct gn_cli *cli)
{
    char id[GN_ID_TEXT_LEN + 1U];
    struct gn_contents c;
    const int code = gn_cli_backup_open(cli, &c, cli->args[0]);
    if (code)
        return code;
    json_auto_t *report = new_report(cli->args[0]);
    gn_id_print(id, &c.node);
    (void)json_object_update_new(report, json_pack("{s:s,s:I,s:I,s:[]}", "node", id, "files", (json_int_t)c.files,
                                                   "bytes", (json_int_t)c.bytes, "folders"));
    const bool has_damage = report_contents(report, &c, true);
    for (size_t i = 0; i < c.spaces_len; i++) {
        gn_id_print(id, &c.spaces[i].id);
        if (c.spaces[i].is_folder)
            (void)json_array_append_new(json_object_get(report, "folders"), json_string(id));
    }
    const bool has_damaged_record = c.has_damaged_record, lacks_keys = has_incomplete_space(&c);
    if (has_damaged_record)
        report_gap(report, "an own key or another DHT record is damaged");
    gn_contents_close(&c);
    (cli->json ? gn_cli_print_json : print_contents)(report);
    if (has_damaged_record && !has_damage) /* A restart does not repair a record. */
        return gn_cli_fail(GN_EXIT_FAILED, "the backup contains a damaged database. Keep your earlier backups");
    if (has_damage)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "the backup contains a damaged database. Keep your earlier backups, restart the "
                           "node so that it repairs the database, and run 'ghostnet doctor'");
    return lacks_keys ? gn_cli_fail(GN_EXIT_FAILED, LACKS_KEYS) : GN_EXIT_DONE;
}

/* Root continues as the owner of the data folder, whose node could not read files of root. That is impossible if the
 * owner cannot reach the folder by this path, as with the volume of a container. Root then changes the owner of the
 * files afterwards. */
static int become_folder_owner(const char *folder)
{
    char absolute[PATH_MAX];
    struct stat st, seen;
    if (geteuid() != 0 || !realpath(folder, absolute) || stat(absolute, &st) != 0 || st.st_uid == 0)
        return GN_EXIT_DONE;
    const struct passwd *user = getpwuid(st.st_uid);
    const gid_t group = user ? user->pw_gid : st.st_gid;
    const bool is_reachable = (user ? initgroups(user->pw_name, group) : setgroups(0, NULL)) == 0 &&
                              setgid(group) == 0 && seteuid(st.st_uid) == 0 && stat(absolute, &seen) == 0 &&
                              stat(folder, &seen) == 0;
    if (seteuid(0) != 0 || (is_reachable && setuid(st.st_uid) != 0))
        return gn_cli_fail(GN_EXIT_FAILED, "cannot continue as the owner of %s: %s", folder, strerror(errno));
    return GN_EXIT_DONE;
}

/* Root may lack the privilege to change an owner, as in some containers. */
static void warn_about_files_of_root(const char *folder)
{
    char path[PATH_MAX];
    struct stat st, identity;
    if (stat(folder, &st) == 0 && st.st_uid != 0 && !gn_datadir_join(path, folder, "identity.key") &&
        lstat(path, &identity) == 0 && identity.st_uid == 0)
        gn_cli_warn("the restored files belong to root, because this command cannot give them to the owner of %s. Run "
                    "'chown -R %u:%u' on that folder before you start the node",
                    folder, (unsigned)st.st_uid, (unsigned)st.st_gid);
}

static int cmd_restore(struct gn_cli *cli)
{
    char passphrase[PASSPHRASE_MAX] = "", why[GN_BACKUP_WHY_MAX];
    if (gn_cli_value(cli, "check"))
        return check_backup(cli);
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    struct gn_backup_job job = {.folder = cli->data_dir,
                                .new_identity = gn_cli_value(cli, "new-identity") != NULL,
                                .notices = &(struct gn_backup_notices){.say = print_notice, .data = cli}};
    int code = start_reading(cli, &job, passphrase, cli->args[0]);
    if (!code)
        code = become_folder_owner(cli->data_dir);
    if (!code) {
        warn_about_recorded_removals(cli->data_dir);
        code = exit_code_of(gn_backup_restore(why, &job), why);
    }
    end_reading(&job, passphrase);
    if (code)
        return code;
    warn_about_files_of_root(cli->data_dir);
    explain_revoking_again(cli);
    if (job.new_identity)
        gn_cli_say(cli, "the node has a new id, so its own keys and its links to the old id no longer work. Pair it "
                        "again, and join each rekeyed folder and space with a new invitation. If the original node "
                        "owned a folder or space, it keeps the owner's key, so copy that data to a new one. That "
                        "includes the default space, which 'ghostnet kv export', 'kv space leave _default' and 'kv "
                        "import' replace");
    gn_cli_say(cli, "restored the node into %s. Start it with 'ghostnet run', and do not start the original node again",
               cli->data_dir);
    return GN_EXIT_DONE;
}

static const struct gn_cli_option restore_options[] = {
    {"check", 0, NULL, "only verify the backup and list its contents; exit with 1 if it is damaged or lacks keys"},
    {"new-identity", 0, NULL, "give the node a new id, because the original machine was lost or stolen"},
    {"passphrase-file", 0, "FILE", "read the passphrase from the first line of FILE instead of prompting"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_restore = {
    .name = "restore",
    .args = "FILE|-",
    .summary = "restore a node from a backup",
    .help = "Restores a backup into the data folder, which must not already contain a node. Then start the\n"
            "node with 'ghostnet run'. Its spaces receive any newer changes from the other members.\n"
            "The command names anything that it could not bring back. Synced folders are paused until you run\n"
            "'ghostnet folder resume'.\n\n"
            "'-' reads the backup from stdin. Root restores into an existing folder as that folder's owner.\n"
            "A restore does not undo changes that other members have. For that, see 'ghostnet help kv export'.",
    .options = restore_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_restore,
};
