/* tests/unit/node/test_folder_state.c - tables of facts, with the state and the delivery step that follow from them. */
#include "base/check.h"
#include "node/folders/delivery_plan.h"
#include "node/folders/report.h"
#include "overlay/folder/engine.h"
#include "tests/support/gn_cmocka.h"

/* Zeroed facts describe an idle node. These macros describe its only other member. */
#define COMPLETE .members = {.known = 1, .reached = 1, .complete = 1, .were_complete = 1}
#define PARTIAL .members = {.known = 1, .reached = 1, .partial = 1}
#define BUSY .members = {.known = 1, .reached = 1, .waiting = true}
#define STUCK .members = {.known = 1, .reached = 1, .stuck_reason = "its disk is full"}
#define ABSENT .members = {.known = 1}
#define NOW 100U

static void expect_row(size_t row, uint64_t actual, uint64_t expected)
{
    if (actual != expected)
        fail_msg("row %zu: expected %llu, got %llu", row, (unsigned long long)expected, (unsigned long long)actual);
}

static void a_node_is_idle_only_without_input_or_faults(void **state)
{
    static const struct gn_folder_status idle = {.state = GN_FOLDER_SYNCED}, missing = {.state = GN_FOLDER_MISSING};
    static const struct gn_folder_status full = {.state = GN_FOLDER_BLOCKED, .error = GN_E_NO_SPACE};
    static const struct gn_folder_status lacking = {.lacks_batches = true};
    static const struct {
        struct gn_folders_local_facts facts;
        enum gn_folders_state state;
        enum gn_folders_cause cause;
    } rows[] = {
        {{.engine = &idle}, GN_FOLDERS_SYNCED, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.engine = &idle, .is_partial = true}, GN_FOLDERS_SYNCED, GN_FOLDERS_CAUSE_PARTIAL},
        {{.engine = &idle, .has_unseen_input = true}, GN_FOLDERS_SYNCING, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.engine = &lacking}, GN_FOLDERS_SYNCING, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.engine = &idle, .publish_error = "full"}, GN_FOLDERS_BLOCKED, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.engine = &idle, .receive_error = "full"}, GN_FOLDERS_BLOCKED, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.engine = &idle, .is_removed = true}, GN_FOLDERS_BLOCKED, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.engine = &missing, .is_removed = true}, GN_FOLDERS_MISSING, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.engine = &full}, GN_FOLDERS_BLOCKED, GN_FOLDERS_CAUSE_DISK_FULL},
        {{.engine = NULL}, GN_FOLDERS_SCANNING, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.start_error = "full"}, GN_FOLDERS_BLOCKED, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.is_paused = true, .start_error = "full"}, GN_FOLDERS_PAUSED, GN_FOLDERS_CAUSE_UNKNOWN},
        {{.is_restored = true}, GN_FOLDERS_PAUSED, GN_FOLDERS_CAUSE_UNKNOWN},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const struct gn_folders_local local = gn_folders_state_local(&rows[i].facts);
        expect_row(i, local.state, rows[i].state);
        expect_row(i, local.cause, rows[i].cause);
    }
}

static void only_a_current_and_equal_report_makes_a_folder_synced(void **state)
{
    static const struct {
        struct gn_probe_report report;
        enum gn_folders_presence presence;
        enum gn_folders_state state;
        size_t known, complete;
    } rows[] = {
        {{0}, GN_FOLDERS_MEMBER_CURRENT, GN_FOLDERS_SYNCED, 1, 1},
        {{.cause = GN_FOLDERS_CAUSE_PARTIAL}, GN_FOLDERS_MEMBER_CURRENT, GN_FOLDERS_SYNCED, 1, 0},
        {{.cause = GN_FOLDERS_CAUSE_LOCAL_RULES}, GN_FOLDERS_MEMBER_CURRENT, GN_FOLDERS_SYNCED, 1, 0},
        {{.mark = 1}, GN_FOLDERS_MEMBER_CURRENT, GN_FOLDERS_SYNCING, 1, 0},
        {{.state = GN_FOLDERS_SCANNING}, GN_FOLDERS_MEMBER_CURRENT, GN_FOLDERS_SYNCING, 1, 0},
        {{.state = GN_FOLDERS_PAUSED}, GN_FOLDERS_MEMBER_CURRENT, GN_FOLDERS_BLOCKED, 1, 0},
        {{0}, GN_FOLDERS_MEMBER_OUTDATED, GN_FOLDERS_SYNCING, 1, 0},
        {{0}, GN_FOLDERS_MEMBER_UNCONFIRMED, GN_FOLDERS_SYNCING, 1, 0},
        {{0}, GN_FOLDERS_MEMBER_UNREACHABLE, GN_FOLDERS_ALONE, 1, 0},
        {{0}, GN_FOLDERS_MEMBER_EXPECTED, GN_FOLDERS_SYNCING, 0, 0},
        {{0}, GN_FOLDERS_MEMBER_CUT_OFF, GN_FOLDERS_BLOCKED, 0, 0},
        {{0}, GN_FOLDERS_MEMBER_IGNORED, GN_FOLDERS_ALONE, 0, 0},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const struct gn_folders_member_facts member = {.presence = rows[i].presence, .report = &rows[i].report};
        struct gn_folders_facts facts = {0};
        gn_folders_state_count(&facts.members, &member, 0);
        expect_row(i, gn_folders_state_decide(&facts).state, rows[i].state);
        expect_row(i, facts.members.known, rows[i].known);
        expect_row(i, facts.members.complete, rows[i].complete);
    }
}

