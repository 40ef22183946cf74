/* node/last_network.c - saves the network of the last run, and compares it with the configured network. */
#include "node/last_network.h"

#include <sodium.h>
#include <string.h>

#include "node/host/store.h"
#include "node/limits/saved.h"
#include "node/state.h"

#define NAME "last-network"
#define FORMAT 1U
#define BYTES 17U
#define PIN_NAME "pinned-network"
#define PIN_NETWORK 5U /* The offset of the fields that identify the network. */
#define PIN_BYTES 22U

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
    gn_host_save_value(n->host, NAME, encode_network(bytes, n));
}

enum gn_err gn_last_network_pin(struct gn_node *n, char why[GN_WHY_MAX], bool is_rotated)
{
    const uint32_t generation = (uint32_t)gn_config_number(n->config, GN_CONF_NETWORK_GENERATION);
    uint8_t pin[PIN_BYTES] = {FORMAT, [PIN_NETWORK] = n->is_hidden};
    struct gn_slice saved = {0};
    enum gn_err err = gn_store_meta_get(n->store, &saved, PIN_NAME);
    if (generation == 0 && err)
        return GN_OK;
    const bool is_pinned = !err && generation > 0 && saved.len == PIN_BYTES && saved.data[0] == FORMAT;
    const uint32_t highest = is_pinned ? gn_load_u32(saved.data + 1) : 0;
    gn_store_u32(pin + 1, generation > highest ? generation : highest);
    memcpy(pin + PIN_NETWORK + 1U, n->net_id, sizeof n->net_id);
    /* An unchanged value is not written again, so that the node also starts on a full disk. */
    if (!err && gn_slice_eq(saved, gn_slice_of(pin, sizeof pin)))
        return GN_OK;
    if (is_pinned && generation <= highest && !is_rotated) {
        n->pinned_generation = highest;
        n->is_hidden = saved.data[PIN_NETWORK] != 0;
        memcpy(n->net_id, saved.data + PIN_NETWORK + 1U, sizeof n->net_id);
        GN_LOG(&n->log, GN_LOG_WARN, "network.pinned", GN_F_U64("generation", highest),
               GN_F_STR("what", "the node ignores its new network name or key, and stays in its previous network"));
        return GN_OK;
    }
    if (!err || err == GN_E_NOT_FOUND)
        err = gn_store_meta_put(n->store, PIN_NAME, gn_slice_of(pin, sizeof pin));
    return err ? gn_why_fail(why, err, "cannot record the network in", n->dir.path, "check the disk") : GN_OK;
}
