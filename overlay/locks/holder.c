/* overlay/locks/holder.c - the rounds of each request for a lock.
 *
 * This file asserts these invariants:
 *
 * 1. A request has a fence exactly if a majority has granted that number in one round.
 * 2. The trust in a lock is extended only before it has ended, and only from the time at which the round was sent.
 * 3. A lock that a client was told of is returned only after its release, or after the end of the trust.
 */
#include "overlay/locks/holder.h"

#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/minmax.h"

#define TRUST_MIN GN_SECONDS(5) /* A client does not start with less time than this. */
#define POLL_FIRST GN_MS(2)     /* The pause between the rounds that wait for a key doubles from this time. */
#define POLL_SYNC GN_MS(100)    /* After this pause, gossip has evidently not delivered the key. */
#define KEY_PATIENCE GN_SECONDS(30)
#define RENEWALS 4U /* The replies to an earlier renewal would arrive after the end of the trust. */

enum request_phase {
    ACQUIRING,
    CHECKING, /* The lock is held, and this node needs the voters' version of the key. */
    MARKING,  /* The lock is held, and a majority must store the key. */
    HOLDING,
    ENDING, /* No further round is sent. The request is returned at `until`. */
};

struct vote {
    uint64_t number, version;
    bool is_durable;
};

/* A round of a held lock. It surrenders no grant, so its replies still count after the next round has started. */
struct renewal {
    uint64_t round;
    gn_time_us sent_at;
    unsigned granted;
};

struct lock_request {
    struct gn_list_node node, event_node;
    void *client; /* This is NULL after the last event. */
    enum request_phase phase;
    enum gn_holder_event_type event; /* This is valid while `event_node` is linked. */
    bool is_once;
    uint64_t id, stamp, floor, fence;
    gn_time_us until;

    uint64_t round;
    gn_time_us sent_at, next_round_at;
    unsigned granted; /* The seats that have granted the latest round. */
    struct vote votes[GN_VOTERS_MAX];
    struct renewal renewals[RENEWALS]; /* The index is the round modulo RENEWALS. */

    uint64_t base; /* The version of the deleted or expired entry that the mark replaces, or 0. */
    gn_time_us pause, gives_up_at;
    struct gn_slice key;
    uint8_t bytes[];
};

struct gn_holder {
    const struct gn_lock_env *env;
    const struct gn_voter_list *list;
    struct gn_id name; /* The name of `list`. */
    struct gn_list requests, events;
    size_t requests_len;
    uint64_t clock;
    gn_time_us due; /* No request needs a tick before this time. */
};

#define REQUEST(n) GN_CONTAINER_OF(n, struct lock_request, node)

static void send_to_voters(const struct gn_holder *h, const struct gn_lock_message *m)
{
    for (size_t i = 0; i < h->list->len; i++)
        h->env->send(h->env->data, &h->list->seats[i].id, m);
}

static void report_event(struct gn_holder *h, struct lock_request *r, enum gn_holder_event_type event)
{
    r->event = event;
    if (r->client && !gn_list_is_linked(&r->event_node))
        gn_list_push_back(&h->events, &r->event_node);
}

static void stop_rounds(struct gn_holder *h, struct lock_request *r)
{
    const bool client_may_work = r->phase == HOLDING || r->phase == ENDING;
    if (!client_may_work)
        r->until = 0;
    r->phase = ENDING;
    h->due = 0;
}

static void end_request(struct gn_holder *h, struct lock_request *r, enum gn_holder_event_type event)
{
    GN_CHECK(event >= GN_HOLDER_RELEASED);
    stop_rounds(h, r);
    report_event(h, r, event);
}

/* A client whose job has not started knows of no lock, so it cannot be told of a loss. */
static void lose_lock(struct gn_holder *h, struct lock_request *r, enum gn_holder_event_type cause)
{
    end_request(h, r, r->phase == HOLDING ? cause : GN_HOLDER_UNCONFIRMED);
}

/* Ends the request and returns true if the local key shows that the job must not start. */
static bool end_if_key_exists(struct gn_holder *h, struct lock_request *r, const struct gn_lock_key *key)
{
    const bool exists = key->is_live && key->is_durable;
    if (exists)
        end_request(h, r, key->is_mark ? GN_HOLDER_HAS_RUN : GN_HOLDER_FOREIGN_KEY);
    return exists;
}

