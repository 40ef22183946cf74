/* node/streams/streams.h - byte streams between local sockets and the named services of peers.
 *
 * This module owns a node's services, forwards and bridges, and applies the sections [expose] and [forward] of the
 * configuration. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_STREAMS_STREAMS_H
#define GN_NODE_STREAMS_STREAMS_H

#include "node/config/config.h"
#include "node/host/host.h"
#include "node/names/names.h"
#include "node/streams/forwards.h"
#include "node/streams/services.h"

struct gn_node_streams {
    struct gn_bridges bridges;
    struct gn_services services;
    struct gn_forwards forwards;
    struct gn_spec_names names;
    bool is_configured; /* The settings have been applied at least once. */
};

/* Every pointer must stay valid until gn_node_streams_close. */
struct gn_traversal_trace;

struct gn_node_streams_config {
    uv_loop_t *loop;
    struct gn_host *host;
    struct gn_store *store;
    const struct gn_names *names;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const struct gn_traversal_trace *trace; /* Explains failed connections. May be NULL. */
    const char *data_dir;
};

/* Creates the module that manages services and port forwards, initially with none of either. Returns GN_E_NO_MEMORY
 * or an error from gn_service_tickets_load. */
GN_MUST_CHECK enum gn_err gn_node_streams_new(struct gn_node_streams **out,
                                              const struct gn_node_streams_config *config);
/* Aborts all streams. The event loop frees the module later. `s` may be NULL. */
void gn_node_streams_close(struct gn_node_streams *s);
/* Adds, updates and removes services and port forwards to match the sections [expose] and [forward] of `settings`.
 * An open stream survives if its setting is unchanged and its peer still has access. If one setting cannot be
 * applied, the others are still applied. Returns the first error and explains it in `why`. A forward that
 * has to wait for its port is an error only if a reload adds it. */
GN_MUST_CHECK enum gn_err gn_node_streams_configure(struct gn_node_streams *s, char why[GN_SPEC_WHY_MAX],
                                                    const struct gn_config *settings);
/* Returns GN_E_INVALID, and explains the error in `why`, if [expose] or [forward] contains an unknown peer name. */
GN_MUST_CHECK enum gn_err gn_node_streams_check_names(const struct gn_node_streams *s, char why[GN_SPEC_WHY_MAX],
                                                      const struct gn_config *settings);
/* Returns true if [expose] or [forward] contains the peer name `name`. */
bool gn_node_streams_uses_name(const struct gn_config *settings, struct gn_slice name);

#endif
