/* overlay/kad/table/candidates.c - queues candidates for the routing table, and pings them at a limited rate. */
#include "overlay/kad/table/candidates.h"

#include <string.h>

#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/table/failed_peers.h"
#include "overlay/kad/table/scan.h"
#include "overlay/msg/msg.h"

#define RECENT_HEARD_S 30U
/* Minimum seconds between pings of a node that is known only from other nodes' replies. Peers may keep returning a
 * dead node for 15 minutes. */
#define RECENT_S 300U
/* Number of timeouts at a node's old address before its new address is tried. A single timeout may be packet loss. */
#define TIMEOUTS_MIN 2U

void gn_candidates_init(struct gn_kad *k)
{
    struct gn_candidates *q = &k->candidates;

    memset(q, 0, sizeof *q);
    q->salt = (uint64_t)gn_rng_u32(k->env->rng) << 32U;
    gn_ratelimit_init(&q->pace, GN_CANDIDATES_PER_S, GN_CANDIDATES_BURST, k->now);
    gn_ratelimit_init(&q->wide_pace, 1, (uint64_t)GN_CANDIDATES_WIDE_BURST * GN_CANDIDATES_WIDE_S, k->now);
}

void gn_candidates_fini(struct gn_kad *k)
{
    struct gn_candidates *q = &k->candidates;

    for (; q->len > 0; q->len--) {
        gn_book_drop(k->book, q->queue[q->len - 1U]);
    }
    gn_alloc_free(k->env->alloc, q->queue);
    q->queue = NULL;
    gn_alloc_free(k->env->alloc, q->recent);
    q->recent = NULL;
}

bool gn_candidates_ping(struct gn_kad *k, gn_book_handle to, enum gn_query_why why)
{
    struct gn_msg_query q = {.method = GN_MSG_PING};
    struct gn_call_for purpose = {.owner = GN_CALL_CHECK, .why = (uint8_t)why};
    uint32_t call;

    return gn_rpc_send(k, &call, to, GN_VIA_DATAGRAM, &q, purpose) == GN_OK;
}

void gn_candidates_ping_neighbours(struct gn_kad *k, unsigned count, uint32_t idle_s)
{
    const struct gn_table_filter filter = {.target = &k->table.self, .which = GN_TABLE_LIVE, .now = k->now};
    gn_book_handle near[GN_KAD_K];
    const size_t len = gn_table_closest(&k->table, near, GN_KAD_K, &filter);
    const size_t first = len > 0 ? (size_t)gn_rng_below(k->env->rng, len) : 0;

    for (size_t i = 0; i < len && count > 0; i++) {
        const gn_book_handle h = near[(first + i) % len];

        if (gn_table_find(&k->table, &gn_book_get(k->book, h)->id).answered_s + idle_s < gn_time_seconds(k->now)) {
            (void)gn_candidates_ping(k, h, GN_WHY_LIVENESS);
            count--;
        }
    }
}

/* ---- Nodes that appear at a new address ---- */

/* Returns the node's contact in the routing table if it has a different address that may still be valid. Otherwise
 * returns 0. */
static gn_book_handle known_elsewhere(const struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_table_entry e = gn_table_find_any(&k->table, &c->id);

    if (e.contact == 0 || e.misses >= TIMEOUTS_MIN) {
        return 0;
    }
    const struct gn_contact *known = gn_book_get(k->book, e.contact);
    return gn_addr_eq(&known->addr, &c->addr) || gn_failed_peers_has(k, known) ? 0 : e.contact;
}

bool gn_candidates_address_is_plausible(const struct gn_kad *k, const struct gn_contact *c)
{
    return known_elsewhere(k, c) == 0;
}

static bool ping_old_address(struct gn_kad *k, gn_book_handle old, gn_book_handle instead, unsigned silences)
{
    struct gn_msg_query q = {.method = GN_MSG_PING};
    struct gn_call_for purpose = {.owner = GN_CALL_MOVED, .slot = (uint8_t)silences, .why = GN_WHY_SUSPECT};
    uint32_t call;

    if (gn_rpc_send(k, &call, old, GN_VIA_DATAGRAM, &q, purpose) != GN_OK) {
        return false;
    }
    gn_rpc_get(k, call)->instead = gn_book_hold(k->book, instead);
    return true;
}

static bool ping_verified_address(struct gn_kad *k, gn_book_handle to, unsigned silences)
{
    gn_book_handle old = known_elsewhere(k, gn_book_get(k->book, to));

    return old != 0 ? ping_old_address(k, old, to, silences) : gn_candidates_ping(k, to, GN_WHY_CANDIDATE);
}

