/* tests/unit/transport/test_punch.c - two nodes behind NATs open a path: which NATs let them, and how soon. */
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "transport/nat/punch_attempt.h"

#define ONE_WAY GN_MS(20)
#define FLYING_MAX 256U

/* What a NAT does: RFC 4787. `endpoint`: another port for each peer, else one for all. */
enum filter { OPEN, ADDRESS, ENDPOINT };
struct nat {
    bool endpoint;
    enum filter filter;
    bool clash; /* a stranger's packet takes the port: what we send afterwards leaves from another one */
    bool taken;
    struct gn_addr outer;
    struct gn_addr talked[FLYING_MAX];
    size_t talked_len;
};

struct flying {
    gn_time_us at;
    unsigned to;
    struct gn_addr from;
    struct gn_addr addr;
    uint8_t bytes[GN_PUNCH_BYTES];
};

struct world {
    struct nat nats[2];
    struct gn_punch punch[2];
    struct flying flying[FLYING_MAX];
    size_t flying_len;
    unsigned sent, arrived_openers;
    gn_time_us now;
};

static struct world w;

static struct gn_addr outer(unsigned side)
{
    return (struct gn_addr){.family = GN_ADDR_V4, .ip = {50, (uint8_t)side, 0, 1}, .port = 4747};
}

/* Where a packet to `to` seems to come from. */
static struct gn_addr translate(struct nat *n, const struct gn_addr *to)
{
    struct gn_addr from = n->outer;
    size_t i = 0;

    while (i < n->talked_len && !gn_addr_eq(&n->talked[i], to))
        i++;
    if (i == n->talked_len)
        n->talked[n->talked_len++] = *to;
    if (n->endpoint)
        from.port = (uint16_t)(20000U + 31U * i);
    else if (n->taken)
        from.port = 9;
    return from;
}

static bool lets_in(struct nat *n, const struct gn_addr *from, const struct gn_addr *to)
{
    bool known = n->filter == OPEN;

    for (size_t i = 0; i < n->talked_len; i++)
        known =
            known || (n->filter == ADDRESS ? gn_addr_same_ip(&n->talked[i], from) : gn_addr_eq(&n->talked[i], from));
    n->taken = n->taken || (n->clash && !known);
    if (n->endpoint) {
        for (size_t i = 0; i < n->talked_len; i++)
            if (to->port == 20000U + 31U * i)
                return n->filter == ADDRESS ? gn_addr_same_ip(&n->talked[i], from) : gn_addr_eq(&n->talked[i], from);
        return false;
    }
    return known && to->port == (n->taken ? 9 : n->outer.port);
}

static void put(unsigned side, const struct gn_punch_packet *p)
{
    struct flying f = {.at = w.now + ONE_WAY, .to = 1U - side, .addr = p->to};

    w.sent++;
    f.from = translate(&w.nats[side], &p->to);
    memcpy(f.bytes, p->bytes, sizeof f.bytes);
    if (p->ttl > 0)
        return; /* dies between the two */
    assert_true(w.flying_len < FLYING_MAX);
    w.flying[w.flying_len++] = f;
}

static void step(void)
{
    struct gn_punch_packet p;

    for (unsigned side = 0; side < 2; side++)
        while (gn_punch_next(&w.punch[side], &p, w.now))
            put(side, &p);
    for (size_t i = 0; i < w.flying_len; i++) {
        const struct flying f = w.flying[i];
        if (f.at > w.now)
            continue;
        w.flying[i--] = w.flying[--w.flying_len];
        if (lets_in(&w.nats[f.to], &f.from, &f.addr) && gn_punch_receive(&w.punch[f.to], &p, &f.from, f.bytes, w.now))
            put(f.to, &p);
    }
}

/* Gives the time until the asker has a path; GN_TIME_NEVER: none. */
static gn_time_us run(struct nat a, struct nat b)
{
    static struct gn_rng rng;
    const uint8_t secret[GN_PUNCH_SECRET] = {1, 2, 3};

    memset(&w, 0, sizeof w);
    gn_rng_init_test(&rng, 5, 0);
    w.nats[0] = a;
    w.nats[1] = b;
    for (unsigned i = 0; i < 2; i++)
        w.nats[i].outer = outer(i);
    for (unsigned i = 0; i < 2; i++) {
        const struct gn_addr other = outer(1U - i);
        gn_punch_begin(&w.punch[i], secret, i == 0, &rng, 0);
        gn_punch_add(&w.punch[i], &other, i == 0 ? ONE_WAY : 0);
    }
    for (w.now = 0; w.now < GN_SECONDS(7); w.now += GN_MS(1)) {
        step();
        if (w.punch[0].found.family != GN_ADDR_NONE)
            return w.now;
    }
    return GN_TIME_NEVER;
}

