/* overlay/kad/lookup/lookup.c - maintains the shortlist of a lookup, chooses the next nodes to query, and decides when
 * to stop. */
#include "overlay/kad/lookup/lookup.h"

#include <string.h>

#include "base/check.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/lookup/trace.h"
#include "overlay/kad/server/token.h"
#include "overlay/kad/table/failed_peers.h"
#include "overlay/msg/record.h"

/* Describes how a lookup learned of a node. */
struct gn_lookup_origin {
    /* Shortlist index of the node that returned the contact, or GN_LOOKUP_NO_SLOT if the contact came from the
     * routing table. */
    unsigned from;
    unsigned depth;
    unsigned path;
};

/* ---- The shortlist ---- */

static const struct gn_contact *contact_at(const struct gn_kad *k, const struct gn_lookup *l, unsigned slot)
{
    return gn_book_get(k->book, l->nodes[slot].contact);
}

/* Returns the position in `order` at which an id belongs. `known` receives the id's slot if it is already listed, or
 * GN_LOOKUP_NO_SLOT. */
static unsigned find_position(const struct gn_kad *k, const struct gn_lookup *l, const struct gn_id *id,
                              uint32_t distance, unsigned *known)
{
    unsigned low = 0;
    unsigned high = l->len;

    *known = GN_LOOKUP_NO_SLOT;
    while (low < high) {
        unsigned mid = (low + high) / 2U;
        unsigned slot = l->order[mid];
        int side = 0;

        if (distance != l->nodes[slot].distance) {
            side = distance < l->nodes[slot].distance ? -1 : 1;
        } else {
            side = gn_id_closer(&l->goal.target, id, &contact_at(k, l, slot)->id);
        }
        if (side == 0) {
            *known = slot;
            return mid;
        }
        if (side < 0) {
            high = mid;
        } else {
            low = mid + 1U;
        }
    }
    return low;
}

static void remove_at(struct gn_kad *k, struct gn_lookup *l, unsigned position)
{
    struct gn_lookup_node *n = &l->nodes[l->order[position]];

    /* A node that was queried must keep its slot, because its reply may still arrive. */
    GN_CHECK(position < l->len && n->state == GN_LOOKUP_NEW);
    gn_book_drop(k->book, n->contact);
    memset(n, 0, sizeof *n);
    memmove(&l->order[position], &l->order[position + 1U], l->len - position - 1U);
    l->len--;
    l->gaps++;
}

/* Returns true if the shortlist is sorted, has no duplicate slots, and matches its counters. */
static bool list_is_sound(const struct gn_lookup *l)
{
    bool seen[GN_LOOKUP_NODES_WIDE] = {false};
    unsigned in_flight = 0, writing = 0;

    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if (seen[l->order[i]] || n->contact == 0 || (i > 0 && l->nodes[l->order[i - 1U]].distance > n->distance)) {
            return false;
        }
        seen[l->order[i]] = true;
        in_flight += n->state == GN_LOOKUP_ASKED;
        writing += n->holds == GN_LOOKUP_WRITES;
    }
    return l->len + l->gaps <= l->cap && in_flight == l->in_flight && writing == l->writing;
}

static void note_group(struct gn_lookup *l, uint8_t hash)
{
    l->groups[hash / 64U] |= UINT64_C(1) << (hash % 64U);
}

/* The shortlist nodes that share a subnet with a new node and are not dead. */
struct alike {
    unsigned counted;  /* Number of nodes that count towards GN_LOOKUP_PER_GROUP. */
    unsigned farthest; /* Position of the farthest counted node on the path that was not queried yet, or l->len. */
    unsigned closer;   /* Number of nodes that are closer to the target than the new node. */
    unsigned demoted;  /* Slot of the node that the new node makes surplus, or GN_LOOKUP_NO_SLOT. */
};

static struct alike find_alike(const struct gn_kad *k, const struct gn_lookup *l, const struct gn_addr *addr,
                               unsigned position, unsigned path)
{
    uint64_t group = gn_addr_group(addr);
    uint8_t hash = gn_bucket_group_hash(group);
    struct alike a = {.farthest = l->len, .demoted = GN_LOOKUP_NO_SLOT};
    unsigned rank = 0;

    if ((l->groups[hash / 64U] >> (hash % 64U) & 1U) == 0 || gn_table_is_exempt(&k->table, addr)) {
        return a;
    }
    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *node = &l->nodes[l->order[i]];

        if (node->group != hash || node->state == GN_LOOKUP_DEAD ||
            gn_addr_group(&contact_at(k, l, l->order[i])->addr) != group) {
            continue;
        }
        a.closer += i < position;
        if (++rank == GN_LOOKUP_PER_GROUP && i >= position) {
            a.demoted = l->order[i];
        }
        if (!gn_table_is_own_subnet(&k->table, addr) && (!gn_table_admits_surplus(&k->table, addr) ||
                                                         gn_addr_same_ip(&contact_at(k, l, l->order[i])->addr, addr))) {
            a.counted++;
            a.farthest = node->state == GN_LOOKUP_NEW && node->path == path ? i : a.farthest;
        }
    }
    return a;
}

/* Returns true if a path has used its share of the shortlist. `victim` receives the position of the path's farthest
 * node that was not queried yet, or l->len. A surplus node is chosen before any other. */
static bool is_path_full(const struct gn_lookup *l, unsigned path, unsigned *victim)
{
    bool found_surplus = false;
    unsigned n = 0;

    *victim = l->len;
    if (l->goal.paths == 1 && l->len < l->cap) {
        return false;
    }
    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *node = &l->nodes[l->order[i]];

        n += node->path == path;
        if (node->path == path && node->state == GN_LOOKUP_NEW && (node->is_surplus || !found_surplus)) {
            found_surplus = node->is_surplus;
            *victim = i;
        }
    }
    return n >= l->cap / l->goal.paths;
}

