/* sim/testbed/testbed_node.c - starts and stops simulated nodes, and passes commands to them. */
#include <string.h>

#include "base/check.h"
#include "base/slice.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/msg/record.h"
#include "overlay/overlay.h"
#include "sim/engine/draw.h"
#include "sim/testbed/sealed.h"
#include "sim/testbed/streams.h"
#include "sim/testbed/testbed_state.h"

static void draw_bytes(const struct gn_testbed *w, uint8_t *out, size_t len, uint32_t place, uint64_t counter)
{
    for (size_t i = 0; i < len; i++) {
        out[i] = (uint8_t)(gn_draw(w->config.seed, place, GN_DRAW_IDENTITY, counter + i / 8U) >> (8U * (i % 8U)));
    }
}

/* Gives a simulated node a new identity and an empty disk, as if a different machine had taken over the address. */
static enum gn_err new_identity(struct gn_shard *l, struct gn_testbed_node *n)
{
    struct gn_testbed *w = l->testbed;
    struct gn_contact c = {.addr = gn_testbed_addr(w, gn_testbed_address_of(w, gn_testbed_place(w, n)))};
    gn_book_handle handle;
    uint64_t counter = 16U * (1U + (uint64_t)n->identity);
    enum gn_err err;

    draw_bytes(w, c.id.b, sizeof c.id.b, gn_testbed_place(w, n), counter);
    if (w->sealed) {
        uint8_t seed[32];
        memcpy(seed, c.id.b, sizeof seed);
        gn_sealed_identity(l, n, &c.id, seed);
    } else {
        draw_bytes(w, c.epk, sizeof c.epk, gn_testbed_place(w, n), counter + 8U);
    }
    err = gn_book_take(&l->book, &handle, &c);
    if (err != GN_OK) {
        return err;
    }
    gn_book_drop(&l->book, n->contact);
    gn_disk_fini(&n->disk, &l->meter.alloc);
    n->contact = handle;
    n->id_head = gn_load_u64(c.id.b);
    n->identity++;
    return GN_OK;
}

static void seed_node(const struct gn_testbed *w, struct gn_testbed_node *n)
{
    gn_rng_init_test(&n->rng, gn_draw(w->random_seed, gn_testbed_place(w, n), GN_DRAW_PROTOCOL, 0), n->life);
}

void gn_testbed_reseed(struct gn_testbed *w, uint64_t number)
{
    w->random_seed = gn_draw(w->random_seed, 0, GN_DRAW_PROTOCOL, gn_draw_mix(number) + 1U);
    for (uint32_t place = 0; place < w->config.places; place++) {
        seed_node(w, &w->nodes[place]);
    }
}

static void prepare_node(struct gn_shard *l, struct gn_testbed_node *n)
{
    struct gn_testbed *w = l->testbed;

    n->signer = (struct gn_null_signer){.key = w->key, .id = &gn_book_get(&l->book, n->contact)->id};
    seed_node(w, n);
    n->timer_at = GN_TIME_NEVER;
    n->since = l->now;
}

/* Returns the private address that a node behind a NAT sees on its own interface. */
static struct gn_addr home_addr(void)
{
    return (struct gn_addr){.family = GN_ADDR_V4, .port = GN_NAT_PORT, .ip = {192, 168, 1, 2}};
}

enum gn_err gn_testbed_update_self(struct gn_shard *l, struct gn_testbed_node *n)
{
    struct gn_testbed *w = l->testbed;
    const struct gn_nat *nat = w->nats ? w->nats[gn_testbed_place(w, n)] : NULL;
    struct gn_input in = {.type = GN_IN_SELF};
    struct gn_addr own = gn_book_get(&l->book, n->contact)->addr;

    in.u.self.contact = *gn_book_get(&l->book, n->contact);
    if (nat && gn_nat_kind(nat) != GN_NAT_OPEN) {
        struct gn_addr observed = gn_overlay_observed(n->overlay);
        in.u.self.contact.addr = observed.family == GN_ADDR_NONE ? home_addr() : observed;
        own = home_addr();
    }
    in.u.self.known = &own;
    in.u.self.own_len = 1;
    in.u.self.addrs = &in.u.self.contact.addr;
    in.u.self.addrs_len = 1;
    return gn_testbed_step(l, n, &in);
}

static struct gn_overlay_tuning tuning_of(const struct gn_testbed_net *net)
{
    return (struct gn_overlay_tuning){.k = (uint8_t)net->k,
                                      .alpha = (uint8_t)net->alpha,
                                      .replicas = (uint8_t)net->replicas,
                                      .slow_us = net->slow_us,
                                      .timeout_us = net->timeout_us,
                                      .refresh_s = (uint16_t)net->refresh_s};
}

