/* rpc/server/tokens.c - loads, changes and saves the list of limited API tokens. */
#include "rpc/server/tokens.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/os_file.h"
#include "base/os_owned.h"
#include "base/os_random.h"
#include "rpc/json/json.h"
#include "rpc/json/table.h"

/* The file has the oldest format that can hold its tokens. An earlier release therefore opens the file, unless that
 * release would ignore a restriction of a token. */
enum { FORMAT_PLAIN = 1, FORMAT_EXPIRING, FORMAT_WEB, FORMAT_METRICS };

/* Maximum size of the token file. It is enough for the longest topic names, even if every byte must be escaped in
 * JSON. */
#define FILE_MAX ((size_t)32 * 1024 * 1024)

#define STORED_FIELDS \
    GN_FIELD(name), GN_FIELD(hash), GN_FIELD(created), GN_FIELD(read_only), \
        GN_FIELD_VALUES("spaces", spaces, spaces_len, .max = GN_TOKEN_SCOPES_MAX), \
        GN_FIELD_VALUES("topics", topics, topics_len, .max = GN_TOKEN_SCOPES_MAX)
#define WEB_FIELDS \
    STORED_FIELDS, GN_FIELD(expires), GN_FIELD(files), \
        GN_FIELD_VALUES("origins", origins, origins_len, .max = GN_TOKEN_ORIGINS_MAX)

static GN_JSON_TABLE(token_json, struct gn_token, NULL, STORED_FIELDS);
static GN_JSON_TABLE(expiring_token_json, struct gn_token, NULL, STORED_FIELDS, GN_FIELD(expires));
static GN_JSON_TABLE(web_token_json, struct gn_token, NULL, WEB_FIELDS);
static GN_JSON_TABLE(metrics_token_json, struct gn_token, NULL, WEB_FIELDS, GN_FIELD(metrics));
static GN_JSON_TABLE(loaded_token_json, struct gn_token, NULL, WEB_FIELDS, GN_FIELD(metrics), GN_FIELD(shared));

static GN_JSON_TABLE(file_json, struct gn_tokens, NULL, GN_FIELD(format),
                     GN_FIELD_LIST("tokens", items, len, token_json, .max = GN_TOKENS_MAX));
static GN_JSON_TABLE(expiring_file_json, struct gn_tokens, NULL, GN_FIELD(format),
                     GN_FIELD_LIST("tokens", items, len, expiring_token_json, .max = GN_TOKENS_MAX));
static GN_JSON_TABLE(web_file_json, struct gn_tokens, NULL, GN_FIELD(format),
                     GN_FIELD_LIST("tokens", items, len, web_token_json, .max = GN_TOKENS_MAX));
static GN_JSON_TABLE(metrics_file_json, struct gn_tokens, NULL, GN_FIELD(format),
                     GN_FIELD_LIST("tokens", items, len, metrics_token_json, .max = GN_TOKENS_MAX));
static GN_JSON_TABLE(loaded_json, struct gn_tokens, NULL,
                     GN_FIELD_LIST("tokens", items, len, loaded_token_json, .max = GN_TOKENS_MAX + GN_TOKENS_MAX));

static const gn_json_table_fn formats[] = {[FORMAT_PLAIN] = file_json,
                                           [FORMAT_EXPIRING] = expiring_file_json,
                                           [FORMAT_WEB] = web_file_json,
                                           [FORMAT_METRICS] = metrics_file_json};

static unsigned oldest_format(const struct gn_token *items, size_t len)
{
    unsigned format = FORMAT_PLAIN;
    for (size_t i = 0; i < len; i++) {
        if (items[i].metrics)
            return FORMAT_METRICS;
        if (items[i].files || items[i].origins_len > 0)
            format = FORMAT_WEB;
        else if (items[i].expires && format == FORMAT_PLAIN)
            format = FORMAT_EXPIRING;
    }
    return format;
}

bool gn_tokens_is_name(const char *name)
{
    const size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return len >= 1 && len <= GN_TOKEN_NAME_MAX && !name[len] && !strchr("._-", name[0]);
}

bool gn_tokens_is_same(const struct gn_token *a, const struct gn_token *b)
{
    json_auto_t *first = gn_json_write(loaded_token_json, a), *second = gn_json_write(loaded_token_json, b);
    return json_equal(first, second);
}

bool gn_tokens_has_expired(const struct gn_token *token, gn_wall_s now)
{
    return token->expires != 0 && now >= token->expires;
}

