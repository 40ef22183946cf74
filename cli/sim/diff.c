/* cli/sim/diff.c - `ghostnet sim diff`: finds the first difference between two plans or two digest files. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_file.h"
#include "cli/sim/cli_sim.h"
#include "rpc/json/json.h"
#include "sim/replay/plan_text.h"
#include "sim/run/action.h"

/* One of the two runs that are compared. */
struct side {
    const char *path;
    bool is_plan;
    struct gn_plan plan;
    struct gn_sim_options options;
    struct gn_latency_matrix matrix;
    struct gn_digest digest;
};

static int load_digest(struct side *s, struct gn_slice text)
{
    struct gn_text_error e;

    return gn_digest_parse(&s->digest, &e, text) == GN_OK
               ? -1
               : gn_cli_fail(GN_EXIT_FAILED, "%s:%u: %s", s->path, e.line, e.why);
}

static int load_side(const struct gn_cli *cli, struct side *s)
{
    char why[GN_OS_FILE_WHY_MAX];
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = gn_os_file_read_text(gn_alloc_default(), &text, &len, why, s->path, GN_DIGEST_BYTES_MAX);
    int code = -1;

    if (err != GN_OK) {
        return gn_cli_fail(err == GN_E_NOT_FOUND ? GN_EXIT_NOT_FOUND : GN_EXIT_FAILED, "cannot read %s: %s", s->path,
                           why);
    }
    s->is_plan = len >= strlen(GN_PLAN_TEXT_MAGIC) && memcmp(text, GN_PLAN_TEXT_MAGIC, strlen(GN_PLAN_TEXT_MAGIC)) == 0;
    if (!s->is_plan) {
        code = load_digest(s, gn_slice_of(text, len));
    }
    gn_alloc_free(gn_alloc_default(), text);
    if (s->is_plan) {
        code = gn_cli_sim_load_plan(cli, &s->plan, s->path);
        s->options.plan = &s->plan;
    }
    if (s->is_plan && code < 0) {
        code = gn_cli_sim_load_plan_matrix(cli, &s->options, &s->matrix, s->path);
    }
    return code;
}

/* Runs a plan through the second `last` to compute its digest. Returns -1 on success, or the exit code after an
 * error or interrupt. */
static int build_digest(struct side *s, uint64_t events_of, uint64_t last)
{
    struct gn_sim *sim = NULL;
    enum gn_err err;

    if (!s->is_plan) {
        return -1;
    }
    gn_digest_fini(&s->digest);
    gn_digest_init(&s->digest, gn_alloc_default(), events_of);
    s->options.watch = &s->digest.watch;
    err = gn_sim_new(&sim, &s->options);
    for (uint64_t i = 0; err == GN_OK && i <= last && !gn_sim_is_over(sim); i++) {
        err = gn_sim_run(sim, gn_sim_now(sim) + GN_SECONDS(1));
        if (gn_cli_sim_is_interrupted()) {
            gn_sim_free(sim);
            return GN_EXIT_INTERRUPTED;
        }
    }
    gn_sim_free(sim);
    if (err != GN_OK || s->digest.no_memory) {
        return gn_cli_fail(GN_EXIT_FAILED, "cannot finish running %s: %s", s->path,
                           gn_err_text(err != GN_OK ? err : GN_E_NO_MEMORY));
    }
    return -1;
}

static void print_side(const struct side *s, const struct gn_testbed_event *e, bool ended)
{
    if (ended) {
        (void)printf("  %s: no further event in this second\n", s->path);
        return;
    }
    if (e->kind == GN_TESTBED_ENTRY) {
        (void)printf("  %s: at %.6f s, node %" PRIu32 " gets the plan action '%s'; resulting hash %016" PRIx64 "\n",
                     s->path, (double)e->at / 1e6, e->place, e->number < GN_ACTIONS ? gn_actions[e->number].name : "?",
                     e->hash);
        return;
    }
    (void)printf("  %s: at %.6f s, node %" PRIu32 " handles a %s event from node %" PRIu32 " (sequence number %" PRIu32
                 "); resulting hash %016" PRIx64 "\n",
                 s->path, (double)e->at / 1e6, e->place, gn_testbed_event_name(e->kind), e->from, e->number, e->hash);
}

