/* node/transfer/backoff.c - compares compression jobs with the network, and lengthens or shortens the pauses. */
#include "node/transfer/backoff.h"

#include "base/minmax.h"
#include "transport/budget/budget.h"

#define PAUSE_MIN (UINT64_C(256) * 1024U)
#define PAUSE_MAX (UINT64_C(256) * 1024U * 1024U)
#define PAUSE_GROWTH 4U
#define ACKED_MIN (UINT64_C(128) * 1024U) /* Even a slow network can acknowledge this many bytes in one burst. */
#define IDLE_MAX GN_MS(25)
/* A network that delivers fewer bytes per microsecond is slower than compression on any processor. A job that loses
 * against such a network was only delayed, for example by the scheduler. */
#define SLOW_RATE 12U
/* A slow network gains little from a pause, so it may wait for jobs this many times as long as it was the limit. */
#define SLOW_WEIGHT 4U
#define SLOW_MAX GN_MS(100)
#define GAUGE_BYTES (UINT64_C(512) * 1024U) /* This is more than the usual burst of a traffic shaper. */

static bool has_upload_limit(const struct gn_budget *budget)
{
    return budget && gn_budget_window(budget, GN_BUDGET_UP) != UINT64_MAX;
}

bool gn_transfer_backoff_is_local(struct gn_addr peer, const struct gn_budget *budget)
{
    return gn_addr_is_loopback(&peer) && !has_upload_limit(budget);
}

bool gn_transfer_backoff_admit(struct gn_transfer_backoff *b, uint64_t bytes)
{
    const bool is_paused = b->pause_left > 0;
    b->pause_left -= gn_min(b->pause_left, bytes);
    return !is_paused;
}

void gn_transfer_backoff_record(struct gn_transfer_backoff *b, const struct gn_transfer_backoff_sample *job)
{
    const gn_time_us duration = gn_time_sub(job->ended_at, job->started_at);
    const gn_time_us earlier = job->unsent > 0 ? 0 : gn_time_sub(b->idle, gn_time_sub(job->started_at, b->ended_at));
    const bool is_slow = job->acked <= duration * SLOW_RATE;
    const bool is_fast = !is_slow && job->acked > gn_max(job->input / 2U, ACKED_MIN);
    /* One delayed job must not start a pause, so a job counts for at most half of the limit. */
    const gn_time_us counted = gn_time_min(duration, IDLE_MAX / 2U), idle_max = IDLE_MAX + SLOW_WEIGHT * b->slow;
    b->idle = job->unsent > 0 ? 0 : gn_time_min(earlier, idle_max) + counted;
    if (is_slow && job->unsent > 0 && job->acked > 0) /* A job without acknowledgements has not measured a rate. */
        b->slow = gn_time_min(b->slow + counted, SLOW_MAX);
    b->ended_at = job->ended_at;
    if (is_fast || b->idle > idle_max) {
        b->pause = b->pause_left = gn_min(gn_max(PAUSE_GROWTH * b->pause, PAUSE_MIN), PAUSE_MAX);
        b->slow = 0;
    } else if (earlier == 0) {
        b->pause /= 2U;
    }
}

bool gn_transfer_backoff_is_fast(struct gn_transfer_backoff_gauge *g, uint64_t acked, const struct gn_budget *budget,
                                 gn_time_us now)
{
    const uint64_t bytes = acked - gn_min(acked, g->acked);
    if (g->started_at == 0 || bytes >= GAUGE_BYTES) {
        g->is_fast |= g->started_at > 0 && bytes > gn_time_sub(now, g->started_at) * SLOW_RATE;
        g->started_at = now;
        g->acked = acked;
    }
    g->is_fast &= !has_upload_limit(budget);
    return g->is_fast;
}
