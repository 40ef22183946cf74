/* node/daemon/reload.c - compares reloaded settings with the current ones and applies the changes that need no
 * restart. */
#include "node/daemon/reload.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "node/config/saved_limits.h"
#include "node/config/validate.h"
#include "node/gateway/gateway.h"
#include "node/limits/limits.h"
#include "node/spaces/spaces.h"
#include "node/state.h"
#include "node/streams/streams.h"
#include "node/system/own_files.h"

/* One version of the settings. Services keep pointers to strings in the settings, so no version is freed before the
 * node. Each reload that changes a setting therefore costs a few kilobytes. */
struct gn_reloaded {
    struct gn_reloaded *older;
    struct gn_config config;
};

/* ---- Applying changed settings ---- */

static void apply_log_level(struct gn_node *n, enum gn_config_key key)
{
    enum gn_log_level level = GN_LOG_INFO;
    const enum gn_err err = gn_log_level_parse(&level, gn_config_text(n->config, key));
    GN_CHECK(err == GN_OK); /* The level was validated when the file was parsed. */
    gn_node_set_log_level(n, level);
}

static void apply_bootstrap(struct gn_node *n, enum gn_config_key key)
{
    (void)key;
    if (n->bootstrap)
        gn_bootstrap_reload(n->bootstrap, n->config);
}

static void apply_mainline(struct gn_node *n, enum gn_config_key key)
{
    const enum gn_err err = gn_node_apply_mainline(n, NULL, false);
    (void)key;
    if (err)
        GN_LOG(&n->log, GN_LOG_ERROR, "mainline.unreachable", GN_F_STR("why", gn_err_text(err)));
}

/* Returns the limit that `key` configures, or GN_LIMIT_KINDS if `key` is not a limit. */
static enum gn_limit_kind limit_of(enum gn_config_key key)
{
    unsigned i = 0;
    while (i < GN_LIMIT_KINDS && gn_limits_setting((enum gn_limit_kind)i) != key)
        i++;
    return (enum gn_limit_kind)i;
}

static void apply_limit(struct gn_node *n, enum gn_config_key key)
{
    if (n->limits)
        gn_limits_set(n->limits, limit_of(key), gn_config_number(n->config, key));
}

static void apply_schedule(struct gn_node *n, enum gn_config_key key)
{
    struct gn_schedule_slot slots[GN_LIMITS_SLOTS_MAX];
    (void)key;
    if (n->limits)
        gn_limits_set_schedule(n->limits, slots, gn_limits_read_schedule(slots, n->config));
}

static void apply_history(struct gn_node *n, enum gn_config_key key)
{
    const struct gn_config_value *v = &n->config->values[key];
    const enum gn_err err = n->spaces ? gn_spaces_set_history(n->spaces, v->texts, v->len) : GN_OK;
    if (err)
        GN_LOG(&n->log, GN_LOG_WARN, "config.not_reloaded", GN_F_ERR("err", err),
               GN_F_STR("why", "the history needs memory"));
}

static void apply_when_used(struct gn_node *n, enum gn_config_key key)
{
    (void)n;
    (void)key;
}

