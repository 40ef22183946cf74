/* tests/step/test_swarm_sizes.c - a swarm forms a full DHT just above each size at which its behaviour changes, however
 * its nodes are spread over subnets. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>

#include "base/array.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/lookup/holders.h"
#include "overlay/kad/lookup/lookup.h"
#include "overlay/msg/record.h"
#include "tests/support/step_net.h"

#define VALUES 6U

static struct step_net *swarm(struct step_net_config config)
{
    config.seed = config.nodes;
    config.latency_max_us = GN_MS(10);
    struct step_net *n = step_net_new(&config);

    step_net_join_all(n, GN_MS(20));
    step_net_run(n, GN_SECONDS(90));
    return n;
}

static const struct step_net_op *succeed(struct step_net *n, unsigned node, struct gn_command c)
{
    const struct step_net_op *op = step_net_command(n, node, &c);

    assert_true(step_net_finish(n, op, GN_SECONDS(30)));
    assert_int_equal(op->err, GN_OK);
    return op;
}

static struct gn_id put_number(struct step_net *n, unsigned node, unsigned number)
{
    static uint8_t bytes[GN_RECORD_BYTES_MAX];
    struct gn_crypto crypto;
    struct gn_record r;
    char text[16];

    (void)snprintf(text, sizeof text, "%u", number);
    const struct gn_slice record = gn_slice_of(bytes, step_net_record(n, node, bytes, 0, text, 7200));
    step_net_crypto(n, node, &crypto);
    assert_int_equal(gn_record_decode(&r, record, &crypto), GN_OK);
    (void)succeed(n, node, (struct gn_command){.type = GN_CMD_PUT, .record = record});
    step_net_run(n, GN_MS(200));
    return r.target;
}

/* Checks that values get all of their copies and that every node reads them. With `is_exact`, a lookup must also find
 * the closest node. */
static void assert_full_dht(struct step_net_config config, bool is_exact)
{
    struct step_net *n = swarm(config);
    const unsigned wanted = config.nodes <= GN_KAD_K ? config.nodes - 1U : GN_KAD_K;

    for (unsigned i = 0; i < VALUES; i++) {
        const unsigned writer = i * (config.nodes - 1U) / (VALUES - 1U);
        const struct gn_id key = put_number(n, writer, i);
        unsigned copies = 0;
        struct gn_id closest;

        for (unsigned node = 0; node < config.nodes; node++) {
            copies += step_net_holds(n, node, &key);
        }
        assert_in_range(copies, wanted, GN_HOLDERS_MAX);
        for (unsigned node = 0; node < config.nodes; node++) {
            (void)succeed(n, node, (struct gn_command){.type = GN_CMD_GET, .kind = GN_RECORD_IMMUTABLE, .target = key});
        }
        const struct step_net_op *find = succeed(n, writer, (struct gn_command){.type = GN_CMD_FIND, .target = key});
        assert_int_equal(find->closest_len, wanted);
        assert_int_equal(step_net_oracle(n, &closest, 1, &key, writer), 1);
        assert_true(!is_exact || gn_id_eq(&closest, &find->closest[0].id));
    }
    step_net_free(n);
}

static void one_subnet_forms_a_full_dht_just_above_each_limit(void **state)
{
    static const unsigned limits[] = {GN_LOOKUP_PER_GROUP, GN_TABLE_PER_GROUP, GN_KAD_K, GN_HOLDERS_MAX,
                                      GN_LOOKUP_NODES};

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(limits); i++) {
        const unsigned nodes = limits[i] + 2U; /* Each node has one peer more than the limit. */

        assert_full_dht((struct step_net_config){.nodes = nodes, .one_subnet = nodes}, true);
        assert_full_dht((struct step_net_config){.nodes = nodes, .one_subnet = nodes, .ipv6 = true}, true);
        assert_full_dht((struct step_net_config){.nodes = nodes, .one_subnet = nodes, .is_one_host = true}, true);
        assert_full_dht((struct step_net_config){.nodes = nodes, .one_subnet = nodes, .has_network_key = true}, true);
        assert_full_dht((struct step_net_config){.nodes = nodes, .local = true}, true);
    }
}

static void a_data_centre_and_other_subnets_share_their_values(void **state)
{
    (void)state;
    assert_full_dht((struct step_net_config){.nodes = 31, .one_subnet = 30}, true);
    for (unsigned others = GN_KAD_K - 2U; others <= GN_KAD_K + 1U; others++) {
        assert_full_dht((struct step_net_config){.nodes = 30U + others, .one_subnet = 30}, false);
    }
    assert_full_dht((struct step_net_config){.nodes = 60, .one_subnet = 30, .has_network_key = true}, true);
}

static void one_subnet_stores_more_keys_than_the_quota_of_a_subnet(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct step_net *n = swarm(
            (struct step_net_config){.nodes = 5, .one_subnet = 5, .has_network_key = i == 1, .keys_per_group_max = 20});

        for (unsigned number = 0; number < 21; number++) {
            (void)put_number(n, 1U + number % 4U, number);
        }
        assert_int_equal(step_net_stored(n, 0), 21);
        step_net_free(n);
    }
}

static void routed_private_and_public_addresses_form_one_dht(void **state)
{
    struct step_net_config config = {.nodes = 36, .one_subnet = 18, .is_subnet_private = true, .has_network_key = true};

    (void)state;
    config.mode = GN_MODE_SERVER;
    assert_full_dht(config, false);
    config.mode = GN_MODE_AUTO;
    assert_full_dht(config, false);
    config.first_auto = config.one_subnet;
    assert_full_dht(config, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_subnet_forms_a_full_dht_just_above_each_limit),
        cmocka_unit_test(a_data_centre_and_other_subnets_share_their_values),
        cmocka_unit_test(one_subnet_stores_more_keys_than_the_quota_of_a_subnet),
        cmocka_unit_test(routed_private_and_public_addresses_form_one_dht),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
