/* node/spaces/sync/restart.c - the rules and the time limits of a restarted member. */
#include "node/spaces/sync/restart.h"

#define SEARCH GN_SECONDS(10)   /* A restarted node looks this long for a member with a complete replica. */
#define SEARCH_MORE GN_MS(1500) /* Once it has found such a member, it looks only this long for further members. */
/* Requests wait slightly less than SEARCH. A client that reconnects at the start, and retries every 1, 2, 5 or 10 s,
 * would otherwise give up just while its command is being committed, and would repeat that command. */
#define REQUEST_DELAY_MAX (SEARCH - GN_MS(500))
#define RECEIVING_MAX GN_MINUTES(5) /* A restarted node refuses conditional writes for at most this long. */

struct gn_restart_state gn_restart_decide(const struct gn_restart_facts *facts)
{
    const bool is_searching = facts->since_start < (facts->has_completed ? SEARCH_MORE : SEARCH);
    const bool is_catching_up = facts->has_pending && (is_searching || facts->since_heard < GN_RESTART_SILENCE);
    return (struct gn_restart_state){.is_catching_up = is_catching_up,
                                     .is_starting = is_catching_up && facts->since_start < REQUEST_DELAY_MAX,
                                     .is_receiving = facts->is_delivering && facts->since_start < RECEIVING_MAX};
}
