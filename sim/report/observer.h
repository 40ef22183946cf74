/* sim/report/observer.h - callbacks that receive the raw data of a run. Times are relative to the start of the run. */
#ifndef GN_SIM_REPORT_OBSERVER_H
#define GN_SIM_REPORT_OBSERVER_H

#include <stdint.h>

#include "base/time.h"

#define GN_OBSERVER_NONE UINT32_MAX /* A number that does not apply to an operation. */

/* An operation that has ended, or that was still running at the end of the run. */
struct gn_observer_op {
    gn_time_us began, took;
    const char *name, *result; /* Both are valid during the call. */
    uint32_t place;
    const char *region; /* The name of the node's region, which is valid during the call, or NULL. */
    const char *group;  /* The name of the node's group, which is set only in a run with groups. */
    uint32_t item;      /* The number of the value, key or message. */
    uint32_t queries, timeouts, hops;
    uint32_t copies; /* Nodes that acknowledged a write, or subscribers that received a message. */
    bool measured;   /* True if the operation started during the measurement. */
};

/* The number of running nodes that store one value at one time. */
struct gn_observer_copies {
    gn_time_us at;
    gn_time_us age; /* Time since the put was acknowledged. */
    uint32_t value, copies;
};

/* Either callback may be NULL. An observer does not change the run. */
struct gn_observer {
    void *ctx;
    void (*op)(void *ctx, const struct gn_observer_op *op);
    void (*copies)(void *ctx, const struct gn_observer_copies *sample);
    gn_time_us copies_every; /* Time between two counts of the copies, or 0 for the interval of the report. */
};

#endif
