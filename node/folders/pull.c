/* node/folders/pull.c - chooses a member for each request, and feeds the streams to the members.
 *
 * Each member has one lane with its own stream for each class of files, so that a small file never waits behind a large
 * one. A request first waits in its author's backlog, and is then assigned to one member after another.
 *
 * Callbacks from streams and jobs only mark a request as touched. All decisions are made in on_wake.
 */
#include "node/folders/pull.h"

#include "base/map.h"
#include "base/os_clock.h"
#include "node/folders/backlog.h"
#include "node/folders/channel.h"
#include "node/folders/os_content.h"
#include "storage/blob/os_sha256.h"
#include "transport/link/link_info.h"

#define TICK GN_MS(100)
#define LARGE_ACTIVE_MAX 8U /* Maximum number of large files that share a lane's stream. */
/* A member that was unreachable or sent MISMATCHES_MAX wrong contents in a row is asked last for this long. */
#define AVOID_FOR GN_SECONDS(30)
#define MISMATCHES_MAX 16U
#define EXPRESS_BYTES_MAX (UINT64_C(256) * 1024U) /* Maximum total size of a folder's unfinished express requests. */
#define LARGE_BYTES_MAX (UINT64_C(64) << 20U)
#define AUTHOR_PENALTY 4U /* The author counts as this many times slower, because all members need its uplink. */
#define MISSES_MAX 3U     /* The author is asked after this many other members. */
#define RELIEF_TIMEOUT GN_SECONDS(2) /* A member that only relieves the author may send no packet for this long. */
#define UNKNOWN_RTT GN_MS(100)
#define SPEED_PERIOD GN_SECONDS(4)                  /* A speed is the average of about this much time of transfer. */
#define FAST_BYTES_PER_SECOND (UINT64_C(20) << 20U) /* Above this speed, fruitless searches delay a download. */
#define SPEED_LASTS GN_MINUTES(1)
/* A large file requests data for about this time, and then checks whether another member is twice as fast. */
#define COMMIT_FOR GN_SECONDS(2)

/* An express request skips the backlog, and asks the author first. Small files have at most one group. */
enum file_class { CLASS_EXPRESS, CLASS_SMALL, CLASS_LARGE, CLASS_HUGE, CLASSES };

static_assert(GN_FOLDER_PULL_MEMBERS_MAX <= 64U, "a request has one bit for each member");

struct lane {
    struct member *member;
    struct gn_folder_channel *channel; /* NULL until a request must be sent. */
    struct gn_list ready;              /* The active files that may have a request to send. */
    struct gn_list waiting;            /* The large files that are not active yet. */
    unsigned active;
    gn_time_us compared_at;           /* When the lane was last idle, or was compared with the other members. */
    bool relieves;                    /* The latest request could also have been sent to its author. */
    struct gn_folder_backlog backlog; /* The files of this class that the member has published. */
};

struct member {
    struct gn_folder_pull *pull;
    struct gn_contact contact;
    uint64_t bit; /* The member's bit in the `asked` of a request. */
    gn_time_us avoid_until;
    unsigned mismatches;
    gn_time_us rtt;
    uint64_t assigned;       /* Total size of the requests in the lanes. */
    unsigned replies;        /* Number of outstanding replies. */
    gn_time_us awaited_from; /* Time since which the next reply has been awaited. */
    uint64_t recent_bytes;   /* The member has recently sent this much data within `recent_time`. */
    gn_time_us recent_time;
    struct lane lanes[CLASSES];
};

struct want {
    struct gn_list_node touched; /* The node in puller->touched or puller->deferred. */
    struct gn_list_node queued;  /* The node in lane->ready or lane->waiting. */
    struct gn_folder_puller *puller;
    struct gn_folder_pull *pull; /* NULL after the request was cancelled. */
    struct gn_folder_staging *staging;
    uint64_t tag;
    struct gn_merkle_hash root;
    uint64_t length;
    uint64_t bytes; /* The expected size of the replies. */
    enum file_class file_class;
    struct gn_folder_backlog_entry entry;
    struct gn_id author;
    unsigned attempts;
    gn_time_us chosen_at;
    bool is_switching; /* The attempt sends no more requests, because a faster member will continue. */
    uint64_t asked;    /* Bit i is set if pull->members[i] was asked. */
    enum gn_err why;   /* The most informative reason for which members have not delivered. */
    struct lane *lane; /* The lane of the current attempt, or NULL. */
    bool active;       /* True if the request counts in lane->active. */
    bool draining;     /* True if the request was cancelled and counts in puller->draining. */
    unsigned replies;  /* Number of outstanding replies. */
};

