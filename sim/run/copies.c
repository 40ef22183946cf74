/* sim/run/copies.c - counts the copies of each value over time, for the report and for the observer. */
#include <stdlib.h>
#include <string.h>

#include "sim/report/recorder.h"
#include "sim/run/state.h"

struct tally_row {
    struct gn_sim_value *value;
    uint32_t copies;
};

/* The acknowledged values. Its memory is not counted as the run's memory, so that counting changes no metric. */
struct copy_tally {
    struct tally_row *rows;
    size_t len;
};

static int by_target(const void *a, const void *b)
{
    return memcmp(((const struct tally_row *)a)->value->target.b, ((const struct tally_row *)b)->value->target.b,
                  GN_ID_BYTES);
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = ((const struct tally_row *)a)->value->number, y = ((const struct tally_row *)b)->value->number;

    return (x > y) - (x < y);
}

static int by_copies(const void *a, const void *b)
{
    uint32_t x = ((const struct tally_row *)a)->copies, y = ((const struct tally_row *)b)->copies;

    return (x > y) - (x < y);
}

static void count_copy(void *ctx, const struct gn_id *target, const struct gn_id *provider)
{
    const struct copy_tally *t = ctx;
    struct gn_sim_value wanted = {.target = *target};
    struct tally_row *row = bsearch(&(struct tally_row){.value = &wanted}, t->rows, t->len, sizeof *row, by_target);

    if (row && gn_id_eq(&row->value->provider, provider)) {
        row->copies++;
    }
}

static enum gn_err tally_copies(struct gn_sim *s, struct copy_tally *t)
{
    *t = (struct copy_tally){.rows = gn_alloc_zeroed(gn_alloc_default(), s->values_len, sizeof *t->rows)};
    if (!t->rows) {
        return GN_E_NO_MEMORY;
    }
    for (uint32_t i = 0; i < s->values_len; i++) {
        if (s->values[i].acknowledged) {
            t->rows[t->len++].value = &s->values[i];
        }
    }
    qsort(t->rows, t->len, sizeof *t->rows, by_target);
    for (uint32_t place = 0; place < s->head.nodes; place++) {
        if (gn_testbed_is_up(s->testbed, place)) {
            gn_testbed_each_record(s->testbed, place, count_copy, t);
        }
    }
    return GN_OK;
}

/* Passes each count to the observer. An expired value is left out after its count has reached zero. */
static void observe_copies(struct gn_sim *s, struct copy_tally *t)
{
    qsort(t->rows, t->len, sizeof *t->rows, by_number);
    for (size_t i = 0; i < t->len; i++) {
        struct gn_sim_value *v = t->rows[i].value;
        if (t->rows[i].copies > 0 || v->had_copies || gn_testbed_wall(s->testbed) < v->expires_at) {
            s->observer.copies(s->observer.ctx,
                               &(struct gn_observer_copies){.at = gn_sim_now(s),
                                                            .age = gn_testbed_now(s->testbed) - v->acknowledged_at,
                                                            .value = v->number,
                                                            .copies = t->rows[i].copies});
        }
        v->had_copies = t->rows[i].copies > 0;
    }
}

/* Records the quartiles of the counts of the values that have not expired. Removes the other values from `t`. */
static void record_copies(struct gn_sim *s, struct copy_tally *t)
{
    struct gn_recorder_copies sample = {.at = gn_sim_now(s)};

    for (size_t i = 0; i < t->len; i++) {
        if (gn_testbed_wall(s->testbed) < t->rows[i].value->expires_at) {
            t->rows[sample.values++] = t->rows[i];
        }
    }
    t->len = sample.values;
    qsort(t->rows, t->len, sizeof *t->rows, by_copies);
    for (size_t i = 0; t->len > 0 && i < GN_RECORDER_QUARTILES; i++) {
        sample.quartiles[i] = t->rows[(t->len - 1U) * i / (GN_RECORDER_QUARTILES - 1U)].copies;
    }
    if (s->recorder->copies_len < GN_RECORDER_COPIES) {
        s->recorder->copies[s->recorder->copies_len++] = sample;
    }
}

/* Returns true if the count that is scheduled for *at is due, and then schedules the next count. */
static bool is_count_due(const struct gn_sim *s, gn_time_us *at, gn_time_us every)
{
    gn_time_us duration = gn_time_sub(s->head.work_end, s->head.begin);

    every = every > 0 ? every : (duration + GN_RECORDER_COPIES - 2U) / (GN_RECORDER_COPIES - 1U);
    if (*at > duration || gn_sim_now(s) < s->head.begin + *at) {
        return false;
    }
    *at = *at < duration ? gn_time_min(*at + gn_time_max(every, GN_SECONDS(1)), duration) : GN_TIME_NEVER;
    return true;
}

enum gn_err gn_sim_count_copies(struct gn_sim *s)
{
    bool observes = s->observer.copies && is_count_due(s, &s->observe_copies_at, s->observer.copies_every);
    bool records = s->recorder && is_count_due(s, &s->record_copies_at, 0);
    struct copy_tally t;

    if ((!observes && !records) || s->values_len == 0) {
        return GN_OK;
    }
    enum gn_err err = tally_copies(s, &t);
    if (err == GN_OK && observes) {
        observe_copies(s, &t);
    }
    if (err == GN_OK && records) {
        record_copies(s, &t);
    }
    gn_alloc_free(gn_alloc_default(), t.rows);
    return err;
}
