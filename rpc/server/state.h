/* rpc/server/state.h - the server's own memory; shared by server.c, task.c and the route files only.
 *
 * Life: see rpc/server/server.h. Threads: the loop's thread. Purity: declarations only.
 */
#ifndef GN_RPC_SERVER_STATE_H
#define GN_RPC_SERVER_STATE_H

#include "base/list.h"
#include "rpc/server/auth.h"
#include "rpc/server/route.h"
#include "rpc/server/server.h"

struct gn_uv_http_server;

struct gn_rpc_server {
    struct gn_rpc_server_config config;
    struct gn_uv_http_server *http;
    struct gn_tls_cred *cred; /* NULL: no TLS */
    struct gn_list tasks;
    struct gn_auth_secret secret;
    const struct gn_rpc_route **routes;
    struct gn_route *patterns; /* The method and pattern of each route, in the format that the router needs. */
    size_t routes_len;
    char name[64]; /* "ghostnet/0.1.0" */
    uint64_t requests;
    uint64_t denied; /* by the guard */
};

#endif
