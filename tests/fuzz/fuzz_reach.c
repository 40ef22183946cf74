/* tests/fuzz/fuzz_reach.c - a record of how peers were reached, damaged or made up: the engine that repeats it ends in
 * an error, whatever answers it gets. */
#include "tests/support/fuzz.h"
#include "transport/traversal/engine.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct gn_log log;
    struct gn_traversal_engine *e = NULL;
    enum gn_err err = gn_traversal_engine_again(&e, gn_alloc_default(), &log, gn_slice_of(data, size));

    while (!err)
        err = gn_traversal_engine_repeat(e);
    gn_traversal_engine_free(e);
    return 0;
}
