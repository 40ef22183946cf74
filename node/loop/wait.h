/* node/loop/wait.h - the life cycle of a call of the control API that waits for a condition.
 *
 * A module states its condition in a struct gn_wait_kind, and a set of waits does the rest: it allocates the module's
 * state, limits the number of calls, keeps their deadlines, and handles their cancellation and the owner's stop. These
 * invariants hold for every wait:
 *
 *   1. A wait ends exactly once, in gn_wait_end. Its call is finished afterwards, so the caller's callback never sees
 *      a wait that is half removed, and may start or cancel other calls.
 *   2. A wait is interrupted at most once, by its caller or by gn_waits_close, and is not checked afterwards.
 *   3. A closed set accepts no wait, so no call can start to wait after the stop that would have ended it.
 *
 * All functions must be called on the event loop's thread. The fields are private unless a comment says otherwise.
 */
#ifndef GN_NODE_LOOP_WAIT_H
#define GN_NODE_LOOP_WAIT_H

#include "base/alloc.h"
#include "node/loop/loop.h"
#include "rpc/api/call.h"

struct gn_wait;

/* The behaviour that all waits of one operation share. Every callback may be NULL. */
struct gn_wait_kind {
    size_t size; /* The size of the module's struct, whose first field is a struct gn_wait. */
    gn_time_us
        interval; /* If this is not 0, `check` runs when the event loop has control, and then at this interval. */
    /* Ends the wait if its outcome is known. It runs at the deadline, at each interval, and in gn_waits_check. */
    void (*check)(struct gn_wait *w);
    /* Frees whatever the module's struct refers to. It runs in gn_wait_end, and must not finish the call. */
    void (*release)(struct gn_wait *w);
    /* Handles a cancellation (GN_E_CANCELLED) or a stop (GN_E_CLOSED), and must end the wait, now or later. Without
     * this callback, the call immediately fails with `reason`. */
    void (*interrupt)(struct gn_wait *w, enum gn_err reason);
};

struct gn_waits_config {
    struct gn_group *group;       /* Runs the alarm of the set. */
    const struct gn_alloc *alloc; /* NULL selects the C library. */
    size_t max;                   /* A further call fails with GN_E_FULL and the message `too_many`. */
    const char *too_many;
    const char *closed; /* The message for GN_E_CLOSED, or NULL for the standard text. */
};

struct gn_waits {
    struct gn_waits_config config;
    struct gn_list list;   /* Public for reading: the waits, linked through their field `node`, oldest first. */
    size_t len;            /* Public for reading. */
    struct gn_alarm alarm; /* One alarm serves all waits, because a group keeps its alarms in a sorted list. */
    bool is_closed;        /* Public for reading. */
    struct gn_list_node *next_visit; /* The wait that a running gn_waits_check or gn_waits_close visits next. */
};

struct gn_wait {
    struct gn_list_node node;
    struct gn_waits *set;
    const struct gn_wait_kind *kind; /* Public for reading. */
    struct gn_api_call *call;        /* Public for reading. */
    gn_time_us due;                  /* The time of the next check by the set's alarm. */
    gn_time_us deadline;             /* Public for reading. */
    enum gn_err interruption; /* Public for reading: the reason of the interruption, or GN_OK if there was none. */
};

/* Initializes an empty set, which borrows the pointers of `config`. An empty set can be freed at any time, except in
 * the callback of one of its calls. */
void gn_waits_init(struct gn_waits *set, const struct gn_waits_config *config);
/* Runs the `check` of every wait, oldest first. */
void gn_waits_check(struct gn_waits *set);
/* Interrupts every wait with GN_E_CLOSED, and refuses new waits. The set is then empty, unless an `interrupt` callback
 * has put off the end of its wait. */
void gn_waits_close(struct gn_waits *set);

/* Makes `call` wait for at most `timeout`, which may be GN_TIME_NEVER, and returns the module's zeroed struct. No
 * callback runs before the event loop has control again. If the set is closed or full, or if there is no memory, fails
 * the call and returns NULL. */
[[nodiscard]] void *gn_wait_new(struct gn_waits *set, struct gn_api_call *call, const struct gn_wait_kind *kind,
                                gn_time_us timeout);
/* Returns true if the deadline has passed. */
bool gn_wait_is_overdue(const struct gn_wait *w);
/* Frees the wait, and returns its call, which the module must then finish or pass on. The call's result must not point
 * into the module's struct. */
[[nodiscard]] struct gn_api_call *gn_wait_end(struct gn_wait *w);

#endif
