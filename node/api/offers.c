/* node/api/offers.c - the operations that offer a synced folder to a device, and that list, accept and decline offers.
 */
#include "node/access/offers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "node/access/issuer.h"
#include "node/folders/folders.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/service.h"
#include "node/state.h"
#include "transport/link/link_request.h"

extern const struct gn_api_ops gn_api_invitations_ops;

/* ---- Sending ---- */

struct delivery {
    struct gn_node_activity activity;
    struct gn_node *node;
    struct gn_api_call *call;
    struct gn_id device;
    char device_name[GN_API_NAME_MAX + 1U];
    struct gn_folder_offer offer; /* `id` is the id of the invitation, or "" before the invitation exists. */
    struct gn_link_request *request;
};

/* After a failure the device may still have received the offer, so the invitation is revoked. */
static void end_delivery(struct delivery *d, enum gn_err err, const char *reason)
{
    char why[GN_API_DETAIL_MAX];
    gn_list_remove(&d->activity.node);
    gn_link_request_cancel(d->request);
    if (err) {
        const enum gn_err revoked = gn_issuer_revoke(d->node->issuer, why, gn_slice_str(d->offer.id));
        (void)snprintf(why, sizeof why, "cannot offer the folder to %s: %s%s", d->device_name,
                       reason ? reason : gn_err_text(err),
                       revoked && revoked != GN_E_NOT_FOUND ? ". The offer stays open" : "");
        gn_api_fail(d->call, err, why);
    } else {
        gn_api_done(d->call, &(struct gn_api_invitation){.id = d->offer.id, .expires = d->offer.expires});
    }
    free(d);
}

static void on_device_reply(void *delivery, enum gn_err err, struct gn_slice reply, struct gn_link_stream *stream)
{
    const unsigned status = !err && reply.len == 1 ? reply.data[0] : GN_OFFER_FAILED;
    (void)stream;
    if (err == GN_E_REFUSED || err == GN_E_UNSUPPORTED)
        end_delivery(delivery, GN_E_REFUSED, "the device is busy, or its release is too old for offers");
    else if (err)
        end_delivery(delivery, GN_E_UNREACHABLE, "the device cannot be reached. Try again when it is running");
    else if (status == GN_OFFER_UNNAMED)
        end_delivery(delivery, GN_E_REFUSED,
                     "the device has no name for this node, or has removed it. Pair the two devices first");
    else if (status == GN_OFFER_FULL)
        end_delivery(delivery, GN_E_REFUSED, "the device has too many open offers. Accept or decline some there");
    else if (status != GN_OFFER_STORED)
        end_delivery(delivery, GN_E_REFUSED, "the device cannot store the offer. Its log names the cause");
    else
        end_delivery(delivery, GN_OK, NULL);
}

static void on_delivery_cancel(struct gn_api_call *call)
{
    end_delivery(call->work, GN_E_CANCELLED, NULL);
}

static void on_delivery_close(struct gn_node_activity *activity)
{
    end_delivery(GN_CONTAINER_OF(activity, struct delivery, activity), GN_E_CLOSED, "this node is stopping");
}

static void on_invitation_created(struct gn_api_call *inner, enum gn_err err, const char *detail, const void *result)
{
    struct delivery *d = inner->asker;
    const struct gn_api_invitation *invitation = result;
    uint8_t buffer[GN_OFFER_MESSAGE_MAX];
    if (!err) {
        (void)snprintf(d->offer.id, sizeof d->offer.id, "%s", invitation->id);
        (void)snprintf(d->offer.invitation, sizeof d->offer.invitation, "%s", invitation->text);
        d->offer.expires = invitation->expires;
        const struct gn_link_request_config config = {.kind = GN_LINK_OFFER,
                                                      .peer.id = d->device,
                                                      .message = gn_folder_offer_encode(buffer, &d->offer),
                                                      .reply_max = 1,
                                                      .done = on_device_reply,
                                                      .user = d};
        err = gn_link_request_start(&d->request, gn_host_links(d->node->host), &config);
    }
    if (err)
        end_delivery(d, err, detail);
}