static void start_round(struct gn_holder *h, struct lock_request *r, gn_time_us now)
{
    struct gn_lock_key key;
    const bool is_held = r->phase != ACQUIRING;
    GN_CHECK(r->phase != ENDING && is_held == (r->fence != 0));
    /* A waiter need not wait for the end of the job to learn that the job has started. */
    if (r->is_once && !is_held && h->env->read_key(h->env->data, &key, r->key) && end_if_key_exists(h, r, &key))
        return;
    r->round++;
    r->granted = 0;
    r->sent_at = now;
    r->next_round_at = now + GN_LOCK_ROUND;
    h->due = gn_time_min(h->due, r->next_round_at);
    if (r->phase == HOLDING)
        r->renewals[r->round % RENEWALS] = (struct renewal){.round = r->round, .sent_at = now};
    send_to_voters(h, &(struct gn_lock_message){.type = GN_LOCK_ASK,
                                                .request = r->id,
                                                .round = r->round,
                                                .stamp = r->stamp,
                                                .number = is_held ? r->fence : r->floor,
                                                .voters = h->name,
                                                .key = r->key,
                                                .is_held = is_held,
                                                .wants_version = r->is_once && r->phase != HOLDING});
}

/* ---- Jobs that run once ---- */

/* Schedules an early round, and syncs with the seats in `lagging` if the key is slow to arrive. */
static void poll_key(struct gn_holder *h, struct lock_request *r, unsigned lagging, gn_time_us now)
{
    if (r->next_round_at < r->sent_at + GN_LOCK_ROUND)
        return;
    for (size_t i = 0; i < h->list->len && r->pause >= POLL_SYNC; i++)
        if (lagging >> i & 1U)
            h->env->sync(h->env->data, &h->list->seats[i].id);
    r->next_round_at = gn_time_min(r->next_round_at, now + r->pause);
    r->pause = gn_time_min(2U * r->pause, GN_LOCK_ROUND);
    h->due = gn_time_min(h->due, r->next_round_at);
}

static unsigned seats_with_version_above(const struct lock_request *r, uint64_t version, bool must_be_durable)
{
    unsigned seats = 0;
    for (size_t i = 0; i < GN_VOTERS_MAX; i++)
        if (r->votes[i].version > version && (r->votes[i].is_durable || !must_be_durable))
            seats |= 1U << i;
    return seats & r->granted;
}

/* Any earlier start of the job was stored by a majority, and therefore by one of the voters of this round. */
static void check_key(struct gn_holder *h, struct lock_request *r, gn_time_us now)
{
    struct gn_lock_key key = {0};
    const bool is_read = h->env->read_key(h->env->data, &key, r->key);
    if (is_read && end_if_key_exists(h, r, &key))
        return;
    const unsigned ahead = seats_with_version_above(r, key.version, false);
    if (is_read && !key.is_live && !ahead) {
        r->phase = MARKING;
        r->base = key.version;
        report_event(h, r, GN_HOLDER_MARK);
    }
    poll_key(h, r, ahead, now);
}

/* Each of these voters had the key while it granted the lock, so its grant to any later holder reports the key. */
static void confirm_mark(struct gn_holder *h, struct lock_request *r, gn_time_us now)
{
    const unsigned stored = seats_with_version_above(r, r->base, true);
    if (gn_voter_list_is_majority(h->list, stored)) {
        r->phase = HOLDING;
        report_event(h, r, GN_HOLDER_HELD);
    } else {
        poll_key(h, r, r->granted & ~stored, now);
    }
}

/* ---- Grants ---- */

/* Any two majorities share a voter, whose numbers grow. A number is therefore a fence only if a majority agrees. */
static bool is_granted_by_majority(const struct gn_holder *h, const struct lock_request *r, uint64_t number)
{
    unsigned seats = 0;
    for (size_t i = 0; i < h->list->len; i++)
        seats |= (unsigned)(r->votes[i].number == number) << i;
    return gn_voter_list_is_majority(h->list, seats & r->granted);
}

/* If this is false, a voter's number is implausible, and an immediate round would only repeat the disagreement. */
static bool is_floor_above_grants(const struct gn_holder *h, const struct lock_request *r)
{
    unsigned seats = 0;
    for (size_t i = 0; i < h->list->len; i++)
        seats |= (unsigned)(r->votes[i].number < r->floor) << i;
    return gn_voter_list_is_majority(h->list, seats & r->granted);
}

