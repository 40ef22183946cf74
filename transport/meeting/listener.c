/* transport/meeting/listener.c - keeps the record and the mailbox of each current day. */
#include "transport/meeting/listener.h"

#include <string.h>

#include "base/backoff.h"
#include "transport/meeting/attempt.h"

#define REQUESTS_PER_MINUTE 6U
#define SEEN_MAX 32U
#define SEEN_BYTES 16U /* A request is recognized by the start of its ephemeral key. */
#define POLL_S 5U
#define SLOW_POLL_S 15U /* The interval while the allowance is low. A caller waits for 20 s. */
#define CODE_POLL_S 2U  /* A waiting user's mailbox is polled twice in this time, in case a packet is lost. */
#define PUBLISH_EVERY GN_SECONDS(GN_MEETING_RECORD_RENEWAL_S)
#define VERIFY_EVERY GN_MINUTES(5) /* Interval between checks that a storing node still has the record. */
#define CODE_VERIFY_EVERY GN_SECONDS(20)
/* Under packet loss, a lookup can end far from the nodes that a caller finds. A code expires before the polls would
 * notice. */
#define CODE_REFRESH_EVERY GN_SECONDS(40)
#define PUBLISH_GAP GN_SECONDS(1)
#define RETRY_MIN GN_SECONDS(2)
#define RETRY_FAILED_MAX GN_MINUTES(2) /* The Mainline client limits the traffic of failed puts. */
#define RELAY_AFTER GN_SECONDS(8)      /* Most port searches have succeeded this long after the request was read. */
#define OUTAGE_POLLS 3U                /* This many failed polls in a row count as an outage. */
/* Storing nodes can have different versions of a mailbox. A version that appears this soon after a request, or after a
 * pause of the polls, may be old, and does not show that the caller is still waiting. */
#define CATCH_UP GN_SECONDS(3)
#define PAUSE_MIN GN_SECONDS(10)
/* After a start, older requests are ignored. They were meant for the previous run, and their callers have given up. */
#define FIRST_READ_AGE_S 20U

/* The record and the mailbox of one day. */
struct day {
    struct gn_meeting_listener *listener;
    struct gn_meeting_slot record, mailbox;
    struct gn_meeting_slot wakeup;      /* The mailbox through which a volunteer wakes the host of a code. */
    unsigned wakeup_families;           /* The IP versions for which that mailbox was opened. */
    struct gn_meeting_record published; /* The record of the latest put. */
    bool is_stored, has_looked_up, has_read;
    int64_t newest_seq;    /* The highest version of the mailbox that has been read. */
    gn_time_us publish_at; /* Time of the next put if the record does not change. */
    gn_time_us change_at;  /* Earliest time for the put of a changed record. */
    gn_time_us poll_at, verify_at, lookup_at, wakeup_at;
    bool is_verifying;         /* The running poll of the record asks only one node. */
    gn_wall_s replaced_expiry; /* The expiry of the record before `published`, or 0. */
    struct gn_backoff retry;
};

struct gn_meeting_listener {
    struct gn_meeting_env *env;
    struct gn_id topic;
    bool is_code, has_stored;
    struct day days[2]; /* The even and the odd day. */
    /* The attempts are reused in rotation, each at most once a minute. */
    struct gn_meeting_attempt attempts[REQUESTS_PER_MINUTE];
    gn_time_us reusable_at[REQUESTS_PER_MINUTE];
    uint8_t seen[SEEN_MAX][SEEN_BYTES];
    size_t seen_next;
    const struct gn_meeting_attempt *latest; /* The attempt of the latest request, or NULL. */
    gn_time_us requested_at; /* When that request was read, or when the polls resumed after a later pause. */
    gn_time_us read_at;      /* The time of the latest response about a mailbox. */
    bool may_have_quit;      /* The caller has promised to write again, and has not done so yet. */
    unsigned failed_polls;   /* Number of consecutive polls without a response. */
    gn_wall_s twin_until;    /* The expiry of the record in which status.twin was found. */
    struct gn_meeting_listener_status status;
};

/* ---- Requests ---- */