static void each_folder_state_has_its_reason(void **state)
{
    static const struct {
        struct gn_folders_facts facts;
        enum gn_folders_state state;
        enum gn_folders_reason reason;
    } rows[] = {
        {{COMPLETE, .undelivered = 1}, GN_FOLDERS_SYNCED, GN_FOLDERS_REASON_NONE},
        {{PARTIAL}, GN_FOLDERS_SYNCED, GN_FOLDERS_REASON_NONE},
        {{PARTIAL, .undelivered = 1}, GN_FOLDERS_SYNCING, GN_FOLDERS_REASON_SURVEY},
        {{PARTIAL, .undelivered = 1, .unsent_names = "a"}, GN_FOLDERS_ALONE, GN_FOLDERS_REASON_UNSENT},
        {{COMPLETE, .lacks_source = true}, GN_FOLDERS_SYNCING, GN_FOLDERS_REASON_NO_SOURCE},
        {{BUSY}, GN_FOLDERS_SYNCING, GN_FOLDERS_REASON_MEMBER_BUSY},
        {{STUCK}, GN_FOLDERS_BLOCKED, GN_FOLDERS_REASON_MEMBER_STUCK},
        {{ABSENT}, GN_FOLDERS_ALONE, GN_FOLDERS_REASON_NO_MEMBER},
        {{ABSENT, .local.state = GN_FOLDERS_SYNCING}, GN_FOLDERS_ALONE, GN_FOLDERS_REASON_NO_MEMBER},
        {{ABSENT, .local.state = GN_FOLDERS_SYNCING, .pending = 1}, GN_FOLDERS_SYNCING, GN_FOLDERS_REASON_NONE},
        {{STUCK, .local.state = GN_FOLDERS_SCANNING}, GN_FOLDERS_SCANNING, GN_FOLDERS_REASON_NONE},
        {{COMPLETE, .local.state = GN_FOLDERS_HELD}, GN_FOLDERS_HELD, GN_FOLDERS_REASON_DELETIONS},
        {{COMPLETE, .local.state = GN_FOLDERS_BLOCKED}, GN_FOLDERS_BLOCKED, GN_FOLDERS_REASON_PROBLEMS},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const struct gn_folders_decision decision = gn_folders_state_decide(&rows[i].facts);
        expect_row(i, decision.state, rows[i].state);
        expect_row(i, decision.reason, rows[i].reason);
    }
}

