/* sim/run/report.c - computes the metrics of a run. */
#include <stdlib.h>
#include <string.h>

#include "sim/run/state.h"

static int by_value(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return (x > y) - (x < y);
}

static void sort_times(struct gn_sim_times *t)
{
    if (t->len > 0) {
        qsort(t->us, t->len, sizeof *t->us, by_value);
    }
}

/* Returns a percentile of the sorted times by the nearest-rank method, or 0 if there are no times. */
static gn_time_us percentile_of(const struct gn_sim_times *sorted, unsigned percent)
{
    return sorted->len > 0 ? sorted->us[(sorted->len * percent + 99U) / 100U - 1U] : 0;
}

/* Converts a byte count to thousandths of a byte per second of node uptime. */
static uint64_t traffic_rate(const struct gn_sim *s, const struct gn_testbed_totals *totals, uint64_t bytes)
{
    uint64_t up_s = (totals->up_us - s->up_at_begin) / GN_SECONDS(1);

    return s->measuring && totals->up_us > s->up_at_begin && up_s > 0 ? bytes * 1000U / up_s : 0;
}

const struct gn_sim_claims *gn_sim_claims(const struct gn_sim *s)
{
    return &s->claims;
}

static void report_hostile(struct gn_sim *s, struct gn_sim_report *out)
{
    const struct gn_adversary_totals *hostile = gn_adversary_totals(s->adversary);

    out->hostile = gn_adversary_len(s->adversary);
    out->hostile_asked = hostile->asked;
    out->hostile_swallowed = hostile->swallowed;
    out->hostile_denied = hostile->denied;
    out->density_alarms = gn_testbed_density_alarms(s->testbed);
}

/* Copies the requested settings of the run into the report. */
static void report_settings(const struct gn_sim *s, struct gn_sim_report *out)
{
    memcpy(out->scenario, s->head.scenario, sizeof out->scenario);
    out->duration_us = gn_time_sub(s->head.work_end, s->head.begin);
    out->warm = s->head.warm;
    out->net = s->head.net;
    out->warm_up_us = s->head.warm_up;
    out->has_empty_crash = s->expand && gn_expand_has_empty_crash(s->expand);
}

/* Copies the lookup counts for each outcome into the report. */
static void report_lookups(const struct gn_sim *s, struct gn_sim_report *out)
{
    out->lookups_started = s->lookups_started;
    out->lookups_judged = s->lookups_judged;
    out->lookups_succeeded = s->lookups_succeeded;
    out->lookups_exact = s->lookups_exact;
    out->lookups_failed = s->lookups_failed;
    out->lookups_died = s->lookups_died;
    out->lookups_alone = s->lookups_alone;
    out->lookups_unjoined = s->lookups_unjoined;
    out->lookups_early = s->lookups_early;
    out->is_recovery_untested = !s->head.calm && s->head.recover != GN_TIME_NEVER && !s->is_recovery_checked;
    out->gets_died = s->gets_died;
    out->gets_skipped = s->gets_skipped;
    out->puts_died = s->puts_died;
}

/* Counts the acknowledged values by their time and their fate. */
static void report_values(const struct gn_sim *s, struct gn_sim_report *out)
{
    for (uint32_t i = 0; i < s->values_len; i++) {
        const struct gn_sim_value *v = &s->values[i];
        bool gone = v->lost || v->orphaned;
        out->values_before_crash += v->before_crash;
        out->values_before_crash_gone += v->before_crash && gone;
        out->values_expired += v->acknowledged && !gone && gn_testbed_wall(s->testbed) >= v->expires_at;
    }
    out->read_p50_us = percentile_of(&s->reads, 50);
    out->read_p95_us = percentile_of(&s->reads, 95);
    out->put_p50_us = percentile_of(&s->puts, 50);
    out->put_p95_us = percentile_of(&s->puts, 95);
    out->not_started = s->not_started;
    out->keys = s->key_counts;
    out->puts_started = s->puts_started;
    out->gets_started = s->gets_started;
    out->gets_succeeded = s->gets_succeeded;
    out->values_acknowledged = s->values_acknowledged;
    out->values_lost = s->values_lost;
}

void gn_sim_report(struct gn_sim *s, struct gn_sim_report *out)
{
    struct gn_testbed_totals totals;
    const struct gn_testbed_totals *measured = s->has_work_ended ? &s->at_work_end : &totals;

    gn_testbed_totals(s->testbed, &totals);
    sort_times(&s->latencies);
    sort_times(&s->reads);
    sort_times(&s->puts);
    memset(out, 0, sizeof *out); /* Clear the padding too, because reports are compared with memcmp. */
    out->nodes = s->head.nodes;
    out->nodes_up = s->joined;
    out->shards = gn_sim_shards(s);
    out->seed = s->head.seed;
    out->virtual_us = gn_sim_now(s);
    out->events = totals.events;
    out->trace_hash = gn_testbed_hash(s->testbed);
    out->bytes_per_node = s->meter.bytes_most / s->head.nodes;
    out->claims = s->claims;
    out->p50_us = percentile_of(&s->latencies, 50);
    out->p95_us = percentile_of(&s->latencies, 95);
    out->mean_hops_milli = s->hops_of > 0 ? s->hops * 1000U / s->hops_of : 0;
    out->traffic_bytes_per_node_s = traffic_rate(s, measured, measured->bytes - s->bytes_at_begin) / 1000U;
    report_values(s, out);
    out->replicas_there = s->replicas_there;
    out->replicas_wanted = s->replicas_wanted;
    out->burst_lost = totals.burst_lost;
    out->overflowed = totals.overflowed;
    out->narrowed = totals.narrowed;
    out->nat_refused = totals.nat_refused;
    out->slept = totals.slept;
    out->disk_errors = totals.disk_errors;
    out->disk_forgotten = totals.disk_forgotten;
    out->disk_torn = totals.disk_torn;
    out->disk_rotten = totals.disk_rotten;
    out->disk_spared = totals.disk_spared;
    out->values_orphaned = s->values_orphaned;
    out->starts = totals.starts;
    out->stops = totals.stops;
    out->sent = totals.queries + totals.replies;
    out->lost = totals.lost;
    out->duplicated = totals.duplicated;
    out->corrupted = totals.corrupted;
    out->refused = totals.refused;
    out->cut = totals.cut;
    out->heals = s->heals;
    out->fidelity = s->head.net.fidelity;
    out->rekeys = totals.rekeys;
    out->retries = totals.retries;
    out->repeated = totals.repeated;
    out->agreed = totals.agreed;
    out->epochs = totals.epochs;
    out->unsealed = totals.unsealed;
    out->forged = totals.forged;
    out->streams = totals.streams;
    out->stream_queries = totals.stream_queries;
    gn_group_stats_report(&s->groups, &out->groups, true);
    report_hostile(s, out);
    report_settings(s, out);
    report_lookups(s, out);
    for (unsigned i = 0; i < GN_WHYS; i++) {
        out->traffic_for[i] = traffic_rate(s, measured, measured->bytes_for[i] - s->bytes_for_at_begin[i]);
    }
}
