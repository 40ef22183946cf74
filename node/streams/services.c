/* node/streams/services.c - reads service requests from peers, checks their access, and connects them to the exposed
 * local sockets. */
#include "node/streams/services.h"

#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "node/host/host.h"
#include "node/names/names.h"
#include "node/streams/socket.h"
#include "node/system/name_service.h"
#include "node/traversal/resolve.h"
#include "transport/udp/os_sockaddr.h"

/* ---- Access ---- */

struct gn_service *gn_services_find(const struct gn_services *all, const char *name)
{
    GN_LIST_FOR (n, &all->list) {
        struct gn_service *service = GN_CONTAINER_OF(n, struct gn_service, node);
        if (strcmp(service->spec.name, name) == 0)
            return service;
    }
    return NULL;
}

struct gn_bridge *gn_services_find_waiting(const struct gn_services *all, const char *name, uint64_t number)
{
    GN_LIST_FOR (n, &all->bridges->list) {
        struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        if (b->number == number)
            return b->inbound && !b->ops && !b->ended && !b->declined && strcmp(b->request.name, name) == 0 ? b : NULL;
    }
    return NULL;
}

/* Returns true if the ticket `name` of `service` is the service's single-use ticket. `service` may be NULL. A stored
 * ticket with that name does not apply to such a service, because it was printed for another purpose. */
static bool is_single_use(const struct gn_service *service, const char *name)
{
    return service && (service->once || service->on_access_changed) && strcmp(name, GN_SERVICE_DEFAULT_TICKET) == 0;
}

const struct gn_service_ticket *gn_services_find_ticket(const struct gn_services *all, const char *service,
                                                        const char *name)
{
    const struct gn_service *exposed = gn_services_find(all, service);
    const gn_wall_s now = gn_os_clock_wall();
    return is_single_use(exposed, name) && exposed->single_use.expires > now
               ? &exposed->single_use
               : gn_service_tickets_find(&all->tickets, service, name, now);
}

static void report_access_change(const struct gn_service *service)
{
    if (service->on_access_changed)
        service->on_access_changed(service->observer.data);
}

/* Keeps a new or changed ticket of `service`. */
static enum gn_err save_ticket(struct gn_services *all, struct gn_service *service,
                               const struct gn_service_ticket *ticket)
{
    if (is_single_use(service, ticket->name)) {
        service->single_use = *ticket;
        report_access_change(service);
        return GN_OK;
    }
    gn_host_flush(all->host);
    return gn_service_tickets_put(&all->tickets, ticket, gn_os_clock_wall());
}

static bool has_ticket(const struct gn_services *all, const struct gn_service_ticket *ticket, const struct gn_id *peer,
                       const struct gn_service_request *request)
{
    return ticket->expires > gn_os_clock_wall() && strcmp(ticket->service, request->name) == 0 &&
           gn_link_service_verify(request, ticket->key, peer, &all->bridges->self) &&
           (!ticket->once || ticket->devices_len == 0 || gn_service_ticket_has_device(ticket, peer));
}

/* Returns the ticket that admits the request, or NULL. */
static const struct gn_service_ticket *find_presented(const struct gn_services *all, const struct gn_service *service,
                                                      const struct gn_id *peer,
                                                      const struct gn_service_request *request)
{
    if (!service->spec.tickets || !request->has_proof)
        return NULL;
    if (has_ticket(all, &service->single_use, peer, request))
        return &service->single_use;
    for (size_t i = 0; i < all->tickets.len; i++) {
        const struct gn_service_ticket *ticket = gn_service_tickets_at(&all->tickets, i);
        if (!is_single_use(service, ticket->name) && has_ticket(all, ticket, peer, request))
            return ticket;
    }
    return NULL;
}

/* Records the caller in the ticket that it has presented. Returns false if a ticket for one device cannot be bound to
 * the caller. The callers of a gateway are temporary nodes, so they are recorded only in such a ticket. */
static bool record_device(struct gn_services *all, struct gn_service *service, const struct gn_id *peer,
                          const struct gn_service_request *request)
{
    const struct gn_service_ticket *ticket = find_presented(all, service, peer, request);
    if (!ticket || gn_service_ticket_is_full(ticket) || gn_service_ticket_has_device(ticket, peer) ||
        (service->checks_callers && !ticket->once))
        return true;
    struct gn_service_ticket changed = *ticket;
    changed.devices[changed.devices_len++] = *peer;
    const bool admits = save_ticket(all, service, &changed) == GN_OK || !changed.once;
    sodium_memzero(&changed, sizeof changed);
    return admits;
}

