/* tests/unit/transport/test_meeting_model.c - meetings against a model of the Mainline DHT, in virtual time. */
#include <sodium.h>
#include <string.h>

#include "tests/support/gn_cmocka.h"
#include "tests/support/mainline_model.h"
#include "transport/meeting/meeting.h"

#define HOMES 3U
#define FLIGHTS_MAX 64U
#define STEP GN_MS(100) /* This is also the round-trip time. */
#define BOTH_FAMILIES (GN_MEETING_IPV4 | GN_MEETING_IPV6)
#define START GN_SECONDS(1000)
#define START_WALL (UINT64_C(20000) * GN_MEETING_DAY_S + 20000U)

struct flight {
    struct gn_addr from;
    size_t len;
    uint8_t data[GN_KRPC_RESPONSE_MAX];
};

struct home {
    struct gn_meeting *meeting;
    struct gn_id id;
    struct gn_addr v4, v6;
    unsigned loss_percent; /* The share of the incoming packets that is dropped. */
    unsigned clock_ahead_s;
    bool is_offline, has_sought_volunteers;
    uint64_t uplink_bytes; /* This includes the dropped responses. */
    gn_time_us tick_at;
    struct flight flights[FLIGHTS_MAX];
    size_t flights_len;
};

static struct {
    struct mainline_model *model;
    struct home homes[HOMES];
    struct gn_rng rng;
    gn_time_us now;
} net;

static struct home *const host = &net.homes[0], *const caller = &net.homes[1], *const volunteer = &net.homes[2];
static const struct gn_id code = {{7, [GN_ID_BYTES - 1U] = 7}};

static void send_query(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram)
{
    struct home *h = ctx;
    struct flight *f = &h->flights[h->flights_len];
    (void)ttl;
    if (h->is_offline || mainline_model_node_at(net.model, to) < 0)
        return;
    h->has_sought_volunteers |= memmem(datagram.data, datagram.len, "9:get_peers", 11) != NULL;
    f->from = *to;
    f->len =
        mainline_model_respond(net.model, f->data, datagram, to->family == GN_ADDR_V4 ? &h->v4 : &h->v6, to, net.now);
    h->uplink_bytes += datagram.len + 28U + (f->len > 0 ? f->len + 28U : 0);
    h->flights_len += f->len > 0 && gn_rng_below(&net.rng, 100) >= h->loss_percent;
    assert_true(h->flights_len < FLIGHTS_MAX);
}

static void set_hosts(void *ctx)
{
    const struct gn_addr hosts[] = {mainline_model_addr(0, GN_ADDR_V4), mainline_model_addr(1, GN_ADDR_V4),
                                    mainline_model_addr(0, GN_ADDR_V6), mainline_model_addr(1, GN_ADDR_V6)};
    gn_mainline_set_bootstrap(gn_meeting_client(((struct home *)ctx)->meeting), hosts, 4);
}

static void describe(void *ctx, struct gn_meeting_node *out, const struct gn_meeting_endpoint *own)
{
    (void)own;
    out->may_volunteer = out->is_reachable = ctx == volunteer;
}

static void ignore_record(void *ctx, const struct gn_id *peer, struct gn_slice candidates)
{
    (void)ctx, (void)peer, (void)candidates;
}

static bool is_named(void *ctx, const struct gn_id *peer)
{
    (void)ctx, (void)peer;
    return false;
}

static enum gn_meeting_demand demand(void *ctx, const struct gn_id *peer)
{
    (void)ctx;
    return gn_id_eq(peer, &host->id) || gn_id_eq(peer, &caller->id) ? GN_MEETING_FOR_USER : GN_MEETING_FOR_UPKEEP;
}

static bool admit_ports(void *ctx, const struct gn_punch_request *request)
{
    (void)ctx, (void)request;
    return true;
}

static void ignore_step(void *ctx, enum gn_traversal_what what, const struct gn_id *peer, const struct gn_addr *via,
                        const char *why)
{
    (void)ctx, (void)what, (void)peer, (void)via, (void)why;
}

