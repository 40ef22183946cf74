/* tests/unit/sim/test_churn.c - lengths of sessions: quantiles against the closed forms; presets; traces. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "sim/engine/draw.h"
#include "sim/engine/fixed.h"
#include "sim/scenario/churn.h"
#include "sim/scenario/trace.h"
#include "tests/support/failing_alloc.h"

#define N 40000U

static gn_time_us sample[N];

static int by_time(const void *a, const void *b)
{
    gn_time_us x = *(const gn_time_us *)a, y = *(const gn_time_us *)b;

    return (x > y) - (x < y);
}

static void take_sample(const struct gn_distribution *s)
{
    for (uint64_t i = 0; i < N; i++) {
        sample[i] = gn_distribution_draw(s, gn_draw(11, 3, GN_DRAW_CHURN, i));
    }
    qsort(sample, N, sizeof *sample, by_time);
}

/* The share of draws up to `t` is `permille`, within four standard deviations of a binomial (at most 10 of 1000). */
static void share_up_to(gn_time_us t, unsigned permille)
{
    size_t n = 0;

    while (n < N && sample[n] <= t) {
        n++;
    }
    assert_in_range(n * 1000U / N, permille > 10U ? permille - 10U : 0, permille + 10U);
}

static struct gn_distribution parsed(const char *text)
{
    struct gn_distribution s;
    const char *why;

    assert_int_equal(gn_distribution_parse(&s, &why, text, strlen(text)), GN_OK);
    return s;
}

/* ---- Numbers ---- */

static void logarithm_and_power_are_inverse(void **state)
{
    (void)state;
    assert_int_equal(gn_fixed_log2(1), 0);
    assert_int_equal(gn_fixed_log2(UINT64_C(1) << 40U), 40 * GN_FIXED_ONE);
    assert_in_range(gn_fixed_log2(10), 3483294 - 2, 3483294 + 1); /* 3.321928 */
    assert_int_equal(gn_fixed_scale(1000, 0), 1000);
    assert_int_equal(gn_fixed_scale(1000, 3 * GN_FIXED_ONE), 8000);
    assert_int_equal(gn_fixed_scale(1000, -3 * GN_FIXED_ONE), 125);
    assert_in_range(gn_fixed_scale(1000000000, GN_FIXED_ONE / 2), 1414213550, 1414213570);
    assert_in_range(gn_fixed_scale(1000000000, -GN_FIXED_ONE / 2), 707106770, 707106790);
    for (uint64_t x = 3; x < UINT64_MAX / 7U; x *= 5U) {
        assert_in_range(gn_fixed_scale(1000000, gn_fixed_log2(x) - gn_fixed_log2(x * 3U)), 333330, 333337);
    }
}

static void powers_saturate_at_both_ends(void **state)
{
    (void)state;
    assert_int_equal(gn_fixed_scale(UINT64_MAX, GN_FIXED_ONE), UINT64_MAX);
    assert_int_equal(gn_fixed_scale(2, 63 * GN_FIXED_ONE), UINT64_MAX);
    assert_int_equal(gn_fixed_scale(1, 63 * GN_FIXED_ONE), UINT64_C(1) << 63U);
    assert_int_equal(gn_fixed_scale(1, 5000 * GN_FIXED_ONE), UINT64_MAX);
    assert_int_equal(gn_fixed_scale(UINT64_MAX, -64 * GN_FIXED_ONE), 0);
    assert_int_equal(gn_fixed_scale(0, 90 * GN_FIXED_ONE), 0);
    assert_in_range(gn_fixed_scale(UINT64_MAX, 0), UINT64_MAX - 1U, UINT64_MAX);
}

static void roots_are_whole_parts(void **state)
{
    (void)state;
    assert_int_equal(gn_fixed_sqrt(0), 0);
    assert_int_equal(gn_fixed_sqrt(UINT64_MAX), UINT32_MAX);
    for (uint64_t r = 1; r < 3000000000U; r = r * 3U + 1U) {
        assert_int_equal(gn_fixed_sqrt(r * r), r);
        assert_int_equal(gn_fixed_sqrt(r * r - 1U), r - 1U);
    }
}

