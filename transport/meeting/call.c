/* transport/meeting/call.c - reads a peer's record, writes requests to its mailbox, and backs off after failures. */
#include "transport/meeting/call.h"

#include <string.h>

#include "base/check.h"
#include "transport/meeting/attempt.h"

#define WANTED_FOR GN_SECONDS(1) /* A running search renews its interest several times a second. */
#define FORGET_FAILURES GN_SECONDS(60)
#define WRITES_MAX 5U
#define CHECK_AFTER GN_SECONDS(1) /* Delay before the check whether another caller has overwritten the request. */
#define CHECK_EVERY GN_SECONDS(3)
#define REPEAT_AFTER GN_SECONDS(6) /* A guest then shows that it is still waiting, so that its host seeks a relay. */
#define RENEWAL_DELAY_MAX_S 60U
#define POLL_MIN GN_SECONDS(1)
#define POLL_MAX GN_SECONDS(30)
#define POLL_DIVISOR 8U /* The record's polling interval is the duration of the search divided by this number. */
#define HOST_POLL_MAX_S 10U
#define DIRECT_LASTS GN_SECONDS(10) /* Duration of a round if the peer does not poll its mailbox. */
#define PAUSE_AFTER_OPEN GN_SECONDS(10)
/* A round costs 30 to 150 kB, so further tries between the same addresses are rare. */
#define TRIES_MAX 8U
#define EXHAUSTED_PAUSE GN_MINUTES(120)
#define CODE_LOOKUP_EVERY GN_SECONDS(4)
/* The budget holds these numbers of bytes. Only the first rounds of a call may use the reserve, so that peers that have
 * long been unreachable do not delay a new call. */
#define BUDGET_BURST 500000U
#define BUDGET_RESERVE 500000U
#define RESERVE_ROUNDS 4U
#define NEW_USER_AFTER GN_MINUTES(10)
#define PROBE_BYTES (GN_PUNCH_BYTES + 28U) /* This includes the IPv4 and UDP headers. */

/* This pause is longer than the 30 s for which a router remembers an unsolicited packet. It is needed if the host opens
 * no spare port, because a router has two uplinks. */
#define QUIET_PAUSE GN_SECONDS(35)

static const gn_time_us round_pauses[] = {GN_SECONDS(2),  GN_SECONDS(10), QUIET_PAUSE,
                                          GN_SECONDS(60), GN_MINUTES(2),  GN_MINUTES(5)};

enum round_state { PAUSED, READING, WRITING, WAITING };

struct gn_meeting_call {
    struct gn_meeting_env *env;
    struct gn_id topic;
    struct gn_meeting_call_status status;
    gn_time_us search;       /* The start of the search that last asked for the peer. */
    gn_time_us wanted_since; /* The start of the current series of failures. */
    enum round_state state;
    gn_time_us next_at;     /* The end of the pause, or of a round without a request. */
    gn_time_us quiet_until; /* Even a user who keeps retrying waits until this time after every third failure. */
    gn_time_us poll_at, check_at, repeat_at;
    unsigned failures, writes;
    unsigned tries;  /* Number of rounds that have not reached the peer since either node has moved or restarted. */
    unsigned rounds; /* Number of rounds since the peer was connected, or since either node has moved. */
    unsigned free_rounds;   /* Number of rounds that a waiting user still gets outside the allowance. */
    bool has_user;          /* The call is outside the budget. */
    bool is_free;           /* The call is outside the allowance too. */
    gn_time_us new_user_at; /* Time from which a waiting user counts as a new user. */
    uint64_t charged;       /* The bytes that the call has taken from the budget and from the allowance. */
    struct gn_meeting_slot record_slot, mailbox_slot;
    struct gn_meeting_record record;
    int64_t seq;                      /* The version of `record`. */
    bool has_record;                  /* `record` is valid. */
    bool is_absent;                   /* The latest lookup has found no valid record. */
    bool is_current;                  /* A storing node has returned the record in this round. */
    bool is_reported;                 /* The current search has received the record, or the reason for the failure. */
    bool has_mailbox;                 /* The mailbox has been read in this round. */
    int64_t mailbox_seq;              /* The newest known version of the mailbox since the request was written. */
    bool is_overwritten;              /* That version lacks the request. */
    struct gn_meeting_mailbox others; /* The requests of other callers. */
    struct gn_meeting_sealed request;
    struct gn_meeting_attempt attempt;
};