/* Returns true if the shortlist already has GN_LOOKUP_PER_CELL nodes in the same interval of distances (cell) as a
 * new node. Such nodes are adjacent in the list. */
static bool is_cell_full(const struct gn_lookup *l, unsigned position, uint32_t distance)
{
    uint32_t cell = l->goal.cell;
    unsigned n = 0;

    for (unsigned i = position; i > 0 && l->nodes[l->order[i - 1U]].distance / cell == distance / cell; i--) {
        n++;
    }
    for (unsigned i = position; i < l->len && l->nodes[l->order[i]].distance / cell == distance / cell; i++) {
        n++;
    }
    return n >= GN_LOOKUP_PER_CELL;
}

/* Makes space for a node at `*position`, and updates that position. Returns false if the node should not be added. A
 * path evicts only its own nodes, so a malicious node cannot displace the results of other paths. */
static bool make_shortlist_room(struct gn_kad *k, struct gn_lookup *l, unsigned *position, const struct alike *alike,
                                unsigned path)
{
    const bool is_surplus = alike->closer >= GN_LOOKUP_PER_GROUP;
    unsigned victim = alike->farthest;

    if (alike->counted >= GN_LOOKUP_PER_GROUP || is_path_full(l, path, &victim)) {
        if (victim >= l->len ||
            (l->nodes[l->order[victim]].is_surplus == is_surplus ? victim < *position : is_surplus)) {
            return false;
        }
        remove_at(k, l, victim);
        *position -= victim < *position;
    }
    return l->len < l->cap;
}

static bool may_query(const struct gn_kad *k, const struct gn_contact *c)
{
    return !gn_id_is_zero(&c->id) && !gn_id_eq(&c->id, &k->table.self) && gn_addr_is_usable(&c->addr) &&
           (k->table.allow_private || !gn_addr_is_private(&c->addr));
}

/* Gives a node that timed out one more attempt if a peer reports a different address for it. */
static void retry_at_new_address(struct gn_kad *k, struct gn_lookup *l, unsigned slot, gn_book_handle contact)
{
    struct gn_lookup_node *n = &l->nodes[slot];

    if (n->state != GN_LOOKUP_DEAD || n->moved ||
        gn_addr_eq(&gn_book_get(k->book, n->contact)->addr, &gn_book_get(k->book, contact)->addr)) {
        return;
    }
    gn_book_drop(k->book, n->contact);
    n->contact = gn_book_hold(k->book, contact);
    (void)gn_msg_mark_key(n->mark_key, gn_book_get(k->book, contact));
    n->group = gn_bucket_group_hash(gn_addr_group(&gn_book_get(k->book, contact)->addr));
    note_group(l, n->group);
    n->state = GN_LOOKUP_NEW;
    n->moved = true;
    n->resent = false;
}

/* Adds a contact to the shortlist with a reference of its own. Returns true if the contact is new and is the closest
 * so far. */
static bool lookup_list_add(struct gn_kad *k, struct gn_lookup *l, gn_book_handle contact,
                            const struct gn_lookup_origin *o)
{
    const struct gn_contact *c = gn_book_get(k->book, contact);
    uint32_t distance = gn_load_u32(c->id.b) ^ gn_load_u32(l->goal.target.b);
    unsigned known;
    unsigned position = find_position(k, l, &c->id, distance, &known);
    unsigned slot = 0;
    uint8_t group = gn_bucket_group_hash(gn_addr_group(&c->addr));

    if (known != GN_LOOKUP_NO_SLOT) {
        retry_at_new_address(k, l, known, contact);
        l->nodes[known].known_by |= (uint8_t)(1U << o->path);
        return false;
    }
    const struct alike alike = find_alike(k, l, &c->addr, position, o->path);
    if ((l->goal.cell != 0 && is_cell_full(l, position, distance)) ||
        !make_shortlist_room(k, l, &position, &alike, o->path)) {
        return false;
    }
    if (alike.demoted != GN_LOOKUP_NO_SLOT && alike.counted < GN_LOOKUP_PER_GROUP) {
        l->nodes[alike.demoted].is_surplus = true;
    }
    while (l->gaps > 0 && l->nodes[slot].contact != 0) {
        slot++;
    }
    slot = l->gaps > 0 ? slot : l->len;
    l->gaps = (uint8_t)(l->gaps - (l->gaps > 0));
    GN_CHECK(slot < l->cap && l->nodes[slot].contact == 0);
    /* The list must remain sorted by distance. */
    GN_CHECK((position == 0 || l->nodes[l->order[position - 1U]].distance <= distance) &&
             (position == l->len || l->nodes[l->order[position]].distance >= distance));
    l->nodes[slot] = (struct gn_lookup_node){.contact = gn_book_hold(k->book, contact),
                                             .distance = distance,
                                             .group = group,
                                             .is_surplus = alike.closer >= GN_LOOKUP_PER_GROUP,
                                             .from = (uint8_t)o->from,
                                             .path = (uint8_t)o->path,
                                             .known_by = (uint8_t)(1U << o->path),
                                             .depth = (uint8_t)(o->depth < UINT8_MAX ? o->depth : UINT8_MAX)};
    (void)gn_msg_mark_key(l->nodes[slot].mark_key, c);
    note_group(l, group);
    memmove(&l->order[position + 1U], &l->order[position], l->len - position);
    l->order[position] = (uint8_t)slot;
    l->len++;
    return position == 0;
}

/* Adds a contact that a peer returned, unless it is unusable or has failed recently. Returns true if the contact is
 * new and is the closest so far. */
