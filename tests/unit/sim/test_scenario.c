/* tests/unit/sim/test_scenario.c - scenarios as text: what is printed parses back, and what is wrong is told. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "sim/engine/draw.h"
#include "sim/scenario/parse.h"
#include "sim/testbed/latency.h"

static enum gn_err parse(struct gn_scenario *s, struct gn_text_error *e, const char *text)
{
    return gn_scenario_parse(s, e, gn_slice_str(text));
}

static void an_empty_file_is_a_quiet_network(void **state)
{
    struct gn_text_error e;
    struct gn_scenario s;

    (void)state;
    assert_int_equal(parse(&s, &e, ""), GN_OK);
    assert_string_equal(s.name, "file");
    assert_int_equal(s.nodes, 200);
    assert_int_equal(s.duration, GN_MINUTES(30));
    assert_int_equal(s.net.loss_ppm + s.net.burst_gap_us + s.net.up_kbit + s.net.narrow_ppm, 0);
    assert_int_equal(s.churn.session.kind, GN_DISTRIBUTION_NEVER);
    assert_int_equal(s.lookup_every + s.put_every, 0);
}

static void each_scenario_parses_back_from_what_is_printed(void **state)
{
    char text[GN_SCENARIO_TEXT_MAX], again[GN_SCENARIO_TEXT_MAX];
    struct gn_scenario back;
    struct gn_text_error e;

    (void)state;
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        size_t len = gn_scenario_print(text, sizeof text, s);
        assert_true(len < sizeof text / 2U && len == strlen(text));
        if (parse(&back, &e, text) != GN_OK) {
            fail_msg("%s:%u: %s", s->name, e.line, e.why);
        }
        assert_int_equal(gn_scenario_print(again, sizeof again, &back), len);
        assert_string_equal(text, again);
        assert_memory_equal(&back.net, &s->net, sizeof back.net);
        assert_string_equal(back.line, s->line);
        assert_int_equal(back.churn.session.scale, s->churn.session.scale);
        assert_int_equal(back.cut_for, s->cut_for);
    }
}

static void every_knob_is_read_in_its_unit(void **state)
{
    static const char text[] =
        "; what a file may say\n[scenario]\nname = mine\nline = two words\nnodes = 4321\nduration = 2h\nrecover = 5m\n"
        "[users]\nlookup_every = 90s\nput_every=10m\nget_every = 500ms # often\n"
        "[network]\nlatency = aws\njitter = 12%\nloss = 1.25%\nduplicate = 0.0001%\nburst_gap = 1m\nburst_length = 2s\n"
        "burst_loss = 50%\nup = 512kbit\ndown = 20Mbit\nqueue = 32KiB\nmtu = 1280\nmtu_share = 3%\n"
        "[churn]\nmodel = ipfs\ncore = 40%\nsession = pareto shape 1.5 least 10m\nday = 60%\ncrowd = 80%\ncrowd_at = "
        "50%\n"
        "crowd_within = 30s\ncrash = 10%\ncrash_at = 7m\nrestart_within = 20m\nrestart_down = 15s\n"
        "[partition]\nkind = flapping\ngroups = 3\nat = 10m\nfor = 5m\ntime = 20s\n"
        "[nat]\nsymmetric = 20%\ncarrier = 10%\ntimeout = 30s\nrebind_every = 10m\npreserve_port = no\nhairpin = yes\n"
        "[clock]\nwrong = 30%\ndrift_ppm = 200\njump = 3h\nfreeze_every = 1h\nfreeze_for = 20s\n"
        "[disk]\nslow = 5%\nslow_by = 400ms\nerror = 0.5%\nforget = 100%\ntorn = 30%\nfull = 20%\nfull_for = 10m\n"
        "rot_every = 20m\nspare_last_copy = no\n";
    struct gn_text_error e;
    struct gn_scenario s;

    (void)state;
    if (parse(&s, &e, text) != GN_OK) {
        fail_msg("line %u: %s", e.line, e.why);
    }
    assert_string_equal(s.name, "mine");
    assert_string_equal(s.line, "two words");
    assert_int_equal(s.nodes, 4321);
    assert_int_equal(s.recover, GN_MINUTES(5));
    assert_int_equal(s.get_every, GN_MS(500));
    assert_int_equal(s.net.latency, GN_LATENCY_AWS);
    assert_int_equal(s.net.loss_ppm, 12500);
    assert_int_equal(s.net.duplicate_ppm, 1);
    assert_int_equal(s.net.burst_us, GN_SECONDS(2));
    assert_int_equal(s.net.up_kbit, 512);
    assert_int_equal(s.net.down_kbit, 20000);
    assert_int_equal(s.net.queue_bytes, 32768);
    assert_int_equal(s.churn.core_percent, 40);
    assert_int_equal(s.churn.fresh_percent, 50); /* of the model */
    assert_int_equal(s.churn.session.kind, GN_DISTRIBUTION_PARETO);
    assert_int_equal(s.cluster_at.percent, 50);
    assert_int_equal(s.crash_at.at, GN_MINUTES(7));
    assert_int_equal(gn_scenario_when(&s.cluster_at, GN_HOURS(2)), GN_HOURS(1));
    assert_int_equal(gn_scenario_when(&s.crash_at, GN_MINUTES(5)), GN_MINUTES(5));
    assert_int_equal(s.cut_kind, GN_GROUPS_FLAPPING);
    assert_int_equal(s.cut_time, GN_SECONDS(20));
    assert_int_equal(s.nat_percent[GN_NAT_SYMMETRIC], 20);
    assert_int_equal(s.net.nat_preserve, 0);
    assert_int_equal(s.net.nat_hairpin, 1);
    assert_int_equal(s.jump, GN_HOURS(3));
    assert_int_equal(s.net.disk_forget_ppm, 1000000);
    assert_int_equal(s.net.disk_spare, 0);
}

