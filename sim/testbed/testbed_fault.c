/* sim/testbed/testbed_fault.c - partitions, access links, NATs and faulty clocks.
 *
 * The per-node state for each feature is allocated on first use, so an unused feature costs only one comparison.
 */
#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/testbed/latency.h"
#include "sim/testbed/testbed_state.h"

/* ---- Partitions ---- */

unsigned gn_testbed_region_of(const struct gn_testbed_net *net, const struct gn_population *population, uint64_t seed,
                              uint32_t place, uint32_t places)
{
    const uint32_t location = population->locations[gn_population_find(population, place)];

    return location > 0 ? gn_regions_around(net->regions, location - 1U, net->latency == GN_LATENCY_MATRIX)
                        : gn_regions_of(net->regions, seed, place, places);
}

static unsigned group_of(const struct gn_testbed *w, uint32_t place)
{
    return w->groups.regions
               ? gn_testbed_region_of(&w->config.net, &w->config.population, w->config.seed, place, w->config.places)
               : gn_groups_of(&w->groups, gn_draw(w->config.seed, place, GN_DRAW_FAULT, 0));
}

static void update_obstructed(struct gn_testbed *w)
{
    w->obstructed = w->has_lines || w->groups.count > 0 || w->isolated != 0;
}

void gn_testbed_set_groups(struct gn_testbed *w, const struct gn_groups *groups)
{
    w->groups = groups ? *groups : (struct gn_groups){0};
    update_obstructed(w);
}

void gn_testbed_set_isolated(struct gn_testbed *w, uint32_t groups)
{
    w->isolated = groups;
    update_obstructed(w);
}

bool gn_testbed_reaches(const struct gn_testbed *w, uint32_t from, uint32_t to)
{
    if (gn_population_separates(&w->config.population, w->isolated, from, to)) {
        return false;
    }
    return w->groups.count == 0 ||
           !gn_groups_is_shut(&w->groups, group_of(w, from), group_of(w, to), gn_testbed_now(w));
}

/* ---- Access links ---- */

static bool has_link_limits(const struct gn_testbed_net *net)
{
    return net->burst_gap_us > 0 || net->up_kbit > 0 || net->down_kbit > 0 || net->narrow_ppm > 0;
}

void gn_testbed_set_net(struct gn_testbed *w, const struct gn_testbed_net *net)
{
    struct gn_testbed_net was = w->config.net;

    w->config.net = *net;
    w->config.net.latency = was.latency;
    w->config.net.fidelity = was.fidelity;
    w->config.net.is_private = was.is_private;
    memcpy(w->config.net.regions, was.regions, sizeof was.regions);
    w->has_lines = has_link_limits(net);
    for (uint32_t i = 0; i < w->config.population.len; i++) {
        w->has_lines |= has_link_limits(&w->config.population.nets[i]);
    }
    w->disks_fail = net->disk_slow_ppm > 0 || net->disk_error_ppm > 0 || net->disk_forget_ppm > 0;
    update_obstructed(w);
    if (w->has_lines && !w->paths) {
        w->paths = gn_alloc_zeroed(&w->meter.alloc, w->config.places, sizeof *w->paths);
        if (!w->paths) {
            gn_testbed_fail(w->shards[0], GN_E_NO_MEMORY);
            w->has_lines = false;
            update_obstructed(w);
        }
    }
}

void gn_testbed_set_population(struct gn_testbed *w, const struct gn_population *population)
{
    w->config.population = *population;
    gn_testbed_set_net(w, &w->config.net);
}

static bool is_lost_in_burst(struct gn_shard *l, const struct gn_testbed_node *from, struct gn_path *path)
{
    const struct gn_testbed *w = l->testbed;
    uint32_t place = gn_testbed_place(w, from);
    const struct gn_testbed_net *net = gn_testbed_net_of(&w->config, place);
    uint64_t fate = gn_draw(w->random_seed, place, GN_DRAW_LOSS, from->packets - 1U);

    return net->burst_gap_us > 0 && net->burst_us > 0 &&
           gn_path_is_bad(path, w->random_seed, place, net->burst_gap_us, net->burst_us, l->now) &&
           gn_draw_hit(gn_draw_mix(fate + 7U), net->burst_loss_ppm);
}