static bool lookup_list_add_contact(struct gn_kad *k, struct gn_lookup *l, const struct gn_contact *c,
                                    const struct gn_lookup_origin *o)
{
    struct gn_table_entry known = gn_table_find(&k->table, &c->id);
    gn_book_handle h;

    if (!may_query(k, c)) {
        return false;
    }
    /* The verified address in the routing table takes precedence over an address that a peer reports. */
    if (known.contact != 0 && known.misses == 0) {
        return lookup_list_add(k, l, known.contact, o);
    }
    if (gn_failed_peers_has(k, c)) {
        l->skipped |= UINT64_C(1) << (c->id.b[GN_ID_BYTES - 1U] % 64U);
        return false;
    }
    if (gn_book_take(k->book, &h, c) != GN_OK) {
        return false;
    }
    bool nearest = lookup_list_add(k, l, h, o);
    gn_book_drop(k->book, h);
    return nearest;
}

/* ---- Memory ---- */

/* Allocates the shortlist. Returns false if memory runs out. */
static bool lookup_list_open(struct gn_kad *k, struct gn_lookup *l)
{
    l->cap = l->goal.paths > 1 ? GN_LOOKUP_NODES_WIDE : GN_LOOKUP_NODES;
    l->nodes = gn_alloc_zeroed(k->env->alloc, l->cap, sizeof *l->nodes + 1U);
    l->order = l->nodes ? (uint8_t *)&l->nodes[l->cap] : NULL;
    return l->nodes != NULL;
}

static bool grow_tokens(struct gn_kad *k, struct gn_lookup *l)
{
    uint8_t(*tokens)[GN_MSG_TOKEN_BYTES] = NULL;

    if (l->tokens) {
        tokens = gn_alloc_resize(k->env->alloc, l->tokens, GN_LOOKUP_NODES_WIDE * sizeof *tokens);
        l->tokens = tokens ? tokens : l->tokens;
    }
    return tokens || !l->tokens;
}

/* Grows the shortlist to GN_LOOKUP_NODES_WIDE slots. If memory runs out, the list keeps its size. */
static void lookup_list_grow(struct gn_kad *k, struct gn_lookup *l)
{
    struct gn_lookup_node *nodes;

    if (l->cap == GN_LOOKUP_NODES_WIDE || !grow_tokens(k, l)) {
        return;
    }
    nodes = gn_alloc_zeroed(k->env->alloc, GN_LOOKUP_NODES_WIDE, sizeof *nodes + 1U);
    if (nodes) {
        uint8_t *order = (uint8_t *)&nodes[GN_LOOKUP_NODES_WIDE];

        memcpy(nodes, l->nodes, l->cap * sizeof *nodes);
        memcpy(order, l->order, l->len);
        gn_alloc_free(k->env->alloc, l->nodes);
        l->nodes = nodes;
        l->order = order;
        l->cap = GN_LOOKUP_NODES_WIDE;
    }
}

#define RESEND_TO_CLOSEST 3U
/* Maximum number of lookup queries that also carry the record to be stored. Only a Sybil attack puts more nodes than
 * this so close to a key. */
#define WRITES_MAX 24U
/* A record and the fingerprints of known nodes always fit in one query datagram if they total at most this many
 * bytes. */
#define WRITE_ROOM 888U
#define WRITE_RECORD 800U /* A record longer than this is written only after the lookup has finished. */

/* Number of contacts from the routing table that start a lookup. It exceeds k because, after many nodes fail, all
 * neighbours return the same partly dead k nodes. The extra contacts are queried only if needed. */
#define SEEDS 40U
/* A lookup that searches around a suspected Sybil cluster starts with more contacts, because the closest ones may
 * all belong to the cluster. The same applies if they may all be surplus nodes of one subnet. */
#define SEEDS_SIDE GN_TABLE_WIDEST

/* ---- Starting a lookup ---- */

/* Removes recently failed nodes from the array, unless all nodes have failed. Returns the new length. */
static size_t drop_failed_nodes(const struct gn_kad *k, gn_book_handle *nodes, size_t len)
{
    size_t kept = 0;

    for (size_t i = 0; i < len; i++) {
        if (!gn_failed_peers_has(k, gn_book_get(k->book, nodes[i]))) {
            gn_book_handle h = nodes[i];
            nodes[i] = nodes[kept];
            nodes[kept++] = h;
        }
    }
    return kept > 0 ? kept : len;
}

static void note_rtts(const struct gn_kad *k, struct gn_lookup *l)
{
    for (unsigned i = 0; i < l->len; i++) {
        struct gn_lookup_node *n = &l->nodes[l->order[i]];
        struct gn_rtt_kept rtt = gn_table_find(&k->table, &contact_at(k, l, l->order[i])->id).rtt;
        gn_time_us steps = rtt.srtt != 0 ? gn_rtt_of(rtt).srtt_us / GN_LOOKUP_RTT_STEP_US : UINT8_MAX;

        n->rtt_steps = (uint8_t)(steps < UINT8_MAX ? steps : UINT8_MAX);
    }
}

