/* node/streams/tickets.c - stores the tickets of services as one named value.
 *
 * The value is the format number 1 in one byte, followed by one entry of 168 bytes for each ticket. An entry holds the
 * service's name and the ticket's name, each padded with zeros to 64 bytes, the key, and the big-endian expiry time.
 */
#include "node/streams/tickets.h"

#include <sodium.h>
#include <string.h>

#define VALUE_NAME "service-tickets"
#define FORMAT 1U
#define NAME_BYTES ((size_t)GN_SERVICE_NAME_MAX + 1U)
#define ENTRY_BYTES (2U * NAME_BYTES + GN_SERVICE_KEY_BYTES + 8U)

static void free_wiped(const struct gn_alloc *alloc, void *data, size_t len)
{
    if (data)
        sodium_memzero(data, len);
    gn_alloc_free(alloc, data);
}

void gn_service_tickets_fini(struct gn_service_tickets *t)
{
    free_wiped(t->alloc, t->items, t->len * sizeof *t->items);
    t->items = NULL;
    t->len = 0;
}

static bool decode_name(char out[GN_SERVICE_NAME_MAX + 1], const uint8_t *data)
{
    memcpy(out, data, NAME_BYTES);
    return gn_link_service_is_name(gn_slice_of(out, strnlen(out, NAME_BYTES)));
}

enum gn_err gn_service_tickets_load(struct gn_service_tickets *t)
{
    struct gn_slice value;
    const enum gn_err err = gn_store_meta_get(t->store, &value, VALUE_NAME);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    if (value.len > 0 && value.data[0] != FORMAT)
        return GN_E_VERSION;
    const size_t len = value.len / ENTRY_BYTES;
    if (value.len != 1U + len * ENTRY_BYTES || len > GN_SERVICE_TICKETS_MAX)
        return GN_E_CORRUPT;
    t->items = gn_alloc_zeroed(t->alloc, len + 1U, sizeof *t->items);
    if (!t->items)
        return GN_E_NO_MEMORY;
    for (t->len = 0; t->len < len; t->len++) {
        const uint8_t *entry = value.data + 1U + t->len * ENTRY_BYTES;
        struct gn_service_ticket *ticket = &t->items[t->len];
        if (!decode_name(ticket->service, entry) || !decode_name(ticket->name, entry + NAME_BYTES)) {
            gn_service_tickets_fini(t);
            return GN_E_CORRUPT;
        }
        memcpy(ticket->key, entry + 2U * NAME_BYTES, sizeof ticket->key);
        ticket->expires = gn_load_u64(entry + 2U * NAME_BYTES + sizeof ticket->key);
    }
    return GN_OK;
}

static enum gn_err save(const struct gn_service_tickets *t)
{
    const size_t len = 1U + t->len * ENTRY_BYTES;
    uint8_t *value = gn_alloc_zeroed(t->alloc, len, 1);
    if (!value)
        return GN_E_NO_MEMORY;
    value[0] = FORMAT;
    for (size_t i = 0; i < t->len; i++) {
        uint8_t *entry = value + 1U + i * ENTRY_BYTES;
        const struct gn_service_ticket *ticket = &t->items[i];
        memcpy(entry, ticket->service, strnlen(ticket->service, NAME_BYTES));
        memcpy(entry + NAME_BYTES, ticket->name, strnlen(ticket->name, NAME_BYTES));
        memcpy(entry + 2U * NAME_BYTES, ticket->key, sizeof ticket->key);
        gn_store_u64(entry + 2U * NAME_BYTES + sizeof ticket->key, ticket->expires);
    }
    const enum gn_err err = gn_store_meta_put(t->store, VALUE_NAME, gn_slice_of(value, len));
    free_wiped(t->alloc, value, len);
    return err;
}

const struct gn_service_ticket *gn_service_tickets_find(const struct gn_service_tickets *t, const char *service,
                                                        const char *name, gn_wall_s now)
{
    for (size_t i = 0; i < t->len; i++)
        if (t->items[i].expires > now && strcmp(t->items[i].service, service) == 0 &&
            strcmp(t->items[i].name, name) == 0)
            return &t->items[i];
    return NULL;
}

/* Removes the ticket `removed` and all expired tickets, adds the ticket `added`, and saves the list. `removed` and
 * `added` may be NULL. */
static enum gn_err replace(struct gn_service_tickets *t, const struct gn_service_ticket *removed,
                           const struct gn_service_ticket *added, gn_wall_s now)
{
    struct gn_service_tickets next = {.alloc = t->alloc, .store = t->store};
    next.items = gn_alloc_zeroed(t->alloc, t->len + 1U, sizeof *next.items);
    if (!next.items)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < t->len; i++)
        if (&t->items[i] != removed && t->items[i].expires > now)
            next.items[next.len++] = t->items[i];
    if (added)
        next.items[next.len++] = *added;
    const enum gn_err err = next.len > GN_SERVICE_TICKETS_MAX ? GN_E_FULL : save(&next);
    gn_service_tickets_fini(err ? &next : t);
    if (!err)
        *t = next;
    return err;
}

enum gn_err gn_service_tickets_put(struct gn_service_tickets *t, const struct gn_service_ticket *ticket, gn_wall_s now)
{
    return replace(t, gn_service_tickets_find(t, ticket->service, ticket->name, now), ticket, now);
}

enum gn_err gn_service_tickets_delete(struct gn_service_tickets *t, const char *service, const char *name,
                                      gn_wall_s now)
{
    const struct gn_service_ticket *ticket = gn_service_tickets_find(t, service, name, now);
    return ticket ? replace(t, ticket, NULL, now) : GN_E_NOT_FOUND;
}
