/* cli/commands/node/autostart.c - the command `autostart`, which installs the node as a systemd user service. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/os_child.h"
#include "base/os_file.h"
#include "base/utf8.h"
#include "cli/commands/common/cmd.h"
#include "node/system/os_datadir.h"
#include "rpc/routes/asset.h"

#define UNIT "ghostnet.service"
#define UNIT_MAX 65536U
#define TOOL_OUTPUT_MAX 1024U
#define MARK "# 'ghostnet autostart' replaces this file. Change it with 'systemctl --user edit ghostnet'.\n"
#define PLACEHOLDER "@CMAKE_INSTALL_FULL_BINDIR@/ghostnet"
#define SYSTEMCTL(out, ...) run_tool(out, (const char *const[]){"systemctl", "--user", __VA_ARGS__, NULL})

extern const struct gn_rpc_asset gn_cli_user_unit[]; /* packaging/systemd/ghostnet.user.service.in */

struct autostart {
    struct gn_cli *cli;
    char data_dir[PATH_MAX], unit_dir[PATH_MAX], unit[PATH_MAX];
    char program[PATH_MAX]; /* The program in a generated unit, or "". */
    char uid[24];
    bool is_generated; /* This command has written the file `unit`. */
    bool is_custom;    /* The user has written that file. */
    bool is_foreign;   /* The service is in use for another data folder. */
    bool is_enabled, is_active, lingers;
};

/* ---- systemd ---- */

/* Fills `out` with the start of the tool's stdout after a success, and otherwise with the reason for the failure. */
static bool tool_succeeds(char out[TOOL_OUTPUT_MAX], const char *const *argv)
{
    const struct gn_os_child_config config = {.argv = argv, .pipes_stdout = true, .pipes_stderr = true};
    struct gn_os_child *tool = NULL;
    struct gn_os_child_exit exit;
    if (gn_os_child_start(&tool, &config)) {
        (void)snprintf(out, TOOL_OUTPUT_MAX, "%s", strerror(errno));
        return false;
    }
    const bool succeeds = gn_os_child_finish(tool, &exit, GN_TIME_NEVER) == GN_OK && exit.code == 0;
    (void)snprintf(out, TOOL_OUTPUT_MAX, "%s",
                   gn_os_child_text(tool, succeeds ? GN_OS_CHILD_STDOUT : GN_OS_CHILD_STDERR));
    gn_os_child_free(tool);
    return succeeds;
}

static int run_tool(char out[TOOL_OUTPUT_MAX], const char *const *argv)
{
    char shown[TOOL_OUTPUT_MAX];
    if (tool_succeeds(out, argv))
        return GN_EXIT_DONE;
    out[strcspn(out, "\n")] = '\0';
    gn_cli_sanitize(shown, sizeof shown, out);
    return gn_cli_fail(GN_EXIT_FAILED, "%s has failed: %s", argv[0], shown);
}

static int read_state(struct autostart *a)
{
    char out[TOOL_OUTPUT_MAX];
    if (SYSTEMCTL(out, "show", "--property=UnitFileState,ActiveState", UNIT)) {
        gn_cli_say(
            a->cli,
            "Autostart needs systemd, and a login without su or sudo. Otherwise, start the node with 'ghostnet run'");
        return GN_EXIT_FAILED;
    }
    a->is_enabled = strstr(out, "UnitFileState=enabled\n") != NULL;
    a->is_active = strstr(out, "ActiveState=active\n") != NULL;
    a->lingers =
        tool_succeeds(out, (const char *const[]){"loginctl", "show-user", "--property=Linger", a->uid, NULL}) &&
        strstr(out, "Linger=yes");
    return GN_EXIT_DONE;
}

/* ---- The unit file ---- */

static int find_paths(struct autostart *a)
{
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    enum gn_err err = GN_E_NOT_FOUND;
    if (config && config[0] == '/')
        err = gn_datadir_join(a->unit_dir, config, "systemd/user");
    else if (home && home[0] == '/')
        err = gn_datadir_join(a->unit_dir, home, ".config/systemd/user");
    if (err || gn_datadir_join(a->unit, a->unit_dir, UNIT))
        return gn_cli_fail(GN_EXIT_FAILED,
                           "cannot find the folder of user services: expected an absolute path in HOME");
    return gn_cli_require_data_dir(a->cli) ? GN_EXIT_USAGE : gn_cli_absolute(a->data_dir, a->cli->data_dir);
}

static void read_unit_program(char program[PATH_MAX], const char *unit)
{
    static const char start[] = "\nExecStart=\"";
    const char *line = strstr(unit, start), *path = line ? line + strlen(start) : "";
    (void)snprintf(program, PATH_MAX, "%.*s", (int)strcspn(path, "\"\n"), path);
}