void gn_lookup_start(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup_goal *goal)
{
    gn_book_handle seeds[SEEDS_SIDE];
    size_t cap = goal->is_side || k->table.has_surplus ? SEEDS_SIDE : SEEDS;
    struct gn_table_filter filter = {.target = &goal->target, .which = GN_TABLE_LIKELY, .now = k->now};
    size_t n = gn_table_closest(&k->table, seeds, cap, &filter);

    memset(l, 0, sizeof *l);
    l->goal = *goal;
    l->goal.paths = goal->paths > 1U ? goal->paths : 1U;
    GN_CHECK(l->goal.paths <= GN_LOOKUP_PATHS_MAX);
    l->began = k->now;
    l->concurrency = goal->alpha_first ? goal->alpha_first : goal->alpha;
    if (!lookup_list_open(k, l)) {
        return;
    }
    if (n < GN_KAD_K) { /* There are too few live contacts, so include those that are stale or have timed out. */
        filter.which = GN_TABLE_ANY;
        n = drop_failed_nodes(k, seeds, gn_table_closest(&k->table, seeds, cap, &filter));
    }
    for (size_t i = 0; i < n; i++) {
        struct gn_lookup_origin o = {.from = GN_LOOKUP_NO_SLOT, .depth = 1, .path = (unsigned)i % l->goal.paths};

        (void)lookup_list_add(k, l, seeds[i], &o);
    }
    if (goal->quick != 0) {
        note_rtts(k, l);
    }
    gn_table_touch(&k->table, &goal->target, k->now);
}

void gn_lookup_refill(struct gn_kad *k, struct gn_lookup *l)
{
    gn_book_handle seeds[SEEDS];
    struct gn_table_filter filter = {.target = &l->goal.target, .which = GN_TABLE_LIKELY, .now = k->now};
    struct gn_lookup_origin o = {.from = GN_LOOKUP_NO_SLOT, .depth = 1};
    uint8_t slots[GN_KAD_K];

    if (l->cap != GN_LOOKUP_NODES || l->len < l->cap || !gn_lookup_is_finished(l) ||
        gn_lookup_closest(l, slots, GN_KAD_K) == GN_KAD_K) {
        return;
    }
    lookup_list_grow(k, l);
    size_t n = gn_table_closest(&k->table, seeds, SEEDS, &filter);
    for (size_t i = 0; i < n; i++) {
        (void)lookup_list_add(k, l, seeds[i], &o);
    }
}

bool gn_lookup_start_known(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup_goal *goal,
                           const gn_book_handle *nodes, size_t len)
{
    memset(l, 0, sizeof *l);
    l->goal = *goal;
    l->goal.paths = 1;
    l->began = k->now;
    if (!lookup_list_open(k, l)) {
        return false;
    }
    lookup_list_grow(k, l);
    for (size_t i = 0; i < len; i++) {
        struct gn_lookup_origin o = {.from = GN_LOOKUP_NO_SLOT, .depth = 1};

        (void)lookup_list_add(k, l, nodes[i], &o);
    }
    for (unsigned i = 0; i < l->len; i++) {
        l->nodes[l->order[i]].state = GN_LOOKUP_ANSWERED;
    }
    return true;
}

bool gn_lookup_is_near(const struct gn_kad *k, const struct gn_id *target)
{
    struct gn_table_filter filter = {.target = target, .which = GN_TABLE_LIVE, .now = k->now};
    gn_book_handle nearest;

    if (gn_table_closest(&k->table, &nearest, 1, &filter) == 0) {
        return false;
    }
    struct gn_rtt_kept rtt = gn_table_find(&k->table, &gn_book_get(k->book, nearest)->id).rtt;
    return rtt.srtt != 0 && gn_rtt_of(rtt).srtt_us <= (k->all_private ? GN_LOOKUP_NEAR_PRIVATE_US : GN_LOOKUP_NEAR_US);
}

void gn_lookup_offer(struct gn_kad *k, struct gn_lookup *l, const struct gn_contact *c)
{
    struct gn_lookup_origin o = {.from = GN_LOOKUP_NO_SLOT, .depth = 1, .path = l->next_path};

    if (l->nodes) {
        l->next_path = (uint8_t)((l->next_path + 1U) % l->goal.paths);
        (void)lookup_list_add_contact(k, l, c, &o);
    }
}

void gn_lookup_join(struct gn_kad *k, struct gn_lookup *l, const struct gn_lookup *other)
{
    lookup_list_grow(k, l);
    for (unsigned i = 0; i < other->len; i++) {
        const struct gn_lookup_node *n = &other->nodes[other->order[i]];
        struct gn_lookup_origin o = {.from = GN_LOOKUP_NO_SLOT, .depth = n->depth, .path = l->next_path};

        if (n->state == GN_LOOKUP_ANSWERED) {
            (void)lookup_list_add(k, l, n->contact, &o);
            l->next_path = (uint8_t)((l->next_path + 1U) % l->goal.paths);
        }
    }
}

/* ---- Sending queries ---- */

/* Returns the number of closest nodes that must reply before the lookup finishes. */
static unsigned answers_needed(const struct gn_lookup *l)
{
    unsigned wanted = l->goal.wanted ? l->goal.wanted : GN_KAD_K;

    return l->goal.farther ? GN_LOOKUP_NODES : wanted;
}

/* Counts the useful nodes of a path while the shortlist is scanned from the closest node outwards. */
struct tally {
    unsigned all;
    unsigned diverse; /* Number of nodes that are not surplus. */
};

static void tally_node(struct tally *t, const struct gn_lookup_node *n, bool is_useful)
{
    t->all += is_useful;
    t->diverse += is_useful && !n->is_surplus;
}

/* Returns true if the lookup needs a reply from `n` although it has `closer` closer nodes. */
static bool is_needed(const struct gn_lookup *l, const struct gn_lookup_node *n, unsigned closer)
{
    return closer < answers_needed(l) || n->distance < l->goal.reach;
}

static bool is_skipped(const struct gn_lookup *l, const struct gn_lookup_node *n, unsigned path, const struct tally *t)
{
    return (n->known_by >> path & 1U) == 0 || (n->is_surplus && !is_needed(l, n, t->all));
}

/* Returns the shortlist index of the closest unqueried node on a path, or GN_LOOKUP_NO_SLOT. A node farther than
 * goal.reach is skipped if enough closer nodes have replied or are expected to reply. */
