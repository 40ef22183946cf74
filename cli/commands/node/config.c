/* cli/commands/node/config.c - loads the settings, and implements `config check`, `config show` and `config reload`. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/args/service.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/node/config_edit.h"
#include "node/config/environment.h"
#include "node/config/saved_limits.h"
#include "node/config/service_spec.h"
#include "node/config/validate.h"
#include "node/system/os_datadir.h"
#include "rpc/json/json.h"

static int apply_flag(struct gn_config *config, const struct gn_cli_option *option, const char *value)
{
    char why[GN_CONF_WHY_MAX], path[GN_CONF_PATH_MAX];
    enum gn_config_key key;
    const struct gn_config_row *row = gn_config_by_flag(option->name, &key);
    if (!row)
        return GN_EXIT_DONE;
    if (value && row->type != GN_CONF_PATH && row->type != GN_CONF_TEXT) {
        (void)snprintf(path, sizeof path, "%s", value);
        value = gn_cli_trim(path); /* A pasted address may be surrounded by quotes or spaces. */
    }
    /* Shells do not expand the tilde in --network-key=~/FILE. */
    if (value && row->type == GN_CONF_PATH && gn_config_resolve_path(path, NULL, value) == GN_OK)
        value = path;
    enum gn_err err = gn_config_set(config, why, key, value ? value : "no", GN_CONF_FROM_FLAG);
    return err ? gn_cli_fail(GN_EXIT_USAGE, "--%s: %s", option->name, why) : GN_EXIT_DONE;
}

static int load_saved_limits(struct gn_cli *cli, struct gn_config *config)
{
    char why[GN_CONF_EDIT_WHY_MAX];
    const enum gn_err err = cli->data_dir[0] ? gn_saved_limits_read(config, why, cli->data_dir) : GN_OK;
    /* A member of the service's group may inspect the settings, but cannot read the service's files. */
    if (err == GN_E_PERMISSION && gn_cli_service_is_other_user(cli) && strcmp(cli->command->name, "run") != 0) {
        gn_cli_say(cli, "note: %s. The saved limits are not included", why);
        return GN_EXIT_DONE;
    }
    return err ? gn_cli_fail(err == GN_E_INVALID ? GN_EXIT_USAGE : GN_EXIT_FAILED, "%s", why) : GN_EXIT_DONE;
}

int gn_cli_load_environment(struct gn_config *config)
{
    char why[GN_WHY_MAX];
    return gn_config_read_environment(config, why, environ) ? gn_cli_fail(GN_EXIT_USAGE, "%s", why) : GN_EXIT_DONE;
}

int gn_cli_load_config(struct gn_cli *cli, struct gn_config *config)
{
    char path[PATH_MAX];
    const char *file = gn_cli_value(cli, "config");
    if (gn_config_init(config))
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    if (!file && cli->data_dir[0] && gn_datadir_join(path, cli->data_dir, "config.ini") == GN_OK &&
        access(path, F_OK) == 0)
        file = path;
    if (file) {
        enum gn_err err = gn_config_read_file(config, file, stderr);
        if (err == GN_E_INVALID)
            return gn_cli_fail(GN_EXIT_USAGE, "cannot use %s because of the errors above", file);
        if (err)
            return gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", file, gn_err_text(err));
    }
    if (gn_cli_load_environment(config))
        return GN_EXIT_USAGE;
    /* -q and -v set the log level. They are applied first, so that --log-level overrides them. */
    if (cli->quiet || cli->verbose) {
        char why[GN_CONF_WHY_MAX];
        enum gn_err err =
            gn_config_set(config, why, GN_CONF_LOG_LEVEL, cli->quiet ? "error" : "debug", GN_CONF_FROM_FLAG);
        if (err)
            return gn_cli_fail(GN_EXIT_FAILED, "%s", gn_err_text(err));
    }
    for (size_t i = 0; i < cli->given_len; i++) {
        int code = apply_flag(config, cli->given[i].option, cli->given[i].value);
        if (code)
            return code;
    }
    return load_saved_limits(cli, config);
}

/* Prints the result of `config check` as JSON. `report` contains one error per line. */
static void print_check(const char *file, bool valid, char *report)
{
    json_t *mistakes = json_array();
    char *rest = report;
    for (char *line = strsep(&rest, "\n"); line; line = strsep(&rest, "\n"))
        if (*line)
            (void)json_array_append_new(mistakes, gn_json_text(line));
    json_t *answer = json_pack("{s:o,s:b,s:o}", "file", gn_json_text(file), "valid", valid, "mistakes", mistakes);
    gn_cli_print_json(answer);
    json_decref(answer);
}

