/* overlay/kad/providers.c - pings the providers of stored records, and remembers the results in memory. */
#include "overlay/kad/providers.h"

#include "base/check.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/ratelimit.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/server/crowding.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/record.h"

#define PINGS_MAX 128U /* Maximum number of pings in flight, and the burst of the rate limit. */
#define PINGS_PER_S 32U
#define AFTER_FAILURE 16U /* Number of further providers that are pinged after a failed ping. */
/* Replaces AFTER_FAILURE if the provider has renewed its record since its last failed ping. Such a provider is probably
 * running behind a NAT, so its failure does not suggest that other providers have departed. */
#define AFTER_EXPECTED_FAILURE 2U
#define RESULTS_MAX 16384U /* A table with this many results is emptied. */
#define LIVE_FOR_S 3U      /* A provider is not pinged for this long after its announcement or its last ping. */
#define SILENT_FOR_S 3600U /* The same pause for a silent provider. */

struct listing {
    struct gn_id target, provider;
};

struct ping_result {
    gn_wall_s sent_at;
    bool has_failed;
};

struct gn_providers {
    struct gn_map results; /* Maps a struct listing to a struct ping_result. */
    struct gn_ratelimit rate;
    struct {
        uint32_t call; /* 0 if the slot is free. */
        struct listing listing;
        bool expects_failure; /* The provider renewed its record after a failed ping, so it may be behind a NAT. */
    } pings[PINGS_MAX];
};

/* Returns NULL if the provider has not been pinged since its record was stored. */
static const struct ping_result *find_result(const struct gn_providers *p, const struct gn_store_entry *e)
{
    const struct ping_result *r = p ? gn_map_get(&p->results, &(struct listing){e->target, e->sub}) : NULL;

    return r && r->sent_at > e->stored_at ? r : NULL;
}

bool gn_providers_is_silent(const struct gn_providers *p, const struct gn_store_entry *e)
{
    const struct ping_result *r = find_result(p, e);

    return r && r->has_failed;
}

void gn_providers_choose(const struct gn_providers *p, struct gn_rng *rng, const struct gn_store_entry **list,
                         size_t len, size_t count)
{
    uint64_t ranks[GN_CROWDING_MAX];

    GN_CHECK(count <= len && len <= GN_CROWDING_MAX);
    for (size_t i = 0; i < len; i++) {
        ranks[i] = list[i]->stored_at | (uint64_t)!gn_providers_is_silent(p, list[i]) << 63U;
    }
    for (size_t at = 0; at < count; at++) {
        size_t best = at % 2U == 0 ? at : at + (size_t)gn_rng_below(rng, len - at);
        const uint64_t mask = at % 8U == 2U ? UINT64_MAX >> 1U : UINT64_MAX; /* Such a position ignores the pings. */

        for (size_t i = at + 1U; at % 2U == 0 && i < len; i++) {
            best = (ranks[i] & mask) > (ranks[best] & mask) ? i : best;
        }
        const struct gn_store_entry *chosen = list[best];
        list[best] = list[at];
        ranks[best] = ranks[at];
        list[at] = chosen;
    }
}

uint64_t gn_providers_position(const struct gn_providers *p, const struct gn_store_entry *e, uint64_t from)
{
    uint8_t key[16] = {0};

    gn_store_u32(key, (uint32_t)from);
    const uint64_t rank = gn_hash_short(key, e->sub.b, sizeof e->sub.b) >> 34U;
    return (gn_providers_is_silent(p, e) ? UINT64_C(1) << 62U : 0) | rank << 32U | (uint32_t)from;
}

size_t gn_providers_page(const struct gn_providers *p, const struct gn_store_entry **list, size_t len, uint64_t from,
                         size_t count)
{
    uint64_t positions[GN_CROWDING_MAX];
    size_t left = 0, at = 0;

    GN_CHECK(len <= GN_CROWDING_MAX);
    for (size_t i = 0; i < len; i++) {
        list[left] = list[i];
        positions[left] = gn_providers_position(p, list[i], from);
        left += positions[left] >= from;
    }
    for (; at < count && at < left; at++) {
        size_t first = at;

        for (size_t i = at + 1U; i < left; i++) {
            first = positions[i] < positions[first] ? i : first;
        }
        const struct gn_store_entry *chosen = list[first];
        list[first] = list[at];
        positions[first] = positions[at];
        list[at] = chosen;
    }
    return at;
}

/* Prefers an address in the subnet of the record's writer. Any other private address is used only in a private
 * network, so that a record cannot direct pings into this node's LAN. Leaves `out` unchanged if no address is suitable.
 */
static void choose_ping_address(const struct gn_kad *k, struct gn_addr *out, const struct gn_store_entry *e)
{
    struct gn_record r;
    unsigned best = 0;
    const size_t len = gn_record_decode(&r, e->record, k->env->crypto) == GN_OK ? r.addrs_len : 0;

    for (size_t i = 0; i < len; i++) {
        const struct gn_addr *a = &r.addrs[i];
        const bool is_allowed = !gn_addr_is_private(a) || (k->table.exempt_private && gn_addr_is_in_scope(a, &k->addr));
        const unsigned rank = gn_addr_group(a) == e->group ? 3U : is_allowed ? 1U + (a->family == k->addr.family) : 0;

        if (rank > best) {
            best = rank;
            *out = *a;
        }
    }
}

