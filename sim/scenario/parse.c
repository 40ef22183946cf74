/* sim/scenario/parse.c - parses a scenario file according to the table of settings. */
#include "sim/scenario/parse.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/edit_distance.h"
#include "base/ini.h"
#include "base/minmax.h"
#include "base/plain.h"
#include "base/units.h"
#include "base/utf8.h"
#include "overlay/msg/record.h"
#include "sim/run/sim.h"
#include "sim/scenario/group.h"
#include "sim/scenario/params.h"
#include "sim/testbed/cities.h"
#include "sim/testbed/latency.h"

/* A typical session and a typical offline period must together last at least this long. */
#define TURN_LEAST GN_SECONDS(1)
/* Minimum interval between recurring faults. The settings in the [users] section have the same minimum. */
#define EVERY_LEAST GN_MS(10)

#define TOPIC_LOSS_MAX 500000U /* With more loss, real connections would break, which the model of a topic omits. */

/* A sweep stores the printed scenario with other paths, and must be able to parse that text again. */
#define PRINTED_MAX (GN_SCENARIO_TEXT_MAX - 4U * GN_SCENARIO_PATH_MAX)

#define CITY_NAME_MAX 40U
#define PARAMS_MAX 176U
#define LIKE_PARAM 0U      /* The index of `like` in gn_params. */
#define BY_CHANGE UINT_MAX /* The line number of a setting that is not from the file. */

/* ---- Values ---- */

struct reader {
    struct gn_scenario *s;
    struct gn_text_error *e;
    const char *section; /* The current section, or NULL before the first section header. */
    bool is_in_group;    /* True in a [group] section, whose lines are parsed after all other sections. */
    /* The group whose settings are being parsed, or NULL. `s` is then a scenario that has only that group's nodes. */
    struct gn_scenario_group *group;
    unsigned size_given; /* The line that set the size of `group`, BY_CHANGE, or 0. */
    unsigned line;
    unsigned given[PARAMS_MAX]; /* For each setting, the line that set it, BY_CHANGE, or 0. */
    bool has_sites;             /* True if the regions are rows of a latency table instead of cities. */
    bool any;
    char cause[80]; /* Specific reason why a value is invalid, or an empty string. */
};

static void *param_value_at(struct gn_scenario *s, const struct gn_param *k)
{
    return (uint8_t *)s + k->offset;
}

static bool parse_time(gn_time_us *out, struct gn_slice v, const struct gn_param *k)
{
    return gn_units_parse_duration(out, (const char *)v.data, v.len) == GN_OK && *out >= k->least && *out <= k->most;
}

/* Parses a percentage such as "1.5%" and stores it multiplied by 10^places. */
static bool parse_percent(uint64_t *out, struct gn_slice v, unsigned places)
{
    if (v.len < 2 || v.data[v.len - 1U] != '%') {
        return false;
    }
    v.len--;
    return gn_text_decimal(out, gn_plain_trim(v), places) == GN_OK;
}

/* Removes `suffix` from the end of `v`. Returns false if `v` does not end with it. */
static bool strip_suffix(struct gn_slice *v, const char *suffix)
{
    size_t len = strlen(suffix);

    if (v->len <= len || memcmp(v->data + v->len - len, suffix, len) != 0) {
        return false;
    }
    v->len -= len;
    return true;
}

static bool parse_u32(void *to, uint64_t x, const struct gn_param *k)
{
    uint32_t value = (uint32_t)x;

    if (x < k->least || x > k->most || x > UINT32_MAX) {
        return false;
    }
    memcpy(to, &value, sizeof value);
    return true;
}

/* Parses a rate, and rounds it to kbit/s. "0" means no limit. */
static bool parse_rate(void *to, struct gn_slice v, const struct gn_param *k)
{
    uint64_t bits = 0, number = 0;

    /* A number without a unit would be bytes, although every rate of a scenario is printed in bits. */
    if (gn_text_decimal(&number, v, 0) == GN_OK && number > 0) {
        return false;
    }
    if (gn_units_parse_rate(&bits, (const char *)v.data, v.len) != GN_OK) {
        return false;
    }
    const uint64_t kbit = bits / 1000U + (bits % 1000U >= 500U);
    return (kbit > 0 || bits == 0) && parse_u32(to, kbit, k);
}

/* Parses a churn rate such as "20%/h", and stores the exponential session length with which nodes leave that often. */
static bool parse_turnover(struct gn_distribution *to, struct gn_slice v)
{
    static const struct {
        const char *name;
        gn_time_us span;
    } units[] = {{"s", GN_SECONDS(1)},  {"m", GN_MINUTES(1)}, {"min", GN_MINUTES(1)}, {"h", GN_HOURS(1)},
                 {"hour", GN_HOURS(1)}, {"d", GN_HOURS(24)},  {"day", GN_HOURS(24)}};
    struct gn_slice share;
    uint64_t ppm = 0;

    if (!gn_text_piece(&share, &v, '/') || !v.data || !parse_percent(&ppm, share, 4)) {
        return false;
    }
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (gn_text_is_keyword(gn_plain_trim(v), units[i].name)) {
            *to = (struct gn_distribution){.kind = ppm > 0 ? GN_DISTRIBUTION_EXPONENTIAL : GN_DISTRIBUTION_NEVER,
                                           .scale = ppm > 0 ? units[i].span * 1000U / ppm * 1000U : 0};
            return ppm == 0 || (to->scale >= TURN_LEAST && to->scale <= GN_DISTRIBUTION_SCALE_MAX);
        }
    }
    return false;
}

static bool parse_text(char *to, struct gn_slice v, size_t cap)
{
    if (v.len >= cap || (v.len > 0 && memchr(v.data, '\0', v.len))) {
        return false;
    }
    memset(to, 0, cap);
    memcpy(to, v.data, v.len);
    return true;
}

bool gn_scenario_is_name(const char *name)
{
    for (const char *c = name; *c; c++) {
        const bool is_letter = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') || (uint8_t)*c >= 0x80;
        if (!is_letter && !strchr("0123456789-_. ", *c)) {
            return false;
        }
    }
    return name[0] != '\0' && strlen(name) < GN_SCENARIO_NAME_MAX && gn_utf8_is_printable(name);
}

static bool parse_choice(void *to, struct gn_slice v, const char *const *words)
{
    for (uint32_t i = 0; words[i]; i++) {
        if (gn_text_is_keyword(v, words[i])) {
            memcpy(to, &i, sizeof i);
            return true;
        }
    }
    return false;
}

static bool parse_when(struct gn_scenario_time *to, struct gn_slice v, const struct gn_param *k)
{
    struct gn_scenario_time t = {0};
    uint64_t percent = 0;

    if (parse_percent(&percent, v, 0)) {
        t.percent = (uint32_t)percent;
        *to = t;
        return percent >= 1 && percent <= 95;
    }
    bool good = parse_time(&t.at, v, k);
    *to = good ? t : *to;
    return good;
}

static bool parse_amount(struct gn_scenario_amount *to, struct gn_slice v, const struct gn_param *k)
{
    uint64_t x = 0;

    *to = (struct gn_scenario_amount){0};
    if (parse_percent(&x, v, 0)) {
        return parse_u32(&to->percent, x, k);
    }
    const bool is_valid = gn_text_decimal(&x, v, 0) == GN_OK && x <= GN_TESTBED_PLACES_MAX;
    to->nodes = (uint32_t)x;
    return is_valid;
}