static unsigned next_on_path(const struct gn_lookup *l, unsigned path)
{
    struct tally good = {0};

    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if (!is_needed(l, n, good.diverse)) {
            break;
        }
        if (is_skipped(l, n, path, &good)) {
            continue;
        }
        if (n->state == GN_LOOKUP_NEW) {
            return l->order[i];
        }
        tally_node(&good, n, n->state == GN_LOOKUP_ANSWERED || n->state == GN_LOOKUP_ASKED);
    }
    return GN_LOOKUP_NO_SLOT;
}

/* Returns the unqueried node with the lowest round-trip time. In the first round, any starting node returns much
 * closer nodes, so latency matters more than distance. */
static unsigned quickest_new_node(const struct gn_lookup *l)
{
    unsigned best = GN_LOOKUP_NO_SLOT;

    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if (n->state == GN_LOOKUP_NEW && (best == GN_LOOKUP_NO_SLOT || n->rtt_steps < l->nodes[best].rtt_steps)) {
            best = l->order[i];
        }
    }
    return best;
}

/* Lists in the query the fingerprints of the nodes that this lookup path already knows, so that the reply omits
 * those nodes. The fingerprints fit in the query's padding. */
static void mark_known(const struct gn_kad *k, const struct gn_lookup *l, struct gn_msg_query *q, unsigned path)
{
    for (unsigned i = 0; i < l->len && q->marks_len < GN_MSG_MARKS_MAX; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if ((n->known_by >> path & 1U) != 0) {
            q->marks[q->marks_len++] = n->mark_key[1] != 0 ? gn_msg_mark_from_key(q->txid, n->mark_key)
                                                           : gn_msg_mark(q->txid, contact_at(k, l, l->order[i]));
        }
    }
}

static bool is_crawled(const struct gn_lookup *l, const struct gn_lookup_node *n)
{
    return l->goal.crawls && n->distance < l->goal.reach;
}

/* Returns true if fewer than k listed nodes are closer than `n`, not counting dead nodes. */
static bool is_among_nearest(const struct gn_lookup *l, const struct gn_lookup_node *n)
{
    unsigned nearer = 0;

    for (unsigned i = 0; &l->nodes[l->order[i]] != n; i++) {
        nearer += l->nodes[l->order[i]].state != GN_LOOKUP_DEAD;
    }
    return nearer < GN_KAD_K;
}

/* Returns true if the query to this node should carry the record, because the node is very likely to be among those
 * that store it. */
static bool is_written_to(const struct gn_lookup *l, const struct gn_lookup_node *n, enum gn_via via)
{
    if (n->holds != GN_LOOKUP_HOLDS_UNKNOWN || via != GN_VIA_DATAGRAM || l->written >= WRITES_MAX ||
        l->goal.record.len > WRITE_RECORD || l->goal.crawls) {
        return false;
    }
    return n->distance < l->goal.writes || (n->distance < l->goal.writes_nearest && is_among_nearest(l, n));
}

static void fill_write(const struct gn_lookup *l, struct gn_msg_query *q)
{
    unsigned room = (unsigned)(WRITE_ROOM - l->goal.record.len) / 2U;

    q->method = l->goal.kind == GN_RECORD_PROVIDER ? GN_MSG_ADD_PROVIDER : GN_MSG_PUT;
    q->flags = GN_MSG_WANT_TOKEN | GN_MSG_LOOKS;
    q->record = l->goal.record;
    q->marks_len = (uint8_t)(q->marks_len < room ? q->marks_len : room);
}

/* Builds the query for the node in `slot`. Only the upper 32 bits of `txid` are used. */
static void fill_query(const struct gn_kad *k, const struct gn_lookup *l, struct gn_msg_query *q, unsigned slot,
                       uint64_t txid)
{
    const struct gn_lookup_node *n = &l->nodes[slot];

    memset(q, 0, sizeof *q);
    q->txid = txid & ~(uint64_t)UINT32_MAX;
    mark_known(k, l, q, n->path);
    q->method = l->goal.method;
    q->flags = l->goal.want_token ? GN_MSG_WANT_TOKEN : 0U;
    q->target = is_crawled(l, n) ? contact_at(k, l, slot)->id : l->goal.target;
    q->kind = l->goal.kind;
    if (n->holds == GN_LOOKUP_WRITES) {
        fill_write(l, q);
    }
}

static enum gn_err send_lookup_query(struct gn_kad *k, struct gn_lookup *l, unsigned slot, enum gn_via via)
{
    struct gn_lookup_node *n = &l->nodes[slot];
    struct gn_msg_query q;
    struct gn_call_for purpose = {.owner = l->goal.is_side ? GN_CALL_SIDE : GN_CALL_LOOKUP,
                                  .slot = (uint8_t)slot,
                                  .why = l->goal.why,
                                  .op = l->goal.op};

    bool writes = is_written_to(l, n, via);
    GN_CHECK_SLOW(n->state == GN_LOOKUP_NEW || (n->state == GN_LOOKUP_SLOW && via == GN_VIA_STREAM));
    n->holds = writes ? GN_LOOKUP_WRITES : n->holds;
    fill_query(k, l, &q, slot, (uint64_t)gn_rng_u32(k->env->rng) << 32U);
    enum gn_err err = gn_rpc_send(k, &n->call, n->contact, via, &q, purpose);
    if (err != GN_OK) {
        n->holds = writes ? GN_LOOKUP_HOLDS_UNKNOWN : n->holds;
        return err;
    }
    l->writing = (uint8_t)(l->writing + writes);
    l->written = (uint8_t)(l->written + writes);
    n->state = GN_LOOKUP_ASKED;
    l->in_flight++;
    l->queries++;
    if (n->depth > l->hops_max) {
        l->hops_max = n->depth;
    }
    gn_trace_hop(k, l, slot, GN_HOP_ASKED, NULL);
    return GN_OK;
}

