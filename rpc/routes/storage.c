/* rpc/routes/storage.c - routes that pin, publish, evict and verify stored files. */
#include <inttypes.h>

#include "rpc/routes/common.h"

static GN_JSON_TABLE(pin_json, struct gn_api_pin, NULL, GN_FIELD(root, GN_AS_PATH),
                     GN_FIELD(pinned, GN_OPTIONAL, .default_number = true));

static GN_JSON_TABLE(set_public_json, struct gn_api_set_public, NULL, GN_FIELD(root, GN_AS_PATH),
                     GN_FIELD_AS("public", is_public, GN_OPTIONAL, .default_number = true));

static GN_JSON_TABLE(clean_json, struct gn_api_clean, NULL, GN_FIELD(keep, GN_OPTIONAL), GN_FIELD(dry_run, GN_OPTIONAL),
                     GN_FIELD(force, GN_OPTIONAL));

static GN_JSON_TABLE(cached_file_json, struct gn_api_file, "Kept", GN_FIELD(root), GN_FIELD(name), GN_FIELD(size));

static GN_JSON_TABLE(cleaned_json, struct gn_api_cleaned, NULL,
                     GN_FIELD_LIST("removed", removed.items, removed.len, cached_file_json),
                     GN_FIELD_LIST("only_here", only_here.items, only_here.len, cached_file_json), GN_FIELD(enough));

static GN_JSON_TABLE(check_json, struct gn_api_check_files, NULL, GN_FIELD(repair, GN_OPTIONAL));

static GN_JSON_TABLE(progress_json, struct gn_api_progress, NULL, GN_FIELD(name), GN_FIELD(done), GN_FIELD(total),
                     GN_FIELD(files));

static GN_JSON_TABLE(damaged_json, struct gn_api_damaged, NULL, GN_FIELD(root),
                     GN_FIELD(path, GN_NULLABLE, .write = gn_rpc_path_write));

static GN_JSON_TABLE(checked_json, struct gn_api_checked, "Checked", GN_FIELD(files), GN_FIELD(bytes),
                     GN_FIELD(damaged_files), GN_FIELD(repairing), GN_FIELD(unrepaired),
                     GN_FIELD_VALUES("transfers", transfers, repairing),
                     GN_FIELD_LIST("damaged", damaged, damaged_len, damaged_json));

static json_t *write_identity(const void *object)
{
    const struct gn_api_path_stat *st = object;
    return st->err ? json_null() : json_sprintf("%" PRIu64 ":%" PRIu64, st->device, st->inode);
}

static json_t *write_denied(const void *object)
{
    const struct gn_api_path_stat *st = object;
    return json_boolean(st->err == GN_E_PERMISSION);
}

static GN_JSON_TABLE(stat_json, struct gn_api_path_stat, NULL,
                     GN_FIELD_COMPUTED("identity", GN_TYPE_STRING, GN_NULLABLE, .write = write_identity),
                     GN_FIELD_COMPUTED("denied", GN_TYPE_BOOL, .write = write_denied), GN_FIELD(readable),
                     GN_FIELD(writable));

static void begin_stat(struct gn_rpc_task *t, void *request)
{
    char buffer[GN_RPC_PATH_MAX];
    const char *path;
    if (gn_rpc_path_decode(t, &path, buffer, request, GN_RPC_PATH_SOCKET_ONLY))
        GN_RPC_CALL(t, path_stat, path, gn_rpc_respond, NULL);
}

const struct gn_rpc_route gn_rpc_storage_routes[] = {
    {GN_HTTP_POST, "/v1/files/{root}/pin", "pinFile", "Pin a file so that it is never evicted, or unpin the file",
     GN_RPC_PLAIN(file_pin, pin_json, gn_rpc_file_json)},
    {GN_HTTP_POST, "/v1/files/{root}/public", "announceFile",
     "Start or stop announcing a file's content id. Any node of the network can fetch an announced file",
     GN_RPC_PLAIN(file_set_public, set_public_json, gn_rpc_file_json)},
    {GN_HTTP_POST, "/v1/storage/clean", "cleanStorage",
     "Delete the least recently used downloads that other nodes still provide",
     GN_RPC_PLAIN(files_clean, clean_json, cleaned_json)},
    {GN_HTTP_POST, "/v1/storage/check", "checkStorage", "Verify all files against their content ids",
     GN_RPC_PLAIN(files_check, check_json, checked_json), .part_name = "progress", .part = progress_json},
    {GN_HTTP_POST, "/v1/storage/reclaim", "reclaimStorage",
     "Free the room of the spaces' deleted and expired keys before their store is nearly full",
     .right = GN_RPC_RIGHT_HOLD, /* A writer of any space can make the store nearly full anyway. */
     .op = GN_RPC_OP(spaces_reclaim), .status = 204},
    {GN_HTTP_POST, "/v1/storage/stat", "statPath",
     "Return the device and inode of a local path, so that a client can check that the node sees the same file (Unix "
     "socket only)",
     .op = GN_RPC_OP(path_stat), .request = gn_rpc_path_json, .response = stat_json, .begin = begin_stat},
    {.pattern = NULL},
};
