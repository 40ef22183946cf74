/* transport/nat/relay/relay.c - a relay's tables of reservations and circuits. */
#include "transport/nat/relay/relay.h"

#include <string.h>

#include "base/list.h"
#include "base/map.h"
#include "base/ratelimit.h"
#include "base/rng.h"
#include "base/slice.h"

#define PACKET_BYTES 1500U
#define NO_REASON GN_RELAY_REASONS
#define RESERVE_PARTS 100U /* The reserve is this fraction of the monthly allowance. */
#define PAIR_PARTS 16U     /* The ration of a pair refills by this fraction of the reserve in a month. */
#define PAIR_BURST_MAX (16U * GN_RELAY_RATION)
#define PAIRS_MAX 4096U
#define MONTH_S (UINT64_C(30) * 24 * 3600)
#define TOKENS_PER_BYTE UINT64_C(1024) /* A ration can refill by less than one byte per second. */
#define INTRODUCTION_BYTES 16384U      /* A handshake and an exchange of addresses fit into this size. */

struct reservation {
    struct gn_contact peer;
    void *user;
    uint32_t circuits;
    bool is_spare;
};

struct gn_relay_circuit {
    struct gn_list_node node; /* Entry in r->circuits. */
    struct gn_relay_end ends[2];
    /* For each end of the circuit, the address that was last reported to the opposite end. */
    struct gn_addr reported[2];
    uint64_t group;    /* The subnet (/24 or /48) of the node that requested the circuit. */
    uint64_t pair;     /* The key in r->rations. */
    uint64_t rationed; /* The bytes that the circuit has taken from the reserve. */
    gn_time_us used_at;
    struct gn_ratelimit bytes;
    enum gn_relay_reason limit; /* The limit that the ends have yet to learn of, or NO_REASON. */
    gn_time_us notice_at;       /* The earliest time of the next notice. */
};

struct gn_relay {
    struct gn_relay_config config;
    struct gn_map reservations; /* Maps a node id to its struct reservation. */
    struct gn_map tokens;       /* Maps a token to its struct gn_relay_circuit pointer. */
    struct gn_list circuits;
    size_t circuits_len;
    struct gn_rng rng;
    struct gn_ratelimit bytes;
    struct gn_ratelimit_table rations;
    struct gn_relay_counters counters;
};

enum gn_err gn_relay_new(struct gn_relay **out, const struct gn_relay_config *config, gn_time_us now)
{
    struct gn_relay *r = gn_alloc_zeroed(config->alloc, 1, sizeof *r);
    uint8_t hash_key[16];

    *out = r;
    if (!r) {
        return GN_E_NO_MEMORY;
    }
    r->config = *config;
    if (r->config.reservations_max == 0) {
        r->config.reservations_max = GN_RELAY_RESERVATIONS_MAX;
    }
    gn_rng_init(&r->rng, config->rng_seed);
    gn_map_init(&r->reservations, config->alloc, sizeof(struct gn_id), sizeof(struct reservation),
                r->config.reservations_max);
    gn_map_init(&r->tokens, config->alloc, sizeof(uint64_t), sizeof(struct gn_relay_circuit *),
                2U * GN_RELAY_CIRCUITS_MAX);
    gn_rng_bytes(&r->rng, hash_key, sizeof hash_key);
    gn_map_set_hash_key(&r->reservations, hash_key);
    gn_list_init(&r->circuits);
    gn_ratelimit_init(&r->bytes, config->rate, 2U * config->rate, now);
    const uint64_t share = config->month / RESERVE_PARTS / PAIR_PARTS;
    const uint64_t burst = GN_RELAY_RATION + (share < PAIR_BURST_MAX ? share : PAIR_BURST_MAX);

    gn_ratelimit_table_init(&r->rations, config->alloc, 1U + share * TOKENS_PER_BYTE / MONTH_S, burst * TOKENS_PER_BYTE,
                            PAIRS_MAX);
    return GN_OK;
}

