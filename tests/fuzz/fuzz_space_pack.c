/* tests/fuzz/fuzz_space_pack.c - a decoded pack has only valid messages, which survive being packed again. */
#include "base/check.h"
#include "node/spaces/topics/envelope.h"
#include "overlay/gossip/frame.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static const uint8_t zeros[111];
    static const unsigned counts[] = {2, 3, 20, GN_GOSSIP_BATCH_MAX};
    uint8_t record[GN_GOSSIP_MESSAGE_MAX];
    (void)argc;
    (void)argv;
    for (size_t i = 0; i < GN_ARRAY_LEN(counts); i++) {
        fuzz_seed_put(zeros, sizeof zeros);
        fuzz_seed_put_u8(counts[i] / 256U);
        fuzz_seed_put_u8(counts[i] % 256U);
        for (unsigned n = 0; n < counts[i]; n++) {
            const struct gn_slice r = gn_envelope_record(record, gn_slice_str("t\xc3\xa4"), gn_slice_of(zeros, n % 9U));
            fuzz_seed_put(r.data, r.len);
        }
        fuzz_seed_end();
    }
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t records[GN_GOSSIP_MESSAGE_MAX], sealed[GN_GOSSIP_MESSAGE_MAX], buffer[GN_GOSSIP_MESSAGE_MAX];
    const struct gn_id key = {{1}};
    struct gn_gossip_packer packer;
    struct gn_envelope first, copy;
    struct gn_writer out;
    struct gn_rng rng;
    if (!gn_envelope_decode(&first, gn_slice_of(data, size)) || first.following == 0)
        return 0;
    GN_CHECK(first.total == 0 && first.offset == 0 && first.following < GN_GOSSIP_BATCH_MAX);
    gn_envelope_packer(&packer, &first.permit, first.number, &key);
    gn_writer_init(&out, records, sizeof records - packer.overhead);
    struct gn_envelope e = first;
    do {
        GN_CHECK(gn_api_space_topic_is_valid(e.topic) && e.data.len <= GN_API_SPACE_MESSAGE_MAX);
        const struct gn_slice record = gn_envelope_record(buffer, e.topic, e.data);
        gn_writer_bytes(&out, record.data, record.len);
    } while (gn_envelope_next(&e));
    GN_CHECK(e.number == first.number + first.following);
    if (out.overflow)
        return 0;
    gn_rng_init_test(&rng, 1, size);
    const struct gn_slice pack =
        packer.seal(sealed, &packer, gn_slice_of(records, out.len), first.following + 1U, &rng);
    GN_CHECK(pack.len <= out.len + packer.overhead && gn_envelope_open(&copy, buffer, pack, &key));
    GN_CHECK(copy.following == first.following);
    do
        GN_CHECK(copy.number == first.number && gn_slice_eq(copy.topic, first.topic) &&
                 gn_slice_eq(copy.data, first.data));
    while (gn_envelope_next(&copy) && gn_envelope_next(&first));
    return 0;
}