/* Remembers the request. Returns false if it has been seen before. */
static bool is_new_request(struct gn_meeting_listener *l, const struct gn_meeting_sealed *sealed)
{
    for (size_t i = 0; i < SEEN_MAX; i++)
        if (memcmp(l->seen[i], sealed->bytes, SEEN_BYTES) == 0)
            return false;
    memcpy(l->seen[l->seen_next++ % SEEN_MAX], sealed->bytes, SEEN_BYTES);
    return true;
}

static void answer_request(struct gn_meeting_listener *l, const struct gn_meeting_request *request)
{
    struct gn_meeting_env *env = l->env;
    const size_t at = (size_t)(l->status.requests % REQUESTS_PER_MINUTE);
    struct gn_meeting_attempt *a = &l->attempts[at];
    const bool is_first = !l->latest || !gn_id_eq(&l->latest->peer, &request->caller);

    if (env->now < l->reusable_at[at]) {
        l->status.ignored++;
        return;
    }
    l->status.requests++;
    l->status.obstacle = NULL;
    l->may_have_quit = request->will_repeat && (is_first || l->may_have_quit);
    l->latest = a;
    l->requested_at = env->now;
    l->reusable_at[at] = gn_time_add(env->now, GN_MINUTES(1));
    /* A caller runs one attempt at a time, so its earlier attempt must not keep the port search occupied. */
    for (size_t i = 0; i < REQUESTS_PER_MINUTE; i++)
        if (gn_id_eq(&l->attempts[i].peer, &request->caller))
            gn_punch_attempt_end(&l->attempts[i].schedule);
    a->env = env;
    a->peer = request->caller;
    a->endpoint = request->endpoint;
    a->is_trusted = l->is_code || env->calls->is_named(env->ctx, &request->caller);
    gn_meeting_attempt_begin(a, request->secret, false);
    gn_meeting_attempt_probe_after(a, 0);
}

/* Every request for a code was written after the code was created, so a new request with a distant time shows that a
 * clock is wrong. */
static void report_wrong_clock(struct gn_meeting_listener *l, const struct gn_meeting_sealed *sealed)
{
    struct gn_meeting_request request;

    if (is_new_request(l, sealed) && gn_meeting_request_open(&request, sealed, &l->env->self) == GN_OK)
        l->status.obstacle = "the clocks of the two machines differ by more than 15 minutes";
}

static bool has_caller(const struct gn_meeting_request *requests, size_t len, const struct gn_id *caller)
{
    for (size_t i = 0; i < len; i++)
        if (gn_id_eq(&requests[i].caller, caller))
            return true;
    return false;
}

/* A caller waits only for its newest request, so its older requests must not count towards the limit. */
static void read_requests(struct day *d, const struct gn_mainline_item *item)
{
    struct gn_meeting_listener *l = d->listener;
    struct gn_meeting_mailbox box;
    struct gn_meeting_request requests[GN_MEETING_MAILBOX_REQUESTS]; /* Newest first. */
    size_t len = 0;

    if (gn_meeting_mailbox_decode(&box, item->value, &d->mailbox.keys))
        return;
    if (item->seq > d->newest_seq) {
        d->newest_seq = item->seq;
        l->may_have_quit &= gn_time_sub(l->env->now, l->requested_at) < CATCH_UP;
    }
    for (size_t i = 0; i < box.len; i++) {
        const struct gn_meeting_sealed *sealed = &box.requests[i];
        const bool is_recent = gn_meeting_is_recent(sealed->time, l->env->wall);
        if (!is_recent && l->is_code)
            report_wrong_clock(l, sealed);
        if (!is_recent || !is_new_request(l, sealed))
            continue;
        const bool is_stale = !d->has_read && !l->is_code && sealed->time + FIRST_READ_AGE_S < l->env->wall;
        if (!is_stale && gn_meeting_request_open(&requests[len], sealed, &l->env->self) == GN_OK &&
            !has_caller(requests, len, &requests[len].caller))
            len++;
    }
    while (len-- > 0)
        answer_request(l, &requests[len]);
}

static void on_own_mailbox(void *owner, const struct gn_mainline_event *ev)
{
    struct day *d = owner;
    struct gn_meeting_listener *l = d->listener;

    if (ev->type == GN_MAINLINE_ITEM || !ev->err) {
        if (gn_time_sub(l->env->now, l->read_at) > PAUSE_MIN)
            l->requested_at = l->env->now;
        l->read_at = l->env->now;
    }
    if (ev->type == GN_MAINLINE_ITEM) {
        read_requests(d, &ev->item);
        return;
    }
    if (ev->op != GN_MAINLINE_POLL)
        return;
    if (!ev->err && l->failed_polls >= OUTAGE_POLLS) {
        l->status.outages++;
        gn_meeting_listener_republish(l);
    }
    l->failed_polls = ev->err ? l->failed_polls + 1U : 0U;
    d->has_read = d->has_read || !ev->err;
}

