/* overlay/gossip/broadcast.c - broadcast with a log for each publisher, acknowledgements and credit.
 *
 * A connected subscriber that receives at least the floor loses nothing. A slower subscriber slows the others at most
 * to the floor, and is told exactly what it has lost.
 *
 * A feed is the log of one publisher's session. A note states the next number that its sender needs in a feed. A feed
 * is busy while it carries more than 16 KiB a second or has a backlog, and is quiet otherwise.
 *
 *   rule         file         summary
 *   1 Numbers    broadcast.c  A feed is delivered and forwarded in order. A lower number is a duplicate, and a higher
 *                             number waits. The date is checked only for an unknown feed.
 *   2 Notes      notes.c      A note is sent to the publisher, to each neighbour that lacks a frame, and to every
 *                             neighbour after 16 KiB. A new link starts with the notes of all feeds.
 *   3 Credit     broadcast.c  In a busy feed, only one neighbour, the source, has credit. It sends from the noted
 *                             number until that credit is used. Frames beyond the credit are refused.
 *   4 Window     window.c     A node accepts or publishes at most a window beyond its slowest neighbour. The last node
 *                             of a feed never waits, so cycles cannot deadlock.
 *   5 Floor      window.c     Each neighbour's limit also rises at the floor, so that no neighbour can stop a feed.
 *   6 Repair     repair.c     If a neighbour has noted frames that do not arrive, that neighbour becomes the source.
 *   7 Tree       broadcast.c  One shared tree carries the quiet feeds. Duplicates prune a link, and a repair grafts it.
 *   8 Eviction   eviction.c   Acknowledged frames are evicted first, then the largest topic's longest backlog, and then
 *                             the frames of quiet feeds. A neighbour that has lost a frame is not awaited until it has
 *                             caught up.
 *   9 Loss       repair.c     A gap is skipped after 2 s if a neighbour has lost the frame and none offers it, and
 *                             otherwise after two minutes. The loss is the difference of two signed numbers.
 *
 * This file asserts these invariants:
 *
 * 1. Only delivered frames are forwarded.
 * 2. A feed's timer is never due after the feed has advanced, so that each step ends.
 */
#include "overlay/gossip/broadcast.h"

#include "base/check.h"
#include "base/minmax.h"
#include "overlay/gossip/legacy.h"
#include "overlay/gossip/notes.h"
#include "overlay/gossip/outbox.h"
#include "overlay/gossip/repair.h"
#include "overlay/gossip/signature.h"
#include "overlay/gossip/window.h"

/* A link is pruned after this many consecutive duplicates, or after one large duplicate. Plumtree always prunes after
 * one, but a link that is a detour for one publisher can be the shortest path for another. */
#define DUPLICATES_MAX 3U
#define DUPLICATES_WITHIN GN_SECONDS(60)
#define UNHEARD_SECONDS 10U /* The first neighbour receives the frames of this time that no other node has. */
#define PORTION_PAUSE \
    GN_MS(1) /* Frames that have waited are delivered in portions, which programs read in between. \
              */
#define SHORT_FRAME_MAX (GN_GOSSIP_MESSAGE_MAX / 2U) /* The frames of a burst are longer. */
#define REQUESTED_WITHIN GN_SECONDS(2) /* A neighbour that lacks an announced frame requests it within this time. */

/* ---- Delivering ---- */

enum gn_err gn_gossip_broadcast_deliver(struct gn_gossip_feed *f)
{
    struct gn_gossip_feeds *fs = f->feeds;
    if (fs->local_floor != GN_GOSSIP_FLOOR_NONE) {
        const uint64_t cost = gn_gossip_kept_cost(gn_gossip_log_first(&f->early));
        const gn_time_us span = gn_gossip_window_floor_time(fs->core, fs->local_floor, cost);
        f->turn_at = gn_gossip_core_take_turn(fs->core, &fs->local_turn_at, span);
    }
    return gn_gossip_feed_deliver(f);
}

