/* cli/commands/kv/kv_export.c - prints the keys and values of a space in a form that `kv import` reads. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "cli/commands/access/rekey.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/value.h"
#include "cli/commands/kv/kv_bulk.h"
#include "cli/commands/kv/kv_listing.h"
#include "cli/commands/kv/own_keys.h"
#include "cli/commands/kv/replicas.h"
#include "cli/commands/node/backup.h"
#include "rpc/api/kv.h"
#include "rpc/json/kv_file.h"

struct export
{
    struct gn_cli *cli;
    struct gn_rpc_target space;
    /* The API path that lists the keys. For a replicated space, the response also includes the values. */
    struct gn_rpc_target listing;
    bool is_own, as_pairs;
    size_t printed;
    bool is_incomplete, is_offline, is_damaged; /* The state of the replica when the first page was read. */
    char behind[80];
    int code; /* The exit code of the last key from a backup. */
};

static json_t *line_of(struct gn_slice key, struct gn_slice value, json_int_t expires)
{
    json_auto_t *line = gn_kv_file_json(key, value);
    return expires == 0 || json_object_set_new(line, "expires", json_integer(expires)) == 0 ? json_incref(line) : NULL;
}

/* The caller frees `*value`, also after an error. */
static enum gn_err decode_listed_value(uint8_t **value, size_t *len, const json_t *entry)
{
    const struct gn_slice text = gn_slice_str(gn_cli_text(entry, "value_base64"));
    *value = malloc(text.len + 1U);
    return *value ? gn_base64_decode(*value, len, text) : GN_E_NO_MEMORY;
}

json_t *gn_cli_kv_export_line(const json_t *entry)
{
    uint8_t *value = NULL;
    size_t len = 0;
    json_t *line = NULL;
    if (decode_listed_value(&value, &len, entry) == GN_OK)
        line = line_of(gn_slice_str(gn_cli_text(entry, "key")), gn_slice_of(value, len),
                       json_integer_value(json_object_get(entry, "expires")));
    free(value);
    return line;
}

/* `saved_version` is the version of a key in a backup, and 0 for a key of the running node. */
static int print_key_value(const struct export *ex, struct gn_slice key, struct gn_slice value, json_int_t expires,
                           json_int_t saved_version)
{
    char name[100], shown[100];
    if (ex->as_pairs && gn_kv_file_is_text(key) && gn_kv_file_is_text(value)) {
        gn_kv_file_print_pair(stdout, key, value);
        return GN_EXIT_DONE;
    }
    if (ex->as_pairs) {
        (void)snprintf(name, sizeof name, "%.*s", (int)key.len, (const char *)key.data);
        gn_cli_sanitize(shown, sizeof shown, name);
        return gn_cli_fail(GN_EXIT_FAILED,
                           "kv export: cannot write '%s' as KEY=VALUE, because it has binary data. The output is "
                           "incomplete. Use --format jsonl",
                           shown);
    }
    json_t *line = line_of(key, value, expires);
    bool failed = !line;
    if (!failed && saved_version != 0)
        failed = json_object_update_new(line, json_pack("{s:I,s:b}", "version", saved_version, "saved", true)) != 0;
    if (!failed)
        gn_cli_print_json(line);
    json_decref(line);
    return failed ? gn_cli_fail(GN_EXIT_FAILED, "kv export: out of memory") : GN_EXIT_DONE;
}

static int print_entry(const struct export *ex, const json_t *entry, struct gn_slice value)
{
    return print_key_value(ex, gn_slice_str(gn_cli_text(entry, "key")), value,
                           json_integer_value(json_object_get(entry, "expires")), 0);
}

static int export_listed_value(struct export *ex, const json_t *entry)
{
    uint8_t *value = NULL;
    size_t len = 0;
    const enum gn_err err = decode_listed_value(&value, &len, entry);
    const int code = err ? gn_cli_fail(GN_EXIT_FAILED, "kv export: cannot decode a value: %s", gn_err_text(err))
                         : print_entry(ex, entry, gn_slice_of(value, len));
    free(value);
    ex->printed++;
    return code;
}

