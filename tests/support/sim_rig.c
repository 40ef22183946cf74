/* tests/support/sim_rig.c - the network, its operations, its values. */
#include "tests/support/sim_rig.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "overlay/msg/record.h"
#include "sim/engine/draw.h"

#define VALUE_MAX 1000U
#define JOIN_APART GN_MS(20)

static void on_op(void *ctx, uint32_t place, const struct gn_op_event *e)
{
    struct sim_rig *r = ctx;
    struct sim_rig_op *op = &r->ops[e->op - 1U];

    (void)place;
    if (e->type == GN_OPEV_RECORD) {
        op->found = true;
    } else if (e->type == GN_OPEV_STORED) {
        op->stored_in_all++;
    } else if (e->type == GN_OPEV_DONE) {
        op->done = true;
        op->err = e->err;
        op->crowded = e->crowded;
        op->stored = e->stored;
        op->queries = e->queries;
        op->hops = e->hops_max;
        op->elapsed = e->elapsed_us;
        op->round = e->round;
        op->closest_len = e->closest_len;
        for (size_t i = 0; i < e->closest_len; i++) {
            op->closest[i] = e->closest[i].id;
        }
    }
}

static enum gn_err on_alarm(void *ctx, uint32_t place, uint32_t what)
{
    (void)ctx;
    (void)place;
    (void)what;
    return GN_OK;
}

static void on_hostile(void *ctx, uint32_t place, const struct gn_input *in)
{
    struct sim_rig *r = ctx;

    gn_adversary_step(r->adversary, place, in);
}

static void must(enum gn_err err)
{
    if (err != GN_OK) {
        abort();
    }
}

void sim_rig_new(struct sim_rig *r, const struct sim_rig_config *config)
{
    struct gn_testbed_config w = {.seed = config->seed,
                                  .places = config->honest + config->hostile,
                                  .one_subnet = config->one_subnet,
                                  .net = config->net,
                                  .store_us = GN_MS(2),
                                  .paths = config->paths,
                                  .without = config->without};
    struct gn_testbed_hooks hooks = {.ctx = r, .op = on_op, .alarm = on_alarm, .hostile = on_hostile, .hostile_ctx = r};

    memset(r, 0, sizeof *r);
    r->config = *config;
    r->ops = calloc(SIM_RIG_OPS_MAX, sizeof *r->ops);
    if (!r->ops) {
        abort();
    }
    gn_oracle_init(&r->oracle, gn_alloc_default());
    must(gn_testbed_new(&r->testbed, &w, &hooks));
    must(gn_adversary_new(&r->adversary, gn_alloc_default(), r->testbed, &r->oracle, config->seed));
    for (uint32_t i = 0; i < config->honest; i++) {
        must(gn_testbed_start(r->testbed, i, true));
        if (i > 0) {
            struct gn_command c = {.type = GN_CMD_BOOTSTRAP};
            c.contact = *gn_testbed_contact(r->testbed, gn_draw_below(sim_rig_draw(r), i));
            (void)sim_rig_command(r, i, &c);
        }
        must(gn_oracle_add(&r->oracle, &gn_testbed_contact(r->testbed, i)->id, i));
        sim_rig_run(r, JOIN_APART);
    }
    sim_rig_run(r, GN_MINUTES(2));
}

void sim_rig_free(struct sim_rig *r)
{
    gn_testbed_free(r->testbed);
    gn_adversary_free(r->adversary);
    gn_oracle_fini(&r->oracle);
    free(r->ops);
}

void sim_rig_run(struct sim_rig *r, gn_time_us for_us)
{
    must(gn_testbed_run(r->testbed, gn_testbed_now(r->testbed) + for_us));
}

uint64_t sim_rig_draw(struct sim_rig *r)
{
    return gn_draw(r->config.seed, 0, GN_DRAW_WORKLOAD, r->draws++);
}

void sim_rig_id(struct sim_rig *r, struct gn_id *out)
{
    for (unsigned i = 0; i < GN_ID_BYTES; i++) {
        out->b[i] = (uint8_t)sim_rig_draw(r);
    }
}

uint32_t sim_rig_somebody(struct sim_rig *r)
{
    return gn_draw_below(sim_rig_draw(r), r->config.honest);
}

void sim_rig_add(struct sim_rig *r, enum gn_adversary_kind kind, const struct gn_id *id)
{
    GN_CHECK(r->hostile_len < r->config.hostile);
    must(gn_adversary_add(r->adversary, r->config.honest + r->hostile_len, kind, id));
    r->hostile_len++;
}

