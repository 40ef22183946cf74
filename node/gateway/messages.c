/* node/gateway/messages.c - encodes, decodes and signs the messages between a sender and a web gateway. */
#include "node/gateway/messages.h"

#include <sodium.h>
#include <string.h>

#include "transport/http/uri.h"

#define REGISTRATION_VERSION 1U
#define SCHEME "https://"
#define SIGNED_CONTEXT "ghostnet web gateway 1"
#define SIGNED_BYTES (sizeof SIGNED_CONTEXT + 2U * sizeof(struct gn_id))

static bool consists_of(struct gn_slice text, const char *allowed)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] == 0 || !strchr(allowed, text.data[i]))
            return false;
    return true;
}

bool gn_gateway_is_origin(struct gn_slice text)
{
    const size_t scheme_len = strlen(SCHEME);
    struct gn_slice host;
    uint16_t port = 0;
    if (text.len <= scheme_len || text.len >= GN_GATEWAY_ORIGIN_MAX || memcmp(text.data, SCHEME, scheme_len) != 0)
        return false;
    const struct gn_slice authority = gn_slice_of(text.data + scheme_len, text.len - scheme_len);
    return consists_of(authority, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-:[]") &&
           gn_uri_parse_authority(&host, &port, authority) == GN_OK;
}

static void write_signed_text(uint8_t out[SIGNED_BYTES], const struct gn_id *sender, const struct gn_id *gateway)
{
    memcpy(out, SIGNED_CONTEXT, sizeof SIGNED_CONTEXT);
    memcpy(out + sizeof SIGNED_CONTEXT, sender, sizeof *sender);
    memcpy(out + sizeof SIGNED_CONTEXT + sizeof *sender, gateway, sizeof *gateway);
}

void gn_gateway_registration_sign(struct gn_gateway_registration *r, const struct gn_sodium_identity *owner,
                                  const struct gn_id *sender, const struct gn_id *gateway)
{
    uint8_t text[SIGNED_BYTES];
    write_signed_text(text, sender, gateway);
    r->owner = owner->id;
    (void)crypto_sign_detached(r->signature, NULL, text, sizeof text, owner->secret);
}

bool gn_gateway_registration_verify(const struct gn_gateway_registration *r, const struct gn_id *sender,
                                    const struct gn_id *gateway)
{
    uint8_t text[SIGNED_BYTES];
    write_signed_text(text, sender, gateway);
    return crypto_sign_verify_detached(r->signature, text, sizeof text, (const uint8_t *)&r->owner) == 0;
}

void gn_gateway_registration_encode(uint8_t out[GN_GATEWAY_REGISTRATION_BYTES], const struct gn_gateway_registration *r)
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_GATEWAY_REGISTRATION_BYTES);
    gn_writer_u8(&w, REGISTRATION_VERSION);
    gn_writer_bytes(&w, r->secret, GN_GATEWAY_SECRET_LEN);
    gn_writer_bytes(&w, &r->owner, sizeof r->owner);
    gn_writer_bytes(&w, r->signature, sizeof r->signature);
}

enum gn_err gn_gateway_registration_decode(struct gn_gateway_registration *out, struct gn_slice data)
{
    struct gn_reader r;
    memset(out, 0, sizeof *out);
    gn_reader_init(&r, data);
    if (gn_reader_u8(&r) != REGISTRATION_VERSION && !r.failed)
        return GN_E_VERSION;
    gn_reader_copy(&r, out->secret, GN_GATEWAY_SECRET_LEN);
    gn_reader_copy(&r, &out->owner, sizeof out->owner);
    gn_reader_copy(&r, out->signature, sizeof out->signature);
    if (r.failed)
        return GN_E_AGAIN;
    return gn_reader_left(&r) == 0 &&
                   consists_of(gn_slice_of(out->secret, GN_GATEWAY_SECRET_LEN), "abcdefghijklmnopqrstuvwxyz234567")
               ? GN_OK
               : GN_E_MALFORMED;
}

size_t gn_gateway_reply_encode(uint8_t out[GN_GATEWAY_REPLY_MAX], const struct gn_gateway_reply *r)
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_GATEWAY_REPLY_MAX);
    gn_writer_u8(&w, (uint8_t)r->type);
    gn_writer_u8(&w, (uint8_t)(r->type == GN_GATEWAY_DELIVERED ? sizeof r->request : strlen(r->origin)));
    if (r->type == GN_GATEWAY_DELIVERED)
        gn_writer_u64(&w, r->request);
    else
        gn_writer_bytes(&w, r->origin, strlen(r->origin));
    return w.len;
}

enum gn_err gn_gateway_reply_decode(struct gn_gateway_reply *out, size_t *len, struct gn_slice data)
{
    struct gn_reader r;
    memset(out, 0, sizeof *out);
    gn_reader_init(&r, data);
    const uint8_t type = gn_reader_u8(&r);
    const struct gn_slice body = gn_reader_take(&r, gn_reader_u8(&r));
    if (r.failed)
        return GN_E_AGAIN;
    const size_t fixed_len = type == GN_GATEWAY_DELIVERED ? sizeof out->request : 0U;
    if (type < GN_GATEWAY_REGISTERED || type > GN_GATEWAY_DELIVERED ||
        (type == GN_GATEWAY_REGISTERED ? !gn_gateway_is_origin(body) : body.len != fixed_len))
        return GN_E_MALFORMED;
    out->type = (enum gn_gateway_reply_type)type;
    *len = r.at;
    gn_reader_init(&r, body);
    if (type == GN_GATEWAY_DELIVERED)
        out->request = gn_reader_u64(&r);
    else if (body.len > 0)
        memcpy(out->origin, body.data, body.len);
    return GN_OK;
}

bool gn_gateway_wants_page(struct gn_http_headers request)
{
    const struct gn_http_header *accept = gn_http_headers_find(request, "accept");
    return accept && gn_http_list_has(accept->value, "text/html");
}
