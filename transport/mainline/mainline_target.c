/* transport/mainline/mainline_target.c - the operations on one item or swarm. */
#include "transport/mainline/mainline_target.h"

#include <string.h>

#include "transport/mainline/bencode.h"

#define OPERATION_TIMEOUT GN_SECONDS(30)
#define TOKEN_LIFETIME GN_SECONDS(240)    /* BEP 5 suggests that nodes change their secret every five minutes. */
#define RETRY_LOOKUP_AFTER GN_SECONDS(15) /* Polls start no lookup for this long after a lookup has failed. */
#define POLLED_NODES 4U
#define SPARE_POLLS 2U
#define IPV6_POLL_PERIOD 4U    /* With both families, one poll query in this many is for writers that lack IPv4. */
#define PEERS_PER_RESPONSE 16U /* One lying node cannot fill the result. */
#define FAILURE_BYTES_PER_S 16U
#define FAILURE_BURST GN_SECONDS(200000U / FAILURE_BYTES_PER_S)

/* A lookup that overlaps an outage can miss the nearest nodes, so polls repeat it soon at first. */
static const gn_time_us refresh_after[] = {GN_SECONDS(20), GN_SECONDS(240), GN_SECONDS(3600)};

static void end(struct gn_mainline_target *t, enum gn_err err)
{
    t->current.phase = GN_MAINLINE_ENDED;
    t->current.err = err;
}

static void start_lookup(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, gn_time_us now)
{
    gn_mainline_rpc_detach(rpc, t);
    t->current.phase = GN_MAINLINE_LOOKUP;
    t->current.looked_up = true;
    t->has_lookup = t->tokens_valid = false;
    gn_mainline_lookup_start(&t->lookup, rpc, t->method, t->current.request.op == GN_MAINLINE_GET, now);
}

static void start_task(struct gn_mainline_target *t)
{
    t->current.phase = GN_MAINLINE_TASK;
    t->current.responses = 0;
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++)
        for (size_t i = 0; i < t->lookup.sides[f].search.len; i++)
            t->lookup.sides[f].search.candidates[i].task = GN_MAINLINE_UNUSED;
}

static void start_write(struct gn_mainline_target *t)
{
    if (t->current.request.op == GN_MAINLINE_PUT && !gn_mainline_item_sign(&t->versions, t->current.request.seq_min)) {
        end(t, GN_E_LIMIT);
        return;
    }
    start_task(t);
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES; f++) {
        struct gn_mainline_candidate *storing[GN_MAINLINE_K];
        for (size_t i = gn_mainline_search_storing(&t->lookup.sides[f].search, storing); i-- > 0;)
            storing[i]->task = GN_MAINLINE_DUE;
    }
}

/* Adds the family's next node in the rotation to the poll. Returns false if all of them have been polled. */
static bool poll_family(struct gn_mainline_target *t, size_t f)
{
    struct gn_mainline_candidate *storing[GN_MAINLINE_K];
    size_t len = gn_mainline_search_storing(&t->lookup.sides[f].search, storing);
    if (len > POLLED_NODES)
        len = POLLED_NODES;
    for (size_t i = 0; i < len; i++) {
        struct gn_mainline_candidate *c = storing[t->poll_next[f]++ % len];
        if (c->task == GN_MAINLINE_UNUSED) {
            c->task = GN_MAINLINE_DUE;
            return true;
        }
    }
    return false;
}

static void poll_next_node(struct gn_mainline_target *t)
{
    const size_t f = ++t->polls % IPV6_POLL_PERIOD == 0;
    if (!poll_family(t, f))
        (void)poll_family(t, !f);
}

static bool is_over_budget(const struct gn_mainline_target *t, const struct gn_mainline_rpc *rpc, gn_time_us now)
{
    const bool was_offline = t->lookup.sides[0].search.responses + t->lookup.sides[1].search.responses == 0;
    return t->budget_full_at > now + FAILURE_BURST && !(was_offline && rpc->responded_at > t->looked_up_at);
}

/* Charges the operations that are repeated early, which are failures, scarce results and the first lookups of polls. */
static void charge_budget(struct gn_mainline_target *t, gn_time_us now)
{
    const struct gn_mainline_operation *op = &t->current;
    const bool has_failed = (op->err && op->err != GN_E_NOT_FOUND) ||
                            (t->method != GN_KRPC_FIND_NODE && gn_mainline_lookup_is_scarce(&t->lookup));
    if (op->request.op == GN_MAINLINE_POLL ? op->looked_up && (has_failed || t->refreshes < 2) : has_failed)
        t->budget_full_at = gn_time_max(t->budget_full_at, now) + GN_SECONDS(op->bytes) / FAILURE_BYTES_PER_S;
    else if (op->looked_up) /* A target that works again must be able to continue. */
        t->budget_full_at = gn_time_min(t->budget_full_at, now + FAILURE_BURST);
}

