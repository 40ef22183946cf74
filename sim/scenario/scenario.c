/* sim/scenario/scenario.c - the built-in scenarios. */
#include "sim/scenario/scenario.h"

#include <stddef.h>
#include <string.h>

#include "sim/testbed/latency.h"

/* Default settings. They must match gn_params_begin in sim/scenario/params.c. */
#define USUAL USUAL_BUT_CUT, .cut_at = {.percent = 25}
#define USUAL_BUT_CUT \
    .warm_up = GN_SCENARIO_AUTO, .gone_at = {.percent = 25}, .severed_at = {.percent = 25}, \
    .cluster_at = {.percent = 25}, .crash_at = {.percent = 25}, .restart_at = {.percent = 25}, .cut_groups = 2, \
    .clock_at = {.percent = 25}, .full_at = {.percent = 25}, .hostile_at = {.percent = 25}, GN_SCENARIO_WORK_DEFAULTS
#define USUAL_NET .mtu_bytes = 1280, .nat_timeout_us = 60000000, .nat_preserve = 1, .disk_spare = 1
#define USUAL_QUEUE .queue_bytes = 65536
#define BAD_NET .loss_ppm = 10000, .duplicate_ppm = 1000, .reorder_ppm = 10000, .corrupt_ppm = 100, .jitter_percent = 10

