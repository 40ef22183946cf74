/* node/access/issuer.c - creates invitations, and sends a ticket to each device that proves an invitation's secret. */
#include "node/access/issuer.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/base32.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/access/messages.h"
#include "node/spaces/members/members.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/spaces.h"
#include "node/spaces/tickets.h"
#include "overlay/sodium_crypto.h"
#include "transport/link/link_admission.h"

#define ID_BYTES 5U

struct gn_issuer {
    struct gn_issuer_config config;
    struct gn_stored_list list;
    struct gn_link_admission admission;
};

/* ---- The list ---- */

/* Returns false if this node is not a member of the space. */
static bool hash_current_key(const struct gn_issuer *issuer, uint8_t out[32], const struct gn_id *space)
{
    struct gn_spaces_parts parts;
    if (!gn_spaces_parts(issuer->config.spaces, space, &parts))
        return false;
    const struct gn_kv_ticket *ticket = gn_replica_ticket(parts.replica);
    (void)crypto_generichash(out, 32, (const uint8_t *)"ghostnet invitation", 19, ticket->read_key,
                             sizeof ticket->read_key);
    return true;
}

static bool is_invitation_open(const void *issuer, const void *item)
{
    const struct gn_invitation *invitation = item;
    uint8_t hash[sizeof invitation->key_hash];
    return invitation->ticket.expires > gn_os_clock_wall() && hash_current_key(issuer, hash, &invitation->space) &&
           (gn_invitation_is_waiting(invitation) || memcmp(hash, invitation->key_hash, sizeof hash) == 0);
}

const struct gn_invitation *gn_issuer_next(const struct gn_issuer *issuer, size_t *cursor)
{
    const struct gn_invitation *all = issuer->list.items;
    while (*cursor < issuer->list.len) {
        const struct gn_invitation *invitation = &all[(*cursor)++];
        if (is_invitation_open(issuer, invitation))
            return invitation;
    }
    return NULL;
}

static enum gn_err store_change(struct gn_issuer *issuer, char why[GN_API_DETAIL_MAX],
                                const struct gn_invitation *removed, const struct gn_invitation *added)
{
    gn_host_flush(issuer->config.host);
    const enum gn_err err = gn_stored_list_replace(&issuer->list, removed, added, is_invitation_open, issuer);
    if (err == GN_E_FULL && !removed)
        (void)snprintf(why, GN_API_DETAIL_MAX, "a node can have at most %u open invitations. Revoke an unused one",
                       GN_INVITATIONS_MAX);
    else if (err)
        (void)snprintf(why, GN_API_DETAIL_MAX, "cannot store the invitations, so they are unchanged: %s",
                       gn_err_text(err));
    return err;
}

const struct gn_invitation *gn_issuer_find(const struct gn_issuer *issuer, struct gn_slice id)
{
    size_t cursor = 0;
    for (const struct gn_invitation *invitation; (invitation = gn_issuer_next(issuer, &cursor));)
        if (gn_slice_eq(id, gn_slice_str(invitation->ticket.name)))
            return invitation;
    return NULL;
}

enum gn_err gn_issuer_revoke(struct gn_issuer *issuer, char why[GN_API_DETAIL_MAX], struct gn_slice id)
{
    const struct gn_invitation *invitation = gn_issuer_find(issuer, id);
    if (invitation)
        return store_change(issuer, why, invitation, NULL);
    (void)snprintf(why, GN_API_DETAIL_MAX, "no open invitation has this id. See 'ghostnet access'");
    return GN_E_NOT_FOUND;
}

enum gn_err gn_issuer_cancel_offers(struct gn_issuer *issuer, const struct gn_id *device)
{
    char why[GN_API_DETAIL_MAX];
    enum gn_err err = GN_OK;
    size_t cursor = 0;
    for (const struct gn_invitation *invitation; !err && (invitation = gn_issuer_next(issuer, &cursor));) {
        if (gn_invitation_is_reserved(invitation) && gn_service_ticket_has_device(&invitation->ticket, device)) {
            err = store_change(issuer, why, invitation, NULL);
            cursor = 0;
        }
    }
    return err;
}

/* The invitation ends after `ttl_s`, which is 0 for the default, or at the next rekey. */
static void start_lifetime(const struct gn_issuer *issuer, struct gn_invitation *invitation, uint32_t ttl_s)
{
    invitation->ticket.expires = gn_os_clock_wall() + (ttl_s ? ttl_s : GN_API_INVITATION_TTL_S);
    (void)hash_current_key(issuer, invitation->key_hash, &invitation->space);
}

