/* sim/scenario/params.c - the table of scenario settings, and descriptions of the values that they accept. */
#include "sim/scenario/params.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/units.h"
#include "overlay/msg/record.h"
#include "sim/run/sim.h"

static const char *const latency_words[] = {"cities", "aws", "plane", NULL};
static const char *const fidelity_words[] = {"model", "sealed", "quic", "whole", NULL};
static const char *const size_words[] = {"mixed", NULL};
static const char *const record_words[] = {"values", "providers", NULL};
static const char *const renew_words[] = {[GN_SCENARIO_RENEW] = "yes", [GN_SCENARIO_ONCE] = "no", NULL};
static const char *const then_words[] = {
    [GN_SCENARIO_STAY] = "stay", [GN_SCENARIO_STOP] = "stop", [GN_SCENARIO_CRASH] = "crash", NULL};
static const char *const unless_words[] = {"yes", "no", NULL}; /* For a field that is 1 if its feature is off. */
static const char *const spare_words[] = {"first", "none", NULL};
static const char *const cut_words[] = {"islands", "one-way", "flapping", "clogged", "chain", NULL};
static const char *const hostile_words[] = {"dropper", "eclipse", "poison", "replay", "flood", NULL};

static const char *const member_words[] = {
    [GN_GNET_HONEST] = "none", [GN_GNET_SILENCER] = "silencer", [GN_GNET_MALICIOUS] = "liar", NULL};
static_assert(sizeof(enum gn_gnet_kind) == sizeof(uint32_t), "a choice is stored as uint32_t");

#define AT(member) offsetof(struct gn_scenario, member)
#define BURST_MAX 100000U
#define MILLION 1000000U
#define DAYS(n) GN_HOURS((n)*24U)
#define TIME32_MAX GN_MINUTES(70)

