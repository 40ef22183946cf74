/* cli/commands/ticket.h - tickets that the list of processes does not show.
 *
 * Life: plain calls. Threads: the command's. Purity: reads stdin.
 */
#ifndef GN_CLI_COMMANDS_TICKET_H
#define GN_CLI_COMMANDS_TICKET_H

#include <stdbool.h>

/* Returns true if `text` contains a `ghost:` link, and false for anything else, such as a bare id. */
bool gn_cli_is_link(const char *text);
/* Is it a ticket, or "-" for one from stdin? */
bool gn_cli_is_ticket(const char *text);
/* Gives the ticket that `argument` holds, or stdin for "-", as it was made (base/pasted.h); the caller frees it. An
 * exit code; what is wrong is told. */
int gn_cli_read_ticket(char **out, const char *argument);

#endif
