/* sim/report/recorder.h - the data for a report: time series, histograms, faults, invariants and graphs.
 *
 * A run borrows the recorder through gn_sim_options and fills it in sim/run/record.c. cli/sim/report_json.c converts
 * it to JSON. The recorder uses about 3 MB regardless of the size of the run. That memory is not counted as
 * simulation memory, so a run has the same metrics with or without a recorder. Times are relative to the start of
 * the run.
 */
#ifndef GN_SIM_REPORT_RECORDER_H
#define GN_SIM_REPORT_RECORDER_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/time.h"
#include "sim/report/series.h"
#include "sim/report/trail.h"

#define GN_RECORDER_LABEL 48U
#define GN_RECORDER_FAULTS 32U /* Maximum faults shown in the charts. Further faults are only counted. */
#define GN_RECORDER_CLAIMS 64U /* Maximum invariants listed by name. Further invariants are counted together. */
#define GN_RECORDER_HOPS 16U   /* Size of the hop histogram. Its last bin also counts all higher hop counts. */
#define GN_RECORDER_BUCKETS 32U
#define GN_RECORDER_GRAPHS 2U
#define GN_RECORDER_SCENES 3U
#define GN_RECORDER_SCENE 200U /* Maximum number of preceding events that are saved with an invariant violation. */
#define GN_RECORDER_COPIES 73U /* Counts of the copies. They divide the measurement into 72 intervals. */
#define GN_RECORDER_QUARTILES 5U
#define GN_GRAPH_NODES 150U
#define GN_GRAPH_EDGES 8U /* Maximum edges drawn per node. */
#define GN_GRAPH_COMPONENTS 8U

/* A time interval during which a fault was active. */
struct gn_recorder_fault {
    char label[GN_RECORDER_LABEL];
    gn_time_us from;
    gn_time_us to; /* End of the fault, or GN_TIME_NEVER if it is still active. */
};

struct gn_recorder_claim {
    const char *name; /* Name of the invariant, which must be a static string. */
    uint64_t checked, violated;
};

/* Contact counts, summed over the sampled routing tables. */
struct gn_recorder_tables {
    uint64_t tables;
    uint64_t contacts[GN_RECORDER_BUCKETS]; /* Contacts per bucket. The last element includes all deeper buckets. */
    uint64_t dead[GN_RECORDER_BUCKETS];
};

/* The distribution of the number of copies over the values that have not expired. */
struct gn_recorder_copies {
    gn_time_us at;
    uint32_t values;
    uint32_t quartiles[GN_RECORDER_QUARTILES]; /* The minimum, the three quartiles and the maximum. */
};

struct gn_graph_node {
    uint32_t place;
    uint32_t head;      /* First 32 bits of the node's id, which give its position in the key space. */
    uint32_t component; /* Rank of the node's connected component by size. 0 is the largest. */
    uint32_t edges_len;
    uint8_t edges[GN_GRAPH_EDGES]; /* Indexes of the sampled nodes that this node knows and can reach, closest first. */
    /* The first `near_len` elements of `edges` lead to close neighbours, and the rest lead to distant contacts. */
    uint8_t near_len;
};

struct gn_graph {
    char label[GN_RECORDER_LABEL];
    gn_time_us at;
    uint32_t up;                        /* Number of nodes that had joined. */
    uint32_t walked;                    /* Number of nodes whose routing tables were read to find the components. */
    uint32_t components;                /* Number of connected components. */
    uint32_t size[GN_GRAPH_COMPONENTS]; /* Sizes of the largest components, in descending order. */
    uint32_t len;
    struct gn_graph_node nodes[GN_GRAPH_NODES]; /* The sampled nodes, sorted by id. */
};

/* The events that preceded an invariant violation. */
struct gn_recorder_scene {
    const char *invariant;
    gn_time_us at;
    uint32_t focus; /* Index of the node that violated the invariant, or GN_TRAIL_NOBODY if no single node did. */
    uint32_t len;
    struct gn_trail_entry events[GN_RECORDER_SCENE];
};

struct gn_recorder {
    const struct gn_alloc *alloc;
    gn_time_us begin, work_end; /* Start and end of the measurement. */
    gn_time_us now;             /* Latest time that has been recorded. */
    struct gn_series series;
    uint64_t seen[GN_SERIES_LINES]; /* The previous total that gn_recorder_total received for each series. */
    gn_time_us crashed_at;          /* Time of the first crash in the current virtual second. */
    uint32_t crashed;               /* Number of crashes in the current virtual second. */
    struct gn_spread early, late;   /* Lookup latency in the first and second half of the measurement. */
    uint64_t hops[GN_RECORDER_HOPS];
    uint32_t faults_len, faults_more;
    struct gn_recorder_fault faults[GN_RECORDER_FAULTS];
    uint32_t claims_len;
    struct gn_recorder_claim claims[GN_RECORDER_CLAIMS];
    struct gn_recorder_tables tables; /* Sample of the routing tables at the end of the run. */
    uint32_t copies_len;
    struct gn_recorder_copies copies[GN_RECORDER_COPIES];
    uint32_t graphs_len;
    struct gn_graph graphs[GN_RECORDER_GRAPHS];
    uint32_t scenes_len;
    struct gn_recorder_scene scenes[GN_RECORDER_SCENES];
    struct gn_trail trail;
};

/* Creates a recorder that borrows `alloc`. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_recorder_new(struct gn_recorder **out, const struct gn_alloc *alloc);
void gn_recorder_free(struct gn_recorder *r);
/* Sets the start and end of the measurement. Called when the run starts. */
void gn_recorder_plan(struct gn_recorder *r, gn_time_us begin, gn_time_us work_end);

/* Adds `value` to the time series `line` at the time `at`. */
void gn_recorder_count(struct gn_recorder *r, unsigned line, gn_time_us at, uint64_t value);
/* Adds the increase of a running total since the previous call to the time series `line`. */
void gn_recorder_total(struct gn_recorder *r, unsigned line, gn_time_us at, uint64_t total);
/* Records a finished lookup. `hops` is 0 if the closest node was never queried. */
void gn_recorder_lookup(struct gn_recorder *r, gn_time_us at, gn_time_us latency, unsigned hops);
/* Records that a node has started (`begins`) or stopped. */
void gn_recorder_life(struct gn_recorder *r, uint32_t place, gn_time_us at, bool begins);
/* Records the end of a virtual second with `up` joined nodes. If many nodes crashed in that second, records a mass
 * crash as a fault and returns true. */
bool gn_recorder_tick(struct gn_recorder *r, gn_time_us at, uint32_t up);
/* Records the results of the groups at the end of a virtual second. */
void gn_recorder_groups(struct gn_recorder *r, gn_time_us at, const struct gn_group_results *groups);
/* Records the start of a fault and copies `label`. If a fault with the same label is still active, it is ended
 * first. gn_recorder_fault_ends does nothing for a label that is not active. */
void gn_recorder_fault_begins(struct gn_recorder *r, const char *label, gn_time_us at);
void gn_recorder_fault_ends(struct gn_recorder *r, const char *label, gn_time_us at);
/* Counts one check of the invariant `name`, which must be a static string. Returns true for the invariant's first
 * violation. */
bool gn_recorder_claim(struct gn_recorder *r, const char *name, bool holds);
/* Saves the latest events that involve the node `focus`, or all nodes for GN_TRAIL_NOBODY. Does nothing once
 * GN_RECORDER_SCENES violations have been saved. */
void gn_recorder_scene(struct gn_recorder *r, const char *invariant, gn_time_us at, uint32_t focus);

#endif
