/* tests/unit/overlay/test_gossip_batches.c - messages share a signature only while all members read batches. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/gossip/frame.h"
#include "tests/support/gossip_bus.h"

#define OLD (GOSSIP_BUS_MEMBERS - 1U) /* This member sends no reports, like an earlier release. */

static struct gossip_bus bus;
static unsigned announcements;

static bool inspect_frame(void *data, size_t from, size_t to, uint8_t *bytes, size_t len)
{
    (void)data;
    (void)from;
    assert_false(to == OLD && bytes[0] == GN_GOSSIP_BATCH);
    announcements += len > 0 && bytes[0] == GN_GOSSIP_IHAVE;
    return true;
}

static void join_new_members(size_t count)
{
    gossip_bus_init(&bus, GOSSIP_BUS_MEMBERS, gn_alloc_default());
    bus.meddle = inspect_frame;
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(gossip_bus_join(&bus, i), GN_OK);
        gn_gossip_set_interest(bus.members[i].engine, &bus.topic, 1);
    }
    gossip_bus_run(&bus, GN_MINUTES(2));
}

/* Returns the number of signatures. */
static uint64_t post(size_t member, unsigned count)
{
    const uint64_t before = gn_gossip_own_frames(bus.members[member].engine);
    for (unsigned i = 0; i < count; i++) {
        const uint8_t byte = (uint8_t)i;
        const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_POST, .data = gn_slice_of(&byte, i % 2U)};
        assert_int_equal(gossip_bus_step(&bus, member, in), GN_OK);
    }
    return gn_gossip_own_frames(bus.members[member].engine) - before;
}

static void the_first_message_is_not_delayed_and_the_others_share_a_signature(void **state)
{
    const struct gossip_bus_member *m = &bus.members[1];
    (void)state;
    join_new_members(2);
    assert_int_equal(post(0, 200), 2);
    assert_int_equal(m->heard_len, 1);
    gossip_bus_run(&bus, GN_MS(2));
    assert_int_equal(m->heard_len, 200);
    for (unsigned i = 1; i < 200; i++) {
        assert_int_equal(m->heard[i].message.number, i + 1U);
        assert_int_equal(m->heard[i].first, i % 2U * i);
        assert_false(gn_id_eq(&m->heard[i].message.id, &m->heard[i - 1U].message.id));
    }
    assert_int_equal(post(0, GN_GOSSIP_BATCH_MAX + 2U), 3);
    assert_int_equal(gossip_bus_step(&bus, 0, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
    assert_int_equal(gn_gossip_counters(m->engine)->delivered, 200U + GN_GOSSIP_BATCH_MAX + 2U);
    gossip_bus_fini(&bus);
}

static void no_member_batches_while_an_earlier_release_is_present(void **state)
{
    (void)state;
    join_new_members(OLD);
    assert_int_equal(post(0, 10), 2);
    assert_int_equal(gossip_bus_join(&bus, OLD), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(5));
    for (size_t i = 0; i < OLD; i++)
        assert_int_equal(post(i, 10), 10);
    gossip_bus_run(&bus, GN_SECONDS(5));
    assert_int_equal(bus.members[OLD].heard_len, 10U * OLD);
    assert_int_equal(gossip_bus_step(&bus, OLD, (struct gn_gossip_input){.type = GN_GOSSIP_IN_LEAVE}), GN_OK);
    gossip_bus_run(&bus, GN_SECONDS(5));
    assert_int_equal(post(0, 10), 2);
    gossip_bus_fini(&bus);
}

static void an_earlier_release_misses_the_batches_of_its_outage_without_endless_repair(void **state)
{
    (void)state;
    join_new_members(2);
    assert_int_equal(gossip_bus_join(&bus, OLD), GN_OK);
    gossip_bus_run(&bus, GN_MINUTES(2));
    bus.members[OLD].silent = true;
    gossip_bus_run(&bus, GN_SECONDS(15));
    assert_int_equal(post(0, 10), 2);
    gossip_bus_run(&bus, GN_SECONDS(1));
    bus.members[OLD].silent = false;
    gossip_bus_run(&bus, GN_MINUTES(1));
    assert_int_equal(post(0, 3), 3);
    gossip_bus_run(&bus, GN_MINUTES(3));
    announcements = 0;
    gossip_bus_run(&bus, GN_MINUTES(5));
    const struct gn_gossip_counters *counters = gn_gossip_counters(bus.members[OLD].engine);
    assert_int_equal(counters->delivered, 4);
    assert_int_equal(counters->missed, 9);
    assert_int_equal(announcements + counters->banned, 0);
    gossip_bus_fini(&bus);
}

static void a_lost_member_of_version_0_4_prevents_batches_for_ten_minutes(void **state)
{
    uint8_t bytes[64];
    (void)state;
    join_new_members(2);
    assert_int_equal(gossip_bus_join(&bus, OLD), GN_OK);
    gossip_bus_run(&bus, GN_MINUTES(2));
    const struct gn_gossip_frame report = {.type = GN_GOSSIP_GRAFT,
                                           .topic = gn_load_u64(bus.topic.b),
                                           .flags = GN_GOSSIP_OLD,
                                           .data = gn_slice_str("interest")};
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_FRAME,
                                       .peer = bus.members[OLD].contact,
                                       .data = gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &report))};
    assert_int_equal(gossip_bus_step(&bus, 0, in), GN_OK);
    bus.members[OLD].silent = true;
    gossip_bus_run(&bus, GN_MINUTES(9));
    assert_int_equal(post(0, 10) + post(1, 10), 20);
    gossip_bus_run(&bus, GN_MINUTES(2));
    assert_int_equal(post(0, 10) + post(1, 10), 4);
    gossip_bus_fini(&bus);
}

static enum gn_err decode_batch(uint32_t number, size_t len)
{
    static const uint8_t zeros[1024]; /* Each pair of bytes is an empty message. */
    uint8_t bytes[sizeof zeros];
    struct gn_gossip_frame f = {
        .type = GN_GOSSIP_BATCH, .number = number, .sig = gn_slice_of(zeros, 64), .data = gn_slice_of(zeros, len)};
    return gn_gossip_frame_read(&f, gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &f)));
}

static void a_batch_has_2_to_256_complete_messages(void **state)
{
    (void)state;
    assert_int_equal(decode_batch(UINT32_MAX - 1U, 4), GN_OK);
    assert_int_equal(decode_batch(1, 512), GN_OK);
    assert_int_equal(decode_batch(UINT32_MAX, 4), GN_E_MALFORMED);
    assert_int_equal(decode_batch(1, 2), GN_E_MALFORMED);
    assert_int_equal(decode_batch(1, 5), GN_E_MALFORMED);
    assert_int_equal(decode_batch(1, 514), GN_E_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_message_is_not_delayed_and_the_others_share_a_signature),
        cmocka_unit_test(no_member_batches_while_an_earlier_release_is_present),
        cmocka_unit_test(an_earlier_release_misses_the_batches_of_its_outage_without_endless_repair),
        cmocka_unit_test(a_batch_has_2_to_256_complete_messages),
        cmocka_unit_test(a_lost_member_of_version_0_4_prevents_batches_for_ten_minutes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
