/* tests/unit/overlay/test_gossip.c - topics among a few members: which member hears what, in which order, and which is
 * dropped. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "overlay/gossip/frame.h"
#include "tests/support/failing_alloc.h"
#include "tests/support/gossip_bus.h"

static struct gossip_bus *begin(size_t members)
{
    struct gossip_bus *b = malloc(sizeof *b);
    assert_non_null(b);
    gossip_bus_init(b, members, gn_alloc_default());
    for (size_t i = 0; i < members; i++)
        assert_int_equal(gossip_bus_join(b, i), GN_OK);
    gossip_bus_run(b, GN_SECONDS(5));
    return b;
}

static void end(struct gossip_bus *b)
{
    for (size_t i = 0; i < b->len; i++)
        assert_true(gn_gossip_is_sound(b->members[i].engine));
    gossip_bus_fini(b);
    free(b);
}

static size_t neighbours(const struct gossip_bus *b, size_t member)
{
    return gn_gossip_neighbours(b->members[member].engine, &b->topic, NULL, 0);
}

static void every_member_hears_every_message_once_and_in_order(void **state)
{
    struct gossip_bus *b = begin(12);
    (void)state;
    for (uint8_t i = 0; i < 60; i++) {
        assert_int_equal(gossip_bus_say(b, i % 12U, &i, 1), GN_OK);
        gossip_bus_run(b, GN_MS(100));
    }
    gossip_bus_run(b, GN_SECONDS(5));
    for (size_t m = 0; m < 12; m++) {
        uint32_t last[12] = {0};
        assert_int_equal(b->members[m].heard_len, 60);
        for (size_t i = 0; i < 60; i++) {
            const struct gossip_bus_heard *h = &b->members[m].heard[i];
            size_t from = h->message.publisher.b[0] - 1U;
            assert_int_equal(h->message.number, last[from] + 1U);
            assert_int_equal(h->first % 12U, from);
            last[from] = h->message.number;
        }
    }
    end(b);
}

static void a_tree_grows_so_that_messages_come_hardly_twice(void **state)
{
    struct gossip_bus *b = begin(12);
    uint64_t received = 0;
    (void)state;
    for (uint8_t i = 0; i < 40; i++)
        assert_int_equal(gossip_bus_say(b, 3, &i, 1), GN_OK);
    for (size_t i = 0; i < 12; i++)
        received -= gn_gossip_counters(b->members[i].engine)->received;
    for (uint8_t i = 0; i < 100; i++)
        assert_int_equal(gossip_bus_say(b, 3, &i, 1), GN_OK);
    for (size_t i = 0; i < 12; i++)
        received += gn_gossip_counters(b->members[i].engine)->received;
    assert_in_range(received, 1100, 1700); /* 11 others; the publisher tells all of its six neighbours */
    end(b);
}

static void a_silent_neighbour_is_given_up_after_two_questions(void **state)
{
    struct gossip_bus *b = begin(3);
    (void)state;
    assert_int_equal(neighbours(b, 0), 2);
    b->members[2].silent = true;
    gossip_bus_run(b, GN_SECONDS(9));
    assert_int_equal(neighbours(b, 0), 1);
    assert_int_equal(b->members[0].down, 1);
    b->members[2].silent = false;
    gossip_bus_run(b, GN_MINUTES(11)); /* found again in the DHT */
    assert_int_equal(neighbours(b, 0), 2);
    assert_int_equal(neighbours(b, 2), 2);
    end(b);
}

static bool drop_every_frame(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    (void)from;
    (void)to;
    (void)bytes;
    (void)len;
    return false;
}

static uint64_t count_searches(struct gossip_bus *b, gn_time_us span)
{
    const uint64_t before = gn_gossip_counters(b->members[0].engine)->searches;
    gossip_bus_run(b, span);
    return gn_gossip_counters(b->members[0].engine)->searches - before;
}

