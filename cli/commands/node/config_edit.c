/* cli/commands/node/config_edit.c - the commands `config set` and `config unset`. */
#include "cli/commands/node/config_edit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/edit_distance.h"
#include "base/os_file.h"
#include "cli/args/service.h"
#include "node/config/disallow.h"
#include "node/config/saved_limits.h"
#include "node/config/service_spec.h"
#include "node/system/os_datadir.h"
#include "rpc/json/json.h"

#define REQUEST_TIMEOUT GN_SECONDS(10)
#define SERVICE_FOLDER "/var/lib/ghostnet"
#define SERVICE_FILE "/etc/ghostnet/config.ini"
#define KEY_MAX 64U
#define SLIP_DIGITS_MAX 3U /* A size below 1,000 bytes is probably a number whose unit was forgotten. */

struct update {
    struct gn_cli *cli;
    char file[PATH_MAX];
    struct gn_config_change change;
    const char *unwanted; /* The only value to remove, or NULL to remove all values. */
    const char *unknown;  /* The unknown setting to remove in place of `change`, or NULL. */
    size_t removed;
    bool is_undoable; /* A change that ends access stays in the file even if the reload fails. */
    bool reloads;     /* True if a running node uses the file. */
    int reload_code;
    json_t *reloaded; /* The response to the reload. */
};

/* ---- Keys and values ---- */

/* Returns the number of settings that `text` names, lists them in `choices`, and sets *key to one of them. */
static size_t match_keys(enum gn_config_key *key, struct gn_cli_choices *choices, const char *text)
{
    char name[KEY_MAX];
    size_t matches = 0;
    const struct gn_config_row *by_flag = gn_config_by_flag(text, key);
    if (by_flag && by_flag->metavar)
        return 1;
    for (unsigned k = 0; k < GN_CONF_KEYS; k++) {
        const struct gn_config_row *row = gn_config_row((enum gn_config_key)k);
        (void)snprintf(name, sizeof name, "%s.%s", row->section, row->name);
        if (strcmp(text, name) != 0 && strcmp(text, row->name) != 0)
            continue;
        gn_cli_choices_add(choices, name);
        *key = (enum gn_config_key)k;
        matches++;
    }
    return matches;
}

int gn_cli_config_find_key(enum gn_config_key *key, const char *text)
{
    char names[GN_CONF_KEYS][KEY_MAX];
    struct gn_similar similar = gn_similar_to(text);
    struct gn_cli_choices choices = {0};
    const size_t matches = match_keys(key, &choices, text);
    for (unsigned k = 0; k < GN_CONF_KEYS; k++) {
        const struct gn_config_row *row = gn_config_row((enum gn_config_key)k);
        (void)snprintf(names[k], KEY_MAX, "%s.%s", row->section, row->name);
        gn_similar_try(&similar, strchr(text, '.') ? names[k] : row->name);
    }
    const int len = (int)strcspn(text, "= "); /* The rest of the text may be a secret value. */
    if (matches > 1)
        return gn_cli_fail(GN_EXIT_USAGE, "ambiguous setting '%s': expected %s", text, choices.text);
    if (matches == 0 && text[len])
        return gn_cli_fail(GN_EXIT_USAGE, "expected the setting '%.*s' and its value as two arguments", len, text);
    if (matches == 0 && similar.best)
        return gn_cli_fail(GN_EXIT_USAGE, "unknown setting '%.60s'. Did you mean '%s'?", text, similar.best);
    return matches ? GN_EXIT_DONE
                   : gn_cli_fail(GN_EXIT_USAGE, "unknown setting '%.60s'. See 'ghostnet help config.ini'", text);
}

/* Services and forwards are identified by their first word, which is the name or the port. */
static bool has_entries(enum gn_config_key key)
{
    return key == GN_CONF_EXPOSE || key == GN_CONF_FORWARD;
}

static bool has_same_first_word(const char *a, const char *b)
{
    const size_t len = strcspn(a, " \t");
    return len == strcspn(b, " \t") && strncmp(a, b, len) == 0;
}