static void poll_nodes(struct gn_mainline_target *t)
{
    start_task(t);
    t->current.spare_polls = SPARE_POLLS;
    for (unsigned i = 0; i < t->current.request.count; i++)
        poll_next_node(t);
}

/* Returns true if no IPv4 node has responded to the last lookup, but one has responded since. */
static bool has_missed_ipv4(const struct gn_mainline_target *t, const struct gn_mainline_rpc *rpc)
{
    return t->lookup.sides[0].search.responses == 0 && rpc->families[0].responded_at > t->looked_up_at;
}

static void start_poll(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, gn_time_us now)
{
    const bool failed_recently = t->has_lookup && t->storing == 0 && now < t->looked_up_at + RETRY_LOOKUP_AFTER;
    if (failed_recently && rpc->responded_at <= t->looked_up_at) {
        end(t, GN_E_UNREACHABLE);
    } else if (rpc->are_refreshes_paused || is_over_budget(t, rpc, now)) {
        /* A single query is enough to notice the end of an outage. */
        rpc->families[rpc->families[0].votes.len == 0].needs_vote |= t->storing == 0;
        poll_nodes(t);
    } else if (!t->has_lookup || 2 * gn_mainline_lookup_storing(&t->lookup) <= t->storing || has_missed_ipv4(t, rpc)) {
        t->refreshes = 0;
        start_lookup(t, rpc, now);
    } else if (t->looked_up_at + refresh_after[t->refreshes] <= now) {
        t->refreshes += t->refreshes + 1 < sizeof refresh_after / sizeof refresh_after[0];
        start_lookup(t, rpc, now);
    } else {
        /* A router can get its IPv4 uplink later than IPv6, which only a check of the address reveals. */
        if (rpc->families[0].enabled && t->lookup.sides[0].search.responses == 0)
            rpc->families[0].votes.doubt = GN_MAINLINE_QUORUM;
        poll_nodes(t);
    }
}

void gn_mainline_target_reset_family(struct gn_mainline_target *t, size_t f)
{
    t->lookup.sides[f].search.len = 0;
    t->has_lookup = t->tokens_valid = false;
}

void gn_mainline_target_start(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc,
                              const struct gn_mainline_request *request, gn_time_us now)
{
    gn_mainline_rpc_detach(rpc, t);
    t->current = (struct gn_mainline_operation){.request = *request, .ends_at = now + OPERATION_TIMEOUT};
    if (request->op == GN_MAINLINE_GET)
        gn_mainline_item_report_again(&t->versions);
    if (request->op == GN_MAINLINE_POLL)
        start_poll(t, rpc, now);
    else if (is_over_budget(t, rpc, now))
        end(t, GN_E_UNREACHABLE);
    else if (request->op == GN_MAINLINE_PUT && t->tokens_valid && rpc->moved_at <= t->lookup.started_at &&
             now < t->lookup.started_at + TOKEN_LIFETIME && !gn_mainline_lookup_is_scarce(&t->lookup) &&
             !has_missed_ipv4(t, rpc))
        start_write(t);
    else
        start_lookup(t, rpc, now);
}

static void lookup_ended(struct gn_mainline_target *t, bool found, gn_time_us now)
{
    t->looked_up_at = now;
    t->storing = gn_mainline_lookup_storing(&t->lookup);
    t->has_lookup = true;
    t->tokens_valid = found;
    if (!found)
        end(t, GN_E_UNREACHABLE);
    else if (t->current.request.op == GN_MAINLINE_PUT || t->current.request.op == GN_MAINLINE_ANNOUNCE)
        start_write(t);
    else
        end(t, t->current.request.op == GN_MAINLINE_GET && !t->current.found_item ? GN_E_NOT_FOUND : GN_OK);
}

