/* tests/fuzz/fuzz_ladder.c - ladders of strangers: what parses can be compared, and prints to the same ladder. */
#include <string.h>

#include "base/check.h"
#include "sim/replay/digest.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char line[GN_DIGEST_LINE_MAX];
    struct gn_digest_difference d;
    struct gn_text_error e;
    struct gn_digest l;

    gn_digest_init(&l, gn_alloc_default(), GN_DIGEST_NO_SECOND);
    if (gn_digest_parse(&l, &e, gn_slice_of(data, size)) != GN_OK) {
        GN_CHECK(e.why[0] != '\0' && !l.seconds && !l.events);
        return 0;
    }
    gn_digest_compare(&d, &l, &l);
    GN_CHECK(d.same && d.second == l.seconds_len);
    GN_CHECK(gn_digest_print_head(line, &l) < sizeof line);
    for (size_t i = 0; i < l.seconds_len; i++) {
        GN_CHECK(gn_digest_print_second(line, &l, i) < sizeof line);
    }
    for (size_t i = 0; i < l.events_len; i++) {
        GN_CHECK(gn_digest_print_event(line, &l, i) < sizeof line);
    }
    gn_digest_fini(&l);
    return 0;
}
