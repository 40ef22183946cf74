/* sim/replay/journal.h - replays the journal that a real node recorded (overlay/journal.h).
 *
 * All times and random numbers come from the journal, so the replay is deterministic.
 */
#ifndef GN_SIM_REPLAY_JOURNAL_H
#define GN_SIM_REPLAY_JOURNAL_H

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "transport/traversal/trace.h"

struct gn_replay {
    uint64_t inputs;
    gn_time_us lasted_us;
    size_t contacts;       /* Contacts in the routing table at the end of the replay. */
    bool has_end;          /* True if the node shut down cleanly and recorded its final routing table. */
    bool same;             /* True if the replayed routing table equals the recorded table byte for byte. */
    uint64_t effects;      /* Number of effects that the overlay produced. */
    uint64_t reach_inputs; /* Number of inputs replayed to the NAT traversal engine. */
    uint64_t reach_steps;
    bool reach_same; /* True if the NAT traversal engine made exactly the recorded calls. */
};

/* An optional observer that is called for each NAT traversal step. `at` is the time since the node started. */
struct gn_replay_watch {
    void (*step)(void *owner, gn_time_us at, const struct gn_traversal_step *step);
    void *owner;
};

/* Returns true if `bytes` starts like a journal of any format. */
bool gn_replay_is_journal(struct gn_slice bytes);
/* Replays a journal and fills `out`. Returns GN_E_MALFORMED if the data is not a journal or is damaged, after
 * replaying the intact part. A truncated last item, as left by a killed node, is not an error and only leaves
 * `has_end` false. Returns GN_E_VERSION for a journal of another format. Fatal errors of the overlay are passed on. */
GN_MUST_CHECK enum gn_err gn_replay_run(struct gn_replay *out, const struct gn_alloc *alloc, struct gn_slice journal,
                                        const struct gn_replay_watch *watch);

#endif
