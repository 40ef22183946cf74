/* tests/unit/overlay/test_gossip_outdated.c - a neighbour whose report is too short leaves the topic until its upgrade.
 */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/gossip/audience.h"
#include "tests/support/gossip_bus.h"

#define OLD 2U             /* This member sends no report of its own before its upgrade. */
#define REPORT_OF_0_7 96U  /* The text "interest", ten filters and one marker. */
#define REPORT_OF_0_8 104U /* Release 0.8.0 has added the second marker. */

static struct gossip_bus bus;
static struct gn_log logger;
static unsigned warnings, reports;
static bool has_reported[GOSSIP_BUS_MEMBERS];

static void on_log(void *sink, enum gn_log_level level, const char *event, const struct gn_field *fields, size_t len)
{
    (void)sink;
    if (strcmp(event, "gossip.outdated") != 0)
        return;
    assert_true(level == GN_LOG_WARN && len > 0 && gn_id_eq(fields[0].v.id, &bus.members[OLD].contact.id));
    warnings++;
}

static void start(void)
{
    warnings = 0;
    logger = (struct gn_log){.level = GN_LOG_WARN, .sink = on_log};
    gossip_bus_init(&bus, OLD + 1U, gn_alloc_default());
    bus.members[0].env.log = &logger;
    for (size_t i = 0; i <= OLD; i++) {
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
        if (i != OLD)
            gn_gossip_set_interest(bus.members[i].engine, &bus.topic, 1);
    }
    gossip_bus_run(&bus, GN_SECONDS(10));
}

static bool is_old_member_a_neighbour(void)
{
    struct gn_gossip_neighbour list[GN_GOSSIP_ACTIVE_MAX];
    const size_t len = gn_gossip_neighbours(bus.members[0].engine, &bus.topic, list, GN_ARRAY_LEN(list));
    for (size_t i = 0; i < len; i++)
        if (gn_id_eq(&list[i].contact.id, &bus.members[OLD].contact.id))
            return true;
    return false;
}

static void receive_frame(const struct gn_gossip_frame *frame)
{
    uint8_t bytes[256];
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_FRAME,
                                       .peer = bus.members[OLD].contact,
                                       .data = gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, frame))};
    assert_int_equal(gossip_bus_step(&bus, 0, in), GN_OK);
}

/* Member 0 receives a report of `len` bytes, whose markers are 0, from the old member. */
static void receive_report(size_t len)
{
    uint8_t ids[REPORT_OF_0_8 + 8U] = {0};
    assert_true(is_old_member_a_neighbour());
    gn_store_u64(ids, GN_GOSSIP_INTEREST_ID);
    receive_frame(&(struct gn_gossip_frame){.type = GN_GOSSIP_GRAFT,
                                            .topic = gn_load_u64(bus.topic.b),
                                            .flags = GN_GOSSIP_OLD,
                                            .data = gn_slice_of(ids, len)});
}

static void only_a_report_that_is_shorter_than_that_of_0_8_0_ends_the_link(void **state)
{
    (void)state;
    for (size_t len = 8; len <= REPORT_OF_0_8 + 8U; len += 8U) { /* The longest report has a rate. */
        start();
        receive_report(len);
        assert_int_equal(is_old_member_a_neighbour(), len >= REPORT_OF_0_8);
        assert_int_equal(warnings, len < REPORT_OF_0_8);
        assert_int_equal(gn_gossip_counters(bus.members[0].engine)->banned, 0);
        assert_int_equal(gossip_bus_say(&bus, 0, "x", 1), GN_OK);
        assert_int_equal(bus.members[1].heard_len, 1);
        gossip_bus_fini(&bus);
    }
}

static void suggest_old_member(void)
{
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_SUGGEST, .peer = bus.members[OLD].contact};
    assert_int_equal(gossip_bus_step(&bus, 0, in), GN_OK);
}

static void an_upgraded_peer_is_a_neighbour_again_after_20_seconds(void **state)
{
    (void)state;
    start();
    receive_report(REPORT_OF_0_7);
    gn_gossip_set_interest(bus.members[OLD].engine, &bus.topic, 1);
    gossip_bus_run(&bus, GN_SECONDS(18));
    suggest_old_member();
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_false(is_old_member_a_neighbour());
    gossip_bus_run(&bus, GN_SECONDS(2));
    suggest_old_member();
    gossip_bus_run(&bus, GN_SECONDS(5));
    assert_true(is_old_member_a_neighbour());
    assert_int_equal(warnings, 1);
    gossip_bus_fini(&bus);
}