static unsigned in_flight_on(const struct gn_lookup *l, unsigned path)
{
    unsigned n = 0;

    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *node = &l->nodes[l->order[i]];

        n += node->state == GN_LOOKUP_ASKED && node->path == path;
    }
    return n;
}

/* Returns the number of concurrent queries for a path. With low latency, a path sends fewer queries until its first
 * reply, which supplies closer nodes. */
static unsigned path_concurrency(const struct gn_lookup *l, unsigned path)
{
    return l->goal.alpha_first != 0 && (l->started >> path & 1U) == 0 ? l->goal.alpha_first
                                                                      : l->goal.alpha / l->goal.paths;
}

/* Sends queries on one path up to its concurrency limit. Returns false if a query could not be sent. */
static bool pump_path(struct gn_kad *k, struct gn_lookup *l, unsigned path, unsigned in_flight, unsigned concurrency)
{
    for (; in_flight < GN_KAD_K; in_flight++) {
        unsigned slot = next_on_path(l, path);

        if (slot == GN_LOOKUP_NO_SLOT || (in_flight >= concurrency && l->nodes[slot].distance >= l->goal.sure)) {
            return true;
        }
        if (l->goal.quick != 0 && l->answers == 0 && l->nodes[slot].distance >= l->goal.quick) {
            slot = quickest_new_node(l);
        }
        l->nodes[slot].path = (uint8_t)path;
        if (send_lookup_query(k, l, slot, GN_VIA_DATAGRAM) != GN_OK) {
            return false; /* Too many queries are pending, or memory ran out. The operation retries shortly. */
        }
    }
    return true;
}

void gn_lookup_pump(struct gn_kad *k, struct gn_lookup *l)
{
    l->starved = false;
    GN_CHECK(l->goal.paths > 0);
    GN_CHECK_SLOW(list_is_sound(l));
    if (l->goal.paths == 1) {
        l->starved = !pump_path(k, l, 0, l->in_flight, l->concurrency);
        return;
    }
    for (unsigned i = 0; i < l->goal.paths && !l->starved; i++) {
        unsigned path = (l->next_path + i) % l->goal.paths;

        l->starved = !pump_path(k, l, path, in_flight_on(l, path), path_concurrency(l, path));
    }
    l->next_path = (uint8_t)((l->next_path + 1U) % l->goal.paths);
}

bool gn_lookup_end_write(struct gn_lookup *l, unsigned slot)
{
    struct gn_lookup_node *n = &l->nodes[slot];

    if (n->holds != GN_LOOKUP_WRITES) {
        return false;
    }
    GN_CHECK(l->writing > 0);
    l->writing--;
    n->holds = GN_LOOKUP_HOLDS_UNKNOWN;
    return true;
}

bool gn_lookup_is_writing_late(const struct gn_lookup *l)
{
    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if (n->holds == GN_LOOKUP_WRITES && n->state != GN_LOOKUP_LATE) {
            return false;
        }
    }
    return true;
}

static void leave_in_flight(struct gn_lookup *l, struct gn_lookup_node *n)
{
    if (n->state == GN_LOOKUP_ASKED) {
        GN_CHECK(l->in_flight > 0);
        l->in_flight--;
    }
}

/* Raises the number of concurrent queries on a node's lookup path to the full limit, after the path's first reply or
 * timeout. */
static void raise_concurrency(struct gn_lookup *l, const struct gn_lookup_node *n)
{
    l->concurrency = l->goal.alpha;
    l->started |= (uint8_t)(1U << n->path);
}

bool gn_lookup_by_stream(struct gn_kad *k, struct gn_lookup *l, unsigned slot)
{
    struct gn_lookup_node *n = &l->nodes[slot];

    if (n->by_stream) {
        return false;
    }
    n->by_stream = true;
    leave_in_flight(l, n);
    n->state = GN_LOOKUP_SLOW; /* The node does not count as in flight if the stream query cannot be sent. */
    enum gn_err err = send_lookup_query(k, l, slot, GN_VIA_STREAM);
    if (gn_rpc_is_shortage(err)) {
        gn_lookup_unsent(l, slot);
        return true;
    }
    return err == GN_OK;
}

void gn_lookup_unsent(struct gn_lookup *l, unsigned slot)
{
    struct gn_lookup_node *n = &l->nodes[slot];

    leave_in_flight(l, n);
    l->written = (uint8_t)(l->written - gn_lookup_end_write(l, slot));
    n->state = GN_LOOKUP_NEW;
    n->call = 0;
    n->by_stream = false;
}

/* ---- Replies and timeouts ---- */

void gn_lookup_set_token(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const uint8_t token[GN_MSG_TOKEN_BYTES])
{
    if (!l->tokens) {
        l->tokens = gn_alloc_zeroed(k->env->alloc, l->cap, sizeof *l->tokens);
    }
    if (l->tokens) {
        memcpy(l->tokens[slot], token, sizeof l->tokens[slot]);
        l->nodes[slot].has_token = true;
    }
}

/* Returns true if the status means that the node is alive but did not carry out the query. */
static bool is_refusal(const struct gn_msg_reply *reply)
{
    return reply->status == GN_MSG_BUSY || reply->status == GN_MSG_REFUSED || reply->status == GN_MSG_MALFORMED ||
           reply->status >= GN_MSG_UNSUPPORTED;
}

/* Prefetches the contacts of the `count` farthest nodes in the shortlist. */
static void prefetch_last(const struct gn_kad *k, const struct gn_lookup *l, unsigned count)
{
    for (unsigned i = l->len > count ? l->len - count : 0; i < l->len; i++) {
        gn_book_prefetch(k->book, &l->nodes[l->order[i]].contact, 1);
    }
}

