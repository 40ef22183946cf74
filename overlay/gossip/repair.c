/* overlay/gossip/repair.c - replaces a source that does not deliver what other neighbours have noted.
 *
 * Notes are not signed, so a neighbour can offer frames that do not exist. Such a neighbour becomes the source once, is
 * distrusted afterwards, and then displaces a working source only rarely and briefly. A link that starts while a feed
 * is busy is distrusted too.
 */
#include "overlay/gossip/repair.h"

#include "base/check.h"
#include "base/minmax.h"
#include "overlay/gossip/notes.h"
#include "overlay/gossip/window.h"

/* The wait for the tree adapts to the observed lag. Trees are up to 40 hops deep, so a fixed wait would request frames
 * that are still in flight. */
#define TREE_WAIT_MIN GN_MS(80)
#define TREE_WAIT_MAX GN_MS(400)
#define SHORT_WAIT GN_MS(100)
#define LONG_WAIT GN_SECONDS(4)      /* Large frames can queue for this long, and their duplicates are expensive. */
#define ROUND_TRIP_MAX GN_SECONDS(1) /* A neighbour can feign any round-trip time. */
#define DOUBLINGS_MAX 3U
#define DISTRUST_FOR GN_MINUTES(10)
#define SKIP_SECONDS 2U
#define SKIP_MAX GN_MINUTES(2)

/* A neighbour with a higher rank is asked first. */
enum rank { RANK_NONE, RANK_AFTER_GAP, RANK_SOURCE, RANK_DISTRUSTED, RANK_TRUSTED };

static bool offers_next(const struct gn_gossip_feed *f, unsigned link)
{
    const struct gn_gossip_reader *r = &f->readers[link];
    return r->needs > f->next && (f->next == 0 || r->first <= f->next);
}

static bool is_distrusted(const struct gn_gossip_feed *f, unsigned link)
{
    return f->feeds->links[link].distrusted_until > f->feeds->core->now;
}

static gn_time_us round_trip(const struct gn_gossip_feeds *fs, unsigned link)
{
    return link == GN_GOSSIP_NO_LINK ? 0 : gn_gossip_peer_srtt(fs->links[link].peer);
}

/* ---- Choosing a neighbour ---- */

/* A source that was forgotten is not asked first again. It could otherwise repeat the cause, and never deliver. */
static unsigned last_source(const struct gn_gossip_feed *f)
{
    return f->repair.source != GN_GOSSIP_NO_LINK ? f->repair.source : f->repair.former;
}

static enum rank rank_of(const struct gn_gossip_feed *f, unsigned link)
{
    const struct gn_gossip_reader *r = &f->readers[link];
    if (r->needs <= f->next)
        return RANK_NONE;
    if (!offers_next(f, link)) /* Only a later frame shows how many messages are lost. */
        return r->first < r->needs && f->early.len == 0 ? RANK_AFTER_GAP : RANK_NONE;
    if (link == last_source(f))
        return RANK_SOURCE;
    return is_distrusted(f, link) ? RANK_DISTRUSTED : RANK_TRUSTED;
}

/* Returns the neighbour to ask next, or GN_GOSSIP_NO_LINK. The first choice among equals is the nearest neighbour.
 * After that they take turns. */
static unsigned choose_spare(const struct gn_gossip_feed *f)
{
    const unsigned source = last_source(f);
    unsigned best = GN_GOSSIP_NO_LINK;
    enum rank best_rank = RANK_NONE;
    for (unsigned n = 1; n <= GN_GOSSIP_FEED_LINKS; n++) {
        const unsigned i = (source + n) % GN_GOSSIP_FEED_LINKS;
        const enum rank rank = rank_of(f, i);
        const bool is_nearer = source == GN_GOSSIP_NO_LINK && rank == best_rank && rank != RANK_NONE &&
                               round_trip(f->feeds, i) < round_trip(f->feeds, best);
        if (rank > best_rank || is_nearer) {
            best = i;
            best_rank = rank;
        }
    }
    return best;
}

/* ---- Waiting ---- */

