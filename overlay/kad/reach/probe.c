/* overlay/kad/reach/probe.c - requests and performs dial-backs, and decides from their results whether this node is a
 * server. */
#include "overlay/kad/reach/probe.h"

#include <string.h>

#include "base/delay.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/reach/observed.h"

#define PICK_TRIES 8U
/* Delay before an address that was proved reachable is tested again after a failed dial-back. */
#define AGAIN_US GN_MINUTES(2)
/* Interval of the first tests after a network change, while no dial-back has confirmed the earlier proof. */
#define RECHECK_US GN_SECONDS(10)
/* For this long after another node has sent a query to this node, its NAT is sure to let this node's packets in. */
#define REQUESTER_US GN_SECONDS(25)
/* Time that dial-backs get to confirm a presumption, after a server that can send them has become known. */
#define PRESUMED_US GN_MINUTES(1)
#define NOT_OURS UINT8_MAX /* The value of `purpose.slot` for a query that is sent on behalf of another node. */

/* Returns the probe state, and allocates it if necessary. Returns NULL if memory runs out. */
static struct gn_reach_probe *allocate_probe(struct gn_kad *k)
{
    if (!k->probe) {
        k->probe = gn_alloc_zeroed(k->env->alloc, 1, sizeof *k->probe);
        if (k->probe) {
            gn_ratelimit_init(&k->probe->passing, 1, 2, k->now);
            gn_ratelimit_init(&k->probe->dialling, 1, 2, k->now);
        }
    }
    return k->probe;
}

void gn_probe_fini(struct gn_kad *k)
{
    for (unsigned i = 0; k->probe && i < GN_PROBE_REQUESTERS; i++) {
        gn_book_drop(k->book, k->probe->requesters[i].node);
    }
    gn_alloc_free(k->env->alloc, k->probe);
    k->probe = NULL;
}

void gn_probe_init(struct gn_kad *k)
{
    k->server = k->mode == GN_MODE_SERVER;
}

/* ---- Deciding between client and server ---- */

static bool is_own_group(const struct gn_reach_probe *p, uint64_t group)
{
    for (size_t i = 0; i < p->own_len; i++) {
        if (gn_addr_wide_group(&p->own[i]) == group) {
            return true;
        }
    }
    return false;
}

/* Returns true if a packet from `addr` has probably not passed the firewall of this node's network. */
static bool is_own_network(const struct gn_reach_probe *p, const struct gn_addr *addr)
{
    return gn_addr_is_private(addr) || is_own_group(p, gn_addr_wide_group(addr));
}

/* Returns true if one of the k closest live contacts could add a second group to the proof `a`. After a dial-back from
 * another network, only contacts of the same address family can. A proof from this node's own network is doubtful as
 * soon as any other network is known, but the second address family of a data centre is not another network. */
static bool knows_others(struct gn_kad *k, const struct gn_proof *a)
{
    struct gn_table_filter filter = {.target = &k->table.self, .which = GN_TABLE_LIVE, .now = k->now};
    gn_book_handle near[GN_KAD_K];
    size_t len = gn_table_closest(&k->table, near, GN_KAD_K, &filter);
    const bool is_local = is_own_group(k->probe, a->groups[0]);

    for (size_t i = 0; i < len; i++) {
        const struct gn_addr *addr = &gn_book_get(k->book, near[i])->addr;

        if (gn_addr_is_private(addr) || gn_addr_same_ip(addr, &a->addr)) {
            continue; /* A neighbour cannot test the router from outside. */
        }
        if (is_local
                ? !is_own_network(k->probe, addr)
                : gn_addr_wide_group(addr) != a->groups[0] && (!a->dialled_back || addr->family == a->addr.family)) {
            return true;
        }
    }
    return false;
}

/* Returns true if one of the k closest contacts has a public address of the family, or of any family for
 * GN_ADDR_NONE. */
static bool knows_server(struct gn_kad *k, enum gn_table_which which, uint8_t family)
{
    struct gn_table_filter filter = {.target = &k->table.self, .which = which, .now = k->now};
    gn_book_handle near[GN_KAD_K];
    size_t len = gn_table_closest(&k->table, near, GN_KAD_K, &filter);

    for (size_t i = 0; i < len; i++) {
        const struct gn_addr *addr = &gn_book_get(k->book, near[i])->addr;

        if (!gn_addr_is_private(addr) && (family == GN_ADDR_NONE || addr->family == family)) {
            return true;
        }
    }
    return false;
}

