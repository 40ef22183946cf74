/* cli/code/join.c - edits the configuration file without losing any of its lines, and stores a network key. */
#include "cli/code/join.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/check.h"
#include "base/os_compat.h"
#include "base/os_file.h"
#include "node/config/validate.h"
#include "node/system/os_datadir.h"

#define FILE_MAX ((size_t)1 << 20U)
#define KEY_FILES_MAX 100U

struct edit {
    const struct gn_invitation *invitation;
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
        err = gn_os_file_write(e->key_path, e->invitation->key, e->invitation->key_len, 0600);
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

/* The consent to the public network ends with the old network, and a hidden network cannot use Mainline. */
static bool is_network_setting(const struct edit *e, const char *name)
{
    static const char *const names[] = {"network",        "network-key", "network_key", "network-hidden",
                                        "network_hidden", "bootstrap",   "public",      "mainline"};
    const bool is_hidden = gn_config_bool(&e->invitation->config, GN_CONF_NETWORK_HIDDEN);
    const size_t len = strcspn(name, " \t=:\n");
    for (size_t i = 0; i < GN_ARRAY_LEN(names) - !is_hidden; i++) {
        if (strlen(names[i]) == len && strncasecmp(name, names[i], len) == 0)
            return true;
    }
    return false;
}

/* Copies the old file, and turns its network settings into comments if they are replaced. */
static void copy_old_lines(FILE *out, const struct edit *e)
{
    bool is_replaced = false; /* The last setting was a network setting. Its values may continue on indented lines. */
    for (const char *line = (const char *)e->old_text; line && *line;) {
        const size_t len = strcspn(line, "\n"), indent = strspn(line, " \t");
        const bool is_comment = indent == len || strchr("#;", line[indent]);
        if (!is_comment && (indent == 0 || line[indent] == '[' || memchr(line, '=', len)))
            is_replaced = e->replace && is_network_setting(e, line + indent);
        (void)fprintf(out, "%s%.*s\n", is_replaced && !is_comment ? "# " : "", (int)len, line);
        line += len + (line[len] == '\n');
    }
}

static void print_setting(FILE *out, enum gn_config_key key, const char *value)
{
    const char mark = strchr(value, '"') ? '\'' : '"';
    (void)fprintf(out, "%s = %c%s%c\n", gn_config_row(key)->name, mark, value, mark);
}

static bool has_bootstrap(const struct gn_config *c, const char *peer)
{
    for (size_t i = 0; i < gn_config_len(c, GN_CONF_BOOTSTRAP); i++) {
        if (strcmp(gn_config_text_at(c, GN_CONF_BOOTSTRAP, i), peer) == 0)
            return true;
    }
    return false;
}

/* Prints the new file, and returns true if it has a setting that the old file does not have. */
static bool print_new_file(FILE *out, const struct edit *e)
{
    const struct gn_config *in = &e->invitation->config;
    bool changed = e->replace;
    copy_old_lines(out, e);
    (void)fprintf(out, "%s# Added by 'ghostnet pair'.\n[node]\n", e->old_len > 0 ? "\n" : "");
    if (e->replace)
        print_setting(out, GN_CONF_NETWORK, gn_config_text(in, GN_CONF_NETWORK));
    if (e->key_path[0])
        print_setting(out, GN_CONF_NETWORK_KEY, e->key_path);
    if (e->replace && gn_config_bool(in, GN_CONF_NETWORK_HIDDEN))
        print_setting(out, GN_CONF_NETWORK_HIDDEN, "yes");
    for (size_t i = 0; i < gn_config_len(in, GN_CONF_BOOTSTRAP); i++) {
        const char *peer = gn_config_text_at(in, GN_CONF_BOOTSTRAP, i);
        if (!e->replace && has_bootstrap(&e->old, peer))
            continue;
        print_setting(out, GN_CONF_BOOTSTRAP, peer);
        changed = true;
    }
    return changed;
}

/* Returns true if the new text is valid, selects the invitation's network, and changes no other setting. */
static bool is_edit_correct(const struct edit *e, const char *text, size_t len)
{
    struct gn_config c = {0};
    bool correct = gn_config_init(&c) == GN_OK && gn_config_read_text(&c, e->path, text, len, stderr) == GN_OK;
    for (unsigned key = 0; correct && key < GN_CONF_KEYS; key++) {
        const bool may_change = is_network_setting(e, gn_config_row((enum gn_config_key)key)->name);
        correct = may_change || gn_config_is_same(&c, &e->old, (enum gn_config_key)key);
    }
    if (correct && e->replace)
        correct = gn_config_is_same(&c, &e->invitation->config, GN_CONF_NETWORK) &&
                  strcmp(gn_config_text(&c, GN_CONF_NETWORK_KEY), e->key_path) == 0;
    gn_config_fini(&c);
    return correct;
}

static int write_new_file(const struct edit *e, bool *changed)
{
    char *text = NULL;
    size_t len = 0;
    struct stat st;
    FILE *out = open_memstream(&text, &len);
    *changed = out && print_new_file(out, e);
    enum gn_err err = out && fclose(out) == 0 ? GN_OK : GN_E_NO_MEMORY;
    if (!err && *changed)
        err = is_edit_correct(e, text, len) ? GN_OK : GN_E_INVALID;
    if (!err && *changed)
        err = gn_os_file_write(e->path, text, len, stat(e->path, &st) == 0 ? st.st_mode & 0777U : 0600U);
    free(text);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot add the network settings to %s: %s", e->path, gn_err_text(err))
               : GN_EXIT_DONE;
}

static int read_old_file(struct edit *e, const struct gn_cli *cli)
{
    char path[PATH_MAX] = "";
    enum gn_err err = gn_config_init(&e->old);
    if (!err)
        err = gn_datadir_settings(path, cli->data_dir);
    if (!realpath(path, e->path)) /* If the file is a symbolic link, its target is edited. */
        memcpy(e->path, path, sizeof path);
    if (!err)
        err = gn_os_file_read_text(gn_alloc_default(), &e->old_text, &e->old_len, e->path, FILE_MAX);
    if (!err)
        err = gn_config_read_text(&e->old, e->path, e->old_text, e->old_len, stderr);
    return err && err != GN_E_NOT_FOUND ? gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", e->path, gn_err_text(err))
                                        : GN_EXIT_DONE;
}

int gn_join_write(const struct gn_cli *cli, bool *changed, const struct gn_invitation *in, bool replace)
{
    struct edit e = {.invitation = in, .replace = replace};
    int code = read_old_file(&e, cli);
    if (!code && replace && in->key_len > 0)
        code = store_key(&e, cli);
    if (!code)
        code = write_new_file(&e, changed);
    if (!code && replace && strcmp(gn_config_text(&e.old, GN_CONF_PUBLIC), "off") != 0)
        gn_cli_say(cli, "turned off 'public = %s' in %s, because that setting was made for the old network",
                   gn_config_text(&e.old, GN_CONF_PUBLIC), e.path);
    if (code && e.key_path[0])
        (void)unlink(e.key_path);
    gn_alloc_free(gn_alloc_default(), e.old_text);
    gn_config_fini(&e.old);
    return code;
}