/* Requests and prints the value of a key that this node has published in the DHT. Skips the key if it was deleted
 * after it was listed. */
static int export_own_key(struct export *ex, const json_t *entry)
{
    struct gn_rpc_target target = ex->space;
    struct gn_rpc_response response;
    gn_rpc_target_raw(&target, "/");
    gn_rpc_target_segment(&target, gn_slice_str(gn_cli_text(entry, "key")));
    ex->cli->allow_not_found = true;
    int code = gn_cli_request(ex->cli, &(struct gn_rpc_request){.method = "GET", .target = target.text},
                              GN_CLI_LOOKUP_TIMEOUT, &response, NULL);
    ex->cli->allow_not_found = false;
    if (code)
        return code == GN_EXIT_NOT_FOUND ? GN_EXIT_DONE : code;
    ex->printed++;
    return print_entry(ex, entry, response.body);
}

static int export_entry(void *data, json_t *entry, json_int_t)
{
    struct export *ex = data;
    const int code = (ex->is_own ? export_own_key : export_listed_value)(ex, entry);
    ex->cli->write_error = ferror(stdout) ? errno : 0;
    return !code && ex->cli->write_error ? GN_EXIT_FAILED : code;
}

static void note_replica_state(void *data, const json_t *page, bool is_first)
{
    struct export *ex = data;
    const bool is_damaged = json_is_true(json_object_get(page, "damaged"));
    ex->is_damaged |= is_damaged;
    if (*gn_cli_why_behind(page))
        (void)snprintf(ex->behind, sizeof ex->behind, "%s", gn_cli_why_behind(page));
    if (is_first || is_damaged) {
        gn_cli_rekey_warn_removed(page);
        ex->is_incomplete = json_is_true(json_object_get(page, "incomplete"));
        ex->is_offline = json_is_true(json_object_get(page, "offline"));
    }
}

static int report_export(const struct export *ex)
{
    if (ex->is_damaged && !ex->is_offline)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "kv export: this replica is incomplete, because it was damaged. The output has only %zu "
                           "key%s. Start an undamaged member, or accept the loss with 'ghostnet kv space offline'",
                           ex->printed, gn_cli_plural((double)ex->printed));
    if (*ex->behind)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "kv export: this replica is incomplete, because %s. The output has only %zu key%s. "
                           "Export on another member, or later",
                           ex->behind, ex->printed, gn_cli_plural((double)ex->printed));
    if (ex->is_incomplete && !ex->is_offline)
        return gn_cli_fail(GN_EXIT_FAILED,
                           "kv export: this replica is incomplete, because it has never synced. The output has only "
                           "%zu key%s. Wait for the others with 'ghostnet kv space wait'",
                           ex->printed, gn_cli_plural((double)ex->printed));
    if (ex->is_damaged)
        gn_cli_warn(
            "the log was damaged, so this space may have lost the writes just before a crash. See 'ghostnet doctor'");
    else if (ex->is_incomplete)
        gn_cli_warn("this replica is incomplete, because it has never synced. Keys may be missing");
    gn_cli_say(ex->cli, "%zu key%s exported", ex->printed, gn_cli_plural((double)ex->printed));
    return GN_EXIT_DONE;
}

static bool export_saved_key(void *data, struct gn_slice key, const struct gn_kv_entry *entry)
{
    struct export *ex = data;
    ex->code = print_key_value(ex, key, entry->value, (json_int_t)entry->expires, (json_int_t)entry->version);
    ex->printed++;
    ex->cli->write_error = ferror(stdout) ? errno : 0;
    return !ex->code && !ex->cli->write_error;
}

