/* transport/mainline/mainline_search.c - the iterative lookup in one address family. */
#include "transport/mainline/mainline_search.h"

#include <string.h>

#include "base/check.h"

#define IN_FLIGHT_MAX 4U
#define REPLACE_AFTER GN_MS(400) /* A query no longer counts as in flight after this time. */
#define QUERIES_MAX 150U         /* This limit ends a lookup that lying nodes keep feeding. */
#define UNANSWERED_MAX 16U       /* A lookup without any response stops after this many queries. */
#define MISSES_MAX 2U
#define INVALID_SHARE 3U
/* Among ten million random ids, one shares this many bytes with a target in one of 100,000 lookups. */
#define INVENTED_PREFIX 5U

static bool stores(const struct gn_mainline_candidate *c)
{
    return c->lookup == GN_MAINLINE_RESPONDED && c->valid_id && c->token_len > 0 && c->misses < MISSES_MAX;
}

static bool is_invented(const struct gn_mainline_search *s, const uint8_t id[GN_MAINLINE_ID])
{
    return memcmp(id, s->target, INVENTED_PREFIX) == 0;
}

size_t gn_mainline_search_storing(struct gn_mainline_search *s, struct gn_mainline_candidate *out[GN_MAINLINE_K])
{
    size_t len = 0;
    for (size_t i = 0; i < s->len && len < GN_MAINLINE_K; i++)
        if (stores(&s->candidates[i]))
            out[len++] = &s->candidates[i];
    return len;
}

void gn_mainline_search_restart(struct gn_mainline_search *s)
{
    struct gn_mainline_candidate *storing[GN_MAINLINE_K];
    s->len = gn_mainline_search_storing(s, storing);
    for (size_t i = 0; i < s->len; i++) {
        const struct gn_mainline_candidate kept = {.contact = storing[i]->contact,
                                                   .lookup = GN_MAINLINE_DUE,
                                                   .seq = storing[i]->seq,
                                                   .valid_id = true,
                                                   .is_unread = storing[i]->is_unread};
        s->candidates[i] = kept;
    }
    s->queries = s->invalid_queries = s->responses = 0;
}

static void remove_at(struct gn_mainline_search *s, size_t at)
{
    memmove(&s->candidates[at], &s->candidates[at + 1], (--s->len - at) * sizeof s->candidates[0]);
}

/* Returns the index of the node that a new node must replace, or `len` if there is a free slot. The storing nodes are
 * kept, so that invented nodes near the target cannot displace them. */
static size_t replaceable(struct gn_mainline_search *s, bool valid_id)
{
    struct gn_mainline_candidate *storing[GN_MAINLINE_K];
    for (size_t i = 0, invalid = 0; !valid_id && i < s->len; i++)
        if (!s->candidates[i].valid_id && ++invalid == GN_MAINLINE_CANDIDATES_MAX / INVALID_SHARE)
            return i;
    if (s->len < GN_MAINLINE_CANDIDATES_MAX)
        return s->len;
    size_t kept = gn_mainline_search_storing(s, storing), at = s->len - 1;
    while (kept > 0 && storing[--kept] == &s->candidates[at])
        at--;
    return at;
}

static struct gn_mainline_candidate *insert(struct gn_mainline_search *s, const struct gn_mainline_candidate *c)
{
    GN_CHECK(s->len < GN_MAINLINE_CANDIDATES_MAX);
    size_t at = s->len++;
    for (; at > 0 && gn_mainline_id_is_nearer(c->contact.id, s->candidates[at - 1].contact.id, s->target); at--)
        s->candidates[at] = s->candidates[at - 1];
    s->candidates[at] = *c;
    return &s->candidates[at];
}

void gn_mainline_search_add(struct gn_mainline_search *s, const struct gn_mainline_contact *c)
{
    const uint64_t group = gn_addr_group(&c->addr);
    if (is_invented(s, c->id))
        return;
    for (size_t i = 0; i < s->len; i++)
        if (gn_addr_group(&s->candidates[i].contact.addr) == group)
            return;
    const bool valid_id = gn_mainline_id_is_valid(c);
    const size_t at = replaceable(s, valid_id);
    if (at < s->len) {
        if (!gn_mainline_id_is_nearer(c->id, s->candidates[at].contact.id, s->target))
            return;
        remove_at(s, at);
    }
    insert(s, &(struct gn_mainline_candidate){.contact = *c,
                                              .lookup = GN_MAINLINE_DUE,
                                              .seq = GN_KRPC_NO_SEQ,
                                              .valid_id = valid_id,
                                              .routes_only = !valid_id});
}

struct gn_mainline_candidate *gn_mainline_search_find(struct gn_mainline_search *s, const struct gn_addr *addr)
{
    for (size_t i = 0; i < s->len; i++)
        if (gn_addr_eq(&s->candidates[i].contact.addr, addr))
            return &s->candidates[i];
    return NULL;
}

/* Some nodes ignore methods that they do not know, so the nearest silent nodes are queried again with find_node. */
static void retry_silent(struct gn_mainline_search *s)
{
    unsigned silent = 0;
    for (size_t i = 0; i < s->len && silent < GN_MAINLINE_K; i++) {
        struct gn_mainline_candidate *c = &s->candidates[i];
        if (c->lookup != GN_MAINLINE_SENT || !c->valid_id)
            continue;
        silent++;
        if (!c->routes_only)
            c->lookup = GN_MAINLINE_DUE;
        c->routes_only = true;
    }
}

