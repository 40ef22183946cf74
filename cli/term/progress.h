/* cli/term/progress.h - a progress bar on stderr, redrawn at most ten times per second. */
#ifndef GN_CLI_TERM_PROGRESS_H
#define GN_CLI_TERM_PROGRESS_H

#include <stddef.h>
#include <stdint.h>

#include "base/time.h"

struct gn_cli;

struct gn_progress {
    bool on; /* If false, the bar is never drawn. */
    gn_time_us began, drawn;
    gn_time_us first_at; /* The time of the first update, or 0 before it. */
    uint64_t first;      /* The bytes done at the first update. They do not count towards the rate. */
    /* If set, this function receives the updates, and nothing is drawn. A wait has a `total` of 0. */
    void (*report)(const char *label, uint64_t done, uint64_t total);
    bool shown; /* True while the bar is visible on the terminal. */
};

#define GN_PROGRESS_LINE_MAX 512U

/* Initialises the bar. It is drawn only if stderr is a terminal, and not with --quiet or --json. */
void gn_progress_init(struct gn_progress *p, const struct gn_cli *cli);
/* Draws the progress of the operation `label`. A `total` of 0 means unknown. If `rate` is 0, the rate is computed. */
void gn_progress_update(struct gn_progress *p, const char *label, uint64_t done, uint64_t total, uint64_t rate);
/* Draws the text `what` and the elapsed time, for a phase that has no measurable progress. */
void gn_progress_wait(struct gn_progress *p, const char *what);
/* Erases the bar from the terminal. A later update draws it again. */
void gn_progress_end(struct gn_progress *p);

struct gn_progress_line {
    const char *label;
    uint64_t done, total, rate;
    gn_time_us eta_us; /* The estimated time left, or GN_TIME_NEVER if it is unknown. */
};
/* Formats the bar as one line of `width` columns, without a newline. */
void gn_progress_format(char out[GN_PROGRESS_LINE_MAX], size_t width, const struct gn_progress_line *l);

#endif
