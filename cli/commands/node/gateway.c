/* cli/commands/node/gateway.c - requests and prints the state of the web gateway. */
#include "cli/commands/node/gateway.h"

#include "base/units.h"

json_t *gn_cli_gateway(struct gn_cli *cli)
{
    json_t *gateway = NULL;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/gateway"},
                                    GN_SECONDS(5), NULL, &gateway);
    if (!code && *gn_cli_text(gateway, "url"))
        return gateway;
    json_decref(gateway);
    return json_null();
}

void gn_cli_print_gateway(struct gn_cli *cli)
{
    char in[GN_UNITS_TEXT_MAX], out[GN_UNITS_TEXT_MAX];
    json_t *gateway = gn_cli_gateway(cli);
    const size_t links = json_array_size(json_object_get(gateway, "links"));
    gn_units_show_size(in, (uint64_t)gn_cli_number(gateway, "bytes_in"));
    gn_units_show_size(out, (uint64_t)gn_cli_number(gateway, "bytes_out"));
    if (json_is_object(gateway))
        (void)printf("web gateway  %s, %zu link%s, %s in, %s out\n", gn_cli_text(gateway, "url"), links,
                     gn_cli_plural((double)links), in, out);
    json_decref(gateway);
}