/* Returns true if a packet exceeds the MTU of this node's link. A modelled stream counts as a 1,200-byte datagram,
 * which is the size that a QUIC handshake needs. */
static bool is_too_large(const struct gn_testbed *w, const struct gn_testbed_node *at, bool datagram, uint32_t bytes)
{
    const struct gn_testbed_net *net = &w->config.net;

    return net->narrow_ppm > 0 && (datagram ? bytes : 1228U) > net->mtu_bytes &&
           gn_path_is_narrow(w->config.seed, gn_testbed_place(w, at), net->narrow_ppm);
}

/* Applies the sender's uplink queue, both nodes' MTUs and burst loss to a packet. Adds the queueing delay to *t.
 * Returns false if the packet is dropped. */
static bool pass_lines(struct gn_shard *l, gn_time_us *t, const struct gn_testbed_node *from,
                       const struct gn_testbed_node *to, bool datagram, uint32_t bytes)
{
    const struct gn_testbed *w = l->testbed;
    const struct gn_testbed_net *net = gn_testbed_net_of(&w->config, gn_testbed_place(w, from));
    struct gn_path *path = &w->paths[gn_testbed_place(w, from)];

    if (net->up_kbit > 0) {
        gn_time_us left = gn_path_queue(&path->up_free, net->up_kbit, net->queue_bytes, bytes, !datagram, l->now);
        if (left == GN_TIME_NEVER) {
            l->totals.overflowed++;
            return false;
        }
        *t += left - l->now;
    }
    if (is_too_large(w, from, datagram, bytes) || is_too_large(w, to, datagram, bytes)) {
        l->totals.narrowed++;
        return false;
    }
    if (datagram && is_lost_in_burst(l, from, path)) {
        l->totals.burst_lost++;
        return false;
    }
    return true;
}

enum gn_testbed_fate gn_testbed_obstruct(struct gn_shard *l, gn_time_us *t, const struct gn_testbed_node *from,
                                         const struct gn_testbed_node *to, const struct gn_packet *p, uint32_t bytes)
{
    const struct gn_testbed *w = l->testbed;

    if (w->has_lines && !pass_lines(l, t, from, to, p->via == GN_VIA_DATAGRAM, bytes)) {
        return GN_TESTBED_LOST;
    }
    if (gn_population_separates(&w->config.population, w->isolated, gn_testbed_place(w, from),
                                gn_testbed_place(w, to))) {
        l->totals.cut++;
        return GN_TESTBED_CUT_OFF;
    }
    if (w->groups.count > 0) {
        unsigned a = group_of(w, gn_testbed_place(w, from)), b = group_of(w, gn_testbed_place(w, to));
        if (gn_groups_is_shut(&w->groups, a, b, l->now)) {
            l->totals.cut++;
            return GN_TESTBED_CUT_OFF;
        }
        *t += gn_groups_delay(&w->groups, a, b, l->now);
    }
    return GN_TESTBED_SENT;
}

gn_time_us gn_testbed_pass_downlink(struct gn_shard *l, const struct gn_testbed_node *to, const struct gn_packet *p,
                                    uint32_t bytes)
{
    const struct gn_testbed *w = l->testbed;
    const struct gn_testbed_net *net = gn_testbed_net_of(&w->config, gn_testbed_place(w, to));

    if (net->down_kbit == 0 || !w->paths) { /* The bandwidth limit was removed while the packet was in flight. */
        return l->now;
    }
    return gn_path_queue(&w->paths[gn_testbed_place(w, to)].down_free, net->down_kbit, net->queue_bytes, bytes,
                         p->via != GN_VIA_DATAGRAM, l->now);
}

/* ---- Address translation ---- */

static struct gn_nat *nat_of(const struct gn_testbed *w, uint32_t place)
{
    return w->nats ? w->nats[place] : NULL;
}

enum gn_nat_kind gn_testbed_nat(const struct gn_testbed *w, uint32_t place)
{
    const struct gn_nat *nat = nat_of(w, place);

    return nat ? gn_nat_kind(nat) : GN_NAT_NONE;
}

