/* tests/unit/node/test_seeds.c - the choice among the addresses of a bootstrap name. */
#include "node/host/seeds.h"
#include "tests/support/gn_cmocka.h"

#define ADDRS 40U

static struct gn_seeds seeds;
static struct gn_rng rng;
static struct gn_addr addrs[ADDRS], chosen[GN_SEEDS_CHOSEN_MAX];

static struct gn_contact contact_at(unsigned index, uint8_t id)
{
    return (struct gn_contact){.id.b = {id}, .addr = addrs[index]};
}

static int set_up(void **state)
{
    (void)state;
    gn_rng_init_test(&rng, 1, 0);
    for (uint8_t i = 0; i < ADDRS; i++)
        addrs[i] = (struct gn_addr){.family = GN_ADDR_V4, .ip = {10, 0, i, 1}, .port = 4747};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gn_seeds_fini(&seeds);
    return 0;
}

static void a_joining_node_uses_every_address_except_its_own(void **state)
{
    uint64_t used = 0;
    (void)state;
    assert_int_equal(gn_seeds_replace(&seeds, addrs, ADDRS), GN_OK);
    assert_false(gn_seeds_match(&seeds, &(struct gn_seeds_view){.own = addrs, .own_len = 1}));
    for (unsigned round = 0; round < 30; round++) {
        assert_int_equal(gn_seeds_choose(&seeds, chosen, &rng, false, 0), GN_SEEDS_CHOSEN_MAX);
        for (unsigned i = 0; i < GN_SEEDS_CHOSEN_MAX; i++)
            used |= UINT64_C(1) << chosen[i].ip[2];
    }
    assert_int_equal(used, (UINT64_C(1) << ADDRS) - 2U);
    assert_int_equal(gn_seeds_count_nodes(&seeds), ADDRS - 1U);
}

static void a_connected_node_contacts_a_silent_address_ever_more_rarely(void **state)
{
    const struct gn_peer_info peer = {.contact = contact_at(0, 1), .live = true};
    size_t contacts = 0;
    (void)state;
    for (gn_time_us now = 0; now < GN_HOURS(1); now += GN_SEEDS_PAUSE_MIN) {
        assert_int_equal(gn_seeds_replace(&seeds, addrs, 2), GN_OK);
        assert_true(gn_seeds_match(&seeds, &(struct gn_seeds_view){.peers = &peer, .peers_len = 1}));
        contacts += gn_seeds_choose(&seeds, chosen, &rng, true, now);
        assert_true(gn_addr_eq(&chosen[0], &addrs[1]));
    }
    assert_int_equal(contacts, 11); /* Seven while the pause doubles, and then one every ten minutes. */
}

static void a_peer_with_several_addresses_counts_once(void **state)
{
    const struct gn_peer_info peer = {.contact = contact_at(9, 1), .live = true};
    (void)state;
    assert_int_equal(gn_seeds_replace(&seeds, addrs, 3), GN_OK);
    for (unsigned i = 0; i < 3; i++) {
        const struct gn_contact from = contact_at(i, 1);
        gn_seeds_note_reply(&seeds, &from, false, 0);
    }
    assert_true(gn_seeds_match(&seeds, &(struct gn_seeds_view){.peers = &peer, .peers_len = 1}));
    assert_int_equal(gn_seeds_count_nodes(&seeds), 1);
    assert_int_equal(gn_seeds_choose(&seeds, chosen, &rng, true, GN_SEEDS_PAUSE_MAX - 1U), 0);
    assert_int_equal(gn_seeds_choose(&seeds, chosen, &rng, true, GN_SEEDS_PAUSE_MAX), 1);
}

static void a_name_leads_only_to_this_node_until_it_gets_another_address(void **state)
{
    const struct gn_contact self = contact_at(0, 1);
    (void)state;
    assert_false(gn_seeds_are_self(&seeds));
    assert_int_equal(gn_seeds_replace(&seeds, addrs, 1), GN_OK);
    gn_seeds_note_reply(&seeds, &self, true, 0);
    for (unsigned i = 1; i <= 2U * GN_SEEDS_ECHOES; i++) {
        assert_false(gn_seeds_are_self(&seeds));
        assert_true(gn_seeds_choose_sample(&seeds, chosen, &rng));
        if (i != GN_SEEDS_ECHOES) /* A load balancer has sent this sample to a node with another key. */
            (void)gn_seeds_note_echoes(&seeds, chosen, 1);
    }
    assert_true(gn_seeds_are_self(&seeds));
    assert_false(gn_seeds_has_peer(&seeds, &addrs[0]));
    assert_int_equal(gn_seeds_replace(&seeds, addrs, 2), GN_OK);
    assert_false(gn_seeds_are_self(&seeds));
    assert_int_equal(gn_seeds_choose(&seeds, chosen, &rng, false, 0), 1);
    assert_true(gn_addr_eq(&chosen[0], &addrs[1]));
}

static void samples_cover_all_addresses_and_find_a_shared_one(void **state)
{
    const struct gn_peer_info peer = {.contact = contact_at(1, 1), .live = true};
    unsigned used = 0;
    (void)state;
    assert_int_equal(gn_seeds_replace(&seeds, addrs, 4), GN_OK);
    assert_true(gn_seeds_match(&seeds, &(struct gn_seeds_view){addrs, 1, &peer, 1}));
    for (unsigned round = 0; round < 50; round++) {
        assert_true(gn_seeds_choose_sample(&seeds, chosen, &rng));
        used |= 1U << chosen[0].ip[2];
    }
    assert_int_equal(used, 0xf);
    gn_seeds_note_stranger(&seeds, &addrs[1]);
    assert_null(gn_seeds_shared_own(&seeds));
    gn_seeds_note_stranger(&seeds, &addrs[0]);
    assert_true(gn_addr_eq(gn_seeds_shared_own(&seeds), &addrs[0]));
    assert_false(gn_seeds_note_echoes(&seeds, &addrs[0], GN_SEEDS_ECHOES));
    assert_null(gn_seeds_shared_own(&seeds));
}

static unsigned count_samples_until_steady(unsigned answered_percent)
{
    unsigned samples = 0;
    gn_seeds_fini(&seeds);
    assert_int_equal(gn_seeds_replace(&seeds, addrs, 1), GN_OK);
    for (; samples < 10000 && !gn_seeds_has_steady(&seeds); samples++) {
        assert_true(gn_seeds_choose_sample(&seeds, chosen, &rng));
        if (gn_rng_below(&rng, 100) < answered_percent)
            gn_seeds_note_sample(&seeds, chosen);
    }
    return samples;
}

static void an_address_is_steady_only_if_most_samples_are_answered(void **state)
{
    (void)state;
    assert_in_range(count_samples_until_steady(100), 20, GN_SEEDS_STEADY);
    assert_in_range(count_samples_until_steady(85), 20, 200);
    assert_int_equal(count_samples_until_steady(40), 10000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_joining_node_uses_every_address_except_its_own, tear_down),
        cmocka_unit_test_teardown(a_connected_node_contacts_a_silent_address_ever_more_rarely, tear_down),
        cmocka_unit_test_teardown(a_peer_with_several_addresses_counts_once, tear_down),
        cmocka_unit_test_teardown(a_name_leads_only_to_this_node_until_it_gets_another_address, tear_down),
        cmocka_unit_test_teardown(samples_cover_all_addresses_and_find_a_shared_one, tear_down),
        cmocka_unit_test_teardown(an_address_is_steady_only_if_most_samples_are_answered, tear_down),
    };
    return cmocka_run_group_tests(tests, set_up, NULL);
}