/* The smoothing follows RFC 6298. */
static void learn_lag(struct gn_gossip_feeds *fs, gn_time_us sample)
{
    const gn_time_us lag = gn_time_min(sample, TREE_WAIT_MAX);
    fs->lag_deviation = (3U * fs->lag_deviation + (lag > fs->lag ? lag - fs->lag : fs->lag - lag)) / 4U;
    fs->lag = (7U * fs->lag + lag) / 8U;
}

static gn_time_us tree_wait(const struct gn_gossip_feeds *fs)
{
    const gn_time_us wait = gn_time_max(2U * fs->parent_rtt + GN_MS(20), fs->lag + 4U * fs->lag_deviation);
    return gn_time_min(gn_time_max(wait, TREE_WAIT_MIN), gn_time_max(TREE_WAIT_MAX, fs->parent_rtt / 2U));
}

/* Returns the time that the source has before `spare` is asked. */
static gn_time_us patience(const struct gn_gossip_feed *f, unsigned spare)
{
    const unsigned source = f->repair.source;
    if (source == GN_GOSSIP_NO_LINK)
        return f->flow.is_busy ? 0 : tree_wait(f->feeds);
    const struct gn_gossip_kept *last = gn_gossip_log_last(&f->log);
    const gn_time_us short_wait = SHORT_WAIT + 2U * gn_time_min(round_trip(f->feeds, source), ROUND_TRIP_MAX);
    const bool is_spare_better = is_distrusted(f, source) && !is_distrusted(f, spare);
    const bool is_spare_worse = f->flow.is_busy && is_distrusted(f, spare) && !is_distrusted(f, source);
    const bool has_noted = f->readers[source].needs > f->next;
    const bool may_be_queued = has_noted && last && last->len > GN_GOSSIP_SMALL_FRAME;
    if (spare == source || is_spare_worse || (may_be_queued && !is_spare_better))
        return LONG_WAIT << gn_min(f->repair.attempts, DOUBLINGS_MAX);
    return has_noted && !is_spare_better ? short_wait << gn_min(f->repair.attempts / 2U, DOUBLINGS_MAX) : short_wait;
}

/* A source that is the only choice needs to deliver just one frame. */
static void start_wait(struct gn_gossip_feed *f, unsigned spare)
{
    struct gn_gossip_repair *r = &f->repair;
    r->mark = spare == r->source ? f->next + 1U : f->readers[spare].needs;
    r->owed = r->source == GN_GOSSIP_NO_LINK ? 0 : f->readers[r->source].needs;
    r->marked_at = f->feeds->core->now;
    r->marked_end = f->end;
}

/* The mark may be a lie, so a source that has delivered at the public floor has done enough too. */
static bool has_source_delivered(const struct gn_gossip_feed *f, gn_time_us wait)
{
    const uint64_t cost = f->end - f->repair.marked_end;
    return f->next >= f->repair.mark ||
           (cost > 0 && gn_gossip_window_floor_time(f->feeds->core, GN_GOSSIP_FLOOR_PUBLIC, cost) >= wait);
}

/* ---- Asking ---- */

static void ask_neighbour(struct gn_gossip_feed *f, unsigned link)
{
    struct gn_gossip_feeds *fs = f->feeds;
    struct gn_gossip_repair *r = &f->repair;
    const bool has_failed = r->source != GN_GOSSIP_NO_LINK && f->next < r->owed;
    if (has_failed)
        fs->links[r->source].distrusted_until = fs->core->now + DISTRUST_FOR;
    if (r->source != GN_GOSSIP_NO_LINK && f->flow.is_busy)
        gn_gossip_notes_request(f, r->source, 0);    /* This note withdraws the credit. */
    r->attempts = has_failed ? r->attempts + 1U : 0; /* Only a source that was too slow lengthens the next wait. */
    r->source = link;
    r->former = GN_GOSSIP_NO_LINK;
    r->must_restart = true;
    gn_gossip_notes_request(f, link, 0);
    if (!f->flow.is_busy) {
        fs->links[link].is_eager = true;
        fs->links[link].duplicates = 0;
    }
    fs->core->counters.grafts++;
}

/* Neighbours report a gap only if they know which number this node needs. A source sends in order, so a source that has
 * passed the gap will not fill it unasked. */
