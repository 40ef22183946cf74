/* node/access/delivery.c - sends each waiting offer to its device, until the device has responded. */
#include "node/access/delivery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/access/issuer.h"
#include "node/api/streams.h"
#include "node/folders/folders.h"
#include "node/folders/lineage.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/spaces.h"
#include "transport/link/link_request.h"

#define DELIVERY_TICK GN_SECONDS(2)
#define DELIVERY_PAUSE_MIN GN_SECONDS(5)
#define DELIVERY_PAUSE_MAX GN_MINUTES(2)

/* A delivery is not a wait, because it continues after its call, and has no call after a restart. */
struct delivery {
    struct gn_list_node entry; /* In the node's list `deliveries`. */
    struct gn_group group;
    struct gn_alarm tick;
    struct gn_node *node;
    struct gn_api_call *call; /* NULL after the first attempt. */
    struct gn_id device;
    struct gn_folder_offer offer; /* `id` is the id of the invitation. */
    struct gn_link_request *request;
    gn_time_us retry_at, pause;
    bool was_connected;
};

static void fail_offer_call(struct delivery *d, enum gn_err err, const char *reason, bool waits)
{
    char why[GN_API_DETAIL_MAX], device[GN_NAMES_LABEL_MAX];
    struct gn_api_call *call = d->call;
    d->call = NULL;
    (void)gn_names_label(d->node->names, device, &d->device, "");
    if (waits)
        (void)snprintf(why, sizeof why,
                       "%s has not received the offer yet, because %s. The offer waits for the next contact. To "
                       "withdraw it, run 'ghostnet access revoke %s'",
                       device, reason, d->offer.id);
    else
        (void)snprintf(why, sizeof why, "cannot offer the folder to %s: %s", device, reason);
    if (call)
        gn_api_fail(call, err, why);
}

static void end_delivery(struct delivery *d)
{
    gn_list_remove(&d->entry);
    gn_link_request_cancel(d->request);
    gn_group_close(&d->group, NULL, NULL);
}

static void withdraw_offer(struct delivery *d, enum gn_err err, const char *reason)
{
    char why[GN_API_DETAIL_MAX];
    const enum gn_err revoked = gn_issuer_revoke(d->node->issuer, why, gn_slice_str(d->offer.id));
    if (!d->call && !revoked)
        GN_LOG(&d->node->log, GN_LOG_WARN, "offer.withdrawn", GN_F_ID("peer", &d->device), GN_F_STR("why", reason));
    fail_offer_call(d, err, reason, revoked && revoked != GN_E_NOT_FOUND);
    end_delivery(d);
}

/* A user who is present learns of a refusal. Without a user, the cause may pass, so the offer continues to wait. */
static void fail_attempt(struct delivery *d, enum gn_err err, const char *reason)
{
    d->pause = gn_time_min(2U * d->pause + DELIVERY_PAUSE_MIN, DELIVERY_PAUSE_MAX);
    d->retry_at = gn_os_clock_now() + d->pause;
    if (d->call && err != GN_E_UNREACHABLE)
        withdraw_offer(d, err, reason);
    else
        fail_offer_call(d, err, reason, true);
}

static void on_device_reply(void *delivery, enum gn_err err, struct gn_slice reply, struct gn_link_stream *stream)
{
    struct delivery *d = delivery;
    char why[GN_API_DETAIL_MAX];
    const unsigned status = !err && reply.len == 1 ? reply.data[0] : GN_OFFER_FAILED;
    const struct gn_invitation *invitation = gn_issuer_find(d->node->issuer, gn_slice_str(d->offer.id));
    const uint32_t lifetime_s = gn_folder_offer_lifetime_s(&d->offer);
    (void)stream;
    if (err == GN_E_REFUSED || err == GN_E_UNSUPPORTED) {
        fail_attempt(d, GN_E_REFUSED, "the device is busy, or its release is too old for offers");
    } else if (err) {
        fail_attempt(d, GN_E_UNREACHABLE, "the device cannot be reached");
    } else if (status == GN_OFFER_UNNAMED) {
        withdraw_offer(d, GN_E_REFUSED,
                       "the device has no name for this node, or has removed it. Pair the two devices first");
    } else if (status == GN_OFFER_FULL) {
        fail_attempt(d, GN_E_REFUSED, "the device has too many open offers. Accept or decline some there");
    } else if (status != GN_OFFER_STORED) {
        fail_attempt(d, GN_E_REFUSED, "the device cannot store the offer. Its log names the cause");
    } else if (invitation && (err = gn_issuer_mark_delivered(d->node->issuer, why, invitation, lifetime_s))) {
        fail_attempt(d, err, gn_err_text(err));
    } else {
        const gn_wall_s expires = gn_os_clock_wall() + lifetime_s;
        if (d->call)
            gn_api_done(d->call, &(struct gn_api_invitation){.id = d->offer.id, .expires = expires});
        end_delivery(d);
    }
}