static bool is_selected_space(const struct gn_contents_space *s, const char *name)
{
    struct gn_id id;
    if (gn_cli_is_default_space(name))
        return s->is_default;
    return gn_id_parse(&id, name, strlen(name)) == GN_OK ? gn_id_eq(&s->id, &id) : strcasecmp(s->name, name) == 0;
}

static int export_saved_space(struct export *ex, const struct gn_contents *c, const char *name, const char *prefix)
{
    const struct gn_contents_space *space = NULL;
    for (const struct gn_contents_space *s = c->spaces; s < c->spaces + c->spaces_len; s++)
        if (!s->is_folder && is_selected_space(s, name))
            space = s;
    if (!space)
        return gn_cli_fail(GN_EXIT_NOT_FOUND,
                           "kv export: the backup has no space '%.52s'. 'ghostnet restore --check' lists its spaces. "
                           "For keys of the default space, pass --space " GN_API_DEFAULT_SPACE,
                           name);
    if (space->is_storage_only)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "kv export: the backup has a storage-only replica, which cannot decrypt the "
                           "space. Restore the backup, and join with a read ticket");
    const enum gn_err err = gn_contents_each_key(c, space, gn_slice_str(prefix), export_saved_key, ex);
    if (ex->code)
        return ex->code;
    if (ex->cli->write_error || gn_cli_end_line(ex->cli))
        return gn_cli_report_write_error(ex->cli);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "kv export: cannot read the space: %s. The output is incomplete",
                           gn_err_text(err));
    (void)snprintf(ex->behind, sizeof ex->behind, "%s", space->why_incomplete ? space->why_incomplete : "");
    return report_export(ex);
}

static int export_backup(struct export *ex, const char *file, const char *prefix)
{
    struct gn_contents contents;
    const char *given = gn_cli_value(ex->cli, "space"), *name = given ? given : GN_API_DEFAULT_SPACE;
    if (!*name || strcmp(name, "own") == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "with --backup, --space must be the name or id of a replicated space");
    if (ex->as_pairs)
        gn_cli_say(ex->cli, "KEY=VALUE lines have no versions, so importing them also replaces newer values");
    int code = gn_cli_backup_open(ex->cli, &contents, file);
    if (!code)
        code = export_saved_space(ex, &contents, name, prefix);
    gn_contents_close(&contents);
    return code;
}

int gn_cli_kv_export(struct gn_cli *cli, const char *prefix, gn_cli_kv_target_fn target_of)
{
    const char *format = gn_cli_value(cli, "format");
    struct export ex = {.cli = cli, .as_pairs = format && strcmp(format, "env") == 0};
    if (format && !ex.as_pairs && strcmp(format, "jsonl") != 0)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --format '%.40s': expected jsonl or env", format);
    if (gn_cli_value(cli, "backup"))
        return export_backup(&ex, gn_cli_value(cli, "backup"), prefix);
    if (gn_cli_value(cli, "passphrase-file"))
        return gn_cli_fail(GN_EXIT_USAGE, "--passphrase-file requires --backup");
    int code = target_of(cli, &ex.space, NULL);
    if (code)
        return code;
    const char *space = strrchr(ex.space.text, '/') + 1;
    ex.is_own = strcmp(space, "own") == 0;
    gn_rpc_target_init(&ex.listing, ex.is_own ? "/v1/kv/" : "/v1/spaces/");
    gn_rpc_target_raw(&ex.listing, space);
    gn_rpc_target_raw(&ex.listing, ex.is_own ? "" : "/entries");
    code = gn_kv_listing_read(&(struct gn_kv_listing){.cli = cli,
                                                      .target = &ex.listing,
                                                      .prefix = prefix,
                                                      .on_page = note_replica_state,
                                                      .on_entry = export_entry,
                                                      .data = &ex});
    if (cli->write_error || (!code && gn_cli_end_line(cli)))
        return gn_cli_report_write_error(cli);
    if (!code && ex.printed == 0)
        code = gn_cli_point_to_own_keys(cli, prefix);
    return code ? code : report_export(&ex);
}
