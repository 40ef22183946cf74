/* sim/replay/plan_parse.c - a strict parser for plan files, which rejects unknown fields and actions. */
#include "sim/replay/plan_parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/hex.h"
#include "base/plain.h"
#include "sim/replay/plan_text.h"
#include "sim/run/action.h"
#include "sim/testbed/cities.h"

#define HEX_BYTES 8U

struct in {
    struct gn_slice rest;
    struct gn_slice line; /* The unread part of the current line. */
    unsigned number;
    struct gn_text_error *error;
};

/* Advances to the next non-empty line. Returns false at the end of the text. */
static bool next_line(struct in *in)
{
    while (gn_text_line(&in->line, &in->rest)) {
        in->number++;
        if (in->line.len > 0) {
            return true;
        }
    }
    return false;
}

#define FAIL(in, ...) gn_text_fail((in)->error, GN_E_INVALID, (in)->number, __VA_ARGS__)

/* Returns how many bytes of a word to quote in an error message. */
static int shown_word_length(struct gn_slice word)
{
    return word.len < 40U ? (int)word.len : 40;
}

static enum gn_err read_number(struct in *in, uint64_t *out, struct gn_slice text, const char *name,
                               const uint64_t limits[2])
{
    if (gn_text_decimal(out, text, 0) != GN_OK || *out < limits[0] || *out > limits[1]) {
        return FAIL(in, "invalid %s '%.*s': expected a number from %" PRIu64 " to %" PRIu64, name,
                    shown_word_length(text), (const char *)text.data, limits[0], limits[1]);
    }
    return GN_OK;
}

static enum gn_err read_time(struct in *in, uint64_t *out, struct gn_slice text, const char *name,
                             const uint64_t limits[2])
{
    if (limits[1] == GN_TIME_NEVER && gn_text_is(text, "never")) {
        *out = GN_TIME_NEVER;
        return GN_OK;
    }
    if (gn_text_decimal(out, text, 6) != GN_OK || *out < limits[0] || *out > limits[1]) {
        return FAIL(in, "invalid %s '%.*s': expected seconds like 12.5, from %" PRIu64 ".%06u to %" PRIu64, name,
                    shown_word_length(text), (const char *)text.data, limits[0] / GN_SECONDS(1),
                    (unsigned)(limits[0] % GN_SECONDS(1)), limits[1] / GN_SECONDS(1));
    }
    return GN_OK;
}

static enum gn_err read_hex(struct in *in, uint64_t *out, struct gn_slice text, const char *name)
{
    uint8_t bytes[HEX_BYTES];
    size_t len;

    if (gn_hex_decode(bytes, sizeof bytes, &len, (const char *)text.data, text.len) != GN_OK || len != sizeof bytes) {
        return FAIL(in, "invalid %s '%.*s': expected 16 hexadecimal digits", name, shown_word_length(text),
                    (const char *)text.data);
    }
    *out = gn_load_u64(bytes);
    return GN_OK;
}

/* Splits a word of the form "name=value" into its name and value. */
static enum gn_err read_pair(struct in *in, struct gn_slice *name, struct gn_slice *value, struct gn_slice word)
{
    const uint8_t *equals = word.len > 0 ? memchr(word.data, '=', word.len) : NULL;

    if (!equals) {
        return FAIL(in, "'%.*s' is not of the form name=value", shown_word_length(word), (const char *)word.data);
    }
    *name = gn_slice_of(word.data, (size_t)(equals - word.data));
    *value = gn_slice_of(equals + 1, word.len - name->len - 1U);
    return GN_OK;
}

static enum gn_err read_net(struct in *in, struct gn_testbed_net *net, bool is_group)
{
    struct gn_slice word = {0}, name = {0}, value = {0};

    while (gn_text_word(&word, &in->line)) {
        const struct gn_plan_net_field *f = gn_plan_net_fields;
        uint64_t number;
        enum gn_err err = read_pair(in, &name, &value, word);
        if (err != GN_OK) {
            return err;
        }
        while (f->name && !gn_text_is(name, f->name)) {
            f++;
        }
        if (!f->name) {
            return FAIL(in, "unknown network parameter '%.*s'", shown_word_length(name), (const char *)name.data);
        }
        if (is_group && !gn_plan_net_is_per_group(f->offset)) {
            return FAIL(in, "a group cannot have the network parameter '%s'", f->name);
        }
        err = read_number(in, &number, value, f->name, (uint64_t[2]){0, f->most});
        if (err != GN_OK) {
            return err;
        }
        gn_plan_net_set(net, f, (uint32_t)number);
    }
    return GN_OK;
}

