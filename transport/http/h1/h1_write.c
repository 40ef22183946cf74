/* transport/http/h1/h1_write.c - serializes the heads of HTTP/1.1 messages. */
#include "transport/http/h1/h1_write.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"

/* This function is inline so that the lengths of literals are computed at compile time. */
static inline void put_literal(struct gn_writer *w, const char *text)
{
    gn_writer_bytes(w, text, strlen(text));
}

static void put_number(struct gn_writer *w, uint64_t n)
{
    char digits[GN_HTTP_DIGITS];
    struct gn_slice text = gn_http_write_number(digits, n);
    gn_writer_bytes(w, text.data, text.len);
}

static inline void put_field(struct gn_writer *w, const char *name, const char *value)
{
    put_literal(w, name);
    put_literal(w, ": ");
    put_literal(w, value);
    put_literal(w, "\r\n");
}

static enum gn_err put_headers(struct gn_writer *w, struct gn_http_headers headers)
{
    if (!gn_http_headers_are_sendable(headers))
        return GN_E_INVALID;
    for (size_t i = 0; i < headers.len; i++) {
        const struct gn_http_header *h = &headers.items[i];
        gn_writer_bytes(w, h->name.data, h->name.len);
        put_literal(w, ": ");
        gn_writer_bytes(w, h->value.data, h->value.len);
        put_literal(w, "\r\n");
    }
    return GN_OK;
}

static void put_length(struct gn_writer *w, uint64_t length)
{
    if (length == GN_H1_WRITE_NO_LENGTH)
        return;
    if (length == GN_H1_WRITE_CHUNKED) {
        put_field(w, "Transfer-Encoding", "chunked");
        return;
    }
    put_literal(w, "Content-Length: ");
    put_number(w, length);
    put_literal(w, "\r\n");
}

/* Echoes the protocol from the client's Upgrade field, which was already validated as a field value. */
static void put_upgrade(struct gn_writer *w, struct gn_slice protocol)
{
    put_literal(w, "Connection: Upgrade\r\nUpgrade: ");
    gn_writer_bytes(w, protocol.data, protocol.len);
    put_literal(w, "\r\n");
}

enum gn_err gn_h1_write_response(struct gn_writer *w, const struct gn_h1_response *a)
{
    if (a->status < 100 || a->status > 599)
        return GN_E_INVALID;
    put_literal(w, "HTTP/1.1 ");
    put_number(w, a->status);
    put_literal(w, " ");
    put_literal(w, gn_http_reason(a->status));
    put_literal(w, "\r\n");
    if (a->date && !gn_http_headers_find(a->headers, "date"))
        put_field(w, "Date", a->date);
    if (a->server && !gn_http_headers_find(a->headers, "server"))
        put_field(w, "Server", a->server);
    if (a->alt_svc)
        put_field(w, "Alt-Svc", a->alt_svc);
    if (a->status >= 200 && a->status != 204 && a->status != 304)
        put_length(w, a->length);
    /* An Upgrade field must be listed in Connection (RFC 9110 section 7.8). */
    bool offers = a->status == 426 && gn_http_headers_find(a->headers, "upgrade");
    if (offers)
        put_field(w, "Connection", a->close ? "close, Upgrade" : "Upgrade");
    else if (a->close)
        put_field(w, "Connection", "close");
    else if (a->keep_alive)
        put_field(w, "Connection", "keep-alive");
    else if (a->upgrade.len > 0)
        put_upgrade(w, a->upgrade);
    enum gn_err err = put_headers(w, a->headers);
    put_literal(w, "\r\n");
    if (err)
        return err;
    return w->overflow ? GN_E_LIMIT : GN_OK;
}

static bool is_target(struct gn_slice s)
{
    for (size_t i = 0; i < s.len; i++)
        if (s.data[i] <= 0x20 || s.data[i] >= 0x7f)
            return false;
    return s.len > 0;
}

enum gn_err gn_h1_write_request(struct gn_writer *w, const struct gn_h1_request *q)
{
    if (!gn_http_is_token(q->method) || !is_target(q->target) || !gn_http_is_field_value(q->host))
        return GN_E_INVALID;
    gn_writer_bytes(w, q->method.data, q->method.len);
    put_literal(w, " ");
    gn_writer_bytes(w, q->target.data, q->target.len);
    put_literal(w, " HTTP/1.1\r\nHost: ");
    gn_writer_bytes(w, q->host.data, q->host.len);
    put_literal(w, "\r\n");
    put_length(w, q->length);
    if (q->close)
        put_field(w, "Connection", "close");
    else if (q->upgrade)
        put_field(w, "Connection", "Upgrade");
    enum gn_err err = put_headers(w, q->headers);
    put_literal(w, "\r\n");
    if (err)
        return err;
    return w->overflow ? GN_E_LIMIT : GN_OK;
}

/* Converts Unix time to a Gregorian date, using 400-year eras (146,097 days) whose years start in March. */
void gn_h1_write_date(char out[GN_H1_DATE_LEN + 1], uint64_t unix_s)
{
    static const char days[7][4] = {"Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"};
    static const char months[12][4] = {"Mar", "Apr", "May", "Jun", "Jul", "Aug",
                                       "Sep", "Oct", "Nov", "Dec", "Jan", "Feb"};
    uint64_t last = UINT64_C(253402300799); /* The last second of 9999, because the year must have four digits. */
    uint64_t s = unix_s < last ? unix_s : last;
    uint64_t day = s / 86400;
    uint64_t z = day + 719468; /* Days since 0000-03-01. */
    uint64_t era = z / 146097;
    uint64_t doe = z % 146097;
    uint64_t yoe = (doe - doe / 1460 + doe / 36524 - doe / 146096) / 365;
    uint64_t doy = doe - (365 * yoe + yoe / 4 - yoe / 100);
    uint64_t month = (5 * doy + 2) / 153;
    unsigned mday = (unsigned)(doy - (153 * month + 2) / 5 + 1);
    unsigned year = (unsigned)(yoe + era * 400 + (month >= 10 ? 1 : 0));
    unsigned sec = (unsigned)(s % 86400);
    char text[64];
    int n = snprintf(text, sizeof text, "%s, %02u %s %04u %02u:%02u:%02u GMT", days[day % 7], mday, months[month], year,
                     sec / 3600, sec / 60 % 60, sec % 60);
    GN_CHECK(n == (int)GN_H1_DATE_LEN);
    memcpy(out, text, GN_H1_DATE_LEN + 1);
}
