/* node/observe/health.c - compares the state of the DHT and the topics with their recent history. */
#include "node/observe/health.h"

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "node/topics/topics.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/kad/table/table.h"
#include "overlay/overlay.h"
#include "transport/link/link_info.h"

#define PEAK_PERIOD GN_MINUTES(30)
#define PEAK_MIN 5U /* In a smaller network, single nodes that stop would look like a collapse. */
/* The responding peers are counted exactly, but a large network replaces them from its survivors. The size estimate
 * works for any network, but needs many lookups and has an error of up to 20%. */
#define RESPONDING_FALL_PERCENT 34U
#define SIZE_FALL_PERCENT 40U
#define SIZE_SAMPLES_MIN 8U
#define SCALE_DOWN_TIME GN_MINUTES(30) /* The routing table and the estimate need time to follow a scale-down. */
#define LOST_RECENT GN_HOURS(1)
#define VERIFY_AFTER GN_SECONDS(30)
#define VERIFY_CANDIDATES 16U

/* Returns the percentage by which `now` is below the peak, or 0 if that is less than `threshold`. */
static uint64_t fall_percent(uint64_t now, uint64_t peak, uint64_t previous_peak, unsigned threshold)
{
    const uint64_t most = peak > previous_peak ? peak : previous_peak;
    const uint64_t percent = most >= PEAK_MIN ? (most - now) * 100U / most : 0;
    return percent >= threshold ? percent : 0;
}

static uint64_t sample_shrinkage(struct gn_health *h, const struct gn_overlay *overlay, uint64_t responding,
                                 gn_time_us now)
{
    struct gn_health_peak *peak = &h->peaks[0];
    unsigned samples = 0;
    const uint64_t estimate = gn_overlay_network_size(overlay, &samples);
    const uint64_t size = samples >= SIZE_SAMPLES_MIN ? estimate : 0;
    if (h->peak_began == 0) { /* The first sample also accounts for the peers that have vanished without a notice. */
        peak->responding = gn_time_sub(gn_overlay_peers_len(overlay) + gn_overlay_counters(overlay)->contacts_dropped,
                                       gn_overlay_departures(overlay));
        h->peak_began = now;
    } else if (gn_time_sub(now, h->peak_began) >= PEAK_PERIOD) {
        h->peaks[1] = *peak;
        *peak = (struct gn_health_peak){0};
        h->peak_began = now;
    }
    peak->responding = responding > peak->responding ? responding : peak->responding;
    peak->size = size > peak->size ? size : peak->size;
    const uint64_t peers = fall_percent(responding, peak->responding, h->peaks[1].responding, RESPONDING_FALL_PERCENT);
    const uint64_t nodes = size > 0 ? fall_percent(size, peak->size, h->peaks[1].size, SIZE_FALL_PERCENT) : 0;
    return peers > nodes ? peers : nodes;
}

uint64_t gn_health_missing_peers(uint64_t responding, uint64_t others)
{
    const uint64_t expected = others < GN_KAD_K ? others : GN_KAD_K;
    return expected >= PEAK_MIN && responding > 0 && 2U * responding < expected ? expected - responding : 0;
}

static size_t count_connected(struct gn_host *host)
{
    const struct gn_links *links = gn_host_links(host);
    return links ? gn_link_info_count(links, false) + gn_link_info_count(links, true) : 0;
}

uint64_t gn_health_missing_servers(struct gn_host *host)
{
    const size_t connected = count_connected(host);
    const size_t known = gn_overlay_peers_len(gn_host_overlay(host));
    return connected >= GN_KAD_K / 2U ? gn_health_missing_peers(known + 1U, connected + 1U) : 0;
}

bool gn_health_is_cut_off(const struct gn_overlay *overlay)
{
    struct gn_overlay_health dht;
    gn_overlay_health(overlay, &dht);
    return dht.is_cut_off;
}

static uint64_t count_missing(const struct gn_overlay *overlay, const struct gn_overlay_health *dht,
                              const struct gn_bootstrap *bootstrap)
{
    const uint64_t found = gn_max(gn_time_sub(gn_overlay_network_size(overlay, NULL), 1), dht->responding);
    const uint64_t named = bootstrap ? gn_bootstrap_named_nodes(bootstrap) : 0;
    const uint64_t missing = gn_health_missing_peers(dht->responding, gn_max(found, named));
    if (gn_health_is_cut_off(overlay))
        return dht->unreached;
    /* A part of a fleet that has never reached the rest can still have enough peers for all copies. */
    if (missing == 0 && dht->responding > 0 && 2U * named > 3U * found &&
        gn_bootstrap_silent_addrs(bootstrap) > PEAK_MIN)
        return named - dht->responding;
    return missing;
}

