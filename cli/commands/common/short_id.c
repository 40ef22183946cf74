/* cli/commands/common/short_id.c - parses ids in arguments, and expands the id prefixes that listings show. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "cli/commands/common/cmd.h"
#include "cli/commands/common/names.h"
#include "node/api/unknown_peer.h"
#include "node/names/names.h"
#include "overlay/files/link.h"

/* Minimum length of an id prefix. Six characters are 30 bits, so collisions among thousands of ids are rare. */
#define PREFIX_MIN 6U

const struct gn_cli_ids gn_cli_peer_ids = {
    .target = "/v1/peers",
    .array = "peers",
    .member = "id",
    .what = "peer",
    .command = "peers",
    .name_kind = "peer",
    .hosts = GN_CLI_HOSTS_ACCEPTED,
    .forms = "a local name, a member's host name, ID@HOST:PORT, an id of 52 characters"};
const struct gn_cli_ids gn_cli_file_ids = {.target = "/v1/files",
                                           .array = "files",
                                           .member = "root",
                                           .what = "file id",
                                           .command = "files",
                                           .accepts_link = true,
                                           .forms = "a link, an id of 52 characters"};

/* Returns GN_EXIT_NOT_FOUND without printing an error if no member has this host name. A host name is tried last, so
 * that no member can claim the name or the short id of another peer. */
static int resolve_host(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text,
                        const struct gn_cli_ids *among)
{
    char why[GN_API_DETAIL_MAX];
    struct gn_rpc_target target;
    json_auto_t *host = NULL;
    if (among->hosts == GN_CLI_HOSTS_IGNORED)
        return GN_EXIT_NOT_FOUND;
    gn_rpc_target_init(&target, "/v1/hosts/");
    gn_rpc_target_segment(&target, gn_slice_str(text));
    cli->is_optional = true;
    (void)gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target.text}, GN_SECONDS(10), NULL,
                         &host);
    cli->is_optional = false;
    if (gn_cli_number(host, "matches") == 0)
        return GN_EXIT_NOT_FOUND;
    if (gn_cli_number(host, "matches") > 1)
        return gn_cli_fail(GN_EXIT_USAGE,
                           "several members have the host name '%s'. Give an id from 'ghostnet kv space members -v'",
                           text);
    (void)snprintf(id, GN_ID_TEXT_LEN + 1, "%s", gn_cli_text(host, "id"));
    if (among->hosts == GN_CLI_HOSTS_ACCEPTED)
        return GN_EXIT_DONE;
    gn_api_explain_host(why, sizeof why, gn_slice_str(text), id);
    return gn_cli_fail(GN_EXIT_USAGE, "%s", why);
}

/* Sets `*found` to the number of ids in `among` that start with the `len` characters of `part`, and writes one of them
 * to `id`. */
static int find_short_id(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], size_t *found, const char *part, int len,
                         const struct gn_cli_ids *among)
{
    json_auto_t *answer = NULL;
    json_t *item = NULL;
    size_t i = 0;
    const int code = gn_cli_requestf(cli, &answer, GN_SECONDS(10), "GET", "%s", among->target);
    *found = 0;
    json_array_foreach(json_object_get(answer, among->array), i, item)
    {
        const char *one = gn_cli_text(item, among->member);
        if (strncmp(one, part, (size_t)len) != 0)
            continue;
        (void)snprintf(id, GN_ID_TEXT_LEN + 1, "%s", one);
        (*found)++;
    }
    return code;
}

/* Returns the length of `text` if it can be the start of an id, and 0 otherwise. A prefix that was copied from a
 * listing may end in an ellipsis. */
static int short_id_len(const char *text)
{
    const size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz234567");
    const bool ends = !text[len] || strcmp(text + len, "\u2026") == 0;
    return len >= PREFIX_MIN && len < GN_ID_TEXT_LEN && ends ? (int)len : 0;
}

static int complete_short_id(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *part, int len,
                             const struct gn_cli_ids *among)
{
    size_t found = 0;
    int code = find_short_id(cli, id, &found, part, len, among);
    if (!code && found == 0 && among->name_kind) /* A named peer can be offline, and is then missing from the list. */
        code = gn_cli_find_named_ids(cli, id, &found, gn_slice_of(part, (size_t)len), among->name_kind);
    if (code || found == 1)
        return code;
    if (found > 1)
        return gn_cli_fail(GN_EXIT_USAGE, "more than one %s starts with '%.*s'. Type more characters of the id",
                           among->what, len, part);
    code = resolve_host(cli, id, part, among);
    if (code != GN_EXIT_NOT_FOUND)
        return code;
    return gn_cli_fail(GN_EXIT_NOT_FOUND, "no known %s starts with '%.*s'. See 'ghostnet %s'", among->what, len, part,
                       among->command);
}