int gn_cli_config_lasting_path(char out[PATH_MAX], const struct gn_config_row *row, const char *path)
{
    char expanded[GN_CONF_PATH_MAX];
    struct stat st;
    const int code = gn_cli_absolute(out, gn_config_resolve_path(expanded, NULL, path) == GN_OK ? expanded : path);
    if (code || row == gn_config_row(GN_CONF_LOG_FILE) || row == gn_config_row(GN_CONF_RECORD) ||
        row == gn_config_row(GN_CONF_FOLDER_PATH))
        return code;
    /* The messages omit the path, because the user may have passed the secret itself. */
    if (strncmp(out, "/dev/fd/", 8) == 0 || strncmp(out, "/dev/std", 8) == 0 || strncmp(out, "/proc/", 6) == 0 ||
        stat(out, &st) != 0 || !S_ISREG(st.st_mode))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "cannot save %s.%s: expected the path of an existing regular file. The settings store only "
                           "the path, and never the contents",
                           row->section, row->name);
    return GN_EXIT_DONE;
}

static int check_value(struct gn_config *scratch, enum gn_config_key key, const char *value)
{
    char why[GN_CONF_WHY_MAX] = "";
    const struct gn_config_row *row = gn_config_row(key);
    for (const char *p = value; *p; p++)
        if ((unsigned char)*p < ' ')
            return gn_cli_fail(GN_EXIT_USAGE, "invalid %s.%s: expected one line without control characters",
                               row->section, row->name);
    if (strstr(value, GN_SPEC_TICKET_PREFIX))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid %s.%s: a ticket is a secret. Store the ticket in a file, and write file:PATH",
                           row->section, row->name);
    const enum gn_err err = gn_config_set(scratch, why, key, value, GN_CONF_FROM_FLAG);
    return err ? gn_cli_fail(GN_EXIT_USAGE, "%s.%s: %s", row->section, row->name, *why ? why : gn_err_text(err))
               : GN_EXIT_DONE;
}

/* Refuses a log file that the node could not open, because the node would not start. */
static int check_log_file(const char *path)
{
    char folder[PATH_MAX];
    struct stat st;
    const bool exists = stat(path, &st) == 0;
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') + 1 - path), path);
    if (exists && S_ISDIR(st.st_mode))
        return gn_cli_fail(GN_EXIT_USAGE, "cannot save log.file: %s is a directory", path);
    if (access(exists ? path : folder, W_OK) != 0)
        return gn_cli_fail(GN_EXIT_USAGE, "cannot save log.file: cannot write to %s: %s", exists ? path : folder,
                           strerror(errno));
    return GN_EXIT_DONE;
}

/* Returns the word that the help uses for the value of a yes/no setting. */
static const char *spell_bool(const struct gn_config *config, enum gn_config_key key)
{
    if (strcmp(gn_config_row(key)->default_text, "off") == 0)
        return gn_config_bool(config, key) ? "on" : "off";
    return gn_config_bool(config, key) ? "yes" : "no";
}

void gn_cli_config_warn_of_slip(const struct gn_cli *cli, enum gn_config_key key, const char *value)
{
    char why[GN_SPEC_WHY_MAX];
    struct gn_service_spec spec;
    const struct gn_config_row *row = gn_config_row(key);
    const size_t digits = strspn(value, "0123456789");
    const bool counts_bytes = row->type == GN_CONF_SIZE || row->type == GN_CONF_RATE;
    if (counts_bytes && !value[digits] && digits <= SLIP_DIGITS_MAX && strspn(value, "0") < digits)
        gn_cli_say(cli, "warning: '%s = %s' has no unit, so it means %s bytes. For megabytes, write %sMB", row->name,
                   value, value, value);
    if (key == GN_CONF_EXPOSE && gn_spec_service_line(&spec, why, value, NULL) == GN_OK &&
        gn_spec_check_admits(why, &spec))
        gn_cli_say(cli,
                   "warning: the service '%s' has no access rule, and admits nobody. Add allow=PEER, ticket or anyone",
                   spec.name);
}

/* ---- The file and the running node ---- */

static bool is_same_file(const char *a, const char *b)
{
    char x[PATH_MAX], y[PATH_MAX];
    return strcmp(a, b) == 0 || (realpath(a, x) && realpath(b, y) && strcmp(x, y) == 0);
}

static int refuse_permission(const struct gn_cli *cli, const char *cause)
{
    if (!gn_cli_service_is_other_user(cli))
        return gn_cli_fail(GN_EXIT_REFUSED, "%s", cause);
    return gn_cli_fail(GN_EXIT_REFUSED, "%s. Repeat the command with sudo and --data-dir %s", cause, cli->data_dir);
}