static void a_quiet_topic_searches_rarely_until_it_loses_a_neighbour(void **state)
{
    struct gossip_bus *b = begin(3);
    (void)state;
    assert_true(count_searches(b, GN_HOURS(1)) > 20U);
    for (size_t i = 0; i < 3; i++)
        gn_gossip_set_pace(b->members[i].engine, &b->topic, GN_GOSSIP_PACE_QUIET);
    assert_in_range(count_searches(b, GN_HOURS(1)), 3, 6);
    assert_in_range(count_searches(b, GN_HOURS(2)), 1, 3);
    b->members[2].silent = true;
    assert_true(count_searches(b, GN_MINUTES(4)) > 0);
    assert_int_equal(neighbours(b, 0), 1);
    b->members[2].silent = false;
    gossip_bus_run(b, GN_MINUTES(5));
    assert_int_equal(neighbours(b, 0), 2);
    end(b);
}

static bool count_neighbour_requests(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)from;
    (void)to;
    *(unsigned *)data += len > 0 && bytes[0] == GN_GOSSIP_NEIGHBOR;
    return true;
}

static void members_of_a_quiet_topic_rarely_request_further_neighbours(void **state)
{
    struct gossip_bus *b = begin(GOSSIP_BUS_MEMBERS);
    unsigned normal = 0, quiet = 0;
    (void)state;
    b->meddle = count_neighbour_requests;
    b->meddle_data = &normal;
    gossip_bus_run(b, GN_MINUTES(30));
    for (size_t i = 0; i < b->len; i++)
        gn_gossip_set_pace(b->members[i].engine, &b->topic, GN_GOSSIP_PACE_QUIET);
    b->meddle_data = &quiet;
    gossip_bus_run(b, GN_MINUTES(30));
    assert_true(4U * quiet < normal);
    for (size_t i = 0; i < b->len; i++)
        assert_true(neighbours(b, i) >= 3U);
    end(b);
}

static bool count_every_frame(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)from;
    (void)to;
    (void)bytes;
    *(unsigned *)data += len > 0;
    return true;
}

static unsigned count_frames_at_pace(struct gossip_bus *b, enum gn_gossip_pace pace)
{
    unsigned frames = 0;
    for (size_t i = 0; i < b->len; i++)
        gn_gossip_set_pace(b->members[i].engine, &b->topic, pace);
    b->meddle = count_every_frame;
    b->meddle_data = &frames;
    gossip_bus_run(b, GN_MINUTES(20));
    b->meddle = NULL;
    return frames;
}

static void a_slow_topic_sends_less_and_a_stopped_one_replaces_no_neighbour(void **state)
{
    struct gossip_bus *b = begin(GOSSIP_BUS_MEMBERS);
    (void)state;
    const unsigned quiet = count_frames_at_pace(b, GN_GOSSIP_PACE_QUIET);
    assert_true(2U * count_frames_at_pace(b, GN_GOSSIP_PACE_SLOW) < quiet);
    assert_true(neighbours(b, 0) >= 3U);
    gn_gossip_set_pace(b->members[0].engine, &b->topic, GN_GOSSIP_PACE_STOPPED);
    b->meddle = drop_every_frame;
    assert_int_equal(count_searches(b, GN_SECONDS(25)), 0);
    assert_int_equal(neighbours(b, 0), 0);
    end(b);
}

static void a_slow_topic_searches_only_if_too_few_members_are_suggested(void **state)
{
    struct gossip_bus *b = begin(5);
    (void)state;
    b->topic.b[0] ^= 1U;
    for (size_t i = 0; i < b->len; i++) {
        assert_int_equal(gossip_bus_step(b, i, (struct gn_gossip_input){.type = GN_GOSSIP_IN_JOIN}), GN_OK);
        gn_gossip_set_pace(b->members[i].engine, &b->topic, GN_GOSSIP_PACE_SLOW);
    }
    for (size_t i = 1; i <= 3U; i++) {
        const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_SUGGEST, .peer = b->members[i].contact};
        assert_int_equal(gossip_bus_step(b, 0, in), GN_OK);
    }
    gossip_bus_run(b, GN_SECONDS(4));
    assert_int_equal(neighbours(b, 0), 3);
    assert_int_equal(neighbours(b, 4), 0);
    gossip_bus_run(b, GN_MINUTES(1));
    assert_true(neighbours(b, 4) >= 3U);
    end(b);
}

