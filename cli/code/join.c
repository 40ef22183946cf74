/* cli/code/join.c - stores the network key and the settings of an invitation. */
#include "cli/code/join.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/check.h"
#include "base/os_file.h"
#include "base/os_owned.h"
#include "node/config/edit.h"
#include "node/config/validate.h"
#include "node/system/os_datadir.h"

#define FILE_MAX ((size_t)1 << 20U)
#define KEY_FILES_MAX 100U

struct edit {
    const struct gn_pairing *invitation;
    bool replace;
    char path[PATH_MAX];     /* The configuration file. */
    char key_path[PATH_MAX]; /* The new key file, or an empty string. */
    uint8_t *old_text;
    size_t old_len;
    struct gn_config old;
};

/* Stores the key in the data folder, under a name that does not exist yet. */
static int store_key(struct edit *e, const struct gn_cli *cli)
{
    char folder[PATH_MAX], name[32] = "network.key", why[GN_WHY_MAX];
    struct stat st;
    uint8_t *key = NULL;
    size_t len = 0;
    enum gn_err err = realpath(cli->data_dir, folder) ? gn_datadir_join(e->key_path, folder, name) : GN_E_NOT_FOUND;
    for (unsigned n = 2; !err && lstat(e->key_path, &st) == 0; n++) {
        (void)snprintf(name, sizeof name, "network-%u.key", n);
        err = n > KEY_FILES_MAX ? GN_E_EXISTS : gn_datadir_join(e->key_path, folder, name);
    }
    if (!err)
        err = gn_os_owned_write(e->key_path, e->invitation->key, e->invitation->key_len, GN_OWNED_SECRET);
    if (err) {
        e->key_path[0] = '\0';
        return gn_cli_fail(GN_EXIT_FAILED, "cannot store the network key in %s: %s", cli->data_dir, gn_err_text(err));
    }
    /* A key that the node would reject must not reach the settings. */
    err = gn_settings_read_secret(&key, &len, why, e->key_path);
    if (key)
        explicit_bzero(key, len);
    gn_alloc_free(gn_alloc_default(), key);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "%s", why) : GN_EXIT_DONE;
}

static bool has_bootstrap(const struct gn_config *c, const char *peer)
{
    for (size_t i = 0; i < gn_config_len(c, GN_CONF_BOOTSTRAP); i++) {
        if (strcmp(gn_config_text_at(c, GN_CONF_BOOTSTRAP, i), peer) == 0)
            return true;
    }
    return false;
}

static bool keep_value(void *data, const char *value)
{
    (void)data;
    (void)value;
    return true;
}

static int write_settings(const struct edit *e, bool *changed)
{
    char why[GN_CONF_EDIT_WHY_MAX];
    const struct gn_config *in = &e->invitation->config;
    const size_t peers_len = gn_config_len(in, GN_CONF_BOOTSTRAP);
    const char **peers = calloc(peers_len + 1U, sizeof *peers);
    if (!peers)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    *changed = e->replace;
    for (size_t i = 0; i < peers_len; i++) {
        peers[i] = gn_config_text_at(in, GN_CONF_BOOTSTRAP, i);
        *changed |= !has_bootstrap(&e->old, peers[i]);
    }
    const char *network = gn_config_text(in, GN_CONF_NETWORK), *key_path = e->key_path, *yes = "yes";
    const bool is_hidden = gn_config_bool(in, GN_CONF_NETWORK_HIDDEN);
    const struct gn_config_change changes[] = {
        {.key = GN_CONF_BOOTSTRAP,
         .values = peers,
         .len = peers_len,
         .keeps = e->replace ? NULL : keep_value,
         .comments_out = true},
        {.key = GN_CONF_NETWORK, .values = &network, .len = 1, .comments_out = true},
        {.key = GN_CONF_NETWORK_KEY, .values = &key_path, .len = *key_path != '\0', .comments_out = true},
        {.key = GN_CONF_NETWORK_HIDDEN, .values = &yes, .len = is_hidden, .comments_out = true},
        /* The consent to the public network ends with the old network, and a hidden network cannot use Mainline. */
        {.key = GN_CONF_PUBLIC, .comments_out = true},
        {.key = GN_CONF_MAINLINE, .keeps = is_hidden ? NULL : keep_value, .comments_out = true},
    };
    const struct gn_config_edit edit = {.changes = changes, .len = e->replace ? GN_ARRAY_LEN(changes) : 1U};
    const enum gn_err err = *changed ? gn_config_edit_apply(why, e->path, &edit) : GN_OK;
    free(peers);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "%s", why) : GN_EXIT_DONE;
}

static int read_old_file(struct edit *e, const struct gn_cli *cli)
{
    enum gn_err err = gn_config_init(&e->old);
    if (!err)
        err = gn_datadir_settings(e->path, cli->data_dir);
    if (!err)
        err = gn_os_file_read(gn_alloc_default(), &e->old_text, &e->old_len, e->path, FILE_MAX);
    if (!err)
        err = gn_config_read_text(&e->old, e->path, e->old_text, e->old_len, stderr);
    return err && err != GN_E_NOT_FOUND ? gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", e->path, gn_err_text(err))
                                        : GN_EXIT_DONE;
}

int gn_join_write(const struct gn_cli *cli, bool *changed, const struct gn_pairing *in, bool replace)
{
    struct edit e = {.invitation = in, .replace = replace};
    int code = read_old_file(&e, cli);
    if (!code && replace && in->key_len > 0)
        code = store_key(&e, cli);
    if (!code)
        code = write_settings(&e, changed);
    if (!code && replace && strcmp(gn_config_text(&e.old, GN_CONF_PUBLIC), "off") != 0)
        gn_cli_say(cli, "turned off 'public = %s' in %s, because that setting was made for the old network",
                   gn_config_text(&e.old, GN_CONF_PUBLIC), e.path);
    if (code && e.key_path[0])
        (void)unlink(e.key_path);
    gn_alloc_free(gn_alloc_default(), e.old_text);
    gn_config_fini(&e.old);
    return code;
}