/* ---- The monthly allowance ---- */

static bool fits_month(const struct gn_relay *r, size_t len, bool may_use_reserve)
{
    const uint64_t month = r->config.month, used = r->counters.month_used;
    const uint64_t limit = may_use_reserve ? month : month - month / RESERVE_PARTS;

    return month == 0 || (used <= limit && len <= limit - used);
}

/* Without a network key, anyone can create ids, so the addresses identify a pair. */
static uint64_t pair_key(const struct gn_relay *r, const struct gn_contact *a, const struct gn_contact *b)
{
    return r->config.has_network_key ? gn_load_u64(a->id.b) + gn_load_u64(b->id.b)
                                     : gn_addr_client(&a->addr) + gn_addr_client(&b->addr);
}

static bool has_ration(const struct gn_relay *r, uint64_t pair, size_t len, gn_time_us now)
{
    return fits_month(r, len, true) && gn_ratelimit_table_level(&r->rations, pair, now) >= len * TOKENS_PER_BYTE;
}

static bool take_ration(struct gn_relay *r, struct gn_relay_circuit *c, size_t len, gn_time_us now)
{
    if (!fits_month(r, len, true) || c->rationed + len > GN_RELAY_RATION ||
        !gn_ratelimit_table_take(&r->rations, c->pair, len * TOKENS_PER_BYTE, now)) {
        return false;
    }
    c->rationed += len;
    return true;
}

/* ---- Reservations ---- */

static bool is_address_full(const struct gn_relay *r, const struct gn_contact *peer)
{
    const uint64_t client = gn_addr_client(&peer->addr);
    uint32_t cursor = 0, n = 0;
    void *value = NULL;

    while (gn_map_next(&r->reservations, &cursor, NULL, &value)) {
        const struct reservation *other = value;

        n += gn_addr_client(&other->peer.addr) == client && !gn_id_eq(&other->peer.id, &peer->id);
    }
    return n >= GN_RELAY_PER_CLIENT_MAX && !r->config.has_network_key;
}

enum gn_err gn_relay_reserve(struct gn_relay *r, const struct gn_contact *peer, void *user)
{
    void *value = NULL;

    if (is_address_full(r, peer)) {
        return GN_E_FULL;
    }
    const enum gn_err err = gn_map_add(&r->reservations, &value, &peer->id);
    struct reservation *v = value;

    if (err && err != GN_E_EXISTS) {
        return err;
    }
    v->peer = *peer;
    v->user = user;
    v->is_spare = false;
    if (v->circuits > 0) { /* From now on, send notifications about the peer's existing circuits on its new stream. */
        GN_LIST_FOR (n, &r->circuits) {
            struct gn_relay_circuit *c = GN_CONTAINER_OF(n, struct gn_relay_circuit, node);
            if (gn_id_eq(&c->ends[1].peer.id, &peer->id)) {
                c->ends[1].user = user;
                c->ends[1].peer.addr = peer->addr;
            }
        }
    }
    return GN_OK;
}

void *gn_relay_user_of(const struct gn_relay *r, const struct gn_id *id)
{
    const struct reservation *v = gn_map_get(&r->reservations, id);

    return v ? v->user : NULL;
}

void gn_relay_forget(struct gn_relay *r, const void *user)
{
    const void *key = NULL;
    void *value = NULL;
    uint32_t cursor = 0;

    while (gn_map_next(&r->reservations, &cursor, &key, &value)) {
        if (((const struct reservation *)value)->user == user) {
            const struct gn_id id = *(const struct gn_id *)key;
            (void)gn_map_remove(&r->reservations, &id);
            break;
        }
    }
    GN_LIST_FOR (n, &r->circuits) {
        struct gn_relay_circuit *c = GN_CONTAINER_OF(n, struct gn_relay_circuit, node);
        for (unsigned i = 0; i < 2; i++) {
            if (c->ends[i].user == user) {
                c->ends[i].user = NULL;
            }
        }
    }
}

