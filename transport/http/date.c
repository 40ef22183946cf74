/* transport/http/date.c - parses the dates in HTTP fields and cookies. */
#include "transport/http/date.h"

#include <string.h>

#include "transport/http/http.h"

struct date {
    bool has_time, has_day, has_month, has_year;
    unsigned hour, minute, second, day, month, year;
};

static bool is_delimiter(uint8_t c)
{
    return c == 0x09 || (c >= 0x20 && c <= 0x2f) || (c >= 0x3b && c <= 0x40) || (c >= 0x5b && c <= 0x60) ||
           (c >= 0x7b && c <= 0x7e);
}

/* Reads a number of `min` to `max` digits from *s. Fails if more digits follow. */
static bool read_number(unsigned *out, struct gn_slice *s, size_t min, size_t max)
{
    size_t n = 0;
    *out = 0;
    while (n < s->len && s->data[n] >= '0' && s->data[n] <= '9') {
        if (n == max)
            return false;
        *out = *out * 10 + (unsigned)(s->data[n++] - '0');
    }
    s->data += n;
    s->len -= n;
    return n >= min;
}

static bool skip_colon(struct gn_slice *s)
{
    if (s->len == 0 || s->data[0] != ':')
        return false;
    s->data++;
    s->len--;
    return true;
}

static bool read_time(struct date *d, struct gn_slice s)
{
    return read_number(&d->hour, &s, 1, 2) && skip_colon(&s) && read_number(&d->minute, &s, 1, 2) && skip_colon(&s) &&
           read_number(&d->second, &s, 1, 2);
}

static bool read_month(struct date *d, struct gn_slice s)
{
    static const char months[12][4] = {"jan", "feb", "mar", "apr", "may", "jun",
                                       "jul", "aug", "sep", "oct", "nov", "dec"};
    for (unsigned i = 0; i < 12 && s.len >= 3; i++)
        if (gn_http_slice_like(gn_slice_of(s.data, 3), months[i])) {
            d->month = i + 1;
            return true;
        }
    return false;
}

/* Assigns `token` to the first missing part of the date (time, day, month or year) whose syntax it matches. */
static void parse_token(struct date *d, struct gn_slice token)
{
    struct gn_slice day = token, year = token;
    if (!d->has_time && read_time(d, token))
        d->has_time = true;
    else if (!d->has_day && read_number(&d->day, &day, 1, 2))
        d->has_day = true;
    else if (!d->has_month && read_month(d, token))
        d->has_month = true;
    else if (!d->has_year && read_number(&d->year, &year, 2, 4))
        d->has_year = true;
}

static bool is_valid_date(struct date *d)
{
    static const unsigned days[12] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    if (!d->has_time || !d->has_day || !d->has_month || !d->has_year)
        return false;
    if (d->year <= 69)
        d->year += 2000;
    else if (d->year <= 99)
        d->year += 1900;
    bool leap = (d->year % 4 == 0 && d->year % 100 != 0) || d->year % 400 == 0;
    unsigned last = days[d->month - 1] + (leap && d->month == 2);
    return d->year >= 1601 && d->day >= 1 && d->day <= last && d->hour <= 23 && d->minute <= 59 && d->second <= 59;
}

/* Converts a date to Unix time. Like gn_h1_write_date, it counts in 400-year eras whose years start in March. */
static gn_wall_s seconds_of(const struct date *d)
{
    if (d->year < 1970)
        return 0;
    uint64_t year = d->year - (d->month <= 2 ? 1U : 0U);
    uint64_t month = d->month > 2 ? d->month - 3 : d->month + 9; /* March is month 0. */
    uint64_t yoe = year % 400;
    uint64_t day = year / 400 * 146097 + yoe * 365 + yoe / 4 - yoe / 100 + (153 * month + 2) / 5 + d->day - 1 - 719468;
    return day * 86400 + d->hour * UINT64_C(3600) + d->minute * UINT64_C(60) + d->second;
}

enum gn_err gn_date_parse(gn_wall_s *out, struct gn_slice text)
{
    struct date d;
    memset(&d, 0, sizeof d);
    *out = 0;
    for (size_t at = 0; at < text.len;) {
        size_t end = at;
        while (end < text.len && !is_delimiter(text.data[end]))
            end++;
        if (end > at)
            parse_token(&d, gn_slice_of(text.data + at, end - at));
        at = end + 1;
    }
    if (!is_valid_date(&d))
        return GN_E_INVALID;
    *out = seconds_of(&d);
    return GN_OK;
}

enum gn_err gn_date_parse_http(gn_wall_s *out, struct gn_slice text)
{
    const size_t asctime_len = sizeof "Sun Nov  6 08:49:37 1994" - 1;
    bool has_comma = text.len > 0 && memchr(text.data, ',', text.len);
    bool is_gmt = text.len > 4 && memcmp(text.data + text.len - 4, " GMT", 4) == 0;
    *out = 0;
    if (has_comma ? !is_gmt : text.len != asctime_len)
        return GN_E_INVALID;
    return gn_date_parse(out, text);
}
