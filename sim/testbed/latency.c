/* sim/testbed/latency.c - the latency models, and the parser for latency tables. */
#include "sim/testbed/latency.h"

#include <inttypes.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/engine/fixed.h"
#include "sim/testbed/cities.h"
#include "sim/text/csv.h"

#define CLUSTERS 12U
/* Edge length, in microseconds of one-way delay, of the cube that holds the cluster centres. */
#define CLUSTER_SPAN 70000U
/* Edge length, in microseconds, of the cube around a centre that holds the cluster's nodes. */
#define POINT_SPAN 12000U

/* ---- Latency models ---- */

static int32_t draw_coordinate(uint64_t seed, uint32_t item, uint64_t counter, uint32_t span)
{
    return (int32_t)gn_draw_below(gn_draw(seed, item, GN_DRAW_LATENCY, UINT64_MAX - counter), span);
}

static void settle_point(struct gn_latency *l, uint64_t seed, uint32_t place)
{
    uint64_t draw = gn_draw(seed, place, GN_DRAW_LATENCY, UINT64_MAX);
    /* Taking the smaller of two random numbers makes some clusters much larger than others. */
    uint32_t a = gn_draw_below(draw, CLUSTERS), b = gn_draw_below(gn_draw_mix(draw), CLUSTERS), cluster = a < b ? a : b;

    for (uint64_t i = 0; i < GN_LATENCY_AXES; i++) {
        l->points[place][i] = draw_coordinate(seed, cluster, 100U + i, CLUSTER_SPAN) +
                              draw_coordinate(seed, place, 1U + i, POINT_SPAN) - (int32_t)(POINT_SPAN / 2U);
    }
}

enum gn_err gn_latency_init(struct gn_latency *l, const struct gn_alloc *alloc, enum gn_latency_kind kind,
                            const struct gn_latency_matrix *matrix, uint64_t seed, uint32_t places)
{
    *l = (struct gn_latency){.kind = kind, .alloc = alloc};
    switch (kind) {
    case GN_LATENCY_CITIES:
        l->spots = GN_CITIES;
        break;
    case GN_LATENCY_AWS:
        l->spots = GN_LATENCY_AWS_REGIONS;
        break;
    case GN_LATENCY_PLANE:
        l->spots = places;
        l->points = gn_alloc_zeroed(alloc, places, sizeof *l->points);
        for (uint32_t i = 0; l->points && i < places; i++) {
            settle_point(l, seed, i);
        }
        return l->points ? GN_OK : GN_E_NO_MEMORY;
    case GN_LATENCY_MATRIX:
        GN_CHECK(matrix && matrix->spots > 0);
        l->spots = matrix->spots;
        l->matrix = matrix;
        break;
    }
    return GN_OK;
}

void gn_latency_fini(struct gn_latency *l)
{
    if (l->alloc) {
        gn_alloc_free(l->alloc, l->points);
    }
    *l = (struct gn_latency){0};
}

uint32_t gn_latency_spot(const struct gn_latency *l, uint64_t draw, uint32_t place)
{
    return l->kind == GN_LATENCY_PLANE ? place : gn_draw_below(draw, l->spots);
}

static gn_time_us point_distance(const int32_t a[GN_LATENCY_AXES], const int32_t b[GN_LATENCY_AXES])
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < GN_LATENCY_AXES; i++) {
        int64_t d = (int64_t)a[i] - b[i];
        sum += (uint64_t)(d * d);
    }
    return gn_fixed_sqrt(sum);
}

gn_time_us gn_latency_one_way(const struct gn_latency *l, uint32_t from, uint32_t to)
{
    GN_CHECK(from < l->spots && to < l->spots);
    switch (l->kind) {
    case GN_LATENCY_CITIES:
        return gn_cities_rtt(from, to) / 2U;
    case GN_LATENCY_AWS:
        return (from > to ? gn_aws_table[from][to] : gn_aws_table[to][from]) * UINT64_C(5);
    case GN_LATENCY_PLANE:
        return point_distance(l->points[from], l->points[to]);
    case GN_LATENCY_MATRIX:
        return l->matrix->one_way_us[(size_t)from * l->spots + to];
    }
    return 0;
}

