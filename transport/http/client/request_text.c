/* transport/http/client/request_text.c - builds the URLs and credentials of requests as C strings. */
#include <ghostnet/http_client.h>

#include <nettle/base64.h>

#include "transport/http/uri.h"
#include "transport/http/url.h"

/* Terminates the writer's string, which is empty after an error. */
static enum gn_err terminate_text(struct gn_writer *w, enum gn_err err)
{
    gn_writer_u8(w, 0);
    if (!err && w->overflow)
        err = GN_E_LIMIT;
    if (err && w->cap > 0)
        w->data[0] = 0;
    return err;
}

/* A URL from a web page may have whitespace around it, and must not select a local socket. */
static enum gn_err resolve_link(struct gn_writer *w, const struct gn_url *base, struct gn_slice link)
{
    struct gn_url target;
    while (link.len > 0 && link.data[0] <= ' ')
        link = gn_slice_of(link.data + 1, link.len - 1);
    while (link.len > 0 && link.data[link.len - 1] <= ' ')
        link.len--;
    enum gn_err err = gn_url_resolve(w, base, link);
    if (!err)
        err = gn_url_parse(&target, gn_slice_of(w->data, w->len));
    return !err && target.scheme == GN_URL_UNIX && !gn_url_same_origin(base, &target) ? GN_E_INVALID : err;
}

enum gn_err gn_http_url_join(char *out, size_t cap, const char *base, const char *reference)
{
    uint8_t normalized[GN_URL_MAX];
    struct gn_url url;
    struct gn_writer w;
    gn_writer_init(&w, normalized, sizeof normalized);
    enum gn_err err = gn_url_resolve(&w, NULL, gn_slice_str(base));
    if (!err)
        err = gn_url_parse(&url, gn_slice_of(normalized, w.len));
    gn_writer_init(&w, (uint8_t *)out, cap);
    return terminate_text(&w, err ? err : resolve_link(&w, &url, gn_slice_str(reference)));
}

enum gn_err gn_http_url_escape(char *out, size_t cap, struct gn_slice text)
{
    struct gn_writer w;
    gn_writer_init(&w, (uint8_t *)out, cap);
    gn_uri_encode(&w, text);
    return terminate_text(&w, GN_OK);
}

enum gn_err gn_http_basic_auth(char *out, size_t cap, const char *user, const char *password)
{
    const char *const parts[] = {user, ":", password};
    char digits[BASE64_ENCODE_FINAL_LENGTH];
    struct base64_encode_ctx base64;
    struct gn_writer w;
    gn_writer_init(&w, (uint8_t *)out, cap);
    gn_writer_bytes(&w, "Basic ", strlen("Basic "));
    base64_encode_init(&base64);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        for (const char *at = parts[i]; *at; at++)
            gn_writer_bytes(&w, digits, base64_encode_single(&base64, digits, (uint8_t)*at));
    gn_writer_bytes(&w, digits, base64_encode_final(&base64, digits));
    return terminate_text(&w, strchr(user, ':') ? GN_E_INVALID : GN_OK);
}
