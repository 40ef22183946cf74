/* tests/unit/overlay/test_gossip_joining.c - messages reach the subscribers while links come and go. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "overlay/gossip/frame.h"
#include "tests/support/gossip_bus.h"

static struct gossip_bus bus;

struct captured {
    uint8_t bytes[256];
    size_t len;
};

static int start(void **state)
{
    (void)state;
    gossip_bus_init(&bus, 3, gn_alloc_default());
    return 0;
}

static int finish(void **state)
{
    (void)state;
    for (size_t i = 0; i < bus.len; i++)
        assert_true(gn_gossip_is_sound(bus.members[i].engine));
    gossip_bus_fini(&bus);
    return 0;
}

static bool capture_message(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    struct captured *c = data;
    (void)from;
    (void)to;
    if (bytes[0] != GN_GOSSIP_MESSAGE)
        return true;
    memcpy(c->bytes, bytes, len);
    c->len = len;
    return false;
}

static void break_link(size_t a, size_t b)
{
    const struct gn_gossip_input down_a = {.type = GN_GOSSIP_IN_DOWN, .peer = bus.members[a].contact};
    const struct gn_gossip_input down_b = {.type = GN_GOSSIP_IN_DOWN, .peer = bus.members[b].contact};
    assert_int_equal(gossip_bus_step(&bus, a, down_b), GN_OK);
    assert_int_equal(gossip_bus_step(&bus, b, down_a), GN_OK);
}

/* Member 1 joins after member 0 and publishes a message, which is still in flight when their link ends. */
static void publish_on_a_link_that_ends(struct captured *message)
{
    assert_int_equal(gossip_bus_join(&bus, 1), GN_OK);
    gossip_bus_run(&bus, GN_MS(100));
    bus.meddle = capture_message;
    bus.meddle_data = message;
    assert_int_equal(gossip_bus_say(&bus, 1, "x", 1), GN_OK);
    bus.meddle = NULL;
    break_link(0, 1);
    assert_true(message->len > 0);
    assert_int_equal(bus.members[0].heard_len, 0);
}

static void receive_from(size_t sender, const struct captured *message)
{
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_FRAME,
                                       .peer = bus.members[sender].contact,
                                       .data = gn_slice_of(message->bytes, message->len)};
    assert_int_equal(gossip_bus_step(&bus, 0, in), GN_OK);
}

static void a_message_is_accepted_from_its_publisher_after_the_link_has_ended(void **state)
{
    struct captured message = {0};
    (void)state;
    assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
    publish_on_a_link_that_ends(&message);
    receive_from(2, &message);
    assert_int_equal(bus.members[0].heard_len, 0);
    receive_from(1, &message);
    receive_from(1, &message);
    assert_int_equal(bus.members[0].heard_len, 1);
}

static void a_forged_message_from_a_former_neighbour_bans_it(void **state)
{
    struct captured message = {0};
    (void)state;
    assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
    publish_on_a_link_that_ends(&message);
    message.bytes[message.len - 1U] ^= 1U;
    receive_from(1, &message);
    assert_int_equal(bus.members[0].heard_len, 0);
    assert_int_equal(gn_gossip_counters(bus.members[0].engine)->banned, 1);
}

static void a_lost_message_is_recovered_on_the_next_link(gn_time_us subscribed_for, gn_time_us outage)
{
    struct captured message = {0};
    assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
    gossip_bus_run(&bus, subscribed_for);
    publish_on_a_link_that_ends(&message);
    bus.members[1].silent = true;
    gossip_bus_run(&bus, outage);
    bus.members[1].silent = false;
    gossip_bus_run(&bus, GN_SECONDS(40));
    assert_int_equal(bus.members[0].heard_len, 1);
}

static void a_new_subscriber_recovers_a_message_of_its_first_minute(void **state)
{
    (void)state;
    a_lost_message_is_recovered_on_the_next_link(GN_SECONDS(3), GN_SECONDS(90));
}

static void an_old_subscriber_recovers_the_message_of_a_new_publisher(void **state)
{
    (void)state;
    a_lost_message_is_recovered_on_the_next_link(GN_MINUTES(20), GN_SECONDS(15));
}

static void a_later_subscriber_gets_no_earlier_message(void **state)
{
    (void)state;
    assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
    assert_int_equal(gossip_bus_join(&bus, 1), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_int_equal(gossip_bus_say(&bus, 1, "x", 1), GN_OK);
    gossip_bus_run(&bus, GN_MS(10));
    assert_int_equal(gossip_bus_join(&bus, 2), GN_OK);
    gossip_bus_run(&bus, GN_MINUTES(3));
    assert_int_equal(bus.members[0].heard_len, 1);
    assert_int_equal(bus.members[2].heard_len, 0);
}

static void a_member_of_the_previous_topic_gets_the_earlier_messages(void **state)
{
    (void)state;
    assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
    assert_int_equal(gossip_bus_join(&bus, 1), GN_OK);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(gossip_bus_say(&bus, 1, "x", 1), GN_OK);
        gossip_bus_run(&bus, GN_SECONDS(20));
    }
    const struct gn_gossip_input join = {.type = GN_GOSSIP_IN_JOIN, .is_successor = true};
    assert_int_equal(gossip_bus_step(&bus, 2, join), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_int_equal(bus.members[2].heard_len, 3);
}

static void the_first_neighbour_gets_the_unheard_messages_of_ten_seconds(void **state)
{
    (void)state;
    assert_int_equal(gossip_bus_join(&bus, 0), GN_OK);
    for (uint8_t i = 0; i < 3; i++) {
        assert_int_equal(gossip_bus_say(&bus, 0, &i, 1), GN_OK);
        gossip_bus_run(&bus, GN_SECONDS(4));
    }
    assert_int_equal(gossip_bus_join(&bus, 1), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_int_equal(bus.members[1].heard_len, 2);
    assert_int_equal(bus.members[1].heard[0].first + bus.members[1].heard[0].message.missed, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)
        TEST(a_message_is_accepted_from_its_publisher_after_the_link_has_ended),
        TEST(a_forged_message_from_a_former_neighbour_bans_it),
        TEST(a_new_subscriber_recovers_a_message_of_its_first_minute),
        TEST(an_old_subscriber_recovers_the_message_of_a_new_publisher),
        TEST(a_later_subscriber_gets_no_earlier_message),
        TEST(a_member_of_the_previous_topic_gets_the_earlier_messages),
        TEST(the_first_neighbour_gets_the_unheard_messages_of_ten_seconds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
