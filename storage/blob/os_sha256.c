/* storage/blob/os_sha256.c - detects the processor's vector and SHA instructions. */
#include "storage/blob/os_sha256.h"

#include <stdlib.h>
#include <string.h>
#if defined(__AARCH64EL__)
#include <sys/auxv.h>
#endif

#include "storage/blob/sha256_pair.h"

const char *gn_os_sha256_name(enum gn_sha256_variant variant)
{
    static const char *const names[GN_SHA256_VARIANTS] = {
        [GN_SHA256_NETTLE] = "nettle", [GN_SHA256_SSE2] = "sse2",     [GN_SHA256_NEON] = "neon",
        [GN_SHA256_AVX2] = "avx2",     [GN_SHA256_AVX512] = "avx512", [GN_SHA256_SHA] = "sha"};
    return names[variant];
}

bool gn_os_sha256_is_supported(enum gn_sha256_variant variant)
{
    bool supported[GN_SHA256_VARIANTS] = {[GN_SHA256_NETTLE] = true};
#if defined(__x86_64__)
    supported[GN_SHA256_SSE2] = true;
    supported[GN_SHA256_AVX2] = __builtin_cpu_supports("avx2");
    supported[GN_SHA256_AVX512] = __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512vl");
    supported[GN_SHA256_SHA] = variant == GN_SHA256_SHA && gn_sha256_pair_supported(); /* This call is slow. */
#elif defined(__AARCH64EL__)
    supported[GN_SHA256_NEON] = true;
    supported[GN_SHA256_SHA] = (getauxval(AT_HWCAP) & HWCAP_SHA2) != 0;
#endif
    return supported[variant];
}

enum gn_sha256_variant gn_os_sha256_choose(void)
{
    const char *forced = getenv("GHOSTNET_SHA256");
    enum gn_sha256_variant fastest = GN_SHA256_NETTLE;
    for (enum gn_sha256_variant variant = 0; variant < GN_SHA256_VARIANTS; variant++) {
        if (!gn_os_sha256_is_supported(variant))
            continue;
        if (forced && strcmp(forced, gn_os_sha256_name(variant)) == 0)
            return variant;
        fastest = variant;
    }
    return fastest;
}
