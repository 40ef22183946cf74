/* tests/unit/overlay/test_gossip_batches.c - messages that closely follow each other share a signature. */
#include "tests/support/gn_cmocka.h"

#include <string.h>

#include "overlay/gossip/frame.h"
#include "tests/support/gossip_bus.h"

static struct gossip_bus bus;

static void join_members(size_t count)
{
    gossip_bus_init(&bus, GOSSIP_BUS_MEMBERS, gn_alloc_default());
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
    join_members(2);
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
        cmocka_unit_test(a_batch_has_2_to_256_complete_messages),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
