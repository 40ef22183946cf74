/* sim/scenario/print.c - prints the settings of a scenario that differ from the defaults. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/ini.h"
#include "base/units.h"
#include "sim/scenario/group.h"
#include "sim/scenario/params.h"
#include "sim/scenario/parse.h"
#include "sim/testbed/cities.h"
#include "sim/testbed/latency.h"

struct printer {
    char *out;
    size_t cap;
    size_t len;
    const char *section; /* The section whose header was printed last. */
};

__attribute__((format(printf, 2, 3))) static void put(struct printer *p, const char *format, ...)
{
    char line[GN_SCENARIO_PATH_MAX + 64U];
    va_list args;

    va_start(args, format);
    int n = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    size_t len = n > 0 ? (size_t)n : 0, room = p->len + 1U < p->cap ? p->cap - p->len - 1U : 0;
    if (room > 0) {
        memcpy(p->out + p->len, line, len < room ? len : room);
        p->out[p->len + (len < room ? len : room)] = '\0';
    }
    p->len += len;
}

static uint32_t u32_of(const void *at)
{
    uint32_t x;

    memcpy(&x, at, sizeof x);
    return x;
}

static void put_time(struct printer *p, gn_time_us t)
{
    char text[GN_UNITS_TEXT_MAX];

    gn_units_print_duration(text, t);
    put(p, "%s", t == GN_TIME_NEVER ? "never" : t == 0 ? "0s" : text);
}

static void put_share(struct printer *p, uint32_t ppm)
{
    uint32_t rest = ppm % 10000U;
    int places = 4;

    while (rest > 0 && rest % 10U == 0) {
        rest /= 10U;
        places--;
    }
    if (rest > 0) {
        put(p, "%" PRIu32 ".%0*" PRIu32 "%%", ppm / 10000U, places, rest);
    } else {
        put(p, "%" PRIu32 "%%", ppm / 10000U);
    }
}

static void put_rate(struct printer *p, uint32_t kbit)
{
    if (kbit == 0) {
        put(p, "0");
    } else if (kbit % 1000U == 0) {
        put(p, "%" PRIu32 "Mbit", kbit / 1000U);
    } else {
        put(p, "%" PRIu32 "kbit", kbit);
    }
}

static void put_when(struct printer *p, const struct gn_scenario_time *t)
{
    if (t->percent > 0) {
        put(p, "%" PRIu32 "%%", t->percent);
    } else {
        put_time(p, t->at);
    }
}

static void put_amount(struct printer *p, const struct gn_scenario_amount *a)
{
    put(p, "%" PRIu32 "%s", a->nodes + a->percent, a->nodes > 0 ? "" : "%");
}

static void put_span(struct printer *p, const struct gn_distribution *s)
{
    char text[GN_DISTRIBUTION_TEXT_MAX];

    gn_distribution_print(text, s);
    put(p, "%s", text);
}

/* Prints the city or site with this number, or nothing for 0. */
static void put_location(struct printer *p, const struct gn_testbed_net *net, uint32_t number)
{
    if (number > 0 && net->latency == GN_LATENCY_MATRIX) {
        put(p, "site%" PRIu32, number);
    } else if (number > 0) {
        put(p, "%s", gn_cities_names[number - 1U]);
    }
}

static void put_region(struct printer *p, const struct gn_testbed_net *net, uint32_t index)
{
    put_location(p, net, gn_regions_city(net->regions[index]) + 1U);
}

/* Prints the region with this number, or nothing for 0. */
static void put_chosen_region(struct printer *p, const struct gn_testbed_net *net, uint32_t number)
{
    if (number > 0) {
        put_region(p, net, number - 1U);
    }
}

static void put_regions(struct printer *p, const struct gn_testbed_net *net)
{
    for (unsigned i = 0; i < GN_REGIONS_MAX && gn_regions_is_set(net->regions[i]); i++) {
        put(p, "%s", i > 0 ? ", " : "");
        put_region(p, net, i);
        put(p, " %" PRIu32 "%%", gn_regions_percent(net->regions[i]));
    }
}

static void put_auto(struct printer *p, gn_time_us t)
{
    if (t == GN_SCENARIO_AUTO) {
        put(p, "auto");
    } else {
        put_time(p, t);
    }
}

static void put_count(struct printer *p, uint32_t count, const struct gn_param *k)
{
    if (count == 0 && k->words) {
        put(p, "%s", k->words[0]);
    } else {
        put(p, "%" PRIu32, count);
    }
}

