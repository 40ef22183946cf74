/* cli/commands/common/names.c - resolves, assigns and lists the local names of peers and spaces. */
#include "cli/commands/common/names.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "node/names/names.h"
#include "rpc/api/kv.h"

#define REQUEST_TIMEOUT GN_SECONDS(15)
#define SHORT_ID_LEN 8U

static bool has_kind(const json_t *entry, const char *kind)
{
    return !kind || strcmp(gn_cli_text(entry, "kind"), kind) == 0;
}

/* Requests all names. Returns GN_EXIT_NOT_FOUND without an error if `name` cannot be among them. */
static int request_names(struct gn_cli *cli, json_t **response, struct gn_slice name)
{
    if (!gn_names_is_valid(name))
        return GN_EXIT_NOT_FOUND;
    return gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/names"}, REQUEST_TIMEOUT, NULL,
                          response);
}

static bool find_entry(char id[GN_ID_TEXT_LEN + 1], const json_t *list, struct gn_slice name, const char *kind)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        const char *text = gn_cli_text(entry, "name");
        if (strlen(text) != name.len || strncasecmp(text, (const char *)name.data, name.len) != 0 ||
            !has_kind(entry, kind))
            continue;
        (void)snprintf(id, GN_ID_TEXT_LEN + 1, "%s", gn_cli_text(entry, "id"));
        return true;
    }
    return false;
}

int gn_cli_find_name(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], struct gn_slice name, const char *kind)
{
    json_t *response = NULL;
    int code = request_names(cli, &response, name);
    if (!code && !find_entry(id, json_object_get(response, "names"), name, kind))
        code = GN_EXIT_NOT_FOUND;
    json_decref(response);
    return code;
}

bool gn_cli_is_default_space(const char *text)
{
    return strcmp(text, GN_API_DEFAULT_SPACE) == 0;
}

int gn_cli_find_default_space(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1])
{
    json_auto_t *response = NULL;
    const int code = gn_cli_requestf(cli, &response, REQUEST_TIMEOUT, "GET", "/v1/spaces");
    const json_t *spaces = json_object_get(response, "spaces");
    for (size_t i = 0; i < json_array_size(spaces); i++) {
        if (!json_is_true(json_object_get(json_array_get(spaces, i), "default")))
            continue;
        (void)snprintf(id, GN_ID_TEXT_LEN + 1, "%s", gn_cli_text(json_array_get(spaces, i), "id"));
        return GN_EXIT_DONE;
    }
    return code ? code : gn_cli_fail(GN_EXIT_NOT_FOUND, "nothing has been written to this node's default space yet");
}

int gn_cli_find_named_ids(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], size_t *count, struct gn_slice prefix,
                          const char *kind)
{
    json_t *response = NULL, *entry = NULL;
    size_t i = 0;
    const int code = request_names(cli, &response, prefix);
    *count = 0;
    json_array_foreach(json_object_get(response, "names"), i, entry)
    {
        if (!has_kind(entry, kind) || strncmp(gn_cli_text(entry, "id"), (const char *)prefix.data, prefix.len) != 0)
            continue;
        (void)snprintf(id, GN_ID_TEXT_LEN + 1, "%s", gn_cli_text(entry, "id"));
        (*count)++;
    }
    json_decref(response);
    return code == GN_EXIT_NOT_FOUND ? GN_EXIT_DONE : code;
}

/* Returns the name of `id` in the JSON array `list`, or `id` itself. */
static const char *name_or_id(const json_t *list, const char *id)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(gn_cli_text(json_array_get(list, i), "id"), id) == 0)
            return gn_cli_text(json_array_get(list, i), "name");
    return id;
}

int gn_cli_find_prefix(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1], struct gn_slice prefix)
{
    json_t *response = NULL;
    if (gn_slice_eq(prefix, gn_slice_str(GN_API_DEFAULT_SPACE))) {
        (void)snprintf(id, GN_ID_TEXT_LEN + 1, GN_API_DEFAULT_SPACE);
        return GN_EXIT_DONE;
    }
    int code = request_names(cli, &response, prefix);
    const json_t *names = json_object_get(response, "names");
    if (!code && !find_entry(id, names, prefix, NULL))
        code = !find_entry(id, json_object_get(response, "former"), prefix, NULL)
                   ? GN_EXIT_NOT_FOUND
                   : gn_cli_fail(GN_EXIT_USAGE,
                                 "'%.*s' is the former name of the space %s. Use the space's current name or id, or "
                                 "pass --space " GN_API_DEFAULT_SPACE " if you mean a key of this node's default space",
                                 (int)prefix.len, (const char *)prefix.data, name_or_id(names, id));
    json_decref(response);
    return code;
}