enum gn_err gn_issuer_mark_delivered(struct gn_issuer *issuer, char why[GN_API_DETAIL_MAX],
                                     const struct gn_invitation *invitation, uint32_t ttl_s)
{
    struct gn_invitation changed = *invitation;
    start_lifetime(issuer, &changed, ttl_s);
    const enum gn_err err = store_change(issuer, why, invitation, &changed);
    sodium_memzero(&changed, sizeof changed);
    return err;
}

/* ---- Tickets ---- */

struct exporting {
    struct gn_api_call call;
    struct gn_kv_ticket *ticket;
    char *why;
    enum gn_err err;
};

static void on_export_finished(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct exporting *e = GN_CONTAINER_OF(call, struct exporting, call);
    const struct gn_api_ticket *exported = result;
    e->err = err ? err : gn_kv_ticket_parse(e->ticket, exported->text, strlen(exported->text));
    (void)snprintf(e->why, GN_API_DETAIL_MAX, "%s", detail ? detail : gn_err_text(e->err));
}

/* gn_spaces_export_ticket finishes synchronously. With the spaces as its `asker`, it also accepts the space of a
 * folder. */
static enum gn_err export_ticket(const struct gn_issuer *issuer, struct gn_kv_ticket *out, char why[GN_API_DETAIL_MAX],
                                 const struct gn_api_space_export_request *req)
{
    struct exporting e = {.call = {.finish = on_export_finished, .asker = issuer->config.spaces}, .ticket = out};
    e.why = why;
    gn_spaces_export_ticket(issuer->config.spaces, &e.call, req);
    return e.err;
}

/* Finds the earlier offer of the space to the request's device. An accepted offer is recognized by the device's name.
 */
static const struct gn_invitation *find_earlier_offer(const struct gn_issuer *issuer,
                                                      const struct gn_api_invitation_new *req)
{
    const struct gn_invitation *accepted = NULL;
    size_t cursor = 0;
    for (const struct gn_invitation *invitation; (invitation = gn_issuer_next(issuer, &cursor));) {
        if (!invitation->ticket.once || !gn_id_eq(&invitation->space, &req->space) ||
            !gn_service_ticket_has_device(&invitation->ticket, &req->device))
            continue;
        if (gn_invitation_is_reserved(invitation))
            return invitation;
        if (strcmp(invitation->writer_name, req->name) == 0)
            accepted = invitation;
    }
    return accepted;
}

enum gn_err gn_issuer_invite(struct gn_issuer *issuer, struct gn_invitation *out, char why[GN_API_DETAIL_MAX],
                             const struct gn_api_invitation_new *req)
{
    /* An owner's ticket requires the same permission as a writer's ticket, and adds no writer. */
    const struct gn_api_space_export_request trial = {
        .space = req->space, .right = req->right == GN_API_SPACE_WRITE ? GN_API_SPACE_OWN : req->right, .name = ""};
    struct gn_kv_ticket ticket;
    uint8_t id[ID_BYTES];
    const enum gn_err err = export_ticket(issuer, &ticket, why, &trial);
    gn_kv_ticket_wipe(&ticket);
    if (err)
        return err;
    if (strlen(req->name) > GN_KV_GRANT_NAME_MAX || !gn_utf8_is_text((const uint8_t *)req->name, strlen(req->name))) {
        (void)snprintf(why, GN_API_DETAIL_MAX, "invalid name: expected at most 32 bytes without control characters");
        return GN_E_INVALID;
    }
    *out = (struct gn_invitation){.space = req->space, .right = req->right, .ticket.once = req->once};
    start_lifetime(issuer, out, req->ttl_s);
    gn_id_print(out->ticket.service, &req->space);
    randombytes_buf(out->ticket.key, sizeof out->ticket.key);
    randombytes_buf(id, sizeof id);
    gn_base32_encode(out->ticket.name, sizeof out->ticket.name, id, sizeof id);
    memcpy(out->writer_name, req->name, strlen(req->name));
    if (!gn_id_is_zero(&req->device))
        gn_invitation_reserve(out, &req->device);
    return store_change(issuer, why, find_earlier_offer(issuer, req), out);
}

/* ---- Redeeming ---- */

