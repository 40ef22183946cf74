/* tests/unit/overlay/test_gossip_backpressure.c - a neighbour whose stream is full slows the publisher and loses
 * nothing. */
#include "tests/support/gn_cmocka.h"

#include "overlay/gossip/core.h"
#include "tests/support/gossip_bus.h"

static struct gossip_bus bus;

static void join_three_members(void)
{
    gossip_bus_init(&bus, 3, gn_alloc_default());
    for (size_t i = 0; i < 3; i++)
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(5));
}

static void set_stream(size_t from, size_t to, enum gn_gossip_input_type type)
{
    assert_int_equal(
        gossip_bus_step(&bus, from, (struct gn_gossip_input){.type = type, .peer = bus.members[to].contact}), GN_OK);
}

#define BUDGET ((size_t)1 << 20)
static const uint8_t kilobyte[1024U - GN_GOSSIP_MESSAGE_HEAD - GN_GOSSIP_FRAME_COST]; /* Its frame costs 1 KiB. */

static unsigned publish_kilobytes(size_t member, enum gn_gossip_input_type type, unsigned count)
{
    const struct gn_gossip_input in = {.type = type, .data = gn_slice_of(kilobyte, sizeof kilobyte)};
    unsigned accepted = 0;
    gn_gossip_set_budget(bus.members[member].engine, BUDGET);
    while (accepted < count && gossip_bus_step(&bus, member, in) == GN_OK)
        accepted++;
    return accepted;
}

/* Returns the number of kilobytes that member 0 publishes in ten seconds, if it retries as a node does. */
static unsigned publish_for_ten_seconds(void)
{
    unsigned accepted = 0;
    for (unsigned i = 0; i < 500; i++) {
        accepted += publish_kilobytes(0, GN_GOSSIP_IN_POST, 10);
        gossip_bus_run(&bus, GN_MS(20));
    }
    return accepted;
}

static void a_publisher_waits_for_one_full_neighbour_but_only_down_to_the_floor(void **state)
{
    (void)state;
    for (unsigned is_member = 0; is_member < 2; is_member++) {
        const unsigned floor = 10U * 1024U / (is_member ? 512U : 32U);
        join_three_members();
        for (size_t i = 0; i < 2; i++) {
            gn_gossip_set_budget(bus.members[i].engine, BUDGET);
            gn_gossip_trust(bus.members[i].engine, &bus.topic, &bus.members[2].contact.id, is_member);
        }
        set_stream(0, 2, GN_GOSSIP_IN_FULL);
        set_stream(1, 2, GN_GOSSIP_IN_FULL);
        assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 500), 1024 / 8);
        assert_true(gn_gossip_is_behind(bus.members[0].engine, &bus.topic, &bus.members[2].contact.id));
        assert_false(gn_gossip_is_behind(bus.members[0].engine, &bus.topic, &bus.members[1].contact.id));
        assert_in_range(publish_for_ten_seconds(), floor - 1U, floor + 2U);
        assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST_PROMPT, 1000), 1000);
        gossip_bus_fini(&bus);
    }
}

static void a_slow_program_holds_the_publisher_at_the_floor_and_loses_nothing(void **state)
{
    (void)state;
    join_three_members();
    const struct gn_gossip_counters *slow = gn_gossip_counters(bus.members[2].engine);
    gn_gossip_set_budget(bus.members[2].engine, BUDGET);
    gn_gossip_slow_down(bus.members[2].engine, &bus.topic, GN_GOSSIP_FLOOR_PUBLIC);
    const unsigned accepted = publish_for_ten_seconds();
    assert_in_range(slow->delivered, 319, 323);
    assert_in_range(accepted, 320, 320 + 2U * 128U);
    gn_gossip_slow_down(bus.members[2].engine, &bus.topic, GN_GOSSIP_FLOOR_NONE);
    gossip_bus_run(&bus, GN_MS(100));
    assert_int_equal(slow->delivered, accepted);
    assert_int_equal(slow->missed + slow->limited, 0);
    gn_gossip_slow_down(bus.members[0].engine, &bus.topic, GN_GOSSIP_FLOOR_PUBLIC);
    assert_in_range(publish_for_ten_seconds(), 319, 323);
    gossip_bus_fini(&bus);
}