const struct gn_scenario gn_scenarios[] = {
    {.name = "lookup",
     .line = "a network without faults. Every lookup must find the closest node and learn of all 16 closest nodes",
     USUAL,
     .nodes = 1000,
     .duration = GN_HOURS(1),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .lookup_every = GN_SECONDS(360),
     .calm = true},
    {.name = "churn",
     .line = "nodes stay for an hour on average and return after half an hour, with 1% packet loss",
     USUAL,
     .nodes = 1000,
     .duration = GN_HOURS(1),
     .net = {USUAL_NET, USUAL_QUEUE, BAD_NET},
     .lookup_every = GN_SECONDS(360),
     .churn = {.session = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_HOURS(1)},
               .offline = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_MINUTES(30)}},
     .recover = GN_TIME_NEVER},
    {.name = "bamboo",
     .line = "half of the nodes are replaced by new nodes every 1.4 minutes (Rhea 2004)",
     USUAL,
     .nodes = 1000,
     .duration = GN_MINUTES(20),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .lookup_every = GN_SECONDS(60),
     /* A median of 84 s corresponds to this mean (median = mean * ln 2). */
     .churn = {.session = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_MS(121184)},
               .offline = {GN_DISTRIBUTION_FIXED, 0, 0},
               .fresh_percent = 100},
     .recover = GN_TIME_NEVER},
    {.name = "turnover",
     .line = "85% of the nodes are replaced every ten minutes (OpenDHT issue 371): no acknowledged value may be lost",
     USUAL,
     .nodes = 500,
     .duration = GN_MINUTES(40),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .put_every = GN_MINUTES(10),
     .get_every = GN_MINUTES(4),
     .churn = {.session = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_MS(316271)},
               .offline = {GN_DISTRIBUTION_FIXED, 0, 0},
               .fresh_percent = 100},
     .recover = GN_TIME_NEVER},
    {.name = "kv",
     .line = "nodes store and read values while 30% of them crash, with 1% packet loss: no value may be lost",
     USUAL,
     .nodes = 500,
     .duration = GN_MINUTES(20),
     .net = {USUAL_NET, USUAL_QUEUE, BAD_NET},
     .put_every = GN_MINUTES(10),
     .get_every = GN_MINUTES(2),
     .crash = {.percent = 30},
     .recover = GN_TIME_NEVER},
    {.name = "crash",
     .line = "half of the nodes crash simultaneously; ten minutes later every lookup must be correct again",
     USUAL,
     .nodes = 1000,
     .duration = GN_MINUTES(40),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .lookup_every = GN_SECONDS(120),
     .crash = {.percent = 50},
     .recover = GN_MINUTES(10)},
    {.name = "partition",
     .line = "the network is split in two for five minutes; ten minutes later every lookup must be correct again",
     USUAL,
     .nodes = 1000,
     .duration = GN_MINUTES(40),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .lookup_every = GN_SECONDS(120),
     .cut_for = GN_MINUTES(5),
     .recover = GN_MINUTES(10)},
    {.name = "long-partition",
     .line =
         "a random partition (full, one-way or slow) lasts one minute to six hours; the network must then reconnect",
     USUAL_BUT_CUT,
     .nodes = 100,
     .duration = GN_HOURS(8),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .lookup_every = GN_MINUTES(10),
     .cut_at = {.percent = 5},
     .cut_for = GN_HOURS(6),
     .cut_varies = 1,
     .recover = GN_MINUTES(10)},
    {.name = "flash-crowd",
     .line = "the network grows to five times its size within a minute",
     USUAL,
     .nodes = 1000,
     .duration = GN_MINUTES(40),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .lookup_every = GN_SECONDS(120),
     .cluster_percent = 80,
     .cluster_over = GN_MINUTES(1),
     .recover = GN_MINUTES(10)},
    {.name = "nat",
     .line =
         "half of the nodes are behind various NATs: they must be able to use the DHT, but stay out of routing tables",
     USUAL,
     .nodes = 500,
     .duration = GN_HOURS(1),
     .net = {USUAL_NET, USUAL_QUEUE, .loss_ppm = 1000, .jitter_percent = 5},
     .lookup_every = GN_MINUTES(4),
     .put_every = GN_MINUTES(20),
     .get_every = GN_MINUTES(10),
     .nat_percent = {[GN_NAT_FULL_CONE] = 5,
                     [GN_NAT_ADDRESS] = 5,
                     [GN_NAT_PORT_BOTH] = 22,
                     [GN_NAT_SYMMETRIC] = 8,
                     [GN_NAT_CARRIER] = 10,
                     [GN_NAT_BLOCKED] = 2,
                     [GN_NAT_OPEN] = 10},
     .recover = GN_TIME_NEVER},
    {.name = "home-swarm",
     .line = "90% of the nodes are behind home NATs, as in public networks, and the other 10% serve their requests",
     USUAL,
     .nodes = 1000,
     .duration = GN_MINUTES(40),
     .net = {USUAL_NET, USUAL_QUEUE, .loss_ppm = 1000, .jitter_percent = 5},
     .lookup_every = GN_MINUTES(4),
     .put_every = GN_MINUTES(20),
     .get_every = GN_MINUTES(10),
     .nat_percent = {[GN_NAT_FULL_CONE] = 8,
                     [GN_NAT_ADDRESS] = 6,
                     [GN_NAT_PORT_BOTH] = 55,
                     [GN_NAT_SYMMETRIC] = 8,
                     [GN_NAT_CARRIER] = 14},
     .recover = GN_TIME_NEVER},
    {.name = "restart",
     .line = "a rolling restart of all nodes within half an hour; each node is down for 20 s",
     USUAL,
     .nodes = 500,
     .duration = GN_HOURS(1),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .lookup_every = GN_MINUTES(2),
     .put_every = GN_MINUTES(20),
     .get_every = GN_MINUTES(10),
     .churn = {.graceful_percent = 80},
     .restart_over = GN_MINUTES(30),
     .restart_down = GN_SECONDS(20),
     .recover = GN_TIME_NEVER},
    {.name = "clocks",
     .line = "clocks drift and jump by hours, processes freeze and laptops suspend: no value may be lost",
     USUAL,
     .nodes = 300,
     .duration = GN_HOURS(1),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5},
     .lookup_every = GN_MINUTES(4),
     .put_every = GN_MINUTES(20),
     .get_every = GN_MINUTES(10),
     .clock_percent = 30,
     .drift_ppm = 200,
     .jump = GN_HOURS(3),
     .freeze_every = GN_HOURS(1),
     .freeze_for = GN_SECONDS(20),
     .suspend_every = GN_HOURS(2),
     .suspend_for = GN_MINUTES(10),
     .recover = GN_TIME_NEVER},
    {.name = "disks",
     .line =
         "disks are slow, fill up, fail, and lose or corrupt data, but never a value's last copy. No value may be lost",
     USUAL,
     .nodes = 300,
     .duration = GN_HOURS(1),
     .net = {USUAL_NET, USUAL_QUEUE, .jitter_percent = 5, .disk_slow_ppm = 50000, .disk_slow_us = 400000,
             .disk_error_ppm = 10000, .disk_forget_ppm = 1000000, .disk_torn_ppm = 300000},
     .put_every = GN_MINUTES(10),
     .get_every = GN_MINUTES(4),
     .churn = {.session = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_HOURS(1)},
               .offline = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_MINUTES(5)}},
     .full_percent = 20,
     .full_for = GN_MINUTES(10),
     .rot_every = GN_MINUTES(20),
     .recover = GN_TIME_NEVER},
    {.name = "home",
     .line = "home connections with bursts of loss, 20 Mbit/s down, 1 Mbit/s up and small queues",
     USUAL,
     .nodes = 300,
     .duration = GN_MINUTES(30),
     .net = {.jitter_percent = 15,
             .burst_gap_us = 60000000,
             .burst_us = 2000000,
             .burst_loss_ppm = 500000,
             .up_kbit = 1000,
             .down_kbit = 20000,
             .queue_bytes = 32768,
             .mtu_bytes = 1280,
             .nat_timeout_us = 60000000,
             .nat_preserve = 1,
             .disk_spare = 1},
     .lookup_every = GN_MINUTES(2),
     .put_every = GN_MINUTES(10),
     .get_every = GN_MINUTES(4),
     .recover = GN_TIME_NEVER},
    {.name = "sybil",
     .line = "twenty hostile nodes choose ids close to each of eight values, accept all writes and discard them",
     USUAL,
     .nodes = 500,
     .duration = GN_HOURS(1),
     .net = {USUAL_NET, USUAL_QUEUE, .loss_ppm = 5000, .jitter_percent = 5},
     .lookup_every = GN_MINUTES(5),
     .put_every = GN_MINUTES(30),
     .get_every = GN_MINUTES(4),
     .hostile_kind = GN_ADVERSARY_DROPPER,
     .sybils = 20,
     .sybil_keys = 8,
     .recover = GN_TIME_NEVER},
    {.name = "eclipse",
     .line = "each of four values has forty hostile nodes with ids close to its key, which return only each other as "
             "contacts. No value may be lost",
     USUAL,
     .nodes = 500,
     .duration = GN_HOURS(1),
     .net = {USUAL_NET, USUAL_QUEUE, .loss_ppm = 5000, .jitter_percent = 5},
     .lookup_every = GN_MINUTES(5),
     .put_every = GN_MINUTES(30),
     .get_every = GN_MINUTES(4),
     .hostile_kind = GN_ADVERSARY_ECLIPSE,
     .sybils = 40,
     .sybil_keys = 4,
     .recover = GN_TIME_NEVER},
    {.name = "poison",
     .line =
         "20% of the nodes are hostile: they return fake contacts, answer reads with 'not found' and discard writes",
     USUAL,
     .nodes = 500,
     .duration = GN_MINUTES(30),
     .net = {USUAL_NET, USUAL_QUEUE, .loss_ppm = 5000, .jitter_percent = 5},
     .lookup_every = GN_MINUTES(5),
     .put_every = GN_MINUTES(30),
     .get_every = GN_MINUTES(4),
     .hostile_kind = GN_ADVERSARY_POISON,
     .hostile_percent = 20,
     .recover = GN_TIME_NEVER},
    {.name = "week",
     .line = "a week in a public network: half of the new nodes leave within two hours, some nodes always stay, and "
             "activity varies by hour",
     USUAL,
     .nodes = 200,
     .duration = GN_HOURS(24 * 7),
     .net = {USUAL_NET, USUAL_QUEUE, .loss_ppm = 3000, .reorder_ppm = 3000, .jitter_percent = 10},
     .lookup_every = GN_HOURS(2),
     .put_every = GN_HOURS(24),
     .get_every = GN_HOURS(6),
     .churn = {.session = {GN_DISTRIBUTION_WEIBULL, 795, GN_SECONDS(11417)},
               .offline = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_HOURS(1)},
               .core_percent = 55,
               .graceful_percent = 30,
               .fresh_percent = 50,
               .day_percent = 60},
     .recover = GN_TIME_NEVER},
    {.name = ""},
};

