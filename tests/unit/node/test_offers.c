/* tests/unit/node/test_offers.c - the rules and the stored format of received folder offers. */
#include <stdlib.h>
#include <string.h>

#include "node/access/invitations.h"
#include "node/access/offers.h"
#include "storage/store/mem_store.h"
#include "tests/support/gn_cmocka.h"

static struct gn_offers offers;
static struct gn_names *names;

static int set_up(void **state)
{
    (void)state;
    assert_int_equal(gn_mem_store_new(&offers.store, gn_alloc_default(), 1U << 24U), GN_OK);
    assert_int_equal(gn_names_new(&names, NULL, offers.store), GN_OK);
    offers.names = names;
    for (uint8_t i = 1; i <= 6; i++) {
        const char name = (char)('a' + i);
        const struct gn_api_name entry = {
            .name = gn_slice_of(&name, 1), .id = {{i}}, .kind = i < 6 ? GN_API_NAME_PEER : GN_API_NAME_SPACE};
        assert_int_equal(gn_names_set(names, &entry), GN_OK);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gn_names_free(names);
    gn_store_close(offers.store);
    return 0;
}

static struct gn_slice message_of(uint8_t issuer, uint8_t folder, const char *name)
{
    static uint8_t buffer[GN_OFFER_MESSAGE_MAX];
    struct gn_service_remote remote = {.peer = {{issuer}}, .has_key = true};
    struct gn_folder_offer offer = {.write = true};
    memcpy(offer.name, name, strlen(name) + 1U);
    gn_id_print(remote.name, &(struct gn_id){{folder}});
    gn_invitation_print(offer.invitation, "ghostfolder:", &remote);
    return gn_folder_offer_encode(buffer, &offer);
}

static enum gn_offer_status receive(uint8_t sender, uint8_t folder, const char *name)
{
    return gn_offers_receive(&offers, &(struct gn_id){{sender}}, message_of(sender, folder, name));
}

static size_t count_offers(enum gn_err expected)
{
    struct gn_stored_list list;
    assert_int_equal(gn_offers_load(&offers, &list), expected);
    const size_t len = list.len;
    gn_stored_list_fini(&list);
    return len;
}

static void only_a_named_peer_can_offer_and_only_its_own_invitation(void **state)
{
    (void)state;
    assert_int_equal(receive(6, 1, "Notes"), GN_OFFER_UNNAMED);
    assert_int_equal(receive(7, 1, "Notes"), GN_OFFER_UNNAMED);
    assert_int_equal(gn_offers_receive(&offers, &(struct gn_id){{1}}, message_of(2, 1, "Notes")), GN_OFFER_FAILED);
    assert_int_equal(receive(1, 1, "../Notes"), GN_OFFER_FAILED);
    assert_int_equal(receive(1, 1, "a\nb"), GN_OFFER_FAILED);
    assert_int_equal(receive(1, 1, "Notes"), GN_OFFER_STORED);
    assert_int_equal(count_offers(GN_OK), 1);
    assert_int_equal(gn_names_mark_removed(names, &(struct gn_id){{1}}, gn_slice_str("")), GN_OK);
    assert_int_equal(count_offers(GN_OK), 0);
    assert_int_equal(receive(1, 1, "Notes"), GN_OFFER_UNNAMED);
}

static void a_full_list_refuses_new_offers_but_replaces_old_ones(void **state)
{
    (void)state;
    for (uint8_t sender = 1; sender <= 4; sender++)
        for (uint8_t folder = 1; folder <= GN_OFFERS_PER_PEER + 1U; folder++)
            assert_int_equal(receive(sender, folder, "a"),
                             folder <= GN_OFFERS_PER_PEER ? GN_OFFER_STORED : GN_OFFER_FULL);
    assert_int_equal(receive(5, 1, "a"), GN_OFFER_FULL);
    assert_int_equal(receive(1, 1, "b"), GN_OFFER_STORED);
    assert_int_equal(count_offers(GN_OK), GN_OFFERS_MAX);
}

static size_t count_stored(const uint8_t *value, size_t len, enum gn_err expected)
{
    assert_int_equal(gn_store_meta_put(offers.store, "folder-offers", gn_slice_of(value, len)), GN_OK);
    return count_offers(expected);
}

static void offers_of_format_1_load_until_they_expire(void **state)
{
    const struct gn_slice message = message_of(1, 1, "Notes");
    uint8_t value[11U + GN_OFFER_MESSAGE_MAX] = {1, 1, [9] = (uint8_t)(message.len >> 8U), (uint8_t)message.len};
    (void)state;
    assert_memory_equal(message.data, "\1\5Notesghostfolder:invite=", 26);
    memcpy(value + 11, message.data, message.len);
    assert_int_equal(count_stored(value, 11U + message.len, GN_OK), 1);
    assert_int_equal(count_stored(value, 10U + message.len, GN_E_CORRUPT), 0);
    assert_int_equal(receive(2, 1, "Other"), GN_OFFER_STORED);
    assert_int_equal(count_offers(GN_OK), 1);
    value[1] = 0;
    assert_int_equal(count_stored(value, 11U + message.len, GN_OK), 0);
    value[0] = 2;
    assert_int_equal(count_stored(value, 11U + message.len, GN_E_VERSION), 0);
}

static void a_lineage_is_stored_where_earlier_releases_ignore_it(void **state)
{
    const struct gn_slice plain = message_of(1, 1, "Notes");
    uint8_t message[GN_OFFER_MESSAGE_MAX] = {3, [1] = 7, [33] = 8};
    const struct gn_slice bytes = gn_slice_of(message, plain.len + 64U);
    struct gn_stored_list list;
    struct gn_slice value;
    (void)state;
    memcpy(message + 65, plain.data + 1, plain.len - 1U);
    assert_int_equal(gn_offers_receive(&offers, &(struct gn_id){{1}}, bytes), GN_OFFER_STORED);
    assert_int_equal(gn_store_meta_get(offers.store, &value, "takeover-offers"), GN_OK);
    assert_int_equal(value.data[0], 1);
    assert_memory_equal(value.data + 11, message, bytes.len);
    assert_int_equal(gn_offers_load(&offers, &list), GN_OK);
    const struct gn_folder_offer *offer = list.items;
    assert_true(list.len == 1 && offer->write && offer->lineage.previous.b[0] == 7 && offer->lineage.first.b[0] == 8);
    gn_stored_list_fini(&list);
    message[1] = 0;
    assert_int_equal(gn_offers_receive(&offers, &(struct gn_id){{1}}, bytes), GN_OFFER_FAILED);
}

static void a_stored_reservation_leaves_no_room_for_another_device(void **state)
{
    struct gn_stored_list list;
    struct gn_invitation invitation = {.ticket.name = "offer"};
    const struct gn_id device = {{1}};
    (void)state;
    gn_id_print(invitation.ticket.service, &invitation.space);
    gn_invitation_reserve(&invitation, &device);
    assert_int_equal(gn_invitations_load(&list, gn_alloc_default(), offers.store), GN_OK);
    assert_int_equal(gn_stored_list_replace(&list, NULL, &invitation, NULL, NULL), GN_OK);
    gn_stored_list_fini(&list);
    assert_int_equal(gn_invitations_load(&list, gn_alloc_default(), offers.store), GN_OK);
    const struct gn_invitation *loaded = list.items;
    assert_true(gn_invitation_is_reserved(loaded) && gn_invitation_is_waiting(loaded));
    assert_true(gn_service_ticket_is_full(&loaded->ticket));
    assert_true(gn_service_ticket_has_device(&loaded->ticket, &device));
    gn_stored_list_fini(&list);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_a_named_peer_can_offer_and_only_its_own_invitation, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_full_list_refuses_new_offers_but_replaces_old_ones, set_up, tear_down),
        cmocka_unit_test_setup_teardown(offers_of_format_1_load_until_they_expire, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lineage_is_stored_where_earlier_releases_ignore_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_stored_reservation_leaves_no_room_for_another_device, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
