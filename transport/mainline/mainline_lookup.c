/* transport/mainline/mainline_lookup.c - a lookup in both address families. */
#include "transport/mainline/mainline_lookup.h"

#include <string.h>

#define BOOTSTRAP_AFTER GN_SECONDS(1) /* The known nodes have this long to respond. */
#define BOOTSTRAP_ROUND 3U            /* Number of bootstrap queries that are sent together. */
#define BOOTSTRAP_PAUSE GN_MS(1500)
#define BOOTSTRAP_QUERIES_MAX 15U
#define BOOTSTRAP_RESPONSES_MAX 6U   /* A lookup accepts a scarce result after this many bootstrap responses. */
#define GIVE_UP_AFTER GN_SECONDS(10) /* This leaves the owner enough time to resolve the bootstrap hosts. */
#define OTHER_FAMILY_WAIT GN_SECONDS(3)
#define ADDRESS_VOTES 8U          /* Twice the quorum, because some nodes lie. */
#define ADDRESS_RESPONSES_MAX 32U /* Many nodes omit the `ip` field. */

void gn_mainline_lookup_init(struct gn_mainline_lookup *l, const uint8_t target[GN_MAINLINE_ID])
{
    memset(l, 0, sizeof *l);
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++)
        memcpy(l->sides[f].search.target, target, GN_MAINLINE_ID);
}

/* Chooses an id that is valid for the public address, and as far from the target as possible. libtorrent adds a writer
 * to its routing table in spite of `ro=1`, and the target's other users should not be referred to this node. */
static void choose_own_id(struct gn_mainline_side *side, struct gn_rng *rng, const struct gn_addr *own)
{
    uint8_t id[GN_MAINLINE_ID];
    gn_rng_bytes(rng, id, sizeof id);
    for (unsigned i = 0; i < 8; i++) {
        id[GN_MAINLINE_ID - 1]++;
        if (own->family == GN_ADDR_NONE)
            id[0] = (uint8_t)~side->search.target[0];
        else
            gn_mainline_id_bind(id, own);
        if (i == 0 || gn_mainline_id_is_nearer(side->own_id, id, side->search.target))
            memcpy(side->own_id, id, sizeof id);
    }
}

static void add_known_nodes(struct gn_mainline_search *s, const struct gn_mainline_nodes *known,
                            enum gn_addr_family family)
{
    const bool use_silent = gn_mainline_nodes_count(known, family) < GN_MAINLINE_K;
    for (size_t i = 0; i < known->len; i++)
        if (known->nodes[i].contact.addr.family == family && (use_silent || !known->nodes[i].silent))
            gn_mainline_search_add(s, &known->nodes[i].contact);
}

void gn_mainline_lookup_start(struct gn_mainline_lookup *l, struct gn_mainline_rpc *rpc, enum gn_krpc_method method,
                              bool all_values, gn_time_us now)
{
    l->method = method;
    l->all_values = all_values;
    l->started_at = now;
    l->ends_at = GN_TIME_NEVER;
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++) {
        struct gn_mainline_side *side = &l->sides[f];
        gn_mainline_search_restart(&side->search);
        add_known_nodes(&side->search, &rpc->nodes, gn_mainline_rpc_family(f));
        choose_own_id(side, rpc->rng, &rpc->families[f].votes.agreed.addr);
        side->bootstrap_queries = side->bootstrap_responses = side->votes = 0;
        side->bootstrap_at = now;
    }
}

unsigned gn_mainline_lookup_storing(struct gn_mainline_lookup *l)
{
    struct gn_mainline_candidate *storing[GN_MAINLINE_K];
    size_t count = 0;
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++)
        count += gn_mainline_search_storing(&l->sides[f].search, storing);
    return (unsigned)count;
}

bool gn_mainline_lookup_is_scarce(struct gn_mainline_lookup *l)
{
    struct gn_mainline_candidate *storing[GN_MAINLINE_K];
    const size_t f = l->sides[0].search.responses > 0 ? 0 : 1;
    return gn_mainline_search_storing(&l->sides[f].search, storing) < GN_MAINLINE_K / 2;
}

/* The arguments of one step. */
struct step {
    struct gn_mainline_lookup *lookup;
    struct gn_mainline_rpc *rpc;
    struct gn_mainline_event *ev;
    struct gn_mainline_target *owner;
    gn_time_us now;
};

/* The state of one family after a step. */
struct outcome {
    gn_time_us wake_at; /* GN_TIME_NEVER if the family has nothing left to do. */
    bool found, starves;
};

