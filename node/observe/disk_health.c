/* node/observe/disk_health.c - combines the free space of the data folder with the statistics of commits. */
#include "node/observe/disk_health.h"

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