/* Returns true if the path ends in .csv, .tsv or .txt, in upper or lower case. */
static bool is_table_file(struct gn_slice path)
{
    static const char *const ends[] = {".csv", ".tsv", ".txt"};

    for (size_t i = 0; path.len > 4 && i < sizeof ends / sizeof *ends; i++) {
        if (gn_text_is_keyword(gn_slice_of(path.data + path.len - 4U, 4), ends[i])) {
            return true;
        }
    }
    return false;
}

static bool is_site(struct gn_slice name)
{
    return name.len > 4 && memcmp(name.data, "site", 4) == 0;
}

/* Returns the index of a city, or of the table row for a name such as "site2". Returns GN_CITIES if the name is
 * unknown. */
static uint32_t find_city(struct gn_slice name)
{
    uint8_t joined[CITY_NAME_MAX]; /* The table has "NewYork" for "New York". */
    size_t len = 0;
    uint32_t city = 0;
    uint64_t row = 0;

    if (is_site(name) && gn_text_decimal(&row, gn_slice_of(name.data + 4, name.len - 4U), 0) == GN_OK) {
        return row >= 1 && row <= GN_CITIES ? (uint32_t)row - 1U : GN_CITIES;
    }
    for (struct gn_slice word; gn_text_word(&word, &name) && len < sizeof joined;) {
        const size_t fitting = (size_t)gn_min(word.len, sizeof joined - len);
        memcpy(joined + len, word.data, fitting);
        len += fitting;
    }
    while (city < GN_CITIES && !gn_text_is_keyword(gn_slice_of(joined, len), gn_cities_names[city])) {
        city++;
    }
    return city;
}

static void copy_in_lower_case(char out[CITY_NAME_MAX], struct gn_slice name)
{
    memset(out, 0, CITY_NAME_MAX);
    for (size_t i = 0; i < name.len && i + 1U < CITY_NAME_MAX; i++) {
        out[i] = (char)(name.data[i] >= 'A' && name.data[i] <= 'Z' ? name.data[i] - 'A' + 'a' : name.data[i]);
    }
}

/* Returns the city whose name is most similar to `name`, or NULL if no name is similar. */
static const char *find_similar_city(struct gn_slice name)
{
    char word[CITY_NAME_MAX], city[CITY_NAME_MAX];
    const char *best = NULL;

    copy_in_lower_case(word, name);
    struct gn_similar similar = gn_similar_to(word);
    for (uint32_t i = 0; i < GN_CITIES; i++) {
        const unsigned least = similar.least;
        copy_in_lower_case(city, gn_slice_str(gn_cities_names[i]));
        gn_similar_try(&similar, city);
        best = similar.least < least ? gn_cities_names[i] : best;
    }
    return best;
}

/* Parses the place of a group. The scenario's latency model is known, because the groups are parsed last. */
static bool parse_location(struct reader *r, uint32_t *out, struct gn_slice name)
{
    const uint32_t city = find_city(name);

    *out = city + 1U;
    if (city < GN_CITIES && r->s->net.latency != (is_site(name) ? GN_LATENCY_MATRIX : GN_LATENCY_CITIES)) {
        (void)snprintf(r->cause, sizeof r->cause, "that place requires [network] latency = %s; ",
                       is_site(name) ? "FILE.csv" : "cities");
        return false;
    }
    return city < GN_CITIES;
}

/* Parses one region such as "Frankfurt 30%". On failure, returns false and may set r->cause. */
static bool parse_place(struct reader *r, uint32_t *out, struct gn_slice piece)
{
    uint64_t percent = 0;
    struct gn_slice share = piece;

    for (struct gn_slice word, rest = piece; gn_text_word(&word, &rest);) {
        share = word;
    }
    if (share.data == piece.data) {
        return false;
    }
    const struct gn_slice name = gn_plain_trim(gn_slice_of(piece.data, (size_t)(share.data - piece.data)));
    if (find_city(name) == GN_CITIES) {
        (void)snprintf(r->cause, sizeof r->cause, "unknown city '%.*s'; ", (int)(name.len < 40 ? name.len : 40),
                       (const char *)name.data);
        return false;
    }
    if (!parse_percent(&percent, share, 0) || percent == 0 || percent > 100) {
        (void)snprintf(r->cause, sizeof r->cause, "'%.*s' is not a percentage; ",
                       (int)(share.len < 40 ? share.len : 40), (const char *)share.data);
        return false;
    }
    if (out != r->s->net.regions && r->has_sites != is_site(name)) {
        (void)snprintf(r->cause, sizeof r->cause, "cities and sites cannot be mixed; ");
        return false;
    }
    r->has_sites = is_site(name);
    *out = gn_regions_make(find_city(name), (uint32_t)percent);
    return true;
}

/* Parses a list of regions such as "Frankfurt 30%, Singapore 45%". */
static bool parse_regions(struct reader *r, struct gn_slice v)
{
    uint32_t *regions = r->s->net.regions;
    struct gn_slice piece;
    uint32_t sum = 0;

    memset(regions, 0, GN_REGIONS_MAX * sizeof *regions);
    for (unsigned i = 0; gn_text_piece(&piece, &v, ','); i++) {
        if (i == GN_REGIONS_MAX || !parse_place(r, &regions[i], piece)) {
            return false;
        }
        sum += gn_regions_percent(regions[i]);
        for (unsigned j = 0; j < i; j++) {
            if (gn_regions_city(regions[j]) == gn_regions_city(regions[i])) {
                (void)snprintf(r->cause, sizeof r->cause, "a city is listed twice; ");
                return false;
            }
        }
    }
    if (sum > 100) {
        (void)snprintf(r->cause, sizeof r->cause, "the percentages add up to %" PRIu32 "%%; ", sum);
    }
    return sum <= 100 && sum > 0;
}

static bool parse_region(void *to, struct gn_slice v, const uint32_t regions[GN_REGIONS_MAX])
{
    uint32_t city = find_city(v);

    for (uint32_t i = 0; i < GN_REGIONS_MAX && city < GN_CITIES; i++) {
        if (gn_regions_is_set(regions[i]) && gn_regions_city(regions[i]) == city) {
            i++;
            memcpy(to, &i, sizeof i);
            return true;
        }
    }
    return false;
}

static bool parse_latency(struct gn_scenario *s, struct gn_slice v, const struct gn_param *k)
{
    s->latency_file[0] = '\0';
    if (parse_choice(param_value_at(s, k), v, k->words)) {
        return true;
    }
    s->net.latency = GN_LATENCY_MATRIX;
    return is_table_file(v) && parse_text(s->latency_file, v, sizeof s->latency_file);
}

static bool parse_preset(struct gn_churn *to, struct gn_slice v)
{
    for (const struct gn_churn_preset *p = gn_churn_presets; p->name; p++) {
        if (gn_text_is_keyword(v, p->name)) {
            *to = p->churn;
            return true;
        }
    }
    return false;
}

static void describe_as_modified(struct gn_scenario *s, const char *original)
{
    (void)snprintf(s->line, sizeof s->line, "based on the scenario %s, with modified settings", original);
}

static void copy_topic(struct gn_scenario *s, const struct gn_gtrial_scenario *topic)
{
    s->is_topic = true;
    s->topic = *topic;
    s->nodes = topic->nodes;
    s->duration = topic->duration;
    (void)snprintf(s->name, sizeof s->name, "%s", topic->name);
    describe_as_modified(s, topic->name);
}