/* A call for a code is wanted until its record names the peer, for which the node then starts a search. */
static bool is_wanted(const struct gn_meeting_call *c)
{
    return gn_id_is_zero(&c->status.peer) || gn_time_sub(c->env->now, c->status.wanted_at) < WANTED_FOR;
}

static void note_call_step(const struct gn_meeting_call *c, enum gn_traversal_what what, const char *why)
{
    c->env->calls->note(c->env->ctx, what, &c->status.peer, NULL, why);
}

static void set_failure(struct gn_meeting_call *c, const char *why, bool is_blocked)
{
    if (why && why != c->status.failure && is_wanted(c))
        note_call_step(c, GN_TRAVERSAL_MAINLINE_FAILED, why);
    c->status.failure = why;
    c->status.is_blocked = is_blocked;
}

/* ---- The budget ---- */

/* Returns the time in which the budget regains `bytes`. The items of a node in both DHTs leave less of 10 MB a day. */
static gn_time_us refill_time(const struct gn_meeting_env *env, uint64_t bytes)
{
    const bool uses_both = env->endpoint.v4.family != GN_ADDR_NONE && env->endpoint.v6.family != GN_ADDR_NONE;

    return GN_SECONDS(bytes) / (uses_both ? 8U : 16U);
}

static bool is_within_budget(const struct gn_meeting_call *c)
{
    const gn_time_us limit = refill_time(c->env, BUDGET_BURST + (c->rounds < RESERVE_ROUNDS ? BUDGET_RESERVE : 0));

    return c->is_free || ((c->has_user || gn_time_sub(c->env->budget_full_at, c->env->now) <= limit) &&
                          gn_meeting_allowance(c->env) != GN_MEETING_SPENT);
}

static void charge_call(struct gn_meeting_call *c)
{
    struct gn_meeting_env *env = c->env;
    const uint64_t bytes = gn_mainline_take_bytes(c->record_slot.target) +
                           gn_mainline_take_bytes(c->mailbox_slot.target) + c->attempt.probes * PROBE_BYTES;

    gn_meeting_charge(env, c->attempt.probes * PROBE_BYTES); /* The queries have been charged already. */
    c->attempt.probes = 0;
    if (c->is_free) {
        gn_meeting_refund(env, bytes);
    } else if (!c->has_user) {
        env->budget_full_at = gn_time_add(gn_time_max(env->budget_full_at, env->now), refill_time(env, bytes));
        c->charged += bytes;
    }
}

/* A download can wait for days, so a user gets only a limited number of free rounds. */
static void follow_demand(struct gn_meeting_call *c)
{
    struct gn_meeting_env *env = c->env;
    const enum gn_meeting_demand demand =
        c->status.is_code ? GN_MEETING_FOR_USER : env->calls->demand(env->ctx, &c->status.peer);

    if (demand == GN_MEETING_CONNECTED) {
        env->budget_full_at = gn_time_sub(env->budget_full_at, refill_time(env, c->charged));
        gn_meeting_refund(env, c->charged);
        c->charged = c->new_user_at = 0;
        c->rounds = c->tries = 0;
    } else if (demand == GN_MEETING_FOR_USER) {
        if (env->now >= c->new_user_at)
            c->free_rounds = TRIES_MAX;
        c->new_user_at = gn_time_add(env->now, NEW_USER_AFTER);
    }
    c->has_user = demand == GN_MEETING_FOR_USER;
    c->is_free = c->status.is_code || (c->has_user && c->free_rounds > 0);
}