static enum gn_err read_text(struct in *in, char *out, size_t cap, struct gn_slice text, const char *name)
{
    if (text.len == 0 || text.len >= cap) {
        return FAIL(in, "%s is empty or too long: expected 1 to %zu characters", name, cap - 1U);
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ' || text.data[i] >= 0x7f) {
            return FAIL(in, "%s has a character that is not printable ASCII", name);
        }
    }
    memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    return GN_OK;
}

static enum gn_err read_escaped(struct in *in, char out[GN_PLAN_PATH_MAX], const char *name)
{
    struct gn_slice text = gn_plain_trim(in->line);
    size_t len = 0;

    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];
        if (c == '%' && text.len - i > 2U && gn_hex_digit(text.data[i + 1U]) >= 0 &&
            gn_hex_digit(text.data[i + 2U]) >= 0) {
            c = (uint8_t)(gn_hex_digit(text.data[i + 1U]) * 16 + gn_hex_digit(text.data[i + 2U]));
            i += 2U;
        }
        if (c == 0 || len == GN_PLAN_PATH_MAX - 1U) {
            return FAIL(in, "invalid %s: expected text of at most %u bytes", name, GN_PLAN_PATH_MAX - 1U);
        }
        out[len++] = (char)c;
    }
    out[len] = '\0';
    return GN_OK;
}

static enum gn_err read_switch(struct in *in, bool *out, struct gn_slice text, const char *name)
{
    *out = gn_text_is(text, "yes");
    return *out || gn_text_is(text, "no") ? GN_OK : FAIL(in, "%s must be yes or no", name);
}

/* Parses the value of a header field whose name has already been read. */
static enum gn_err read_field(struct in *in, struct gn_plan *p, const struct gn_plan_text_field *f)
{
    uint8_t *at = (uint8_t *)p + f->offset;
    uint64_t number = 0;
    struct gn_slice word = {0}, rest = {0};
    enum gn_err err = GN_OK;

    if (f->kind == GN_PLAN_TEXT_NET) {
        err = read_net(in, &p->head.net, false);
        return err != GN_OK || gn_testbed_net_is_usable(&p->head.net)
                   ? err
                   : FAIL(in, "an mtu of %u is too small: nodes need at least %u bytes, and could never join",
                          p->head.net.mtu_bytes, GN_TESTBED_MTU_LEAST);
    }
    if (f->kind == GN_PLAN_TEXT_ESCAPED) {
        return read_escaped(in, (char *)at, f->name);
    }
    if (f->kind == GN_PLAN_TEXT_REST) {
        rest = in->line;
        while (rest.len > 0 && rest.data[0] == ' ') {
            rest = gn_slice_of(rest.data + 1, rest.len - 1U);
        }
        return read_text(in, (char *)at, GN_PLAN_WHY_MAX, rest, f->name);
    }
    if (!gn_text_word(&word, &in->line)) {
        return FAIL(in, "%s has no value", f->name);
    }
    switch (f->kind) {
    case GN_PLAN_TEXT_TEXT:
        err = read_text(in, (char *)at, GN_PLAN_NAME_MAX, word, f->name);
        break;
    case GN_PLAN_TEXT_SWITCH:
        err = read_switch(in, (bool *)at, word, f->name);
        break;
    case GN_PLAN_TEXT_U32:
        err = read_number(in, &number, word, f->name, (uint64_t[2]){f->least, f->most});
        memcpy(at, &(uint32_t){(uint32_t)number}, sizeof(uint32_t));
        break;
    case GN_PLAN_TEXT_U64:
        err = read_number(in, &number, word, f->name, (uint64_t[2]){f->least, f->most});
        memcpy(at, &number, sizeof number);
        break;
    case GN_PLAN_TEXT_HEX:
        err = read_hex(in, &number, word, f->name);
        memcpy(at, &number, sizeof number);
        break;
    case GN_PLAN_TEXT_TIME:
        err = read_time(in, &number, word, f->name, (uint64_t[2]){f->least, f->most});
        memcpy(at, &number, sizeof number);
        break;
    case GN_PLAN_TEXT_ESCAPED:
    case GN_PLAN_TEXT_REST:
    case GN_PLAN_TEXT_NET:
        break;
    }
    if (err == GN_OK && gn_text_word(&word, &in->line)) {
        return FAIL(in, "%s must have exactly one value", f->name);
    }
    return err;
}