static bool parse_like(struct reader *r, struct gn_slice v)
{
    for (const struct gn_gtrial_scenario *topic = gn_gtrial_scenarios; !r->any && topic->name; topic++) {
        if (gn_text_is_keyword(v, topic->name)) {
            copy_topic(r->s, topic);
            return true;
        }
    }
    for (const struct gn_scenario *s = gn_scenarios; !r->any && s->name[0] != '\0'; s++) {
        if (gn_text_is_keyword(v, s->name)) {
            *r->s = *s;
            describe_as_modified(r->s, s->name);
            return true;
        }
    }
    return false;
}

static bool parse_param_value(struct reader *r, const struct gn_param *k, struct gn_slice v)
{
    void *to = param_value_at(r->s, k);
    const char *why;
    uint64_t x = 0;

    switch (k->shape) {
    case GN_PARAM_NAME:
        return parse_text(to, v, (size_t)k->most) && gn_scenario_is_name(to);
    case GN_PARAM_TEXT:
        return parse_text(to, v, (size_t)k->most);
    case GN_PARAM_COUNT:
        return gn_text_decimal(&x, v, 0) == GN_OK && parse_u32(to, x, k);
    case GN_PARAM_WHOLE:
        return parse_percent(&x, v, 0) && parse_u32(to, x, k);
    case GN_PARAM_AMOUNT:
        return parse_amount(to, v, k);
    case GN_PARAM_SHARE:
        return parse_percent(&x, v, 4) && parse_u32(to, x, k);
    case GN_PARAM_PER_S:
        return strip_suffix(&v, "/s") && gn_text_decimal(&x, v, 0) == GN_OK && parse_u32(to, x, k);
    case GN_PARAM_SHARE_PER_MIN:
        return strip_suffix(&v, "/min") && parse_percent(&x, v, 4) && parse_u32(to, x, k);
    case GN_PARAM_BYTES:
        return (k->words && parse_choice(to, v, k->words)) ||
               (gn_units_parse_size(&x, (const char *)v.data, v.len) == GN_OK && parse_u32(to, x, k));
    case GN_PARAM_RATE:
        return parse_rate(to, v, k);
    case GN_PARAM_TIME: /* A group can switch off an operation that it would inherit. */
        *(gn_time_us *)to = 0;
        return (r->group && (gn_text_is_keyword(v, "never") || gn_text_is(v, "0s"))) || parse_time(to, v, k);
    case GN_PARAM_TIME32:
        return parse_time(&x, v, k) && parse_u32(to, x, k);
    case GN_PARAM_SECONDS:
        return parse_time(&x, v, k) && x % GN_SECONDS(1) == 0 && parse_u32(to, x / GN_SECONDS(1), k);
    case GN_PARAM_AUTO:
        *(gn_time_us *)to = GN_SCENARIO_AUTO;
        return gn_text_is_keyword(v, "auto") || parse_time(to, v, k);
    case GN_PARAM_TURNOVER:
        return parse_turnover(to, v);
    case GN_PARAM_REGIONS:
        return parse_regions(r, v);
    case GN_PARAM_REGION:
        return r->has_sites == is_site(v) && parse_region(to, v, r->s->net.regions);
    case GN_PARAM_PLACE:
        return parse_location(r, to, v);
    case GN_PARAM_SPAN:
        return gn_distribution_parse(to, &why, (const char *)v.data, v.len) == GN_OK;
    case GN_PARAM_WHEN:
        return parse_when(to, v, k);
    case GN_PARAM_YES:
        x = gn_text_is_keyword(v, "yes");
        return (x == 1U || gn_text_is_keyword(v, "no")) && parse_u32(to, x, k);
    case GN_PARAM_CALM:
        *(bool *)to = gn_text_is_keyword(v, "yes");
        return *(bool *)to || gn_text_is_keyword(v, "no");
    case GN_PARAM_CHOICE:
        return parse_choice(to, v, k->words);
    case GN_PARAM_RECOVER:
        *(gn_time_us *)to = GN_TIME_NEVER;
        return gn_text_is_keyword(v, "never") || parse_time(to, v, k);
    case GN_PARAM_LATENCY:
        return parse_latency(r->s, v, k);
    case GN_PARAM_PRESET:
        return parse_preset(to, v);
    case GN_PARAM_LIKE:
        return parse_like(r, v);
    }
    return false;
}

/* ---- Lines ---- */

static enum gn_err read_section(struct reader *r, struct gn_slice name)
{
    char all[GN_TEXT_WHY_MAX] = "";
    size_t len = 0;

    r->section = NULL;
    for (size_t i = 0; i < gn_params_len && !gn_params_is_own(&gn_params[i]); i++) {
        const char *section = gn_params[i].section;
        if (gn_text_is_keyword(name, section)) {
            r->section = section;
            /* A [topic] section selects the model, unless `like` has already selected it. */
            r->s->is_topic |= strcmp(section, "topic") == 0 && r->line != BY_CHANGE && r->given[LIKE_PARAM] == 0;
            return GN_OK;
        }
        if (i == 0 || strcmp(section, gn_params[i - 1U].section) != 0) {
            int n = snprintf(all + len, sizeof all - len, "%s[%s]", i > 0 ? ", " : "", section);
            len += n > 0 ? (size_t)n : 0;
        }
    }
    return gn_text_fail(r->e, GN_E_INVALID, r->line, "unknown section '[%.*s]': expected one of %s, [group NAME]",
                        (int)(name.len < 40 ? name.len : 40), (const char *)name.data, all);
}

/* Reports an unknown setting, and lists the settings of the current section. */
static enum gn_err fail_unknown_param(struct reader *r, struct gn_slice name)
{
    char all[GN_TEXT_WHY_MAX] = "";
    size_t len = 0;

    for (size_t i = 0; i < gn_params_len && len < sizeof all; i++) {
        if (strcmp(gn_params[i].section, r->section) == 0) {
            int n = snprintf(all + len, sizeof all - len, "%s%s", len > 0 ? ", " : "", gn_params[i].name);
            len += n > 0 ? (size_t)n : 0;
        }
    }
    return gn_text_fail(r->e, GN_E_INVALID, r->line, "[%s] has no setting '%.*s': expected one of %s", r->section,
                        (int)(name.len < 40 ? name.len : 40), (const char *)name.data, all);
}

/* Returns the line on which a setting was given, BY_CHANGE, or 0. */
static unsigned line_of(const struct reader *r, const char *section, const char *name)
{
    for (size_t i = 0; i < gn_params_len; i++) {
        if (strcmp(gn_params[i].section, section) == 0 && strcmp(gn_params[i].name, name) == 0) {
            return r->given[i];
        }
    }
    return 0;
}

/* Returns the name of an earlier setting from the same source that setting `k` would silently replace, or NULL. */
static const char *find_replaced(const struct reader *r, const struct gn_param *k)
{
    for (size_t i = 0; i < gn_params_len; i++) {
        const struct gn_param *other = &gn_params[i];
        bool is_same_source = r->given[i] != 0 && (r->given[i] == BY_CHANGE) == (r->line == BY_CHANGE);
        bool is_replaced =
            k->shape == GN_PARAM_PRESET
                ? other->offset >= k->offset && other->offset < k->offset + sizeof(struct gn_churn)
                : other->offset == k->offset && other->shape != GN_PARAM_PRESET && other->shape != GN_PARAM_LIKE;
        if (is_same_source && is_replaced) {
            return other->name;
        }
    }
    return NULL;
}

/* A change may replace a setting of the file, but neither source may repeat a setting. */
static bool is_set_twice(const struct reader *r, unsigned given)
{
    return given != 0 && (given == BY_CHANGE || r->line != BY_CHANGE);
}

