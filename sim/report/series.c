/* sim/report/series.c - time series whose windows are merged in pairs when they run out. */
#include "sim/report/series.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "overlay/msg/msg.h"
#include "overlay/overlay.h"

void gn_series_init(struct gn_series *s, gn_time_us width)
{
    GN_CHECK(width > 0);
    memset(s, 0, sizeof *s);
    s->width = width;
}

static void merge_windows(struct gn_series *s)
{
    size_t half = GN_SERIES_WINDOWS / 2U;

    for (unsigned line = 0; line < GN_SERIES_LINES; line++) {
        for (size_t i = 0; i < half; i++) {
            s->sum[line][i] = s->sum[line][2U * i] + s->sum[line][2U * i + 1U];
        }
        memset(&s->sum[line][half], 0, half * sizeof s->sum[line][0]);
    }
    for (size_t i = 0; i < half; i++) {
        struct gn_spread both = s->latency[2U * i];
        gn_spread_merge(&both, &s->latency[2U * i + 1U]);
        s->latency[i] = both;
    }
    memset(&s->latency[half], 0, half * sizeof s->latency[0]);
    s->width *= 2U;
    s->len = (s->len + 1U) / 2U;
}

static uint32_t window_of(struct gn_series *s, gn_time_us at)
{
    while (at / s->width >= GN_SERIES_WINDOWS) {
        merge_windows(s);
    }
    uint32_t window = (uint32_t)(at / s->width);
    s->len = window < s->len ? s->len : window + 1U;
    return window;
}

void gn_series_add(struct gn_series *s, unsigned line, gn_time_us at, uint64_t value)
{
    GN_CHECK(line < GN_SERIES_LINES);
    uint32_t window = window_of(s, at);
    s->sum[line][window] += value;
}

void gn_series_add_latency(struct gn_series *s, gn_time_us at, gn_time_us latency)
{
    uint32_t window = window_of(s, at);

    gn_spread_add(&s->latency[window], latency);
}

/* Writes a name such as "group.0.reads_ok". `line` counts from GN_SERIES_GROUPS. */
static void name_group_series(char out[GN_SERIES_NAME], unsigned line)
{
    static const char *const names[GN_SERIES_PER_GROUP] = {
        "node_seconds", "bytes",       "lookups",  "lookups_ok", "lookups_timed", "lookups_us",       "reads",
        "reads_ok",     "reads_timed", "reads_us", "operations", "operations_ok", "operations_timed", "operations_us"};

    (void)snprintf(out, GN_SERIES_NAME, "group.%u.%s", line / GN_SERIES_PER_GROUP, names[line % GN_SERIES_PER_GROUP]);
}

void gn_series_name(char out[GN_SERIES_NAME], unsigned line)
{
    static const char *const names[] = {[GN_SERIES_TICKS] = "seconds",
                                        [GN_SERIES_UP] = "node_seconds",
                                        [GN_SERIES_STARTS] = "starts",
                                        [GN_SERIES_CRASHES] = "crashes",
                                        [GN_SERIES_LOOKUPS] = "lookups",
                                        [GN_SERIES_RIGHT] = "lookups_right",
                                        [GN_SERIES_PUTS] = "puts",
                                        [GN_SERIES_STORED] = "values_acknowledged",
                                        [GN_SERIES_READS] = "reads",
                                        [GN_SERIES_READS_ENDED] = "reads_ended",
                                        [GN_SERIES_READS_FOUND] = "reads_found",
                                        [GN_SERIES_LOST] = "values_lost",
                                        [GN_SERIES_CONTACTS] = "contacts_seen",
                                        [GN_SERIES_DEAD] = "contacts_dead",
                                        [GN_SERIES_DROPPED] = "packets_lost",
                                        [GN_SERIES_CUT] = "packets_cut",
                                        [GN_SERIES_VIOLATED] = "violations",
                                        [GN_SERIES_FAULTS] = "faults"};
    const char *before = line < GN_SERIES_BYTES ? "packets" : "bytes";
    unsigned method = (line - GN_SERIES_PACKETS) % GN_SERIES_METHODS, why = line - GN_SERIES_FOR;

    GN_CHECK(line < GN_SERIES_LINES);
    if (line < GN_SERIES_PACKETS) {
        (void)snprintf(out, GN_SERIES_NAME, "%s", names[line]);
    } else if (line < GN_SERIES_FOR) {
        (void)snprintf(out, GN_SERIES_NAME, "%s.%s", before, method == 0 ? "unknown" : gn_msg_method_name(method));
    } else if (line >= GN_SERIES_GROUPS) {
        name_group_series(out, line - GN_SERIES_GROUPS);
    } else {
        (void)snprintf(out, GN_SERIES_NAME, "bytes_for.%s",
                       why < GN_WHYS ? gn_overlay_why((enum gn_query_why)why) : "unknown");
    }
}

uint64_t gn_series_total(const struct gn_series *s, unsigned line)
{
    uint64_t sum = 0;

    GN_CHECK(line < GN_SERIES_LINES);
    for (uint32_t i = 0; i < s->len; i++) {
        sum += s->sum[line][i];
    }
    return sum;
}