const char gn_scenario_team[] = "[scenario]\n"
                                "name = team\n"
                                "line = whole nodes: laptops that come and go share a space and a file through a few "
                                "servers, of which one is lost\n"
                                "nodes = 50\n"
                                "duration = 10m\n"
                                "[network]\n"
                                "fidelity = whole\n"
                                "[regions]\n"
                                "places = Frankfurt 100%\n"
                                "[churn]\n"
                                "warm_up = 1m\n"
                                "[nodes]\n"
                                "options = node.network-key=yes\n"
                                "[workload]\n"
                                "program = team\n"
                                "settle = 1s\n"
                                "measure = delivery\n"
                                "[pass]\n"
                                "operations_ok = 99%\n"
                                "operation_p95 = 2s\n"
                                "[group servers]\n"
                                "nodes = 3\n"
                                "place = Frankfurt\n"
                                "network.up = 100Mbit\n"
                                "nodes.options = nat.relay=on nat.relay-rate=5MB\n"
                                "churn.crash = 1\n"
                                "churn.crash_at = 25%\n"
                                "[group laptops]\n"
                                "nodes = rest\n"
                                "nat.port_restricted = 70%\n"
                                "nat.symmetric = 30%\n"
                                "network.up = 10Mbit\n"
                                "network.down = 50Mbit\n"
                                "network.loss = 0.5%\n"
                                "churn.session = exponential mean 30m\n"
                                "churn.offline = exponential mean 10m\n"
                                "churn.graceful = 50%\n";

const struct gn_scenario *gn_scenario_find(const char *name)
{
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        if (strcmp(s->name, name) == 0) {
            return s;
        }
    }
    return NULL;
}

struct gn_gtrial_scenario gn_scenario_topic(const struct gn_scenario *s)
{
    struct gn_gtrial_scenario topic = s->topic;

    topic.name = s->name;
    topic.line = s->line;
    topic.nodes = s->nodes;
    topic.duration = s->duration;
    topic.link =
        (struct gn_gnet_link){.loss_ppm = s->net.loss_ppm, .up_kbit = s->net.up_kbit, .down_kbit = s->net.down_kbit};
    return topic;
}

gn_time_us gn_scenario_when(const struct gn_scenario_time *t, gn_time_us duration)
{
    return gn_time_min(t->percent > 0 ? duration / 100U * t->percent : t->at, duration);
}

gn_time_us gn_scenario_longest_cut(const struct gn_scenario *s, gn_time_us duration)
{
    if (s->net.fidelity == GN_TESTBED_WHOLE && !s->cut_varies) {
        return s->cut_for; /* A program recovers after the measurement. */
    }
    return gn_time_min(s->cut_for, s->cut_varies ? duration / 4U * 3U : duration / 4U);
}