enum gn_err gn_testbed_start(struct gn_testbed *w, uint32_t place, bool fresh)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_testbed_node *n = &w->nodes[place];
    bool knows = !w->nats || !w->nats[place]; /* A node without a NAT knows that it is reachable. */
    unsigned no_transfer = w->config.net.no_key_transfer ? GN_WITHOUT_KEY_TRANSFER | GN_WITHOUT_HANDOFF : 0U;
    struct gn_overlay_config config = {.mode = knows ? GN_MODE_SERVER : GN_MODE_AUTO,
                                       .allow_private = w->config.net.is_private != 0,
                                       .book = &l->book,
                                       .counters = w->config.one_count ? &l->counters : NULL,
                                       .paths = w->config.paths,
                                       .without = (uint8_t)(w->config.without | no_transfer),
                                       .tuning = tuning_of(&w->config.net)};
    struct gn_input table = {.type = GN_IN_TABLE};
    enum gn_err err = GN_OK;

    GN_CHECK(place < w->config.places && !n->overlay && !n->hostile);
    if (fresh || n->contact == 0) {
        err = new_identity(l, n);
    }
    if (err != GN_OK) {
        return err;
    }
    n->life++;
    prepare_node(l, n);
    err = w->sealed ? gn_sealed_begin(l, n) : GN_OK;
    if (err != GN_OK) {
        return err;
    }
    config.self = gn_book_get(&l->book, n->contact)->id;
    gn_testbed_select_node(l, n);
    err = gn_overlay_new(&n->overlay, &config, &l->env, gn_testbed_node_now(l, n), gn_testbed_node_wall(l, n));
    if (err != GN_OK) {
        return err;
    }
    l->totals.starts++;
    err = gn_testbed_update_self(l, n);
    if (err == GN_OK && n->disk.table_len > 0) {
        table.u.table = gn_slice_of(n->disk.table, n->disk.table_len);
        err = gn_testbed_step(l, n, &table);
    }
    return err;
}

enum gn_err gn_testbed_start_hostile(struct gn_testbed *w, uint32_t place, const struct gn_id *id)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_testbed_node *n = &w->nodes[place];
    struct gn_contact c = {.id = *id, .addr = gn_testbed_addr(w, place)};
    gn_book_handle handle;

    GN_CHECK(place < w->config.places && !n->overlay && !n->hostile && w->hooks.hostile && w->shards_len == 1U);
    if (w->sealed) {
        return GN_E_UNSUPPORTED;
    }
    draw_bytes(w, c.epk, sizeof c.epk, place, 8);
    enum gn_err err = gn_book_take(&l->book, &handle, &c);
    if (err != GN_OK) {
        return err;
    }
    gn_book_drop(&l->book, n->contact);
    n->contact = handle;
    n->id_head = gn_load_u64(c.id.b);
    n->life++;
    prepare_node(l, n);
    n->hostile = true;
    return GN_OK;
}

bool gn_testbed_is_hostile(const struct gn_testbed *w, uint32_t place)
{
    return w->nodes[place].hostile;
}

void gn_testbed_stop(struct gn_testbed *w, uint32_t place)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_testbed_node *n = &w->nodes[place];

    if (n->hostile) {
        n->hostile = false;
        return;
    }
    GN_CHECK(n->overlay);
    gn_testbed_crash_disk(l, n);
    gn_overlay_free(n->overlay);
    n->overlay = NULL;
    if (w->sealed) {
        gn_sealed_end(l, n);
    }
    if (w->clocks) {
        gn_clock_wake(&w->clocks[place], l->now);
    }
    l->totals.up_us += l->now - n->since;
    l->totals.stops++;
    gn_testbed_hash_value(l, n, n->life);
}

void gn_testbed_leave(struct gn_testbed *w, uint32_t place)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_input in = {.type = GN_IN_STOP};

    if (gn_testbed_is_awake(w, place)) {
        /* A fatal error is recorded in the shard, so the result can be ignored. */
        (void)gn_testbed_step(l, &w->nodes[place], &in);
        if (w->streams) {
            gn_streams_leave(l, &w->nodes[place]);
        }
    }
    gn_testbed_stop(w, place);
}

enum gn_err gn_testbed_command(struct gn_testbed *w, uint32_t place, const struct gn_command *command)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_input in = {.type = GN_IN_COMMAND, .u.command = *command};

    GN_CHECK(w->nodes[place].overlay && gn_testbed_is_awake(w, place));
    return gn_testbed_step(l, &w->nodes[place], &in);
}

bool gn_testbed_is_up(const struct gn_testbed *w, uint32_t place)
{
    return w->nodes[place].overlay != NULL;
}

const struct gn_contact *gn_testbed_contact(const struct gn_testbed *w, uint32_t place)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    static const struct gn_contact no_node = {0};
    gn_book_handle handle = w->nodes[place].contact;

    return handle != 0 ? gn_book_get(&l->book, handle) : &no_node;
}

const struct gn_overlay *gn_testbed_overlay(const struct gn_testbed *w, uint32_t place)
{
    return w->nodes[place].overlay;
}