static bool is_stable(const struct gn_kad *k, const struct gn_observed *seen, uint8_t family)
{
    return seen && seen->majority.family == family && gn_time_sub(k->now, seen->since) >= GN_PROBE_STABLE_US;
}

/* Returns true if the address is known only from peers' reports. It may then be a NAT mapping that expires when
 * idle. */
static bool is_nat_mapping(const struct gn_reach_probe *p, unsigned at)
{
    return at < GN_PROBE_SEEN && !p->is_direct[at];
}

static bool is_proof_enough(struct gn_kad *k, unsigned at, const struct gn_observed *seen)
{
    const struct gn_proof *a = &k->probe->proofs[at];

    if (is_nat_mapping(k->probe, at)) {
        return a->groups_len == GN_PROBE_GROUPS && is_stable(k, seen, a->addr.family);
    }
    return a->groups_len == GN_PROBE_GROUPS || (a->groups_len == 1 && a->tries >= GN_PROBE_FEW && !knows_others(k, a));
}

/* Presumptions in `family` do not count, because they would sustain themselves. */
static bool is_reachable_otherwise(const struct gn_reach_probe *p, uint8_t family)
{
    for (const struct gn_proof *a = p->proofs; a < p->proofs + GN_PROBE_PROOFS; a++) {
        if (a->addr.family == family ? a->proved : gn_proof_holds(a)) {
            return true;
        }
    }
    return false;
}

/* Returns true if a visit of this kind may replace the dial-backs for `a`. A wrong presumption must not cost a client
 * its relays, so a node that knows any server presumes only a further address family. */
static bool may_presume(struct gn_kad *k, const struct gn_proof *a, enum gn_proof_visit visit)
{
    if (visit == GN_VISIT_REQUEST) {
        const uint8_t family = a->addr.family;

        return !knows_server(k, GN_TABLE_LIVE, is_reachable_otherwise(k->probe, family) ? family : GN_ADDR_NONE);
    }
    return visit == GN_VISIT_PING && !k->probe->has_joined;
}

static void update_presumption(struct gn_kad *k, struct gn_proof *a)
{
    if (!a->proved && may_presume(k, a, (enum gn_proof_visit)a->visit)) {
        /* The contacts that were saved before a restart get time to reply. */
        if (a->presumed_until != 0 || a->tries >= GN_PROBE_FEW || !knows_server(k, GN_TABLE_ANY, GN_ADDR_NONE)) {
            a->presumed_until = gn_time_add(k->now, PRESUMED_US);
            a->due = gn_time_min(a->due, gn_time_add(k->now, RECHECK_US));
        }
    } else if (a->proved || a->visit != GN_VISIT_REQUEST || k->now >= a->presumed_until ||
               a->failures >= GN_PROBE_FAILURES) {
        a->presumed_until = 0;
        a->visit = GN_VISIT_NONE;
    }
}

static bool serves_private_network(const struct gn_kad *k)
{
    const struct gn_reach_probe *p = k->probe;
    const bool has_outer = p->proofs[GN_PROBE_SEEN].addr.family != GN_ADDR_NONE;

    return k->all_private && (p->local || p->is_open || has_outer);
}

static void evaluate_proofs(struct gn_kad *k, const struct gn_observed *seen)
{
    struct gn_reach_probe *p = k->probe;
    bool server = serves_private_network(k);

    for (unsigned i = 0; i < GN_PROBE_PROOFS; i++) {
        struct gn_proof *a = &p->proofs[i];

        if (a->addr.family != GN_ADDR_NONE && !a->proved && is_proof_enough(k, i, seen)) {
            a->proved = true;
            GN_LOG(k->env->log, GN_LOG_INFO, "kad.reached", GN_F_U64("family", a->addr.family),
                   GN_F_ADDR("addr", &a->addr));
        }
        update_presumption(k, a);
        server = server || gn_proof_holds(a);
    }
    if (k->mode == GN_MODE_AUTO && k->server != server) {
        k->server = server;
        GN_LOG(k->env->log, GN_LOG_INFO, "kad.mode", GN_F_BOOL("server", server));
    }
}

static void classify_network(struct gn_kad *k)
{
    const struct gn_reach_probe *p = k->probe;
    bool was_private = k->all_private;

    k->all_private = p->own_private && !p->among_public &&
                     (p->among_routed ? p->is_listed : p->local || (p->unheard ? was_private : p->among_private));
    k->table.exempt_private = k->all_private;
    if (k->all_private != was_private) {
        GN_LOG(k->env->log, GN_LOG_INFO, "kad.network", GN_F_BOOL("private", k->all_private));
    }
}