static const struct gn_meeting_calls calls = {.send = send_query,
                                              .bootstrap = set_hosts,
                                              .describe = describe,
                                              .record = ignore_record,
                                              .is_named = is_named,
                                              .demand = demand,
                                              .ports = admit_ports,
                                              .note = ignore_step};

static int close_net(void **state)
{
    (void)state;
    for (size_t i = 0; i < HOMES; i++)
        gn_meeting_free(net.homes[i].meeting);
    if (net.model)
        mainline_model_free(net.model);
    memset(&net, 0, sizeof net);
    return 0;
}

static void open_net(uint64_t seed)
{
    close_net(NULL);
    net.model = mainline_model_new(seed, 200, (struct mainline_mix){.dead = 40, .utorrent = 35});
    net.now = START;
    gn_rng_init_test(&net.rng, seed, 0);
}

static void start(struct home *h, enum gn_meeting_role role, unsigned families)
{
    const uint8_t number = (uint8_t)(h - net.homes), seed[32] = {number};
    struct gn_meeting_config config = {
        .calls = &calls, .ctx = h, .role = role, .code = code, .is_public = role != GN_MEETING_NODE};
    gn_rng_bytes(&net.rng, config.rng_seed, sizeof config.rng_seed);
    assert_int_equal(crypto_sign_seed_keypair(config.self.id.b, config.self.secret, seed), 0);
    assert_int_equal(gn_meeting_new(&h->meeting, &config, net.now), GN_OK);
    gn_mainline_set_families(gn_meeting_client(h->meeting), families & GN_MEETING_IPV4, families & GN_MEETING_IPV6);
    h->id = config.self.id;
    h->v6 = (struct gn_addr){.family = GN_ADDR_V6, .ip = {0x2a, 0x50, number, 1, [15] = 1}, .port = 4747};
    h->v4 = (struct gn_addr){.family = GN_ADDR_V4, .ip = {50, number, 1, 1}, .port = 4747};
}

static void pass(gn_time_us duration)
{
    for (const gn_time_us end = net.now + duration; net.now < end; net.now += STEP) {
        for (struct home *h = net.homes; h < net.homes + HOMES; h++) {
            if (!h->meeting || (h->flights_len == 0 && net.now < h->tick_at))
                continue;
            for (const struct flight *f = h->flights; f < h->flights + h->flights_len; f++)
                (void)gn_meeting_receive(h->meeting, gn_slice_of(f->data, f->len), &f->from, net.now);
            h->flights_len = 0;
            h->tick_at = gn_meeting_tick(h->meeting, net.now, START_WALL + h->clock_ahead_s + net.now / GN_SECONDS(1));
        }
    }
}

static struct gn_meeting_status status_of(const struct home *h)
{
    struct gn_meeting_status status;
    gn_meeting_status(h->meeting, &status);
    return status;
}

/* Lets time pass, while the volunteer stores a mailbox for every key that the guest reveals. */
static void pass_with_volunteer(gn_time_us duration)
{
    const struct gn_id alias = gn_meeting_alias(&code);
    for (const gn_time_us end = net.now + duration; net.now < end; pass(GN_MS(500))) {
        const struct gn_meeting_status guest = status_of(caller);
        (void)gn_meeting_want(caller->meeting, &host->id, START, net.now);
        if (guest.needs_dht) {
            gn_meeting_count_lookup(volunteer->meeting, &guest.wakeup);
            gn_meeting_count_lookup(volunteer->meeting, &alias);
        }
    }
}

static void a_volunteer_can_wake_only_a_host_without_a_common_ip_version(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 9; i++) {
        const unsigned of_host = 1U + i / 3U, of_guest = 1U + i % 3U;
        const bool can_meet = (of_host & of_guest) != 0;
        open_net(i);
        start(volunteer, GN_MEETING_NODE, BOTH_FAMILIES);
        start(host, GN_MEETING_HOST, of_host);
        start(caller, GN_MEETING_GUEST, of_guest);
        host->is_offline = can_meet;
        pass_with_volunteer(GN_SECONDS(25));
        assert_int_equal(status_of(host).needs_dht, !can_meet);
        pass_with_volunteer(GN_SECONDS(25));
        host->is_offline = false;
        pass_with_volunteer(GN_MINUTES(1));
        assert_int_equal(status_of(host).needs_dht, !can_meet);
        assert_int_equal(status_of(host).listener.requests > 0, can_meet);
    }
}

