/* cli/code/settings.c - reads the settings of the user's node, and selects those that a temporary node needs. */
#include "cli/code/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/addr.h"
#include "base/check.h"
#include "base/os_file.h"
#include "node/rotation/key_history.h"
#include "node/system/os_datadir.h"

#define REQUEST_TIMEOUT GN_SECONDS(10)
#define OWN_ADDRS_MAX 4U

/* The settings that select a network. */
static const enum gn_config_key network_keys[] = {GN_CONF_NETWORK, GN_CONF_NETWORK_KEY, GN_CONF_NETWORK_HIDDEN,
                                                  GN_CONF_BOOTSTRAP};
/* The other settings that a temporary node inherits. */
static const enum gn_config_key machine_keys[] = {
    GN_CONF_PRIVATE,    GN_CONF_CONGESTION,         GN_CONF_MDNS,       GN_CONF_PORTMAP,
    GN_CONF_TURN,       GN_CONF_TURN_LOGIN,         GN_CONF_STUN,       GN_CONF_LIMIT_UP,
    GN_CONF_LIMIT_DOWN, GN_CONF_MAINLINE_BOOTSTRAP, GN_CONF_COMPRESSION};
/* The settings that are read from a running node, but are not inherited. */
static const enum gn_config_key own_keys[] = {GN_CONF_LISTEN, GN_CONF_MAINLINE, GN_CONF_PUBLIC};

static int set_setting(struct gn_config *c, enum gn_config_key key, const char *text, enum gn_config_source source)
{
    char why[GN_CONF_WHY_MAX] = "";
    const enum gn_err err = gn_config_set(c, why, key, text, source);
    return err ? gn_cli_fail(GN_EXIT_USAGE, "cannot use the setting '%s': %s", gn_config_row(key)->name,
                             *why ? why : gn_err_text(err))
               : GN_EXIT_DONE;
}

/* Returns a path through which this process finds a file that the running node names relative to its own folder. */
static const char *node_path(char buffer[PATH_MAX], const struct gn_cli *cli, const char *path)
{
    uint8_t *pid = NULL;
    size_t len = 0;
    if (path[0] == '/' || gn_datadir_join(buffer, cli->data_dir, "lock") ||
        gn_os_file_read(gn_alloc_default(), &pid, &len, buffer, 64))
        return path;
    (void)snprintf(buffer, PATH_MAX, "/proc/%ld/cwd/%.4000s", strtol((const char *)pid, NULL, 10), path);
    gn_alloc_free(gn_alloc_default(), pid);
    return buffer;
}

static int copy_reported(struct gn_config *c, const struct gn_cli *cli, const json_t *list, enum gn_config_key key)
{
    char buffer[PATH_MAX];
    const struct gn_config_row *row = gn_config_row(key);
    int code = GN_EXIT_DONE;
    for (size_t i = 0; !code && i < json_array_size(list); i++) {
        const json_t *setting = json_array_get(list, i);
        const char *value = gn_cli_text(setting, "value"), *source = gn_cli_text(setting, "source");
        if (strcmp(gn_cli_text(setting, "section"), row->section) != 0 ||
            strcmp(gn_cli_text(setting, "name"), row->name) != 0 || !*value || strcmp(source, "default") == 0)
            continue;
        code = set_setting(c, key, row->type == GN_CONF_PATH ? node_path(buffer, cli, value) : value,
                           strcmp(source, "flag") == 0 || strcmp(source, "environment") == 0 ? GN_CONF_FROM_FLAG
                                                                                             : GN_CONF_FROM_FILE);
    }
    return code;
}

static int add_running_node(struct gn_config *c, struct gn_cli *cli)
{
    char text[GN_ID_TEXT_LEN + GN_ADDR_TEXT_MAX + 2U];
    json_t *node = NULL;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"}, REQUEST_TIMEOUT,
                              NULL, &node);
    const json_t *addrs = json_object_get(node, "external");
    for (size_t i = 0; !code && i < OWN_ADDRS_MAX && json_is_string(json_array_get(addrs, i)); i++) {
        (void)snprintf(text, sizeof text, "%s@%s", gn_cli_text(node, "id"),
                       json_string_value(json_array_get(addrs, i)));
        code = set_setting(c, GN_CONF_BOOTSTRAP, text, GN_CONF_FROM_FILE);
    }
    json_decref(node);
    return code;
}

static int load_running(struct gn_user_settings *out, struct gn_cli *cli)
{
    struct gn_config *c = &out->config;
    json_t *response = NULL;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/config"}, REQUEST_TIMEOUT,
                              NULL, &response);
    const json_t *list = json_object_get(response, "settings");
    for (size_t i = 0; !code && i < GN_ARRAY_LEN(network_keys); i++)
        code = copy_reported(c, cli, list, network_keys[i]);
    for (size_t i = 0; !code && i < GN_ARRAY_LEN(machine_keys); i++)
        code = copy_reported(c, cli, list, machine_keys[i]);
    for (size_t i = 0; !code && i < GN_ARRAY_LEN(own_keys); i++)
        code = copy_reported(c, cli, list, own_keys[i]);
    json_decref(response);
    out->is_own_bootstrap = !code && gn_config_len(c, GN_CONF_BOOTSTRAP) == 0;
    return out->is_own_bootstrap ? add_running_node(c, cli) : code;
}