/* Returns true for a setting that can contain a path or a description, whose bytes need not be UTF-8. */
static bool takes_any_bytes(const struct gn_param *k)
{
    return k->shape == GN_PARAM_LATENCY || k->shape == GN_PARAM_TEXT;
}

static enum gn_err read_param(struct reader *r, size_t i, struct gn_slice value)
{
    const struct gn_param *k = &gn_params[i];
    char allowed[GN_TEXT_WHY_MAX];
    const char *replaced = find_replaced(r, k);

    if (is_set_twice(r, r->given[i])) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line, "'%s' is set twice", k->name);
    }
    if (replaced && k->shape != GN_PARAM_LIKE) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line, "'%s' replaces the earlier '%s', which would have no effect",
                            k->name, replaced);
    }
    if (!takes_any_bytes(k) && !gn_utf8_is_valid(value.data, value.len)) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line, "the value of '%s' is not valid UTF-8. Save the file as UTF-8",
                            k->name);
    }
    r->given[i] = r->line;
    if (!parse_param_value(r, k, value)) {
        const char *similar = k->shape == GN_PARAM_PLACE && !r->cause[0] ? find_similar_city(value) : NULL;
        if (similar) {
            return gn_text_fail(r->e, GN_E_INVALID, r->line, "unknown place '%.*s'. Did you mean '%s'?",
                                (int)(value.len < 40 ? value.len : 40), (const char *)value.data, similar);
        }
        gn_params_allowed(allowed, sizeof allowed, k);
        return gn_text_fail(r->e, GN_E_INVALID, r->line, "invalid %s '%.*s': %sexpected %s", k->name,
                            (int)(value.len < 40 ? value.len : 40), (const char *)value.data, r->cause, allowed);
    }
    r->any = true;
    return GN_OK;
}

/* Returns true, and stores the group's name, if the name of a section has the form "group NAME". */
static bool is_group_section(struct gn_slice *name, struct gn_slice section)
{
    struct gn_slice word;
    const bool found = gn_text_word(&word, &section) && gn_text_is_keyword(word, "group");

    *name = gn_plain_trim(section);
    return found;
}

/* Returns true if the change has the form "group.NAME.SETTING", and stores the last two parts. */
static bool is_group_change(struct gn_slice *name, struct gn_slice *setting, const char *change)
{
    *setting = gn_slice_str(change);
    return gn_text_piece(name, setting, '.') && gn_text_is_keyword(*name, "group") && gn_text_piece(name, setting, '.');
}

static enum gn_err add_group(struct reader *r, struct gn_slice name)
{
    const char *why = !gn_plan_is_group_name(name)                   ? "expected " GN_PLAN_GROUP_NAME_RULE
                      : gn_text_is_keyword(name, GN_SCENARIO_OTHER)  ? "that name denotes the nodes outside all groups"
                      : gn_group_find(r->s, name) < r->s->groups_len ? "an earlier group has that name"
                      : r->s->groups_len == GN_SCENARIO_GROUPS_MAX   ? "expected at most 16 groups"
                                                                     : NULL;

    if (why) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line, "invalid group '%.*s': %s",
                            (int)(name.len < 40 ? name.len : 40), name.len > 0 ? (const char *)name.data : "", why);
    }
    struct gn_scenario_group *g = &r->s->groups[r->s->groups_len++];
    memcpy(g->name, name.data, name.len);
    g->line = r->line;
    r->any = true;
    return GN_OK;
}

/* Returns the value of a setting. Text that only starts with a quotation mark, such as a list of quoted arguments, is
 * kept as it is. */
static struct gn_slice value_of(const struct gn_ini_line *line)
{
    return gn_plain_trim(line->value.text);
}

/* Splits a change of the form "name=value", which has no comment. Returns false if the '=' is missing. */
static bool split_change(struct gn_slice *name, struct gn_slice *value, struct gn_slice change)
{
    if (!gn_text_piece(name, &change, '=') || !change.data) {
        return false;
    }
    *value = gn_text_unquote(gn_plain_trim(change));
    return true;
}

static enum gn_err read_setting(struct reader *r, struct gn_slice name, struct gn_slice value)
{
    if (!r->section) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line, "a [section] must come before the first setting");
    }
    for (size_t i = 0; i < gn_params_len; i++) {
        if (strcmp(gn_params[i].section, r->section) == 0 && gn_text_is_keyword(name, gn_params[i].name)) {
            return read_param(r, i, value);
        }
    }
    return fail_unknown_param(r, name);
}

static enum gn_err read_line(struct reader *r, const struct gn_ini_line *line)
{
    struct gn_slice name;

    if (line->kind == GN_INI_SECTION) {
        r->is_in_group = is_group_section(&name, line->name);
        return r->is_in_group ? add_group(r, name) : read_section(r, line->name);
    }
    if (line->kind == GN_INI_EMPTY || r->is_in_group) {
        return GN_OK;
    }
    if (line->kind != GN_INI_SETTING) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line, "expected '[section]' or 'name = value'");
    }
    return read_setting(r, line->name, value_of(line));
}

/* Applies one change of the form "section.name=value". */
static enum gn_err read_change(struct reader *r, const char *change)
{
    struct gn_slice section, name, value, setting;

    if (!split_change(&setting, &value, gn_slice_str(change)) || !gn_text_piece(&section, &setting, '.') ||
        !setting.data) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            "expected SECTION.NAME=VALUE, like network.loss=1%%, but got '%.40s'", change);
    }
    if (is_group_change(&name, &(struct gn_slice){0}, change)) {
        return gn_group_find(r->s, name) < r->s->groups_len
                   ? GN_OK
                   : gn_text_fail(
                         r->e, GN_E_INVALID, 0,
                         "unknown group in '%.60s': expected group.NAME.SETTING=VALUE with a group of the scenario",
                         change);
    }
    const enum gn_err err = read_section(r, section);
    return err == GN_OK ? read_setting(r, gn_plain_trim(setting), value) : err;
}

/* ---- Settings without an effect ---- */

/* Lets a churn rate keep the network's size constant: unless the scenario says otherwise, a new node immediately
 * replaces each node that leaves. */
static void complete_rate(struct reader *r)
{
    struct gn_churn *c = &r->s->churn;

    if (line_of(r, "churn", "rate") != 0 && line_of(r, "churn", "offline") == 0) {
        c->offline = (struct gn_distribution){.kind = GN_DISTRIBUTION_FIXED};
        c->fresh_percent = line_of(r, "churn", "new_identity") != 0 ? c->fresh_percent : 100U;
    }
}

static bool is_switched_off(const struct gn_scenario *s, const struct gn_param *k)
{
    char text[GN_SCENARIO_PATH_MAX];

    if (k->shape == GN_PARAM_TURNOVER) {
        return s->churn.session.kind == GN_DISTRIBUTION_NEVER;
    }
    gn_scenario_print_param(text, s, k);
    return strcmp(text, "0") == 0 || strcmp(text, "0%") == 0 || strcmp(text, "0s") == 0 || strcmp(text, "never") == 0;
}

/* Returns true if the file or a change sets any setting of this section to zero, as the control run of an experiment
 * does. */
static bool has_switched_off(const struct reader *r, const char *section)
{
    for (size_t i = 0; i < gn_params_len; i++) {
        if (r->given[i] != 0 && strcmp(gn_params[i].section, section) == 0 && is_switched_off(r->s, &gn_params[i])) {
            return true;
        }
    }
    return false;
}

/* Warns about each given setting that has no effect. A change, or any setting of whole nodes, is rejected instead,
 * unless its fault was switched off explicitly. Settings for topics and for the DHT cannot be mixed. */