/* Chooses the file of --config, of the system service, or of the node's last start. */
static int choose_file(struct update *u)
{
    char used[PATH_MAX];
    struct gn_cli *cli = u->cli;
    const char *given = gn_cli_value(cli, "config");
    if (gn_cli_require_data_dir(cli))
        return GN_EXIT_USAGE;
    if (gn_datadir_settings(used, cli->data_dir) || (given && (!*given || strlen(given) >= PATH_MAX)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid path of the configuration file: it is empty or too long");
    /* Only the node's user and root can read the note that names the node's file. */
    const bool is_known = geteuid() == 0 || !gn_cli_service_is_other_user(cli);
    if (!given && is_same_file(cli->data_dir, SERVICE_FOLDER) && access(SERVICE_FILE, F_OK) == 0)
        given = SERVICE_FILE;
    if (!given && !is_known)
        return refuse_permission(cli, "cannot change the settings of another user's node");
    (void)snprintf(u->file, sizeof u->file, "%s", given ? given : used);
    u->reloads = is_known && is_same_file(u->file, used) && gn_cli_has_node(cli);
    const enum gn_err err = given || u->change.len == 0 ? GN_OK : gn_os_file_mkdirs(cli->data_dir, 0700);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot create %s: %s", cli->data_dir, gn_err_text(err)) : GN_EXIT_DONE;
}

static int reload(struct gn_cli *cli, json_t **response)
{
    return gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = "/v1/config/reload"},
                          REQUEST_TIMEOUT, NULL, response);
}

/* Only the node can check peer names and ports, and a value that it refuses would prevent its next start. */
static bool confirm_by_reload(void *data)
{
    struct update *u = data;
    u->reload_code = u->reloads ? reload(u->cli, &u->reloaded) : GN_EXIT_DONE;
    return !u->reload_code || !u->is_undoable;
}

static const json_t *find_setting(const json_t *list, const struct gn_config_row *row)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        if (strcmp(gn_cli_text(item, "section"), row->section) == 0 &&
            strcmp(gn_cli_text(item, "name"), row->name) == 0)
            return item;
    }
    return NULL;
}

static bool is_saved_limit(const struct gn_cli *cli, enum gn_config_key key)
{
    char why[GN_CONF_EDIT_WHY_MAX];
    struct gn_config saved;
    const bool is = gn_config_init(&saved) == GN_OK && gn_saved_limits_read(&saved, why, cli->data_dir) == GN_OK &&
                    saved.values[key].source == GN_CONF_FROM_SAVED;
    gn_config_fini(&saved);
    return is;
}

/* Sets *state to a word for scripts, and *text to the matching sentence. */
static int find_effect(const struct update *u, const char **state, const char **text)
{
    const struct gn_config_row *row = gn_config_row(u->change.key);
    const json_t *change = find_setting(json_object_get(u->reloaded, "changes"), row);
    json_t *current = NULL;
    const int code = !u->reloads
                         ? GN_EXIT_DONE
                         : gn_cli_request(u->cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/config"},
                                          REQUEST_TIMEOUT, NULL, &current);
    const char *source = gn_cli_text(find_setting(json_object_get(current, "settings"), row), "source");
    *state = "overridden";
    if (strcmp(source, gn_config_source_name(GN_CONF_FROM_FLAG)) == 0) {
        *text = "The change is not in force, because an option of 'ghostnet run' overrides the file. Restart the node "
                "without that option";
    } else if (strcmp(source, gn_config_source_name(GN_CONF_FROM_ENVIRONMENT)) == 0) {
        *text = "The change is not in force, because the node's environment overrides the file";
    } else if (is_saved_limit(u->cli, u->change.key)) {
        *text = "The change is not in force, because " GN_SAVED_LIMITS_FILE " in the data folder overrides the file";
    } else if (!u->reloads) {
        *state = "stored";
        *text = gn_cli_value(u->cli, "config")
                    ? "The change takes effect when a node starts with this file or reloads it"
                    : "The change takes effect at the next start of the node";
    } else if (change && !json_is_true(json_object_get(change, "applied"))) {
        *state = "restart";
        *text = gn_cli_service_is_other_user(u->cli)
                    ? "The node needs a restart: run 'systemctl restart ghostnet'"
                    : "The node needs a restart: run 'ghostnet stop', then 'ghostnet run'";
    } else {
        *state = "applied";
        *text = "The running node has applied the change";
    }
    json_decref(current);
    return code;
}

