/* sim/scenario/parse.h - scenarios as text: sections and knobs, one a line, each with its unit.
 *
 * Life: plain calls. Threads: any. Purity: pure.
 *
 *     [scenario]
 *     name = mine
 *     nodes = 300
 *     [network]
 *     loss = 1.5%          ; a comment
 *
 * What is not named is as in a scenario without faults, or as in the one that `like` names, which must come first.
 */
#ifndef GN_SIM_SCENARIO_PARSE_H
#define GN_SIM_SCENARIO_PARSE_H

#include <stddef.h>

#include "base/err.h"
#include "base/slice.h"
#include "sim/scenario/scenario.h"
#include "sim/text/text.h"

#define GN_SCENARIO_TEXT_MAX 16384U

/* Fills `out`. INVALID: a line is no section, no knob, or not what the knob takes; or the knobs do not fit together.
 * LIMIT: longer than GN_SCENARIO_TEXT_MAX. Then `e` tells the line and what is allowed, and out is not to be used. */
GN_MUST_CHECK enum gn_err gn_scenario_parse(struct gn_scenario *out, struct gn_text_error *e, struct gn_slice text);
/* Writes it so that it parses back to the same, knobs without effect left out. Gives the length, which is more than cap
 * when it did not fit (then out holds the beginning); cap > 0; ends with NUL. */
size_t gn_scenario_print(char *out, size_t cap, const struct gn_scenario *s);

#endif
