/* cli/commands/kv_file.c - parses and prints KEY=VALUE lines and JSON Lines. */
#include "cli/commands/kv_file.h"

#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/utf8.h"

/* The escape sequences inside double quotes. A backslash followed by ESCAPES[i] is decoded to ESCAPED[i]. */
#define ESCAPES "nrt\"\\$`"
#define ESCAPED "\n\r\t\"\\$`"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define NO_BREAK_SPACE "\xc2\xa0"

static enum gn_err reject(struct gn_kv_file *f, const char *problem)
{
    (void)snprintf(f->problem, sizeof f->problem, "%s", problem);
    return GN_E_MALFORMED;
}

static bool is_one_of(uint8_t c, const char *set)
{
    return c != 0 && strchr(set, c) != NULL;
}

static bool has_prefix(const uint8_t *at, const uint8_t *end, const char *prefix)
{
    return (size_t)(end - at) >= strlen(prefix) && memcmp(at, prefix, strlen(prefix)) == 0;
}

static uint8_t *skip_spaces(uint8_t *at, const uint8_t *end)
{
    while (at < end && (*at == ' ' || *at == '\t' || has_prefix(at, end, NO_BREAK_SPACE)))
        at += *at < 0x80U ? 1 : 2;
    return at;
}

/* Returns the text from `start` up to `end`, without trailing spaces. */
static struct gn_slice trim_end(const uint8_t *start, const uint8_t *end)
{
    while (end > start &&
           (end[-1] == ' ' || end[-1] == '\t' || (end - start > 1 && has_prefix(end - 2, end, NO_BREAK_SPACE))))
        end -= end[-1] < 0x80U ? 1 : 2;
    return gn_slice_of(start, (size_t)(end - start));
}

static uint8_t *line_end(const struct gn_kv_file *f)
{
    uint8_t *end = memchr(f->at, '\n', (size_t)(f->end - f->at));
    return end ? end : f->end;
}

static void next_line(struct gn_kv_file *f)
{
    f->at = line_end(f);
    f->at += f->at < f->end;
    f->lines++;
}

/* ---- Parsing KEY=VALUE ---- */

/* Decodes the quoted text at f->at, which may span several lines, and moves past the closing quote. */
static enum gn_err parse_quoted(struct gn_kv_file *f, struct gn_slice *out)
{
    const uint8_t quote = *f->at++;
    uint8_t *start = f->at, *to = start;
    while (f->at < f->end && *f->at != quote) {
        uint8_t c = *f->at++;
        f->lines += c == '\n';
        if (quote == '"' && c == '\\' && f->at < f->end && is_one_of(*f->at, ESCAPES))
            c = (uint8_t)ESCAPED[strcspn(ESCAPES, (const char[]){(char)*f->at++, '\0'})];
        *to++ = c;
    }
    if (f->at == f->end)
        return reject(f, "the closing quote is missing");
    f->at++;
    *out = gn_slice_of(start, (size_t)(to - start));
    return GN_OK;
}

/* Parses the key and moves past its separator, which is '=' or a tab. */
static enum gn_err parse_key(struct gn_kv_file *f, struct gn_slice *key)
{
    uint8_t *end = line_end(f), *start = f->at;
    if (has_prefix(start, end, "export") && start + 6 < end && is_one_of(start[6], " \t")) {
        uint8_t *rest = skip_spaces(start + 6, end);
        if (rest < end && *rest != '=' && memchr(rest, '=', (size_t)(end - rest)))
            f->at = start = rest;
    }
    if (is_one_of(*start, "\"'")) {
        if (parse_quoted(f, key))
            return GN_E_MALFORMED;
        end = line_end(f);
    } else {
        while (f->at < end && *f->at != '=' && *f->at != '\t')
            f->at++;
        *key = trim_end(start, f->at);
    }
    uint8_t *sign = skip_spaces(f->at, end);
    if (sign < end && *sign == '=')
        f->at = sign + 1;
    else if (f->at < end && *f->at == '\t')
        f->at++;
    else
        return reject(f, *start == '[' || *start == '{' ? "expected KEY=VALUE, or one complete JSON object per line. "
                                                          "Sections and JSON arrays are not supported"
                                                        : "expected KEY=VALUE");
    return GN_OK;
}

static enum gn_err parse_pair(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    if (parse_key(f, &out->key))
        return GN_E_MALFORMED;
    uint8_t *end = line_end(f), *start = skip_spaces(f->at, end);
    if (start < end && is_one_of(*start, "\"'")) {
        f->at = start;
        if (parse_quoted(f, &out->value))
            return GN_E_MALFORMED;
        f->at = skip_spaces(f->at, f->end);
        return f->at == f->end || is_one_of(*f->at, "\n#")
                   ? GN_OK
                   : reject(f, "unexpected text after the closing quote. Put the entire value in quotes");
    }
    for (f->at = start; f->at < end; f->at++) {
        if (*f->at != '#' || !is_one_of(f->at[-1], " \t"))
            continue;
        if (f->at + 1 == end || is_one_of(f->at[1], " \t"))
            break;
        out->keeps_hash |= f->at > start;
    }
    out->value = trim_end(start, f->at);
    return GN_OK;
}

/* ---- Parsing JSON Lines ---- */

static struct gn_slice string_of(const json_t *value)
{
    return gn_slice_of(json_string_value(value), json_string_length(value));
}