static void on_wakeup_mailbox(void *owner, const struct gn_mainline_event *ev)
{
    const struct day *d = owner;

    d->listener->status.is_woken |= ev->type == GN_MAINLINE_ITEM;
}

static void poll_wakeup(struct day *d)
{
    const struct gn_meeting_env *env = d->listener->env;
    const unsigned families = gn_meeting_endpoint_families(&env->endpoint);

    if (!d->wakeup.target || d->wakeup_families != families) {
        const struct gn_id topic = gn_meeting_wakeup_topic(&d->listener->topic, families);

        d->wakeup_families = families;
        (void)gn_meeting_slot_open(&d->wakeup, env, GN_MEETING_MAILBOX, &topic, d->record.day);
    }
    if (env->now >= d->wakeup_at && gn_meeting_slot_is_idle(&d->wakeup)) {
        d->wakeup_at = gn_time_add(env->now, GN_SECONDS(CODE_POLL_S));
        gn_mainline_poll(env->mainline, d->wakeup.target, 1, env->now);
    }
}

/* ---- The record ---- */

/* The lookup before a put returns the stored record. If that record is newer than this node's previous one, a copy of
 * this node has signed it. */
static void detect_twin(struct day *d, struct gn_slice item)
{
    struct gn_meeting_listener *l = d->listener;
    struct gn_meeting_record record;

    if (d->replaced_expiry == 0 || gn_meeting_record_decode(&record, item, &d->record.keys) ||
        !gn_id_eq(&record.id, &l->env->self.id) || record.expires <= d->replaced_expiry ||
        gn_meeting_endpoint_eq(&record.endpoint, &d->published.endpoint))
        return;
    l->status.twin = record.endpoint.v4.family != GN_ADDR_NONE ? record.endpoint.v4 : record.endpoint.v6;
    l->twin_until = record.expires;
}

static void on_own_record(void *owner, const struct gn_mainline_event *ev)
{
    struct day *d = owner;
    struct gn_meeting_listener *l = d->listener;

    if (ev->type != GN_MAINLINE_DONE) {
        detect_twin(d, ev->item.value);
        return;
    }
    d->has_looked_up = true;
    if (ev->op == GN_MAINLINE_GET)
        return;
    if (ev->op == GN_MAINLINE_PUT)
        d->change_at = gn_time_add(l->env->now, PUBLISH_GAP);
    d->verify_at = gn_time_add(l->env->now, l->is_code ? CODE_VERIFY_EVERY : VERIFY_EVERY);
    /* Some nodes confirm a put and discard it, and one node without the record does not prove a loss. */
    const bool needs_sample = ev->op == GN_MAINLINE_PUT ? !ev->err : d->is_verifying && ev->copies == 0;

    d->is_verifying = false;
    if (needs_sample) {
        gn_mainline_poll(l->env->mainline, ev->target, 4, l->env->now);
        return;
    }
    d->is_stored = !ev->err && ev->copies > 0;
    l->has_stored |= d->is_stored;
    l->status.cannot_publish = !l->has_stored;
    if (d->is_stored && !gn_mainline_is_scarce(ev->target)) {
        gn_backoff_reset(&d->retry);
        return;
    }
    const gn_time_us pause = gn_backoff_next(&d->retry, l->env->rng);

    d->publish_at =
        gn_time_min(d->publish_at,
                    gn_time_add(l->env->now, ev->op == GN_MAINLINE_PUT ? gn_time_min(pause, RETRY_FAILED_MAX) : pause));
}

static bool is_polling(const struct gn_meeting_listener *l)
{
    return l->is_code || !l->env->node.is_reachable;
}

/* Appends an address to the candidates, unless it is missing or is listed already. */
static void add_candidate_addr(struct gn_nat_candidates *c, const struct gn_addr *addr)
{
    for (size_t i = 0; i < c->addrs_len; i++)
        if (gn_addr_eq(&c->addrs[i], addr))
            return;
    if (addr->family != GN_ADDR_NONE && c->addrs_len < GN_NAT_CANDIDATES_ADDRS_MAX)
        c->addrs[c->addrs_len++] = *addr;
}

