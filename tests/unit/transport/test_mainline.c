/* tests/unit/transport/test_mainline.c - Mainline clients against a model of the DHT, in virtual time.
 *
 * Every query is also checked against the rate limits, and against the rule that no private address is queried. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/mainline_model.h"
#include "transport/mainline/bencode.h"
#include "transport/mainline/mainline_votes.h"

#define CLIENTS 3U
#define FLIGHTS_MAX 256U
#define HISTORY 64U

static const uint8_t item_seed[32] = {42};

struct client {
    struct gn_mainline *m;
    struct gn_mainline_target *item;
    struct gn_rng rng;
    struct gn_addr addrs[2]; /* The public addresses. Packets are lost in a family whose address is zero. */
    bool ports_vary;
    bool has_two_uplinks;
    unsigned swap_percent; /* The share of the nodes that report the port in the wrong byte order. */
    size_t query_max;      /* Larger queries are lost, unless this is 0. */
    struct {
        struct gn_addr to;
        gn_time_us at;
    } history[HISTORY];
    size_t sent;
    unsigned versions, results, addresses, bootstraps; /* Numbers of events. */
    struct gn_mainline_event result;
};

struct flight {
    struct client *client;
    struct gn_addr from;
    gn_time_us at;
    size_t len;
    uint8_t data[GN_KRPC_RESPONSE_MAX];
};

static struct {
    struct mainline_model *model;
    struct client clients[CLIENTS];
    struct flight flights[FLIGHTS_MAX];
    size_t flights_len;
    gn_time_us now, rtt;
    unsigned loss_percent;
    struct gn_rng rng;
    uint8_t target[GN_MAINLINE_ID];
} net;

static struct client *const a = &net.clients[0], *const b = &net.clients[1], *const c = &net.clients[2];

static int close_net(void **state)
{
    (void)state;
    for (size_t i = 0; i < CLIENTS; i++)
        gn_mainline_free(net.clients[i].m);
    if (net.model)
        mainline_model_free(net.model);
    memset(&net, 0, sizeof net);
    return 0;
}

/* Creates the DHT, and clients that have only IPv4. */
static void open_net(uint64_t seed, unsigned nodes, struct mainline_mix mix)
{
    struct gn_mainline_versions keys;
    close_net(NULL);
    net.model = mainline_model_new(seed, nodes, mix);
    net.now = GN_SECONDS(1000);
    net.rtt = GN_MS(100);
    gn_rng_init_test(&net.rng, seed, CLIENTS);
    gn_mainline_item_init(&keys, item_seed);
    gn_mainline_item_target(net.target, keys.key);
    for (uint8_t i = 0; i < CLIENTS; i++) {
        struct client *cl = &net.clients[i];
        gn_rng_init_test(&cl->rng, seed, i);
        cl->m = gn_mainline_new(NULL, &cl->rng);
        cl->item = gn_mainline_open_item(cl->m, item_seed, cl);
        cl->addrs[0] = (struct gn_addr){.family = GN_ADDR_V4, .ip = {50, i, 1, 1}, .port = 4747};
        gn_mainline_set_families(cl->m, true, false);
    }
}

static void add_ipv6(struct client *cl)
{
    cl->addrs[1] = (struct gn_addr){.family = GN_ADDR_V6, .ip = {0x2a, cl->addrs[0].ip[1], [15] = 1}, .port = 4747};
    gn_mainline_set_families(cl->m, true, true);
}

static void check_limits(struct client *cl, const struct gn_addr *to)
{
    unsigned later = 1;
    assert_false(gn_addr_is_private(to));
    assert_true(cl->sent < 20 || cl->history[(cl->sent - 20) % HISTORY].at + GN_SECONDS(1) <= net.now);
    for (size_t i = 1; i <= HISTORY && i <= cl->sent; i++)
        if (gn_addr_eq(&cl->history[(cl->sent - i) % HISTORY].to, to) && ++later > 3)
            assert_true(cl->history[(cl->sent - i) % HISTORY].at + GN_SECONDS(later - 3) <= net.now);
    cl->history[cl->sent % HISTORY].to = *to;
    cl->history[cl->sent++ % HISTORY].at = net.now;
}

static void send_query(struct client *cl, const struct gn_mainline_event *ev)
{
    struct gn_addr from = cl->addrs[ev->to.family == GN_ADDR_V6];
    struct flight *f = &net.flights[net.flights_len];
    check_limits(cl, &ev->to);
    if (from.family == GN_ADDR_NONE || gn_rng_below(&net.rng, 100) < net.loss_percent)
        return;
    if (cl->query_max > 0 && ev->packet.len > cl->query_max)
        return;
    if (cl->has_two_uplinks && ev->to.ip[3] % 2)
        from.ip[2]++;
    if ((unsigned)mainline_model_node_at(net.model, &ev->to) % 100U >= 100U - cl->swap_percent)
        from.port = (uint16_t)(from.port % 256U * 256U + from.port / 256U);
    if (cl->ports_vary)
        from.port = (uint16_t)(10000 + mainline_model_node_at(net.model, &ev->to));
    *f = (struct flight){.client = cl, .from = ev->to, .at = net.now + gn_rng_jitter(&net.rng, net.rtt, 30)};
    f->len = mainline_model_respond(net.model, f->data, ev->packet, &from, &ev->to, net.now);
    net.flights_len += f->len > 0 && gn_rng_below(&net.rng, 100) >= net.loss_percent;
    assert_true(net.flights_len < FLIGHTS_MAX);
}