void gn_relay_mark_spare(struct gn_relay *r, const struct gn_id *id)
{
    struct reservation *v = gn_map_get(&r->reservations, id);

    if (v) {
        v->is_spare = true;
    }
}

void *gn_relay_displace_spare(struct gn_relay *r, const struct gn_contact *peer)
{
    const bool needs_same_address = is_address_full(r, peer);
    uint32_t cursor = 0, fewest = UINT32_MAX;
    void *value = NULL, *user = NULL;

    while (gn_map_next(&r->reservations, &cursor, NULL, &value)) {
        const struct reservation *v = value;

        if (v->is_spare && v->circuits < fewest && !gn_id_eq(&v->peer.id, &peer->id) &&
            (!needs_same_address || gn_addr_client(&v->peer.addr) == gn_addr_client(&peer->addr))) {
            fewest = v->circuits;
            user = v->user;
        }
    }
    if (user) {
        gn_relay_forget(r, user);
    }
    return user;
}

/* ---- Circuits ---- */

static struct gn_relay_circuit *find_relay_circuit(const struct gn_relay *r, uint64_t token)
{
    struct gn_relay_circuit **found = gn_map_get(&r->tokens, &token);

    return found ? *found : NULL;
}

static unsigned side_of(const struct gn_relay_circuit *c, uint64_t token)
{
    return c->ends[0].token == token ? 0 : 1;
}

static void drop_relay_circuit(struct gn_relay *r, struct gn_relay_circuit *c)
{
    struct reservation *target = gn_map_get(&r->reservations, &c->ends[1].peer.id);

    if (target && target->circuits > 0) {
        target->circuits--;
    }
    for (unsigned i = 0; i < 2; i++) {
        (void)gn_map_remove(&r->tokens, &c->ends[i].token);
    }
    gn_list_remove(&c->node);
    r->circuits_len--;
    gn_alloc_free(r->config.alloc, c);
}

static bool has_circuit_room(const struct gn_relay *r, const struct reservation *target, uint64_t group)
{
    uint32_t same = 0;

    if (r->circuits_len >= GN_RELAY_CIRCUITS_MAX || target->circuits >= GN_RELAY_PER_TARGET_MAX) {
        return false;
    }
    GN_LIST_FOR (n, &r->circuits)
        same += GN_CONTAINER_OF(n, struct gn_relay_circuit, node)->group == group;
    return same < GN_RELAY_PER_GROUP_MAX || r->config.has_network_key;
}

/* Assigns an unused random token to one end of the circuit. Returns false if the token cannot be stored. */
static bool add_token(struct gn_relay *r, struct gn_relay_circuit *c, unsigned side)
{
    enum gn_err err;
    void *value = NULL;

    do {
        c->ends[side].token = gn_rng_u64(&r->rng);
        err = gn_map_add(&r->tokens, &value, &c->ends[side].token);
    } while (err == GN_E_EXISTS);
    if (err) {
        return false;
    }
    *(struct gn_relay_circuit **)value = c;
    return true;
}

