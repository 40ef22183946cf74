/* rpc/api/gateway.h - the state of the node's web gateway. The secret paths of its links are never reported. */
#ifndef GN_RPC_API_GATEWAY_H
#define GN_RPC_API_GATEWAY_H

#include <stddef.h>
#include <stdint.h>

#include "base/id.h"
#include "base/slice.h"

struct gn_api_gateway_link {
    struct gn_id sender;        /* The temporary node of the command. */
    struct gn_id owner;         /* The allowed peer that has vouched for the sender, or all zeros for a ticket. */
    struct gn_slice owner_name; /* The owner's local name, or an empty slice. */
    uint64_t age_us;
    uint64_t requests, active;
};

struct gn_api_gateway {
    const char *url; /* NULL if the gateway is not enabled. */
    const struct gn_id *allow;
    size_t allow_len;
    const struct gn_api_gateway_link *links;
    size_t links_len;
    uint64_t requests;
    uint64_t denied;              /* Number of registrations that were refused because their owner is not allowed. */
    uint64_t bytes_in, bytes_out; /* The traffic with browsers. */
};

#endif