/* Returns false if no further ping can be sent now. */
static bool ping_provider(struct gn_kad *k, struct gn_providers *p, const struct gn_store_entry *e)
{
    struct gn_contact contact = {.id = e->sub};
    const struct ping_result result = {k->wall, gn_providers_is_silent(p, e)};
    struct gn_call_for purpose = {.owner = GN_CALL_PROVIDER, .why = GN_WHY_LIVENESS};
    gn_book_handle to;

    while (purpose.slot < PINGS_MAX && p->pings[purpose.slot].call != 0) {
        purpose.slot++;
    }
    if (purpose.slot == PINGS_MAX || !gn_rpc_admits(&k->rpc, 0) || !gn_ratelimit_take(&p->rate, 1, k->now)) {
        return false;
    }
    choose_ping_address(k, &contact.addr, e);
    p->pings[purpose.slot].listing = (struct listing){e->target, e->sub};
    const struct ping_result *earlier = gn_map_get(&p->results, &p->pings[purpose.slot].listing);
    p->pings[purpose.slot].expects_failure = earlier && earlier->has_failed && !result.has_failed;
    enum gn_err err = gn_map_set(&p->results, &p->pings[purpose.slot].listing, &result);
    if (err != GN_OK) {
        gn_map_fini(&p->results);
    } else if (gn_book_take(k->book, &to, &contact) == GN_OK) {
        err = gn_rpc_send(k, &p->pings[purpose.slot].call, to, GN_VIA_DATAGRAM,
                          &(struct gn_msg_query){.method = GN_MSG_PING}, purpose);
        gn_book_drop(k->book, to);
    }
    return err == GN_OK;
}

static bool is_ping_due(const struct gn_kad *k, const struct gn_store_entry *e)
{
    const struct ping_result *r = find_result(k->providers, e);

    return e->expires_at > k->wall && !gn_id_eq(&e->sub, &k->table.self) &&
           k->wall >= (r ? r->sent_at : e->stored_at) + (r && r->has_failed ? SILENT_FOR_S : LIVE_FOR_S);
}

static bool allocate_providers(struct gn_kad *k)
{
    uint8_t hash_key[16];
    struct gn_providers *p = k->providers = gn_alloc_zeroed(k->env->alloc, 1, sizeof *p);

    if (p) {
        gn_rng_bytes(k->env->rng, hash_key, sizeof hash_key);
        gn_map_init(&p->results, k->env->alloc, sizeof(struct listing), sizeof(struct ping_result), RESULTS_MAX);
        gn_map_set_hash_key(&p->results, hash_key);
        gn_ratelimit_init(&p->rate, PINGS_PER_S, PINGS_MAX, k->now);
    }
    return p != NULL;
}

void gn_providers_check(struct gn_kad *k, const struct gn_store_answer *list, unsigned count)
{
    const size_t len = list->err == GN_OK ? list->entries_len : 0;

    if (len <= GN_MSG_VALUES_MAX || k->has_left || (!k->providers && !allocate_providers(k))) {
        return;
    }
    const size_t start = (size_t)gn_rng_below(k->env->rng, len);
    for (size_t i = 0; i < len && count > 0; i++) {
        const struct gn_store_entry *e = &list->entries[(start + i) % len];

        if (is_ping_due(k, e)) {
            count = ping_provider(k, k->providers, e) ? count - 1U : 0;
        }
    }
}

static void end_ping(struct gn_providers *p, const struct gn_call *call, bool has_failed)
{
    struct ping_result *r = gn_map_get(&p->results, &p->pings[call->purpose.slot].listing);

    p->pings[call->purpose.slot].call = 0;
    if (r) {
        r->has_failed = has_failed;
    }
}

void gn_providers_replied(struct gn_kad *k, const struct gn_call *call)
{
    end_ping(k->providers, call, false);
}

void gn_providers_connected(struct gn_kad *k, const struct gn_id *peer)
{
    struct gn_providers *p = k->providers;
    const void *listing;
    void *result;

    for (size_t i = 0; p && i < PINGS_MAX; i++) {
        if (p->pings[i].call != 0 && gn_id_eq(&p->pings[i].listing.provider, peer)) {
            gn_rpc_end(k, gn_rpc_get(k, p->pings[i].call));
            p->pings[i].call = 0;
        }
    }
    for (uint32_t at = 0; p && gn_map_next(&p->results, &at, &listing, &result);) {
        if (gn_id_eq(&((const struct listing *)listing)->provider, peer)) {
            ((struct ping_result *)result)->has_failed = false;
        }
    }
}

void gn_providers_stalled(struct gn_kad *k, const struct gn_call *call, uint32_t req)
{
    struct gn_providers *p = k->providers;
    const uint32_t count = p->pings[call->purpose.slot].expects_failure ? AFTER_EXPECTED_FAILURE : AFTER_FAILURE;
    struct gn_effect read = {.type = GN_FX_STORE,
                             .u.store = {.req = req + count, .op = GN_STORE_LIST, .limit = GN_CROWDING_MAX}};

    if (call->stage != GN_CALL_DEAD) { /* A lost packet must not make a running provider silent. */
        (void)gn_rpc_resend(k, p->pings[call->purpose.slot].call, &(struct gn_msg_query){.method = GN_MSG_PING});
        return;
    }
    const bool has_failed = !gn_rpc_is_shortage(call->err);
    end_ping(p, call, has_failed);
    read.u.store.entry.kind = GN_RECORD_PROVIDER;
    read.u.store.entry.target = p->pings[call->purpose.slot].listing.target;
    k->counters->outbox_full += has_failed && gn_outbox_push(k->out, &read) != GN_OK;
}

void gn_providers_fini(struct gn_kad *k)
{
    if (k->providers) {
        gn_map_fini(&k->providers->results);
        gn_alloc_free(k->env->alloc, k->providers);
    }
}