static void a_file_may_begin_with_another_scenario(void **state)
{
    struct gn_text_error e;
    struct gn_scenario s;

    (void)state;
    assert_int_equal(parse(&s, &e, "[scenario]\nlike = churn\nname = worse\n[network]\nloss = 5%\n"), GN_OK);
    assert_int_equal(s.net.loss_ppm, 50000);
    assert_int_equal(s.net.reorder_ppm, 10000);
    assert_int_equal(s.churn.session.scale, GN_HOURS(1));
    assert_string_equal(s.name, "worse");
}

static void a_matrix_is_named_by_its_file(void **state)
{
    char text[GN_SCENARIO_TEXT_MAX];
    struct gn_text_error e;
    struct gn_scenario s;

    (void)state;
    assert_int_equal(parse(&s, &e, "[network]\nlatency = data/mine.csv\n[churn]\ntrace = who.txt\n"), GN_OK);
    assert_int_equal(s.net.latency, GN_LATENCY_MATRIX);
    assert_string_equal(s.latency_file, "data/mine.csv");
    assert_string_equal(s.trace_file, "who.txt");
    (void)gn_scenario_print(text, sizeof text, &s);
    assert_non_null(strstr(text, "latency = data/mine.csv\n"));
}

static void what_is_wrong_is_told_with_its_line_and_what_is_allowed(void **state)
{
    static const struct {
        const char *text;
        unsigned line;
        const char *why;
    } bad[] = {
        {"[weather]\n", 1, "[scenario], [users], [network], [churn], [partition], [nat], [clock], [disk]"},
        {"[nat\n", 1, "expected '[section]'"},
        {"[\n", 1, "expected '[section]'"},
        {"nodes = 5\n", 1, "a [section] must come before"},
        {"[network]\nloss\n", 2, "name = value"},
        {"[network]\n\nlos = 1%\n", 3, "[network] has no setting 'los': expected one of latency, jitter, loss"},
        {"[network]\nloss = 1\n", 2, "a percentage like 0.1%, from 0% to 100%"},
        {"[network]\nloss = 101%\n", 2, "from 0% to 100%"},
        {"[network]\nloss = 0.00001%\n", 2, "a percentage"},
        {"[network]\nloss = -1%\n", 2, "a percentage"},
        {"[network]\nloss = 1%\nloss = 2%\n", 3, "'loss' is set twice"},
        {"[network]\nup = 20\n", 2, "512kbit, 20Mbit or 1Gbit"},
        {"[network]\nup = 200Gbit\n", 2, "at most 100Gbit"},
        {"[network]\nqueue = 5GiB\n", 2, "a size like"},
        {"[network]\nlatency = moon\n", 2, "one of cities, aws, plane, or the name of a .csv file"},
        {"[network]\nfidelity = real\n", 2, "one of model, sealed, quic"},
        {"[scenario]\nnodes = 19\n", 2, "a number from 20 to 1048576"},
        {"[scenario]\nnodes = 1048577\n", 2, "a number from 2 to 1048576"},
        {"[scenario]\nname = a/b\n", 2, "a name of letters"},
        {"[scenario]\nduration = 30s\n", 2, "from 1m to 31d"},
        {"[scenario]\nnodes = 50\nlike = churn\n", 3, "must be the first setting"},
        {"[scenario]\nlike = chrun\n", 2, "one of lookup, churn"},
        {"[churn]\nsession = 1h\n", 2, "'exponential median 84s'"},
        {"[churn]\nmodel = wild\n", 2, "one of none, kad, files, ipfs, opendht, bamboo"},
        {"[churn]\ncrash_at = 96%\n", 2, "1% to 95% of the duration"},
        {"[partition]\nkind = round\n", 2, "one of islands, one-way, flapping, clogged, chain"},
        {"[partition]\ngroups = 9\n", 2, "from 2 to 8"},
        {"[partition]\nkind = clogged\nfor = 5m\n", 0, "requires the setting 'time'"},
        {"[nat]\nsymmetric = 60%\ncarrier = 50%\n", 0, "110%, but the maximum is 100%"},
        {"[nat]\nhairpin = maybe\n", 2, "yes or no"},
        {"[network]\nburst_gap = 5s\n", 0, "must be set together"},
        {"[clock]\nfreeze_every = 5m\n", 0, "must be set together"},
        {"[users]\nget_every = 5m\n", 0, "nothing to read"},
        {"[disk]\nrot_every = 1us\n", 0, "at least 10ms"},
        {"[churn]\nsession = fixed 0s\noffline = fixed 0s\n", 0, "add up to at least one second"},
        {"[churn]\nsession = exponential mean 1us\noffline = fixed 1ms\n", 0, "add up to at least one second"},
        {"[scenario]\ncalm = yes\n[network]\nloss = 1%\n", 0, "cannot be combined with faults"},
        {"[scenario]\ncalm = yes\n[network]\nburst_gap = 30s\nburst_length = 5s\nburst_loss = 90%\n", 0,
         "cannot be combined with faults"},
        {"[scenario]\ncalm = yes\n[nat]\nunsure = 30%\n", 0, "cannot be combined with faults"},
        {"[scenario]\ncalm = yes\n[partition]\nfor = 1m\n", 0, "cannot be combined with faults"},
    };
    struct gn_text_error e;
    struct gn_scenario s;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_int_equal(parse(&s, &e, bad[i].text), GN_E_INVALID);
        if (e.line != bad[i].line || !strstr(e.why, bad[i].why)) {
            fail_msg("%s-> line %u: %s", bad[i].text, e.line, e.why);
        }
    }
}

