/* node/access/permissions.c - lists who can use each folder, space, service and share, and the open tickets. */
#include "node/access/permissions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "node/access/issuer.h"
#include "node/api/rekey.h"
#include "node/folders/folders.h"
#include "node/gateway/gateway.h"
#include "node/rotation/key_history.h"
#include "node/spaces/rekey/epochs.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/spaces.h"
#include "node/streams/streams.h"
#include "node/traversal/traversal.h"

struct collector {
    struct gn_permissions *out;
    struct gn_node *node;
    enum gn_api_access_basis everyone; /* The basis on which every node of the network is admitted. */
    struct gn_api_resource space;      /* The space or folder that is being listed. */
};

/* ---- The snapshot ---- */

const void *gn_permissions_copy(struct gn_permissions *p, const void *data, size_t len)
{
    void *copy = calloc(len + 1U, 1);
    if (!copy || !gn_buffer_append(&p->copies, gn_alloc_default(), &copy, sizeof copy)) {
        free(copy);
        p->has_failed = true;
        return NULL;
    }
    return len > 0 ? memcpy(copy, data, len) : copy;
}

void gn_permissions_fini(struct gn_permissions *p)
{
    const struct gn_slice copies = gn_buffer_slice(&p->copies);
    for (size_t at = 0; at < copies.len; at += sizeof(void *)) {
        void *copy = NULL;
        memcpy(&copy, copies.data + at, sizeof copy);
        free(copy);
    }
    gn_buffer_fini(&p->copies, gn_alloc_default());
    gn_buffer_fini(&p->granted_bytes, gn_alloc_default());
    gn_buffer_fini(&p->open_bytes, gn_alloc_default());
    gn_buffer_fini(&p->tickets_bytes, gn_alloc_default());
}

static const char *copy_text(const struct collector *c, struct gn_slice text)
{
    return gn_permissions_copy(c->out, text.data, text.len);
}

static struct gn_api_resource named_resource(const struct collector *c, enum gn_api_access_kind kind, const char *name)
{
    return (struct gn_api_resource){.kind = kind, .name = copy_text(c, gn_slice_str(name))};
}

static void add_permission(const struct collector *c, const struct gn_api_permission *permission)
{
    struct gn_buffer *list = gn_id_is_zero(&permission->peer) ? &c->out->open_bytes : &c->out->granted_bytes;
    c->out->has_failed |= !gn_buffer_append(list, gn_alloc_default(), permission, sizeof *permission);
}

static void add_open(const struct collector *c, struct gn_api_resource resource, const char *right,
                     enum gn_api_access_basis basis)
{
    add_permission(c, &(struct gn_api_permission){.resource = resource, .right = right, .basis = basis});
}

static void add_granted(const struct collector *c, struct gn_api_resource resource, const char *right,
                        const struct gn_id *peer)
{
    if (!gn_id_is_zero(peer))
        add_permission(c, &(struct gn_api_permission){.resource = resource, .right = right, .peer = *peer});
}

/* Copies the strings and the devices of `ticket`. */
static void add_ticket(const struct collector *c, struct gn_api_open_ticket ticket)
{
    ticket.id = copy_text(c, gn_slice_str(ticket.id));
    ticket.name = copy_text(c, gn_slice_str(ticket.name ? ticket.name : ""));
    ticket.devices = gn_permissions_copy(c->out, ticket.devices, ticket.devices_len * sizeof *ticket.devices);
    c->out->has_failed |= !gn_buffer_append(&c->out->tickets_bytes, gn_alloc_default(), &ticket, sizeof ticket);
}

static struct gn_api_open_ticket describe_issued(const struct gn_service_ticket *t, const char *type,
                                                 struct gn_api_resource resource, const char *right)
{
    return (struct gn_api_open_ticket){.type = type,
                                       .id = t->name,
                                       .resource = resource,
                                       .right = right,
                                       .expires = t->expires,
                                       .once = t->once,
                                       .devices = t->devices,
                                       .devices_len = t->devices_len};
}

/* ---- Spaces and folders ---- */