/* Returns the time from which a slow program lets the frame `m` pass. A feed gets one frame for each turn, so a series
 * of short frames, such as the writes of a space, would fall behind the long frames of a burst. A short frame therefore
 * overtakes one turn of each busy feed. */
static gn_time_us turn_time_of(const struct gn_gossip_feed *f, const struct gn_gossip_kept *m)
{
    const struct gn_gossip_feeds *fs = f->feeds;
    const bool has_other_busy_feed = fs->busy_len > f->flow.is_busy;
    if (fs->local_floor == GN_GOSSIP_FLOOR_NONE || !has_other_busy_feed || m->len > SHORT_FRAME_MAX)
        return f->turn_at;
    const uint64_t lead = (fs->busy_len + UINT64_C(1)) * GN_GOSSIP_LONG_FRAME_MAX;
    return gn_time_sub(f->turn_at, gn_gossip_window_floor_time(fs->core, fs->local_floor, lead));
}

/* Returns the time of the next attempt. */
static gn_time_us deliver_frames(struct gn_gossip_feed *f)
{
    const struct gn_gossip_core *c = f->feeds->core;
    for (const struct gn_gossip_kept *m; (m = gn_gossip_log_first(&f->early));) {
        const gn_time_us due = gn_time_max(turn_time_of(f, m), m->number > f->next ? gn_gossip_repair_skip_time(f) : 0);
        if (due > c->now)
            return due;
        if (gn_gossip_outbox_is_busy(c->out))
            return c->now + PORTION_PAUSE;
        (void)gn_gossip_broadcast_deliver(f); /* A frame that is lost for lack of memory is requested again. */
    }
    return GN_TIME_NEVER;
}

/* ---- Sending ---- */

/* Returns the offset before which a frame may start. */
static uint64_t credit_end_of(const struct gn_gossip_feed *f, unsigned link)
{
    const struct gn_gossip_link *l = &f->feeds->links[link];
    const struct gn_gossip_reader *r = &f->readers[link];
    const bool is_on_tree = r->supply == GN_GOSSIP_SUPPLY_TREE && l->is_eager;
    const uint64_t credit = is_on_tree ? GN_GOSSIP_TREE_CREDIT : r->credit;
    const bool may_send = l->has_greeted && r->disputed == 0 && credit > 0;
    return may_send ? gn_gossip_feed_offset(f, gn_gossip_reader_position(r)) + credit : 0;
}

/* A link that has joined the tree does not repeat the frames that it has announced, and that were not requested. */
static bool has_declined(const struct gn_gossip_feed *f, const struct gn_gossip_reader *r,
                         const struct gn_gossip_kept *m)
{
    const bool is_quiet = !f->flow.is_busy && r->supply == GN_GOSSIP_SUPPLY_TREE;
    return is_quiet && m->number < r->announced && f->feeds->core->now - m->arrived > REQUESTED_WITHIN;
}

/* Returns the time from which the frame `m` may be sent, and counts the frame if that is now. One short note can
 * request a whole log again, so repeated frames are sent only at the public floor, after a burst of one budget. */
static gn_time_us admit_frame(struct gn_gossip_feed *f, unsigned link, const struct gn_gossip_kept *m)
{
    const struct gn_gossip_core *c = f->feeds->core;
    struct gn_gossip_link *l = &f->feeds->links[link];
    if (m->end > f->readers[link].sent_end)
        return gn_gossip_peer_admit(f->feeds->peers, l->peer, m->len);
    const gn_time_us burst = gn_gossip_window_floor_time(c, GN_GOSSIP_FLOOR_PUBLIC, c->budget);
    if (l->repeats_end > c->now + burst)
        return l->repeats_end - burst;
    const gn_time_us span = gn_gossip_window_floor_time(c, GN_GOSSIP_FLOOR_PUBLIC, gn_gossip_kept_cost(m));
    const gn_time_us due = gn_gossip_peer_admit(f->feeds->peers, l->peer, m->len);
    if (due <= c->now)
        (void)gn_gossip_core_take_turn(c, &l->repeats_end, span);
    return due;
}