/* ---- Distributions ---- */

static void exponential_sessions_have_their_median(void **state)
{
    struct gn_distribution s = parsed("exponential median 84s");

    (void)state;
    take_sample(&s);
    share_up_to(GN_SECONDS(84), 500);
    share_up_to(GN_SECONDS(168), 750);
    share_up_to(GN_SECONDS(12), 94);   /* 1 - 2^(-1/7) */
    share_up_to(GN_SECONDS(840), 999); /* 1 - 2^-10 */
}

/* P(t) = 1 - exp(-(t / scale)^shape) */
static void weibull_sessions_of_kad_have_their_quantiles(void **state)
{
    struct gn_distribution s = parsed("weibull shape 0.68 scale 14900s");

    (void)state;
    take_sample(&s);
    share_up_to(GN_SECONDS(8692), 500); /* 14900 (ln 2)^(1/0.68) */
    share_up_to(GN_SECONDS(14900), 632);
    share_up_to(GN_SECONDS(600), 106);
    share_up_to(GN_SECONDS(86400), 963);
}

static void weibull_sessions_of_file_sharers_have_their_quantiles(void **state)
{
    struct gn_distribution s = parsed("weibull shape 0.62 scale 4h");

    (void)state;
    take_sample(&s);
    share_up_to(GN_SECONDS(7973), 500);
    share_up_to(GN_MINUTES(240), 632);
    share_up_to(GN_MINUTES(10), 130);
    share_up_to(GN_HOURS(24), 952);
}

static void weibull_of_shape_one_is_exponential(void **state)
{
    struct gn_distribution w = parsed("weibull shape 1 scale 1h"), e = parsed("exponential mean 1h");

    (void)state;
    for (uint64_t i = 0; i < 1000; i++) {
        uint64_t draw = gn_draw(1, 1, GN_DRAW_CHURN, i);
        gn_time_us a = gn_distribution_draw(&w, draw), b = gn_distribution_draw(&e, draw);
        assert_in_range(a, b - b / 1000U - GN_MS(10), b + b / 1000U + GN_MS(10));
    }
}

/* P(t) = 1 - (least / t)^shape */
static void pareto_sessions_have_their_quantiles(void **state)
{
    struct gn_distribution s = parsed("pareto shape 1.5 least 10m");

    (void)state;
    take_sample(&s);
    assert_true(sample[0] >= GN_MINUTES(10) - GN_MS(1));
    assert_true(sample[N - 1U] <= GN_DISTRIBUTION_MOST);
    share_up_to(GN_SECONDS(952), 500); /* 600 * 2^(1/1.5) */
    share_up_to(GN_MINUTES(40), 875);
    share_up_to(GN_MINUTES(100), 968);
}

static void long_tails_are_cut(void **state)
{
    struct gn_distribution s = parsed("pareto shape 0.1 least 30d");

    (void)state;
    assert_int_equal(gn_distribution_draw(&s, 1), GN_DISTRIBUTION_MOST);
    s = parsed("weibull shape 0.1 scale 30d");
    assert_int_equal(gn_distribution_draw(&s, 1), GN_DISTRIBUTION_MOST);
    assert_true(gn_distribution_draw(&s, UINT64_MAX) < GN_SECONDS(1));
}

static void never_and_fixed_need_no_draw(void **state)
{
    struct gn_distribution never = parsed("never"), fixed = parsed("fixed 10m");

    (void)state;
    assert_true(gn_distribution_draw(&never, 7) == GN_TIME_NEVER);
    assert_int_equal(gn_distribution_draw(&fixed, 7), GN_MINUTES(10));
    fixed = parsed("fixed 0");
    assert_int_equal(gn_distribution_draw(&fixed, 7), 0);
}

