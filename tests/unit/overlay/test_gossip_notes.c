/* tests/unit/overlay/test_gossip_notes.c - the limits on what a neighbour's notes and frames can cause, the report of a
 * loss, and neighbours that know no notes. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/gossip/core.h"
#include "tests/support/gossip_puppet.h"

static struct gossip_bus bus;
static unsigned sent[GN_GOSSIP_NOTES + 1U]; /* The frames of each type that member 0 has sent to member 1. */

/* The engines of the other members only keep their links alive. */
static bool pass_only_keepalives(void *, size_t from, size_t to, uint8_t *bytes, size_t)
{
    sent[bytes[0]] += from == 0 && to == 1;
    return bytes[0] == GN_GOSSIP_PING || bytes[0] == GN_GOSSIP_PONG;
}

static int start(void **)
{
    gossip_bus_init(&bus, 3, gn_alloc_default());
    for (size_t i = 0; i < bus.len; i++)
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(5));
    bus.meddle = pass_only_keepalives;
    memset(sent, 0, sizeof sent);
    return 0;
}

static int finish(void **)
{
    assert_true(gn_gossip_is_sound(bus.members[0].engine));
    gossip_bus_fini(&bus);
    return 0;
}

static struct gn_gossip_topic_info info(void)
{
    struct gn_gossip_topic_info out;
    assert_true(gn_gossip_topic(bus.members[0].engine, &out, &bus.topic));
    return out;
}

static void send_note(size_t from, struct gn_gossip_note note)
{
    assert_int_equal(gossip_puppet_note(&bus, from, GN_GOSSIP_NOTES, note), GN_OK);
}

static enum gn_err send_message(uint32_t session, uint32_t number, size_t len)
{
    return gossip_puppet_message(&bus, 1, (struct gossip_puppet_message){session, number, len, 0});
}

static void the_feeds_that_only_notes_have_named_are_limited_and_expire(void **)
{
    for (uint64_t feed = 1; feed <= 1000; feed++)
        send_note(1, (struct gn_gossip_note){.feed = feed, .next = 2});
    assert_int_equal(info().feeds, 512);
    send_note(2, (struct gn_gossip_note){.feed = 5000, .next = 2});
    assert_int_equal(info().feeds, 513);
    gossip_bus_run(&bus, GN_MINUTES(3));
    assert_int_equal(info().feeds, 0);
}

static void a_link_that_ends_takes_only_its_own_unverified_feeds_along(void **)
{
    for (uint64_t feed = 1; feed <= 10; feed++)
        send_note(1, (struct gn_gossip_note){.feed = feed, .next = 2});
    send_note(2, (struct gn_gossip_note){.feed = 1, .next = 2});
    assert_int_equal(gossip_puppet_send(&bus, 1, (struct gn_gossip_frame){.type = GN_GOSSIP_DISCONNECT}), GN_OK);
    assert_int_equal(info().feeds, 1);
}

static void a_full_table_replaces_the_longest_idle_feed(void **)
{
    for (uint32_t session = 1; session <= 4100; session++) {
        assert_int_equal(send_message(session, 1, 1), GN_OK);
        if (session == 4000)
            assert_int_equal(send_message(1, 2, 1), GN_OK);
    }
    assert_int_equal(info().feeds, 4096);
    assert_int_equal(send_message(1, 1, 1), GN_OK);
    assert_int_equal(send_message(6, 1, 1), GN_OK);
    assert_int_equal(info().duplicates, 2);
    gossip_bus_run(&bus, GN_MINUTES(16));
    assert_int_equal(info().feeds, 256);
    assert_int_equal(info().cached, 0);
}

