/* sim/testbed/testbed.c - creates and frees a testbed, and collects its statistics. */
#include "sim/testbed/testbed.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/testbed/cities.h"
#include "sim/testbed/sealed.h"
#include "sim/testbed/streams.h"
#include "sim/testbed/testbed_state.h"

#define ACCESS_MIN_US 500U
#define ACCESS_SPAN_US 10000U

const char *gn_testbed_fidelity_name(uint32_t fidelity)
{
    static const char *const names[] = {"model", "sealed", "quic", "whole"};

    return fidelity < GN_ARRAY_LEN(names) ? names[fidelity] : "?";
}

const char *gn_testbed_event_name(unsigned kind)
{
    static const char *const names[] = {
        [GN_TESTBED_QUERY] = "query",           [GN_TESTBED_REPLY] = "reply", [GN_TESTBED_STORED] = "stored",
        [GN_TESTBED_TIMER] = "timer",           [GN_TESTBED_ALARM] = "alarm", [GN_TESTBED_QUERY_DOWN] = "query-down",
        [GN_TESTBED_REPLY_DOWN] = "reply-down", [GN_TESTBED_WAKE] = "wake",   [GN_TESTBED_ENTRY] = "entry",
    };

    return kind < GN_ARRAY_LEN(names) && names[kind] ? names[kind] : "?";
}

void gn_testbed_name_region(const struct gn_testbed *w, char out[GN_TESTBED_REGION_MAX], uint32_t place)
{
    const uint32_t *regions = w->config.net.regions;
    unsigned region =
        gn_testbed_region_of(&w->config.net, &w->config.population, w->config.seed, place, w->config.places);
    uint32_t spot = region < GN_REGIONS_MAX ? gn_regions_city(regions[region]) : w->sites[place].spot;

    if (w->latency.kind == GN_LATENCY_PLANE || (region == GN_REGIONS_MAX && gn_regions_is_set(regions[0]))) {
        (void)snprintf(out, GN_TESTBED_REGION_MAX, "other");
    } else if (w->latency.kind == GN_LATENCY_CITIES) {
        (void)snprintf(out, GN_TESTBED_REGION_MAX, "%s", gn_cities_names[spot]);
    } else {
        (void)snprintf(out, GN_TESTBED_REGION_MAX, "site%u", spot + 1U);
    }
}

/* ---- Setup and teardown ---- */

uint16_t gn_testbed_locate(const struct gn_testbed_config *c, uint16_t *access_us, const struct gn_latency *latency,
                           uint32_t place)
{
    uint64_t draw = gn_draw(c->seed, place, GN_DRAW_IDENTITY, 0);
    unsigned region = gn_regions_of(c->net.regions, c->seed, place, c->places);
    const uint32_t location = c->population.locations[gn_population_find(&c->population, place)];

    *access_us = (uint16_t)(ACCESS_MIN_US + gn_draw_below(gn_draw_mix(draw), ACCESS_SPAN_US));
    if (location > 0 && (latency->kind == GN_LATENCY_CITIES || latency->kind == GN_LATENCY_MATRIX)) {
        return (uint16_t)((location - 1U) % latency->spots);
    }
    if (region < GN_REGIONS_MAX && latency->kind == GN_LATENCY_MATRIX) { /* The region is a row of the table. */
        return (uint16_t)(gn_regions_city(c->net.regions[region]) % latency->spots);
    }
    return (uint16_t)(region < GN_REGIONS_MAX && latency->kind == GN_LATENCY_CITIES
                          ? gn_regions_spot(c->net.regions, region, draw)
                          : gn_latency_spot(latency, draw, place));
}

static void init_place(struct gn_testbed *w, uint32_t place)
{
    struct gn_testbed_node *n = &w->nodes[place];
    uint64_t draw = gn_draw(w->config.seed, place, GN_DRAW_IDENTITY, 0);

    w->sites[place].spot = gn_testbed_locate(&w->config, &w->sites[place].access_us, &w->latency, place);
    n->timer_at = GN_TIME_NEVER;
    n->hash = gn_draw_mix(draw + 1U);
    gn_testbed_shard(w, place)->sum += n->hash;
}

static enum gn_err allocate_testbed(struct gn_testbed *w)
{
    const struct gn_testbed_config *config = &w->config;
    const struct gn_alloc *alloc = &w->meter.alloc;
    enum gn_err err = gn_testbed_shards_new(w);