void sim_rig_cluster(struct sim_rig *r, enum gn_adversary_kind kind, const struct gn_id *key, uint32_t number)
{
    struct gn_id id;
    uint32_t nearest;

    GN_CHECK(gn_oracle_nearest(&r->oracle, &nearest, 1, key) == 1);
    unsigned bits = gn_id_common_bits(key, &gn_testbed_contact(r->testbed, nearest)->id) + 1U;
    for (uint32_t i = 0; i < number; i++) {
        gn_adversary_id(&id, key, bits, r->config.seed, sim_rig_draw(r) & UINT32_MAX);
        sim_rig_add(r, kind, &id);
    }
}

struct sim_rig_op *sim_rig_command(struct sim_rig *r, uint32_t place, struct gn_command *c)
{
    GN_CHECK(r->ops_len < SIM_RIG_OPS_MAX);
    struct sim_rig_op *op = &r->ops[r->ops_len++];

    op->place = place;
    op->target = c->target;
    c->op = r->ops_len;
    must(gn_testbed_command(r->testbed, place, c));
    return op;
}

struct sim_rig_op *sim_rig_find(struct sim_rig *r, uint32_t place, const struct gn_id *target, uint32_t flags)
{
    struct gn_command c = {.type = GN_CMD_FIND, .flags = flags, .target = *target};

    return sim_rig_command(r, place, &c);
}

struct sim_rig_op *sim_rig_get(struct sim_rig *r, uint32_t place, const struct gn_id *target, uint32_t flags)
{
    struct gn_command c = {.type = GN_CMD_GET, .flags = flags, .target = *target, .kind = GN_RECORD_IMMUTABLE};

    return sim_rig_command(r, place, &c);
}

/* Which value it is follows from the number of draws so far. */
static size_t make(struct sim_rig *r, uint8_t *out, size_t cap, uint32_t place, size_t len, struct gn_id *target)
{
    struct gn_record record = {.kind = GN_RECORD_IMMUTABLE, .expiry = gn_testbed_wall(r->testbed) + 7200U};
    uint64_t draw = gn_draw(r->config.seed, 0, GN_DRAW_WORKLOAD, r->draws);
    struct gn_crypto crypto = gn_testbed_crypto(r->testbed, place);
    uint8_t value[VALUE_MAX];
    size_t bytes = 0;

    GN_CHECK(len <= sizeof value);
    for (size_t i = 0; i < len; i++) {
        value[i] = (uint8_t)(gn_draw_mix(draw + i / 8U) >> (8U * (i % 8U)));
    }
    record.value = gn_slice_of(value, len);
    gn_record_set_target(&record, &crypto);
    must(gn_record_sign(&record, out, &bytes, cap, &crypto));
    *target = record.target;
    return bytes;
}

void sim_rig_put_target(struct sim_rig *r, uint32_t place, size_t len, struct gn_id *target)
{
    uint8_t record[VALUE_MAX + 64U];

    (void)make(r, record, sizeof record, place, len, target);
}

struct sim_rig_op *sim_rig_put(struct sim_rig *r, uint32_t place, size_t len, uint32_t flags, struct gn_id *target)
{
    uint8_t record[VALUE_MAX + 64U];
    struct gn_command c = {.type = GN_CMD_PUT, .flags = flags};

    c.record = gn_slice_of(record, make(r, record, sizeof record, place, len, target));
    r->draws++;
    c.target = *target;
    return sim_rig_command(r, place, &c);
}

void sim_rig_stir(struct sim_rig *r, unsigned each, gn_time_us within)
{
    struct gn_id target;

    for (unsigned round = 0; round < each; round++) {
        for (uint32_t i = 0; i < r->config.honest; i++) {
            sim_rig_id(r, &target);
            (void)sim_rig_find(r, i, &target, GN_CMDF_BACKGROUND);
            sim_rig_run(r, within / each / r->config.honest);
        }
    }
    sim_rig_run(r, GN_SECONDS(11));
}

unsigned sim_rig_holders(const struct sim_rig *r, const struct gn_id *target)
{
    unsigned n = 0;

    for (uint32_t i = 0; i < r->config.honest; i++) {
        n += gn_testbed_is_up(r->testbed, i) && gn_testbed_holds(r->testbed, i, GN_RECORD_IMMUTABLE, target);
    }
    return n;
}