const struct gn_param gn_params[] = {
    {"scenario", "like", GN_PARAM_LIKE, 0, 0, 0, NULL},
    {"scenario", "name", GN_PARAM_NAME, AT(name), 1, GN_SCENARIO_NAME_MAX, NULL},
    {"scenario", "line", GN_PARAM_TEXT, AT(line), 0, GN_SCENARIO_LINE_MAX, NULL},
    {"scenario", "nodes", GN_PARAM_COUNT, AT(nodes), GN_SIM_WHOLE_NODES_MIN, GN_TESTBED_PLACES_MAX, NULL},
    {"scenario", "duration", GN_PARAM_TIME, AT(duration), GN_MINUTES(1), DAYS(31), NULL},
    {"scenario", "recover", GN_PARAM_RECOVER, AT(recover), 0, DAYS(14), NULL},
    {"scenario", "calm", GN_PARAM_CALM, AT(calm), 0, 1, NULL},

    {"users", "lookup_every", GN_PARAM_TIME, AT(lookup_every), GN_MS(10), DAYS(30), NULL},
    {"users", "put_every", GN_PARAM_TIME, AT(put_every), GN_MS(10), DAYS(30), NULL},
    {"users", "get_every", GN_PARAM_TIME, AT(get_every), GN_MS(10), DAYS(30), NULL},
    {"users", "size", GN_PARAM_BYTES, AT(value_bytes), 8, GN_SIM_VALUE_MAX, size_words},
    {"users", "records", GN_PARAM_CHOICE, AT(providers), 0, 0, record_words},
    {"users", "renew", GN_PARAM_CHOICE, AT(renew), 0, 0, renew_words},
    {"users", "ttl", GN_PARAM_TIME, AT(ttl), GN_MINUTES(2), GN_SECONDS(GN_RECORD_TTL_MAX), NULL},

    {"network", "latency", GN_PARAM_LATENCY, AT(net.latency), 0, GN_SCENARIO_PATH_MAX, latency_words},
    {"network", "jitter", GN_PARAM_WHOLE, AT(net.jitter_percent), 0, 100, NULL},
    {"network", "loss", GN_PARAM_SHARE, AT(net.loss_ppm), 0, MILLION, NULL},
    {"network", "duplicate", GN_PARAM_SHARE, AT(net.duplicate_ppm), 0, MILLION, NULL},
    {"network", "reorder", GN_PARAM_SHARE, AT(net.reorder_ppm), 0, MILLION, NULL},
    {"network", "corrupt", GN_PARAM_SHARE, AT(net.corrupt_ppm), 0, MILLION, NULL},
    {"network", "burst_gap", GN_PARAM_TIME32, AT(net.burst_gap_us), 0, TIME32_MAX, NULL},
    {"network", "burst_length", GN_PARAM_TIME32, AT(net.burst_us), 0, TIME32_MAX, NULL},
    {"network", "burst_loss", GN_PARAM_SHARE, AT(net.burst_loss_ppm), 0, MILLION, NULL},
    {"network", "up", GN_PARAM_RATE, AT(net.up_kbit), 0, GN_TESTBED_KBIT_MAX, NULL},
    {"network", "down", GN_PARAM_RATE, AT(net.down_kbit), 0, GN_TESTBED_KBIT_MAX, NULL},
    {"network", "queue", GN_PARAM_BYTES, AT(net.queue_bytes), 0, UINT64_C(1) << 30U, NULL},
    {"network", "mtu", GN_PARAM_BYTES, AT(net.mtu_bytes), 68, 65535, NULL},
    {"network", "mtu_share", GN_PARAM_SHARE, AT(net.narrow_ppm), 0, MILLION, NULL},
    {"network", "fidelity", GN_PARAM_CHOICE, AT(net.fidelity), 0, 0, fidelity_words},
    {"network", "private", GN_PARAM_YES, AT(net.is_private), 0, 1, NULL},

    {"churn", "model", GN_PARAM_PRESET, AT(churn), 0, 0, NULL},
    {"churn", "trace", GN_PARAM_TEXT, AT(trace_file), 0, GN_SCENARIO_PATH_MAX, NULL},
    {"churn", "trace_from", GN_PARAM_TIME, AT(trace_from), 0, DAYS(3650), NULL},
    {"churn", "rate", GN_PARAM_TURNOVER, AT(churn.session), 0, 0, NULL},
    {"churn", "session", GN_PARAM_SPAN, AT(churn.session), 0, 0, NULL},
    {"churn", "offline", GN_PARAM_SPAN, AT(churn.offline), 0, 0, NULL},
    {"churn", "warm_up", GN_PARAM_AUTO, AT(warm_up), 0, DAYS(14), NULL},
    {"churn", "core", GN_PARAM_WHOLE, AT(churn.core_percent), 0, 100, NULL},
    {"churn", "spare", GN_PARAM_CHOICE, AT(spares_none), 0, 0, spare_words},
    {"churn", "graceful", GN_PARAM_WHOLE, AT(churn.graceful_percent), 0, 100, NULL},
    {"churn", "new_identity", GN_PARAM_WHOLE, AT(churn.fresh_percent), 0, 100, NULL},
    {"churn", "day", GN_PARAM_WHOLE, AT(churn.day_percent), 0, 100, NULL},
    {"churn", "crowd", GN_PARAM_WHOLE, AT(cluster_percent), 0, 95, NULL},
    {"churn", "crowd_at", GN_PARAM_WHEN, AT(cluster_at), 0, DAYS(14), NULL},
    {"churn", "crowd_within", GN_PARAM_TIME, AT(cluster_over), 0, DAYS(14), NULL},
    {"churn", "crash", GN_PARAM_AMOUNT, AT(crash), 0, 95, NULL},
    {"churn", "crash_at", GN_PARAM_WHEN, AT(crash_at), 0, DAYS(14), NULL},
    {"churn", "restart_within", GN_PARAM_TIME, AT(restart_over), 0, DAYS(14), NULL},
    {"churn", "restart_at", GN_PARAM_WHEN, AT(restart_at), 0, DAYS(14), NULL},
    {"churn", "restart_down", GN_PARAM_TIME, AT(restart_down), 0, DAYS(14), NULL},

    {"partition", "kind", GN_PARAM_CHOICE, AT(cut_kind), 0, 0, cut_words},
    {"partition", "groups", GN_PARAM_COUNT, AT(cut_groups), 2, GN_GROUPS_MAX, NULL},
    {"partition", "at", GN_PARAM_WHEN, AT(cut_at), 0, DAYS(14), NULL},
    {"partition", "for", GN_PARAM_TIME, AT(cut_for), 0, DAYS(14), NULL},
    {"partition", "time", GN_PARAM_TIME, AT(cut_time), 0, TIME32_MAX, NULL},
    {"partition", "vary", GN_PARAM_YES, AT(cut_varies), 0, 1, NULL},

    {"nat", "full_cone", GN_PARAM_WHOLE, AT(nat_percent[GN_NAT_FULL_CONE]), 0, 100, NULL},
    {"nat", "address_restricted", GN_PARAM_WHOLE, AT(nat_percent[GN_NAT_ADDRESS]), 0, 100, NULL},
    {"nat", "port_restricted", GN_PARAM_WHOLE, AT(nat_percent[GN_NAT_PORT_BOTH]), 0, 100, NULL},
    {"nat", "symmetric", GN_PARAM_WHOLE, AT(nat_percent[GN_NAT_SYMMETRIC]), 0, 100, NULL},
    {"nat", "carrier", GN_PARAM_WHOLE, AT(nat_percent[GN_NAT_CARRIER]), 0, 100, NULL},
    {"nat", "blocked", GN_PARAM_WHOLE, AT(nat_percent[GN_NAT_BLOCKED]), 0, 100, NULL},
    {"nat", "unsure", GN_PARAM_WHOLE, AT(nat_percent[GN_NAT_OPEN]), 0, 100, NULL},
    {"nat", "timeout", GN_PARAM_TIME32, AT(net.nat_timeout_us), GN_SECONDS(1), TIME32_MAX, NULL},
    {"nat", "rebind_every", GN_PARAM_TIME32, AT(net.nat_rebind_us), 0, TIME32_MAX, NULL},
    {"nat", "preserve_port", GN_PARAM_YES, AT(net.nat_preserve), 0, 1, NULL},
    {"nat", "hairpin", GN_PARAM_YES, AT(net.nat_hairpin), 0, 1, NULL},

    {"clock", "wrong", GN_PARAM_WHOLE, AT(clock_percent), 0, 100, NULL},
    {"clock", "drift_ppm", GN_PARAM_COUNT, AT(drift_ppm), 0, GN_CLOCK_DRIFT_MAX, NULL},
    {"clock", "jump", GN_PARAM_TIME, AT(jump), 0, DAYS(365), NULL},
    {"clock", "jump_at", GN_PARAM_WHEN, AT(clock_at), 0, DAYS(14), NULL},
    {"clock", "freeze_every", GN_PARAM_TIME, AT(freeze_every), 0, DAYS(30), NULL},
    {"clock", "freeze_for", GN_PARAM_TIME, AT(freeze_for), 0, DAYS(14), NULL},
    {"clock", "suspend_every", GN_PARAM_TIME, AT(suspend_every), 0, DAYS(30), NULL},
    {"clock", "suspend_for", GN_PARAM_TIME, AT(suspend_for), 0, DAYS(14), NULL},

    {"disk", "slow", GN_PARAM_SHARE, AT(net.disk_slow_ppm), 0, MILLION, NULL},
    {"disk", "slow_by", GN_PARAM_TIME32, AT(net.disk_slow_us), 0, TIME32_MAX, NULL},
    {"disk", "error", GN_PARAM_SHARE, AT(net.disk_error_ppm), 0, MILLION, NULL},
    {"disk", "forget", GN_PARAM_SHARE, AT(net.disk_forget_ppm), 0, MILLION, NULL},
    {"disk", "torn", GN_PARAM_SHARE, AT(net.disk_torn_ppm), 0, MILLION, NULL},
    {"disk", "full", GN_PARAM_WHOLE, AT(full_percent), 0, 100, NULL},
    {"disk", "full_at", GN_PARAM_WHEN, AT(full_at), 0, DAYS(14), NULL},
    {"disk", "full_for", GN_PARAM_TIME, AT(full_for), 0, DAYS(14), NULL},
    {"disk", "rot_every", GN_PARAM_TIME, AT(rot_every), 0, DAYS(30), NULL},
    {"disk", "spare_last_copy", GN_PARAM_YES, AT(net.disk_spare), 0, 1, NULL},

    {"hostile", "kind", GN_PARAM_CHOICE, AT(hostile_kind), 0, 0, hostile_words},
    {"hostile", "share", GN_PARAM_WHOLE, AT(hostile_percent), 0, 60, NULL},
    {"hostile", "sybils", GN_PARAM_COUNT, AT(sybils), 0, 1000, NULL},
    {"hostile", "sybil_keys", GN_PARAM_COUNT, AT(sybil_keys), 0, 1000, NULL},
    {"hostile", "at", GN_PARAM_WHEN, AT(hostile_at), 0, DAYS(14), NULL},

    {"overlay", "k", GN_PARAM_COUNT, AT(net.k), 0, GN_TESTBED_K_MAX, NULL},
    {"overlay", "alpha", GN_PARAM_COUNT, AT(net.alpha), 0, GN_TESTBED_ALPHA_MAX, NULL},
    {"overlay", "replicas", GN_PARAM_COUNT, AT(net.replicas), 0, GN_TESTBED_K_MAX, NULL},
    {"overlay", "slow", GN_PARAM_TIME32, AT(net.slow_us), 0, GN_SECONDS(1), NULL},
    {"overlay", "timeout", GN_PARAM_TIME32, AT(net.timeout_us), 0, GN_TUNING_TIMEOUT_MAX, NULL},
    {"overlay", "refresh", GN_PARAM_SECONDS, AT(net.refresh_s), 0, GN_HOURS(1), NULL},
    {"overlay", "key_transfer", GN_PARAM_CHOICE, AT(net.no_key_transfer), 0, 0, unless_words},

    {"regions", "places", GN_PARAM_REGIONS, AT(net.regions), 0, 0, NULL},
    {"regions", "gone", GN_PARAM_REGION, AT(gone_region), 0, 0, NULL},
    {"regions", "gone_at", GN_PARAM_WHEN, AT(gone_at), 0, DAYS(14), NULL},
    {"regions", "gone_for", GN_PARAM_TIME, AT(gone_for), 0, DAYS(14), NULL},
    {"regions", "cut", GN_PARAM_REGION, AT(severed_region), 0, 0, NULL},
    {"regions", "cut_from", GN_PARAM_REGION, AT(severed_from), 0, 0, NULL},
    {"regions", "cut_at", GN_PARAM_WHEN, AT(severed_at), 0, DAYS(14), NULL},
    {"regions", "cut_for", GN_PARAM_TIME, AT(severed_for), 0, DAYS(14), NULL},

    {"burst", "puts", GN_PARAM_COUNT, AT(burst.puts), 0, BURST_MAX, NULL},
    {"burst", "at", GN_PARAM_WHEN, AT(burst.at), 0, DAYS(14), NULL},
    {"burst", "writers", GN_PARAM_COUNT, AT(burst.writers), 1, BURST_MAX, NULL},
    {"burst", "size", GN_PARAM_BYTES, AT(burst.bytes), 8, GN_SIM_VALUE_MAX, NULL},
    {"burst", "then", GN_PARAM_CHOICE, AT(burst.then), 0, 0, then_words},
    {"burst", "concurrency", GN_PARAM_COUNT, AT(burst.concurrency), 1, GN_PLAN_CONCURRENCY_MAX, NULL},
    {"burst", "gets", GN_PARAM_COUNT, AT(burst.gets), 0, BURST_MAX, NULL},
    {"burst", "gets_at", GN_PARAM_WHEN, AT(burst.gets_at), 0, DAYS(14), NULL},

    {"keys", "count", GN_PARAM_COUNT, AT(keys.count), 0, GN_PLAN_KEYS_MAX, NULL},
    {"keys", "at", GN_PARAM_WHEN, AT(keys.at), 0, DAYS(14), NULL},
    {"keys", "update_at", GN_PARAM_WHEN, AT(keys.update_at), 0, DAYS(14), NULL},
    {"keys", "delete", GN_PARAM_WHOLE, AT(keys.delete_percent), 0, 100, NULL},
    {"keys", "read_at", GN_PARAM_WHEN, AT(keys.read_at), 0, DAYS(14), NULL},

    {"topic", "messages", GN_PARAM_PER_S, AT(topic.talk_per_s), 0, 100, NULL},
    {"topic", "size", GN_PARAM_BYTES, AT(topic.message_bytes), 1, GN_GOSSIP_MESSAGE_MAX, NULL},
    {"topic", "subscribers", GN_PARAM_COUNT, AT(topic.subscribers), 0, GN_GNET_PLACES_MAX, NULL},
    {"topic", "publish_every", GN_PARAM_TIME, AT(topic.publish_every), GN_SECONDS(1), DAYS(7), NULL},
    {"topic", "spread", GN_PARAM_TIME, AT(topic.publish_spread), 0, DAYS(7), NULL},
    {"topic", "stay", GN_PARAM_TIME, AT(topic.publisher_stay), 0, GN_HOURS(1), NULL},
    {"topic", "rate", GN_PARAM_SHARE_PER_MIN, AT(topic.churn_ppm_per_min), 0, MILLION, NULL},
    {"topic", "crash", GN_PARAM_WHOLE, AT(topic.crash_percent), 0, 95, NULL},
    {"topic", "recover", GN_PARAM_TIME, AT(topic.recover), 0, GN_SECONDS(30), NULL},
    {"topic", "partition", GN_PARAM_TIME, AT(topic.cut_for), 0, GN_HOURS(24), NULL},
    {"topic", "hostile", GN_PARAM_WHOLE, AT(topic.hostile_percent), 0, 60, NULL},
    {"topic", "hostile_kind", GN_PARAM_CHOICE, AT(topic.hostile_kind), 0, 0, member_words},
    {"topic", "within", GN_PARAM_TIME, AT(topic.within), 0, GN_SECONDS(30), NULL},
    {"topic", "reach_mean", GN_PARAM_SHARE, AT(topic.reach_ppm), 0, MILLION, NULL},
    {"topic", "reach_min", GN_PARAM_SHARE, AT(topic.lowest_ppm), 0, MILLION, NULL},
    {"topic", "redundancy", GN_PARAM_SHARE, AT(topic.copies_ppm), 0, MILLION, NULL},

    {"nodes", "options", GN_PARAM_TEXT, AT(workload.options), 0, GN_PLAN_PATH_MAX, NULL},

    {"workload", "program", GN_PARAM_TEXT, AT(workload.program), 0, GN_PLAN_PATH_MAX, NULL},
    {"workload", "arguments", GN_PARAM_TEXT, AT(workload.arguments), 0, GN_PLAN_PATH_MAX, NULL},
    {"workload", "on", GN_PARAM_WHOLE, AT(workload.percent), 0, 100, NULL},
    {"workload", "settle", GN_PARAM_TIME, AT(workload.settle), GN_SECONDS(1), DAYS(1), NULL},
    {"workload", "measure", GN_PARAM_NAME, AT(workload.measure), 1, GN_PLAN_NAME_MAX, NULL},

    {"pass", "lookups_right", GN_PARAM_SHARE, AT(pass.lookups_right), 0, MILLION, NULL},
    {"pass", "lookup_p50", GN_PARAM_TIME, AT(pass.lookup_p50), 0, GN_MINUTES(1), NULL},
    {"pass", "lookup_p95", GN_PARAM_TIME, AT(pass.lookup_p95), 0, GN_MINUTES(1), NULL},
    {"pass", "reads_found", GN_PARAM_SHARE, AT(pass.reads_found), 0, MILLION, NULL},
    {"pass", "read_p95", GN_PARAM_TIME, AT(pass.read_p95), 0, GN_MINUTES(10), NULL},
    {"pass", "puts_ok", GN_PARAM_SHARE, AT(pass.puts_ok), 0, MILLION, NULL},
    {"pass", "put_p95", GN_PARAM_TIME, AT(pass.put_p95), 0, GN_MINUTES(10), NULL},
    {"pass", "values_kept", GN_PARAM_SHARE, AT(pass.values_kept), 0, MILLION, NULL},
    {"pass", "reads_fresh", GN_PARAM_SHARE, AT(pass.reads_fresh), 0, MILLION, NULL},
    {"pass", "traffic", GN_PARAM_COUNT, AT(pass.traffic), 0, 1U << 30U, NULL},
    {"pass", "operations_ok", GN_PARAM_SHARE, AT(pass.operations_ok), 0, MILLION, NULL},
    {"pass", "operation_p95", GN_PARAM_TIME, AT(pass.operation_p95), 0, DAYS(1), NULL},

    {GN_PARAMS_OWN, "place", GN_PARAM_PLACE, AT(own.location), 0, 0, NULL},
    {GN_PARAMS_OWN, "regions.gone_at", GN_PARAM_WHEN, AT(own.gone_at), 0, DAYS(14), NULL},
    {GN_PARAMS_OWN, "regions.gone_for", GN_PARAM_TIME, AT(own.gone_for), 0, DAYS(14), NULL},
    {GN_PARAMS_OWN, "regions.cut_at", GN_PARAM_WHEN, AT(own.cut_at), 0, DAYS(14), NULL},
    {GN_PARAMS_OWN, "regions.cut_for", GN_PARAM_TIME, AT(own.cut_for), 0, DAYS(14), NULL},
    {GN_PARAMS_OWN, "churn.crash", GN_PARAM_AMOUNT, AT(own.crash), 0, 100, NULL},
    {GN_PARAMS_OWN, "churn.crash_at", GN_PARAM_WHEN, AT(own.crash_at), 0, DAYS(14), NULL},
    {GN_PARAMS_OWN, "churn.restart_within", GN_PARAM_TIME, AT(own.restart_over), 0, DAYS(14), NULL},
    {GN_PARAMS_OWN, "churn.restart_at", GN_PARAM_WHEN, AT(own.restart_at), 0, DAYS(14), NULL},
    {GN_PARAMS_OWN, "churn.restart_down", GN_PARAM_TIME, AT(own.restart_down), 0, DAYS(14), NULL},
    {GN_PARAMS_OWN, "nodes.options", GN_PARAM_TEXT, AT(own.options), 0, GN_PLAN_PATH_MAX, NULL},
};
const size_t gn_params_len = sizeof gn_params / sizeof gn_params[0];