static void a_slow_program_does_not_delay_the_writes_of_a_third_member(void **)
{
    static const uint8_t data[16000];
    const struct gn_gossip_input post = {.type = GN_GOSSIP_IN_POST, .data = gn_slice_of(data, sizeof data)};
    const struct gossip_bus_member *slow = &bus.members[2];
    unsigned writes = 0;
    join_three_members();
    gn_gossip_slow_down(slow->engine, &bus.topic, GN_GOSSIP_FLOOR_MEMBER);
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(gossip_bus_step(&bus, 0, post), GN_OK);
    for (unsigned i = 0; i < 200; i++) {
        assert_int_equal(gossip_bus_say(&bus, 1, data, 300), GN_OK);
        gossip_bus_run(&bus, GN_MS(50));
    }
    for (size_t i = 0; i < slow->heard_len; i++)
        writes += slow->heard[i].len == 300;
    assert_int_equal(writes, 200);
    assert_in_range(slow->heard_len - writes, 30, 34); /* The burst gets the rest of the floor. */
    gossip_bus_fini(&bus);
}

static void a_write_gives_way_before_a_post_has_to_wait(void **state)
{
    (void)state;
    join_three_members();
    set_stream(0, 2, GN_GOSSIP_IN_FULL);
    set_stream(1, 2, GN_GOSSIP_IN_FULL);
    gn_gossip_set_budget(bus.members[1].engine, BUDGET / 2U);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_PUBLISH, 500), 1024 / 2 / 8);
    assert_int_equal(gn_gossip_counters(bus.members[1].engine)->delivered, 1024 / 2 / 8);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 1), 1);
    assert_true(gn_gossip_is_sending(bus.members[0].engine, &bus.topic));
    gossip_bus_fini(&bus);
}

static void a_subscriber_beyond_the_budget_learns_its_losses_from_each_publisher(void **state)
{
    (void)state;
    join_three_members();
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(publish_kilobytes(i, GN_GOSSIP_IN_POST, 1), 1);
    set_stream(0, 2, GN_GOSSIP_IN_FULL);
    set_stream(1, 2, GN_GOSSIP_IN_FULL);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(publish_kilobytes(i, GN_GOSSIP_IN_POST_PROMPT, 1500), 1500);
        gossip_bus_run(&bus, GN_SECONDS(1));
    }
    set_stream(0, 2, GN_GOSSIP_IN_ROOM);
    set_stream(1, 2, GN_GOSSIP_IN_ROOM);
    gossip_bus_run(&bus, GN_SECONDS(60));
    const struct gn_gossip_counters *counters = gn_gossip_counters(bus.members[2].engine);
    assert_in_range(counters->delivered, 1000, 2U * 1024U + 2U); /* The two caches can hold different frames. */
    assert_int_equal(counters->delivered + counters->missed, 3002);
    assert_int_equal(counters->banned, 0);
    gossip_bus_fini(&bus);
}

static bool drop_requests(void *is_dropping, size_t from, size_t, uint8_t *bytes, size_t)
{
    return !*(bool *)is_dropping || from != 1 || bytes[0] != GN_GOSSIP_NOTES;
}

static void a_subscriber_repeats_a_request_that_gets_no_answer(void **state)
{
    uint8_t bytes[16];
    bool is_dropping = true;
    (void)state;
    gossip_bus_init(&bus, 2, gn_alloc_default());
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(25));
    bus.meddle = drop_requests;
    bus.meddle_data = &is_dropping;
    const struct gn_gossip_frame prune = {.type = GN_GOSSIP_PRUNE, .topic = gn_load_u64(bus.topic.b)};
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_FRAME,
                                       .peer = bus.members[1].contact,
                                       .data = gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &prune))};
    assert_int_equal(gossip_bus_step(&bus, 0, in), GN_OK);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 3), 3);
    gossip_bus_run(&bus, GN_SECONDS(51));
    assert_int_equal(bus.members[1].heard_len, 0);
    is_dropping = false;
    gossip_bus_run(&bus, GN_SECONDS(25));
    assert_int_equal(bus.members[1].heard_len, 3);
    assert_int_equal(gn_gossip_counters(bus.members[1].engine)->missed, 0);
    assert_in_range(gn_gossip_counters(bus.members[1].engine)->grafts, 2, 5);
    gossip_bus_fini(&bus);
}

