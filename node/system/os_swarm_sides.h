/* node/system/os_swarm_sides.h - the file through which `ghostnet swarm cut` partitions the nodes of a local swarm.
 *
 * The commands and all nodes map the file into memory, so a change takes effect immediately. The file must never be
 * truncated or replaced. It is valid only on this machine, and format 1 is struct gn_swarm_sides.
 */
#ifndef GN_NODE_SYSTEM_OS_SWARM_SIDES_H
#define GN_NODE_SYSTEM_OS_SWARM_SIDES_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/err.h"
#include "transport/udp/uv_udp.h"

#define GN_SWARM_SIDES_FILE ".sides-v1"
/* These environment variables pass the file's path, and its own number, to a node. */
#define GN_SWARM_SIDES_VARIABLE "GHOSTNET_SWARM_SIDES"
#define GN_SWARM_SIDES_NODE_VARIABLE "GHOSTNET_SWARM_NODE"
#define GN_SWARM_SIDES_NODES 10000U
#define GN_SWARM_SIDES_MAX 255U /* The sides are numbered from 0. */
#define GN_SWARM_SIDES_PORTS (2U * 65536U)

/* Every content is valid, and zeros mean that there is no cut. */
struct gn_swarm_sides {
    /* For each IPv4 port and then each IPv6 port, the number of its node plus 1. Other ports are on side 0. */
    _Atomic uint16_t owners[GN_SWARM_SIDES_PORTS];
    /* The latest process of each node that has received the file. Another process would ignore a cut. */
    _Atomic int32_t pids[GN_SWARM_SIDES_NODES];
    _Atomic uint8_t sides[GN_SWARM_SIDES_NODES];
};

/* A node's view of the file. The struct must not be moved while its filter is in use. */
struct gn_swarm_member {
    struct gn_swarm_sides *file; /* NULL if the process belongs to no swarm. */
    unsigned node;
    struct gn_uv_udp_filter filter; /* Records the node's ports, and drops the datagrams between sides. */
};

/* Maps the open file `fd`. Returns GN_E_MALFORMED if the file has another size, or the system's error. */
GN_MUST_CHECK enum gn_err gn_os_swarm_sides_map(struct gn_swarm_sides **out, int fd);
/* `file` may be NULL. */
void gn_os_swarm_sides_unmap(struct gn_swarm_sides *file);
/* Maps the file that the environment names, if any. The caller unmaps out->file. Returns GN_E_INVALID for a wrong node
 * number, or the errors of opening and mapping. */
GN_MUST_CHECK enum gn_err gn_os_swarm_sides_join(struct gn_swarm_member *out);

#endif