/* ---- Scheduling ---- */

static void arm_probe(struct gn_kad *k)
{
    gn_time_us first = GN_TIME_NEVER;

    for (unsigned i = 0; i < GN_PROBE_PROOFS; i++) {
        const struct gn_proof *a = &k->probe->proofs[i];

        first = a->addr.family != GN_ADDR_NONE ? gn_time_min(first, a->due) : first;
    }
    gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_PROBE, serves_private_network(k) ? GN_TIME_NEVER : first);
}

static void reclassify_network(struct gn_kad *k)
{
    classify_network(k);
    evaluate_proofs(k, NULL);
    arm_probe(k);
}

static void restart_proof(struct gn_kad *k, struct gn_proof *a)
{
    a->tries = 0;
    a->failures = 0;
    a->promised = 0;
    a->due = gn_time_add(k->now, gn_rng_jitter(k->env->rng, GN_PROBE_FIRST_US, 20));
}

static gn_time_us next_probe_delay(struct gn_kad *k, const struct gn_proof *a)
{
    gn_time_us every;

    if (a->proved && a->groups_len == 0 && a->tries <= GN_PROBE_FAILURES) {
        every = RECHECK_US;
    } else if (a->proved) {
        every = a->failures > 0 ? AGAIN_US : GN_PROBE_SERVER_EVERY_US;
    } else {
        every =
            gn_delay_doubled(GN_PROBE_FIRST_US, a->tries, a->presumed_until != 0 ? RECHECK_US : GN_PROBE_LONGEST_US);
    }
    return gn_rng_jitter(k->env->rng, every, 10);
}

/* ---- This node's addresses ---- */

static bool has_ip(const struct gn_addr *list, size_t len, const struct gn_addr *ip)
{
    for (size_t i = 0; i < len; i++) {
        if (gn_addr_same_ip(&list[i], ip)) {
            return true;
        }
    }
    return false;
}

/* Starts testing the address at which peers see this node in the family of `addr`. This is needed only in
 * GN_MODE_AUTO. */
static void want_seen(struct gn_kad *k, const struct gn_addr *addr)
{
    struct gn_proof *a = &k->probe->proofs[gn_probe_seen_at(addr->family)];

    if (k->mode == GN_MODE_AUTO && a->addr.family == GN_ADDR_NONE && addr->family != GN_ADDR_NONE &&
        (addr->family == GN_ADDR_V4 || !gn_addr_is_private(addr))) {
        *a = (struct gn_proof){.addr = {.family = addr->family}};
        restart_proof(k, a);
    }
}

static void want_outer(struct gn_kad *k, const struct gn_addr *wanted, size_t len)
{
    struct gn_proof kept[GN_SELF_OUTER_MAX], *outer = &k->probe->proofs[GN_PROBE_SEEN];

    memset(kept, 0, sizeof kept);
    for (size_t i = 0; i < len; i++) {
        kept[i].addr = wanted[i];
        restart_proof(k, &kept[i]);
        for (unsigned j = 0; j < GN_SELF_OUTER_MAX; j++) {
            if (gn_addr_eq(&outer[j].addr, &wanted[i])) {
                kept[i] = outer[j];
            }
        }
    }
    memcpy(outer, kept, sizeof kept);
}

static const struct gn_addr *find_own(const struct gn_addr *list, size_t len, uint8_t family)
{
    for (size_t i = 0; i < len; i++) {
        if (list[i].family == family && !gn_addr_is_loopback(&list[i])) {
            return &list[i];
        }
    }
    return NULL;
}

/* Returns true if this node had interface addresses of the family, and none of them is in the list `own`. */
static bool has_lost_all(const struct gn_reach_probe *p, const struct gn_addr *own, size_t own_len, uint8_t family)
{
    for (size_t i = 0; i < p->own_len; i++) {
        if (p->own[i].family == family && !gn_addr_is_loopback(&p->own[i]) && has_ip(own, own_len, &p->own[i])) {
            return false;
        }
    }
    return find_own(p->own, p->own_len, family) != NULL;
}

/* A proof ends with the addresses for which it was obtained. A new test cannot be relied on to disprove it, because no
 * peer may be able to dial back to a lost address family or through a new NAT. */
static void forget_lost_addresses(struct gn_reach_probe *p, const struct gn_addr *own, size_t own_len)
{
    for (unsigned i = 0; i < GN_PROBE_SEEN; i++) {
        if (own_len > 0 && has_lost_all(p, own, own_len, p->proofs[i].addr.family)) {
            p->proofs[i] = (struct gn_proof){.proved = false};
        }
    }
}

