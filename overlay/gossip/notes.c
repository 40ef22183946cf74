/* overlay/gossip/notes.c - plans, writes and records notes. */
#include "overlay/gossip/notes.h"

#include "base/check.h"
#include "base/minmax.h"
#include "overlay/gossip/outbox.h"

#define PROMPT_DELAY GN_MS(20)
#define TAIL_DELAY GN_SECONDS(1) /* Neighbours keep the end of a busy feed until it is noted. */
/* No neighbour has frames of a feed that has been idle for this long, so a greeting omits that feed. */
#define GREETED_FOR GN_SECONDS(2U * GN_GOSSIP_KEPT_S)

static const struct gn_id *neighbour_id(const struct gn_gossip_feeds *fs, unsigned link)
{
    return &gn_gossip_peer_contact(fs->links[link].peer)->id;
}

static bool is_publisher(const struct gn_gossip_feed *f, unsigned link)
{
    return gn_id_eq(neighbour_id(f->feeds, link), &f->publisher);
}

static uint32_t gap_end_for(const struct gn_gossip_feed *f, const struct gn_gossip_reader *r)
{
    return r->needs > 0 ? gn_gossip_feed_gap_end(f, r->needs) : 0;
}

/* Returns true if the neighbour lacks a frame that this node has neither sent nor noted to it. */
static bool is_uninformed(const struct gn_gossip_feed *f, const struct gn_gossip_reader *r)
{
    return r->told < f->next && r->sent < f->next;
}

/* ---- Planning ---- */

static void plan_note(struct gn_gossip_feed *f, unsigned link, gn_time_us delay)
{
    struct gn_gossip_link *l = &f->feeds->links[link];
    struct gn_gossip_reader *r = &f->readers[link];
    if (!l->reads_notes)
        return;
    r->note_at = gn_time_min(r->note_at, f->feeds->core->now + delay);
    l->notes_due = gn_time_min(l->notes_due, r->note_at);
    if (!gn_list_is_linked(&f->noting))
        gn_list_push_back(&f->feeds->noting, &f->noting);
}

void gn_gossip_notes_request(struct gn_gossip_feed *f, unsigned link, gn_time_us delay)
{
    f->readers[link].must_note = true;
    plan_note(f, link, delay);
}

void gn_gossip_notes_request_all(struct gn_gossip_feed *f, gn_time_us delay)
{
    GN_GOSSIP_EACH_LINK (i, f->feeds)
        gn_gossip_notes_request(f, i, delay);
}

static void plan_gap_note(struct gn_gossip_feed *f, unsigned link)
{
    const struct gn_gossip_reader *r = &f->readers[link];
    if (r->gap_told != r->needs && gap_end_for(f, r) > 0)
        gn_gossip_notes_request(f, link, GN_GOSSIP_NOTE_DELAY);
}

/* Of two neighbours, the one with the higher id waits twice as long. The other one's note usually arrives in that time,
 * and shows that no note is needed. */
static gn_time_us announcement_delay(const struct gn_gossip_feeds *fs, unsigned link)
{
    return (gn_id_cmp(&fs->core->config.self, neighbour_id(fs, link)) < 0 ? 1U : 2U) * GN_GOSSIP_NOTE_DELAY;
}

/* Only the notes of a stream are collected. A publisher with a small window waits for the note of a round. A single
 * message can be the last one that this node receives, such as an order to switch the machine off, and its publisher
 * would then report a loss. */
static gn_time_us publisher_delay(const struct gn_gossip_feed *f, const struct gn_gossip_reader *r)
{
    const struct gn_gossip_kept *unnoted = gn_gossip_log_find(&f->log, r->told);
    const struct gn_gossip_kept *noted = r->told > 0 ? gn_gossip_log_find(&f->log, r->told - 1U) : nullptr;
    if (!unnoted || !noted || noted == unnoted)
        return PROMPT_DELAY;
    const bool follows_pause = gn_time_sub(unnoted->arrived, noted->arrived) > GN_GOSSIP_NOTE_DELAY;
    const bool has_round = f->end - unnoted->offset >= GN_GOSSIP_ROUND;
    return follows_pause || has_round ? PROMPT_DELAY : GN_GOSSIP_NOTE_DELAY;
}