static void send_task(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev,
                      struct gn_mainline_candidate *c, gn_time_us now)
{
    const struct gn_mainline_side *side = &t->lookup.sides[gn_mainline_rpc_index(c->contact.addr.family)];
    struct gn_krpc_query q = {.method = GN_KRPC_GET,
                              .id = side->own_id,
                              .target = side->search.target,
                              .want = t->current.request.op == GN_MAINLINE_POLL ? GN_KRPC_WANT_NONE
                                                                                : GN_KRPC_WANT_SAME_FAMILY,
                              .seq = c->is_unread ? GN_KRPC_NO_SEQ : c->seq,
                              .token = gn_slice_of(c->token, c->token_len),
                              .port = t->current.request.port};
    if (t->current.request.op == GN_MAINLINE_ANNOUNCE) {
        q.method = GN_KRPC_ANNOUNCE_PEER;
    } else if (t->current.request.op == GN_MAINLINE_PUT) {
        q.method = GN_KRPC_PUT;
        q.item = &t->versions.draft;
        /* A put has `cas`, because libtorrent confirms a put with another writer's sequence number and discards
         * the value. BEP 44 advises against the field for a node that had no item, but two first writers would then
         * both succeed. A node that still has no item ignores the field, and this client never signs version 0.
         * uTorrent reads only 32 bits of the field, and would never replace a higher version. */
        q.seq = c->seq == GN_KRPC_NO_SEQ ? 0 : c->seq <= INT32_MAX ? c->seq : GN_KRPC_NO_SEQ;
    }
    c->task = GN_MAINLINE_SENT;
    c->sent_at = now;
    const struct gn_mainline_pending pending = {.target = t, .purpose = GN_MAINLINE_FOR_TASK, .to = c->contact.addr};
    gn_mainline_rpc_send(rpc, ev, &q, pending, now);
}

/* A libtorrent node has one store for both families, so a put over IPv6 can conflict with its own copy over IPv4. IPv4
 * is therefore written first, and decides whether there is a conflict. */
static enum gn_err write_result(const struct gn_mainline_operation *op)
{
    const size_t f = op->accepted[0] + op->conflicts[0] == 0;
    if (op->conflicts[f] > 0 && op->conflicts[f] >= op->accepted[f])
        return GN_E_CONFLICT;
    if (op->accepted[0] + op->accepted[1] > 0)
        return GN_OK;
    return op->responses > 0 ? GN_E_REFUSED : GN_E_UNREACHABLE;
}

static void task_ended(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, gn_time_us now)
{
    struct gn_mainline_operation *op = &t->current;
    if (op->request.op == GN_MAINLINE_POLL) {
        end(t, op->responses > 0 ? GN_OK : GN_E_UNREACHABLE);
        return;
    }
    const enum gn_err err = write_result(op);
    /* Most nodes refuse old tokens after an address change that has not been noticed yet. A lying node does not. */
    struct gn_mainline_candidate *storing[GN_MAINLINE_K];
    const size_t f = t->lookup.sides[0].search.responses > 0 ? 0 : 1;
    const bool mostly_failed =
        2 * (op->accepted[0] + op->accepted[1]) < t->storing ||
        2 * (size_t)op->accepted[f] < gn_mainline_search_storing(&t->lookup.sides[f].search, storing);
    if (!op->looked_up && (err == GN_E_CONFLICT ? !op->request.cas : mostly_failed)) {
        memset(op->accepted, 0, sizeof op->accepted);
        memset(op->conflicts, 0, sizeof op->conflicts);
        start_lookup(t, rpc, now);
        return;
    }
    t->tokens_valid &= err == GN_OK;
    end(t, err);
}

static void missed_poll(struct gn_mainline_target *t, struct gn_mainline_candidate *c)
{
    c->task = GN_MAINLINE_FAILED;
    c->misses++;
    if (t->current.spare_polls > 0) {
        t->current.spare_polls--;
        poll_next_node(t);
    }
}

/* Sends the task's next query. Otherwise returns the time at which to continue, or GN_TIME_NEVER if the task is
 * complete. */
static gn_time_us step_task(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev,
                            gn_time_us now)
{
    const bool is_poll = t->current.request.op == GN_MAINLINE_POLL;
    /* A write is large and may be slow, so it is not declared lost early unless another node has responded. */
    const gn_time_us patience =
        is_poll || t->current.responses > 0 ? gn_mainline_pace_patience(&rpc->pace) : GN_SECONDS(GN_MAINLINE_TIMEOUT_S);
    gn_time_us wake_at = GN_TIME_NEVER;
    bool delayed = false; /* The IPv6 queries wait for the IPv4 queries, as write_result requires. */
    for (size_t f = 0; f < GN_MAINLINE_FAMILIES && !delayed; f++) {
        struct gn_mainline_search *s = &t->lookup.sides[f].search;
        for (struct gn_mainline_candidate *c = s->candidates; c < s->candidates + s->len; c++) {
            if (c->task == GN_MAINLINE_DUE) {
                const gn_time_us ready_at = gn_mainline_pace_ready(&rpc->pace, &c->contact.addr);
                if (ready_at <= now) {
                    send_task(t, rpc, ev, c, now);
                    return now;
                }
                wake_at = gn_time_min(wake_at, ready_at);
                delayed = true;
            } else if (c->task == GN_MAINLINE_SENT && now < c->sent_at + patience) {
                wake_at = gn_time_min(wake_at, c->sent_at + patience);
            } else if (c->task == GN_MAINLINE_SENT && is_poll) {
                missed_poll(t, c);
                return now;
            }
        }
    }
    return wake_at;
}

