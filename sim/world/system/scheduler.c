/* sim/world/system/scheduler.c - a heap of events, ordered by time and sequence number. */
#include "sim/world/system/scheduler.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"

static struct {
    struct gn_heap events;
    gn_time_us now;
    uint64_t sequence;
    struct outcome *outcome;
    bool verbose;
} scheduler;

static bool is_earlier(const struct gn_heap_node *a, const struct gn_heap_node *b)
{
    const struct event *x = GN_CONTAINER_OF_CONST(a, struct event, node);
    const struct event *y = GN_CONTAINER_OF_CONST(b, struct event, node);
    return x->at != y->at ? x->at < y->at : x->sequence < y->sequence;
}

void scheduler_init(struct outcome *outcome, bool verbose)
{
    gn_heap_init(&scheduler.events, is_earlier);
    scheduler.outcome = outcome;
    scheduler.verbose = verbose;
}

gn_time_us scheduler_now(void)
{
    return scheduler.now;
}

void scheduler_add(struct event *e, gn_time_us at)
{
    at = gn_time_max(at, scheduler.now);
    if (e->sequence != 0 && e->at <= at)
        return;
    scheduler_cancel(e);
    e->at = at;
    e->sequence = ++scheduler.sequence;
    gn_heap_insert(&scheduler.events, &e->node);
}

void scheduler_cancel(struct event *e)
{
    if (e->sequence != 0)
        gn_heap_remove(&scheduler.events, &e->node);
    e->sequence = 0;
}

bool scheduler_step(gn_time_us limit)
{
    struct gn_heap_node *first = gn_heap_peek(&scheduler.events);
    struct event *e = first ? GN_CONTAINER_OF(first, struct event, node) : NULL;
    if (!e || e->at > limit) {
        scheduler.now = scheduler.outcome->ended_at = gn_time_max(scheduler.now, limit);
        return false;
    }
    scheduler_cancel(e);
    scheduler.now = scheduler.outcome->ended_at = e->at;
    scheduler.outcome->events++;
    e->run(e);
    return true;
}

void scheduler_run_until(gn_time_us limit)
{
    while (scheduler_step(limit)) {
    }
}

void world_hash(const void *data, size_t len)
{
    const uint8_t *bytes = data;
    uint64_t hash = scheduler.outcome->hash ^ scheduler.now;
    for (size_t at = 0; at < len; at += sizeof hash) {
        uint64_t word = 0;
        if (len - at >= sizeof word)
            memcpy(&word, bytes + at, sizeof word);
        else
            memcpy(&word, bytes + at, len - at);
        hash = ((hash << 5U | hash >> 59U) ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    }
    scheduler.outcome->hash = gn_draw_mix(hash);
}

void world_count_packet(void)
{
    scheduler.outcome->packets++;
}

bool world_is_verbose(void)
{
    return scheduler.verbose;
}

void world_trace(const char *format, ...)
{
    va_list args;
    if (!scheduler.verbose)
        return;
    printf("%9.3f ", (double)scheduler.now / 1e6);
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    printf("\n");
}

void world_fail(const char *invariant, const char *format, ...)
{
    va_list args;
    snprintf(scheduler.outcome->invariant, sizeof scheduler.outcome->invariant, "%s", invariant);
    va_start(args, format);
    vsnprintf(scheduler.outcome->detail, sizeof scheduler.outcome->detail, format, args);
    va_end(args);
    world_pass();
}

void world_pass(void)
{
    scheduler.outcome->finished = true;
    exit(0); /* Unlike _exit, this flushes the trace and writes the coverage counters. */
}

void *world_alloc(size_t size)
{
    void *memory = calloc(1, size);
    GN_CHECK(memory);
    return memory;
}

/* Nodes are abandoned with their memory, so LeakSanitizer is turned off. */
int __lsan_is_turned_off(void); /* NOLINT(readability-identifier-naming) */
int __lsan_is_turned_off(void)  /* NOLINT(readability-identifier-naming) */
{
    return 1;
}