static void handle(struct client *cl, const struct gn_mainline_event *ev)
{
    cl->versions += ev->type == GN_MAINLINE_ITEM;
    cl->addresses += ev->type == GN_MAINLINE_ADDRESS;
    if (ev->type == GN_MAINLINE_SEND) {
        send_query(cl, ev);
    } else if (ev->type == GN_MAINLINE_DONE) {
        cl->results++;
        cl->result = *ev;
    } else if (ev->type == GN_MAINLINE_BOOTSTRAP) {
        const struct gn_addr hosts[] = {mainline_model_addr(0, GN_ADDR_V4), mainline_model_addr(1, GN_ADDR_V4)};
        cl->bootstraps++;
        gn_mainline_set_bootstrap(cl->m, hosts, 2);
    }
}

/* Handles everything that is due, and returns the time of the next event. Clients step only at their deadlines. */
static gn_time_us turn(void)
{
    struct gn_mainline_event ev;
    gn_time_us next = GN_TIME_NEVER;
    for (size_t i = 0; i < net.flights_len;) {
        struct flight *f = &net.flights[i];
        if (f->at > net.now) {
            i++;
            continue;
        }
        if (gn_mainline_receive(f->client->m, &ev, gn_slice_of(f->data, f->len), &f->from, net.now))
            handle(f->client, &ev);
        *f = net.flights[--net.flights_len];
    }
    for (struct client *cl = net.clients; cl < net.clients + CLIENTS; cl++) {
        for (unsigned steps = 0; gn_mainline_deadline(cl->m) <= net.now; steps++) {
            assert_true(steps < 200);
            gn_mainline_step(cl->m, &ev, net.now);
            handle(cl, &ev);
        }
        next = gn_time_min(next, gn_mainline_deadline(cl->m));
    }
    for (size_t i = 0; i < net.flights_len; i++)
        next = gn_time_min(next, net.flights[i].at);
    return next;
}

static void pass(gn_time_us duration)
{
    const gn_time_us end = net.now + duration;
    for (gn_time_us next = turn(); next <= end; next = turn())
        net.now = next;
    net.now = end;
}

static enum gn_err finish(struct client *cl, const struct gn_mainline_target *t)
{
    for (gn_time_us next = turn(); gn_mainline_is_busy(t); next = turn()) {
        assert_true(next != GN_TIME_NEVER);
        net.now = next;
    }
    return cl->result.err;
}

static enum gn_err get(struct client *cl)
{
    gn_mainline_get(cl->m, cl->item, net.now);
    return finish(cl, cl->item);
}

static enum gn_err poll_once(struct client *cl)
{
    gn_mainline_poll(cl->m, cl->item, 1, net.now);
    return finish(cl, cl->item);
}

static void start_put(struct client *cl, const char *value, bool cas)
{
    gn_mainline_put(cl->m, cl->item, &(struct gn_mainline_put){.value = gn_slice_str(value), .cas = cas}, net.now);
}

static enum gn_err put(struct client *cl, const char *value, bool cas)
{
    start_put(cl, value, cas);
    return finish(cl, cl->item);
}

static bool has_value(const struct client *cl, const char *value)
{
    return gn_slice_eq(cl->result.item.value, gn_slice_str(value));
}

static unsigned nearest(unsigned rank)
{
    return mainline_model_nearest(net.model, net.target, GN_ADDR_V4, rank);
}

static uint64_t bytes_of(const struct client *cl)
{
    const struct gn_mainline_stats stats = gn_mainline_stats(cl->m);
    return stats.bytes_sent + stats.bytes_received;
}

static void an_item_is_stored_at_the_eight_nearest_suitable_nodes(void **state)
{
    static const enum mainline_behaviour unsuitable[] = {MAINLINE_INVALID_ID, MAINLINE_ROUTES_GET};
    (void)state;
    open_net(1, 2000, (struct mainline_mix){0});
    pass(GN_SECONDS(60));
    assert_int_equal(a->sent, 0);
    for (unsigned i = 0; i < 2; i++)
        mainline_model_set(net.model, nearest(i), unsuitable[i]);
    assert_int_equal(get(b), GN_E_NOT_FOUND);
    assert_int_equal(put(a, "one", false), GN_OK);
    assert_int_equal(a->result.nodes, 8);
    for (unsigned rank = 0; rank < 9; rank++)
        assert_int_equal(mainline_model_has(net.model, nearest(rank), GN_ADDR_V4, net.target), rank >= 2);
    for (unsigned round = 1; round <= 2; round++) {
        assert_int_equal(get(b), GN_OK);
        assert_true(has_value(b, "one"));
        assert_int_equal(b->versions, round);
    }
    pass(GN_SECONDS(5));
    assert_true(gn_mainline_deadline(a->m) == GN_TIME_NEVER);
}

