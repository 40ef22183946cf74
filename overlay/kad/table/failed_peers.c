/* overlay/kad/table/failed_peers.c - remembers peers that have just failed, and notifies neighbours when this node
 * stops. */
#include "overlay/kad/table/failed_peers.h"

#include "overlay/kad/kad.h"
#include "overlay/kad/table/scan.h"
#include "overlay/msg/msg.h"

#define TIMEOUTS_MIN 2U /* Number of consecutive timeouts after which a peer counts as failed. */
#define TIMES_MAX 8U
/* Packets that a peer sent before its LEAVING notice may still arrive for this many seconds. */
#define IN_FLIGHT_S 3U

/* Returns the time in seconds, which wraps after 18 hours. An entry of that age briefly looks new again. */
static uint16_t clock_s(const struct gn_kad *k)
{
    return (uint16_t)(k->now / GN_SECONDS(1));
}

/* Returns a nonzero fingerprint of the id and address, because the peer may be alive at another address. */
static uint16_t failed_peer_mark(const struct gn_failed_peers *g, const struct gn_contact *c)
{
    uint16_t mark = gn_msg_mark(g->salt, c);

    return mark != 0 ? mark : 1;
}

static uint16_t memory_s(unsigned times)
{
    uint32_t s = GN_FAILED_PEERS_FOR_S << (times > TIMEOUTS_MIN ? times - TIMEOUTS_MIN : 0U);

    return (uint16_t)(s < GN_FAILED_PEERS_FOR_MAX_S ? s : GN_FAILED_PEERS_FOR_MAX_S);
}

/* Returns true if the next timeout removes the peer from the routing table. */
static bool is_failing(const struct gn_kad *k, const struct gn_contact *c)
{
    return gn_table_find(&k->table, &c->id).misses + 1U >= GN_TABLE_MISSES_MAX;
}

void gn_failed_peers_note(struct gn_kad *k, const struct gn_contact *c, bool leaving)
{
    if (!leaving && is_failing(k, c)) {
        gn_lost_peers_add(k, c);
    }
    if (!k->failed_peers) {
        k->failed_peers = gn_alloc_zeroed(k->env->alloc, 1, sizeof *k->failed_peers);
        if (!k->failed_peers) {
            return; /* Memory ran out, so the failure is not recorded and lookups will query the peer again. */
        }
        k->failed_peers->salt = (uint64_t)gn_rng_u32(k->env->rng) << 32U;
    }
    struct gn_failed_peers *g = k->failed_peers;
    uint16_t mark = failed_peer_mark(g, c);
    unsigned at = gn_scan_find_short(g->marks, GN_FAILED_PEERS_LEN, mark);
    bool known = at < GN_FAILED_PEERS_LEN;

    if (!known) {
        at = g->next;
        g->next = (uint8_t)((g->next + 1U) % GN_FAILED_PEERS_LEN);
    }
    unsigned times = (known ? g->times[at] : 0U) + 1U;
    times = leaving && times < TIMEOUTS_MIN ? TIMEOUTS_MIN : times;
    g->times[at] = (uint8_t)(times < TIMES_MAX ? times : TIMES_MAX);
    g->left[at] = leaving;
    g->marks[at] = mark;
    g->at_s[at] = clock_s(k);
}

bool gn_failed_peers_has(const struct gn_kad *k, const struct gn_contact *c)
{
    const struct gn_failed_peers *g = k->failed_peers;

    if (!g) {
        return false;
    }
    unsigned at = gn_scan_find_short(g->marks, GN_FAILED_PEERS_LEN, failed_peer_mark(g, c));
    return at < GN_FAILED_PEERS_LEN && g->times[at] >= TIMEOUTS_MIN &&
           (uint16_t)(clock_s(k) - g->at_s[at]) < memory_s(g->times[at]);
}

bool gn_failed_peers_awaits(const struct gn_kad *k, const struct gn_contact *c)
{
    const struct gn_failed_peers *g = k->failed_peers;

    return k->missing.failed ||
           (g && gn_scan_find_short(g->marks, GN_FAILED_PEERS_LEN, failed_peer_mark(g, c)) < GN_FAILED_PEERS_LEN);
}

void gn_failed_peers_heard(struct gn_kad *k, const struct gn_contact *c)
{
    struct gn_failed_peers *g = k->failed_peers;
    unsigned at = g ? gn_scan_find_short(g->marks, GN_FAILED_PEERS_LEN, failed_peer_mark(g, c)) : GN_FAILED_PEERS_LEN;

    gn_lost_peers_heard(k, c);
    if (at == GN_FAILED_PEERS_LEN || (g->left[at] && (uint16_t)(clock_s(k) - g->at_s[at]) < IN_FLIGHT_S)) {
        return;
    }
    g->marks[at] = 0;
    if (!g->left[at]) {
        gn_rpc_note_lost(&k->rpc, g->times[at]);
    }
    if (g->times[at] >= TIMEOUTS_MIN) {
        gn_failed_peers_fini(k);
    }
}

void gn_failed_peers_fini(struct gn_kad *k)
{
    gn_alloc_free(k->env->alloc, k->failed_peers);
    k->failed_peers = NULL;
}

/* ---- Leaving the network ---- */

void gn_failed_peers_send_leaving(struct gn_kad *k)
{
    struct gn_table_filter filter = {.target = &k->table.self, .which = GN_TABLE_LIVE, .now = k->now};
    struct gn_call_for purpose = {.owner = GN_CALL_NO_OWNER, .why = GN_WHY_LEAVE};
    gn_book_handle near[GN_FAILED_PEERS_LEN];
    size_t len = k->server ? gn_table_closest(&k->table, near, GN_FAILED_PEERS_LEN, &filter)
                           : 0; /* A node in client mode is not in any routing table, so it sends no LEAVING notice. */

    k->has_left = true;
    for (size_t i = 0; i < len; i++) {
        struct gn_msg_query q = {.method = GN_MSG_PING, .flags = GN_MSG_LEAVING};
        uint32_t call;

        if (i >= GN_FAILED_PEERS_LEAVING_MAX && !gn_table_relies_on(&k->table, &gn_book_get(k->book, near[i])->addr)) {
            continue;
        }
        if (gn_rpc_send(k, &call, near[i], GN_VIA_DATAGRAM, &q, purpose) != GN_OK) {
            return; /* The remaining neighbours will detect through timeouts that this node has left. */
        }
    }
}
