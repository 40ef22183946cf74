/* tests/unit/sim/test_testbed.c - small testbeds: what each fault does to nodes, and that one that is not there does
 * nothing. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/msg/record.h"
#include "sim/testbed/latency.h"
#include "sim/testbed/testbed.h"

#define NODES 20U

struct rig {
    struct gn_testbed *w;
    struct gn_op_event done; /* of the last operation */
    bool over;
    bool found;
};

static void on_op(void *ctx, uint32_t place, const struct gn_op_event *event)
{
    struct rig *r = ctx;

    (void)place;
    r->found |= event->type == GN_OPEV_RECORD;
    if (event->type == GN_OPEV_DONE) {
        r->done = *event;
        r->over = true;
    }
}

static enum gn_err on_alarm(void *ctx, uint32_t place, uint32_t what)
{
    (void)ctx;
    (void)place;
    (void)what;
    return GN_OK;
}

static const struct gn_testbed_net quiet = {.jitter_percent = 5, .nat_timeout_us = 60000000, .disk_spare = 1};

static void run_for(struct rig *r, gn_time_us span)
{
    assert_int_equal(gn_testbed_run(r->w, gn_testbed_now(r->w) + span), GN_OK);
}

static void begin(struct rig *r, const struct gn_testbed_net *net, gn_time_us store_us)
{
    struct gn_testbed_config config = {
        .seed = 3, .places = NODES, .net = *net, .store_us = store_us, .keep_tables = true};
    struct gn_testbed_hooks hooks = {.ctx = r, .op = on_op, .alarm = on_alarm};

    *r = (struct rig){0};
    assert_int_equal(gn_testbed_new(&r->w, &config, &hooks), GN_OK);
}

static enum gn_err command(struct rig *r, uint32_t place, struct gn_command *c)
{
    r->over = r->found = false;
    c->op = 1;
    assert_int_equal(gn_testbed_command(r->w, place, c), GN_OK);
    for (unsigned i = 0; i < 120 && !r->over; i++) {
        run_for(r, GN_MS(100));
    }
    assert_true(r->over);
    return r->done.err;
}

static enum gn_err ping(struct rig *r, uint32_t from, uint32_t to)
{
    struct gn_command c = {.type = GN_CMD_PING, .contact = *gn_testbed_contact(r->w, to)};

    return command(r, from, &c);
}

static void join(struct rig *r, uint32_t first, uint32_t end)
{
    for (uint32_t i = first; i < end; i++) {
        struct gn_command c = {.type = GN_CMD_BOOTSTRAP};
        assert_int_equal(gn_testbed_start(r->w, i, true), GN_OK);
        if (i > 0) {
            c.contact = *gn_testbed_contact(r->w, 0);
            assert_int_equal(command(r, i, &c), GN_OK);
        }
    }
    run_for(r, GN_SECONDS(10));
}

static void totals(const struct rig *r, struct gn_testbed_totals *t)
{
    gn_testbed_totals(r->w, t);
}

/* ---- Lines ---- */

static uint64_t hash_of(const struct gn_testbed_net *net)
{
    struct rig r;

    begin(&r, net, GN_MS(2));
    join(&r, 0, NODES);
    run_for(&r, GN_MINUTES(5));
    uint64_t hash = gn_testbed_hash(r.w);
    gn_testbed_free(r.w);
    return hash;
}

static void a_fault_that_never_strikes_changes_nothing(void **state)
{
    struct gn_testbed_net net = quiet;
    uint64_t plain = hash_of(&net);

    (void)state;
    net.burst_gap_us = 10000000;
    net.burst_us = 10000000; /* half of the time is bad, and nothing is lost in it */
    net.up_kbit = GN_TESTBED_KBIT_MAX;
    net.queue_bytes = 1U << 20U;
    net.narrow_ppm = 1000000;
    net.mtu_bytes = 1280; /* no datagram is larger than the smallest MTU of IPv6 */
    net.nat_rebind_us = 1000000;
    net.disk_slow_us = 77;
    net.disk_error_ppm = 0;
    net.disk_forget_ppm = 1000000;
    assert_true(hash_of(&net) == plain);
    net.burst_loss_ppm = 20000;
    assert_false(hash_of(&net) == plain);
}

