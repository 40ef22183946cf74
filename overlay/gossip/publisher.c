/* overlay/gossip/publisher.c - decides when a message waits, joins a batch or is signed, and chooses the sessions. */
#include "overlay/gossip/publisher.h"

#include "base/check.h"
#include "base/minmax.h"
#include "base/unfilled.h"
#include "overlay/gossip/broadcast.h"
#include "overlay/gossip/outbox.h"
#include "overlay/gossip/signature.h"
#include "overlay/gossip/window.h"

/* A message that follows the previous one within BATCH_GAP opens a batch, which is signed after BATCH_FOR. Both times
 * keep a steady publisher below 900 frames a second. */
#define BATCH_GAP ((gn_time_us)1200)
#define BATCH_FOR GN_MS(2)
#define BATCH_RETRY GN_MS(200)
/* This many full batches a second stay short. A slow member can deliver a frame only when it is complete, so a long
 * frame would delay the first messages of a burst. */
#define SHORT_BATCHES 16U
#define SESSIONS_AHEAD 60U
#define DISPUTE_PAUSE GN_MINUTES(1) /* A greeting may be a lie, so at most one session ends in this time. */

/* ---- Sessions ---- */

/* Returns a session number, which is normally the current time. A node that rejoins within a second gets a higher
 * number, so that its messages remain distinct. A previous number far in the future indicates a wrong clock and is
 * ignored. */
static uint32_t choose_session(const struct gn_gossip_core *c)
{
    const uint32_t now = (uint32_t)c->wall, spent = c->spent_session;
    return spent >= now && spent - now < SESSIONS_AHEAD ? spent + 1U : now;
}

static bool is_session_used(const struct gn_gossip_publisher *p)
{
    const struct gn_gossip_feeds *fs = p->feeds;
    const uint64_t key = gn_gossip_feeds_key(fs, &fs->core->config.self, p->session);
    const struct gn_gossip_feed *f = gn_gossip_feeds_find(fs, key);
    return (f && f->next > 0) || gn_gossip_feeds_replaced_next(fs, key) > 0;
}

static enum gn_err start_session(struct gn_gossip_publisher *p)
{
    struct gn_gossip_feeds *fs = p->feeds;
    while (is_session_used(p))
        p->session++;
    const struct gn_gossip_frame first = {.publisher = fs->core->config.self, .session = p->session, .number = 1};
    struct gn_gossip_feed *f = gn_gossip_feeds_start(fs, &first);
    if (!f)
        return GN_E_NO_MEMORY;
    fs->own = f;
    return GN_OK;
}

/* ---- Frames ---- */

enum frame_kind { FRAME_POST = 1U << 0, FRAME_REPEAT = 1U << 1 };

/* Signs, delivers and sends a frame with `count` messages. `kind` has flags of enum frame_kind. */
static enum gn_err publish_frame(struct gn_gossip_publisher *p, struct gn_slice data, uint32_t count, unsigned kind)
{
    struct gn_gossip_feeds *fs = p->feeds;
    const struct gn_gossip_core *c = fs->core;
    struct gn_id id;
    uint8_t sig[64];
    /* A fast publisher uses up the numbers of a session within a day. */
    const bool has_numbers = fs->own && count <= UINT32_MAX - fs->own->next;
    if (!has_numbers && start_session(p))
        return GN_E_NO_MEMORY;
    GN_CHECK(fs->own != nullptr);
    const struct gn_gossip_frame frame = {.type = count > 1U ? GN_GOSSIP_BATCH : GN_GOSSIP_MESSAGE,
                                          .topic = fs->tag,
                                          .publisher = c->config.self,
                                          .session = fs->own->session,
                                          .number = fs->own->next,
                                          .at = (uint32_t)c->wall,
                                          .count = count,
                                          .sig = gn_slice_of(sig, sizeof sig),
                                          .data = data};
    gn_gossip_signature_sign(c->env->crypto, sig, &id, &fs->target, &frame);
    uint8_t *bytes = gn_gossip_outbox_scratch(c->out);
    const size_t len = gn_gossip_frame_write(bytes, GN_GOSSIP_LONG_FRAME_MAX, &frame);
    GN_CHECK(len == GN_GOSSIP_MESSAGE_HEAD + data.len && fs->own->early.len == 0);
    struct gn_gossip_kept *m = gn_gossip_feed_keep(fs->own, &frame, &id, gn_slice_of(bytes, len));
    if (m)
        m->is_repeat = kind & FRAME_REPEAT;
    const enum gn_err err = m ? gn_gossip_broadcast_deliver(fs->own) : GN_E_NO_MEMORY;
    fs->own->posts += (kind & FRAME_POST) && !err ? count : 0;
    gn_gossip_broadcast_advance(fs->own);
    return err;
}

