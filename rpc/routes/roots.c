/* rpc/routes/roots.c - routes for the directories that clients on TCP may use. Limited tokens may use none of them. */
#include "rpc/api/roots.h"

#include <string.h>

#include "rpc/routes/common.h"

static GN_JSON_TABLE(root_json, struct gn_api_root, NULL, GN_FIELD(path, .write = gn_rpc_path_write),
                     GN_FIELD(source, .choices = "settings|socket"), GN_FIELD(problem, GN_NULLABLE));
static GN_JSON_TABLE(roots_json, struct gn_api_roots, NULL, GN_FIELD_LIST("roots", items, len, root_json),
                     GN_FIELD(new_folders, GN_NULLABLE));
static GN_JSON_TABLE(directory_entry_json, struct gn_api_directory_entry, NULL, GN_FIELD(name),
                     GN_FIELD(kind, .choices = "file|directory"), GN_FIELD(size));
static GN_JSON_TABLE(directory_json, struct gn_api_directory, NULL,
                     GN_FIELD_LIST("entries", items, len, directory_entry_json), GN_FIELD(more));
static GN_JSON_TABLE(query_json, struct gn_slice, NULL,
                     GN_FIELD_SELF("path", GN_AS_QUERY, .max = GN_RPC_PATH_MAX - 1U));
static GN_JSON_TABLE(create_json, struct gn_rpc_path, NULL, GN_FIELD(path));

/* Copies the query parameter "path" to `out`. Responds with an error and returns false if it is missing or invalid. */
static bool read_query_path(struct gn_rpc_task *t, char out[GN_RPC_PATH_MAX], const struct gn_slice *path)
{
    if (path->len == 0 || path->data[0] != '/' || memchr(path->data, '\0', path->len)) {
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid parameter \"path\": expected an absolute path");
        return false;
    }
    memcpy(out, path->data, path->len);
    out[path->len] = '\0';
    return true;
}

static void begin_allow(struct gn_rpc_task *t, void *request)
{
    char buffer[GN_RPC_PATH_MAX];
    const char *path;
    if (gn_rpc_path_decode(t, &path, buffer, request, GN_RPC_PATH_SOCKET_ONLY))
        GN_RPC_CALL(t, root_add, path, gn_rpc_respond, NULL);
}

static void begin_disallow(struct gn_rpc_task *t, void *request)
{
    char path[GN_RPC_PATH_MAX];
    if (read_query_path(t, path, request) && gn_rpc_path_check(t, path, GN_RPC_PATH_SOCKET_ONLY))
        GN_RPC_CALL(t, root_remove, path, gn_rpc_respond, NULL);
}

static void begin_listing(struct gn_rpc_task *t, void *request)
{
    char path[GN_RPC_PATH_MAX];
    if (read_query_path(t, path, request))
        GN_RPC_CALL(t, directory_list, path, gn_rpc_respond, NULL);
}

static void begin_creation(struct gn_rpc_task *t, void *request)
{
    GN_RPC_CALL(t, directory_create, ((const struct gn_rpc_path *)request)->path, gn_rpc_respond, NULL);
}

const struct gn_rpc_route gn_rpc_roots_routes[] = {
    {GN_HTTP_GET, "/v1/roots", "listRoots", "List the directories whose paths are accepted over TCP",
     GN_RPC_PLAIN(roots, gn_json_none, roots_json)},
    {GN_HTTP_POST, "/v1/roots", "addRoot", "Accept the paths under a directory over TCP (Unix socket only)",
     .op = GN_RPC_OP(root_add), .request = gn_rpc_path_json, .response = roots_json, .begin = begin_allow},
    {GN_HTTP_DELETE, "/v1/roots", "removeRoot",
     "Stop accepting the paths under a directory over TCP (Unix socket only)", .op = GN_RPC_OP(root_remove),
     .request = query_json, .response = roots_json, .begin = begin_disallow},
    {GN_HTTP_GET, "/v1/directories", "listDirectory", "List a directory under an allowed root",
     .op = GN_RPC_OP(directory_list), .request = query_json, .response = directory_json, .begin = begin_listing},
    {GN_HTTP_POST, "/v1/directories", "createDirectory", "Create a directory under an allowed root",
     .op = GN_RPC_OP(directory_create), .request = create_json, .status = 204, .begin = begin_creation},
    {.pattern = NULL},
};
