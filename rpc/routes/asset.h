/* rpc/routes/asset.h - the dashboard's files, which cmake/write_assets.cmake compiles into the program. */
#ifndef GN_RPC_ROUTES_ASSET_H
#define GN_RPC_ROUTES_ASSET_H

#include <stddef.h>

#include "base/slice.h"

struct gn_rpc_asset {
    const char *name; /* The file name, such as "style.css". */
    const char *type; /* The value of the Content-Type header. */
    const char *etag; /* The value of the ETag header, including its quotes. */
    struct gn_slice plain;
    struct gn_slice gzip;
};

/* An entry with a NULL name ends the array. A build without the dashboard has only that entry. */
extern const struct gn_rpc_asset gn_rpc_assets[];

#endif
