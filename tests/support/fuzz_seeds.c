/* tests/support/fuzz_seeds.c - keeps generated seeds in static memory. */
#include "tests/support/fuzz_seeds.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/poison.h"

#if GN_POISONS && defined(__clang__)
#include <sanitizer/allocator_interface.h>
#endif

static uint8_t store[1U << 18U];
static size_t store_len, ends[256], seeds_len;
static unsigned run_cost = 1;

void fuzz_seed_put(const void *bytes, size_t len)
{
    GN_CHECK(len <= sizeof store - store_len);
    if (len > 0)
        memcpy(store + store_len, bytes, len);
    store_len += len;
}

void fuzz_seed_put_u8(unsigned byte)
{
    fuzz_seed_put(&(uint8_t){(uint8_t)byte}, 1);
}

bool fuzz_seed_get(struct gn_slice *out, size_t index)
{
    if (index >= seeds_len)
        return false;
    const size_t start = index > 0 ? ends[index - 1U] : 0;

    *out = gn_slice_of(store + start, ends[index] - start);
    return true;
}

void fuzz_seed_end(void)
{
    const char *dir = getenv("GN_FUZZ_SEEDS");
    struct gn_slice seed;
    char path[4096];

    GN_CHECK(seeds_len < GN_ARRAY_LEN(ends));
    ends[seeds_len++] = store_len;
    if (!dir || !fuzz_seed_get(&seed, seeds_len - 1U))
        return;
    (void)snprintf(path, sizeof path, "%s/seed-%zu", dir, seeds_len);
    FILE *f = fopen(path, "wb");

    GN_CHECK(f && fwrite(seed.data, 1, seed.len, f) == seed.len && fclose(f) == 0);
}

void fuzz_set_cost(unsigned cost)
{
    run_cost = cost;
}

unsigned fuzz_cost(void)
{
    return run_cost;
}

size_t fuzz_heap_bytes(void)
{
#if GN_POISONS && defined(__clang__)
    return __sanitizer_get_current_allocated_bytes();
#elif defined(__GLIBC__)
    const struct mallinfo2 heap = mallinfo2();

    return heap.uordblks + heap.hblkhd;
#else
    return 0;
#endif
}
