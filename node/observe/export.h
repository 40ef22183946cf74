/* node/observe/export.h - writes the peer history as a simulator scenario (docs/reference/simulator.md). */
#ifndef GN_NODE_OBSERVE_EXPORT_H
#define GN_NODE_OBSERVE_EXPORT_H

#include "base/buffer.h"
#include "base/err.h"
#include "node/observe/history.h"

enum gn_export_file { GN_EXPORT_SCENARIO, GN_EXPORT_LATENCY, GN_EXPORT_SESSIONS, GN_EXPORT_FILES };

/* The file names by which the scenario refers to the other files. */
extern const char *const gn_export_names[GN_EXPORT_FILES];
/* Sentences that describe how the sample differs from the real network. The list ends with NULL. */
extern const char *const gn_export_biases[];

/* Appends the NUL-terminated text of each file to `files`, which the caller frees with gn_buffer_fini in either case.
 * `network_size` is the node's estimate, or 0. Returns GN_E_NOT_FOUND if the history has no peer with a direct
 * address, or GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_peer_history_export(struct gn_buffer files[GN_EXPORT_FILES], const struct gn_alloc *alloc,
                                                 const struct gn_peer_history *h, uint32_t network_size);

#endif
