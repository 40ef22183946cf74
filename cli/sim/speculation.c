/* cli/sim/speculation.c - starts a child for each candidate, and uses the verdicts in their order. */
#include "cli/sim/speculation.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/array.h"
#include "cli/sim/children.h"

#define PROGRESS_EVERY GN_MS(200)
#define VERDICTS_MAX 10000000U

struct verdict {
    uint64_t child; /* The number of the child that is running the candidate, or 0 once the verdict is known. */
    enum gn_err err;
    gn_time_us failed_at; /* GN_TIME_NEVER if the candidate has passed. */
};

struct speculator {
    struct gn_speculation *options;
    const struct gn_plan *best, *candidate;
    struct gn_children children;
    uint64_t forks;
    struct verdict *verdicts; /* The candidates in the shrinker's order. The first options->runs are final. */
    size_t len, cap;
    size_t next;   /* The index of the candidate that the shrinker proposes next. */
    bool is_wrong; /* The last candidate in `verdicts` has not passed, although the shrinker assumed so. */
    enum gn_err err;
};

static struct verdict judge_candidate(const struct speculator *s)
{
    bool fails = false;
    gn_time_us at = 0;
    const enum gn_err err = s->options->oracle.fails(s->options->oracle.ctx, &fails, &at, s->candidate);

    return (struct verdict){.err = err, .failed_at = fails ? at : GN_TIME_NEVER};
}

static int print_verdict(void *ctx, uint64_t number)
{
    const struct verdict v = judge_candidate(ctx);

    (void)number;
    return printf("%" PRIu64 " %d", v.failed_at, (int)v.err) < 0;
}

static struct verdict parse_verdict(const struct gn_child_end *end)
{
    struct verdict v = {.err = GN_E_IO};
    char *rest = NULL;

    if (!end->killed && end->code == 0) {
        v.failed_at = strtoull(end->out, &rest, 10);
        v.err = (enum gn_err)strtol(rest, NULL, 10);
    }
    if (v.err == GN_E_IO) {
        (void)fputs(end->err, stderr);
    }
    return v;
}

static void await_verdict(struct speculator *s)
{
    struct gn_speculation *o = s->options;
    struct gn_child_end end;
    const enum gn_err err = gn_children_wait(&s->children, &end, PROGRESS_EVERY);

    s->err = err == GN_OK || err == GN_E_TIMEOUT ? o->on_progress(o->ctx, s->best, 0) : err;
    for (size_t i = (size_t)o->runs; err == GN_OK && s->err == GN_OK && i < s->len; i++) {
        struct verdict *v = &s->verdicts[i];
        *v = v->child == end.number ? parse_verdict(&end) : *v;
        if (v->child == 0 && (v->err != GN_OK || v->failed_at != GN_TIME_NEVER)) {
            s->is_wrong = true;
            s->len = i + 1U;
        }
        o->runs += v->child == 0 && o->runs == i;
    }
}

static enum gn_err start_candidate(struct speculator *s)
{
    while (s->err == GN_OK && !s->is_wrong && s->children.running >= s->options->jobs) {
        await_verdict(s);
    }
    if (s->err != GN_OK || s->is_wrong || s->len == s->options->runs_max) {
        return GN_E_CANCELLED;
    }
    struct verdict v = {.child = ++s->forks, .failed_at = GN_TIME_NEVER};
    enum gn_err err = GN_ARRAY_RESERVE(gn_alloc_default(), &s->verdicts, &s->cap, s->len + 1U, 64U, VERDICTS_MAX);
    if (err == GN_OK && s->len == 0) {
        v = judge_candidate(s);
        s->options->runs++;
    } else if (err == GN_OK) {
        err = gn_children_fork(&s->children, v.child, print_verdict, s);
    }
    if (err == GN_OK) {
        s->verdicts[s->len++] = v;
    }
    return err;
}

static enum gn_err predict_verdict(void *ctx, bool *same, gn_time_us *at, const struct gn_plan *candidate)
{
    struct speculator *s = ctx;

    s->candidate = candidate;
    const enum gn_err err = s->next < s->len ? GN_OK : start_candidate(s);
    if (err != GN_OK) {
        return err;
    }
    const struct verdict *v = &s->verdicts[s->next++];
    *at = v->failed_at;
    *same = v->failed_at != GN_TIME_NEVER;
    return v->err;
}

/* Shrinks a new copy of the plan until the shrinker ends, or a prediction is wrong. */
static enum gn_err shrink_copy(struct speculator *s, struct gn_plan *out, const struct gn_plan *plan)
{
    enum gn_err err = GN_OK;

    s->next = out->len = 0;
    s->is_wrong = false;
    out->head = plan->head;
    for (size_t i = 0; err == GN_OK && i < plan->len; i++) {
        err = gn_plan_add(out, &plan->entries[i]);
    }
    err = err == GN_OK ? gn_shrink(out, &(struct gn_shrink_oracle){.ctx = s, .fails = predict_verdict}) : err;
    while (s->err == GN_OK && s->options->runs < s->len) {
        await_verdict(s);
    }
    gn_children_signal(&s->children, SIGTERM);
    return s->err != GN_OK ? s->err : err;
}

enum gn_err gn_speculation_shrink(struct gn_speculation *options, struct gn_plan *out, const struct gn_plan *plan)
{
    struct speculator s = {.options = options, .best = out};
    struct gn_child_end end;
    enum gn_err err;

    gn_children_init(&s.children);
    do {
        err = shrink_copy(&s, out, plan);
    } while (s.is_wrong && s.err == GN_OK);
    while (gn_children_wait(&s.children, &end, GN_SECONDS(10)) == GN_OK) { /* Whole nodes remove their folders. */
    }
    gn_children_end(&s.children);
    gn_alloc_free(gn_alloc_default(), s.verdicts);
    return err;
}
