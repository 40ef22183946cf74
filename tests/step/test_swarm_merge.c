/* tests/step/test_swarm_merge.c - updates that were written during a partition are read soon after it has healed. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "base/check.h"
#include "overlay/msg/record.h"
#include "tests/support/step_net.h"

#define OWNERS 12U /* Each of the first nodes owns one record. */

struct split {
    unsigned nodes;
    unsigned near;      /* Number of nodes on the owners' side. */
    unsigned seconds;   /* Duration of the partition after the updates. */
    bool owners_crash;  /* The owners crash during the partition. */
    unsigned settles_s; /* Time after the partition by which no read may be stale. */
};

static void write_version(struct step_net *n, struct gn_id keys[OWNERS], uint64_t seq)
{
    static uint8_t bytes[GN_RECORD_BYTES_MAX];
    struct step_net_op *ops[OWNERS];

    for (unsigned i = 0; i < OWNERS; i++) {
        struct gn_command c = {.type = GN_CMD_PUT, .flags = GN_CMDF_KEEP};
        struct gn_crypto crypto;
        struct gn_record r;

        c.record = gn_slice_of(bytes, step_net_record(n, i, bytes, seq, "value", 86400));
        step_net_crypto(n, i, &crypto);
        assert_int_equal(gn_record_decode(&r, c.record, &crypto), GN_OK);
        keys[i] = r.target;
        ops[i] = step_net_command(n, i, &c);
    }
    for (unsigned i = 0; i < OWNERS; i++) {
        assert_true(step_net_finish(n, ops[i], GN_SECONDS(30)));
        assert_int_equal(ops[i]->err, GN_OK);
    }
}

/* Every node of the far side reads every record at the same moment, so that no read profits from a read repair. */
static unsigned count_stale_reads(struct step_net *n, const struct split *s, const struct gn_id keys[OWNERS])
{
    static struct step_net_op *ops[STEP_NET_NODES_MAX * OWNERS];
    unsigned len = 0, stale = 0;
    struct gn_crypto crypto;

    for (unsigned node = s->near; node < s->nodes; node++) {
        for (unsigned i = 0; i < OWNERS; i++) {
            struct gn_command c = {.type = GN_CMD_GET, .kind = GN_RECORD_MUTABLE, .target = keys[i]};

            ops[len++] = step_net_command(n, node, &c);
        }
    }
    step_net_crypto(n, s->near, &crypto);
    for (unsigned i = 0; i < len; i++) {
        struct gn_record r;

        assert_true(step_net_finish(n, ops[i], GN_SECONDS(30)));
        assert_int_equal(gn_record_decode(&r, gn_slice_of(ops[i]->record, ops[i]->record_len), &crypto), GN_OK);
        stale += r.seq != 2;
    }
    return stale;
}

static struct step_net *new_swarm(struct gn_id keys[OWNERS], unsigned nodes, uint64_t seed)
{
    struct step_net *n = step_net_new(&(struct step_net_config){.seed = seed, .nodes = nodes, .local = true});

    step_net_join_all(n, GN_MS(20));
    step_net_run(n, GN_MINUTES(3));
    write_version(n, keys, 1);
    step_net_run(n, GN_SECONDS(10));
    return n;
}

static void no_read_is_stale_soon_after_a_partition(void **state)
{
    static const struct split splits[] = {
        {50, 25, 3, false, 30},     {50, 25, 30, false, 30}, {50, 25, 30, true, 45},   {50, 15, 300, false, 60},
        {50, 25, 7200, false, 240}, {20, 16, 30, true, 45},  {150, 75, 30, false, 30}, {150, 75, 900, true, 180},
    };

    (void)state;
    for (unsigned i = 0; i < GN_ARRAY_LEN(splits); i++) {
        const struct split *s = &splits[i];
        struct gn_id keys[OWNERS];
        struct step_net *n = new_swarm(keys, s->nodes, i + 1U);

        for (unsigned node = s->near; node < s->nodes; node++) {
            step_net_part(n, node, 1);
        }
        write_version(n, keys, 2);
        for (unsigned node = 0; s->owners_crash && node < OWNERS; node++) {
            step_net_kill(n, node);
        }
        step_net_run(n, GN_SECONDS(s->seconds));
        for (unsigned node = s->near; node < s->nodes; node++) {
            step_net_part(n, node, 0);
        }
        step_net_run(n, GN_SECONDS(s->settles_s));
        const unsigned stale = count_stale_reads(n, s, keys);
        print_message("%u nodes, %u s apart: %u stale reads\n", s->nodes, s->seconds, stale);
        assert_int_equal(stale, 0);
        step_net_free(n);
    }
}

static void updates_in_a_healthy_swarm_are_written_once(void **state)
{
    struct gn_id keys[OWNERS];
    struct step_net *n = new_swarm(keys, 50, 20);

    (void)state;
    write_version(n, keys, 2);
    step_net_run(n, GN_MINUTES(10));
    for (unsigned i = 0; i < 50; i++) {
        const struct gn_overlay_counters *counters = gn_overlay_counters(step_net_overlay(n, i));

        assert_int_equal(counters->republished, 0);
        assert_int_equal(counters->queries_for[GN_WHY_SUSPECT], 0);
    }
    step_net_free(n);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_read_is_stale_soon_after_a_partition),
        cmocka_unit_test(updates_in_a_healthy_swarm_are_written_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