static void complete_round(struct gn_holder *h, struct lock_request *r, uint64_t number, gn_time_us now)
{
    const gn_time_us until = r->sent_at + GN_LOCK_TRUST;
    const bool is_stale = now + TRUST_MIN > until;
    const bool numbers_differ = r->phase == ACQUIRING && !is_granted_by_majority(h, r, number);
    if (is_stale || (numbers_differ && is_floor_above_grants(h, r)))
        start_round(h, r, now);
    if (is_stale || numbers_differ)
        return;
    GN_CHECK(r->phase == ACQUIRING || now < r->until);
    if (r->phase == ACQUIRING) {
        r->fence = number;
        r->phase = r->is_once ? CHECKING : HOLDING;
        r->gives_up_at = now + KEY_PATIENCE;
    }
    if (r->phase == CHECKING)
        check_key(h, r, now);
    else if (r->phase == MARKING)
        confirm_mark(h, r, now);
    else
        report_event(h, r, GN_HOLDER_HELD);
    if (r->phase != ENDING)
        r->until = until;
}

/* Makes this node's next request queue behind the waiters that the voter knows. */
static void note_stamp(struct gn_holder *h, const struct gn_lock_message *m, struct gn_lock_time t)
{
    if (!gn_kv_version_is_ahead(m->stamp, t.wall_ms))
        h->clock = gn_max(h->clock, m->stamp);
}

static void receive_grant(struct gn_holder *h, struct lock_request *r, size_t seat, const struct gn_lock_message *m,
                          struct gn_lock_time t)
{
    if (m->number == 0 || m->number == GN_KV_VERSION_MAX)
        return;
    note_stamp(h, m, t);
    if (m->number < gn_voter_list_ceiling(h->list, t.wall_ms)) /* All voters can agree on this floor. */
        r->floor = gn_max(r->floor, m->number + 1U);
    r->granted |= 1U << seat;
    r->votes[seat] = (struct vote){.number = m->number, .version = m->version, .is_durable = m->is_durable};
    if (gn_voter_list_is_majority(h->list, r->granted))
        complete_round(h, r, m->number, t.now);
}

static void receive_renewal(struct gn_holder *h, struct lock_request *r, size_t seat, const struct gn_lock_message *m,
                            struct gn_lock_time t)
{
    struct renewal *renewal = &r->renewals[m->round % RENEWALS];
    if (m->type != GN_LOCK_GRANT || renewal->round != m->round)
        return;
    GN_CHECK(t.now < r->until);
    note_stamp(h, m, t);
    renewal->granted |= 1U << seat;
    const gn_time_us until = renewal->sent_at + GN_LOCK_TRUST;
    if (gn_voter_list_is_majority(h->list, renewal->granted) && until > r->until) {
        r->until = until;
        report_event(h, r, GN_HOLDER_HELD);
    }
}

static bool has_lapsed(const struct lock_request *r, gn_time_us now)
{
    return r->phase != ACQUIRING && now >= r->until;
}

void gn_holder_receive(struct gn_holder *h, const struct gn_id *from, const struct gn_lock_message *m,
                       struct gn_lock_time t)
{
    const size_t seat = gn_voter_list_find(h->list, from);
    GN_LIST_FOR (n, &h->requests) {
        struct lock_request *r = REQUEST(n);
        if (r->id != m->request || seat == h->list->len || r->phase == ENDING || has_lapsed(r, t.now))
            continue;
        /* Each round of a waiter surrenders the grants of the previous rounds. */
        const bool is_current = r->round == m->round;
        if (r->phase == HOLDING)
            receive_renewal(h, r, seat, m, t);
        else if (is_current && m->type == GN_LOCK_GRANT)
            receive_grant(h, r, seat, m, t);
        else if (is_current && r->phase == ACQUIRING)
            start_round(h, r, t.now);
    }
}

/* ---- Time ---- */

static void free_request(struct gn_holder *h, struct lock_request *r)
{
    gn_list_remove(&r->node);
    gn_list_remove(&r->event_node);
    h->requests_len--;
    gn_alloc_free(h->env->alloc, r);
}

static void tick_request(struct gn_holder *h, struct lock_request *r, gn_time_us now)
{
    const bool awaits_key = r->phase == CHECKING || r->phase == MARKING;
    if (r->phase != ENDING && has_lapsed(r, now))
        lose_lock(h, r, GN_HOLDER_LAPSED);
    else if (awaits_key && now >= r->gives_up_at)
        end_request(h, r, GN_HOLDER_UNCONFIRMED);
    else if (r->phase != ENDING && now >= r->next_round_at)
        start_round(h, r, now);

    if (r->phase == ENDING && !r->client && now >= r->until) {
        send_to_voters(h, &(struct gn_lock_message){.type = GN_LOCK_RETURN, .request = r->id});
        free_request(h, r);
        return;
    }
    if (r->phase != ENDING)
        h->due = gn_time_min(h->due, r->next_round_at);
    if (r->phase != ACQUIRING)
        h->due = gn_time_min(h->due, r->until);
}

