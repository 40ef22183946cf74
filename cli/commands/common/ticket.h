/* cli/commands/common/ticket.h - recognises links and tickets in arguments, and reads a ticket from stdin. */
#ifndef GN_CLI_COMMANDS_COMMON_TICKET_H
#define GN_CLI_COMMANDS_COMMON_TICKET_H

/* Returns true if `text` contains a `ghost:` link, and false for anything else, such as a bare id. */
bool gn_cli_is_link(const char *text);
/* Returns true if `text` contains a ticket, or is "-" for a ticket on stdin. */
bool gn_cli_is_ticket(const char *text);
/* Reads the ticket in `argument`, or on stdin for "-", and undoes damage from pasting (see base/pasted.h). Returns
 * an exit code, after printing any error. The caller frees *out. */
int gn_cli_read_ticket(char **out, const char *argument);

#endif
