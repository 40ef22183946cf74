/* cli/commands/replicas.c - waits for the first sync of a space, or allows its replica to be used offline. */
#include "cli/commands/replicas.h"

#include "cli/commands/value.h"

#define WAIT_DEFAULT GN_SECONDS(60)
#define RESPONSE_TIMEOUT GN_SECONDS(15)

static void init_target(struct gn_rpc_target *target, const char *space, const char *rest)
{
    gn_rpc_target_init(target, "/v1/spaces/");
    gn_rpc_target_segment(target, gn_slice_str(space));
    gn_rpc_target_raw(target, rest);
}

int gn_cli_replica_wait(struct gn_cli *cli)
{
    const gn_time_us timeout = cli->timeout_us ? cli->timeout_us : WAIT_DEFAULT;
    struct gn_rpc_target target;
    char seconds[24];
    (void)snprintf(seconds, sizeof seconds, "%llu", gn_cli_whole_seconds(timeout));
    init_target(&target, cli->args[1], "/synced");
    gn_rpc_target_query(&target, "timeout", gn_slice_str(seconds));
    struct gn_rpc_request request = {.method = "GET", .target = target.text, .timeout_us = timeout + RESPONSE_TIMEOUT};
    return gn_cli_request(cli, &request, 0, NULL, NULL);
}

int gn_cli_replica_offline(struct gn_cli *cli)
{
    struct gn_rpc_target target;
    init_target(&target, cli->args[1], "/offline");
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = target.text},
                                    RESPONSE_TIMEOUT, NULL, NULL);
    if (!code)
        gn_cli_say(cli, "reads and conditions now use this replica as it is. A write can replace a value that has not "
                        "arrived yet");
    return code;
}
