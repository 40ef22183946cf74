/* rpc/api/names.h - requests and results for the local names of peers and spaces. */
#ifndef GN_RPC_API_NAMES_H
#define GN_RPC_API_NAMES_H

#include <stddef.h>

#include "base/id.h"
#include "base/slice.h"

#define GN_API_NAME_MAX 32U

enum gn_api_name_kind { GN_API_NAME_PEER, GN_API_NAME_SPACE };

struct gn_api_name {
    struct gn_slice name;
    enum gn_api_name_kind kind;
    struct gn_id id;
};
struct gn_api_names {
    const struct gn_api_name *items;
    size_t len;
    const struct gn_api_name *former; /* The names that spaces once had, and that are not in use now. */
    size_t former_len;
};

#endif