/* Sends the frames that the neighbour's credit covers. Returns the time of the next attempt. */
static gn_time_us send_frames(struct gn_gossip_feed *f, unsigned link)
{
    struct gn_gossip_core *c = f->feeds->core;
    struct gn_gossip_peer *peer = f->feeds->links[link].peer;
    struct gn_gossip_reader *r = &f->readers[link];
    const uint64_t credit_end = r->sent < f->next ? credit_end_of(f, link) : 0;
    r->is_blocked = false;
    for (const struct gn_gossip_kept *m; credit_end > 0 && (m = gn_gossip_log_find(&f->log, r->sent));
         r->sent = m->end) {
        GN_CHECK(m->end <= f->next);
        if (m->offset >= credit_end)
            break;
        if (has_declined(f, r, m))
            continue;
        const gn_time_us due = admit_frame(f, link, m);
        r->is_blocked = due > c->now;
        if (r->is_blocked)
            return due;
        const struct gn_gossip_effect fx = {.type = GN_GOSSIP_FX_SEND, .peer = *gn_gossip_peer_contact(peer)};
        gn_gossip_emit(c, &fx, gn_slice_of(m->frame, m->len));
        r->turn = (uint32_t)c->steps;
        r->sent_end = (uint32_t)gn_max(r->sent_end, m->end);
    }
    return GN_TIME_NEVER;
}

static void set_listed(struct gn_list *list, struct gn_list_node *n, bool is_listed)
{
    if (!is_listed)
        gn_list_remove(n);
    else if (!gn_list_is_linked(n))
        gn_list_push_back(list, n);
}

static gn_time_us forward_frames(struct gn_gossip_feed *f)
{
    gn_time_us due = GN_TIME_NEVER;
    bool is_blocked = false;
    GN_GOSSIP_EACH_LINK (i, f->feeds) {
        const bool is_legacy = f->feeds->links[i].is_legacy;
        if (is_legacy)
            gn_gossip_legacy_assume_note(f, i);
        due = gn_time_min(due, send_frames(f, i));
        if (is_legacy)
            gn_gossip_legacy_assume_note(f, i);
        is_blocked = is_blocked || f->readers[i].is_blocked;
    }
    set_listed(&f->feeds->core->blocked, &f->blocked, is_blocked);
    return due;
}

/* ---- Advancing ---- */

/* The caller must flush the notes afterwards. */
static void advance_feed(struct gn_gossip_feed *f)
{
    struct gn_gossip_core *c = f->feeds->core;
    gn_time_us due = GN_TIME_NEVER;
    if (f->next > 0) {
        due = deliver_frames(f);
        due = gn_time_min(due, forward_frames(f));
        due = gn_time_min(due, gn_gossip_window_update(f));
        gn_gossip_notes_plan(f);
    }
    if (f != f->feeds->own)
        due = gn_time_min(due, gn_gossip_repair_update(f));
    gn_gossip_window_renew_credit(f);
    set_listed(&c->backlogs, &f->backlog, f->flow.is_busy || f->early.len > 0);
    GN_CHECK(due > c->now);
    gn_timer_set(&c->timers, &f->timer, due);
}

void gn_gossip_broadcast_advance(struct gn_gossip_feed *f)
{
    advance_feed(f);
    gn_gossip_notes_flush(f->feeds);
}

/* A delivery moves its feed to the end of the list, where that feed is merely advanced once more. */
static void advance_all_feeds(struct gn_gossip_feeds *fs)
{
    GN_LIST_FOR_SAFE (n, after, &fs->verified)
        advance_feed(GN_CONTAINER_OF(n, struct gn_gossip_feed, node));
    GN_LIST_EACH (struct gn_gossip_feed, f, node, &fs->unverified)
        advance_feed(f);
    gn_gossip_notes_flush(fs);
}

void gn_gossip_broadcast_timer(struct gn_timer *timer)
{
    if (timer->kind == GN_GOSSIP_TIMER_FEED)
        gn_gossip_broadcast_advance(GN_CONTAINER_OF(timer, struct gn_gossip_feed, timer));
    else
        gn_gossip_notes_flush(GN_CONTAINER_OF(timer, struct gn_gossip_feeds, notes_timer));
}

