/* sim/models/traversal/trial.c - assigns NATs to the nodes, starts fetches, and checks the limits of the relays. */
#include "sim/models/traversal/trial.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/engine/meter.h"

#define SETTLES 10U /* No fetch starts in the first SETTLES seconds or in the last LAST seconds. */
#define LAST 30U
#define EACH_HOME_S 300U /* Mean time in seconds between the fetches of one node. */
#define BYTES (UINT64_C(4) << 20)
#define RELAY_RATE (UINT64_C(1) << 20) /* The daemon's default relay bandwidth, in bytes per second. */
#define WITHIN GN_SECONDS(30)

/* Share of each NAT kind, per 1,000 nodes. IPFS crawls in 2024 found 91% of the nodes behind a NAT or firewall. The
 * kinds are those of tests/nat, weighted towards the common kinds. */
static const struct {
    const char *kind;
    uint32_t permille;
} nat_shares[] = {{"none", 90},  {"fw", 40},  {"fullcone", 60},  {"restricted", 60}, {"portres", 450}, {"portrand", 60},
                  {"clash", 60}, {"adm", 10}, {"symmetric", 50}, {"symseq", 20},     {"cgnat", 60},    {"cgneim", 40}};

struct gn_rtrial {
    struct gn_rtrial_options options;
    struct gn_meter meter;
    struct gn_lab *lab;
    struct gn_rng rng;
    gn_time_us began;
    uint32_t homes, seconds;
    /* Results of all fetches. This array does not count towards the reported memory per node. */
    struct gn_lab_fetch *fetches;
    uint32_t fetches_len, fetches_cap;
    uint64_t *carried; /* Bytes that each node had relayed at the previous check. */
    struct gn_rtrial_report report;
};

static const struct gn_sim_router *draw_kind(struct gn_rtrial *t, uint32_t number)
{
    uint32_t at = (uint32_t)gn_rng_below(&t->rng, 1000);

    if (number < 4) {
        return gn_sim_router_find("none"); /* Ensure that even a small network has relays. */
    }
    for (size_t i = 0; i < sizeof nat_shares / sizeof *nat_shares; i++) {
        if (at < nat_shares[i].permille) {
            return gn_sim_router_find(nat_shares[i].kind);
        }
        at -= nat_shares[i].permille;
    }
    return gn_sim_router_find("portres");
}

static enum gn_err start_all(struct gn_rtrial *t)
{
    enum gn_err err = GN_OK;

    for (uint32_t i = 0; i < t->options.nodes && !err; i++) {
        const struct gn_sim_router *kind = draw_kind(t, i);
        uint32_t number = 0;

        t->homes += kind->kind != GN_NAT_OPEN;
        err = gn_lab_start(t->lab, &number, kind);
    }
    return err;
}

enum gn_err gn_rtrial_new(struct gn_rtrial **out, const struct gn_rtrial_options *options)
{
    struct gn_rtrial *t = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *t);

    *out = t;
    if (!t) {
        return GN_E_NO_MEMORY;
    }
    t->options = *options;
    t->options.nodes = options->nodes > 0 ? options->nodes : GN_RTRIAL_NODES;
    t->options.duration = options->duration > 0 ? options->duration : GN_RTRIAL_DURATION;
    gn_meter_init(&t->meter, options->memory_max);
    gn_rng_init_test(&t->rng, options->seed, 1);
    const struct gn_lab_config lab = {.alloc = &t->meter.alloc,
                                      .seed = options->seed,
                                      .nodes = t->options.nodes,
                                      .relay_rate = RELAY_RATE,
                                      .line_most = GN_MS(60)};
    enum gn_err err = t->options.nodes < 20 || t->options.nodes > GN_RTRIAL_NODES_MAX ? GN_E_INVALID : GN_OK;

    t->fetches_cap =
        t->options.nodes + (uint32_t)(t->options.duration / GN_SECONDS(1) * t->options.nodes / EACH_HOME_S);
    t->fetches = gn_alloc_zeroed(gn_alloc_default(), t->fetches_cap, sizeof *t->fetches);
    t->carried = gn_alloc_zeroed(&t->meter.alloc, t->options.nodes, sizeof *t->carried);
    if (!err) {
        err = t->fetches && t->carried ? gn_lab_new(&t->lab, &lab) : GN_E_NO_MEMORY;
    }
    if (!err) {
        t->began = gn_lab_now(t->lab);
        err = start_all(t);
    }
    if (err) {
        gn_rtrial_free(t);
        *out = NULL;
    }
    return err;
}

void gn_rtrial_free(struct gn_rtrial *t)
{
    if (!t) {
        return;
    }
    gn_lab_free(t->lab);
    gn_alloc_free(gn_alloc_default(), t->fetches);
    gn_alloc_free(&t->meter.alloc, t->carried);
    gn_rng_wipe(&t->rng);
    gn_alloc_free(gn_alloc_default(), t);
}

/* ---- Running ---- */

static enum gn_err begin_fetches(struct gn_rtrial *t)
{
    const uint32_t nodes = t->options.nodes, end = (uint32_t)(t->options.duration / GN_SECONDS(1));
    const uint32_t wanted = (nodes + (uint32_t)gn_rng_below(&t->rng, EACH_HOME_S)) / EACH_HOME_S;
    enum gn_err err = GN_OK;

