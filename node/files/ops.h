/* node/files/ops.h - overlay operations that hold the file service's group, and that can be cancelled together. */
#ifndef GN_NODE_FILES_OPS_H
#define GN_NODE_FILES_OPS_H

#include "node/files/env.h"

/* Starts an overlay operation. `fn` receives its events, with DONE last. Returns GN_E_CLOSED if the service is closing.
 */
GN_MUST_CHECK enum gn_err gn_files_op(const struct gn_files_env *env, const struct gn_command *command,
                                      gn_host_op_fn fn, void *data);
/* Cancels the operations that were started with `data`, or all operations if `data` is NULL. */
void gn_files_ops_cancel(const struct gn_files_env *env, const void *data);

#endif