/* ---- Rounds ---- */

static bool is_exhausted(const struct gn_meeting_call *c)
{
    return c->has_record && c->tries >= TRIES_MAX && !c->is_free;
}

static void pause_call(struct gn_meeting_call *c, gn_time_us pause)
{
    c->state = PAUSED;
    c->next_at = gn_time_add(c->env->now, is_exhausted(c) ? EXHAUSTED_PAUSE : pause);
}

static void fail_round(struct gn_meeting_call *c, const char *why, bool is_blocked)
{
    const size_t last = GN_ARRAY_LEN(round_pauses) - 1U;
    const bool awaits_code = c->status.is_code && !c->has_record;

    gn_punch_attempt_end(&c->attempt.schedule);
    set_failure(c, why, is_blocked);
    pause_call(c, awaits_code ? CODE_LOOKUP_EVERY : round_pauses[c->failures < last ? c->failures : last]);
    c->quiet_until = c->has_record && c->failures % 3U == 2U ? gn_time_add(c->env->now, QUIET_PAUSE) : 0;
    c->failures++;
}

static void fail_in_mainline(struct gn_meeting_call *c, enum gn_err err)
{
    if (err == GN_E_UNREACHABLE)
        fail_round(c, "no Mainline node responds. This network may block UDP or BitTorrent", false);
    else
        fail_round(c, "Mainline nodes did not store the request for a connection", false);
}

static void start_round(struct gn_meeting_call *c)
{
    const struct gn_meeting_env *env = c->env;
    const uint64_t day = env->wall / GN_MEETING_DAY_S;

    GN_CHECK(c->state == PAUSED);
    if (!c->mailbox_slot.target || c->mailbox_slot.day != day) {
        c->seq = 0;
        c->is_absent = false;
        gn_meeting_slot_close(&c->mailbox_slot, env);
        if (!gn_meeting_slot_open(&c->record_slot, env, GN_MEETING_RECORD, &c->topic, day) ||
            !gn_meeting_slot_open(&c->mailbox_slot, env, GN_MEETING_MAILBOX, &c->topic, day)) {
            fail_round(c, "there is not enough memory for a lookup in Mainline", false);
            return;
        }
    }
    gn_punch_attempt_end(&c->attempt.schedule);
    c->state = READING;
    c->is_current = c->has_mailbox = false;
    c->others.len = 0;
    c->writes = 0;
    c->rounds++;
    c->free_rounds -= c->is_free && c->free_rounds > 0;
    note_call_step(c, GN_TRAVERSAL_MAINLINE_ASKED, NULL);
    /* A peer can be offline for days. A poll of the known storing nodes needs far fewer queries than a lookup. */
    if (c->is_absent) {
        gn_mainline_poll(env->mainline, c->record_slot.target, 4, env->now);
        return;
    }
    gn_mainline_get(env->mainline, c->record_slot.target, env->now);
    /* The two lookups run concurrently, unless the peer has already turned out to have no record. */
    if (c->failures == 0 || c->has_record)
        gn_mainline_get(env->mainline, c->mailbox_slot.target, env->now);
}

static void restart_rounds(struct gn_meeting_call *c)
{
    c->failures = 0;
    c->wanted_since = c->env->now;
    c->poll_at = 0;
    if (c->state != READING) {
        gn_punch_attempt_end(&c->attempt.schedule);
        pause_call(c, 0);
    }
}

void gn_meeting_call_renew(struct gn_meeting_call *c)
{
    c->new_user_at = 0;
    if (c->state == PAUSED && c->failures > 0)
        c->next_at = gn_time_min(c->next_at, gn_time_max(c->env->now, c->quiet_until));
}

