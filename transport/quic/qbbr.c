#include "transport/quic/qbbr.h"

#include <stddef.h>

#include "base/minmax.h"

#define PACKET UINT64_C(1444)
#define WINDOW_MIN (4U * PACKET)
#define WINDOW_FIRST (32U * PACKET)
#define WINDOW_SMALL (256U * PACKET)
/* Number of bytes that may be sent in the initial burst (RFC 9002 section 7.7). The rest of the first window is
 * paced. */
#define BURST_FIRST (10U * PACKET)
#define BURST_MAX UINT64_C(65536)
/* Maximum rate in bytes per second, so that a rate multiplied by a time fits in 64 bits. */
#define RATE_MAX (UINT64_C(1) << 34)
#define RTT_MAX GN_SECONDS(60)

/* Pacing gains, which give the sending rate as a percentage of the estimated bandwidth. */
#define GAIN_STARTUP 200U
#define GAIN_PROBE 125U
#define GAIN_CRUISE 99U
#define GAIN_DRAIN 75U

/* The startup phase ends after this many round trips in which the delivery rate did not grow. */
#define STARTUP_ROUNDS 3U
/* Slow start ends once this many bytes in a row have waited in a queue. A rate sample shows the queue only an eighth of
 * a round trip later, and by then a long and fast path has overflowed a short queue. */
#define QUEUED_BYTES_MAX (256U * PACKET)
/* Maximum number of round trips spent draining the path's queue. Any queue that remains after that was built by
 * other flows. */
#define DRAIN_ROUNDS 3U
#define CRUISE_ROUNDS 6U
/* Minimum length of a measurement round. A shorter round would measure the operating system's scheduling delays
 * instead of the network path. */
#define ROUND_MIN GN_MS(4)
/* Extra time that the congestion window covers, to allow for late timers and delayed acknowledgements. */
#define TIMER_SLACK GN_MS(8)
/* An RTT increase of this size is more than any acknowledgement delay or the jitter of a radio link can explain. */
#define RTT_JUMP GN_MS(200)
#define MIN_RTT_LIFE GN_SECONDS(10)
#define EPOCH_BYTES (64U * PACKET) /* The loss rate is measured over at least this many bytes. */
#define HEAVY_LOSS 15U             /* A loss rate above this percentage counts as heavy loss. */
/* Percentage of the congestion window that remains after it is reduced because of packet loss, as in CUBIC. */
#define BETA 70U

static uint64_t clamp_u64(uint64_t value, uint64_t low, uint64_t high)
{
    return gn_min(gn_max(value, low), high);
}

static uint64_t percent_of(uint64_t value, unsigned percent)
{
    return value * percent / 100U;
}

static uint64_t rate_of(uint64_t bytes, gn_time_us time)
{
    return gn_min(bytes * GN_SECONDS(1) / gn_max(time, 1), RATE_MAX);
}

/* ---- The model ---- */

static uint64_t bandwidth(const struct gn_qbbr *b)
{
    return gn_max(b->rates[0], b->rates[1]);
}

static uint64_t bytes_within(const struct gn_qbbr *b, gn_time_us time)
{
    return bandwidth(b) * time / GN_SECONDS(1);
}

static uint64_t bytes_in_flight(const struct gn_qbbr *b)
{
    return b->sent - b->totals.settled;
}

/* Returns by how much an RTT may exceed min_rtt without indicating a queue. */
static gn_time_us rtt_tolerance(const struct gn_qbbr *b)
{
    /* A minimum of over a second usually includes another flow's queue, whose length varies. */
    return b->min_rtt > GN_SECONDS(1) ? b->min_rtt / 8 : clamp_u64(b->min_rtt / 8, GN_MS(4), GN_MS(16));
}

static bool shows_queue(const struct gn_qbbr *b, gn_time_us rtt)
{
    /* On a slow link, the time needed to transmit the packets of one burst noticeably increases the RTT. */
    const gn_time_us serialization = gn_min(2U * PACKET * GN_SECONDS(1) / gn_max(bandwidth(b), 1), b->min_rtt);

    return rtt > b->min_rtt + rtt_tolerance(b) + serialization;
}