static enum gn_err read_magic(struct in *in)
{
    struct gn_slice word = {0};
    uint64_t version;

    if (!next_line(in) || !gn_text_word(&word, &in->line) || !gn_text_is(word, "ghostnet") ||
        !gn_text_word(&word, &in->line) || !gn_text_is(word, "plan") || !gn_text_word(&word, &in->line)) {
        return FAIL(in, "not a plan: expected the first line to be '" GN_PLAN_TEXT_MAGIC " %u'", GN_PLAN_TEXT_VERSION);
    }
    if (gn_text_decimal(&version, word, 0) != GN_OK || version != GN_PLAN_TEXT_VERSION) {
        return gn_text_fail(in->error, GN_E_VERSION, in->number,
                            "unsupported plan version %.*s: this program reads version %u", shown_word_length(word),
                            (const char *)word.data, GN_PLAN_TEXT_VERSION);
    }
    return GN_OK;
}

/* Advances to the next header line and reads its field name. The value remains in in->line. */
static enum gn_err read_name(struct in *in, struct gn_slice *name)
{
    if (!next_line(in) || !gn_text_word(name, &in->line)) {
        return FAIL(in, "the plan is truncated: it ends before the 'entries' line");
    }
    return GN_OK;
}

/* Parses the rest of a "group" line. */
static enum gn_err read_plan_group(struct in *in, struct gn_population *p, uint32_t nodes)
{
    struct gn_slice name = {0}, first = {0};
    const uint64_t limits[2] = {p->len > 0 ? p->first[p->len - 1U] : 0, p->len > 0 ? nodes : 0};
    uint64_t number = 0;

    if (p->len == GN_POPULATION_MAX) {
        return FAIL(in, "too many groups: expected at most %u", GN_POPULATION_MAX);
    }
    if (!gn_text_word(&name, &in->line) || !gn_plan_is_group_name(name) || !gn_text_word(&first, &in->line)) {
        return FAIL(in,
                    "invalid group: expected a name (" GN_PLAN_GROUP_NAME_RULE ") and the number of its first node");
    }
    for (uint32_t i = 0; i < p->len; i++) {
        if (gn_text_is_keyword(name, p->names[i])) {
            return FAIL(in, "the group '%s' is listed twice", p->names[i]);
        }
    }
    enum gn_err err = read_number(in, &number, first, "first node", limits);
    memcpy(p->names[p->len], name.data, name.len);
    p->first[p->len] = (uint32_t)number;
    return err == GN_OK ? read_net(in, &p->nets[p->len++], true) : err;
}

/* Parses the optional lines that follow the latest "group" line, and reads the name on the line after them. */
static enum gn_err read_group_details(struct in *in, struct gn_plan_head *head, struct gn_slice *name)
{
    const uint32_t group = head->population.len - 1U;
    uint64_t location = 0;
    enum gn_err err = read_name(in, name);

    if (err == GN_OK && gn_text_is(*name, "place")) {
        err = read_number(in, &location, gn_plain_trim(in->line), "place", (uint64_t[2]){1, GN_CITIES});
        head->population.locations[group] = (uint32_t)location;
        err = err == GN_OK ? read_name(in, name) : err;
    }
    if (err == GN_OK && gn_text_is(*name, "options")) {
        err = read_escaped(in, head->group_options[group], "options");
        err = err == GN_OK ? read_name(in, name) : err;
    }
    return err;
}

/* Parses the header, up to and including the line "entries". */
static enum gn_err read_head(struct in *in, struct gn_plan *p)
{
    struct gn_slice name = {0};
    enum gn_err err = read_name(in, &name);

    for (const struct gn_plan_text_field *f = gn_plan_text_fields; err == GN_OK && f->name; f++) {
        if (gn_text_is(name, f->name)) {
            err = read_field(in, p, f);
            err = err == GN_OK ? read_name(in, &name) : err;
        } else if (!f->optional && !p->actions) {
            err = FAIL(in, "found '%.*s' instead of '%s'", shown_word_length(name), (const char *)name.data, f->name);
        }
    }
    while (err == GN_OK && gn_text_is(name, "group")) {
        err = read_plan_group(in, &p->head.population, p->head.nodes);
        err = err == GN_OK ? read_group_details(in, &p->head, &name) : err;
    }
    if (err == GN_OK && !gn_text_is(name, "entries")) {
        err = FAIL(in, "found '%.*s' instead of 'entries'", shown_word_length(name), (const char *)name.data);
    }
    if (err == GN_OK && p->head.begin > p->head.work_end) {
        err = FAIL(in, "work-end must not be before begin");
    }
    return err;
}