    if (t->seconds < SETTLES || t->seconds + LAST > end) {
        return GN_OK;
    }
    for (uint32_t i = 0; i < wanted && !err && t->fetches_len < t->fetches_cap; i++) {
        const uint32_t a = (uint32_t)gn_rng_below(&t->rng, nodes), b = (uint32_t)gn_rng_below(&t->rng, nodes);

        if (a != b) {
            err = gn_lab_fetch(t->lab, &t->fetches[t->fetches_len++], a, b, BYTES);
        }
    }
    return err;
}

static void check_relays(struct gn_rtrial *t)
{
    struct gn_rtrial_report *r = &t->report;
    const gn_time_us at = gn_time_sub(gn_lab_now(t->lab), t->began);

    for (uint32_t i = 0; i < t->options.nodes; i++) {
        struct gn_traversal_status s;
        char text[GN_SIM_FAILURE_TEXT];

        gn_lab_status(t->lab, i, &s);
        const uint64_t bytes = s.counters.bytes - t->carried[i];
        const bool holds = s.reservations <= GN_RELAY_RESERVATIONS_MAX && s.circuits <= GN_RELAY_CIRCUITS_MAX &&
                           bytes <= 3U * RELAY_RATE; /* The rate limiter allows a burst of two seconds' traffic. */

        t->carried[i] = s.counters.bytes;
        r->reservations_max = s.reservations > r->reservations_max ? s.reservations : r->reservations_max;
        r->circuits_max = s.circuits > r->circuits_max ? s.circuits : r->circuits_max;
        r->relay_bytes_per_s_max = bytes > r->relay_bytes_per_s_max ? bytes : r->relay_bytes_per_s_max;
        if (!holds) {
            (void)snprintf(text, sizeof text,
                           "relay %u exceeded its limits: %zu reservations, %zu circuits, %llu bytes in one second", i,
                           s.reservations, s.circuits, (unsigned long long)bytes);
        }
        gn_sim_claims_add(&r->claims, at, holds, "relay.limits", holds ? "" : text);
    }
}

enum gn_err gn_rtrial_run(struct gn_rtrial *t)
{
    enum gn_err err = begin_fetches(t);

    if (!err) {
        err = gn_lab_run(t->lab, gn_time_add(gn_lab_now(t->lab), GN_SECONDS(1)));
    }
    t->seconds++;
    check_relays(t);
    return err;
}

bool gn_rtrial_is_over(const struct gn_rtrial *t)
{
    return GN_SECONDS(t->seconds) >= t->options.duration;
}

/* ---- Reporting ---- */

static int by_time(const void *left, const void *right)
{
    const gn_time_us a = *(const gn_time_us *)left, b = *(const gn_time_us *)right;

    return (a > b) - (a < b);
}

static void find_percentiles(gn_time_us *times, size_t len, gn_time_us *p50, gn_time_us *p95)
{
    if (len > 0) {
        qsort(times, len, sizeof *times, by_time);
        *p50 = times[len / 2];
        *p95 = times[len * 95 / 100];
    }
}

void gn_rtrial_report(const struct gn_rtrial *t, struct gn_rtrial_report *out)
{
    gn_time_us *first = gn_alloc_zeroed(gn_alloc_default(), t->fetches_len + 1U, sizeof *first),
               *direct = gn_alloc_zeroed(gn_alloc_default(), t->fetches_len + 1U, sizeof *direct);
    size_t firsts = 0, directs = 0;

    *out = t->report;
    out->seed = t->options.seed;
    out->nodes = t->options.nodes;
    out->homes = t->homes;
    out->virtual_us = GN_SECONDS(t->seconds);
    out->bytes_per_node = t->meter.bytes_most / t->options.nodes;
    out->events = gn_lab_events(t->lab, &out->trace_hash);
    out->fetches = t->fetches_len;
    for (uint32_t i = 0; first && direct && i < t->fetches_len; i++) {
        const struct gn_lab_fetch *f = &t->fetches[i];
        const bool served = f->done_at > 0 && f->got == BYTES && f->done_at - f->asked_at < WITHIN;
        char text[GN_SIM_FAILURE_TEXT];

        (void)snprintf(text, sizeof text, "fetch %u did not complete in time: %llu bytes were received%s", i,
                       (unsigned long long)f->got, f->failed ? " before the connection closed" : "");
        gn_sim_claims_add(&out->claims, f->asked_at - t->began, served, "reach.served", text);
        out->served += served;
        if (f->first_at > 0) {
            first[firsts++] = f->first_at - f->asked_at;
        }
        if (f->direct_at > 0) {
            direct[directs++] = f->direct_at - f->asked_at;
        }
    }
    out->direct = (uint32_t)directs;
    if (first && direct) {
        find_percentiles(first, firsts, &out->first_p50, &out->first_p95);
        find_percentiles(direct, directs, &out->direct_p50, &out->direct_p95);
    }
    gn_alloc_free(gn_alloc_default(), first);
    gn_alloc_free(gn_alloc_default(), direct);
}
