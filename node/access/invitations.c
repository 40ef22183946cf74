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

#define FORMAT 1U
#define ENTRY_BYTES_MAX (GN_SERVICE_TICKET_BYTES_MAX + 34U + GN_KV_GRANT_NAME_MAX + GN_SERVICE_TICKET_DEVICES_MAX * 32U)

static const uint8_t reserved_seed[32] = "reserved";

void gn_invitation_reserve(struct gn_invitation *invitation, const struct gn_id *device)
{
    invitation->ticket.once = true;
    invitation->ticket.devices[0] = *device;
    invitation->ticket.devices_len = 1;
    memcpy(invitation->writer_seeds[0], reserved_seed, sizeof reserved_seed);
}

bool gn_invitation_is_reserved(const struct gn_invitation *invitation)
{
    return sodium_memcmp(invitation->writer_seeds[0], reserved_seed, sizeof reserved_seed) == 0;
}

void gn_invitations_fini(struct gn_invitations *list)
{
    if (list->items)
        sodium_memzero(list->items, list->len * sizeof *list->items);
    gn_alloc_free(list->alloc, list->items);
    list->items = NULL;
    list->len = 0;
}

static bool read_invitation(struct gn_invitation *out, struct gn_reader *r)
{
    memset(out, 0, sizeof *out);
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

static void write_invitation(struct gn_writer *w, const struct gn_invitation *invitation)
{
    gn_service_ticket_write(w, &invitation->ticket);
    gn_writer_bytes(w, invitation->key_hash, sizeof invitation->key_hash);
    gn_writer_u8(w, (uint8_t)invitation->right);
    gn_writer_u8(w, (uint8_t)strlen(invitation->writer_name));
    gn_writer_bytes(w, invitation->writer_name, strlen(invitation->writer_name));
    gn_writer_bytes(w, invitation->writer_seeds, invitation->ticket.devices_len * sizeof *invitation->writer_seeds);
}

enum gn_err gn_invitations_load(struct gn_invitations *list)
{
    struct gn_slice value;
    struct gn_invitation entry;
    struct gn_reader r;
    size_t len = 0;
    const enum gn_err err = gn_store_meta_get(list->store, &value, GN_INVITATIONS_VALUE);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    gn_reader_init(&r, value);
    if (gn_reader_u8(&r) != FORMAT)
        return r.failed ? GN_E_CORRUPT : GN_E_VERSION;
    bool is_valid = true;
    for (struct gn_reader counter = r; is_valid && gn_reader_left(&counter) > 0; len++)
        is_valid = len < GN_INVITATIONS_MAX && read_invitation(&entry, &counter);
    sodium_memzero(&entry, sizeof entry);
    if (!is_valid || len == 0)
        return is_valid ? GN_OK : GN_E_CORRUPT;
    list->items = gn_alloc_zeroed(list->alloc, len, sizeof *list->items);
    if (!list->items)
        return GN_E_NO_MEMORY;
    while (list->len < len && read_invitation(&list->items[list->len], &r))
        list->len++;
    return GN_OK;
}

static enum gn_err save_invitations(const struct gn_invitations *list)
{
    const size_t cap = 1U + list->len * ENTRY_BYTES_MAX;
    struct gn_writer w;
    uint8_t *value = gn_alloc_zeroed(list->alloc, cap, 1);
    if (!value)
        return GN_E_NO_MEMORY;
    gn_writer_init(&w, value, cap);
    gn_writer_u8(&w, FORMAT);
    for (size_t i = 0; i < list->len; i++)
        write_invitation(&w, &list->items[i]);
    const enum gn_err err = gn_store_meta_put(list->store, GN_INVITATIONS_VALUE, gn_slice_of(value, w.len));
    sodium_memzero(value, cap);
    gn_alloc_free(list->alloc, value);
    return err;
}

enum gn_err gn_invitations_replace(struct gn_invitations *list, const struct gn_invitation *removed,
                                   const struct gn_invitation *added)
{
    struct gn_invitations next = *list;
    next.len = 0;
    next.items = gn_alloc_zeroed(list->alloc, list->len + 1U, sizeof *next.items);
    if (!next.items)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < list->len; i++)
        if (&list->items[i] != removed && list->is_open(list->owner, &list->items[i]))
            next.items[next.len++] = list->items[i];
    if (added)
        next.items[next.len++] = *added;
    const enum gn_err err = next.len > GN_INVITATIONS_MAX ? GN_E_FULL : save_invitations(&next);
    gn_invitations_fini(err ? &next : list);
    if (!err)
        *list = next;
    return err;
}