static void enter_state(struct gn_qbbr *b, enum gn_qbbr_state state)
{
    b->state = state;
    b->rounds = 0;
}

static void begin_round(struct gn_qbbr *b, gn_time_us now)
{
    b->round = (struct gn_qbbr_round){.began_at = now, .min_rtt = GN_TIME_NEVER, .lost = b->totals.lost};
}

/* Returns how many bytes were lost since the totals were `then`. Losses are inferred from retransmissions. After a
 * burst of losses, only retransmissions are sent for many round trips although nothing more is lost. The result is
 * then corrected by the stream bytes that were acknowledged. */
static uint64_t lost_since(const struct gn_qbbr *b, const struct gn_qbbr_totals *then)
{
    const uint64_t settled = b->totals.settled - then->settled, lost = gn_min(b->totals.lost - then->lost, settled);

    return lost <= settled / 2 ? lost : gn_min(lost, settled - gn_min(b->totals.confirmed - then->confirmed, settled));
}

/* Takes a delivery rate sample from the newest snapshot of the totals whose packet has been acknowledged
 * (draft-cheng-iccrg-delivery-rate-estimation). */
static void sample_rate(struct gn_qbbr *b)
{
    const struct gn_qbbr_mark *m = NULL;

    while (b->marks_len > 0 && b->marks[b->marks_first].sent_at <= b->acked_sent_at) {
        m = &b->marks[b->marks_first];
        b->marks_first = (b->marks_first + 1) % GN_QBBR_MARKS;
        b->marks_len--;
    }
    if (!m) {
        return;
    }
    const uint64_t settled = b->totals.settled - m->totals.settled, lost = lost_since(b, &m->totals);
    const gn_time_us interval =
        gn_time_max(gn_time_sub(b->acked_at, m->acked_at), gn_time_sub(b->acked_sent_at, m->acked_sent_at));
    const uint64_t rate = rate_of(settled - lost, gn_time_max(interval, b->min_rtt));

    b->rates[0] = gn_max(b->rates[0], rate);
    b->round.rate = gn_max(b->round.rate, rate);
    b->round.filled = b->round.filled || !m->app_limited;
    b->queue_seen = shows_queue(b, b->recent_rtt);
    b->queue_met = b->queue_met || b->queue_seen;
    b->recent_rtt = GN_TIME_NEVER;
}

/* Records an RTT sample. If min_rtt has not been confirmed for a while, the window is reduced to half of the
 * bandwidth-delay product. That empties this connection's queue on the path, so that the minimum can be measured
 * again. */
static void sample_rtt(struct gn_qbbr *b, gn_time_us rtt, gn_time_us now)
{
    b->recent_rtt = gn_time_min(b->recent_rtt, rtt);
    b->round.min_rtt = gn_time_min(b->round.min_rtt, rtt);
    if (b->min_rtt == 0 || rtt <= b->min_rtt + b->min_rtt / 32) {
        b->min_rtt = b->min_rtt == 0 ? rtt : gn_time_min(b->min_rtt, rtt);
        b->min_rtt_at = now;
        b->probing_rtt = false;
        return;
    }
    if (!b->probing_rtt) {
        b->probing_rtt = gn_time_sub(now, b->min_rtt_at) > gn_time_max(MIN_RTT_LIFE, 10 * b->min_rtt);
        b->drained_at = GN_TIME_NEVER;
        b->probed_rtt = rtt;
        return;
    }
    b->probed_rtt = gn_time_min(b->probed_rtt, rtt);
    if (b->drained_at == GN_TIME_NEVER && bytes_in_flight(b) <= b->window) {
        b->drained_at = now;
    }
    if (b->acked_sent_at >= gn_time_add(b->drained_at, b->min_rtt / 2)) {
        if (b->probed_rtt > 2 * b->min_rtt + TIMER_SLACK) {
            /* The outdated min_rtt has kept the window too small, so return to the startup phase. */
            b->rate_before = 0;
            enter_state(b, GN_QBBR_STARTUP);
        }
        b->min_rtt = b->probed_rtt;
        b->min_rtt_at = now;
        b->probing_rtt = false;
    }
}