struct gn_folder_pull {
    struct gn_list_node node;
    struct gn_folder_puller *puller;
    struct gn_folder_copies copies;
    struct gn_folder_pull_owner owner;
    struct gn_map wants; /* Maps the tag of each unfinished request to its struct want pointer. */
    struct member *members[GN_FOLDER_PULL_MEMBERS_MAX];
    size_t members_len;
    uint64_t bytes, express_bytes;
    char path[];
};

struct gn_folder_puller {
    struct gn_folder_shared shared;
    struct gn_alarm wake;
    struct gn_list pulls;
    struct gn_list touched;
    /* Number of cancelled requests whose jobs may still write. New requests wait in `deferred` meanwhile, because
     * they may use the same staging files. */
    unsigned draining;
    struct gn_list deferred;
};

/* Makes the event loop call on_wake soon. */
static void wake(void *data)
{
    struct gn_folder_puller *puller = data;
    gn_alarm_soon(&puller->wake);
}

static void touch(void *data)
{
    struct want *w = data;
    if (gn_list_is_linked(&w->touched))
        return;
    gn_list_push_back(&w->puller->touched, &w->touched);
    wake(w->puller);
}

/* ---- speeds ---- */

/* Returns the time that the member needs to send `bytes`. A member without measurements is assumed to send one full
 * reply in each round trip, so a member in the LAN is tried first. */
static gn_time_us time_to_send(const struct member *m, uint64_t bytes)
{
    const uint64_t per_ms = (m->recent_bytes + GN_FOLDER_WIRE_BODY_MAX) / ((m->recent_time + m->rtt) / GN_MS(1) + 1U);
    return bytes / (per_ms + 1U) * GN_MS(1) + bytes % (per_ms + 1U) * GN_MS(1) / (per_ms + 1U);
}

static void measure_reply(struct member *m, const struct gn_folder_reply *reply, gn_time_us now)
{
    if (reply && reply->request.op == GN_FOLDER_WIRE_DATA) {
        m->recent_bytes += reply->len;
        m->recent_time += gn_time_sub(now, m->awaited_from);
    }
    if (m->recent_time > SPEED_PERIOD) {
        m->recent_bytes /= 2U;
        m->recent_time /= 2U;
    }
    m->awaited_from = now;
}

static void refresh_speed(struct member *m, gn_time_us now)
{
    const struct gn_links *links = m->pull->puller->shared.env.links;
    struct gn_link_info link;
    m->rtt = links && gn_link_info_find(links, &link, &m->contact.id) && link.rtt > 0 ? link.rtt : UNKNOWN_RTT;
    if (gn_time_sub(now, m->awaited_from) > SPEED_LASTS)
        m->recent_bytes = m->recent_time = 0;
}

static bool is_author(const struct want *w, const struct member *m)
{
    return gn_id_eq(&m->contact.id, &w->author);
}

/* Returns the time in which the member would deliver the request after `queued` other bytes. */
static gn_time_us cost_of(const struct want *w, const struct member *m, uint64_t queued)
{
    return (m->rtt + time_to_send(m, queued + w->bytes)) * (is_author(w, m) ? AUTHOR_PENALTY : 1U);
}

/* ---- lanes ---- */

/* The class decides, because a query about a large file can share the express lane with any number of small files. */
static bool is_large(const struct want *w)
{
    return w->file_class >= CLASS_LARGE;
}

static void activate(struct want *w)
{
    GN_CHECK(!w->active && (!is_large(w) || w->lane->active < LARGE_ACTIVE_MAX));
    w->active = true;
    w->lane->active++;
    gn_list_push_back(&w->lane->ready, &w->queued);
}

