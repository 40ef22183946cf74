/* sim/report/recorder.c - collects the data for a report during a run. */
#include "sim/report/recorder.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"

#define WINDOW GN_SECONDS(1) /* Initial duration of one time window in the report's time series. */
#define CLUSTER_LEAST 3U     /* A mass crash needs at least this many crashes within one second. */
#define CLUSTER_PERCENT 5U   /* A mass crash must also affect at least this percentage of the nodes. */

enum gn_err gn_recorder_new(struct gn_recorder **out, const struct gn_alloc *alloc)
{
    struct gn_recorder *r = gn_alloc_zeroed(alloc, 1, sizeof *r);

    *out = NULL;
    if (!r) {
        return GN_E_NO_MEMORY;
    }
    r->alloc = alloc;
    gn_series_init(&r->series, WINDOW);
    if (gn_trail_init(&r->trail, alloc) != GN_OK) {
        gn_alloc_free(alloc, r);
        return GN_E_NO_MEMORY;
    }
    *out = r;
    return GN_OK;
}

void gn_recorder_free(struct gn_recorder *r)
{
    if (r) {
        gn_trail_fini(&r->trail);
        gn_alloc_free(r->alloc, r);
    }
}

void gn_recorder_plan(struct gn_recorder *r, gn_time_us begin, gn_time_us work_end)
{
    r->begin = begin;
    r->work_end = gn_time_max(begin, work_end);
}

void gn_recorder_count(struct gn_recorder *r, unsigned line, gn_time_us at, uint64_t value)
{
    r->now = gn_time_max(r->now, at);
    gn_series_add(&r->series, line, at, value);
}

void gn_recorder_total(struct gn_recorder *r, unsigned line, gn_time_us at, uint64_t total)
{
    GN_CHECK(line < GN_SERIES_LINES && total >= r->seen[line]);
    gn_recorder_count(r, line, at, total - r->seen[line]);
    r->seen[line] = total;
}

void gn_recorder_life(struct gn_recorder *r, uint32_t place, gn_time_us at, bool begins)
{
    struct gn_trail_entry entry = {.at = at, .until = at, .from = place, .to = place};

    entry.kind = begins ? GN_TRAIL_STARTS : GN_TRAIL_CRASHES;
    gn_trail_add(&r->trail, &entry);
    gn_recorder_count(r, begins ? GN_SERIES_STARTS : GN_SERIES_CRASHES, at, 1);
    if (!begins && r->crashed++ == 0) {
        r->crashed_at = at;
    }
}

bool gn_recorder_tick(struct gn_recorder *r, gn_time_us at, uint32_t up)
{
    uint32_t crashed = r->crashed;
    bool cluster = crashed >= CLUSTER_LEAST && crashed * 100U >= (up + crashed) * CLUSTER_PERCENT;
    char label[GN_RECORDER_LABEL];

    gn_recorder_count(r, GN_SERIES_TICKS, at, 1);
    gn_recorder_count(r, GN_SERIES_UP, at, up);
    if (cluster) {
        (void)snprintf(label, sizeof label, "%u nodes crash", (unsigned)crashed);
        gn_recorder_fault_begins(r, label, r->crashed_at);
        gn_recorder_fault_ends(r, label, r->crashed_at);
    }
    r->crashed = 0;
    return cluster;
}

void gn_recorder_groups(struct gn_recorder *r, gn_time_us at, const struct gn_group_results *groups)
{
    for (unsigned i = 0; i < groups->len; i++) {
        const struct gn_group_result *g = &groups->list[i];
        unsigned line = GN_SERIES_GROUPS + i * GN_SERIES_PER_GROUP; /* The order is that of gn_series_name. */
        gn_recorder_count(r, line++, at, g->starts - g->stops);
        gn_recorder_total(r, line++, at, g->bytes);
        for (const struct gn_group_metric *m = g->ops; m <= &g->ops[GN_GROUP_MEASURED]; m++) {
            gn_recorder_total(r, line++, at, m->count);
            gn_recorder_total(r, line++, at, m->ok);
            gn_recorder_total(r, line++, at, m->timed);
            gn_recorder_total(r, line++, at, m->sum_us);
        }
    }
}

void gn_recorder_lookup(struct gn_recorder *r, gn_time_us at, gn_time_us latency, unsigned hops)
{
    bool early = at < r->begin + (r->work_end - r->begin) / 2U;

    gn_series_add_latency(&r->series, at, latency);
    gn_spread_add(early ? &r->early : &r->late, latency);
    if (hops > 0) {
        r->hops[hops < GN_RECORDER_HOPS ? hops : GN_RECORDER_HOPS - 1U]++;
    }
}

void gn_recorder_fault_begins(struct gn_recorder *r, const char *label, gn_time_us at)
{
    gn_recorder_fault_ends(r, label, at);
    if (r->faults_len == GN_RECORDER_FAULTS) {
        r->faults_more++;
        return;
    }
    struct gn_recorder_fault *f = &r->faults[r->faults_len++];
    (void)snprintf(f->label, sizeof f->label, "%s", label);
    f->from = at;
    f->to = GN_TIME_NEVER;
}

void gn_recorder_fault_ends(struct gn_recorder *r, const char *label, gn_time_us at)
{
    for (uint32_t i = r->faults_len; i > 0; i--) {
        struct gn_recorder_fault *f = &r->faults[i - 1U];
        if (f->to == GN_TIME_NEVER && strncmp(f->label, label, sizeof f->label - 1U) == 0) {
            f->to = at;
            return;
        }
    }
}

static struct gn_recorder_claim *claim_of(struct gn_recorder *r, const char *name)
{
    for (uint32_t i = 0; i < r->claims_len; i++) {
        if (r->claims[i].name == name) {
            /* Compare pointers first, because a name is usually the same string literal. */
            return &r->claims[i];
        }
    }
    for (uint32_t i = 0; i < r->claims_len; i++) {
        if (strcmp(r->claims[i].name, name) == 0) {
            return &r->claims[i];
        }
    }
    if (r->claims_len == GN_RECORDER_CLAIMS) {
        r->claims[GN_RECORDER_CLAIMS - 1U].name = "others";
        return &r->claims[GN_RECORDER_CLAIMS - 1U];
    }
    r->claims[r->claims_len].name = name;
    return &r->claims[r->claims_len++];
}

bool gn_recorder_claim(struct gn_recorder *r, const char *name, bool holds)
{
    struct gn_recorder_claim *c = claim_of(r, name);

    c->checked++;
    c->violated += !holds;
    return !holds && c->violated == 1;
}

void gn_recorder_scene(struct gn_recorder *r, const char *invariant, gn_time_us at, uint32_t focus)
{
    if (r->scenes_len == GN_RECORDER_SCENES) {
        return;
    }
    struct gn_recorder_scene *s = &r->scenes[r->scenes_len++];
    s->invariant = invariant;
    s->at = at;
    s->focus = focus;
    s->len = (uint32_t)gn_trail_last(&r->trail, s->events, GN_RECORDER_SCENE, focus);
}
