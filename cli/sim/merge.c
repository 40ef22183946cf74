/* cli/sim/merge.c - `ghostnet sim merge`: combines results from several machines into one sweep. */
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/sim/cli_sim.h"

static json_int_t seed_of(const json_t *doc)
{
    return json_integer_value(json_object_get(doc, "seed"));
}

static int by_seed(const void *a, const void *b)
{
    json_int_t x = seed_of(*(json_t *const *)a), y = seed_of(*(json_t *const *)b);

    return (x > y) - (x < y);
}

/* Returns a new array with the results sorted by seed. The caller owns the array. */
static json_t *sort_results(const json_t *docs)
{
    size_t len = json_array_size(docs);
    json_t **list = calloc(len + 1U, sizeof *list), *sorted = json_array();

    for (size_t i = 0; list && i < len; i++) {
        list[i] = json_array_get(docs, i);
    }
    if (list) {
        qsort(list, len, sizeof *list, by_seed);
    }
    for (size_t i = 0; list && i < len; i++) {
        (void)json_array_append(sorted, list[i]);
    }
    free(list);
    return sorted;
}

/* Results belong to the same sweep only if all these fields are equal. */
static const char *const settings[] = {"scenario", "build", "nodes", "duration_s", "warm", "warm_up_s", "set"};

static const char *first_difference(const json_t *a, const json_t *b)
{
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++) {
        const json_t *x = json_object_get(a, settings[i]), *y = json_object_get(b, settings[i]);
        if ((x || y) && !json_equal(x, y)) {
            return settings[i];
        }
    }
    return NULL;
}

static const char *hash_of(const json_t *doc)
{
    const char *hash = json_string_value(json_object_get(doc, "trace_hash"));

    return hash ? hash : "-";
}

/* Appends one result per seed to `out`. Duplicates of a seed must have the same trace hash. Returns -1 on success,
 * or prints an error and returns the exit code. */
static int join_results(json_t *out, const json_t *sorted)
{
    const json_t *first = json_array_get(sorted, 0), *last = NULL;

    for (size_t i = 0; i < json_array_size(sorted); i++) {
        json_t *doc = json_array_get(sorted, i);
        const char *other = first_difference(first, doc);
        if (other) {
            return gn_cli_fail(
                GN_EXIT_FAILED,
                "seeds %" JSON_INTEGER_FORMAT " and %" JSON_INTEGER_FORMAT
                " are not from the same sweep: their %s differs. To compare two sweeps, use `sim compare A B`",
                seed_of(first), seed_of(doc), other);
        }
        if (last && seed_of(last) == seed_of(doc)) {
            if (strcmp(hash_of(last), hash_of(doc)) != 0) {
                return gn_cli_fail(
                    GN_EXIT_FAILED,
                    "seed %" JSON_INTEGER_FORMAT
                    " was run twice with different trace hashes, %s and %s, so one of the results is unreliable",
                    seed_of(doc), hash_of(last), hash_of(doc));
            }
            continue;
        }
        (void)json_array_append(out, doc);
        last = doc;
    }
    return -1;
}

static bool is_failed(const json_t *doc)
{
    const char *outcome = json_string_value(json_object_get(doc, "outcome"));
    json_int_t violated = json_integer_value(json_object_get(json_object_get(doc, "invariants"), "violated"));

    return violated > 0 || gn_cli_sim_unmet_demand(doc) || (outcome && strcmp(outcome, "ok") != 0);
}

static int print_merged(const struct gn_cli *cli, const json_t *docs)
{
    size_t failed = 0, len = json_array_size(docs);

    for (size_t i = 0; i < len; i++) {
        const json_t *doc = json_array_get(docs, i);
        int code = cli->json ? gn_cli_sim_put_json(doc) : GN_EXIT_DONE;
        if (code != GN_EXIT_DONE) {
            return code;
        }
        failed += is_failed(doc);
    }
    if (!cli->json) {
        gn_cli_sim_print_results(docs);
        gn_cli_sim_print_ranges(docs);
    }
    return failed > 0 ? gn_cli_fail(GN_EXIT_FAILED, "%zu of %zu seeds failed", failed, len) : GN_EXIT_DONE;
}

int gn_cli_sim_merge(struct gn_cli *cli)
{
    json_t *docs = json_array(), *joined = json_array();
    int code = -1;

    for (int i = 0; code < 0 && i < cli->args_len; i++) {
        code = gn_cli_sim_load_results(docs, cli->args[i]);
    }
    json_t *sorted = sort_results(docs);
    code = code < 0 ? join_results(joined, sorted) : code;
    code = code < 0 ? print_merged(cli, joined) : code;
    json_decref(sorted);
    json_decref(joined);
    json_decref(docs);
    return code;
}
