/* tests/unit/sim/test_plan_text.c - a plan that is written reads back the same; everything else is refused with a line
 * and a reason. */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sim/replay/plan_parse.h"
#include "sim/replay/plan_text.h"
#include "sim/run/action.h"
#include "sim/run/expand.h"
#include "sim/run/sim.h"
#include "tests/support/failing_alloc.h"

#define HEAD \
    "ghostnet plan 1\nbuild x\nscenario s\nseed 7\nnodes 20\nbegin 1.0\nwork-end 2.0\nend 9.000000\nrecover never\n" \
    "calm no\nkeep-tables yes\nnet loss=1 jitter=2\n"

static char *write_plan(const struct gn_plan *p)
{
    char *text = malloc(GN_PLAN_TEXT_HEAD_MAX + (p->len + 1U) * GN_PLAN_TEXT_LINE_MAX);
    size_t len;

    assert_non_null(text);
    len = gn_plan_text_head(text, p);
    for (size_t i = 0; i < p->len; i++) {
        len += gn_plan_text_entry(text + len, &p->entries[i]);
    }
    len += gn_plan_text_end(text + len, p->len);
    assert_int_equal(strlen(text), len);
    return text;
}

static enum gn_err parse(struct gn_plan *p, struct gn_text_error *e, const char *text)
{
    memset(e, 0, sizeof *e);
    gn_plan_init(p, gn_alloc_default());
    return gn_plan_parse(p, e, gn_slice_str(text));
}

static void the_plan_of_every_scenario_reads_back_the_same(void **state)
{
    (void)state;
    for (const struct gn_scenario *s = gn_scenarios; s->name[0] != '\0'; s++) {
        struct gn_plan a, b;
        struct gn_plan_head head;
        struct gn_text_error e;
        gn_plan_init(&a, gn_alloc_default());
        gn_expand_head(&head, s, 40, 11, GN_MINUTES(10));
        assert_int_equal(gn_expand_all(&a, &head, s, NULL), GN_OK);
        (void)snprintf(a.build, sizeof a.build, "0.1.0-test");
        a.result = (struct gn_plan_result){
            .hash = 0xdeadbeef, .violated = 2, .failed_at = 5, .invariant = "table.sound", .why = "node 3: ; # odd"};
        char *text = write_plan(&a);
        assert_int_equal(parse(&b, &e, text), GN_OK);
        assert_int_equal(a.len, b.len);
        assert_memory_equal(a.entries, b.entries, a.len * sizeof *a.entries);
        assert_string_equal(b.head.scenario, s->name);
        assert_int_equal(b.head.seed, 11);
        assert_int_equal(b.head.end, head.end);
        assert_int_equal(b.head.recover, head.recover);
        assert_int_equal(b.head.calm, head.calm);
        assert_int_equal(b.head.keep_tables, head.keep_tables);
        assert_memory_equal(&b.head.net, &head.net, sizeof head.net);
        assert_int_equal(b.result.hash, 0xdeadbeef);
        assert_string_equal(b.result.invariant, "table.sound");
        assert_string_equal(b.result.why, "node 3: _ _ odd");
        assert_string_equal(b.build, "0.1.0-test");
        char *again = write_plan(&b);
        b.result.why[0] = '\0';
        assert_string_equal(text, again);
        free(again);
        free(text);
        gn_plan_fini(&a);
        gn_plan_fini(&b);
    }
}

static void a_plan_written_by_hand_is_read(void **state)
{
    struct gn_plan p;
    struct gn_text_error e;

    (void)state;
    assert_int_equal(parse(&p, &e,
                           "# by hand\r\n\n" HEAD "entries # here\n 0 3 start fresh\n0.5\t* cut\n"
                           "0.5 * net loss to=900\n1.25 3 lookup target=00000000DEADbeef\n"
                           "1.250001 4 put value=0 bytes=17\n\nend 5 \n"),
                     GN_OK);
    assert_int_equal(p.len, 5);
    assert_int_equal(p.head.net.loss_ppm, 1);
    assert_int_equal(p.head.net.jitter_percent, 2);
    assert_int_equal(p.head.net.reorder_ppm, 0);
    assert_int_equal(p.head.recover, GN_TIME_NEVER);
    assert_true(p.head.keep_tables && !p.head.calm);
    assert_int_equal(p.entries[3].args[0], 0xdeadbeef);
    assert_int_equal(p.entries[4].at, 1250001);
    assert_int_equal(p.entries[2].args[0], 900);
    assert_string_equal(p.result.invariant, "");
    assert_int_equal(gn_plan_places(&p), 1);
    gn_plan_fini(&p);
}