static void items_are_found_among_dead_old_and_lying_nodes(void **state)
{
    uint64_t invalid = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        open_net(seed, seed % 2 ? 1000 : 100, (struct mainline_mix){.dead = 30, .old = 15, .lying = 10});
        net.rtt = seed % 4 == 0 ? GN_MS(900) : GN_MS(300);
        net.loss_percent = 2;
        assert_int_equal(put(a, "one", false), GN_OK);
        assert_int_equal(put(a, "two", false), GN_OK);
        assert_int_equal(get(b), GN_OK);
        assert_true(has_value(b, "two"));
        const struct gn_addr seen = gn_mainline_address(b->m, GN_ADDR_V4).addr;
        assert_true(gn_addr_eq(&seen, &b->addrs[0]));
        invalid += gn_mainline_stats(b->m).invalid;
    }
    assert_true(invalid > 0);
}

static void a_lookup_continues_although_the_bootstrap_host_lists_only_dead_nodes(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        open_net(seed, 1000, (struct mainline_mix){.dead = 65});
        for (unsigned i = 1; i < MAINLINE_MODEL_BOOTSTRAP; i++)
            mainline_model_set(net.model, i, MAINLINE_DEAD);
        assert_int_equal(put(a, "one", false), GN_OK);
        assert_true(a->result.nodes >= 4);
    }
}

static void one_lookup_tries_every_bootstrap_address(void **state)
{
    struct gn_addr hosts[GN_MAINLINE_BOOTSTRAP_MAX];
    (void)state;
    open_net(1, 1000, (struct mainline_mix){0});
    for (unsigned i = 0; i < GN_MAINLINE_BOOTSTRAP_MAX; i++) {
        hosts[i] = mainline_model_addr(i, GN_ADDR_V4);
        mainline_model_set(net.model, i, i + 1U < GN_MAINLINE_BOOTSTRAP_MAX ? MAINLINE_DEAD : MAINLINE_HONEST);
    }
    gn_mainline_set_bootstrap(a->m, hosts, GN_MAINLINE_BOOTSTRAP_MAX);
    assert_int_equal(put(a, "one", false), GN_OK);
}

static void nodes_that_swap_the_bytes_of_the_port_do_not_change_the_address(void **state)
{
    (void)state;
    open_net(1, 1000, (struct mainline_mix){0});
    gn_mainline_set_port(a->m, a->addrs[0].port); /* The router of `b` translates the port. */
    a->swap_percent = 80;
    b->swap_percent = 25;
    for (unsigned i = 0; i < 40; i++, pass(GN_SECONDS(5)))
        for (struct client *cl = a; cl <= b; cl++)
            gn_mainline_check_address(cl->m, net.now);
    for (const struct client *cl = a; cl <= b; cl++) {
        assert_int_equal(cl->addresses, 1);
        assert_int_equal(gn_mainline_address(cl->m, GN_ADDR_V4).addr.port, 4747);
    }
}

static void a_router_may_choose_the_local_port_with_swapped_bytes(void **state)
{
    (void)state;
    open_net(1, 1000, (struct mainline_mix){0});
    gn_mainline_set_port(a->m, gn_mainline_votes_swap(a->addrs[0].port));
    a->swap_percent = 3;
    for (unsigned i = 0; i < 10; i++, pass(GN_SECONDS(5)))
        gn_mainline_check_address(a->m, net.now);
    assert_int_equal(gn_mainline_address(a->m, GN_ADDR_V4).addr.port, a->addrs[0].port);
    assert_int_equal(a->addresses, 2);
}

static void nodes_without_bep_44_still_route_a_lookup(void **state)
{
    (void)state;
    for (enum mainline_behaviour old = MAINLINE_REJECTS_GET; old <= MAINLINE_ROUTES_GET; old++) {
        open_net(2, 500, (struct mainline_mix){0});
        for (unsigned i = 0; i < 500; i++)
            mainline_model_set(net.model, i, old);
        for (unsigned rank = 0; rank < 4; rank++)
            mainline_model_set(net.model, nearest(rank), MAINLINE_HONEST);
        assert_int_equal(put(a, "one", false), GN_OK);
        assert_int_equal(a->result.nodes, 4);
    }
}

static void of_two_concurrent_writers_one_gets_a_conflict(void **state)
{
    (void)state;
    open_net(3, 200, (struct mainline_mix){0});
    mainline_model_set(net.model, nearest(0), MAINLINE_CLAIMS_CONFLICT);
    for (unsigned round = 0; round < 2; round++) {
        assert_int_equal(get(a), round ? GN_OK : GN_E_NOT_FOUND);
        assert_int_equal(get(b), round ? GN_OK : GN_E_NOT_FOUND);
        pass(GN_SECONDS(5));
        start_put(a, "from a", true);
        assert_int_equal(put(b, "from b", true), GN_E_CONFLICT);
        assert_int_equal(finish(a, a->item), GN_OK);
        assert_int_equal(get(b), GN_OK);
        assert_true(has_value(b, "from a"));
        assert_int_equal(put(b, "from both", true), GN_OK);
    }
    assert_int_equal(put(c, "blind", true), GN_E_CONFLICT);
    assert_true(has_value(c, "from both"));
    assert_int_equal(put(a, "overwritten", false), GN_OK);
    assert_int_equal(get(c), GN_OK);
    assert_true(has_value(c, "overwritten"));
}

