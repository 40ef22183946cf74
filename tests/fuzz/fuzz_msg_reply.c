/* tests/fuzz/fuzz_msg_reply.c - bodies of replies: what is accepted has one encoding, of the predicted size. */
#include <stddef.h>
#include <string.h>

#include "base/check.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/pack.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

static uint8_t first[GN_MSG_REPLY_MAX * 17]; /* sixteen values of the greatest length are within the format */
static uint8_t second[sizeof(first)];

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc;
    (void)argv;
    for (unsigned bits = 7; bits < 64; bits += 4) {
        const struct gn_msg_reply page = {.values = {gn_slice_str("record")},
                                          .values_len = 1,
                                          .values_is_list = true,
                                          .has_position = true,
                                          .position = UINT64_C(1) << bits};
        size_t len = 0;

        GN_CHECK(gn_msg_reply_encode(first, &len, sizeof first, &page) == GN_OK);
        fuzz_seed_put(first, len);
        fuzz_seed_end();
    }
    return 0;
}

/* Compares a reply with its new encoding of the same length. The decoder ignores the flags that it does not know. */
static bool has_same_encoding(const struct gn_msg_reply *r, const uint8_t *data, size_t size)
{
    if (!r->has_position && !r->from_newcomer && !r->from_relay)
        return memcmp(first, data, size) == 0;
    const size_t at = size - 1U - (r->has_position ? gn_pack_uint_size(r->position) : 0U);
    const unsigned known_flags = data[at] <= INT8_MAX ? data[at] & 3U : 0U;

    return memcmp(first, data, at) == 0 && first[at] == known_flags &&
           memcmp(first + at + 1U, data + at + 1U, size - at - 1U) == 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct gn_msg_reply zero;
    struct gn_msg_reply r, again;
    size_t first_len = 0, second_len = 0;

    if (gn_msg_reply_decode(&r, gn_slice_of(data, size)) != GN_OK) {
        GN_CHECK(memcmp(&r, &zero, offsetof(struct gn_msg_reply, contacts)) == 0); /* their number included */
        return 0;
    }
    GN_CHECK(r.contacts_len <= GN_MSG_CONTACTS_MAX && r.values_len <= GN_MSG_VALUES_MAX);
    GN_CHECK(gn_msg_reply_encode(first, &first_len, sizeof(first), &r) == GN_OK);
    GN_CHECK(gn_msg_reply_size(&r) == first_len);
    GN_CHECK(first_len <= size && (first_len < size || has_same_encoding(&r, data, size)));
    GN_CHECK(gn_msg_reply_decode(&again, gn_slice_of(first, first_len)) == GN_OK);
    GN_CHECK(gn_msg_reply_encode(second, &second_len, sizeof(second), &again) == GN_OK);
    GN_CHECK(second_len == first_len && memcmp(first, second, first_len) == 0);
    GN_CHECK(gn_msg_status_err(r.status) != GN_OK || r.status == GN_MSG_OK);
    return 0;
}
