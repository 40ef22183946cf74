/* rpc/routes/openapi.c - /openapi.json (OpenAPI 3.1), made from the table of routes. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "rpc/json/json.h"
#include "rpc/json/problem.h"
#include "rpc/json/schema.h"
#include "rpc/server/route.h"
#include "rpc/server/state.h"

static const char *const types[][2] = {
    {"Problem", "{type:str title?:str status:int detail?:str code:str}"},
    {"Node",
     "{id:id version:str network:str mode:(server|client) data_dir:str api_url:str? pid:int uptime_ms:int ready:bool"
     " listen:[addr] external:[addr] peers:int network_size:int connections:int records:int record_bytes:int"
     " files:int bytes_in:int bytes_out:int clock:{state:(right|wrong|unknown) ahead_s:num peers:int}"
     " reachability:Reachability relays:[Contact] tunnel:str?}"},
    {"Reachability", "(public|relayed|private|unproved|behind-nat|unknown)"},
    {"Contact", "{id:id address:addr}"},
    {"Nat", "{reachability:Reachability mapping:str external:[addr] relays:[Contact] tunnel:str?"
            " nat:(unknown|none|endpoint-independent|endpoint-dependent) carrier_nat:bool"
            " portmap:{state:(asking|mapped|carrier-nat|refused|no-service|not-needed|off) by:str? external:addr?"
            " reached:bool} neighbours:[Contact]"
            " relaying:{on:bool reservations:int circuits:int bytes:int exits:int}"
            " checks:[{name:str status:(ok|warn|fail|unknown) text:str advice:str?}]}"},
    {"Limits", "{limits:[{name:str value:int unit:str used:int? binds:bool scheduled:bool help:str}] idle_month:int?}"},
    {"Space",
     "{id:id role:(owner|writer|reader|keeper) public:bool sealed:bool entries:int mark:str members:int reached:int"
     " equal_ago_ms:num? trouble:str?}"},
    {"KvChanged", "{seq:int type:str at_ms:int data:{cursor:int key:str deleted:bool version:int expires:int writer:id"
                  " size:int value:str?}}"},
    {"Peer", "{id:id address:addr state:str rtt_ms:num? seen_ago_ms:num? known_ms:num? common_bits:int connected:bool"
             " bootstrap:bool in_table:bool path:(direct|relayed) path_ms:num? relay:Contact?}"},
    {"Reached", "{id:id address:addr path:(direct|relayed) relay:Contact? rtt_ms:num? took_ms:num why:str? advice:str?"
                " steps?:[ReachStep]}"},
    {"ReachStep", "{at_ms:num what:str text:str why:str? address:addr? relay:id?}"},
    {"Hop", "{seq?:int round:int at_ms:num id:id address:addr common_bits:int rtt_ms:num? outcome:str reason:str"
            " learned:int}"},
    {"Found", "{target:id nearest:[{id:id address:addr common_bits:int rtt_ms:num?}] providers:[{id:id address:addr}]"
              " value_found:bool depth:int asked:int answered:int timeouts:int took_ms:num hops?:[Hop]}"},
    {"KvWritten", "{version:int expires:int replicas:int}"},
    {"File", "{root:id name:str path:str? kind:(file|folder) state:str link:str? size:int have:int served:int"
             " kept:bool pinned:bool public:bool}"},
    {"Checked", "{files:int bytes:int damaged_files:int repairing:int transfers:[int] damaged:[{root:id path:str?}]}"},
    {"Kept", "{root:id name:str size:int}"},
    {"Transfer", "{id:int root:id name:str? path:str? state:(searching|fetching|verifying|done|failed|cancelled) "
                 "detail:str? size:int"
                 " have:int rate:int providers:int dropped:int error:Problem?}"},
    {"Sample", "{at:int bytes_in:int bytes_out:int lookups:int lookup_ms:num? rtt_ms:num? peers:int}"},
    {"Topic", "{name:str id:id subscribers:int neighbours:[{id:id address:addr rtt_ms:num? eager:bool}] known:int "
              "published:int delivered:int received:int duplicates:int missed:int}"},
    {"Event", "{seq:int type:str at_ms:int data:any}"},
};

/* {"MEDIA": {"schema": ...}} of "bytes", "text", "html", "file" (of any type), a type, or "bytes or TYPE". */
static json_t *content_of(const char *what)
{
    static const char both[] = "bytes or ";
    struct gn_json j;
    gn_json_begin(&j);
    if (strncmp(what, both, sizeof both - 1) == 0) {
        gn_json_set(&j, "application/octet-stream", json_object());
        what += sizeof both - 1;
    }
    if (strcmp(what, "bytes") == 0)
        gn_json_set(&j, "application/octet-stream", json_object());
    else if (strcmp(what, "text") == 0)
        gn_json_set(&j, "text/plain", json_pack("{s:{s:s}}", "schema", "type", "string"));
    else if (strcmp(what, "file") == 0)
        gn_json_set(&j, "*/*", json_object());
    else if (strcmp(what, "html") == 0)
        gn_json_set(&j, "text/html", json_pack("{s:{s:s}}", "schema", "type", "string"));
    else
        gn_json_set(&j, "application/json", json_pack("{s:o}", "schema", gn_schema_of(what)));
    return gn_json_end(&j);
}

