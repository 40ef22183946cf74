/* cli/swarm/record.h - the line in the file `swarm`, which has the form "ghostnet-swarm 1 NODES NETWORK". */
#ifndef GN_CLI_SWARM_RECORD_H
#define GN_CLI_SWARM_RECORD_H

#include <stddef.h>

#define GN_SWARM_RECORD_PREFIX "ghostnet-swarm 1 "
#define GN_SWARM_RECORD_NODES_MAX 10000U
#define GN_SWARM_RECORD_NETWORK_MAX 32U /* Buffer size for the network's name. */
#define GN_SWARM_RECORD_MAX 64U         /* Buffer size for the line. */

struct gn_swarm_record {
    unsigned nodes;
    char network[GN_SWARM_RECORD_NETWORK_MAX];
};

/* Writes the line with its newline and a NUL, and returns the length of the line. */
size_t gn_swarm_record_print(char out[GN_SWARM_RECORD_MAX], const struct gn_swarm_record *record);
/* Parses a line in exactly the form that gn_swarm_record_print writes. Returns false and clears `out` otherwise. */
bool gn_swarm_record_parse(struct gn_swarm_record *out, const char *text, size_t len);

#endif