void gn_gossip_notes_plan(struct gn_gossip_feed *f)
{
    GN_GOSSIP_EACH_LINK (i, f->feeds) {
        const struct gn_gossip_reader *r = &f->readers[i];
        const bool ends_wait = r->told < r->awaited && r->awaited <= f->next;
        if (ends_wait)
            gn_gossip_notes_request(f, i, 0);
        else if (r->told < f->next && is_publisher(f, i))
            gn_gossip_notes_request(f, i, publisher_delay(f, r));
        else if (is_uninformed(f, r) && f->feeds->links[i].has_greeted)
            plan_note(f, i, announcement_delay(f->feeds, i));
        if (f->flow.is_busy && r->told < f->next)
            gn_gossip_notes_request(f, i, TAIL_DELAY);
        if (f->flow.is_busy) /* In a quiet feed, the neighbour's position may be long out of date. */
            plan_gap_note(f, i);
    }
}

static bool is_awaited(const struct gn_gossip_feed *f, unsigned link)
{
    return gn_gossip_reader_position(&f->readers[link]) < f->awaited;
}

void gn_gossip_notes_await(struct gn_gossip_feed *f)
{
    if (f->awaited == f->next)
        return;
    f->awaited = f->next;
    GN_GOSSIP_EACH_LINK (i, f->feeds)
        if (is_awaited(f, i))
            gn_gossip_notes_request(f, i, 0);
    gn_gossip_feed_wake(f);
}

/* ---- Writing ---- */

static struct gn_gossip_note compose_note(const struct gn_gossip_feed *f, unsigned link)
{
    const bool is_source = link == f->repair.source;
    struct gn_gossip_note note = {.feed = f->key,
                                  .next = f->next,
                                  .first = gap_end_for(f, &f->readers[link]),
                                  .must_restart = is_source && f->repair.must_restart,
                                  .is_waiting = is_awaited(f, link)};
    if (f->flow.is_busy)
        note.supply = is_source ? GN_GOSSIP_SUPPLY_CREDIT : GN_GOSSIP_SUPPLY_NONE;
    if (note.supply == GN_GOSSIP_SUPPLY_CREDIT)
        note.credit = (uint32_t)gn_min(gn_time_sub(f->flow.limit, f->end), UINT32_MAX);
    return note;
}

static void write_note(struct gn_writer *out, struct gn_gossip_feed *f, unsigned link)
{
    struct gn_gossip_reader *r = &f->readers[link];
    const struct gn_gossip_note note = compose_note(f, link);
    gn_gossip_note_write(out, &note);
    r->told = f->next;
    r->gap_told = note.first > 0 ? r->needs : r->gap_told;
    r->announced = f->feeds->links[link].is_eager || f->flow.is_busy ? r->announced : f->next;
    f->repair.must_restart = f->repair.must_restart && !note.must_restart;
    if (note.supply == GN_GOSSIP_SUPPLY_CREDIT)
        f->credit_end = f->end + note.credit;
    f->granted_end = gn_max(f->granted_end, f->end + gn_max(note.credit, GN_GOSSIP_TREE_CREDIT));
}

static bool has_note_room(const struct gn_writer *out)
{
    return out->len + GN_GOSSIP_NOTE_MAX <= out->cap;
}

/* A note that is due soon joins those that are due now. A note that does not fit stays due. */
static void flush_link(struct gn_gossip_feeds *fs, unsigned link)
{
    struct gn_gossip_link *l = &fs->links[link];
    struct gn_writer out;
    gn_writer_init(&out, gn_gossip_outbox_notes(fs->core->out), GN_GOSSIP_NOTES_MAX);
    l->notes_due = GN_TIME_NEVER;
    GN_LIST_EACH (struct gn_gossip_feed, f, noting, &fs->noting) {
        struct gn_gossip_reader *r = &f->readers[link];
        if (r->note_at > fs->core->now + GN_GOSSIP_NOTE_DELAY || !has_note_room(&out)) {
            l->notes_due = gn_time_min(l->notes_due, r->note_at);
            continue;
        }
        if (r->must_note || is_uninformed(f, r))
            write_note(&out, f, link);
        r->must_note = false;
        r->note_at = GN_TIME_NEVER;
    }
    const struct gn_gossip_frame frame = {
        .type = GN_GOSSIP_NOTES, .topic = fs->tag, .data = gn_slice_of(out.data, out.len)};
    if (out.len > 0)
        gn_gossip_send(fs->core, gn_gossip_peer_contact(l->peer), &frame);
}