static void build_record(struct gn_meeting_record *out, const struct gn_meeting_listener *l)
{
    const struct gn_meeting_env *env = l->env;
    const struct gn_nat_candidates *own = &env->node.candidates;

    *out = (struct gn_meeting_record){.id = env->self.id,
                                      .expires = env->wall + GN_MEETING_RECORD_LASTS_S,
                                      .poll_s = (uint8_t)(l->is_code      ? CODE_POLL_S
                                                          : is_polling(l) ? POLL_S
                                                                          : 0U),
                                      .seeks_relay = env->node.seeks_relay && env->endpoint.ports_vary,
                                      .endpoint = env->endpoint,
                                      .candidates = *own};
    out->candidates.addrs_len = 0;
    if (!env->endpoint.ports_vary)
        add_candidate_addr(&out->candidates, &out->endpoint.v4);
    add_candidate_addr(&out->candidates, &env->endpoint.v6);
    for (size_t i = 0; i < own->addrs_len; i++)
        add_candidate_addr(&out->candidates, &own->addrs[i]);
}

static void publish_if_due(struct day *d)
{
    const struct gn_meeting_env *env = d->listener->env;
    uint8_t item[GN_MEETING_RECORD_BYTES];
    struct gn_meeting_record record;

    if (!d->has_looked_up || !gn_meeting_slot_is_idle(&d->record) || env->now < d->change_at)
        return;
    build_record(&record, d->listener);
    /* The expiry is checked too, because the wall clock may have been set. */
    const bool is_current = gn_meeting_record_eq(&record, &d->published) && d->published.expires <= record.expires &&
                            d->published.expires > env->wall + GN_MEETING_SKEW_S;

    if (is_current && env->now < d->publish_at)
        return;
    d->is_stored = d->is_stored && is_current;
    d->replaced_expiry = d->published.expires;
    d->published = record;
    d->publish_at = gn_time_add(env->now, PUBLISH_EVERY);
    gn_meeting_record_encode(item, &record, &d->record.keys, &env->self, env->rng);
    gn_meeting_slot_put(&d->record, env, gn_slice_of(item, sizeof item), false);
}

/* ---- Days ---- */

static void close_day(struct day *d, const struct gn_meeting_env *env)
{
    gn_meeting_slot_close(&d->record, env);
    gn_meeting_slot_close(&d->mailbox, env);
    gn_meeting_slot_close(&d->wakeup, env);
    d->is_stored = false;
}

static void open_day(struct day *d, struct gn_meeting_listener *l, uint64_t day)
{
    const struct gn_meeting_env *env = l->env;

    close_day(d, env);
    *d = (struct day){.listener = l,
                      .lookup_at = l->is_code ? gn_time_add(env->now, CODE_REFRESH_EVERY) : GN_TIME_NEVER,
                      .record = {.on_event = on_own_record, .owner = d},
                      .mailbox = {.on_event = on_own_mailbox, .owner = d},
                      .wakeup = {.on_event = on_wakeup_mailbox, .owner = d}};
    gn_backoff_init(&d->retry, RETRY_MIN, PUBLISH_EVERY);
    if (gn_meeting_slot_open(&d->record, env, GN_MEETING_RECORD, &l->topic, day) &&
        gn_meeting_slot_open(&d->mailbox, env, GN_MEETING_MAILBOX, &l->topic, day))
        gn_mainline_get(env->mainline, d->record.target, env->now); /* This lookup also finds the public address. */
    else
        close_day(d, env);
}

static gn_time_us poll_interval(const struct gn_meeting_listener *l)
{
    if (l->is_code)
        return GN_SECONDS(CODE_POLL_S) / 2U;
    return GN_SECONDS(gn_meeting_allowance(l->env) == GN_MEETING_AMPLE ? POLL_S : SLOW_POLL_S);
}