void gn_params_begin(struct gn_scenario *s)
{
    *s = (struct gn_scenario){.name = "file",
                              .nodes = 200,
                              .duration = GN_MINUTES(30),
                              .recover = GN_TIME_NEVER,
                              .net = {.jitter_percent = 5,
                                      .queue_bytes = 65536,
                                      .mtu_bytes = 1280,
                                      .nat_timeout_us = 60000000,
                                      .nat_preserve = 1,
                                      .disk_spare = 1},
                              .cut_groups = 2,
                              .warm_up = GN_SCENARIO_AUTO,
                              .gone_at = {.percent = 25},
                              .severed_at = {.percent = 25},
                              .cluster_at = {.percent = 25},
                              .crash_at = {.percent = 25},
                              .restart_at = {.percent = 25},
                              .cut_at = {.percent = 25},
                              .clock_at = {.percent = 25},
                              .full_at = {.percent = 25},
                              .hostile_at = {.percent = 25},
                              GN_SCENARIO_WORK_DEFAULTS};
}

bool gn_params_is_own(const struct gn_param *k)
{
    return strcmp(k->section, GN_PARAMS_OWN) == 0;
}

const char *gn_params_name_in_group(char out[GN_PARAMS_NAME_MAX], const struct gn_param *k)
{
    const bool is_own = gn_params_is_own(k);

    (void)snprintf(out, GN_PARAMS_NAME_MAX, "%s%s%s", is_own ? "" : k->section, is_own ? "" : ".", k->name);
    return out;
}