static void a_get_prefers_the_winner_to_a_put_that_ended_with_a_conflict(void **state)
{
    (void)state;
    for (unsigned missed = 0; missed < 8; missed++) {
        open_net(16 + missed, 200, (struct mainline_mix){0});
        assert_int_equal(get(b), GN_E_NOT_FOUND);
        mainline_model_set(net.model, nearest(missed), MAINLINE_DEAD);
        assert_int_equal(put(a, "first", true), GN_OK);
        mainline_model_set(net.model, nearest(missed), MAINLINE_HONEST);
        assert_int_equal(put(b, "unaware", true), GN_E_CONFLICT);
        assert_int_equal(b->result.nodes, 1);
        for (struct client *cl = a; cl <= c; cl++) {
            assert_int_equal(get(cl), GN_OK);
            assert_true(has_value(cl, "first"));
        }
        assert_int_equal(c->versions, 2);
    }
}

static void polling_every_five_seconds_costs_under_six_megabytes_a_day(void **state)
{
    (void)state;
    open_net(4, 300, (struct mainline_mix){.dead = 40});
    add_ipv6(a);
    assert_int_equal(put(b, "one", false), GN_OK);
    assert_int_equal(poll_once(a), GN_OK);
    const uint64_t before = bytes_of(a);
    for (const gn_time_us end = net.now + GN_SECONDS(3600); net.now < end; pass(GN_SECONDS(5)))
        gn_mainline_poll(a->m, a->item, 1, net.now);
    print_message("%llu bytes a day\n", (unsigned long long)(bytes_of(a) - before) * 24);
    assert_in_range((bytes_of(a) - before) * 24, 1, 6000000);
    assert_int_equal(a->versions, 1);
}

static void a_poll_sees_a_new_version_after_the_old_one_has_expired(void **state)
{
    (void)state;
    open_net(5, 200, (struct mainline_mix){0});
    assert_int_equal(put(b, "one", false), GN_OK);
    assert_int_equal(put(b, "two", false), GN_OK);
    for (const gn_time_us end = net.now + GN_SECONDS(7300); net.now < end; pass(GN_SECONDS(20)))
        assert_int_equal(poll_once(a), GN_OK);
    assert_int_equal(put(c, "again the first", true), GN_OK);
    assert_int_equal(poll_once(a), GN_OK);
    assert_int_equal(a->versions, 2);
}

static void a_poll_replaces_storing_nodes_that_die(void **state)
{
    (void)state;
    open_net(6, 200, (struct mainline_mix){0});
    assert_int_equal(poll_once(a), GN_OK);
    for (unsigned rank = 0; rank < 4; rank++)
        mainline_model_set(net.model, nearest(rank), MAINLINE_DEAD);
    assert_int_equal(put(b, "one", false), GN_OK);
    for (unsigned i = 0; i < 3 && a->versions == 0; i++)
        (void)poll_once(a);
    assert_int_equal(a->versions, 1);
}

static void a_client_recovers_from_an_outage_without_much_traffic(void **state)
{
    (void)state;
    open_net(7, 200, (struct mainline_mix){.dead = 30});
    assert_int_equal(poll_once(a), GN_OK);
    const struct gn_addr addr = a->addrs[0];
    const uint64_t before = bytes_of(a);
    a->addrs[0] = (struct gn_addr){0};
    for (const gn_time_us end = net.now + GN_SECONDS(600); net.now < end; pass(GN_SECONDS(5)))
        assert_int_equal(poll_once(a), GN_E_UNREACHABLE);
    assert_in_range((bytes_of(a) - before) * 144, 1, 15000000);
    assert_in_range(a->bootstraps, 2, 11);
    assert_int_equal(put(b, "one", false), GN_OK);
    a->addrs[0] = addr;
    for (const gn_time_us end = net.now + GN_SECONDS(20); net.now < end; pass(GN_SECONDS(5)))
        (void)poll_once(a);
    assert_int_equal(a->versions, 1);
}

static void a_lookup_that_starts_during_an_outage_finds_the_nearest_nodes(void **state)
{
    (void)state;
    open_net(15, 200, (struct mainline_mix){0});
    assert_int_equal(put(a, "one", false), GN_OK);
    assert_int_equal(get(b), GN_OK);
    pass(GN_SECONDS(5));
    net.loss_percent = 100;
    gn_mainline_get(b->m, b->item, net.now);
    pass(GN_MS(1300));
    net.loss_percent = 0;
    assert_int_equal(finish(b, b->item), GN_OK);
    assert_int_equal(put(a, "two", false), GN_OK);
    assert_int_equal(poll_once(b), GN_OK);
    assert_true(has_value(b, "two"));
}

