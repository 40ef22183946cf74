/* sim/text/csv.h - reads tables as spreadsheets, numpy and R export them.
 *
 * Cells may be quoted, and may be separated by commas, semicolons, tabs or spaces. Numbers may use a decimal point
 * or a decimal comma. The text must have LF line endings (see gn_plain_lines), and cells point into it. A '#' at the
 * start of a line or after a space starts a comment. So does ';', unless it is the separator.
 */
#ifndef GN_SIM_TEXT_CSV_H
#define GN_SIM_TEXT_CSV_H

#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "sim/text/text.h"

struct gn_csv {
    struct gn_slice rest; /* The text that has not been read yet. */
    unsigned line;        /* Number of the line that was read last, starting at 1. */
    char separator;       /* The cell separator. A space stands for any whitespace. */
    char decimal;         /* The decimal mark, '.' or ','. The other character is the thousands separator. */
};

/* Detects the format of `text` and starts reading it. `separator` is the default, either ',' or ' '. Returns
 * GN_E_INVALID and fills `e` if a cell is padded with Latin-1's no-break space, if decimal points and commas are
 * mixed, or if a number such as "1,234" is ambiguous. */
GN_MUST_CHECK enum gn_err gn_csv_begin(struct gn_csv *t, struct gn_text_error *e, struct gn_slice text, char separator);
/* Reads the next line that has a non-empty cell. Returns false at the end of the text. */
bool gn_csv_line(struct gn_csv *t, struct gn_slice *line);
/* Removes the next cell from `line` and returns it without quotes or surrounding whitespace. Trailing empty cells
 * are ignored. Returns false at the end of the line. */
bool gn_csv_cell(const struct gn_csv *t, struct gn_slice *cell, struct gn_slice *line);
/* Parses a cell like gn_text_decimal, but with the table's decimal mark and thousands separator. The number may
 * have an exponent, as in 8.85e+01, and is rounded to `places` decimal places. */
GN_MUST_CHECK enum gn_err gn_csv_decimal(const struct gn_csv *t, uint64_t *out, struct gn_slice cell, unsigned places);

#endif
