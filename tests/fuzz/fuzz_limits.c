/* tests/fuzz/fuzz_limits.c - a schedule as people write it, and the month's bytes as an old or damaged store has them.
 */
#include <string.h>

#include "base/check.h"
#include "node/config/schedule.h"
#include "node/limits/relay_month.h"
#include "node/limits/usage.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_schedule_slot slot;
    struct gn_usage usage;
    char text[256];
    const size_t len = size < sizeof text - 1 ? size : sizeof text - 1;
    if (len > 0)
        memcpy(text, data, len);
    text[len] = '\0';
    if (gn_schedule_parse(&slot, text) == GN_OK) {
        bool any = false;
        for (unsigned minute = 0; minute < 7U * 1440U; minute++)
            any = any || gn_schedule_holds(&slot, minute / 1440U, minute % 1440U);
        /* "24:00-00:00" is the only empty period that the parser accepts. Released versions start with that line. */
        const bool is_empty = slot.from == 1440U && slot.to == 0;
        GN_CHECK(any != is_empty && slot.from <= 1440U && slot.to <= 1440U);
    }
    gn_usage_decode(&usage, gn_slice_of(data, size));
    gn_usage_add(&usage, 1, 1000000000);
    GN_CHECK(gn_usage_month(&usage, 1000000000) > 0);
    (void)gn_usage_idle_month(&usage);
    gn_relay_month_decode(&usage, gn_slice_of(data, size));
    gn_usage_add(&usage, 1, 1000000000);
    GN_CHECK(gn_usage_month(&usage, 1000000000) > 0);
    return 0;
}
