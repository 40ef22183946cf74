/* sim/run/record.c - passes the events of a run to the recorder. Does nothing if no report was requested. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "sim/report/recorder.h"
#include "sim/run/action.h"
#include "sim/run/state.h"

#define TABLES_A_TICK 2U /* Routing tables sampled for dead contacts in each virtual second. */

static gn_time_us time_since_origin(const struct gn_sim *s)
{
    return gn_testbed_now(s->testbed) - s->origin;
}

/* ---- Packets, nodes and operations ---- */

static void on_packet(void *ctx, const struct gn_testbed_packet *p)
{
    static const uint8_t kinds[] = {[GN_TESTBED_SENT] = GN_TRAIL_ARRIVES,
                                    [GN_TESTBED_LOST] = GN_TRAIL_LOST,
                                    [GN_TESTBED_CUT_OFF] = GN_TRAIL_CUT,
                                    [GN_TESTBED_NO_NODE] = GN_TRAIL_NOBODY_THERE,
                                    [GN_TESTBED_REFUSED] = GN_TRAIL_REFUSED};
    struct gn_sim *s = ctx;
    struct gn_recorder *r = s->recorder;
    unsigned method = p->method < GN_SERIES_METHODS ? p->method : 0;
    bool leaves = p->fate == GN_TESTBED_SENT || p->fate == GN_TESTBED_LOST || p->fate == GN_TESTBED_CUT_OFF ||
                  p->to == GN_TESTBED_NOWHERE;
    struct gn_trail_entry entry = {.at = time_since_origin(s),
                                   .until = p->fate == GN_TESTBED_SENT ? p->arrives - s->origin : time_since_origin(s),
                                   .from = p->from,
                                   .to = p->to,
                                   .kind = kinds[p->fate],
                                   .method = p->method,
                                   .reply = p->reply,
                                   .stream = p->via == GN_VIA_STREAM};

    gn_trail_add(&r->trail, &entry);
    if (leaves) {
        gn_recorder_count(r, GN_SERIES_PACKETS + method, entry.at, 1);
        gn_recorder_count(r, GN_SERIES_BYTES + method, entry.at, p->bytes);
        gn_recorder_count(r, GN_SERIES_FOR + (p->why < GN_SERIES_WHYS ? p->why : GN_SERIES_WHYS - 1U), entry.at,
                          p->bytes);
    }
    if (p->fate == GN_TESTBED_LOST || p->fate == GN_TESTBED_CUT_OFF) {
        gn_recorder_count(r, p->fate == GN_TESTBED_LOST ? GN_SERIES_DROPPED : GN_SERIES_CUT, entry.at, 1);
    }
}

void gn_sim_record_begin(struct gn_sim *s, struct gn_testbed_hooks *hooks)
{
    if (s->recorder) {
        gn_recorder_plan(s->recorder, s->head.begin, s->head.work_end);
        hooks->packet = on_packet;
    }
}

void gn_sim_record_life(struct gn_sim *s, uint32_t place, bool begins)
{
    if (s->recorder) {
        gn_recorder_life(s->recorder, place, time_since_origin(s), begins);
    }
}

void gn_sim_record_op(struct gn_sim *s, const struct gn_sim_op *op, const struct gn_op_event *end)
{
    if (s->recorder) {
        struct gn_trail_entry entry = {
            .at = time_since_origin(s), .until = time_since_origin(s), .from = op->place, .to = op->place};
        entry.kind = end ? GN_TRAIL_OP_ENDS : GN_TRAIL_OP_BEGINS;
        entry.method = (uint8_t)op->type;
        entry.error = end ? (uint8_t)end->err : 0;
        gn_trail_add(&s->recorder->trail, &entry);
        if (end && op->type == GN_SIM_OP_GET && !op->is_probe) {
            gn_recorder_count(s->recorder, GN_SERIES_READS_ENDED, time_since_origin(s), 1);
            gn_recorder_count(s->recorder, GN_SERIES_READS_FOUND, time_since_origin(s), op->found);
        }
    }
}

void gn_sim_record_lookup(struct gn_sim *s, gn_time_us elapsed, unsigned hops)
{
    if (s->recorder) {
        gn_recorder_lookup(s->recorder, time_since_origin(s), elapsed, hops);
    }
}

/* ---- Faults and invariant checks ---- */

void gn_sim_record_fault(struct gn_sim *s, const char *label, bool begins)
{
    struct gn_recorder *r = s->recorder;
    char text[GN_RECORDER_LABEL + 32U];

    if (!r) {
        return;
    }
    if (begins) {
        gn_recorder_fault_begins(r, label, time_since_origin(s));
        return;
    }
    if (r->graphs_len == 0) {
        (void)snprintf(text, sizeof text, "%s, just before its end", label);
        gn_sim_record_graph(s, text);
    }
    gn_recorder_fault_ends(r, label, time_since_origin(s));
}

