/* tests/fuzz/fuzz_kv_members.c - a member's profile, and the list of forgotten members. */
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "overlay/sodium_crypto.h"
#include "overlay/spaces/forget_list.h"
#include "overlay/spaces/profile.h"
#include "tests/support/fuzz.h"

static void check_profile(struct gn_slice input)
{
    struct gn_kv_profile a, b;
    uint8_t bytes[sizeof a];
    struct gn_reader in;
    struct gn_writer out;
    gn_reader_init(&in, input);
    gn_kv_profile_read(&a, &in);
    GN_CHECK(gn_utf8_is_printable(a.host) && gn_utf8_is_printable(a.version) && !strpbrk(a.host, "<\"\\ "));
    gn_writer_init(&out, bytes, sizeof bytes);
    gn_kv_profile_write(&out, &a);
    gn_reader_init(&in, gn_slice_of(bytes, out.len));
    gn_kv_profile_read(&b, &in);
    GN_CHECK(!out.overflow && !in.failed && memcmp(&a, &b, sizeof a) == 0);
}

static void check_list(struct gn_slice list)
{
    static uint8_t bytes[GN_KV_FORGET_LIST_BYTES(GN_KV_FORGET_LIST_MAX)];
    static const uint8_t seed[32] = {1};
    struct gn_sodium_identity owner;
    struct gn_crypto crypto;
    gn_sodium_crypto_identity(&owner, seed);
    gn_sodium_crypto_init(&crypto, &owner);
    GN_CHECK(!gn_kv_forget_list_verify(list, &owner.id, &crypto));
    const struct gn_slice next = gn_kv_forget_list_add(bytes, list, (struct gn_kv_forgotten){owner.id, 1}, &crypto);
    GN_CHECK(gn_kv_forget_list_verify(next, &owner.id, &crypto));
    GN_CHECK(gn_kv_forget_list_date(next) > gn_kv_forget_list_date(list) || gn_kv_forget_list_date(list) == UINT64_MAX);
    for (size_t i = 1; i < gn_kv_forget_list_len(next); i++)
        GN_CHECK(gn_kv_forget_list_at(next, i).at_ms == gn_kv_forget_list_at(list, i - 1U).at_ms);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_profile(gn_slice_of(data, size));
    if (gn_kv_forget_list_len(gn_slice_of(data, size)) > 0)
        check_list(gn_slice_of(data, size));
    return 0;
}
