/* tests/unit/node/test_service_tickets.c - the proofs and the stored format of service tickets. */
#include <stdio.h>
#include <string.h>

#include "node/access/invitations.h"
#include "storage/store/mem_store.h"
#include "tests/support/gn_cmocka.h"

static void a_proof_is_valid_only_for_its_key_nodes_and_service(void **state)
{
    (void)state;
    const uint8_t key[GN_SERVICE_KEY_BYTES] = {1}, other_key[GN_SERVICE_KEY_BYTES] = {2};
    const struct gn_id caller = {{3}}, server = {{4}}, other = {{5}};
    struct gn_service_request request = {.name = "ssh"};
    assert_false(gn_link_service_verify(&request, key, &caller, &server));
    gn_link_service_prove(&request, key, &caller, &server);
    assert_true(gn_link_service_verify(&request, key, &caller, &server));
    assert_false(gn_link_service_verify(&request, other_key, &caller, &server));
    assert_false(gn_link_service_verify(&request, key, &other, &server));
    assert_false(gn_link_service_verify(&request, key, &caller, &other));
    request.name[0] = 'r';
    assert_false(gn_link_service_verify(&request, key, &caller, &server));
}

static struct gn_stored_list empty_tickets(void)
{
    struct gn_stored_list t;
    struct gn_store *store = NULL;
    assert_int_equal(gn_mem_store_new(&store, gn_alloc_default(), 1U << 20), GN_OK);
    assert_int_equal(gn_service_tickets_load(&t, gn_alloc_default(), store), GN_OK);
    return t;
}

static enum gn_err load_value(struct gn_stored_list *t, const uint8_t *value, size_t len)
{
    gn_stored_list_fini(t);
    assert_int_equal(gn_store_meta_put(t->store, "service-tickets", gn_slice_of(value, len)), GN_OK);
    return gn_service_tickets_load(t, t->alloc, t->store);
}

static void format_1_loads_and_other_values_are_refused(void **state)
{
    (void)state;
    struct gn_stored_list t = empty_tickets();
    uint8_t value[169] = {[0] = 1, [1] = 's', [65] = 'b', [129] = 7, [168] = 100};
    assert_int_equal(load_value(&t, value, sizeof value), GN_OK);
    const struct gn_service_ticket *ticket = gn_service_tickets_find(&t, "s", "b", 99);
    assert_true(ticket && ticket->key[0] == 7);
    assert_null(gn_service_tickets_find(&t, "s", "b", 100));
    assert_int_equal(load_value(&t, value, sizeof value - 1), GN_E_CORRUPT);
    memset(value + 1, 's', 64);
    assert_int_equal(load_value(&t, value, sizeof value), GN_E_CORRUPT);
    value[0] = 2;
    assert_int_equal(load_value(&t, value, sizeof value), GN_E_VERSION);
    gn_store_close(t.store);
}

static void expired_tickets_make_room_in_a_full_table(void **state)
{
    (void)state;
    struct gn_stored_list t = empty_tickets();
    struct gn_service_ticket ticket = {.service = "s"};
    for (unsigned i = 0; i <= GN_SERVICE_TICKETS_MAX; i++) {
        (void)snprintf(ticket.name, sizeof ticket.name, "t%u", i);
        ticket.expires = 10U + i;
        assert_int_equal(gn_service_tickets_put(&t, &ticket, 1), i < GN_SERVICE_TICKETS_MAX ? GN_OK : GN_E_FULL);
    }
    assert_int_equal(gn_service_tickets_put(&t, &ticket, 10), GN_OK);
    gn_stored_list_fini(&t);
    assert_int_equal(gn_service_tickets_load(&t, t.alloc, t.store), GN_OK);
    assert_int_equal(t.len, GN_SERVICE_TICKETS_MAX);
    assert_non_null(gn_service_tickets_find(&t, "s", ticket.name, 10));
    gn_stored_list_fini(&t);
    gn_store_close(t.store);
}

static void an_earlier_release_sees_no_ticket_for_one_device(void **state)
{
    (void)state;
    struct gn_stored_list t = empty_tickets();
    struct gn_service_ticket plain = {.service = "s", .name = "plain", .expires = 9, .devices_len = 2};
    struct gn_service_ticket once = {.service = "s", .name = "once", .expires = 9, .once = true, .devices_len = 1};
    struct gn_slice first;
    plain.devices[1].b[0] = once.devices[0].b[0] = 7;
    assert_int_equal(gn_service_tickets_put(&t, &plain, 1), GN_OK);
    assert_int_equal(gn_service_tickets_put(&t, &once, 1), GN_OK);
    assert_int_equal(gn_store_meta_get(t.store, &first, "service-tickets"), GN_OK);
    assert_int_equal(first.len, 169);
    gn_stored_list_fini(&t);
    assert_int_equal(gn_service_tickets_load(&t, t.alloc, t.store), GN_OK);
    const struct gn_service_ticket *loaded = t.items;
    assert_true(t.len == 2 && loaded[0].devices_len == 2 && gn_service_ticket_has_device(&loaded[0], &once.devices[0]));
    assert_true(loaded[1].once && gn_service_ticket_is_full(&loaded[1]));
    /* An earlier release has revoked the other ticket, which must not return. */
    assert_int_equal(load_value(&t, (const uint8_t[]){1}, 1), GN_OK);
    assert_null(gn_service_tickets_find(&t, "s", "plain", 1));
    gn_stored_list_fini(&t);
    gn_store_close(t.store);
}