gn_time_us gn_holder_tick(struct gn_holder *h, struct gn_lock_time t)
{
    if (t.now < h->due)
        return h->due;
    h->due = GN_TIME_NEVER;
    GN_LIST_FOR_SAFE (n, after, &h->requests)
        tick_request(h, REQUEST(n), t.now);
    return h->due;
}

void gn_holder_change_voters(struct gn_holder *h)
{
    h->name = gn_voter_list_name(h->list);
    h->due = 0;
    GN_LIST_FOR (n, &h->requests) {
        struct lock_request *r = REQUEST(n);
        if (r->phase == ACQUIRING) {
            r->round++; /* The grants of the former voters must not count. */
            r->granted = 0;
            r->next_round_at = 0;
        } else if (r->phase != ENDING) {
            lose_lock(h, r, GN_HOLDER_SUPERSEDED);
        }
    }
}

/* ---- Clients ---- */

enum gn_err gn_holder_acquire(struct gn_holder *h, const struct gn_holder_request *request, struct gn_lock_time t)
{
    const struct gn_slice key = request->key;
    GN_CHECK(h->list->len > 0 && request->client && key.len > 0 && key.len <= GN_KV_ENTRY_KEY_MAX);
    if (h->requests_len == GN_HOLDER_REQUESTS_MAX)
        return GN_E_LIMIT;
    struct lock_request *r = gn_alloc_zeroed(h->env->alloc, 1, sizeof *r + key.len);
    if (!r)
        return GN_E_NO_MEMORY;
    r->client = request->client;
    r->is_once = request->is_once;
    /* A request of an earlier run may still hold a lock. The id is also the secret, and JSON is exact up to 53 bits. */
    r->id = gn_rng_u64(h->env->rng) >> 11U;
    r->stamp = r->floor = gn_min(gn_kv_version_next(&h->clock, t.wall_ms), GN_KV_VERSION_MAX);
    r->pause = POLL_FIRST;
    r->key = gn_slice_of(memcpy(r->bytes, key.data, key.len), key.len);
    gn_list_push_back(&h->requests, &r->node);
    h->requests_len++;
    start_round(h, r, t.now);
    return GN_OK;
}

void gn_holder_abandon(struct gn_holder *h, const void *client)
{
    GN_LIST_FOR (n, &h->requests) {
        struct lock_request *r = REQUEST(n);
        if (r->client == client) {
            stop_rounds(h, r);
            gn_list_remove(&r->event_node);
            r->client = NULL;
        }
    }
}

bool gn_holder_release(struct gn_holder *h, struct gn_slice key, uint64_t secret)
{
    GN_LIST_FOR (n, &h->requests) {
        struct lock_request *r = REQUEST(n);
        const bool was_reported = r->phase == HOLDING || (r->phase == ENDING && r->until > 0);
        if (was_reported && r->id == secret && gn_slice_eq(r->key, key)) {
            if (r->phase == HOLDING)
                end_request(h, r, GN_HOLDER_RELEASED);
            r->until = h->due = 0;
            return true;
        }
    }
    return false;
}

bool gn_holder_next(struct gn_holder *h, struct gn_holder_event *out)
{
    struct gn_list_node *n = gn_list_pop_front(&h->events);
    if (!n)
        return false;
    struct lock_request *r = GN_CONTAINER_OF(n, struct lock_request, event_node);
    *out = (struct gn_holder_event){
        .type = r->event, .client = r->client, .fence = r->fence, .secret = r->id, .until = r->until};
    if (r->phase == ENDING) {
        r->client = NULL;
        h->due = 0;
    }
    return true;
}

size_t gn_holder_list(const struct gn_holder *h, struct gn_lock_grant *out, size_t cap)
{
    size_t len = 0;
    GN_LIST_FOR (n, &h->requests) {
        const struct lock_request *r = REQUEST(n);
        if (r->phase == HOLDING && len < cap)
            out[len++] = (struct gn_lock_grant){h->env->self, r->id, r->round, r->fence, r->key};
    }
    return len;
}

struct gn_holder *gn_holder_new(const struct gn_lock_env *env, const struct gn_voter_list *list)
{
    struct gn_holder *h = gn_alloc_zeroed(env->alloc, 1, sizeof *h);
    if (!h)
        return NULL;
    h->env = env;
    h->list = list;
    h->name = gn_voter_list_name(list);
    gn_list_init(&h->requests);
    gn_list_init(&h->events);
    return h;
}

void gn_holder_free(struct gn_holder *h)
{
    if (!h)
        return;
    GN_LIST_FOR_SAFE (n, after, &h->requests)
        free_request(h, REQUEST(n));
    gn_alloc_free(h->env->alloc, h);
}