static void other_latencies_make_another_testbed(void **state)
{
    struct gn_testbed_net net = quiet;
    uint64_t cities = hash_of(&net);

    (void)state;
    net.latency = GN_LATENCY_AWS;
    uint64_t aws = hash_of(&net);
    net.latency = GN_LATENCY_PLANE;
    assert_true(aws != cities && hash_of(&net) != aws);
}

static void what_is_larger_than_the_mtu_vanishes(void **state)
{
    struct gn_testbed_net net = quiet;
    struct gn_testbed_totals t;
    struct rig r;

    (void)state;
    begin(&r, &net, GN_MS(2));
    join(&r, 0, 4);
    assert_int_equal(ping(&r, 1, 2), GN_OK);
    net.narrow_ppm = 1000000;
    net.mtu_bytes = 300; /* a query has at least 444 */
    gn_testbed_set_net(r.w, &net);
    assert_int_not_equal(ping(&r, 1, 2), GN_OK);
    totals(&r, &t);
    assert_true(t.narrowed > 0);
    gn_testbed_set_net(r.w, &quiet);
    assert_int_equal(ping(&r, 1, 2), GN_OK);
    gn_testbed_free(r.w);
}

static void slow_lines_delay_and_full_queues_drop(void **state)
{
    struct gn_testbed_net net = quiet;
    struct gn_testbed_totals t;
    struct rig r;

    (void)state;
    begin(&r, &net, GN_MS(2));
    join(&r, 0, NODES);
    assert_int_equal(ping(&r, 1, 2), GN_OK);
    gn_time_us fast = r.done.rtt_us;
    net.up_kbit = 64; /* 52 ms for a query */
    net.down_kbit = 64;
    net.queue_bytes = 4096;
    gn_testbed_set_net(r.w, &net);
    run_for(&r, GN_SECONDS(5));
    assert_int_equal(ping(&r, 1, 2), GN_OK);
    assert_true(r.done.rtt_us > fast + GN_MS(100));
    net.up_kbit = 8;
    net.down_kbit = 8;
    net.queue_bytes = 600;
    gn_testbed_set_net(r.w, &net);
    run_for(&r, GN_MINUTES(5));
    totals(&r, &t);
    assert_true(t.overflowed > 10);
    gn_testbed_free(r.w);
}

static void bursts_lose_what_is_sent_in_them(void **state)
{
    struct gn_testbed_net net = quiet;
    struct gn_testbed_totals t;
    struct rig r;

    (void)state;
    net.burst_gap_us = 20000000;
    net.burst_us = 2000000;
    net.burst_loss_ppm = 500000;
    begin(&r, &net, GN_MS(2));
    join(&r, 0, NODES);
    run_for(&r, GN_MINUTES(20));
    totals(&r, &t);
    uint64_t sent = t.queries + t.replies, lost = t.burst_lost;
    assert_true(sent > 2000 && t.lost == 0);
    assert_in_range(lost * 1000U / sent, 25, 70); /* 1/11 of the time, half of it: 45 */
    gn_testbed_free(r.w);
}

static void a_partition_in_one_direction_stops_answers(void **state)
{
    struct gn_groups g;
    struct gn_testbed_totals t;
    struct rig r;
    uint32_t a = 0, b = 0;

    (void)state;
    begin(&r, &quiet, GN_MS(2));
    join(&r, 0, NODES);
    gn_groups_make(&g, GN_GROUPS_ONE_WAY, 2, 0, gn_testbed_now(r.w));
    gn_testbed_set_groups(r.w, &g);
    for (uint32_t i = 1; i < NODES; i++) { /* one of each group */
        a = !gn_testbed_reaches(r.w, i, 0) || !gn_testbed_reaches(r.w, 0, i) ? i : a;
    }
    assert_true(a != 0 && gn_testbed_reaches(r.w, a, b) != gn_testbed_reaches(r.w, b, a));
    assert_int_not_equal(ping(&r, a, b), GN_OK);
    assert_int_not_equal(ping(&r, b, a), GN_OK);
    gn_groups_make(&g, GN_GROUPS_CLOGGED, 2, 300000, gn_testbed_now(r.w));
    gn_testbed_set_groups(r.w, &g);
    assert_int_equal(ping(&r, a, b), GN_OK);
    assert_true(r.done.rtt_us > GN_MS(600));
    gn_testbed_set_groups(r.w, NULL);
    assert_int_equal(ping(&r, a, b), GN_OK);
    assert_true(r.done.rtt_us < GN_MS(600));
    totals(&r, &t);
    assert_true(t.cut > 0);
    gn_testbed_free(r.w);
}