/* Omits a successor key without a user, because no ticket contains that key. */
static void collect_write_tickets(const struct collector *c, const struct gn_api_rekey_report *report)
{
    struct gn_spaces_parts parts;
    if (!gn_spaces_parts(c->node->spaces, &c->space.id, &parts))
        return;
    const struct gn_kv_writers *writers = gn_replica_writers(parts.replica);
    struct gn_id *devices = calloc(report->members_len + 1U, sizeof *devices);
    c->out->has_failed |= !devices;
    for (size_t i = 0; devices && i < writers->len; i++) {
        const struct gn_kv_grant *grant = &writers->items[i];
        char id[GN_ID_TEXT_LEN + 1], name[GN_KV_GRANT_NAME_MAX + 1U] = "";
        struct gn_api_open_ticket ticket = {.type = "ticket",
                                            .id = id,
                                            .name = name,
                                            .resource = c->space,
                                            .right = "write",
                                            .expires = UINT64_MAX,
                                            .devices = devices};
        if (grant->until != GN_KV_VERSION_MAX || gn_kv_writers_is_retired(writers, &grant->writer))
            continue;
        gn_id_print(id, &grant->writer);
        memcpy(name, grant->name, grant->name_len);
        for (const struct gn_api_rekey_member *m = report->members; m < report->members + report->members_len; m++)
            if (m->state != GN_API_REKEY_REMOVED && gn_id_eq(&m->writer, &grant->writer))
                devices[ticket.devices_len++] = m->id;
        if (ticket.devices_len > 0 || !gn_epochs_is_successor(writers->epochs, &grant->writer))
            add_ticket(c, ticket);
    }
    free(devices);
}

static void on_members(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    static const char *const rights[] = {[GN_API_REKEY_UNKNOWN] = "member",
                                         [GN_API_REKEY_READER] = "read",
                                         [GN_API_REKEY_WRITER] = "write",
                                         [GN_API_REKEY_OWNER] = "own"};
    const struct collector *c = call->asker;
    const struct gn_api_rekey_report *report = result;
    (void)detail;
    c->out->has_failed |= err && err != GN_E_NOT_FOUND;
    if (err)
        return;
    for (const struct gn_api_rekey_member *m = report->members; m < report->members + report->members_len; m++)
        if (gn_api_rekey_has_access(c->node, &report->space, m) && !gn_id_is_zero(&m->id))
            add_permission(
                c, &(struct gn_api_permission){
                       .resource = c->space, .right = rights[m->role], .peer = m->id, .admission = m->admission});
    collect_write_tickets(c, report);
}

static void collect_space(struct collector *c, enum gn_api_access_kind kind, const struct gn_id *id,
                          struct gn_slice name)
{
    static const char *const rights[] = {[GN_API_SPACE_READ] = "read",
                                         [GN_API_SPACE_WRITE] = "write",
                                         [GN_API_SPACE_OWN] = "own",
                                         [GN_API_SPACE_KEEP] = "store"};
    size_t cursor = 0;
    c->space = (struct gn_api_resource){.kind = kind, .id = *id, .name = copy_text(c, name)};
    gn_spaces_rekey_state(c->node->spaces, &(struct gn_api_call){.finish = on_members, .asker = c}, id);
    add_open(c, c->space, "read", GN_API_BY_TICKET);
    for (const struct gn_invitation *invitation; (invitation = gn_issuer_next(c->node->issuer, &cursor));) {
        struct gn_api_open_ticket ticket =
            describe_issued(&invitation->ticket, "invitation", c->space, rights[invitation->right]);
        ticket.name = invitation->writer_name;
        if (gn_invitation_is_reserved(invitation)) {
            ticket.offered_to = ticket.devices[0];
            ticket.devices_len = 0;
        }
        if (gn_id_eq(&invitation->space, id))
            add_ticket(c, ticket);
    }
}

static void on_spaces(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct collector *c = call->asker;
    const struct gn_api_spaces *spaces = result;
    (void)detail;
    c->out->has_failed |= err != GN_OK;
    for (size_t i = 0; !err && i < spaces->len; i++) {
        const struct gn_api_space *space = &spaces->items[i];
        collect_space(c, GN_API_ACCESS_SPACE, &space->id, gn_names_of(c->node->names, &space->id));
        if (space->is_public && !space->is_sealed)
            add_open(c, c->space, "read", c->everyone);
    }
}