/* Returns the number of steps for which a frame of the feed has waited for `peer`, or 0 if none waits. */
static uint64_t waiting_steps(const struct gn_gossip_feed *f, const struct gn_gossip_peer *peer)
{
    const unsigned link = gn_gossip_feeds_link_of(f->feeds, peer);
    if (link == GN_GOSSIP_NO_LINK || !f->readers[link].is_blocked)
        return 0;
    return UINT64_C(1) + (uint32_t)((uint32_t)f->feeds->core->steps - f->readers[link].turn);
}

/* The feed that has waited longest starts, because the first feed with a backlog fills the stream again. */
void gn_gossip_broadcast_resume(struct gn_gossip_core *core, const struct gn_gossip_peer *peer)
{
    struct gn_gossip_feed *first = nullptr;
    GN_LIST_EACH (struct gn_gossip_feed, f, blocked, &core->blocked)
        if (waiting_steps(f, peer) > (first ? waiting_steps(first, peer) : 0))
            first = f;
    if (first)
        gn_gossip_broadcast_advance(first);
    GN_LIST_FOR_SAFE (n, after, &core->blocked) {
        struct gn_gossip_feed *f = GN_CONTAINER_OF(n, struct gn_gossip_feed, blocked);
        if (f != first && waiting_steps(f, peer) > 0)
            gn_gossip_broadcast_advance(f);
    }
}

/* ---- Receiving messages ---- */

/* A duplicate in a quiet feed shows that the link is redundant. The last link of the tree is never pruned. */
static void prune_after_duplicate(struct gn_gossip_feeds *fs, unsigned link, size_t len)
{
    struct gn_gossip_link *l = &fs->links[link];
    unsigned eager = 0;
    GN_GOSSIP_EACH_LINK (i, fs)
        eager += fs->links[i].is_eager;
    l->duplicates = fs->core->now - l->duplicate_at > DUPLICATES_WITHIN ? 1U : l->duplicates + 1U;
    l->duplicate_at = fs->core->now;
    const bool is_redundant = l->duplicates >= DUPLICATES_MAX || len > GN_GOSSIP_SMALL_FRAME;
    if (!is_redundant || !l->is_eager || !l->reads_notes || eager < 2U)
        return;
    l->is_eager = false;
    fs->core->counters.prunes++;
    gn_gossip_send_plain(fs->core, gn_gossip_peer_contact(l->peer), GN_GOSSIP_PRUNE, fs->tag, 0);
}

/* `f` is NULL if the frame's feed was replaced. */
static void count_duplicate(struct gn_gossip_feeds *fs, struct gn_gossip_feed *f, unsigned link,
                            const struct gn_gossip_frame *frame)
{
    fs->duplicates += frame->count;
    fs->core->counters.duplicates += frame->count;
    if (!f || link == GN_GOSSIP_NO_LINK || f->flow.is_busy)
        return;
    gn_gossip_repair_on_duplicate(f, link);
    prune_after_duplicate(fs, link, GN_GOSSIP_MESSAGE_HEAD + frame->data.len);
}

/* A duplicate is recognised by its numbers, and is not hashed. */
static bool is_duplicate(const struct gn_gossip_feed *f, const struct gn_gossip_frame *frame)
{
    const struct gn_gossip_kept *m = gn_gossip_log_find(&f->early, frame->number);
    return f == f->feeds->own || frame->number < f->next || (m && m->number < frame->number + frame->count);
}

