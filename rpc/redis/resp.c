/* rpc/redis/resp.c - the wire format of Redis. Requests are parsed in place, without allocating memory. */
#include "rpc/redis/resp.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define HEADER_MAX 24U /* A type, a sign, 19 digits and CRLF fit into this many bytes. */
#define INLINE_MAX 16384U

/* ---- Requests ---- */

bool gn_resp_is(struct gn_slice arg, const char *word)
{
    for (size_t i = 0; i < arg.len; i++) {
        const uint8_t byte = arg.data[i];
        if (!word[i] || (byte >= 'A' && byte <= 'Z' ? byte + ('a' - 'A') : byte) != word[i])
            return false;
    }
    return !word[arg.len];
}

bool gn_resp_parse_integer(int64_t *out, struct gn_slice text)
{
    const size_t sign = text.len > 0 && text.data[0] == '-';
    uint64_t value = 0;
    if (text.len == sign || text.len > sign + 19U || (text.data[sign] == '0' && text.len > 1U))
        return false;
    for (size_t i = sign; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        value = value * 10U + (uint64_t)(text.data[i] - '0');
    }
    if (value > (uint64_t)INT64_MAX + sign)
        return false;
    *out = sign ? -(int64_t)(value - 1U) - 1 : (int64_t)value;
    return true;
}

static enum gn_err reject_request(struct gn_resp_request *r, const char *why)
{
    r->why = why;
    return GN_E_MALFORMED;
}

/* Parses a line such as "$12" at the offset r->size, and advances that offset. As in Redis, an array with a negative
 * length is empty. */
static enum gn_err parse_length(struct gn_resp_request *r, uint64_t *out, struct gn_slice input, uint8_t type)
{
    const bool is_negative = type == '*' && input.len > 1U && input.data[1] == '-';
    const size_t first = r->size + 1U + is_negative;
    size_t at = first;
    for (*out = 0; at < input.len && at < first + 18U && input.data[at] >= '0' && input.data[at] <= '9'; at++)
        *out = *out * 10U + (uint64_t)(input.data[at] - '0');
    if (at + 2U > input.len)
        return GN_E_AGAIN;
    if (input.data[r->size] != type || at == first || memcmp(input.data + at, "\r\n", 2) != 0)
        return reject_request(r, type == '*' ? "expected the length of an array" : "expected the length of a string");
    r->size = at + 2U;
    *out = is_negative ? 0 : *out;
    return GN_OK;
}

static enum gn_err parse_array(struct gn_resp_request *r, struct gn_slice input, size_t size_max)
{
    uint64_t count = 0, len = 0;
    enum gn_err err = parse_length(r, &count, input, '*');
    if (!err && count > GN_RESP_ARGS_MAX)
        return GN_E_LIMIT;
    while (!err && r->len < count && (err = parse_length(r, &len, input, '$')) == GN_OK) {
        if (r->size + len + 2U > size_max)
            return GN_E_LIMIT;
        r->args[r->len++] = (struct gn_slice){input.data + r->size, (size_t)len};
        r->size += (size_t)len + 2U;
        if (r->size > input.len)
            return GN_E_AGAIN;
        if (memcmp(input.data + r->size - 2U, "\r\n", 2) != 0)
            return reject_request(r, "expected CRLF after a string");
    }
    return err;
}

/* A web page can make a browser send a request whose body contains commands. */
static bool looks_like_http(const struct gn_resp_request *r)
{
    return r->len > 0 && (gn_resp_is(r->args[0], "post") || gn_resp_is(r->args[0], "host:") ||
                          (r->len == 3U && r->args[2].len > 5U && memcmp(r->args[2].data, "HTTP/", 5) == 0));
}

static bool is_quote(uint8_t byte)
{
    return byte == '"' || byte == '\'';
}

/* The line has r->size bytes, and ends with LF. Words borrow the line, so escape sequences cannot be decoded. */
static enum gn_err split_line(struct gn_resp_request *r, const uint8_t *line)
{
    for (size_t at = 0; at < r->size; at++) {
        if (line[at] <= ' ')
            continue;
        const uint8_t quote = is_quote(line[at]) ? line[at++] : 0;
        const size_t start = at;
        while (quote ? line[at] != quote && line[at] != '\\' && line[at] != '\n'
                     : line[at] > ' ' && !is_quote(line[at]))
            at++;
        r->args[r->len++] = gn_slice_of(line + start, at - start);
        if ((quote && line[at++] != quote) || line[at] > ' ')
            return reject_request(r, "expected quotes around a whole word, without a backslash between them");
    }
    return GN_OK;
}