/* ---- Describing the allowed values ---- */

struct words {
    char text[GN_TEXT_WHY_MAX];
    size_t len;
};

__attribute__((format(printf, 2, 3))) static void append(struct words *w, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int n = vsnprintf(w->text + w->len, sizeof w->text - w->len, format, args);
    va_end(args);
    w->len += n > 0 && (size_t)n < sizeof w->text - w->len ? (size_t)n : 0;
}

static void describe_times(struct words *w, const struct gn_param *k)
{
    char least[GN_UNITS_TEXT_MAX], most[GN_UNITS_TEXT_MAX];

    gn_units_print_duration(least, k->least);
    gn_units_print_duration(most, k->most);
    append(w, "a time like 500ms, 30s, 10m or 2h, from %s to %s", least, most);
}

static void describe_sizes(struct words *w, const struct gn_param *k)
{
    append(w, "a size like 1280 or 64KiB, from %" PRIu64 " to %" PRIu64 " bytes", k->least, k->most);
    if (k->words) {
        append(w, ", or %s", k->words[0]);
    }
}

static void describe_choices(struct words *w, const char *const *words)
{
    for (size_t i = 0; words[i]; i++) {
        append(w, "%s%s", i > 0 ? ", " : "one of ", words[i]);
    }
}

static void describe_names(struct words *w, enum gn_param_shape shape)
{
    append(w, "one of ");
    for (const struct gn_churn_preset *p = gn_churn_presets; shape == GN_PARAM_PRESET && p->name; p++) {
        append(w, "%s%s", p == gn_churn_presets ? "" : ", ", p->name);
    }
    for (const struct gn_scenario *s = gn_scenarios; shape == GN_PARAM_LIKE && s->name[0] != '\0'; s++) {
        append(w, "%s%s", s == gn_scenarios ? "" : ", ", s->name);
    }
    append(w, "%s",
           shape == GN_PARAM_LIKE ? ", or a topic scenario (the setting 'like' must be the first setting)" : "");
}