/* A dial-back from this node's own network is accepted only while no other network is known, because it has not passed
 * the firewall. Returns true if such a proof was withdrawn. */
static bool withdraw_local_proofs(struct gn_kad *k, const struct gn_addr *from)
{
    struct gn_reach_probe *p = k->probe;
    bool withdrawn = false;

    for (unsigned i = 0; i < GN_PROBE_SEEN; i++) {
        struct gn_proof *a = &p->proofs[i];
        const struct gn_addr *own =
            a->proved && a->groups_len == 1 ? find_own(p->own, p->own_len, a->addr.family) : NULL;

        if (own && a->groups[0] == gn_addr_wide_group(own) && !is_own_network(p, from) && knows_others(k, a)) {
            a->proved = false;
            withdrawn = true;
        }
    }
    return withdrawn;
}

void gn_probe_self(struct gn_kad *k, const struct gn_input_self *self)
{
    size_t own_len = self->own_len < GN_SELF_ADDRS_MAX ? self->own_len : GN_SELF_ADDRS_MAX;
    size_t outer_len = self->outer_len < GN_SELF_OUTER_MAX ? self->outer_len : GN_SELF_OUTER_MAX;
    bool is_wanted = k->own_book || k->mode == GN_MODE_AUTO || k->table.allow_private;
    struct gn_reach_probe *p = is_wanted ? allocate_probe(k) : NULL;

    if (!p) {
        return;
    }
    forget_lost_addresses(p, self->known, own_len);
    p->local = self->local;
    p->own_len = (uint8_t)own_len;
    p->own_private = k->table.allow_private && own_len > 0;
    const bool has_ipv4 = find_own(self->known, own_len, GN_ADDR_V4) != NULL;
    for (size_t i = 0; i < own_len; i++) {
        p->own[i] = self->known[i];
        p->own_private &= gn_addr_is_private(&p->own[i]) || (has_ipv4 && p->own[i].family == GN_ADDR_V6);
        want_seen(k, &p->own[i]);
    }
    want_outer(k, self->outer_len > 0 ? self->known + self->own_len : NULL, outer_len);
    reclassify_network(k);
}

void gn_probe_listed(struct gn_kad *k)
{
    if (!k->probe || k->probe->is_listed || !k->table.has_network_key) {
        return;
    }
    k->probe->is_listed = true;
    reclassify_network(k);
}

void gn_probe_reset(struct gn_kad *k)
{
    struct gn_reach_probe *p = k->probe;

    if (!p) {
        return;
    }
    p->unheard = true; /* The network stays classified as private or public until the next reply arrives. */
    p->is_used = false;
    p->among_public = false;
    p->among_routed = false;
    p->among_private = false;
    memset(p->is_direct, 0, sizeof p->is_direct);
    for (unsigned i = 0; i < GN_PROBE_PROOFS; i++) {
        p->proofs[i].groups_len = 0;
        p->proofs[i].dialled_back = false;
        restart_proof(k, &p->proofs[i]);
    }
    arm_probe(k);
}

/* Private IPv6 addresses have no reachability test, and are rarely translated. */
static bool is_untranslated(const struct gn_reach_probe *p, const struct gn_addr *observed)
{
    return observed->family == GN_ADDR_V6 || gn_addr_is_loopback(observed) || has_ip(p->own, p->own_len, observed);
}

void gn_probe_heard(struct gn_kad *k, const struct gn_addr *from, const struct gn_addr *observed)
{
    struct gn_reach_probe *p = k->probe;

    if (!p) {
        return;
    }
    const bool joins = !p->has_joined && !gn_addr_is_private(from) && knows_server(k, GN_TABLE_LIVE, GN_ADDR_NONE);

    p->has_joined = p->has_joined || joins;
    p->among_many = p->among_many || k->table.len >= GN_KAD_K;
    p->unheard = false;
    if (!gn_probe_is_inside(p, from) && gn_addr_is_private(observed)) {
        p->among_routed = true;
    } else if (!gn_probe_is_inside(p, from)) {
        p->among_public = true;
    } else if (gn_probe_is_inside(p, observed)) {
        p->among_private = true;
    }
    if (observed->family != GN_ADDR_NONE && !gn_addr_is_private(observed)) {
        bool *is_direct = &p->is_direct[gn_probe_seen_at(observed->family)];

        /* A neighbour also sees another address after it has contacted this node through a load balancer. */
        *is_direct = has_ip(p->own, p->own_len, observed) || (*is_direct && is_own_group(p, gn_addr_wide_group(from)));
    }
    const bool was_private = k->all_private, served = serves_private_network(k);

    p->is_open = p->is_open || is_untranslated(p, observed);
    classify_network(k);
    if (withdraw_local_proofs(k, from) || p->alone[gn_probe_seen_at(from->family)] || was_private != k->all_private ||
        served != serves_private_network(k)) {
        memset(p->alone, 0, sizeof p->alone);
        for (unsigned i = 0; i < GN_PROBE_PROOFS; i++) {
            restart_proof(k, &p->proofs[i]);
        }
        evaluate_proofs(k, NULL);
        arm_probe(k);
    } else if (joins) {
        evaluate_proofs(k, NULL);
    }
}

