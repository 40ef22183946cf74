/* sim/replay/digest.c - records, compares, prints and parses run digests. */
#include "sim/replay/digest.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/hex.h"

#define MAGIC "ghostnet ladder 1"
#define HEX_BYTES 8U

/* ---- Recording ---- */

static bool add_second(struct gn_digest *l, uint64_t sum, uint64_t events)
{
    if (GN_ARRAY_RESERVE(l->alloc, &l->seconds, &l->seconds_cap, l->seconds_len + 1U, 256U, SIZE_MAX)) {
        l->no_memory = true;
        return false;
    }
    l->seconds[l->seconds_len++] = (struct gn_digest_second){.sum = sum, .events = events};
    return true;
}

static bool add_event(struct gn_digest *l, const struct gn_testbed_event *e)
{
    if (l->events_len == GN_DIGEST_EVENTS_MAX) {
        return true;
    }
    if (GN_ARRAY_RESERVE(l->alloc, &l->events, &l->events_cap, l->events_len + 1U, 256U, SIZE_MAX)) {
        l->no_memory = true;
        return false;
    }
    l->events[l->events_len++] = *e;
    return true;
}

static void on_second(void *ctx, uint64_t sum, uint64_t events)
{
    (void)add_second(ctx, sum, events);
}

static void on_event(void *ctx, const struct gn_testbed_event *e)
{
    struct gn_digest *l = ctx;

    if (e->at / GN_SECONDS(1) == l->second) {
        (void)add_event(l, e);
    }
}

void gn_digest_init(struct gn_digest *l, const struct gn_alloc *alloc, uint64_t second)
{
    *l = (struct gn_digest){.alloc = alloc, .second = second};
    l->watch = (struct gn_testbed_watch){.ctx = l, .second = on_second, .event = on_event};
}

void gn_digest_fini(struct gn_digest *l)
{
    const struct gn_alloc *alloc = l->alloc;

    gn_alloc_free(alloc, l->seconds);
    gn_alloc_free(alloc, l->events);
    gn_digest_init(l, alloc, GN_DIGEST_NO_SECOND);
}

/* ---- Comparing ---- */

static bool is_same_event(const struct gn_testbed_event *a, const struct gn_testbed_event *b)
{
    return a->at == b->at && a->place == b->place && a->from == b->from && a->number == b->number &&
           a->kind == b->kind && a->hash == b->hash;
}

static void compare_events(struct gn_digest_difference *out, const struct gn_digest *a, const struct gn_digest *b)
{
    size_t i = 0;

    if (a->second != out->second || b->second != out->second) {
        return;
    }
    while (i < a->events_len && i < b->events_len && is_same_event(&a->events[i], &b->events[i])) {
        i++;
    }
    out->ended_a = i == a->events_len;
    out->ended_b = i == b->events_len;
    out->has_events = !out->ended_a || !out->ended_b;
    out->a = out->ended_a ? (struct gn_testbed_event){0} : a->events[i];
    out->b = out->ended_b ? (struct gn_testbed_event){0} : b->events[i];
}

void gn_digest_compare(struct gn_digest_difference *out, const struct gn_digest *a, const struct gn_digest *b)
{
    size_t i = 0;

    *out = (struct gn_digest_difference){0};
    while (i < a->seconds_len && i < b->seconds_len && a->seconds[i].sum == b->seconds[i].sum) {
        i++;
    }
    out->second = i;
    out->same = i == a->seconds_len && i == b->seconds_len;
    out->shorter = !out->same && (i == a->seconds_len || i == b->seconds_len);
    if (!out->same) {
        compare_events(out, a, b);
    }
}

/* ---- Writing ---- */

static size_t printed_length(int n)
{
    return n > 0 ? (size_t)n : 0; /* Every line fits into GN_DIGEST_LINE_MAX, so nothing is truncated. */
}

size_t gn_digest_print_head(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l)
{
    return printed_length(snprintf(out, GN_DIGEST_LINE_MAX, MAGIC "\nbuild %s\nrun %s\n", l->build, l->run));
}

size_t gn_digest_print_second(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l, size_t second)
{
    return printed_length(snprintf(out, GN_DIGEST_LINE_MAX, "%zu %016" PRIx64 " %" PRIu64 "\n", second,
                                   l->seconds[second].sum, l->seconds[second].events));
}

size_t gn_digest_print_event(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l, size_t event)
{
    const struct gn_testbed_event *e = &l->events[event];

    return printed_length(snprintf(out, GN_DIGEST_LINE_MAX,
                                   "event %" PRIu64 ".%06u %" PRIu32 " %" PRIu32 " %" PRIu32 " %s %016" PRIx64 "\n",
                                   e->at / GN_SECONDS(1), (unsigned)(e->at % GN_SECONDS(1)), e->place, e->from,
                                   e->number, gn_testbed_event_name(e->kind), e->hash));
}

size_t gn_digest_print_end(char out[GN_DIGEST_LINE_MAX], const struct gn_digest *l)
{
    return printed_length(snprintf(out, GN_DIGEST_LINE_MAX, "end %zu\n", l->seconds_len));
}

/* ---- Reading ---- */

struct in {
    struct gn_slice line, rest;
    unsigned number;
    struct gn_text_error *error;
};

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

static bool parse_number(struct in *in, uint64_t *out, unsigned places, uint64_t most)
{
    struct gn_slice word;

    return gn_text_word(&word, &in->line) && gn_text_decimal(out, word, places) == GN_OK && *out <= most;
}