void gn_meeting_call_restart(struct gn_meeting_call *c)
{
    c->env->budget_full_at =
        gn_time_min(c->env->budget_full_at, gn_time_add(c->env->now, refill_time(c->env, BUDGET_BURST)));
    c->rounds = c->tries = 0;
    restart_rounds(c);
}

/* ---- The peer's record ---- */

static void accept_record(struct gn_meeting_call *c, const struct gn_mainline_item *item)
{
    struct gn_meeting_record record;

    if (item->seq < c->seq || gn_meeting_record_decode(&record, item->value, &c->record_slot.keys) ||
        record.expires < c->env->wall || (!c->status.is_code && !gn_id_eq(&record.id, &c->topic)))
        return;
    const bool has_moved = !c->has_record || !gn_meeting_endpoint_eq(&record.endpoint, &c->record.endpoint) ||
                           !gn_id_eq(&record.id, &c->record.id) || record.poll_s != c->record.poll_s;
    const bool is_new = item->seq > c->seq;
    const bool is_renewal = record.expires - c->record.expires - GN_MEETING_RECORD_RENEWAL_S <= RENEWAL_DELAY_MAX_S;

    if (!c->has_record || !gn_meeting_record_eq(&record, &c->record)) {
        set_failure(c, NULL, false);
        c->is_reported = false;
    }
    if (gn_id_is_zero(&c->status.peer))
        c->status.wanted_at = c->status.found_at = c->env->now;
    c->seq = item->seq;
    c->record = record;
    c->status.peer = record.id;
    c->status.families = gn_meeting_endpoint_families(&record.endpoint);
    c->has_record = c->is_current = true;
    c->is_absent = false;
    if (has_moved)
        c->rounds = 0;
    if (has_moved || (is_new && c->state == PAUSED && !is_renewal)) {
        c->tries = 0;
        restart_rounds(c);
    }
}

static void on_peer_record(void *owner, const struct gn_mainline_event *ev)
{
    struct gn_meeting_call *c = owner;

    const bool is_read = ev->type == GN_MAINLINE_ITEM || (!ev->err && (ev->op == GN_MAINLINE_GET || c->is_absent));

    if (ev->item.value.len > 0 && is_read)
        accept_record(c, &ev->item);
    if (ev->type != GN_MAINLINE_DONE || c->state != READING || c->is_current)
        return;
    c->has_record = false;
    c->is_absent = !c->status.is_code && (!ev->err || ev->err == GN_E_NOT_FOUND);
    if (ev->err == GN_E_UNREACHABLE)
        fail_in_mainline(c, ev->err);
    else
        fail_round(c,
                   "the peer has no record in Mainline. It must be running with --mainline on, and both clocks must be "
                   "correct",
                   false);
}

static void report_to_search(struct gn_meeting_call *c)
{
    uint8_t bytes[GN_NAT_CANDIDATES_BYTES_MAX];

    c->is_reported = true;
    if (c->has_record)
        c->env->calls->record(c->env->ctx, &c->status.peer,
                              gn_slice_of(bytes, gn_nat_candidates_encode(bytes, &c->record.candidates)));
    if (c->status.failure)
        note_call_step(c, GN_TRAVERSAL_MAINLINE_FAILED, c->status.failure);
}

static void poll_record(struct gn_meeting_call *c)
{
    const struct gn_meeting_env *env = c->env;
    const gn_time_us interval = c->status.is_code ? POLL_MIN : gn_time_sub(env->now, c->wanted_since) / POLL_DIVISOR;

    if (c->state == READING || env->now < c->poll_at || !gn_meeting_slot_is_idle(&c->record_slot))
        return;
    c->poll_at = gn_time_add(env->now, gn_time_max(POLL_MIN, gn_time_min(interval, POLL_MAX)));
    gn_mainline_poll(env->mainline, c->record_slot.target, 1, env->now);
}

/* ---- The peer's mailbox ---- */

