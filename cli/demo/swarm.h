/* cli/demo/swarm.h - manages real `ghostnet run` processes in a temporary folder.
 *
 * All functions must be called on the main thread.
 */
#ifndef GN_CLI_DEMO_SWARM_H
#define GN_CLI_DEMO_SWARM_H

#include <jansson.h>
#include <limits.h>
#include <stddef.h>
#include <sys/types.h>

#include "base/err.h"
#include "base/id.h"
#include "base/time.h"
#include "cli/demo/process.h"
#include "rpc/client.h"

#define GN_SWARM_MAX 64U
/* Buffer size for the path of the temporary folder. It is small because the path of a Unix socket is limited to 107
 * bytes. */
#define GN_SWARM_DIR_MAX 64U

struct gn_swarm_node {
    struct gn_process process;
    char dir[GN_SWARM_DIR_MAX + 16U];
    struct gn_rpc_client *client;
};

struct gn_swarm {
    char dir[GN_SWARM_DIR_MAX];
    struct gn_swarm_node nodes[GN_SWARM_MAX];
    size_t len;
    char why[640]; /* The explanation of the last failure. */
};

/* Creates the temporary folder and blocks SIGINT and SIGTERM. During a request to a node, these signals end the
 * request with GN_E_CANCELLED. */
GN_MUST_CHECK enum gn_err gn_swarm_init(struct gn_swarm *s);
/* Starts one node and waits until it is ready. Every node after the first joins through the first node. */
GN_MUST_CHECK enum gn_err gn_swarm_add(struct gn_swarm *s);
/* Starts `count` nodes concurrently and waits until all of them are ready. */
GN_MUST_CHECK enum gn_err gn_swarm_add_many(struct gn_swarm *s, size_t count);
/* Sends a request to a node, and fills s->why on an error. If `body` is not NULL, *body receives the parsed
 * response, which the caller releases with json_decref. */
GN_MUST_CHECK enum gn_err gn_swarm_request(struct gn_swarm *s, size_t node, const struct gn_rpc_request *request,
                                           struct gn_rpc_response *response, json_t **body);
/* Kills a node with SIGKILL and waits until the process has exited. */
void gn_swarm_kill(struct gn_swarm *s, size_t index);
/* Sends SIGTERM to all running nodes and waits up to `timeout`. Sets *running to the number of nodes signalled, and
 * returns the number that exited cleanly. */
size_t gn_swarm_drain(struct gn_swarm *s, size_t *running, gn_time_us timeout);
/* Kills the remaining nodes, and removes the temporary folder unless `keep` is true. */
void gn_swarm_end(struct gn_swarm *s, bool keep);

#endif