static void copy_folder_name(void *data, const struct gn_api_folder *folder, enum gn_folders_state state)
{
    struct gn_folder_offer *offer = data;
    const char *slash = strrchr(folder->path, '/');
    const struct gn_slice name = gn_slice_str(slash && slash[1] && gn_utf8_is_printable(slash) ? slash + 1 : "folder");
    (void)state;
    if (gn_id_eq(&folder->id, &offer->folder))
        memcpy(offer->name, name.data, gn_utf8_cut(name.data, name.len, GN_OFFER_NAME_MAX));
}

/* Returns the local name of the other device that `text` identifies, or an empty slice. */
static struct gn_slice find_device(const struct gn_node *n, struct gn_id *out, struct gn_slice text)
{
    if (gn_id_parse(out, (const char *)text.data, text.len) == GN_OK)
        text = gn_names_of(n->names, out);
    return gn_names_find_peer(n->names, out, text) && !gn_id_eq(out, gn_host_id(n->host)) ? gn_names_of(n->names, out)
                                                                                          : gn_slice_str("");
}

/* Returns the reason why the device would not get the offered permission, or NULL. */
static const char *check_recipient(const struct gn_node *n, const struct gn_folder_offer *offer,
                                   const struct gn_id *device)
{
    struct gn_spaces_parts parts;
    const struct gn_rekeying *rekeying = gn_spaces_rekeying(n->spaces, &offer->folder);
    if (gn_names_is_removed(n->names, device))
        return "cannot offer the folder to a removed device. Readmit the device first";
    if (!rekeying || !gn_spaces_parts(n->spaces, &offer->folder, &parts))
        return NULL; /* The creation of the invitation reports this error. */
    if (gn_rekeying_refuses(rekeying, device))
        return "cannot offer the folder, because a rekey has removed the device from it. "
               "The owner must first run 'ghostnet folder rekey FOLDER --with DEVICE'";
    if (offer->write && !gn_replica_ticket(parts.replica)->is_owner)
        return "only the folder's owner can offer write access. Make the offer there, or omit --write. "
               "If the owner is lost, run 'ghostnet folder takeover FOLDER'";
    if (!offer->write && gn_folders_is_writer(n->folders, &offer->folder, device))
        return "cannot offer read-only access, because the device already has write access. "
               "The owner can end that access with 'ghostnet folder revoke FOLDER DEVICE'";
    return NULL;
}

static void send_offer(void *node, struct gn_api_call *call, const struct gn_api_offer_send *req)
{
    struct gn_node *n = node;
    struct gn_api_invitation_new invitation = {.space = req->folder,
                                               .right = req->write ? GN_API_SPACE_WRITE : GN_API_SPACE_READ};
    struct gn_folder_offer offer = {.folder = req->folder, .write = req->write};
    struct delivery *d = NULL;
    const char *refusal = NULL;
    const struct gn_slice name = find_device(n, &invitation.device, req->device);
    gn_folders_visit(n->folders, copy_folder_name, &offer);
    if (n->closing)
        gn_api_fail(call, GN_E_CLOSED, "the node is stopping");
    else if (!*offer.name)
        gn_api_fail(call, GN_E_NOT_FOUND, "this node has no such synced folder. See 'ghostnet folder list'");
    else if (name.len == 0)
        gn_api_fail(call, GN_E_NOT_FOUND,
                    "unknown device: expected the name of a paired device from 'ghostnet access'");
    else if ((refusal = check_recipient(n, &offer, &invitation.device)))
        gn_api_fail(call, GN_E_REFUSED, refusal);
    else if (!(d = malloc(sizeof *d)))
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
    if (!d)
        return;
    *d = (struct delivery){
        .activity.close = on_delivery_close, .node = n, .call = call, .device = invitation.device, .offer = offer};
    GN_CHECK(name.len < sizeof d->device_name);
    invitation.name = memcpy(d->device_name, name.data, name.len);
    gn_list_push_back(&n->activities, &d->activity.node);
    call->work = d;
    call->cancel = on_delivery_cancel;
    /* This operation finishes synchronously. */
    gn_api_invitations_ops.invitation_new(n, &(struct gn_api_call){.finish = on_invitation_created, .asker = d},
                                          &invitation);
}

/* ---- Received offers ---- */

/* Fails the call and returns false after an error. Otherwise the caller frees the list. */
static bool load_offers(const struct gn_node *n, struct gn_api_call *call, struct gn_stored_list *out)
{
    char why[GN_API_DETAIL_MAX];
    *out = (struct gn_stored_list){.items = NULL};
    const enum gn_err err = n->closing ? GN_E_CLOSED : gn_offers_load(&n->offers, out);
    if (!err)
        return true;
    gn_stored_list_fini(out);
    (void)snprintf(why, sizeof why, "cannot read the folder offers: %s", gn_err_text(err));
    gn_api_fail(call, err, why);
    return false;
}

