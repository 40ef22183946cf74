/* cli/commands/kv/kv.c - the commands `kv put`, `kv get`, `kv del`, `kv list` and `kv watch`. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/id.h"
#include "base/units.h"
#include "base/utf8.h"
#include "cli/commands/access/rekey.h"
#include "cli/commands/common/children.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/ticket.h"
#include "cli/commands/common/value.h"
#include "cli/commands/kv/history_reader.h"
#include "cli/commands/kv/kv_bulk.h"
#include "cli/commands/kv/kv_conflicts.h"
#include "cli/commands/kv/kv_exec.h"
#include "cli/commands/kv/kv_hold.h"
#include "cli/commands/kv/kv_listing.h"
#include "cli/commands/kv/kv_target.h"
#include "cli/commands/kv/kv_watch.h"
#include "cli/commands/kv/own_keys.h"
#include "cli/commands/kv/replicas.h"
#include "cli/term/table.h"
#include "overlay/spaces/entry.h"
#include "rpc/api/kv_watch.h"
#include "rpc/json/json.h"
#include "rpc/json/kv_file.h"
#include "transport/http/uri.h"

#define TICKET "ghostspace:"
/* Maximum length in bytes of a key in a response. Each invalid UTF-8 byte of the original key expands to three
 * bytes. */
#define KEY_SHOWN 768U
#define WRITER_SHOWN 128U /* The size of a buffer for a writer's id or name. */

/* Returns the value of --space if it is a ticket, and NULL otherwise. */
static const char *ticket_of(struct gn_cli *cli)
{
    const char *space = gn_cli_value(cli, "space");
    return space && strncmp(space, TICKET, strlen(TICKET)) == 0 ? space : NULL;
}

/* Builds the API path for `key`, which may have the form ID/KEY. If `key` is NULL, builds the path of the space. */
static int kv_target(struct gn_cli *cli, struct gn_rpc_target *target, const char *key)
{
    const char *space = gn_cli_value(cli, "space");
    struct gn_id id;
    char named[GN_ID_TEXT_LEN + 1U];
    if (ticket_of(cli) && gn_id_parse(&id, space + strlen(TICKET), strcspn(space + strlen(TICKET), "?")) == GN_OK) {
        gn_id_print(named, &id);
        space = named;
    }
    if (!space && key && strlen(key) > GN_ID_TEXT_LEN + 1U && key[GN_ID_TEXT_LEN] == '/' &&
        gn_id_parse(&id, key, GN_ID_TEXT_LEN) == GN_OK) {
        gn_id_print(named, &id);
        space = named;
        key += GN_ID_TEXT_LEN + 1U;
    }
    if (space && strcmp(space, "own") != 0 && space != named) {
        const int code = gn_cli_select_space(cli, named, space);
        if (code)
            return code;
        space = named;
    }
    if (key && !*key)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid key: expected at least one character");
    gn_rpc_target_init(target, "/v1/kv/");
    gn_rpc_target_segment(target, gn_slice_str(space ? space : GN_API_DEFAULT_SPACE));
    if (key) {
        size_t len = strlen(key);
        while (len > 1 && (key[len - 1] == '\n' || key[len - 1] == '\r') && strcmp(cli->command->name, "kv del") != 0)
            /* Strip line endings from a key that was read from a file. `kv del` keeps them, so any key can be
             * deleted. */
            len--;
        gn_rpc_target_raw(target, "/");
        gn_rpc_target_segment(target, gn_slice_of(key, len));
    }
    return GN_EXIT_DONE;
}

/* Converts --if-version to a precondition header, and sets *len to the number of headers (0 or 1). */
static int if_version(struct gn_cli *cli, struct gn_http_header *header, char etag[32], size_t *len)
{
    const char *version = gn_cli_value(cli, "if-version");
    *len = 0;
    if (!version)
        return GN_EXIT_DONE;
    size_t digits = strspn(version, "0123456789");
    if (digits == 0 || digits > 19 || version[digits])
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "invalid --if-version '%.40s': expected a version number, or 0 for a key that must not exist", version);
    bool none = strspn(version, "0") == digits;
    (void)snprintf(etag, 32, "\"%s\"", version);
    *header = none ? gn_http_header_of("if-none-match", "*") : gn_http_header_of("if-match", etag);
    *len = 1;
    return GN_EXIT_DONE;
}

static int print_written(struct gn_cli *cli, json_t *answer, bool deleted)
{
    const char *space = gn_cli_value(cli, "space");
    if (cli->json)
        gn_cli_print_json(answer);
    else
        (void)printf("%.0f\n", gn_cli_number(answer, "version"));
    if (!cli->json && deleted)
        gn_cli_say(cli, "deleted");
    else if (!cli->json)
        gn_cli_print_stored(cli, answer, "this key and its value", space && strcmp(space, "own") == 0);
    json_decref(answer);
    return GN_EXIT_DONE;
}

