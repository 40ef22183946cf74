/* overlay/kad/alarms.h - alarms, the timers of which every node has exactly one per purpose.
 *
 * Alarms are kept in an array to save memory. They share one order with the timers of calls and operations
 * (base/timer.h): by due time, and then by the order in which they were set.
 */
#ifndef GN_OVERLAY_KAD_ALARMS_H
#define GN_OVERLAY_KAD_ALARMS_H

#include <stdint.h>

#include "base/timer.h"

enum gn_alarm {
    GN_ALARM_CANDIDATES,
    GN_ALARM_LIVENESS,
    GN_ALARM_SWEEP,
    GN_ALARM_REFRESH,
    GN_ALARM_SELF_LOOKUP,
    GN_ALARM_SAVE,
    GN_ALARM_BOOTSTRAP,
    GN_ALARM_PROBE,
    GN_ALARM_KEY_TRANSFER,
    GN_ALARMS,
};

struct gn_alarms {
    gn_time_us next_us;           /* Cached due time of the earliest alarm, because every step reads it. */
    gn_time_us due_us[GN_ALARMS]; /* Due time of each alarm, or GN_TIME_NEVER if the alarm is not set. */
    /* Sequence numbers that break ties between equal due times. When the 32-bit counter wraps, two alarms of the
     * same microsecond may swap their order. */
    uint32_t seq[GN_ALARMS];
    uint8_t first; /* The earliest alarm (enum gn_alarm). */
};

void gn_alarms_init(struct gn_alarms *a);
/* Sets an alarm. A due time of GN_TIME_NEVER cancels it. */
void gn_alarms_set(struct gn_alarms *a, struct gn_timers *timers, enum gn_alarm which, gn_time_us due_us);
bool gn_alarms_is_set(const struct gn_alarms *a, enum gn_alarm which);
/* Returns true if the earliest alarm is due and precedes all timers. That alarm is then cleared and stored in
 * `which`. */
bool gn_alarms_pop(struct gn_alarms *a, enum gn_alarm *which, const struct gn_timers *timers, gn_time_us now);

#endif