static enum gn_err check_fields(struct gn_kv_file *f, json_t *object)
{
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
        const char *name = json_object_iter_key(at);
        const json_t *value = json_object_iter_value(at);
        const bool is_string = !strcmp(name, "key") || !strcmp(name, "value") || !strcmp(name, "value_base64");
        const bool is_number = !strcmp(name, "ttl") || !strcmp(name, "expires") || !strcmp(name, "version");
        if (!is_string && !is_number)
            return reject(f, "unknown field: expected only \"key\", \"value\", \"value_base64\", \"ttl\", \"expires\" "
                             "and \"version\"");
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

/* Extracts the key and the value from the JSON `object`, and stores them in the input buffer in place of the current
 * line. They always fit, because a decoded JSON string is never longer than its source. */
static enum gn_err read_object(struct gn_kv_file *f, struct gn_kv_file_item *out, json_t *object)
{
    if (check_fields(f, object))
        return GN_E_MALFORMED;
    const struct gn_slice key = string_of(json_object_get(object, "key"));
    const struct gn_slice text = string_of(json_object_get(object, "value"));
    uint8_t *value = f->at + key.len;
    memcpy(f->at, key.data, key.len);
    out->key = gn_slice_of(f->at, key.len);
    out->value = gn_slice_of(value, text.len);
    out->ttl_s = (uint64_t)json_integer_value(json_object_get(object, "ttl"));
    out->expires = (gn_wall_s)json_integer_value(json_object_get(object, "expires"));
    if (text.data)
        memcpy(value, text.data, text.len);
    else if (gn_base64_decode(value, &out->value.len, string_of(json_object_get(object, "value_base64"))))
        return reject(f, "invalid field \"value_base64\": expected standard base64 with padding");
    return GN_OK;
}

static enum gn_err parse_object(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    json_error_t error;
    uint8_t *end = line_end(f);
    json_t *object =
        json_loadb((const char *)f->at, (size_t)(end - f->at), JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
    if (!object) {
        (void)snprintf(f->problem, sizeof f->problem, "invalid JSON at column %d: expected one object per line",
                       error.column);
        return GN_E_MALFORMED;
    }
    const enum gn_err err = read_object(f, out, object);
    json_decref(object);
    f->at = end;
    return err;
}

enum gn_err gn_kv_file_next(struct gn_kv_file *f, struct gn_kv_file_item *out)
{
    for (;; next_line(f)) {
        /* Concatenated files can have a byte order mark at the start of each original file. */
        if (has_prefix(f->at, f->end, BYTE_ORDER_MARK))
            f->at += strlen(BYTE_ORDER_MARK);
        f->at = skip_spaces(f->at, f->end);
        if (f->at == f->end)
            return GN_E_NOT_FOUND;
        if (!is_one_of(*f->at, "\n#;"))
            break;
    }
    *out = (struct gn_kv_file_item){.line = f->lines + 1U};
    if (memchr(f->at, '\0', (size_t)(line_end(f) - f->at)))
        return reject(f, "the line contains a NUL byte: expected text");
    const bool is_json = *f->at == '{' && has_prefix(skip_spaces(f->at + 1, f->end), f->end, "\"");
    if (is_json ? parse_object(f, out) : parse_pair(f, out))
        return GN_E_MALFORMED;
    next_line(f);
    if (out->key.len == 0)
        return reject(f, "the key is empty");
    return gn_utf8_is_text(out->key.data, out->key.len) ? GN_OK : reject(f, "invalid key: expected UTF-8 without NUL");
}

/* ---- Printing ---- */

bool gn_kv_file_is_text(struct gn_slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        const uint8_t c = bytes.data[i];
        const bool is_c1 = i > 0 && bytes.data[i - 1U] == 0xc2U && c < 0xa0U;
        if ((c < 0x20U && !is_one_of(c, "\n\r\t")) || c == 0x7fU || is_c1)
            return false;
    }
    return gn_utf8_is_text(bytes.data, bytes.len);
}

json_t *gn_kv_file_json(struct gn_slice key, struct gn_slice value)
{
    if (gn_kv_file_is_text(value))
        return json_pack("{s:s%,s:s%}", "key", key.data, key.len, "value", value.len ? (const char *)value.data : "",
                         value.len);
    char *text = malloc(GN_BASE64_SIZE(value.len));
    if (!text)
        return NULL;
    gn_base64_encode(text, value);
    json_t *object = json_pack("{s:s%,s:s}", "key", key.data, key.len, "value_base64", text);
    free(text);
    return object;
}

static void print_word(FILE *out, struct gn_slice word)
{
    bool quoted = false;
    for (size_t i = 0; i < word.len && !quoted; i++) {
        const uint8_t c = word.data[i], lower = c | 0x20U;
        quoted = !(lower >= 'a' && lower <= 'z') && !is_one_of(c, "0123456789_./:@,+-");
    }
    if (quoted)
        (void)fputc('"', out);
    for (size_t i = 0; i < word.len; i++) {
        if (is_one_of(word.data[i], ESCAPED))
            (void)fprintf(out, "\\%c", ESCAPES[strcspn(ESCAPED, (const char[]){(char)word.data[i], '\0'})]);
        else
            (void)fputc(word.data[i], out);
    }
    if (quoted)
        (void)fputc('"', out);
}

void gn_kv_file_print_pair(FILE *out, struct gn_slice key, struct gn_slice value)
{
    print_word(out, key);
    (void)fputc('=', out);
    print_word(out, value);
    (void)fputc('\n', out);
}