void gn_tokens_fini(struct gn_tokens *tokens)
{
    gn_json_release(loaded_json, tokens);
    json_decref(tokens->doc);
    *tokens = (struct gn_tokens){.items = NULL};
}

enum gn_err gn_tokens_parse(struct gn_tokens *out, struct gn_slice text)
{
    char detail[GN_JSON_DETAIL_MAX] = "the field 'format' is missing or invalid";
    json_error_t syntax;
    *out = (struct gn_tokens){.doc = json_loadb((const char *)text.data, text.len, JSON_REJECT_DUPLICATES, &syntax)};
    if (!out->doc) /* Jansson's own message quotes the input, which could be a secret. */
        (void)snprintf(detail, sizeof detail, "invalid JSON at line %d, column %d", syntax.line, syntax.column);
    const json_int_t format = json_integer_value(json_object_get(out->doc, "format"));
    enum gn_err err = format > FORMAT_METRICS ? GN_E_VERSION : GN_E_INVALID;
    if (format >= FORMAT_PLAIN && format <= FORMAT_METRICS)
        err = gn_json_read(formats[format], out, detail, out->doc);
    if (err) {
        gn_tokens_fini(out);
        (void)snprintf(out->error, sizeof out->error, "%s", detail);
    }
    return err == GN_E_INVALID ? GN_E_CORRUPT : err;
}

enum gn_err gn_tokens_load(struct gn_tokens *out, const char *path)
{
    uint8_t *text = NULL;
    size_t len = 0;
    *out = (struct gn_tokens){.items = NULL};
    enum gn_err err = gn_os_file_read(gn_alloc_default(), &text, &len, path, FILE_MAX);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    err = gn_tokens_parse(out, gn_slice_of(text, len));
    gn_alloc_free(gn_alloc_default(), text);
    return err;
}

/* Fills `out` with a list that owns copies of `items`. */
static enum gn_err copy_tokens(struct gn_tokens *out, const struct gn_token *items, size_t len)
{
    char detail[GN_JSON_DETAIL_MAX];
    *out = (struct gn_tokens){.doc = gn_json_write(loaded_json, &(struct gn_tokens){.items = items, .len = len})};
    const enum gn_err err = out->doc ? gn_json_read(loaded_json, out, detail, out->doc) : GN_E_NO_MEMORY;
    if (err)
        gn_tokens_fini(out);
    return err;
}

/* Copies the tokens that are not shared to `out`, and returns their number. */
static size_t select_unshared(struct gn_token *out, const struct gn_tokens *tokens)
{
    size_t len = 0;
    for (size_t i = 0; i < tokens->len; i++)
        if (!tokens->items[i].shared)
            out[len++] = tokens->items[i];
    return len;
}

enum gn_err gn_tokens_merge(struct gn_tokens *out, const struct gn_tokens *own, const struct gn_tokens *shared)
{
    struct gn_token *items = calloc(own->len + shared->len + 1U, sizeof *items);
    if (!items)
        return GN_E_NO_MEMORY;
    size_t len = select_unshared(items, own);
    for (size_t i = 0; i < shared->len; i++) {
        items[len] = shared->items[i];
        items[len++].shared = true;
    }
    const enum gn_err err = copy_tokens(out, items, len);
    free(items);
    return err;
}

static enum gn_err save_tokens(const struct gn_token *items, size_t len, const char *path, bool is_fleet_list)
{
    char *text = NULL;
    size_t text_len = 0;
    const struct gn_tokens list = {.items = items, .len = len, .format = oldest_format(items, len)};
    json_t *doc = gn_json_write(formats[list.format], &list);
    enum gn_err err = len > GN_TOKENS_MAX ? GN_E_LIMIT : gn_json_print(&text, &text_len, doc);
    json_decref(doc);
    if (!err)
        err = gn_os_owned_write(path, text, text_len, is_fleet_list ? GN_OWNED_SETTINGS : GN_OWNED_SECRET);
    gn_json_free_text(text);
    return err;
}

/* Removes the token `removed`, adds the token `added`, and saves the list to `path`. Either token may be NULL.
 * `tokens` changes only if saving succeeds. */
