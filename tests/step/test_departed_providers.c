/* tests/step/test_departed_providers.c - the records of departed providers do not hide a running provider. */
#include "tests/support/gn_cmocka.h"

#include "tests/support/step_net.h"

#define LASTING 5U
#define READER 1U
#define MIRROR 4U

static struct step_net *n;

static struct step_net_op *run(unsigned node, struct gn_command command)
{
    command.target = (struct gn_id){{1, 2, 3}};
    struct step_net_op *op = step_net_command(n, node, &command);

    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    return op;
}

static void join(unsigned node)
{
    assert_int_equal(run(node, (struct gn_command){.type = GN_CMD_BOOTSTRAP, .contact = step_net_contact(n, 0)})->err,
                     GN_OK);
}

static enum gn_err provide(unsigned node)
{
    return run(node, (struct gn_command){.type = GN_CMD_PROVIDE})->err;
}

static struct step_net_op *search(void)
{
    return run(READER, (struct gn_command){.type = GN_CMD_GET_PROVIDERS});
}

/* The mirror announces itself first. The jobs are DHT clients, so the lasting nodes store every record. */
static void start(unsigned jobs, struct step_net_config config)
{
    config.nodes = LASTING + jobs + 1U;
    config.first_client = LASTING;
    n = step_net_new(&config);
    for (unsigned i = 1; i < LASTING; i++) {
        join(i);
    }
    step_net_run(n, GN_SECONDS(30));
    assert_int_equal(provide(MIRROR), GN_OK);
    step_net_run(n, GN_SECONDS(2));
    for (unsigned i = LASTING; i < LASTING + jobs; i++) {
        join(i);
        assert_int_equal(provide(i), GN_OK);
    }
    step_net_run(n, GN_SECONDS(5));
}

static int end(void **state)
{
    (void)state;
    step_net_free(n);
    return 0;
}

static void stop_jobs(unsigned jobs)
{
    for (unsigned i = LASTING; i < LASTING + jobs; i++) {
        step_net_kill(n, i);
    }
}

static bool is_found_first(unsigned node)
{
    const struct gn_contact contact = step_net_contact(n, node);

    return gn_id_eq(&search()->owners[0], &contact.id);
}

static void search_for(unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        (void)search();
        step_net_run(n, GN_SECONDS(1));
    }
}

static void the_oldest_provider_is_reported_first_soon_after_100_others_have_stopped_together(void **state)
{
    (void)state;
    start(100, (struct step_net_config){.seed = 1});
    stop_jobs(100);
    (void)search();
    step_net_run(n, GN_SECONDS(6));
    assert_true(search()->queries > 0); /* The local records of silent providers do not end the search. */
    assert_true(is_found_first(MIRROR));
    assert_int_equal(step_net_stored(n, READER), 101); /* A silent provider may be running behind a NAT. */
    search_for(10);
    const uint64_t pings = step_net_queries_to_dead(n);
    search_for(10);
    assert_int_equal(step_net_queries_to_dead(n), pings);
}

static void check_full_list(struct step_net_config config)
{
    const unsigned jobs = 23, late = LASTING + jobs;

    config.providers_per_key_max = jobs + 1U;
    start(jobs, config);
    join(late);
    search_for(5);
    assert_int_not_equal(provide(late), GN_OK);
    stop_jobs(jobs);
    search_for(8);
    assert_int_equal(provide(late), GN_OK);
    assert_true(is_found_first(late));
    assert_int_equal(step_net_stored(n, READER), jobs + 1U);
    step_net_kill(n, late);
    search_for(8);
    assert_true(is_found_first(MIRROR));
}

static void a_full_list_replaces_only_a_provider_that_has_failed_a_ping(void **state)
{
    (void)state;
    check_full_list((struct step_net_config){.seed = 2});
}

static void a_full_list_of_one_subnet_replaces_only_a_provider_that_has_failed_a_ping(void **state)
{
    (void)state;
    check_full_list((struct step_net_config){.seed = 3, .local = true, .mode = GN_MODE_SERVER});
}

static void a_sole_holder_lists_as_many_running_providers_as_a_result_can_hold(void **state)
{
    (void)state;
    start(70, (struct step_net_config){.seed = 4});
    step_net_mute(n, READER, true);
    assert_int_equal(search()->records, 64);
}

static bool is_listed_early(unsigned node)
{
    const struct gn_contact contact = step_net_contact(n, node);
    const struct step_net_op *op = search();

    for (unsigned i = 0; i < op->records && i < STEP_NET_OWNERS_MAX; i++) {
        if (gn_id_eq(&op->owners[i], &contact.id)) {
            return true;
        }
    }
    return false;
}

/* The providers that respond to pings may have stopped providing. */
static void the_newest_provider_is_listed_early_although_a_nat_blocks_its_pings(void **state)
{
    (void)state;
    start(40, (struct step_net_config){.seed = 5});
    step_net_block_queries(n, LASTING, true);
    assert_int_equal(provide(LASTING), GN_OK);
    for (unsigned i = 0; i < 200; i++) {
        assert_true(is_listed_early(LASTING));
        step_net_run(n, GN_SECONDS(1));
    }
}

