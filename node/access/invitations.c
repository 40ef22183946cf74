/* node/access/invitations.c - stores the invitations as one named value.
 *
 * The value is the format number 1 in one byte, followed by the entries. An entry is a service ticket with its devices
 * (node/streams/tickets.c), the hash of the space's key, the right in one byte, the length and the bytes of the
 * writer's name, and one writer seed for each device. A device that is not admitted yet has the seed `reserved_seed`.
 */
#include "node/access/invitations.h"

#include <sodium.h>
#include <string.h>

#include "base/utf8.h"

#define ENTRY_BYTES_MAX (GN_SERVICE_TICKET_BYTES_MAX + 34U + GN_KV_GRANT_NAME_MAX + GN_SERVICE_TICKET_DEVICES_MAX * 32U)

static const uint8_t reserved_seed[32] = "reserved";

void gn_invitation_reserve(struct gn_invitation *invitation, const struct gn_id *device)
{
    invitation->ticket.once = true;
    invitation->ticket.expires = UINT64_MAX;
    invitation->ticket.devices[0] = *device;
    invitation->ticket.devices_len = 1;
    memcpy(invitation->writer_seeds[0], reserved_seed, sizeof reserved_seed);
}

bool gn_invitation_is_reserved(const struct gn_invitation *invitation)
{
    return sodium_memcmp(invitation->writer_seeds[0], reserved_seed, sizeof reserved_seed) == 0;
}

bool gn_invitation_is_waiting(const struct gn_invitation *invitation)
{
    return invitation->ticket.expires == UINT64_MAX;
}

static bool read_invitation(void *item, struct gn_reader *r)
{
    struct gn_invitation *out = item;
    if (!gn_service_ticket_read(&out->ticket, r) ||
        gn_id_parse(&out->space, out->ticket.service, strlen(out->ticket.service)))
        return false;
    gn_reader_copy(r, out->key_hash, sizeof out->key_hash);
    const unsigned right = gn_reader_u8(r), name_len = gn_reader_u8(r);
    if (right > GN_API_SPACE_KEEP || name_len > GN_KV_GRANT_NAME_MAX)
        return false;
    out->right = (enum gn_api_space_right)right;
    gn_reader_copy(r, out->writer_name, name_len);
    gn_reader_copy(r, out->writer_seeds, out->ticket.devices_len * sizeof *out->writer_seeds);
    return !r->failed && gn_utf8_is_text((const uint8_t *)out->writer_name, name_len);
}

static void write_invitation(struct gn_writer *w, const void *item)
{
    const struct gn_invitation *invitation = item;
    gn_service_ticket_write(w, &invitation->ticket);
    gn_writer_bytes(w, invitation->key_hash, sizeof invitation->key_hash);
    gn_writer_u8(w, (uint8_t)invitation->right);
    gn_writer_u8(w, (uint8_t)strlen(invitation->writer_name));
    gn_writer_bytes(w, invitation->writer_name, strlen(invitation->writer_name));
    gn_writer_bytes(w, invitation->writer_seeds, invitation->ticket.devices_len * sizeof *invitation->writer_seeds);
}

enum gn_err gn_invitations_load(struct gn_stored_list *out, const struct gn_alloc *alloc, struct gn_store *store)
{
    static const struct gn_stored_list_type type = {
        .item_size = sizeof(struct gn_invitation),
        .len_max = GN_INVITATIONS_MAX,
        .values = {{GN_INVITATIONS_VALUE, ENTRY_BYTES_MAX, read_invitation, write_invitation, NULL}}};
    return gn_stored_list_load(out, &type, alloc, store);
}
