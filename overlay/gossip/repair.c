/* overlay/gossip/repair.c - queues the ids of IHAVE frames, and sends GRAFT for the overdue ones. */
#include "overlay/gossip/repair.h"

#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/map.h"
#include "overlay/gossip/outbox.h"

/* The delay before an announced frame is requested adapts to the observed lag. Trees are up to 40 hops deep, so a fixed
 * delay would request frames that are still in flight. */
#define GRAFT_DELAY_MIN GN_MS(80)
#define GRAFT_DELAY_MAX GN_MS(400)
#define GRAFT_RETRY_MIN GN_MS(300)
#define GIVE_UP GN_SECONDS(20)      /* A request and its response may each wait in a full stream. */
#define PROMISED_MAX GN_MINUTES(2)  /* A source cannot prolong the wait for a frame beyond this time. */
#define RELINK_WAIT GN_SECONDS(10)  /* The time in which a new neighbour may announce the frames of a lost one. */
#define WINDOW_BYTES (256U * 1024U) /* A window has about this many bytes, and at most WINDOW_MAX frames. */
#define WINDOW_MAX 256U
#define SLIDE_DELAY GN_MS(5)

struct announcement {
    uint64_t id;
    gn_time_us at;
    bool is_old; /* The id was found by comparing windows, so a request does not change the broadcast tree. */
};

struct source {
    const struct gn_gossip_peer *peer; /* NULL if the link has no neighbour. */
    struct gn_buffer queue;            /* An array of struct announcement. */
    size_t window_len;                 /* The announcements at the front that have been added to `missing`. */
    gn_time_us served_at;              /* The time at which a requested frame last arrived. */
    gn_time_us served_request;         /* The time at which that frame was requested. */
    gn_time_us promised_at;            /* The time at which the source last stated that requests are waiting there. */
    bool is_overdue;                   /* Another neighbour had to be asked since then. */
};

/* A frame in the window of at least one source. */
struct missing {
    gn_time_us since; /* The time of the first announcement. */
    gn_time_us first_asked_at, asked_at;
    uint16_t announced, asked; /* Bit masks of links. */
    uint8_t first_asked, last_asked;
};

struct gn_gossip_repair {
    struct gn_gossip_core *core;
    const struct gn_gossip_history *history;
    uint64_t tag;
    struct source sources[GN_GOSSIP_LINKS];
    struct gn_map missing; /* Maps a 64-bit id to struct missing. */
    gn_time_us due, relink_until;
    size_t frame_len;          /* Smoothed length of the frames that arrive. */
    gn_time_us response_us;    /* The recent peak of the time between a request and its frame. */
    gn_time_us parent_srtt_us; /* Round-trip time of the peer that delivered the last new frame. */
    gn_time_us lag_us;         /* Smoothed delay between a frame's IHAVE and its arrival by eager push. */
    gn_time_us lag_dev_us;     /* Mean deviation of `lag_us`. */
};

/* ---- Queues ---- */

static struct announcement *announcements_of(const struct source *s)
{
    return s->queue.data ? (void *)(s->queue.data + s->queue.at) : NULL;
}

static size_t count_announcements(const struct source *s)
{
    return s->queue.len / sizeof(struct announcement);
}

static void drop_announcements(struct gn_gossip_repair *r, struct source *s, size_t count)
{
    r->core->announced_bytes -= count * sizeof(struct announcement);
    gn_buffer_consume(&s->queue, count * sizeof(struct announcement));
    if (s->queue.len == 0)
        gn_buffer_fini(&s->queue, r->core->env->alloc);
}

static void clear_source(struct gn_gossip_repair *r, unsigned link)
{
    const void *key = NULL;
    void *value = NULL;
    drop_announcements(r, &r->sources[link], count_announcements(&r->sources[link]));
    r->sources[link].window_len = 0;
    for (uint32_t cursor = 0; gn_map_next(&r->missing, &cursor, &key, &value);) {
        struct missing *w = value;
        w->announced &= (uint16_t) ~(1U << link);
        w->asked &= w->announced;
        if (w->announced == 0)
            (void)gn_map_remove(&r->missing, key);
    }
}

/* Returns true if the frame has arrived, and then records that the neighbour has the frame too. */
static bool mark_if_seen(const struct gn_gossip_repair *r, unsigned link, uint64_t id)
{
    const struct gn_gossip_seen *seen = gn_gossip_history_find(r->history, id);
    if (seen && seen->kept)
        seen->kept->knows |= (uint16_t)(1U << link);
    return seen != NULL;
}

