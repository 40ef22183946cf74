/* sim/world/scenario/links.c - applies the models of sim/testbed to the packets of whole nodes. */
#include "sim/world/scenario/links.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/run/action.h"
#include "sim/testbed/path.h"
#include "sim/world/scenario/results.h"
#include "sim/world/system/memory.h"
#include "sim/world/system/network.h"

#define SIDE_MAX 32U
#define HEADER_BYTES 28U
#define REORDER_MAX_US 50000U
#define JITTER_PERIOD GN_MS(131)

static struct {
    struct gn_testbed_config config;
    struct gn_latency latency;
    struct gn_groups groups;
    uint32_t isolated; /* One bit for each group of the population that is cut off. */
    uint64_t bytes;
    struct link {
        struct gn_path path;
        uint16_t spot, access_us;
        unsigned group;
        uint64_t draws;
        struct event reconnection; /* Scheduled while the site is isolated. */
    } sites[SITES_MAX];
} links;

static const struct gn_testbed_net *net_of(unsigned site)
{
    return gn_testbed_net_of(&links.config, site);
}

static uint64_t draw(unsigned site)
{
    return gn_draw(links.config.seed, site, GN_DRAW_LOSS, links.sites[site].draws++);
}

static bool happens(unsigned site, uint32_t ppm)
{
    return ppm > 0 && gn_draw_hit(draw(site), ppm);
}

/* The jitter changes gradually, so that packets stay in order as they do in the queues of real routers. */
static gn_time_us delay_between(unsigned from, unsigned to, gn_time_us at)
{
    const struct link *a = &links.sites[from], *b = &links.sites[to];
    const gn_time_us mean = gn_latency_one_way(&links.latency, a->spot, b->spot) + a->access_us + b->access_us;
    const uint64_t span = mean * links.config.net.jitter_percent / 100, part = at % JITTER_PERIOD;
    uint64_t ends[2];
    for (unsigned i = 0; i < 2; i++)
        ends[i] = gn_draw_below(gn_draw(links.config.seed, from, GN_DRAW_LATENCY, at / JITTER_PERIOD + i),
                                (uint32_t)(2 * span + 1));
    return mean - span + (ends[0] * (JITTER_PERIOD - part) + ends[1] * part) / JITTER_PERIOD +
           gn_groups_delay(&links.groups, a->group, b->group, scheduler_now());
}

/* Returns the time at which the packet has crossed a site's access link, or GN_TIME_NEVER if the link drops it. */
static gn_time_us cross_link(unsigned site, gn_time_us *queue, uint32_t kbit, const struct packet *p)
{
    const struct gn_testbed_net *net = &links.config.net;
    const uint32_t bytes = (uint32_t)p->len + HEADER_BYTES;
    if (bytes > net->mtu_bytes && gn_path_is_narrow(links.config.seed, site, net->narrow_ppm)) {
        results_report()->narrowed++;
        return GN_TIME_NEVER;
    }
    const gn_time_us at = kbit > 0
                              ? gn_path_queue(queue, kbit, net_of(site)->queue_bytes, bytes, false, scheduler_now())
                              : scheduler_now();
    results_report()->overflowed += at == GN_TIME_NEVER;
    return at;
}

static void on_downlink(struct event *e)
{
    struct packet *p = GN_CONTAINER_OF(e, struct packet, arrival);
    network_arrive(p, cross_link(p->site, &links.sites[p->site].path.down_free, net_of(p->site)->down_kbit, p));
}

static bool is_isolated(unsigned site)
{
    return links.sites[site].reconnection.sequence != 0;
}

static bool is_lost(unsigned from, unsigned to)
{
    const struct gn_testbed_net *net = net_of(from);
    struct link *l = &links.sites[from];
    if (is_isolated(from) || is_isolated(to) ||
        gn_population_separates(&links.config.population, links.isolated, from, to) ||
        gn_groups_is_shut(&links.groups, l->group, links.sites[to].group, scheduler_now()))
        results_report()->cut++;
    else if (net->burst_gap_us > 0 && net->burst_us > 0 &&
             gn_path_is_bad(&l->path, links.config.seed, from, net->burst_gap_us, net->burst_us, scheduler_now()) &&
             happens(from, net->burst_loss_ppm))
        results_report()->burst_lost++;
    else if (happens(from, gn_testbed_loss_ppm(&links.config, from, to)))
        results_report()->lost++;
    else
        return false;
    return true;
}

