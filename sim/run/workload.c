/* sim/run/workload.c - runs lookups, puts and gets on the nodes, and checks their results. */
#include <limits.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/minmax.h"
#include "base/slice.h"
#include "overlay/msg/record.h"
#include "sim/engine/draw.h"
#include "sim/run/state.h"

/* ---- Tracking operations ---- */

#define TIMEOUT GN_SECONDS(10) /* The overlay's default operation timeout. */
#define OVERDUE GN_SECONDS(1)
/* The overlay extends the timeout of an operation that waits for rate limits or capacity, as it does in a burst. */
#define BURST_DELAY_MAX GN_MINUTES(5)

static bool has_bursts(const struct gn_sim *s, uint32_t place)
{
    return s->queues && s->queues[place].cap > 0;
}

static gn_time_us deadline_of_op(const struct gn_sim *s, const struct gn_sim_op *op)
{
    return gn_time_add(op->deadline, has_bursts(s, op->place) ? BURST_DELAY_MAX : 0);
}

struct gn_sim_op *gn_sim_op_take(struct gn_sim *s, enum gn_sim_op_type type, uint32_t place, gn_time_us timeout)
{
    struct gn_sim_op *op;

    if (s->op_free != 0) {
        op = s->ops[s->op_free - 1U];
        s->op_free = op->next_free;
    } else {
        if (GN_ARRAY_RESERVE(&s->meter.alloc, &s->ops, &s->ops_cap, s->ops_len + 1U, 64U, UINT32_MAX)) {
            return NULL;
        }
        op = gn_alloc_zeroed(&s->meter.alloc, 1, sizeof *op);
        if (!op) {
            return NULL;
        }
        op->number = s->ops_len;
        s->ops[s->ops_len++] = op;
    }
    GN_CHECK(!op->running && !op->asked);
    op->type = type;
    op->running = true;
    op->strict = gn_sim_is_calm(s);
    op->counted = s->measuring;
    op->found = false;
    op->queued = op->is_held = false;
    op->is_probe = false;
    op->version = op->version_found = 0;
    op->place = place;
    op->value = 0;
    op->stored = 0;
    op->asked_len = 0;
    op->began = gn_testbed_now(s->testbed);
    op->deadline = gn_testbed_when(s->testbed, place, timeout > 0 ? timeout : TIMEOUT);
    op->excused = false;
    return op;
}

static void release_op(struct gn_sim *s, struct gn_sim_op *op)
{
    GN_CHECK(op->running);
    if (op->queued) {
        s->queues[op->place].running--;
    }
    gn_alloc_free(&s->meter.alloc, op->asked);
    op->asked = NULL;
    op->asked_cap = 0;
    op->running = false;
    op->next_free = s->op_free;
    s->op_free = op->number + 1U;
}

/* Passes an operation to the observer. `done` is NULL if the operation did not finish. */
static void observe_op(const struct gn_sim *s, const struct gn_sim_op *op, const char *result,
                       const struct gn_op_event *done)
{
    static const char *const names[] = {
        [GN_SIM_OP_JOIN] = "join", [GN_SIM_OP_LOOKUP] = "lookup",       [GN_SIM_OP_PUT] = "put",
        [GN_SIM_OP_GET] = "get",   [GN_SIM_OP_WRITE_KEY] = "write-key", [GN_SIM_OP_READ_KEY] = "read-key"};
    const bool on_value = (op->type == GN_SIM_OP_PUT || op->type == GN_SIM_OP_GET) && op->value != GN_SIM_VALUE_NONE;
    const bool on_key = op->type == GN_SIM_OP_WRITE_KEY || op->type == GN_SIM_OP_READ_KEY;
    const bool writes = op->type == GN_SIM_OP_PUT || op->type == GN_SIM_OP_WRITE_KEY;

    if (s->observer.op) {
        const char *group = gn_population_name(&s->head.population, op->place);
        char region[GN_TESTBED_REGION_MAX];
        gn_testbed_name_region(s->testbed, region, op->place);
        s->observer.op(s->observer.ctx, &(struct gn_observer_op){.began = op->began - s->origin,
                                                                 .took = gn_testbed_now(s->testbed) - op->began,
                                                                 .name = op->is_probe ? "probe" : names[op->type],
                                                                 .result = result,
                                                                 .region = region,
                                                                 .group = group,
                                                                 .place = op->place,
                                                                 .item = on_value ? s->values[op->value].number
                                                                         : on_key ? op->value
                                                                                  : GN_OBSERVER_NONE,
                                                                 .queries = done ? done->queries : GN_OBSERVER_NONE,
                                                                 .timeouts = done ? done->timeouts : GN_OBSERVER_NONE,
                                                                 .hops = done ? done->hops_max : GN_OBSERVER_NONE,
                                                                 .copies = writes ? op->stored : GN_OBSERVER_NONE,
                                                                 .measured = op->counted});
    }
}