static bool is_carrier(const struct gn_testbed *w, uint32_t place)
{
    return gn_testbed_nat(w, place) == GN_NAT_CARRIER;
}

enum gn_err gn_testbed_set_nat(struct gn_testbed *w, uint32_t place, enum gn_nat_kind kind)
{
    GN_CHECK(place < w->config.places && !w->nodes[place].overlay);
    if (!w->nats) {
        w->nats = gn_alloc_zeroed(&w->meter.alloc, w->config.places, sizeof(struct gn_nat *));
        if (!w->nats) {
            return GN_E_NO_MEMORY;
        }
    }
    gn_nat_free(w->nats[place]);
    w->nats[place] = NULL;
    return kind == GN_NAT_NONE
               ? GN_OK
               : gn_nat_new(&w->nats[place], &gn_testbed_shard(w, place)->meter.alloc, kind, w->config.seed, place);
}

uint32_t gn_testbed_address_of(const struct gn_testbed *w, uint32_t place)
{
    return is_carrier(w, place) ? place / GN_NAT_SHARED * GN_NAT_SHARED : place;
}

uint32_t gn_testbed_behind(const struct gn_testbed *w, uint32_t place, uint16_t port)
{
    uint32_t inner = place + (port - GN_NAT_FIRST_PORT) / GN_NAT_BLOCK;

    if (port >= GN_NAT_FIRST_PORT && place % GN_NAT_SHARED == 0 && inner != place && inner < w->config.places &&
        inner < place + GN_NAT_SHARED && is_carrier(w, inner)) {
        return inner;
    }
    return nat_of(w, place) || port == GN_NAT_PORT || port == GN_NAT_DIAL_BACK_PORT ? place : GN_TESTBED_PLACES_MAX;
}

static void rules_of(const struct gn_testbed *w, struct gn_nat_rules *rules, uint32_t place)
{
    const struct gn_testbed_net *net = gn_testbed_net_of(&w->config, place);

    *rules = (struct gn_nat_rules){
        .timeout_us = net->nat_timeout_us, .rebind_us = net->nat_rebind_us, .preserve = net->nat_preserve != 0};
}

bool gn_testbed_translate_out(struct gn_shard *l, const struct gn_testbed_node *from, const struct gn_testbed_node *to,
                              struct gn_packet *p)
{
    const struct gn_testbed *w = l->testbed;
    uint32_t at = gn_testbed_place(w, from), ip = gn_testbed_address_of(w, gn_testbed_place(w, to));
    struct gn_nat *nat = w->nats[at];
    struct gn_nat_rules rules;
    enum gn_err err;

    if (!nat) {
        return true;
    }
    rules_of(w, &rules, at);
    if (ip == gn_testbed_address_of(w, at) && !w->config.net.nat_hairpin) {
        l->totals.nat_refused++;
        return false;
    }
    err = gn_nat_out(nat, &p->from_port, (struct gn_nat_remote){.ip = ip, .port = p->to_port}, &rules, l->now);
    if (err == GN_E_NO_MEMORY) {
        gn_testbed_fail(l, err);
    }
    l->totals.nat_refused += err != GN_OK;
    return err == GN_OK;
}

bool gn_testbed_translate_in(struct gn_shard *l, const struct gn_testbed_node *from, const struct gn_testbed_node *to,
                             const struct gn_packet *p)
{
    const struct gn_testbed *w = l->testbed;
    struct gn_nat *nat = w->nats[gn_testbed_place(w, to)];
    struct gn_nat_remote remote = {.ip = gn_testbed_address_of(w, gn_testbed_place(w, from)), .port = p->from_port};
    struct gn_nat_rules rules;

    rules_of(w, &rules, gn_testbed_place(w, to));
    return !nat || gn_nat_in(nat, remote, p->to_port, &rules, l->now);
}

/* ---- Clocks ---- */

enum gn_err gn_testbed_need_clocks(struct gn_testbed *w)
{
    if (!w->clocks) {
        w->clocks = gn_alloc_zeroed(&w->meter.alloc, w->config.places, sizeof *w->clocks);
        for (uint32_t i = 0; w->clocks && i < w->config.places; i++) {
            gn_clock_init(&w->clocks[i], gn_testbed_now(w));
        }
    }
    return w->clocks ? GN_OK : GN_E_NO_MEMORY;
}