static void put_value(struct printer *p, const struct gn_scenario *s, const struct gn_param *k)
{
    const void *at = gn_params_at(s, k);

    switch (k->shape) {
    case GN_PARAM_NAME:
    case GN_PARAM_TEXT:
        put(p, "%s", (const char *)at);
        break;
    case GN_PARAM_COUNT:
    case GN_PARAM_BYTES:
        put_count(p, u32_of(at), k);
        break;
    case GN_PARAM_WHOLE:
        put(p, "%" PRIu32 "%%", u32_of(at));
        break;
    case GN_PARAM_AMOUNT:
        put_amount(p, at);
        break;
    case GN_PARAM_PER_S:
        put(p, "%" PRIu32 "/s", u32_of(at));
        break;
    case GN_PARAM_SHARE:
    case GN_PARAM_SHARE_PER_MIN:
        put_share(p, u32_of(at) == GN_SCENARIO_WAIVED ? 0 : u32_of(at));
        put(p, "%s", k->shape == GN_PARAM_SHARE ? "" : "/min");
        break;
    case GN_PARAM_RATE:
        put_rate(p, u32_of(at));
        break;
    case GN_PARAM_TIME:
    case GN_PARAM_RECOVER:
        put_time(p, *(const gn_time_us *)at);
        break;
    case GN_PARAM_AUTO:
        put_auto(p, *(const gn_time_us *)at);
        break;
    case GN_PARAM_SECONDS:
    case GN_PARAM_TIME32:
        put_time(p, u32_of(at) * (k->shape == GN_PARAM_SECONDS ? GN_SECONDS(1) : (gn_time_us)1));
        break;
    case GN_PARAM_REGIONS:
        put_regions(p, &s->net);
        break;
    case GN_PARAM_REGION:
        put_chosen_region(p, &s->net, u32_of(at));
        break;
    case GN_PARAM_PLACE:
        put_location(p, &s->net, u32_of(at));
        break;
    case GN_PARAM_SPAN:
        put_span(p, at);
        break;
    case GN_PARAM_WHEN:
        put_when(p, at);
        break;
    case GN_PARAM_YES:
    case GN_PARAM_CALM:
        put(p, "%s", (k->shape == GN_PARAM_YES ? u32_of(at) != 0 : *(const bool *)at) ? "yes" : "no");
        break;
    case GN_PARAM_CHOICE:
        put(p, "%s", k->words[u32_of(at)]);
        break;
    case GN_PARAM_LATENCY:
        put(p, "%s", u32_of(at) == GN_LATENCY_MATRIX ? s->latency_file : k->words[u32_of(at)]);
        break;
    case GN_PARAM_TURNOVER:
    case GN_PARAM_PRESET:
    case GN_PARAM_LIKE:
        break; /* These settings are shorthands. The individual settings that they expand to are printed instead. */
    }
}

void gn_scenario_print_param(char out[GN_SCENARIO_PATH_MAX], const struct gn_scenario *s, const struct gn_param *k)
{
    out[0] = '\0';
    put_value(&(struct printer){.out = out, .cap = GN_SCENARIO_PATH_MAX}, s, k);
}

/* Returns true for a share of 0% that differs from the default only by being stated. */
static bool is_waived(const struct gn_scenario *s, const struct gn_param *k)
{
    return k->shape == GN_PARAM_SHARE && u32_of(gn_params_at(s, k)) == GN_SCENARIO_WAIVED;
}

static void put_setting(struct printer *p, const char *name, const char *value)
{
    const char *mark = gn_ini_mark_for(value);

    put(p, "%s = %s%s%s\n", name, mark, value, mark);
}

/* Prints a group's size, and the settings that the group does not inherit. */
static void put_group(struct printer *p, const struct gn_scenario *s, const struct gn_scenario_group *g)
{
    char one[GN_SCENARIO_PATH_MAX], other[GN_SCENARIO_PATH_MAX], name[GN_PARAMS_NAME_MAX];
    struct gn_scenario members, inherited = *s;

    inherited.pass = (struct gn_scenario_pass){0};
    gn_group_as_scenario(&members, s, g);
    put(p, "\n[group %s]\nnodes = ", g->name);
    if (g->is_rest) {
        put(p, "rest");
    } else if (g->nodes_ppm > 0) {
        put_share(p, g->nodes_ppm);
    } else {
        put(p, "%" PRIu32, g->nodes);
    }
    put(p, "\n");
    for (const struct gn_param *k = gn_params; k < gn_params + gn_params_len; k++) {
        gn_scenario_print_param(one, &members, k);
        gn_scenario_print_param(other, &inherited, k);
        if (gn_scenario_is_per_group(k) && (strcmp(one, other) != 0 || is_waived(&members, k))) {
            put_setting(p, gn_params_name_in_group(name, k), one);
        }
    }
}

size_t gn_scenario_print(char *out, size_t cap, const struct gn_scenario *s)
{
    struct printer p = {.out = out, .cap = cap};
    struct gn_scenario empty;

    out[0] = '\0';
    gn_params_begin(&empty);
    for (size_t i = 0; i < gn_params_len; i++) {
        const struct gn_param *k = &gn_params[i];
        char one[GN_SCENARIO_PATH_MAX], other[GN_SCENARIO_PATH_MAX];
        gn_scenario_print_param(one, s, k);
        gn_scenario_print_param(other, &empty, k);
        bool is_always_shown = strcmp(k->section, "scenario") == 0 || strcmp(k->section, "topic") == 0;
        if (k->shape == GN_PARAM_PRESET || k->shape == GN_PARAM_LIKE ||
            (strcmp(one, other) == 0 && !is_waived(s, k) && (!is_always_shown || gn_scenario_why_unused(s, k)))) {
            continue;
        }
        if (!p.section || strcmp(p.section, k->section) != 0) {
            put(&p, "%s[%s]\n", p.section ? "\n" : "", k->section);
            p.section = k->section;
        }
        put_setting(&p, k->name, one);
    }
    for (uint32_t i = 0; i < s->groups_len; i++) {
        put_group(&p, s, &s->groups[i]);
    }
    return p.len;
}
