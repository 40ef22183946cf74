/* node/config/schedule.h - rate limits for certain days and hours, such as "mon-fri 08:00-18:00 up=200kB down=1MB". */
#ifndef GN_NODE_CONFIG_SCHEDULE_H
#define GN_NODE_CONFIG_SCHEDULE_H

#include <stdint.h>

#include "base/err.h"
#include "transport/budget/budget.h"

struct gn_schedule_slot {
    uint8_t days; /* A bit mask of the days on which the time period starts. Bit 0 is Monday. */
    /* Start and end of the time period, in minutes since midnight. If `to` is less than `from`, the period ends on
     * the next day. */
    uint16_t from, to;
    /* For upload and download, whether this schedule entry sets a rate. If it does not, the normal rate limit
     * applies. */
    bool given[GN_BUDGET_WAYS];
    uint64_t rate[GN_BUDGET_WAYS]; /* Bytes per second, or 0 for no limit. */
};

/* Parses "[DAY[-DAY] ]HH:MM-HH:MM up=SIZE down=SIZE". One of the two rates may be omitted. Returns GN_E_INVALID for
 * any other text. */
GN_MUST_CHECK enum gn_err gn_schedule_parse(struct gn_schedule_slot *out, const char *text);
/* Returns true if the slot is active on `weekday` (0 is Monday) at `minute` minutes after midnight. */
bool gn_schedule_holds(const struct gn_schedule_slot *slot, unsigned weekday, unsigned minute);

#endif