gn_time_us gn_testbed_node_now(const struct gn_shard *l, const struct gn_testbed_node *n)
{
    const struct gn_testbed *w = l->testbed;

    return w->clocks ? gn_clock_at(&w->clocks[gn_testbed_place(w, n)], l->now) : l->now;
}

gn_wall_s gn_testbed_node_wall(const struct gn_shard *l, const struct gn_testbed_node *n)
{
    const struct gn_testbed *w = l->testbed;

    return gn_testbed_wall_at(w->clocks ? gn_clock_wall(&w->clocks[gn_testbed_place(w, n)], l->now) : l->now);
}

bool gn_testbed_is_awake(const struct gn_testbed *w, uint32_t place)
{
    struct gn_shard *l = gn_testbed_shard(w, place);

    return !w->clocks || w->clocks[place].sleep == GN_CLOCK_AWAKE || w->clocks[place].until <= l->now;
}

gn_time_us gn_testbed_when(const struct gn_testbed *w, uint32_t place, gn_time_us span)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    const struct gn_clock *c = w->clocks ? &w->clocks[place] : NULL;

    return c ? gn_clock_when(c, gn_clock_at(c, l->now) + span) : l->now + span;
}

enum gn_err gn_testbed_jump(struct gn_testbed *w, uint32_t place, int64_t by_us)
{
    enum gn_err err = gn_testbed_need_clocks(w);

    if (err == GN_OK) {
        gn_clock_jump(&w->clocks[place], by_us);
    }
    return err;
}

enum gn_err gn_testbed_sleep(struct gn_testbed *w, uint32_t place, enum gn_clock_sleep sleep, gn_time_us span)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_testbed_node *n = &w->nodes[place];
    enum gn_err err = gn_testbed_need_clocks(w);

    GN_CHECK(sleep != GN_CLOCK_AWAKE);
    if (err != GN_OK || !n->overlay || !gn_testbed_is_awake(w, place)) {
        return err;
    }
    gn_clock_sleep(&w->clocks[place], sleep, l->now + span, l->now);
    gn_testbed_queue(l, l->now + span, place, n, (uint32_t)GN_TESTBED_WAKE << GN_TESTBED_REF_BITS);
    gn_testbed_hash_value(l, n, (uint64_t)sleep);
    return l->err;
}

bool gn_testbed_defer_if_asleep(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_event *e)
{
    const struct gn_testbed *w = l->testbed;
    const struct gn_clock *c = &w->clocks[gn_testbed_place(w, n)];
    enum gn_testbed_kind kind = (enum gn_testbed_kind)(e->ref >> GN_TESTBED_REF_BITS);
    struct gn_event later = *e;

    if (c->sleep == GN_CLOCK_AWAKE || c->until <= l->now || kind == GN_TESTBED_ALARM || kind == GN_TESTBED_WAKE) {
        return false;
    }
    if (kind == GN_TESTBED_TIMER) {
        return true; /* Drop the timer, because it is set again when the node wakes. */
    }
    if (c->sleep == GN_CLOCK_SUSPENDED && kind != GN_TESTBED_STORED) {
        l->totals.slept++;
        gn_testbed_drop_packet(l, e->ref & GN_TESTBED_REF_MASK);
        return true;
    }
    later.at = c->until; /* The event waits until the node wakes, as it would in a kernel buffer. */
    gn_testbed_fail(l, gn_wheel_push(&l->wheel, &later));
    return true;
}

/* ---- Teardown ---- */

void gn_testbed_faults_fini(struct gn_testbed *w)
{
    for (uint32_t i = 0; w->nats && i < w->config.places; i++) {
        gn_nat_free(w->nats[i]);
    }
    gn_alloc_free(&w->meter.alloc, w->nats);
    gn_alloc_free(&w->meter.alloc, w->paths);
    gn_alloc_free(&w->meter.alloc, w->clocks);
    gn_alloc_free(&w->meter.alloc, w->full);
}
