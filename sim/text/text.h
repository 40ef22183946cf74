/* sim/text/text.h - helpers for parsing small text files. The returned slices point into the input text. */
#ifndef GN_SIM_TEXT_TEXT_H
#define GN_SIM_TEXT_TEXT_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_TEXT_WHY_MAX 320U

/* A parse error. `why` is a message that says what was expected. */
struct gn_text_error {
    unsigned line; /* Line number starting at 1, or 0 if the error concerns the whole text. */
    char why[GN_TEXT_WHY_MAX];
};

/* Removes the next line from `rest` and returns it trimmed and without its comment. A comment starts with '#' or ';'
 * at the start of the line or after whitespace. Returns false at the end of the text. */
bool gn_text_line(struct gn_slice *line, struct gn_slice *rest);
/* Returns `s` without a surrounding pair of single or double quotes. */
struct gn_slice gn_text_unquote(struct gn_slice s);
/* Removes the next whitespace-separated word from `rest`. Returns false if no word is left. */
bool gn_text_word(struct gn_slice *word, struct gn_slice *rest);
/* Removes the text up to the next `separator`, or up to the end, from `rest` and returns it trimmed. Returns false
 * if no piece is left. */
bool gn_text_piece(struct gn_slice *piece, struct gn_slice *rest, char separator);
bool gn_text_is(struct gn_slice text, const char *word);
/* Returns true if the two strings are equal, ignoring ASCII case. */
bool gn_text_same(struct gn_slice a, struct gn_slice b);
static inline bool gn_text_is_keyword(struct gn_slice text, const char *keyword)
{
    return gn_text_same(text, gn_slice_str(keyword));
}
/* Parses a number such as "12" or "0.5" and stores it multiplied by 10^places. `places` is at most 9. Returns
 * GN_E_INVALID for other text or too many decimal places, and GN_E_LIMIT if the result exceeds UINT64_MAX. */
GN_MUST_CHECK enum gn_err gn_text_decimal(uint64_t *out, struct gn_slice text, unsigned places);
/* Stores the line number and the formatted message in `e`, and returns `err`. */
__attribute__((format(printf, 4, 5))) enum gn_err gn_text_fail(struct gn_text_error *e, enum gn_err err, unsigned line,
                                                               const char *format, ...);

#endif
