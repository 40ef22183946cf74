/* cli/commands/streams.h - the arguments that `forward` and `pipe` share. */
#ifndef GN_CLI_COMMANDS_STREAMS_H
#define GN_CLI_COMMANDS_STREAMS_H

#include "node/streams/spec.h"

/* Copies the command-line argument `peer` to `out`. If the argument is file:PATH, reads an access ticket from that
 * file instead. `service` may be NULL only if the result is a ticket. Returns an exit code. */
int gn_cli_stream_peer(char out[GN_SPEC_TICKET_MAX], const char *peer, const char *service);
/* Returns true if the argument `peer` starts with "ghostservice:", which identifies an access ticket. */
bool gn_cli_stream_is_ticket(const char *peer);

#endif