enum gn_err gn_gossip_publisher_close_batch(struct gn_gossip_publisher *p)
{
    struct gn_gossip_core *c = p->feeds->core;
    if (p->batch.count == 0)
        return GN_OK;
    const enum gn_err err = publish_frame(p, gn_gossip_batch_finish(&p->batch, c), p->batch.count, FRAME_POST);
    gn_timer_set(&c->timers, &p->timer, err ? c->now + BATCH_RETRY : GN_TIME_NEVER);
    if (!err)
        gn_gossip_batch_clear(&p->batch, c);
    return err;
}

static enum gn_err add_to_batch(struct gn_gossip_publisher *p, const struct gn_gossip_input *in)
{
    struct gn_gossip_core *c = p->feeds->core;
    const bool is_long = gn_ratelimit_level(&p->short_batches, c->now) == 0;
    const bool fits = gn_gossip_batch_fits(&p->batch, in->data.len, in->packer, is_long);
    if (!fits)
        (void)gn_ratelimit_take(&p->short_batches, 1, c->now);
    const enum gn_err err = fits ? GN_OK : gn_gossip_publisher_close_batch(p);
    if (err || !gn_gossip_batch_add(&p->batch, c, in->data, in->packer))
        return GN_E_NO_MEMORY;
    if (p->batch.count == 1U)
        gn_timer_set(&c->timers, &p->timer, c->now + BATCH_FOR);
    return GN_OK;
}

static enum gn_err publish_alone(struct gn_gossip_publisher *p, const struct gn_gossip_input *in)
{
    struct gn_gossip_core *c = p->feeds->core;
    uint8_t sealed[GN_GOSSIP_MESSAGE_MAX] GN_UNFILLED;
    const struct gn_slice data = in->packer ? in->packer->seal(sealed, in->packer, in->data, 1, c->env->rng) : in->data;
    if (gn_gossip_publisher_close_batch(p) ||
        publish_frame(p, data, 1, in->type == GN_GOSSIP_IN_PUBLISH ? 0 : FRAME_POST))
        return GN_E_NO_MEMORY;
    c->own_frames++;
    return GN_OK;
}

/* ---- Disputes ---- */

/* Moves the unacknowledged frames of `former` to the current session. */
static void repeat_frames(struct gn_gossip_publisher *p, struct gn_gossip_feed *former)
{
    for (const struct gn_gossip_kept *m; (m = gn_gossip_log_first(&former->log)); gn_gossip_feed_evict(former)) {
        const struct gn_slice data = gn_slice_of(m->frame + GN_GOSSIP_MESSAGE_HEAD, m->len - GN_GOSSIP_MESSAGE_HEAD);
        const uint32_t posts =
            gn_gossip_feed_count_posts(former, m->number) - gn_gossip_feed_count_posts(former, m->end);
        if (m->end > former->confirmed &&
            publish_frame(p, data, m->end - m->number, FRAME_REPEAT | (posts > 0 ? FRAME_POST : 0)))
            p->feeds->evicted += posts;
    }
}

/* A machine that resumes from a snapshot reuses numbers, so its neighbours discard its frames. It also loses all of its
 * links. A neighbour that does not dispute the feed therefore either disappears, or acknowledges the frames. In the
 * second case, the greeting may be a lie, and repeated messages would arrive twice. */