static const struct nat home = {.filter = ENDPOINT}, restricted = {.filter = ADDRESS}, cone = {.filter = OPEN},
                        symmetric = {.endpoint = true, .filter = ENDPOINT}, clash = {.filter = ENDPOINT, .clash = true};

static void usual_home_routers_are_open_within_half_a_second(void **state)
{
    (void)state;
    assert_true(run(home, home) < GN_MS(500));
    assert_true(run(home, restricted) < GN_MS(500));
    assert_true(run(cone, home) < GN_MS(500));
    const struct gn_addr b = outer(1);
    assert_true(gn_addr_eq(&w.punch[0].found, &b));
}

/* Its port is unknown, so the first probe has to come from there; the answer goes to where it came from. */
static void a_nat_with_a_port_for_each_peer_reaches_one_that_looks_at_addresses_only(void **state)
{
    (void)state;
    assert_true(run(restricted, symmetric) < GN_MS(700));
    assert_true(w.punch[0].found.port >= 20000);
    assert_true(run(symmetric, cone) < GN_MS(700));
}

static void no_path_is_found_where_ports_cannot_be_known_and_the_attempt_ends(void **state)
{
    (void)state;
    assert_true(run(home, symmetric) == GN_TIME_NEVER);
    assert_true(gn_punch_deadline(&w.punch[0]) == GN_TIME_NEVER);
    assert_true(w.sent < 100);
}

/* One side holds many ports open, the other one tries ports at random. */
static void a_search_hits_one_of_the_ports_that_are_held_open(void **state)
{
    static struct gn_rng rng;
    const uint8_t secret[GN_PUNCH_SECRET] = {1, 2, 3};
    const struct gn_addr there = outer(1), here = outer(0);
    struct gn_punch guesser, holder;
    struct gn_punch_packet p, answer;
    static bool open[65536];
    unsigned hits = 0;

    (void)state;
    gn_rng_init_test(&rng, 5, 0);
    for (unsigned i = 0; i < GN_PUNCH_PORTS; i++)
        open[1024 + gn_rng_below(&rng, 65536 - 1024)] = true;
    gn_punch_begin(&guesser, secret, true, &rng, 0);
    gn_punch_begin(&holder, secret, false, &rng, 0);
    gn_punch_guess(&guesser, &there, &there, 0);
    for (gn_time_us now = 0; now < GN_PUNCH_SEARCH_LASTS; now = gn_punch_deadline(&guesser)) {
        assert_true(gn_punch_next(&guesser, &p, now));
        assert_true(gn_addr_same_ip(&p.to, &there));
        hits += open[p.to.port];
        if (open[p.to.port] && hits == 3) { /* two were lost on the way */
            assert_true(gn_punch_receive(&holder, &answer, &here, p.bytes, now));
            assert_false(gn_punch_receive(&guesser, &answer, &p.to, answer.bytes, now));
            break;
        }
    }
    assert_true(guesser.found.port != 0 && open[guesser.found.port]);
    assert_false(gn_punch_next(&guesser, &p, GN_SECONDS(9)));
    assert_true(gn_punch_deadline(&guesser) == GN_TIME_NEVER);
    gn_punch_begin(&guesser, secret, true, &rng, 0);
    gn_punch_guess(&guesser, &there, &there, 0);
    for (gn_time_us now = 0; now != GN_TIME_NEVER; now = gn_punch_deadline(&guesser))
        (void)gn_punch_next(&guesser, &p, now);
    assert_int_equal(guesser.guesses, GN_PUNCH_GUESSES);
}

/* Some routers give the port away when a stranger's packet comes before their own has left: so the first ones of both
 * sides die on the way. */
static void a_router_that_loses_its_port_to_strangers_keeps_it(void **state)
{
    (void)state;
    assert_true(run(clash, clash) < GN_MS(500));
    assert_false(w.nats[0].taken || w.nats[1].taken);
}

static void probes_of_others_and_our_own_come_to_nothing(void **state)
{
    static struct gn_rng rng;
    const uint8_t secret[GN_PUNCH_SECRET] = {1}, other[GN_PUNCH_SECRET] = {2};
    const struct gn_addr there = outer(1);
    struct gn_punch ours, theirs, stranger;
    struct gn_punch_packet p, answer;

    (void)state;
    gn_rng_init_test(&rng, 5, 0);
    gn_punch_begin(&ours, secret, true, &rng, 0);
    gn_punch_begin(&theirs, secret, false, &rng, 0);
    gn_punch_begin(&stranger, other, false, &rng, 0);
    gn_punch_add(&ours, &there, 0);
    gn_punch_add(&theirs, &there, 0);
    gn_punch_add(&stranger, &there, 0);
    assert_true(gn_punch_next(&ours, &p, 0));
    assert_false(gn_punch_receive(&ours, &answer, &there, p.bytes, 0)); /* thrown back at us */
    assert_true(gn_punch_receive(&theirs, &answer, &there, p.bytes, 0));
    answer.bytes[20] ^= 1U;
    assert_false(gn_punch_receive(&ours, &answer, &there, answer.bytes, 0));
    assert_int_equal(ours.found.family, GN_ADDR_NONE);
    assert_true(gn_punch_next(&stranger, &p, 0));
    assert_false(gn_punch_receive(&ours, &answer, &there, p.bytes, 0));
}

