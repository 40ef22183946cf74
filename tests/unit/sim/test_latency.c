/* tests/unit/sim/test_latency.c - times between spots: known pairs, clusters, and matrices that are read. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "sim/engine/draw.h"
#include "sim/testbed/cities.h"
#include "sim/testbed/latency.h"
#include "tests/support/failing_alloc.h"

#define PLACES 2000U
#define PAIRS 20000U

static gn_time_us ways[PAIRS];

static int by_time(const void *a, const void *b)
{
    gn_time_us x = *(const gn_time_us *)a, y = *(const gn_time_us *)b;

    return (x > y) - (x < y);
}

static void take_pairs(const struct gn_latency *l)
{
    for (uint64_t i = 0; i < PAIRS; i++) {
        uint64_t draw = gn_draw(1, 1, GN_DRAW_LATENCY, i);
        uint32_t a = gn_draw_below(draw, PLACES), b = gn_draw_below(gn_draw_mix(draw), PLACES);
        uint32_t from = gn_latency_spot(l, gn_draw(1, a, GN_DRAW_IDENTITY, 0), a);
        uint32_t to = gn_latency_spot(l, gn_draw(1, b, GN_DRAW_IDENTITY, 0), b);
        ways[i] = gn_latency_one_way(l, from, to);
        assert_int_equal(ways[i], gn_latency_one_way(l, to, from));
    }
    qsort(ways, PAIRS, sizeof *ways, by_time);
}

static void make(struct gn_latency *l, enum gn_latency_kind kind, uint64_t seed)
{
    assert_int_equal(gn_latency_init(l, gn_alloc_default(), kind, NULL, seed, PLACES), GN_OK);
}

static void cities_have_the_times_of_the_table(void **state)
{
    struct gn_latency l;

    (void)state;
    make(&l, GN_LATENCY_CITIES, 1);
    assert_int_equal(l.spots, 217);
    assert_int_equal(gn_latency_one_way(&l, 3, 8), gn_cities_rtt(8, 3) / 2U);
    take_pairs(&l);
    assert_in_range(ways[PAIRS / 2U], GN_MS(62), GN_MS(76)); /* the median round trip is 138 ms */
    gn_latency_fini(&l);
}

static void regions_of_aws_have_the_times_of_the_table(void **state)
{
    struct gn_latency l;

    (void)state;
    make(&l, GN_LATENCY_AWS, 1);
    assert_int_equal(l.spots, 21);
    for (uint32_t i = 0; i < l.spots; i++) {
        assert_true(gn_latency_one_way(&l, i, i) < GN_MS(4));
        for (uint32_t j = 0; j < i; j++) {
            assert_in_range(gn_latency_one_way(&l, i, j), GN_MS(3), GN_MS(217));
        }
    }
    assert_in_range(gn_latency_one_way(&l, 17, 18), GN_MS(5), GN_MS(10));  /* Virginia and Ohio */
    assert_in_range(gn_latency_one_way(&l, 9, 7), GN_MS(130), GN_MS(160)); /* Frankfurt and Sydney */
    gn_latency_fini(&l);
}

static void the_plane_has_near_and_far_points(void **state)
{
    struct gn_latency a, b;

    (void)state;
    make(&a, GN_LATENCY_PLANE, 1);
    make(&b, GN_LATENCY_PLANE, 1);
    assert_int_equal(gn_latency_spot(&a, 77, 12), 12);
    for (uint32_t i = 1; i < PLACES; i++) {
        assert_int_equal(gn_latency_one_way(&a, i, i - 1U),
                         gn_latency_one_way(&b, i, i - 1U)); /* the same from the same seed */
    }
    take_pairs(&a);
    assert_true(ways[PAIRS / 20U] < GN_MS(14));
    assert_in_range(ways[PAIRS / 2U], GN_MS(45), GN_MS(80));
    assert_in_range(ways[PAIRS - 1U], GN_MS(70), GN_MS(170));
    gn_latency_fini(&b);
    make(&b, GN_LATENCY_PLANE, 2);
    assert_int_not_equal(gn_latency_one_way(&a, 1, 2), gn_latency_one_way(&b, 1, 2));
    gn_latency_fini(&a);
    gn_latency_fini(&b);
}

static enum gn_err parse(struct gn_latency_matrix *m, struct gn_text_error *e, const char *text)
{
    return gn_latency_parse(m, e, gn_alloc_default(), gn_slice_str(text));
}

