/* cli/term/table.h - a table for people: a line of headings, and as wide as the terminal.
 *
 * Life: gn_listing_init .. gn_listing_fini; texts are copied. Threads: one owner. Purity: allocates.
 *
 * Only for terminals: what goes into a pipe or a file is parsed by programs, and keeps the form it has. Where the
 * columns do not fit, they go, the least useful one first, or show the first characters of their ids; at last the
 * widest text is cut.
 */
#ifndef GN_CLI_TERM_TABLE_H
#define GN_CLI_TERM_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

struct gn_listing_column {
    const char *title;
    bool right;    /* numbers */
    bool id;       /* its first characters are enough where there is no room */
    unsigned drop; /* 0: stays; else the highest goes first, or is shortened if it is an id */
};

#define GN_LISTING_COLUMNS_MAX 8U

struct gn_listing {
    const struct gn_listing_column *columns; /* borrowed, ended by a title of NULL */
    size_t columns_len;
    char **cells; /* row by row */
    size_t rows, cap;
    bool incomplete; /* out of memory: rows are missing */
};

void gn_listing_init(struct gn_listing *l, const struct gn_listing_column *columns);
void gn_listing_fini(struct gn_listing *l);
/* A text for each column, without control characters. */
void gn_listing_add(struct gn_listing *l, const char *const *cells);
/* Nothing without rows. */
void gn_listing_print(const struct gn_listing *l, FILE *out, size_t width);

/* Is stdout a terminal that people read? Then its width; else 0. */
size_t gn_listing_width(void);

#endif