static bool parse_hash(struct in *in, uint64_t *out)
{
    struct gn_slice word;
    uint8_t bytes[HEX_BYTES];
    size_t len;

    if (!gn_text_word(&word, &in->line) ||
        gn_hex_decode(bytes, sizeof bytes, &len, (const char *)word.data, word.len) != GN_OK || len != sizeof bytes) {
        return false;
    }
    *out = gn_load_u64(bytes);
    return true;
}

static bool parse_kind(struct in *in, unsigned *out)
{
    struct gn_slice word;

    if (!gn_text_word(&word, &in->line)) {
        return false;
    }
    for (*out = 0; *out <= GN_TESTBED_ENTRY; ++*out) {
        if (gn_text_is(word, gn_testbed_event_name(*out))) {
            return word.data[0] != '?';
        }
    }
    return false;
}

static bool is_line_over(struct in *in)
{
    struct gn_slice word;

    return !gn_text_word(&word, &in->line);
}

static enum gn_err read_event(struct in *in, struct gn_digest *l)
{
    struct gn_testbed_event e = {0};
    uint64_t place = 0, from = 0, number = 0;

    if (!parse_number(in, &e.at, 6, GN_HOURS(24 * 365)) || !parse_number(in, &place, 0, UINT32_MAX) ||
        !parse_number(in, &from, 0, UINT32_MAX) || !parse_number(in, &number, 0, UINT32_MAX) ||
        !parse_kind(in, &e.kind) || !parse_hash(in, &e.hash) || !is_line_over(in)) {
        return FAIL(in, "invalid event: expected a time, a node, a source node, a sequence number, a kind and a hash");
    }
    e.place = (uint32_t)place;
    e.from = (uint32_t)from;
    e.number = (uint32_t)number;
    uint64_t second = e.at / GN_SECONDS(1);
    if (l->events_len > 0 && (second != l->second || e.at < l->events[l->events_len - 1U].at)) {
        return FAIL(in, "all events must be from the same second, and sorted by time");
    }
    l->second = second;
    return add_event(l, &e) ? GN_OK : GN_E_NO_MEMORY;
}

static enum gn_err read_second(struct in *in, struct gn_digest *l, struct gn_slice word)
{
    uint64_t second, sum, events;

    if (gn_text_decimal(&second, word, 0) != GN_OK || second != l->seconds_len || !parse_hash(in, &sum) ||
        !parse_number(in, &events, 0, UINT64_MAX) || !is_line_over(in)) {
        return FAIL(in, "expected second %zu, followed by a hash of 16 hexadecimal digits and an event count",
                    l->seconds_len);
    }
    return add_second(l, sum, events) ? GN_OK : GN_E_NO_MEMORY;
}

/* Reads the header line that starts with `name` and copies the rest of it to `out`, replacing unprintable
 * characters. */
static enum gn_err read_words(struct in *in, char *out, size_t cap, const char *name)
{
    struct gn_slice word;

    if (!next_line(in) || !gn_text_word(&word, &in->line) || !gn_text_is(word, name)) {
        return FAIL(in, "the line '%s ...' is missing", name);
    }
    while (in->line.len > 0 && in->line.data[0] == ' ') {
        in->line = gn_slice_of(in->line.data + 1, in->line.len - 1U);
    }
    size_t len = in->line.len < cap - 1U ? in->line.len : cap - 1U;
    for (size_t i = 0; i < len; i++) {
        uint8_t c = in->line.data[i];
        out[i] = c >= ' ' && c < 0x7f ? (char)c : '_';
    }
    out[len] = '\0';
    return GN_OK;
}

static enum gn_err read_seconds(struct in *in, struct gn_digest *l)
{
    struct gn_slice word;
    enum gn_err err = GN_OK;
    uint64_t count;

    while (err == GN_OK && next_line(in) && gn_text_word(&word, &in->line)) {
        if (gn_text_is(word, "event")) {
            err = read_event(in, l);
        } else if (!gn_text_is(word, "end")) {
            err = read_second(in, l, word);
        } else if (!parse_number(in, &count, 0, UINT64_MAX) || count != l->seconds_len) {
            return FAIL(in, "the count on the 'end' line is wrong: the file has %zu seconds", l->seconds_len);
        } else {
            return next_line(in) ? FAIL(in, "unexpected text after the 'end' line") : GN_OK;
        }
    }
    return err == GN_OK ? FAIL(in, "the line 'end %zu' is missing: the file is truncated", l->seconds_len) : err;
}

enum gn_err gn_digest_parse(struct gn_digest *out, struct gn_text_error *e, struct gn_slice text)
{
    struct in in = {.rest = text, .error = e};
    enum gn_err err = GN_OK;

    *e = (struct gn_text_error){0};
    if (!next_line(&in) || !gn_text_is(in.line, MAGIC)) {
        err = FAIL(&in, "not a digest file: expected the first line to be '" MAGIC "'");
    }
    if (err == GN_OK) {
        err = read_words(&in, out->build, sizeof out->build, "build");
    }
    if (err == GN_OK) {
        err = read_words(&in, out->run, sizeof out->run, "run");
    }
    if (err == GN_OK) {
        err = read_seconds(&in, out);
    }
    if (err == GN_E_NO_MEMORY) {
        (void)gn_text_fail(e, err, in.number, "out of memory: the digest file is too long");
    }
    if (err != GN_OK) {
        gn_digest_fini(out);
    }
    return err;
}
