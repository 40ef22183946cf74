/* rpc/routes/openapi.c - generates /openapi.json (OpenAPI 3.1) from the routes and their field tables.
 *
 * The parameter `named` is the object components/schemas, which collects every table that has a name.
 */
#include <stdio.h>
#include <string.h>

#include "rpc/json/problem.h"
#include "rpc/json/schema.h"
#include "rpc/routes/common.h"

#define NDJSON "application/x-ndjson"

static json_t *media_of(json_t *named, const struct gn_json_table *table)
{
    return json_pack("{s:o}", "schema", gn_schema_of_table(named, table));
}

/* Describes a body that has no field table. Generators map the format "binary" to their type for bytes. */
static json_t *raw_media_of(const char *type)
{
    if (strcmp(type, "application/json") == 0)
        return json_pack("{s:{s:s}}", "schema", "type", "object");
    return json_pack("{s:{s:s, s:s*}}", "schema", "type", "string", "format",
                     strncmp(type, "text/", 5) == 0 ? NULL : "binary");
}

static json_t *parameter_json(const char *in, const char *name, size_t name_len, json_t *schema)
{
    return json_pack("{s:s, s:s%, s:b, s:o}", "in", in, "name", name, name_len, "required", strcmp(in, "path") == 0,
                     "schema", schema);
}

static void set_parameters(struct gn_json *operation, json_t *named, const struct gn_rpc_route *r)
{
    json_t *list = json_array();
    for (const char *at = strchr(r->pattern, '{'); at; at = strchr(at + 1, '{'))
        operation->bad |= !gn_json_append(
            list, parameter_json("path", at + 1, strcspn(at + 1, "}"), json_pack("{s:s}", "type", "string")));
    for (size_t i = 0; r->request && i < r->request()->len; i++) {
        const struct gn_json_field *f = &r->request()->fields[i];
        const char *in = f->place == GN_PLACE_QUERY ? "query" : f->place == GN_PLACE_HEADER ? "header" : NULL;
        if (in)
            operation->bad |=
                !gn_json_append(list, parameter_json(in, f->name, strlen(f->name), gn_schema_of_field(named, f)));
    }
    gn_json_set(operation, "parameters", list);
}

static void set_request_body(struct gn_json *operation, json_t *named, const struct gn_rpc_route *r)
{
    const bool bytes = gn_rpc_request_has(r->request, GN_PLACE_BYTES),
               json = gn_rpc_request_has(r->request, GN_PLACE_JSON);
    struct gn_json content;
    if (!bytes && !json)
        return;
    gn_json_begin(&content);
    if (bytes)
        gn_json_set(&content, GN_RPC_BYTES, raw_media_of(GN_RPC_BYTES));
    if (json)
        gn_json_set(&content, "application/json", media_of(named, r->request()));
    gn_json_set(operation, "requestBody", json_pack("{s:b, s:o}", "required", 1, "content", gn_json_end(&content)));
}

/* Describes a line of a streamed response, which holds a progress report, the result or an error. */
static json_t *line_media_of(json_t *named, const struct gn_rpc_route *r)
{
    const struct gn_json_field fields[] = {
        GN_FIELD_COMPUTED(r->part_name, GN_TYPE_OBJECT, GN_OPTIONAL, .table = r->part),
        GN_FIELD_COMPUTED("result", GN_TYPE_OBJECT, GN_OPTIONAL, .table = r->response),
        GN_FIELD_COMPUTED("error", GN_TYPE_OBJECT, GN_OPTIONAL, .table = gn_rpc_problem_json),
    };
    return media_of(named, &(struct gn_json_table){.fields = fields, .len = GN_ARRAY_LEN(fields)});
}

static json_t *success_content(json_t *named, const struct gn_rpc_route *r)
{
    struct gn_json content;
    gn_json_begin(&content);
    if (r->response && r->response()->len > 0)
        gn_json_set(&content, "application/json", media_of(named, r->response()));
    else if (r->media)
        gn_json_set(&content, r->media, raw_media_of(r->media));
    if (r->part)
        gn_json_set(&content, NDJSON, line_media_of(named, r));
    else if (r->feed && r->status != 101)
        gn_json_set(&content, NDJSON, media_of(named, r->feed()));
    return gn_json_end(&content);
}

