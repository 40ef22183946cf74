/* tests/sim/test_folder_histories.c - random histories of a synced folder end with equal trees and lose nothing.
 *
 * With the arguments FIRST LAST, the program runs those seeds instead of its tests, and prints a shrunk history of the
 * first seed that fails. `./dev folder-histories` uses that mode.
 */
#include "tests/support/gn_cmocka.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/support/folder/history.h"

/* Sanitizers make a history five times slower. */
#if defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SEEDS 60U
#endif
#endif
#ifndef SEEDS
#define SEEDS 200U
#endif

static void print_line(void *data, const char *line)
{
    (void)data;
    (void)puts(line);
}

/* Returns the number of histories that failed, and adds the figures of all histories to `sum`. */
static unsigned run_seeds(uint64_t first, uint64_t last, struct gn_fhistory_report *sum)
{
    unsigned failed = 0;
    for (uint64_t seed = first; seed <= last; seed++) {
        struct gn_fhistory history = {.seed = seed};
        struct gn_fhistory_report report;
        gn_fhistory_run(&history, &report);
        for (size_t i = 0; i < GN_FHISTORY_EVENT_KINDS; i++)
            sum->happened[i] += report.happened[i];
        sum->steps += report.steps;
        sum->batches += report.batches;
        sum->retracted += report.retracted;
        sum->conflicts += report.conflicts;
        if (report.verdict[0] == '\0')
            continue;
        if (failed++ == 0) {
            gn_fhistory_shrink(&history);
            history.log = print_line;
            gn_fhistory_run(&history, &report);
        }
        (void)printf("seed %" PRIu64 ": %s\n", seed, report.verdict);
    }
    return failed;
}

static void histories_with_every_kind_of_fault_end_correctly(void **state)
{
    struct gn_fhistory_report sum = {.steps = 0};
    (void)state;
    assert_int_equal(run_seeds(1, SEEDS, &sum), 0);
    for (size_t i = 0; i < GN_FHISTORY_EVENT_KINDS; i++)
        assert_true(i == GN_FHISTORY_WAIT || sum.happened[i] > 0);
    assert_true(sum.conflicts > SEEDS && sum.retracted > SEEDS);
}

static void a_power_cut_after_an_interrupted_commit_keeps_the_marker_valid(void **state)
{
    struct gn_fhistory_report sum = {.steps = 0};
    (void)state;
    assert_int_equal(run_seeds(972, 972, &sum) + run_seeds(3139, 3139, &sum), 0);
}

static void a_seed_repeats_its_history(void **state)
{
    struct gn_fhistory_report a, b, other;
    (void)state;
    gn_fhistory_run(&(struct gn_fhistory){.seed = 5}, &a);
    gn_fhistory_run(&(struct gn_fhistory){.seed = 5}, &b);
    gn_fhistory_run(&(struct gn_fhistory){.seed = 6}, &other);
    assert_true(a.steps == b.steps && a.batches == b.batches && a.steps != other.steps);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(histories_with_every_kind_of_fault_end_correctly),
        cmocka_unit_test(a_power_cut_after_an_interrupted_commit_keeps_the_marker_valid),
        cmocka_unit_test(a_seed_repeats_its_history),
    };
    if (argc != 3)
        return cmocka_run_group_tests(tests, NULL, NULL);
    const uint64_t first = strtoull(argv[1], NULL, 10), last = strtoull(argv[2], NULL, 10);
    struct gn_fhistory_report sum = {.steps = 0};
    const unsigned failed = run_seeds(first, last, &sum);
    (void)printf("%" PRIu64 " histories, %u failed: %" PRIu64 " edits, %" PRIu64 " crashes, %" PRIu64
                 " power cuts, %" PRIu64 " restores, %" PRIu64 " revocations, %" PRIu64 " takeovers, %" PRIu64
                 " conflict copies\n",
                 last - first + 1U, failed, sum.happened[GN_FHISTORY_EDIT], sum.happened[GN_FHISTORY_CRASH],
                 sum.happened[GN_FHISTORY_POWER_CUT], sum.happened[GN_FHISTORY_RESTORE],
                 sum.happened[GN_FHISTORY_REVOKE], sum.happened[GN_FHISTORY_TAKEOVER], sum.conflicts);
    return failed > 0;
}