/* Replaces a network key that a rotation has retired with the key that the user's node uses instead. */
static int follow_rotation(struct gn_config *c, const struct gn_cli *cli)
{
    char path[PATH_MAX], why[GN_WHY_MAX];
    const char *configured = gn_config_text(c, GN_CONF_NETWORK_KEY);
    if (!*configured || !cli->data_dir[0] || access(cli->data_dir, X_OK) != 0)
        return GN_EXIT_DONE;
    if (gn_key_history_resolve(path, why, cli->data_dir, configured))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    return strcmp(path, configured) == 0
               ? GN_EXIT_DONE
               : set_setting(c, GN_CONF_NETWORK_KEY, path, c->values[GN_CONF_NETWORK_KEY].source);
}

int gn_user_settings_read_file(struct gn_config *out, const struct gn_cli *cli)
{
    char path[PATH_MAX];
    if (!cli->data_dir[0] || gn_datadir_settings(path, cli->data_dir) || access(path, F_OK) != 0)
        return GN_EXIT_DONE;
    const enum gn_err err = gn_config_read_file(out, path, stderr);
    if (err == GN_E_INVALID)
        return gn_cli_fail(GN_EXIT_USAGE, "cannot use %s because of the errors above", path);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", path, gn_err_text(err)) : GN_EXIT_DONE;
}

int gn_user_settings_load(struct gn_user_settings *out, struct gn_cli *cli)
{
    if (gn_config_init(&out->config))
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    out->is_running = cli->data_dir[0] && gn_datadir_is_locked(cli->data_dir);
    int code = out->is_running ? load_running(out, cli) : gn_user_settings_read_file(&out->config, cli);
    if (!code && !out->is_running)
        code = gn_cli_load_environment(&out->config);
    return code ? code : follow_rotation(&out->config, cli);
}

bool gn_user_settings_has_network(const struct gn_config *config)
{
    return strcmp(gn_config_text(config, GN_CONF_NETWORK), gn_config_row(GN_CONF_NETWORK)->default_text) != 0 ||
           *gn_config_text(config, GN_CONF_NETWORK_KEY) || gn_config_bool(config, GN_CONF_NETWORK_HIDDEN);
}

static int inherit_settings(struct gn_config *out, const struct gn_config *user, const enum gn_config_key *keys,
                            size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (gn_config_copy(out, user, keys[i]))
            return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
        out->values[keys[i]].source = GN_CONF_FROM_DEFAULT; /* The command's options replace the value. */
    }
    return GN_EXIT_DONE;
}

/* Listens on the IP addresses of the user's node, with free ports. */
static int inherit_listen(struct gn_config *out, const struct gn_config *user)
{
    char text[GN_ADDR_TEXT_MAX];
    int code = GN_EXIT_DONE;
    for (size_t i = 0; !code && i < gn_config_len(user, GN_CONF_LISTEN); i++) {
        const char *given = gn_config_text_at(user, GN_CONF_LISTEN, i);
        struct gn_addr addr;
        if (gn_addr_parse(&addr, given, strlen(given)))
            return gn_cli_fail(GN_EXIT_USAGE, "cannot use the setting 'listen': '%.80s' is not an address", given);
        addr.port = 0;
        gn_addr_print(text, &addr);
        code = set_setting(out, GN_CONF_LISTEN, text, GN_CONF_FROM_FILE);
    }
    /* A node tolerates a machine without IPv6 only if its addresses are marked as the default. */
    if (user->values[GN_CONF_LISTEN].source == GN_CONF_FROM_DEFAULT)
        out->values[GN_CONF_LISTEN].source = GN_CONF_FROM_DEFAULT;
    return code;
}

static int apply_options(struct gn_config *out, const struct gn_cli *cli)
{
    char why[GN_CONF_WHY_MAX], path[GN_CONF_PATH_MAX];
    for (size_t i = 0; i < cli->given_len; i++) {
        const char *name = cli->given[i].option->name, *value = cli->given[i].value;
        enum gn_config_key key = GN_CONF_BOOTSTRAP;
        /* An option without a value, such as `fetch --public`, is not the setting of that name. */
        if (!cli->given[i].option->metavar || (strcmp(name, "via") != 0 && !gn_config_by_flag(name, &key)))
            continue;
        if (key == GN_CONF_NETWORK_KEY && gn_config_resolve_path(path, NULL, value) == GN_OK)
            value = path;
        if (gn_config_set(out, why, key, value, GN_CONF_FROM_FLAG))
            return gn_cli_fail(GN_EXIT_USAGE, "--%s: %s", name, why);
    }
    return GN_EXIT_DONE;
}

int gn_user_settings_derive(struct gn_config *out, struct gn_cli *cli, const struct gn_config *user, bool use_network)
{
    int code = inherit_settings(out, user, machine_keys, GN_ARRAY_LEN(machine_keys));
    if (!code && use_network && !gn_cli_value(cli, "network"))
        code = inherit_settings(out, user, network_keys, GN_ARRAY_LEN(network_keys));
    if (!code)
        code = inherit_listen(out, user);
    /* A node that exists for minutes must not store records or relay for other nodes. */
    if (!code)
        code = set_setting(out, GN_CONF_MODE, "client", GN_CONF_FROM_FLAG);
    if (!code)
        code = set_setting(out, GN_CONF_RELAY, "off", GN_CONF_FROM_FLAG);
    if (!code)
        code = apply_options(out, cli);
    return code ? code : follow_rotation(out, cli);
}