static json_t *response_json(const char *description, json_t *content)
{
    return json_pack("{s:s, s:o}", "description", description, "content", content);
}

static json_t *responses_of(json_t *named, const struct gn_rpc_route *r)
{
    const unsigned status = r->status ? r->status : 200;
    struct gn_json all;
    char name[12];
    (void)snprintf(name, sizeof name, "%u", status);
    gn_json_begin(&all);
    gn_json_set(&all, name, response_json(gn_http_reason(status), success_content(named, r)));
    if (status == 101 && r->feed)
        gn_json_set(&all, "200",
                    response_json("A stream of JSON lines, if the request has no Upgrade header",
                                  json_pack("{s:o}", NDJSON, media_of(named, r->feed()))));
    gn_json_set(&all, "default",
                response_json("An error, as an RFC 9457 problem document",
                              json_pack("{s:o}", GN_PROBLEM_TYPE, media_of(named, gn_rpc_problem_json()))));
    return gn_json_end(&all);
}

static json_t *operation_of(json_t *named, const char *tag, const struct gn_rpc_route *r)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "operationId", json_string(r->id));
    gn_json_set(&j, "tags", json_pack("[s]", tag));
    gn_json_set(&j, "summary", json_string(r->summary));
    set_parameters(&j, named, r);
    set_request_body(&j, named, r);
    gn_json_set(&j, "responses", responses_of(named, r));
    gn_json_set(&j, "x-permission", gn_json_bytes(gn_json_choice(GN_RPC_RIGHT_NAMES, r->right)));
    if (r->right == GN_RPC_RIGHT_NONE)
        gn_json_set(&j, "security", json_array());
    return gn_json_end(&j);
}

static void add_operation(struct gn_json *paths, json_t *named, const char *tag, const struct gn_rpc_route *r)
{
    char method[8] = "";
    const char *name = gn_http_method_name(r->method);
    for (size_t c = 0; name[c] && c + 1U < sizeof method; c++)
        method[c] = (char)(name[c] - 'A' + 'a');
    if (!json_object_get(paths->object, r->pattern))
        gn_json_set(paths, r->pattern, json_object());
    paths->bad |=
        json_object_set_new(json_object_get(paths->object, r->pattern), method, operation_of(named, tag, r)) != 0;
}

static json_t *paths_json(json_t *named)
{
    struct gn_json paths;
    gn_json_begin(&paths);
    for (const struct gn_rpc_subject *subject = gn_rpc_subjects; subject->routes; subject++)
        for (const struct gn_rpc_route *r = subject->routes; r->pattern; r++)
            add_operation(&paths, named, subject->tag, r);
    return gn_json_end(&paths);
}

static void begin_openapi(struct gn_rpc_task *t, void *request)
{
    struct gn_json j;
    json_t *named = json_object();
    (void)request;
    gn_json_begin(&j);
    gn_json_set(&j, "openapi", json_string("3.1.0"));
    gn_json_set(&j, "info",
                json_pack("{s:s, s:s, s:s}", "title", "ghostnet control API", "version", "1", "description",
                          "docs/reference/api.md gives the defaults, limits and rules of the fields."));
    gn_json_set(&j, "paths", paths_json(named));
    /* No operation refers to the schema of a topic's message, because the data of an event depends on its type. */
    json_decref(gn_schema_of_table(named, gn_rpc_message_json()));
    gn_json_set(&j, "security", json_pack("[{s:[]}]", "token"));
    gn_json_set(&j, "components",
                json_pack("{s:o, s:{s:{s:s, s:s}}}", "schemas", named, "securitySchemes", "token", "type", "http",
                          "scheme", "bearer"));
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}

const struct gn_rpc_route gn_rpc_openapi_routes[] = {
    {GN_HTTP_GET, "/openapi.json", "getOpenApi", "Get this OpenAPI description", .right = GN_RPC_RIGHT_NONE,
     .media = "application/json", .begin = begin_openapi},
    {.pattern = NULL},
};
