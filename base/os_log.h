/* base/os_log.h - a log sink that writes lines of text or JSON to a file descriptor.
 *
 * Any number of threads may log to one sink, and their lines are not interleaved. The sink must outlive every struct
 * gn_log that uses it:
 *
 *     struct gn_log log = {.level = GN_LOG_INFO, .sink = gn_os_log_sink, .sink_data = &sink};
 */
#ifndef GN_BASE_OS_LOG_H
#define GN_BASE_OS_LOG_H

#include <pthread.h>
#include <stdint.h>

#include <ghostnet/log_sink.h>

#include "base/err.h"
#include "base/log.h"

/* Makes the sink write to `fd`, for example after log rotation. The previous descriptor is not closed. */
void gn_os_log_set_fd(struct gn_os_log *l, int fd);
/* Returns the number of lines that have been dropped so far. */
uint64_t gn_os_log_lost(struct gn_os_log *l);

#endif