int gn_cli_set_name(struct gn_cli *cli, const char *name, const char *id, const char *kind)
{
    struct gn_rpc_target target;
    char body[128];
    json_t *response = NULL;
    if (!gn_names_is_valid(gn_slice_str(name)))
        return gn_cli_fail(GN_EXIT_USAGE,
                           "invalid name '%.60s': expected " GN_NAMES_SYNTAX ". The name 'own' is reserved", name);
    gn_rpc_target_init(&target, "/v1/names/");
    gn_rpc_target_segment(&target, gn_slice_str(name));
    (void)snprintf(body, sizeof body, "{\"kind\":\"%s\",\"id\":\"%s\"}", kind, id);
    struct gn_rpc_request request = {.method = "PUT", .target = target.text, .body = gn_slice_str(body)};
    const int code = gn_cli_request(cli, &request, REQUEST_TIMEOUT, NULL, &response);
    if (!code)
        gn_cli_print_result(cli, response, "%s is now the name of the %s %s", name, kind, id);
    json_decref(response);
    return code;
}

int gn_cli_remove_name(struct gn_cli *cli, const char *name, const char *kind)
{
    char id[GN_ID_TEXT_LEN + 1];
    const int code = gn_cli_find_name(cli, id, gn_slice_str(name), kind);
    if (code)
        return code == GN_EXIT_NOT_FOUND ? gn_cli_fail(code, "no %s has the name '%.60s'", kind, name) : code;
    return gn_cli_delete(cli, "/v1/names/", name);
}

int gn_cli_list_names(struct gn_cli *cli, const char *kind)
{
    json_t *response = NULL, *entry = NULL;
    size_t i = 0;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/names"},
                                    REQUEST_TIMEOUT, NULL, &response);
    json_array_foreach(json_object_get(response, "names"), i, entry)
    {
        if (has_kind(entry, kind) && cli->json)
            gn_cli_print_json(entry);
        else if (has_kind(entry, kind))
            (void)printf("%s  %s\n", gn_cli_text(entry, "id"), gn_cli_text(entry, "name"));
    }
    json_decref(response);
    return code;
}

const char *gn_cli_space_name(const json_t *space)
{
    const char *name = gn_cli_text(space, "name");
    return !*name && json_is_true(json_object_get(space, "default")) ? GN_API_DEFAULT_SPACE : name;
}

/* Returns NULL if the command uses no node, or if the token may not read the names. */
static const json_t *local_names(struct gn_cli *cli)
{
    if (!cli->names && cli->client) {
        cli->is_optional = true;
        (void)gn_cli_requestf(cli, &cli->names, REQUEST_TIMEOUT, "GET", "/v1/names");
        cli->is_optional = false;
    }
    return json_object_get(cli->names, "names");
}

struct gn_cli_label gn_cli_label(struct gn_cli *cli, FILE *out, const char *id, const char *name)
{
    struct gn_cli_label label;
    char other[GN_ID_TEXT_LEN + 1];
    const bool is_brief = gn_cli_is_brief(cli, out);
    const char *shown = !is_brief ? id : name ? name : name_or_id(local_names(cli), id);
    const bool lacks_name = is_brief && (shown == id || !*shown);
    gn_cli_sanitize(label.text, sizeof label.text, lacks_name ? id : shown);
    /* Commands prefer a name to a short id, and the author of a ticket chooses the name of its space. */
    if (lacks_name && !find_entry(other, local_names(cli), gn_slice_of(id, strnlen(id, SHORT_ID_LEN)), NULL))
        label.text[SHORT_ID_LEN] = '\0';
    return label;
}

bool gn_cli_any_named(const json_t *items)
{
    for (size_t i = 0; i < json_array_size(items); i++)
        if (*gn_cli_space_name(json_array_get(items, i)))
            return true;
    return false;
}