static void collect_folder(void *collector, const struct gn_api_folder *folder, enum gn_folders_state state)
{
    (void)state;
    collect_space(collector, GN_API_ACCESS_FOLDER, &folder->id, gn_slice_str(folder->path));
}

/* ---- Services, the gateway and forwards ---- */

static bool is_gateway(const struct gn_node *n, const char *service)
{
    return n->gateway && strcmp(service, GN_GATEWAY_SERVICE) == 0;
}

/* Fills `out` with the access rules that the settings give to a service. Returns false if there are none. */
static bool read_configured(const struct gn_node *n, struct gn_service_spec *out, const char *service)
{
    char why[GN_SPEC_WHY_MAX];
    if (is_gateway(n, service)) {
        *out = gn_gateway_access(n->config);
        return true;
    }
    for (size_t i = 0; i < gn_config_len(n->config, GN_CONF_EXPOSE); i++)
        if (gn_spec_service_line(out, why, gn_config_text_at(n->config, GN_CONF_EXPOSE, i), &n->streams->names) ==
                GN_OK &&
            strcmp(out->name, service) == 0)
            return true;
    return false;
}

bool gn_permissions_is_configured(const struct gn_node *n, const char *service, const struct gn_id *peer)
{
    struct gn_service_spec spec;
    return read_configured(n, &spec, service) && gn_spec_allows(&spec, peer);
}

static struct gn_api_resource service_resource(const struct collector *c, const char *service)
{
    return named_resource(c, is_gateway(c->node, service) ? GN_API_ACCESS_GATEWAY : GN_API_ACCESS_SERVICE, service);
}

static void collect_service_ticket(const struct collector *c, const struct gn_service_ticket *ticket)
{
    if (ticket->expires <= gn_os_clock_wall())
        return;
    struct gn_api_permission permission = {.resource = service_resource(c, ticket->service),
                                           .right = "use",
                                           .basis = GN_API_BY_TICKET,
                                           .ticket = copy_text(c, gn_slice_str(ticket->name))};
    add_ticket(c, describe_issued(ticket, "ticket", permission.resource, "use"));
    for (size_t i = 0; i < ticket->devices_len; i++) {
        permission.peer = ticket->devices[i];
        add_permission(c, &permission);
    }
}

/* A peer that only the settings allow is listed too, because it gets access at the next reload. */
static void collect_service(const struct collector *c, const struct gn_service *service)
{
    const struct gn_api_resource resource = service_resource(c, service->spec.name);
    struct gn_service_spec configured;
    if (service->spec.anyone)
        add_open(c, resource, "use", c->everyone);
    for (size_t i = 0; i < service->spec.allow_len; i++)
        add_granted(c, resource, "use", &service->spec.allow[i]);
    if (read_configured(c->node, &configured, service->spec.name))
        for (size_t i = 0; i < configured.allow_len; i++)
            if (!gn_spec_allows(&service->spec, &configured.allow[i]))
                add_granted(c, resource, "use", &configured.allow[i]);
    collect_service_ticket(c, &service->single_use);
}

static void collect_streams(const struct collector *c)
{
    const struct gn_node_streams *s = c->node->streams;
    char address[GN_ADDR_TEXT_MAX];
    GN_LIST_FOR (at, &s->services.list)
        collect_service(c, GN_CONTAINER_OF(at, struct gn_service, node));
    for (size_t i = 0; i < s->services.tickets.len; i++)
        collect_service_ticket(c, gn_service_tickets_at(&s->services.tickets, i));
    GN_LIST_FOR (at, &s->forwards.list) {
        const struct gn_forward *f = GN_CONTAINER_OF(at, struct gn_forward, node);
        gn_addr_print(address, &f->bound);
        add_granted(c, named_resource(c, GN_API_ACCESS_FORWARD, address), "use", &f->spec.remote.peer);
    }
    if (c->node->gateway && c->node->gateway->links.len > 0)
        add_open(c, named_resource(c, GN_API_ACCESS_GATEWAY, c->node->gateway->origin), "use", GN_API_BY_LINK);
}

/* ---- Shared files ---- */

/* A node can serve thousands of files without restriction, so those files share one entry. */
static void add_open_shares(const struct collector *c, size_t count, enum gn_api_access_basis basis)
{
    char name[64];
    (void)snprintf(name, sizeof name, "%zu %s", count, count == 1 ? "file or folder" : "files and folders");
    if (count > 0)
        add_open(c, named_resource(c, GN_API_ACCESS_SHARE, name), "read", basis);
}

