/* node/streams/tickets.h - the tickets that a node has issued for its services, as a list in the node's store. */
#ifndef GN_NODE_STREAMS_TICKETS_H
#define GN_NODE_STREAMS_TICKETS_H

#include "storage/store/stored_list.h"
#include "transport/link/link_service.h"

#define GN_SERVICE_TICKETS_MAX 256U
#define GN_SERVICE_TICKET_NEVER UINT64_MAX
#define GN_SERVICE_TICKET_DEVICES_MAX 32U /* Further devices are not recorded. */
/* Maximum size of an encoded ticket with its devices. */
#define GN_SERVICE_TICKET_BYTES_MAX (170U + GN_SERVICE_TICKET_DEVICES_MAX * GN_ID_BYTES)

struct gn_service_ticket {
    char service[GN_SERVICE_NAME_MAX + 1];
    char name[GN_SERVICE_NAME_MAX + 1];
    uint8_t key[GN_SERVICE_KEY_BYTES];
    gn_wall_s expires; /* Expiry time in Unix seconds, or GN_SERVICE_TICKET_NEVER if the ticket does not expire. */
    bool once;         /* If true, the ticket admits only the first device that uses it. */
    size_t devices_len;
    struct gn_id devices[GN_SERVICE_TICKET_DEVICES_MAX]; /* The devices that have used the ticket. */
};

bool gn_service_ticket_has_device(const struct gn_service_ticket *ticket, const struct gn_id *device);
/* Returns true if the ticket cannot record another device. */
bool gn_service_ticket_is_full(const struct gn_service_ticket *ticket);
/* These two functions encode and decode a ticket with its devices. Decoding returns false if the data is invalid. */
void gn_service_ticket_write(struct gn_writer *w, const struct gn_service_ticket *ticket);
bool gn_service_ticket_read(struct gn_service_ticket *out, struct gn_reader *r);

/* Loads the list of tickets, as gn_stored_list_load does. */
GN_MUST_CHECK enum gn_err gn_service_tickets_load(struct gn_stored_list *out, const struct gn_alloc *alloc,
                                                  struct gn_store *store);
const struct gn_service_ticket *gn_service_tickets_at(const struct gn_stored_list *t, size_t index);
/* Returns the ticket `name` of `service`, or NULL if it does not exist or has expired. The pointer is valid until
 * the list of tickets changes. */
const struct gn_service_ticket *gn_service_tickets_find(const struct gn_stored_list *t, const char *service,
                                                        const char *name, gn_wall_s now);
/* Stores a copy of `ticket`, which replaces any ticket with the same service and name. Also deletes the expired
 * tickets. Returns GN_E_FULL if there would be more than GN_SERVICE_TICKETS_MAX tickets. */
GN_MUST_CHECK enum gn_err gn_service_tickets_put(struct gn_stored_list *t, const struct gn_service_ticket *ticket,
                                                 gn_wall_s now);
/* Deletes a ticket. Returns GN_E_NOT_FOUND if it does not exist or has expired. */
GN_MUST_CHECK enum gn_err gn_service_tickets_delete(struct gn_stored_list *t, const char *service, const char *name,
                                                    gn_wall_s now);

#endif
