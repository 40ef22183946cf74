/* tests/unit/overlay/test_gossip_long_batches.c - long batches and packs are used only while all members read them. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/gossip/audience.h"
#include "tests/support/gossip_bus.h"

#define OLD (GOSSIP_BUS_MEMBERS - 1U) /* This member reports no second distance, like the releases 0.5.0 to 0.7.0. */
#define REPORT_LEN (10U + 13U * 8U)

static struct gossip_bus bus;
static unsigned long_frames, announcements_to_old;
static struct gn_gossip_window window_for_old;

static bool inspect_frame(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    struct gn_gossip_frame f;
    (void)data;
    assert_int_equal(gn_gossip_frame_read(&f, gn_slice_of(bytes, len)), GN_OK);
    assert_false(to == OLD && f.data.len > GN_GOSSIP_MESSAGE_MAX);
    if (from == OLD && len == REPORT_LEN && f.type == GN_GOSSIP_GRAFT &&
        gn_load_u64(f.data.data) == GN_GOSSIP_INTEREST_ID)
        gn_store_u64(bytes + len - 8U, 0);
    long_frames += f.data.len > GN_GOSSIP_MESSAGE_MAX;
    announcements_to_old += to == OLD && f.type == GN_GOSSIP_IHAVE;
    if (to == OLD && f.type == GN_GOSSIP_WINDOW && f.window.len > 0)
        window_for_old = f.window;
    return true;
}

static void input(size_t member, enum gn_gossip_input_type type, size_t peer)
{
    const struct gn_gossip_input in = {.type = type, .peer = bus.members[peer].contact};
    assert_int_equal(gossip_bus_step(&bus, member, in), GN_OK);
}

static void join(size_t member)
{
    gn_gossip_allow_long_frames(bus.members[member].engine);
    assert_int_equal(gossip_bus_join(&bus, member), GN_OK);
    gn_gossip_set_interest(bus.members[member].engine, &bus.topic, 1);
}

static void start(size_t members, gn_time_us span)
{
    gossip_bus_init(&bus, GOSSIP_BUS_MEMBERS, gn_alloc_default());
    bus.meddle = inspect_frame;
    for (size_t i = 0; i < members; i++)
        join(i);
    gossip_bus_run(&bus, span);
}

static const struct gn_gossip_counters *counters_of(size_t member)
{
    return gn_gossip_counters(bus.members[member].engine);
}

/* Posts 100 messages. Returns true if they have used a long frame. */
static bool burst_is_long(size_t member, size_t len)
{
    static const uint8_t data[GN_GOSSIP_MESSAGE_MAX];
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_POST, .data = gn_slice_of(data, len)};
    long_frames = 0;
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(gossip_bus_step(&bus, member, in), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(1));
    return long_frames > 0;
}

static void long_batches_start_five_seconds_after_joining_and_cost_as_much_as_short_ones(void **state)
{
    static const size_t lengths[] = {4000, 9000, GN_GOSSIP_MESSAGE_MAX};
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        start(2, GN_SECONDS(2));
        assert_false(burst_is_long(0, lengths[i]));
        const uint64_t cost = gn_gossip_own_frames(bus.members[0].engine);
        gossip_bus_run(&bus, GN_SECONDS(2));
        assert_true(burst_is_long(0, lengths[i]));
        assert_int_equal(gn_gossip_own_frames(bus.members[0].engine), 2U * cost);
        assert_int_equal(counters_of(1)->delivered, 200);
        gossip_bus_fini(&bus);
    }
}

static void an_older_member_prevents_long_batches_until_ten_minutes_after_it_has_left(void **state)
{
    (void)state;
    for (unsigned crashes = 0; crashes < 2U; crashes++) {
        start(OLD, GN_MINUTES(2));
        assert_true(burst_is_long(0, 4000));
        join(OLD);
        gossip_bus_run(&bus, GN_SECONDS(5));
        const uint64_t earlier = counters_of(OLD)->delivered;
        for (size_t i = 0; i < OLD; i++)
            assert_false(burst_is_long(i, 4000));
        assert_int_equal(counters_of(OLD)->delivered - earlier, 100U * OLD);
        bus.members[OLD].silent = crashes;
        if (!crashes)
            input(OLD, GN_GOSSIP_IN_LEAVE, 0);
        for (size_t i = 0; i < OLD; i++) {
            assert_false(burst_is_long(i, 4000));
            gossip_bus_run(&bus, GN_SECONDS(54));
        }
        gossip_bus_run(&bus, GN_SECONDS(15));
        assert_true(burst_is_long(0, 4000));
        gossip_bus_fini(&bus);
    }
}