/* Counts a user's operation that has ended without a result, although its node is still running. */
static void count_failure(struct gn_sim *s, const struct gn_sim_op *op)
{
    if (op->type == GN_SIM_OP_PUT || (op->type == GN_SIM_OP_GET && !op->is_probe)) {
        gn_group_stats_add_op(&s->groups, op->place, op->type == GN_SIM_OP_GET ? GN_GROUP_GET : GN_GROUP_PUT, false);
    }
}

void gn_sim_op_report_unfinished(struct gn_sim *s)
{
    for (uint32_t i = 0; i < s->ops_len; i++) {
        if (s->ops[i]->running && !s->ops[i]->is_held) {
            observe_op(s, s->ops[i], "unfinished", NULL);
            count_failure(s, s->ops[i]);
        }
    }
}

/* Counts an operation that has failed before its node could work on it. */
static void count_refusal(struct gn_sim *s, const struct gn_sim_op *op, const char *result)
{
    observe_op(s, op, result, NULL);
    count_failure(s, op);
    s->has_put_failed |= op->type == GN_SIM_OP_PUT;
    s->key_counts.reads += op->type == GN_SIM_OP_READ_KEY;
    if (op->type == GN_SIM_OP_LOOKUP && op->counted) {
        s->lookups_judged++;
        s->lookups_failed++;
        gn_group_stats_add_op(&s->groups, op->place, GN_GROUP_LOOKUP, false);
    }
}

/* Counts a user's operation as started and failed, and releases it. */
static void fail_unsent_op(struct gn_sim *s, struct gn_sim_op *op, const char *result)
{
    op->value = GN_SIM_VALUE_NONE;
    s->lookups_started += op->type == GN_SIM_OP_LOOKUP && op->counted;
    s->puts_started += op->type == GN_SIM_OP_PUT;
    s->gets_started += op->type == GN_SIM_OP_GET;
    gn_sim_record_op(s, op, &(struct gn_op_event){.err = GN_E_UNREACHABLE});
    count_refusal(s, op, result);
    release_op(s, op);
}

/* Handles a user's operation on a node that is not ready. Only a node that is making its first attempt to join has
 * users, and a real program would wait for that attempt. */
static enum gn_err hold_op(struct gn_sim *s, enum gn_sim_op_type type, uint32_t place)
{
    if (!s->measuring || !gn_testbed_is_up(s->testbed, place) || !gn_testbed_is_awake(s->testbed, place)) {
        return GN_OK;
    }
    struct gn_sim_op *op = gn_sim_op_take(s, type, place, 0);
    if (!op) {
        return GN_E_NO_MEMORY;
    }
    op->is_held = true;
    op->deadline = GN_TIME_NEVER - OVERDUE; /* The join has its own deadline. */
    return GN_OK;
}

void gn_sim_op_end_held(struct gn_sim *s, uint32_t place, bool has_join_failed)
{
    for (uint32_t i = 0; s->measuring && i < s->ops_len; i++) {
        struct gn_sim_op *op = s->ops[i];
        if (!op->running || !op->is_held || op->place != place) {
            continue;
        }
        if (has_join_failed) {
            fail_unsent_op(s, op, GN_SIM_NOT_JOINED);
        } else {
            s->lookups_unjoined += op->type == GN_SIM_OP_LOOKUP;
            release_op(s, op);
        }
    }
}

enum gn_err gn_sim_op_start(struct gn_sim *s, struct gn_sim_op *op, struct gn_command *command)
{
    enum gn_err err;

    command->op = op->number + 1U;
    if (op->queued) {
        s->queues[op->place].running++;
    }
    gn_sim_record_op(s, op, NULL);
    err = gn_testbed_command(s->testbed, op->place, command);
    if (err == GN_OK || !op->running) {
        return s->err;
    }
    release_op(s, op);
    if (err == GN_E_NO_MEMORY) { /* The run has hit its memory limit, which is not a fault of the overlay. */
        return err;
    }
    if (err == GN_E_FULL && op->queued) { /* A burst may exceed the limit of concurrent operations. */
        return GN_E_AGAIN;
    }
    count_refusal(s, op, gn_err_text(err));
    (void)gn_sim_holds(s, err == GN_E_FULL && (op->is_probe || has_bursts(s, op->place)), "op.accepted",
                       "node %u rejected a command: %s", op->place, gn_err_text(err));
    return s->err;
}

void gn_sim_op_forget(struct gn_sim *s, uint32_t place)
{
    for (uint32_t i = 0; i < s->ops_len; i++) {
        if (s->ops[i]->running && s->ops[i]->place == place) {
            s->lookups_died += s->ops[i]->type == GN_SIM_OP_LOOKUP && s->ops[i]->counted;
            s->gets_died += s->ops[i]->type == GN_SIM_OP_GET && !s->ops[i]->is_probe;
            s->puts_died += s->ops[i]->type == GN_SIM_OP_PUT;
            observe_op(s, s->ops[i], "node stopped", NULL);
            release_op(s, s->ops[i]);
        }
    }
}