/* Two members never have enough neighbours, so their searches have backed off to minutes before the outage. */
static void a_member_that_loses_its_last_neighbour_searches_promptly(void **state)
{
    struct gossip_bus *b = begin(2);
    (void)state;
    for (unsigned outage = 0; outage < 10; outage++) {
        gossip_bus_run(b, GN_MINUTES(5));
        b->meddle = drop_every_frame;
        gossip_bus_run(b, GN_SECONDS(12U + 4U * outage));
        assert_int_equal(neighbours(b, 0) + neighbours(b, 1), 0);
        b->meddle = NULL;
        gossip_bus_run(b, GN_SECONDS(10));
        assert_int_equal(neighbours(b, 0), 1);
    }
    end(b);
}

static bool count_shuffles(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    struct gn_gossip_frame f;
    (void)from;
    (void)to;
    assert_int_equal(gn_gossip_frame_read(&f, gn_slice_of(bytes, len)), GN_OK);
    *(unsigned *)data += f.type == GN_GOSSIP_SHUFFLE && f.steps == GN_GOSSIP_STEPS_MAX;
    return true;
}

static void a_topic_of_only_neighbours_shuffles_ever_more_rarely(void **state)
{
    struct gossip_bus *b = begin(3);
    unsigned shuffles = 0;
    (void)state;
    gossip_bus_run(b, GN_MINUTES(90));
    b->meddle = count_shuffles;
    b->meddle_data = &shuffles;
    gossip_bus_run(b, GN_MINUTES(90));
    assert_in_range(shuffles, 1, 3);
    end(b);
}