static gn_time_us tick_day(struct gn_meeting_listener *l, unsigned parity)
{
    const struct gn_meeting_env *env = l->env;
    struct day *d = &l->days[parity];
    uint64_t day = 0;

    if (!gn_meeting_current_day(&day, env->wall, parity))
        close_day(d, env);
    else if (!d->record.target || d->record.day != day)
        open_day(d, l, day);
    if (!d->record.target)
        return GN_TIME_NEVER;
    if (gn_meeting_allowance(env) != GN_MEETING_SPENT)
        publish_if_due(d);
    if (d->is_stored && env->now >= d->verify_at && gn_meeting_slot_is_idle(&d->record)) {
        d->is_verifying = true;
        gn_mainline_poll(env->mainline, d->record.target, 1, env->now);
    }
    if (l->is_code && l->has_stored && !l->status.is_woken)
        poll_wakeup(d);
    if (!is_polling(l) || !gn_meeting_slot_is_idle(&d->mailbox))
        return GN_TIME_NEVER;
    if (env->now >= d->lookup_at && l->failed_polls == 0 && gn_meeting_slot_is_idle(&d->record)) {
        d->lookup_at = gn_time_add(env->now, CODE_REFRESH_EVERY);
        gn_mainline_get(env->mainline, d->record.target, env->now);
        gn_mainline_get(env->mainline, d->mailbox.target, env->now);
        return GN_TIME_NEVER;
    }
    if (env->now >= d->poll_at) {
        d->poll_at = gn_time_add(env->now, poll_interval(l));
        gn_mainline_poll(env->mainline, d->mailbox.target, 1, env->now);
    }
    return d->poll_at;
}

gn_time_us gn_meeting_listener_tick(struct gn_meeting_listener *l)
{
    gn_time_us next = tick_day(l, 0);

    next = gn_time_min(next, tick_day(l, 1));
    for (size_t i = 0; i < REQUESTS_PER_MINUTE; i++)
        next = gn_time_min(next, gn_punch_attempt_tick(&l->attempts[i].schedule, l->env->now));
    return next;
}

bool gn_meeting_listener_receive(struct gn_meeting_listener *l, const uint8_t probe[GN_PUNCH_BYTES],
                                 const struct gn_addr *from)
{
    for (size_t i = 0; i < REQUESTS_PER_MINUTE; i++)
        if (gn_punch_attempt_receive(&l->attempts[i].schedule, probe, from, l->env->now))
            return true;
    return false;
}

void gn_meeting_listener_republish(struct gn_meeting_listener *l)
{
    l->days[0].publish_at = l->days[1].publish_at = 0;
}

struct gn_meeting_listener_status gn_meeting_listener_status(const struct gn_meeting_listener *l)
{
    struct gn_meeting_listener_status status = l->status;
    const struct day *d = &l->days[l->env->wall / GN_MEETING_DAY_S % 2U];
    const struct gn_meeting_endpoint *own = &l->env->endpoint;

    status.is_published = d->is_stored && d->published.expires > l->env->wall && gn_meeting_endpoint_is_public(own) &&
                          gn_meeting_endpoint_eq(&d->published.endpoint, own) &&
                          (l->failed_polls == 0 || !is_polling(l));
    status.is_polling = is_polling(l);
    if (l->latest && !l->latest->is_open) {
        const char *obstacle = gn_meeting_attempt_obstacle(&l->env->endpoint, &l->latest->endpoint);

        status.needs_relay =
            obstacle || (!l->may_have_quit && gn_time_sub(l->env->now, l->requested_at) >= RELAY_AFTER);
        if (obstacle && l->env->node.candidates.relays_len == 0 && !l->env->node.seeks_relay)
            status.obstacle = obstacle;
    }
    if (l->env->wall >= l->twin_until)
        status.twin.family = GN_ADDR_NONE;
    return status;
}

struct gn_meeting_listener *gn_meeting_listener_new(struct gn_meeting_env *env, const struct gn_id *code)
{
    struct gn_meeting_listener *l = gn_alloc_zeroed(env->alloc, 1, sizeof *l);

    if (!l)
        return NULL;
    l->env = env;
    l->topic = code ? *code : env->self.id;
    l->is_code = code != NULL;
    return l;
}

void gn_meeting_listener_free(struct gn_meeting_listener *l)
{
    if (!l)
        return;
    for (size_t i = 0; i < REQUESTS_PER_MINUTE; i++)
        gn_punch_attempt_end(&l->attempts[i].schedule);
    close_day(&l->days[0], l->env);
    close_day(&l->days[1], l->env);
    gn_alloc_free(l->env->alloc, l);
}