/* The settings that can change at run time. A change to any other setting needs a restart. */
static const struct {
    enum gn_config_key key;
    void (*apply)(struct gn_node *n, enum gn_config_key key);
} appliers[] = {
    {GN_CONF_LOG_LEVEL, apply_log_level},
    {GN_CONF_BOOTSTRAP, apply_bootstrap},
    {GN_CONF_MAINLINE, apply_mainline},
    {GN_CONF_MAINLINE_BOOTSTRAP, apply_mainline},
    {GN_CONF_EXPOSE, apply_when_used}, /* apply_streams runs after every reload. */
    {GN_CONF_FORWARD, apply_when_used},
    {GN_CONF_API_TOKEN_LIST, apply_when_used}, /* The daemon reads the list after every reload. */
    {GN_CONF_WEB_URL, apply_when_used},
    {GN_CONF_WEB_ALLOW, apply_when_used},
    {GN_CONF_RECORD_TTL, apply_when_used},
    {GN_CONF_HISTORY, apply_history},
    {GN_CONF_REPORT_TO, apply_when_used},
    {GN_CONF_ROTATION_SPACE, apply_when_used},
    {GN_CONF_DASHBOARD_ROOT, apply_when_used},
    {GN_CONF_DASHBOARD_PAIR, apply_when_used},
    /* No action is needed here, because the daemon reads the certificate and its key again after every reload of the
     * settings. */
    {GN_CONF_API_CERT, apply_when_used},
    {GN_CONF_API_KEY, apply_when_used},
    /* No action is needed for the profile itself, because each limit that it changes is reported as a separate
     * change. */
    {GN_CONF_LIMIT_PROFILE, apply_when_used},
    {GN_CONF_LIMIT_UP, apply_limit},
    {GN_CONF_LIMIT_DOWN, apply_limit},
    {GN_CONF_LIMIT_PEER_UP, apply_limit},
    {GN_CONF_LIMIT_PEER_DOWN, apply_limit},
    {GN_CONF_LIMIT_MONTH, apply_limit},
    {GN_CONF_LIMIT_SCHEDULE, apply_schedule},
    {GN_CONF_LIMIT_NEW_PEERS, apply_limit},
    {GN_CONF_LIMIT_MEMORY, apply_limit},
    {GN_CONF_CONNECTIONS_MAX, apply_limit},
    {GN_CONF_LIMIT_FETCHED, apply_limit},
    {GN_CONF_LIMIT_UPLOADED, apply_limit},
};

static void (*applier_of(enum gn_config_key key))(struct gn_node *n, enum gn_config_key key)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(appliers); i++)
        if (appliers[i].key == key)
            return appliers[i].apply;
    return NULL;
}

/* Returns true if the running node can switch to the value of `key` in `next`. */
static bool can_apply(const struct gn_node *n, const struct gn_config *next, enum gn_config_key key)
{
    const enum gn_limit_kind limit = limit_of(key);
    return applier_of(key) &&
           (limit == GN_LIMIT_KINDS || !n->limits || gn_limits_may_set(n->limits, limit, gn_config_number(next, key)));
}

/* ---- Reading and comparing the settings ---- */

/* Builds new settings from the original flags and environment, the saved limits and the configuration file. If the node
 * started without a file, config.ini in the data folder is used if it now exists. */
static enum gn_err read_settings(const struct gn_node *n, struct gn_config *out, char why[GN_RELOAD_WHY_MAX])
{
    char path[PATH_MAX], detail[GN_WHY_MAX] = "", saved_why[GN_CONF_EDIT_WHY_MAX] = "", *report = NULL;
    size_t report_len = 0;
    const struct gn_config_value *values = n->config->values;
    enum gn_err err = gn_config_init(out);
    for (size_t k = 0; !err && k < GN_CONF_KEYS; k++)
        for (size_t i = 0; !err && values[k].source >= GN_CONF_FROM_ENVIRONMENT && i < values[k].len; i++)
            err = gn_config_set(out, detail, (enum gn_config_key)k, values[k].texts[i], values[k].source);
    if (!err)
        err = gn_datadir_join(path, n->dir.path, "config.ini");
    if (!err)
        err = gn_saved_limits_read(out, saved_why, n->dir.path);
    const char *file = n->config->file ? n->config->file : path;
    if (err || (!n->config->file && access(path, F_OK) != 0)) {
        (void)snprintf(why, GN_RELOAD_WHY_MAX, "%s", saved_why[0] ? saved_why : gn_err_text(err));
        return err;
    }
    FILE *errors = open_memstream(&report, &report_len);
    if (!errors)
        return GN_E_NO_MEMORY;
    err = gn_config_read_file(out, file, errors);
    (void)fclose(errors);
    if (err == GN_E_INVALID)
        (void)snprintf(why, GN_RELOAD_WHY_MAX, "%.*s", (int)strcspn(report, "\n"), report);
    else if (err)
        (void)snprintf(why, GN_RELOAD_WHY_MAX, "cannot read %.300s: %s", file, gn_err_text(err));
    free(report);
    if (!err)
        err = gn_settings_check_start(detail, out);
    if (err && detail[0])
        (void)snprintf(why, GN_RELOAD_WHY_MAX, "%s", detail);
    return err;
}

