/* cli/term/progress.c - formats and draws the progress bar. */
#include "cli/term/progress.h"

#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "base/utf8.h"
#include "cli/args/cli.h"

#define DRAW_EVERY GN_MS(100)
#define LABEL_SHARE 3U /* The label uses at most one third of the line. */

void gn_progress_init(struct gn_progress *p, const struct gn_cli *cli)
{
    memset(p, 0, sizeof *p);
    p->on = !cli->quiet && !cli->json && isatty(STDERR_FILENO);
    p->began = gn_os_clock_now();
}

static size_t terminal_width(void)
{
    struct winsize size;
    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col >= 20)
        return size.ws_col < 200 ? size.ws_col : 200;
    return 80;
}

void gn_progress_format(char out[GN_PROGRESS_LINE_MAX], size_t width, const struct gn_progress_line *l)
{
    char have[GN_UNITS_TEXT_MAX], all[GN_UNITS_TEXT_MAX] = "?", speed[GN_UNITS_TEXT_MAX], left[GN_UNITS_TEXT_MAX] = "-";
    char tail[256], bar[128];
    unsigned percent = l->total ? (unsigned)((l->done >= l->total ? l->total : l->done) * 100 / l->total) : 0;
    gn_units_show_size(have, l->done);
    if (l->total)
        gn_units_show_size(all, l->total);
    gn_units_show_size(speed, l->rate);
    if (l->eta_us != GN_TIME_NEVER)
        gn_units_show_duration(left, gn_time_max(l->eta_us, GN_SECONDS(1)));
    (void)snprintf(tail, sizeof tail, " %3u%% %s of %s, %s/s, %s left", percent, have, all, speed, left);
    const size_t fixed = strlen(" []") + 1U; /* The last column stays empty, because a terminal may wrap there. */
    GN_CHECK(width >= fixed);
    if (strlen(tail) > width - fixed)
        tail[width - fixed] = '\0';
    const size_t spare = width - fixed - strlen(tail), share = width / LABEL_SHARE;
    size_t label_len = gn_utf8_cut((const uint8_t *)l->label, strlen(l->label), share < spare ? share : spare);
    size_t cells = spare - label_len;
    cells = cells < sizeof bar - 1 ? cells : sizeof bar - 1;
    for (size_t i = 0; i < cells; i++)
        bar[i] = i * 100 < cells * percent ? '#' : '.';
    bar[cells] = '\0';
    (void)snprintf(out, GN_PROGRESS_LINE_MAX, "%.*s [%s]%s", (int)label_len, l->label, bar, tail);
}

/* Returns true if the bar should be redrawn now. The `last` update is drawn regardless of the rate limit. */
static bool is_due(struct gn_progress *p, bool last)
{
    gn_time_us now = gn_os_clock_now();
    if (!p->on || (p->shown && now - p->drawn < DRAW_EVERY && !last))
        return false;
    p->shown = true;
    p->drawn = now;
    return true;
}

static void draw_progress_line(const char *line)
{
    (void)fprintf(stderr, "\r\033[K%s", line);
    (void)fflush(stderr);
}

void gn_progress_update(struct gn_progress *p, const char *label, uint64_t done, uint64_t total, uint64_t rate)
{
    char line[GN_PROGRESS_LINE_MAX];
    if (p->first_at == 0) {
        p->first = done;
        p->first_at = gn_os_clock_now();
    }
    if (!is_due(p, done == total))
        return;
    if (p->report) {
        p->report(label, done, total);
        return;
    }
    uint64_t ms = (p->drawn - p->first_at) / 1000;
    if (rate == 0 && ms > 0 && done > p->first)
        rate = (done - p->first) * 1000 / ms;
    gn_time_us eta = rate && total > done ? (total - done) / rate * GN_SECONDS(1) : total ? 0 : GN_TIME_NEVER;
    if (rate == 0 && total > done)
        eta = GN_TIME_NEVER;
    struct gn_progress_line l = {.label = label, .done = done, .total = total, .rate = rate, .eta_us = eta};
    gn_progress_format(line, terminal_width(), &l);
    draw_progress_line(line);
}

void gn_progress_wait(struct gn_progress *p, const char *what)
{
    char line[GN_PROGRESS_LINE_MAX], tail[32];
    if (!is_due(p, false))
        return;
    if (p->report) {
        p->report(what, 0, 0);
        return;
    }
    (void)snprintf(tail, sizeof tail, ", %llu s", (unsigned long long)((p->drawn - p->began) / GN_SECONDS(1)));
    const size_t capacity = terminal_width() - strlen(tail) - 1U;
    (void)snprintf(line, sizeof line, "%.*s%s", (int)gn_utf8_cut((const uint8_t *)what, strlen(what), capacity), what,
                   tail);
    draw_progress_line(line);
}

void gn_progress_end(struct gn_progress *p)
{
    if (p->on && p->shown && !p->report)
        (void)fputs("\r\033[K", stderr);
    p->shown = false;
}