/* Packets that are sent on an idle connection cannot have waited in a queue of this connection. If their RTT is far
 * above min_rtt, another flow has filled a queue or the route has changed. The old min_rtt would make every later
 * sample look like congestion, so the connection starts again as a new one would. */
static void restart_if_path_changed(struct gn_qbbr *b, gn_time_us rtt, gn_time_us now)
{
    if (b->acked_sent_at < b->idle_from || b->acked_sent_at > b->idle_until + GN_MS(1)) {
        return;
    }
    b->idle_from = b->acked_sent_at + GN_MS(1); /* Later packets of the same burst have waited for the first ones. */
    if (b->min_rtt == 0 || rtt <= b->min_rtt + gn_time_max(RTT_JUMP, b->min_rtt / 8)) {
        return;
    }
    b->min_rtt = 0;
    b->rates[0] = b->rates[1] = b->rate_before = 0;
    b->recent_rtt = GN_TIME_NEVER;
    b->queue_met = false;
    b->queued_rounds = 0;
    b->queued_bytes = 0;
    b->loss_window = 0;
    b->window = WINDOW_FIRST;
    enter_state(b, GN_QBBR_STARTUP);
    begin_round(b, now);
}

/* ---- Loss ---- */

/* Discards the old rate samples after heavy packet loss. Such loss indicates a traffic policer, a very short queue
 * or a sudden fall in capacity. */
static void check_heavy_loss(struct gn_qbbr *b)
{
    const uint64_t settled = b->totals.settled - b->epoch.settled, lost = lost_since(b, &b->epoch);

    if (settled < EPOCH_BYTES) {
        return;
    }
    b->epoch = b->totals;
    if (lost <= percent_of(settled, HEAVY_LOSS)) {
        return;
    }
    b->rates[0] = b->rates[1] = gn_max(b->round.rate, percent_of(bandwidth(b), lost > settled / 2 ? BETA / 2 : BETA));
    if (b->state == GN_QBBR_STARTUP) {
        b->rate_before = bandwidth(b);
        enter_state(b, GN_QBBR_DRAIN);
    }
}

/* Updates the limit on bytes in flight that packet loss imposes. While the path has a persistent queue, the limit
 * follows additive increase and multiplicative decrease. Otherwise it grows quickly. */
static void update_loss_window(struct gn_qbbr *b, gn_time_us now)
{
    b->queued_rounds = shows_queue(b, b->round.min_rtt) ? b->queued_rounds + 1 : 0;
    if (b->queued_rounds >= 2 && b->totals.lost > b->round.lost && b->round.began_at > b->reduced_at) {
        b->loss_window = gn_max(percent_of(b->round.in_flight, BETA), gn_max(gn_qbbr_bdp(b), WINDOW_MIN));
        b->reduced_at = now;
    } else if (b->loss_window > 2 * b->window) {
        b->loss_window = 0;
    } else if (b->loss_window > 0) {
        b->loss_window += gn_max(b->loss_window / (b->queued_rounds > 0 ? 128U : 8U), PACKET);
    }
}

/* ---- The state machine ---- */

/* A few packets cannot have built a queue. Their acknowledgements usually wait behind an upload of the peer. */
static void end_startup_round(struct gn_qbbr *b)
{
    if (bandwidth(b) >= percent_of(b->rate_before, 120)) {
        b->rate_before = bandwidth(b);
        b->rounds = 0;
    } else if (b->round.filled || (b->queued_rounds > 0 && b->round.in_flight >= WINDOW_MIN)) {
        b->rounds++;
    }
    if (b->rounds >= (b->queued_rounds >= 2 ? 1U : STARTUP_ROUNDS)) {
        b->rate_before = bandwidth(b);
        enter_state(b, GN_QBBR_DRAIN);
    }
}

static void begin_probe(struct gn_qbbr *b)
{
    if (b->cycle_filled) {
        /* Discard old rate samples only if this cycle had enough data to send. Otherwise its low rate does not show
         * that the path has become slower. */
        b->rates[1] = b->rates[0];
        b->rates[0] = 0;
        b->cycle_filled = false;
    }
    b->rate_before = bandwidth(b);
    enter_state(b, GN_QBBR_PROBE);
}

