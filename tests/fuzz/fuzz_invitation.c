/* tests/fuzz/fuzz_invitation.c - the text of an invitation, the issuer's response, offers, and the stored lists. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/access/invitations.h"
#include "node/access/messages.h"
#include "node/access/offers.h"
#include "storage/store/mem_store.h"
#include "tests/support/fuzz.h"

/* An invitation must never be a valid ticket, because an earlier release would then join with it. */
static void check_text(struct gn_slice input)
{
    struct gn_service_remote a, b;
    struct gn_kv_ticket ticket;
    struct gn_id space, again;
    char printed[GN_INVITATION_TEXT_MAX], *text = calloc(input.len + 1U, 1);
    GN_CHECK(text);
    if (input.len > 0)
        memcpy(text, input.data, input.len);
    if (gn_invitation_parse(&a, &space, GN_INVITATION_SPACE_SCHEME, text) == GN_OK) {
        gn_invitation_print(printed, GN_INVITATION_SPACE_SCHEME, &a);
        GN_CHECK(gn_invitation_parse(&b, &again, GN_INVITATION_SPACE_SCHEME, printed) == GN_OK);
        GN_CHECK(gn_id_eq(&space, &again) && gn_id_eq(&a.peer, &b.peer) && memcmp(a.key, b.key, sizeof a.key) == 0);
        GN_CHECK(gn_kv_ticket_parse(&ticket, printed, strlen(printed)) == GN_E_INVALID);
    }
    free(text);
}

static void check_response(struct gn_slice input)
{
    const struct gn_id space = {{0}};
    enum gn_invitation_status status = GN_INVITATION_FAILED;
    struct gn_kv_ticket ticket;
    char printed[GN_KV_TICKET_MAX + 1U];
    if (gn_invitation_read_response(&status, &ticket, &space, input) || status != GN_INVITATION_ACCEPTED)
        return;
    GN_CHECK(gn_id_eq(&ticket.space, &space));
    gn_kv_ticket_print(printed, &ticket);
}

static bool is_open(const void *owner, const void *item)
{
    const struct gn_invitation *invitation = item;
    (void)owner;
    GN_CHECK(invitation->ticket.devices_len <= (invitation->ticket.once ? 1U : GN_SERVICE_TICKET_DEVICES_MAX));
    return true;
}

static void check_stored(struct gn_slice input)
{
    const struct gn_alloc *alloc = gn_alloc_default();
    struct gn_stored_list list = {.items = NULL}, tickets = {.items = NULL};
    struct gn_store *store = NULL;
    GN_CHECK(gn_mem_store_new(&store, alloc, 1U << 24U) == GN_OK);
    if (gn_store_meta_put(store, GN_INVITATIONS_VALUE, input) == GN_OK &&
        gn_invitations_load(&list, alloc, store) == GN_OK) {
        const size_t len = list.len;
        GN_CHECK(gn_stored_list_replace(&list, NULL, NULL, is_open, NULL) == GN_OK);
        gn_stored_list_fini(&list);
        GN_CHECK(gn_invitations_load(&list, alloc, store) == GN_OK && list.len == len);
    }
    if (gn_store_meta_put(store, "service-ticket-devices", input) == GN_OK &&
        gn_service_tickets_load(&tickets, alloc, store) == GN_OK)
        for (size_t i = 0; i < tickets.len; i++)
            GN_CHECK(gn_service_tickets_at(&tickets, i)->once && gn_service_tickets_at(&tickets, i)->devices_len <= 1U);
    gn_stored_list_fini(&tickets);
    gn_stored_list_fini(&list);
    gn_store_close(store);
}

static void check_offers(struct gn_slice input)
{
    uint8_t buffer[GN_OFFER_MESSAGE_MAX];
    struct gn_folder_offer offer;
    struct gn_offers offers = {.host = NULL};
    struct gn_stored_list list = {.items = NULL};
    struct gn_names *names = NULL;
    if (gn_folder_offer_decode(&offer, input))
        GN_CHECK(gn_slice_eq(input, gn_folder_offer_encode(buffer, &offer)));
    GN_CHECK(gn_mem_store_new(&offers.store, gn_alloc_default(), 1U << 24U) == GN_OK);
    GN_CHECK(gn_names_new(&names, NULL, offers.store) == GN_OK);
    offers.names = names;
    if (gn_store_meta_put(offers.store, GN_OFFERS_VALUE, input) == GN_OK && gn_offers_load(&offers, &list) == GN_OK)
        GN_CHECK(list.len == 0); /* No sender has a name. */
    gn_stored_list_fini(&list);
    gn_names_free(names);
    gn_store_close(offers.store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_slice input = gn_slice_of(data, size);
    check_text(input);
    check_response(input);
    check_stored(input);
    check_offers(input);
    return 0;
}