static int report_effect(const struct update *u)
{
    const struct gn_config_row *row = gn_config_row(u->change.key);
    const char *state = NULL, *text = NULL;
    const int code = find_effect(u, &state, &text);
    if (code)
        return code;
    if (u->cli->json) {
        json_t *result = json_pack("{s:o,s:s,s:s,s:s}", "file", gn_json_text(u->file), "section", row->section, "name",
                                   row->name, "state", state);
        gn_cli_print_json(result);
        json_decref(result);
    } else if (u->change.len == 0 && u->removed == 0) {
        gn_cli_say(u->cli, "%s.%s is not set in %s", row->section, row->name, u->file);
    } else {
        gn_cli_say(u->cli, "%s %s.%s in %s. %s", u->change.len ? "saved" : "removed", row->section, row->name, u->file,
                   text);
    }
    return GN_EXIT_DONE;
}

static int report_unknown_removed(const struct update *u)
{
    json_t *result = json_pack("{s:o,s:o,s:s}", "file", gn_json_text(u->file), "name", gn_json_text(u->unknown),
                               "state", u->reloads ? "applied" : "stored");
    if (u->cli->json)
        gn_cli_print_json(result);
    else
        gn_cli_say(u->cli, "removed the unknown setting %s from %s", u->unknown, u->file);
    json_decref(result);
    return GN_EXIT_DONE;
}

static int write_change(struct update *u)
{
    char why[GN_CONF_EDIT_WHY_MAX], remaining[GN_CONF_WHY_MAX] = "";
    const struct gn_config_edit edit = {.changes = &u->change,
                                        .len = u->unknown ? 0U : 1U,
                                        .unknown = u->unknown,
                                        .remaining_error = u->change.len == 0 ? remaining : NULL,
                                        .validates = true,
                                        .confirm = confirm_by_reload,
                                        .data = u};
    const enum gn_err err = gn_config_edit_apply(why, u->file, &edit);
    if (err == GN_E_CANCELLED) {
        (void)reload(u->cli, NULL); /* The node may have applied a part of the refused file. */
        return gn_cli_fail(u->reload_code, "the node did not accept the change, so %s is unchanged", u->file);
    }
    if (err == GN_E_NOT_FOUND && u->unknown)
        return gn_cli_config_find_key(&u->change.key, u->unknown);
    if (err == GN_E_INVALID && strstr(why, ": unknown se"))
        return gn_cli_fail(GN_EXIT_USAGE, "%s%s To remove that line, run 'ghostnet config unset SECTION.NAME'", why,
                           why[strlen(why) - 1U] == '?' ? "" : ".");
    if (!err && *remaining)
        gn_cli_say(u->cli, "warning: the file still has an error: %s", remaining);
    if (err == GN_E_PERMISSION)
        return refuse_permission(u->cli, why);
    if (err && !(err == GN_E_NOT_FOUND && u->change.len == 0 && !gn_cli_value(u->cli, "config")))
        return gn_cli_fail(err == GN_E_INVALID ? GN_EXIT_USAGE : GN_EXIT_FAILED, "%s", why);
    if (u->reload_code)
        return gn_cli_fail(u->reload_code, "changed %s, but the running node could not reload it", u->file);
    if (u->unwanted && u->removed == 0)
        return gn_cli_fail(GN_EXIT_NOT_FOUND, "%s has no value '%.100s' for %s", u->file, u->unwanted,
                           gn_config_row(u->change.key)->name);
    return u->unknown ? report_unknown_removed(u) : report_effect(u);
}

static int run_update(struct update *u)
{
    int code = choose_file(u);
    if (!code)
        code = write_change(u);
    json_decref(u->reloaded);
    return code;
}

/* ---- config set ---- */

static bool keeps_other_entries(void *data, const char *value)
{
    const struct update *u = data;
    for (size_t i = 0; has_entries(u->change.key) && i < u->change.len; i++)
        if (has_same_first_word(value, u->change.values[i]))
            return false;
    return true;
}