static void end_round(struct gn_qbbr *b, gn_time_us now)
{
    update_loss_window(b, now);
    b->cycle_filled = b->cycle_filled || b->round.filled;
    switch (b->state) {
    case GN_QBBR_STARTUP:
        end_startup_round(b);
        break;
    case GN_QBBR_DRAIN:
        if (++b->rounds >= DRAIN_ROUNDS) {
            enter_state(b, GN_QBBR_CRUISE);
        }
        break;
    case GN_QBBR_CRUISE:
        /* The effect of a bandwidth probe is seen one round trip later. If the probe found more bandwidth, probe
         * again immediately. */
        if (++b->rounds >= CRUISE_ROUNDS || (!b->queue_seen && bandwidth(b) >= percent_of(b->rate_before, 112))) {
            begin_probe(b);
        }
        break;
    case GN_QBBR_PROBE:
        enter_state(b, GN_QBBR_DRAIN);
        break;
    }
    check_heavy_loss(b);
    begin_round(b, now);
}

/* ---- Outputs ---- */

static unsigned pacing_gain(const struct gn_qbbr *b)
{
    switch (b->state) {
    case GN_QBBR_STARTUP:
        return GAIN_STARTUP;
    case GN_QBBR_DRAIN:
        return GAIN_DRAIN;
    case GN_QBBR_CRUISE:
        return GAIN_CRUISE;
    case GN_QBBR_PROBE:
        break;
    }
    return GAIN_PROBE;
}

static bool in_slow_start(const struct gn_qbbr *b)
{
    return b->state == GN_QBBR_STARTUP && !b->queue_met;
}

/* Returns the congestion window for the startup phase. It grows as in TCP slow start, except that a small window
 * triples. Once a queue has appeared, the window is 1.5 times the bandwidth-delay product (BDP). That lets the rate
 * grow by half in each round trip and limits the queue to half a BDP. */
static uint64_t startup_window(const struct gn_qbbr *b, uint64_t newly_settled)
{
    if (b->queue_met) {
        return bytes_within(b, b->min_rtt * 3 / 2 + TIMER_SLACK) + WINDOW_MIN;
    }
    const uint64_t grown = b->window + (b->window < WINDOW_SMALL ? 2U : 1U) * newly_settled;

    return gn_max(gn_min(grown, bytes_within(b, 4 * b->min_rtt + TIMER_SLACK) + 2U * WINDOW_FIRST), WINDOW_FIRST);
}

static void set_outputs(struct gn_qbbr *b, uint64_t newly_settled)
{
    uint64_t window = b->state == GN_QBBR_STARTUP ? startup_window(b, newly_settled)
                                                  : bytes_within(b, 2 * b->min_rtt + TIMER_SLACK) + WINDOW_MIN;
    const uint64_t rate = in_slow_start(b) ? rate_of(window, b->min_rtt) : bandwidth(b);

    if (b->loss_window > 0) {
        window = gn_min(window, b->loss_window);
    }
    if (b->probing_rtt) {
        window = gn_min(window, gn_qbbr_bdp(b) / 2);
    }
    b->window = clamp_u64(window, WINDOW_MIN, GN_QBBR_WINDOW_MAX);
    b->pacing_rate = gn_max(percent_of(rate, pacing_gain(b)), rate_of(PACKET, b->min_rtt + TIMER_SLACK));
}

void gn_qbbr_init(struct gn_qbbr *b)
{
    *b = (struct gn_qbbr){.window = WINDOW_FIRST, .recent_rtt = GN_TIME_NEVER, .app_limited_until = 1};
    begin_round(b, 0);
}

gn_time_us gn_qbbr_send_at(const struct gn_qbbr *b)
{
    return bytes_in_flight(b) < (b->pacing_rate > 0 ? b->window : BURST_FIRST) ? b->send_at : GN_TIME_NEVER;
}

gn_time_us gn_qbbr_resend_at(const struct gn_qbbr *b)
{
    return bytes_in_flight(b) < (b->pacing_rate > 0 ? 2U * b->window : BURST_FIRST) ? b->send_at : GN_TIME_NEVER;
}

uint64_t gn_qbbr_burst(const struct gn_qbbr *b)
{
    const uint64_t millisecond = clamp_u64(b->pacing_rate / 1000U, 2U * PACKET, BURST_MAX);

    return gn_min(millisecond, b->window - gn_min(bytes_in_flight(b), b->window));
}