/* A unit that this command has not written is assumed to use the default data folder. */
static void read_unit(struct autostart *a)
{
    char expected[PATH_MAX + 2];
    uint8_t *text = NULL;
    size_t len = 0;
    const enum gn_err err = gn_os_file_read(gn_alloc_default(), &text, &len, a->unit, UNIT_MAX);
    a->is_generated = !err && strncmp((const char *)text, MARK, sizeof MARK - 1U) == 0;
    a->is_custom = err != GN_E_NOT_FOUND && !a->is_generated;
    read_unit_program(a->program, a->is_generated ? (const char *)text : "");
    (void)snprintf(expected, sizeof expected, "\"%s\"", a->data_dir);
    if (a->is_generated)
        a->is_foreign = !strstr((const char *)text, expected);
    else if (a->is_custom || a->is_enabled || a->is_active)
        a->is_foreign = gn_datadir_default(expected) || strcmp(expected, a->cli->data_dir) != 0;
    gn_alloc_free(gn_alloc_default(), text);
}

static bool is_quotable(const char *path)
{
    return gn_utf8_is_printable(path) && !strpbrk(path, "\"'\\$%");
}

static bool is_same_program(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* Replaces `program`, the resolved path of this program, with the path by which the user has called it. An upgrade
 * keeps that path, even if the name of the file contains a version. The wheel's launcher passes its own path. */
static void prefer_called_path(char program[PATH_MAX], const char *called)
{
    char path[PATH_MAX], found[PATH_MAX] = "", cwd[PATH_MAX];
    if (strchr(called, '/') && access(called, X_OK) == 0)
        (void)snprintf(found, sizeof found, "%s", called);
    for (const char *dir = getenv("PATH"); dir && *dir && !*found; dir += strspn(dir, ":")) {
        const int len = (int)strcspn(dir, ":");
        if (snprintf(path, sizeof path, "%.*s/%s", len, dir, called) < PATH_MAX && is_same_program(path, program))
            memcpy(found, path, sizeof found);
        dir += len;
    }
    if (*found && *found != '/') {
        const char *relative = found + (strncmp(found, "./", 2) == 0 ? 2 : 0);
        if (!getcwd(cwd, sizeof cwd) || gn_datadir_join(path, cwd, relative))
            return;
        memcpy(found, path, sizeof found);
    }
    /* systemd refuses a path with "..", and /proc and /dev have paths that are valid only in this process. */
    if (*found && is_quotable(found) && !strstr(found, "/../") && strncmp(found, "/proc/", 6) != 0 &&
        strncmp(found, "/dev/", 5) != 0)
        memcpy(program, found, sizeof found);
}

/* Writes the packaged unit with the paths of this program and of the data folder. */
static int write_unit(const struct autostart *a)
{
    char program[PATH_MAX], packaged[UNIT_MAX / 8U], text[UNIT_MAX] = MARK;
    size_t len = sizeof program;
    const int failed = uv_exepath(program, &len);
    if (failed)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot find the path of this program: %s", uv_strerror(failed));
    prefer_called_path(program, a->cli->argv[0]);
    if (!is_quotable(program) || !is_quotable(a->data_dir))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "cannot use the path of the %s in a service: expected text without quotes, \\, $ or %%",
                           is_quotable(program) ? "data folder" : "program");
    (void)snprintf(packaged, sizeof packaged, "%.*s", (int)gn_cli_user_unit->plain.len,
                   (const char *)gn_cli_user_unit->plain.data);
    const char *rest = packaged;
    for (const char *at; (at = strstr(rest, PLACEHOLDER)); rest = at + strlen(PLACEHOLDER))
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%.*s\"%s\" --data-dir \"%s\"",
                       (int)(at - rest), rest, program, a->data_dir);
    (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%s", rest);
    enum gn_err err = gn_os_file_mkdirs(a->unit_dir, 0700);
    if (!err)
        err = gn_os_file_write(a->unit, text, strlen(text), 0644);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", a->unit, gn_err_text(err)) : GN_EXIT_DONE;
}

/* ---- The actions ---- */

