/* tests/support/fuzz_seeds.h - the inputs that a fuzz target generates for itself, and the size of its heap.
 *
 * A target adds its seeds in LLVMFuzzerInitialize. The replay driver runs them before the files of the corpus. If
 * GN_FUZZ_SEEDS names a directory, each seed is also written there, for libFuzzer.
 */
#ifndef GN_TESTS_SUPPORT_FUZZ_SEEDS_H
#define GN_TESTS_SUPPORT_FUZZ_SEEDS_H

#include "base/slice.h"

/* Appends bytes to the next seed. */
void fuzz_seed_put(const void *bytes, size_t len);
void fuzz_seed_put_u8(unsigned byte);
/* Adds the bytes that were appended as one seed. */
void fuzz_seed_end(void);
/* Returns false if there is no seed with this index. */
bool fuzz_seed_get(struct gn_slice *out, size_t index);

/* Divides the replay driver's number of mutations by `cost`, for a target with slow runs. */
void fuzz_set_cost(unsigned cost);
unsigned fuzz_cost(void);

/* Returns the number of bytes that the process has allocated, including the allocations of libraries. */
size_t fuzz_heap_bytes(void);

#endif
