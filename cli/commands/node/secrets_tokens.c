/* cli/commands/node/secrets_tokens.c - keeps each limited token in NAME.token, and all hashes in token-list.json. */
#include "cli/commands/node/secrets_tokens.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/os_file.h"
#include "cli/commands/common/cmd.h"
#include "node/config/secret_files.h"
#include "node/system/os_owner.h"
#include "rpc/server/tokens.h"

/* The value of one --token or --revoke. */
struct token_option {
    char name[GN_TOKEN_NAME_MAX + 2U];
    const char *permission; /* The text after '=', or an empty string. */
    char path[PATH_MAX];
};

struct token_list {
    const struct gn_cli *cli;
    void (*report)(const struct gn_cli *cli, const char *path, bool is_created);
    char path[PATH_MAX];
    struct gn_tokens tokens;
    struct gn_id space;
};

static void split_option(struct token_option *out, const struct gn_cli *cli, const char *text)
{
    const size_t len = strcspn(text, "=");
    (void)snprintf(out->name, sizeof out->name, "%.*s", (int)len, text);
    (void)snprintf(out->path, sizeof out->path, "%s/%s.token", cli->args[0], out->name);
    out->permission = text + len + (text[len] == '=');
}

/* Fills `out` and returns true if the option at `index` is called `name`. */
static bool read_option(struct token_option *out, const struct gn_cli *cli, size_t index, const char *name)
{
    if (strcmp(cli->given[index].option->name, name) != 0)
        return false;
    split_option(out, cli, cli->given[index].value);
    return true;
}

static bool is_for_space(const struct token_option *o)
{
    return strcmp(o->permission, "read") == 0 || strcmp(o->permission, "write") == 0;
}

int gn_secrets_tokens_check(const struct gn_cli *cli)
{
    struct token_option o;
    size_t spaces = 0, space_tokens = 0;
    for (size_t i = 0; i < cli->given_len; i++) {
        spaces += strcmp(cli->given[i].option->name, "space") == 0;
        const bool creates = read_option(&o, cli, i, "token");
        if (!creates && !read_option(&o, cli, i, "revoke"))
            continue;
        if (!gn_tokens_is_name(creates ? o.name : cli->given[i].value))
            return gn_cli_fail(GN_EXIT_USAGE, "invalid token name in '%.80s': expected " GN_TOKEN_NAME_SYNTAX,
                               cli->given[i].value);
        if (strcmp(o.name, "api") == 0 || strcmp(o.name, "read") == 0)
            return gn_cli_fail(GN_EXIT_USAGE, "the name '%s' is reserved for a file of the kind 'tokens'", o.name);
        if (creates && !is_for_space(&o) && strcmp(o.permission, "metrics") != 0)
            return gn_cli_fail(GN_EXIT_USAGE, "invalid --token '%.80s': expected NAME=read, NAME=write or NAME=metrics",
                               cli->given[i].value);
        space_tokens += is_for_space(&o);
    }
    return spaces > (space_tokens > 0 ? 1U : 0U)
               ? gn_cli_fail(GN_EXIT_USAGE, "--space can be given once, and requires --token NAME=read or NAME=write")
               : GN_EXIT_DONE;
}

static int find_token_space(const struct gn_cli *cli, struct gn_id *out)
{
    char path[PATH_MAX], why[GN_WHY_MAX];
    struct gn_kv_ticket ticket;
    const char *id = gn_cli_value(cli, "space");
    if (id)
        return gn_id_parse(out, id, strlen(id))
                   ? gn_cli_fail(GN_EXIT_USAGE, "invalid --space '%.60s': expected an id of 52 characters", id)
                   : GN_EXIT_DONE;
    (void)snprintf(path, sizeof path, "%s/read.ticket", cli->args[0]);
    if (gn_secret_file_read_ticket(&ticket, why, path, false))
        return gn_cli_fail(GN_EXIT_FAILED, "%s. Use the fleet's folder, or give the space's id with --space", why);
    *out = ticket.space;
    gn_kv_ticket_wipe(&ticket);
    return GN_EXIT_DONE;
}