enum gn_err gn_relay_connect(struct gn_relay *r, struct gn_relay_end ends[2], const struct gn_contact *initiator,
                             void *user, const struct gn_id *target, gn_time_us now)
{
    struct reservation *v = gn_map_get(&r->reservations, target);
    const uint64_t group = gn_addr_group(&initiator->addr);

    if (!v || gn_id_eq(&initiator->id, target)) {
        return GN_E_NOT_FOUND;
    }
    const uint64_t pair = pair_key(r, initiator, &v->peer);
    const bool is_over = gn_relay_is_month_used_up(r) && !has_ration(r, pair, INTRODUCTION_BYTES, now);

    if (is_over || !has_circuit_room(r, v, group)) {
        r->counters.refused_busy++;
        return is_over ? GN_E_LIMIT : GN_E_FULL;
    }
    struct gn_relay_circuit *c = gn_alloc_zeroed(r->config.alloc, 1, sizeof *c);

    if (!c) {
        return GN_E_NO_MEMORY;
    }
    c->ends[0].peer = *initiator;
    c->ends[0].user = user;
    c->ends[1].peer = v->peer;
    c->ends[1].user = v->user;
    c->reported[0] = initiator->addr;
    c->reported[1] = v->peer.addr;
    c->group = group;
    c->pair = pair;
    c->limit = NO_REASON;
    c->used_at = now;
    gn_ratelimit_init(&c->bytes, r->config.circuit_rate, r->config.circuit_burst, now);
    if (!add_token(r, c, 0) || !add_token(r, c, 1)) {
        (void)gn_map_remove(&r->tokens, &c->ends[0].token);
        gn_alloc_free(r->config.alloc, c);
        return GN_E_NO_MEMORY;
    }
    v->circuits++;
    gn_list_push_back(&r->circuits, &c->node);
    r->circuits_len++;
    r->counters.circuits++;
    memcpy(ends, c->ends, sizeof c->ends);
    return GN_OK;
}

bool gn_relay_disconnect(struct gn_relay *r, struct gn_relay_end *other, uint64_t token)
{
    struct gn_relay_circuit *c = find_relay_circuit(r, token);

    if (!c) {
        return false;
    }
    if (other) {
        *other = c->ends[1U - side_of(c, token)];
    }
    drop_relay_circuit(r, c);
    return true;
}

bool gn_relay_ended(struct gn_relay *r, struct gn_relay_end ends[2], gn_time_us now)
{
    GN_LIST_FOR (n, &r->circuits) {
        struct gn_relay_circuit *c = GN_CONTAINER_OF(n, struct gn_relay_circuit, node);
        const bool idle = gn_time_sub(now, c->used_at) >= GN_RELAY_CIRCUIT_IDLE;

        if (idle || !gn_map_get(&r->reservations, &c->ends[1].peer.id)) {
            memcpy(ends, c->ends, sizeof c->ends);
            drop_relay_circuit(r, c);
            return true;
        }
    }
    return false;
}

/* ---- Packets ---- */

void gn_relay_note_limit(struct gn_relay *r, enum gn_relay_reason reason, gn_time_us now)
{
    r->counters.limited_at[reason] = now;
}

/* Returns the limit that forbids `len` more bytes. Otherwise counts the bytes and returns NO_REASON. `c` is NULL for a
 * tunnel. */
static enum gn_relay_reason charge_bytes(struct gn_relay *r, struct gn_relay_circuit *c, size_t len, gn_time_us now)
{
    const bool is_over =
        (gn_relay_is_month_used_up(r) || !fits_month(r, len, false)) && !(c && take_ration(r, c, len, now));

    if (is_over || (r->config.rate > 0 && !gn_ratelimit_take(&r->bytes, len, now))) {
        const enum gn_relay_reason reason = is_over ? GN_RELAY_MONTH : GN_RELAY_RATE;

        r->counters.dropped_limit++;
        gn_relay_note_limit(r, reason, now);
        return reason;
    }
    r->counters.packets++;
    r->counters.bytes += len;
    r->counters.month_used += len;
    return NO_REASON;
}

bool gn_relay_spend(struct gn_relay *r, size_t len, gn_time_us now)
{
    return charge_bytes(r, NULL, len, now) == NO_REASON;
}

/* Takes `len` bytes from the circuit's own bucket. A sender that knows the limit leaves a twentieth of the burst
 * unused, and later a twentieth of the rate, so a bucket that is nearly empty already slows the circuit. */
static bool charge_circuit(struct gn_relay *r, struct gn_relay_circuit *c, size_t len, gn_time_us now)
{
    const bool fits = gn_ratelimit_take(&c->bytes, len, now);

    if (!fits || gn_ratelimit_level(&c->bytes, now) < r->config.circuit_burst / 8U) {
        c->limit = GN_RELAY_CIRCUIT_RATE;
        gn_relay_note_limit(r, c->limit, now);
    }
    r->counters.dropped_limit += !fits;
    return fits;
}

