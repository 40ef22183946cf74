/* cli/term/table.h - a table with headings that adapts to the width of the terminal.
 *
 * Use it only for terminals, because scripts rely on a stable format in pipes and files. If the table is too wide,
 * ids are shortened and columns are dropped, starting with the least important. As a last resort, the widest columns
 * are truncated.
 */
#ifndef GN_CLI_TERM_TABLE_H
#define GN_CLI_TERM_TABLE_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

struct gn_listing_column {
    const char *title;
    bool right; /* Align the column to the right, as for numbers. */
    bool id;    /* The column holds ids, which are shortened instead of dropped. */
    /* If the table is too wide, columns with higher values are dropped or shortened first. A column with 0 is never
     * dropped. */
    unsigned drop;
};

#define GN_LISTING_COLUMNS_MAX 12U
#define GN_LISTING_UNLIMITED SIZE_MAX /* A width at which nothing is shortened or dropped. */

struct gn_listing {
    /* The table's columns. The array is borrowed, and is terminated by a NULL title. */
    const struct gn_listing_column *columns;
    size_t columns_len;
    char **cells;     /* Copies of the cell texts, row by row. */
    size_t rows, cap; /* `cap` counts cells. */
    bool incomplete;  /* True if rows or cells are missing because memory ran out. */
};

void gn_listing_init(struct gn_listing *l, const struct gn_listing_column *columns);
void gn_listing_fini(struct gn_listing *l);
/* Appends a row. `cells` has one text per column, without control characters. The texts are copied. */
void gn_listing_add(struct gn_listing *l, const char *const *cells);
/* Prints the table within `width` columns. An empty table prints nothing, not even headings. */
void gn_listing_print(const struct gn_listing *l, FILE *out, size_t width);

/* Returns the width of stdout if it is a terminal, and 0 otherwise. */
size_t gn_listing_width(void);

#endif
