/* sim/replay/plan_text.c - the table of plan header fields, and the functions that print a plan. */
#include "sim/replay/plan_text.h"
#include "overlay/msg/record.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "sim/run/action.h"

#define AT(member) offsetof(struct gn_plan, member)

const struct gn_plan_text_field gn_plan_text_fields[] = {
    {"build", GN_PLAN_TEXT_TEXT, false, AT(build), 0, 0},
    {"scenario", GN_PLAN_TEXT_TEXT, false, AT(head.scenario), 0, 0},
    {"seed", GN_PLAN_TEXT_U64, false, AT(head.seed), 0, UINT64_MAX},
    {"nodes", GN_PLAN_TEXT_U32, false, AT(head.nodes), 1, GN_TESTBED_PLACES_MAX},
    {"begin", GN_PLAN_TEXT_TIME, false, AT(head.begin), 0, GN_PLAN_END_MAX},
    {"work-end", GN_PLAN_TEXT_TIME, false, AT(head.work_end), 0, GN_PLAN_END_MAX},
    {"end", GN_PLAN_TEXT_TIME, false, AT(head.end), 0, GN_PLAN_END_MAX},
    {"recover", GN_PLAN_TEXT_TIME, false, AT(head.recover), 0, GN_TIME_NEVER},
    {"calm", GN_PLAN_TEXT_SWITCH, false, AT(head.calm), 0, 1},
    {"keep-tables", GN_PLAN_TEXT_SWITCH, false, AT(head.keep_tables), 0, 1},
    {"warm", GN_PLAN_TEXT_SWITCH, true, AT(head.warm), 0, 1},
    {"providers", GN_PLAN_TEXT_SWITCH, true, AT(head.providers), 0, 1},
    {"publish-once", GN_PLAN_TEXT_SWITCH, true, AT(head.once), 0, 1},
    {"warm-up", GN_PLAN_TEXT_TIME, true, AT(head.warm_up), 0, GN_PLAN_END_MAX},
    {"ttl", GN_PLAN_TEXT_TIME, true, AT(head.ttl), 0, GN_SECONDS(GN_RECORD_TTL_MAX)},
    {"concurrency", GN_PLAN_TEXT_U32, true, AT(head.concurrency), 0, GN_PLAN_CONCURRENCY_MAX},
    {"program", GN_PLAN_TEXT_ESCAPED, true, AT(head.workload.program), 0, 0},
    {"arguments", GN_PLAN_TEXT_ESCAPED, true, AT(head.workload.arguments), 0, 0},
    {"options", GN_PLAN_TEXT_ESCAPED, true, AT(head.workload.options), 0, 0},
    {"measure", GN_PLAN_TEXT_TEXT, true, AT(head.workload.measure), 0, 0},
    {"settle", GN_PLAN_TEXT_TIME, true, AT(head.workload.settle), 0, GN_PLAN_END_MAX},
    {"on", GN_PLAN_TEXT_U32, true, AT(head.workload.percent), 0, 100},
    {"net", GN_PLAN_TEXT_NET, false, AT(head.net), 0, 0},
    {"hash", GN_PLAN_TEXT_HEX, true, AT(result.hash), 0, 0},
    {"violated", GN_PLAN_TEXT_U64, true, AT(result.violated), 1, UINT64_MAX},
    {"failed-at", GN_PLAN_TEXT_TIME, true, AT(result.failed_at), 0, GN_PLAN_END_MAX},
    {"invariant", GN_PLAN_TEXT_TEXT, true, AT(result.invariant), 0, 0},
    {"why", GN_PLAN_TEXT_REST, true, AT(result.why), 0, 0},
    {0},
};

static uint64_t load_u64(const void *from)
{
    uint64_t x;

    memcpy(&x, from, sizeof x);
    return x;
}

static uint32_t load_u32(const void *from)
{
    uint32_t x;

    memcpy(&x, from, sizeof x);
    return x;
}

/* ---- Writing ---- */

struct out {
    char *text;
    size_t cap;
    size_t len;
};