void gn_sim_op_overdue(struct gn_sim *s)
{
    gn_time_us now = gn_testbed_now(s->testbed);

    for (uint32_t i = 0; i < s->ops_len; i++) {
        struct gn_sim_op *op = s->ops[i];
        if (op->running && gn_time_add(deadline_of_op(s, op), OVERDUE) < now) {
            (void)gn_sim_holds(s, false, "op.ends", "node %u: an operation of type %u has not finished after %u ms",
                               op->place, (unsigned)op->type, (unsigned)((now - op->began) / 1000U));
            op->deadline = GN_TIME_NEVER - OVERDUE; /* Report the overdue operation only once. */
        }
    }
}

void gn_sim_op_excuse(struct gn_sim *s, uint32_t place)
{
    for (uint32_t i = 0; i < s->ops_len; i++) {
        if (s->ops[i]->running && s->ops[i]->place == place) {
            s->ops[i]->deadline = GN_TIME_NEVER - OVERDUE;
            s->ops[i]->excused = true;
        }
    }
}

static void note_hop(struct gn_sim *s, struct gn_sim_op *op, const struct gn_hop *hop)
{
    uint64_t mark = gn_sim_id_hash(&hop->contact.id);
    bool twice = false;

    if (hop->status != GN_HOP_ASKED) {
        return;
    }
    for (uint32_t i = 0; hop->reason != GN_HOP_RETRY && i < op->asked_len; i++) {
        twice |= op->asked[i].mark == mark && gn_addr_eq(&op->asked[i].addr, &hop->contact.addr);
    }
    (void)gn_sim_holds(s, !twice, "lookup.asks_once", "node %u queried the same peer twice in one lookup", op->place);
    /* The initial capacity covers a typical lookup of about twenty queries. */
    const enum gn_err err = GN_ARRAY_RESERVE(&s->meter.alloc, &op->asked, &op->asked_cap, op->asked_len + 1U,
                                             GN_SIM_REQUESTS_MAX / 8U, GN_SIM_REQUESTS_MAX);
    if (err == GN_E_NO_MEMORY) {
        s->err = err;
    } else if (err == GN_OK) {
        op->asked[op->asked_len++] =
            (struct gn_sim_request){.mark = mark, .addr = hop->contact.addr, .depth = hop->depth};
    }
}

static void op_done(struct gn_sim *s, struct gn_sim_op *op, const struct gn_op_event *event)
{
    gn_time_us now = gn_testbed_now(s->testbed);
    const char *result = NULL;

    gn_sim_record_op(s, op, event);
    (void)gn_sim_holds(s, now <= deadline_of_op(s, op), "op.in_time", "node %u: an operation of type %u took %u ms",
                       op->place, (unsigned)op->type, (unsigned)((now - op->began) / 1000U));
    switch (op->type) {
    case GN_SIM_OP_JOIN:
        op->on_joined(s, op->place, event->err);
        break;
    case GN_SIM_OP_LOOKUP:
        if (gn_sim_is_only_server(s, op)) {
            result = "not scored";
            s->lookups_alone += op->counted;
        } else if (!gn_sim_judge(s, op, event) && event->err == GN_OK) {
            result = "wrong node";
        }
        break;
    case GN_SIM_OP_PUT:
        gn_sim_put_done(s, op, event);
        break;
    case GN_SIM_OP_GET:
        gn_sim_get_done(s, op, event);
        result = op->found ? "ok" : event->err == GN_OK ? gn_err_text(GN_E_NOT_FOUND) : NULL;
        break;
    case GN_SIM_OP_WRITE_KEY:
    case GN_SIM_OP_READ_KEY:
        result = op->on_key_event(s, op, event);
        break;
    }
    observe_op(s, op, result ? result : event->err == GN_OK ? "ok" : gn_err_text(event->err), event);
    release_op(s, op);
}

void gn_sim_on_op(void *ctx, uint32_t place, const struct gn_op_event *event)
{
    struct gn_sim *s = ctx;

    GN_CHECK(event->op > 0 && event->op <= s->ops_len);
    struct gn_sim_op *op = s->ops[event->op - 1U];
    if (!gn_sim_holds(s, op->running && op->place == place, "op.done_is_last",
                      "node %u reported an event for an operation that had already finished", place)) {
        return;
    }
    switch (event->type) {
    case GN_OPEV_HOP:
        note_hop(s, op, &event->hop);
        break;
    case GN_OPEV_RECORD:
        if (op->type == GN_SIM_OP_READ_KEY) {
            (void)op->on_key_event(s, op, event);
        } else if (!op->found && op->type == GN_SIM_OP_GET && !op->is_probe) {
            gn_sim_keep_time(s, op, gn_testbed_now(s->testbed) - op->began);
        }
        op->found = true;
        break;
    case GN_OPEV_STORED:
        op->stored++;
        break;
    case GN_OPEV_DONE:
        op_done(s, op, event);
        break;
    }
}

/* ---- Workload ---- */

#define PROBE_INTERVAL_MIN GN_SECONDS(3) /* The probes of a value that expires soon are this close. */
#define LAST_PROBES_SPAN GN_SECONDS(25)  /* The probes of a suspect value start this long before it may expire. */
#define PROBER_CANDIDATES 64U            /* The search for a prober considers this many suitable nodes of each group. */
#define VALUE_DRAWS 64U /* Random attempts to find a readable value, after which all values are scanned. */
/* A value is treated as possibly expired this many seconds before its expiry time. The margin exceeds the clock
 * jumps in the built-in scenarios. */
