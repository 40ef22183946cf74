/* tests/fuzz/fuzz_follow_files.c - the list of the entries that a download of `follow` has written. */
#include "base/check.h"
#include "cli/commands/files/follow_files.h"
#include "tests/support/fuzz.h"

#define FIRST_PATH_AT 17U

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_follow_files files, shorter;
    if (gn_follow_files_parse(&files, gn_slice_of(data, size)) == GN_OK) {
        GN_CHECK(size == 1U || gn_follow_files_has(&files, (const char *)data + FIRST_PATH_AT));
        GN_CHECK(gn_follow_files_parse(&shorter, gn_slice_of(data, size - 1U)) == GN_E_MALFORMED);
        gn_follow_files_fini(&shorter);
    }
    gn_follow_files_fini(&files);
    return 0;
}
