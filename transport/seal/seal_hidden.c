/* transport/seal/seal_hidden.c - hourly network tags and encrypted REKEY packets. */
#include "transport/seal/seal_hidden.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"

#define LABEL_LEN 12U /* Length of "ghostnet/1 h" without a NUL. */
#define HOUR_S 3600
/* After this many seconds without a reply, query authentication tags are computed for earlier and later hours, in
 * case the local clock is wrong. */
#define PATIENCE_S 2U
/* Size of the node id and the signed short-lived key in a REKEY packet. */
#define REKEY_TEXT (GN_SEAL_REKEY_LEN - GN_SEAL_R_AAD)

void gn_seal_hidden_init(struct gn_seal_hidden *h, const uint8_t net_id[16], const struct gn_id *self)
{
    memset(h, 0, sizeof *h);
    h->on = true;
    h->hour = UINT64_MAX;
    h->self = *self;
    memcpy(h->net_id, net_id, sizeof h->net_id);
    (void)crypto_generichash(h->rekey_key, sizeof h->rekey_key, (const uint8_t *)"ghostnet/1 y", LABEL_LEN, net_id, 16);
}

void gn_seal_hidden_fini(struct gn_seal_hidden *h)
{
    sodium_memzero(h, sizeof *h);
}

void gn_seal_hidden_key(uint8_t key[16], const uint8_t net_id[16], const struct gn_id *answerer, uint64_t hour)
{
    uint8_t text[LABEL_LEN + 32U + 8U];

    memcpy(text, "ghostnet/1 h", LABEL_LEN);
    memcpy(text + LABEL_LEN, answerer->b, 32);
    gn_store_u64(text + LABEL_LEN + 32, hour);
    (void)crypto_generichash(key, 16, text, sizeof text, net_id, 16);
}

/* ---- Time ------------------------------------------------------------------------------------------------------- */

/* Returns the wall clock shifted by `by` seconds. */
static uint64_t shifted_wall(gn_wall_s wall, int64_t by)
{
    return by < 0 && wall < (uint64_t)-by ? 0 : wall + (uint64_t)by;
}

/* Returns true if queries have gone unanswered for long enough to suspect the local clock. */
static bool is_unanswered(const struct gn_seal_hidden *h, gn_wall_s wall)
{
    return h->since != 0 && (wall < h->since || wall - h->since >= PATIENCE_S);
}

/* Returns the clock offset in seconds for attempt number `tries`. Even attempts alternate between `ahead_s`, the
 * last offset that worked, and 0. Odd attempts try up to 15 hours in both directions, because a wrong time zone can
 * be 14 hours off. Steps of three hours suffice, because responders also accept the adjacent hours. */
static int64_t guess_offset(uint32_t tries, int64_t ahead_s)
{
    static const int8_t hours[] = {3, -3, 6, -6, 9, -9, 12, -12, 15, -15};

    return tries % 2U != 0 ? (int64_t)hours[tries / 2U % sizeof hours] * HOUR_S : tries % 4U == 0 ? ahead_s : 0;
}

void gn_seal_hidden_heard(struct gn_seal_hidden *h, uint64_t told, gn_wall_s wall)
{
    if (is_unanswered(h, wall)) {
        h->ahead_s = told > 0 ? (int64_t)(told - wall) : h->tried_s;
    }
    h->since = 0;
    h->tries = 0;
}

/* ---- Tags ------------------------------------------------------------------------------------------------------- */

void gn_seal_hidden_tag(struct gn_seal_hidden *h, uint8_t *query, const struct gn_id *answerer, gn_wall_s wall)
{
    uint8_t key[16];
    int64_t by = is_unanswered(h, wall) ? guess_offset(h->tries++, h->ahead_s) : h->ahead_s;

    h->tried_s = by;
    h->since = h->since ? h->since : wall;
    gn_seal_hidden_key(key, h->net_id, answerer, shifted_wall(wall, by) / HOUR_S);
    (void)crypto_shorthash(query + GN_SEAL_Q_NET_TAG, query, GN_SEAL_Q_NET_TAG, key);
}

uint64_t gn_seal_hidden_hour(const struct gn_seal_hidden *h, gn_wall_s wall)
{
    return shifted_wall(wall, h->ahead_s) / HOUR_S;
}

bool gn_seal_hidden_check(struct gn_seal_hidden *h, const uint8_t *query, gn_wall_s wall)
{
    uint64_t hour = gn_seal_hidden_hour(h, wall);
    uint8_t tag[8];
    bool good = false;

    if (hour != h->hour) {
        for (unsigned i = 0; i < GN_SEAL_HIDDEN_HOURS; i++) {
            gn_seal_hidden_key(h->keys[i], h->net_id, &h->self, hour + i - 1U);
        }
        h->hour = hour;
    }
    for (unsigned i = 0; i < GN_SEAL_HIDDEN_HOURS; i++) {
        (void)crypto_shorthash(tag, query, GN_SEAL_Q_NET_TAG, h->keys[i]);
        good = sodium_memcmp(tag, query + GN_SEAL_Q_NET_TAG, sizeof tag) == 0 || good;
    }
    return good;
}

/* ---- REKEY ------------------------------------------------------------------------------------------------------ */

void gn_seal_hidden_close(const struct gn_seal_hidden *h, uint8_t out[GN_SEAL_HIDDEN_REKEY_LEN],
                          const uint8_t rekey[GN_SEAL_REKEY_LEN], struct gn_rng *rng)
{
    memcpy(out, rekey, GN_SEAL_R_AAD);
    gn_rng_bytes(rng, out + GN_SEAL_R_NONCE, GN_SEAL_NONCE);
    memcpy(out + GN_SEAL_R_HEADER, rekey + GN_SEAL_R_AAD, REKEY_TEXT);
    GN_CHECK(gn_seal_keys_close(out, REKEY_TEXT, h->rekey_key) == GN_SEAL_HIDDEN_REKEY_LEN);
}

enum gn_err gn_seal_hidden_open(const struct gn_seal_hidden *h, uint8_t rekey[GN_SEAL_REKEY_LEN],
                                const uint8_t packet[GN_SEAL_HIDDEN_REKEY_LEN])
{
    size_t len = 0;

    memcpy(rekey, packet, GN_SEAL_R_AAD);
    return gn_seal_keys_open(rekey + GN_SEAL_R_AAD, &len, gn_slice_of(packet, GN_SEAL_HIDDEN_REKEY_LEN), h->rekey_key);
}
