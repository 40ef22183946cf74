/* tests/fuzz/fuzz_space_envelope.c - every valid message of a space's topic survives encryption, and needs its key. */
#include "base/check.h"
#include "node/spaces/topics/envelope.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t sealed[GN_GOSSIP_MESSAGE_MAX], plain[GN_GOSSIP_MESSAGE_MAX];
    const struct gn_id key = {{1}}, other = {{2}};
    struct gn_envelope e, copy;
    struct gn_rng rng;
    GN_CHECK(!gn_envelope_open(&e, plain, gn_slice_of(data, size), &other));
    if (!gn_envelope_decode(&e, gn_slice_of(data, size)))
        return 0;
    gn_rng_init_test(&rng, 1, size);
    const struct gn_slice message = gn_envelope_seal(sealed, &e, &key, &rng);
    GN_CHECK(!gn_envelope_open(&copy, plain, message, &other) && gn_envelope_open(&copy, plain, message, &key));
    GN_CHECK(copy.number == e.number && gn_slice_eq(copy.topic, e.topic) && gn_slice_eq(copy.data, e.data));
    GN_CHECK(copy.total == e.total && copy.offset == e.offset && (e.total == 0 || e.offset + e.data.len <= e.total));
    return 0;
}
