/* tests/fuzz/fuzz_gossip_batch.c - exactly the batches within the limits are decoded, and delivered payload by payload.
 *
 * The input is a list of 16-bit lengths, so a short input describes a long frame. Its first byte truncates the frame.
 */
#include <string.h>

#include "base/check.h"
#include "overlay/gossip/frame.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/gossip_bus.h"

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static const uint8_t longest[] = {0, 0x40, 0, 0x40, 0, 0x40, 0, 0x3d, 0xe0},
                         packs[1U + 2U * 256U] = {0, 60, [99] = 60};
    (void)argc;
    (void)argv;
    fuzz_seed_put(longest, sizeof longest);
    fuzz_seed_end();
    fuzz_seed_put(packs, sizeof packs);
    fuzz_seed_end();
    fuzz_set_cost(2);
    return 0;
}

static void post_zeros(struct gossip_bus *bus, size_t len)
{
    static const uint8_t zeros[GN_GOSSIP_MESSAGE_MAX];
    const struct gn_gossip_input in = {.type = GN_GOSSIP_IN_POST, .data = gn_slice_of(zeros, len)};
    GN_CHECK(gossip_bus_step(bus, 1, in) == GN_OK);
}

/* Lets member 1 of a bus post payloads of these lengths, and checks the deliveries of member 0. */
static void deliver_batch(const uint8_t *lengths, uint32_t count)
{
    static struct gossip_bus bus;
    gossip_bus_init(&bus, 2, gn_alloc_default());
    for (size_t i = 0; i < bus.len; i++) {
        GN_CHECK(gossip_bus_join(&bus, i) == GN_OK);
        gn_gossip_set_interest(bus.members[i].engine, &bus.topic, 1);
    }
    gossip_bus_run(&bus, GN_SECONDS(6));
    for (unsigned i = 0; i < 18; i++) /* The first batches of a burst stay short. */
        post_zeros(&bus, GN_GOSSIP_MESSAGE_MAX);
    gossip_bus_run(&bus, GN_MS(10));
    bus.members[0].heard_len = 0;
    for (size_t i = 0; i < count; i++)
        post_zeros(&bus, gn_load_u16(lengths + 2U * i));
    gossip_bus_run(&bus, GN_MS(10));
    GN_CHECK(bus.members[0].heard_len == count);
    for (size_t i = 0; i < count; i++)
        GN_CHECK(bus.members[0].heard[i].len == gn_load_u16(lengths + 2U * i));
    gossip_bus_fini(&bus);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t batch[2U * UINT16_MAX], bytes[GN_GOSSIP_MESSAGE_HEAD + sizeof batch];
    struct gn_gossip_frame f = {.type = GN_GOSSIP_BATCH, .number = 1, .sig = gn_slice_of(batch, 64)};
    size_t len = 0, longest = 0;
    uint32_t count = 0;
    for (size_t at = 1; at + 2U <= size && len < UINT16_MAX - 2U; at += 2U, count++) {
        const size_t payload = gn_load_u16(data + at);
        memcpy(batch + len, data + at, 2);
        memset(batch + len + 2U, 0, payload);
        len += 2U + payload;
        longest = payload > longest ? payload : longest;
    }
    const size_t truncated = count > 0 && data[0] % 8U == 7U;
    f.data = gn_slice_of(batch, len - truncated);
    const struct gn_slice frame = gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &f));
    const bool is_valid = !truncated && count >= 2U && count <= GN_GOSSIP_BATCH_MAX && len <= GN_GOSSIP_LONG_DATA_MAX &&
                          longest <= GN_GOSSIP_MESSAGE_MAX;
    GN_CHECK((gn_gossip_frame_read(&f, frame) == GN_OK) == is_valid);
    if (!is_valid)
        return 0;
    GN_CHECK(f.count == count && gn_gossip_frame_weight(frame.len) <= 4U);
    deliver_batch(data + 1, count);
    return 0;
}
