/* sim/replay/journal.h - repeats what one live node has heard (overlay/journal.h).
 *
 * Life: plain calls. Threads: one. Purity: pure: time and random numbers come from the journal.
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
    size_t contacts;       /* in the table at the end */
    bool has_end;          /* the node ended in peace and wrote down its table */
    bool same;             /* which is that of the replay, byte for byte */
    uint64_t effects;      /* what the overlay asked for */
    uint64_t reach_inputs; /* of the part that reaches peers */
    uint64_t reach_steps;
    bool reach_same; /* it asked the same of its connections and of the node as it did then, all the way */
};

/* Each step of reaching a peer, `at` since the node began. NULL: none is wanted. */
struct gn_replay_watch {
    void (*step)(void *owner, gn_time_us at, const struct gn_traversal_step *step);
    void *owner;
};

bool gn_replay_is_journal(struct gn_slice bytes);
/* MALFORMED: no journal, or damaged; what came before has been repeated. A node that was killed in the middle of a
 * write leaves half an item, which counts as no end. Errors of the overlay that are FATAL. */
GN_MUST_CHECK enum gn_err gn_replay_run(struct gn_replay *out, const struct gn_alloc *alloc, struct gn_slice journal,
                                        const struct gn_replay_watch *watch);

#endif