/* `known` is NULL unless the frame's feed is verified. Fills `id` on success. */
static enum gn_err check_frame(struct gn_gossip_feeds *fs, struct gn_id *id, const struct gn_gossip_feed *known,
                               unsigned link, const struct gn_gossip_frame *frame)
{
    struct gn_gossip_core *c = fs->core;
    const struct gn_gossip_link *l = link == GN_GOSSIP_NO_LINK ? nullptr : &fs->links[link];
    if (!known && (frame->at + UINT64_C(0) + GN_GOSSIP_KEPT_S < c->wall || frame->at > c->wall + GN_GOSSIP_SKEW_S)) {
        c->counters.expired++;
        return GN_E_EXPIRED;
    }
    const bool exceeds_credit = known && !(l && l->is_legacy) && gn_gossip_window_exceeds_credit(known, frame->number);
    /* A frame over a limit costs the peer no score. A publisher that sends different messages to each neighbour can
     * make honest peers exceed the rate limit. */
    if (exceeds_credit || !gn_gossip_peer_take_message(fs->peers, l ? l->peer : nullptr, &frame->publisher,
                                                       GN_GOSSIP_MESSAGE_HEAD + frame->data.len)) {
        c->counters.limited++;
        return GN_E_QUOTA;
    }
    if (!gn_gossip_signature_verify(c->env->crypto, id, &fs->target, frame)) {
        c->counters.invalid++;
        return GN_E_AUTH;
    }
    return GN_OK;
}

/* Keeps a new frame, which is forwarded with one more hop. Creates the feed `*f` if necessary. */
static enum gn_err accept_frame(struct gn_gossip_feeds *fs, struct gn_gossip_feed **f, unsigned link,
                                const struct gn_gossip_frame *frame, struct gn_slice bytes)
{
    struct gn_id id;
    const bool is_known = *f && (*f)->next > 0;
    const enum gn_err err = check_frame(fs, &id, is_known ? *f : nullptr, link, frame);
    if (err)
        return err;
    if (!is_known)
        *f = gn_gossip_feeds_start(fs, frame);
    struct gn_gossip_kept *m = *f ? gn_gossip_feed_keep(*f, frame, &id, bytes) : nullptr;
    if (!m)
        return GN_E_NO_MEMORY;
    m->frame[GN_GOSSIP_HOPS_AT] = (uint8_t)gn_min(frame->hops + 1U, UINT8_MAX);
    if (link == GN_GOSSIP_NO_LINK)
        return GN_OK;
    if (!(*f)->flow.is_busy) { /* A link joins the tree if it brings a frame before any neighbour has noted it. */
        fs->links[link].is_eager = fs->links[link].is_eager || (*f)->repair.mark == 0;
        fs->links[link].duplicates = 0;
    }
    gn_gossip_repair_on_frame(*f, link);
    return GN_OK;
}

enum gn_err gn_gossip_broadcast_on_message(struct gn_gossip_feeds *fs, bool *is_fresh, unsigned link,
                                           const struct gn_gossip_frame *frame, struct gn_slice bytes)
{
    const uint64_t key = gn_gossip_feeds_key(fs, &frame->publisher, frame->session);
    struct gn_gossip_feed *f = gn_gossip_feeds_find(fs, key);
    const bool is_known = f && f->next > 0;
    const bool has_collided = is_known && (f->session != frame->session || !gn_id_eq(&f->publisher, &frame->publisher));
    enum gn_err err = GN_OK;
    *is_fresh = false;
    if (has_collided || frame->count > UINT32_MAX - frame->number) { /* No note could follow such a frame. */
        fs->core->counters.limited++;
        return GN_E_QUOTA;
    }
    fs->received += frame->count;
    fs->core->counters.received += frame->count;
    if (is_known ? is_duplicate(f, frame) : frame->number < gn_gossip_feeds_replaced_next(fs, key)) {
        count_duplicate(fs, f, link, frame);
    } else {
        err = accept_frame(fs, &f, link, frame, bytes);
        *is_fresh = err == GN_OK;
    }
    if (f && link != GN_GOSSIP_NO_LINK) { /* The sender has delivered this frame, and needs no earlier one. */
        struct gn_gossip_reader *r = &f->readers[link];
        r->needs = (uint32_t)gn_max(r->needs, frame->number + frame->count);
        r->sent = (uint32_t)gn_max(r->sent, r->needs);
    }
    if (f)
        gn_gossip_broadcast_advance(f);
    return err;
}