static enum gn_err check_effects(const struct reader *r, const struct gn_scenario_changes *changes)
{
    for (size_t i = 0; i < gn_params_len; i++) {
        const struct gn_param *k = &gn_params[i];
        const char *why = r->given[i] != 0 ? gn_scenario_why_unused(r->s, k) : NULL;
        bool is_change = r->given[i] == BY_CHANGE;
        struct gn_text_error e;
        if (!why || is_switched_off(r->s, k)) {
            continue;
        }
        enum gn_err err = gn_text_fail(&e, GN_E_INVALID, is_change ? 0 : r->given[i], "[%s] %s has no effect %s",
                                       k->section, k->name, why);
        bool is_of_other_model = r->s->is_topic != (strcmp(k->section, "topic") == 0);
        if (is_of_other_model || (is_change && !has_switched_off(r, k->section))) {
            *r->e = e;
            return err;
        }
        if (r->s->net.fidelity == GN_TESTBED_WHOLE && !has_switched_off(r, k->section)) {
            *r->e = e;
            return GN_E_UNSUPPORTED;
        }
        if (changes->warn) {
            changes->warn(changes->ctx, &e);
        }
    }
    return GN_OK;
}

static size_t size_of_value(const struct gn_param *k)
{
    bool is_time = k->shape == GN_PARAM_TIME || k->shape == GN_PARAM_AUTO;

    return is_time                                                  ? sizeof(gn_time_us)
           : k->shape == GN_PARAM_TEXT || k->shape == GN_PARAM_NAME ? (size_t)k->most
           : k->shape == GN_PARAM_SPAN                              ? sizeof(struct gn_distribution)
           : k->shape == GN_PARAM_WHEN                              ? sizeof(struct gn_scenario_time)
           : k->shape == GN_PARAM_AMOUNT                            ? sizeof(struct gn_scenario_amount)
                                                                    : sizeof(uint32_t);
}

/* Resets the settings that have no effect, such as inherited ones, so that the scenario shows only the settings that
 * a run uses. Resetting one setting can disable another. */
static void reset_unused(struct gn_scenario *s)
{
    struct gn_scenario defaults;

    gn_params_begin(&defaults);
    for (size_t i = 0; i < 2U * gn_params_len; i++) {
        const struct gn_param *k = &gn_params[i % gn_params_len];
        if (k->shape != GN_PARAM_PRESET && k->shape != GN_PARAM_TURNOVER && gn_scenario_why_unused(s, k)) {
            memcpy(param_value_at(s, k), gn_params_at(&defaults, k), size_of_value(k));
        }
    }
}

/* Replaces the description of a built-in scenario if the settings are no longer those of that scenario. */
static void correct_description(struct gn_scenario *s)
{
    char one[GN_SCENARIO_PATH_MAX], other[GN_SCENARIO_PATH_MAX];

    for (const struct gn_scenario *b = gn_scenarios; b->name[0] != '\0'; b++) {
        for (size_t i = 0; i < gn_params_len && strcmp(s->line, b->line) == 0; i++) {
            gn_scenario_print_param(one, s, &gn_params[i]);
            gn_scenario_print_param(other, b, &gn_params[i]);
            if (strcmp(gn_params[i].section, "scenario") != 0 && (s->groups_len > 0 || strcmp(one, other) != 0)) {
                describe_as_modified(s, b->name);
            }
        }
    }
}

/* ---- Consistency checks ---- */

/* Returns false if sessions and offline periods are so short that virtual time would barely advance. */
static bool does_churn_advance(const struct gn_churn *c)
{
    bool ends = c->session.kind == GN_DISTRIBUTION_NEVER || c->offline.kind == GN_DISTRIBUTION_NEVER;

    return ends || c->session.scale + c->offline.scale >= TURN_LEAST;
}

static bool is_too_often(gn_time_us every)
{
    return every > 0 && every < EVERY_LEAST;
}

static bool nodes_fail(const struct gn_scenario *s)
{
    bool come_and_go = s->churn.session.kind != GN_DISTRIBUTION_NEVER || s->trace_file[0] != '\0' ||
                       s->cluster_percent > 0 || gn_scenario_is_any(s->crash) || s->restart_over > 0;
    bool sleep = s->freeze_every > 0 || s->suspend_every > 0;
    bool has_events =
        s->own.gone_for > 0 || s->own.cut_for > 0 || gn_scenario_is_any(s->own.crash) || s->own.restart_over > 0;

    return come_and_go || sleep || has_events || s->cut_for > 0 || s->gone_region > 0 || s->severed_region > 0 ||
           s->hostile_percent > 0 || s->sybils > 0;
}

/* Returns true if the network can lose or delay packets, which includes bandwidth limits and small MTUs. */
static bool packets_fail(const struct gn_testbed_net *n)
{
    bool lost = n->loss_ppm > 0 || n->corrupt_ppm > 0 || (n->burst_us > 0 && n->burst_loss_ppm > 0);
    bool late = n->reorder_ppm > 0 || n->up_kbit > 0 || n->down_kbit > 0;

    return lost || late || n->narrow_ppm > 0;
}

static bool is_region_listed(const struct gn_scenario *s, uint32_t number)
{
    return number == 0 || gn_regions_is_set(s->net.regions[number - 1U]);
}

/* Returns true if only one of two settings that require each other is on, and the other setting was omitted instead of
 * being set to zero. */
static bool lacks_partner(const struct reader *r, const char *section, const char *a, bool has_a, const char *b,
                          bool has_b)
{
    return has_a != has_b && line_of(r, section, has_a ? b : a) == 0;
}

static enum gn_err check_network(const struct reader *r)
{
    const struct gn_scenario *s = r->s;

    if (!gn_testbed_net_is_usable(&s->net)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            "[network] mtu = %" PRIu32
                            " is too small: nodes need an MTU of at least %u bytes, as IPv6 does, and could never join",
                            s->net.mtu_bytes, GN_TESTBED_MTU_LEAST);
    }
    if (s->net.regions[0] != 0 && s->net.latency != (r->has_sites ? GN_LATENCY_MATRIX : GN_LATENCY_CITIES)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0, "[regions] places requires [network] latency = %s",
                            r->has_sites
                                ? "FILE.csv, because the region names site1, site2 and so on refer to rows of that file"
                                : "cities");
    }
    if (!is_region_listed(s, s->gone_region) || !is_region_listed(s, s->severed_region) ||
        !is_region_listed(s, s->severed_from)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0, "in [regions], gone, cut and cut_from must be listed in places");
    }
    if (lacks_partner(r, "regions", "gone", s->gone_region > 0, "gone_for", s->gone_for > 0) ||
        lacks_partner(r, "regions", "cut", s->severed_region > 0, "cut_for", s->severed_for > 0)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            "in [regions], 'gone' requires 'gone_for' and 'cut' requires 'cut_for', and vice versa");
    }
    if (s->severed_region > 0 && (s->cut_for > 0 || s->severed_from == s->severed_region)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            s->cut_for > 0
                                ? "the setting 'cut' in [regions] cannot be combined with a [partition] section"
                                : "'cut' and 'cut_from' in [regions] must name different regions");
    }
    return GN_OK;
}

/* Rejects pass criteria that have no workload to measure, and a hostile kind without any hostile nodes. */
static enum gn_err check_demands(struct reader *r)
{
    struct gn_scenario all;
    const struct gn_scenario *s = &all;

