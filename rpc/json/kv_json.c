/* rpc/json/kv_json.c - parses the JSON entries of a key file, one at a time. */
#include "rpc/json/kv_json.h"

#include <string.h>

#include "base/base64.h"
#include "base/name.h"
#include "base/utf8.h"
#include "rpc/json/json.h"
#include "rpc/json/load.h"

#define ENTRY_VALUES_MAX 64U /* An entry of any known form has fewer fields than this. */
#define FIELD_SHOWN 64U      /* The size of the buffer for a field's name in a message. */

static enum gn_err reject(struct gn_kv_file *f, const char *problem)
{
    (void)snprintf(f->problem, sizeof f->problem, "%s", problem);
    return GN_E_MALFORMED;
}

static enum gn_err reject_unknown_field(struct gn_kv_file *f, struct gn_slice name, const char *expected)
{
    char shown[FIELD_SHOWN];
    (void)snprintf(shown, sizeof shown, "%.*s", (int)(name.len < sizeof shown ? name.len : sizeof shown),
                   (const char *)name.data);
    gn_name_mask(shown, false);
    (void)snprintf(f->problem, sizeof f->problem, "unknown field \"%s\": expected %s", shown, expected);
    return GN_E_MALFORMED;
}

static struct gn_slice string_of(const json_t *value)
{
    return gn_slice_of(json_string_value(value), json_string_length(value));
}

/* ---- One entry ---- */

/* Decodes the string `field` to `to`, which points into the entry's own text. The result always fits, because a decoded
 * string is never longer than its source. A missing or null field gives an empty result. */
static enum gn_err decode_field(struct gn_slice *out, uint8_t *to, const json_t *field, bool is_base64)
{
    const struct gn_slice text = string_of(field);
    *out = gn_slice_of(to, text.len);
    if (!json_is_string(field))
        return !field || json_is_null(field) ? GN_OK : GN_E_MALFORMED;
    if (is_base64)
        return gn_base64_decode(to, &out->len, text);
    memcpy(to, text.data, text.len);
    return GN_OK;
}

static enum gn_err check_fields(struct gn_kv_file *f, json_t *object)
{
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
        const char *name = json_object_iter_key(at);
        const json_t *value = json_object_iter_value(at);
        const bool is_string = !strcmp(name, "key") || !strcmp(name, "value") || !strcmp(name, "value_base64");
        const bool is_number = !strcmp(name, "ttl") || !strcmp(name, "expires") || !strcmp(name, "version");
        const bool is_origin = !strcmp(name, "writer") || !strcmp(name, "writer_name") || !strcmp(name, "written_ms") ||
                               !strcmp(name, "node") || !strcmp(name, "host");
        if (is_origin)
            continue; /* `kv get --json` prints these fields, which describe the earlier write. */
        if (!strcmp(name, "saved") && !json_is_boolean(value))
            return reject(f, "invalid field \"saved\": expected true or false");
        if (!strcmp(name, "saved"))
            continue;
        if (!is_string && !is_number)
            return reject_unknown_field(f, gn_slice_str(name),
                                        "only \"key\", \"value\", \"value_base64\", \"ttl\", \"expires\", "
                                        "\"version\" and \"saved\"");
        if (is_string ? json_is_string(value) : json_is_integer(value) && json_integer_value(value) >= 0)
            continue;
        (void)snprintf(f->problem, sizeof f->problem, "invalid field \"%.20s\": expected %s", name,
                       is_string ? "a string in quotes" : "a non-negative integer");
        return GN_E_MALFORMED;
    }
    if (!json_object_get(object, "key") ||
        !json_object_get(object, "value") == !json_object_get(object, "value_base64"))
        return reject(f, "expected the field \"key\", and either \"value\" or \"value_base64\"");
    if (json_object_get(object, "ttl") && json_object_get(object, "expires"))
        return reject(f, "expected only one of \"ttl\" and \"expires\"");
    return GN_OK;
}