/* ---- Boxes ---- */

static void boxes_let_out_and_keep_out(void **state)
{
    static const struct {
        enum gn_nat_kind kind;
        bool asks, is_reached;
    } rows[] = {
        {GN_NAT_FULL_CONE, true, true},  {GN_NAT_ADDRESS, true, false}, {GN_NAT_PORT_BOTH, true, false},
        {GN_NAT_SYMMETRIC, true, false}, {GN_NAT_CARRIER, true, false}, {GN_NAT_BLOCKED, false, false},
        {GN_NAT_OPEN, true, true},
    };
    struct gn_testbed_net net = quiet;

    (void)state;
    net.nat_preserve = 1;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct rig r;
        begin(&r, &net, GN_MS(2));
        join(&r, 0, 4);
        assert_int_equal(gn_testbed_set_nat(r.w, 5, rows[i].kind), GN_OK);
        assert_int_equal(gn_testbed_nat(r.w, 5), rows[i].kind);
        assert_int_equal(gn_testbed_start(r.w, 5, true), GN_OK);
        assert_int_equal(ping(&r, 5, 1) == GN_OK, rows[i].asks);
        assert_int_equal(ping(&r, 3, 5) == GN_OK, rows[i].is_reached); /* 3 is a stranger to it */
        gn_testbed_free(r.w);
    }
}

static void only_a_peer_that_was_asked_gets_in(void **state)
{
    struct gn_testbed_net net = quiet;
    struct rig r;

    (void)state;
    net.nat_preserve = 1;
    begin(&r, &net, GN_MS(2));
    join(&r, 0, 4);
    assert_int_equal(gn_testbed_set_nat(r.w, 5, GN_NAT_PORT_BOTH), GN_OK);
    assert_int_equal(gn_testbed_start(r.w, 5, true), GN_OK);
    assert_int_equal(ping(&r, 5, 3), GN_OK);
    assert_int_not_equal(ping(&r, 2, 5), GN_OK);
    assert_int_equal(ping(&r, 3, 5), GN_OK);
    gn_testbed_free(r.w);
}

static void nodes_of_a_carrier_share_an_address_and_reach_each_other_by_hairpin(void **state)
{
    struct gn_testbed_net net = quiet;
    struct rig r;

    (void)state;
    for (uint32_t hairpin = 0; hairpin <= 1; hairpin++) {
        net.nat_hairpin = hairpin;
        begin(&r, &net, GN_MS(2));
        join(&r, 0, 2);
        for (uint32_t i = 5; i < 7; i++) {
            assert_int_equal(gn_testbed_set_nat(r.w, i, GN_NAT_CARRIER), GN_OK);
            assert_int_equal(gn_testbed_start(r.w, i, true), GN_OK);
        }
        const struct gn_addr *a = &gn_testbed_contact(r.w, 5)->addr, *b = &gn_testbed_contact(r.w, 6)->addr;
        assert_memory_equal(a->ip, b->ip, 4);
        assert_int_equal(ping(&r, 5, 1), GN_OK);
        assert_int_equal(ping(&r, 6, 1), GN_OK);
        assert_int_equal(ping(&r, 5, 0) == GN_OK, hairpin); /* place 0 has the address that they share */
        gn_testbed_free(r.w);
    }
}