/* Lists the changed settings in `out`. A setting that needs a restart is reset to its current value in `next`. */
static enum gn_err compare_settings(const struct gn_node *n, struct gn_config *next,
                                    struct gn_reload_change out[GN_CONF_KEYS], size_t *len)
{
    *len = 0;
    for (size_t k = 0; k < GN_CONF_KEYS; k++) {
        const enum gn_config_key key = (enum gn_config_key)k;
        if (gn_config_is_same(n->config, next, key))
            continue;
        out[*len] = (struct gn_reload_change){.key = key, .applied = can_apply(n, next, key)};
        if (!out[(*len)++].applied) {
            const enum gn_err err = gn_config_copy(next, n->config, key);
            if (err)
                return err;
        }
    }
    return GN_OK;
}

static bool has_same_sources(const struct gn_config *a, const struct gn_config *b)
{
    for (size_t k = 0; k < GN_CONF_KEYS; k++)
        if (a->values[k].source != b->values[k].source)
            return false;
    return true;
}

/* Returns the entry for `key` in the list of changes, and adds the entry if it is missing. */
static struct gn_reload_change *ensure_change(struct gn_reload_change out[GN_CONF_KEYS], size_t *len,
                                              enum gn_config_key key, bool applied)
{
    for (size_t i = 0; i < *len; i++)
        if (out[i].key == key)
            return &out[i];
    out[*len] = (struct gn_reload_change){.key = key, .applied = applied};
    return &out[(*len)++];
}

/* Adds the settings whose file has new content to the list of changes. The API reloads its certificate, but the
 * network key, the TURN login and the certificate for `relay-listen` are read only at startup. */
static void compare_files(struct gn_reload *r, const struct gn_config *next, struct gn_reload_change out[GN_CONF_KEYS],
                          size_t *len)
{
    struct gn_setting_files now;
    const bool has_exit = *gn_config_text(next, GN_CONF_RELAY_LISTEN) != '\0';
    gn_setting_files_read(&now, next);
    for (size_t i = 0; i < GN_SETTING_FILES; i++) {
        const enum gn_config_key key = now.files[i].key;
        if (gn_id_eq(&now.files[i].digest, &r->files.files[i].digest))
            continue;
        const bool applied = key == GN_CONF_API_TOKEN_LIST || (applier_of(key) && !has_exit);
        ensure_change(out, len, key, applied)->applied = applied;
        if (applied)
            r->files.files[i] = now.files[i];
    }
}

static void apply_changes(struct gn_node *n, const struct gn_reload_change *changes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const struct gn_config_row *row = gn_config_row(changes[i].key);
        if (changes[i].applied)
            applier_of(changes[i].key)(n, changes[i].key);
        GN_LOG(&n->log, changes[i].applied ? GN_LOG_INFO : GN_LOG_WARN,
               changes[i].applied ? "config.changed" : "config.needs_restart", GN_F_STR("section", row->section),
               GN_F_STR("name", row->name));
    }
}

/* Applies [expose] and [forward] even if they are unchanged, because a port may have become free or a ticket file may
 * have new content. */
static enum gn_err apply_streams(struct gn_node *n, char why[GN_RELOAD_WHY_MAX])
{
    char detail[GN_WHY_MAX];
    const enum gn_err gateway_err = gn_gateway_configure(n->gateway, detail, n->config);
    char streams_detail[GN_SPEC_WHY_MAX];
    enum gn_err err = n->streams ? gn_node_streams_configure(n->streams, streams_detail, n->config) : GN_OK;
    if (err)
        memcpy(detail, streams_detail, sizeof streams_detail);
    err = err ? err : gateway_err;
    if (!err)
        return GN_OK;
    (void)snprintf(why, GN_RELOAD_WHY_MAX, "the settings were reloaded, except for one entry: %.450s", detail);
    GN_LOG(&n->log, GN_LOG_WARN, "streams.not_applied", GN_F_ERR("err", err), GN_F_STR("why", detail));
    return err;
}

/* Guards the files that `next` names, including a key that takes effect only at the next start. */
static enum gn_err guard_files(struct gn_node *n, const struct gn_config *next, char why[GN_RELOAD_WHY_MAX])
{
    enum gn_err err = gn_own_files_add_settings(n->guard, next);
    if (!err)
        err = gn_own_files_record(n->dir.path, next);
    if (err)
        (void)snprintf(why, GN_RELOAD_WHY_MAX, "cannot list the secret files in %.300s: %s", n->dir.path,
                       gn_err_text(err));
    return err;
}

