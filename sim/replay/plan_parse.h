/* sim/replay/plan_parse.h - parses plan files, whose format is described in sim/replay/plan_text.h. */
#ifndef GN_SIM_REPLAY_PLAN_PARSE_H
#define GN_SIM_REPLAY_PLAN_PARSE_H

#include "base/slice.h"
#include "sim/run/plan.h"
#include "sim/text/text.h"

#define GN_PLAN_PARSE_MAX (UINT32_C(1) << 29U) /* Maximum size of a plan file in bytes. */

/* Parses a plan into `out`, which must be initialized and empty. Returns GN_E_VERSION for an unsupported format
 * version, and GN_E_INVALID for any other error in the text. It can also return GN_E_NO_MEMORY. After an error, `e`
 * describes the problem and `out` is empty. */
GN_MUST_CHECK enum gn_err gn_plan_parse(struct gn_plan *out, struct gn_text_error *e, struct gn_slice text);

#endif