/* Reports settings that are individually valid but would still prevent the node from starting. */
static enum gn_err check_combinations(const struct gn_config *config, const char *file, FILE *errors)
{
    char why[GN_WHY_MAX];
    enum gn_err err = GN_OK;
    for (size_t k = 0; k < GN_CONF_KEYS; k++) {
        if (gn_settings_check(why, config, (enum gn_config_key)k) == GN_OK)
            continue;
        (void)fprintf(errors, "%s:%u: %s\n", file, config->values[k].line, why);
        err = GN_E_INVALID;
    }
    return err;
}

static void warn_about_closed_services(const struct gn_cli *cli, const struct gn_config *config, const char *file)
{
    char why[GN_SPEC_WHY_MAX];
    struct gn_service_spec spec;
    for (size_t i = 0; i < gn_config_len(config, GN_CONF_EXPOSE); i++)
        if (gn_spec_service_line(&spec, why, gn_config_text_at(config, GN_CONF_EXPOSE, i), NULL) == GN_OK &&
            gn_spec_check_admits(why, &spec))
            gn_cli_say(cli, "%s: warning: the service '%s' has no access rule, and admits nobody", file, spec.name);
}

static void note_unchecked_credentials(const struct gn_cli *cli, const struct gn_config *config)
{
    for (enum gn_config_key key = 0; key < GN_CONF_KEYS; key++)
        if (gn_settings_is_unit_credential(config, key))
            gn_cli_say(cli, "note: '%s' was not checked, because it names a credential of a systemd unit",
                       gn_config_row(key)->name);
}