enum gn_err gn_reload_settings(struct gn_reload *r, struct gn_node *n, struct gn_reload_change out[GN_CONF_KEYS],
                               size_t *len, char why[GN_RELOAD_WHY_MAX])
{
    struct gn_reloaded *next = calloc(1, sizeof *next);
    *len = 0;
    (void)snprintf(why, GN_RELOAD_WHY_MAX, "%s", gn_err_text(GN_E_NO_MEMORY));
    if (!next)
        return GN_E_NO_MEMORY;
    enum gn_err err = read_settings(n, &next->config, why);
    if (!err && n->streams)
        err = gn_node_streams_check_names(n->streams, why, &next->config);
    if (!err)
        err = guard_files(n, &next->config, why);
    if (!err)
        err = compare_settings(n, &next->config, out, len);
    if (!err)
        compare_files(r, &next->config, out, len);
    if (!err && n->limits && gn_limits_resume_schedule(n->limits))
        (void)ensure_change(out, len, GN_CONF_LIMIT_SCHEDULE, true);
    if (err || (*len == 0 && has_same_sources(n->config, &next->config))) {
        gn_config_fini(&next->config);
        free(next);
    } else {
        next->older = r->newest;
        r->newest = next;
        n->config = &next->config;
        apply_changes(n, out, *len);
    }
    (void)snprintf(n->settings_error, sizeof n->settings_error, "%.200s", err ? why : "");
    if (!err)
        return apply_streams(n, why);
    GN_LOG(&n->log, GN_LOG_WARN, "config.not_reloaded", GN_F_ERR("err", err), GN_F_STR("why", why));
    /* A user who has just removed a peer from the file must learn that the peer still has access. */
    if (gn_config_len(n->config, GN_CONF_EXPOSE) > 0 || n->gateway)
        (void)snprintf(why + strlen(why), GN_RELOAD_WHY_MAX - strlen(why),
                       ". Nothing was changed, and the previous access rules of %s still apply",
                       n->gateway ? "[expose] and [web]" : "[expose]");
    return err;
}

/* Fills `out` with the node's settings, in which `key` has the new `value`. */
static enum gn_err copy_with_change(const struct gn_node *n, struct gn_config *out, enum gn_config_key key,
                                    const char *value)
{
    char why[GN_CONF_WHY_MAX];
    enum gn_err err = gn_config_init(out);
    for (size_t k = 0; !err && k < GN_CONF_KEYS; k++)
        if (k != key)
            err = gn_config_copy(out, n->config, (enum gn_config_key)k);
    if (!err && n->config->file) {
        out->file = strdup(n->config->file);
        err = out->file ? GN_OK : GN_E_NO_MEMORY;
    }
    return err ? err : gn_config_set(out, why, key, value, GN_CONF_FROM_FILE);
}

enum gn_err gn_reload_save(struct gn_reload *r, struct gn_node *n, char why[GN_CONF_EDIT_WHY_MAX],
                           enum gn_config_key key, const char *value)
{
    char path[PATH_MAX];
    struct gn_reloaded *next = calloc(1, sizeof *next);
    enum gn_err err = next ? copy_with_change(n, &next->config, key, value) : GN_E_NO_MEMORY;
    if (!err)
        err = gn_datadir_join(path, n->dir.path, "config.ini");
    (void)snprintf(why, GN_CONF_EDIT_WHY_MAX, "%s", gn_err_text(err));
    if (!err)
        err = gn_saved_limits_write(&next->config.values[key].source, why, n->dir.path,
                                    n->config->file ? n->config->file : path, key, value);
    if (!err && can_apply(n, &next->config, key) &&
        !(gn_config_is_same(n->config, &next->config, key) && has_same_sources(n->config, &next->config))) {
        next->older = r->newest;
        r->newest = next;
        n->config = &next->config;
    } else if (next) {
        gn_config_fini(&next->config);
        free(next);
    }
    return err;
}

void gn_reload_init(struct gn_reload *r, const struct gn_config *settings)
{
    r->newest = NULL;
    gn_setting_files_read(&r->files, settings);
}

void gn_reload_fini(struct gn_reload *r)
{
    while (r->newest) {
        struct gn_reloaded *version = r->newest;
        r->newest = version->older;
        gn_config_fini(&version->config);
        free(version);
    }
}
