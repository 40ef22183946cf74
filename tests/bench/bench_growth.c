/* tests/bench/bench_growth.c - what each defence and short cut of the overlay is worth, in simulated networks.
 *
 *     bench_growth size NODES [SEED]                     error of the estimated size
 *     bench_growth paths NODES KIND PERCENT D [SEED]     lookups with PERCENT hostile nodes over D disjoint paths
 *     bench_growth cluster NODES KIND SYBILS [WITHOUT] [SEED]   values at keys that SYBILS nodes cluster around
 *     bench_growth put NODES [WITHOUT] [SEED]            latency and traffic of puts
 *     bench_growth sweep NODES KEYS [WITHOUT] [SEED]     one node publishes KEYS values again
 *
 * WITHOUT is the sum of enum gn_overlay_without. Prints one JSON object per line, as bench_dht does. All figures follow
 * from the seed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/sim_rig.h"

#define LOOKUPS 300U
#define KEYS 8U
#define READERS 12U
#define PUTS 400U

static const char *bench = "";

static void tell(const char *metric, double value, const char *unit)
{
    (void)printf("{\"bench\":\"growth\",\"what\":\"%s\",\"metric\":\"%s\",\"value\":%.3f,\"unit\":\"%s\"}\n", bench,
                 metric, value, unit);
    (void)fflush(stdout);
}

static double share(uint64_t part, uint64_t whole)
{
    return whole > 0 ? 100.0 * (double)part / (double)whole : 0;
}

static int by_size(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static double at(uint64_t *values, size_t len, unsigned percent)
{
    qsort(values, len, sizeof *values, by_size);
    return len > 0 ? (double)values[(len - 1U) * percent / 100U] : 0;
}

/* ---- size ---- */

static void tell_size(struct sim_rig *r, const char *when)
{
    uint64_t *off = calloc(r->config.honest, sizeof *off);
    uint64_t sum = 0;
    size_t len = 0;
    char name[64];

    GN_CHECK(off);
    for (uint32_t i = 0; i < r->config.honest; i++) {
        unsigned samples;
        uint32_t size = gn_overlay_network_size(gn_testbed_overlay(r->testbed, i), &samples);
        uint64_t n = r->config.honest;
        if (samples >= 4) {
            off[len++] = (size > n ? size - n : n - size) * 1000U / n;
            sum += size;
        }
    }
    (void)snprintf(name, sizeof name, "%s: nodes that know", when);
    tell(name, share(len, r->config.honest), "%");
    (void)snprintf(name, sizeof name, "%s: mean estimate", when);
    tell(name, len > 0 ? (double)sum / (double)len : 0, "nodes");
    for (unsigned p = 50; p <= 99; p += p == 50 ? 45 : 4) {
        (void)snprintf(name, sizeof name, "%s: error p%u", when, p);
        tell(name, at(off, len, p) / 10.0, "%");
    }
    free(off);
}

static int bench_size(uint32_t nodes, uint64_t seed)
{
    struct sim_rig_config config = {.seed = seed, .honest = nodes, .net = {.jitter_percent = 5, .loss_ppm = 5000}};
    struct sim_rig r;

    sim_rig_new(&r, &config);
    tell_size(&r, "after joining");
    sim_rig_stir(&r, 4, GN_MINUTES(1));
    tell_size(&r, "4 lookups each");
    if (nodes <= 2000) {
        sim_rig_stir(&r, 12, GN_MINUTES(2));
        tell_size(&r, "16 lookups each");
    }
    sim_rig_free(&r);
    return 0;
}

/* ---- paths ---- */

static bool names_nearest(struct sim_rig *r, const struct sim_rig_op *op)
{
    uint32_t nearest[2];
    size_t len = gn_oracle_nearest(&r->oracle, nearest, 2, &op->target);
    const struct gn_id *id = &gn_testbed_contact(r->testbed, nearest[len > 1 && nearest[0] == op->place])->id;

    for (size_t i = 0; i < op->closest_len; i++) {
        if (gn_id_eq(&op->closest[i], id)) {
            return true;
        }
    }
    return false;
}

