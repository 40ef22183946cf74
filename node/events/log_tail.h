/* node/events/log_tail.h - keeps the latest log lines for clients of the control API.
 *
 * Any thread may add lines. Only one thread may read lines and set the wake callback.
 */
#ifndef GN_NODE_EVENTS_LOG_TAIL_H
#define GN_NODE_EVENTS_LOG_TAIL_H

#include <pthread.h>
#include <stdint.h>

#include "base/log.h"

#define GN_LOG_TAIL_LINES 256U

struct gn_log_tail {
    pthread_mutex_t mutex;
    char *lines[GN_LOG_TAIL_LINES]; /* Each line is a JSON object. Line n is stored at index n % GN_LOG_TAIL_LINES. */
    uint64_t next;                  /* The number that the next line will get. */
    void (*wake)(void *data);       /* Called after a line was added, on the thread that added it. */
    void *wake_data;
};

/* Returns GN_E_SYSTEM if the mutex cannot be initialized. */
GN_MUST_CHECK enum gn_err gn_log_tail_init(struct gn_log_tail *t);
void gn_log_tail_fini(struct gn_log_tail *t);
/* Formats the event as JSON and stores it in place of the oldest line. If memory runs out, the event is dropped. */
void gn_log_tail_add(struct gn_log_tail *t, enum gn_log_level level, const char *event, const struct gn_field *fields,
                     size_t fields_len);
/* Copies line number *at to `out` and advances *at. If that line was overwritten, copies the oldest remaining line.
 * Returns false if there is no new line. */
bool gn_log_tail_next(struct gn_log_tail *t, char out[GN_LOG_LINE_MAX], uint64_t *at);
/* Sets the callback that is called after each new line. NULL removes the callback. */
void gn_log_tail_wake(struct gn_log_tail *t, void (*wake)(void *data), void *data);

#endif
