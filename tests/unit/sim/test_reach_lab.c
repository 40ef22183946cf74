/* tests/unit/sim/test_reach_lab.c - the matrix of NATs under virtual time: what real routers let the daemon do,
 * simulated ones let the same code do. */
#include <stdio.h>
#include <string.h>

#include "sim/models/traversal/lab.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"

#define BYTES (UINT64_C(1) << 20)

static struct gn_failing_alloc memory;

static struct gn_lab *begin(uint64_t seed, uint32_t nodes)
{
    struct gn_lab *l = NULL;

    gn_failing_alloc_init(&memory, 0);
    const struct gn_lab_config config = {.alloc = &memory.alloc, .seed = seed, .nodes = nodes, .line_most = GN_MS(20)};
    assert_int_equal(gn_lab_new(&l, &config), GN_OK);
    return l;
}

static void end(struct gn_lab *l)
{
    gn_lab_free(l);
    assert_int_equal(memory.live, 0);
}

static uint32_t start(struct gn_lab *l, const char *kind)
{
    uint32_t number = 0;

    assert_non_null(gn_sim_router_find(kind));
    assert_int_equal(gn_lab_start(l, &number, gn_sim_router_find(kind)), GN_OK);
    return number;
}

static void run(struct gn_lab *l, gn_time_us span)
{
    assert_int_equal(gn_lab_run(l, gn_lab_now(l) + span), GN_OK);
}

/* Two public nodes, and two strangers behind these. */
static struct gn_lab_fetch try_pair(const char *a, const char *b)
{
    struct gn_lab *l = begin(7, 4);
    struct gn_lab_fetch fetch, second;

    (void)start(l, "none");
    (void)start(l, "none");
    const uint32_t giver = start(l, a), taker = start(l, b);

    run(l, GN_SECONDS(2));
    assert_int_equal(gn_lab_fetch(l, &fetch, taker, giver, BYTES), GN_OK);
    run(l, GN_SECONDS(10));
    if (fetch.direct_at == 0) { /* the transfer can end before the hole punch does, so a second one shows the path */
        assert_int_equal(gn_lab_fetch(l, &second, taker, giver, 1000), GN_OK);
        run(l, GN_SECONDS(1));
        fetch.direct_at = second.direct_at;
    }
    end(l);
    return fetch;
}

static void every_pair_that_real_routers_let_through_is_direct_and_all_others_are_relayed(void **state)
{
    FILE *golden = fopen(GN_SOURCE_DIR "/tests/nat/lab/golden-matrix.txt", "r");
    char line[256], a[32], b[32], path[32];
    unsigned pairs = 0, direct = 0, wanted = 0;

    (void)state;
    assert_non_null(golden);
    while (fgets(line, sizeof line, golden)) {
        if (line[0] == '#' || sscanf(line, "%31s %31s %31s", a, b, path) != 3 || strcmp(b, "noudp") == 0) {
            continue; /* without UDP a node needs a tunnel, which is no business of simulated datagrams */
        }
        const struct gn_lab_fetch f = try_pair(a, b);
        const bool is_direct = f.direct_at > 0, should = strcmp(path, "direct") == 0;

        pairs++;
        direct += is_direct;
        wanted += should;
        if (f.got != BYTES || f.done_at == 0 || (should && !is_direct)) {
            print_message("%s/%s: %s wanted, %llu bytes, %s\n", a, b, path, (unsigned long long)f.got,
                          is_direct ? "direct" : "relayed");
        }
        assert_int_equal(f.got, BYTES);
        assert_true(f.done_at > 0);
        assert_true(is_direct || !should);
        assert_in_range(f.first_at - f.asked_at, 1, GN_SECONDS(1));
    }
    (void)fclose(golden);
    assert_int_equal(pairs, 78);
    assert_int_equal(wanted, 48);
    assert_in_range(direct, 48, 60); /* ports in sequence are predicted, which the punching of that table was not */
}

static void the_same_seed_gives_the_same_times(void **state)
{
    const struct gn_lab_fetch first = try_pair("portres", "clash"), second = try_pair("portres", "clash");

    (void)state;
    assert_true(first.first_at == second.first_at && first.direct_at == second.direct_at);
}

