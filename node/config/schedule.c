/* node/config/schedule.c - parses the time slots of the `schedule` setting. */
#include "node/config/schedule.h"

#include <string.h>
#include <strings.h>

#include "base/plain.h"
#include "base/units.h"

#define DAY_MINUTES 1440U

/* Finds the next whitespace-separated word in `text`, and returns the position after that word. */
static const char *next_word(const char **word, size_t *len, const char *text)
{
    struct gn_slice rest = gn_slice_str(text);
    const struct gn_slice found = gn_plain_word(&rest);
    *word = (const char *)found.data;
    *len = found.len;
    return (const char *)rest.data;
}

/* Returns the end of the words at `text` that have no '='. They belong to the preceding rate, as in "up=20 Mbit/s". */
static const char *skip_unit(const char *text)
{
    const char *word;
    size_t len;
    for (const char *end = next_word(&word, &len, text); len > 0 && !memchr(word, '=', len);
         end = next_word(&word, &len, text))
        text = end;
    return text;
}

static int find_day(const char *text, size_t len)
{
    static const char *const names[] = {"mon", "tue", "wed", "thu", "fri", "sat", "sun"};
    for (int i = 0; len == 3 && i < 7; i++)
        if (strncasecmp(names[i], text, 3) == 0)
            return i;
    return -1;
}

static bool read_days(uint8_t *out, const char *text, size_t len)
{
    const char *dash = memchr(text, '-', len);
    const int from = find_day(text, dash ? (size_t)(dash - text) : len);
    const int to = dash ? find_day(dash + 1, len - (size_t)(dash + 1 - text)) : from;
    if (from < 0 || to < 0)
        return false;
    *out = 0;
    for (int day = from;; day = (day + 1) % 7) {
        *out = (uint8_t)(*out | 1U << day);
        if (day == to)
            return true;
    }
}

/* Parses "HH:MM" into minutes since midnight. "24:00" is the end of the day. */
static bool read_clock(uint16_t *out, const char *text, size_t len)
{
    if (len != 5 || text[2] != ':' || strspn(text, "0123456789") != 2 || strspn(text + 3, "0123456789") < 2)
        return false;
    const unsigned hour = (unsigned)(text[0] - '0') * 10U + (unsigned)(text[1] - '0');
    const unsigned minute = (unsigned)(text[3] - '0') * 10U + (unsigned)(text[4] - '0');
    *out = (uint16_t)(hour * 60U + minute);
    return minute < 60 && *out <= DAY_MINUTES;
}

static bool read_rate(struct gn_schedule_slot *slot, const char *text, size_t len)
{
    static const char *const names[GN_BUDGET_WAYS] = {[GN_BUDGET_UP] = "up=", [GN_BUDGET_DOWN] = "down="};
    for (unsigned direction = 0; direction < GN_BUDGET_WAYS; direction++) {
        const size_t n = strlen(names[direction]);
        if (len <= n || strncmp(text, names[direction], n) != 0 || slot->given[direction])
            continue;
        slot->given[direction] = true;
        uint64_t bits = 0;
        const enum gn_err err = gn_units_parse_rate(&bits, text + n, len - n);
        slot->rate[direction] = bits / 8U;
        return err == GN_OK;
    }
    return false;
}

enum gn_err gn_schedule_parse(struct gn_schedule_slot *out, const char *text)
{
    const char *word;
    size_t len;
    *out = (struct gn_schedule_slot){.days = 0x7f};
    text = next_word(&word, &len, text);
    if (len > 0 && (*word < '0' || *word > '9')) {
        if (!read_days(&out->days, word, len))
            return GN_E_INVALID;
        text = next_word(&word, &len, text);
    }
    if (len != 11 || word[5] != '-' || !read_clock(&out->from, word, 5) || !read_clock(&out->to, word + 6, 5) ||
        out->from == out->to)
        return GN_E_INVALID;
    for (text = next_word(&word, &len, text); len > 0; text = next_word(&word, &len, text)) {
        text = skip_unit(text);
        if (!read_rate(out, word, (size_t)(text - word)))
            return GN_E_INVALID;
    }
    return out->given[GN_BUDGET_UP] || out->given[GN_BUDGET_DOWN] ? GN_OK : GN_E_INVALID;
}

bool gn_schedule_holds(const struct gn_schedule_slot *slot, unsigned weekday, unsigned minute)
{
    const bool today = (slot->days >> weekday & 1U) != 0, yesterday = (slot->days >> (weekday + 6U) % 7U & 1U) != 0;
    if (slot->from < slot->to)
        return today && minute >= slot->from && minute < slot->to;
    return (today && minute >= slot->from) || (yesterday && minute < slot->to);
}
