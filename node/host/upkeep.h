/* node/host/upkeep.h - the budget that a node's background lookups share.
 *
 * A command with GN_CMDF_UPKEEP is one that no user waits for, and that its caller repeats by itself. While
 * GN_UPKEEP_MAX such commands are unfinished, gn_host_command refuses another one with GN_E_FULL. They therefore
 * never form a queue, and leave the overlay's capacity to the operations of users.
 */
#ifndef GN_NODE_HOST_UPKEEP_H
#define GN_NODE_HOST_UPKEEP_H

#define GN_CMDF_UPKEEP (1U << 8) /* This flag extends enum gn_command_flags, which is frozen. */
#define GN_UPKEEP_MAX 8U

#endif
