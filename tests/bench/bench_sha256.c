/* tests/bench/bench_sha256.c - prints the CPU time that each supported variant of SHA-256 needs for Merkle leaves. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "storage/blob/merkle.h"
#include "storage/blob/os_sha256.h"

#define LEAVES 16U
#define CALLS 256U

int main(void)
{
    static uint8_t data[LEAVES * GN_MERKLE_LEAF];
    uint8_t digests[LEAVES * GN_SHA256_DIGEST];
    const double gib = (double)sizeof data * CALLS / (1U << 30U);
    memset(data, 1, sizeof data);
    for (enum gn_sha256_variant variant = 0; variant < GN_SHA256_VARIANTS; variant++) {
        if (!gn_os_sha256_is_supported(variant))
            continue;
        const clock_t started = clock();
        for (unsigned i = 0; i < CALLS; i++) {
            gn_sha256_many(variant, digests, gn_slice_of(data, sizeof data), GN_MERKLE_LEAF);
            memcpy(data, digests, sizeof digests);
        }
        printf("%-8s %5.2f CPU-s/GiB%s\n", gn_os_sha256_name(variant),
               (double)(clock() - started) / CLOCKS_PER_SEC / gib, variant == gn_os_sha256_choose() ? " (chosen)" : "");
    }
    return 0;
}
