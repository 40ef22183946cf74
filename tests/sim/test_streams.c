/* tests/sim/test_streams.c - the three levels of fidelity beside each other: values too large for a datagram survive
 * under real QUIC as they do under modelled streams, whatever the lines do, and a seed repeats its run. */
#include "tests/support/gn_cmocka.h"

#include <sodium.h>
#include <string.h>

#include "sim/run/sim.h"
#include "tests/support/sim_run.h"

static void run(struct gn_sim_report *out, const char *name, uint32_t nodes, uint64_t seed, gn_time_us duration,
                enum gn_testbed_fidelity fidelity)
{
    sim_run(out, name, nodes, seed, duration, fidelity);
    assert_int_equal(out->claims.violated, 0);
    assert_int_equal(out->values_lost, 0);
    assert_int_equal(out->forged, 0);
}

static bool is_near(uint64_t a, uint64_t b, uint64_t percent)
{
    uint64_t apart = a > b ? a - b : b - a;

    return apart * 100U <= a * percent;
}

static void the_three_levels_say_the_same_about_a_network(void **state)
{
    struct gn_sim_report r[GN_TESTBED_FIDELITIES];

    (void)state;
    for (unsigned level = 0; level < GN_TESTBED_FIDELITIES; level++) {
        run(&r[level], "home", 40, 4, GN_MINUTES(30), (enum gn_testbed_fidelity)level);
        assert_int_equal(r[level].puts_started, r[0].puts_started); /* the users do the same */
        assert_true(r[level].values_acknowledged > 40 && r[level].stream_queries > 40);
        assert_true(r[level].gets_succeeded * 100U >= r[level].gets_started * 99U);
        assert_true(is_near(r[0].p50_us, r[level].p50_us, 25));
        assert_true(is_near(r[0].traffic_bytes_per_node_s, r[level].traffic_bytes_per_node_s, 50));
    }
    const struct gn_testbed_streams *s = &r[GN_TESTBED_QUIC].streams;
    assert_true(s->answered * 100U >= r[GN_TESTBED_QUIC].stream_queries * 98U);
    assert_true(s->connected * 100U >= s->dials * 95U && s->packets > 10U * s->dials);
    assert_true(s->repeated > 20); /* the lines lose, and QUIC mends it */
    assert_int_equal(r[GN_TESTBED_MODEL].streams.packets + r[GN_TESTBED_SEALED].streams.packets, 0);
}

static void large_values_survive_whatever_is_broken(void **state)
{
    static const char *const names[] = {"kv", "nat", "turnover", "restart", "clocks", "disks"};
    struct gn_sim_report r;

    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        run(&r, names[i], 40, 3, GN_MINUTES(12), GN_TESTBED_QUIC);
        assert_true(r.values_acknowledged > 10 && r.streams.answered > 20);
    }
}

/* GnuTLS draws random numbers and reads a clock that no seed decides: nothing that is told may depend on them. */
static void the_same_seed_gives_the_same_run(void **state)
{
    struct gn_sim_report a, b;

    (void)state;
    run(&a, "home", 30, 5, GN_MINUTES(10), GN_TESTBED_QUIC);
    run(&b, "home", 30, 5, GN_MINUTES(10), GN_TESTBED_QUIC);
    assert_true(a.streams.packets > 500);
    assert_true(a.trace_hash == b.trace_hash && a.events == b.events && a.bytes_per_node == b.bytes_per_node);
    assert_memory_equal(&a.streams, &b.streams, sizeof a.streams);
    run(&b, "home", 30, 6, GN_MINUTES(10), GN_TESTBED_QUIC);
    assert_false(a.trace_hash == b.trace_hash);
}

static int begin_crypto(void **state)
{
    (void)state;
    return sodium_init() < 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_three_levels_say_the_same_about_a_network),
        cmocka_unit_test(large_values_survive_whatever_is_broken),
        cmocka_unit_test(the_same_seed_gives_the_same_run),
    };

    return cmocka_run_group_tests(tests, begin_crypto, NULL);
}
