/* rpc/server/os_swarm_ids.h - the file that maps the numbers of a local swarm to node ids.
 *
 * `ghostnet swarm` writes the file, and the swarm's nodes read the file for their dashboards. The numbers are only
 * displayed. They are not local names, because a named peer is a trusted device.
 *
 * Format 1 is an array of struct gn_swarm_ids, indexed by the node's number. Both functions block.
 */
#ifndef GN_RPC_SERVER_OS_SWARM_IDS_H
#define GN_RPC_SERVER_OS_SWARM_IDS_H

#include "base/alloc.h"
#include "base/err.h"
#include "base/id.h"

#define GN_SWARM_IDS_FILE ".ids-v1"                /* A new node refuses a data folder with an unknown visible file. */
#define GN_SWARM_IDS_FILE_MAX (4U << 20)           /* The largest swarm needs 2.6 MB. */
#define GN_SWARM_IDS_VARIABLE "GHOSTNET_SWARM_IDS" /* This environment variable passes the file's path to a node. */
#define GN_SWARM_IDS_KEPT 8U /* Former ids are kept, because a replaced node stays in routing tables for a while. */

struct gn_swarm_ids {
    struct gn_id ids[GN_SWARM_IDS_KEPT]; /* The current id is first. Unused elements are zero. */
};

/* Makes `id` the current id of the number `node`, and drops that number's oldest id if necessary. */
GN_MUST_CHECK enum gn_err gn_os_swarm_ids_record(const char *path, unsigned node, const struct gn_id *id);
/* Reads the file of this process's swarm into a new array, which the caller frees with gn_alloc_free. The array is
 * empty if the process belongs to no swarm. Returns the errors of gn_os_file_read. */
GN_MUST_CHECK enum gn_err gn_os_swarm_ids_read(const struct gn_alloc *alloc, struct gn_swarm_ids **nodes, size_t *len);

#endif
