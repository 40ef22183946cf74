/* node/host/handover.c - repeats the hand-over of under-replicated values while it makes progress. */
#include "node/host/handover.h"

#include "base/os_clock.h"
#include "overlay/kad/publish/publish.h"

struct handover {
    struct gn_host *host;
    const struct gn_log *log;
    void (*done)(void *data);
    void *data;
    gn_time_us until;
    size_t left; /* Number of under-replicated values when the current round started. */
};

static size_t count_values(struct gn_host *host)
{
    struct gn_publish_stats stats;
    gn_overlay_publish_stats(gn_host_overlay(host), &stats);
    return stats.values_under_replicated;
}

static bool start_round(struct handover *h);

static void on_round_event(void *data, const struct gn_op_event *event)
{
    struct handover *h = data;
    if (event->type != GN_OPEV_DONE || start_round(h))
        return;
    const struct handover ended = *h;
    gn_alloc_free(gn_alloc_default(), h);
    ended.done(ended.data);
}

/* Starts another round if values remain and the previous round has reduced their number. Returns false otherwise. */
static bool start_round(struct handover *h)
{
    const size_t before = h->left;
    const struct gn_command command = {
        .type = GN_CMD_REPUBLISH, .flags = GN_CMDF_HAND_OVER, .timeout_us = gn_time_sub(h->until, gn_os_clock_now())};
    gn_op_id op = 0;
    h->left = count_values(h->host);
    if (h->left == 0)
        return false;
    if (h->left < before && command.timeout_us > 0 &&
        gn_host_command(h->host, &op, &command, on_round_event, h) == GN_OK)
        return true;
    GN_LOG(h->log, GN_LOG_WARN, "kad.handover.incomplete", GN_F_U64("values", h->left));
    return false;
}

void gn_handover_run(struct gn_host *host, const struct gn_log *log, void (*done)(void *data), void *data)
{
    const bool has_peers = gn_overlay_peers_len(gn_host_overlay(host)) > 0;
    struct handover *h = has_peers ? gn_alloc_zeroed(gn_alloc_default(), 1, sizeof *h) : NULL;
    if (h) {
        *h = (struct handover){.host = host, .log = log, .done = done, .data = data, .left = SIZE_MAX};
        h->until = gn_time_add(gn_os_clock_now(), GN_HANDOVER_TIME_MAX);
        if (start_round(h))
            return;
    }
    gn_alloc_free(gn_alloc_default(), h);
    done(data);
}
