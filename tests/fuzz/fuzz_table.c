/* tests/fuzz/fuzz_table.c - tables of strangers: latencies and churn; what is read holds its limits, what is not is
 * told. */
#include <string.h>

#include "base/check.h"
#include "sim/scenario/trace.h"
#include "sim/testbed/latency.h"
#include "tests/support/fuzz.h"

static void check_matrix(struct gn_slice text)
{
    struct gn_latency_matrix m;
    struct gn_text_error e;

    if (gn_latency_parse(&m, &e, gn_alloc_default(), text) != GN_OK) {
        GN_CHECK(e.why[0] != '\0' && !m.one_way_us);
        return;
    }
    GN_CHECK(m.spots > 0 && m.spots <= GN_LATENCY_SPOTS_MAX);
    for (size_t i = 0; i < (size_t)m.spots * m.spots; i++) {
        GN_CHECK(m.one_way_us[i] <= GN_LATENCY_MOST / 2U);
    }
    gn_latency_matrix_free(&m);
}

static void check_trace(struct gn_slice text)
{
    struct gn_churn_trace t;
    struct gn_text_error e;

    if (gn_churn_trace_parse(&t, &e, gn_alloc_default(), text) != GN_OK) {
        GN_CHECK(e.why[0] != '\0' && !t.steps);
        return;
    }
    for (size_t i = 0; i < t.len; i++) {
        GN_CHECK(t.steps[i].place < t.places && (i == 0 || t.steps[i - 1U].at <= t.steps[i].at));
    }
    gn_churn_trace_skip(&t, t.len > 0 ? t.steps[t.len / 2U].at : 0);
    for (size_t i = 0; i < t.len; i++) { /* The starts and stops of each node must alternate. */
        bool starts = t.steps[i].act == GN_CHURN_UP || t.steps[i].act == GN_CHURN_NEW;
        GN_CHECK(t.absent[t.steps[i].place] == starts);
        t.absent[t.steps[i].place] = !starts;
    }
    gn_churn_trace_free(&t);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_matrix(gn_slice_of(data, size));
    check_trace(gn_slice_of(data, size));
    return 0;
}