static enum gn_err read_word(struct in *in, uint16_t *out, const struct gn_action *a)
{
    struct gn_slice word = {0};
    char allowed[160] = "";
    size_t len = 0;

    if (!a->words) {
        return GN_OK;
    }
    if (!gn_text_word(&word, &in->line)) {
        word = gn_slice_of("", 0);
    }
    for (uint16_t i = 0; a->words[i]; i++) {
        if (gn_text_is(word, a->words[i])) {
            *out = i;
            return GN_OK;
        }
        int n = snprintf(allowed + len, sizeof allowed - len, "%s%s", i > 0 ? ", " : "", a->words[i]);
        len += n > 0 && (size_t)n < sizeof allowed - len ? (size_t)n : 0;
    }
    return FAIL(in, "invalid argument for %s '%.*s': expected one of %s", a->name, shown_word_length(word),
                (const char *)word.data, allowed);
}

static enum gn_err read_signed(struct in *in, uint64_t *out, struct gn_slice text, const struct gn_action_arg *arg)
{
    bool negative = text.len > 0 && text.data[0] == '-';
    struct gn_slice digits = negative ? gn_slice_of(text.data + 1, text.len - 1U) : text;

    if (gn_text_decimal(out, digits, 0) != GN_OK || *out > arg->most) {
        return FAIL(in, "invalid %s '%.*s': expected a number from -%" PRIu64 " to %" PRIu64, arg->name,
                    shown_word_length(text), (const char *)text.data, arg->most, arg->most);
    }
    *out = negative ? 0 - *out : *out;
    return GN_OK;
}

static enum gn_err read_arg(struct in *in, uint64_t *out, const struct gn_action *a, const struct gn_action_arg *arg)
{
    struct gn_slice word = {0}, name = {0}, value = {0};
    uint64_t limits[2] = {arg->least, arg->most};
    enum gn_err err;

    if (arg->shape == GN_SHAPE_NONE) {
        return GN_OK;
    }
    if (arg->shape == GN_SHAPE_FLAG) {
        struct gn_slice rest = in->line;
        *out = gn_text_word(&word, &rest) && gn_text_is(word, arg->name);
        in->line = *out ? rest : in->line;
        return GN_OK;
    }
    if (!gn_text_word(&word, &in->line)) {
        return FAIL(in, "%s requires the argument %s=", a->name, arg->name);
    }
    err = read_pair(in, &name, &value, word);
    if (err == GN_OK && !gn_text_is(name, arg->name)) {
        err = FAIL(in, "%s requires the argument %s=, not '%.*s'", a->name, arg->name, shown_word_length(name),
                   (const char *)name.data);
    }
    if (err != GN_OK) {
        return err;
    }
    switch (arg->shape) {
    case GN_SHAPE_NONE:
    case GN_SHAPE_FLAG:
        break;
    case GN_SHAPE_NUMBER:
        return read_number(in, out, value, arg->name, limits);
    case GN_SHAPE_SIGNED:
        return read_signed(in, out, value, arg);
    case GN_SHAPE_HEX:
        return read_hex(in, out, value, arg->name);
    case GN_SHAPE_TIME:
        return read_time(in, out, value, arg->name, limits);
    }
    return GN_OK;
}

static enum gn_err read_option(struct in *in, uint32_t *out, const struct gn_action_option *option,
                               struct gn_slice text)
{
    uint64_t value = 0;
    enum gn_err err =
        option->choices ? GN_OK : read_number(in, &value, text, option->name, (uint64_t[2]){0, option->most});

    while (option->choices && gn_action_choice(option, value).len > 0 &&
           !gn_slice_eq(gn_action_choice(option, value), text)) {
        value++;
    }
    if (option->choices && gn_action_choice(option, value).len == 0) {
        err = FAIL(in, "invalid %s '%.*s': expected %s", option->name, shown_word_length(text), (const char *)text.data,
                   option->choices);
    }
    *out = (uint32_t)value;
    return err;
}

static enum gn_err read_options(struct in *in, struct gn_plan_entry *e, const struct gn_action *a)
{
    struct gn_slice word = {0}, name = {0}, value = {0};
    uint32_t values[GN_ACTION_OPTIONS_MAX] = {0};