static void leave_lane(struct want *w)
{
    struct lane *lane = w->lane;
    gn_list_remove(&w->queued);
    w->lane = NULL;
    if (lane) {
        lane->member->assigned -= w->bytes;
        lane->member->replies -= w->replies;
    }
    if (!lane || !w->active)
        return;
    w->active = false;
    GN_CHECK(lane->active > 0);
    lane->active--;
    struct gn_list_node *next = gn_list_pop_front(&lane->waiting);
    if (next)
        activate(GN_CONTAINER_OF(next, struct want, queued));
}

/* Ends the request's attempt because its member did not deliver. */
static void fail_attempt(struct want *w, enum gn_err why)
{
    gn_folder_staging_stop(w->staging);
    const bool by_author = w->lane && is_author(w, w->lane->member);
    if (why != GN_E_UNREACHABLE && (why != GN_E_NOT_FOUND || (by_author && w->why == GN_E_UNREACHABLE)))
        w->why = why;
    touch(w);
}

static void on_replied(void *token, struct gn_folder_reply *reply, enum gn_err err)
{
    struct want *w = token;
    GN_CHECK(w->replies > 0);
    w->replies--;
    if (w->lane) {
        struct member *m = w->lane->member;
        m->replies--;
        measure_reply(m, reply, gn_os_clock_now());
        if (reply && !is_author(w, m)) /* This download no longer needs a part of the author's uplink. */
            gn_folder_backlog_finish(&w->entry, false, m->rtt, m->awaited_from);
    }
    if (err) {
        fail_attempt(w, err);
        return;
    }
    if (w->pull)
        w->pull->bytes += reply->len;
    gn_folder_staging_receive(w->staging, reply);
    touch(w);
}

static void close_channel(struct lane *lane)
{
    gn_folder_channel_close(lane->channel);
    lane->channel = NULL;
}

/* Moves all requests of a lane on to their next member. A member that has only relieved the author is asked again last.
 */
static void fail_lane(struct lane *lane, gn_time_us now)
{
    void *value;
    close_channel(lane);
    lane->member->avoid_until = gn_time_add(now, AVOID_FOR);
    for (uint32_t cursor = 0; gn_map_next(&lane->member->pull->wants, &cursor, NULL, &value);) {
        struct want *w = *(struct want **)value;
        if (w->lane != lane)
            continue;
        w->asked &= lane->relieves ? ~lane->member->bit : UINT64_MAX;
        fail_attempt(w, GN_E_UNREACHABLE);
    }
    lane->relieves = false;
}

static bool open_channel(struct lane *lane)
{
    struct gn_folder_pull *pull = lane->member->pull;
    const struct gn_folder_channel_owner owner = {.data = pull->puller, .replied = on_replied, .changed = wake};
    pull->puller->shared.backoff = (struct gn_delta_backoff){0}; /* Earlier changes do not predict the new ones. */
    return gn_folder_channel_new(&lane->channel, &pull->puller->shared, &lane->member->contact, pull->copies.seal_key,
                                 &owner) == GN_OK;
}

static bool may_request(const struct want *w)
{
    const struct member *m = w->lane->member;
    const uint64_t outstanding = (uint64_t)w->replies * GN_FOLDER_WIRE_BODY_MAX;
    return !w->is_switching &&
           (!is_large(w) || w->replies < 2U || time_to_send(m, outstanding) < COMMIT_FOR + 8U * m->rtt);
}

/* Sends requests until the lane's window is full. Large files take turns, and small files finish in order. */
static void feed_lane(struct lane *lane, gn_time_us now)
{
    struct gn_list_node *n;
    while ((n = gn_list_first(&lane->ready)) && (!lane->channel || gn_folder_channel_has_room(lane->channel))) {
        struct want *w = GN_CONTAINER_OF(n, struct want, queued);
        struct gn_folder_wire_request r;
        enum gn_err err;
        const struct gn_folder_staging_source source = {
            .has_sums = lane->channel && gn_folder_channel_is_extended(lane->channel),
            .rtt = lane->channel ? gn_folder_channel_min_rtt(lane->channel) : 0,
            .is_fast = time_to_send(lane->member, FAST_BYTES_PER_SECOND) < GN_SECONDS(1)};
        if (!may_request(w) || !gn_folder_staging_next(w->staging, &r, source)) {
            gn_list_remove(&w->queued);
            if (gn_folder_staging_state(w->staging, &err) != GN_FOLDER_STAGING_RUNNING)
                touch(w);
            continue;
        }
        if (!lane->channel && !open_channel(lane)) {
            fail_lane(lane, now);
            return;
        }
        if (!gn_folder_channel_oldest(lane->channel))
            lane->compared_at = now;
        gn_folder_channel_send(lane->channel, &r, w);
        w->replies++;
        if (lane->member->replies++ == 0)
            lane->member->awaited_from = now;
        if (is_large(w))
            gn_list_move_back(&lane->ready, &w->queued);
    }
}

