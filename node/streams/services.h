/* node/streams/services.h - the services that a node exposes, and the access check for their callers.
 *
 * A caller is identified by the id that its TLS handshake has proved. The node connects to a service's target only
 * after the check. Every change to a service or a ticket repeats the check for the open streams.
 *
 * All functions must be called on the event loop's thread. After an error, `why` holds a message for the user.
 */
#ifndef GN_NODE_STREAMS_SERVICES_H
#define GN_NODE_STREAMS_SERVICES_H

#include "node/streams/bridge.h"
#include "node/streams/tickets.h"
#include "transport/link/link_admission.h"

#define GN_SERVICES_MAX 128U
#define GN_SERVICES_API_LISTENERS 2U
#define GN_SERVICE_DEFAULT_TICKET "default"

struct gn_host;
struct gn_names;

struct gn_service {
    struct gn_list_node node;
    struct gn_service_spec spec;
    struct gn_bridge_observer observer;
    /* Set only for a service without a target, whose streams a program accepts. Is called with observer.data for each
     * admitted stream. The stream then waits until the program claims it with gn_services_find_waiting. */
    void (*on_incoming)(void *data, struct gn_bridge *b);
    /* Set only for a service whose command can resume it after a restart of the node. Is called with observer.data
     * after each change of the allowed peers or of `single_use`. */
    void (*on_access_changed)(void *data);
    /* True for a service of the node itself that also receives every caller without a ticket, and decides about them.
     */
    bool checks_callers;
    bool once;      /* If true, the service admits only one stream, and later callers are told that it is busy. */
    bool used;      /* True if the service has admitted a stream. */
    bool permanent; /* True if the service is defined in the configuration file. */
    /* The ticket GN_SERVICE_DEFAULT_TICKET of a service that has `once` or `on_access_changed`. This ticket is never
     * stored, and ends with the service. `expires` is 0 while the ticket does not exist. */
    struct gn_service_ticket single_use;
};

/* All services that a node exposes. Set the fields up to `tickets` before calling gn_services_init. The
 * remaining fields are read-only for other modules. */
struct gn_services {
    struct gn_bridges *bridges;
    struct gn_host *host;
    const struct gn_names *names; /* No service admits a peer that is recorded here as removed. */
    const char *data_dir;
    struct gn_stored_list tickets;
    struct gn_list list;
    size_t len;
    struct gn_link_admission admission;
    uint16_t api_ports[GN_SERVICES_API_LISTENERS];
    size_t api_ports_len;
    uint64_t denied; /* Number of requests that failed the access check. */
};

void gn_services_init(struct gn_services *all);
void gn_services_close(struct gn_services *all); /* Removes all services. */
/* Records that the control API listens on the TCP port `port`, so that this local port cannot be exposed as a
 * service. */
void gn_services_protect_port(struct gn_services *all, uint16_t port);

/* Returns the service called `name`, or NULL. */
struct gn_service *gn_services_find(const struct gn_services *all, const char *name);
/* Returns the unexpired ticket `name` of `service`, or NULL. The pointer is valid until a ticket or service changes. */
const struct gn_service_ticket *gn_services_find_ticket(const struct gn_services *all, const char *service,
                                                        const char *name);
/* Returns the stream with this number if it is waiting for a program to accept it for the service `name`, and NULL
 * otherwise. To accept the stream, attach an endpoint and call gn_bridge_respond. */
struct gn_bridge *gn_services_find_waiting(const struct gn_services *all, const char *name, uint64_t number);
/* Exposes a service until gn_services_remove is called. Returns GN_E_EXISTS if the name is in use, or
 * GN_E_PERMISSION if the target is the control API. Returns GN_E_INVALID if the access rules conflict. Other
 * errors are GN_E_FULL and GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_services_add(struct gn_services *all, struct gn_service **out, char why[GN_SPEC_WHY_MAX],
                                          const struct gn_service_spec *spec);
/* Replaces the access rules of a service. `spec` must have the same name and target. */
void gn_services_update(struct gn_services *all, struct gn_service *service, const struct gn_service_spec *spec);
/* Aborts the streams of the service, and frees the service. Its stored tickets are not deleted. */
void gn_services_remove(struct gn_services *all, struct gn_service *service);

/* Fills `out` with the access ticket that has the `service` and the `name` of `wanted`, and creates the ticket with
 * wanted->once if it does not exist. If `ttl` is not 0, the ticket expires that long from now. Commit the store's
 * pending transaction before the call. Returns GN_E_NOT_FOUND if the service is not exposed, GN_E_INVALID if it does
 * not accept tickets, or GN_E_EXISTS if wanted->once is set and the existing ticket has no such limit. Can also return
 * GN_E_FULL or a database error. */
GN_MUST_CHECK enum gn_err gn_services_issue(struct gn_services *all, struct gn_service_ticket *out,
                                            char why[GN_SPEC_WHY_MAX], const struct gn_service_ticket *wanted,
                                            gn_time_us ttl);
/* Deletes an access ticket, even if its service is not currently exposed. Commit the store's pending transaction
 * before the call. Returns GN_E_NOT_FOUND if the ticket does not exist. Can also return a database error. */
GN_MUST_CHECK enum gn_err gn_services_revoke_ticket(struct gn_services *all, char why[GN_SPEC_WHY_MAX],
                                                    const char *service, const char *name);
/* Removes `peer` from the service's allow list. Returns GN_E_NOT_FOUND if the service does not exist or does not
 * list the peer. Returns GN_E_REFUSED if the service is defined in the configuration file, because a restart would
 * undo the change. */
GN_MUST_CHECK enum gn_err gn_services_revoke_peer(struct gn_services *all, char why[GN_SPEC_WHY_MAX],
                                                  const char *service, const struct gn_id *peer);

#endif