void gn_lookup_answered(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const struct gn_call *call,
                        const struct gn_msg_reply *reply, bool has_value)
{
    struct gn_lookup_node *n = &l->nodes[slot];
    bool late = call->stage != GN_CALL_WAITING;
    struct gn_trace_answer answer = {.contacts = (unsigned)reply->contacts_len, .has_value = has_value};
    struct gn_lookup_origin o = {.from = slot, .depth = n->depth + 1U, .path = n->path};

    GN_CHECK(n->contact != 0);
    leave_in_flight(l, n);
    raise_concurrency(l, n);
    n->is_client = reply->status == GN_MSG_CLIENT;
    n->state = n->is_client ? GN_LOOKUP_DEAD : GN_LOOKUP_ANSWERED;
    n->busy = reply->status == GN_MSG_BUSY;
    n->call = 0;
    l->answers++;
    /* The write token in the reply is for the id that was queried. If that was the node's own id, the token is valid
     * only if the target has the same prefix. */
    bool fits =
        !is_crawled(l, n) || gn_id_common_bits(&contact_at(k, l, slot)->id, &l->goal.target) >= GN_TOKEN_TARGET_BITS;
    if (reply->has_token && fits) {
        gn_lookup_set_token(k, l, slot, reply->token);
    }
    gn_book_expect(k->book, reply->contacts, reply->contacts_len);
    prefetch_last(k, l, (unsigned)reply->contacts_len); /* The new contacts may evict the farthest nodes. */
    for (size_t i = 0; i < reply->contacts_len; i++) {
        answer.closer += lookup_list_add_contact(k, l, &reply->contacts[i], &o);
    }
    answer.rtt_us = gn_time_sub(k->now, call->sent_at);
    l->slowest_us = (uint32_t)gn_time_max(l->slowest_us, answer.rtt_us);
    enum gn_hop_status status = late ? GN_HOP_LATE : GN_HOP_ANSWERED;
    gn_trace_hop(k, l, slot, is_refusal(reply) ? GN_HOP_REFUSED : status, &answer);
}

static bool is_among_closest(const struct gn_lookup *l, unsigned slot)
{
    unsigned alive = 0;

    for (unsigned i = 0; i < l->len && alive < RESEND_TO_CLOSEST; i++) {
        if (l->order[i] == slot) {
            return true;
        }
        alive += l->nodes[l->order[i]].state != GN_LOOKUP_DEAD;
    }
    return false;
}

/* Returns true if a stalled query should be retransmitted. The closest nodes normally get one retransmission. Under
 * high packet loss, every node gets one and the closest nodes get several. */
static bool is_repeated(const struct gn_kad *k, const struct gn_lookup *l, unsigned slot, const struct gn_call *call)
{
    bool lossy = gn_rpc_is_lossy(&k->rpc), first = !l->nodes[slot].resent;

    if (call->via != GN_VIA_DATAGRAM || !(first || lossy)) {
        return false;
    }
    return (lossy && call->stage == GN_CALL_SLOW) || is_among_closest(l, slot);
}

void gn_lookup_stalled(struct gn_kad *k, struct gn_lookup *l, unsigned slot, const struct gn_call *call)
{
    struct gn_lookup_node *n = &l->nodes[slot];
    struct gn_msg_query q;

    GN_CHECK_SLOW(n->call == (uint32_t)call->txid); /* The shortlist entry must still be waiting for this query. */
    leave_in_flight(l, n);
    raise_concurrency(l, n);
    if (call->stage == GN_CALL_DEAD) {
        n->state = GN_LOOKUP_DEAD;
        n->call = 0;
        l->timeouts++;
        gn_trace_hop(k, l, slot, GN_HOP_DEAD, NULL);
        return;
    }
    if (call->stage == GN_CALL_SLOW) {
        n->state = n->state == GN_LOOKUP_LATE ? GN_LOOKUP_LATE : GN_LOOKUP_SLOW;
        gn_trace_hop(k, l, slot, GN_HOP_SLOW, NULL);
    } else {
        n->state = GN_LOOKUP_LATE;
    }
    if (is_repeated(k, l, slot, call)) {
        n->resent = true;
        fill_query(k, l, &q, slot, call->txid);
        (void)gn_rpc_resend(k, n->call, &q); /* If the retransmission fails, the original query is still pending. */
    }
}

/* A write passes over a silent node early only if every reply has taken at most this time. In a slower network, a
 * silent node is often only distant, and its reply may reveal a Sybil cluster. */
#define HURRY_REPLY_MAX_US GN_MS(100)

/* Counts the replies of the k closest nodes that are neither late nor dead. */
static unsigned count_closest_replies(const struct gn_lookup *l)
{
    unsigned replies = 0;

    for (unsigned i = 0, rank = 0; i < l->len && rank < GN_KAD_K; i++) {
        const uint8_t state = l->nodes[l->order[i]].state;

        rank += state != GN_LOOKUP_LATE && state != GN_LOOKUP_DEAD;
        replies += state == GN_LOOKUP_ANSWERED;
    }
    return replies;
}