/* After enough dial-backs a node that is reached knows it, and one that is not is in no table. */
static void nodes_find_out_whether_they_are_reached(void **state)
{
    static const enum gn_nat_kind kinds[] = {GN_NAT_OPEN, GN_NAT_FULL_CONE, GN_NAT_PORT_BOTH, GN_NAT_SYMMETRIC};
    struct gn_testbed_net net = quiet;
    unsigned servers[4] = {0};
    struct rig r;

    (void)state;
    net.nat_preserve = 1;
    begin(&r, &net, GN_MS(2));
    join(&r, 0, 12);
    for (uint32_t i = 12; i < NODES; i++) {
        assert_int_equal(gn_testbed_set_nat(r.w, i, kinds[i % 4U]), GN_OK);
    }
    join(&r, 12, NODES);
    for (unsigned minute = 0; minute < 90; minute++) {
        run_for(&r, GN_MINUTES(1));
        for (uint32_t i = 12; i < NODES; i++) {
            servers[i % 4U] += gn_overlay_is_server(gn_testbed_overlay(r.w, i));
        }
    }
    assert_true(servers[0] > 2U * 85U); /* two nodes for 90 minutes: at once, nearly */
    assert_true(servers[1] > 0);        /* a cone is open while its mapping lives */
    assert_int_equal(servers[2], 0);
    assert_int_equal(servers[3], 0);
    gn_testbed_free(r.w);
}

/* ---- Clocks ---- */

static void a_suspended_machine_is_silent_and_then_back(void **state)
{
    struct gn_testbed_totals t;
    struct rig r;

    (void)state;
    begin(&r, &quiet, GN_MS(2));
    join(&r, 0, NODES);
    assert_int_equal(gn_testbed_sleep(r.w, 3, GN_CLOCK_SUSPENDED, GN_MINUTES(10)), GN_OK);
    assert_false(gn_testbed_is_awake(r.w, 3));
    assert_int_not_equal(ping(&r, 1, 3), GN_OK);
    run_for(&r, GN_MINUTES(10));
    assert_true(gn_testbed_is_awake(r.w, 3));
    totals(&r, &t);
    assert_true(t.slept > 0);
    assert_int_equal(ping(&r, 1, 3), GN_OK);
    assert_int_equal(ping(&r, 3, 1), GN_OK);
    assert_true(gn_overlay_peers_len(gn_testbed_overlay(r.w, 3)) > 10); /* it remembers them */
    gn_testbed_free(r.w);
}

static void a_frozen_process_answers_when_it_thaws(void **state)
{
    struct rig r;

    (void)state;
    begin(&r, &quiet, GN_MS(2));
    join(&r, 0, 4);
    assert_int_equal(gn_testbed_sleep(r.w, 3, GN_CLOCK_FROZEN, GN_MS(900)), GN_OK);
    assert_int_equal(ping(&r, 1, 3), GN_OK);
    assert_in_range(r.done.elapsed_us, GN_MS(900), GN_MS(1400));
    gn_testbed_free(r.w);
}

static void a_node_that_crashes_in_its_sleep_starts_awake(void **state)
{
    struct rig r;

    (void)state;
    begin(&r, &quiet, GN_MS(2));
    join(&r, 0, 4);
    assert_int_equal(gn_testbed_sleep(r.w, 3, GN_CLOCK_SUSPENDED, GN_MINUTES(10)), GN_OK);
    gn_testbed_stop(r.w, 3);
    assert_int_equal(gn_testbed_start(r.w, 3, false), GN_OK);
    assert_true(gn_testbed_is_awake(r.w, 3));
    assert_int_equal(ping(&r, 3, 1), GN_OK);
    run_for(&r, GN_MINUTES(11));
    assert_int_equal(ping(&r, 1, 3), GN_OK);
    gn_testbed_free(r.w);
}

static void wrong_clocks_do_not_stop_a_network(void **state)
{
    struct rig r;

    (void)state;
    begin(&r, &quiet, GN_MS(2));
    join(&r, 0, NODES);
    for (uint32_t i = 0; i < NODES; i++) {
        assert_int_equal(gn_testbed_drift(r.w, i, (i % 2U == 0 ? 1 : -1) * 50000), GN_OK);
        assert_int_equal(gn_testbed_jump(r.w, i, ((int64_t)i - 10) * 3600000000), GN_OK);
    }
    assert_int_equal(gn_testbed_when(r.w, 0, GN_SECONDS(105)) - gn_testbed_now(r.w), GN_SECONDS(100));
    run_for(&r, GN_MINUTES(30));
    for (uint32_t i = 1; i < NODES; i++) {
        assert_int_equal(ping(&r, i, i - 1U), GN_OK);
        assert_true(gn_overlay_is_sound(gn_testbed_overlay(r.w, i)));
    }
    gn_testbed_free(r.w);
}

/* ---- Disks ---- */

