/* overlay/gossip/publisher.c - decides when a message waits, joins a batch or is signed, and chooses the sessions. */
#include "overlay/gossip/publisher.h"

#include "base/check.h"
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
#define SESSION_MIN_S 60U /* A neighbour's greeting may be a lie, so it ends only a session of at least this age. */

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
    const struct gn_gossip_feed *f =
        gn_gossip_feeds_find(fs, gn_gossip_feeds_key(fs, &fs->core->config.self, p->session));
    return f && f->next > 0;
}

/* Makes sure that this node's feed can take `count` messages. A fast publisher uses up the numbers of a session within
 * a day. A machine that resumes from a snapshot would repeat numbers, which its neighbours would discard. */
static enum gn_err prepare_own_feed(struct gn_gossip_publisher *p, uint32_t count)
{
    struct gn_gossip_feeds *fs = p->feeds;
    const bool was_restored = fs->has_reused_numbers && fs->core->wall >= p->session + UINT64_C(0) + SESSION_MIN_S;
    fs->has_reused_numbers = false;
    if (fs->own && count <= UINT32_MAX - fs->own->next && !was_restored)
        return GN_OK;
    if (was_restored)
        p->session = choose_session(fs->core);
    while (is_session_used(p))
        p->session++;
    const struct gn_gossip_frame first = {.publisher = fs->core->config.self, .session = p->session, .number = 1};
    struct gn_gossip_feed *f = gn_gossip_feeds_start(fs, &first);
    fs->own = f ? f : fs->own;
    return f ? GN_OK : GN_E_NO_MEMORY;
}

/* ---- Frames ---- */

/* Signs, delivers and sends a frame with `count` messages. */
static enum gn_err publish_frame(struct gn_gossip_publisher *p, struct gn_slice data, uint32_t count, bool is_post)
{
    struct gn_gossip_feeds *fs = p->feeds;
    const struct gn_gossip_core *c = fs->core;
    struct gn_id id;
    uint8_t sig[64];
    if (prepare_own_feed(p, count))
        return GN_E_NO_MEMORY;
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
    const bool is_kept = gn_gossip_feed_keep(fs->own, &frame, &id, gn_slice_of(bytes, len)) != nullptr;
    const enum gn_err err = is_kept ? gn_gossip_broadcast_deliver(fs->own) : GN_E_NO_MEMORY;
    fs->own->posts += is_post && !err ? count : 0;
    gn_gossip_broadcast_advance(fs->own);
    return err;
}

enum gn_err gn_gossip_publisher_close_batch(struct gn_gossip_publisher *p)
{
    struct gn_gossip_core *c = p->feeds->core;
    if (p->batch.count == 0)
        return GN_OK;
    const enum gn_err err = publish_frame(p, gn_gossip_batch_finish(&p->batch, c), p->batch.count, true);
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
    if (gn_gossip_publisher_close_batch(p) || publish_frame(p, data, 1, in->type != GN_GOSSIP_IN_PUBLISH))
        return GN_E_NO_MEMORY;
    c->own_frames++;
    return GN_OK;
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
