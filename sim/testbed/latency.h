/* sim/testbed/latency.h - models for the one-way delay between two locations.
 *
 * A location (a "spot") is a city, an AWS region, a row of a latency table, or a synthetic point for each node.
 * Memory use grows linearly with the number of nodes. Only integer arithmetic is used.
 */
#ifndef GN_SIM_TESTBED_LATENCY_H
#define GN_SIM_TESTBED_LATENCY_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "sim/text/text.h"

#define GN_LATENCY_AWS_REGIONS 21U
#define GN_LATENCY_SPOTS_MAX 1024U /* Maximum number of rows in a latency table. */
#define GN_LATENCY_MOST GN_SECONDS(60)

enum gn_latency_kind {
    GN_LATENCY_CITIES, /* Measurements between 217 cities, from WonderProxy. */
    GN_LATENCY_AWS,    /* Measurements between 21 AWS regions, from cloudping. */
    GN_LATENCY_PLANE,  /* Synthetic points in five dimensions, grouped into twelve clusters. */
    GN_LATENCY_MATRIX, /* A table that the user supplies. */
};

/* A user-supplied latency table. The two directions between a pair of locations may differ. */
struct gn_latency_matrix {
    const struct gn_alloc *alloc;
    uint32_t spots;
    uint32_t *one_way_us; /* Half of each round-trip time, at index from * spots + to. */
};

/* Parses a square table (sim/text/csv.h) of round-trip times in milliseconds, with one row per location. The first
 * line holds column names if it has no numbers or starts with an empty cell. Each row may start with its name, and
 * rows whose names match the columns may be in any order. Free the result with gn_latency_matrix_free. Returns
 * GN_E_INVALID if the table is malformed or not square. Returns GN_E_LIMIT if it has more than GN_LATENCY_SPOTS_MAX
 * rows or a time above one minute. It can also return GN_E_NO_MEMORY. After an error, `e` describes the problem and
 * `out` is empty. */
GN_MUST_CHECK enum gn_err gn_latency_parse(struct gn_latency_matrix *out, struct gn_text_error *e,
                                           const struct gn_alloc *alloc, struct gn_slice text);
void gn_latency_matrix_free(struct gn_latency_matrix *m);

#define GN_LATENCY_AXES 5U

struct gn_latency {
    enum gn_latency_kind kind;
    uint32_t spots;
    const struct gn_latency_matrix *matrix; /* The latency table for GN_LATENCY_MATRIX, which the caller owns. */
    const struct gn_alloc *alloc;
    /* Coordinates of each node in microseconds. NULL unless the kind is GN_LATENCY_PLANE. */
    int32_t (*points)[GN_LATENCY_AXES];
};

/* Initializes a latency model. Borrows `alloc` and `matrix` until gn_latency_fini. `matrix` is used only by
 * GN_LATENCY_MATRIX. May return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_latency_init(struct gn_latency *l, const struct gn_alloc *alloc, enum gn_latency_kind kind,
                                          const struct gn_latency_matrix *matrix, uint64_t seed, uint32_t places);
void gn_latency_fini(struct gn_latency *l);
/* Returns the location of a simulated node, given a random number that is fixed for that node. */
uint32_t gn_latency_spot(const struct gn_latency *l, uint64_t draw, uint32_t place);
/* Returns the one-way delay between two locations. */
gn_time_us gn_latency_one_way(const struct gn_latency *l, uint32_t from, uint32_t to);

/* Round-trip times in units of 10 microseconds, at [i][j] for j <= i. Defined in aws_table.c. */
extern const uint16_t gn_aws_table[GN_LATENCY_AWS_REGIONS][GN_LATENCY_AWS_REGIONS];

#endif
