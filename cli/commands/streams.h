/* cli/commands/streams.h - the arguments that `forward` and `pipe` share. */
#ifndef GN_CLI_COMMANDS_STREAMS_H
#define GN_CLI_COMMANDS_STREAMS_H

#include "node/streams/spec.h"

/* Copies the argument PEER to `out`, or reads the ticket that a file:PATH argument names. `service` is the next
 * argument, which may be NULL only after a ticket. Returns an exit code. */
int gn_cli_stream_peer(char out[GN_SPEC_TICKET_MAX], const char *peer, const char *service);
/* Returns true if `peer` has the prefix of a ticket. */
bool gn_cli_stream_is_ticket(const char *peer);

#endif