bool gn_testbed_holds(const struct gn_testbed *w, uint32_t place, uint8_t kind, const struct gn_id *target)
{
    return gn_disk_has(&w->nodes[place].disk, kind, target);
}

bool gn_testbed_holds_provider(const struct gn_testbed *w, uint32_t place, const struct gn_id *target,
                               const struct gn_id *provider)
{
    struct gn_store_entry entry = {.kind = GN_RECORD_PROVIDER, .target = *target, .sub = *provider};

    return gn_disk_fetch(&w->nodes[place].disk, &entry);
}

void gn_testbed_each_record(const struct gn_testbed *w, uint32_t place, gn_disk_visit_fn visit, void *ctx)
{
    gn_disk_each(&w->nodes[place].disk, gn_testbed_node_wall(gn_testbed_shard(w, place), &w->nodes[place]), visit, ctx);
}

/* ---- Warm start, clock changes and waking ---- */

enum gn_err gn_testbed_hold_contact(struct gn_testbed *w, gn_book_handle *out, unsigned shard, uint32_t place)
{
    return gn_book_take(&w->shards[shard]->book, out, gn_testbed_contact(w, place));
}

void gn_testbed_drop_contact(struct gn_testbed *w, unsigned shard, gn_book_handle contact)
{
    gn_book_drop(&w->shards[shard]->book, contact);
}

void gn_testbed_introduce(struct gn_testbed *w, uint32_t place, const uint32_t *others, const gn_book_handle *contacts,
                          size_t len)
{
    const size_t ahead = 6; /* Each contact is prefetched this many insertions before its own. */
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_testbed_node *n = &w->nodes[place];
    const uint64_t stream = gn_draw_stream(w->config.seed, place, GN_DRAW_LATENCY);

    GN_CHECK(n->overlay);
    gn_testbed_select_node(l, n);
    const gn_time_us now = gn_testbed_node_now(l, n);
    gn_book_prefetch(&l->book, contacts, len < ahead ? len : ahead);
    for (size_t i = 0; i < len; i++) {
        if (i + ahead < len) {
            gn_book_prefetch(&l->book, &contacts[i + ahead], 1);
        }
        gn_time_us there = gn_testbed_delay(w, place, others[i], gn_draw_at(stream, UINT64_MAX - others[i]));
        gn_overlay_assume(n->overlay, contacts[i], 2U * there, now);
    }
}

void gn_testbed_warm_start(struct gn_testbed *w, uint32_t place, bool calm, uint32_t servers)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_testbed_node *n = &w->nodes[place];

    gn_testbed_select_node(l, n);
    gn_overlay_assume_size(n->overlay, servers, gn_testbed_node_now(l, n));
    if (calm) {
        gn_overlay_ripen_calm(n->overlay, gn_testbed_node_now(l, n));
    } else {
        gn_overlay_ripen(n->overlay, gn_testbed_node_now(l, n));
    }
    gn_testbed_arm(l, n);
}

/* Reschedules a node's timer after its clock has changed, because the queued timer was computed for the old clock. */
static void rearm_node_timer(struct gn_shard *l, struct gn_testbed_node *n)
{
    const struct gn_testbed *w = l->testbed;

    if (n->overlay && gn_testbed_is_awake(w, gn_testbed_place(w, n))) {
        struct gn_input in = {.type = GN_IN_TIMER};
        n->timer_at = GN_TIME_NEVER;
        (void)gn_testbed_step(l, n, &in); /* A timer input is never rejected. */
    }
}

enum gn_err gn_testbed_drift(struct gn_testbed *w, uint32_t place, int32_t ppm)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    enum gn_err err = gn_testbed_need_clocks(w);

    if (err != GN_OK || !gn_testbed_is_awake(w, place)) {
        return err;
    }
    gn_clock_wake(&w->clocks[place], l->now);
    gn_clock_drift(&w->clocks[place], ppm, l->now);
    rearm_node_timer(l, &w->nodes[place]);
    return l->err;
}

void gn_testbed_wake(struct gn_shard *l, struct gn_testbed_node *n)
{
    const struct gn_testbed *w = l->testbed;
    struct gn_clock *c = &w->clocks[gn_testbed_place(w, n)];
    struct gn_input in = {.type = GN_IN_NET_CHANGED};

    if (c->sleep == GN_CLOCK_AWAKE || c->until > l->now) {
        return; /* This wake-up is stale, because the node has crashed or has started another sleep. */
    }
    bool suspended = c->sleep == GN_CLOCK_SUSPENDED;
    gn_clock_wake(c, l->now);
    if (suspended && n->overlay) {
        if (w->sealed) {
            gn_sealed_network_changed(l, n);
        }
        n->timer_at = GN_TIME_NEVER;
        (void)gn_testbed_step(l, n, &in); /* A network change input is never rejected. */
    } else {
        rearm_node_timer(l, n);
    }
}