#define EXPIRY_SPARE UINT64_C(14400)
#define EXPIRY_SPARE_SHORT \
    UINT64_C(30) /* The margin for a scenario with its own lifetime, while no clock has jumped. */

/* ---- Lookups ---- */

/* Derives a full id from the 8-byte prefix that the plan contains. */
static void make_target(struct gn_id *out, uint64_t head)
{
    uint64_t word = head;

    for (size_t i = 0; i < GN_ID_BYTES; i += 8) {
        gn_store_u64(out->b + i, word);
        word = gn_draw_mix(word + 1U);
    }
}

enum gn_err gn_sim_lookup(struct gn_sim *s, uint32_t place, uint64_t target)
{
    struct gn_command c = {.type = GN_CMD_FIND, .flags = GN_CMDF_EXPLAIN};

    if (!gn_sim_is_ready(s, place)) {
        return hold_op(s, GN_SIM_OP_LOOKUP, place);
    }
    struct gn_sim_op *op = gn_sim_op_take(s, GN_SIM_OP_LOOKUP, place, 0);
    if (!op) {
        return GN_E_NO_MEMORY;
    }
    make_target(&op->target, target);
    gn_sim_nearest(s, &op->nearest, place, &op->target);
    c.target = op->target;
    s->lookups_started += op->counted;
    s->lookups_early += !op->counted;
    return gn_sim_op_start(s, op, &c);
}

/* ---- Values ---- */

gn_wall_s gn_sim_ttl(const struct gn_sim *s, gn_wall_s longest)
{
    gn_wall_s ttl = s->head.ttl / GN_SECONDS(1);

    return ttl > 0 && ttl < longest ? ttl : longest;
}

static gn_time_us time_until_expiry(const struct gn_sim *s, gn_wall_s expires_at)
{
    const gn_wall_s latest_clock =
        gn_testbed_wall(s->testbed) + (s->head.ttl == 0 || s->has_clock_jumps ? EXPIRY_SPARE : EXPIRY_SPARE_SHORT);

    return expires_at > latest_clock ? GN_SECONDS(expires_at - latest_clock) : 0;
}

bool gn_sim_may_have_expired(const struct gn_sim *s, gn_wall_s expires_at)
{
    return time_until_expiry(s, expires_at) == 0;
}

enum gn_err gn_sim_add_value(struct gn_sim *s, uint32_t number)
{
    if (s->values_len > 0 && s->values[s->values_len - 1U].number >= number) {
        return GN_E_EXISTS;
    }
    if (GN_ARRAY_RESERVE(&s->meter.alloc, &s->values, &s->values_cap, s->values_len + 1U, 256U, UINT32_MAX)) {
        return GN_E_NO_MEMORY;
    }
    s->values[s->values_len++] = (struct gn_sim_value){.number = number};
    return GN_OK;
}

/* Returns the value with this number in the plan, or NULL if the value was never put. */
static struct gn_sim_value *find_value(const struct gn_sim *s, uint32_t number)
{
    uint32_t low = 0, high = s->values_len;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2U;
        if (s->values[middle].number < number) {
            low = middle + 1U;
        } else {
            high = middle;
        }
    }
    return low < s->values_len && s->values[low].number == number ? &s->values[low] : NULL;
}

/* Encodes a record with unique content into `out` and returns its length. The expiry time is based on the publishing
 * node's clock. */
static size_t make_record(struct gn_sim *s, uint8_t *out, size_t cap, uint32_t place, struct gn_sim_value *v,
                          size_t len)
{
    uint8_t value[GN_SIM_VALUE_MAX];
    struct gn_record r = {.kind = GN_RECORD_IMMUTABLE,
                          .expiry = gn_testbed_wall_of(s->testbed, place) + gn_sim_ttl(s, GN_RECORD_TTL_MAX)};
    uint64_t draw = gn_draw(s->head.seed, 0, GN_DRAW_WORKLOAD, v->number);
    struct gn_crypto crypto = gn_testbed_crypto(s->testbed, place);
    size_t bytes = 0;
    enum gn_err err;

    for (size_t i = 0; i < len; i++) {
        value[i] = (uint8_t)(gn_draw_mix(draw + i / 8U) >> (8U * (i % 8U)));
    }
    r.value = gn_slice_of(value, len);
    gn_record_set_target(&r, &crypto);
    v->target = r.target;
    v->expires_at = gn_record_expiry(&r, gn_testbed_wall(s->testbed));
    err = gn_record_sign(&r, out, &bytes, cap, &crypto);
    GN_CHECK(err == GN_OK);
    return bytes;
}

static enum gn_err put_value(struct gn_sim *s, uint32_t place, struct gn_sim_value *v, size_t len, bool queued)
{
    uint8_t record[GN_SIM_VALUE_MAX + 64U];
    struct gn_command c = {.type = GN_CMD_PUT, .flags = s->head.once ? 0 : GN_CMDF_KEEP};
    struct gn_sim_op *op = gn_sim_op_take(s, GN_SIM_OP_PUT, place, 0);