void gn_sim_record_entry(struct gn_sim *s, const struct gn_plan_entry *e)
{
    const struct gn_action *a = &s->actions[e->act];
    bool elsewhere = e->act == GN_ACTION_CUT || e->act == GN_ACTION_SPLIT || e->act == GN_ACTION_HEAL ||
                     e->act == GN_ACTION_SEVER || e->act == GN_ACTION_ISOLATE || e->act == GN_ACTION_RECONNECT ||
                     e->act == GN_ACTION_CRASH ||
                     e->act == GN_ACTION_LEAVE; /* These actions are recorded by the functions that execute them. */
    char label[GN_RECORDER_LABEL];

    if (!s->recorder || a->kind != GN_ACTION_FAULT || elsewhere) {
        return;
    }
    if (!a->worldwide) {
        gn_recorder_count(s->recorder, GN_SERIES_FAULTS, time_since_origin(s), 1);
        return;
    }
    char number[24] = "";
    if (a->args[0].shape != GN_SHAPE_NONE) {
        (void)snprintf(number, sizeof number, " %llu", (unsigned long long)e->args[0]);
    }
    (void)snprintf(label, sizeof label, "%s %s%s", a->name, a->words ? a->words[e->word] : "", number);
    gn_recorder_fault_begins(s->recorder, label, time_since_origin(s));
    gn_recorder_fault_ends(s->recorder, label, time_since_origin(s));
}

/* Returns the node index from a violation message that starts with "node N", or GN_TRAIL_NOBODY for any other
 * message. */
static uint32_t place_in(const struct gn_sim *s, const char *text)
{
    static const char before[] = "node ";
    uint64_t place = 0;
    const char *c = text + sizeof before - 1U;

    if (strncmp(text, before, sizeof before - 1U) != 0 || *c < '0' || *c > '9') {
        return GN_TRAIL_NOBODY;
    }
    for (; *c >= '0' && *c <= '9' && place <= s->head.nodes; c++) {
        place = place * 10U + (uint64_t)(*c - '0');
    }
    return place < s->head.nodes ? (uint32_t)place : GN_TRAIL_NOBODY;
}

void gn_sim_record_claim(struct gn_sim *s, const char *invariant, const char *failure)
{
    struct gn_recorder *r = s->recorder;

    if (r && gn_recorder_claim(r, invariant, failure == NULL) && failure) {
        gn_recorder_scene(r, invariant, time_since_origin(s), place_in(s, failure));
    }
}

/* ---- Per-second samples ---- */

/* Adds a node's contacts to `out`, and counts a contact as dead if its node is down or has not joined. */
static void count_dead_contacts(struct gn_sim *s, uint32_t place, struct gn_recorder_tables *out)
{
    const struct gn_overlay *o = gn_testbed_overlay(s->testbed, place);

    out->tables++;
    for (unsigned i = 0; i < gn_overlay_buckets_len(o); i++) {
        size_t len = gn_sim_peers(s, place, i);
        unsigned bucket = i < GN_RECORDER_BUCKETS ? i : GN_RECORDER_BUCKETS - 1U;
        for (size_t j = 0; j < len; j++) {
            out->contacts[bucket]++;
            out->dead[bucket] += gn_oracle_find(&s->oracle, &s->inspectors[0].peers[j].contact.id) == GN_ORACLE_NONE;
        }
    }
}

static void record_dead_contacts(struct gn_sim *s, struct gn_recorder *r)
{
    uint64_t tick = gn_series_total(&r->series, GN_SERIES_TICKS) * TABLES_A_TICK;
    struct gn_recorder_tables seen = {0};
    uint64_t contacts = 0, dead = 0;

    for (unsigned i = 0; i < TABLES_A_TICK; i++) {
        uint32_t place = (uint32_t)((tick + i) % s->head.nodes);
        if (s->places[place].joined) {
            count_dead_contacts(s, place, &seen);
        }
    }
    for (unsigned i = 0; i < GN_RECORDER_BUCKETS; i++) {
        contacts += seen.contacts[i];
        dead += seen.dead[i];
    }
    gn_recorder_count(r, GN_SERIES_CONTACTS, time_since_origin(s), contacts);
    gn_recorder_count(r, GN_SERIES_DEAD, time_since_origin(s), dead);
}

static void record_totals(struct gn_sim *s, struct gn_recorder *r)
{
    gn_recorder_total(r, GN_SERIES_LOOKUPS, time_since_origin(s), s->lookups_judged);
    gn_recorder_total(r, GN_SERIES_RIGHT, time_since_origin(s), s->lookups_succeeded);
    gn_recorder_total(r, GN_SERIES_PUTS, time_since_origin(s), s->puts_started);
    gn_recorder_total(r, GN_SERIES_STORED, time_since_origin(s), s->values_acknowledged);
    gn_recorder_total(r, GN_SERIES_READS, time_since_origin(s), s->gets_started);
    gn_recorder_total(r, GN_SERIES_LOST, time_since_origin(s), s->values_lost);
    gn_recorder_total(r, GN_SERIES_VIOLATED, time_since_origin(s), s->claims.violated);
}

void gn_sim_record_tick(struct gn_sim *s)
{
    struct gn_recorder *r = s->recorder;

    if (r) {
        bool cluster = gn_recorder_tick(r, time_since_origin(s), s->joined);
        gn_recorder_groups(r, time_since_origin(s), &s->groups.results);
        record_dead_contacts(s, r);
        record_totals(s, r);
        if (cluster && r->graphs_len == 0) {
            gn_sim_record_graph(s, "just after the crash");
        }
    }
}

void gn_sim_record_last(struct gn_sim *s)
{
    struct gn_recorder *r = s->recorder;
    uint32_t step = s->head.nodes / GN_SIM_RECORD_TABLES + 1U;

    if (!r) {
        return;
    }
    record_totals(s, r);
    memset(&r->tables, 0, sizeof r->tables);
    for (uint32_t place = 0; place < s->head.nodes; place += step) {
        if (s->places[place].joined) {
            count_dead_contacts(s, place, &r->tables);
        }
    }
    gn_sim_record_graph(s, "at the end");
}
