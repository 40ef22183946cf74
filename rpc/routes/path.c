/* rpc/routes/path.c - carries local file paths, which may contain any bytes, in JSON strings, and checks them. */
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "base/utf8.h"
#include "rpc/routes/common.h"

GN_JSON_TABLE(gn_rpc_path_json, struct gn_rpc_path, NULL, GN_FIELD(path), GN_FIELD(escaped, GN_OPTIONAL));

json_t *gn_rpc_path_write(const void *member)
{
    const char *path = *(const char *const *)member;
    if (!path || gn_utf8_is_printable(path))
        return gn_json_text(path);
    const size_t cap = strlen(path) * 3U + 1U;
    char *shown = malloc(cap);
    json_t *value = shown && !gn_name_escape(shown, cap, gn_slice_str(path), true) ? json_string(shown) : NULL;
    free(shown);
    return value;
}

bool gn_rpc_path_check(struct gn_rpc_task *t, const char *path, enum gn_rpc_path_use use)
{
    char why[GN_API_DETAIL_MAX] = "this request is accepted only on the Unix socket";
    void *self = NULL;
    if (t->x->request.from_unix) {
        if (*path != '/')
            gn_rpc_task_fail(t, GN_E_INVALID, "invalid field \"path\": expected an absolute path");
        return *path == '/';
    }
    if (t->limited) {
        gn_rpc_task_fail(t, GN_E_PERMISSION, "a limited token cannot use local paths");
        return false;
    }
    const struct gn_api_ops *ops =
        use == GN_RPC_PATH_SOCKET_ONLY ? NULL : gn_rpc_task_service(t, &self, GN_RPC_OP(path_check));
    const enum gn_err err = ops ? ops->path_check(self, why, path, use == GN_RPC_PATH_SYNC) : GN_E_PERMISSION;
    if (err)
        gn_rpc_task_fail(t, err, why);
    return !err;
}

bool gn_rpc_path_decode(struct gn_rpc_task *t, const char **out, char buffer[GN_RPC_PATH_MAX],
                        const struct gn_rpc_path *path, enum gn_rpc_path_use use)
{
    size_t len = 0;
    if (path->escaped && (gn_name_unescape((uint8_t *)buffer, &len, GN_RPC_PATH_MAX - 1U, gn_slice_str(path->path)) ||
                          memchr(buffer, '\0', len))) {
        gn_rpc_task_fail(t, t->x->request.from_unix ? GN_E_INVALID : GN_E_PERMISSION,
                         "invalid field \"path\": expected at most 4096 bytes, with valid %XX escapes other than %00");
        return false;
    }
    buffer[len] = '\0';
    *out = path->escaped ? buffer : path->path;
    return gn_rpc_path_check(t, *out, use);
}