static void report_gap(struct gn_gossip_feed *f)
{
    if (f->repair.gap_noted == f->next)
        return;
    f->repair.gap_noted = f->next;
    gn_gossip_notes_request_all(f, GN_GOSSIP_NOTE_DELAY);
    if (f->repair.sender == f->repair.source)
        gn_gossip_repair_forget_link(f, f->repair.source);
}

gn_time_us gn_gossip_repair_update(struct gn_gossip_feed *f)
{
    struct gn_gossip_repair *r = &f->repair;
    const struct gn_gossip_kept *early = gn_gossip_log_first(&f->early);
    if (early && early->number > f->next)
        report_gap(f);
    if (f->flow.is_busy && r->source == GN_GOSSIP_NO_LINK) {
        r->source = r->sender;
        f->credit_end = 0;
    }

    const unsigned spare = choose_spare(f);
    r->is_lacking = spare != GN_GOSSIP_NO_LINK;
    const bool lacks_credit = f->flow.is_busy && r->source != GN_GOSSIP_NO_LINK && f->credit_end <= f->end;
    const bool is_held_here = lacks_credit || (early && early->number == f->next);
    if (spare == GN_GOSSIP_NO_LINK || is_held_here) {
        r->mark = 0;
        r->attempts = is_held_here ? r->attempts : 0;
        r->source = f->flow.is_busy ? r->source : GN_GOSSIP_NO_LINK;
        return GN_TIME_NEVER;
    }
    if (r->mark == 0 || has_source_delivered(f, patience(f, spare)))
        start_wait(f, spare);
    const gn_time_us due = r->marked_at + patience(f, spare);
    if (due > f->feeds->core->now)
        return due;

    ask_neighbour(f, spare);
    const unsigned next_spare = choose_spare(f);
    GN_CHECK(next_spare != GN_GOSSIP_NO_LINK);
    start_wait(f, next_spare);
    return r->marked_at + patience(f, next_spare);
}

gn_time_us gn_gossip_repair_skip_time(const struct gn_gossip_feed *f)
{
    bool is_gone = false, is_offered = false;
    GN_GOSSIP_EACH_LINK (i, f->feeds) {
        is_gone = is_gone || f->readers[i].first > f->next;
        is_offered = is_offered || offers_next(f, i);
    }
    const gn_time_us since = gn_time_max(f->advanced, gn_gossip_log_first(&f->early)->arrived);
    return since + (is_gone && !is_offered ? SKIP_SECONDS * f->feeds->core->second : SKIP_MAX);
}

/* ---- Events ---- */

/* A liar could otherwise regain its trust by reconnecting, also under another id. */
void gn_gossip_repair_on_link(struct gn_gossip_feeds *fs, unsigned link)
{
    if (fs->busy_len > 0)
        fs->links[link].distrusted_until = fs->core->now + DISTRUST_FOR;
}

void gn_gossip_repair_on_frame(struct gn_gossip_feed *f, unsigned link)
{
    struct gn_gossip_repair *r = &f->repair;
    r->sender = link;
    r->was_requested = r->source != GN_GOSSIP_NO_LINK;
    if (f->flow.is_busy)
        return;
    f->feeds->parent_rtt = round_trip(f->feeds, link);
    if (r->mark > 0 && !r->was_requested)
        learn_lag(f->feeds, f->feeds->core->now - r->marked_at);
}

/* If the tree has delivered a requested frame after all, the request was too early. */
void gn_gossip_repair_on_duplicate(struct gn_gossip_feed *f, unsigned link)
{
    if (f->repair.was_requested && f->feeds->links[link].is_eager)
        learn_lag(f->feeds, f->feeds->lag + f->feeds->lag / 2U + GN_MS(50));
}

void gn_gossip_repair_forget_link(struct gn_gossip_feed *f, unsigned link)
{
    if (f->repair.source == link && link != GN_GOSSIP_NO_LINK) {
        f->repair.former = link;
        f->repair.source = GN_GOSSIP_NO_LINK;
    }
    if (f->repair.sender == link)
        f->repair.sender = GN_GOSSIP_NO_LINK;
}