static void list_offers(void *node, struct gn_api_call *call)
{
    const struct gn_node *n = node;
    struct gn_api_offer items[GN_OFFERS_MAX];
    struct gn_stored_list list;
    if (!load_offers(n, call, &list))
        return;
    for (size_t i = 0; i < list.len; i++) {
        const struct gn_folder_offer *o = (const struct gn_folder_offer *)list.items + i;
        items[i] = (struct gn_api_offer){.id = o->id,
                                         .folder = o->folder,
                                         .device = o->sender,
                                         .name = o->name,
                                         .device_name = gn_names_of(n->names, &o->sender),
                                         .write = o->write,
                                         .expires = o->expires};
    }
    gn_api_done(call, &(struct gn_api_offers){.items = items, .len = list.len});
    gn_stored_list_fini(&list);
}

/* Fails the call and returns false unless exactly one offer has `text` as its id or name. */
static bool find_offer(const struct gn_node *n, struct gn_api_call *call, struct gn_folder_offer *out,
                       struct gn_slice text)
{
    size_t matches = 0;
    struct gn_stored_list list;
    if (!load_offers(n, call, &list))
        return false;
    for (size_t i = 0; i < list.len; i++) {
        const struct gn_folder_offer *o = (const struct gn_folder_offer *)list.items + i;
        if (gn_slice_eq(text, gn_slice_of(o->id, strlen(o->id))) || gn_slice_eq(text, gn_slice_str(o->name))) {
            *out = *o;
            matches++;
        }
    }
    gn_stored_list_fini(&list);
    if (matches == 0)
        gn_api_fail(call, GN_E_NOT_FOUND, "no open offer has this id or name. See 'ghostnet folder offers'");
    else if (matches > 1)
        gn_api_fail(call, GN_E_INVALID, "several offers have this name: expected an id from 'ghostnet folder offers'");
    return matches == 1;
}

struct acceptance {
    struct gn_api_call join, *call;
    struct gn_node *node;
    struct gn_folder_offer offer;
};

static void on_offer_joined(struct gn_api_call *join, enum gn_err err, const char *detail, const void *result)
{
    struct acceptance *a = GN_CONTAINER_OF(join, struct acceptance, join);
    if (!err && !a->node->closing) /* An offer that cannot be deleted stays listed, and is harmless. */
        (void)!gn_offers_delete(&a->node->offers, a->offer.id);
    a->call->finish(a->call, err, detail, result);
    free(a);
}

static void on_acceptance_cancel(struct gn_api_call *call)
{
    struct gn_api_call *join = call->work;
    join->gone = true;
    if (join->cancel)
        join->cancel(join);
}

static void accept_offer(void *node, struct gn_api_call *call, const struct gn_api_offer_accept *req)
{
    struct gn_folder_offer offer;
    if (!find_offer(node, call, &offer, req->offer))
        return;
    struct acceptance *a = malloc(sizeof *a);
    if (!a) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *a = (struct acceptance){.join.finish = on_offer_joined, .call = call, .node = node, .offer = offer};
    call->work = &a->join;
    call->cancel = on_acceptance_cancel;
    gn_api_invitations_ops.folder_add(node, &a->join,
                                      &(struct gn_api_folder_add){.path = req->path,
                                                                  .ticket = offer.invitation,
                                                                  .is_on_tcp = req->is_on_tcp,
                                                                  .must_be_reader = !offer.write,
                                                                  .is_offer = true,
                                                                  .replace = req->replace});
}

static void decline_offer(void *node, struct gn_api_call *call, const struct gn_slice *text)
{
    const struct gn_node *n = node;
    struct gn_folder_offer offer;
    if (!find_offer(n, call, &offer, *text))
        return;
    const enum gn_err err = gn_offers_delete(&n->offers, offer.id);
    if (err)
        gn_api_fail(call, err, NULL);
    else
        gn_api_done(call, NULL);
}

const struct gn_api_ops gn_api_offers_ops = {
    .offer_send = send_offer, .offers = list_offers, .offer_accept = accept_offer, .offer_decline = decline_offer};
