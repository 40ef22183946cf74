/* sim/report/recorder.h - all that a report is drawn from: series, spreads, faults, claims, tables, graphs, scenes.
 *
 * Life: gn_recorder_new .. gn_recorder_free; given to a run in gn_sim_options, borrowed by it. Threads: one owner.
 * Purity: pure.
 *
 * The run fills it through sim/run/record.c, the program tells it as JSON (cli/sim/report_json.c). Its memory
 * (some 3 MB) does not depend on the nodes or the duration, and is not counted to the world, so that a run has the same
 * figures with or without one. Times are since the beginning of the run.
 */
#ifndef GN_SIM_REPORT_RECORDER_H
#define GN_SIM_REPORT_RECORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/time.h"
#include "sim/report/series.h"
#include "sim/report/trail.h"

#define GN_RECORDER_LABEL 48U
#define GN_RECORDER_FAULTS 32U /* later ones are not drawn, but counted */
#define GN_RECORDER_CLAIMS 64U /* invariants by name; later ones are counted together */
#define GN_RECORDER_HOPS 16U   /* the last one: as many, or more */
#define GN_RECORDER_BUCKETS 32U
#define GN_RECORDER_GRAPHS 2U
#define GN_RECORDER_SCENES 3U
#define GN_RECORDER_SCENE 200U /* events of a scene */
#define GN_GRAPH_NODES 150U
#define GN_GRAPH_EDGES 8U /* of a node */
#define GN_GRAPH_COMPONENTS 8U

/* Something was broken in this time. */
struct gn_recorder_fault {
    char label[GN_RECORDER_LABEL];
    gn_time_us from;
    gn_time_us to; /* GN_TIME_NEVER: it still is */
};

struct gn_recorder_claim {
    const char *name; /* a constant */
    uint64_t checked, violated;
};

/* What the tables hold, summed over those that were looked into. */
struct gn_recorder_tables {
    uint64_t tables;
    uint64_t contacts[GN_RECORDER_BUCKETS]; /* by bucket; the last one has all that are nearer */
    uint64_t dead[GN_RECORDER_BUCKETS];
};

struct gn_graph_node {
    uint32_t place;
    uint32_t head;      /* where in the key space: first 32 bits of the id */
    uint32_t component; /* 0: the largest */
    uint32_t edges_len;
    uint8_t edges[GN_GRAPH_EDGES]; /* nodes of this graph that are in its table and reachable, nearest first */
    uint8_t near_len;              /* of these so many are the nearest ones; the others lie far away */
};

struct gn_graph {
    char label[GN_RECORDER_LABEL];
    gn_time_us at;
    uint32_t up;                        /* nodes that had joined */
    uint32_t walked;                    /* of these, whose tables were read for the components */
    uint32_t components;                /* of these */
    uint32_t size[GN_GRAPH_COMPONENTS]; /* the largest ones */
    uint32_t len;
    struct gn_graph_node nodes[GN_GRAPH_NODES]; /* in the order of the key space */
};

/* What happened before a violation. */
struct gn_recorder_scene {
    const char *invariant;
    gn_time_us at;
    uint32_t focus; /* the place it is about; GN_TRAIL_NOBODY: all of them */
    uint32_t len;
    struct gn_trail_entry events[GN_RECORDER_SCENE];
};

struct gn_recorder {
    const struct gn_alloc *alloc;
    gn_time_us begin, work_end; /* of the measured part */
    gn_time_us now;             /* of the last thing recorded */
    struct gn_series series;
    uint64_t seen[GN_SERIES_LINES]; /* totals at the last gn_recorder_total */
    gn_time_us crashed_at;          /* the first crash since the last tick */
    uint32_t crashed;               /* and how many */
    struct gn_spread early, late;   /* latency of lookups in the first and second half of the measured part */
    uint64_t hops[GN_RECORDER_HOPS];
    uint32_t faults_len, faults_more;
    struct gn_recorder_fault faults[GN_RECORDER_FAULTS];
    uint32_t claims_len;
    struct gn_recorder_claim claims[GN_RECORDER_CLAIMS];
    struct gn_recorder_tables tables; /* at the end */
    uint32_t graphs_len;
    struct gn_graph graphs[GN_RECORDER_GRAPHS];
    uint32_t scenes_len;
    struct gn_recorder_scene scenes[GN_RECORDER_SCENES];
    struct gn_trail trail;
};

/* alloc is borrowed. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_recorder_new(struct gn_recorder **out, const struct gn_alloc *alloc);
void gn_recorder_free(struct gn_recorder *r);
/* The measured part of the run that begins. */
void gn_recorder_plan(struct gn_recorder *r, gn_time_us begin, gn_time_us work_end);

/* Adds to a line of the series. */
void gn_recorder_count(struct gn_recorder *r, unsigned line, gn_time_us at, uint64_t value);
/* The same by the sum so far. */
void gn_recorder_total(struct gn_recorder *r, unsigned line, gn_time_us at, uint64_t total);
/* hops: at which depth the nearest node was asked; 0: it was not. */
void gn_recorder_lookup(struct gn_recorder *r, gn_time_us at, gn_time_us latency, unsigned hops);
/* A node begins or ends at this place. */
void gn_recorder_life(struct gn_recorder *r, uint32_t place, gn_time_us at, bool begins);
/* A virtual second is over. Many crashes in it are a fault. True: they were. */
bool gn_recorder_tick(struct gn_recorder *r, gn_time_us at, uint32_t up);
/* Copies label. One of this label that is there already ends. The end of one that never began is ignored. */
void gn_recorder_fault_begins(struct gn_recorder *r, const char *label, gn_time_us at);
void gn_recorder_fault_ends(struct gn_recorder *r, const char *label, gn_time_us at);
/* name: a constant. True: this is the first violation of it. */
bool gn_recorder_claim(struct gn_recorder *r, const char *name, bool holds);
/* Keeps the newest of the trail; nothing when there are scenes enough. focus: as gn_trail_last. */
void gn_recorder_scene(struct gn_recorder *r, const char *invariant, gn_time_us at, uint32_t focus);

#endif
