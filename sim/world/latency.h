/* sim/world/latency.h - how long a packet takes from one spot to another: cities, regions of AWS, coordinates, a
 * matrix.
 *
 * Life: gn_latency_init .. gn_latency_fini; gn_latency_parse .. gn_latency_matrix_free. Threads: one owner.
 * Purity: pure, integers only.
 *
 * A spot is a city, a region, a row of the matrix, or (coordinates) the place itself: memory grows with the number of
 * places, never with its square.
 */
#ifndef GN_SIM_WORLD_LATENCY_H
#define GN_SIM_WORLD_LATENCY_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"
#include "sim/text/text.h"

#define GN_LATENCY_AWS_REGIONS 21U
#define GN_LATENCY_SPOTS_MAX 1024U /* rows of a matrix */
#define GN_LATENCY_MOST GN_SECONDS(60)

enum gn_latency_kind {
    GN_LATENCY_CITIES, /* 217 cities, measured by WonderProxy */
    GN_LATENCY_AWS,    /* 21 regions of AWS, measured by cloudping */
    GN_LATENCY_PLANE,  /* synthetic: points in five dimensions, in a dozen clusters */
    GN_LATENCY_MATRIX, /* a file */
};

/* Measured times, which need not be the same in both directions. */
struct gn_latency_matrix {
    const struct gn_alloc *alloc;
    uint32_t spots;
    uint32_t *one_way_us; /* from * spots + to: half of the round-trip time */
};

/* Reads a table (sim/text/csv.h) of round-trip times in milliseconds: one line for each spot. A first line that holds
 * no times, or begins with an empty cell, names the columns; the first cell of each other line may be its name. Lines
 * whose names are those of columns may have any order. Gives out. INVALID: it is not like that, or not square. LIMIT:
 * more than GN_LATENCY_SPOTS_MAX spots, or a time above a minute. NO_MEMORY. On an error `e` tells and out is empty. */
GN_MUST_CHECK enum gn_err gn_latency_parse(struct gn_latency_matrix *out, struct gn_text_error *e,
                                           const struct gn_alloc *alloc, struct gn_slice text);
void gn_latency_matrix_free(struct gn_latency_matrix *m);

#define GN_LATENCY_AXES 5U

struct gn_latency {
    enum gn_latency_kind kind;
    uint32_t spots;
    const struct gn_latency_matrix *matrix; /* borrowed */
    const struct gn_alloc *alloc;
    int32_t (*points)[GN_LATENCY_AXES]; /* us, by place; NULL unless PLANE */
};

/* Borrows alloc, and matrix (only of MATRIX), until gn_latency_fini. NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_latency_init(struct gn_latency *l, const struct gn_alloc *alloc, enum gn_latency_kind kind,
                                          const struct gn_latency_matrix *matrix, uint64_t seed, uint32_t places);
void gn_latency_fini(struct gn_latency *l);
/* The spot of a place, from a draw about the place. */
uint32_t gn_latency_spot(const struct gn_latency *l, uint64_t draw, uint32_t place);
/* One way between two spots. */
gn_time_us gn_latency_one_way(const struct gn_latency *l, uint32_t from, uint32_t to);

/* aws_table.c: 10 us; [i][j] for j <= i. */
extern const uint16_t gn_aws_table[GN_LATENCY_AWS_REGIONS][GN_LATENCY_AWS_REGIONS];

#endif
