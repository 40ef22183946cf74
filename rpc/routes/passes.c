/* rpc/routes/passes.c - passes for browsers. */
#include <string.h>

#include "base/os_clock.h"
#include "rpc/json/json.h"
#include "rpc/server/route.h"
#include "rpc/server/session.h"
#include "rpc/server/state.h"

static const char *kind_of(enum gn_session_kind *kind, const char *what, const char *path)
{
    bool file = path && strncmp(path, "/v1/files/", 10) == 0;
    if (strcmp(what, "login") == 0 && !path)
        *kind = GN_SESSION_LOGIN;
    else if (strcmp(what, "session") == 0 && !path)
        *kind = GN_SESSION_SESSION;
    else if (strcmp(what, "path") == 0 && file)
        *kind = GN_SESSION_PATH;
    else
        return "member \"for\" must be \"login\", \"session\" or \"path\" (then with \"path\", which begins with "
               "/v1/files/)";
    return NULL;
}

void gn_rpc_route_passes(struct gn_rpc_task *t, struct gn_slice body)
{
    const char *what = NULL, *path = NULL;
    const struct gn_json_member members[] = {
        {.name = "for", .kind = GN_JSON_STRING, .required = true, .string = &what},
        {.name = "path", .kind = GN_JSON_STRING, .string = &path},
    };
    char detail[GN_JSON_DETAIL_MAX], pass[GN_SESSION_MAX];
    enum gn_session_kind kind = GN_SESSION_SESSION;
    struct gn_json j;
    json_t *doc;
    enum gn_err err = gn_json_read(&doc, detail, body, members, GN_ARRAY_LEN(members));
    if (err) {
        gn_rpc_task_fail(t, err, detail);
        return;
    }
    const char *wrong = kind_of(&kind, what, path);
    if (!t->server->config.token)
        gn_rpc_task_fail(t, GN_E_UNSUPPORTED, "this node has no token: it can be reached through its Unix socket only");
    else if (wrong)
        gn_rpc_task_fail(t, GN_E_INVALID, wrong);
    else if (t->login_only && kind != GN_SESSION_SESSION)
        gn_rpc_task_fail(t, GN_E_PERMISSION, "a login link is good for a session only");
    else {
        const struct gn_auth_secret *secret = &t->server->secret;
        const gn_wall_s now = gn_os_clock_wall(), last = gn_auth_last(&t->x->request, secret, now);
        const gn_wall_s expires = now + gn_session_ttl(kind) < last ? now + gn_session_ttl(kind) : last;
        if (path)
            gn_session_make(pass, &secret->pass_key, kind, gn_slice_str(path), expires);
        else
            gn_session_make_first(pass, &secret->pass_key, kind, expires, last);
        gn_json_begin(&j);
        gn_json_set(&j, "pass", json_string(pass));
        gn_json_set(&j, "expires", gn_json_u64(expires));
        gn_rpc_task_json(t, 201, gn_json_end(&j), NULL, 0);
    }
    json_decref(doc);
}