static struct gn_mainline_event event_of(struct gn_mainline_target *t, enum gn_mainline_event_type type)
{
    return (struct gn_mainline_event){.type = type, .target = t, .user = t->user, .op = t->current.request.op};
}

static void report_result(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev)
{
    const struct gn_mainline_operation *op = &t->current;
    gn_mainline_rpc_detach(rpc, t);
    t->current.phase = GN_MAINLINE_IDLE;
    *ev = event_of(t, GN_MAINLINE_DONE);
    ev->err = op->err;
    ev->copies = op->copies[op->has_ipv4 || has_missed_ipv4(t, rpc) ? 0 : 1];
    if (op->request.op == GN_MAINLINE_PUT || op->request.op == GN_MAINLINE_ANNOUNCE)
        ev->nodes = op->accepted[0] + op->accepted[1];
    else
        ev->nodes = op->looked_up ? gn_mainline_lookup_storing(&t->lookup) : op->responses;
    ev->nodes_v6 = op->request.op == GN_MAINLINE_ANNOUNCE ? op->accepted[1] : 0;
    if (t->method != GN_KRPC_GET) {
        ev->peers = t->peers;
        ev->peers_len = op->peers_confirmed;
    } else if (t->versions.newest_len > 0) {
        ev->item.seq = t->versions.newest_seq;
        ev->item.value = gn_slice_of(t->versions.newest, t->versions.newest_len);
    }
}

bool gn_mainline_target_step(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev,
                             gn_time_us *wake_at, gn_time_us now)
{
    while (t->current.phase != GN_MAINLINE_IDLE && ev->type == GN_MAINLINE_NOTHING) {
        if (t->current.phase == GN_MAINLINE_ENDED) {
            charge_budget(t, now);
            report_result(t, rpc, ev);
        } else if (t->current.ends_at <= now) {
            end(t, GN_E_TIMEOUT);
        } else if (t->current.phase == GN_MAINLINE_LOOKUP) {
            const enum gn_mainline_lookup_state state = gn_mainline_lookup_step(&t->lookup, rpc, ev, wake_at, t, now);
            if (state == GN_MAINLINE_LOOKUP_RUNS || state == GN_MAINLINE_LOOKUP_STARVES) {
                *wake_at = gn_time_min(*wake_at, t->current.ends_at);
                return state == GN_MAINLINE_LOOKUP_STARVES;
            }
            lookup_ended(t, state == GN_MAINLINE_LOOKUP_FOUND, now);
        } else {
            const gn_time_us next = step_task(t, rpc, ev, now);
            if (next == GN_TIME_NEVER) {
                task_ended(t, rpc, now);
            } else if (next > now) {
                *wake_at = gn_time_min(*wake_at, gn_time_min(next, t->current.ends_at));
                break;
            }
        }
    }
    return false;
}

/* Returns the index of `addr` in the list, or `len` if the list lacks the address. */
static size_t find_addr(const struct gn_addr *list, size_t len, const struct gn_addr *addr)
{
    size_t at = 0;
    while (at < len && !gn_addr_eq(&list[at], addr))
        at++;
    return at;
}

/* Keeps the addresses that several responses contain at the start of the list, because a true announcement is stored
 * on several nodes. In a full list, a new address replaces one that only a single response contains. */
static void receive_peers(struct gn_mainline_target *t, struct gn_slice peers)
{
    size_t *len = &t->current.peers_len, *confirmed = &t->current.peers_confirmed;
    struct gn_addr listed[PEERS_PER_RESPONSE], addr;
    size_t listed_len = 0;

    while (listed_len < PEERS_PER_RESPONSE && gn_krpc_next_peer(&peers, &addr)) {
        if (!gn_mainline_id_is_public(&addr) || find_addr(listed, listed_len, &addr) < listed_len)
            continue;
        listed[listed_len++] = addr;
        const size_t at = find_addr(t->peers, *len, &addr);
        if (at == *len && *len < GN_MAINLINE_PEERS_MAX) {
            t->peers[(*len)++] = addr;
        } else if (at == *len && *confirmed < *len) {
            t->peers[*confirmed + t->current.peers_replaced++ % (*len - *confirmed)] = addr;
        } else if (at < *len && at >= *confirmed) {
            t->peers[at] = t->peers[*confirmed];
            t->peers[(*confirmed)++] = addr;
        }
    }
}