static int put_many(struct gn_cli *cli, const char *path)
{
    if (cli->args_len > 0 || gn_cli_value(cli, "if-version"))
        return gn_cli_fail(GN_EXIT_USAGE, "--from cannot be combined with a KEY argument or with --if-version");
    return gn_cli_kv_import(cli, path, kv_target);
}

static int put_key(struct gn_cli *cli, const char *key, const char *value, json_t **answer)
{
    struct gn_rpc_target target;
    struct gn_http_header header;
    char etag[32];
    size_t headers = 0;
    int code = kv_target(cli, &target, key);
    if (!code)
        code = if_version(cli, &header, etag, &headers);
    if (code)
        return code;
    struct gn_rpc_request request = {.method = "PUT", .headers = &header, .headers_len = headers};
    return gn_cli_value(cli, "hold") ? gn_cli_kv_hold(cli, &request, &target, value)
                                     : gn_cli_put_value(cli, &request, &target, value, GN_KV_LARGE_VALUE_MAX, answer);
}

static int cmd_kv_put(struct gn_cli *cli)
{
    json_t *answer = NULL;
    if (gn_cli_value(cli, "check") && !gn_cli_value(cli, "hold"))
        return gn_cli_fail(GN_EXIT_USAGE, "--check requires --hold");
    if (gn_cli_value(cli, "from") && gn_cli_value(cli, "hold"))
        return gn_cli_fail(GN_EXIT_USAGE, "--hold cannot be combined with --from");
    if (gn_cli_value(cli, "from"))
        return put_many(cli, gn_cli_value(cli, "from"));
    if (gn_cli_value(cli, "literal"))
        return gn_cli_fail(GN_EXIT_USAGE, "--literal requires --from. A VALUE argument is always stored unchanged");
    if (cli->args_len == 0)
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "kv put: missing argument: expected KEY [VALUE|-] or --from FILE. See 'ghostnet help kv put'");
    int code = gn_cli_kv_split_space(cli, false);
    if (!code && gn_cli_value(cli, "check") && !gn_cli_value(cli, "space") && strchr(cli->args[0], '/'))
        code = gn_cli_kv_refuse_unknown_space(cli->args[0]); /* An empty $SPACE would register the service nowhere. */
    if (!code)
        code = gn_cli_kv_warn_of_mistyped_space(cli, cli->args[0]);
    if (!code)
        code = put_key(cli, cli->args[0], cli->args_len > 1 ? cli->args[1] : NULL, &answer);
    if (code || !answer)
        return code;
    code = print_written(cli, answer, false);
    if (!cli->json && !gn_cli_value(cli, "space"))
        gn_cli_say(cli, "the key is in this node's default space, which is private until you invite other nodes");
    if (cli->args_len > 1) {
        char command[96];
        (void)snprintf(command, sizeof command, "kv put %.80s", cli->args[0]);
        gn_cli_warn_if_file_name(cli, cli->args[1], command);
    }
    return code;
}

