/* node/spaces/members/clocks.c - records the members' clocks, and counts their votes on the local clock. */
#include "node/spaces/members/clocks.h"

#include "base/os_clock.h"
#include "node/host/host.h"
#include "overlay/spaces/version.h"

#define CLOCK_MS_MAX (INT64_MAX / 4) /* Reported clock offsets are clamped to this value to prevent overflow. */

/* Returns how many milliseconds the member's clock is ahead of the local clock. A correction of the local clock
 * takes effect immediately. */
static int64_t ahead_ms(const struct gn_member_clock *clock)
{
    return clock->booted_ms - gn_os_clock_booted_ms();
}

static bool may_write(const struct gn_kv_writers *writers, const struct gn_id *writer)
{
    return gn_kv_writers_check(writers, writer, gn_kv_version_at(gn_os_clock_wall_ms())) == GN_OK;
}

bool gn_clocks_record(struct gn_member_clock *clock, const struct gn_kv_event *event)
{
    /* A time that differs from the local clock is accepted only if a writer has signed it in a CLOCK frame. */
    if (event->type != GN_KV_EVENT_CLOCK && !gn_kv_clock_agrees(event->clock_ms))
        return false;
    const int64_t ms_ahead = event->clock_ms < CLOCK_MS_MAX ? event->clock_ms : CLOCK_MS_MAX;
    clock->is_known = true;
    clock->booted_ms = (ms_ahead > -CLOCK_MS_MAX ? ms_ahead : -CLOCK_MS_MAX) + gn_os_clock_booted_ms();
    clock->signer = event->writer;
    return true;
}

void gn_clocks_count(struct gn_clocks_tally *tally, const struct gn_member_clock *clock, bool is_reachable,
                     const struct gn_kv_writers *writers)
{
    if (!clock->is_known)
        return;
    const int64_t offset_ms = ahead_ms(clock);
    if (gn_kv_clock_agrees(offset_ms)) {
        tally->agreeing++;
        return;
    }
    if (!is_reachable || !may_write(writers, &clock->signer))
        return;
    if (offset_ms < 0) {
        tally->slow++;
        tally->slow_ms = offset_ms;
    } else {
        tally->fast++;
        tally->fast_ms = offset_ms;
    }
}

/* The local clock has a vote unless the network's time contradicts it, so one slow member blocks no writes. */
static bool has_local_vote(struct gn_host *host)
{
    return gn_host_wall(host) + GN_KV_DRIFT_MS / 1000U > gn_os_clock_wall();
}

int64_t gn_clocks_majority_offset(const struct gn_clocks_tally *tally, struct gn_host *host)
{
    const size_t votes = tally->agreeing + tally->slow + tally->fast;
    if (tally->slow > 0 && tally->slow * 2U > votes + has_local_vote(host))
        return tally->slow_ms;
    return tally->fast * 2U > votes ? tally->fast_ms : 0;
}

int gn_clocks_vote_ahead(const struct gn_member_clock *clock, const struct gn_kv_writers *writers, int64_t ms_ahead)
{
    if (!clock->is_known || !may_write(writers, &clock->signer))
        return 0;
    return ahead_ms(clock) > ms_ahead ? 1 : -1;
}

bool gn_clocks_agrees(const struct gn_member_clock *clock)
{
    return clock->is_known && gn_kv_clock_agrees(ahead_ms(clock));
}

bool gn_clocks_is_shared(const struct gn_member_clock *clock, const struct gn_kv_writers *writers,
                         const struct gn_id *writer)
{
    return gn_clocks_agrees(clock) && may_write(writers, writer);
}