/* Queries `c`, or the bootstrap address `to` if `c` is NULL. */
static void send_query(const struct step *step, size_t f, const struct gn_addr *to,
                       const struct gn_mainline_candidate *c)
{
    const struct gn_mainline_lookup *l = step->lookup;
    const struct gn_mainline_side *side = &l->sides[f];
    const bool other_lacks_nodes = step->rpc->families[!f].enabled && l->sides[!f].search.len < GN_MAINLINE_K;
    struct gn_krpc_query q = {
        /* Dedicated bootstrap hosts do not store items, and may ignore other methods. */
        .method = !c || c->routes_only ? GN_KRPC_FIND_NODE : l->method,
        .id = side->own_id,
        .target = side->search.target,
        .want = other_lacks_nodes ? GN_KRPC_WANT_BOTH : GN_KRPC_WANT_SAME_FAMILY,
        .seq = c && !c->is_unread && !l->all_values ? c->seq : GN_KRPC_NO_SEQ,
    };
    /* A host lists the same nodes for the same target, and all of them may be dead. Each further query therefore asks
     * for another bucket of the host's routing table. */
    uint8_t elsewhere[GN_MAINLINE_ID];
    if (!c && side->bootstrap_responses > 0) {
        memcpy(elsewhere, side->bootstrap_id, sizeof elsewhere);
        elsewhere[0] ^= (uint8_t)(0x80U >> ((side->bootstrap_responses - 1U) % 8U));
        q.target = elsewhere;
    }
    const struct gn_mainline_pending pending = {
        .target = step->owner, .purpose = c ? GN_MAINLINE_FOR_LOOKUP : GN_MAINLINE_FOR_BOOTSTRAP, .to = *to};
    gn_mainline_rpc_send(step->rpc, step->ev, &q, pending, step->now);
}

/* Sends a query to the family's next bootstrap address if it is due. Returns the time at which to continue. */
static gn_time_us bootstrap(const struct step *step, size_t f)
{
    struct gn_mainline_side *side = &step->lookup->sides[f];
    const struct gn_addr *addrs[GN_MAINLINE_BOOTSTRAP_MAX];
    size_t len = 0;
    for (size_t i = 0; i < step->rpc->bootstrap_len; i++)
        if (gn_mainline_rpc_index(step->rpc->bootstrap[i].family) == f)
            addrs[len++] = &step->rpc->bootstrap[i];
    if (step->now < side->bootstrap_at)
        return side->bootstrap_at;
    /* The first pass through a long list is faster, so that a single lookup tries every address. */
    const size_t queries_max = side->bootstrap_next < len && len > BOOTSTRAP_QUERIES_MAX ? len : BOOTSTRAP_QUERIES_MAX;
    if (len == 0 || side->bootstrap_queries >= queries_max)
        return GN_TIME_NEVER;
    const struct gn_addr *to = addrs[side->bootstrap_next % len];
    const gn_time_us ready_at = gn_mainline_pace_ready(&step->rpc->pace, to);
    if (step->now < ready_at)
        return ready_at;
    side->bootstrap_next++;
    if (++side->bootstrap_queries % (len < BOOTSTRAP_ROUND ? len : BOOTSTRAP_ROUND) == 0)
        side->bootstrap_at = step->now + BOOTSTRAP_PAUSE * BOOTSTRAP_QUERIES_MAX / queries_max;
    send_query(step, f, to, NULL);
    return step->now;
}

static struct outcome step_family(const struct step *step, size_t f)
{
    struct gn_mainline_side *side = &step->lookup->sides[f];
    struct gn_mainline_search *s = &side->search;
    struct gn_mainline_candidate *storing[GN_MAINLINE_K];
    struct outcome out = {.wake_at = GN_TIME_NEVER};
    if (!step->rpc->families[f].enabled) {
        s->len = 0;
        return out;
    }
    if (step->lookup->method == GN_KRPC_FIND_NODE &&
        (side->votes >= ADDRESS_VOTES || s->responses >= ADDRESS_RESPONSES_MAX))
        return (struct outcome){.wake_at = GN_TIME_NEVER, .found = true};
    if (s->len == 0) /* Another lookup may have bootstrapped the client meanwhile. */
        add_known_nodes(s, &step->rpc->nodes, gn_mainline_rpc_family(f));
    const struct gn_mainline_move move = gn_mainline_search_next(s, &step->rpc->pace, step->now);
    if (move.query) {
        send_query(step, f, &move.query->contact.addr, move.query);
        return out;
    }
    out.wake_at = move.wake_at;
    const size_t count = gn_mainline_search_storing(s, storing);
    const bool complete = move.wake_at == GN_TIME_NEVER;
    if (s->responses == 0 && s->queries > 0) {
        const gn_time_us starves_at = s->first_query_at + BOOTSTRAP_AFTER;
        out.starves = starves_at <= step->now;
        if (!out.starves)
            out.wake_at = gn_time_min(out.wake_at, starves_at);
    } else if (complete) {
        /* A few known nodes that lead nowhere do not prove that the nearest nodes have been found. */
        out.starves = count == 0 || (count < GN_MAINLINE_K / 2 && side->bootstrap_responses < BOOTSTRAP_RESPONSES_MAX);
    }
    if (out.starves)
        out.wake_at = gn_time_min(out.wake_at, bootstrap(step, f));
    out.found = count > 0 && out.wake_at == GN_TIME_NEVER;
    return out;
}