/* Returns the time from which fewer than IN_FLIGHT_MAX queries are in flight. */
static gn_time_us window_opens_at(const struct gn_mainline_search *s, gn_time_us now)
{
    gn_time_us first = GN_TIME_NEVER;
    unsigned in_flight = 0;
    for (size_t i = 0; i < s->len; i++) {
        const struct gn_mainline_candidate *c = &s->candidates[i];
        if (c->lookup == GN_MAINLINE_SENT && now < c->sent_at + REPLACE_AFTER) {
            in_flight++;
            first = gn_time_min(first, c->sent_at + REPLACE_AFTER);
        }
    }
    return in_flight < IN_FLIGHT_MAX ? now : first;
}

/* Examines the nodes before the eighth storing node, and sets `*found` to the number of storing nodes. */
static struct gn_mainline_move choose(struct gn_mainline_search *s, size_t *found, const struct gn_mainline_pace *pace,
                                      bool allows_invalid, gn_time_us now)
{
    struct gn_mainline_move move = {.wake_at = GN_TIME_NEVER};
    const bool may_query = s->queries < (s->responses ? QUERIES_MAX : UNANSWERED_MAX);
    const gn_time_us opens_at = window_opens_at(s, now), patience = gn_mainline_pace_patience(pace);
    *found = 0;
    for (size_t i = 0; i < s->len && *found < GN_MAINLINE_K; i++) {
        struct gn_mainline_candidate *c = &s->candidates[i];
        if (stores(c)) {
            ++*found;
        } else if (c->lookup == GN_MAINLINE_SENT && now < c->sent_at + patience) {
            move.wake_at = gn_time_min(move.wake_at, c->sent_at + patience);
        } else if (c->lookup == GN_MAINLINE_DUE && may_query && (c->valid_id || allows_invalid)) {
            const gn_time_us ready_at = gn_time_max(opens_at, gn_mainline_pace_ready(pace, &c->contact.addr));
            if (ready_at <= now)
                return (struct gn_mainline_move){.query = c};
            move.wake_at = gn_time_min(move.wake_at, ready_at);
        }
    }
    return move;
}

struct gn_mainline_move gn_mainline_search_next(struct gn_mainline_search *s, const struct gn_mainline_pace *pace,
                                                gn_time_us now)
{
    size_t found;
    struct gn_mainline_move move =
        choose(s, &found, pace, s->invalid_queries < IN_FLIGHT_MAX + s->queries / INVALID_SHARE, now);
    const bool stuck = !move.query && move.wake_at == GN_TIME_NEVER && found < GN_MAINLINE_K / 2;
    if (stuck && s->responses > 0)
        retry_silent(s);
    if (stuck)
        move = choose(s, &found, pace, true, now);
    if (move.query) {
        move.query->lookup = GN_MAINLINE_SENT;
        move.query->sent_at = now;
        s->invalid_queries += !move.query->valid_id;
        if (s->queries++ == 0)
            s->first_query_at = now;
    }
    return move;
}

void gn_mainline_search_count_response(struct gn_mainline_search *s, gn_time_us query_sent_at)
{
    for (size_t i = 0; i < s->len && s->responses == 0; i++)
        if (s->candidates[i].lookup == GN_MAINLINE_SENT && s->candidates[i].sent_at + REPLACE_AFTER <= query_sent_at)
            s->candidates[i].lookup = GN_MAINLINE_DUE;
    s->responses++;
}

struct gn_mainline_candidate *gn_mainline_search_responded(struct gn_mainline_search *s, const struct gn_addr *from,
                                                           enum gn_krpc_method method, const struct gn_krpc_response *r)
{
    struct gn_mainline_candidate *c = gn_mainline_search_find(s, from);
    if (!c || c->lookup == GN_MAINLINE_RESPONDED)
        return c;
    if (r->is_error) {
        c->lookup = method == GN_KRPC_FIND_NODE ? GN_MAINLINE_FAILED : GN_MAINLINE_DUE;
        c->routes_only = true;
        return NULL;
    }
    if (is_invented(s, r->id)) {
        c->lookup = GN_MAINLINE_FAILED;
        return NULL;
    }
    /* The node that listed this node may have given an old or a false id. */
    struct gn_mainline_candidate updated = *c;
    remove_at(s, (size_t)(c - s->candidates));
    memcpy(updated.contact.id, r->id, GN_MAINLINE_ID);
    const bool was_valid = updated.valid_id;
    updated.valid_id = gn_mainline_id_is_valid(&updated.contact);
    updated.lookup = updated.valid_id && !was_valid ? GN_MAINLINE_DUE : GN_MAINLINE_RESPONDED;
    updated.routes_only = false;
    updated.token_len = method == GN_KRPC_FIND_NODE ? 0 : (uint8_t)r->token.len;
    if (updated.token_len)
        memcpy(updated.token, r->token.data, r->token.len);
    return insert(s, &updated);
}