static void a_host_seeks_no_relay_for_a_guest_that_has_left_during_its_absence(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < 12; seed++) {
        open_net(seed);
        start(host, GN_MEETING_HOST, GN_MEETING_IPV4);
        pass(GN_SECONDS(20));
        start(caller, GN_MEETING_GUEST, GN_MEETING_IPV4);
        for (unsigned step = 0; step < 450; step++) {
            /* With an odd seed, the host reads the first request before it goes offline. */
            host->is_offline = seed % 2U == 0 || status_of(host).listener.requests > 0;
            (void)gn_meeting_want(caller->meeting, &host->id, START, net.now);
            pass(STEP);
        }
        caller->is_offline = true;
        host->is_offline = false;
        for (unsigned second = 0; second < 40; second++) {
            pass(GN_SECONDS(1));
            assert_false(status_of(host).listener.needs_relay);
        }
        assert_true(status_of(host).listener.requests > 0);
    }
}

static void wakeups_stay_within_the_allowance_of_a_volunteer(void **state)
{
    (void)state;
    open_net(1);
    start(volunteer, GN_MEETING_NODE, BOTH_FAMILIES);
    for (unsigned second = 0; second < 3600; second++, pass(GN_SECONDS(1)))
        gn_meeting_count_lookup(volunteer->meeting, &(struct gn_id){{(uint8_t)(second / 15U), 1}});
    const struct gn_mainline_stats stats = status_of(volunteer).mainline;
    assert_in_range(stats.bytes_sent + stats.bytes_received, 900000, 1500000);
}

static void a_guest_without_a_record_turns_to_volunteers_before_it_gives_up(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        open_net(seed);
        caller->loss_percent = 20;
        start(caller, GN_MEETING_GUEST, GN_MEETING_IPV4);
        pass(GN_SECONDS(40));
        assert_true(status_of(caller).needs_dht && caller->has_sought_volunteers);
    }
}

/* Returns true if a request of a waiting user reaches the other home within a minute. */
static bool request_arrives(const struct home *from, const struct home *to)
{
    const gn_time_us search = net.now;
    const uint64_t requests = status_of(to).listener.requests;
    for (; net.now < search + GN_MINUTES(1) && status_of(to).listener.requests == requests; pass(STEP))
        (void)gn_meeting_want(from->meeting, &to->id, search, net.now);
    return status_of(to).listener.requests > requests;
}

static void a_node_with_both_ip_versions_reads_an_ipv6_request_while_its_caller_waits(void **state)
{
    (void)state;
    for (unsigned second = 30; second < 70; second += 5) {
        open_net(1);
        start(host, GN_MEETING_NODE, BOTH_FAMILIES);
        start(caller, GN_MEETING_NODE, GN_MEETING_IPV6);
        pass(GN_SECONDS(second));
        assert_true(request_arrives(caller, host));
        assert_in_range(net.now - START, 0, GN_SECONDS(second + 30U));
        assert_int_equal(gn_meeting_want(caller->meeting, &host->id, START, net.now), GN_TRAVERSAL_MEETING_RUNNING);
    }
}

static void an_explicit_retry_calls_a_peer_after_many_failures(void **state)
{
    (void)state;
    open_net(1);
    start(host, GN_MEETING_NODE, GN_MEETING_IPV4);
    start(caller, GN_MEETING_NODE, GN_MEETING_IPV4);
    while (net.now < START + GN_MINUTES(30))
        (void)request_arrives(caller, host);
    assert_false(request_arrives(caller, host));
    gn_meeting_renew(caller->meeting, &host->id);
    assert_true(request_arrives(caller, host));
}

