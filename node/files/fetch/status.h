/* node/files/fetch/status.h - the download rate of a transfer, and the message that explains its state. */
#ifndef GN_NODE_FILES_FETCH_STATUS_H
#define GN_NODE_FILES_FETCH_STATUS_H

#include "node/files/fetch/providers.h"

/* The reason for waiting that the status message currently explains. */
enum gn_files_wait { GN_FILES_WAIT_NONE, GN_FILES_WAIT_PROVIDERS, GN_FILES_WAIT_DISK };

/* The owner sets `log` and `transfer`. It may also write `detail`, `progress_at` and `rate`. */
struct gn_files_status {
    const struct gn_log *log;
    uint64_t transfer; /* The transfer's id, for the log. */
    enum gn_files_wait wait;
    char detail[GN_FILES_DETAIL];
    gn_time_us progress_at, rate_at;
    uint64_t rate, rate_have;
};

/* Updates the rate twice a second from `have`, the number of bytes on disk. Returns true if the transfer has expected
 * data for `stuck_after` without progress, in which case the owner calls gn_files_status_stalled. */
bool gn_files_status_measure(struct gn_files_status *s, uint64_t have, bool expects_bytes, gn_time_us stuck_after,
                             gn_time_us now);
/* Explains why the providers do not deliver the file `name`. */
void gn_files_status_stalled(struct gn_files_status *s, struct gn_files_providers *providers, const char *name);
/* Explains that the disk of `target` is missing. In this module, a NULL target means the data folder. */
void gn_files_status_wait_for_disk(struct gn_files_status *s, const char *target);
void gn_files_status_end_wait(struct gn_files_status *s, enum gn_files_wait wait); /* Ignores any other wait. */
/* Sets the message of a failed transfer. If `detail` is NULL, the message is derived from `err`. */
void gn_files_status_fail(struct gn_files_status *s, enum gn_err err, const char *detail, const char *target);
/* Writes the message for an error that concerns the path of one file. Returns false for any other error. */
bool gn_files_status_part_error(char out[GN_FILES_DETAIL], const struct gn_files_part *g, enum gn_err err);

#endif