/* Returns false if the announcement needs no place in the window. */
static bool await_frame(struct gn_gossip_repair *r, unsigned link, const struct announcement *a)
{
    void *value = NULL;
    if (mark_if_seen(r, link, a->id))
        return false;
    const enum gn_err err = gn_map_add(&r->missing, &value, &a->id);
    struct missing *w = value;
    if (!w || (w->announced & (1U << link)))
        return false;
    w->since = err ? gn_time_min(w->since, a->at) : a->at;
    w->announced |= (uint16_t)(1U << link);
    return true;
}

/* give_up_overdue_frames recognises a silent source by a request that is newer than the source's last frame. A window
 * that shrinks because the frames have become longer causes no such request, so its last request is renewed. */
static void renew_last_request(struct gn_gossip_repair *r, unsigned link)
{
    const struct source *s = &r->sources[link];
    if (s->window_len == 0 || s->window_len == count_announcements(s))
        return;
    struct missing *w = gn_map_get(&r->missing, &announcements_of(s)[s->window_len - 1U].id);
    if (w && w->asked && w->last_asked == link)
        w->asked_at = gn_time_max(w->asked_at, s->served_at + 1U);
}

/* Removes the frames that are no longer missing from a source's window, and refills the window from the queue. */
static void slide_window(struct gn_gossip_repair *r, unsigned link)
{
    struct source *s = &r->sources[link];
    struct announcement *a = announcements_of(s);
    size_t len = 0, end = 0;
    for (; end < s->window_len; end++)
        if (gn_map_get(&r->missing, &a[end].id))
            a[len++] = a[end];
    for (; end < count_announcements(s) && len < WINDOW_MAX && len * r->frame_len < WINDOW_BYTES; end++)
        if (await_frame(r, link, &a[end]))
            a[len++] = a[end];
    if (len > 0)
        memmove(a + end - len, a, len * sizeof *a);
    s->window_len = len;
    drop_announcements(r, s, end - len);
    renew_last_request(r, link);
}

gn_time_us gn_gossip_repair_awaited_since(struct gn_gossip_repair *r)
{
    gn_time_us since = r->core->now < r->relink_until ? 0 : GN_TIME_NEVER;
    for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++) {
        slide_window(r, i);
        const struct announcement *first = announcements_of(&r->sources[i]);
        if (first)
            since = gn_time_min(since, first->at);
    }
    return since;
}

/* ---- Frames ---- */

/* Updates the estimate of how long after its IHAVE a frame arrives by eager push. The smoothing follows RFC 6298. */
static void learn_lag(struct gn_gossip_repair *r, gn_time_us lag)
{
    gn_time_us off = lag > r->lag_us ? lag - r->lag_us : r->lag_us - lag;
    r->lag_dev_us = (3U * r->lag_dev_us + off) / 4U;
    r->lag_us = (7U * r->lag_us + lag) / 8U;
}

static gn_time_us graft_delay(const struct gn_gossip_repair *r)
{
    gn_time_us span = gn_time_max(2U * r->parent_srtt_us + GN_MS(20), r->lag_us + 4U * r->lag_dev_us);
    return gn_time_min(gn_time_max(span, GRAFT_DELAY_MIN), gn_time_max(GRAFT_DELAY_MAX, r->parent_srtt_us / 2U));
}

void gn_gossip_repair_on_duplicate(struct gn_gossip_repair *r)
{
    learn_lag(r, gn_time_min(r->lag_us + r->lag_us / 2U + GN_MS(50), GRAFT_DELAY_MAX));
}

void gn_gossip_repair_on_ihave(struct gn_gossip_repair *r, unsigned link, const struct gn_gossip_frame *f)
{
    struct gn_gossip_core *c = r->core;
    struct source *s = &r->sources[link];
    if (f->data.len == 0)
        s->promised_at = c->now;
    for (size_t i = 0; i < f->data.len; i += 8U) {
        const struct announcement a = {gn_load_u64(f->data.data + i), c->now, (f->flags & GN_GOSSIP_OLD) != 0};
        const size_t len = count_announcements(s);
        const bool fits = len < WINDOW_MAX || (len < GN_GOSSIP_SEEN_MAX && c->announced_bytes < c->budget / 4U);
        if (!mark_if_seen(r, link, a.id) && fits && gn_buffer_append(&s->queue, c->env->alloc, &a, sizeof a))
            c->announced_bytes += sizeof a;
    }
    slide_window(r, link);
    if (s->window_len > 0)
        r->due = gn_time_min(r->due, gn_time_add(c->now, graft_delay(r)));
}