char *gn_cli_trim(char *text)
{
    static const char around[] = " \t\r\n\"'<>,;";
    text += strspn(text, around);
    size_t len = strlen(text);
    while (len > 0 && (strchr(around, text[len - 1]) || text[len - 1] == '.'))
        text[--len] = '\0';
    return text;
}

enum gn_err gn_cli_read_id(char id[GN_ID_TEXT_LEN + 1], const char *text)
{
    struct gn_id whole;
    size_t len = 0;
    while (*text && !isalnum((unsigned char)*text))
        text++;
    while (isalnum((unsigned char)text[len]))
        len++;
    for (const char *rest = text + len; *rest; rest++)
        if (isalnum((unsigned char)*rest))
            return GN_E_INVALID;
    enum gn_err err = gn_id_parse(&whole, text, len);
    if (!err)
        gn_id_print(id, &whole);
    return err;
}

int gn_cli_reject_id(const char *what, const char *text, size_t len, const char *advice)
{
    const int shown = len < 80U ? (int)len : 80;
    const char *stop = *advice ? ". " : "";
    if (len != GN_ID_TEXT_LEN)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid %s '%.*s': expected %u characters, got %zu%s%s", what, shown, text,
                           (unsigned)GN_ID_TEXT_LEN, len, stop, advice);
    return gn_cli_fail(GN_EXIT_USAGE,
                       "invalid %s '%.*s': expected 52 characters of base32 (a-z and 2-7) that end in 'a' or 'q'%s%s",
                       what, shown, text, stop, advice);
}

int gn_cli_require_id_or_name(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text, const char *what)
{
    if (gn_cli_read_id(id, text) == GN_OK)
        return GN_EXIT_DONE;
    if (gn_cli_is_default_space(text))
        return gn_cli_find_default_space(cli, id);
    const int code = gn_cli_find_name(cli, id, gn_slice_str(text), NULL);
    if (code != GN_EXIT_NOT_FOUND)
        return code;
    return gn_cli_reject_id(what, text, strlen(text),
                            gn_names_is_valid(gn_slice_str(text)) ? "No peer or space has this name either" : "");
}

int gn_cli_require_space(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text)
{
    static const struct gn_cli_ids spaces = {.target = "/v1/spaces", .array = "spaces", .member = "id"};
    const int len = short_id_len(text);
    size_t found = 0;
    /* A name prevails, so that joining a space never changes the meaning of a name. */
    const int code = len > 0 ? gn_cli_find_name(cli, id, gn_slice_str(text), NULL) : GN_EXIT_NOT_FOUND;
    if (code != GN_EXIT_NOT_FOUND)
        return code;
    cli->is_optional = true;
    const bool is_unique = len > 0 && !find_short_id(cli, id, &found, text, len, &spaces) && found == 1;
    cli->is_optional = false;
    return is_unique ? GN_EXIT_DONE : gn_cli_require_id_or_name(cli, id, text, "space id");
}

int gn_cli_select_space(struct gn_cli *cli, char out[GN_ID_TEXT_LEN + 1], const char *text)
{
    if (!gn_cli_is_default_space(text))
        return gn_cli_require_space(cli, out, text);
    (void)snprintf(out, GN_ID_TEXT_LEN + 1, "%s", text);
    return GN_EXIT_DONE;
}

int gn_cli_resolve_id(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], const char *text, const struct gn_cli_ids *among)
{
    struct gn_file_link link;
    if (gn_cli_read_id(id, text) == GN_OK)
        return GN_EXIT_DONE;
    if (among->accepts_link && gn_file_link_parse(&link, text, strlen(text)) == GN_OK) {
        gn_id_print(id, &link.root);
        return GN_EXIT_DONE;
    }
    int code = among->name_kind ? gn_cli_find_name(cli, id, gn_slice_str(text), among->name_kind) : GN_EXIT_NOT_FOUND;
    if (code != GN_EXIT_NOT_FOUND)
        return code;
    if (short_id_len(text) > 0)
        return complete_short_id(cli, id, text, short_id_len(text), among);
    code = resolve_host(cli, id, text, among);
    if (code != GN_EXIT_NOT_FOUND)
        return code;
    return gn_cli_fail(GN_EXIT_USAGE,
                       "invalid %s '%.80s': expected %s, or the first %u characters of an id from 'ghostnet %s'",
                       among->what, text, among->forms, PREFIX_MIN, among->command);
}
