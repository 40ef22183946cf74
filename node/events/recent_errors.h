/* node/events/recent_errors.h - the warnings and errors of the last hour, for users that ask what is wrong: `ghostnet
 * doctor`.
 *
 * Life: caller's memory; gn_recent_errors_fini. Threads: any. Purity: a mutex; time comes in.
 *
 * One place for each kind of event, with how often it came and its last words. When all are taken the one that was
 * silent for longest gives way, warnings before errors.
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
#define GN_RECENT_ERRORS_FOR GN_HOURS(1) /* what is older is over */

struct gn_recent_error {
    const char *event; /* a literal */
    enum gn_log_level level;
    uint64_t times;
    gn_time_us at;                        /* the last of them */
    char text[GN_RECENT_ERRORS_TEXT_MAX]; /* its fields: `err=no_space path=/x` */
    const char *advice;                   /* a literal */
};

struct gn_recent_errors {
    pthread_mutex_t mutex;
    struct gn_recent_error items[GN_RECENT_ERRORS_MAX];
    size_t len;
};

/* SYSTEM: no mutex. */
GN_MUST_CHECK enum gn_err gn_recent_errors_init(struct gn_recent_errors *t);
void gn_recent_errors_fini(struct gn_recent_errors *t);
/* Takes note of a warning, an error, or a peer that was dropped; other events are no trouble. `event` is a literal. */
void gn_recent_errors_note(struct gn_recent_errors *t, enum gn_log_level level, const char *event,
                           const struct gn_field *fields, size_t fields_len, gn_time_us now);
/* Copies those that are not over, the latest first. Returns how many. */
size_t gn_recent_errors_list(struct gn_recent_errors *t, struct gn_recent_error out[GN_RECENT_ERRORS_MAX],
                             gn_time_us now);

#endif