/* ---- Parsing a latency table ---- */

struct reader {
    struct gn_latency_matrix *m;
    struct gn_text_error *e;
    struct gn_csv table;
    struct gn_slice names; /* The header row with the column names, or empty if there is none. */
    bool row_names;        /* True if each row starts with a name. */
    bool by_name;          /* True if rows are matched to columns by name, so their order may differ. */
    uint32_t rows;
    uint8_t seen[GN_LATENCY_SPOTS_MAX / 8U];
};

static uint32_t count_cells(const struct reader *r, struct gn_slice line)
{
    struct gn_slice cell;
    uint32_t n = 0;

    while (gn_csv_cell(&r->table, &cell, &line)) {
        n++;
    }
    return n;
}

/* Returns the number of rows from the current row to the end of the table. */
static uint32_t count_rows(struct gn_csv table)
{
    struct gn_slice line;
    uint32_t n = 1;

    while (gn_csv_line(&table, &line)) {
        n++;
    }
    return n;
}

/* Determines the size of the table from its first row of numbers, and allocates the matrix. */
static enum gn_err begin_matrix(struct reader *r, struct gn_slice line, bool first_is_number)
{
    struct gn_latency_matrix *m = r->m;
    struct gn_slice corner = {0}, below = r->names;
    const uint32_t names = count_cells(r, r->names), cells = count_cells(r, line);

    const bool cornered = gn_csv_cell(&r->table, &corner, &below) && corner.len == 0 && names == cells;
    /* If the top left cell is empty, or is omitted as R does, the first column holds row names even if they are
     * numeric. */
    r->row_names = !first_is_number || cornered || (names + 1U == cells && names == count_rows(r->table));
    m->spots = cells - r->row_names;
    if (m->spots == 0 || m->spots > GN_LATENCY_SPOTS_MAX) {
        return gn_text_fail(r->e, m->spots == 0 ? GN_E_INVALID : GN_E_LIMIT, r->table.line,
                            "expected 1 to %u latencies per row, got %" PRIu32, GN_LATENCY_SPOTS_MAX, m->spots);
    }
    if (names == m->spots + 1U) {
        r->names = below;
    } else if (names != m->spots) {
        r->names = gn_slice_of(NULL, 0); /* The first line does not match the columns, so treat it as a title. */
    }
    m->one_way_us = gn_alloc_zeroed(m->alloc, (size_t)m->spots * m->spots, sizeof *m->one_way_us);
    return m->one_way_us ? GN_OK : gn_text_fail(r->e, GN_E_NO_MEMORY, r->table.line, "out of memory");
}

/* Returns the index of the column with this name, or UINT32_MAX if there is none. */
static uint32_t find_column(const struct reader *r, struct gn_slice name)
{
    struct gn_slice names = r->names, cell;

    for (uint32_t i = 0; gn_csv_cell(&r->table, &cell, &names); i++) {
        if (name.len > 0 && gn_text_same(cell, name)) {
            return i;
        }
    }
    return UINT32_MAX;
}

/* Determines the matrix index of a row. If the first row's name matches a column, all rows are matched by name.
 * Otherwise rows are taken in order. */
static enum gn_err find_row(struct reader *r, uint32_t *out, struct gn_slice name)
{
    const uint32_t column = find_column(r, name);
    const int shown = (int)(name.len < 40U ? name.len : 40U);

    if (r->rows == 0) {
        r->by_name = column != UINT32_MAX;
    }
    *out = r->by_name ? column : r->rows;
    if (r->by_name != (column != UINT32_MAX)) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line, "row and column names do not match: row '%.*s' %s",
                            shown, (const char *)name.data,
                            r->by_name ? "has no column with that name"
                                       : "matches a column, but the earlier rows do not");
    }
    if ((r->seen[*out / 8U] >> (*out % 8U) & 1U) != 0) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line, "there are two rows named '%.*s'", shown,
                            (const char *)name.data);
    }
    r->seen[*out / 8U] |= (uint8_t)(1U << (*out % 8U));
    return GN_OK;
}

