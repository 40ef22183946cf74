/* rpc/routes/asset.h - the dashboard's files, as they are compiled into the program (cmake/write_assets.cmake).
 *
 * Life: constants. Threads: any. Purity: data only.
 */
#ifndef GN_RPC_ROUTES_ASSET_H
#define GN_RPC_ROUTES_ASSET_H

#include <stddef.h>

#include "base/slice.h"

struct gn_rpc_asset {
    const char *name; /* "style.css" */
    const char *type; /* "text/css; charset=utf-8" */
    const char *etag; /* with its quotes */
    struct gn_slice plain;
    struct gn_slice gzip;
};

extern const struct gn_rpc_asset gn_rpc_assets[]; /* ends with a name of NULL; built without the dashboard: only that */

#endif
