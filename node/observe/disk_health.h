/* node/observe/disk_health.h - reports a full or slow disk in the log and in `doctor`. */
#ifndef GN_NODE_OBSERVE_DISK_HEALTH_H
#define GN_NODE_OBSERVE_DISK_HEALTH_H

#include "base/log.h"
#include "node/system/checks.h"
#include "storage/store/os_commit_meter.h"

struct gn_disk_health {
    struct gn_commit_meter meter; /* The stores of the records, the spaces and the folders share this meter. */
    bool was_full, was_slow;      /* The state at the last call of gn_disk_health_log. */
};

/* Logs a warning if the disk of `data_dir` has become full or slow since the last call. */
void gn_disk_health_log(struct gn_disk_health *d, const char *data_dir, const struct gn_log *log);
void gn_disk_health_check(struct gn_disk_health *d, const char *data_dir, struct gn_machine_report *r);

#endif
