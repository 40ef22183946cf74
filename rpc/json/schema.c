/* rpc/json/schema.c - generates JSON Schema from field tables. */
#include "rpc/json/schema.h"

#include "rpc/json/json.h"

/* Returns `schema` itself if `name` is NULL. Otherwise moves `schema` into `named` and returns a reference to it. */
static json_t *register_schema(json_t *named, const char *name, json_t *schema)
{
    if (!name)
        return schema;
    if (json_object_set_new(named, name, schema) != 0)
        return NULL;
    return json_pack("{s:s+}", "$ref", "#/components/schemas/", name);
}

static json_t *choices_schema(const char *choices)
{
    json_t *names = json_array();
    for (uint64_t i = 0; gn_json_choice(choices, i).len > 0; i++) {
        if (!gn_json_append(names, gn_json_bytes(gn_json_choice(choices, i)))) {
            json_decref(names);
            return NULL;
        }
    }
    return json_pack("{s:s, s:o}", "type", "string", "enum", names);
}

static json_t *value_schema(json_t *named, const struct gn_json_field *f)
{
    const char *type = "string";
    if (f->choices)
        return register_schema(named, f->schema, choices_schema(f->choices));
    if (f->type == GN_TYPE_OBJECT)
        return f->table ? gn_schema_of_table(named, f->table()) : json_object();
    if (f->type == GN_TYPE_ID && !f->zero_word)
        return json_pack("{s:s, s:s}", "type", type, "pattern", "^[a-z2-7]{52}$");
    if (f->type == GN_TYPE_BOOL)
        type = f->place == GN_PLACE_QUERY ? "integer" : "boolean";
    if (f->type == GN_TYPE_UINT || f->type == GN_TYPE_INT)
        type = f->ms ? "number" : "integer";
    return json_pack("{s:s}", "type", type);
}

json_t *gn_schema_of_field(json_t *named, const struct gn_json_field *field)
{
    json_t *schema = value_schema(named, field);
    if (field->list)
        return json_pack("{s:s, s:o}", "type", "array", "items", schema);
    return field->null == GN_NULL_NEVER ? schema : json_pack("{s:[o, {s:s}]}", "anyOf", schema, "type", "null");
}

json_t *gn_schema_of_table(json_t *named, const struct gn_json_table *table)
{
    struct gn_json properties;
    json_t *required = json_array();
    gn_json_begin(&properties);
    for (size_t i = 0; i < table->len; i++) {
        const struct gn_json_field *f = &table->fields[i];
        if (f->place != GN_PLACE_JSON)
            continue;
        gn_json_set(&properties, f->name, gn_schema_of_field(named, f));
        if (!f->optional)
            properties.bad |= !gn_json_append(required, json_string(f->name));
    }
    return register_schema(
        named, table->schema,
        json_pack("{s:s, s:o, s:o}", "type", "object", "properties", gn_json_end(&properties), "required", required));
}