static void noise_is_refused_or_taken_but_never_more_than_read(void **state)
{
    static const char base[] = "[network]\nloss = 1%\nup = 5Mbit\n[churn]\nsession = weibull shape 0.7 scale 1h\n";
    struct gn_text_error e;
    struct gn_scenario s;

    (void)state;
    for (uint64_t i = 0; i < 20000; i++) {
        uint64_t draw = gn_draw(4, 0, GN_DRAW_FAULT, i);
        size_t len = 1U + gn_draw_below(gn_draw_mix(draw), sizeof base - 1U);
        uint8_t *text = malloc(len); /* exactly as long, for the sanitizer */
        assert_non_null(text);
        memcpy(text, base, len);
        text[gn_draw_below(gn_draw_mix(draw + 1U), (uint32_t)len)] = (uint8_t)draw;
        text[gn_draw_below(gn_draw_mix(draw + 2U), (uint32_t)len)] = (uint8_t)(draw >> 8U);
        enum gn_err err = gn_scenario_parse(&s, &e, gn_slice_of(text, len));
        assert_true(err == GN_OK || (err == GN_E_INVALID && e.why[0] != '\0'));
        free(text);
    }
}

static void regions_settings_and_demands_are_read(void **state)
{
    struct gn_text_error e;
    struct gn_scenario s, again;
    char text[GN_SCENARIO_TEXT_MAX];

    (void)state;
    assert_int_equal(parse(&s, &e,
                           "[overlay]\nk = 8\nalpha = 3\nreplicas = 5\nslow = 300ms\ntimeout = 2s\nrefresh = 30m\n"
                           "[regions]\nplaces = Frankfurt 30%, Singapore 45%\ngone = Singapore\ngone_for = 1h\n"
                           "cut = Frankfurt\ncut_from = Singapore\ncut_for = 10m\n[users]\nlookup_every = 1m\n"
                           "[pass]\nlookups_right = 99.5%\nlookup_p95 = 2s\ntraffic = 300\n"),
                     GN_OK);
    assert_int_equal(s.net.k, 8);
    assert_int_equal(s.net.refresh_s, 1800);
    assert_int_equal(gn_regions_percent(s.net.regions[1]), 45);
    assert_true(s.gone_region == 2 && s.severed_region == 1 && s.severed_from == 2);
    assert_int_equal(s.pass.lookups_right, 995000);
    (void)gn_scenario_print(text, sizeof text, &s);
    assert_int_equal(parse(&again, &e, text), GN_OK);
    assert_memory_equal(&again.net, &s.net, sizeof s.net);
    static const struct {
        const char *text, *why;
    } wrong[] = {{"[regions]\nplaces = Paris 30%, Atlantis 30%\n", "unknown city 'Atlantis'"},
                 {"[regions]\nplaces = Paris 60%, Rome 60%\n", "add up to 120%"},
                 {"[regions]\nplaces = Paris 30, Rome 60%\n", "'30' is not a percentage"},
                 {"[regions]\nplaces = Paris 30%, Paris 60%\n", "twice"},
                 {"[pass]\nlookup_p50 = 1s\n", "lookup_every, which is not set"},
                 {"[pass]\nreads_found = 99%\n", "get_every, which is not set"},
                 {"[pass]\nvalues_kept = 99%\n", "put_every, which is not set"},
                 {"[hostile]\nkind = eclipse\n", "'share' or 'sybils', which is not set"}};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_int_equal(parse(&s, &e, wrong[i].text), GN_E_INVALID);
        assert_non_null(strstr(e.why, wrong[i].why));
    }
    assert_int_equal(parse(&s, &e, "[regions]\nplaces = Paris 60%\ngone = Rome\n"), GN_E_INVALID);
    assert_int_equal(parse(&s, &e, "[regions]\nplaces = Paris 60%\ngone = Paris\n"), GN_E_INVALID);
}

