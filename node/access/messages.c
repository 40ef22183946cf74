/* node/access/messages.c - prints and parses invitations, and decodes the issuer's response. */
#include "node/access/messages.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/pasted.h"

#define MARKER "invite="

void gn_invitation_print(char out[GN_INVITATION_TEXT_MAX], const char *scheme, const struct gn_service_remote *issuer)
{
    char ticket[GN_SPEC_TICKET_MAX];
    gn_spec_print_ticket(ticket, issuer);
    (void)snprintf(out, GN_INVITATION_TEXT_MAX, "%.12s" MARKER "%s", scheme, ticket + strlen(GN_SPEC_TICKET_PREFIX));
    sodium_memzero(ticket, sizeof ticket);
}

enum gn_err gn_invitation_parse(struct gn_service_remote *issuer, struct gn_id *space, const char *scheme,
                                const char *text)
{
    char body[GN_KV_TICKET_MAX + 1U], ticket[sizeof GN_SPEC_TICKET_PREFIX + sizeof body], why[GN_SPEC_WHY_MAX];
    size_t len = 0;
    enum gn_err err = GN_E_NOT_FOUND;
    if (gn_pasted_link(body, &len, sizeof body, scheme, gn_slice_str(text)) == GN_OK &&
        strncmp(body, MARKER, strlen(MARKER)) == 0) {
        (void)snprintf(ticket, sizeof ticket, GN_SPEC_TICKET_PREFIX "%s", body + strlen(MARKER));
        err = gn_spec_remote(issuer, why, gn_slice_str(ticket), gn_slice_str("")) ||
                      gn_id_parse(space, issuer->name, strlen(issuer->name))
                  ? GN_E_INVALID
                  : GN_OK;
    }
    sodium_memzero(body, sizeof body);
    sodium_memzero(ticket, sizeof ticket);
    return err;
}

enum gn_err gn_invitation_read_response(enum gn_invitation_status *status, struct gn_kv_ticket *ticket,
                                        const struct gn_id *space, struct gn_slice response)
{
    if (response.len == 0 || response.data[0] > GN_INVITATION_REMOVED)
        return GN_E_MALFORMED;
    *status = (enum gn_invitation_status)response.data[0];
    if (*status != GN_INVITATION_ACCEPTED)
        return GN_OK;
    if (gn_kv_ticket_parse(ticket, (const char *)response.data + 1, response.len - 1U) == GN_OK &&
        gn_id_eq(&ticket->space, space))
        return GN_OK;
    gn_kv_ticket_wipe(ticket);
    return GN_E_MALFORMED;
}
