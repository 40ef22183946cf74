/* cli/commands/streams/streams.h - the arguments that `pipe` shares with `forward` and `expose`. */
#ifndef GN_CLI_COMMANDS_STREAMS_STREAMS_H
#define GN_CLI_COMMANDS_STREAMS_STREAMS_H

#include <stdio.h>

#include "cli/commands/common/cmd.h"
#include "node/config/service_spec.h"

/* Copies the command-line argument `peer` to `out`. If the argument is file:PATH, reads an access ticket from that
 * file instead. `service` may be NULL only if the result is a ticket. Returns an exit code. */
int gn_cli_stream_peer(char out[GN_SPEC_TICKET_MAX], const char *peer, const char *service);
/* Returns true if the argument `peer` starts with "ghostservice:", which identifies an access ticket. */
bool gn_cli_stream_is_ticket(const char *peer);
/* Checks the options --allow, --ticket, --ttl and --anyone, and returns an exit code. On success, `*body` is the
 * request for POST /v1/services with the name and the access rules, which the caller releases. */
int gn_cli_stream_service(const struct gn_cli *cli, json_t **body, const char *name);
/* Prints the ticket called "default" of a service to `out`, and returns an exit code. The request uses a second API
 * connection, because the first connection is busy receiving the service's events. */
int gn_cli_stream_print_default_ticket(struct gn_cli *cli, FILE *out, const char *service);

#endif