static void a_publisher_counts_only_the_evicted_posts_that_no_neighbour_was_sent(void **state)
{
    (void)state;
    join_three_members();
    const struct gn_gossip *publisher = bus.members[0].engine;
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST_PROMPT, 1500), 1500);
    gossip_bus_run(&bus, GN_SECONDS(5));
    assert_int_equal(gn_gossip_evicted(publisher, &bus.topic), 0);
    for (size_t i = 1; i < 3; i++)
        set_stream(0, i, GN_GOSSIP_IN_FULL);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST_PROMPT, 1500), 1500);
    for (size_t i = 1; i < 3; i++)
        set_stream(0, i, GN_GOSSIP_IN_ROOM);
    gossip_bus_run(&bus, GN_SECONDS(60));
    assert_in_range(gn_gossip_evicted(publisher, &bus.topic), 1500 - 1024, 1500 - 1024 + 1024 / 64);
    assert_int_equal(gn_gossip_counters(publisher)->evicted, gn_gossip_counters(bus.members[1].engine)->missed);
    gossip_bus_fini(&bus);
}

static void a_publisher_without_neighbours_counts_no_evicted_posts(void **state)
{
    (void)state;
    gossip_bus_init(&bus, 1, gn_alloc_default());
    assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 1500), 1500);
    assert_int_equal(gn_gossip_evicted(bus.members[0].engine, &bus.topic), 0);
    gossip_bus_fini(&bus);
}

static void the_topic_that_holds_the_most_loses_first(void **state)
{
    struct gn_gossip_topic_info small, large;
    (void)state;
    join_three_members();
    const struct gn_id first = bus.topic;
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 100), 100);
    bus.topic.b[0] ^= 1U;
    assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 2000), 2000);
    assert_true(gn_gossip_topic(bus.members[0].engine, &small, &first));
    assert_true(gn_gossip_topic(bus.members[0].engine, &large, &bus.topic));
    assert_int_equal(small.cached, 100);
    assert_in_range(large.cached, 924 - 924 / 64, 924); /* An eviction frees 1/64 of a topic. */
    gossip_bus_run(&bus, GN_MINUTES(11));
    assert_true(gn_gossip_topic(bus.members[0].engine, &large, &bus.topic));
    assert_int_equal(large.cached, 0);
    gossip_bus_fini(&bus);
}

static void held_back_messages_are_sent_when_the_stream_drains(void **state)
{
    (void)state;
    join_three_members();
    set_stream(0, 2, GN_GOSSIP_IN_FULL);
    set_stream(1, 2, GN_GOSSIP_IN_FULL);
    gossip_bus_run(&bus, GN_SECONDS(11));
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(gossip_bus_say(&bus, 0, "x", 1), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(3));
    assert_int_equal(bus.members[2].heard_len, 0);
    set_stream(1, 2, GN_GOSSIP_IN_ROOM);
    assert_true(bus.members[2].heard_len > 0);
    gossip_bus_run(&bus, GN_SECONDS(1)); /* The subscriber may have given its credit to the other neighbour. */
    assert_int_equal(bus.members[2].heard_len, 100);
    assert_int_equal(gn_gossip_counters(bus.members[2].engine)->missed, 0);
    gossip_bus_fini(&bus);
}

