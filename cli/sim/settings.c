/* cli/sim/settings.c - the simulator's option --set. */
#include <string.h>

#include "cli/sim/cli_sim.h"
#include "rpc/json/json.h"

size_t gn_cli_sim_changes(const struct gn_cli *cli, const char *out[GN_CLI_GIVEN_MAX])
{
    size_t len = 0;

    for (size_t i = 0; i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "set") == 0) {
            out[len++] = cli->given[i].value;
        }
    }
    return len;
}

void gn_cli_sim_add_changes(json_t *document, const struct gn_cli *cli)
{
    const char *changes[GN_CLI_GIVEN_MAX];
    size_t len = gn_cli_sim_changes(cli, changes);
    json_t *list = len > 0 ? json_array() : NULL;

    for (size_t i = 0; i < len; i++) {
        (void)json_array_append_new(list, gn_json_text(changes[i]));
    }
    if (list) {
        (void)json_object_set_new(document, "set", list);
    }
}
