/* rpc/api/replicas.h - requests and results that describe how current this node's replica of a space is. */
#ifndef GN_RPC_API_REPLICAS_H
#define GN_RPC_API_REPLICAS_H

#include "rpc/api/spaces.h"

#define GN_API_FIRST_SYNC_S 10U /* Default time in seconds for which a request waits for the first sync. */

struct gn_api_replica_state {
    /* The space was joined, and its replica has not yet synced with a complete replica. Keys may be missing. */
    bool incomplete;
    bool offline;    /* The replica is incomplete, and the user has chosen to use it anyway. */
    uint64_t cursor; /* A watch that resumes after this cursor reports every later change. */
};

struct gn_api_space_wait {
    struct gn_id space;
    uint64_t timeout_s; /* 0 selects GN_API_FIRST_SYNC_S. */
};

#endif