/* ---- Requesting dial-backs ---- */

struct wanted {
    uint8_t family;
    uint64_t not_group;           /* Prefer a node outside this /16 or /32 network. 0 means no preference. */
    const struct gn_addr *not_ip; /* An IP address to exclude, or NULL. */
    const struct gn_id *not_id;   /* A node id to exclude, or NULL. */
    bool prefers_public;          /* A neighbour is the last choice, because its dial-back proves nothing. */
    bool strict;                  /* Never choose a node from the network `not_group`, even if there is no other. */
};

static bool contact_fits(const struct gn_contact *c, const struct wanted *w)
{
    return c->addr.family == w->family && !(w->not_ip && gn_addr_same_ip(&c->addr, w->not_ip)) &&
           !(w->not_id && gn_id_eq(&c->id, w->not_id));
}

/* Returns a random live contact that matches the filter, or 0 if none is found. */
static gn_book_handle pick_probe_helper(struct gn_kad *k, const struct wanted *w)
{
    gn_book_handle second = 0;

    for (unsigned i = 0; i < PICK_TRIES; i++) {
        struct gn_id near;
        struct gn_table_filter filter = {.target = &near, .except = w->not_id, .now = k->now};
        gn_book_handle h;

        gn_rng_bytes(k->env->rng, near.b, sizeof near.b);
        if (gn_table_closest(&k->table, &h, 1, &filter) == 0) {
            return 0;
        }
        const struct gn_contact *c = gn_book_get(k->book, h);
        if (contact_fits(c, w) && w->prefers_public && gn_addr_is_private(&c->addr)) {
            second = second != 0 ? second : h;
        } else if (contact_fits(c, w)) {
            if (gn_addr_wide_group(&c->addr) != w->not_group) {
                return h;
            }
            second = h;
        }
    }
    return w->strict ? 0 : second;
}

static enum gn_err send_probe(struct gn_kad *k, gn_book_handle to, struct gn_msg_query *q, uint8_t slot)
{
    struct gn_call_for purpose = {.owner = GN_CALL_PROBE, .slot = slot, .why = GN_WHY_PROBE};
    uint32_t call;

    q->method = GN_MSG_PROBE_ME;
    q->has_nonce = true;
    enum gn_err err = gn_rpc_send(k, &call, to, GN_VIA_DATAGRAM, q, purpose);
    k->counters->probes_sent += err == GN_OK;
    return err;
}

/* Asks two nodes in different networks to test this node's reachability. The first dials back itself, unless the
 * tested address is a NAT mapping. The second delegates to a third node. A private network needs only the first.
 * Returns false if no node is available. */
static bool ask_for_dial_backs(struct gn_kad *k, unsigned at)
{
    struct gn_proof *a = &k->probe->proofs[at];
    struct wanted w = {
        .family = a->addr.family, .not_group = a->groups_len > 0 ? a->groups[0] : 0, .prefers_public = !k->all_private};
    struct gn_msg_query q = {.hops = 0};
    gn_book_handle x = pick_probe_helper(k, &w);

    if (x == 0) {
        return false;
    }
    gn_rng_bytes(k->env->rng, a->nonce, sizeof a->nonce);
    memcpy(q.nonce, a->nonce, sizeof q.nonce);
    if (at >= GN_PROBE_SEEN) {
        q.reached = a->addr;
    }
    if (k->all_private || !is_nat_mapping(k->probe, at)) {
        (void)send_probe(k, x, &q, (uint8_t)at); /* If the query cannot be sent, the next round tries again. */
        w.not_group = gn_addr_wide_group(&gn_book_get(k->book, x)->addr);
        x = pick_probe_helper(k, &w);
    }
    q.hops = 1;
    if (x != 0 && !k->all_private) {
        (void)send_probe(k, x, &q, (uint8_t)at);
    }
    return true;
}