static void the_first_poll_after_an_address_change_reveals_the_new_address(void **state)
{
    (void)state;
    open_net(8, 200, (struct mainline_mix){.dead = 30});
    assert_int_equal(put(a, "one", false), GN_OK);
    for (unsigned change = 1; change <= 3; change++) {
        pass(GN_SECONDS(5));
        assert_int_equal(a->addresses, change);
        a->addrs[0].ip[3] = 2;
        a->addrs[0].port = change == 1 ? 4747 : 5000;
        a->ports_vary = change == 3;
        assert_int_equal(poll_once(a), GN_OK);
        pass(GN_SECONDS(3));
        const struct gn_mainline_address seen = gn_mainline_address(a->m, GN_ADDR_V4);
        assert_int_equal(seen.ports_vary, a->ports_vary);
        assert_true(a->ports_vary || gn_addr_eq(&seen.addr, &a->addrs[0]));
    }
    assert_int_equal(get(a), GN_OK);
    assert_int_equal(a->addresses, 4);
    a->addrs[0].ip[3]++; /* This change voids the tokens. */
    assert_int_equal(put(a, "two", true), GN_OK);
}

static void three_networks_cannot_decide_the_address(void **state)
{
    (void)state;
    open_net(9, 3, (struct mainline_mix){0});
    assert_int_equal(put(a, "one", false), GN_OK);
    assert_int_equal(a->result.nodes, 3);
    assert_int_equal(gn_mainline_address(a->m, GN_ADDR_V4).addr.family, GN_ADDR_NONE);
}

static void ipv6_is_bootstrapped_through_ipv4_and_works_alone(void **state)
{
    (void)state;
    open_net(10, 300, (struct mainline_mix){.dead = 20});
    add_ipv6(a);
    add_ipv6(b);
    assert_int_equal(put(a, "one", false), GN_OK);
    assert_int_equal(a->result.nodes, 16);
    const struct gn_addr host = mainline_model_addr(0, GN_ADDR_V6), seen = gn_mainline_address(a->m, GN_ADDR_V6).addr;
    assert_true(gn_addr_eq(&seen, &a->addrs[1]));
    gn_mainline_set_families(b->m, false, true);
    gn_mainline_set_bootstrap(b->m, &host, 1);
    assert_int_equal(get(b), GN_OK);
    assert_int_equal(b->bootstraps, 0);
    gn_mainline_set_families(c->m, true, true); /* IPv6 is enabled, but has no route. */
    const gn_time_us start = net.now;
    assert_int_equal(get(c), GN_OK);
    assert_in_range(net.now - start, 0, GN_SECONDS(2));
}

static void announced_peers_are_found_with_their_public_port(void **state)
{
    struct gn_mainline_target *swarms[CLIENTS];
    (void)state;
    open_net(11, 200, (struct mainline_mix){.dead = 30, .old = 30});
    for (size_t i = 0; i < CLIENTS; i++) {
        struct client *cl = &net.clients[i];
        swarms[i] = gn_mainline_open_swarm(cl->m, net.target, NULL);
        gn_mainline_announce(cl->m, swarms[i], 1, net.now);
        assert_int_equal(finish(cl, swarms[i]), GN_OK);
        assert_int_equal(cl->result.peers_len, i);
    }
    assert_true(gn_addr_eq(&b->result.peers[0], &a->addrs[0]));
    for (unsigned rank = 0; rank < 3; rank++)
        mainline_model_set(net.model, nearest(rank), MAINLINE_MISLEADS);
    gn_mainline_get_peers(a->m, swarms[0], net.now);
    assert_int_equal(finish(a, swarms[0]), GN_OK);
    assert_int_equal(a->result.peers_len, CLIENTS);
    for (size_t i = 0; i < CLIENTS; i++)
        assert_int_equal(a->result.peers[i].port, 4747);
}

static void saved_nodes_replace_the_bootstrap_hosts_until_they_die(void **state)
{
    uint8_t saved[GN_MAINLINE_SAVED_MAX];
    (void)state;
    open_net(12, 2000, (struct mainline_mix){0});
    assert_int_equal(gn_mainline_save(a->m, saved), 0);
    for (unsigned i = 0; i < 40; i++, pass(GN_SECONDS(2)))
        gn_mainline_check_address(a->m, net.now);
    assert_int_equal(a->results, 0);
    const size_t len = gn_mainline_save(a->m, saved);
    assert_memory_equal(saved, "GNML\1\144", 6);
    assert_int_equal(gn_mainline_load(b->m, gn_slice_of(saved, len - 1)), GN_E_MALFORMED);
    assert_int_equal(gn_mainline_load(b->m, gn_slice_of("GNML\2\0", 6)), GN_E_VERSION);
    assert_int_equal(gn_mainline_stats(b->m).nodes, 0);
    for (struct client *cl = b; cl <= c; cl++)
        assert_int_equal(gn_mainline_load(cl->m, gn_slice_of(saved, len)), GN_OK);
    assert_int_equal(put(b, "one", false), GN_OK);
    assert_int_equal(b->bootstraps, 0);
    for (size_t at = 6; at < len; at += GN_MAINLINE_ID + 7) {
        struct gn_addr addr;
        assert_int_equal(gn_addr_from_wire(&addr, saved + at + GN_MAINLINE_ID + 1, 6), GN_OK);
        mainline_model_set(net.model, (unsigned)mainline_model_node_at(net.model, &addr), MAINLINE_DEAD);
    }
    mainline_model_set(net.model, 0, MAINLINE_HONEST);
    assert_int_equal(get(c), GN_OK);
    assert_int_equal(c->bootstraps, 1);
}