    GN_CHECK(len > 0 && len <= GN_SIM_VALUE_MAX);
    if (!op) {
        return GN_E_NO_MEMORY;
    }
    op->queued = queued;
    op->value = (uint32_t)(v - s->values);
    if (s->head.providers) {
        make_target(&v->target, gn_draw(s->head.seed, 0, GN_DRAW_WORKLOAD, v->number));
        v->provider = gn_testbed_contact(s->testbed, place)->id;
        c.type = GN_CMD_PROVIDE;
        c.target = v->target;
        c.ttl_s = s->head.once ? (uint32_t)gn_sim_ttl(s, GN_RECORD_TTL_PROVIDER) : 0;
        v->expires_at = gn_testbed_wall(s->testbed) + (c.ttl_s > 0 ? c.ttl_s : GN_RECORD_TTL_PROVIDER);
    } else {
        c.record = gn_slice_of(record, make_record(s, record, sizeof record, place, v, len));
    }
    enum gn_err err = gn_sim_op_start(s, op, &c);
    s->puts_started += err != GN_E_AGAIN;
    return err;
}

enum gn_err gn_sim_put(struct gn_sim *s, uint32_t place, uint32_t number, size_t len)
{
    if (!gn_sim_is_ready(s, place)) {
        /* One absent writer only lowers the rate of puts, but an outage of its whole group withholds the values. */
        s->has_put_failed |= gn_group_stats_is_off(&s->groups, place);
        return hold_op(s, GN_SIM_OP_PUT, place);
    }
    enum gn_err err = gn_sim_add_value(s, number);
    return err == GN_OK         ? put_value(s, place, &s->values[s->values_len - 1U], len, false)
           : err == GN_E_EXISTS ? GN_OK
                                : err;
}

enum gn_err gn_sim_put_queued(struct gn_sim *s, uint32_t place, uint32_t number, size_t len)
{
    struct gn_sim_value *v = find_value(s, number);

    GN_CHECK(v != NULL);
    return put_value(s, place, v, len, true);
}

static bool has_value_expired(const struct gn_sim *s, const struct gn_sim_value *v)
{
    return gn_sim_may_have_expired(s, v->expires_at);
}

/* Returns true if the value has expired by the true time, so it can no longer count as lost. */
static bool has_value_ended(const struct gn_sim *s, const struct gn_sim_value *v)
{
    return gn_testbed_wall(s->testbed) >= v->expires_at;
}

/* ---- Holders of a value ---- */

#define NO_PLACE UINT32_MAX

static bool holds_value(const struct gn_sim *s, uint32_t place, const struct gn_sim_value *v)
{
    return gn_testbed_is_up(s->testbed, place) &&
           (s->head.providers ? gn_testbed_holds_provider(s->testbed, place, &v->target, &v->provider)
                              : gn_testbed_holds(s->testbed, place, GN_RECORD_IMMUTABLE, &v->target));
}

/* Returns the index of a running node other than `except` that stores the value, or NO_PLACE. The closest nodes are
 * checked first. */
static uint32_t find_holder(const struct gn_sim *s, const struct gn_sim_value *v, uint32_t except)
{
    uint32_t places[GN_ORACLE_MOST];
    size_t len = gn_oracle_nearest(&s->oracle, places, GN_ORACLE_MOST, &v->target);

    for (size_t i = 0; i < len; i++) {
        if (places[i] != except && holds_value(s, places[i], v)) {
            return places[i];
        }
    }
    for (uint32_t i = 0; i < s->head.nodes; i++) {
        if (i != except && holds_value(s, i, v)) {
            return i;
        }
    }
    return NO_PLACE;
}

void gn_sim_orphan_values(struct gn_sim *s, uint32_t place)
{
    for (uint32_t i = 0; i < s->values_len; i++) {
        struct gn_sim_value *v = &s->values[i];
        if (v->acknowledged && !v->lost && !v->orphaned && !has_value_ended(s, v) && holds_value(s, place, v) &&
            find_holder(s, v, place) == NO_PLACE) {
            v->orphaned = true;
            s->values_orphaned++;
        }
    }
}

void gn_sim_put_done(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event)
{
    struct gn_sim_value *v = &s->values[op->value];

    gn_group_stats_add_op(&s->groups, op->place, GN_GROUP_PUT, event->err == GN_OK);
    s->has_put_failed = event->err != GN_OK;
    if (event->err != GN_OK) {
        return;
    }
    GN_CHECK(!v->acknowledged);
    v->acknowledged = true;
    v->acknowledged_at = gn_testbed_now(s->testbed);
    v->before_crash = s->crashed_at < s->origin + s->head.begin;
    s->values_acknowledged++;
    gn_sim_keep_time(s, op, v->acknowledged_at - op->began);
    /* A crash during the put may have removed all the nodes that stored the value. */
    bool crashed = s->crashed_at >= op->began;
    v->orphaned = crashed && find_holder(s, v, NO_PLACE) == NO_PLACE;
    s->values_orphaned += v->orphaned;
    (void)gn_sim_holds(s, event->stored > 0 && (crashed || find_holder(s, v, NO_PLACE) != NO_PLACE), "put.stored",
                       "node %u: the put of value %u succeeded, but no node stored the value", op->place, v->number);
    (void)gn_sim_holds(s, event->stored == op->stored, "put.counted",
                       "node %u: the put of value %u reported %u replicas, but listed %u", op->place, v->number,
                       (unsigned)event->stored, op->stored);
}

