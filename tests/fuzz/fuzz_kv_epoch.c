/* tests/fuzz/fuzz_kv_epoch.c - the record of a rekey, and the message with which members compare such records. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "overlay/sodium_crypto.h"
#include "overlay/spaces/epoch_wire.h"
#include "tests/support/fuzz.h"

static void check_status(struct gn_slice input)
{
    struct gn_kv_epoch_status status, again;
    uint8_t bytes[GN_KV_EPOCH_STATUS];
    (void)!gn_kv_epoch_wire_decode(&status, input);
    /* The input is also XORed with a valid message, so that short inputs reach every field. */
    gn_kv_epoch_wire_encode(bytes, &(struct gn_kv_epoch_status){0});
    for (size_t i = 0; i < input.len && i < sizeof bytes; i++)
        bytes[(i + 97U) % sizeof bytes] ^= input.data[i];
    if (gn_kv_epoch_wire_decode(&status, gn_slice_of(bytes, sizeof bytes)))
        return;
    gn_kv_epoch_wire_encode(bytes, &status);
    GN_CHECK(gn_kv_epoch_wire_decode(&again, gn_slice_of(bytes, sizeof bytes)) == GN_OK);
    GN_CHECK(again.len == status.len && memcmp(again.ids, status.ids, sizeof again.ids) == 0);
}

static bool has_digest(struct gn_slice list, const uint8_t digest[GN_KV_EPOCH_DIGEST])
{
    for (size_t at = 0; at < list.len; at += GN_KV_EPOCH_DIGEST)
        if (memcmp(list.data + at, digest, GN_KV_EPOCH_DIGEST) == 0)
            return true;
    return false;
}

static bool is_sorted(struct gn_slice list)
{
    for (size_t at = GN_KV_EPOCH_DIGEST; at < list.len; at += GN_KV_EPOCH_DIGEST)
        if (memcmp(list.data + at - GN_KV_EPOCH_DIGEST, list.data + at, GN_KV_EPOCH_DIGEST) > 0)
            return false;
    return true;
}

static void use_record(const struct gn_kv_epoch *e, const struct gn_id *id)
{
    const struct gn_kv_epochs one = {.items = {*e}, .len = 1};
    struct gn_kv_entry entry = {.version = 1, .key = gn_slice_str("k")};
    struct gn_kv_epochs merged;
    uint8_t digest[GN_KV_EPOCH_DIGEST];
    if (e->lists[GN_KV_EPOCH_RETIRED].len > 0)
        memcpy(entry.writer.b, e->lists[GN_KV_EPOCH_RETIRED].data, GN_ID_BYTES);
    gn_kv_epoch_digest(digest, &e->secret_hash, &entry);
    if (!has_digest(e->lists[GN_KV_EPOCH_DIGESTS], digest))
        GN_CHECK(gn_kv_epochs_refuse(&one, &entry) == (e->lists[GN_KV_EPOCH_RETIRED].len > 0));
    else if (is_sorted(e->lists[GN_KV_EPOCH_DIGESTS])) /* The search can miss a digest in an unsorted list. */
        GN_CHECK(!gn_kv_epochs_refuse(&one, &entry));
    GN_CHECK(gn_kv_epochs_merge(&merged, &one, &one) == GN_OK && merged.len <= 1);
    (void)gn_kv_epoch_find(e, GN_KV_EPOCH_SUCCESSORS, id->b);
}

/* Treats the input as a body that the owner has signed. */
static void check_body(struct gn_slice input)
{
    struct gn_kv_epoch e = {.len = GN_KV_EPOCH_HEADER + input.len, .notice_len = input.len};
    uint8_t *bytes = calloc(1, e.len);
    GN_CHECK(bytes);
    if (input.len > 0)
        memcpy(bytes + GN_KV_EPOCH_HEADER, input.data, input.len);
    gn_hash_256(&e.body_hash, input);
    GN_CHECK(!gn_kv_epoch_leaves_out(&e, bytes + GN_KV_EPOCH_HEADER, &e.id));
    if (gn_kv_epoch_decode_body(&e, bytes) == GN_OK) {
        GN_CHECK(gn_kv_epoch_size(e.lists) == e.len);
        use_record(&e, &e.id);
    }
    free(bytes);
}

static bool has_tag_of(const struct gn_kv_epoch *e, const struct gn_id *node)
{
    uint8_t tag[GN_KV_EPOCH_DIGEST];
    gn_kv_epoch_tag(tag, &e->secret_hash, node);
    return has_digest(e->lists[GN_KV_EPOCH_TAGS], tag);
}

/* Builds a valid record from the input, and then requires that no changed bit is accepted. */
static void check_signed_record(struct gn_slice input)
{
    static const uint8_t seed[32] = {1};
    struct gn_sodium_identity owner;
    struct gn_crypto crypto;
    struct gn_kv_epoch e = {.number = 1}, decoded;
    struct gn_reader in;
    gn_sodium_crypto_identity(&owner, seed);
    gn_sodium_crypto_init(&crypto, &owner);
    gn_reader_init(&in, input);
    const size_t flipped = gn_reader_u16(&in);
    for (enum gn_kv_epoch_list i = 0; i < GN_KV_EPOCH_LISTS; i++) {
        const size_t len = gn_reader_u8(&in) % 3U * gn_kv_epoch_item_size(i);
        e.lists[i] = gn_reader_take(&in, len <= gn_reader_left(&in) ? len : 0);
    }
    e.lists[GN_KV_EPOCH_OLD_KEYS] = gn_slice_of(seed, sizeof seed);
    const size_t len = gn_kv_epoch_size(e.lists);
    uint8_t *bytes = malloc(len);
    GN_CHECK(bytes);
    gn_kv_epoch_encode(bytes, &e, &owner.id, &crypto);
    GN_CHECK(gn_kv_epoch_decode_header(&decoded, bytes, &owner.id, &crypto) == GN_OK && decoded.len == len);
    GN_CHECK(gn_kv_epoch_decode_body(&decoded, bytes) == GN_OK);
    GN_CHECK(gn_kv_epoch_leaves_out(&decoded, bytes + GN_KV_EPOCH_HEADER, &owner.id) !=
             has_tag_of(&decoded, &owner.id));
    use_record(&decoded, &owner.id);
    bytes[flipped / 8U % len] ^= (uint8_t)(1U << flipped % 8U);
    GN_CHECK(gn_kv_epoch_decode_header(&decoded, bytes, &owner.id, &crypto) ||
             gn_kv_epoch_decode_body(&decoded, bytes));
    if (input.len >= GN_KV_EPOCH_HEADER)
        GN_CHECK(gn_kv_epoch_decode_header(&decoded, input.data, &owner.id, &crypto) != GN_OK);
    free(bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_status(gn_slice_of(data, size));
    check_body(gn_slice_of(data, size));
    check_signed_record(gn_slice_of(data, size));
    return 0;
}