static void a_silent_neighbour_gets_more_time_on_a_slow_network(void **state)
{
    (void)state;
    join_three_members();
    gn_gossip_set_patience(bus.members[0].engine, GN_SECONDS(5));
    bus.members[2].silent = true;
    gossip_bus_run(&bus, GN_SECONDS(12));
    assert_int_equal(bus.members[0].down, 0);
    assert_int_equal(bus.members[1].down, 1);
    gossip_bus_run(&bus, GN_SECONDS(10));
    assert_int_equal(bus.members[0].down, 1);
    gossip_bus_fini(&bus);
}

static void join_two_members(void)
{
    gossip_bus_init(&bus, 2, gn_alloc_default());
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(5));
    assert_int_equal(bus.members[0].up, 1);
}

static void pause_subscriber_until_it_is_lost(void)
{
    bus.members[1].silent = true;
    while (bus.members[0].down == 0)
        gossip_bus_run(&bus, GN_MS(100));
}

/* Member 1 claims that it shares no topic with member 0. */
static void send_wrong_pong(uint32_t nonce)
{
    uint8_t bytes[16];
    const struct gn_gossip_frame pong = {.type = GN_GOSSIP_PONG, .nonce = nonce};
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_FRAME,
                                       .peer = bus.members[1].contact,
                                       .data = gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &pong))};
    assert_int_equal(gossip_bus_step(&bus, 0, in), GN_OK);
}

static unsigned count_seconds_until_the_links_are_reset(uint32_t nonce)
{
    unsigned seconds = 0;
    join_two_members();
    for (send_wrong_pong(nonce); bus.members[0].down == 0 && seconds < 100; seconds++) {
        bus.now += GN_SECONDS(1);
        send_wrong_pong(nonce);
    }
    gossip_bus_fini(&bus);
    return seconds;
}

static void only_a_lasting_difference_in_the_shared_topics_resets_the_links(void **state)
{
    (void)state;
    assert_int_equal(count_seconds_until_the_links_are_reset(7), 4);
    assert_int_equal(count_seconds_until_the_links_are_reset(0), 30);
}

