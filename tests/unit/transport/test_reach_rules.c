/* tests/unit/transport/test_reach_rules.c - what a node does for any that asks, and what it does not let itself be used
 * for. */
#include <string.h>

#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "transport/link/link_stream.h"
#include "transport/traversal/engine.h"

static struct rig {
    struct gn_failing_alloc memory;
    struct gn_links *links;
    struct gn_traversal_engine *engine;
    gn_time_us now;
    unsigned probes, near, node_lookups, record_lookups, frugal_lookups, aside;
    bool has_dht;
    struct gn_addr last_probed, verified;
} rig;

static gn_time_us now_of(void *ctx)
{
    (void)ctx;
    return rig.now;
}

static void nothing(void *ctx)
{
    (void)ctx;
}

static void on_probe(void *ctx, uint64_t cookie, const struct gn_contact *to)
{
    (void)ctx;
    (void)cookie;
    rig.probes++;
    rig.last_probed = to->addr;
    rig.near += to->addr.ip[0] == 60;
}

static void on_probe_aside(void *ctx, uint64_t cookie, const struct gn_contact *to)
{
    rig.aside++;
    on_probe(ctx, cookie, to);
}

static bool look_up(void *ctx, const struct gn_id *peer, bool is_frugal)
{
    (void)ctx;
    (void)peer;
    rig.record_lookups++;
    rig.frugal_lookups += is_frugal;
    return rig.has_dht;
}

static void find_node(void *ctx, const struct gn_id *peer)
{
    (void)ctx;
    (void)peer;
    rig.node_lookups++;
}

static size_t list_verified(void *owner, struct gn_addr out[GN_LINKS_VERIFIED_MAX], const struct gn_id *peer)
{
    (void)owner;
    (void)peer;
    out[0] = rig.verified;
    return 1;
}

static bool is_dialled(void *ctx)
{
    (void)ctx;
    return true; /* it wants no relay */
}

static const struct gn_links_driver driver = {.now = now_of, .wake = nothing, .pump = nothing};
static const struct gn_traversal_calls calls = {.probe = on_probe,
                                                .probe_aside = on_probe_aside,
                                                .look_up = look_up,
                                                .find_node = find_node,
                                                .is_dialled = is_dialled,
                                                .wake = nothing};

static void begin(void)
{
    memset(&rig, 0, sizeof rig);
    rig.now = GN_SECONDS(100);
    gn_failing_alloc_init(&rig.memory, 0);
    const struct gn_links_config links = {.driver = &driver, .quic = {.alloc = &rig.memory.alloc, .seed = {1}}};
    assert_int_equal(gn_links_new(&rig.links, &links), GN_OK);
    const struct gn_traversal_engine_config engine = {.alloc = &rig.memory.alloc, .links = rig.links, .calls = &calls};
    assert_int_equal(gn_traversal_engine_new(&rig.engine, &engine), GN_OK);
}

static void end(void)
{
    gn_links_stop(rig.links);
    gn_traversal_engine_free(rig.engine);
    gn_links_free(rig.links);
    assert_int_equal(rig.memory.live, 0);
}

/* Records of a thousand providers, all of which "are" in one /24. */
static void names_of_others_do_not_make_a_node_dial_one_address_for_ever(void **state)
{
    const struct gn_addr elsewhere = {.family = GN_ADDR_V4, .ip = {70, 1, 1, 1}, .port = 4747};

    (void)state;
    begin();
    for (unsigned i = 0; i < 1000; i++) {
        const struct gn_contact peer = {
            .id.b = {(uint8_t)i, (uint8_t)(i >> 8), 1},
            .addr = {.family = GN_ADDR_V4, .ip = {60, 1, 1, (uint8_t)(1 + i % 250)}, .port = (uint16_t)(1000 + i)}};
        gn_traversal_engine_hint(rig.engine, &peer);
        (void)gn_traversal_engine_tick(rig.engine);
        rig.now += GN_MS(20);
    }
    assert_in_range(rig.near, 60, 60 + 5 * 21); /* a burst, then five a second */
    const unsigned before = rig.probes;
    gn_traversal_engine_hint(rig.engine, &(struct gn_contact){.id.b = {9, 9}, .addr = elsewhere});
    (void)gn_traversal_engine_tick(rig.engine);
    assert_int_equal(rig.probes, before + 1); /* others are tried as ever */
    end();
}

