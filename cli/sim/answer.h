/* cli/sim/answer.h - the answer of a study: which combinations of settings meet which criteria.
 *
 * The terminal and the HTML report show the same texts. A run that is missing or has ended early does not pass.
 */
#ifndef GN_CLI_SIM_ANSWER_H
#define GN_CLI_SIM_ANSWER_H

#include "cli/sim/study.h"

/* A row has these cells after the values of the varied settings. */
enum { GN_ANSWER_PASSED, GN_ANSWER_CRITERION, GN_ANSWER_REQUIRED, GN_ANSWER_WORST, GN_ANSWER_MET, GN_ANSWER_CELLS };
#define GN_ANSWER_CELL_MAX 64U

/* One criterion of one point. The cell GN_ANSWER_PASSED is empty, except in the point's first row. */
struct gn_answer_row {
    char cells[GN_ANSWER_CELLS][GN_ANSWER_CELL_MAX];
    bool has_passed; /* All seeds have passed with this point. */
    bool is_met;     /* All seeds have met this criterion. */
};

extern const struct gn_answer_row gn_answer_head;

/* Returns true if any point has a [pass] criterion. */
bool gn_answer_has_criteria(const struct gn_study *s);
/* Fills `out` with row number `row` of a point. Returns false if the point has no such row. */
bool gn_answer_get_row(struct gn_answer_row *out, const struct gn_study *s, size_t point, size_t row);
/* The criterion that applies to one metric of one point. */
struct gn_answer_limit {
    double value; /* The limit in the unit of the metric. */
    bool is_minimum;
    bool is_missed; /* A complete run has not met the criterion. */
};
/* Fills `out`, and returns false if the point has no criterion for the metric. */
bool gn_answer_get_limit(struct gn_answer_limit *out, const struct gn_study *s, size_t point, size_t metric);
/* Returns a new JSON string that says which points pass in all seeds, or why the runs give no answer. Returns NULL if
 * allocation fails. */
json_t *gn_answer_sentence(const struct gn_study *s);

#endif