/* The last job renews its record from behind a NAT, and fails the pings. Another provider then enters the full list. */
static void check_provider_behind_nat(struct step_net_config config, unsigned departures)
{
    const unsigned jobs = 39, late = LASTING + jobs;

    config.providers_per_key_max = jobs + 1U;
    start(jobs, config);
    stop_jobs(departures);
    step_net_block_queries(n, late - 1U, true);
    assert_int_equal(provide(late - 1U), GN_OK);
    search_for(200);
    join(late);
    assert_int_equal(provide(late), GN_OK);
    assert_true(is_listed_early(late - 1U));
}

static void a_renewal_does_not_make_a_provider_behind_a_nat_the_next_to_be_evicted(void **state)
{
    (void)state;
    check_provider_behind_nat((struct step_net_config){.seed = 6}, 38);
}

static void a_crowded_subnet_is_evicted_before_a_provider_behind_a_nat(void **state)
{
    (void)state;
    check_provider_behind_nat((struct step_net_config){.seed = 7, .one_subnet = LASTING + 30U, .has_network_key = true},
                              0);
}

/* The mirror and the jobs publish only private addresses, but are connected to the holders. */
static void start_without_addresses(unsigned jobs, struct step_net_config config)
{
    start(jobs, config);
    for (unsigned i = MIRROR; i < LASTING + jobs; i++) {
        step_net_hide_address(n, i);
        step_net_connect(n, i, true);
        assert_int_equal(provide(i), GN_OK);
        step_net_run(n, GN_SECONDS(i == MIRROR ? 2 : 0));
    }
    step_net_run(n, GN_SECONDS(5));
}

static void a_connected_provider_without_an_address_is_reported_first_soon_after_100_others_have_stopped(void **state)
{
    (void)state;
    start_without_addresses(100, (struct step_net_config){.seed = 9});
    stop_jobs(100);
    (void)search();
    step_net_run(n, GN_SECONDS(8));
    assert_true(is_found_first(MIRROR));
}

static void a_provider_without_an_address_is_replaced_only_while_it_has_no_connection(void **state)
{
    const unsigned jobs = 23, late = LASTING + jobs;

    (void)state;
    start_without_addresses(jobs, (struct step_net_config){.seed = 10, .providers_per_key_max = jobs + 1U});
    join(late);
    step_net_connect(n, LASTING, false);
    search_for(100);
    step_net_connect(n, LASTING, true);
    assert_int_not_equal(provide(late), GN_OK);
    step_net_connect(n, LASTING, false);
    search_for(100);
    assert_int_equal(provide(late), GN_OK);
}

static uint64_t count_queries_of_renewals(unsigned jobs)
{
    const uint64_t before = step_net_queries(n);

    for (unsigned i = LASTING; i < LASTING + jobs; i++) {
        (void)run(i, (struct gn_command){.type = GN_CMD_GET_PROVIDERS});
        assert_int_equal(provide(i), GN_OK);
        step_net_run(n, GN_SECONDS(16));
    }
    return step_net_queries(n) - before;
}

static void lasting_providers_behind_nats_cause_few_pings(void **state)
{
    (void)state;
    start(100, (struct step_net_config){.seed = 8});
    const uint64_t without_nats = count_queries_of_renewals(100);
    for (unsigned i = 0; i < 100; i += 2U) {
        step_net_block_queries(n, LASTING + i, true);
    }
    (void)count_queries_of_renewals(100);
    assert_in_range(count_queries_of_renewals(100), 1, without_nats * 3U / 2U);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_oldest_provider_is_reported_first_soon_after_100_others_have_stopped_together,
                                  end),
        cmocka_unit_test_teardown(a_full_list_replaces_only_a_provider_that_has_failed_a_ping, end),
        cmocka_unit_test_teardown(a_full_list_of_one_subnet_replaces_only_a_provider_that_has_failed_a_ping, end),
        cmocka_unit_test_teardown(a_sole_holder_lists_as_many_running_providers_as_a_result_can_hold, end),
        cmocka_unit_test_teardown(the_newest_provider_is_listed_early_although_a_nat_blocks_its_pings, end),
        cmocka_unit_test_teardown(a_renewal_does_not_make_a_provider_behind_a_nat_the_next_to_be_evicted, end),
        cmocka_unit_test_teardown(a_crowded_subnet_is_evicted_before_a_provider_behind_a_nat, end),
        cmocka_unit_test_teardown(
            a_connected_provider_without_an_address_is_reported_first_soon_after_100_others_have_stopped, end),
        cmocka_unit_test_teardown(a_provider_without_an_address_is_replaced_only_while_it_has_no_connection, end),
        cmocka_unit_test_teardown(lasting_providers_behind_nats_cause_few_pings, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
