/* node/streams/tickets.c - stores the tickets of services as two named values.
 *
 * Each value is the format number 1 in one byte, followed by entries. An entry of "service-tickets" has 168 bytes: the
 * service's name and the ticket's name, each padded with zeros to 64 bytes, the key, and the big-endian expiry time. An
 * entry of "service-ticket-devices" continues with the flag `once`, the number of devices, and their ids.
 *
 * Earlier releases read only the first value, and cannot limit a ticket to one device. Such a ticket is therefore
 * stored only in the second value.
 */
#include "node/streams/tickets.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"

#define NAME_BYTES ((size_t)GN_SERVICE_NAME_MAX + 1U)

/* ---- One ticket ---- */

bool gn_service_ticket_has_device(const struct gn_service_ticket *ticket, const struct gn_id *device)
{
    for (size_t i = 0; i < ticket->devices_len; i++)
        if (gn_id_eq(&ticket->devices[i], device))
            return true;
    return false;
}

bool gn_service_ticket_is_full(const struct gn_service_ticket *ticket)
{
    return ticket->devices_len >= (ticket->once ? 1U : GN_SERVICE_TICKET_DEVICES_MAX);
}

static void write_padded_name(struct gn_writer *w, const char *name)
{
    gn_writer_bytes(w, name, strlen(name));
    gn_writer_zeros(w, NAME_BYTES - strlen(name));
}

static void write_without_devices(struct gn_writer *w, const struct gn_service_ticket *ticket)
{
    write_padded_name(w, ticket->service);
    write_padded_name(w, ticket->name);
    gn_writer_bytes(w, ticket->key, sizeof ticket->key);
    gn_writer_u64(w, ticket->expires);
}

void gn_service_ticket_write(struct gn_writer *w, const struct gn_service_ticket *ticket)
{
    write_without_devices(w, ticket);
    gn_writer_u8(w, ticket->once);
    gn_writer_u8(w, (uint8_t)ticket->devices_len);
    gn_writer_bytes(w, ticket->devices, ticket->devices_len * sizeof *ticket->devices);
}

static bool read_padded_name(char out[GN_SERVICE_NAME_MAX + 1], struct gn_reader *r)
{
    gn_reader_copy(r, out, NAME_BYTES);
    return gn_link_service_is_name(gn_slice_of(out, strnlen(out, NAME_BYTES)));
}

static bool read_without_devices(struct gn_service_ticket *out, struct gn_reader *r)
{
    *out = (struct gn_service_ticket){.once = false};
    if (!read_padded_name(out->service, r) || !read_padded_name(out->name, r))
        return false;
    gn_reader_copy(r, out->key, sizeof out->key);
    out->expires = gn_reader_u64(r);
    return !r->failed;
}

bool gn_service_ticket_read(struct gn_service_ticket *out, struct gn_reader *r)
{
    if (!read_without_devices(out, r))
        return false;
    const unsigned once = gn_reader_u8(r), len = gn_reader_u8(r);
    if (once > 1U || len > (once ? 1U : GN_SERVICE_TICKET_DEVICES_MAX))
        return false;
    out->once = once == 1U;
    out->devices_len = len;
    gn_reader_copy(r, out->devices, len * sizeof *out->devices);
    return !r->failed;
}

/* ---- The list ---- */

static bool read_first_entry(void *ticket, struct gn_reader *r)
{
    return read_without_devices(ticket, r);
}

static void write_first_entry(struct gn_writer *w, const void *item)
{
    const struct gn_service_ticket *ticket = item;
    if (!ticket->once)
        write_without_devices(w, ticket);
}

static bool read_devices_entry(void *ticket, struct gn_reader *r)
{
    return gn_service_ticket_read(ticket, r);
}

static void write_devices_entry(struct gn_writer *w, const void *item)
{
    const struct gn_service_ticket *ticket = item;
    if (ticket->once || ticket->devices_len > 0)
        gn_service_ticket_write(w, ticket);
}

/* An earlier release may have changed the first value since the second was written, so the first value prevails. */
static bool merge_devices_entry(struct gn_stored_list *t, const void *item)
{
    const struct gn_service_ticket *ticket = item;
    struct gn_service_ticket *loaded = t->items;
    for (struct gn_service_ticket *known = loaded; known < loaded + t->len; known++) {
        if (strcmp(known->service, ticket->service) != 0 || strcmp(known->name, ticket->name) != 0)
            continue;
        if (!known->once && sodium_memcmp(known->key, ticket->key, sizeof known->key) == 0) {
            memcpy(known->devices, ticket->devices, sizeof known->devices);
            known->devices_len = ticket->devices_len;
        }
        return false;
    }
    return ticket->once && t->len < GN_SERVICE_TICKETS_MAX;
}

enum gn_err gn_service_tickets_load(struct gn_stored_list *out, const struct gn_alloc *alloc, struct gn_store *store)
{
    static const struct gn_stored_list_type type = {
        .item_size = sizeof(struct gn_service_ticket),
        .len_max = GN_SERVICE_TICKETS_MAX,
        .values = {{"service-tickets", GN_SERVICE_TICKET_BYTES_MAX, read_first_entry, write_first_entry, NULL},
                   {"service-ticket-devices", GN_SERVICE_TICKET_BYTES_MAX, read_devices_entry, write_devices_entry,
                    merge_devices_entry}}};
    return gn_stored_list_load(out, &type, alloc, store);
}

const struct gn_service_ticket *gn_service_tickets_at(const struct gn_stored_list *t, size_t index)
{
    GN_CHECK(index < t->len);
    return (const struct gn_service_ticket *)t->items + index;
}

static bool is_unexpired(const void *now, const void *item)
{
    const struct gn_service_ticket *ticket = item;
    return ticket->expires > *(const gn_wall_s *)now;
}

const struct gn_service_ticket *gn_service_tickets_find(const struct gn_stored_list *t, const char *service,
                                                        const char *name, gn_wall_s now)
{
    for (size_t i = 0; i < t->len; i++) {
        const struct gn_service_ticket *ticket = gn_service_tickets_at(t, i);
        if (is_unexpired(&now, ticket) && strcmp(ticket->service, service) == 0 && strcmp(ticket->name, name) == 0)
            return ticket;
    }
    return NULL;
}

enum gn_err gn_service_tickets_put(struct gn_stored_list *t, const struct gn_service_ticket *ticket, gn_wall_s now)
{
    const struct gn_service_ticket *old = gn_service_tickets_find(t, ticket->service, ticket->name, now);
    return gn_stored_list_replace(t, old, ticket, is_unexpired, &now);
}

enum gn_err gn_service_tickets_delete(struct gn_stored_list *t, const char *service, const char *name, gn_wall_s now)
{
    const struct gn_service_ticket *ticket = gn_service_tickets_find(t, service, name, now);
    return ticket ? gn_stored_list_replace(t, ticket, NULL, is_unexpired, &now) : GN_E_NOT_FOUND;
}