static void add_mark(struct gn_qbbr *b, gn_time_us now)
{
    const uint32_t next = (b->marks_first + b->marks_len) % GN_QBBR_MARKS;
    const struct gn_qbbr_mark *last = &b->marks[(next + GN_QBBR_MARKS - 1) % GN_QBBR_MARKS];
    const gn_time_us spacing = gn_time_sub(b->acked_at, b->acked_sent_at) / 8;

    if (b->marks_len == GN_QBBR_MARKS || (b->marks_len > 0 && now <= gn_time_add(last->sent_at, spacing))) {
        return;
    }
    const bool idle = bytes_in_flight(b) == 0;

    b->marks[next] = (struct gn_qbbr_mark){.sent_at = now,
                                           .acked_at = idle ? now : b->acked_at,
                                           .acked_sent_at = idle ? now : b->acked_sent_at,
                                           .totals = b->totals,
                                           .app_limited = b->totals.settled <= b->app_limited_until || b->probing_rtt};
    b->marks_len++;
}

void gn_qbbr_sent(struct gn_qbbr *b, uint64_t bytes, uint64_t retransmitted, gn_time_us now)
{
    b->totals.lost += retransmitted;
    add_mark(b, now);
    if (bytes_in_flight(b) < PACKET) {
        b->idle_from = b->was_busy ? now : b->idle_from;
        b->idle_until = now;
    }
    b->was_busy = bytes_in_flight(b) + bytes >= PACKET;
    b->sent += bytes;
    b->round.in_flight = gn_max(b->round.in_flight, bytes_in_flight(b));
    if (b->pacing_rate == 0) {
        return;
    }
    /* Timers fire late, so the pacer may catch up on a limited amount of unused sending time. Bytes that are sent
     * early always delay the following packets. */
    gn_time_us credit = clamp_u64(b->min_rtt / 4, GN_MS(2), GN_MS(10));

    if (in_slow_start(b)) {
        credit = gn_time_max(credit, BURST_FIRST * GN_SECONDS(1) / b->pacing_rate);
    }
    b->send_at = gn_time_max(b->send_at, gn_time_sub(now, credit)) + bytes * GN_SECONDS(1) / b->pacing_rate;
}

void gn_qbbr_app_limited(struct gn_qbbr *b)
{
    b->app_limited_until = b->sent;
}

void gn_qbbr_settled(struct gn_qbbr *b, uint64_t in_flight, gn_time_us rtt, gn_time_us now)
{
    const uint64_t newly_settled = bytes_in_flight(b) - gn_min(in_flight, bytes_in_flight(b));

    b->totals.settled += newly_settled;
    if (rtt == 0) {
        return;
    }
    rtt = gn_time_min(rtt, RTT_MAX);
    b->acked_at = now;
    b->acked_sent_at = gn_time_max(b->acked_sent_at, gn_time_sub(now, rtt));
    restart_if_path_changed(b, rtt, now);
    sample_rtt(b, rtt, now);
    sample_rate(b);
    b->queued_bytes = shows_queue(b, rtt) ? b->queued_bytes + newly_settled : 0;
    b->queue_met = b->queue_met || b->queued_bytes >= QUEUED_BYTES_MAX;
    if (b->acked_sent_at >= b->round.began_at && gn_time_sub(now, b->round.began_at) >= ROUND_MIN) {
        end_round(b, now);
    }
    if (b->state == GN_QBBR_DRAIN &&
        bytes_in_flight(b) <= bytes_within(b, b->min_rtt + rtt_tolerance(b) / 2) + WINDOW_MIN / 2) {
        enter_state(b, GN_QBBR_CRUISE);
    }
    set_outputs(b, newly_settled);
}

void gn_qbbr_confirmed(struct gn_qbbr *b, uint64_t bytes)
{
    b->totals.confirmed += bytes;
}

void gn_qbbr_lost(struct gn_qbbr *b, uint64_t bytes)
{
    b->totals.lost += bytes;
}

uint64_t gn_qbbr_bdp(const struct gn_qbbr *b)
{
    return bytes_within(b, b->min_rtt);
}
