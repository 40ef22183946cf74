/* transport/http/client/uv_http_turns.h - the client's timers and deferred work ("turns"), driven by one libuv
 * timer.
 *
 * Callbacks always run from the event loop, never from inside the call that scheduled them.
 */
#ifndef GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_TURNS_H
#define GN_TRANSPORT_HTTP_CLIENT_UV_HTTP_TURNS_H

#include <uv.h>

#include "base/list.h"
#include "base/timer.h"

struct gn_http_turn {
    struct gn_list_node node;
    void (*run)(struct gn_http_turn *turn);
};

struct gn_http_timer {
    struct gn_timer timer;
    void (*fire)(struct gn_http_timer *timer);
};

struct gn_http_turns {
    uv_loop_t *loop; /* The event loop, which must outlive this scheduler. */
    uv_timer_t clock;
    struct gn_timers timers;
    struct gn_list due;
    bool running;
    bool closing;
    void (*closed)(struct gn_http_turns *t);
};

/* Initializes the scheduler, which does not keep the event loop running by default. */
void gn_http_turns_init(struct gn_http_turns *t, uv_loop_t *loop);
/* Moves the timers and the deferred work to another loop. The previous loop must never be used again. */
void gn_http_turns_move(struct gn_http_turns *t, uv_loop_t *loop);
/* Stops all timers and deferred tasks. Calls `closed` from the event loop afterwards. */
void gn_http_turns_close(struct gn_http_turns *t, void (*closed)(struct gn_http_turns *t));
/* Sets whether the scheduler keeps the event loop running. */
void gn_http_turns_ref(struct gn_http_turns *t, bool wanted);
gn_time_us gn_http_turns_now(const struct gn_http_turns *t);
/* Schedules `turn` to run from the event loop. Does nothing if it is already scheduled. */
void gn_http_turns_later(struct gn_http_turns *t, struct gn_http_turn *turn);
/* Sets `timer` to fire at `due_us`. GN_TIME_NEVER cancels the timer. */
void gn_http_turns_set(struct gn_http_turns *t, struct gn_http_timer *timer, gn_time_us due_us);
/* Cancels `timer`. Does nothing if it is not set. */
void gn_http_turns_cancel(struct gn_http_turns *t, struct gn_http_timer *timer);

#endif