/* Returns false if this version of the mailbox lacks the call's own request. */
static bool merge_requests(struct gn_meeting_call *c, struct gn_slice item)
{
    struct gn_meeting_mailbox box;
    bool has_own = false;

    if (gn_meeting_mailbox_decode(&box, item, &c->mailbox_slot.keys))
        return false;
    for (size_t i = 0; i < box.len; i++) {
        if (memcmp(box.requests[i].bytes, c->request.bytes, sizeof c->request.bytes) == 0)
            has_own = true;
        else if (gn_meeting_is_recent(box.requests[i].time, c->env->wall))
            gn_meeting_mailbox_add(&c->others, &box.requests[i]);
    }
    return has_own;
}

static void put_mailbox(struct gn_meeting_call *c)
{
    uint8_t item[GN_MEETING_MAILBOX_BYTES];
    struct gn_meeting_mailbox box = c->others;

    /* This node's request is always included, even if the clocks of the other callers are ahead. */
    box.len -= box.len == GN_MEETING_MAILBOX_REQUESTS;
    gn_meeting_mailbox_add(&box, &c->request);
    gn_meeting_mailbox_encode(item, &box, &c->mailbox_slot.keys, c->env->rng);
    gn_meeting_slot_put(&c->mailbox_slot, c->env, gn_slice_of(item, sizeof item), true);
}

static void write_request(struct gn_meeting_call *c)
{
    put_mailbox(c);
    GN_CHECK(c->state != PAUSED && c->writes < WRITES_MAX);
    c->state = WRITING;
    c->writes++;
}

static void on_request_written(struct gn_meeting_call *c, enum gn_err err)
{
    const unsigned poll_s = c->record.poll_s < HOST_POLL_MAX_S ? c->record.poll_s : HOST_POLL_MAX_S;

    if (err == GN_E_CONFLICT && c->writes < WRITES_MAX) {
        gn_mainline_get(c->env->mainline, c->mailbox_slot.target, c->env->now);
    } else if (err) {
        fail_in_mainline(c, err);
    } else {
        c->state = WAITING;
        c->status.has_requested = true;
        c->check_at = gn_time_add(c->env->now, CHECK_AFTER);
        c->repeat_at = c->status.is_code ? gn_time_add(c->env->now, REPEAT_AFTER) : GN_TIME_NEVER;
        note_call_step(c, GN_TRAVERSAL_MAINLINE_REQUESTED, NULL);
        gn_meeting_attempt_probe_after(&c->attempt, GN_SECONDS(poll_s + 1U));
    }
}

static void on_peer_mailbox(void *owner, const struct gn_mainline_event *ev)
{
    struct gn_meeting_call *c = owner;

    const bool has_own = merge_requests(c, ev->item.value);

    if (ev->type == GN_MAINLINE_ITEM ? ev->item.seq >= c->mailbox_seq : ev->op == GN_MAINLINE_PUT) {
        c->mailbox_seq = ev->item.seq;
        c->is_overwritten = !has_own;
    }
    if (ev->type != GN_MAINLINE_DONE)
        return;
    if (c->state == READING)
        c->has_mailbox |= ev->op == GN_MAINLINE_GET;
    else if (c->state == WRITING && ev->op == GN_MAINLINE_PUT)
        on_request_written(c, ev->err);
    else if (c->state == WRITING ||
             (c->state == WAITING && c->attempt.schedule.is_active && c->is_overwritten && c->writes < WRITES_MAX))
        write_request(c);
}

static void poll_mailbox(struct gn_meeting_call *c)
{
    if (c->env->now < c->check_at || !gn_meeting_slot_is_idle(&c->mailbox_slot))
        return;
    c->check_at = gn_time_add(c->env->now, CHECK_EVERY);
    gn_mainline_poll(c->env->mainline, c->mailbox_slot.target, 2, c->env->now);
}

