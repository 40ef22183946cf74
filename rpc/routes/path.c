/* rpc/routes/path.c - paths of this machine in JSON, which knows only text while names have any bytes. */
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "base/utf8.h"
#include "rpc/json/json.h"
#include "rpc/server/route.h"

/* Nothing that a terminal obeys, either. */
static bool is_printable(const char *path)
{
    for (const char *c = path; *c; c++) {
        if ((unsigned char)*c < 0x20U || *c == 0x7f)
            return false;
    }
    return gn_utf8_is_valid((const uint8_t *)path, strlen(path));
}

json_t *gn_rpc_route_path_json(const char *path)
{
    if (!path || is_printable(path))
        return gn_json_text(path);
    const size_t cap = strlen(path) * 3U + 1U;
    char *shown = malloc(cap);
    json_t *value = shown && !gn_name_escape(shown, cap, gn_slice_str(path), true) ? json_string(shown) : NULL;
    free(shown);
    return value;
}

enum gn_err gn_rpc_route_path_read(char out[GN_RPC_PATH_MAX], const char **path, bool escaped)
{
    size_t len = 0;
    if (!*path || !escaped)
        return GN_OK;
    enum gn_err err = gn_name_unescape((uint8_t *)out, &len, GN_RPC_PATH_MAX - 1U, gn_slice_str(*path));
    if (err || memchr(out, '\0', len))
        return err ? err : GN_E_INVALID;
    out[len] = '\0';
    *path = out;
    return GN_OK;
}
