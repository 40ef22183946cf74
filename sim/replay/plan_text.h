/* sim/replay/plan_text.h - the text format of a plan: a header of names and values, then one entry per line.
 *
 *     ghostnet plan 1
 *     build 0.1.0-9f12ab34
 *     scenario churn
 *     seed 7
 *     ...
 *     group servers 0 up=100000
 *     place 28
 *     entries
 *     0.000000 0 start fresh
 *     150.250000 * cut
 *     160.000000 3 lookup target=00000000deadbeef
 *     end 3
 *
 * Extra whitespace is ignored, and '#' starts a comment. The last line has the number of entries, so that a
 * truncated plan is detected. The parser is in sim/replay/plan_parse.h.
 */
#ifndef GN_SIM_REPLAY_PLAN_TEXT_H
#define GN_SIM_REPLAY_PLAN_TEXT_H

#include <stddef.h>
#include <stdint.h>

#include "sim/run/action.h"

#define GN_PLAN_TEXT_MAGIC "ghostnet plan"
#define GN_PLAN_TEXT_VERSION 1U
#define GN_PLAN_TEXT_HEAD_MAX 24576U
#define GN_PLAN_TEXT_LINE_MAX 256U

/* ---- Header fields, shared by the printer and the parser ---- */

enum gn_plan_text_kind {
    GN_PLAN_TEXT_TEXT,    /* A single word, stored in char[GN_PLAN_NAME_MAX]. */
    GN_PLAN_TEXT_REST,    /* The rest of the line, stored in char[GN_PLAN_WHY_MAX]. */
    GN_PLAN_TEXT_ESCAPED, /* The rest of the line with percent-encoding, stored in char[GN_PLAN_PATH_MAX]. */
    GN_PLAN_TEXT_U64,     /* A uint64_t in decimal. */
    GN_PLAN_TEXT_U32,     /* A uint32_t in decimal. */
    GN_PLAN_TEXT_HEX,     /* A uint64_t as 16 hexadecimal digits. */
    GN_PLAN_TEXT_TIME,    /* A gn_time_us in seconds, or "never". */
    GN_PLAN_TEXT_SWITCH,  /* A bool as "yes" or "no". */
    GN_PLAN_TEXT_NET,     /* A struct gn_testbed_net as a list of name=number pairs. */
};

/* Describes one header line. The lines must appear in the order of the table, each at most once. */
struct gn_plan_text_field {
    const char *name;
    enum gn_plan_text_kind kind;
    bool optional; /* If true, the line may be missing, and it is omitted when its value is zero. */
    size_t offset; /* Offset of the field in struct gn_plan. */
    uint64_t least, most;
};

/* The header lines of a plan file. The last row has a NULL name. */
extern const struct gn_plan_text_field gn_plan_text_fields[];

/* ---- Writing ---- */

/* Writes the plan's header, including the line "entries", to `out` as a string. Returns its length. */
size_t gn_plan_text_head(char out[GN_PLAN_TEXT_HEAD_MAX], const struct gn_plan *p);
/* Writes the line for a valid entry to `out` as a string with a trailing newline. Returns its length. */
size_t gn_plan_text_entry(char out[GN_PLAN_TEXT_LINE_MAX], const struct gn_plan_entry *e);
/* Works like gn_plan_text_entry for an action of any table. */
size_t gn_plan_text_action(char out[GN_PLAN_TEXT_LINE_MAX], const struct gn_action *a, const struct gn_plan_entry *e);
/* Writes the final "end" line with the number of entries to `out`. Returns its length. */
size_t gn_plan_text_end(char out[GN_PLAN_TEXT_LINE_MAX], size_t entries);

#endif
