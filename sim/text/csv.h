/* sim/text/csv.h - tables as spreadsheets and programs save them: cells between commas, semicolons, tabs or blanks,
 * maybe in quotes; numbers with a decimal point or comma.
 *
 * Life: plain values; cells borrow the text. Threads: any. Purity: pure.
 *
 * The text is plain (base/plain.h). '#' begins a comment, at the beginning of a line or after a blank; so does ';'
 * where it parts no cells.
 */
#ifndef GN_SIM_TEXT_CSV_H
#define GN_SIM_TEXT_CSV_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "sim/text/text.h"

struct gn_csv {
    struct gn_slice rest; /* lines to come */
    unsigned line;        /* the one that was taken last, from 1 */
    char separator;       /* ' ': white space */
    char decimal;         /* '.' or ','; the other one parts thousands */
};

/* Finds out how the text was saved. `separator` is that of a text that does not say: ',' or ' '. INVALID: decimal
 * points and commas are mixed, or a number such as "1,234" may mean two things; `e` tells. */
GN_MUST_CHECK enum gn_err gn_csv_begin(struct gn_csv *t, struct gn_text_error *e, struct gn_slice text, char separator);
/* Takes the next line that has something in a cell. False: there is none. */
bool gn_csv_line(struct gn_csv *t, struct gn_slice *line);
/* Takes the next cell off `line`, without quotes and white space around it. Empty ones at the end count for nothing.
 * False: there is none. */
bool gn_csv_cell(const struct gn_csv *t, struct gn_slice *cell, struct gn_slice *line);
/* As gn_text_decimal, of a cell. */
GN_MUST_CHECK enum gn_err gn_csv_decimal(const struct gn_csv *t, uint64_t *out, struct gn_slice cell, unsigned places);

#endif