struct wrong {
    const char *text;
    unsigned line;
    const char *said;
};

static const struct wrong wrongs[] = {
    {"", 0, "not a plan"},
    {"ghostnet sheet 1\n", 1, "not a plan"},
    {"ghostnet plan\n", 1, "not a plan"},
    {"ghostnet plan 2\n", 1, "version 2"},
    {"ghostnet plan 1\n", 1, "truncated"},
    {"ghostnet plan 1\nseed 1\n", 2, "'seed' instead of 'build'"},
    {"ghostnet plan 1\nbuild\n", 2, "no value"},
    {"ghostnet plan 1\nbuild a b\n", 2, "one value"},
    {"ghostnet plan 1\nbuild 0123456789012345678901234567890123\n", 2, "too long"},
    {"ghostnet plan 1\nbuild \x01\n", 2, "printable"},
    {"ghostnet plan 1\nbuild x\nscenario s\nseed -1\n", 4, "invalid seed '-1'"},
    {"ghostnet plan 1\nbuild x\nscenario s\nseed 7\nnodes 0\n", 5, "from 1 to 1048576"},
    {"ghostnet plan 1\nbuild x\nscenario s\nseed 7\nnodes 1048577\n", 5, "from 1 to 1048576"},
    {"ghostnet plan 1\nbuild x\nscenario s\nseed 7\nnodes 7\nbegin never\n", 6, "seconds"},
    {"ghostnet plan 1\nbuild x\nscenario s\nseed 7\nnodes 7\nbegin 1.1234567\n", 6, "seconds"},
    {"ghostnet plan 1\nbuild x\nscenario s\nseed 7\nnodes 7\nbegin 99999999\n", 6, "seconds"},
    {"ghostnet plan 1\nbuild x\nscenario s\nseed 7\nnodes 7\nbegin 3\nwork-end 2\nend 9\nrecover never\ncalm no\n"
     "keep-tables no\nnet\nentries\n",
     13, "before begin"},
    {"ghostnet plan 1\nbuild x\nscenario s\nseed 7\nnodes 7\nbegin 1\nwork-end 2\nend 9\nrecover 5\ncalm maybe\n", 10,
     "yes or no"},
    {HEAD "net loss=1\n", 13, "'net' instead of 'entries'"},
    {HEAD "hash 123\n", 13, "16 hexadecimal"},
    {HEAD "entries\n", 13, "'end 0' is missing"},
    {HEAD "entries\nend 1\n", 14, "line is wrong"},
    {HEAD "entries\nend\n", 14, "line is wrong"},
    {HEAD "entries\nend 0\nend 0\n", 15, "after the 'end' line"},
    {HEAD "entries\n1\n", 14, "a time, a node number"},
    {HEAD "entries\n1 1\n", 14, "a time, a node number"},
    {HEAD "entries\nsoon 1 crash\n", 14, "invalid time 'soon'"},
    {HEAD "entries\n9.1 1 crash\n", 14, "invalid time '9.1'"},
    {HEAD "entries\n2 1 crash\n1 1 crash\n", 15, "back in time"},
    {HEAD "entries\n1 20 crash\n", 14, "from 0 to 19"},
    {HEAD "entries\n1 * crash\n", 14, "expected a node number"},
    {HEAD "entries\n1 1 cut\n", 14, "affects the whole network"},
    {HEAD "entries\n1 1 explode\n", 14, "unknown action 'explode'"},
    {HEAD "entries\n1 1 start\n", 14, "expected one of fresh, again"},
    {HEAD "entries\n1 1 start stale\n", 14, "expected one of fresh, again"},
    {HEAD "entries\n1 1 crash now\n", 14, "unexpected argument 'now'"},
    {HEAD "entries\n1 1 lookup\n", 14, "requires the argument target="},
    {HEAD "entries\n1 1 lookup target\n", 14, "name=value"},
    {HEAD "entries\n1 1 lookup value=1\n", 14, "not 'value'"},
    {HEAD "entries\n1 1 lookup target=12\n", 14, "16 hexadecimal"},
    {HEAD "entries\n1 1 lookup target=00000000deadbeeg\n", 14, "16 hexadecimal"},
    {HEAD "entries\n1 1 put value=1 bytes=0\n", 14, "from 1 to 5000"},
    {HEAD "entries\n1 1 put value=1 bytes=5001\n", 14, "from 1 to 5000"},
    {HEAD "entries\n1 1 put value=4294967296 bytes=1\n", 14, "invalid value"},
    {HEAD "entries\n1 * net speed to=1\n", 14, "expected one of loss"},
    {HEAD "entries\n1 * net loss to=4294967296\n", 14, "from 0 to 4294967295"},
};

