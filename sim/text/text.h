/* sim/text/text.h - reading small text files: lines, words, decimal numbers, and errors with a line and a reason.
 *
 * Life: plain values; pieces borrow the text. Threads: any. Purity: pure.
 */
#ifndef GN_SIM_TEXT_TEXT_H
#define GN_SIM_TEXT_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"

#define GN_TEXT_WHY_MAX 240U

/* What is wrong with a text: `why` is a sentence that says what is allowed. */
struct gn_text_error {
    unsigned line; /* from 1; 0: the whole */
    char why[GN_TEXT_WHY_MAX];
};

/* Takes the next line off `rest`, without its end, white space around it and a comment (from '#' or ';' at its
 * beginning or after white space). False: there is none. */
bool gn_text_line(struct gn_slice *line, struct gn_slice *rest);
/* The same without white space around it. */
struct gn_slice gn_text_trim(struct gn_slice s);
/* Without the quotation marks of one kind that stand around it. */
struct gn_slice gn_text_unquote(struct gn_slice s);
/* Takes the next word off `rest`: what lies between white space. False: there is none. */
bool gn_text_word(struct gn_slice *word, struct gn_slice *rest);
/* Takes what comes before `separator`, without white space around it; the last piece ends with the text. False: there
 * is none. */
bool gn_text_piece(struct gn_slice *piece, struct gn_slice *rest, char separator);
bool gn_text_is(struct gn_slice text, const char *word);
/* Are they the same in any case of their ASCII letters? */
bool gn_text_same(struct gn_slice a, struct gn_slice b);
/* "12", "0.5": the number times 10^places, places <= 9. INVALID: anything else, or more digits after the point than
 * that. LIMIT: above UINT64_MAX. */
GN_MUST_CHECK enum gn_err gn_text_decimal(uint64_t *out, struct gn_slice text, unsigned places);
/* Fills `e` and returns `err`. */
__attribute__((format(printf, 4, 5))) enum gn_err gn_text_fail(struct gn_text_error *e, enum gn_err err, unsigned line,
                                                               const char *format, ...);

#endif