static void run_engine(gn_time_us span)
{
    for (const gn_time_us until = rig.now + span; rig.now < until; rig.now += GN_MS(20))
        (void)gn_traversal_engine_tick(rig.engine);
}

/* Delivers the records of 200 peers and runs the engine for 10 s in total. `spread` puts every address into a different
 * /24. */
static void feed_records_with_private_addrs(bool spread)
{
    for (unsigned i = 0; i < 200; i++) {
        const struct gn_contact peer = {.id.b = {(uint8_t)i, 1}};
        struct gn_nat_candidates ways = {.addrs_len = GN_NAT_CANDIDATES_ADDRS_MAX};
        uint8_t bytes[GN_NAT_CANDIDATES_BYTES_MAX];
        for (unsigned j = 0; j < GN_NAT_CANDIDATES_ADDRS_MAX; j++)
            ways.addrs[j] = (struct gn_addr){.family = GN_ADDR_V4,
                                             .ip = {10, spread ? (uint8_t)i : 0, spread ? (uint8_t)j : 0, 1},
                                             .port = (uint16_t)(1000 + i * 8 + j)};
        gn_traversal_engine_hint(rig.engine, &peer);
        gn_traversal_engine_record(rig.engine, &peer.id, gn_slice_of(bytes, gn_nat_candidates_encode(bytes, &ways)));
        run_engine(GN_MS(40));
    }
    run_engine(GN_SECONDS(2));
}

static void probes_to_one_private_network_are_rate_limited(void **state)
{
    (void)state;
    begin();
    feed_records_with_private_addrs(false);
    assert_in_range(rig.probes, 60, 60 + 5 * 10);
    end();
}

static void probes_to_all_private_networks_share_a_rate_limit(void **state)
{
    (void)state;
    begin();
    feed_records_with_private_addrs(true);
    assert_in_range(rig.probes, 120, 120 + 20 * 10);
    end();
}

static void a_verified_address_is_probed_while_the_rate_limit_is_exhausted(void **state)
{
    (void)state;
    begin();
    feed_records_with_private_addrs(false);
    rig.verified = (struct gn_addr){.family = GN_ADDR_V4, .ip = {10, 0, 0, 1}, .port = 4747};
    gn_traversal_engine_hint(rig.engine, &(struct gn_contact){.id.b = {9, 9}});
    gn_links_set_directory(rig.links, list_verified, NULL);
    (void)gn_traversal_engine_tick(rig.engine);
    assert_true(gn_addr_eq(&rig.last_probed, &rig.verified));
    end();
}

static void a_stale_address_leads_to_a_node_lookup_and_to_the_directory(void **state)
{
    const struct gn_contact stale = {.id.b = {9}, .addr = {.family = GN_ADDR_V4, .ip = {70, 1, 1, 1}, .port = 1}};

    (void)state;
    begin();
    gn_links_set_directory(rig.links, list_verified, NULL);
    gn_traversal_engine_hint(rig.engine, &stale);
    run_engine(GN_MS(500));
    assert_int_equal(rig.node_lookups, 0);
    run_engine(GN_SECONDS(3));
    assert_int_equal(rig.node_lookups, 1);
    rig.verified = (struct gn_addr){.family = GN_ADDR_V4, .ip = {71, 1, 1, 1}, .port = 1};
    run_engine(GN_MS(1100));
    assert_true(gn_addr_eq(&rig.last_probed, &rig.verified));
    end();
}

static void an_unverified_public_address_is_first_probed_from_the_second_port(void **state)
{
    const struct gn_contact peer = {.id.b = {9}, .addr = {.family = GN_ADDR_V4, .ip = {70, 1, 1, 1}, .port = 1}};

    (void)state;
    begin();
    gn_traversal_engine_hint(rig.engine, &peer);
    run_engine(GN_SECONDS(2));
    assert_int_equal(rig.probes, 3);
    assert_int_equal(rig.aside, 3);
    run_engine(GN_SECONDS(1)); /* no relay was found */
    assert_int_equal(rig.probes, 4);
    assert_int_equal(rig.aside, 3);
    end();
}

