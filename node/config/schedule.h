/* node/config/schedule.h - rates that hold at some hours of some days: "mon-fri 08:00-18:00 up=200kB down=1MB".
 *
 * Life: plain values. Threads: any. Purity: pure; the time of day is an argument.
 */
#ifndef GN_NODE_CONFIG_SCHEDULE_H
#define GN_NODE_CONFIG_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "transport/budget/budget.h"

struct gn_schedule_slot {
    uint8_t days;                  /* on which it begins; bit 0 is Monday */
    uint16_t from, to;             /* minutes of the day; `to` before `from`: on the next day */
    bool given[GN_BUDGET_WAYS];    /* else the usual rate holds */
    uint64_t rate[GN_BUDGET_WAYS]; /* bytes per second; 0: no limit */
};

/* INVALID: it is not "[DAY[-DAY] ]HH:MM-HH:MM up=SIZE down=SIZE", where one of the two rates may be left out. */
GN_MUST_CHECK enum gn_err gn_schedule_parse(struct gn_schedule_slot *out, const char *text);
/* weekday: 0 is Monday. minute: of the day. */
bool gn_schedule_holds(const struct gn_schedule_slot *slot, unsigned weekday, unsigned minute);

#endif