static void a_matrix_is_read_with_and_without_names(void **state)
{
    static const char *const texts[] = {
        "0,10,20.5\n12,0,30\n21,31,0.25\n",
        ",here,there,away\nhere, 0, 10, 20.5\n\nthere,12,0,30\naway,21,31,0.250\n",
        "# measured at night\nhere,0,10,20.5\nthere,12,0,30\naway,21,31,0.25",
        ";here;there;away\nhere;0;10;20.5\nthere;12;0;30\naway;21;31;0.25\n", /* as spreadsheets save it */
        ";here;there;away\nhere;0;10;20,5\nthere;12;0;30\naway;21;31;0,25\n;;;\n",
        "\there\tthere\taway\nhere\t0\t10\t20.5\nthere\t12\t0\t30\naway\t21\t31\t0.25\n",
        ("\"\",\"here\",\"there\",\"away\"\n\"here\",\"0\",\"10\",\"20,5\"\n\"there\",\"12\",\"0\",\"30\"\n"
         "\"away\",\"21\",\"31\",\"0,25\"\n"),
        "sep=;\n;here;there;away;\nhere;0;10;20.5;\nthere;12;0;30;\naway;21;31;0.25;\n",
        "0 10 20.5\n12 0 30\n21 31 0.25\n",
        "0 10 20,5\n12 0 30\n21 31 0,25\n",
        "here,there,away\nhere,0,10,20.5\nthere,12,0,30\naway,21,31,0.25\n",      /* no cell above the names */
        "site,Here,there,away\naway,21,31,0.25\nhere,0,10,20.5\nthere,12,0,30\n", /* another order */
        ",1,2,3\n1,0,10,20.5\n2,12,0,30\n3,21,31,0.25\n",                         /* numbers as names */
        "1e-17 1.000e+01 2.049999999999999929e+01\n1.2e+01 0e+00 3e+01\n2.1E+01 31 2.500e-01\n", /* numpy.savetxt */
        "\"V1\" \"V2\" \"V3\"\n\"1\" 0 10 20.5000312\n\"2\" 12 0 30\n\"3\" 21 31 0.25\n",        /* write.table in R */
        "ms,to 1,to 2,to 3\nfrom 1,0,10,20.5\nfrom 2,12,0,30\nfrom 3,21,31,0.25\n",
    };
    struct gn_latency_matrix m;
    struct gn_text_error e;
    struct gn_latency l;

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_int_equal(parse(&m, &e, texts[i]), GN_OK);
        assert_int_equal(m.spots, 3);
        assert_int_equal(gn_latency_init(&l, gn_alloc_default(), GN_LATENCY_MATRIX, &m, 1, PLACES), GN_OK);
        assert_int_equal(gn_latency_one_way(&l, 0, 2), 10250);
        assert_int_equal(gn_latency_one_way(&l, 2, 0), 10500); /* the two directions differ */
        assert_int_equal(gn_latency_one_way(&l, 2, 2), 125);
        assert_true(gn_latency_spot(&l, UINT64_MAX, 7) == 2);
        gn_latency_fini(&l);
        gn_latency_matrix_free(&m);
    }
}

static void bad_matrices_are_refused_with_their_line(void **state)
{
    static const struct {
        const char *text;
        enum gn_err err;
        unsigned line;
        const char *why;
    } bad[] = {
        {"", GN_E_INVALID, 0, "rows of latencies: got 0"},
        {"a,b\nc,d\n", GN_E_INVALID, 2, "in every cell"},
        {"0,1\n1,0\n2,2\n", GN_E_INVALID, 3, "too many rows"},
        {"0,1\n1,0,3\n", GN_E_INVALID, 2, "expected 2 latencies"},
        {"0,1\n1,x\n", GN_E_INVALID, 2, "latency 2 of 2"},
        {"0,1\n1\n", GN_E_INVALID, 2, "latency 2 of 2"},
        {"0,1\n1,-1\n", GN_E_INVALID, 2, "milliseconds"},
        {"0,1e+\n1,0\n", GN_E_INVALID, 1, "latency 2 of 2"},
        {"0,1e+999\n1,0\n", GN_E_LIMIT, 1, "more than a minute"},
        {"0,60001\n1,0\n", GN_E_LIMIT, 1, "more than a minute"},
        {"0,99999999999999999999\n1,0\n", GN_E_LIMIT, 1, "more than a minute"},
        {"0,1\n", GN_E_INVALID, 1, "got 1, expected 2"},
        {",a,b\na,0,1\nc,1,0\n", GN_E_INVALID, 3, "'c' has no column"},
        {",a,b\nc,0,1\na,1,0\n", GN_E_INVALID, 3, "'a' matches a column"},
        {",a,b\na,0,1\na,1,0\n", GN_E_INVALID, 3, "two rows named 'a'"},
        {"0;1,5\n1.5;0\n", GN_E_INVALID, 2, "decimal comma"},
        {"0;1,234\n1,234;0\n", GN_E_INVALID, 1, "ambiguous number"},
        {"0;1.234\n1.234;0\n", GN_E_INVALID, 1, "ambiguous number"},
    };
    struct gn_latency_matrix m;
    struct gn_text_error e;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(parse(&m, &e, bad[i].text), bad[i].err);
        assert_int_equal(e.line, bad[i].line);
        assert_non_null(strstr(e.why, bad[i].why));
        assert_null(m.one_way_us);
    }
}

static void a_matrix_that_is_too_wide_is_refused_before_it_takes_memory(void **state)
{
    static char text[2U * (GN_LATENCY_SPOTS_MAX + 1U) + 1U];
    struct gn_failing_alloc f;
    struct gn_latency_matrix m;
    struct gn_text_error e;

    (void)state;
    for (size_t i = 0; i + 2U < sizeof text; i += 2) {
        text[i] = '1';
        text[i + 1U] = ',';
    }
    text[sizeof text - 2U] = '\0';
    gn_failing_alloc_init(&f, 1);
    assert_int_equal(gn_latency_parse(&m, &e, &f.alloc, gn_slice_str(text)), GN_E_LIMIT);
    assert_int_equal(f.calls, 0);
    assert_int_equal(gn_latency_parse(&m, &e, &f.alloc, gn_slice_str("0,1\n1,0")), GN_E_NO_MEMORY);
    assert_int_equal(f.live, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cities_have_the_times_of_the_table),
        cmocka_unit_test(regions_of_aws_have_the_times_of_the_table),
        cmocka_unit_test(the_plane_has_near_and_far_points),
        cmocka_unit_test(a_matrix_is_read_with_and_without_names),
        cmocka_unit_test(bad_matrices_are_refused_with_their_line),
        cmocka_unit_test(a_matrix_that_is_too_wide_is_refused_before_it_takes_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
