/* rpc/json/load.c - reads containers, plain strings and integers directly, and leaves all other input to jansson.
 *
 * jansson's lexer makes several calls for each byte, which would be a quarter of the work of an import.
 */
#include "rpc/json/load.h"

#include <string.h>

#define LOAD_DEPTH_MAX 4U
#define LOAD_NAME_MAX 32U
#define LOAD_DIGITS_MAX 18

struct json_input {
    const char *at, *end;
};

/* Skips whitespace, and then consumes `c` if it follows. */
static bool consume_char(struct json_input *in, char c)
{
    while (in->at < in->end && (*in->at == ' ' || *in->at == '\n' || *in->at == '\r' || *in->at == '\t'))
        in->at++;
    const bool found = in->at < in->end && *in->at == c;
    in->at += found;
    return found;
}

/* Consumes a string of printable ASCII without escapes, and returns its first character. Otherwise returns NULL. */
static const char *consume_plain_string(struct json_input *in, size_t *len)
{
    if (!consume_char(in, '"'))
        return NULL;
    const char *first = in->at, *at = first;
    while (at < in->end && *at >= ' ' && *at <= '~' && *at != '"' && *at != '\\')
        at++;
    const bool is_plain = at < in->end && *at == '"';
    in->at = is_plain ? at + 1 : first - 1;
    *len = (size_t)(at - first);
    return is_plain ? first : NULL;
}

/* Consumes a non-negative integer that is too short to overflow. Returns false if anything else follows. */
static bool consume_plain_integer(struct json_input *in, json_int_t *out)
{
    const char *at = in->at;
    for (*out = 0; at < in->end && at - in->at < LOAD_DIGITS_MAX && *at >= '0' && *at <= '9'; at++)
        *out = *out * 10 + (*at - '0');
    const bool has_leading_zero = at - in->at > 1 && *in->at == '0';
    const bool is_plain = at > in->at && at < in->end && (*at == ',' || *at == '}' || *at == ']') && !has_leading_zero;
    in->at = is_plain ? at : in->at;
    return is_plain;
}

/* Returns a scalar, or an empty container whose opening bracket has been consumed. Returns NULL after an error. */
static json_t *consume_token(struct json_input *in)
{
    json_error_t error;
    size_t len = 0;
    const char *text = consume_plain_string(in, &len);
    if (text)
        return json_stringn_nocheck(text, len);
    if (consume_char(in, '{'))
        return json_object();
    if (consume_char(in, '['))
        return json_array();
    json_int_t number = 0;
    if (consume_plain_integer(in, &number))
        return json_integer(number);
    json_t *value = json_loadb(in->at, (size_t)(in->end - in->at), JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, &error);
    in->at += value ? error.position : 0;
    return value;
}

/* Adds the next item or field to `parent`, which then owns the result. Returns NULL after an error. */
static json_t *consume_child(struct json_input *in, json_t *parent)
{
    char name[LOAD_NAME_MAX] = "";
    size_t len = 0;
    if (json_is_array(parent)) {
        json_t *item = consume_token(in);
        return json_array_append_new(parent, item) == 0 ? item : NULL;
    }
    const char *text = consume_plain_string(in, &len);
    if (!text || len >= sizeof name || !consume_char(in, ':'))
        return NULL;
    memcpy(name, text, len);
    const size_t fields = json_object_size(parent);
    json_t *value = consume_token(in);
    return json_object_set_new_nocheck(parent, name, value) == 0 && json_object_size(parent) > fields ? value : NULL;
}

/* Returns the quote that ends the string which starts at `quote`, or `end` if there is none. */
static const char *find_closing_quote(const char *quote, const char *end)
{
    const char *at = quote + 1;
    while (at < end && *at != '"')
        at += *at == '\\' && at + 1 < end ? 2 : 1;
    return at;
}

/* Moves the input to the last item of the array whose opening bracket has just been consumed. */
static void skip_to_last_item(struct json_input *in)
{
    size_t depth = 1;
    for (const char *at = in->at; at < in->end && depth > 0; at += at < in->end) {
        if (*at == '"')
            at = find_closing_quote(at, in->end);
        else if (*at == '[' || *at == '{')
            depth++;
        else if (*at == ']' || *at == '}')
            depth--;
        else if (*at == ',' && depth == 1)
            in->at = at + 1;
    }
}

/* Returns false if the input is invalid or exceeds the limits of this file. */
static bool fill_root(struct json_input *in, json_t *root, bool skips_items)
{
    json_t *parents[LOAD_DEPTH_MAX] = {root};
    bool is_first = true;
    for (size_t depth = 1; depth > 0;) {
        json_t *parent = parents[depth - 1U];
        if (consume_char(in, json_is_array(parent) ? ']' : '}')) {
            depth--;
            is_first = false;
            continue;
        }
        json_t *child = is_first || consume_char(in, ',') ? consume_child(in, parent) : NULL;
        is_first = json_is_array(child) || json_is_object(child);
        if (!child || (is_first && depth == LOAD_DEPTH_MAX))
            return false;
        if (skips_items && depth == 1 && json_is_array(child))
            skip_to_last_item(in);
        if (is_first)
            parents[depth++] = child;
    }
    return !consume_char(in, ',') && in->at == in->end;
}

static json_t *load_document(json_error_t *error, struct gn_slice text, bool skips_items)
{
    const char *start = text.len ? (const char *)text.data : "";
    struct json_input in = {start, start + text.len};
    json_t *root = consume_char(&in, '{') ? json_object() : NULL;
    if (root && fill_root(&in, root, skips_items))
        return root;
    json_decref(root);
    return json_loadb(start, text.len, JSON_REJECT_DUPLICATES, error);
}

json_t *gn_json_load(json_error_t *error, struct gn_slice text)
{
    return load_document(error, text, false);
}

json_t *gn_json_load_last_items(struct gn_slice text)
{
    return load_document(NULL, text, true);
}
