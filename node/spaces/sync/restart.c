/* node/spaces/sync/restart.c - the rules and the time limits of a restarted member. */
#include "node/spaces/sync/restart.h"

#define SEARCH GN_SECONDS(10)   /* A restarted node looks this long for a member with a complete replica. */
#define SEARCH_MORE GN_MS(1500) /* Once it has found such a member, it looks only this long for further members. */
/* Requests wait slightly less than SEARCH. A client that reconnects at the start, and retries every 1, 2, 5 or 10 s,
 * would otherwise give up just while its command is being committed, and would repeat that command. */
#define REQUEST_DELAY_MAX (SEARCH - GN_MS(500))
#define RECEIVING_MAX GN_MINUTES(5) /* A restarted node counts as receiving for at most this long. */
/* A node stops receiving this long after the last missed entry. A short delivery at the start therefore ends within
 * REQUEST_DELAY_MAX, and is never reported. */
#define MISSED_PAUSE_MAX GN_SECONDS(8)

enum gn_restart_date gn_restart_classify(const struct gn_restart_absence *absence, uint64_t entry_ms, uint64_t now_ms)
{
    if (absence->clocks_differ || entry_ms > now_ms + GN_RESTART_DRIFT_MS)
        return GN_RESTART_MISSED;
    if (entry_ms > absence->until_ms)
        return GN_RESTART_LATER;
    /* An absence that begins after the start was dated by a clock that has been set back since. */
    return entry_ms < absence->from_ms && absence->from_ms <= absence->until_ms ? GN_RESTART_EARLIER
                                                                                : GN_RESTART_MISSED;
}

struct gn_restart_state gn_restart_decide(const struct gn_restart_facts *facts)
{
    const bool is_searching = facts->since_start < (facts->has_completed ? SEARCH_MORE : SEARCH);
    const bool is_catching_up = facts->has_pending && (is_searching || facts->since_heard < GN_RESTART_SILENCE);
    const bool is_receiving =
        facts->has_responder && facts->since_missed < MISSED_PAUSE_MAX && facts->since_start < RECEIVING_MAX;
    return (struct gn_restart_state){.is_catching_up = is_catching_up,
                                     .is_starting =
                                         (is_catching_up || is_receiving) && facts->since_start < REQUEST_DELAY_MAX,
                                     .is_receiving = is_receiving};
}
