/* tests/unit/transport/test_circuits.c - packets through a relay: frames, headers, and what names a path. */
#include <string.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"
#include "transport/nat/candidates.h"
#include "transport/nat/relay/circuits.h"
#include "transport/nat/relay/relay_wire.h"

static struct gn_addr v4(unsigned last, unsigned port)
{
    return (struct gn_addr){.family = GN_ADDR_V4, .ip = {50, 1, 2, (uint8_t)last}, .port = (uint16_t)port};
}

static struct gn_addr v6(unsigned last)
{
    return (struct gn_addr){.family = GN_ADDR_V6, .ip = {0x20, 0x01, [15] = (uint8_t)last}, .port = 7};
}

static void frames_survive_any_cut_and_unknown_ones_are_skipped(void **state)
{
    const struct gn_relay_frame sent[] = {
        {.type = GN_RELAY_RESERVE},
        {.type = GN_RELAY_RESERVED, .seconds = 3600, .rate = 262144, .addr = v4(7, 4747)},
        {.type = GN_RELAY_CONNECT, .id.b = {1, 2, 3}},
        {.type = GN_RELAY_CONNECTED, .token = UINT64_C(0x1122334455667788), .addr = v4(9, 4747)},
        {.type = GN_RELAY_INCOMING, .token = 7, .id.b = {4, 5}, .addr = v6(1)},
        {.type = GN_RELAY_ENDED, .token = 8},
        {.type = GN_RELAY_REFUSED, .reason = GN_RELAY_FULL},
        {.type = GN_RELAY_LIMIT, .token = 7, .rate = 262144, .burst = 4194304},
    };
    uint8_t bytes[GN_RELAY_FRAME_MAX * 16];
    size_t len = 0;

    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(sent); i++) {
        memcpy(bytes + len, (const uint8_t[]){99, 3, 0, 0, 0}, 5); /* of a later version */
        len += 5;
        len += gn_relay_frame_write(bytes + len, &sent[i]);
    }
    for (size_t step = 1; step < len; step++) {
        struct gn_relay_reader reader = {.len = 0};
        struct gn_relay_frame f;
        size_t got = 0;

        for (size_t at = 0; at < len; at += step) {
            struct gn_slice data = gn_slice_of(bytes + at, step < len - at ? step : len - at);
            while (gn_relay_frame_read(&reader, &f, &data) == GN_OK) {
                assert_memory_equal(&f, &sent[got], sizeof f);
                got++;
            }
            assert_int_equal(data.len, 0);
        }
        assert_int_equal(got, GN_ARRAY_LEN(sent));
    }
}

static void a_frame_that_is_too_short_is_malformed(void **state)
{
    struct gn_relay_reader reader = {.len = 0};
    struct gn_relay_frame f;
    const uint8_t bytes[] = {GN_RELAY_CONNECT, 31, [32] = 0};
    struct gn_slice data = gn_slice_of(bytes, sizeof bytes);

    (void)state;
    assert_int_equal(gn_relay_frame_read(&reader, &f, &data), GN_E_MALFORMED);
}

/* A train of three packets, the last one shorter: what arrives behind the headers is what was sent. */
static void each_packet_of_a_train_gets_a_header_and_comes_out_as_it_was(void **state)
{
    static uint8_t buf[4000 + GN_CIRCUITS_TRAIN_ROOM], sent[3000];
    const uint8_t hash_key[16] = {0};
    const struct gn_circuit circuit = {.relay.addr = v4(1, 4747), .token = 42, .seen = v4(200, 5)};
    struct gn_circuits c;
    struct gn_addr name;
    struct gn_udp_train train = {.len = sizeof sent, .segment = 1200};

    (void)state;
    for (size_t i = 0; i < sizeof sent; i++)
        buf[i] = sent[i] = (uint8_t)(i * 7U + i / 256U);
    gn_circuits_init(&c, gn_alloc_default(), hash_key);
    assert_int_equal(gn_circuits_add(&c, &name, &circuit), GN_OK);
    assert_int_equal(gn_circuits_add(&c, &name, &circuit), GN_E_EXISTS);
    train.remote = name;
    assert_true(gn_circuits_wrap(&c, &train, buf));
    assert_true(gn_addr_eq(&train.remote, &circuit.relay.addr));
    assert_int_equal(train.segment, 1209);
    assert_int_equal(train.len, 3027);
    for (size_t i = 0; i < 3; i++) {
        const size_t len = i < 2 ? 1209 : 609;
        struct gn_udp_packet packet = {.remote = circuit.relay.addr, .data = buf + i * 1209, .len = len}, inner;

        assert_true(gn_circuits_unwrap(&c, &inner, &packet));
        assert_int_equal(inner.len, len - GN_RELAY_HEADER);
        assert_memory_equal(inner.data, sent + i * 1200, inner.len);
        assert_true(gn_addr_eq(&inner.remote, &name));
        packet.remote = v4(2, 4747); /* not from the relay */
        assert_false(gn_circuits_unwrap(&c, &inner, &packet));
    }
    gn_circuits_remove(&c, &name);
    train.remote = name;
    assert_false(gn_circuits_wrap(&c, &train, buf));
    gn_circuits_fini(&c);
}