void gn_health_sample(struct gn_health *h, struct gn_api_health *out, struct gn_host *host,
                      const struct gn_bootstrap *bootstrap, const struct gn_topics *topics)
{
    const struct gn_overlay *overlay = gn_host_overlay(host);
    const struct gn_topics_counters messages = topics ? *gn_topics_counters(topics) : (struct gn_topics_counters){0};
    const gn_time_us now = gn_os_clock_now();
    struct gn_overlay_health dht;
    struct gn_publish_stats records;
    gn_overlay_health(overlay, &dht);
    enum gn_err err = GN_OK;
    if (bootstrap && gn_overlay_peers_len(overlay) == 0 && gn_bootstrap_failure(bootstrap, &err))
        dht.isolated = true;
    else if (dht.isolated && bootstrap && gn_bootstrap_others(bootstrap) == 0)
        dht.isolated = count_connected(host) <= gn_overlay_peers_len(overlay); /* The last server still has clients. */
    gn_overlay_publish_stats(overlay, &records);
    const bool is_scaling_down = h->scaled_down_at && now - h->scaled_down_at < SCALE_DOWN_TIME;
    /* The network has not shrunk if the table has removed clients, or its surplus nodes. */
    if (is_scaling_down || h->declined != dht.declined || (!h->was_wide && !dht.is_narrow)) {
        h->peaks[0] = h->peaks[1] = (struct gn_health_peak){0};
        h->peak_began = now;
    }
    h->declined = dht.declined;
    h->was_wide = !dht.is_narrow;
    const uint64_t shrunk = sample_shrinkage(h, overlay, dht.responding, now);
    const uint64_t missing = count_missing(overlay, &dht, bootstrap);
    const uint64_t lost = messages.missed + messages.dropped;
    h->lost_at = lost > h->lost ? now : h->lost_at;
    h->lost = lost;
    *out = (struct gn_api_health){.isolated = dht.isolated,
                                  .peers_responding = dht.isolated ? 0 : dht.responding,
                                  .peers_missing =
                                      dht.isolated ? 0 : gn_time_max(missing, gn_health_missing_servers(host)),
                                  .shrunk_percent = dht.isolated ? 0 : shrunk,
                                  .under_replicated = records.under_replicated,
                                  .messages_lost = lost,
                                  .messages_unheard = messages.unheard,
                                  .lost_recently = lost > 0 && gn_time_sub(now, h->lost_at) < LOST_RECENT};
}

static void find_own_id(struct gn_host *host)
{
    const struct gn_command find = {.type = GN_CMD_FIND, .target = *gn_host_id(host)};
    gn_op_id op = 0;
    (void)!gn_host_command(host, &op, &find, NULL, NULL);
}

static void on_ping_event(void *host, const struct gn_op_event *event)
{
    if (event->type == GN_OPEV_DONE && event->err == GN_E_TIMEOUT)
        find_own_id(host);
}

void gn_health_verify(struct gn_health *h, struct gn_host *host)
{
    const struct gn_overlay *overlay = gn_host_overlay(host);
    const gn_time_us now = gn_os_clock_now();
    struct gn_peer_info peers[VERIFY_CANDIDATES];
    struct gn_overlay_health dht;
    gn_overlay_health(overlay, &dht);
    if (gn_health_is_cut_off(overlay) && gn_time_sub(now, h->verified_at) >= VERIFY_AFTER) {
        h->verified_at = now;
        find_own_id(host); /* The peers may have stopped naming the silent nodes. */
    }
    if (gn_time_sub(now, gn_time_max(dht.heard_at, h->verified_at)) < VERIFY_AFTER)
        return;
    const size_t len = gn_overlay_peers(overlay, peers, GN_ARRAY_LEN(peers));
    if (len == 0)
        return;
    const struct gn_peer_info *oldest = &peers[0];
    for (size_t i = 1; i < len && i < GN_ARRAY_LEN(peers); i++)
        oldest = peers[i].last_seen < oldest->last_seen ? &peers[i] : oldest;
    const struct gn_command ping = {.type = GN_CMD_PING, .contact = oldest->contact};
    gn_op_id op = 0;
    if (gn_host_command(host, &op, &ping, on_ping_event, host) == GN_OK)
        h->verified_at = now;
}
