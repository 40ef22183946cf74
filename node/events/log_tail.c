/* node/events/log_tail.c - a ring buffer of log lines, protected by a mutex. */
#include "node/events/log_tail.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"

static void lock_log_tail(struct gn_log_tail *t)
{
    GN_CHECK(pthread_mutex_lock(&t->mutex) == 0);
}

static void unlock_log_tail(struct gn_log_tail *t)
{
    GN_CHECK(pthread_mutex_unlock(&t->mutex) == 0);
}

enum gn_err gn_log_tail_init(struct gn_log_tail *t)
{
    memset(t, 0, sizeof *t);
    return pthread_mutex_init(&t->mutex, NULL) == 0 ? GN_OK : GN_E_SYSTEM;
}

void gn_log_tail_fini(struct gn_log_tail *t)
{
    for (size_t i = 0; i < GN_LOG_TAIL_LINES; i++)
        free(t->lines[i]);
    GN_CHECK(pthread_mutex_destroy(&t->mutex) == 0);
}

void gn_log_tail_add(struct gn_log_tail *t, enum gn_log_level level, const char *event, const struct gn_field *fields,
                     size_t fields_len)
{
    char line[GN_LOG_LINE_MAX];
    char stamp[GN_STAMP_MAX];
    gn_os_clock_stamp(stamp);
    size_t len = gn_log_format_json(line, stamp, level, event, fields, fields_len);
    char *copy = strndup(line, len > 0 ? len - 1 : 0); /* Omit the trailing newline. */
    if (!copy)
        return;
    lock_log_tail(t);
    char **slot = &t->lines[t->next++ % GN_LOG_TAIL_LINES];
    free(*slot);
    *slot = copy;
    if (t->wake)
        t->wake(t->wake_data);
    unlock_log_tail(t);
}

bool gn_log_tail_next(struct gn_log_tail *t, char out[GN_LOG_LINE_MAX], uint64_t *at)
{
    lock_log_tail(t);
    uint64_t oldest = t->next > GN_LOG_TAIL_LINES ? t->next - GN_LOG_TAIL_LINES : 0;
    if (*at < oldest)
        *at = oldest;
    bool found = *at < t->next;
    if (found) {
        const char *line = t->lines[*at % GN_LOG_TAIL_LINES];
        memcpy(out, line, strlen(line) + 1);
        (*at)++;
    }
    unlock_log_tail(t);
    return found;
}

void gn_log_tail_wake(struct gn_log_tail *t, void (*wake)(void *data), void *data)
{
    lock_log_tail(t);
    t->wake = wake;
    t->wake_data = data;
    unlock_log_tail(t);
}
