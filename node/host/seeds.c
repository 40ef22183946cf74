/* node/host/seeds.c - remembers the responder and the pause of each address of a bootstrap name. */
#include "node/host/seeds.h"

#include <stdlib.h>

#include "base/delay.h"

#define SILENCE_POINTS 2U

struct gn_seed {
    struct gn_addr addr;
    struct gn_id id; /* The latest responder, or zero. */
    bool is_own;     /* This node advertises the address. */
    bool loops_back; /* The latest responder was this node. */
    bool is_live;    /* The routing table has a live peer with this address. */
    bool is_alias;   /* The latest responder is a live peer with another address. */
    bool is_shared; /* Another node has responded to a sample, and fewer than GN_SEEDS_ECHOES have looped back since. */
    bool is_sampled; /* The latest sample has not looped back. */
    unsigned echoes; /* The number of consecutive samples that have looped back. */
    unsigned points; /* See GN_SEEDS_STEADY. The latest sample counts as silent until it is answered. */
    unsigned attempts;
    gn_time_us paused_until;
};

static struct gn_seed *find_seed(const struct gn_seeds *s, const struct gn_addr *addr)
{
    for (size_t i = 0; i < s->len; i++)
        if (gn_addr_eq(&s->items[i].addr, addr))
            return &s->items[i];
    return NULL;
}

static bool leads_to_self(const struct gn_seed *seed)
{
    return seed->is_own || (seed->loops_back && seed->echoes >= GN_SEEDS_ECHOES);
}

void gn_seeds_fini(struct gn_seeds *s)
{
    free(s->items);
    *s = (struct gn_seeds){0};
}

enum gn_err gn_seeds_replace(struct gn_seeds *s, const struct gn_addr *addrs, size_t len)
{
    struct gn_seed *items = calloc(len + 1U, sizeof *items);
    if (!items)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i < len; i++) {
        const struct gn_seed *known = find_seed(s, &addrs[i]);
        items[i] = known ? *known : (struct gn_seed){.addr = addrs[i]};
    }
    free(s->items);
    *s = (struct gn_seeds){.items = items, .len = len};
    return GN_OK;
}

static void match_seed(struct gn_seed *seed, const struct gn_seeds_view *view)
{
    seed->is_own = seed->is_live = seed->is_alias = false;
    for (size_t i = 0; i < view->own_len; i++)
        seed->is_own = seed->is_own || gn_addr_eq(&view->own[i], &seed->addr);
    for (size_t i = 0; i < view->peers_len && !seed->is_live && !(seed->is_own && seed->is_shared); i++) {
        const struct gn_peer_info *peer = &view->peers[i];
        if (peer->live && gn_addr_eq(&peer->contact.addr, &seed->addr))
            *seed = (struct gn_seed){
                .addr = peer->contact.addr, .id = peer->contact.id, .is_live = true, .points = seed->points};
        else if (peer->live && gn_id_eq(&peer->contact.id, &seed->id))
            seed->is_alias = true;
    }
}

bool gn_seeds_match(struct gn_seeds *s, const struct gn_seeds_view *view)
{
    bool has_live = false;
    for (size_t i = 0; i < s->len; i++) {
        match_seed(&s->items[i], view);
        has_live = has_live || s->items[i].is_live || s->items[i].is_alias;
    }
    return has_live;
}

void gn_seeds_note_reply(struct gn_seeds *s, const struct gn_contact *from, bool is_self, gn_time_us now)
{
    struct gn_seed *seed = find_seed(s, &from->addr);
    if (!seed)
        return;
    seed->id = from->id;
    seed->loops_back = is_self;
    seed->paused_until = gn_time_add(now, GN_SEEDS_PAUSE_MAX);
}

/* An address that has looped back is tried again after its pause, because it may belong to a load balancer. */
static bool is_candidate(const struct gn_seed *seed, bool is_connected, gn_time_us now)
{
    if (seed->is_own)
        return false;
    return (!is_connected && !seed->loops_back) || (!seed->is_live && now >= seed->paused_until);
}

/* The choice is random because resolvers sort the addresses of the local subnet first. This is selection sampling
 * (Knuth's Algorithm S), which keeps the order of the list. */
size_t gn_seeds_choose(struct gn_seeds *s, struct gn_addr out[GN_SEEDS_CHOSEN_MAX], struct gn_rng *rng,
                       bool is_connected, gn_time_us now)
{
    const size_t cap = is_connected ? 1U : GN_SEEDS_CHOSEN_MAX;
    size_t left = 0, len = 0;
    for (size_t i = 0; i < s->len; i++)
        left += is_candidate(&s->items[i], is_connected, now);
    for (size_t i = 0; i < s->len && len < cap; i++) {
        struct gn_seed *seed = &s->items[i];
        if (!is_candidate(seed, is_connected, now))
            continue;
        if (left <= cap - len || gn_rng_below(rng, left) < cap - len) {
            out[len++] = seed->addr;
            seed->paused_until =
                gn_time_add(now, gn_delay_doubled(GN_SEEDS_PAUSE_MIN, seed->attempts, GN_SEEDS_PAUSE_MAX));
            seed->attempts += is_connected; /* Otherwise this node's own uplink may be the cause of the silence. */
        }
        left--;
    }
    return len;
}