void gn_candidates_silent(struct gn_kad *k, const struct gn_call *call)
{
    unsigned silences = call->purpose.slot + 1U;

    if (silences < TIMEOUTS_MIN || gn_candidates_address_is_plausible(k, gn_book_get(k->book, call->instead))) {
        /* If the ping cannot be sent, the node's next query starts a new attempt. */
        (void)ping_verified_address(k, call->instead, silences);
    }
}

/* ---- The queue ---- */

/* Returns the low 16 bits of the time in seconds, which is enough for expiring the list of recent pings. */
static uint16_t clock_s(const struct gn_kad *k)
{
    return (uint16_t)(k->now / GN_SECONDS(1));
}

/* Returns a fingerprint of the id and address, so that a node at a new address counts as a new candidate. */
static uint16_t candidate_mark(const struct gn_kad *k, const struct gn_contact *c)
{
    uint16_t mark = gn_msg_mark(k->candidates.salt, c);

    return mark != 0 ? mark : 1; /* The fingerprint 0 is reserved for unused entries. */
}

static bool is_recent(struct gn_kad *k, const struct gn_contact *c, bool heard)
{
    struct gn_candidates *q = &k->candidates;

    if (q->recent && k->now >= q->recent->until) {
        gn_alloc_free(k->env->alloc, q->recent);
        q->recent = NULL;
    }
    if (!q->recent) {
        return false;
    }
    unsigned at = gn_scan_find_short(q->recent->marks, GN_CANDIDATES_RECENT, candidate_mark(k, c));
    return at < GN_CANDIDATES_RECENT &&
           (uint16_t)(clock_s(k) - q->recent->at_s[at]) < (heard ? RECENT_HEARD_S : RECENT_S);
}

/* Records that a candidate was pinged, reusing the entry with the same fingerprint if there is one. If memory runs
 * out, the candidate may be pinged again. */
static void note_recent(struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_candidates *q = &k->candidates;
    uint16_t mark = candidate_mark(k, c);

    if (!q->recent) {
        q->recent = gn_alloc_zeroed(k->env->alloc, 1, sizeof *q->recent);
    }
    struct gn_candidates_recent *r = q->recent;
    if (!r) {
        return;
    }
    unsigned at = gn_scan_find_short(r->marks, GN_CANDIDATES_RECENT, mark);
    if (at == GN_CANDIDATES_RECENT) {
        at = r->next;
        r->next = (uint8_t)((r->next + 1U) % GN_CANDIDATES_RECENT);
    }
    r->marks[at] = mark;
    r->at_s[at] = clock_s(k);
    r->until = gn_time_add(k->now, GN_SECONDS(RECENT_S + 1U));
}

static bool is_queued(const struct gn_kad *k, const struct gn_id *id)
{
    const struct gn_candidates *q = &k->candidates;

    for (unsigned i = 0; i < q->len; i++) {
        if (gn_id_eq(&gn_book_get(k->book, q->queue[i])->id, id)) {
            return true;
        }
    }
    return false;
}

static unsigned bits_shared_with_self(const struct gn_kad *k, gn_book_handle h)
{
    return gn_id_common_bits(&k->table.self, &gn_book_get(k->book, h)->id);
}

/* Returns the index of the queued candidate that is closest to, or farthest from, the local id. The oldest wins a
 * tie. */
static unsigned pick_candidate(const struct gn_kad *k, bool nearest)
{
    const struct gn_candidates *q = &k->candidates;
    unsigned best = 0;

    for (unsigned i = 1; i < q->len; i++) {
        unsigned bits = bits_shared_with_self(k, q->queue[i]);
        unsigned best_bits = bits_shared_with_self(k, q->queue[best]);

        if (nearest ? bits > best_bits : bits < best_bits) {
            best = i;
        }
    }
    return best;
}

/* Removes a candidate from the queue, and passes its reference to the caller. */
static gn_book_handle dequeue_candidate(struct gn_candidates *q, unsigned index)
{
    GN_CHECK(index < q->len);
    gn_book_handle h = q->queue[index];

    memmove(&q->queue[index], &q->queue[index + 1U], (q->len - index - 1U) * sizeof q->queue[0]);
    q->len--;
    return h;
}

/* Returns true if the candidate's bucket already has k nodes. Further nodes only shorten lookups, and lookups add
 * them anyway. */