static void only_the_response_to_a_pending_query_is_claimed(void **state)
{
    struct gn_mainline_event ev;
    (void)state;
    open_net(13, 20, (struct mainline_mix){0});
    gn_mainline_get(a->m, a->item, net.now);
    (void)turn();
    struct flight f = net.flights[0];
    const struct gn_slice response = gn_slice_of(f.data, f.len);
    f.from.port++;
    assert_false(gn_mainline_receive(a->m, &ev, response, &f.from, net.now));
    f.from.port--;
    f.data[f.len - 8] ^= 1U; /* This is the last byte of the transaction id. */
    assert_false(gn_mainline_receive(a->m, &ev, response, &f.from, net.now));
    f.data[f.len - 8] ^= 1U;
    gn_mainline_close(a->m, a->item);
    assert_true(gn_mainline_receive(a->m, &ev, response, &f.from, net.now));
    assert_false(gn_mainline_receive(a->m, &ev, response, &f.from, net.now));
    pass(GN_SECONDS(40));
    assert_int_equal(a->results, 0);
}

static void the_maximum_number_of_operations_ends_within_the_limits(void **state)
{
    (void)state;
    open_net(14, 100, (struct mainline_mix){.dead = 30});
    for (uint8_t i = 1; i < GN_MAINLINE_TARGETS_MAX; i++) {
        struct gn_mainline_target *t = gn_mainline_open_item(a->m, (const uint8_t[32]){i, 1}, NULL);
        gn_mainline_put(a->m, t, &(struct gn_mainline_put){.value = gn_slice_str("x")}, net.now);
    }
    assert_null(gn_mainline_open_item(a->m, item_seed, NULL));
    pass(GN_SECONDS(29));
    assert_in_range(a->results, 10, 40);
    pass(GN_SECONDS(1));
    assert_int_equal(a->results, GN_MAINLINE_TARGETS_MAX - 1);
    assert_int_equal(a->result.err, GN_E_TIMEOUT);
}

static void utorrent_nodes_replace_high_versions_and_a_poll_reveals_a_lost_write(void **state)
{
    (void)state;
    open_net(30, 200, (struct mainline_mix){.utorrent = 100});
    gn_mainline_put(c->m, c->item,
                    &(struct gn_mainline_put){.value = gn_slice_str("old"), .seq_min = INT64_C(3) << 46 | 5}, net.now);
    assert_int_equal(finish(c, c->item), GN_OK);
    assert_int_equal(get(a), GN_OK);
    assert_int_equal(get(b), GN_OK);
    assert_int_equal(put(a, "from a", true), GN_OK);
    assert_int_equal(put(b, "from b", true), GN_OK);
    assert_int_equal(poll_once(a), GN_OK);
    assert_int_equal(a->result.copies, 1);
    assert_int_equal(poll_once(b), GN_OK);
    assert_int_equal(b->result.copies, 0);
    assert_int_equal(b->versions, 2);
}

static void a_new_address_is_noticed_although_no_polled_node_reports_it(void **state)
{
    (void)state;
    open_net(31, 300, (struct mainline_mix){.dead = 30, .utorrent = 60, .transmission = 40});
    for (unsigned poll = 0; poll < 18; poll++, pass(GN_SECONDS(5))) {
        if (poll == 12)
            a->addrs[0].ip[3]++;
        assert_int_equal(poll_once(a), GN_OK);
    }
    const struct gn_addr seen = gn_mainline_address(a->m, GN_ADDR_V4).addr;
    assert_true(gn_addr_eq(&seen, &a->addrs[0]));
    assert_int_equal(a->addresses, 2);
}

static void crawlers_in_many_networks_cannot_fill_a_search(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        open_net(seed, 4000, (struct mainline_mix){.dead = 20, .crawlers = 20});
        assert_int_equal(put(a, "one", false), GN_OK);
        assert_int_equal(get(b), GN_OK);
        assert_in_range(b->sent, 1, 80);
    }
}

static void two_uplinks_are_both_reported_until_one_fails(void **state)
{
    (void)state;
    open_net(32, 1000, (struct mainline_mix){0});
    a->has_two_uplinks = true;
    for (unsigned i = 0; i < 30; i++, pass(GN_SECONDS(2)))
        gn_mainline_check_address(a->m, net.now);
    struct gn_mainline_address seen = gn_mainline_address(a->m, GN_ADDR_V4);
    assert_int_equal(seen.addr.ip[2] + seen.second.ip[2], 3);
    assert_in_range(a->addresses, 2, 3);
    a->has_two_uplinks = false;
    for (unsigned i = 0; i < 12; i++, pass(GN_SECONDS(2)))
        gn_mainline_check_address(a->m, net.now);
    seen = gn_mainline_address(a->m, GN_ADDR_V4);
    assert_true(gn_addr_eq(&seen.addr, &a->addrs[0]) && seen.second.family == GN_ADDR_NONE);
}

