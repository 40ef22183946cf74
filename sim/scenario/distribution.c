/* sim/scenario/distribution.c - draws random durations by inverse transform sampling. */
#include "sim/scenario/distribution.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/units.h"
#include "sim/engine/draw.h"
#include "sim/engine/fixed.h"
#include "sim/text/text.h"

#define LN2_MILLIONTHS UINT64_C(693147)

static gn_time_us cap_span(uint64_t t)
{
    return gn_time_min(t, GN_DISTRIBUTION_MOST);
}

/* Returns scale * (-ln u)^(1 / shape), where u is the random number mapped to (0, 1). */
static uint64_t draw_weibull(const struct gn_distribution *s, uint64_t draw)
{
    uint64_t nats = gn_draw_nats(draw);
    int64_t log = gn_fixed_log2(nats > 0 ? nats : 1U) - (int64_t)GN_FIXED_BITS * GN_FIXED_ONE;

    return gn_fixed_scale(s->scale, log * 1000 / (int64_t)s->shape_milli);
}

/* Returns scale * u^(-1 / shape), where u is the random number mapped to (0, 1). */
static uint64_t draw_pareto(const struct gn_distribution *s, uint64_t draw)
{
    return gn_fixed_scale(s->scale, (int64_t)gn_draw_bits(draw) * 1000 / (int64_t)s->shape_milli);
}

/* Returns scale * e^(sigma * z) for a standard normal z. The magnitude of z is drawn by rejection from the exponential
 * distribution (von Neumann), which needs no trigonometry. */
static uint64_t draw_lognormal(const struct gn_distribution *s, uint64_t draw)
{
    int64_t x, y;

    do {
        draw = gn_draw_mix(draw + 1U);
        x = (int64_t)gn_draw_nats(draw);
        draw = gn_draw_mix(draw + 1U);
        y = (int64_t)gn_draw_nats(draw);
    } while (2 * y * GN_FIXED_ONE < (x - GN_FIXED_ONE) * (x - GN_FIXED_ONE));
    int64_t bits = x * (int64_t)s->shape_milli * 1000 / (int64_t)LN2_MILLIONTHS;
    return gn_fixed_scale(s->scale, (gn_draw_mix(draw + 1U) & 1U) != 0 ? bits : -bits);
}

gn_time_us gn_distribution_draw(const struct gn_distribution *s, uint64_t draw)
{
    switch (s->kind) {
    case GN_DISTRIBUTION_FIXED:
        return s->scale;
    case GN_DISTRIBUTION_EXPONENTIAL:
        return gn_draw_exponential(draw, s->scale);
    case GN_DISTRIBUTION_WEIBULL:
        return cap_span(draw_weibull(s, draw));
    case GN_DISTRIBUTION_PARETO:
        return cap_span(draw_pareto(s, draw));
    case GN_DISTRIBUTION_LOGNORMAL:
        return cap_span(draw_lognormal(s, draw));
    case GN_DISTRIBUTION_NEVER:
        break;
    }
    return GN_TIME_NEVER;
}

struct gn_distribution gn_distribution_median(gn_time_us median)
{
    return (struct gn_distribution){.kind = GN_DISTRIBUTION_EXPONENTIAL, .scale = median * 1000000U / LN2_MILLIONTHS};
}

/* ---- Parsing and printing ---- */

static const char allowed[] = "never, 'fixed 10m', 'exponential mean 1h', 'exponential median 84s', 'weibull shape "
                              "0.68 scale 4h', 'pareto shape 1.5 least 10m' or 'lognormal sigma 1.5 median 30m' "
                              "(shape 0.1 to 10, times up to 30d)";

/* Parses all remaining text as a duration, because a duration may consist of several words, as in "1h 30m". */
static bool parse_time(gn_time_us *out, struct gn_slice *rest, gn_time_us most)
{
    struct gn_slice text = *rest;

    *rest = gn_slice_of(NULL, 0);
    return text.len > 0 && gn_units_parse_duration(out, (const char *)text.data, text.len) == GN_OK && *out <= most;
}

static bool parse_name(struct gn_slice *rest, const char *name)
{
    struct gn_slice word;

    return gn_text_word(&word, rest) && gn_text_is_keyword(word, name);
}

