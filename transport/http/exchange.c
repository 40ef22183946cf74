/* transport/http/exchange.c - the response rules that apply to every HTTP version. */
#include "transport/http/exchange.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"

#define DETAIL_MAX 400U

/* Returns true if the response has no body and the handler has not called gn_exchange_end yet. The layout of struct
 * gn_exchange is frozen, so that call is recorded in x->left. */
static bool is_discarding(const struct gn_exchange *x)
{
    return x->started && x->bodyless && x->left != GN_EXCHANGE_UNKNOWN;
}

static void finish_response(struct gn_exchange *x)
{
    if (x->ended)
        return;
    x->ended = true;
    x->carrier->end(x);
}

void gn_exchange_closed(struct gn_exchange *x, bool complete)
{
    x->ended = true;
    /* A handler may stop its producer only if `complete` is false, so an early end must look like a disconnect. */
    if (x->handler->on_close)
        x->handler->on_close(x, complete && !is_discarding(x));
    if (x->on_closed)
        x->on_closed(x, complete);
}

void gn_exchange_take(struct gn_exchange *x)
{
    static const struct gn_exchange_handler no_handler = {.on_close = NULL};
    const struct gn_exchange_handler *handler = x->handler;
    const bool had_ended = x->ended;
    x->ended = true; /* The handler must not respond from on_close. */
    if (handler->on_close)
        handler->on_close(x, false);
    x->ended = had_ended;
    x->handler = &no_handler;
}

/* Copies at most DETAIL_MAX bytes of `text` as the contents of a JSON string. Control characters become spaces. */
static void escape_detail(char out[2U * DETAIL_MAX + 1U], const char *text)
{
    const size_t len = gn_utf8_cut((const uint8_t *)text, strlen(text), DETAIL_MAX);
    for (size_t i = 0; i < len; i++) {
        if (text[i] == '"' || text[i] == '\\')
            *out++ = '\\';
        *out++ = (char)((unsigned char)text[i] < ' ' ? ' ' : text[i]);
    }
    *out = '\0';
}

void gn_exchange_refuse(struct gn_exchange *x, unsigned status, const char *detail)
{
    char escaped[2U * DETAIL_MAX + 1U], body[sizeof escaped + 200U];
    const struct gn_http_header type = gn_http_header_of("Content-Type", "application/problem+json");
    escape_detail(escaped, detail ? detail : "");
    int len =
        snprintf(body, sizeof body, "{\"type\":\"about:blank\",\"title\":\"%s\",\"status\":%u,\"detail\":\"%s\"}\n",
                 gn_http_reason(status), status, escaped);
    GN_CHECK(len > 0 && (size_t)len < sizeof body);
    gn_exchange_respond(x, status, (struct gn_http_headers){&type, 1}, gn_slice_of(body, (size_t)len));
}

enum gn_err gn_exchange_collect(struct gn_exchange *x, uint64_t max)
{
    if (!x->handler || !x->handler->on_body)
        return GN_E_INVALID;
    return x->carrier->want_body(x, true, max);
}

enum gn_err gn_exchange_stream(struct gn_exchange *x, uint64_t max)
{
    if (!x->handler || !x->handler->on_data)
        return GN_E_INVALID;
    return x->carrier->want_body(x, false, max);
}

void gn_exchange_pause(struct gn_exchange *x, bool paused)
{
    x->carrier->pause(x, paused);
}

enum gn_err gn_exchange_inform(struct gn_exchange *x, unsigned status, struct gn_http_headers headers)
{
    if (x->ended)
        return GN_E_CLOSED;
    if (x->started || status < 100 || status >= 200 || status == 101)
        return GN_E_INVALID;
    return x->carrier->inform ? x->carrier->inform(x, status, headers) : GN_OK;
}

enum gn_err gn_exchange_start(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, uint64_t length)
{
    if (x->ended)
        return GN_E_CLOSED;
    if (x->started || status < 200 || (length > INT64_MAX && length != GN_EXCHANGE_UNKNOWN))
        return GN_E_INVALID;
    /* These responses have no content (RFC 9110 section 6.4.1). */
    x->bodyless = x->request.method == GN_HTTP_HEAD || status == 204 || status == 304;
    enum gn_err err = x->carrier->start(x, status, headers, length);
    if (err)
        return err;
    x->started = true;
    x->left = x->bodyless ? x->carrier->room(x) : length;
    if (x->request.method == GN_HTTP_HEAD)
        finish_response(x); /* An endless stream would otherwise block the client's next request. */
    return GN_OK;
}