static void a_change_that_cannot_be_saved_leaves_the_list_unchanged(void **state)
{
    (void)state;
    struct gn_stored_list t = empty_tickets();
    struct gn_service_ticket ticket = {.service = "s", .name = "a", .expires = 9};
    assert_int_equal(gn_service_tickets_put(&t, &ticket, 1), GN_OK);
    assert_int_equal(gn_store_begin(t.store), GN_OK); /* The open batch makes every change fail. */
    ticket.name[0] = 'b';
    assert_int_not_equal(gn_service_tickets_put(&t, &ticket, 10), GN_OK);
    assert_int_not_equal(gn_service_tickets_delete(&t, "s", "a", 1), GN_OK);
    gn_store_rollback(t.store);
    assert_true(t.len == 1 && gn_service_tickets_find(&t, "s", "a", 1));
    gn_stored_list_fini(&t);
    gn_store_close(t.store);
}

static enum gn_err load_invitations(struct gn_stored_list *list, const uint8_t *value, size_t len)
{
    gn_stored_list_fini(list);
    assert_int_equal(gn_store_meta_put(list->store, "invitations", gn_slice_of(value, len)), GN_OK);
    return gn_invitations_load(list, list->alloc, list->store);
}

static void invitations_of_format_1_load_and_other_values_are_refused(void **state)
{
    (void)state;
    struct gn_stored_list list = empty_tickets();
    uint8_t value[270] = {[0] = 1,   [65] = 'i', [168] = 100, [169] = 1,   [170] = 1,
                          [171] = 7, [235] = 1,  [236] = 1,   [237] = 'b', [238] = 9};
    memset(value + 1, 'a', 52);
    assert_int_equal(load_invitations(&list, value, sizeof value), GN_OK);
    const struct gn_invitation *loaded = list.items;
    assert_true(list.len == 1 && loaded->ticket.once && loaded->ticket.expires == 100);
    assert_true(loaded->ticket.devices[0].b[0] == 7 && loaded->writer_seeds[0][0] == 9);
    assert_true(loaded->right == GN_API_SPACE_WRITE && strcmp(loaded->writer_name, "b") == 0);
    assert_int_equal(load_invitations(&list, value, sizeof value - 1), GN_E_CORRUPT);
    value[0] = 2;
    assert_int_equal(load_invitations(&list, value, sizeof value), GN_E_VERSION);
    gn_store_close(list.store);
}

static void a_request_without_frames_is_unsupported(void **state)
{
    struct gn_service_request request = {.name = "ssh", .framed = true};
    uint8_t bytes[GN_SERVICE_REQUEST_MAX];
    size_t len = 0;
    (void)state;
    const struct gn_slice encoded = gn_slice_of(bytes, gn_link_service_encode(bytes, &request));
    assert_int_equal(gn_link_service_decode_framed(&request, &len, encoded), GN_OK);
    bytes[1] = 0; /* The flags. */
    assert_int_equal(gn_link_service_decode_framed(&request, &len, encoded), GN_E_VERSION);
}

/* Release 0.8.0 redeems an invitation with such a request. */
static void a_request_without_frames_has_no_nonce(void **state)
{
    static const uint8_t bytes[4U + GN_SERVICE_PROOF_BYTES] = {1, 1, 1, 'a', 7}; /* The flags announce a proof. */
    struct gn_service_request request;
    uint8_t encoded[GN_SERVICE_REQUEST_MAX];
    size_t len = 0;
    (void)state;
    assert_int_equal(gn_link_service_decode(&request, &len, gn_slice_of(bytes, sizeof bytes)), GN_OK);
    assert_true(len == sizeof bytes && request.has_proof && request.proof[0] == 7);
    assert_int_equal(gn_link_service_encode(encoded, &request), sizeof bytes);
    assert_memory_equal(encoded, bytes, sizeof bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_without_frames_is_unsupported),
        cmocka_unit_test(a_request_without_frames_has_no_nonce),
        cmocka_unit_test(a_proof_is_valid_only_for_its_key_nodes_and_service),
        cmocka_unit_test(format_1_loads_and_other_values_are_refused),
        cmocka_unit_test(expired_tickets_make_room_in_a_full_table),
        cmocka_unit_test(an_earlier_release_sees_no_ticket_for_one_device),
        cmocka_unit_test(a_change_that_cannot_be_saved_leaves_the_list_unchanged),
        cmocka_unit_test(invitations_of_format_1_load_and_other_values_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
