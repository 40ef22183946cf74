/* sim/replay/plan_parse.h - reads a plan (sim/replay/plan_text.h).
 *
 * Life: plain calls. Threads: any. Purity: pure.
 */
#ifndef GN_SIM_REPLAY_PLAN_PARSE_H
#define GN_SIM_REPLAY_PLAN_PARSE_H

#include "base/slice.h"
#include "sim/run/plan.h"
#include "sim/text/text.h"

#define GN_PLAN_PARSE_MAX (UINT32_C(1) << 29U) /* bytes of a file that is worth reading */

/* Reads a whole plan into `out`, which was initialised and is empty. VERSION: of another version of the format.
 * INVALID: anything else that is wrong. NO_MEMORY. `e` tells where and why; out is empty after an error. */
GN_MUST_CHECK enum gn_err gn_plan_parse(struct gn_plan *out, struct gn_text_error *e, struct gn_slice text);

#endif