/* Opens this node's NAT, and only then asks the peer for its probes. */
static void request_probes(struct gn_meeting_call *c)
{
    struct gn_meeting_env *env = c->env;
    struct gn_meeting_request request = {
        .caller = env->self.id, .endpoint = env->endpoint, .will_repeat = c->status.is_code};

    GN_CHECK(c->state == READING && c->has_mailbox);
    gn_rng_bytes(env->rng, request.secret, sizeof request.secret);
    c->request.time = env->wall;
    if (gn_meeting_request_seal(&c->request, &request, &c->record.id, &env->self, env->rng)) {
        fail_round(c, "the peer's id is not a valid key", true);
        return;
    }
    c->tries++;
    c->attempt.peer = c->record.id;
    c->attempt.endpoint = c->record.endpoint;
    c->attempt.is_trusted = c->status.is_code || env->calls->is_named(env->ctx, &c->record.id);
    gn_meeting_attempt_begin(&c->attempt, request.secret, true);
    write_request(c);
}

static void tick_reading(struct gn_meeting_call *c)
{
    const struct gn_meeting_env *env = c->env;

    if (!c->is_current)
        return;
    if (!is_wanted(c)) {
        pause_call(c, 0);
    } else if (c->record.poll_s == 0) {
        c->state = WAITING;
        c->attempt.is_open = false;
        c->next_at = gn_time_add(env->now, DIRECT_LASTS);
    } else if (!c->has_mailbox) {
        if (gn_meeting_slot_is_idle(&c->mailbox_slot))
            gn_mainline_get(env->mainline, c->mailbox_slot.target, env->now);
    } else if (gn_meeting_endpoint_is_public(&env->endpoint) && gn_meeting_endpoint_is_public(&c->record.endpoint)) {
        request_probes(c);
    } else if (gn_meeting_slot_is_idle(&c->record_slot)) {
        fail_round(c, "too few Mainline nodes have confirmed the public address of one of the two nodes", false);
    }
}

/* The record's expiry shows the peer's clock at the time of the put. A clock that is behind looks like an old record.
 */
static const char *explain_silence(const struct gn_meeting_call *c)
{
    const gn_wall_s stored_at = c->record.expires - GN_MEETING_RECORD_LASTS_S;

    if (c->record.expires > c->env->wall + GN_MEETING_RECORD_LASTS_S && !gn_meeting_is_recent(stored_at, c->env->wall))
        return "the peer's clock is more than 15 minutes ahead of this machine's clock";
    return gn_meeting_attempt_failure(&c->attempt);
}

static void tick_waiting(struct gn_meeting_call *c)
{
    const struct gn_meeting_record *r = &c->record;

    if (r->poll_s == 0) {
        if (c->env->now >= c->next_at && is_wanted(c)) {
            c->tries++;
            fail_round(c, "the peer has a record in Mainline, but neither its addresses nor its relays respond", false);
        }
        return;
    }
    /* A port that the peer's router forwards can still respond, so the attempt and the search continue. */
    const char *obstacle = r->candidates.relays_len == 0 && !r->seeks_relay
                               ? gn_meeting_attempt_obstacle(&c->env->endpoint, &r->endpoint)
                               : NULL;

    if (obstacle)
        set_failure(c, obstacle, true);
    if (c->env->now >= c->repeat_at && is_wanted(c) && gn_meeting_slot_is_idle(&c->mailbox_slot)) {
        c->repeat_at = GN_TIME_NEVER;
        put_mailbox(c);
    }
    poll_mailbox(c);
    if (c->attempt.schedule.is_active)
        return;
    if (is_wanted(c) || obstacle)
        fail_round(c, obstacle ? obstacle : explain_silence(c), obstacle != NULL);
    else
        pause_call(c, round_pauses[0]);
}

