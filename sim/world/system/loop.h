/* sim/world/system/loop.h - replaces libuv's event loop. Each machine runs one loop, driven by the scheduler. */
#ifndef GN_SIM_WORLD_SYSTEM_LOOP_H
#define GN_SIM_WORLD_SYSTEM_LOOP_H

#include <uv.h>

#include "sim/world/system/descriptors.h"

/* The phases of an iteration, in the order in which they run after the loop wakes up. */
enum phase { PHASE_POLL, PHASE_CHECK, PHASE_CLOSING, PHASE_TIMER, PHASE_IDLE, PHASE_PREPARE, PHASES };

/* The virtual system's state for one libuv handle. libuv's private fields differ between releases and are not used. */
struct watcher {
    struct gn_list_node node, closing_node;
    uv_handle_t *handle;
    void (*dispatch)(struct watcher *w);
    void (*callback)(void);           /* The user's callback. `dispatch` casts it to its real type. */
    void (*close)(struct watcher *w); /* Releases the handle's descriptor during uv_close. May be NULL. */
    uv_close_cb on_closed;
    uv_alloc_cb on_alloc;
    int fd;         /* The descriptor that the handle polls, or -1. */
    int events;     /* The events that a poll handle waits for. */
    bool signalled; /* A handle of the poll phase is ready even though its descriptor is not. */
    bool active, unreferenced, closing;
    uint64_t due_ms, repeat_ms, start_number;
};

/* A request whose callback runs in the poll phase after a delay. */
struct completion {
    struct gn_list_node node;
    uv_req_t *request;
    void (*complete)(struct completion *c);
    gn_time_us due; /* On the machine's monotonic clock. */
    int status;     /* UV_ECANCELED after uv_cancel. */
};

struct watcher *loop_add_handle(uv_handle_t *handle, uv_handle_type type, enum phase phase,
                                void (*dispatch)(struct watcher *w)) __attribute__((returns_nonnull));
struct watcher *loop_watcher_of(const void *handle) __attribute__((returns_nonnull));
/* The loop frees the completion after it has called `complete`. */
struct completion *loop_add_completion(void *request, gn_time_us delay, void (*complete)(struct completion *c))
    __attribute__((returns_nonnull));
/* Returns true while the machine's loop has referenced handles or pending requests. */
bool loop_is_alive(const struct machine *m);
/* Returns the time until which a stalled disk blocks the loop, or 0 if it does not. */
gn_time_us loop_stalled_until(const struct machine *m);
/* Discards the machine's loop and closes its virtual descriptors without running any callback, as SIGKILL does. */
void loop_kill(struct machine *m);

#endif
