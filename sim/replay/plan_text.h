/* sim/replay/plan_text.h - plans as text: a head of names and values, then one entry a line.
 *
 * Life: plain calls. Threads: any. Purity: pure.
 *
 *     ghostnet plan 1
 *     build 0.1.0-9f12ab34
 *     scenario churn
 *     seed 7
 *     ...
 *     entries
 *     0.000000 0 start fresh
 *     150.250000 * cut
 *     160.000000 3 lookup target=00000000deadbeef
 *     end 3
 *
 * White space may be more, and comments begin with '#'. The last line counts the entries: a plan that was cut short is
 * noticed. sim/replay/plan_parse.h reads it.
 */
#ifndef GN_SIM_REPLAY_PLAN_TEXT_H
#define GN_SIM_REPLAY_PLAN_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "sim/run/plan.h"

#define GN_PLAN_TEXT_MAGIC "ghostnet plan"
#define GN_PLAN_TEXT_VERSION 1U
#define GN_PLAN_TEXT_HEAD_MAX 2048U
#define GN_PLAN_TEXT_LINE_MAX 256U

/* ---- The head, for both directions ---- */

enum gn_plan_text_kind {
    GN_PLAN_TEXT_TEXT,   /* char[GN_PLAN_NAME_MAX], one word */
    GN_PLAN_TEXT_REST,   /* char[GN_PLAN_WHY_MAX], to the end of the line */
    GN_PLAN_TEXT_U64,    /* decimal */
    GN_PLAN_TEXT_U32,    /* decimal */
    GN_PLAN_TEXT_HEX,    /* uint64_t */
    GN_PLAN_TEXT_TIME,   /* seconds, or "never" */
    GN_PLAN_TEXT_SWITCH, /* yes or no */
    GN_PLAN_TEXT_NET,    /* struct gn_world_net: name=number ... */
};

/* A line of the head. Lines come in this order, each once; those of the result may be missing. */
struct gn_plan_text_field {
    const char *name;
    enum gn_plan_text_kind kind;
    bool optional; /* and not written when it is zero */
    size_t offset; /* in struct gn_plan */
    uint64_t least, most;
};

extern const struct gn_plan_text_field gn_plan_text_fields[]; /* ended by a name of NULL */

/* ---- Writing ---- */

/* Fills out with all before the entries, and a NUL; returns the length. build, head and result of the plan are used. */
size_t gn_plan_text_head(char out[GN_PLAN_TEXT_HEAD_MAX], const struct gn_plan *p);
/* Fills out with the line of a valid entry, its end and a NUL; returns the length. */
size_t gn_plan_text_entry(char out[GN_PLAN_TEXT_LINE_MAX], const struct gn_plan_entry *e);
/* The last line. */
size_t gn_plan_text_end(char out[GN_PLAN_TEXT_LINE_MAX], size_t entries);

#endif