static void a_transfer_goes_on_when_its_relay_dies(void **state)
{
    struct gn_lab *l = begin(3, 5);
    struct gn_traversal_status status;
    struct gn_lab_fetch fetch;
    uint32_t busiest = 0;
    uint64_t most = 0;

    (void)state;
    for (unsigned i = 0; i < 3; i++) {
        (void)start(l, "none");
    }
    const uint32_t giver = start(l, "symmetric"), taker = start(l, "cgnat");

    run(l, GN_SECONDS(2));
    assert_int_equal(gn_lab_fetch(l, &fetch, taker, giver, 16 * BYTES), GN_OK);
    run(l, GN_SECONDS(3));
    assert_int_equal(fetch.done_at, 0);
    for (uint32_t i = 0; i < 3; i++) {
        gn_lab_status(l, i, &status);
        if (status.counters.bytes > most) {
            most = status.counters.bytes;
            busiest = i;
        }
    }
    gn_lab_stop(l, busiest);
    const uint64_t got = fetch.got;
    run(l, GN_SECONDS(15));
    assert_false(fetch.failed);
    assert_true(fetch.got > got + BYTES);
    end(l);
}

static void a_relayed_sender_stays_within_the_announced_limit(void **state)
{
    const uint64_t size = UINT64_C(8) << 20; /* the relay's burst of 4 MiB, and 16 s at its rate */
    struct gn_lab *l = begin(5, 3);
    struct gn_traversal_status status;
    struct gn_lab_fetch fetch;

    (void)state;
    const uint32_t relay = start(l, "none"), sender = start(l, "symmetric"), receiver = start(l, "cgnat");

    run(l, GN_SECONDS(2));
    assert_int_equal(gn_lab_fetch(l, &fetch, receiver, sender, size), GN_OK);
    run(l, GN_SECONDS(21));
    assert_int_equal(fetch.got, size);
    assert_false(fetch.is_direct);
    gn_lab_status(l, relay, &status);
    assert_int_equal(status.counters.dropped_limit, 0);
    gn_lab_status(l, sender, &status);
    assert_in_range(status.bytes_out, size, size + size / 20);
    end(l);
}

static void roam_during_a_transfer(uint64_t seed, bool taker_roams)
{
    struct gn_lab *l = begin(seed, 4);
    struct gn_lab_fetch fetch;
    struct gn_traversal_status status;

    (void)start(l, "none");
    (void)start(l, "none");
    const uint32_t giver = start(l, "portres"), taker = start(l, "portres");

    run(l, GN_SECONDS(2));
    assert_int_equal(gn_lab_fetch(l, &fetch, taker, giver, 64 * BYTES), GN_OK);
    for (unsigned step = 0; step < 300 && fetch.got < 8 * BYTES; step++)
        run(l, GN_MS(10));
    assert_true(fetch.is_direct && fetch.done_at == 0);
    gn_lab_roam(l, taker_roams ? taker : giver);
    run(l, GN_SECONDS(15));
    assert_int_equal(fetch.got, 64 * BYTES);
    for (uint32_t relay = 0; relay < 2; relay++) {
        /* Each acknowledgement can release one retransmission beyond the limit, so up to half a burst is dropped. */
        gn_lab_status(l, relay, &status);
        assert_in_range(status.counters.dropped_limit, 0, 2 * BYTES / 1200);
    }
    assert_true(fetch.done_at > 0);
    assert_true(fetch.is_direct);
    assert_false(fetch.failed);
    end(l);
}

static void a_transfer_becomes_direct_again_in_another_network(void **state)
{
    (void)state;
    /* With seeds 1 and 5, the connection returns to a used circuit, and has megabytes to retransmit. */
    roam_during_a_transfer(1, true);
    roam_during_a_transfer(4, true);
    roam_during_a_transfer(5, true);
    roam_during_a_transfer(1, false);
    roam_during_a_transfer(4, false);
}

/* ---- Recorded and repeated ---- */

static struct {
    uint8_t bytes[1U << 22];
    size_t len;
} record;

static void put(void *owner, struct gn_slice piece)
{
    (void)owner;
    assert_true(record.len + piece.len <= sizeof record.bytes);
    memcpy(record.bytes + record.len, piece.data, piece.len);
    record.len += piece.len;
}