static void spans_print_as_they_parse(void **state)
{
    static const char *const texts[] = {"never", "fixed 10m", "exponential mean 1h", "weibull shape 0.680 scale 14900s",
                                        "pareto shape 1.500 least 10m"};
    char text[GN_DISTRIBUTION_TEXT_MAX];

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct gn_distribution s = parsed(texts[i]);
        gn_distribution_print(text, &s);
        assert_string_equal(text, texts[i]);
    }
    struct gn_distribution longest = parsed("exponential median 30d"); /* printed as a mean of 43 days */
    gn_distribution_print(text, &longest);
    assert_int_equal(parsed(text).scale, longest.scale);
}

static void bad_spans_are_refused_with_what_is_allowed(void **state)
{
    static const char *const texts[] = {"",
                                        "sometimes",
                                        "never ever",
                                        "fixed",
                                        "fixed 10",
                                        "fixed 31d",
                                        "exponential median 31d",
                                        "exponential 1h",
                                        "exponential mean",
                                        "exponential mean 1h 2h",
                                        "weibull shape 0.68",
                                        "weibull shape 0.0999 scale 1h",
                                        "weibull shape 0.05 scale 1h",
                                        "weibull shape 11 scale 1h",
                                        "weibull shape 0.68 scale 0s",
                                        "weibull shape -1 scale 1h",
                                        "pareto shape 1.5 scale 1h",
                                        "pareto shape 99999999999999999999 least 1h"};
    struct gn_distribution s;

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        const char *why = NULL;
        assert_int_equal(gn_distribution_parse(&s, &why, texts[i], strlen(texts[i])), GN_E_INVALID);
        assert_non_null(strstr(why, "exponential median 84s"));
    }
}

/* ---- Churn ---- */

static const struct gn_churn *preset(const char *name)
{
    for (const struct gn_churn_preset *p = gn_churn_presets; p->name; p++) {
        if (strcmp(p->name, name) == 0) {
            return &p->churn;
        }
    }
    fail_msg("no preset %s", name);
    return NULL;
}

static unsigned gone_permille(const struct gn_churn *c, gn_time_us within, unsigned *core)
{
    unsigned gone = 0, stay = 0;

    for (uint32_t place = 0; place < N; place++) {
        gone += gn_churn_session(c, 5, place, 1) <= within;
        stay += gn_churn_is_core(c, 5, place);
    }
    *core = stay * 1000U / N;
    return stay < N ? gone * 1000U / (N - stay) : 0;
}

static void presets_are_what_they_were_measured_to_be(void **state)
{
    unsigned core;

    (void)state;
    assert_in_range(gone_permille(preset("bamboo"), GN_SECONDS(84), &core), 490, 510);
    assert_int_equal(core, 0);
    assert_in_range(gone_permille(preset("opendht"), GN_MINUTES(10), &core), 842, 858);
    assert_in_range(gone_permille(preset("ipfs"), GN_HOURS(2), &core), 488, 512);
    assert_in_range(core, 540, 560);
    assert_in_range(gone_permille(preset("ipfs"), GN_HOURS(8), &core), 866, 886);
    assert_in_range(gone_permille(preset("kad"), GN_SECONDS(8692), &core), 490, 510);
    assert_int_equal(gone_permille(preset("none"), GN_HOURS(9999), &core), 0);
}

static void the_first_lives_are_as_before_the_model_was_a_module(void **state)
{
    const struct gn_churn *c = preset("bamboo");

    (void)state;
    assert_int_equal(gn_churn_session(c, 9, 4, 3), gn_draw_exponential(gn_draw(9, 4, GN_DRAW_CHURN, 6), GN_MS(121184)));
}

