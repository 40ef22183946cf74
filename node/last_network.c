/* node/last_network.c - saves and compares a hash of the network id. */
#include "node/last_network.h"

#include <sodium.h>

#include "node/host/store.h"
#include "node/limits/saved.h"
#include "node/state.h"

#define NAME "last-network"
#define FORMAT 1U
#define BYTES 17U

static struct gn_slice encode_network(uint8_t out[BYTES], const struct gn_node *n)
{
    out[0] = FORMAT;
    (void)crypto_generichash(out + 1, BYTES - 1U, n->net_id, sizeof n->net_id, NULL, 0);
    return gn_slice_of(out, BYTES);
}

bool gn_last_network_is_new(const struct gn_node *n)
{
    uint8_t bytes[BYTES] = {FORMAT};
    struct gn_slice saved;
    if (gn_store_meta_get(n->store, &saved, NAME) == GN_OK)
        return !gn_slice_eq(saved, encode_network(bytes, n));
    const bool is_upgraded = gn_store_meta_get(n->store, &saved, GN_HOST_STORE_TABLE) == GN_OK;
    gn_saved_put(n->host, n->store, &n->log, NAME, is_upgraded ? encode_network(bytes, n) : gn_slice_of(bytes, BYTES));
    return !is_upgraded;
}

void gn_last_network_save(const struct gn_node *n)
{
    uint8_t bytes[BYTES];
    gn_saved_put(n->host, n->store, &n->log, NAME, encode_network(bytes, n));
}