__attribute__((format(printf, 2, 3))) static void put(struct out *o, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int n = vsnprintf(o->text + o->len, o->cap - o->len, format, args);
    va_end(args);
    /* All fields have bounded lengths, so the buffer cannot overflow. */
    GN_CHECK(n >= 0 && (size_t)n < o->cap - o->len);
    o->len += (size_t)n;
}

static void put_time(struct out *o, gn_time_us t)
{
    if (t == GN_TIME_NEVER) {
        put(o, "never");
    } else {
        put(o, "%" PRIu64 ".%06u", t / GN_SECONDS(1), (unsigned)(t % GN_SECONDS(1)));
    }
}

/* Prints free-form text. Comment markers, non-ASCII bytes and characters below `least` become '_', so that the plan
 * can be parsed again. */
static void put_plain(struct out *o, const char *text, uint8_t least)
{
    size_t from = o->len;

    put(o, "%s", *text ? text : "-");
    for (size_t i = from; i < o->len; i++) {
        uint8_t c = (uint8_t)o->text[i];
        o->text[i] = c < least || c == '#' || c == ';' || c >= 0x7f ? '_' : (char)c;
    }
}

static void put_escaped(struct out *o, const uint8_t *text)
{
    for (const uint8_t *c = text; *c; c++) {
        bool is_plain = *c == ' ' ? c > text && c[1] : *c > ' ' && *c < 0x7f && !strchr("%#;", *c);
        put(o, is_plain ? "%c" : "%%%02x", *c);
    }
}

/* Prints the network parameters that are not zero. The parser sets omitted parameters to zero. */
static void put_net(struct out *o, const struct gn_testbed_net *net)
{
    const char *before = "";

    for (const struct gn_plan_net_field *f = gn_plan_net_fields; f->name; f++) {
        uint32_t value = gn_plan_net_get(net, f);
        if (value != 0) {
            put(o, "%s%s=%" PRIu32, before, f->name, value);
            before = " ";
        }
    }
}

static void put_field(struct out *o, const struct gn_plan *p, const struct gn_plan_text_field *f)
{
    const uint8_t *at = (const uint8_t *)p + f->offset;

    put(o, "%s ", f->name);
    switch (f->kind) {
    case GN_PLAN_TEXT_TEXT:
        put_plain(o, (const char *)at, '!');
        break;
    case GN_PLAN_TEXT_REST:
        put_plain(o, (const char *)at, ' ');
        break;
    case GN_PLAN_TEXT_ESCAPED:
        put_escaped(o, at);
        break;
    case GN_PLAN_TEXT_U64:
        put(o, "%" PRIu64, load_u64(at));
        break;
    case GN_PLAN_TEXT_U32:
        put(o, "%" PRIu32, load_u32(at));
        break;
    case GN_PLAN_TEXT_HEX:
        put(o, "%016" PRIx64, load_u64(at));
        break;
    case GN_PLAN_TEXT_TIME:
        put_time(o, load_u64(at));
        break;
    case GN_PLAN_TEXT_SWITCH:
        put(o, "%s", *(const bool *)at ? "yes" : "no");
        break;
    case GN_PLAN_TEXT_NET:
        put_net(o, &p->head.net);
        break;
    }
    put(o, "\n");
}

static bool is_field_set(const struct gn_plan *p, const struct gn_plan_text_field *f)
{
    const uint8_t *at = (const uint8_t *)p + f->offset;

    if (!f->optional && !p->actions) {
        return true;
    }
    return f->kind == GN_PLAN_TEXT_TEXT || f->kind == GN_PLAN_TEXT_REST || f->kind == GN_PLAN_TEXT_ESCAPED ||
                   f->kind == GN_PLAN_TEXT_SWITCH
               ? *at != '\0'
               : (f->kind == GN_PLAN_TEXT_U32 ? load_u32(at) : load_u64(at)) != 0;
}

/* Prints one line for each group, with its name, its first node and its own network parameters. The group's place and
 * its options follow on their own lines. */