static json_t *parameter_json(const char *in, const char *name, bool required, json_t *type)
{
    return json_pack("{s:s, s:s, s:b, s:o}", "in", in, "name", name, "required", (int)required, "schema", type);
}

/* Those of the path's {names}, of the query and of the request's fields. */
static json_t *parameters_of(const struct gn_rpc_route *r)
{
    json_t *list = json_array(), *type = NULL;
    char name[GN_SCHEMA_NAME_MAX];
    bool required = false, fine = true;
    for (const char *at = strchr(r->pattern, '{'); at; at = strchr(at + 1, '{')) {
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at + 1, "}"), at + 1);
        fine = gn_json_append(list, parameter_json("path", name, true, json_pack("{s:s}", "type", "string"))) && fine;
    }
    for (const char *at = r->query ? r->query : ""; gn_schema_member(&type, name, &required, &at);) {
        bool field = name[0] == '@';
        fine = gn_json_append(list, parameter_json(field ? "header" : "query", name + field, required, type)) && fine;
    }
    if (fine)
        return list;
    json_decref(list);
    return NULL;
}

static json_t *responses_of(const struct gn_rpc_route *r)
{
    struct gn_json all, good;
    char status[8];
    (void)snprintf(status, sizeof status, "%u", r->status);
    gn_json_begin(&good);
    gn_json_set(&good, "description", json_string(gn_http_reason(r->status)));
    json_t *content = r->answer ? content_of(r->answer) : json_object();
    if (r->line && r->status != 101)
        good.bad |= json_object_set_new(content, "application/x-ndjson",
                                        json_pack("{s:o}", "schema", gn_schema_of(r->line))) != 0;
    gn_json_set(&good, "content", content);
    gn_json_begin(&all);
    gn_json_set(&all, status, gn_json_end(&good));
    if (r->status == 101)
        gn_json_set(&all, "200",
                    json_pack("{s:s, s:{s:{s:o}}}", "description", "Without Upgrade: lines", "content",
                              "application/x-ndjson", "schema", gn_schema_of(r->line)));
    gn_json_set(&all, "default",
                json_pack("{s:s, s:{s:{s:o}}}", "description", "What went wrong", "content", GN_PROBLEM_TYPE, "schema",
                          gn_schema_of("Problem")));
    return gn_json_end(&all);
}

static json_t *operation_of(const struct gn_rpc_route *r)
{
    struct gn_json j;
    gn_json_begin(&j);
    gn_json_set(&j, "summary", json_string(r->summary));
    gn_json_set(&j, "parameters", parameters_of(r));
    if (r->request)
        gn_json_set(&j, "requestBody", json_pack("{s:b, s:o}", "required", 1, "content", content_of(r->request)));
    gn_json_set(&j, "responses", responses_of(r));
    if (r->right == GN_RPC_RIGHT_NONE)
        gn_json_set(&j, "security", json_array());
    return gn_json_end(&j);
}

static json_t *paths_json(const struct gn_rpc_server *s)
{
    json_t *all = json_object();
    bool fine = true;
    for (size_t i = 0; i < s->routes_len; i++) {
        const struct gn_rpc_route *r = &s->routes[i];
        char method[8];
        const char *name = gn_http_method_name(r->method);
        size_t len = strlen(name);
        for (size_t c = 0; c <= len && c < sizeof method; c++)
            method[c] = (char)(name[c] >= 'A' && name[c] <= 'Z' ? name[c] + ('a' - 'A') : name[c]);
        if (!json_object_get(all, r->pattern))
            fine = json_object_set_new(all, r->pattern, json_object()) == 0 && fine;
        fine = json_object_set_new(json_object_get(all, r->pattern), method, operation_of(r)) == 0 && fine;
    }
    if (fine)
        return all;
    json_decref(all);
    return NULL;
}

void gn_rpc_route_openapi(struct gn_rpc_task *t, struct gn_slice body)
{
    struct gn_json j, schemas;
    (void)body;
    gn_json_begin(&schemas);
    for (size_t i = 0; i < GN_ARRAY_LEN(types); i++)
        gn_json_set(&schemas, types[i][0], gn_schema_of(types[i][1]));
    gn_json_begin(&j);
    gn_json_set(&j, "openapi", json_string("3.1.0"));
    gn_json_set(&j, "info",
                json_pack("{s:s, s:s, s:s}", "title", "ghostnet control API", "version", "1", "description",
                          "See docs/reference/api.md for what the words mean."));
    gn_json_set(&j, "paths", paths_json(t->server));
    gn_json_set(&j, "security", json_pack("[{s:[]}]", "token"));
    gn_json_set(&j, "components",
                json_pack("{s:o, s:{s:{s:s, s:s}}}", "schemas", gn_json_end(&schemas), "securitySchemes", "token",
                          "type", "http", "scheme", "bearer"));
    gn_rpc_task_json(t, 200, gn_json_end(&j), NULL, 0);
}
