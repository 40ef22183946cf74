/* tests/fuzz/fuzz_kv_entry.c - entries, grants and tickets from strangers: what is accepted is written the same way. */
#include <string.h>

#include "base/check.h"
#include "overlay/spaces/conflict.h"
#include "overlay/spaces/entry.h"
#include "overlay/spaces/ticket.h"
#include "overlay/spaces/writers.h"
#include "tests/support/fuzz.h"

static void hash(void *ctx, struct gn_id *out, const uint8_t key[32], const struct gn_slice *pieces, size_t pieces_len)
{
    (void)ctx;
    (void)key;
    (void)pieces;
    (void)pieces_len;
    memset(out, 0, sizeof *out);
}

static uint8_t kept_sig[64];

static void sign(void *ctx, uint8_t sig[64], struct gn_slice message)
{
    (void)ctx;
    (void)message;
    memcpy(sig, kept_sig, 64);
}

static void check_entry(struct gn_slice in)
{
    static uint8_t again[GN_KV_LIMIT(GN_KV_GROUPED_MAX, true)];
    static const struct gn_crypto crypto = {.hash = hash, .sign = sign};
    struct gn_kv_entry e;
    if (gn_kv_entry_decode(&e, in) != GN_OK)
        return;
    memcpy(kept_sig, in.data + in.len - 64, 64);
    GN_CHECK((e.is_grouped ? gn_kv_entry_encode_grouped(&e, again, sizeof again)
                           : gn_kv_entry_sign(&e, again, sizeof again, &(struct gn_id){{0}}, &crypto)) == GN_OK);
    GN_CHECK(gn_slice_eq(e.bytes, in));
}

/* A write that replaces any entry is never concurrent with that entry, unless the entry's version is higher. */
static void check_successor(const struct gn_kv_entry *stored)
{
    struct gn_kv_entry next = {.is_grouped = true, .author = 1, .version = stored->version + 1U};
    gn_kv_conflict_inherit(&next, stored);
    GN_CHECK(next.seen_len <= GN_KV_SEEN_MAX && gn_kv_conflict_order(stored, &next) != GN_KV_CONCURRENT);
}

static void check_loser(struct gn_slice in)
{
    static uint8_t again[GN_KV_LOSER_FIXED + GN_KV_LIMIT(GN_KV_GROUPED_MAX, true)];
    struct gn_kv_loser loser = {0};
    if (gn_kv_loser_decode(&loser, in) == GN_OK)
        GN_CHECK(gn_slice_eq(gn_kv_loser_encode(again, &loser), in));
    if (gn_kv_entry_decode(&loser.entry, in) != GN_OK)
        return;
    check_successor(&loser.entry);
    loser.state = GN_KV_LOSER_KEPT;
    loser.version = loser.entry.version;
    GN_CHECK(gn_kv_loser_decode(&loser, gn_kv_loser_encode(again, &loser)) == GN_OK);
}

static void check_grants(struct gn_slice in)
{
    struct gn_reader r;
    struct gn_kv_grant g;
    uint8_t again[GN_KV_GRANT_MAX];
    gn_reader_init(&r, in);
    for (size_t at = 0; gn_kv_grant_decode(&g, &r) == GN_OK; at = r.at)
        GN_CHECK(gn_kv_grant_encode(again, &g) == r.at - at && memcmp(again, in.data + at, r.at - at) == 0);
}

static void check_ticket(struct gn_slice in)
{
    struct gn_kv_ticket t, u;
    char text[GN_KV_TICKET_MAX + 1U];
    if (gn_kv_ticket_parse(&t, (const char *)in.data, in.len) != GN_OK)
        return;
    gn_kv_ticket_print(text, &t);
    GN_CHECK(gn_kv_ticket_parse(&u, text, strlen(text)) == GN_OK);
    GN_CHECK(gn_id_eq(&t.space, &u.space) && t.can_write == u.can_write && t.peers_len == u.peers_len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_entry(gn_slice_of(data, size));
    check_loser(gn_slice_of(data, size));
    check_grants(gn_slice_of(data, size));
    check_ticket(gn_slice_of(data, size));
    return 0;
}
