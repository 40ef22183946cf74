/* tests/bench/bench_spaces.c - fills the spaces of a node that does not run: bench_spaces FOLDER KEYS
 *
 * A million writes through the API take minutes; here they take one. Values have 64 bytes. Prints the space's id.
 * tests/bench/spaces.py starts a node on it.
 */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "overlay/sodium_crypto.h"
#include "overlay/spaces/entry.h"
#include "overlay/spaces/ticket.h"
#include "storage/spaces/lmdb_space.h"

static void put(struct gn_space_store *store, const struct gn_id *space, const struct gn_crypto *owner, uint64_t i)
{
    static const uint8_t value[64] = "value";
    uint8_t bytes[512];
    char key[32];
    (void)snprintf(key, sizeof key, "key-%07llu", (unsigned long long)i);
    struct gn_kv_entry e = {.writer = *space,
                            .version = gn_kv_version_at(gn_os_clock_wall_ms()) + i % 2048U,
                            .key = gn_slice_str(key),
                            .value = gn_slice_of(value, sizeof value)};
    GN_CHECK(gn_kv_entry_sign(&e, bytes, sizeof bytes, space, owner) == GN_OK);
    struct gn_space_entry row = {.key = e.key, .version = e.version, .ends = UINT64_MAX, .bytes = e.bytes};
    gn_kv_entry_hash(&row.hash, &e, owner);
    gn_kv_entry_place(row.place, space, e.key, owner);
    GN_CHECK(gn_lmdb_space_put(store, 1, &row) == GN_OK);
}

int main(int argc, char **argv)
{
    char why[GN_LMDB_STORE_WHY_MAX], text[GN_KV_TICKET_MAX + 1U], id[GN_ID_TEXT_LEN + 1U];
    struct gn_space_store *store = NULL;
    struct gn_sodium_identity owner;
    struct gn_crypto crypto;
    struct gn_kv_ticket ticket = {.is_owner = true, .read_key = {1}};
    GN_CHECK(argc == 3 && sodium_init() >= 0);
    const uint64_t keys = strtoull(argv[2], NULL, 10);
    const struct gn_lmdb_store_options options = {.path = argv[1], .limit_bytes = UINT64_C(4) << 30U, .no_sync = true};
    randombytes_buf(ticket.owner_seed, sizeof ticket.owner_seed);
    gn_sodium_crypto_identity(&owner, ticket.owner_seed);
    gn_sodium_crypto_init(&crypto, &owner);
    ticket.space = owner.id;
    GN_CHECK(gn_lmdb_space_open(&store, why, gn_alloc_default(), &options) == GN_OK);
    gn_kv_ticket_print(text, &ticket);
    for (uint64_t i = 0; i < keys;) {
        GN_CHECK(gn_lmdb_space_begin(store, false) == GN_OK);
        if (i == 0) {
            GN_CHECK(gn_lmdb_space_set_info(store, 1, "ticket", gn_slice_str(text)) == GN_OK);
            GN_CHECK(gn_lmdb_space_set_info(store, 1, "writers", gn_slice_str("")) == GN_OK);
        }
        for (size_t n = 0; n < GN_SPACE_BATCH && i < keys; n++)
            put(store, &owner.id, &crypto, i++);
        GN_CHECK(gn_lmdb_space_commit(store) == GN_OK);
    }
    gn_lmdb_space_close(store);
    gn_id_print(id, &owner.id);
    (void)printf("%s\n", id);
    return 0;
}