static void put(struct rig *r, struct gn_id *target, uint32_t place, const char *value)
{
    uint8_t bytes[256];
    struct gn_record record = {.kind = GN_RECORD_IMMUTABLE, .expiry = gn_testbed_wall(r->w) + 3600U};
    struct gn_command c = {.type = GN_CMD_PUT};
    struct gn_crypto crypto = gn_testbed_crypto(r->w, place);
    size_t len = 0;

    record.value = gn_slice_str(value);
    gn_record_set_target(&record, &crypto);
    assert_int_equal(gn_record_sign(&record, bytes, &len, sizeof bytes, &crypto), GN_OK);
    c.record = gn_slice_of(bytes, len);
    *target = record.target;
    (void)command(r, place, &c);
}

static unsigned holders(const struct rig *r, const struct gn_id *target)
{
    unsigned n = 0;

    for (uint32_t i = 0; i < NODES; i++) {
        n += gn_testbed_holds(r->w, i, GN_RECORD_IMMUTABLE, target);
    }
    return n;
}

static enum gn_err get(struct rig *r, uint32_t place, const struct gn_id *target)
{
    struct gn_command c = {.type = GN_CMD_GET, .kind = GN_RECORD_IMMUTABLE, .target = *target};
    enum gn_err err = command(r, place, &c);

    return err == GN_OK && !r->found ? GN_E_NOT_FOUND : err;
}

static void full_and_broken_disks_take_nothing(void **state)
{
    struct gn_testbed_net net = quiet;
    struct gn_testbed_totals t;
    struct gn_id target;
    struct rig r;

    (void)state;
    begin(&r, &net, GN_MS(2));
    join(&r, 0, NODES);
    for (uint32_t i = 0; i < NODES; i++) {
        gn_testbed_set_full(r.w, i, true);
    }
    put(&r, &target, 1, "no room");
    assert_true(r.done.err != GN_OK && r.done.stored == 0);
    assert_int_equal(holders(&r, &target), 0);
    for (uint32_t i = 0; i < NODES; i++) {
        gn_testbed_set_full(r.w, i, false);
    }
    put(&r, &target, 1, "room again");
    assert_true(r.done.err == GN_OK && holders(&r, &target) >= 10);
    net.disk_error_ppm = 1000000;
    gn_testbed_set_net(r.w, &net);
    put(&r, &target, 1, "input, output, error");
    assert_true(r.done.err != GN_OK && r.done.stored == 0);
    totals(&r, &t);
    assert_true(t.disk_errors > 10);
    gn_testbed_free(r.w);
}

static void a_crash_takes_back_what_was_not_durable_but_never_the_last_copy(void **state)
{
    struct gn_testbed_net net = quiet;
    struct gn_testbed_totals t;
    struct gn_id target;
    struct rig r;

    (void)state;
    net.disk_forget_ppm = 1000000;
    for (uint32_t spare = 0; spare <= 1; spare++) {
        net.disk_spare = spare;
        begin(&r, &net, GN_SECONDS(30)); /* long after the put has given up */
        join(&r, 0, NODES);
        put(&r, &target, 1, "soon forgotten");
        unsigned before = holders(&r, &target);
        assert_true(before > 3);
        for (uint32_t i = 0; i < NODES; i++) {
            gn_testbed_stop(r.w, i);
        }
        assert_int_equal(holders(&r, &target), spare);
        totals(&r, &t);
        assert_int_equal(t.disk_forgotten, before - spare);
        assert_int_equal(t.disk_spared, spare);
        gn_testbed_free(r.w);
    }
}

static void what_is_durable_survives_a_crash(void **state)
{
    struct gn_testbed_net net = quiet;
    struct gn_testbed_totals t;
    struct gn_id target;
    struct rig r;

    (void)state;
    net.disk_forget_ppm = 1000000;
    net.disk_torn_ppm = 1000000;
    begin(&r, &net, GN_MS(2));
    join(&r, 0, NODES);
    put(&r, &target, 1, "written in stone");
    run_for(&r, GN_SECONDS(1));
    unsigned before = holders(&r, &target);
    for (uint32_t i = 0; i < NODES; i++) {
        gn_testbed_stop(r.w, i);
    }
    totals(&r, &t);
    assert_int_equal(holders(&r, &target), before);
    assert_int_equal(t.disk_forgotten + t.disk_torn, 0);
    gn_testbed_free(r.w);
}