gn_time_us gn_lookup_hurry(struct gn_kad *k, struct gn_lookup *l, unsigned percent)
{
    const gn_time_us usual = gn_time_max(l->slowest_us, GN_RTT_SOFT_MIN_US);
    gn_time_us next = GN_TIME_NEVER;

    if (l->slowest_us > HURRY_REPLY_MAX_US || count_closest_replies(l) * 100U < GN_KAD_K * percent) {
        return next;
    }
    for (unsigned i = 0; i < l->len; i++) {
        struct gn_lookup_node *n = &l->nodes[l->order[i]];
        const bool is_pending = n->state == GN_LOOKUP_ASKED || n->state == GN_LOOKUP_SLOW;
        const struct gn_call *call = is_pending ? gn_rpc_get(k, n->call) : NULL;

        if (!call) {
            continue;
        }
        const gn_time_us rtt = gn_rtt_of(gn_table_find(&k->table, &gn_book_get(k->book, n->contact)->id).rtt).srtt_us;
        const gn_time_us late_at = gn_time_add(call->sent_at, gn_time_max(usual, rtt) * 3U / 2U);
        if (late_at > k->now) {
            next = gn_time_min(next, late_at);
            continue;
        }
        leave_in_flight(l, n);
        raise_concurrency(l, n);
        n->state = GN_LOOKUP_LATE;
        l->has_hurried = true;
    }
    return next;
}

void gn_lookup_invalid_reply(struct gn_kad *k, struct gn_lookup *l, unsigned slot)
{
    struct gn_lookup_node *n = &l->nodes[slot];

    leave_in_flight(l, n);
    raise_concurrency(l, n);
    n->state = GN_LOOKUP_DEAD;
    n->moved = true; /* A node that sent an invalid reply is not retried at another address. */
    n->call = 0;
    gn_trace_hop(k, l, slot, GN_HOP_LIED, NULL);
}

/* ---- Finishing a lookup ---- */

static bool is_awaited(const struct gn_lookup *l, const struct gn_lookup_node *n, bool is_nearest)
{
    return n->state == GN_LOOKUP_NEW || n->state == GN_LOOKUP_ASKED || n->state == GN_LOOKUP_SLOW ||
           (n->state == GN_LOOKUP_LATE && (l->answers == 0 || (is_nearest && l->goal.exact)));
}

static bool is_path_finished(const struct gn_lookup *l, unsigned path)
{
    struct tally answered = {0};
    bool is_nearest = true; /* True while no closer node on any path has replied. */

    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if (!is_needed(l, n, answered.diverse)) {
            break;
        }
        is_nearest = is_nearest && n->state != GN_LOOKUP_ANSWERED;
        if (is_skipped(l, n, path, &answered)) {
            continue;
        }
        if (is_awaited(l, n, is_nearest)) {
            return false;
        }
        tally_node(&answered, n, n->state == GN_LOOKUP_ANSWERED);
    }
    return true;
}

bool gn_lookup_is_finished(const struct gn_lookup *l)
{
    for (unsigned path = 0; path < l->goal.paths; path++) {
        if (!is_path_finished(l, path)) {
            return false;
        }
    }
    return true;
}

bool gn_lookup_is_quiet(const struct gn_lookup *l)
{
    for (unsigned i = 0; i < l->len; i++) {
        enum gn_lookup_state state = (enum gn_lookup_state)l->nodes[l->order[i]].state;

        if (state == GN_LOOKUP_ASKED || state == GN_LOOKUP_SLOW) {
            return false;
        }
    }
    return true;
}

size_t gn_lookup_closest(const struct gn_lookup *l, uint8_t *slots, size_t cap)
{
    size_t n = 0;

    for (unsigned i = 0; i < l->len && n < cap; i++) {
        if (l->nodes[l->order[i]].state == GN_LOOKUP_ANSWERED) {
            slots[n++] = l->order[i];
        }
    }
    return n;
}

bool gn_lookup_is_unsure(const struct gn_lookup *l)
{
    uint8_t slots[GN_KAD_K];
    size_t len = gn_lookup_closest(l, slots, GN_KAD_K);

    for (size_t i = 0; i < len; i++) {
        if (l->nodes[slots[i]].busy) {
            return true;
        }
    }
    return false;
}

unsigned gn_lookup_unreached(const struct gn_lookup *l)
{
    unsigned count = 0;

    for (uint64_t bits = l->skipped; bits != 0; bits &= bits - 1U) {
        count++;
    }
    for (unsigned i = 0; i < l->len; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];

        count += n->depth > 1 && !n->is_client && (n->state == GN_LOOKUP_LATE || n->state == GN_LOOKUP_DEAD);
    }
    return count;
}

bool gn_lookup_await_late(struct gn_kad *k, const struct gn_lookup *l)
{
    unsigned answered = 0;
    bool late = false;

    for (unsigned i = 0; i < l->len && answered < GN_KAD_K; i++) {
        const struct gn_lookup_node *n = &l->nodes[l->order[i]];
        struct gn_call *call = n->state == GN_LOOKUP_LATE ? gn_rpc_get(k, n->call) : NULL;

        answered += n->state == GN_LOOKUP_ANSWERED && !n->is_surplus;
        if (call) {
            call->extended = call->extended || l->answers < GN_KAD_K / 2U;
            late = true;
        }
    }
    return late;
}

void gn_lookup_end(struct gn_kad *k, struct gn_lookup *l)
{
    GN_CHECK_SLOW(!l->nodes || list_is_sound(l));
    prefetch_last(k, l, l->len);
    for (unsigned i = 0; i < l->len; i++) {
        struct gn_lookup_node *n = &l->nodes[l->order[i]];

        if (n->state == GN_LOOKUP_NEW) { /* A node that was never queried may still be useful for the routing table. */
            gn_candidates_offer(k, gn_book_get(k->book, n->contact), false);
        }
        gn_rpc_disown(k, n->call);
        gn_book_drop(k->book, n->contact);
        n->contact = 0;
        n->call = 0;
    }
    l->len = 0;
    l->in_flight = 0;
    gn_alloc_free(k->env->alloc, l->nodes);
    l->nodes = NULL;
    l->order = NULL;
    gn_alloc_free(k->env->alloc, l->tokens);
    l->tokens = NULL;
}