static int bench_paths(uint32_t nodes, enum gn_adversary_kind kind, unsigned percent, unsigned paths, uint64_t seed)
{
    uint32_t hostile = (uint32_t)((uint64_t)nodes * percent / 100U);
    struct sim_rig_config config = {.seed = seed,
                                    .honest = nodes - hostile,
                                    .hostile = hostile,
                                    .net = {.jitter_percent = 5},
                                    .paths = (uint8_t)paths};
    struct sim_rig_op *ops[LOOKUPS];
    uint64_t good = 0, queries = 0, hops = 0, took[LOOKUPS];
    struct gn_id id;
    struct sim_rig r;

    sim_rig_new(&r, &config);
    for (uint32_t i = 0; i < hostile; i++) {
        sim_rig_id(&r, &id);
        sim_rig_add(&r, kind, &id);
    }
    sim_rig_run(&r, GN_MINUTES(10));
    for (unsigned i = 0; i < LOOKUPS; i++) {
        sim_rig_id(&r, &id);
        ops[i] = sim_rig_find(&r, sim_rig_somebody(&r), &id, GN_CMDF_SECURE);
        sim_rig_run(&r, GN_MS(200));
    }
    sim_rig_run(&r, GN_SECONDS(11));
    for (unsigned i = 0; i < LOOKUPS; i++) {
        good += names_nearest(&r, ops[i]);
        queries += ops[i]->queries;
        hops += ops[i]->hops;
        took[i] = ops[i]->elapsed;
    }
    tell("lookups that name the nearest honest node", share(good, LOOKUPS), "%");
    tell("queries a lookup", (double)queries / LOOKUPS, "");
    tell("hops", (double)hops / LOOKUPS, "");
    tell("p50", at(took, LOOKUPS, 50) / 1e3, "ms");
    sim_rig_free(&r);
    return 0;
}

/* ---- cluster ---- */

struct cluster {
    uint64_t detected, lookups, found, reads, puts, acknowledged, lost, holders;
};

static void read_all(struct sim_rig *r, struct cluster *c, const struct gn_id *keys, bool count_alarms)
{
    static struct sim_rig_op *ops[KEYS][READERS];

    for (unsigned i = 0; i < KEYS; i++) {
        for (unsigned j = 0; j < READERS; j++) {
            ops[i][j] = sim_rig_get(r, sim_rig_somebody(r), &keys[i], 0);
            sim_rig_run(r, GN_MS(500));
        }
    }
    sim_rig_run(r, GN_SECONDS(11));
    for (unsigned i = 0; i < KEYS; i++) {
        unsigned found = 0;
        for (unsigned j = 0; j < READERS; j++) {
            found += ops[i][j]->found;
            c->lookups += count_alarms && (!ops[i][j]->found || ops[i][j]->crowded);
            c->detected += count_alarms && ops[i][j]->crowded;
        }
        c->found += found;
        c->reads += READERS;
        c->lost += found == 0;
        c->holders += sim_rig_holders(r, &keys[i]);
    }
}

/* False alarms: lookups of random ids in a network without a cluster. */
static void count_false_alarms(struct sim_rig *r)
{
    uint64_t alarms = 0, lookups = 0;

    sim_rig_stir(r, 6, GN_MINUTES(1));
    for (uint32_t i = 0; i < r->config.honest; i++) {
        alarms += gn_overlay_counters(gn_testbed_overlay(r->testbed, i))->density_alarms;
        lookups += gn_overlay_counters(gn_testbed_overlay(r->testbed, i))->lookups_done;
    }
    tell("lookups without a crowd", (double)lookups, "");
    tell("false alarms", (double)alarms, "");
}

