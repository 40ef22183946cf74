/* tests/fuzz/fuzz_scenario.c - a scenario file is refused with a reason, or its groups divide the nodes. */
#include "base/check.h"
#include "sim/scenario/group.h"
#include "sim/scenario/parse.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[GN_SCENARIO_TEXT_MAX];
    struct gn_text_error e = {0};
    struct gn_population p;
    struct gn_scenario s;

    if (gn_scenario_parse(&s, &e, gn_slice_of(data, size)) != GN_OK || gn_group_find_excess(&s, &e, s.nodes)) {
        GN_CHECK(e.why[0] != '\0');
        return 0;
    }
    GN_CHECK(gn_scenario_print(text, sizeof text, &s) < sizeof text);
    gn_group_populate(&p, &s, s.nodes);
    GN_CHECK(p.len >= s.groups_len && p.first[0] == 0);
    for (uint32_t i = 0; i < p.len; i++) {
        GN_CHECK(p.first[i] <= (i + 1U < p.len ? p.first[i + 1U] : s.nodes));
        GN_CHECK(gn_plan_is_group_name(gn_slice_str(p.names[i])));
    }
    return 0;
}