static void changing_one_part_leaves_the_other_draws_as_they_were(void **state)
{
    struct gn_churn a = *preset("kad"), b = a;

    (void)state;
    b.graceful_percent = 90;
    b.fresh_percent = 70;
    b.offline.scale = GN_HOURS(7);
    for (uint32_t place = 0; place < 500; place++) {
        assert_int_equal(gn_churn_session(&a, 1, place, 2), gn_churn_session(&b, 1, place, 2));
        assert_true(!gn_churn_is_graceful(&a, 1, place, 2) || gn_churn_is_graceful(&b, 1, place, 2));
    }
    b = a;
    b.core_percent = 30;
    for (uint32_t place = 0; place < 500; place++) {
        assert_true(gn_churn_is_core(&b, 1, place) ||
                    gn_churn_session(&a, 1, place, 2) == gn_churn_session(&b, 1, place, 2));
        assert_true(!gn_churn_is_core(&b, 1, place) || gn_churn_session(&b, 1, place, 9) == GN_TIME_NEVER);
    }
}

static void returns_come_by_day(void **state)
{
    struct gn_churn c = {.offline = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_HOURS(1)}, .day_percent = 90};
    gn_time_us night = 0, day = 0, flat = 0;

    (void)state;
    for (uint32_t place = 0; place < 4000; place++) { /* zone UTC+1, +8 and +18: at 19 UTC it is 20, 3 and 13 there */
        night += gn_churn_offline(&c, 2, place, 1, GN_HOURS(19));
        day += gn_churn_offline(&c, 2, place, 1, GN_HOURS(7)); /* 8, 15 and 1 */
    }
    c.day_percent = 0;
    for (uint32_t place = 0; place < 4000; place++) {
        flat += gn_churn_offline(&c, 2, place, 1, GN_HOURS(19));
    }
    assert_in_range(flat / 4000U, GN_MINUTES(56), GN_MINUTES(64));
    assert_true(night > day + day / 4U);
    c.day_percent = 100; /* no node comes at four in the morning, but later */
    assert_true(gn_churn_offline(&c, 2, 1, 1, 0) < GN_HOURS(48));
    c.offline = (struct gn_distribution){0};
    assert_true(gn_churn_offline(&c, 2, 1, 1, 0) == GN_TIME_NEVER);
}

static void departures_and_returns_have_their_shares(void **state)
{
    struct gn_churn c = {.graceful_percent = 30, .fresh_percent = 60};
    unsigned graceful = 0, fresh = 0, both = 0;

    (void)state;
    for (uint32_t i = 0; i < N; i++) {
        bool g = gn_churn_is_graceful(&c, 3, i, 1), f = gn_churn_is_fresh(&c, 3, i, 1);
        graceful += g;
        fresh += f;
        both += g && f;
    }
    assert_in_range(graceful * 1000U / N, 290, 310);
    assert_in_range(fresh * 1000U / N, 590, 610);
    assert_in_range(both * 1000U / N, 170, 190); /* independent */
}

/* ---- Traces ---- */

static enum gn_err parse(struct gn_churn_trace *t, struct gn_text_error *e, const char *text)
{
    return gn_churn_trace_parse(t, e, gn_alloc_default(), gn_slice_str(text));
}

static void a_trace_is_read_as_spreadsheets_save_it(void **state)
{
    static const char *const texts[] = {
        "12.5 17 crash\n13 17 up\n",
        "12,5;17;crash\n13;17;up\n",
        "\"12.5\",\"17\",\"Crash\"\n\"13\",\"17\",\"Up\"\n,,\n",
        "seconds;place;event\n12.5;17;crash;\n13;17;up;\n",
        "12,5\t17\tcrash\n13\t17\tup",
        "12.500 17 crash # a comment\n\n13.000 17 up ; another\n",
    };
    struct gn_churn_trace t;
    struct gn_text_error e;

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_int_equal(parse(&t, &e, texts[i]), GN_OK);
        assert_int_equal(t.len, 2);
        assert_int_equal(t.steps[0].at, 12500000);
        assert_int_equal(t.steps[0].place, 17);
        assert_int_equal(t.steps[0].act, GN_CHURN_CRASH);
        assert_int_equal(t.steps[1].act, GN_CHURN_UP);
        gn_churn_trace_free(&t);
    }
    assert_int_equal(parse(&t, &e, "place;seconds;event\n17;12;crash\n"), GN_E_INVALID); /* no other order */
    assert_int_equal(e.line, 1);
}