    if (err != GN_OK) {
        return err;
    }
    w->nodes = gn_alloc_zeroed(alloc, config->places, sizeof *w->nodes);
    w->sites = gn_alloc_zeroed(alloc, config->places, sizeof *w->sites);
    if (!w->nodes || !w->sites) {
        return GN_E_NO_MEMORY;
    }
    gn_testbed_set_net(w, &config->net);
    if (config->net.fidelity != GN_TESTBED_MODEL) {
        gn_testbed_fail(w->shards[0], gn_sealed_new(&w->sealed, w->shards[0]));
    }
    if (config->net.fidelity == GN_TESTBED_QUIC) {
        gn_testbed_fail(w->shards[0], gn_streams_new(&w->streams, w->shards[0]));
    }
    err = gn_latency_init(&w->latency, alloc, (enum gn_latency_kind)config->net.latency, config->matrix, config->seed,
                          config->places);
    return err == GN_OK ? w->shards[0]->err : err;
}

enum gn_err gn_testbed_new(struct gn_testbed **out, const struct gn_testbed_config *config,
                           const struct gn_testbed_hooks *hooks)
{
    struct gn_testbed *w = gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *w);

    *out = NULL;
    if (!w) {
        return GN_E_NO_MEMORY;
    }
    GN_CHECK(config->places > 0 && config->places <= GN_TESTBED_PLACES_MAX);
    w->config = *config;
    w->hooks = *hooks;
    w->deliver = gn_testbed_step;
    gn_meter_init(&w->meter, 0);
    w->meter.whole = config->meter;
    gn_event_heap_init(&w->alarms, &w->meter.alloc);
    w->second = gn_testbed_start_time(w) / GN_SECONDS(1);
    w->random_seed = config->seed;
    w->key = gn_draw(config->seed, 0, GN_DRAW_IDENTITY, UINT64_MAX);
    if (allocate_testbed(w) != GN_OK) {
        gn_testbed_free(w);
        return GN_E_NO_MEMORY;
    }
    for (uint32_t i = 0; i < config->places; i++) {
        init_place(w, i);
    }
    *out = w;
    return GN_OK;
}

void gn_testbed_free(struct gn_testbed *w)
{
    if (!w) {
        return;
    }
    for (uint32_t i = 0; w->nodes && i < w->config.places; i++) {
        gn_overlay_free(w->nodes[i].overlay);
        gn_disk_fini(&w->nodes[i].disk, &gn_testbed_shard(w, i)->meter.alloc);
    }
    gn_testbed_faults_fini(w);
    gn_testbed_shards_free(w);
    gn_event_heap_fini(&w->alarms);
    gn_latency_fini(&w->latency);
    gn_alloc_free(&w->meter.alloc, w->nodes);
    gn_alloc_free(&w->meter.alloc, w->sites);
    GN_CHECK(w->meter.bytes == 0); /* No memory may leak, even after an error. */
    gn_alloc_free(gn_alloc_default(), w);
}

/* ---- Statistics ---- */

gn_wall_s gn_testbed_wall_of(const struct gn_testbed *w, uint32_t place)
{
    struct gn_shard *l = gn_testbed_shard(w, place);

    return gn_testbed_node_wall(l, &w->nodes[place]);
}

uint64_t gn_testbed_hash(const struct gn_testbed *w)
{
    return gn_draw_mix(w->fold ^ gn_testbed_sum(w));
}

/* The totals must consist only of 64-bit counters, because add_totals sums them as an array. */
static_assert(sizeof(struct gn_testbed_totals) % sizeof(uint64_t) == 0, "every counter must be a 64-bit number");

static void add_totals(struct gn_testbed_totals *out, const struct gn_testbed_totals *more)
{
    uint64_t *sums = (uint64_t *)(void *)out;
    const uint64_t *terms = (const uint64_t *)(const void *)more;

    for (size_t i = 0; i < sizeof *out / sizeof *sums; i++) {
        sums[i] += terms[i];
    }
}

void gn_testbed_totals(const struct gn_testbed *w, struct gn_testbed_totals *out)
{
    *out = (struct gn_testbed_totals){.events = w->alarmed};
    for (unsigned i = 0; i < w->shards_len; i++) {
        add_totals(out, &w->shards[i]->totals);
    }
    for (uint32_t i = 0; i < w->config.places; i++) {
        out->up_us += w->nodes[i].overlay ? gn_testbed_now(w) - w->nodes[i].since : 0;
    }
    if (w->sealed) {
        gn_sealed_totals(w, out);
    }
}

uint64_t gn_testbed_density_alarms(const struct gn_testbed *w)
{
    uint64_t alarms = 0;

    for (unsigned i = 0; i < w->shards_len; i++) {
        alarms += w->shards[i]->counters.density_alarms;
    }
    return alarms;
}

uint64_t gn_testbed_group_bytes(const struct gn_testbed *w, uint32_t group)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < w->shards_len; i++) {
        bytes += w->shards[i]->group_bytes[group];
    }
    return bytes;
}

uint64_t gn_testbed_forged(const struct gn_testbed *w)
{
    /* Forged datagrams are counted only with real encryption, which always runs as a single shard. */
    return w->shards[0]->totals.forged;
}