/* A word of four or eight letters is valid base64 too, but rarely decodes to text. */
static bool is_decoded_text(struct gn_slice decoded)
{
    for (size_t i = 0; i < decoded.len; i++)
        if (decoded.data[i] < ' ' && !strchr("\t\r\n", decoded.data[i]))
            return false;
    return decoded.len > 0 && gn_utf8_is_text(decoded.data, decoded.len);
}

/* Examines an entry of an array, which may be Consul's if it has only a key and a value. Overwrites `scratch`. */
static void weigh_entry_without_flags(struct gn_kv_file_evidence *evidence, uint8_t *scratch, const json_t *object)
{
    struct gn_slice decoded;
    const json_t *value = json_object_get(object, "value");
    if (!value || json_object_size(object) != 2U || decode_field(&decoded, scratch, value, true))
        evidence->has_plain = true;
    else if (is_decoded_text(decoded))
        evidence->has_encoded = true;
}

static enum gn_err read_own_entry(struct gn_kv_file *f, struct gn_kv_file_item *out, json_t *object)
{
    const json_t *encoded = json_object_get(object, "value_base64");
    if (json_is_true(json_object_get(object, "deleted")) || json_is_true(json_object_get(object, "conflict")) ||
        json_object_get(object, "key_base64")) {
        out->warning = "the line has a deletion, a conflict or a binary key from 'kv space leave', and is skipped";
        return GN_OK;
    }
    const json_t *sealed = json_object_get(object, "sealed_key");
    out->is_sealed = sealed != NULL;
    if (sealed && !f->accepts_sealed)
        return reject(f, "the line is encrypted. Use 'ghostnet kv import' with its sealed space");
    if (!sealed && check_fields(f, object))
        return GN_E_MALFORMED;
    if (decode_field(&out->key, f->at, sealed ? sealed : json_object_get(object, "key"), out->is_sealed))
        return reject(f, "invalid field \"sealed_key\": expected standard base64 with padding");
    out->version = (uint64_t)json_integer_value(json_object_get(object, "version"));
    out->is_saved = json_is_true(json_object_get(object, "saved"));
    out->ttl_s = (uint64_t)json_integer_value(json_object_get(object, "ttl"));
    out->expires = (gn_wall_s)json_integer_value(json_object_get(object, "expires"));
    if (f->document == GN_KV_FILE_ARRAY)
        weigh_entry_without_flags(&f->without_flags, f->at + out->key.len, object);
    if (decode_field(&out->value, f->at + out->key.len, encoded ? encoded : json_object_get(object, "value"),
                     encoded || f->values == GN_KV_VALUES_BASE64))
        return reject(f, encoded ? "invalid field \"value_base64\": expected standard base64 with padding"
                                 : "invalid field \"value\": expected standard base64 with padding");
    return GN_OK;
}

/* Returns true if `field` is present and not zero. etcd's HTTP gateway writes numbers as strings. */
static bool is_set(const json_t *field)
{
    return json_is_string(field) ? strcmp(json_string_value(field), "0") != 0 : json_number_value(field) != 0;
}

static enum gn_err read_etcd_entry(struct gn_kv_file *f, struct gn_kv_file_item *out, const json_t *object)
{
    if (decode_field(&out->key, f->at, json_object_get(object, "key"), true) ||
        decode_field(&out->value, f->at + out->key.len, json_object_get(object, "value"), true))
        return reject(f, "invalid entry of etcd: expected \"key\" and \"value\" in base64");
    out->is_leased = is_set(json_object_get(object, "lease"));
    if (!json_object_get(object, "value"))
        out->warning = "the entry has no value, so an empty value is stored. Do not export with --keys-only";
    return GN_OK;
}

/* `consul kv export` names its fields in lower case, and Consul's HTTP API capitalises them. */
static const json_t *consul_field(const json_t *object, const char *lower, const char *capitalised)
{
    const json_t *field = json_object_get(object, lower);
    return field ? field : json_object_get(object, capitalised);
}

