/* rpc/json/schema.c - reads the notation from left to right. */
#include "rpc/json/schema.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "rpc/json/json.h"

static json_t *read_type(const char **at);

static bool is_name_char(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '@' ||
           c == '-' || c == '.';
}

static void read_name(char out[GN_SCHEMA_NAME_MAX], const char **at)
{
    size_t len = 0;
    while (is_name_char(**at) && len + 1 < GN_SCHEMA_NAME_MAX)
        out[len++] = *(*at)++;
    out[len] = '\0';
    GN_CHECK(len > 0);
}

static bool take_char(const char **at, char c)
{
    if (**at != c)
        return false;
    (*at)++;
    return true;
}

bool gn_schema_member(json_t **type, char name[GN_SCHEMA_NAME_MAX], bool *required, const char **members)
{
    while (take_char(members, ' '))
        continue;
    if (**members == '\0' || **members == '}')
        return false;
    read_name(name, members);
    *required = !take_char(members, '?');
    bool colon = take_char(members, ':');
    GN_CHECK(colon);
    *type = read_type(members);
    return true;
}

static json_t *read_object(const char **at)
{
    struct gn_json j;
    char name[GN_SCHEMA_NAME_MAX];
    bool required = false;
    json_t *properties = json_object(), *names = json_array(), *type = NULL;
    gn_json_begin(&j);
    while (gn_schema_member(&type, name, &required, at)) {
        j.bad |= json_object_set_new(properties, name, type) != 0;
        if (required)
            j.bad |= !gn_json_append(names, json_string(name));
    }
    bool closed = take_char(at, '}');
    GN_CHECK(closed);
    gn_json_set(&j, "type", json_string("object"));
    gn_json_set(&j, "properties", properties);
    gn_json_set(&j, "required", names);
    return gn_json_end(&j);
}

static json_t *read_list(const char **at)
{
    json_t *items = read_type(at);
    bool closed = take_char(at, ']');
    GN_CHECK(closed);
    return json_pack("{s:s, s:o}", "type", "array", "items", items);
}

static json_t *read_choice(const char **at)
{
    json_t *names = json_array();
    char name[GN_SCHEMA_NAME_MAX];
    do {
        read_name(name, at);
        (void)gn_json_append(names, json_string(name)); /* out of memory: json_pack notices */
    } while (take_char(at, '|'));
    bool closed = take_char(at, ')');
    GN_CHECK(closed);
    return json_pack("{s:s, s:o}", "type", "string", "enum", names);
}

static json_t *schema_of_type_name(const char *name)
{
    static const char *const simple[][2] = {
        {"str", "string"}, {"int", "integer"}, {"num", "number"}, {"bool", "boolean"}, {"addr", "string"}};
    char ref[64];
    if (strcmp(name, "any") == 0)
        return json_object();
    if (strcmp(name, "id") == 0)
        return json_pack("{s:s, s:s}", "type", "string", "pattern", "^[a-z2-7]{52}$");
    for (size_t i = 0; i < GN_ARRAY_LEN(simple); i++)
        if (strcmp(name, simple[i][0]) == 0)
            return json_pack("{s:s}", "type", simple[i][1]);
    (void)snprintf(ref, sizeof ref, "#/components/schemas/%s", name);
    return json_pack("{s:s}", "$ref", ref);
}

static json_t *read_type(const char **at)
{
    char name[GN_SCHEMA_NAME_MAX];
    json_t *type;
    if (take_char(at, '{')) {
        type = read_object(at);
    } else if (take_char(at, '[')) {
        type = read_list(at);
    } else if (take_char(at, '(')) {
        type = read_choice(at);
    } else {
        read_name(name, at);
        type = schema_of_type_name(name);
    }
    return take_char(at, '?') ? json_pack("{s:[o, {s:s}]}", "anyOf", type, "type", "null") : type;
}

json_t *gn_schema_of(const char *type)
{
    json_t *schema = read_type(&type);
    GN_CHECK(*type == '\0');
    return schema;
}