/* Exports a ticket for a new device, and records the device on disk. */
static enum gn_err admit_device(struct gn_issuer *issuer, struct gn_kv_ticket *out, char why[GN_API_DETAIL_MAX],
                                const struct gn_invitation *invitation, const struct gn_id *device)
{
    struct gn_invitation changed = *invitation;
    const char *name = *changed.writer_name ? changed.writer_name : changed.ticket.name;
    /* Repeated offers give a device the same writer key, so that one revocation ends its permission. */
    const bool has_device_key = changed.right == GN_API_SPACE_WRITE && gn_invitation_is_reserved(invitation);
    const struct gn_api_space_export_request req = {
        .space = changed.space, .right = has_device_key ? GN_API_SPACE_READ : changed.right, .name = name};
    struct gn_spaces_parts parts;
    enum gn_err err = export_ticket(issuer, out, why, &req);
    if (!err && has_device_key && gn_spaces_parts(issuer->config.spaces, &req.space, &parts)) {
        err = gn_tickets_add_device(parts.replica, out, name, device);
        (void)snprintf(why, GN_API_DETAIL_MAX, "cannot add a writer: %s", gn_err_text(err));
    }
    if (!err) {
        if (gn_invitation_is_reserved(invitation)) { /* An accepted offer is kept only for repeated requests. */
            changed.ticket.devices_len = 0;
            start_lifetime(issuer, &changed, 0);
        }
        memcpy(changed.writer_seeds[changed.ticket.devices_len], out->writer_seed, sizeof out->writer_seed);
        changed.ticket.devices[changed.ticket.devices_len++] = *device;
        err = store_change(issuer, why, invitation, &changed);
    }
    sodium_memzero(&changed, sizeof changed);
    return err;
}

/* Creates the ticket that a recorded device has received before. Returns GN_E_PERMISSION if its writer is revoked. */
static enum gn_err readmit_device(const struct gn_issuer *issuer, struct gn_kv_ticket *out, char why[GN_API_DETAIL_MAX],
                                  const struct gn_invitation *invitation, const struct gn_id *device)
{
    const bool writes = invitation->right == GN_API_SPACE_WRITE;
    const struct gn_api_space_export_request req = {
        .space = invitation->space, .right = writes ? GN_API_SPACE_READ : invitation->right, .name = ""};
    struct gn_sodium_identity writer;
    struct gn_spaces_parts parts;
    const enum gn_err err = export_ticket(issuer, out, why, &req);
    if (err || !writes || !gn_spaces_parts(issuer->config.spaces, &req.space, &parts))
        return err;
    size_t index = 0;
    while (!gn_id_eq(&invitation->ticket.devices[index], device))
        index++;
    memcpy(out->writer_seed, invitation->writer_seeds[index], sizeof out->writer_seed);
    gn_sodium_crypto_identity(&writer, out->writer_seed);
    const struct gn_kv_grant *grant = gn_kv_writers_find(gn_replica_writers(parts.replica), &writer.id);
    gn_sodium_crypto_wipe(&writer);
    if (!grant || grant->until != GN_KV_VERSION_MAX)
        return GN_E_PERMISSION;
    out->can_write = true;
    out->grant = *grant;
    return GN_OK;
}

/* The device has the keys from now on, even if it never syncs. It must therefore be listed as a member. */
static void list_as_member(const struct gn_issuer *issuer, const struct gn_kv_ticket *ticket,
                           const struct gn_contact *device, const struct gn_api_admission *admission,
                           bool is_single_use)
{
    struct gn_spaces_parts parts;
    if (!gn_spaces_parts(issuer->config.spaces, &ticket->space, &parts))
        return;
    gn_rekeying_note_invited(gn_spaces_rekeying(issuer->config.spaces, &ticket->space), &device->id, admission,
                             is_single_use);
    gn_members_add(parts.members, device);
    if (ticket->can_write)
        gn_members_set_writer(parts.members, &device->id, &ticket->grant.writer);
}