static int bench_cluster(uint32_t nodes, enum gn_adversary_kind kind, uint32_t sybils, unsigned without, uint64_t seed)
{
    struct sim_rig_config config = {.seed = seed,
                                    .honest = nodes,
                                    .hostile = sybils * KEYS * 2U,
                                    .net = {.jitter_percent = 5, .loss_ppm = 5000},
                                    .without = (uint8_t)without};
    struct gn_id before[KEYS], during[KEYS];
    struct cluster old = {0}, young = {0};
    uint64_t warned = 0, acknowledged = 0, took[KEYS];
    struct sim_rig r;

    sim_rig_new(&r, &config);
    count_false_alarms(&r);
    for (unsigned i = 0; i < KEYS; i++) { /* some are there before the cluster comes */
        (void)sim_rig_put(&r, sim_rig_somebody(&r), 200, 0, &before[i]);
        sim_rig_run(&r, GN_SECONDS(11));
    }
    for (unsigned i = 0; i < KEYS; i++) {
        sim_rig_cluster(&r, kind, &before[i], sybils);
    }
    for (unsigned i = 0; i < KEYS; i++) { /* others are put into a cluster that waits for them */
        struct sim_rig_op *op;
        uint32_t place = sim_rig_somebody(&r);
        sim_rig_put_target(&r, place, 200, &during[i]);
        uint64_t draw = r.draws;
        sim_rig_cluster(&r, kind, &during[i], sybils);
        sim_rig_run(&r, GN_MINUTES(5));
        uint64_t now = r.draws;
        r.draws = draw;
        op = sim_rig_put(&r, place, 200, 0, &during[i]);
        r.draws = now + 1U;
        sim_rig_run(&r, GN_SECONDS(25));
        warned += op->crowded;
        acknowledged += op->err == GN_OK;
        took[i] = op->elapsed;
    }
    sim_rig_run(&r, GN_MINUTES(5));
    read_all(&r, &old, before, true);
    read_all(&r, &young, during, true);
    tell("puts into a crowd that noticed", share(warned, KEYS), "%");
    tell("puts acknowledged", share(acknowledged, KEYS), "%");
    tell("put p50", at(took, KEYS, 50) / 1e3, "ms");
    tell("reads of older values that found them", share(old.found, old.reads), "%");
    tell("reads of values put into the crowd", share(young.found, young.reads), "%");
    tell("values lost", (double)(old.lost + young.lost), "of 16");
    tell("honest holders of an older value", (double)old.holders / KEYS, "");
    tell("honest holders of a value put into the crowd", (double)young.holders / KEYS, "");
    tell("reads that met the crowd and noticed", share(old.detected + young.detected, old.lookups + young.lookups),
         "%");
    sim_rig_free(&r);
    return 0;
}

/* ---- put ---- */

static int bench_put(uint32_t nodes, unsigned without, uint64_t seed)
{
    struct sim_rig_config config = {
        .seed = seed, .honest = nodes, .net = {.jitter_percent = 5, .loss_ppm = 10000}, .without = (uint8_t)without};
    struct gn_testbed_totals was, is;
    struct sim_rig_op *ops[PUTS];
    uint64_t took[PUTS], stored = 0, in_all = 0, acknowledged = 0, lost = 0, least = 99;
    struct gn_id keys[PUTS];
    struct sim_rig r;

    sim_rig_new(&r, &config);
    sim_rig_stir(&r, 6, GN_MINUTES(2));
    gn_testbed_totals(r.testbed, &was);
    sim_rig_run(&r, PUTS * GN_MS(300) + GN_SECONDS(21));
    gn_testbed_totals(r.testbed, &is);
    uint64_t idle = is.bytes - was.bytes, idle_packets = is.queries + is.replies - was.queries - was.replies;
    was = is;
    for (unsigned i = 0; i < PUTS; i++) {
        ops[i] = sim_rig_put(&r, sim_rig_somebody(&r), 200, 0, &keys[i]);
        sim_rig_run(&r, GN_MS(300));
    }
    sim_rig_run(&r, GN_SECONDS(21));
    gn_testbed_totals(r.testbed, &is);
    for (unsigned i = 0; i < PUTS; i++) {
        unsigned holders = sim_rig_holders(&r, &keys[i]);
        took[i] = ops[i]->elapsed;
        stored += ops[i]->stored;
        acknowledged += ops[i]->err == GN_OK;
        in_all += holders;
        lost += ops[i]->err == GN_OK && holders == 0;
        least = holders < least ? holders : least;
    }
    tell("puts acknowledged", share(acknowledged, PUTS), "%");
    tell("p50", at(took, PUTS, 50) / 1e3, "ms");
    tell("p95", at(took, PUTS, 95) / 1e3, "ms");
    tell("acknowledgements when it ends", (double)stored / PUTS, "");
    tell("holders in the end", (double)in_all / PUTS, "");
    tell("holders in the end, at least", (double)least, "");
    tell("acknowledged values that nobody holds", (double)lost, "");
    tell("packets a put", ((double)(is.queries + is.replies - was.queries - was.replies) - (double)idle_packets) / PUTS,
         "");
    tell("bytes a put", ((double)(is.bytes - was.bytes) - (double)idle) / PUTS, "B");
    sim_rig_free(&r);
    return 0;
}