static enum gn_err read_consul_entry(struct gn_kv_file *f, struct gn_kv_file_item *out, const json_t *object)
{
    const json_t *value = consul_field(object, "value", "Value");
    if (!(json_is_string(value) || json_is_null(value)) ||
        decode_field(&out->key, f->at, consul_field(object, "key", "Key"), false))
        return reject(f, "invalid entry of Consul: expected \"key\" as text, and \"value\" in base64");
    if (decode_field(&out->value, f->at + out->key.len, value, f->values != GN_KV_VALUES_PLAIN))
        return reject(f,
                      "invalid entry of Consul: expected \"value\" in base64. If the values are already decoded, use "
                      "'kv import --values plain'");
    const struct gn_slice text = string_of(value);
    if (is_decoded_text(out->value) || (text.len > 0 && text.data[text.len - 1U] == '='))
        f->with_flags.has_encoded = true;
    else if (text.len > 0)
        f->with_flags.has_plain = true;
    out->is_leased = json_string_length(consul_field(object, "session", "Session")) > 0;
    if (is_set(consul_field(object, "flags", "Flags")))
        out->warning = "the key has flags in Consul. The flags are not imported";
    return GN_OK;
}

static void advance(struct gn_kv_file *f, size_t len)
{
    for (; len > 0; len--)
        f->lines += *f->at++ == '\n';
}

enum gn_err gn_kv_json_entry(struct gn_kv_file *f, struct gn_kv_file_item *out, size_t len)
{
    json_error_t error;
    size_t values = 0;
    uint8_t *const start = f->at;
    if (len > GN_KV_JSON_ENTRY_MAX)
        return reject(f, "the JSON entry is too large: expected at most 8 MiB, with a value of at most 1 MiB");
    (void)gn_json_measure(gn_slice_of(start, len), &values);
    if (values > ENTRY_VALUES_MAX)
        return reject(f, "the JSON entry has more than 64 fields: expected one object for each key, such as "
                         "{\"key\": \"port\", \"value\": \"5432\"}");
    /* Only the entries of `kv export` have integers that must be exact. Consul's flags can exceed INT64_MAX. */
    const size_t flags = JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL;
    json_t *object = gn_json_load(&error, gn_slice_of(start, len));
    if (!object)
        object = json_loadb((const char *)start, len, flags, &error);
    if (!object && json_error_code(&error) == json_error_numeric_overflow)
        object = json_loadb((const char *)start, len, flags | JSON_DECODE_INT_AS_REAL, &error);
    if (!json_is_object(object)) {
        json_decref(object);
        if (!object && json_error_code(&error) == json_error_invalid_utf8)
            return reject(f, "the text is not UTF-8. Save the file as UTF-8");
        if (f->document)
            return reject(f, "invalid JSON: expected a complete object with a key and a value");
        (void)snprintf(f->problem, sizeof f->problem, "invalid JSON at column %d: expected one object per line",
                       error.column);
        return GN_E_MALFORMED;
    }
    advance(f, len); /* The lines are counted before the text is overwritten. */
    f->at = start;
    const enum gn_err err = f->document == GN_KV_FILE_ETCD           ? read_etcd_entry(f, out, object)
                            : consul_field(object, "flags", "Flags") ? read_consul_entry(f, out, object)
                                                                     : read_own_entry(f, out, object);
    json_decref(object);
    f->at = start + len;
    return err;
}

/* ---- Documents ---- */

static void skip_whitespace(struct gn_kv_file *f)
{
    while (f->at < f->end && (*f->at == ' ' || *f->at == '\t' || *f->at == '\n'))
        advance(f, 1);
}

/* Skips whitespace. Then moves past `token` and returns true if the text continues with it. */
static bool accept_token(struct gn_kv_file *f, const char *token)
{
    const size_t len = strlen(token);
    skip_whitespace(f);
    if ((size_t)(f->end - f->at) < len || memcmp(f->at, token, len) != 0)
        return false;
    f->at += len;
    return true;
}