static void describe_distributions(struct words *w)
{
    struct gn_distribution unused;
    const char *why = "";

    /* Parsing an empty string fails and yields the description of the allowed forms. */
    if (gn_distribution_parse(&unused, &why, "", 0) != GN_OK) {
        append(w, "%s", why);
    }
}

static void describe_places(struct words *w, enum gn_param_shape shape)
{
    if (shape == GN_PARAM_REGION) {
        append(w, "one of the cities in an earlier `places` line");
    } else if (shape == GN_PARAM_PLACE) {
        append(w, "a city that `ghostnet sim cities` lists, or a row of a latency table, like site2");
    } else {
        append(
            w,
            "up to %u cities with percentages, like 'Frankfurt 30%%, Singapore 45%%'. `sim cities` lists the cities. "
            "With a latency table, use site1, site2 and so on for its rows",
            GN_REGIONS_MAX);
    }
}

static void describe_param(struct words *w, const struct gn_param *k)
{
    switch (k->shape) {
    case GN_PARAM_NAME:
        append(w, "a name of letters, digits, spaces, dots, - and _, at most %u bytes long", (unsigned)k->most - 1U);
        break;
    case GN_PARAM_TEXT:
        append(w, "text of at most %u bytes", (unsigned)k->most - 1U);
        break;
    case GN_PARAM_COUNT:
        append(w, "a number from %" PRIu64 " to %" PRIu64, k->least, k->most);
        break;
    case GN_PARAM_WHOLE:
    case GN_PARAM_AMOUNT:
        append(w, "a whole percentage from 0%% to %" PRIu64 "%%%s", k->most,
               k->shape == GN_PARAM_AMOUNT ? ", or a number of nodes" : "");
        break;
    case GN_PARAM_SHARE:
        append(w, "a percentage like 0.1%%, from 0%% to 100%%");
        break;
    case GN_PARAM_BYTES:
        describe_sizes(w, k);
        break;
    case GN_PARAM_RATE:
        append(w, "a rate like 512kbit, 20Mbit or 1Gbit, at most 100Gbit, or 0 for no limit");
        break;
    case GN_PARAM_TIME:
    case GN_PARAM_TIME32:
    case GN_PARAM_SECONDS:
        describe_times(w, k);
        break;
    case GN_PARAM_RECOVER:
    case GN_PARAM_AUTO:
        append(w, k->shape == GN_PARAM_AUTO ? "auto, or " : "never, or ");
        describe_times(w, k);
        break;
    case GN_PARAM_TURNOVER:
        append(w, "a percentage per s, min, h or d, like 20%%/h, that is 0%%/h or gives mean sessions from 1s to 30d");
        break;
    case GN_PARAM_PER_S:
    case GN_PARAM_SHARE_PER_MIN:
        append(w, "a rate from %s", k->shape == GN_PARAM_PER_S ? "0/s to 100/s" : "0%/min to 100%/min");
        break;
    case GN_PARAM_REGIONS:
    case GN_PARAM_REGION:
    case GN_PARAM_PLACE:
        describe_places(w, k->shape);
        break;
    case GN_PARAM_WHEN:
        append(w, "1%% to 95%% of the duration, or ");
        describe_times(w, k);
        break;
    case GN_PARAM_SPAN:
        describe_distributions(w);
        break;
    case GN_PARAM_YES:
    case GN_PARAM_CALM:
        append(w, "yes or no");
        break;
    case GN_PARAM_CHOICE:
        describe_choices(w, k->words);
        break;
    case GN_PARAM_LATENCY:
        describe_choices(w, k->words);
        append(w, ", or the name of a .csv file");
        break;
    case GN_PARAM_PRESET:
    case GN_PARAM_LIKE:
        describe_names(w, k->shape);
        break;
    }
}

void gn_params_allowed(char *out, size_t cap, const struct gn_param *k)
{
    struct words w = {.len = 0};

    w.text[0] = '\0';
    describe_param(&w, k);
    (void)snprintf(out, cap, "%s", w.text);
}
