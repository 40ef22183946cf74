/* overlay/msg/msg.c - names of methods and statuses, and the marks (short fingerprints) of contacts and records. */
#include "overlay/msg/msg.h"

#include <string.h>

#include "base/check.h"

static const char *const method_names[] = {
    [GN_MSG_PING] = "PING",
    [GN_MSG_FIND_NODE] = "FIND_NODE",
    [GN_MSG_GET] = "GET",
    [GN_MSG_PUT] = "PUT",
    [GN_MSG_GET_PROVIDERS] = "GET_PROVIDERS",
    [GN_MSG_ADD_PROVIDER] = "ADD_PROVIDER",
    [GN_MSG_WATCH] = "WATCH",
    [GN_MSG_PROBE_ME] = "PROBE_ME",
    [GN_MSG_PUNCH] = "PUNCH",
    [GN_MSG_SAMPLE] = "SAMPLE",
    [GN_MSG_RECORDS] = "RECORDS",
};

static const struct {
    const char *name;
    enum gn_err err;
} statuses[] = {
    [GN_MSG_OK] = {"OK", GN_E_OK},
    [GN_MSG_NOT_FOUND] = {"NOT_FOUND", GN_E_NOT_FOUND},
    [GN_MSG_BAD_TOKEN] = {"BAD_TOKEN", GN_E_AUTH},
    [GN_MSG_REFUSED] = {"REFUSED", GN_E_REFUSED},
    [GN_MSG_QUOTA] = {"QUOTA", GN_E_QUOTA},
    [GN_MSG_STALE] = {"STALE", GN_E_STALE},
    [GN_MSG_CONFLICT] = {"CONFLICT", GN_E_CONFLICT},
    [GN_MSG_TOO_BIG] = {"TOO_BIG", GN_E_LIMIT},
    [GN_MSG_MALFORMED] = {"MALFORMED", GN_E_MALFORMED},
    [GN_MSG_BUSY] = {"BUSY", GN_E_FULL},
    [GN_MSG_UNSUPPORTED] = {"UNSUPPORTED", GN_E_UNSUPPORTED},
};

const char *gn_msg_method_name(unsigned method)
{
    return method < GN_ARRAY_LEN(method_names) && method_names[method] ? method_names[method] : "?";
}

const char *gn_msg_status_name(unsigned status)
{
    return status < GN_ARRAY_LEN(statuses) ? statuses[status].name : "?";
}

enum gn_err gn_msg_status_err(unsigned status)
{
    return status < GN_ARRAY_LEN(statuses) ? statuses[status].err : GN_E_REFUSED;
}

static uint64_t mix_bits(uint64_t x)
{
    x = (x ^ x >> 33U) * UINT64_C(0xff51afd7ed558ccd); /* This is the 64-bit finalizer of MurmurHash3. */
    x = (x ^ x >> 33U) * UINT64_C(0xc4ceb9fe1a85ec53);
    return x ^ x >> 33U;
}

bool gn_msg_mark_key(uint64_t key[2], const struct gn_contact *c)
{
    key[0] = gn_load_u64(c->id.b + 24);
    key[1] = c->addr.family == GN_ADDR_V4 ? gn_load_u64(c->addr.ip) ^ c->addr.port : 0;
    return key[1] != 0;
}

uint16_t gn_msg_mark_from_key(uint64_t txid, const uint64_t key[2])
{
    return (uint16_t)(mix_bits(mix_bits(txid >> 32U ^ key[0]) ^ key[1]) >> 48U);
}

uint16_t gn_msg_mark(uint64_t txid, const struct gn_contact *c)
{
    uint64_t key[2];

    if (gn_msg_mark_key(key, c)) {
        return gn_msg_mark_from_key(txid, key);
    }
    uint64_t x = mix_bits(txid >> 32U ^ key[0]) ^ gn_load_u64(c->addr.ip) ^ c->addr.port;
    x = c->addr.family == GN_ADDR_V6 ? mix_bits(x) ^ gn_load_u64(c->addr.ip + 8) : x;
    return (uint16_t)(mix_bits(x) >> 48U);
}

uint16_t gn_msg_mark_record(uint64_t txid, const struct gn_msg_place *place, uint64_t seq)
{
    uint64_t x = mix_bits(txid >> 32U ^ gn_load_u64(place->target.b + 24));

    x = mix_bits(x ^ gn_load_u64(place->sub.b + 24) ^ place->kind);
    return (uint16_t)(mix_bits(x ^ seq) >> 48U);
}

int gn_msg_place_compare(const struct gn_msg_place *a, const struct gn_msg_place *b)
{
    int order = (int)a->kind - (int)b->kind;

    order = order != 0 ? order : memcmp(a->target.b, b->target.b, sizeof a->target.b);
    return order != 0 ? order : memcmp(a->sub.b, b->sub.b, sizeof a->sub.b);
}