static void departed_peers_leave_probes_for_the_next_dials(void **state)
{
    struct gn_contact peer = {.addr = {.family = GN_ADDR_V4, .ip = {10, 0, 0, 1}, .port = 1}};

    (void)state;
    begin();
    for (unsigned round = 0; round < 2; round++) {
        const unsigned before = rig.probes;
        for (unsigned i = 0; i < 25; i++) {
            peer.id.b[0] = ++peer.addr.ip[3];
            gn_traversal_engine_hint(rig.engine, &peer);
        }
        (void)gn_traversal_engine_tick(rig.engine);
        assert_true(rig.probes >= before + 25);
        run_engine(GN_SECONDS(3));
    }
    end();
}

static unsigned count_record_lookups(enum gn_link_kind first, enum gn_link_kind second)
{
    const struct gn_contact peer = {.id.b = {9}, .addr = {.family = GN_ADDR_V4, .ip = {70, 1, 1, 1}, .port = 1}};

    begin();
    rig.has_dht = true;
    gn_links_search(rig.links, &peer, first);
    gn_links_search(rig.links, &peer, second);
    for (unsigned i = 0; i < 150; i++) {
        run_engine(GN_MS(100));
        gn_traversal_engine_record_over(rig.engine, &peer.id);
    }
    assert_int_equal(rig.node_lookups, 1);
    end();
    return rig.record_lookups;
}

static void a_brief_search_for_a_private_address_makes_one_late_lookup(void **state)
{
    const struct gn_contact peer = {.id.b = {9}, .addr = {.family = GN_ADDR_V4, .ip = {10, 1, 1, 1}, .port = 1}};

    (void)state;
    begin();
    rig.has_dht = true;
    gn_links_search(rig.links, &peer, GN_LINK_BRIEF_SEARCH);
    run_engine(GN_MS(500));
    assert_int_equal(rig.record_lookups, 0);
    run_engine(GN_SECONDS(5));
    assert_int_equal(rig.record_lookups, 1);
    assert_int_equal(rig.frugal_lookups, 1);
    assert_int_equal(rig.node_lookups, 0);
    end();
}

static void on_stream_closed(void *user, enum gn_err err)
{
    (void)user;
    (void)err;
}

static void a_member_of_a_large_space_searches_briefly_without_neighbours(void **state)
{
    static const struct gn_link_stream_ops ops = {.closed = on_stream_closed};
    const struct gn_contact peer = {.id.b = {9}, .addr = {.family = GN_ADDR_V4, .ip = {10, 1, 1, 1}, .port = 1}};

    (void)state;
    for (unsigned has_many = 0; has_many < 2; has_many++) {
        struct gn_link_stream *stream = NULL;
        begin();
        rig.has_dht = true;
        gn_links_set_many_members(rig.links, has_many);
        assert_int_equal(gn_links_open(rig.links, &stream, &peer, GN_LINK_GOSSIP, &ops, NULL), GN_OK);
        run_engine(GN_SECONDS(5));
        assert_int_equal(rig.frugal_lookups, has_many);
        assert_int_equal(rig.node_lookups, !has_many);
        end();
    }
}

static void a_brief_search_looks_up_the_record_once_unless_a_full_search_is_requested(void **state)
{
    (void)state;
    assert_int_equal(count_record_lookups(GN_LINK_BRIEF_SEARCH, GN_LINK_BRIEF_SEARCH), 1);
    assert_int_equal(count_record_lookups(GN_LINK_BRIEF_SEARCH, GN_LINK_FILE), 5);
    assert_int_equal(count_record_lookups(GN_LINK_FILE, GN_LINK_BRIEF_SEARCH), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_of_others_do_not_make_a_node_dial_one_address_for_ever),
        cmocka_unit_test(an_unverified_public_address_is_first_probed_from_the_second_port),
        cmocka_unit_test(probes_to_one_private_network_are_rate_limited),
        cmocka_unit_test(probes_to_all_private_networks_share_a_rate_limit),
        cmocka_unit_test(a_verified_address_is_probed_while_the_rate_limit_is_exhausted),
        cmocka_unit_test(a_stale_address_leads_to_a_node_lookup_and_to_the_directory),
        cmocka_unit_test(departed_peers_leave_probes_for_the_next_dials),
        cmocka_unit_test(a_brief_search_for_a_private_address_makes_one_late_lookup),
        cmocka_unit_test(a_member_of_a_large_space_searches_briefly_without_neighbours),
        cmocka_unit_test(a_brief_search_looks_up_the_record_once_unless_a_full_search_is_requested),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
