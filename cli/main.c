/* cli/main.c - the program `ghostnet`: the commands of a node, and those of the simulator. */
#include "base/check.h"
#include "cli/args/cli.h"
#include "cli/sim/cli_sim.h"

#define COMMANDS_MAX 64U

int main(int argc, char **argv)
{
    struct gn_cli_command commands[COMMANDS_MAX];

    gn_cli_join(commands, GN_ARRAY_LEN(commands), gn_cli_sim_commands);
    return gn_cli_main(argc, argv, commands);
}