/* Evaluates the previous round of dial-backs, which have either arrived or failed by now. */
static void conclude_dial_backs(struct gn_proof *a)
{
    if (a->answered) {
        a->failures = 0;
    } else if (a->promised > 0) {
        a->failures = (uint8_t)(a->failures + (a->failures < UINT8_MAX));
    }
    if (a->failures >= GN_PROBE_FAILURES) {
        a->groups_len = 0; /* The address must be proved reachable again from scratch. */
        a->dialled_back = false;
        a->proved = false;
    }
    a->answered = false;
    a->promised = 0;
}

void gn_probe_alarm(struct gn_kad *k, const struct gn_observed *seen)
{
    struct gn_reach_probe *p = k->probe;

    for (unsigned i = 0; i < GN_PROBE_PROOFS; i++) {
        struct gn_proof *a = &p->proofs[i];

        if (a->addr.family == GN_ADDR_NONE || a->due > k->now) {
            continue;
        }
        conclude_dial_backs(a);
        p->alone[gn_probe_seen_at(a->addr.family)] = !ask_for_dial_backs(k, i);
        a->tries = (uint8_t)(a->tries + (a->tries < UINT8_MAX));
        a->due = gn_time_add(k->now, next_probe_delay(k, a));
        if (is_nat_mapping(p, i) && a->groups_len == GN_PROBE_GROUPS && seen && !is_stable(k, seen, a->addr.family)) {
            /* The address counts as reachable as soon as it has been stable for long enough. */
            a->due = gn_time_min(a->due, gn_time_add(seen->since, GN_PROBE_STABLE_US));
        }
    }
    evaluate_proofs(k, seen);
    arm_probe(k);
}

void gn_probe_accepted(struct gn_kad *k, uint8_t slot)
{
    if (k->probe && slot < GN_PROBE_PROOFS) {
        k->probe->proofs[slot].promised = 1;
    }
}

/* ---- Incoming queries ---- */

/* Returns the reachability test state of the local address to which a query was sent, or NULL if that address is not
 * being tested. */
static struct gn_proof *proof_of(struct gn_reach_probe *p, const struct gn_probe_query *v)
{
    struct gn_proof *seen = &p->proofs[gn_probe_seen_at(v->from->family)];

    for (unsigned i = GN_PROBE_SEEN; i < GN_PROBE_PROOFS; i++) {
        if (p->proofs[i].addr.family != GN_ADDR_NONE && gn_addr_eq(&p->proofs[i].addr, v->dialled)) {
            return &p->proofs[i];
        }
    }
    return seen->addr.family != GN_ADDR_NONE ? seen : NULL;
}

static bool is_known_sender(struct gn_kad *k, const struct gn_probe_query *v)
{
    return v->is_acquainted || (k->sent && gn_recent_sends_lately(k->sent, v->from, k->now));
}

/* Returns true if a NAT or firewall that blocks unsolicited packets would have dropped this query. */
static bool is_unsolicited(struct gn_kad *k, const struct gn_observed *seen, const struct gn_probe_query *v,
                           unsigned at)
{
    bool is_known = is_known_sender(k, v);

    if (is_nat_mapping(k->probe, at)) {
        /* A sender in this node's own network may be behind the same router, so it proves nothing. */
        return !is_known && !(seen && gn_addr_wide_group(&seen->majority) == gn_addr_wide_group(v->from));
    }
    return !is_known || (v->nonce && k->sent && !gn_recent_sends_lately_port(k->sent, v->from, k->now));
}

static void add_group(struct gn_proof *a, uint64_t group)
{
    for (unsigned i = 0; i < a->groups_len; i++) {
        if (a->groups[i] == group) {
            return;
        }
    }
    if (a->groups_len < GN_PROBE_GROUPS) {
        a->groups[a->groups_len++] = group;
    }
}

/* Returns the kind of visit that the query is for the address with the index `at`. */
static enum gn_proof_visit visit_of(const struct gn_reach_probe *p, const struct gn_probe_query *v, unsigned at)
{
    const struct gn_addr *own = find_own(p->own, p->own_len, v->from->family);

    /* A neighbour's request has not passed the firewall. */
    if (v->is_request && !is_own_group(p, gn_addr_wide_group(v->from))) {
        return GN_VISIT_REQUEST;
    }
    /* The PING that precedes a connection does not name the address that was dialled. */
    const bool is_direct = v->dialled->family == GN_ADDR_NONE && own && !gn_addr_is_private(own);

    return is_direct || !is_nat_mapping(p, at) ? GN_VISIT_PING : GN_VISIT_NONE;
}