static uint8_t message[256];
static size_t message_len;

static bool hold_messages(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    (void)from;
    (void)to;
    if (bytes[0] != GN_GOSSIP_MESSAGE)
        return true;
    memcpy(message, bytes, len);
    message_len = len;
    return false;
}

/* The publisher has counted such a message as sent. */
static void a_message_that_follows_the_outdated_report_is_still_delivered(void **state)
{
    struct gn_gossip_frame frame;
    (void)state;
    start();
    bus.meddle = hold_messages;
    assert_int_equal(gossip_bus_say(&bus, OLD, "x", 1), GN_OK);
    receive_report(REPORT_OF_0_7);
    assert_int_equal(gn_gossip_frame_read(&frame, gn_slice_of(message, message_len)), GN_OK);
    bus.meddle = NULL;
    receive_frame(&frame);
    assert_int_equal(bus.members[0].heard_len, 1);
    gossip_bus_fini(&bus);
}

static bool forge_messages(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    if (from == 1 && to == 0 && bytes[0] == GN_GOSSIP_MESSAGE)
        bytes[len - 1U] ^= 1U;
    return true;
}

static void the_bans_of_an_outdated_peer_do_not_shorten_the_ban_of_a_forger(void **state)
{
    struct gn_gossip_neighbour list[GN_GOSSIP_ACTIVE_MAX];
    (void)state;
    start();
    bus.meddle = forge_messages;
    for (uint8_t i = 0; i < 4; i++)
        assert_int_equal(gossip_bus_say(&bus, 1, &i, 1), GN_OK);
    assert_int_equal(gn_gossip_counters(bus.members[0].engine)->banned, 1);
    bus.meddle = NULL;
    for (unsigned i = 0; i < 20; i++) { /* This exceeds the number of bans that a view remembers. */
        receive_report(REPORT_OF_0_7);
        gossip_bus_run(&bus, GN_SECONDS(21));
        suggest_old_member();
        gossip_bus_run(&bus, GN_SECONDS(5));
    }
    const struct gn_gossip_input forger = {.type = GN_GOSSIP_IN_SUGGEST, .peer = bus.members[1].contact};
    assert_int_equal(gossip_bus_step(&bus, 0, forger), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(5));
    assert_int_equal(gn_gossip_neighbours(bus.members[0].engine, &bus.topic, list, GN_ARRAY_LEN(list)), 1);
    assert_true(is_old_member_a_neighbour());
    gossip_bus_fini(&bus);
}

/* Checks the frames of member 0 as release 0.8.0 does before it sends batches. */
static bool check_reports(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    struct gn_gossip_frame f;
    (void)data;
    assert_int_equal(gn_gossip_frame_read(&f, gn_slice_of(bytes, len)), GN_OK);
    if (from != 0 || f.type <= GN_GOSSIP_DISCONNECT) /* These frames precede or end the link. */
        return true;
    if (f.type == GN_GOSSIP_GRAFT && gn_gossip_audience_is_report(f.data)) {
        assert_int_equal(f.data.len, REPORT_OF_0_8);
        assert_int_equal(gn_load_u64(f.data.data + 88), 10);
        assert_int_equal(gn_load_u64(f.data.data + 96), 10);
        has_reported[to] = true;
        reports++;
    }
    assert_true(has_reported[to]);
    return true;
}

static void a_link_starts_with_a_report_that_ends_with_both_markers(void **state)
{
    (void)state;
    gossip_bus_init(&bus, 3, gn_alloc_default());
    bus.meddle = check_reports;
    for (size_t i = 0; i < bus.len; i++) {
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
        gn_gossip_set_interest(bus.members[i].engine, &bus.topic, 1);
        assert_int_equal(gossip_bus_say(&bus, 0, "x", 1), GN_OK); /* Each new neighbour has a message to catch up on. */
        gossip_bus_run(&bus, GN_SECONDS(5));
    }
    assert_true(has_reported[1] && has_reported[2] && reports >= 2U);
    gossip_bus_fini(&bus);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_report_that_is_shorter_than_that_of_0_8_0_ends_the_link),
        cmocka_unit_test(an_upgraded_peer_is_a_neighbour_again_after_20_seconds),
        cmocka_unit_test(a_message_that_follows_the_outdated_report_is_still_delivered),
        cmocka_unit_test(the_bans_of_an_outdated_peer_do_not_shorten_the_ban_of_a_forger),
        cmocka_unit_test(a_link_starts_with_a_report_that_ends_with_both_markers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