/* A member that was switched off must not hold up the backlog until its connection times out. */
static bool is_relief_overdue(const struct lane *lane, gn_time_us now)
{
    const struct member *m = lane->member;
    const struct gn_folder_shared *shared = &m->pull->puller->shared;
    const gn_time_us timeout = RELIEF_TIMEOUT + 4U * m->rtt;
    struct gn_link_info link;
    if (!lane->relieves || !lane->channel || m->replies == 0 || shared->backlog > 0 ||
        gn_time_sub(now, m->awaited_from) < timeout)
        return false;
    return !gn_link_info_find(shared->env.links, &link, &m->contact.id) ||
           gn_time_sub(gn_links_now(shared->env.links), link.heard_at) >= timeout;
}

/* Checks the lane's stream, starts downloads and sends requests. Returns true if the lane has a stream. */
static bool run_lane(struct lane *lane, gn_time_us now)
{
    const enum gn_folder_channel_state state =
        lane->channel ? gn_folder_channel_check(lane->channel, now) : GN_FOLDER_CHANNEL_UNUSED;
    if (state == GN_FOLDER_CHANNEL_FAILED || is_relief_overdue(lane, now))
        fail_lane(lane, now);
    else if (state == GN_FOLDER_CHANNEL_UNUSED)
        close_channel(lane);
    else
        gn_folder_channel_resume(lane->channel);
    for (struct gn_folder_backlog_entry *e; (e = gn_folder_backlog_start(&lane->backlog, now));)
        touch(GN_CONTAINER_OF(e, struct want, entry));
    feed_lane(lane, now);
    return lane->channel != NULL;
}

/* ---- members ---- */

static void free_members(struct gn_folder_pull *pull)
{
    while (pull->members_len > 0) {
        struct member *m = pull->members[--pull->members_len];
        for (size_t i = 0; i < CLASSES; i++)
            close_channel(&m->lanes[i]);
        gn_alloc_free(pull->puller->shared.env.alloc, m);
    }
}

/* Returns the member's index, and adds the member if it is new. Returns SIZE_MAX if it cannot be added. */
static size_t find_member(struct gn_folder_pull *pull, const struct gn_contact *contact)
{
    for (size_t i = 0; i < pull->members_len; i++) {
        if (!gn_id_eq(&pull->members[i]->contact.id, &contact->id))
            continue;
        if (contact->addr.family != GN_ADDR_NONE)
            pull->members[i]->contact.addr = contact->addr;
        return i;
    }
    struct member *m = pull->members_len < GN_FOLDER_PULL_MEMBERS_MAX
                           ? gn_alloc_zeroed(pull->puller->shared.env.alloc, 1, sizeof *m)
                           : NULL;
    if (!m)
        return SIZE_MAX;
    m->pull = pull;
    m->bit = UINT64_C(1) << pull->members_len;
    m->contact = *contact;
    for (size_t i = 0; i < CLASSES; i++) {
        gn_folder_backlog_init(&m->lanes[i].backlog, gn_load_u64(pull->puller->shared.env.self.b));
        m->lanes[i].member = m;
        gn_list_init(&m->lanes[i].ready);
        gn_list_init(&m->lanes[i].waiting);
    }
    pull->members[pull->members_len] = m;
    return pull->members_len++;
}