static void carry(unsigned from, struct packet *p)
{
    const struct gn_testbed_net *net = &links.config.net;
    gn_time_us at = cross_link(from, &links.sites[from].path.up_free, net_of(from)->up_kbit, p);
    links.bytes += p->len + HEADER_BYTES;
    results_add_bytes(from, p->len + HEADER_BYTES);
    results_report()->sent++;
    if (at == GN_TIME_NEVER || p->site >= links.config.places || is_lost(from, p->site)) {
        free(p);
        return;
    }
    at += machine_stall_time(machine_current()); /* The sender may have waited for its disk in this step. */
    at += delay_between(from, p->site, at);
    at += happens(from, net->reorder_ppm) ? gn_draw_below(draw(from), REORDER_MAX_US) : 0;
    p->arrival.run = on_downlink;
    if (p->len > 0 && happens(from, net->corrupt_ppm)) {
        const uint32_t bit = gn_draw_below(draw(from), (uint32_t)p->len * 8);
        p->data[bit / 8] ^= (uint8_t)(1U << bit % 8);
        results_report()->corrupted++;
    }
    if (happens(from, net->duplicate_ppm)) {
        struct packet *copy = gn_alloc_resize(&lasting_alloc, NULL, sizeof *p + p->len);
        GN_CHECK(copy);
        memcpy(copy, p, sizeof *p + p->len);
        scheduler_add(&copy->arrival, at + gn_draw_below(draw(from), REORDER_MAX_US));
        results_report()->duplicated++;
    }
    scheduler_add(&p->arrival, at);
}

void links_init(const struct gn_plan_head *head, const struct gn_latency_matrix *matrix)
{
    links.config = (struct gn_testbed_config){
        .seed = head->seed, .places = head->nodes, .net = head->net, .population = head->population};
    GN_CHECK(gn_latency_init(&links.latency, gn_alloc_default(), head->net.latency, matrix, head->seed, head->nodes) ==
             GN_OK);
    for (unsigned i = 0; i < head->nodes; i++) {
        links.sites[i].spot = gn_testbed_locate(&links.config, &links.sites[i].access_us, &links.latency, i);
        network_uplink(i)->nat_timeout_s = net_of(i)->nat_timeout_us / 1000000U;
        network_uplink(i)->nat_rebind_us = net_of(i)->nat_rebind_us;
        network_uplink(i)->nat_changes_ports = !net_of(i)->nat_preserve;
    }
    network_set_carrier(carry);
}

/* Names a group's side of the partition, as in "A" or "B, one-way". Returns false for a region that is not affected. */
static bool name_side(char out[SIDE_MAX], const struct gn_plan_entry *e, unsigned group)
{
    const bool is_regional = e->act == GN_ACTION_SEVER, has_kind = e->act == GN_ACTION_SPLIT;
    const int side = is_regional ? group + 1 != e->args[0] : (int)group;
    snprintf(out, SIDE_MAX, "%c%s%s", 'A' + side, has_kind ? ", " : "",
             has_kind ? gn_actions[e->act].words[e->word] : "");
    return !is_regional || links.groups.shut[group] != 0;
}

void links_partition(const struct gn_plan_entry *e)
{
    const struct gn_testbed_config *c = &links.config;
    char side[SIDE_MAX];
    if (links.groups.count > 0)
        results_add_event(GN_WHOLE_STATE, GN_WHOLE_NO_NODE, "heal", "");
    links.groups = gn_action_groups(e, scheduler_now());
    for (unsigned i = 0; i < c->places; i++) {
        links.sites[i].group = links.groups.regions
                                   ? gn_testbed_region_of(&c->net, &c->population, c->seed, i, c->places)
                                   : gn_groups_of(&links.groups, gn_draw_rank(gn_draw_mix(c->seed), i, c->places));
        if (links.groups.count > 0 && name_side(side, e, links.sites[i].group))
            results_add_event(GN_WHOLE_STATE, i, "partition", side);
    }
}

void links_isolate_group(uint32_t group, bool begins)
{
    const struct gn_population *p = &links.config.population;
    if (group >= p->len || begins == ((links.isolated >> group & 1U) != 0))
        return;
    links.isolated ^= 1U << group;
    for (unsigned i = 0; i < gn_population_size(p, group, links.config.places); i++)
        results_add_event(GN_WHOLE_STATE, p->first[group] + i, begins ? "isolate" : "reconnect", "");
}

bool links_are_good(unsigned site)
{
    return gn_testbed_net_is_good(net_of(site)) && !gn_population_is_in(&links.config.population, links.isolated, site);
}

static void on_reconnection(struct event *e)
{
    const struct link *l = GN_CONTAINER_OF(e, struct link, reconnection);
    results_add_event(GN_WHOLE_STATE, (unsigned)(l - links.sites), "reconnect", "");
}

void links_isolate(unsigned site, gn_time_us until)
{
    struct event *e = &links.sites[site].reconnection;
    results_add_event(GN_WHOLE_STATE, site, "isolate", "");
    until = gn_time_max(until, e->at); /* A second call does not shorten the isolation. */
    scheduler_cancel(e);
    e->run = on_reconnection;
    scheduler_add(e, until);
}

bool links_are_partitioned(void)
{
    return links.groups.count > 0 || links.isolated != 0;
}

uint64_t links_bytes(void)
{
    return links.bytes;
}