bool gn_seeds_choose_sample(struct gn_seeds *s, struct gn_addr *out, struct gn_rng *rng)
{
    if (s->len == 0)
        return false;
    struct gn_seed *seed = &s->items[gn_rng_below(rng, s->len)];
    seed->echoes = seed->is_sampled ? 0 : seed->echoes;
    seed->is_sampled = true;
    if (seed->points < GN_SEEDS_STEADY)
        seed->points -= seed->points < SILENCE_POINTS ? seed->points : SILENCE_POINTS;
    *out = seed->addr;
    return true;
}

void gn_seeds_note_sample(struct gn_seeds *s, const struct gn_addr *addr)
{
    struct gn_seed *seed = find_seed(s, addr);
    if (seed && seed->points < GN_SEEDS_STEADY)
        seed->points += SILENCE_POINTS + 1U;
}

bool gn_seeds_note_echoes(struct gn_seeds *s, const struct gn_addr *addr, unsigned count)
{
    struct gn_seed *seed = find_seed(s, addr);
    if (!seed)
        return false;
    seed->is_sampled = false;
    seed->echoes += count;
    seed->is_shared = seed->is_shared && seed->echoes < GN_SEEDS_ECHOES;
    return seed->echoes < GN_SEEDS_ECHOES;
}

void gn_seeds_note_stranger(struct gn_seeds *s, const struct gn_addr *addr)
{
    struct gn_seed *seed = find_seed(s, addr);
    if (seed)
        seed->is_shared = true;
}

const struct gn_addr *gn_seeds_shared_own(const struct gn_seeds *s)
{
    for (size_t i = 0; i < s->len; i++)
        if (s->items[i].is_own && s->items[i].is_shared)
            return &s->items[i].addr;
    return NULL;
}

bool gn_seeds_has_own(const struct gn_seeds *s)
{
    for (size_t i = 0; i < s->len; i++)
        if (s->items[i].is_own)
            return true;
    return false;
}

bool gn_seeds_are_self(const struct gn_seeds *s)
{
    for (size_t i = 0; i < s->len; i++)
        if (!leads_to_self(&s->items[i]))
            return false;
    return s->len > 0;
}

bool gn_seeds_has(const struct gn_seeds *s, const struct gn_addr *addr)
{
    return find_seed(s, addr) != NULL;
}

bool gn_seeds_has_peer(const struct gn_seeds *s, const struct gn_addr *addr)
{
    const struct gn_seed *seed = find_seed(s, addr);
    return seed && !gn_id_is_zero(&seed->id) && !seed->is_own && !seed->loops_back;
}

bool gn_seeds_has_responder(const struct gn_seeds *s, const struct gn_id *id)
{
    for (size_t i = 0; i < s->len; i++)
        if (gn_id_eq(&s->items[i].id, id))
            return true;
    return false;
}

static bool repeats_responder(const struct gn_seeds *s, const struct gn_seed *seed)
{
    for (const struct gn_seed *earlier = s->items; earlier < seed && !gn_id_is_zero(&seed->id); earlier++)
        if (earlier->addr.family == seed->addr.family && gn_id_eq(&earlier->id, &seed->id))
            return true;
    return false;
}

size_t gn_seeds_count_nodes(const struct gn_seeds *s)
{
    size_t counts[2] = {0};
    for (size_t i = 0; i < s->len; i++) {
        const struct gn_seed *seed = &s->items[i];
        counts[seed->addr.family == GN_ADDR_V6] += !leads_to_self(seed) && !repeats_responder(s, seed);
    }
    return counts[0] > counts[1] ? counts[0] : counts[1];
}

size_t gn_seeds_count_silent(const struct gn_seeds *s)
{
    size_t count = 0;
    for (size_t i = 0; i < s->len; i++)
        count += s->items[i].paused_until != 0 && gn_id_is_zero(&s->items[i].id);
    return count;
}

bool gn_seeds_has_majority(const struct gn_seeds *s)
{
    int lead[2] = {0};
    for (size_t i = 0; i < s->len; i++) {
        const struct gn_seed *seed = &s->items[i];
        lead[seed->addr.family == GN_ADDR_V6] += seed->is_own || !gn_id_is_zero(&seed->id) ? 1 : -1;
    }
    return lead[0] > 0 || lead[1] > 0;
}

bool gn_seeds_has_steady(const struct gn_seeds *s)
{
    for (size_t i = 0; i < s->len; i++)
        if (s->items[i].points >= GN_SEEDS_STEADY)
            return true;
    return false;
}