/* A choice among the members. The lowest rank wins, and then the lowest cost. */
struct choice {
    size_t index; /* SIZE_MAX if all members were asked. */
    enum { RANK_FIRST, RANK_NORMAL, RANK_AVOIDED, RANK_UNLISTED, RANK_NONE } rank;
    gn_time_us cost;
    bool skips_author; /* The author could have been chosen too. */
};

static struct choice choose_member(const struct want *w, gn_time_us now)
{
    struct gn_folder_pull *pull = w->pull;
    struct gn_contact contacts[GN_FOLDER_PULL_MEMBERS_MAX + 1U];
    const size_t listed = pull->owner.members(pull->copies.data, contacts, GN_FOLDER_PULL_MEMBERS_MAX);
    const bool prefers_author = w->file_class == CLASS_EXPRESS || w->attempts >= MISSES_MAX;
    struct choice best = {.index = SIZE_MAX, .rank = RANK_NONE};
    size_t author = SIZE_MAX;
    contacts[listed] = (struct gn_contact){.id = w->author};
    for (size_t i = 0; i < listed + !gn_id_is_zero(&w->author); i++) {
        const bool is_self = gn_id_eq(&contacts[i].id, &pull->puller->shared.env.self);
        const size_t index = is_self ? SIZE_MAX : find_member(pull, &contacts[i]);
        if (index == SIZE_MAX || (w->asked >> index & 1U))
            continue;
        struct member *m = pull->members[index];
        refresh_speed(m, now);
        const struct choice c = {.index = index,
                                 .rank = i == listed                         ? RANK_UNLISTED
                                         : now < m->avoid_until              ? RANK_AVOIDED
                                         : prefers_author && is_author(w, m) ? RANK_FIRST
                                                                             : RANK_NORMAL,
                                 .cost = cost_of(w, m, m->assigned)};
        author = c.rank <= RANK_NORMAL && is_author(w, m) ? index : author;
        if (c.rank < best.rank || (c.rank == best.rank && c.cost < best.cost))
            best = c;
    }
    best.skips_author = author != SIZE_MAX && author != best.index;
    return best;
}

/* ---- requests ---- */

static void free_want(struct want *w)
{
    const struct gn_alloc *alloc = w->puller->shared.env.alloc;
    GN_CHECK(w->replies == 0 && !w->active && !w->draining && !gn_list_is_linked(&w->queued));
    gn_list_remove(&w->touched);
    gn_folder_staging_free(w->staging);
    gn_alloc_free(alloc, w);
}

static void remove_want(struct want *w)
{
    leave_lane(w);
    gn_folder_backlog_remove(&w->entry);
    w->pull->express_bytes -= w->file_class == CLASS_EXPRESS ? w->bytes : 0U;
    (void)gn_map_remove(&w->pull->wants, &w->tag);
}

static void finish(struct want *w, enum gn_folder_pull_outcome outcome, enum gn_err err)
{
    struct gn_folder_pull *pull = w->pull;
    const uint64_t tag = w->tag;
    gn_folder_backlog_finish(&w->entry, true, w->lane ? w->lane->member->rtt : 0, gn_os_clock_now());
    remove_want(w);
    free_want(w);
    pull->owner.done(pull->copies.data, tag, outcome, err);
}

/* Notifies the member of the last attempt that its file has other content. */
static void report_mismatch(struct want *w)
{
    struct member *m = w->lane->member;
    struct gn_folder_wire_request r = {.op = GN_FOLDER_WIRE_MISMATCH, .length = w->length};
    memcpy(r.root, w->root.b, sizeof r.root);
    if (w->lane->channel)
        gn_folder_channel_send(w->lane->channel, &r, NULL);
    if (++m->mismatches >= MISMATCHES_MAX)
        m->avoid_until = gn_time_add(gn_os_clock_now(), AVOID_FOR);
    w->why = GN_E_CHANGED;
}