static int cmd_config_check(struct gn_cli *cli)
{
    struct gn_config config;
    const char *file = cli->args[0];
    char *report = NULL;
    size_t report_len = 0;
    FILE *errors = cli->json ? open_memstream(&report, &report_len) : stderr;
    if (!errors || gn_config_init(&config)) {
        if (errors && errors != stderr)
            (void)fclose(errors);
        free(report);
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    }
    enum gn_err err = gn_config_read_file(&config, file, errors);
    if ((!err || err == GN_E_INVALID) && check_combinations(&config, file, errors))
        err = GN_E_INVALID;
    warn_about_closed_services(cli, &config, file);
    note_unchecked_credentials(cli, &config);
    gn_config_fini(&config);
    if (errors != stderr)
        (void)fclose(errors);
    if (report && (!err || err == GN_E_INVALID))
        print_check(file, !err, report);
    free(report);
    if (err == GN_E_INVALID)
        return gn_cli_fail(GN_EXIT_FAILED, "%s contains errors (%s)", file,
                           cli->json ? "see the JSON output" : "see above");
    if (err)
        return gn_cli_fail(err == GN_E_NOT_FOUND ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED, "cannot read %s: %s", file,
                           gn_err_text(err));
    gn_cli_say(cli, "%s is valid", file);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_config_check = {
    .name = "config check",
    .args = "FILE",
    .summary = "check a configuration file for errors",
    .help = "Prints every error in FILE with its line number and the allowed values.",
    .args_min = 1,
    .args_max = 1,
    .run = cmd_config_check,
};

/* ---- config show ----------------------------------------------------------------------------------------------- */

static json_t *setting_json(const struct gn_config *config, enum gn_config_key key, size_t index)
{
    const struct gn_config_row *row = gn_config_row(key);
    return json_pack("{s:s,s:s,s:o,s:s}", "section", row->section, "name", row->name, "value",
                     gn_json_text(gn_config_text_at(config, key, index)), "source",
                     gn_config_source_name(config->values[key].source));
}

/* Returns the settings in the format of GET /v1/config. */
static json_t *settings_json(const struct gn_config *config)
{
    json_t *list = json_array();
    for (size_t k = 0; k < GN_CONF_KEYS; k++) {
        size_t len = gn_config_len(config, (enum gn_config_key)k);
        for (size_t i = 0; i < (len ? len : 1); i++)
            (void)json_array_append_new(list, setting_json(config, (enum gn_config_key)k, i));
    }
    return json_pack("{s:o}", "settings", list);
}

static const char *help_of(const char *section, const char *name)
{
    for (size_t k = 0; k < GN_CONF_KEYS; k++) {
        const struct gn_config_row *row = gn_config_row((enum gn_config_key)k);
        if (strcmp(row->section, section) == 0 && strcmp(row->name, name) == 0)
            return row->help;
    }
    return "";
}

/* Prints a value, in quotes if the configuration parser would otherwise misread it. */
static void print_value(const char *value)
{
    const size_t len = strlen(value);
    const bool plain =
        strcspn(value, " \t,\"'") == len && !(value[0] && strchr("#;=>$%", value[0])) && (value[0] & 0x80) == 0;
    const char *mark = plain ? "" : strchr(value, '"') ? "'" : "\"";
    (void)printf("%s%s%s", mark, value, mark);
}

/* Prints the settings as an INI file that `run --config` can read. */
static void print_settings(const json_t *settings)
{
    const char *section = "";
    json_t *s = NULL;
    size_t i = 0;
    json_array_foreach(settings, i, s)
    {
        const char *name = gn_cli_text(s, "name"), *value = gn_cli_text(s, "value");
        if (strcmp(section, gn_cli_text(s, "section")) != 0) {
            (void)printf("%s[%s]\n", *section ? "\n" : "", gn_cli_text(s, "section"));
            section = gn_cli_text(s, "section");
        }
        (void)printf("%s%s = ", *value ? "" : "; ", name);
        print_value(value);
        (void)printf("  ; %s (%s)\n", help_of(section, name), gn_cli_text(s, "source"));
    }
}

static void remove_other_settings(json_t *settings, const struct gn_config_row *row)
{
    for (size_t i = json_array_size(settings); i-- > 0;) {
        const json_t *s = json_array_get(settings, i);
        if (strcmp(gn_cli_text(s, "section"), row->section) != 0 || strcmp(gn_cli_text(s, "name"), row->name) != 0)
            (void)json_array_remove(settings, i);
    }
}

static int cmd_config_show(struct gn_cli *cli)
{
    struct gn_config config;
    json_t *answer = NULL;
    enum gn_config_key key = GN_CONF_KEYS;
    int code = cli->args_len > 0 ? gn_cli_config_find_key(&key, cli->args[0]) : GN_EXIT_DONE;
    if (code)
        return code;
    if (!gn_cli_value(cli, "config") && gn_cli_has_node(cli)) {
        struct gn_rpc_request request = {.method = "GET", .target = "/v1/config"};
        code = gn_cli_request(cli, &request, GN_SECONDS(5), NULL, &answer);
    } else {
        code = gn_cli_load_config(cli, &config);
        answer = code ? NULL : settings_json(&config);
        gn_config_fini(&config);
    }
    if (!code && key != GN_CONF_KEYS)
        remove_other_settings(json_object_get(answer, "settings"), gn_config_row(key));
    if (!code && cli->json)
        gn_cli_print_json(answer);
    else if (!code)
        print_settings(json_object_get(answer, "settings"));
    json_decref(answer);
    return code;
}

static const struct gn_cli_option config_show_options[] = {
    {"config", 0, "FILE", "read this file instead of config.ini in the data folder"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_config_show = {
    .name = "config show",
    .args = "[KEY]",
    .summary = "print the current settings",
    .help = "Prints the setting KEY, or every setting, of the running node with its source: default, profile, file,\n"
            "saved (limits.ini in the data folder), environment or flag.\n"
            "With --config, or if no node is running, prints the settings that a new node would use.",
    .options = config_show_options,
    .args_max = 1,
    .run = cmd_config_show,
};

/* Prints the limits that are set in limits.ini, because an edit of the configuration file cannot change them. */
static void report_saved_limits(struct gn_cli *cli)
{
    json_t *answer = NULL, *s = NULL;
    size_t i = 0;
    if (gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/config"}, GN_SECONDS(5), NULL,
                       &answer))
        return;
    json_array_foreach(json_object_get(answer, "settings"), i, s)
    {
        if (strcmp(gn_cli_text(s, "source"), gn_config_source_name(GN_CONF_FROM_SAVED)) == 0)
            gn_cli_say(cli, "note: '%s = %s' in %s/" GN_SAVED_LIMITS_FILE " overrides the configuration file",
                       gn_cli_text(s, "name"), gn_cli_text(s, "value"), cli->data_dir);
    }
    json_decref(answer);
}

static int cmd_config_reload(struct gn_cli *cli)
{
    json_t *answer = NULL, *change = NULL;
    size_t i = 0;
    struct gn_rpc_request request = {.method = "POST", .target = "/v1/config/reload"};
    const int code = gn_cli_request(cli, &request, GN_SECONDS(10), NULL, &answer);
    if (code)
        return code;
    json_array_foreach(json_object_get(answer, "changes"), i, change)
    {
        const bool applied = json_is_true(json_object_get(change, "applied"));
        if (cli->json)
            gn_cli_print_json(change);
        else
            (void)printf("[%s] %s: %s\n", gn_cli_text(change, "section"), gn_cli_text(change, "name"),
                         applied ? "in force" : "needs a restart");
    }
    if (i == 0)
        gn_cli_say(cli, "no settings have changed");
    json_decref(answer);
    report_saved_limits(cli);
    return GN_EXIT_DONE;
}

const struct gn_cli_command gn_cli_cmd_config_reload = {
    .name = "config reload",
    .args = "",
    .summary = "make the running node read its settings again",
    .help = "Prints each setting that has changed, and whether the change is in force or needs a restart.\n"
            "The options and the environment of 'ghostnet run' still override the file.\n"
            "Sending SIGHUP to the node has the same effect, and writes the result to the log.",
    .run = cmd_config_reload,
};
