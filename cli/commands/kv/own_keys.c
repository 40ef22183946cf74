/* cli/commands/kv/own_keys.c - warns if a key without a space may be meant for the DHT. */
#include "cli/commands/kv/own_keys.h"

#include <string.h>

#include "rpc/api/kv.h"

#define REQUEST_TIMEOUT GN_SECONDS(15)

int gn_cli_find_key_prefix(struct gn_cli *cli, bool *found, const char *space, const char *prefix)
{
    struct gn_rpc_target target;
    json_auto_t *page = NULL;
    gn_rpc_target_init(&target, "/v1/kv/");
    gn_rpc_target_raw(&target, space);
    gn_rpc_target_raw(&target, "?limit=1");
    gn_rpc_target_query(&target, "prefix", gn_slice_str(prefix));
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = target.text},
                                    REQUEST_TIMEOUT, NULL, &page);
    *found = json_array_size(json_object_get(page, "entries")) > 0;
    return code;
}

int gn_cli_has_spaces(struct gn_cli *cli, bool *has_spaces)
{
    json_auto_t *response = NULL;
    const int code = gn_cli_requestf(cli, &response, REQUEST_TIMEOUT, "GET", "/v1/spaces");
    const json_t *spaces = json_object_get(response, "spaces");
    *has_spaces = false;
    for (size_t i = 0; i < json_array_size(spaces); i++)
        *has_spaces |= !json_is_true(json_object_get(json_array_get(spaces, i), "default"));
    return code;
}

int gn_cli_point_to_own_keys(struct gn_cli *cli, const char *prefix)
{
    bool found = false;
    const int code = gn_cli_value(cli, "space") ? GN_EXIT_DONE : gn_cli_find_key_prefix(cli, &found, "own", prefix);
    if (found)
        gn_cli_warn("no key of the default space matches, but this node has published own keys that do. To use "
                    "those keys, pass --space own");
    return code;
}

void gn_cli_print_readers(const struct gn_cli *cli, const json_t *response, const char *subject)
{
    if (strcmp(gn_cli_text(response, "readable_by"), "network") == 0)
        gn_cli_say(cli, GN_CLI_NETWORK_READS " %s", subject);
}
