#include "transport/quic/qwindow.h"

#include "base/minmax.h"
#include "transport/budget/budget.h"
#include "transport/quic/qtimer.h"

#define SHARE_MIN UINT64_C(16384)
#define ONEWAY UINT64_C(65536)
/* On a path with a large bandwidth-delay product, stream windows may exceed config.stream_window. This is the
 * maximum total excess for the streams of one connection. The whole endpoint may use four times as much. */
#define EXTRA_MAX (UINT64_C(26) * 1024U * 1024U)
/* The peer's flow control limit is raised whenever this many bytes have been consumed, so that a large window stays
 * nearly fully open. */
#define STEP_MAX (UINT64_C(512) * 1024U)
/* Target size of the receive window, as a multiple of the bandwidth-delay product. A packet that is lost twice
 * blocks three round trips of data, and the sender also needs headroom to speed up. */
#define BDPS 6U
#define FAST 4U /* If half a window is consumed within this many round trips, the window may be the bottleneck. */

uint64_t gn_qwindow_share(const struct gn_qengine_config *c)
{
    const uint64_t share = gn_max(c->conn_window / c->streams_max, SHARE_MIN);

    return gn_min(share, gn_min(c->stream_window_first, c->stream_window));
}

uint64_t gn_qwindow_share_oneway(const struct gn_qengine_config *c)
{
    return gn_min(ONEWAY, c->stream_window);
}

static void set_window(struct gn_qstream *s, uint64_t window)
{
    s->link->windows = s->link->windows - s->window + window;
    s->window = window;
}

static void set_extra(struct gn_qstream *s, uint64_t extra)
{
    struct gn_qengine_link *link = s->link;

    link->q->extra_windows = link->q->extra_windows - s->extra + extra;
    link->extra_windows = link->extra_windows - s->extra + extra;
    s->extra = extra;
}

void gn_qwindow_open(struct gn_qstream *s)
{
    const struct gn_qengine *q = s->link->q;

    s->share = ngtcp2_is_bidi_stream(s->id) ? gn_qwindow_share(&q->config) : gn_qwindow_share_oneway(&q->config);
    s->granted_at = s->metered_at = q->now;
    set_window(s, s->share);
}

void gn_qwindow_close(struct gn_qstream *s)
{
    set_window(s, 0);
    set_extra(s, 0);
}

/* Returns the largest window that the stream may have now. The stream may use capacity that other streams leave
 * free, but all get equal shares when the connection's window is nearly used up. */
static uint64_t largest_window(const struct gn_qstream *s)
{
    const struct gn_qengine_link *link = s->link;
    const struct gn_budget *budget = link->q->config.budget;
    const uint64_t most = budget ? gn_budget_window(budget, GN_BUDGET_DOWN) : UINT64_MAX;
    const uint64_t all = link->q->config.conn_window, others = link->windows - s->window;
    const bool crowded = link->windows > all - all / 4U;
    const uint64_t room = crowded ? all / gn_map_len(&link->streams) : others < all ? all - others : 0;

    return gn_max(s->share, gn_min(gn_min(room, most), link->q->config.stream_window));
}

static void extend_window(struct gn_qstream *s, uint64_t more)
{
    s->granted_at = s->link->q->now;
    (void)ngtcp2_conn_extend_max_stream_offset(s->link->conn, s->id, more);
}

void gn_qwindow_widen(struct gn_qstream *s)
{
    const uint64_t first = s->link->q->config.stream_window_first;

    if (s->in_over || s->fin_received || s->window >= first) {
        return;
    }
    const uint64_t window = gn_min(first, largest_window(s));

    if (window > s->window) {
        extend_window(s, window - s->window);
        set_window(s, window);
    }
}

void gn_qwindow_received(struct gn_qstream *s, uint64_t len)
{
    ngtcp2_conn_extend_max_offset(s->link->conn, len);
    /* Some readers consume nothing until a whole message has arrived. */
    if (2U * (s->received - s->consumed) >= s->window) {
        gn_qwindow_widen(s);
    }
}

static bool is_fast(const struct gn_qstream *s)
{
    ngtcp2_conn_info info;

    ngtcp2_conn_get_conn_info(s->link->conn, &info);
    const gn_time_us limit = FAST * info.smoothed_rtt / NGTCP2_MICROSECONDS;

    return gn_time_sub(s->link->q->now, s->granted_at) < limit * gn_min(2U * s->due, s->window) / s->window;
}

/* Returns true if the bandwidth limit allows the peer's flow control window to be extended now. Otherwise schedules
 * a retry. */
static bool may_extend(const struct gn_qstream *s)
{
    struct gn_qengine_link *link = s->link;
    const gn_time_us now = link->q->now;
    const gn_time_us at =
        link->q->config.budget ? gn_budget_ready(link->q->config.budget, GN_BUDGET_DOWN, &link->peer, now) : now;

    if (at > now) {
        gn_qtimer_hold(link, at);
    }
    return at <= now;
}

void gn_qwindow_consumed(struct gn_qstream *s, uint64_t len)
{
    s->consumed += len;
    s->due += len;
    gn_qwindow_resume(s);
}

/* Enlarges the receive window if it holds less data than the application consumes in BDPS round trips. */
static void grow_with_bdp(struct gn_qstream *s)
{
    struct gn_qengine_link *link = s->link;
    struct gn_qengine *q = link->q;
    const gn_time_us elapsed = gn_time_sub(q->now, s->metered_at);
    ngtcp2_conn_info info;

    ngtcp2_conn_get_conn_info(link->conn, &info);
    const gn_time_us rtt = info.min_rtt / NGTCP2_MICROSECONDS;

    if (elapsed <= rtt) {
        return;
    }
    const uint64_t needed = BDPS * (s->consumed - s->metered) * rtt / elapsed, has = s->window + s->extra;
    const uint64_t free = gn_min(EXTRA_MAX - link->extra_windows, 4U * EXTRA_MAX - q->extra_windows);
    const bool limited = q->config.budget && gn_budget_window(q->config.budget, GN_BUDGET_DOWN) != UINT64_MAX;

    s->metered = s->consumed;
    s->metered_at = q->now;
    if (needed <= has || limited || s->window < largest_window(s)) {
        return;
    }
    const uint64_t more = gn_min(needed - has, free);

    set_extra(s, s->extra + more);
    extend_window(s, more);
    /* Enlarge the connection's window to match. The first time, add half of conn_window on top, because ngtcp2
     * extends that window only after half of it has been used. */
    if (link->extra_windows > link->extra_credit) {
        ngtcp2_conn_extend_max_offset(link->conn, link->extra_windows - link->extra_credit +
                                                      (link->extra_credit == 0 ? q->config.conn_window / 2 : 0));
        link->extra_credit = link->extra_windows;
    }
}

void gn_qwindow_resume(struct gn_qstream *s)
{
    /* Grant credit in large steps, to avoid a MAX_STREAM_DATA frame for every few bytes. */
    if (s->forgotten || s->in_over || s->due <= gn_min(s->window / 2, STEP_MAX) || !may_extend(s)) {
        return;
    }
    const uint64_t max = largest_window(s);
    uint64_t window =
        gn_min(is_fast(s) ? gn_max(2U * s->window, s->link->q->config.stream_window_first) : s->window, max);

    /* The window cannot shrink below the limit that the peer has already been given. */
    window = gn_max(window, s->window - gn_min(s->due, s->window));
    extend_window(s, s->due + window - s->window);
    s->due = 0;
    set_window(s, window);
    if (s->link->q->stream_window_grows) {
        grow_with_bdp(s);
    }
}
