/* base/ini.h - splits the text of an INI file into lines, and each line into its parts.
 *
 *     [section]
 *     name = value      ; a comment
 *     name: "a # b"     # another comment
 *
 * A comment starts with '#' or ';' at the start of a line or of a value, or after a space. Spaces and invisible
 * characters around names and values are dropped (see base/plain.h), and the inside of a value is never changed. All
 * slices point into the input.
 */
#ifndef GN_BASE_INI_H
#define GN_BASE_INI_H

#include "base/slice.h"

enum gn_ini_quotes {
    GN_INI_BARE,     /* The value does not start with a quotation mark. */
    GN_INI_QUOTED,   /* The whole value is in quotes. */
    GN_INI_UNCLOSED, /* The closing quotation mark is missing. */
    GN_INI_TRAILING  /* Further text follows the closing quotation mark. */
};

struct gn_ini_value {
    enum gn_ini_quotes quotes;
    struct gn_slice written; /* The value with its quotation marks. It is empty if the line has no value. */
    struct gn_slice text;    /* The value, which loses its quotation marks only if `quotes` is GN_INI_QUOTED. */
    struct gn_slice comment; /* The comment with its '#' or ';', or an empty slice. */
};

enum gn_ini_kind {
    GN_INI_EMPTY, /* The line has at most a comment. */
    GN_INI_SECTION,
    GN_INI_SETTING,
    GN_INI_OTHER
};

struct gn_ini_line {
    enum gn_ini_kind kind;
    struct gn_slice whole;     /* The line without its line ending. */
    struct gn_slice name;      /* The name of the section or of the setting. */
    struct gn_ini_value value; /* The value of the setting. */
    /* True for an indented line without '=', which a format may read as a further value of the preceding setting. Pass
     * `whole` to gn_ini_value_of in that case. */
    bool may_continue;
};

/* Removes the next line from `*rest`, which must have LF instead of CR LF. Returns false at the end of the text. */
bool gn_ini_next(struct gn_ini_line *out, struct gn_slice *rest);
/* Parses the part of a line that has a value, and possibly a comment. `text.data` must not be NULL. */
struct gn_ini_value gn_ini_value_of(struct gn_slice text);
/* Returns the quotation mark that must surround `value`, so that gn_ini_value_of returns the same text. The result is
 * an empty string if no mark is needed. */
const char *gn_ini_mark_for(const char *value);

#endif