static void everything_else_is_refused_with_its_line_and_a_reason(void **state)
{
    struct gn_text_error e;
    struct gn_plan p;

    (void)state;
    for (size_t i = 0; i < sizeof wrongs / sizeof wrongs[0]; i++) {
        enum gn_err err = parse(&p, &e, wrongs[i].text);
        bool right = err != GN_OK && e.line == wrongs[i].line && strstr(e.why, wrongs[i].said) && p.len == 0;
        if (!right) {
            print_message("%s\n-> %s, line %u: %s\n", wrongs[i].text, gn_err_name(err), e.line, e.why);
        }
        assert_true(right);
        gn_plan_fini(&p);
    }
    assert_int_equal(parse(&p, &e, "ghostnet plan 2\n"), GN_E_VERSION);
}

/* Cut anywhere, a plan is refused. */
static void a_truncated_plan_is_never_taken_for_a_whole_one(void **state)
{
    const char *whole = HEAD "entries\n0 3 start fresh\n0.5 * cut\n1.25 3 lookup target=00000000deadbeef\nend 3\n";
    char text[512];
    struct gn_text_error e;
    struct gn_plan p;

    (void)state;
    assert_int_equal(parse(&p, &e, whole), GN_OK);
    gn_plan_fini(&p);
    for (size_t len = 0; len + 1U < strlen(whole); len++) { /* the last line's end may be missing */
        memcpy(text, whole, len);
        text[len] = '\0';
        assert_int_not_equal(parse(&p, &e, text), GN_OK);
        assert_true(e.why[0] != '\0');
        gn_plan_fini(&p);
    }
}

static void a_failing_allocation_is_told(void **state)
{
    struct gn_failing_alloc fa;
    struct gn_text_error e;
    struct gn_plan p;

    (void)state;
    gn_failing_alloc_init(&fa, 1);
    gn_plan_init(&p, &fa.alloc);
    assert_int_equal(gn_plan_parse(&p, &e, gn_slice_str(HEAD "entries\n0 3 start fresh\nend 1\n")), GN_E_NO_MEMORY);
    assert_true(e.why[0] != '\0');
    assert_int_equal(fa.live, 0);
}

static enum gn_err parse_paint(struct gn_plan *p, struct gn_text_error *e, const char *arguments)
{
    static const struct gn_action_option options[] = {
        {"red", 255, NULL}, {"litres", UINT32_MAX, NULL}, {"gloss", 0, "no|yes"}, {"coats", 3, NULL}, {0}};
    static const struct gn_action actions[] = {{.name = "paint", .options = options}, {0}};
    char text[200];

    (void)snprintf(text, sizeof text, "ghostnet plan 1\nentries\n1.5 2 paint %s\nend 1\n", arguments);
    *p =
        (struct gn_plan){.alloc = gn_alloc_default(), .actions = actions, .head = {.nodes = 3, .end = GN_PLAN_END_MAX}};
    return gn_plan_parse(p, e, gn_slice_str(text));
}

static void options_have_any_order_and_are_checked(void **state)
{
    static const char *const invalid[][2] = {{"red=256", "from 0 to 255"},
                                             {"gloss=ye", "expected no|yes"},
                                             {"gloss=", "expected no|yes"},
                                             {"blue=1", "unexpected argument"},
                                             {"red", "name=value"}};
    char line[GN_PLAN_TEXT_LINE_MAX];
    struct gn_text_error e;
    struct gn_plan p;

    (void)state;
    assert_int_equal(parse_paint(&p, &e, "coats=3 gloss=yes litres=4294967295"), GN_OK);
    (void)gn_plan_text_action(line, p.actions, &p.entries[0]);
    assert_string_equal(line, "1.500000 2 paint red=0 litres=4294967295 gloss=yes coats=3\n");
    gn_plan_fini(&p);
    for (size_t i = 0; i < GN_ARRAY_LEN(invalid); i++) {
        assert_int_equal(parse_paint(&p, &e, invalid[i][0]), GN_E_INVALID);
        assert_non_null(strstr(e.why, invalid[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_plan_of_every_scenario_reads_back_the_same),
        cmocka_unit_test(a_plan_written_by_hand_is_read),
        cmocka_unit_test(everything_else_is_refused_with_its_line_and_a_reason),
        cmocka_unit_test(a_truncated_plan_is_never_taken_for_a_whole_one),
        cmocka_unit_test(a_failing_allocation_is_told),
        cmocka_unit_test(options_have_any_order_and_are_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