static void a_member_that_leaves_is_no_neighbour_any_more(void **state)
{
    struct gossip_bus *b = begin(4);
    (void)state;
    assert_int_equal(gossip_bus_step(b, 1, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
    assert_int_equal(gossip_bus_say(b, 1, "x", 1), GN_E_NOT_FOUND);
    assert_int_equal(neighbours(b, 0), 2);
    assert_false(b->members[1].announced);
    assert_int_equal(gossip_bus_say(b, 0, "x", 1), GN_OK);
    assert_int_equal(b->members[1].heard_len, 0);
    assert_int_equal(b->members[2].heard_len, 1);
    end(b);
}

/* Else the others would also keep the second message back, and wait for the first. */
static void a_message_published_before_there_is_a_neighbour_is_heard(void **state)
{
    struct gossip_bus *b = begin(2);
    (void)state;
    assert_int_equal(gossip_bus_step(b, 1, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
    b->members[0].announced = false; /* it cannot be found */
    assert_int_equal(gossip_bus_join(b, 1), GN_OK);
    assert_int_equal(gossip_bus_say(b, 1, "a", 1), GN_OK);
    assert_int_equal(neighbours(b, 1), 0);
    gossip_bus_run(b, GN_SECONDS(5)); /* The next search of the other member finds the publisher. */
    assert_int_equal(b->members[0].heard_len, 1);
    assert_int_equal(gossip_bus_say(b, 1, "b", 1), GN_OK);
    assert_int_equal(b->members[0].heard_len, 2);
    assert_int_equal(b->members[0].heard[1].message.missed, 0);
    end(b);
}

/* An engine has no state outside its inputs, so a second bus with the same inputs holds a snapshot. */
static void restore_publisher(unsigned forgotten, unsigned further, gn_time_us pause)
{
    struct gossip_bus *b = begin(3), *snapshot = begin(3);
    assert_int_equal(gossip_bus_say(b, 0, "a", 1), GN_OK);
    assert_int_equal(gossip_bus_say(snapshot, 0, "a", 1), GN_OK);
    gossip_bus_run(b, GN_SECONDS(1));
    gossip_bus_run(snapshot, GN_SECONDS(1));
    for (unsigned i = 0; i < forgotten; i++)
        assert_int_equal(gossip_bus_say(b, 0, "b", 1), GN_OK);
    b->members[0].silent = true;
    gossip_bus_run(b, pause);
    struct gn_gossip *original = b->members[0].engine;
    b->members[0].engine = snapshot->members[0].engine;
    snapshot->members[0].engine = original;

    b->members[0].heard_len = 0;
    for (unsigned i = 0; i < further; i++) /* The connections of the snapshot no longer exist. */
        assert_int_equal(gossip_bus_say(b, 0, &(uint8_t){(uint8_t)i}, 1), GN_OK);
    b->members[0].silent = false;
    for (size_t i = 1; i < b->len; i++) {
        const struct gn_gossip_input down = {.type = GN_GOSSIP_IN_DOWN, .peer = b->members[i].contact};
        assert_int_equal(gossip_bus_step(b, 0, down), GN_OK);
        assert_int_equal(
            gossip_bus_step(b, 0, (struct gn_gossip_input){.type = GN_GOSSIP_IN_SUGGEST, .peer = down.peer}), GN_OK);
    }
    gossip_bus_run(b, GN_SECONDS(10));
    for (size_t i = 1; i < b->len; i++) {
        assert_int_equal(b->members[i].heard_len, 1U + forgotten + further);
        for (unsigned n = 0; n < further; n++)
            assert_int_equal(b->members[i].heard[1U + forgotten + n].first, n);
    }
    unsigned own = 0;
    for (size_t i = 0; i < b->members[0].heard_len; i++)
        own += b->members[0].heard[i].first < further;
    assert_int_equal(own, further);
    assert_int_equal(gn_gossip_count_unacknowledged(b->members[0].engine, &b->topic, NULL), 0);
    gn_gossip_free(snapshot->members[0].engine); /* Each engine uses the environment of the other bus. */
    snapshot->members[0].engine = b->members[0].engine;
    b->members[0].engine = NULL;
    gossip_bus_fini(b);
    free(b);
    end(snapshot);
}

static void a_publisher_that_resumes_from_a_snapshot_loses_no_message(void **)
{
    for (unsigned further = 1; further <= 3; further++) {
        restore_publisher(2, further, GN_SECONDS(20));
        restore_publisher(2, further, GN_HOURS(1));
    }
    restore_publisher(0, 2, GN_SECONDS(20));
}

static void who_joins_again_within_a_second_says_something_new(void **state)
{
    struct gossip_bus *b = begin(3);
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(gossip_bus_step(b, 1, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
        assert_int_equal(gossip_bus_join(b, 1), GN_OK);
        assert_int_equal(gossip_bus_say(b, 1, "x", 1), GN_OK);
        gossip_bus_run(b, GN_MS(300));
        assert_int_equal(b->members[0].heard_len, i + 1U);
        assert_int_equal(b->members[0].heard[i].message.missed, 0);
    }
    end(b);
}

static void a_restart_in_the_second_of_a_join_starts_a_new_session(void **state)
{
    struct gossip_bus *b = begin(1);
    struct gossip_bus_member *m = &b->members[0];
    (void)state;
    assert_int_equal(gossip_bus_step(b, 0, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
    assert_int_equal(gossip_bus_join(b, 0), GN_OK);
    assert_int_equal(gossip_bus_say(b, 0, "x", 1), GN_OK);
    const struct gn_gossip_config config = {.self = m->contact.id, .began = (uint32_t)m->heard[0].message.at};
    gn_gossip_free(m->engine);
    assert_int_equal(gn_gossip_new(&m->engine, &config, &m->env, b->now), GN_OK);
    assert_int_equal(gossip_bus_join(b, 0), GN_OK);
    assert_int_equal(gossip_bus_say(b, 0, "x", 1), GN_OK);
    assert_int_equal(m->heard_len, 2);
    assert_true(m->heard[1].message.session > m->heard[0].message.session);
    end(b);
}

static void limits_are_told_to_the_publisher(void **state)
{
    static const uint8_t data[GN_GOSSIP_MESSAGE_MAX + 1U];
    struct gossip_bus *b = begin(2);
    struct gn_gossip_input full = {.type = GN_GOSSIP_IN_FULL, .peer = b->members[1].contact};
    (void)state;
    assert_int_equal(gossip_bus_say(b, 0, data, sizeof data), GN_E_LIMIT);
    assert_int_equal(gossip_bus_say(b, 0, data, sizeof data - 1U), GN_OK);
    assert_int_equal(gossip_bus_say(b, 0, NULL, 0), GN_OK);
    assert_int_equal(b->members[1].heard_len, 2);
    assert_int_equal(gossip_bus_join(b, 0), GN_E_EXISTS);
    assert_int_equal(gossip_bus_step(b, 0, full), GN_OK);
    gn_gossip_set_budget(b->members[0].engine, 4U * sizeof data);
    for (unsigned i = 0; i < 2; i++) /* The smallest window holds two such messages. */
        assert_int_equal(gossip_bus_say(b, 0, data, sizeof data - 1U), GN_OK);
    assert_int_equal(gossip_bus_say(b, 0, "x", 1), GN_E_AGAIN);
    full.type = GN_GOSSIP_IN_ROOM;
    assert_int_equal(gossip_bus_step(b, 0, full), GN_OK);
    assert_int_equal(gossip_bus_say(b, 0, "x", 1), GN_OK);
    assert_int_equal(b->members[1].heard_len, 5);
    end(b);
}

/* ---- What goes wrong ---- */

static bool drop_second(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)from;
    (void)to;
    (void)len;
    return !(bytes[0] == GN_GOSSIP_MESSAGE && gn_load_u32(bytes + 46) == *(const uint32_t *)data);
}

/* The publisher keeps offering the message, so the subscriber waits for as long as it may. */
static void a_missing_message_is_waited_for_and_then_reported(void **state)
{
    struct gossip_bus *b = begin(2);
    uint32_t lost = 2;
    (void)state;
    b->meddle = drop_second;
    b->meddle_data = &lost;
    for (uint8_t i = 1; i <= 3; i++)
        assert_int_equal(gossip_bus_say(b, 0, &i, 1), GN_OK);
    gossip_bus_run(b, GN_SECONDS(119));
    assert_int_equal(b->members[1].heard_len, 1);
    gossip_bus_run(b, GN_SECONDS(2));
    assert_int_equal(b->members[1].heard_len, 2);
    assert_int_equal(b->members[1].heard[1].message.number, 3);
    assert_int_equal(b->members[1].heard[1].message.missed, 1);
    end(b);
}

static bool drop_between_two(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    (void)len;
    return !(bytes[0] == GN_GOSSIP_MESSAGE && from == 0 && to == 2);
}

static void a_member_that_misses_a_message_asks_another_neighbour_for_it(void **state)
{
    struct gossip_bus *b = begin(3);
    (void)state;
    for (uint8_t i = 0; i < 8; i++) /* until there is a tree */
        assert_int_equal(gossip_bus_say(b, 0, &i, 1), GN_OK);
    b->meddle = drop_between_two;
    for (uint8_t i = 0; i < 8; i++) {
        assert_int_equal(gossip_bus_say(b, 0, &i, 1), GN_OK);
        gossip_bus_run(b, GN_SECONDS(1));
    }
    assert_int_equal(b->members[2].heard_len, 16);
    end(b);
}

static bool forge(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    (void)to;
    if (from == 1 && bytes[0] == GN_GOSSIP_MESSAGE)
        bytes[len - 1U] ^= 1U;
    return true;
}

static void a_member_that_changes_messages_is_shut_out(void **state)
{
    struct gossip_bus *b = begin(3);
    (void)state;
    b->meddle = forge;
    for (uint8_t i = 0; i < 4; i++)
        assert_int_equal(gossip_bus_say(b, 1, &i, 1), GN_OK);
    assert_int_equal(b->members[0].heard_len, 0);
    assert_int_equal(gn_gossip_counters(b->members[0].engine)->banned, 1);
    assert_int_equal(neighbours(b, 0), 1);
    b->meddle = NULL;
    gossip_bus_run(b, GN_MINUTES(5));
    assert_int_equal(neighbours(b, 0), 1);
    end(b);
}

/* The first member tells each of three neighbours something else; all of it goes through the second one. */
static bool deal_out(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    (void)len;
    if (bytes[0] != GN_GOSSIP_MESSAGE)
        return true;
    return from == 0 ? to == 1U + gn_load_u32(bytes + 46) % 3U : from == 1 || to == 1;
}

static void members_forward_a_flood_within_the_rate_limits_of_their_neighbours(void **state)
{
    struct gossip_bus *b = begin(5);
    uint64_t limited = 0;
    (void)state;
    b->meddle = deal_out;
    for (unsigned i = 0; i < 12000; i++)
        assert_int_equal(gossip_bus_step(b, 0, (struct gn_gossip_input){.type = GN_GOSSIP_IN_POST_PROMPT}), GN_OK);
    gossip_bus_run(b, GN_SECONDS(5));
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(gn_gossip_counters(b->members[i].engine)->banned, 0);
        assert_int_equal(neighbours(b, i), 4);
        limited += gn_gossip_counters(b->members[i].engine)->limited;
    }
    assert_int_equal(limited, 0); /* Each sender stays below the rate limit of its receiver. */
    end(b);
}

static bool count_types(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)to;
    (void)len;
    ((unsigned *)data)[bytes[0]] += from == 1;
    return true;
}

static void a_member_that_asks_without_end_is_answered_now_and_then(void **state)
{
    struct gossip_bus *b = begin(2);
    unsigned answers[GN_GOSSIP_NOTES + 1U] = {0};
    struct gn_gossip_frame frames[] = {{.type = GN_GOSSIP_GREETING, .age_ms = UINT32_MAX},
                                       {.type = GN_GOSSIP_NEIGHBOR, .target = b->topic}};
    (void)state;
    b->meddle = count_types;
    b->meddle_data = answers;
    assert_int_equal(gossip_bus_say(b, 0, "x", 1), GN_OK);
    for (size_t i = 0; i < GN_ARRAY_LEN(frames); i++) {
        uint8_t bytes[256];
        frames[i].topic = gn_load_u64(b->topic.b);
        size_t len = gn_gossip_frame_write(bytes, sizeof bytes, &frames[i]);
        struct gn_gossip_input in = {
            .type = GN_GOSSIP_IN_FRAME, .peer = b->members[0].contact, .data = gn_slice_of(bytes, len)};
        gossip_bus_run(b, GN_MINUTES(2));
        memset(answers, 0, sizeof answers);
        for (unsigned n = 0; n < 1000; n++)
            (void)gossip_bus_step(b, 1, in);
        assert_in_range(answers[i == 0 ? GN_GOSSIP_MESSAGE : GN_GOSSIP_ACCEPT], 1, 20);
    }
    end(b);
}

static void an_old_message_is_refused_though_it_is_signed(void **state)
{
    struct gossip_bus *b = begin(2);
    (void)state;
    struct gn_gossip_counters before = *gn_gossip_counters(b->members[1].engine);
    uint8_t frame[GN_GOSSIP_MESSAGE_HEAD + 1U];
    struct gn_gossip_frame f = {.type = GN_GOSSIP_MESSAGE,
                                .topic = gn_load_u64(b->topic.b),
                                .publisher = b->members[0].contact.id,
                                .session = 1,
                                .number = 1,
                                .at = (uint32_t)(b->wall - 3600U),
                                .sig = gn_slice_of(frame, 64),
                                .data = gn_slice_of("x", 1)};
    uint8_t bytes[sizeof frame];
    size_t len = gn_gossip_frame_write(bytes, sizeof bytes, &f);
    struct gn_gossip_input in = {
        .type = GN_GOSSIP_IN_FRAME, .peer = b->members[0].contact, .data = gn_slice_of(bytes, len)};
    assert_int_equal(gossip_bus_step(b, 1, in), GN_E_EXPIRED);
    assert_int_equal(gn_gossip_counters(b->members[1].engine)->expired, before.expired + 1U);
    end(b);
}

static bool halves(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    (void)bytes;
    (void)len;
    return (from < 4) == (to < 4);
}

static void after_a_partition_both_sides_hear_what_they_missed(void **state)
{
    struct gossip_bus *b = begin(8);
    (void)state;
    gossip_bus_run(b, GN_MINUTES(2));
    b->meddle = halves;
    for (uint8_t i = 0; i < 100; i++) {
        assert_int_equal(gossip_bus_say(b, i % 8U, &i, 1), GN_OK);
        gossip_bus_run(b, GN_SECONDS(2));
    }
    assert_int_equal(b->members[0].heard_len, 52); /* and what was said before the other half was missed */
    b->meddle = NULL;
    gossip_bus_run(b, GN_MINUTES(3));
    for (size_t i = 0; i < 8; i++)
        assert_int_equal(b->members[i].heard_len, 100);
    end(b);
}

static void memory_may_run_out_at_any_moment(void **state)
{
    (void)state;
    for (uint64_t nth = 1;; nth++) {
        struct gn_failing_alloc failing;
        struct gossip_bus *b = malloc(sizeof *b);
        assert_non_null(b);
        gn_failing_alloc_init(&failing, nth);
        gossip_bus_init(b, 3, &failing.alloc);
        for (uint8_t i = 0; i < 3; i++) {
            if (!b->members[i].engine)
                continue;
            (void)!gossip_bus_join(b, i);
            (void)!gossip_bus_say(b, i, &i, 1);
            assert_true(gn_gossip_is_sound(b->members[i].engine));
        }
        gossip_bus_run(b, GN_SECONDS(1));
        gossip_bus_fini(b);
        free(b);
        assert_int_equal(failing.live, 0);
        if (!failing.failed)
            return;
    }
}

static void a_message_reaches_one_member_more_than_the_active_view_holds(void **state)
{
    struct gossip_bus *b = begin(GN_GOSSIP_ACTIVE_MAX + 2U);
    const uint8_t byte = 1;
    (void)state;
    assert_int_equal(gossip_bus_say(b, 0, &byte, 1), GN_OK);
    gossip_bus_run(b, GN_SECONDS(5));
    for (size_t m = 0; m < b->len; m++)
        assert_int_equal(b->members[m].heard_len, 1);
    end(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_member_hears_every_message_once_and_in_order),
        cmocka_unit_test(a_tree_grows_so_that_messages_come_hardly_twice),
        cmocka_unit_test(a_silent_neighbour_is_given_up_after_two_questions),
        cmocka_unit_test(a_member_that_loses_its_last_neighbour_searches_promptly),
        cmocka_unit_test(a_quiet_topic_searches_rarely_until_it_loses_a_neighbour),
        cmocka_unit_test(a_topic_of_only_neighbours_shuffles_ever_more_rarely),
        cmocka_unit_test(a_member_that_leaves_is_no_neighbour_any_more),
        cmocka_unit_test(a_message_published_before_there_is_a_neighbour_is_heard),
        cmocka_unit_test(a_publisher_that_resumes_from_a_snapshot_loses_no_message),
        cmocka_unit_test(who_joins_again_within_a_second_says_something_new),
        cmocka_unit_test(a_restart_in_the_second_of_a_join_starts_a_new_session),
        cmocka_unit_test(limits_are_told_to_the_publisher),
        cmocka_unit_test(a_missing_message_is_waited_for_and_then_reported),
        cmocka_unit_test(a_member_that_misses_a_message_asks_another_neighbour_for_it),
        cmocka_unit_test(a_member_that_changes_messages_is_shut_out),
        cmocka_unit_test(members_forward_a_flood_within_the_rate_limits_of_their_neighbours),
        cmocka_unit_test(a_member_that_asks_without_end_is_answered_now_and_then),
        cmocka_unit_test(an_old_message_is_refused_though_it_is_signed),
        cmocka_unit_test(after_a_partition_both_sides_hear_what_they_missed),
        cmocka_unit_test(a_slow_topic_sends_less_and_a_stopped_one_replaces_no_neighbour),
        cmocka_unit_test(a_slow_topic_searches_only_if_too_few_members_are_suggested),
        cmocka_unit_test(members_of_a_quiet_topic_rarely_request_further_neighbours),
        cmocka_unit_test(memory_may_run_out_at_any_moment),
        cmocka_unit_test(a_message_reaches_one_member_more_than_the_active_view_holds),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