static void the_only_neighbour_of_a_departed_older_member_remembers_it(void **state)
{
    (void)state;
    start(1, GN_MINUTES(1));
    join(OLD);
    gossip_bus_run(&bus, GN_SECONDS(5));
    input(OLD, GN_GOSSIP_IN_LEAVE, 0);
    join(1);
    gossip_bus_run(&bus, GN_SECONDS(10));
    assert_false(burst_is_long(0, 4000) || burst_is_long(1, 4000));
    assert_int_equal(counters_of(1)->delivered, 200);
    gossip_bus_fini(&bus);
}

static void sixteen_batches_a_second_stay_short(void **state)
{
    (void)state;
    start(2, GN_MINUTES(1));
    for (unsigned i = 0; i < 3; i++) {
        assert_false(burst_is_long(0, 2500)); /* Six of these messages fill a short batch. */
        assert_true(burst_is_long(0, 3000));
    }
    gossip_bus_fini(&bus);
}

static void a_new_member_that_leaves_does_not_prevent_long_batches(void **state)
{
    (void)state;
    start(3, GN_MINUTES(1));
    input(2, GN_GOSSIP_IN_LEAVE, 0);
    assert_true(burst_is_long(0, 4000));
    gossip_bus_fini(&bus);
}

static void a_program_with_shorter_buffers_neither_sends_nor_receives_a_long_batch(void **state)
{
    (void)state;
    start(2, GN_MINUTES(1));
    assert_int_equal(gossip_bus_join(&bus, 2), GN_OK); /* This member does not call gn_gossip_allow_long_frames. */
    gn_gossip_set_interest(bus.members[2].engine, &bus.topic, 1);
    gossip_bus_run(&bus, GN_MINUTES(1));
    assert_false(burst_is_long(2, 16000));
    assert_false(burst_is_long(0, 16000));
    assert_int_equal(counters_of(2)->delivered, 200);
    gossip_bus_fini(&bus);
}

static void a_member_without_neighbours_keeps_its_batches_readable_for_an_older_member(void **state)
{
    (void)state;
    start(1, GN_MINUTES(1));
    (void)burst_is_long(0, 4000);
    join(OLD);
    gossip_bus_run(&bus, GN_SECONDS(5));
    assert_int_equal(counters_of(OLD)->delivered, 100);
    gossip_bus_fini(&bus);
}

static void an_older_member_is_neither_sent_nor_offered_a_long_batch_and_learns_its_loss(void **state)
{
    (void)state;
    start(2, GN_MINUTES(2));
    assert_true(burst_is_long(0, 16000));
    bus.members[OLD].silent = true;
    join(OLD);
    gossip_bus_run(&bus, GN_MINUTES(2));
    assert_true(burst_is_long(0, 16000));
    bus.members[OLD].silent = false;
    gossip_bus_run(&bus, GN_MINUTES(2));
    assert_false(burst_is_long(0, 4000));
    gossip_bus_run(&bus, GN_MINUTES(2));
    assert_int_equal(counters_of(OLD)->delivered, 100U + 17U); /* The first 17 frames of the burst were short. */
    assert_int_equal(counters_of(OLD)->missed, 100U - 17U);
    announcements_to_old = 0;
    gossip_bus_run(&bus, GN_MINUTES(1));
    assert_int_equal(announcements_to_old, 0);
    gossip_bus_fini(&bus);
}

static void a_window_for_an_older_member_omits_long_batches(void **state)
{
    (void)state;
    start(2, GN_MINUTES(2));
    assert_true(burst_is_long(0, 16000));
    uint64_t sum = 0;
    for (size_t i = 0; i < 17; i++)
        sum ^= gn_load_u64(bus.members[0].heard[i].message.id.b);
    join(OLD);
    gossip_bus_run(&bus, GN_MINUTES(5));
    for (size_t i = 0; i < window_for_old.len; i++)
        sum ^= window_for_old.sum[i];
    assert_int_equal(sum, 0);
    gossip_bus_fini(&bus);
}

static bool drop_frames_of_first_member(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    return inspect_frame(data, from, to, bytes, len) && from != 0;
}

