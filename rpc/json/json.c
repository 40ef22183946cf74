/* rpc/json/json.c - builds and prints JSON values. */
#include "rpc/json/json.h"

#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"

void gn_json_begin(struct gn_json *j)
{
    j->object = json_object();
    j->bad = j->object == NULL;
}

void gn_json_set(struct gn_json *j, const char *name, json_t *value)
{
    if (!value || json_object_set_new(j->object, name, value) != 0) /* jansson releases `value` even on failure. */
        j->bad = true;
}

json_t *gn_json_end(struct gn_json *j)
{
    json_t *object = j->object;
    j->object = NULL;
    if (!j->bad)
        return object;
    json_decref(object);
    return NULL;
}

json_t *gn_json_bytes(struct gn_slice text)
{
    static const uint8_t replacement[3] = {0xef, 0xbf, 0xbd};
    if (gn_utf8_is_text(text.data, text.len))
        return json_stringn(text.len ? (const char *)text.data : "", text.len);
    if (text.len > SIZE_MAX / 3)
        return NULL;
    uint8_t *clean = malloc(text.len * 3);
    if (!clean)
        return NULL;
    size_t len = 0;
    for (size_t i = 0; i < text.len;) {
        size_t n = text.data[i] ? gn_utf8_char_len(text.data + i, text.len - i) : 0;
        memcpy(clean + len, n ? text.data + i : replacement, n ? n : sizeof replacement);
        len += n ? n : sizeof replacement;
        i += n ? n : 1;
    }
    json_t *value = json_stringn((const char *)clean, len);
    free(clean);
    return value;
}

json_t *gn_json_text(const char *text)
{
    return text ? gn_json_bytes(gn_slice_str(text)) : json_null();
}

json_t *gn_json_u64(uint64_t n)
{
    return json_integer(n > INT64_MAX ? INT64_MAX : (json_int_t)n);
}

json_t *gn_json_id(const struct gn_id *id)
{
    char text[GN_ID_TEXT_LEN + 1];
    gn_id_print(text, id);
    return json_string(text);
}

json_t *gn_json_addr(const struct gn_addr *addr)
{
    char text[GN_ADDR_TEXT_MAX];
    if (addr->family == GN_ADDR_NONE)
        return json_null();
    gn_addr_print(text, addr);
    return json_string(text);
}

bool gn_json_append(json_t *array, json_t *value)
{
    return json_array_append_new(array, value) == 0; /* jansson releases `value` even on failure. */
}

enum gn_err gn_json_print(char **out, size_t *len, const json_t *value)
{
    *out = NULL;
    *len = 0;
    char *printed = value ? json_dumps(value, GN_JSON_PRINTED) : NULL;
    if (!printed)
        return GN_E_NO_MEMORY;
    const size_t need = strlen(printed);
    char *text = realloc(printed, need + 2);
    if (!text) {
        free(printed);
        return GN_E_NO_MEMORY;
    }
    text[need] = '\n';
    text[need + 1] = '\0';
    *out = text;
    *len = need + 1;
    return GN_OK;
}

void gn_json_free_text(char *text)
{
    free(text);
}

size_t gn_json_measure(struct gn_slice text, size_t *values)
{
    size_t depth = 0;
    bool in_string = false;
    *values = 1;
    for (size_t i = 0; i < text.len; i++) {
        const uint8_t c = text.data[i];
        if (in_string && c == '\\') {
            i++;
        } else if (in_string || c == '"') {
            in_string = in_string != (c == '"');
        } else if (c == '{' || c == '[') {
            depth++;
            ++*values;
        } else if (depth == 0 && (c == ',' || c == '}' || c == ']')) {
            return i;
        } else if (c == ',') {
            ++*values;
        } else if ((c == '}' || c == ']') && --depth == 0) {
            return i + 1U;
        }
    }
    return text.len;
}