static void many_sessions_do_not_let_a_replaced_feed_be_replayed(void **)
{
    for (uint32_t session = 1; session <= 69000; session++) {
        assert_int_equal(send_message(session, 1, 1), GN_OK);
        if (session % 1000U == 0)
            gossip_bus_run(&bus, GN_SECONDS(1));
    }
    assert_int_equal(send_message(1, 1, 1), GN_OK);
    assert_int_equal(info().delivered, 69000);
    assert_int_equal(send_message(1, 2, 1), GN_OK);
    assert_int_equal(send_message(1, 1, 1), GN_OK);
    assert_int_equal(info().delivered, 69001);
    assert_int_equal(info().duplicates, 2);
}

static void frames_beyond_the_credit_are_refused_without_a_ban(void **)
{
    const size_t len = 16384U - GN_GOSSIP_MESSAGE_HEAD - GN_GOSSIP_FRAME_COST;
    uint32_t number = 1;
    gn_gossip_set_budget(bus.members[0].engine, (size_t)8 << 20);  /* The window holds 64 such frames. */
    while (number < 1000 && send_message(1, number, len) == GN_OK) /* Member 2 acknowledges none of them. */
        number++;
    assert_in_range(info().delivered, 64, 68);
    for (number += 2; number < 1000 && send_message(1, number, len) == GN_OK;) /* These frames follow a gap. */
        number++;
    assert_in_range(info().cached, 128, 134);
    assert_int_equal(gn_gossip_counters(bus.members[0].engine)->limited, 2);
    assert_int_equal(info().active, 2);
}

/* The receiver's clock stands still, so all frames arrive at the same moment. */
static void frames_above_the_rate_limit_are_dropped_without_a_ban(void **)
{
    unsigned limited = 0;
    for (uint32_t number = 1; number <= 8100; number++)
        limited += send_message(1, number, 1) == GN_E_QUOTA;
    assert_int_equal(limited, 100);
    assert_int_equal(gn_gossip_counters(bus.members[0].engine)->banned, 0);
}

static void a_backlog_does_not_displace_the_unacknowledged_frames_of_a_quiet_feed(void **)
{
    static const uint8_t data[4000];
    const struct gn_gossip_input post = {.type = GN_GOSSIP_IN_POST_PROMPT, .data = gn_slice_of(data, sizeof data)};
    const struct gn_gossip_note request = {.feed = gossip_puppet_feed(nullptr, 1), .next = 1, .must_restart = true};
    gn_gossip_set_budget(bus.members[0].engine, (size_t)1 << 20);
    for (uint32_t number = 1; number <= 3; number++)
        assert_int_equal(send_message(1, number, 1), GN_OK);
    for (unsigned i = 0; i < 300; i++)
        assert_int_equal(gossip_bus_step(&bus, 0, post), GN_OK);
    memset(sent, 0, sizeof sent);
    send_note(1, request);
    assert_int_equal(sent[GN_GOSSIP_MESSAGE], 3);
}

static void many_short_backlogs_do_not_displace_the_window_of_another_topic(void **)
{
    static const uint8_t data[4000];
    const struct gn_gossip_input post = {.type = GN_GOSSIP_IN_POST, .data = gn_slice_of(data, sizeof data)};
    const struct gn_id flooded = bus.topic;
    bus.meddle = nullptr;
    bus.topic.b[0] ^= 1U;
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(5));
    bus.meddle = pass_only_keepalives;
    gn_gossip_set_budget(bus.members[0].engine, (size_t)1 << 20);
    for (unsigned i = 0; i < 25; i++)
        assert_int_equal(gossip_bus_step(&bus, 0, post), GN_OK);
    const struct gn_id other = bus.topic;
    bus.topic = flooded;
    for (uint32_t i = 0; i < 100; i++) /* Each frame waits for the first frame of a new session. */
        assert_int_equal(send_message((uint32_t)bus.wall + 100U + i, 2, 16000), GN_OK);
    bus.topic = other;
    assert_int_equal(info().cached, 25);
}