static bool has_earlier_missing(const struct gn_gossip_repair *r, const struct source *s, uint64_t id)
{
    for (size_t i = 0; i < count_announcements(s) && announcements_of(s)[i].id != id; i++)
        if (i == s->window_len || gn_map_get(&r->missing, &announcements_of(s)[i].id))
            return true;
    return false;
}

struct gn_gossip_arrival gn_gossip_repair_on_frame(struct gn_gossip_repair *r, unsigned link, uint64_t id, size_t len)
{
    const gn_time_us now = r->core->now;
    const struct missing *w = gn_map_get(&r->missing, &id);
    struct source *s = link < GN_GOSSIP_LINKS ? &r->sources[link] : NULL;
    struct gn_gossip_arrival arrival = {.has_overtaken = !s || has_earlier_missing(r, s, id)};
    r->frame_len = (7U * r->frame_len + len) / 8U;
    if (s)
        r->parent_srtt_us = gn_gossip_peer_srtt(s->peer);
    if (!w)
        return arrival;
    arrival.announced = w->announced;
    arrival.was_requested = w->asked != 0;
    if (!w->asked)
        learn_lag(r, gn_time_min(gn_time_sub(now, w->since), GRAFT_DELAY_MAX));
    else if (link == w->first_asked)
        r->response_us = gn_time_max(gn_time_sub(now, w->first_asked_at), r->response_us / 8U * 7U);
    if (s && (w->asked & (1U << link))) {
        s->served_at = now;
        s->served_request = link == w->last_asked ? w->asked_at : w->first_asked_at;
        s->is_overdue = false;
    }
    (void)gn_map_remove(&r->missing, &id);
    r->due = gn_time_min(r->due, gn_time_add(now, SLIDE_DELAY));
    return arrival;
}

/* ---- Requests ---- */

/* Returns the fastest link that announced the frame and was not sent a GRAFT yet, or GN_GOSSIP_LINKS. */
static unsigned pick_graft_link(const struct gn_gossip_repair *r, const struct missing *w)
{
    unsigned best = GN_GOSSIP_LINKS;
    gn_time_us least = GN_TIME_NEVER;
    for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++) {
        if (!(w->announced & ~w->asked & (1U << i)))
            continue;
        const gn_time_us delay = gn_gossip_peer_srtt(r->sources[i].peer) + (r->sources[i].is_overdue ? GIVE_UP : 0);
        if (delay < least) {
            least = delay;
            best = i;
        }
    }
    return best;
}

/* Returns the last time at which the request for the frame is known to have waited at a source, or 0. A source serves
 * its requests in order, so it no longer has this request if it has served a later one. */
static gn_time_us last_promise(const struct gn_gossip_repair *r, const struct missing *w)
{
    gn_time_us latest = 0;
    for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++)
        if ((w->asked & (1U << i)) && r->sources[i].served_request <= w->asked_at)
            latest = gn_time_max(latest, r->sources[i].promised_at);
    return gn_time_min(latest, gn_time_add(w->first_asked_at, PROMISED_MAX));
}

/* Returns the time at which the frame is requested from the next source, or is given up if no source remains. */
static gn_time_us next_attempt(const struct gn_gossip_repair *r, const struct missing *w)
{
    if (!w->asked)
        return gn_time_add(w->since, graft_delay(r));
    const struct gn_gossip_peer *peer = r->sources[w->last_asked].peer;
    const gn_time_us srtt = peer ? gn_gossip_peer_srtt(peer) : 0;
    const gn_time_us retry =
        gn_time_max(srtt > 0 ? 2U * srtt + GN_MS(100) : r->core->second - GN_SECONDS(1), GRAFT_RETRY_MIN);
    const gn_time_us timeout = gn_time_max(retry, gn_time_min(2U * r->response_us, GIVE_UP));
    if (w->asked != w->announced)
        return gn_time_add(w->asked_at, timeout);
    return gn_time_add(gn_time_max(w->asked_at, last_promise(r, w)), timeout + GIVE_UP);
}