/* Limits by groups of addresses hold for peers behind relays, too, and no table takes their names for addresses. */
static void names_of_circuits_have_the_group_of_the_peer_and_are_not_usable(void **state)
{
    const uint8_t hash_key[16] = {0};
    struct gn_circuits c;
    struct gn_addr a, b, other;

    (void)state;
    gn_circuits_init(&c, gn_alloc_default(), hash_key);
    assert_int_equal(gn_circuits_add(&c, &a, &(struct gn_circuit){.token = 1, .seen = v4(1, 5)}), GN_OK);
    assert_int_equal(gn_circuits_add(&c, &b, &(struct gn_circuit){.token = 2, .seen = v4(2, 6)}), GN_OK);
    assert_int_equal(gn_circuits_add(&c, &other, &(struct gn_circuit){.token = 3, .seen = v6(1)}), GN_OK);
    assert_true(gn_addr_group(&a) == gn_addr_group(&b));
    assert_true(gn_addr_group(&a) != gn_addr_group(&other));
    assert_false(gn_addr_eq(&a, &b));
    assert_true(gn_addr_is_relayed(&a));
    assert_false(gn_addr_is_usable(&a));
    assert_false(gn_addr_is_private(&a));
    gn_circuits_fini(&c);
}

static void ways_come_back_as_they_were_without_what_cannot_be_dialled(void **state)
{
    struct gn_nat_candidates sent = {.addrs = {v4(1, 2), v6(3), v4(9, 0)}, .addrs_len = 3, .relays_len = 2}, got;
    uint8_t bytes[GN_NAT_CANDIDATES_BYTES_MAX];

    (void)state;
    sent.relays[0] = (struct gn_contact){.id.b = {1}, .addr = v4(4, 5)};
    sent.relays[1] = (struct gn_contact){.id.b = {2}, .addr = v6(6)};
    const size_t len = gn_nat_candidates_encode(bytes, &sent);

    assert_int_equal(gn_nat_candidates_decode(&got, gn_slice_of(bytes, len)), GN_OK);
    assert_int_equal(got.addrs_len, 2);
    assert_true(gn_addr_eq(&got.addrs[1], &sent.addrs[1]));
    assert_int_equal(got.relays_len, 2);
    assert_true(gn_id_eq(&got.relays[1].id, &sent.relays[1].id));
    for (size_t cut = 2; cut < len; cut++) {
        const enum gn_err err = gn_nat_candidates_decode(&got, gn_slice_of(bytes, cut));
        assert_true(err == GN_OK || err == GN_E_MALFORMED);
    }
    bytes[0] = 2;
    assert_int_equal(gn_nat_candidates_decode(&got, gn_slice_of(bytes, len)), GN_E_VERSION);
}

static void ports_that_others_see_tell_what_the_nat_does(void **state)
{
    struct gn_nat_candidates w = {.seen = {v4(1, 5000)}, .seen_len = 1};
    int step = 1;

    (void)state;
    assert_int_equal(gn_nat_candidates_port(&w, &step), GN_NAT_CANDIDATES_PORT_UNKNOWN);
    w.seen[1] = v6(1);
    w.seen_len = 2;
    assert_int_equal(gn_nat_candidates_port(&w, &step), GN_NAT_CANDIDATES_PORT_UNKNOWN);
    w.seen[1] = v4(1, 5000);
    assert_int_equal(gn_nat_candidates_port(&w, &step), GN_NAT_CANDIDATES_PORT_KEPT);
    w.seen[1] = v4(1, 5001);
    assert_int_equal(gn_nat_candidates_port(&w, &step), GN_NAT_CANDIDATES_PORT_CHANGES);
    assert_int_equal(step, 1);
    w.seen[1] = v4(1, 41234);
    assert_int_equal(gn_nat_candidates_port(&w, &step), GN_NAT_CANDIDATES_PORT_CHANGES);
    assert_int_equal(step, 0);
}

/* A peer may name any address: probes go to its own host, and into a LAN only when that is ours. */
static void probes_go_to_the_peer_alone(void **state)
{
    const struct gn_addr seen = v4(1, 5000), elsewhere = v4(9, 4747),
                         printer = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 9}, .port = 9100};
    const struct gn_nat_candidates malicious_node = {
        .addrs = {elsewhere, printer, v4(1, 6000)}, .addrs_len = 3, .seen = {v4(9, 80), v4(9, 81)}, .seen_len = 2};
    struct gn_addr out[16];

    (void)state;
    const size_t len = gn_nat_candidates_targets(out, 16, &malicious_node, &seen, &elsewhere);
    assert_int_equal(len, 10); /* seen, 6000, and eight in sequence */
    for (size_t i = 0; i < len; i++)
        assert_true(gn_addr_same_ip(&out[i], &seen));
    assert_int_equal(gn_nat_candidates_targets(out, 16, &malicious_node, &seen, &seen), 11);
    assert_true(gn_addr_eq(&out[1], &printer)); /* both are behind one router */
    assert_int_equal(gn_nat_candidates_targets(out, 2, &malicious_node, &seen, &seen), 2);
}

