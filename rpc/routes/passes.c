/* rpc/routes/passes.c - the route that issues passes, which browsers send instead of the API token. */
#include <string.h>

#include "base/os_clock.h"
#include "rpc/routes/common.h"
#include "rpc/server/access.h"
#include "rpc/server/session.h"
#include "rpc/server/state.h"

struct pass_request {
    enum { FOR_LOGIN, FOR_SESSION, FOR_PATH } purpose;
    const char *path;
};

struct pass {
    const char *pass;
    gn_wall_s expires;
};

static GN_JSON_TABLE(request_json, struct pass_request, NULL,
                     GN_FIELD_AS("for", purpose, .choices = "login|session|path"), GN_FIELD(path, GN_OPTIONAL));

static GN_JSON_TABLE(pass_json, struct pass, NULL, GN_FIELD(pass), GN_FIELD(expires));

static void issue_pass(struct gn_rpc_task *t, enum gn_session_kind kind, const char *path)
{
    char pass[GN_SESSION_MAX];
    const struct gn_auth_secret secret = gn_rpc_access_secret(t);
    const gn_wall_s now = gn_os_clock_wall(), allowed = gn_auth_last(&t->x->request, &secret, now);
    const gn_wall_s last = t->token_expires != 0 && t->token_expires < allowed ? t->token_expires : allowed;
    const gn_wall_s expires = now + gn_session_ttl(kind) < last ? now + gn_session_ttl(kind) : last;
    if (path)
        gn_session_make(pass, &secret.pass_key, kind, gn_slice_str(path), expires);
    else
        gn_session_make_first(pass, &secret.pass_key, kind, expires, last);
    gn_rpc_respond(t, &(struct pass){.pass = pass, .expires = expires});
}

static void begin_pass(struct gn_rpc_task *t, void *request)
{
    static const enum gn_session_kind kinds[] = {
        [FOR_LOGIN] = GN_SESSION_LOGIN, [FOR_SESSION] = GN_SESSION_SESSION, [FOR_PATH] = GN_SESSION_PATH};
    const struct pass_request *req = request;
    if (!t->server->config.token)
        gn_rpc_task_fail(t, GN_E_UNSUPPORTED,
                         "cannot issue a browser credential (pass), because this node has no API token and listens "
                         "only on its Unix socket");
    else if (req->purpose != FOR_PATH && req->path)
        gn_rpc_task_fail(t, GN_E_INVALID, "the field \"path\" is allowed only if the field \"for\" is \"path\"");
    else if (req->purpose == FOR_PATH && (!req->path || strncmp(req->path, "/v1/files/", 10) != 0))
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid field \"path\": expected a path that starts with /v1/files/");
    else if (t->login_only && req->purpose != FOR_SESSION)
        gn_rpc_task_fail(t, GN_E_PERMISSION,
                         "the credential in a login link can be used only to request a session credential");
    else if (req->purpose != FOR_PATH && gn_rpc_access_has_origins(t))
        gn_rpc_task_fail(t, GN_E_PERMISSION, "a token with origins cannot log in to the dashboard");
    else
        issue_pass(t, kinds[req->purpose], req->path);
}

const struct gn_rpc_route gn_rpc_passes_routes[] = {
    {GN_HTTP_POST, "/v1/passes", "createPass",
     "Issue a short-lived browser credential for a login link, a session or one download", .right = GN_RPC_RIGHT_LOGIN,
     .request = request_json, .response = pass_json, .status = 201, .begin = begin_pass},
    {.pattern = NULL},
};