static enum gn_invitation_status redeem_for(struct gn_issuer *issuer, struct gn_kv_ticket *out,
                                            const struct gn_service_request *request, const struct gn_contact *device)
{
    const struct gn_invitation *all = issuer->list.items, *invitation = NULL;
    char why[GN_API_DETAIL_MAX];
    struct gn_api_admission admission = {.kind = GN_API_ADMISSION_INVITATION};
    for (size_t i = 0; !invitation && i < issuer->list.len; i++) {
        const struct gn_service_ticket *t = &all[i].ticket;
        if (strcmp(t->service, request->name) == 0 &&
            gn_link_service_verify(request, t->key, &device->id, gn_host_id(issuer->config.host)))
            invitation = &all[i];
    }
    if (!invitation || !is_invitation_open(issuer, invitation))
        return GN_INVITATION_UNKNOWN;
    if (gn_rekeying_refuses(gn_spaces_rekeying(issuer->config.spaces, &invitation->space), &device->id))
        return GN_INVITATION_REMOVED;
    const bool is_single_use = invitation->ticket.once;
    const bool is_listed = gn_service_ticket_has_device(&invitation->ticket, &device->id);
    const bool is_known = is_listed && !gn_invitation_is_reserved(invitation);
    if (!is_listed && gn_service_ticket_is_full(&invitation->ticket))
        return GN_INVITATION_USED;
    (void)snprintf(admission.id, sizeof admission.id, "%.16s", invitation->ticket.name);
    (void)snprintf(admission.label, sizeof admission.label, "%s", invitation->writer_name);
    const enum gn_err err = is_known ? readmit_device(issuer, out, why, invitation, &device->id)
                                     : admit_device(issuer, out, why, invitation, &device->id);
    if (is_known && err == GN_E_PERMISSION)
        return GN_INVITATION_UNKNOWN;
    if (err) {
        GN_LOG(issuer->config.log, GN_LOG_WARN, "invitation.failed", GN_F_STR("invitation", admission.id),
               GN_F_STR("why", why));
        return GN_INVITATION_FAILED;
    }
    if (!is_known)
        GN_LOG(issuer->config.log, GN_LOG_INFO, "invitation.used", GN_F_STR("invitation", admission.id),
               GN_F_ID("peer", &device->id));
    list_as_member(issuer, out, device, &admission, is_single_use);
    return GN_INVITATION_ACCEPTED;
}

static void on_redeem_request(void *owner, struct gn_link_stream *link, struct gn_slice message)
{
    struct gn_issuer *issuer = owner;
    struct gn_service_request request;
    struct gn_kv_ticket ticket = {.can_write = false};
    char response[GN_INVITATION_RESPONSE_MAX + 1U] = "";
    size_t len = 0;
    const enum gn_invitation_status status = gn_link_service_decode(&request, &len, message)
                                                 ? GN_INVITATION_UNKNOWN
                                                 : redeem_for(issuer, &ticket, &request, gn_link_peer(link));
    response[0] = (char)status;
    if (status == GN_INVITATION_ACCEPTED) {
        const struct gn_slice name = gn_names_of(issuer->config.names, &ticket.space);
        if (name.len > 0 && !gn_spaces_is_default(issuer->config.spaces, &ticket.space))
            memcpy(ticket.name, name.data, name.len);
        gn_kv_ticket_print(response + 1, &ticket);
    }
    if (gn_link_write(link, gn_slice_of(response, 1U + strlen(response + 1)), true))
        gn_link_abort(link, GN_LINK_INTERNAL);
    gn_kv_ticket_wipe(&ticket);
    sodium_memzero(response, sizeof response);
}

/* ---- Lifetime ---- */

enum gn_err gn_issuer_new(struct gn_issuer **out, const struct gn_issuer_config *config)
{
    static const struct gn_link_protocol protocol = {.kind = GN_LINK_INVITATION,
                                                     .message_max = GN_SERVICE_REQUEST_MAX,
                                                     .measure = gn_link_service_measure,
                                                     .admit = on_redeem_request};
    struct gn_issuer *issuer = gn_alloc_zeroed(config->alloc, 1, sizeof *issuer);
    *out = NULL;
    if (!issuer)
        return GN_E_NO_MEMORY;
    issuer->config = *config;
    const enum gn_err err = gn_invitations_load(&issuer->list, config->alloc, config->store);
    if (err) {
        gn_issuer_free(issuer);
        return err;
    }
    gn_link_admission_start(&issuer->admission, gn_host_links(config->host), &protocol, issuer);
    *out = issuer;
    return GN_OK;
}

void gn_issuer_free(struct gn_issuer *issuer)
{
    if (!issuer)
        return;
    gn_link_admission_stop(&issuer->admission);
    gn_stored_list_fini(&issuer->list);
    gn_alloc_free(issuer->config.alloc, issuer);
}
