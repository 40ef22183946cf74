/* sim/run/whole.h - the messages between `ghostnet sim` and the program ghostnet-world, which runs whole nodes.
 *
 * Both programs are from the same build, so they exchange structs. ghostnet-world reads a job from the descriptor that
 * follows --job, and writes events to its standard output. It stops when that pipe is closed. The standard input
 * belongs to the debugger.
 */
#ifndef GN_SIM_RUN_WHOLE_H
#define GN_SIM_RUN_WHOLE_H

#include "sim/run/sim.h"

/* These two names mark the end of a run that violated no invariant, but could not continue. */
#define GN_WHOLE_SETUP "(setup)"
#define GN_WHOLE_MEMORY "(memory)"
#define GN_WHOLE_NO_NODE UINT32_MAX /* The event concerns the whole network, or the program's final checks. */

/* The plan's entries follow the job, and then the cells of the latency table. */
struct gn_whole_job {
    char build[GN_PLAN_NAME_MAX];
    struct gn_plan_head head;
    uint64_t entries, memory_max;
    uint32_t spots; /* The rows of the latency table, or 0. */
    bool verbose;   /* The nodes' logs are printed. */
    bool silent;    /* Nothing is printed. */
    bool keeps_folders;
};

enum gn_whole_kind {
    GN_WHOLE_TICK,      /* A virtual second or the run has ended. A struct gn_sim_report follows. */
    GN_WHOLE_OPERATION, /* An operation has ended, and `text` is its result. */
    GN_WHOLE_WARNING,   /* `text` is a warning. It names no machine and no time, so that repetitions are equal. */
    GN_WHOLE_STATE,   /* The state of a machine or of the network has changed. `name` is the change, such as "crash". */
    GN_WHOLE_OUTPUT,  /* `text` is a line of a program's output. */
    GN_WHOLE_FAILURE, /* The check `name` has failed. */
    GN_WHOLE_COUNTER, /* A program has added `value` to the counter `name`. */
    GN_WHOLE_GAUGE,   /* A program has set the gauge `name` to `value`. */
    GN_WHOLE_RELAYED, /* A machine has relayed `value` bytes for other machines in one second of the measurement. */
    GN_WHOLE_READ,    /* A program has opened the file `text` of its own folder for reading. */
    GN_WHOLE_DEBUGGER, /* A debugger waits for a command. */
    GN_WHOLE_END,      /* The last event. Unless `name` is empty, that violation has ended the run early. */
};

struct gn_whole_event {
    enum gn_whole_kind kind;
    gn_time_us at;
    uint32_t node;
    char name[GN_PLAN_NAME_MAX], text[GN_SIM_FAILURE_TEXT];
    /* TICK */
    uint64_t bytes; /* The bytes that all nodes have sent so far. */
    bool is_partitioned;
    /* COUNTER, GAUGE and RELAYED */
    double value;
    /* OPERATION */
    gn_time_us took;
    bool is_selected; /* [workload] measure selects the operation. */
};

#endif