static void a_survey_starts_only_when_it_is_needed_and_due(void **state)
{
    static const struct {
        struct gn_folders_delivery_facts facts;
        enum gn_folders_delivery_step step;
    } rows[] = {
        {{COMPLETE, .wants_recheck = true}, GN_DELIVERY_WAIT},
        {{COMPLETE, .undelivered = 1}, GN_DELIVERY_CONFIRM},
        {{COMPLETE, .undelivered = 1, .local.state = GN_FOLDERS_SYNCING}, GN_DELIVERY_WAIT},
        {{BUSY, .undelivered = 1}, GN_DELIVERY_WAIT},
        {{PARTIAL, .wants_recheck = true}, GN_DELIVERY_RECHECK},
        {{PARTIAL, .undelivered = 1, .survey_due = NOW}, GN_DELIVERY_SURVEY_CHANGES},
        {{PARTIAL, .undelivered = 1, .survey_due = NOW + 1U}, GN_DELIVERY_WAIT},
        {{PARTIAL, .undelivered = 1, .survey_due = NOW + 1U, .has_waiters = true}, GN_DELIVERY_SURVEY_CHANGES},
        {{PARTIAL, .undelivered = 1, .surveyed = 1}, GN_DELIVERY_WAIT},
        {{PARTIAL, .undelivered = 1, .surveyed = 1, .has_waiters = true}, GN_DELIVERY_SURVEY_CHANGES},
        {{.phase = GN_DELIVERY_DESELECTING, .until = NOW + 1U}, GN_DELIVERY_SURVEY_REQUEST},
        {{.phase = GN_DELIVERY_FORCING, .survey_due = NOW + 1U}, GN_DELIVERY_WAIT},
        {{.phase = GN_DELIVERY_LEAVING, .awaits_reports = true, .until = NOW + 1U}, GN_DELIVERY_WAIT},
        {{.phase = GN_DELIVERY_LEAVING, .awaits_reports = true, .until = NOW}, GN_DELIVERY_SURVEY_REQUEST},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        expect_row(i, gn_folders_delivery_plan_step(&rows[i].facts, NOW), rows[i].step);
}

static void a_survey_covers_more_without_a_complete_member(void **state)
{
    static const struct {
        struct gn_folders_delivery_facts facts;
        struct gn_folders_delivery_plan plan;
    } rows[] = {
        {{COMPLETE, .phase = GN_DELIVERY_LEAVING}, {.is_conclusive = true}},
        {{COMPLETE, .phase = GN_DELIVERY_FORCING, .is_stopped = true}, {0}},
        {{ABSENT, .phase = GN_DELIVERY_DESELECTING}, {0}},
        {{PARTIAL, .phase = GN_DELIVERY_DESELECTING}, {.includes_received = true, .is_conclusive = true}},
        {{BUSY, .phase = GN_DELIVERY_DESELECTING},
         {.includes_received = true, .may_improve = true, .is_contested = true, .is_conclusive = true}},
        {{STUCK, .phase = GN_DELIVERY_LEAVING},
         {.includes_received = true, .needs_index = true, .is_conclusive = true}},
        {{ABSENT, .phase = GN_DELIVERY_LEAVING, .is_departing = true},
         {.includes_received = true, .may_improve = true, .needs_index = true, .is_conclusive = true}},
    };
    (void)state;
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++) {
        const struct gn_folders_delivery_plan plan = gn_folders_delivery_plan_survey(&rows[i].facts);
        expect_row(i, plan.includes_received, rows[i].plan.includes_received);
        expect_row(i, plan.may_improve, rows[i].plan.may_improve);
        expect_row(i, plan.needs_index, rows[i].plan.needs_index);
        expect_row(i, plan.is_contested, rows[i].plan.is_contested);
        expect_row(i, plan.is_conclusive, rows[i].plan.is_conclusive);
    }
}

static void a_folder_that_needs_a_cut_off_member_is_blocked_and_names_the_cause(void **state)
{
    const struct gn_folders_member_facts member = {.presence = GN_FOLDERS_MEMBER_CUT_OFF};
    struct gn_folders_facts facts = {.local.state = GN_FOLDERS_SYNCING, .lacks_source = true};
    char text[200];
    (void)state;
    assert_int_equal(gn_folders_state_decide(&facts).state, GN_FOLDERS_ALONE);
    gn_folders_state_count(&facts.members, &member, 0);
    assert_int_equal(gn_folders_state_decide(&facts).state, GN_FOLDERS_BLOCKED);
    facts.pending = 1;
    assert_int_equal(gn_folders_state_decide(&facts).state, GN_FOLDERS_SYNCING);
    facts.local.fault = "the folder is waiting for its first sync with another member";
    const struct gn_folders_decision decision = gn_folders_state_decide(&facts);
    assert_int_equal(decision.state, GN_FOLDERS_BLOCKED);
    gn_folders_state_explain(text, sizeof text, &facts, decision.reason, "nas");
    assert_string_equal(text,
                        "the member nas is not in sync, because it runs a release before 0.8.0, and must be upgraded");
    facts.members.waiting = true; /* Another member can still deliver the folder. */
    assert_int_equal(gn_folders_state_decide(&facts).state, GN_FOLDERS_SYNCING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_is_idle_only_without_input_or_faults),
        cmocka_unit_test(only_a_current_and_equal_report_makes_a_folder_synced),
        cmocka_unit_test(each_folder_state_has_its_reason),
        cmocka_unit_test(a_survey_starts_only_when_it_is_needed_and_due),
        cmocka_unit_test(a_survey_covers_more_without_a_complete_member),
        cmocka_unit_test(a_folder_that_needs_a_cut_off_member_is_blocked_and_names_the_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