enum read_kind { READ_PLAIN, READ_QUEUED, READ_PROBE };

static enum gn_err read_value(struct gn_sim *s, uint32_t place, uint32_t value, enum read_kind kind)
{
    struct gn_command c = {.type = s->head.providers ? GN_CMD_GET_PROVIDERS : GN_CMD_GET,
                           .target = s->values[value].target,
                           .kind = GN_RECORD_IMMUTABLE};
    struct gn_sim_op *op = gn_sim_op_take(s, GN_SIM_OP_GET, place, 0);

    if (!op) {
        return GN_E_NO_MEMORY;
    }
    op->queued = kind == READ_QUEUED;
    op->is_probe = kind == READ_PROBE;
    op->counted &= !op->is_probe;
    op->value = value;
    enum gn_err err = gn_sim_op_start(s, op, &c);
    s->gets_started += err != GN_E_AGAIN && kind != READ_PROBE;
    return err;
}

static bool is_value_readable(const struct gn_sim *s, const struct gn_sim_value *v)
{
    return v && v->acknowledged && !has_value_expired(s, v);
}

/* Returns a random value that is acknowledged and has not expired, or NULL if there is no such value. */
static const struct gn_sim_value *choose_readable_value(struct gn_sim *s, uint32_t place)
{
    const uint64_t stream = gn_draw(s->head.seed, place, GN_DRAW_WORKLOAD, gn_sim_now(s));

    while (s->values_expired < s->values_len && s->values[s->values_expired].expires_at > 0 &&
           has_value_expired(s, &s->values[s->values_expired])) {
        s->values_expired++;
    }
    const uint32_t len = s->values_len - s->values_expired;
    for (uint32_t i = 0, at = 0; len > 0 && i < VALUE_DRAWS + len; i++) {
        at = i < VALUE_DRAWS ? gn_draw_below(gn_draw_at(stream, i), len) : (at + 1U) % len;
        if (is_value_readable(s, &s->values[s->values_expired + at])) {
            return &s->values[s->values_expired + at];
        }
    }
    return NULL;
}

enum gn_err gn_sim_get(struct gn_sim *s, uint32_t place, uint32_t number)
{
    const struct gn_sim_value *v = find_value(s, number);

    if (!gn_sim_is_ready(s, place)) {
        return hold_op(s, GN_SIM_OP_GET, place);
    }
    /* A plan cannot know which puts succeed, and omitting the read would lower the rate of the workload. */
    v = is_value_readable(s, v) ? v : choose_readable_value(s, place);
    if (v) {
        return read_value(s, place, (uint32_t)(v - s->values), READ_PLAIN);
    }
    if (!s->has_put_failed) { /* The network is not to blame if nothing was written, or if all values have expired. */
        s->gets_skipped++;
        return GN_OK;
    }
    struct gn_sim_op *op = gn_sim_op_take(s, GN_SIM_OP_GET, place, 0);
    if (!op) {
        return GN_E_NO_MEMORY;
    }
    fail_unsent_op(s, op, GN_SIM_NO_VALUE);
    return GN_OK;
}

enum gn_err gn_sim_get_queued(struct gn_sim *s, uint32_t place, uint32_t number)
{
    const struct gn_sim_value *v = find_value(s, number);

    return is_value_readable(s, v) ? read_value(s, place, (uint32_t)(v - s->values), READ_QUEUED) : GN_E_NOT_FOUND;
}

enum gn_err gn_sim_hostile(struct gn_sim *s, uint32_t place, enum gn_adversary_kind kind, uint32_t number)
{
    const struct gn_sim_value *v = find_value(s, number);
    uint32_t nearest;
    struct gn_id id;
    unsigned bits = 0;

    if (number != GN_SIM_VALUE_NONE &&
        (!v || gn_id_is_zero(&v->target) || gn_oracle_nearest(&s->oracle, &nearest, 1, &v->target) == 0)) {
        return GN_OK;
    }
    make_target(&id, gn_draw(s->head.seed, place, GN_DRAW_FAULT, UINT64_C(1) << 36U));
    if (number != GN_SIM_VALUE_NONE) {
        bits = gn_id_common_bits(&v->target, &gn_testbed_contact(s->testbed, nearest)->id) + 1U;
        gn_adversary_id(&id, &v->target, bits, s->head.seed, place);
    }
    gn_sim_disturbed(s);
    return gn_adversary_add(s->adversary, place, kind, &id);
}

/* ---- The verdict on values ----
 *
 * A user's read never decides that a value is lost. Probes do: well-connected nodes read the value until one of them
 * finds it, or until GN_SIM_PROBES of them have failed. All values are probed after the measurement. A user's miss
 * starts the probes earlier only if the network cannot explain the miss, or if the value would expire before that time.
 */