static int create_listed_token(struct token_list *l, struct gn_token *token, const char *path)
{
    char text[GN_TOKEN_TEXT_MAX];
    const enum gn_err list_err = gn_tokens_add(&l->tokens, text, token, l->path);
    const enum gn_err err = list_err ? list_err : gn_os_file_write(path, text, strlen(text), 0600);
    sodium_memzero(text, sizeof text);
    if (list_err == GN_E_LIMIT)
        return gn_cli_fail(GN_EXIT_REFUSED, "%s already has %u tokens, which is the limit", l->path, GN_TOKENS_MAX);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", list_err ? l->path : path, gn_err_text(err));
    gn_os_owner_hand_over_new(path);
    l->report(l->cli, path, true);
    return GN_EXIT_DONE;
}

static int ensure_listed_token(struct token_list *l, const struct token_option *o)
{
    struct gn_token token = {.name = o->name,
                             .created = gn_os_clock_wall(),
                             .read_only = strcmp(o->permission, "write") != 0,
                             .spaces = &l->space,
                             .spaces_len = is_for_space(o),
                             .metrics = !is_for_space(o)};
    const struct gn_token *old = gn_tokens_by_name(&l->tokens, gn_slice_str(o->name));
    const bool has_file = access(o->path, F_OK) == 0;
    if (!old && has_file)
        return gn_cli_fail(GN_EXIT_REFUSED, "%s is not listed in %s. Restore the list, or delete the token's file",
                           o->path, l->path);
    if (!old)
        return create_listed_token(l, &token, o->path);
    token.hash = old->hash;
    token.created = old->created;
    if (!has_file || !gn_tokens_is_same(old, &token))
        return gn_cli_fail(GN_EXIT_REFUSED, "the token '%s' exists, but %s. To replace the token, add --revoke %s",
                           o->name, has_file ? "has other permissions" : "its file is missing", o->name);
    l->report(l->cli, o->path, false);
    return GN_EXIT_DONE;
}

static int revoke_listed_token(struct token_list *l, const struct token_option *o)
{
    const struct gn_token *token = gn_tokens_by_name(&l->tokens, gn_slice_str(o->name));
    if (!token)
        return gn_cli_fail(GN_EXIT_NOT_FOUND, "%s has no token named '%s'", l->path, o->name);
    const enum gn_err err = gn_tokens_remove(&l->tokens, token, l->path);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", l->path, gn_err_text(err));
    gn_cli_say(l->cli, "removed '%s' from %s. The token is valid until the nodes have that file", o->name, l->path);
    if (unlink(o->path) != 0 && errno != ENOENT)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot delete %s: %s", o->path, gn_err_text(gn_err_from_errno(errno)));
    return GN_EXIT_DONE;
}

static int edit_token_list(struct token_list *l)
{
    char why[GN_WHY_MAX];
    struct token_option o;
    const bool is_new = access(l->path, F_OK) != 0;
    if (!is_new && gn_secret_file_read_tokens(&l->tokens, why, l->path))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    l->tokens.is_fleet_list = true;
    int code = GN_EXIT_DONE;
    for (size_t i = 0; !code && i < l->cli->given_len; i++)
        if (read_option(&o, l->cli, i, "token") && is_for_space(&o))
            code = find_token_space(l->cli, &l->space);
    for (size_t i = 0; !code && i < l->cli->given_len; i++)
        if (read_option(&o, l->cli, i, "revoke"))
            code = revoke_listed_token(l, &o);
    if (!code && is_new) { /* The chart's monitors rely on this token. */
        split_option(&o, l->cli, "metrics=metrics");
        code = ensure_listed_token(l, &o);
    }
    for (size_t i = 0; !code && i < l->cli->given_len; i++)
        if (read_option(&o, l->cli, i, "token"))
            code = ensure_listed_token(l, &o);
    return code;
}

int gn_secrets_tokens_apply(const struct gn_cli *cli,
                            void (*report)(const struct gn_cli *cli, const char *path, bool is_created))
{
    struct token_list l = {.cli = cli, .report = report};
    (void)snprintf(l.path, sizeof l.path, "%s/token-list.json", cli->args[0]);
    const int folder = open(cli->args[0], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot open %s: %s", cli->args[0], gn_err_text(gn_err_from_errno(errno)));
    /* Concurrent commands would undo each other's changes. Some network file systems cannot lock a folder. */
    (void)flock(folder, LOCK_EX);
    const int code = edit_token_list(&l);
    gn_tokens_fini(&l.tokens);
    (void)close(folder);
    return code;
}