/* ---- Receiving notes ---- */

static void on_notes(struct gn_gossip_feeds *fs, unsigned link, struct gn_slice notes)
{
    struct gn_reader in;
    gn_reader_init(&in, notes);
    for (struct gn_gossip_note note; gn_gossip_note_read(&in, &note);) {
        struct gn_gossip_feed *f = gn_gossip_feeds_find(fs, note.feed);
        if (!f && note.next > gn_gossip_feeds_replaced_next(fs, note.feed))
            f = gn_gossip_feeds_name(fs, note.feed, link);
        if (!f)
            continue;
        if (note.must_restart && note.supply == GN_GOSSIP_SUPPLY_TREE) {
            fs->links[link].is_eager = true;
            fs->links[link].duplicates = 0;
        }
        gn_gossip_notes_record(f, link, &note);
        advance_feed(f);
    }
    gn_gossip_notes_flush(fs);
}

/* Returns true if the note acknowledges a frame that this node has not published. publisher.c settles the dispute. */
static bool contradicts_own_feed(const struct gn_gossip_feed *own, const struct gn_gossip_note *note)
{
    const struct gn_gossip_kept *m = note->check > 0 ? gn_gossip_log_find(&own->log, note->next - 1U) : nullptr;
    return note->next > own->next || (m && m->number < note->next && gn_gossip_kept_check(m) != note->check);
}

/* A greeting names no new feed, because the frames of that feed may be older than this node's membership. The neighbour
 * sends or notes the other frames when it receives this node's greeting. */
static void on_greeting(struct gn_gossip_feeds *fs, unsigned link, const struct gn_gossip_frame *frame)
{
    struct gn_gossip_link *l = &fs->links[link];
    struct gn_reader in;
    l->since = gn_time_min(l->since, gn_time_sub(fs->core->now, GN_MS((gn_time_us)frame->age_ms)));
    l->has_greeted = true;
    GN_LIST_EACH (struct gn_gossip_feed, f, node, &fs->verified) {
        gn_gossip_feed_rewind(f, link);
        gn_gossip_repair_forget_link(f, link);
    }
    gn_reader_init(&in, frame->data);
    for (struct gn_gossip_note note; gn_gossip_note_read(&in, &note);) {
        struct gn_gossip_feed *f = gn_gossip_feeds_find(fs, note.feed);
        if (f && f == fs->own && contradicts_own_feed(f, &note))
            f->readers[link].disputed = f->next;
        if (f)
            gn_gossip_notes_record(f, link, &note);
    }
    advance_all_feeds(fs);
}

void gn_gossip_broadcast_on_control(struct gn_gossip_feeds *fs, unsigned link, const struct gn_gossip_frame *frame)
{
    struct gn_gossip_link *l = &fs->links[link];
    struct gn_gossip_frame greeting;
    if (frame->type == GN_GOSSIP_PRUNE)
        l->is_eager = false;
    else if (frame->type == GN_GOSSIP_NOTES && l->reads_notes)
        on_notes(fs, link, frame->data);
    else if (frame->type == GN_GOSSIP_GREETING && l->reads_notes)
        on_greeting(fs, link, frame);
    else if (gn_gossip_legacy_on_frame(fs, &greeting, link, frame))
        on_greeting(fs, link, &greeting);
}

/* ---- Neighbours ---- */

unsigned gn_gossip_broadcast_add(struct gn_gossip_feeds *fs, struct gn_gossip_peer *peer)
{
    const struct gn_gossip_core *c = fs->core;
    const bool is_first = gn_gossip_feeds_next_link(fs, 0) == GN_GOSSIP_NO_LINK;
    const gn_time_us unheard_since = gn_time_max(fs->alone_since, gn_time_sub(c->now, UNHEARD_SECONDS * c->second));
    unsigned link = 0;
    while (link < GN_GOSSIP_NO_LINK && fs->links[link].peer)
        link++;
    GN_CHECK(link != GN_GOSSIP_NO_LINK);
    fs->links[link] = (struct gn_gossip_link){
        .peer = peer, .since = is_first ? unheard_since : c->now, .notes_due = GN_TIME_NEVER, .is_eager = true};
    gn_gossip_repair_on_link(fs, link);
    GN_LIST_EACH (struct gn_gossip_feed, f, node, &fs->verified)
        gn_gossip_feed_rewind(f, link);
    return link;
}