    while (gn_text_word(&word, &in->line)) {
        size_t i = 0;
        enum gn_err err = read_pair(in, &name, &value, word);
        while (err == GN_OK && a->options[i].name && !gn_text_is(name, a->options[i].name)) {
            i++;
        }
        if (err == GN_OK) {
            err = a->options[i].name ? read_option(in, &values[i], &a->options[i], value)
                                     : FAIL(in, "%s: unexpected argument '%.*s'", a->name, shown_word_length(word),
                                            (const char *)word.data);
        }
        if (err != GN_OK) {
            return err;
        }
    }
    gn_action_pack(e, a, values);
    return GN_OK;
}

/* Parses the node index and the action name of a plan entry. */
static enum gn_err read_place(struct in *in, struct gn_plan_entry *e, const struct gn_plan *p)
{
    struct gn_slice place = {0}, name = {0};
    uint64_t number = 0;
    enum gn_err err = GN_OK;

    if (!gn_text_word(&place, &in->line) || !gn_text_word(&name, &in->line)) {
        return FAIL(in, "invalid entry: expected a time, a node number (or *), an action and its arguments");
    }
    if (!gn_action_find(&e->act, p, name)) {
        return FAIL(in, "unknown action '%.*s'", shown_word_length(name), (const char *)name.data);
    }
    const struct gn_action *a = gn_action_of(p, e->act);
    if (a->worldwide != gn_text_is(place, "*")) {
        return FAIL(in,
                    a->worldwide ? "%s affects the whole network: expected * instead of a node number"
                                 : "%s affects one node: expected a node number instead of *",
                    a->name);
    }
    if (!a->worldwide) {
        err = read_number(in, &number, place, "node number", (uint64_t[2]){0, p->head.nodes - 1U});
    }
    e->place = (uint32_t)number;
    return err;
}

static enum gn_err read_entry(struct in *in, struct gn_plan *p, struct gn_slice time)
{
    struct gn_plan_entry e = {0};
    uint64_t earliest = p->len > 0 ? p->entries[p->len - 1U].at : 0;
    enum gn_err err = read_time(in, &e.at, time, "time", (uint64_t[2]){0, p->head.end});

    if (err == GN_OK && e.at < earliest) {
        err = FAIL(in, "entries must not go back in time");
    }
    if (err == GN_OK) {
        err = read_place(in, &e, p);
    }
    const struct gn_action *a = gn_action_of(p, e.act);
    if (err == GN_OK) {
        err = read_word(in, &e.word, a);
    }
    for (size_t i = 0; err == GN_OK && i < GN_ARRAY_LEN(a->args); i++) {
        err = read_arg(in, &e.args[i], a, &a->args[i]);
    }
    if (err == GN_OK && a->options) {
        err = read_options(in, &e, a);
    }
    if (err == GN_OK && gn_text_word(&time, &in->line)) {
        err = FAIL(in, "%s: unexpected argument '%.*s'", a->name, shown_word_length(time), (const char *)time.data);
    }
    return err == GN_OK ? gn_plan_add(p, &e) : err;
}

static enum gn_err read_entries(struct in *in, struct gn_plan *p)
{
    struct gn_slice word = {0};
    uint64_t count;

    while (next_line(in) && gn_text_word(&word, &in->line)) {
        if (!gn_text_is(word, "end")) {
            enum gn_err err = read_entry(in, p, word);
            if (err != GN_OK) {
                return err;
            }
            continue;
        }
        if (!gn_text_word(&word, &in->line) || gn_text_decimal(&count, word, 0) != GN_OK || count != p->len) {
            return FAIL(in, "the count on the 'end' line is wrong: the plan has %zu entries", p->len);
        }
        return next_line(in) ? FAIL(in, "unexpected text after the 'end' line") : GN_OK;
    }
    return FAIL(in, "the line 'end %zu' is missing: the plan is truncated", p->len);
}

enum gn_err gn_plan_parse(struct gn_plan *out, struct gn_text_error *e, struct gn_slice text)
{
    struct in in = {.rest = text, .error = e};
    enum gn_err err = read_magic(&in);

    *e = err == GN_OK ? (struct gn_text_error){0} : *e;
    if (err == GN_OK) {
        err = read_head(&in, out);
    }
    if (err == GN_OK) {
        err = read_entries(&in, out);
    }
    if (err == GN_E_NO_MEMORY) {
        (void)gn_text_fail(e, err, in.number, "out of memory: the plan is too large");
    }
    if (err != GN_OK) {
        gn_plan_fini(out);
    }
    return err;
}