static json_t *event_json(const struct gn_testbed_event *e, bool ended)
{
    char hash[17];

    (void)snprintf(hash, sizeof hash, "%016" PRIx64, e->hash);
    return ended ? json_null()
                 : json_pack("{s:f,s:I,s:I,s:I,s:s,s:s}", "at_s", (double)e->at / 1e6, "node", (json_int_t)e->place,
                             "from", (json_int_t)e->from, "number", (json_int_t)e->number, "kind",
                             gn_testbed_event_name(e->kind), "hash", hash);
}

static void print_json(const struct gn_digest_difference *d)
{
    json_t *doc = json_pack("{s:b}", "same", d->same);

    if (!d->same) {
        (void)json_object_set_new(doc, "second", json_integer((json_int_t)d->second));
    }
    if (d->has_events) {
        (void)json_object_set_new(doc, "a", event_json(&d->a, d->ended_a));
        (void)json_object_set_new(doc, "b", event_json(&d->b, d->ended_b));
    }
    char *text = doc ? json_dumps(doc, GN_JSON_PRINTED) : NULL;
    (void)puts(text ? text : "{}");
    free(text);
    json_decref(doc);
}

static int print_difference(const struct gn_cli *cli, const struct side *a, const struct side *b,
                            const struct gn_digest_difference *d)
{
    if (cli->json) {
        print_json(d);
    } else if (d->same) {
        (void)printf("the runs are identical for all %zu simulated seconds\n", a->digest.seconds_len);
    } else if (d->shorter && !d->has_events) {
        (void)printf("the runs are the same for %" PRIu64 " seconds, and then one run ends\n", d->second);
    } else {
        (void)printf("the runs first differ in second %" PRIu64 "\n", d->second);
        if (d->has_events) {
            print_side(a, &d->a, d->ended_a);
            print_side(b, &d->b, d->ended_b);
        } else {
            (void)printf("  to find the node and the event, record both digest files with --events-of %" PRIu64
                         ", or compare the plans\n",
                         d->second);
        }
    }
    return d->same ? GN_EXIT_DONE : GN_EXIT_FAILED;
}

/* Compares the digests of both sides. If two plans differ, runs them again to record the events of the first
 * differing second. Returns -1 on success, or the exit code. */
static int compare_sides(struct gn_digest_difference *d, struct side *a, struct side *b)
{
    int code = build_digest(a, GN_DIGEST_NO_SECOND, UINT64_MAX);

    code = code < 0 ? build_digest(b, GN_DIGEST_NO_SECOND, UINT64_MAX) : code;
    if (code >= 0) {
        return code;
    }
    gn_digest_compare(d, &a->digest, &b->digest);
    if (!d->same && a->is_plan && b->is_plan) {
        code = build_digest(a, d->second, d->second);
        code = code < 0 ? build_digest(b, d->second, d->second) : code;
        gn_digest_compare(d, &a->digest, &b->digest);
    }
    return code;
}

int gn_cli_sim_diff(struct gn_cli *cli)
{
    struct side sides[2] = {{.path = cli->args[0]}, {.path = cli->args[1]}};
    struct gn_digest_difference d = {0};
    int code = -1;

    gn_cli_sim_hold_interrupts();
    for (size_t i = 0; i < 2; i++) {
        gn_plan_init(&sides[i].plan, gn_alloc_default());
        gn_digest_init(&sides[i].digest, gn_alloc_default(), GN_DIGEST_NO_SECOND);
    }
    for (size_t i = 0; code < 0 && i < 2; i++) {
        code = gn_cli_sim_parse_limits(cli, &sides[i].options.memory_max) ? load_side(cli, &sides[i]) : GN_EXIT_USAGE;
    }
    if (code < 0 && sides[0].is_plan != sides[1].is_plan) {
        code = gn_cli_fail(GN_EXIT_USAGE,
                           "cannot compare a plan with a digest file: expected two plans or two digest files");
    }
    if (code < 0) {
        code = compare_sides(&d, &sides[0], &sides[1]);
    }
    /* The exit codes follow diff(1): 0 for equal, 1 for different and 2 for an error. */
    code = code < 0 ? print_difference(cli, &sides[0], &sides[1], &d) : code == GN_EXIT_FAILED ? GN_EXIT_USAGE : code;
    for (size_t i = 0; i < 2; i++) {
        gn_plan_fini(&sides[i].plan);
        gn_digest_fini(&sides[i].digest);
        gn_latency_matrix_free(&sides[i].matrix);
    }
    return code;
}
