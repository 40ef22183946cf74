/* tests/bench/bench_providers.c - simulates lookups of a name that five of 1,000 nodes provide, under churn.
 *
 * Sessions are exponential with a median of ten minutes. Each session ends in a crash, and a node with a new identity
 * takes the slot. The nodes in the first five slots provide the name. A lookup succeeds if it returns a provider that
 * is still running when the lookup ends. The only argument is the seed.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "overlay/msg/record.h"
#include "overlay/provided_name.h"
#include "sim/testbed/testbed.h"

#define NODES 1000U
#define PROVIDERS 5U
#define MEAN_SESSION_S 866U /* This is 600 s divided by ln 2. */
#define WARM_UP_S 600U
#define MEASURED_S 1800U

struct node {
    gn_op_id join, lookup; /* The running operations, or 0. */
    bool has_joined;
    gn_time_us provide_at;
    struct gn_id found[PROVIDERS]; /* For each slot, the running provider that the lookup has returned. */
};

struct trial {
    struct gn_testbed *testbed;
    struct gn_rng rng;
    struct node nodes[NODES];
    gn_op_id last_op;
    unsigned lookups, succeeded, live, crashes;
};

static void on_op(void *ctx, uint32_t place, const struct gn_op_event *event)
{
    struct trial *t = ctx;
    struct node *n = &t->nodes[place];
    const struct gn_crypto crypto = gn_testbed_crypto(t->testbed, place);
    struct gn_record r;
    unsigned live = 0;
    if (event->op == n->join && event->type == GN_OPEV_DONE)
        *n = (struct node){.has_joined = !event->err};
    if (event->op != n->lookup)
        return;
    const bool has_record = event->type == GN_OPEV_RECORD && gn_record_decode(&r, event->record, &crypto) == GN_OK;
    for (uint32_t i = 0; i < PROVIDERS; i++) {
        const struct gn_id *running = &gn_testbed_contact(t->testbed, i)->id;
        if (has_record && gn_id_eq(&r.owner, running))
            n->found[i] = r.owner;
        live += gn_id_eq(&n->found[i], running);
    }
    if (event->type != GN_OPEV_DONE)
        return;
    t->lookups++;
    t->succeeded += live > 0;
    t->live += live;
    *n = (struct node){.has_joined = true};
}

static void start_op(struct trial *t, uint32_t place, gn_op_id *id, struct gn_command command)
{
    *id = command.op = ++t->last_op;
    command.target = gn_provided_name_key(gn_slice_str("workers"));
    GN_CHECK(gn_testbed_command(t->testbed, place, &command) == GN_OK);
}

/* Joins through a random node among the first `running` slots. The next second retries a failure. */
static void join(struct trial *t, uint32_t place, uint32_t running)
{
    const uint32_t other = (uint32_t)gn_rng_below(&t->rng, running);
    if (t->nodes[other].has_joined)
        start_op(t, place, &t->nodes[place].join,
                 (struct gn_command){.type = GN_CMD_BOOTSTRAP, .contact = *gn_testbed_contact(t->testbed, other)});
}

static void advance(struct trial *t, gn_time_us span)
{
    GN_CHECK(gn_testbed_run(t->testbed, gn_testbed_now(t->testbed) + span) == GN_OK);
}

static void run_second(struct trial *t, bool measures)
{
    const gn_time_us now = gn_testbed_now(t->testbed);
    for (uint32_t i = 0; i < NODES; i++) {
        struct node *n = &t->nodes[i];
        gn_op_id ignored;
        if (gn_rng_below(&t->rng, MEAN_SESSION_S) == 0) {
            gn_testbed_stop(t->testbed, i);
            GN_CHECK(gn_testbed_start(t->testbed, i, true) == GN_OK);
            *n = (struct node){0};
            t->crashes++;
        }
        if (!n->has_joined && !n->join) {
            join(t, i, NODES);
        } else if (n->has_joined && i < PROVIDERS && n->provide_at <= now) {
            n->provide_at = now + GN_PROVIDED_NAME_RENEW;
            start_op(t, i, &ignored, (struct gn_command){.type = GN_CMD_PROVIDE, .ttl_s = GN_PROVIDED_NAME_TTL_S});
        } else if (n->has_joined && i >= PROVIDERS && measures && !n->lookup && gn_rng_below(&t->rng, NODES) == 0) {
            start_op(t, i, &n->lookup, (struct gn_command){.type = GN_CMD_GET_PROVIDERS});
        }
    }
    advance(t, GN_SECONDS(1));
}

static void print(const char *metric, double value, const char *unit)
{
    (void)printf("{\"bench\":\"providers\",\"system\":\"ghostnet\",\"metric\":\"%s\",\"value\":%.2f,\"unit\":\"%s\"}\n",
                 metric, value, unit);
}

int main(int argc, char **argv)
{
    static struct trial t;
    const struct gn_testbed_config config = {
        .seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 1, .places = NODES, .store_us = GN_MS(2)};
    gn_rng_init_test(&t.rng, config.seed, 0);
    GN_CHECK(gn_testbed_new(&t.testbed, &config, &(struct gn_testbed_hooks){.ctx = &t, .op = on_op}) == GN_OK);
    t.nodes[0].has_joined = true;
    for (uint32_t i = 0; i < NODES; i++) {
        GN_CHECK(gn_testbed_start(t.testbed, i, true) == GN_OK);
        if (i > 0)
            join(&t, i, i);
        advance(&t, GN_MS(100));
    }
    for (unsigned s = 0; s < WARM_UP_S + MEASURED_S; s++)
        run_second(&t, s >= WARM_UP_S);
    print("crashes", t.crashes, "nodes");
    print("lookups", t.lookups, "lookups");
    print("found_a_live_provider", 100.0 * t.succeeded / t.lookups, "%");
    print("live_providers_per_lookup", (double)t.live / t.lookups, "nodes");
    gn_testbed_free(t.testbed);
    return t.succeeded * 100U >= t.lookups * 99U ? 0 : 1;
}