static bool has_good_link(const struct gn_sim *s, uint32_t place)
{
    const struct gn_population *p = &s->head.population;

    return gn_testbed_net_is_good(p->len > 0 ? &p->nets[gn_population_find(p, place)] : &s->head.net);
}

/* Returns true if the node stores the value, but is not a server, so that no other node can read that copy. */
static bool has_private_copy(const struct gn_sim *s, uint32_t place, const struct gn_sim_value *v)
{
    return !s->places[place].listed && holds_value(s, place, v);
}

/* Returns a random node among those that can best test a value, or NO_PLACE if no node can. A node that has joined is
 * preferred, then a node that is not cut off, then a node with a good link, and then a node without a copy. */
static uint32_t choose_prober(struct gn_sim *s, const struct gn_sim_value *v)
{
    const struct gn_population *p = &s->head.population;
    const uint64_t draw = gn_sim_draw(s, v->number % s->head.nodes);
    const uint32_t groups = (uint32_t)gn_max(p->len, 1U), first = gn_draw_below(draw, s->head.nodes);
    uint32_t best = NO_PLACE;
    unsigned least = UINT_MAX;

    for (uint32_t g = 0; g < groups; g++) {
        const uint32_t group = (gn_population_find(p, first) + g) % groups, from = p->first[group];
        const uint32_t size = gn_population_size(p, group, s->head.nodes);
        const unsigned shared =
            size == 0 ? UINT_MAX : 4U * gn_population_is_in(p, s->isolated, from) + 2U * !has_good_link(s, from);
        for (uint32_t i = 0, seen = 0; i < size && seen < PROBER_CANDIDATES && shared < least; i++) {
            const uint32_t place = from + (first + i) % size;
            if (gn_sim_is_ready(s, place) && !has_private_copy(s, place, v)) {
                const unsigned flaws = 8U * !s->places[place].joined + shared + holds_value(s, place, v);
                best = flaws < least ? place : best;
                least = flaws < least ? flaws : least;
                seen++;
            }
        }
    }
    return best;
}

static void schedule_probe(struct gn_sim *s, struct gn_sim_value *v, gn_time_us after)
{
    v->probe_at = gn_testbed_now(s->testbed) + after;
    const enum gn_err err = gn_sim_alarm(s, v->probe_at, 0, GN_SIM_PROBE, (uint32_t)(v - s->values));
    s->err = s->err != GN_OK ? s->err : err;
}

/* Replaces the planned probes. Those that are in flight no longer count. */
static void start_probes(struct gn_sim *s, struct gn_sim_value *v, gn_time_us after)
{
    schedule_probe(s, v, after);
    v->probed_from = v->probe_at;
    v->misses = 0;
}

static gn_time_us time_until_last_probes(const struct gn_sim *s, const struct gn_sim_value *v)
{
    return gn_time_sub(time_until_expiry(s, v->expires_at), LAST_PROBES_SPAN);
}

static void stop_probes(struct gn_sim_value *v)
{
    v->probed_from = v->probe_at = 0;
}

/* Records that a value has no holder, or that its holders cannot be read. */
static void count_lost(struct gn_sim *s, struct gn_sim_value *v)
{
    uint32_t holders = 0;

    for (uint32_t i = 0; i < s->head.nodes; i++) {
        holders += holds_value(s, i, v);
    }
    GN_CHECK(v->acknowledged && !v->lost);
    v->lost = true;
    s->values_lost++;
    (void)gn_sim_holds(s, s->head.once, holders > 0 ? "value.readable" : "value.kept",
                       "value %u was acknowledged, but well-connected nodes cannot read it; %u nodes store it",
                       v->number, holders);
}

static void count_miss(struct gn_sim *s, struct gn_sim_value *v)
{
    if (++v->misses < GN_SIM_PROBES) {
        return;
    }
    stop_probes(v);
    if (!v->orphaned) {
        count_lost(s, v);
    }
}

enum gn_err gn_sim_probe(struct gn_sim *s, uint32_t value)
{
    struct gn_sim_value *v = &s->values[value];

    /* The alarms of replaced probes still fire, and an alarm without a delay can fire slightly late. */
    if (v->probe_at == 0 || v->probe_at > gn_testbed_now(s->testbed) || !is_value_readable(s, v)) {
        return GN_OK;
    }
    const gn_time_us interval = time_until_expiry(s, v->expires_at) / (GN_SIM_PROBES + 2U);
    const uint32_t reader = choose_prober(s, v);
    schedule_probe(s, v, gn_time_min(gn_time_max(interval, PROBE_INTERVAL_MIN), GN_SIM_PROBE_INTERVAL));
    if (reader == NO_PLACE) {
        count_miss(s, v);
        return s->err;
    }
    return read_value(s, reader, value, READ_PROBE);
}

