/* overlay/kad/alarms.c - finds the earliest of a node's fixed timers. */
#include "overlay/kad/alarms.h"

#include "base/check.h"

static void find_first(struct gn_alarms *a)
{
    unsigned first = 0;

    for (unsigned i = 1; i < GN_ALARMS; i++) {
        if (a->due_us[i] < a->due_us[first] || (a->due_us[i] == a->due_us[first] && a->seq[i] < a->seq[first])) {
            first = i;
        }
    }
    a->first = (uint8_t)first;
    a->next_us = a->due_us[first];
}

void gn_alarms_init(struct gn_alarms *a)
{
    *a = (struct gn_alarms){.next_us = GN_TIME_NEVER};
    for (unsigned i = 0; i < GN_ALARMS; i++) {
        a->due_us[i] = GN_TIME_NEVER;
    }
}

void gn_alarms_set(struct gn_alarms *a, struct gn_timers *timers, enum gn_alarm which, gn_time_us due_us)
{
    a->due_us[which] = due_us;
    a->seq[which] = (uint32_t)++timers->seq;
    if (due_us < a->next_us) {
        a->first = (uint8_t)which;
        a->next_us = due_us;
    } else if (which == a->first) {
        find_first(a);
    }
}

bool gn_alarms_is_set(const struct gn_alarms *a, enum gn_alarm which)
{
    return a->due_us[which] != GN_TIME_NEVER;
}

bool gn_alarms_pop(struct gn_alarms *a, enum gn_alarm *which, const struct gn_timers *timers, gn_time_us now)
{
    const struct gn_timer *t = a->next_us <= now ? gn_timer_first(timers) : NULL;

    if (a->next_us > now || a->next_us == GN_TIME_NEVER ||
        (t && (t->due_us < a->next_us || (t->due_us == a->next_us && (uint32_t)t->seq < a->seq[a->first])))) {
        return false;
    }
    GN_CHECK(a->due_us[a->first] == a->next_us);
    *which = (enum gn_alarm)a->first;
    a->due_us[a->first] = GN_TIME_NEVER;
    find_first(a);
    return true;
}
