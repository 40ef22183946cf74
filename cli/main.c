/* cli/main.c - the entry point of the `ghostnet` program, which combines the node and simulator commands. */
#include "cli/commands/table.h"
#include "cli/sim/cli_sim.h"

int main(int argc, char **argv)
{
    struct gn_cli_table table;
    gn_cli_table_init(&table, gn_cli_sim_commands);
    return gn_cli_main(argc, argv, table.commands);
}