/* Requests the overdue frames for which this neighbour is the best source. Returns true if there are any. */
static bool send_graft(struct gn_gossip_repair *r, unsigned link, bool is_old)
{
    const struct source *s = &r->sources[link];
    uint8_t *ids = gn_gossip_outbox_ids(r->core->out);
    size_t len = 0;
    for (size_t i = 0; i < s->window_len; i++) {
        const struct announcement *a = &announcements_of(s)[i];
        struct missing *w = a->is_old == is_old ? gn_map_get(&r->missing, &a->id) : NULL;
        if (!w || next_attempt(r, w) > r->core->now || pick_graft_link(r, w) != link)
            continue;
        gn_store_u64(ids + 8U * len++, a->id);
        if (w->asked) {
            r->sources[w->last_asked].is_overdue = true;
        } else {
            w->first_asked = (uint8_t)link;
            w->first_asked_at = r->core->now;
        }
        w->asked |= (uint16_t)(1U << link);
        w->last_asked = (uint8_t)link;
        w->asked_at = r->core->now;
    }
    if (len == 0)
        return false;
    r->core->counters.grafts++;
    struct gn_gossip_frame f = {.type = GN_GOSSIP_GRAFT, .topic = r->tag, .flags = is_old ? GN_GOSSIP_OLD : 0};
    f.data = gn_slice_of(ids, 8U * len);
    gn_gossip_send(r->core, gn_gossip_peer_contact(s->peer), &f);
    return true;
}

/* A source that has stopped responding has probably evicted its frames, so its queue is discarded without a penalty.
 * Returns a bit mask of those sources. */
static uint16_t give_up_overdue_frames(struct gn_gossip_repair *r)
{
    uint16_t discarded = 0;
    const void *key = NULL;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&r->missing, &cursor, &key, &value);) {
        const struct missing w = *(struct missing *)value;
        if (w.asked != w.announced || next_attempt(r, &w) > r->core->now)
            continue;
        (void)gn_map_remove(&r->missing, key);
        for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++) {
            if ((w.asked & (1U << i)) && r->sources[i].served_at < w.asked_at) {
                clear_source(r, i);
                discarded |= (uint16_t)(1U << i);
            }
        }
    }
    return discarded;
}

struct gn_gossip_repair_round gn_gossip_repair_timer(struct gn_gossip_repair *r)
{
    struct gn_gossip_repair_round round = {.discarded = give_up_overdue_frames(r)};
    void *value = NULL;
    for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++)
        slide_window(r, i);
    for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++) {
        (void)send_graft(r, i, true);
        if (send_graft(r, i, false))
            round.grafted |= (uint16_t)(1U << i);
    }
    r->due = GN_TIME_NEVER;
    for (uint32_t cursor = 0; gn_map_next(&r->missing, &cursor, NULL, &value);)
        r->due = gn_time_min(r->due, gn_time_max(next_attempt(r, value), gn_time_add(r->core->now, SLIDE_DELAY)));
    if (gn_map_len(&r->missing) == 0)
        r->response_us = 0;
    return round;
}

gn_time_us gn_gossip_repair_due(const struct gn_gossip_repair *r)
{
    return r->due;
}

/* ---- Creation and destruction ---- */

void gn_gossip_repair_set_link(struct gn_gossip_repair *r, unsigned link, const struct gn_gossip_peer *peer)
{
    if (count_announcements(&r->sources[link]) > 0) {
        r->relink_until = gn_time_add(r->core->now, RELINK_WAIT);
        r->due = r->core->now;
        clear_source(r, link);
    }
    r->sources[link] = (struct source){.peer = peer};
}

struct gn_gossip_repair *gn_gossip_repair_new(struct gn_gossip_core *core, const struct gn_gossip_history *history,
                                              uint64_t tag)
{
    struct gn_gossip_repair *r = gn_alloc_zeroed(core->env->alloc, 1, sizeof *r);
    if (!r)
        return NULL;
    *r = (struct gn_gossip_repair){
        .core = core, .history = history, .tag = tag, .due = GN_TIME_NEVER, .frame_len = GN_GOSSIP_MESSAGE_MAX};
    gn_map_init(&r->missing, core->env->alloc, sizeof(uint64_t), sizeof(struct missing), GN_GOSSIP_LINKS * WINDOW_MAX);
    gn_gossip_core_key_map(core, &r->missing);
    return r;
}

void gn_gossip_repair_free(struct gn_gossip_repair *r)
{
    if (!r)
        return;
    for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++)
        clear_source(r, i);
    gn_map_fini(&r->missing);
    gn_alloc_free(r->core->env->alloc, r);
}

bool gn_gossip_repair_is_sound(const struct gn_gossip_repair *r)
{
    unsigned sources = 0;
    void *value = NULL;
    for (unsigned i = 0; i < GN_GOSSIP_LINKS; i++)
        sources |= r->sources[i].peer && r->sources[i].window_len > 0 ? 1U << i : 0U;
    for (uint32_t cursor = 0; gn_map_next(&r->missing, &cursor, NULL, &value);) {
        const struct missing *w = value;
        if ((w->announced & ~sources) || (w->asked & ~w->announced) || r->due == GN_TIME_NEVER)
            return false;
    }
    return true;
}