static void try_next_member(struct want *w)
{
    w->chosen_at = gn_os_clock_now();
    const struct choice choice = choose_member(w, w->chosen_at);
    if (choice.index == SIZE_MAX) {
        finish(w, GN_FOLDER_PULL_UNAVAILABLE, w->why);
        return;
    }
    leave_lane(w);
    w->asked |= UINT64_C(1) << choice.index;
    w->attempts++;
    w->is_switching = false;
    w->lane = &w->pull->members[choice.index]->lanes[w->file_class];
    w->lane->relieves = choice.skips_author;
    w->lane->member->assigned += w->bytes;
    if (choice.rank >= RANK_AVOIDED) /* The attempt will probably time out, and the backlog must not wait for that. */
        gn_folder_backlog_finish(&w->entry, false, w->lane->member->rtt, w->chosen_at);
    else if (is_author(w, w->lane->member))
        gn_folder_backlog_use_author(&w->entry);
    gn_folder_staging_start(w->staging);
    if (is_large(w) && w->lane->active >= LARGE_ACTIVE_MAX)
        gn_list_push_back(&w->lane->waiting, &w->queued);
    else
        activate(w);
}

/* Lets a running attempt send more requests, or moves a large file to a much faster member. */
static void continue_attempt(struct want *w)
{
    const gn_time_us now = gn_os_clock_now();
    struct member *m = w->lane->member;
    if (is_large(w) && gn_time_sub(now, w->chosen_at) > COMMIT_FOR) {
        const struct choice other = choose_member(w, now);
        w->is_switching = other.rank <= RANK_NORMAL && other.cost < cost_of(w, m, 0) / 2U;
        w->chosen_at = now;
    }
    if (w->is_switching && w->replies == 0 && !gn_folder_staging_is_busy(w->staging)) {
        w->asked &= ~m->bit;
        w->attempts = 0;
        gn_folder_staging_stop(w->staging);
        try_next_member(w);
    } else if (w->active && !gn_list_is_linked(&w->queued)) {
        gn_list_push_front(&w->lane->ready, &w->queued);
    }
}

/* Takes the files from an overdue lane if an idle member is much faster. Only the end of the stream withdraws requests,
 * so an author keeps its lane, because no other member may have the files. */
static void leave_slow_lane(struct lane *lane, gn_time_us now)
{
    struct member *m = lane->member;
    const struct want *w = lane->channel ? gn_folder_channel_oldest(lane->channel) : NULL;
    if (!w || !w->pull || is_author(w, m) || gn_time_sub(now, lane->compared_at) < COMMIT_FOR + 8U * m->rtt)
        return;
    lane->compared_at = now;
    const struct choice other = choose_member(w, now);
    const gn_time_us waited = gn_time_sub(now, m->awaited_from), avoid_until = m->avoid_until;
    const struct member *next = other.rank <= RANK_NORMAL ? m->pull->members[other.index] : NULL;
    /* A member that was left before its first reply only seems to be fast, and each switch discards a partial reply. */
    if (!next || next->assigned > 0 || (next->recent_bytes == 0 && next->recent_time > 0) ||
        other.cost >= gn_time_max(cost_of(w, m, 0), waited) / 2U)
        return;
    lane->relieves = true;
    fail_lane(lane, now);
    m->avoid_until = avoid_until; /* The member still gets as many files as its speed allows. */
    m->recent_time += waited;
}

static void reap_cancelled(struct want *w)
{
    struct gn_folder_puller *puller = w->puller;
    if (gn_folder_staging_is_busy(w->staging))
        return;
    GN_CHECK(!w->draining || puller->draining > 0);
    if (w->draining && --puller->draining == 0)
        for (struct gn_list_node *n; (n = gn_list_pop_front(&puller->deferred));)
            gn_list_push_back(&puller->touched, n);
    w->draining = false;
    if (w->replies == 0)
        free_want(w);
}

static void advance(struct want *w)
{
    enum gn_err err;
    const enum gn_folder_staging_state state = gn_folder_staging_state(w->staging, &err);
    GN_CHECK(w->lane || !w->pull || state == GN_FOLDER_STAGING_STOPPED);
    if (!w->pull) {
        reap_cancelled(w);
    } else if (!w->lane && w->puller->draining > 0) {
        gn_list_push_back(&w->puller->deferred, &w->touched);
    } else if (state == GN_FOLDER_STAGING_RUNNING) {
        continue_attempt(w);
    } else if (gn_folder_staging_is_busy(w->staging) || w->replies > 0) {
        return; /* The attempt has ended, and its last job or reply will touch the request again. */
    } else if (state == GN_FOLDER_STAGING_DONE) {
        w->lane->member->mismatches = 0;
        finish(w, GN_FOLDER_PULL_STAGED, GN_OK);
    } else if (state == GN_FOLDER_STAGING_FAILED) {
        finish(w, GN_FOLDER_PULL_FAILED, err);
    } else {
        if (state == GN_FOLDER_STAGING_MISMATCH)
            report_mismatch(w);
        try_next_member(w);
    }
}