static void a_trace_is_read(void **state)
{
    struct gn_churn_trace t;
    struct gn_text_error e;

    (void)state;
    assert_int_equal(parse(&t, &e, "# who, when\n0 3 crash\n 1.25\t17 leave ; by itself\n\n2 3 new\n2 17 up"), GN_OK);
    assert_int_equal(t.len, 4);
    assert_int_equal(t.places, 18);
    assert_int_equal(t.steps[1].at, 1250000);
    assert_int_equal(t.steps[1].place, 17);
    assert_int_equal(t.steps[1].act, GN_CHURN_LEAVE);
    assert_int_equal(t.steps[2].act, GN_CHURN_NEW);
    gn_churn_trace_free(&t);
    assert_int_equal(parse(&t, &e, ""), GN_OK);
    assert_int_equal(t.len, 0);
    gn_churn_trace_free(&t);
}

static void published_formats_give_the_same_trace(void **state)
{
    static const char *const texts[] = {
        "0 a up\n0 b up\n10 a crash\n20 c up\n30 a up\n",
        ("node,start,end\nc,1700000020,1700000090\na,1700000030,1700000090\na,1700000000,1700000010\nb,1700000000,"
         "1700000090\n"),
        "end;country;peer_id;start\n10;de;a;0\n;de;a;30\n50;fr;b;0\n;fr;b;40\n-;us;c;20\n",
        "a 0 4\na 4 10\nb 0 90\nc 20 90\na 30 90\n",
        "# AVT\na\t2\t0.0\t10.0000000001\t30\t90\nb 1 0 90\nc 1 20 90\n",
    };
    struct gn_churn_trace t;
    struct gn_text_error e;

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_int_equal(parse(&t, &e, texts[i]), GN_OK);
        gn_churn_trace_skip(&t, 0);
        assert_true(t.places == 3 && !t.numbered && !t.absent[0] && !t.absent[1] && t.absent[2]);
        assert_int_equal(t.len, 3);
        assert_true(t.steps[0].at == GN_SECONDS(10) && t.steps[0].place == 0 && t.steps[0].act == GN_CHURN_CRASH);
        gn_churn_trace_skip(&t, GN_SECONDS(25));
        assert_true(t.len == 1 && t.steps[0].at == GN_SECONDS(5) && t.absent[0] && !t.absent[2]);
        gn_churn_trace_free(&t);
    }
}

static void lognormal_sessions_have_the_normal_quantiles(void **state)
{
    struct gn_distribution s = parsed("lognormal sigma 1.5 median 1000s");

    (void)state;
    take_sample(&s);
    share_up_to(GN_SECONDS(223), 159); /* One sigma below the median is 1000 s * e^-1.5. */
    share_up_to(GN_SECONDS(1000), 500);
    share_up_to(GN_SECONDS(4482), 841);
    share_up_to(GN_SECONDS(20086), 977);
}

static void bad_traces_are_refused_with_their_line(void **state)
{
    static const struct {
        const char *text;
        unsigned line;
        const char *why;
    } bad[] = {
        {"1 2 crash\n1 2\n", 2, "seconds, a node number"},
        {"1 2 vanish", 1, "up, new, crash or leave"},
        {"a 5 3\n", 1, "ends before it starts"},
        {"a 1 3\nb soon 3\n", 2, "start and end of a session"},
        {"a 1 0 3\nb 2 0 3\n", 2, "number of sessions"},
        {"a 0 1\nb 1700000000000 1700000000001\n", 2, "expected times in seconds"},
        {"1 2 crash now", 1, "expected a time in seconds"},
        {"99999999999 2 crash", 1, "expected a time in seconds"},
        {"\n2 1 crash\n1 2 crash", 3, "sorted by time"},
        {"1 7 up\n2 7 new", 2, "node 7 is already up"},
        {"1 7 crash\n2 7 leave", 2, "node 7 is already down"},
    };
    struct gn_churn_trace t;
    struct gn_text_error e;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(parse(&t, &e, bad[i].text), GN_E_INVALID);
        assert_int_equal(e.line, bad[i].line);
        assert_non_null(strstr(e.why, bad[i].why));
        assert_null(t.steps);
    }
}