static void an_mtu_that_no_node_could_use_is_refused_with_the_reason(void **state)
{
    struct gn_text_error e;
    struct gn_scenario s;

    (void)state;
    assert_int_equal(parse(&s, &e, "[network]\nmtu = 600\nmtu_share = 20%\n"), GN_E_INVALID);
    assert_non_null(strstr(e.why, "1280"));
    assert_int_equal(parse(&s, &e, "[network]\nmtu = 1280\nmtu_share = 20%\n"), GN_OK);
}

static void a_text_that_is_too_long_is_refused(void **state)
{
    static char text[GN_SCENARIO_TEXT_MAX + 2U];
    struct gn_text_error e;
    struct gn_scenario s;

    (void)state;
    memset(text, '\n', sizeof text - 1U);
    assert_int_equal(parse(&s, &e, text), GN_E_LIMIT);
    text[GN_SCENARIO_TEXT_MAX] = '\0';
    assert_int_equal(parse(&s, &e, text), GN_OK);
}

static void what_does_not_fit_is_cut_and_told(void **state)
{
    char text[40];
    size_t len = gn_scenario_print(text, sizeof text, gn_scenario_find("churn"));

    (void)state;
    assert_true(len > sizeof text);
    assert_int_equal(strlen(text), sizeof text - 1U);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_empty_file_is_a_quiet_network),
        cmocka_unit_test(each_scenario_parses_back_from_what_is_printed),
        cmocka_unit_test(every_knob_is_read_in_its_unit),
        cmocka_unit_test(a_file_may_begin_with_another_scenario),
        cmocka_unit_test(a_matrix_is_named_by_its_file),
        cmocka_unit_test(what_is_wrong_is_told_with_its_line_and_what_is_allowed),
        cmocka_unit_test(noise_is_refused_or_taken_but_never_more_than_read),
        cmocka_unit_test(regions_settings_and_demands_are_read),
        cmocka_unit_test(an_mtu_that_no_node_could_use_is_refused_with_the_reason),
        cmocka_unit_test(a_text_that_is_too_long_is_refused),
        cmocka_unit_test(what_does_not_fit_is_cut_and_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