static void send_offer_message(struct delivery *d)
{
    uint8_t buffer[GN_OFFER_MESSAGE_MAX];
    const struct gn_link_request_config config = {.kind = GN_LINK_OFFER,
                                                  .peer.id = d->device,
                                                  .message = gn_folder_offer_encode(buffer, &d->offer),
                                                  .reply_max = 1,
                                                  .done = on_device_reply,
                                                  .user = d};
    const enum gn_err err = gn_link_request_start(&d->request, gn_host_links(d->node->host), &config);
    if (err)
        fail_attempt(d, err, gn_err_text(err));
}

static void copy_folder_name(void *data, const struct gn_api_folder *folder, enum gn_folders_state state)
{
    struct gn_folder_offer *offer = data;
    const char *slash = strrchr(folder->path, '/');
    const struct gn_slice name = gn_slice_str(slash && slash[1] && gn_utf8_is_printable(slash) ? slash + 1 : "folder");
    (void)state;
    if (gn_id_eq(&folder->id, &offer->folder))
        (void)snprintf(offer->name, sizeof offer->name, "%.*s",
                       (int)gn_utf8_cut(name.data, name.len, GN_OFFER_NAME_MAX), (const char *)name.data);
}

/* Each attempt has a new message, because this node's addresses may have changed. */
static void attempt_delivery(struct delivery *d, const struct gn_invitation *invitation)
{
    struct gn_service_remote remote;
    gn_api_ticket_remote(d->node, &remote, &invitation->ticket);
    gn_invitation_print(d->offer.invitation, GN_API_FOLDER_TICKET_PREFIX, &remote);
    gn_folders_visit(d->node->folders, copy_folder_name, &d->offer);
    d->offer.lineage = gn_folders_lineage_load(d->node->spaces, &d->offer.folder);
    send_offer_message(d);
}

static void on_delivery_tick(void *delivery)
{
    struct delivery *d = delivery;
    const struct gn_node *n = d->node;
    const struct gn_invitation *invitation = gn_issuer_find(n->issuer, gn_slice_str(d->offer.id));
    const bool is_connected = gn_links_connected(gn_host_links(n->host), &d->device);
    const bool is_due = gn_os_clock_now() >= d->retry_at || (is_connected && !d->was_connected);
    d->was_connected = is_connected;
    if (!invitation || !gn_invitation_is_waiting(invitation)) {
        fail_offer_call(d, GN_E_CANCELLED, "the offer was withdrawn, replaced or used meanwhile", false);
        end_delivery(d);
    } else if (gn_names_of(n->names, &d->device).len == 0 ||
               gn_rekeying_refuses(gn_spaces_rekeying(n->spaces, &d->offer.folder), &d->device)) {
        withdraw_offer(d, GN_E_REFUSED, "the device has lost its name, or was removed from the folder");
    } else if (is_due && !d->request) {
        attempt_delivery(d, invitation);
    }
}

static void on_delivery_cancel(struct gn_api_call *call)
{
    withdraw_offer(call->work, GN_E_CANCELLED, "the request was cancelled");
}

void gn_delivery_start(struct gn_node *n, struct gn_api_call *call, const struct gn_invitation *invitation)
{
    struct delivery *d = malloc(sizeof *d);
    if (!d) {
        if (call)
            gn_api_fail(call, GN_E_NO_MEMORY, "there is no memory to send the offer, so it waits for a restart");
        return;
    }
    *d = (struct delivery){.node = n,
                           .call = call,
                           .device = invitation->ticket.devices[0],
                           .offer = {.folder = invitation->space, .write = invitation->right == GN_API_SPACE_WRITE}};
    memcpy(d->offer.id, invitation->ticket.name, sizeof d->offer.id - 1U);
    gn_list_push_back(&n->deliveries, &d->entry);
    gn_group_init(&d->group, &n->loop, NULL, free, d);
    gn_alarm_init(&d->tick, &d->group, on_delivery_tick, d);
    gn_alarm_repeat(&d->tick, 0, DELIVERY_TICK);
    if (call) {
        call->work = d;
        call->cancel = on_delivery_cancel;
    }
}

void gn_delivery_resume(struct gn_node *n)
{
    size_t cursor = 0;
    for (const struct gn_invitation *invitation; n->issuer && (invitation = gn_issuer_next(n->issuer, &cursor));)
        if (gn_invitation_is_waiting(invitation))
            gn_delivery_start(n, NULL, invitation);
}

void gn_delivery_stop(struct gn_node *n)
{
    while (!gn_list_is_empty(&n->deliveries)) {
        struct delivery *d = GN_CONTAINER_OF(gn_list_first(&n->deliveries), struct delivery, entry);
        fail_offer_call(d, GN_E_CLOSED, "this node is stopping", true);
        end_delivery(d);
    }
}