enum gn_err gn_relay_pass(struct gn_relay *r, struct gn_relay_end *to, uint64_t token, const struct gn_addr *from,
                          size_t len, gn_time_us now)
{
    struct gn_relay_circuit *c = find_relay_circuit(r, token);

    if (!c) {
        r->counters.dropped_unknown++;
        return GN_E_NOT_FOUND;
    }
    const unsigned side = side_of(c, token);

    if (!gn_addr_eq(from, &c->ends[side].peer.addr)) {
        r->counters.dropped_unknown++;
        *to = c->ends[side];
        return GN_E_CHANGED;
    }
    if (r->config.circuit_rate > 0 && !charge_circuit(r, c, len, now)) {
        return GN_E_FULL;
    }
    const enum gn_relay_reason limit = charge_bytes(r, c, len, now);

    if (limit != NO_REASON) {
        c->limit = limit;
        return GN_E_FULL;
    }
    c->used_at = now;
    *to = c->ends[1U - side];
    return GN_OK;
}

void gn_relay_moved(struct gn_relay *r, uint64_t token, const struct gn_addr *addr)
{
    struct gn_relay_circuit *c = find_relay_circuit(r, token);

    if (c) {
        c->ends[side_of(c, token)].peer.addr = *addr;
    }
}

bool gn_relay_news(struct gn_relay *r, struct gn_relay_end *to, struct gn_relay_end *moved, bool *to_initiator)
{
    GN_LIST_FOR (n, &r->circuits) {
        struct gn_relay_circuit *c = GN_CONTAINER_OF(n, struct gn_relay_circuit, node);

        for (unsigned i = 0; i < 2; i++) {
            if (gn_addr_eq(&c->reported[i], &c->ends[i].peer.addr)) {
                continue;
            }
            c->reported[i] = c->ends[i].peer.addr;
            *moved = c->ends[i];
            *to = c->ends[1U - i];
            *to_initiator = i == 1U;
            return true;
        }
    }
    return false;
}

bool gn_relay_next_limited(struct gn_relay *r, struct gn_relay_end ends[2], enum gn_relay_reason *reason,
                           gn_time_us now)
{
    GN_LIST_FOR (n, &r->circuits) {
        struct gn_relay_circuit *c = GN_CONTAINER_OF(n, struct gn_relay_circuit, node);

        if (c->limit != NO_REASON && now >= c->notice_at) {
            memcpy(ends, c->ends, sizeof c->ends);
            *reason = c->limit;
            c->limit = NO_REASON;
            c->notice_at = gn_time_add(now, GN_RELAY_NOTICE_EVERY);
            return true;
        }
    }
    return false;
}

/* ---- Statistics and destruction ---- */

void gn_relay_set_month_used(struct gn_relay *r, uint64_t bytes)
{
    r->counters.month_used = bytes;
}

uint64_t gn_relay_month(const struct gn_relay *r)
{
    return r->config.month;
}

bool gn_relay_is_month_used_up(const struct gn_relay *r)
{
    return !fits_month(r, PACKET_BYTES, false);
}

size_t gn_relay_reservations(const struct gn_relay *r)
{
    return gn_map_len(&r->reservations);
}

size_t gn_relay_circuits(const struct gn_relay *r)
{
    return r->circuits_len;
}

const struct gn_relay_counters *gn_relay_counters(const struct gn_relay *r)
{
    return &r->counters;
}

void gn_relay_free(struct gn_relay *r)
{
    if (!r) {
        return;
    }
    for (struct gn_list_node *n; (n = gn_list_first(&r->circuits));) {
        drop_relay_circuit(r, GN_CONTAINER_OF(n, struct gn_relay_circuit, node));
    }
    gn_map_fini(&r->reservations);
    gn_map_fini(&r->tokens);
    gn_ratelimit_table_fini(&r->rations);
    gn_rng_wipe(&r->rng);
    gn_alloc_free(r->config.alloc, r);
}