static enum gn_err read_row(struct reader *r, struct gn_slice line)
{
    struct gn_latency_matrix *m = r->m;
    struct gn_slice cell = {0};
    uint64_t us = 0;
    uint32_t row = 0;

    if (r->rows == m->spots) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                            "too many rows: the table has %" PRIu32 " columns and must be square", m->spots);
    }
    if (r->row_names) {
        (void)gn_csv_cell(&r->table, &cell, &line);
    }
    enum gn_err err = find_row(r, &row, cell);
    for (uint32_t i = 0; err == GN_OK && i < m->spots; i++) {
        if (!gn_csv_cell(&r->table, &cell, &line) || gn_csv_decimal(&r->table, &us, cell, 3) == GN_E_INVALID) {
            return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                                "latency %" PRIu32 " of %" PRIu32
                                " is invalid: expected a time in milliseconds, like 12 or 0.5",
                                i + 1U, m->spots);
        }
        if (us > GN_LATENCY_MOST) {
            return gn_text_fail(r->e, GN_E_LIMIT, r->table.line,
                                "latency %" PRIu32 " in this row is more than a minute", i + 1U);
        }
        m->one_way_us[(size_t)row * m->spots + i] = (uint32_t)(us / 2U);
    }
    if (err == GN_OK && gn_csv_cell(&r->table, &cell, &line)) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                            "too many cells: expected %" PRIu32 " latencies in this row", m->spots);
    }
    r->rows++;
    return err;
}

static bool is_number(const struct reader *r, struct gn_slice cell)
{
    uint64_t number;

    return gn_csv_decimal(&r->table, &number, cell, 6) == GN_OK;
}

static enum gn_err read_line(struct reader *r, struct gn_slice line, bool first_line)
{
    struct gn_slice rest = line, first = {0}, second = {0};
    enum gn_err err = GN_OK;

    if (r->m->spots == 0) {
        (void)gn_csv_cell(&r->table, &first, &rest);
        const bool times = is_number(r, first) || (gn_csv_cell(&r->table, &second, &rest) && is_number(r, second));
        if (first_line && (!times || first.len == 0)) {
            /* This is the header row. If its first cell is empty, the column names may be numbers. */
            r->names = line;
            return GN_OK;
        }
        if (!times) {
            return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                                "expected a time in milliseconds in every cell, including the cells on the diagonal");
        }
        err = begin_matrix(r, line, is_number(r, first));
    }
    return err != GN_OK ? err : read_row(r, line);
}

enum gn_err gn_latency_parse(struct gn_latency_matrix *out, struct gn_text_error *e, const struct gn_alloc *alloc,
                             struct gn_slice text)
{
    struct reader r = {.m = out, .e = e};
    struct gn_slice line;

    *out = (struct gn_latency_matrix){.alloc = alloc};
    *e = (struct gn_text_error){0};
    enum gn_err err = gn_csv_begin(&r.table, e, text, ',');
    for (bool first = true; err == GN_OK && gn_csv_line(&r.table, &line); first = false) {
        err = read_line(&r, line, first);
    }
    if (err == GN_OK && (out->spots == 0 || r.rows < out->spots)) {
        err =
            gn_text_fail(e, GN_E_INVALID, r.table.line, "too few rows of latencies: got %" PRIu32 ", expected %" PRIu32,
                         r.rows, out->spots > 0 ? out->spots : 1U);
    }
    if (err != GN_OK) {
        gn_latency_matrix_free(out);
    }
    return err;
}

void gn_latency_matrix_free(struct gn_latency_matrix *m)
{
    if (m->alloc) {
        gn_alloc_free(m->alloc, m->one_way_us);
    }
    *m = (struct gn_latency_matrix){0};
}
