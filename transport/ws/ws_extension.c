/* transport/ws/ws_extension.c - negotiates permessage-deflate in Sec-WebSocket-Extensions. */
#include "transport/ws/ws_extension.h"

#include <stdio.h>
#include <string.h>

#define NAME "permessage-deflate"
#define BITS_MIN 8U
#define BITS_MAX 15U
/* Smallest compression window, in bits, that this side can use. zlib cannot compress raw deflate data with an 8-bit
 * window. */
#define BITS_OURS_MIN 9U

/* The parameters of one permessage-deflate list element. A window size of 0 means that the parameter is absent. */
struct offer {
    bool server_no_takeover;
    bool client_no_takeover;
    uint8_t server_bits;
    uint8_t client_bits;
    bool client_bits_open; /* client_max_window_bits appeared without a value, so the server may choose one. */
};

static struct gn_slice cut_extension_part(struct gn_slice *rest, char at)
{
    const uint8_t *end = rest->len > 0 ? memchr(rest->data, at, rest->len) : NULL;
    size_t len = end ? (size_t)(end - rest->data) : rest->len;
    struct gn_slice first = gn_slice_of(rest->data, len);
    *rest = gn_slice_of(rest->data + len, rest->len - len);
    if (end)
        *rest = gn_slice_of(rest->data + 1, rest->len - 1);
    return gn_http_trim(first);
}

/* Parses an optionally quoted window size of 8 to 15 without a leading zero (RFC 7692 section 7.1.2). Returns 0 if
 * it is invalid. */
static uint8_t parse_bits(struct gn_slice v)
{
    if (v.len >= 2 && v.data[0] == '"' && v.data[v.len - 1] == '"')
        v = gn_slice_of(v.data + 1, v.len - 2);
    if (v.len == 1 && (v.data[0] == '8' || v.data[0] == '9'))
        return (uint8_t)(v.data[0] - '0');
    if (v.len == 2 && v.data[0] == '1' && v.data[1] >= '0' && v.data[1] <= '5')
        return (uint8_t)(10 + v.data[1] - '0');
    return 0;
}

static bool set_flag(bool *flag, bool has_value)
{
    bool fine = !*flag && !has_value;
    *flag = true;
    return fine;
}

static bool set_bits(uint8_t *bits, struct gn_slice value)
{
    bool fine = *bits == 0;
    *bits = parse_bits(value);
    return fine && *bits != 0;
}

/* Parses one extension parameter. Returns false if it is unknown, repeated or has an invalid value. */
static bool parse_parameter(struct offer *o, struct gn_slice text)
{
    bool has_value = text.len > 0 && memchr(text.data, '=', text.len) != NULL;
    struct gn_slice name = cut_extension_part(&text, '='), value = gn_http_trim(text);
    if (gn_http_slice_like(name, "server_no_context_takeover"))
        return set_flag(&o->server_no_takeover, has_value);
    if (gn_http_slice_like(name, "client_no_context_takeover"))
        return set_flag(&o->client_no_takeover, has_value);
    if (gn_http_slice_like(name, "server_max_window_bits"))
        return set_bits(&o->server_bits, value);
    if (!gn_http_slice_like(name, "client_max_window_bits") || o->client_bits_open)
        return false;
    if (has_value)
        return set_bits(&o->client_bits, value);
    o->client_bits_open = true;
    return o->client_bits == 0;
}

/* Parses one list element. Returns GN_E_NOT_FOUND for another extension, or GN_E_MALFORMED for invalid parameters. */
static enum gn_err parse_offer(struct offer *o, struct gn_slice element)
{
    memset(o, 0, sizeof *o);
    if (!gn_http_slice_like(cut_extension_part(&element, ';'), NAME))
        return GN_E_NOT_FOUND;
    while (element.len > 0)
        if (!parse_parameter(o, cut_extension_part(&element, ';')))
            return GN_E_MALFORMED;
    return GN_OK;
}

/* Returns the usable window size that is nearest to the configured size `bits`. */
static uint8_t clamp_window(uint8_t bits, uint8_t min)
{
    if (bits == 0 || bits > BITS_MAX)
        return BITS_MAX;
    return bits < min ? min : bits;
}

static uint8_t at_most(uint8_t asked, uint8_t ours)
{
    uint8_t most = clamp_window(ours, BITS_MIN);
    return asked && asked < most ? asked : most;
}

static void put_extension_parameter(char text[GN_WS_EXTENSIONS_MAX], const char *name, unsigned bits)
{
    size_t len = strlen(text);
    (void)snprintf(text + len, GN_WS_EXTENSIONS_MAX - len, bits ? "; %s=%u" : "; %s", name, bits);
}

