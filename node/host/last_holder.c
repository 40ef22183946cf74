/* node/host/last_holder.c - counts the neighbours that stay, and republishes the held values if they are few. */
#include "node/host/last_holder.h"

#include "base/os_clock.h"
#include "node/host/host.h"
#include "overlay/kad/lookup/holders.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/kad/table/table.h"
#include "overlay/overlay.h"

#define CHECK_INTERVAL GN_MS(400)
/* A server may be the last holder if at least this many of its peers, and half of all its peers, have stopped. */
#define STOPPED_MIN (GN_KAD_K / 2U)

static uint64_t count_failures(const struct gn_last_holder *h)
{
    struct gn_publish_stats stats;
    gn_overlay_publish_stats(gn_host_overlay(h->host), &stats);
    return stats.failed;
}

static void finish_held(struct gn_last_holder *h, enum gn_err err)
{
    if (err)
        GN_LOG(h->log, GN_LOG_WARN, "kad.handover.failed", GN_F_ERR("err", err));
    gn_alarm_stop(&h->check);
    h->done(h->data);
}

static void on_held_event(void *data, const struct gn_op_event *event)
{
    struct gn_last_holder *h = data;
    if (event->type == GN_OPEV_DONE)
        finish_held(h, !event->err && count_failures(h) > h->failures ? GN_E_REFUSED : event->err);
}

static enum gn_err republish_held(struct gn_last_holder *h)
{
    const struct gn_command command = {
        .type = GN_CMD_REPUBLISH, .flags = GN_CMDF_HAND_OVER, .timeout_us = gn_time_sub(h->until, gn_os_clock_now())};
    h->failures = count_failures(h);
    return command.timeout_us > 0 ? gn_host_command(h->host, &h->op, &command, on_held_event, h) : GN_E_TIMEOUT;
}

/* The full servers of a small network refuse each other's values, so each of them may have the only copy. */
static bool may_be_last_holder(const struct gn_last_holder *h, uint64_t stopped)
{
    return (stopped >= STOPPED_MIN && 2U * stopped >= h->peers) ||
           (h->is_store_full && h->peers > 0 && h->peers <= GN_HOLDERS_MAX);
}

static void check_neighbours(void *data)
{
    struct gn_last_holder *h = data;
    const struct gn_overlay *overlay = gn_host_overlay(h->host);
    struct gn_overlay_health health;
    gn_overlay_health(overlay, &health);
    const uint64_t stopped = gn_time_sub(h->peers + health.notices_pending, health.responding);
    if (h->op != 0) {
        if (health.responding == 0)
            gn_host_cancel(h->host, h->op);
    } else if (!may_be_last_holder(h, stopped)) {
        finish_held(h, GN_OK);
    } else if (health.notices_pending == 0) {
        const enum gn_err err = health.responding > 0 ? republish_held(h) : GN_E_UNREACHABLE;
        if (err)
            finish_held(h, err);
    }
}

void gn_last_holder_run(struct gn_last_holder *h, struct gn_group *group)
{
    const struct gn_overlay *overlay = gn_host_overlay(h->host);
    struct gn_overlay_health health;
    gn_overlay_health(overlay, &health);
    h->peers = gn_overlay_peers_len(overlay);
    if (!health.may_serve || !gn_overlay_is_server(overlay) || !may_be_last_holder(h, gn_time_sub(h->peers, 1))) {
        h->done(h->data);
        return;
    }
    gn_host_leave(h->host);
    gn_alarm_init(&h->check, group, check_neighbours, h);
    gn_alarm_repeat(&h->check, CHECK_INTERVAL, CHECK_INTERVAL);
}

bool gn_last_holder_is_running(const struct gn_last_holder *h)
{
    return gn_alarm_is_set(&h->check);
}