static void put_groups(struct out *o, const struct gn_plan_head *head)
{
    const struct gn_population *p = &head->population;

    for (uint32_t i = 0; i < p->len; i++) {
        put(o, "group %s %" PRIu32, p->names[i], p->first[i]);
        for (const struct gn_plan_net_field *f = gn_plan_net_fields; f->name; f++) {
            if (gn_plan_net_is_per_group(f->offset) && gn_plan_net_get(&p->nets[i], f) != 0) {
                put(o, " %s=%" PRIu32, f->name, gn_plan_net_get(&p->nets[i], f));
            }
        }
        if (p->locations[i] > 0) {
            put(o, "\nplace %" PRIu32, p->locations[i]);
        }
        if (head->group_options[i][0]) {
            put(o, "\noptions ");
            put_escaped(o, (const uint8_t *)head->group_options[i]);
        }
        put(o, "\n");
    }
}

size_t gn_plan_text_head(char out[GN_PLAN_TEXT_HEAD_MAX], const struct gn_plan *p)
{
    struct out o = {.text = out, .cap = GN_PLAN_TEXT_HEAD_MAX};

    put(&o, GN_PLAN_TEXT_MAGIC " %u\n", GN_PLAN_TEXT_VERSION);
    for (const struct gn_plan_text_field *f = gn_plan_text_fields; f->name; f++) {
        if (is_field_set(p, f)) {
            put_field(&o, p, f);
        }
    }
    put_groups(&o, &p->head);
    put(&o, "entries\n");
    return o.len;
}

static void put_arg(struct out *o, const struct gn_action_arg *arg, uint64_t value)
{
    if (arg->shape != GN_SHAPE_NONE && arg->shape != GN_SHAPE_FLAG) {
        put(o, " %s=", arg->name);
    }
    switch (arg->shape) {
    case GN_SHAPE_NONE:
        break;
    case GN_SHAPE_NUMBER:
        put(o, "%" PRIu64, value);
        break;
    case GN_SHAPE_SIGNED:
        put(o, "%s%" PRIu64, value >> 63U ? "-" : "", value >> 63U ? 0 - value : value);
        break;
    case GN_SHAPE_FLAG:
        put(o, "%s%s", value ? " " : "", value ? arg->name : "");
        break;
    case GN_SHAPE_HEX:
        put(o, "%016" PRIx64, value);
        break;
    case GN_SHAPE_TIME:
        put_time(o, value);
        break;
    }
}

static void put_options(struct out *o, const struct gn_action *a, const struct gn_plan_entry *e)
{
    uint32_t values[GN_ACTION_OPTIONS_MAX] = {0};

    gn_action_unpack(values, a, e);
    for (size_t i = 0; i < GN_ACTION_OPTIONS_MAX && a->options[i].name; i++) {
        const struct gn_slice word = gn_action_choice(&a->options[i], values[i]);
        if (word.len > 0) {
            put(o, " %s=%.*s", a->options[i].name, (int)word.len, (const char *)word.data);
        } else {
            put(o, " %s=%" PRIu32, a->options[i].name, values[i]);
        }
    }
}

size_t gn_plan_text_entry(char out[GN_PLAN_TEXT_LINE_MAX], const struct gn_plan_entry *e)
{
    return gn_plan_text_action(out, &gn_actions[e->act], e);
}

size_t gn_plan_text_action(char out[GN_PLAN_TEXT_LINE_MAX], const struct gn_action *a, const struct gn_plan_entry *e)
{
    struct out o = {.text = out, .cap = GN_PLAN_TEXT_LINE_MAX};

    put_time(&o, e->at);
    if (a->worldwide) {
        put(&o, " *");
    } else {
        put(&o, " %" PRIu32, e->place);
    }
    put(&o, " %s", a->name);
    if (a->words) {
        put(&o, " %s", a->words[e->word]);
    }
    put_arg(&o, &a->args[0], e->args[0]);
    put_arg(&o, &a->args[1], e->args[1]);
    if (a->options) {
        put_options(&o, a, e);
    }
    put(&o, "\n");
    return o.len;
}

size_t gn_plan_text_end(char out[GN_PLAN_TEXT_LINE_MAX], size_t entries)
{
    struct out o = {.text = out, .cap = GN_PLAN_TEXT_LINE_MAX};

    put(&o, "end %zu\n", entries);
    return o.len;
}