static void a_drained_stream_resumes_each_topic_that_is_still_joined(void **state)
{
    static const uint8_t tags[] = {9, 200, 3, 120, 60};
    (void)state;
    join_two_members();
    set_stream(0, 1, GN_GOSSIP_IN_FULL);
    for (size_t i = 0; i < sizeof tags; i++) {
        bus.topic.b[0] = tags[i];
        assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
        assert_int_equal(gossip_bus_join(&bus, 1), GN_OK);
        gossip_bus_run(&bus, GN_SECONDS(1));
    }
    for (size_t i = 0; i < sizeof tags; i++) {
        bus.topic.b[0] = tags[i];
        assert_int_equal(gossip_bus_say(&bus, 0, "x", 1), GN_OK);
    }
    assert_int_equal(gossip_bus_step(&bus, 0, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
    assert_int_equal(bus.members[1].heard_len, 0);
    set_stream(0, 1, GN_GOSSIP_IN_ROOM);
    assert_int_equal(bus.members[1].heard_len, sizeof tags - 1U);
    for (size_t i = 0; i < sizeof tags; i++) {
        bus.topic.b[0] = tags[i];
        assert_int_equal(gossip_bus_say(&bus, 0, "x", 1), i + 1U < sizeof tags ? GN_OK : GN_E_NOT_FOUND);
    }
    gossip_bus_fini(&bus);
}

#define BURST 20000U /* These messages exceed the burst that a receiver permits. */

/* Returns the number of messages that member 0 accepts. */
static unsigned publish_burst(void)
{
    unsigned accepted = 0;
    for (unsigned i = 0; i < BURST; i++)
        accepted += gossip_bus_say(&bus, 0, "x", 1) == GN_OK;
    return accepted;
}

static void the_only_subscriber_receives_every_message_that_was_accepted_during_its_pause(void **state)
{
    (void)state;
    join_two_members();
    pause_subscriber_until_it_is_lost();
    const unsigned accepted = publish_burst();
    assert_int_equal(accepted, BURST);
    gossip_bus_run(&bus, GN_SECONDS(15));
    bus.members[1].silent = false;
    gossip_bus_run(&bus, GN_SECONDS(24));
    assert_int_equal(gossip_bus_say(&bus, 0, "x", 1), GN_OK);
    const struct gn_gossip_counters *counters = gn_gossip_counters(bus.members[1].engine);
    assert_int_equal(counters->delivered, accepted + 1U);
    assert_int_equal(counters->missed, 0);
    gossip_bus_fini(&bus);
}

static void a_publisher_does_not_wait_for_a_subscriber_that_has_left(void **state)
{
    (void)state;
    join_two_members();
    assert_int_equal(gossip_bus_step(&bus, 1, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
    assert_int_equal(publish_burst(), BURST);
    gossip_bus_fini(&bus);
}

static void a_publisher_does_not_wait_for_a_subscriber_that_has_crashed(void **state)
{
    (void)state;
    join_two_members();
    pause_subscriber_until_it_is_lost();
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 5000), 5000);
    gossip_bus_fini(&bus);
}

static void only_own_posts_count_as_unacknowledged(void **state)
{
    const struct gn_id *peer = &bus.members[2].contact.id;
    (void)state;
    join_three_members();
    struct gn_gossip *publisher = bus.members[0].engine;
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 2), 2);
    assert_int_equal(gn_gossip_count_unacknowledged(publisher, &bus.topic, nullptr), 2);
    gossip_bus_run(&bus, GN_MS(20));
    assert_int_equal(gn_gossip_count_unacknowledged(publisher, &bus.topic, nullptr), 0);
    set_stream(0, 2, GN_GOSSIP_IN_FULL);
    set_stream(1, 2, GN_GOSSIP_IN_FULL);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 10), 10);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_PUBLISH, 5), 5);
    assert_int_equal(publish_kilobytes(1, GN_GOSSIP_IN_POST, 5), 5);
    gn_gossip_await_acknowledgements(publisher, &bus.topic);
    gossip_bus_run(&bus, GN_MS(20));
    assert_int_equal(gn_gossip_count_unacknowledged(publisher, &bus.topic, peer), 10);
    assert_int_equal(gn_gossip_count_unacknowledged(publisher, &bus.topic, nullptr), 0);
    set_stream(0, 2, GN_GOSSIP_IN_ROOM);
    gossip_bus_run(&bus, GN_MS(20));
    assert_int_equal(gn_gossip_count_unacknowledged(publisher, &bus.topic, peer), 0);
    gossip_bus_fini(&bus);
}

static bool count_notes(void *count, size_t, size_t, uint8_t *bytes, size_t)
{
    *(unsigned *)count += bytes[0] == GN_GOSSIP_NOTES;
    return true;
}

static void a_message_after_a_pause_and_a_round_are_acknowledged_promptly(void **)
{
    join_two_members();
    const struct gn_gossip *publisher = bus.members[0].engine;
    for (unsigned i = 0; i < 2; i++) {
        gossip_bus_run(&bus, GN_MS(300));
        assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 1), 1);
        gossip_bus_run(&bus, GN_MS(20));
        assert_int_equal(gn_gossip_count_unacknowledged(publisher, &bus.topic, nullptr), 0);
    }
    for (unsigned i = 0; i < 3; i++) { /* The first round makes the feed busy, which is noted immediately. */
        assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 20), 20);
        gossip_bus_run(&bus, GN_MS(25));
        assert_in_range(gn_gossip_count_unacknowledged(publisher, &bus.topic, nullptr), 0, 15);
    }
    gossip_bus_fini(&bus);
}

static void the_notes_of_a_stream_are_collected_unless_the_publisher_waits(void **)
{
    unsigned notes = 0;
    join_two_members();
    struct gn_gossip *publisher = bus.members[0].engine;
    bus.meddle = count_notes;
    bus.meddle_data = &notes;
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 1), 1);
        gossip_bus_run(&bus, GN_MS(30));
    }
    assert_int_equal(notes, 1); /* Only the first message has followed a pause. */

    for (unsigned poll = 0; poll < 3; poll++) {
        gn_gossip_await_acknowledgements(publisher, &bus.topic);
        gossip_bus_run(&bus, GN_MS(1));
        assert_int_equal(gn_gossip_count_unacknowledged(publisher, &bus.topic, nullptr), 0);
    }
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_int_equal(notes, 3); /* The repeated calls have caused one request and one answer. */
    gossip_bus_fini(&bus);
}