static bool parse_shaped(struct gn_distribution *out, struct gn_slice *rest, const char *first, const char *scale)
{
    struct gn_slice word;
    uint64_t shape = 0;
    bool whole = parse_name(rest, first) && gn_text_word(&word, rest) && gn_text_decimal(&shape, word, 3) == GN_OK &&
                 parse_name(rest, scale) && parse_time(&out->scale, rest, GN_DISTRIBUTION_SCALE_MAX);

    out->shape_milli = (uint32_t)(shape <= GN_DISTRIBUTION_SHAPE_MAX ? shape : 0);
    return whole && out->shape_milli >= GN_DISTRIBUTION_SHAPE_MIN && out->scale > 0;
}

static bool parse_exponential(struct gn_distribution *out, struct gn_slice *rest)
{
    struct gn_slice word;

    if (!gn_text_word(&word, rest) || (!gn_text_is_keyword(word, "mean") && !gn_text_is_keyword(word, "median"))) {
        return false;
    }
    bool median = gn_text_is_keyword(word, "median");
    /* A distribution that was given by its median is printed with its mean, which is larger. The limit for a mean is
     * therefore higher, so that the printed text can be parsed again. */
    bool whole =
        parse_time(&out->scale, rest,
                   median ? GN_DISTRIBUTION_SCALE_MAX : gn_distribution_median(GN_DISTRIBUTION_SCALE_MAX).scale);
    if (whole && median) {
        out->scale = gn_distribution_median(out->scale).scale;
    }
    return whole;
}

enum gn_err gn_distribution_parse(struct gn_distribution *out, const char **why, const char *text, size_t len)
{
    struct gn_slice rest = gn_slice_of(text, len), word;
    struct gn_distribution s = {.kind = GN_DISTRIBUTION_NEVER};
    bool known = gn_text_word(&word, &rest), whole;

    if (known && gn_text_is_keyword(word, "fixed")) {
        s.kind = GN_DISTRIBUTION_FIXED;
        whole = parse_time(&s.scale, &rest, GN_DISTRIBUTION_SCALE_MAX);
    } else if (known && gn_text_is_keyword(word, "exponential")) {
        s.kind = GN_DISTRIBUTION_EXPONENTIAL;
        whole = parse_exponential(&s, &rest);
    } else if (known && gn_text_is_keyword(word, "weibull")) {
        s.kind = GN_DISTRIBUTION_WEIBULL;
        whole = parse_shaped(&s, &rest, "shape", "scale");
    } else if (known && gn_text_is_keyword(word, "pareto")) {
        s.kind = GN_DISTRIBUTION_PARETO;
        whole = parse_shaped(&s, &rest, "shape", "least");
    } else if (known && gn_text_is_keyword(word, "lognormal")) {
        s.kind = GN_DISTRIBUTION_LOGNORMAL;
        whole = parse_shaped(&s, &rest, "sigma", "median");
    } else {
        whole = known && gn_text_is_keyword(word, "never");
    }
    *why = allowed;
    if (!whole || gn_text_word(&word, &rest)) {
        return GN_E_INVALID;
    }
    *out = s;
    return GN_OK;
}

void gn_distribution_print(char out[GN_DISTRIBUTION_TEXT_MAX], const struct gn_distribution *s)
{
    char scale[GN_UNITS_TEXT_MAX];

    gn_units_print_duration(scale, s->scale);
    switch (s->kind) {
    case GN_DISTRIBUTION_NEVER:
        (void)snprintf(out, GN_DISTRIBUTION_TEXT_MAX, "never");
        break;
    case GN_DISTRIBUTION_FIXED:
        (void)snprintf(out, GN_DISTRIBUTION_TEXT_MAX, "fixed %s", scale);
        break;
    case GN_DISTRIBUTION_EXPONENTIAL:
        (void)snprintf(out, GN_DISTRIBUTION_TEXT_MAX, "exponential mean %s", scale);
        break;
    case GN_DISTRIBUTION_LOGNORMAL:
        (void)snprintf(out, GN_DISTRIBUTION_TEXT_MAX, "lognormal sigma %" PRIu32 ".%03" PRIu32 " median %s",
                       s->shape_milli / 1000U, s->shape_milli % 1000U, scale);
        break;
    case GN_DISTRIBUTION_WEIBULL:
    case GN_DISTRIBUTION_PARETO:
        (void)snprintf(out, GN_DISTRIBUTION_TEXT_MAX, "%s shape %" PRIu32 ".%03" PRIu32 " %s %s",
                       s->kind == GN_DISTRIBUTION_WEIBULL ? "weibull" : "pareto", s->shape_milli / 1000U,
                       s->shape_milli % 1000U, s->kind == GN_DISTRIBUTION_WEIBULL ? "scale" : "least", scale);
        break;
    }
}