/* ---- sweep ---- */

static int bench_sweep(uint32_t nodes, unsigned keys, unsigned without, uint64_t seed)
{
    struct sim_rig_config config = {
        .seed = seed, .honest = nodes, .net = {.jitter_percent = 5}, .without = (uint8_t)without};
    struct gn_command again = {.type = GN_CMD_REPUBLISH, .timeout_us = GN_HOURS(1)};
    struct gn_overlay_counters was;
    struct gn_testbed_totals before, after;
    struct sim_rig r;

    sim_rig_new(&r, &config);
    sim_rig_stir(&r, 5, GN_MINUTES(1));
    const struct gn_overlay *o = gn_testbed_overlay(r.testbed, 0);
    for (unsigned i = 0; i < keys; i++) {
        struct gn_id key;
        (void)sim_rig_put(&r, 0, 100, GN_CMDF_KEEP, &key);
        sim_rig_run(&r, GN_MS(100));
    }
    sim_rig_run(&r, GN_SECONDS(21));
    was = *gn_overlay_counters(o);
    gn_testbed_totals(r.testbed, &before);
    gn_time_us began = gn_testbed_now(r.testbed);
    struct sim_rig_op *op = sim_rig_command(&r, 0, &again);
    while (!op->done) {
        sim_rig_run(&r, GN_MS(200));
    }
    const struct gn_overlay_counters *is = gn_overlay_counters(o);
    gn_testbed_totals(r.testbed, &after);
    double queries = (double)(is->queries_for[GN_WHY_PUBLISH] - was.queries_for[GN_WHY_PUBLISH]);
    double bytes = (double)(after.bytes_for[GN_WHY_PUBLISH] - before.bytes_for[GN_WHY_PUBLISH]);
    tell("keys published", (double)op->round.published, "");
    tell("keys that nobody took", (double)(op->round.failed + op->round.left), "");
    tell("copies, mean", keys > 0 ? (double)op->round.copies / keys : 0, "");
    tell("copies, least", (double)op->round.copies_min, "");
    tell("lookups a key", (double)(is->lookups_started - was.lookups_started) / keys, "");
    tell("queries a key", queries / keys, "");
    tell("bytes a key", bytes / keys, "B");
    tell("time", (double)(gn_testbed_now(r.testbed) - began) / 1e6, "s");
    sim_rig_free(&r);
    return 0;
}

/* ---- Choosing ---- */

static uint64_t number(int argc, char **argv, int i, uint64_t otherwise)
{
    return argc > i ? strtoull(argv[i], NULL, 10) : otherwise;
}

int main(int argc, char **argv)
{
    uint32_t nodes = (uint32_t)number(argc, argv, 2, 0);
    enum gn_adversary_kind kind = GN_ADVERSARY_DROPPER;
    bool known = argc > 3 && gn_adversary_find(&kind, argv[3]);

    bench = argc > 1 ? argv[1] : "";
    if (nodes >= 20 && strcmp(bench, "size") == 0) {
        return bench_size(nodes, number(argc, argv, 3, 1));
    }
    if (nodes >= 20 && known && argc > 5 && strcmp(bench, "paths") == 0) {
        return bench_paths(nodes, kind, (unsigned)number(argc, argv, 4, 20), (unsigned)number(argc, argv, 5, 4),
                           number(argc, argv, 6, 1));
    }
    if (nodes >= 20 && known && argc > 4 && strcmp(bench, "crowd") == 0) {
        return bench_cluster(nodes, kind, (uint32_t)number(argc, argv, 4, 20), (unsigned)number(argc, argv, 5, 0),
                             number(argc, argv, 6, 1));
    }
    if (nodes >= 20 && strcmp(bench, "put") == 0) {
        return bench_put(nodes, (unsigned)number(argc, argv, 3, 0), number(argc, argv, 4, 1));
    }
    if (nodes >= 20 && argc > 3 && strcmp(bench, "sweep") == 0) {
        return bench_sweep(nodes, (unsigned)number(argc, argv, 3, 1000), (unsigned)number(argc, argv, 4, 0),
                           number(argc, argv, 5, 1));
    }
    (void)fprintf(stderr, "bench_growth: see the head of its source\n");
    return 2;
}