static void unlist_noted_feeds(struct gn_gossip_feeds *fs)
{
    GN_LIST_FOR_SAFE (n, after, &fs->noting) {
        const struct gn_gossip_feed *f = GN_CONTAINER_OF(n, struct gn_gossip_feed, noting);
        bool is_pending = false;
        GN_GOSSIP_EACH_LINK (i, fs)
            is_pending = is_pending || f->readers[i].note_at != GN_TIME_NEVER;
        if (!is_pending)
            gn_list_remove(n);
    }
}

void gn_gossip_notes_flush(struct gn_gossip_feeds *fs)
{
    gn_time_us due = GN_TIME_NEVER;
    bool has_flushed = false;
    GN_GOSSIP_EACH_LINK (i, fs) {
        for (; fs->links[i].notes_due <= fs->core->now; has_flushed = true)
            flush_link(fs, i);
        due = gn_time_min(due, fs->links[i].notes_due);
    }
    if (has_flushed)
        unlist_noted_feeds(fs);
    gn_timer_set(&fs->core->timers, &fs->notes_timer, due);
}

/* A publisher would otherwise report that no neighbour has received its last messages. */
void gn_gossip_notes_finish(struct gn_gossip_feeds *fs, unsigned link)
{
    if (fs->links[link].notes_due <= fs->core->now + GN_GOSSIP_NOTE_DELAY)
        flush_link(fs, link);
}

void gn_gossip_notes_greet(struct gn_gossip_feeds *fs, unsigned link)
{
    struct gn_writer out;
    gn_writer_init(&out, gn_gossip_outbox_notes(fs->core->out), GN_GOSSIP_NOTES_MAX);
    GN_LIST_EACH (struct gn_gossip_feed, f, node, &fs->verified) {
        const bool is_recent = fs->core->now - f->advanced < GREETED_FOR;
        struct gn_gossip_note note = compose_note(f, link);
        note.check = is_publisher(f, link) ? f->check : 0;
        if ((is_recent || is_publisher(f, link)) && has_note_room(&out))
            gn_gossip_note_write(&out, &note);
    }
    const struct gn_gossip_frame frame = {.type = GN_GOSSIP_GREETING,
                                          .topic = fs->tag,
                                          .age_ms =
                                              (uint32_t)(gn_time_min(gn_gossip_feeds_age(fs), GREETED_FOR) / GN_MS(1)),
                                          .data = gn_slice_of(out.data, out.len)};
    gn_gossip_send(fs->core, gn_gossip_peer_contact(fs->links[link].peer), &frame);
    fs->links[link].reads_notes = true;
}

/* ---- Recording ---- */

void gn_gossip_notes_record(struct gn_gossip_feed *f, unsigned link, const struct gn_gossip_note *note)
{
    struct gn_gossip_reader *r = &f->readers[link];
    r->needs = note->next;
    r->first = (uint32_t)gn_max(r->first, note->first);
    r->supply = note->supply;
    r->credit = note->credit;
    r->awaited = note->is_waiting ? note->next : r->awaited;
    r->sent = (uint32_t)gn_max(gn_gossip_reader_position(r), note->must_restart ? 0 : r->sent);
    if (r->disputed == 0)
        f->confirmed = (uint32_t)gn_max(f->confirmed, gn_min(note->next, f->next));
    if (note->must_restart)
        r->announced = 0;
    /* The frames that were sent may have been refused. The neighbour asks for them only if it knows that they exist. */
    if (r->needs < f->next && r->told < f->next && !note->must_restart)
        gn_gossip_notes_request(f, link, GN_GOSSIP_NOTE_DELAY);
    plan_gap_note(f, link);
}