static const struct gn_cli_option kv_put_options[] = {
    {"ttl", 0, "T", "time until the key expires (default never; for own keys 2h, and at most 48h)"},
    {"hold", 0, NULL, "keep running and renew the key; delete the key when the command ends (default --ttl 15s)"},
    {"check", 0, "COMMAND", "with --hold, keep the key only while this shell command succeeds"},
    {"if-version", 0, "V", "write only if the current version is V; 0 means that the key must not exist"},
    {"wait", 0, "N",
     "wait until N nodes have stored the key (a replicated space counts this node); exit with 5 if fewer do"},
    {"space", 0, "SPACE", "write to this space instead of the default space; 'own' publishes the key in the DHT"},
    {"from", 0, "FILE", "read the keys from FILE, or from stdin for '-', as 'kv import' does"},
    {"literal", 0, NULL, "with --from, split each line at its first '=' or tab, and keep quotes, comments and spaces"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_put = {
    .name = "kv put",
    .args = "[KEY [VALUE|-]]",
    .summary = "set a key and print its new version",
    .help = "Sets KEY to VALUE, which can be up to 64 KiB, or 1 MiB in a space that was created with --large-values.\n"
            "Reads the value from stdin if VALUE is '-' or missing.\n\n"
            "Without --space, the key goes into this node's default space. Only this node can read that space,\n"
            "until you invite others with 'ghostnet kv space invite _default'. A key can be up to 255 bytes\n"
            "long, and never expires unless you pass --ttl.\n\n"
            "You can write SPACE/KEY instead of --space SPACE (see 'ghostnet help kv space'). An unknown name\n"
            "before the first slash is an error, so write _default/a/b for the key a/b of the default space.\n\n"
            "--space own publishes the key in the DHT, where any node of the network can read the key and its\n"
            "value. Such an own key can be up to 63 bytes long, and expires after 2 hours (see --ttl).\n\n"
            "With --hold, the key exists for as long as the command runs. If the node stops or loses its\n"
            "connection, the other members see the key expire after --ttl. The command waits for a restart of\n"
            "the node, except with --if-version, for an own key and on an ephemeral node. A held key is not a\n"
            "lock: another write can replace it, and the command then exits with 6.\n\n"
            "The command of --check runs every third of --ttl, and is killed if it takes longer than that. The\n"
            "key is stored after a success, and is deleted after a failure.",
    .options = kv_put_options,
    .args_max = 2,
    .run = cmd_kv_put,
};

/* Returns the number in a response header. The number may be in quotes, as in an ETag. */
static json_t *header_number(const struct gn_rpc_response *response, const char *name)
{
    struct gn_slice text;
    uint64_t number = 0;
    if (gn_http_headers_one(&text, response->headers, name))
        return json_null();
    if (text.len > 2 && text.data[0] == '"')
        text = gn_slice_of(text.data + 1, text.len - 2);
    return gn_http_number(&number, text) ? json_null() : json_integer((json_int_t)number);
}

/* Returns the percent-decoded text of a response header. */
static json_t *header_text(const struct gn_rpc_response *response, const char *name)
{
    struct gn_slice encoded;
    uint8_t text[WRITER_SHOWN];
    size_t len = 0;
    if (gn_http_headers_one(&encoded, response->headers, name) ||
        gn_uri_decode(text, &len, sizeof text, encoded, false))
        return json_null();
    return gn_json_bytes(gn_slice_of(text, len));
}

/* Prints a value in the form that `kv export` uses, together with its version. A key of a space also has its writer. */
static int print_value_as_json(const char *key, const struct gn_rpc_response *response)
{
    json_t *entry = gn_kv_file_json(gn_slice_str(key), response->body);
    struct gn_slice written;
    const bool is_dated = gn_http_headers_one(&written, response->headers, "x-ghost-written-ms") == GN_OK;
    const bool complete =
        entry && json_object_set_new(entry, "version", header_number(response, "etag")) == 0 &&
        json_object_set_new(entry, "expires", header_number(response, "x-ghost-expires")) == 0 &&
        (!is_dated || (json_object_set_new(entry, "writer", header_text(response, "x-ghost-writer")) == 0 &&
                       json_object_set_new(entry, "writer_name", header_text(response, "x-ghost-writer-name")) == 0 &&
                       json_object_set_new(entry, "written_ms", header_number(response, "x-ghost-written-ms")) == 0 &&
                       json_object_set_new(entry, "node", header_text(response, "x-ghost-node")) == 0 &&
                       json_object_set_new(entry, "host", header_text(response, "x-ghost-host")) == 0));
    if (complete)
        gn_cli_print_json(entry);
    json_decref(entry);
    return complete ? GN_EXIT_DONE : gn_cli_fail(GN_EXIT_FAILED, "kv get: out of memory");
}

/* Requests the writer and the machine of each key. */
static void request_origin(struct gn_rpc_target *target)
{
    gn_rpc_target_query(target, "writers", gn_slice_str("1"));
    gn_rpc_target_query(target, "hosts", gn_slice_str("1"));
}

static int get_value(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    struct gn_rpc_response response;
    const char *ticket = ticket_of(cli);
    const struct gn_http_header header = gn_http_header_of("x-ghost-ticket", ticket ? ticket : "");
    int code = kv_target(cli, &target, cli->args[0]);
    if (!code && cli->json)
        request_origin(&target);
    if (!code && gn_cli_value(cli, "latest"))
        gn_rpc_target_query(&target, "latest", gn_slice_str("1"));
    struct gn_rpc_request request = {
        .method = "GET", .target = target.text, .headers = &header, .headers_len = ticket ? 1 : 0};
    if (!code)
        code = gn_cli_request(cli, &request, GN_CLI_LOOKUP_TIMEOUT, &response, NULL);
    if (!code && gn_http_headers_one(&(struct gn_slice){0}, response.headers, "x-ghost-removed") == GN_OK)
        gn_cli_warn(GN_CLI_REKEY_REMOVED);
    if (!code && cli->json && !gn_cli_value(cli, "output"))
        return print_value_as_json(cli->args[0], &response);
    return code ? code : gn_cli_write_value(cli, response.body);
}

/* Normalises a pasted ticket in --space, or reads the ticket from stdin for "-", and then prints the value. */
static int cmd_kv_get(struct gn_cli *cli)
{
    char *ticket = NULL;
    int code = GN_EXIT_DONE;
    for (size_t i = cli->given_len; !code && !ticket && i > 0; i--) {
        const char *value = cli->given[i - 1].value;
        if (strcmp(cli->given[i - 1].option->name, "space") != 0 || !gn_cli_is_ticket(value))
            continue;
        code = gn_cli_read_ticket(&ticket, value);
        cli->given[i - 1].value = ticket;
    }
    if (!code)
        code = gn_cli_kv_split_space(cli, false);
    if (!code)
        code = get_value(cli);
    free(ticket);
    return code;
}

static const struct gn_cli_option kv_get_options[] = {
    {"space", 0, "SPACE",
     "read from this space (by id, name or ticket), from another node, or from this node's own keys for 'own'"},
    {"latest", 0, NULL, "ask the other members for the result of their last conditional write"},
    {"output", 'o', "PATH", "write to this file instead of stdout"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_get = {
    .name = "kv get",
    .args = "KEY",
    .summary = "print the value of a key",
    .help = "Writes the value of KEY to stdout, unchanged. A final newline is added only on a terminal.\n\n"
            "With --json, prints an object with key, value, version and expires instead. A key of a replicated\n"
            "space also has writer, writer_name, written_ms, node and host. A value that is not text is in the\n"
            "field value_base64. --output always writes the unchanged value.\n\n"
            "You can write SPACE/KEY instead of KEY --space SPACE, where SPACE is an id or a local name.",
    .options = kv_get_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_kv_get,
};

/* Refuses a prefix that is the bare name of a space, because the user may mean that space. */
static int refuse_space_name(struct gn_cli *cli, const char *prefix)
{
    char id[GN_ID_TEXT_LEN + 1U];
    const int code = gn_cli_find_name(cli, id, gn_slice_str(prefix), "space");
    if (code)
        return code == GN_EXIT_NOT_FOUND ? GN_EXIT_DONE : code;
    return gn_cli_fail(GN_EXIT_USAGE,
                       "nothing was deleted, because '%s' is the name of a space. Write '%s/PREFIX' for keys of that "
                       "space, or add --space " GN_API_DEFAULT_SPACE " for keys of the default space",
                       prefix, prefix);
}

static int delete_prefix(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    struct gn_rpc_request request = {.method = "DELETE", .target = target.text};
    json_t *answer = NULL;
    if (gn_cli_value(cli, "if-version"))
        return gn_cli_fail(GN_EXIT_USAGE, "--prefix cannot be combined with --if-version");
    int code = gn_cli_kv_split_space(cli, false);
    if (!code && !gn_cli_value(cli, "space"))
        code = refuse_space_name(cli, cli->args[0]);
    if (!code)
        code = kv_target(cli, &target, NULL);
    if (code)
        return code;
    gn_rpc_target_query(&target, "prefix", gn_slice_str(cli->args[0]));
    code = gn_cli_add_wait(cli, &target, &request);
    if (!code)
        code = gn_cli_request(cli, &request, GN_MINUTES(10), NULL, &answer);
    const double deleted = gn_cli_number(answer, "deleted");
    if (!code)
        gn_cli_print_result(cli, answer, "deleted %.0f key%s%s", deleted, gn_cli_plural(deleted),
                            gn_cli_value(cli, "space") ? "" : " of the default space");
    json_decref(answer);
    return code || deleted > 0 ? code : gn_cli_point_to_own_keys(cli, cli->args[0]);
}

static int cmd_kv_del(struct gn_cli *cli)
{
    if (gn_cli_value(cli, "prefix"))
        return delete_prefix(cli);
    struct gn_rpc_target target;
    struct gn_http_header header;
    char etag[32];
    json_t *answer = NULL;
    struct gn_rpc_request request = {.method = "DELETE", .target = target.text, .headers = &header};
    int code = gn_cli_kv_split_space(cli, false);
    if (!code)
        code = kv_target(cli, &target, cli->args[0]);
    if (!code)
        code = if_version(cli, &header, etag, &request.headers_len);
    if (!code)
        code = gn_cli_add_wait(cli, &target, &request);
    if (code)
        return code;
    code = gn_cli_request(cli, &request, GN_CLI_LOOKUP_TIMEOUT * 2, NULL, &answer);
    return code ? code : print_written(cli, answer, true);
}

static const struct gn_cli_option kv_del_options[] = {
    {"prefix", 0, NULL, "delete all keys that start with KEY, which must not be empty"},
    {"if-version", 0, "V", "delete only if the current version is V"},
    {"wait", 0, "N", "wait until N nodes have stored the deletion; exit with 5 if fewer do"},
    {"space", 0, "SPACE", "delete from this space instead of the default space, or from the own keys for 'own'"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_del = {
    .name = "kv del",
    .args = "KEY",
    .summary = "delete a key, or all keys with a prefix",
    .help = "Deletes KEY and prints the version of the deletion. A signed deletion marker is kept for 30 days,\n"
            "or for 48 hours for an own key, so that old copies of the key do not return.\n\n"
            "Deleting or replacing a key does not erase a secret. If another machine wrote the value, the\n"
            "members keep an undo copy for 30 days. Conflicts, backups and histories keep old values too.",
    .options = kv_del_options,
    .args_min = 1,
    .args_max = 1,
    .run = cmd_kv_del,
};

/* The columns of `kv list --long`. An unknown fact is shown as "-". */
struct writer_cells {
    char written[GN_CLI_TIME_SHOWN], id[WRITER_SHOWN], name[WRITER_SHOWN];
};

static void format_writer(struct writer_cells *out, const json_t *entry)
{
    const char *id = gn_cli_text(entry, "writer"), *name = gn_cli_text(entry, "writer_name");
    gn_cli_format_time(out->written, gn_cli_write_number(entry, "written_ms") / 1000U);
    gn_cli_sanitize(out->id, sizeof out->id, *id ? id : "-");
    gn_cli_sanitize(out->name, sizeof out->name, *name ? name : "-");
}

/* Adds an entry to `list`. If `list` is NULL, prints the entry in the stable format that scripts read. */
static void print_key(const struct gn_cli *cli, struct gn_listing *list, const json_t *entry)
{
    char key[KEY_SHOWN], left[GN_CLI_EXPIRY_MAX], version[32], bytes[GN_UNITS_TEXT_MAX];
    const bool is_long = gn_cli_value(cli, "long") != NULL;
    struct writer_cells writer = {.id = ""};
    if (cli->json) {
        gn_cli_print_json(entry);
        return;
    }
    /* Keys can come from other members of the space, so control characters are replaced before printing. */
    gn_cli_sanitize(key, sizeof key, gn_cli_text(entry, "key"));
    gn_cli_format_expiry(left, json_integer_value(json_object_get(entry, "expires")));
    if (is_long)
        format_writer(&writer, entry);
    if (list) {
        (void)snprintf(version, sizeof version, "%.0f", gn_cli_number(entry, "version"));
        gn_units_show_size(bytes, (uint64_t)gn_cli_number(entry, "size"));
        const char *const cells[] = {key,
                                     version,
                                     bytes,
                                     gn_cli_number(entry, "expires") == 0 ? "never" : left,
                                     writer.written,
                                     writer.id,
                                     writer.name,
                                     gn_cli_write_machine(entry)};
        gn_listing_add(list, cells);
        return;
    }
    double size = gn_cli_number(entry, "size");
    (void)printf("%-40s  version %-6.0f %8.0f byte%-2s ", key, gn_cli_number(entry, "version"), size,
                 gn_cli_plural(size));
    if (is_long)
        (void)printf("%-14s  %-19s  %s  %s\n", left, writer.written, writer.id, writer.name);
    else
        (void)printf("%s\n", left);
}

static void warn_about_replica(const json_t *page)
{
    gn_cli_rekey_warn_removed(page);
    if (json_is_true(json_object_get(page, "incomplete")))
        gn_cli_warn("this replica is incomplete, because it %s. Keys may be missing",
                    json_is_true(json_object_get(page, "damaged")) ? "was damaged" : "has never synced");
    else if (*gn_cli_why_behind(page))
        gn_cli_warn("this replica is incomplete, because %s. Keys may be missing", gn_cli_why_behind(page));
}

struct key_list {
    struct gn_cli *cli;
    struct gn_listing *table; /* NULL unless the keys are shown on a terminal. */
    bool has_keys, lacks_keys;
};

static void note_listed_page(void *data, const json_t *page, bool is_first)
{
    struct key_list *l = data;
    if (is_first)
        warn_about_replica(page);
    l->lacks_keys |= gn_cli_lacks_keys(page);
}

static int print_listed_key(void *data, json_t *entry, json_int_t cursor)
{
    struct key_list *l = data;
    l->has_keys = true;
    if (l->cli->json)
        (void)json_object_set_new(entry, "cursor", json_integer(cursor));
    print_key(l->cli, l->table, entry);
    l->cli->write_error = ferror(stdout) ? errno : 0;
    return l->cli->write_error ? GN_EXIT_FAILED : GN_EXIT_DONE;
}

static int list_keys(struct key_list *l)
{
    struct gn_cli *cli = l->cli;
    struct gn_rpc_target target;
    const char *prefix = cli->args_len ? cli->args[0] : "";
    int code = kv_target(cli, &target, NULL);
    if (code)
        return code;
    if (cli->json || gn_cli_value(cli, "long"))
        request_origin(&target);
    code = gn_kv_listing_read(&(struct gn_kv_listing){.cli = cli,
                                                      .target = &target,
                                                      .prefix = prefix,
                                                      .on_page = note_listed_page,
                                                      .on_entry = print_listed_key,
                                                      .data = l});
    if (cli->write_error)
        return gn_cli_report_write_error(cli);
    return code || l->has_keys ? code : gn_cli_point_to_own_keys(cli, prefix);
}

static int cmd_kv_list(struct gn_cli *cli)
{
    static const struct gn_listing_column columns[] = {{.title = "key"},
                                                       {.title = "version", .right = true},
                                                       {.title = "size", .right = true, .drop = 1},
                                                       {.title = "expires", .right = true, .drop = 2},
                                                       {0}};
    static const struct gn_listing_column long_columns[] = {{.title = "key"},
                                                            {.title = "version", .right = true, .drop = 3},
                                                            {.title = "size", .right = true, .drop = 1},
                                                            {.title = "expires", .right = true, .drop = 2},
                                                            {.title = "written"},
                                                            {.title = "writer", .id = true, .drop = 4},
                                                            {.title = "name"},
                                                            {.title = "host"},
                                                            {0}};
    const size_t width = cli->json ? 0 : gn_listing_width();
    struct gn_listing list;
    gn_listing_init(&list, gn_cli_value(cli, "long") ? long_columns : columns);
    struct key_list keys = {.cli = cli, .table = width ? &list : NULL};
    int code = gn_cli_kv_split_prefix(cli);
    if (!code)
        code = list_keys(&keys);
    gn_listing_print(&list, stdout, width);
    gn_listing_fini(&list);
    if (!code && keys.lacks_keys)
        return gn_cli_fail(GN_EXIT_FAILED, "kv list: the list has only the keys that this replica has. Wait for the "
                                           "others with 'ghostnet kv space wait', or list them on another member");
    return code;
}

static const struct gn_cli_option kv_list_options[] = {
    {"space", 0, "SPACE", "list this space instead of the default space, or this node's own keys for 'own'"},
    {"long", 'l', NULL, "also show when each key was written, its writer's id and name, and on a terminal its host"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_list = {
    .name = "kv list",
    .args = "[PREFIX]",
    .summary = "list keys",
    .help = "Lists the keys that start with PREFIX in sorted order, with version, size and time until expiry.\n"
            "You can write SPACE or SPACE/PREFIX instead of --space SPACE.\n"
            "With --json, each line also has the cursor from which 'kv watch --after' continues the list.\n\n"
            "If the replica has never synced, is damaged or has refused entries, the command lists the keys\n"
            "that it has, and exits with 1.",
    .options = kv_list_options,
    .args_max = 1,
    .run = cmd_kv_list,
};

/* ---- watch ---- */

struct watcher {
    struct gn_cli *cli;
    struct gn_cli reader; /* This copy has its own connection, because the watch occupies that of `cli`. */
    struct gn_rpc_target space;
    bool is_replica, is_polled; /* Both are false for this node's own keys. */
};

static int add_value(json_t *change, struct gn_slice value)
{
    if (gn_utf8_is_text(value.data, value.len))
        return json_object_set_new(change, "value", gn_json_bytes(value));
    json_auto_t *encoded = gn_kv_file_json(gn_slice_str(""), value);
    return json_object_set(change, "value_base64", json_object_get(encoded, "value_base64"));
}

/* Prints a change as JSON, and returns an exit code. Events omit long values, so those are read first. */
static int print_change_with_value(struct watcher *w, json_t *change)
{
    struct gn_rpc_target target = w->space;
    struct gn_rpc_response response;
    const bool has_value = json_is_string(json_object_get(change, "value")) || json_object_get(change, "value_base64");
    if (has_value || json_is_true(json_object_get(change, "deleted"))) {
        gn_cli_print_json(change);
        return GN_EXIT_DONE;
    }
    gn_rpc_target_raw(&target, "/");
    gn_rpc_target_segment(&target, gn_slice_str(gn_cli_text(change, "key")));
    const int code = gn_cli_request(&w->reader, &(struct gn_rpc_request){.method = "GET", .target = target.text},
                                    GN_CLI_LOOKUP_TIMEOUT, &response, NULL);
    if (code && code != GN_EXIT_NOT_FOUND)
        return code;
    json_auto_t *version = code ? NULL : header_number(&response, "etag");
    /* A renewal changes the version too, and no later change follows if the watch omits renewals. */
    const bool may_be_renewed = !code && gn_cli_value(w->cli, "no-renewals") &&
                                (json_int_t)response.body.len == json_integer_value(json_object_get(change, "size"));
    const bool is_current = may_be_renewed || json_equal(version, json_object_get(change, "version"));
    if (is_current && add_value(change, response.body) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "kv watch: out of memory");
    /* A replaced value is skipped, because the later change follows. A lookup may merely have missed the value. */
    if (is_current || w->is_polled)
        gn_cli_print_json(change);
    return GN_EXIT_DONE;
}

static int print_watch_event(void *data, const char *type, json_t *change)
{
    struct watcher *w = data;
    struct gn_cli *cli = w->cli;
    if (strcmp(type, "dropped") == 0) {
        gn_cli_say(cli, "%.0f change%s lost because the output was read too slowly", gn_cli_number(change, "events"),
                   gn_cli_plural(gn_cli_number(change, "events")));
    } else if (strcmp(type, "kv.caught_up") == 0) {
        (void)printf(cli->json ? "{\"cursor\":%.0f,\"caught_up\":true}\n" : "%.0f  caught up\n",
                     gn_cli_number(change, "cursor"));
    } else if (cli->json) {
        return print_change_with_value(w, change);
    } else {
        char key[1100], value[200];
        const json_t *text = json_object_get(change, "value");
        gn_cli_sanitize(key, sizeof key, gn_cli_text(change, "key"));
        gn_cli_sanitize(value, sizeof value, json_is_string(text) ? json_string_value(text) : "(not a text)");
        if (json_is_true(
                json_object_get(change, "conflict"))) /* Scripts parse stdout, so its lines stay as they are. */
            gn_cli_say(cli, "'%s' has a conflict. See 'ghostnet kv conflicts'", key);
        if (json_is_true(json_object_get(change, "deleted")))
            (void)printf("%.0f  del %s\n", gn_cli_number(change, "cursor"), key);
        else
            (void)printf("%.0f  put %s = %s\n", gn_cli_number(change, "cursor"), key, value);
    }
    return GN_EXIT_DONE;
}

/* The node cannot distinguish another node from a space that it has not joined, so the user must see its choice. */
static int classify_space(struct watcher *w, const char *id)
{
    struct gn_cli *cli = w->cli;
    json_auto_t *spaces = NULL, *node = NULL;
    w->is_replica = gn_cli_is_default_space(id);
    if (w->is_replica || strcmp(id, "own") == 0)
        return GN_EXIT_DONE;
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/spaces"},
                              GN_CLI_LOOKUP_TIMEOUT, NULL, &spaces);
    const json_t *joined = json_object_get(spaces, "spaces");
    for (size_t i = 0; i < json_array_size(joined); i++)
        w->is_replica |= strcmp(gn_cli_text(json_array_get(joined, i), "id"), id) == 0;
    if (w->is_replica || cli->args_len == 0 || gn_cli_value(cli, "exec"))
        return code;
    if (!code)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/node"},
                              GN_CLI_LOOKUP_TIMEOUT, NULL, &node);
    w->is_polled = !code && strcmp(gn_cli_text(node, "id"), id) != 0;
    if (w->is_polled)
        gn_cli_say(cli, "%.8s is not a space of this node, so one key is looked up every %u s", id, GN_API_KV_POLL_S);
    return code;
}

static int watch_with_command(const struct watcher *w, const char *space)
{
    struct gn_cli *cli = w->cli;
    if (gn_cli_value(cli, "after") || gn_cli_value(cli, "mark"))
        return gn_cli_fail(GN_EXIT_USAGE, "--exec cannot be combined with --after or --mark");
    if (!w->is_replica)
        return gn_cli_fail(GN_EXIT_USAGE, "--exec requires a replicated space that this node has joined");
    if (!gn_cli_value(cli, "space") && cli->args_len > 0 && *cli->args[0])
        return gn_cli_kv_refuse_unknown_space(cli->args[0]);
    const int code = gn_cli_require_command(cli, "exec");
    return code ? code : gn_cli_kv_exec(cli, space, cli->args_len ? cli->args[0] : "");
}

static int cmd_kv_watch(struct gn_cli *cli)
{
    struct watcher w = {.cli = cli};
    const char *after = gn_cli_value(cli, "after");
    if (after && (strspn(after, "0123456789") != strlen(after) || !*after))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid --after '%.40s': expected a cursor number, or 0 to start from the beginning",
                           after);
    int code = gn_cli_kv_split_prefix(cli);
    if (!code)
        code = kv_target(cli, &w.space, NULL);
    if (code)
        return code;
    const char *space = strrchr(w.space.text, '/') + 1;
    code = classify_space(&w, space);
    if (code)
        return code;
    if (gn_cli_value(cli, "exec"))
        return watch_with_command(&w, space);
    w.reader = *cli;
    w.reader.client = NULL;
    w.reader.allow_not_found = w.reader.listening = w.reader.outlives_node = true;
    code = gn_kv_watch_run(&(struct gn_kv_watch){
        .cli = cli, .space = &w.space, .has_history = w.is_replica, .print = print_watch_event, .data = &w});
    gn_rpc_client_free(w.reader.client);
    return code;
}

static const struct gn_cli_option kv_watch_options[] = {
    {"space", 0, "SPACE", "watch this space or node instead of the default space, or the own keys for 'own'"},
    {"exec", 0, "COMMAND", "instead of printing changes, run this shell command with all keys on its stdin"},
    {"after", 0, "CURSOR", "resume after this cursor; 0 prints all existing keys first"},
    {"no-renewals", 0, NULL, "omit the renewals of held keys, which change only the expiry time"},
    {"mark", 0, NULL, "print a cursor and 'caught up' when all earlier changes have been printed"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_watch = {
    .name = "kv watch",
    .args = "[PREFIX]",
    .summary = "print changes to keys as they happen, or run a command",
    .help = "Prints one line for each change to a key that starts with PREFIX, until you press Ctrl-C.\n"
            "Each line starts with a cursor, which you can pass to --after to resume later. With --json, a\n"
            "line has the whole value, which is in the field value_base64 if it is not text. The watch of a\n"
            "replicated space continues after a restart of the node.\n\n"
            "The command of --exec receives all keys with PREFIX in the format of 'kv export'. It runs at the\n"
            "start and within 2 seconds of a change, never twice at once, and is repeated until it succeeds.\n"
            "While this node is cut off, the expired keys of other nodes stay in that list.\n\n"
            "If SPACE is another node, PREFIX must be one complete key. The command prints the current value,\n"
            "and then looks for changes every 5 seconds. The key must exist, or 'ghostnet peers' must list the node.",
    .options = kv_watch_options,
    .args_max = 1,
    .run = cmd_kv_watch,
};

/* ---- conflicts ---- */

static int cmd_kv_conflicts(struct gn_cli *cli)
{
    const int code = gn_cli_kv_split_prefix(cli);
    return code ? code : gn_cli_kv_conflicts(cli);
}

static const struct gn_cli_option kv_conflicts_options[] = {
    {"space", 0, "SPACE", "use this replicated space"},
    {"show", 0, NULL, "write the latest losing value of the key PREFIX to stdout, unchanged"},
    {"dismiss", 0, NULL, "discard the losing writes of the key PREFIX on this node"},
    {"dismiss-all", 0, NULL, "discard the losing writes of all keys that start with PREFIX on this node"},
    {"loser", 0, "VERSION", "with --show or --dismiss, select one of several losing writes"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_conflicts = {
    .name = "kv conflicts",
    .args = "[PREFIX]",
    .summary = "list writes that lost against a concurrent write",
    .help = "If two members write a key without having seen each other's write, the later write wins. This command\n"
            "lists the losing writes of the keys that start with PREFIX. They are kept for 30 days. You can write\n"
            "SPACE or SPACE/PREFIX instead of --space SPACE.\n\n"
            "The node that made a losing write lists it, and so does every node that received both writes.\n"
            "A node also lists the entries that it has dropped after a revocation, a rekey or a long absence.\n\n"
            "Listing a conflict or writing its key does not remove the conflict. Use --dismiss for that. The other\n"
            "members remove a dismissed conflict when this node next writes the key.",
    .options = kv_conflicts_options,
    .args_max = 1,
    .run = cmd_kv_conflicts,
};

/* ---- import and export ---- */

static int cmd_kv_import(struct gn_cli *cli)
{
    return gn_cli_kv_import(cli, cli->args_len ? cli->args[0] : "-", kv_target);
}

static const struct gn_cli_option kv_import_options[] = {
    {"space", 0, "SPACE", "write to this space instead of the default space; 'own' publishes the keys in the DHT"},
    {"ttl", 0, "T", "time until the keys expire, for keys that have no expiry time in the file"},
    {"wait", 0, "N", "wait until N nodes have stored each batch; exit with 5 if fewer do"},
    {"values", 0, "FORM", "read the JSON field \"value\" as base64 or plain; an ambiguous file for Consul needs this"},
    {"overwrite", 0, NULL, "let the lines of a backup or of unsent writes replace newer values"},
    {"literal", 0, NULL, "split each line at its first '=' or tab, and keep quotes, comments and spaces"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_import = {
    .name = "kv import",
    .args = "[FILE|-]",
    .summary = "store the keys of a KEY=VALUE, CSV or JSON file",
    .help = "Stores the keys in FILE, or in stdin if FILE is '-' or missing. Each line has one of these forms:\n\n"
            "  host = db1             # a comment\n"
            "  export GREETING=\"two\\nlines\"\n"
            "  {\"key\": \"port\", \"value\": \"5432\", \"ttl\": 3600}\n\n"
            "FILE can also be a spreadsheet with two columns, as tab-separated text or as CSV whose first row is\n"
            "key,value. It can also be the output of 'etcdctl get \"\" --prefix -w json' or 'consul kv export'.\n"
            "Keys with a lease of etcd or a session of Consul are skipped, unless you pass --ttl.\n\n"
            "The entire file is checked first, and nothing is stored if a line is invalid. The keys are then\n"
            "written in batches of up to 4,096. A line from 'kv export --backup' or 'kv space leave' is skipped\n"
            "if its key has a newer value, unless you pass --overwrite.\n\n"
            "Without --space, the keys go into this node's private default space. With --space own, any node of\n"
            "the network can read them, and they expire after 2 hours (see --ttl).",
    .options = kv_import_options,
    .args_max = 1,
    .run = cmd_kv_import,
};

static int cmd_kv_export(struct gn_cli *cli)
{
    const int code = gn_cli_value(cli, "backup") ? gn_cli_kv_split_space(cli, true) : gn_cli_kv_split_prefix(cli);
    return code ? code : gn_cli_kv_export(cli, cli->args_len ? cli->args[0] : "", kv_target);
}

static const struct gn_cli_option kv_export_options[] = {
    {"space", 0, "SPACE", "export this space instead of the default space, or this node's own keys for 'own'"},
    {"format", 0, "FORMAT", "jsonl for JSON Lines (the default), or env for KEY=VALUE lines"},
    {"backup", 0, "FILE", "read the space from this backup, or from stdin for '-'; no node is needed"},
    {"passphrase-file", 0, "FILE", "read the backup's passphrase from the first line of FILE instead of prompting"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_kv_export = {
    .name = "kv export",
    .args = "[PREFIX]",
    .summary = "print keys and values for 'kv import'",
    .help = "Prints the keys that start with PREFIX and their values, in sorted order. Only JSON Lines can hold\n"
            "binary values and expiry times. The output shows a replicated space at one moment.\n\n"
            "If 'ghostnet kv restore' cannot undo a deletion, pipe the output of --backup into 'ghostnet kv\n"
            "import --space SPACE'. That keeps newer values, unless you add --overwrite to the import.",
    .options = kv_export_options,
    .args_max = 1,
    .run = cmd_kv_export,
};