static void a_trace_without_memory_is_refused_whole(void **state)
{
    struct gn_failing_alloc f;
    struct gn_churn_trace t;
    struct gn_text_error e;

    (void)state;
    for (uint64_t n = 1;; n++) {
        gn_failing_alloc_init(&f, n);
        enum gn_err err = gn_churn_trace_parse(&t, &e, &f.alloc, gn_slice_str("1 2 crash\n2 9000 crash\n"));
        assert_int_equal(err, f.failed ? GN_E_NO_MEMORY : GN_OK);
        assert_true(!f.failed || (!t.steps && strcmp(e.why, "out of memory") == 0));
        gn_churn_trace_free(&t);
        assert_int_equal(f.live, 0);
        if (!f.failed) {
            break;
        }
    }
}

static void in_the_steady_state_as_many_are_away_as_their_spans_say(void **state)
{
    struct gn_churn c = {.session = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_HOURS(1)},
                         .offline = {GN_DISTRIBUTION_EXPONENTIAL, 0, GN_MINUTES(30)}};
    struct gn_churn_turn turn;
    unsigned up = 0;
    gn_time_us left = 0;

    (void)state;
    for (uint32_t place = 0; place < 3000; place++) {
        gn_churn_steady(&turn, &c, 5, place);
        up += turn.up;
        left += turn.up ? turn.left : 0;
    }
    assert_in_range(up, 1900, 2100);                            /* two thirds */
    assert_in_range(left / up, GN_MINUTES(55), GN_MINUTES(65)); /* it has no memory */
    assert_int_equal(gn_churn_warm_up(&c), GN_MINUTES(45));
    c.session.kind = GN_DISTRIBUTION_NEVER;
    gn_churn_steady(&turn, &c, 5, 1);
    assert_true(turn.up && turn.left == GN_TIME_NEVER);
    assert_int_equal(gn_churn_warm_up(&c), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(logarithm_and_power_are_inverse),
        cmocka_unit_test(powers_saturate_at_both_ends),
        cmocka_unit_test(roots_are_whole_parts),
        cmocka_unit_test(exponential_sessions_have_their_median),
        cmocka_unit_test(weibull_sessions_of_kad_have_their_quantiles),
        cmocka_unit_test(weibull_sessions_of_file_sharers_have_their_quantiles),
        cmocka_unit_test(weibull_of_shape_one_is_exponential),
        cmocka_unit_test(pareto_sessions_have_their_quantiles),
        cmocka_unit_test(long_tails_are_cut),
        cmocka_unit_test(never_and_fixed_need_no_draw),
        cmocka_unit_test(spans_print_as_they_parse),
        cmocka_unit_test(bad_spans_are_refused_with_what_is_allowed),
        cmocka_unit_test(presets_are_what_they_were_measured_to_be),
        cmocka_unit_test(the_first_lives_are_as_before_the_model_was_a_module),
        cmocka_unit_test(changing_one_part_leaves_the_other_draws_as_they_were),
        cmocka_unit_test(returns_come_by_day),
        cmocka_unit_test(departures_and_returns_have_their_shares),
        cmocka_unit_test(in_the_steady_state_as_many_are_away_as_their_spans_say),
        cmocka_unit_test(a_trace_is_read),
        cmocka_unit_test(published_formats_give_the_same_trace),
        cmocka_unit_test(lognormal_sessions_have_the_normal_quantiles),
        cmocka_unit_test(a_trace_is_read_as_spreadsheets_save_it),
        cmocka_unit_test(bad_traces_are_refused_with_their_line),
        cmocka_unit_test(a_trace_without_memory_is_refused_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