/* What the engine of one node of a pair was told, while one fetched from the other. */
static void record_pair(const char *a, const char *b, uint32_t recorded)
{
    const struct gn_lab_config config = {.alloc = gn_alloc_default(),
                                         .seed = 9,
                                         .nodes = 4,
                                         .line_most = GN_MS(20),
                                         .sink = {.put = put},
                                         .recorded = recorded};
    struct gn_lab *l = NULL;
    struct gn_lab_fetch fetch;

    record.len = 0;
    assert_int_equal(gn_lab_new(&l, &config), GN_OK);
    (void)start(l, "none");
    (void)start(l, "none");
    const uint32_t giver = start(l, a), taker = start(l, b);

    run(l, GN_SECONDS(2));
    assert_int_equal(gn_lab_fetch(l, &fetch, taker, giver, BYTES), GN_OK);
    run(l, GN_SECONDS(10));
    assert_true(fetch.done_at > 0);
    gn_lab_free(l);
}

/* Its end, and how many steps of each kind there were. */
static enum gn_err repeat(unsigned steps[GN_TRAVERSAL_CLOSED + 1], size_t len)
{
    static const struct gn_log log;
    struct gn_failing_alloc again;
    struct gn_traversal_engine *e = NULL;
    struct gn_traversal_step step;
    uint64_t next = 0;

    memset(steps, 0, (GN_TRAVERSAL_CLOSED + 1) * sizeof *steps);
    gn_failing_alloc_init(&again, 0);
    enum gn_err err = gn_traversal_engine_again(&e, &again.alloc, &log, gn_slice_of(record.bytes, len));

    while (!err) {
        err = gn_traversal_engine_repeat(e);
        while (gn_traversal_trace_next(gn_traversal_engine_trace(e), &step, &next, NULL))
            steps[step.what]++;
    }
    gn_traversal_engine_free(e);
    assert_int_equal(again.live, 0);
    return err;
}

static void a_recorded_attempt_is_repeated_without_a_network(void **state)
{
    unsigned steps[GN_TRAVERSAL_CLOSED + 1];

    (void)state;
    record_pair("portres", "portres", 3); /* the node that fetches */
    assert_int_equal(repeat(steps, record.len), GN_E_NOT_FOUND);
    assert_true(steps[GN_TRAVERSAL_RELAY_READY] > 0 && steps[GN_TRAVERSAL_OPEN] == 1 &&
                steps[GN_TRAVERSAL_CLOSED] == 0);
    record_pair("symmetric", "symmetric", 2); /* the node that is fetched from */
    assert_int_equal(repeat(steps, record.len), GN_E_NOT_FOUND);
    assert_true(steps[GN_TRAVERSAL_PROBED] > 0 && steps[GN_TRAVERSAL_OPEN] == 0 && steps[GN_TRAVERSAL_CLOSED] > 0);
    record_pair("symmetric", "symmetric", 0); /* a relay */
    assert_int_equal(repeat(steps, record.len), GN_E_NOT_FOUND);
}

/* An engine that goes another way is found out, and what is damaged ends in an error, never in a crash. */
static void what_is_not_the_same_is_told(void **state)
{
    unsigned steps[GN_TRAVERSAL_CLOSED + 1], changed = 0;

    (void)state;
    record_pair("portres", "portres", 3);
    record.bytes[GN_ID_BYTES] ^= 1; /* its seed: other secrets, other packets */
    assert_int_equal(repeat(steps, record.len), GN_E_CHANGED);
    record.bytes[GN_ID_BYTES] ^= 1;
    for (size_t len = 0; len < record.len; len += 997)
        (void)repeat(steps, len);
    for (size_t at = 200; at < record.len; at += 499) {
        record.bytes[at] ^= 0x41;
        changed += repeat(steps, record.len) != GN_E_NOT_FOUND;
        record.bytes[at] ^= 0x41;
    }
    assert_true(changed > 0);
    assert_int_equal(repeat(steps, record.len), GN_E_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_pair_that_real_routers_let_through_is_direct_and_all_others_are_relayed),
        cmocka_unit_test(the_same_seed_gives_the_same_times),
        cmocka_unit_test(a_transfer_goes_on_when_its_relay_dies),
        cmocka_unit_test(a_relayed_sender_stays_within_the_announced_limit),
        cmocka_unit_test(a_transfer_becomes_direct_again_in_another_network),
        cmocka_unit_test(a_recorded_attempt_is_repeated_without_a_network),
        cmocka_unit_test(what_is_not_the_same_is_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
