/* cli/commands/node/backup.c - the commands `backup` and `restore`. */
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <termios.h>
#include <unistd.h>

#include "cli/commands/common/cmd.h"
#include "node/backup/backup.h"
#include "node/rotation/key_history.h"
#include "node/system/os_datadir.h"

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

/* ---- backup ------------------------------------------------------------------------------------------------------ */

static void print_notice(void *cli, const char *text)
{
    char shown[1024];
    gn_cli_sanitize(shown, sizeof shown, text);
    gn_cli_say(cli, "%s", shown);
}

static int report_saved(enum gn_err err, const char *why)
{
    return err ? gn_cli_fail(gn_cli_exit_of(err), "%s", why) : GN_EXIT_DONE;
}

static int save_running(struct gn_cli *cli, struct gn_backup_job job)
{
    struct gn_rpc_response response;
    char why[GN_BACKUP_WHY_MAX] = "";
    struct gn_rpc_request request = {.method = "POST", .target = "/v1/backup"};
    /* Lock the data folder, because a concurrent backup would overwrite the temporary database copies. */
    const int folder = open(cli->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0 || flock(folder, LOCK_EX) != 0) {
        const int code = gn_cli_fail(GN_EXIT_FAILED, "cannot open %s: %s", cli->data_dir, strerror(errno));
        if (folder >= 0)
            (void)close(folder);
        return code;
    }
    cli->allow_no_space = true;
    int code = gn_cli_request(cli, &request, GN_SECONDS(120), &response, NULL);
    if (!code) {
        job.lacks_copies = response.status == 507;
        const enum gn_err err = gn_backup_save(why, &job);
        gn_backup_remove_copies(cli->data_dir);
        code = report_saved(err, why);
    }
    (void)close(folder);
    return code;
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

/* Backs up a stopped node. Holding the lock of the data folder prevents a node from starting during the backup. */
static int save_stopped(const struct gn_cli *cli, struct gn_backup_job job, bool move)
{
    char why[GN_BACKUP_WHY_MAX];
    struct gn_datadir dir;
    enum gn_err err = gn_datadir_open(&dir, why, cli->data_dir);
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err), "%s", why);
    job.folder = dir.path;
    err = gn_backup_save(why, &job);
    if (!err && move) {
        err = gn_datadir_mark_moved(&dir);
        if (err)
            (void)snprintf(why, sizeof why,
                           "created %s, but could not mark the node as moved: %s. Do not start the node here again",
                           job.file, gn_err_text(err));
    }
    gn_datadir_close(&dir);
    return report_saved(err, why);
}

static int cmd_backup(struct gn_cli *cli)
{
    char passphrase[PASSPHRASE_MAX] = "";
    const char *file = cli->args[0];
    const bool move = gn_cli_value(cli, "move") != NULL;
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    int code = check_destination(file);
    if (!code)
        code = check_identity(cli);
    if (!code)
        code = read_passphrase(cli, passphrase, true);
    const bool running = !code && gn_cli_has_node(cli);
    const struct gn_backup_job job = {.folder = cli->data_dir,
                                      .file = file,
                                      .passphrase = gn_slice_str(passphrase),
                                      .notices = &(struct gn_backup_notices){.say = print_notice, .data = cli},
                                      .is_running = running && !move,
                                      .no_content = gn_cli_value(cli, "no-content") != NULL};
    if (!code && running && move)
        code = gn_cli_cmd_stop.run(cli);
    const bool stopped = !code && running && move;
    if (!code)
        code = job.is_running ? save_running(cli, job) : save_stopped(cli, job, move);
    sodium_memzero(passphrase, sizeof passphrase);
    if (code && stopped && access(file, F_OK) != 0)
        gn_cli_say(cli, "the node was stopped, but the backup failed. Start the node again with 'ghostnet run'");
    if (!code && move)
        gn_cli_say(cli, "moved the node into %s. The node will not start in this data folder again", file);
    else if (!code)
        gn_cli_say(cli, "wrote the backup to %s", file);
    return code;
}

static const struct gn_cli_option backup_options[] = {
    {"passphrase-file", 0, "FILE", "read the passphrase from the first line of FILE instead of prompting"},
    {"move", 0, NULL, "stop the node and prevent it from starting in this data folder again"},
    {"no-content", 0, NULL, "leave out the uploads and downloads that are stored in the data folder"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_backup = {
    .name = "backup",
    .args = "FILE",
    .summary = "write an encrypted backup of the node",
    .help = "Writes the node's data folder to FILE, encrypted with a passphrase. The node can keep running.\n"
            "Files outside the data folder are not included, such as shared files, the files of synced folders\n"
            "and a configured network key. A key from 'network rotate-key' is in the data folder, and is included.\n\n"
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

/* No other node can connect to a node whose network name is random. */
static void explain_revoking_again(const struct gn_cli *cli)
{
    uint8_t random[16];
    char name[2U * sizeof random + 1U];
    randombytes_buf(random, sizeof random);
    (void)sodium_bin2hex(name, sizeof name, random, sizeof random);
    gn_cli_say(cli,
               "any access that you revoked after making the backup must be revoked again. To do that before the node "
               "serves data, start it in a network of its own by adding these options to 'ghostnet run':\n"
               "  --network %s --no-mdns\n"
               "Then repeat 'ghostnet access remove PEER' and the other revocations, and run 'ghostnet stop'",
               name);
}

static int cmd_restore(struct gn_cli *cli)
{
    char passphrase[PASSPHRASE_MAX] = "", why[GN_BACKUP_WHY_MAX];
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    int code = read_passphrase(cli, passphrase, false);
    if (code)
        return code;
    const struct gn_backup_job job = {.folder = cli->data_dir,
                                      .file = cli->args[0],
                                      .new_identity = gn_cli_value(cli, "new-identity") != NULL,
                                      .passphrase = gn_slice_str(passphrase),
                                      .notices = &(struct gn_backup_notices){.say = print_notice, .data = cli}};
    warn_about_recorded_removals(cli->data_dir);
    const enum gn_err err = gn_backup_restore(why, &job);
    sodium_memzero(passphrase, sizeof passphrase);
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err), "%s", why);
    explain_revoking_again(cli);
    if (job.new_identity)
        gn_cli_say(cli, "the node has a new id, so its own keys and its links to the old id no longer work. Pair it "
                        "again, and join each rekeyed folder and space with a new invitation. If the original node "
                        "owned a folder or space, it keeps the owner's key, so copy that data to a new one");
    gn_cli_say(cli, "restored the node into %s. Start it with 'ghostnet run', and do not start the original node again",
               cli->data_dir);
    return GN_EXIT_DONE;
}

static const struct gn_cli_option restore_options[] = {
    {"new-identity", 0, NULL, "give the node a new id, because the original machine was lost or stolen"},
    {"passphrase-file", 0, "FILE", "read the passphrase from the first line of FILE instead of prompting"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_restore = {
    .name = "restore",
    .args = "FILE",
    .summary = "restore a node from a backup",
    .help = "Restores a backup into the data folder, which must not already contain a node. Then start the\n"
            "node with 'ghostnet run'. Its spaces receive any newer changes from the other members.\n"
            "The command names anything that it could not bring back. Synced folders are paused until you run\n"
            "'ghostnet folder resume'.",
    .options = restore_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_restore,
};