static bool note_name(const void *data, struct gn_id *out, struct gn_slice name)
{
    gn_cli_say(data, "note: the node will not start unless a peer has the name '%.*s'", (int)name.len,
               (const char *)name.data);
    *out = (struct gn_id){0};
    return true;
}

static void note_unchecked_names(const struct update *u)
{
    char why[GN_SPEC_WHY_MAX];
    struct gn_service_spec service;
    struct gn_forward_spec forward;
    const struct gn_spec_names names = {.find = note_name, .data = u->cli};
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && has_entries(u->change.key) && i < u->change.len; i++)
        err = u->change.key == GN_CONF_EXPOSE ? gn_spec_service_line(&service, why, u->change.values[i], &names)
                                              : gn_spec_forward_line(&forward, why, u->change.values[i], false, &names);
}

static int cmd_config_set(struct gn_cli *cli)
{
    char path[PATH_MAX];
    const char *normalised = path;
    struct gn_config scratch;
    struct update u = {.cli = cli, .is_undoable = true};
    u.change =
        (struct gn_config_change){.values = (const char *const *)cli->args + 1, .len = (size_t)cli->args_len - 1U};
    int code = gn_cli_config_find_key(&u.change.key, cli->args[0]);
    if (code)
        return code;
    const struct gn_config_row *row = gn_config_row(u.change.key);
    const bool adds = gn_cli_value(cli, "add") != NULL;
    if (u.change.len == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "config set: missing argument: expected a value for %s", row->name);
    if (!row->repeatable && (adds || u.change.len > 1))
        return gn_cli_fail(GN_EXIT_USAGE, "%s.%s has only one value. Put a value with spaces in quotes", row->section,
                           row->name);
    if (u.change.len > 1 && (has_entries(u.change.key) || row->type == GN_CONF_SCHEDULE) &&
        !strpbrk(cli->args[1], " \t"))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "%s.%s: expected each value as one argument. Put a value with spaces in quotes",
                           row->section, row->name);
    if (row->type == GN_CONF_PATH && u.change.len == 1 && *cli->args[1]) {
        code = gn_cli_config_lasting_path(path, row, cli->args[1]);
        if (!code && u.change.key == GN_CONF_LOG_FILE)
            code = check_log_file(path);
        u.change.values = &normalised;
    }
    if (gn_config_init(&scratch))
        code = gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    for (size_t i = 0; !code && i < u.change.len; i++)
        code = check_value(&scratch, u.change.key, u.change.values[i]);
    if (!code && row->type == GN_CONF_BOOL) {
        normalised = spell_bool(&scratch, u.change.key);
        u.change.values = &normalised;
    }
    gn_config_fini(&scratch);
    u.change.keeps = adds || has_entries(u.change.key) ? keeps_other_entries : NULL;
    if (!code)
        code = run_update(&u);
    if (!code && !u.reloads)
        note_unchecked_names(&u);
    for (size_t i = 0; !code && i < u.change.len; i++)
        gn_cli_config_warn_of_slip(cli, u.change.key, u.change.values[i]);
    return code;
}

