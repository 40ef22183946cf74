/* base/units.c - parses and formats durations, sizes and rates. */
#include "base/units.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/plain.h"

struct unit {
    const char *name;
    uint64_t size;
};

/* Units for output. Each table is sorted from largest to smallest. */
static const struct unit durations[] = {
    {"d", UINT64_C(86400000000)}, {"h", UINT64_C(3600000000)}, {"m", 60000000}, {"s", 1000000}, {"ms", 1000}, {"us", 1},
};
static const struct unit binary_sizes[] = {
    {"TiB", UINT64_C(1) << 40},
    {"GiB", UINT64_C(1) << 30},
    {"MiB", UINT64_C(1) << 20},
    {"KiB", UINT64_C(1) << 10},
    {"B", 1},
};

/* ---- Parsing ---- */

/* Units for input. Each string is a space-separated list of case-insensitive synonyms. */
static const struct unit duration_words[] = {
    {"w week weeks", UINT64_C(604800000000)},
    {"d day days", UINT64_C(86400000000)},
    {"h hr hrs hour hours", UINT64_C(3600000000)},
    {"m min mins minute minutes", 60000000},
    {"s sec secs second seconds", 1000000},
    {"ms msec millisecond milliseconds", 1000},
    /* The escape sequences are the UTF-8 encodings of the micro sign and the Greek letter mu. */
    {"us usec microsecond microseconds \xc2\xb5s \xce\xbcs", 1},
};
/* A single-letter unit is a power of 1024, as in most tools that report memory and disk sizes. */
static const struct unit size_words[] = {
    {"t ti tib", UINT64_C(1) << 40},
    {"g gi gib", UINT64_C(1) << 30},
    {"m mi mib", UINT64_C(1) << 20},
    {"k ki kib", UINT64_C(1) << 10},
    {"tb", UINT64_C(1000000000000)},
    {"gb", 1000000000},
    {"mb", 1000000},
    {"kb", 1000},
    {"b byte bytes", 1},
};
/* The prefixes of bits are powers of 1000, as providers use them. */
static const struct unit bit_words[] = {
    {"tbit tbits terabit terabits", UINT64_C(1000000000000)},
    {"gbit gbits gigabit gigabits", 1000000000},
    {"mbit mbits megabit megabits", 1000000},
    {"kbit kbits kilobit kilobits", 1000},
    {"gibit", UINT64_C(1) << 30},
    {"mibit", UINT64_C(1) << 20},
    {"kibit", UINT64_C(1) << 10},
    {"bit bits", 1},
};

/* Maximum number of decimal places. With more, the fraction times the largest unit could overflow 64 bits. */
#define PLACES_MAX 6U

struct text {
    const char *at, *end;
};