static bool bucket_has_k_nodes(const struct gn_kad *k, const struct gn_contact *c)
{
    return gn_table_bucket_len(&k->table, &c->id) >= GN_KAD_K;
}

/* Returns true if the candidate's bucket is full enough that a ping is not worthwhile. This applies under high
 * churn, where entries do not last. It also applies on a private network, where an extra hop is cheap. There, close
 * neighbours and nodes with a new address are still pinged. */
static bool is_refused(const struct gn_kad *k, const struct gn_contact *c)
{
    bool stable = k->all_private && !gn_table_is_near(&k->table, &c->id) && gn_candidates_address_is_plausible(k, c);

    return (stable || (!k->all_private && gn_rpc_is_high_churn(&k->rpc))) &&
           gn_table_bucket_len(&k->table, &c->id) >= GN_CANDIDATES_ENOUGH;
}

bool gn_candidates_want(struct gn_kad *k, const struct gn_contact *c, bool heard)
{
    struct gn_candidates *q = &k->candidates;

    if (is_refused(k, c) ||
        (bucket_has_k_nodes(k, c) && gn_ratelimit_level(&q->wide_pace, k->now) < GN_CANDIDATES_WIDE_S)) {
        return false;
    }
    return !gn_id_is_zero(&c->id) && !is_recent(k, c, heard) && !is_queued(k, &c->id) &&
           gn_table_wants(&k->table, c, k->now);
}

void gn_candidates_offer(struct gn_kad *k, const struct gn_contact *c, bool heard)
{
    struct gn_candidates *q = &k->candidates;
    gn_book_handle h;

    if (!gn_candidates_want(k, c, heard)) {
        return;
    }
    if (q->len == GN_CANDIDATES_MAX) {
        unsigned farthest = pick_candidate(k, false);

        if (gn_id_common_bits(&k->table.self, &c->id) <= bits_shared_with_self(k, q->queue[farthest])) {
            return;
        }
        gn_book_drop(k->book, dequeue_candidate(q, farthest));
    }
    if (!q->queue) {
        q->queue = gn_alloc_zeroed(k->env->alloc, GN_CANDIDATES_MAX, sizeof *q->queue);
    }
    if (!q->queue || gn_book_take(k->book, &h, c) != GN_OK) {
        return;
    }
    GN_CHECK(q->len < GN_CANDIDATES_MAX);
    q->queue[q->len++] = h;
    if (!gn_alarms_is_set(&k->alarms, GN_ALARM_CANDIDATES)) {
        gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_CANDIDATES, gn_ratelimit_ready(&q->pace, 1, k->now));
    }
}

void gn_candidates_ping_now(struct gn_kad *k, const struct gn_contact *c)
{
    gn_book_handle h;

    if (!gn_id_is_zero(&c->id) && gn_ratelimit_take(&k->candidates.pace, 1, k->now) &&
        gn_book_take(k->book, &h, c) == GN_OK) {
        (void)ping_verified_address(k, h, 0);
        gn_book_drop(k->book, h);
    }
}

/* Checks again whether a ping is worthwhile, because the bucket may have filled while the candidate was queued. */
static bool is_still_wanted(struct gn_kad *k, const struct gn_contact *c)
{
    if (!gn_table_wants(&k->table, c, k->now)) {
        return false;
    }
    return !bucket_has_k_nodes(k, c) ||
           (!is_refused(k, c) && gn_ratelimit_take(&k->candidates.wide_pace, GN_CANDIDATES_WIDE_S, k->now));
}

static void ping_nearest(struct gn_kad *k)
{
    struct gn_candidates *q = &k->candidates;
    gn_book_handle h = dequeue_candidate(q, pick_candidate(k, true));
    const struct gn_contact *c = gn_book_get(k->book, h);

    if (is_still_wanted(k, c) && ping_verified_address(k, h, 0)) {
        note_recent(k, c);
    }
    gn_book_drop(k->book, h);
}

void gn_candidates_alarm(struct gn_kad *k)
{
    struct gn_candidates *q = &k->candidates;

    while (q->len > 0 && gn_ratelimit_take(&q->pace, 1, k->now)) {
        ping_nearest(k);
    }
    if (q->len > 0) {
        gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_CANDIDATES,
                      gn_time_add(gn_ratelimit_ready(&q->pace, 1, k->now), 1));
        return;
    }
    gn_alloc_free(k->env->alloc, q->queue);
    q->queue = NULL;
}