static void frames_that_are_requested_again_and_again_are_sent_at_the_floor(void **)
{
    static const uint8_t data[16384U - GN_GOSSIP_MESSAGE_HEAD - GN_GOSSIP_FRAME_COST];
    const struct gossip_bus_member *m = &bus.members[0];
    gn_gossip_set_budget(m->engine,
                         (size_t)1 << 20); /* The budget holds 64 such frames, and the floor is two a second. */
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(gossip_bus_say(&bus, 0, data, sizeof data), GN_OK);
    const struct gn_gossip_note request = {.feed = gossip_puppet_feed(&m->contact.id, m->heard[0].message.session),
                                           .next = 1,
                                           .supply = GN_GOSSIP_SUPPLY_CREDIT,
                                           .credit = UINT32_MAX,
                                           .must_restart = true};
    for (unsigned i = 0; i < 1000; i++) {
        send_note(1, request);
        gossip_bus_run(&bus, GN_MS(10));
    }
    assert_in_range(sent[GN_GOSSIP_MESSAGE], 4 + 64 + 20, 4 + 64 + 22);
}

static gn_time_us unnoted_since(size_t member)
{
    return gn_gossip_unnoted_since(bus.members[0].engine, &bus.topic, &bus.members[member].contact.id);
}

static void a_forwarder_knows_since_when_a_neighbour_lacks_a_round(void **)
{
    const gn_time_us began = bus.now;
    for (uint32_t number = 1; number <= 10; number++) {
        assert_int_equal(send_message(1, number, 8000), GN_OK);
        gossip_bus_run(&bus, GN_MS(100));
    }
    assert_int_equal(unnoted_since(1), GN_TIME_NEVER);
    assert_int_equal(unnoted_since(2), began + GN_MS(100));
    send_note(2, (struct gn_gossip_note){.feed = gossip_puppet_feed(nullptr, 1), .next = 10});
    assert_int_equal(unnoted_since(2), GN_TIME_NEVER);
}

static void only_an_unknown_feed_needs_a_recent_date(void **)
{
    assert_int_equal(gossip_puppet_message(&bus, 1, (struct gossip_puppet_message){1, 1, 1, 3600}), GN_E_EXPIRED);
    assert_int_equal(send_message(1, 1, 1), GN_OK);
    assert_int_equal(gossip_puppet_message(&bus, 1, (struct gossip_puppet_message){1, 2, 1, 3600}), GN_OK);
    assert_int_equal(info().delivered, 2);
}

static void a_gap_is_skipped_soon_only_if_no_neighbour_offers_the_frame(void **)
{
    const uint64_t feed = gossip_puppet_feed(nullptr, 1);
    assert_int_equal(send_message(1, 1, 1), GN_OK);
    assert_int_equal(send_message(1, 5, 1), GN_OK);
    send_note(1, (struct gn_gossip_note){.feed = feed, .next = 6, .first = 5});
    send_note(2, (struct gn_gossip_note){.feed = feed, .next = 4});
    gossip_bus_run(&bus, GN_SECONDS(30));
    assert_int_equal(info().delivered, 1);
    assert_int_equal(gossip_puppet_message(&bus, 2, (struct gossip_puppet_message){1, 2, 1, 0}), GN_OK);
    send_note(2, (struct gn_gossip_note){.feed = feed, .next = 4, .first = 4});
    gossip_bus_run(&bus, GN_MS(1900));
    assert_int_equal(info().delivered, 2);
    gossip_bus_run(&bus, GN_MS(200));
    assert_int_equal(bus.members[0].heard[2].message.missed, 2);
    assert_int_equal(send_message(1, 3, 1), GN_OK); /* A skipped message is never delivered. */
    assert_int_equal(info().delivered, 3);
}

static bool record_request(void *asked, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    struct gn_gossip_frame frame;
    struct gn_gossip_note note;
    struct gn_reader in;
    assert_int_equal(gn_gossip_frame_read(&frame, gn_slice_of(bytes, len)), GN_OK);
    gn_reader_init(&in, frame.data);
    if (from == 0 && frame.type == GN_GOSSIP_NOTES && gn_gossip_note_read(&in, &note) && note.must_restart)
        *(size_t *)asked = to;
    return pass_only_keepalives(nullptr, from, to, bytes, len);
}

