/* tests/step/test_provider_lists.c - the list of a sole holder is read in pages, and providers withdraw from it. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "tests/support/step_net.h"

#define HOLDER 0U
#define READER 1U
#define FIRST_PROVIDER 2U

static const struct gn_id key = {{1, 2, 3}};
static struct step_net *n;
static unsigned outdated_reports;

static void count_outdated(void *sink, enum gn_log_level level, const char *event, const struct gn_field *fields,
                           size_t fields_len)
{
    (void)sink;
    (void)level;
    (void)fields;
    (void)fields_len;
    outdated_reports += strcmp(event, "kad.peer.outdated") == 0;
}

static struct step_net_op *run(unsigned node, struct gn_command command)
{
    command.target = key;
    struct step_net_op *op = step_net_command(n, node, &command);

    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    return op;
}

static struct step_net_op *search(unsigned node, uint32_t flags)
{
    return run(node, (struct gn_command){.type = GN_CMD_GET_PROVIDERS, .flags = flags});
}

static enum gn_err provide(unsigned node, uint32_t flags)
{
    return run(node, (struct gn_command){.type = GN_CMD_PROVIDE, .flags = flags})->err;
}

/* The last node joins, but does not provide the key. */
static void start(unsigned providers, uint32_t list_max)
{
    static const struct gn_log log = {.level = GN_LOG_WARN, .sink = count_outdated};
    const unsigned nodes = FIRST_PROVIDER + providers + 1U;

    outdated_reports = 0;
    n = step_net_new(&(struct step_net_config){
        .seed = providers, .nodes = nodes, .first_client = READER, .providers_per_key_max = list_max, .log = &log});
    for (unsigned i = READER; i < nodes; i++) {
        assert_int_equal(
            run(i, (struct gn_command){.type = GN_CMD_BOOTSTRAP, .contact = step_net_contact(n, HOLDER)})->err, GN_OK);
    }
    for (unsigned i = FIRST_PROVIDER; i < nodes - 1U; i++) {
        assert_int_equal(provide(i, 0), GN_OK);
    }
    step_net_run(n, GN_SECONDS(5));
}

static int end(void **state)
{
    (void)state;
    step_net_free(n);
    return 0;
}

static bool is_listed(const uint64_t *owned_by, unsigned node)
{
    return (owned_by[node / 64U] >> node % 64U & 1U) != 0;
}

/* Reads the list for at most 32 steps, and returns the number of different providers. `between` runs after each step.
 */
static unsigned read_list(unsigned reader, void (*between)(unsigned step))
{
    struct gn_provider_cursor cursor = search(reader, 0)->cursor;
    bool is_found[STEP_NET_NODES_MAX] = {false};
    unsigned found = 0;

    for (unsigned step = 0; step < 32 && !gn_id_is_zero(&cursor.holder.id); step++) {
        const struct step_net_op *op = run(reader, gn_provider_cursor_command(&cursor, &key));

        assert_in_range(op->records, 0, GN_PROVIDER_BATCH);
        for (unsigned i = 0; i < STEP_NET_NODES_MAX; i++) {
            found += !is_found[i] && is_listed(op->owned_by, i);
            is_found[i] |= is_listed(op->owned_by, i);
        }
        cursor = op->cursor;
        if (between) {
            between(step);
        }
    }
    return found;
}

static void a_reader_and_the_holder_itself_get_all_500_providers(void **state)
{
    (void)state;
    start(500, 0);
    assert_int_equal(read_list(READER, NULL), 500);
    assert_int_equal(read_list(HOLDER, NULL), 500);
}

static void stop_and_renew(unsigned step)
{
    for (unsigned i = 0; i < 4 && step < 10; i++) {
        step_net_kill(n, FIRST_PROVIDER + step * 4U + i);
        assert_int_equal(provide(FIRST_PROVIDER + 50U + step * 4U + i, 0), GN_OK);
    }
    step_net_run(n, GN_SECONDS(6));
}

static void failed_pings_and_renewals_move_no_provider_past_the_reader(void **state)
{
    (void)state;
    start(100, 0);
    assert_int_equal(read_list(READER, stop_and_renew), 100);
}