/* Handles the item in a response to `get` from the family with the index `f`. `c` is the responding node, or NULL. */
static void receive_item(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev,
                         size_t f, struct gn_mainline_candidate *c, const struct gn_mainline_signed *item)
{
    if (c && c->is_unread && item->seq < c->seq && t->current.phase == GN_MAINLINE_TASK)
        c->lookup = GN_MAINLINE_FAILED; /* The node has confirmed a put without storing the value. */
    const bool has_read = c && !c->is_unread;
    if (c)
        c->is_unread = false;
    if (item->encoded.len == 0) {
        /* The node has the expected version, has dropped the item, or has stored an older version since then. */
        t->current.copies[f] += has_read && item->seq == c->seq && item->seq == t->versions.draft.seq;
        if (c && item->seq != c->seq)
            c->seq = GN_KRPC_NO_SEQ;
        return;
    }
    const enum gn_mainline_novelty novelty = gn_mainline_item_accept(&t->versions, item);
    if (novelty == GN_MAINLINE_FORGED) {
        rpc->stats.invalid++;
        if (c)
            c->lookup = GN_MAINLINE_FAILED;
        return;
    }
    if (c)
        c->seq = item->seq;
    t->current.copies[f] += memcmp(item->signature, t->versions.draft_signature, GN_MAINLINE_SIGNATURE) == 0;
    if (novelty != GN_MAINLINE_UNREPORTED)
        return;
    t->current.found_item = true;
    *ev = event_of(t, GN_MAINLINE_ITEM);
    ev->item = (struct gn_mainline_item){.seq = item->seq, .value = gn_bencode_string(item->encoded)};
    if (t->current.request.cas)
        end(t, GN_E_CONFLICT);
}

static void receive_write_result(struct gn_mainline_target *t, struct gn_mainline_candidate *c,
                                 const struct gn_krpc_response *r)
{
    const size_t f = gn_mainline_rpc_index(c->contact.addr.family);
    if (r->is_error) {
        t->current.conflicts[f] += r->error_code == GN_KRPC_CAS_MISMATCH || r->error_code == GN_KRPC_OLD_SEQ;
        return;
    }
    t->current.accepted[f]++;
    if (t->current.request.op == GN_MAINLINE_PUT) {
        c->seq = t->versions.draft.seq;
        c->is_unread = true;
        (void)gn_mainline_item_accept(&t->versions, &t->versions.draft);
    }
}

/* Records the response to a poll or a write. Returns the node if the response is the result of a poll. */
static struct gn_mainline_candidate *receive_task(struct gn_mainline_target *t, const struct gn_addr *from,
                                                  const struct gn_krpc_response *r)
{
    struct gn_mainline_candidate *c =
        gn_mainline_search_find(&t->lookup.sides[gn_mainline_rpc_index(from->family)].search, from);
    if (!c)
        return NULL;
    if (t->current.request.op == GN_MAINLINE_POLL && r->is_error) {
        if (c->task == GN_MAINLINE_SENT)
            missed_poll(t, c);
        return NULL;
    }
    c->task = GN_MAINLINE_RESPONDED;
    c->misses = 0;
    t->current.responses++;
    if (t->current.request.op == GN_MAINLINE_POLL)
        return c;
    receive_write_result(t, c, r);
    return NULL;
}

void gn_mainline_target_receive(struct gn_mainline_target *t, struct gn_mainline_rpc *rpc, struct gn_mainline_event *ev,
                                const struct gn_mainline_pending *query, const struct gn_krpc_response *r)
{
    const bool for_task = query->purpose == GN_MAINLINE_FOR_TASK;
    if (t->current.phase != (for_task ? GN_MAINLINE_TASK : GN_MAINLINE_LOOKUP))
        return;
    const size_t f = gn_mainline_rpc_index(query->to.family);
    t->current.has_ipv4 |= f == 0;
    struct gn_mainline_candidate *c =
        for_task ? receive_task(t, &query->to, r) : gn_mainline_lookup_receive(&t->lookup, rpc, query, r);
    if (query->method == GN_KRPC_GET && !r->is_error)
        receive_item(t, rpc, ev, f, c, &r->item);
    else if (query->method == GN_KRPC_GET_PEERS && c && c->valid_id)
        receive_peers(t, r->peers);
}
