/* transport/tls/os_cpu.c - reads the processor's feature flags. */
#include "transport/tls/os_cpu.h"

#if defined(__x86_64__) || defined(__i386__)

bool gn_os_cpu_has_aes(void)
{
    return __builtin_cpu_supports("aes") && __builtin_cpu_supports("pclmul");
}

#elif defined(__aarch64__)

#include <sys/auxv.h>

bool gn_os_cpu_has_aes(void)
{
    const unsigned long needed = HWCAP_AES | HWCAP_PMULL;
    return (getauxval(AT_HWCAP) & needed) == needed;
}

#elif defined(__arm__)

bool gn_os_cpu_has_aes(void)
{
    return false; /* GnuTLS does not use AES instructions on 32-bit ARM. */
}

#else

bool gn_os_cpu_has_aes(void)
{
    return true;
}

#endif
