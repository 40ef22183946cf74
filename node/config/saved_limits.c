/* node/config/saved_limits.c - reads limits.ini, and chooses the file in which a limit is saved. */
#include "node/config/saved_limits.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static enum gn_err saved_limits_path(char out[GN_CONF_PATH_MAX], char why[GN_CONF_EDIT_WHY_MAX], const char *folder)
{
    const int len = snprintf(out, GN_CONF_PATH_MAX, "%s/" GN_SAVED_LIMITS_FILE, folder);
    if (len > 0 && (unsigned)len < GN_CONF_PATH_MAX)
        return GN_OK;
    (void)snprintf(why, GN_CONF_EDIT_WHY_MAX, "the path of the data folder is too long");
    return GN_E_LIMIT;
}

/* The node can write limits.ini, so the file must not be able to change any other setting of the administrator. */
static bool is_limit_setting(enum gn_config_key key)
{
    const struct gn_config_row *row = gn_config_row(key);
    const bool is_number = row->type == GN_CONF_SIZE || row->type == GN_CONF_RATE || row->type == GN_CONF_COUNT;
    return key == GN_CONF_CONNECTIONS_MAX || (strcmp(row->section, "limits") == 0 && is_number);
}

static enum gn_err parse_saved_limits(struct gn_config *saved, char why[GN_CONF_EDIT_WHY_MAX], const char *path)
{
    char *report = NULL;
    size_t report_len = 0;
    FILE *errors = gn_config_init(saved) == GN_OK ? open_memstream(&report, &report_len) : NULL;
    enum gn_err err = errors ? gn_config_read_file(saved, path, errors) : GN_E_NO_MEMORY;
    if (errors && fclose(errors) != 0)
        err = GN_E_NO_MEMORY;
    if (err == GN_E_INVALID && report && *report)
        (void)snprintf(why, GN_CONF_EDIT_WHY_MAX, "%.*s", (int)strcspn(report, "\n"), report);
    else if (err)
        (void)snprintf(why, GN_CONF_EDIT_WHY_MAX, "cannot read %.300s: %s", path, gn_err_text(err));
    free(report);
    return err;
}

enum gn_err gn_saved_limits_read(struct gn_config *c, char why[GN_CONF_EDIT_WHY_MAX], const char *folder)
{
    char path[GN_CONF_PATH_MAX];
    struct gn_config saved;
    enum gn_err err = saved_limits_path(path, why, folder);
    if (err || access(path, F_OK) != 0)
        return err;
    err = parse_saved_limits(&saved, why, path);
    for (unsigned i = 0; !err && i < GN_CONF_KEYS; i++) {
        const enum gn_config_key key = (enum gn_config_key)i;
        if (saved.values[key].line == 0)
            continue;
        if (is_limit_setting(key)) {
            err = gn_config_set(c, why, key, gn_config_text(&saved, key), GN_CONF_FROM_SAVED);
        } else {
            (void)snprintf(why, GN_CONF_EDIT_WHY_MAX,
                           "%.300s:%u: expected a limit, got the setting '%s'. Move it to the configuration file", path,
                           saved.values[key].line, gn_config_row(key)->name);
            err = GN_E_INVALID;
        }
    }
    if (err == GN_E_NO_MEMORY)
        (void)snprintf(why, GN_CONF_EDIT_WHY_MAX, "%s", gn_err_text(err));
    gn_config_fini(&saved);
    return err;
}

enum gn_err gn_saved_limits_write(enum gn_config_source *source, char why[GN_CONF_EDIT_WHY_MAX], const char *folder,
                                  const char *file, enum gn_config_key key, const char *value)
{
    char path[GN_CONF_PATH_MAX];
    enum gn_err err = saved_limits_path(path, why, folder);
    if (err)
        return err;
    if (access(path, F_OK) != 0) {
        *source = GN_CONF_FROM_FILE;
        err = gn_config_edit(why, file, key, value);
        if (err != GN_E_PERMISSION)
            return err;
    }
    *source = GN_CONF_FROM_SAVED;
    return gn_config_edit(why, path, key, value);
}
