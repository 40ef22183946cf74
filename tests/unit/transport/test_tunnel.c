/* tests/unit/transport/test_tunnel.c - what a relay lets out of a tunnel, and back in. */
#include <sodium.h>
#include <string.h>

#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "transport/nat/punch.h"
#include "transport/nat/relay/tunnel.h"
#include "transport/nat/relay/tunnel_proof.h"
#include "transport/seal/seal_hidden.h"

static struct gn_failing_alloc memory;
static const uint8_t net_id[16] = {1, 2, 3};
static const struct gn_addr home = {.family = GN_ADDR_V4, .ip = {50, 1, 2, 3}, .port = 4747};
static const struct gn_addr other = {.family = GN_ADDR_V4, .ip = {60, 1, 2, 3}, .port = 4747};

static void begin(struct gn_tunnel *t, struct gn_tunnel_config config)
{
    gn_failing_alloc_init(&memory, 0);
    config.alloc = &memory.alloc;
    memcpy(config.net_id, net_id, sizeof net_id);
    gn_tunnel_init(t, &config, 0);
}

static void end(struct gn_tunnel *t)
{
    gn_tunnel_fini(t);
    assert_int_equal(memory.live, 0);
}

/* A query as far as a host can tell that does not hold the keys. */
static struct gn_slice query(uint8_t out[400], const uint8_t net[16])
{
    struct gn_seal_net n;

    memset(out, 7, 400);
    out[0] = 4;
    out[1] = 1;
    gn_seal_keys_net(&n, net);
    gn_seal_keys_net_tag(out + 70, &n, out);
    return gn_slice_of(out, 400);
}

static void strangers_get_queries_of_the_network_and_nothing_else(void **state)
{
    static const uint8_t foreign[16] = {9};
    uint8_t bytes[400], quic[1200] = {0xc3, 0, 0, 0, 1}, probe[GN_PUNCH_BYTES] = {GN_PUNCH_PACKET};
    struct gn_tunnel t;

    (void)state;
    begin(&t, (struct gn_tunnel_config){0});
    assert_false(gn_tunnel_out(&t, &home, gn_slice_of(quic, sizeof quic), 0));
    assert_false(gn_tunnel_out(&t, &home, query(bytes, foreign), 0));
    assert_false(gn_tunnel_out(&t, &home, gn_slice_str("GET / HTTP/1.0\r\n\r\n"), 0));
    assert_true(gn_tunnel_out(&t, &home, query(bytes, net_id), 0));
    assert_false(gn_tunnel_out(&t, &home, gn_slice_of(quic, sizeof quic), 0));
    assert_true(gn_tunnel_out(&t, &other, gn_slice_of(probe, sizeof probe), 0));
    end(&t);
}

static void a_peer_that_has_answered_gets_everything_for_a_while(void **state)
{
    uint8_t bytes[400], quic[1200] = {0xc3, 0, 0, 0, 1};
    const struct gn_slice packet = gn_slice_of(quic, sizeof quic);
    struct gn_tunnel t;

    (void)state;
    begin(&t, (struct gn_tunnel_config){0});
    assert_false(gn_tunnel_in(&t, &home, packet, 0)); /* it was not asked */
    assert_true(gn_tunnel_out(&t, &home, query(bytes, net_id), 0));
    assert_false(gn_tunnel_in(&t, &other, packet, GN_SECONDS(1)));
    assert_true(gn_tunnel_in(&t, &home, packet, GN_SECONDS(1)));
    assert_true(gn_tunnel_out(&t, &home, packet, GN_SECONDS(2)));
    assert_false(gn_tunnel_out(&t, &home, gn_slice_str(" a protocol that is none of ours"), GN_SECONDS(2)));
    assert_false(gn_tunnel_in(&t, &home, packet, GN_SECONDS(200)));
    assert_false(gn_tunnel_out(&t, &home, packet, GN_SECONDS(700)));
    end(&t);
}

static void a_tunnel_cannot_flood_strangers_or_reach_the_relays_own_network(void **state)
{
    const struct gn_addr printer = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 9}, .port = 9100};
    const struct gn_addr own = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = 53};
    uint8_t bytes[400];
    struct gn_tunnel t;
    unsigned sent = 0;

    (void)state;
    begin(&t, (struct gn_tunnel_config){0});
    assert_false(gn_tunnel_out(&t, &printer, query(bytes, net_id), 0));
    assert_false(gn_tunnel_out(&t, &own, query(bytes, net_id), 0));
    for (unsigned i = 0; i < 20000; i++) {
        const struct gn_addr to = {.family = GN_ADDR_V4, .ip = {60, (uint8_t)(i >> 8), (uint8_t)i, 1}, .port = 4747};
        sent += gn_tunnel_out(&t, &to, query(bytes, net_id), GN_MS(i));
    }
    assert_in_range(sent, 1000, 1300); /* in 20 s */
    end(&t);
}

/* Old places are given to new peers. */
static void a_tunnel_that_lives_long_still_meets_new_peers(void **state)
{
    uint8_t bytes[400];
    struct gn_tunnel t;

    (void)state;
    begin(&t, (struct gn_tunnel_config){0});
    for (unsigned i = 0; i < 2 * GN_TUNNEL_PEERS_MAX; i++) {
        const struct gn_addr to = {.family = GN_ADDR_V4, .ip = {60, (uint8_t)(i >> 8), (uint8_t)i, 1}, .port = 4747};
        assert_true(gn_tunnel_out(&t, &to, query(bytes, net_id), GN_MS(100) * i));
    }
    end(&t);
}