static enum gn_err parse_inline(struct gn_resp_request *r, struct gn_slice input)
{
    static_assert(INLINE_MAX / 2U <= GN_RESP_ARGS_MAX, "the words of a line must fit into a request");
    const uint8_t *end = memchr(input.data, '\n', input.len < INLINE_MAX ? input.len : INLINE_MAX);
    if (input.data[0] == 0x16)
        return reject_request(r, "this listener does not use TLS");
    if (!end)
        return input.len < INLINE_MAX ? GN_E_AGAIN : reject_request(r, "expected a line of at most 16384 bytes");
    r->size = (size_t)(end - input.data) + 1U;
    const enum gn_err err = split_line(r, input.data);
    return looks_like_http(r) ? GN_E_REFUSED : err;
}

enum gn_err gn_resp_parse(struct gn_resp_request *out, struct gn_slice input, size_t size_max)
{
    out->size = out->len = 0;
    if (input.len == 0)
        return GN_E_AGAIN;
    input.len = input.len < size_max ? input.len : size_max;
    const enum gn_err err = input.data[0] == '*' ? parse_array(out, input, size_max) : parse_inline(out, input);
    return err == GN_E_AGAIN && input.len == size_max ? GN_E_LIMIT : err;
}

/* ---- Replies ---- */

static void append_reply(struct gn_resp_writer *w, const void *data, size_t len)
{
    if (w->overflow || w->bytes.len + len > GN_RESP_REPLY_MAX || !gn_buffer_append(&w->bytes, NULL, data, len))
        w->overflow = true;
}

static void append_header(struct gn_resp_writer *w, char type, int64_t number)
{
    char text[HEADER_MAX];
    size_t at = sizeof text;
    uint64_t rest = number < 0 ? 0U - (uint64_t)number : (uint64_t)number;
    text[--at] = '\n';
    text[--at] = '\r';
    do {
        text[--at] = (char)('0' + rest % 10U);
        rest /= 10U;
    } while (rest > 0);
    if (number < 0)
        text[--at] = '-';
    text[--at] = type;
    append_reply(w, text + at, sizeof text - at);
}

static void append_line(struct gn_resp_writer *w, char type, const char *text)
{
    append_reply(w, &type, 1);
    append_reply(w, text, strlen(text));
    append_reply(w, "\r\n", 2);
}

void gn_resp_raw(struct gn_resp_writer *w, struct gn_slice encoded)
{
    append_reply(w, encoded.data, encoded.len);
}

void gn_resp_status(struct gn_resp_writer *w, const char *text)
{
    append_line(w, '+', text);
}

void gn_resp_error(struct gn_resp_writer *w, const char *format, ...)
{
    char text[384];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    for (char *c = text; *c; c++)
        if (*c < ' ' || *c > '~')
            *c = '?';
    append_line(w, '-', text);
}

void gn_resp_integer(struct gn_resp_writer *w, int64_t value)
{
    append_header(w, ':', value);
}

void gn_resp_string_header(struct gn_resp_writer *w, size_t len)
{
    append_header(w, '$', (int64_t)len);
}

void gn_resp_string(struct gn_resp_writer *w, struct gn_slice value)
{
    gn_resp_string_header(w, value.len);
    append_reply(w, value.data, value.len);
    append_reply(w, "\r\n", 2);
}

void gn_resp_text(struct gn_resp_writer *w, const char *text)
{
    gn_resp_string(w, gn_slice_str(text));
}

void gn_resp_null(struct gn_resp_writer *w)
{
    gn_resp_raw(w, gn_slice_str(w->is_resp3 ? "_\r\n" : "$-1\r\n"));
}

void gn_resp_null_array(struct gn_resp_writer *w)
{
    gn_resp_raw(w, gn_slice_str(w->is_resp3 ? "_\r\n" : "*-1\r\n"));
}

void gn_resp_array(struct gn_resp_writer *w, size_t len)
{
    append_header(w, '*', (int64_t)len);
}

void gn_resp_map(struct gn_resp_writer *w, size_t pairs)
{
    append_header(w, w->is_resp3 ? '%' : '*', (int64_t)(w->is_resp3 ? pairs : 2U * pairs));
}

void gn_resp_set(struct gn_resp_writer *w, size_t len)
{
    append_header(w, w->is_resp3 ? '~' : '*', (int64_t)len);
}

void gn_resp_push(struct gn_resp_writer *w, size_t len)
{
    append_header(w, w->is_resp3 ? '>' : '*', (int64_t)len);
}