    gn_group_union(&all, r->s);
    const bool of_lookups = s->pass.lookups_right > 0 || s->pass.lookup_p50 > 0 || s->pass.lookup_p95 > 0;
    const char *missing =
        of_lookups && s->lookup_every == 0 ? "the lookup criteria in [pass] require [users] lookup_every"
        : s->pass.reads_found > 0 && s->get_every + s->burst.gets == 0
            ? "[pass] reads_found requires [burst] gets or [users] get_every"
        : s->pass.read_p95 > 0 && s->get_every + s->burst.gets == 0
            ? "[pass] read_p95 requires [burst] gets or [users] get_every"
        : s->pass.put_p95 > 0 && !gn_scenario_has_values(s)
            ? "[pass] put_p95 requires [burst] puts or [users] put_every"
        : s->pass.puts_ok > 0 && !gn_scenario_has_values(s)
            ? "[pass] puts_ok requires [burst] puts or [users] put_every"
        : s->pass.reads_fresh > 0 && s->keys.count == 0 ? "[pass] reads_fresh requires [keys] count"
        : s->pass.values_kept > 0 && !gn_scenario_has_values(s)
            ? "[pass] values_kept requires [burst] puts or [users] put_every"
        : s->hostile_kind > 0 && s->hostile_percent + s->sybils == 0 && !has_switched_off(r, "hostile")
            ? "the setting 'kind' in [hostile] requires 'share' or 'sybils'"
            : NULL;

    return missing ? gn_text_fail(r->e, GN_E_INVALID, 0, "%s, which is not set", missing) : GN_OK;
}

/* Marks the shares that the scenario sets to 0% beside a latency limit, which would otherwise imply a share. */
static void mark_waived_shares(const struct reader *r)
{
    struct gn_scenario_pass *p = &r->s->pass;
    const struct {
        const char *name;
        uint32_t *share;
        gn_time_us limit;
    } shares[] = {{"lookups_right", &p->lookups_right, gn_time_max(p->lookup_p50, p->lookup_p95)},
                  {"reads_found", &p->reads_found, p->read_p95},
                  {"puts_ok", &p->puts_ok, p->put_p95},
                  {"operations_ok", &p->operations_ok, p->operation_p95}};

    for (size_t i = 0; i < GN_ARRAY_LEN(shares); i++) {
        if (shares[i].limit > 0 && *shares[i].share == 0 && line_of(r, "pass", shares[i].name) != 0) {
            *shares[i].share = GN_SCENARIO_WAIVED;
        }
    }
}

/* Rejects a maximum of zero for whole nodes, because the value zero switches a criterion off. */
static enum gn_err check_maximums(struct reader *r)
{
    for (size_t i = 0; r->s->net.fidelity == GN_TESTBED_WHOLE && i < gn_params_len; i++) {
        const struct gn_param *k = &gn_params[i];
        if (r->given[i] != 0 && strcmp(k->section, "pass") == 0 && k->shape != GN_PARAM_SHARE &&
            is_switched_off(r->s, k)) {
            return gn_text_fail(r->e, GN_E_UNSUPPORTED, r->given[i],
                                "[pass] %s would not be checked: expected a limit above zero", k->name);
        }
    }
    return GN_OK;
}

static enum gn_err check_workload(const struct reader *r)
{
    const struct gn_scenario *s = r->s;

    if ((s->get_every > 0 || s->burst.gets > 0) && !gn_scenario_has_values(s)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            "%s requires [users] put_every or [burst] puts, because otherwise there is nothing to read",
                            s->get_every > 0 ? "[users] get_every" : "[burst] gets");
    }
    if (s->providers && s->ttl > GN_SECONDS(GN_RECORD_TTL_PROVIDER)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0, "[users] ttl is too long: a provider record lasts at most 24h");
    }
    return GN_OK;
}

static enum gn_err check_consistency(struct reader *r)
{
    const struct gn_scenario *s = r->s;
    uint32_t nats = 0;
    bool timed = s->cut_kind == GN_GROUPS_FLAPPING || s->cut_kind == GN_GROUPS_CLOGGED;

    for (size_t i = 0; i < GN_NAT_KINDS; i++) {
        nats += s->nat_percent[i];
    }
    if (nats > 100) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            "the percentages in [nat] add up to %" PRIu32 "%%, but the maximum is 100%%", nats);
    }
    if (nats > 0 && s->net.is_private) {
        return gn_text_fail(r->e, GN_E_INVALID, 0, "[network] private = yes cannot be combined with NATs");
    }
    if (s->cut_for > 0 && timed && s->cut_time == 0) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            "a [partition] whose kind is 'flapping' or 'clogged' requires the setting 'time'");
    }
    if (lacks_partner(r, "network", "burst_gap", s->net.burst_gap_us > 0, "burst_length", s->net.burst_us > 0)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0, "[network] burst_gap and burst_length must be set together");
    }
    if (lacks_partner(r, "clock", "freeze_every", s->freeze_every > 0, "freeze_for", s->freeze_for > 0) ||
        lacks_partner(r, "clock", "suspend_every", s->suspend_every > 0, "suspend_for", s->suspend_for > 0)) {
        return gn_text_fail(
            r->e, GN_E_INVALID, 0,
            "in [clock], freeze_every and freeze_for must be set together, and so must suspend_every and suspend_for");
    }
    if (is_too_often(s->freeze_every) || is_too_often(s->suspend_every) || is_too_often(s->rot_every)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            "freeze_every, suspend_every and rot_every must be 0s or at least 10ms");
    }
    if (!does_churn_advance(&s->churn)) {
        return gn_text_fail(r->e, GN_E_INVALID, 0, "[churn] session and offline must add up to at least one second");
    }
    if (s->calm && (nats > 0 || nodes_fail(s) || packets_fail(&s->net))) {
        return gn_text_fail(r->e, GN_E_INVALID, 0,
                            "[scenario] calm = yes cannot be combined with faults, churn or NATs");
    }
    enum gn_err err = r->group ? GN_OK : check_workload(r);
    err = err == GN_OK ? check_demands(r) : err;
    err = err == GN_OK ? check_maximums(r) : err;
    return err == GN_OK ? check_network(r) : err;
}

static enum gn_err check_topic(const struct reader *r)
{
    const struct gn_gtrial_scenario *t = &r->s->topic;
    const char *why = t->crash_percent + t->hostile_percent > 95
                          ? "[topic] crash and hostile must not add up to more than 95%"
                      : t->talk_per_s == 0 && t->subscribers == 0
                          ? "[topic] messages = 0/s requires subscribers, because otherwise no node publishes"
                      : t->publish_spread > t->publish_every ? "[topic] spread must not be longer than publish_every"
                      : t->within > 0 && t->within < GN_MS(100)
                          ? "[topic] within must be at least 100ms, or 0s for the end of the run"
                      : r->s->net.loss_ppm > TOPIC_LOSS_MAX ? "[network] loss must be at most 50% in a topic scenario"
                                                            : NULL;

    return why ? gn_text_fail(r->e, GN_E_INVALID, 0, "%s", why) : GN_OK;
}

/* ---- Groups ---- */

static enum gn_err read_group_size(struct reader *r, struct gn_slice value)
{
    uint64_t x = 0;
    const bool is_share = parse_percent(&x, value, 4), is_rest = gn_text_is_keyword(value, "rest");