static void an_uplink_for_a_tenth_of_all_destinations_is_reported(void **state)
{
    (void)state;
    for (unsigned varying = 0; varying < 4; varying++) { /* Each uplink has one bit. */
        struct gn_mainline_votes votes = {.len = 0};
        for (uint8_t i = 1; i < 200; i++) {
            const struct gn_addr by = {.family = GN_ADDR_V4, .ip = {130, i, 1, 1}, .port = 6881};
            const uint16_t port = (uint16_t)(varying & (i % 10 ? 1U : 2U) ? 5000 + i : 4747);
            const struct gn_addr seen = {.family = GN_ADDR_V4, .ip = {i % 10 ? 60 : 70, 1, 1, 1}, .port = port};
            assert_int_equal(gn_mainline_votes_add(&votes, &(struct gn_mainline_vote){.by = by, .addr = seen}),
                             i == 4 || i == 20);
        }
        assert_int_equal(votes.agreed.second.ip[0], 70);
        assert_int_equal(votes.agreed.ports_vary + 2 * votes.agreed.second_varies, varying);
    }
}

static void blocked_puts_cost_under_two_megabytes_a_day(void **state)
{
    (void)state;
    open_net(33, 100, (struct mainline_mix){.dead = 30});
    a->query_max = 200;
    for (const gn_time_us end = net.now + GN_SECONDS(86400); net.now < end; pass(GN_SECONDS(30)))
        assert_int_equal(put(a, "one", false), GN_E_UNREACHABLE);
    assert_in_range(bytes_of(a), 1, 2000000);
    a->query_max = 0;
    gn_mainline_network_changed(a->m, net.now);
    assert_int_equal(put(a, "one", false), GN_OK);
}

static void a_day_without_responses_is_cheap_and_its_end_is_noticed(void **state)
{
    (void)state;
    open_net(34, 100, (struct mainline_mix){.dead = 30});
    assert_int_equal(poll_once(a), GN_OK);
    uint8_t saved[GN_MAINLINE_SAVED_MAX];
    pass(GN_SECONDS(5));
    const size_t saved_len = gn_mainline_save(a->m, saved);
    a->query_max = 1;
    for (const gn_time_us end = net.now + GN_SECONDS(86400); net.now < end; pass(GN_SECONDS(5)))
        assert_int_equal(poll_once(a), GN_E_UNREACHABLE);
    assert_in_range(bytes_of(a), 1, 4000000);
    assert_in_range(a->bootstraps, 2, 380);
    assert_int_equal(gn_mainline_save(a->m, saved), saved_len);
    a->query_max = 0;
    for (unsigned i = 0; i < 4; i++, pass(GN_SECONDS(5)))
        (void)poll_once(a);
    assert_int_equal(poll_once(a), GN_OK);
}

/* Returns after a lookup in which only IPv6 has worked, although the client believes that it has both families. */
static void put_during_ipv4_outage(uint64_t seed)
{
    const struct gn_addr hosts[] = {mainline_model_addr(0, GN_ADDR_V4), mainline_model_addr(0, GN_ADDR_V6)};
    open_net(seed, 300, (struct mainline_mix){0});
    add_ipv6(a);
    gn_mainline_set_bootstrap(a->m, hosts, 2);
    a->addrs[0].family = GN_ADDR_NONE;
    assert_int_equal(put(a, "one", false), GN_OK);
    assert_int_equal(poll_once(a), GN_OK);
    assert_int_equal(a->result.copies, 1); /* A client with only IPv6 counts its IPv6 copies. */
}

static void polls_notice_a_late_ipv4_uplink_and_then_count_only_its_copies(void **state)
{
    (void)state;
    put_during_ipv4_outage(35);
    for (unsigned i = 0; i < 80; i++, pass(GN_SECONDS(5))) /* The next scheduled lookup is then an hour away. */
        assert_int_equal(poll_once(a), GN_OK);
    a->addrs[0].family = GN_ADDR_V4;
    for (unsigned i = 0; i < 80 && a->result.copies > 0; i++, pass(GN_SECONDS(5)))
        assert_int_equal(poll_once(a), GN_OK);
    assert_int_equal(a->result.copies, 0);
    assert_int_equal(put(a, "one", false), GN_OK);
    assert_int_equal(get(b), GN_OK);
}

static void a_put_starts_with_a_lookup_if_ipv4_has_come_up_since_the_last_one(void **state)
{
    (void)state;
    put_during_ipv4_outage(36);
    a->addrs[0].family = GN_ADDR_V4;
    gn_mainline_check_address(a->m, net.now);
    pass(GN_SECONDS(5));
    assert_int_equal(put(a, "two", false), GN_OK);
    assert_int_equal(get(b), GN_OK);
    assert_true(has_value(b, "two"));
}