enum gn_err gn_exchange_tunnel(struct gn_exchange *x, struct gn_http_headers headers)
{
    if (x->ended)
        return GN_E_CLOSED;
    if (x->started || !x->handler || !x->handler->on_data)
        return GN_E_INVALID;
    if (x->request.tunnel.len == 0)
        return GN_E_UNSUPPORTED;
    enum gn_err err = x->carrier->tunnel(x, headers);
    if (err)
        return err;
    x->started = true;
    x->bodyless = false; /* Clear the flag, because a failed gn_exchange_start may have set it. */
    x->left = GN_EXCHANGE_UNKNOWN;
    return GN_OK;
}

/* Ends a response that has no body, and imitates a send queue that never drains, with x->left as its free space. A
 * handler that writes until the queue is full therefore stops, and then gets on_close. */
static enum gn_err discard_body(struct gn_exchange *x, size_t len)
{
    finish_response(x);
    if (x->left == 0 && len > 0)
        return GN_E_FULL;
    x->left -= len < x->left ? len : x->left;
    return GN_OK;
}

static enum gn_err write_counted(struct gn_exchange *x, struct gn_slice data, bool bounded)
{
    if (is_discarding(x))
        return discard_body(x, data.len);
    if (x->ended || !x->started)
        return x->ended ? GN_E_CLOSED : GN_E_INVALID;
    if (data.len == 0)
        return GN_OK;
    if (x->left != GN_EXCHANGE_UNKNOWN && data.len > x->left)
        return GN_E_LIMIT;
    enum gn_err err = x->carrier->write(x, data, bounded);
    if (!err && x->left != GN_EXCHANGE_UNKNOWN)
        x->left -= data.len;
    return err;
}

enum gn_err gn_exchange_write(struct gn_exchange *x, struct gn_slice data)
{
    return write_counted(x, data, true);
}

static enum gn_err send_from_file(struct gn_exchange *x, int fd, uint64_t at, uint64_t len, bool is_len_valid)
{
    if (!x->carrier->file || x->bodyless || len == 0)
        return GN_E_UNSUPPORTED;
    if (x->ended || !x->started)
        return x->ended ? GN_E_CLOSED : GN_E_INVALID;
    if (!is_len_valid || x->left == GN_EXCHANGE_UNKNOWN)
        return GN_E_LIMIT;
    enum gn_err err = x->carrier->file(x, fd, at, len);
    if (!err)
        x->left -= len;
    return err;
}

enum gn_err gn_exchange_file(struct gn_exchange *x, int fd, uint64_t at, uint64_t len)
{
    return send_from_file(x, fd, at, len, len == x->left);
}

enum gn_err gn_exchange_file_part(struct gn_exchange *x, int fd, uint64_t at, uint64_t len)
{
    return send_from_file(x, fd, at, len, len < x->left);
}

size_t gn_exchange_room(const struct gn_exchange *x)
{
    if (is_discarding(x))
        return (size_t)x->left;
    return x->ended ? 0 : x->carrier->room(x);
}

void gn_exchange_end(struct gn_exchange *x)
{
    if (is_discarding(x))
        x->left = GN_EXCHANGE_UNKNOWN;
    if (x->ended)
        return;
    bool short_of = x->left != GN_EXCHANGE_UNKNOWN && x->left > 0;
    if (short_of || !x->started)
        gn_exchange_abort(x);
    else
        finish_response(x);
}

void gn_exchange_abort(struct gn_exchange *x)
{
    if (x->started && x->bodyless && x->ended)
        return; /* The header fields are the complete response. */
    x->ended = true;
    x->carrier->abort(x);
}

void gn_exchange_respond(struct gn_exchange *x, unsigned status, struct gn_http_headers headers, struct gn_slice body)
{
    if (x->ended)
        return;
    enum gn_err err = gn_exchange_start(x, status, headers, body.len);
    if (err == GN_E_INVALID) {
        const struct gn_http_header type = gn_http_header_of("Content-Type", "text/plain");
        body = gn_slice_str("The application's response has an invalid status or header field. Only the server may set "
                            "Content-Length, Transfer-Encoding, Connection and Keep-Alive.\n");
        err = gn_exchange_start(x, 500, (struct gn_http_headers){&type, 1}, body.len);
    }
    if (!err)
        /* Skip the queue limit, because the caller already holds the entire body in memory. */
        err = write_counted(x, body, false);
    if (err)
        gn_exchange_abort(x);
    else
        gn_exchange_end(x);
}