gn_time_us gn_meeting_call_tick(struct gn_meeting_call *c)
{
    /* A request would use up the peer's port search, even if this node cannot take part. */
    const bool must_wait = c->failures > 0 && c->has_record && gn_meeting_attempt_must_wait(&c->attempt);
    const bool is_new_day = c->mailbox_slot.target && c->mailbox_slot.day != c->env->wall / GN_MEETING_DAY_S;

    charge_call(c);
    follow_demand(c);
    const bool may_send = is_wanted(c) && is_within_budget(c);

    if (c->state == PAUSED && may_send && (c->env->now >= c->next_at || is_new_day) && !must_wait)
        start_round(c);
    if (is_wanted(c) && !c->is_reported && c->search != 0 && (c->state != READING || c->is_current))
        report_to_search(c);
    if (c->state == READING)
        tick_reading(c);
    const gn_time_us next = gn_punch_attempt_tick(&c->attempt.schedule, c->env->now);

    if (c->state == WAITING)
        tick_waiting(c);
    if (may_send)
        poll_record(c);
    return next;
}

bool gn_meeting_call_receive(struct gn_meeting_call *c, const uint8_t probe[GN_PUNCH_BYTES], const struct gn_addr *from)
{
    if (!gn_punch_attempt_receive(&c->attempt.schedule, probe, from, c->env->now))
        return false;
    if (c->attempt.is_open && c->state != PAUSED) {
        c->failures = c->tries = 0;
        set_failure(c, NULL, false);
        pause_call(c, PAUSE_AFTER_OPEN);
    }
    return true;
}

void gn_meeting_call_want(struct gn_meeting_call *c, gn_time_us search)
{
    const gn_time_us idle = gn_time_sub(c->env->now, c->status.wanted_at);
    const bool has_long_pause =
        c->state == PAUSED && gn_time_sub(c->next_at, c->env->now) > round_pauses[GN_ARRAY_LEN(round_pauses) - 1U];

    follow_demand(c);
    if ((idle >= FORGET_FAILURES || has_long_pause) && !is_exhausted(c)) {
        c->status.failure = NULL;
        c->status.is_blocked = false;
        restart_rounds(c);
    }
    c->is_reported = c->is_reported && search == c->search;
    c->search = search;
    c->status.wanted_at = c->env->now;
}

struct gn_meeting_call_status gn_meeting_call_status(const struct gn_meeting_call *c)
{
    struct gn_meeting_call_status status = c->status;
    const bool is_running =
        c->state != PAUSED || (is_within_budget(c) && (c->env->now >= c->next_at || !status.failure));

    status.is_searching = c->attempt.schedule.is_searching;
    status.needs_probes = c->is_free || (c->state == WAITING && c->record.poll_s == 0 && c->env->now < c->next_at);
    status.state = is_running && !status.is_blocked ? GN_TRAVERSAL_MEETING_RUNNING
                   : c->has_record                  ? GN_TRAVERSAL_MEETING_PAUSED
                                                    : GN_TRAVERSAL_MEETING_NONE;
    return status;
}

struct gn_meeting_call *gn_meeting_call_new(struct gn_meeting_env *env, const struct gn_id *topic, bool is_code)
{
    struct gn_meeting_call *c = gn_alloc_zeroed(env->alloc, 1, sizeof *c);

    if (!c)
        return NULL;
    c->env = c->attempt.env = env;
    c->topic = *topic;
    c->status.is_code = is_code;
    c->status.wanted_at = c->wanted_since = env->now;
    if (!is_code)
        c->status.peer = *topic;
    c->record_slot = (struct gn_meeting_slot){.on_event = on_peer_record, .owner = c};
    c->mailbox_slot = (struct gn_meeting_slot){.on_event = on_peer_mailbox, .owner = c};
    return c;
}

void gn_meeting_call_free(struct gn_meeting_call *c)
{
    if (!c)
        return;
    gn_punch_attempt_end(&c->attempt.schedule);
    gn_meeting_slot_close(&c->record_slot, c->env);
    gn_meeting_slot_close(&c->mailbox_slot, c->env);
    gn_alloc_free(c->env->alloc, c);
}