static char lower_letter(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

static void skip_whitespace(struct text *t)
{
    while (t->at < t->end) {
        const struct gn_plain_char c = gn_plain_char_at(gn_slice_of(t->at, (size_t)(t->end - t->at)), 0);
        if (c.kind == GN_PLAIN_VISIBLE) {
            return;
        }
        t->at += c.len;
    }
}

/* Returns true for units that are rejected as ambiguous: "Mb" could mean megabits, and a duration in "M" could mean
 * months. */
static bool is_ambiguous(struct text word, bool duration)
{
    size_t len = (size_t)(word.end - word.at);

    if (duration) {
        return len == 1 && word.at[0] == 'M';
    }
    return (len == 1 && word.at[0] == 'b') || (len == 2 && word.at[1] == 'b' && word.at[0] < 'a');
}

static bool has_name(const char *names, struct text word)
{
    size_t len = (size_t)(word.end - word.at);

    for (const char *name = names; *name != '\0'; name += strcspn(name, " "), name += *name == ' ') {
        size_t same = 0;
        while (same < len && name[same] == lower_letter(word.at[same])) {
            same++;
        }
        if (same == len && (name[len] == ' ' || name[len] == '\0')) {
            return true;
        }
    }
    return false;
}

/* Returns the size of the unit called `word`, or 0 if there is no such unit. */
static uint64_t find_unit(const struct unit *units, size_t units_len, struct text word)
{
    for (size_t i = 0; word.end > word.at && i < units_len; i++) {
        if (has_name(units[i].name, word)) {
            return units[i].size;
        }
    }
    return 0;
}

/* Consumes and returns a unit name, which consists of ASCII letters, the micro sign or the Greek letter mu. */
static struct text read_unit_word(struct text *t)
{
    struct text word = {t->at, t->at};

    while (word.end < t->end) {
        char c = lower_letter(*word.end);
        bool micro = t->end - word.end >= 2 && (!memcmp(word.end, "\xc2\xb5", 2) || !memcmp(word.end, "\xce\xbc", 2));
        if (!micro && (c < 'a' || c > 'z')) {
            break;
        }
        word.end += micro ? 2 : 1;
    }
    t->at = word.end;
    return word;
}

/* A parsed number with its unit. Its value is (whole + part / scale) * unit. */
struct amount {
    uint64_t whole, part, scale;
    uint64_t unit; /* Size of the unit, or 0 if the unit is missing or unknown. */
    bool overflow; /* True if `whole` overflowed. */
    bool bare;     /* True if the number had no unit. */
};

static bool is_digit(const struct text *t)
{
    return t->at < t->end && *t->at >= '0' && *t->at <= '9';
}

static bool read_number(struct amount *a, struct text *t)
{
    bool any = is_digit(t);

    *a = (struct amount){.scale = 1};
    for (; is_digit(t); t->at++) {
        uint64_t digit = (uint64_t)(*t->at - '0');

        a->overflow = a->overflow || a->whole > (UINT64_MAX - digit) / 10U;
        a->whole = a->overflow ? a->whole : a->whole * 10U + digit;
    }
    if (!any || t->at == t->end || *t->at != '.') {
        return any;
    }
    t->at++;
    any = is_digit(t);
    for (unsigned places = 0; is_digit(t); t->at++, places++) {
        if (places == PLACES_MAX) {
            return false;
        }
        a->part = a->part * 10U + (uint64_t)(*t->at - '0');
        a->scale *= 10U;
    }
    return any;
}

static bool read_amount(struct amount *a, struct text *t, const struct unit *units, size_t units_len)
{
    if (!read_number(a, t)) {
        return false;
    }
    skip_whitespace(t);
    struct text word = read_unit_word(t);
    skip_whitespace(t);
    a->bare = word.end == word.at;
    a->unit = is_ambiguous(word, units == duration_words) ? 0 : find_unit(units, units_len, word);
    /* A fraction of the smallest unit, such as half a byte, is invalid. */
    return a->bare || a->unit > 1 || (a->unit == 1 && a->scale == 1);
}

static enum gn_err add_amount(uint64_t *sum, const struct amount *a, uint64_t most)
{
    uint64_t part = a->part * a->unit / a->scale;

    if (a->overflow || a->whole > (most - *sum) / a->unit || part > most - *sum - a->whole * a->unit) {
        return GN_E_LIMIT;
    }
    *sum += a->whole * a->unit + part;
    return GN_OK;
}

enum gn_err gn_units_parse_duration(gn_time_us *out, const char *text, size_t len)
{
    struct text t = {text, text + len};
    uint64_t sum = 0, last = UINT64_MAX;
    enum gn_err err = GN_OK;

    skip_whitespace(&t);
    do {
        struct amount a;
        if (!read_amount(&a, &t, duration_words, GN_ARRAY_LEN(duration_words))) {
            return GN_E_INVALID;
        }
        if (a.bare && last == UINT64_MAX && t.at == t.end && !a.overflow && a.whole == 0 && a.scale == 1) {
            a.unit = 1; /* A plain "0" needs no unit. */
        }
        if (a.unit == 0 || a.unit >= last) { /* Units must appear from largest to smallest, without repeats. */
            return GN_E_INVALID;
        }
        last = a.unit;
        err = err ? err : add_amount(&sum, &a, GN_TIME_NEVER - 1U);
    } while (t.at < t.end);
    if (err == GN_OK) {
        *out = sum;
    }
    return err;
}

enum gn_err gn_units_parse_size(uint64_t *out, const char *text, size_t len)
{
    struct text t = {text, text + len};
    struct amount a;
    uint64_t sum = 0;

    skip_whitespace(&t);
    if (!read_amount(&a, &t, size_words, GN_ARRAY_LEN(size_words)) || t.at != t.end || (a.bare && a.scale > 1)) {
        return GN_E_INVALID;
    }
    a.unit = a.bare ? 1 : a.unit;
    enum gn_err err = add_amount(&sum, &a, UINT64_MAX);
    if (err == GN_OK) {
        *out = sum;
    }
    return err;
}

/* Consumes "/s" and returns true, if the text continues with it. */
static bool skip_per_second(struct text *t)
{
    if (t->end - t->at < 2 || t->at[0] != '/' || lower_letter(t->at[1]) != 's') {
        return false;
    }
    t->at += 2;
    return true;
}

/* Consumes a unit of bits, or a unit of bytes per second. Returns its size in bits, or 0 if the unit is unknown. */
static uint64_t read_rate_unit(struct text *t)
{
    struct text word = read_unit_word(t);
    const bool has_ps = word.end - word.at > 2 && memcmp(word.end - 2, "ps", 2) == 0;

    skip_whitespace(t);
    const bool is_per_second = has_ps || skip_per_second(t);
    word.end -= has_ps ? 2 : 0;

    const uint64_t bits = find_unit(bit_words, GN_ARRAY_LEN(bit_words), word);
    if (bits > 0) {
        return bits;
    }
    const uint64_t bytes = find_unit(size_words, GN_ARRAY_LEN(size_words), word);
    if (!is_per_second || bytes == 0) {
        return 0;
    }
    if (word.end[-1] != 'b') {
        return 8U * bytes;
    }
    /* A small 'b' means bits in "mbps" and in "Mb/s". People who write "mb/s" ignore the case, and may mean either. */
    return has_ps || word.at[0] < 'a' ? bytes : 0;
}

enum gn_err gn_units_parse_rate(uint64_t *bits, const char *text, size_t len)
{
    struct text t = {text, text + len};
    struct amount a;
    uint64_t sum = 0;

    /* A size is parsed as a size, so that it has the same value and the same limits in both roles. */
    enum gn_err err = gn_units_parse_size(&sum, text, len);
    if (err == GN_E_LIMIT || sum > UINT64_MAX / 8U) {
        return GN_E_LIMIT;
    }
    if (err == GN_OK) {
        *bits = 8U * sum;
        return GN_OK;
    }
    skip_whitespace(&t);
    if (!read_number(&a, &t)) {
        return GN_E_INVALID;
    }
    skip_whitespace(&t);
    a.unit = read_rate_unit(&t);
    skip_whitespace(&t);
    if (a.unit == 0 || t.at != t.end || (a.unit <= 8U && a.scale > 1)) {
        return GN_E_INVALID;
    }
    err = add_amount(&sum, &a, UINT64_MAX);
    if (err != GN_OK) {
        return err;
    }
    /* Such a rate would be rounded down to 0 bytes, which means no limit. */
    if (sum < 8U && (a.whole > 0 || a.part > 0)) {
        return GN_E_INVALID;
    }
    *bits = sum;
    return GN_OK;
}

/* ---- Formatting ---- */

void gn_units_print_duration(char out[GN_UNITS_TEXT_MAX], gn_time_us d)
{
    size_t i = 0;

    if (d == 0) {
        (void)snprintf(out, GN_UNITS_TEXT_MAX, "0s");
        return;
    }
    while (d % durations[i].size != 0) {
        i++; /* The loop ends at the latest with microseconds, which divide every value. */
    }
    (void)snprintf(out, GN_UNITS_TEXT_MAX, "%" PRIu64 "%s", d / durations[i].size, durations[i].name);
}

void gn_units_print_size(char out[GN_UNITS_TEXT_MAX], uint64_t bytes)
{
    size_t i = 0;

    while (bytes == 0 ? i + 1U < GN_ARRAY_LEN(binary_sizes) : bytes % binary_sizes[i].size != 0) {
        i++; /* The loop ends at the latest with bytes, which divide every value. */
    }
    (void)snprintf(out, GN_UNITS_TEXT_MAX, "%" PRIu64 "%s", bytes / binary_sizes[i].size, binary_sizes[i].name);
}

/* Formats `value` in `unit`, with one decimal place below 10 ("1.5 s") and none from 10 upwards. */
static void show_in_unit(char out[GN_UNITS_TEXT_MAX], uint64_t value, const struct unit *unit)
{
    uint64_t whole = value / unit->size;
    uint64_t rest = value % unit->size;
    uint64_t tenths = whole * 10U + (rest * 10U + unit->size / 2U) / unit->size;

    if (unit->size == 1 || whole >= 10) {
        (void)snprintf(out, GN_UNITS_TEXT_MAX, "%" PRIu64 " %s", whole + (rest >= unit->size - rest), unit->name);
    } else if (tenths >= 100) {
        (void)snprintf(out, GN_UNITS_TEXT_MAX, "10 %s", unit->name);
    } else {
        (void)snprintf(out, GN_UNITS_TEXT_MAX, "%" PRIu64 ".%" PRIu64 " %s", tenths / 10U, tenths % 10U, unit->name);
    }
}

void gn_units_show_duration(char out[GN_UNITS_TEXT_MAX], gn_time_us d)
{
    size_t i = 0;

    while (durations[i].size > 1 && d < durations[i].size) {
        i++;
    }
    if (d == GN_TIME_NEVER) {
        (void)snprintf(out, GN_UNITS_TEXT_MAX, "never");
    } else if (durations[i].size >= GN_MINUTES(1)) {
        (void)snprintf(out, GN_UNITS_TEXT_MAX, "%" PRIu64 "%s %" PRIu64 "%s", d / durations[i].size, durations[i].name,
                       d % durations[i].size / durations[i + 1U].size, durations[i + 1U].name);
    } else {
        show_in_unit(out, d, &durations[i]);
    }
}

void gn_units_show_size(char out[GN_UNITS_TEXT_MAX], uint64_t bytes)
{
    size_t i = 0;

    while (binary_sizes[i].size > 1 && bytes < binary_sizes[i].size) {
        i++;
    }
    show_in_unit(out, bytes, &binary_sizes[i]);
}