    if (is_set_twice(r, r->size_given)) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line, "'nodes' is set twice");
    }
    if (is_share ? x > 1000000U : !is_rest && (gn_text_decimal(&x, value, 0) != GN_OK || x > GN_TESTBED_PLACES_MAX)) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line,
                            "invalid nodes '%.*s': expected a number up to %" PRIu32 ", a percentage, or rest",
                            (int)(value.len < 40 ? value.len : 40), (const char *)value.data, GN_TESTBED_PLACES_MAX);
    }
    r->size_given = r->line;
    r->group->is_rest = is_rest;
    r->group->nodes = is_share ? 0 : (uint32_t)x;
    r->group->nodes_ppm = is_share ? (uint32_t)x : 0;
    return GN_OK;
}

static enum gn_err read_group_param(struct reader *r, size_t i, struct gn_slice value)
{
    const struct gn_param *k = &gn_params[i];

    if (r->s->trace_file[0] && strcmp(k->section, "churn") == 0) {
        return gn_text_fail(r->e, GN_E_UNSUPPORTED, r->line,
                            "churn.%s cannot be combined with [churn] trace, which applies to all nodes", k->name);
    }
    enum gn_err err = read_param(r, i, value);
    if (err == GN_OK && strstr(r->s->own.options, "node.network-key")) {
        return gn_text_fail(r->e, GN_E_INVALID, r->line,
                            "node.network-key applies to all nodes. Set it in the section [nodes]");
    }
    if (err == GN_OK && r->s->net.fidelity == GN_TESTBED_WHOLE && gn_scenario_needs_testbed(k) &&
        !is_switched_off(r->s, k)) {
        return gn_text_fail(r->e, GN_E_UNSUPPORTED, r->line, "whole nodes cannot simulate %s.%s", k->section, k->name);
    }
    return err;
}

static enum gn_err fail_group_line(const struct reader *r)
{
    return gn_text_fail(r->e, GN_E_INVALID, r->line, "expected 'nodes = value' or 'section.name = value'");
}

/* Parses a setting of a group, whose `key` is "nodes" or has the form "section.name". */
static enum gn_err read_group_setting(struct reader *r, struct gn_slice key, struct gn_slice value)
{
    char all[GN_TEXT_WHY_MAX] = "", name[GN_PARAMS_NAME_MAX];

    if (gn_text_is_keyword(key, "nodes")) {
        return read_group_size(r, value);
    }
    struct gn_slice section = {0}, rest = key;
    (void)gn_text_piece(&section, &rest, '.');
    for (size_t i = 0; i < gn_params_len; i++) {
        struct gn_slice known = {0}, known_rest = gn_slice_str(gn_params_name_in_group(name, &gn_params[i]));
        (void)gn_text_piece(&known, &known_rest, '.');
        if (!gn_text_same(section, known) || !gn_scenario_is_per_group(&gn_params[i])) {
            continue;
        }
        if (gn_text_same(gn_plain_trim(rest), known_rest)) {
            return read_group_param(r, i, value);
        }
        (void)snprintf(all + strlen(all), sizeof all - strlen(all), "%s%s", all[0] ? ", " : "one of ", name);
    }
    return gn_text_fail(
        r->e, GN_E_INVALID, r->line, "a group cannot set '%.*s': expected %s", (int)(key.len < 40 ? key.len : 40),
        (const char *)key.data,
        all[0] ? all
               : "nodes, place, or a setting of users, network, churn, regions, nat, nodes or pass, like churn.rate");
}

/* Parses the lines and the changes that belong to r->group. */
static enum gn_err read_group_lines(struct reader *r, struct gn_slice text, const struct gn_scenario_changes *changes)
{
    struct gn_ini_line line;
    struct gn_slice name, change, value;
    enum gn_err err = GN_OK;

    while (err == GN_OK && gn_ini_next(&line, &text)) {
        r->line++;
        if (line.kind == GN_INI_SECTION) {
            r->is_in_group = r->line == r->group->line;
        } else if (r->is_in_group && line.kind == GN_INI_SETTING) {
            err = read_group_setting(r, line.name, value_of(&line));
        } else if (r->is_in_group && line.kind == GN_INI_OTHER) {
            err = fail_group_line(r);
        }
    }
    r->line = BY_CHANGE;
    for (size_t i = 0; err == GN_OK && i < changes->len; i++) {
        if (is_group_change(&name, &change, changes->list[i]) && gn_text_is_keyword(name, r->group->name)) {
            err = split_change(&name, &value, change) ? read_group_setting(r, name, value) : fail_group_line(r);
        }
    }
    return err == GN_OK && r->size_given == 0 ? gn_text_fail(r->e, GN_E_INVALID, 0, "the setting 'nodes' is missing")
                                              : err;
}

/* Returns true if the scenario states a churn setting, and no later model has replaced that setting. */
static bool states_churn(const struct reader *scenario, const char *name)
{
    const unsigned line = line_of(scenario, "churn", name);

    return line != 0 && line >= line_of(scenario, "churn", "model");
}

/* Resets the values that the scenario's churn model only implies, because they would distort a group's own rate. */
static void reset_implied_churn(struct reader *r, const struct reader *scenario)
{
    const bool has_model = line_of(scenario, "churn", "model") != 0;

    for (size_t i = 0; i < gn_params_len; i++) {
        const struct gn_param *k = &gn_params[i];
        if (r->given[i] != 0 || strcmp(k->section, "churn") != 0 || k->shape != GN_PARAM_WHOLE ||
            !gn_scenario_is_per_group(k)) {
            continue;
        }
        if (states_churn(scenario, k->name)) {
            r->given[i] = scenario->given[i];
        } else if (has_model || strcmp(k->name, "core") == 0) { /* `like` can also imply a core. */
            memset(param_value_at(r->s, k), 0, size_of_value(k));
        }
    }
}

/* Completes and checks a group's settings as if they replaced those of the scenario in one file. A group's own
 * churn rate replaces its nodes immediately, even if the scenario has absences. */
static enum gn_err check_group(const struct reader *own, const struct reader *scenario)
{
    const bool has_own_churn = line_of(own, "churn", "model") != 0 || line_of(own, "churn", "rate") != 0;
    struct reader r = *own;

    if (r.s->is_topic) {
        return gn_text_fail(r.e, GN_E_UNSUPPORTED, 0, "a topic scenario cannot have groups");
    }
    for (size_t i = 0; i < gn_params_len; i++) {
        const char *section = gn_params[i].section;
        if (r.given[i] == 0 && strcmp(section, "pass") != 0 && !(has_own_churn && strcmp(section, "churn") == 0)) {
            r.given[i] = scenario->given[i];
        }
    }
    if (line_of(own, "churn", "rate") != 0 && line_of(own, "churn", "model") == 0) {
        reset_implied_churn(&r, scenario);
    }
    complete_rate(&r);
    return check_consistency(&r);
}

static enum gn_err read_group(const struct reader *scenario, struct gn_scenario_group *g, struct gn_slice text,
                              const struct gn_scenario_changes *changes)
{
    struct gn_scenario members = *scenario->s;
    struct gn_text_error e = {0};
    struct reader r = {.s = &members, .e = &e, .group = g, .has_sites = scenario->has_sites};

    members.groups_len = 0;
    members.pass = (struct gn_scenario_pass){0};
    enum gn_err err = read_group_lines(&r, text, changes);
    err = err == GN_OK ? check_group(&r, scenario) : err;
    err = err == GN_OK ? check_effects(&r, changes) : err;
    if (err != GN_OK) {
        return gn_text_fail(scenario->e, err, e.line > 0 ? e.line : g->line, "in [group %s]: %s", g->name, e.why);
    }
    reset_unused(&members);
    mark_waived_shares(&r);
    gn_group_copy_settings(g, &members);
    return GN_OK;
}