static void a_restarted_node_answers_only_the_newest_request_of_a_caller(void **state)
{
    (void)state;
    open_net(1);
    caller->clock_ahead_s = 600; /* The old requests look new to the host. */
    start(host, GN_MEETING_NODE, GN_MEETING_IPV4);
    start(caller, GN_MEETING_NODE, GN_MEETING_IPV4);
    for (unsigned i = 0; i < GN_MEETING_MAILBOX_REQUESTS; i++)
        assert_true(request_arrives(caller, host));
    gn_meeting_free(host->meeting);
    start(host, GN_MEETING_NODE, GN_MEETING_IPV4);
    pass(GN_SECONDS(30));
    assert_int_equal(status_of(host).listener.requests, 1);
}

static void absent_members_do_not_hide_a_returning_peer_from_a_user(void **state)
{
    (void)state;
    open_net(1);
    start(host, GN_MEETING_NODE, GN_MEETING_IPV4);
    start(caller, GN_MEETING_NODE, GN_MEETING_IPV4);
    for (host->is_offline = true; net.now < START + GN_MINUTES(180); pass(GN_MS(500))) {
        for (uint8_t i = 1; i <= 5; i++)
            (void)gn_meeting_want(caller->meeting, &(struct gn_id){{i}}, START, net.now);
        (void)gn_meeting_want(caller->meeting, &host->id, START, net.now);
    }
    host->is_offline = false;
    gn_meeting_network_changed(host->meeting, net.now);
    assert_true(request_arrives(caller, host));
}

static void a_node_that_loses_packets_stays_under_ten_megabytes_a_day(void **state)
{
    (void)state;
    for (unsigned loss = 30; loss <= 75; loss += 15) {
        open_net(loss);
        host->loss_percent = loss;
        start(host, GN_MEETING_NODE, GN_MEETING_IPV4);
        pass(GN_SECONDS(GN_MEETING_DAY_S));
        const struct gn_mainline_stats stats = status_of(host).mainline;
        assert_in_range(stats.bytes_sent + stats.bytes_received, 1, 10000000);
        start(caller, GN_MEETING_NODE, GN_MEETING_IPV4);
        pass(GN_SECONDS(20));
        assert_true(loss > 60 || (request_arrives(caller, host) && request_arrives(host, caller)));
    }
}

static void responses_that_the_router_drops_count_towards_the_allowance(void **state)
{
    (void)state;
    for (unsigned minutes_online = 0; minutes_online <= 1; minutes_online++) {
        open_net(1);
        start(host, GN_MEETING_NODE, BOTH_FAMILIES);
        pass(GN_MINUTES(minutes_online));
        host->loss_percent = 100;
        pass(GN_SECONDS(GN_MEETING_DAY_S));
        assert_in_range(host->uplink_bytes, 1, 7000000); /* A real bootstrap host lists twice as many nodes. */
        host->loss_percent = 0;
        pass(GN_MINUTES(2));
        assert_true(status_of(host).listener.is_published);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_volunteer_can_wake_only_a_host_without_a_common_ip_version),
        cmocka_unit_test(a_host_seeks_no_relay_for_a_guest_that_has_left_during_its_absence),
        cmocka_unit_test(wakeups_stay_within_the_allowance_of_a_volunteer),
        cmocka_unit_test(a_guest_without_a_record_turns_to_volunteers_before_it_gives_up),
        cmocka_unit_test(a_node_with_both_ip_versions_reads_an_ipv6_request_while_its_caller_waits),
        cmocka_unit_test(an_explicit_retry_calls_a_peer_after_many_failures),
        cmocka_unit_test(a_restarted_node_answers_only_the_newest_request_of_a_caller),
        cmocka_unit_test(absent_members_do_not_hide_a_returning_peer_from_a_user),
        cmocka_unit_test(responses_that_the_router_drops_count_towards_the_allowance),
        cmocka_unit_test(a_node_that_loses_packets_stays_under_ten_megabytes_a_day),
    };
    return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, close_net);
}