static const struct gn_cli_option config_set_options[] = {
    {"add", 0, NULL, "keep the current values of a setting that can be repeated"},
    {"config", 0, "FILE", "change this file instead of the node's configuration file"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_config_set = {
    .name = "config set",
    .args = "KEY VALUE...",
    .summary = "change a setting in config.ini",
    .help = "Checks VALUE, stores it in the node's configuration file, and keeps all comments. A running node\n"
            "reloads the file, and the command reports whether the value is in force or needs a restart.\n"
            "KEY is SECTION.NAME from 'ghostnet help config.ini', or only NAME if that is unambiguous.\n\n"
            "For a setting that can be repeated, the values replace the current ones unless you pass --add.\n"
            "A service or a forward replaces only the entry with the same name or port.\n"
            "For the system service, run the command with sudo and --data-dir " SERVICE_FOLDER ".",
    .options = config_set_options,
    .args_min = 1,
    .args_max = -1,
    .run = cmd_config_set,
};

/* ---- config unset ---- */

/* Compares two values in their parsed form, in which an address without a port has the default port. */
static bool has_same_meaning(enum gn_config_key key, const char *a, const char *b)
{
    char why[GN_CONF_WHY_MAX];
    struct gn_config x = {0}, y = {0};
    const bool same = gn_config_set(&x, why, key, a, GN_CONF_FROM_FLAG) == GN_OK &&
                      gn_config_set(&y, why, key, b, GN_CONF_FROM_FLAG) == GN_OK && gn_config_is_same(&x, &y, key);
    gn_config_fini(&x);
    gn_config_fini(&y);
    return same;
}

static bool keeps_wanted(void *data, const char *value)
{
    struct update *u = data;
    const bool removes =
        !u->unwanted || strcmp(value, u->unwanted) == 0 ||
        (has_entries(u->change.key) ? !strchr(u->unwanted, ' ') && has_same_first_word(value, u->unwanted)
                                    : has_same_meaning(u->change.key, value, u->unwanted));
    u->removed += removes;
    return !removes;
}

static int cmd_config_unset(struct gn_cli *cli)
{
    struct update u = {.cli = cli, .change.keeps = keeps_wanted, .unwanted = cli->args_len > 1 ? cli->args[1] : NULL};
    if (!u.unwanted && match_keys(&u.change.key, &(struct gn_cli_choices){0}, cli->args[0]) == 0)
        u.unknown = cli->args[0];
    const int code = u.unknown ? GN_EXIT_DONE : gn_cli_config_find_key(&u.change.key, cli->args[0]);
    return code ? code : run_update(&u);
}

static const struct gn_cli_option config_unset_options[] = {
    {"config", 0, "FILE", "change this file instead of the node's configuration file"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_config_unset = {
    .name = "config unset",
    .args = "KEY [VALUE]",
    .summary = "remove a setting from config.ini",
    .help = "Removes the setting, so that its default applies, and reports the effect as 'ghostnet config set' does.\n"
            "With VALUE, removes only that value, or the service or forward with that name or port.\n"
            "KEY can also be a mistyped setting that the file contains.",
    .options = config_unset_options,
    .args_min = 1,
    .args_max = 2,
    .run = cmd_config_unset,
};

/* ---- Permanent services ---- */

int gn_cli_config_remove_service(struct gn_cli *cli, const char *name)
{
    return run_update(
        &(struct update){.cli = cli, .change = {.key = GN_CONF_EXPOSE, .keeps = keeps_wanted}, .unwanted = name});
}

struct revoked_peer {
    struct gn_cli *cli;
    const char *id;
    int code; /* The first failure to resolve a name. */
};

static bool is_revoked_peer(void *data, const char *word, size_t len)
{
    struct revoked_peer *revoked = data;
    char peer[GN_ID_TEXT_LEN + 1] = "", given[GN_ID_TEXT_LEN + 1];
    (void)snprintf(given, sizeof given, "%.*s", (int)len, word);
    if (!revoked->code)
        revoked->code = gn_cli_require_id_or_name(revoked->cli, peer, given, "peer");
    return strcmp(peer, revoked->id) == 0;
}

int gn_cli_config_remove_allowed(struct gn_cli *cli, const char *name, const char *id)
{
    struct update u = {.cli = cli, .change = {.key = GN_CONF_EXPOSE, .keeps = keeps_other_entries}};
    struct gn_config config = {0};
    struct revoked_peer revoked = {.cli = cli, .id = id};
    size_t i = 0;
    int code = choose_file(&u);
    if (!code && !u.reloads)
        code = refuse_permission(cli, "cannot change the configuration file of the running node");
    if (!code && (gn_config_init(&config) || gn_config_read_file(&config, u.file, stderr)))
        code = gn_cli_fail(GN_EXIT_FAILED, "cannot use %s, so the peer still has access", u.file);
    while (i < gn_config_len(&config, GN_CONF_EXPOSE) &&
           !has_same_first_word(gn_config_text_at(&config, GN_CONF_EXPOSE, i), name))
        i++;
    if (!code && i == gn_config_len(&config, GN_CONF_EXPOSE))
        code = gn_cli_fail(GN_EXIT_FAILED, "cannot find the service in %s. Run 'ghostnet config reload'", u.file);
    char *line = code ? NULL : config.values[GN_CONF_EXPOSE].texts[i];
    if (line) {
        (void)gn_config_strip_allowed(line, line, is_revoked_peer, &revoked);
        code = revoked.code;
    }
    u.change.values = &(const char *){line};
    u.change.len = 1;
    if (!code)
        code = write_change(&u);
    json_decref(u.reloaded);
    gn_config_fini(&config);
    return code;
}
