/* tests/fuzz/fuzz_plan.c - plans of strangers: what parses holds its limits, and prints to a plan that is the same. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "sim/replay/plan_parse.h"
#include "sim/replay/plan_text.h"
#include "sim/run/action.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_text_error e = {0};
    struct gn_plan a, b;

    gn_plan_init(&a, gn_alloc_default());
    gn_plan_init(&b, gn_alloc_default());
    if (gn_plan_parse(&a, &e, gn_slice_of(data, size)) != GN_OK) {
        GN_CHECK(e.why[0] != '\0' && a.len == 0 && !a.entries);
        return 0;
    }
    GN_CHECK(gn_plan_places(&a) <= a.head.nodes);
    for (size_t i = 0; i < a.len; i++) {
        GN_CHECK(gn_action_is_valid(&a.entries[i], a.head.nodes) && a.entries[i].at <= a.head.end);
        GN_CHECK(i == 0 || a.entries[i - 1U].at <= a.entries[i].at);
    }
    char *text = malloc(GN_PLAN_TEXT_HEAD_MAX + (a.len + 1U) * GN_PLAN_TEXT_LINE_MAX);
    if (text) {
        size_t len = gn_plan_text_head(text, &a);
        for (size_t i = 0; i < a.len; i++) {
            len += gn_plan_text_entry(text + len, &a.entries[i]);
        }
        len += gn_plan_text_end(text + len, a.len);
        GN_CHECK(gn_plan_parse(&b, &e, gn_slice_of(text, len)) == GN_OK && b.len == a.len);
        GN_CHECK(a.len == 0 || memcmp(a.entries, b.entries, a.len * sizeof *a.entries) == 0);
    }
    free(text);
    gn_plan_fini(&a);
    gn_plan_fini(&b);
    return 0;
}