/* Returns the time until which `peer` may use the service, or 0 if the peer has no access. `service` may be NULL. */
static gn_wall_s access_until(const struct gn_services *all, const struct gn_service *service, const struct gn_id *peer,
                              const struct gn_service_request *request)
{
    if (!service || gn_names_is_removed(all->names, peer))
        return 0;
    if (service->spec.anyone || (service->checks_callers && !request->has_proof) ||
        gn_spec_allows(&service->spec, peer))
        return UINT64_MAX;
    const struct gn_service_ticket *ticket = find_presented(all, service, peer, request);
    return ticket ? ticket->expires : 0;
}

static void recheck_streams(struct gn_services *all)
{
    GN_LIST_FOR (n, &all->bridges->list) {
        struct gn_bridge *b = GN_CONTAINER_OF(n, struct gn_bridge, node);
        if (!b->inbound)
            continue;
        b->expires = access_until(all, gn_services_find(all, b->request.name), &b->peer, &b->request);
        if (b->expires == 0)
            gn_bridge_abort(b, GN_E_PERMISSION, "the caller's access was revoked");
    }
}

/* Returns false only if the kernel confirms that the IP address does not belong to this machine. */
static bool may_be_local(struct gn_addr addr)
{
    struct sockaddr_storage local;
    addr.port = 0;
    const socklen_t len = gn_os_sockaddr_set(&local, &addr);
    const int fd = socket(local.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return true;
    const bool foreign = bind(fd, (struct sockaddr *)&local, len) != 0 && errno == EADDRNOTAVAIL;
    (void)close(fd);
    return !foreign;
}

static bool is_control_api(const struct gn_services *all, const struct gn_service_target *target)
{
    char path[PATH_MAX];
    struct stat api, other;
    if (target->addr.family == GN_ADDR_NONE) {
        (void)snprintf(path, sizeof path, "%s/api.sock", all->data_dir);
        return stat(path, &api) == 0 && stat(target->path, &other) == 0 && api.st_dev == other.st_dev &&
               api.st_ino == other.st_ino;
    }
    for (size_t i = 0; i < all->api_ports_len; i++)
        if (all->api_ports[i] == target->addr.port)
            return may_be_local(target->addr) ||
                   (target->fallback.family != GN_ADDR_NONE && may_be_local(target->fallback));
    return false;
}

void gn_services_protect_port(struct gn_services *all, uint16_t port)
{
    GN_CHECK(all->api_ports_len < GN_SERVICES_API_LISTENERS);
    all->api_ports[all->api_ports_len++] = port;
}

/* ---- Targets ---- */

/* The target is checked again for each stream, because its name, address or path may have come to refer to the control
 * API since the service was exposed. */
static void connect_target(const struct gn_services *all, struct gn_bridge *b, const struct gn_service_target *target)
{
    if (is_control_api(all, target))
        gn_bridge_respond(b, "the target is the node's control API");
    else
        gn_bridge_socket_connect(b, target);
}

/* The endpoint of a stream while the name of its target is being resolved. */
struct lookup {
    const struct gn_services *all;
    struct gn_bridge *bridge;
    struct gn_resolve *resolve;
};

static void ignore_resume(void *lookup)
{
    (void)lookup;
}

static void cancel_lookup(void *data, const struct gn_bridge *b)
{
    struct lookup *l = data;
    gn_resolve_cancel(l->resolve);
    gn_alloc_free(b->all->alloc, l);
}

static void on_target_resolved(void *data, enum gn_err err, const struct gn_addr *addrs, size_t len)
{
    struct lookup *l = data;
    struct gn_bridge *b = l->bridge;
    gn_bridge_attach(b, NULL, NULL);
    if (err)
        gn_bridge_respond(b, err == GN_E_NOT_FOUND ? "its name does not resolve" GN_NAME_SERVICE_ADVICE
                                                   : gn_err_text(err));
    else if (!b->ended && !b->declined)
        connect_target(
            l->all, b,
            &(struct gn_service_target){.addr = addrs[0],
                                        .fallback = len > 1 ? addrs[1] : (struct gn_addr){.family = GN_ADDR_NONE}});
    gn_alloc_free(b->all->alloc, l);
}

static void resolve_target(const struct gn_services *all, struct gn_bridge *b, const char *target)
{
    static const struct gn_bridge_end ops = {.resume = ignore_resume, .closed = cancel_lookup};
    struct lookup *l = gn_alloc_zeroed(b->all->alloc, 1, sizeof *l);
    enum gn_err err = GN_E_NO_MEMORY;
    if (l) {
        *l = (struct lookup){.all = all, .bridge = b};
        gn_bridge_attach(b, &ops, l);
        err = gn_resolve_begin(&l->resolve, b->all->loop, b->all->alloc, target, on_target_resolved, l);
    }
    if (err)
        gn_bridge_respond(b, gn_err_text(err));
}

/* ---- Callers ---- */

static void reject_caller(struct gn_link_stream *link, enum gn_service_status status)
{
    const uint8_t response = (uint8_t)status;
    if (gn_link_write(link, gn_slice_of(&response, 1), true))
        gn_link_abort(link, GN_LINK_INTERNAL);
}

/* Checks that the peer may use the requested service. If it may, connects its stream to the service's local socket. */
static void admit_caller(struct gn_services *all, struct gn_link_stream *link, const struct gn_service_request *request)
{
    const struct gn_id *peer = &gn_link_peer(link)->id;
    struct gn_service *service = gn_services_find(all, request->name);
    const gn_wall_s until = access_until(all, service, peer, request);
    struct gn_bridge *b = NULL;
    if (!service || until == 0) {
        all->denied++;
        GN_LOG(all->bridges->log, GN_LOG_DEBUG, "stream.denied", GN_F_STR("service", request->name),
               GN_F_ID("peer", peer));
        reject_caller(link, GN_SERVICE_DENIED);
        if (service && service->observer.notify)
            service->observer.notify(service->observer.data, GN_BRIDGE_DENIED, peer, "access denied");
        return;
    }
    /* A service that is open to anyone accepts streams only while less than half of the node's stream limit is in
     * use, so that unknown peers cannot starve the other services. */
    const bool crowded =
        (service->spec.anyone || service->checks_callers) && all->bridges->len >= all->bridges->max / 2;
    const enum gn_err err = crowded || (service->once && service->used) || !record_device(all, service, peer, request)
                                ? GN_E_FULL
                                : gn_bridge_accept(all->bridges, &b, link, request, &service->observer);
    if (err) {
        reject_caller(link, err == GN_E_EXISTS ? GN_SERVICE_REPEATED : GN_SERVICE_BUSY);
        return;
    }
    b->expires = until;
    service->used = true;
    if (service->on_incoming)
        service->on_incoming(service->observer.data, b);
    else if (service->spec.target.is_named)
        resolve_target(all, b, service->spec.target.text);
    else
        connect_target(all, b, &service->spec.target);
}

static void on_request(void *owner, struct gn_link_stream *link, struct gn_slice message)
{
    struct gn_service_request request;
    size_t len = 0;
    if (gn_link_service_decode_framed(&request, &len, message))
        reject_caller(link, GN_SERVICE_UNSUPPORTED);
    else
        admit_caller(owner, link, &request);
}

static const struct gn_link_protocol protocol = {.kind = GN_LINK_SERVICE,
                                                 .message_max = GN_SERVICE_REQUEST_MAX,
                                                 .message_min = 1,
                                                 .measure = gn_link_service_measure,
                                                 .admit = on_request};

/* ---- Services ---- */

static enum gn_err fail(char why[GN_SPEC_WHY_MAX], enum gn_err err, const char *service, const char *reason)
{
    (void)snprintf(why, GN_SPEC_WHY_MAX, "service '%.63s': %s", service, reason);
    return err;
}

enum gn_err gn_services_add(struct gn_services *all, struct gn_service **out, char why[GN_SPEC_WHY_MAX],
                            const struct gn_service_spec *spec)
{
    if (gn_spec_check_access(why, spec))
        return GN_E_INVALID;
    if (gn_services_find(all, spec->name))
        return fail(why, GN_E_EXISTS, spec->name, "a service with this name is already exposed");
    if (is_control_api(all, &spec->target))
        return fail(why, GN_E_PERMISSION, spec->name, "the node's own control API cannot be exposed");
    if (all->len == GN_SERVICES_MAX)
        return fail(why, GN_E_FULL, spec->name, "a node can expose at most 128 services");
    *out = gn_alloc_zeroed(all->bridges->alloc, 1, sizeof **out);
    if (!*out)
        return fail(why, GN_E_NO_MEMORY, spec->name, gn_err_text(GN_E_NO_MEMORY));
    (*out)->spec = *spec;
    gn_list_push_back(&all->list, &(*out)->node);
    all->len++;
    GN_LOG(all->bridges->log, GN_LOG_INFO, "service.exposed", GN_F_STR("service", spec->name),
           GN_F_STR("target", spec->target.text), GN_F_BOOL("anyone", spec->anyone));
    return GN_OK;
}

void gn_services_update(struct gn_services *all, struct gn_service *service, const struct gn_service_spec *spec)
{
    service->spec = *spec;
    report_access_change(service);
    recheck_streams(all);
}

void gn_services_remove(struct gn_services *all, struct gn_service *service)
{
    GN_LOG(all->bridges->log, GN_LOG_INFO, "service.withdrawn", GN_F_STR("service", service->spec.name));
    gn_bridges_abort_owned(all->bridges, &service->observer, "the service was withdrawn");
    GN_CHECK(all->len > 0 && gn_list_is_linked(&service->node));
    gn_list_remove(&service->node);
    all->len--;
    sodium_memzero(&service->single_use, sizeof service->single_use);
    gn_alloc_free(all->bridges->alloc, service);
}

enum gn_err gn_services_issue(struct gn_services *all, struct gn_service_ticket *out, char why[GN_SPEC_WHY_MAX],
                              const struct gn_service_ticket *wanted, gn_time_us ttl)
{
    const char *service = wanted->service, *name = wanted->name;
    struct gn_service *exposed = gn_services_find(all, service);
    const gn_wall_s now = gn_os_clock_wall();
    const struct gn_service_ticket *existing = gn_service_tickets_find(&all->tickets, service, name, now);
    if (is_single_use(exposed, name))
        existing = exposed->single_use.expires > now ? &exposed->single_use : NULL;
    if (!exposed)
        return fail(why, GN_E_NOT_FOUND, service, "no service with this name is exposed");
    if (!exposed->spec.tickets)
        return fail(why, GN_E_INVALID, service,
                    "the service does not accept tickets. Expose it with --ticket, or add 'ticket' to its setting");
    if (existing && wanted->once && !existing->once)
        return fail(why, GN_E_EXISTS, service,
                    "a ticket with this name exists, and is not limited to one device. Choose another name");
    *out = existing ? *existing : (struct gn_service_ticket){.expires = GN_SERVICE_TICKET_NEVER, .once = wanted->once};
    if (existing && ttl == 0)
        return GN_OK;
    if (!existing) {
        (void)snprintf(out->service, sizeof out->service, "%s", service);
        (void)snprintf(out->name, sizeof out->name, "%s", name);
        randombytes_buf(out->key, sizeof out->key);
    }
    if (ttl > 0)
        out->expires = now + (ttl - 1U) / GN_SECONDS(1) + 1U;
    const enum gn_err err = save_ticket(all, exposed, out);
    if (err == GN_E_FULL)
        return fail(why, err, service, "a node can have at most 256 tickets. Revoke an unused ticket");
    if (err)
        (void)snprintf(why, GN_SPEC_WHY_MAX, "cannot store the ticket: %s", gn_err_text(err));
    recheck_streams(all);
    return err;
}

enum gn_err gn_services_revoke_ticket(struct gn_services *all, char why[GN_SPEC_WHY_MAX], const char *service,
                                      const char *name)
{
    struct gn_service *exposed = gn_services_find(all, service);
    gn_host_flush(all->host);
    enum gn_err err = gn_service_tickets_delete(&all->tickets, service, name, gn_os_clock_wall());
    if (is_single_use(exposed, name) && exposed->single_use.expires > 0) {
        sodium_memzero(&exposed->single_use, sizeof exposed->single_use);
        report_access_change(exposed);
        err = err == GN_E_NOT_FOUND ? GN_OK : err;
    }
    if (err == GN_E_NOT_FOUND)
        (void)snprintf(why, GN_SPEC_WHY_MAX, "service '%.63s' has no ticket called '%.63s'", service, name);
    else if (err)
        (void)snprintf(why, GN_SPEC_WHY_MAX,
                       "cannot store the revocation: %s. The ticket is still valid until the service is withdrawn",
                       gn_err_text(err));
    recheck_streams(all);
    return err;
}

enum gn_err gn_services_revoke_peer(struct gn_services *all, char why[GN_SPEC_WHY_MAX], const char *service,
                                    const struct gn_id *peer)
{
    struct gn_service *exposed = gn_services_find(all, service);
    if (!exposed)
        return fail(why, GN_E_NOT_FOUND, service, "no service with this name is exposed");
    if (!gn_spec_allows(&exposed->spec, peer))
        return fail(why, GN_E_NOT_FOUND, service, "this peer is not in the list of allowed peers");
    if (exposed->permanent)
        return fail(why, GN_E_REFUSED, service,
                    "the configuration file allows this peer. Use 'ghostnet service revoke', or remove the peer there "
                    "and run 'ghostnet config reload'");
    (void)gn_spec_disallow(&exposed->spec, peer);
    report_access_change(exposed);
    recheck_streams(all);
    return GN_OK;
}

void gn_services_init(struct gn_services *all)
{
    gn_list_init(&all->list);
    gn_link_admission_start(&all->admission, all->bridges->links, &protocol, all);
}

void gn_services_close(struct gn_services *all)
{
    gn_link_admission_stop(&all->admission);
    for (struct gn_list_node *n; (n = gn_list_first(&all->list));)
        gn_services_remove(all, GN_CONTAINER_OF(n, struct gn_service, node));
    gn_stored_list_fini(&all->tickets);
}