static void enqueue_want(struct want *w, bool is_edit)
{
    struct gn_folder_pull *pull = w->pull;
    w->file_class = pull->express_bytes + w->bytes <= EXPRESS_BYTES_MAX ? CLASS_EXPRESS
                    : w->length <= GN_FOLDER_CONTENT_GROUP              ? CLASS_SMALL
                    : w->length <= LARGE_BYTES_MAX                      ? CLASS_LARGE
                                                                        : CLASS_HUGE;
    pull->express_bytes += w->file_class == CLASS_EXPRESS ? w->bytes : 0U;
    const size_t author =
        w->file_class == CLASS_EXPRESS ? SIZE_MAX : find_member(pull, &(struct gn_contact){.id = w->author});
    if (author == SIZE_MAX)
        touch(w);
    else
        gn_folder_backlog_add(&pull->members[author]->lanes[w->file_class].backlog, &w->entry, w->bytes, is_edit);
    wake(pull->puller);
}

enum gn_err gn_folder_pull_add(struct gn_folder_pull *pull, const struct gn_folder_pull_want *want)
{
    struct gn_folder_puller *puller = pull->puller;
    void *slot;
    if (want->length == 0)
        return GN_E_INVALID;
    if (want->length > GN_MERKLE_LENGTH_MAX || strlen(want->staging) > GN_FOLDER_COPY_PATH_MAX ||
        (want->old && strlen(want->old) > GN_FOLDER_COPY_PATH_MAX))
        return GN_E_LIMIT;
    /* Requests refer to members by index, so a full table can be emptied only while there is no request. */
    if (pull->members_len == GN_FOLDER_PULL_MEMBERS_MAX && gn_map_len(&pull->wants) == 0)
        free_members(pull);
    const enum gn_err err = gn_map_add(&pull->wants, &slot, &want->tag);
    if (err)
        return err;
    struct want *w = gn_alloc_zeroed(puller->shared.env.alloc, 1, sizeof *w);
    const struct gn_folder_staging_config config = {.root = want->root,
                                                    .length = want->length,
                                                    .folder = pull->path,
                                                    .path = want->staging,
                                                    .old = want->old,
                                                    .data = w,
                                                    .changed = touch};
    struct gn_folder_staging *staging = w ? gn_folder_staging_new(&puller->shared, &config) : NULL;
    if (!staging) {
        gn_alloc_free(puller->shared.env.alloc, w);
        (void)gn_map_remove(&pull->wants, &want->tag);
        return GN_E_NO_MEMORY;
    }
    *w = (struct want){.puller = puller,
                       .pull = pull,
                       .staging = staging,
                       .tag = want->tag,
                       .root = want->root,
                       .length = want->length,
                       .bytes = *want->staging ? want->length : sizeof want->root,
                       .author = want->author,
                       .why = GN_E_UNREACHABLE};
    *(struct want **)slot = w;
    enqueue_want(w, want->old != NULL);
    return GN_OK;
}

void gn_folder_pull_cancel(struct gn_folder_pull *pull, uint64_t tag)
{
    struct want **slot = gn_map_get(&pull->wants, &tag);
    if (!slot)
        return;
    struct want *w = *slot;
    remove_want(w);
    gn_folder_staging_stop(w->staging);
    w->pull = NULL;
    w->draining = gn_folder_staging_is_busy(w->staging);
    pull->puller->draining += w->draining;
    gn_list_remove(&w->touched);
    touch(w);
}

/* ---- the event loop ---- */

