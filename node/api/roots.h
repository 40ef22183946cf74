/* node/api/roots.h - the check of a path that has arrived over TCP, for an operation that uses the path later. */
#ifndef GN_NODE_API_ROOTS_H
#define GN_NODE_API_ROOTS_H

#include "base/err.h"

/* Implements the operation path_check of rpc/api/ops.h. */
GN_MUST_CHECK enum gn_err gn_api_check_path(void *node, char *why, const char *path, bool is_for_sync);

#endif