/* Either event ends the wait for the source, which could otherwise be chosen again and again. */
static void a_source_that_greets_again_or_passes_a_gap_is_replaced(void **)
{
    const struct gn_gossip_note offer = {.feed = gossip_puppet_feed(nullptr, 1), .next = 100};
    size_t asked = 0;
    bus.meddle = record_request;
    bus.meddle_data = &asked;
    for (uint32_t number = 1; number <= 10; number++)
        assert_int_equal(send_message(1, number, 16000), GN_OK);
    send_note(1, offer);
    send_note(2, offer);
    for (size_t source = 1; source <= 2; source++) {
        assert_int_equal(gossip_puppet_note(&bus, source, GN_GOSSIP_GREETING, offer), GN_OK);
        assert_int_equal(asked, 3U - source);
    }
    assert_int_equal(send_message(1, 50, 1), GN_OK);
    assert_int_equal(asked, 2);
}

static void a_node_reports_the_messages_that_it_has_skipped_itself(void **)
{
    assert_int_equal(send_message(1, 1, 1), GN_OK);
    assert_int_equal(send_message(1, 5, 1), GN_OK);
    gossip_bus_run(&bus, GN_MINUTES(3));
    assert_int_equal(info().missed, 3);
    memset(sent, 0, sizeof sent);
    send_note(1, (struct gn_gossip_note){.feed = gossip_puppet_feed(nullptr, 1), .next = 2, .must_restart = true});
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_int_equal(sent[GN_GOSSIP_MESSAGE], 1);
    assert_int_equal(sent[GN_GOSSIP_NOTES], 1);
}

/* A repeated message would reach the other neighbour twice. */
static void a_false_greeting_repeats_no_message_and_ends_one_session_a_minute(void **)
{
    const struct gossip_bus_member *m = &bus.members[0];
    assert_int_equal(gossip_bus_say(&bus, 0, "x", 1), GN_OK);
    const uint32_t session = m->heard[0].message.session;
    for (unsigned i = 0; i < 2; i++) {
        const uint64_t feed = gossip_puppet_feed(&m->contact.id, m->heard[i].message.session);
        const struct gn_gossip_note lie = {.feed = feed, .next = 50};
        assert_int_equal(gossip_puppet_note(&bus, 1, GN_GOSSIP_GREETING, lie), GN_OK);
        send_note(2, (struct gn_gossip_note){.feed = feed, .next = 2});
        assert_int_equal(gossip_bus_say(&bus, 0, "x", 1), GN_OK);
        assert_true(m->heard[i + 1U].message.session > session);
        assert_int_equal(m->heard[i + 1U].message.number, i + 1U);
    }
}

static void a_neighbour_of_release_0_9_gets_every_message_and_no_note(void **)
{
    static const uint8_t data[4000], id[8];
    assert_int_equal(gossip_puppet_send(&bus, 2, (struct gn_gossip_frame){.type = GN_GOSSIP_DISCONNECT}), GN_OK);
    assert_int_equal(gossip_puppet_send(&bus, 1, (struct gn_gossip_frame){.type = GN_GOSSIP_DISCONNECT}), GN_OK);
    assert_int_equal(gossip_bus_say(&bus, 0, data, sizeof data), GN_OK);
    const struct gn_gossip_frame frames[] = {
        {.type = GN_GOSSIP_NEIGHBOR, .target = bus.topic, .window.minute = 30000000},
        {.type = GN_GOSSIP_WINDOW, .window.minute = 1000},
        {.type = GN_GOSSIP_PRUNE},
        {.type = GN_GOSSIP_IHAVE, .data = gn_slice_of(id, sizeof id)}};
    for (size_t i = 0; i < GN_ARRAY_LEN(frames); i++)
        assert_int_equal(gossip_puppet_send(&bus, 1, frames[i]), GN_OK);
    for (uint32_t number = 1; number < 2000; number++) { /* These messages exceed every credit. */
        assert_int_equal(gossip_bus_say(&bus, 0, data, sizeof data), GN_OK);
        assert_int_equal(send_message(1, number, sizeof data), GN_OK);
    }
    assert_int_equal(send_message(1, 2001, 1), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(3));
    assert_int_equal(sent[GN_GOSSIP_MESSAGE], 2000);
    assert_int_equal(sent[GN_GOSSIP_GRAFT], 1);
    assert_int_equal(sent[GN_GOSSIP_WINDOW], 1);
    assert_int_equal(sent[GN_GOSSIP_NOTES] + sent[GN_GOSSIP_GREETING], 0);
    assert_int_equal(info().missed, 1);
}