static void the_first_page_has_the_only_provider_that_responds_to_pings(void **state)
{
    (void)state;
    start(100, 0);
    for (unsigned i = 1; i < 100; i++) {
        step_net_kill(n, FIRST_PROVIDER + i);
    }
    (void)search(READER, 0);
    step_net_run(n, GN_SECONDS(15));
    const struct gn_contact running = step_net_contact(n, FIRST_PROVIDER);
    assert_true(
        gn_id_eq(&run(READER, gn_provider_cursor_command(&search(READER, 0)->cursor, &key))->owners[0], &running.id));
}

static void only_a_search_that_asks_for_pages_lists_64_providers(void **state)
{
    (void)state;
    start(64, 0);
    assert_int_equal(search(READER, 0)->queries, 1);
    assert_int_equal(search(READER, GN_CMDF_FILL_FROM_PAGES)->records, 64);
    step_net_set_loss(n, 10);
    assert_int_equal(search(READER, GN_CMDF_FILL_FROM_PAGES)->records, 64);
}

static void a_reply_without_a_position_ends_the_list_and_is_logged_once(void **state)
{
    (void)state;
    start(12, 0);
    assert_int_equal(search(READER, GN_CMDF_FILL_FROM_PAGES)->records, 12);
    assert_int_equal(outdated_reports, 0);
    step_net_lie(n, HOLDER, STEP_NET_WITHOUT_PAGES);
    for (unsigned i = 0; i < 2; i++) {
        const struct step_net_op *op = search(READER, GN_CMDF_FILL_FROM_PAGES);

        assert_int_equal(op->err, GN_OK);
        assert_int_equal(op->queries, 2);
        assert_int_equal(outdated_reports, 1);
    }
}

static void endless_pages_cost_32_queries_and_a_silent_holder_ends_its_list(void **state)
{
    (void)state;
    start(12, 0);
    step_net_lie(n, HOLDER, STEP_NET_ENDLESS_PAGES);
    const struct step_net_op *op = search(READER, GN_CMDF_FILL_FROM_PAGES);
    assert_int_equal(op->err, GN_OK);
    assert_int_equal(op->queries, 1 + 32);
    const struct gn_provider_cursor cursor = search(READER, 0)->cursor;
    step_net_kill(n, HOLDER);
    op = run(READER, gn_provider_cursor_command(&cursor, &key));
    assert_int_equal(op->err, GN_E_TIMEOUT);
    assert_true(gn_id_is_zero(&op->cursor.holder.id));
}

static void a_withdrawal_frees_a_full_list_unless_its_node_provides_the_key_again(void **state)
{
    const unsigned mirror = FIRST_PROVIDER + 8U;

    (void)state;
    start(8, 8);
    assert_int_not_equal(provide(mirror, 0), GN_OK);
    assert_int_equal(provide(FIRST_PROVIDER, GN_CMDF_WITHDRAW), GN_OK);
    assert_int_equal(step_net_stored(n, HOLDER), 7);
    assert_int_equal(provide(mirror, GN_CMDF_KEEP), GN_OK);
    step_net_run(n, GN_SECONDS(2));
    assert_int_equal(provide(mirror, GN_CMDF_WITHDRAW), GN_E_EXISTS);
    const struct step_net_op *op = search(READER, GN_CMDF_FILL_FROM_PAGES);
    assert_true(op->records == 8 && is_listed(op->owned_by, mirror) && !is_listed(op->owned_by, FIRST_PROVIDER));
    (void)provide(HOLDER, GN_CMDF_WITHDRAW);
    assert_int_equal(step_net_stored(n, HOLDER), 8); /* A holder does not store its own withdrawal either. */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_reader_and_the_holder_itself_get_all_500_providers, end),
        cmocka_unit_test_teardown(failed_pings_and_renewals_move_no_provider_past_the_reader, end),
        cmocka_unit_test_teardown(the_first_page_has_the_only_provider_that_responds_to_pings, end),
        cmocka_unit_test_teardown(only_a_search_that_asks_for_pages_lists_64_providers, end),
        cmocka_unit_test_teardown(a_reply_without_a_position_ends_the_list_and_is_logged_once, end),
        cmocka_unit_test_teardown(endless_pages_cost_32_queries_and_a_silent_holder_ends_its_list, end),
        cmocka_unit_test_teardown(a_withdrawal_frees_a_full_list_unless_its_node_provides_the_key_again, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