static enum gn_err change_list(struct gn_tokens *tokens, const struct gn_token *removed, const struct gn_token *added,
                               const char *path)
{
    struct gn_token *items = calloc(tokens->len + 1U, sizeof *items);
    struct gn_tokens changed = {.items = NULL};
    size_t len = 0;
    if (!items)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < tokens->len; i++)
        if (&tokens->items[i] != removed && !(added && gn_tokens_has_expired(&tokens->items[i], added->created)))
            items[len++] = tokens->items[i];
    if (added)
        items[len++] = *added;
    enum gn_err err = len > GN_TOKENS_MAX + GN_TOKENS_MAX ? GN_E_LIMIT : copy_tokens(&changed, items, len);
    if (!err)
        err = save_tokens(items, select_unshared(items, &changed), path, tokens->is_fleet_list);
    changed.is_fleet_list = tokens->is_fleet_list;
    free(items);
    gn_tokens_fini(err ? &changed : tokens);
    if (!err)
        *tokens = changed;
    return err;
}

enum gn_err gn_tokens_add(struct gn_tokens *tokens, char text[GN_TOKEN_TEXT_MAX], struct gn_token *token,
                          const char *path)
{
    struct gn_id random;
    const struct gn_token *same = gn_tokens_by_name(tokens, gn_slice_str(token->name));
    if (same && !gn_tokens_has_expired(same, token->created))
        return GN_E_EXISTS;
    const enum gn_err err = gn_os_random_fill(random.b, sizeof random.b);
    if (err)
        return err;
    memcpy(text, GN_TOKEN_PREFIX, sizeof GN_TOKEN_PREFIX);
    gn_id_print(text + strlen(GN_TOKEN_PREFIX), &random);
    gn_hash_256(&token->hash, gn_slice_str(text));
    return change_list(tokens, NULL, token, path);
}

enum gn_err gn_tokens_configure(const char *path, const char *text, gn_wall_s now)
{
    struct gn_tokens tokens;
    struct gn_token token = {.name = GN_TOKENS_CONFIGURED, .created = now, .read_only = true};
    enum gn_err err = gn_tokens_load(&tokens, path);
    if (err)
        return err;
    const struct gn_token *old = gn_tokens_by_name(&tokens, gn_slice_str(token.name));
    gn_hash_256(&token.hash, gn_slice_str(text));
    if (old ? !gn_id_eq(&old->hash, &token.hash) : *text != '\0')
        err = change_list(&tokens, old, *text ? &token : NULL, path);
    gn_tokens_fini(&tokens);
    return err;
}

enum gn_err gn_tokens_remove(struct gn_tokens *tokens, const struct gn_token *token, const char *path)
{
    return change_list(tokens, token, NULL, path);
}

const struct gn_token *gn_tokens_by_name(const struct gn_tokens *tokens, struct gn_slice name)
{
    for (size_t i = 0; i < tokens->len; i++)
        if (gn_slice_eq(gn_slice_str(tokens->items[i].name), name))
            return &tokens->items[i];
    return NULL;
}

const struct gn_token *gn_tokens_by_hash(const struct gn_tokens *tokens, const struct gn_id *hash)
{
    for (size_t i = 0; i < tokens->len; i++) /* A request makes several lookups, so the first byte saves the call. */
        if (tokens->items[i].hash.b[0] == hash->b[0] && gn_id_eq(&tokens->items[i].hash, hash))
            return &tokens->items[i];
    return NULL;
}

void gn_tokens_secret(struct gn_auth_secret *out, const struct gn_token *token, const struct gn_auth_secret *node)
{
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 limited pass"),
                                      gn_slice_of(token->hash.b, sizeof token->hash.b)};
    out->token_hash = token->hash;
    gn_hash_pieces(out->pass_key.b, sizeof out->pass_key.b, node->pass_key.b, sizeof node->pass_key.b, pieces,
                   GN_ARRAY_LEN(pieces));
}

bool gn_tokens_reads_everything(const struct gn_token *token)
{
    return token->spaces_len == 0 && token->topics_len == 0 && !token->files && !token->metrics;
}

const char *gn_tokens_find_origin(const struct gn_token *token, struct gn_slice origin)
{
    for (size_t i = 0; i < token->origins_len; i++)
        if (gn_slice_eq(gn_slice_str(token->origins[i]), origin))
            return token->origins[i];
    return NULL;
}

bool gn_tokens_allows_space(const struct gn_token *token, const struct gn_id *space, bool writes)
{
    for (size_t i = 0; i < token->spaces_len; i++)
        if (gn_id_eq(&token->spaces[i], space))
            return !writes || !token->read_only;
    return !writes && gn_tokens_reads_everything(token);
}