static void polling_with_a_dead_ipv4_uplink_costs_under_seven_megabytes_a_day(void **state)
{
    (void)state;
    put_during_ipv4_outage(37);
    for (const gn_time_us end = net.now + GN_SECONDS(86400); net.now < end; pass(GN_SECONDS(5)))
        assert_int_equal(poll_once(a), GN_OK);
    assert_in_range(bytes_of(a), 1, 7000000);
}

static void a_put_is_repeated_if_only_the_ipv6_nodes_accept_its_tokens(void **state)
{
    (void)state;
    open_net(38, 300, (struct mainline_mix){0});
    add_ipv6(a);
    assert_int_equal(get(a), GN_E_NOT_FOUND);
    a->addrs[0].ip[3]++;
    assert_int_equal(put(a, "one", false), GN_OK);
    assert_int_equal(get(b), GN_OK);
}

/* Returns the number of queries of a put after the client's first lookup. */
static size_t count_queries_after_first_lookup(bool network_changes)
{
    open_net(39, 300, (struct mainline_mix){0});
    gn_mainline_get(a->m, a->item, net.now);
    pass(GN_MS(50));
    if (network_changes)
        gn_mainline_network_changed(a->m, net.now);
    assert_int_equal(finish(a, a->item), GN_E_NOT_FOUND);
    assert_int_equal(a->addresses, 1);
    const size_t sent = a->sent;
    assert_int_equal(put(a, "one", false), GN_OK);
    return a->sent - sent;
}

static void a_network_change_voids_the_tokens_of_a_running_lookup_but_the_first_address_does_not(void **state)
{
    (void)state;
    assert_int_equal(count_queries_after_first_lookup(false), 8);
    assert_in_range(count_queries_after_first_lookup(true), 16, 40);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(polls_notice_a_late_ipv4_uplink_and_then_count_only_its_copies),
        cmocka_unit_test(a_put_starts_with_a_lookup_if_ipv4_has_come_up_since_the_last_one),
        cmocka_unit_test(polling_with_a_dead_ipv4_uplink_costs_under_seven_megabytes_a_day),
        cmocka_unit_test(a_put_is_repeated_if_only_the_ipv6_nodes_accept_its_tokens),
        cmocka_unit_test(a_network_change_voids_the_tokens_of_a_running_lookup_but_the_first_address_does_not),
        cmocka_unit_test(an_item_is_stored_at_the_eight_nearest_suitable_nodes),
        cmocka_unit_test(items_are_found_among_dead_old_and_lying_nodes),
        cmocka_unit_test(a_lookup_continues_although_the_bootstrap_host_lists_only_dead_nodes),
        cmocka_unit_test(one_lookup_tries_every_bootstrap_address),
        cmocka_unit_test(nodes_that_swap_the_bytes_of_the_port_do_not_change_the_address),
        cmocka_unit_test(a_router_may_choose_the_local_port_with_swapped_bytes),
        cmocka_unit_test(nodes_without_bep_44_still_route_a_lookup),
        cmocka_unit_test(of_two_concurrent_writers_one_gets_a_conflict),
        cmocka_unit_test(a_get_prefers_the_winner_to_a_put_that_ended_with_a_conflict),
        cmocka_unit_test(polling_every_five_seconds_costs_under_six_megabytes_a_day),
        cmocka_unit_test(a_poll_sees_a_new_version_after_the_old_one_has_expired),
        cmocka_unit_test(a_poll_replaces_storing_nodes_that_die),
        cmocka_unit_test(a_client_recovers_from_an_outage_without_much_traffic),
        cmocka_unit_test(a_lookup_that_starts_during_an_outage_finds_the_nearest_nodes),
        cmocka_unit_test(the_first_poll_after_an_address_change_reveals_the_new_address),
        cmocka_unit_test(three_networks_cannot_decide_the_address),
        cmocka_unit_test(ipv6_is_bootstrapped_through_ipv4_and_works_alone),
        cmocka_unit_test(announced_peers_are_found_with_their_public_port),
        cmocka_unit_test(saved_nodes_replace_the_bootstrap_hosts_until_they_die),
        cmocka_unit_test(only_the_response_to_a_pending_query_is_claimed),
        cmocka_unit_test(the_maximum_number_of_operations_ends_within_the_limits),
        cmocka_unit_test(utorrent_nodes_replace_high_versions_and_a_poll_reveals_a_lost_write),
        cmocka_unit_test(a_new_address_is_noticed_although_no_polled_node_reports_it),
        cmocka_unit_test(crawlers_in_many_networks_cannot_fill_a_search),
        cmocka_unit_test(two_uplinks_are_both_reported_until_one_fails),
        cmocka_unit_test(an_uplink_for_a_tenth_of_all_destinations_is_reported),
        cmocka_unit_test(blocked_puts_cost_under_two_megabytes_a_day),
        cmocka_unit_test(a_day_without_responses_is_cheap_and_its_end_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, close_net);
}