void gn_gossip_publisher_settle_dispute(struct gn_gossip_publisher *p)
{
    struct gn_gossip_feeds *fs = p->feeds;
    struct gn_gossip_feed *former = fs->own;
    uint32_t disputed = 0;
    bool has_witness = false;
    if (!former || fs->core->now < p->settle_after)
        return;
    GN_GOSSIP_EACH_LINK (i, fs) {
        disputed = (uint32_t)gn_max(disputed, former->readers[i].disputed);
        has_witness = has_witness || (fs->links[i].has_greeted && former->readers[i].disputed == 0);
    }
    if (disputed == 0 || (has_witness && former->confirmed < disputed))
        return;
    p->session = choose_session(fs->core);
    if (start_session(p))
        return;
    p->settle_after = fs->core->now + DISPUTE_PAUSE;
    if (!has_witness)
        repeat_frames(p, former);
    GN_GOSSIP_EACH_LINK (i, fs)
        former->readers[i].disputed = 0;
    gn_gossip_broadcast_advance(former);
    gn_gossip_broadcast_advance(fs->own);
}

/* ---- Messages ---- */

static bool must_wait(const struct gn_gossip_publisher *p, enum gn_gossip_input_type type)
{
    const struct gn_gossip_feed *own = p->feeds->own;
    if (!own || type == GN_GOSSIP_IN_POST_PROMPT)
        return false;
    /* The driver's own messages, such as the writes of a space, have another way, and must not wait in a backlog. */
    if (type == GN_GOSSIP_IN_PUBLISH && gn_gossip_broadcast_lacks_credit(own))
        return true;
    return own->turn_at > p->feeds->core->now || gn_gossip_window_is_full(own, p->batch.len);
}

enum gn_err gn_gossip_publisher_publish(struct gn_gossip_publisher *p, const struct gn_gossip_input *in, bool may_batch)
{
    struct gn_gossip_core *c = p->feeds->core;
    if (in->data.len + (in->packer ? in->packer->overhead : 0) > GN_GOSSIP_MESSAGE_MAX)
        return GN_E_LIMIT;
    gn_gossip_publisher_settle_dispute(p);
    if (must_wait(p, in->type))
        return GN_E_AGAIN;
    const bool is_batched = may_batch && (p->batch.count > 0 || gn_time_sub(c->now, p->published_at) < BATCH_GAP);
    const enum gn_err err = is_batched ? add_to_batch(p, in) : publish_alone(p, in);
    if (err)
        return err;
    if (may_batch)
        p->published_at = c->now;
    p->feeds->published++;
    c->counters.published++;
    return GN_OK;
}

uint64_t gn_gossip_publisher_count_unacknowledged(const struct gn_gossip_publisher *p, unsigned link)
{
    const struct gn_gossip_feed *own = p->feeds->own;
    if (!own)
        return p->batch.count;
    const uint32_t number = link == GN_GOSSIP_NO_LINK ? own->confirmed : gn_gossip_reader_position(&own->readers[link]);
    return (uint64_t)p->batch.count + gn_gossip_feed_count_posts(own, number);
}

/* ---- Creation and destruction ---- */

void gn_gossip_publisher_init(struct gn_gossip_publisher *p, struct gn_gossip_feeds *feeds)
{
    *p = (struct gn_gossip_publisher){.feeds = feeds, .session = choose_session(feeds->core)};
    gn_timer_init(&p->timer, GN_GOSSIP_TIMER_BATCH);
    gn_ratelimit_init(&p->short_batches, SHORT_BATCHES, SHORT_BATCHES, feeds->core->now);
}

void gn_gossip_publisher_fini(struct gn_gossip_publisher *p)
{
    struct gn_gossip_core *c = p->feeds->core;
    if (p->feeds->own && choose_session(c) <= p->session)
        c->spent_session = p->session;
    gn_timer_cancel(&c->timers, &p->timer);
    gn_gossip_batch_clear(&p->batch, c);
}
