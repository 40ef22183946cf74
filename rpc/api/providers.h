/* rpc/api/providers.h - the results of providing a name, and of finding its providers. */
#ifndef GN_RPC_API_PROVIDERS_H
#define GN_RPC_API_PROVIDERS_H

#include "base/contact.h"
#include "base/time.h"

#define GN_API_PROVIDED_NAME_MAX 255U

struct gn_api_provided {
    uint32_t replicas; /* The other nodes that have stored the announcement. With 0, the node tries again soon. */
};
struct gn_api_provider {
    struct gn_id id;
    const char *contact; /* ID@HOST:PORT with the address that this node is most likely to reach, or only the id. */
    const struct gn_addr *addresses;
    size_t addresses_len;
    gn_wall_s expires;
};
struct gn_api_providers { /* The provider with the most recent announcement is first. */
    const struct gn_api_provider *items;
    size_t len;
};

#endif