enum gn_mainline_lookup_state gn_mainline_lookup_step(struct gn_mainline_lookup *l, struct gn_mainline_rpc *rpc,
                                                      struct gn_mainline_event *ev, gn_time_us *wake_at,
                                                      struct gn_mainline_target *owner, gn_time_us now)
{
    const struct step step = {.lookup = l, .rpc = rpc, .ev = ev, .owner = owner, .now = now};
    struct outcome outcomes[GN_MAINLINE_FAMILIES];
    bool found = false, starves = true;
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++) {
        outcomes[f] = step_family(&step, f);
        if (ev->type == GN_MAINLINE_SEND)
            return GN_MAINLINE_LOOKUP_RUNS;
        found |= outcomes[f].found;
        starves &= outcomes[f].starves || !rpc->families[f].enabled;
    }
    gn_time_us next = GN_TIME_NEVER;
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++)
        if (!found || l->sides[f].search.responses > 0) /* A family without any response probably has no route. */
            next = gn_time_min(next, outcomes[f].wake_at);
    if (found) {
        /* The IPv4 DHT is much larger, and some peers have no IPv6, so its lookup is never cut short. */
        if (outcomes[0].found)
            l->ends_at = gn_time_min(l->ends_at, now + OTHER_FAMILY_WAIT);
        if (next == GN_TIME_NEVER || l->ends_at <= now)
            return GN_MAINLINE_LOOKUP_FOUND;
        next = gn_time_min(next, l->ends_at);
    } else if (starves && l->started_at + GIVE_UP_AFTER <= now) {
        return gn_mainline_lookup_storing(l) > 0 ? GN_MAINLINE_LOOKUP_FOUND : GN_MAINLINE_LOOKUP_FAILED;
    } else if (starves) {
        next = gn_time_min(next, l->started_at + GIVE_UP_AFTER);
    }
    *wake_at = gn_time_min(*wake_at, next);
    return starves ? GN_MAINLINE_LOOKUP_STARVES : GN_MAINLINE_LOOKUP_RUNS;
}

/* Adds the first GN_MAINLINE_K nodes of a response's list to the search of family `f`. */
static void add_listed_nodes(struct gn_mainline_lookup *l, const struct gn_mainline_rpc *rpc, size_t f,
                             struct gn_slice nodes)
{
    struct gn_mainline_contact c;
    for (unsigned i = 0; i < GN_MAINLINE_K && gn_krpc_next_node(&nodes, &c, gn_mainline_rpc_family(f)); i++)
        if (gn_mainline_id_is_public(&c.addr) && !gn_addr_same_ip(&c.addr, &rpc->families[f].votes.agreed.addr))
            gn_mainline_search_add(&l->sides[f].search, &c);
}

struct gn_mainline_candidate *gn_mainline_lookup_receive(struct gn_mainline_lookup *l,
                                                         const struct gn_mainline_rpc *rpc,
                                                         const struct gn_mainline_pending *query,
                                                         const struct gn_krpc_response *r)
{
    struct gn_mainline_side *side = &l->sides[gn_mainline_rpc_index(query->to.family)];
    gn_mainline_search_count_response(&side->search, query->sent_at);
    side->votes += r->seen_as.family != GN_ADDR_NONE;
    add_listed_nodes(l, rpc, 0, r->nodes);
    add_listed_nodes(l, rpc, 1, r->nodes6);
    if (query->purpose == GN_MAINLINE_FOR_LOOKUP)
        return gn_mainline_search_responded(&side->search, &query->to, query->method, r);
    if (!r->is_error) {
        /* The bootstrap host may also be an ordinary node. */
        struct gn_mainline_contact c = {.addr = query->to};
        memcpy(c.id, r->id, GN_MAINLINE_ID);
        memcpy(side->bootstrap_id, r->id, GN_MAINLINE_ID);
        gn_mainline_search_add(&side->search, &c);
        if (++side->bootstrap_responses < BOOTSTRAP_RESPONSES_MAX)
            side->bootstrap_at = query->sent_at;
    }
    return NULL;
}
