/* node/events/recent_errors.h - keeps the warnings and errors of the last hour for `ghostnet doctor`.
 *
 * Each kind of event has one entry, with a count and the fields of its latest occurrence. When the table is full,
 * the least severe entry is evicted, and among those the oldest. All functions are thread-safe.
 */
#ifndef GN_NODE_EVENTS_RECENT_ERRORS_H
#define GN_NODE_EVENTS_RECENT_ERRORS_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#include "base/log.h"
#include "base/time.h"

#define GN_RECENT_ERRORS_MAX 12U
#define GN_RECENT_ERRORS_TEXT_MAX 128U
#define GN_RECENT_ERRORS_FOR GN_HOURS(1) /* An entry expires this long after its latest occurrence. */

struct gn_recent_error {
    const char *event; /* The event's name, which must be a string literal. */
    enum gn_log_level level;
    uint64_t times;
    gn_time_us at;                        /* The time of the latest occurrence. */
    char text[GN_RECENT_ERRORS_TEXT_MAX]; /* The fields of the latest occurrence, such as `err=no_space path=/x`. */
    const char *advice;                   /* Advice for the user, as a string literal. */
};

struct gn_recent_errors {
    pthread_mutex_t mutex;
    struct gn_recent_error items[GN_RECENT_ERRORS_MAX];
    size_t len;
};

/* Returns GN_E_SYSTEM if the mutex cannot be initialized. */
GN_MUST_CHECK enum gn_err gn_recent_errors_init(struct gn_recent_errors *t);
void gn_recent_errors_fini(struct gn_recent_errors *t);
/* Records a log event if it is a warning, an error, or a report of a dropped or banned peer. `event` must be a
 * string literal. */
void gn_recent_errors_note(struct gn_recent_errors *t, enum gn_log_level level, const char *event,
                           const struct gn_field *fields, size_t fields_len, gn_time_us now);
/* Copies the unexpired entries to `out`, newest first, and returns their number. */
size_t gn_recent_errors_list(struct gn_recent_errors *t, struct gn_recent_error out[GN_RECENT_ERRORS_MAX],
                             gn_time_us now);

#endif