/* In the next test, the owner is a mask of the last address bytes of the uplinks that the spare port has involved. */
static void note_probe_to_spare(void *owner, const struct gn_punch_packet *packet)
{
    *(unsigned *)owner |= packet->to.port != 4747 ? packet->to.ip[3] : 0U;
}

static bool note_probe_from_spare(void *owner, const struct gn_punch_request *request)
{
    *(unsigned *)owner |= request->action == GN_PUNCH_SEND_FROM_SPARE ? request->packet.to.ip[3] : 0U;
    return true;
}

static void ignore_event(void *owner, enum gn_punch_event event, const struct gn_addr *addr)
{
    (void)owner, (void)event, (void)addr;
}

/* The flows of a spare port, in the order in which its router sees them first. */
struct flows {
    struct gn_addr to[8];
    size_t len;
};

static size_t find_flow(const struct flows *flows, const struct gn_addr *to)
{
    size_t at = 0;

    while (at < flows->len && !gn_addr_eq(&flows->to[at], to))
        at++;
    return at;
}

static bool note_flow(void *owner, const struct gn_punch_request *request)
{
    struct flows *flows = owner;

    if (request->action == GN_PUNCH_SEND_FROM_SPARE && find_flow(flows, &request->packet.to) == flows->len)
        flows->to[flows->len++] = request->packet.to;
    return true;
}

static void an_alternating_router_gives_the_spare_port_one_uplink(void **state)
{
    const struct gn_punch_calls calls = {.ports = note_flow};
    const uint8_t shared[GN_PUNCH_SECRET] = {1};
    struct flows flows = {.len = 0};
    struct gn_punch_attempt a = {0};
    struct gn_punch_plan plan = {
        .calls = &calls, .owner = &flows, .is_initiator = true, .has_two_uplinks = true, .fallback = GN_PUNCH_SPARE};

    (void)state;
    for (uint8_t i = 1; i <= 2; i++)
        plan.targets[plan.targets_len++] = (struct gn_addr){.family = GN_ADDR_V4, .ip = {50, 1, 1, i}, .port = 4747};
    gn_punch_attempt_begin(&a, &plan, shared, 0);
    const size_t first = find_flow(&flows, &plan.targets[0]), second = find_flow(&flows, &plan.targets[1]);

    assert_true(first < flows.len && second < flows.len);
    assert_int_equal(first % 2, second % 2);
}

static void both_sides_try_the_spare_port_on_both_uplinks(void **state)
{
    const struct gn_punch_calls calls = {
        .send = note_probe_to_spare, .ports = note_probe_from_spare, .notify = ignore_event};
    const uint8_t shared[GN_PUNCH_SECRET] = {1};
    struct gn_rng rng;

    (void)state;
    gn_rng_init_test(&rng, 1, 1);
    for (unsigned side = 0; side < 2; side++) {
        unsigned uplinks = 0;
        struct gn_punch_attempt a = {0};
        struct gn_punch_plan plan = {.calls = &calls,
                                     .owner = &uplinks,
                                     .rng = &rng,
                                     .is_initiator = side,
                                     .has_two_uplinks = true,
                                     .fallback = GN_PUNCH_SPARE};

        for (uint8_t i = 1; i <= 2; i++)
            plan.targets[plan.targets_len++] =
                (struct gn_addr){.family = GN_ADDR_V4, .ip = {50, 1, 1, i}, .port = 4747};
        gn_punch_attempt_begin(&a, &plan, shared, 0);
        gn_punch_attempt_probe(&a, 0, GN_SECONDS(5));
        for (gn_time_us now = 0; a.is_active; now += GN_MS(100))
            (void)gn_punch_attempt_tick(&a, now);
        assert_int_equal(uplinks, 3);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(usual_home_routers_are_open_within_half_a_second),
        cmocka_unit_test(a_nat_with_a_port_for_each_peer_reaches_one_that_looks_at_addresses_only),
        cmocka_unit_test(no_path_is_found_where_ports_cannot_be_known_and_the_attempt_ends),
        cmocka_unit_test(a_search_hits_one_of_the_ports_that_are_held_open),
        cmocka_unit_test(a_router_that_loses_its_port_to_strangers_keeps_it),
        cmocka_unit_test(probes_of_others_and_our_own_come_to_nothing),
        cmocka_unit_test(an_alternating_router_gives_the_spare_port_one_uplink),
        cmocka_unit_test(both_sides_try_the_spare_port_on_both_uplinks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
