/* node/observe/disk_health.c - combines the free space of the data folder with the statistics of commits. */
#include "node/observe/disk_health.h"

#include "base/check.h"
#include "base/units.h"

void gn_disk_health_log(struct gn_disk_health *d, const char *data_dir, const struct gn_log *log)
{
    const gn_time_us slow_us = gn_commit_meter_read(&d->meter).slow_us;
    const bool is_full = gn_machine_is_disk_full(data_dir);
    if (is_full && !d->was_full)
        GN_LOG(log, GN_LOG_WARN, "store.disk.full", GN_F_STR("path", data_dir));
    if (slow_us > 0 && !d->was_slow)
        GN_LOG(log, GN_LOG_WARN, "store.disk.slow", GN_F_STR("path", data_dir),
               GN_F_U64("commit_ms", slow_us / GN_MS(1)));
    d->was_full = is_full;
    d->was_slow = slow_us > 0;
}

void gn_disk_health_emit(struct gn_disk_health *d, const char *data_dir, gn_api_metric_fn emit, void *data)
{
    static const double bounds[GN_COMMIT_BUCKETS] = {0.001, 0.01, 0.1, 1, 10};
    const struct gn_commit_stats stats = gn_commit_meter_read(&d->meter);
    const struct gn_api_histogram durations = {bounds, stats.buckets, GN_COMMIT_BUCKETS, stats.commits,
                                               (double)stats.total_us / 1e6};
    const struct gn_api_metric metrics[] = {
        {"ghostnet_store_commits_total", "Commits to the databases of records, spaces and folders.", GN_API_COUNTER,
         .value = (double)stats.commits},
        {"ghostnet_store_errors_total", "Failed writes to the databases.", GN_API_COUNTER,
         .value = (double)stats.errors},
        {"ghostnet_store_commit_duration_seconds", "Duration of the commits to the databases.", GN_API_HISTOGRAM,
         .histogram = &durations},
        {"ghostnet_disk_slow", "1 if three commits of the last five minutes took over a second each.", GN_API_GAUGE,
         .value = stats.slow_us > 0},
        {"ghostnet_disk_full", "1 if the disk of the data folder has less than 64 MiB free.", GN_API_GAUGE,
         .value = gn_machine_is_disk_full(data_dir)},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(metrics); i++)
        emit(data, &metrics[i]);
}

void gn_disk_health_check(struct gn_disk_health *d, const char *data_dir, struct gn_machine_report *r)
{
    const gn_time_us slow_us = gn_commit_meter_read(&d->meter).slow_us;
    char took[GN_UNITS_TEXT_MAX];
    gn_machine_check_disk(r, data_dir);
    gn_units_show_duration(took, slow_us);
    if (slow_us > 0)
        gn_machine_say(r, "commits", "warn", "check whether the disk is throttled, busy or failing",
                       "the disk is slow, which delays all requests. A recent commit took %s", took);
}
