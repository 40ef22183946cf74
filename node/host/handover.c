/* node/host/handover.c - hands over a stopping node's own values, and then the values that it holds. */
#include "node/host/handover.h"

#include <stdlib.h>

#include "base/os_clock.h"
#include "node/host/responders.h"
#include "node/loop/loop.h"
#include "overlay/health.h"
#include "overlay/kad/publish.h"
#include "overlay/kad/table.h"

#define REPLY_WAIT GN_MS(400) /* In a data centre, a reply is late after 300 ms. */
#define STOPPED_MIN (GN_KAD_K / 2U)

struct handover {
    struct gn_host *host;
    const struct gn_log *log;
    void (*done)(void *data);
    void *data;
    struct gn_group group;
    struct gn_alarm replies_due;
    gn_time_us until;
    size_t left; /* Number of under-replicated values when the current round started. */
};

static void finish_handover(struct handover *h)
{
    gn_group_close(&h->group, h->done, h->data);
}

static bool start_round(struct handover *h, gn_host_op_fn on_event)
{
    const struct gn_command command = {
        .type = GN_CMD_REPUBLISH, .flags = GN_CMDF_HAND_OVER, .timeout_us = gn_time_sub(h->until, gn_os_clock_now())};
    gn_op_id op = 0;
    return command.timeout_us > 0 && gn_host_command(h->host, &op, &command, on_event, h) == GN_OK;
}

/* ---- The values of other nodes ---- */

static void on_held_event(void *data, const struct gn_op_event *event)
{
    struct handover *h = data;
    if (event->type != GN_OPEV_DONE)
        return;
    if (event->err)
        GN_LOG_PLAIN(h->log, GN_LOG_WARN, "kad.handover.timeout");
    finish_handover(h);
}

static void hand_over_held(void *data)
{
    struct handover *h = data;
    const struct gn_overlay *overlay = gn_host_overlay(h->host);
    struct gn_overlay_health health;
    gn_overlay_health(overlay, &health);
    const size_t stopped = gn_overlay_peers_len(overlay) - health.responding;
    const bool may_be_last = stopped >= STOPPED_MIN && 2U * stopped >= health.responding;
    if (!may_be_last || health.responding == 0 || !start_round(h, on_held_event))
        finish_handover(h);
}

static void announce_departure(struct handover *h)
{
    const struct gn_overlay *overlay = gn_host_overlay(h->host);
    struct gn_overlay_health health;
    gn_overlay_health(overlay, &health);
    if (!health.may_serve || gn_overlay_peers_len(overlay) <= STOPPED_MIN ||
        gn_time_sub(h->until, gn_os_clock_now()) <= REPLY_WAIT) {
        finish_handover(h);
        return;
    }
    gn_host_leave(h->host);
    gn_alarm_after(&h->replies_due, REPLY_WAIT);
}

/* ---- This node's own values ---- */

static void hand_over_own(struct handover *h);

static void on_own_event(void *data, const struct gn_op_event *event)
{
    if (event->type == GN_OPEV_DONE)
        hand_over_own(data);
}

/* Starts another round if values remain and the previous round has reduced their number. */
static void hand_over_own(struct handover *h)
{
    const size_t before = h->left;
    struct gn_publish_stats stats;
    gn_overlay_publish_stats(gn_host_overlay(h->host), &stats);
    h->left = stats.values_under_replicated;
    if (h->left > 0 && h->left < before && start_round(h, on_own_event))
        return;
    if (h->left > 0)
        GN_LOG(h->log, GN_LOG_WARN, "kad.handover.incomplete", GN_F_U64("values", h->left));
    announce_departure(h);
}

void gn_handover_run(struct gn_host *host, uv_loop_t *loop, const struct gn_log *log, void (*done)(void *data),
                     void *data)
{
    struct handover *h = gn_overlay_peers_len(gn_host_overlay(host)) > 0 ? calloc(1, sizeof *h) : NULL;
    if (!h) {
        done(data);
        return;
    }
    *h = (struct handover){.host = host, .log = log, .done = done, .data = data, .left = SIZE_MAX};
    h->until = gn_time_add(gn_os_clock_now(), GN_HANDOVER_TIME_MAX);
    gn_group_init(&h->group, loop, NULL, free, h);
    gn_alarm_init(&h->replies_due, &h->group, hand_over_held, h);
    hand_over_own(h);
}
