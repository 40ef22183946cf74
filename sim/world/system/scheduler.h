/* sim/world/system/scheduler.h - virtual time, the queue of future events, and the hash and outcome of a run.
 *
 * The functions that this folder replaces have no context argument, so its modules keep their state in static
 * variables. Every run therefore has a process of its own.
 */
#ifndef GN_SIM_WORLD_SYSTEM_SCHEDULER_H
#define GN_SIM_WORLD_SYSTEM_SCHEDULER_H

#include <stdint.h>

#include "base/heap.h"
#include "base/time.h"

#define WORLD_PRINTF(text, first) __attribute__((format(printf, text, first)))

/* An event is embedded in its owner. The owner zeroes it and sets `run`. */
struct event {
    struct gn_heap_node node;
    void (*run)(struct event *e);
    gn_time_us at;
    uint64_t sequence; /* Orders events of the same time. It is 0 while the event is not scheduled. */
};

/* The outcome is stored in memory that the parent process shares, so that it survives an abort. */
struct outcome {
    char invariant[32]; /* The name of the violated invariant, or an empty string if the run passed. */
    char detail[480];
    uint64_t hash; /* Covers the time, addresses and bytes of every packet, and the status of every API response. */
    uint64_t packets, events;
    gn_time_us ended_at;
    bool finished; /* False if the process died before the run ended. */
};

/* Borrows `outcome`. With `verbose`, world_trace prints to stdout. */
void scheduler_init(struct outcome *outcome, bool verbose);
gn_time_us scheduler_now(void);
/* Schedules `e` for the time `at`, unless it is already scheduled for an earlier time. */
void scheduler_add(struct event *e, gn_time_us at);
void scheduler_cancel(struct event *e);
/* Runs the next event and returns true. If no event is due by `limit`, advances to `limit` and returns false. */
bool scheduler_step(gn_time_us limit);
void scheduler_run_until(gn_time_us limit);

void world_hash(const void *data, size_t len);
void world_count_packet(void);
bool world_is_verbose(void);
void world_trace(const char *format, ...) WORLD_PRINTF(1, 2);
/* These two functions record the outcome and end the process. */
[[noreturn]] void world_fail(const char *invariant, const char *format, ...) WORLD_PRINTF(2, 3);
[[noreturn]] void world_pass(void);
/* Returns zeroed memory, or aborts. */
void *world_alloc(size_t size) __attribute__((returns_nonnull));

#endif