/* Skips whitespace, and returns the length of the JSON value that follows. */
static size_t measure_value(struct gn_kv_file *f)
{
    size_t values = 0;
    skip_whitespace(f);
    return gn_json_measure(gn_slice_of(f->at, (size_t)(f->end - f->at)), &values);
}

bool gn_kv_json_is_document(const struct gn_kv_file *f)
{
    struct gn_kv_file probe = {.at = f->at, .end = f->end};
    if (accept_token(&probe, "["))
        return accept_token(&probe, "{") || accept_token(&probe, "]");
    return accept_token(&probe, "{") &&
           (accept_token(&probe, "\"header\"") || accept_token(&probe, "\"kvs\"") || accept_token(&probe, "\"count\""));
}

/* Returns the text at f->at up to the next quote, without an opening quote. */
static struct gn_slice field_name_at(struct gn_kv_file *f)
{
    size_t len = 0;
    (void)accept_token(f, "\"");
    while (len < (size_t)(f->end - f->at) && f->at[len] != '"' && f->at[len] != '\n')
        len++;
    return gn_slice_of(f->at, len);
}

/* Skips the fields of etcd's response. Returns GN_OK at the start of the array "kvs", and GN_E_NOT_FOUND at the end of
 * the response. */
static enum gn_err find_etcd_entries(struct gn_kv_file *f, bool is_first)
{
    for (; !accept_token(f, "}"); is_first = false) {
        if (!is_first && !accept_token(f, ","))
            return reject(f, "invalid JSON: expected ',' or '}'. The file may be truncated");
        if (accept_token(f, "\"kvs\""))
            return accept_token(f, ":") && accept_token(f, "[") ? GN_OK
                                                                : reject(f, "invalid field \"kvs\": expected an array");
        const bool is_more = accept_token(f, "\"more\""), is_count = !is_more && accept_token(f, "\"count\"");
        if (!is_more && !is_count && !accept_token(f, "\"header\""))
            return reject_unknown_field(f, field_name_at(f),
                                        "the output of 'etcdctl get -w json', with \"header\", \"kvs\", "
                                        "\"more\" and \"count\"");
        if (!accept_token(f, ":"))
            return reject(f, "invalid JSON: expected ':' after the name of a field");
        if (is_more && accept_token(f, "true"))
            return reject(f, "etcd has more keys than this file contains. Export the keys again without --limit");
        advance(f, measure_value(f));
    }
    return GN_E_NOT_FOUND;
}

/* Moves to the next entry of the document, or returns GN_E_NOT_FOUND after the end of the document. */
static enum gn_err find_entry(struct gn_kv_file *f)
{
    bool is_first = !f->document;
    enum gn_err err = GN_OK;
    if (is_first) {
        f->document = *f->at++ == '[' ? GN_KV_FILE_ARRAY : GN_KV_FILE_ETCD;
        err = f->document == GN_KV_FILE_ETCD ? find_etcd_entries(f, true) : GN_OK;
    }
    for (; !err && accept_token(f, "]"); is_first = true)
        err = f->document == GN_KV_FILE_ETCD ? find_etcd_entries(f, false) : GN_E_NOT_FOUND;
    if (!err && !is_first && !accept_token(f, ","))
        return reject(f, "invalid JSON: expected ',' or ']'. The file may be truncated");
    return err;
}

enum gn_err gn_kv_json_next(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    const enum gn_err err = find_entry(f);
    const size_t len = err ? 0 : measure_value(f);
    *out = (struct gn_kv_file_item){.line = f->lines + 1U, .entry = err ? 0 : ++f->entries};
    if (err == GN_E_NOT_FOUND) {
        f->document = GN_KV_FILE_NO_DOCUMENT;
        f->entries = 0;
    }
    return err ? err : gn_kv_json_entry(f, out, len);
}