static enum gn_err decode_note(const char *fields, size_t len)
{
    uint8_t bytes[64] = {GN_GOSSIP_NOTES};
    struct gn_gossip_frame frame;
    memcpy(bytes + 17, fields, len);
    return gn_gossip_frame_read(&frame, gn_slice_of(bytes, 17U + len));
}

static void only_the_canonical_form_of_a_note_is_decoded(void **)
{
    assert_int_equal(decode_note("\x00\xff\xff\xff\xff\x0f", 6), GN_OK);
    assert_int_equal(decode_note("\x0e\x05\x00\x05", 4), GN_OK);
    assert_int_equal(decode_note("\x00\xff\xff\xff\xff\x10", 6), GN_E_MALFORMED);
    assert_int_equal(decode_note("\x00\x85\x00", 3), GN_E_MALFORMED);
    assert_int_equal(decode_note("\x02\x05", 2), GN_E_MALFORMED);
    assert_int_equal(decode_note("\x03\x05", 2), GN_E_MALFORMED);
    assert_int_equal(decode_note("\x10\x05\x01", 3), GN_OK);
    assert_int_equal(decode_note("\x10\x05\x00", 3), GN_E_MALFORMED);
    assert_int_equal(decode_note("\x20\x05", 2), GN_OK);
    assert_int_equal(decode_note("\x40\x05", 2), GN_E_MALFORMED);
    assert_int_equal(decode_note("\x08\x05\x06", 3), GN_E_MALFORMED);
    assert_int_equal(decode_note("\x08\x05\x00", 3), GN_E_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, finish)
        TEST(the_feeds_that_only_notes_have_named_are_limited_and_expire),
        TEST(a_link_that_ends_takes_only_its_own_unverified_feeds_along),
        TEST(a_full_table_replaces_the_longest_idle_feed),
        TEST(many_sessions_do_not_let_a_replaced_feed_be_replayed),
        TEST(frames_beyond_the_credit_are_refused_without_a_ban),
        TEST(frames_above_the_rate_limit_are_dropped_without_a_ban),
        TEST(a_backlog_does_not_displace_the_unacknowledged_frames_of_a_quiet_feed),
        TEST(many_short_backlogs_do_not_displace_the_window_of_another_topic),
        TEST(frames_that_are_requested_again_and_again_are_sent_at_the_floor),
        TEST(a_forwarder_knows_since_when_a_neighbour_lacks_a_round),
        TEST(only_an_unknown_feed_needs_a_recent_date),
        TEST(a_gap_is_skipped_soon_only_if_no_neighbour_offers_the_frame),
        TEST(a_source_that_greets_again_or_passes_a_gap_is_replaced),
        TEST(a_node_reports_the_messages_that_it_has_skipped_itself),
        TEST(a_false_greeting_repeats_no_message_and_ends_one_session_a_minute),
        TEST(a_neighbour_of_release_0_9_gets_every_message_and_no_note),
        cmocka_unit_test(only_the_canonical_form_of_a_note_is_decoded),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