static void torn_and_rotten_records_are_never_served_as_values(void **state)
{
    struct gn_testbed_net net = quiet;
    struct gn_testbed_totals t;
    struct gn_id target;
    struct rig r;

    (void)state;
    net.disk_spare = 0;
    begin(&r, &net, GN_MS(2));
    join(&r, 0, NODES);
    put(&r, &target, 1, "a value that will rot everywhere");
    for (uint32_t i = 0; i < NODES; i++) {
        for (uint64_t k = 1; gn_testbed_holds(r.w, i, GN_RECORD_IMMUTABLE, &target) && k < 3; k++) {
            assert_int_equal(gn_testbed_rot(r.w, i, 0x9e3779b97f4a7c15U * (i * 7U + k)), GN_OK);
        }
    }
    totals(&r, &t);
    assert_true(t.disk_rotten > 10);
    for (uint32_t i = 0; i < NODES;
         i++) { /* a bit of the expiry may turn over and leave a good record: never another value */
        enum gn_err err = get(&r, i, &target);
        assert_true(err == GN_OK || !r.found);
    }
    gn_testbed_free(r.w);
}

static void the_last_good_copy_does_not_rot(void **state)
{
    struct gn_testbed_totals t;
    struct gn_id target;
    struct rig r;

    (void)state;
    begin(&r, &quiet, GN_MS(2));
    join(&r, 0, NODES);
    put(&r, &target, 1, "the last one of its kind");
    for (unsigned round = 0; round < 3; round++) {
        for (uint32_t i = 0; i < NODES; i++) {
            assert_int_equal(gn_testbed_rot(r.w, i, 77U + i), GN_OK);
        }
    }
    totals(&r, &t);
    assert_true(t.disk_rotten > 10 && t.disk_spared > 0);
    run_for(&r, GN_MINUTES(6)); /* what readers hold against those that served rot is over */
    assert_int_equal(get(&r, 2, &target), GN_OK);
    gn_testbed_free(r.w);
}

static void a_node_that_leaves_comes_back_with_its_table(void **state)
{
    struct rig r;

    (void)state;
    begin(&r, &quiet, GN_MS(2));
    join(&r, 0, NODES);
    gn_testbed_leave(r.w, 3);
    assert_false(gn_testbed_is_up(r.w, 3));
    assert_int_equal(gn_testbed_start(r.w, 3, false), GN_OK);
    run_for(&r, GN_SECONDS(20)); /* it was told of no node */
    assert_true(gn_overlay_peers_len(gn_testbed_overlay(r.w, 3)) > 5);
    gn_testbed_free(r.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fault_that_never_strikes_changes_nothing),
        cmocka_unit_test(other_latencies_make_another_testbed),
        cmocka_unit_test(what_is_larger_than_the_mtu_vanishes),
        cmocka_unit_test(slow_lines_delay_and_full_queues_drop),
        cmocka_unit_test(bursts_lose_what_is_sent_in_them),
        cmocka_unit_test(a_partition_in_one_direction_stops_answers),
        cmocka_unit_test(boxes_let_out_and_keep_out),
        cmocka_unit_test(only_a_peer_that_was_asked_gets_in),
        cmocka_unit_test(nodes_of_a_carrier_share_an_address_and_reach_each_other_by_hairpin),
        cmocka_unit_test(nodes_find_out_whether_they_are_reached),
        cmocka_unit_test(a_suspended_machine_is_silent_and_then_back),
        cmocka_unit_test(a_frozen_process_answers_when_it_thaws),
        cmocka_unit_test(a_node_that_crashes_in_its_sleep_starts_awake),
        cmocka_unit_test(wrong_clocks_do_not_stop_a_network),
        cmocka_unit_test(full_and_broken_disks_take_nothing),
        cmocka_unit_test(a_crash_takes_back_what_was_not_durable_but_never_the_last_copy),
        cmocka_unit_test(what_is_durable_survives_a_crash),
        cmocka_unit_test(torn_and_rotten_records_are_never_served_as_values),
        cmocka_unit_test(the_last_good_copy_does_not_rot),
        cmocka_unit_test(a_node_that_leaves_comes_back_with_its_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