static void only_a_query_of_the_network_proves_membership(void **state)
{
    static const uint8_t foreign[16] = {9};
    uint8_t bytes[400], probe[GN_PUNCH_BYTES] = {GN_PUNCH_PACKET};
    struct gn_tunnel t;

    (void)state;
    begin(&t, (struct gn_tunnel_config){0});
    assert_false(gn_tunnel_proves_membership(&t, gn_slice_of(probe, sizeof probe), 0));
    assert_false(gn_tunnel_proves_membership(&t, query(bytes, foreign), 0));
    assert_false(gn_tunnel_proves_membership(&t, gn_slice_of(query(bytes, net_id).data, 77), 0));
    assert_true(gn_tunnel_proves_membership(&t, query(bytes, net_id), 0));
    end(&t);
}

static struct gn_slice hidden_query(uint8_t out[400], const uint8_t net[16], const struct gn_id *to, uint64_t hour)
{
    const struct gn_slice bytes = query(out, net);
    uint8_t key[16];

    gn_seal_hidden_key(key, net, to, hour);
    assert_int_equal(crypto_shorthash(out + GN_SEAL_Q_NET_TAG, out, GN_SEAL_Q_NET_TAG, key), 0);
    return bytes;
}

static void in_a_hidden_network_the_proof_is_a_recent_query_to_the_exit(void **state)
{
    static const uint8_t foreign[16] = {9};
    const struct gn_id self = {{1}}, another = {{2}};
    const gn_wall_s wall = (gn_wall_s)500000 * 3600;
    uint8_t bytes[400];
    struct gn_tunnel t;

    (void)state;
    begin(&t, (struct gn_tunnel_config){.hidden = true, .self = self});
    assert_false(gn_tunnel_proves_membership(&t, query(bytes, net_id), wall));
    assert_false(gn_tunnel_proves_membership(&t, hidden_query(bytes, foreign, &self, 500000), wall));
    assert_false(gn_tunnel_proves_membership(&t, hidden_query(bytes, net_id, &another, 500000), wall));
    assert_false(gn_tunnel_proves_membership(&t, hidden_query(bytes, net_id, &self, 499998), wall));
    assert_true(gn_tunnel_proves_membership(&t, hidden_query(bytes, net_id, &self, 500000), wall));
    end(&t);
}

static void messages_come_back_as_they_were(void **state)
{
    uint8_t message[GN_TUNNEL_MESSAGE_MAX];
    struct gn_slice datagram;
    struct gn_addr addr;

    (void)state;
    const size_t len = gn_tunnel_header(message, &home);
    memcpy(message + len, "hello", 5);
    assert_int_equal(gn_tunnel_read(&addr, &datagram, gn_slice_of(message, len + 5)), GN_OK);
    assert_true(gn_addr_eq(&addr, &home));
    assert_int_equal(datagram.len, 5);
    assert_memory_equal(datagram.data, "hello", 5);
    for (size_t cut = 0; cut <= len; cut++)
        assert_int_equal(gn_tunnel_read(&addr, &datagram, gn_slice_of(message, cut)), GN_E_MALFORMED);
}

static void a_proof_is_valid_only_for_its_challenge_and_its_key(void **state)
{
    static const uint8_t foreign[16] = {9};
    const uint8_t first[GN_TUNNEL_PROOF_BYTES] = {0, 1}, second[GN_TUNNEL_PROOF_BYTES] = {0, 1, [32] = 1};
    uint8_t bytes[400], response[GN_TUNNEL_PROOF_BYTES] = {0};
    const struct gn_slice proof = gn_slice_of(response, sizeof response);

    (void)state;
    assert_true(gn_tunnel_proof_respond(response, net_id, gn_slice_of(first, sizeof first)));
    assert_true(gn_tunnel_proof_verify(first, net_id, proof));
    assert_false(gn_tunnel_proof_verify(second, net_id, proof));
    assert_false(gn_tunnel_proof_verify(first, foreign, proof));
    assert_false(gn_tunnel_proof_verify(first, net_id, gn_slice_of(response, sizeof response - 1U)));
    assert_false(gn_tunnel_proof_verify(first, net_id, gn_slice_of(first, sizeof first)));
    assert_false(gn_tunnel_proof_verify(first, net_id, query(bytes, net_id)));
}

/* A client of 0.4.0 ignores a message that is not a datagram, but an exit of 0.4.0 would close the tunnel. */
static void a_challenge_is_not_a_datagram_and_a_datagram_gets_no_proof(void **state)
{
    uint8_t message[GN_TUNNEL_PROOF_BYTES] = {0, 1}, response[GN_TUNNEL_PROOF_BYTES];
    struct gn_slice datagram;
    struct gn_addr addr;

    (void)state;
    assert_int_equal(gn_tunnel_read(&addr, &datagram, gn_slice_of(message, sizeof message)), GN_E_MALFORMED);
    (void)gn_tunnel_header(message, &home);
    assert_false(gn_tunnel_proof_respond(response, net_id, gn_slice_of(message, sizeof message)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strangers_get_queries_of_the_network_and_nothing_else),
        cmocka_unit_test(a_peer_that_has_answered_gets_everything_for_a_while),
        cmocka_unit_test(a_tunnel_cannot_flood_strangers_or_reach_the_relays_own_network),
        cmocka_unit_test(a_tunnel_that_lives_long_still_meets_new_peers),
        cmocka_unit_test(only_a_query_of_the_network_proves_membership),
        cmocka_unit_test(in_a_hidden_network_the_proof_is_a_recent_query_to_the_exit),
        cmocka_unit_test(messages_come_back_as_they_were),
        cmocka_unit_test(a_proof_is_valid_only_for_its_challenge_and_its_key),
        cmocka_unit_test(a_challenge_is_not_a_datagram_and_a_datagram_gets_no_proof),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
