/* tests/fuzz/fuzz_journal.c - a journal that somebody has damaged, or made up, is repeated or refused, never a crash.
 */
#include <stdlib.h>
#include <string.h>

#include "overlay/journal.h"
#include "sim/replay/journal.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_replay report;
    uint8_t *journal = malloc(size + GN_JOURNAL_MAGIC_BYTES);

    if (!journal) {
        return 0;
    }
    memcpy(journal, GN_JOURNAL_MAGIC, GN_JOURNAL_MAGIC_BYTES);
    if (size > 0) {
        memcpy(journal + GN_JOURNAL_MAGIC_BYTES, data, size);
    }
    (void)!gn_replay_run(&report, gn_alloc_default(), gn_slice_of(journal, size + GN_JOURNAL_MAGIC_BYTES), NULL);
    free(journal);
    return 0;
}