/* Advances the touched requests, and then feeds all lanes. Runs every TICK while any lane has a stream. */
static void on_wake(void *data)
{
    struct gn_folder_puller *puller = data;
    for (struct gn_list_node *n; (n = gn_list_pop_front(&puller->touched));)
        advance(GN_CONTAINER_OF(n, struct want, touched));
    const gn_time_us now = gn_os_clock_now();
    bool has_streams = false;
    GN_LIST_FOR (n, &puller->pulls) {
        const struct gn_folder_pull *pull = GN_CONTAINER_OF(n, struct gn_folder_pull, node);
        for (size_t i = 0; i < CLASSES * pull->members_len; i++) {
            struct lane *lane = &pull->members[i / CLASSES]->lanes[i % CLASSES];
            leave_slow_lane(lane, now);
            has_streams |= run_lane(lane, now);
        }
    }
    gn_folder_staging_flush(&puller->shared);
    if (has_streams)
        gn_alarm_within(&puller->wake, TICK);
}

/* ---- life cycle ---- */

static void destroy_puller(void *data)
{
    struct gn_folder_puller *puller = data;
    on_wake(puller); /* This frees the cancelled requests. */
    GN_CHECK(puller->draining == 0 && puller->shared.backlog == 0 && gn_list_is_empty(&puller->deferred));
    gn_transfer_buffers_fini(&puller->shared.buffers);
    gn_alloc_free(puller->shared.env.alloc, puller);
}

enum gn_err gn_folder_puller_new(struct gn_folder_puller **out, const struct gn_folder_transfer_env *env)
{
    struct gn_folder_puller *puller = gn_alloc_zeroed(env->alloc, 1, sizeof *puller);
    *out = NULL;
    if (!puller)
        return GN_E_NO_MEMORY;
    puller->shared = (struct gn_folder_shared){.env = *env, .sha256 = gn_os_sha256_choose()};
    gn_group_init(&puller->shared.group, env->loop, env->workers, destroy_puller, puller);
    puller->shared.group.after_jobs = on_wake;
    gn_alarm_init(&puller->wake, &puller->shared.group, on_wake, puller);
    gn_transfer_buffers_init(&puller->shared.buffers, &puller->shared.group, env->alloc, GN_TRANSFER_BUF);
    gn_list_init(&puller->shared.unflushed);
    gn_list_init(&puller->pulls);
    gn_list_init(&puller->touched);
    gn_list_init(&puller->deferred);
    *out = puller;
    return GN_OK;
}

void gn_folder_puller_close(struct gn_folder_puller *puller, void (*closed)(void *data), void *data)
{
    GN_CHECK(gn_list_is_empty(&puller->pulls));
    gn_folder_staging_flush(&puller->shared);
    gn_group_close(&puller->shared.group, closed, data);
}

enum gn_err gn_folder_pull_attach(struct gn_folder_pull **out, struct gn_folder_puller *puller,
                                  const struct gn_folder_copies *copies, const struct gn_folder_pull_owner *owner)
{
    const size_t path_size = strlen(copies->path) + 1U;
    struct gn_folder_pull *pull = gn_alloc_zeroed(puller->shared.env.alloc, 1, sizeof *pull + path_size);
    *out = pull;
    if (!pull)
        return GN_E_NO_MEMORY;
    pull->puller = puller;
    pull->owner = *owner;
    pull->copies = *copies;
    pull->copies.path = memcpy(pull->path, copies->path, path_size);
    gn_map_init(&pull->wants, puller->shared.env.alloc, sizeof(uint64_t), sizeof(struct want *),
                GN_FOLDER_PULL_WANTS_MAX);
    gn_list_push_back(&puller->pulls, &pull->node);
    return GN_OK;
}

void gn_folder_pull_detach(struct gn_folder_pull *pull)
{
    void *value;
    if (!pull)
        return;
    for (uint32_t cursor = 0; gn_map_next(&pull->wants, &cursor, NULL, &value);)
        gn_folder_pull_cancel(pull, (*(struct want **)value)->tag);
    free_members(pull);
    gn_map_fini(&pull->wants);
    gn_list_remove(&pull->node);
    gn_alloc_free(pull->puller->shared.env.alloc, pull);
}

uint64_t gn_folder_pull_bytes(const struct gn_folder_pull *pull)
{
    return pull->bytes;
}
