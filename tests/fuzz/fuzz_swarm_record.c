/* tests/fuzz/fuzz_swarm_record.c - the line that describes a swarm in its folder. */
#include <string.h>

#include "base/check.h"
#include "cli/swarm/record.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_swarm_record record, truncated;
    char again[GN_SWARM_RECORD_MAX];
    if (!gn_swarm_record_parse(&record, (const char *)data, size)) {
        GN_CHECK(record.nodes == 0);
        return 0;
    }
    GN_CHECK(record.nodes >= 1 && record.nodes <= GN_SWARM_RECORD_NODES_MAX);
    GN_CHECK(strspn(record.network, "abcdefghijklmnopqrstuvwxyz0123456789-") == strlen(record.network));
    GN_CHECK(gn_swarm_record_print(again, &record) == size && memcmp(again, data, size) == 0);
    for (size_t len = 0; len < size; len++)
        GN_CHECK(!gn_swarm_record_parse(&truncated, again, len));
    return 0;
}
