/* cli/commands/common/ticket.c - recognises links and tickets in arguments, and reads a ticket from stdin. */
#include "cli/commands/common/ticket.h"

#include <sodium.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/pasted.h"
#include "cli/args/misplaced.h"
#include "cli/commands/common/cmd.h"
#include "overlay/files/link.h"
#include "overlay/spaces/ticket.h"

#define SCHEME "ghostspace:"
#define TICKET_MAX 4096U

bool gn_cli_is_link(const char *text)
{
    char body[GN_FILE_LINK_MAX + 1U];
    size_t len = 0;
    return gn_pasted_link(body, &len, sizeof body, "ghost:", gn_slice_str(text)) == GN_OK;
}

bool gn_cli_is_ticket(const char *text)
{
    char body[TICKET_MAX + 1U];
    size_t len = 0;
    const bool is = strcmp(text, "-") == 0 || !gn_pasted_link(body, &len, sizeof body, SCHEME, gn_slice_str(text));
    sodium_memzero(body, sizeof body);
    return is;
}

int gn_cli_read_ticket(char **out, const char *argument)
{
    static const char scheme[] = SCHEME;
    uint8_t *data = NULL;
    size_t len = 0, body = 0;
    *out = NULL;
    int code = gn_cli_read_limited(&data, &len, argument, TICKET_MAX, GN_KV_TICKET_TOO_LONG);
    if (code)
        return code;
    char *ticket = malloc(sizeof scheme + TICKET_MAX + 1U);
    const enum gn_err err =
        !ticket ? GN_E_NO_MEMORY
                : gn_pasted_link(ticket + sizeof scheme - 1, &body, TICKET_MAX + 1U, SCHEME, gn_slice_of(data, len));
    const int misplaced = err ? gn_cli_misplaced(gn_slice_of(data, len), GN_CLI_SPACE_TICKET, "a space ticket") : 0;
    sodium_memzero(data, len);
    free(data);
    if (!err) {
        memcpy(ticket, scheme, sizeof scheme - 1);
        *out = ticket;
        return GN_EXIT_DONE;
    }
    free(ticket);
    if (misplaced)
        return misplaced;
    if (body == 0)
        return gn_cli_fail(
            GN_EXIT_USAGE,
            "expected a ticket, got no input. A member creates tickets with 'ghostnet kv space invite ID'");
    return gn_cli_fail(GN_EXIT_USAGE, "invalid ticket: expected text that starts with '" SCHEME "'");
}
