/* cli/commands/node/run_save.c - stores the options of `run --save` in the configuration file. */
#include "cli/commands/node/run_save.h"

#include <stdlib.h>
#include <string.h>

#include "cli/commands/node/config_edit.h"
#include "node/config/edit.h"
#include "node/system/os_datadir.h"

/* A journal must be a new file, and a node leaves its private network only on an explicit request. */
static bool is_for_one_start(enum gn_config_key key)
{
    return key == GN_CONF_RECORD || key == GN_CONF_REQUIRE_KEY;
}

static bool is_saved(const struct gn_cli *cli, enum gn_config_key key)
{
    const char *flag = gn_config_row(key)->flag;
    return flag && gn_cli_value(cli, flag) && !is_for_one_start(key);
}

int gn_cli_run_save_prepare(struct gn_cli *cli, struct gn_config *config)
{
    char path[PATH_MAX];
    for (unsigned k = 0; k < GN_CONF_KEYS; k++) {
        const enum gn_config_key key = (enum gn_config_key)k;
        const struct gn_config_row *row = gn_config_row(key);
        if (is_for_one_start(key) && gn_cli_value(cli, row->flag))
            gn_cli_say(cli, "note: --%s applies only to this start, and is not saved", row->flag);
        for (size_t i = 0; is_saved(cli, key) && row->type == GN_CONF_PATH && i < gn_config_len(config, key); i++) {
            char **text = &config->values[key].texts[i];
            const int code = gn_cli_config_lasting_path(path, row, *text);
            char *lasting = code ? NULL : strdup(path);
            if (!lasting)
                return code ? code : gn_cli_fail(GN_EXIT_FAILED, "out of memory");
            free(*text);
            *text = lasting;
        }
    }
    return GN_EXIT_DONE;
}

static void forget_saved_options(struct gn_cli *cli)
{
    size_t len = 0;
    for (size_t i = 0; i < cli->given_len; i++) {
        enum gn_config_key key;
        const char *name = cli->given[i].option->name;
        if (gn_config_by_flag(name, &key) ? is_for_one_start(key) : strcmp(name, "save") != 0)
            cli->given[len++] = cli->given[i];
    }
    cli->given_len = len;
}

int gn_cli_run_save(struct gn_cli *cli, struct gn_config *config)
{
    char path[PATH_MAX], why[GN_CONF_EDIT_WHY_MAX];
    struct gn_config_change changes[GN_CONF_KEYS];
    struct gn_config_edit edit = {.changes = changes};
    for (unsigned k = 0; k < GN_CONF_KEYS; k++)
        if (is_saved(cli, (enum gn_config_key)k))
            changes[edit.len++] = (struct gn_config_change){.key = (enum gn_config_key)k,
                                                            .values = (const char *const *)config->values[k].texts,
                                                            .len = config->values[k].len};
    if (!config->file && gn_datadir_join(path, cli->data_dir, "config.ini"))
        return gn_cli_fail(GN_EXIT_USAGE, "the path of the data folder is too long");
    const char *file = config->file ? config->file : path;
    const enum gn_err err = edit.len > 0 ? gn_config_edit_apply(why, file, &edit) : GN_OK;
    if (err)
        return gn_cli_fail(gn_cli_exit_of(err), "%s. The node stops, because --save has failed", why);
    for (size_t i = 0; i < edit.len; i++)
        config->values[changes[i].key].source = GN_CONF_FROM_FILE;
    forget_saved_options(cli);
    if (edit.len > 0)
        gn_cli_say(cli, "saved the options in %s, so the next start does not need them", file);
    else
        gn_cli_say(cli, "note: there are no options to save");
    return GN_EXIT_DONE;
}
