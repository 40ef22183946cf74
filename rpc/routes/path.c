/* rpc/routes/path.c - carries local file paths, which may contain any bytes, in JSON strings. */
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "base/utf8.h"
#include "rpc/routes/common.h"

GN_JSON_TABLE(gn_rpc_path_json, struct gn_rpc_path, NULL, GN_FIELD(path), GN_FIELD(escaped, GN_OPTIONAL));

/* Returns true if `path` is UTF-8 without ASCII control characters, which a terminal would interpret. */
static bool is_printable(const char *path)
{
    for (const char *c = path; *c; c++) {
        if ((unsigned char)*c < 0x20U || *c == 0x7f)
            return false;
    }
    return gn_utf8_is_valid((const uint8_t *)path, strlen(path));
}

json_t *gn_rpc_path_write(const void *member)
{
    const char *path = *(const char *const *)member;
    if (!path || is_printable(path))
        return gn_json_text(path);
    const size_t cap = strlen(path) * 3U + 1U;
    char *shown = malloc(cap);
    json_t *value = shown && !gn_name_escape(shown, cap, gn_slice_str(path), true) ? json_string(shown) : NULL;
    free(shown);
    return value;
}

bool gn_rpc_path_decode(struct gn_rpc_task *t, const char **out, char buffer[GN_RPC_PATH_MAX],
                        const struct gn_rpc_path *path)
{
    size_t len = 0;
    if (!t->x->request.from_unix) {
        gn_rpc_task_fail(t, GN_E_PERMISSION,
                         "a local path is accepted only on the Unix socket. Over TCP, upload or download the content");
        return false;
    }
    if (path->escaped && (gn_name_unescape((uint8_t *)buffer, &len, GN_RPC_PATH_MAX - 1U, gn_slice_str(path->path)) ||
                          memchr(buffer, '\0', len))) {
        gn_rpc_task_fail(t, GN_E_INVALID,
                         "invalid field \"path\": expected at most 4096 bytes, with valid %XX escapes other than %00");
        return false;
    }
    buffer[len] = '\0';
    *out = path->escaped ? buffer : path->path;
    if (**out != '/')
        gn_rpc_task_fail(t, GN_E_INVALID, "invalid field \"path\": expected an absolute path");
    return **out == '/';
}
