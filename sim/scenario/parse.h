/* sim/scenario/parse.h - reads and writes scenario files.
 *
 *     [scenario]
 *     name = mine
 *     nodes = 300
 *     [network]
 *     loss = 1.5%          ; a comment
 *     [group servers]
 *     nodes = 10
 *     network.loss = 0%
 *
 * Omitted settings default to a network without faults. If the first setting is `like`, they are copied from that
 * built-in scenario instead.
 */
#ifndef GN_SIM_SCENARIO_PARSE_H
#define GN_SIM_SCENARIO_PARSE_H

#include <stddef.h>

#include "base/err.h"
#include "base/slice.h"
#include "sim/scenario/scenario.h"
#include "sim/text/text.h"

#define GN_SCENARIO_TEXT_MAX 16384U

/* Parses a scenario into `out`. Returns GN_E_INVALID if a line is invalid or the
 * settings contradict each other, and GN_E_LIMIT if the text is longer than GN_SCENARIO_TEXT_MAX. After an error, `e`
 * describes the problem and `out` must not be used. */
GN_MUST_CHECK enum gn_err gn_scenario_parse(struct gn_scenario *out, struct gn_text_error *e, struct gn_slice text);

/* Changes to a scenario file, as the option --set makes them. */
struct gn_scenario_changes {
    /* Each change replaces the file's setting. Its form is "section.name=value", after "group.NAME." for a group. */
    const char *const *list;
    size_t len;
    const uint32_t *fidelity; /* Replaces the scenario's fidelity. May be NULL. */
    bool overrides_nodes;     /* The caller replaces the number of nodes, and checks the new number. */
    bool has_nodes;           /* Receives true if the file or a change sets the number of nodes. */
    bool failed;              /* Receives true if there are changes, and the error is not on a line of the file. */
    /* Is called for each setting that is ignored because it has no effect, and if nodes are added to the groups. May be
     * NULL. */
    void (*warn)(void *ctx, const struct gn_text_error *warning);
    void *ctx;
};
/* Works like gn_scenario_parse, and then applies the changes. A change that has no effect is an error, unless its
 * section sets a fault to zero. Returns GN_E_UNSUPPORTED for a setting that only whole nodes refuse. */
GN_MUST_CHECK enum gn_err gn_scenario_parse_changed(struct gn_scenario *out, struct gn_text_error *e,
                                                    struct gn_slice text, struct gn_scenario_changes *changes);
/* Formats a scenario so that gn_scenario_parse returns the same settings. Settings with default values are omitted.
 * Like snprintf, always terminates `out` and returns the full length, even if the text was truncated. `cap` must be
 * positive. */
size_t gn_scenario_print(char *out, size_t cap, const struct gn_scenario *s);

#endif