/* Counts how many of the k nodes closest to a value store it. Kang et al. (2009) measured 18% in Kad. */
static void count_replicas(struct gn_sim *s, const struct gn_sim_value *v)
{
    uint32_t places[GN_SIM_K];
    size_t len = gn_oracle_nearest(&s->oracle, places, GN_SIM_K, &v->target);

    for (size_t i = 0; i < len; i++) {
        s->replicas_there += holds_value(s, places[i], v);
    }
    s->replicas_wanted += len;
}

enum gn_err gn_sim_read_all(struct gn_sim *s)
{
    s->has_read_all = true;
    for (uint32_t i = 0; i < s->values_len; i++) {
        struct gn_sim_value *v = &s->values[i];
        v->is_suspect = false;
        if (is_value_readable(s, v)) {
            count_replicas(s, v);
        }
        if (!v->lost) { /* A put that is still in flight has ended before the value's first probe. */
            start_probes(s, v, gn_time_min(GN_SIM_PROBE_INTERVAL * i / s->values_len, time_until_last_probes(s, v)));
        }
    }
    return s->err;
}

/* Returns true if a miss shows nothing about the value, because of a partition, the reader's clock or a disk error.
 * With a high disk error rate, several consecutive reads could otherwise miss a stored value by chance. */
static bool is_unsure(const struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event)
{
    const struct gn_sim_value *v = &s->values[op->value];

    return s->is_partitioned || op->excused || gn_testbed_wall_of(s->testbed, op->place) >= v->expires_at ||
           (s->head.net.disk_error_ppm > 0 && (event->err == GN_E_AGAIN || event->err == GN_E_IO) &&
            find_holder(s, v, NO_PLACE) != NO_PLACE);
}

/* Returns true if a DHT server stores the value, and the reader can reach that server. NO_PLACE reaches all servers. */
static bool is_served(const struct gn_sim *s, const struct gn_sim_value *v, uint32_t reader)
{
    uint32_t places[GN_ORACLE_MOST];
    const size_t len = gn_oracle_nearest(&s->oracle, places, GN_ORACLE_MOST, &v->target);

    for (size_t i = 0; i < len; i++) {
        if (holds_value(s, places[i], v) && (reader == NO_PLACE || gn_testbed_reaches(s->testbed, reader, places[i]))) {
            return true;
        }
    }
    return false;
}

/* Returns true if all nodes are alike and no link can be overloaded, so that a served value must be found. */
static bool is_network_plain(const struct gn_sim *s)
{
    const struct gn_testbed_net *net = &s->head.net;

    return s->head.population.len == 0 && gn_testbed_net_is_good(net) && net->up_kbit == 0 && net->down_kbit == 0;
}

/* Handles a miss before the final reads. A bad link, an overload or an outage can explain such a miss. */
static void judge_early_miss(struct gn_sim *s, struct gn_sim_value *v, const struct gn_sim_op *op)
{
    const gn_time_us until_last = time_until_last_probes(s, v);
    const bool has_server = is_served(s, v, op->place);
    const bool is_evidence =
        has_server ? is_network_plain(s) : until_last == 0 || find_holder(s, v, NO_PLACE) == NO_PLACE;

    v->is_suspect = !has_server;
    if (op->is_probe && is_evidence) {
        count_miss(s, v);
        return;
    }
    if (op->is_probe) {
        stop_probes(v);
    }
    if (is_evidence && (v->probe_at == 0 || v->probed_from > gn_testbed_now(s->testbed))) {
        start_probes(s, v, 0);
        count_miss(s, v);
    } else if (!has_server && v->probe_at == 0 && gn_sim_now(s) + until_last < s->head.work_end) {
        start_probes(s, v, until_last);
    }
}

static void confirm_value(struct gn_sim *s, struct gn_sim_value *v)
{
    if (v->orphaned) { /* The value was presumed lost, but a node that stores it has restarted. */
        v->orphaned = false;
        GN_CHECK(s->values_orphaned > 0);
        s->values_orphaned--;
    }
    v->is_suspect = false;
    stop_probes(v);
    (void)gn_sim_holds(s, true, "value.readable", "value %u", v->number);
}

void gn_sim_get_done(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *event)
{
    struct gn_sim_value *v = &s->values[op->value];

    if (!op->is_probe) {
        s->gets_succeeded += op->found;
        gn_group_stats_add_op(&s->groups, op->place, GN_GROUP_GET, op->found);
    }
    if (v->lost || (op->is_probe ? v->probe_at == 0 || op->began < v->probed_from : s->has_read_all)) {
        return;
    }
    if (op->found && (op->is_probe || !has_private_copy(s, op->place, v))) {
        confirm_value(s, v);
    } else if (op->found || has_value_expired(s, v) || is_unsure(s, op, event)) {
        return;
    } else if (s->has_read_all) {
        count_miss(s, v);
    } else if (v->orphaned) {
        stop_probes(v);
    } else {
        judge_early_miss(s, v, op);
    }
}

void gn_sim_judge_suspects(struct gn_sim *s)
{
    for (uint32_t i = 0; i < s->values_len; i++) {
        struct gn_sim_value *v = &s->values[i];
        if (v->is_suspect && !v->lost && !v->orphaned && !has_value_expired(s, v) && !is_served(s, v, NO_PLACE)) {
            count_lost(s, v);
        }
    }
}
