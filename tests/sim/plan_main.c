/* tests/sim/plan_main.c - for mutants.sh: the simulator with one line of the overlay broken.
 *
 *     run SCENARIO NODES SEED SECONDS           prints violations and the invariant of the first one, or "-"
 *     replay FILE                               the same, of a plan
 *     shrink SCENARIO NODES SEED SECONDS FILE   makes the plan small, writes it, prints nodes, entries, runs, invariant
 *     history SEEDS                             kv-history with seeds 1 to SEEDS, the same
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/models/spaces/trial.h"
#include "sim/replay/plan_parse.h"
#include "sim/replay/plan_text.h"
#include "sim/replay/reproduce.h"
#include "sim/replay/shrink.h"
#include "sim/run/expand.h"
#include "sim/run/sim.h"

#define FILE_MAX (1U << 20U)

static int run(const struct gn_sim_options *o)
{
    struct gn_sim_report report;
    struct gn_sim *s = NULL;

    if (gn_sim_new(&s, o) != GN_OK || gn_sim_run(s, gn_sim_end(s)) != GN_OK) {
        return 1;
    }
    gn_sim_report(s, &report);
    (void)printf("%" PRIu64 " %s\n", report.claims.violated,
                 report.claims.failures_len > 0 ? report.claims.failures[0].invariant : "-");
    gn_sim_free(s);
    return 0;
}

static int replay(const char *path)
{
    char *text = malloc(FILE_MAX);
    FILE *file = fopen(path, "r");
    struct gn_text_error e = {0};
    struct gn_plan p;
    int code = 1;

    gn_plan_init(&p, gn_alloc_default());
    if (text && file && gn_plan_parse(&p, &e, gn_slice_of(text, fread(text, 1, FILE_MAX, file))) == GN_OK) {
        code = run(&(struct gn_sim_options){.plan = &p});
    } else {
        (void)fprintf(stderr, "%s:%u: %s\n", path, e.line, e.why);
    }
    if (file) {
        (void)fclose(file);
    }
    free(text);
    gn_plan_fini(&p);
    return code;
}

static int write_plan(const struct gn_plan *p, const char *path)
{
    char text[GN_PLAN_TEXT_HEAD_MAX];
    FILE *file = fopen(path, "w");

    if (!file) {
        return 1;
    }
    (void)gn_plan_text_head(text, p);
    (void)fputs(text, file);
    for (size_t i = 0; i < p->len; i++) {
        (void)gn_plan_text_entry(text, &p->entries[i]);
        (void)fputs(text, file);
    }
    (void)gn_plan_text_end(text, p->len);
    (void)fputs(text, file);
    return fclose(file);
}

static int shrink(const struct gn_sim_options *o, const char *path)
{
    struct gn_trial trial = {0};
    struct gn_plan p;

    gn_plan_init(&p, gn_alloc_default());
    if (gn_sim_head(&p.head, o) != GN_OK || gn_expand_all(&p, &p.head, o->scenario, NULL) != GN_OK ||
        gn_shrink(&p, &(struct gn_shrink_oracle){.ctx = &trial, .fails = gn_trial_fails}) != GN_OK) {
        (void)fprintf(stderr, "nothing fails\n");
        return 1;
    }
    (void)snprintf(p.build, sizeof p.build, "mutant");
    (void)printf("%zu %zu %" PRIu64 " %s\n", gn_plan_places(&p), p.len, trial.runs, trial.wanted.invariant);
    int code = write_plan(&p, path);
    gn_plan_fini(&p);
    return code;
}

static int history(uint64_t seeds)
{
    char first[GN_SIM_FAILURE_TEXT] = "-";
    uint64_t violated = 0;

    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct gn_ktrial_report r;
        struct gn_ktrial *t = NULL;
        enum gn_err err = gn_ktrial_new(&t, &(struct gn_ktrial_options){.seed = seed, .duration = GN_MINUTES(3)});

        while (!err && !gn_ktrial_is_over(t)) {
            err = gn_ktrial_run(t);
        }
        if (err) {
            return 1;
        }
        gn_ktrial_report(t, &r);
        if (violated == 0 && r.claims.violated > 0) {
            (void)snprintf(first, sizeof first, "%s", r.claims.failures[0].invariant);
        }
        violated += r.claims.violated;
        gn_ktrial_free(t);
    }
    (void)printf("%" PRIu64 " %s\n", violated, first);
    return 0;
}

int main(int argc, char **argv)
{
    struct gn_sim_options o = {.scenario = argc > 2 ? gn_scenario_find(argv[2]) : NULL};

    if (argc == 3 && strcmp(argv[1], "history") == 0) {
        return history(strtoull(argv[2], NULL, 10));
    }
    if (argc == 3 && strcmp(argv[1], "replay") == 0) {
        return replay(argv[2]);
    }
    if (!o.scenario || argc < 6) {
        return 2;
    }
    o.nodes = (uint32_t)strtoul(argv[3], NULL, 10);
    o.seed = strtoull(argv[4], NULL, 10);
    o.duration = GN_SECONDS(strtoull(argv[5], NULL, 10));
    return argc == 7 && strcmp(argv[1], "shrink") == 0 ? shrink(&o, argv[6]) : run(&o);
}