static void a_subscriber_that_leaves_at_once_acknowledges_its_last_message(void **)
{
    join_two_members();
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_POST, 1), 1);
    assert_int_equal(gossip_bus_step(&bus, 1, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
    assert_int_equal(gn_gossip_count_unacknowledged(bus.members[0].engine, &bus.topic, nullptr), 0);
    gossip_bus_fini(&bus);
}

static void a_returning_member_delivers_only_its_unseen_messages(void **state)
{
    (void)state;
    join_two_members();
    gossip_bus_run(&bus, GN_MINUTES(2));
    for (size_t i = 0; i < 20; i++)
        assert_int_equal(gossip_bus_say(&bus, i % 2U, "seen", 4), GN_OK);
    pause_subscriber_until_it_is_lost();
    gossip_bus_run(&bus, GN_SECONDS(10));
    set_stream(1, 0, GN_GOSSIP_IN_DOWN);
    assert_int_equal(gossip_bus_say(&bus, 1, "unseen", 6), GN_OK);
    assert_int_equal(bus.members[0].heard_len, 20);
    assert_int_equal(publish_kilobytes(0, GN_GOSSIP_IN_PUBLISH, 5000), 5000);
    bus.members[1].silent = false;
    gossip_bus_run(&bus, GN_MINUTES(2));
    assert_int_equal(gn_gossip_counters(bus.members[0].engine)->delivered, 5021);
    assert_int_equal(gn_gossip_counters(bus.members[0].engine)->received, 11);
    gossip_bus_fini(&bus);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_publisher_waits_for_one_full_neighbour_but_only_down_to_the_floor),
        cmocka_unit_test(a_slow_program_holds_the_publisher_at_the_floor_and_loses_nothing),
        cmocka_unit_test(a_slow_program_does_not_delay_the_writes_of_a_third_member),
        cmocka_unit_test(a_write_gives_way_before_a_post_has_to_wait),
        cmocka_unit_test(held_back_messages_are_sent_when_the_stream_drains),
        cmocka_unit_test(only_a_lasting_difference_in_the_shared_topics_resets_the_links),
        cmocka_unit_test(a_drained_stream_resumes_each_topic_that_is_still_joined),
        cmocka_unit_test(a_silent_neighbour_gets_more_time_on_a_slow_network),
        cmocka_unit_test(the_only_subscriber_receives_every_message_that_was_accepted_during_its_pause),
        cmocka_unit_test(the_topic_that_holds_the_most_loses_first),
        cmocka_unit_test(a_subscriber_beyond_the_budget_learns_its_losses_from_each_publisher),
        cmocka_unit_test(a_publisher_does_not_wait_for_a_subscriber_that_has_left),
        cmocka_unit_test(a_publisher_does_not_wait_for_a_subscriber_that_has_crashed),
        cmocka_unit_test(a_subscriber_repeats_a_request_that_gets_no_answer),
        cmocka_unit_test(a_publisher_counts_only_the_evicted_posts_that_no_neighbour_was_sent),
        cmocka_unit_test(a_publisher_without_neighbours_counts_no_evicted_posts),
        cmocka_unit_test(only_own_posts_count_as_unacknowledged),
        cmocka_unit_test(a_message_after_a_pause_and_a_round_are_acknowledged_promptly),
        cmocka_unit_test(the_notes_of_a_stream_are_collected_unless_the_publisher_waits),
        cmocka_unit_test(a_subscriber_that_leaves_at_once_acknowledges_its_last_message),
        cmocka_unit_test(a_returning_member_delivers_only_its_unseen_messages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
