/* node/observe/export.h - writes the peer history as a simulator scenario (docs/reference/simulator.md). */
#ifndef GN_NODE_OBSERVE_EXPORT_H
#define GN_NODE_OBSERVE_EXPORT_H

#include "base/buffer.h"
#include "base/err.h"
#include "node/observe/history.h"

enum gn_export_file { GN_EXPORT_SCENARIO, GN_EXPORT_LATENCY, GN_EXPORT_SESSIONS, GN_EXPORT_FILES };

/* The names of the exported files, indexed by enum gn_export_file. */
extern const char *const gn_export_names[GN_EXPORT_FILES];
/* Warnings for the user about how the observed peers may differ from the whole network. The list ends with NULL. */
extern const char *const gn_export_biases[];

/* Generates the files of a simulator scenario from the history, and appends each file's NUL-terminated text to its
 * buffer in `files`. The caller frees the buffers with gn_buffer_fini, even after an error. `network_size` is the
 * estimated number of nodes, or 0 if unknown. Returns GN_E_NOT_FOUND if no observed peer has a direct address. Can
 * also return GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_peer_history_export(struct gn_buffer files[GN_EXPORT_FILES], const struct gn_alloc *alloc,
                                                 const struct gn_peer_history *h, uint32_t network_size);

#endif