void gn_gossip_broadcast_greet(struct gn_gossip_feeds *fs, unsigned link, const struct gn_gossip_frame *f)
{
    struct gn_gossip_link *l = &fs->links[link];
    l->is_legacy = !l->reads_notes && gn_gossip_legacy_is_sender(f);
    if (l->is_legacy)
        gn_gossip_legacy_greet(fs, link);
    else
        gn_gossip_notes_greet(fs, link);
}

static void clear_readers(struct gn_list *feeds, unsigned link)
{
    GN_LIST_EACH (struct gn_gossip_feed, f, node, feeds) {
        f->readers[link] = (struct gn_gossip_reader){.raise_at = GN_TIME_NEVER, .note_at = GN_TIME_NEVER};
        gn_gossip_repair_forget_link(f, link);
    }
}

void gn_gossip_broadcast_remove(struct gn_gossip_feeds *fs, unsigned link)
{
    gn_gossip_feeds_forget_link(fs, link);
    clear_readers(&fs->verified, link);
    clear_readers(&fs->unverified, link);
    fs->links[link] = (struct gn_gossip_link){};
    fs->alone_since = fs->core->now;
    advance_all_feeds(fs);
}

/* ---- Local programs ---- */

void gn_gossip_broadcast_slow_down(struct gn_gossip_feeds *fs, enum gn_gossip_floor floor)
{
    if (floor == fs->local_floor)
        return;
    fs->local_floor = floor;
    fs->local_turn_at = 0;
    GN_LIST_EACH (struct gn_gossip_feed, f, node, &fs->verified) {
        f->turn_at = 0;
        if (f->early.len > 0)
            gn_gossip_feed_wake(f);
    }
}

/* ---- Inspection ---- */

static bool is_supplied(const struct gn_gossip_reader *r)
{
    return r->supply == GN_GOSSIP_SUPPLY_CREDIT && !r->is_dropped;
}

bool gn_gossip_broadcast_lacks_credit(const struct gn_gossip_feed *f)
{
    GN_GOSSIP_EACH_LINK (i, f->feeds)
        if (is_supplied(&f->readers[i]) && credit_end_of(f, i) <= f->end)
            return true;
    return false;
}

bool gn_gossip_broadcast_is_sending(const struct gn_gossip_feeds *fs)
{
    GN_LIST_EACH (const struct gn_gossip_feed, f, blocked, &fs->core->blocked)
        if (f->feeds == fs)
            return true;
    GN_LIST_EACH (const struct gn_gossip_feed, f, backlog, &fs->core->backlogs)
        GN_GOSSIP_EACH_LINK (i, fs)
            if (f->feeds == fs &&
                (f->flow.held >= GN_GOSSIP_ROUND || (is_supplied(&f->readers[i]) && f->readers[i].sent < f->next)))
                return true;
    return false;
}

gn_time_us gn_gossip_broadcast_unnoted_since(const struct gn_gossip_feeds *fs, unsigned link)
{
    gn_time_us since = GN_TIME_NEVER;
    GN_LIST_EACH (const struct gn_gossip_feed, f, backlog, &fs->core->backlogs)
        if (f->feeds == fs && link != GN_GOSSIP_NO_LINK)
            since = gn_time_min(since, gn_gossip_window_unnoted_since(f, link));
    return since;
}

bool gn_gossip_broadcast_is_behind(const struct gn_gossip_feeds *fs, unsigned link)
{
    GN_LIST_EACH (const struct gn_gossip_feed, f, backlog, &fs->core->backlogs)
        if (f->feeds == fs && link != GN_GOSSIP_NO_LINK && gn_gossip_window_is_behind(f, link))
            return true;
    return false;
}