/* The first node of a network gets no reply until it has dialled back its translated peers, which only a server does.
 */
static void note_private_query(struct gn_kad *k, const struct gn_probe_query *v)
{
    struct gn_reach_probe *p = k->probe;
    const uint8_t *nonce = p->proofs[gn_probe_seen_at(GN_ADDR_V4)].nonce;

    if (k->server || k->mode != GN_MODE_AUTO || p->among_public ||
        !(v->nonce ? memcmp(v->nonce, nonce, GN_MSG_NONCE_BYTES) == 0 : v->is_request && !is_known_sender(k, v))) {
        return;
    }
    p->is_open = p->among_private = true;
    p->unheard = false;
    reclassify_network(k);
}

void gn_probe_on_query(struct gn_kad *k, const struct gn_observed *seen, const struct gn_probe_query *query)
{
    struct gn_reach_probe *p = k->probe;

    if (!p) {
        return;
    }
    if (k->all_private && !gn_probe_is_inside(p, query->from) && gn_probe_is_inside(p, query->dialled) &&
        !gn_addr_is_private(query->dialled)) {
        p->among_public = true; /* An outside peer uses this node's public IPv6 address. */
        reclassify_network(k);
    }
    if (k->all_private || gn_addr_is_private(query->from)) {
        note_private_query(k, query);
        return;
    }
    if (k->mode == GN_MODE_SERVER && query->is_request && !p->is_used) {
        p->is_used =
            !p->has_joined || (!is_known_sender(k, query) && !is_own_group(p, gn_addr_wide_group(query->from)));
    }
    struct gn_proof *a = proof_of(p, query);
    bool is_asked = a && query->nonce && memcmp(query->nonce, a->nonce, sizeof a->nonce) == 0;
    if (!a || (a->proved && !is_asked) || (query->nonce && !is_asked)) {
        return;
    }
    unsigned at = (unsigned)(a - p->proofs);
    if (at < GN_PROBE_SEEN && !gn_addr_is_private(query->dialled) && has_ip(p->own, p->own_len, query->dialled)) {
        p->is_direct[at] = true;
    }
    if (is_asked) {
        a->answered = true;
        k->counters->probes_answered++;
    }
    const enum gn_proof_visit visit = visit_of(p, query, at);
    const bool is_new_visit = !a->proved && visit > a->visit && may_presume(k, a, visit);
    const bool is_proof = is_unsolicited(k, seen, query, at);

    if (is_new_visit) {
        a->visit = (uint8_t)visit;
    }
    if (is_proof) {
        add_group(a, gn_addr_wide_group(query->from));
        a->dialled_back = a->dialled_back || is_asked;
    }
    if (is_new_visit || is_proof) {
        evaluate_proofs(k, seen);
        arm_probe(k);
    }
}

bool gn_probe_may_succeed(const struct gn_kad *k)
{
    if (k->probe && k->all_private) {
        return k->probe->proofs[gn_probe_seen_at(GN_ADDR_V4)].tries < GN_PROBE_FEW;
    }
    for (unsigned i = 0; k->probe && i < GN_PROBE_PROOFS; i++) {
        if (i < GN_PROBE_SEEN ? k->probe->is_direct[i] : k->probe->proofs[i].addr.family != GN_ADDR_NONE) {
            return true;
        }
    }
    return false;
}

bool gn_probe_declines(struct gn_kad *k, const struct gn_input_query *in, unsigned method)
{
    const bool is_configured = k->mode == GN_MODE_CLIENT;

    if (k->server || !k->probe || method == GN_MSG_PING || method == GN_MSG_PROBE_ME) {
        return false;
    }
    const bool is_known = is_known_sender(k, &(struct gn_probe_query){.from = &in->addr});

    if (is_configured && k->probe->among_many) {
        return is_known || method != GN_MSG_FIND_NODE; /* A new node may still join through a client. */
    }
    return in->has_self && is_known && k->all_private && !serves_private_network(k) &&
           (is_configured || !gn_probe_may_succeed(k));
}

void gn_probe_declined(struct gn_kad *k, const struct gn_id *peer)
{
    (void)gn_table_forget(&k->table, peer);
    if (k->probe) { /* Only a peer in a large network declines a client, whose own table may never fill as a result. */
        k->probe->among_many = true;
        k->probe->declined++;
    }
}

