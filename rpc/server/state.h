/* rpc/server/state.h - the server's internal state. Only files in rpc/ include this header. */
#ifndef GN_RPC_SERVER_STATE_H
#define GN_RPC_SERVER_STATE_H

#include "base/list.h"
#include "rpc/server/auth.h"
#include "rpc/server/event_cache.h"
#include "rpc/server/route.h"
#include "rpc/server/server.h"
#include "rpc/server/tokens.h"
#include "rpc/server/uv_budget.h"
#include "transport/http/middleware/middleware.h"
#include <ghostnet/http_server.h>

struct gn_rpc_server {
    struct gn_rpc_server_config config;
    struct gn_uv_http_server *http;
    struct gn_tls_cred *cred;         /* The TLS certificate and key, or NULL if TLS is not configured. */
    struct gn_middle_host middleware; /* Runs the CORS middleware. */
    struct gn_list tasks;
    struct gn_rpc_heartbeats *heartbeats; /* NULL while no task has heartbeats. */
    bool watches_expiry;                  /* The timer of rpc/server/uv_expiry.h is running. */
    size_t lasting[2], lasting_max; /* Lasting responses over TCP ([0]) and the Unix socket ([1]), and their limit. */
    struct gn_rpc_event_cache event_cache;
    struct gn_rpc_frame_fields frame_fields;
    struct gn_rpc_event_fields event_fields;
    struct gn_buffer event_line; /* An empty buffer that the feeds reuse for each event. */
    struct gn_rpc_budget budget;
    struct gn_auth_secret secret;
    struct gn_tokens tokens;
    /* For the hash of a recent pass, the index of the token that has signed the pass. An entry may be wrong. */
    uint16_t pass_signers[4096];
    char *tokens_path; /* NULL if the server has no file for limited tokens. */
    const struct gn_rpc_route **routes;
    struct gn_route *patterns; /* The method and pattern of each route, in the format that the router needs. */
    size_t routes_len;
    char name[64];                           /* Value of the Server header, such as "ghostnet/0.1.0". */
    struct gn_uv_http_server_counters redis; /* The traffic of rpc/redis/, which the metrics add to that of HTTP. */
    uint64_t requests;
    uint64_t denied; /* Requests that failed the Host, Origin, token or permission check. */
};

#endif