static int turn_on(const struct autostart *a)
{
    char out[TOOL_OUTPUT_MAX];
    const bool wants_boot = gn_cli_value(a->cli, "boot") != NULL;
    if (wants_boot && !a->lingers && run_tool(out, (const char *const[]){"loginctl", "enable-linger", a->uid, NULL}))
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "nothing was changed. Run 'sudo loginctl enable-linger %s', and repeat the command", a->uid);
    int code = a->is_custom ? GN_EXIT_DONE : write_unit(a);
    if (!code)
        code = SYSTEMCTL(out, "enable", "--force", UNIT);
    if (code)
        return code;
    if (!a->is_active && gn_datadir_is_locked(a->data_dir))
        gn_cli_say(a->cli,
                   "A node is already running. To replace it with the service, which uses only the saved "
                   "settings, %s and repeat this command",
                   gn_datadir_is_embedded(a->data_dir) ? "end the program that embeds it" : "run 'ghostnet stop'");
    else if (SYSTEMCTL(out, "start", UNIT))
        return gn_cli_fail(GN_EXIT_FAILED,
                           "autostart is on, but the node has not started. 'ghostnet run' shows the cause");
    if (!wants_boot && !a->lingers)
        gn_cli_say(a->cli, "The service stops when you log out. On a server, run 'ghostnet autostart on --boot'");
    return GN_EXIT_DONE;
}

static int turn_off(const struct autostart *a)
{
    char out[TOOL_OUTPUT_MAX];
    const int code =
        a->is_generated || a->is_enabled || a->is_active ? SYSTEMCTL(out, "disable", "--now", UNIT) : GN_EXIT_DONE;
    if (code || !a->is_generated)
        return code;
    if (unlink(a->unit) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot delete %s: %s", a->unit, strerror(errno));
    return SYSTEMCTL(out, "daemon-reload");
}

/* The program is run, because the wheel's launcher can exist without its interpreter or its package. */
static bool is_program_missing(const struct autostart *a)
{
    char out[TOOL_OUTPUT_MAX];
    return *a->program && !tool_succeeds(out, (const char *const[]){a->program, "version", NULL});
}

static void print_state(const struct autostart *a)
{
    const bool is_on = a->is_enabled && !a->is_foreign, is_running = a->is_active && !a->is_foreign;
    const bool is_missing = is_on && is_program_missing(a);
    const char *when = a->lingers ? "boot" : "login";
    if (a->cli->json)
        (void)printf("{\"autostart\":\"%s\",\"running\":%s,\"program_missing\":%s}\n", is_on ? when : "off",
                     is_running ? "true" : "false", is_missing ? "true" : "false");
    else
        (void)printf("%s%s; the service is %s%s\n", is_on ? "on, at " : "off", is_on ? when : "",
                     is_running ? "running" : "not running", is_missing ? "; its program is missing" : "");
    if (is_missing)
        gn_cli_warn("the service cannot start, because its program %s is missing or does not run. Repeat 'ghostnet "
                    "autostart on'",
                    a->program);
}

static int cmd_autostart(struct gn_cli *cli)
{
    struct autostart a = {.cli = cli};
    const char *action = cli->args_len > 0 ? cli->args[0] : "status";
    const bool on = strcmp(action, "on") == 0, off = strcmp(action, "off") == 0;
    if (!on && !off && strcmp(action, "status") != 0)
        return gn_cli_fail(GN_EXIT_USAGE, "unknown action '%.60s': expected on, off or status", action);
    if (!on && gn_cli_value(cli, "boot"))
        return gn_cli_fail(GN_EXIT_USAGE, "--boot requires the action 'on'");
    (void)snprintf(a.uid, sizeof a.uid, "%lu", (unsigned long)getuid());
    int code = find_paths(&a);
    if (!code)
        code = read_state(&a);
    if (code)
        return code;
    read_unit(&a);
    if ((on || off) && a.is_foreign)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "your service runs the node of another data folder. See 'systemctl --user cat ghostnet'");
    if (on || off) {
        code = on ? turn_on(&a) : turn_off(&a);
        code = code ? code : read_state(&a);
        a.program[0] = '\0'; /* The unit has been replaced or deleted. */
    }
    if (!code)
        print_state(&a);
    return code;
}

static const struct gn_cli_option autostart_options[] = {
    {"boot", 0, NULL, "with 'on': start at boot, and keep all of your user services running while you are logged out"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_autostart = {
    .name = "autostart",
    .args = "[on|off|status]",
    .summary = "start the node at login or at boot",
    .help =
        "'on' starts the node now and at every login, as the systemd user service 'ghostnet'. The node uses the\n"
        "settings in config.ini, and 'ghostnet logs' shows its log. The service runs the program by the path\n"
        "with which you have called it. Repeat the command if that path changes; 'status' reports a missing program.\n"
        "'off' stops and removes the service. To undo only --boot, run 'loginctl disable-linger'.\n"
        "Each user has one such service. A unit that you have written yourself is enabled, but not changed.",
    .options = autostart_options,
    .args_max = 1,
    .run = cmd_autostart,
};