bool gn_probe_is_foreign(const struct gn_kad *k, const struct gn_addr *dialled)
{
    const struct gn_reach_probe *p = k->probe;

    if (!p || dialled->family == GN_ADDR_NONE || gn_addr_is_private(dialled) ||
        !p->is_direct[gn_probe_seen_at(dialled->family)] || has_ip(p->own, p->own_len, dialled)) {
        return false;
    }
    for (unsigned i = GN_PROBE_SEEN; i < GN_PROBE_PROOFS; i++) {
        if (gn_addr_same_ip(&p->proofs[i].addr, dialled)) {
            return false;
        }
    }
    return true;
}

/* ---- Dial-backs for other nodes ---- */

/* Returns a node that recently requested a dial-back, or 0. Such a node is in no routing table, so the current
 * requester has never contacted it. */
static gn_book_handle pick_requester(struct gn_kad *k, const struct wanted *w)
{
    const struct gn_reach_probe *p = k->probe;

    for (unsigned i = 0; i < GN_PROBE_REQUESTERS; i++) {
        gn_book_handle h = p->requesters[i].node;

        if (h != 0 && gn_time_sub(k->now, p->requesters[i].at) < REQUESTER_US &&
            contact_fits(gn_book_get(k->book, h), w) &&
            gn_addr_wide_group(&gn_book_get(k->book, h)->addr) != w->not_group) {
            return h;
        }
    }
    return 0;
}

static void note_requester(struct gn_kad *k, const struct gn_contact *node)
{
    struct gn_reach_probe *p = k->probe;
    gn_book_handle h;

    if (gn_book_take(k->book, &h, node) != GN_OK) {
        return;
    }
    unsigned at = p->next_requester;
    for (unsigned i = 0; i < GN_PROBE_REQUESTERS; i++) {
        at = p->requesters[i].node == h ? i : at;
    }
    p->next_requester = (uint8_t)(at == p->next_requester ? (at + 1U) % GN_PROBE_REQUESTERS : p->next_requester);
    gn_book_drop(k->book, p->requesters[at].node);
    p->requesters[at].node = h;
    p->requesters[at].at = k->now;
}

/* The servers of a data centre start together, and each needs a dial-back. For a private network, or a public
 * subnet on which this node relies, only the server's limit on PROBE_ME queries applies. */
static bool may_help(struct gn_kad *k, struct gn_ratelimit *limit, const struct gn_addr *subject)
{
    return (gn_addr_is_private(subject) ? k->all_private : gn_table_relies_on(&k->table, subject)) ||
           gn_ratelimit_take(limit, 1, k->now);
}

static enum gn_err forward_probe(struct gn_kad *k, const struct gn_server_probe *wanted)
{
    const struct gn_contact *subject = &wanted->subject;
    bool is_exempt = k->table.exempt_private && gn_addr_is_private(&subject->addr);
    struct wanted w = {.family = subject->addr.family,
                       .not_group = is_exempt ? 0 : gn_addr_wide_group(&subject->addr),
                       .not_ip = is_exempt ? NULL : &subject->addr,
                       .not_id = &subject->id};
    struct gn_msg_query q = {.has_subject = true, .subject = *subject};
    gn_book_handle to = pick_requester(k, &w);

    to = to != 0 ? to : pick_probe_helper(k, &w);
    if (to == 0) {
        return GN_E_NOT_FOUND;
    }
    if (!may_help(k, &k->probe->passing, &subject->addr)) {
        return GN_E_FULL;
    }
    memcpy(q.nonce, wanted->nonce, sizeof q.nonce);
    return send_probe(k, to, &q, NOT_OURS);
}

enum gn_err gn_probe_help(struct gn_kad *k, const struct gn_server_probe *wanted)
{
    struct gn_msg_query ping = {.method = GN_MSG_PING, .has_nonce = true};
    struct gn_call_for purpose = {.owner = GN_CALL_PROBE, .slot = NOT_OURS, .why = GN_WHY_PROBE};
    gn_book_handle to;
    uint32_t call;

    if (!allocate_probe(k)) {
        return GN_E_NO_MEMORY;
    }
    if (wanted->hand_on) {
        enum gn_err err = forward_probe(k, wanted);

        note_requester(k, &wanted->subject);
        return err;
    }
    if (!may_help(k, &k->probe->dialling, &wanted->subject.addr)) {
        return GN_E_FULL;
    }
    memcpy(ping.nonce, wanted->nonce, sizeof ping.nonce);
    enum gn_err err = gn_book_take(k->book, &to, &wanted->subject);
    if (err == GN_OK) {
        err = gn_rpc_send(k, &call, to, GN_VIA_DATAGRAM, &ping, purpose);
        gn_book_drop(k->book, to);
    }
    return err;
}
