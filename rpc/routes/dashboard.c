/* rpc/routes/dashboard.c - serves the dashboard's static files. They contain no secrets, so they need no token. */
#include <stdio.h>
#include <string.h>

#include "rpc/routes/asset.h"
#include "rpc/routes/common.h"
#include "rpc/server/auth.h"
#include "transport/http/encode.h"
#include <ghostnet/http_server.h>

/* The Content-Security-Policy allows only scripts, styles and requests from the same origin. It names the WebSocket
 * URL explicitly, because some browsers do not treat that URL as 'self'. */
#define POLICY \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; media-src 'self'; " \
    "connect-src 'self' %s://%.*s; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

static void respond_asset(struct gn_rpc_task *t, const struct gn_rpc_asset *a)
{
    char policy[sizeof POLICY + GN_AUTH_HOST_MAX];
    struct gn_slice host = t->x->request.host;
    GN_CHECK(host.len <= GN_AUTH_HOST_MAX); /* gn_auth_check_site has rejected longer hosts. */
    (void)snprintf(policy, sizeof policy, POLICY, t->x->request.secure ? "wss" : "ws", (int)host.len,
                   (const char *)host.data);
    const struct gn_http_header *known = gn_rpc_task_header(t, "if-none-match");
    bool same = known && gn_conditional_has_tag(known->value, gn_slice_of(a->etag + 1, strlen(a->etag) - 2), true);
    bool gzip = gn_encode_weight(t->x->request.headers, GN_ENCODE_GZIP) > 0;
    const struct gn_http_header fields[] = {
        gn_http_header_of("ETag", a->etag),
        gn_http_header_of("Cache-Control", "no-cache"),
        gn_http_header_of("Vary", "Accept-Encoding"),
        gn_http_header_of("Content-Type", a->type),
        gn_http_header_of("Content-Security-Policy", policy),
        gn_http_header_of("X-Content-Type-Options", "nosniff"),
        gn_http_header_of("Referrer-Policy", "no-referrer"),
        gn_http_header_of("Cross-Origin-Resource-Policy", "same-origin"),
        gn_http_header_of("Cross-Origin-Opener-Policy", "same-origin"),
        /* This header must be last in the array, because an uncompressed response omits it. */
        gn_http_header_of("Content-Encoding", "gzip"),
    };
    const struct gn_http_headers headers = {fields, same ? 3 : GN_ARRAY_LEN(fields) - (gzip ? 0 : 1)};
    t->answered = true;
    gn_exchange_respond(t->x, same ? 304 : 200, headers, same ? gn_slice_of(NULL, 0) : gzip ? a->gzip : a->plain);
}

static void respond_named(struct gn_rpc_task *t, struct gn_slice name)
{
    for (const struct gn_rpc_asset *a = gn_rpc_assets; a->name; a++)
        if (gn_http_slice_is(name, a->name)) {
            respond_asset(t, a);
            return;
        }
    gn_rpc_task_fail(t, GN_E_NOT_FOUND,
                     gn_rpc_assets[0].name ? "the dashboard has no such file"
                                           : "this program was built without the dashboard");
}

static void begin_asset(struct gn_rpc_task *t, void *request)
{
    (void)request;
    respond_named(t, t->match.params_len > 0 ? t->match.params[0] : gn_slice_str("index.html"));
}

const struct gn_rpc_route gn_rpc_dashboard_routes[] = {
    {GN_HTTP_GET, "/", "getDashboard", "Get the dashboard page", .right = GN_RPC_RIGHT_NONE, .media = "text/html",
     .begin = begin_asset},
    {GN_HTTP_GET, "/ui/{file}", "getDashboardFile", "Get a script, style sheet or image of the dashboard",
     .right = GN_RPC_RIGHT_NONE, .media = "*/*", .begin = begin_asset},
    {.pattern = NULL},
};
