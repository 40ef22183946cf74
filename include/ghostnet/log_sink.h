/* include/ghostnet/log_sink.h - a log sink that writes text or JSON lines to a file descriptor. */
#ifndef GN_GHOSTNET_LOG_SINK_H
#define GN_GHOSTNET_LOG_SINK_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>
#include <ghostnet/types.h>

#ifdef __cplusplus
extern "C" {
#endif

enum gn_os_log_format { GN_OS_LOG_TEXT, GN_OS_LOG_JSON };

struct gn_os_log {
    pthread_mutex_t mutex;
    int fd;
    int own_fd; /* A non-blocking descriptor for the same terminal or pipe as `fd`, or -1. */
    enum gn_os_log_format format;
    bool colours;
    uint64_t lost;      /* Number of lines that could not be written completely. */
    uint64_t lost_told; /* Number of lost lines that have been reported in a log.lost event. */
};

/* Initializes a sink that writes to `fd`, which it borrows. If `colours` is true, text lines show the level in ANSI
 * colours. The caller is responsible for checking for a terminal and for NO_COLOR. Returns GN_E_SYSTEM if the mutex
 * cannot be created. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_os_log_init(struct gn_os_log *l, int fd, enum gn_os_log_format format,
                                                   bool colours);
/* Releases the sink's resources. Does not close the descriptor that the caller supplied. */
GN_EXPORT void gn_os_log_fini(struct gn_os_log *l);
/* Writes one event. This is a gn_log_sink_fn whose `sink` is a struct gn_os_log. It never waits for a slow reader. A
 * line that cannot be written immediately is dropped, and a later log.lost event reports the number of dropped
 * lines. */
GN_EXPORT void gn_os_log_sink(void *sink, enum gn_log_level level, const char *event, const struct gn_field *fields,
                              size_t fields_len);

#ifdef __cplusplus
}
#endif

#endif
