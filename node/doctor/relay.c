/* node/doctor/relay.c - names the limits that a relay has reached. */
#include "node/doctor/relay.h"

#include "base/check.h"
#include "base/units.h"

#define CHECK_NAME "relay-limit"

static const struct {
    enum gn_relay_reason reason;
    const char *text, *advice;
} limits[] = {
    {GN_RELAY_MONTH, "the relay refused traffic because relay-month was used up", "raise relay-month"},
    {GN_RELAY_RATE, "the relay slowed traffic to stay within relay-rate",
     "raise relay-rate if this machine's connection allows more"},
    {GN_RELAY_CIRCUIT_RATE, "the relay slowed a connection, because the network has no key",
     "use --network-key on all nodes to lift the limit on each relayed connection"},
    {GN_RELAY_BUSY, "the relay refused a connection because it carried too many", "add another public node"},
    {GN_RELAY_FULL, "the relay refused a node because it served too many, in total or at that address",
     "add another public node"},
};

void gn_api_check_relay_limits(const struct gn_relay *relay, struct gn_machine_report *r, gn_time_us now)
{
    const struct gn_relay_counters *counters = gn_relay_counters(relay);
    const bool is_used_up = gn_relay_is_month_used_up(relay);
    char text[GN_UNITS_TEXT_MAX];
    gn_units_show_size(text, counters->month_used);
    if (is_used_up)
        gn_machine_say(r, CHECK_NAME, "warn", "raise relay-month, or wait until earlier traffic is 30 days old",
                       "the relay carries at most introductions because relay-month is used up: %s in the last 30 days",
                       text);
    for (size_t i = is_used_up ? 1 : 0; i < GN_ARRAY_LEN(limits); i++) {
        const gn_time_us at = counters->limited_at[limits[i].reason];
        gn_units_show_duration(text, gn_time_sub(now, at));
        if (at > 0 && gn_time_sub(now, at) < GN_HOURS(1))
            gn_machine_say(r, CHECK_NAME, "warn", limits[i].advice, "%s ago, %s", text, limits[i].text);
    }
}