static void one_public_address_of_the_other_family_is_a_candidate(void **state)
{
    const struct gn_addr seen = v4(1, 5000), unique_local = {.family = GN_ADDR_V6, .ip = {0xfd}, .port = 4747},
                         global = {.family = GN_ADDR_V6, .ip = {0x2a, 1}, .port = 4747};
    struct gn_nat_candidates peer = {.addrs = {v4(9, 4747), unique_local, global}, .addrs_len = 2};

    (void)state;
    assert_null(gn_nat_candidates_other_family(&peer, &seen));
    peer.addrs_len = 3;
    assert_ptr_equal(gn_nat_candidates_other_family(&peer, &seen), &peer.addrs[2]);
    peer.seen[peer.seen_len++] = seen;
    assert_ptr_equal(gn_nat_candidates_other_family(&peer, &global), &peer.seen[0]);
}

/* So it comes into no table, record or vote: all of them ask. */
static void the_name_of_a_circuit_is_no_address_for_anybody_else(void **state)
{
    const struct gn_addr name = gn_addr_relayed(7, 9), local = gn_addr_relayed_local(&name);

    (void)state;
    assert_true(gn_addr_is_relayed(&name) && gn_addr_is_relayed(&local));
    assert_false(gn_addr_is_usable(&name) || gn_addr_is_usable(&local));
}

static void one_relay_shows_whether_a_nat_may_vary_its_ports(void **state)
{
    const struct gn_addr kept = {.family = GN_ADDR_V4, .ip = {50, 1, 1, 1}, .port = 4747};
    struct gn_nat_candidates sent = {.addrs = {{.family = GN_ADDR_V4, .ip = {10, 0, 0, 2}, .port = 4747}},
                                     .addrs_len = 1,
                                     .seen = {v6(3), kept, kept},
                                     .seen_len = 1,
                                     .search = true},
                             got;
    uint8_t bytes[GN_NAT_CANDIDATES_BYTES_MAX];

    (void)state;
    assert_int_equal(gn_nat_candidates_variation(&sent), GN_NAT_CANDIDATES_UNSEEN);
    sent.seen_len = 2;
    assert_int_equal(gn_nat_candidates_variation(&sent), GN_NAT_CANDIDATES_STABLE);
    sent.seen[1].port = 30000;
    assert_int_equal(gn_nat_candidates_variation(&sent), GN_NAT_CANDIDATES_MAY_VARY);
    sent.seen_len = 3;
    assert_int_equal(gn_nat_candidates_variation(&sent), GN_NAT_CANDIDATES_VARIES);
    for (sent.turn = 0; sent.turn <= 2; sent.turn++) {
        assert_int_equal(gn_nat_candidates_decode(&got, gn_slice_of(bytes, gn_nat_candidates_encode(bytes, &sent))),
                         GN_OK);
        assert_true(got.search && got.turn == sent.turn);
    }
}

static void a_relay_in_the_peers_lan_does_not_hide_the_public_address(void **state)
{
    const struct gn_addr inside = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 2}, .port = 5000}, relay = v4(1, 4747),
                         far = v4(2, 1), guess = v4(1, 5000);
    struct gn_nat_candidates peer = {.seen = {inside, v4(1, 6000)}, .seen_len = 2};
    struct gn_addr got = gn_nat_candidates_outside(&peer, &inside, &relay);

    (void)state;
    assert_true(gn_addr_eq(&got, &peer.seen[1]));
    got = gn_nat_candidates_outside(&peer, &far, &relay);
    assert_true(gn_addr_eq(&got, &far));
    peer.seen_len = 1;
    got = gn_nat_candidates_outside(&peer, &inside, &relay);
    assert_true(gn_addr_eq(&got, &guess));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_relay_in_the_peers_lan_does_not_hide_the_public_address),
        cmocka_unit_test(frames_survive_any_cut_and_unknown_ones_are_skipped),
        cmocka_unit_test(a_frame_that_is_too_short_is_malformed),
        cmocka_unit_test(each_packet_of_a_train_gets_a_header_and_comes_out_as_it_was),
        cmocka_unit_test(names_of_circuits_have_the_group_of_the_peer_and_are_not_usable),
        cmocka_unit_test(ways_come_back_as_they_were_without_what_cannot_be_dialled),
        cmocka_unit_test(ports_that_others_see_tell_what_the_nat_does),
        cmocka_unit_test(probes_go_to_the_peer_alone),
        cmocka_unit_test(one_public_address_of_the_other_family_is_a_candidate),
        cmocka_unit_test(the_name_of_a_circuit_is_no_address_for_anybody_else),
        cmocka_unit_test(one_relay_shows_whether_a_nat_may_vary_its_ports),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