static void collect_shares(const struct collector *c)
{
    struct gn_api_file file;
    size_t public_len = 0, linked_len = 0;
    for (uint32_t cursor = 0; gn_files_next_listed(c->node->files, &file, &cursor);) {
        const struct gn_id *peers = NULL;
        size_t len = 0;
        public_len += file.is_public;
        linked_len += !file.is_public && !file.restricted;
        if (!file.restricted || !gn_files_peers_of(c->node->files, &peers, &len, &file.root))
            continue;
        struct gn_api_resource share = named_resource(c, GN_API_ACCESS_SHARE, file.path ? file.path : file.name);
        share.id = file.root;
        for (size_t i = 0; i < len; i++)
            add_granted(c, share, "read", &peers[i]);
    }
    add_open_shares(c, public_len, c->everyone);
    add_open_shares(c, linked_len, GN_API_BY_LINK);
}

/* ---- The network ---- */

static void collect_network(const struct collector *c)
{
    const struct gn_node *n = c->node;
    const struct gn_api_resource network =
        named_resource(c, GN_API_ACCESS_NETWORK, gn_config_text(n->config, GN_CONF_NETWORK));
    const char *listen = gn_config_text(n->config, GN_CONF_RELAY_LISTEN);
    struct gn_traversal_status status = {.relaying = false};
    struct gn_key_history history;
    struct gn_api_name entry;
    char why[GN_WHY_MAX];
    add_open(c, network, "use", c->everyone);
    if (n->reach)
        gn_traversal_status(n->reach, &status);
    if (status.relaying)
        add_open(c, named_resource(c, GN_API_ACCESS_RELAY, "for peers behind NAT"), "use", c->everyone);
    if (*listen)
        add_open(c, named_resource(c, GN_API_ACCESS_RELAY, listen), "use", c->everyone);
    if (!n->rotation)
        return;
    if (gn_key_history_load(&history, why, n->dir.path))
        history.removed.len = 0;
    for (struct gn_slice rest = gn_names_entries(n->names); gn_names_next(&entry, &rest);)
        if (entry.kind == GN_API_NAME_PEER && !gn_key_set_has(&history.removed, &entry.id))
            add_granted(c, network, "rotate-key", &entry.id);
}

enum gn_err gn_permissions_collect(struct gn_permissions *out, struct gn_node *n)
{
    const bool has_key = *gn_config_text(n->config, GN_CONF_NETWORK_KEY) != '\0';
    struct collector c = {.out = out, .node = n, .everyone = has_key ? GN_API_BY_NETWORK_KEY : GN_API_BY_ANYONE};
    *out = (struct gn_permissions){.has_failed = false};
    if (n->closing)
        return GN_E_CLOSED;
    gn_folders_visit(n->folders, collect_folder, &c);
    gn_spaces_all(n->spaces, &(struct gn_api_call){.finish = on_spaces, .asker = &c});
    collect_streams(&c);
    collect_shares(&c);
    collect_network(&c);
    out->granted = (void *)out->granted_bytes.data;
    out->granted_len = gn_buffer_slice(&out->granted_bytes).len / sizeof *out->granted;
    out->open = (void *)out->open_bytes.data;
    out->open_len = gn_buffer_slice(&out->open_bytes).len / sizeof *out->open;
    out->tickets = (void *)out->tickets_bytes.data;
    out->tickets_len = gn_buffer_slice(&out->tickets_bytes).len / sizeof *out->tickets;
    return out->has_failed ? GN_E_NO_MEMORY : GN_OK;
}

const char *gn_permissions_label(struct gn_permissions *p, const struct gn_node *n, const struct gn_id *peer)
{
    struct gn_api_name entry;
    for (size_t i = 0; i < p->granted_len; i++)
        if (*p->granted[i].admission.label && gn_id_eq(&p->granted[i].peer, peer))
            return p->granted[i].admission.label;
    for (struct gn_slice rest = gn_names_removed_entries(n->names); gn_names_next(&entry, &rest);)
        if (gn_id_eq(&entry.id, peer))
            return gn_permissions_copy(p, entry.name.data, entry.name.len);
    return NULL;
}