static void a_frame_that_arrives_slowly_keeps_both_ends_of_the_link_alive(void **state)
{
    (void)state;
    start(2, GN_MINUTES(1));
    bus.meddle = drop_frames_of_first_member;
    for (unsigned i = 0; i < 60; i++) {
        input(1, GN_GOSSIP_IN_PARTIAL, 0);
        gossip_bus_run(&bus, GN_SECONDS(1));
    }
    assert_int_equal(bus.members[0].down + bus.members[1].down, 0);
    gossip_bus_run(&bus, GN_SECONDS(15));
    assert_int_equal(bus.members[1].down, 1);
    gossip_bus_fini(&bus);
}

/* The other long frames behave as if the sender had evicted them after their announcement. */
static bool pass_three_long_frames(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    return inspect_frame(data, from, to, bytes, len) && (len <= GN_GOSSIP_FRAME_MAX || long_frames <= 3U);
}

static void a_subscriber_waits_only_once_for_evicted_long_frames(void **state)
{
    static const uint8_t data[16000];
    struct gn_gossip_input in = {.type = GN_GOSSIP_IN_POST_PROMPT, .data = gn_slice_of(data, sizeof data)};
    (void)state;
    start(2, GN_MINUTES(1));
    bus.meddle = pass_three_long_frames;
    long_frames = 0;
    for (unsigned i = 0; i < 17U + 4U * 100U; i++) { /* The first 17 frames are short. */
        assert_int_equal(gossip_bus_step(&bus, 0, in), GN_OK);
        if (i == 17U)
            input(0, GN_GOSSIP_IN_FULL, 1);
    }
    gossip_bus_run(&bus, GN_SECONDS(1));
    assert_int_equal(gossip_bus_step(&bus, 0, in), GN_OK);
    input(0, GN_GOSSIP_IN_ROOM, 1);
    gossip_bus_run(&bus, GN_SECONDS(20));
    assert_int_equal(counters_of(1)->delivered, 17U + 4U * 3U);
    gossip_bus_run(&bus, GN_SECONDS(8));
    assert_int_equal(counters_of(1)->missed, 4U * 97U);
    gossip_bus_fini(&bus);
}

static enum gn_err decode_payloads(enum gn_gossip_frame_type type, size_t first, size_t len)
{
    static uint8_t data[GN_GOSSIP_LONG_DATA_MAX + 1U], bytes[GN_GOSSIP_LONG_FRAME_MAX + 1U];
    memset(data, 0, sizeof data);
    for (size_t at = 0, payload = first; at < len; at += 2U + payload, payload = 16000)
        gn_store_u16(data + at, (uint16_t)(payload < len - at - 2U ? payload : len - at - 2U));
    struct gn_gossip_frame f = {
        .type = type, .number = 1, .sig = gn_slice_of(data, 64), .data = gn_slice_of(data, len)};
    return gn_gossip_frame_read(&f, gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &f)));
}

static void a_batch_has_at_most_65000_bytes_and_no_payload_above_16_kib(void **state)
{
    (void)state;
    assert_int_equal(decode_payloads(GN_GOSSIP_BATCH, 16384, 65000), GN_OK);
    assert_int_equal(decode_payloads(GN_GOSSIP_BATCH, 16384, 65001), GN_E_MALFORMED);
    assert_int_equal(decode_payloads(GN_GOSSIP_BATCH, 16385, 20000), GN_E_MALFORMED);
    assert_int_equal(decode_payloads(GN_GOSSIP_MESSAGE, 0, 16385), GN_E_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(long_batches_start_five_seconds_after_joining_and_cost_as_much_as_short_ones),
        cmocka_unit_test(an_older_member_prevents_long_batches_until_ten_minutes_after_it_has_left),
        cmocka_unit_test(the_only_neighbour_of_a_departed_older_member_remembers_it),
        cmocka_unit_test(sixteen_batches_a_second_stay_short),
        cmocka_unit_test(a_new_member_that_leaves_does_not_prevent_long_batches),
        cmocka_unit_test(a_program_with_shorter_buffers_neither_sends_nor_receives_a_long_batch),
        cmocka_unit_test(a_member_without_neighbours_keeps_its_batches_readable_for_an_older_member),
        cmocka_unit_test(an_older_member_is_neither_sent_nor_offered_a_long_batch_and_learns_its_loss),
        cmocka_unit_test(a_window_for_an_older_member_omits_long_batches),
        cmocka_unit_test(a_frame_that_arrives_slowly_keeps_both_ends_of_the_link_alive),
        cmocka_unit_test(a_subscriber_waits_only_once_for_evicted_long_frames),
        cmocka_unit_test(a_batch_has_at_most_65000_bytes_and_no_payload_above_16_kib),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