/* Combines the client's offer with the server's preferences. Returns false if the offer cannot be supported. */
static bool accept_offer(struct gn_ws_deflate_params *out, const struct offer *o,
                         const struct gn_ws_deflate_params *want)
{
    bool may_limit_client = o->client_bits_open || o->client_bits != 0;
    *out = (struct gn_ws_deflate_params){
        .on = true,
        .server_bits = at_most(o->server_bits, want->server_bits),
        .client_bits = may_limit_client ? at_most(o->client_bits, want->client_bits) : BITS_MAX,
        .server_no_takeover = o->server_no_takeover || want->server_no_takeover,
        .client_no_takeover = o->client_no_takeover || want->client_no_takeover,
    };
    return out->server_bits >= BITS_OURS_MIN;
}

static void write_response(char text[GN_WS_EXTENSIONS_MAX], const struct gn_ws_deflate_params *p)
{
    (void)snprintf(text, GN_WS_EXTENSIONS_MAX, NAME);
    if (p->server_no_takeover)
        put_extension_parameter(text, "server_no_context_takeover", 0);
    if (p->client_no_takeover)
        put_extension_parameter(text, "client_no_context_takeover", 0);
    if (p->server_bits < BITS_MAX)
        put_extension_parameter(text, "server_max_window_bits", p->server_bits);
    if (p->client_bits < BITS_MAX)
        put_extension_parameter(text, "client_max_window_bits", p->client_bits);
}

void gn_ws_extension_accept(struct gn_ws_deflate_params *out, char text[GN_WS_EXTENSIONS_MAX],
                            struct gn_http_headers headers, const struct gn_ws_deflate_params *want)
{
    struct offer o;
    text[0] = '\0';
    for (size_t i = 0; want->on && i < headers.len; i++) {
        struct gn_slice element, rest = headers.items[i].value;
        if (!gn_http_slice_like(headers.items[i].name, "sec-websocket-extensions"))
            continue;
        while (gn_http_list_next(&element, &rest))
            if (!parse_offer(&o, element) && accept_offer(out, &o, want)) {
                write_response(text, out);
                return;
            }
    }
    memset(out, 0, sizeof *out);
}

void gn_ws_extension_offer(char text[GN_WS_EXTENSIONS_MAX], const struct gn_ws_deflate_params *want)
{
    text[0] = '\0';
    if (!want->on)
        return;
    (void)snprintf(text, GN_WS_EXTENSIONS_MAX, NAME);
    if (want->server_no_takeover)
        put_extension_parameter(text, "server_no_context_takeover", 0);
    if (want->client_no_takeover)
        put_extension_parameter(text, "client_no_context_takeover", 0);
    if (want->server_bits && want->server_bits < BITS_MAX)
        put_extension_parameter(text, "server_max_window_bits", clamp_window(want->server_bits, BITS_MIN));
    const uint8_t client_bits = clamp_window(want->client_bits, BITS_OURS_MIN);
    put_extension_parameter(text, "client_max_window_bits", client_bits < BITS_MAX ? client_bits : 0);
}

/* Returns true if the server's response respects the limits in the client's offer (RFC 7692 section 7.1). */
static bool is_within(const struct offer *o, const struct gn_ws_deflate_params *want)
{
    uint8_t server_max = at_most(0, want->server_bits);
    if (want->server_no_takeover && !o->server_no_takeover)
        return false;
    if (server_max < BITS_MAX && (o->server_bits == 0 || o->server_bits > server_max))
        return false;
    return !o->client_bits_open && (o->client_bits == 0 || o->client_bits >= BITS_OURS_MIN);
}

enum gn_err gn_ws_extension_check(struct gn_ws_deflate_params *out, struct gn_http_headers headers,
                                  const struct gn_ws_deflate_params *want)
{
    struct offer o;
    memset(out, 0, sizeof *out);
    for (size_t i = 0; i < headers.len; i++) {
        struct gn_slice element, rest = headers.items[i].value;
        if (!gn_http_slice_like(headers.items[i].name, "sec-websocket-extensions"))
            continue;
        while (gn_http_list_next(&element, &rest)) {
            if (out->on || !want->on || parse_offer(&o, element) || !is_within(&o, want))
                return GN_E_MALFORMED;
            *out = (struct gn_ws_deflate_params){
                .on = true,
                .server_bits = o.server_bits ? o.server_bits : BITS_MAX,
                .client_bits = at_most(o.client_bits, clamp_window(want->client_bits, BITS_OURS_MIN)),
                .server_no_takeover = o.server_no_takeover,
                .client_no_takeover = o.client_no_takeover || want->client_no_takeover,
            };
        }
    }
    return GN_OK;
}