static bool has_criterion(const struct gn_scenario_pass *p)
{
    return (p->lookups_right | p->reads_found | p->puts_ok | p->values_kept | p->reads_fresh | p->operations_ok |
            p->lookup_p50 | p->lookup_p95 | p->read_p95 | p->put_p95 | p->operation_p95 | p->traffic) != 0;
}

/* Groups that cannot form a network get additional nodes, unless those nodes could make a criterion pass. */
static enum gn_err report_small_groups(const struct reader *r, const struct gn_scenario_changes *changes, uint32_t sum)
{
    const struct gn_scenario *s = r->s;
    bool has_criteria = has_criterion(&s->pass);
    struct gn_text_error warning;

    for (uint32_t i = 0; i < s->groups_len; i++) {
        has_criteria |= has_criterion(&s->groups[i].pass);
    }
    if (has_criteria) {
        return gn_text_fail(r->e, GN_E_INVALID, s->groups[0].line,
                            "the groups are too small to test the [pass] criteria: expected at least %" PRIu32
                            " nodes in total, got %" PRIu32,
                            gn_sim_nodes_min(s), sum);
    }
    if (changes->warn) {
        (void)gn_text_fail(&warning, GN_E_INVALID, s->groups[0].line,
                           "a run needs at least %" PRIu32 " nodes, and the groups have %" PRIu32
                           ", so the rest is added as the group '" GN_SCENARIO_OTHER "'",
                           gn_sim_nodes_min(s), sum);
        changes->warn(changes->ctx, &warning);
    }
    return GN_OK;
}

/* Derives the size of a scenario that does not state its size. An inherited size, and the default size to which
 * percentages refer, can only grow. */
static enum gn_err fit_size_to_groups(const struct reader *r, const struct gn_scenario_changes *changes)
{
    struct gn_scenario *s = r->s;
    bool can_shrink = r->given[LIKE_PARAM] == 0;
    uint32_t sum = 0;

    for (uint32_t i = 0; i < s->groups_len; i++) {
        sum += s->groups[i].nodes;
        can_shrink &= s->groups[i].nodes_ppm == 0 && !s->groups[i].is_rest;
    }
    if (sum <= GN_TESTBED_PLACES_MAX) {
        s->nodes = (uint32_t)gn_max(sum, can_shrink ? gn_sim_nodes_min(s) : s->nodes);
    }
    const bool is_too_small = can_shrink && sum < gn_sim_nodes_min(s) && !changes->overrides_nodes && !s->trace_file[0];
    return is_too_small ? report_small_groups(r, changes, sum) : GN_OK;
}

static enum gn_err read_groups(struct reader *r, struct gn_slice text, const struct gn_scenario_changes *changes)
{
    struct gn_scenario *s = r->s;
    enum gn_err err = GN_OK;

    for (uint32_t i = 0; err == GN_OK && i < s->groups_len; i++) {
        err = read_group(r, &s->groups[i], text, changes);
    }
    for (uint32_t i = 0, rests = 0; err == GN_OK && i < s->groups_len; i++) {
        rests += s->groups[i].is_rest;
        if (rests > 1) {
            err = gn_text_fail(r->e, GN_E_INVALID, s->groups[i].line,
                               "in [group %s]: an earlier group already has nodes = rest", s->groups[i].name);
        } else if (s->groups[i].get_every > 0 && !gn_scenario_has_values(s)) {
            err = gn_text_fail(r->e, GN_E_INVALID, s->groups[i].line,
                               "in [group %s]: users.get_every requires nodes that put values", s->groups[i].name);
        }
    }
    if (err == GN_OK && s->groups_len > 0 && line_of(r, "scenario", "nodes") == 0) {
        err = fit_size_to_groups(r, changes);
    }
    return err;
}

/* ---- The complete file ---- */

static enum gn_err finish_scenario(struct reader *r, struct gn_slice text, const struct gn_scenario_changes *changes)
{
    r->s->net.fidelity = changes->fidelity ? *changes->fidelity : r->s->net.fidelity;
    if (!changes->overrides_nodes && r->s->nodes < gn_sim_nodes_min(r->s)) {
        return gn_text_fail(r->e, GN_E_INVALID, line_of(r, "scenario", "nodes"),
                            "invalid nodes '%" PRIu32 "': expected a number from %u to %" PRIu32
                            ", or groups, or --fidelity whole",
                            r->s->nodes, GN_SIM_NODES_MIN, GN_TESTBED_PLACES_MAX);
    }
    enum gn_err err = read_groups(r, text, changes);
    if (err == GN_OK) {
        complete_rate(r);
        err = r->s->is_topic ? check_topic(r) : check_consistency(r);
    }
    if (err == GN_OK) {
        err = check_effects(r, changes);
    }
    if (err == GN_OK) {
        reset_unused(r->s);
        mark_waived_shares(r);
        correct_description(r->s);
    }
    if (err == GN_OK && gn_scenario_print(&(char){0}, 1, r->s) > PRINTED_MAX) {
        return gn_text_fail(r->e, GN_E_LIMIT, 0, "the expanded settings are longer than the maximum of %u bytes",
                            PRINTED_MAX);
    }
    return err;
}

enum gn_err gn_scenario_parse_changed(struct gn_scenario *out, struct gn_text_error *e, struct gn_slice text,
                                      struct gn_scenario_changes *changes)
{
    struct reader r = {.s = out, .e = e};
    struct gn_ini_line line;
    struct gn_slice rest = text;
    enum gn_err err = GN_OK;

    GN_CHECK(gn_params_len <= PARAMS_MAX);
    gn_params_begin(out);
    *e = (struct gn_text_error){0};
    if (text.len > GN_SCENARIO_TEXT_MAX) {
        return gn_text_fail(e, GN_E_LIMIT, 0, "the scenario is longer than the maximum of %u bytes",
                            GN_SCENARIO_TEXT_MAX);
    }
    while (err == GN_OK && gn_ini_next(&line, &rest)) {
        r.line++;
        err = read_line(&r, &line);
    }
    if (err != GN_OK) {
        return err;
    }
    r.line = BY_CHANGE;
    r.any = true;
    for (size_t i = 0; err == GN_OK && i < changes->len; i++) {
        err = read_change(&r, changes->list[i]);
    }
    err = err == GN_OK ? finish_scenario(&r, text, changes) : err;
    e->line = e->line == BY_CHANGE ? 0 : e->line;
    changes->failed = err != GN_OK && changes->len > 0 && e->line == 0;
    changes->has_nodes = line_of(&r, "scenario", "nodes") != 0;
    return err;
}

enum gn_err gn_scenario_parse(struct gn_scenario *out, struct gn_text_error *e, struct gn_slice text)
{
    return gn_scenario_parse_changed(out, e, text, &(struct gn_scenario_changes){0});
}

bool gn_scenario_find_unsupported(const struct gn_scenario *s, struct gn_text_error *e)
{
    char value[GN_SCENARIO_PATH_MAX], usual[GN_SCENARIO_PATH_MAX];
    struct gn_scenario defaults;

    gn_params_begin(&defaults);
    for (const struct gn_param *k = gn_params; k < gn_params + gn_params_len; k++) {
        gn_scenario_print_param(value, s, k);
        gn_scenario_print_param(usual, &defaults, k);
        if (gn_scenario_needs_testbed(k) && strcmp(value, usual) != 0) {
            (void)gn_text_fail(e, GN_E_INVALID, 0, "whole nodes cannot simulate [%s] %s = %s", k->section, k->name,
                               value);
            return true;
        }
    }
    return false;
}
